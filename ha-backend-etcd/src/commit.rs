//! A commit: sent, resolved where its answer is lost, and finished also when nobody waits for it any more.
//!
//! There is at most one copy of a transaction that can be done. Its answer decides. Without an answer the copy is killed first:
//! the record of the session, which guards it, is modified. Then a look at what it would have left shows whether it was done before
//! that; if not it is sent again. "Time out, read, conclude" would be wrong: what is absent now can appear later.
//!
//! A proxy on the way may break the rule and send a transaction twice. Then the answer that comes is that to the second copy,
//! which is refused because of what the first one did. So a refusal is compared with the mark that the transaction leaves.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, ready};

use ha_core::runtime::{Backoff, BoxFuture, Runtime};
use ha_core::spi::{Committed, Conflict, Key, Outcome, Revision, Stamp, Txn};
use ha_core::{Effect, Error, ErrorKind};

use crate::client::{Compare, Failure, FailureKind, Found, Is, Read, Step, TxnAnswer, TxnRequest};
use crate::link::{Ended, SessionInner};
use crate::over::Why;
use crate::page::Detail;
use crate::plan::{Decided, Evidence, Plan};

const OPERATION: &str = "commit";

/// What is known once no copy of a request can be done any more.
enum Looked {
    /// It was done, at this revision.
    Applied(u64),
    NotDone,
}

impl SessionInner {
    /// Commits `txn`. Dropped before its end, it is finished in the background and what it created is deleted.
    pub(crate) fn commit(self: &Arc<Self>, txn: Txn) -> Result<Finish, Error> {
        self.check(OPERATION)?;
        let grant = self.require_lease(OPERATION)?;
        self.client.rollback.admit_grants(&txn, self.client.now())?;
        let plan = Plan::new(txn, self.next_operation(), grant.lease, &self.layout)?;
        let session = Arc::clone(self);
        let work: BoxFuture<'static, _> = Box::pin(async move { session.carry_out(&plan).await });
        Ok(Finish { session: Arc::clone(self), work: Some(work) })
    }

    async fn carry_out(self: &Arc<Self>, plan: &Plan) -> Result<Outcome, Error> {
        let slot = (plan.evidence == Evidence::Slot).then(|| self.slots.take());
        let number = slot.as_ref().map(|slot| slot.number);
        let give_up = self.client.give_up_at();
        let mut backoff = Backoff::urgent();
        let mut joins = plan.is_batchable();
        loop {
            // Nothing of it is under way here.
            self.check(OPERATION)?;
            self.lineage().admit(plan.txn())?;
            let fence = self.fence.load(Ordering::Acquire);
            let request = plan.request(&self.layout, &self.record, fence, number);
            let answer = match joins {
                true => self.send_batched(plan, request).await,
                false => self.client.txn(request).await,
            };
            let failure = match answer {
                Ok(answer) => match self.decided(plan, number, fence, answer).await? {
                    Decided::Applied { revision, found } => {
                        self.note_alive(revision);
                        self.read_back(revision, &found);
                        return self.committed(plan, revision, found).await;
                    }
                    Decided::AppliedBefore(revision) => return self.committed_late(plan, revision).await,
                    Decided::Refused(keys) if !keys.is_empty() => return Ok(self.conflict(keys)),
                    // What was in the way is gone, or the fence is known now.
                    Decided::Refused(_) | Decided::Unexplained | Decided::Fenced(_) => continue,
                    Decided::SessionOver => return Err(self.end(Why::Lost).0.error(OPERATION)),
                },
                Err(failure) => failure,
            };
            let failure = match self.after(plan, number, fence, failure).await? {
                Ok(revision) => return self.committed_late(plan, revision).await,
                Err(failure) => failure,
            };
            // It may have been another one in the same request that was refused.
            let joined = std::mem::replace(&mut joins, false);
            if !(failure.is_transient() || joined) || self.client.now() >= give_up {
                return Err(failure.into_error(OPERATION));
            }
            backoff.wait(&**self.runtime()).await;
        }
    }

