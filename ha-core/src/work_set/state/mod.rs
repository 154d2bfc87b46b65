//! The protocol of a work-set in one process.
//!
//! # The life of an item
//!
//! An item is one persistent entry. While it is open it names one *list*, and that list names it.
//! Workers read lists instead of items, so a claim costs the same however many items wait.
//!
//! 1. [`add`] creates the item with a new list: in `ready`, or in `later` if the item is delayed.
//! 2. [`claim`] moves the id from that list into a new *claim list*, whose name is that of the
//!    worker. It does not write the item. The revision of this commit is the claim's token.
//! 3. [`settle`] writes the result into the item. The item is then done, a dead letter, or open in
//!    a new list. A failed item waits in `later` for its back-off: see [`Verdict::apply`].
//! 4. [`rescue`] opens the item in a new list if its worker dies before step 3.
//! 5. [`retention`] deletes a done item in the end. Until then its id cannot be added again.
//!
//! # Why an item is completed once
//!
//! Only one worker gets the id out of a list, because a claim requires the list to be unchanged.
//! A completion requires the claim list to exist, and the item to be as the claim read it. Every
//! other end of a claim writes or deletes the item, so the completion of an earlier claim fails
//! (P4). No wall clock takes part: a claim ends by its own process, or with its session.
//!
//! A list may name an item that has left it, but an unclaimed open item is never missing from its
//! list. So a worker reads the items of a list, and skips those that name another list.
//!
//! # The parts
//!
//! Each part is a struct that owns its queue, builds its own requests and handles their replies.
//! The parts share the [`Core`]. [`State`] routes the inputs and decides whose turn it is.
//!
//! The machine has one request under way at a time. Its copy of its own entries therefore always
//! matches the store, and the next request carries everything that callers have asked for
//! meanwhile.
//!
//! | part | its job, besides the five above |
//! |---|---|
//! | [`successors`] | adds the items that follow a completion, on behalf of `settle` |
//! | [`queues`] | runs the items of each key in order |
//! | [`keep`], [`balance`] | keep postponed items in this process; spread them over the workers |
//! | [`extend`] | moves the deadlines of claims |
//! | [`edit`] | replaces, postpones, cancels, redrives and removes items |
//! | [`cancel`] | ends the claims of items that were cancelled or removed |
//! | [`throttle`] | keeps claims within the limits, on behalf of `claim` |
//! | [`dead_retention`] | deletes dead letters in the end |
//! | [`dead_letters`] | deletes the dead letters of items that are not dead |
//! | [`reconcile`] | checks the claims after a rollback |
//! | [`sort`] | finds urgent items in a backlog of delayed ones, on behalf of `claim` |
//! | [`dispatch`], [`affinity`] | speed only: few wake-ups and conflicts |
//! | [`take`], [`window`] | speed only: few requests and short reads |
//! | [`workers`], [`held`], [`control`] | in the core: the workers, the own claims, the settings |
//! | [`txn`], [`candidate`] | helpers: build a transaction; choose the lists of a claim |
//!
//! A new part needs a field in [`State`], a variant of [`Purpose`] and a [`Turn`].

mod claim;
mod finish;
mod keyed;
mod produce;
mod shared;
#[cfg(test)]
mod tests;
mod upkeep;

use std::collections::VecDeque;
use std::time::Duration;

use claim::claimer::{self, Claimer, Peers};
pub(super) use claim::claimer::{Attempts, NewClaim, Want};
use claim::dispatch;
use claim::dispatch::Dispatch;
use finish::cancel::Canceller;
use finish::extend::Extender;
use finish::keep::Keeper;
use finish::settle::Settler;
pub(super) use finish::settle::{Ending, UNSTORED_MAX, Verdict};
pub(super) use finish::successors::Successors;
use finish::{cancel, extend, keep, settle};
use keyed::reserve::{self, Reserver};
use keyed::sequence::{self, Sequencer, TurnList};
use keyed::strays::{self, Adopter};
use keyed::sweep::{self, Sweeper};
use produce::add::Adder;
pub(super) use produce::add::Existing;
pub(super) use produce::edit::Edit;
use produce::edit::Editor;
use produce::{add, edit};
use shared::control::Control;
use shared::held::Holdings;
pub(super) use shared::txn::Limits;
use shared::txn::{Draft, read_settings};
use shared::workers;
use shared::workers::{Joining, OwnWrites, Workers};
use upkeep::dead_letters::OrphanLetters;
use upkeep::dead_retention::DeadRetention;
use upkeep::reconcile::Recheck;
use upkeep::rescue::Rescuer;
use upkeep::retention::Cleaner;
use upkeep::{dead_letters, dead_retention, reconcile, rescue, retention};

use super::claim::Settled;
use super::item::Status;
use super::options::{Policy, Retention};
use super::record::{Layout, Record};
use super::settings::has_keys;
use crate::defects::{Bug, planted};
use crate::engine::{Context, Input, Machine, Output, Pending, SessionState, invariant};
use crate::error::{Effect, Error, ErrorKind};
use crate::log;
use crate::names::Name;
use crate::session::commands::{Commands, Restraint};
use crate::session::{LossReason, closed};
use crate::spi::{
    Capabilities, Change, ClockReading, Committed, Conflict, Listing, Outcome, Txn, WatchEvent,
};
use crate::time::Instant;
use crate::visible::Visible;

