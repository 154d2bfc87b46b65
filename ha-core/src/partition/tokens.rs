//! Keeps the record of a member short, however often its partitions restart.
//!
//! A record has one set of partitions for each token. Each restart, and each name that arrives alone,
//! has a token of its own. So the assignor leaves only the newest small sets in the record. It merges
//! the older ones into one set with the token [`PAGED`], and the same step stores their tokens in
//! *pages*. A page belongs to a fixed range of partitions, and to no member.
//!
//! The protocol does not rely on the pages. A grant is paged only after its member has acknowledged
//! it, and the member remembers the token. One that does not, as after a rollback, asks for a new
//! grant. Only reports and layouts read the pages.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use bytes::Bytes;

use super::record::{Assigned, Keys};
use super::table::Placement;
use crate::codec::{Reader, Writer};
use crate::names::Name;
use crate::spi::{Entry, Stamp, Txn};

/// Stands for a token that is in a page. No step has this number.
pub(super) const PAGED: u64 = 0;
/// The partitions of one page. A larger set is cheap for its size, and stays in its record.
pub(super) const PAGE: u32 = 64;

/// How many small sets stay in a record of at most `value_max` bytes. That is 128 on most stores.
pub(super) fn sets_kept(value_max: usize) -> usize {
    value_max / 512
}

/// The tokens of the paged grants in one range of partitions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct TokenPage(pub(super) Vec<(u32, u64)>);

impl TokenPage {
    pub(super) fn encode(&self) -> Bytes {
        let mut out = Writer::default();
        for (partition, token) in &self.0 {
            out.number(u64::from(*partition));
            out.number(*token);
        }
        out.finish().into()
    }

    /// Returns the tokens up to the first one that is unreadable.
    pub(super) fn decode(entry: &Entry) -> Self {
        let mut from = Reader::new(entry.value());
        Self(std::iter::from_fn(|| Some((from.small()?, from.number()?))).take(PAGE as usize).collect())
    }
}

/// The tokens in all of these pages, by partition.
pub(super) fn in_pages<'a>(entries: impl IntoIterator<Item = &'a Entry>) -> BTreeMap<u32, u64> {
    entries.into_iter().flat_map(|entry| TokenPage::decode(entry).0).collect()
}

/// The partitions of `record` whose tokens are in pages.
pub(super) fn paged_in(record: &Assigned) -> &[u32] {
    // A move sets all numbers of a record to 0.
    let paged = record.granted.iter().find(|granted| granted.token == PAGED && record.seq > 0);
    paged.map_or(&[], |granted| &granted.set)
}

/// The assignor's part: the pages that exist, and those that its next step writes.
#[derive(Clone, Debug, Default)]
pub(super) struct Pages {
    stamps: BTreeMap<u32, Stamp>,
    changed: BTreeSet<u32>,
    /// The pages of the step under way, in the order of its operations.
    written: Vec<u32>,
}

impl Pages {
    pub(super) fn load(entries: &[Entry]) -> Self {
        let stamp = |entry: &Entry| Some((entry.key().name().as_str().parse().ok()?, entry.stamp().clone()));
        Self { stamps: entries.iter().filter_map(stamp).collect(), ..Self::default() }
    }

    /// How many entries the next step names for them.
    pub(super) fn changes(&self) -> usize {
        self.changed.len()
    }

    pub(super) fn is_changed(&self, page: u32) -> bool {
        self.changed.contains(&page)
    }

    pub(super) fn change(&mut self, page: u32) {
        self.changed.insert(page);
    }

    /// The stored pages that no grant refers to any more.
    pub(super) fn unused(&self, placements: &[Option<Placement>]) -> Vec<u32> {
        self.stamps.keys().copied().filter(|page| content(*page, placements).0.is_empty()).collect()
    }

    /// Adds the changes to the transaction of a step.
    pub(super) fn write(&mut self, mut txn: Txn, keys: &Keys, placements: &[Option<Placement>]) -> Txn {
        for page in std::mem::take(&mut self.changed) {
            let content = content(page, placements);
            txn = match self.stamps.remove(&page) {
                Some(stamp) if content.0.is_empty() => txn.delete(stamp),
                Some(stamp) => txn.update(stamp, content.encode()),
                None => txn.create(keys.tokens.key(Name::internal(page.to_string())), content.encode()),
            };
            self.written.push(page);
        }
        txn
    }

    /// Takes the stamps of the operations that [`write`](Self::write) has added.
    pub(super) fn on_committed(&mut self, stamps: impl Iterator<Item = Option<Stamp>>) {
        let written = self.written.drain(..).zip(stamps);
        self.stamps.extend(written.filter_map(|(page, stamp)| Some((page, stamp?))));
    }
}

fn content(page: u32, placements: &[Option<Placement>]) -> TokenPage {
    let token = |partition: u32| {
        let placement = (*placements.get(partition as usize)?)?;
        (placement.is_paged && placement.token != PAGED).then_some((partition, placement.token))
    };
    TokenPage(partitions_of(page).filter_map(token).collect())
}

fn partitions_of(page: u32) -> Range<u32> {
    let first = page.saturating_mul(PAGE);
    first..first.saturating_add(PAGE)
}
