//! Three nodes share some work. The first is sick for a while, and a fourth inspects the problems.
//!
//! Only runs in which partitions restart have further faults, and only F7 holds under those.

mod budget;
mod holders;
mod inspector;
mod items;
mod partitions;
mod scene;
mod truth;
mod wear;

use crate::sim::options::Options;
use crate::sim::rules::Scope;
use crate::sim::workload::Ailment;
use crate::sim::workload::Workload;
use async_trait::async_trait;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ha_core::{Coordinator, Error, Failure};
use tokio::sync::Notify;

use crate::sim::plan::{FaultKind, Plan};
use crate::sim::rules::rules;
use crate::sim::world::cluster::{Cluster, nanos};
use crate::sim::world::objects::ObjectStore;
use scene::{Recipe, Scene, Sickness};
use truth::Truth;

rules! {
    /// Work that healthy nodes could do waits for at most `Scene::patience`, and no item dies.
    F2 WORK_GOES_ON: Alone,
    /// A node that fails everything gets little work, but some, and its share once it has
    /// recovered. Restarts do not change that.
    F3 SICK_NODES_GET_LITTLE: Alone,
    /// If all nodes fail alike, none is throttled.
    F4 EQUALS_ARE_NOT_THROTTLED: Alone,
    /// Work that has waited for `Recipe::stated_time` is a problem, which names the node at fault.
    F5 WAITING_WORK_IS_A_PROBLEM: Alone,
    /// A healthy run has no problem, although names, items and members change all the time.
    F6 HEALTH_IS_NO_PROBLEM: Alone,
    /// Restarts enlarge no record, disturb no other partition, and reports show each token.
    F7 RESTARTS_WEAR_NOTHING: Alone,
    /// Revoked work knows whether its name was removed.
    F8 REMOVALS_ARE_TOLD: Always,
    /// Workers complete items beside short programs that use up the write budget.
    F9 BUDGETS_ARE_SHARED: Alone,
    /// A partition that fails everywhere moves no healthy one, and no problem blames a member.
    F10 BAD_PARTITIONS_BLAME_NOBODY: Alone,
}

/// The name of the recipe that the nodes share.
const NAME: &str = "work";
/// The nodes that work. The next one is the operator.
const WORKERS: usize = 3;
const SAMPLE_EVERY: Duration = Duration::from_millis(200);

/// The state that the nodes of a run share.
struct Sick {
    scene: Scene,
    truth: Mutex<Truth>,
    /// Makes the first node exit.
    gives_up: Notify,
    /// The store of the runs with a write budget.
    objects: Arc<Mutex<ObjectStore>>,
}

type Node = crate::sim::node::Node<Arc<Sick>>;

pub(crate) fn new(options: &Options) -> Arc<dyn Workload> {
    let scene = Scene::of(options.seed());
    Arc::new(Sick {
        scene,
        truth: Mutex::new(Truth::new(scene)),
        gives_up: Notify::new(),
        objects: Arc::default(),
    })
}

#[async_trait]
impl Workload for Sick {
    fn shape(&self, plan: &mut Plan) {
        use FaultKind::{Crash, Cut, Forget, Freeze};
        plan.nodes = WORKERS + 1;
        plan.safety = self.scene.recovers_at();
        plan.leave_one_broken = false;
        plan.uses_old_primary = false;
        plan.has_tiny_entries =
            matches!(self.scene.sickness, Sickness::Restarts { .. } | Sickness::LongProfile);
        plan.declares_tiny_values = plan.has_tiny_entries;
        plan.only(&[Cut, Freeze, Crash, Forget]);
        if !self.scene.has_faults() {
            plan.without_faults();
        }
        if self.scene.sickness == Sickness::UsesUpBudget {
            plan.ttl = Duration::from_secs(4);
        }
    }

    async fn boot(self: Arc<Self>, node: crate::sim::node::Node) {
        node.with(self).run().await;
    }

    fn scope(&self) -> Scope {
        if self.scene.sickness == Sickness::UsesUpBudget { Scope::Always } else { Scope::OneStore }
    }

    fn ailment(&self, node: &crate::sim::node::Node) -> Option<Ailment> {
        match self.scene.sickness {
            _ if !self.scene.is_sick(node.process.index, elapsed(node)) => None,
            Sickness::Slow | Sickness::Hangs(_) => Some(Ailment::Slow),
            sickness => sickness.fails().then_some(Ailment::Fails),
        }
    }

