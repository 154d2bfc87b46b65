//! The nodes hold an election on two stores, and their guests use the first. Each node has a link of its own to each store.
//!
//! A run has three acts, which `director` leads: scripted outages of one store, random faults, and recovery.

mod director;
mod referee;
mod scenes;

use crate::sim::options::Options;
use crate::sim::rules::Scope;
use crate::sim::workload::Workload;
use async_trait::async_trait;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use ha_core::Coordinator;
use ha_core::backend::lock;
use ha_core::election::{Election, LeaderObserver, Leadership, Observation};
use ha_core::runtime::within;
use ha_core::spi::Entry;

use crate::sim::cancel::{Cancel, run_or_drop};
use crate::sim::counters::Counter;
use crate::sim::plan::Plan;
use crate::sim::rules::rules;
use crate::sim::world::cluster::{Cluster, Process};
use crate::sim::world::network::Link;
use crate::sim::world::store::client::SimBackend;
use crate::sim::world::store::server::Server;
use referee::Referee;

rules! {
    /// No term begins while another is reserved for its work, and a holder hears of its loss.
    B1 TERMS_WAIT_FOR_WORK: Always,
    /// Tokens grow, unless both stores have rolled back.
    B2 ONE_STORE_KEEPS_TOKENS: Always,
    /// When a term begins, its fence holds in both stores, and no earlier one does.
    B3 FENCES_CHANGE_TOGETHER: Always,
    /// A leader keeps its term while one store is away, rolled back or emptied, also beside a
    /// better candidate.
    B4 TERMS_OUTLAST_A_STORE: Always,
    /// Meanwhile its health and the other store say that no failover is possible.
    B5 LACK_OF_FAILOVER_IS_REPORTED: Always,
    /// After the faults a leader has both halves, its fence, both markers and no stall.
    B6 PAIRS_RECOVER: Always,
    /// No observer shows a term with another node than its leader.
    B7 OBSERVERS_SHOW_LEADERS: Always,
    /// A process that names one store, or pairs it with a third, never leads.
    B8 STRANGERS_DO_NOT_LEAD: Always,
    /// A fence that a rollback has revived ends with its session, also where no leader gets to it.
    B9 REVIVED_FENCES_END: Always,
    /// No drain is done while its node leads, and none ends a term that no standby can take.
    B10 COMMANDS_TELL_THE_TRUTH: Always,
    /// A report on both stores shows a leader that has only one, and is critical without a leader.
    B11 BOTH_STORES_SHOW_THE_TERM: Always,
}

const NAME: &str = "database";

/// The state that the processes of one run share.
#[derive(Debug, Default)]
struct Pair {
    /// The two stores, and a third that does not belong to them.
    servers: OnceLock<[Arc<Server>; 3]>,
    /// The latest process of each node.
    nodes: Mutex<BTreeMap<usize, Node>>,
    /// Whether leaders resign and hand over, and callers give up. Otherwise a leader stays.
    is_restless: AtomicBool,
    referee: Mutex<Referee>,
}

pub(crate) fn new(_: &Options) -> Arc<dyn Workload> {
    Arc::new(Pair::default())
}

#[async_trait]
impl Workload for Pair {
    fn shape(&self, plan: &mut Plan) {
        plan.nodes = plan.callers + 1;
    }

    async fn boot(self: Arc<Self>, node: crate::sim::node::Node) {
        let node = Ends::of(&node, node.process.clone());
        lock(&self.nodes).insert(node.process.index, node.clone());
        node.run(&self, 0).await;
    }

    fn direct(self: Arc<Self>, cluster: &Arc<Cluster>) {
        self.run(cluster);
    }

    fn scope(&self) -> Scope {
        Scope::Always
    }
}

impl Pair {
    fn server(&self, store: usize) -> &Arc<Server> {
        &self.servers.wait()[store]
    }

    fn entries(&self, store: usize, part: &str) -> Vec<Entry> {
        self.server(store).entries(&["election", NAME, part])
    }

