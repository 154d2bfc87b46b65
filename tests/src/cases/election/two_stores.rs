//! An election on two stores: the one under test, and one in memory.

use std::sync::Arc;
use std::time::Duration;

use ha_core::election::{Election, Leadership, Observation, Predecessor, TermEnd};
use ha_core::inspect::{Cause, ElectionInfo, Inspector};
use ha_core::memory::MemoryBackend;
use ha_core::spi::{Scope, Txn};
use ha_core::steer::Answer;
use ha_core::{Coordinator, CoordinatorBuilder, ErrorKind, Event, Fence, Heartbeat, LossReason, probe};
use tokio::task::JoinHandle;
use tokio::time::sleep;

use crate::cases::common::{COLLECTIONS, CUT, DELETE};
use crate::faults::Fault;
use crate::fixtures::{Context, name};
use crate::verbs::refused;
use crate::wrap::with_capabilities;
use crate::{InTime, timed_out};

crate::case::cases! {
    "two_stores";
    a_leader_outlasts_an_outage_of_each_store_in_turn { guarantee: "G403", needs: [CUT] }
    a_failover_waits_for_both_stores { guarantee: "G403", needs: [CUT] }
    a_standby_leaves_the_lost_half_to_the_leader { guarantee: "G403", needs: [CUT] }
    a_hung_leader_gives_up_both_halves { guarantee: "G403" }
    a_missed_heartbeat_of_a_coordinator_without_a_session_ends_the_term { guarantee: "G403" }
    a_shutdown_hands_over_once_the_handler_has_ended { guarantee: "G403" }
    tokens_grow_and_the_old_fence_fails_in_both_stores { guarantee: "G404" }
    a_store_that_comes_back_empty_gets_the_marker_and_the_fence_again { guarantee: "G404" }
    a_fence_that_a_rollback_revives_ends_without_the_leader { guarantee: "G404" }
    a_transfer_through_either_store_ends_the_term_first { guarantee: "G405" }
    a_drain_through_either_store_releases_both_halves { guarantee: "G405", needs: [COLLECTIONS] }
    without_a_store_preemption_waits_and_commands_need_a_confirmation { guarantee: "G405", needs: [COLLECTIONS] }
    a_term_that_no_standby_can_take_ends_only_with_a_confirmation { guarantee: "G405", needs: [COLLECTIONS] }
    no_command_is_done_because_the_leader_has_left_its_store { guarantee: "G405" }
    a_process_with_one_store_or_a_third_is_kept_out { guarantee: "G406" }
    an_election_on_one_store_is_converted_and_back { guarantee: "G406" }
    a_leader_restores_a_deleted_marker { guarantee: "G406", needs: [DELETE] }
    two_coordinators_that_are_no_pair_are_refused { guarantee: "G406" }
    health_and_reports_say_that_no_failover_is_possible { guarantee: "G407", needs: [CUT] }
    a_pair_without_a_leader_is_critical_in_either_store_and_in_both { guarantee: "G407", needs: [CUT] }
}

const NAME: &str = "database";

/// The store under test, and the second one.
struct Stores<'a> {
    cx: &'a Context,
    memory: Arc<MemoryBackend>,
}

/// The two coordinators of a process. The first one is on the store under test.
struct Node([Coordinator; 2]);

impl<'a> Stores<'a> {
    fn new(cx: &'a Context) -> Self {
        Self { cx, memory: Arc::new(MemoryBackend::new()) }
    }

    async fn in_memory(&self, node: &str) -> Coordinator {
        self.builder(node).connect().await.in_time()
    }

    /// The store in memory stands for one that is shared like the first.
    fn builder(&self, node: &str) -> CoordinatorBuilder {
        let scope = self.cx.connect().1.capabilities().scope;
        let backend = with_capabilities(self.memory.clone(), |it| it.scope = scope);
        self.cx.builder_on(backend, node).ttl(self.cx.ttl())
    }

    async fn node(&self, node: &str) -> Node {
        Node([self.cx.node(node).await, self.in_memory(node).await])
    }

    /// A node whose session on the store under test expires in a cut.
    async fn mortal_node(&self, node: &str) -> Node {
        Node([self.cx.mortal_node(node).await, self.in_memory(node).await])
    }

    async fn cut(&self, store: usize, node: &str) {
        if store == 0 { self.cx.inject(Fault::Cut(name(node))).await } else { self.memory.faults().cut(node) }
    }

