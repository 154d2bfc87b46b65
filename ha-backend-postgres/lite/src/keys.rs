//! The stored form of keys and sessions.
//!
//! A *place* is the namespace and the segments of a collection, each followed by the byte FF. UTF-8
//! never contains that byte, so nothing is escaped. Keys are `bytea`, so no collation applies.

use ha_core::spi::{Collection, Name, Revision, SessionId};

use crate::wire::{Decode, Mismatch};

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
        [kind, _, .., part] if kind.as_str() == "work" => Some(part.as_str()),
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

impl Decode for Name {
    fn decode(bytes: &[u8]) -> Result<Self, Mismatch> {
        Self::parse(std::str::from_utf8(bytes).map_err(Mismatch::new)?).map_err(Mismatch::new)
    }
}

impl Decode for Revision {
    fn decode(bytes: &[u8]) -> Result<Self, Mismatch> {
        u64::decode(bytes).map(Self::new)
    }
}

/// A number as a `bigint`. No stored one is as large as those that do not fit.
pub(crate) fn bigint(number: impl TryInto<i64>) -> i64 {
    number.try_into().unwrap_or(i64::MAX)
}
