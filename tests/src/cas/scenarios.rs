//! What a store that compares and swaps can do to the backend, beyond the cases of the suite.
//!
//! Each scenario has a namespace and a thread of its own. All its nodes run on that thread, so a
//! defect that is planted there affects no other scenario.

mod cluster;
mod limits;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::{LocalBoxFuture, join_all};
use ha_core::cas::{ObjectId, Objects};
use ha_core::defects::Bug;
use ha_core::lock::MutexGuard;
use ha_core::runtime::{Runtime, TokioRuntime};
use ha_core::spi::{Collection, Key, Name, Session, SessionId, SessionRequest, Txn, WatchEvent, WatchTarget};
use ha_core::{Coordinator, ErrorKind, Event};
use libtest_mimic::Trial;
use tokio::time::{sleep, timeout};

use super::CasSetup;
use super::faults::{Network, SwapFault};
use crate::InTime;
use crate::faults::CommitFault;
use crate::fixtures::verbs::{Verbs, refused};
use crate::fixtures::{Stopwatch, name};
use crate::harness::Missing;
use crate::random::Random;
use crate::servers::testbed::{LONG, run_on_one_thread};
use crate::servers::{need, trial};

const TTL: Duration = Duration::from_secs(3);

/// With this variable, the scenario of the budget runs for so many seconds, with the real budget.
const SOAK: &str = "HA_SOAK_SECONDS";

type Scenario = fn(Scene) -> LocalBoxFuture<'static, ()>;

macro_rules! scenarios {
    ($($($path:ident)::+ $(catches $bug:ident)?,)*) => {
        &[$((stringify!($($path)::+), |scene| Box::pin($($path)::+(scene)), &[$(Bug::$bug)?])),*]
    };
}

/// Each scenario, and the planted defect that it must catch.
const SCENARIOS: &[(&str, Scenario, &[Bug])] = scenarios! {
    a_counter_equals_the_acknowledged_commits catches LostAnswerMeansNotApplied,
    a_renewing_holder_stays_despite_frozen_watches catches ExpiredWithoutMark,
    a_deleted_lease_gives_no_overlap catches MissingLeaseIsExpired,
    a_late_renewal_does_not_revive_a_deleted_lease,
    a_deleted_state_ends_a_holder_with_frozen_watches catches RenewalSkipsState,
    a_reimported_state_waits_for_a_holder_that_is_cut_off catches NewHistoryGrantsAtOnce,
    an_overwritten_state_is_a_discontinuity,
    the_first_use_waits_one_ttl,
    a_change_of_metadata_costs_no_commit,
    no_lease_stays_behind,
    a_first_snapshot_is_fresh_despite_frozen_watches,
    a_lease_that_took_its_ttl_to_create_opens_no_session,
    commits_behind_one_without_an_answer_fail_in_time,
    cluster::writes_that_outlast_the_least_timeout_cost_no_grant,
    cluster::a_brief_denial_fails_no_call,
    cluster::a_session_pauses_when_the_store_asks_for_it,
    cluster::a_crowd_that_starts_together_connects_and_leads,
    cluster::a_short_program_waits_only_for_holders_that_seem_dead,
    cluster::a_short_program_outlasts_the_hold_of_a_new_store,
    cluster::a_lost_state_keeps_the_base_of_tokens,
    cluster::each_swap_shows_the_leaders,
    limits::a_killed_holder_is_replaced_after_its_ttl_beside_busy_writers,
    limits::a_used_up_budget_delays_no_election,
    limits::a_node_that_keeps_taking_names_waits_for_the_budget,
    limits::twenty_writers_keep_to_the_budget_and_their_sessions,
    limits::lost_races_count_against_the_budget,
    limits::the_ends_of_many_sessions_lock_no_newcomer_out,
    limits::a_full_state_refuses_only_additions,
    limits::results_that_fill_the_state_lock_no_newcomer_out,
    limits::the_items_of_a_dead_worker_return_once_a_full_state_has_room,
    limits::the_locks_of_one_node_lock_no_newcomer_out,
    limits::dead_sessions_in_the_last_reserve_lock_no_newcomer_out,
    limits::done_items_are_a_problem_before_they_fill_the_state,
    limits::idle_time_pays_the_debt_of_a_burst,
    limits::a_used_up_budget_lets_a_newcomer_delete,
};

