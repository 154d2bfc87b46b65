//! Pages, as `hatk_pages_v2` takes and answers them.

use std::collections::BTreeMap;

use bytes::Bytes;
use ha_core::Error;
use ha_core::backend::SessionNumber;
use ha_core::spi::{Collection, Entry, Listing, Name, Order, Page, Revision, Stamp, WatchTarget};

use crate::call::{Call, Data, Results, Row, bigint};
use crate::session::State;

const BY_NAME: u8 = 0;
const OLDEST: u8 = 1;
const NEWEST: u8 = 2;
/// As the `up_to` of a read-back, the revision of its commit.
const UP_TO_COMMIT: i64 = -1;

/// The pages of one call.
///
/// A page costs the server a statement, and all single entries share one. Gain: a runner that
/// prefetches does 2.5 times as many items in `bench mysql`.
#[derive(Debug, Default)]
pub(crate) struct Pages {
    /// The ranges of the place and the name of each single entry.
    wanted: Vec<[i64; 4]>,
    /// For each other page its kind, its most entries, its `up_to`, and the lengths of its place and its
    /// name, as decimal numbers of a fixed width. The place and the name follow.
    pages: Vec<u8>,
    /// For each page that was added, whether it is a single entry.
    is_single: Vec<bool>,
}

impl Pages {
    /// Asks for one entry beyond the limit, which shows whether more follow.
    pub(crate) fn add(&mut self, data: &mut Data<'_>, collection: &Collection, page: &Page) {
        let most = page.limit() + 1;
        match page.order() {
            Order::Only { name } => self.add_single(data, collection, name),
            Order::Name { after } => self.add_page(&data.place(collection), BY_NAME, most, 0, after.as_ref()),
            Order::Newest { up_to } => {
                let up_to = up_to.map_or(UP_TO_COMMIT, |it| bigint(it.as_u64()));
                self.add_page(&data.place(collection), NEWEST, most, up_to, None);
            }
            _ => self.add_page(&data.place(collection), OLDEST, most, 0, None),
        }
    }

    /// Asks for all of `target`.
    pub(crate) fn add_whole(&mut self, data: &mut Data<'_>, target: &WatchTarget) {
        match parts(target) {
            (collection, Some(name)) => self.add_single(data, collection, name),
            (collection, None) => self.add_page(&data.place(collection), BY_NAME, i32::MAX as usize, 0, None),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.is_single.is_empty()
    }

    /// Adds the last arguments of a call.
    pub(crate) fn complete(&self, call: Call, data: &Data<'_>) -> Call {
        call.rows(&self.wanted).bytes(&self.pages).bytes(data.as_bytes())
    }

    /// Takes the rows of each page, in the order in which the pages were added.
    pub(crate) fn rows(&self, results: &mut Results) -> Result<Vec<Vec<Row>>, Error> {
        let mut singles = BTreeMap::new();
        if !self.wanted.is_empty() {
            for mut row in results.rows()? {
                singles.insert(row.last_number()?, row);
            }
        }
        let mut number = 0;
        let rows_of = |is_single: &bool| {
            if !is_single {
                return results.rows();
            }
            number += 1;
            Ok(Vec::from_iter(singles.remove(&number)))
        };
        self.is_single.iter().map(rows_of).collect()
    }

    fn add_single(&mut self, data: &mut Data<'_>, collection: &Collection, name: &Name) {
        self.wanted.push(data.add_key(collection, name));
        self.is_single.push(true);
    }

    fn add_page(&mut self, place: &[u8], kind: u8, most: usize, up_to: i64, after: Option<&Name>) {
        let name = after.map_or("", Name::as_str);
        let numbers = format!("{kind}{most:010}{up_to:019}{:04}{:03}", place.len(), name.len());
        self.pages.extend([numbers.as_bytes(), place, name.as_bytes()].concat());
        self.is_single.push(false);
    }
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