    /// What an answer decided, also where that takes another look.
    async fn decided(
        self: &Arc<Self>,
        plan: &Plan,
        slot: Option<u32>,
        fence: u64,
        answer: TxnAnswer,
    ) -> Result<Decided, Error> {
        match plan.decided(&self.record, fence, answer) {
            Decided::Unexplained => self.explain(plan).await.map_err(|failure| failure.into_error(OPERATION)),
            Decided::Fenced(current) => {
                self.learn_fence(fence, current).await;
                if !plan.is_marked() {
                    return Ok(Decided::Fenced(current));
                }
                // A copy that went ahead may have been done under the fence before.
                match self.look(plan, slot, current).await {
                    Ok(Looked::Applied(revision)) => Ok(Decided::AppliedBefore(revision)),
                    Ok(Looked::NotDone) => Ok(Decided::Fenced(current)),
                    Err(Ended(why)) => Err(why.error(OPERATION).with_effect(effect_of(plan.txn()))),
                }
            }
            decided => Ok(decided),
        }
    }

    fn conflict(&self, keys: Vec<Key>) -> Outcome {
        Outcome::Conflict(Conflict::new(keys, self.lineage()))
    }

    /// Looks which conditions are in the way of a transaction that was refused. As of then it would be refused because of them, whatever it was before.
    /// None if the session is over by then: its entries are gone with it, and that is in nobody's way.
    async fn explain(&self, plan: &Plan) -> Result<Decided, Failure> {
        let mut guard_reads = plan.guard_reads();
        if plan.evidence == Evidence::Entries && plan.is_marked() {
            let marks = plan.mark_keys(&self.layout, None);
            guard_reads.extend(marks.into_iter().map(|key| Step::Read(Read::key(key))));
        }
        guard_reads.push(Step::Read(Read::revisions(self.record.clone())));
        let guard_reads = TxnRequest { then: guard_reads, ..TxnRequest::default() };
        let found = self.client.read_txn(guard_reads).await?.found;
        let is_alive = found.last().is_some_and(|record| !record.kvs.is_empty());
        Ok(match plan.mark(&found) {
            Some(revision) => Decided::AppliedBefore(revision),
            None if is_alive => Decided::Refused(plan.contradicted(&found)),
            None => Decided::Refused(Vec::new()),
        })
    }

    /// Finds out what a failure leaves: `Ok` for a commit at that revision, or the failure if nothing was or will be done.
    async fn after(
        self: &Arc<Self>,
        plan: &Plan,
        slot: Option<u32>,
        fence: u64,
        failure: Failure,
    ) -> Result<Result<u64, Failure>, Error> {
        if failure.kind == FailureKind::LeaseNotFound {
            return Err(self.end(Why::Lost).0.error(OPERATION));
        }
        if plan.evidence == Evidence::None || failure.is_not_applied() {
            return Ok(Err(failure));
        }
        let killed = match failure.kind {
            // The server answered, so that nothing is under way; but full servers are known to do what they refuse.
            FailureKind::NoSpace => Ok(fence),
            _ => self.kill(fence).await,
        };
        let looked = match killed {
            Ok(killed) => self.look(plan, slot, killed).await,
            Err(ended) => Err(ended),
        };
        self.doubts.fetch_add(u64::from(looked.is_ok()), Ordering::Relaxed);
        match looked {
            Ok(Looked::Applied(revision)) => Ok(Ok(revision)),
            Ok(Looked::NotDone) => Ok(Err(failure)),
            Err(Ended(why)) => {
                let error = Error::new(ErrorKind::SessionLost, OPERATION).with_effect(effect_of(plan.txn()));
                Err(error.because(format_args!("{}; its answer was lost before: {failure}", why.reason())))
            }
        }
    }

    /// Looks for what the request left. Every copy of it is dead.
    async fn look(self: &Arc<Self>, plan: &Plan, slot: Option<u32>, killed: u64) -> Result<Looked, Ended> {
        let mut backoff = Backoff::patient();
        loop {
            if let Some(why) = self.over.why() {
                return Err(Ended(why));
            }
            let keys = plan.mark_keys(&self.layout, slot);
            let reads = keys.into_iter().map(|key| Step::Read(Read::key(key))).collect();
            let alive = Compare { key: self.record.clone(), is: Is::Present };
            let request = TxnRequest { when: vec![alive], then: reads, otherwise: Vec::new() };
            match self.client.txn(request).await {
                Ok(answer) if answer.succeeded => {
                    return Ok(plan
                        .applied_at(&answer.found, killed)
                        .map_or(Looked::NotDone, Looked::Applied));
                }
                // What the session had is gone with it, and the traces too.
                Ok(_) => return Err(self.end(Why::Lost)),
                Err(failure) => tracing::debug!(session = %self.id, %failure, "cannot look yet"),
            }
            backoff.wait(&**self.runtime()).await;
        }
    }

