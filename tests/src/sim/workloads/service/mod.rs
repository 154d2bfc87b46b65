//! The workload of a service whose own code blocks and panics, and which shuts down while its work
//! calls back into the toolkit.
//!
//! Each node leads, owns partitions, runs a job and handles items. [`mischief`] has the code that
//! misbehaves. The nodes check the run themselves:
//!
//! | id | what must hold | from |
//! |---|---|---|
//! | V1 | no planner, conversion, `Display` or destructor runs on a thread of the toolkit, and no code of the service runs on the watchdog | G299, G300 |
//! | V2 | no panic ends a task, and only a shutdown ends a `run` | G299, G300 |
//! | V3 | guarded work is not polled after its grant has run out. It is dropped then, and at its deadline | G298 |
//! | V4 | while work has a valid grant, none of its calls is refused for a shutdown, and it loses no lock to one | G301 |
//! | V5 | in the end each partition runs, and each item has ended | G299, G300 |

mod mischief;

use std::collections::BTreeMap;
use std::fmt::Arguments;
use std::future::{pending, poll_fn};
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, Once, PoisonError};
use std::time::Duration;

use ha_core::job::Schedule;
use ha_core::partition::Partition;
use ha_core::runtime::{Instant, Runtime};
use ha_core::work_set::{Attempt, Failure, Retry};
use ha_core::{Coordinator, Error, ErrorKind, Grant, LossReason, Standing};

pub(crate) use mischief::with_bad_observers;

use crate::sim::counters::Counter;
use crate::sim::world::cluster::{Cluster, Process, Program, nanos};
use crate::sim::world::processes::ProcessTable;
use crate::sim::world::threads::{Role, Thread};
use mischief::{BadDrop, BadPlanner, BadProbe, Value};

const PARTITIONS: u32 = 4;
/// The deadline of handlers and of runs.
const DEADLINE: Duration = Duration::from_millis(1_200);
/// How often a node checks for overdue work. Such work must be gone by the second check.
const LOOK_EVERY: Duration = Duration::from_millis(150);

