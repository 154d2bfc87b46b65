//! Claims that outlast the session of their worker.

use std::pin::pin;
use std::time::Duration;

use ha_core::inspect::Cause;
use ha_core::spi::{Collection, Txn};
use ha_core::work_set::{Claim, Item, OnDeadLetter, Settled, Status, WorkSet};
use ha_core::{Coordinator, ErrorKind, LossReason, Standing};

use super::handlers::{Handler, Handlers};
use super::outages::{CUT_OFF, cut, heal, until_ended};
use super::{add, counts, drained, has_problem, ids, part, seen, take, work};
use crate::cases::common::{COLLECTIONS, COMMITS, CUT, ENDS_SESSIONS, RECONCILIATION, script_commits};
use crate::faults::{CommitFault, Fault};
use crate::fixtures::{Context, HOUR, Machine, Stopwatch};
use crate::verbs::{Verbs, refused};

crate::case::cases! {
    "work_set_tolerance";
    handlers_run_through_outages_and_complete_once { guarantee: "G420", needs: [CUT] }
    a_claim_keeps_its_token_and_its_fence { guarantee: "G420", needs: [CUT] }
    a_result_from_the_outage_is_stored { guarantee: "G420", needs: [CUT] }
    a_lost_reply_does_not_end_the_claim { guarantee: "G420", needs: [CUT, COMMITS] }
    keys_and_limits_count_a_handler_in_an_outage { guarantee: "G420", needs: [CUT] }
    a_key_fills_its_places_while_its_worker_is_away { guarantee: "G424", needs: [CUT] }
    a_cancellation_reaches_the_handler_after_the_outage { guarantee: "G420", needs: [CUT] }
    a_deadline_can_be_moved_in_an_outage_and_still_applies { guarantee: "G420", needs: [CUT] }
    a_handler_is_dropped_before_the_next_attempt { guarantee: "G421", needs: [CUT] }
    the_item_of_a_dead_heir_waits_and_moves { guarantee: "G421", needs: [CUT] }
    a_shutdown_needs_no_wait { guarantee: "G421" }
    a_restart_on_the_same_machine_needs_no_wait { guarantee: "G421", needs: [ENDS_SESSIONS] }
    an_item_that_waits_for_its_worker_is_a_problem { guarantee: "G421", needs: [COLLECTIONS] }
    only_this_work_set_waits_after_a_rollback { guarantee: "G422", needs: [CUT, RECONCILIATION] }
    an_operator_can_end_the_wait_after_a_rollback { guarantee: "G422", needs: [RECONCILIATION] }
    setting_a_lost_tolerance_again_does_not_end_the_wait { guarantee: "G422", needs: [RECONCILIATION] }
    an_earlier_release_is_refused_and_kept_out { guarantee: "G423", needs: [COLLECTIONS] }
    the_setting_is_stored_and_has_a_limit { guarantee: "G420" }
}

const FIRST: &str = "i-00000";

/// The handle of the work-set on `node`, with this tolerance.
async fn tolerant(node: &Coordinator, tolerance: Duration) -> WorkSet<u32> {
    work(node).set_outage_tolerance(Some(tolerance)).await.unwrap();
    work(node)
}

/// Ends the outage, and waits until `claim` has a session again.
async fn resume(cx: &Context, claim: &Claim<u32>) {
    heal(cx).await;
    cx.until("the claim continues", 20, async || claim.standing() == Standing::Healthy).await;
}

/// Cuts the node off until its session has ended.
async fn lose_session(cx: &Context) {
    let workers = part(cx, "worker").await;
    cut(cx).await;
    let has_ended = async || {
        let left = part(cx, "worker").await;
        workers.iter().any(|worker| left.iter().all(|it| it.key() != worker.key()))
    };
    cx.until("the session ends", 10, has_ended).await;
}

async fn handlers_run_through_outages_and_complete_once(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    add(&tolerant(&other, HOUR).await, 20).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node), 20);
    let running = handlers.take(20).await;
    handlers.spawn(work(&other), 20);
    for _ in 0..2 {
        lose_session(&cx).await;
        handlers.assert_none_begins("a second attempt").await;
        assert!(running.iter().all(|it| matches!(it.attempt.standing(), Standing::Suspect { .. })));
        heal(&cx).await;
        let continues = async || running.iter().all(|it| it.attempt.standing() == Standing::Healthy);
        cx.until("the claims continue", 20, continues).await;
    }
    running.into_iter().for_each(Handler::finish);
    assert_eq!(drained(&cx, &work(&other)).await, [0, 0, 20, 0]);
    assert_eq!(seen(&work(&other), FIRST).await.attempts(), 1);
    cx.until("no claim list remains", 20, async || part(&cx, "claim").await.is_empty()).await;
}

