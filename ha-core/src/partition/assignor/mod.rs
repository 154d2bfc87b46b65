//! The protocol that decides when a partition moves, and writes that down.
//!
//! One elected member is the *assignor*. It reads all records into a `Table`, watches the
//! members, and asks the planner where each partition should be. The planner is code of the
//! service, so it runs outside this machine, and its plan is an input. The assignor moves the table
//! towards that plan in *steps*, of one transaction each. `Step::decide` makes the decision for
//! one partition: revoke it, wait for the acknowledgement of its owner, or grant it to the next
//! member.
//!
//! Four rules keep a partition from running twice (protocol F, `docs/adr/0012-partitions.md`):
//!
//! * The assignor acts only on what it has read or written in its present term. Each step guards
//!   the leader's entry, and compares and writes the plan entry. So no step of another assignor,
//!   and no late step of this one, can land in between.
//! * A partition is in at most one record. One step takes it out and puts it into the next record.
//! * A partition leaves a live member only after that member has acknowledged the step that revoked
//!   it, or a later one. [`DrainPolicy::Force`] is the exception, and relies on tokens.
//! * A partition leaves a dead member only in a step that guards the absence of both entries of its
//!   session: the member entry and the acknowledgement.
//!
//! In a named set, further steps give each name a [number](super::numbering) first.
//!
//! | file | its job |
//! |---|---|
//! | this one | the term, and the order of reading, planning and writing |
//! | [`records`] | loads the table |
//! | [`members`] | the members, as the watches show them |
//! | [`naming`] | what a named set needs before partitions can move |
//! | [`plan`] | the question to the planner, and its answer |
//! | [`step`], [`room`] | which partitions move now; how many fit into a transaction and a record |
//! | [`waits`] | the time that members get for a restart or to wind down |

mod defects;
mod members;
mod naming;
mod plan;
mod records;
mod room;
mod step;
mod waits;

use std::time::Duration;

use super::DrainPolicy;
use super::numbering::Wanted;
use super::planner::{Plan, Problem};
use super::record::{Keys, Scheme, millis};
use super::table::{Holder, Write};
use super::tokens::sets_kept;
use crate::defects::{Bug, planted};
use crate::engine::{Context, Input, Machine, Output, Pending, SessionState, invariant};
use crate::error::Error;
use crate::log;
use crate::names::Name;
use crate::spi::{Guard, Listing, Outcome};
use crate::time::Instant;
use members::{Presence, Watches};
use naming::{Naming, Next};
use plan::{Candidate, Inputs, Planning, Progress};
use records::{Loader, Records};
use room::Room;
use step::{Effects, Step};
use waits::Waits;

/// The back-off after a failed request.
const BACK_OFF: Duration = Duration::from_millis(50);
/// The back-off after a step that had a conflict.
const CONFLICT_BACK_OFF: Duration = Duration::from_millis(10);
/// How often the assignor reads corrupt records again. An operator may have repaired them.
const CORRUPT_BACK_OFF: Duration = Duration::from_secs(1);

/// The options by which a process assigns. [`Partitions`](super::Partitions) explains each.
#[derive(Clone, Debug)]
pub(super) struct Policy {
    pub(super) wind_down: Duration,
    pub(super) overdue: DrainPolicy,
    pub(super) keep_for: Duration,
    pub(super) min_members: usize,
    pub(super) replan_every: Option<Duration>,
}

/// The time in which this process is the assignor.
#[derive(Clone, Debug)]
pub(super) struct Term {
    /// Fails once this process no longer leads the election.
    pub(super) leader: Guard,
    pub(super) policy: Policy,
}

#[derive(Clone, Debug)]
pub(super) enum Request {
    /// This process has won the election.
    Lead(Term),
    /// This process no longer leads.
    Deposed,
    /// The planner has answered the [`Delivery::Ask`] with this number.
    Plan { number: u64, plan: Plan },
}