/// How long the machine sends nothing after a failed request. The back-off of a failed *item* is
/// [`Retry::wait`](super::Retry::wait).
const REQUEST_BACK_OFF: Duration = Duration::from_millis(100);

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

/// A call of a handle. The machine knows a claim by its number.
#[derive(Debug)]
pub(super) enum Request {
    /// Add items.
    Add { caller: u64, items: Vec<(Name, Record)>, policy: Policy },
    /// Claim items.
    Claim(Want),
    /// Wait until kept items are due.
    Poll(Want),
    /// A runner or a stream has begun that may keep this many items.
    KeepMore(u32),
    /// It takes no more polls.
    KeepFewer(u32),
    /// The caller of `Claim` or `Poll` has stopped waiting.
    Cancel { caller: u64 },
    /// The session ran out before these claims reached their caller.
    Undelivered { want: Want, claims: Vec<(u64, Name)> },
    /// End claims. A claim that is dropped has no caller.
    Settle { caller: Option<u64>, policy: Policy, endings: Vec<Ending> },
    /// A runner ends claims, and wants the next ones. As one input they can share a request.
    SettleAndClaim { endings: Vec<Ending>, want: Want },
    /// The holder of a claim has stopped working on its item, which has a key.
    Unused { claim: u64 },
    /// A stream hands the claim out, so its deadline begins.
    StartDeadline { claim: u64, span: Duration },
    /// Set the deadlines of claims to `span` from now.
    Extend { caller: u64, claims: Vec<(u64, Name)>, span: Duration },
    /// Change items.
    Edit { caller: u64, ids: Vec<Name>, edit: Edit },
    /// Wait until no settlement is queued or under way. The answer is an empty `Settled`.
    Flush { caller: u64 },
    /// Like `Flush`, and move on all turns that are free.
    Sweep { caller: u64 },
    /// A runner has ended. Without other callers, the process is no worker from now on.
    Retire,
    /// The answer to [`Delivery::ReadClock`].
    Clock(Option<ClockReading>),
}

/// An answer to a call, with one element for each of its items, or the news of a lost claim.
#[derive(Debug)]
pub(super) enum Delivery {
    /// An item that was new has `None`.
    Added { caller: u64, result: Result<Vec<Option<Existing>>, Error> },
    /// The list is empty if the caller does not wait and nothing is ready.
    Claimed { want: Want, claims: Vec<NewClaim> },
    /// The next polls of kept items.
    Due { want: Want, claims: Vec<NewClaim> },
    /// The caller of `Claim` gets nothing.
    Refused { caller: u64, error: Error },
    /// Each claim has its own result, because they may need several requests.
    Settled { caller: u64, results: Vec<Result<Settled, Error>> },
    /// A claim that has ended is `Stale`.
    Extended { caller: u64, result: Result<Vec<Settled>, Error> },
    /// Each item has the state that it was in, or `None` if it did not exist.
    Edited { caller: u64, result: Result<Vec<Option<Status>>, Error> },
    /// The deadline of a claim was set to `at`.
    Deadline { claim: u64, at: Instant },
    /// A claim has ended against the will of its holder.
    Lost { claim: u64, reason: LossReason },
    /// The driver has to read the store's clock for the rate limit.
    ReadClock,
}

type Outputs = Vec<Output<Delivery>>;

#[derive(Debug)]
pub(super) struct State {
    core: Core,
    /// The index in [`Turn::ALL`] of the part that was asked last.
    turn: usize,
    adder: Adder,
    claimer: Claimer,
    settler: Settler,
    keeper: Keeper,
    rescuer: Rescuer,
    cleaner: Cleaner,
    extender: Extender,
    editor: Editor,
    canceller: Canceller,
    dead_retention: DeadRetention,
    orphan_letters: OrphanLetters,
    recheck: Recheck,
    dispatch: Dispatch,
    sequencer: Sequencer,
    sweeper: Sweeper,
    adopter: Adopter,
    /// Whether a caller of [`Request::Sweep`] waits for this process to join.
    must_join: bool,
}

/// The state that all parts share.
#[derive(Debug)]
struct Core {
    name: Name,
    /// The node of this process.
    node: Name,
    layout: Layout,
    limits: Limits,
    session: SessionState,
    /// Whether a shutdown has begun. The process claims nothing more, but can still add and edit.
    is_finishing: bool,
    restraint: Restraint,
    pending: Pending<Purpose>,
    /// The options of the handle that was used last. They apply to work that no claim of this
    /// process has options for.
    policy: Policy,
    workers: Workers,
    control: Control,
    held: Holdings,
    /// How many items the runners of this process may keep together.
    keeps_most: u64,
    /// The lists of turns that this process has written or taken over.
    turns: VecDeque<TurnList>,
    /// Whether there may be turns that are free, and in none of those lists.
    must_sweep: bool,
    reserver: Reserver,
    /// Whether an addition has met a done item that stores no retention.
    has_undated: bool,
}

