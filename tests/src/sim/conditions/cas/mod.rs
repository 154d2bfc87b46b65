//! The coordinators run on [`ha_core::cas`].
//!
//! The nodes take a lock and append to a document. When the faults have ended, a new short-lived
//! program must be able to finish its work. The seed chooses the [`Trouble`] of the run.

mod director;
mod referee;

use crate::sim::options::Options;
use crate::sim::rules::Scope;
use crate::sim::workload::Workload;
use async_trait::async_trait;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::join_all;
use ha_core::backend::lock;
use ha_core::cas::{CasBackend, CasSettings};
use ha_core::{Coordinator, CoordinatorBuilder, Effect, Error, ErrorKind};

use crate::sim::counters::Counter;
use crate::sim::exceptions::Exception;
use crate::sim::plan::{FaultKind, Plan};
use crate::sim::rules::rules;
use crate::sim::world::cluster::Cluster;
use crate::sim::world::network::Conditions;
use crate::sim::world::objects::{ObjectStore, SimObjects};
use referee::{Log, Referee};

rules! {
    /// A commit is applied once if it is acknowledged, and never if it is refused.
    X3 COMMITS_APPLY_ONCE: Always,
    /// No state exceeds the size that the store accepts.
    X4 STATES_FIT: Always,
    /// After the faults, each live node gets the lock.
    X5 EACH_NODE_IS_SERVED: Alone,
    /// Then a new process connects, leads, inspects and deletes, even if the state is full or all
    /// nodes have died.
    X6 NEWCOMERS_GET_THROUGH: Alone,
    /// Slow writes, brief denials and many nodes cause no grant, call or connection to fail.
    X7 MILD_FAULTS_DO_NO_HARM: Alone,
    /// Under overload every node connects in the end and keeps its grant, even if many die.
    X8 OVERLOAD_COSTS_NO_GRANT: Alone,
}

const LOCK: &str = "deploy";
const VALUES: &str = "values";
const BYTES_MAX: usize = 128 << 10;

/// The token base that some runs set. It is above every revision.
const BASE: u64 = 1 << 52;

/// The fault scenario of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Trouble {
    /// Only node and network faults, and stale watches.
    Network,
    /// In addition, leases are deleted, and the state is deleted or imported from a copy.
    Losses,
    /// The same losses, after an operator has raised the token base.
    LostBase,
    /// In addition, the state is overwritten with a copy, which only running nodes can detect.
    Overwrite,
    /// In addition, a node fills the state with values and locks.
    Full,
    /// Only a webhook that delays each write by 3 s.
    SlowWrites,
    /// Only denials that last for a fifth of the ttl.
    Denials,
    /// Only fifty nodes that start together, on a server that needs 20 ms for a swap.
    Crowd,
    /// A hundred nodes start together, on a server that is slow at everything. Then a third die.
    Overload,
}

impl Trouble {
    fn of(seed: u64) -> Self {
        match seed % 20 {
            0..=3 => Self::Network,
            4..=9 => Self::Losses,
            10 | 11 => Self::LostBase,
            12 | 13 => Self::Overwrite,
            14..=16 => Self::Full,
            17 => Self::SlowWrites,
            18 => Self::Denials,
            _ if seed % 200 == 39 => Self::Overload,
            _ => Self::Crowd,
        }
    }

    /// Whether the nodes must survive this scenario without any failure.
    fn is_mild(self) -> bool {
        matches!(self, Self::SlowWrites | Self::Denials | Self::Crowd | Self::Overload)
    }

    /// The number of nodes in a mild scenario.
    fn nodes(self) -> usize {
        match self {
            Self::Crowd => 50,
            Self::Overload => 100,
            _ => 2,
        }
    }
}

/// The state that the processes of one run share.
#[derive(Debug)]
struct Scene {
    trouble: Trouble,
    store: Arc<Mutex<ObjectStore>>,
    referee: Mutex<Referee>,
}

type Node = crate::sim::node::Node<Arc<Scene>>;

pub(crate) fn new(options: &Options) -> Arc<dyn Workload> {
    Arc::new(Scene { trouble: Trouble::of(options.seed()), store: Arc::default(), referee: Mutex::default() })
}

#[async_trait]
impl Workload for Scene {
    fn shape(&self, plan: &mut Plan) {
        use FaultKind::{Delete, Expire, Forget, Lose, Shorten};
        // The director injects the faults of this store.
        plan.without(&[Delete, Expire, Forget, Lose, Shorten]);
        plan.ttl = plan.ttl.max(Duration::from_secs(2));
        if matches!(self.trouble, Trouble::Crowd | Trouble::Overload) {
            plan.safety = Duration::from_secs(1);
        }
        if self.trouble.is_mild() {
            plan.without_faults();
            plan.conditions = Conditions::ideal();
            plan.ttl = Duration::from_secs(30);
            plan.nodes = self.trouble.nodes();
        }
    }

    async fn boot(self: Arc<Self>, node: crate::sim::node::Node) {
        node.with(self).run().await;
    }

    fn direct(self: Arc<Self>, cluster: &Arc<Cluster>) {
        self.run(cluster);
    }

    fn scope(&self) -> Scope {
        Scope::Always
    }
}