#[derive(Debug)]
pub(super) enum Delivery {
    /// The assignor needs a plan, and takes no step until it has one. This replaces earlier
    /// questions.
    Ask { number: u64, problem: Problem },
    /// A step is committed. `reason` explains the first of the partitions that are unplaced.
    Planned { moves: u64, unplaced: usize, reason: Option<&'static str> },
    /// A step evicts `member`, or takes a partition from it by force.
    Forced { member: Name, evicted: bool },
    /// The records cannot be decoded or contradict each other, so the assignor writes no step.
    Corrupt(Error),
}

type Outputs = Vec<Output<Delivery>>;

#[derive(Clone, Debug)]
pub(super) struct Assignor {
    /// The most entries that one step may name.
    operations_max: usize,
    /// The most bytes of one record.
    value_max: usize,
    session: SessionState,
    pending: Pending<Purpose>,
    term: Option<Term>,
    watches: Watches,
    records: Records,
    planning: Planning,
    /// How often the assignor has asked for a plan.
    questions: u64,
    naming: Naming,
    waits: Waits,
    /// When a decision changes by the passing of time alone.
    wake_at: Option<Instant>,
}

/// Why a request was sent.
#[derive(Clone, Debug)]
enum Purpose {
    Read,
    /// `holders` are those whose records the step writes, in the order of its operations.
    Step {
        holders: Vec<usize>,
        sent_at: Instant,
    },
}

impl Machine for Assignor {
    type Request = Request;
    type Delivery = Delivery;

    fn on_input(&mut self, input: Input<Request>, context: &Context<'_>, out: &mut Outputs) {
        let now = context.now;
        self.session.apply(&input);
        match input {
            Input::Request(Request::Lead(term)) => {
                self.step_down();
                self.term = Some(term);
            }
            Input::Request(Request::Deposed) if planted(Bug::LeaderNotCompared) => {}
            Input::Request(Request::Deposed) | Input::Closing => self.step_down(),
            Input::Request(Request::Plan { number, plan }) => self.planning.on_answer(number, plan, now),
            Input::Committed { tag, outcome } => self.on_committed(tag, outcome, now, out),
            Input::Listed { tag, listing } => self.on_listed(tag, listing, now, out),
            Input::Stale { .. } => {
                self.pending.clear();
                self.forget();
            }
            Input::Watched { watch_id, event } => self.watches.on_event(watch_id, event),
            Input::Rollback { .. } => self.on_rollback(out),
            Input::SessionDown => self.on_session_down(),
            Input::SessionUp { .. } | Input::Tick => {}
        }
        self.advance(context, out);
    }

    fn check_invariants(&self) {
        self.session.check_invariants(&self.pending);
        invariant(self.pending.iter().count() <= 1, "an assignor has at most one request under way");
        invariant(
            self.watches.are_running() == self.is_leading(),
            "an assignor watches the members exactly while it leads and has a session",
        );
        invariant(
            !matches!(self.records, Records::Loading(_))
                || !self.pending.iter().any(|purpose| matches!(purpose, Purpose::Step { .. })),
            "an assignor does not read the records while its step is under way",
        );
        invariant(
            self.planning
                .target()
                .is_none_or(|target| target.plan.owners().len() == target.inputs.count as usize),
            "a plan covers each partition",
        );
        if let Records::Loaded(table) = &self.records {
            table.check_invariants();
        }
    }

    fn next_wake(&self) -> Option<Instant> {
        self.term.as_ref()?;
        // The assignor sends nothing during a back-off, so no earlier timer matters.
        self.session.retry_at().or_else(|| earliest(self.session.hold_until(), self.wake_at))
    }

    fn is_idle(&self) -> bool {
        self.term.is_none() && self.pending.is_empty()
    }
}

impl Assignor {
    /// Makes an assignor for a store with these limits on a transaction and on a value.
    pub(super) fn new(keys: Keys, scheme: Scheme, operations_max: usize, value_max: usize) -> Self {
        Self {
            operations_max,
            value_max,
            session: SessionState::default(),
            pending: Pending::default(),
            term: None,
            watches: Watches::new(keys, scheme),
            records: Records::Unread,
            planning: Planning::Due,
            questions: 0,
            naming: Naming::default(),
            waits: Waits::default(),
            wake_at: None,
        }
    }

    fn is_leading(&self) -> bool {
        self.term.is_some() && !self.session.is_down()
    }

    // Decisions, after each input -----------------------------------------------------------------

