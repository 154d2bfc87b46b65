//! The commit that happens exactly once.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use super::{EndReason, Retry, SessionProtocol};
use crate::error::{Effect, Error, ErrorKind};
use crate::runtime::{BoxFuture, Instant};
use crate::spi::{Committed, Lineage, Operation, Outcome, Revision, Stamp, Txn};

const COMMIT: &str = "commit";

/// How often a commit may be asked to start [again](Attempt::Again) past its deadline. One slow
/// answer must not fail a commit that only had to learn the epoch.
const LATE_REPEATS: u32 = 2;

/// The steps of a commit on a store whose replies can be lost. [`commit()`] puts them in order.
///
/// # Why a commit happens exactly once
///
/// A request without a reply may be applied at any later time: it can wait in a socket, a proxy or
/// a stopped server. To read and conclude "not applied" is wrong, because what is absent now can
/// appear later. To send again is wrong too, because the guards may hold again when the first copy
/// arrives. So the store keeps an *epoch* for each session, and applies a copy only in the epoch in
/// which it was sent. After a lost reply the kit does this:
///
/// 1. **Fence.** It changes the epoch. From then on the store rejects every unanswered copy.
/// 2. **Check.** It looks for the mark that the copy leaves when it is applied. The answer is
///    final, since no copy is alive.
/// 3. **Retry.** Only if there is no mark, it sends a new copy, in the new epoch.
///
/// So at most one copy can be applied at any time, and none after the caller has its answer. The
/// first two steps have no deadline: only the end of the session stops them, and that end rejects
/// all copies too. Fencing also rejects other commits of the session that are under way. The store
/// reports that, and they start [again](Attempt::Again).
///
/// # What a backend owes
///
/// * Each step is one attempt, with a timeout of its own. The kit repeats it.
/// * The store checks the epoch and writes the mark in the same atomic step as the transaction.
///   [`OpSlots`](super::OpSlots) bounds the number of marks.
/// * A step that learns that the session is over sets its [end](super::SessionEnd), and returns any
///   error.
pub trait CommitProtocol: SessionProtocol {
    /// A transaction in the form of the store, with what its attempts share, such as its slot.
    type Plan: AsRef<Txn> + Send + Sync + 'static;

    /// The history of the store, as far as this process knows it.
    fn lineage(&self) -> Lineage;

    /// That of [`RollbackState`](super::RollbackState::stepped_until), on a store that ends sessions by
    /// its wall clock.
    fn stepped_until(&self) -> Option<Instant> {
        None
    }

    /// Translates `txn`, and takes what it needs. It sends no copy.
    fn plan(self: &Arc<Self>, txn: Txn) -> impl Future<Output = Result<Self::Plan, Error>> + Send;

    /// Sends one copy, guarded by `epoch`.
    ///
    /// An error goes to the caller as it is. It says that no copy is under way, and the commit is
    /// not worth another.
    fn send(
        self: &Arc<Self>,
        plan: &mut Self::Plan,
        epoch: u64,
    ) -> impl Future<Output = Result<Attempt, Error>> + Send;

    /// Makes the store leave `epoch` if it is still in it, and returns the epoch that it is in
    /// then.
    ///
    /// This request can be repeated or arrive late too. It must never lead back to an earlier
    /// epoch.
    fn fence(self: &Arc<Self>, epoch: u64) -> impl Future<Output = Result<u64, Error>> + Send;

    /// Reads the mark of `plan`: the revision at which a copy was applied, if one was. The read has
    /// to be at least as new as the change to `epoch`.
    ///
    /// Marks may vanish with their session. Then `None` needs the proof that the session lives.
    fn find(
        self: &Arc<Self>,
        plan: &Self::Plan,
        epoch: u64,
    ) -> impl Future<Output = Result<Option<Revision>, Error>> + Send;

    /// Rebuilds the answer of a commit that was applied at `revision`. Only `Corrupt` is final:
    /// the caller gets it, with the effect `Unknown`.
    fn read_back(
        self: &Arc<Self>,
        plan: &Self::Plan,
        revision: Revision,
    ) -> impl Future<Output = Result<Committed, Error>> + Send;

    /// Deletes this incarnation of an entry, if it is still there. A dropped commit created it.
    fn undo(self: &Arc<Self>, created: &Stamp) -> impl Future<Output = Result<(), Error>> + Send;

    /// The commit of `plan` was applied. A backend that keeps accounts does so here.
    fn applied(&self, plan: &mut Self::Plan) {
        _ = plan;
    }
}

