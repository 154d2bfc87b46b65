//! Rollbacks and earlier states, from a journal of how to undo each step.

use crate::memory::expiry::Ended;
use crate::memory::namespace::Namespace;
use crate::memory::store::Wakes;
use crate::memory::table::{Table, Tables};
use crate::runtime::Instant;
use crate::spi::{Collection, Entry, Key, Lineage, Listing, Page, Revision, SessionId};

/// How to undo one step. Later steps are undone first.
#[derive(Debug)]
pub(super) enum Undo {
    /// A commit began at this revision.
    Commit(Revision),
    /// The entry at the key had this state before it changed.
    Entry(Key, Option<Entry>),
    /// The session was opened.
    Opened(SessionId),
    /// A session ended.
    Ended(Ended),
}

/// A namespace as it was at one instant.
#[derive(Debug, Default)]
pub struct Copy {
    tables: Tables,
    revision: Revision,
    lineage: Lineage,
}

impl Copy {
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

impl Namespace {
    /// Starts recording how to undo each step.
    pub(super) fn record(&mut self) {
        self.undo = Some(Vec::new());
    }

    /// Remembers a step, if steps are recorded.
    pub(super) fn remember(&mut self, step: impl FnOnce() -> Undo) {
        if let Some(undo) = &mut self.undo {
            undo.push(step());
        }
    }

    /// Remembers the present state of the entry at `key`, which is about to change.
    pub(super) fn remember_entry(&mut self, key: &Key) {
        if self.undo.is_some() {
            let before = self.entry(key).cloned();
            self.remember(|| Undo::Entry(key.clone(), before));
        }
    }

    /// Undoes the last `commits`, and the opening and ending of sessions in that time. The revision
    /// keeps growing.
    pub(super) fn forget(&mut self, commits: usize, hold_until: Instant, wakes: &mut Wakes) -> usize {
        let lineage = Lineage::new(self.lineage().generation() + 1).held_until(hold_until);
        self.set_lineage(lineage);
        self.break_watches(lineage, wakes);
        self.next_revision();
        let Some(mut steps) = self.undo.take() else { return 0 };
        let mut forgotten = 0;
        while forgotten < commits
            && let Some(step) = steps.pop()
        {
            forgotten += usize::from(matches!(step, Undo::Commit(_)));
            self.take_back(step, wakes);
        }
        self.undo = Some(steps);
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
        let lineage = Lineage::new(self.lineage().generation() + 1).held_until(hold_until);
        self.set_lineage(lineage);
        self.break_watches(lineage, wakes);
        self.next_revision();
        let lost: Vec<Key> =
            self.tables.entries().filter(|entry| is_lost(entry)).map(|entry| entry.key().clone()).collect();
        for key in &lost {
            self.remove(key, wakes);
        }
        // Earlier states are lost too, so no rollback can restore these entries.
        self.undo.iter_mut().for_each(Vec::clear);
        self.wake_reapers(wakes);
        lost.len()
    }

    /// A frozen copy of this namespace.
    pub(super) fn copy(&self) -> Copy {
        let mut tables = Tables::default();
        self.tables.entries().for_each(|entry| tables.insert(entry.clone()));
        Copy { tables, revision: self.revision(), lineage: self.lineage() }
    }

    /// Reads a page as it was at `revision`; `None` if that is not recorded, or after a rollback.
    pub(super) fn list_at(
        &self,
        collection: &Collection,
        page: &Page,
        revision: Revision,
    ) -> Option<Listing> {
        let steps = self.undo.as_ref().filter(|_| self.lineage().generation() == 0)?;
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

    fn take_back(&mut self, step: Undo, wakes: &mut Wakes) {
        match step {
            Undo::Commit(_) => {}
            Undo::Entry(_, Some(before)) => self.put(before, wakes),
            Undo::Entry(key, None) => {
                self.remove(&key, wakes);
            }
            Undo::Opened(session) => self.end_session(&session, wakes),
            Undo::Ended(ended) => self.sessions.restore(ended),
        }
    }
}
