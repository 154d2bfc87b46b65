//! Ends claims: completes, fails, buries and releases their items.
//!
//! One request writes the items of many claims. It requires each item to be as it was claimed, and
//! each claim list to exist. So only the latest claim can change an item (P4).
//!
//! If the claim has ended, the settler only reads the item, to tell the caller what became of it.
//! The same read resolves a completion whose answer was stale: a done item stores the token of the
//! claim that completed it.
//!
//! A settlement is retried until the session ends. It is then kept for the [next one](super::former).
//!
//! The process claims nothing while more than [`UNSTORED_MAX`] settlements wait. So a worker whose
//! handlers are faster than the store slows down, and a shutdown has little left to store.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::Bytes;

use super::former::FormerClaims;
use super::{defects, keep};
use crate::defects::{Bug, planted};
use crate::engine::{Context, Output, SAMPLE, invariant};
use crate::error::{Effect, Error, ErrorKind};
use crate::names::Name;
use crate::session::LossReason;
use crate::spi::{Committed, Conflict, Txn};
use crate::time::Instant;
use crate::work_set::claim::{Recorded, Settled};
use crate::work_set::history::{AttemptEnd, OUTAGE, Occasion};
use crate::work_set::options::Policy;
use crate::work_set::queues::{InQueue, Place};
use crate::work_set::record::{Counted, Record, Stage, Times};
use crate::work_set::state::claim::take::Settling;
use crate::work_set::state::keyed::writes::Tails;
use crate::work_set::state::shared::held::{Activity, ClaimList, Held, Holdings};
use crate::work_set::state::shared::known::Known;
use crate::work_set::state::shared::successors::Successors;
use crate::work_set::state::shared::txn::{Draft, Items, Position, found_items, millis, read_items};
use crate::work_set::state::shared::workers::OwnWrites;
use crate::work_set::state::upkeep::retention::Cleaner;
use crate::work_set::state::{Core, Delivery, Outputs, Purpose, Reply, session_lost};

/// The stored reason of an item that has missed its deadline too often.
const OVERDUE: &str = "its claims were not settled in time";

/// How many settlements may wait when a claim is sent.
pub(crate) const UNSTORED_MAX: usize = 32;

/// A claim, and how it is to end.
#[derive(Debug)]
pub(crate) struct Ending {
    pub(crate) claim: u64,
    pub(crate) id: Name,
    pub(crate) verdict: Verdict,
    /// Whether the claim had run out before the verdict. The work may have stopped halfway.
    pub(crate) is_late: bool,
}