/// What became of one copy of a transaction.
#[derive(Debug)]
#[non_exhaustive]
pub enum Attempt {
    /// The store answered in full: committed, or a conflict.
    Decided(Outcome),
    /// The store applied it at this revision, and the rest of the answer is missing.
    Applied(Revision),
    /// The store did not apply it, and the cause is gone, such as an old epoch. It is sent again at
    /// once.
    Again,
    /// The store did not apply it and never will. It is sent again after a pause, until the
    /// deadline.
    NotApplied(Error),
    /// The store may have applied it, or may still do so. If it turns out not to, it is sent again
    /// where the error is `Unavailable`.
    Unknown(Error),
}

/// Commits `txn` exactly once, as [`CommitProtocol`] explains.
///
/// # Errors
/// Those of [`Session::commit`](crate::spi::Session::commit).
///
/// # Cancel safety
/// A dropped commit is finished in the background. Then the session-owned entries that it created
/// are deleted: their creator never heard of them, and they would block others until the session
/// ends.
pub fn commit<P: CommitProtocol>(
    protocol: &Arc<P>,
    txn: Txn,
) -> impl Future<Output = Result<Outcome, Error>> + Send + use<P> {
    let worker = Arc::clone(protocol);
    let work = Box::pin(async move {
        let mut plan = worker.plan(txn).await?;
        let outcome = decide(&worker, &mut plan).await?;
        if outcome.is_committed() {
            worker.applied(&mut plan);
        }
        Ok((plan, outcome))
    });
    PendingCommit { protocol: Arc::clone(protocol), work: Some(work) }
}

/// Makes the store reject every copy that was sent in `epoch`. Returns the epoch to use from now
/// on.
///
/// [`commit()`] does this by itself. Calls for the same epoch share one change.
///
/// # Errors
/// Why the session is over.
///
/// # Cancel safety
/// The epoch may change later. The next commit then learns of it from the store.
pub async fn fence_off<P: CommitProtocol>(protocol: &Arc<P>, epoch: u64) -> Result<u64, EndReason> {
    let context = protocol.context();
    let _one_at_a_time = context.fencing.lock().await;
    let attempt = || async {
        protocol.check(COMMIT)?;
        if context.epoch() == epoch {
            context.set_epoch(protocol.fence(epoch).await?);
        }
        Ok::<_, Error>(context.epoch())
    };
    context.persist("fence off a lost request", attempt).await
}

/// Finds out at which revision `plan` was applied, if it was. No copy of it may be under way.
///
/// [`commit()`] does this by itself. A backend calls it if its store can refuse what it has
/// applied.
///
/// # Errors
/// `SessionLost` if the session ends first.
///
/// # Cancel safety
/// It only reads.
pub async fn find_commit<P: CommitProtocol>(
    protocol: &Arc<P>,
    plan: &P::Plan,
    epoch: u64,
) -> Result<Option<Revision>, Error> {
    match protocol.context().persist("look for a commit", || protocol.find(plan, epoch)).await {
        Ok(found) => Ok(found),
        Err(reason) => Err(unresolved(&**protocol, plan, reason).await),
    }
}

/// Sends copies, one at a time, until one decides the commit.
async fn decide<P: CommitProtocol>(protocol: &Arc<P>, plan: &mut P::Plan) -> Result<Outcome, Error> {
    let context = protocol.context();
    let mut retry = Retry::new(context, COMMIT);
    let mut late_repeats = 0;
    loop {
        // No copy is under way here, so each error means "not applied".
        protocol.check(COMMIT)?;
        protocol.lineage().admit(plan.as_ref())?;
        let epoch = context.epoch();
        // The rare paths are boxed, which keeps the future of every commit small.
        match protocol.send(plan, epoch).await? {
            Attempt::Decided(outcome) => return Ok(outcome),
            Attempt::Applied(revision) => return Box::pin(read_back(protocol, plan, revision)).await,
            Attempt::Again if context.now() < retry.deadline() => {}
            Attempt::Again if late_repeats < LATE_REPEATS => late_repeats += 1,
            Attempt::Again => {
                return Err(Error::new(ErrorKind::Unavailable, COMMIT)
                    .because("retries timed out: what the commit depends on kept changing; try again"));
            }
            Attempt::NotApplied(error) => retry.after(error).await?,
            Attempt::Unknown(error) => match Box::pin(resolve(protocol, plan, epoch)).await {
                Ok(Some(revision)) => return Box::pin(read_back(protocol, plan, revision)).await,
                Ok(None) => retry.if_unavailable(error).await?,
                Err(lost) => return Err(lost.with_source(error)),
            },
        }
    }
}

