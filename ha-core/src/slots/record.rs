//! The stored format of slots. `slot/<name>/<ordinal>` exists while that slot is held, and belongs
//! to the session of its holder.

use serde::{Deserialize, Serialize};

use crate::names::{Collection, Name};
use crate::note::Note;
use crate::stored::Kind;
use crate::time::Timestamp;

/// The value of a slot. Only operators read it.
#[derive(Serialize, Deserialize)]
pub(super) struct Record {
    pub(super) node: String,
    pub(super) since: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) note: Option<String>,
}

impl Record {
    pub(super) fn new(node: &Name, since: Timestamp, note: &Note) -> Self {
        Self { node: node.to_string(), since: Some(since), note: note.to_text() }
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// Also reads the format of the first release, which is the bare name of the node.
    pub(super) fn decode(value: &[u8]) -> Self {
        serde_json::from_slice(value).unwrap_or_else(|_bare| Self {
            node: String::from_utf8_lossy(value).into(),
            since: None,
            note: None,
        })
    }
}

pub(super) fn collection(name: &Name) -> Collection {
    Collection::of(Kind::Slots.segment(), &[name])
}
