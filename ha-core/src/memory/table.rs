//! The entries of each collection, indexed by name and by age, and their watchers.

#![expect(
    clippy::disallowed_types,
    reason = "hash maps serve lookups, and their contents are sorted wherever order matters"
)]

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Bound;

use bytes::Bytes;

use crate::memory::watch::WatcherId;
use crate::spi::{Collection, Entry, Key, Name, Order, Page, Revision, WatchTarget};

/// How many unused tables are kept, so that a lock that is taken repeatedly does not rebuild its
/// table.
const UNUSED_MAX: usize = 256;

/// The tables of a namespace.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tables {
    by_collection: HashMap<Collection, Table>,
    unused: usize,
}

impl Tables {
    /// The table of `collection`, if it is in use or was used recently.
    pub(super) fn find(&self, collection: &Collection) -> Option<&Table> {
        self.by_collection.get(collection)
    }

    /// The entry at `key`.
    pub(crate) fn entry(&self, key: &Key) -> Option<&Entry> {
        self.find(key.collection())?.entry(key.name())
    }

    /// The collections that have entries, in no order.
    pub(super) fn collections(&self) -> impl Iterator<Item = &Collection> {
        let filled = self.by_collection.iter().filter(|(_, table)| !table.entries.is_empty());
        filled.map(|(collection, _)| collection)
    }

    /// All entries, by collection and then by name.
    pub(crate) fn entries(&self) -> impl Iterator<Item = &Entry> {
        let tables: BTreeMap<&Collection, &Table> = self.by_collection.iter().collect();
        tables.into_values().flat_map(Table::entries)
    }

    /// Inserts or replaces `entry`.
    pub(crate) fn insert(&mut self, entry: Entry) {
        match self.by_collection.get_mut(entry.key().collection()) {
            Some(table) if !table.is_unused() => table.insert(entry),
            _ => self.reuse(&entry.key().collection().clone()).insert(entry),
        }
    }

    /// Replaces the value of an existing entry.
    pub(crate) fn update(&mut self, key: &Key, modified: Revision, value: Bytes) -> Option<Updated> {
        let table = self.by_collection.get_mut(key.collection())?;
        let before = table.entries.get_mut(key.name())?.update(modified, value);
        Some(Updated { before, is_watched: table.is_watched() })
    }

    /// Removes an entry.
    pub(crate) fn remove(&mut self, key: &Key) -> Option<Entry> {
        let table = self.by_collection.get_mut(key.collection())?;
        let entry = table.remove(key.name())?;
        self.unused += usize::from(table.is_unused());
        self.drop_unused();
        Some(entry)
    }

    /// Subscribes a watcher to the changes of `target`.
    pub(super) fn subscribe(&mut self, target: &WatchTarget, watcher: WatcherId) {
        match target {
            WatchTarget::Collection(collection) => self.reuse(collection).watchers.push(watcher),
            WatchTarget::Entry(key) | WatchTarget::Touches(key) => {
                let table = self.reuse(key.collection());
                table.entry_watchers.entry(key.name().clone()).or_default().push(watcher);
            }
        }
    }

    /// Ends the subscription of a watcher to `target`.
    pub(super) fn unsubscribe(&mut self, target: &WatchTarget, watcher: WatcherId) {
        let collection = match target {
            WatchTarget::Collection(collection) => collection,
            WatchTarget::Entry(key) | WatchTarget::Touches(key) => key.collection(),
        };
        let Some(table) = self.by_collection.get_mut(collection) else { return };
        table.unsubscribe(target, watcher);
        self.unused += usize::from(table.is_unused());
        self.drop_unused();
    }

    #[cfg(test)]
    pub(super) fn count(&self) -> usize {
        self.by_collection.len()
    }

    /// The table of `collection`, for a caller that is about to put it to use.
    fn reuse(&mut self, collection: &Collection) -> &mut Table {
        let mut is_new = false;
        let table = self.by_collection.entry(collection.clone()).or_insert_with(|| {
            is_new = true;
            Table::default()
        });
        if !is_new && table.is_unused() {
            self.unused -= 1;
        }
        table
    }

    fn drop_unused(&mut self) {
        if self.unused > UNUSED_MAX {
            self.by_collection.retain(|_, table| !table.is_unused());
            self.unused = 0;
        }
    }
}

/// The result of an update.
pub(crate) struct Updated {
    /// The old value.
    pub(super) before: Bytes,
    /// Whether the collection has any watcher.
    pub(super) is_watched: bool,
}

