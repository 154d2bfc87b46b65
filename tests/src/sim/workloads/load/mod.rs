//! Locks and elections under the habits of real services: backlogs, timeouts, polling, changing
//! settings, and work that hangs.
//!
//! | id | invariant |
//! |---|---|
//! | J1 | no grant exceeds the room of its lock, by the largest number of permits just in force |
//! | J2 | while a process waits, another gets at most two grants for each share that the lock has |
//! | J3 | a lock has no unused room for longer than [`IDLE_MAX`] while a healthy node wants it |
//! | J4 | a call that agrees with the others fails only by its timeout, or if it can no longer fit |
//! | J5 | a timeout says that the lock is held only if it was |
//! | J6 | a heartbeat ends a term if, and only if, it is missed during that term |
//! | J7 | a node whose work hangs is not elected |
//! | J8 | an election is not vacant for longer than [`VACANT_MAX`] while a healthy node campaigns |
//! | J9 | a withheld candidacy shows in the node's health and as a problem, until it ends |
//!
//! Only J1 holds under faults, so only some runs have them.

mod elections;
mod locks;
mod referee;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::sim::plan::{FaultKind, Plan};
use crate::sim::world::cluster::{Cluster, Program};
use crate::sim::world::network::Conditions;
use referee::Referee;

/// The pause of a node that polls, and ten of the slowest round trips.
const IDLE_MAX: Duration = Duration::from_millis(500);
/// The ranks of all candidates, and some round trips.
const VACANT_MAX: Duration = Duration::from_secs(1);
const SAMPLE_EVERY: Duration = Duration::from_millis(50);
/// The name of the lock or the election.
pub(crate) const NAME: &str = "load";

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
pub(crate) struct Load {
    scene: Scene,
    has_faults: bool,
    referee: Mutex<Referee>,
}

impl Load {
    pub(crate) fn new(seed: u64) -> Arc<Self> {
        let scenes = Scene::ALL.len() as u64;
        let scene = Scene::ALL[(seed % scenes) as usize];
        let has_faults = seed / scenes % 2 == 1 && matches!(scene, Scene::Backlog(_) | Scene::Stranger);
        Arc::new(Self { scene, has_faults, referee: Mutex::new(Referee::new(has_faults)) })
    }

    pub(crate) fn shape(&self, plan: &mut Plan) {
        use FaultKind::{Crash, Cut, Forget, Freeze, Restart, Suspend};
        plan.safety = Duration::from_secs(12);
        plan.liveness = Duration::from_secs(3);
        plan.leave_one_broken = false;
        plan.uses_old_primary = false;
        // The other faults take a grant from a holder that cannot know it.
        plan.faults.retain(|(fault, _)| [Cut, Freeze, Suspend, Crash, Restart, Forget].contains(fault));
        if !self.has_faults {
            plan.faults.clear();
            plan.conditions = Conditions { fast_max: plan.conditions.fast_max, ..Conditions::ideal() };
        }
        match self.scene {
            Scene::Polling(_) => (plan.nodes, plan.conditions.fast_max) = (20, Duration::from_millis(20)),
            Scene::Hangs => plan.nodes = 3,
            _ => {}
        }
    }

    pub(crate) fn program(self: &Arc<Self>) -> Program {
        let load = Arc::clone(self);
        Arc::new(move |cluster, process| {
            let load = Arc::clone(&load);
            match load.scene {
                Scene::Hangs | Scene::Withheld { .. } => Box::pin(elections::run(load, cluster, process)),
                _ => Box::pin(locks::run(load, cluster, process)),
            }
        })
    }

    fn referee(&self) -> MutexGuard<'_, Referee> {
        self.referee.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn run(self: &Arc<Self>, cluster: &Arc<Cluster>) {
        let load = Arc::clone(self);
        let watched = Arc::clone(cluster);
        let sampling = async move {
            while watched.goes_on(watched.recorder.start()) {
                load.referee().sample(&watched);
                watched.world.sleep(SAMPLE_EVERY).await;
            }
        };
        cluster.world.spawn(cluster.nemesis, Box::pin(sampling));
        cluster.run();
        for violation in self.referee().finish() {
            cluster.recorder.violation(format!("{violation} ({:?})", self.scene));
        }
    }
}

/// Sleeps for a random number of milliseconds in this range.
async fn pause(cluster: &Cluster, least: u64, most: u64) {
    cluster
        .world
        .sleep(Duration::from_millis(cluster.world.draw(|random| random.between(least, most))))
        .await;
}
