//! Compares what handlers and callers see with what the store commits, in true time.
//!
//! The guide's exceptions apply. A claim does not count once its item was cancelled or removed, or
//! an administrator has ended its session. A rate counts anew after a rollback, if its window is
//! longer than the hold. A claim with a tolerance does not count once a rollback has lost that setting.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::{Arc, MutexGuard};
use std::time::Duration;

use ha_core::Grant;
use ha_core::backend::lock;
use ha_core::rate::Rate;
use ha_core::spi::{Operation, Revision, SessionId};
use ha_core::work_set::{AttemptEnd, Headers, Settings, Status};

use super::burst::Unstored;
use super::handlers::STREAMER;
use super::key_limits::KeyLimits;
use super::stored::{Items, Set, State, Stored};
use super::{BACK_OFF, Choices, FAILURES, Outcome, Pace, REMOVABLE, SCRATCH, WorkSets, headers_of, keys};
use crate::sim::counters::Counter;
use crate::sim::rules::{Rule, rules};
use crate::sim::world::cluster::{Cluster, Process, nanos};
use crate::sim::world::node::WALL_CLOCKS;
use crate::sim::world::store::server::CommitObserver;

rules! {
    /// No handler is polled after its claim has ended, and none begins during a shutdown (G248, G249).
    Q1 HANDLERS_HAVE_CLAIMS: Alone,
    /// While an item has a valid handler, the store has its claim (G193, G248, G254, G365).
    Q2 RUNNING_ITEMS_STAY: OneStore,
    /// A handler gets the payload and the headers that the item had at its claim, and not before
    /// the item is due (G254, G259).
    Q3 HANDLERS_GET_THEIR_ITEM: OneStore,
    /// An item becomes what its handler has returned, or fails at its deadline. Only an open item
    /// is completed or cancelled (G246, G256).
    Q4 OUTCOMES_ARE_STORED: Alone,
    /// After the faults, a handler is dropped within a second of its deadline or its cancellation
    /// (G248, G257).
    Q5 HANDLERS_ARE_DROPPED: Alone,
    /// Each answer of `replace`, `postpone`, `cancel` and `wait_for` was true during the call
    /// (G254, G256, G258).
    Q6 ANSWERS_WERE_TRUE: OneStore,
    /// No open item is deleted or loses its list. A dead letter is deleted only after the stored
    /// retention, or on request (G260, G261, G338).
    Q7 NO_ITEM_VANISHES: OneStore,
    /// A process has no more valid handlers than its concurrency (G247, G262).
    Q8 CONCURRENCY_HOLDS: OneStore,
    /// A claim plus the valid claims before it do not exceed the limit stored at its commit (G251,
    /// G253).
    Q9 LIMITS_HOLD: OneStore,
    /// No window has more attempts than the stored rate allows (G252, G253, G332).
    Q10 RATES_HOLD: OneStore,
    /// No window has more uses than the rate limit allows, and the callers of a process are served
    /// in order (G270 to G272, G333).
    Q11 RATE_LIMITS_HOLD: OneStore,
    /// In the end each item has ended, each call is answered, expired dead letters are gone, and
    /// the deleted work-set has no entry (G251, G258, G260, G261, G272).
    Q12 ALL_ENDS: Alone,
    /// A crash does not count against a prefetched item, unless it was a suspect. Under a limit, no
    /// prefetched claim starts (G335).
    Q13 PREFETCHING_IS_HARMLESS: OneStore,
    /// A process counts no death against a claim that it has made itself (G417).
    Q19 OUTAGES_COUNT_NOTHING: Alone,
    /// A process does not give back an item whose handler has finished with a valid claim (G418).
    Q20 RESULTS_ARE_KEPT: Alone,
    /// An item that is not claimed is completed only for the latest attempt that has begun (G418).
    Q21 LATE_RESULTS_ARE_DROPPED: OneStore,
}

