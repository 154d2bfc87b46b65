//! Ordinary events of a cluster: slow webhooks, brief denials, crowds, and short programs.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use futures_util::future::join_all;
use ha_core::ErrorKind;
use ha_core::backend::lock;
use ha_core::inspect::Cause;
use ha_core::spi::Txn;
use tokio::time::{sleep, timeout};

use super::{Scene, TTL, key, until};
use crate::InTime;
use crate::fixtures::verbs::{Verbs, refused};
use crate::fixtures::{Stopwatch, name};
use crate::servers::testbed::LONG;

pub(super) async fn writes_that_outlast_the_least_timeout_cost_no_grant(mut scene: Scene) {
    (scene.network.settings.timeout, scene.network.settings.timeout_follows_ttl) = (TTL / 6, true);
    let (_holder, held) = scene.holder(TTL * 3).await;
    *lock(&scene.network.node(&name("holder")).write_delay) = TTL * 2 / 5;
    sleep(TTL * 4).await;
    assert!(held.is_valid());
    held.release().await.unwrap();
}

pub(super) async fn a_brief_denial_fails_no_call(scene: Scene) {
    let (session, node) = (scene.session("node", TTL * 2).await, scene.network.node(&name("node")));
    node.is_denied.store(true, Ordering::Relaxed);
    let allow = async {
        sleep(TTL / 3).await;
        node.is_denied.store(false, Ordering::Relaxed);
    };
    let (written, read) = (key("written"), key("read"));
    tokio::join!(session.put(&written, ""), session.read(&read), allow);

    // A denial that lasts is reported, and at once to a session that has never worked.
    node.is_denied.store(true, Ordering::Relaxed);
    let opening =
        scene.network.backend(&name("node")).open_session(scene.request("node").with_ttl(LONG * 5)).await;
    refused(opening, ErrorKind::Denied);
    refused(session.commit(Txn::new().create(key("denied"), "")).await, ErrorKind::Denied);
}

pub(super) async fn a_session_pauses_when_the_store_asks_for_it(mut scene: Scene) {
    scene.network.settings.timeout = TTL;
    scene.freeze_watches("node");
    let session = scene.session("node", LONG * 5).await;
    // The requests of the opening must not take the answer.
    sleep(TTL / 3).await;
    for asked in [TTL / 3, LONG * 100] {
        let begun = Stopwatch::start();
        *lock(&scene.network.node(&name("node")).retry_after) = Some(asked);
        timeout(LONG, session.put(&key(&format!("{asked:?}")), "")).await.in_time();
        assert!(begun.elapsed() >= asked.min(TTL), "sent again after {:?}", begun.elapsed());
    }
}

pub(super) async fn a_crowd_that_starts_together_connects_and_leads(scene: Scene) {
    let _first = scene.node("first", LONG * 2).await;
    let lead = async |number: u32| {
        let node = format!("pod-{number}");
        // A race then lasts long enough on any store.
        *lock(&scene.network.node(&name(&node)).write_delay) = TTL / 100;
        let node = scene.node(&node, LONG * 2).await;
        (node.election(node.node()).unwrap().campaign().await.unwrap(), node)
    };
    let leaders = join_all((0..30).map(lead)).await;
    let (written, sent) = (scene.network.bytes_written(), scene.network.bytes_sent());
    eprintln!("the crowd has sent {sent} bytes to write {written}");
    assert_eq!(lock(&scene.network.node(&name("pod-0")).leaders).get("pod-0").unwrap(), "pod-0");
    assert!(leaders.iter().all(|(leadership, _)| leadership.is_valid()));
}

pub(super) async fn a_short_program_waits_only_for_holders_that_seem_dead(scene: Scene) {
    let living = scene.node("living", LONG * 20).await;
    let first = scene.node("first", TTL).await;
    // The living node renews much later, so only the time in its lease shows that it lives.
    timeout(LONG, first.catch_up()).await.in_time().unwrap();
    for node in [first, living] {
        node.shutdown(LONG).await.unwrap();
    }

    let (_killed, _held) = scene.holder(TTL).await;
    scene.cut("holder");
    let observer = ha_core::Coordinator::builder(scene.network.backend(&name("observer")));
    let observer = observer.namespace(scene.namespace.as_str()).node("observer").observer();
    let inspect = observer.runtime(scene.runtime.clone()).connect().await.unwrap();
    let problems = async || inspect.inspect().store_condition().await.unwrap().problems;
    until("the dead node is a problem", async || problems().await.iter().any(|it| it.cause == Cause::Silent))
        .await;

    let next = scene.node("next", TTL).await;
    timeout(LONG, next.catch_up()).await.in_time().unwrap();
    assert!(next.mutex("m").unwrap().try_acquire().await.unwrap().is_some());
    assert_eq!(problems().await, []);
}

pub(super) async fn a_short_program_outlasts_the_hold_of_a_new_store(mut scene: Scene) {
    scene.network.settings.trusts_first_use = false;
    let node = scene.node("node", TTL).await;
    timeout(LONG, node.catch_up()).await.in_time().unwrap();
    assert!(node.mutex("m").unwrap().try_acquire().await.unwrap().is_some());
}

/// The newcomer begins the new history, before the node that knows the base can write it back.
pub(super) async fn a_lost_state_keeps_the_base_of_tokens(scene: Scene) {
    let raiser = scene.node("raiser", TTL).await;
    raiser.raise_token_base(1 << 60).await.unwrap();
    raiser.shutdown(LONG).await.unwrap();
    let (holder, held) = scene.holder(TTL * 3).await;
    scene.cut("holder");
    scene.setup.delete_state(&scene.namespace).await;
    let newcomer = scene.node("newcomer", TTL).await;
    scene.network.node(&name("holder")).link.change(|state| state.heal());
    timeout(LONG, held.lost()).await.expect("the holder is not notified of its loss");
    for node in [&newcomer, &holder] {
        let taken = node.mutex("m").unwrap().acquire_timeout(LONG).await.in_time();
        assert!(
            taken.token() > held.token(),
            "unsafe: {} got {} after {}",
            node.node(),
            taken.token(),
            held.token()
        );
    }
}

pub(super) async fn each_swap_shows_the_leaders(scene: Scene) {
    let node = scene.node("pod-1", LONG).await;
    let shown = || lock(&scene.network.node(&name("pod-1")).leaders).clone();
    let leadership = node.election("timers").unwrap().campaign().await.unwrap();
    assert_eq!(shown(), BTreeMap::from([("timers".to_owned(), "pod-1".to_owned())]));
    leadership.resign().await.unwrap();
    assert_eq!(shown(), BTreeMap::new());
}
