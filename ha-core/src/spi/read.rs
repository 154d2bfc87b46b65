//! Reading in pages: the entries of a collection, and the names of collections.

use std::collections::BTreeSet;

use bytes::Bytes;

use crate::error::{Error, ErrorKind};
use crate::names::{Collection, Name};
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
    end: Option<Name>,
}

impl Page {
    /// The most entries that one page holds, even if a larger limit is asked for.
    pub const MAX_LIMIT: usize = 1_000;

    /// A page of at most `limit` entries in `order`. The limit is clamped to 1 ..=
    /// [`Page::MAX_LIMIT`].
    #[must_use]
    pub fn new(order: Order, limit: usize) -> Self {
        Self { order, limit: limit.clamp(1, Self::MAX_LIMIT), relaxed: false, end: None }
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

    /// Allows a page by name to end before the name `end`, as if the collection ended there.
    ///
    /// A backend may ignore this. It helps a store whose read walks over the whole range.
    #[must_use]
    pub fn needed_before(self, end: Name) -> Self {
        Self { end: Some(end), ..self }
    }

    /// The first name that the caller [does not need](Self::needed_before).
    #[must_use]
    pub fn end(&self) -> Option<&Name> {
        self.end.as_ref()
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

/// The position at which a listing of [`CollectionNames`] continues. Only the backend that made it
/// interprets its bytes.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Cursor(Bytes);

impl Cursor {
    /// The longest cursor, in bytes.
    pub const MAX_BYTES: usize = 1_024;

    /// Wraps the bytes that a backend chose.
    ///
    /// # Errors
    /// `InvalidInput` if it is empty or longer than [`Cursor::MAX_BYTES`].
    pub fn new(bytes: impl Into<Bytes>) -> Result<Self, Error> {
        let bytes = bytes.into();
        if (1..=Self::MAX_BYTES).contains(&bytes.len()) {
            return Ok(Self(bytes));
        }
        Err(Error::new(ErrorKind::InvalidInput, "continue a listing")
            .because("the cursor does not come from a listing; start again from the first page"))
    }

    /// The bytes.
    #[must_use]
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }
}

/// A request for the segments that follow a prefix in the names of collections.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CollectionPage {
    prefix: Vec<Name>,
    after: Option<Cursor>,
    limit: usize,
}

impl CollectionPage {
    /// The maximum number of names that one page holds, even if a larger limit is asked for.
    pub const MAX_LIMIT: usize = 1_000;

    /// The first page of the segments that follow `prefix`. The prefix may be empty.
    ///
    /// # Errors
    /// `InvalidInput` if a segment is not a [`Name`], or if the prefix leaves no room for another
    /// segment.
    pub fn below(prefix: &[&str], limit: usize) -> Result<Self, Error> {
        if prefix.len() >= Collection::MAX_SEGMENTS {
            return Err(Error::new(ErrorKind::InvalidInput, "list collections").because(format_args!(
                "a collection has at most {} segments, so nothing follows {}",
                Collection::MAX_SEGMENTS,
                prefix.len()
            )));
        }
        let prefix = prefix.iter().map(|segment| Name::parse(segment)).collect::<Result<_, _>>()?;
        Ok(Self { prefix, after: None, limit: limit.clamp(1, Self::MAX_LIMIT) })
    }

    /// The page that begins at `cursor`. The cursor must come from a page with the same prefix.
    #[must_use]
    pub fn from(self, cursor: Cursor) -> Self {
        Self { after: Some(cursor), ..self }
    }

    /// The segments that the names begin with.
    #[must_use]
    pub fn prefix(&self) -> &[Name] {
        &self.prefix
    }

    /// Where the page begins; `None` for the first one.
    #[must_use]
    pub fn cursor(&self) -> Option<&Cursor> {
        self.after.as_ref()
    }

    /// The maximum number of names that the answer may contain.
    #[must_use]
    pub fn limit(&self) -> usize {
        self.limit
    }