/// How long it may take to drop a handler once the faults have ended.
const NOTICE: Duration = Duration::from_secs(1);
/// Stored times are rounded down to this.
const MILLISECOND: u64 = 1_000_000;
/// How much earlier a deadline passes on the fastest clock.
pub(super) const DRIFT: u64 = 5 * MILLISECOND;

/// It dereferences to its cluster.
#[derive(Clone, Debug)]
pub(super) struct Referee {
    cluster: Arc<Cluster>,
    workload: Arc<WorkSets>,
}

#[derive(Debug, Default)]
pub(super) struct Notes {
    /// The items of the main work-set after the last commit, and when one was last written.
    pub(super) items: Items,
    pub(super) written: u64,
    /// The history of each item's states.
    timelines: BTreeMap<String, Vec<Stored>>,
    /// All claims that the store has committed, by id and token.
    claims: BTreeMap<(String, u64), Claim>,
    /// The token of the latest handler of each item.
    latest: BTreeMap<String, u64>,
    /// The process of the commit that is being checked.
    committer: Option<Process>,
    /// The handlers that exist.
    handlers: BTreeMap<u64, Running>,
    /// The pending calls, each with its operation and its subject.
    calls: BTreeMap<u64, (Process, &'static str, String)>,
    /// The rate of the main work-set in the store.
    rate: Option<Rate>,
    /// The start times of attempts, for each period during which the stored rate was constant.
    periods: Vec<Vec<u64>>,
    /// The start time of each use of the rate limit.
    uses: Vec<u64>,
    /// For each process, the most recent caller that the rate limit has served, and when.
    served: BTreeMap<(usize, u64), (u64, u64)>,
    pub(super) rolled_back: Option<u64>,
    /// The work with a key that is in progress.
    pub(super) keyed: BTreeMap<u64, keys::Work>,
    pub(super) key_limits: KeyLimits,
    /// When a rollback has last left the store without a tolerance.
    intolerant_at: Option<u64>,
    /// The node of the latest handler of each item, and when that began.
    pub(super) polls: BTreeMap<String, (usize, u64)>,
    /// How many processes take the steps of [`kept`](super::kept).
    pub(super) trackers: usize,
    pub(super) unstored: Unstored,
}

#[derive(Debug)]
struct Claim {
    payload: u64,
    set: Set,
    /// The settings at its commit, until its first handler has ended. A worker can keep the item
    /// once a limit is lifted.
    settings: Settings,
    period: usize,
    committed: u64,
    claimant: Option<Process>,
    is_prefetched: bool,
    tolerance: Option<Duration>,
    /// When its item was cancelled or removed.
    cancelled: Option<u64>,
    /// Whether a rollback has undone that cancellation.
    is_restored: bool,
    /// What its handler has returned, and when.
    returned: Option<(Outcome, u64)>,
    /// Whether its grant was valid then.
    was_valid: bool,
    /// Whether its process was shutting down then.
    is_in_shutdown: bool,
    /// When its handler has to end.
    deadline: Option<u64>,
}

#[derive(Debug)]
struct Running {
    process: Process,
    claim: (String, u64),
    grant: Grant,
}

impl Deref for Referee {
    type Target = Cluster;

    fn deref(&self) -> &Cluster {
        &self.cluster
    }
}

impl Referee {
    pub(super) fn new(cluster: &Arc<Cluster>, workload: &Arc<WorkSets>) -> Self {
        Self { cluster: Arc::clone(cluster), workload: Arc::clone(workload) }
    }

    pub(super) fn choices(&self) -> &Choices {
        &self.workload.choices
    }

    pub(super) fn notes(&self) -> MutexGuard<'_, Notes> {
        lock(&self.workload.notes)
    }

    fn now(&self) -> u64 {
        self.world.now()
    }

    /// Whether the store shows each attempt and its outcome. It does not for an item that is kept.
    fn sees_attempts(&self, set: Set) -> bool {
        set == SCRATCH || self.choices().keep == 0
    }

    // The store -----------------------------------------------------------------------------------

