//! Assembles the publications of the nodes from stored pages. Listings and watches both use it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::record::{self, Page};
use super::view::Entry;
use crate::defects::{Bug, planted};
use crate::log;
use crate::names::Name;
use crate::spi::{self, Revision};

/// The pages of a registry, by node and by name.
#[derive(Debug, Default)]
pub(super) struct Pages(BTreeMap<Arc<str>, BTreeMap<Name, Arc<Page>>>);

/// The pages of one complete publication.
#[derive(Debug)]
pub(super) struct Publication {
    /// The creation of its first page, which orders the publications of a node.
    pub(super) created: Revision,
    pub(super) pages: BTreeMap<usize, Arc<Page>>,
}

impl Pages {
    pub(super) fn of(stored: &[spi::Entry]) -> Self {
        let mut pages = Self::default();
        for page in stored {
            pages.insert(page);
        }
        pages
    }

    /// Adds or replaces a page, and returns its node. It skips an entry that is not a page.
    pub(super) fn insert(&mut self, stored: &spi::Entry) -> Option<Arc<str>> {
        let Some(page) = Page::decode(stored) else {
            log::warn!(key = ?stored.key(), "skipping an entry that is not a page of a registry");
            return None;
        };
        let node = Arc::clone(&page.node);
        self.0.entry(Arc::clone(&node)).or_default().insert(stored.key().name().clone(), Arc::new(page));
        Some(node)
    }

    /// Removes a page, and returns its node.
    pub(super) fn remove(&mut self, name: &Name) -> Option<Arc<str>> {
        let (node, pages) = self.0.iter_mut().find(|(_, pages)| pages.contains_key(name))?;
        let node = Arc::clone(node);
        pages.remove(name);
        if pages.is_empty() {
            self.0.remove(&node);
        }
        Some(node)
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = &Arc<str>> {
        self.0.keys()
    }

    /// When each publication of `node` was created that has its first page.
    pub(super) fn begun(&self, node: &str) -> BTreeSet<Revision> {
        self.first_pages(node).map(|page| page.created).collect()
    }

    /// When each publication was created that `later` replaces.
    ///
    /// A node has two processes for a while if they connect during a hold, or if the store loses its name.
    /// Either may be the one that stays, so neither replaces the publications of the other.
    pub(super) fn replaced_by(&self, later: &Publication) -> impl Iterator<Item = Revision> {
        let later = &later.pages[&0];
        let is_replaced = |page: &&Page| page.process == later.process && page.created < later.created;
        self.first_pages(&later.node).filter(is_replaced).map(|page| page.created)
    }

    fn first_pages(&self, node: &str) -> impl Iterator<Item = &Page> {
        let pages = self.0.get(node).into_iter().flatten();
        let first = pages.filter(|(name, _)| record::split(name).is_some_and(|(_, index)| index == 0));
        first.map(|(_, page)| &**page)
    }

    /// The youngest publication of `node` that has all its initial pages.
    pub(super) fn newest(&self, node: &str) -> Option<Publication> {
        let mut publications: BTreeMap<&str, BTreeMap<usize, Arc<Page>>> = BTreeMap::new();
        for (name, page) in self.0.get(node)? {
            if let Some((publication, index)) = record::split(name) {
                publications.entry(publication).or_default().insert(index, Arc::clone(page));
            }
        }
        publications.into_values().filter_map(Publication::if_complete).max_by_key(|it| it.created)
    }
}

impl Publication {
    fn if_complete(pages: BTreeMap<usize, Arc<Page>>) -> Option<Self> {
        let first = pages.get(&0)?;
        let created = first.created;
        let is_complete = pages.range(..first.initial).count() == first.initial;
        (is_complete || planted(Bug::PartialPublicationShown)).then_some(Self { created, pages })
    }

    pub(super) fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.pages.values().flat_map(|page| &page.entries)
    }

    /// The entries on the pages that `other` lacks, or has in another state.
    pub(super) fn entries_besides<'a>(&'a self, other: Option<&'a Self>) -> impl Iterator<Item = &'a Entry> {
        let is_shared = move |index: &usize, page: &Arc<Page>| {
            other.and_then(|other| other.pages.get(index)).is_some_and(|same| Arc::ptr_eq(same, page))
        };
        let own = self.pages.iter().filter(move |(index, page)| !is_shared(index, page));
        own.flat_map(|(_, page)| &page.entries)
    }

    /// Whether this is `earlier` without one of its pages.
    pub(super) fn has_lost_a_page_of(&self, earlier: &Self) -> bool {
        self.created == earlier.created && earlier.pages.keys().any(|index| !self.pages.contains_key(index))
    }
}
