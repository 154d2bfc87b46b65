//! Commits the transactions of a session, in batches, with one swap under way.
//!
//! Each batch raises the number of writes in the row of its session. After any answer but success the
//! writer reads the state:
//!
//! * If the version is unchanged, a copy may still arrive. It sends the same swap again, and the store
//!   applies at most one of them.
//! * Otherwise no copy can be applied any more, and the number tells whether one was.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};
use tokio_util::sync::CancellationToken;

use super::budget::{Purpose, Rank, growth, is_failover, is_take_over};
use super::contention::Urgency;
use super::expiry::Expiry;
use super::replica::{Replica, Snapshot, contended};
use super::state::State;
use crate::backend::EndReason;
use crate::defects::{Bug, planted};
use crate::error::{Effect, Error, ErrorKind};
use crate::log;
use crate::runtime::{Backoff, Instant, within};
use crate::spi::{Committed, Conflict, Lineage, Operation, Outcome, Txn};

const COMMIT: &str = "commit";

/// The most transactions in one swap. Each lost race computes all of them again.
const BATCH_MAX: usize = 256;

/// After so many writes in a row the writer [gives way](Writer::give_way).
const STREAK_MAX: u32 = 8;

/// After so many writes in a row have overdrawn the budget, the next one waits like any commit. Otherwise a
/// node that keeps taking names could use the whole write rate.
const OVERDRAFTS_MAX: u32 = 8;

/// So many first writes of a session are [preferred](Rank::Preferred), unless they add data.
const FIRST_WRITES: u64 = 8;

/// So is a write that has waited this long, while short programs keep overdrawing the budget.
const PATIENCE: Duration = Duration::from_millis(500);

/// How often the log says that commits are refused for their size, or wait for the budget.
const WARNING_PERIOD: Duration = Duration::from_secs(60);

type Answer = Result<Outcome, Error>;

/// The end of the queue at which transactions are submitted.
#[derive(Clone, Debug)]
pub(super) struct Queue {
    replica: Arc<Replica>,
    jobs: mpsc::UnboundedSender<Job>,
}

#[derive(Debug)]
struct Job {
    txn: Txn,
    deadline: Instant,
    reply: oneshot::Sender<Answer>,
}

impl Queue {
    /// Starts the writer. It ends with the last clone of the queue, and stops resolving a lost answer
    /// once the session is `dropped`.
    pub(super) fn start(replica: &Arc<Replica>, expiry: &Arc<Expiry>, dropped: CancellationToken) -> Self {
        let (jobs, queue) = mpsc::unbounded_channel();
        let shared = Arc::clone(replica);
        let expiry = Arc::clone(expiry);
        let writer = Writer {
            replica: shared,
            expiry,
            dropped,
            queue,
            next: None,
            jobs: Vec::new(),
            streak: 0,
            overdrafts: 0,
            waiting_since: None,
            full: Warning::default(),
            throttled: Warning::default(),
        };
        replica.context.spawn("cas-writer", writer.run());
        Self { replica: Arc::clone(replica), jobs }
    }

    /// See [`Session::commit`](crate::spi::Session::commit).
    pub(super) async fn commit(&self, txn: Txn) -> Answer {
        let is_owned = |operation: &Operation| matches!(operation, Operation::Create { owned: true, .. });
        let creates_owned = txn.operations().iter().map(is_owned).collect();
        let mut pending = Pending { queue: self, creates_owned, answer: Some(self.submit(txn)) };
        let answer = match &mut pending.answer {
            Some(answer) => answer.await.ok(),
            None => None,
        };
        pending.answer = None;
        // The writer only vanishes with its runtime.
        answer.unwrap_or_else(|| Err(EndReason::Closed.error(COMMIT).with_effect(Effect::Unknown)))
    }

    fn submit(&self, txn: Txn) -> oneshot::Receiver<Answer> {
        let (reply, answer) = oneshot::channel();
        // Without a writer the job is dropped, which the receiver reports.
        drop(self.jobs.send(Job { txn, deadline: self.replica.context.give_up_at(), reply }));
        answer
    }

