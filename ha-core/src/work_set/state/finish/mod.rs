//! Follows the claims of this process until they end.
//!
//! | file | its job |
//! |---|---|
//! | [`settle`] | completes, fails, buries and releases items |
//! | [`extend`] | moves the deadlines of claims |
//! | [`cancel`] | ends the claims of items that were cancelled or removed |
//! | [`former`] | ends the claims of a session that this process has outlived |
//! | [`outlast`] | continues those claims, in a work-set with an outage tolerance |
//! | [`keep`], [`balance`] | keep postponed items in this process; spread them over the workers |

mod balance;
mod cancel;
mod defects;
pub(super) mod extend;
mod former;
mod keep;
mod outlast;
pub(super) mod settle;

use cancel::Canceller;
use extend::Extender;
use keep::Keeper;
use settle::{Ending, Settler};

use super::claim::Claiming;
use super::upkeep::retention::Cleaner;
use super::{Core, Delivery, Outputs, Part, Reply, Reset, Want, wrap};
use crate::engine::{Context, Output, invariant};
use crate::spi::Txn;
use crate::time::Instant;
use crate::work_set::claim::Settled;
use crate::work_set::options::Policy;

#[derive(Debug, Default)]
pub(super) struct Finishing {
    pub(super) settler: Settler,
    extender: Extender,
    canceller: Canceller,
    keeper: Keeper,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Task {
    Settle,
    Extend,
    Cancel,
    EndFormer,
    /// Like `EndFormer`, while that is urgent.
    EndFormerFirst,
    Resume,
    Leave,
}

#[derive(Debug)]
pub(crate) enum Step {
    Settle(settle::Step),
    Extend(extend::Call),
    Cancel(cancel::Step),
    EndFormer(former::Step),
    Outlast(outlast::Step),
}

impl Finishing {
    /// Ends claims. A kept item that is postponed only rests, which needs no write.
    pub(super) fn settle(
        &mut self,
        caller: Option<u64>,
        policy: Policy,
        mut endings: Vec<Ending>,
        core: &mut Core,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        for Ending { claim, id, verdict, .. } in &endings {
            // The end of a claim that was lost, or has missed its deadline, says nothing new.
            if core.held.contains(*claim) {
                verdict.note_outcome(id, core, context.now);
            }
        }
        let count = endings.len();
        endings.retain_mut(|ending| !keep::rest(ending, &mut core.held, context));
        // A caller postpones one claim at a time.
        if let Some(caller) = caller
            && endings.len() < count
        {
            out.push(Output::Deliver(Delivery::Settled { caller, results: vec![Ok(Settled::Applied)] }));
        } else {
            self.settler.push(caller, policy, endings, core, out);
        }
    }

    pub(super) fn extend(&mut self, call: extend::Call, core: &mut Core, now: Instant, out: &mut Outputs) {
        self.extender.push(call, core, &mut self.settler, now, out);
    }

    pub(super) fn start_deadline(&mut self, claim: u64, at: Instant, core: &mut Core, out: &mut Outputs) {
        if !self.settler.former.outlasting.start_deadline(claim, at, out) {
            core.held.start_deadline(claim, at, out);
        }
    }

    /// The holder of a claim has stopped working on its item.
    pub(super) fn on_unused(&mut self, claim: u64, core: &mut Core) {
        core.held.on_unused(claim);
        self.settler.former.outlasting.on_unused(claim);
    }

    /// Queues a caller that waits until kept items are due.
    pub(super) fn poll(&mut self, want: Want) {
        self.keeper.push(want);
    }

    pub(super) fn cancel_poll(&mut self, caller: u64) {
        self.keeper.cancel(caller);
    }

    /// Whether this process leaves new items to the workers that keep fewer, for the moment.
    pub(super) fn delays_claims(&self) -> bool {
        !self.keeper.balance.may_claim()
    }

    pub(super) fn on_control_changed(&mut self, core: &Core) {
        self.canceller.on_control_changed(core);
    }

