//! Ends claims: completes, fails, buries and releases their items.
//!
//! One request writes the items of many claims. It requires each item to be as it was claimed, and
//! each claim list to exist. So only the latest claim can change an item (P4).
//!
//! If the claim has ended, the settler only reads the item, to tell the caller what became of it.
//! The same read resolves a completion whose answer was stale: a done item stores the token of the
//! claim that completed it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::Bytes;

use super::held::{Held, Holdings};
use super::retention::{Cleaner, longest_retention, read_recent_lists};
use super::successors::Successors;
use super::take::Settling;
use super::txn::{Draft, Items, Position, found_items, millis, read_items};
use super::workers::OwnWrites;
use super::{Core, Delivery, Outputs, Purpose, Reply, defects, session_lost};
use crate::defects::{Bug, planted};
use crate::engine::{Context, Output, SAMPLE, invariant};
use crate::error::{Effect, Error, ErrorKind};
use crate::names::Name;
use crate::session::LossReason;
use crate::spi::{Committed, Conflict, Txn};
use crate::time::Instant;
use crate::work_set::claim::{Recorded, Settled};
use crate::work_set::history::{AttemptEnd, Occasion};
use crate::work_set::options::Policy;
use crate::work_set::record::{Counted, Record, Stage};

/// The stored reason of an item that has missed its deadline too often.
const OVERDUE: &str = "its claims were not settled in time";

/// A claim, and how it is to end.
#[derive(Debug)]
pub(in crate::work_set) struct Ending {
    pub(in crate::work_set) claim: u64,
    pub(in crate::work_set) id: Name,
    pub(in crate::work_set) verdict: Verdict,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::work_set) enum Verdict {
    /// The item is done, with this result. Its successors are added.
    Complete(Bytes, Successors),
    /// The attempt has failed for this reason. The item is retried, unless it has failed too often.
    Fail(String),
    /// The item is a dead letter for this reason.
    Bury(String),
    /// The item can be claimed again at `due`. That is no failure.
    Postpone { due: u64, reason: String },
    /// The item can be claimed again at once.
    Release,
    /// The deadline of the claim has passed. That counts as an abandoned claim.
    Overdue,
}

impl Verdict {
    /// The verdict on a claim that has missed its deadline.
    ///
    /// A runner knows that the handler has hung, so that is a failure with a back-off. A claim that
    /// was taken by hand may never have been looked at.
    pub(in crate::work_set) fn at_deadline(policy: &Policy) -> Self {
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
    fn apply<'a>(&'a self, held: &'a Held, occasion: Occasion<'_>) -> Record<&'a [u8]> {
        let (Policy { retry, retention, .. }, now) = (held.policy, occasion.now);
        let mut before = held.record.borrowed();
        if let Some((end, reason)) = self.for_history() {
            before = before.noting(occasion, end, reason);
        }
        match self {
            Self::Complete(result, _) => {
                let stage = Stage::Done { at: now, token: held.token, until: Some(retention.end(now)) };
                Record { stage, payload: result, ..before }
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
                Record { stage: Stage::Open { due: *due }, reason: reason.clone(), ..before }
            }
            Self::Release => Record { stage: Stage::Open { due: 0 }, ..before },
            Self::Overdue => before.abandoned(retry.max_abandons, now, OVERDUE),
        }
    }

    fn for_history(&self) -> Option<(AttemptEnd, &str)> {
        match self {
            Self::Fail(reason) | Self::Bury(reason) => Some((AttemptEnd::Failed, reason)),
            Self::Postpone { reason, .. } => Some((AttemptEnd::Postponed, reason)),
            Self::Overdue => Some((AttemptEnd::Abandoned, "the claim was not settled before its deadline")),
            Self::Complete(..) | Self::Release => None,
        }
    }

    /// A released suspect stays one. Any other verdict shows that the process has survived the
    /// item.
    fn position(&self, held: &Held) -> Position {
        if *self == Self::Release { Position::after_release(&held.record) } else { Position::Last }
    }
}

#[derive(Debug, Default)]
pub(super) struct Settler {
    queue: VecDeque<Settlement>,
    /// The results so far, by caller.
    calls: BTreeMap<u64, Call>,
    /// The callers that wait for all settlements.
    flushes: Vec<u64>,
    /// Whether the last write has failed. The next one goes alone, in case its take was the cause.
    has_failed: bool,
}

