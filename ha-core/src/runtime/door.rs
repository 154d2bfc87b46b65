//! How tasks get onto a runtime from other threads.
//!
//! To start one there directly costs a call of the system each time, a tenth of the work for a busy
//! lock. Behind a door the first one that comes wakes the thread, for all that come until it looks.

use std::fmt;
use std::mem::take;
use std::sync::{Arc, Mutex};

use tokio::sync::Notify;

use super::{BoxFuture, ForkGuard};
use crate::sync::lock;

type Task = BoxFuture<'static, ()>;

/// Tasks that other threads have spawned, and that the I/O thread has yet to start.
pub(super) struct Door {
    /// It is `None` once the I/O thread has ended.
    waiting: Mutex<Option<Vec<Task>>>,
    has_come: Notify,
    home: ForkGuard,
}

impl fmt::Debug for Door {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Door").finish_non_exhaustive()
    }
}

impl Door {
    pub(super) fn new() -> Arc<Self> {
        Arc::new(Self {
            waiting: Mutex::new(Some(Vec::new())),
            has_come: Notify::new(),
            home: ForkGuard::new(),
        })
    }

    /// Queues a task for the I/O thread. Drops it if that thread has ended, or in a fork, which has
    /// no such thread.
    pub(super) fn pass(&self, task: Task) {
        if self.home.is_forked() {
            return;
        }
        let mut waiting = lock(&self.waiting);
        let Some(tasks) = waiting.as_mut() else {
            // Unlock first: dropping the task may spawn another one.
            drop(waiting);
            drop(task);
            return;
        };
        tasks.push(task);
        drop(waiting);
        self.has_come.notify_one();
    }

    /// Starts the queued tasks on `runtime`, for as long as that runs.
    pub(super) fn serve(
        self: Arc<Self>,
        runtime: tokio::runtime::Handle,
    ) -> impl Future<Output = ()> + Send + use<> {
        // Create the guard outside the future, because the runtime may end before the first poll.
        let open = Open(self);
        async move {
            loop {
                open.0.has_come.notified().await;
                let tasks = lock(&open.0.waiting).as_mut().map(take).unwrap_or_default();
                tasks.into_iter().for_each(|task| drop(runtime.spawn(task)));
            }
        }
    }
}

/// Closes the queue, and drops its tasks, when the serving task is dropped.
struct Open(Arc<Door>);

impl Drop for Open {
    fn drop(&mut self) {
        let left = lock(&self.0.waiting).take();
        drop(left);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicUsize, Ordering};

    /// Counts its drop, and spawns another task while it is dropped.
    struct Last(Arc<Door>, Arc<AtomicUsize>);

    impl Drop for Last {
        fn drop(&mut self) {
            self.1.fetch_add(1, Ordering::SeqCst);
            self.0.pass(Box::pin(async {}));
        }
    }

    #[test]
    fn tasks_queued_before_or_after_the_end_are_dropped_with_what_they_own() {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let (door, dropped) = (Door::new(), Arc::new(AtomicUsize::new(0)));
        let (started, has_started) = std::sync::mpsc::channel();
        let task = |dropped: &Arc<AtomicUsize>| {
            let (last, started) = (Last(Arc::clone(&door), Arc::clone(dropped)), started.clone());
            Box::pin(async move {
                let _last = last;
                started.send(()).unwrap();
                std::future::pending().await
            })
        };
        runtime.spawn(Arc::clone(&door).serve(runtime.handle().clone()));
        door.pass(task(&dropped));
        runtime.block_on(async {
            while has_started.try_recv().is_err() {
                tokio::task::yield_now().await;
            }
        });
        door.pass(task(&dropped));
        drop(runtime);
        assert_eq!(dropped.load(Ordering::SeqCst), 2);
        door.pass(task(&dropped));
        assert_eq!(dropped.load(Ordering::SeqCst), 3);
    }
}