/// The part that has sent the request under way, and what it needs to handle the reply.
#[derive(Debug)]
enum Purpose {
    Join(Joining),
    Add(add::Step),
    Claim(claimer::Step),
    Settle(settle::Step),
    /// One request for both the settler and the claimer.
    SettleAndTake(settle::Step),
    Rescue(rescue::Step),
    Retention(retention::Step),
    Extend(extend::Call),
    Edit(edit::Step),
    Cancel(cancel::Step),
    DeadRetention(dead_retention::Step),
    OrphanLetter(dead_letters::Step),
    Reconcile(reconcile::Step),
    Dispatch(dispatch::Step),
    Sequence(sequence::Step),
    Sweep(sweep::Step),
    Adopt(strays::Step),
    Reserve(reserve::Step),
}

/// How a request has ended.
#[derive(Debug)]
enum Reply {
    /// The store has applied it.
    Committed(Committed),
    /// A guard has failed, so the store has applied nothing.
    Conflict(Conflict),
    /// The store has refused it, or was not reached.
    Failed(Error),
    /// The answer is from before a rollback. The store may have kept its effect, or not.
    Stale,
    /// The session has ended before the answer. The store may have applied it, or not.
    SessionLost,
}

impl Reply {
    /// Splits the reply to [`Purpose::SettleAndTake`] into that of the settler and that of the claimer.
    fn split(mut self) -> (Self, Self) {
        let of_settler = match &mut self {
            Self::Committed(committed) => {
                let own = committed.stamps.len().saturating_sub(committed.taken.len());
                let stamps = committed.stamps.drain(..own).collect();
                Self::Committed(Committed::new(committed.revision, stamps, Vec::new(), committed.lineage))
            }
            Self::Conflict(conflict) => Self::Conflict(conflict.clone()),
            Self::Failed(error) => Self::Failed(error.duplicate()),
            Self::Stale => Self::Stale,
            Self::SessionLost => Self::SessionLost,
        };
        (of_settler, self)
    }
}

/// A part that may send the next request. The parts take turns, so none of them starves.
#[derive(Clone, Copy, Debug)]
enum Turn {
    Settle,
    Claim,
    Queues,
    Dispatch,
    Extend,
    Rescue,
    Add,
    Edit,
    Cancel,
    Retention,
}

impl Turn {
    const ALL: [Self; 10] = [
        Self::Settle,
        Self::Claim,
        Self::Queues,
        Self::Dispatch,
        Self::Extend,
        Self::Rescue,
        Self::Add,
        Self::Edit,
        Self::Cancel,
        Self::Retention,
    ];
}

impl Machine for State {
    type Request = Request;
    type Delivery = Delivery;

    const OBEYS: bool = true;

    fn obey(&mut self, commands: &Commands) {
        self.core.restraint = commands.of_work_set(&self.core.name);
    }

    const SERVES_WORK: bool = true;

    fn begin_finishing(&mut self) {
        self.core.is_finishing = true;
    }

    fn on_input(&mut self, input: Input<Request>, context: &Context<'_>, out: &mut Outputs) {
        self.core.session.apply(&input);
        match input {
            Input::Request(request) => self.on_request(request, context, out),
            Input::Committed { tag, outcome } => self.on_committed(tag, outcome, context, out),
            Input::Stale { tag } => {
                if let Some(purpose) = self.core.pending.take(tag) {
                    self.on_reply(purpose, Reply::Stale, context, out);
                }
            }
            Input::Watched { watch_id, event } => self.on_watched(watch_id, event, context.now, out),
            Input::Rollback { .. } => self.on_rollback(out),
            Input::SessionUp { .. } if planted(Bug::DeadWorkersKept) => {}
            Input::SessionUp { .. } => self.rescuer.restart(),
            Input::SessionDown => self.on_session_down(context, out),
            Input::Closing | Input::Tick | Input::Listed { .. } => {}
        }
        self.advance(context, out);
        // Beside other callers, the turns might never run out.
        if !self.has_turns() || !self.claimer.is_empty() {
            self.settler.answer_flushed(&self.core, out);
        }
    }

    fn check_invariants(&self) {
        let Core { session, pending, workers, held, .. } = &self.core;
        session.check_invariants(pending);
        invariant(pending.iter().count() <= 1, "a work-set has at most one request under way");
        invariant(
            !session.is_down() || (workers.me.is_none() && held.is_empty() && self.settler.is_empty()),
            "a worker has an entry, claims and settlements only while it has a session",
        );
        held.check_invariants();
        self.claimer.check_invariants(&self.core);
        self.settler.check_invariants();
        self.editor.check_invariants(&self.core);
        self.dispatch.check_invariants(&self.core);
    }

