//! The entries that this node publishes, and the page that each of them is on.
//!
//! An entry stays on its page. A move would need two writes, and a watcher that saw them in the
//! wrong order would report the entry as withdrawn. When the pages become uneven, the publisher
//! [repacks](Placement::repack) them all, and begins a new publication.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use bytes::Bytes;

use super::Registry;
use super::record::size_in_page;

/// A page takes no further entry beyond this size. A change costs each watcher one page.
const PAGE_BYTES: usize = 4 * 1024;
/// The size to which updates may grow a page. With its header it fits a value of every backend.
const PAGE_BYTES_MAX: usize = 32 * 1024;
/// So few pages are never repacked for being nearly empty.
const FEW_PAGES: usize = 4;

/// Entries by key.
pub(super) type Values = BTreeMap<Arc<str>, Bytes>;

/// The keys of a withdrawal.
#[derive(Debug)]
pub(super) enum Keys {
    Only(Arc<str>),
    Prefix(String),
}

/// A state of one page. The versions of all pages come from one counter, which starts at 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct PageVersion {
    pub(super) index: usize,
    pub(super) version: u64,
}

/// What a node would publish in one registry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Total {
    pub(super) entries: usize,
    /// The bytes of the keys and values.
    pub(super) bytes: usize,
}

impl Total {
    pub(super) fn is_allowed(self) -> bool {
        self.entries <= Registry::MAX_ENTRIES && self.bytes <= Registry::MAX_TOTAL_BYTES
    }
}

#[derive(Debug, Default)]
pub(super) struct Placement {
    entries: BTreeMap<Arc<str>, Placed>,
    pages: Vec<Page>,
    /// The bytes of all keys and values.
    bytes: usize,
    version: u64,
}

#[derive(Debug)]
struct Placed {
    value: Bytes,
    index: usize,
}

#[derive(Debug, Default)]
struct Page {
    keys: BTreeSet<Arc<str>>,
    size: usize,
    version: u64,
    /// The version at which it last lost an entry.
    shrunk_at: u64,
}

impl Placement {
    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(super) fn page_count(&self) -> usize {
        self.pages.len()
    }

    /// The present version of each page.
    pub(super) fn versions(&self) -> impl Iterator<Item = PageVersion> {
        self.pages.iter().enumerate().map(|(index, page)| PageVersion { index, version: page.version })
    }

    /// For each page, the first version without any entry that was withdrawn from it.
    pub(super) fn withdrawals(&self) -> impl Iterator<Item = PageVersion> {
        self.pages.iter().enumerate().map(|(index, page)| PageVersion { index, version: page.shrunk_at })
    }

    pub(super) fn entries_on(&self, index: usize) -> Vec<(&str, &Bytes)> {
        self.pages[index].keys.iter().map(|key| (&**key, &self.entries[key].value)).collect()
    }

    /// What the node would publish after it has put `values`.
    pub(super) fn total_with(&self, values: &Values) -> Total {
        let mut total = Total { entries: self.entries.len(), bytes: self.bytes };
        for (key, value) in values {
            total.bytes += key.len() + value.len();
            match self.entries.get(key) {
                Some(old) => total.bytes -= key.len() + old.value.len(),
                None => total.entries += 1,
            }
        }
        total
    }

    /// Adds or replaces an entry. Returns a state of its page that has it.
    pub(super) fn put(&mut self, key: Arc<str>, value: Bytes) -> PageVersion {
        let size = size_in_page(&key, &value);
        let index = match self.entries.get(&key) {
            Some(old) if old.value == value => {
                return PageVersion { index: old.index, version: self.pages[old.index].version };
            }
            Some(old) => old.index,
            None => self.page_with_room(size),
        };
        self.take(&key);
        self.version += 1;
        self.bytes += key.len() + value.len();
        let page = &mut self.pages[index];
        page.keys.insert(Arc::clone(&key));
        page.size += size;
        page.version = self.version;
        self.entries.insert(key, Placed { value, index });
        PageVersion { index, version: self.version }
    }

    pub(super) fn remove(&mut self, keys: &Keys) {
        let keys: Vec<Arc<str>> = match keys {
            Keys::Only(key) => vec![Arc::clone(key)],
            Keys::Prefix(prefix) => {
                let from = self.entries.range::<str, _>((Bound::Included(prefix.as_str()), Bound::Unbounded));
                from.map(|(key, _)| key).take_while(|key| key.starts_with(prefix)).cloned().collect()
            }
        };
        for key in keys {
            let Some(index) = self.take(&key) else { continue };
            self.version += 1;
            self.pages[index].version = self.version;
            self.pages[index].shrunk_at = self.version;
        }
    }

