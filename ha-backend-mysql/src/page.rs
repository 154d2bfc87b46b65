//! Pages, as `hatk_pages_v1` takes and answers them.

use bytes::Bytes;
use ha_core::Error;
use ha_core::backend::{Places, SessionNumber};
use ha_core::spi::{Collection, Entry, Listing, Name, Order, Page, Revision, Stamp, WatchTarget};

use crate::call::{Data, Row, bigint};
use crate::session::State;

const BY_NAME: i64 = 0;
const ONLY: i64 = 1;
const OLDEST: i64 = 2;
const NEWEST: i64 = 3;
/// As the `up_to` of a read-back, the revision of its commit.
const UP_TO_COMMIT: i64 = -1;

/// The kind of a page, its most entries, its `up_to`, and the ranges of its place and its name.
pub(crate) type Encoded = [i64; 7];

/// Asks for one entry beyond the limit, which shows whether more follow.
pub(crate) fn encode(places: &Places, collection: &Collection, page: &Page, data: &mut Data) -> Encoded {
    let (kind, name, up_to) = match page.order() {
        Order::Name { after } => (BY_NAME, after.as_ref(), 0),
        Order::Only { name } => (ONLY, Some(name), 0),
        Order::Newest { up_to } => (NEWEST, None, up_to.map_or(UP_TO_COMMIT, |it| bigint(it.as_u64()))),
        _ => (OLDEST, None, 0),
    };
    let [place_at, place_bytes] = data.add(&places.place(collection.segments()));
    let [name_at, name_bytes] = data.add(name.map_or("", Name::as_str).as_bytes());
    [kind, bigint(page.limit() + 1), up_to, place_at, place_bytes, name_at, name_bytes]
}

/// Asks for all of `target`.
pub(crate) fn encode_whole(places: &Places, target: &WatchTarget, data: &mut Data) -> Encoded {
    let (collection, name) = parts(target);
    let page = name.map_or(Page::by_name(1), |name| Page::only(name.clone()));
    let mut encoded = encode(places, collection, &page, data);
    encoded[1] = i32::MAX.into();
    encoded
}

/// The collection of `target`, and the name of its entry if it has only one.
pub(crate) fn parts(target: &WatchTarget) -> (&Collection, Option<&Name>) {
    match target {
        WatchTarget::Entry(key) | WatchTarget::Touches(key) => (key.collection(), Some(key.name())),
        WatchTarget::Collection(collection) => (collection, None),
        _ => unreachable!("the capabilities offer no other target"),
    }
}

pub(crate) fn listing(
    collection: &Collection,
    page: &Page,
    rows: Vec<Row>,
    state: State,
) -> Result<Listing, Error> {
    let mut entries = entries(collection, rows)?;
    let has_more = entries.len() > page.limit();
    entries.truncate(page.limit());
    Ok(Listing::new(entries, has_more, state.revision, state.lineage))
}

pub(crate) fn entries(collection: &Collection, rows: Vec<Row>) -> Result<Vec<Entry>, Error> {
    let read = |mut row: Row| StoredEntry::read(&mut row)?.entry(collection).ok_or_else(|| row.malformed());
    rows.into_iter().map(read).collect()
}

/// The columns of an entry, without its collection.
#[derive(Debug)]
pub(crate) struct StoredEntry {
    pub(crate) name: Name,
    created: Revision,
    /// `None` for a deleted entry, in the changes of a poll.
    modified: Option<Revision>,
    owner: Option<SessionNumber>,
    value: Bytes,
}

impl StoredEntry {
    pub(crate) fn read(row: &mut Row) -> Result<Self, Error> {
        Ok(Self {
            name: Name::parse(&row.text()?).ok().ok_or_else(|| row.malformed())?,
            created: Revision::new(row.number()?),
            modified: row.optional_number()?.map(Revision::new),
            owner: row.optional_number()?.map(|number| SessionNumber::new(bigint(number))),
            value: row.optional_bytes()?.unwrap_or_default().into(),
        })
    }

    pub(crate) fn stamp(&self, collection: &Collection) -> Stamp {
        let modified = self.modified.unwrap_or(self.created);
        Stamp::new(collection.key(self.name.clone()), self.created, modified, Bytes::new())
    }

    /// Returns `None` if the entry was deleted.
    pub(crate) fn entry(&self, collection: &Collection) -> Option<Entry> {
        self.modified?;
        Some(Entry::new(self.stamp(collection), self.value.clone(), self.owner.map(SessionNumber::id)))
    }
}