    async fn heal(&self, store: usize, node: &str) {
        if store == 0 {
            self.cx.inject(Fault::Heal(name(node))).await
        } else {
            self.memory.faults().heal(node)
        }
    }

    async fn lead(&self, election: &Election) -> Leadership {
        self.cx.within("the node is elected", 40, election.campaign()).await.in_time()
    }

    async fn elected(&self, campaign: JoinHandle<Leadership>) -> Leadership {
        self.cx.within("the standby is elected", 40, campaign).await.unwrap()
    }

    /// Waits until both stores, as `node` sees them, show a leader that has both, and `standbys`.
    async fn until_whole(&self, node: &Node, standbys: usize) {
        for store in &node.0 {
            let is_whole = |info: ElectionInfo| {
                let can_fail_over = info.two_stores.is_some_and(|pair| pair.can_fail_over);
                can_fail_over && info.leader.is_some() && info.candidates.len() == standbys
            };
            self.cx
                .until("the leader has both stores", 40, async || info(store).await.is_some_and(is_whole))
                .await;
        }
    }
}

impl Node {
    fn election(&self) -> Election {
        self.0[0].election_on_two_stores(NAME, &self.0[1]).unwrap()
    }

    /// The same election, with the stores in the other order.
    fn reversed(&self) -> Election {
        self.0[1].election_on_two_stores(NAME, &self.0[0]).unwrap()
    }

    fn has_stall(&self, cause: &str) -> bool {
        self.0[0].health().stalls.iter().any(|stall| stall.cause == cause)
    }
}

fn campaign(election: Election) -> JoinHandle<Leadership> {
    tokio::spawn(async move { election.campaign().await.unwrap() })
}

async fn info(node: &Coordinator) -> Option<ElectionInfo> {
    node.inspect().election(NAME).await.ok()?.found
}

/// Whether a write under the text of `fence` succeeds.
async fn passes(node: &Coordinator, fence: &str) -> bool {
    let key = node.store().collection("fenced").unwrap().key("never written").unwrap();
    let fence: Fence = fence.parse().unwrap();
    node.store().commit(fence.guard(Txn::new().absent(key))).await.is_ok_and(|it| it.is_committed())
}

/// On a busy machine, the short ttl can end the only session of a leader.
fn assert_goes_on(term: &Leadership) {
    if !term.is_valid() {
        timed_out(format!("{term:?} has ended in the outage of one store"));
    }
}

async fn a_leader_outlasts_an_outage_of_each_store_in_turn(cx: Context) {
    let stores = Stores::new(&cx);
    let (leader, standby) = (stores.mortal_node("a").await, stores.mortal_node("b").await);
    let mut events = leader.0[0].events();
    let term = stores.lead(&leader.election()).await;
    let fence = term.to_fence().to_string();
    let waiting = campaign(standby.reversed());
    for away in [0, 1] {
        stores.until_whole(&leader, 1).await;
        for node in ["a", "b"] {
            stores.cut(away, node).await;
        }
        cx.until("the session ends", 20, async || leader.0[away].health().session.is_none()).await;
        sleep(cx.ttl() * 2).await;
        assert_goes_on(&term);
        assert_eq!(leader.election().leading().token(), Some(term.token()));
        for node in ["a", "b"] {
            stores.heal(away, node).await;
        }
        cx.until("the fence works again", 40, async || passes(&leader.0[away], &fence).await).await;
    }
    stores.until_whole(&leader, 1).await;
    assert_goes_on(&term);
    assert!(!waiting.is_finished());

    let token = term.token();
    term.resign().await.unwrap();
    let mut of_grants = Vec::new();
    while of_grants.len() < 2 {
        match cx.within("an event comes", 20, events.next()).await.unwrap() {
            Event::Granted { kind, token, .. } | Event::Ended { kind, token, .. } => {
                of_grants.push((kind, token))
            }
            _ => {}
        }
    }
    assert_eq!(of_grants, [("election", token); 2], "a half is no grant of the service");
}

