//! Starts the items of each key in the order of their additions: one at a time, or up to its limit.
//!
//! # The protocol
//!
//! Each key with open items has a *queue* of ids, and exactly one *turn*. Only the item that has
//! the turn is in a list, so claims, retries, rescues and limits need not know about keys. The
//! other items of the key are open and in no list. The turn is in one of four places:
//!
//! | the turn is | it leaves when | and goes |
//! |---|---|---|
//! | with an open item | the item is completed, or is cancelled or removed while it waits | into a list of turns |
//! | | the item becomes a dead letter | to `blocked` |
//! | | the item is cancelled or removed while it is claimed | to `interrupted` |
//! | in `blocked` | the dead letter is redriven or replaced | back to its item |
//! | | the dead letter is deleted, or the settings say to skip it | into a list of turns |
//! | in `interrupted` | no claim list names the item any more | into a list of turns |
//! | in a list of turns | the [`Sequencer`] finds the next waiting item | to that item |
//! | | it finds the end of the queue | away, together with the queue |
//!
//! An addition appends the id to the queue's *tail*. If there is no tail, it creates the queue, and
//! its item has the turn.
//!
//! # Why the order holds
//!
//! * **There is one turn.** Each move is one commit, which requires the old place to be unchanged.
//!   A turn begins in the commit that creates the tail, and ends in the one that deletes it.
//! * **Positions follow the commits.** An addition requires the tail to be unchanged.
//! * **No item is passed over.** The sequencer gives the turn to the item that says it waits at the
//!   turn's position. A cancellation leaves its id in the queue, so the sequencer skips positions,
//!   but only on condition that the item and the ids are as it has read them.
//! * **A cancelled handler ends first.** Its process keeps the id in its claim list until then: see
//!   [`held`](super::shared::held). If the process dies, the list stays until its session has ended.
//! * **A rollback** loses whole commits, so the kept state has one turn too.
//!
//! Workers never change a tail, and delete it only at the end of the queue. So they do not compete
//! with producers, and no step costs more for a long queue.
//!
//! # Limits
//!
//! A key with another limit than 1 has a [window](crate::work_set::window), which counts its turns. A turn
//! ends as above, and only the sequencer writes the window. It acts on these events:
//!
//! | event | how the sequencer learns of it |
//! |---|---|
//! | an item has ended | its turn is in a list, as above |
//! | an item was claimed | the claim is one of this process, or its rescuer waits for the worker of the claim |
//! | an item was added to a key with room | the tail says that there is room, so the addition files a notice |
//! | the limit was raised | the change files a notice, and each worker reports its claims again |
//! | an item was claimed above the limit | its worker *withdraws* it: the item waits again, and a notice names it |
//!
//! * **The limit holds.** Each turn is given in a commit that requires the window and the settings to be
//!   unchanged. The item stores how many others had a turn then. Each claim reads the settings, and its item
//!   starts only if that number is below the limit. Of `n + 1` items with a turn, the last to get it has
//!   stored at least `n`. So a lower limit applies at once, without a write of the items.
//! * **Items start in order.** Items get turns only once all earlier ones were claimed. Those of one commit
//!   share a list, and a claim takes the first ids of a list.
//!
//! # The files
//!
//! | file | its job |
//! |---|---|
//! | [`writes`] | what a change of an item means for its queue; a part of each [`Draft`](super::shared::txn::Draft) |
//! | [`turns`] | the turns that this process has to move on |
//! | [`sequence`], [`advance`] | give them to the next items: the requests of a batch; the writes for one key |
//! | [`sweep`] | finds the turns of dead workers, and those that need not wait any longer |
//! | [`reserve`] | keeps a busy producer from starving a slower one |
//! | [`strays`] | takes over the items whose addition has raced with the enabling of keys |

mod advance;
pub(super) mod reserve;
mod sequence;
mod strays;
mod sweep;
pub(super) mod turns;
pub(super) mod writes;

use sequence::Sequencer;
use strays::Adopter;
use sweep::Sweeper;

use super::claim::claimer::Claimer;
use super::{Core, Outputs, Part, Reply, Reset, wrap};
use crate::engine::Context;
use crate::spi::{Txn, WatchEvent};
use crate::time::Instant;

