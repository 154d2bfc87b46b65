//! What all parts share.
//!
//! | file | its job |
//! |---|---|
//! | [`workers`] | the workers of the work-set, and this process among them |
//! | [`held`] | the claims of this process |
//! | [`fitness`] | whether this process fails so much that the others should go first |
//! | [`control`] | the stored settings |
//! | [`crashes`], [`outlived`] | the sessions that ended by deaths, and those that ended in outages |
//! | [`lost_claims`] | the wait after a rollback, if claims outlast their sessions |
//! | [`txn`] | builds a transaction from the changes of items |
//! | [`known`], [`successors`] | finds ids that are taken; the items that a completion adds |

pub(super) mod control;
pub(super) mod crashes;
pub(super) mod fitness;
pub(super) mod held;
pub(super) mod known;
pub(super) mod lost_claims;
pub(super) mod outlived;
pub(super) mod successors;
pub(super) mod txn;
pub(super) mod workers;

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use control::Control;
use crashes::Crash;
use fitness::Fitness;
use held::Holdings;
use lost_claims::LostClaims;
use outlived::Outlived;
use txn::{Draft, Limits, read_settings};
use workers::{Joining, OwnWrites, Workers};

use super::keyed::reserve::Reserver;
use super::keyed::turns::Turns;
use super::{Outputs, Purpose, Reset, claim};
use crate::defects::{Bug, planted};
use crate::engine::{Context, Pending, SessionState, invariant};
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::names::Name;
use crate::session::commands::Restraint;
use crate::session::{LossReason, Outage, Shared};
use crate::spi::{Capabilities, Committed, Conflict, Entry, Listing, Txn, WatchEvent};
use crate::time::Instant;
use crate::visible::Visible;
use crate::work_set::collections::Collections;
use crate::work_set::lists::Origin;
use crate::work_set::options::{Policy, Retention};
use crate::work_set::queues::InQueue;
use crate::work_set::record::Record;
use crate::work_set::settings::has_keys;

/// How long the machine sends nothing after a failed request. The back-off of a failed *item* is
/// [`Retry::wait`](crate::work_set::Retry::wait).
const REQUEST_BACK_OFF: Duration = Duration::from_millis(100);

/// How many of its own former sessions a process remembers.
const FORMER_SESSIONS: usize = 32;

/// What this process knows of itself from its start.
#[derive(Debug)]
pub(crate) struct Process {
    pub(crate) node: Name,
    pub(crate) origin: Origin,
    /// The session that had the name of the node before, if its process is proven dead.
    pub(crate) dead_predecessor: Option<Name>,
}

impl Process {
    pub(crate) fn of(shared: &Shared) -> Self {
        let node = shared.identity().node.clone();
        let origin = crashes::origin(node.as_str(), std::process::id(), shared.runtime().wall_clock());
        let dead_predecessor = shared.dead_predecessor().map(|session| Name::internal(session.as_str()));
        Self { node, origin, dead_predecessor }
    }
}

/// The state that all parts share.
#[derive(Debug)]
pub(crate) struct Core {
    pub(super) name: Name,
    pub(super) process: Process,
    pub(super) collections: Collections,
    pub(super) limits: Limits,
    pub(super) session: SessionState,
    /// Whether a shutdown has begun. The process claims nothing more, but can still add and edit.
    is_finishing: bool,
    pub(super) restraint: Restraint,
    /// Whether the restraint applies to this node alone, unlike a pause.
    pub(super) is_drained: bool,
    pub(super) pending: Pending<Purpose>,
    /// The options of the handle that was used last. They apply to work that no claim of this
    /// process has options for.
    pub(super) policy: Policy,
    pub(super) workers: Workers,
    pub(super) control: Control,
    pub(super) held: Holdings,
    pub(super) fitness: Fitness,
    /// The latest outage that this node has had.
    pub(super) outage: Option<Outage>,
    pub(super) outlived: Outlived,
    /// The latest sessions of this process that have ended, in any way.
    former_sessions: VecDeque<Name>,
    /// The claim lists with a tolerance that still have claims of those sessions.
    pub(super) former_lists: BTreeSet<Name>,
    pub(super) lost_claims: LostClaims,
    /// How many items the runners of this process may keep together.
    pub(super) keeps_most: u64,
    pub(super) turns: Turns,
    pub(super) reserver: Reserver,
    /// Whether an addition has met a done item that stores no retention.
    has_undated: bool,
}

