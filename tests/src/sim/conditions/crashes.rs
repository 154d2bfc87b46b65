//! The nodes share a host, and detect the crashes of their neighbours.

use std::sync::Arc;
use std::time::Duration;

use ha_core::spi::SessionId;

use crate::sim::counters::Counter;
use crate::sim::options::Options;
use crate::sim::plan::{FaultKind, Plan};
use crate::sim::rules::rules;
use crate::sim::workload::Workload;
use crate::sim::world::cluster::{Cluster, NAMESPACE, Process};
use crate::sim::world::network::Conditions;
use crate::sim::world::processes::can_be_watched;

rules! {
    /// A process ends the session of another only after that one has exited (G355).
    D1 ONLY_THE_DEAD_ARE_ENDED: Always,
    /// If crashes are the only fault and a neighbour survives, the session ends long before its ttl
    /// (G354).
    D2 CRASHES_ARE_REPORTED: Alone,
}

/// How long it takes, without other faults, to connect and be watched, or to report a crash.
const SOON: Duration = Duration::from_millis(500);

struct Crashes {
    /// Whether crashes are the only fault, and come in quick succession.
    are_alone: bool,
}

pub(crate) fn new(options: &Options) -> Arc<dyn Workload> {
    Arc::new(Crashes { are_alone: options.one_in(5, "only crashes") })
}

impl Workload for Crashes {
    fn shape(&self, plan: &mut Plan) {
        plan.detects_crashes = true;
        if self.are_alone {
            plan.without_faults();
            plan.conditions = Conditions::ideal();
            plan.pause /= 8;
        }
        plan.fault_free = false;
        plan.faults.push((FaultKind::Crash, 3));
    }

    fn direct(self: Arc<Self>, cluster: &Arc<Cluster>) {
        cluster.start();
        for process in
            cluster.processes().iter().filter(|it| self.are_alone && can_be_watched(it, &cluster.plan))
        {
            cluster.direct(expect_report(Arc::clone(cluster), process.clone()));
        }
        cluster.start_nemesis();
        cluster.run_until(cluster.end());
    }
}

/// Checks D1, when the store applies the request of `ender` to end `session`.
pub(crate) fn on_ending(cluster: &Cluster, ender: &Process, session: &SessionId) {
    let Some(owner) = cluster.steps.process_of(session).filter(|owner| owner.node != ender.node) else {
        return;
    };
    if !cluster.has_crashed(&owner) {
        let (ender, owner) = (&ender.name, &owner.name);
        cluster.violation(format_args!(
            "{ONLY_THE_DEAD_ARE_ENDED}: {ender} has ended the session {session} of {owner}, which lives"
        ));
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
        cluster.violation(format_args!(
            "{CRASHES_ARE_REPORTED}: the session of {} has outlived its crash",
            process.name
        ));
    }
}
