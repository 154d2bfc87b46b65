//! Keeps a worker on which everything fails, or a node whose workers keep crashing, from using up good items.
//!
//! A handler that cannot reach its database fails at once, so its worker would claim more items than
//! any healthy one. After a [`Streak`] of [`ERRORS`], the worker says in its entry that it is
//! *failing*. Workers whose attempts succeed answer that they are *serving*. While one of them does, the
//! failing worker is *held back*: it claims one item at a time, with growing pauses. Its first success
//! ends that. A restart does not.
//!
//! So a worker is slowed down only beside one that is known to do better. If all fail alike, or the
//! others are drained or idle, no worker serves.
//!
//! All workers wake when a failed item is due again, and the one whose clock is ahead wins each time. So
//! a worker also lets the others go first for delayed items, as soon as two attempts have failed in a row.
//!
//! # Crashes
//!
//! A worker announces how many [crashes](super::crashes) its node has had, and the others answer as
//! above. Beside one that serves and has fewer, it takes no [suspect](super::held). So the last
//! attempts at an item go to the nodes with the fewest crashes, and an item that kills each worker
//! still gets all of its attempts. After a streak of [`CRASHES`] the worker is also held back.

use std::time::Duration;

use super::crashes::{Crash, REMEMBERED};
use super::txn::millis;
use super::workers::Workers;
use crate::defects::{Bug, planted};
use crate::engine::{Context, Output};
use crate::log;
use crate::names::Name;
use crate::streak::{Memo, Rule, Streak};
use crate::time::Instant;
use crate::visible::Visible;
use crate::work_set::record::Condition;
use crate::work_set::state::{Delivery, Outputs};

/// Scattered errors hardly make such a streak, and one bad item does not.
const ERRORS: Rule = Rule {
    failures: 10,
    subjects: 3,
    first_pause: Duration::from_millis(250),
    longest_pause: Duration::from_secs(10),
};
const CRASHES: Rule = Rule {
    failures: 3,
    subjects: 2,
    first_pause: Duration::from_secs(1),
    longest_pause: Duration::from_secs(15),
};
/// The store does not know what has succeeded between two crashes. So those of this time count as a streak.
const CRASHES_WITHIN: Duration = Duration::from_secs(10 * 60);
/// How long the other workers have to answer that they serve, once a worker has learned of a crash.
const ANSWER_TIME: Duration = Duration::from_secs(1);
/// How much later than the others a worker with failures claims a delayed item.
const DELAY_AFTER_FAILURES: Duration = Duration::from_secs(1);
/// It does that for so long after a failure. Then a tracker asks for a trial, which it has to win.
pub(crate) const TRIAL_AFTER: Duration = Duration::from_secs(15);
/// A worker says that it is failing for this long after a failure. It may get no further item.
const FAILING_FOR: Duration = Duration::from_secs(60);
/// A stored streak expires, so a worker that stays held back stores it again.
const REMEMBER_EVERY: Duration = Duration::from_secs(60 * 60);
/// A worker stops serving once it has neither wanted nor held an item for this long.
const IDLE_FOR: Duration = Duration::from_secs(10);
/// The share of failures is a moving average over about this many attempts.
const WINDOW: u32 = 16;
/// That share is counted in these parts.
const WHOLE: u32 = 1 << 16;

/// The outcomes of the attempts of this process, and what follows from them.
#[derive(Debug)]
pub(crate) struct Fitness {
    errors: Streak<Name>,
    /// When they were last stored for the next process of this node.
    remembered_at: Option<Instant>,
    failed_share: u32,
    crashes: Crashes,
    condition: Condition,
    others: Others,
    /// The names of this process whose entries announce a condition.
    own_names: Vec<Name>,
    idle_since: Option<Instant>,
}

/// The crashes of the earlier processes of this node.
#[derive(Debug)]
struct Crashes {
    /// The latest first.
    known: Vec<Crash>,
    /// When they no longer count.
    forgotten_at: Option<Instant>,
    /// The recent ones, unless an attempt of this process has succeeded.
    streak: Streak<u32>,
    has_succeeded: bool,
    /// Until then the other workers may not have answered.
    unanswered_until: Option<Instant>,
}

/// What the other workers announce.
#[derive(Clone, Copy, Debug, Default)]
struct Others {
    claim: bool,
    /// Whether one of them fails, or has had crashes.
    need_relief: bool,
    /// The fewest crashes among those that serve; `None` if none does.
    serve_with_crashes: Option<u32>,
}

impl Default for Fitness {
    fn default() -> Self {
        let crashes = Crashes {
            known: Vec::new(),
            forgotten_at: None,
            streak: Streak::new(CRASHES),
            has_succeeded: false,
            unanswered_until: None,
        };
        Self {
            errors: Streak::new(ERRORS),
            remembered_at: None,
            failed_share: 0,
            crashes,
            condition: Condition::Unstated,
            others: Others::default(),
            own_names: Vec::new(),
            idle_since: None,
        }
    }
}

