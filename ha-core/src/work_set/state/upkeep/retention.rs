//! Deletes done items at the end of their retention.
//!
//! Processes that add or settle items do this in small steps. No timer runs, so a quiet work-set
//! deletes nothing. The cleaner reads the oldest lists in `done`, then their items. It deletes an
//! item only if it is unchanged and was done no later than the list was written.
//!
//! A write that a full store refuses starts the cleaner too, because deletions may still succeed. A
//! [backup](crate::work_set::backup) can pause it.
//!
//! The worker that completes an item decides its retention, and stores that in the item and in the
//! name of the list. Earlier releases store none. Their items get the retention of recent lists, or
//! that of this process if it is longer. A process that only adds, with the default, has no say.
//!
//! The lists are ordered by their completion. After a change of the option, the first ones may have
//! a longer retention than this worker. The cleaner then skips them, and reads on behind them.

use std::collections::VecDeque;
use std::time::Duration;

use crate::defects::{Bug, planted};
use crate::engine::Context;
use crate::names::Name;
use crate::spi::{Committed, Listing, Page, Stamp, Txn};
use crate::time::Instant;
use crate::work_set::backup;
use crate::work_set::lists::{List, retention_of, time_of};
use crate::work_set::options::Retention;
use crate::work_set::record::{Stage, Tally};
use crate::work_set::state::shared::known::{longest_retention, read_recent_lists};
use crate::work_set::state::shared::txn::{Items, found_items, millis, read_items};
use crate::work_set::state::shared::workers::OwnWrites;
use crate::work_set::state::{Core, Reply};

/// The number of lists in a page.
const LISTS: usize = 8;
/// The cleaner rests for a sixteenth of the retention's time, within these bounds.
const REST_MIN: Duration = Duration::from_secs(1);
const REST_MAX: Duration = Duration::from_secs(60);
/// It also starts after settling a sixteenth of the retention's count, within these bounds.
const SETTLED_MIN: u64 = 16;
const SETTLED_MAX: u64 = 10_000;
/// The number of lists in a page behind the skipped ones, or after a page that had all expired.
const LONG_PAGE: usize = 128;
/// Skipped lists are read again after this time, because some may have expired by then.
const SKIP_FOR: Duration = Duration::from_secs(24 * 60 * 60);

#[derive(Debug, Default)]
pub(crate) struct Cleaner {
    is_running: bool,
    /// The store is full, so the next page of lists goes before all other requests. Each of those
    /// may take seconds to fail.
    is_urgent: bool,
    /// Whether a whole page of this run had expired. Some stores walk over all lists for each page.
    is_behind: bool,
    /// The end of the rest. The first write after it starts the cleaner.
    rests_until: Option<Instant>,
    /// The number of claims that were settled since the last run.
    settled: u64,
    /// The lists that are to be deleted with their items.
    expired: VecDeque<(Stamp, List)>,
    skipped: Option<Skipped>,
}

/// The first lists, which have a longer retention than this worker.
#[derive(Debug)]
struct Skipped {
    last: Name,
    items: u64,
    since: Instant,
}

#[derive(Debug)]
pub(crate) enum Step {
    /// Reads the first lists, the tallies, some recent lists, the lists behind the skipped ones, and the
    /// pause of a backup.
    ReadLists,
    /// Reads the items of an expired list.
    ReadItems { stamp: Stamp, list: List },
    /// Deletes those items, and shortens or deletes the list.
    Delete(OwnWrites),
}

impl Cleaner {
    /// Starts a run if the rest is over. Call it after a write.
    pub(crate) fn start_if_due(&mut self, now: Instant) {
        self.is_running |= self.rests_until.is_none_or(|until| until <= now);
    }

    pub(crate) fn on_store_full(&mut self, now: Instant) {
        if !planted(Bug::FullStoreKeepsExpired) {
            self.start_if_due(now);
            self.is_urgent = self.is_running;
        }
    }

    pub(crate) fn is_urgent(&self) -> bool {
        self.is_urgent
    }

