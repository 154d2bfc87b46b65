//! The work-set workload: the nodes add items, claim them, and settle them early, late or too late.
//!
//! Each node also runs the workload of [`slots`].

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use ha_core::work_set::{Claim, InFlight, Item, Retention, Retry, Settled, WorkSet};
use ha_core::{Coordinator, Effect, Error};

use super::cancel::{Cancel, run_or_drop};
use super::slots;
use crate::history::{Addition, EndReason, Event, Recipe, Settlement, Verdict};
use crate::random::Random;
use crate::sim::counters::Counter;
use crate::sim::plan::Plan;
use crate::sim::recorder::events;
use crate::sim::recorder::items::SET;
use crate::sim::world::cluster::{Cluster, Process, Program};

/// The names of the items in the history. They are few, so that each is added repeatedly.
const NAMES: [&str; 8] = ["jobs/0", "jobs/1", "jobs/2", "jobs/3", "jobs/4", "jobs/5", "jobs/6", "jobs/7"];

/// The options of the work-set, which are the same on all nodes of a run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Options {
    retention: Retention,
    /// How long a claim may take, if there is a limit.
    pub(crate) deadline: Option<Duration>,
    /// How many items are claimed at once.
    batch: usize,
    /// Whether the queue never empties. The nodes then have few callers, which give most items
    /// back.
    pub(crate) has_backlog: bool,
    /// Whether completions add further items.
    has_chains: bool,
}

impl Options {
    /// Derives the options from the plan.
    pub(crate) fn of(plan: &Plan) -> Self {
        let draw = plan.ttl.subsec_nanos() as usize / 1_000_000 + plan.drop_calls as usize;
        let (few, has_backlog) = (draw.is_multiple_of(5), draw % 7 == 3);
        let time = [Duration::from_secs(3), Duration::from_secs(10), Duration::from_secs(3_600)][draw % 3];
        Self {
            retention: retention(time, if few { 3 } else { 1_000_000 }),
            deadline: draw.is_multiple_of(4).then(|| plan.ttl / 2),
            batch: if has_backlog { 1 } else { 1 + draw % 4 },
            has_backlog,
            has_chains: draw % 11 < 4,
        }
    }

    /// The shortest time for which a completed item is retained.
    pub(crate) fn remembered(self) -> Duration {
        if self.retention.count < NAMES.len() as u64 { Duration::ZERO } else { self.retention.time }
    }

    fn apply(self, work: WorkSet<u64>) -> WorkSet<u64> {
        let mut retry = Retry::default();
        (retry.max_failures, retry.backoff) = (4, Duration::from_millis(300));
        let work = work.retry(retry).retention(self.retention);
        match self.deadline {
            Some(deadline) => work.deadline(deadline),
            None => work,
        }
    }
}

fn retention(time: Duration, count: u64) -> Retention {
    let mut retention = Retention::default();
    (retention.time, retention.count) = (time, count);
    retention
}

/// The name of an item in the history.
pub(crate) fn history_name(id: &str) -> Option<&'static str> {
    NAMES.into_iter().find(|history_name| history_name.split_once('/').is_some_and(|(_, of)| of == id))
}

/// The program of every node.
#[must_use]
pub(crate) fn program() -> Program {
    Arc::new(|cluster, process| Box::pin(run(cluster, process)))
}

async fn run(cluster: Arc<Cluster>, process: Process) {
    let coordinator = cluster.connect(&process).await;
    events::follow(&cluster, &process, coordinator.events());
    let options = Options::of(&cluster.plan);
    let work = match coordinator.work_set::<u64>(SET) {
        Ok(work) => options.apply(work),
        Err(error) => return cluster.recorder.violation(error.to_string()),
    };
    cluster.spawn(&process, feed(Arc::clone(&cluster), process.clone(), work.clone()));
    cluster.spawn(&process, slots::want(Arc::clone(&cluster), process.clone(), coordinator.clone()));
    cluster.spawn(&process, super::backlog::audit(Arc::clone(&cluster), coordinator.clone()));
    for caller in 0..if options.has_backlog { 1 } else { cluster.plan.callers } {
        let (cluster_, process_, work) = (Arc::clone(&cluster), process.clone(), work.clone());
        cluster.spawn(&process, async move {
            match caller {
                0 => follow_stream(&cluster_, &process_, &work, options).await,
                _ => claim_in_turn(&cluster_, &process_, &work, options).await,
            }
        });
    }
    keep(coordinator).await;
}

/// Keeps the coordinator alive as long as its process.
async fn keep(coordinator: Coordinator) {
    std::future::pending::<()>().await;
    drop(coordinator);
}

// Producers

