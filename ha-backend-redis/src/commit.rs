//! The steps of a commit. [`CommitProtocol`] explains why it happens exactly once.
//!
//! The epoch is a field of the session's row, and the mark is the number of the operation in a slot.
//! Fencing is needed on Redis too: a server that was stopped executes what it finds on a connection
//! that was closed long ago.

use std::sync::Arc;

use ha_core::backend::{Attempt, CommitProtocol, EndReason, OpSlot, OpSlots, fence_off};
use ha_core::spi::{
    Capabilities, Committed, Conflict, Lineage, Listing, Operation, Outcome, Revision, Stamp, Txn,
};
use ha_core::{Effect, Error, ErrorKind};

use crate::answer::Status;
use crate::failure::{Failure, FailureKind};
use crate::keys::digits;
use crate::link::Link;
use crate::plan::{Decided, Done, Plan};
use crate::post::Post;
use crate::read;
use crate::scripts::{Call, Script};
use crate::take::{Chosen, recall};

const COMMIT: &str = "commit";

/// The number of a slot has four digits.
const SLOTS_MAX: u32 = 9_999;

/// A session, with the state that only its commits need.
#[derive(Debug)]
pub(crate) struct RedisSession {
    pub(crate) inner: Arc<Link>,
    pub(crate) capabilities: Arc<Capabilities>,
    slots: OpSlots,
    post: Arc<Post>,
}

/// What the attempts of one commit share.
#[derive(Debug)]
pub(crate) struct PendingTxn {
    plan: Arc<Plan>,
    slot: OpSlot,
    /// What the server has chosen, if an answer said so and its read-backs were unreadable.
    taken: Option<Chosen>,
}

impl AsRef<Txn> for PendingTxn {
    fn as_ref(&self) -> &Txn {
        self.plan.txn()
    }
}

impl CommitProtocol for RedisSession {
    type Plan = PendingTxn;

    fn lineage(&self) -> Lineage {
        self.inner.lineage()
    }

    async fn plan(self: &Arc<Self>, txn: Txn) -> Result<PendingTxn, Error> {
        let plan = Arc::new(Plan::new(txn, self.inner.context.next_operation() + 1)?);
        let slot = self.slots.try_take().ok_or_else(|| {
            Error::new(ErrorKind::Unavailable, COMMIT)
                .because(
                    "too many commits of this session are under way; try again when some of them are done",
                )
                .with_effect(Effect::NotApplied)
        })?;
        Ok(PendingTxn { plan, slot, taken: None })
    }

    async fn send(self: &Arc<Self>, pending: &mut PendingTxn, epoch: u64) -> Result<Attempt, Error> {
        match self.post.send(&self.inner, &pending.plan, pending.slot.number(), epoch).await {
            Ok(Decided::Done(done)) => Ok(self.done(pending, done)),
            Ok(Decided::Refused(keys)) => {
                Ok(Attempt::Decided(Outcome::Conflict(Conflict::new(keys, self.lineage()))))
            }
            Ok(Decided::Fenced(current)) if current > epoch => {
                self.inner.context.learn_epoch(epoch, current);
                Ok(Attempt::Again)
            }
            // The server has forgotten the latest epoch, and gets a new one.
            Ok(Decided::Fenced(_)) => match Box::pin(fence_off(self, epoch)).await {
                Ok(_) => Ok(Attempt::Again),
                Err(reason) => Err(reason.error(COMMIT)),
            },
            Ok(Decided::Outdated) => Ok(Attempt::Again),
            Ok(Decided::Held) => Err(self.held()),
            Ok(Decided::Over) => Err(self.inner.end(EndReason::Lost).error(COMMIT)),
            Err(failure) => failed(&pending.plan, failure),
        }
    }

