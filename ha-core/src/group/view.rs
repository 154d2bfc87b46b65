//! The members of a group as one process sees them, and the changes between two views.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::Serialize;

use super::record::{MemberRecord, StatusRecord, decode};
use crate::spi::Entry;
use crate::token::Token;

/// The status that an operator gives a node. It is independent of the node's own readiness.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Status {
    /// The node may get work. This is the default.
    Active,
    /// The node should get no new work.
    Drained,
}

/// A member of a group, as it was when the view was made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Member {
    /// The stable name of the node.
    pub node: String,
    /// Identifies this membership of the node in the group. It is larger than all earlier ones.
    pub incarnation: Token,
    /// Its address, if it has given one.
    pub address: Option<String>,
    /// Its failure domain, if it has given one.
    pub zone: Option<String>,
    /// Its roles.
    pub roles: BTreeSet<String>,
    /// Its labels.
    pub labels: BTreeMap<String, String>,
    /// The share of the work that it should get, relative to the others.
    pub weight: u32,
    /// Whether its profile is ready and its health check passes.
    pub ready: bool,
    /// Its own description of what it is doing.
    pub state: String,
    /// The status that an operator has given it.
    pub status: Status,
    /// The names of partitions that it [can run](super::Profile::can_run); `None` for all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub can_run: Option<BTreeSet<String>>,
    /// How many partitions it runs [at most](super::Profile::at_most).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at_most: Option<u32>,
}

impl Member {
    /// Reads a member entry and the status entry of its node. `None` if the former is unreadable.
    pub(super) fn of(entry: &Entry, status: Option<&Entry>) -> Option<Self> {
        let record: MemberRecord = decode(entry).ok()?;
        Some(Self {
            node: record.node,
            incarnation: Token::new(entry.created().as_u64()),
            address: record.address,
            zone: record.zone,
            roles: record.roles,
            labels: record.labels,
            weight: record.weight,
            ready: record.ready,
            state: record.state,
            can_run: record.can_run,
            at_most: record.at_most,
            status: if record.drained { Status::Drained } else { status.map_or(Status::Active, status_of) },
        })
    }

    /// Makes a member for `ha::testing`.
    #[doc(hidden)]
    #[must_use]
    pub fn for_test(node: &str) -> Self {
        Self {
            node: node.to_owned(),
            incarnation: Token::new(1),
            address: None,
            zone: None,
            roles: BTreeSet::new(),
            labels: BTreeMap::new(),
            weight: 1,
            ready: true,
            state: String::new(),
            status: Status::Active,
            can_run: None,
            at_most: None,
        }
    }

    /// Whether it should get work: it is ready, and no operator drained it.
    #[must_use]
    pub fn is_available(&self) -> bool {
        self.ready && self.status == Status::Active
    }

    /// Adds the token base of the namespace to the incarnation.
    pub(super) fn with_token_base(mut self, base: u64) -> Self {
        self.incarnation = Token::new(self.incarnation.as_u64().saturating_add(base));
        self
    }
}

/// Whether a status entry drains its node.
pub(crate) fn is_drained(entry: &Entry) -> bool {
    status_of(entry) == Status::Drained
}

/// An unreadable entry comes from a newer tool or a mistake. It counts as drained, so the node gets
/// no work until an operator corrects it.
fn status_of(entry: &Entry) -> Status {
    match decode::<StatusRecord>(entry) {
        Ok(StatusRecord { drained: false, .. }) => Status::Active,
        Ok(_) | Err(_) => Status::Drained,
    }
}

/// A snapshot of the members of a group, as one process knows them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct View {
    pub(super) number: u64,
    pub(super) is_current: bool,
    pub(super) members: BTreeMap<String, Arc<Member>>,
}

impl View {
    /// Makes a view for `ha::testing`.
    #[doc(hidden)]
    pub fn for_test(members: impl IntoIterator<Item = Member>) -> Self {
        let members = members.into_iter().map(|member| (member.node.clone(), Arc::new(member))).collect();
        Self { number: 1, is_current: true, members }
    }

    /// The number of the view. It grows by one with each [`Change`] in this process. Other
    /// processes count differently.
    #[must_use]
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Whether the view showed the state of the store when it was taken.
    ///
    /// During an outage this is false, and the view is the last known one. Afterwards the view
    /// keeps missing members, so that they can rejoin, and is not current while it does. They have
    /// the ttl of this node plus the backend's expiry slack, from when the store grants again.
    #[must_use]
    pub fn is_current(&self) -> bool {
        self.is_current
    }

    /// The members, ordered by node name.
    pub fn members(&self) -> impl Iterator<Item = &Member> {
        self.members.values().map(|member| &**member)
    }

    /// The members that should get work.
    pub fn available(&self) -> impl Iterator<Item = &Member> {
        self.members().filter(|member| member.is_available())
    }

    /// The member with the name `node`.
    #[must_use]
    pub fn get(&self, node: &str) -> Option<&Member> {
        self.members.get(node).map(|member| &**member)
    }

    /// How many members there are.
    #[must_use]
    pub fn len(&self) -> usize {
        self.members.len()
    }

    /// Whether there is no member.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }
}

/// The step from one view to the next.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Change {
    /// A node has become a member.
    Joined(Arc<Member>),
    /// This member is gone: it left, its process died, or its session was lost.
    Left(Arc<Member>),
    /// The profile or the status of a member has changed.
    Updated(Arc<Member>),
    /// A node has a new incarnation, because its process was restarted or has a new session. This
    /// replaces `Joined` if an earlier view showed the node, with or without a `Left` in between.
    Restarted {
        /// The new incarnation.
        member: Arc<Member>,
        /// The previous incarnation.
        before: Token,
    },
    /// The whole view. It comes first, and after each gap in which members may have come and gone.
    Resynced(View),
}
