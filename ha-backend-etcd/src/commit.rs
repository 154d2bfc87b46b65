//! The steps of a commit. [`CommitProtocol`] explains why they apply it exactly once.
//!
//! The epoch is the revision at which the session's record was last modified. Every transaction
//! compares it, so a write to the record fences off all copies that are under way.
//!
//! A proxy may send a copy twice. The answer is then that to the second copy, which conflicts with
//! the first one. So each refusal is compared with the mark that the transaction leaves.

use std::sync::Arc;

use ha_core::backend::{Attempt, CommitProtocol, EndReason, OpSlot, find_commit};
use ha_core::spi::{Committed, Conflict, Lineage, Listing, Outcome, Revision, Stamp, Txn};
use ha_core::{Error, ErrorKind};

use crate::client::{Compare, Found, Is, Lease, Read, Step, TxnAnswer, TxnRequest};
use crate::error::{Failure, FailureKind};
use crate::inner::SessionInner;
use crate::rollback::Header;
use crate::txn::{Decided, Evidence, Plan};

const OPERATION: &str = "commit";

/// A transaction, with what its attempts share.
#[derive(Debug)]
pub(crate) struct Commit {
    plan: Plan,
    op_slot: Option<OpSlot>,
    /// Whether the next copy may go in a batch.
    may_batch: bool,
}

impl Commit {
    fn op_slot(&self) -> Option<u32> {
        self.op_slot.as_ref().map(OpSlot::number)
    }
}

impl AsRef<Txn> for Commit {
    fn as_ref(&self) -> &Txn {
        self.plan.txn()
    }
}

impl CommitProtocol for SessionInner {
    type Plan = Commit;

    fn lineage(&self) -> Lineage {
        self.client.rollback.lineage(self.client.now())
    }

    async fn plan(self: &Arc<Self>, txn: Txn) -> Result<Commit, Error> {
        let grant = self.require_lease(OPERATION)?;
        self.client.rollback.admit_grants(&txn, self.client.now())?;
        let operation = format!("{}.{:x}", self.id(), self.context.next_operation());
        let plan = Plan::new(txn, operation, grant.lease, &self.keyspace)?;
        let op_slot = if plan.evidence == Evidence::OpSlot { Some(self.op_slots.take().await) } else { None };
        Ok(Commit { may_batch: plan.is_batchable(), plan, op_slot })
    }

    async fn send(self: &Arc<Self>, commit: &mut Commit, epoch: u64) -> Result<Attempt, Error> {
        let request = commit.plan.request(&self.keyspace, &self.record, epoch, commit.op_slot());
        let answer = if commit.may_batch {
            self.send_batched(request, || commit.plan.touched()).await
        } else {
            self.client.txn(request).await
        };
        let attempt = match answer {
            Ok(answer) => after_answer(self, commit, epoch, answer).await?,
            Err(failure) => Box::pin(after_failure(self, commit, epoch, failure)).await?,
        };
        self.outlast_before(commit.as_ref()).await;
        Ok(attempt)
    }

    /// Writes the record again. The write compares `epoch` too, so only one copy of it is applied.
    async fn fence(self: &Arc<Self>, epoch: u64) -> Result<u64, Error> {
        let lease = Lease::Of(self.require_lease(OPERATION)?.lease);
        let request = TxnRequest {
            when: vec![Compare { key: self.record.clone(), is: Is::ModifiedAt(epoch) }],
            then: vec![Step::Put { key: self.record.clone(), value: self.label.clone(), lease }],
            otherwise: vec![Step::Read(Read::revisions(self.record.clone()))],
        };
        let baseline = self.client.rollback.known();
        let (member, answer) = match self.client.txn_unverified(request).await {
            Err(failure) if failure.kind == FailureKind::LeaseNotFound => return Err(lost(self)),
            answer => answer.map_err(into_error)?,
        };
        if let Err(failure) =
            self.client.verify(&member, baseline.baseline_of(answer.succeeded), answer.header)
        {
            // An answer of another cluster says nothing about ours. Ours may be slow just now,
            // while the address of one member was given away.
            let is_ours = baseline.cluster == answer.header.cluster;
            return Err(if is_ours { rolled_back(self, answer.header) } else { into_error(failure) });
        }
        if answer.succeeded {
            return Ok(answer.header.revision);
        }
        match answer.found.first().and_then(|found| found.kvs.first()) {
            None => Err(lost(self)),
            // The record was restored, and the store has been written to since.
            Some(record) if record.modified < epoch => Err(rolled_back(self, answer.header)),
            Some(record) => Ok(record.modified),
        }
    }

