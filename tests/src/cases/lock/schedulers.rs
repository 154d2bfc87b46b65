//! A scenario: schedulers limit concurrent executions with a semaphore, and are killed one by one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use ha_core::Coordinator;
use ha_core::lock::Semaphore;
use tokio::task::JoinSet;

use crate::fixtures::{Context, NodeThread, Shares, queue_entries};

crate::case::cases! {
    "schedulers";
    a_threshold_holds_and_no_permit_is_lost_while_schedulers_are_killed { guarantee: "G146" }
}

const THRESHOLD: u32 = 3;
const SCHEDULERS: usize = 5;
const REQUESTS: u32 = 500;
/// How many requests are executed between two kills.
const KILL_EVERY: usize = 80;

/// The state of each request, and which schedulers are dead.
#[derive(Debug, Default)]
struct Requests {
    waiting: BTreeSet<u32>,
    running: BTreeMap<u32, usize>,
    done: BTreeSet<u32>,
    dead: BTreeSet<usize>,
}

#[derive(Debug)]
struct Cluster {
    requests: Mutex<Requests>,
    shares: Shares,
}

impl Cluster {
    fn requests(&self) -> std::sync::MutexGuard<'_, Requests> {
        self.requests.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn next(&self, scheduler: usize) -> Option<u32> {
        let mut requests = self.requests();
        if requests.dead.contains(&scheduler) {
            return None;
        }
        let request = requests.waiting.pop_first()?;
        requests.running.insert(request, scheduler);
        Some(request)
    }

    /// Marks a scheduler as dead, and puts its requests back for the others.
    fn mark_dead(&self, scheduler: usize) {
        let mut requests = self.requests();
        requests.dead.insert(scheduler);
        let (dead, alive) =
            std::mem::take(&mut requests.running).into_iter().partition(|(_, other)| *other == scheduler);
        requests.running = alive;
        let dead: BTreeMap<u32, usize> = dead;
        requests.waiting.extend(dead.into_keys());
    }

    /// Records the end of an execution. A request whose permit was lost meanwhile is executed
    /// again.
    fn executed(&self, scheduler: usize, request: u32, valid: bool) {
        let mut requests = self.requests();
        if requests.dead.contains(&scheduler) {
            // The request was put back when the scheduler died.
            return;
        }
        requests.running.remove(&request);
        if valid {
            requests.done.insert(request);
        } else {
            requests.waiting.insert(request);
        }
    }

    fn is_over(&self) -> bool {
        self.requests().done.len() == REQUESTS as usize
    }
}

/// One scheduler process. A killed one stops running, but its guards are never dropped.
struct Scheduler {
    id: usize,
    dead: Arc<AtomicBool>,
    thread: Option<NodeThread>,
    tasks: JoinSet<()>,
    _node: Coordinator,
}

impl Scheduler {
    async fn start(cx: &Context, id: usize, cluster: &Arc<Cluster>) -> Self {
        let (node, thread) = cx.dying_node(&format!("scheduler-{id}")).await;
        let dead = Arc::new(AtomicBool::new(false));
        let mut tasks = JoinSet::new();
        for _ in 0..4 {
            let semaphore = node.semaphore("policy", THRESHOLD).unwrap();
            tasks.spawn(work(id, semaphore, Arc::clone(cluster), Arc::clone(&dead)));
        }
        Self { id, dead, thread: Some(thread), tasks, _node: node }
    }

    fn kill(&mut self, cluster: &Cluster) {
        self.dead.store(true, Ordering::SeqCst);
        if let Some(thread) = self.thread.take() {
            thread.stop();
        }
        cluster.mark_dead(self.id);
    }
}

async fn work(id: usize, semaphore: Semaphore, cluster: Arc<Cluster>, dead: Arc<AtomicBool>) {
    let gone = || dead.load(Ordering::SeqCst);
    loop {
        let Some(request) = cluster.next(id) else {
            tokio::time::sleep(Duration::from_millis(1)).await;
            continue;
        };
        let guard = match semaphore.acquire().await {
            Ok(guard) => guard,
            Err(error) => {
                assert!(gone(), "{error}");
                return;
            }
        };
        if !gone() {
            cluster.shares.enter(&guard, 1);
            tokio::time::sleep(Duration::from_millis(1)).await;
            // On a slow store, such short executions need not overlap by themselves.
            while cluster.shares.busiest() < u64::from(THRESHOLD) {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        }
        if gone() {
            // A dead process releases nothing. Only the clock ends its grant.
            std::future::pending::<()>().await;
        }
        let valid = guard.is_valid();
        cluster.shares.leave(&guard);
        let released = guard.release().await;
        assert!(released.is_ok() || gone(), "{released:?}");
        cluster.executed(id, request, valid);
    }
}

async fn a_threshold_holds_and_no_permit_is_lost_while_schedulers_are_killed(cx: Context) {
    let requests = Requests { waiting: (0..REQUESTS).collect(), ..Requests::default() };
    let cluster = Arc::new(Cluster { requests: Mutex::new(requests), shares: Shares::new(THRESHOLD.into()) });
    let mut schedulers = Vec::new();
    for id in 0..SCHEDULERS {
        schedulers.push(Scheduler::start(&cx, id, &cluster).await);
    }
    let mut kills = 0;
    while !cluster.is_over() {
        let until = KILL_EVERY * (kills + 1);
        cx.until("the schedulers make progress", 50, async || {
            cluster.requests().done.len() >= until || cluster.is_over()
        })
        .await;
        if cluster.is_over() {
            break;
        }
        let next = SCHEDULERS + kills;
        schedulers[kills].kill(&cluster);
        schedulers.push(Scheduler::start(&cx, next, &cluster).await);
        kills += 1;
    }
    assert!(kills >= 5, "{kills} kills are too few to judge by");
    assert_eq!(cluster.shares.busiest(), u64::from(THRESHOLD));
    // No killed scheduler keeps a permit, so all permits are free again soon.
    let (node, judge) = (cx.node("auditor").await, cx.session().await);
    let semaphore = node.semaphore("policy", THRESHOLD).unwrap();
    let all = cx.within("all permits are free", 20, semaphore.acquire_many(THRESHOLD)).await.unwrap();
    assert!(all.is_valid());
    all.release().await.unwrap();
    cx.until("the queue is empty", 20, async || queue_entries(&*judge, "policy").await.is_empty()).await;
    for mut scheduler in schedulers {
        scheduler.tasks.abort_all();
        while let Some(ended) = scheduler.tasks.join_next().await {
            assert!(ended.as_ref().err().is_none_or(|error| !error.is_panic()), "{ended:?}");
        }
    }
}
