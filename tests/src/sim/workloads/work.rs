//! A work-set under simulation: nodes add, claim, work and settle, early, late and too late. Beside that they want slots, of which there are fewer than nodes.

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use ha_core::work_set::{Claim, InFlight, Item, Retention, Retry, Settled, WorkSet};
use ha_core::{Coordinator, Effect, Error};

use super::cancel::{Fate, suffer};
use super::slots;
use crate::history::{Addition, EndReason, Event, Recipe, Settlement, Verdict};
use crate::random::Random;
use crate::sim::counters::Counter;
use crate::sim::plan::Plan;
use crate::sim::recorder::events;
use crate::sim::recorder::items::SET;
use crate::sim::world::cluster::{Cluster, Life, Program};

/// The items, as the history calls them: few, so that they are added again and again.
const THINGS: [&str; 8] = ["jobs/0", "jobs/1", "jobs/2", "jobs/3", "jobs/4", "jobs/5", "jobs/6", "jobs/7"];

/// What the nodes of a run want of the work-set: the same on all of them.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Manner {
    retention: Retention,
    /// How long a claim may take, if there is a limit.
    pub(crate) deadline: Option<Duration>,
    /// How many items are claimed at once.
    batch: usize,
    /// Whether the queue is kept from running empty: few callers, which give most items back.
    pub(crate) has_backlog: bool,
}

impl Manner {
    /// Drawn from the plan, which is the same for all nodes of a run.
    pub(crate) fn of(plan: &Plan) -> Self {
        let draw = plan.ttl.subsec_nanos() as usize / 1_000_000 + plan.drop_calls as usize;
        let (few, has_backlog) = (draw.is_multiple_of(5), draw % 7 == 3);
        let time = [Duration::from_secs(3), Duration::from_secs(10), Duration::from_secs(3_600)][draw % 3];
        Self {
            retention: retention(time, if few { 3 } else { 1_000_000 }),
            deadline: draw.is_multiple_of(4).then(|| plan.ttl / 2),
            batch: if has_backlog { 1 } else { 1 + draw % 4 },
            has_backlog,
        }
    }