    fn next_wake(&self) -> Option<Instant> {
        let Core { session, held, .. } = &self.core;
        let of_parts = [
            self.claimer.next_wake(),
            self.dispatch.next_wake(),
            self.dead_retention.next_wake(),
            self.keeper.next_wake(&self.core),
            self.adder.next_wake(),
            self.editor.next_wake(),
            held.next_wake(),
        ];
        of_parts.into_iter().chain([session.retry_at(), session.hold_until()]).flatten().min()
    }

    fn is_idle(&self) -> bool {
        self.core.held.is_empty()
            && self.settler.is_empty()
            && self.claimer.is_empty()
            && self.adder.is_empty()
            && self.editor.is_empty()
            && self.extender.is_empty()
            && !self.core.held.has_stopping()
            && !self.has_turns()
            && !self.is_awaited()
    }
}

impl State {
    pub(super) fn new(name: Name, node: Name, capabilities: &Capabilities) -> Self {
        let core = Core::new(name, node, capabilities);
        Self {
            claimer: Claimer::new(&core.layout, capabilities),
            core,
            turn: 0,
            adder: Adder::default(),
            settler: Settler::default(),
            keeper: Keeper::default(),
            rescuer: Rescuer::default(),
            cleaner: Cleaner::default(),
            extender: Extender::default(),
            editor: Editor::default(),
            canceller: Canceller::default(),
            dead_retention: DeadRetention::default(),
            orphan_letters: OrphanLetters::default(),
            recheck: Recheck::default(),
            dispatch: Dispatch::default(),
            sequencer: Sequencer::default(),
            sweeper: Sweeper::default(),
            adopter: Adopter::default(),
            must_join: false,
        }
    }

    // Inputs --------------------------------------------------------------------------------------

    fn on_request(&mut self, request: Request, context: &Context<'_>, out: &mut Outputs) {
        let (core, now) = (&mut self.core, context.now);
        match request {
            Request::Add { caller, items, policy } => {
                if policy.retention != Retention::default() {
                    core.policy.retention = policy.retention;
                }
                self.adder.push(caller, items, policy.retention);
            }
            Request::Claim(want) => {
                core.policy = want.policy;
                self.claimer.push(want, core, now);
            }
            Request::Poll(want) => self.keeper.push(want),
            Request::KeepMore(items) => core.keeps_most += u64::from(items),
            Request::KeepFewer(items) => core.keeps_most = core.keeps_most.saturating_sub(items.into()),
            Request::Cancel { caller } => {
                self.claimer.cancel(caller);
                self.keeper.cancel(caller);
            }
            Request::Undelivered { want, claims } => {
                self.settler.release(claims, core, out);
                self.claimer.push_front(want);
            }
            Request::Settle { caller, policy, mut endings } => {
                let count = endings.len();
                endings.retain_mut(|ending| !keep::rest(ending, core, context));
                // A caller postpones one claim at a time.
                if let Some(caller) = caller.filter(|_| endings.len() < count) {
                    out.push(Output::Deliver(Delivery::Settled {
                        caller,
                        results: vec![Ok(Settled::Applied)],
                    }));
                } else {
                    self.settler.push(caller, policy, endings, core, out);
                }
            }
            Request::SettleAndClaim { mut endings, want } => {
                endings.retain_mut(|ending| !keep::rest(ending, core, context));
                core.policy = want.policy;
                self.settler.push(None, want.policy, endings, core, out);
                self.claimer.push(want, core, now);
            }
            Request::Unused { claim } => core.held.on_unused(claim),
            Request::StartDeadline { claim, span } => core.held.start_deadline(claim, now + span, out),
            Request::Extend { caller, claims, span } => {
                self.extender.push(extend::Call::new(caller, claims, span, core), core, out);
            }
            Request::Edit { caller, ids, edit } => self.editor.push(caller, ids, edit),
            Request::Flush { caller } => self.settler.flush(caller),
            Request::Sweep { caller } => {
                self.must_join = core.workers.me.is_none() && !core.session.is_down();
                core.must_sweep = true;
                self.settler.flush(caller);
            }
            Request::Retire => self.claimer.retire(),
            Request::Clock(reading) => self.claimer.throttle.on_clock(reading.as_ref(), now),
        }
        self.settler.expire_overdue(core, now, out);
    }