    /// Deletes the session-owned entries of a commit whose caller has left.
    async fn undo(self, answer: oneshot::Receiver<Answer>, creates_owned: Vec<bool>) {
        let Ok(Ok(Outcome::Committed(committed))) = answer.await else { return };
        let created = committed
            .stamps
            .into_iter()
            .zip(creates_owned)
            .filter_map(|(it, owned)| if owned { it } else { None });
        for stamp in created {
            let delete = || async {
                self.submit(Txn::new().delete(stamp.clone())).await.map_or(Ok(()), |it| it.map(drop))
            };
            // The end of the session deletes the entry too.
            self.replica.context.persist("undo a dropped commit", delete).await.ok();
        }
    }
}

/// A commit whose caller has not got the answer yet.
struct Pending<'a> {
    queue: &'a Queue,
    creates_owned: Vec<bool>,
    answer: Option<oneshot::Receiver<Answer>>,
}

impl Drop for Pending<'_> {
    fn drop(&mut self) {
        if let Some(answer) = self.answer.take() {
            let undo = self.queue.clone().undo(answer, std::mem::take(&mut self.creates_owned));
            self.queue.replica.context.spawn("dropped-commit", undo);
        }
    }
}

struct Writer {
    replica: Arc<Replica>,
    expiry: Arc<Expiry>,
    dropped: CancellationToken,
    queue: mpsc::UnboundedReceiver<Job>,
    /// The oldest job of the queue, if it was taken out to see its deadline.
    next: Option<Job>,
    /// The batch. Between two rounds no copy of it is under way.
    jobs: Vec<Job>,
    /// How many races it has won in a row, each just after the one before.
    streak: u32,
    /// How many of its writes in a row have overdrawn the budget by their privilege.
    overdrafts: u32,
    /// Since when it has had to wait for the budget without a write.
    waiting_since: Option<Instant>,
    full: Warning,
    throttled: Warning,
}

/// When a warning was last logged.
#[derive(Default)]
struct Warning(Option<Instant>);

impl Warning {
    fn is_due(&mut self, now: Instant) -> bool {
        let is_due = self.0.is_none_or(|at| now >= at + WARNING_PERIOD);
        if is_due {
            self.0 = Some(now);
        }
        is_due
    }
}

/// The result of a batch on one state.
struct Plan {
    base: Arc<Snapshot>,
    next: State,
    /// The size of `next`, at most.
    bytes: usize,
    answers: Vec<Answer>,
    has_take_over: bool,
    has_failover: bool,
    has_addition: bool,
}

/// What became of a swap.
enum Fate {
    Applied,
    /// Another write was first.
    Superseded,
    /// The store refused the only copy.
    Refused(Error),
    /// The session has ended, and the store no longer knows.
    Unknown,
}

impl Writer {
    async fn run(mut self) {
        loop {
            self.jobs.extend(self.next.take());
            if self.jobs.is_empty() && self.queue.recv_many(&mut self.jobs, BATCH_MAX).await == 0 {
                return;
            }
            let room = BATCH_MAX.saturating_sub(self.jobs.len());
            self.jobs.extend(std::iter::from_fn(|| self.queue.try_recv().ok()).take(room));
            if let Err(error) = self.round().await {
                self.fail(|_| Some(error.duplicate()));
            }
        }
    }