    /// Counts settled claims. `kept` is the smallest count among their retentions.
    pub(crate) fn on_settled(&mut self, claims: usize, kept: u64, now: Instant) {
        self.settled += claims as u64;
        self.is_running |= self.settled > (kept / 16).clamp(SETTLED_MIN, SETTLED_MAX);
        self.start_if_due(now);
    }

    fn rest(&mut self, until: Instant) {
        let skipped = self.skipped.take().filter(|skipped| until < skipped.since + SKIP_FOR);
        *self = Self { rests_until: Some(until), skipped, ..Self::default() };
    }

    pub(crate) fn next_request(&mut self, core: &Core, context: &Context<'_>) -> Option<(Step, Txn)> {
        if !self.is_running || !core.workers.has_joined() {
            return None;
        }
        let collections = &core.collections;
        if let Some((stamp, list)) = self.expired.pop_front() {
            self.is_urgent &= !self.expired.is_empty();
            let txn = match list.ids.as_slice() {
                // An empty list has no items to read, but the reply leads to its deletion.
                [] => Txn::new().read_back(collections.done.clone(), Page::by_name(1)),
                ids => read_items(Txn::new(), collections, ids.iter().take(core.limits.items)),
            };
            return Some((Step::ReadItems { stamp, list }, txn));
        }
        let txn = Txn::new()
            .read_back(
                collections.done.clone(),
                Page::by_name(if self.is_behind { LONG_PAGE } else { LISTS }),
            )
            .read_back(collections.tallies.clone(), Page::by_name(Page::MAX_LIMIT));
        let mut txn = read_recent_lists(txn, collections, context);
        if let Some(skipped) = &self.skipped {
            txn = txn.read_back(collections.done.clone(), Page::after(skipped.last.clone(), LONG_PAGE));
        }
        // It is read last. If it is absent, the items of these lists were done before it is created.
        let pause = backup::pause();
        Some((Step::ReadLists, txn.read_back(pause.collection().clone(), Page::only(pause.name().clone()))))
    }

    pub(crate) fn on_reply(
        &mut self,
        step: Step,
        reply: Reply,
        core: &mut Core,
        context: &Context<'_>,
    ) -> Option<(Step, Txn)> {
        match (step, reply) {
            (Step::ReadLists, Reply::Committed(committed)) => self.on_lists_read(&committed, core, context),
            (Step::ReadItems { stamp, list }, Reply::Committed(committed)) => {
                return delete(&stamp, &list, &found_items(committed), core, context);
            }
            (Step::Delete(own), Reply::Committed(committed)) => core.on_written(&own, &committed),
            // Other processes clean too. A later run finds what they have left.
            (_, Reply::Conflict(_) | Reply::Failed(_)) => self.rest(context.now + REST_MIN),
            (_, Reply::Stale | Reply::SessionLost) => {}
        }
        None
    }

    fn on_lists_read(&mut self, committed: &Committed, core: &Core, context: &Context<'_>) {
        let [first, tallies, recent, behind @ .., pause] = committed.reads.as_slice() else { return };
        if !pause.entries().is_empty() {
            return self.rest(context.now + REST_MIN);
        }
        let rule = Rule::new(core, recent, millis(context.wall));
        // A part of the tallies can add up to too much. Then only the age of a list counts.
        let done = if tallies.has_more() { 0 } else { Tally::sum(tallies.entries()).done };
        let done = u64::try_from(done).unwrap_or(0);
        let skipped_first = self.find_expired(first, done, &rule, context.now);
        if !self.expired.is_empty() {
            self.is_behind = self.expired.len() >= LISTS;
            return;
        }
        let goes_on = match (skipped_first, behind.first(), self.skipped.take()) {
            (None, ..) => false,
            (Some(_), Some(behind), Some(mut skipped)) => {
                let further =
                    self.find_expired(behind, done.saturating_sub(skipped.items), &rule, context.now);
                let goes_on = further.is_some() || !self.expired.is_empty();
                if let Some(further) = further {
                    skipped.last = further.last;
                    skipped.items += further.items;
                }
                self.skipped = Some(skipped);
                goes_on
            }
            (Some(skipped), ..) => {
                self.skipped = Some(skipped);
                true
            }
        };
        if !goes_on {
            self.rest(context.now + (core.policy.retention.time / 16).clamp(REST_MIN, REST_MAX));
        }
    }

