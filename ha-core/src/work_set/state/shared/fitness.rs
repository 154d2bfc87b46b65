//! Keeps a worker on which everything fails from using up the items of the others.
//!
//! A handler that cannot reach its database fails at once, so its worker would claim more items than
//! any healthy one. After [`STREAK`] attempts have failed in a row, the worker says in its entry that it is
//! *failing*. Workers whose attempts succeed answer that they are *serving*. While one of them does, the
//! failing worker is *held back*: it claims one item at a time, with growing pauses. Its first success
//! ends that.
//!
//! So a worker is slowed down only beside one that is known to do better. If all fail alike, or the
//! others are drained or idle, no worker serves.
//!
//! All workers wake when a failed item is due again, and the one whose clock is ahead wins each time. So
//! a worker also lets the others go first for delayed items, as soon as two attempts have failed in a row.

use std::time::Duration;

use super::workers::Workers;
use crate::defects::{Bug, planted};
use crate::log;
use crate::names::Name;
use crate::time::Instant;
use crate::visible::Visible;
use crate::work_set::record::Condition;

/// So many attempts fail in a row. Scattered errors hardly do that.
const STREAK: u32 = 10;
/// They are on at least so many different items, so that one bad item does not count.
const ITEMS: usize = 3;
/// How much later than the others a worker with failures claims a delayed item.
const HEAD_START: Duration = Duration::from_secs(1);
/// It does that for so long after a failure. Then a tracker asks for a trial, which it has to win.
pub(crate) const TRIAL_AFTER: Duration = Duration::from_secs(15);
const FIRST_PAUSE: Duration = Duration::from_millis(250);
const LONGEST_PAUSE: Duration = Duration::from_secs(10);
/// A worker says that it is failing for this long after a failure. It may get no further item.
const FAILING_FOR: Duration = Duration::from_secs(60);
/// A worker stops serving once it has neither wanted nor held an item for this long.
const IDLE_FOR: Duration = Duration::from_secs(10);
/// The share of failures is a moving average over about this many attempts.
const WINDOW: u32 = 16;
/// That share is counted in these parts.
const WHOLE: u32 = 1 << 16;

/// The outcomes of the attempts of this process, and what follows from them.
#[derive(Debug, Default)]
pub(crate) struct Fitness {
    /// The first different items that have failed since the last success.
    failed: Vec<Name>,
    /// How many attempts have, and when the latest one did.
    failures: u32,
    failed_at: Option<Instant>,
    failed_share: u32,
    condition: Condition,
    others: Others,
    /// The names of this process whose entries announce a condition.
    own_names: Vec<Name>,
    idle_since: Option<Instant>,
    /// The latest pause between two claims, and its end.
    pause: Duration,
    paused_until: Option<Instant>,
}

/// Whether some other worker announces each condition.
#[derive(Clone, Copy, Debug, Default)]
struct Others {
    fail: bool,
    serve: bool,
}

impl Fitness {
    pub(crate) fn on_success(&mut self, work_set: &Name) {
        self.failed_share -= self.failed_share / WINDOW;
        if self.failures == 0 {
            return;
        }
        if !self.pause.is_zero() {
            log::warn!(work_set = %Visible(work_set), "an attempt has succeeded, so this worker takes its share again");
        }
        self.failed.clear();
        self.failures = 0;
        self.failed_at = None;
        self.pause = Duration::ZERO;
        self.paused_until = None;
    }

    pub(crate) fn on_failure(&mut self, id: &Name, is_tracker: bool, now: Instant) {
        // A tracker gets too few trials for a streak, so the first that fails completes it.
        let is_trial = self.failed.len() == ITEMS && self.failed_at.is_some_and(|at| at + TRIAL_AFTER <= now);
        if is_tracker && is_trial {
            self.failures = self.failures.max(STREAK);
        }
        self.failed_share += (WHOLE - self.failed_share) / WINDOW;
        self.failures = self.failures.saturating_add(1);
        self.failed_at = Some(now);
        if self.failed.len() < ITEMS && !self.failed.contains(id) {
            self.failed.push(id.clone());
        }
    }

