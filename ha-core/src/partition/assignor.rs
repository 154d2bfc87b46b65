//! The protocol that decides when a partition moves, and writes that down.
//!
//! One elected member is the *assignor*. It reads all records into a [`Table`], watches the
//! members, and asks the planner where each partition should be. The planner is code of the
//! service, so it runs outside this machine, and its plan is an input. The assignor moves the table
//! towards that plan in *steps*, of one transaction each. [`Step::decide`] makes the decision for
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

mod defects;
mod room;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::DrainPolicy;
use super::numbering::{Numbering, Wanted};
use super::planner::{Plan, Problem, Seat};
use super::record::{Ack, Budget, Keys, MAX_PARTITIONS, Scheme, Stage, has_names, millis};
use super::table::{Holder, Placement, Table, Write};
use crate::defects::{Bug, planted};
use crate::engine::{Context, Input, Machine, Output, Pending, SessionState, invariant};
use crate::error::Error;
use crate::group::{MemberRecord, is_drained};
use crate::log;
use crate::names::Name;
use crate::spi::{Entry, Guard, Listing, Outcome, Page, Revision, Stamp, Txn, WatchEvent, WatchTarget};
use crate::time::Instant;
use crate::view::View;
use room::{OWN_ENTRIES, Room};

/// The back-off after a failed request, or after a record has turned out to be full.
const BACK_OFF: Duration = Duration::from_millis(50);
/// The back-off after a step that had a conflict.
const CONFLICT_BACK_OFF: Duration = Duration::from_millis(10);
/// How often the assignor reads corrupt records again. An operator may have repaired them.
const CORRUPT_BACK_OFF: Duration = Duration::from_secs(1);
/// How long the assignor waits beyond the drain time, so that an acknowledgement can arrive.
const DRAIN_GRACE: Duration = Duration::from_millis(50);
/// The most steps in a row that only number names. A long list then needs few plans, and a failover
/// does not wait for all of it.
const NUMBERING_STEPS: u32 = 100;

/// The ids of the watches.
const MEMBERS: u8 = 0;
const STATUS: u8 = 1;
const ACKS: u8 = 2;
const RECORDS: u8 = 3;
const NAMES: u8 = 4;

/// The options by which a process assigns. [`Partitions`](super::Partitions) explains each.
#[derive(Clone, Debug)]
pub(super) struct Policy {
    pub(super) drain: Duration,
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
    /// How many of the latest steps have only numbered names.
    numbering_steps: u32,
    has_logged_conversion: bool,
    waits: Waits,
    /// The members whose record has no room for more partitions.
    full: Vec<Name>,
    /// When a decision changes by the passing of time alone.
    wake_at: Option<Instant>,
}

/// How much the assignor knows of the plan entry and the records.
#[derive(Clone, Debug, Default)]
enum Records {
    /// It has to read them before its next step.
    #[default]
    Unread,
    /// It reads the plan entry, then the records page by page, and then any numbers of names.
    Loading { plan: Option<Entry>, entries: Vec<Entry>, numbers: Option<Vec<Entry>> },
    /// It knows them all. The table includes a step that is under way.
    Loaded(Table),
}

