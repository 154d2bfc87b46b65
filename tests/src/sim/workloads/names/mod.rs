//! The names workload: the nodes own named partitions, and all of them change the list.
//!
//! The work ends early or late after a revocation, and drains at a shutdown on every second node.
//! [`referee`] lists the invariants.

mod referee;

use std::sync::{Arc, Once};
use std::time::Duration;

use ha_core::Error;
use ha_core::group::Profile;
use ha_core::partition::planner::Sticky;
use ha_core::partition::{Names, OwnedPartition, Partitions};

use super::cancel::{Cancel, run_or_drop};
use crate::sim::counters::Counter;
use crate::sim::plan::Plan;
use crate::sim::recorder::events;
use crate::sim::world::cluster::{Cluster, Process, Program};
use referee::Referee;

const SET: &str = "tenants";
const NAMES: [&str; 6] = ["a", "b", "c", "d", "e", "f"];

/// A replaced process can live for 15 seconds after the faults.
pub(crate) fn shape(plan: &mut Plan) {
    (plan.liveness, plan.leave_one_broken) = (plan.liveness + Duration::from_secs(15), false);
}

/// How many partitions a member runs at most. In some runs that is too few for all names.
fn limit(cluster: &Cluster) -> u32 {
    [1, 2, 100][cluster.plan.ttl.subsec_millis() as usize % 3]
}

/// The program of every node.
#[must_use]
pub(crate) fn program() -> Program {
    let (notes, first) = (Arc::default(), Once::new());
    Arc::new(move |cluster, process| {
        let referee = Referee::new(Arc::clone(&cluster), Arc::clone(&notes));
        first.call_once(|| referee.start());
        Box::pin(async move {
            let coordinator = cluster.connect(&process).await;
            events::follow(&cluster, &process, coordinator.events());
            let set = match coordinator.named_partitions(SET) {
                Ok(set) => set.profile(Profile::new().at_most(limit(&cluster))),
                Err(error) => return cluster.recorder.violation(error.to_string()),
            };
            let set = set.planner(Sticky::new().standbys(cluster.plan.callers % 2));
            let set = match process.index % 2 {
                0 => set.drain_at_shutdown().rebalance_after(Duration::from_secs(2)),
                _ => set,
            };
            let node = Node { cluster, process, referee };
            node.cluster.spawn(&node.process, node.clone().change_list(set.names()));
            node.own(&set).await;
        })
    })
}

/// One process of the run.
#[derive(Clone)]
struct Node {
    cluster: Arc<Cluster>,
    process: Process,
    referee: Referee,
}

impl Node {
    fn below(&self, bound: u64) -> u64 {
        self.cluster.world.draw(|random| random.below(bound))
    }

    async fn pause_up_to(&self, millis: u64) {
        self.cluster.world.sleep(Duration::from_millis(1 + self.below(millis))).await;
    }

    async fn own(&self, set: &Partitions) {
        while !self.process.stop.is_cancelled() {
            if let Ok(mut ownership) = set.join().await {
                while let Some(owned) = ownership.next().await {
                    self.referee.begin(&self.process, &owned);
                    self.cluster.spawn(&self.process, self.clone().work(owned));
                }
            }
            self.pause_up_to(200).await;
        }
    }

    async fn work(self, owned: OwnedPartition) {
        let drain = async {
            owned.revoked().await;
            self.cluster.counters.add(Counter::Revoked);
            self.pause_up_to(if self.below(3) == 0 && !self.cluster.is_healed() { 3_000 } else { 30 }).await;
        };
        owned.cancellation().run_until_cancelled(drain).await;
    }

    async fn change_list(self, names: Names) {
        let cluster = &self.cluster;
        while !cluster.is_healed() {
            let longest = Duration::from_millis(50);
            let cancel =
                cluster.world.draw(|random| Cancel::draw(random, cluster.plan.drop_calls / 2, longest));
            if let Some(Err(_)) = run_or_drop(cluster, cancel, Box::pin(self.change(&names))).await {
                cluster.counters.add(Counter::Failed);
            }
            self.pause_up_to(8_000).await;
        }
    }

    async fn change(&self, names: &Names) -> Result<(), Error> {
        let choice = self.below(5);
        let mut some = Vec::from_iter(NAMES.into_iter().filter(|_| self.below(2) == 0).map(str::to_owned));
        if choice < 2 {
            // Each list has its version among its names.
            let version = self.cluster.recorder.number();
            some.push(version.to_string());
            return names.set(version, some).await.map(drop);
        }
        if choice < 4 {
            names.remove(&some).await?;
        }
        if choice > 2 {
            names.add(&some).await?;
        }
        Ok(())
    }
}
