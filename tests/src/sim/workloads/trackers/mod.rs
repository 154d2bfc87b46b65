//! The trackers workload: the nodes poll items that they keep, and change those items.
//!
//! After the faults, the last node begins to work, and the others have to share their items with it.
//! Then the nodes postpone an item each, pause the work-set, and let all items end. [`referee`] lists
//! the invariants.

mod referee;

use std::sync::{Arc, Once};
use std::time::Duration;

use ha_core::work_set::{Failure, InFlight, Item, Retry, WorkSet};
use ha_core::{Coordinator, Error};

use super::cancel::{Cancel, run_or_drop};
use super::workers::stored::Set;
use crate::sim::counters::Counter;
use crate::sim::plan::Plan;
use crate::sim::recorder::events;
use crate::sim::world::cluster::{Cluster, Process, Program, nanos};
use referee::Referee;

const SET: Set = Set { name: "executions", ids: &[] };
/// The pause between two polls after the faults.
const EVERY: Duration = Duration::from_secs(2);
const DEADLINE: Duration = Duration::from_millis(500);

// The steps after the faults, in seconds. A replaced process can live for 15.
const RESTOCK: u64 = 16;
const JOIN: u64 = 18;
/// The guide promises the share within 20 seconds and three intervals.
const SHARED: u64 = JOIN + 20 + 3 * EVERY.as_secs();
const EDIT: u64 = SHARED + 4;
const PAUSE: u64 = EDIT + 3;
const RESUME: u64 = PAUSE + 2;

/// In some runs one worker keeps so many single items that it merges their lists.
pub(crate) fn shape(seed: u64, plan: &mut Plan) {
    (plan.liveness, plan.leave_one_broken) = (Duration::from_secs(RESUME), false);
    if seed % 8 == 5 {
        (plan.nodes, plan.callers) = (2, 1);
    }
}

fn items(cluster: &Cluster) -> u64 {
    if cluster.plan.nodes == 2 { 48 } else { 16 }
}

/// How many items a node may keep. In some runs that is too few for all of them.
fn limit(cluster: &Cluster) -> usize {
    if cluster.plan.ttl.subsec_millis().is_multiple_of(5) { 2 } else { 100 }
}

/// The time of a step.
fn time_of(cluster: &Cluster, step: u64) -> u64 {
    cluster.recorder.start() + nanos(cluster.plan.safety + Duration::from_secs(step))
}

/// The program of every node.
#[must_use]
pub(crate) fn program() -> Program {
    let (notes, first) = (Arc::default(), Once::new());
    Arc::new(move |cluster, process| {
        let referee = Referee::new(Arc::clone(&cluster), Arc::clone(&notes));
        first.call_once(|| referee.start());
        Box::pin(async move {
            let coordinator = cluster.connect(&process).await;
            events::follow(&cluster, &process, coordinator.events());
            let retry = Retry::default().backoff_max(EVERY).consecutive_failures(true).max_abandons(100);
            let work = match coordinator.work_set(SET.name) {
                Ok(work) => work.retry(retry).deadline(DEADLINE).keep(limit(&cluster)),
                Err(error) => return cluster.recorder.violation(error.to_string()),
            };
            let node = Node { cluster, process, referee, work };
            node.spawn(node.clone().track());
            node.change_items().await;
            if let Err(error) = node.take_steps(&coordinator).await {
                node.referee.require(node.process.stop.is_cancelled(), format_args!("T6: {error}"));
            }
        })
    })
}

/// One process of the run.
#[derive(Clone)]
struct Node {
    cluster: Arc<Cluster>,
    process: Process,
    referee: Referee,
    work: WorkSet<u64>,
}

