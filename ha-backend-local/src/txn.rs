//! Applies transactions and changes of sessions to the database, under its write lock.

use ha_core::spi::{
    Committed, Conflict, Guard, Key, Lineage, Listing, Name, Operation, Outcome, ReadBack, Stamp, Txn,
};
use ha_core::{Error, ErrorKind};
use rusqlite::{Connection, params};

use crate::clock::{Boot, MachineClock, Moment};
use crate::error::Failure;
use crate::keys::{self, Place, SessionNumber};
use crate::notify::Recipients;
use crate::read::{self, Incarnation};
use crate::sqlite::changes;
use crate::sqlite::schema::{self, Predecessor, State};

/// How many revisions back changes stay listed. A reader that is further behind reads new
/// snapshots.
const LISTED: i64 = 4_096;

/// A write transaction of SQLite, which the jobs of one batch share.
///
/// A job checks everything before it changes anything. So a refused job has changed nothing, and
/// the rest of its batch stands.
#[derive(Debug)]
pub(crate) struct WriteTxn<'a> {
    connection: &'a Connection,
    clock: MachineClock,
    state: State,
    loaded: State,
    effects: Effects,
}

/// What the writer does after the commit.
#[derive(Debug, Default)]
pub(crate) struct Effects {
    pub(crate) recipients: Recipients,
    /// The sessions that have ended.
    pub(crate) ended: Vec<SessionNumber>,
}

impl<'a> WriteTxn<'a> {
    /// Begins on a `connection` that has the write lock.
    pub(crate) fn begin(connection: &'a Connection, clock: MachineClock) -> rusqlite::Result<Self> {
        let state = State::load(connection)?;
        Ok(Self { connection, clock, state, loaded: state, effects: Effects::default() })
    }

    /// Saves the state of the store, and decides which processes to notify.
    pub(crate) fn end(mut self) -> rusqlite::Result<Effects> {
        if self.state == self.loaded {
            return Ok(self.effects);
        }
        if self.state.revision > self.state.trimmed + 2 * LISTED {
            self.state.trimmed = self.state.revision - LISTED;
            self.connection
                .prepare_cached("DELETE FROM changes WHERE revision <= ?1")?
                .execute([self.state.trimmed])?;
        }
        self.state.save(self.connection)?;
        self.effects.recipients.is_everyone = self.state.membership != self.loaded.membership;
        Ok(self.effects)
    }

    /// The revision of the latest change.
    pub(crate) fn revision(&self) -> i64 {
        self.state.revision
    }

    /// Makes a restored database resume from `predecessor`, its own later state.
    pub(crate) fn resume(&mut self, predecessor: Predecessor) -> rusqlite::Result<()> {
        schema::resume(self.connection, predecessor)?;
        self.state = State::load(self.connection)?;
        Ok(())
    }

    /// The present moment, which is later than the taking of the write lock.
    pub(crate) fn now(&self) -> Moment {
        self.clock.now()
    }

    /// Whether grants are held back. Deadlines end no session meanwhile.
    pub(crate) fn is_holding(&self) -> bool {
        self.state.is_holding(self.now())
    }

    fn lineage(&self) -> Lineage {
        self.state.lineage(self.clock)
    }

    /// The id by which the store knows the present boot.
    pub(crate) fn boot(&self) -> Result<Boot, Failure> {
        schema::boot(self.connection)
    }

    /// The number that the next session gets.
    pub(crate) fn next_number(&self) -> SessionNumber {
        SessionNumber(self.state.revision + 1)
    }

    /// Adds a session with the next number.
    pub(crate) fn open_session(&mut self, node: &Name, ttl: i64, process: &str) -> Result<(), Failure> {
        let number = self.next_number();
        self.state.revision = number.0;
        self.state.membership = number.0;
        self.connection.prepare_cached("INSERT INTO sessions VALUES (?1, ?2, ?3, ?4)")?.execute(params![
            number.0,
            node.as_str(),
            ttl,
            process
        ])?;
        Ok(())
    }

    /// Whether the session `number` is alive.
    pub(crate) fn is_alive(&self, number: SessionNumber) -> Result<bool, Failure> {
        is_alive(self.connection, number)
    }