    pub(super) fn tick(
        &mut self,
        core: &mut Core,
        claiming: &Claiming,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        self.settler.expire_overdue(core, context.now, out);
        self.settler.former.tick(core, context.now, out);
        self.keeper.tick(core, &claiming.claimer, &mut self.settler, context, out);
        self.keeper.balance.tick(&claiming.claimer, || claiming.is_asleep(core), context.now);
    }

    pub(super) fn next_request(
        &mut self,
        task: Task,
        core: &Core,
        context: &Context<'_>,
        out: &mut Outputs,
    ) -> Option<(Step, Txn)> {
        match task {
            Task::Settle => wrap(self.settler.next_request(core, context), Step::Settle),
            Task::Extend => wrap(self.extender.next_request(core, out), Step::Extend),
            Task::Cancel => wrap(self.canceller.next_request(core), Step::Cancel),
            Task::Resume => wrap(self.settler.former.outlasting.next_resumption(core), Step::Outlast),
            // The settlements may still delete the lists.
            Task::Leave if !self.settler.is_empty() => None,
            Task::Leave => wrap(self.settler.former.outlasting.next_leave(core), Step::Outlast),
            Task::EndFormerFirst if !self.settler.former.is_urgent() => None,
            Task::EndFormerFirst | Task::EndFormer => {
                wrap(self.settler.former.next_request(core), Step::EndFormer)
            }
        }
    }

    pub(super) fn on_reply(
        &mut self,
        step: Step,
        reply: Reply,
        core: &mut Core,
        cleaner: &mut Cleaner,
        context: &Context<'_>,
        out: &mut Outputs,
    ) -> Option<(Step, Txn)> {
        match step {
            Step::Settle(step) => self.settler.on_reply(step, reply, core, cleaner, context, out),
            Step::Extend(call) => {
                self.extender.on_reply(call, reply, core, &mut self.settler, context.now, out)
            }
            Step::Cancel(step) => self.canceller.on_reply(step, reply, core, context.now, out),
            Step::EndFormer(step) => {
                return wrap(self.settler.former.on_reply(step, reply, core, context), Step::EndFormer);
            }
            Step::Outlast(step) => {
                if matches!(step, outlast::Step::Resume { .. }) {
                    self.canceller.check_all();
                }
                let former = &mut self.settler.former;
                let (next, lost) = former.outlasting.on_reply(step, reply, core, context.now, out);
                lost.into_iter().for_each(|claim| former.lose(claim, core, out));
                return wrap(next, Step::Outlast);
            }
        }
        None
    }
}

impl Part for Finishing {
    fn next_wake(&self, core: &Core) -> Option<Instant> {
        self.keeper.next_wake(core).into_iter().chain(self.settler.former.outlasting.next_wake()).min()
    }

    fn is_idle(&self, core: &Core) -> bool {
        // A shutdown opens no further session.
        let is_over = core.session.is_down() && core.is_shutting_down();
        let former = &self.settler.former;
        let has_former = !former.is_empty() || former.outlasting.lists_to_leave(core).next().is_some();
        self.settler.is_empty() && self.extender.is_empty() && (!has_former || is_over)
    }

    fn has_to_write(&self, core: &Core) -> bool {
        self.settler.ends_held_claims(&core.held) || !self.settler.former.is_empty()
    }

    fn reset(&mut self, cause: Reset, core: &Core, out: &mut Outputs) {
        // The keeper holds no entry of the store. The kept items are among the claims of the core.
        let Self { settler, extender, canceller, keeper: _ } = self;
        match cause {
            // Both sets of collections share the entry of the cancellations.
            Reset::Collections => {}
            // That entry may be back at an earlier count.
            Reset::Rollback => *canceller = Canceller::default(),
            Reset::SessionDown => {
                *canceller = Canceller::default();
                settler.on_session_down(core, out);
                extender.answer_ended(core, out);
            }
        }
    }

    fn check_invariants(&self, core: &Core) {
        invariant(
            !core.session.is_down() || self.settler.is_empty(),
            "a worker has settlements only while it has a session",
        );
        self.settler.check_invariants();
    }
}
