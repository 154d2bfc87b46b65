//! Pages of entries, as the server takes and returns them.

use std::collections::BTreeMap;

use bytes::{Bytes, BytesMut};
use ha_core::backend::{Places, SessionNumber};
use ha_core::spi::{Collection, Entry, Lineage, Listing, Name, Order, ReadBack, Revision, Stamp};
use tokio_postgres::types::IsNull;

use crate::keys::bigint;
use crate::wire::{Decode, Encode, Mismatch, composite};

/// For how many places the oldest entry is remembered.
const PLACES_MAX: usize = 4_096;

/// What to read of one collection.
#[derive(Debug)]
pub(crate) struct Scan {
    sort: Sort,
    place: Vec<u8>,
    name: Option<Name>,
    created_max: i64,
    rows_max: Option<i32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Sort {
    Name,
    Only,
    Oldest,
    Newest,
}

impl Scan {
    /// Returns `None` for an order that this release does not know.
    pub(crate) fn of(places: &Places, read: &ReadBack) -> Option<Self> {
        let (sort, name, up_to) = match read.page.order() {
            Order::Name { after } => (Sort::Name, after.clone(), None),
            Order::Only { name } => (Sort::Only, Some(name.clone()), None),
            Order::Oldest => (Sort::Oldest, None, None),
            Order::Newest { up_to } => (Sort::Newest, None, *up_to),
            _ => return None,
        };
        Some(Self {
            sort,
            place: places.place(read.collection.segments()),
            name,
            created_max: up_to.map_or(i64::MAX, |revision| bigint(revision.as_u64())),
            // One row more than the page holds shows whether more follow.
            rows_max: Some(i32::try_from(read.page.limit() + 1).ok()?),
        })
    }

    /// The snapshot of a watch on the entry `name`, or on the whole collection.
    pub(crate) fn of_watch(places: &Places, collection: &Collection, name: Option<&Name>) -> Self {
        let sort = if name.is_some() { Sort::Only } else { Sort::Name };
        let place = places.place(collection.segments());
        Self { sort, place, name: name.cloned(), created_max: i64::MAX, rows_max: None }
    }

    /// The scan as the page number `tag`, of entries from the revision `created_min` on.
    pub(crate) fn row(&self, tag: i64, created_min: i64) -> PageRow<'_> {
        let Self { sort, ref place, ref name, created_max, rows_max } = *self;
        let name = name.as_ref().map_or("", Name::as_str);
        PageRow { tag, sort, place, name, created_min, created_max, rows_max }
    }
}

impl Encode for Sort {
    fn encode(&self, out: &mut BytesMut) -> IsNull {
        match self {
            Self::Name => "name",
            Self::Only => "only",
            Self::Oldest => "oldest",
            Self::Newest => "newest",
        }
        .encode(out)
    }
}

composite! {
    pub(crate) struct PageRow<'a>, sent as ha.page {
        tag: i64,
        sort: Sort,
        place: &'a [u8],
        name: &'a str,
        created_min: i64,
        created_max: i64,
        rows_max: Option<i32>,
    }
}

/// What an entry of an answer was read for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Tag {
    /// The page, or the watch, with this number.
    Page(i64),
    /// An item that the transaction with this number has claimed.
    ClaimedBy(i64),
}

/// The routines send both in one column, and tell them apart by the sign. The last release calls the
/// same routines, so that encoding is part of the stored format.
impl Decode for Tag {
    fn decode(bytes: &[u8]) -> Result<Self, Mismatch> {
        let number = i64::decode(bytes)?;
        Ok(if number < 0 { Self::ClaimedBy(number.saturating_neg()) } else { Self::Page(number) })
    }
}

composite! {
    #[derive(Debug)]
    pub(crate) struct TaggedEntry, received as ha.tagged_entry {
        tag: Tag,
        name: Name,
        created: Revision,
        modified: Revision,
        owner: Option<i64>,
        value: Option<Bytes>,
    }
}

impl TaggedEntry {
    pub(crate) fn is_removal(&self) -> bool {
        self.value.is_none()
    }

    pub(crate) fn into_entry(self, collection: &Collection) -> Entry {
        let stamp = Stamp::new(collection.key(self.name), self.created, self.modified, Bytes::new());
        Entry::new(
            stamp,
            self.value.unwrap_or_default(),
            self.owner.map(|number| SessionNumber::new(number).id()),
        )
    }
}

/// The entries of an answer, by tag. Those of one tag keep their order.
#[derive(Debug)]
pub(crate) struct Found(pub(crate) BTreeMap<Tag, Vec<TaggedEntry>>);

impl Decode for Found {
    fn decode(bytes: &[u8]) -> Result<Self, Mismatch> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for entry in Vec::<TaggedEntry>::decode(bytes)? {
            groups.entry(entry.tag).or_default().push(entry);
        }
        Ok(Self(groups))
    }
}

impl Found {
    /// Takes out the entries with this `tag`, which are in `collection`.
    pub(crate) fn entries(&mut self, tag: Tag, collection: &Collection) -> Vec<Entry> {
        self.0.remove(&tag).into_iter().flatten().map(|entry| entry.into_entry(collection)).collect()
    }

    /// Takes out the page with this `tag`. It shows all commits of its recipe up to `revision`.
    pub(crate) fn listing(
        &mut self,
        tag: i64,
        read: &ReadBack,
        revision: Revision,
        lineage: Lineage,
    ) -> Listing {
        let mut entries = self.entries(Tag::Page(tag), &read.collection);
        let has_more = entries.len() > read.page.limit();
        entries.truncate(read.page.limit());
        // It may show later ones too. They become visible in the order of their revisions.
        let revision = entries.iter().map(|entry| entry.stamp().modified()).fold(revision, Revision::max);
        Listing::new(entries, has_more, revision, lineage)
    }
}

/// For each place, a revision before which none of its entries was created.
///
/// An old snapshot anywhere in the database keeps deleted rows. Without these bounds, each lock
/// would scan all its earlier queue entries.
#[derive(Debug, Default)]
pub(crate) struct LowerBounds {
    /// A rollback can bring older entries back, so the bounds hold for one generation.
    generation: u64,
    places: BTreeMap<Vec<u8>, i64>,
}

impl LowerBounds {
    /// The page for `scan`, in a call that is sent in `generation`.
    pub(crate) fn page<'a>(&self, tag: i64, scan: &'a Scan, generation: u64) -> PageRow<'a> {
        let bound = if self.generation == generation { self.places.get(&scan.place) } else { None };
        scan.row(tag, bound.copied().unwrap_or(0))
    }

    /// Learns from a page that shows the oldest entry of its place, or that there is none.
    pub(crate) fn learn(&mut self, scan: &Scan, listing: &Listing) {
        let oldest = match scan.sort {
            Sort::Oldest => listing.entries().first(),
            Sort::Newest if !listing.has_more() => listing.entries().last(),
            _ => return,
        };
        let generation = listing.lineage().generation();
        if self.generation != generation || self.places.len() > PLACES_MAX {
            *self = Self { generation, places: BTreeMap::new() };
        }
        let bound = oldest.map_or(listing.revision(), Entry::created);
        let known = self.places.entry(scan.place.clone()).or_default();
        *known = bigint(bound.as_u64()).min(scan.created_max).max(*known);
    }
}