    async fn find(self: &Arc<Self>, commit: &Commit, epoch: u64) -> Result<Option<Revision>, Error> {
        let keys = commit.plan.mark_keys(&self.keyspace, commit.op_slot());
        let reads = keys.into_iter().map(|key| Step::Read(Read::key(key))).collect();
        let alive = Compare { key: self.record.clone(), is: Is::Present };
        let request = TxnRequest { when: vec![alive], then: reads, otherwise: Vec::new() };
        let answer = self.client.txn(request).await.map_err(into_error)?;
        if !answer.succeeded {
            // The marks vanished with the session.
            return Err(lost(self));
        }
        Ok(commit.plan.applied_at(&answer.found, epoch).map(Revision::new))
    }

    async fn read_back(self: &Arc<Self>, commit: &Commit, revision: Revision) -> Result<Committed, Error> {
        let mut reads = Vec::with_capacity(commit.plan.reads.len());
        for page in &commit.plan.reads {
            // No failure is final, not even a CORRUPT alarm: the entries of this commit exist.
            let again = |failure| Error::new(ErrorKind::Unavailable, OPERATION).because(failure);
            reads.push(self.page(&page.at_commit(revision.as_u64())).await.map_err(again)?);
        }
        self.outlast_before(commit.as_ref()).await;
        Ok(Committed::new(revision, commit.plan.stamps(revision.as_u64()), reads, self.lineage()))
    }

    /// A repeat is harmless, because a revision of creation never comes again.
    async fn undo(self: &Arc<Self>, created: &Stamp) -> Result<(), Error> {
        let key = self.keyspace.entry(created.key());
        let when = vec![Compare { key: key.clone(), is: Is::CreatedAt(created.created().as_u64()) }];
        let request = TxnRequest { when, then: vec![Step::Delete(key)], otherwise: Vec::new() };
        self.client.txn(request).await.map(drop).map_err(into_error)
    }
}

/// What `answer` means for the copy that was sent in `epoch`. A refusal may take another request.
async fn after_answer(
    session: &Arc<SessionInner>,
    commit: &Commit,
    epoch: u64,
    answer: TxnAnswer,
) -> Result<Attempt, Error> {
    let plan = &commit.plan;
    let decided = match plan.decided(&session.record, epoch, answer) {
        Decided::Unexplained => Box::pin(explain(session, plan)).await.map_err(into_error)?,
        decided => decided,
    };
    Ok(match decided {
        Decided::Applied { revision, found } => {
            session.note_alive(revision);
            session.cache_read_back(revision, &found);
            let at = Revision::new(revision);
            match listings(session, plan, revision, found).await {
                Ok(reads) => Attempt::Decided(Outcome::Committed(Committed::new(
                    at,
                    plan.stamps(revision),
                    reads,
                    session.lineage(),
                ))),
                Err(_) => Attempt::Applied(at),
            }
        }
        Decided::AppliedBefore(revision) => Attempt::Applied(Revision::new(revision)),
        Decided::Refused(keys) if !keys.is_empty() => {
            Attempt::Decided(Outcome::Conflict(Conflict::new(keys, session.lineage())))
        }
        // The entry that was in the way is gone.
        Decided::Refused(_) | Decided::Unexplained => Attempt::Again,
        Decided::Fenced(current) => Box::pin(after_fence(session, commit, epoch, current)).await?,
        Decided::SessionOver => return Err(lost(session)),
    })
}

