//! The tables of a store: creating them, checking them, and carrying them into a new boot.

use ha_core::spi::Lineage;
use ha_core::{Error, ErrorKind};
use rusqlite::{Connection, OptionalExtension, TransactionBehavior, params};

use crate::clock::{Boot, MachineClock, Moment, wall_nanos};
use crate::error::{Failure, OPEN};

/// The application id `hadb`, which tells a store from the files of other programs.
const APPLICATION: i32 = i32::from_be_bytes(*b"hadb");

/// The format of this release.
const FORMAT: i32 = 1;

/// How far a boot raises the revision. With `synchronous=NORMAL` a loss of power takes back the
/// last commits, and their revisions must not be given again.
const BOOT_STEP: i64 = 1 << 32;

/// The first revision of a store is the wall clock, shifted right by this many bits. So a store
/// that replaces a deleted one has larger tokens. It leaves room for a million commits a second.
const WALL_SHIFT: u32 = 10;

const TABLES: &str = "
    CREATE TABLE store(
        one INTEGER PRIMARY KEY CHECK (one = 1),
        revision INTEGER NOT NULL,
        boot TEXT NOT NULL,
        hold_until INTEGER NOT NULL,
        trimmed INTEGER NOT NULL,
        membership INTEGER NOT NULL
    ) STRICT;
    CREATE TABLE sessions(
        number INTEGER PRIMARY KEY,
        node TEXT NOT NULL,
        ttl INTEGER NOT NULL,
        process TEXT NOT NULL
    ) STRICT;
    CREATE TABLE entries(
        place BLOB NOT NULL,
        name BLOB NOT NULL,
        created INTEGER NOT NULL,
        modified INTEGER NOT NULL,
        owner INTEGER,
        value BLOB NOT NULL,
        PRIMARY KEY (place, name)
    ) STRICT, WITHOUT ROWID;
    CREATE INDEX entries_by_age ON entries(place, created, name);
    CREATE INDEX entries_by_owner ON entries(owner) WHERE owner IS NOT NULL;
    CREATE TABLE changes(
        revision INTEGER NOT NULL,
        place BLOB NOT NULL,
        name BLOB NOT NULL,
        created INTEGER NOT NULL,
        PRIMARY KEY (revision, place, name)
    ) STRICT, WITHOUT ROWID;
";

const END_ALL_SESSIONS: &str =
    "DELETE FROM entries WHERE owner IS NOT NULL; DELETE FROM sessions; DELETE FROM changes;";

/// The single row of the table `store`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct State {
    /// The revision of the latest commit.
    pub(crate) revision: i64,
    /// Nothing is granted until then, because the file has replaced another one.
    pub(crate) hold_until: Moment,
    /// Changes up to this revision are no longer listed.
    pub(crate) trimmed: i64,
    /// The revision at which a session was opened or ended last.
    pub(crate) membership: i64,
}

impl State {
    pub(crate) fn load(connection: &Connection) -> rusqlite::Result<Self> {
        let sql = "SELECT revision, hold_until, trimmed, membership FROM store";
        connection.prepare_cached(sql)?.query_row([], |row| {
            Ok(Self {
                revision: row.get(0)?,
                hold_until: Moment(row.get::<_, i64>(1)?.cast_unsigned()),
                trimmed: row.get(2)?,
                membership: row.get(3)?,
            })
        })
    }

    /// Writes the fields that commits change.
    pub(crate) fn save(&self, connection: &Connection) -> rusqlite::Result<()> {
        let sql = "UPDATE store SET revision = ?1, trimmed = ?2, membership = ?3";
        connection.prepare_cached(sql)?.execute(params![self.revision, self.trimmed, self.membership])?;
        Ok(())
    }

    /// Whether grants are held back at `now`.
    pub(crate) fn is_holding(&self, now: Moment) -> bool {
        now < self.hold_until
    }

    /// The lineage of an answer that is given now. No session outlives a boot or its file, so the
    /// generation never changes.
    pub(crate) fn lineage(&self, clock: MachineClock) -> Lineage {
        let lineage = Lineage::default();
        if self.is_holding(clock.now()) {
            lineage.held_until(clock.instant(self.hold_until))
        } else {
            lineage
        }
    }
}

/// What a database file holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Contents {
    /// Nothing yet.
    Nothing,
    /// A store that was last used under another boot id: in an earlier boot, or in a container with
    /// its own id.
    OtherBoot,
    /// A store of this boot.
    Current,
}

