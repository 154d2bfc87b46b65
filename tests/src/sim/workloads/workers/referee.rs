//! Compares what handlers and callers see with what the store commits, in true time.
//!
//! | id | what must hold | from |
//! |---|---|---|
//! | Q1 | no handler is polled after its claim has ended, and none begins during a shutdown | G248, G249 |
//! | Q2 | an item has at most one valid handler, and is not given back or replaced while that runs | G193, G248, G254 |
//! | Q3 | a handler gets the payload and the headers that the item had at its claim, and not before the item is due | G254, G259 |
//! | Q4 | an item becomes what its handler has returned, or fails at its deadline; only an open item is completed or cancelled | G246, G256 |
//! | Q5 | after the faults, a handler is dropped within a second of its deadline or its cancellation | G248, G257 |
//! | Q6 | each answer of `replace`, `postpone`, `cancel` and `wait_for` was true during the call | G254, G256, G258 |
//! | Q7 | no open item is deleted or loses its list; a dead letter is deleted only after the stored retention, or on request | G260, G261, G338 |
//! | Q8 | a process has no more valid handlers than its concurrency | G247, G262 |
//! | Q9 | a claim plus the valid claims before it do not exceed the limit stored at its commit | G251, G253 |
//! | Q10 | no window has more attempts than the stored rate allows | G252, G253, G332 |
//! | Q11 | no window has more uses than the rate limit allows, and the callers of a process are served in order | G270, G271, G272, G333 |
//! | Q12 | in the end each item has ended, each call is answered, expired dead letters are gone, and the deleted work-set has no entry | G251, G258, G260, G261, G272 |
//! | Q13 | a crash does not count against a prefetched item, unless it was a suspect; under a limit, no prefetched claim starts | G335 |
//!
//! The guide's exceptions apply. Q2 and Q9 do not count a claim whose item was cancelled, or whose
//! session an administrator has ended. Q10 and Q11 restart their counts after a rollback, if their
//! window is longer than the hold.

use std::collections::BTreeMap;
use std::fmt::Arguments;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use ha_core::Grant;
use ha_core::rate::Rate;
use ha_core::spi::{Operation, Revision, SessionId};
use ha_core::work_set::{Headers, Settings, Status};

use super::stored::{Set, State, Stored};
use super::{BACK_OFF, FAILURES, MAILS, Outcome, REMOVABLE, RETRY_AFTER, SCRATCH, headers_of};
use crate::sim::counters::Counter;
use crate::sim::world::cluster::{Cluster, Process, nanos};
use crate::sim::world::node::WALL_CLOCKS;
use crate::sim::world::store::server::CommitObserver;

/// How long it may take to drop a handler once the faults have ended.
const NOTICE: Duration = Duration::from_secs(1);
/// Stored times are rounded down to this.
const MILLISECOND: u64 = 1_000_000;
/// How much earlier a deadline passes on the fastest clock.
const DRIFT: u64 = 5 * MILLISECOND;

#[derive(Clone, Debug)]
pub(super) struct Referee {
    cluster: Arc<Cluster>,
    notes: Arc<Mutex<Notes>>,
}

#[derive(Debug, Default)]
pub(super) struct Notes {
    /// The history of each item's states.
    timelines: BTreeMap<&'static str, Vec<Stored>>,
    /// All claims that the store has committed, by id and token.
    claims: BTreeMap<(String, u64), Claim>,
    /// The handlers that exist.
    handlers: BTreeMap<u64, Running>,
    /// The pending calls.
    calls: BTreeMap<u64, (Process, String)>,
    /// The rate of [`MAILS`] in the store.
    rate: Option<Rate>,
    /// The start times of attempts, for each period during which the stored rate was constant.
    periods: Vec<Vec<u64>>,
    /// The start time of each use of the rate limit.
    uses: Vec<u64>,
    /// For each process, the most recent caller that the rate limit has served, and when.
    served: BTreeMap<(usize, u64), (u64, u64)>,
    rolled_back: Option<u64>,
}

