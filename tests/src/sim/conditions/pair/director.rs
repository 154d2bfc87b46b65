//! Causes the faults of a run on two stores, and checks what has to follow from each.

use super::{LACK_OF_FAILOVER_IS_REPORTED, PAIRS_RECOVER, STRANGERS_DO_NOT_LEAD, TERMS_OUTLAST_A_STORE};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ha_core::backend::lock;
use ha_core::inspect::Cause;
use ha_core::runtime::within;
use ha_core::spi::{Backend, Collection, Name, Txn};
use ha_core::steer::Answer;
use ha_core::{Coordinator, Error, Token};

use super::referee::Term;
use super::scenes::drain_through_lost_store;
use super::{Ends, NAME, Node, Pair};
use crate::sim::counters::Counter;
use crate::sim::exceptions::Exception;
use crate::sim::world::cluster::{Cluster, NAMESPACE, nanos};
use crate::sim::world::network::Conditions;
use crate::sim::world::store::limits::Limits;
use crate::sim::world::store::server::Server;

/// The token that one store has recorded in an earlier pair. No revision reaches it.
const EARLIER_TOKEN: u64 = 1_000_000;
/// The indices of the processes that are no ordinary nodes.
const OPERATOR: usize = 90;
const GUEST: usize = 91;

/// An outcome that ends the run.
pub(super) type Violation = String;

impl Pair {
    pub(super) fn run(self: &Arc<Self>, cluster: &Arc<Cluster>) {
        let other = || Server::new(&cluster.world, None, Limits::new(false));
        self.servers.get_or_init(|| [Arc::clone(&cluster.server), other(), other()]);
        let director = Director { pair: Arc::clone(self), cluster: Arc::clone(cluster) };
        cluster.run_script(async move {
            if let Err(violation) = director.direct().await {
                director.cluster.recorder.violation(violation);
            }
        });
        self.check_end(cluster);
    }
}

pub(super) struct Director {
    pub(super) pair: Arc<Pair>,
    pub(super) cluster: Arc<Cluster>,
}

impl Director {
    async fn direct(&self) -> Result<(), Violation> {
        self.cluster.network.set_conditions(Conditions::ideal());
        let operator = Ends::of(&self.cluster, self.cluster.new_process(OPERATOR, 1));
        let operators = [self.connect(&operator, 0).await, self.connect(&operator, 1).await];
        self.record_earlier_term(self.below(2)).await.map_err(|error| error.to_string())?;
        self.cluster.start();
        self.until_well(&operators).await?;
        (0..2).for_each(|store| self.pair.server(store).memory().faults().record());
        self.keep_out_strangers().await?;
        for is_last in [false, true] {
            self.outage(&operators, is_last).await?;
        }
        match self.below(3) {
            0 => self.revive_a_fence(&operators).await?,
            1 => self.cut_off_standbys(&operators).await?,
            _ => {}
        }

        self.pair.is_restless.store(true, Ordering::Relaxed);
        self.cluster.network.set_conditions(self.cluster.plan.conditions);
        let has_rollbacks = self.below(2) == 0;
        let end = self.cluster.world.now() + nanos(self.cluster.plan.safety);
        while self.cluster.world.now() < end {
            self.cause_any_fault(&operators, has_rollbacks).await;
            self.sleep(self.cluster.up_to(self.cluster.plan.pause * 2)).await;
        }

        self.pair.is_restless.store(false, Ordering::Relaxed);
        self.cluster.network.set_conditions(Conditions::ideal());
        self.heal();
        // Late messages, frozen processes and restarts take a while.
        self.sleep(self.cluster.plan.conditions.slow_max + self.ttl() * 4).await;
        self.undo_revived_drains(&operators).await;
        if self.until_well(&operators).await.is_err() && self.is_beyond_repair() {
            self.unpair(&operators).await?;
        }
        self.until_well(&operators).await.map(drop)
    }