impl Node {
    fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.cluster.spawn(&self.process, task);
    }

    fn below(&self, bound: u64) -> u64 {
        self.cluster.world.draw(|random| random.below(bound))
    }

    fn up_to(&self, millis: u64) -> Duration {
        Duration::from_micros(1 + self.below(millis * 1_000))
    }

    async fn until(&self, step: u64) {
        self.cluster.world.sleep_until(time_of(&self.cluster, step)).await;
    }

    // Workers -------------------------------------------------------------------------------------

    /// Polls items until the shutdown. While faults happen, the worker is dropped now and then.
    async fn track(self) {
        if self.process.index + 1 == self.cluster.plan.nodes {
            self.until(JOIN).await;
        }
        loop {
            let span = self.up_to(60_000);
            let is_in_faults = self.cluster.world.now() + nanos(span) < time_of(&self.cluster, 0);
            let cancel = if is_in_faults { Cancel::After(span) } else { Cancel::Never };
            if run_or_drop(&self.cluster, cancel, Box::pin(self.serve())).await.is_some() {
                return;
            }
        }
    }

    async fn serve(&self) -> Result<(), Error> {
        let handlers = self.cluster.plan.callers;
        if self.process.index % 2 == 1 {
            let mut claims = self.work.stream(handlers);
            loop {
                self.spawn(self.clone().poll_by_hand(claims.next().await?));
            }
        }
        let runner = self.work.run_with(handlers, (), |(), attempt| {
            self.referee.begin(&self.process, attempt.id(), attempt.grant());
            async {
                match self.poll().await {
                    Some(_) if !self.cluster.is_healed() && self.below(30) == 0 => Err("no answer".into()),
                    Some(delay) => Err(Failure::retry_after(delay, "still running")),
                    None => Ok(()),
                }
            }
        });
        runner.await
    }

    /// Unlike a runner, this reports its result even after the deadline.
    async fn poll_by_hand(self, claim: InFlight<u64>) {
        self.referee.begin(&self.process, claim.id(), claim.grant());
        match self.poll().await {
            Some(delay) => drop(claim.retry_after(delay, "still running").await),
            None => drop(claim.complete(&()).await),
        }
    }

    /// Takes some time. Returns the delay of the next poll, or `None` if the execution has ended.
    async fn poll(&self) -> Option<Duration> {
        let world = &self.cluster.world;
        if self.cluster.is_healed() {
            world.sleep(self.up_to(5)).await;
            return self.cluster.goes_on(self.cluster.recorder.start()).then_some(EVERY);
        }
        if self.below(4 * items(&self.cluster)) == 0 {
            world.sleep(DEADLINE + self.up_to(2)).await;
            return Some(Duration::ZERO);
        }
        world.sleep(self.up_to(30)).await;
        (self.below(100) > 0).then(|| self.up_to(3_000))
    }

    // Callers -------------------------------------------------------------------------------------

    /// Makes a call, and sometimes drops it.
    async fn ask<T>(&self, call: impl Future<Output = Result<T, Error>>) {
        let Self { cluster, .. } = self;
        let longest = Duration::from_millis(50);
        let cancel = cluster.world.draw(|random| Cancel::draw(random, cluster.plan.drop_calls / 2, longest));
        if let Some(Err(_)) = run_or_drop(cluster, cancel, Box::pin(call)).await {
            cluster.counters.add(Counter::Failed);
        }
    }

    async fn load(&self) -> Result<(), Error> {
        let all = Vec::from_iter((0..items(&self.cluster)).map(|at| Item::new(format!("e{at}"), 0)));
        self.work.add_all(all).await.map(drop)
    }

    async fn change_items(&self) {
        let work = &self.work;
        self.ask(self.load()).await;
        while !self.cluster.is_healed() {
            let id = format!("e{}", self.below(items(&self.cluster)));
            match self.below(20) {
                0 | 1 => self.ask(work.cancel(&id)).await,
                2 | 3 => self.ask(work.remove([id.as_str()])).await,
                4..=6 => self.ask(self.load()).await,
                7..=10 => self.ask(work.postpone(&id, self.up_to(500))).await,
                11 => self.ask(work.set_max_running(Some(3))).await,
                12..=15 => self.ask(work.set_max_running(None)).await,
                _ => self.ask(work.replace(Item::new(id, self.cluster.recorder.number()))).await,
            }
            self.cluster.world.sleep(self.up_to(5_000)).await;
        }
    }

    async fn take_steps(&self, coordinator: &Coordinator) -> Result<(), Error> {
        self.until(RESTOCK).await;
        self.work.set_max_running(None).await?;
        self.load().await?;
        self.referee.note_worker();
        self.until(EDIT).await;
        let id = format!("e{}", self.process.index);
        if self.work.get(&id).await?.is_some_and(|item| item.is_kept()) {
            let postponed = self.work.postpone(&id, EVERY).await?;
            self.referee.require(postponed.is_applied(), format_args!("T6: {id} is {postponed:?}"));
        }
        self.until(PAUSE).await;
        drop(coordinator.steer().pause(SET.name).await?);
        self.until(RESUME).await;
        coordinator.steer().resume(SET.name).await.map(drop)
    }
}
