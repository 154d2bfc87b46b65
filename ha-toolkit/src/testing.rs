//! Tests of a service: several nodes in one process, on Tokio's clock.
//!
//! | to test | use |
//! |---|---|
//! | one call of a handler | [`Attempt::for_test`], [`Occurrence::for_test`], [`Partition::for_test`] |
//! | code that takes a [`Grant`](crate::Grant) or a [`Guard`](crate::acquire::Guard) | a [`MockGrant`] |
//! | code that takes a [`View`](crate::group::View) | [`view`] and [`member`] |
//! | schedules, retries, crashes and network partitions | a [`Cluster`], with `#[tokio::test(start_paused = true)]` |
//!
//! [`Attempt::for_test`]: crate::work_set::Attempt::for_test
//! [`Occurrence::for_test`]: crate::job::Occurrence::for_test
//! [`Partition::for_test`]: crate::partition::Partition::for_test

mod mocks;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ha_core::memory::{Faults, MemoryBackend};
use ha_core::runtime::virtual_time::{Clock, NodeRuntime};
use ha_core::{Coordinator, CoordinatorBuilder, Error, Timestamp};

pub use mocks::{MockGrant, member, view};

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
    clock: Arc<Clock>,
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
        Self { store: MemoryBackend::new(), clock: Clock::start(since_1970), nodes: Mutex::default() }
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
        let runtime = self.clock.node();
        lock(&self.nodes).insert(node.to_owned(), Arc::clone(&runtime));
        Coordinator::builder(Arc::new(self.store.clone())).node(node).runtime(runtime)
    }

    /// Ends the node with this name as a crash would. It releases nothing, so the other nodes take
    /// over after its ttl. As soon as the test waits for anything, the grants of the node are lost,
    /// and its calls end as after a shutdown.
    ///
    /// # Panics
    /// If the cluster has no node with this name.
    pub fn crash(&self, node: &str) {
        self.runtime_of(node, "crash").crash();
        // Until the test awaits, a dropped guard still begins its commit on the caller's thread. The
        // yield hands that commit to the dead runtime before it has an effect.
        self.faults().yield_always(node, 1, 0);
    }

    /// Cuts the node off from the store, as a network partition would, until it is
    /// [healed](Self::heal).
    ///
    /// The node keeps running, but its requests get no answer. It loses its grants shortly before
    /// its ttl has passed, and then other nodes take over. A restart under the same name is cut off
    /// too.
    ///
    /// ```
    /// # #[tokio::main(flavor = "current_thread", start_paused = true)]
    /// # async fn main() -> Result<(), ha::Error> {
    /// let cluster = ha::testing::Cluster::new();
    /// let (a, b) = (cluster.connect("a").await?, cluster.connect("b").await?);
    /// let old = a.mutex("deploy")?.acquire().await?;
    /// cluster.cut("a");
    /// let new = b.mutex("deploy")?.acquire().await?;
    /// assert!(!old.is_valid() && new.token() > old.token());
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Panics
    /// If the cluster has no node with this name.
    pub fn cut(&self, node: &str) {
        self.faults_of(node, "cut off").cut(node);
    }

    /// Ends a [`cut`](Self::cut). After a short one the node keeps its grants. If its session has
    /// expired, it opens a new one by itself.
    ///
    /// # Panics
    /// If the cluster has no node with this name.
    pub fn heal(&self, node: &str) {
        self.faults_of(node, "heal").heal(node);
    }

    /// Ends the session of the node in the store at once, as an administrator can. The node loses
    /// its grants when it notices, and opens a new session.
    ///
    /// Until it notices, it can work beside its successor. So this tests that your resources check
    /// the [token](crate::Token).
    ///
    /// # Panics
    /// If the cluster has no node with this name.
    pub fn expire(&self, node: &str) {
        self.faults_of(node, "expire the session of").expire(node);
    }

    /// Returns the further faults of the store, such as slow requests and lost replies.
    #[must_use]
    pub fn faults(&self) -> Faults {
        self.store.faults()
    }

    /// The time on the wall clock of the nodes.
    #[must_use]
    pub fn now(&self) -> Timestamp {
        Timestamp::from_millis(u64::try_from(self.clock.wall().as_millis()).unwrap_or(u64::MAX))
    }

    fn runtime_of(&self, node: &str, action: &str) -> Arc<NodeRuntime> {
        let runtime = lock(&self.nodes).get(node).cloned();
        runtime.unwrap_or_else(|| panic!("cannot {action} {node:?}: the cluster has no such node"))
    }

    /// With a misspelt name, a test would pass without its fault.
    fn faults_of(&self, node: &str, action: &str) -> Faults {
        self.runtime_of(node, action);
        self.faults()
    }
}

impl Default for Cluster {
    fn default() -> Self {
        Self::new()
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
