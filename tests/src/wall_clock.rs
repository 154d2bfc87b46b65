//! Clocks: a stopwatch for real time, and a wall clock that a case moves by hand.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use ha_core::Coordinator;
use ha_core::runtime::{BoxFuture, Instant, Runtime};

use crate::context::Context;

pub(crate) const HOUR: Duration = Duration::from_secs(60 * 60);
pub(crate) const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// A runtime whose wall clock stands still until the case advances it. It starts at a midnight in
/// UTC. The monotonic clock and the timers are real.
#[derive(Debug)]
pub(crate) struct WallClock {
    millis: AtomicU64,
    real: Arc<dyn Runtime>,
    /// Keeps the real runtime running.
    _owner: Coordinator,
}

impl WallClock {
    pub(crate) async fn new(cx: &Context) -> Arc<Self> {
        let owner = cx.operator().await;
        Arc::new(Self { millis: AtomicU64::new(20_000 * 86_400_000), real: owner.runtime(), _owner: owner })
    }

    /// Connects a coordinator that reads this clock.
    pub(crate) async fn node(self: &Arc<Self>, cx: &Context, node: &str) -> Coordinator {
        cx.builder(node)
            .runtime(Arc::clone(self) as Arc<dyn Runtime>)
            .connect()
            .await
            .expect("a node connects")
    }

    /// The milliseconds since 1970.
    pub(crate) fn millis(&self) -> u64 {
        self.millis.load(Ordering::SeqCst)
    }

    pub(crate) fn advance(&self, span: Duration) {
        self.millis.fetch_add(span.as_millis().try_into().unwrap_or(u64::MAX), Ordering::SeqCst);
    }
}

impl Runtime for WallClock {
    fn now(&self) -> Instant {
        self.real.now()
    }

    fn wall_clock(&self) -> Duration {
        Duration::from_millis(self.millis())
    }

    fn sleep_until(&self, deadline: Instant) -> BoxFuture<'static, ()> {
        self.real.sleep_until(deadline)
    }

    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) {
        self.real.spawn(name, task);
    }

    fn random(&self) -> u64 {
        self.real.random()
    }

    fn tokio(&self) -> Option<&tokio::runtime::Handle> {
        self.real.tokio()
    }
}
