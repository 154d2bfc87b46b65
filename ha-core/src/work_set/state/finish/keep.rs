//! Keeps postponed items in this process, so that a poll costs the store nothing.
//!
//! The first poll of an item runs under an ordinary claim. If its handler postpones it, the
//! [settler](super::settle) ends that claim and makes the next one in the same commit. It writes the
//! item as open in a list that is never created, and names it in a new *kept list*. That is a claim
//! list with the flag of prefetching, so the death of this worker counts against none of its items.
//! An item that kills its workers is counted at the first poll of each of them.
//!
//! From then on the item *rests* between its polls. Each poll gets a new grant for the same claim.
//! Any verdict other than a postponement is written as usual. So to every other process, and to the
//! other parts, a kept item is simply claimed.
//!
//! The keeper gives resting items back with their due times:
//!
//! * all of them at a shutdown, a drain, a pause, or under a limit;
//! * one that an [editor](super::super::produce::edit) has *recalled*, in order to replace or postpone it;
//! * those that have waited too long for a handler;
//! * those that [`balance`](super::balance) assigns to other workers.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use super::balance::{Balance, REVIEW};
use super::settle::{Ending, Settler, Verdict};
use crate::defects::{Bug, planted};
use crate::engine::{Context, Output};
use crate::log;
use crate::session::commands::Restraint;
use crate::time::Instant;
use crate::visible::Visible;
use crate::work_set::record::Keeping;
use crate::work_set::state::claim::claimer::Claimer;
use crate::work_set::state::shared::held::{Held, Holdings};
use crate::work_set::state::shared::txn::millis;
use crate::work_set::state::{Core, Delivery, Outputs, Want};
use crate::work_set::unstarted::PATIENCE;

/// An item with a longer delay is not kept. One write costs little then, and a crash would make it
/// due at once.
const DELAY_MAX: Duration = Duration::from_secs(10 * 60);
/// A recalled item is not due for at least this long, so that its editor comes before the next claim.
const RECALLED_FOR: Duration = Duration::from_secs(2);
/// Kept lists of up to this many items are merged. A request has room for more of the largest items.
const SMALL_LIST: usize = 8;
/// That happens once there are this many of them.
const SMALL_LISTS: usize = 32;
/// The least time between two warnings that items are not kept.
const WARN_EVERY: Duration = Duration::from_secs(60 * 60);

#[derive(Debug, Default)]
pub(crate) struct Keeper {
    /// The runners that have free handlers for polls.
    wants: VecDeque<Want>,
    pub(crate) balance: Balance,
    /// `None` while this process has nothing to do with kept items.
    next_review: Option<Instant>,
    /// Whether a caller has wanted new items since the last review.
    had_room: bool,
    /// The last claim whose write the keeper has queued.
    last_ended: Option<u64>,
    warned_at: Option<Instant>,
}

/// How many items this process may keep now.
pub(crate) fn allowance(core: &Core) -> usize {
    let is_stopped = core.restraint == Restraint::Stopped && !planted(Bug::KeptWhileStopped);
    // A limit counts claims, so it would miss the polls and count the items that rest.
    if is_stopped || core.is_shutting_down() || core.control.settings().has_limit() {
        return 0;
    }
    if planted(Bug::KeepsTooMany) {
        return usize::MAX;
    }
    usize::try_from(core.keeps_most).unwrap_or(usize::MAX)
}

/// When the item is polled next, if `verdict` lets this process keep it. `now` is in milliseconds.
pub(crate) fn next_poll(held: &Held, verdict: &Verdict, now: u64) -> Option<u64> {
    let (Verdict::Postpone { due, .. } | Verdict::Merge { due }) = *verdict else { return None };
    (held.policy.keep > 0 && !held.is_recalled && due.saturating_sub(now) <= millis(DELAY_MAX)).then_some(due)
}

/// The instant of a stored time.
pub(crate) fn instant_of(due: u64, context: &Context<'_>) -> Instant {
    context.now + Duration::from_millis(due.saturating_sub(millis(context.wall)))
}