/// The scenarios on `setup`, for [`run_trials`](crate::servers::run_trials). With the feature `sim`
/// some run a second time, and must catch a planted defect.
#[must_use]
pub fn scenarios(setup: &Result<Arc<dyn CasSetup>, Missing>) -> Vec<Trial> {
    let mut trials = Vec::new();
    for (title, scenario, bugs) in SCENARIOS {
        let found = setup.clone();
        let run = move || run_on_one_thread(async { scenario(Scene::new(need(found.clone()))).await });
        let (title, is_soak) =
            (format!("scenarios::{}", title.replace(' ', "")), std::env::var_os(SOAK).is_some());
        #[cfg(feature = "sim")]
        trials.extend(bugs.iter().map(|bug| catches(*bug, setup.clone(), run.clone())));
        _ = bugs;
        let once = run.clone();
        let soak = move || {
            once();
            Ok(())
        };
        // A soak lasts longer than a `trial` may.
        trials.push(if is_soak { Trial::test(title, soak) } else { trial(title, &[], run) });
    }
    trials
}

#[cfg(feature = "sim")]
fn catches(
    bug: Bug,
    setup: Result<Arc<dyn CasSetup>, Missing>,
    run: impl FnOnce() + Send + 'static,
) -> Trial {
    trial(format!("defects::{bug:?}"), &[], move || {
        need(setup);
        ha_core::defects::plant(Some(bug));
        let failure = crate::servers::broken::failure_of(run);
        assert!(failure.contains("unsafe:"), "the scenario failed for another reason: {failure}");
    })
}

struct Scene {
    setup: Arc<dyn CasSetup>,
    network: Network,
    namespace: Name,
    runtime: Arc<dyn Runtime>,
}

impl Scene {
    fn new(setup: Arc<dyn CasSetup>) -> Self {
        let runtime = Arc::new(TokioRuntime::current().unwrap());
        let namespace = name(&format!("scenario-{:x}", runtime.random()));
        Self { network: Network::new(&setup), setup, namespace, runtime }
    }

    fn request(&self, node: &str) -> SessionRequest {
        SessionRequest::observer(self.namespace.clone(), name(node), Arc::clone(&self.runtime))
    }

    /// The adapter itself, for an administrator.
    async fn objects(&self) -> Arc<dyn Objects> {
        self.setup.store().connect(&self.request("administrator")).await.unwrap()
    }

    async fn session(&self, node: &str, ttl: Duration) -> Arc<dyn Session> {
        self.network.backend(&name(node)).open_session(self.request(node).with_ttl(ttl)).await.unwrap()
    }

    async fn node(&self, node: &str, ttl: Duration) -> Coordinator {
        let builder =
            Coordinator::builder(self.network.backend(&name(node))).runtime(Arc::clone(&self.runtime));
        builder
            .namespace(self.namespace.as_str())
            .node(node)
            .ttl(ttl)
            .connect_timeout(LONG)
            .connect()
            .await
            .unwrap()
    }

    /// Connects the node "holder", which takes the lock.
    async fn holder(&self, ttl: Duration) -> (Coordinator, MutexGuard) {
        let holder = self.node("holder", ttl).await;
        let held = holder.mutex("m").unwrap().acquire_timeout(LONG).await.in_time();
        (holder, held)
    }

    fn freeze_watches(&self, node: &str) {
        self.network.node(&name(node)).has_frozen_watches.store(true, Ordering::Relaxed);
    }

    fn cut(&self, node: &str) {
        self.network.node(&name(node)).link.change(|state| state.cut());
    }

    /// What the write budget allows in `time`.
    fn bytes_allowed(&self, time: Duration) -> u64 {
        self.network.settings.write_burst + self.network.settings.write_rate * time.as_millis() as u64 / 1_000
    }

    async fn state(&self) -> ha_core::cas::Object {
        self.objects().await.read(&ObjectId::State).await.unwrap().unwrap()
    }
}

fn key(text: &str) -> Key {
    Collection::parse(&["c"]).unwrap().key(name(text))
}

/// Lets `rival` take the lock, and checks that `held` has ended before.
async fn take_over(rival: &Coordinator, held: &MutexGuard) {
    let taken = rival.mutex("m").unwrap().acquire_timeout(LONG).await.in_time();
    assert!(!held.is_valid(), "unsafe: two nodes hold the lock");
    assert!(taken.token() > held.token(), "unsafe: token {} follows {}", taken.token(), held.token());
}

