//! One fault hits most of the nodes or the store. Each node uses all core recipes, to show stalls.

mod node;
mod referee;

use crate::sim::node::Node;
use crate::sim::options::Options;
use crate::sim::rules::Scope;
use crate::sim::workload::Workload;
use async_trait::async_trait;
use ha_core::{Coordinator, Error};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use crate::sim::plan::Plan;
use crate::sim::rules::rules;
use crate::sim::world::cluster::{Cluster, nanos};
use crate::sim::world::store::limits::Space;
use referee::Referee;

rules! {
    /// Once the fault has ended, each recipe works again within `RECOVERY`, and no stall remains.
    Z1 RECIPES_RECOVER: Alone,
    /// While a recipe has not worked for that long, a node reports it.
    Z2 STALLS_ARE_REPORTED: Alone,
    /// An outage leaves no router without its members and owners.
    Z3 ROUTERS_OUTLAST_OUTAGES: Alone,
}

const TTL: Duration = Duration::from_secs(2);
/// One ttl for dead sessions to expire, and the rest for back-offs and requests.
const RECOVERY: Duration = TTL.saturating_mul(4);
const SAMPLE_EVERY: Duration = Duration::from_millis(100);
const PARTITIONS_PER_NODE: usize = 4;

/// The fault of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Trouble {
    /// All nodes crash together, and start again.
    AllRestart,
    /// Four of five nodes crash for good.
    MostDie,
    /// No node reaches the store for several ttls.
    Outage,
    /// The store is full for several ttls, and a node crashes meanwhile.
    Full,
    /// The store is full until the nodes delete expired items.
    Clogged,
    /// One node announces a long restart, and another one dies while it is away.
    Absence,
    /// One node shuts down, and one of its partitions does not stop.
    SlowShutdown,
}

impl Trouble {
    fn of(seed: u64) -> Self {
        use Trouble::{Absence, AllRestart, Clogged, Full, MostDie, Outage, SlowShutdown};
        [AllRestart, MostDie, Outage, Full, Clogged, Absence, SlowShutdown][(seed % 7) as usize]
    }
}

/// The state that the nodes of a run share with its script.
struct Fleet {
    trouble: Trouble,
    /// Cancelled when the fault begins.
    cue: CancellationToken,
    referee: Mutex<Referee>,
}

pub(crate) fn new(options: &Options) -> Arc<dyn Workload> {
    Arc::new(Fleet {
        trouble: Trouble::of(options.seed()),
        cue: CancellationToken::new(),
        referee: Mutex::default(),
    })
}

#[async_trait]
impl Workload for Fleet {
    fn shape(&self, plan: &mut Plan) {
        plan.has_tiny_entries = plan.options.one_in(2, "tiny limits");
        plan.has_tiny_transactions = plan.has_tiny_entries;
        let all_die = matches!(self.trouble, Trouble::AllRestart | Trouble::MostDie);
        let is_crowd = all_die && !plan.has_tiny_entries && plan.options.one_in(2, "a hundred nodes");
        // Each guest records every view of all the others, which for a hundred takes gigabytes.
        let crowd = if plan.has_guests { 20 } else { 100 };
        plan.nodes = if is_crowd { crowd } else { plan.nodes.max(3) };
        plan.ttl = TTL;
        plan.without_faults();
    }

    async fn serve(self: Arc<Self>, node: Node, coordinator: Coordinator) -> Result<(), Error> {
        node::run(self, &node, coordinator).await;
        Ok(())
    }

    fn direct(self: Arc<Self>, cluster: &Arc<Cluster>) {
        self.referee().begin(cluster);
        cluster.start();
        self.pass(cluster, TTL * 2 + cluster.up_to(TTL));
        self.cue.cancel();
        self.inject(cluster);
        self.pass(cluster, RECOVERY);
        self.referee().finish(cluster);
    }

    fn scope(&self) -> Scope {
        Scope::OneStore
    }
}

impl Fleet {
    fn referee(&self) -> MutexGuard<'_, Referee> {
        self.referee.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns when the fault has ended.
    fn inject(&self, cluster: &Arc<Cluster>) {
        let (processes, limits) = (cluster.processes().clone(), &cluster.server.limits);
        match self.trouble {
            Trouble::AllRestart => {
                let pause = cluster.up_to(TTL * 2);
                processes.iter().for_each(|process| cluster.crash(process, Some(pause)));
                self.pass(cluster, pause);
            }
            Trouble::MostDie => {
                processes
                    .iter()
                    .filter(|it| it.index % 5 != 2)
                    .for_each(|process| cluster.crash(process, None));
            }
            Trouble::Outage => {
                processes.iter().for_each(|process| process.link.cut(true, true));
                self.pass(cluster, TTL * 2 + cluster.up_to(RECOVERY));
                processes.iter().for_each(|process| process.link.heal());
            }
            Trouble::Full => {
                limits.set_space(Space::Full);
                cluster.crash(&processes[0], Some(TTL));
                self.pass(cluster, RECOVERY + TTL + cluster.up_to(TTL));
                limits.set_space(Space::Free);
            }
            Trouble::Clogged => {
                limits.set_space(Space::Clogged);
                self.pass(cluster, node::RETENTION);
            }
            Trouble::Absence => {
                self.pass(cluster, TTL);
                self.referee().excuse(PARTITIONS_PER_NODE);
                cluster.crash(&processes[0], None);
                // Until its session has expired, it counts as present and may get more partitions.
                self.pass(cluster, TTL * 2);
                cluster.crash(&processes[1], None);
            }
            Trouble::SlowShutdown => self.referee().excuse(1),
        }
    }

    /// Runs the world for `span`, while the referee watches.
    fn pass(&self, cluster: &Cluster, span: Duration) {
        let start = cluster.world.now();
        for step in 1..=nanos(span).div_ceil(nanos(SAMPLE_EVERY)) {
            cluster.run_until(start + step * nanos(SAMPLE_EVERY));
            self.referee().sample(cluster);
        }
    }
}
