//! The protocol of a work-set in one process.
//!
//! # The life of an item
//!
//! An item is one persistent entry. While it is open it names one *list*, and that list names it.
//! Workers read lists instead of items, so a claim costs the same however many items wait.
//!
//! 1. [`add`](produce::add) creates the item with a new list: in `ready`, or in `later` if the item is
//!    delayed.
//! 2. [`claimer`] moves the id from that list into a new *claim list*, whose name is
//!    that of the worker. It does not write the item. The revision of this commit is the
//!    claim's token.
//! 3. [`settle`](finish::settle) writes the result into the item. The item is then done, a dead letter,
//!    or open in a new list. A failed item waits in `later` for its back-off: see
//!    [`Verdict::apply`].
//! 4. [`rescue`](upkeep) opens the item in a new list if its worker dies before step 3. A worker that
//!    only loses its session [catches up](finish) on step 3 in the next one. With an outage tolerance,
//!    its handlers go on meanwhile, and the rescue waits.
//! 5. [`retention`](upkeep::retention) deletes a done item in the end. Until then its id
//!    cannot be added again.
//!
//! # Why an item is completed once
//!
//! Only one worker gets the id out of a list, because a claim requires the list to be unchanged.
//! A completion requires the claim list to exist, and the item to be as the claim read it. Every
//! other end of a claim writes or deletes the item, so the completion of an earlier claim fails
//! (P4). No wall clock takes part: a claim ends by its own process, or after its session.
//!
//! A list may name an item that has left it, but an unclaimed open item is never missing from its
//! list. So a worker reads the items of a list, and skips those that name another list.
//!
//! # The parts
//!
//! The machine consists of five [`Part`]s, which share the [`Core`]. [`State`] routes the inputs to them,
//! and asks them for the next request in the order of the [`schedule`].
//!
//! | part | its job |
//! |---|---|
//! | [`produce`] | adds items, and changes those that exist |
//! | [`claim`] | gets items for the callers of this process |
//! | [`finish`] | follows the claims of this process until they end |
//! | [`upkeep`] | repairs what failures leave behind, and deletes what has expired |
//! | [`keyed`] | runs the items of each key in order |
//!
//! The machine has one request under way at a time. Its copy of its own entries therefore always
//! matches the store, and the next request carries everything that callers have asked for
//! meanwhile.
//!
//! # Adding to it
//!
//! A new kind of request needs a `Task` and a `Step` in its part, and a place in the [`schedule`]. If it
//! claims, settles or adds items, say so in the methods of [`Purpose`].
//!
//! A new part is a field of [`Parts`]. The compiler then asks for its [`Part`], and for its place in the
//! methods of [`State`] that tick, send and reply.

mod claim;
mod finish;
mod keyed;
mod messages;
mod part;
mod produce;
mod schedule;
mod shared;
#[cfg(test)]
mod tests;
mod upkeep;

use std::collections::VecDeque;

use claim::{Claiming, claimer};
pub(super) use finish::settle::{Completion, Ending, UNSTORED_MAX, Verdict};
use finish::{Finishing, extend};
use keyed::Keyed;
pub(super) use messages::{Attempts, Delivery, NewClaim, Request, Want};
use part::{Part, Purpose, Reply, Reset, session_lost, wrap};
use produce::Producing;
pub(super) use produce::add::Existing;
pub(super) use produce::edit::Edit;
use schedule::{Schedule, Task, URGENT};
use shared::Core;
pub(super) use shared::Process;
pub(super) use shared::successors::Successors;
pub(super) use shared::txn::Limits;
use shared::workers::{Joining, may_have_left};
use upkeep::Upkeep;

use crate::engine::{Context, Input, Machine, Output};
use crate::error::Error;
use crate::names::Name;
use crate::session::Outage;
use crate::session::commands::Commands;
use crate::spi::{Capabilities, Outcome, Txn, WatchEvent};
use crate::time::Instant;