/// Adds items. Sometimes it removes items, redrives dead letters or reads the statistics instead.
async fn feed(cluster: Arc<Cluster>, process: Process, work: WorkSet<u64>) {
    let start = cluster.recorder.start();
    while cluster.goes_on(start) {
        let (think, how, ids, cancel) = cluster.world.draw(|random| {
            let cancel = Cancel::draw(random, cluster.plan.drop_calls, Duration::from_millis(50));
            (random.between(50, 2_500), random.below(20), draw_ids(random), cancel)
        });
        cluster.world.sleep(Duration::from_millis(think)).await;
        match how {
            0 => {
                for id in &ids {
                    cluster.recorder.event(&process, Event::Removing { item: name(*id) });
                }
                let ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
                let removed = work.remove(ids.iter().map(String::as_str));
                count(&cluster, run_or_drop(&cluster, cancel, removed).await);
            }
            1 | 2 => {
                let ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
                let redriven = work.redrive(ids.iter().map(String::as_str));
                count(&cluster, run_or_drop(&cluster, cancel, redriven).await);
            }
            3 => count(&cluster, run_or_drop(&cluster, cancel, work.stats()).await),
            how => add(&cluster, &process, &work, &ids, how, cancel).await,
        }
    }
}

/// Draws one to four ids, which may repeat.
fn draw_ids(random: &mut Random) -> Vec<u64> {
    let count = random.between(1, 4);
    (0..count).map(|_| random.below(NAMES.len() as u64)).collect()
}

fn name(id: u64) -> String {
    format!("{SET}/{id}")
}

fn count<T>(cluster: &Cluster, answer: Option<Result<T, Error>>) {
    if let Some(Err(_)) = answer {
        cluster.counters.add(Counter::Failed);
    }
}

async fn add(
    cluster: &Arc<Cluster>,
    process: &Process,
    work: &WorkSet<u64>,
    ids: &[u64],
    how: u64,
    cancel: Cancel,
) {
    let items: Vec<Item<u64>> = ids
        .iter()
        .map(|id| {
            let item = Item::new(id.to_string(), *id).priority(i8::try_from(how % 3).unwrap_or(0));
            if how < 8 { item.after(Duration::from_millis(how * 300)) } else { item }
        })
        .collect();
    let Some(answer) = run_or_drop(cluster, cancel, work.add_all(items)).await else { return };
    let Ok(added) = answer else { return cluster.counters.add(Counter::Failed) };
    for (id, added) in ids.iter().zip(added) {
        let answer = if added.is_new() { Addition::New } else { Addition::Known };
        cluster.world.note(*id << 1 | u64::from(added.is_new()));
        cluster.recorder.event(process, Event::Added { item: name(*id), answer });
    }
}

// Workers

/// Works on the claims of a stream, several at a time if the batch size allows it.
async fn follow_stream(cluster: &Arc<Cluster>, process: &Process, work: &WorkSet<u64>, options: Options) {
    let mut claims = work.stream(options.batch);
    loop {
        let call = cluster.recorder.asked(process, Recipe::Claim, SET);
        let cancel = draw_cancel(cluster);
        match run_or_drop(cluster, cancel, claims.next()).await {
            Some(Ok(claim)) => {
                let handler = Handler::new(cluster, process, options);
                if let Some(number) = handler.record(call, &claim) {
                    let work = async move { handler.work_on(claim, number).await };
                    // The stream may deliver further claims meanwhile.
                    cluster.spawn(process, work);
                }
            }
            Some(Err(_)) => failed(cluster, process, call).await,
            None => cluster.recorder.gave_up(process, call, "dropped"),
        }
    }
}

/// Claims some items, works on them in sequence, and repeats.
async fn claim_in_turn(cluster: &Arc<Cluster>, process: &Process, work: &WorkSet<u64>, options: Options) {
    let start = cluster.recorder.start();
    loop {
        let (think, waits) = cluster.world.draw(|random| (random.between(1, 400), random.chance(600)));
        cluster.world.sleep(Duration::from_millis(think)).await;
        let waits = waits || !cluster.goes_on(start);
        let call = cluster.recorder.asked(process, Recipe::Claim, SET);
        let claimed =
            async { if waits { work.next(options.batch).await } else { work.claim(options.batch).await } };
        match run_or_drop(cluster, draw_cancel(cluster), claimed).await {
            Some(Ok(claims)) => {
                let handler = Handler::new(cluster, process, options);
                handler.work_on_all(work, call, claims).await;
            }
            Some(Err(_)) => failed(cluster, process, call).await,
            None => cluster.recorder.gave_up(process, call, "dropped"),
        }
    }
}

/// No call is cancelled once the faults have ended, so the run shows whether each waiter is served.
fn draw_cancel(cluster: &Cluster) -> Cancel {
    if cluster.is_healed() {
        return Cancel::Never;
    }
    cluster.world.draw(|random| Cancel::draw(random, cluster.plan.drop_calls, Duration::from_millis(500)))
}