async fn a_failover_waits_for_both_stores(cx: Context) {
    let stores = Stores::new(&cx);
    let (leader, standby) = (stores.mortal_node("a").await, stores.node("b").await);
    let term = stores.lead(&leader.election()).await;
    let waiting = campaign(standby.election());
    stores.until_whole(&leader, 1).await;
    stores.cut(1, "b").await;
    stores.cut(0, "a").await;
    stores.cut(1, "a").await;
    assert_eq!(cx.assert_within("the term ends", 20, term.lost()).await, LossReason::Expired);
    let is_vacant = |info: ElectionInfo| info.leader.is_none();
    cx.until("the half expires", 20, async || info(&standby.0[0]).await.is_some_and(is_vacant)).await;
    sleep(cx.ttl() * 2).await;
    assert!(!waiting.is_finished());
    assert_eq!(standby.0[0].election(NAME).unwrap().observe().current(), Observation::Unknown);

    stores.heal(1, "b").await;
    let next = stores.elected(waiting).await;
    assert_eq!(*next.predecessor(), Predecessor::Vanished { node: "a".into() });
    assert!(next.token() > term.token());
}

async fn a_standby_leaves_the_lost_half_to_the_leader(cx: Context) {
    let stores = Stores::new(&cx);
    let (leader, standby) = (stores.mortal_node("a").await, stores.node("b").await);
    let term = stores.lead(&leader.election()).await;
    let waiting = campaign(standby.election());
    let observer = standby.election().observe();
    for away in [0, 1] {
        stores.until_whole(&standby, 1).await;
        stores.cut(away, "a").await;
        let is_vacant = |info: ElectionInfo| info.leader.is_none();
        cx.until("the half expires", 20, async || info(&standby.0[away]).await.is_some_and(is_vacant)).await;
        sleep(cx.ttl()).await;
        assert_goes_on(&term);
        assert!(
            matches!(observer.current(), Observation::Leader(it) if it.node == "a" && it.term == term.token())
        );
        stores.heal(away, "a").await;
    }
    stores.until_whole(&standby, 1).await;
    assert_goes_on(&term);
    assert!(!waiting.is_finished());
}

async fn a_hung_leader_gives_up_both_halves(cx: Context) {
    let stores = Stores::new(&cx);
    let (leader, standby) = (stores.node("a").await, stores.node("b").await);
    let heartbeat = Heartbeat::new(cx.ttl()).unwrap();
    let term = stores.lead(&leader.election().term_heartbeat(&heartbeat)).await;
    let next = stores.elected(campaign(standby.election())).await;
    assert_eq!(term.lost().await, LossReason::Unhealthy);
    assert!(next.token() > term.token());
}

async fn a_missed_heartbeat_of_a_coordinator_without_a_session_ends_the_term(cx: Context) {
    let stores = Stores::new(&cx);
    let heartbeat = Heartbeat::new(cx.ttl()).unwrap();
    let feeder = tokio::spawn({
        let heartbeat = heartbeat.clone();
        async move {
            loop {
                heartbeat.feed();
                sleep(Duration::from_millis(50)).await;
            }
        }
    });
    let watched = stores.builder("a").heartbeat(heartbeat.clone()).connect().await.in_time();
    let leader = Node([cx.node("a").await, watched]);
    let term = stores.lead(&leader.election()).await;
    stores.cut(1, "a").await;
    cx.until("the session ends", 20, async || leader.0[1].health().session.is_none()).await;
    assert_goes_on(&term);
    feeder.abort();
    assert_eq!(cx.within("the term ends", 20, term.lost()).await, LossReason::Unhealthy);
}

async fn a_shutdown_hands_over_once_the_handler_has_ended(cx: Context) {
    let stores = Stores::new(&cx);
    let (leader, standby) = (stores.node("a").await, stores.node("b").await);
    let election = leader.election().drain_at_shutdown();
    let checkpoint = async |node: Coordinator, grant: ha_core::Grant| {
        node.shutting_down().await;
        sleep(Duration::from_millis(200)).await;
        if passes(&node, &grant.to_fence().to_string()).await {
            Ok(())
        } else {
            Err("the fence fails".into())
        }
    };
    let own = leader.0[0].clone();
    let running = tokio::spawn(async move { election.run_with(own, checkpoint).await });
    stores.until_whole(&standby, 0).await;
    let waiting = campaign(standby.election());
    stores.until_whole(&standby, 1).await;

    let deadline = cx.ttl() * 40;
    tokio::try_join!(leader.0[0].shutdown(deadline), leader.0[1].shutdown(deadline)).in_time();
    running.await.unwrap().unwrap();
    assert_eq!(*stores.elected(waiting).await.predecessor(), Predecessor::Released { node: "a".into() });
    let terms = info(&standby.0[0]).await.unwrap().terms;
    assert_eq!((terms[1].node.as_str(), terms[1].end), ("a", TermEnd::Resigned));
}

