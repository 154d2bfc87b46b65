//! The fleet workload, which looks for stalls. Each node uses all core recipes, and one fault hits
//! most of the nodes or the store.
//!
//! | id | invariant |
//! |---|---|
//! | Z1 | once the fault has ended, each recipe works again within [`RECOVERY`], and no stall remains |
//! | Z2 | while a recipe has not worked for that long, a node reports it |
//! | Z3 | an outage leaves no router without its members and owners |
//! | Z4 | no recipe builds a transaction beyond the capabilities; this holds in all workloads |
//! | Z5 | no partition runs twice |

mod node;
mod referee;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use crate::sim::plan::Plan;
use crate::sim::world::cluster::{Cluster, Program, nanos};
use crate::sim::world::network::Conditions;
use crate::sim::world::store::limits::Space;
use referee::Referee;

const TTL: Duration = Duration::from_secs(2);
/// One ttl for dead sessions to expire, and the rest for back-offs and requests.
const RECOVERY: Duration = TTL.saturating_mul(4);
const SAMPLE_EVERY: Duration = Duration::from_millis(100);
const PARTITIONS_PER_NODE: usize = 4;

/// The fault of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trouble {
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

    /// Half of the runs have tiny limits. A few have a hundred nodes, which die together.
    pub(crate) fn shape(seed: u64, plan: &mut Plan) {
        let is_crowd = seed / 7 % 4 == 1 && matches!(Self::of(seed), Self::AllRestart | Self::MostDie);
        let is_tiny = (seed / 7).is_multiple_of(2);
        (plan.has_tiny_transactions, plan.has_tiny_entries) = (is_tiny, is_tiny);
        (plan.ttl, plan.nodes) = (TTL, if is_crowd { 100 } else { plan.nodes.max(3) });
        plan.faults.clear();
        plan.conditions = Conditions { fast_max: plan.conditions.fast_max, ..Conditions::ideal() };
    }
}

/// The state that the nodes of a run share with its script.
pub(crate) struct Fleet {
    trouble: Trouble,
    /// Cancelled when the fault begins.
    cue: CancellationToken,
    referee: Mutex<Referee>,
}

impl Fleet {
    pub(crate) fn new(seed: u64) -> Arc<Self> {
        Arc::new(Self {
            trouble: Trouble::of(seed),
            cue: CancellationToken::new(),
            referee: Mutex::default(),
        })
    }

    pub(crate) fn program(self: &Arc<Self>) -> Program {
        let fleet = Arc::clone(self);
        Arc::new(move |cluster, process| Box::pin(node::run(Arc::clone(&fleet), cluster, process)))
    }

    fn referee(&self) -> MutexGuard<'_, Referee> {
        self.referee.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn run(&self, cluster: &Arc<Cluster>) {
        self.referee().begin(cluster);
        cluster.start();
        self.pass(cluster, TTL * 2 + up_to(cluster, TTL));
        self.cue.cancel();
        self.inject(cluster);
        self.pass(cluster, RECOVERY);
        let violations = self.referee().finish(cluster);
        violations
            .into_iter()
            .for_each(|it| cluster.recorder.violation(format!("{it} ({:?})", self.trouble)));
    }

    /// Returns when the fault has ended.
    fn inject(&self, cluster: &Arc<Cluster>) {
        let (processes, limits) = (cluster.processes().clone(), &cluster.server.limits);
        match self.trouble {
            Trouble::AllRestart => {
                let pause = up_to(cluster, TTL * 2);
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
                self.pass(cluster, TTL * 2 + up_to(cluster, RECOVERY));
                processes.iter().for_each(|process| process.link.heal());
            }
            Trouble::Full => {
                limits.set_space(Space::Full);
                cluster.crash(&processes[0], Some(TTL));
                self.pass(cluster, RECOVERY + TTL + up_to(cluster, TTL));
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
            cluster.world.run_until(start + step * nanos(SAMPLE_EVERY));
            self.referee().sample(cluster);
        }
    }
}

fn up_to(cluster: &Cluster, longest: Duration) -> Duration {
    Duration::from_nanos(cluster.world.draw(|random| random.below(nanos(longest))))
}
