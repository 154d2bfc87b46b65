//! Repairs what failures leave behind, and deletes what has expired.
//!
//! | file | its job |
//! |---|---|
//! | [`rescue`], [`vigil`] | take back the items of dead workers; wait for those that may return |
//! | [`reconcile`] | checks the own claims after a rollback |
//! | [`retention`], [`dead_retention`] | delete done items and dead letters in the end |
//! | [`dead_letters`] | deletes the dead letters of items that are not dead |

mod dead_letters;
mod dead_retention;
mod reconcile;
mod rescue;
pub(super) mod retention;
mod vigil;

use dead_letters::OrphanLetters;
use dead_retention::DeadRetention;
use reconcile::Recheck;
use rescue::Rescuer;
use retention::Cleaner;
use vigil::Vigil;

use super::claim::Claiming;
use super::claim::claimer::Claimer;
use super::shared::outlived;
use super::{Core, Outputs, Part, Reply, Reset, wrap};
use crate::defects::{Bug, planted};
use crate::engine::Context;
use crate::session::Outage;
use crate::spi::{Conflict, Txn};
use crate::time::Instant;

#[derive(Debug, Default)]
pub(super) struct Upkeep {
    rescuer: Rescuer,
    /// After an outage, the other workers get until this time to return and store their results.
    others_return_by: Option<Instant>,
    recheck: Recheck,
    pub(super) cleaner: Cleaner,
    dead_retention: DeadRetention,
    orphan_letters: OrphanLetters,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Task {
    Rescue,
    Reconcile,
    TellOutlived,
    /// Records that the claims which a rollback has lost are over.
    RecordWait,
    /// Like `DeleteDone`, while the store is full.
    MakeRoom,
    DeleteDone,
    DeleteDead,
    DeleteOrphan,
}

#[derive(Debug)]
pub(crate) enum Step {
    Rescue(rescue::Step),
    Reconcile(reconcile::Step),
    Outlived(outlived::Step),
    RecordWait,
    Done(retention::Step),
    Dead(dead_retention::Step),
    Orphan(dead_letters::Step),
}

impl Upkeep {
    /// Whether a rescue may be about to make items ready.
    pub(super) fn expects_items(&self) -> bool {
        self.rescuer.may_find_claims() && (self.others_return_by.is_none() || self.rescuer.includes_own())
    }

    pub(super) fn on_session_up(&mut self) {
        if !planted(Bug::DeadWorkersKept) {
            self.rescuer.restart();
        }
    }

    pub(super) fn on_rollback_without_session(&mut self) {
        self.rescuer.vigil = Vigil::default();
    }

    /// A worker has left, or may have.
    pub(super) fn on_departure(&mut self) {
        self.rescuer.on_departure();
    }

    /// Looks at the conflict of any part for what has to be repaired.
    pub(super) fn on_conflict(&mut self, conflict: &Conflict, core: &mut Core) {
        self.rescuer.notice_doubts(&mut core.held);
        self.orphan_letters.notice(conflict, &core.collections);
    }

    pub(super) fn tick(&mut self, core: &mut Core, now: Instant) {
        self.others_return_by = core.outage.map(Outage::others_return_by).filter(|end| now < *end);
        core.outlived.tick(now);
        if self.rescuer.vigil.tick(core, now) {
            self.rescuer.restart();
        }
        self.dead_retention.tick(core, now);
        self.rescuer.notice_doubts(&mut core.held);
    }

    pub(super) fn next_request(
        &mut self,
        task: Task,
        core: &mut Core,
        claiming: &Claiming,
        context: &Context<'_>,
        out: &mut Outputs,
    ) -> Option<(Step, Txn)> {
        match task {
            Task::Rescue => {
                // A worker that is asleep leaves dead workers to the dispatchers, until it is woken.
                let waits = claiming.is_asleep(core) || self.others_return_by.is_some();
                wrap(self.rescuer.next_request(core, waits, context.now), Step::Rescue)
            }
            Task::TellOutlived => wrap(core.outlived.next_request(core.workers.me()), Step::Outlived),
            Task::RecordWait => core
                .lost_claims
                .next_request(&core.control, &core.collections.settings)
                .map(|txn| (Step::RecordWait, txn)),
            Task::Reconcile => wrap(self.recheck.next_request(core, out), Step::Reconcile),
            Task::MakeRoom if !self.cleaner.is_urgent() => None,
            Task::MakeRoom | Task::DeleteDone => wrap(self.cleaner.next_request(core, context), Step::Done),
            Task::DeleteDead => wrap(self.dead_retention.next_request(core), Step::Dead),
            Task::DeleteOrphan => wrap(self.orphan_letters.next_request(&core.collections), Step::Orphan),
        }
    }

    pub(super) fn on_reply(
        &mut self,
        step: Step,
        reply: Reply,
        core: &mut Core,
        claimer: &mut Claimer,
        context: &Context<'_>,
        out: &mut Outputs,
    ) -> Option<(Step, Txn)> {
        match step {
            Step::Rescue(step) => {
                wrap(self.rescuer.on_reply(step, reply, core, claimer, context, out), Step::Rescue)
            }
            Step::Reconcile(step) => {
                self.recheck.on_reply(step, reply, core, context.now, out);
                None
            }
            Step::Outlived(step) => {
                let me = core.workers.me();
                wrap(
                    core.outlived.on_reply(step, reply, me, core.limits.value_bytes, context.now),
                    Step::Outlived,
                )
            }
            // After a failure, the next process waits once more, and tries again.
            Step::RecordWait => None,
            Step::Done(step) => wrap(self.cleaner.on_reply(step, reply, core, context), Step::Done),
            Step::Dead(step) => wrap(self.dead_retention.on_reply(step, reply, core, context), Step::Dead),
            Step::Orphan(step) => wrap(OrphanLetters::on_reply(step, reply, core, context.now), Step::Orphan),
        }
    }
}

impl Part for Upkeep {
    fn next_wake(&self, core: &Core) -> Option<Instant> {
        let of_rescuer = if self.rescuer.may_find_claims() { self.others_return_by } else { None };
        let timers =
            [self.rescuer.vigil.next_wake(), core.outlived.next_wake(), self.dead_retention.next_wake()];
        timers.into_iter().chain([of_rescuer]).flatten().min()
    }

    /// Other workers continue where this one stops.
    fn is_idle(&self, _: &Core) -> bool {
        true
    }

    fn has_to_write(&self, core: &Core) -> bool {
        !core.held.doubted().is_empty()
    }

    fn reset(&mut self, cause: Reset, _: &Core, _: &mut Outputs) {
        // The retention of dead letters holds no entry of the store, and each tick sets
        // `others_return_by`.
        let Self { rescuer, recheck, cleaner, orphan_letters, dead_retention: _, others_return_by: _ } = self;
        match cause {
            // Their cursors and lists are from the other collections.
            Reset::Collections => {
                *rescuer = Rescuer::default();
                *cleaner = Cleaner::default();
            }
            // The rescuer restarts because all own lists are in doubt. The others guard what they delete.
            Reset::Rollback => {
                *recheck = Recheck::Worker;
                rescuer.vigil = Vigil::default();
            }
            Reset::SessionDown => {
                rescuer.stop();
                *recheck = Recheck::default();
                *cleaner = Cleaner::default();
                *orphan_letters = OrphanLetters::default();
            }
        }
    }

    fn check_invariants(&self, _: &Core) {}
}
