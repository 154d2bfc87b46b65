//! The crash detection workload: the nodes share a host, and run the election or the mutex.
//!
//! The checkers of those recipes verify the history. This module adds two invariants.
//!
//! | id | invariant | guarantee |
//! |---|---|---|
//! | D1 | a process ends the session of another only after that one has exited | G355 |
//! | D2 | if crashes are the only fault and a neighbour survives, the session ends long before its ttl | G354 |

use std::sync::Arc;
use std::time::Duration;

use ha_core::spi::SessionId;

use super::{election, mutex};
use crate::sim::counters::Counter;
use crate::sim::world::cluster::{Cluster, NAMESPACE, Process, Program};
use crate::sim::world::processes::can_be_watched;

/// How long it takes, without other faults, to connect and be watched, or to report a crash.
const SOON: Duration = Duration::from_millis(500);

/// The program of every node.
#[must_use]
pub(crate) fn program() -> Program {
    Arc::new(|cluster, process| {
        if cluster.plan.only_crashes && process.incarnation == 1 && can_be_watched(&process, &cluster.plan) {
            cluster
                .world
                .spawn(cluster.nemesis, Box::pin(expect_report(Arc::clone(&cluster), process.clone())));
        }
        let recipe = if cluster.plan.takes() { election::program() } else { mutex::program() };
        recipe(cluster, process)
    })
}

/// Checks D1, when the store applies the request of `ender` to end `session`.
pub(crate) fn on_ending(cluster: &Cluster, ender: &Process, session: &SessionId) {
    let Some(owner) = cluster.steps.process_of(session).filter(|owner| owner.node != ender.node) else {
        return;
    };
    if !cluster.has_crashed(&owner) {
        let (ender, owner) = (&ender.name, &owner.name);
        cluster
            .recorder
            .violation(format!("D1: {ender} has ended the session {session} of {owner}, which lives"));
    } else if ender.index != owner.index {
        cluster.counters.add(Counter::CrashReported);
        if cluster.processes()[owner.index].incarnation > owner.incarnation {
            cluster.counters.add(Counter::CrashReportedLate);
        }
    }
}

/// Checks D2 for a node's first process, which has no predecessor to wait for and is watched early.
async fn expect_report(cluster: Arc<Cluster>, process: Process) {
    let exit = cluster.ended.of(&process);
    if exit.run_until_cancelled(cluster.world.sleep(SOON)).await.is_none() {
        return;
    }
    exit.cancelled().await;
    cluster.world.sleep(SOON).await;
    let has_witness = cluster.processes().iter().any(|it| it.incarnation == 1 && !cluster.has_crashed(it));
    let is_own =
        |session: &SessionId| cluster.steps.process_of(session).is_some_and(|it| it.node == process.node);
    if has_witness && cluster.server.memory().faults().sessions(NAMESPACE, &process.name).iter().any(is_own) {
        cluster.recorder.violation(format!("D2: the session of {} has outlived its crash", process.name));
    }
}