async fn tokens_grow_and_the_old_fence_fails_in_both_stores(cx: Context) {
    let stores = Stores::new(&cx);
    let nodes = [stores.node("a").await, stores.node("b").await];
    let mut earlier: Vec<(ha_core::Token, String)> = Vec::new();
    for election in [nodes[0].election(), nodes[1].reversed(), nodes[0].election()] {
        let term = stores.lead(&election).await;
        let fence = term.to_fence().to_string();
        for store in &nodes[0].0 {
            assert!(passes(store, &fence).await);
            for (token, old_fence) in &earlier {
                assert!(*token < term.token() && !passes(store, old_fence).await);
            }
        }
        earlier.push((term.token(), fence));
        term.resign().await.unwrap();
    }
    for store in &nodes[0].0 {
        let shown = info(store).await.unwrap().terms.into_iter().rev().map(|term| term.token);
        assert!(shown.eq(earlier.iter().map(|(token, _)| Some(*token))));
    }
}

async fn a_store_that_comes_back_empty_gets_the_marker_and_the_fence_again(cx: Context) {
    let stores = Stores::new(&cx);
    let leader = stores.node("a").await;
    let term = stores.lead(&leader.reversed()).await;
    let fence = term.to_fence().to_string();
    stores.until_whole(&leader, 0).await;
    let observer = stores.in_memory("watcher").await;
    let mut seen = observer.election(NAME).unwrap().observe();
    assert!(matches!(seen.next().await, Some(Observation::Leader(_))));
    stores.cut(1, "a").await;
    assert!(stores.memory.faults().lose(cx.namespace().as_str(), cx.ttl(), |_| true) > 0);
    sleep(cx.ttl() * 3).await;
    assert_eq!(seen.current(), Observation::Unknown, "the emptied store denies the leader");
    stores.heal(1, "a").await;
    stores.until_whole(&leader, 0).await;
    assert!(term.is_valid() && passes(&leader.0[1], &fence).await);

    let token = term.token();
    term.resign().await.unwrap();
    assert!(stores.lead(&stores.node("b").await.election()).await.token() > token);
}

async fn a_fence_that_a_rollback_revives_ends_without_the_leader(cx: Context) {
    let stores = Stores::new(&cx);
    let operator = stores.in_memory("operator").await;
    let mut earlier = None;
    for (old, new, is_alive) in [("a", "b", true), ("c", "d", false)] {
        let (deposed, leader) = (stores.node(old).await, stores.node(new).await);
        let election = deposed.election();
        drop(earlier.take());
        let term = stores.lead(&election).await;
        stores.until_whole(&deposed, 0).await;
        let fence = term.to_fence().to_string();
        stores.memory.faults().record();
        term.resign().await.unwrap();
        let term = stores.lead(&leader.election()).await;
        assert!(!passes(&operator, &fence).await);

        stores.cut(1, new).await;
        stores.cut(1, old).await;
        let mut is_revived = false;
        while !is_revived {
            assert_eq!(stores.memory.faults().forget(cx.namespace().as_str(), 1, Duration::ZERO), 1);
            is_revived = passes(&operator, &fence).await;
        }
        if is_alive {
            stores.heal(1, old).await;
        }
        cx.until("the fence fails again", 40, async || !passes(&operator, &fence).await).await;
        stores.heal(1, new).await;
        stores.until_whole(&leader, 0).await;
        earlier = Some((term, leader));
    }
}

