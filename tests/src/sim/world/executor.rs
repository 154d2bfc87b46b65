//! An event-driven executor with virtual time, which runs many nodes on one thread.
//!
//! The executor polls ready tasks in an order that the seed decides. When no task is ready, time
//! jumps to the next timer.
//!
//! Each task belongs to a node, and each node has a clock with its own offset and rate. A frozen
//! node is not polled while its clock keeps running, as after SIGSTOP or in a suspend. The tasks of
//! a crashed node are dropped, and tasks that their destructors start never run.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use ha_core::runtime::BoxFuture;

use super::node::{Clock, SimRuntime, Standstill};
use crate::random::Random;

/// The node that a task belongs to. Each incarnation of a node has an id of its own.
pub type NodeId = usize;

#[derive(Debug)]
struct Node {
    clock: Clock,
    crashed: bool,
    frozen: bool,
    standstill: Arc<Standstill>,
    /// Tasks that became ready while the node was frozen.
    backlog: Vec<usize>,
}

struct Task {
    node: NodeId,
    /// `None` while it is polled, and after a crash.
    future: Option<BoxFuture<'static, ()>>,
    handle: Arc<TaskWaker>,
}

#[derive(Default)]
struct Tasks {
    nodes: Vec<Node>,
    slots: Vec<Option<Task>>,
    free: Vec<usize>,
}

type Timer = Reverse<(u64, u64, usize)>;

struct Timers {
    heap: BinaryHeap<Timer>,
    wakers: Vec<Option<Waker>>,
    free: Vec<usize>,
    next: u64,
}

/// Tasks that may make progress. Shared with their wakers.
type Ready = Arc<Mutex<Vec<usize>>>;

/// The simulated world: time, tasks, randomness.
pub struct World {
    now: AtomicU64,
    ready: Ready,
    tasks: Mutex<Tasks>,
    timers: Mutex<Timers>,
    random: Mutex<Random>,
    /// The node of the task that was polled last.
    current: AtomicUsize,
    polls: AtomicU64,
    trace: AtomicU64,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

struct TaskWaker {
    id: usize,
    queued: AtomicBool,
    ready: Ready,
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if !self.queued.swap(true, Ordering::Relaxed) {
            lock(&self.ready).push(self.id);
        }
    }
}

impl World {
    /// Creates a world in which `seed` decides every random choice.
    #[must_use]
    pub fn new(seed: u64) -> Arc<Self> {
        Arc::new(Self {
            // Time starts above zero, because no real machine has an instant of zero.
            now: AtomicU64::new(1_000_000_000),
            ready: Ready::default(),
            tasks: Mutex::default(),
            timers: Mutex::new(Timers {
                heap: BinaryHeap::new(),
                wakers: Vec::new(),
                free: Vec::new(),
                next: 0,
            }),
            random: Mutex::new(Random::new(seed)),
            current: AtomicUsize::new(0),
            polls: AtomicU64::new(0),
            trace: AtomicU64::new(seed),
        })
    }

    /// The true time, in nanoseconds.
    #[must_use]
    pub fn now(&self) -> u64 {
        self.now.load(Ordering::Relaxed)
    }

    /// How many times a task was polled.
    #[must_use]
    pub fn polls(&self) -> u64 {
        self.polls.load(Ordering::Relaxed)
    }

    /// The node whose task is being polled.
    pub(crate) fn current(&self) -> NodeId {
        self.current.load(Ordering::Relaxed)
    }

    /// A digest of everything that happened: equal for equal runs.
    #[must_use]
    pub fn trace(&self) -> u64 {
        self.trace.load(Ordering::Relaxed)
    }

    /// Adds an event to the digest.
    pub fn note(&self, what: u64) {
        let trace = self.trace() ^ what.wrapping_mul(0x9E37_79B9_7F4A_7C15) ^ self.now();
        self.trace.store(trace.rotate_left(17).wrapping_mul(0xBF58_476D_1CE4_E5B9), Ordering::Relaxed);
    }