/// Why a request was sent.
#[derive(Clone, Debug)]
enum Purpose {
    ReadPlan,
    ReadRecords,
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
        self.advance(now, out);
    }

    fn check_invariants(&self) {
        self.session.check_invariants(&self.pending);
        invariant(self.pending.iter().count() <= 1, "an assignor has at most one request under way");
        invariant(
            self.watches.are_running == self.is_leading(),
            "an assignor watches the members exactly while it leads and has a session",
        );
        invariant(
            !matches!(self.records, Records::Loading { .. })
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
            numbering_steps: 0,
            has_logged_conversion: false,
            waits: Waits::default(),
            full: Vec::new(),
            wake_at: None,
        }
    }

    fn is_leading(&self) -> bool {
        self.term.is_some() && !self.session.is_down()
    }

    // Decisions, after each input -----------------------------------------------------------------

    fn advance(&mut self, now: Instant, out: &mut Outputs) {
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
        self.notice_deleted_record();
        match &self.records {
            Records::Unread => self.read_plan(out),
            Records::Loading { entries, numbers, .. } => {
                let keys = &self.watches.keys;
                let (collection, read) =
                    numbers.as_ref().map_or((&keys.assigned, entries), |it| (&keys.numbers, it));
                let page = match read.last() {
                    Some(last) => Page::after(last.key().name().clone(), Page::MAX_LIMIT),
                    None => Page::by_name(Page::MAX_LIMIT),
                };
                self.pending.list(Purpose::ReadRecords, collection, page, out);
            }
            Records::Loaded(_) if self.watches.are_known() => self.take_step(now, out),
            Records::Loaded(_) => {}
        }
    }

    /// Reads everything again if an operator has deleted a record. Otherwise only its owner would
    /// notice, and only if it had seen the record before.
    fn notice_deleted_record(&mut self) {
        if std::mem::take(&mut self.watches.records_changed)
            && let Records::Loaded(table) = &self.records
            && table.stamps().any(|stamp| self.watches.is_record_deleted(stamp))
        {
            self.forget();
        }
    }

    /// Begins to load the table. The plan entry comes first: if another assignor writes a step
    /// during the later reads, the first step of this one has a conflict.
    fn read_plan(&mut self, out: &mut Outputs) {
        self.records = Records::Loading { plan: None, entries: Vec::new(), numbers: None };
        let plan = &self.watches.keys.plan;
        self.pending.list(Purpose::ReadPlan, plan.collection(), Page::only(plan.name().clone()), out);
    }

    /// Applies the next step to the table and sends it, or asks for a plan if that is due.
    fn take_step(&mut self, now: Instant, out: &mut Outputs) {
        let (Some(term), Records::Loaded(table)) = (&self.term, &mut self.records) else { return };
        let watches = &self.watches;
        self.waits.update(table, watches, now);
        if matches!(self.planning, Planning::Asked { .. }) {
            return;
        }
        if watches.scheme == Scheme::Numbered {
            watches.follow_counts(table);
            return self.follow_plan(None, now, out);
        }
        if table.plan.scheme == Scheme::Numbered && watches.has_numbered_member(table) {
            if !std::mem::replace(&mut self.has_logged_conversion, true) {
                log::warn!("no name runs until the last member with a count of partitions has left");
            }
            return;
        }
        table.use_names();
        let found = table.numbering.compare(&watches.names);
        // A new plan refers to the present numbers, so it gets its step first.
        let may_renumber =
            self.numbering_steps < NUMBERING_STEPS && self.planning.target().is_none_or(|it| it.is_used);
        if may_renumber && table.renumber(&found, self.operations_max.saturating_sub(OWN_ENTRIES).max(1)) {
            self.numbering_steps += 1;
            let write = table.write(term.leader.clone(), &watches.keys, |_| false);
            return self.send_step(write, Effects::default(), now, out);
        }
        self.numbering_steps = 0;
        self.follow_plan(Some(found.wanted), now, out);
        if !may_renumber {
            self.wake_at = Some(now);
        }
    }

    /// Takes a step that moves partitions. `names` is `None` in a numbered set.
    fn follow_plan(&mut self, names: Option<Wanted>, now: Instant, out: &mut Outputs) {
        let (Some(term), Records::Loaded(table)) = (&self.term, &mut self.records) else { return };
        let (policy, watches) = (&term.policy, &self.watches);
        let inputs = Inputs {
            candidates: Candidate::all(table, watches, &self.waits, now),
            count: table.plan.count,
            names,
        };
        let target = match &mut self.planning {
            Planning::Done(target) if target.serves(&inputs, policy, now) => target,
            _ => {
                self.questions += 1;
                let last =
                    self.planning.target().filter(|last| last.replan_at(policy).is_none_or(|at| now < at));
                let (number, problem) = (self.questions, inputs.problem(table, last));
                self.planning = Planning::Asked { number, inputs };
                return out.push(Output::Deliver(Delivery::Ask { number, problem }));
            }
        };
        target.is_used = true;
        let replan_at = if target.inputs == inputs { target.replan_at(policy) } else { Some(now) };
        let wake_at = earliest(self.waits.next_end_of_keeping(table, now), replan_at);

        let members = target.inputs.candidates.iter().filter(|candidate| candidate.member.is_some()).count();
        let mut step = Step {
            awaits_members: members > 0 && members < policy.min_members && !watches.has_started(table),
            holders: watches.holder_states(table),
            is_wanted: inputs.wanted_numbers(),
            name_bytes_max: self.value_max / 4,
            table,
            policy,
            target,
            watches,
            waits: &self.waits,
            full: &self.full,
            room: Room::new(self.operations_max),
            now,
            wake_at,
            effects: Effects::default(),
        };
        step.move_partitions();
        step.update_records();
        self.wake_at = step.wake_at;
        if step.table.is_changed() {
            let is_dead = |holder: &Holder| watches.presence(&holder.member) == Presence::Gone;
            let write = step.table.write(term.leader.clone(), &watches.keys, is_dead);
            let effects = step.effects;
            self.send_step(write, effects, now, out);
        }
    }

    fn send_step(&mut self, write: Write, effects: Effects, now: Instant, out: &mut Outputs) {
        let Records::Loaded(table) = &self.records else { return };
        let too_large = write.records.iter().filter(|record| record.bytes > self.value_max);
        let full: Vec<Name> = too_large.map(|record| table.holders[record.holder].member.clone()).collect();
        if !full.is_empty() {
            log::warn!(members = ?full, "members with full records get no more partitions");
            self.full.extend(full);
            self.session.back_off_until(now + BACK_OFF);
            // The table contains the step, but the store will not.
            self.records = Records::Unread;
            return;
        }
        let txn = effects.add_to(write.txn, &self.watches.keys);
        out.extend(effects.warnings.into_iter().map(Output::Deliver));
        let holders = write.records.iter().map(|record| record.holder).collect();
        self.pending.commit(Purpose::Step { holders, sent_at: now }, txn, out);
    }

    // Answers of the store ------------------------------------------------------------------------

    fn on_listed(&mut self, tag: u64, listing: Result<Listing, Error>, now: Instant, out: &mut Outputs) {
        let Some(purpose) = self.pending.take(tag) else { return };
        let listing = match listing {
            Ok(listing) => listing,
            Err(error) => {
                log::debug!(%error, "cannot read the assignment of partitions; retrying");
                self.forget();
                self.session.back_off_until(now + BACK_OFF);
                return;
            }
        };
        let Records::Loading { plan, entries, numbers } = &mut self.records else { return };
        if matches!(purpose, Purpose::ReadPlan) {
            *plan = listing.into_entries().into_iter().find(|entry| *entry.key() == self.watches.keys.plan);
            return;
        }
        let (has_more, revision) = (listing.has_more(), listing.revision());
        numbers.as_mut().unwrap_or(entries).extend(listing.into_entries());
        if has_more {
            return;
        }
        if self.watches.scheme == Scheme::Named && numbers.is_none() {
            *numbers = Some(Vec::new());
            return;
        }
        // A listing may name any older revision. If the partitions were deleted, only the election
        // of this assignor is known to be later than all of their steps.
        let elected = match self.term.as_ref().map(|term| &term.leader) {
            Some(Guard::Held(leader)) => leader.created(),
            _ => revision,
        };
        match load(plan.as_ref(), entries, numbers.as_deref(), revision.max(elected)) {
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
                if table.is_cluttered() {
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
        self.watches.are_running = false;
        self.watches.reset();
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
        self.full.clear();
        self.waits = Waits::default();
    }

    /// Makes the assignor read everything again before its next step.
    fn forget(&mut self) {
        (self.records, self.planning) = (Records::Unread, Planning::Due);
    }
}

/// Builds the table. Only the assignor of named members has read `numbers`.
fn load(
    plan: Option<&Entry>,
    records: &[Entry],
    numbers: Option<&[Entry]>,
    reached: Revision,
) -> Result<Table, Error> {
    let mut table = Table::load(plan, records, reached)?;
    match (numbers, plan) {
        (Some(numbers), _) => table.numbering = Numbering::load(numbers)?,
        (None, Some(plan)) if table.plan.scheme == Scheme::Named => return Err(has_names(plan)),
        (None, _) => {}
    }
    Ok(table)
}

fn earliest(one: Option<Instant>, other: Option<Instant>) -> Option<Instant> {
    one.into_iter().chain(other).min()
}

// One step: which partitions move now -------------------------------------------------------------

/// The next step, while the assignor applies it to the table.
struct Step<'a> {
    table: &'a mut Table,
    policy: &'a Policy,
    target: &'a Target,
    watches: &'a Watches,
    waits: &'a Waits,
    full: &'a [Name],
    room: Room,
    /// False for each number whose name is removed, or that has none.
    is_wanted: Vec<bool>,
    /// A member gets no further names while its record has this many bytes of them.
    name_bytes_max: usize,
    /// The group starts cold, and has fewer members than its minimum.
    awaits_members: bool,
    now: Instant,
    /// The state of each holder that the table had before this step.
    holders: Vec<HolderState>,
    wake_at: Option<Instant>,
    effects: Effects,
}

