//! The states of the items of a work-set, and the requests that change them.

use serde::{Deserialize, Serialize};

/// The state of an item in the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[non_exhaustive]
pub enum Stage {
    /// A worker can claim the item.
    Ready {
        /// The wall-clock time at which the item is due, or 0 if it is due at once.
        from: u64,
    },
    /// A worker has claimed the item.
    Claimed,
    /// The item is completed.
    Done,
    /// The item is a dead letter.
    Dead,
    /// The item does not exist.
    Gone,
}

/// The action that the holder of a claim asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Verdict {
    /// Completes the item.
    Complete,
    /// Reports that this attempt failed.
    Fail,
    /// Makes the item a dead letter.
    Bury,
    /// Gives the item back, so that another worker can claim it.
    Release,
    /// Extends the deadline of the claim.
    Extend,
}

/// The answer that the holder of a claim receives.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[non_exhaustive]
pub enum Settlement {
    /// The store applied the action.
    Applied,
    /// The claim no longer holds the item, and nothing changed.
    Stale,
    /// The claim no longer holds the item, because a worker has completed it.
    Done {
        /// The token of the claim that completed the item.
        token: u64,
    },
    /// The request failed without effect.
    Failed,
    /// The outcome is unknown.
    Unknown,
}

/// The answer to a process that adds an item.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Addition {
    /// The item is new.
    New,
    /// The item already existed, in any state.
    Known,
}