impl Ending {
    pub(crate) fn new(claim: u64, id: Name, verdict: Verdict) -> Self {
        Self { claim, id, verdict, is_late: false }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// The item is done.
    Complete(Completion),
    /// The attempt has failed for this reason. The item is retried, unless it has failed too often.
    Fail(String),
    /// The item is a dead letter for this reason.
    Bury(String),
    /// The item can be claimed again at `due`. That is no failure.
    Postpone { due: u64, reason: String },
    /// The attempt has failed during a shutdown. The item is due at once, and its failures stay.
    Excuse(String),
    /// A resting item goes back to the store, and is due at this time.
    GiveBack { due: u64 },
    /// A resting item moves to a new kept list. If it cannot be kept, it is given back.
    Merge { due: u64 },
    /// The item can be claimed again at once.
    Release,
    /// No handler has begun. The item keeps its age, and the claim does not count as an attempt.
    Return,
    /// Like `Return`, for an item above the limit of its key. It waits for its turn again.
    Withdraw,
    /// The deadline of the claim has passed. That counts as an abandoned claim.
    Overdue,
    /// An outage has ended the claim. The item keeps its age, and nothing counts against it.
    Outage,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Completion {
    pub(crate) result: Bytes,
    /// The items that are added with it.
    pub(crate) successors: Successors,
    /// When the attempt began, in milliseconds since 1970.
    pub(crate) started: u64,
}

impl Verdict {
    /// The verdict on a claim that has missed its deadline.
    ///
    /// A runner knows that the handler has hung, so that is a failure with a back-off. A claim that
    /// was taken by hand may never have been looked at.
    pub(crate) fn at_deadline(policy: &Policy) -> Self {
        if policy.has_runner {
            Self::Fail("timeout: its handler has not finished by the deadline".to_owned())
        } else {
            Self::Overdue
        }
    }

    /// Returns the item after this verdict. The options of the handle that claimed it apply.
    ///
    /// A failed item is due again after the back-off of
    /// [`Retry::wait`](crate::work_set::Retry::wait).
    pub(super) fn apply<'a>(&'a self, held: &'a Held, occasion: Occasion<'_>) -> Record<&'a [u8]> {
        let Policy { retry, retention, .. } = held.policy;
        let now = occasion.now;
        let mut before = held.record.borrowed();
        if (retry.consecutive_failures || held.policy.keep > 0) && matches!(self, Self::Postpone { .. }) {
            before.history = before.history.without_postponements();
        }
        if let Some((end, reason)) = self.for_history() {
            before = before.noting(occasion, end, reason);
        }
        match self {
            Self::Complete(Completion { result, started, .. }) => {
                let stage = Stage::Done { at: now, token: held.token, until: Some(retention.end(now)) };
                Record {
                    stage,
                    payload: result,
                    times: Times { started: *started, ..before.times },
                    ..before
                }
            }
            Self::Fail(reason) => {
                let failures = before.failures.saturating_add(1);
                let stage = if failures >= retry.max_failures.max(1) {
                    Stage::Dead { at: now }
                } else {
                    let back_off = millis(retry.wait(held.id.as_str(), failures));
                    Stage::Open { due: now.saturating_add(back_off).clamp(1, Record::DUE_MAX) }
                };
                Record { stage, failures, reason: reason.clone(), ..before }
            }
            Self::Bury(reason) => Record { stage: Stage::Dead { at: now }, reason: reason.clone(), ..before },
            Self::Postpone { due, reason } => {
                before.note_postponement(reason.clone(), retry);
                Record { stage: Stage::Open { due: *due }, ..before }
            }
            Self::Excuse(reason) => {
                before.note_postponement(reason.clone(), retry.consecutive_failures(false));
                Record { stage: Stage::Open { due: now }, ..before }
            }
            Self::GiveBack { due } | Self::Merge { due } => {
                Record { stage: Stage::Open { due: *due }, ..before }
            }
            Self::Release | Self::Outage => Record { stage: Stage::Open { due: 0 }, ..before },
            Self::Return => {
                Record { stage: Stage::Open { due: 0 }, claims: before.claims.saturating_sub(1), ..before }
            }
            Self::Withdraw => {
                let withdrawn =
                    |queue: &InQueue| InQueue { place: Place::Withdrawn(queue.position()), ..queue.clone() };
                let queue = before.queue.as_ref().map(withdrawn);
                Record {
                    stage: Stage::Open { due: 0 },
                    claims: before.claims.saturating_sub(1),
                    queue,
                    ..before
                }
            }
            Self::Overdue => before.abandoned(retry.max_abandons, now, OVERDUE),
        }
    }

    /// Counts the attempt on `id` for or against the fitness of this process.
    pub(super) fn note_outcome(&self, id: &Name, core: &mut Core, now: Instant) {
        match self {
            Self::Complete(..) | Self::Postpone { .. } => core.fitness.on_success(&core.name),
            Self::Fail(_) | Self::Bury(_) => core.fitness.on_failure(id, core.keeps_most > 0, now),
            Self::Excuse(_)
            | Self::GiveBack { .. }
            | Self::Merge { .. }
            | Self::Release
            | Self::Return
            | Self::Withdraw
            | Self::Overdue
            | Self::Outage => {}
        }
    }

    fn for_history(&self) -> Option<(AttemptEnd, &str)> {
        match self {
            Self::Fail(reason) | Self::Bury(reason) => Some((AttemptEnd::Failed, reason)),
            Self::Postpone { reason, .. } | Self::Excuse(reason) => Some((AttemptEnd::Postponed, reason)),
            Self::Overdue => Some((AttemptEnd::Abandoned, "the claim was not settled before its deadline")),
            Self::Outage => Some((AttemptEnd::Outage, OUTAGE)),
            Self::Complete(..)
            | Self::Release
            | Self::Return
            | Self::Withdraw
            | Self::GiveBack { .. }
            | Self::Merge { .. } => None,
        }
    }

    /// A released suspect stays one. Any other verdict shows that the process has survived the
    /// item.
    pub(super) fn position(&self, held: &Held, now: u64) -> Position {
        match self {
            Self::Release => Position::after_release(&held.record, now),
            Self::Return | Self::Outage => {
                Position::after_release(&held.record, held.record.since().unwrap_or(now))
            }
            _ => Position::Last,
        }
    }