/// What a step does with one partition.
enum Action {
    /// Gives it to this member under a new token. The member may be its present holder.
    Grant(Name),
    /// Leaves it without an owner.
    Free,
    /// Asks its holder to stop it.
    Revoke,
    /// Ends all grants of the holder at this index, which has not stopped the partition in time.
    Evict(usize),
}

impl Step<'_> {
    /// Decides for one partition after the other, and applies each action that fits. A full step
    /// still takes the actions that only concern records which it writes anyway.
    fn move_partitions(&mut self) {
        for (index, state) in self.holders.iter().enumerate() {
            self.table.forget_names(index, state.ack.as_ref().map_or(0, |ack| ack.seq));
        }
        for partition in 0..self.table.plan.count {
            let Some(action) = self.decide(partition).and_then(|it| self.pace(partition, it)) else {
                continue;
            };
            if self.room.has_space(self.effects.entries() + self.added_by(partition, &action), self.table) {
                self.apply(partition, action);
                self.room.count_action(partition, self.table);
            }
        }
    }

    /// Holds a grant back until its receiver has acknowledged earlier names, and is below its limit.
    fn pace(&self, partition: u32, action: Action) -> Option<Action> {
        let Action::Grant(member) = &action else { return Some(action) };
        let Some(receiver) = self.table.index_of(member).map(|at| &self.table.holders[at]) else {
            return Some(action);
        };
        if receiver.name_bytes >= self.name_bytes_max {
            return None;
        }
        let has_room = self.target.owner_of(partition)?.seat.has_room(receiver.partitions.len());
        if has_room || receiver.partitions.contains(&partition) || planted(Bug::LimitExceededInMove) {
            return Some(action);
        }
        // Two full members that swap partitions would otherwise wait for each other.
        let Placement { holder, revoked_in, .. } = self.table.placement(partition)?;
        self.holders[holder].has_stopped(partition, revoked_in?).then_some(Action::Free)
    }

    /// How many further entries the transaction names if it includes `action`.
    fn added_by(&self, partition: u32, action: &Action) -> usize {
        let of_holder = self.table.placement(partition).map_or(0, |Placement { holder, .. }| {
            let is_newly_dead = self.holders[holder].presence == Presence::Gone
                && !self.effects.dead.contains(&self.table.holders[holder].member);
            self.table.added_by(Some(holder)) + 2 * usize::from(is_newly_dead)
        });
        let of_action = match action {
            Action::Grant(member) => {
                let guard = usize::from(!self.effects.receivers.contains(member));
                self.table.added_by(self.table.index_of(member)) + guard
            }
            Action::Evict(_) => 2,
            Action::Free | Action::Revoke => 0,
        };
        of_holder + of_action
    }

    /// Decides whether `partition` moves now. `None` leaves it as it is.
    fn decide(&mut self, partition: u32) -> Option<Action> {
        if self.awaits_members {
            return None;
        }
        let goal = self.goal(partition);
        let Some(placement) = self.table.placement(partition) else {
            let Goal::Member(member) = goal else { return None };
            return Some(Action::Grant(member));
        };
        let (holder, state) = (&self.table.holders[placement.holder], &self.holders[placement.holder]);
        let stays = matches!(&goal, Goal::Member(member) if *member == holder.member);
        match (state.presence, placement.revoked_in) {
            // The partitions of a dead member wait for its restart, unless a member is to get them.
            (Presence::Gone, _) if goal == Goal::Unplaced && self.waits.is_kept(holder, self.now) => None,
            (Presence::Gone, _) => goal.into_move(),

            // The holder has the grant. If it refuses that as void, it gets a new one.
            (_, None) if stays => {
                state.refuses(partition, placement).then(|| Action::Grant(holder.member.clone()))
            }
            // The holder may be shutting down for a restart.
            (Presence::Partial, None) if holder.keep_ms > 0 => None,
            (_, None) if goal == Goal::Wait => None,
            (_, None) => Some(Action::Revoke),

            // The partition is revoked. A new grant follows once it stops or the plan changes back.
            (Presence::Here, Some(_)) if stays && !holder.evicted => goal.into_move(),
            (_, Some(step)) if state.has_stopped(partition, step) => goal.into_move(),
            (_, Some(step)) => self.decide_unstopped(placement.holder, step, goal),
        }
    }

    /// Decides for a partition that `step` has revoked and that its holder has not stopped.
    fn decide_unstopped(&mut self, index: usize, step: u64, goal: Goal) -> Option<Action> {
        let holder = &self.table.holders[index];
        let since = self.waits.draining_since(holder, step).unwrap_or(self.now);
        let overdue_at = since + Duration::from_millis(holder.drain_ms) + DRAIN_GRACE;
        if self.now < overdue_at {
            self.wake_at = earliest(self.wake_at, Some(overdue_at));
            return None;
        }
        match (self.policy.overdue, goal) {
            (DrainPolicy::Evict, _) if holder.evicted => None,
            (DrainPolicy::Evict, _) if planted(Bug::EvictedUnheard) => Some(Action::Evict(index)),
            // An eviction deletes the member entry. Without an acknowledgement, no entry would then
            // show that the member may still work.
            (DrainPolicy::Evict, _) => {
                (self.holders[index].presence == Presence::Here).then_some(Action::Evict(index))
            }
            (DrainPolicy::Force, Goal::Member(member)) => Some(Action::Grant(member)),
            (DrainPolicy::Force | DrainPolicy::Wait, _) => None,
        }
    }

    /// Where the plan wants `partition`. A member with a full record gets no further partition.
    fn goal(&self, partition: u32) -> Goal {
        if !self.is_wanted[partition as usize] {
            return Goal::Removed;
        }
        let Some(candidate) = self.target.owner_of(partition) else { return Goal::Unplaced };
        let holder =
            self.table.placement(partition).map(|placement| &self.table.holders[placement.holder].member);
        match &candidate.member {
            Some(member) if holder == Some(member) || !self.full.contains(member) => {
                Goal::Member(member.clone())
            }
            _ => Goal::Wait,
        }
    }

    fn apply(&mut self, partition: u32, action: Action) {
        match action {
            Action::Grant(member) => {
                self.note_departure(partition, Some(&member));
                let index = self.table.holder(&member);
                let holder = &mut self.table.holders[index];
                if let Some(entry) = self.watches.member(&member) {
                    holder.set_profile(entry.value());
                }
                holder.drain_ms = millis(self.policy.drain);
                holder.keep_ms = holder.keep_ms.max(millis(self.policy.keep_for));
                self.table.grant(partition, index);
                self.effects.receivers.insert(member);
            }
            Action::Free => {
                self.note_departure(partition, None);
                self.table.free(partition);
            }
            Action::Revoke => self.table.revoke(partition),
            Action::Evict(index) => {
                self.table.evict(index);
                let member = self.table.holders[index].member.clone();
                self.effects.evicted.extend(self.watches.member(&member).map(|entry| entry.stamp().clone()));
                self.effects.warnings.push(Delivery::Forced { member, evicted: true });
            }
        }
    }

    /// Records that the step takes `partition` from a dead holder, or by force from a live one.
    fn note_departure(&mut self, partition: u32, receiver: Option<&Name>) {
        let Some(placement) = self.table.placement(partition) else { return };
        let (member, state) = (&self.table.holders[placement.holder].member, &self.holders[placement.holder]);
        let has_stopped = placement.revoked_in.is_some_and(|step| state.has_stopped(partition, step));
        if state.presence == Presence::Gone {
            self.effects.dead.insert(member.clone());
        } else if !has_stopped && receiver != Some(member) {
            self.effects.warnings.push(Delivery::Forced { member: member.clone(), evicted: false });
        }
    }

    /// Stores the standbys and announced restarts of members, and deletes the empty records of dead
    /// ones, as far as the transaction has room.
    fn update_records(&mut self) {
        let mut standbys = self.standbys();
        for index in 0..self.holders.len() {
            if !self.has_space_for(Some(index)) {
                continue;
            }
            let (holder, state) = (&mut self.table.holders[index], &self.holders[index]);
            match state.presence {
                Presence::Here => {
                    let standby = standbys.remove(&holder.member).unwrap_or_default();
                    let keep_ms = match &state.ack {
                        Some(ack) if holder.is_stored() => ack.restart_ms.max(millis(self.policy.keep_for)),
                        _ => holder.keep_ms,
                    };
                    if holder.standby != standby || holder.keep_ms != keep_ms {
                        (holder.standby, holder.keep_ms) = (standby, keep_ms);
                        self.table.touch(index);
                        self.room.count_record(index, self.table);
                    }
                }
                Presence::Gone if holder.partitions.is_empty() && holder.is_stored() => {
                    self.table.touch(index)
                }
                Presence::Gone | Presence::Partial => {}
            }
        }
        self.add_idle_members(standbys);
    }

    /// Creates the records of members without partitions. They need one to stand by, or to show
    /// that the group [has started](Watches::has_started).
    fn add_idle_members(&mut self, mut standbys: BTreeMap<Name, Vec<u32>>) {
        for Candidate { member, profile, .. } in &self.target.inputs.candidates {
            let Some(member) = member.as_ref().filter(|it| self.table.index_of(it).is_none()) else {
                continue;
            };
            let standby = standbys.remove(member).unwrap_or_default();
            let is_needed = !standby.is_empty() || self.policy.min_members > 1;
            if is_needed && !self.awaits_members && self.has_space_for(None) {
                let index = self.table.holder(member);
                self.table.holders[index].set_profile(profile);
                self.table.holders[index].standby = standby;
                self.table.touch(index);
                self.room.count_record(index, self.table);
            }
        }
    }

    fn has_space_for(&self, holder: Option<usize>) -> bool {
        self.room.has_space(self.effects.entries() + self.table.added_by(holder), self.table)
    }

    /// The partitions for which each member should stand by. A partition keeps its standbys until
    /// it has moved. Otherwise the next plan would send it to the standby of its successor.
    fn standbys(&self) -> BTreeMap<Name, Vec<u32>> {
        let has_arrived = |partition: u32| {
            let placement = self.table.placements().get(partition as usize).copied().flatten();
            let goal = self.target.owner_of(partition).and_then(|candidate| candidate.member.as_ref());
            placement.map(|placement| &self.table.holders[placement.holder].member) == goal
        };
        let planned = self.target.standbys().filter(|(_, partition)| has_arrived(*partition));
        let stored = self.table.holders.iter().flat_map(|it| it.standby.iter().map(|at| (&it.member, *at)));
        let mut by_member: BTreeMap<Name, Vec<u32>> = BTreeMap::new();
        for (member, partition) in planned.chain(stored.filter(|(_, partition)| !has_arrived(*partition))) {
            by_member.entry(member.clone()).or_default().push(partition);
        }
        by_member.retain(|member, _| !self.full.contains(member));
        by_member.values_mut().for_each(|partitions| partitions.sort_unstable());
        by_member
    }
}