#[derive(Debug)]
struct Claim {
    payload: u64,
    set: Set,
    /// The settings at its commit.
    settings: Settings,
    period: usize,
    committed: u64,
    is_prefetched: bool,
    /// When its item was cancelled.
    cancelled: Option<u64>,
    /// Whether a rollback has undone that cancellation.
    is_restored: bool,
    /// What its handler has returned, and when.
    returned: Option<(Outcome, u64)>,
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

impl Referee {
    pub(super) fn new(cluster: Arc<Cluster>, notes: Arc<Mutex<Notes>>) -> Self {
        Self { cluster, notes }
    }

    /// Observes the commits of the store, and checks the final state of the run.
    pub(super) fn start(&self) {
        let Self { cluster, notes } = self.clone();
        cluster.server.watch_commits(Observer(Arc::downgrade(&cluster), notes));
        let (referee, end) = (self.clone(), cluster.world.sleep_until(cluster.end() - 1));
        let judge = async move {
            end.await;
            referee.check_end();
        };
        cluster.world.spawn(cluster.nemesis, Box::pin(judge));
    }

    /// The instant after which no fault or slow message remains.
    pub(super) fn calm(&self) -> u64 {
        let plan = &self.cluster.plan;
        self.cluster.recorder.start() + nanos(plan.safety + plan.conditions.slow_max.max(plan.ttl * 3))
    }

    pub(super) fn require(&self, holds: bool, otherwise: Arguments<'_>) {
        if !holds {
            self.cluster.recorder.violation(format!("{otherwise}, at {}", self.now()));
        }
    }

    fn now(&self) -> u64 {
        self.cluster.world.now()
    }

    fn notes(&self) -> MutexGuard<'_, Notes> {
        self.notes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn count_if(&self, has_happened: bool, counter: Counter) {
        if has_happened {
            self.cluster.counters.add(counter);
        }
    }

    // The store -----------------------------------------------------------------------------------

    /// Records the changes of `set`. Changes caused by a rollback are not checked.
    fn read(&self, set: Set, is_rollback: bool) {
        let (mut items, settings) = (set.items(&self.cluster), set.settings(&self.cluster));
        let notes = &mut *self.notes();
        if set == MAILS {
            let is_forgotten = is_rollback && notes.rate.is_some_and(|rate| self.outlasts_hold(rate));
            if std::mem::replace(&mut notes.rate, settings.rate_limit) != notes.rate || is_forgotten {
                notes.periods.push(Vec::new());
            }
        }
        for &id in set.ids {
            let (before, after) = (notes.timeline(id).last().cloned(), items.remove(id).unwrap_or_default());
            let Some(before) = before.filter(|before| *before != after) else { continue };
            if let State::Claimed { token } = after.state {
                let claim = Claim {
                    payload: after.payload,
                    set,
                    settings,
                    period: notes.periods.len().saturating_sub(1),
                    committed: self.now(),
                    is_prefetched: set.is_prefetched(&self.cluster, token),
                    cancelled: None,
                    is_restored: false,
                    returned: None,
                    is_in_shutdown: false,
                    deadline: None,
                };
                notes.claims.entry((id.into(), token)).or_insert(claim).is_restored = is_rollback;
            }
            if !is_rollback {
                self.check_change(id, &before, &after, settings);
                self.check_end_of_claim(notes, id, &before, &after);
            }
            notes.timeline(id).push(after);
        }
    }

    fn outlasts_hold(&self, rate: Rate) -> bool {
        rate.span() >= self.cluster.plan.ttl
    }

    fn check_change(&self, id: &str, before: &Stored, after: &Stored, settings: Settings) {
        let latest_clock = self.now() + nanos(WALL_CLOCKS);
        let (holds, invariant) = match (before.state, after.state) {
            (State::Waiting { due }, State::Claimed { .. }) => (due <= latest_clock, "Q3"),
            (State::Claimed { .. }, State::Waiting { .. }) => (before.payload == after.payload, "Q2"),
            (_, State::Done) => (before.state == State::Claimed { token: after.payload }, "Q4"),
            (_, State::Cancelled) => (before.is_open(), "Q4"),
            (_, State::Unlisted) => (false, "Q7"),
            (State::Dead { at }, State::Gone) if id != REMOVABLE => {
                self.cluster.counters.add(Counter::DeadLetterExpired);
                (settings.dead_retention.is_some_and(|time| at + nanos(time) <= latest_clock), "Q7")
            }
            (_, State::Gone) => (!before.is_open(), "Q7"),
            _ => return,
        };
        self.require(
            holds,
            format_args!("{invariant}: item {id} went from {before:?} to {after:?} under {settings:?}"),
        );
    }