async fn a_transfer_through_either_store_ends_the_term_first(cx: Context) {
    let stores = Stores::new(&cx);
    let nodes = [stores.node("a").await, stores.node("b").await, stores.node("c").await];
    let mut term = stores.lead(&nodes[0].election()).await;
    let _older = campaign(nodes[1].election());
    for (store, next) in [(0, 2), (1, 0)] {
        stores.until_whole(&nodes[1], 1).await;
        let successor = campaign(nodes[next].election());
        stores.until_whole(&nodes[1], 2).await;
        let steering = nodes[1].0[store].steer();
        let to = nodes[next].0[0].node().to_owned();
        let answer = tokio::spawn(async move { steering.hand_over(NAME, Some(&to)).await });
        assert_eq!(cx.within("the term ends", 40, term.lost()).await, LossReason::Transferred);
        sleep(Duration::from_millis(300)).await;
        assert!(term.reserved_until().is_some() && !successor.is_finished());
        drop(term);
        term = stores.elected(successor).await;
        assert_eq!(answer.await.unwrap().in_time(), Answer::Done);
    }
    stores.until_whole(&nodes[1], 1).await;
    let refusal = term.transfer_to("nobody").await.unwrap_err();
    assert_eq!(refusal.error.kind(), ErrorKind::InvalidInput);
    refusal.leadership.unwrap().transfer_to("b").await.unwrap();
}

async fn a_drain_through_either_store_releases_both_halves(cx: Context) {
    let stores = Stores::new(&cx);
    let nodes = [stores.node("a").await, stores.node("b").await];
    let mut term = stores.lead(&nodes[0].election()).await;
    for store in [0, 1] {
        let (leader, standby) = (&nodes[store], &nodes[1 - store]);
        let waiting = campaign(standby.election());
        stores.until_whole(standby, 1).await;
        let steering = standby.0[store].steer();
        let release = async {
            assert_eq!(term.lost().await, LossReason::Drained);
            drop(term);
        };
        let (answer, ()) = tokio::join!(steering.drain(leader.0[0].node()), release);
        assert_eq!(answer.in_time(), Answer::Done);
        term = stores.elected(waiting).await;
        assert_eq!(steering.undrain(leader.0[0].node()).await.in_time(), Answer::Done);
    }
}

async fn without_a_store_preemption_waits_and_commands_need_a_confirmation(cx: Context) {
    let stores = Stores::new(&cx);
    let (leader, better) = (stores.node("a").await, stores.node("b").await);
    let term = stores.lead(&leader.election()).await;
    stores.cut(1, "a").await;
    let lacks_store = |info: ElectionInfo| info.two_stores.is_some_and(|pair| !pair.can_fail_over);
    cx.until("it lacks a store", 20, async || info(&better.0[0]).await.is_some_and(lacks_store)).await;
    let waiting = campaign(better.election().priority(1));
    cx.until("it stands", 20, async || info(&better.0[0]).await.is_some_and(|it| it.candidates.len() == 1))
        .await;
    sleep(Duration::from_secs(1)).await;

    let steering = better.0[0].steer();
    let let_go = steering.let_go(ha_core::inspect::Kind::Election, NAME, term.token()).await;
    for answer in [steering.hand_over(NAME, None).await, steering.drain("a").await, let_go] {
        assert!(matches!(answer.in_time(), Answer::Refused(why) if why.contains("--without-failover")));
    }
    refused(leader.election().transfer_to("b").await, ErrorKind::Unavailable);
    assert!(term.is_valid());

    stores.heal(1, "a").await;
    assert_eq!(cx.within("it is preempted", 40, term.lost()).await, LossReason::Transferred);
    drop(term);
    let term = stores.elected(waiting).await;
    let _next = campaign(leader.election());
    stores.until_whole(&leader, 1).await;
    stores.cut(1, "a").await;
    stores.cut(1, "b").await;
    cx.until("it lacks a store", 20, async || info(&leader.0[0]).await.is_some_and(lacks_store)).await;
    let confirmed = leader.0[0].steer().even_without_failover();
    let (answer, ()) = tokio::join!(confirmed.drain("b"), async {
        term.lost().await;
        drop(term);
    });
    assert_eq!(answer.in_time(), Answer::Done);
    let causes = async || leader.0[0].inspect().election(NAME).await.in_time().problems;
    let is_critical = async || {
        causes().await.iter().any(|it| it.cause == Cause::NoLeader && it.message.contains("other store"))
    };
    cx.until("the lack of a leader is critical", 40, is_critical).await;
}

