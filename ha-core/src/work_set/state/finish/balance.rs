//! Spreads the [kept](super::keep) items over the workers that keep items.
//!
//! Each of them announces in its worker entry how many it keeps, and how many it may. Its *share* of
//! all kept items is in proportion to the second number. If some worker is more than a tenth off
//! its share, those above theirs give the surplus back, each item shortly before its next poll. They
//! also delay each claim, so that those far below their share claim first.
//!
//! A worker whose polls fail keeps nothing, so it would always lack its share. It calls itself busy
//! instead. Now and then it asks for a share of about three items, to see whether it has recovered.
//!
//! Nothing here decides which worker gets an item. If the other worker does not claim, the former
//! one takes its items again.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::defects::{Bug, planted};
use crate::time::Instant;
use crate::work_set::record::Keeping;
use crate::work_set::state::Core;
use crate::work_set::state::claim::claimer::Claimer;
use crate::work_set::state::shared::fitness::TRIAL_AFTER;
use crate::work_set::state::shared::workers::Workers;

/// How often a worker compares itself with the others. That sends no request.
pub(crate) const REVIEW: Duration = Duration::from_secs(1);
/// An imbalance has to last this long. Items on their way to another worker are in no count.
const SETTLE: Duration = Duration::from_secs(3);
/// A small change of the count is announced after this time, and a large one at the next review.
const ANNOUNCE: Duration = Duration::from_secs(10);
/// A worker that was busy is offered no items for this long.
const BUSY_FOR: Duration = Duration::from_secs(5);
/// How long a worker that has its share leaves new items to one that does not.
const BALANCING_DELAY: Duration = Duration::from_millis(500);
/// A worker is offered no items after this many polls have failed in a row.
const FAILURES: u32 = 3;
/// The share for a trial. A lack of one item moves nothing, and shares are rounded down.
const TRIAL_ITEMS: u64 = 3;

#[derive(Debug, Default)]
pub(crate) struct Balance {
    mode: Mode,
    gate: Gate,
    announced_at: Option<Instant>,
    busy_until: Option<Instant>,
    /// The items of all workers at the last review, and those that this one had left after it.
    total: u64,
    left: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Mode {
    /// The shares are even, or this worker is one of those that lack the most.
    #[default]
    Even,
    /// Another worker has lacked items since this time.
    Uneven(Instant),
    /// This worker goes from `from` items to `to`. It picks them evenly among its polls, so that
    /// the other worker gets no burst. `credit` carries the fraction of an item.
    Shedding { from: u64, to: u64, credit: u64 },
}

/// What a worker does about uneven shares.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Gets,
    /// It gives away what it has above its share, and lets the others claim first.
    Gives {
        share: u64,
    },
}

/// Whether the claimer may send its next request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Gate {
    #[default]
    Open,
    /// The claimer has found nothing. The next item begins the balancing delay.
    Armed,
    ClosedUntil(Instant),
}

impl Balance {
    pub(crate) fn may_claim(&self) -> bool {
        self.next_wake().is_none()
    }

    pub(crate) fn next_wake(&self) -> Option<Instant> {
        let Gate::ClosedUntil(until) = self.gate else { return None };
        Some(until)
    }

    /// After the delay, the worker claims until nothing is left. So a backlog is not slowed down.
    pub(crate) fn tick(&mut self, claimer: &Claimer, is_asleep: impl Fn() -> bool, now: Instant) {
        self.gate = match self.gate {
            _ if self.mode == Mode::Even || claimer.has_non_blocking() => Gate::Open,
            _ if claimer.is_waiting() || is_asleep() => Gate::Armed,
            Gate::Armed => Gate::ClosedUntil(now + BALANCING_DELAY),
            Gate::ClosedUntil(until) if until <= now => Gate::Open,
            gate => gate,
        };
    }

    /// This process keeps no items any more.
    pub(crate) fn stop(&mut self, workers: &mut Workers) {
        *self = Self::default();
        workers.announce_keeping(Keeping::default());
        workers.note_lack(false);
    }

    /// Announces `own` if that is due. Returns the resting claims that this worker gives back now.
    pub(crate) fn review(&mut self, own: Keeping, core: &mut Core, now: Instant) -> Vec<u64> {
        let own = after_failures(own, core, now);
        self.announce(own, &mut core.workers, now);
        let others = core.workers.keepers().filter(|(name, it)| !core.is_own_name(name) && !it.is_busy);
        let mut all = BTreeMap::from_iter(others);
        let role = core.workers.own_name().and_then(|me| {
            all.insert(me, own);
            role_if_uneven(&Vec::from_iter(all.values().copied()), all.keys().position(|name| *name == me)?)
        });
        let share = if let Some(Role::Gives { share }) = role { Some(share) } else { None };
        let items = u64::from(own.items);
        let total = all.values().map(|worker| u64::from(worker.items)).sum();
        core.workers.note_lack(role == Some(Role::Gets));
        let margin = total / 32 + 1;
        let is_arriving = total > self.total + margin;
        self.total = total;
        self.mode = match (self.mode, share) {
            (_, None) => Mode::Even,
            (Mode::Even, _) => Mode::Uneven(now),
            (Mode::Uneven(_), _) if is_arriving => Mode::Uneven(now),
            (Mode::Uneven(since), Some(to)) if since + SETTLE <= now && items > to => {
                Mode::Shedding { from: items, to, credit: items - 1 }
            }
            (Mode::Shedding { to, .. }, _) if items <= to => Mode::Uneven(now),
            (mode, _) => mode,
        };
        // More items mean that the store or the other worker has not yet taken the last ones.
        let surplus = if items > self.left { Vec::new() } else { self.pick_surplus(items, core, now) };
        self.left = items - surplus.len() as u64;
        surplus
    }

