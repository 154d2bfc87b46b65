//! Three nodes share some work. The first is sick for a while, and a fourth inspects the problems.
//!
//! | id | invariant |
//! |---|---|
//! | F1 | a partition has one valid grant at a time, and its tokens grow |
//! | F2 | work that healthy nodes could do waits for at most [`Scene::patience`], and no item dies |
//! | F3 | a node that fails everything gets little work, but some, and its share once it has recovered |
//! | F4 | if all nodes fail alike, none is throttled |
//! | F5 | work that has waited for [`Recipe::stated_time`] is a problem, which names the node at fault |
//! | F6 | a healthy run has no problem, although names, items and members change all the time |
//! | F7 | restarts enlarge no record, disturb no other partition, and reports show each token |
//! | F8 | revoked work knows whether its name was removed |
//! | F9 | workers complete items beside short programs that use up the write budget |
//!
//! Only runs in which partitions restart have further faults, and only F1 and F7 hold under those.

mod budget;
mod holders;
mod inspector;
mod items;
mod partitions;
mod scene;
mod truth;
mod wear;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ha_core::{Coordinator, Error, Failure};

use crate::sim::plan::{FaultKind, Plan};
use crate::sim::world::cluster::{Cluster, Process, Program, nanos};
use crate::sim::world::network::Conditions;
use crate::sim::world::objects::ObjectStore;
use scene::{Recipe, Scene, Sickness};
use truth::Truth;

/// The name of the recipe that the nodes share.
const NAME: &str = "work";
/// The nodes that work. The next one is the operator.
const WORKERS: usize = 3;
const SAMPLE_EVERY: Duration = Duration::from_millis(200);

/// The state that the nodes of a run share.
pub(crate) struct Sick {
    scene: Scene,
    truth: Mutex<Truth>,
    /// The store of the runs with a write budget.
    objects: Arc<Mutex<ObjectStore>>,
}

impl Sick {
    pub(crate) fn new(seed: u64) -> Arc<Self> {
        let scene = Scene::of(seed);
        Arc::new(Self { scene, truth: Mutex::new(Truth::new(scene)), objects: Arc::default() })
    }

    pub(crate) fn shape(&self, plan: &mut Plan) {
        use FaultKind::{Crash, Cut, Forget, Freeze};
        plan.nodes = WORKERS + 1;
        plan.safety = self.scene.recovers_at();
        plan.leave_one_broken = false;
        plan.uses_old_primary = false;
        plan.has_tiny_entries =
            matches!(self.scene.sickness, Sickness::Restarts { .. } | Sickness::LongProfile);
        plan.declares_tiny_values = plan.has_tiny_entries;
        plan.faults.retain(|(fault, _)| [Cut, Freeze, Crash, Forget].contains(fault));
        if !self.scene.has_faults() {
            plan.faults.clear();
            plan.conditions = Conditions { fast_max: plan.conditions.fast_max, ..Conditions::ideal() };
        }
        if self.scene.sickness == Sickness::UsesUpBudget {
            plan.ttl = Duration::from_secs(4);
        }
    }

    pub(crate) fn program(self: &Arc<Self>) -> Program {
        let sick = Arc::clone(self);
        Arc::new(move |cluster, process| Box::pin(Node { sick: Arc::clone(&sick), cluster, process }.run()))
    }

    fn truth(&self) -> MutexGuard<'_, Truth> {
        self.truth.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn run(&self, cluster: &Arc<Cluster>) {
        cluster.start();
        cluster.start_nemesis();
        let start = cluster.recorder.start();
        let mut now = Duration::ZERO;
        while now < self.scene.ends_at() && !self.truth().has_violation() {
            now += SAMPLE_EVERY;
            cluster.world.run_until(start + nanos(now));
            self.truth().sample(cluster, now);
        }
        for violation in self.truth().finish() {
            cluster.recorder.violation(format!("{violation} ({:?})", self.scene));
        }
    }
}

/// One process of the run.
#[derive(Clone)]
struct Node {
    sick: Arc<Sick>,
    cluster: Arc<Cluster>,
    process: Process,
}

impl Node {
    async fn run(self) {
        let ended =
            if self.process.index == WORKERS { self.operate().await } else { self.come_and_go().await };
        if let Err(error) = ended {
            self.truth().violation(format!("F2: {} has failed: {error}", self.process.name));
        }
    }

