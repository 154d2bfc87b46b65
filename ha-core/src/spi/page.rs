//! Reading in pages: the entries of a collection, and the names of collections.

use crate::names::Name;
use crate::spi::{Entry, Lineage, Revision};

/// The order in which a page shows entries, and where it starts.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Order {
    /// By name, in ascending order of bytes, starting after `after`.
    Name {
        /// The page starts after this name, which need not exist.
        after: Option<Name>,
    },
    /// One entry, by its name. The cost of this read does not depend on the size of the collection.
    Only {
        /// The name.
        name: Name,
    },
    /// By age, oldest first: ascending by (`created`, name).
    Oldest,
    /// By age, youngest first: descending by (`created`, name).
    Newest {
        /// Leaves out entries created after this revision.
        ///
        /// In a read-back, `None` leaves out entries created after the commit itself. If the commit
        /// created an entry in this collection, that entry therefore comes first.
        up_to: Option<Revision>,
    },
}

/// Which entries of a collection to read: an order, a limit, and whether a stale answer is
/// acceptable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page {
    order: Order,
    limit: usize,
    relaxed: bool,
}

impl Page {
    /// The most entries that one page holds, also if a larger limit is asked for.
    pub const MAX_LIMIT: usize = 1_000;

    /// A page of at most `limit` entries in `order`. The limit is clamped to 1 ..=
    /// [`Page::MAX_LIMIT`].
    #[must_use]
    pub fn new(order: Order, limit: usize) -> Self {
        Self { order, limit: limit.clamp(1, Self::MAX_LIMIT), relaxed: false }
    }

    /// The first page by name.
    #[must_use]
    pub fn by_name(limit: usize) -> Self {
        Self::new(Order::Name { after: None }, limit)
    }

    /// A page by name that starts after `after`.
    #[must_use]
    pub fn after(after: Name, limit: usize) -> Self {
        Self::new(Order::Name { after: Some(after) }, limit)
    }

    /// The entry of this name, if there is one, and nothing else.
    #[must_use]
    pub fn only(name: Name) -> Self {
        Self::new(Order::Only { name }, 1)
    }

    /// The oldest entries.
    #[must_use]
    pub fn oldest(limit: usize) -> Self {
        Self::new(Order::Oldest, limit)
    }

    /// The youngest entries. In a read-back, these are the youngest at the time of the commit.
    #[must_use]
    pub fn newest(limit: usize) -> Self {
        Self::new(Order::Newest { up_to: None }, limit)
    }

    /// The youngest entries among those created at `revision` or before.
    #[must_use]
    pub fn newest_up_to(revision: Revision, limit: usize) -> Self {
        Self::new(Order::Newest { up_to: Some(revision) }, limit)
    }

    /// Allows a stale answer: sequential consistency instead of linearizability. One server can
    /// then answer without asking the others.
    ///
    /// The answer is still at least as new as everything that this session has committed or seen,
    /// also through a watch.
    #[must_use]
    pub fn relaxed(self) -> Self {
        Self { relaxed: true, ..self }
    }

    /// Whether a [stale answer](Self::relaxed) is allowed. A read-back always shows its own commit
    /// or a later state.
    #[must_use]
    pub fn is_relaxed(&self) -> bool {
        self.relaxed
    }

    /// The order.
    #[must_use]
    pub fn order(&self) -> &Order {
        &self.order
    }

    /// The most entries that the answer may contain.
    #[must_use]
    pub fn limit(&self) -> usize {
        self.limit
    }
}

/// The entries that a read of one page returned.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listing {
    entries: Vec<Entry>,
    more: bool,
    revision: Revision,
    lineage: Lineage,
}

impl Listing {
    /// Builds the answer of a backend, as of `revision`. `entries` are in the requested order.
    /// `more` is true if the limit cut the page short.
    #[must_use]
    pub fn new(entries: Vec<Entry>, more: bool, revision: Revision, lineage: Lineage) -> Self {
        Self { entries, more, revision, lineage }
    }

    /// The entries, in the requested order.
    #[must_use]
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// The entries, by value.
    #[must_use]
    pub fn into_entries(self) -> Vec<Entry> {
        self.entries
    }

    /// Whether more entries follow the last one. It is always false for [`Order::Only`].
    #[must_use]
    pub fn has_more(&self) -> bool {
        self.more
    }

    /// The answer is at least as new as this revision.
    #[must_use]
    pub fn revision(&self) -> Revision {
        self.revision
    }

    /// The generation of the store that gave the answer, and its hold.
    #[must_use]
    pub fn lineage(&self) -> Lineage {
        self.lineage
    }
}