    /// Tries the batch once. Jobs that get no answer stay for the next round.
    async fn round(&mut self) -> Result<(), Error> {
        let replica = Arc::clone(&self.replica);
        let mut plan = self.plan(replica.latest())?;
        if plan.writes_nothing() {
            // No swap would confirm that the replica was up to date.
            plan = self.plan(replica.fresh(COMMIT).await?)?;
            if plan.writes_nothing() {
                self.answer(plan.answers);
                return Ok(());
            }
        }
        if !(self.wait_for_budget(&plan).await && self.wait_for_turn(&plan).await) {
            return Ok(());
        }
        let privilege = self.privilege(&plan);
        let sent = replica.context.now();
        plan.next.debt = replica.settings.debt_after_commit(&plan.base, plan.bytes, sent);
        let fate = self.send(&plan.base, &mut plan.next).await;
        let round_trip = replica.context.now().saturating_since(sent);
        match fate {
            Fate::Applied => {
                self.answer(plan.answers);
                let is_overdraft = !replica.settings.wait(Rank::Ordinary, &plan.base, sent).is_zero();
                self.overdrafts =
                    if is_overdraft && privilege > Rank::Ordinary { self.overdrafts + 1 } else { 0 };
                self.waiting_since = None;
                let is_back_to_back = sent.saturating_since(plan.base.seen_at) < round_trip;
                self.streak = if is_back_to_back { self.streak + 1 } else { 0 };
                // Slow writes must not keep the other nodes out until their commits time out.
                if self.streak == STREAK_MAX || round_trip * self.streak >= replica.settings.timeout {
                    self.give_way(round_trip).await;
                }
            }
            Fate::Superseded => {
                replica.context.end().check(COMMIT)?;
                self.fail_overdue(|| contended(COMMIT));
            }
            // A denial that outlasts the session is an outage, which the next session waits out.
            Fate::Refused(error) => return replica.context.end().check(COMMIT).and(Err(error)),
            Fate::Unknown => self.fail(|job| {
                let effect = if job.txn.writes_persistent() { Effect::Unknown } else { Effect::NotApplied };
                Some(EndReason::Lost.error(COMMIT).with_effect(effect))
            }),
        }
        Ok(())
    }

    /// Ends a streak with a pause. The winner knows each new version first, so no other node could win a
    /// race against it. A loser needs up to a round trip to learn of its loss, so the pause is longer.
    async fn give_way(&mut self, round_trip: Duration) {
        self.streak = 0;
        let client = &self.replica.client;
        let spread = (round_trip * 6).clamp(Duration::from_millis(4), Duration::from_millis(500));
        client.sleep(round_trip + client.jitter(spread)).await;
    }

    fn plan(&self, base: Arc<Snapshot>) -> Result<Plan, Error> {
        // `base` may be the state in which the session has ended.
        self.replica.context.end().check(COMMIT)?;
        let lineage = self.replica.lineage();
        let next = base.state.clone();
        let bytes = base.bytes;
        let mut plan = Plan {
            base,
            next,
            bytes,
            answers: Vec::new(),
            has_take_over: false,
            has_failover: false,
            has_addition: false,
        };
        if lineage.hold_until().is_none() {
            plan.next.hold = Duration::ZERO;
        }
        // A busy writer would otherwise win every race against the node that ends these sessions.
        let expired = self.expiry.expired();
        if expired.contains(self.replica.context.id()) {
            self.replica.begin_end(EndReason::Lost);
            return Err(EndReason::Lost.error(COMMIT));
        }
        expired.iter().for_each(|session| _ = plan.next.end_session(session));
        for job in &self.jobs {
            let answer = plan.commit(&self.replica, &job.txn, lineage);
            plan.answers.push(answer);
        }
        Ok(plan)
    }

    /// The rank that `plan` has by what it writes.
    fn privilege(&self, plan: &Plan) -> Rank {
        let is_new = plan.base.state.writes_of(self.replica.context.id()).is_some_and(|it| it < FIRST_WRITES);
        if self.overdrafts >= OVERDRAFTS_MAX {
            Rank::Ordinary
        } else if plan.has_failover {
            Rank::Failover
        } else if plan.has_take_over || is_new && !plan.has_addition {
            Rank::Preferred
        } else {
            Rank::Ordinary
        }
    }

    fn rank(&self, plan: &Plan) -> Rank {
        if planted(Bug::PartitionsWaitForBudget) && plan.has_failover && !plan.has_take_over {
            return Rank::Ordinary;
        }
        let now = self.replica.context.now();
        let is_starving = self.waiting_since.is_some_and(|since| since + PATIENCE <= now)
            && self.replica.contention().has_turnover(now)
            && !planted(Bug::NewcomersStarveOthers);
        self.privilege(plan).max(if is_starving { Rank::Preferred } else { Rank::Ordinary })
    }