    fn check_end_of_claim(&self, notes: &mut Notes, id: &str, before: &Stored, after: &Stored) {
        let State::Claimed { token } = before.state else { return };
        let key = (id.to_owned(), token);
        let is_held = self.valid(notes).any(|(running, _)| running.claim == key);
        let Some(claim) = notes.claims.get_mut(&key) else { return };
        if after.state == State::Cancelled {
            self.count_if(is_held, Counter::CancelledWhileRunning);
            (claim.cancelled, claim.is_restored) = (Some(self.now()), false);
            return;
        }
        self.require(!is_held, format_args!("Q2: item {id} became {after:?} under the handler of {token}"));
        self.count_if(after.state == State::Done, Counter::Completed);
        self.count_if(matches!(after.state, State::Dead { .. }), Counter::DeadLetter);
        let is_overdue = claim.deadline.is_some_and(|at| at <= self.now() + DRIFT);
        let is_spared = claim.is_prefetched && !before.is_suspect();
        self.require(
            !is_spared || is_overdue || after.abandons == before.abandons,
            format_args!("Q13: a death counts against the prefetched item {id}"),
        );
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
            (Some((Outcome::Postpone, at)), State::Waiting { due }) if due > 0 => {
                at + nanos(RETRY_AFTER) <= due + MILLISECOND
            }
            // An error during a shutdown does not count as a failure.
            (Some((Outcome::Fail | Outcome::Panic, _)), State::Waiting { .. }) if claim.is_in_shutdown => {
                true
            }
            // The result came too late, or a rollback restored a claim that had ended.
            _ => {
                let is_rescued = after.abandons > before.abandons
                    || (is_spared && (after.is_survivor() || after.is_suspect()));
                is_rescued || notes.rolled_back.is_some_and(|at| at >= claim.committed)
            }
        };
        self.require(
            is_as_returned,
            format_args!("Q4: item {id} went from {before:?} to {after:?} after {:?}", claim.returned),
        );
    }

    fn check_end(&self) {
        for set in [MAILS, SCRATCH] {
            let expires = set.settings(&self.cluster).dead_retention.is_some();
            for (id, item) in set.items(&self.cluster) {
                let is_left = item.is_open() || (expires && matches!(item.state, State::Dead { .. }));
                self.require(!is_left, format_args!("Q12: item {id} is still {item:?}"));
            }
        }
        let keys = SCRATCH.keys(&self.cluster);
        self.require(keys.is_empty(), format_args!("Q12: the deleted work-set still has {keys:?}"));
        let broken = *self.cluster.broken.lock().unwrap_or_else(PoisonError::into_inner);
        for (process, call) in self.notes().calls.values() {
            let name = &process.name;
            self.require(broken == Some(process.index), format_args!("Q12: {name} still waits for {call}"));
        }
    }

    // Handlers ------------------------------------------------------------------------------------