async fn failed(cluster: &Cluster, process: &Process, call: u64) {
    cluster.counters.add(Counter::Failed);
    cluster.recorder.gave_up(process, call, "failed");
    cluster.world.sleep(Duration::from_millis(100)).await;
}

/// How many times a worker attempts a completion that fails without effect.
const TRIES: usize = 3;

/// A claim that came from a stream or from a single call.
trait Work: Deref<Target = Claim<u64>> {
    fn take(self) -> Claim<u64>;
}

/// A claim that came from a single call.
struct Listed(Claim<u64>);

impl Deref for Listed {
    type Target = Claim<u64>;

    fn deref(&self) -> &Claim<u64> {
        &self.0
    }
}

impl Work for Listed {
    fn take(self) -> Claim<u64> {
        self.0
    }
}

impl Work for InFlight<u64> {
    fn take(self) -> Claim<u64> {
        self.into_claim()
    }
}

/// Works on the claims of one process: in time, too long or not at all. Then it settles or drops
/// them.
#[derive(Clone, Debug)]
struct Handler {
    cluster: Arc<Cluster>,
    process: Process,
    options: Options,
}

impl Handler {
    fn new(cluster: &Arc<Cluster>, process: &Process, options: Options) -> Self {
        Self { cluster: Arc::clone(cluster), process: process.clone(), options }
    }

    /// Records that `call` received a claim. Returns `None` if the claim was lost before it
    /// arrived.
    fn record(&self, call: u64, claim: &Claim<u64>) -> Option<u64> {
        let (cluster, process) = (&self.cluster, &self.process);
        let name = history_name(claim.id()).filter(|_| claim.is_valid());
        let Some(name) = name else {
            cluster.recorder.gave_up(process, call, "lost on the way");
            return None;
        };
        if claim.id() != claim.item().to_string() {
            cluster.recorder.violation(format!(
                "payload: item {:?} has the wrong payload {}",
                claim.id(),
                claim.item()
            ));
        }
        let number = cluster.recorder.granted(process, call, Recipe::Claim, name, claim);
        cluster.recorder.attempt(process, number, claim.attempt().into());
        events::notice_loss(cluster, process, number, claim.grant());
        Some(number)
    }

    /// Works on claims one after the other, or completes them together.
    async fn work_on_all(&self, work: &WorkSet<u64>, call: u64, claims: Vec<Claim<u64>>) {
        let (cluster, process) = (&self.cluster, &self.process);
        if claims.is_empty() {
            return cluster.recorder.gave_up(process, call, "nothing");
        }
        let mut call = Some(call);
        let mut begun = Vec::new();
        for claim in claims {
            let call = call.take().unwrap_or_else(|| cluster.recorder.asked(process, Recipe::Claim, SET));
            begun.extend(self.record(call, &claim).map(|number| (number, claim)));
        }
        if cluster.world.draw(|random| random.chance(250)) {
            return self.complete_together(work, &begun).await;
        }
        for (number, claim) in begun {
            self.work_on(Listed(claim), number).await;
        }
    }

    /// Works on an item, and then ends the claim in a random way.
    async fn work_on(&self, claim: impl Work, number: u64) {
        let cluster = &self.cluster;
        let (acts, hangs, is_careless) =
            cluster.world.draw(|random| (random.below(3), random.chance(40), random.chance(300)));
        for _ in 0..acts {
            let is_lost = self.is_lost_after(&claim, cluster.pause()).await;
            if is_lost && !is_careless {
                break;
            }
            let name = history_name(claim.id()).unwrap_or(SET);
            if !cluster.recorder.wrote(name, claim.token()) {
                cluster.counters.add(Counter::StaleWrite);
            }
            self.extend(&claim, number).await;
        }
        if hangs && !cluster.is_healed() {
            // Hang until the claim is lost, but at most for two ttls.
            self.is_lost_after(&claim, cluster.plan.ttl * 2).await;
        }
        if !claim.is_valid() {
            cluster.counters.add(Counter::LostWhileHeld);
        }
        self.end(claim, number).await;
    }

    async fn is_lost_after(&self, claim: &Claim<u64>, span: Duration) -> bool {
        tokio::select! {
            biased;
            _ = claim.lost() => true,
            () = self.cluster.world.sleep(span) => false,
        }
    }

    /// Sometimes asks for more time: often if claims have a deadline, and rarely if not.
    async fn extend(&self, claim: &Claim<u64>, number: u64) {
        let (cluster, options) = (&self.cluster, self.options);
        let often = if options.deadline.is_some() { 600 } else { 100 };
        let (wants, cancel) = cluster.world.draw(|random| (random.chance(often), self.draw_cancel(random)));
        if !wants {
            return;
        }
        let span = options.deadline.unwrap_or(cluster.plan.ttl);
        let extended = async { [claim.extend(span).await] };
        self.settle([number], Verdict::Extend, cancel, extended).await;
    }