    /// Reads what the other workers announce. `is_own` tells the names of this process.
    pub(crate) fn on_workers_changed(&mut self, workers: &Workers, is_own: impl Fn(&Name) -> bool) {
        self.others = Others::default();
        self.own_names.clear();
        for (name, condition) in workers.conditions() {
            if is_own(name) {
                self.own_names.push(name.clone());
                continue;
            }
            self.others.fail |= condition == Condition::Failing;
            self.others.serve |= condition == Condition::Serving;
        }
    }

    /// Begins a pause, because a worker that is held back has claimed an item.
    pub(crate) fn on_claimed(&mut self, work_set: &Name, now: Instant) {
        if !self.is_held_back() {
            return;
        }
        if self.pause.is_zero() {
            log::warn!(
                work_set = %Visible(work_set),
                "all attempts of this worker fail, so it leaves most items to the others until one succeeds"
            );
        }
        self.pause = (self.pause * 2).clamp(FIRST_PAUSE, LONGEST_PAUSE);
        self.paused_until = Some(now + self.pause);
    }

    /// `is_working` says whether the process wants or holds items. It `takes_part` during a pause too, so
    /// that a failing worker is still held back when the work-set resumes.
    pub(crate) fn tick(&mut self, is_working: bool, takes_part: bool, now: Instant) {
        if !planted(Bug::WorkerNeverTried) {
            self.paused_until.take_if(|until| *until <= now);
        }
        self.idle_since = if is_working { None } else { self.idle_since.or(Some(now)) };
        let is_present = takes_part && self.idle_since.is_none_or(|since| now < since + IDLE_FOR);
        // Each change is an event for all workers, so a worker does not stop serving at the first errors.
        let serves = if self.condition == Condition::Serving {
            self.failed_share < WHOLE / 2
        } else {
            self.others.fail && is_working && self.failed_share < WHOLE / 4
        };
        let fails = self.has_streak() && self.failed_at.is_some_and(|at| now < at + FAILING_FOR);
        self.condition = if fails && takes_part {
            Condition::Failing
        } else if serves && is_present && !self.has_streak() {
            Condition::Serving
        } else {
            Condition::Unstated
        };
    }

    pub(crate) fn next_wake(&self) -> Option<Instant> {
        let of_condition = match self.condition {
            Condition::Failing => self.failed_at.map(|at| at + FAILING_FOR),
            Condition::Serving => self.idle_since.map(|since| since + IDLE_FOR),
            Condition::Unstated => None,
        };
        let of_pause = if planted(Bug::WorkerNeverTried) { None } else { self.paused_until };
        of_condition.into_iter().chain(of_pause).min()
    }

    /// What the worker entry should say.
    pub(crate) fn condition(&self) -> Condition {
        self.condition
    }

    pub(crate) fn own_names(&self) -> &[Name] {
        &self.own_names
    }

    /// When the latest attempt has failed, if at least `count` have in a row.
    pub(crate) fn failed_in_a_row(&self, count: u32) -> Option<Instant> {
        if self.failures >= count { self.failed_at } else { None }
    }

    fn has_streak(&self) -> bool {
        self.failures >= STREAK && self.failed.len() == ITEMS
    }

    /// Whether this process claims only one item at a time.
    pub(crate) fn is_held_back(&self) -> bool {
        let has_relief = self.others.serve || planted(Bug::AllWorkersHeldBack);
        self.has_streak() && has_relief && !planted(Bug::SickWorkerTakesAll)
    }

    /// For how long it leaves a delayed item that is due to the other `workers`.
    pub(crate) fn head_start(&self, workers: &Workers, now: Instant) -> Duration {
        let has_failures = self.failed_in_a_row(2).is_some_and(|at| now < at + TRIAL_AFTER);
        let all_fail = self.has_streak() && !self.others.serve;
        if has_failures
            && !all_fail
            && workers.claimers().nth(1).is_some()
            && !planted(Bug::SickWorkerWinsRetries)
        {
            HEAD_START
        } else {
            Duration::ZERO
        }
    }

    /// Whether it claims nothing for now.
    pub(crate) fn is_paused(&self) -> bool {
        self.paused_until.is_some() && self.is_held_back()
    }
}
