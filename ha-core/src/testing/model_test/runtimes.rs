//! Runtimes with virtual time, and small helpers for unit tests.
//!
//! [`TestRuntime`] polls only the tasks that were woken, so it exposes a missing wake-up.
//! [`Manual`] polls every task in each round, so a future can wait for a plain flag.

use std::collections::BTreeMap;
use std::fmt;
use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use crate::memory::MemoryBackend;
use crate::runtime::{BoxFuture, Instant, Runtime};
use crate::spi::{Backend, Collection, Key, Name, Session, SessionRequest, WatchEvent, WatchStream};
use crate::sync::lock;

/// A runtime that honours wakers. Its clock moves only when a test advances it, or blocks on a
/// future that sleeps.
#[derive(Clone, Default)]
pub(crate) struct TestRuntime(Arc<Inner>);

#[derive(Default)]
struct Inner {
    now: Mutex<Duration>,
    timers: Mutex<BTreeMap<(Instant, usize), Waker>>,
    sleeps: AtomicUsize,
    tasks: Mutex<Vec<Task>>,
    polls: AtomicUsize,
}

struct Task {
    future: BoxFuture<'static, ()>,
    woken: Arc<Flag>,
}

/// A waker that records whether it was woken.
pub(crate) struct Flag(AtomicBool);

impl Flag {
    pub(crate) fn raised() -> Arc<Self> {
        Arc::new(Self(AtomicBool::new(true)))
    }

    /// Whether it was raised since the last call.
    pub(crate) fn lower(&self) -> bool {
        self.0.swap(false, Ordering::SeqCst)
    }
}

impl Wake for Flag {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::SeqCst);
    }
}

impl TestRuntime {
    pub(crate) fn new() -> Self {
        Self::default()
    }

    /// How many tasks have not ended, after running them.
    pub(crate) fn tasks(&self) -> usize {
        self.run();
        lock(&self.0.tasks).len()
    }

    /// How often tasks were polled so far.
    pub(crate) fn polls(&self) -> usize {
        self.0.polls.load(Ordering::SeqCst)
    }

    /// Polls the tasks that were woken, until all wait.
    pub(crate) fn run(&self) {
        loop {
            let tasks = std::mem::take(&mut *lock(&self.0.tasks));
            let mut idle = true;
            for mut task in tasks {
                let woken = task.woken.lower();
                idle &= !woken;
                if !(woken && self.poll(&mut task).is_ready()) {
                    lock(&self.0.tasks).push(task);
                }
            }
            if idle {
                return;
            }
        }
    }

    fn poll(&self, task: &mut Task) -> Poll<()> {
        self.0.polls.fetch_add(1, Ordering::SeqCst);
        let waker = Waker::from(Arc::clone(&task.woken));
        task.future.as_mut().poll(&mut Context::from_waker(&waker))
    }

    /// Moves the clock, stopping at each deadline on the way.
    pub(crate) fn advance(&self, by: Duration) {
        let target = self.now() + by;
        self.run();
        while self.advance_to_next(target) {}
        *lock(&self.0.now) = target.since_start();
        self.run();
    }

    fn advance_to_next(&self, target: Instant) -> bool {
        let mut timers = lock(&self.0.timers);
        let Some(due) = timers.first_entry().filter(|timer| timer.key().0 <= target) else { return false };
        let ((deadline, _), waker) = due.remove_entry();
        drop(timers);
        if deadline > self.now() {
            *lock(&self.0.now) = deadline.since_start();
        }
        waker.wake();
        self.run();
        true
    }

    /// Runs `future` to its end, moving the clock when nothing else can happen.
    pub(crate) fn block_on<T>(&self, future: impl Future<Output = T>) -> T {
        let mut future = pin!(future);
        let woken = Flag::raised();
        let waker = Waker::from(Arc::clone(&woken));
        loop {
            self.run();
            if woken.lower() {
                if let Poll::Ready(result) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
                    return result;
                }
            } else {
                assert!(self.advance_to_next(Instant::from_nanos(u64::MAX)), "the future waits for nothing");
            }
        }
    }

    pub(crate) fn open(&self, backend: &MemoryBackend, node: &str, ttl: Duration) -> Arc<dyn Session> {
        self.block_on(backend.open_session(self.request(node).with_ttl(ttl))).unwrap()
    }

    pub(crate) fn observe(&self, backend: &MemoryBackend) -> Arc<dyn Session> {
        self.block_on(backend.open_session(self.request("observer"))).unwrap()
    }

    pub(crate) fn request(&self, node: &str) -> SessionRequest {
        let name = |text| Name::parse(text).unwrap();
        SessionRequest::observer(name("test"), name(node), Arc::new(self.clone()))
    }
}

impl Runtime for TestRuntime {
    fn now(&self) -> Instant {
        Instant::from_start(*lock(&self.0.now))
    }

    fn wall_clock(&self) -> Duration {
        *lock(&self.0.now)
    }