    /// Records the changes of `set`. Changes caused by a rollback are not checked.
    fn read(&self, set: Set, is_rollback: bool) {
        let items = set.items(self);
        let settings = set.settings(self);
        let notes = &mut *self.notes();
        if set != SCRATCH {
            let is_forgotten = is_rollback && notes.rate.is_some_and(|rate| self.outlasts_hold(rate));
            if std::mem::replace(&mut notes.rate, settings.rate_limit) != notes.rate || is_forgotten {
                notes.periods.push(Vec::new());
            }
            if is_rollback && settings.outage_tolerance.is_none() {
                notes.intolerant_at = Some(self.now());
            }
            if self.choices().keys.is_some() {
                self.read_keys(&mut notes.key_limits, &notes.items, &items, is_rollback);
            }
        }
        let gone = Stored::default();
        for id in set.all_ids() {
            let after = items.get(&id).unwrap_or(&gone);
            let Some(before) = notes.timeline(&id).last().filter(|before| *before != after).cloned() else {
                continue;
            };
            if let State::Claimed { token } = after.state {
                // A kept item that moves to another list of its worker is no new claim.
                let is_move = matches!(before.state, State::Claimed { .. }) && !is_rollback;
                let terms = set.terms(self, token);
                let claim = Claim {
                    payload: after.payload,
                    set,
                    settings: if is_move { Settings::default() } else { settings },
                    period: notes.periods.len().saturating_sub(1),
                    committed: self.now(),
                    claimant: notes.committer.clone(),
                    is_prefetched: self.sees_attempts(set) && terms.is_prefetched,
                    tolerance: terms.tolerance,
                    cancelled: None,
                    is_restored: false,
                    returned: None,
                    was_valid: false,
                    is_in_shutdown: false,
                    deadline: None,
                };
                let claim = notes.claims.entry((id.clone(), token)).or_insert(claim);
                claim.is_restored = is_rollback;
            }
            if !is_rollback {
                self.check_change(&id, &before, after, settings);
                self.check_late_result(notes, &id, &before, after);
                self.check_end_of_claim(notes, &id, &before, after);
                self.check_queue(&id, &notes.items, &items);
                self.check_kept(&id, &before, after);
            }
            notes.timeline(&id).push(after.clone());
        }
        if set != SCRATCH && notes.items != items {
            notes.items = items;
            notes.written = self.now();
        }
    }

    fn outlasts_hold(&self, rate: Rate) -> bool {
        rate.span() >= self.plan.ttl
    }

    fn check_change(&self, id: &str, before: &Stored, after: &Stored, settings: Settings) {
        let latest_clock = self.now() + nanos(WALL_CLOCKS);
        let (holds, rule) = match (before.state, after.state) {
            (State::Waiting { due }, State::Claimed { .. }) => (due <= latest_clock, HANDLERS_GET_THEIR_ITEM),
            (State::Claimed { .. }, State::Waiting { .. }) => {
                (before.payload == after.payload, RUNNING_ITEMS_STAY)
            }
            (State::Waiting { .. } | State::Dead { .. }, State::Done) => return,
            (_, State::Done) => {
                (before.state == State::Claimed { token: after.payload }, OUTCOMES_ARE_STORED)
            }
            (_, State::Cancelled) => (before.is_open(), OUTCOMES_ARE_STORED),
            (_, State::Unlisted) => (false, NO_ITEM_VANISHES),
            (_, State::Gone) if self.choices().removes && !SCRATCH.has(id) => return,
            (State::Dead { at }, State::Gone) if id != REMOVABLE => {
                self.counters.add(Counter::DeadLetterExpired);
                (
                    settings.dead_retention.is_some_and(|time| at + nanos(time) <= latest_clock),
                    NO_ITEM_VANISHES,
                )
            }
            (_, State::Gone) => (!before.is_open(), NO_ITEM_VANISHES),
            _ => return,
        };
        self.require(
            holds,
            format_args!("{rule}: item {id} went from {before:?} to {after:?} under {settings:?}"),
        );
    }