impl Fitness {
    pub(crate) fn on_success(&mut self, work_set: &Name) {
        self.failed_share -= self.failed_share / WINDOW;
        self.crashes.has_succeeded = true;
        self.crashes.streak.on_success();
        if self.errors.on_success() {
            log::warn!(work_set = %Visible(work_set), "an attempt has succeeded, so this worker takes its share again");
        }
    }

    pub(crate) fn on_failure(&mut self, id: &Name, is_tracker: bool, now: Instant) {
        // A tracker gets too few trials for a streak, so the first that fails completes it.
        let is_trial = self.errors.failed_at(1).is_some_and(|at| at + TRIAL_AFTER <= now);
        if is_tracker && is_trial && self.errors.has_enough_subjects() {
            self.errors.round_up();
        }
        self.failed_share += (WHOLE - self.failed_share) / WINDOW;
        self.errors.on_failure(id, now);
    }

    /// Continues the streak of an earlier process of this node, unless this one has succeeded.
    pub(crate) fn on_recalled(&mut self, memo: &Memo, now: Instant) {
        self.remembered_at = Some(now);
        if !self.crashes.has_succeeded {
            self.errors = Streak::resumed(ERRORS, memo, now);
        }
    }

    /// Stores the streak while it holds this worker back, and deletes it after a success.
    pub(crate) fn remember(&mut self, now: Instant, out: &mut Outputs) {
        if !self.errors.is_complete() {
            if self.remembered_at.take().is_some() {
                out.push(Output::Deliver(Delivery::Remember(None)));
            }
        } else if self.errors.has_paused() && self.remembered_at.is_none_or(|at| at + REMEMBER_EVERY <= now) {
            self.remembered_at = Some(now);
            out.push(Output::Deliver(Delivery::Remember(Some(self.errors.memo("", "")))));
        }
    }

    /// Takes the crashes of the earlier processes of this node, the latest first.
    pub(crate) fn on_crashes_read(&mut self, mut known: Vec<Crash>, work_set: &Name, context: &Context<'_>) {
        let wall = millis(context.wall);
        known.retain(|crash| crash.age(wall) < REMEMBERED && !planted(Bug::CrashesForgotten));
        let crashes = &mut self.crashes;
        if known == crashes.known {
            return;
        }
        crashes.forgotten_at = known.first().map(|latest| context.now + (REMEMBERED - latest.age(wall)));
        crashes.unanswered_until = known.first().map(|_| context.now + ANSWER_TIME);
        crashes.streak = Streak::new(CRASHES);
        for crash in
            known.iter().rev().filter(|crash| crash.age(wall) < CRASHES_WITHIN && !crashes.has_succeeded)
        {
            let at = context.now - crash.age(wall);
            crashes.streak.on_failure(&crash.item, at);
            if crashes.streak.is_complete() {
                crashes.streak.pause(at);
            }
        }
        if crashes.streak.is_complete() {
            log::warn!(
                work_set = %Visible(work_set), crashes = known.len(),
                "the workers of this node keep crashing, so this one leaves most items to others until one succeeds"
            );
        }
        crashes.known = known;
    }

    /// Reads what the other workers announce. `is_own` tells the names of this process.
    pub(crate) fn on_workers_changed(&mut self, workers: &Workers, is_own: impl Fn(&Name) -> bool) {
        self.others = Others::default();
        self.own_names.clear();
        for (name, worker) in workers.all() {
            if is_own(name) {
                if worker.condition != Condition::Unstated || worker.crashes > 0 {
                    self.own_names.push(name.clone());
                }
                continue;
            }
            self.others.claim |= worker.claims;
            self.others.need_relief |= worker.condition == Condition::Failing || worker.crashes > 0;
            if worker.condition == Condition::Serving {
                let fewest = self.others.serve_with_crashes.get_or_insert(worker.crashes);
                *fewest = worker.crashes.min(*fewest);
            }
        }
    }

    /// Begins a pause, because a worker that is held back has claimed an item.
    pub(crate) fn on_claimed(&mut self, work_set: &Name, now: Instant) {
        if self.is_held_back_by_crashes() {
            self.crashes.streak.pause(now);
        }
        if !self.is_held_back_by_errors() {
            return;
        }
        if !self.errors.has_paused() {
            log::warn!(
                work_set = %Visible(work_set),
                "all attempts of this worker fail, so it leaves most items to the others until one succeeds"
            );
        }
        self.errors.pause(now);
    }

