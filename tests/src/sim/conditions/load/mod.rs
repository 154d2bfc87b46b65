//! Locks and elections under the habits of real services: backlogs, timeouts, polling, changing
//! settings, and work that hangs.
//!
//! Only J1 holds under faults, so only some runs have them.

mod elections;
mod locks;
mod referee;

use crate::sim::options::Options;
use crate::sim::rules::Scope;
use crate::sim::workload::Collections;
use crate::sim::workload::Workload;
use async_trait::async_trait;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::sim::plan::{FaultKind, Plan};
use crate::sim::rules::rules;
use crate::sim::world::cluster::Cluster;
use referee::Referee;

rules! {
    /// No grant exceeds the room of its lock, by the largest number of permits just in force. A younger
    /// holder that a larger number has admitted does not count.
    J1 ROOM_IS_KEPT: Always,
    /// While a process waits, another gets at most two grants for each share that the lock has.
    J2 OVERTAKING_IS_BOUNDED: Alone,
    /// A lock has no unused room for longer than `IDLE_MAX` while a healthy node wants it.
    J3 ROOM_IS_USED: Alone,
    /// A call that agrees with the others fails only by its timeout, or if it can no longer fit.
    J4 AGREEING_CALLS_SUCCEED: Alone,
    /// A timeout says that the lock is held only if it was.
    J5 TIMEOUTS_ARE_TRUE: Alone,
    /// A heartbeat ends a term if, and only if, it is missed during that term.
    J6 HEARTBEATS_END_TERMS: Alone,
    /// A node whose work hangs is not elected, unless an operator had removed the term of that work.
    J7 HUNG_NODES_DO_NOT_LEAD: Always,
    /// An election is not vacant for longer than `VACANT_MAX` while a healthy node campaigns.
    J8 VACANCIES_ARE_SHORT: Alone,
    /// A withheld candidacy shows in the node's health and as a problem, until it ends.
    J9 WITHHOLDING_IS_REPORTED: Alone,
}

/// The pause of a node that polls, and ten of the slowest round trips.
const IDLE_MAX: Duration = Duration::from_millis(500);
/// The ranks of all candidates, and some round trips.
const VACANT_MAX: Duration = Duration::from_secs(1);
const SAMPLE_EVERY: Duration = Duration::from_millis(50);
/// The name of the lock or the election.
const NAME: &str = "load";

/// What the nodes of a run do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Scene {
    /// The nodes take turns. The first has a backlog of calls that differ and time out.
    Backlog(Lock),
    /// Twenty nodes poll.
    Polling(Lock),
    /// The nodes keep a large semaphore full. The first keeps asking with other numbers, or as a mutex.
    Stranger,
    /// The nodes pass different numbers of permits. The first keeps setting others.
    Settings,
    /// Calls time out on a free lock, because their nodes are cut off.
    Outage,
    /// Leaders with two heartbeats for each term resign or hang.
    Hangs,
    /// The standbys do not feed a heartbeat of their election, or of their session.
    Withheld { is_session: bool },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Lock {
    Mutex,
    ReadWrite,
    Semaphore(u32),
}

impl Scene {
    const ALL: [Self; 12] = [
        Self::Backlog(Lock::Mutex),
        Self::Backlog(Lock::ReadWrite),
        Self::Backlog(Lock::Semaphore(3)),
        Self::Polling(Lock::Mutex),
        Self::Polling(Lock::ReadWrite),
        Self::Polling(Lock::Semaphore(3)),
        Self::Stranger,
        Self::Settings,
        Self::Outage,
        Self::Hangs,
        Self::Withheld { is_session: false },
        Self::Withheld { is_session: true },
    ];
}

/// The state that the nodes of a run share.
struct Load {
    scene: Scene,
    has_faults: bool,
    referee: Mutex<Referee>,
}

pub(crate) fn new(options: &Options) -> Arc<dyn Workload> {
    let scene = Scene::ALL[options.seed() as usize % Scene::ALL.len()];
    let has_faults = matches!(scene, Scene::Backlog(_) | Scene::Stranger) && options.one_in(2, "faults");
    Arc::new(Load { scene, has_faults, referee: Mutex::new(Referee::new(has_faults)) })
}

#[async_trait]
impl Workload for Load {
    fn shape(&self, plan: &mut Plan) {
        use FaultKind::{Crash, Cut, Forget, Freeze, Restart, Suspend};
        plan.safety = Duration::from_secs(12);
        plan.liveness = Duration::from_secs(3);
        plan.leave_one_broken = false;
        plan.uses_old_primary = false;
        // The other faults take a grant from a holder that cannot know it.
        plan.only(&[Cut, Freeze, Suspend, Crash, Restart, Forget]);
        if !self.has_faults {
            plan.without_faults();
        }
        match self.scene {
            Scene::Polling(_) => (plan.nodes, plan.conditions.fast_max) = (20, Duration::from_millis(20)),
            Scene::Hangs => plan.nodes = 3,
            _ => {}
        }
    }

    fn collections(&self) -> Collections {
        &[&["lock", NAME], &["lock", NAME, "record"], &["election", NAME, "record"]]
    }

    fn begin(self: Arc<Self>, cluster: &Arc<Cluster>) {
        let watched = Arc::clone(cluster);
        cluster.direct(async move {
            while watched.goes_on() {
                self.referee().sample(&watched);
                watched.sleep(SAMPLE_EVERY).await;
            }
        });
    }

    async fn boot(self: Arc<Self>, node: crate::sim::node::Node) {
        match self.scene {
            Scene::Hangs | Scene::Withheld { .. } => elections::run(node.with(self)).await,
            _ => locks::run(self, &node).await,
        }
    }

    fn finish(self: Arc<Self>, cluster: &Arc<Cluster>) {
        cluster.find_leftovers(self.collections());
        for violation in self.referee().finish() {
            cluster.violation(format_args!("{violation} ({:?})", self.scene));
        }
    }

    fn scope(&self) -> Scope {
        Scope::OneStore
    }
}

impl Load {
    fn referee(&self) -> MutexGuard<'_, Referee> {
        self.referee.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