    /// The items that it adds, if there are any.
    pub(super) fn successors(&self) -> Option<&Successors> {
        let Self::Complete(Completion { successors, .. }) = self else { return None };
        (successors.len() > 0).then_some(successors)
    }

    pub(super) fn successors_mut(&mut self) -> Option<&mut Successors> {
        let Self::Complete(Completion { successors, .. }) = self else { return None };
        (successors.len() > 0).then_some(successors)
    }
}

#[derive(Debug, Default)]
pub(crate) struct Settler {
    queue: VecDeque<Settlement>,
    /// The settlements whose claims have ended. Their callers wait for a read of the item.
    ended: VecDeque<Settlement>,
    /// The tails that were read for the successors of the next write.
    tails: Tails,
    /// The results so far, by caller.
    calls: BTreeMap<u64, Call>,
    /// The callers that wait for all settlements.
    flushes: Vec<u64>,
    /// Whether the last write has failed. The next one goes alone, in case its take was the cause.
    has_failed: bool,
    pub(crate) former: FormerClaims,
}

/// An [`Ending`] on its way to the store.
#[derive(Debug)]
pub(crate) struct Settlement {
    pub(crate) claim: u64,
    pub(crate) id: Name,
    verdict: Verdict,
    is_late: bool,
    pub(crate) policy: Policy,
    /// The token of the claim, once the settlement was sent.
    token: Option<u64>,
    /// Whether it was sent, and the store may have applied it.
    may_be_applied: bool,
    /// The caller that waits for the result, and the index of this claim in its call.
    caller: Option<(u64, usize)>,
    /// `Some` if its last write has claimed the item again.
    kept: Option<Box<Kept>>,
}

/// An item that a write [keeps](keep).
#[derive(Debug)]
struct Kept {
    /// The index of its operation.
    at: usize,
    record: Record,
    due: u64,
}

impl Settlement {
    fn new(
        Ending { claim, id, verdict, is_late }: Ending,
        policy: Policy,
        caller: Option<(u64, usize)>,
    ) -> Self {
        Self { claim, id, verdict, is_late, policy, token: None, may_be_applied: false, caller, kept: None }
    }

    fn is_completion(&self) -> bool {
        matches!(self.verdict, Verdict::Complete(..))
    }

    fn successors(&self) -> Option<&Successors> {
        self.verdict.successors()
    }

    fn successors_mut(&mut self) -> Option<&mut Successors> {
        self.verdict.successors_mut()
    }
}

#[derive(Debug)]
struct Call {
    results: Vec<Option<Result<Settled, Error>>>,
    missing: usize,
}

#[derive(Debug)]
pub(crate) enum Step {
    /// Writes the items of claims that this process holds.
    Write { settlements: Vec<Settlement>, own: OwnWrites },
    /// Reads the items of claims that have ended.
    Read(Vec<Settlement>),
    /// Reads which successors of these completions exist, and the tails of these keys.
    ReadSuccessors(Vec<Settlement>, Vec<Name>),
}

impl Settler {
    // The queue -----------------------------------------------------------------------------------

    pub(crate) fn push(
        &mut self,
        caller: Option<u64>,
        policy: Policy,
        endings: Vec<Ending>,
        core: &Core,
        out: &mut Outputs,
    ) {
        if let Some(caller) = caller {
            if endings.is_empty() {
                out.push(Output::Deliver(Delivery::Settled { caller, results: Vec::new() }));
                return;
            }
            let results = endings.iter().map(|_| None).collect();
            self.calls.insert(caller, Call { results, missing: endings.len() });
        }
        for (at, ending) in endings.into_iter().enumerate() {
            let settlement = Settlement::new(ending, policy, caller.map(|caller| (caller, at)));
            if core.session.is_down() || self.former.outlasting.contains(settlement.claim) {
                self.keep_for_later(settlement, core, out);
                self.former.decide(core);
            } else {
                self.queue.push_back(settlement);
            }
        }
    }

    /// Gives back claims that have not reached a caller.
    pub(crate) fn release(
        &mut self,
        claims: impl IntoIterator<Item = (u64, Name)>,
        core: &mut Core,
        out: &mut Outputs,
    ) {
        let endings = claims.into_iter().map(|(claim, id)| {
            core.held.on_unused(claim);
            let is_withdrawn =
                core.held.get(claim).is_some_and(|held| !core.is_within_key_limit(&held.record));
            Ending::new(claim, id, if is_withdrawn { Verdict::Withdraw } else { Verdict::Return })
        });
        let endings = endings.collect();
        self.push(None, core.policy, endings, core, out);
    }

