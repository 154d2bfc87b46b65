//! What a session remembers to save requests. To forget any of it is safe.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use ha_core::backend::lock;
use ha_core::spi::Name;

/// How many paths [`KnownPaths`] remembers.
const PATHS_MAX: usize = 4_096;
/// How many collections the [`ChildrenCache`] remembers, and how many names of each.
const COLLECTIONS_MAX: usize = 64;
const NAMES_MAX: usize = 256;

/// The collections that are believed to exist. A commit creates the others in the same round trip.
///
/// The belief can be wrong, since a server removes an empty collection.
///
/// Locks with new names are 1.75 times as fast as with a collection that is created only after a
/// refusal. An uncontended lock is 1.2 times as fast as with a creation in front of each commit
/// (loopback, test profile).
#[derive(Debug, Default)]
pub(crate) struct KnownPaths(Mutex<BTreeSet<String>>);

impl KnownPaths {
    /// Those of `paths` that are not known to exist.
    pub(crate) fn missing(&self, paths: &BTreeSet<String>) -> Vec<String> {
        let known = lock(&self.0);
        paths.iter().filter(|path| !known.contains(*path)).cloned().collect()
    }

    pub(crate) fn add(&self, paths: Vec<String>) {
        let mut known = lock(&self.0);
        if known.len() + paths.len() > PATHS_MAX {
            known.clear();
        }
        known.extend(paths);
    }

    pub(crate) fn remove(&self, path: &str) {
        lock(&self.0).remove(path);
    }
}

/// The entries of the queues that a session waits in, by the paths of the queues.
///
/// A waiter asks again and again for the entries up to its own age. Entries that came after a
/// listing are younger than that listing. So the waiter needs no new listing, and reads only which
/// of the listed entries are left.
///
/// Six writers hand a read-write lock over 1.4 times as often with it, and a mutex 1.09 times (1 ms
/// of delay each way, test profile).
#[derive(Debug, Default)]
pub(crate) struct ChildrenCache(Mutex<BTreeMap<String, CachedChildren>>);

/// A collection as it was listed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CachedChildren {
    /// The latest transaction that had changed it.
    pub(crate) changed: u64,
    /// All names, with the transactions that created them.
    pub(crate) aged: Vec<(Name, u64)>,
}

impl ChildrenCache {
    /// Remembers the collection at `path`.
    pub(crate) fn note(&self, path: &str, children: CachedChildren) {
        let mut cache = lock(&self.0);
        if children.aged.len() > NAMES_MAX {
            cache.remove(path);
            return;
        }
        if cache.len() >= COLLECTIONS_MAX && !cache.contains_key(path) {
            cache.clear();
        }
        cache.insert(path.to_owned(), children);
    }

    /// Whether the collection at `path` recently had entries of other callers.
    pub(crate) fn has(&self, path: &str) -> bool {
        lock(&self.0).contains_key(path)
    }

    /// Forgets the collection at `path`.
    pub(crate) fn remove(&self, path: &str) {
        lock(&self.0).remove(path);
    }

    /// Forgets these entries of the collection at `path`.
    pub(crate) fn forget(&self, path: &str, gone: impl Iterator<Item = (Name, u64)>) {
        let gone: Vec<(Name, u64)> = gone.collect();
        if gone.is_empty() {
            return;
        }
        if let Some(children) = lock(&self.0).get_mut(path) {
            children.aged.retain(|aged| !gone.contains(aged));
        }
    }

    /// The entries at `path` that were created up to `transaction` and may still exist; `None` if
    /// the cache cannot tell.
    pub(crate) fn up_to(&self, path: &str, transaction: u64) -> Option<CachedChildren> {
        let cache = lock(&self.0);
        let children = cache.get(path).filter(|children| transaction <= children.changed)?;
        let aged: Vec<_> =
            children.aged.iter().filter(|(_, created)| *created <= transaction).cloned().collect();
        (!aged.is_empty()).then_some(CachedChildren { changed: children.changed, aged })
    }
}

#[cfg(test)]
mod tests {
    use super::{COLLECTIONS_MAX, CachedChildren, ChildrenCache, KnownPaths, NAMES_MAX, PATHS_MAX};
    use ha_core::spi::Name;
    use std::collections::BTreeSet;

    fn listed(changed: u64, aged: &[(&str, u64)]) -> CachedChildren {
        CachedChildren {
            changed,
            aged: aged.iter().map(|(name, age)| (Name::parse(name).unwrap(), *age)).collect(),
        }
    }

    #[test]
    fn what_was_there_up_to_a_transaction_is_known_once_the_collection_was_listed_after_it() {
        let cache = ChildrenCache::default();
        assert_eq!(cache.up_to("/q", 1), None);
        cache.note("/q", listed(7, &[("a", 3), ("c", 7), ("b", 5)]));
        assert_eq!(cache.up_to("/q", 5), Some(listed(7, &[("a", 3), ("b", 5)])));
        assert_eq!(cache.up_to("/q", 7), Some(listed(7, &[("a", 3), ("c", 7), ("b", 5)])));
        assert_eq!(cache.up_to("/q", 8), None, "something of that age may have come since");
        assert_eq!(cache.up_to("/q", 2), None, "nothing would be read");
        assert_eq!(cache.up_to("/other", 5), None);
        let gone = ["a", "b"].map(|name| (Name::parse(name).unwrap(), 3));
        cache.forget("/q", gone.into_iter());
        assert_eq!(
            cache.up_to("/q", 7),
            Some(listed(7, &[("c", 7), ("b", 5)])),
            "the other one is of another age"
        );
        cache.note("/q", listed(9, &[("d", 9)]));
        assert_eq!(cache.up_to("/q", 9), Some(listed(9, &[("d", 9)])));
    }

    #[test]
    fn much_is_not_remembered() {
        let cache = ChildrenCache::default();
        (0..3 * COLLECTIONS_MAX).for_each(|number| cache.note(&format!("/{number}"), listed(1, &[("a", 1)])));
        assert!(super::lock(&cache.0).len() <= COLLECTIONS_MAX);
        let many: Vec<(&str, u64)> = vec![("a", 1); NAMES_MAX + 1];
        cache.note("/q", listed(1, &[("a", 1)]));
        cache.note("/q", listed(2, &many));
        assert_eq!(cache.up_to("/q", 1), None);
    }

    #[test]
    fn what_is_known_to_exist_is_not_missing_until_it_is_known_to_be_gone() {
        let known = KnownPaths::default();
        let both = BTreeSet::from(["/a".to_owned(), "/b".to_owned()]);
        known.add(vec!["/a".to_owned()]);
        assert_eq!(known.missing(&both), ["/b"]);
        known.remove("/a");
        assert_eq!(known.missing(&both), ["/a", "/b"]);
    }

    #[test]
    fn many_paths_cost_no_more_than_a_bound() {
        let known = KnownPaths::default();
        (0..2 * PATHS_MAX).for_each(|number| known.add(vec![format!("/{number}")]));
        assert!(super::lock(&known.0).len() <= PATHS_MAX);
    }
}