/// Lets a kept item rest if `ending` postpones it. Returns false if the ending needs a write.
pub(crate) fn rest(
    Ending { claim, verdict, .. }: &mut Ending,
    holdings: &mut Holdings,
    context: &Context<'_>,
) -> bool {
    let Some(held) = holdings.get_kept_mut(*claim) else { return false };
    let now = millis(context.wall);
    let is_running = held.begin_ending() || planted(Bug::OverdueItemKept);
    // Work that outlives this poll reports its end by the claim's number, so that must change.
    let may_rest = is_running && !held.is_in_use && next_poll(held, verdict, now).is_some();
    let Verdict::Postpone { due, reason } = verdict else { return false };
    if may_rest {
        holdings.on_polled(*claim, std::mem::take(reason), instant_of(*due, context));
    } else if held.is_recalled {
        *due = (now + millis(RECALLED_FOR)).max(*due);
    }
    may_rest
}

impl Keeper {
    pub(crate) fn push(&mut self, want: Want) {
        self.wants.push_back(want);
    }

    pub(crate) fn cancel(&mut self, caller: u64) {
        self.wants.retain(|want| want.caller != caller);
    }

    pub(crate) fn next_wake(&self, core: &Core) -> Option<Instant> {
        let next_due = core.held.resting().next().map(|(due, _)| due);
        let next_poll = if self.may_poll(core) { next_due } else { None };
        [next_poll, self.next_review, self.balance.next_wake()].into_iter().flatten().min()
    }

    fn may_poll(&self, core: &Core) -> bool {
        !self.wants.is_empty() && core.restraint == Restraint::Free && allowance(core) > 0
    }

    /// Hands out the polls that are due, and queues the writes of items that stop resting.
    pub(crate) fn tick(
        &mut self,
        core: &mut Core,
        claimer: &Claimer,
        settler: &mut Settler,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        let now = context.now;
        if core.keeps_most == 0 && core.held.kept() == 0 {
            self.next_review = None;
            self.balance.stop(&mut core.workers);
            return;
        }
        let recalled = core.held.take_recalled();
        let mut endings = give_back(recalled, RECALLED_FOR, core, context);
        self.hand_out(core, now, out);
        self.had_room |= !claimer.is_empty();
        if self.next_review.is_none_or(|at| at <= now) {
            self.next_review = Some(now + REVIEW);
            let surplus = self.review(core, now);
            // Behind a store that takes no claims, more and more items would stop being polled.
            if !settler.has_failed(core) && !core.session.is_on_hold() {
                endings.extend(give_back(surplus, Duration::ZERO, core, context));
                endings.extend(merge_small_lists(core, context));
            }
        }
        // One batch at a time, so that no result waits behind thousands of them.
        if endings.is_empty() && self.last_ended.is_none_or(|claim| !core.held.contains(claim)) {
            endings = give_back(unwanted(core, now), Duration::ZERO, core, context);
        }
        self.last_ended = endings.last().map(|ending| ending.claim).or(self.last_ended);
        settler.push(None, core.policy, endings, core, out);
    }

    fn hand_out(&mut self, core: &mut Core, now: Instant, out: &mut Outputs) {
        while self.may_poll(core)
            && core.held.due_by(now).next().is_some()
            && let Some(want) = self.wants.pop_front()
        {
            let due = Vec::from_iter(core.held.due_by(now).take(want.limit));
            let has_keys = core.collections.has_keys();
            let claims =
                due.into_iter().filter_map(|claim| core.held.begin_poll(claim, want.policy, has_keys));
            out.push(Output::Deliver(Delivery::Due { want, claims: claims.collect() }));
        }
    }

    /// Compares this worker with the others. Returns the claims that it gives to them.
    fn review(&mut self, core: &mut Core, now: Instant) -> Vec<u64> {
        self.warn_unless_keeping(core, now);
        let is_late = core.held.resting().next().is_some_and(|(due, _)| due + REVIEW < now);
        let had_room = std::mem::take(&mut self.had_room) || !core.workers.is_claimer();
        let most = u32::try_from(allowance(core)).unwrap_or(u32::MAX);
        let items = u32::try_from(core.held.kept()).unwrap_or(u32::MAX);
        self.balance.review(Keeping { most, items, is_busy: is_late || !had_room }, core, now)
    }