/// Where the plan wants a partition.
#[derive(Debug, PartialEq, Eq)]
enum Goal {
    /// On the member with this entry.
    Member(Name),
    /// On a node that cannot take it now, because it restarts or its record is full.
    Wait,
    /// On no member.
    Unplaced,
    /// Nowhere, not even on a node that is expected back: its name is no longer in the list.
    Removed,
}

impl Goal {
    /// The action for a partition that may leave its holder.
    fn into_move(self) -> Option<Action> {
        match self {
            Self::Member(member) => Some(Action::Grant(member)),
            Self::Wait => None,
            Self::Unplaced | Self::Removed => Some(Action::Free),
        }
    }
}

/// What a step needs besides its writes of the plan entry and the records.
#[derive(Default)]
struct Effects {
    /// The members that get a partition.
    receivers: BTreeSet<Name>,
    /// The members that lose a partition because they are dead.
    dead: BTreeSet<Name>,
    /// The member entries that the step deletes.
    evicted: Vec<Stamp>,
    warnings: Vec<Delivery>,
}

impl Effects {
    /// How many entries [`add_to`](Self::add_to) names.
    fn entries(&self) -> usize {
        let dead = if planted(Bug::DeadMembersUncounted) { 0 } else { self.dead.len() };
        self.receivers.len() + 2 * (dead + self.evicted.len())
    }

