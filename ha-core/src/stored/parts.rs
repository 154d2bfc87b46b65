//! The parts of recipes that a backend treats specially.
//!
//! Backends are on a lower layer than recipes, so both take the names from here.

use super::Kind;
use crate::names::{Collection, Name};

/// The collection with the plan of partitions.
pub(crate) const PLAN: &str = "plan";
/// The entry of the leader of an election.
pub(crate) const LEADER: &str = "leader";

/// A collection of a work-set, for a backend whose store adds items by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum WorkSetPart {
    /// The items, by id.
    Items,
    /// The lists of items that can be claimed.
    Ready,
    /// The ends of the queues of keys.
    Tails,
    /// The counts of items.
    Tallies,
    /// The number of items that the store has accepted, and has not yet added.
    Outbox,
}

impl WorkSetPart {
    /// The first segment of all collections of work-sets. The second one is the name of the work-set.
    pub const ROOT: &'static str = Kind::WorkSet.segment();

    /// Whether `collection` belongs to a work-set, as one of these parts or as another one.
    #[must_use]
    pub fn is_any(collection: &Collection) -> bool {
        Kind::WorkSet.has(collection) && collection.segments().len() > 2
    }

    /// Whether `collection` is this part of a work-set, with or without keys.
    #[must_use]
    pub fn is(self, collection: &Collection) -> bool {
        Self::is_any(collection) && collection.segments().last().map(Name::as_str) == Some(self.segment())
    }

    /// The last segment of its collection.
    #[must_use]
    pub const fn segment(self) -> &'static str {
        match self {
            Self::Items => "item",
            Self::Ready => "ready",
            Self::Tails => "tail",
            Self::Tallies => "tally",
            Self::Outbox => "outbox",
        }
    }
}