    /// `is_working` says whether the process wants or holds items. It `takes_part` during a pause too, so
    /// that a failing worker is still held back when the work-set resumes.
    pub(crate) fn tick(&mut self, is_working: bool, takes_part: bool, now: Instant) {
        if !planted(Bug::WorkerNeverTried) {
            self.errors.tick(now);
        }
        self.crashes.tick(now);
        self.idle_since = if is_working { None } else { self.idle_since.or(Some(now)) };
        let is_present = takes_part && self.idle_since.is_none_or(|since| now < since + IDLE_FOR);
        // Each change is an event for all workers, so a worker does not stop serving at the first errors.
        let serves = if self.condition == Condition::Serving {
            self.failed_share < WHOLE / 2
        } else {
            self.others.need_relief && is_working && self.failed_share < WHOLE / 4
        };
        let fails =
            self.failing_until().is_some_and(|until| now < until) || self.crashes.streak.is_complete();
        self.condition = if fails && takes_part {
            Condition::Failing
        } else if serves && is_present && !self.errors.is_complete() {
            Condition::Serving
        } else {
            Condition::Unstated
        };
    }

    fn failing_until(&self) -> Option<Instant> {
        if self.errors.is_complete() { self.errors.failed_at(1).map(|at| at + FAILING_FOR) } else { None }
    }

    pub(crate) fn next_wake(&self) -> Option<Instant> {
        let of_condition = match self.condition {
            // A streak of crashes has its own end.
            Condition::Failing if self.crashes.streak.is_complete() => None,
            Condition::Failing => self.failing_until(),
            Condition::Serving => self.idle_since.map(|since| since + IDLE_FOR),
            Condition::Unstated => None,
        };
        let of_pause = if planted(Bug::WorkerNeverTried) { None } else { self.errors.paused_until() };
        [of_condition, of_pause, self.crashes.next_wake()].into_iter().flatten().min()
    }

    /// What the worker entry should say.
    pub(crate) fn condition(&self) -> Condition {
        self.condition
    }

    pub(crate) fn crashes(&self) -> u32 {
        u32::try_from(self.crashes.known.len()).unwrap_or(u32::MAX)
    }

    pub(crate) fn own_names(&self) -> &[Name] {
        &self.own_names
    }

    /// When the latest attempt has failed, if at least `count` have in a row.
    pub(crate) fn failed_in_a_row(&self, count: u32) -> Option<Instant> {
        self.errors.failed_at(count)
    }

    /// Whether this process leaves suspects to a worker whose node has crashed less often.
    pub(crate) fn leaves_suspects(&self) -> bool {
        let may_be_one = self.others.claim && self.crashes.unanswered_until.is_some();
        may_be_one || self.others.serve_with_crashes.is_some_and(|fewest| fewest < self.crashes())
    }

    /// Whether this process claims only one item at a time.
    pub(crate) fn is_held_back(&self) -> bool {
        self.is_held_back_by_errors() || self.is_held_back_by_crashes()
    }

    fn is_held_back_by_errors(&self) -> bool {
        let has_relief = self.others.serve_with_crashes.is_some() || planted(Bug::AllWorkersHeldBack);
        self.errors.is_complete() && has_relief && !planted(Bug::SickWorkerTakesAll)
    }

    fn is_held_back_by_crashes(&self) -> bool {
        self.crashes.streak.is_complete() && self.leaves_suspects()
    }

    /// For how long it leaves a delayed item that is due to the other `workers`.
    pub(crate) fn claim_delay(&self, workers: &Workers, now: Instant) -> Duration {
        let has_failures = self.failed_in_a_row(2).is_some_and(|at| now < at + TRIAL_AFTER);
        let all_fail = self.errors.is_complete() && self.others.serve_with_crashes.is_none();
        if has_failures
            && !all_fail
            && workers.claimers().nth(1).is_some()
            && !planted(Bug::SickWorkerWinsRetries)
        {
            DELAY_AFTER_FAILURES
        } else {
            Duration::ZERO
        }
    }

    /// Whether it claims nothing for now.
    pub(crate) fn is_paused(&self) -> bool {
        (self.errors.paused_until().is_some() && self.is_held_back_by_errors())
            || (self.crashes.streak.paused_until().is_some() && self.is_held_back_by_crashes())
    }
}

impl Crashes {
    fn streak_ends(&self) -> Option<Instant> {
        self.streak.failed_at(1).map(|at| at + CRASHES_WITHIN)
    }

    fn tick(&mut self, now: Instant) {
        self.streak.tick(now);
        self.unanswered_until.take_if(|until| *until <= now);
        if self.streak_ends().is_some_and(|end| end <= now) {
            self.streak = Streak::new(CRASHES);
        }
        if self.forgotten_at.take_if(|at| *at <= now).is_some() {
            self.known.clear();
        }
    }

    fn next_wake(&self) -> Option<Instant> {
        let timers =
            [self.streak.paused_until(), self.unanswered_until, self.streak_ends(), self.forgotten_at];
        timers.into_iter().flatten().min()
    }
}
