//! Three shortcuts that avoid switches between the service's threads and the I/O thread.
//!
//! They exist only for speed. With them, a lock on Redis takes 1.2 times as long as bare scripts
//! instead of 1.55 times. That was measured when they were added, together with `commits_inline`
//! and Redis's `plain.lua`.
//!
//! **The first poll runs inline** ([`begin`]). A new task often only sends a request and waits. So
//! it is polled once on the caller's thread, and the I/O thread stays idle until the answer
//! arrives. This is safe because the task cannot get lost: its waker owns it, and hands it to the
//! runtime when woken or dropped.
//!
//! **Spawns are batched** ([`SpawnQueue`]). A spawn from another thread costs a system call, which
//! is a tenth of the work for a busy lock. With the queue, the first task wakes the I/O thread, and
//! later ones join it. This is safe because the queue closes with the thread, and then drops its
//! tasks as tokio would.
//!
//! **Wakes are batched** ([`wake`], [`wake_others`]). The I/O thread often has answers for many
//! tasks at once. Waking another thread may preempt it, which costs more than the answer did. So it
//! queues the wakers until it has nothing else to do. The first woken task wakes the rest, which
//! mostly share its runtime, where a wake is cheap. This is safe because that help is optional: the
//! I/O thread empties the queue itself, even when it ends.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::task::{Context, Wake, Waker};
use std::{fmt, mem};

use tokio::sync::Notify;
use tokio::task::unconstrained;

use super::{BoxFuture, ForkGuard, Runtime};
use crate::contain::contain;
use crate::log;
use crate::sync::lock;

/// Polls `task` once on this thread. If it is still pending, it moves to `runtime` when it is
/// woken, or when its last waker is dropped.
///
/// The task must not wait for work that this thread's runtime does only when idle, such as tokio's
/// `yield_now`. That runtime may never be idle again.
pub(crate) fn begin(runtime: &Arc<dyn Runtime>, name: &'static str, mut task: BoxFuture<'static, ()>) {
    let first_waker =
        Arc::new(FirstWaker { runtime: Arc::clone(runtime), name, stage: Mutex::new(Stage::Polling) });
    let waker = Waker::from(Arc::clone(&first_waker));
    // Ignore tokio's budget for the calling task. An exhausted budget would defer the wake until
    // this thread yields.
    let first = pin!(unconstrained(task.as_mut())).poll(&mut Context::from_waker(&waker));
    if first.is_ready() {
        return;
    }
    let mut stage = lock(&first_waker.stage);
    if let Stage::Polling = *stage {
        *stage = Stage::Waiting(task);
        return;
    }
    drop(stage);
    runtime.spawn(name, task);
}

/// The waker of a task's first poll. It owns the pending task until the first wake.
struct FirstWaker {
    runtime: Arc<dyn Runtime>,
    name: &'static str,
    stage: Mutex<Stage>,
}

enum Stage {
    /// The first poll is running.
    Polling,
    /// The task is pending, and has not been woken yet.
    Waiting(BoxFuture<'static, ()>),
    /// The task was woken and moved to the runtime.
    Woken,
}

impl FirstWaker {
    fn move_to_runtime(&self) {
        let stage = mem::replace(&mut *lock(&self.stage), Stage::Woken);
        if let Stage::Waiting(task) = stage {
            self.runtime.spawn(self.name, task);
        }
    }
}

impl Wake for FirstWaker {
    fn wake(self: Arc<Self>) {
        self.move_to_runtime();
    }
}

impl Drop for FirstWaker {
    fn drop(&mut self) {
        self.move_to_runtime();
    }
}

/// Tasks that other threads have spawned, and that the I/O thread has yet to start.
pub(super) struct SpawnQueue {
    /// It is `None` once the I/O thread has ended.
    waiting: Mutex<Option<Vec<BoxFuture<'static, ()>>>>,
    pushed: Notify,
    home: ForkGuard,
}

impl fmt::Debug for SpawnQueue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SpawnQueue").finish_non_exhaustive()
    }
}

impl SpawnQueue {
    pub(super) fn new() -> Arc<Self> {
        Arc::new(Self {
            waiting: Mutex::new(Some(Vec::new())),
            pushed: Notify::new(),
            home: ForkGuard::new(),
        })
    }

    /// Queues a task for the I/O thread. Drops it if that thread has ended, or in a fork, which has
    /// no such thread.
    pub(super) fn push(&self, task: BoxFuture<'static, ()>) {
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
        self.pushed.notify_one();
    }

    /// Starts the queued tasks on `runtime`, for as long as that runs.
    pub(super) fn serve(
        self: Arc<Self>,
        runtime: tokio::runtime::Handle,
    ) -> impl Future<Output = ()> + Send + use<> {
        // Create the guard outside the future, because the runtime may end before the first poll.
        let guard = CloseOnDrop(self);
        async move {
            loop {
                guard.0.pushed.notified().await;
                let tasks = lock(&guard.0.waiting).as_mut().map(mem::take).unwrap_or_default();
                for task in tasks {
                    drop(runtime.spawn(task));
                }
            }
        }
    }
}

/// Closes the queue, and drops its tasks, when the serving task is dropped.
struct CloseOnDrop(Arc<SpawnQueue>);

impl Drop for CloseOnDrop {
    fn drop(&mut self) {
        let left = lock(&self.0.waiting).take();
        drop(left);
    }
}

/// The wakers that are due in one process, in order. Any of its threads may take and wake them.
#[derive(Default)]
struct DueWakers {
    home: ForkGuard,
    queue: Mutex<VecDeque<Waker>>,
    /// A fork has its own queue. This one may be locked there, and holds tasks of the parent.
    of_fork: OnceLock<Box<Self>>,
}