    /// Ends the claims whose deadline has passed. Each grant ends before its item is given back.
    pub(crate) fn expire_overdue(&mut self, core: &mut Core, now: Instant, out: &mut Outputs) {
        for claim in core.held.take_overdue(now) {
            let Some(held) = core.held.get(claim) else { continue };
            core.fitness.on_failure(&held.id, core.keeps_most > 0, now);
            let ending = Ending::new(claim, held.id.clone(), Verdict::at_deadline(&held.policy));
            self.queue.push_back(Settlement::new(ending, held.policy, None));
            if planted(Bug::OverdueUntold) {
                continue;
            }
            out.push(Output::Deliver(Delivery::Lost { claim, reason: LossReason::Overdue }));
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.queue.is_empty() && self.ended.is_empty()
    }

    /// Whether no settlement is queued or under way.
    fn is_at_rest(&self, core: &Core) -> bool {
        self.is_empty() && !core.under_way().is_some_and(Purpose::settles)
    }

    /// Whether the store refuses the queued settlements.
    pub(crate) fn has_failed(&self, core: &Core) -> bool {
        self.has_failed && !self.is_at_rest(core)
    }

    /// Whether so few settlements wait that the process may claim more items.
    pub(crate) fn keeps_up(&self) -> bool {
        self.queue.len() <= UNSTORED_MAX || planted(Bug::ClaimsOutrunResults)
    }

    pub(crate) fn flush(&mut self, caller: u64) {
        self.flushes.push(caller);
    }

    /// Answers the callers of [`flush`](Self::flush), once nothing is left to settle.
    pub(crate) fn answer_flushed(&mut self, core: &Core, out: &mut Outputs) {
        if self.is_at_rest(core) {
            let answer = |caller| Output::Deliver(Delivery::Settled { caller, results: Vec::new() });
            out.extend(self.flushes.drain(..).map(answer));
        }
    }

    /// Whether a settlement of `claim` is queued.
    pub(crate) fn is_ending(&self, claim: u64) -> bool {
        self.queue.iter().any(|settlement| settlement.claim == claim)
    }

    /// Whether a queued settlement needs a write.
    pub(crate) fn ends_held_claims(&self, held: &Holdings) -> bool {
        self.queue.iter().any(|settlement| held.contains(settlement.claim))
    }

    /// Puts settlements back, ahead of any later verdict on the same claims.
    fn requeue(&mut self, settlements: Vec<Settlement>) {
        for settlement in settlements.into_iter().rev() {
            self.queue.push_front(settlement);
        }
    }

    /// Records the result of a settlement, and answers its caller once all results are there.
    fn answer(&mut self, settlement: Settlement, result: Result<Settled, Error>, out: &mut Outputs) {
        let Some((caller, at)) = settlement.caller else { return };
        let Some(call) = self.calls.get_mut(&caller) else { return };
        if call.results[at].replace(result).is_none() {
            call.missing -= 1;
        }
        if call.missing == 0
            && let Some(call) = self.calls.remove(&caller)
        {
            let mut results = Vec::with_capacity(call.results.len());
            results.extend(call.results.into_iter().flatten());
            out.push(Output::Deliver(Delivery::Settled { caller, results }));
        }
    }

    /// Keeps the verdicts for the next session, and answers their callers.
    pub(crate) fn on_session_down(&mut self, core: &Core, out: &mut Outputs) {
        // The answers end the calls and the flushes. A write guards the tails, and sets `has_failed`.
        let Self { queue, ended, calls: _, flushes: _, tails: _, has_failed: _, former: _ } = self;
        let settlements: Vec<_> = queue.drain(..).chain(ended.drain(..)).collect();
        for settlement in settlements {
            self.keep_for_later(settlement, core, out);
        }
    }

    /// Answers the caller of a settlement whose claim is from a former session.
    fn keep_for_later(&mut self, settlement: Settlement, core: &Core, out: &mut Outputs) {
        self.former.stop(settlement.claim);
        // A shutdown opens no further session.
        let is_over = core.is_shutting_down() && core.session.is_down();
        let result =
            if !settlement.is_late && !is_over && self.former.keep(settlement.claim, &settlement.verdict) {
                Err(kept_for_later(&settlement))
            } else if settlement.may_be_applied {
                Err(cut_off(&settlement))
            } else {
                Ok(Settled::Stale)
            };
        self.answer(settlement, result, out);
    }

    pub(crate) fn check_invariants(&self) {
        invariant(
            self.calls.values().take(SAMPLE).all(|call| call.missing > 0),
            "a caller is answered as soon as all of its claims are settled",
        );
    }

    // Requests ------------------------------------------------------------------------------------

    pub(crate) fn next_request(&mut self, core: &Core, context: &Context<'_>) -> Option<(Step, Txn)> {
        if self.is_empty() {
            return None;
        }
        self.write(core, context).or_else(|| self.read_successors(core, context)).or_else(|| self.read(core))
    }

    /// Builds the request that settles as many held claims as fit.
    fn write(&mut self, core: &Core, context: &Context<'_>) -> Option<(Step, Txn)> {
        let (settlements, draft) = self.draft(core, context)?;
        let (txn, own) = draft.finish();
        Some((Step::Write { settlements, own }, txn))
    }

    /// Like [`write`](Self::write), for a transaction that also has a take.
    ///
    /// Returns `None` while a caller waits for a result. Its call must not fail for a reason that
    /// concerns only the take, such as a hold. A completion with successors goes alone too, so that
    /// the take finds them. So do the writes of a process that keeps items, which are claims themselves.
    pub(crate) fn write_beside_take(
        &mut self,
        core: &Core,
        context: &Context<'_>,
    ) -> Option<(Step, Settling)> {
        let has_successors = || self.queue.iter().any(|settlement| settlement.successors().is_some());
        let goes_alone = !self.calls.is_empty() || self.has_failed || core.keeps_most > 0;
        if self.queue.is_empty() || goes_alone || has_successors() {
            return None;
        }
        let (settlements, mut draft) = self.draft(core, context)?;
        if !self.keeps_up() {
            self.requeue(settlements);
            return None;
        }
        let change = draft.hand_over_tally();
        let (txn, own) = draft.finish();
        Some((Step::Write { settlements, own }, Settling { txn, change }))
    }

    /// Takes the first settlements of held claims that fit into one request, and drafts their writes.
    fn draft<'a>(
        &mut self,
        core: &'a Core,
        context: &'a Context<'_>,
    ) -> Option<(Vec<Settlement>, Draft<'a>)> {
        let draft = core.draft(context).map(|draft| draft.knowing(std::mem::take(&mut self.tails)));
        let session = core.session.id()?.as_str();
        let occasion =
            Occasion { node: Some(core.process.node.as_str()), session, now: millis(context.wall) };
        let mut batch = draft.map(|draft| Batch::new(draft, self.queue.len().min(core.limits.batch), core));
        let mut deferred = Vec::new();
        while let Some(mut settlement) = self.queue.pop_front() {
            let Some(held) = core.held.get(settlement.claim) else {
                self.ended.extend(settlement.caller.is_some().then_some(settlement));
                continue;
            };
            // Another handle may end the claim, but the options of the one that made it apply.
            settlement.policy = held.policy;
            let Some(batch) = batch.as_mut().filter(|it| it.settlements.len() < core.limits.batch) else {
                deferred.push(settlement);
                break;
            };
            if batch.repeats(&settlement) {
                deferred.push(settlement);
            } else if let Some(settlement) = batch.add(settlement, held, occasion) {
                deferred.push(settlement);
                break;
            }
        }
        self.requeue(deferred);
        batch.filter(|batch| !batch.settlements.is_empty()).map(|batch| batch.finish(&core.held))
    }

