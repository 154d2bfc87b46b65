//! The steps of a commit. The kit knows their order.
//!
//! The transactions that wait at the same time share a call, and so one flush of the server's log.
//! The mark of a commit is the receipt of that call, and the epoch is a column of the session.

use std::sync::{Arc, Mutex};

use ha_core::backend::{self, Attempt, Batcher, CommitProtocol, OpSlot, OpSlots, lock};
use ha_core::runtime::Instant;
use ha_core::spi::{Committed, Conflict, Lineage, Listing, Order, Outcome, Page, Revision, Stamp, Txn};
use ha_core::{Error, ErrorKind};

use crate::backend::MysqlSession;
use crate::call::Results;
use crate::error::{Failure, malformed, unavailable};
use crate::session::{SessionInner, State};
use crate::txn::{self, Batch};
use crate::{page, read};

const COMMIT: &str = "commit";
/// A call takes no further transaction beyond this size, which is below any usual `max_allowed_packet`.
const CALL_BYTES: usize = 512 * 1024;

/// The commits of one session.
#[derive(Debug)]
pub(crate) struct Commits {
    batcher: Batcher<Part, Result<Attempt, Error>>,
    slots: Arc<OpSlots>,
}

impl Commits {
    pub(crate) fn new() -> Self {
        Self { batcher: Batcher::serial(txn::PARTS_MAX), slots: Arc::new(OpSlots::new(0..=1_023)) }
    }
}

/// A transaction, and where the server notes that its latest copy was applied.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    txn: Arc<Txn>,
    receipt: Arc<Mutex<Option<Receipt>>>,
}

#[derive(Clone, Debug)]
struct Receipt {
    /// The slot stays taken until all transactions of the call are resolved.
    slot: Arc<OpSlot>,
    call: u64,
    part: usize,
}

/// One copy of a transaction.
#[derive(Debug)]
struct Part {
    plan: Plan,
    epoch: u64,
}

impl AsRef<Txn> for Plan {
    fn as_ref(&self) -> &Txn {
        &self.txn
    }
}

impl CommitProtocol for MysqlSession {
    type Plan = Plan;

    fn lineage(&self) -> Lineage {
        self.inner.lineage()
    }

    fn stepped_until(&self) -> Option<Instant> {
        self.inner.stepped_until()
    }

    async fn plan(self: &Arc<Self>, txn: Txn) -> Result<Plan, Error> {
        Ok(Plan { txn: Arc::new(txn), receipt: Arc::default() })
    }

    async fn send(self: &Arc<Self>, plan: &mut Plan, epoch: u64) -> Result<Attempt, Error> {
        *lock(&plan.receipt) = None;
        let session = Arc::clone(&self.inner);
        let slots = Arc::clone(&self.commits.slots);
        let send_batch = move |parts| send_batch(Arc::clone(&session), Arc::clone(&slots), parts);
        let part = Part { plan: plan.clone(), epoch };
        let attempt =
            self.commits.batcher.send(&self.inner.context, part, txn::collections(&plan.txn), send_batch);
        attempt
            .await
            .unwrap_or_else(|| Ok(Attempt::Unknown(unavailable(COMMIT, "the session has stopped sending"))))
    }

    async fn fence(self: &Arc<Self>, epoch: u64) -> Result<u64, Error> {
        let (state, _) =
            self.inner.ask(self.inner.call("fence off a lost commit", "fence").number(epoch)).await?;
        Ok(state.epoch)
    }

    async fn find(self: &Arc<Self>, plan: &Plan, _epoch: u64) -> Result<Option<Revision>, Error> {
        let Some(receipt) = lock(&plan.receipt).clone() else { return Ok(None) };
        let call =
            self.inner.call("look for a commit", "find").number(receipt.slot.number()).number(receipt.call);
        let (_, mut results) = self.inner.ask(call).await?;
        let Some(mut row) = results.rows()?.pop() else { return Ok(None) };
        let revision = Revision::new(row.number()?);
        Ok((!has_bit(row.number()?, receipt.part)).then_some(revision))
    }

    async fn read_back(self: &Arc<Self>, plan: &Plan, revision: Revision) -> Result<Committed, Error> {
        let pages = plan.txn.reads().iter().map(|read| match read.page.order() {
            Order::Newest { up_to: None } => {
                (read.collection.clone(), Page::newest_up_to(revision, read.page.limit()))
            }
            _ => (read.collection.clone(), read.page.clone()),
        });
        let mut reads = read::pages(&self.inner, &Vec::from_iter(pages)).await?;
        let (taken, items) =
            backend::recall_take(&plan.txn, revision, |keys| read::entries(&self.inner, keys)).await?;
        let lineage = self.inner.lineage();
        reads.extend(items.map(|items| Listing::new(items, false, revision, lineage)));
        Ok(backend::committed(&plan.txn, revision, taken, reads, lineage))
    }

    async fn undo(self: &Arc<Self>, created: &Stamp) -> Result<(), Error> {
        backend::commit(self, Txn::new().delete(created.clone())).await.map(drop)
    }

    fn applied(&self, plan: &mut Plan) {
        self.watches.note_commit(&plan.txn);
    }
}

