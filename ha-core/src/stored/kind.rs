//! The kinds of things that a namespace holds.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::NAMESPACE;
use crate::names::Collection;
use crate::spi::CollectionPage;

/// Defines [`Kind`] from one table: each variant, its name, and the first segment of its collections.
macro_rules! kinds {
    ($($(#[$doc:meta])* $variant:ident = $name:literal, $segment:expr;)*) => {
        /// A kind of thing in a namespace.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        #[non_exhaustive]
        pub enum Kind {
            $($(#[$doc])* $variant,)*
        }

        impl Kind {
            /// All of them.
            pub const ALL: &'static [Self] = &[$(Self::$variant,)*];

            /// Its name in messages and in JSON.
            pub(crate) const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }

            /// The first segment of its collections.
            pub(crate) const fn segment(self) -> &'static str {
                match self {
                    $(Self::$variant => $segment,)*
                }
            }
        }
    };
}

kinds! {
    /// An election.
    Election = "election", "election";
    /// A mutex, a read-write lock or a semaphore.
    Lock = "lock", "lock";
    /// A group.
    Group = "group", "group";
    /// The partitions of one name.
    Partitions = "partitions", "partition";
    /// A work-set.
    WorkSet = "work-set", "work";
    /// The slots of one name.
    Slots = "slots", "slot";
    /// A job with a schedule.
    Job = "job", "job";
    /// A registry.
    Registry = "registry", "registry";
    /// A rate limit. That of a work-set is a part of the work-set.
    RateLimit = "rate-limit", "rate";
    /// A collection of the [store](crate::store).
    Collection = "collection", "store";
    /// A process that is connected, and is no observer.
    Node = "node", NAMESPACE;
}

impl Kind {
    /// Whether `collection` belongs to a thing of this kind. Those of the namespace count as a node's.
    pub(crate) fn has(self, collection: &Collection) -> bool {
        collection.segments().first().is_some_and(|first| first.as_str() == self.segment())
    }

    /// Its name in a [`Stall`](crate::Stall). A stalled watch of the store names no collection.
    pub(crate) fn name_in_stalls(self) -> &'static str {
        if self == Self::Collection { self.segment() } else { self.name() }
    }

    /// Where a listing of its names begins.
    pub(crate) fn first_page(self) -> Option<CollectionPage> {
        let prefix: &[&str] = if self == Self::Node { &[self.segment(), "nodes"] } else { &[self.segment()] };
        CollectionPage::below(prefix, CollectionPage::MAX_LIMIT).ok()
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