    /// Builds the request that reads the successors of the first completions, if they need that.
    fn read_successors(&mut self, core: &Core, context: &Context<'_>) -> Option<(Step, Txn)> {
        let mut settlements = Vec::new();
        let mut ids = BTreeSet::new();
        let mut keys = BTreeSet::new();
        let must_read = |it: &Settlement| it.successors().is_some_and(Successors::must_read);
        while let Some(at) = self.queue.iter().take(core.limits.batch).position(must_read) {
            let successors = self.queue[at].successors()?;
            if !ids.is_empty() && ids.len() + keys.len() + successors.weight() > core.limits.items {
                break;
            }
            ids.extend(successors.ids().cloned());
            keys.extend(successors.keys().cloned());
            settlements.extend(self.queue.remove(at));
        }
        if settlements.is_empty() {
            return None;
        }
        let txn = Known::read(Txn::new(), &ids, core, context);
        let txn = Tails::read(txn, &core.collections, &keys);
        Some((Step::ReadSuccessors(settlements, keys.into_iter().collect()), txn))
    }

    /// Builds the request that reads the items of claims that have ended.
    fn read(&mut self, core: &Core) -> Option<(Step, Txn)> {
        if self.ended.is_empty() {
            return None;
        }
        let ended: Vec<_> = self.ended.drain(..self.ended.len().min(core.limits.items)).collect();
        let txn = read_items(Txn::new(), &core.collections, ended.iter().map(|settlement| &settlement.id));
        Some((Step::Read(ended), txn))
    }