#[derive(Debug, Default)]
pub(super) struct Keyed {
    sequencer: Sequencer,
    sweeper: Sweeper,
    adopter: Adopter,
    /// Whether a sweep that a caller has asked for waits for this process to join.
    awaits_join: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Task {
    Reserve,
    Sweep,
    Sequence,
    Adopt,
}

#[derive(Debug)]
pub(crate) enum Step {
    Reserve(reserve::Step),
    Sweep(sweep::Step),
    Sequence(sequence::Step),
    Adopt(strays::Step),
}

/// What the other parts are doing.
#[derive(Clone, Copy)]
pub(super) struct Load {
    /// Whether this process is an idle worker, which leaves upkeep to the dispatchers.
    pub(super) is_asleep: bool,
    /// Whether this process may still want to add to a key.
    pub(super) has_calls: bool,
}

/// What this part needs from others to handle a reply.
pub(super) struct Peers<'a> {
    /// Its callers may wait for the next item of a key.
    pub(super) claimer: &'a mut Claimer,
    /// Whether another part is about to make items ready.
    pub(super) expects_items: bool,
}

impl Keyed {
    /// Moves on all turns that are free, on behalf of a caller.
    pub(super) fn sweep(&mut self, core: &mut Core) {
        self.awaits_join = !core.workers.has_joined() && !core.session.is_down();
        core.turns.request_sweep();
    }

    /// Whether the items of some keys may wait for this process.
    pub(super) fn has_turns(&self, core: &Core) -> bool {
        self.awaits_join || self.is_sequencing(core) || self.sweeper.has_work(core, true)
    }

    pub(super) fn is_sequencing(&self, core: &Core) -> bool {
        self.sequencer.has_work(&core.turns)
    }

    /// Whether this part may be about to make items ready.
    pub(super) fn expects_items(&self, core: &Core) -> bool {
        self.is_sequencing(core) || self.sweeper.has_work(core, false)
    }

    /// A worker has left, or may have.
    pub(super) fn on_departure(&mut self) {
        self.sweeper.on_departure();
        self.adopter.on_departure();
    }

    pub(super) fn on_join_reply(&mut self, reply: &Reply) {
        let is_retried = matches!(reply, Reply::Conflict(_) | Reply::Stale);
        self.awaits_join &= is_retried;
    }

    pub(super) fn on_strays_changed(&mut self, event: &WatchEvent) {
        self.adopter.on_watched(event);
    }

    /// A worker of a work-set with keys watches for strays. Call it only while there is a session.
    pub(super) fn tick(&mut self, core: &Core, out: &mut Outputs) {
        self.adopter.watch(core.collections.has_keys() && core.control.is_known(), core, out);
    }

    pub(super) fn next_request(
        &mut self,
        task: Task,
        core: &mut Core,
        load: Load,
        context: &Context<'_>,
    ) -> Option<(Step, Txn)> {
        match task {
            Task::Adopt if load.is_asleep => None,
            Task::Adopt => wrap(self.adopter.next_request(core), Step::Adopt),
            _ if !core.collections.has_keys() => None,
            Task::Reserve => wrap(
                core.reserver.next_request(&core.collections, load.has_calls, context.now),
                Step::Reserve,
            ),
            Task::Sweep => wrap(self.sweeper.next_request(core, load.is_asleep, context), Step::Sweep),
            Task::Sequence => wrap(self.sequencer.next_request(core, context), Step::Sequence),
        }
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
        if let Step::Sweep(_) | Step::Sequence(_) = &step
            && let Reply::Failed(error) = &reply
        {
            peers.claimer.on_supplier_failed(error, out);
        }
        let has_given_turns =
            matches!((&step, &reply), (Step::Sequence(sequence::Step::Write { .. }), Reply::Committed(_)));
        match step {
            Step::Adopt(step) => return wrap(self.adopter.on_reply(step, reply, core, context), Step::Adopt),
            Step::Reserve(step) => {
                core.reserver.on_reply(step, reply, context.now);
                return None;
            }
            Step::Sweep(step) => self.sweeper.on_reply(step, reply, core),
            Step::Sequence(step) => self.sequencer.on_reply(step, reply, core),
        }
        let expects_items = peers.expects_items || self.expects_items(core);
        let has_waited_in_vain = peers.claimer.has_non_blocking() && !expects_items;
        if has_given_turns || has_waited_in_vain {
            peers.claimer.search_again();
        }
        None
    }
}

impl Part for Keyed {
    fn next_wake(&self, _: &Core) -> Option<Instant> {
        None
    }

    fn is_idle(&self, core: &Core) -> bool {
        !self.has_turns(core)
    }

    fn has_to_write(&self, core: &Core) -> bool {
        self.has_turns(core)
    }

    fn reset(&mut self, cause: Reset, _: &Core, _: &mut Outputs) {
        let Self { sequencer, sweeper, adopter, awaits_join } = self;
        // Both work on lists of turns, which the core drops for each cause.
        *sequencer = Sequencer::default();
        *sweeper = Sweeper::default();
        // Otherwise `tick` restarts the watch of the adopter, and the adopter with it.
        if cause == Reset::SessionDown {
            *adopter = Adopter::default();
            *awaits_join = false;
        }
    }

    fn check_invariants(&self, _: &Core) {}
}
