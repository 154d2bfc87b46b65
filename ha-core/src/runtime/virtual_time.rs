//! Runtimes on Tokio's clock, which a test can pause. `ha::testing` and the suite share them.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::runtime::Handle;
use tokio_util::sync::CancellationToken;

use super::{BoxFuture, Instant, Runtime};

/// The instant at which a clock starts. The core subtracts from instants, so it is not zero.
const UPTIME: Duration = Duration::from_secs(24 * 3_600);

/// Lets a timer of the test end before one of a node with the same deadline.
const LAG: Duration = Duration::from_millis(1);

/// Tokio's clock, for all nodes of one test. Any thread can read it.
#[derive(Debug)]
pub struct Clock {
    tokio: Handle,
    started: tokio::time::Instant,
    /// The wall clock at `started`.
    since_1970: Duration,
    nodes: AtomicU64,
}

impl Clock {
    /// Starts a clock whose wall time is `since_1970`.
    ///
    /// # Panics
    /// Outside of a Tokio runtime.
    #[must_use]
    pub fn start(since_1970: Duration) -> Arc<Self> {
        let tokio = Handle::current();
        let started = tokio::time::Instant::now();
        Arc::new(Self { tokio, started, since_1970, nodes: AtomicU64::new(0) })
    }

    /// Creates the runtime of one more node.
    #[must_use]
    pub fn node(self: &Arc<Self>) -> Arc<NodeRuntime> {
        let random = AtomicU64::new(self.nodes.fetch_add(1, Ordering::Relaxed) << 32);
        Arc::new(NodeRuntime { clock: Arc::clone(self), crashed: CancellationToken::new(), random })
    }

    /// The wall clock, as the time since 1970.
    #[must_use]
    pub fn wall(&self) -> Duration {
        self.since_1970.saturating_add(self.elapsed())
    }

    fn elapsed(&self) -> Duration {
        let _entered = self.tokio.enter();
        self.started.elapsed()
    }
}

/// Runs the tasks of one node on the Tokio runtime of the test.
#[derive(Debug)]
pub struct NodeRuntime {
    clock: Arc<Clock>,
    crashed: CancellationToken,
    random: AtomicU64,
}

impl NodeRuntime {
    /// Drops all tasks of the node, without polling them again.
    pub fn crash(&self) {
        self.crashed.cancel();
    }
}

impl Runtime for NodeRuntime {
    fn now(&self) -> Instant {
        Instant::from_start(UPTIME + self.clock.elapsed())
    }

    fn wall_clock(&self) -> Duration {
        self.clock.wall()
    }

    #[expect(clippy::disallowed_methods, reason = "this is where time is waited for")]
    fn sleep_until(&self, deadline: Instant) -> BoxFuture<'static, ()> {
        let _entered = self.clock.tokio.enter();
        let elapsed = deadline.since_start().saturating_sub(UPTIME);
        Box::pin(tokio::time::sleep_until(self.clock.started + elapsed + LAG))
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
