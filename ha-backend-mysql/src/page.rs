//! Pages, as `hatk_pages_v2` takes and answers them.

use std::collections::BTreeMap;

use bytes::Bytes;
use ha_core::Error;
use ha_core::backend::SessionNumber;
use ha_core::spi::{Collection, Entry, Listing, Name, Order, Page, Revision, Stamp, WatchTarget};

use crate::call::{Call, Data, Results, Row, bigint};
use crate::error::malformed;
use crate::session::State;

/// As the `up_to` of a read-back, the revision of its commit.
const UP_TO_COMMIT: i64 = -1;
/// From this number of pages on, the server first tries to send all their collections in one result.
const SHARED_MIN: usize = 4;

/// The pages of one call.
///
/// A page costs the server a statement, and all single entries share one. So do many small
/// collections. Gain in `bench mysql`: 2.5 times the items of a runner that prefetches, and 1.6
/// times the rate of 64 locks.
#[derive(Debug, Default)]
pub(crate) struct Pages {
    /// The ranges of the place and the name of each single entry.
    wanted: Vec<[i64; 4]>,
    /// The range of the place of each other page.
    places: Vec<[i64; 2]>,
    /// For each of those its kind, its most entries, its `up_to`, and the lengths of its place and its
    /// name, as decimal numbers of a fixed width. The place and the name follow.
    pages: Vec<u8>,
    /// The order and the most entries of all that were added.
    added: Vec<(Order, usize)>,
}

impl Pages {
    /// Asks for one entry beyond the limit, which shows whether more follow.
    pub(crate) fn add(&mut self, data: &mut Data<'_>, collection: &Collection, page: &Page) {
        self.add_first(data, collection, page.order().clone(), page.limit() + 1);
    }

    /// Asks for all of `target`.
    pub(crate) fn add_whole(&mut self, data: &mut Data<'_>, target: &WatchTarget) {
        let (collection, name) = parts(target);
        let order = name.map_or(Order::Name { after: None }, |name| Order::Only { name: name.clone() });
        self.add_first(data, collection, order, i32::MAX as usize);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.added.is_empty()
    }

    /// Adds the last arguments of a call.
    pub(crate) fn complete(&self, call: Call, data: &Data<'_>) -> Call {
        let places = if self.may_share() { &self.places[..] } else { &[] };
        call.rows(&self.wanted).rows(places).bytes(&self.pages).bytes(data.as_bytes())
    }

    /// Takes the entries of each page of a read, in the order in which the pages were added.
    pub(crate) fn of_read(&self, results: &mut Results) -> Result<Vec<Vec<StoredEntry>>, Error> {
        self.of_commit(results, Revision::new(u64::MAX), &[])
    }

    /// The same for a commit at `revision`. A page follows for each of its takes, which has claimed
    /// so many `items`.
    pub(crate) fn of_commit(
        &self,
        results: &mut Results,
        revision: Revision,
        items: &[u64],
    ) -> Result<Vec<Vec<StoredEntry>>, Error> {
        let has_singles = !self.wanted.is_empty() || items.iter().any(|count| *count > 0);
        let mut singles = if has_singles { by_number(results.rows()?)? } else { BTreeMap::new() };
        let is_shared = self.may_share() && results.row()?.number()? != 0;
        let mut shared = if is_shared { by_number(results.rows()?)? } else { BTreeMap::new() };
        let [mut single, mut other] = [0_u64; 2];
        let mut pages = Vec::new();
        for (order, most) in &self.added {
            pages.push(if matches!(order, Order::Only { .. }) {
                single += 1;
                singles.remove(&single).unwrap_or_default()
            } else if is_shared {
                other += 1;
                first(shared.remove(&other).unwrap_or_default(), order, *most, revision)
            } else {
                results.rows()?.iter_mut().map(StoredEntry::read).collect::<Result<_, _>>()?
            });
        }
        for count in items {
            single = single.saturating_add(*count);
            let later = singles.split_off(&single.saturating_add(1));
            pages.push(std::mem::replace(&mut singles, later).into_values().flatten().collect());
        }
        Ok(pages)
    }

    fn may_share(&self) -> bool {
        self.places.len() >= SHARED_MIN
    }

    fn add_first(&mut self, data: &mut Data<'_>, collection: &Collection, order: Order, most: usize) {
        match &order {
            Order::Only { name } => self.wanted.push(data.add_key(collection, name)),
            order => {
                let (kind, up_to, after) = match order {
                    Order::Name { after } => (0, 0, after.as_ref().map_or("", Name::as_str)),
                    Order::Newest { up_to } => (2, up_to.map_or(UP_TO_COMMIT, |it| bigint(it.as_u64())), ""),
                    _ => (1, 0, ""),
                };
                let place = data.place(collection);
                let numbers = format!("{kind}{most:010}{up_to:019}{:04}{:03}", place.len(), after.len());
                self.pages.extend([numbers.as_bytes(), &place, after.as_bytes()].concat());
                self.places.push(data.add_place(collection));
            }
        }
        self.added.push((order, most));
    }
}

/// Groups the entries in `rows` by the number in their last column.
fn by_number(rows: Vec<Row>) -> Result<BTreeMap<u64, Vec<StoredEntry>>, Error> {
    let mut entries = BTreeMap::<_, Vec<_>>::new();
    for mut row in rows {
        entries.entry(row.last_number()?).or_default().push(StoredEntry::read(&mut row)?);
    }
    Ok(entries)
}

/// Makes a page of a whole collection, as the server does for a large one.
fn first(mut entries: Vec<StoredEntry>, order: &Order, most: usize, newest: Revision) -> Vec<StoredEntry> {
    entries.sort_by(|one, other| one.name.cmp(&other.name));
    match order {
        Order::Name { after } => entries.retain(|entry| Some(&entry.name) > after.as_ref()),
        Order::Newest { up_to } => {
            entries.retain(|entry| entry.created <= up_to.unwrap_or(newest));
            entries.sort_by_key(|entry| entry.created);
            entries.reverse();
        }
        _ => entries.sort_by_key(|entry| entry.created),
    }
    entries.truncate(most);
    entries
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
    stored: &[StoredEntry],
    state: State,
) -> Result<Listing, Error> {
    let mut entries = entries(collection, stored)?;
    let has_more = entries.len() > page.limit();
    entries.truncate(page.limit());
    Ok(Listing::new(entries, has_more, state.revision, state.lineage))
}

pub(crate) fn entries(collection: &Collection, stored: &[StoredEntry]) -> Result<Vec<Entry>, Error> {
    stored.iter().map(|it| it.entry(collection).ok_or_else(|| malformed("read entries"))).collect()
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
