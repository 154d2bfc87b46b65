//! What slots store, and how operators see it: `slot/<name>` has an entry for each slot that is held.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::error::Error;
use crate::names::{Collection, Name};
use crate::note::Note;
use crate::report::{Holder, Reading};
use crate::time::Timestamp;

/// The slots of one name. The store does not know how many there are.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct SlotsInfo {
    /// The holders, by the number of their slot.
    pub holders: BTreeMap<u32, Holder>,
}

/// The value of a slot. Only operators read it.
#[derive(Serialize, Deserialize)]
pub(super) struct Record {
    node: String,
    since: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    note: Option<String>,
}

impl Record {
    pub(super) fn new(node: &Name, since: Timestamp, note: &Note) -> Self {
        Self { node: node.to_string(), since: Some(since), note: note.to_text() }
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// The first release stores the bare name of the node.
    fn decode(value: &[u8]) -> Self {
        serde_json::from_slice(value).unwrap_or_else(|_bare| Self {
            node: String::from_utf8_lossy(value).into(),
            since: None,
            note: None,
        })
    }
}

pub(super) fn collection(name: &Name) -> Collection {
    Collection::of("slot", &[name])
}

pub(crate) async fn read(reading: &Reading, name: &Name) -> Result<Option<SlotsInfo>, Error> {
    let mut holders = BTreeMap::new();
    for entry in reading.all(&collection(name)).await? {
        let Ok(ordinal) = entry.key().name().as_str().parse() else { continue };
        let Record { node, since, note } = Record::decode(entry.value());
        holders.insert(ordinal, reading.holder(entry, node, since, note));
    }
    Ok((!holders.is_empty()).then_some(SlotsInfo { holders }))
}
