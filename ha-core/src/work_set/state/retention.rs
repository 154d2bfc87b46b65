//! Forgetting what is done for long, in small steps, by those who add and complete: nobody does it while nothing happens.
//!
//! The worker that completes an item decides how long it is remembered, and writes that into the
//! item and the name of its list. Earlier releases write it nowhere. For their items counts what
//! later lists say, or else the retention of this process, unless it only adds.
//!
//! Lists are in the order of completion. If the first ones have a longer retention than this worker,
//! as after an edit of the option, it reads on behind them.

use std::collections::VecDeque;
use std::time::Duration;

use super::add::found;
use super::txn::{Draft, Sent, millis};
use super::{Asked, Outputs, State};
use crate::defects::{Bug, planted};
use crate::engine::Context;
use crate::names::Name;
use crate::runtime::Instant;
use crate::spi::{Committed, Listing, Page, Stamp, Txn};
use crate::work_set::lists::{List, behind_time, retention_of, time_of};
use crate::work_set::options::Retention;
use crate::work_set::record::{Stage, Tally};

/// How many lists of what is done are looked at in one request.
const LISTS: usize = 8;
/// How often it is looked whether there is anything to forget, at most and at least.
const OFTEN: Duration = Duration::from_secs(1);
const SELDOM: Duration = Duration::from_secs(60);
/// After how many completions it is looked whether there are too many, at least and at most.
const FEW: u64 = 16;
const MANY: u64 = 10_000;
/// How many lists with a longer retention are passed in one request.
const PASSED_LISTS: usize = 128;
/// After so long they are read again, because some may be old by then.
const PASSED_FOR: Duration = Duration::from_secs(24 * 60 * 60);

/// The first lists, which have a longer retention than this worker.
#[derive(Debug)]
struct Passed {
    last: Name,
    items: u64,
    since: Instant,
}

/// What is to become of a list.
enum Fate {
    Forget,
    /// It stays, and so do all that follow.
    Stop,
    /// It stays, but lists behind it may be old by the retention of this worker.
    Pass,
}

#[derive(Debug, Default)]
pub(super) struct Sweep {
    active: bool,
    next: Option<Instant>,
    /// How many items were completed since it was looked last.
    completed: u64,
    found: VecDeque<(Stamp, List)>,
    passed: Option<Passed>,
}

impl Sweep {
    /// Something was done or added: time to look, if it is long since the last time.
    pub(super) fn begin_when_due(&mut self, now: Instant) {
        self.active |= self.next.is_none_or(|next| next <= now);
    }

    /// So many were completed, of which so many are to be remembered.
    pub(super) fn count(&mut self, completed: usize, kept: u64) {
        self.completed += completed as u64;
        self.active |= self.completed > (kept / 16).clamp(FEW, MANY);
    }

    /// Looks again after a while.
    pub(super) fn again(&mut self, now: Instant) {
        self.rest_until(now + OFTEN);
    }

    fn rest_until(&mut self, next: Instant) {
        let passed = self.passed.take().filter(|passed| next < passed.since + PASSED_FOR);
        *self = Self { next: Some(next), passed, ..Self::default() };
    }
}

#[derive(Debug)]
pub(super) enum Step {
    List,
    Read { stamp: Stamp, list: List },
    Delete { sent: Sent },
}

impl State {
    /// Does the next thing to forget what is done for long.
    pub(super) fn sweep(&mut self, context: &Context<'_>, out: &mut Outputs) -> bool {
        if !self.sweep.active || self.me.is_none() {
            return false;
        }
        if let Some((stamp, list)) = self.sweep.found.pop_front() {
            let txn = match list.ids.as_slice() {
                [] => Txn::new().read_back(self.keys.done.clone(), Page::by_name(1)),
                ids => self.read_items(&ids[..ids.len().min(self.limits.reads)]),
            };
            self.ask(Asked::Sweep(Step::Read { stamp, list }), txn, out);
            return true;
        }
        let txn = Txn::new()
            .read_back(self.keys.done.clone(), Page::by_name(LISTS))
            .read_back(self.keys.tallies.clone(), Page::by_name(Page::MAX_LIMIT));
        let mut txn = self.reading_retention(txn, context);
        if let Some(passed) = &self.sweep.passed {
            txn = txn.read_back(self.keys.done.clone(), Page::after(passed.last.clone(), PASSED_LISTS));
        }
        self.ask(Asked::Sweep(Step::List), txn, out);
        true
    }

    /// Adds a read of some lists of the last day, which tell the retention of today's workers.
    pub(super) fn reading_retention(&self, txn: Txn, context: &Context<'_>) -> Txn {
        let day_ago = millis(context).saturating_sub(Retention::default().end(0));
        txn.read_back(self.keys.done.clone(), Page::after(behind_time(day_ago), LISTS))
    }

    /// The retention of items whose worker has not said one; `None` if this process cannot know it.
    fn assumed_retention(&self, recent: &Listing) -> Option<Retention> {
        let own = self.policy.retention;
        let has_own = own != Retention::default() || self.me.as_ref().is_some_and(|me| me.record.claims);
        retention_in(recent).into_iter().chain(has_own.then_some(own)).reduce(Retention::or_longer)
    }