    fn pick_surplus(&mut self, items: u64, core: &Core, now: Instant) -> Vec<u64> {
        let Mode::Shedding { from, to, credit } = &mut self.mode else { return Vec::new() };
        let surplus = if planted(Bug::KeptItemsNotShared) { 0 } else { items - *to };
        let is_picked = |_: &u64| {
            let sum = *credit + *from - *to;
            *credit = sum % *from;
            sum >= *from
        };
        core.held.due_by(now + REVIEW).filter(is_picked).take(usize::try_from(surplus).unwrap_or(0)).collect()
    }

    /// Each announcement is an event for all workers, so small changes wait.
    fn announce(&mut self, mut own: Keeping, workers: &mut Workers, now: Instant) {
        let announced = workers.keeping();
        if own.is_busy {
            self.busy_until = Some(now + BUSY_FOR);
        }
        own.is_busy = self.busy_until.is_some_and(|until| now < until);
        let is_large = (own.most, own.is_busy) != (announced.most, announced.is_busy)
            || own.items.abs_diff(announced.items) > announced.items / 32;
        if is_large || self.announced_at.is_none_or(|at| at + ANNOUNCE <= now) {
            workers.announce_keeping(own);
            self.announced_at = Some(now);
        }
    }
}

/// What a worker asks for in place of `own`, if its latest polls have failed.
fn after_failures(own: Keeping, core: &Core, now: Instant) -> Keeping {
    let Some(failed_at) = core.fitness.failed_in_a_row(FAILURES) else { return own };
    if now < failed_at + TRIAL_AFTER {
        return Keeping { is_busy: true, ..own };
    }
    let mut most = 0;
    let mut items = u64::from(own.items);
    for (_, other) in core.workers.keepers().filter(|(name, it)| !core.is_own_name(name) && !it.is_busy) {
        most += u64::from(other.most);
        items += u64::from(other.items);
    }
    let for_trial = (TRIAL_ITEMS + u64::from(own.items)).saturating_mul(most).div_ceil(items.max(1)).max(1);
    Keeping { most: u32::try_from(for_trial).unwrap_or(u32::MAX).min(own.most), ..own }
}

/// The role of the worker at index `own`, if the shares are uneven.
///
/// All workers use the order of their names. So they round alike, and the shares add up.
fn role_if_uneven(all: &[Keeping], own: usize) -> Option<Role> {
    let sum = |of: fn(&Keeping) -> u32| all.iter().map(|it| i128::from(of(it))).sum::<i128>();
    let items = sum(|it| it.items);
    let most = sum(|it| it.most).max(1);
    let mut before = 0;
    let share_and_lack = |worker: &Keeping| {
        let start = items * before / most;
        before += i128::from(worker.most);
        let share = items * before / most - start;
        (share, share - i128::from(worker.items))
    };
    let workers = Vec::from_iter(all.iter().map(share_and_lack));
    let is_uneven = workers.iter().any(|(share, lack)| lack.abs() > (share / 10).max(1));
    let worst = workers.iter().map(|(_, lack)| *lack).max()?;
    let (share, lack) = workers[own];
    if !is_uneven {
        return None;
    }
    let share = u64::try_from(share).ok()?;
    Some(if 2 * lack < worst { Role::Gives { share } } else { Role::Gets })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shares<const N: usize>(workers: [(u32, u32); N]) -> [Option<u64>; N] {
        let all = workers.map(|(items, most)| Keeping { most, items, is_busy: false });
        std::array::from_fn(|own| match role_if_uneven(&all, own)? {
            Role::Gives { share } => Some(share),
            Role::Gets => None,
        })
    }

    #[test]
    fn a_share_follows_the_limits_and_small_differences_move_nothing() {
        assert_eq!(shares([(900, 1_000), (0, 2_000)]), [Some(300), None]);
        assert_eq!(shares([(490, 1_000), (410, 1_000)]), [None; 2]);
        assert_eq!(shares([(1, u32::MAX), (0, u32::MAX)]), [None; 2]);
    }

    #[test]
    fn rounding_leaves_a_share_for_the_newcomer_and_a_lone_surplus_moves_too() {
        assert_eq!(
            shares([3, 3, 3, 3, 0].map(|items| (items, 9))),
            [Some(2), Some(2), Some(3), Some(2), None]
        );
        assert_eq!(shares([91, 91, 118].map(|items| (items, 999))), [None, None, Some(100)]);
    }
}
