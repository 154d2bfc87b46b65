//! The store in a history: keys, requests and their outcomes, changes, and the items of a watch.

use serde::{Deserialize, Serialize};

/// The key of an entry.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Key {
    /// The collection, its segments joined by `/`.
    pub collection: String,
    /// The name of the entry.
    pub name: String,
}

impl Key {
    /// The entry `name` of `collection`.
    #[must_use]
    pub fn new(collection: impl Into<String>, name: impl Into<String>) -> Self {
        Self { collection: collection.into(), name: name.into() }
    }
}

/// One state of one incarnation of an entry, with its value.
///
/// Values are numbers, because a test of a store writes numbers. It writes each number once per
/// key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Version {
    /// The revision that created the incarnation.
    pub created: u64,
    /// The revision that wrote the state.
    pub modified: u64,
    /// The value.
    pub value: u64,
}

impl Version {
    /// The state with these revisions and this value.
    #[must_use]
    pub fn new(created: u64, modified: u64, value: u64) -> Self {
        Self { created, modified, value }
    }
}

/// The operation of a request on one key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[non_exhaustive]
pub enum Action {
    /// Reads the entry.
    Get,
    /// Creates the entry if it does not exist.
    Create {
        /// The value.
        value: u64,
    },
    /// Replaces the value if the entry is in exactly this state.
    Update {
        /// The incarnation that is expected.
        created: u64,
        /// The state that is expected.
        modified: u64,
        /// The new value.
        value: u64,
    },
    /// Deletes the entry if it is this incarnation.
    Delete {
        /// The incarnation that is expected.
        created: u64,
    },
}

/// The answer that a caller received for its request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[non_exhaustive]
pub enum Outcome {
    /// The read returned this entry, or none.
    Seen(Option<Version>),
    /// The store applied the write.
    Applied {
        /// The revision of the commit.
        revision: u64,
    },
    /// The condition of the write did not hold, so the store applied nothing.
    Conflict,
    /// The client refused the request without sending it, because it exceeds a limit.
    Refused,
    /// The request failed. It had no effect and never will.
    Failed,
    /// The request may or may not have taken effect.
    Unknown,
}

/// A change of an entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[non_exhaustive]
pub enum Change {
    /// The entry was created or updated.
    Put {
        /// The key of the entry.
        key: Key,
        /// The revision that created the incarnation.
        created: u64,
        /// The revision that wrote the state.
        modified: u64,
        /// The session that owns the entry. The entry vanishes with that session.
        owner: Option<String>,
    },
    /// This incarnation of the entry was removed.
    Removed {
        /// The key of the entry.
        key: Key,
        /// The revision that created the incarnation.
        created: u64,
    },
}

impl Change {
    /// The key of the changed entry.
    #[must_use]
    pub fn key(&self) -> &Key {
        match self {
            Self::Put { key, .. } | Self::Removed { key, .. } => key,
        }
    }

    /// The revision that created the incarnation.
    #[must_use]
    pub fn created(&self) -> u64 {
        match self {
            Self::Put { created, .. } | Self::Removed { created, .. } => *created,
        }
    }
}

/// An item that a watch delivers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[non_exhaustive]
pub enum Item {
    /// All watched entries, as puts. A snapshot replaces everything that the watch delivered
    /// before.
    Snapshot {
        /// The snapshot is at least as new as this revision.
        revision: u64,
        /// The entries that exist.
        entries: Vec<Change>,
    },
    /// The changes since the previous item.
    Changed {
        /// The view is now at least as new as this revision.
        revision: u64,
        /// The changes, at most one per entry.
        changes: Vec<Change>,
    },
    /// The watch is interrupted, and its view is stale until the next snapshot.
    Interrupted,
}