    pub(super) fn swept(
        &mut self,
        step: Step,
        committed: Committed,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        match step {
            Step::List => self.find_old(&committed, context),
            Step::Read { stamp, list } => self.delete_old(&stamp, &list, committed, context, out),
            Step::Delete { sent } => {
                if let Some(me) = &mut self.me {
                    me.sent(&sent, &committed);
                }
            }
        }
    }

    fn find_old(&mut self, committed: &Committed, context: &Context<'_>) {
        let [done, tallies, recent, behind @ ..] = committed.reads.as_slice() else { return };
        let (now, assumed) = (millis(context), self.assumed_retention(recent));
        let mut count = Tally::default();
        tallies
            .entries()
            .iter()
            .filter_map(|entry| Tally::decode(entry.value()))
            .for_each(|tally| count.add(tally));
        let kept = u64::try_from(count.done).unwrap_or(0);
        let first = self.find_among(done, kept, assumed, now);
        if !self.sweep.found.is_empty() {
            return;
        }
        let goes_on = match (first.last(), behind.first(), self.sweep.passed.take()) {
            (None, ..) => false,
            (Some(_), Some(behind), Some(mut passed)) => {
                let further = self.find_among(behind, kept.saturating_sub(passed.items), assumed, now);
                passed.items += further.iter().map(|(_, items)| items).sum::<u64>();
                passed.last = further.last().map_or(passed.last, |(name, _)| name.clone());
                self.sweep.passed = Some(passed);
                !self.sweep.found.is_empty() || !further.is_empty()
            }
            (Some((last, _)), ..) => {
                let items = first.iter().map(|(_, items)| items).sum();
                self.sweep.passed = Some(Passed { last: last.clone(), items, since: context.now });
                true
            }
        };
        if !goes_on {
            self.sweep.rest_until(context.now + (self.policy.retention.time / 16).clamp(OFTEN, SELDOM));
        }
    }

    /// Notes the first lists that are to be forgotten, of `kept` items. Without any, returns the first
    /// ones that can be passed, each with the number of its items.
    fn find_among(
        &mut self,
        lists: &Listing,
        mut kept: u64,
        assumed: Option<Retention>,
        now: u64,
    ) -> Vec<(Name, u64)> {
        let mut passed = Vec::new();
        for entry in lists.entries() {
            let (name, list) = (entry.key().name(), List::decode(entry.value()).unwrap_or_default());
            let items = list.ids.len() as u64;
            match self.fate(name, items, kept, assumed, now) {
                Fate::Forget if passed.is_empty() => {
                    self.sweep.found.push_back((entry.stamp().clone(), list))
                }
                Fate::Pass if self.sweep.found.is_empty() => passed.push((name.clone(), items)),
                _ => break,
            }
            kept = kept.saturating_sub(items);
        }
        passed
    }

    fn fate(&self, list: &Name, items: u64, kept: u64, assumed: Option<Retention>, now: u64) -> Fate {
        let Some(retention) = retention_of(list).or(assumed) else { return Fate::Stop };
        let is_old = retention.end(time_of(list).unwrap_or(0)) < now;
        let (own, is_worker) = (self.policy.retention, self.me.as_ref().is_some_and(|me| me.record.claims));
        if is_old || kept.saturating_sub(retention.count) >= items.max(1) {
            Fate::Forget
        } else if is_worker && (retention.end(0) > own.end(0) || retention.count > own.count) {
            Fate::Pass
        } else {
            Fate::Stop
        }
    }

    fn delete_old(
        &mut self,
        stamp: &Stamp,
        list: &List,
        committed: Committed,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        let Some(me) = &self.me else { return };
        let read = found(committed);
        let listed = time_of(stamp.key().name()).unwrap_or(u64::MAX);
        let mut draft = Draft::new(&self.keys, me, self.limits, context);
        let mut rest = List::default();
        for (at, id) in list.ids.iter().enumerate() {
            if at >= self.limits.reads {
                rest.ids.push(id.clone());
                continue;
            }
            // One that was added again and done again is in a younger list as well.
            match read.get(id).map(|(stamp, record)| (stamp, &record.stage)) {
                Some((stamp, stage @ Stage::Done { at, .. })) if *at <= listed => {
                    draft.delete(stamp, stage.counted());
                }
                Some((stamp, stage)) if planted(Bug::SweptUnseen) => draft.delete(stamp, stage.counted()),
                known => draft.dismiss(id, known.map(|(stamp, _)| stamp)),
            }
        }
        draft.shorten(stamp, rest.rest());
        let (txn, sent) = draft.finish();
        self.ask(Asked::Sweep(Step::Delete { sent }), txn, out);
    }
}

/// The longest retention that workers have written into the names of these lists.
pub(super) fn retention_in(lists: &Listing) -> Option<Retention> {
    lists.entries().iter().filter_map(|entry| retention_of(entry.key().name())).reduce(Retention::or_longer)
}
