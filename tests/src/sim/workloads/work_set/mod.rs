//! The nodes add items, run them in handlers and from streams, and change them and their limits.
//!
//! All features of a work-set are [`Choices`], so any of them meet. [`referee`] compares what the
//! nodes see with the commits of the store. In some runs the nodes settle their [`claims`] by hand
//! instead, and the history judges them.

mod backlog;
pub(in crate::sim) mod burst;
mod callers;
pub(in crate::sim) mod claims;
mod handlers;
pub(in crate::sim) mod kept;
pub(in crate::sim) mod key_limits;
pub(in crate::sim) mod keys;
pub(in crate::sim) mod referee;
mod stored;
pub(in crate::sim) mod tolerance;

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use ha_core::work_set::{Headers, OnDeadLetter, Retention, Retry, WorkSet};
use ha_core::{Coordinator, Error};

use crate::sim::node::Node;
use crate::sim::options::{Fixed, Options};
use crate::sim::plan::{FaultKind, Plan};
use crate::sim::workload::Workload;
use crate::sim::world::cluster::Cluster;
use referee::{Notes, Referee};
use stored::Set;

pub(crate) const WORKERS: Fixed =
    &[("by hand", 0), ("pace", 0), ("keys", 0), ("keep", 0), ("removals", 0), ("extras", 1), ("burst", 0)];
pub(crate) const KEYS: Fixed =
    &[("by hand", 0), ("pace", 1), ("keys", 1), ("keep", 0), ("removals", 1), ("extras", 0), ("deadline", 0)];
pub(crate) const TRACKERS: Fixed =
    &[("by hand", 0), ("pace", 2), ("keys", 0), ("keep", 1), ("removals", 1), ("extras", 0), ("burst", 0)];

/// The work-set that is deleted repeatedly.
const SCRATCH: Set = Set { name: "scratch", ids: 3 };
/// The item that callers delete if it is a dead letter.
const REMOVABLE: &str = "m0";
/// After this many failures an item is a dead letter, unless it is polled.
const FAILURES: u32 = 2;
const BACK_OFF: Duration = Duration::from_millis(400);
/// The pause between two polls after the faults.
const POLL_EVERY: Duration = Duration::from_secs(2);
/// Two windows are shorter than any hold, and one is longer.
const RATES: [&str; 4] = ["1/300ms", "2/1s", "3/1s", "10/6s"];

/// The options, which are the same on all nodes of a run.
#[derive(Debug)]
struct Choices {
    pace: Pace,
    /// The work-set that always has workers. It has few ids, so that calls collide.
    set: Set,
    /// How a dead letter affects its key, if the items have keys.
    keys: Option<OnDeadLetter>,
    /// Whether callers change the limits of those keys.
    has_key_limits: bool,
    /// The outage tolerance that the nodes set, in ttls.
    tolerance: Option<u32>,
    /// How many items a node may keep. In some runs that is too few for all of them.
    keep: usize,
    prefetch: usize,
    has_deadline: bool,
    /// Whether callers remove items that are open.
    removes: bool,
    /// Whether the nodes also use [`SCRATCH`] and a rate limit.
    has_extras: bool,
    has_burst: bool,
}

/// What the handlers are like.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Pace {
    /// They take as long as other holders, and half of them fail. Some hang.
    Slow,
    /// They are quick, and some add successors. There are enough items to fill a page of a queue.
    Quick,
    /// They look at an execution, which hardly ever ends.
    Polling,
}

/// How a handler ends, unless it is dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    Complete,
    Fail,
    Panic,
    Bury,
    Postpone(Duration),
}

#[derive(Debug)]
struct WorkSets {
    choices: Choices,
    notes: Mutex<Notes>,
}

/// The state of one process.
#[derive(Clone)]
struct Worker {
    referee: Referee,
    work: WorkSet<u64>,
    is_closing: Arc<AtomicBool>,
}