    /// Returns whether the plan may be sent. If not, it has waited for a while, and the plan is stale.
    async fn wait_for_budget(&mut self, plan: &Plan) -> bool {
        let replica = Arc::clone(&self.replica);
        let settings = &replica.settings;
        let changed = replica.changed();
        let rank = self.rank(plan);
        let wait_after = |base: &Snapshot| settings.wait(rank, base, replica.context.now());
        let wait = wait_after(&plan.base);
        if wait.is_zero() {
            return true;
        }
        self.waiting_since.get_or_insert(replica.context.now());
        if self.throttled.is_due(replica.context.now()) {
            log::warn!(?wait, "a commit waits: {}", settings.over_budget(COMMIT, plan.bytes).reason());
        }
        if Arc::ptr_eq(&replica.latest(), &plan.base) {
            // The first of the waiting nodes writes, and the others see that before they try.
            let window =
                settings.time_for(plan.bytes as u64).max(replica.contention().window(plan.urgency()));
            let wait = wait + replica.client.jitter(window);
            let wait = if rank == Rank::Ordinary { wait.min(PATIENCE + window) } else { wait };
            tokio::select! {
                biased;
                _ = within(&**replica.context.runtime(), wait.min(settings.timeout), changed) => {}
                () = self.gather_until_take_over() => {}
            }
        }
        if !wait_after(&replica.latest()).is_zero() {
            self.fail_overdue(|| settings.over_budget(COMMIT, plan.bytes));
        }
        false
    }

    /// Like [`wait_for_budget`](Self::wait_for_budget), for the pause between two races.
    async fn wait_for_turn(&mut self, plan: &Plan) -> bool {
        let replica = Arc::clone(&self.replica);
        let changed = replica.changed();
        let wait = replica.contention().wait(replica.context.id(), plan.urgency(), replica.context.now());
        if !wait.is_zero() && Arc::ptr_eq(&replica.latest(), &plan.base) {
            // Another node may make the batch needless, as with the record of a new namespace.
            tokio::select! {
                biased;
                _ = within(&**replica.context.runtime(), wait, changed) => {}
                () = self.gather_until_take_over() => {}
            }
        }
        wait.is_zero()
    }

    /// Moves new jobs into the batch, and returns only after a take-over.
    async fn gather_until_take_over(&mut self) {
        while self.jobs.len() < BATCH_MAX
            && let Some(job) = self.queue.recv().await
        {
            let is_take_over = is_take_over(&job.txn) || is_failover(&job.txn);
            self.jobs.push(job);
            if is_take_over {
                return;
            }
        }
        std::future::pending().await
    }

    /// Swaps `next` in, and returns only when no copy of that request can be applied any more.
    async fn send(&mut self, base: &Snapshot, next: &mut State) -> Fate {
        let replica = Arc::clone(&self.replica);
        let context = &replica.context;
        let Some(row) = next.sessions.get_mut(context.id()) else { return Fate::Superseded };
        row.writes += 1;
        let number = row.writes;
        let mut backoff = Backoff::urgent();
        let mut is_first = true;
        let mut was_unanswered = false;
        while !self.dropped.is_cancelled() || is_first {
            match self.replica.swap(base, next).await {
                Ok(true) => return self.resolved(Fate::Applied, was_unanswered),
                // A proxy may have sent it twice, and passed on the second answer.
                Ok(false) => {}
                Err(error) if planted(Bug::LateSwapIgnored) => return Fate::Refused(error),
                Err(error) if is_first && error.kind() != ErrorKind::Unavailable => {
                    return Fate::Refused(error);
                }
                Err(error) => {
                    was_unanswered = true;
                    self.fail_queued(&error);
                }
            }
            is_first = false;
            if self.replica.latest().version == base.version {
                // After a failure the next copy and its read decide.
                drop(self.replica.refresh().await);
            }
            let is_over = self.replica.is_over();
            let latest = self.replica.latest();
            if latest.version != base.version {
                let fate = match latest.state.writes_of(context.id()) {
                    Some(_) if planted(Bug::LostAnswerMeansNotApplied) => Fate::Superseded,
                    Some(writes) if writes == number => Fate::Applied,
                    Some(_) => Fate::Superseded,
                    None => return Fate::Unknown,
                };
                return self.resolved(fate, was_unanswered);
            }
            if is_over {
                break;
            }
            backoff.wait(&**context.runtime()).await;
        }
        Fate::Unknown
    }

