//! Follows the entries of all nodes.
//!
//! The machine watches the pages. For each node that an event concerns, it chooses the publication
//! to show, and delivers the difference to the one that it showed before. Only the pages that
//! differ are compared, so a change costs the same with any number of nodes.
//!
//! A store may report the end of a session page by page. A publication therefore ends here with
//! its first missing page. After an outage, the machine keeps the publications of missing nodes for
//! a period of [`Grace`].

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::pages::{Pages, Publication};
use super::view::{Entry, Id};
use crate::defects::{Bug, planted};
use crate::engine::{Context, Input, Machine, Output, invariant};
use crate::group::{Grace, Source};
use crate::names::Collection;
use crate::spi::{Change, Revision, WatchEvent, WatchTarget};
use crate::time::Instant;

/// One step of the view.
#[derive(Debug)]
pub(super) struct Delivery {
    /// The entries that may have changed, each with its state. `None` stands for a withdrawal.
    pub(super) entries: BTreeMap<Id, Option<Entry>>,
    pub(super) is_current: bool,
}

#[derive(Debug)]
pub(super) struct ViewState {
    collection: Collection,
    source: Source,
    grace: Grace,
    pages: Pages,
    /// The nodes whose pages have changed since the last delivery.
    touched: BTreeSet<Arc<str>>,
    shown: BTreeMap<Arc<str>, Publication>,
    /// The publications of each node that have ended, but still have their first page. They are known by
    /// identity and not by age, because an observer can miss a rollback.
    ended: BTreeMap<Arc<str>, BTreeSet<Revision>>,
    /// The nodes whose shown publication is from before a rollback, which may have taken pages from it.
    outdated: BTreeSet<Arc<str>>,
    /// The publications from before an outage, during the grace period.
    awaited: BTreeMap<Arc<str>, Revision>,
    /// The nodes whose shown publication the store lacks.
    kept: BTreeSet<Arc<str>>,
    /// `None` until the first delivery.
    is_current: Option<bool>,
}

impl Machine for ViewState {
    type Request = ();
    type Delivery = Delivery;

    fn on_input(&mut self, input: Input<()>, context: &Context<'_>, out: &mut Vec<Output<Delivery>>) {
        self.grace.apply(&input);
        match input {
            Input::SessionUp { .. } => {
                out.push(Output::Watch {
                    watch_id: 0,
                    target: WatchTarget::Collection(self.collection.clone()),
                });
            }
            Input::SessionDown => self.source.on_session_down(),
            Input::Watched { event, .. } => {
                self.follow(&event);
                self.source.apply(event);
            }
            Input::Rollback { .. } => {
                // The watch sends a snapshot of the new generation.
                self.source = Source::default();
                self.ended.clear();
                self.outdated = self.shown.keys().cloned().collect();
                out.push(Output::Reconciled);
            }
            Input::Committed { .. }
            | Input::Listed { .. }
            | Input::Stale { .. }
            | Input::Tick
            | Input::Closing
            | Input::Request(()) => {}
        }
        self.deliver_changes(context, out);
    }

    fn check_invariants(&self) {
        invariant(
            self.is_current != Some(true) || (self.source.is_running() && self.touched.is_empty()),
            "the view of a registry is current only while it shows all that a running watch has reported",
        );
    }

    fn next_wake(&self) -> Option<Instant> {
        if self.kept.is_empty() { None } else { self.grace.until() }
    }

    fn is_idle(&self) -> bool {
        true
    }
}

impl ViewState {
    pub(super) fn new(collection: Collection, grace: Grace) -> Self {
        Self {
            collection,
            source: Source::default(),
            grace,
            pages: Pages::default(),
            touched: BTreeSet::new(),
            shown: BTreeMap::new(),
            ended: BTreeMap::new(),
            outdated: BTreeSet::new(),
            awaited: BTreeMap::new(),
            kept: BTreeSet::new(),
            is_current: None,
        }
    }

    fn follow(&mut self, event: &WatchEvent) {
        match event {
            WatchEvent::Snapshot { entries, .. } => {
                self.pages = Pages::of(entries);
                let nodes = self.pages.nodes().chain(self.shown.keys()).chain(self.ended.keys());
                self.touched.extend(nodes.cloned());
            }
            WatchEvent::Changed { changes, .. } => {
                for change in changes {
                    self.touched.extend(match change {
                        Change::Put(page) => self.pages.insert(page),
                        Change::Removed(stamp) => self.pages.remove(stamp.key().name()),
                        Change::Touched(_) => None,
                    });
                }
            }
            WatchEvent::Interrupted | WatchEvent::Discontinuity(_) => {}
        }
    }

    fn deliver_changes(&mut self, context: &Context<'_>, out: &mut Vec<Output<Delivery>>) {
        let is_running = self.source.catch_up();
        if self.grace.advance(is_running, context) {
            self.awaited = self.shown.iter().map(|(node, it)| (Arc::clone(node), it.created)).collect();
        }
        if !self.grace.keeps_missing() {
            self.awaited.clear();
            self.touched.append(&mut self.kept);
        }
        if !is_running && self.is_current.is_none() {
            return;
        }
        let mut entries = BTreeMap::new();
        if is_running {
            for node in std::mem::take(&mut self.touched) {
                self.refresh(&node, &mut entries);
            }
        }
        let is_current = is_running && self.kept.is_empty();
        if is_current {
            self.grace.on_view_current();
        }
        if !entries.is_empty() || self.is_current != Some(is_current) {
            self.is_current = Some(is_current);
            out.push(Output::Deliver(Delivery { entries, is_current }));
        }
    }

    /// Shows the right publication of `node`, and adds the differences to `entries`.
    fn refresh(&mut self, node: &Arc<str>, entries: &mut BTreeMap<Id, Option<Entry>>) {
        let next = self.choose(node);
        let is_awaited = self.shown.get(node).is_some_and(|it| self.awaited.get(node) == Some(&it.created));
        if next.is_none() && is_awaited {
            self.kept.insert(Arc::clone(node));
            return;
        }
        self.kept.remove(node);
        self.outdated.remove(node);
        let before = self.shown.remove(node);
        if let Some(before) = &before {
            entries.extend(before.entries_besides(next.as_ref()).map(|entry| (entry.id().clone(), None)));
        }
        if let Some(next) = next {
            let put = next.entries_besides(before.as_ref());
            entries.extend(put.map(|entry| (entry.id().clone(), Some(entry.clone()))));
            self.shown.insert(Arc::clone(node), next);
        }
    }

    /// The publication of `node` that the store has whole, and that has not ended.
    fn choose(&mut self, node: &Arc<str>) -> Option<Publication> {
        let begun = self.pages.begun(node);
        let mut ended = self.ended.remove(node).unwrap_or_default();
        ended.retain(|created| begun.contains(created));
        let newest = self.pages.newest(node);
        if let Some(newest) = &newest
            && !planted(Bug::EntriesVanishByPage)
        {
            ended.extend(self.pages.replaced_by(newest));
            if !self.outdated.contains(node)
                && self.shown.get(node).is_some_and(|it| newest.has_lost_a_page_of(it))
            {
                ended.insert(newest.created);
            }
        }
        let chosen = newest.filter(|newest| !ended.contains(&newest.created));
        if !ended.is_empty() {
            self.ended.insert(Arc::clone(node), ended);
        }
        chosen
    }
}