/// One collection.
#[derive(Clone, Debug, Default)]
pub(super) struct Table {
    /// A hash map, because a search in a large ordered map costs a dozen cache misses. The boxes
    /// keep the map small enough for the cache, and keep entries that were created together close
    /// in memory.
    entries: HashMap<Name, Box<Entry>>,
    by_name: BTreeSet<Name>,
    /// Ascending by (`created`, name). `None` sorts before every name. It serves as a bound for
    /// ranges, and is never stored.
    by_age: BTreeSet<(Revision, Option<Name>)>,
    watchers: Vec<WatcherId>,
    entry_watchers: BTreeMap<Name, Vec<WatcherId>>,
}

impl Table {
    /// The entry `name`.
    pub(super) fn entry(&self, name: &Name) -> Option<&Entry> {
        self.entries.get(name).map(|entry| &**entry)
    }

    /// All entries, by name.
    pub(super) fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.by_name.iter().filter_map(|name| self.entry(name))
    }

    /// The entries of a page, and whether more follow.
    pub(super) fn page(&self, page: &Page) -> (Vec<Entry>, bool) {
        match page.order() {
            Order::Name { after: None } => cut(self.entries(), page.limit()),
            Order::Name { after: Some(after) } => {
                let behind = (Bound::Excluded(after), Bound::Unbounded);
                let range = self.by_name.range::<Name, _>(behind);
                cut(range.filter_map(|name| self.entry(name)), page.limit())
            }
            Order::Only { name } => (self.entry(name).cloned().into_iter().collect(), false),
            Order::Oldest => cut(self.by_age.iter().filter_map(|age| self.aged(age)), page.limit()),
            Order::Newest { up_to: None } => {
                cut(self.by_age.iter().rev().filter_map(|age| self.aged(age)), page.limit())
            }
            Order::Newest { up_to: Some(up_to) } => {
                let end = match up_to.as_u64().checked_add(1) {
                    Some(next) => Bound::Excluded((Revision::new(next), None)),
                    None => Bound::Unbounded,
                };
                let range = self.by_age.range((Bound::Unbounded, end)).rev();
                cut(range.filter_map(|age| self.aged(age)), page.limit())
            }
        }
    }

    /// The watchers of the entry `name`.
    pub(super) fn watchers_of(&self, name: &Name) -> impl Iterator<Item = WatcherId> {
        let of_entry = self.entry_watchers.get(name);
        self.watchers.iter().chain(of_entry.into_iter().flatten()).copied()
    }

    fn aged(&self, age: &(Revision, Option<Name>)) -> Option<&Entry> {
        self.entry(age.1.as_ref()?)
    }

    pub(super) fn insert(&mut self, entry: Entry) {
        let name = entry.key().name().clone();
        let created = entry.created();
        match self.entries.insert(name.clone(), Box::new(entry)) {
            Some(replaced) if replaced.created() == created => return,
            Some(replaced) => {
                self.by_age.remove(&(replaced.created(), Some(name.clone())));
            }
            None => {
                self.by_name.insert(name.clone());
            }
        }
        self.by_age.insert((created, Some(name)));
    }

    pub(super) fn remove(&mut self, name: &Name) -> Option<Entry> {
        let entry = self.entries.remove(name)?;
        self.by_name.remove(name);
        self.by_age.remove(&(entry.created(), Some(name.clone())));
        Some(*entry)
    }

    fn unsubscribe(&mut self, target: &WatchTarget, watcher: WatcherId) {
        match target {
            WatchTarget::Collection(_) => self.watchers.retain(|id| *id != watcher),
            WatchTarget::Entry(key) | WatchTarget::Touches(key) => {
                let Some(ids) = self.entry_watchers.get_mut(key.name()) else { return };
                ids.retain(|id| *id != watcher);
                if ids.is_empty() {
                    self.entry_watchers.remove(key.name());
                }
            }
        }
    }

    fn is_unused(&self) -> bool {
        self.entries.is_empty() && !self.is_watched()
    }

    fn is_watched(&self) -> bool {
        !(self.watchers.is_empty() && self.entry_watchers.is_empty())
    }
}

fn cut<'a>(mut entries: impl Iterator<Item = &'a Entry>, limit: usize) -> (Vec<Entry>, bool) {
    let page = entries.by_ref().take(limit).cloned().collect();
    (page, entries.next().is_some())
}