    /// Another fence than the one sent is in force. One from before it is a sign that the store went back.
    async fn learn_fence(self: &Arc<Self>, sent: u64, current: u64) {
        if current > sent {
            self.fence.fetch_max(current, Ordering::AcqRel);
        } else {
            self.check_for_rollback().await;
        }
    }

    async fn committed(
        self: &Arc<Self>,
        plan: &Plan,
        revision: u64,
        found: Vec<Found>,
    ) -> Result<Outcome, Error> {
        let mut found = found.into_iter();
        let mut reads = Vec::with_capacity(plan.reads.len());
        for page in &plan.reads {
            if !page.is_possible() {
                reads.push(page.nothing(revision, self.lineage()));
                continue;
            }
            let shown = self.shown(page, found.next().unwrap_or_default(), revision).await;
            match shown {
                Ok(listing) => reads.push(listing),
                Err(_) => return self.committed_late(plan, revision).await,
            }
        }
        let stamps = plan.stamps(revision);
        Ok(Outcome::Committed(Committed::new(Revision::new(revision), stamps, reads, self.lineage())))
    }

    /// The commit is done and its read-backs are not: they are read now, however long that takes.
    async fn committed_late(self: &Arc<Self>, plan: &Plan, revision: u64) -> Result<Outcome, Error> {
        let mut reads = Vec::with_capacity(plan.reads.len());
        let mut backoff = Backoff::patient();
        for page in &plan.reads {
            let page = page.at_commit(revision);
            let listing = loop {
                if let Some(why) = self.over.why() {
                    // What was created is gone; of what was persistent only the effect is known.
                    return Err(why.error(OPERATION).with_effect(effect_of(plan.txn())));
                }
                match self.page(&page).await {
                    Ok(listing) => break listing,
                    Err(failure) => tracing::debug!(session = %self.id, %failure, "cannot read back yet"),
                }
                backoff.wait(&**self.runtime()).await;
            };
            reads.push(listing);
        }
        let stamps = plan.stamps(revision);
        Ok(Outcome::Committed(Committed::new(Revision::new(revision), stamps, reads, self.lineage())))
    }

    /// Deletes incarnations that this session created and nobody was told of. The guards make repeating safe: a revision of
    /// creation never comes again.
    async fn undo(self: &Arc<Self>, created: Vec<Stamp>) {
        for stamp in created {
            let key = self.layout.entry(stamp.key());
            let is = Is::CreatedAt(stamp.created().as_u64());
            let mut backoff = Backoff::patient();
            while self.over.why().is_none() {
                let when = vec![Compare { key: key.clone(), is }];
                let then = vec![Step::Delete(key.clone())];
                match self.client.txn(TxnRequest { when, then, otherwise: Vec::new() }).await {
                    Ok(_) => break,
                    Err(failure) => tracing::debug!(session = %self.id, %failure, "cannot undo yet"),
                }
                backoff.wait(&**self.runtime()).await;
            }
        }
    }
}

/// What is left of a transaction of which only is known that its session is over.
fn effect_of(txn: &Txn) -> Effect {
    if txn.writes_persistent() { Effect::Unknown } else { Effect::NotApplied }
}

/// What a commit created that vanishes with the session: an update keeps the revision of creation, a persistent entry has no lease.
fn created_owned(committed: Committed) -> Vec<Stamp> {
    let revision = committed.revision;
    let is_own = |stamp: &Stamp| stamp.created() == revision && Detail::of(stamp).lease != 0;
    committed.stamps.into_iter().flatten().filter(is_own).collect()
}

/// A commit under way. It does not end because nobody waits for it any more.
pub(crate) struct Finish {
    session: Arc<SessionInner>,
    work: Option<BoxFuture<'static, Result<Outcome, Error>>>,
}

impl Future for Finish {
    type Output = Result<Outcome, Error>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let Some(work) = &mut self.work else { return Poll::Pending };
        let outcome = ready!(work.as_mut().poll(cx));
        self.work = None;
        Poll::Ready(outcome)
    }
}

impl Drop for Finish {
    fn drop(&mut self) {
        let Some(work) = self.work.take() else { return };
        let session = Arc::clone(&self.session);
        let runtime: Arc<dyn Runtime> = Arc::clone(self.session.runtime());
        let rest = async move {
            if let Ok(Outcome::Committed(committed)) = work.await {
                session.undo(created_owned(committed)).await;
            }
        };
        runtime.spawn("etcd-abandoned", Box::pin(rest));
    }
}
