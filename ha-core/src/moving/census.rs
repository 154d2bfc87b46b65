//! Counts the entries of a namespace, so that a move can tell whether they fit and whether a copy has them.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use super::Summary;
use super::read::Batch;
use crate::names::{Collection, Key, Name};
use crate::rate;
use crate::session::Kind;
use crate::spi::StoreCondition;
use crate::stored::Content;

/// Sizes are counted in steps of this many bytes.
const SIZE_STEP: u64 = 8;

#[derive(Default)]
pub(super) struct Census {
    pub(super) summary: Summary,
    /// The longest value, with its key.
    pub(super) largest: Option<(usize, Key)>,
    /// How many entries have each size.
    sizes: BTreeMap<u64, u64>,
    /// The sum of the hashes of the entries, which does not depend on their order.
    pub(super) digest: u64,
    /// Whether it has items, records of jobs or shared values.
    pub(super) has_lasting: bool,
}

impl Census {
    pub(super) fn add(&mut self, Batch { collection, rule, entries }: &Batch) {
        for (name, value) in entries {
            // The target rewrites these values with its own revisions or times.
            let is_rewritten = rule.content == Content::Numbers
                || (rule.content == Content::Rate
                    && rate::moving::is_of_times(&collection.key(name.clone())));
            let mut hasher = DefaultHasher::new();
            (collection, name, if is_rewritten { &[][..] } else { value }).hash(&mut hasher);
            self.digest = self.digest.wrapping_add(hasher.finish());
            self.add_size(size_of(collection, name, value));
            if self.largest.as_ref().is_none_or(|(largest, _)| value.len() > *largest) {
                self.largest = Some((value.len(), collection.key(name.clone())));
            }
        }
        let is_lasting =
            rule.content == Content::Items || Kind::Job.has(collection) || Kind::Collection.has(collection);
        self.has_lasting |= is_lasting && !entries.is_empty();
        if rule.content == Content::Items {
            self.summary.items += entries.len() as u64;
        }
    }

    /// Counts an entry of this [size](size_of), and nothing else about it.
    pub(super) fn add_size(&mut self, bytes: usize) {
        self.summary.entries += 1;
        self.summary.bytes += bytes as u64;
        *self.sizes.entry((bytes as u64).next_multiple_of(SIZE_STEP)).or_default() += 1;
    }

    pub(super) fn largest_value(&self) -> usize {
        self.largest.as_ref().map_or(0, |(bytes, _)| *bytes)
    }

    /// About how much room the entries take in `store`.
    pub(super) fn size_in(&self, store: &StoreCondition) -> u64 {
        self.sizes.iter().map(|(bytes, count)| store.size_of_entry(*bytes) * count).sum()
    }
}

/// The bytes of the key and the value of an entry.
pub(super) fn size_of(collection: &Collection, name: &Name, value: &[u8]) -> usize {
    let segments: usize = collection.segments().iter().map(|segment| segment.as_str().len() + 1).sum();
    segments + name.as_str().len() + value.len()
}
