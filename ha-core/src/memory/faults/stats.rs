//! Counts the requests that a store receives.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::error::Error;
use crate::memory::MemoryBackend;
use crate::memory::session::Request;
use crate::spi::{Collection, Entry, Outcome};

/// The counts of requests and watch items since the store was created.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Stats {
    /// Sessions opened, observers included.
    pub sessions_opened: u64,
    /// Sessions closed or ended on request, including those that were already over.
    pub sessions_ended: u64,
    /// Renewals that reached the store.
    pub renewals: u64,
    /// Transactions committed, those without operations included.
    pub commits: u64,
    /// Transactions whose guards failed.
    pub conflicts: u64,
    /// Pages read, apart from read-backs.
    pub lists: u64,
    /// Watches opened.
    pub watches_opened: u64,
    /// Items that watches delivered.
    pub watch_items: u64,
}

impl Stats {
    /// The increase since `earlier`.
    #[must_use]
    pub fn since(self, earlier: Self) -> Self {
        Self {
            sessions_opened: self.sessions_opened - earlier.sessions_opened,
            sessions_ended: self.sessions_ended - earlier.sessions_ended,
            renewals: self.renewals - earlier.renewals,
            commits: self.commits - earlier.commits,
            conflicts: self.conflicts - earlier.conflicts,
            lists: self.lists - earlier.lists,
            watches_opened: self.watches_opened - earlier.watches_opened,
            watch_items: self.watch_items - earlier.watch_items,
        }
    }

    /// The total of all requests. Watch items do not count.
    #[must_use]
    pub fn requests(self) -> u64 {
        self.sessions_opened
            + self.sessions_ended
            + self.renewals
            + self.commits
            + self.conflicts
            + self.lists
            + self.watches_opened
    }
}

impl MemoryBackend {
    /// The counts of this store so far.
    #[must_use]
    pub fn stats(&self) -> Stats {
        self.store.faults.counters.read()
    }

    /// The stored entries of a collection, ordered by name. This call expires no session.
    #[must_use]
    pub fn entries(&self, namespace: &str, collection: &Collection) -> Vec<Entry> {
        self.store.with(|state, _| {
            let table = state.named(namespace).and_then(|namespace| namespace.tables.find(collection));
            table.map_or_else(Vec::new, |table| table.entries().cloned().collect())
        })
    }
}

/// The counters behind [`Stats`].
#[derive(Debug, Default)]
pub(super) struct Counters {
    pub(super) sessions_opened: Counter,
    sessions_ended: Counter,
    renewals: Counter,
    commits: Counter,
    conflicts: Counter,
    lists: Counter,
    pub(super) watches_opened: Counter,
    pub(super) watch_items: Counter,
}

impl Counters {
    /// Counts a request that has reached the store. Commits count by their outcome instead.
    pub(super) fn count_request(&self, request: Request) {
        match request {
            Request::Renew => self.renewals.add(),
            Request::List | Request::Clock => self.lists.add(),
            Request::End | Request::Close => self.sessions_ended.add(),
            Request::Commit => {}
        }
    }

    pub(super) fn count_commit(&self, answer: &Result<Outcome, Error>) {
        match answer {
            Ok(Outcome::Committed(_)) => self.commits.add(),
            Ok(Outcome::Conflict(_)) => self.conflicts.add(),
            Err(_) => {}
        }
    }

    fn read(&self) -> Stats {
        Stats {
            sessions_opened: self.sessions_opened.read(),
            sessions_ended: self.sessions_ended.read(),
            renewals: self.renewals.read(),
            commits: self.commits.read(),
            conflicts: self.conflicts.read(),
            lists: self.lists.read(),
            watches_opened: self.watches_opened.read(),
            watch_items: self.watch_items.read(),
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Counter(AtomicU64);

impl Counter {
    pub(super) fn add(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    fn read(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}
