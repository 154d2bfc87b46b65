//! The cluster of a run: it starts the processes, connects them to the store, and runs the phases.

use std::collections::BTreeMap;
use std::fmt::Arguments;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::FutureExt;
use ha_core::backend::lock;
use ha_core::spi::{Backend, Collection, Entry, SessionId};
use ha_core::{Coordinator, CoordinatorBuilder, Event, Events, Grant};
use tokio_util::sync::CancellationToken;

use super::executor::{NodeId, World};
use super::network::{Link, Network};
use super::node::{Clock, SimRuntime};
use super::processes::{Ended, ProcessTable};
use super::store::client::SimBackend;
use super::store::limits::Limits;
use super::store::server::Server;
use crate::history::Key;
use crate::sim::conditions::crashes;
use crate::sim::counters::{Counter, Counters};
use crate::sim::defects::Defect;
use crate::sim::exceptions::{Exceptions, Withdrawals};
use crate::sim::grants::Grants;
use crate::sim::node::Node;
use crate::sim::plan::{FaultKind, Plan};
use crate::sim::recorder::Recorder;
use crate::sim::recorder::items::Items;
use crate::sim::recorder::steps::Steps;
use crate::sim::rules::{NOTHING_IS_LEFT, Scope};
use crate::sim::workload::{Collections, Workload};

/// The namespace of every run.
pub(crate) const NAMESPACE: &str = "sim";

/// How often the judge looks for grants that were lost.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// One process of a node, from its start to its end.
#[derive(Clone, Debug)]
pub(crate) struct Process {
    /// The position of its node among the nodes.
    pub(crate) index: usize,
    /// The stable name of its node.
    pub(crate) name: String,
    /// The number of the process among those of its node, from 1.
    pub(crate) incarnation: u64,
    pub(crate) runtime: Arc<SimRuntime>,
    pub(crate) node: NodeId,
    pub(crate) link: Arc<Link>,
    /// Cancelled when the process should shut down cleanly.
    pub(crate) stop: CancellationToken,
    /// If this is set and cancelled, the tasks that were spawned through this value end.
    pub(crate) stay: Option<CancellationToken>,
}

/// Everything that takes part in a run.
pub(crate) struct Cluster {
    /// Time and tasks.
    pub(crate) world: Arc<World>,
    /// The store.
    pub(crate) server: Arc<Server>,
    /// The faults and options of the run.
    pub(crate) plan: Plan,
    pub(crate) counters: Arc<Counters>,
    pub(crate) recorder: Arc<Recorder>,
    pub(crate) network: Arc<Network>,
    pub(crate) grants: Grants,
    pub(crate) exceptions: Exceptions,
    /// The latest process of each node.
    processes: Mutex<Vec<Process>>,
    /// All processes that the run has had.
    all_processes: Mutex<BTreeMap<NodeId, Process>>,
    /// The host, and then its guests.
    workloads: Mutex<Vec<Arc<dyn Workload>>>,
    pub(crate) nemesis: NodeId,
    /// The node that stays broken, if one does.
    pub(crate) broken: Mutex<Option<usize>>,
    /// The processes that have ended.
    pub(crate) ended: Ended,
    /// When a process last crashed.
    pub(super) crashed_at: AtomicU64,
    /// The steps of the assignors of partitions.
    pub(crate) steps: Arc<Steps>,
    /// The items of the work-set, as the store has them.
    pub(crate) items: Arc<Items>,
    /// The collections in which the workload keeps its entries.
    pub(crate) collections: Vec<Collection>,
    /// Whether the clock of a suspended node stops: a planted defect.
    pub(crate) clock_stops: bool,
}

impl std::fmt::Debug for Cluster {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Cluster").field("plan", &self.plan).finish_non_exhaustive()
    }
}