impl Core {
    pub(super) fn new(name: Name, process: Process, capabilities: &Capabilities) -> Self {
        let collections = Collections::new(&name);
        Self {
            workers: Workers::new(collections.workers.clone()),
            control: Control::new(collections.settings.clone()),
            outlived: Outlived::new(collections.outlived.clone()),
            outage: None,
            former_sessions: VecDeque::new(),
            former_lists: BTreeSet::new(),
            lost_claims: LostClaims::default(),
            name,
            process,
            collections,
            limits: Limits::of(capabilities),
            session: SessionState::default(),
            is_finishing: false,
            restraint: Restraint::Free,
            is_drained: false,
            pending: Pending::default(),
            policy: Policy::default(),
            held: Holdings::default(),
            fitness: Fitness::default(),
            keeps_most: 0,
            turns: Turns::default(),
            reserver: Reserver::default(),
            has_undated: false,
        }
    }

    /// Drops what `cause` has made invalid.
    pub(super) fn reset(&mut self, cause: Reset, out: &mut Outputs) {
        let Self {
            workers,
            control,
            held,
            turns,
            reserver,
            // These follow the inputs.
            collections: _,
            session: _,
            pending: _,
            restraint: _,
            is_drained: _,
            is_finishing: _,
            lost_claims: _,
            // These describe the process and its handles.
            name: _,
            process: _,
            limits: _,
            policy: _,
            keeps_most: _,
            fitness: _,
            outage: _,
            outlived: _,
            former_sessions: _,
            former_lists: _,
            // It only causes a further read.
            has_undated: _,
        } = self;
        turns.reset(cause);
        match cause {
            Reset::Collections => {
                // Keys are enabled only without items. A claim that has raced with that is of a stray.
                held.lose_all(LossReason::Removed, out);
                workers.watch_anew(out);
            }
            Reset::Rollback => {
                workers.watch_anew(out);
                control.on_rollback(out);
                // The rollback may have restored claims that had ended.
                held.doubt_lists();
            }
            Reset::SessionDown => {
                workers.on_session_down();
                control.on_session_down();
                held.clear();
                // An own reservation has ended with the session.
                *reserver = Reserver::default();
            }
        }
    }

    pub(super) fn check_invariants(&self) {
        self.session.check_invariants(&self.pending);
        invariant(self.pending.iter().count() <= 1, "a work-set has at most one request under way");
        invariant(
            !self.session.is_down() || (!self.workers.has_joined() && self.held.is_empty()),
            "a worker has an entry and claims only while it has a session",
        );
        self.held.check_invariants();
    }

    pub(super) fn next_wake(&self) -> Option<Instant> {
        let of_session = [self.session.retry_at(), self.session.hold_until(), self.lost_claims.until()];
        of_session.into_iter().chain([self.held.next_wake(), self.fitness.next_wake()]).flatten().min()
    }

    /// Ends the hold, the back-off and the wait for lost claims if their time has come.
    pub(super) fn expire_timers(&mut self, now: Instant) {
        self.lost_claims.tick(&self.control, self.session.hold_until(), &self.name, now);
        self.session.expire_timers(now);
    }

    /// Whether neither an operator nor a rollback keeps this process from claiming.
    pub(super) fn may_claim(&self) -> bool {
        self.restraint == Restraint::Free && !self.session.is_on_hold() && self.lost_claims.until().is_none()
    }

    /// Whether the next claim may include a suspect.
    pub(super) fn admits_suspect(&self) -> bool {
        self.held.admits_suspect() && !self.fitness.leaves_suspects()
    }

    /// Whether the limit of the item's key lets it start.
    pub(super) fn is_within_key_limit(&self, record: &Record) -> bool {
        let is_within = |queue: &InQueue| queue.others() < self.control.key_limits().of_key(&queue.key);
        record.queue.as_ref().is_none_or(is_within) || planted(Bug::LowerKeyLimitMissed)
    }

    /// Lets the next items of a key get their turns, if it may run more than the item of `claim`.
    pub(super) fn on_started(&mut self, claim: u64) {
        if let Some(held) = self.held.get(claim) {
            self.turns.on_started(&held.id, &held.record, held.token, self.control.key_limits());
        }
    }