    /// The segment that follows the prefix in `segments`. It is `None` if they do not begin with
    /// the prefix, or end with it.
    #[must_use]
    pub fn following<'a>(&self, segments: &'a [Name]) -> Option<&'a Name> {
        segments.strip_prefix(self.prefix.as_slice())?.first()
    }

    /// The answer of a backend that cannot list collections.
    pub(crate) fn unsupported(self) -> Error {
        Error::new(ErrorKind::Unsupported, "list collections")
            .because("this backend cannot list collections; ask for each one by its name")
    }
}

/// The segments that follow a prefix in the names of collections, each once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CollectionNames {
    names: Vec<Name>,
    next: Option<Cursor>,
    revision: Revision,
    lineage: Lineage,
}

impl CollectionNames {
    /// Builds the answer of a backend, as of `revision`. `names` may be in any order. `next` is
    /// `None` on the last page.
    #[must_use]
    pub fn new(names: Vec<Name>, next: Option<Cursor>, revision: Revision, lineage: Lineage) -> Self {
        Self { names, next, revision, lineage }
    }

    /// Cuts one page out of `found`, for a backend that can only read all names at once. `found`
    /// may be in any order and may contain duplicates.
    pub fn choose(
        page: &CollectionPage,
        found: impl IntoIterator<Item = Name>,
        revision: Revision,
        lineage: Lineage,
    ) -> Self {
        let is_behind =
            |name: &Name| page.cursor().is_none_or(|cursor| name.as_str().as_bytes() > cursor.as_bytes());
        let mut names = BTreeSet::new();
        let mut has_more = false;
        for name in found.into_iter().filter(is_behind) {
            names.insert(name);
            if names.len() > page.limit() {
                names.pop_last();
                has_more = true;
            }
        }
        let last = if has_more { names.last() } else { None };
        let next = last.and_then(|last| Cursor::new(last.as_str().as_bytes().to_vec()).ok());
        Self::new(names.into_iter().collect(), next, revision, lineage)
    }

    /// The names, in any order.
    #[must_use]
    pub fn names(&self) -> &[Name] {
        &self.names
    }

    /// The names, by value.
    #[must_use]
    pub fn into_names(self) -> Vec<Name> {
        self.names
    }

    /// Where the next page begins; `None` on the last page. An empty page can be followed by a page
    /// with names.
    #[must_use]
    pub fn next(&self) -> Option<&Cursor> {
        self.next.as_ref()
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

#[cfg(test)]
mod tests {
    use super::{CollectionNames, CollectionPage, Cursor};
    use crate::names::Name;
    use crate::spi::{Lineage, Revision};

    #[test]
    fn what_is_chosen_is_the_next_names_each_once() {
        let found = ["c", "a", "b", "a", "d", "b"].map(|name| Name::parse(name).unwrap());
        let mut page = CollectionPage::below(&["lock"], 3).unwrap();
        let mut shown = Vec::new();
        loop {
            let names = CollectionNames::choose(&page, found.clone(), Revision::new(1), Lineage::default());
            shown.push(names.names().iter().map(|name| name.as_str().to_owned()).collect::<Vec<_>>());
            let Some(next) = names.next() else { break };
            page = page.from(next.clone());
        }
        assert_eq!(shown, [vec!["a", "b", "c"], vec!["d"]]);
    }

    #[test]
    fn a_prefix_is_whole_segments_and_leaves_room() {
        let page = CollectionPage::below(&["lock"], 0).unwrap();
        let names = |names: &[&str]| names.iter().map(|name| Name::parse(name).unwrap()).collect::<Vec<_>>();
        assert_eq!(page.limit(), 1);
        assert_eq!(page.following(&names(&["lock", "a", "b"])).unwrap().as_str(), "a");
        for other in [&["lock"][..], &["locks", "a"], &["a", "lock"]] {
            assert_eq!(page.following(&names(other)), None, "{other:?}");
        }
        assert!(CollectionPage::below(&["a", "b", "c", "d"], 1).is_err());
        assert!(CollectionPage::below(&[""], 1).is_err());
    }

    #[test]
    fn a_cursor_is_no_text_of_any_length() {
        assert!(Cursor::new(Vec::new()).is_err());
        assert!(Cursor::new(vec![0; Cursor::MAX_BYTES + 1]).is_err());
        assert_eq!(Cursor::new("a").unwrap().as_bytes(), b"a");
    }
}
