//! A process ends the session of a neighbour whose exit it has observed, and no other.
//!
//! The machine is simulated, and a session outlasts the case unless its node is mortal.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use ha_core::election::{Predecessor, TermEnd};
use ha_core::group::Profile;
use ha_core::runtime::{BoxFuture, Instant, Runtime};
use ha_core::spi::{Collection, Txn};
use ha_core::{Coordinator, CoordinatorBuilder, Event};

use crate::cases::common::{COMMITS, CUT, ENDS_SESSIONS, RECONCILIATION, script_commits};
use crate::faults::{CommitFault, Fault};
use crate::fixtures::{
    Context, Counting, Counts, HOUR, Machine, NodeThread, Running, name, session_of, stand,
};
use crate::verbs::Verbs;

crate::case::cases! {
    "crash_detection";
    all_that_a_crashed_process_held_moves_at_once { guarantee: "G354", needs: [ENDS_SESSIONS] }
    a_reported_crash_needs_no_wait_for_an_outage_tolerance { guarantee: "G421", needs: [ENDS_SESSIONS] }
    one_survivor_reports_all_that_die_together { guarantee: "G354", needs: [ENDS_SESSIONS] }
    the_second_reporter_stands_in_for_a_frozen_one { guarantee: "G354", needs: [ENDS_SESSIONS] }
    a_record_that_is_lost_or_late_does_not_keep_the_session { guarantee: "G354", needs: [ENDS_SESSIONS, COMMITS] }
    a_process_joins_again_after_a_rollback { guarantee: "G354", needs: [ENDS_SESSIONS, RECONCILIATION] }
    a_session_keeps_its_ttl_without_an_observed_exit { guarantee: "G355", needs: [ENDS_SESSIONS] }
    a_late_report_spares_the_next_session_of_the_node { guarantee: "G355", needs: [ENDS_SESSIONS, CUT] }
    only_a_supervisor_ends_the_session_of_a_helper { guarantee: "G355", needs: [ENDS_SESSIONS] }
    a_report_of_a_supervisor_can_be_repeated { guarantee: "G354", needs: [ENDS_SESSIONS] }
    a_crash_costs_two_requests_and_an_idle_node_none { guarantee: "G356", needs: [ENDS_SESSIONS] }
    old_records_of_crashes_are_deleted { guarantee: "G357", needs: [ENDS_SESSIONS] }
    the_history_names_the_reporter_of_a_crash { guarantee: "G357", needs: [ENDS_SESSIONS] }
}

/// A wait, in short ttls, that ends long before a session with the long ttl could expire.
const SOON: u32 = 20;

/// A process with a coordinator.
struct Peer {
    node: Coordinator,
    process: Arc<Running>,
    thread: NodeThread,
    requests: Arc<Counts>,
}

impl Peer {
    async fn start(cx: &Context, machine: &Machine, node: &str) -> Self {
        Self::start_with(cx, machine, node, CoordinatorBuilder::crash_detection).await
    }

    async fn start_with(
        cx: &Context,
        machine: &Machine,
        node: &str,
        adjust: impl FnOnce(CoordinatorBuilder) -> CoordinatorBuilder,
    ) -> Self {
        let (process, thread) = (machine.process(), cx.thread());
        let (backend, requests) = Counting::wrap(cx.connect_as(node));
        let builder = cx.builder_on(backend, node).processes(process.clone()).runtime(thread.runtime());
        Self { node: adjust(builder).connect().await.unwrap(), process, thread, requests }
    }

    /// Starts the nodes so that the first is the oldest neighbour, and waits until all watch all.
    async fn host<const N: usize>(cx: &Context, machine: &Machine, nodes: [&str; N]) -> [Self; N] {
        let (mut peers, judge) = (Vec::<Self>::new(), cx.session().await);
        for node in nodes {
            peers.push(Self::start(cx, machine, node).await);
            cx.until("the process has joined", SOON, async || judge.all(&host()).await.len() == peers.len())
                .await;
            for pair in peers.iter().flat_map(|one| peers.iter().map(move |other| (one, other))) {
                pair.0.notices(cx, pair.1).await;
            }
        }
        peers.try_into().ok().unwrap()
    }

    async fn notices(&self, cx: &Context, other: &Self) {
        cx.until("a neighbour is noticed", SOON, async || self.process.has_noticed(&other.process)).await;
        // Unlike a real crash, `freeze` drops an unanswered commit, and the backend may then undo it.
        cx.until("the neighbour knows that it has joined", SOON, async || !other.requests.is_committing())
            .await;
    }