    /// The script never lowers the epoch, so a late copy of this request does no harm.
    async fn fence(self: &Arc<Self>, epoch: u64) -> Result<u64, Error> {
        let call = Call::new(Script::Attach, self.inner.session()).with(digits(epoch + 1));
        let answer = self.inner.request(COMMIT, &call).await?;
        if answer.status == Status::Fenced {
            return answer
                .epoch()
                .map(|later| later.max(epoch + 1))
                .map_err(|failure| failure.into_error(COMMIT));
        }
        Ok(epoch + 1)
    }

    /// Slots vanish with their session, so the script also checks that the session lives.
    async fn find(self: &Arc<Self>, pending: &PendingTxn, _epoch: u64) -> Result<Option<Revision>, Error> {
        let slot = format!("{:04}", pending.slot.number());
        let call = Call::new(Script::Trace, self.inner.session()).with(slot);
        let mark = self.inner.request(COMMIT, &call).await?.trace().map_err(|failure| {
            tracing::error!(session = %self.inner.id(), %failure, "cannot resolve a commit");
            failure.into_error(COMMIT)
        })?;
        Ok(pending.plan.traced(mark).map(Revision::new))
    }

    async fn read_back(
        self: &Arc<Self>,
        pending: &PendingTxn,
        revision: Revision,
    ) -> Result<Committed, Error> {
        let (plan, at) = (&pending.plan, revision.as_u64());
        let taken = match &pending.taken {
            Some(taken) => taken.clone(),
            None => recall(&self.inner, plan.txn(), at).await?,
        };
        let mut reads = Vec::with_capacity(plan.reads().len());
        for read in plan.reads() {
            reads.push(read::page(&self.inner, COMMIT, &read.collection, &read.page, Some(at)).await?);
        }
        reads.extend(Chosen::listing(taken.items, revision, self.lineage()));
        Ok(committed(plan, at, taken.operations, reads, self.lineage()))
    }

    /// The revision of a creation never comes again, so a repeated request does no harm.
    async fn undo(self: &Arc<Self>, created: &Stamp) -> Result<(), Error> {
        self.inner.request(COMMIT, &Call::undo(self.inner.id(), created)).await.map(drop)
    }
}

impl RedisSession {
    pub(crate) fn new(inner: Arc<Link>, capabilities: Arc<Capabilities>) -> Self {
        Self { inner, capabilities, slots: OpSlots::new(1..=SLOTS_MAX), post: Arc::default() }
    }

    fn done(&self, pending: &mut PendingTxn, mut done: Done) -> Attempt {
        let lineage = self.lineage();
        let Some(reads) = done.listings(lineage) else {
            pending.taken = Some(done.taken);
            return Attempt::Applied(Revision::new(done.revision));
        };
        let committed = committed(&pending.plan, done.revision, done.taken.operations, reads, lineage);
        Attempt::Decided(Outcome::Committed(committed))
    }

    fn held(&self) -> Error {
        Error::new(ErrorKind::Recovering, COMMIT)
            .because(
                "the server may have forgotten grants, or the namespace is new (first_use=grant); \
                 new ones are held back, try again later",
            )
            .with_until(self.lineage().hold_until().unwrap_or_else(|| self.inner.now()))
    }
}

fn committed(
    plan: &Plan,
    revision: u64,
    taken: Vec<Operation>,
    reads: Vec<Listing>,
    lineage: Lineage,
) -> Committed {
    Committed::new(Revision::new(revision), plan.stamps(&taken, revision), reads, lineage).with_taken(taken)
}

/// What `failure` means for a copy of `plan`.
fn failed(plan: &Plan, failure: Failure) -> Result<Attempt, Error> {
    if plan.changes_something() && !failure.is_not_applied() {
        return Ok(Attempt::Unknown(failure.into_error(COMMIT)));
    }
    if !failure.is_transient() {
        return Err(failure.into_error(COMMIT));
    }
    if failure.kind == FailureKind::Refused {
        plan.refused();
    }
    Ok(Attempt::NotApplied(failure.into_error(COMMIT)))
}
