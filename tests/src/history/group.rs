//! The members in a view of a group.

use serde::{Deserialize, Serialize};

/// A member in a view.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Shown {
    /// The node of the member.
    pub node: String,
    /// The process of the node, as the member's profile states it. This matches `incarnation` in
    /// the records.
    pub process: u64,
    /// The incarnation that the group gave the member.
    pub incarnation: u64,
    /// The version of the member's profile.
    pub version: u64,
}

impl Shown {
    /// Creates a member of a view.
    #[must_use]
    pub fn new(node: impl Into<String>, process: u64, incarnation: u64, version: u64) -> Self {
        Self { node: node.into(), process, incarnation, version }
    }
}
