//! A service whose own code blocks and panics, and which shuts down while its work
//! calls back into the toolkit.
//!
//! Each node leads, owns partitions, runs a job and handles items. [`mischief`] has the code that
//! misbehaves.

mod mischief;

use crate::sim::node::Node;
use crate::sim::options::Options;
use crate::sim::plan::{FaultKind, Plan};
use crate::sim::rules::Scope;
use crate::sim::workload::Workload;
use async_trait::async_trait;
use std::collections::BTreeMap;
use std::future::{pending, poll_fn};
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ha_core::job::Schedule;
use ha_core::partition::Partition;
use ha_core::runtime::{Instant, Runtime};
use ha_core::work_set::{Attempt, Failure, Retry};
use ha_core::{Coordinator, Error, ErrorKind, Grant, LossReason, Standing};

use crate::sim::counters::Counter;
use crate::sim::rules::rules;
use crate::sim::world::cluster::{Cluster, nanos};
use crate::sim::world::processes::ProcessTable;
use crate::sim::world::threads::{Role, Thread};
use mischief::{BadDrop, BadPlanner, BadProbe, Value, with_bad_observers};

rules! {
    /// No planner, conversion, `Display` or destructor runs on a thread of the toolkit, and no code
    /// of the service runs on the watchdog (G299, G300).
    C1 CODE_RUNS_ON_ITS_THREAD: Always,
    /// No panic ends a task, and only a shutdown ends a `run` (G299, G300).
    C2 PANICS_END_NO_TASK: Always,
    /// Guarded work is not polled after its grant has run out. It is dropped then, and at its
    /// deadline (G298).
    C3 WORK_ENDS_WITH_ITS_GRANT: Always,
    /// While work has a valid grant, none of its calls is refused for a shutdown, and it loses no
    /// lock to one (G301).
    C4 SHUTDOWNS_LET_WORK_FINISH: Always,
    /// In the end each partition runs, and each item has ended (G299, G300).
    C5 THE_SERVICE_RECOVERS: Alone,
}

const PARTITIONS: u32 = 4;
/// The deadline of handlers and of runs.
const DEADLINE: Duration = Duration::from_millis(1_200);
/// How often a node checks for overdue work. Such work must be gone by the second check.
const LOOK_EVERY: Duration = Duration::from_millis(150);

#[derive(Default)]
struct Service {
    running: Arc<Mutex<Running>>,
}

pub(crate) fn new(_: &Options) -> Arc<dyn Workload> {
    Arc::new(Service::default())
}

#[async_trait]
impl Workload for Service {
    fn shape(&self, plan: &mut Plan) {
        plan.without(&[FaultKind::Lose, FaultKind::Delete]);
    }

    async fn boot(self: Arc<Self>, node: Node) {
        let io = Arc::new(Thread::new(Role::Io, &node, &node.process));
        let probe = Arc::new(BadProbe(ProcessTable::new(&node.process, &node.plan, &node.ended)));
        let coordinator =
            node.connect_with(&node.process, |it| it.runtime(io.clone()).processes(probe.clone())).await;
        let _guests = node.start_guests(&coordinator);
        node.with(Server { coordinator, running: Arc::clone(&self.running) }).start();
        pending().await
    }

    fn direct(self: Arc<Self>, cluster: &Arc<Cluster>) {
        with_bad_observers(|| cluster.run());
    }

    fn finish(self: Arc<Self>, cluster: &Arc<Cluster>) {
        let running = lock(&self.running);
        let count = running.values().filter(|work| work.kind == "partition" && work.grant.is_valid()).count();
        cluster.require(
            count == PARTITIONS as usize,
            format_args!("{THE_SERVICE_RECOVERS}: {count} of {PARTITIONS} partitions run"),
        );
    }

    fn scope(&self) -> Scope {
        Scope::OneStore
    }
}

/// The guarded work of all processes, by number.
type Running = BTreeMap<u64, Work>;