    /// Adds the evictions to `txn`, and guards that fail if the watches were out of date.
    fn add_to(&self, mut txn: Txn, keys: &Keys) -> Txn {
        for member in &self.receivers {
            txn = txn.present(keys.members.key(member.clone()));
        }
        for member in &self.evicted {
            if planted(Bug::EvictedUnheard) {
                continue;
            }
            // The acknowledgement has to outlast the member entry: without both, it counts as dead.
            txn = txn.present(keys.acks.key(member.key().name().clone()));
        }
        for member in &self.dead {
            txn = txn.absent(keys.members.key(member.clone()));
            if planted(Bug::EvictedAtOnce) {
                continue;
            }
            txn = txn.absent(keys.acks.key(member.clone()));
        }
        self.evicted.iter().cloned().fold(txn, Txn::delete)
    }
}

// The plan: where the partitions should be --------------------------------------------------------

/// Whether the assignor has a plan.
#[derive(Clone, Debug)]
enum Planning {
    /// It has to ask for one before its next step.
    Due,
    /// The planner works on the question with this number, which was made from these inputs.
    Asked {
        number: u64,
        inputs: Inputs,
    },
    Done(Target),
}

impl Planning {
    /// Adopts `plan`, unless it answers a question that was replaced or forgotten.
    fn on_answer(&mut self, answered: u64, plan: Plan, now: Instant) {
        let Self::Asked { number, inputs } = self else { return };
        if *number == answered {
            let inputs = std::mem::take(inputs);
            let plan = match &inputs.names {
                Some(names) => plan.spread(names.iter().map(|(_, number)| *number), inputs.count),
                None => plan,
            };
            *self = Self::Done(Target { plan, inputs, made_at: now, is_used: false });
        }
    }

    fn target(&self) -> Option<&Target> {
        if let Self::Done(target) = self { Some(target) } else { None }
    }
}

