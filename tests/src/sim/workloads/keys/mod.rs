//! The keys workload: the nodes add items with a few keys, run them, and change them. In a third of
//! the runs they also process a [`burst`].
//!
//! [`referee`] lists the invariants and checks them during the run. [`stored`] reads the store for
//! it.

mod burst;
mod referee;
mod stored;

use std::sync::{Arc, Once};
use std::time::Duration;

use ha_core::work_set::{Attempt, Failure, Item, OnDeadLetter, Retention, Retry, WorkSet};
use ha_core::{Coordinator, Error};
use tokio::sync::oneshot;

use super::cancel::{Cancel, run_or_drop};
use crate::sim::counters::Counter;
use crate::sim::recorder::events;
use crate::sim::world::cluster::{Cluster, Process, Program};
use burst::Burst;
use referee::Referee;

const NAME: &str = "orders";
const KEYS: [&str; 3] = ["k0", "k1", "k2"];
/// The number of ids: few enough that calls collide, and enough to fill a page of a queue.
const IDS: u64 = 40;

/// The program of every node.
#[must_use]
pub(crate) fn program() -> Program {
    let (notes, burst, first) = (Arc::default(), Arc::<Burst>::default(), Once::new());
    Arc::new(move |cluster, process| {
        let (referee, burst) = (Referee::new(Arc::clone(&cluster), Arc::clone(&notes)), Arc::clone(&burst));
        first.call_once(|| referee.start(Arc::clone(&burst)));
        Box::pin(async move {
            let coordinator = cluster.connect(&process).await;
            events::follow(&cluster, &process, coordinator.events());
            let started = burst.start(&cluster, &process, &coordinator);
            match started.and_then(|()| Node::new(Arc::clone(&cluster), process, referee, &coordinator)) {
                Ok(node) => node.start(),
                Err(error) => cluster.recorder.violation(error.to_string()),
            }
        })
    })
}

/// How a dead letter affects its key in this run.
fn on_dead_letter(cluster: &Cluster) -> OnDeadLetter {
    if cluster.plan.ttl.subsec_millis() % 4 == 1 { OnDeadLetter::Skip } else { OnDeadLetter::Block }
}

/// One process of the run.
#[derive(Clone)]
struct Node {
    cluster: Arc<Cluster>,
    process: Process,
    referee: Referee,
    orders: WorkSet<u64>,
}

impl Node {
    fn new(
        cluster: Arc<Cluster>,
        process: Process,
        referee: Referee,
        coordinator: &Coordinator,
    ) -> Result<Self, Error> {
        let retry = Retry::default().max_failures(2).backoff(Duration::from_millis(200));
        let retention = Retention::default().time(Duration::from_secs(1));
        let orders = coordinator.work_set(NAME)?.retry(retry).retention(retention);
        let orders = orders.prefetch(if cluster.plan.callers == 2 { 2 } else { 0 });
        Ok(Self { cluster, process, referee, orders })
    }

    fn start(&self) {
        self.spawn(self.clone().run());
        self.spawn(self.clone().add_items());
        self.spawn(self.clone().change_items());
    }

    fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.cluster.spawn(&self.process, task);
    }

    fn below(&self, bound: u64) -> u64 {
        self.cluster.world.draw(|random| random.below(bound))
    }

    fn up_to(&self, millis: u64) -> Duration {
        Duration::from_micros(1 + self.below(millis * 1_000))
    }

    fn goes_on(&self) -> bool {
        self.cluster.goes_on(self.cluster.recorder.start())
    }

    /// Sleeps for up to `millis`. Returns whether the workload should continue.
    async fn goes_on_after(&self, millis: u64) -> bool {
        self.cluster.world.sleep(self.up_to(millis)).await;
        self.goes_on()
    }

    /// Makes a call, and sometimes drops it. Returns `None` if it was dropped or has failed.
    async fn ask<T>(&self, call: impl Future<Output = Result<T, Error>>) -> Option<T> {
        let Self { cluster, .. } = self;
        let longest = Duration::from_millis(50);
        let cancel = cluster.world.draw(|random| Cancel::draw(random, cluster.plan.drop_calls / 2, longest));
        let answer = run_or_drop(cluster, cancel, Box::pin(call)).await?;
        answer.inspect_err(|_| cluster.counters.add(Counter::Failed)).ok()
    }

    // Workers -------------------------------------------------------------------------------------

    /// Runs handlers until the shutdown. While faults happen, the runner is dropped now and then.
    async fn run(self) {
        loop {
            let cancel =
                if self.cluster.is_healed() { Cancel::Never } else { Cancel::After(self.up_to(30_000)) };
            let runner =
                self.orders.run_with(self.cluster.plan.callers, (), |(), attempt| self.handle(attempt));
            if run_or_drop(&self.cluster, cancel, runner).await.is_some() {
                return;
            }
        }
    }

    /// Works in a separate task, which continues after a cancellation, as a thread would.
    fn handle(&self, attempt: Attempt<u64>) -> impl Future<Output = Result<(), Failure>> + use<> {
        let (node, (done, is_done)) = (self.clone(), oneshot::channel());
        let (work, guard) = (self.referee.begin(&self.process, &attempt), attempt.key_guard());
        let is_slow = self.below(8) == 0 && !self.cluster.is_healed();
        let takes = self.cluster.world.sleep(if is_slow { self.cluster.pause() } else { self.up_to(150) });
        self.spawn(async move {
            takes.await;
            drop((work, guard));
            done.send(()).unwrap_or_default();
        });
        async move {
            is_done.await?;
            match node.below(24) {
                _ if !node.goes_on() => Ok(()),
                0 | 1 => Err("not now".into()),
                2 => Err(Failure::permanent("never")),
                3 => Err(Failure::retry_after(node.up_to(500), "later")),
                4..=6 => Ok(attempt.add_on_completion([node.item(&node.id())])?),
                _ => Ok(()),
            }
        }
    }

    // Callers -------------------------------------------------------------------------------------

    fn id(&self) -> String {
        format!("o{}", self.below(IDS))
    }

    fn item(&self, id: &str) -> Item<u64> {
        let item = Item::new(id, self.cluster.recorder.number()).key(KEYS[self.below(3) as usize]);
        match self.below(12) {
            0 => item.after(self.up_to(500)),
            1 => item.priority(5),
            _ => item,
        }
    }

    async fn add_items(self) {
        let mut has_keys = false;
        while self.goes_on_after(3_000).await {
            // A rollback can undo the setting, and then adding an item fails.
            if !has_keys && self.ask(self.orders.enable_keys(on_dead_letter(&self.cluster))).await.is_none() {
                continue;
            }
            has_keys = match self.below(40) {
                0 => self.fill_a_page().await,
                1..=12 => self.follow_the_end_of_a_queue().await,
                _ => self.ask(self.orders.add_all([(); 2].map(|()| self.item(&self.id())))).await.is_some(),
            };
        }
    }

    async fn fill_a_page(&self) -> bool {
        let items: Vec<_> = (0..IDS).map(|at| self.item(&format!("o{at}")).key(KEYS[0])).collect();
        self.ask(self.orders.add_all(items)).await.is_some()
    }

    /// Adds an item right after another of its key ends, while a worker advances the queue.
    async fn follow_the_end_of_a_queue(&self) -> bool {
        let (id, key) = (self.id(), KEYS[self.below(3) as usize]);
        self.ask(self.orders.replace(self.item(&id).key(key))).await;
        run_or_drop(&self.cluster, Cancel::After(self.up_to(2_000)), self.orders.wait_for(&id)).await;
        self.ask(self.orders.add_all([self.item(&self.id()).key(key)])).await.is_some()
    }

    async fn change_items(self) {
        let orders = &self.orders;
        while self.goes_on_after(2_000).await {
            // The first item of a queue is the one that runs, or that blocks its key.
            let first = self.referee.first_of(KEYS[self.below(3) as usize]).filter(|_| self.below(4) > 0);
            let id = first.unwrap_or_else(|| self.id());
            match self.below(16) {
                0..=2 => drop(self.ask(orders.cancel(&id)).await),
                3 | 4 => drop(self.ask(orders.remove([id.as_str()])).await),
                5 => drop(self.ask(orders.postpone(&id, self.up_to(500))).await),
                6..=8 => drop(self.ask(orders.replace(self.item(&id))).await),
                9 => drop(self.ask(orders.set_max_running((self.below(3) == 0).then_some(2))).await),
                10 => {
                    let retention = (self.below(2) == 0).then(|| self.up_to(2_000));
                    self.ask(orders.set_dead_retention(retention)).await;
                }
                _ => drop(self.ask(orders.redrive([id.as_str()])).await),
            }
        }
    }
}