struct Work {
    kind: &'static str,
    /// The node of the executor on which it runs.
    node: usize,
    grant: Grant,
    deadline: Option<Instant>,
    is_overdue: bool,
}

fn lock(running: &Mutex<Running>) -> MutexGuard<'_, Running> {
    running.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Removes work from [`Running`] when dropped.
struct Entry(Arc<Mutex<Running>>, u64);

impl Drop for Entry {
    fn drop(&mut self) {
        lock(&self.0).remove(&self.1);
    }
}

#[derive(Clone)]
struct Server {
    coordinator: Coordinator,
    running: Arc<Mutex<Running>>,
}

impl Node<Server> {
    fn start(&self) {
        self.spawn_thread("election", self.clone().lead());
        self.spawn_thread("partitions", self.clone().own_partitions());
        self.spawn_thread("job", self.clone().run_job());
        self.spawn_thread("runner", self.clone().handle_items());
        self.spawn_thread("producer", self.clone().add_items());
        self.spawn_thread("referee", self.clone().look_for_overdue_work());
    }

    /// Runs `task` on a thread of its own.
    fn spawn_thread(
        &self,
        name: &'static str,
        task: impl Future<Output = Result<(), Error>> + Send + 'static,
    ) {
        let node = self.clone();
        let task = async move {
            let end = task.await;
            let is_asked = node.process.stop.is_cancelled();
            node.require(
                is_asked,
                format_args!("{PANICS_END_NO_TASK}: the task {name:?} has ended with {end:?}"),
            );
        };
        Thread::new(Role::Service, &self.cluster, &self.process).spawn(name, Box::pin(task));
    }

    // The recipes ---------------------------------------------------------------------------------

    async fn lead(self) -> Result<(), Error> {
        let election = self.own.coordinator.election("timers")?;
        election.run(|grant| self.guarded("leadership", grant, None, self.tick())).await
    }