    /// How long it is remembered for sure that an item is done.
    pub(crate) fn remembered(self) -> Duration {
        if self.retention.count < THINGS.len() as u64 { Duration::ZERO } else { self.retention.time }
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
pub(crate) fn thing(id: &str) -> Option<&'static str> {
    THINGS.into_iter().find(|thing| thing.split_once('/').is_some_and(|(_, of)| of == id))
}

/// The program of every node.
#[must_use]
pub(crate) fn program() -> Program {
    Arc::new(|cluster, life| Box::pin(run(cluster, life)))
}

async fn run(cluster: Arc<Cluster>, life: Life) {
    let coordinator = cluster.connect(&life).await;
    events::follow(&cluster, &life, coordinator.events());
    let manner = Manner::of(&cluster.plan);
    let work = match coordinator.work_set::<u64>(SET) {
        Ok(work) => manner.apply(work),
        Err(error) => return cluster.recorder.mistake(error.to_string()),
    };
    cluster.spawn(&life, feed(Arc::clone(&cluster), life.clone(), work.clone()));
    cluster.spawn(&life, slots::want(Arc::clone(&cluster), life.clone(), coordinator.clone()));
    for caller in 0..if manner.has_backlog { 1 } else { cluster.plan.callers } {
        let (cluster_, life_, work) = (Arc::clone(&cluster), life.clone(), work.clone());
        cluster.spawn(&life, async move {
            match caller {
                0 => follow_stream(&cluster_, &life_, &work, manner).await,
                _ => claim_in_turn(&cluster_, &life_, &work, manner).await,
            }
        });
    }
    keep(coordinator).await;
}

/// Lives as long as its process.
async fn keep(coordinator: Coordinator) {
    std::future::pending::<()>().await;
    drop(coordinator);
}

// Those who add ---------------------------------------------------------------------------------------------------

/// Adds items, and now and then removes one or gives a dead letter another chance.
async fn feed(cluster: Arc<Cluster>, life: Life, work: WorkSet<u64>) {
    let start = cluster.recorder.start();
    while cluster.goes_on(start) {
        let (think, how, ids, fate) = cluster.world.draw(|random| {
            let fate = Fate::draw(random, cluster.plan.drop_calls, Duration::from_millis(50));
            (random.between(50, 2_500), random.below(20), draw_ids(random), fate)
        });
        cluster.world.sleep(Duration::from_millis(think)).await;
        match how {
            0 => {
                for id in &ids {
                    cluster.recorder.event(&life, Event::Removing { item: name(*id) });
                }
                let ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
                let removed = work.remove(ids.iter().map(String::as_str));
                count(&cluster, suffer(&cluster, fate, removed).await);
            }
            1 | 2 => {
                let ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
                let redriven = work.redrive(ids.iter().map(String::as_str));
                count(&cluster, suffer(&cluster, fate, redriven).await);
            }
            3 => count(&cluster, suffer(&cluster, fate, work.stats()).await),
            how => add(&cluster, &life, &work, &ids, how, fate).await,
        }
    }
}

/// One to four of the items, now and then one of them twice.
fn draw_ids(random: &mut Random) -> Vec<u64> {
    let count = random.between(1, 4);
    (0..count).map(|_| random.below(THINGS.len() as u64)).collect()
}

fn name(id: u64) -> String {
    format!("{SET}/{id}")
}

fn count<T>(cluster: &Cluster, answer: Option<Result<T, Error>>) {
    if let Some(Err(_)) = answer {
        cluster.counters.add(Counter::Failed);
    }
}

async fn add(cluster: &Arc<Cluster>, life: &Life, work: &WorkSet<u64>, ids: &[u64], how: u64, fate: Fate) {
    let items: Vec<Item<u64>> = ids
        .iter()
        .map(|id| {
            let item = Item::new(id.to_string(), *id).priority(i8::try_from(how % 3).unwrap_or(0));
            if how < 8 { item.after(Duration::from_millis(how * 300)) } else { item }
        })
        .collect();
    let Some(answer) = suffer(cluster, fate, work.add_all(items)).await else { return };
    let Ok(added) = answer else { return cluster.counters.add(Counter::Failed) };
    for (id, added) in ids.iter().zip(added) {
        let answer = if added.is_new() { Addition::New } else { Addition::Known };
        cluster.world.note(*id << 1 | u64::from(added.is_new()));
        cluster.recorder.event(life, Event::Added { item: name(*id), answer });
    }
}

// Those who work --------------------------------------------------------------------------------------------------

/// Takes what a stream brings, one or several at a time.
async fn follow_stream(cluster: &Arc<Cluster>, life: &Life, work: &WorkSet<u64>, manner: Manner) {
    let mut claims = work.stream(manner.batch);
    loop {
        let call = cluster.recorder.asked(life, Recipe::Claim, SET);
        let fate = draw_fate(cluster);
        match suffer(cluster, fate, claims.next()).await {
            Some(Ok(claim)) => {
                let handler = Handler::new(cluster, life, manner);
                if let Some(number) = handler.record(call, &claim) {
                    let work = async move { handler.work_on(claim, number).await };
                    // Others of the stream may come meanwhile.
                    cluster.spawn(life, work);
                }
            }
            Some(Err(_)) => failed(cluster, life, call).await,
            None => cluster.recorder.gave_up(life, call, "dropped"),
        }
    }
}

/// Claims some items, works on one after the other, and begins again.
async fn claim_in_turn(cluster: &Arc<Cluster>, life: &Life, work: &WorkSet<u64>, manner: Manner) {
    let start = cluster.recorder.start();
    loop {
        let (think, waits) = cluster.world.draw(|random| (random.between(1, 400), random.chance(600)));
        cluster.world.sleep(Duration::from_millis(think)).await;
        let waits = waits || !cluster.goes_on(start);
        let call = cluster.recorder.asked(life, Recipe::Claim, SET);
        let claimed =
            async { if waits { work.next(manner.batch).await } else { work.claim(manner.batch).await } };
        match suffer(cluster, draw_fate(cluster), claimed).await {
            Some(Ok(claims)) => {
                let handler = Handler::new(cluster, life, manner);
                handler.work_on_all(work, call, claims).await;
            }
            Some(Err(_)) => failed(cluster, life, call).await,
            None => cluster.recorder.gave_up(life, call, "dropped"),
        }
    }
}

/// Once all is healed nobody who waits is dropped: then it shows whether it is served.
fn draw_fate(cluster: &Cluster) -> Fate {
    if cluster.is_healed() {
        return Fate::Lives;
    }
    cluster.world.draw(|random| Fate::draw(random, cluster.plan.drop_calls, Duration::from_millis(500)))
}

async fn failed(cluster: &Cluster, life: &Life, call: u64) {
    cluster.counters.add(Counter::Failed);
    cluster.recorder.gave_up(life, call, "failed");
    cluster.world.sleep(Duration::from_millis(100)).await;
}

/// How often a completion is asked for that was not made.
const TRIES: usize = 3;

/// A claim, of a stream or not.
trait Work: Deref<Target = Claim<u64>> {
    fn take(self) -> Claim<u64>;
}

/// A claim that came in a list.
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

/// Works on what its process has claimed.
#[derive(Clone, Debug)]
struct Handler {
    cluster: Arc<Cluster>,
    life: Life,
    manner: Manner,
}

impl Handler {
    fn new(cluster: &Arc<Cluster>, life: &Life, manner: Manner) -> Self {
        Self { cluster: Arc::clone(cluster), life: life.clone(), manner }
    }

