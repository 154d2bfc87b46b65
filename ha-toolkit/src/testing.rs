//! Tests of a service: several nodes in one process, on Tokio's clock.
//!
//! | to test | use |
//! |---|---|
//! | one call of a handler | [`Attempt::for_test`], [`Occurrence::for_test`] |
//! | schedules, retries and failover | a [`Cluster`], with `#[tokio::test(start_paused = true)]` |
//!
//! [`Attempt::for_test`]: crate::work_set::Attempt::for_test
//! [`Occurrence::for_test`]: crate::job::Occurrence::for_test

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ha_core::memory::MemoryBackend;
use ha_core::runtime::{BoxFuture, Instant, Runtime};
use ha_core::{Coordinator, CoordinatorBuilder, Error, Timestamp};
use tokio::runtime::Handle;
use tokio_util::sync::CancellationToken;

/// A private store in memory, whose nodes run on the Tokio runtime of the test and use its clock.
///
/// With a [paused](https://docs.rs/tokio/latest/tokio/time/fn.pause.html) clock, hours pass in
/// a fraction of a second. That needs Tokio's feature `test-util`. Without a pause, time passes as
/// usual.
///
/// ```
/// use std::time::Duration;
/// use ha::job::Schedule;
///
/// # #[tokio::main(flavor = "current_thread", start_paused = true)]
/// # async fn main() -> Result<(), ha::Error> {
/// // In `#[tokio::test(start_paused = true)]`:
/// const HOUR: Duration = Duration::from_secs(3_600);
/// let node = ha::testing::Cluster::new().connect("a").await?;
/// let (job, mut runs) = (node.job("report", Schedule::every(HOUR)?)?, 0);
/// let reports = job.run_with((), |(), _| {
///     runs += 1;
///     async { Ok(()) }
/// });
/// tokio::time::timeout(3 * HOUR, reports).await.unwrap_err();
/// assert_eq!(runs, 3);
/// # Ok(())
/// # }
/// ```
///
/// The wall clock of the nodes starts at [`START`](Self::START), so a schedule gives the same runs
/// each time. Their timers end a millisecond after those of the test. So a test that sleeps from
/// midnight until 03:00 wakes before the run of 03:00 begins.
///
/// `SystemTime::now` does not follow this clock. Use [`now`](Self::now) in its place.
#[derive(Debug)]
pub struct Cluster {
    store: MemoryBackend,
    clock: Clock,
    /// The runtime of the latest node with each name.
    nodes: Mutex<BTreeMap<String, Arc<NodeRuntime>>>,
}

impl Cluster {
    /// The time since 1970 at which a cluster starts by default: Monday, 2024-01-01, 00:00 UTC.
    pub const START: Duration = Duration::from_secs(1_704_067_200);

    /// Creates an empty cluster.
    ///
    /// # Panics
    /// Outside of a Tokio runtime.
    #[must_use]
    pub fn new() -> Self {
        Self::starting_at(Self::START)
    }

    /// Creates an empty cluster whose wall clock starts at this time since 1970.
    ///
    /// # Panics
    /// Outside of a Tokio runtime.
    #[must_use]
    pub fn starting_at(since_1970: Duration) -> Self {
        let clock = Clock { tokio: Handle::current(), started: tokio::time::Instant::now(), since_1970 };
        Self { store: MemoryBackend::new(), clock, nodes: Mutex::default() }
    }

    /// Connects a node with this name and the default settings.
    ///
    /// # Errors
    /// As [`CoordinatorBuilder::connect`].
    pub async fn connect(&self, node: &str) -> Result<Coordinator, Error> {
        self.builder(node).connect().await
    }

    /// Returns the builder of a node with this name, for other settings such as its capabilities.
    pub fn builder(&self, node: &str) -> CoordinatorBuilder {
        let mut nodes = lock(&self.nodes);
        let runtime = Arc::new(NodeRuntime {
            clock: self.clock.clone(),
            crashed: CancellationToken::new(),
            random: AtomicU64::new((nodes.len() as u64) << 32),
        });
        nodes.insert(node.to_owned(), Arc::clone(&runtime));
        Coordinator::builder(Arc::new(self.store.clone())).node(node).runtime(runtime)
    }

    /// Ends the node with this name as a crash would. It releases nothing, so the other nodes take
    /// over after its ttl. Its own grants are lost, and its calls end as after a shutdown.
    ///
    /// # Panics
    /// If the cluster has no node with this name.
    pub fn crash(&self, node: &str) {
        let runtime = lock(&self.nodes).get(node).cloned();
        let runtime =
            runtime.unwrap_or_else(|| panic!("cannot crash {node:?}: the cluster has no such node"));
        runtime.crashed.cancel();
    }

    /// The time on the wall clock of the nodes.
    #[must_use]
    pub fn now(&self) -> Timestamp {
        Timestamp::from_millis(u64::try_from(self.clock.wall().as_millis()).unwrap_or(u64::MAX))
    }
}

impl Default for Cluster {
    fn default() -> Self {
        Self::new()
    }
}

/// Tokio's clock, from the creation of the cluster on. Any thread can read it.
#[derive(Clone, Debug)]
struct Clock {
    tokio: Handle,
    started: tokio::time::Instant,
    /// The wall clock at `started`.
    since_1970: Duration,
}

impl Clock {
    /// The instant at which the clock starts. The core subtracts from instants, so it is not zero.
    const UPTIME: Duration = Duration::from_secs(24 * 3_600);
    /// Lets a timer of the test end before one of a node with the same deadline.
    const LAG: Duration = Duration::from_millis(1);

    fn elapsed(&self) -> Duration {
        let _entered = self.tokio.enter();
        self.started.elapsed()
    }

    fn wall(&self) -> Duration {
        self.since_1970.saturating_add(self.elapsed())
    }
}

#[derive(Debug)]
struct NodeRuntime {
    clock: Clock,
    crashed: CancellationToken,
    random: AtomicU64,
}

impl Runtime for NodeRuntime {
    fn now(&self) -> Instant {
        Instant::from_start(Clock::UPTIME + self.clock.elapsed())
    }

    fn wall_clock(&self) -> Duration {
        self.clock.wall()
    }

    fn sleep_until(&self, deadline: Instant) -> BoxFuture<'static, ()> {
        let _entered = self.clock.tokio.enter();
        let elapsed = deadline.since_start().saturating_sub(Clock::UPTIME);
        Box::pin(tokio::time::sleep_until(self.clock.started + elapsed + Clock::LAG))
    }

    fn spawn(&self, _: &'static str, task: BoxFuture<'static, ()>) {
        let crashed = self.crashed.clone();
        self.clock.tokio.spawn(async move {
            tokio::select! {
                biased;
                () = crashed.cancelled() => {}
                () = task => {}
            }
        });
    }

    /// The same sequence in each run of a test. The factor only scatters the numbers.
    fn random(&self) -> u64 {
        self.random.fetch_add(1, Ordering::Relaxed).wrapping_mul(0x9e37_79b9_7f4a_7c15)
    }

    fn tokio(&self) -> Option<&Handle> {
        Some(&self.clock.tokio)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
