//! Waking those who wait for an answer, all together.
//!
//! The I/O thread often has answers for many tasks of the service at once. Each wake of another
//! thread may put that thread in the place of this one, which costs more than the answer. So they
//! are gathered here until nothing else is to be done on the I/O thread, and whoever is woken first
//! wakes the others: those are mostly tasks of its own runtime, where that is cheap. Nobody depends
//! on it: the I/O thread goes on waking until all are awake.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex};
use std::task::Waker;

use tokio::sync::Notify;

use crate::sync::lock;

/// The wakers that are due, in order. Any thread may take and wake them.
static SLEEPERS: Mutex<VecDeque<Waker>> = Mutex::new(VecDeque::new());

thread_local! {
    /// Notifies the task that drains [`DUE_WAKERS`]. It is set only on an I/O thread.
    static BELL: RefCell<Option<Arc<Notify>>> = const { RefCell::new(None) };
}

/// Wakes a task of the service, which then calls [`wake_others`]. An I/O thread queues the wake,
/// and any other thread wakes at once.
pub(crate) fn wake(waker: Waker) {
    // The thread-local is gone if the thread is exiting.
    let bell = BELL.try_with(|bell| bell.borrow().clone()).ok().flatten();
    match bell {
        Some(bell) => {
            lock(&SLEEPERS).push_back(waker);
            bell.notify_one();
        }
        None => wake_now(waker),
    }
}

/// Wakes all tasks that are queued now, and returns whether there were any. A woken task calls
/// this.
///
/// If there were any, the caller must yield once before it continues. Tokio puts the last woken
/// task into this thread's LIFO slot, where no other thread can steal it
/// ([tokio#4941](https://github.com/tokio-rs/tokio/issues/4941)).
pub(crate) fn wake_others() -> bool {
    let count = lock(&SLEEPERS).len();
    for _ in 0..count {
        let next = lock(&SLEEPERS).pop_front();
        let Some(waker) = next else { break };
        wake_now(waker);
    }
    count > 0
}

/// Wakes one task. The waker of a dead executor may panic, and that must not affect other tasks.
fn wake_now(waker: Waker) {
    if catch_unwind(AssertUnwindSafe(|| waker.wake())).is_err() {
        tracing::error!("a waker has panicked; its task may never run again");
    }
}

/// Drains [`DUE_WAKERS`] for as long as this I/O thread runs.
pub(super) async fn serve() {
    let bell = Arc::new(Notify::new());
    let _served = Served;
    BELL.set(Some(Arc::clone(&bell)));
    loop {
        bell.notified().await;
        while wake_others() {}
    }
}

/// Wakes the remaining tasks when the I/O thread or its runtime ends.
struct Served;

impl Drop for Served {
    fn drop(&mut self) {
        BELL.set(None);
        while wake_others() {}
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::task::Wake;
    use std::time::Duration;

    use super::*;
    use crate::runtime::{IoThread, Runtime};

    struct Sleeper(mpsc::Sender<()>);

    impl Wake for Sleeper {
        fn wake(self: Arc<Self>) {
            self.0.send(()).unwrap();
        }
    }

    struct Broken;

    impl Wake for Broken {
        fn wake(self: Arc<Self>) {
            panic!("a waker that is broken");
        }
    }

    #[test]
    fn all_are_woken_without_help_and_also_by_a_thread_that_ends() {
        let (sender, woken) = mpsc::channel();
        let sleeper = move || Waker::from(Arc::new(Sleeper(sender.clone())));
        let all = |count: usize| (0..count).for_each(|_| woken.recv_timeout(Duration::from_secs(5)).unwrap());
        wake(sleeper());
        woken.try_recv().expect("a thread of the service wakes at once");
        for ends in [false, true] {
            let thread = Arc::new(IoThread::start().unwrap());
            let (sleeper, itself) = (sleeper.clone(), Arc::clone(&thread));
            let task = async move {
                if ends {
                    itself.stop();
                }
                for _ in 0..3 {
                    wake(Waker::from(Arc::new(Broken)));
                    wake(sleeper());
                }
            };
            thread.runtime().spawn("test", Box::pin(task));
            all(3);
        }
    }
}
