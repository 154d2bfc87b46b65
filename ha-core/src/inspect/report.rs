//! What all reports have in common.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::spi::{CollectionPage, Entry, Stamp};
use crate::steer::Wish;
use crate::timestamp::Timestamp;
use crate::token::Token;

/// The answer to a look.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Report<T> {
    /// The version of the serialized form: 1. Fields and variants may be added without a new one.
    pub format: u32,
    /// As of when it is.
    pub as_of: AsOf,
    /// What was found.
    pub found: T,
    /// What operators want of the thing that was looked at.
    pub wishes: Vec<Wish>,
}

/// As of when a report is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct AsOf {
    /// When the look began, on the clock of the process that looked.
    pub time: Timestamp,
    /// The latest revision of the store that the look has seen.
    pub revision: u64,
    /// The history of the store. It grows when the store may have forgotten commits.
    pub generation: u64,
}

/// A part of a long list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Paged<T> {
    /// What this page has.
    pub items: Vec<T>,
    /// What to pass as `after` for the next page; `None` on the last one.
    pub next: Option<String>,
}

/// The process that has a leadership, a place in a lock, or a slot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Holder {
    /// Its node.
    pub node: String,
    /// Its session.
    pub session: String,
    /// The fencing token.
    pub token: Token,
    /// Since when it leads, has the slot, or is in the queue of the lock, its wait included.
    /// `None` for a release that does not record it.
    pub since: Option<Timestamp>,
    /// What it says that it does.
    pub note: Option<String>,
    #[serde(skip)]
    pub(crate) stamp: Stamp,
}

/// An entry of the [store](crate::store).
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct EntryInfo {
    /// Its name.
    pub name: String,
    /// The revision at which it was written last.
    pub revision: u64,
    /// The length of its value.
    pub bytes: usize,
    /// Its value, if that is UTF-8.
    pub text: Option<String>,
}

impl EntryInfo {
    pub(super) fn of(entry: &Entry) -> Self {
        Self {
            name: entry.key().name().to_string(),
            revision: entry.stamp().modified().as_u64(),
            bytes: entry.value().len(),
            text: std::str::from_utf8(entry.value()).ok().map(str::to_owned),
        }
    }
}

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
        Self::Collection,
        Self::Node,
    ];

    /// The first segment of its collections.
    pub(crate) fn segment(self) -> &'static str {
        match self {
            Self::Election => "election",
            Self::Lock => "lock",
            Self::Group => "group",
            Self::Partitions => "partition",
            Self::WorkSet => "work",
            Self::Slots => "slot",
            Self::Job => "job",
            Self::Collection => "store",
            Self::Node => "_ha",
        }
    }

    /// Where a listing of its names begins.
    pub(super) fn first_page(self) -> Option<CollectionPage> {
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
            Self::Collection => "collection",
            Self::Node => "node",
        })
    }
}