    async fn own_partitions(self) -> Result<(), Error> {
        let partitions = self.own.coordinator.partitions("shards", PARTITIONS)?.planner(BadPlanner(BadDrop));
        let partitions = partitions.restart_work(Duration::from_millis(100));
        let work = |partition: Partition, grant| {
            let node = self.clone();
            self.guarded("partition", grant, None, async move {
                let _owned = BadDrop;
                tokio::select! {
                    biased;
                    () = partition.revoked() => {}
                    () = node.tick() => {}
                }
            })
        };
        let end = loop {
            match partitions.run(work).await {
                // An earlier process of this node is still a member.
                Err(error) if error.kind() == ErrorKind::DuplicateNode => self.rest(0, 500).await,
                end => break end,
            }
        };
        // The last reference to the planner may be this one, in the service's own task.
        drop(std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| drop(partitions))));
        end
    }

    async fn run_job(self) -> Result<(), Error> {
        let job = self
            .own
            .coordinator
            .job("report", Schedule::every(Duration::from_secs(2))?)?
            .with_deadline(DEADLINE);
        let work = |grant: Grant| self.guarded("run", grant.clone(), Some(DEADLINE), self.work(grant));
        job.run_with((), |(), run| futures_util::TryFutureExt::err_into(work(run.grant()))).await
    }

    async fn handle_items(self) -> Result<(), Error> {
        let retry = Retry::default().max_failures(3).backoff(Duration::from_millis(100));
        let items = self.own.coordinator.work_set::<Value>("items")?.retry(retry).deadline(DEADLINE);
        let handler = |(), attempt: Attempt<Value>| {
            let work = self.guarded("handler", attempt.grant(), Some(DEADLINE), self.work(attempt.grant()));
            async move { work.await.map(|()| Value).map_err(Failure::from) }
        };
        items.run_with(2, (), handler).await
    }

    async fn add_items(self) -> Result<(), Error> {
        let (items, world) = (self.own.coordinator.work_set::<()>("items")?, &self.world);
        while !self.is_healed() {
            if items.add(&self.recorder.number().to_string(), &()).await.is_err() {
                self.counters.add(Counter::Failed);
            }
            self.rest(0, 3_000).await;
        }
        world.sleep_until(self.end() - nanos(Duration::from_secs(1))).await;
        if let Ok(stats) = items.stats().await {
            self.require(
                stats.ready + stats.claimed == 0,
                format_args!("{THE_SERVICE_RECOVERS}: items are open in the end: {stats:?}"),
            );
        }
        pending().await
    }

    // Their work ----------------------------------------------------------------------------------

    /// Endless work that is woken often.
    async fn tick(&self) {
        loop {
            self.rest(0, 500).await;
        }
    }

    /// The work of a handler or a run. Some of them hang, and some fail.
    async fn work(&self, grant: Grant) -> Result<(), Value> {
        let _owned = BadDrop;
        if !self.is_healed() && self.below(10) == 0 {
            self.tick().await;
        }
        match self.call_back(&grant).await {
            Ok(()) if self.own.coordinator.health().closing => self.counters.add(Counter::FinishedInShutdown),
            Ok(()) => {}
            Err(error) => {
                let is_refused = error.kind() == ErrorKind::Closed && grant.is_valid();
                self.require(
                    !is_refused,
                    format_args!("{SHUTDOWNS_LET_WORK_FINISH}: work under {grant:?} is refused: {error}"),
                );
                return Err(Value);
            }
        }
        if self.below(5) == 0 { Err(Value) } else { Ok(()) }
    }

    async fn call_back(&self, grant: &Grant) -> Result<(), Error> {
        let node = &self.own.coordinator;
        let guard = node.mutex(&format!("account-{}", self.below(8)))?.acquire().await?;
        self.rest(0, 600).await;
        node.rate_limit("gateway", "50/1s".parse()?)?.acquire().await?;
        drop(node.work_set::<()>("letters")?.add("mail", &()).await?);
        drop(node.store().collection("notes")?.create(&self.process.name, "seen").await?);
        let is_taken = guard.standing() == Standing::Lost(LossReason::Shutdown) && grant.is_valid();
        self.require(
            !is_taken,
            format_args!("{SHUTDOWNS_LET_WORK_FINISH}: work under {grant:?} has lost its lock to a shutdown"),
        );
        guard.release().await
    }

    // C3 ------------------------------------------------------------------------------------------

    /// Registers `work` until it is dropped, and checks its grant at each poll.
    fn guarded<T>(
        &self,
        kind: &'static str,
        grant: Grant,
        limit: Option<Duration>,
        work: impl Future<Output = T>,
    ) -> impl Future<Output = T> {
        let (number, deadline) = (self.recorder.number(), limit.map(|it| self.process.runtime.now() + it));
        let noted = Work { kind, node: self.process.node, grant: grant.clone(), deadline, is_overdue: false };
        lock(&self.own.running).insert(number, noted);
        let entry = Entry(Arc::clone(&self.own.running), number);
        async move {
            let (_entry, mut work) = (entry, pin!(work));
            poll_fn(|cx| {
                self.require(
                    grant.is_valid(),
                    format_args!("{WORK_ENDS_WITH_ITS_GRANT}: work is polled under {grant:?}"),
                );
                work.as_mut().poll(cx)
            })
            .await
        }
    }

    /// This runs inside the process, so a frozen process is not reported. A late check reports
    /// nothing either: after a resume it may run before the task that drops the work.
    async fn look_for_overdue_work(self) -> Result<(), Error> {
        loop {
            let due = self.world.now() + nanos(LOOK_EVERY);
            self.world.sleep_until(due).await;
            let (now, is_late) = (self.process.runtime.now(), self.world.now() > due);
            for work in lock(&self.own.running).values_mut().filter(|work| work.node == self.process.node) {
                self.require(
                    is_late || !work.is_overdue,
                    format_args!(
                        "{WORK_ENDS_WITH_ITS_GRANT}: the {} under {:?} still exists",
                        work.kind, work.grant
                    ),
                );
                work.is_overdue = !work.grant.is_valid() || work.deadline.is_some_and(|at| at <= now);
            }
        }
    }
}