    /// Whether a page has grown too large, or the pages are less than a quarter full.
    pub(super) fn is_uneven(&self) -> bool {
        let size: usize = self.pages.iter().map(|page| page.size).sum();
        let is_sparse = self.pages.len() > FEW_PAGES && size < self.pages.len() * PAGE_BYTES / 4;
        is_sparse || self.pages.iter().any(|page| page.size > PAGE_BYTES_MAX)
    }

    /// Places all entries anew. Any two pages then have more than fits on one, so the placement is not
    /// uneven.
    pub(super) fn repack(&mut self) {
        let old = std::mem::take(self);
        for (key, placed) in old.entries {
            self.put(key, placed.value);
        }
    }

    fn page_with_room(&mut self, size: usize) -> usize {
        let found = self.pages.iter().position(|page| page.keys.is_empty() || page.size + size <= PAGE_BYTES);
        found.unwrap_or_else(|| {
            self.pages.push(Page::default());
            self.pages.len() - 1
        })
    }

    /// Takes an entry off its page, and returns the index of that page.
    fn take(&mut self, key: &str) -> Option<usize> {
        let Placed { value, index } = self.entries.remove(key)?;
        self.bytes -= key.len() + value.len();
        self.pages[index].keys.remove(key);
        self.pages[index].size -= size_in_page(key, &value);
        Some(index)
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::{Keys, PAGE_BYTES, Placement, Total, Values};
    use crate::registry::Registry;
    use crate::registry::record::encode;
    use crate::spi::{Capabilities, SessionId};

    fn filled(count: usize, bytes: usize) -> Placement {
        let mut placement = Placement::default();
        for n in 0..count {
            placement.put(format!("{}/{n}", n % 10).into(), vec![0; bytes].into());
        }
        placement
    }

    #[test]
    fn an_entry_keeps_its_page_when_it_grows() {
        let mut placement = filled(100, 200);
        let before = placement.put("0/0".into(), "small".into());
        let after = placement.put("0/0".into(), vec![0; 2 * PAGE_BYTES].into());
        assert_eq!(after.index, before.index);
        assert!(after.version > before.version && !placement.is_uneven());
    }

    #[test]
    fn the_same_value_again_is_no_new_version() {
        let mut placement = Placement::default();
        assert_eq!(placement.put("a".into(), "1".into()), placement.put("a".into(), "1".into()));
    }

    #[test]
    fn a_replaced_value_counts_once_towards_the_limits() {
        let mut placement = Placement::default();
        placement.put("a".into(), "123".into());
        let values = Values::from([("a".into(), "1".into()), ("bb".into(), "22".into())]);
        assert_eq!(placement.total_with(&values), Total { entries: 2, bytes: 6 });
    }

    #[test]
    fn a_prefix_withdraws_its_keys_and_no_other() {
        let mut placement = filled(30, 1);
        placement.remove(&Keys::Prefix("1/1".into()));
        placement.remove(&Keys::Only("2/2".into()));
        let keys: Vec<_> = placement.entries_on(0).into_iter().map(|(key, _)| key).collect();
        assert_eq!(keys[3..6], ["1/21", "2/12", "2/22"]);
        assert_eq!(keys.len(), 27);
    }

    #[test]
    fn repacking_evens_out_pages_that_are_nearly_empty_or_overfull() {
        for bytes in [0, 100, PAGE_BYTES / 2, Registry::MAX_VALUE_BYTES] {
            let mut placement = filled(1_000, 100);
            (1..10).for_each(|digit| placement.remove(&Keys::Prefix(digit.to_string())));
            assert!(placement.is_uneven());
            placement.repack();
            for n in 0..100 {
                placement.put(format!("0/{}", n * 10).into(), vec![1; bytes].into());
            }
            assert_eq!(placement.is_uneven(), bytes > 100, "with {bytes} bytes");
            placement.repack();
            assert!(!placement.is_uneven(), "with {bytes} bytes");
        }
    }

    #[test]
    fn the_fullest_page_fits_every_backend_although_its_names_need_escapes() {
        let mut placement = Placement::default();
        let key = |n: usize| format!("{}{n}", "\"".repeat(190));
        for n in 0..10 {
            placement.put(key(n).into(), Bytes::new());
        }
        let process = SessionId::parse(&"s".repeat(SessionId::MAX_BYTES)).unwrap();
        let mut fullest = 0;
        for bytes in (0..).step_by(10) {
            for n in 0..10 {
                placement.put(key(n).into(), vec![0; bytes].into());
            }
            if placement.is_uneven() {
                break;
            }
            fullest = encode(&"\u{1}".repeat(200), &process, usize::MAX, &placement.entries_on(0)).len();
        }
        assert!((30_000..Capabilities::VALUE_BYTES).contains(&fullest), "{fullest}");
    }
}
