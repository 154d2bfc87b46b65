//! Runs the phases of the workload: injects the faults of the store, and then checks X4 to X6.

use super::{EACH_NODE_IS_SERVED, NEWCOMERS_GET_THROUGH, OVERLOAD_COSTS_NO_GRANT, STATES_FIT};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use ha_core::Error;
use ha_core::backend::lock;
use ha_core::cas::ObjectId;

use super::{BYTES_MAX, Node, Scene, Trouble, VALUES};
use crate::sim::counters::Counter;
use crate::sim::exceptions::Exception;
use crate::sim::world::cluster::{Cluster, Process, nanos};

/// The timeout of X5 and of X6. It allows for a silent watch, which is replaced after 30 s.
const PATIENCE: Duration = Duration::from_secs(90);

impl Scene {
    /// Runs the cluster until all invariants are checked.
    pub(super) fn run(self: &Arc<Self>, cluster: &Arc<Cluster>) {
        let scene = Arc::clone(self);
        let shared = Arc::clone(cluster);
        cluster.start();
        cluster.start_nemesis();
        cluster.run_script(async move {
            scene.break_store(&shared).await;
            scene.expect_service(&shared).await;
            match scene.trouble {
                Trouble::Crowd => {}
                Trouble::Overload => scene.expect_mass_expiry(&shared).await,
                _ => scene.expect_newcomer(&shared).await,
            }
        });
        let largest = lock(&self.store).largest;
        if largest > BYTES_MAX {
            cluster.violation(format_args!("{STATES_FIT}: the store was sent {largest} bytes"));
        }
    }

    /// Injects the faults of the store until the end of the safety phase.
    async fn break_store(&self, cluster: &Cluster) {
        match self.trouble {
            Trouble::Crowd => lock(&self.store).swap_cost = Duration::from_millis(20),
            Trouble::Overload => {
                // On the slower store, a crowd in lockstep would never connect.
                let cost = cluster.plan.options.one_of("cost of a request", &[10, 13]);
                lock(&self.store).swap_cost = Duration::from_millis(20);
                lock(&self.store).request_cost = Duration::from_millis(cost);
            }
            Trouble::SlowWrites | Trouble::Denials => {}
            _ => lock(&self.store).bad_watches = cluster.below(600),
        }
        let mut backup = Bytes::new();
        while !cluster.is_healed() {
            let pause = cluster.world.draw(|random| random.between(3_000, 15_000));
            let end = cluster.recorder.start() + nanos(cluster.plan.safety);
            cluster.world.sleep_until(end.min(cluster.world.now() + pause * 1_000_000)).await;
            self.inject(cluster, &backup);
            if cluster.chance(700) {
                backup =
                    lock(&self.store).get(&ObjectId::State).map(|it| it.content.clone()).unwrap_or_default();
            }
        }
        let mut store = lock(&self.store);
        (store.bad_watches, store.write_delay) = (0, Duration::ZERO);
    }

    fn inject(&self, cluster: &Cluster, backup: &Bytes) {
        let (mut store, choice) = (lock(&self.store), cluster.below(3_000));
        let loss = match (self.trouble, choice % 3) {
            (Trouble::Losses | Trouble::LostBase, 0) => {
                let leases = store.leases();
                leases
                    .iter()
                    .cycle()
                    .nth(choice as usize / 3)
                    .into_iter()
                    .for_each(|it| store.delete(&it.id));
                return cluster.counters.add(Counter::LeaseDeleted);
            }
            (Trouble::Losses | Trouble::LostBase, 1) => {
                store.delete(&ObjectId::State);
                Counter::StateDeleted
            }
            (Trouble::Losses | Trouble::LostBase, _) => {
                store.delete(&ObjectId::State);
                store.put(&ObjectId::State, backup.clone());
                Counter::StateImported
            }
            (Trouble::Overwrite, _) => {
                store.put(&ObjectId::State, backup.clone());
                Counter::StateOverwritten
            }
            (Trouble::SlowWrites, _) => return store.write_delay = Duration::from_millis(3_020),
            (Trouble::Denials, 0)
                if cluster.world.now() > store.denies_until + nanos(cluster.plan.ttl / 3) =>
            {
                return store.denies_until = cluster.world.now() + nanos(cluster.plan.ttl / 5);
            }
            _ => return,
        };
        cluster.counters.add(loss);
        if self.trouble == Trouble::Overwrite {
            cluster.exceptions.add(Exception::StateOverwritten);
        }
        lock(&self.referee).rolled_back();
    }