    fn referee(&self) -> MutexGuard<'_, Referee> {
        lock(&self.referee)
    }

    fn is_restless(&self) -> bool {
        self.is_restless.load(Ordering::Relaxed)
    }
}

type Node = crate::sim::node::Node<Ends>;

/// The links of a process to the two stores.
#[derive(Clone, Debug)]
struct Ends {
    links: [Arc<Link>; 2],
    /// The coordinator that has made its election.
    coordinator: Arc<OnceLock<Coordinator>>,
}

impl Ends {
    fn of(cluster: &Arc<Cluster>, process: Process) -> Node {
        let links = [Arc::clone(&process.link), Arc::default()];
        Node { cluster: Arc::clone(cluster), process, own: Self { links, coordinator: Arc::default() } }
    }
}

impl Node {
    /// Connects to `store`, and retries until that succeeds.
    async fn connect_to(&self, pair: &Pair, store: usize) -> Coordinator {
        let link = &self.own.links[store.min(1)];
        loop {
            let backend =
                SimBackend::new(pair.server(store), &self.network, link, &self.plan, Arc::new(|_| {}));
            let builder = self.builder(&self.process, Arc::new(backend));
            match builder.connect_timeout(Duration::from_secs(5)).connect().await {
                Ok(coordinator) => return coordinator,
                Err(_unreachable) => self.sleep(Duration::from_millis(200)).await,
            }
        }
    }

    async fn run(&self, pair: &Arc<Pair>, priority: i32) {
        // The nodes name the stores in different orders.
        let own = self.process.index % 2;
        let first = self.connect_to(pair, own).await;
        let second = self.connect_to(pair, 1 - own).await;
        let _guests = self.start_guests(if own == 0 { &first } else { &second });
        self.own.coordinator.get_or_init(|| first.clone());
        let elections =
            first.election_on_two_stores(NAME, &second).and_then(|both| Ok((both, second.election(NAME)?)));
        let (election, of_one_store) = match elections {
            Ok(elections) => elections,
            Err(error) => return self.expect_ok(Err(error)),
        };
        for observer in [election.observe(), of_one_store.observe()] {
            self.spawn(observe(Arc::clone(pair), observer));
        }
        let work = Box::pin(async {
            loop {
                self.turn(pair, &election, priority).await;
            }
        });
        let stop = async {
            self.process.stop.cancelled().await;
            let deadline = self.up_to(Duration::from_secs(3));
            let ended = tokio::join!(biased; first.shutdown(deadline), second.shutdown(deadline));
            if ended.0.and(ended.1).is_ok() {
                self.counters.add(Counter::ShutDown);
            }
        };
        tokio::select! {
            biased;
            () = stop => {}
            () = work => {}
        }
        self.own.links[1].cut(true, true);
        self.restart(&self.process);
    }

    /// Campaigns once, and leads for a while if it is elected.
    async fn turn(&self, pair: &Arc<Pair>, election: &Election, priority: i32) {
        self.sleep(self.up_to(Duration::from_millis(500))).await;
        let drops = if pair.is_restless() { self.plan.drop_calls } else { 0 };
        let cancel = self.world.draw(|random| Cancel::draw(random, drops, Duration::from_secs(4)));
        let election = election.clone().priority(priority);
        let rollbacks = pair.referee().rollbacks;
        let Some(Ok(leadership)) = run_or_drop(self, cancel, election.campaign()).await else { return };
        let working = pair.begin_term(self, leadership.grant(), rollbacks);
        loop {
            let pause = self.up_to(self.plan.ttl * 3);
            if within(&*self.process.runtime, pause, leadership.lost()).await.is_some() {
                self.counters.add(Counter::LostWhileHeld);
                // The work takes a while to stop.
                return self.sleep(self.up_to(Duration::from_secs(1))).await;
            }
            if pair.is_restless() {
                drop(working);
                return step_down(self, leadership).await;
            }
        }
    }
}

async fn step_down(cluster: &Arc<Cluster>, leadership: Leadership) {
    match cluster.below(3) {
        0 => drop(leadership.transfer_to(&cluster.any_node()).await),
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
