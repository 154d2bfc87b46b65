//! A node whose wall clock is wrong. What it does then looks old to the console, without a wait.

use std::sync::Arc;
use std::time::Duration;

use ha::runtime::{BoxFuture, Instant, Runtime};

#[derive(Debug)]
pub(crate) struct Skewed {
    pub(crate) real: Arc<dyn Runtime>,
    pub(crate) seconds_ahead: i64,
}

impl Runtime for Skewed {
    fn now(&self) -> Instant {
        self.real.now()
    }

    fn wall_clock(&self) -> Duration {
        let skew = Duration::from_secs(self.seconds_ahead.unsigned_abs());
        let real = self.real.wall_clock();
        if self.seconds_ahead < 0 { real.saturating_sub(skew) } else { real + skew }
    }

    fn sleep_until(&self, deadline: Instant) -> BoxFuture<'static, ()> {
        self.real.sleep_until(deadline)
    }

    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) {
        self.real.spawn(name, task);
    }

    fn spawn_blocking(&self, name: &'static str, call: Box<dyn FnOnce() + Send>) {
        self.real.spawn_blocking(name, call);
    }

    fn watchdog(&self) -> Option<&Arc<dyn Runtime>> {
        self.real.watchdog()
    }

    fn random(&self) -> u64 {
        self.real.random()
    }

    fn tokio(&self) -> Option<&tokio::runtime::Handle> {
        self.real.tokio()
    }
}
