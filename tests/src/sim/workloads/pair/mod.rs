//! The workload of an election on two stores. Each node has a link of its own to each store.
//!
//! A run has three acts, which `director` leads: scripted outages of one store, random faults, and recovery.
//!
//! | id | invariant |
//! |---|---|
//! | B1 | no term begins while another is valid or reserved for its work; a lost term stays lost, and says so |
//! | B2 | tokens grow, unless both stores have rolled back |
//! | B3 | when a term begins, its fence holds in both stores, and no earlier one does |
//! | B4 | a leader keeps its term while one store is away, rolled back or emptied, also beside a better candidate |
//! | B5 | meanwhile its health and the other store say that no failover is possible |
//! | B6 | after the faults a leader has both halves, its fence, both markers and no stall |
//! | B7 | no observer shows a term with another node than its leader |
//! | B8 | a process that names one store, or pairs it with a third, never leads |

mod director;
mod referee;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use ha_core::Coordinator;
use ha_core::backend::lock;
use ha_core::election::{Election, LeaderObserver, Leadership, Observation};
use ha_core::runtime::within;
use ha_core::spi::{Collection, Entry};

use super::cancel::{Cancel, run_or_drop};
use crate::sim::counters::Counter;
use crate::sim::plan::Plan;
use crate::sim::world::cluster::{Cluster, NAMESPACE, Process, Program, nanos};
use crate::sim::world::network::Link;
use crate::sim::world::store::client::SimBackend;
use crate::sim::world::store::server::Server;
use referee::Referee;

const NAME: &str = "database";

pub(crate) fn shape(plan: &mut Plan) {
    plan.nodes = plan.callers + 1;
}

/// The state that the processes of one run share.
#[derive(Debug, Default)]
pub(crate) struct Pair {
    /// The two stores, and a third that does not belong to them.
    servers: OnceLock<[Arc<Server>; 3]>,
    /// The latest process of each node.
    nodes: Mutex<BTreeMap<usize, Node>>,
    /// Whether leaders resign and hand over, and callers give up. Otherwise a leader stays.
    is_restless: AtomicBool,
    referee: Mutex<Referee>,
}

impl Pair {
    /// The program of every node.
    pub(crate) fn program(self: &Arc<Self>) -> Program {
        let pair = Arc::downgrade(self);
        Arc::new(move |cluster, process| {
            let Some(pair) = pair.upgrade() else { return Box::pin(async {}) };
            let node = Node::new(process);
            lock(&pair.nodes).insert(node.process.index, node.clone());
            Box::pin(async move { node.run(&pair, &cluster, 0).await })
        })
    }

    fn server(&self, store: usize) -> &Arc<Server> {
        &self.servers.wait()[store]
    }

    fn entries(&self, store: usize, part: &str) -> Vec<Entry> {
        let collection = Collection::parse(&["election", NAME, part]);
        collection.map(|it| self.server(store).memory().entries(NAMESPACE, &it)).unwrap_or_default()
    }

    fn referee(&self) -> MutexGuard<'_, Referee> {
        lock(&self.referee)
    }

    fn is_restless(&self) -> bool {
        self.is_restless.load(Ordering::Relaxed)
    }
}

/// One process, with its links to the two stores.
#[derive(Clone, Debug)]
struct Node {
    process: Process,
    links: [Arc<Link>; 2],
    /// The coordinator that has made its election.
    coordinator: Arc<OnceLock<Coordinator>>,
}

impl Node {
    fn new(process: Process) -> Self {
        let links = [Arc::clone(&process.link), Arc::default()];
        Self { process, links, coordinator: Arc::default() }
    }

    /// Connects to `store`, and retries until that succeeds.
    async fn connect(&self, pair: &Pair, cluster: &Cluster, store: usize) -> Coordinator {
        let link = &self.links[store.min(1)];
        loop {
            let backend =
                SimBackend::new(pair.server(store), &cluster.network, link, &cluster.plan, Arc::new(|_| {}));
            let builder = cluster.builder(&self.process, Arc::new(backend));
            match builder.connect_timeout(Duration::from_secs(5)).connect().await {
                Ok(coordinator) => return coordinator,
                Err(_unreachable) => cluster.world.sleep(Duration::from_millis(200)).await,
            }
        }
    }

    async fn run(&self, pair: &Arc<Pair>, cluster: &Arc<Cluster>, priority: i32) {
        // The nodes name the stores in different orders.
        let own = self.process.index % 2;
        let first = self.connect(pair, cluster, own).await;
        let second = self.connect(pair, cluster, 1 - own).await;
        self.coordinator.get_or_init(|| first.clone());
        let elections =
            first.election_on_two_stores(NAME, &second).and_then(|both| Ok((both, second.election(NAME)?)));
        let (election, of_one_store) = match elections {
            Ok(elections) => elections,
            Err(error) => return cluster.recorder.violation(error.to_string()),
        };
        for observer in [election.observe(), of_one_store.observe()] {
            cluster.spawn(&self.process, observe(Arc::clone(pair), observer));
        }
        let work = Box::pin(async {
            loop {
                self.turn(pair, cluster, &election, priority).await;
            }
        });
        let stop = async {
            self.process.stop.cancelled().await;
            let deadline = up_to(cluster, Duration::from_secs(3));
            let ended = tokio::join!(biased; first.shutdown(deadline), second.shutdown(deadline));
            if ended.0.and(ended.1).is_ok() {
                cluster.counters.add(Counter::ShutDown);
            }
        };
        tokio::select! {
            biased;
            () = stop => {}
            () = work => {}
        }
        self.links[1].cut(true, true);
        cluster.restart(&self.process);
    }

    /// Campaigns once, and leads for a while if it is elected.
    async fn turn(&self, pair: &Arc<Pair>, cluster: &Arc<Cluster>, election: &Election, priority: i32) {
        cluster.world.sleep(up_to(cluster, Duration::from_millis(500))).await;
        let drops = if pair.is_restless() { cluster.plan.drop_calls } else { 0 };
        let cancel = cluster.world.draw(|random| Cancel::draw(random, drops, Duration::from_secs(4)));
        let election = election.clone().priority(priority);
        let rollbacks = pair.referee().rollbacks;
        let Some(Ok(leadership)) = run_or_drop(cluster, cancel, election.campaign()).await else { return };
        let working = pair.begin_term(cluster, self, leadership.grant(), rollbacks);
        loop {
            let pause = up_to(cluster, cluster.plan.ttl * 3);
            if within(&*self.process.runtime, pause, leadership.lost()).await.is_some() {
                cluster.counters.add(Counter::LostWhileHeld);
                // The work takes a while to stop.
                return cluster.world.sleep(up_to(cluster, Duration::from_secs(1))).await;
            }
            if pair.is_restless() {
                drop(working);
                return step_down(cluster, leadership).await;
            }
        }
    }
}

async fn step_down(cluster: &Arc<Cluster>, leadership: Leadership) {
    let (how, target) =
        cluster.world.draw(|random| (random.below(3), random.below(cluster.plan.nodes as u64)));
    match how {
        0 => drop(leadership.transfer_to(&format!("n{target}")).await),
        1 => drop(leadership.resign().await),
        _ => drop(leadership),
    }
}

async fn observe(pair: Arc<Pair>, mut observer: LeaderObserver) {
    while let Some(seen) = observer.next().await {
        if let Observation::Leader(leader) = seen {
            pair.referee().shown.insert((leader.term, leader.node));
        }
    }
}

fn up_to(cluster: &Cluster, longest: Duration) -> Duration {
    Duration::from_nanos(cluster.world.draw(|random| random.between(1_000_000, nanos(longest))))
}