    fn warn_unless_keeping(&mut self, core: &Core, now: Instant) {
        let reason = if core.control.settings().has_limit() {
            "no item is kept while the work-set has a limit; lift it, and limit the handler instead"
        } else if core.held.kept() as u64 == core.keeps_most {
            "this worker keeps as many items as it may; raise `keep`, or add workers"
        } else {
            return;
        };
        if self.warned_at.is_none_or(|at| at + WARN_EVERY <= now) {
            self.warned_at = Some(now);
            let work_set = Visible(&core.name);
            log::warn!(%work_set, %reason, "each poll of a further item writes to the store");
        }
    }
}

/// The next batch of resting items that are beyond the allowance, or that no handler has taken.
fn unwanted(core: &Core, now: Instant) -> Vec<u64> {
    let excess = core.held.kept().saturating_sub(allowance(core));
    let resting = core.held.resting().take(core.limits.items).enumerate();
    resting
        .take_while(|(at, (due, _))| *at < excess || *due + PATIENCE <= now)
        .map(|(_, (_, it))| it)
        .collect()
}

/// Ends those of `claims` that rest. Their items stay delayed for at least `least`.
fn give_back(claims: Vec<u64>, least: Duration, core: &mut Core, context: &Context<'_>) -> Vec<Ending> {
    let now = millis(context.wall);
    end_rests(claims, core, context, |delay| Verdict::GiveBack { due: shared_due(now, delay.max(least)) })
}

/// A due time that nearby items share, and with it their list. It is late by at most an eighth of
/// the delay, or by 64 ms.
fn shared_due(now: u64, delay: Duration) -> u64 {
    let step = (millis(delay) / 16).max(64).next_power_of_two();
    if delay.is_zero() { 0 } else { (now + millis(delay)).next_multiple_of(step) }
}

/// Items that arrive one by one get a kept list each. A rescue takes two requests for each list, so
/// this claims such items again together.
fn merge_small_lists(core: &mut Core, context: &Context<'_>) -> Vec<Ending> {
    let small: BTreeSet<_> = core.held.kept_lists_up_to(SMALL_LIST.min(core.limits.items / 8)).collect();
    if small.len() < SMALL_LISTS || allowance(core) == 0 {
        return Vec::new();
    }
    let resting = core.held.resting().filter_map(|(_, claim)| Some((&core.held.get(claim)?.list, claim)));
    let by_list: BTreeSet<_> = resting.filter(|(list, _)| small.contains(list)).collect();
    if by_list.len() < SMALL_LISTS {
        return Vec::new();
    }
    let claims = by_list.into_iter().map(|(_, claim)| claim).take(5 * core.limits.items).collect();
    end_rests(claims, core, context, |delay| Verdict::Merge { due: millis(context.wall + delay) })
}

/// `verdict` gets the time until the item is due.
fn end_rests(
    claims: Vec<u64>,
    core: &mut Core,
    context: &Context<'_>,
    verdict: impl Fn(Duration) -> Verdict,
) -> Vec<Ending> {
    let end = |claim| {
        let (id, due) = core.held.end_rest(claim)?;
        Some(Ending::new(claim, id, verdict(due.saturating_since(context.now))))
    };
    claims.into_iter().filter_map(end).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn items_that_are_given_back_share_few_due_times_and_none_is_early() {
        let (now, mut times) = (1_800_000_000_123, BTreeSet::new());
        for delay in (1..600_000).step_by(20) {
            let due = shared_due(now, Duration::from_millis(delay));
            assert!((now + delay..=now + delay + (delay / 8).max(64)).contains(&due), "{delay}");
            times.insert(due);
        }
        assert!(times.len() < 100, "{}", times.len());
    }
}