async fn a_claim_keeps_its_token_and_its_fence(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    add(&tolerant(&other, HOUR).await, 1).await;
    let claim = take(&work(&node)).await;
    let token = claim.token();
    lose_session(&cx).await;
    resume(&cx, &claim).await;
    assert_eq!(claim.token(), token);
    let store = other.store();
    let write = async |name| {
        let key = store.collection("results").unwrap().key(name).unwrap();
        store.commit(claim.fence(Txn::new().create(key, "done"))).await.unwrap().is_committed()
    };
    assert!(write("before").await);
    assert!(claim.complete(&7).await.unwrap().is_applied());
    assert!(!write("after").await);
}

async fn a_result_from_the_outage_is_stored(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    add(&tolerant(&other, HOUR).await, 2).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node), 2);
    let mut running = handlers.take(2).await;
    lose_session(&cx).await;
    running.remove(0).finish();
    heal(&cx).await;
    cx.until("the result is stored", 20, async || counts(&work(&other)).await == [0, 1, 1, 0]).await;
    running.remove(0).finish();
    assert_eq!(drained(&cx, &work(&other)).await, [0, 0, 2, 0]);
    handlers.assert_none_begins("a second attempt").await;
}

async fn a_lost_reply_does_not_end_the_claim(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    add(&tolerant(&other, HOUR).await, 1).await;
    let claim = take(&work(&node)).await;
    // One of the first commits of a session lets the claim continue.
    for earlier in 0..5 {
        lose_session(&cx).await;
        let faults = [vec![CommitFault::Pass; earlier], vec![CommitFault::LoseReply]].concat();
        script_commits(&cx, CUT_OFF, &faults).await;
        resume(&cx, &claim).await;
    }
    assert!(claim.complete(&7).await.unwrap().is_applied());
}

async fn keys_and_limits_count_a_handler_in_an_outage(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    let work_of_other = tolerant(&other, HOUR).await;
    work_of_other.enable_keys(OnDeadLetter::Skip).await.unwrap();
    work_of_other.set_max_running(Some(2)).await.unwrap();
    let item = |id: &str| Item::new(id, 0).key(&id[..1]);
    work_of_other.add_all(["a1", "a2"].map(item)).await.unwrap();
    let claim = take(&work(&node)).await;
    work_of_other.add_all(["b1", "c1"].map(item)).await.unwrap();
    lose_session(&cx).await;
    let beside = cx.within("another key runs", 20, work_of_other.next(10)).await.unwrap();
    assert_eq!(ids(&beside), ["b1"]);
    resume(&cx, &claim).await;
    assert!(work_of_other.claim(10).await.unwrap().is_empty());
    assert!(claim.complete(&()).await.unwrap().is_applied());
    assert_eq!(cx.within("its place is free", 20, work_of_other.next(10)).await.unwrap().len(), 1);
}

async fn a_key_fills_its_places_while_its_worker_is_away(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    let work_of_other = tolerant(&other, HOUR).await;
    work_of_other.enable_keys(OnDeadLetter::Skip).await.unwrap();
    work_of_other.add_all(["a1", "b1", "a2", "b2"].map(|id| Item::new(id, 0).key(&id[..1]))).await.unwrap();
    let away = work(&node).claim(2).await.unwrap();
    assert_eq!(ids(&away), ["a1", "b1"]);
    cut(&cx).await;
    // The worker never learns of the limits, so it cannot let the next items start. One limit is there
    // when its session ends, and the other comes afterwards.
    work_of_other.set_key_limit("a", Some(2)).await.unwrap();
    let second = cx.within("the first key runs two items", 20, work_of_other.next(10)).await.unwrap();
    assert_eq!(ids(&second), ["a2"]);
    work_of_other.set_key_limit("b", Some(2)).await.unwrap();
    let second = cx.within("the other key does too", 20, work_of_other.next(10)).await.unwrap();
    assert_eq!(ids(&second), ["b2"]);
    assert!(away.iter().all(|claim| claim.is_valid()));
}

async fn a_cancellation_reaches_the_handler_after_the_outage(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    let work_of_other = tolerant(&other, HOUR).await;
    work_of_other.enable_keys(OnDeadLetter::Skip).await.unwrap();
    work_of_other.add_all(["a1", "a2"].map(|id| Item::new(id, 0).key("a"))).await.unwrap();
    let claim = take(&work(&node)).await;
    lose_session(&cx).await;
    assert!(work_of_other.cancel("a1").await.unwrap().is_applied());
    let mut next = pin!(work_of_other.next(1));
    cx.not_within("the next item of the key begins", cx.ttl(), next.as_mut()).await;
    heal(&cx).await;
    assert_eq!(cx.within("the claim is lost", 20, claim.lost()).await, LossReason::Cancelled);
    drop(claim);
    assert_eq!(ids(&cx.within("the key goes on", 20, next).await.unwrap()), ["a2"]);
}