/// An [`Ending`] on its way to the store.
#[derive(Debug)]
pub(super) struct Settlement {
    pub(super) claim: u64,
    pub(super) id: Name,
    verdict: Verdict,
    pub(super) policy: Policy,
    /// The token of the claim, once the settlement was sent.
    token: Option<u64>,
    /// Whether it was sent, and the store may have applied it.
    may_be_applied: bool,
    /// The caller that waits for the result, and the index of this claim in its call.
    caller: Option<(u64, usize)>,
}

impl Settlement {
    fn new(Ending { claim, id, verdict }: Ending, policy: Policy, caller: Option<(u64, usize)>) -> Self {
        Self { claim, id, verdict, policy, token: None, may_be_applied: false, caller }
    }

    fn is_completion(&self) -> bool {
        matches!(self.verdict, Verdict::Complete(..))
    }

    /// The items that it adds, if there are any.
    fn successors(&self) -> Option<&Successors> {
        let Verdict::Complete(_, successors) = &self.verdict else { return None };
        (successors.len() > 0).then_some(successors)
    }

    fn successors_mut(&mut self) -> Option<&mut Successors> {
        let Verdict::Complete(_, successors) = &mut self.verdict else { return None };
        (successors.len() > 0).then_some(successors)
    }

    /// Whether both name the same item, which a transaction can write only once.
    fn overlaps(&self, other: &Self) -> bool {
        let adds = |one: &Self, id| one.successors().is_some_and(|successors| successors.contains(id));
        let mut successors = self.successors().into_iter().flat_map(Successors::ids);
        adds(other, &self.id) || successors.any(|id| *id == other.id || adds(other, id))
    }
}

#[derive(Debug)]
struct Call {
    results: Vec<Option<Result<Settled, Error>>>,
    missing: usize,
}

#[derive(Debug)]
pub(super) enum Step {
    /// Writes the items of claims that this process holds.
    Write { settlements: Vec<Settlement>, own: OwnWrites },
    /// Reads the items of claims that have ended.
    Read(Vec<Settlement>),
    /// Reads which successors of these completions exist.
    ReadSuccessors(Vec<Settlement>),
}

impl Settler {
    // The queue -----------------------------------------------------------------------------------

    pub(super) fn push(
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
        let settlement = |(at, ending)| Settlement::new(ending, policy, caller.map(|caller| (caller, at)));
        self.queue.extend(endings.into_iter().enumerate().map(settlement));
        if core.session.is_down() {
            for settlement in std::mem::take(&mut self.queue) {
                self.answer(settlement, Ok(Settled::Stale), out);
            }
        }
    }

    /// Gives back claims that have not reached a caller.
    pub(super) fn release(
        &mut self,
        claims: impl IntoIterator<Item = (u64, Name)>,
        core: &Core,
        out: &mut Outputs,
    ) {
        let endings = claims.into_iter().map(|(claim, id)| Ending { claim, id, verdict: Verdict::Release });
        self.push(None, core.policy, endings.collect(), core, out);
    }