/// The id of the watch on the entries of all workers.
const WORKERS_WATCH: u8 = 0;
/// The id of the watch on `ready`. It runs while a caller waits, or on behalf of idle workers.
const READY_WATCH: u8 = 1;
/// The id of a dispatcher's watch on the entries of the idle workers.
const IDLE_WATCH: u8 = 2;
/// The id of an idle worker's watch on its own entry in `idle`.
const OWN_IDLE_WATCH: u8 = 3;
/// The id of a worker's watch on the settings and the cancellations.
const CONTROL_WATCH: u8 = 4;
/// The id of the watch on the tallies. It runs while items wait for room under a limit.
const TALLY_WATCH: u8 = 5;
/// The id of the watch on the plain items, which a worker of a work-set with keys has.
const STRAY_WATCH: u8 = 6;

type Outputs = Vec<Output<Delivery>>;

#[derive(Debug)]
pub(super) struct State {
    core: Core,
    parts: Parts,
    schedule: Schedule,
}

#[derive(Debug)]
struct Parts {
    producing: Producing,
    claiming: Claiming,
    finishing: Finishing,
    upkeep: Upkeep,
    keyed: Keyed,
}

impl Parts {
    fn all(&self) -> [&dyn Part; 5] {
        let Self { producing, claiming, finishing, upkeep, keyed } = self;
        [producing, claiming, finishing, upkeep, keyed]
    }

    fn reset(&mut self, cause: Reset, core: &Core, out: &mut Outputs) {
        let Self { producing, claiming, finishing, upkeep, keyed } = self;
        let all: [&mut dyn Part; 5] = [producing, claiming, finishing, upkeep, keyed];
        for part in all {
            part.reset(cause, core, out);
        }
    }
}

impl Machine for State {
    type Request = Request;
    type Delivery = Delivery;

    const OBEYS: bool = true;

    fn obey(&mut self, commands: &Commands) {
        self.core.restraint = commands.of_work_set(&self.core.name);
        self.core.is_drained = commands.is_drained;
    }

    const HEEDS_OUTAGES: bool = true;

    fn note_outage(&mut self, outage: Outage) {
        self.core.outage = Some(outage);
    }

    const SERVES_WORK: bool = true;

    fn begin_finishing(&mut self) {
        self.core.begin_finishing();
    }

    fn on_input(&mut self, input: Input<Request>, context: &Context<'_>, out: &mut Outputs) {
        if matches!(input, Input::SessionDown) {
            self.core.before_session_ends(context.now);
        }
        self.core.session.apply(&input);
        match input {
            Input::Request(request) => self.on_request(request, context, out),
            Input::Committed { tag, outcome } => self.on_committed(tag, outcome, context, out),
            Input::Stale { tag } => {
                if let Some(purpose) = self.core.pending.take(tag) {
                    self.on_reply(purpose, Reply::Stale, context, out);
                }
            }
            Input::Watched { watch_id, event } => self.on_watched(watch_id, event, context, out),
            Input::Rollback { .. } => self.on_rollback(context.now, out),
            Input::SessionUp { .. } => {
                self.parts.upkeep.on_session_up();
                self.parts.finishing.settler.former.decide(&self.core);
            }
            Input::SessionDown => self.on_session_down(context, out),
            Input::Closing | Input::Tick | Input::Listed { .. } => {}
        }
        self.advance(context, out);
        self.core.fitness.remember(context.now, out);
        let Parts { claiming, finishing, keyed, .. } = &mut self.parts;
        // Beside other callers, the turns might never run out.
        if !keyed.has_turns(&self.core) || !claiming.claimer.is_empty() {
            finishing.settler.answer_flushed(&self.core, out);
        }
    }

    fn check_invariants(&self) {
        self.core.check_invariants();
        for part in self.parts.all() {
            part.check_invariants(&self.core);
        }
    }

    fn next_wake(&self) -> Option<Instant> {
        let of_parts = self.parts.all().into_iter().filter_map(|part| part.next_wake(&self.core));
        of_parts.chain(self.core.next_wake()).min()
    }

    fn is_idle(&self) -> bool {
        self.core.is_idle() && self.parts.all().iter().all(|part| part.is_idle(&self.core))
    }
}

impl State {
    pub(super) fn new(name: Name, process: Process, capabilities: &Capabilities) -> Self {
        let core = Core::new(name, process, capabilities);
        let parts = Parts {
            producing: Producing::default(),
            claiming: Claiming::new(&core.collections, capabilities),
            finishing: Finishing::default(),
            upkeep: Upkeep::default(),
            keyed: Keyed::default(),
        };
        Self { core, parts, schedule: Schedule::default() }
    }