    /// Writes down that `call` got a claim. `None`: it was lost on the way.
    fn record(&self, call: u64, claim: &Claim<u64>) -> Option<u64> {
        let (cluster, life) = (&self.cluster, &self.life);
        let name = thing(claim.id()).filter(|_| claim.is_valid());
        let Some(name) = name else {
            cluster.recorder.gave_up(life, call, "lost on the way");
            return None;
        };
        if claim.id() != claim.item().to_string() {
            cluster.recorder.mistake(format!("payload: item {:?} is {}", claim.id(), claim.item()));
        }
        let number = cluster.recorder.granted(life, call, Recipe::Claim, name, claim);
        cluster.recorder.attempt(life, number, claim.attempt().into());
        events::notice_loss(cluster, life, number, claim.grant());
        Some(number)
    }

    /// Works on claims one after the other, or completes them together.
    async fn work_on_all(&self, work: &WorkSet<u64>, call: u64, claims: Vec<Claim<u64>>) {
        let (cluster, life) = (&self.cluster, &self.life);
        if claims.is_empty() {
            return cluster.recorder.gave_up(life, call, "nothing");
        }
        let mut call = Some(call);
        let mut begun = Vec::new();
        for claim in claims {
            let call = call.take().unwrap_or_else(|| cluster.recorder.asked(life, Recipe::Claim, SET));
            begun.extend(self.record(call, &claim).map(|number| (number, claim)));
        }
        if cluster.world.draw(|random| random.chance(250)) {
            return self.complete_together(work, &begun).await;
        }
        for (number, claim) in begun {
            self.work_on(Listed(claim), number).await;
        }
    }