/// Finds out what the file holds, without changing it.
pub(crate) fn inspect(connection: &Connection, boot: &str) -> Result<Contents, Failure> {
    let number = |sql: &str| connection.query_row(sql, [], |row| row.get::<_, i32>(0));
    let application = number("PRAGMA application_id")?;
    let format = number("PRAGMA user_version")?;
    let tables = number("SELECT count(*) FROM sqlite_schema")?;
    if (application, format, tables) == (0, 0, 0) {
        return Ok(Contents::Nothing);
    }
    if application != APPLICATION {
        return Err(incompatible("it is a database of another program; choose another path").into());
    }
    if format != FORMAT {
        let reason = format!(
            "it has format {format}, and this release knows format {FORMAT}; use the release that all the other processes use"
        );
        return Err(incompatible(&reason).into());
    }
    let same: Option<bool> =
        connection.query_row("SELECT boot = ?1 FROM store", [boot], |row| row.get(0)).optional()?;
    match same {
        Some(true) => Ok(Contents::Current),
        Some(false) => Ok(Contents::OtherBoot),
        None => Err(Error::new(ErrorKind::Corrupt, OPEN)
            .because("it lacks its first row; restore it from a backup")
            .into()),
    }
}

/// The id by which the store knows the present boot. This process may see another one.
pub(crate) fn boot(connection: &Connection) -> Result<Boot, Failure> {
    let text: String =
        connection.prepare_cached("SELECT boot FROM store")?.query_row([], |row| row.get(0))?;
    Boot::parse(&text).ok_or_else(|| {
        let reason = "the boot in it has no id; restore it from a backup";
        Error::new(ErrorKind::Corrupt, "read the local store").because(reason).into()
    })
}

/// What the previous store at the same path leaves to the present one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Predecessor {
    /// Its holders may believe in their grants until then.
    pub(crate) hold_until: Moment,
    /// A revision that it reached in this boot or the one before.
    pub(crate) revision: i64,
}

impl Predecessor {
    /// A revision above all of the predecessor's, and above those of a store that was deleted
    /// without a trace.
    fn first_revision(self) -> i64 {
        (wall_nanos() >> WALL_SHIFT).cast_signed().max(self.revision.saturating_add(BOOT_STEP))
    }
}

/// Creates a store in an empty file.
pub(crate) fn create(
    connection: &mut Connection,
    boot: &str,
    predecessor: Predecessor,
) -> Result<(), Failure> {
    let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
    transaction.execute_batch(TABLES)?;
    transaction.pragma_update(None, "application_id", APPLICATION)?;
    transaction.pragma_update(None, "user_version", FORMAT)?;
    transaction.execute(
        "INSERT INTO store VALUES (1, ?1, ?2, ?3, ?1, ?1)",
        params![predecessor.first_revision(), boot, predecessor.hold_until.0.cast_signed()],
    )?;
    Ok(transaction.commit()?)
}

/// Raises the revision of a store that has replaced another one above the revisions of both.
pub(crate) fn replace(connection: &mut Connection, predecessor: Predecessor) -> Result<(), Failure> {
    let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
    transaction.execute(
        "UPDATE store SET revision = max(revision + ?1, ?2), hold_until = max(hold_until, ?3)",
        params![BOOT_STEP, predecessor.first_revision(), predecessor.hold_until.0.cast_signed()],
    )?;
    transaction.execute("UPDATE store SET trimmed = revision, membership = revision", [])?;
    Ok(transaction.commit()?)
}

/// Ends the sessions of an earlier boot, and raises the revision above that boot's.
pub(crate) fn begin_boot(
    connection: &mut Connection,
    boot: &str,
    predecessor: Predecessor,
) -> Result<(), Failure> {
    let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
    transaction.execute_batch(END_ALL_SESSIONS)?;
    transaction.execute(
        "UPDATE store SET revision = max(revision + ?1, ?2), boot = ?3, hold_until = ?4",
        params![BOOT_STEP, predecessor.first_revision(), boot, predecessor.hold_until.0.cast_signed()],
    )?;
    transaction.execute("UPDATE store SET trimmed = revision, membership = revision", [])?;
    Ok(transaction.commit()?)
}

/// Ends the sessions of a database that has gone back to an earlier state, and raises its revision
/// above the forgotten ones. `connection` has the write lock.
pub(crate) fn resume(connection: &Connection, predecessor: Predecessor) -> rusqlite::Result<()> {
    connection.execute_batch(END_ALL_SESSIONS)?;
    connection.execute(
        "UPDATE store SET revision = ?1, trimmed = ?1, membership = ?1, hold_until = max(hold_until, ?2)",
        params![predecessor.first_revision(), predecessor.hold_until.0.cast_signed()],
    )?;
    Ok(())
}

/// Joins a store that other processes use under another id of this boot.
///
/// The revision rises as after a boot. An earlier boot can look the same for a moment, and a loss
/// of power may have taken back its last commits.
pub(crate) fn join(connection: &Connection) -> Result<(), Failure> {
    connection.execute("UPDATE store SET revision = revision + ?1", [BOOT_STEP])?;
    Ok(())
}

fn incompatible(reason: &str) -> Error {
    Error::new(ErrorKind::Incompatible, OPEN).because(reason)
}