    fn advance(&mut self, context: &Context<'_>, out: &mut Outputs) {
        let now = context.now;
        self.session.expire_timers(now);
        self.wake_at = None;
        self.watches.run(self.is_leading(), out);
        if planted(Bug::LateStepAssumedLost) {
            defects::assume_step_lost(self, now);
        }
        let is_paused = self.session.is_backing_off() || self.session.is_on_hold();
        if !self.is_leading() || is_paused || !self.pending.is_empty() {
            return;
        }
        // An operator may have deleted a record. Its owner notices that only if it has seen the record.
        if self.watches.notice_deleted_record(self.records.table()) {
            self.forget();
        }
        if matches!(self.records, Records::Unread) {
            self.records = Records::Loading(Loader::default());
        }
        match &self.records {
            Records::Loading(loader) => {
                let (collection, page) = loader.next_page(&self.watches.keys);
                self.pending.list(Purpose::Read, collection, page, out);
            }
            Records::Loaded(_) if self.watches.are_known() => self.take_step(context, out),
            Records::Unread | Records::Loaded(_) => {}
        }
    }

    /// Applies the next step to the table and sends it, or asks for a plan if that is due.
    fn take_step(&mut self, context: &Context<'_>, out: &mut Outputs) {
        let now = context.now;
        let Some(term) = &self.term else { return };
        let Records::Loaded(table) = &mut self.records else { return };
        let watches = &self.watches;
        self.waits.update(table, watches, now);
        if matches!(self.planning, Planning::Asked { .. }) {
            return;
        }
        if watches.scheme == Scheme::Numbered {
            watches.follow_counts(table);
            return self.follow_plan(None, context, out);
        }
        match self.naming.next(table, watches, self.planning.is_fresh(), self.operations_max) {
            Next::Convert => {}
            Next::Number => {
                let write = table.write(term.leader.clone(), &watches.keys, self.value_max, |_| false);
                self.send_step(write, Effects::default(), now, out);
            }
            Next::Move(names) => self.follow_plan(Some(names), context, out),
            Next::MoveAndResume(names) => {
                self.follow_plan(Some(names), context, out);
                self.wake_at = Some(now);
            }
        }
    }

    /// Takes a step that moves partitions. `names` is `None` in a numbered set.
    fn follow_plan(&mut self, names: Option<Wanted>, context: &Context<'_>, out: &mut Outputs) {
        let now = context.now;
        let Some(term) = &self.term else { return };
        let Records::Loaded(table) = &mut self.records else { return };
        let policy = &term.policy;
        let watches = &self.watches;
        let inputs = Inputs {
            candidates: Candidate::all(table, watches, &self.waits, self.value_max, now),
            count: table.plan.count,
            names,
        };
        let target = match &mut self.planning {
            Planning::Done(target) if target.serves(&inputs, policy, now) => target,
            _ => {
                self.questions += 1;
                let last =
                    self.planning.target().filter(|last| last.replan_at(policy).is_none_or(|at| now < at));
                let number = self.questions;
                let problem = inputs.problem(table, last);
                self.planning = Planning::Asked { number, inputs };
                return out.push(Output::Deliver(Delivery::Ask { number, problem }));
            }
        };
        target.progress = Progress::Followed;
        let replan_at = if target.inputs == inputs { target.replan_at(policy) } else { Some(now) };
        let wake_at = earliest(self.waits.next_end_of_keeping(table, now), replan_at);

        let members = target.inputs.candidates.iter().filter(|candidate| candidate.member.is_some()).count();
        let mut step = Step {
            awaits_members: members > 0 && members < policy.min_members && !watches.has_started(table),
            holders: watches.holder_states(table),
            is_wanted: inputs.wanted_numbers(),
            value_max: self.value_max,
            table,
            policy,
            target,
            watches,
            waits: &self.waits,
            room: Room::new(self.operations_max, self.value_max),
            now,
            wall_ms: millis(context.wall),
            wake_at,
            effects: Effects::default(),
        };
        step.move_partitions();
        step.update_records();
        step.update_pages();
        self.wake_at = step.wake_at;
        if step.table.is_changed() {
            let is_dead = |holder: &Holder| watches.presence(&holder.member) == Presence::Gone;
            let write = step.table.write(term.leader.clone(), &watches.keys, self.value_max, is_dead);
            let effects = step.effects;
            self.send_step(write, effects, now, out);
        }
    }