    // Replies -------------------------------------------------------------------------------------

    pub(crate) fn on_reply(
        &mut self,
        step: Step,
        reply: Reply,
        core: &mut Core,
        cleaner: &mut Cleaner,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        let now = context.now;
        self.has_failed = matches!(reply, Reply::Failed(_));
        match (step, reply) {
            (Step::Write { mut settlements, own }, Reply::Committed(committed)) => {
                core.on_written(&own, &committed);
                hold_kept(&mut settlements, &own, &committed, core, context, out);
                let kept = settlements.iter().map(|settlement| settlement.policy.retention.count).min();
                cleaner.on_settled(settlements.len(), kept.unwrap_or(u64::MAX), now);
                for settlement in settlements {
                    core.held.on_settled(settlement.claim);
                    self.answer(settlement, Ok(Settled::Applied), out);
                }
            }
            (Step::Write { settlements, .. }, Reply::Conflict(conflict)) => {
                self.on_conflict(settlements, &conflict, core, out);
            }
            (
                Step::Write { settlements, .. } | Step::ReadSuccessors(settlements, _),
                Reply::Failed(error),
            ) => {
                self.on_write_failed(settlements, &error, core, out);
            }
            (Step::Write { mut settlements, .. }, Reply::Stale | Reply::SessionLost) => {
                for settlement in &mut settlements {
                    settlement.may_be_applied = true;
                }
                self.requeue(settlements);
            }
            (Step::Read(settlements), Reply::Committed(committed)) => {
                self.on_read(settlements, &found_items(committed), core, out);
            }
            (Step::ReadSuccessors(settlements, keys), Reply::Committed(mut committed)) => {
                self.tails.learn(keys, &mut committed.reads);
                self.on_successors_read(settlements, Known::of(committed, core), millis(context.wall));
            }
            (Step::Read(settlements) | Step::ReadSuccessors(settlements, _), Reply::Conflict(_)) => {
                core.back_off(now);
                self.requeue(settlements);
            }
            (Step::Read(settlements), Reply::Failed(error)) => self.on_read_failed(settlements, &error, out),
            (
                Step::Read(settlements) | Step::ReadSuccessors(settlements, _),
                Reply::Stale | Reply::SessionLost,
            ) => {
                self.requeue(settlements);
            }
        }
    }

    /// Drops the claims whose item or list has changed, and tries the others again.
    fn on_conflict(
        &mut self,
        mut settlements: Vec<Settlement>,
        conflict: &Conflict,
        core: &mut Core,
        out: &mut Outputs,
    ) {
        core.held.on_lists_conflict(conflict, &core.collections.claims, out);
        for key in conflict.keys.iter().filter(|key| *key.collection() == core.collections.items) {
            if let Some(settlement) = settlements.iter().find(|settlement| settlement.id == *key.name()) {
                core.held.on_item_changed(settlement.claim);
            } else {
                // The key is that of a successor, and a conflict need not name all of them.
                settlements
                    .iter_mut()
                    .filter_map(Settlement::successors_mut)
                    .for_each(Successors::on_conflict);
            }
        }
        // A busy key can defeat a completion many times, which must not hold up the others.
        let is_hindered = |it: &Settlement| {
            it.successors()
                .is_some_and(|next| next.keys().any(|key| core.collections.is_tail_in(conflict, key)))
        };
        let (hindered, others): (Vec<_>, _) = settlements.into_iter().partition(is_hindered);
        self.requeue(others);
        self.queue.extend(hindered);
    }

    fn on_successors_read(&mut self, mut settlements: Vec<Settlement>, known: Option<Known>, now: u64) {
        let Some(known) = known else { return self.requeue(settlements) };
        for settlement in &mut settlements {
            let own = settlement.policy.retention;
            if let Some(successors) = settlement.successors_mut() {
                successors.on_read(&known.items, known.retention(own), now);
            }
        }
        self.requeue(settlements);
    }