    fn sleep_until(&self, deadline: Instant) -> BoxFuture<'static, ()> {
        let runtime = self.clone();
        let id = self.0.sleeps.fetch_add(1, Ordering::SeqCst);
        Box::pin(poll_fn(move |cx| {
            if runtime.now() >= deadline {
                return Poll::Ready(());
            }
            lock(&runtime.0.timers).insert((deadline, id), cx.waker().clone());
            Poll::Pending
        }))
    }

    fn spawn(&self, _: &'static str, future: BoxFuture<'static, ()>) {
        lock(&self.0.tasks).push(Task { future, woken: Flag::raised() });
    }

    fn random(&self) -> u64 {
        4
    }
}

impl fmt::Debug for TestRuntime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TestRuntime")
    }
}

/// Polls `future` once.
pub(crate) fn poll_once<F: Future + ?Sized>(future: Pin<&mut F>) -> Poll<F::Output> {
    future.poll(&mut Context::from_waker(Waker::noop()))
}

/// The next item of `stream`, if there is one by now.
pub(crate) fn next_now(stream: &mut WatchStream) -> Poll<Option<WatchEvent>> {
    poll_once(pin!(stream.next()))
}

pub(crate) fn collection(name: &str) -> Collection {
    Collection::parse(&[name]).unwrap()
}

/// The key of `name` in the collection `c`.
pub(crate) fn key(name: &str) -> Key {
    collection("c").key(Name::parse(name).unwrap())
}

/// A runtime that ignores wakers. Its clock and its tasks advance only when a test moves them.
#[derive(Clone, Default)]
pub(crate) struct Manual(Arc<ManualInner>);

#[derive(Default)]
struct ManualInner {
    nanos: AtomicU64,
    tasks: Mutex<Vec<(&'static str, BoxFuture<'static, ()>)>>,
    interruption: Mutex<Option<Box<dyn FnOnce() + Send>>>,
}

impl Manual {
    /// Runs `meanwhile` right after the next reading of the clock, as if the reader were preempted.
    pub(crate) fn interrupt_next_reader(&self, meanwhile: impl FnOnce() + Send + 'static) {
        *lock(&self.0.interruption) = Some(Box::new(meanwhile));
    }

    /// Polls all tasks until two rounds in a row neither end nor spawn one.
    pub(crate) fn run(&self) {
        let mut quiet = 0;
        while quiet < 2 {
            let tasks = std::mem::take(&mut *lock(&self.0.tasks));
            let count = tasks.len();
            let mut context = Context::from_waker(Waker::noop());
            let mut rest: Vec<_> = tasks
                .into_iter()
                .filter_map(|(name, mut task)| {
                    task.as_mut().poll(&mut context).is_pending().then_some((name, task))
                })
                .collect();
            let mut tasks = lock(&self.0.tasks);
            quiet = if rest.len() == count && tasks.is_empty() { quiet + 1 } else { 0 };
            rest.append(&mut tasks);
            *tasks = rest;
        }
    }

    /// Moves the clock in small steps, and runs the tasks after each.
    pub(crate) fn advance(&self, by: Duration) {
        let until = self.now() + by;
        while self.now() < until {
            let next = until.min(self.now() + Duration::from_millis(10));
            self.0.nanos.store(next.nanos(), Ordering::SeqCst);
            self.run();
        }
    }

    /// Runs the tasks until `future` ends. Panics if it never does.
    pub(crate) fn block_on<T>(&self, future: impl Future<Output = T>) -> T {
        let mut future = pin!(future);
        for _ in 0..10 {
            if let Poll::Ready(value) = future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
                return value;
            }
            self.run();
        }
        panic!("the future is still pending after all tasks have run");
    }

    /// Drops every task, as the end of a process does.
    pub(crate) fn tear_down(&self) {
        let tasks = std::mem::take(&mut *lock(&self.0.tasks));
        drop(tasks);
    }

    /// How many tasks of this name have not ended.
    pub(crate) fn tasks(&self, name: &str) -> usize {
        lock(&self.0.tasks).iter().filter(|(other, _)| *other == name).count()
    }
}

impl Runtime for Manual {
    fn now(&self) -> Instant {
        let now = Instant::from_nanos(self.0.nanos.load(Ordering::SeqCst));
        let interruption = lock(&self.0.interruption).take();
        interruption.into_iter().for_each(|meanwhile| meanwhile());
        now
    }

    fn wall_clock(&self) -> Duration {
        self.now().since_start()
    }

    fn sleep_until(&self, deadline: Instant) -> BoxFuture<'static, ()> {
        let runtime = self.clone();
        Box::pin(poll_fn(move |_| if runtime.now() >= deadline { Poll::Ready(()) } else { Poll::Pending }))
    }

    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) {
        lock(&self.0.tasks).push((name, task));
    }

    fn random(&self) -> u64 {
        4
    }
}

impl fmt::Debug for Manual {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Manual").field("now", &self.now()).finish_non_exhaustive()
    }
}