async fn a_deadline_can_be_moved_in_an_outage_and_still_applies(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    add(&tolerant(&other, HOUR).await, 1).await;
    let claim = take(&work(&node).deadline(HOUR)).await;
    lose_session(&cx).await;
    let extended = cx.within("the deadline is moved", 5, claim.extend(cx.ttl() / 3)).await;
    assert_eq!(extended.unwrap(), Settled::Applied);
    assert_eq!(cx.within("the claim is lost", 20, claim.lost()).await, LossReason::Overdue);
    heal(&cx).await;
    let again = cx.within("the item is claimed again", 20, work(&other).next(1)).await.unwrap();
    assert_eq!(again[0].attempt(), 2);
}

async fn a_handler_is_dropped_before_the_next_attempt(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    add(&tolerant(&other, cx.ttl() * 2).await, 1).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node), 1);
    let first = handlers.next().await;
    handlers.spawn(work(&other), 1);
    let since = Stopwatch::start();
    cut(&cx).await;
    let second = handlers.next().await;
    assert!(first.is_dropped() && since.elapsed() >= cx.ttl() * 2);
    assert!(second.attempt.token() > first.attempt.token());
    heal(&cx).await;
    second.finish();
    assert_eq!(drained(&cx, &work(&other)).await, [0, 0, 1, 0]);
}

async fn the_item_of_a_dead_heir_waits_and_moves(cx: Context) {
    let ((node, thread), other) = (cx.dying_node(CUT_OFF).await, cx.node("other").await);
    let tolerance = cx.ttl() * 8;
    add(&tolerant(&other, tolerance).await, 1).await;
    let claim = take(&work(&node)).await;
    let work_of_other = work(&other);
    let mut next = pin!(work_of_other.next(1));
    cut(&cx).await;
    until_ended(&cx, &claim).await;
    // The wait for the first session begins, and must not count for the second.
    cx.not_within("the item is claimed", cx.ttl(), next.as_mut()).await;
    resume(&cx, &claim).await;
    std::mem::forget(claim);
    let since = Stopwatch::start();
    thread.stop();
    let again = cx.within("the item moves", 40, next).await.unwrap();
    assert!(since.elapsed() >= tolerance, "it has moved after {:?}", since.elapsed());
    assert_eq!(again[0].abandonments(), 1);
}

async fn a_shutdown_needs_no_wait(cx: Context) {
    let (node, other) = (cx.node("leaving").await, cx.node("other").await);
    add(&tolerant(&other, HOUR).await, 2).await;
    let claims = work(&node).claim(2).await.unwrap();
    // The claims are still held at the deadline.
    drop(node.shutdown(cx.ttl()).await);
    assert!(claims.iter().all(|claim| !claim.is_valid()));
    cx.within("the items move", 20, work(&other).next(1)).await.unwrap();
}

async fn a_restart_on_the_same_machine_needs_no_wait(cx: Context) {
    let (machine, other) = (Machine::started(), cx.node("other").await);
    add(&tolerant(&other, HOUR).await, 1).await;
    let (process, thread) = (machine.process(), cx.thread());
    let first = cx.builder("box").processes(process.clone()).runtime(thread.runtime());
    let first = first.connect().await.unwrap();
    std::mem::forget(take(&work(&first)).await);
    thread.stop();
    process.kill();
    let second = cx.builder("box").processes(machine.process()).connect().await.unwrap();
    let again = cx.within("the item moves", 20, work(&second).next(1)).await.unwrap();
    assert_eq!(again[0].abandonments(), 1);
}

async fn an_item_that_waits_for_its_worker_is_a_problem(cx: Context) {
    let ((node, thread), other) = (cx.dying_node("dying").await, cx.node("other").await);
    add(&tolerant(&other, HOUR).await, 1).await;
    std::mem::forget(take(&work(&node)).await);
    assert!(!has_problem(&other, Cause::WorkerAway, "").await);
    thread.stop();
    cx.until("it is a problem", 20, async || has_problem(&other, Cause::WorkerAway, "3600s").await).await;
    assert_eq!(seen(&work(&other), FIRST).await.status(), Status::Claimed);
}