impl Cluster {
    /// Builds the cluster of a run; nothing runs yet.
    #[must_use]
    pub(crate) fn new(
        seed: u64,
        plan: Plan,
        defect: Option<Defect>,
        workloads: Vec<Arc<dyn Workload>>,
    ) -> Arc<Self> {
        let world = World::new(seed);
        let server =
            Server::new(&world, defect.and_then(Defect::of_store), Limits::new(plan.has_tiny_entries));
        let counters = Arc::new(Counters::default());
        let network = Network::new(&world, plan.conditions, &counters);
        let nemesis = world.add_node(Clock::default());
        let recorder = Recorder::new(&world, nemesis, &counters, plan.conditions.delays_nothing());
        let segments = workloads.iter().flat_map(|workload| workload.collections());
        let collections = segments.filter_map(|segments| Collection::parse(segments).ok()).collect();
        if plan.has(FaultKind::Forget) {
            server.memory().faults().record();
        }
        let cluster = Arc::new(Self {
            world,
            server,
            plan,
            counters,
            recorder,
            network,
            grants: Grants::default(),
            exceptions: Exceptions::default(),
            processes: Mutex::default(),
            all_processes: Mutex::default(),
            workloads: Mutex::new(workloads),
            nemesis,
            broken: Mutex::default(),
            ended: Ended::default(),
            crashed_at: AtomicU64::new(0),
            steps: Arc::default(),
            items: Arc::default(),
            collections,
            clock_stops: defect == Some(Defect::ClockStopsInSuspend),
        });
        cluster.server.watch_commits(Withdrawals(Arc::clone(&cluster)));
        cluster
    }

    /// Drops all tasks, and all else that refers to the cluster.
    pub(crate) fn dissolve(&self) {
        self.world.end();
        self.grants.clear();
        self.server.forget_observers();
        let _workloads = std::mem::take(&mut *lock(&self.workloads));
    }

    pub(crate) fn workloads(&self) -> Vec<Arc<dyn Workload>> {
        lock(&self.workloads).clone()
    }

    pub(crate) fn has_guests(&self) -> bool {
        lock(&self.workloads).len() > 1
    }

    /// The scope that a rule needs to hold in this run.
    pub(crate) fn scope(&self) -> Scope {
        if self.has_guests() { lock(&self.workloads)[0].scope() } else { Scope::Alone }
    }

    /// Judges a grant of the process whose task is being polled.
    pub(crate) fn judge(&self, kind: &'static str, grant: &Grant) {
        let process = lock(&self.all_processes).get(&self.world.current()).cloned();
        let Some(process) = process else { panic!("{grant:?} is made outside of any process") };
        self.grants.judge(self, process, kind, grant);
    }

    /// Fails the run. The text begins with the rule that is broken.
    pub(crate) fn violation(&self, text: Arguments<'_>) {
        self.recorder.violation(format!("{text}, at {}", self.world.now()));
    }

    pub(crate) fn require(&self, holds: bool, otherwise: Arguments<'_>) {
        if !holds {
            self.violation(otherwise);
        }
    }

    pub(crate) fn count_if(&self, has_happened: bool, counter: Counter) {
        if has_happened {
            self.counters.add(counter);
        }
    }

    /// Starts a task outside of all processes, which no fault hits.
    pub(crate) fn direct(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.world.spawn(self.nemesis, Box::pin(task));
    }

    /// Runs the world until `script` has ended.
    pub(crate) fn run_script(&self, script: impl Future<Output = ()> + Send + 'static) {
        let done = CancellationToken::new();
        let finished = done.clone().drop_guard();
        self.direct(async move {
            script.await;
            drop(finished);
        });
        while !done.is_cancelled() {
            self.run_until(self.world.now() + nanos(LOOK_EVERY));
        }
    }

    /// Runs the world until the true time `end`, while the judge watches.
    pub(crate) fn run_until(&self, end: u64) {
        loop {
            self.world.run_until(end.min(self.world.now() + nanos(LOOK_EVERY)));
            self.grants.look(self);
            if self.world.now() >= end {
                return;
            }
        }
    }

    pub(crate) fn processes(&self) -> std::sync::MutexGuard<'_, Vec<Process>> {
        self.processes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts all nodes.
    pub(crate) fn start(self: &Arc<Self>) {
        for index in 0..self.plan.nodes {
            let process = self.new_process(index, 1);
            self.processes().push(process.clone());
            self.boot(process);
        }
    }

