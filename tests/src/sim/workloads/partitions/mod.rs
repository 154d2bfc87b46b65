//! Every node works on the partitions that it owns. They are [`numbered`] or [`named`].

pub(in crate::sim) mod named;
mod numbered;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ha_core::partition::{DrainPolicy, Partitions};
use ha_core::{Coordinator, Error};

use crate::sim::exceptions::Exception;
use crate::sim::focus::Focus;
use crate::sim::node::Node;
use crate::sim::options::Options;
use crate::sim::plan::{FaultKind, Plan};
use crate::sim::recorder::steps::{ACKS, ASSIGNED, CANDIDATES, GROUP, LEADER, MEMBERS, NAME_OF_ONE, PLAN};
use crate::sim::workload::{Collections, Workload};
use crate::sim::world::cluster::Cluster;

/// The options, which are the same on all nodes of a run.
#[derive(Clone, Copy, Debug)]
struct Owners {
    is_named: bool,
    drain: Duration,
    overdue: DrainPolicy,
    /// Whether the partitions of a member that has left wait for its return.
    keeps: bool,
    /// Whether the members restart partitions, leave together and try to delete them.
    deletes: bool,
}

pub(crate) fn new(options: &Options) -> Arc<dyn Workload> {
    use DrainPolicy::{Evict, Force, Wait};
    Arc::new(Owners {
        is_named: options.one_in(8, "named"),
        drain: Duration::from_millis(options.one_of("drain time", &[0, 20, 100, 200, 300])),
        overdue: options.one_of("drain policy", &[Wait, Wait, Evict, Evict, Force]),
        keeps: options.one_in(3, "keep for"),
        deletes: options.one_in(13, "deletions"),
    })
}

#[async_trait]
impl Workload for Owners {
    fn shape(&self, plan: &mut Plan) {
        if self.is_named {
            plan.without(&[FaultKind::Lose, FaultKind::Delete]);
            // A replaced process can live for 15 seconds after the faults.
            plan.liveness += Duration::from_secs(15);
            plan.leave_one_broken = false;
            return;
        }
        // PT5 counts the moves after a join or a leave only if nothing else happens.
        plan.maybe_without_faults();
        Focus::draw("focus of the partitions", &[Focus::LateDeletion, Focus::SilentOwners], plan);
    }

    fn collections(&self) -> Collections {
        &[MEMBERS, NAME_OF_ONE, CANDIDATES, LEADER, PLAN, ASSIGNED, ACKS]
    }

    fn begin(self: Arc<Self>, cluster: &Arc<Cluster>) {
        if self.overdue == DrainPolicy::Force {
            cluster.exceptions.add(Exception::PartitionsForced(if self.is_named {
                named::SET
            } else {
                GROUP
            }));
        }
        if self.is_named { named::watch(cluster) } else { cluster.watch_steps() }
    }

    async fn serve(self: Arc<Self>, node: Node, coordinator: Coordinator) -> Result<(), Error> {
        let node = node.with(*self);
        if self.is_named { node.own_names(&coordinator).await } else { node.own_numbers(&coordinator).await }
    }

    fn finish(self: Arc<Self>, cluster: &Arc<Cluster>) {
        if self.is_named {
            named::check_end(cluster);
        }
    }
}

impl Node<Owners> {
    fn with_options(&self, partitions: Partitions) -> Partitions {
        let Owners { drain, overdue, keeps, .. } = self.own;
        let partitions = partitions.drain(drain, overdue).keep_for(self.plan.ttl / 2 * keeps.into());
        if overdue == DrainPolicy::Force { partitions.fenced() } else { partitions }
    }
}
