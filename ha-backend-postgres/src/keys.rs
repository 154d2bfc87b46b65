//! The stored form of keys and sessions, and the entries in an answer.
//!
//! A *place* is the namespace and the segments of a collection, each followed by the byte FF. UTF-8
//! never contains that byte, so nothing is escaped. Keys are `bytea`, so no collation applies.

use std::collections::BTreeMap;

use bytes::{Buf, Bytes};
use ha_core::spi::{Collection, Entry, Name, Revision, SessionId, Stamp};

const END: u8 = 0xff;

/// The keys of one namespace.
#[derive(Debug)]
pub(crate) struct Layout(Name);

impl Layout {
    pub(crate) fn new(namespace: Name) -> Self {
        Self(namespace)
    }

    pub(crate) fn place(&self, segments: &[Name]) -> Vec<u8> {
        let mut place = Vec::with_capacity(64);
        for name in std::iter::once(&self.0).chain(segments) {
            place.extend_from_slice(name.as_str().as_bytes());
            place.push(END);
        }
        place
    }

    /// A place behind all that have `segment` after `prefix`, and before the next segment.
    pub(crate) fn behind(&self, prefix: &[Name], segment: &[u8]) -> Vec<u8> {
        [&self.place(prefix), segment, &[END, END]].concat()
    }

    /// What the collections of one lock, election or work-set share. The server locks it.
    pub(crate) fn recipe(&self, collection: &Collection) -> Vec<u8> {
        let segments = collection.segments();
        self.place(&segments[..segments.len().min(2)])
    }
}

/// Which part of a work-set `collection` is, such as `ready`.
pub(crate) fn part_of_work_set(collection: &Collection) -> Option<&str> {
    match collection.segments() {
        [kind, _, part] if kind.as_str() == "work" => Some(part.as_str()),
        _ => None,
    }
}

/// A positive id for a session or a watcher.
pub(crate) fn id_from(random: u64) -> i64 {
    (random >> 1).max(1).cast_signed()
}

pub(crate) fn session_id(id: i64) -> SessionId {
    SessionId::parse(&format!("{id:016x}")).expect("hexadecimal digits are a session id")
}

/// The number of a session; `None` if this kind of store has not made the id.
pub(crate) fn session_number(id: &SessionId) -> Option<i64> {
    i64::from_str_radix(id.as_str(), 16).ok().filter(|number| session_id(*number) == *id)
}

/// An entry as `ha.pack` writes it.
#[derive(Debug)]
pub(crate) struct Row {
    /// The page or the watch that it belongs to.
    pub(crate) tag: i64,
    created: i64,
    /// Negative for a removal.
    modified: i64,
    owner: i64,
    pub(crate) name: Name,
    value: Bytes,
}

impl Row {
    pub(crate) fn parse(mut bytes: &[u8]) -> Option<Self> {
        let mut number = || bytes.try_get_i64().ok();
        let (tag, created, modified, owner) = (number()?, number()?, number()?, number()?);
        let length = bytes.try_get_u16().ok()?;
        let (name, value) = bytes.split_at_checked(length.into())?;
        let name = Name::parse(std::str::from_utf8(name).ok()?).ok()?;
        Some(Self { tag, created, modified, owner, name, value: Bytes::copy_from_slice(value) })
    }

    pub(crate) fn is_removal(&self) -> bool {
        self.modified < 0
    }

    pub(crate) fn into_entry(self, collection: &Collection) -> Entry {
        let stamp = Stamp::new(
            collection.key(self.name),
            revision(self.created),
            revision(self.modified),
            Bytes::new(),
        );
        Entry::new(stamp, self.value, (self.owner != 0).then(|| session_id(self.owner)))
    }
}

/// Groups the entries of an answer. Those of one tag keep their order.
pub(crate) fn by_tag(rows: Vec<Row>) -> BTreeMap<i64, Vec<Row>> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    rows.into_iter().for_each(|row| groups.entry(row.tag).or_default().push(row));
    groups
}

pub(crate) fn revision(stored: i64) -> Revision {
    Revision::new(stored.unsigned_abs())
}

/// A number as a `bigint`. No stored one is as large as those that do not fit.
pub(crate) fn bigint(number: impl TryInto<i64>) -> i64 {
    number.try_into().unwrap_or(i64::MAX)
}