/// What a plan is made from.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Inputs {
    /// The candidate in each seat.
    candidates: Vec<Candidate>,
    count: u32,
    /// `None` in a numbered set.
    names: Option<Wanted>,
}

impl Inputs {
    /// The question to the planner. If names were only added since the `last` plan, the others stay
    /// where that plan has put them.
    fn problem(&self, table: &Table, last: Option<&Target>) -> Problem {
        let seats = self.candidates.iter().map(|candidate| candidate.seat.clone()).collect();
        let holder_seats = seats_of_holders(table, &self.candidates);
        let problem = match last.filter(|last| self.only_adds_to(&last.inputs)) {
            Some(last) => Problem::new(seats, last.plan.owners().to_vec()).without_moves(),
            None => Problem::new(seats, present_owners(table, &holder_seats)),
        };
        let problem = problem.with_standbys(present_standbys(table, &holder_seats));
        match &self.names {
            Some(names) => problem.of_names(names),
            None => problem,
        }
    }

    fn only_adds_to(&self, before: &Self) -> bool {
        let (Some(names), Some(old)) = (&self.names, &before.names) else { return false };
        let mut names = names.iter();
        self.candidates == before.candidates && old.iter().all(|old| names.any(|name| name == old))
    }

    fn wanted_numbers(&self) -> Vec<bool> {
        let mut is_wanted = vec![self.names.is_none(); self.count as usize];
        self.names.iter().flatten().for_each(|(_, number)| is_wanted[*number as usize] = true);
        is_wanted
    }
}

/// The latest answer of the planner, and the inputs that it was made from.
#[derive(Clone, Debug)]
struct Target {
    /// It has an owner, or none, for each number.
    plan: Plan,
    inputs: Inputs,
    made_at: Instant,
    /// Whether a step has followed it.
    is_used: bool,
}

impl Target {
    /// Whether the next step may follow this plan.
    ///
    /// A new plan serves for one step even if profiles or names have changed meanwhile. Otherwise a
    /// slow planner would never catch up with frequent changes.
    fn serves(&self, inputs: &Inputs, policy: &Policy, now: Instant) -> bool {
        if self.is_used {
            return self.inputs == *inputs && self.replan_at(policy).is_none_or(|at| now < at);
        }
        let [then, now] = [&self.inputs, inputs].map(|it| it.candidates.iter().map(Candidate::identity));
        self.inputs.count == inputs.count && then.eq(now)
    }

    fn replan_at(&self, policy: &Policy) -> Option<Instant> {
        Some(self.made_at + policy.replan_every?)
    }

    fn owner_of(&self, partition: u32) -> Option<&Candidate> {
        let seat = self.plan.owners().get(partition as usize).copied().flatten()?;
        self.inputs.candidates.get(seat as usize)
    }

    /// Each planned standby, with its partition.
    fn standbys(&self) -> impl Iterator<Item = (&Name, u32)> {
        let member = |seat: &u32| self.inputs.candidates.get(*seat as usize)?.member.as_ref();
        let partitions = self.plan.standbys.iter().zip(0..);
        partitions.flat_map(move |(seats, at)| seats.iter().filter_map(member).map(move |it| (it, at)))
    }
}

/// A node that the planner may give partitions to.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Candidate {
    /// The name of its member entry. `None` for a node that is expected back from a restart.
    member: Option<Name>,
    /// Its encoded [`MemberRecord`]. Any change of it causes a new plan.
    profile: Vec<u8>,
    seat: Seat,
    /// The node that it replaces, or the empty string.
    replaces: String,
}

impl Candidate {
    /// The members that may get partitions and the nodes that are expected back, ordered by node.
    fn all(table: &Table, watches: &Watches, waits: &Waits, now: Instant) -> Vec<Self> {
        let mut all: Vec<Self> =
            watches.members.entries().filter_map(|entry| Self::of_member(entry, table, watches)).collect();
        let replaced: BTreeSet<String> = all.iter().map(|candidate| candidate.replaces.clone()).collect();
        all.retain(|candidate| !replaced.contains(candidate.seat.node()));
        let mut seated: BTreeSet<String> =
            all.iter().flat_map(|it| [it.seat.node().to_owned(), it.replaces.clone()]).collect();
        for holder in table.holders.iter().filter(|it| !it.partitions.is_empty() && waits.is_kept(it, now)) {
            let Some(seat) = seat_of(holder) else { continue };
            if seated.insert(seat.node().to_owned()) {
                all.push(Self {
                    member: None,
                    profile: holder.profile.clone(),
                    seat: seat.away(),
                    replaces: String::new(),
                });
            }
        }
        all.sort_by(|one, other| one.seat.node().cmp(other.seat.node()));
        all
    }

    /// What a plan relies on to be safe: which member this is, and which partitions it can run.
    fn identity(&self) -> (Option<&Name>, &str, u32) {
        (self.member.as_ref(), self.seat.node(), self.seat.count())
    }

    /// The member of `entry`, if it has an acknowledgement, is ready and is not drained.
    fn of_member(entry: &Entry, table: &Table, watches: &Watches) -> Option<Self> {
        let member = entry.key().name();
        let ack = Ack::decode(watches.ack(member)?)?;
        let record: MemberRecord = serde_json::from_slice(entry.value()).ok()?;
        let takes_part = ack.scheme == watches.scheme && ack.stage != Stage::Leaving;
        (takes_part && record.is_ready() && !watches.is_drained(record.node())).then(|| Self {
            member: Some(member.clone()),
            profile: entry.value().to_vec(),
            seat: Seat::of(&record).partitions(ack.knows(&table.plan)).newcomer(ack.stage == Stage::New),
            replaces: ack.replaces,
        })
    }
}