    fn send_step(&mut self, write: Write, effects: Effects, now: Instant, out: &mut Outputs) {
        let txn = effects.add_to(write.txn, &self.watches.keys);
        out.extend(effects.warnings.into_iter().map(Output::Deliver));
        self.pending.commit(Purpose::Step { holders: write.holders, sent_at: now }, txn, out);
    }

    // Answers of the store ------------------------------------------------------------------------

    fn on_listed(&mut self, tag: u64, listing: Result<Listing, Error>, now: Instant, out: &mut Outputs) {
        if self.pending.take(tag).is_none() {
            return;
        }
        let listing = match listing {
            Ok(listing) => listing,
            Err(error) => {
                log::debug!(%error, "cannot read the assignment of partitions; retrying");
                self.forget();
                self.session.back_off_until(now + BACK_OFF);
                return;
            }
        };
        let Records::Loading(loader) = &mut self.records else { return };
        let revision = listing.revision();
        if !loader.on_page(listing, &self.watches.keys, self.watches.scheme, sets_kept(self.value_max)) {
            return;
        }
        // A listing may name any older revision. If the partitions were deleted, only the election
        // of this assignor is known to be later than all of their steps.
        let elected = match self.term.as_ref().map(|term| &term.leader) {
            Some(Guard::Held(leader)) => leader.created(),
            _ => revision,
        };
        match loader.table(revision.max(elected)) {
            Ok(table) => self.records = Records::Loaded(table),
            Err(error) => {
                self.records = Records::Unread;
                self.session.back_off_until(now + CORRUPT_BACK_OFF);
                out.push(Output::Deliver(Delivery::Corrupt(error)));
            }
        }
    }

    fn on_committed(&mut self, tag: u64, outcome: Result<Outcome, Error>, now: Instant, out: &mut Outputs) {
        let Some(Purpose::Step { holders, .. }) = self.pending.take(tag) else { return };
        match outcome {
            Ok(Outcome::Committed(committed)) => {
                let Records::Loaded(table) = &mut self.records else { return };
                table.on_committed(&holders, committed.revision, committed.stamps);
                let unplaced =
                    self.planning.target().map(|target| target.plan.unplaced()).unwrap_or_default();
                out.push(Output::Deliver(Delivery::Planned {
                    moves: table.plan.moves,
                    unplaced: unplaced.len(),
                    reason: unplaced.first().map(|first| first.reason),
                }));
                let needs_pages =
                    table.pages.is_none() && table.plan.count as usize > sets_kept(self.value_max);
                if table.is_cluttered() || needs_pages {
                    self.records = Records::Unread;
                }
            }
            Ok(Outcome::Conflict(_)) => {
                // A member has joined or left, or another process leads.
                self.forget();
                self.session.back_off_until(now + CONFLICT_BACK_OFF);
            }
            Err(error) => {
                self.forget();
                log::debug!(%error, "cannot write the assignment of partitions; retrying");
                self.session.hold_or_back_off(&error, now, BACK_OFF);
            }
        }
    }

    // Starting over -------------------------------------------------------------------------------

    /// The assignor holds no grant that a rollback could lose. So it is reconciled at once.
    fn on_rollback(&mut self, out: &mut Outputs) {
        self.forget();
        self.watches.reset();
        out.push(Output::Reconciled);
    }

    fn on_session_down(&mut self) {
        self.pending.clear();
        self.watches.on_session_down();
        if planted(Bug::LeaderNotCompared) {
            return;
        }
        self.step_down();
    }

    fn step_down(&mut self) {
        self.term = None;
        if planted(Bug::OldTableKept) {
            return;
        }
        self.forget();
        self.waits = Waits::default();
    }

    /// Makes the assignor read everything again before its next step.
    fn forget(&mut self) {
        self.records = Records::Unread;
        self.planning = Planning::Due;
    }
}

fn earliest(one: Option<Instant>, other: Option<Instant>) -> Option<Instant> {
    one.into_iter().chain(other).min()
}
