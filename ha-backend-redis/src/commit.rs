//! The steps of a commit. [`CommitProtocol`] explains why it happens exactly once.
//!
//! The epoch is a field of the session's row, and the mark is the number of the operation in a
//! slot. Fencing is needed on Redis too: a server that was stopped executes what it finds on a
//! connection that was closed long ago.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};

use ha_core::backend::{Attempt, CommitProtocol, EndReason, OpSlot, OpSlots, fence_off, lock};
use ha_core::log;
use ha_core::runtime::Instant;
use ha_core::spi::{
    Capabilities, Committed, Conflict, Entry, Key, Lineage, Listing, Operation, Outcome, Page, Revision,
    Stamp, Txn, Wanted,
};
use ha_core::{Effect, Error, ErrorKind};
use redis::Value;
use tokio::sync::oneshot;

use crate::error::{Failure, FailureKind};
use crate::keys::digits;
use crate::read;
use crate::scripts::answer::{Answer, Cursor, PageFound, Status, malformed};
use crate::scripts::{Call, Script};
use crate::session::SessionInner;
use crate::txn::{Chosen, Decided, Done, Plan, Step, created_at, named, parse_taken};

const COMMIT: &str = "commit";

/// The number of a slot has four digits.
const OP_SLOTS_MAX: u32 = 9_999;

/// A session, with the state that only its commits need.
pub(crate) struct RedisSession {
    pub(crate) inner: Arc<SessionInner>,
    pub(crate) capabilities: Arc<Capabilities>,
    op_slots: OpSlots,
    batcher: Arc<Batcher>,
    /// That of the commits that wait for replicas.
    lasting: Arc<Batcher>,
}

/// Leaves out the commits that wait, which hold the values of the user.
impl std::fmt::Debug for RedisSession {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.inner.fmt(f)
    }
}

/// What the attempts of one commit share.
#[derive(Debug)]
pub(crate) struct PendingTxn {
    plan: Arc<Plan>,
    op_slot: OpSlot,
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

    fn stepped_until(&self) -> Option<Instant> {
        self.inner.history.stepped_until()
    }

    async fn plan(self: &Arc<Self>, txn: Txn) -> Result<PendingTxn, Error> {
        let plan = Arc::new(Plan::new(txn, self.inner.context.next_operation() + 1)?);
        let op_slot = self.op_slots.try_take().ok_or_else(|| {
            Error::new(ErrorKind::Unavailable, COMMIT)
                .because(
                    "too many commits of this session are in progress; try again when some of them are done",
                )
                .with_effect(Effect::NotApplied)
        })?;
        Ok(PendingTxn { plan, op_slot, taken: None })
    }