/// The read-backs of a commit at `revision`, from what its answer has `found`.
async fn listings(
    session: &Arc<SessionInner>,
    plan: &Plan,
    revision: u64,
    found: Vec<Found>,
) -> Result<Vec<Listing>, Failure> {
    let mut found = found.into_iter();
    let mut listings = Vec::with_capacity(plan.reads.len());
    for page in &plan.reads {
        listings.push(if page.is_possible() {
            session.shown(page, found.next().unwrap_or_default(), revision).await?
        } else {
            page.nothing(revision, session.lineage())
        });
    }
    Ok(listings)
}

/// Reads which guards of a refused transaction fail now. They would refuse it now, so the original
/// cause does not matter. No guard is named once the session is over: its end deleted its entries,
/// which is no conflict.
async fn explain(session: &SessionInner, plan: &Plan) -> Result<Decided, Failure> {
    let mut reads = plan.guard_reads();
    if plan.evidence == Evidence::Entries && plan.is_marked() {
        let marks = plan.mark_keys(&session.keyspace, None);
        reads.extend(marks.into_iter().map(|key| Step::Read(Read::key(key))));
    }
    reads.push(Step::Read(Read::revisions(session.record.clone())));
    let reads = TxnRequest { then: reads, ..TxnRequest::default() };
    let found = session.client.read_txn(&session.context, reads).await?.found;
    let is_alive = found.last().is_some_and(|record| !record.kvs.is_empty());
    Ok(match plan.mark(&found) {
        Some(revision) => Decided::AppliedBefore(revision),
        None if is_alive => Decided::Refused(plan.contradicted(&found)),
        None => Decided::Refused(Vec::new()),
    })
}

/// The store refused a copy of the epoch `sent`, because it is in the epoch `current`.
async fn after_fence(
    session: &Arc<SessionInner>,
    commit: &Commit,
    sent: u64,
    current: u64,
) -> Result<Attempt, Error> {
    if current > sent {
        session.context.learn_epoch(sent, current);
    } else {
        session.check_for_rollback().await;
    }
    if !commit.plan.is_marked() {
        return Ok(Attempt::Again);
    }
    // A proxy may have sent a copy ahead, which was applied before the fence.
    Ok(find_commit(session, commit, current).await?.map_or(Attempt::Again, Attempt::Applied))
}

/// What `failure` means for the copy that was sent in `epoch`.
async fn after_failure(
    session: &Arc<SessionInner>,
    commit: &mut Commit,
    epoch: u64,
    failure: Failure,
) -> Result<Attempt, Error> {
    // Another transaction of the batch may be the cause, so this one is tried alone.
    let may_pass = std::mem::take(&mut commit.may_batch) || failure.is_transient();
    if failure.kind == FailureKind::LeaseNotFound {
        return Err(lost(session));
    }
    if commit.plan.evidence == Evidence::None || failure.is_not_applied() {
        return if may_pass {
            Ok(Attempt::NotApplied(into_error(failure)))
        } else {
            Err(into_error(failure))
        };
    }
    if failure.kind == FailureKind::NoSpace {
        // A full server can apply what it refuses. It has answered, so no copy is under way, and it
        // would refuse a fence too.
        let found = find_commit(session, commit, epoch).await?;
        session.context.note_doubt();
        return Ok(found.map_or_else(|| Attempt::NotApplied(into_error(failure)), Attempt::Applied));
    }
    Ok(Attempt::Unknown(into_error(failure)))
}

fn into_error(failure: Failure) -> Error {
    failure.into_error(OPERATION)
}

/// Ends the session, whose lease or record is gone.
fn lost(session: &Arc<SessionInner>) -> Error {
    session.end(EndReason::Lost).error(OPERATION)
}

/// Ends the history. A majority decides a write, so its `answer` proves the rollback.
fn rolled_back(session: &Arc<SessionInner>, answer: Header) -> Error {
    session.client.rollback.roll_back(session.generation, answer, session.client.now());
    session.end(EndReason::RolledBack).error(OPERATION)
}