    /// Notes the expired lists at the head of a page. If there are none, returns the lists at its
    /// head that can be skipped. `done` counts the done items from this page on.
    fn find_expired(&mut self, page: &Listing, mut done: u64, rule: &Rule, now: Instant) -> Option<Skipped> {
        let mut skipped: Option<Skipped> = None;
        for entry in page.entries() {
            let name = entry.key().name();
            let list = List::decode(entry.value()).unwrap_or_default();
            let items = list.ids.len() as u64;
            match rule.fate(name, items, done) {
                Fate::Delete if skipped.is_none() => self.expired.push_back((entry.stamp().clone(), list)),
                Fate::Skip if self.expired.is_empty() => {
                    let items = items + skipped.map_or(0, |skipped| skipped.items);
                    skipped = Some(Skipped { last: name.clone(), items, since: now });
                }
                _ => break,
            }
            done = done.saturating_sub(items);
        }
        skipped
    }
}

/// Decides which lists have expired.
struct Rule {
    /// The retention of this process, if it claims items.
    of_worker: Option<Retention>,
    /// The retention of a list that stores none; `None` if this process cannot know it.
    assumed: Option<Retention>,
    now: u64,
}

enum Fate {
    /// The list has expired, by its age or by the number of younger items.
    Delete,
    /// The list stays, and so do all lists behind it.
    Keep,
    /// The list stays, but lists behind it may have expired by the retention of this worker.
    Skip,
}

impl Rule {
    fn new(core: &Core, recent: &Listing, now: u64) -> Self {
        let own = core.policy.retention;
        let is_claimer = core.workers.is_claimer();
        let chosen = (is_claimer || own != Retention::default()).then_some(own);
        let assumed = longest_retention(recent).into_iter().chain(chosen).reduce(Retention::or_longer);
        Self { of_worker: is_claimer.then_some(own), assumed, now }
    }

    /// Judges a list of `items` items. `done` counts them and all younger done items.
    fn fate(&self, list: &Name, items: u64, done: u64) -> Fate {
        let Some(retention) = retention_of(list).or(self.assumed) else { return Fate::Keep };
        let is_old = retention.end(time_of(list).unwrap_or(0)) < self.now;
        let outlasts = |own: Retention| retention.end(0) > own.end(0) || retention.count > own.count;
        if is_old || done.saturating_sub(retention.count) >= items.max(1) {
            Fate::Delete
        } else if self.of_worker.is_some_and(outlasts) {
            Fate::Skip
        } else {
            Fate::Keep
        }
    }
}

/// Builds the deletion of the `items` that were read of an expired list.
fn delete(
    stamp: &Stamp,
    list: &List,
    items: &Items,
    core: &Core,
    context: &Context<'_>,
) -> Option<(Step, Txn)> {
    let mut draft = core.draft(context)?;
    let listed_at = time_of(stamp.key().name()).unwrap_or(u64::MAX);
    let (read, unread) = list.ids.split_at(list.ids.len().min(core.limits.items));
    for id in read {
        match items.get(id).map(|(stamp, record)| (stamp, &record.stage)) {
            // An item that was added again and done later belongs to a younger list.
            Some((stamp, stage @ Stage::Done { at, .. })) if *at <= listed_at => {
                draft.delete_item(stamp, stage.counted());
            }
            Some((stamp, stage)) if planted(Bug::SweptUnseen) => draft.delete_item(stamp, stage.counted()),
            item => draft.skip_item(id, item.map(|(stamp, _)| stamp)),
        }
    }
    draft.shorten(stamp, List { bytes: 0, ids: unread.to_vec() }.encode_unless_empty());
    let (txn, own) = draft.finish();
    Some((Step::Delete(own), txn))
}