    async fn send(self: &Arc<Self>, pending: &mut PendingTxn, epoch: u64) -> Result<Attempt, Error> {
        let waits = pending.plan.txn().is_lasting() && self.inner.is_replicated.load(Ordering::Relaxed);
        let batcher = if waits { &self.lasting } else { &self.batcher };
        match batcher.send(&self.inner, &pending.plan, pending.op_slot.number(), epoch).await {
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
        let call = Call::new(Script::Fence, self.inner.caller()).with(digits(epoch + 1));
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
    ///
    /// A lasting commit is found only once the replicas have it. If a failover loses it first, the next
    /// attempt finds no mark, and the commit is sent again.
    async fn find(self: &Arc<Self>, pending: &PendingTxn, _epoch: u64) -> Result<Option<Revision>, Error> {
        let op_slot = format!("{:04}", pending.op_slot.number());
        let call = Call::new(Script::Find, self.inner.caller()).with(op_slot);
        let session = &self.inner;
        let failed = |failure: Failure| failure.into_error(COMMIT);
        let is_lasting = pending.plan.txn().is_lasting();
        let waits = is_lasting && session.is_replicated.load(Ordering::Relaxed);
        let channel = session.lane(waits).channel(&session.client).await.map_err(failed)?;
        let answer = session.call_on(&channel, &call, session.config().timeout).await.map_err(failed)?;
        if answer.status == Status::Lost {
            return Err(session.end(EndReason::Lost).error(COMMIT));
        }
        let mark = answer.mark().map_err(|failure| {
            log::error!(session = %self.inner.id(), %failure, "cannot resolve a commit");
            failure.into_error(COMMIT)
        })?;
        let applied = pending.plan.applied_at(mark).map(Revision::new);
        if is_lasting && applied.is_some() {
            session.await_replicas_of_all(&channel).await.map_err(failed)?;
        }
        Ok(applied)
    }

    async fn read_back(
        self: &Arc<Self>,
        pending: &PendingTxn,
        revision: Revision,
    ) -> Result<Committed, Error> {
        let plan = &pending.plan;
        let at = revision.as_u64();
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
    pub(crate) fn new(inner: Arc<SessionInner>, capabilities: Arc<Capabilities>) -> Self {
        let lasting = Arc::new(Batcher { is_lasting: true, ..Batcher::default() });
        Self {
            inner,
            capabilities,
            op_slots: OpSlots::new(1..=OP_SLOTS_MAX),
            batcher: Arc::default(),
            lasting,
        }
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

/// Reconstructs what the take of `txn` did at `revision`, as far as it is still unchanged. This is
/// needed only after a lost answer, so it reads one entry at a time.
async fn recall(session: &SessionInner, txn: &Txn, revision: u64) -> Result<Chosen, Error> {
    let mut taken = Chosen::default();
    let Some(take) = txn.choice() else { return Ok(taken) };
    let Wanted { entry, tally, .. } = take.wanted();
    for key in [take.record(), &tally, entry.key()] {
        let found = recall_one(session, key, revision).await?;
        let Some(found) = found.filter(|found| found.stamp().modified() == Revision::new(revision)) else {
            continue;
        };
        let value = found.value().clone();
        taken.operations.push(if found.created() == found.stamp().modified() {
            created_at(key.clone(), value)
        } else {
            Operation::Update { stamp: found.stamp().clone(), value }
        });
    }
    for key in named(&taken.operations, take) {
        taken.items.extend(recall_one(session, &key, revision).await?);
    }
    Ok(taken)
}

async fn recall_one(session: &SessionInner, key: &Key, revision: u64) -> Result<Option<Entry>, Error> {
    let page = Page::only(key.name().clone());
    Ok(read::page(session, "commit", key.collection(), &page, Some(revision)).await?.into_entries().pop())
}

/// The most guards and operations in one call; they take the server about a millisecond. A single
/// transaction may have more.
const STEPS_MAX: usize = 256;
/// A batch takes this many transactions, or half of those that wait. If one batch had all busy locks of a
/// process, that process and the server would wait for each other.
///
/// Gain: 1.5 times the rate of 64 locks at once (`cargo xtask bench peers redis many`).
const SHARE_MIN: usize = 32;
/// Two calls are under way at most, so the server runs one while this process handles the answer to
/// the other.
const BATCH_TASKS_MAX: usize = 2;

/// Batches the transactions of one session.
///
/// A transaction that is alone goes out at once. Those that arrive while calls are under way share
/// the next call, and the server decides each by itself. A task of its own sends a batch, so no
/// caller depends on another one being polled.
///
/// Gain: 1.3 times the acquisitions with 64 mutexes at once on one session (test profile).
#[derive(Debug, Default)]
pub(crate) struct Batcher {
    state: Mutex<State>,
    /// Whether it uses the connection of lasting commits.
    is_lasting: bool,
}

#[derive(Debug, Default)]
struct State {
    /// A transaction is under way alone.
    is_alone: bool,
    /// How many tasks send batches.
    tasks: usize,
    waiting: VecDeque<Queued>,
}

#[derive(Debug)]
struct Queued {
    plan: Arc<Plan>,
    op_slot: u32,
    epoch: u64,
    answer: oneshot::Sender<Result<Decided, Failure>>,
}

/// Marks a transaction as under way alone, until it is dropped.
struct Alone<'a>(&'a Batcher);

impl Drop for Alone<'_> {
    fn drop(&mut self) {
        lock(&self.0.state).is_alone = false;
    }
}

/// A task that sends batches.
struct BatchTask {
    batcher: Arc<Batcher>,
    session: Arc<SessionInner>,
    /// The task found the queue empty.
    is_done: bool,
}

impl Drop for BatchTask {
    /// If the task ends early with its runtime, the waiting commits have to learn of it.
    fn drop(&mut self) {
        if !self.is_done {
            drop(self.batcher.abandon());
        }
    }
}

impl BatchTask {
    /// Sends batches until the queue is empty.
    async fn run(mut self) {
        while let Some(batch) = self.batcher.next() {
            let plans: Vec<_> = batch.iter().map(|queued| (&*queued.plan, queued.op_slot)).collect();
            let decided = send_batch(&self.session, self.batcher.is_lasting, batch[0].epoch, &plans).await;
            for (queued, decided) in batch.into_iter().zip(decided) {
                // The commit may have been dropped with its runtime.
                queued.answer.send(decided).ok();
            }
        }
        self.is_done = true;
    }
}

impl Batcher {
    /// Sends one copy of a transaction, guarded by `epoch`.
    pub(crate) async fn send(
        self: &Arc<Self>,
        session: &Arc<SessionInner>,
        plan: &Arc<Plan>,
        op_slot: u32,
        epoch: u64,
    ) -> Result<Decided, Failure> {
        if let Some(_alone) = self.alone() {
            let decided = send_batch(session, self.is_lasting, epoch, &[(&**plan, op_slot)]).await.pop();
            return decided
                .unwrap_or_else(|| Err(malformed("it does not report the outcome of a transaction")));
        }
        let (answer, answered) = oneshot::channel();
        if self.put(Queued { plan: Arc::clone(plan), op_slot, epoch, answer }) {
            let task = BatchTask { batcher: Arc::clone(self), session: Arc::clone(session), is_done: false };
            session.context.spawn("redis-batch", task.run());
        }
        // If the batch task has ended with its runtime, the outcome is unknown.
        let ended = |_| Err(Failure::new(FailureKind::Unknown, "the connection ended before the answer"));
        answered.await.unwrap_or_else(ended)
    }

    /// Lets a transaction go alone if no other one is under way.
    fn alone(&self) -> Option<Alone<'_>> {
        let mut state = lock(&self.state);
        let is_free = !state.is_alone && state.tasks == 0;
        state.is_alone |= is_free;
        // The guard is built lazily, since dropping one takes the lock.
        is_free.then(|| Alone(self))
    }

    /// Queues a transaction. Returns whether the caller has to start a batch task.
    fn put(&self, queued: Queued) -> bool {
        let mut state = lock(&self.state);
        state.waiting.push_back(queued);
        let is_needed = state.tasks < BATCH_TASKS_MAX;
        state.tasks += usize::from(is_needed);
        is_needed
    }

    /// The next batch; `None` if the queue is empty, which ends the task.
    fn next(&self) -> Option<Vec<Queued>> {
        let mut state = lock(&self.state);
        let mut batch = Vec::new();
        let mut steps = 0;
        let mut written = BTreeSet::new();
        let share = SHARE_MIN.max(state.waiting.len() / 2);
        while batch.len() < share
            && let Some(queued) = state.waiting.front()
        {
            let changes =
                || queued.plan.steps().iter().filter(|step| step.is_change()).map(|step| &step.name);
            steps += queued.plan.steps().len();
            // The script writes all changes at its end, in no order, so each key may change only
            // once.
            let is_apart = |queued: &Queued| queued.plan.is_apart();
            let fits = steps <= STEPS_MAX && !changes().any(|name| written.contains(name));
            // A call has one epoch. A copy must go out in the epoch that its commit would fence
            // off.
            let joins =
                |last: &Queued| fits && last.epoch == queued.epoch && !is_apart(last) && !is_apart(queued);
            if !batch.last().is_none_or(joins) {
                break;
            }
            written.extend(changes().cloned());
            batch.extend(state.waiting.pop_front());
        }
        state.tasks -= usize::from(batch.is_empty());
        (!batch.is_empty()).then_some(batch)
    }

    /// Notes that a batch task ended early. The last one returns the transactions that stay unsent.
    fn abandon(&self) -> VecDeque<Queued> {
        let mut state = lock(&self.state);
        state.tasks -= 1;
        if state.tasks == 0 { std::mem::take(&mut state.waiting) } else { VecDeque::new() }
    }
}

/// Sends transactions in one call, and returns what became of each.
async fn send_batch(
    session: &SessionInner,
    is_lasting: bool,
    epoch: u64,
    batch: &[(&Plan, u32)],
) -> Vec<Result<Decided, Failure>> {
    let plans = || batch.iter().map(|(plan, _)| *plan);
    let send = async {
        let channel = session.lane(is_lasting).channel(&session.client).await?;
        let answer =
            session.call_on(&channel, &call(session, epoch, batch), session.config().timeout).await?;
        let all = decided(&answer, plans())?;
        let lasting = || plans().zip(&all).filter(|(plan, _)| plan.txn().is_lasting()).map(|(_, it)| it);
        // The caller of a conflict may rely on what another commit has written, such as an item with its id.
        let replicated = if lasting().any(|it| matches!(it, Decided::Done(_))) {
            Box::pin(session.await_replicas(&channel)).await
        } else if lasting().any(|it| matches!(it, Decided::Refused(_))) {
            Box::pin(session.await_replicas_of_all(&channel)).await
        } else {
            Ok(())
        };
        Ok::<_, Failure>((all, replicated))
    };
    let (all, replicated) = match send.await {
        Ok(sent) => sent,
        Err(failure) => return plans().map(|_| Err(failure.clone())).collect(),
    };
    let settle = |(plan, decided): (&Plan, Decided)| match (&replicated, &decided) {
        (Err(failure), Decided::Done(_) | Decided::Refused(_)) if plan.txn().is_lasting() => {
            Err(Failure::new(FailureKind::Unknown, failure))
        }
        _ => Ok(decided),
    };
    plans().zip(all).map(settle).collect()
}

/// The call that commits `batch` if the session is in `epoch`.
fn call(session: &SessionInner, epoch: u64, batch: &[(&Plan, u32)]) -> Call {
    let script = batch.first().map_or(Script::Commit, |(plan, _)| plan.script());
    let mut call = Call::new(script, session.caller());
    let mut fields: BTreeMap<&[u8], usize> = BTreeMap::new();
    for step in batch.iter().flat_map(|(plan, _)| plan.steps()) {
        fields.entry(&step.name).or_insert_with(|| call.read(&step.name));
    }
    call.add(digits(epoch));
    call.add(batch.len().to_string());
    let field = |step: &Step| fields.get(&*step.name).copied().unwrap_or_default();
    for (plan, op_slot) in batch {
        plan.add_to(&mut call, *op_slot, field);
    }
    call
}

/// What an answer means for each of `plans`.
fn decided<'a>(
    answer: &Answer,
    plans: impl Iterator<Item = &'a Plan> + Clone,
) -> Result<Vec<Decided>, Failure> {
    match answer.status {
        Status::Done => {}
        Status::Fenced => {
            let epoch = answer.epoch()?;
            return Ok(plans.map(|_| Decided::Fenced(epoch)).collect());
        }
        Status::Gone | Status::Overdue => return Err(malformed("no commit has this status")),
        Status::Lost | Status::Taken => return Ok(plans.map(|_| Decided::Over).collect()),
    }
    let mut rest = answer.rest.clone();
    let mut all =
        plans.clone().map(|plan| one(&mut rest, &answer.chosen, plan)).collect::<Result<Vec<_>, _>>()?;
    for (plan, decided) in plans.zip(&mut all) {
        if let Decided::Done(done) = decided {
            let pages = plan.reads().iter().map(|read| PageFound::parse(&mut rest, &read.collection));
            done.reads = pages.collect::<Result<_, _>>().ok().map(|pages| (answer.revision, pages));
        }
    }
    Ok(all)
}

fn one(rest: &mut Cursor, chosen: &[Value], plan: &Plan) -> Result<Decided, Failure> {
    Ok(match rest.kind() {
        Some(b'D') => {
            let revision = rest.number(16)?;
            let taken = plan.txn().choice().map(|choice| parse_taken(chosen, choice)).transpose()?;
            Decided::Done(Done { revision, taken: taken.unwrap_or_default(), reads: None })
        }
        Some(b'H') => Decided::Held,
        Some(b'O') => Decided::Outdated,
        Some(b'C') => {
            let mut failed = Vec::new();
            while rest.0.first() != Some(&b'.') {
                failed.push(usize::try_from(rest.number(16)?).unwrap_or(usize::MAX));
            }
            rest.kind();
            Decided::Refused(plan.keys(failed.into_iter()))
        }
        _ => return Err(malformed("it does not report the outcome of a transaction")),
    })
}

#[cfg(test)]
mod tests {
    use super::{BATCH_TASKS_MAX, Batcher, Queued};
    use crate::txn::Plan;
    use ha_core::spi::{Collection, Name, Txn};
    use std::sync::Arc;
    use tokio::sync::oneshot;
    use tokio::sync::oneshot::error::TryRecvError;