    /// The handlers to which mutual exclusion and the limits apply.
    fn valid<'a>(&'a self, notes: &'a Notes) -> impl Iterator<Item = (&'a Running, &'a Claim)> {
        let valid = notes.handlers.values().filter(|running| {
            running.grant.is_valid() && !self.cluster.recorder.is_ousted(&running.process, running.claim.1)
        });
        let valid = valid.filter_map(|running| Some((running, notes.claims.get(&running.claim)?)));
        valid.filter(|(_, claim)| claim.cancelled.is_none())
    }

    /// Checks the start of a handler. It counts as running until the returned value is dropped.
    pub(super) fn begin(&self, process: &Process, given: Given<'_>) -> Handler {
        let Given { id, payload, headers, grant, deadline } = given;
        let (number, token, notes) =
            (self.cluster.recorder.number(), grant.token().as_u64(), &mut *self.notes());
        let key = (id.to_owned(), token);
        self.cluster.world.note(token ^ payload << 32);
        let claim = notes.claims.get(&key);
        self.require(
            claim.is_some_and(|claim| claim.payload == payload) && headers == headers_of(payload),
            format_args!("Q3: item {id} ran with {payload} and {headers:?}, but its claim is {claim:?}"),
        );
        let is_limited =
            |claim: &Claim| claim.settings.max_running.is_some() || claim.settings.rate_limit.is_some();
        self.require(
            !claim.is_some_and(|claim| claim.is_prefetched && is_limited(claim)),
            format_args!("Q13: item {id} was prefetched under a limit"),
        );
        if let Some((rate, period)) = claim.and_then(|it| Some((it.settings.rate_limit?, it.period))) {
            self.begin_use(&mut notes.periods[period], rate, "Q10");
        }
        let running = Running { process: process.clone(), claim: key.clone(), grant: grant.clone() };
        notes.handlers.insert(number, running);
        self.check_handlers(notes, process, id);
        let deadline = deadline.map(|span| self.now() + nanos(span));
        notes.claims.entry(key.clone()).and_modify(|claim| claim.deadline = deadline);
        Handler { referee: self.clone(), number, claim: key, grant, deadline }
    }

    fn check_handlers(&self, notes: &Notes, process: &Process, id: &str) {
        let valid: Vec<_> = self.valid(notes).collect();
        let shown = || valid.iter().map(|(it, _)| (&it.process.name, &it.claim)).collect::<Vec<_>>();
        let of_item = valid.iter().filter(|(running, _)| running.claim.0 == id).count();
        self.require(of_item <= 1, format_args!("Q2: item {id} has two handlers among {:?}", shown()));
        let own = valid.iter().filter(|(it, claim)| it.process.node == process.node && claim.set == MAILS);
        self.require(
            own.count() <= self.cluster.plan.callers,
            format_args!("Q8: {} has too many handlers among {:?}", process.name, shown()),
        );
        for (running, claim) in &valid {
            let Some(most) = claim.settings.max_running.map(|most| most as usize) else { continue };
            let token = running.claim.1;
            let before = valid.iter().filter(|(it, of)| of.set == claim.set && it.claim.1 <= token).count();
            self.count_if(before == most, Counter::LimitReached);
            self.require(
                before <= most,
                format_args!("Q9: claim {token} was made under a limit of {most}, among {:?}", shown()),
            );
        }
    }

    // Rates ---------------------------------------------------------------------------------------

    /// Adds a use that starts now to the `earlier` ones.
    fn begin_use(&self, earlier: &mut Vec<u64>, rate: Rate, invariant: &str) {
        let now = self.now();
        earlier.push(now);
        let within = &earlier[earlier.partition_point(|at| at + nanos(rate.span()) <= now)..];
        self.count_if(within.len() == rate.count() as usize, Counter::RateReached);
        self.require(
            within.len() <= rate.count() as usize,
            format_args!("{invariant}: the rate is {rate}, but uses began at {within:?}"),
        );
    }

    /// Checks the `uses` that the rate limit granted to `call`.
    pub(super) fn acquired(&self, call: &Call, process: &Process, rate: Rate, uses: u32) {
        let (now, notes) = (self.now(), &mut *self.notes());
        // The response to a write that a rollback lost can still be in flight.
        let hold_ends = notes.rolled_back.map_or(0, |at| at + nanos(self.cluster.plan.ttl));
        if self.outlasts_hold(rate) {
            notes.uses.retain(|at| *at >= hold_ends);
        }
        (0..uses).for_each(|_| self.begin_use(&mut notes.uses, rate, "Q11"));
        let (youngest, at) = notes.served.entry((process.index, process.incarnation)).or_default();
        if *youngest < call.number {
            (*youngest, *at) = (call.number, now);
        }
        self.require(*at == now, format_args!("Q11: a later caller of {} was served at {at}", process.name));
    }

    // Calls ---------------------------------------------------------------------------------------

    /// Records that `process` starts a call. It is pending until the returned value is dropped.
    pub(super) fn call(&self, process: &Process, operation: &str, id: &'static str) -> Call {
        let (number, notes) = (self.cluster.recorder.number(), &mut *self.notes());
        notes.calls.insert(number, (process.clone(), format!("{operation} {id}")));
        // For a while after a failover, a process may read from the old primary.
        let may_lag = notes.rolled_back.is_some_and(|at| self.now() < at + nanos(self.cluster.plan.ttl * 3));
        let first = if may_lag { 0 } else { notes.timeline(id).len() - 1 };
        Call { referee: self.clone(), number, id, first }
    }
}