    /// Handles the consequences of a conflict or an error that are the same for all parts.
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
                self.on_conflict(&purpose, &conflict);
                Reply::Conflict(conflict)
            }
            Err(error) => {
                self.core.on_failed(&error, context.now);
                if error.is_store_full() {
                    self.cleaner.on_store_full(context.now);
                }
                Reply::Failed(error)
            }
        };
        self.on_reply(purpose, reply, context, out);
    }

    fn on_conflict(&mut self, purpose: &Purpose, conflict: &Conflict) {
        let Core { layout, workers, held, reserver, .. } = &mut self.core;
        // A claim that misses the worker's entry also ends all claims. The claimer does that.
        let is_claim = match purpose {
            Purpose::Claim(step) => step.is_claim(),
            other => matches!(other, Purpose::SettleAndTake(_)),
        };
        let is_own_tally = workers.is_own_entry_in(conflict, &layout.tallies);
        if is_own_tally || (!is_claim && workers.is_own_entry_in(conflict, &layout.workers)) {
            // Only this process may write those entries. It joins again under another name.
            workers.me = None;
            held.doubt_lists();
            self.rescuer.notice_doubts(held);
        }
        if matches!(purpose, Purpose::Add(_) | Purpose::Edit(_) | Purpose::Adopt(_) | Purpose::Settle(_)) {
            reserver.on_conflict(conflict, layout);
            // Only a join reads again whether the work-set has keys.
            workers.me.take_if(|_| conflict.keys.contains(&layout.settings));
        }
        self.orphan_letters.notice(conflict, layout);
    }

    /// Passes a reply to the part that has sent the request.
    fn on_reply(&mut self, purpose: Purpose, reply: Reply, context: &Context<'_>, out: &mut Outputs) {
        let expects_items = self.expects_items();
        let Self { core, claimer, settler, cleaner, .. } = self;
        // Such a request may have passed turns on.
        core.must_sweep |= matches!(reply, Reply::Failed(_) | Reply::Stale);
        match purpose {
            Purpose::Join(joining) => self.on_join_reply(joining, reply, context.now, out),
            Purpose::Add(step) => self.adder.on_reply(step, reply, core, cleaner, context, out),
            Purpose::Claim(step) => {
                claimer.on_reply(step, reply, core, Peers { settler, expects_items }, context, out);
            }
            Purpose::Settle(step) => {
                claimer.throttle.on_settled();
                settler.on_reply(step, reply, core, cleaner, context, out);
            }
            Purpose::SettleAndTake(step) => {
                let (of_settler, of_claimer) = reply.split();
                self.on_reply(Purpose::Settle(step), of_settler, context, out);
                self.on_reply(Purpose::Claim(claimer::Step::Take), of_claimer, context, out);
            }
            Purpose::Rescue(step) => self.rescuer.on_reply(step, reply, core, claimer, context, out),
            Purpose::Retention(step) => cleaner.on_reply(step, reply, core, context, out),
            Purpose::Extend(call) => self.extender.on_reply(call, reply, core, settler, context.now, out),
            Purpose::Edit(step) => self.editor.on_reply(step, reply, core, claimer, context, out),
            Purpose::Cancel(step) => self.canceller.on_reply(step, reply, core, context.now, out),
            Purpose::DeadRetention(step) => self.dead_retention.on_reply(step, reply, core, context, out),
            Purpose::OrphanLetter(step) => OrphanLetters::on_reply(step, reply, core, context.now, out),
            Purpose::Reconcile(step) => self.recheck.on_reply(step, reply, core, context.now, out),
            Purpose::Dispatch(step) => self.dispatch.on_reply(step, reply, core, claimer, context, out),
            Purpose::Sequence(step) => {
                let has_written = matches!((&step, &reply), (sequence::Step::Write(_), Reply::Committed(_)));
                self.refuse_after_failure(&reply, out);
                self.sequencer.on_reply(step, reply, &mut self.core);
                self.search_for_turns(has_written);
            }
            Purpose::Sweep(step) => {
                self.refuse_after_failure(&reply, out);
                self.sweeper.on_reply(step, reply, &mut self.core);
                self.search_for_turns(false);
            }
            Purpose::Reserve(step) => core.reserver.on_reply(step, reply, context.now),
            Purpose::Adopt(step) => self.adopter.on_reply(step, reply, core, context, out),
        }
    }

    /// Non-blocking claims wait for the turns if there is nothing else, so they fail with them.
    fn refuse_after_failure(&mut self, reply: &Reply, out: &mut Outputs) {
        if let Reply::Failed(error) = reply
            && !self.claimer.has_candidates()
        {
            self.claimer.refuse_non_blocking(error, out);
        }
    }

    /// Searches if items have got their turns, or if non-blocking callers have waited for that in vain.
    fn search_for_turns(&mut self, has_written: bool) {
        if has_written || (self.claimer.has_non_blocking() && !self.expects_items()) {
            self.claimer.search_again();
        }
    }

    fn on_join_reply(&mut self, joining: Joining, reply: Reply, now: Instant, out: &mut Outputs) {
        self.must_join &= matches!(reply, Reply::Conflict(_) | Reply::Stale);
        match reply {
            Reply::Committed(mut committed) => {
                let settings = committed.reads.pop().and_then(|listing| listing.into_entries().pop());
                self.use_keys(has_keys(settings.as_ref()), out);
                self.core.workers.on_joined(joining, committed, settings.map(|entry| entry.stamp().clone()));
                if self.core.control.is_known() && self.core.control.has_keys() {
                    // The watch may have shown newer settings than the join has read.
                    self.core.on_settings_changed();
                }
            }
            Reply::Conflict(_) => self.core.back_off(now),
            Reply::Failed(error) => {
                self.adder.fail_all(&error, out);
                self.editor.fail_unsent(&error, &self.core, out);
                self.claimer.refuse_non_blocking(&error, out);
            }
            Reply::Stale | Reply::SessionLost => {}
        }
    }

    /// Changes to the collections of a work-set with or without keys. That happens only at a join.
    fn use_keys(&mut self, has_keys: bool, out: &mut Outputs) {
        if has_keys == self.core.layout.has_keys() {
            return;
        }
        self.core.layout = Layout::of(&self.core.name, has_keys);
        // Keys are enabled only without items. A claim that has raced with that is of a stray.
        self.core.held.lose_all(LossReason::Removed, out);
        self.core.turns.clear();
        self.core.workers.watch_anew(out);
        self.claimer.on_rollback();
        self.claimer.watch_ready(false, &self.core, out);
        self.dispatch.on_rollback(out);
        (self.rescuer, self.cleaner, self.sequencer, self.sweeper) = Default::default();
    }

    fn on_watched(&mut self, watch_id: u8, event: WatchEvent, now: Instant, out: &mut Outputs) {
        let Self { core, claimer, dispatch, .. } = self;
        match watch_id {
            READY_WATCH => {
                claimer.on_ready_changed(event);
                dispatch.assign_ready_lists(core, claimer, now);
            }
            IDLE_WATCH => dispatch.on_idle_workers_changed(event, core, claimer, now),
            OWN_IDLE_WATCH => dispatch.on_own_entry_changed(&event, claimer, out),
            TALLY_WATCH => claimer.throttle.on_tallies_changed(event, core, now),
            STRAY_WATCH => self.adopter.on_watched(&event),
            CONTROL_WATCH => {
                if core.control.apply(event) {
                    core.on_settings_changed();
                    claimer.on_settings_changed(out);
                }
                self.canceller.on_control_changed(core);
            }
            _ => self.on_workers_changed(event, now, out),
        }
    }

    fn on_workers_changed(&mut self, event: WatchEvent, now: Instant, out: &mut Outputs) {
        let may_have_left = match &event {
            WatchEvent::Snapshot { .. } => true,
            WatchEvent::Changed { changes, .. } => changes.iter().any(|it| matches!(it, Change::Removed(_))),
            WatchEvent::Interrupted | WatchEvent::Discontinuity(_) => false,
        };
        if may_have_left {
            self.rescuer.on_departure();
            self.sweeper.on_departure();
            self.adopter.on_departure();
        }
        let announces_delay = self.core.workers.may_announce_delay(&event);
        if announces_delay {
            self.claimer.search_again();
        }
        self.dispatch.note_dispatchers(&event, &self.core);
        self.core.workers.apply(event);
        self.dispatch.on_fleet_changed(announces_delay, &self.core, now);
        self.core.notice_deleted_entries(out);
    }

    /// Drops everything that was read from the store, and has the claims checked.
    fn on_rollback(&mut self, out: &mut Outputs) {
        self.claimer.throttle.on_rollback(out);
        if self.core.session.is_down() {
            out.push(Output::Reconciled);
            return;
        }
        self.claimer.on_rollback();
        self.dispatch.on_rollback(out);
        self.core.workers.watch_anew(out);
        self.core.control.on_rollback(out);
        (self.canceller, self.sequencer, self.sweeper) = Default::default();
        self.core.turns.clear();
        // The rollback may have restored turns that were used, and claims that had ended.
        self.core.must_sweep = true;
        self.core.held.doubt_lists();
        self.recheck = Recheck::Worker;
    }

    /// The claims have ended with the session. Callers that add, claim or edit wait for the next
    /// session, unless their write was under way.
    fn on_session_down(&mut self, context: &Context<'_>, out: &mut Outputs) {
        self.core.workers.on_session_down();
        self.core.control.on_session_down();
        self.claimer.on_session_down();
        self.rescuer = Rescuer::default();
        self.cleaner = Cleaner::default();
        self.canceller = Canceller::default();
        self.orphan_letters = OrphanLetters::default();
        self.recheck = Recheck::default();
        self.dispatch = Dispatch::default();
        while let Some(purpose) = self.core.pending.pop() {
            self.on_reply(purpose, Reply::SessionLost, context, out);
        }
        (self.sequencer, self.sweeper, self.adopter, self.core.reserver) = Default::default();
        (self.core.must_sweep, self.must_join) = (false, false);
        self.core.turns.clear();
        self.core.held.clear();
        self.settler.on_session_down(out);
        self.extender.answer_ended(&self.core, out);
    }

    // Decisions, after each input -----------------------------------------------------------------

    fn advance(&mut self, context: &Context<'_>, out: &mut Outputs) {
        let now = context.now;
        if self.core.is_shutting_down() {
            self.claimer.refuse_all(&closed("claim items", self.core.name.as_str()), out);
        }
        if self.core.session.is_closing() {
            self.refuse_queued(out);
        }
        self.core.session.expire_timers(now);
        self.claimer.tick(&mut self.core, now);
        self.dead_retention.tick(&self.core, now);
        self.settler.expire_overdue(&mut self.core, now, out);
        // A deadline may have ended the wait for a handler that is stopping.
        self.rescuer.notice_doubts(&mut self.core.held);
        self.keeper.tick(&mut self.core, &self.claimer, &mut self.settler, context, out);
        self.keeper.balance.tick(&self.claimer, || self.dispatch.is_asleep(&self.core, &self.claimer), now);
        self.adder.tick(now);
        self.editor.tick(now);
        self.claimer.answer_if_barred(&self.core, out);
        if self.core.session.is_down() {
            return;
        }
        if !self.claimer.is_empty() {
            self.core.workers.watch(out);
            self.core.control.watch(out);
        }
        self.adopter.watch(self.core.layout.has_keys() && self.core.control.is_known(), &self.core, out);
        self.dispatch.tick(&self.core, &mut self.claimer, now, out);
        self.watch_ready(out);
        let may_send = self.core.pending.is_empty() && !self.core.session.is_backing_off();
        if !may_send || self.recheck.send(&mut self.core, out) || self.send_join(context, out) {
            return;
        }
        if self.cleaner.is_urgent() && self.cleaner.send(&mut self.core, context, out) {
            return;
        }
        for _ in 0..Turn::ALL.len() {
            self.turn = (self.turn + 1) % Turn::ALL.len();
            if self.take_turn(Turn::ALL[self.turn], context, out) {
                break;
            }
        }
        self.watch_ready(out);
    }

    /// Lets one part send its next request. Returns whether it has sent one, as each `send` does.
    fn take_turn(&mut self, turn: Turn, context: &Context<'_>, out: &mut Outputs) -> bool {
        let Self { core, claimer, settler, dispatch, .. } = self;
        match turn {
            Turn::Settle | Turn::Claim => {
                let may_claim = !dispatch.is_asleep(core, claimer) && self.keeper.balance.may_claim();
                self.orphan_letters.send(core, out)
                    || (may_claim && claimer.send_with_settlements(settler, core, context, out))
                    || match turn {
                        Turn::Settle => settler.send(core, context, out),
                        _ => may_claim && settler.keeps_up() && claimer.send(core, context, out),
                    }
            }
            Turn::Queues if !core.layout.has_keys() => false,
            Turn::Queues => {
                let is_asleep = dispatch.is_asleep(core, claimer);
                let has_calls = !(self.adder.is_empty() && self.editor.is_empty() && settler.is_empty());
                Reserver::send(core, has_calls, context.now, out)
                    || self.sweeper.send(core, is_asleep, context, out)
                    || self.sequencer.send(core, context, out)
            }
            Turn::Dispatch => dispatch.send(core, claimer, context, out),
            Turn::Extend => self.extender.send(core, out),
            Turn::Rescue => {
                let is_asleep = dispatch.is_asleep(core, claimer);
                self.rescuer.send(core, is_asleep, out) || (!is_asleep && self.adopter.send(core, out))
            }
            Turn::Add => self.adder.send(core, context, out),
            Turn::Edit => self.editor.send(core, out),
            Turn::Cancel => self.canceller.send(core, context.now, out),
            Turn::Retention => self.cleaner.send(core, context, out) || self.dead_retention.send(core, out),
        }
    }

    /// Joins the workers if a part has to write. During a hold the parts can still read.
    fn send_join(&mut self, context: &Context<'_>, out: &mut Outputs) -> bool {
        let Some(session) = self.core.session.id() else { return false };
        if self.core.workers.me.is_some() || self.core.session.is_on_hold() || !self.has_to_write() {
            return false;
        }
        let (joining, txn) = self.core.workers.join(session, !self.claimer.is_empty(), context);
        let txn = read_settings(txn, &self.core.layout);
        self.core.send(Purpose::Join(joining), txn, out);
        true
    }

    fn has_to_write(&self) -> bool {
        self.settler.ends_held_claims(&self.core.held)
            || !(self.adder.is_empty() && self.claimer.is_empty() && self.editor.is_empty())
            || self.has_turns()
            || !self.core.held.doubted().is_empty()
    }

    /// Whether the items of some keys may wait for this process.
    fn has_turns(&self) -> bool {
        self.must_join || self.sequencer.has_work(&self.core) || self.sweeper.has_work(&self.core, true)
    }

    /// Whether a part of this process may be about to make items ready.
    fn expects_items(&self) -> bool {
        self.rescuer.may_find_claims()
            || self.sequencer.has_work(&self.core)
            || self.sweeper.has_work(&self.core, false)
    }

    /// Watches `ready` while a caller waits for an item, and on behalf of idle workers.
    fn watch_ready(&mut self, out: &mut Outputs) {
        let Self { core, claimer, dispatch, .. } = self;
        // The sequencer starts the next search itself, a few requests from now.
        let can_wait = self.sequencer.has_work(core) && !claimer.is_watching_ready();
        let for_callers = claimer.is_waiting() && !can_wait && !dispatch.relies_on_dispatchers(core, claimer);
        claimer.watch_ready(for_callers || dispatch.has_idle_workers(), core, out);
    }

    /// Fails the queued calls when the session closes. A call whose write is under way gets its
    /// answer.
    fn refuse_queued(&mut self, out: &mut Outputs) {
        let name = self.core.name.as_str();
        self.adder.answer_finished(out);
        self.editor.answer_finished(out);
        self.adder.fail_unsent(&closed("add items", name), &self.core, out);
        self.editor.fail_unsent(&closed("edit items", name), &self.core, out);
    }

    /// Whether a request is under way, or other workers rely on this one. The end of the session
    /// also ends a role in [`dispatch`], so a shutdown does not wait for that.
    fn is_awaited(&self) -> bool {
        let is_closing = self.core.session.is_closing();
        match self.core.under_way() {
            Some(Purpose::Dispatch(_)) => !is_closing,
            Some(_) => true,
            None => self.dispatch.has_role() && !is_closing,
        }
    }
}