    /// Applies the limits of keys to all claims of this process again.
    pub(super) fn review_key_limits(&mut self) {
        if !self.control.key_limits().are_used() {
            return;
        }
        for claim in self.held.numbers_where(|held| held.record.key().is_some()) {
            if self.held.get(claim).is_some_and(|held| self.is_within_key_limit(&held.record)) {
                self.on_started(claim);
            } else {
                self.held.recall(claim);
            }
        }
    }

    /// Whether this process has no claim, no handler that is stopping, and no request to wait for.
    pub(super) fn is_idle(&self) -> bool {
        let is_awaited = match self.under_way() {
            // The end of the session also ends the role that this request is about.
            Some(Purpose::Claim(claim::Step::Dispatch(_))) => !self.session.is_closing(),
            Some(_) => true,
            None => false,
        };
        !is_awaited && self.held.is_empty() && !self.held.has_stopping()
    }

    /// Takes the retention of a handle that adds items, unless that is the default.
    pub(super) fn adopt_retention(&mut self, retention: Retention) {
        if retention != Retention::default() {
            self.policy.retention = retention;
        }
    }

    /// Builds the request that joins the workers, and reads the settings.
    pub(super) fn join(&self, claims: bool, context: &Context<'_>) -> Option<(Joining, Txn)> {
        let (joining, txn) = self.workers.join(self.session.id()?, claims, context);
        Some((joining, read_settings(txn, &self.collections)))
    }

    /// Changes to the collections that the `settings` of a join ask for. Returns whether they differ.
    pub(super) fn adopt_collections(&mut self, settings: Option<&Entry>) -> bool {
        let has_keys = has_keys(settings);
        if has_keys == self.collections.has_keys() {
            return false;
        }
        self.collections = Collections::of(&self.name, has_keys);
        true
    }

    pub(super) fn on_joined(&mut self, joining: Joining, committed: Committed, settings: Option<&Entry>) {
        self.workers.on_joined(joining, committed, settings.map(|entry| entry.stamp().clone()));
        if self.control.is_known() && self.control.has_keys() {
            // The watch may have shown newer settings than the join has read.
            self.on_settings_changed();
        }
    }

    /// Notes the session, and whether an outage ends it. A process that gives its session up by
    /// choice, as after a missed heartbeat, has had none.
    pub(super) fn before_session_ends(&mut self, now: Instant) {
        let Some(session) = self.session.id().map(|id| Name::internal(id.as_str())) else { return };
        self.former_sessions.push_front(session.clone());
        self.former_sessions.truncate(FORMER_SESSIONS);
        if self.is_shutting_down() || self.outage.is_none_or(|outage| outage.others_return_by() < now) {
            return;
        }
        self.outlived.add_own(session.clone());
        // Such a request may have claimed items that this process will never know.
        if self.under_way().is_some_and(Purpose::claims) {
            self.outlived.tell(&session);
        }
    }

    /// Whether this process knows that no handler of `session` runs, apart from those of its former lists.
    pub(super) fn knows_end_of(&self, session: &str) -> bool {
        self.former_sessions.iter().chain(&self.process.dead_predecessor).any(|it| it.as_str() == session)
    }

    /// Applies an event of the watch on `control`. Returns whether the settings have changed.
    pub(super) fn on_control_changed(&mut self, event: WatchEvent, context: &Context<'_>) -> bool {
        if let Some(lineage) = event.lineage() {
            self.lost_claims.note_generation(lineage.generation());
        }
        let was_known = self.control.is_known();
        let has_changed = self.control.apply(event);
        if !self.control.is_known() {
            return false;
        }
        let mut crashes = Crash::all_in(self.control.get(&self.collections.crashes));
        crashes.retain(|crash| {
            crash.precedes(self.process.origin) && !self.has_outlived(crash.session.as_str())
        });
        self.fitness.on_crashes_read(crashes, &self.name, context);
        if has_changed {
            self.on_settings_changed();
        } else if !was_known {
            // A rollback may have lost what the claims have caused.
            self.review_key_limits();
        }
        has_changed
    }

    pub(super) fn has_outlived(&self, session: &str) -> bool {
        self.outlived.contains(session, &self.control)
    }