    /// Fails the overdue jobs behind a batch that is stuck with `cause`. No copy of them was sent.
    fn fail_queued(&mut self, cause: &Error) {
        while let Some(job) = self.next.take().or_else(|| self.queue.try_recv().ok()) {
            if job.deadline > self.replica.context.now() {
                self.next = Some(job);
                return;
            }
            let error = Error::new(ErrorKind::Unavailable, COMMIT)
                .because(format_args!("an earlier commit has no answer yet: {}", cause.duplicate().reason()));
            drop(job.reply.send(Err(error)));
        }
    }

    fn resolved(&self, fate: Fate, was_unanswered: bool) -> Fate {
        if was_unanswered {
            self.replica.context.note_doubt();
        }
        fate
    }

    fn answer(&mut self, answers: Vec<Answer>) {
        answers.iter().filter_map(|answer| answer.as_ref().err()).for_each(|error| self.warn_if_full(error));
        for (job, answer) in self.jobs.drain(..).zip(answers) {
            // The receiver is gone only with its runtime.
            drop(job.reply.send(answer));
        }
    }

    /// No caller sees the refusal of a commit in the background, such as the rescue of a dead worker's items.
    fn warn_if_full(&mut self, error: &Error) {
        if error.kind() == ErrorKind::TooLarge && self.full.is_due(self.replica.context.now()) {
            log::warn!(%error, "the store has no room for a commit");
        }
    }

    fn fail_overdue(&mut self, error: impl Fn() -> Error) {
        let now = self.replica.context.now();
        self.fail(|job| (job.deadline <= now).then(&error));
    }

    /// Answers the jobs for which `error` returns one.
    fn fail(&mut self, error: impl Fn(&Job) -> Option<Error>) {
        for job in std::mem::take(&mut self.jobs) {
            match error(&job) {
                Some(error) => drop(job.reply.send(Err(error))),
                None => self.jobs.push(job),
            }
        }
    }
}

impl Plan {
    fn writes_nothing(&self) -> bool {
        self.next.revision == self.base.state.revision
    }

    fn urgency(&self) -> Urgency {
        if self.has_take_over || self.has_failover { Urgency::Urgent } else { Urgency::Ordinary }
    }

    /// Applies `txn` by the rules of the memory backend, within the size limits.
    fn commit(&mut self, replica: &Replica, txn: &Txn, lineage: Lineage) -> Answer {
        let contents = self.next.contents(lineage);
        contents.admit(txn)?;
        let taken = txn.choice().map_or_else(Vec::new, |take| take.plan(&contents));
        let failed = contents.failed_preconditions(txn, &taken);
        if !failed.is_empty() {
            return Ok(Outcome::Conflict(Conflict::new(failed, lineage)));
        }
        let operations: Vec<&Operation> = txn.operations().iter().chain(&taken).collect();
        let growth = growth(&self.next.tables, &operations);
        let purpose = Purpose::of(txn, &self.next.tables, growth);
        if growth > 0 {
            let session = replica.context.id();
            replica.settings.admit_growth((txn, purpose), &self.next, session, self.bytes + growth)?;
        }
        self.bytes += growth;
        self.has_addition |= purpose == Purpose::Addition;
        self.has_take_over |= is_take_over(txn);
        self.has_failover |= is_failover(txn);
        let stamps = self.next.apply(replica.context.id(), &operations);
        let contents = self.next.contents(lineage);
        let reads = contents.read_back(txn, &taken);
        Ok(Outcome::Committed(Committed::new(contents.revision, stamps, reads, lineage).with_taken(taken)))
    }
}