/// Sends `parts` in as few calls as their size allows.
async fn send_batch(
    session: Arc<SessionInner>,
    slots: Arc<OpSlots>,
    parts: Vec<Part>,
) -> Vec<Result<Attempt, Error>> {
    let mut attempts = Vec::with_capacity(parts.len());
    let mut rest = parts.as_slice();
    while let Some(first) = rest.first() {
        let mut bytes = 0;
        let fits = |part: &&Part| {
            bytes += txn::weight(&part.plan.txn);
            part.epoch == first.epoch && bytes <= CALL_BYTES
        };
        let (call, later) = rest.split_at(rest.iter().take_while(fits).count().max(1));
        attempts.extend(send_call(&session, slots.take().await, call).await);
        rest = later;
    }
    attempts
}

/// Sends parts of one epoch.
async fn send_call(session: &SessionInner, slot: OpSlot, parts: &[Part]) -> Vec<Result<Attempt, Error>> {
    let call = session.call(COMMIT, "commit");
    // The session may have learnt of a rollback or a fence while these parts were waiting.
    let lineage = Lineage::new(call.known.generation());
    let epoch = session.context.epoch();
    if parts.iter().any(|part| part.epoch != epoch || lineage.admit(&part.plan.txn).is_err()) {
        return parts.iter().map(|_| Ok(Attempt::Again)).collect();
    }
    let slot = Arc::new(slot);
    let number = session.context.next_operation();
    for (at, part) in parts.iter().enumerate() {
        *lock(&part.plan.receipt) = Some(Receipt { slot: Arc::clone(&slot), call: number, part: at });
    }
    let batch = Batch::new(&session.places, parts.iter().map(|part| &*part.plan.txn));
    let call = batch.complete(call.number(epoch).number(slot.number()).number(number));
    let answer = session.send(call).await;
    match answer.and_then(|results| decide(session, &batch, parts, results).map_err(Failure::unanswered)) {
        Ok(attempts) => attempts,
        Err(failure) => parts.iter().map(|part| after_failure(&part.plan.txn, failure.clone())).collect(),
    }
}

fn after_failure(txn: &Txn, failure: Failure) -> Result<Attempt, Error> {
    if !failure.is_refusal && (!txn.operations().is_empty() || txn.choice().is_some()) {
        return Ok(Attempt::Unknown(failure.error));
    }
    if failure.error.is_transient() && !failure.error.is_store_full() {
        return Ok(Attempt::NotApplied(failure.error));
    }
    Err(failure.error)
}

/// Reads what became of each part.
fn decide(
    session: &SessionInner,
    batch: &Batch<'_>,
    parts: &[Part],
    mut results: Results,
) -> Result<Vec<Result<Attempt, Error>>, Error> {
    let mut row = results.row()?;
    let state = session.learn(COMMIT, results.sent, &mut row)?;
    let Some(refused) = row.optional_number()? else {
        // The generation or the epoch is over. A rollback can restore an earlier epoch, which the server
        // takes as no reason to refuse.
        if state.epoch > parts[0].epoch {
            session.context.learn_epoch(parts[0].epoch, state.epoch);
        }
        return Ok(parts.iter().map(|_| Ok(Attempt::Again)).collect());
    };
    let failed = String::from_utf8(row.optional_bytes()?.unwrap_or_default()).unwrap_or_default();
    let failed: Vec<usize> = failed.split(',').filter_map(|step| step.parse().ok()).collect();
    let taken = batch.taken(&mut row)?;
    let items = Vec::from_iter(taken.iter().map(|it| it.items));
    let read_at = if batch.pages.is_empty() && items.iter().all(|count| *count == 0) {
        state
    } else {
        session.learn(COMMIT, results.sent, &mut results.row()?)?
    };
    let mut pages = batch.pages.of_commit(&mut results, state.revision, &items)?;
    let mut takes = taken.into_iter().zip(pages.split_off(pages.len() - items.len()));
    let mut pages = pages.into_iter();
    let mut attempts = Vec::with_capacity(parts.len());
    for (at, Part { plan: Plan { txn, .. }, .. }) in parts.iter().enumerate() {
        let reads = txn
            .reads()
            .iter()
            .zip(&mut pages)
            .map(|(it, rows)| page::listing(&it.collection, &it.page, &rows, read_at));
        let mut reads: Vec<_> = reads.collect::<Result<_, _>>()?;
        let mut operations = Vec::new();
        if let Some(take) = txn.choice()
            && let Some((taken, rows)) = takes.next()
        {
            operations = taken.operations;
            if taken.items > 0 {
                let items = page::entries(&take.wanted().items, &rows)?;
                reads.push(Listing::new(items, false, read_at.revision, read_at.lineage));
            }
        }
        attempts.push(if has_bit(refused, at) {
            refusal(txn, batch.conflicts(at, &failed), state)
        } else {
            let committed = backend::committed(txn, state.revision, operations, reads, state.lineage);
            Ok(Attempt::Decided(Outcome::Committed(committed)))
        });
    }
    Ok(attempts)
}

fn refusal(txn: &Txn, conflicts: Vec<ha_core::spi::Key>, state: State) -> Result<Attempt, Error> {
    match state.lineage.hold_until() {
        Some(until) if txn.is_granting() => Err(Error::new(ErrorKind::Recovering, COMMIT)
            .because(
                "the server has restarted, taken over or been restored, and holds new grants back; try again",
            )
            .with_until(until)
            .with_lineage(state.lineage)),
        _ if !conflicts.is_empty() => {
            Ok(Attempt::Decided(Outcome::Conflict(Conflict::new(conflicts, state.lineage))))
        }
        // The hold has ended while the answer was on its way.
        _ if txn.is_granting() => Ok(Attempt::Again),
        _ => Err(malformed(COMMIT)),
    }
}

fn has_bit(mask: u64, bit: usize) -> bool {
    mask >> bit & 1 == 1
}
