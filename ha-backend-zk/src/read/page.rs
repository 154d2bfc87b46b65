//! Chooses the nodes to read for a page, and checks that they show one instant. It does no I/O.
//!
//! A server lists only the names of the children, without order or age. So a page takes two reads:
//! first the names, then the nodes together with the names again. If a name has appeared in between
//! and may belong on the page, the page is read again.

use std::collections::BTreeSet;

use ha_core::spi::{Collection, Entry, Lineage, Listing, Name, Order, Page, Revision};

use super::index::Index;
use crate::client::{Children, Node, Reading};
use crate::keys::{self, entry};

/// A page of a collection that is to be read.
#[derive(Clone, Debug)]
pub(crate) struct PageRead {
    collection: Collection,
    page: Page,
}

/// The nodes to read for a page.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Wanted {
    /// The names to read, in the order of the page as far as that is known.
    pub(crate) names: Vec<Name>,
    /// Whether there are more entries behind them.
    more: bool,
}

impl Wanted {
    /// These names, with no entries behind them.
    pub(crate) fn all(names: Vec<Name>) -> Self {
        Self { names, more: false }
    }

    /// Leaves the second half to the next page.
    pub(crate) fn shorten(&mut self) {
        self.names.truncate(self.names.len() / 2);
        self.more = true;
    }
}

impl PageRead {
    pub(crate) fn new(collection: Collection, page: Page) -> Self {
        Self { collection, page }
    }

    /// The same page as a read-back of a commit at `revision`. It shows the state at the commit, or
    /// a later one.
    pub(crate) fn at_commit(self, revision: u64) -> Self {
        let page = match self.page.order() {
            Order::Newest { up_to: None } => Page::newest_up_to(Revision::new(revision), self.page.limit()),
            _ => self.page,
        };
        Self { page, ..self }
    }

    pub(crate) fn collection(&self) -> &Collection {
        &self.collection
    }

    /// Whether `entry` belongs on the page if the collection has no other entry.
    pub(crate) fn holds(&self, entry: &Entry) -> bool {
        match self.page.order() {
            Order::Name { after } => after.as_ref().is_none_or(|after| after < entry.key().name()),
            Order::Newest { up_to } => up_to.is_none_or(|up_to| entry.created() <= up_to),
            _ => true,
        }
    }

    /// Whether it may be older than the call that asks for it.
    pub(crate) fn is_relaxed(&self) -> bool {
        self.page.is_relaxed()
    }

    /// Whether the ages of all entries have to be known.
    pub(crate) fn is_by_age(&self) -> bool {
        !matches!(self.page.order(), Order::Name { .. })
    }

    /// The name of the only entry that can be on the page, if the page asks for one. Such a page
    /// needs no list of names.
    pub(crate) fn only(&self) -> Option<&Name> {
        match self.page.order() {
            Order::Only { name } => Some(name),
            _ => None,
        }
    }

    /// The listing of the [only](Self::only) entry that can be on the page, as it was read.
    pub(crate) fn single_listing(&self, node: Option<&Node>, baseline: u64, lineage: Lineage) -> Listing {
        let found = self.only().zip(node).map(|(name, node)| entry(self.collection.key(name.clone()), node));
        let revision = baseline.max(node.map_or(0, |node| node.stat.modified));
        Listing::new(found.into_iter().collect(), false, Revision::new(revision), lineage)
    }

    /// The latest transaction whose entries belong on the page, if there is a limit.
    pub(crate) fn up_to(&self) -> Option<u64> {
        match self.page.order() {
            Order::Newest { up_to } => up_to.map(Revision::as_u64),
            _ => None,
        }
    }

    /// Whether entries that were created after the listing `before` are too young for the page.
    pub(crate) fn is_settled(&self, before: &Children) -> bool {
        self.up_to().is_some_and(|up_to| up_to <= before.changed)
    }

    /// The nodes to read: those on a page by name, or all for a page by age.
    pub(crate) fn wanted(&self, children: &[String]) -> Wanted {
        let mut names: Vec<Name> = children.iter().filter_map(|node| keys::name(node)).collect();
        if let Order::Name { after } = self.page.order() {
            names.retain(|name| after.as_ref().is_none_or(|after| after < name));
            names.sort_unstable();
            let more = names.len() > self.page.limit();
            names.truncate(self.page.limit());
            return Wanted { names, more };
        }
        Wanted { names, more: false }
    }