    /// Draws from the random sequence of the world.
    pub fn draw<T>(&self, draw: impl FnOnce(&mut Random) -> T) -> T {
        draw(&mut lock(&self.random))
    }

    /// Adds a node with this clock.
    pub fn add_node(&self, clock: Clock) -> NodeId {
        let mut tasks = lock(&self.tasks);
        tasks.nodes.push(Node {
            clock,
            crashed: false,
            frozen: false,
            standstill: Arc::default(),
            backlog: Vec::new(),
        });
        tasks.nodes.len() - 1
    }

    /// The runtime of a node.
    #[must_use]
    pub fn runtime(self: &Arc<Self>, node: NodeId) -> Arc<SimRuntime> {
        let (clock, standstill) = {
            let nodes = &lock(&self.tasks).nodes;
            (nodes[node].clock, Arc::clone(&nodes[node].standstill))
        };
        Arc::new(SimRuntime::new(Arc::clone(self), node, clock, standstill))
    }

    /// Whether the node crashed.
    #[must_use]
    pub fn is_crashed(&self, node: NodeId) -> bool {
        lock(&self.tasks).nodes[node].crashed
    }

    /// Stops polling the tasks of a node. Its clock keeps running.
    pub fn freeze(&self, node: NodeId) {
        lock(&self.tasks).nodes[node].frozen = true;
    }

    /// Stops polling the tasks of a node. With `clock_stops`, a planted defect, its clock stops
    /// too.
    pub fn suspend(&self, node: NodeId, clock_stops: bool) {
        self.freeze(node);
        if clock_stops {
            lock(&self.tasks).nodes[node].standstill.begin(self.now());
        }
    }

    /// Resumes the tasks of a frozen node.
    pub fn thaw(&self, node: NodeId) {
        let mut tasks = lock(&self.tasks);
        tasks.nodes[node].frozen = false;
        tasks.nodes[node].standstill.end(self.now());
        let backlog = std::mem::take(&mut tasks.nodes[node].backlog);
        lock(&self.ready).extend(backlog);
    }

    /// Drops all tasks of a node permanently. Tasks that their destructors start never run.
    pub fn crash(&self, node: NodeId) {
        let dropped: Vec<_> = {
            let mut tasks = lock(&self.tasks);
            tasks.nodes[node].crashed = true;
            let of_node = |slot: &&mut Option<Task>| slot.as_ref().is_some_and(|task| task.node == node);
            tasks.slots.iter_mut().filter(of_node).filter_map(|slot| slot.as_mut()?.future.take()).collect()
        };
        // The destructors run on that node.
        let current = self.current.swap(node, Ordering::Relaxed);
        drop(dropped);
        self.current.store(current, Ordering::Relaxed);
    }

    /// Starts a task on a node.
    pub fn spawn(&self, node: NodeId, future: BoxFuture<'static, ()>) {
        let mut tasks = lock(&self.tasks);
        if tasks.nodes[node].crashed {
            drop(tasks);
            drop(future);
            return;
        }
        let id = tasks.free.pop().unwrap_or(tasks.slots.len());
        let handle =
            Arc::new(TaskWaker { id, queued: AtomicBool::new(true), ready: Arc::clone(&self.ready) });
        let task = Some(Task { node, future: Some(future), handle });
        if id == tasks.slots.len() {
            tasks.slots.push(task);
        } else {
            tasks.slots[id] = task;
        }
        lock(&self.ready).push(id);
    }

    /// Runs until true time `end`, or until nothing can happen any more.
    pub fn run_until(self: &Arc<Self>, end: u64) {
        loop {
            while let Some(id) = self.pick() {
                self.poll(id);
            }
            if !self.advance(end) {
                return;
            }
        }
    }

    fn pick(&self) -> Option<usize> {
        let mut ready = lock(&self.ready);
        let count = ready.len();
        match count {
            0 => None,
            1 => ready.pop(),
            _ => {
                let at = self.draw(|random| random.below(count as u64));
                Some(ready.swap_remove(usize::try_from(at).unwrap_or(0)))
            }
        }
    }