fn seat_of(holder: &Holder) -> Option<Seat> {
    let record: MemberRecord = serde_json::from_slice(&holder.profile).ok()?;
    Some(Seat::of(&record))
}

/// For each holder, the seat that counts as the present owner of its partitions. That is the seat
/// of its member, else that of its restarted node, else that of the node that replaces it.
fn seats_of_holders(table: &Table, candidates: &[Candidate]) -> Vec<Option<u32>> {
    let mut by_member: BTreeMap<&Name, u32> = BTreeMap::new();
    let mut by_node: BTreeMap<&str, u32> = BTreeMap::new();
    for (seat, candidate) in (0_u32..).zip(candidates) {
        if let Some(member) = &candidate.member {
            by_member.insert(member, seat);
        }
        by_node.insert(candidate.seat.node(), seat);
        by_node.entry(candidate.replaces.as_str()).or_insert(seat);
    }
    let find_seat = |holder: &Holder| {
        by_member.get(&holder.member).or_else(|| by_node.get(seat_of(holder)?.node())).copied()
    };
    table.holders.iter().map(find_seat).collect()
}

fn present_owners(table: &Table, holder_seats: &[Option<u32>]) -> Vec<Option<u32>> {
    if planted(Bug::OwnersForgotten) {
        return vec![None; table.placements().len()];
    }
    table
        .placements()
        .iter()
        .map(|placement| placement.and_then(|placement| holder_seats[placement.holder]))
        .collect()
}

fn present_standbys(table: &Table, holder_seats: &[Option<u32>]) -> Vec<Vec<u32>> {
    if table.holders.iter().all(|holder| holder.standby.is_empty()) {
        return Vec::new();
    }
    let mut standbys = vec![Vec::new(); table.placements().len()];
    for (holder, seat) in table.holders.iter().zip(holder_seats) {
        let Some(seat) = *seat else { continue };
        for partition in holder.standby.iter().filter(|partition| **partition < table.plan.count) {
            standbys[*partition as usize].push(seat);
        }
    }
    standbys
}

// The members, as the watches show them -----------------------------------------------------------

/// The collections that the assignor watches while it leads.
#[derive(Clone, Debug)]
struct Watches {
    keys: Keys,
    /// The scheme of the members that this assignor serves.
    scheme: Scheme,
    are_running: bool,
    members: View,
    /// The drains that operators have set.
    status: View,
    acks: View,
    names: View,
    /// The records. Only the assignor should change them, so this view only reveals deletions.
    records: View,
    /// The records have had an event since the assignor last compared them with its table.
    records_changed: bool,
}

/// Which of its two session-owned entries a member has: the member entry and the acknowledgement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Presence {
    /// Both. It can get partitions.
    Here,
    /// One, or both during a shutdown that drains. It joins or leaves, and may still run partitions.
    Partial,
    /// Neither. Its session has ended, or it has stopped all partitions and left.
    Gone,
}

/// The entries of one holder, decoded once for each step.
struct HolderState {
    presence: Presence,
    ack: Option<Ack>,
}

impl HolderState {
    /// Whether the holder has stopped `partition` since `step` revoked it.
    fn has_stopped(&self, partition: u32, step: u64) -> bool {
        match &self.ack {
            None => false,
            Some(ack) if planted(Bug::BareAck) => ack.seq > 0,
            Some(ack) if planted(Bug::SilenceIsRelease) => {
                ack.except.is_empty() || ack.covers(partition, step)
            }
            Some(ack) => ack.covers(partition, step),
        }
    }

    /// Whether the holder has declared the grant in `placement` void.
    fn refuses(&self, partition: u32, placement: Placement) -> bool {
        self.ack.as_ref().is_some_and(|ack| ack.refuses(partition, placement.token))
    }
}

impl Watches {
    fn new(keys: Keys, scheme: Scheme) -> Self {
        Self {
            keys,
            scheme,
            are_running: false,
            members: View::default(),
            status: View::default(),
            acks: View::default(),
            names: View::default(),
            records: View::default(),
            records_changed: false,
        }
    }

    /// Starts or stops the watches.
    fn run(&mut self, are_wanted: bool, out: &mut Outputs) {
        if are_wanted == self.are_running {
            return;
        }
        self.are_running = are_wanted;
        let Keys { members, status, acks, assigned, names, .. } = &self.keys;
        let names = (self.scheme == Scheme::Named).then_some((NAMES, names));
        for (watch_id, collection) in
            [(MEMBERS, members), (STATUS, status), (ACKS, acks), (RECORDS, assigned)].into_iter().chain(names)
        {
            out.push(if are_wanted {
                Output::Watch { watch_id, target: WatchTarget::Collection(collection.clone()) }
            } else {
                Output::Unwatch { watch_id }
            });
        }
        self.reset();
    }

    fn reset(&mut self) {
        for view in [&mut self.members, &mut self.status, &mut self.acks, &mut self.names, &mut self.records]
        {
            view.reset();
        }
    }

    fn on_event(&mut self, watch_id: u8, event: WatchEvent) {
        match watch_id {
            MEMBERS => self.members.apply(event),
            STATUS => self.status.apply(event),
            ACKS => self.acks.apply(event),
            NAMES => self.names.apply(event),
            _ => {
                self.records.apply(event);
                self.records_changed = true;
            }
        }
    }