impl Core {
    fn new(name: Name, node: Name, capabilities: &Capabilities) -> Self {
        let layout = Layout::new(&name);
        Self {
            workers: Workers::new(layout.workers.clone()),
            control: Control::new(layout.settings.clone()),
            name,
            node,
            layout,
            limits: Limits::of(capabilities),
            session: SessionState::default(),
            is_finishing: false,
            restraint: Restraint::Free,
            pending: Pending::default(),
            policy: Policy::default(),
            held: Holdings::default(),
            keeps_most: 0,
            turns: VecDeque::new(),
            must_sweep: false,
            reserver: Reserver::default(),
            has_undated: false,
        }
    }

    /// Takes note of the entries that a commit has written for this process.
    fn on_written(&mut self, writes: &OwnWrites, committed: &Committed) {
        self.workers.on_written(writes, committed);
        self.reserver.on_written(committed, &self.layout);
        self.must_sweep |= writes.has_parked;
        if let Some((at, turns)) = &writes.turns
            && let Some(Some(stamp)) = committed.stamps.get(*at)
        {
            self.turns.push_back(TurnList { stamp: stamp.clone(), turns: turns.clone() });
        }
    }

    /// Blocked turns may be free now. If keys were enabled, the process joins again.
    fn on_settings_changed(&mut self) {
        self.must_sweep = true;
        self.workers.me.take_if(|_| self.control.has_keys() != self.layout.has_keys());
    }