/// Fences off a copy that was sent in `epoch` and not answered, then looks for its mark.
async fn resolve<P: CommitProtocol>(
    protocol: &Arc<P>,
    plan: &P::Plan,
    epoch: u64,
) -> Result<Option<Revision>, Error> {
    let found = match fence_off(protocol, epoch).await {
        Ok(next) => find_commit(protocol, plan, next).await?,
        Err(reason) => return Err(unresolved(&**protocol, plan, reason).await),
    };
    protocol.context().note_doubt();
    Ok(found)
}

/// The error of a commit whose session ended before its fate was known.
async fn unresolved<P: CommitProtocol>(protocol: &P, plan: &P::Plan, reason: EndReason) -> Error {
    // The error promises that the commit cannot happen any more.
    protocol.context().end().completed().await;
    Error::new(ErrorKind::SessionLost, COMMIT)
        .because(format_args!("{reason}; the answer to the commit was lost before"))
        .with_effect(effect_after_end(plan.as_ref()))
}

/// The commit is applied, so giving up would be a lie. Its answer is read, however long that takes.
async fn read_back<P: CommitProtocol>(
    protocol: &Arc<P>,
    plan: &P::Plan,
    revision: Revision,
) -> Result<Outcome, Error> {
    // The lost answer may be the one that showed a step of the clock.
    if plan.as_ref().is_granting()
        && let Some(until) = protocol.stepped_until()
    {
        protocol.context().runtime().sleep_until(until).await;
    }
    // Without reads the answer needs no request, so it is known even if the session is over.
    let has_reads = !plan.as_ref().reads().is_empty() || plan.as_ref().choice().is_some();
    if !has_reads && let Ok(committed) = protocol.read_back(plan, revision).await {
        return Ok(Outcome::Committed(committed));
    }
    let attempt = || async {
        match protocol.read_back(plan, revision).await {
            Err(error) if error.kind() != ErrorKind::Corrupt => Err(error),
            decided => Ok(decided),
        }
    };
    match protocol.context().persist("read back a commit", attempt).await {
        // The session lives, so its entries are there too.
        Ok(read) => read.map(Outcome::Committed).map_err(|corrupt| corrupt.with_effect(Effect::Unknown)),
        Err(reason) => Err(reason.error(COMMIT).with_effect(effect_after_end(plan.as_ref()))),
    }
}

/// What may be left of `txn` once its session is over: only its persistent writes.
fn effect_after_end(txn: &Txn) -> Effect {
    if txn.writes_persistent() { Effect::Unknown } else { Effect::NotApplied }
}

type Work<Plan> = BoxFuture<'static, Result<(Plan, Outcome), Error>>;

/// A commit under way. It continues in the background when it is dropped.
struct PendingCommit<P: CommitProtocol> {
    protocol: Arc<P>,
    work: Option<Work<P::Plan>>,
}

impl<P: CommitProtocol> Future for PendingCommit<P> {
    type Output = Result<Outcome, Error>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let Some(work) = &mut self.work else { return Poll::Pending };
        let result = ready!(work.as_mut().poll(cx));
        self.work = None;
        Poll::Ready(result.map(|(_plan, outcome)| outcome))
    }
}

impl<P: CommitProtocol> Drop for PendingCommit<P> {
    fn drop(&mut self) {
        if let Some(work) = self.work.take() {
            let protocol = Arc::clone(&self.protocol);
            self.protocol.context().spawn("dropped-commit", finish_and_undo(protocol, work));
        }
    }
}

async fn finish_and_undo<P: CommitProtocol>(protocol: Arc<P>, work: Work<P::Plan>) {
    let Ok((plan, Outcome::Committed(committed))) = work.await else { return };
    let created: Vec<Stamp> = std::iter::zip(plan.as_ref().operations(), committed.stamps)
        .filter(|(operation, _)| matches!(operation, Operation::Create { owned: true, .. }))
        .filter_map(|(_, stamp)| stamp)
        .collect();
    // Undoing may need the slot of the plan.
    drop(plan);
    for stamp in &created {
        // The end of the session deletes the entries too.
        protocol.context().persist("undo a dropped commit", || protocol.undo(stamp)).await.ok();
    }
}