    // Inputs --------------------------------------------------------------------------------------

    fn on_request(&mut self, request: Request, context: &Context<'_>, out: &mut Outputs) {
        let Parts { producing, claiming, finishing, keyed, .. } = &mut self.parts;
        let core = &mut self.core;
        let now = context.now;
        match request {
            Request::Add { caller, items, policy } => {
                core.adopt_retention(policy.retention);
                producing.add(caller, items, policy.retention);
            }
            Request::Edit { caller, ids, edit } => producing.edit(caller, ids, edit),
            Request::Claim(want) => {
                core.policy = want.policy;
                claiming.claimer.push(want, core, now);
            }
            Request::Cancel { caller } => {
                claiming.claimer.cancel(caller);
                finishing.cancel_poll(caller);
            }
            Request::Undelivered { want, claims } => {
                finishing.settler.release(claims, core, out);
                claiming.claimer.push_front(want);
            }
            Request::Recalled(memo) => core.fitness.on_recalled(&memo, now),
            Request::Retire => claiming.claimer.retire(),
            Request::Clock(reading) => claiming.on_clock(reading.as_ref(), now),
            Request::Settle { caller, policy, endings } => {
                finishing.settle(caller, policy, endings, core, context, out)
            }
            Request::SettleAndClaim { endings, want } => {
                core.policy = want.policy;
                finishing.settle(None, want.policy, endings, core, context, out);
                claiming.claimer.push(want, core, now);
            }
            Request::Extend { caller, claims, span } => {
                finishing.extend(extend::Call::new(caller, claims, span, core), core, now, out)
            }
            Request::Poll(want) => finishing.poll(want),
            Request::KeepMore(items) => core.keeps_most += u64::from(items),
            Request::KeepFewer(items) => core.keeps_most = core.keeps_most.saturating_sub(items.into()),
            Request::Unused { claim } => finishing.on_unused(claim, core),
            Request::StartDeadline { claim, span } => finishing.start_deadline(claim, now + span, core, out),
            Request::Flush { caller } => finishing.settler.flush(caller),
            Request::Sweep { caller } => {
                keyed.sweep(core);
                finishing.settler.flush(caller);
            }
        }
        finishing.settler.expire_overdue(core, now, out);
    }

    fn on_committed(
        &mut self,
        tag: u64,
        outcome: Result<Outcome, Error>,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        let Some(purpose) = self.core.pending.take(tag) else { return };
        let reply = match outcome {
            Ok(Outcome::Committed(committed)) => Reply::Committed(committed),
            Ok(Outcome::Conflict(conflict)) => {
                self.core.on_conflict(&purpose, &conflict);
                self.parts.upkeep.on_conflict(&conflict, &mut self.core);
                Reply::Conflict(conflict)
            }
            Err(error) => {
                self.core.on_failed(&error, context.now);
                if error.is_store_full() {
                    self.parts.upkeep.cleaner.on_store_full(context.now);
                }
                Reply::Failed(error)
            }
        };
        self.on_reply(purpose, reply, context, out);
    }

    /// Passes a reply to the part that has made the request, and sends what has to follow at once.
    fn on_reply(&mut self, purpose: Purpose, reply: Reply, context: &Context<'_>, out: &mut Outputs) {
        let Parts { producing, claiming, finishing, upkeep, keyed } = &mut self.parts;
        let core = &mut self.core;
        let expects_items = upkeep.expects_items() || keyed.expects_items(core);
        if matches!(reply, Reply::Failed(_) | Reply::Stale) {
            // Such a request may have passed turns on.
            core.turns.request_sweep();
        }
        let next = match purpose {
            Purpose::Join(joining) => return self.on_join_reply(joining, reply, context.now, out),
            Purpose::SettleAndTake(step) => {
                let (of_settler, of_claimer) = reply.split();
                self.on_reply(Purpose::Finish(finish::Step::Settle(step)), of_settler, context, out);
                let take = claim::Step::Claim(claimer::Step::Take);
                return self.on_reply(Purpose::Claim(take), of_claimer, context, out);
            }
            Purpose::Produce(step) => {
                let peers = produce::Peers { cleaner: &mut upkeep.cleaner, claimer: &mut claiming.claimer };
                wrap(producing.on_reply(step, reply, core, peers, context, out), Purpose::Produce)
            }
            Purpose::Claim(step) => {
                let peers = claimer::Peers { settler: &mut finishing.settler, expects_items };
                wrap(claiming.on_reply(step, reply, core, peers, context, out), Purpose::Claim)
            }
            Purpose::Finish(step) => {
                if matches!(step, finish::Step::Settle(_)) {
                    claiming.on_settled();
                }
                wrap(
                    finishing.on_reply(step, reply, core, &mut upkeep.cleaner, context, out),
                    Purpose::Finish,
                )
            }
            Purpose::Upkeep(step) => {
                wrap(upkeep.on_reply(step, reply, core, &mut claiming.claimer, context, out), Purpose::Upkeep)
            }
            Purpose::Keyed(step) => {
                let peers =
                    keyed::Peers { claimer: &mut claiming.claimer, expects_items: upkeep.expects_items() };
                wrap(keyed.on_reply(step, reply, core, peers, context, out), Purpose::Keyed)
            }
        };
        if let Some((purpose, txn)) = next {
            self.core.pending.commit(purpose, txn, out);
        }
    }