    fn direct(self: Arc<Self>, cluster: &Arc<Cluster>) {
        cluster.start();
        cluster.start_nemesis();
        let start = cluster.recorder.start();
        let mut now = Duration::ZERO;
        while now < self.scene.ends_at() && (cluster.has_guests() || !self.truth().has_violation()) {
            now += SAMPLE_EVERY;
            cluster.run_until(start + nanos(now));
            self.truth().sample(cluster, now);
        }
        for violation in self.truth().finish() {
            cluster.violation(format_args!("{violation} ({:?})", self.scene));
        }
    }
}

impl Sick {
    fn truth(&self) -> MutexGuard<'_, Truth> {
        self.truth.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The true time since the start of the run.
fn elapsed(cluster: &Cluster) -> Duration {
    Duration::from_nanos(cluster.world.now() - cluster.recorder.start())
}

impl Node {
    async fn run(self) {
        let ended =
            if self.process.index == WORKERS { self.operate().await } else { self.come_and_go().await };
        if let Err(error) = ended {
            self.truth().violation(format!("{WORK_GOES_ON}: {} has failed: {error}", self.process.name));
        }
    }

    async fn operate(&self) -> Result<(), Error> {
        let node = self.connect_in_scene().await;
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
            let node = self.connect_in_scene().await;
            let _guests = self.start_guests(&node);
            let mut work = Box::pin(self.work(&node));
            tokio::select! {
                biased;
                ended = &mut work => return ended,
                () = self.until_it_goes() => {}
                () = self.own.gives_up.notified(), if self.process.index == 0 => self.truth().exited(),
            }
            if self.scene().sickness == Sickness::Flaps {
                self.crash(&self.process, Some(self.millis(10, 3_000)));
                return std::future::pending().await;
            }
            tokio::try_join!(biased; node.shutdown(Duration::from_secs(5)), work)?;
            self.rest(10, 3_000).await;
        }
    }

    async fn until_it_goes(&self) {
        loop {
            self.rest(500, 6_000).await;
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
            (_, Sickness::Exits) => self.own_until_failure(node).await,
            (Recipe::Items | Recipe::Trackers, _) => self.handle_items(node).await,
            (Recipe::Names | Recipe::Numbers, _) => self.own_partitions(node).await,
            (Recipe::Job, _) => self.run_job(node).await,
            (Recipe::Election | Recipe::Slot, _) => self.take_turns(node).await,
            (Recipe::Lock, _) => self.take_lock(node).await,
        }
    }

    async fn connect_in_scene(&self) -> Coordinator {
        if self.scene().sickness == Sickness::UsesUpBudget {
            return self.connect_within_budget(&self.process.name).await;
        }
        let ttl = self.plan.ttl * if self.has_other_settings() { 3 } else { 1 };
        self.connect_with(&self.process, |builder| builder.ttl(ttl)).await
    }

    /// One piece of work, which takes this long on a healthy node.
    async fn attempt(&self, span: Duration) -> Result<(), Failure> {
        self.world.note(self.world.now());
        let sickness = if self.is_sick() { self.scene().sickness } else { Sickness::None };
        match sickness {
            Sickness::Fails | Sickness::FailsFew => self.sleep(span / 100).await,
            Sickness::Slow => self.sleep(span * 100).await,
            Sickness::Hangs(_) => self.sleep_until(self.scene().recovers_at()).await,
            Sickness::Crashes => {
                self.crash(&self.process, Some(self.millis(10, 3_000)));
                std::future::pending().await
            }
            _ => self.sleep(span).await,
        }
        if sickness.fails() { Err("connection refused".into()) } else { Ok(()) }
    }

    fn is_sick(&self) -> bool {
        self.scene().is_sick(self.process.index, self.now())
    }

    fn has_other_settings(&self) -> bool {
        self.process.index == 0 && self.scene().sickness == Sickness::OtherSettings
    }

    fn scene(&self) -> Scene {
        self.own.scene
    }

    fn truth(&self) -> MutexGuard<'_, Truth> {
        self.own.truth()
    }

    fn now(&self) -> Duration {
        elapsed(self)
    }

    async fn sleep_until(&self, time: Duration) {
        self.sleep(time.saturating_sub(self.now())).await;
    }
}