    fn queued(name: &str) -> Queued {
        let key = Collection::parse(&["c"]).unwrap().key(Name::parse(name).unwrap());
        let plan = Plan::new(Txn::new().create(key, ""), 1).unwrap();
        Queued { plan: Arc::new(plan), op_slot: 1, epoch: 1, answer: oneshot::channel().0 }
    }

    #[test]
    fn a_lone_transaction_goes_at_once_and_others_share_few_calls() {
        let batcher = Batcher::default();
        let alone = batcher.alone();
        assert!(alone.is_some() && batcher.alone().is_none());
        let needed = (0..5).filter(|at| batcher.put(queued(&at.to_string()))).count();
        assert_eq!(needed, BATCH_TASKS_MAX, "tasks that send");
        drop(alone);
        assert!(batcher.alone().is_none(), "it would overtake those that wait");
        assert_eq!(batcher.next().map(|batch| batch.len()), Some(5));
        for _ in 0..BATCH_TASKS_MAX {
            assert!(batcher.next().is_none());
        }
        assert!(batcher.alone().is_some());
    }

    #[test]
    fn many_transactions_are_spread_over_both_calls() {
        for (waiting, first) in [(40, 32), (200, 100)] {
            let batcher = Batcher::default();
            (0..waiting).for_each(|at| _ = batcher.put(queued(&at.to_string())));
            assert_eq!(batcher.next().map(|batch| batch.len()), Some(first));
        }
    }