    async fn operate(&self) -> Result<(), Error> {
        let node = self.connect().await;
        let change = async {
            match (self.scene().recipe, self.scene().sickness) {
                (_, Sickness::UsesUpBudget) => self.use_up_budget(&node).await,
                (_, Sickness::Restarts { .. }) => self.watch_records(&node).await,
                (Recipe::Items | Recipe::Trackers, _) => self.add_items(&node).await,
                (Recipe::Names, _) => self.change_names(&node).await,
                _ => Ok(()),
            }
        };
        tokio::try_join!(biased; change, self.judge_problems(&node)).map(drop)
    }

    /// Does the work. A node that flaps crashes every few seconds, and one of a healthy run restarts.
    async fn come_and_go(&self) -> Result<(), Error> {
        loop {
            let node = self.connect().await;
            let mut work = Box::pin(self.work(&node));
            tokio::select! {
                biased;
                ended = &mut work => return ended,
                () = self.until_it_goes() => {}
            }
            if self.scene().sickness == Sickness::Flaps {
                self.cluster.crash(&self.process, Some(self.between(10, 3_000)));
                return std::future::pending().await;
            }
            tokio::try_join!(biased; node.shutdown(Duration::from_secs(5)), work)?;
            self.sleep(self.between(10, 3_000)).await;
        }
    }

    async fn until_it_goes(&self) {
        loop {
            self.sleep(self.between(500, 6_000)).await;
            if self.is_sick() && matches!(self.scene().sickness, Sickness::Flaps | Sickness::None) {
                return;
            }
        }
    }

    async fn work(&self, node: &Coordinator) -> Result<(), Error> {
        match (self.scene().recipe, self.scene().sickness) {
            (_, Sickness::UsesUpBudget) => {
                tokio::try_join!(biased; self.own_partitions(node), self.work_within_budget(node)).map(drop)
            }
            (_, Sickness::Restarts { .. }) => self.restart_partitions(node).await,
            (Recipe::Items | Recipe::Trackers, _) => self.handle_items(node).await,
            (Recipe::Names | Recipe::Numbers, _) => self.own_partitions(node).await,
            (Recipe::Job, _) => self.run_job(node).await,
            (Recipe::Election | Recipe::Slot, _) => self.take_turns(node).await,
            (Recipe::Lock, _) => self.take_lock(node).await,
        }
    }

    async fn connect(&self) -> Coordinator {
        if self.scene().sickness == Sickness::UsesUpBudget {
            return self.connect_within_budget(&self.process.name).await;
        }
        let ttl = self.cluster.plan.ttl * if self.has_other_settings() { 3 } else { 1 };
        self.cluster.connect_with(&self.process, |builder| builder.ttl(ttl)).await
    }

    /// One piece of work, which takes this long on a healthy node.
    async fn attempt(&self, span: Duration) -> Result<(), Failure> {
        self.cluster.world.note(self.cluster.world.now());
        let sickness = if self.is_sick() { self.scene().sickness } else { Sickness::None };
        match sickness {
            Sickness::Fails | Sickness::FailsFew => self.sleep(span / 100).await,
            Sickness::Slow => self.sleep(span * 100).await,
            Sickness::Hangs(_) => self.sleep_until(self.scene().recovers_at()).await,
            _ => self.sleep(span).await,
        }
        if sickness.fails() { Err("connection refused".into()) } else { Ok(()) }
    }

    fn is_sick(&self) -> bool {
        let is_meant = self.process.index == 0 || self.scene().sickness == Sickness::AllFail;
        is_meant && (Scene::SICK_AT..self.scene().recovers_at()).contains(&self.now())
    }

    fn has_other_settings(&self) -> bool {
        self.process.index == 0 && self.scene().sickness == Sickness::OtherSettings
    }

    fn scene(&self) -> Scene {
        self.sick.scene
    }

    fn truth(&self) -> MutexGuard<'_, Truth> {
        self.sick.truth()
    }

    /// The true time since the start of the run.
    fn now(&self) -> Duration {
        Duration::from_nanos(self.cluster.world.now() - self.cluster.recorder.start())
    }

    fn below(&self, bound: usize) -> usize {
        self.cluster.world.draw(|random| random.below(bound as u64)) as usize
    }

    /// A random time in this range of milliseconds.
    fn between(&self, least: u64, most: u64) -> Duration {
        Duration::from_millis(self.cluster.world.draw(|random| random.between(least, most)))
    }

    async fn sleep(&self, span: Duration) {
        self.cluster.world.sleep(span).await;
    }

    async fn sleep_until(&self, time: Duration) {
        self.sleep(time.saturating_sub(self.now())).await;
    }
}
