//! The runtimes that services use: a dedicated thread, or an existing tokio runtime.

use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::clock::{self, Timer};
use super::inline::{self, SpawnQueue};
use super::{BoxFuture, ForkGuard, Instant, Runtime};
use crate::error::{Error, ErrorKind};
use crate::log;

/// A [`Runtime`] that reads the clocks of the operating system, and runs tasks on tokio.
#[derive(Debug, Clone)]
pub struct TokioRuntime {
    handle: tokio::runtime::Handle,
    timer: Arc<Timer>,
    /// Takes tasks from other threads. Only an [`IoThread`] has one.
    spawn_queue: Option<Arc<SpawnQueue>>,
    /// Only an [`IoThread`] has one.
    watchdog: Option<Arc<dyn Runtime>>,
}

// The watchdog is a `TokioRuntime` too, but its trait object hides these traits.
impl UnwindSafe for TokioRuntime {}
impl RefUnwindSafe for TokioRuntime {}

impl TokioRuntime {
    /// Uses the tokio runtime that the caller runs on.
    ///
    /// Renewals then share that runtime with the service. Work that blocks it for a whole ttl loses
    /// the session, and [`Grant::lost`](crate::Grant::lost) fires only once it runs again. Prefer
    /// the default, a dedicated [`IoThread`].
    ///
    /// # Errors
    /// `InvalidInput` when the caller does not run on a tokio runtime.
    pub fn current() -> Result<Self, Error> {
        let handle = tokio::runtime::Handle::try_current().map_err(|error| {
            Error::new(ErrorKind::InvalidInput, "use the current tokio runtime")
                .because(
                    "no tokio runtime runs on this thread; call it from one, or keep the default runtime",
                )
                .with_source(error)
        })?;
        Ok(Self::on(handle))
    }

    fn on(handle: tokio::runtime::Handle) -> Self {
        let timer = Timer::new();
        let task = timer.task();
        handle.spawn(async move {
            if let Err(error) = task.await {
                log::error!(%error, "the timer of the toolkit stopped: sleeps no longer end");
            }
        });
        Self { handle, timer, spawn_queue: None, watchdog: None }
    }
}

impl Runtime for TokioRuntime {
    fn now(&self) -> Instant {
        clock::now()
    }

    fn wall_clock(&self) -> Duration {
        clock::wall_clock()
    }

    fn sleep_until(&self, deadline: Instant) -> BoxFuture<'static, ()> {
        Box::pin(self.timer.sleep_until(deadline))
    }

    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) {
        log::trace!(name, "task started");
        match &self.spawn_queue {
            Some(spawn_queue) if std::thread::current().name() != Some(IO_THREAD) => spawn_queue.push(task),
            _ => drop(self.handle.spawn(task)),
        }
    }

    fn spawn_blocking(&self, name: &'static str, call: Box<dyn FnOnce() + Send>) {
        // Not tokio's pool: a runtime that ends would wait for a call that hangs.
        if let Err(error) = std::thread::Builder::new().name(format!("ha-{name}")).spawn(call) {
            log::error!(name, %error, "cannot start a thread; check the limit on threads");
        }
    }

    fn watchdog(&self) -> Option<&Arc<dyn Runtime>> {
        self.watchdog.as_ref()
    }

    fn random(&self) -> u64 {
        clock::random()
    }

    fn tokio(&self) -> Option<&tokio::runtime::Handle> {
        Some(&self.handle)
    }
}

const IO_THREAD: &str = "ha-io";
const WATCHDOG_THREAD: &str = "ha-watchdog";

/// A thread with a small tokio runtime, on which all I/O, renewals and timers of a coordinator run.
///
/// A second thread is its [watchdog](Runtime::watchdog). Both end when [`stop`](Self::stop) is
/// called or this value is dropped. Their remaining tasks are dropped then.
#[derive(Debug)]
pub struct IoThread {
    runtime: TokioRuntime,
    stop: CancellationToken,
    home: ForkGuard,
}