    /// Fails the completions that the store has refused, because their callers still hold the claims
    /// and can decide what follows. All other settlements are retried.
    fn on_write_failed(
        &mut self,
        settlements: Vec<Settlement>,
        error: &Error,
        core: &mut Core,
        out: &mut Outputs,
    ) {
        if error.effect() == Effect::Unknown && settlements.iter().any(|it| it.kept.is_some()) {
            // The write may have created a claim list.
            core.held.doubt_lists();
        }
        let mut retried = Vec::new();
        for mut settlement in settlements {
            let is_held = settlement.is_completion() && settlement.caller.is_some();
            let lacks_room = error.is_store_full() && !settlement.may_be_applied;
            if is_held && (lacks_room || is_permanent(error)) {
                let effect = if settlement.may_be_applied { Effect::Unknown } else { error.effect() };
                self.answer(settlement, Err(error.duplicate().with_effect(effect)), out);
            } else {
                settlement.may_be_applied |= error.effect() == Effect::Unknown;
                retried.push(settlement);
            }
        }
        self.requeue(retried);
    }

    fn on_read(&mut self, settlements: Vec<Settlement>, items: &Items, core: &mut Core, out: &mut Outputs) {
        for settlement in settlements {
            let result = match items.get(&settlement.id) {
                Some(item) if planted(Bug::CompletedUntokened) && settlement.is_completion() => {
                    self.queue.push_back(defects::complete_without_token(settlement, item, &mut core.held));
                    continue;
                }
                Some((_, Record { stage: Stage::Done { token, .. }, payload, .. }))
                    if *token != Stage::CANCELLED =>
                {
                    let is_own = Some(*token) == settlement.token;
                    Ok(if is_own {
                        Settled::Applied
                    } else {
                        Settled::AlreadyDone(Recorded(payload.clone()))
                    })
                }
                _ if planted(Bug::StaleIsApplied) => Ok(Settled::Applied),
                // The item has no trace of the write. It may have been removed and added again
                // since.
                _ if settlement.may_be_applied => Err(in_doubt(&settlement)),
                _ => Ok(Settled::Stale),
            };
            self.answer(settlement, result, out);
        }
    }

    /// Retries the read for a settlement that may have been applied, for as long as that can help.
    fn on_read_failed(&mut self, settlements: Vec<Settlement>, error: &Error, out: &mut Outputs) {
        for settlement in settlements {
            if !settlement.may_be_applied {
                self.answer(settlement, Err(error.duplicate()), out);
            } else if is_permanent(error) {
                self.answer(settlement, Err(error.duplicate().with_effect(Effect::Unknown)), out);
            } else {
                self.queue.push_back(settlement);
            }
        }
    }
}

/// The settlements of one request, and their writes.
struct Batch<'a> {
    draft: Draft<'a>,
    settlements: Vec<Settlement>,
    claims: BTreeSet<u64>,
    /// The ids of their successors.
    successors: BTreeSet<Name>,
    /// How many claims of each claim list they end.
    ending: BTreeMap<&'a Name, usize>,
    /// How many further items the process may keep; `None` if it may keep none of these.
    room: Option<usize>,
}

impl<'a> Batch<'a> {
    fn new(mut draft: Draft<'a>, count: usize, core: &Core) -> Self {
        draft.reserve(count);

        // During a hold, the store would refuse the whole request for its claim.
        let room = if core.session.is_on_hold() {
            None
        } else {
            keep::allowance(core).checked_sub(core.held.kept())
        };
        Self {
            draft,
            settlements: Vec::with_capacity(count),
            claims: BTreeSet::new(),
            successors: BTreeSet::new(),
            ending: BTreeMap::new(),
            room,
        }
    }

    /// Whether the batch already names the item. A transaction can write it only once, and a second
    /// verdict on a claim waits for the result of the first.
    fn repeats(&self, settlement: &Settlement) -> bool {
        self.claims.contains(&settlement.claim) || self.successors.contains(&settlement.id)
    }