    /// Works on an item, and ends the claim in one way or another.
    async fn work_on(&self, claim: impl Work, number: u64) {
        let cluster = &self.cluster;
        let (acts, hangs, is_careless) =
            cluster.world.draw(|random| (random.below(3), random.chance(40), random.chance(300)));
        for _ in 0..acts {
            let is_lost = self.is_lost_after(&claim, cluster.pause()).await;
            if is_lost && !is_careless {
                break;
            }
            let name = thing(claim.id()).unwrap_or(SET);
            if !cluster.recorder.wrote(name, claim.token()) {
                cluster.counters.add(Counter::StaleWrite);
            }
            self.extend(&claim, number).await;
        }
        if hangs && !cluster.is_healed() {
            // Until its time is over, its session, or its patience.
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

    /// Asks for more time, where there is a limit, and elsewhere now and then.
    async fn extend(&self, claim: &Claim<u64>, number: u64) {
        let (cluster, manner) = (&self.cluster, self.manner);
        let often = if manner.deadline.is_some() { 600 } else { 100 };
        let (wants, fate) = cluster.world.draw(|random| (random.chance(often), self.fate(random)));
        if !wants {
            return;
        }
        let span = manner.deadline.unwrap_or(cluster.plan.ttl);
        let extended = async { [claim.extend(span).await] };
        self.settle([number], Verdict::Extend, fate, extended).await;
    }

    async fn end(&self, claim: impl Work, number: u64) {
        let cluster = &self.cluster;
        let (how, fate) = cluster.world.draw(|random| (random.below(20), self.fate(random)));
        let completes_below = if self.manner.has_backlog && !cluster.is_healed() { 2 } else { 13 };
        match how {
            _ if how < completes_below => self.complete(&claim, number, fate).await,
            13 | 14 => {
                self.let_go(number);
                let failing = async { [claim.take().fail("not now").await] };
                self.settle([number], Verdict::Fail, fate, failing).await;
            }
            15 => {
                self.let_go(number);
                let burying = async { [claim.take().bury("never").await] };
                self.settle([number], Verdict::Bury, fate, burying).await;
            }
            0..=12 | 16 | 17 => {
                self.let_go(number);
                let releasing = async { [claim.take().release().await] };
                self.settle([number], Verdict::Release, fate, releasing).await;
            }
            _ => {
                self.let_go(number);
                drop(claim);
            }
        }
    }

    /// Completes an item, and tries again where nothing was done. What the result says is which claim it is of.
    async fn complete(&self, claim: &Claim<u64>, number: u64, fate: Fate) {
        self.let_go(number);
        for _ in 0..TRIES {
            let completed = async { [claim.complete(&claim.token().as_u64()).await] };
            let answer = self.settle([number], Verdict::Complete, fate, completed).await;
            if answer != Some(Settlement::Failed) {
                return;
            }
            self.cluster.world.sleep(self.cluster.pause()).await;
        }
    }

    async fn complete_together(&self, work: &WorkSet<u64>, begun: &[(u64, Claim<u64>)]) {
        let cluster = &self.cluster;
        cluster.world.sleep(cluster.pause()).await;
        begun.iter().for_each(|(number, _)| self.let_go(*number));
        let fate = cluster.world.draw(|random| self.fate(random));
        let numbers: Vec<u64> = begun.iter().map(|(number, _)| *number).collect();
        let completed = work.complete_all(begun.iter().map(|(_, claim)| (claim, claim.token().as_u64())));
        self.settle(numbers, Verdict::Complete, fate, completed).await;
    }

    /// From now on nobody works on it here.
    fn let_go(&self, number: u64) {
        self.cluster.recorder.ended(number, EndReason::Released);
    }

    fn fate(&self, random: &mut Random) -> Fate {
        Fate::draw(random, self.cluster.plan.drop_calls, Duration::from_millis(50))
    }

    /// Asks for an end of claims, or for more time, and writes down what is answered. `None`: nobody waited for it.
    async fn settle<N, A>(
        &self,
        numbers: N,
        verdict: Verdict,
        fate: Fate,
        asked: impl Future<Output = A>,
    ) -> Option<Settlement>
    where
        N: IntoIterator<Item = u64>,
        A: IntoIterator<Item = Result<Settled, Error>>,
    {
        let (cluster, life) = (&self.cluster, &self.life);
        let questions: Vec<_> =
            numbers.into_iter().map(|number| cluster.recorder.settling(life, number, verdict)).collect();
        let answers = suffer(cluster, fate, asked).await?;
        let mut last = None;
        for (question, answer) in questions.into_iter().zip(answers) {
            let answer = what_was_said(answer);
            if matches!(answer, Settlement::Stale | Settlement::Done { .. }) {
                cluster.counters.add(Counter::StaleClaim);
            }
            cluster.recorder.settled(life, question, answer);
            last = Some(answer);
        }
        last
    }
}

fn what_was_said(answer: Result<Settled, Error>) -> Settlement {
    match answer {
        Ok(Settled::Applied) => Settlement::Applied,
        Ok(Settled::AlreadyDone(result)) => Settlement::Done { token: result.decode().unwrap_or(0) },
        Ok(_) => Settlement::Stale,
        Err(error) if error.effect() == Effect::NotApplied => Settlement::Failed,
        Err(_) => Settlement::Unknown,
    }
}
