//! The rules of reads and transactions, on the entries of a namespace at one revision.
//!
//! They change nothing and know no session. The [compare-and-swap backend](crate::cas) shares them.

use std::sync::Arc;

use async_trait::async_trait;

use crate::error::{Error, ErrorKind};
use crate::memory::table::{Table, Tables};
use crate::spi::{
    Collection, CollectionNames, CollectionPage, Entry, Guard, Key, Lineage, Listing, Name, Operation, Page,
    Reads, Revision, Stamp, StoreSnapshot, Take, Txn, WatchTarget,
};

/// The entries of a namespace at one revision.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Contents<'a> {
    pub(crate) tables: &'a Tables,
    pub(crate) revision: Revision,
    pub(crate) lineage: Lineage,
}

/// A copy of [`Contents`].
#[derive(Debug)]
struct Frozen {
    tables: Tables,
    revision: Revision,
    lineage: Lineage,
}

impl Frozen {
    fn contents(&self) -> Contents<'_> {
        Contents { tables: &self.tables, revision: self.revision, lineage: self.lineage }
    }
}

#[async_trait]
impl StoreSnapshot for Frozen {
    async fn list(&self, collection: &Collection, page: Page) -> Result<Listing, Error> {
        Ok(self.contents().list(collection, &page))
    }

    async fn collections(&self, page: CollectionPage) -> Result<CollectionNames, Error> {
        Ok(self.contents().collections(&page))
    }
}

impl Contents<'_> {
    /// Copies the entries. Their values stay shared.
    pub(crate) fn snapshot(&self) -> Arc<dyn StoreSnapshot> {
        Arc::new(Frozen { tables: self.tables.clone(), revision: self.revision, lineage: self.lineage })
    }

    /// Reads a page.
    pub(crate) fn list(&self, collection: &Collection, page: &Page) -> Listing {
        let (entries, more) =
            self.tables.find(collection).map_or_else(Default::default, |table| table.page(page));
        Listing::new(entries, more, self.revision, self.lineage)
    }

    /// Finds collections.
    pub(crate) fn collections(&self, page: &CollectionPage) -> CollectionNames {
        let found = self.tables.collections().filter_map(|collection| page.following(collection.segments()));
        CollectionNames::choose(page, found.cloned(), self.revision, self.lineage)
    }

    /// The entries that a snapshot of `target` shows.
    pub(crate) fn matching(&self, target: &WatchTarget) -> Vec<Entry> {
        match target {
            WatchTarget::Entry(key) | WatchTarget::Touches(key) => {
                self.tables.entry(key).cloned().into_iter().collect()
            }
            WatchTarget::Collection(collection) => {
                self.tables.find(collection).map_or_else(Vec::new, |table| table.entries().cloned().collect())
            }
        }
    }

    /// Refuses a transaction of an earlier generation, and a grant during the hold.
    pub(crate) fn admit(&self, txn: &Txn) -> Result<(), Error> {
        self.lineage.admit(txn)?;
        match self.lineage.hold_until() {
            Some(until) if txn.is_granting() => Err(Error::new(ErrorKind::Recovering, "commit")
                .because("the store may have lost grants and holds back new ones; try again later")
                .with_until(until)),
            _ => Ok(()),
        }
    }

    /// The keys at which a precondition of `txn`, or of the operations that its take chose, fails.
    pub(crate) fn failed_preconditions<'a>(&'a self, txn: &'a Txn, taken: &'a [Operation]) -> Vec<Key> {
        let mut failed = Vec::new();
        let mut last_table: Option<(&Collection, Option<&Table>)> = None;
        // Cache the last table, because consecutive keys are mostly in the same collection.
        let mut entry = |key: &'a Key| {
            let table = match last_table {
                Some((collection, table)) if collection == key.collection() => table,
                _ => self.tables.find(key.collection()),
            };
            last_table = Some((key.collection(), table));
            table?.entry(key.name())
        };
        let mut check = |satisfied: bool, key: &Key| {
            if !satisfied && !failed.contains(key) {
                failed.push(key.clone());
            }
        };
        for guard in txn.guards() {
            match guard {
                Guard::Absent(key) => check(entry(key).is_none(), key),
                Guard::Present(key) => check(entry(key).is_some(), key),
                Guard::Unchanged(stamp) => check(is_unchanged(entry(stamp.key()), stamp), stamp.key()),
                Guard::Held(stamp) => check(is_held(entry(stamp.key()), stamp), stamp.key()),
            }
        }
        for operation in txn.operations().iter().chain(taken) {
            match operation {
                Operation::Create { key, .. } => check(entry(key).is_none(), key),
                Operation::Update { stamp, .. } => {
                    check(is_unchanged(entry(stamp.key()), stamp), stamp.key())
                }
                Operation::Delete { stamp } => check(is_held(entry(stamp.key()), stamp), stamp.key()),
            }
        }
        failed
    }

    /// Reads the pages that `txn` asks for, and then the items that its take claimed.
    pub(crate) fn read_back(&self, txn: &Txn, taken: &[Operation]) -> Vec<Listing> {
        let reads = txn.reads().iter().map(|read| self.list(&read.collection, &read.page));
        reads.chain(txn.choice().and_then(|take| self.taken(take, taken))).collect()
    }

    fn taken(&self, take: &Take, operations: &[Operation]) -> Option<Listing> {
        let named = operations.iter().find_map(|operation| match operation {
            Operation::Create { key, value, .. } if key == take.record() => Some(take.named(value)),
            _ => None,
        });
        let entries = named?.iter().filter_map(|key| self.tables.entry(key).cloned()).collect();
        Some(Listing::new(entries, false, self.revision, self.lineage))
    }
}

impl Reads for Contents<'_> {
    fn entry(&self, collection: &Collection, name: &Name) -> Option<&Entry> {
        self.tables.find(collection)?.entry(name)
    }

    fn page(&self, collection: &Collection, page: &Page) -> Listing {
        self.list(collection, page)
    }
}

/// Whether the entry is the incarnation of `stamp`.
pub(super) fn is_held(entry: Option<&Entry>, stamp: &Stamp) -> bool {
    entry.is_some_and(|entry| entry.created() == stamp.created())
}

fn is_unchanged(entry: Option<&Entry>, stamp: &Stamp) -> bool {
    is_held(entry, stamp) && entry.is_some_and(|entry| entry.stamp().modified() == stamp.modified())
}