    /// Returns the settlement if it does not fit, or if its successors have to be read first.
    fn add(
        &mut self,
        mut settlement: Settlement,
        held: &'a Held,
        occasion: Occasion<'_>,
    ) -> Option<Settlement> {
        if !settlement.successors_mut().is_none_or(|successors| successors.check_tails(&self.draft)) {
            return Some(settlement);
        }
        let verdict = &settlement.verdict;
        let lists = self.ending.len() + 1;
        let record = verdict.apply(held, occasion);
        let position = verdict.position(held, occasion.now);
        let fits = match settlement.successors() {
            Some(successors) => self.draft.fits_with(&record, successors, lists),
            None => self.draft.fits(&record, position, lists),
        };
        if !fits {
            return Some(settlement);
        }
        settlement.kept = self.keep(held, verdict, &record, occasion.now);
        if settlement.kept.is_none() {
            write_item(&mut self.draft, held, &record, position);
        }
        if let Some(successors) = settlement.successors() {
            let is_in_batch = |id: &Name| {
                self.settlements.iter().any(|other| other.id == *id) || !self.successors.insert(id.clone())
            };
            successors.write(&mut self.draft, is_in_batch);
        }
        *self.ending.entry(&held.list).or_default() += 1;
        self.claims.insert(settlement.claim);
        settlement.token = Some(held.token);
        self.settlements.push(settlement);
        None
    }

    /// Writes the item as a kept one, if its verdict and the room allow that.
    fn keep(
        &mut self,
        held: &Held,
        verdict: &Verdict,
        record: &Record<&[u8]>,
        now: u64,
    ) -> Option<Box<Kept>> {
        let due = keep::next_poll(held, verdict, now)?;
        self.room = Some(self.room?.checked_sub(usize::from(!held.record.is_kept()))?);
        let mut record = record.clone().detach();
        let at = self.draft.keep_item(held.stamp.clone(), &mut record, held.policy.retry.max_abandons);
        Some(Box::new(Kept { at, record, due }))
    }

    /// Deletes the claim lists that end, and requires the others to exist.
    fn finish(mut self, held: &Holdings) -> (Vec<Settlement>, Draft<'a>) {
        for (name, ending) in self.ending {
            let Some(list) = held.list(name) else { continue };
            if list.open.is_some_and(|open| open <= ending) {
                self.draft.delete(&list.stamp);
            } else {
                self.draft.require_held(&list.stamp);
            }
        }
        (self.settlements, self.draft)
    }
}

/// Records the claims that a write of `settlements` has made.
fn hold_kept(
    settlements: &mut [Settlement],
    own: &OwnWrites,
    committed: &Committed,
    core: &mut Core,
    context: &Context<'_>,
    out: &mut Outputs,
) {
    let stamp = |at: usize| committed.stamps.get(at)?.as_ref();
    let Some(list) = own.kept.and_then(stamp) else { return };
    let mut open = Some(0);
    for settlement in settlements {
        let Some(kept) = settlement.kept.take() else { continue };
        open = open.zip(stamp(kept.at)).map(|(open, item)| {
            let held = Held::new(item.clone(), kept.record, list, settlement.policy);
            let activity = Activity::Resting(keep::instant_of(kept.due, context));
            core.held.add(Held { activity, is_in_use: false, ..held }, context.now);
            open + 1
        });
    }
    core.held.put_list(list.key().name().clone(), ClaimList { stamp: list.clone(), open });
    if !core.workers.has_joined() {
        // The worker entry was deleted before this reply arrived.
        core.notice_deleted_entries(out);
    }
}

fn write_item(draft: &mut Draft<'_>, held: &Held, record: &Record<&[u8]>, position: Position) {
    if matches!(record.stage, Stage::Done { .. }) {
        if planted(Bug::ForgottenAtCompletion) {
            return draft.delete_item(&held.stamp, Counted::Claimed);
        }
        draft.keep_done_for(held.policy.retention);
    }
    draft.update_item(held.stamp.clone(), Counted::Claimed, record, position);
}

/// Whether a retry cannot help.
pub(super) fn is_permanent(error: &Error) -> bool {
    !error.is_transient() && !matches!(error.kind(), ErrorKind::SessionLost | ErrorKind::Timeout)
}

fn cut_off(settlement: &Settlement) -> Error {
    session_lost("settle claim").on(&settlement.id)
}

fn kept_for_later(settlement: &Settlement) -> Error {
    cut_off(settlement).because(
        "the session was lost; this process keeps the outcome, and stores it in its next session unless \
         another attempt begins first",
    )
}

fn in_doubt(settlement: &Settlement) -> Error {
    Error::new(ErrorKind::Recovering, "settle claim").on(&settlement.id).with_effect(Effect::Unknown).because(
        "the store rolled back before the answer arrived, and the item has changed since; \
         read the item to learn its state",
    )
}