    /// Refuses `operation` of a session that is over.
    pub(crate) fn require_alive(
        &self,
        number: SessionNumber,
        operation: &'static str,
    ) -> Result<(), Failure> {
        if self.is_alive(number)? { Ok(()) } else { Err(lost(number, operation).into()) }
    }

    /// Ends a session. Its entries vanish in one revision.
    pub(crate) fn end_session(&mut self, number: SessionNumber) -> Result<(), Failure> {
        if !self.is_alive(number)? {
            return Ok(());
        }
        self.state.revision += 1;
        self.state.membership = self.state.revision;
        self.connection
            .prepare_cached(
                "INSERT INTO changes SELECT ?2, place, name, created FROM entries WHERE owner = ?1",
            )?
            .execute([number.0, self.state.revision])?;
        self.connection.prepare_cached("DELETE FROM entries WHERE owner = ?1")?.execute([number.0])?;
        self.connection.prepare_cached("DELETE FROM sessions WHERE number = ?1")?.execute([number.0])?;
        self.effects.ended.push(number);
        Ok(())
    }

    /// Ends all sessions of a process.
    pub(crate) fn end_process(&mut self, process: &str) -> Result<(), Failure> {
        let mut statement =
            self.connection.prepare_cached("SELECT number FROM sessions WHERE process = ?1")?;
        let numbers: Result<Vec<i64>, _> = statement.query_map([process], |row| row.get(0))?.collect();
        numbers?.into_iter().try_for_each(|number| self.end_session(SessionNumber(number)))
    }

    /// Commits a valid transaction of the session `number` in `namespace`.
    pub(crate) fn commit(
        &mut self,
        number: SessionNumber,
        namespace: &Name,
        txn: &Txn,
    ) -> Result<Outcome, Failure> {
        self.require_alive(number, "commit")?;
        self.lineage().admit(txn)?;
        if txn.is_granting() && self.is_holding() {
            return Err(Error::new(ErrorKind::Recovering, "commit")
                .because(
                    "the file has replaced another one, whose holders may still consider their grants valid; \
                     try again later",
                )
                .with_until(self.clock.instant(self.state.hold_until))
                .into());
        }
        let failed = self.failed_guards(namespace, txn)?;
        if !failed.is_empty() {
            return Ok(Outcome::Conflict(Conflict::new(failed, self.lineage())));
        }
        if !txn.operations().is_empty() {
            self.state.revision += 1;
        }
        let mut stamps = Vec::with_capacity(txn.operations().len());
        for operation in txn.operations() {
            stamps.push(self.apply(number, namespace, operation)?);
        }
        changes::note_all(
            self.connection,
            self.state.revision,
            namespace,
            txn,
            &mut self.effects.recipients,
        )?;
        let reads: Result<Vec<_>, _> =
            txn.reads().iter().map(|read| self.read_back(namespace, read)).collect();
        let revision = keys::revision(self.state.revision);
        Ok(Outcome::Committed(Committed::new(revision, stamps, reads?, self.lineage())))
    }

    /// Deletes the incarnations of `stamps` that still exist.
    pub(crate) fn undo(&mut self, namespace: &Name, stamps: &[Stamp]) -> Result<(), Failure> {
        for stamp in stamps {
            let place = Place::of(namespace, stamp.key().collection());
            let found = read::incarnation(self.connection, &place, stamp.key().name())?;
            if let Some(found) = found.filter(|found| found.created == keys::signed(stamp.created())) {
                self.state.revision += 1;
                let revision = self.state.revision;
                let name = stamp.key().name();
                self.delete(&place, name)?;
                changes::note(
                    self.connection,
                    revision,
                    &place,
                    name,
                    found.created,
                    &mut self.effects.recipients,
                )?;
            }
        }
        Ok(())
    }

