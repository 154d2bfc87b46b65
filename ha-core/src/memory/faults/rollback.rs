//! Rollbacks and earlier states, from a journal of how to undo each step.

use crate::memory::expiry::{Lease, Row};
use crate::memory::namespace::Namespace;
use crate::memory::store::Wakes;
use crate::memory::table::{Table, Tables};
use crate::runtime::Instant;
use crate::spi::{Change, Collection, Entry, Key, Lineage, Listing, Name, Page, Revision, SessionId, Stamp};

/// A namespace as it was at one instant.
#[derive(Debug, Default)]
pub struct Snapshot {
    tables: Tables,
    revision: Revision,
    lineage: Lineage,
}

impl Snapshot {
    /// Reads a page.
    #[must_use]
    pub fn list(&self, collection: &Collection, page: &Page) -> Listing {
        let (entries, more) =
            self.tables.find(collection).map_or_else(Default::default, |table| table.page(page));
        Listing::new(entries, more, self.revision, self.lineage)
    }

    /// The revision of its latest commit.
    #[must_use]
    pub fn revision(&self) -> Revision {
        self.revision
    }

    /// The generation that it belongs to, and its hold.
    #[must_use]
    pub fn lineage(&self) -> Lineage {
        self.lineage
    }
}

/// The past of one namespace. It records nothing until a test asks for it.
#[derive(Debug, Default)]
pub(in crate::memory) struct Journal {
    /// How to undo each step since [`record`](Self::record).
    undo: Option<Vec<Undo>>,
    /// Every change since [`take_changes`](Self::take_changes), with its revision.
    changes: Option<Vec<(Revision, Change)>>,
}

/// How to undo one step. Later steps are undone first.
#[derive(Debug)]
enum Undo {
    /// A commit began at this revision.
    Commit(Revision),
    /// The entry at the key had this state before it changed.
    Entry(Key, Option<Entry>),
    /// The session was opened.
    Opened(SessionId),
    /// The session ended. A rollback restores it with its old deadline.
    Ended { id: SessionId, node: Name, lease: Lease },
}

impl Journal {
    /// Starts recording how to undo each step.
    pub(super) fn record(&mut self) {
        self.undo = Some(Vec::new());
    }

    /// Returns the changes since the last call. The first call starts the log.
    pub(super) fn take_changes(&mut self) -> Vec<(Revision, Change)> {
        std::mem::take(self.changes.get_or_insert_default())
    }

    pub(in crate::memory) fn on_commit(&mut self, revision: Revision) {
        self.remember(|| Undo::Commit(revision));
    }

    /// Records the present state of the entry at `key`, which is about to change.
    pub(in crate::memory) fn before_change(&mut self, tables: &Tables, key: &Key) {
        self.remember(|| Undo::Entry(key.clone(), tables.entry(key).cloned()));
    }

    pub(in crate::memory) fn on_put(&mut self, revision: Revision, tables: &Tables, key: &Key) {
        if let Some(changes) = &mut self.changes
            && let Some(entry) = tables.entry(key)
        {
            changes.push((revision, Change::Put(entry.clone())));
        }
    }

    pub(in crate::memory) fn on_removed(&mut self, revision: Revision, stamp: &Stamp) {
        if let Some(changes) = &mut self.changes {
            changes.push((revision, Change::Removed(stamp.clone())));
        }
    }

    /// Records a new session. Observers have no lease, and no rollback affects them.
    pub(in crate::memory) fn on_session_opened(&mut self, id: &SessionId, lease: Option<Lease>) {
        if lease.is_some() {
            self.remember(|| Undo::Opened(id.clone()));
        }
    }

    pub(in crate::memory) fn on_session_ended(&mut self, id: &SessionId, node: Name, lease: Option<Lease>) {
        if let Some(lease) = lease {
            self.remember(|| Undo::Ended { id: id.clone(), node, lease });
        }
    }

    fn remember(&mut self, step: impl FnOnce() -> Undo) {
        if let Some(undo) = &mut self.undo {
            undo.push(step());
        }
    }
}