async fn until(what: &str, condition: impl AsyncFn() -> bool) {
    let watch = Stopwatch::start();
    while !condition().await {
        if watch.elapsed() >= LONG {
            crate::timed_out(format!("waited {LONG:?} until {what}"));
        }
        sleep(Duration::from_millis(20)).await;
    }
}

async fn a_counter_equals_the_acknowledged_commits(scene: Scene) {
    let reader = scene.session("reader", LONG * 5).await;
    reader.put(&key("counter"), "").await;
    let count = async |seed: u64| {
        let (node, mut random) = (format!("node-{seed}"), Random::new(seed));
        let session = scene.session(&node, LONG * 5).await;
        let fault = |_| match random.below(6) {
            0 => CommitFault::LoseRequest.into(),
            1 => CommitFault::LoseReply.into(),
            2 => SwapFault::LateCopy(Duration::from_millis(random.below(100))),
            3 => SwapFault::Twice,
            _ => CommitFault::Pass.into(),
        };
        scene.network.node(&name(&node)).script((0..1_000).map(fault));
        let mut acknowledged = 0;
        while acknowledged < 25 {
            // The length of the value is the counter.
            let entry = session.read(&key("counter")).await.unwrap();
            let increment = Txn::new().update(entry.stamp().clone(), vec![0; entry.value().len() + 1]);
            match session.commit(increment).await {
                Ok(outcome) => acknowledged += usize::from(outcome.is_committed()),
                Err(error) => assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}"),
            }
        }
        session.doubts()
    };
    let doubts: u64 = join_all((0..4).map(count)).await.into_iter().sum();
    sleep(Duration::from_millis(300)).await;
    let counter = reader.read(&key("counter")).await.unwrap().value().len();
    assert_eq!(counter, 100, "unsafe: 100 commits were acknowledged");
    assert!(doubts > 0, "no answer was lost");
}

async fn a_renewing_holder_stays_despite_frozen_watches(scene: Scene) {
    let (_holder, held) = scene.holder(TTL).await;
    scene.freeze_watches("rival");
    let rival = scene.node("rival", TTL).await;
    let taken = rival.mutex("m").unwrap().acquire_timeout(TTL * 5 / 2).await;
    assert!(taken.is_err() && held.is_valid(), "unsafe: a holder that renews was ended");
    // Expiry still works without watches.
    scene.cut("holder");
    take_over(&rival, &held).await;
}

async fn a_deleted_lease_gives_no_overlap(scene: Scene) {
    let (_holder, held) = scene.holder(TTL * 2).await;
    let objects = scene.objects().await;
    let ObjectId::Lease(session) = objects.leases().await.unwrap().remove(0).id else { unreachable!() };
    let rival = scene.node("rival", TTL).await;
    scene.cut("holder");
    objects.delete_lease(&session).await.unwrap();
    take_over(&rival, &held).await;
}

async fn a_late_renewal_does_not_revive_a_deleted_lease(scene: Scene) {
    let objects = scene.objects().await;
    for is_restored in [false, true] {
        let session = scene.session("holder", LONG).await;
        let id = ObjectId::Lease(session.id().clone());
        let backup = objects.read(&id).await.unwrap().unwrap().content;
        objects.delete_lease(session.id()).await.unwrap();
        let version = if is_restored { objects.swap(&id, None, backup).await.unwrap() } else { None };
        refused(session.renew().await, ErrorKind::SessionLost);
        assert_eq!(objects.version(&id).await.unwrap(), version);
    }
}

async fn a_deleted_state_ends_a_holder_with_frozen_watches(scene: Scene) {
    scene.freeze_watches("holder");
    let (_holder, held) = scene.holder(TTL).await;
    scene.setup.delete_state(&scene.namespace).await;
    take_over(&scene.node("rival", TTL).await, &held).await;
}

/// Only the lease of the holder tells the rival of the longer ttl.
async fn a_reimported_state_waits_for_a_holder_that_is_cut_off(scene: Scene) {
    let writer = scene.session("writer", TTL).await;
    writer.put(&key("kept"), "value").await;
    writer.close().await.unwrap();
    let backup = scene.state().await.content;
    let (_holder, held) = scene.holder(TTL * 3).await;
    scene.cut("holder");
    scene.setup.delete_state(&scene.namespace).await;
    scene.objects().await.swap(&ObjectId::State, None, backup).await.unwrap().unwrap();
    take_over(&scene.node("rival", TTL).await, &held).await;
    assert_eq!(scene.session("reader", TTL).await.read(&key("kept")).await.unwrap().value(), "value");
}

