//! The keys and sessions of a store that keeps them in the rows of tables.

use crate::names::Name;
use crate::spi::SessionId;

/// Follows each name in a place. UTF-8 never contains this byte, so nothing is escaped.
const END: u8 = 0xff;

/// The stored form of the collections of one namespace.
///
/// A *place* is the namespace and the segments of a collection, each followed by the byte FF. Store it
/// in a binary column, so that no collation applies.
///
/// ```
/// use ha_core::{backend::Places, spi::Name};
///
/// let places = Places::new(Name::parse("shop")?);
/// assert_eq!(places.place(&[Name::parse("lock")?]), b"shop\xfflock\xff");
/// # Ok::<_, ha_core::Error>(())
/// ```
#[derive(Clone, Debug)]
pub struct Places(Name);

impl Places {
    /// The places of `namespace`.
    #[must_use]
    pub fn new(namespace: Name) -> Self {
        Self(namespace)
    }

    /// The place of the collection with these `segments`. It begins the places of all longer ones.
    #[must_use]
    pub fn place(&self, segments: &[Name]) -> Vec<u8> {
        let mut place = Vec::with_capacity(64);
        for name in std::iter::once(&self.0).chain(segments) {
            place.extend_from_slice(name.as_str().as_bytes());
            place.push(END);
        }
        place
    }

    /// A place behind all that have `segment` after `prefix`, and before the next segment.
    #[must_use]
    pub fn behind(&self, prefix: &[Name], segment: &[u8]) -> Vec<u8> {
        [&self.place(prefix), segment, &[END, END]].concat()
    }

    /// Reads names that are each followed by FF. Returns `None` for anything else.
    #[must_use]
    pub fn segments(bytes: &[u8]) -> Option<Vec<Name>> {
        let name = |bytes: &[u8]| Name::parse(str::from_utf8(bytes.strip_suffix(&[END])?).ok()?).ok();
        bytes.split_inclusive(|byte| *byte == END).map(name).collect()
    }
}

/// The id of a session as a `bigint`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionNumber(i64);

impl SessionNumber {
    /// A number that the store has returned.
    #[must_use]
    pub fn new(number: i64) -> Self {
        Self(number)
    }

    /// A positive number for a new session.
    #[must_use]
    pub fn from_random(random: u64) -> Self {
        Self((random >> 1).max(1).cast_signed())
    }

    /// The number of `id`; `None` if another kind of store has made that id.
    #[must_use]
    pub fn of(id: &SessionId) -> Option<Self> {
        i64::from_str_radix(id.as_str(), 16).ok().map(Self).filter(|number| number.id() == *id)
    }

    /// The number.
    #[must_use]
    pub fn get(self) -> i64 {
        self.0
    }

    /// The id, which has sixteen hexadecimal digits.
    #[must_use]
    #[expect(clippy::missing_panics_doc, reason = "it cannot panic")]
    pub fn id(self) -> SessionId {
        SessionId::parse(&format!("{:016x}", self.0)).expect("hexadecimal digits are a session id")
    }
}