impl Namespace {
    /// Undoes the last `commits`, and the opening and ending of sessions in that time. The revision
    /// keeps growing.
    pub(super) fn forget(&mut self, commits: usize, hold_until: Instant, wakes: &mut Wakes) -> usize {
        self.begin_generation(hold_until, wakes);
        // With the steps taken out of the journal, the undoing itself is not recorded.
        let Some(mut steps) = self.journal.undo.take() else { return 0 };
        let mut forgotten = 0;
        while forgotten < commits
            && let Some(step) = steps.pop()
        {
            forgotten += usize::from(matches!(step, Undo::Commit(_)));
            self.take_back(step, wakes);
        }
        self.journal.undo = Some(steps);
        self.wake_reapers(wakes);
        forgotten
    }

    /// Loses the entries that `is_lost` selects, and begins a new generation without them.
    pub(super) fn lose(
        &mut self,
        hold_until: Instant,
        is_lost: impl Fn(&Entry) -> bool,
        wakes: &mut Wakes,
    ) -> usize {
        self.begin_generation(hold_until, wakes);
        let lost: Vec<Key> =
            self.all_entries().filter(|entry| is_lost(entry)).map(|entry| entry.key().clone()).collect();
        for key in &lost {
            self.remove(key, wakes);
        }
        // Earlier states are lost too, so no rollback can restore these entries.
        if let Some(undo) = &mut self.journal.undo {
            undo.clear();
        }
        self.wake_reapers(wakes);
        lost.len()
    }

    /// A frozen copy of this namespace.
    pub(super) fn snapshot(&self) -> Snapshot {
        let mut tables = Tables::default();
        for entry in self.all_entries() {
            tables.insert(entry.clone());
        }
        Snapshot { tables, revision: self.revision(), lineage: self.lineage() }
    }

    /// Reads a page as it was at `revision`; `None` if that is not recorded, or after a rollback.
    pub(super) fn list_at(
        &self,
        collection: &Collection,
        page: &Page,
        revision: Revision,
    ) -> Option<Listing> {
        if self.lineage().generation() != 0 {
            return None;
        }
        let steps = self.journal.undo.as_ref()?;
        let is_later = |step: &Undo| matches!(step, Undo::Commit(commit) if *commit > revision);
        let later = steps.iter().position(is_later).unwrap_or(steps.len());
        let mut table = Table::default();
        if let Some(present) = self.tables.find(collection) {
            present.entries().for_each(|entry| table.insert(entry.clone()));
        }
        for step in steps[later..].iter().rev() {
            match step {
                Undo::Entry(key, before) if key.collection() == collection => match before {
                    Some(before) => table.insert(before.clone()),
                    None => drop(table.remove(key.name())),
                },
                _ => {}
            }
        }
        let (entries, more) = table.page(page);
        Some(Listing::new(entries, more, revision.min(self.revision()), self.lineage()))
    }

    /// Starts a new generation with a hold, and reports it to all watches.
    fn begin_generation(&mut self, hold_until: Instant, wakes: &mut Wakes) {
        self.lineage = Lineage::new(self.lineage.generation() + 1).held_until(hold_until);
        self.report_rollback(self.lineage, wakes);
        self.next_revision();
    }

    /// All entries, in no order.
    fn all_entries(&self) -> impl Iterator<Item = &Entry> {
        let tables = self.tables.collections().filter_map(|collection| self.tables.find(collection));
        tables.flat_map(Table::entries)
    }

    fn take_back(&mut self, step: Undo, wakes: &mut Wakes) {
        match step {
            Undo::Commit(_) => {}
            Undo::Entry(_, Some(before)) => self.put(before, wakes),
            Undo::Entry(key, None) => {
                self.remove(&key, wakes);
            }
            Undo::Opened(session) => self.end_session(&session, wakes),
            Undo::Ended { id, node, lease } => self.sessions.insert(id, Row::new(node, Some(lease))),
        }
    }
}
