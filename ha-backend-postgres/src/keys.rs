//! The stored form of keys. A collection is one of the kit's [`Places`], as a `bytea`.

use ha_core::backend::Places;
use ha_core::spi::{Collection, Name, Revision};

use crate::wire::{Decode, Mismatch};

/// What the collections of one lock, election or work-set share. The server locks it.
pub(crate) fn recipe(places: &Places, collection: &Collection) -> Vec<u8> {
    let segments = collection.segments();
    places.place(&segments[..segments.len().min(2)])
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