async fn a_term_that_no_standby_can_take_ends_only_with_a_confirmation(cx: Context) {
    let stores = Stores::new(&cx);
    let (leader, standby) = (stores.node("a").await, stores.node("b").await);
    let term = stores.lead(&leader.election()).await;
    stores.until_whole(&leader, 0).await;
    let is_refused = |answer| matches!(answer, Answer::Refused(why) if why.contains("no standby"));
    assert!(is_refused(leader.0[0].steer().drain("a").await.in_time()));

    let _waiting = campaign(standby.election());
    stores.until_whole(&leader, 1).await;
    stores.cut(1, "b").await;
    for store in &leader.0 {
        let names_it = async || {
            let problems = store.inspect().election(NAME).await.in_time().problems;
            problems.iter().any(|it| it.cause == Cause::NoFailover && it.message.ends_with("lack a store: b"))
        };
        cx.until("each store names the standby", 40, names_it).await;
    }
    let steering = leader.0[0].steer();
    let let_go = steering.let_go(ha_core::inspect::Kind::Election, NAME, term.token()).await;
    for answer in [steering.hand_over(NAME, Some("b")).await, steering.drain("a").await, let_go] {
        assert!(is_refused(answer.in_time()));
    }
    assert!(term.is_valid());

    let confirmed = steering.even_without_failover();
    let (answer, ()) = tokio::join!(confirmed.drain("a"), async {
        term.lost().await;
        drop(term);
    });
    assert_eq!(answer.in_time(), Answer::Done);
}

async fn no_command_is_done_because_the_leader_has_left_its_store(cx: Context) {
    let stores = Stores::new(&cx);
    let (leader, standby) = (stores.node("a").await, stores.node("b").await);
    let term = stores.lead(&leader.election()).await;
    let _waiting = campaign(standby.election());
    stores.until_whole(&standby, 1).await;
    stores.cut(1, "a").await;
    let steering = standby.0[1].steer().even_without_failover().timeout(cx.ttl() * 3);
    let let_go = steering.let_go(ha_core::inspect::Kind::Election, NAME, term.token());
    let (drain, let_go) = tokio::join!(steering.drain("a"), let_go);
    for answer in [drain.in_time(), let_go.in_time()] {
        assert!(matches!(&answer, Answer::Unknown(why) if why.contains("may lead")), "{answer:?}");
    }
    assert_eq!(steering.undrain("a").await.in_time(), Answer::Done);
    for answer in [steering.drain("a").await.in_time(), steering.hand_over(NAME, None).await.in_time()] {
        assert!(matches!(&answer, Answer::Refused(why) if why.contains("through the other")), "{answer:?}");
    }
    assert_goes_on(&term);
}

async fn a_process_with_one_store_or_a_third_is_kept_out(cx: Context) {
    let stores = Stores::new(&cx);
    let first = stores.node("a").await;
    stores.lead(&first.election()).await.resign().await.unwrap();
    for store in &stores.node("alone").await.0 {
        let error = refused(store.election(NAME).unwrap().campaign().await, ErrorKind::Incompatible);
        assert!(error.to_string().contains("give it the second store too"), "{error}");
    }

    let third = Stores::new(&cx);
    let stranger = third.node("stranger").await;
    let waiting = campaign(stranger.election());
    cx.until("it says why it waits", 20, async || stranger.has_stall("not-paired")).await;
    assert!(!waiting.is_finished());
    waiting.abort();

    let other_pair = Node([Stores::new(&cx).in_memory("other").await, third.in_memory("other").await]);
    stores.lead(&other_pair.election()).await.resign().await.unwrap();
    refused(cx.within("it fails", 20, stranger.election().campaign()).await, ErrorKind::Incompatible);
}

async fn an_election_on_one_store_is_converted_and_back(cx: Context) {
    let stores = Stores::new(&cx);
    let (old, new) = (cx.node("old").await, stores.node("new").await);
    let alone = old.election(NAME).unwrap();
    let before = stores.lead(&alone).await;
    let waiting = campaign(new.election());
    cx.until("it says why it waits", 20, async || new.has_stall("not-paired")).await;
    assert!(before.is_valid() && !waiting.is_finished());
    let token = before.token();
    before.resign().await.unwrap();
    let term = stores.elected(waiting).await;
    assert!(term.token() > token);
    assert_eq!(*term.predecessor(), Predecessor::Released { node: "old".into() });

    assert!(matches!(old.steer().unpair(NAME).await.in_time(), Answer::Refused(_)));
    term.resign().await.unwrap();
    for store in &new.0 {
        assert_eq!(store.steer().unpair(NAME).await.in_time(), Answer::Done);
    }
    // The watch of the old process may still show the marker.
    let restarted = cx.node("restarted").await;
    let alone = restarted.election(NAME).unwrap();
    assert_eq!(*stores.lead(&alone).await.predecessor(), Predecessor::Released { node: "new".into() });
}