    /// Checks a result that replaces the rescue of its item. The result is the token of its claim.
    fn check_late_result(&self, notes: &Notes, id: &str, before: &Stored, after: &Stored) {
        if after.state != State::Done || !matches!(before.state, State::Waiting { .. } | State::Dead { .. }) {
            return;
        }
        self.counters.add(Counter::RescueReplaced);
        let claim = notes.claims.get(&(id.to_owned(), after.payload));
        let is_latest = |claim: &Claim| {
            notes.latest.get(id) == Some(&after.payload) || notes.was_rolled_back_since(claim)
        };
        let has_result =
            |claim: &Claim| claim.was_valid && claim.cancelled.is_none_or(|_| notes.rolled_back.is_some());
        self.require(
            claim.is_some_and(|claim| is_latest(claim) && has_result(claim) && notes.is_committer_of(claim)),
            format_args!("{LATE_RESULTS_ARE_DROPPED}: item {id} was {before:?}, and is done for {claim:?}"),
        );
    }

    /// Checks how a process ends a claim of a session that it has outlived.
    fn check_outage(&self, id: &str, claim: &Claim, before: &Stored, after: &Stored) {
        let Some(attempt) = after.attempt_since(before) else { return };
        self.count_if(attempt.end == AttemptEnd::Outage, Counter::OutageExcused);
        self.require(
            attempt.end != AttemptEnd::Abandoned || attempt.node.is_some(),
            format_args!("{OUTAGES_COUNT_NOTHING}: the worker of item {id} has noted {attempt:?}"),
        );
        // Its rescuer, which names no node, comes first if the store keeps refusing the result.
        let is_given_back = attempt.end == AttemptEnd::Outage && attempt.node.is_some();
        let has_result = claim.was_valid && matches!(claim.returned, Some((Outcome::Complete, _)));
        self.require(
            !is_given_back || !has_result,
            format_args!("{RESULTS_ARE_KEPT}: item {id} was given back after {:?}", claim.returned),
        );
    }

    fn check_end_of_claim(&self, notes: &mut Notes, id: &str, before: &Stored, after: &Stored) {
        let State::Claimed { token } = before.state else { return };
        let key = (id.to_owned(), token);
        let is_held = self.valid(notes).any(|(running, _)| running.claim == key);
        let Some(claim) = notes.claims.get_mut(&key) else { return };
        if matches!(after.state, State::Cancelled | State::Gone) {
            self.count_if(is_held, Counter::CancelledWhileRunning);
            (claim.cancelled, claim.is_restored) = (Some(self.now()), false);
            return;
        }
        self.require(
            !is_held,
            format_args!("{RUNNING_ITEMS_STAY}: item {id} became {after:?} under the handler of {token}"),
        );
        self.count_if(after.state == State::Done, Counter::Completed);
        self.count_if(matches!(after.state, State::Dead { .. }), Counter::DeadLetter);
        let claim = &notes.claims[&key];
        if self.sees_attempts(claim.set) {
            self.check_outcome(id, claim, notes.was_rolled_back_since(claim), before, after);
        }
        if notes.is_committer_of(claim) {
            self.check_outage(id, claim, before, after);
        }
    }

