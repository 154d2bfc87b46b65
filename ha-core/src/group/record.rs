//! The stored format of a group.
//!
//! | key below `group/<name>` | lifetime | value |
//! |---|---|---|
//! | `members/<session>-<n>` | one incarnation of a member | [`MemberRecord`] |
//! | `ids/<node>/member` | the same | [`IdRecord`] |
//! | `status/<node>` | persistent, while the node is drained | [`StatusRecord`] |

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::profile::Profile;
use crate::error::{Error, ErrorKind};
use crate::names::{Collection, Key, Name};
use crate::spi::Entry;
use crate::stored::{Declaration, Kind, Rule, collections};

collections! {
    pub(crate) STORED:
    pub(crate) STATUS = Declaration::new(Kind::Group.segment(), "status", Rule::PORTABLE);
}

/// The collections and keys of one group, as one node uses them.
#[derive(Clone, Debug)]
pub(super) struct Keys {
    pub(super) members: Collection,
    /// Each node has its own collection, which only the processes of that node read.
    pub(super) ids: Collection,
    pub(super) id: Key,
    pub(super) status: Collection,
    /// The collection in which the recipe on top keeps a second entry, with the name of the member
    /// entry, while it works as that member. Once both are gone, other nodes take its work.
    pub(super) acts: Option<Collection>,
}

impl Keys {
    /// `kind` is `group`, or the first segment of another recipe that has a group.
    pub(super) fn of(kind: &'static str, group: &Name, node: &Name) -> Self {
        let ids = Collection::of(kind, &[group, &Name::internal("ids"), node]);
        Self {
            members: Collection::of(kind, &[group, &Name::internal("members")]),
            id: ids.key(Name::internal("member")),
            ids,
            status: STATUS.inside(kind).of(group),
            acts: None,
        }
    }

    pub(super) fn with_acts(self, acts: Option<Collection>) -> Self {
        Self { acts, ..self }
    }
}

/// The value of a member's entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MemberRecord {
    pub(crate) node: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) address: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) zone: Option<String>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) roles: BTreeSet<String>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) labels: BTreeMap<String, String>,
    pub(crate) weight: u32,
    pub(super) ready: bool,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) state: String,
    /// The node is drained as a whole. `ready` is then false too, for releases without this field.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) drained: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) can_run: Option<BTreeSet<String>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) at_most: Option<u32>,
}

impl MemberRecord {
    /// `healthy` is the result of the member's health check.
    pub(super) fn new(node: &Name, profile: &Profile, healthy: bool) -> Self {
        Self {
            node: node.as_str().into(),
            address: profile.address.clone(),
            zone: profile.zone.clone(),
            roles: profile.roles.clone(),
            labels: profile.labels.clone(),
            weight: profile.weight,
            ready: profile.ready && healthy,
            state: profile.state.clone(),
            drained: false,
            can_run: profile.can_run.clone(),
            at_most: profile.at_most,
        }
    }

    pub(crate) fn node(&self) -> &str {
        &self.node
    }

    pub(crate) fn address(&self) -> Option<&str> {
        self.address.as_deref()
    }

    pub(crate) fn is_ready(&self) -> bool {
        self.ready
    }
}

/// The value of the id entry, which keeps a second process of the node from joining.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct IdRecord {
    /// The name of the member's entry.
    pub(super) member: String,
    /// The ttl of the owning session, which limits how long the entry can outlive its process.
    pub(super) ttl_ms: u64,
}

impl IdRecord {
    pub(super) fn new(member: &Name, ttl: Duration) -> Self {
        let ttl_ms = u64::try_from(ttl.as_millis()).unwrap_or(u64::MAX);
        Self { member: member.as_str().into(), ttl_ms }
    }

    pub(super) fn ttl(&self) -> Duration {
        Duration::from_millis(self.ttl_ms)
    }
}

/// The value of a status entry. A node without one is active.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StatusRecord {
    pub(super) drained: bool,
    /// The node that wrote it.
    pub(super) by: String,
}

pub(super) fn encode(record: &impl Serialize) -> Bytes {
    serde_json::to_vec(record).unwrap_or_default().into()
}

pub(super) fn decode<T: DeserializeOwned>(entry: &Entry) -> Result<T, Error> {
    serde_json::from_slice(entry.value()).map_err(|error| {
        Error::new(ErrorKind::Corrupt, "read an entry of group")
            .on(entry.key())
            .because("its value is not a record of a group; delete it, or use another name")
            .with_source(error)
    })
}