    fn on_join_reply(&mut self, joining: Joining, reply: Reply, now: Instant, out: &mut Outputs) {
        let Self { core, parts, .. } = self;
        parts.keyed.on_join_reply(&reply);
        match reply {
            Reply::Committed(mut committed) => {
                let settings = committed.reads.pop().and_then(|listing| listing.into_entries().pop());
                if core.adopt_collections(settings.as_ref()) {
                    core.reset(Reset::Collections, out);
                    parts.reset(Reset::Collections, core, out);
                }
                core.on_joined(joining, committed, settings.as_ref());
            }
            Reply::Conflict(_) => core.back_off(now),
            Reply::Failed(error) => {
                core.back_off(now);
                parts.producing.on_join_failed(&error, core, out);
                parts.claiming.claimer.refuse_non_blocking(&error, out);
            }
            Reply::Stale | Reply::SessionLost => {}
        }
    }

    fn on_watched(&mut self, watch_id: u8, event: WatchEvent, context: &Context<'_>, out: &mut Outputs) {
        let Parts { claiming, finishing, upkeep, keyed, .. } = &mut self.parts;
        let core = &mut self.core;
        let now = context.now;
        match watch_id {
            WORKERS_WATCH => {
                if may_have_left(&event) {
                    upkeep.on_departure();
                    keyed.on_departure();
                }
                claiming.on_workers_changed(event, core, now);
                core.notice_deleted_entries(out);
            }
            CONTROL_WATCH => {
                if core.on_control_changed(event, context) {
                    claiming.claimer.on_settings_changed(core, out);
                }
                finishing.on_control_changed(core);
            }
            STRAY_WATCH => keyed.on_strays_changed(&event),
            _ => claiming.on_watched(watch_id, event, core, now, out),
        }
    }

    /// Drops everything that was read from the store, and has the claims checked.
    fn on_rollback(&mut self, now: Instant, out: &mut Outputs) {
        self.core.lost_claims.on_rollback(&self.core.control, now);
        if self.core.session.is_down() {
            self.parts.upkeep.on_rollback_without_session();
            self.parts.claiming.on_rollback_without_session(out);
            out.push(Output::Reconciled);
            return;
        }
        self.parts.reset(Reset::Rollback, &self.core, out);
        self.core.reset(Reset::Rollback, out);
    }

    /// The grants have ended with the session, unless they have a tolerance. Callers that add,
    /// claim or edit wait for the next session, unless their write was under way.
    fn on_session_down(&mut self, context: &Context<'_>, out: &mut Outputs) {
        while let Some(purpose) = self.core.pending.pop() {
            self.on_reply(purpose, Reply::SessionLost, context, out);
        }
        self.parts.finishing.settler.former.extend(self.core.held.take_all());
        self.core.reset(Reset::SessionDown, out);
        self.parts.reset(Reset::SessionDown, &self.core, out);
    }

    // Decisions, after each input -----------------------------------------------------------------

