//! Gets items for the callers of this process.
//!
//! | file | its job |
//! |---|---|
//! | [`claimer`] | searches for lists, and claims from them |
//! | [`candidate`] | chooses the lists of a claim |
//! | [`throttle`] | keeps claims within the limits |
//! | [`sort`] | finds urgent items in a backlog of delayed ones |
//! | [`dispatch`], [`affinity`] | speed only: few wake-ups and conflicts |
//! | [`take`], [`window`] | speed only: few requests and short reads |

pub(super) mod affinity;
mod candidate;
pub(super) mod claimer;
mod dispatch;
mod sort;
pub(super) mod take;
mod throttle;
mod window;

use claimer::{Claimer, Peers};
use dispatch::Dispatch;

use super::finish::Finishing;
use super::finish::settle;
use super::{Core, IDLE_WATCH, OWN_IDLE_WATCH, Outputs, Part, READY_WATCH, Reply, Reset, TALLY_WATCH, wrap};
use crate::engine::Context;
use crate::session::closed;
use crate::spi::{Capabilities, ClockReading, Txn, WatchEvent};
use crate::time::Instant;
use crate::work_set::collections::Collections;
use crate::work_set::record::Condition;

#[derive(Debug)]
pub(super) struct Claiming {
    pub(super) claimer: Claimer,
    dispatch: Dispatch,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Task {
    Claim,
    Dispatch,
}

#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "only one exists at a time; a box would cost each claim")]
pub(crate) enum Step {
    Claim(claimer::Step),
    Dispatch(dispatch::Step),
}

impl Claiming {
    pub(super) fn new(collections: &Collections, capabilities: &Capabilities) -> Self {
        Self { claimer: Claimer::new(collections, capabilities), dispatch: Dispatch::default() }
    }

    /// Whether this process claims nothing until a dispatcher wakes it.
    pub(super) fn is_asleep(&self, core: &Core) -> bool {
        self.dispatch.is_asleep(core, &self.claimer)
    }

    pub(super) fn refuse_if_shutting_down(&mut self, core: &Core, out: &mut Outputs) {
        if core.is_shutting_down() {
            self.claimer.refuse_all(&closed("claim items of", core.name.as_str()), out);
        }
    }

    pub(super) fn tick(&mut self, core: &mut Core, now: Instant) {
        let is_working = !self.claimer.is_empty() || !core.held.is_empty();
        let takes_part = !core.is_drained && !core.is_shutting_down();
        core.fitness.tick(is_working, takes_part, now);
        self.claimer.tick(core, now);
    }

    /// Begins or ends the role of a dispatcher. Call it only while there is a session.
    pub(super) fn review_role(&mut self, core: &Core, now: Instant, out: &mut Outputs) {
        self.dispatch.tick(core, &mut self.claimer, now, out);
    }

    /// Watches `ready` while a caller waits for an item, and on behalf of idle workers.
    ///
    /// A sequencer that has work starts the next search itself, a few requests from now.
    pub(super) fn watch_ready(&mut self, core: &Core, is_sequencing: bool, out: &mut Outputs) {
        let Self { claimer, dispatch } = self;
        let can_wait = is_sequencing && !claimer.is_watching_ready();
        let for_callers = claimer.is_waiting() && !can_wait && !dispatch.relies_on_dispatchers(core, claimer);
        claimer.watch_ready(for_callers || dispatch.has_idle_workers(), core, out);
    }

    pub(super) fn next_request(
        &mut self,
        task: Task,
        core: &Core,
        finishing: &Finishing,
        context: &Context<'_>,
        out: &mut Outputs,
    ) -> Option<(Step, Txn)> {
        match task {
            Task::Claim if !self.may_claim(core, finishing) || !finishing.settler.keeps_up() => None,
            Task::Claim => {
                let context = self.for_claimer(core, context);
                wrap(self.claimer.next_request(core, &context, out), Step::Claim)
            }
            Task::Dispatch => wrap(self.dispatch.next_request(core, &self.claimer, context), Step::Dispatch),
        }
    }