    /// Stops all work of the process.
    fn freeze(&self) {
        self.thread.stop();
    }

    fn crash(&self) {
        self.freeze();
        self.process.kill();
    }
}

/// The collection of the processes on [`Machine::started`].
fn host() -> Collection {
    Collection::parse(&["_ha", "hosts", "boot-1-pids"]).unwrap()
}

async fn has_session(judge: &Peer, node: &str) -> bool {
    judge.node.inspect().process(node).await.unwrap().found.is_some()
}

async fn loses_session(cx: &Context, judge: &Peer, node: &str) {
    cx.until(&format!("the session of {node} ends"), SOON, async || !has_session(judge, node).await).await;
}

async fn all_that_a_crashed_process_held_moves_at_once(cx: Context) {
    let [dying, watcher] = Peer::host(&cx, &Machine::started(), ["dying", "watcher"]).await;
    let (remote, mut events) = (cx.node("remote").await, watcher.node.events());
    let leading = dying.node.election("timers").unwrap().campaign().await.unwrap();
    let held = dying.node.mutex("deploy").unwrap().acquire().await.unwrap();
    let _member = dying.node.group("api").unwrap().join(Profile::new()).await.unwrap();
    let mails = dying.node.work_set::<u32>("mails").unwrap();
    assert!(mails.add("m", &1).await.unwrap().is_new());
    let _claim = mails.next(1).await.unwrap();
    let standing = stand(&cx, &remote, remote.election("timers").unwrap()).await;
    dying.crash();
    let leads = cx.within("the successor leads", SOON, standing).await.unwrap();
    assert_eq!(*leads.predecessor(), Predecessor::Vanished { node: "dying".into() });
    let holds = cx.within("the lock moves", SOON, remote.mutex("deploy").unwrap().acquire()).await.unwrap();
    assert!(leads.token() > leading.token() && holds.token() > held.token());
    let claims = cx.within("the item moves", SOON, remote.work_set::<u32>("mails").unwrap().next(1)).await;
    assert_eq!(claims.unwrap()[0].attempt(), 2);
    assert!(
        cx.session().await.all(&Collection::parse(&["group", "api", "members"]).unwrap()).await.is_empty()
    );
    let reported = async {
        while !matches!(events.next().await, Some(Event::CrashReported { node, .. }) if node == "dying") {}
    };
    cx.within("the watcher has an event", SOON, reported).await;
}

async fn a_reported_crash_needs_no_wait_for_an_outage_tolerance(cx: Context) {
    let [dying, _watcher] = Peer::host(&cx, &Machine::started(), ["dying", "watcher"]).await;
    let mails = dying.node.work_set::<u32>("mails").unwrap();
    mails.set_outage_tolerance(Some(HOUR)).await.unwrap();
    assert!(mails.add("m", &1).await.unwrap().is_new());
    let _claim = mails.next(1).await.unwrap();
    dying.crash();
    let remote = cx.node("remote").await;
    let claims = cx.within("the item moves", SOON, remote.work_set::<u32>("mails").unwrap().next(1)).await;
    assert_eq!(claims.unwrap()[0].abandonments(), 1);
}

async fn one_survivor_reports_all_that_die_together(cx: Context) {
    let [a, b, c, survivor, e] = Peer::host(&cx, &Machine::started(), ["a", "b", "c", "survivor", "e"]).await;
    [&a, &b, &c, &e].into_iter().for_each(Peer::freeze);
    [&e, &c, &b, &a].iter().for_each(|peer| peer.process.kill());
    for node in ["a", "b", "c", "e"] {
        loses_session(&cx, &survivor, node).await;
    }
}

async fn the_second_reporter_stands_in_for_a_frozen_one(cx: Context) {
    let [frozen, second, dying] = Peer::host(&cx, &Machine::started(), ["frozen", "second", "dying"]).await;
    frozen.freeze();
    dying.crash();
    loses_session(&cx, &second, "dying").await;
    assert!(has_session(&second, "frozen").await);
}

async fn a_record_that_is_lost_or_late_does_not_keep_the_session(cx: Context) {
    let [watcher, a, b, c] = Peer::host(&cx, &Machine::started(), ["watcher", "a", "b", "c"]).await;
    let faults = [CommitFault::LoseReply, CommitFault::LoseRequest, CommitFault::Delay(cx.ttl())];
    for (dying, fault) in [a, b, c].iter().zip(faults) {
        script_commits(&cx, "watcher", &[fault]).await;
        dying.crash();
        loses_session(&cx, &watcher, dying.node.node()).await;
    }
}