    async fn end(&self, claim: impl Work, number: u64) {
        let cluster = &self.cluster;
        let (how, cancel) = cluster.world.draw(|random| (random.below(20), self.draw_cancel(random)));
        let completes_below = if self.options.has_backlog && !cluster.is_healed() { 2 } else { 13 };
        match how {
            _ if how < completes_below => self.complete(&claim, number, cancel).await,
            13 | 14 => {
                self.let_go(number);
                let failing = async { [claim.take().fail("not now").await] };
                self.settle([number], Verdict::Fail, cancel, failing).await;
            }
            15 => {
                self.let_go(number);
                let burying = async { [claim.take().bury("never").await] };
                self.settle([number], Verdict::Bury, cancel, burying).await;
            }
            0..=12 | 16 | 17 => {
                self.let_go(number);
                let releasing = async { [claim.take().release().await] };
                self.settle([number], Verdict::Release, cancel, releasing).await;
            }
            _ => {
                self.let_go(number);
                drop(claim);
            }
        }
    }

    /// Completes an item, and retries if that fails without effect. The stored result is the token,
    /// which identifies the claim.
    async fn complete(&self, claim: &Claim<u64>, number: u64, cancel: Cancel) {
        self.let_go(number);
        let (token, next) = (claim.token().as_u64(), self.successors(claim));
        self.cluster.items.expect_successors(claim.id(), token, &next);
        for _ in 0..TRIES {
            let next = next.iter().map(|id| Item::new(id.to_string(), *id));
            let completed = async { [claim.complete_and_add(&token, next).await] };
            let answer = self.settle([number], Verdict::Complete, cancel, completed).await;
            if answer != Some(Settlement::Failed) {
                return;
            }
            self.cluster.world.sleep(self.cluster.pause()).await;
        }
    }

    /// The ids that a completion adds. Chains end with the faults, so that the work-set drains.
    fn successors(&self, claim: &Claim<u64>) -> Vec<u64> {
        let has_any = self.options.has_chains && !self.cluster.is_healed();
        let count = if has_any { claim.token().as_u64() % 4 } else { 0 };
        (1..=count).map(|step| (claim.item() + step) % NAMES.len() as u64).collect()
    }

    async fn complete_together(&self, work: &WorkSet<u64>, begun: &[(u64, Claim<u64>)]) {
        let cluster = &self.cluster;
        cluster.world.sleep(cluster.pause()).await;
        begun.iter().for_each(|(number, _)| self.let_go(*number));
        let cancel = cluster.world.draw(|random| self.draw_cancel(random));
        let numbers: Vec<u64> = begun.iter().map(|(number, _)| *number).collect();
        let completed = work.complete_all(begun.iter().map(|(_, claim)| (claim, claim.token().as_u64())));
        self.settle(numbers, Verdict::Complete, cancel, completed).await;
    }

    /// Records that this process has stopped working on the claim.
    fn let_go(&self, number: u64) {
        self.cluster.recorder.ended(number, EndReason::Released);
    }

    fn draw_cancel(&self, random: &mut Random) -> Cancel {
        Cancel::draw(random, self.cluster.plan.drop_calls, Duration::from_millis(50))
    }

    /// Settles or extends claims, and records the answers. Returns the last answer, or `None` if
    /// the call was cancelled.
    async fn settle<N, A>(
        &self,
        numbers: N,
        verdict: Verdict,
        cancel: Cancel,
        asked: impl Future<Output = A>,
    ) -> Option<Settlement>
    where
        N: IntoIterator<Item = u64>,
        A: IntoIterator<Item = Result<Settled, Error>>,
    {
        let (cluster, process) = (&self.cluster, &self.process);
        let questions: Vec<_> =
            numbers.into_iter().map(|number| cluster.recorder.settling(process, number, verdict)).collect();
        let answers = run_or_drop(cluster, cancel, asked).await?;
        let mut last = None;
        for (question, answer) in questions.into_iter().zip(answers) {
            let answer = to_settlement(answer);
            if matches!(answer, Settlement::Stale | Settlement::Done { .. }) {
                cluster.counters.add(Counter::StaleClaim);
            }
            cluster.recorder.settled(process, question, answer);
            last = Some(answer);
        }
        last
    }
}

fn to_settlement(answer: Result<Settled, Error>) -> Settlement {
    match answer {
        Ok(Settled::Applied) => Settlement::Applied,
        Ok(Settled::AlreadyDone(result)) => Settlement::Done { token: result.decode().unwrap_or(0) },
        Ok(_) => Settlement::Stale,
        Err(error) if error.effect() == Effect::NotApplied => Settlement::Failed,
        Err(_) => Settlement::Unknown,
    }
}