    fn poll(&self, id: usize) {
        let (mut future, handle) = {
            let mut tasks = lock(&self.tasks);
            let Tasks { nodes, slots, .. } = &mut *tasks;
            let Some(task) = slots[id].as_mut() else { return };
            if nodes[task.node].frozen {
                nodes[task.node].backlog.push(id);
                return;
            }
            let Some(future) = task.future.take() else {
                // The task was dropped in a crash, or it was woken during its last poll.
                slots[id] = None;
                tasks.free.push(id);
                return;
            };
            self.current.store(task.node, Ordering::Relaxed);
            (future, Arc::clone(&task.handle))
        };
        handle.queued.store(false, Ordering::Relaxed);
        let waker = Waker::from(Arc::clone(&handle));
        self.polls.fetch_add(1, Ordering::Relaxed);
        let done = future.as_mut().poll(&mut Context::from_waker(&waker)).is_ready();
        let leftover = {
            let mut tasks = lock(&self.tasks);
            let crashed = tasks.slots[id].as_ref().is_none_or(|task| tasks.nodes[task.node].crashed);
            if done || crashed {
                // A late wake-up must not reach the next task in this slot.
                handle.queued.store(true, Ordering::Relaxed);
                tasks.slots[id] = None;
                tasks.free.push(id);
                Some(future)
            } else {
                if let Some(task) = tasks.slots[id].as_mut() {
                    task.future = Some(future);
                }
                None
            }
        };
        drop(leftover);
    }

    /// Moves time to the next timer and wakes its tasks. Returns false if no timer is due by `end`.
    fn advance(&self, end: u64) -> bool {
        let mut timers = lock(&self.timers);
        let Some(Reverse((at, _, _))) = timers.heap.peek().copied() else {
            self.now.fetch_max(end, Ordering::Relaxed);
            return false;
        };
        if at > end {
            self.now.fetch_max(end, Ordering::Relaxed);
            return false;
        }
        self.now.fetch_max(at, Ordering::Relaxed);
        while let Some(Reverse((when, _, slot))) = timers.heap.peek().copied() {
            if when > at {
                break;
            }
            timers.heap.pop();
            let waker = timers.wakers[slot].take();
            timers.free.push(slot);
            if let Some(waker) = waker {
                waker.wake();
            }
        }
        true
    }

    fn add_timer(&self, at: u64, waker: Waker) {
        let mut timers = lock(&self.timers);
        timers.next += 1;
        let order = timers.next;
        let slot = timers.free.pop().unwrap_or(timers.wakers.len());
        if slot == timers.wakers.len() {
            timers.wakers.push(Some(waker));
        } else {
            timers.wakers[slot] = Some(waker);
        }
        timers.heap.push(Reverse((at, order, slot)));
    }

    /// Waits for a duration in true time.
    pub fn sleep(self: &Arc<Self>, span: Duration) -> Sleep {
        self.sleep_until(self.now() + u64::try_from(span.as_nanos()).unwrap_or(u64::MAX / 4))
    }

    /// Waits until a true time.
    pub fn sleep_until(self: &Arc<Self>, at: u64) -> Sleep {
        Sleep { world: Arc::clone(self), at, waker: None }
    }

    /// Drops every task, so that nothing keeps the world alive.
    pub fn end(&self) {
        let nodes = lock(&self.tasks).nodes.len();
        for node in 0..nodes {
            self.crash(node);
        }
        lock(&self.timers).wakers.clear();
        lock(&self.timers).heap.clear();
    }
}

impl fmt::Debug for World {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("World").field("now", &self.now()).finish_non_exhaustive()
    }
}

/// A sleep in true time.
#[derive(Debug)]
pub struct Sleep {
    world: Arc<World>,
    at: u64,
    waker: Option<Waker>,
}

impl Future for Sleep {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        if self.world.now() >= self.at {
            return Poll::Ready(());
        }
        if self.waker.as_ref().is_none_or(|waker| !waker.will_wake(cx.waker())) {
            self.waker = Some(cx.waker().clone());
            self.world.add_timer(self.at, cx.waker().clone());
        }
        Poll::Pending
    }
}
