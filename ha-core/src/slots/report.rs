//! Slots as operators see them.

use std::collections::BTreeMap;

use serde::Serialize;

use super::record::{Record, collection};
use crate::error::Error;
use crate::names::Name;
use crate::report::{Holder, Reading};

/// The held slots of one name. The store does not know how many slots there are.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct SlotsInfo {
    /// The holders, by the number of their slot.
    pub holders: BTreeMap<u32, Holder>,
}

/// Reads the slots of `name`. Returns `None` if none is held.
pub(crate) async fn read(reading: &Reading, name: &Name) -> Result<Option<SlotsInfo>, Error> {
    let mut holders = BTreeMap::new();
    for entry in reading.all(&collection(name)).await? {
        let Ok(ordinal) = entry.key().name().as_str().parse() else { continue };
        let Record { node, since, note } = Record::decode(entry.value());
        holders.insert(ordinal, reading.holder(entry, node, since, note));
    }
    Ok((!holders.is_empty()).then_some(SlotsInfo { holders }))
}
