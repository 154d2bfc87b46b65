//! Tasks that begin on the thread of whoever starts them, and go on where tasks belong.
//!
//! To start a task on the I/O thread costs a switch to it, and it often has nothing to do there but
//! to wait for an answer. A task that begins here leaves that thread alone until the answer has
//! come.

use std::mem;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Wake, Waker};

use tokio::task::unconstrained;

use super::{BoxFuture, Runtime};
use crate::sync::lock;

/// Polls `task` once on this thread. If it is still pending, it moves to `runtime` when it is
/// woken, or when its last waker is dropped.
///
/// The task must not wait for work that this thread's runtime does only when idle, such as tokio's
/// `yield_now`. That runtime may never be idle again.
pub(crate) fn begin(runtime: &Arc<dyn Runtime>, name: &'static str, mut task: BoxFuture<'static, ()>) {
    let begun = Arc::new(Begun { runtime: Arc::clone(runtime), name, stage: Mutex::new(Stage::Polled) });
    let waker = Waker::from(Arc::clone(&begun));
    // Ignore tokio's budget for the calling task. An exhausted budget would defer the wake until
    // this thread yields.
    let first = pin!(unconstrained(task.as_mut())).poll(&mut Context::from_waker(&waker));
    if first.is_ready() {
        return;
    }
    let mut stage = lock(&begun.stage);
    if let Stage::Polled = *stage {
        *stage = Stage::Waiting(task);
        return;
    }
    drop(stage);
    runtime.spawn(name, task);
}

/// The waker of a task's first poll. It owns the pending task until the first wake.
struct Begun {
    runtime: Arc<dyn Runtime>,
    name: &'static str,
    stage: Mutex<Stage>,
}

enum Stage {
    /// The first poll is running.
    Polled,
    /// The task is pending, and has not been woken yet.
    Waiting(BoxFuture<'static, ()>),
    /// The task was woken and moved to the runtime.
    Woken,
}

impl Begun {
    fn go_on(&self) {
        let stage = mem::replace(&mut *lock(&self.stage), Stage::Woken);
        if let Stage::Waiting(task) = stage {
            self.runtime.spawn(self.name, task);
        }
    }
}

impl Wake for Begun {
    fn wake(self: Arc<Self>) {
        self.go_on();
    }
}

impl Drop for Begun {
    fn drop(&mut self) {
        self.go_on();
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;
    use std::sync::mpsc;
    use std::task::Poll;
    use std::thread::{self, ThreadId};
    use std::time::Duration;

    use tokio::sync::oneshot;

    use super::*;
    use crate::runtime::IoThread;

    fn runtime() -> (IoThread, Arc<dyn Runtime>) {
        let thread = IoThread::start().unwrap();
        let runtime = Arc::new(thread.runtime());
        (thread, runtime)
    }

    /// Begins a task that waits, and then reports the thread that it runs on.
    fn begin_waiting(
        runtime: &Arc<dyn Runtime>,
        wait: impl Future + Send + 'static,
    ) -> mpsc::Receiver<ThreadId> {
        let (done, place) = mpsc::channel();
        let task = async move {
            wait.await;
            done.send(thread::current().id()).unwrap();
        };
        begin(runtime, "test", Box::pin(task));
        place
    }

    #[test]
    fn a_task_ends_here_if_it_can_and_goes_on_elsewhere_once_it_is_woken() {
        let (_thread, runtime) = runtime();
        let here = thread::current().id();
        assert_eq!(begin_waiting(&runtime, async {}).try_recv(), Ok(here));
        let (answer, answered) = oneshot::channel::<()>();
        let place = begin_waiting(&runtime, answered);
        assert!(place.try_recv().is_err());
        answer.send(()).unwrap();
        assert_ne!(place.recv_timeout(Duration::from_secs(5)).unwrap(), here);
        // This task is woken before its first poll has ended.
        let mut is_woken = false;
        let hasty = poll_fn(move |cx| {
            cx.waker().wake_by_ref();
            if mem::replace(&mut is_woken, true) { Poll::Ready(()) } else { Poll::Pending }
        });
        assert_ne!(begin_waiting(&runtime, hasty).recv_timeout(Duration::from_secs(5)).unwrap(), here);
    }

    #[test]
    fn a_task_is_not_lost_with_the_runtime_that_it_began_on() {
        let (_thread, runtime) = runtime();
        let service = tokio::runtime::Builder::new_current_thread().build().unwrap();
        // `yield_now` wakes the task when the service's runtime is idle, which it never is again.
        let place = service.block_on(async { begin_waiting(&runtime, tokio::task::yield_now()) });
        drop(service);
        place.recv_timeout(Duration::from_secs(5)).unwrap();
    }

    #[test]
    fn a_task_without_a_waker_moves_to_its_runtime_and_ends_with_it() {
        let (thread, runtime) = runtime();
        let mut is_first = true;
        let forgotten =
            poll_fn(move |_| if mem::take(&mut is_first) { Poll::Pending } else { Poll::Ready(()) });
        begin_waiting(&runtime, forgotten).recv_timeout(Duration::from_secs(5)).unwrap();
        let never = begin_waiting(&runtime, std::future::pending::<()>());
        let asleep = begin_waiting(&runtime, runtime.sleep_until(runtime.now() + Duration::from_secs(600)));
        drop(thread);
        let late = begin_waiting(&runtime, runtime.sleep_until(runtime.now() + Duration::from_secs(600)));
        for place in [never, asleep, late] {
            assert_eq!(place.recv_timeout(Duration::from_secs(5)), Err(mpsc::RecvTimeoutError::Disconnected));
        }
    }
}