    /// Ends the claims whose deadline has passed. Each grant ends before its item is given back.
    pub(super) fn expire_overdue(&mut self, core: &mut Core, now: Instant, out: &mut Outputs) {
        for claim in core.held.take_overdue(now) {
            let Some(held) = core.held.get(claim) else { continue };
            let ending = Ending { claim, id: held.id.clone(), verdict: Verdict::at_deadline(&held.policy) };
            self.queue.push_back(Settlement::new(ending, held.policy, None));
            if planted(Bug::OverdueUntold) {
                continue;
            }
            out.push(Output::Deliver(Delivery::Lost { claim, reason: LossReason::Overdue }));
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    pub(super) fn flush(&mut self, caller: u64) {
        self.flushes.push(caller);
    }

    /// Answers the callers of [`flush`](Self::flush), once nothing is left to settle.
    pub(super) fn answer_flushed(&mut self, core: &Core, out: &mut Outputs) {
        if self.is_empty()
            && !matches!(core.under_way(), Some(Purpose::Settle(_) | Purpose::SettleAndTake(_)))
        {
            let answer = |caller| Output::Deliver(Delivery::Settled { caller, results: Vec::new() });
            out.extend(self.flushes.drain(..).map(answer));
        }
    }

    /// Whether a settlement of `claim` is queued.
    pub(super) fn is_ending(&self, claim: u64) -> bool {
        self.queue.iter().any(|settlement| settlement.claim == claim)
    }

    /// Whether a queued settlement needs a write.
    pub(super) fn ends_held_claims(&self, held: &Holdings) -> bool {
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

    /// The claims have ended with the session.
    pub(super) fn on_session_down(&mut self, out: &mut Outputs) {
        for settlement in std::mem::take(&mut self.queue) {
            let result =
                if settlement.may_be_applied { Err(cut_off(&settlement)) } else { Ok(Settled::Stale) };
            self.answer(settlement, result, out);
        }
    }

    pub(super) fn check_invariants(&self) {
        invariant(
            self.calls.values().take(SAMPLE).all(|call| call.missing > 0),
            "a caller is answered as soon as all of its claims are settled",
        );
    }

    // Requests ------------------------------------------------------------------------------------

    pub(super) fn send(&mut self, core: &mut Core, context: &Context<'_>, out: &mut Outputs) -> bool {
        if self.queue.is_empty() {
            return false;
        }
        let request = self.read_successors(core, context).or_else(|| self.write(core, context));
        let Some((step, txn)) = request.or_else(|| self.read(core)) else { return false };
        core.send(Purpose::Settle(step), txn, out);
        true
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
    /// the take finds them.
    pub(super) fn write_beside_take(
        &mut self,
        core: &Core,
        context: &Context<'_>,
    ) -> Option<(Step, Settling)> {
        let has_successors = self.queue.iter().any(|settlement| settlement.successors().is_some());
        if self.queue.is_empty() || !self.calls.is_empty() || self.has_failed || has_successors {
            return None;
        }
        let (settlements, mut draft) = self.draft(core, context)?;
        let change = draft.hand_over_tally();
        let (txn, own) = draft.finish();
        Some((Step::Write { settlements, own }, Settling { txn, change }))
    }

    /// Takes the settlements of held claims that fit into one request, and drafts their writes.
    fn draft<'a>(
        &mut self,
        core: &'a Core,
        context: &'a Context<'_>,
    ) -> Option<(Vec<Settlement>, Draft<'a>)> {
        let (mut draft, session) = (core.draft(context)?, core.session.id()?.as_str());
        let occasion = Occasion { node: Some(core.node.as_str()), session, now: millis(context.wall) };
        let count = self.queue.len().min(core.limits.batch);
        draft.reserve(count);
        let (mut settlements, mut claims) = (Vec::with_capacity(count), BTreeSet::new());
        let mut ending_by_list: BTreeMap<&Name, usize> = BTreeMap::new();
        let (mut postponed, mut has_successors) = (VecDeque::new(), false);
        for mut settlement in std::mem::take(&mut self.queue) {
            let Some(held) = core.held.get(settlement.claim) else {
                self.queue.push_back(settlement);
                continue;
            };
            // Another handle may end the claim, but the options of the one that made it apply.
            settlement.policy = held.policy;
            let (record, position) =
                (settlement.verdict.apply(held, occasion), settlement.verdict.position(held));
            // A second verdict on a claim waits for the result of the first.
            let may_join = claims.insert(settlement.claim) && settlements.len() < core.limits.batch;
            let (successors, lists) = (settlement.successors(), ending_by_list.len() + 1);
            let fits = match successors {
                Some(successors) => draft.fits_with(&record, successors, lists),
                None => draft.fits(&record, position, lists),
            };
            has_successors |= successors.is_some();
            if !(may_join && fits) || (has_successors && settlements.iter().any(|it| settlement.overlaps(it)))
            {
                postponed.push_back(settlement);
                continue;
            }
            write_item(&mut draft, held, &record, position);
            successors.inspect(|successors| successors.write(&mut draft));
            *ending_by_list.entry(&held.list).or_default() += 1;
            settlement.token = Some(held.token);
            settlements.push(settlement);
        }
        self.queue.append(&mut postponed);
        if settlements.is_empty() {
            return None;
        }
        for (name, ending) in ending_by_list {
            let Some(list) = core.held.list(name) else { continue };
            if list.open.is_some_and(|open| open <= ending) {
                draft.delete(&list.stamp);
            } else {
                draft.require_held(&list.stamp);
            }
        }
        Some((settlements, draft))
    }

    /// Builds the request that reads the successors whose write had a conflict.
    fn read_successors(&mut self, core: &Core, context: &Context<'_>) -> Option<(Step, Txn)> {
        let (mut settlements, mut ids) = (Vec::new(), BTreeSet::new());
        while let Some(at) =
            self.queue.iter().position(|it| it.successors().is_some_and(Successors::must_read))
        {
            let successors = self.queue[at].successors()?;
            if !ids.is_empty() && ids.len() + successors.len() > core.limits.items {
                break;
            }
            ids.extend(successors.ids().cloned());
            settlements.extend(self.queue.remove(at));
        }
        if settlements.is_empty() {
            return None;
        }
        let txn = read_recent_lists(read_items(Txn::new(), &core.keys, &ids), &core.keys, context);
        Some((Step::ReadSuccessors(settlements), txn))
    }

    /// Builds the request that reads the items of claims that have ended.
    fn read(&mut self, core: &Core) -> Option<(Step, Txn)> {
        let mut ended = Vec::new();
        for settlement in std::mem::take(&mut self.queue) {
            if core.held.contains(settlement.claim) {
                self.queue.push_back(settlement);
            } else if settlement.caller.is_some() {
                ended.push(settlement);
            }
        }
        if ended.is_empty() {
            return None;
        }
        self.queue.extend(ended.drain(ended.len().min(core.limits.items)..));
        let txn = read_items(Txn::new(), &core.keys, ended.iter().map(|settlement| &settlement.id));
        Some((Step::Read(ended), txn))
    }

    // Replies -------------------------------------------------------------------------------------

    pub(super) fn on_reply(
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
            (Step::Write { settlements, own }, Reply::Committed(committed)) => {
                core.workers.on_written(&own, &committed);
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
            (Step::Write { settlements, .. } | Step::ReadSuccessors(settlements), Reply::Failed(error)) => {
                self.on_write_failed(settlements, &error, out);
            }
            (Step::Write { mut settlements, .. }, Reply::Stale) => {
                for settlement in &mut settlements {
                    settlement.may_be_applied = true;
                }
                self.requeue(settlements);
            }
            (Step::Write { settlements, .. }, Reply::SessionLost) => {
                for settlement in settlements {
                    let error = cut_off(&settlement);
                    self.answer(settlement, Err(error), out);
                }
            }
            (Step::Read(settlements), Reply::Committed(committed)) => {
                self.on_read(settlements, &found_items(committed), core, out);
            }
            (Step::ReadSuccessors(settlements), Reply::Committed(committed)) => {
                self.on_successors_read(settlements, committed, millis(context.wall));
            }
            (Step::Read(settlements) | Step::ReadSuccessors(settlements), Reply::Conflict(_)) => {
                core.back_off(now);
                self.requeue(settlements);
            }
            (Step::Read(settlements), Reply::Failed(error)) => self.on_read_failed(settlements, &error, out),
            (
                Step::Read(settlements) | Step::ReadSuccessors(settlements),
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
        core.held.on_lists_conflict(conflict, &core.keys.claims, out);
        for key in conflict.keys.iter().filter(|key| *key.collection() == core.keys.items) {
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
        self.requeue(settlements);
    }

    fn on_successors_read(&mut self, mut settlements: Vec<Settlement>, mut committed: Committed, now: u64) {
        let of_workers = committed.reads.pop().as_ref().and_then(longest_retention);
        let found = found_items(committed);
        for settlement in &mut settlements {
            let own = settlement.policy.retention;
            if let Some(successors) = settlement.successors_mut() {
                successors.on_read(&found, of_workers.map_or(own, |it| it.or_longer(own)), now);
            }
        }
        self.requeue(settlements);
    }

    /// Fails the completions, because their callers still hold the claims and can try again. All
    /// other verdicts are retried. So is a completion that has no caller, or that an earlier
    /// request may have applied.
    fn on_write_failed(&mut self, settlements: Vec<Settlement>, error: &Error, out: &mut Outputs) {
        let mut retried = Vec::new();
        for mut settlement in settlements {
            let is_held = settlement.is_completion() && settlement.caller.is_some();
            if is_held && (!settlement.may_be_applied || is_permanent(error)) {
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
fn is_permanent(error: &Error) -> bool {
    !error.is_transient() && !matches!(error.kind(), ErrorKind::SessionLost | ErrorKind::Timeout)
}

fn cut_off(settlement: &Settlement) -> Error {
    session_lost("settle claim").on(&settlement.id)
}

fn in_doubt(settlement: &Settlement) -> Error {
    Error::new(ErrorKind::Recovering, "settle claim").on(&settlement.id).with_effect(Effect::Unknown).because(
        "the store rolled back before the answer arrived, and the item has changed since; \
         read the item to learn its state",
    )
}