/// Locks the queue of this process.
fn due_wakers() -> MutexGuard<'static, VecDeque<Waker>> {
    static FIRST: OnceLock<DueWakers> = OnceLock::new();
    let mut due = FIRST.get_or_init(DueWakers::default);
    while due.home.is_forked() {
        due = due.of_fork.get_or_init(Box::default);
    }
    lock(&due.queue)
}

thread_local! {
    /// Notifies the task that empties [`DueWakers`]. It is set only on an I/O thread.
    static NOTIFIER: RefCell<Option<Arc<Notify>>> = const { RefCell::new(None) };
}

/// Wakes a task of the service, which then calls [`wake_others`]. An I/O thread queues the wake,
/// and any other thread wakes at once.
pub(crate) fn wake(waker: Waker) {
    // The thread-local is gone if the thread is exiting.
    let notifier = NOTIFIER.try_with(|notifier| notifier.borrow().clone()).ok().flatten();
    match notifier {
        Some(notifier) => {
            due_wakers().push_back(waker);
            notifier.notify_one();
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
    let count = due_wakers().len();
    for _ in 0..count {
        let next = due_wakers().pop_front();
        let Some(waker) = next else { break };
        wake_now(waker);
    }
    count > 0
}

/// Wakes one task. The waker of a dead executor may panic, and that must not affect other tasks.
fn wake_now(waker: Waker) {
    if contain(|| waker.wake()).is_err() {
        log::error!("a waker has panicked; its task may never run again");
    }
}

/// Empties [`DueWakers`] for as long as this I/O thread runs.
pub(super) async fn serve_wakes() {
    let notifier = Arc::new(Notify::new());
    let _guard = WakeOnDrop;
    // Create the queue at the start, because a fork must not inherit it half-initialised.
    drop(due_wakers());
    NOTIFIER.set(Some(Arc::clone(&notifier)));
    loop {
        notifier.notified().await;
        while wake_others() {}
    }
}

/// Wakes the remaining tasks when the I/O thread or its runtime ends.
struct WakeOnDrop;

impl Drop for WakeOnDrop {
    fn drop(&mut self) {
        NOTIFIER.set(None);
        while wake_others() {}
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;
    use std::sync::atomic::{AtomicUsize, Ordering};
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
        let (done, thread_id) = mpsc::channel();
        let task = async move {
            wait.await;
            done.send(thread::current().id()).unwrap();
        };
        begin(runtime, "test", Box::pin(task));
        thread_id
    }

    #[test]
    fn a_task_ends_here_if_it_can_and_goes_on_elsewhere_once_it_is_woken() {
        let (_thread, runtime) = runtime();
        let here = thread::current().id();
        assert_eq!(begin_waiting(&runtime, async {}).try_recv(), Ok(here));
        let (answer, answered) = oneshot::channel::<()>();
        let thread_id = begin_waiting(&runtime, answered);
        assert!(thread_id.try_recv().is_err());
        answer.send(()).unwrap();
        assert_ne!(thread_id.recv_timeout(Duration::from_secs(5)).unwrap(), here);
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
        let thread_id = service.block_on(async { begin_waiting(&runtime, tokio::task::yield_now()) });
        drop(service);
        thread_id.recv_timeout(Duration::from_secs(5)).unwrap();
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
        for thread_id in [never, asleep, late] {
            assert_eq!(
                thread_id.recv_timeout(Duration::from_secs(5)),
                Err(mpsc::RecvTimeoutError::Disconnected)
            );
        }
    }

    /// Counts its drop, and spawns another task while it is dropped.
    struct SpawnsOnDrop(Arc<SpawnQueue>, Arc<AtomicUsize>);

    impl Drop for SpawnsOnDrop {
        fn drop(&mut self) {
            self.1.fetch_add(1, Ordering::SeqCst);
            self.0.push(Box::pin(async {}));
        }
    }

    #[test]
    fn tasks_queued_before_or_after_the_end_are_dropped_with_what_they_own() {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let (queue, dropped) = (SpawnQueue::new(), Arc::new(AtomicUsize::new(0)));
        let (started, has_started) = mpsc::channel();
        let task = |dropped: &Arc<AtomicUsize>| {
            let (last, started) = (SpawnsOnDrop(Arc::clone(&queue), Arc::clone(dropped)), started.clone());
            Box::pin(async move {
                let _last = last;
                started.send(()).unwrap();
                std::future::pending().await
            })
        };
        runtime.spawn(Arc::clone(&queue).serve(runtime.handle().clone()));
        queue.push(task(&dropped));
        runtime.block_on(async {
            while has_started.try_recv().is_err() {
                tokio::task::yield_now().await;
            }
        });
        queue.push(task(&dropped));
        drop(runtime);
        assert_eq!(dropped.load(Ordering::SeqCst), 2);
        queue.push(task(&dropped));
        assert_eq!(dropped.load(Ordering::SeqCst), 3);
    }

    struct Reporting(mpsc::Sender<()>);

    impl Wake for Reporting {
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
        let waker = move || Waker::from(Arc::new(Reporting(sender.clone())));
        let all = |count: usize| (0..count).for_each(|_| woken.recv_timeout(Duration::from_secs(5)).unwrap());
        wake(waker());
        woken.try_recv().expect("a thread of the service wakes at once");
        for ends in [false, true] {
            let thread = Arc::new(IoThread::start().unwrap());
            let (waker, itself) = (waker.clone(), Arc::clone(&thread));
            let task = async move {
                if ends {
                    itself.stop();
                }
                for _ in 0..3 {
                    wake(Waker::from(Arc::new(Broken)));
                    wake(waker());
                }
            };
            thread.runtime().spawn("test", Box::pin(task));
            all(3);
        }
    }
}