    fn check_outcome(&self, id: &str, claim: &Claim, was_rolled_back: bool, before: &Stored, after: &Stored) {
        let is_overdue = claim.deadline.is_some_and(|at| at <= self.now() + DRIFT);
        let is_spared = claim.is_prefetched && !before.is_suspect();
        self.require(
            !is_spared || is_overdue || after.abandons <= before.abandons,
            format_args!("{PREFETCHING_IS_HARMLESS}: a death counts against the prefetched item {id}"),
        );
        if self.choices().pace == Pace::Polling {
            return;
        }
        let has_failed = after.failures == before.failures + 1;
        let is_as_returned = match (claim.returned, after.state) {
            (Some((Outcome::Complete, _)), State::Done) => true,
            (_, State::Done) => false,
            (Some((Outcome::Fail | Outcome::Panic, at)), State::Waiting { due }) if has_failed => {
                after.failures < FAILURES.into() && at + nanos(BACK_OFF) * 3 / 4 <= due + MILLISECOND
            }
            (Some((Outcome::Fail | Outcome::Panic, _)), State::Dead { .. }) if has_failed => {
                after.failures == u64::from(FAILURES)
            }
            // A handler that misses its deadline has failed.
            (_, state) if has_failed && is_overdue => match state {
                State::Waiting { due } => after.failures < FAILURES.into() && due > 0,
                _ => after.failures == u64::from(FAILURES),
            },
            _ if after.failures != before.failures => false,
            (Some((Outcome::Bury, _)), State::Dead { .. }) | (None, State::Waiting { .. }) => true,
            (Some((Outcome::Postpone(delay), at)), State::Waiting { due }) if due > 0 => {
                at + nanos(delay) <= due + MILLISECOND
            }
            // An error during a shutdown does not count as a failure.
            (Some((Outcome::Fail | Outcome::Panic, _)), State::Waiting { .. }) if claim.is_in_shutdown => {
                true
            }
            // The result came too late, or a rollback restored a claim that had ended.
            _ => {
                let is_noted = |end| matches!(end, AttemptEnd::Abandoned | AttemptEnd::Outage);
                let is_rescued = after.attempt_since(before).is_some_and(|attempt| is_noted(attempt.end))
                    || (is_spared && (after.is_survivor() || after.is_suspect()));
                is_rescued || was_rolled_back
            }
        };
        self.require(
            is_as_returned,
            format_args!(
                "{OUTCOMES_ARE_STORED}: item {id} went from {before:?} to {after:?} after {:?}",
                claim.returned
            ),
        );
    }

    pub(super) fn check_end(&self) {
        for set in [self.choices().set, SCRATCH] {
            let expires = set.settings(self).dead_retention.is_some();
            let items = set.items(self);
            for (id, item) in &items {
                let is_blocked = item.key.as_ref().is_some_and(|key| self.is_blocked(&items, key));
                let is_left =
                    (item.is_open() && !is_blocked) || (expires && matches!(item.state, State::Dead { .. }));
                self.require(!is_left, format_args!("{ALL_ENDS}: item {id} is still {item:?}"));
            }
        }
        self.check_queues_ended(&self.notes().items);
        let keys = SCRATCH.keys(self);
        self.require(keys.is_empty(), format_args!("{ALL_ENDS}: the deleted work-set still has {keys:?}"));
        let notes = self.notes();
        for (process, call, id) in notes.calls.values() {
            let key = notes.items.get(id).and_then(|item| item.key.as_ref());
            let may_wait =
                self.is_broken(process.index) || key.is_some_and(|key| self.is_blocked(&notes.items, key));
            self.require(may_wait, format_args!("{ALL_ENDS}: {} still waits for {call} {id}", process.name));
        }
    }

    // Handlers ------------------------------------------------------------------------------------