/// The program of every node.
#[must_use]
pub(crate) fn program() -> Program {
    let (running, first) = (Arc::<Mutex<Running>>::default(), Once::new());
    Arc::new(move |cluster, process| {
        first.call_once(|| {
            cluster
                .world
                .spawn(cluster.nemesis, Box::pin(judge_end(Arc::clone(&cluster), Arc::clone(&running))))
        });
        let running = Arc::clone(&running);
        Box::pin(async move {
            let io = Arc::new(Thread::new(Role::Io, &cluster, &process));
            let probe = Arc::new(BadProbe(ProcessTable::new(&process, &cluster.plan, &cluster.ended)));
            let coordinator =
                cluster.connect_with(&process, |it| it.runtime(io.clone()).processes(probe.clone())).await;
            Node { cluster, process, coordinator, running }.start();
        })
    })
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

async fn judge_end(cluster: Arc<Cluster>, running: Arc<Mutex<Running>>) {
    cluster.world.sleep_until(cluster.end() - 1).await;
    let count =
        lock(&running).values().filter(|work| work.kind == "partition" && work.grant.is_valid()).count();
    if count != PARTITIONS as usize {
        cluster.recorder.violation(format!("V5: {count} of {PARTITIONS} partitions run in the end"));
    }
}

/// One process of the run.
#[derive(Clone)]
struct Node {
    cluster: Arc<Cluster>,
    process: Process,
    coordinator: Coordinator,
    running: Arc<Mutex<Running>>,
}

impl Node {
    fn start(&self) {
        self.spawn("election", self.clone().lead());
        self.spawn("partitions", self.clone().own_partitions());
        self.spawn("job", self.clone().run_job());
        self.spawn("runner", self.clone().handle_items());
        self.spawn("producer", self.clone().add_items());
        self.spawn("referee", self.clone().look_for_overdue_work());
    }

    /// Runs `task` on a thread of its own.
    fn spawn(&self, name: &'static str, task: impl Future<Output = Result<(), Error>> + Send + 'static) {
        let node = self.clone();
        let task = async move {
            let end = task.await;
            let is_asked = node.process.stop.is_cancelled();
            node.require(is_asked, format_args!("V2: the task {name:?} has ended with {end:?}"));
        };
        Thread::new(Role::Service, &self.cluster, &self.process).spawn(name, Box::pin(task));
    }

    fn require(&self, holds: bool, violation: Arguments<'_>) {
        if !holds {
            self.cluster.recorder.violation(format!("{violation}, on {}", self.process.name));
        }
    }

    fn below(&self, bound: u64) -> u64 {
        self.cluster.world.draw(|random| random.below(bound))
    }

    async fn sleep_up_to(&self, millis: u64) {
        self.cluster.world.sleep(Duration::from_micros(1 + self.below(millis * 1_000))).await;
    }

    // The recipes ---------------------------------------------------------------------------------

    async fn lead(self) -> Result<(), Error> {
        let election = self.coordinator.election("timers")?;
        election.run(|grant| self.guarded("leadership", grant, None, self.tick())).await
    }

    async fn own_partitions(self) -> Result<(), Error> {
        let partitions = self.coordinator.partitions("sensors", PARTITIONS)?.planner(BadPlanner(BadDrop));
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
                Err(error) if error.kind() == ErrorKind::DuplicateNode => self.sleep_up_to(500).await,
                end => break end,
            }
        };
        // The last reference to the planner may be this one, in the service's own task.
        drop(std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| drop(partitions))));
        end
    }

    async fn run_job(self) -> Result<(), Error> {
        let job =
            self.coordinator.job("report", Schedule::every(Duration::from_secs(2))?)?.with_deadline(DEADLINE);
        let work = |grant: Grant| self.guarded("run", grant.clone(), Some(DEADLINE), self.work(grant));
        job.run_with((), |(), run| futures_util::TryFutureExt::err_into(work(run.grant()))).await
    }

    async fn handle_items(self) -> Result<(), Error> {
        let retry = Retry::default().max_failures(3).backoff(Duration::from_millis(100));
        let items = self.coordinator.work_set::<Value>("items")?.retry(retry).deadline(DEADLINE);
        let handler = |(), attempt: Attempt<Value>| {
            let work = self.guarded("handler", attempt.grant(), Some(DEADLINE), self.work(attempt.grant()));
            async move { work.await.map(|()| Value).map_err(Failure::from) }
        };
        items.run_with(2, (), handler).await
    }

    async fn add_items(self) -> Result<(), Error> {
        let (items, world) = (self.coordinator.work_set::<()>("items")?, &self.cluster.world);
        while !self.cluster.is_healed() {
            if items.add(&self.cluster.recorder.number().to_string(), &()).await.is_err() {
                self.cluster.counters.add(Counter::Failed);
            }
            self.sleep_up_to(3_000).await;
        }
        world.sleep_until(self.cluster.end() - nanos(Duration::from_secs(1))).await;
        if let Ok(stats) = items.stats().await {
            self.require(
                stats.ready + stats.claimed == 0,
                format_args!("V5: items are open in the end: {stats:?}"),
            );
        }
        pending().await
    }

    // Their work ----------------------------------------------------------------------------------

    /// Endless work that is woken often.
    async fn tick(&self) {
        loop {
            self.sleep_up_to(500).await;
        }
    }

    /// The work of a handler or a run. Some of them hang, and some fail.
    async fn work(&self, grant: Grant) -> Result<(), Value> {
        let _owned = BadDrop;
        if !self.cluster.is_healed() && self.below(10) == 0 {
            self.tick().await;
        }
        match self.call_back(&grant).await {
            Ok(()) if self.coordinator.health().closing => {
                self.cluster.counters.add(Counter::FinishedInShutdown)
            }
            Ok(()) => {}
            Err(error) => {
                let is_refused = error.kind() == ErrorKind::Closed && grant.is_valid();
                self.require(!is_refused, format_args!("V4: work under {grant:?} is refused: {error}"));
                return Err(Value);
            }
        }
        if self.below(5) == 0 { Err(Value) } else { Ok(()) }
    }

    async fn call_back(&self, grant: &Grant) -> Result<(), Error> {
        let node = &self.coordinator;
        let guard = node.mutex(&format!("account-{}", self.below(8)))?.acquire().await?;
        self.sleep_up_to(600).await;
        node.rate_limit("provider", "50/1s".parse()?)?.acquire().await?;
        drop(node.work_set::<()>("mails")?.add("mail", &()).await?);
        drop(node.store().collection("notes")?.create(&self.process.name, "seen").await?);
        let is_taken = guard.standing() == Standing::Lost(LossReason::Shutdown) && grant.is_valid();
        self.require(!is_taken, format_args!("V4: work under {grant:?} has lost its lock to a shutdown"));
        guard.release().await
    }

    // V3 ------------------------------------------------------------------------------------------

    /// Registers `work` until it is dropped, and checks its grant at each poll.
    fn guarded<T>(
        &self,
        kind: &'static str,
        grant: Grant,
        limit: Option<Duration>,
        work: impl Future<Output = T>,
    ) -> impl Future<Output = T> {
        let (number, deadline) =
            (self.cluster.recorder.number(), limit.map(|it| self.process.runtime.now() + it));
        let noted = Work { kind, node: self.process.node, grant: grant.clone(), deadline, is_overdue: false };
        lock(&self.running).insert(number, noted);
        let entry = Entry(Arc::clone(&self.running), number);
        async move {
            let (_entry, mut work) = (entry, pin!(work));
            poll_fn(|cx| {
                self.require(grant.is_valid(), format_args!("V3: work is polled under {grant:?}"));
                work.as_mut().poll(cx)
            })
            .await
        }
    }

    /// This runs inside the process, so a frozen process is not reported. A late check reports
    /// nothing either: after a resume it may run before the task that drops the work.
    async fn look_for_overdue_work(self) -> Result<(), Error> {
        loop {
            let due = self.cluster.world.now() + nanos(LOOK_EVERY);
            self.cluster.world.sleep_until(due).await;
            let (now, is_late) = (self.process.runtime.now(), self.cluster.world.now() > due);
            for work in lock(&self.running).values_mut().filter(|work| work.node == self.process.node) {
                self.require(
                    is_late || !work.is_overdue,
                    format_args!("V3: the {} under {:?} still exists", work.kind, work.grant),
                );
                work.is_overdue = !work.grant.is_valid() || work.deadline.is_some_and(|at| at <= now);
            }
        }
    }
}