    /// Whether the `settings` that were just read agree with this process on keys. If not, it joins
    /// again.
    fn confirm_keys(&mut self, settings: &Listing) -> bool {
        let is_right = has_keys(settings.entries().first()) == self.layout.has_keys();
        self.workers.me.take_if(|_| !is_right);
        is_right
    }

    /// Begins a transaction that writes items. Returns `None` until this process has joined.
    fn draft<'a>(&'a self, context: &'a Context<'_>) -> Option<Draft<'a>> {
        Some(Draft::new(&self.layout, self.workers.me.as_ref()?, self.limits, context.into()))
    }

    fn is_shutting_down(&self) -> bool {
        self.is_finishing || self.session.is_closing()
    }

    fn send(&mut self, purpose: Purpose, txn: Txn, out: &mut Outputs) {
        self.pending.commit(purpose, txn, out);
    }

    fn under_way(&self) -> Option<&Purpose> {
        self.pending.iter().next()
    }

    fn back_off(&mut self, now: Instant) {
        self.session.back_off_until(now + REQUEST_BACK_OFF);
    }

    fn on_failed(&mut self, error: &Error, now: Instant) {
        let work_set = Visible(&self.name);
        log::debug!(%work_set, %error, "a request of a work-set failed; trying again");
        match error.until().filter(|until| *until > now) {
            Some(until) => self.session.extend_hold(until),
            None => self.back_off(now),
        }
    }

    /// Whether `worker` is a name that this process has, or had, in its present session.
    fn is_own_name(&self, worker: &Name) -> bool {
        workers::session_of(worker) == self.session.id().map(|session| session.as_str())
    }

    /// Notices that an operator has deleted a worker entry of this process. The claims under that
    /// name end at once, because other workers may now rescue them.
    fn notice_deleted_entries(&mut self, out: &mut Outputs) {
        if self.workers.is_known() {
            self.workers.notice_own_deletion();
            self.held.lose_without_worker(&self.workers, out);
        }
    }

    fn error(&self, operation: &'static str, kind: ErrorKind, reason: &str) -> Error {
        Error::new(kind, operation).on(format_args!("\"{}\"", self.name)).because(reason)
    }
}

/// The error for a write that got [`Reply::SessionLost`].
fn session_lost(operation: &'static str) -> Error {
    Error::new(ErrorKind::SessionLost, operation).with_effect(Effect::Unknown).because(
        "the session was lost before the answer arrived; read the item to learn whether it was changed",
    )
}

/// Takes the first element of `queue`, if `is_wanted` accepts it.
fn pop_if<V>(queue: &mut VecDeque<V>, is_wanted: impl FnOnce(&V) -> bool) -> Option<V> {
    if queue.front().is_some_and(is_wanted) { queue.pop_front() } else { None }
}
