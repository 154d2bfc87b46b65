//! Loads the table: the plan entry, then the records, and then any pages of tokens and numbers of names.
//!
//! The plan entry comes first. If another assignor writes a step during the later reads, the first step of
//! this one therefore has a conflict.

use crate::error::Error;
use crate::names::Collection;
use crate::partition::numbering::Numbering;
use crate::partition::record::{Keys, Scheme, decode_plan, has_names};
use crate::partition::table::Table;
use crate::spi::{Entry, Listing, Page, Revision};

/// How much the assignor knows of the plan entry and the records.
#[derive(Clone, Debug, Default)]
pub(super) enum Records {
    /// It has to read them before its next step.
    #[default]
    Unread,
    Loading(Loader),
    /// It knows them all. The table includes a step that is under way.
    Loaded(Table),
}

impl Records {
    pub(super) fn table(&self) -> Option<&Table> {
        if let Self::Loaded(table) = self { Some(table) } else { None }
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Loader {
    phase: Phase,
    plan: Option<Entry>,
    records: Vec<Entry>,
    /// `None` if the set is too small to need pages.
    pages: Option<Vec<Entry>>,
    numbers: Vec<Entry>,
}

/// What the loader reads next.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    Plan,
    Records,
    Pages,
    /// Only the assignor of named members gets here.
    Numbers,
}

impl Loader {
    pub(super) fn next_page<'a>(&self, keys: &'a Keys) -> (&'a Collection, Page) {
        match self.phase {
            Phase::Plan => (keys.plan.collection(), Page::only(keys.plan.name().clone())),
            Phase::Records => (&keys.assigned, page_behind(&self.records)),
            Phase::Pages => (&keys.tokens, page_behind(self.pages.as_deref().unwrap_or_default())),
            Phase::Numbers => (&keys.numbers, page_behind(&self.numbers)),
        }
    }

    /// Takes the answer to [`next_page`](Self::next_page). Returns whether it was the last one.
    pub(super) fn on_page(
        &mut self,
        listing: Listing,
        keys: &Keys,
        scheme: Scheme,
        sets_kept: usize,
    ) -> bool {
        let has_more = listing.has_more();
        let entries = listing.into_entries();
        match self.phase {
            Phase::Plan => {
                self.plan = entries.into_iter().find(|entry| *entry.key() == keys.plan);
                let plan = self.plan.as_ref().and_then(|entry| decode_plan(entry).ok());
                self.pages = plan.is_some_and(|plan| plan.count as usize > sets_kept).then(Vec::new);
                self.phase = Phase::Records;
                return false;
            }
            Phase::Records => self.records.extend(entries),
            Phase::Pages => self.pages.get_or_insert_default().extend(entries),
            Phase::Numbers => self.numbers.extend(entries),
        }
        if has_more {
            return false;
        }
        self.phase = match self.phase {
            Phase::Records if self.pages.is_some() => Phase::Pages,
            Phase::Records | Phase::Pages if scheme == Scheme::Named => Phase::Numbers,
            _ => return true,
        };
        false
    }

    /// Builds the table. The store has `reached` this revision.
    pub(super) fn table(&self, reached: Revision) -> Result<Table, Error> {
        let mut table = Table::load(self.plan.as_ref(), &self.records, reached)?;
        if let Some(pages) = &self.pages {
            table.load_pages(pages);
        }
        if self.phase == Phase::Numbers {
            table.numbering = Numbering::load(&self.numbers)?;
        } else if let Some(plan) = &self.plan
            && table.plan.scheme == Scheme::Named
        {
            return Err(has_names(plan));
        }
        Ok(table)
    }
}

fn page_behind(read: &[Entry]) -> Page {
    match read.last() {
        Some(last) => Page::after(last.key().name().clone(), Page::MAX_LIMIT),
        None => Page::by_name(Page::MAX_LIMIT),
    }
}