    pub(crate) fn new_process(&self, index: usize, incarnation: u64) -> Process {
        let clock = self.world.draw(|random| Clock {
            offset: Duration::from_millis(
                random.below(u64::try_from(self.plan.clock_offset.as_millis()).unwrap_or(0)),
            ),
            rate_ppm: i64::try_from(random.below(2 * self.plan.clock_rate.unsigned_abs() + 1)).unwrap_or(0)
                - self.plan.clock_rate,
        });
        let node = self.world.add_node(clock);
        let runtime = self.world.runtime(node);
        let process = Process {
            index,
            name: format!("n{index}"),
            incarnation,
            runtime,
            node,
            link: Arc::default(),
            stop: CancellationToken::new(),
            stay: None,
        };
        lock(&self.all_processes).insert(node, process.clone());
        process
    }

    pub(crate) fn boot(self: &Arc<Self>, process: Process) {
        self.recorder.started(&process);
        let host = Arc::clone(&lock(&self.workloads)[0]);
        self.world.spawn(process.node, host.boot(Node::new(self, process)));
    }

    /// Whether the process has ended.
    pub(crate) fn has_crashed(&self, process: &Process) -> bool {
        self.world.is_crashed(process.node)
    }

    /// Starts a task in `process`.
    pub(crate) fn spawn(&self, process: &Process, task: impl Future<Output = ()> + Send + 'static) {
        match process.stay.clone() {
            Some(stay) => self
                .world
                .spawn(process.node, Box::pin(stay.run_until_cancelled_owned(Box::pin(task)).map(drop))),
            None => self.world.spawn(process.node, Box::pin(task)),
        }
    }

    /// The backend through which `process` reaches the store.
    pub(crate) fn backend(self: &Arc<Self>, process: &Process) -> Arc<SimBackend> {
        let (recorder, steps, owner) = (Arc::clone(&self.recorder), Arc::clone(&self.steps), process.clone());
        let opened = Arc::new(move |session: &SessionId| {
            recorder.opened(&owner, session);
            steps.opened(&owner, session);
        });
        let mut backend = SimBackend::new(&self.server, &self.network, &process.link, &self.plan, opened);
        if self.plan.detects_crashes {
            let (cluster, ender) = (Arc::clone(self), process.clone());
            backend.ending = Some(Arc::new(move |session| crashes::on_ending(&cluster, &ender, session)));
        }
        Arc::new(backend)
    }

    /// The settings of a coordinator for `process`.
    pub(crate) fn builder(&self, process: &Process, backend: Arc<dyn Backend>) -> CoordinatorBuilder {
        Coordinator::builder(backend)
            .namespace(NAMESPACE)
            .node(process.name.clone())
            .ttl(self.plan.ttl)
            .runtime(process.runtime.clone())
            .processes(Arc::new(ProcessTable::new(process, &self.plan, &self.ended)))
    }

    /// Connects a coordinator with the settings that `adjust` changes, and retries until that succeeds.
    pub(crate) async fn connect_with(
        self: &Arc<Self>,
        process: &Process,
        adjust: impl Fn(CoordinatorBuilder) -> CoordinatorBuilder,
    ) -> Coordinator {
        let backend = self.backend(process);
        loop {
            let builder = self.builder(process, backend.clone()).connect_timeout(Duration::from_secs(5));
            let builder = if self.plan.detects_crashes { builder.crash_detection() } else { builder };
            match adjust(builder).connect().await {
                Ok(coordinator) => {
                    let living = self.server.memory().faults().sessions(NAMESPACE, &process.name);
                    self.recorder.connected(process, &living);
                    self.stop_when_asked(process, coordinator.clone());
                    self.spawn(
                        process,
                        record_events(Node::new(self, process.clone()), coordinator.events()),
                    );
                    return coordinator;
                }
                Err(_unreachable) => self.world.sleep(Duration::from_millis(200)).await,
            }
        }
    }

    /// Waits for the signal to stop, then shuts the process down cleanly and restarts its node.
    pub(crate) fn stop_when_asked(self: &Arc<Self>, process: &Process, coordinator: Coordinator) {
        let (cluster, process_) = (Arc::clone(self), process.clone());
        self.spawn(process, async move {
            process_.stop.cancelled().await;
            let timeout = Duration::from_millis(cluster.world.draw(|random| random.between(0, 2_000)));
            if coordinator.shutdown(timeout).await.is_ok() {
                cluster.counters.add(Counter::ShutDown);
            }
            cluster.restart(&process_);
        });
    }