    /// Builds a request that ends claims and makes the next one, if both are due and the store allows it.
    pub(super) fn settle_and_take(
        &mut self,
        core: &Core,
        finishing: &mut Finishing,
        context: &Context<'_>,
    ) -> Option<(settle::Step, Txn)> {
        // The settlements need the true time.
        if !self.may_claim(core, finishing) || self.for_claimer(core, context).wall != context.wall {
            return None;
        }
        self.claimer.take_with_settlements(&mut finishing.settler, core, context)
    }

    /// A worker that leaves delayed items to the others acts as if its wall clock were behind.
    fn for_claimer<'a>(&self, core: &Core, context: &Context<'a>) -> Context<'a> {
        let delay = core.fitness.claim_delay(&core.workers, context.now);
        if delay.is_zero() || self.claimer.has_caller_that_polls() {
            return *context;
        }
        Context { wall: context.wall.saturating_sub(delay), ..*context }
    }

    fn may_claim(&self, core: &Core, finishing: &Finishing) -> bool {
        !self.is_asleep(core) && !finishing.delays_claims()
    }

    pub(super) fn on_reply(
        &mut self,
        step: Step,
        reply: Reply,
        core: &mut Core,
        peers: Peers<'_>,
        context: &Context<'_>,
        out: &mut Outputs,
    ) -> Option<(Step, Txn)> {
        match step {
            Step::Claim(step) => {
                let context = self.for_claimer(core, context);
                wrap(self.claimer.on_reply(step, reply, core, peers, &context, out), Step::Claim)
            }
            Step::Dispatch(step) => {
                self.dispatch.on_reply(step, reply, core, &mut self.claimer, context, out);
                None
            }
        }
    }

    /// This process has ended claims, which makes room under a limit.
    pub(super) fn on_settled(&mut self) {
        self.claimer.throttle.on_settled();
    }

    pub(super) fn on_clock(&mut self, reading: Option<&ClockReading>, now: Instant) {
        self.claimer.throttle.on_clock(reading, now);
    }

    /// The ledger of the limits outlasts a session, so a rollback without one has to drop it too.
    pub(super) fn on_rollback_without_session(&mut self, out: &mut Outputs) {
        self.claimer.throttle.reset(Reset::Rollback, out);
    }

    pub(super) fn on_watched(
        &mut self,
        watch_id: u8,
        event: WatchEvent,
        core: &Core,
        now: Instant,
        out: &mut Outputs,
    ) {
        let Self { claimer, dispatch } = self;
        match watch_id {
            READY_WATCH => {
                claimer.on_ready_changed(event);
                dispatch.assign_ready_lists(core, claimer, now);
            }
            IDLE_WATCH => dispatch.on_idle_workers_changed(event, core, claimer, now),
            OWN_IDLE_WATCH => dispatch.on_own_entry_changed(&event, claimer, out),
            TALLY_WATCH => claimer.throttle.on_tallies_changed(event, core, now),
            _ => {}
        }
    }

    /// Applies an event to the view of the workers, and follows the dispatchers and the delays in it.
    pub(super) fn on_workers_changed(&mut self, event: WatchEvent, core: &mut Core, now: Instant) {
        let announces_delay = core.workers.may_announce_delay(&event);
        if announces_delay {
            self.claimer.search_again();
        }
        self.dispatch.note_dispatchers(&event, core);
        core.on_workers_changed(event);
        self.dispatch.on_fleet_changed(announces_delay, core, now);
    }
}

impl Part for Claiming {
    fn next_wake(&self, _: &Core) -> Option<Instant> {
        [self.claimer.next_wake(), self.dispatch.next_wake()].into_iter().flatten().min()
    }

    fn is_idle(&self, core: &Core) -> bool {
        // Other workers rely on a role. It ends with the session, so a shutdown does not wait for it.
        let has_condition = core.fitness.condition() != Condition::Unstated && !core.is_shutting_down();
        self.claimer.is_empty() && !has_condition && (!self.dispatch.has_role() || core.session.is_closing())
    }

    fn has_to_write(&self, _: &Core) -> bool {
        !self.claimer.is_empty()
    }

    fn reset(&mut self, cause: Reset, core: &Core, out: &mut Outputs) {
        let Self { claimer, dispatch } = self;
        claimer.reset(cause, core, out);
        dispatch.reset(cause, out);
    }

    fn check_invariants(&self, core: &Core) {
        self.claimer.check_invariants(core);
        self.dispatch.check_invariants(core);
    }
}