impl Node {
    async fn run(self) {
        let (trouble, index) = (self.own.trouble, self.process.index);
        let node = self.connect_to_objects().await;
        let _guests = self.start_guests(&node);
        self.stop_when_asked(&self.process, node.clone());
        if trouble == Trouble::Crowd {
            self.referee().serve(&self.process);
            return std::future::pending().await;
        }
        if trouble == Trouble::Overload {
            return self.hold_own_lock(&node).await;
        }
        if trouble == Trouble::Full && index == 0 {
            return self.hoard(&node).await;
        }
        if trouble == Trouble::LostBase && self.process.incarnation == 1 {
            self.exceptions.add(Exception::TokenBaseRaised);
            drop(node.raise_token_base(BASE).await);
        }
        // A node that writes notices a lost state at once, so half of the nodes only renew.
        let append = async {
            while index % 2 == 1 && !self.referee().has_served(&self.process) {
                self.append(&node).await;
            }
        };
        let contend = async {
            // After the faults, one grant is enough to show recovery.
            while !self.referee().has_served(&self.process) {
                self.take_lock(&node).await;
            }
        };
        tokio::join!(biased; contend, append);
        std::future::pending::<()>().await;
    }

    /// The settings of a new process.
    fn builder(&self) -> CoordinatorBuilder {
        let mut settings = CasSettings::new("simulated", BYTES_MAX);
        (settings.write_rate, settings.write_burst) = (1 << 20, 4 << 20);
        settings.trusts_first_use = self.own.trouble.is_mild();
        let (cluster, store) = (Arc::clone(&self.cluster), Arc::clone(&self.own.store));
        let objects = SimObjects { cluster, store, link: Arc::clone(&self.process.link) };
        self.cluster.builder(&self.process, Arc::new(CasBackend::new(Arc::new(objects), settings)))
    }

    async fn connect_to_objects(&self) -> Coordinator {
        let mut failures = 0;
        loop {
            match self.builder().connect().await {
                Ok(node) => return node,
                // A kubelet waits that long before it restarts a container.
                Err(_) if self.own.trouble == Trouble::Overload => {
                    self.sleep(Duration::from_secs(10) * 2_u32.pow(failures.min(3))).await;
                }
                Err(error) => self.failed(&error).await,
            }
            failures += 1;
        }
    }

    async fn take_lock(&self, node: &Coordinator) {
        let guard = match async { node.mutex(LOCK)?.acquire().await }.await {
            Ok(guard) => guard,
            Err(error) => return self.failed(&error).await,
        };
        if guard.is_valid() && self.is_healed() {
            self.referee().serve(&self.process);
        }
        self.sleep(self.up_to(if self.is_healed() { Duration::from_millis(50) } else { self.plan.hold * 2 }))
            .await;
        if !guard.is_valid() {
            self.counters.add(Counter::LostWhileHeld);
            self.harmed("has lost the lock");
        }
        drop(guard.release().await);
        self.rest(0, 1_000).await;
    }

    /// Checks X8.
    async fn hold_own_lock(&self, node: &Coordinator) {
        let guard = loop {
            match async { node.mutex(node.node())?.acquire().await }.await {
                Ok(guard) => break guard,
                Err(error) => self.failed(&error).await,
            }
        };
        self.referee().serve(&self.process);
        guard.lost().await;
        self.violation(format_args!("{OVERLOAD_COSTS_NO_GRANT}: {} has lost its lock", self.process.name));
    }

    async fn append(&self, node: &Coordinator) {
        let call = self.referee().begin_append();
        let add = |log: Option<Log>| self.referee().append(&self.cluster, &call, log.unwrap_or_default());
        match async { node.store().documents(VALUES)?.modify("log", add).await }.await {
            Ok(stored) => self.referee().acknowledged(&self.cluster, &call, stored.value()),
            Err(error) => {
                if error.effect() == Effect::NotApplied {
                    self.referee().refused(&call);
                }
                self.failed(&error).await;
            }
        }
        self.rest(0, 1_000).await;
    }

    /// Fills the state with values and then with locks, and refills it whenever they are lost.
    async fn hoard(&self, node: &Coordinator) {
        let (mut held, mut number) = (Vec::new(), 0);
        loop {
            for name in (0..7).map(|it| format!("value-{it}")) {
                drop(
                    async { node.store().documents(VALUES)?.create(&name, &"x".repeat(16_000)).await }.await,
                );
            }
            let mut is_full = false;
            for bytes in [900, 0] {
                let note = "x".repeat(bytes);
                let take =
                    async |number: u32| node.mutex(&number.to_string())?.note(&note)?.try_acquire().await;
                let mut refusal = None;
                while refusal.is_none() {
                    number += 10;
                    let (taken, refusals): (Vec<_>, Vec<_>) =
                        join_all((number..number + 10).map(take)).await.into_iter().partition(Result::is_ok);
                    held.extend(taken.into_iter().flatten().flatten());
                    refusal = refusals.into_iter().find_map(Result::err);
                    self.rest(0, 10).await;
                }
                is_full = refusal.is_some_and(|refusal| refusal.kind() == ErrorKind::TooLarge);
            }
            if is_full {
                self.counters.add(Counter::StateFilled);
            }
            self.rest(0, 4_000).await;
            held.retain(|guard| guard.is_valid());
        }
    }

    async fn failed(&self, error: &Error) {
        self.harmed(&format!("got an error: {error}"));
        self.rest(0, 400).await;
    }

    fn harmed(&self, how: &str) {
        if self.own.trouble.is_mild() && self.own.trouble != Trouble::Overload {
            self.violation(format_args!("{MILD_FAULTS_DO_NO_HARM}: {} {how}", self.process.name));
        }
    }

    fn referee(&self) -> std::sync::MutexGuard<'_, Referee> {
        lock(&self.own.referee)
    }
}
