//! One namespace: its entries, and how a transaction changes them.

use std::collections::BTreeMap;

use bytes::Bytes;

use crate::error::Error;
use crate::memory::contents::Contents;
use crate::memory::expiry::Sessions;
use crate::memory::faults::Journal;
use crate::memory::store::Wakes;
use crate::memory::table::Tables;
use crate::memory::watch::{Watcher, WatcherId};
use crate::runtime::Instant;
use crate::spi::{
    Change, Committed, Conflict, Entry, Key, Lineage, Operation, Outcome, Revision, SessionId, Stamp, Txn,
};

/// The entries, sessions and watchers of one namespace. The methods for sessions are in `expiry`,
/// and those for watchers in `watch`.
#[derive(Debug)]
pub(super) struct Namespace {
    revision: u64,
    pub(super) lineage: Lineage,
    pub(super) tables: Tables,
    pub(super) sessions: Sessions,
    pub(super) watchers: BTreeMap<WatcherId, Watcher>,
    pub(super) watchers_opened: WatcherId,
    pub(super) journal: Journal,
}

impl Namespace {
    /// An empty namespace at revision 1.
    pub(super) fn new(journal: Journal) -> Self {
        Self {
            revision: 1,
            lineage: Lineage::default(),
            tables: Tables::default(),
            sessions: Sessions::default(),
            watchers: BTreeMap::new(),
            watchers_opened: 0,
            journal,
        }
    }

    /// The revision of the latest commit.
    pub(super) fn revision(&self) -> Revision {
        Revision::new(self.revision)
    }

    /// Begins a commit that writes, and returns its new revision.
    pub(super) fn begin_commit(&mut self) -> Revision {
        let revision = self.next_revision();
        self.journal.on_commit(revision);
        revision
    }

    /// Takes the next revision.
    pub(super) fn next_revision(&mut self) -> Revision {
        self.revision += 1;
        self.revision()
    }

    /// The generation and the hold that answers carry.
    pub(super) fn lineage(&self) -> Lineage {
        self.lineage
    }

    /// Until when the store grants nothing new and expires no session.
    pub(super) fn hold_until(&self) -> Option<Instant> {
        self.lineage.hold_until()
    }

    /// Ends the hold once it has passed.
    pub(super) fn release_hold(&mut self, now: Instant) {
        if self.hold_until().is_some_and(|until| until <= now) {
            self.lineage = Lineage::new(self.lineage.generation());
        }
    }

    /// The entries at the present revision.
    pub(super) fn contents(&self) -> Contents<'_> {
        Contents { tables: &self.tables, revision: self.revision(), lineage: self.lineage }
    }

    /// Commits a valid transaction of a session that is alive.
    pub(super) fn commit(
        &mut self,
        session: &SessionId,
        mut txn: Txn,
        wakes: &mut Wakes,
    ) -> Result<Outcome, Error> {
        let contents = self.contents();
        contents.admit(&txn)?;
        let taken = txn.choice().map_or_else(Vec::new, |take| take.plan(&contents));
        let failed = contents.failed_preconditions(&txn, &taken);
        if !failed.is_empty() {
            return Ok(Outcome::Conflict(Conflict::new(failed, self.lineage())));
        }
        wakes.reserve(txn.operations().len() + taken.len());
        let mut operations = txn.take_operations().into_iter().chain(taken.iter().cloned()).peekable();
        let revision = match operations.peek() {
            None => self.revision(),
            Some(_) => self.begin_commit(),
        };
        let stamps = operations.map(|operation| self.apply(operation, revision, session, wakes)).collect();
        let reads = self.contents().read_back(&txn, &taken);
        Ok(Outcome::Committed(Committed::new(revision, stamps, reads, self.lineage()).with_taken(taken)))
    }

    fn apply(
        &mut self,
        operation: Operation,
        revision: Revision,
        session: &SessionId,
        wakes: &mut Wakes,
    ) -> Option<Stamp> {
        match operation {
            Operation::Create { key, value, owned, naming: _ } => {
                let stamp = Stamp::new(key, revision, revision, Bytes::new());
                self.put(Entry::new(stamp.clone(), value, owned.then(|| session.clone())), wakes);
                Some(stamp)
            }
            Operation::Update { stamp, value } => {
                self.update(stamp.key(), value, wakes);
                Some(stamp.at(revision))
            }
            Operation::Delete { stamp } => {
                self.remove(stamp.key(), wakes);
                None
            }
        }
    }

    /// Inserts or replaces `entry`, and notifies the watchers.
    pub(super) fn put(&mut self, entry: Entry, wakes: &mut Wakes) {
        let key = entry.key().clone();
        self.journal.before_change(&self.tables, &key);
        self.sessions.add_owned(&entry);
        self.tables.insert(entry);
        self.journal.on_put(self.revision(), &self.tables, &key);
        self.notify(&key, None, wakes);
    }

    /// Replaces the value of an existing entry, and notifies the watchers.
    pub(super) fn update(&mut self, key: &Key, value: Bytes, wakes: &mut Wakes) {
        self.journal.before_change(&self.tables, key);
        let Some(update) = self.tables.update(key, Revision::new(self.revision), value) else { return };
        wakes.free(update.before);
        self.journal.on_put(self.revision(), &self.tables, key);
        if update.is_watched {
            self.notify(key, None, wakes);
        }
    }

    /// Removes the entry at `key`, and notifies the watchers. Returns whether it existed.
    pub(super) fn remove(&mut self, key: &Key, wakes: &mut Wakes) -> bool {
        self.journal.before_change(&self.tables, key);
        let Some(entry) = self.tables.remove(key) else { return false };
        self.journal.on_removed(self.revision(), entry.stamp());
        self.sessions.remove_owned(&entry);
        self.notify(key, Some(entry.stamp()), wakes);
        wakes.free(entry.into_value());
        true
    }

    /// Notifies the watchers of `key`: of the removal of `removed`, or else of the present entry.
    fn notify(&mut self, key: &Key, removed: Option<&Stamp>, wakes: &mut Wakes) {
        if self.watchers.is_empty() {
            return;
        }
        let Some(table) = self.tables.find(key.collection()) else { return };
        for watcher in table.watchers_of(key.name()) {
            let Some(watcher) = self.watchers.get_mut(&watcher) else { continue };
            match (removed, table.entry(key.name())) {
                (Some(stamp), _) => watcher.push(Change::Removed(stamp.clone()), wakes),
                (None, Some(entry)) => watcher.push(Change::Put(entry.clone()), wakes),
                (None, None) => {}
            }
        }
    }
}