    /// Takes back the deaths that `record` counts for workers that have lived on.
    pub(super) fn excuse(&self, mut record: Record) -> Record {
        if record.abandons > 0 {
            let excused = record.history.excuse(|session| self.has_outlived(session));
            record.abandons = record.abandons.saturating_sub(excused);
        }
        record
    }

    /// Handles the consequences of a conflict that are the same for all parts.
    pub(super) fn on_conflict(&mut self, purpose: &Purpose, conflict: &Conflict) {
        let names_tally = self.workers.is_own_entry_in(conflict, &self.collections.tallies);
        let names_worker = self.workers.is_own_entry_in(conflict, &self.collections.workers);
        // A claim that misses the worker's entry also ends all claims. The claimer does that.
        if names_tally || (names_worker && !purpose.claims()) {
            // Only this process may write those entries.
            self.workers.rejoin();
            self.held.doubt_lists();
        }
        if purpose.adds_items() {
            self.reserver.on_conflict(conflict, &self.collections);
            if conflict.keys.contains(&self.collections.settings) {
                // Only a join reads again whether the work-set has keys.
                self.workers.rejoin();
            }
        }
    }

    /// Takes note of the entries that a commit has written for this process.
    pub(super) fn on_written(&mut self, writes: &OwnWrites, committed: &Committed) {
        self.workers.on_written(writes, committed);
        self.reserver.on_written(committed, &self.collections);
        self.turns.on_written(writes, committed);
    }

    /// Blocked turns may be free now. If keys were enabled, the process joins again.
    pub(super) fn on_settings_changed(&mut self) {
        self.turns.request_sweep();
        self.review_key_limits();
        if self.control.has_keys() != self.collections.has_keys() {
            self.workers.rejoin();
        }
    }

    /// Whether the `settings` that were just read agree with this process on keys. If not, it joins
    /// again.
    pub(super) fn confirm_keys(&mut self, settings: &Listing) -> bool {
        let is_right = has_keys(settings.entries().first()) == self.collections.has_keys();
        if !is_right {
            self.workers.rejoin();
        }
        is_right
    }

    /// Begins a transaction that writes items. Returns `None` until this process has joined.
    pub(super) fn draft<'a>(&'a self, context: &'a Context<'_>) -> Option<Draft<'a>> {
        Some(Draft::new(&self.collections, self.workers.me()?, self.limits, context.into()))
    }

    pub(super) fn begin_finishing(&mut self) {
        self.is_finishing = true;
    }

    pub(super) fn is_shutting_down(&self) -> bool {
        self.is_finishing || self.session.is_closing()
    }

    pub(super) fn under_way(&self) -> Option<&Purpose> {
        self.pending.iter().next()
    }

    pub(super) fn back_off(&mut self, now: Instant) {
        self.session.back_off_until(now + REQUEST_BACK_OFF);
    }

    pub(super) fn on_failed(&mut self, error: &Error, now: Instant) {
        let work_set = Visible(&self.name);
        log::debug!(%work_set, %error, "a request of a work-set failed; trying again");
        self.session.hold_or_back_off(error, now, REQUEST_BACK_OFF);
    }

    /// Whether `worker` is a name that this process has, or had, in its present session.
    pub(super) fn is_own_name(&self, worker: &Name) -> bool {
        workers::session_of(worker) == self.session.id().map(|session| session.as_str())
    }

    /// Applies an event of the watch on the workers.
    pub(super) fn on_workers_changed(&mut self, event: WatchEvent) {
        self.workers.apply(event);
        let session = self.session.id().map(|session| session.as_str());
        self.fitness.on_workers_changed(&self.workers, |worker| workers::session_of(worker) == session);
    }

    /// Notices that an operator has deleted a worker entry of this process. The claims under that
    /// name end at once, because other workers may now rescue them.
    pub(super) fn notice_deleted_entries(&mut self, out: &mut Outputs) {
        if self.workers.is_known() {
            self.workers.notice_own_deletion();
            self.held.lose_without_worker(&self.workers, out);
        }
    }

    pub(super) fn error(&self, operation: &'static str, kind: ErrorKind, reason: &str) -> Error {
        Error::new(kind, operation).on(format_args!("\"{}\"", self.name)).because(reason)
    }
}