async fn only_this_work_set_waits_after_a_rollback(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    add(&tolerant(&other, cx.ttl() * 10).await, 1).await;
    let plain = other.work_set::<u32>("plain").unwrap();
    assert!(plain.add("a", &0).await.unwrap().is_new());
    cx.inject(Fault::Record).await;
    let forgotten = take(&work(&node)).await;
    cut(&cx).await;
    cx.inject(Fault::Forget(cx.ttl())).await;
    cx.within("another work-set goes on", 20, plain.next(1)).await.unwrap();
    // This process has not seen the rollback.
    let newcomer = cx.node("newcomer").await;
    let works = [work(&other), work(&newcomer)];
    for work in &works {
        refused(work.claim(1).await, ErrorKind::Recovering);
    }
    assert!(forgotten.is_valid());
    let mut again = cx.within("the item is claimed", 40, works[1].next(1)).await.unwrap();
    assert!(!forgotten.is_valid());
    assert!(again.remove(0).release().await.unwrap().is_applied());
    cx.until("no wait is reported", 20, async || !has_problem(&other, Cause::Recovering, "").await).await;
    assert_eq!(take(&work(&cx.node("latecomer").await)).await.id(), FIRST);
}

async fn an_operator_can_end_the_wait_after_a_rollback(cx: Context) {
    let node = cx.node("node").await;
    let work = tolerant(&node, HOUR).await;
    add(&work, 1).await;
    cx.inject(Fault::Record).await;
    cx.inject(Fault::Forget(cx.ttl())).await;
    let mut next = pin!(work.next(1));
    cx.until("the wait is a problem", 20, async || {
        has_problem(&node, Cause::Recovering, "outage tolerance").await
    })
    .await;
    cx.not_within("the item is claimed", cx.ttl() * 3, next.as_mut()).await;
    work.set_outage_tolerance(None).await.unwrap();
    cx.within("the item is claimed", 20, next).await.unwrap();
}

async fn setting_a_lost_tolerance_again_does_not_end_the_wait(cx: Context) {
    let node = cx.node("node").await;
    let work = work(&node);
    add(&work, 1).await;
    cx.inject(Fault::Record).await;
    work.set_outage_tolerance(Some(HOUR)).await.unwrap();
    let forgotten = take(&work).await;
    cx.inject(Fault::Forget(cx.ttl())).await;
    cx.within("the claim is lost", 20, forgotten.lost()).await;
    cx.until("the hold ends", 20, async || !node.health().recovering).await;
    work.set_outage_tolerance(Some(HOUR)).await.unwrap();
    cx.not_within("the item is claimed", cx.ttl() * 2, work.next(1)).await;
}

async fn an_earlier_release_is_refused_and_kept_out(cx: Context) {
    let (old, new) = (cx.node("old").await, cx.node("new").await);
    work(&new).enable_keys(OnDeadLetter::Skip).await.unwrap();
    assert!(work(&old).claim(1).await.unwrap().is_empty());
    let store = cx.session().await;
    let registration = store.all(&Collection::parse(&["_ha", "nodes", "old"]).unwrap()).await.remove(0);
    let mut record: serde_json::Value = serde_json::from_slice(registration.value()).unwrap();
    record["protocol"] = 1.into();
    store.apply(Txn::new().update(registration.stamp().clone(), record.to_string())).await;
    let work = work(&new);
    for result in [
        work.set_outage_tolerance(Some(HOUR)).await,
        work.set_key_limit("a", Some(2)).await,
        work.set_default_key_limit(2).await,
    ] {
        let error = refused(result, ErrorKind::InUse);
        assert!(error.to_string().contains("on old"), "{error}");
    }
    old.shutdown(cx.ttl()).await.unwrap();
    work.set_outage_tolerance(Some(HOUR)).await.unwrap();
    // A worker of that release claims nothing unless this is a number.
    let settings: serde_json::Value = serde_json::from_slice(part(&cx, "control").await[0].value()).unwrap();
    assert!(settings["max_running"].as_str().unwrap().contains("upgrade"), "{settings}");
}

async fn the_setting_is_stored_and_has_a_limit(cx: Context) {
    let node = cx.node("node").await;
    let work = tolerant(&node, HOUR).await;
    work.set_max_running(Some(3)).await.unwrap();
    refused(work.set_outage_tolerance(Some(HOUR * 24 * 8)).await, ErrorKind::InvalidInput);
    let settings = work.settings().await.unwrap();
    assert_eq!((settings.outage_tolerance, settings.max_running), (Some(HOUR), Some(3)));
    work.set_outage_tolerance(Some(Duration::ZERO)).await.unwrap();
    assert_eq!(part(&cx, "control").await[0].value().as_ref(), br#"{"max_running":3}"#);
}