    /// Checks X5.
    async fn expect_service(&self, cluster: &Cluster) {
        let waits = |process: &&Process| {
            let hoards = self.trouble == Trouble::Full && process.index == 0;
            !hoards && !cluster.is_broken(process.index) && !lock(&self.referee).has_served(process)
        };
        let (began, first_waiter) = (cluster.world.now(), || cluster.processes().iter().find(waits).cloned());
        let patience = if self.trouble == Trouble::Overload { PATIENCE * 4 } else { PATIENCE };
        // The final node faults can last up to three ttls.
        if !self.trouble.is_mild() {
            cluster.world.sleep(cluster.plan.ttl * 3).await;
        }
        while let Some(waiter) = first_waiter() {
            if cluster.world.now() > began + nanos(patience) {
                return cluster
                    .violation(format_args!("{EACH_NODE_IS_SERVED}: {} never gets the lock", waiter.name));
            }
            cluster.world.sleep(Duration::from_secs(1)).await;
        }
    }

    /// Kills a third of the nodes. The others must expire them, and check X8 meanwhile.
    async fn expect_mass_expiry(&self, cluster: &Arc<Cluster>) {
        // The bound of X8 is for this cost. The higher one is for the crowd that connects.
        lock(&self.store).request_cost = Duration::from_millis(10);
        let victims: Vec<Process> = cluster.processes().iter().step_by(3).cloned().collect();
        victims.iter().for_each(|process| cluster.crash(process, None));
        cluster.world.sleep(cluster.plan.ttl * 2).await;
        let left = lock(&self.store).leases().len();
        if left != cluster.plan.nodes - victims.len() {
            cluster.violation(format_args!(
                "{OVERLOAD_COSTS_NO_GRANT}: {left} leases are left after {} deaths",
                victims.len()
            ));
        }
    }

    /// Checks X6. In half of the runs all nodes are killed first.
    async fn expect_newcomer(self: &Arc<Self>, cluster: &Arc<Cluster>) {
        let is_alone = cluster.plan.options.one_in(2, "newcomer is alone");
        if is_alone {
            let processes = cluster.processes().clone();
            processes.iter().for_each(|process| cluster.crash(process, None));
            cluster.world.sleep(cluster.plan.ttl * 2).await;
        }
        let process = cluster.new_process(cluster.plan.nodes, 1);
        let node = crate::sim::node::Node::new(cluster, process).with(Arc::clone(self));
        let failure = tokio::select! {
            biased;
            done = Box::pin(node.run_short_program(is_alone)) => done.err().map(|error| error.to_string()),
            () = cluster.world.sleep(PATIENCE) => Some("it never ends".to_owned()),
        };
        if let Some(failure) = failure {
            cluster.violation(format_args!("{NEWCOMERS_GET_THROUGH}: a new process fails: {failure}"));
        }
    }
}

impl Node {
    /// Fails at the first error, like a CronJob. If `is_alone`, it must also expire the dead nodes.
    async fn run_short_program(&self, is_alone: bool) -> Result<(), Error> {
        let node = self.builder().connect().await?;
        node.catch_up().await?;
        if is_alone && node.inspect().process("n1").await?.found.is_some() {
            self.violation(format_args!(
                "{NEWCOMERS_GET_THROUGH}: a dead node keeps its grants from a new process"
            ));
        }
        let leadership = node.election("newcomer")?.campaign().await?;
        drop(node.inspect().problems().await?);
        let values = node.store().collection(VALUES)?;
        if let Some(value) = values.get("value-0").await? {
            drop(values.delete(value.stamp()).await?);
        }
        leadership.resign().await?;
        // A second term shows that the first has ended.
        node.election("newcomer")?.campaign().await?.resign().await
    }
}