impl IoThread {
    /// Starts the thread.
    ///
    /// # Errors
    /// `Unavailable` if the operating system refuses a thread or a file descriptor.
    pub fn start() -> Result<Self, Error> {
        let fail = |error: std::io::Error| {
            Error::new(ErrorKind::Unavailable, "start the I/O thread")
                .because(format_args!("{error}; check the limits on threads and open files"))
                .with_source(error)
        };
        let build = || tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(fail);
        let io = build()?;
        let watchdog = build()?;
        let mut runtime = TokioRuntime::on(io.handle().clone());
        let spawn_queue = SpawnQueue::new();
        io.spawn(Arc::clone(&spawn_queue).serve(io.handle().clone()));
        io.spawn(inline::serve_wakes());
        runtime.spawn_queue = Some(spawn_queue);
        runtime.watchdog = Some(Arc::new(TokioRuntime::on(watchdog.handle().clone())));
        // If the second thread cannot start, dropping this stops the first.
        let this = Self { runtime, stop: CancellationToken::new(), home: ForkGuard::new() };
        for (name, tokio) in [(IO_THREAD, io), (WATCHDOG_THREAD, watchdog)] {
            let stopped = this.stop.clone().cancelled_owned();
            std::thread::Builder::new()
                .name(name.into())
                .spawn(move || tokio.block_on(stopped))
                .map_err(fail)?;
        }
        Ok(this)
    }

    /// Ends the thread, without waiting for it. It does nothing in a fork, because the thread
    /// belongs to the parent.
    pub fn stop(&self) {
        if !self.home.is_forked() {
            self.stop.cancel();
        }
    }

    /// The runtime of the thread; it works until the thread ends.
    #[must_use]
    pub fn runtime(&self) -> TokioRuntime {
        self.runtime.clone()
    }
}

impl Drop for IoThread {
    fn drop(&mut self) {
        self.stop();
    }
}

#[cfg(test)]
mod tests {
    use super::{IoThread, TokioRuntime};
    use crate::error::ErrorKind;
    use crate::runtime::Runtime;
    use std::sync::mpsc;
    use std::time::Duration;

    #[test]
    fn sleeps_end_in_the_order_of_their_deadlines_and_never_early() {
        let thread = IoThread::start().unwrap();
        let runtime = thread.runtime();
        let (done, results) = mpsc::channel();
        let start = runtime.now();
        for millis in [30_u64, 10, 20] {
            let (runtime, done) = (runtime.clone(), done.clone());
            let deadline = start + Duration::from_millis(millis);
            thread.runtime().spawn(
                "test",
                Box::pin(async move {
                    runtime.sleep_until(deadline).await;
                    assert!(runtime.now() >= deadline);
                    done.send(millis).unwrap();
                }),
            );
        }
        let order: Vec<u64> = (0..3).map(|_| results.recv_timeout(Duration::from_secs(5)).unwrap()).collect();
        assert_eq!(order, [10, 20, 30]);
    }

    #[test]
    fn the_timer_task_ends_with_the_last_runtime_handle_and_sleep() {
        tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
            let runtime = TokioRuntime::current().unwrap();
            let tasks = || tokio::runtime::Handle::current().metrics().num_alive_tasks();
            let sleep = runtime.sleep_until(runtime.now() + Duration::from_millis(20));
            drop(runtime);
            sleep.await;
            while tasks() > 0 {
                tokio::task::yield_now().await;
            }
        });
    }

    #[test]
    fn a_thread_and_its_runtime_can_be_used_in_catch_unwind() {
        let thread = IoThread::start().unwrap();
        let runtime = thread.runtime();
        assert!(std::panic::catch_unwind(|| runtime.now() <= thread.runtime().now()).unwrap());
        assert!(std::panic::catch_unwind(move || drop((runtime, thread))).is_ok());
    }

    #[test]
    fn current_without_a_tokio_runtime_is_a_clear_error() {
        let error = TokioRuntime::current().unwrap_err();
        assert_eq!(error.kind(), ErrorKind::InvalidInput);
        assert!(error.to_string().contains("no tokio runtime"));
    }
}
