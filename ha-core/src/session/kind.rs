//! The kinds of things that a namespace holds.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::spi::CollectionPage;

/// A kind of thing in a namespace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Kind {
    /// An election.
    Election,
    /// A mutex, a read-write lock or a semaphore.
    Lock,
    /// A group.
    Group,
    /// The partitions of one name.
    Partitions,
    /// A work-set.
    WorkSet,
    /// The slots of one name.
    Slots,
    /// A job with a schedule.
    Job,
    /// A registry.
    Registry,
    /// A rate limit. That of a work-set is a part of the work-set.
    RateLimit,
    /// A collection of the [store](crate::store).
    Collection,
    /// A process that is connected, and is no observer.
    Node,
}

impl Kind {
    /// All of them.
    pub const ALL: &'static [Self] = &[
        Self::Election,
        Self::Lock,
        Self::Group,
        Self::Partitions,
        Self::WorkSet,
        Self::Slots,
        Self::Job,
        Self::Registry,
        Self::RateLimit,
        Self::Collection,
        Self::Node,
    ];

    /// The first segment of its collections.
    pub(crate) const fn segment(self) -> &'static str {
        match self {
            Self::Election => "election",
            Self::Lock => "lock",
            Self::Group => "group",
            Self::Partitions => "partition",
            Self::WorkSet => "work",
            Self::Slots => "slot",
            Self::Job => "job",
            Self::Registry => "registry",
            Self::RateLimit => "rate",
            Self::Collection => "store",
            Self::Node => "_ha",
        }
    }

    /// Where a listing of its names begins.
    pub(crate) fn first_page(self) -> Option<CollectionPage> {
        let prefix: &[&str] = if self == Self::Node { &[self.segment(), "nodes"] } else { &[self.segment()] };
        CollectionPage::below(prefix, CollectionPage::MAX_LIMIT).ok()
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Election => "election",
            Self::Lock => "lock",
            Self::Group => "group",
            Self::Partitions => "partitions",
            Self::WorkSet => "work-set",
            Self::Slots => "slots",
            Self::Job => "job",
            Self::Registry => "registry",
            Self::RateLimit => "rate-limit",
            Self::Collection => "collection",
            Self::Node => "node",
        })
    }
}