    /// The handlers to which mutual exclusion and the limits apply.
    fn valid<'a>(&'a self, notes: &'a Notes) -> impl Iterator<Item = (&'a Running, &'a Claim)> {
        let valid = notes.handlers.values().filter(|running| {
            running.grant.is_valid() && !self.is_excused(notes, &running.process, &running.claim)
        });
        let valid = valid.filter_map(|running| Some((running, notes.claims.get(&running.claim)?)));
        valid.filter(|(_, claim)| claim.cancelled.is_none())
    }

    /// Whether an exception lets others take the item of a `claim` of `process`, although it may be valid.
    pub(super) fn is_excused(&self, notes: &Notes, process: &Process, claim: &(String, u64)) -> bool {
        let tolerant = notes.claims.get(claim).filter(|claim| claim.tolerance.is_some());
        // Such a claim outlasts the excuse of its session. The old primary may have granted it.
        let since = tolerant.map(|claim| claim.committed.saturating_sub(nanos(self.plan.ttl * 3)));
        let latest = self.recorder.ousted_at(process).max(notes.intolerant_at);
        self.recorder.is_ousted(process, claim.1) || since.is_some_and(|since| latest >= Some(since))
    }

    /// Cuts off some workers whose claims have a tolerance, so that they cannot learn of a rollback.
    fn hide_lost_claims(&self) {
        let span = (self.plan.ttl * 4).min(self.until_healed());
        let notes = self.notes();
        for (running, claim) in self.valid(&notes) {
            let (id, token) = &running.claim;
            let is_lost = notes.items.get(id).is_none_or(|it| it.state != State::Claimed { token: *token });
            if is_lost && claim.tolerance.is_some() && token % 2 == 0 && !self.has_guests() && !span.is_zero()
            {
                self.cluster.cut_off(&running.process, span);
            }
        }
    }

    /// Checks the start of a handler. It counts as running until the returned value is dropped.
    pub(super) fn begin(&self, process: &Process, given: Given<'_>) -> Handler {
        let Given { set, id, payload, headers, grant } = given;
        let number = self.recorder.number();
        let token = grant.token().as_u64();
        let notes = &mut *self.notes();
        notes.polls.insert(id.to_owned(), (process.index, self.now()));
        notes.latest.insert(id.to_owned(), token);
        let key = (id.to_owned(), token);
        self.world.note(token ^ payload << 32);
        let claim = notes.claims.get(&key);
        self.require(
            claim.is_some_and(|claim| claim.payload == payload) && headers == headers_of(payload),
            format_args!("{HANDLERS_GET_THEIR_ITEM}: item {id} ran with {payload} and {headers:?}, but its claim is {claim:?}"),
        );
        let is_limited =
            |claim: &Claim| claim.settings.max_running.is_some() || claim.settings.rate_limit.is_some();
        self.require(
            !claim.is_some_and(|claim| claim.is_prefetched && is_limited(claim)),
            format_args!("{PREFETCHING_IS_HARMLESS}: item {id} was prefetched under a limit"),
        );
        if let Some((rate, period)) = claim.and_then(|it| Some((it.settings.rate_limit?, it.period))) {
            self.begin_use(&mut notes.periods[period], rate, RATES_HOLD);
        }
        let running = Running { process: process.clone(), claim: key.clone(), grant: grant.clone() };
        notes.handlers.insert(number, running);
        self.check_handlers(notes, process);
        self.check_claim(notes, &key);
        let deadline = if set == SCRATCH { None } else { self.choices().deadline(&self.plan) };
        let deadline = deadline.map(|span| self.now() + nanos(span));
        notes.claims.entry(key.clone()).and_modify(|claim| claim.deadline = deadline);
        Handler { referee: self.clone(), number, claim: key, grant, deadline }
    }

    /// Checks that the store has the claim of a handler that begins.
    fn check_claim(&self, notes: &Notes, key: &(String, u64)) {
        let state = notes.timelines.get(&key.0).and_then(|states| states.last()).map(|item| item.state);
        let counts = !self.may_lag(notes) && self.valid(notes).any(|(running, _)| running.claim == *key);
        self.require(
            !counts || state == Some(State::Claimed { token: key.1 }),
            format_args!("{RUNNING_ITEMS_STAY}: the handler of {key:?} begins while the item is {state:?}"),
        );
    }

    /// For a while after a failover, a process may read from the old primary.
    fn may_lag(&self, notes: &Notes) -> bool {
        notes.rolled_back.is_some_and(|at| self.now() < at + nanos(self.plan.ttl * 3))
    }

    fn check_handlers(&self, notes: &Notes, process: &Process) {
        let valid: Vec<_> = self.valid(notes).collect();
        let shown = || valid.iter().map(|(it, _)| (&it.process.name, &it.claim)).collect::<Vec<_>>();
        let own = valid.iter().filter(|(it, claim)| it.process.node == process.node && claim.set != SCRATCH);
        let drops_streams = process.index == STREAMER && self.choices().keep > 0;
        self.require(
            own.count() <= self.plan.callers || drops_streams,
            format_args!("{CONCURRENCY_HOLDS}: {} has too many handlers among {:?}", process.name, shown()),
        );
        for (running, claim) in &valid {
            let Some(most) = claim.settings.max_running.map(|most| most as usize) else { continue };
            let token = running.claim.1;
            let before = valid.iter().filter(|(it, of)| of.set == claim.set && it.claim.1 <= token).count();
            self.count_if(before == most, Counter::LimitReached);
            self.require(
                before <= most,
                format_args!(
                    "{LIMITS_HOLD}: claim {token} was made under a limit of {most}, among {:?}",
                    shown()
                ),
            );
        }
    }

    // Rates ---------------------------------------------------------------------------------------

    /// Adds a use that starts now to the `earlier` ones.
    fn begin_use(&self, earlier: &mut Vec<u64>, rate: Rate, rule: Rule) {
        let now = self.now();
        earlier.push(now);
        let within = &earlier[earlier.partition_point(|at| at + nanos(rate.span()) <= now)..];
        self.count_if(within.len() == rate.count() as usize, Counter::RateReached);
        self.require(
            within.len() <= rate.count() as usize,
            format_args!("{rule}: the rate is {rate}, but uses began at {within:?}"),
        );
    }

    /// Checks the `uses` that the rate limit granted to `call`.
    pub(super) fn acquired(&self, call: &Call, process: &Process, rate: Rate, uses: u32) {
        let (now, notes) = (self.now(), &mut *self.notes());
        // The response to a write that a rollback lost can still be in flight.
        let hold_ends = notes.rolled_back.map_or(0, |at| at + nanos(self.plan.ttl));
        if self.outlasts_hold(rate) {
            notes.uses.retain(|at| *at >= hold_ends);
        }
        (0..uses).for_each(|_| self.begin_use(&mut notes.uses, rate, RATE_LIMITS_HOLD));
        let (youngest, at) = notes.served.entry((process.index, process.incarnation)).or_default();
        if *youngest < call.number {
            (*youngest, *at) = (call.number, now);
        }
        self.require(
            *at == now,
            format_args!("{RATE_LIMITS_HOLD}: a later caller of {} was served at {at}", process.name),
        );
    }

    // Calls ---------------------------------------------------------------------------------------

    /// Records that `process` starts a call. It is pending until the returned value is dropped.
    pub(super) fn call(&self, process: &Process, operation: &'static str, id: &str) -> Call {
        let number = self.recorder.number();
        let notes = &mut *self.notes();
        notes.calls.insert(number, (process.clone(), operation, id.to_owned()));
        let first = if self.may_lag(notes) { 0 } else { notes.timeline(id).len() - 1 };
        Call { referee: self.clone(), number, operation, id: id.to_owned(), first }
    }
}