async fn an_overwritten_state_is_a_discontinuity(scene: Scene) {
    let (holder, rival) = (scene.node("holder", TTL).await, scene.node("rival", TTL).await);
    let (backup, events) = (scene.state().await.content, [holder.events(), rival.events()]);
    let held = holder.mutex("m").unwrap().acquire().await.unwrap();
    assert!(rival.mutex("m").unwrap().try_acquire().await.unwrap().is_none());
    let (objects, restore) = (scene.objects().await, async || scene.state().await.version);
    while objects.swap(&ObjectId::State, Some(&restore().await), backup.clone()).await.unwrap().is_none() {}
    take_over(&rival, &held).await;
    for mut events in events {
        while !matches!(timeout(LONG, events.next()).await.unwrap().unwrap(), Event::Discontinuity { .. }) {}
    }
}

async fn the_first_use_waits_one_ttl(mut scene: Scene) {
    scene.network.settings.trusts_first_use = false;
    let begun = Stopwatch::start();
    let _holder = scene.holder(TTL).await;
    assert!(begun.elapsed() >= TTL, "unsafe: granted after {:?}", begun.elapsed());
    scene.session("later", TTL).await.own(&key("at once"), "").await;
}

/// An administrator who adds a label gives the objects new versions with the same content.
async fn a_change_of_metadata_costs_no_commit(scene: Scene) {
    let (session, objects) = (scene.session("node", LONG).await, scene.objects().await);
    for id in [ObjectId::State, ObjectId::Lease(session.id().clone())] {
        // A store may ignore a write of the same content, so the lease gets a space.
        let object = objects.read(&id).await.unwrap().unwrap();
        let space: &[u8] = if id == ObjectId::State { b"" } else { b" " };
        let content = Bytes::from([&object.content, space].concat());
        objects.swap(&id, Some(&object.version), content).await.unwrap().unwrap();
    }
    session.renew().await.unwrap();
    session.own(&key("owned"), "").await;
}

async fn a_first_snapshot_is_fresh_despite_frozen_watches(scene: Scene) {
    scene.freeze_watches("reader");
    let (reader, writer) = (scene.session("reader", LONG).await, scene.session("writer", LONG).await);
    writer.put(&key("new"), "").await;
    let first = reader.watch(WatchTarget::Entry(key("new"))).next().await;
    assert!(matches!(&first, Some(WatchEvent::Snapshot { entries, .. }) if entries.len() == 1), "{first:?}");
}

async fn no_lease_stays_behind(scene: Scene) {
    let (objects, witness) = (scene.objects().await, scene.session("witness", LONG * 5).await);
    drop(scene.session("killed", TTL).await);
    scene.session("closed", LONG).await.close().await.unwrap();
    let never_joined = ObjectId::Lease(SessionId::parse("0123abcd").unwrap());
    objects.swap(&never_joined, None, r#"{"ttl_ms":1000}"#.into()).await.unwrap().unwrap();
    until("one lease is left", async || objects.leases().await.unwrap().len() == 1).await;
    witness.close().await.unwrap();
    assert_eq!(objects.leases().await.unwrap(), []);
}

async fn a_lease_that_took_its_ttl_to_create_opens_no_session(mut scene: Scene) {
    (scene.network.settings.timeout, scene.network.settings.ttl_min) = (LONG, TTL / 10);
    scene.network.node(&name("slow")).link.change(|state| state.delay = TTL / 20);
    let request = scene.request("slow").with_ttl(TTL / 10);
    refused(scene.network.backend(&name("slow")).open_session(request).await, ErrorKind::Unavailable);
}

async fn commits_behind_one_without_an_answer_fail_in_time(scene: Scene) {
    let (session, node) = (scene.session("node", LONG * 5).await, scene.network.node(&name("node")));
    node.script(std::iter::repeat_n(CommitFault::LoseRequest.into(), 10_000));
    let second = async {
        sleep(Duration::from_millis(100)).await;
        let answer = timeout(LONG, session.commit(Txn::new().create(key("second"), ""))).await;
        refused(answer.unwrap(), ErrorKind::Unavailable);
        node.script(std::iter::empty());
    };
    tokio::join!(session.put(&key("first"), ""), second);
    assert_eq!(session.read(&key("second")).await, None);
}