    /// The nodes to read for a page by name, from the index of its collection.
    pub(crate) fn wanted_in(&self, index: &mut Index) -> Wanted {
        let after = if let Order::Name { after } = self.page.order() { after.as_ref() } else { None };
        let mut names = index.names(after);
        Wanted {
            names: names.by_ref().take(self.page.limit()).cloned().collect(),
            more: names.next().is_some(),
        }
    }

    /// The nodes on a page by age, once the age of each name is known.
    pub(crate) fn chosen(&self, mut aged: Vec<(u64, Name)>) -> Wanted {
        self.sort(&mut aged);
        let more = aged.len() > self.page.limit();
        aged.truncate(self.page.limit());
        Wanted { names: aged.into_iter().map(|(_, name)| name).collect(), more }
    }

    /// Sorts by age, and drops the entries that are too young for the page.
    fn sort(&self, aged: &mut Vec<(u64, Name)>) {
        match self.page.order() {
            Order::Newest { up_to } => {
                aged.retain(|(created, _)| up_to.is_none_or(|up_to| *created <= up_to.as_u64()));
                aged.sort_unstable_by(|a, b| b.cmp(a));
            }
            _ => aged.sort_unstable(),
        }
    }

    /// Builds the listing from the `reading` of the `wanted` nodes, whose names come from `before`.
    /// `baseline` is a transaction that was known before the reading.
    ///
    /// Returns `None` if the collection has changed so that the page has to be read again.
    pub(crate) fn listing(
        &self,
        before: &Children,
        wanted: &Wanted,
        reading: &Reading,
        baseline: u64,
        lineage: Lineage,
    ) -> Option<Listing> {
        let found: Vec<(&Name, &Node)> = wanted
            .names
            .iter()
            .zip(&reading.nodes)
            .filter_map(|(name, node)| Some((name, node.as_ref()?)))
            .collect();
        let is_short = found.len() < wanted.names.len();
        if wanted.more
            && (is_short
                || self.is_by_age() && found.iter().any(|(_, node)| node.stat.created > before.changed))
        {
            // Entries behind the page move up onto it.
            return None;
        }
        let (found, more) = self.cut(found);
        if self.has_new_names(before, wanted, reading, &found, more) {
            return None;
        }
        let revision = found.iter().map(|(_, node)| node.stat.modified).max().unwrap_or(0);
        let revision = Revision::new(revision.max(baseline).max(before.changed));
        let entries =
            found.into_iter().map(|(name, node)| entry(self.collection.key(name.clone()), node)).collect();
        Some(Listing::new(entries, more || wanted.more, revision, lineage))
    }

    /// The nodes of `found` that are on the page, and whether any are left behind it.
    fn cut<'a>(&self, mut found: Vec<(&'a Name, &'a Node)>) -> (Vec<(&'a Name, &'a Node)>, bool) {
        match self.page.order() {
            Order::Name { .. } => {}
            Order::Newest { up_to } => {
                found.retain(|(_, node)| up_to.is_none_or(|up_to| node.stat.created <= up_to.as_u64()));
                found.sort_unstable_by(|a, b| (b.1.stat.created, b.0).cmp(&(a.1.stat.created, a.0)));
            }
            _ => found.sort_unstable_by(|a, b| (a.1.stat.created, a.0).cmp(&(b.1.stat.created, b.0))),
        }
        let more = found.len() > self.page.limit();
        found.truncate(self.page.limit());
        (found, more)
    }

    /// Whether `reading` shows names that were not read and may belong on the page. Such entries
    /// are younger than the latest change in `before`.
    fn has_new_names(
        &self,
        before: &Children,
        wanted: &Wanted,
        reading: &Reading,
        found: &[(&Name, &Node)],
        more: bool,
    ) -> bool {
        let is_full = found.len() == self.page.limit()
            && found.iter().all(|(_, node)| node.stat.created <= before.changed)
            && (more || wanted.more);
        if self.is_settled(before) || *self.page.order() == Order::Oldest && is_full {
            return false;
        }
        let known: BTreeSet<&str> = before.names.iter().map(String::as_str).collect();
        let new = reading.children.iter().filter(|node| !known.contains(node.as_str()));
        let mut names = new.filter_map(|node| keys::name(node));
        match self.page.order() {
            Order::Name { after } => names.any(|name| {
                let is_behind = after.as_ref().is_none_or(|after| *after < name);
                is_behind && (!wanted.more || wanted.names.last().is_none_or(|last| name < *last))
            }),
            _ => names.next().is_some(),
        }
    }
}

#[cfg(test)]
mod tests;