impl Notes {
    fn was_rolled_back_since(&self, claim: &Claim) -> bool {
        self.rolled_back.is_some_and(|at| at >= claim.committed)
    }

    /// Whether the process that has made `claim` commits now.
    fn is_committer_of(&self, claim: &Claim) -> bool {
        let identity = |process: &Process| (process.index, process.incarnation);
        claim.claimant.as_ref().map(identity) == self.committer.as_ref().map(identity)
    }

    fn timeline(&mut self, id: &str) -> &mut Vec<Stored> {
        self.timelines.entry(id.to_owned()).or_insert_with(|| vec![Stored::default()])
    }
}

/// The inputs of a handler.
pub(super) struct Given<'a> {
    pub(super) set: Set,
    pub(super) id: &'a str,
    pub(super) payload: u64,
    pub(super) headers: Headers,
    pub(super) grant: Grant,
}

/// A handler that has not been dropped.
pub(super) struct Handler {
    referee: Referee,
    number: u64,
    claim: (String, u64),
    grant: Grant,
    deadline: Option<u64>,
}

impl Handler {
    pub(super) fn is_polled(&self) {
        let Self { referee, claim, grant, .. } = self;
        referee.require(
            grant.is_valid(),
            format_args!(
                "{HANDLERS_HAVE_CLAIMS}: the handler of {claim:?} is polled, but is {:?}",
                grant.standing()
            ),
        );
    }