async fn a_process_joins_again_after_a_rollback(cx: Context) {
    let (machine, judge) = (Machine::started(), cx.session().await);
    let [dying] = Peer::host(&cx, &machine, ["dying"]).await;
    judge.apply(Txn::new().delete(judge.all(&host()).await[0].stamp().clone())).await;
    cx.inject(Fault::Record).await;
    cx.inject(Fault::Forget(cx.ttl())).await;
    let watcher = Peer::start(&cx, &machine, "watcher").await;
    watcher.notices(&cx, &dying).await;
    dying.crash();
    loses_session(&cx, &watcher, "dying").await;
}

async fn a_session_keeps_its_ttl_without_an_observed_exit(cx: Context) {
    let machine = Machine::started();
    let [unseen] = Peer::host(&cx, &machine, ["unseen"]).await;
    unseen.crash();
    // An assertion about names must not become a proof.
    let watcher =
        Peer::start_with(&cx, &machine, "watcher", |it| it.crash_detection().exclusive_identity()).await;
    let (frozen, proven) =
        (Peer::start(&cx, &machine, "frozen").await, Peer::start(&cx, &machine, "proven").await);
    let without = Peer::start_with(&cx, &machine, "without", |builder| builder).await;
    // Its process id is that of `unseen`, in another boot.
    let elsewhere = Peer::start(&cx, &machine.restarted(), "elsewhere").await;
    join_all([&unseen, &frozen, &proven].map(|peer| watcher.notices(&cx, peer))).await;
    frozen.freeze();
    [&without, &elsewhere].into_iter().for_each(Peer::crash);
    proven.crash();
    loses_session(&cx, &watcher, "proven").await;
    for node in ["unseen", "frozen", "without", "elsewhere"] {
        assert!(has_session(&watcher, node).await, "{node}");
    }
    assert_eq!(watcher.requests.ends(), 1);
}

async fn a_late_report_spares_the_next_session_of_the_node(cx: Context) {
    let machine = Machine::started();
    let [watcher, first, witness] = Peer::host(&cx, &machine, ["watcher", "box", "witness"]).await;
    witness.freeze();
    cx.inject(Fault::Cut(name("watcher"))).await;
    first.crash();
    cx.until("the watcher tries to report", SOON, async || watcher.requests.ends() > 0).await;
    let second = Peer::start(&cx, &machine, "box").await;
    let held = second.node.mutex("deploy").unwrap().acquire().await.unwrap();
    cx.inject(Fault::Heal(name("watcher"))).await;
    witness.process.kill();
    loses_session(&cx, &second, "witness").await;
    cx.not_within("the loss of the new session", cx.ttl(), held.lost()).await;
    assert!(has_session(&second, "box").await);
}

async fn only_a_supervisor_ends_the_session_of_a_helper(cx: Context) {
    let machine = Machine::started();
    let ([watcher, proven], worker) =
        (Peer::host(&cx, &machine, ["watcher", "proven"]).await, machine.process());
    let helper =
        Peer::start_with(&cx, &machine, "helper", |it| it.crash_detection().on_behalf_of(worker.pid())).await;
    watcher.notices(&cx, &helper).await;
    helper.crash();
    worker.kill();
    proven.crash();
    loses_session(&cx, &watcher, "proven").await;
    assert!(
        watcher.node.report_crashes(|_| false).await.unwrap().is_empty()
            && has_session(&watcher, "helper").await
    );
    let serves_worker =
        |it: &ha_core::inspect::Neighbour| it.on_behalf_of.iter().any(|it| it.pid == Some(worker.pid()));
    let reported = watcher.node.report_crashes(serves_worker).await.unwrap();
    assert_eq!(Vec::from_iter(reported.iter().map(|crash| crash.node.as_str())), ["helper"]);
    assert!(!has_session(&watcher, "helper").await);
}

async fn a_report_of_a_supervisor_can_be_repeated(cx: Context) {
    let (machine, judge) = (Machine::started(), cx.session().await);
    let [dying] = Peer::host(&cx, &machine, ["dying"]).await;
    dying.crash();
    let supervisor = Peer::start_with(&cx, &machine, "supervisor", |builder| builder).await;
    // An earlier call was dropped after it had stored the record.
    let sessions = [session_of(&cx, "dying").await, session_of(&cx, "supervisor").await];
    let key = Collection::parse(&["_ha", "crashes"]).unwrap().key(name(&sessions.join("-")));
    judge.apply(Txn::new().create(key, "{}")).await;
    assert_eq!(supervisor.node.report_crashes(|_| true).await.unwrap().len(), 1);
    assert!(!has_session(&supervisor, "dying").await);
}