    /// Records every commit of the store from now on.
    pub(crate) fn write_log(&self) {
        // The cluster is new, so the log is not set yet.
        self.server.log.set(Arc::clone(&self.recorder)).unwrap_or_default();
    }

    /// Runs both phases, and then long enough for every remaining waiter to be served and to
    /// release.
    pub(crate) fn run(self: &Arc<Self>) {
        self.start();
        self.start_nemesis();
        self.run_until(self.end());
    }

    /// When the run ends.
    pub(crate) fn end(&self) -> u64 {
        // This covers a crash at the last moment, a hold, and one turn of each caller.
        let settle = self.plan.ttl * 4 + Duration::from_secs(10);
        self.recorder.start() + nanos(self.plan.safety + self.plan.liveness + settle)
    }

    /// Draws the pause of a holder between two actions. It is short once the faults have ended, so
    /// that waiters are served soon.
    pub(crate) fn pause(&self) -> Duration {
        let longest =
            if self.is_healed() { Duration::from_millis(300).min(self.plan.hold) } else { self.plan.hold };
        Duration::from_nanos(self.world.draw(|random| random.between(1_000_000, nanos(longest))))
    }

    /// How long faults still happen.
    pub(crate) fn until_healed(&self) -> Duration {
        Duration::from_nanos(
            (self.recorder.start() + nanos(self.plan.safety)).saturating_sub(self.world.now()),
        )
    }

    /// Whether the safety phase is over, so that no further faults happen.
    pub(crate) fn is_healed(&self) -> bool {
        self.until_healed().is_zero()
    }

    /// The instant after which no fault or slow message remains.
    pub(crate) fn calm_at(&self) -> u64 {
        self.recorder.start() + nanos(self.plan.safety + self.plan.conditions.slow_max.max(self.plan.ttl * 3))
    }

    /// When the sessions of the processes that have crashed so far have ended. That can be after
    /// [`calm_at`](Self::calm_at), because a replaced process is killed late.
    pub(crate) fn crashes_noticed_at(&self) -> u64 {
        self.crashed_at.load(Ordering::Relaxed) + nanos(self.plan.ttl)
    }

    pub(crate) fn until_calm(&self) -> Duration {
        Duration::from_nanos(self.calm_at().saturating_sub(self.world.now()))
    }

    /// Whether the workload should make further calls.
    pub(crate) fn goes_on(&self) -> bool {
        self.world.now() < self.recorder.start() + nanos(self.plan.safety + self.plan.liveness)
    }

    /// The name of a random node.
    pub(crate) fn any_node(&self) -> String {
        format!("n{}", self.below(self.plan.nodes as u64))
    }

    /// The entries of a collection, as the store has them now.
    pub(crate) fn stored(&self, segments: &[&str]) -> Vec<Entry> {
        self.server.entries(segments)
    }

    /// Reports the entries that sessions still own after all callers have finished.
    pub(crate) fn find_leftovers(&self, collections: Collections) {
        for entry in collections.iter().flat_map(|segments| self.stored(segments)) {
            let Some(owner) = entry.owner() else { continue };
            let key = entry.key();
            if self.plan.uses_recipes && key.collection().segments()[0].as_str() != "_ha" {
                // The history knows whether a caller still waits.
                self.recorder.leftover(Key::new(key.collection().to_string(), key.name().to_string()), owner);
            } else {
                self.violation(format_args!("{NOTHING_IS_LEFT}: {owner} still has {key}"));
            }
        }
    }
}

/// Records the sessions and rollbacks that a coordinator reports.
async fn record_events(node: Node, mut events: Events) {
    while let Some(event) = events.next().await {
        match event {
            Event::SessionOpened { session, ttl } => {
                node.counters.add(Counter::Reopened);
                node.recorder.session(&node.process, &session, nanos(ttl.unwrap_or_default()));
            }
            Event::Discontinuity { generation, .. } => node.recorder.saw_rollback(&node.process, generation),
            _ => {}
        }
    }
}

pub(crate) fn nanos(span: Duration) -> u64 {
    u64::try_from(span.as_nanos()).unwrap_or(u64::MAX / 4)
}