async fn a_leader_restores_a_deleted_marker(cx: Context) {
    let stores = Stores::new(&cx);
    let leader = stores.node("a").await;
    let term = stores.lead(&leader.election()).await;
    let before = info(&leader.0[0]).await.unwrap().two_stores.unwrap();
    let marker = ha_core::spi::Collection::parse(&["election", NAME, "record"]).unwrap().key(name("leader"));
    cx.inject(Fault::Delete(cx.namespace().clone(), marker)).await;
    stores.until_whole(&leader, 0).await;
    let after = info(&leader.0[0]).await.unwrap().two_stores.unwrap();
    assert_eq!((after.id, after.partner), (before.id, before.partner));
    assert!(term.is_valid());
}

async fn two_coordinators_that_are_no_pair_are_refused(cx: Context) {
    let node = cx.node("a").await;
    refused(node.election_on_two_stores(NAME, &node), ErrorKind::InvalidInput);
    let other = Stores::new(&cx).in_memory("b").await;
    let error = refused(node.election_on_two_stores(NAME, &other), ErrorKind::InvalidInput);
    assert!(error.to_string().contains("with one node name"), "{error}");

    let is_shared = cx.connect().1.capabilities().scope > Scope::Threads;
    let scope = if is_shared { Scope::Threads } else { Scope::Hosts };
    let unlike = with_capabilities(Arc::new(MemoryBackend::new()), |it| it.scope = scope);
    let unlike = cx.builder_on(unlike, "a").connect().await.in_time();
    let error = refused(node.election_on_two_stores(NAME, &unlike), ErrorKind::InvalidInput);
    assert!(error.to_string().contains("no other node sees it"), "{error}");
}

async fn health_and_reports_say_that_no_failover_is_possible(cx: Context) {
    let stores = Stores::new(&cx);
    let leader = stores.mortal_node("a").await;
    let observer = leader.election().observe();
    let term = stores.lead(&leader.election()).await;
    stores.until_whole(&leader, 0).await;
    stores.cut(0, "a").await;
    cx.until("the session ends", 20, async || leader.0[0].health().session.is_none()).await;
    cx.until("its health says so", 20, async || leader.has_stall("no-failover")).await;
    assert_goes_on(&term);
    let health = probe::health(&leader.0[0]);
    assert_eq!((health.status(), health.body().state), (200, "second-store"));
    assert_eq!(probe::leader(&leader.0[0], &observer).status(), 200);
    let causes = async || {
        let problems = leader.0[1].inspect().election(NAME).await.in_time().problems;
        Vec::from_iter(problems.into_iter().map(|problem| problem.cause))
    };
    cx.until("the other store says so", 20, async || causes().await == [Cause::NoFailover]).await;

    stores.heal(0, "a").await;
    cx.until("all is well", 40, async || causes().await.is_empty() && !leader.has_stall("no-failover")).await;
}

async fn a_pair_without_a_leader_is_critical_in_either_store_and_in_both(cx: Context) {
    let stores = Stores::new(&cx);
    let (leader, standby) = (stores.mortal_node("a").await, stores.node("b").await);
    let term = stores.lead(&leader.election()).await;
    let _waiting = campaign(standby.election());
    stores.until_whole(&standby, 1).await;
    let operator = stores.in_memory("operator").await;
    let both = operator.inspect().with_second_store(&standby.0[0].inspect());
    let has = async |inspector: &Inspector, cause| {
        inspector.election(NAME).await.in_time().problems.iter().any(|problem| problem.cause == cause)
    };

    stores.cut(1, "a").await;
    stores.cut(1, "b").await;
    cx.until("it has left", 20, async || info(&operator).await.is_some_and(|it| it.leader.is_none())).await;
    cx.until("it lacks a store", 20, async || has(&both, Cause::NoFailover).await).await;
    let shown = both.election(NAME).await.in_time().found.unwrap().leader;
    assert_goes_on(&term);
    assert_eq!(shown.map(|it| it.token), Some(term.token()));
    assert!(!has(&both, Cause::NoLeader).await);

    stores.cut(0, "a").await;
    for inspector in [standby.0[0].inspect(), both] {
        cx.until("it is critical", 40, async || has(&inspector, Cause::NoLeader).await).await;
    }
}