    pub(super) fn returns(self, outcome: Outcome) {
        let notes = &mut *self.referee.notes();
        if let Some(claim) = notes.claims.get_mut(&self.claim) {
            claim.is_in_shutdown =
                notes.handlers.get(&self.number).is_some_and(|it| it.process.stop.is_cancelled());
            claim.returned = Some((outcome, self.referee.now()));
            claim.was_valid = self.grant.is_valid();
        }
    }
}

impl Drop for Handler {
    fn drop(&mut self) {
        let (referee, notes) = (&self.referee, &mut *self.referee.notes());
        let running = notes.handlers.remove(&self.number);
        notes.claims.entry(self.claim.clone()).and_modify(|claim| claim.settings = Settings::default());
        referee.count_if(!self.grant.is_valid(), Counter::LostWhileHeld);
        if let Some(claim) = notes.claims.get(&self.claim)
            && let Some(tolerance) = claim.tolerance
            && referee.sees_attempts(claim.set)
            && running.is_some_and(|running| !referee.has_crashed(&running.process))
        {
            referee.check_outlasting(&self.grant, claim.committed, tolerance);
        }
        let cancelled =
            notes.claims.get(&self.claim).filter(|it| !it.is_restored).and_then(|it| it.cancelled);
        let Some(end) = cancelled.into_iter().chain(self.deadline).min() else { return };
        referee.require(
            referee.now() <= end.max(referee.calm_at()) + nanos(NOTICE),
            format_args!(
                "{HANDLERS_ARE_DROPPED}: the handler of {:?} had to end at {end}, and went on",
                self.claim
            ),
        );
    }
}

/// A call that has not been answered or dropped.
pub(super) struct Call {
    referee: Referee,
    number: u64,
    operation: &'static str,
    id: String,
    /// The position in the item's timeline at which the call began.
    first: usize,
}

impl Call {
    /// Whether the item was in `state` when the call began.
    pub(super) fn has_begun_in(&self, state: State) -> bool {
        self.referee.notes().timeline(&self.id)[self.first].state == state
    }

    /// Checks the answer that the item had `status`.
    pub(super) fn has_found(&self, status: Option<&Status>) {
        self.check(status, |states| states.iter().any(|state| state.is(status)));
    }

    /// Checks the answer that the item had `status`, and that the call made a change that
    /// `is_change` accepts.
    pub(super) fn has_changed(&self, status: Option<&Status>, is_change: impl Fn(&Stored, &Stored) -> bool) {
        self.check(status, |states| {
            states.windows(2).any(|it| it[0].is(status) && is_change(&it[0], &it[1]))
        });
    }

    fn check(&self, status: Option<&Status>, is_true: impl FnOnce(&[Stored]) -> bool) {
        let Self { referee, operation, id, first, .. } = self;
        let notes = &mut *referee.notes();
        let states = &notes.timeline(id)[*first..];
        let is_visible = SCRATCH.has(id) || referee.sees_attempts(referee.choices().set);
        referee.require(
            !is_visible || is_true(states),
            format_args!(
                "{ANSWERS_WERE_TRUE}: {operation} {id} has found {status:?}, but the item was {states:?}"
            ),
        );
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        self.referee.notes().calls.remove(&self.number);
    }
}

impl CommitObserver for Referee {
    fn committed(&self, session: &SessionId, operations: &[Operation], revision: Revision) {
        self.notes().unstored.committed(session, operations, revision);
        self.notes().committer = self.steps.process_of(session);
        for set in [self.choices().set, SCRATCH] {
            let concerns = |operation: &Operation| match operation.key().collection().segments() {
                [_, name, .., part] => {
                    name.as_str() == set.name && !["worker", "idle"].contains(&part.as_str())
                }
                _ => false,
            };
            if operations.iter().any(concerns) {
                self.read(set, false);
            }
        }
    }

    fn rolled_back(&self) {
        self.notes().rolled_back = Some(self.now());
        // A rollback can remove the claims of a worker.
        self.notes().unstored = Unstored::default();
        self.read(self.choices().set, true);
        self.read(SCRATCH, true);
        self.hide_lost_claims();
    }
}