    fn are_known(&self) -> bool {
        self.members.is_known()
            && self.status.is_known()
            && self.acks.is_known()
            && (self.scheme == Scheme::Numbered || self.names.is_known())
    }

    fn member(&self, member: &Name) -> Option<&Entry> {
        self.members.get(&self.keys.members.key(member.clone()))
    }

    fn ack(&self, member: &Name) -> Option<&Entry> {
        self.acks.get(&self.keys.acks.key(member.clone()))
    }

    fn is_drained(&self, node: &str) -> bool {
        Name::parse(node)
            .is_ok_and(|node| self.status.get(&self.keys.status.key(node)).is_some_and(is_drained))
    }

    fn presence(&self, member: &Name) -> Presence {
        match (self.member(member), self.ack(member)) {
            (Some(_), Some(_)) => Presence::Here,
            (None, None) => Presence::Gone,
            (None, Some(_)) if planted(Bug::EvictedAtOnce) => Presence::Gone,
            _ => Presence::Partial,
        }
    }

    /// Whether a living process has been part of the running group. If not, this is a cold start,
    /// whichever records dead members have left.
    fn has_started(&self, table: &Table) -> bool {
        let mut budget = Budget::default();
        table.holders.iter().any(|holder| self.presence(&holder.member) != Presence::Gone)
            || self.acks.entries().any(|entry| budget.ack(entry).is_some_and(|ack| ack.has_rejoined))
    }

    /// Whether a numbered member is present, or may still run a partition.
    fn has_numbered_member(&self, table: &Table) -> bool {
        let is_named = |entry: &Entry| Ack::decode(entry).is_some_and(|ack| ack.scheme == Scheme::Named);
        let is_silent = |it: &Holder| self.member(&it.member).is_some() && self.ack(&it.member).is_none();
        !self.acks.entries().all(is_named) || table.holders.iter().any(is_silent)
    }

    fn holder_states(&self, table: &Table) -> Vec<HolderState> {
        let mut budget = Budget::default();
        let state = |holder: &Holder| {
            let ack = self.ack(&holder.member).and_then(|entry| budget.ack(entry));
            let is_leaving = ack.as_ref().is_some_and(|ack| ack.stage == Stage::Leaving);
            HolderState {
                presence: if is_leaving { Presence::Partial } else { self.presence(&holder.member) },
                ack,
            }
        };
        table.holders.iter().map(state).collect()
    }

    /// Whether the watch has passed the write of `stamp` and does not show that record.
    fn is_record_deleted(&self, stamp: &Stamp) -> bool {
        let view = &self.records;
        let is_there = view.get(stamp.key()).is_some_and(|entry| entry.stamp().is_same_incarnation(stamp));
        view.is_known() && stamp.modified() <= view.revision() && !is_there
    }

    /// Sets the number of partitions to the largest count that a member knows.
    fn follow_counts(&self, table: &mut Table) {
        let mut budget = Budget::default();
        let acks = self.acks.entries().filter_map(|entry| budget.ack(entry));
        let acks: Vec<Ack> = acks.filter(|ack| ack.scheme == Scheme::Numbered).collect();
        let Some(largest) = acks.iter().map(|ack| ack.knows(&table.plan)).max() else { return };
        let grown = acks.iter().map(|ack| ack.grown).fold(table.plan.known_to_all(), u32::max);
        table.set_known_to_all(grown.min(largest).min(MAX_PARTITIONS));
        table.resize(largest);
    }
}

// The time that members get -----------------------------------------------------------------------

/// Since when the assignor waits for restarts and for drains. The store holds no times, so each
/// assignor counts from the moment at which it first sees a wait.
#[derive(Clone, Debug, Default)]
struct Waits {
    /// Since when each member that has partitions is gone.
    gone: BTreeMap<Name, Instant>,
    /// Since when each member drains the partitions that one step has revoked.
    draining: BTreeMap<(Name, u64), Instant>,
}

impl Waits {
    /// Begins the waits that are new, and drops those that are over.
    fn update(&mut self, table: &Table, watches: &Watches, now: Instant) {
        let before = std::mem::take(self);
        for Holder { member, .. } in table.holders.iter().filter(|holder| !holder.partitions.is_empty()) {
            if watches.presence(member) == Presence::Gone {
                self.gone.insert(member.clone(), before.gone.get(member).copied().unwrap_or(now));
            }
        }
        for placement in table.placements().iter().flatten() {
            let Some(step) = placement.revoked_in else { continue };
            let key = (table.holders[placement.holder].member.clone(), step);
            let since = before.draining.get(&key).copied().unwrap_or(now);
            self.draining.entry(key).or_insert(since);
        }
    }

    fn draining_since(&self, holder: &Holder, step: u64) -> Option<Instant> {
        self.draining.get(&(holder.member.clone(), step)).copied()
    }

    /// Until when the partitions of a dead holder are kept for the restart of its node.
    fn kept_until(&self, holder: &Holder) -> Option<Instant> {
        let since = self.gone.get(&holder.member)?;
        (holder.keep_ms > 0).then(|| *since + Duration::from_millis(holder.keep_ms))
    }

    fn is_kept(&self, holder: &Holder, now: Instant) -> bool {
        self.kept_until(holder).is_some_and(|until| now < until)
    }

    fn next_end_of_keeping(&self, table: &Table, now: Instant) -> Option<Instant> {
        table.holders.iter().filter_map(|holder| self.kept_until(holder)).filter(|until| now < *until).min()
    }
}
