//! The stored form of commands. All of them are entries of `_ha/wishes`.
//!
//! Drains and pauses are persistent, and named after their subject. Every other command belongs to
//! the operator's session, and names the session that has to obey. That session accepts the command
//! by deleting it.

use serde::{Deserialize, Serialize};

use crate::names::{Collection, Key, Name};
use crate::session::Kind;
use crate::spi::{Entry, Stamp};
use crate::stored::{Declaration, Rule, collections};
use crate::time::Timestamp;

collections! {
    pub(crate) STORED:
    WISHES = Declaration::of_namespace(Some("wishes"), Rule::PORTABLE);
}

/// The command of an operator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Command {
    /// What is to happen.
    pub action: Action,
    /// The kind of thing that it is about.
    pub kind: Kind,
    /// The name of that thing.
    pub name: String,
    /// The node that has to obey, if the command is for one node.
    pub of: Option<String>,
    /// The node that asks.
    pub by: String,
    /// When the command was given.
    pub since: Timestamp,
}

/// What a command asks for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Action {
    /// The leader is to hand over to this node.
    HandOver(String),
    /// A holder is to let go.
    LetGo,
    /// The node is to take no work.
    Drain,
    /// No item of the work-set is to be claimed.
    Pause,
    /// A process is to confirm that it obeys a drain or a pause.
    Confirm,
}

impl Command {
    pub(crate) fn of(entry: &Entry) -> Option<Self> {
        Record::of(entry).map(|record| record.command)
    }

    pub(crate) fn drains(&self, node: &str) -> bool {
        self.action == Action::Drain && covers(&self.name, node)
    }

    pub(crate) fn pauses(&self, work_set: &str) -> bool {
        self.action == Action::Pause && self.name == work_set
    }

    pub(crate) fn concerns(&self, kind: Kind, name: &str) -> bool {
        let is_for_node = kind == Kind::Node && (self.drains(name) || self.of.as_deref() == Some(name));
        is_for_node || (self.kind == kind && self.name == name)
    }
}

/// The stored value of a command.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Record {
    #[serde(rename = "wish")]
    pub(crate) command: Command,
    pub(crate) address: Option<Address>,
}

/// The session that has to obey, and the entry that the command is about.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Address {
    pub(crate) session: String,
    /// The entry behind the grant that is to end, or the drain or pause that is to be confirmed.
    pub(crate) entry: Incarnation,
    /// The candidate that is to lead.
    pub(crate) successor: Option<Incarnation>,
}

/// Identifies one incarnation of an entry.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Incarnation {
    collection: Vec<String>,
    name: String,
    pub(crate) created: u64,
}

impl Incarnation {
    pub(crate) fn of(stamp: &Stamp) -> Self {
        let collection = stamp.key().collection().segments().iter().map(ToString::to_string).collect();
        Self { collection, name: stamp.key().name().to_string(), created: stamp.created().as_u64() }
    }

    pub(crate) fn key(&self) -> Option<Key> {
        let segments: Vec<&str> = self.collection.iter().map(String::as_str).collect();
        Some(Collection::parse(&segments).ok()?.key(Name::parse(&self.name).ok()?))
    }

    pub(crate) fn is(&self, stamp: &Stamp) -> bool {
        stamp.created().as_u64() == self.created && self.key().as_ref() == Some(stamp.key())
    }
}

impl Record {
    /// Returns `None` for a command that this release does not understand. It stays unanswered.
    pub(crate) fn of(entry: &Entry) -> Option<Self> {
        serde_json::from_slice(entry.value()).ok()
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }
}

pub(crate) fn collection() -> Collection {
    WISHES.collection()
}

/// The entry of the drain or the pause of `name`.
pub(crate) fn standing_key(kind: Kind, name: &Name) -> Key {
    let mut text = format!("{kind}:{name}");
    if text.len() > Name::MAX_BYTES {
        // FNV-1a with 128 bits. It is part of the stored format, so it must not change.
        const BASIS: u128 = 0x6c62_272e_07bb_0142_62b8_2175_6295_c58d;
        const PRIME: u128 = (1 << 88) + 0x13b;
        let hash = text.bytes().fold(BASIS, |hash, byte| (hash ^ u128::from(byte)).wrapping_mul(PRIME));
        text = format!("{kind}#{hash:032x}");
    }
    collection().key(Name::internal(text))
}

/// Whether a drain of `drained` applies to `node`.
pub(crate) fn covers(drained: &str, node: &str) -> bool {
    node.strip_prefix(drained).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}
