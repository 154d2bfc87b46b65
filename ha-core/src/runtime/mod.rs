//! Time, tasks and randomness, behind one trait.
//!
//! This crate reads time, sleeps, spawns and draws random numbers only through a [`Runtime`], so a
//! simulator can control them. Services use an [`IoThread`]. It is a dedicated thread, so a starved
//! runtime of the service delays no renewal. A second thread, its
//! [watchdog](Runtime::watchdog), ends grants at their deadlines even if the first one is stuck.
//!
//! [`Processes`] does the same for the processes of this machine: it proves that another one is
//! dead. [`within`] and [`Backoff`] give backends timeouts and pauses on the clock of a runtime.

mod clock;
mod feed;
mod inline;
mod io_thread;
mod processes;
#[doc(hidden)]
pub mod virtual_time;
mod waiting;

use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

pub use crate::time::Instant;
pub(crate) use feed::Feed;
pub(crate) use inline::{begin, wake, wake_others};
pub use io_thread::{IoThread, TokioRuntime};
pub use processes::{ForkGuard, LocalProcesses, Process, Processes};
pub(crate) use processes::{is_gone, is_same, watch};
pub(crate) use waiting::jittered;
pub use waiting::{Backoff, within};

/// A boxed future that can be moved between threads.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// Time, sleeping, spawning and randomness, for the core and for backends.
///
/// # Guarantees that an implementation gives
/// * [`now`](Self::now) never goes back, and it advances while the machine is suspended.
/// * A sleep never ends before its deadline. On an idle machine it ends within a few milliseconds
///   of it, even if the deadline passed during a suspend.
/// * A spawned task runs to its end unless the runtime stops. It does not depend on the task that
///   spawned it.
pub trait Runtime: Send + Sync + fmt::Debug + 'static {
    /// The present instant.
    fn now(&self) -> Instant;

    /// The wall clock, as the time since 1970. It may jump and decides no ownership.
    fn wall_clock(&self) -> Duration;

    /// Waits until `deadline`. The future may be created and polled on any thread.
    fn sleep_until(&self, deadline: Instant) -> BoxFuture<'static, ()>;

    /// Starts a task in the background. `name` appears in traces.
    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>);

    /// Runs `call`, which may block, where it delays no task. The core calls partition planners
    /// this way. If `call` cannot be started, it is dropped.
    ///
    /// The default runs it as an ordinary task, which suits a runtime with virtual time.
    fn spawn_blocking(&self, name: &'static str, call: Box<dyn FnOnce() + Send>) {
        self.spawn(name, Box::pin(async move { call() }));
    }

    /// A second runtime with the same clock, which keeps running while this one is stuck.
    ///
    /// The core uses it only to end grants and work at their deadlines. Its tasks must not block or
    /// log, because a subscriber of `tracing` can block. Without a watchdog, the timers of this
    /// runtime do that job.
    fn watchdog(&self) -> Option<&Arc<dyn Runtime>> {
        None
    }

    /// A random number; it need not be fit for cryptography.
    fn random(&self) -> u64;

    /// The tokio runtime that runs the tasks, if there is one. It lets
    /// [`terminated`](crate::Coordinator::terminated) install its signal handlers at once instead
    /// of in a task.
    fn tokio(&self) -> Option<&tokio::runtime::Handle> {
        None
    }
}

/// The runtime whose timers end work at its deadline: the watchdog, if `runtime` has one.
pub(crate) fn for_deadlines(runtime: &Arc<dyn Runtime>) -> &Arc<dyn Runtime> {
    runtime.watchdog().unwrap_or(runtime)
}