async fn a_crash_costs_two_requests_and_an_idle_node_none(cx: Context) {
    let peers = Peer::host(&cx, &Machine::started(), ["first", "second", "third", "dying"]).await;
    let sent = || peers.each_ref().map(|peer| peer.requests.others() + peer.requests.ends());
    let idle = cx.settled("all are idle", sent).await;
    tokio::time::sleep(cx.ttl()).await;
    assert_eq!(sent(), idle);
    let (commits, judge) = (peers[0].requests.commits(), cx.session().await);
    peers[3].crash();
    cx.until("the session ends", SOON, async || judge.all(&host()).await.len() == 3).await;
    let after = cx.settled("all are idle", sent).await;
    assert_eq!((peers[0].requests.commits() - commits, peers[0].requests.ends()), (1, 1));
    // The second stands in if the store is slow.
    assert!(after[1] - idle[1] <= 3 && after[2] == idle[2], "{idle:?} became {after:?}");
}

async fn old_records_of_crashes_are_deleted(cx: Context) {
    let (machine, judge) = (Machine::started(), cx.session().await);
    let records = Collection::parse(&["_ha", "crashes"]).unwrap();
    for batch in 0..2 {
        let keys = (0..50).map(|number| records.key(name(&format!("old-{batch}-{number}"))));
        judge.apply(keys.fold(Txn::new(), |txn, key| txn.create(key, "{}"))).await;
    }
    let runtime = cx.thread();
    let lucky = Arc::new(Predictable(runtime.runtime()));
    let watcher = Peer::start_with(&cx, &machine, "watcher", |it| it.crash_detection().runtime(lucky)).await;
    let dying = Peer::start(&cx, &machine, "dying").await;
    watcher.notices(&cx, &dying).await;
    dying.crash();
    cx.until("the oldest are deleted", SOON, async || judge.all(&records).await.len() == 64).await;
    assert_eq!(watcher.node.inspect().crashes().await.unwrap().found[0].node, "dying");
}

/// A runtime whose random numbers are multiples of 16, so that each report deletes old records.
#[derive(Debug)]
struct Predictable(Arc<dyn Runtime>);

impl Runtime for Predictable {
    fn now(&self) -> Instant {
        self.0.now()
    }

    fn wall_clock(&self) -> Duration {
        self.0.wall_clock()
    }

    fn sleep_until(&self, deadline: Instant) -> BoxFuture<'static, ()> {
        self.0.sleep_until(deadline)
    }

    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) {
        self.0.spawn(name, task);
    }

    fn random(&self) -> u64 {
        self.0.random() << 4
    }

    fn spawn_blocking(&self, name: &'static str, call: Box<dyn FnOnce() + Send>) {
        self.0.spawn_blocking(name, call);
    }

    fn watchdog(&self) -> Option<&Arc<dyn Runtime>> {
        self.0.watchdog()
    }

    fn tokio(&self) -> Option<&tokio::runtime::Handle> {
        self.0.tokio()
    }
}

async fn the_history_names_the_reporter_of_a_crash(cx: Context) {
    let machine = Machine::started();
    let [watcher, leaving, first] = Peer::host(&cx, &machine, ["watcher", "leaving", "box"]).await;
    leaving.node.shutdown(cx.ttl() * SOON).await.unwrap();
    leaving.process.kill();
    let _first_term = first.node.election("timers").unwrap().campaign().await.unwrap();
    first.crash();
    loses_session(&cx, &watcher, "box").await;
    // The next term of the node vanishes too, but without a crash.
    let second = Peer::start_with(&cx, &machine, "box", |builder| builder.ttl(cx.ttl())).await;
    let _second_term = second.node.election("timers").unwrap().campaign().await.unwrap();
    second.freeze();
    let _third_term =
        cx.within("the watcher leads", SOON, watcher.node.election("timers").unwrap().campaign()).await;
    let terms = watcher.node.inspect().election("timers").await.unwrap().found.unwrap().terms;
    let ends = Vec::from_iter(
        terms.iter().map(|term| (term.end, term.crash.as_ref().map(|it| it.reported_by.as_str()))),
    );
    assert_eq!(
        ends,
        [(TermEnd::Ongoing, None), (TermEnd::Vanished, None), (TermEnd::Vanished, Some("watcher"))]
    );
    assert_eq!(watcher.node.inspect().crashes().await.unwrap().found, Vec::from_iter(terms[2].crash.clone()));
}