    pub(super) fn ttl(&self) -> Duration {
        self.cluster.plan.ttl
    }

    pub(super) fn below(&self, limit: usize) -> usize {
        self.cluster.below(limit as u64) as usize
    }

    pub(super) async fn sleep(&self, span: Duration) {
        self.cluster.world.sleep(span).await;
    }

    async fn connect(&self, node: &Node, store: usize) -> Coordinator {
        node.connect_to(&self.pair, store).await
    }

    pub(super) fn nodes(&self) -> Vec<Node> {
        lock(&self.pair.nodes).values().cloned().collect()
    }

    pub(super) fn heal(&self) {
        let alive = self.nodes().into_iter().filter(|node| !self.cluster.has_crashed(&node.process));
        alive.flat_map(|node| node.own.links).for_each(|link| link.heal());
    }

    async fn record_earlier_term(&self, store: usize) -> Result<(), Error> {
        let term =
            format!(r#"{{"token":{EARLIER_TOKEN},"fence":"earlier","after":"first","has_both":true}}"#);
        let tenure =
            format!(r#"{{"node":"earlier","released":true,"ending":{{"end":"resigned"}},"paired":{term}}}"#);
        let key = Collection::parse(&["election", NAME, "record"])?.key(Name::parse("tenure")?);
        let server = self.pair.server(store);
        let session = server.memory().open_session(server.request()?.with_ttl(self.ttl())).await?;
        drop(session.commit(Txn::new().create(key, tenure)).await?);
        session.close().await?;
        self.pair.referee().latest = Some((Token::from(EARLIER_TOKEN), [0, 0]));
        Ok(())
    }

    /// Waits until a leader has all that B6 lists, and returns its term.
    pub(super) async fn until_well(&self, operators: &[Coordinator; 2]) -> Result<Term, Violation> {
        let deadline = self.cluster.world.now() + nanos(self.ttl() * 4 + Duration::from_secs(10));
        loop {
            self.sleep(Duration::from_millis(500)).await;
            match self.check_well(operators).await {
                Err(lack) if self.cluster.world.now() >= deadline => {
                    return Err(format!("{PAIRS_RECOVER}: {lack}"));
                }
                Err(_) => {}
                Ok(term) => return Ok(term),
            }
        }
    }

    async fn check_well(&self, operators: &[Coordinator; 2]) -> Result<Term, String> {
        let term = self.pair.leader().ok_or("no node leads")?;
        for (store, operator) in operators.iter().enumerate() {
            let report = operator.inspect().election(NAME).await.map_err(|error| error.to_string())?;
            let info = report.found.ok_or("the election is not there")?;
            let is_shown = info.leader.as_ref().is_some_and(|leader| leader.token == term.grant.token());
            if !is_shown || !info.two_stores.as_ref().is_some_and(|pair| pair.can_fail_over) {
                return Err(format!("store {store} shows {:?} and {:?}", info.leader, info.two_stores));
            }
            if !self.pair.holds_fence(store, &term.grant) {
                return Err(format!("the fence of the leader fails in store {store}"));
            }
        }
        let stalls = self
            .nodes()
            .into_iter()
            .filter_map(|node| node.own.coordinator.get()?.health().stalls.pop())
            .next();
        stalls.map_or(Ok(term), |stall| Err(stall.to_string()))
    }

    /// Starts a process that names only one store, and one that pairs it with a third.
    async fn keep_out_strangers(&self) -> Result<(), Violation> {
        let stranger = Ends::of(&self.cluster, self.cluster.new_process(GUEST, 1));
        let own = self.connect(&stranger, self.below(2)).await;
        let third = self.connect(&stranger, 2).await;
        let alone = own.election(NAME).map_err(|error| error.to_string())?;
        let mispaired = own.election_on_two_stores(NAME, &third).map_err(|error| error.to_string())?;
        for election in [alone, mispaired] {
            let elected =
                within(&*stranger.process.runtime, Duration::from_secs(1), election.campaign()).await;
            let stands = !self.pair.entries(2, "half-candidates").is_empty();
            if stands || elected.is_some_and(|elected| elected.is_ok()) {
                return Err(format!("{STRANGERS_DO_NOT_LEAD}: {election:?} has taken part"));
            }
        }
        self.cluster.world.crash(stranger.process.node);
        Ok(())
    }

    /// Takes one store from the leader or from all nodes, and expects the term to go on.
    async fn outage(&self, operators: &[Coordinator; 2], is_last: bool) -> Result<(), Violation> {
        let term = self.until_well(operators).await?;
        let away = self.below(2);
        let victims = if self.below(2) == 0 { self.nodes() } else { vec![term.node.clone()] };
        victims.iter().for_each(|node| node.own.links[away].cut(true, true));
        self.sleep(self.ttl() * 2 + Duration::from_secs(2)).await;
        // A rival that comes and goes while the leader lacks a store must not end the term.
        let rival = self.start_rival();
        self.sleep(self.cluster.up_to(self.ttl() * 3) + Duration::from_secs(2)).await;
        let has_lasted = |when: &str| {
            let lost = format!(
                "{TERMS_OUTLAST_A_STORE}: {:?} has ended {when} the outage of store {away}",
                term.grant
            );
            term.grant.is_valid().then_some(()).ok_or(lost)
        };
        has_lasted("in")?;
        self.check_reports(&term, &operators[1 - away]).await?;
        self.inspect_through_lost_store(&term, operators, away).await?;
        self.cluster.world.crash(rival.process.node);
        self.sleep(self.ttl() * 2).await;
        match self.below(4) {
            0 => self.roll_back(away),
            1 => self.empty(away).await,
            // The rollback of a later outage could bring this drain back.
            _ if is_last => drain_through_lost_store(&term, &operators[away]).await?,
            _ => {}
        }
        // Only the leader can restore a marker now.
        term.node.own.links[away].heal();
        self.sleep(self.ttl() * 2 + Duration::from_secs(4)).await;
        if !self.has_marker(away) {
            return Err(format!("{PAIRS_RECOVER}: the leader has not restored the marker of store {away}"));
        }
        self.heal();
        self.until_well(operators).await?;
        self.cluster.counters.add(Counter::OutageOutlasted);
        has_lasted("after")
    }

    /// Starts a node of higher priority that reaches both stores.
    fn start_rival(&self) -> Node {
        let rival = Ends::of(&self.cluster, self.cluster.new_process(GUEST + 1 + self.below(1_000), 1));
        let node = rival.clone();
        let pair = Arc::clone(&self.pair);
        rival.spawn(async move { node.run(&pair, 1).await });
        rival
    }

    async fn check_reports(&self, term: &Term, operator: &Coordinator) -> Result<(), Violation> {
        let stalls = term.node.own.coordinator.get().map(|node| node.health().stalls).unwrap_or_default();
        if !stalls.iter().any(|stall| stall.cause == "no-failover") {
            return Err(format!(
                "{LACK_OF_FAILOVER_IS_REPORTED}: the leader lacks a store, and its stalls are {stalls:?}"
            ));
        }
        let problems = operator.inspect().election(NAME).await.map_err(|error| error.to_string())?.problems;
        if !problems.iter().any(|problem| problem.cause == Cause::NoFailover) {
            return Err(format!(
                "{LACK_OF_FAILOVER_IS_REPORTED}: the leader lacks a store, and the problems are {problems:?}"
            ));
        }
        match operator.steer().hand_over(NAME, None).await {
            Ok(Answer::Refused(_)) => Ok(()),
            other => Err(format!(
                "{LACK_OF_FAILOVER_IS_REPORTED}: the leader lacks a store, and a transfer gives {other:?}"
            )),
        }
    }

    async fn cause_any_fault(&self, operators: &[Coordinator; 2], has_rollbacks: bool) {
        let nodes = self.nodes();
        let leader = self.pair.leader().map(|term| term.node);
        let node =
            leader.filter(|_| self.below(2) == 0).unwrap_or_else(|| nodes[self.below(nodes.len())].clone());
        let store = self.below(2);
        match self.below(12) {
            0..=2 => node.own.links[store].cut(self.below(4) > 0, true),
            3 => nodes.iter().for_each(|node| node.own.links[store].cut(true, true)),
            4 | 5 => self.heal(),
            6 => self.freeze(&node),
            7 => {
                node.own.links[1].cut(true, true);
                self.cluster.crash(&node.process, Some(self.cluster.up_to(self.ttl() * 2)));
            }
            8 => node.process.stop.cancel(),
            9 => {
                let steering =
                    operators[store].steer().even_without_failover().timeout(Duration::from_secs(2));
                if steering.hand_over(NAME, None).await.is_ok_and(|answer| answer == Answer::Done) {
                    self.cluster.counters.add(Counter::Transferred);
                }
            }
            10 if has_rollbacks && self.below(4) == 0 => self.empty(store).await,
            10 | 11 if has_rollbacks => self.roll_back(store),
            _ => {
                // The leader gets one store back just as it loses the other.
                node.own.links[store].cut(true, true);
                self.sleep(self.cluster.up_to(self.ttl())).await;
                node.own.links[1 - store].heal();
            }
        }
    }

    fn freeze(&self, node: &Node) {
        let world = Arc::clone(&self.cluster.world);
        let frozen = node.process.node;
        let span = self.cluster.up_to(self.ttl() * 2);
        world.freeze(frozen);
        self.cluster.direct(async move {
            world.sleep(span).await;
            world.thaw(frozen);
        });
    }

    pub(super) fn note_loss(&self, store: usize) {
        let mut referee = self.pair.referee();
        referee.rollbacks[store] += 1;
        if !referee.rollbacks.contains(&0) {
            self.cluster.exceptions.add(Exception::BothStoresRolledBack(NAME));
        }
    }

    fn roll_back(&self, store: usize) {
        self.cluster.counters.add(Counter::Forgotten);
        self.note_loss(store);
        self.pair.server(store).memory().faults().forget(NAMESPACE, 1 + self.below(20), self.ttl());
    }

    async fn empty(&self, store: usize) {
        self.cluster.counters.add(Counter::StoreEmptied);
        self.note_loss(store);
        drop(self.pair.server(store).empty(self.ttl()).await);
    }

    async fn undo_revived_drains(&self, operators: &[Coordinator; 2]) {
        for operator in operators {
            for drain in operator.inspect().commands().await.map(|it| it.found).unwrap_or_default() {
                drop(operator.steer().undrain(&drain.name).await);
            }
        }
    }

    fn has_marker(&self, store: usize) -> bool {
        let record = self.pair.entries(store, "record");
        record.iter().any(|entry| entry.key().name().as_str() == "leader" && entry.owner().is_none())
    }

    /// Whether a store has lost its marker, and every node says that it cannot restore it.
    fn is_beyond_repair(&self) -> bool {
        let says_so = |node: &Node| {
            let stalls = node.own.coordinator.get().map(|node| node.health().stalls).unwrap_or_default();
            stalls.iter().any(|stall| stall.message.contains("hactl unpair"))
        };
        self.pair.referee().rollbacks != [0, 0] && self.nodes().iter().all(says_so)
    }

    async fn unpair(&self, operators: &[Coordinator; 2]) -> Result<(), Violation> {
        self.cluster.counters.add(Counter::Unpaired);
        let marked: Vec<usize> = (0..2).filter(|store| self.has_marker(*store)).collect();
        for store in marked {
            operators[store].steer().unpair(NAME).await.map_err(|error| error.to_string())?;
        }
        Ok(())
    }
}