pub(crate) fn new(options: &Options) -> Arc<dyn Workload> {
    use OnDeadLetter::{Block, Skip};
    if options.one_in(8, "by hand") {
        return claims::new(options);
    }
    let pace = options.one_of("pace", &[Pace::Slow, Pace::Quick, Pace::Polling]);
    let ids = match pace {
        Pace::Slow => 8,
        Pace::Quick => 40,
        Pace::Polling if options.one_in(8, "many items") => kept::MANY,
        Pace::Polling => 16,
    };
    let choices = Choices {
        pace,
        set: Set { name: "mails", ids },
        keys: options.one_in(2, "keys").then(|| options.one_of("dead letters", &[Block, Block, Block, Skip])),
        has_key_limits: options.one_in(2, "key limits"),
        tolerance: options.one_in(3, "tolerance").then(|| options.one_of("tolerated ttls", &[1, 2])),
        keep: if options.one_in(2, "keep") { options.one_of("kept", &[2, 100, 100, 100, 100]) } else { 0 },
        prefetch: options.one_of("prefetch", &[0, 0, 2]),
        has_deadline: pace == Pace::Polling || options.one_in(2, "deadline"),
        removes: options.one_in(2, "removals"),
        has_extras: options.one_in(4, "extras"),
        has_burst: options.one_in(3, "burst"),
    };
    Arc::new(WorkSets { choices, notes: Mutex::default() })
}

#[async_trait]
impl Workload for WorkSets {
    fn shape(&self, plan: &mut Plan) {
        plan.without(&[FaultKind::Lose, FaultKind::Delete]);
        // A rate limit tolerates clocks that run 0.1 % fast.
        plan.clock_rate %= 1_000;
        if self.choices.has_steps() {
            kept::shape(&self.choices, plan);
        }
    }

    fn begin(self: Arc<Self>, cluster: &Arc<Cluster>) {
        let referee = Referee::new(cluster, &self);
        cluster.server.watch_commits(referee.clone());
        if self.choices.has_steps() {
            cluster.direct(referee.judge_steps());
        }
    }

    async fn serve(self: Arc<Self>, node: Node, coordinator: Coordinator) -> Result<(), Error> {
        let choices = &self.choices;
        let work = choices.apply(coordinator.work_set(choices.set.name)?, &node.plan);
        let node =
            node.with(Worker { referee: Referee::new(&node, &self), work, is_closing: Arc::default() });
        node.start_handlers();
        node.start_callers(&coordinator)?;
        if choices.has_burst {
            node.start_burst(&coordinator)?;
        }
        if choices.has_steps() {
            node.take_steps(&coordinator).await;
        }
        Ok(())
    }

    fn finish(self: Arc<Self>, cluster: &Arc<Cluster>) {
        Referee::new(cluster, &self).check_end();
    }
}

impl Choices {
    /// Whether the run ends with the steps of [`kept`].
    fn has_steps(&self) -> bool {
        self.pace == Pace::Polling && self.keep > 0 && self.keys.is_none()
    }

    fn deadline(&self, plan: &Plan) -> Option<Duration> {
        self.has_deadline.then(|| if self.pace == Pace::Polling { POLL_EVERY / 4 } else { plan.ttl / 2 })
    }

    fn apply(&self, work: WorkSet<u64>, plan: &Plan) -> WorkSet<u64> {
        let work = if self.pace == Pace::Polling {
            work.retry(Retry::default().backoff_max(POLL_EVERY).consecutive_failures(true).max_abandons(100))
        } else {
            work.retry(retry()).retention(Retention::default().time(Duration::from_secs(2)))
        };
        let work = work.keep(self.keep).prefetch(self.prefetch);
        self.deadline(plan).into_iter().fold(work, WorkSet::deadline)
    }
}

impl Node<Worker> {
    fn choices(&self) -> &Choices {
        self.own.referee.choices()
    }
}

fn retry() -> Retry {
    Retry::default().max_failures(FAILURES).backoff(BACK_OFF)
}

/// The headers of the item with this payload. Every third item has none.
fn headers_of(payload: u64) -> Headers {
    (!payload.is_multiple_of(3)).then(|| ("trace".to_owned(), payload.to_string())).into_iter().collect()
}
