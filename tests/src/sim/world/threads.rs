//! The threads of a simulated process. Code can block one of them while the others continue.
//!
//! A call cannot take virtual time. So [`Thread::block`] returns at once, and the tasks of the
//! thread are not polled again until the time is over.

use std::cell::RefCell;
use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::Poll;
use std::time::Duration;

use ha_core::runtime::{BoxFuture, Instant, Runtime};

use super::cluster::{Cluster, Process, nanos};
use crate::sim::conditions::service::PANICS_END_NO_TASK;

/// The purpose of a thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Io,
    Watchdog,
    /// It runs one task of the service, or one blocking call.
    Service,
}

/// One thread of a process. It is also the runtime whose tasks and timers run there.
#[derive(Clone, Debug)]
pub(crate) struct Thread {
    pub(crate) role: Role,
    pub(crate) cluster: Arc<Cluster>,
    process: Process,
    blocked_until: Arc<AtomicU64>,
    watchdog: Option<Arc<dyn Runtime>>,
}

thread_local! {
    static CURRENT: RefCell<Option<Thread>> = const { RefCell::new(None) };
}

impl Thread {
    pub(crate) fn new(role: Role, cluster: &Arc<Cluster>, process: &Process) -> Self {
        let watchdog = (role == Role::Io).then(|| Arc::new(Self::new(Role::Watchdog, cluster, process)) as _);
        Self {
            role,
            cluster: Arc::clone(cluster),
            process: process.clone(),
            blocked_until: Arc::default(),
            watchdog,
        }
    }

    /// The thread of the task that is being polled.
    pub(crate) fn current() -> Option<Self> {
        CURRENT.with_borrow(Clone::clone)
    }

    /// Keeps this thread busy for `span`.
    pub(crate) fn block(&self, span: Duration) {
        self.blocked_until.fetch_max(self.cluster.world.now() + nanos(span), Ordering::Relaxed);
    }

    fn is_blocked(&self) -> bool {
        self.cluster.world.now() < self.blocked_until.load(Ordering::Relaxed)
    }

    async fn until_free(&self) {
        while self.is_blocked() {
            self.cluster.world.sleep_until(self.blocked_until.load(Ordering::Relaxed)).await;
        }
    }

    /// Polls `task` on this thread. A panic that escapes it is a violation.
    async fn run(self, name: &'static str, mut task: BoxFuture<'static, ()>) {
        poll_fn(|cx| {
            if pin!(self.until_free()).poll(cx).is_pending() {
                return Poll::Pending;
            }
            CURRENT.set(Some(self.clone()));
            let polled = catch_unwind(AssertUnwindSafe(|| task.as_mut().poll(cx)));
            CURRENT.set(None);
            polled.unwrap_or_else(|_| {
                self.cluster
                    .recorder
                    .violation(format!("{PANICS_END_NO_TASK}: a panic has ended the task {name:?}"));
                Poll::Ready(())
            })
        })
        .await;
    }
}

impl Runtime for Thread {
    // Not forwarded: `spawn_blocking`, `watchdog` and `tokio`, because this simulates the threads.

    fn now(&self) -> Instant {
        self.process.runtime.now()
    }

    fn wall_clock(&self) -> Duration {
        self.process.runtime.wall_clock()
    }

    fn sleep_until(&self, deadline: Instant) -> BoxFuture<'static, ()> {
        let (sleep, thread) = (self.process.runtime.sleep_until(deadline), self.clone());
        Box::pin(async move {
            sleep.await;
            thread.until_free().await;
        })
    }

    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) {
        self.cluster.spawn(&self.process, self.clone().run(name, task));
    }

    /// While faults happen, one call in eight takes up to three times the ttl.
    fn spawn_blocking(&self, name: &'static str, call: Box<dyn FnOnce() + Send>) {
        let Self { cluster, process, .. } = self;
        let thread = Self::new(Role::Service, cluster, process);
        let is_slow = !cluster.is_healed() && cluster.world.draw(|random| random.chance(125));
        let longest = if is_slow { cluster.plan.ttl * 3 } else { Duration::from_millis(5) };
        thread.block(Duration::from_nanos(cluster.world.draw(|random| random.below(nanos(longest)))));
        thread.spawn(name, Box::pin(async move { call() }));
    }

    fn watchdog(&self) -> Option<&Arc<dyn Runtime>> {
        self.watchdog.as_ref()
    }

    fn random(&self) -> u64 {
        self.process.runtime.random()
    }
}