    #[test]
    fn a_queued_commit_learns_that_the_last_batch_task_has_ended() {
        let batcher = Batcher::default();
        let (answer, mut answered) = oneshot::channel();
        assert!(batcher.put(queued("a")) && batcher.put(Queued { answer, ..queued("b") }));
        drop(batcher.abandon());
        assert_eq!(answered.try_recv().unwrap_err(), TryRecvError::Empty);
        drop(batcher.abandon());
        assert_eq!(answered.try_recv().unwrap_err(), TryRecvError::Closed);
    }

    #[test]
    fn transactions_of_two_epochs_share_no_call() {
        let batcher = Batcher::default();
        for (name, epoch) in [("a", 1), ("b", 1), ("c", 2)] {
            batcher.put(Queued { epoch, ..queued(name) });
        }
        let sizes = [batcher.next(), batcher.next()].map(|batch| batch.map(|batch| batch.len()));
        assert_eq!(sizes, [Some(2), Some(1)]);
    }

    #[test]
    fn two_changes_of_one_entry_go_one_after_the_other() {
        let batcher = Batcher::default();
        for name in ["a", "b", "a", "c"] {
            batcher.put(queued(name));
        }
        let sizes = [batcher.next(), batcher.next()].map(|batch| batch.map(|batch| batch.len()));
        assert_eq!(sizes, [Some(2), Some(2)]);
    }
}