    fn failed_guards(&self, namespace: &Name, txn: &Txn) -> Result<Vec<Key>, Failure> {
        let mut failed: Vec<Key> = Vec::new();
        let mut check =
            |key: &Key, holds: fn(Option<Incarnation>, Option<&Stamp>) -> bool, stamp: Option<&Stamp>| {
                let place = Place::of(namespace, key.collection());
                let found = read::incarnation(self.connection, &place, key.name())?;
                if !holds(found, stamp) && !failed.contains(key) {
                    failed.push(key.clone());
                }
                Ok::<_, Failure>(())
            };
        for guard in txn.guards() {
            match guard {
                Guard::Absent(key) => check(key, is_absent, None)?,
                Guard::Present(key) => check(key, is_present, None)?,
                Guard::Unchanged(stamp) => check(stamp.key(), is_unchanged, Some(stamp))?,
                Guard::Held(stamp) => check(stamp.key(), is_held, Some(stamp))?,
                _ => return Err(unknown_part()),
            }
        }
        for operation in txn.operations() {
            match operation {
                Operation::Create { key, .. } => check(key, is_absent, None)?,
                Operation::Update { stamp, .. } => check(stamp.key(), is_unchanged, Some(stamp))?,
                Operation::Delete { stamp } => check(stamp.key(), is_held, Some(stamp))?,
                _ => return Err(unknown_part()),
            }
        }
        Ok(failed)
    }

    fn apply(
        &self,
        number: SessionNumber,
        namespace: &Name,
        operation: &Operation,
    ) -> Result<Option<Stamp>, Failure> {
        let place = Place::of(namespace, operation.key().collection());
        let name = operation.key().name();
        let revision = self.state.revision;
        match operation {
            Operation::Create { key, value, owned, .. } => {
                self.connection
                    .prepare_cached("INSERT INTO entries VALUES (?1, ?2, ?3, ?3, ?4, ?5)")?
                    .execute(params![
                        place.as_bytes(),
                        name.as_str().as_bytes(),
                        revision,
                        owned.then_some(number.0),
                        &value[..]
                    ])?;
                Ok(Some(keys::stamp(key.clone(), revision, revision)))
            }
            Operation::Update { stamp, value } => {
                self.connection
                    .prepare_cached(
                        "UPDATE entries SET modified = ?3, value = ?4 WHERE place = ?1 AND name = ?2",
                    )?
                    .execute(params![place.as_bytes(), name.as_str().as_bytes(), revision, &value[..]])?;
                Ok(Some(keys::stamp(stamp.key().clone(), keys::signed(stamp.created()), revision)))
            }
            Operation::Delete { .. } => {
                self.delete(&place, name)?;
                Ok(None)
            }
            _ => Err(unknown_part()),
        }
    }

    fn delete(&self, place: &Place, name: &Name) -> Result<(), Failure> {
        self.connection
            .prepare_cached("DELETE FROM entries WHERE place = ?1 AND name = ?2")?
            .execute(params![place.as_bytes(), name.as_str().as_bytes()])?;
        Ok(())
    }

    fn read_back(&self, namespace: &Name, read: &ReadBack) -> Result<Listing, Failure> {
        let place = Place::of(namespace, &read.collection);
        let (entries, more) = read::page(self.connection, &place, &read.collection, &read.page)?;
        Ok(Listing::new(entries, more, keys::revision(self.state.revision), self.lineage()))
    }
}

fn is_absent(found: Option<Incarnation>, _: Option<&Stamp>) -> bool {
    found.is_none()
}

fn is_present(found: Option<Incarnation>, _: Option<&Stamp>) -> bool {
    found.is_some()
}

fn is_held(found: Option<Incarnation>, stamp: Option<&Stamp>) -> bool {
    found.zip(stamp).is_some_and(|(found, stamp)| found.created == keys::signed(stamp.created()))
}

fn is_unchanged(found: Option<Incarnation>, stamp: Option<&Stamp>) -> bool {
    is_held(found, stamp)
        && found.zip(stamp).is_some_and(|(found, stamp)| found.modified == keys::signed(stamp.modified()))
}

/// Whether the session `number` is alive.
pub(crate) fn is_alive(connection: &Connection, number: SessionNumber) -> Result<bool, Failure> {
    Ok(connection.prepare_cached("SELECT 1 FROM sessions WHERE number = ?1")?.exists([number.0])?)
}

/// The error of a request that found its session over.
pub(crate) fn lost(number: SessionNumber, operation: &'static str) -> Error {
    Error::new(ErrorKind::SessionLost, operation)
        .on(format_args!("of session {}", number.text()))
        .because("its ttl has passed, or it was closed or ended; open a new one")
}

fn unknown_part() -> Failure {
    Failure::Refused(
        Error::new(ErrorKind::Unsupported, "commit")
            .because("the transaction has a part that this release of the backend does not know"),
    )
}