    fn advance(&mut self, context: &Context<'_>, out: &mut Outputs) {
        self.tick(context, out);
        let Core { session, pending, .. } = &self.core;
        if session.is_down() || session.is_backing_off() || !pending.is_empty() {
            return;
        }
        if self.send_first_of(&URGENT, context, out) {
            return;
        }
        for _ in 0..Schedule::LANES {
            let lane = self.schedule.next_lane();
            if self.send_first_of(lane, context, out) {
                break;
            }
        }
        self.watch_ready(out);
    }

    /// Runs the timers, answers the callers that need no request, and starts or stops the watches.
    fn tick(&mut self, context: &Context<'_>, out: &mut Outputs) {
        let Parts { producing, claiming, finishing, upkeep, keyed } = &mut self.parts;
        let core = &mut self.core;
        let now = context.now;
        claiming.refuse_if_shutting_down(core, out);
        producing.refuse_if_closing(core, out);
        core.expire_timers(now);
        producing.tick(now);
        claiming.tick(core, now);
        finishing.tick(core, claiming, context, out);
        // It comes after the deadlines of claims, which can put a claim list in doubt.
        upkeep.tick(core, now);
        claiming.claimer.answer_if_barred(core, out);
        if core.session.is_down() {
            return;
        }
        if !claiming.claimer.is_empty() || finishing.settler.former.outlasting.has_resumed() {
            core.workers.watch(out);
            core.control.watch(out);
        }
        keyed.tick(core, out);
        claiming.review_role(core, now, out);
        self.watch_ready(out);
    }

    fn watch_ready(&mut self, out: &mut Outputs) {
        let is_sequencing = self.parts.keyed.is_sequencing(&self.core);
        self.parts.claiming.watch_ready(&self.core, is_sequencing, out);
    }

    /// Sends the request of the first task that has one. Returns whether there was such a task.
    fn send_first_of(&mut self, tasks: &[Task], context: &Context<'_>, out: &mut Outputs) -> bool {
        for task in tasks {
            if let Some((purpose, txn)) = self.next_request(*task, context, out) {
                self.core.pending.commit(purpose, txn, out);
                return true;
            }
        }
        false
    }

    fn next_request(
        &mut self,
        task: Task,
        context: &Context<'_>,
        out: &mut Outputs,
    ) -> Option<(Purpose, Txn)> {
        let Parts { producing, claiming, finishing, upkeep, keyed } = &mut self.parts;
        let core = &mut self.core;
        match task {
            Task::Join => wrap(self.join(context), Purpose::Join),
            Task::Produce(task) => wrap(producing.next_request(task, core, context, out), Purpose::Produce),
            Task::Claim(task) => {
                wrap(claiming.next_request(task, core, finishing, context, out), Purpose::Claim)
            }
            Task::Finish(task) => wrap(finishing.next_request(task, core, context, out), Purpose::Finish),
            Task::SettleAndTake => {
                wrap(claiming.settle_and_take(core, finishing, context), Purpose::SettleAndTake)
            }
            Task::Upkeep(task) => {
                wrap(upkeep.next_request(task, core, claiming, context, out), Purpose::Upkeep)
            }
            Task::Keyed(task) => {
                let has_calls = producing.has_calls() || !finishing.settler.is_empty();
                let load = keyed::Load { is_asleep: claiming.is_asleep(core), has_calls };
                wrap(keyed.next_request(task, core, load, context), Purpose::Keyed)
            }
        }
    }

    /// The process joins the workers once a part has to write. A join grants nothing, so a hold
    /// delays only a process that would have to wait for its claims anyway.
    fn join(&self, context: &Context<'_>) -> Option<(Joining, Txn)> {
        if self.core.workers.has_joined() {
            return None;
        }
        let has_to_write = if self.core.session.is_on_hold() {
            self.parts.producing.has_calls() || !self.parts.finishing.settler.former.is_empty()
        } else {
            self.parts.all().iter().any(|part| part.has_to_write(&self.core))
        };
        if !has_to_write {
            return None;
        }
        let has_handlers = !self.parts.finishing.settler.former.outlasting.is_empty();
        let claims = has_handlers || !self.parts.claiming.claimer.is_empty();
        self.core.join(claims, context)
    }
}

/// Takes the first element of `queue`, if `is_wanted` accepts it.
fn pop_if<V>(queue: &mut VecDeque<V>, is_wanted: impl FnOnce(&V) -> bool) -> Option<V> {
    if queue.front().is_some_and(is_wanted) { queue.pop_front() } else { None }
}