impl Notes {
    fn timeline(&mut self, id: &'static str) -> &mut Vec<Stored> {
        self.timelines.entry(id).or_insert_with(|| vec![Stored::default()])
    }
}

/// The inputs of a handler.
pub(super) struct Given<'a> {
    pub(super) id: &'a str,
    pub(super) payload: u64,
    pub(super) headers: Headers,
    pub(super) grant: Grant,
    pub(super) deadline: Option<Duration>,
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
            format_args!("Q1: the handler of {claim:?} is polled, but is {:?}", grant.standing()),
        );
    }

    pub(super) fn returns(self, outcome: Outcome) {
        let notes = &mut *self.referee.notes();
        if let Some(claim) = notes.claims.get_mut(&self.claim) {
            claim.is_in_shutdown =
                notes.handlers.get(&self.number).is_some_and(|it| it.process.stop.is_cancelled());
            claim.returned = Some((outcome, self.referee.now()));
        }
    }
}

impl Drop for Handler {
    fn drop(&mut self) {
        let (referee, notes) = (&self.referee, &mut *self.referee.notes());
        notes.handlers.remove(&self.number);
        referee.count_if(!self.grant.is_valid(), Counter::LostWhileHeld);
        let cancelled =
            notes.claims.get(&self.claim).filter(|it| !it.is_restored).and_then(|it| it.cancelled);
        let Some(end) = cancelled.into_iter().chain(self.deadline).min() else { return };
        referee.require(
            referee.now() <= end.max(referee.calm()) + nanos(NOTICE),
            format_args!("Q5: the handler of {:?} had to end at {end}, and went on", self.claim),
        );
    }
}

/// A call that has not been answered or dropped.
pub(super) struct Call {
    referee: Referee,
    number: u64,
    id: &'static str,
    /// The position in the item's timeline at which the call began.
    first: usize,
}

impl Call {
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
        let notes = &mut *self.referee.notes();
        let call = notes.calls.get(&self.number).map(|(_, call)| call.clone()).unwrap_or_default();
        let states = &notes.timeline(self.id)[self.first..];
        self.referee.require(
            is_true(states),
            format_args!("Q6: the call {call} has found {status:?}, but the item was {states:?}"),
        );
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        self.referee.notes().calls.remove(&self.number);
    }
}

/// Observes the store. The reference is weak, because the cluster owns the store.
#[derive(Debug)]
struct Observer(Weak<Cluster>, Arc<Mutex<Notes>>);

impl Observer {
    fn referee(&self) -> Option<Referee> {
        Some(Referee::new(self.0.upgrade()?, Arc::clone(&self.1)))
    }
}

impl CommitObserver for Observer {
    fn committed(&self, _: &SessionId, operations: &[Operation], _: Revision) {
        let concerns = |set: &Set| {
            operations.iter().any(|operation| match operation.key().collection().segments() {
                [_, name, part] => name.as_str() == set.name && !["worker", "idle"].contains(&part.as_str()),
                _ => false,
            })
        };
        if let (Some(set), Some(referee)) = ([MAILS, SCRATCH].into_iter().find(concerns), self.referee()) {
            referee.read(set, false);
        }
    }

    fn rolled_back(&self) {
        let Some(referee) = self.referee() else { return };
        referee.notes().rolled_back = Some(referee.now());
        referee.read(MAILS, true);
        referee.read(SCRATCH, true);
    }
}
