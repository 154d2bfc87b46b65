//! Keys that run several items at once, or none.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use futures_util::future::{join_all, select_all};
use ha_core::inspect::Cause;
use ha_core::work_set::{Added, Claim, Item, OnDeadLetter, WorkSet};
use ha_core::{Coordinator, ErrorKind};

use super::handlers::Handlers;
use super::keys::{add, assert_nothing_is_ready, item, keyed, queues_end};
use super::{NAME, beside, drained, has_problem, ids, seen, take, work};
use crate::cases::common::{COLLECTIONS, COMMITS, counted_node, lose_reply_or_delay};
use crate::fixtures::{Context, HOUR, WallClock};
use crate::verbs::refused;

crate::case::cases! {
    "work_set_key_limits";
    a_key_runs_up_to_its_limit_on_all_nodes { guarantee: "G424" }
    items_start_in_order_as_places_become_free { guarantee: "G424" }
    an_item_that_is_added_later_takes_a_free_place { guarantee: "G424" }
    the_items_of_a_dead_worker_keep_their_places { guarantee: "G424" }
    a_retry_and_a_blocking_dead_letter_keep_their_places { guarantee: "G424" }
    a_cancelled_item_frees_its_place_with_its_claim { guarantee: "G424" }
    lost_requests_and_replies_keep_the_limit { guarantee: "G424", needs: [COMMITS] }
    a_limit_can_be_raised_and_lowered_while_items_run { guarantee: "G425" }
    zero_pauses_one_key { guarantee: "G425" }
    a_long_queue_takes_no_place_in_a_worker_and_costs_other_keys_nothing { guarantee: "G425" }
    reports_show_what_runs_and_waits { guarantee: "G425" }
    a_limit_that_cannot_work_is_refused { guarantee: "G425" }
    a_work_set_with_limited_keys_can_be_deleted { guarantee: "G425" }
    an_item_that_waits_long_for_its_key_is_a_problem { guarantee: "G427", needs: [COLLECTIONS] }
}

/// The handle of the work-set on `node`, in which the key `a` has this limit.
async fn limited(node: &Coordinator, most: u32) -> WorkSet<u32> {
    let work = keyed(node).await;
    work.set_key_limit("a", Some(most)).await.unwrap();
    work
}

/// Waits for the next items, which must be `expected` and no more.
async fn start<const N: usize>(cx: &Context, work: &WorkSet<u32>, expected: [&str; N]) -> Vec<Claim<u32>> {
    let mut claims = Vec::new();
    while claims.len() < N {
        claims.extend(cx.within(&format!("{expected:?} are claimed"), 20, work.next(10)).await.unwrap());
    }
    assert_eq!(ids(&claims), expected);
    assert_none_starts(cx, work).await;
    claims
}

async fn assert_none_starts(cx: &Context, work: &WorkSet<u32>) {
    cx.not_within("a further item is claimed", Duration::from_millis(100), work.next(1)).await;
}

async fn complete(claims: impl IntoIterator<Item = Claim<u32>>) {
    for claim in claims {
        assert!(claim.complete(&()).await.unwrap().is_applied());
    }
}

async fn a_key_runs_up_to_its_limit_on_all_nodes(cx: Context) {
    let nodes = [cx.node("a").await, cx.node("b").await, cx.node("c").await];
    let handles = join_all(nodes.iter().map(keyed)).await;
    handles[0].set_default_key_limit(3).await.unwrap();
    handles[1].set_key_limit("x", Some(1)).await.unwrap();
    handles[2].set_key_limit("y", Some(2)).await.unwrap();
    // How many items of each key run, and the most that have.
    let running = &Mutex::new(BTreeMap::<String, (u32, u32)>::new());
    let runners = handles.iter().map(|work| {
        Box::pin(work.run_with(4, (), move |(), attempt| async move {
            let count = |change| {
                let mut running = running.lock().unwrap();
                let (now, most) = running.entry(attempt.key().unwrap().to_owned()).or_default();
                *now = now.checked_add_signed(change).unwrap();
                *most = *now.max(most);
                *most
            };
            count(1);
            // The first items wait until their key is full.
            while count(0) < *attempt.item() {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
            count(-1);
            Ok(())
        }))
    });
    let limits = [("x", 1), ("y", 2), ("z", 3)];
    beside(async { select_all(runners).await.0 }, async {
        for (round, producer) in (0..8).zip(handles.iter().cycle()) {
            let of_key =
                |(key, most)| (0..5).map(move |at| Item::new(format!("{key}-{round}-{at}"), most).key(key));
            let added = producer.add_all(limits.into_iter().flat_map(of_key)).await.unwrap();
            assert!(added.iter().all(Added::is_new));
        }
        cx.within("every item ends", 120, handles[0].wait_drained()).await.unwrap();
        queues_end(&cx).await;
    })
    .await;
    assert_eq!(*running.lock().unwrap(), BTreeMap::from(limits.map(|(key, most)| (key.into(), (0, most)))));
}

async fn items_start_in_order_as_places_become_free(cx: Context) {
    let node = cx.node("node").await;
    let work = limited(&node, 2).await;
    add(&work, ["a1", "a2", "a3", "b1", "b2"]).await;
    work.add_all([item("a4"), item("a5").priority(9)]).await.unwrap();
    let mut running = start(&cx, &work, ["a1", "b1", "a2"]).await;
    assert!(seen(&work, "a3").await.is_queued());
    for next in ["a3", "a4", "a5"] {
        // The first item runs all the time.
        complete(running.pop()).await;
        running.extend(start(&cx, &work, [next]).await);
    }
    complete(running).await;
    complete(start(&cx, &work, ["b2"]).await).await;
    queues_end(&cx).await;
}

async fn an_item_that_is_added_later_takes_a_free_place(cx: Context) {
    let (node, producer) = (cx.node("node").await, cx.node("producer").await);
    let (producer, work) = (limited(&producer, 3).await, work(&node));
    let mut running = Vec::new();
    for id in ["a1", "a2", "a3"] {
        add(&producer, [id]).await;
        running.extend(start(&cx, &work, [id]).await);
    }
    complete(running.pop()).await;
    assert_none_starts(&cx, &work).await;
    add(&producer, ["a4", "a5"]).await;
    start(&cx, &work, ["a4"]).await;
}

async fn the_items_of_a_dead_worker_keep_their_places(cx: Context) {
    let (node, (dying, thread)) = (cx.node("node").await, cx.dying_node("dying").await);
    let work_of_node = limited(&node, 2).await;
    add(&work_of_node, ["a1", "a2", "a3"]).await;
    std::mem::forget(start(&cx, &work(&dying), ["a1", "a2"]).await);
    thread.stop();
    // A worker takes one suspect at a time.
    let first = cx.within("an item moves", 20, work_of_node.next(1)).await.unwrap();
    assert!(seen(&work_of_node, "a3").await.is_queued() && first[0].abandonments() == 1);
    complete(first).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work_of_node.clone(), 2);
    handlers.next().await.finish();
    handlers.next().await.finish();
    assert_eq!(drained(&cx, &work_of_node).await, [0, 0, 3, 0]);
    queues_end(&cx).await;
}

async fn a_retry_and_a_blocking_dead_letter_keep_their_places(cx: Context) {
    let node = cx.node("node").await;
    let work = limited(&node, 2).await;
    add(&work, ["a1", "a2", "a3", "a4"]).await;
    let mut running = start(&cx, &work, ["a1", "a2"]).await;
    assert!(running.remove(0).retry_after(HOUR, "later").await.unwrap().is_applied());
    assert!(running.remove(0).bury("never").await.unwrap().is_applied());
    assert_none_starts(&cx, &work).await;
    assert_eq!(work.redrive(["a2"]).await.unwrap(), [true]);
    assert!(start(&cx, &work, ["a2"]).await.remove(0).bury("never").await.unwrap().is_applied());
    assert_eq!(work.remove(["a2"]).await.unwrap(), [true]);
    let _third = start(&cx, &work, ["a3"]).await;
    assert!(work.cancel("a1").await.unwrap().is_applied());
    start(&cx, &work, ["a4"]).await;
}

async fn a_cancelled_item_frees_its_place_with_its_claim(cx: Context) {
    let (node, operator) = (cx.node("node").await, cx.node("operator").await);
    let (other, work) = (limited(&operator, 2).await, work(&node));
    add(&other, ["a1", "a2", "a3", "a4"]).await;
    let mut running = start(&cx, &work, ["a1", "a2"]).await;
    for id in ["a2", "a3"] {
        assert!(other.cancel(id).await.unwrap().is_applied());
    }
    cx.within("the claim is lost", 20, running[1].lost()).await;
    assert_none_starts(&cx, &work).await;
    running.pop();
    start(&cx, &work, ["a4"]).await;
}

async fn lost_requests_and_replies_keep_the_limit(cx: Context) {
    let node = cx.node("node").await;
    let work = limited(&node, 2).await;
    let all = Vec::from_iter((0..8).map(|at| format!("a{at}")));
    work.add_all(all.iter().map(|id| item(id))).await.unwrap();
    let mut running = start(&cx, &work, ["a0", "a1"]).await;
    for (round, id) in all.iter().enumerate().skip(2) {
        lose_reply_or_delay(&cx, "node", round).await;
        complete([running.remove(0)]).await;
        lose_reply_or_delay(&cx, "node", round / 2).await;
        running.extend(start(&cx, &work, [id]).await);
    }
    complete(running).await;
    queues_end(&cx).await;
}

async fn a_limit_can_be_raised_and_lowered_while_items_run(cx: Context) {
    let (node, operator) = (cx.node("node").await, cx.node("operator").await);
    let (other, work) = (keyed(&operator).await, work(&node));
    add(&other, ["a1", "a2", "a3", "a4", "a5", "a6"]).await;
    let mut running = start(&cx, &work, ["a1"]).await;
    other.set_key_limit("a", Some(3)).await.unwrap();
    running.extend(start(&cx, &work, ["a2", "a3"]).await);
    // The fourth item gets its turn under the old limit.
    complete(running.pop()).await;
    cx.until("it has a turn", 20, async || !seen(&other, "a4").await.is_queued()).await;
    other.set_key_limit("a", None).await.unwrap();
    for _ in 0..2 {
        assert_none_starts(&cx, &work).await;
        assert!(running.iter().all(|claim| claim.is_valid()));
        complete(running.pop()).await;
    }
    let fourth = start(&cx, &work, ["a4"]).await;
    assert_eq!(fourth[0].attempt(), 1);
    other.set_default_key_limit(2).await.unwrap();
    start(&cx, &work, ["a5"]).await;
}

async fn zero_pauses_one_key(cx: Context) {
    let (node, operator) = (cx.node("node").await, cx.node("operator").await);
    let (other, work) = (keyed(&operator).await, work(&node));
    add(&other, ["a1", "a2", "b1"]).await;
    other.set_key_limit("a", Some(0)).await.unwrap();
    other.set_key_limit("c", Some(0)).await.unwrap();
    add(&other, ["c1"]).await;
    complete(start(&cx, &work, ["b1"]).await).await;
    other.set_key_limit("a", None).await.unwrap();
    let running = start(&cx, &work, ["a1"]).await;
    other.set_key_limit("a", Some(0)).await.unwrap();
    complete(running).await;
    assert_none_starts(&cx, &work).await;
    assert!(has_problem(&operator, Cause::Paused, "2 paused keys: a, c").await);
    for (key, id) in [("a", "a2"), ("c", "c1")] {
        other.set_key_limit(key, Some(2)).await.unwrap();
        let running = start(&cx, &work, [id]).await;
        assert_eq!(running[0].attempt(), 1);
        complete(running).await;
    }
    queues_end(&cx).await;
}

async fn a_long_queue_takes_no_place_in_a_worker_and_costs_other_keys_nothing(cx: Context) {
    let ((node, requests), producer) = (counted_node(&cx, "node").await, cx.node("producer").await);
    let producer = limited(&producer, 2).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node), 3);
    add(&producer, ["a1", "a2"]).await;
    let _running = handlers.take(2).await;
    let mut cost_of = async |ids: [&str; 3]| {
        let before = cx.settled("the worker is idle", || requests.commits()).await;
        for id in ids {
            add(&producer, [id]).await;
            let handler = handlers.next().await;
            assert_eq!(handler.attempt.id(), id);
            handler.finish();
            cx.within("it ends", 20, producer.wait_for(id)).await.unwrap();
        }
        cx.settled("the worker is idle", || requests.commits()).await - before
    };
    let alone = cost_of(["b", "c", "d"]).await;
    producer.add_all((0..1_000).map(|at| item(&format!("a-{at}")))).await.unwrap();
    let beside_queue = cost_of(["e", "f", "g"]).await;
    assert!(beside_queue <= alone + 6, "{beside_queue} requests instead of {alone}");
}

async fn reports_show_what_runs_and_waits(cx: Context) {
    let node = cx.node("node").await;
    let work = limited(&node, 2).await;
    work.set_default_key_limit(3).await.unwrap();
    work.set_key_limit("c", Some(0)).await.unwrap();
    work.add_all((0..100).map(|at| item(&format!("a{at}")))).await.unwrap();
    let _of_a = start(&cx, &work, ["a0", "a1"]).await;
    add(&work, ["b1", "c1", "c2"]).await;
    let _of_b = start(&cx, &work, ["b1"]).await;
    assert!(work.cancel("a50").await.unwrap().is_applied());
    let info = node.inspect().work_set(NAME).await.unwrap().found.unwrap();
    let keys =
        Vec::from_iter(info.limited_keys.iter().map(|it| (&*it.key, it.limit, it.running, it.waiting)));
    assert_eq!(keys, [("a", 2, 2, 97), ("b", 3, 1, 0), ("c", 0, 0, 2)]);
    assert_eq!(work.key_limits().await.unwrap(), BTreeMap::from([("a".into(), 2), ("c".into(), 0)]));
    assert_eq!(work.settings().await.unwrap().default_key_limit, Some(3));
}

async fn a_limit_that_cannot_work_is_refused(cx: Context) {
    let node = cx.node("node").await;
    let work = work(&node);
    let error = refused(work.set_key_limit("a", Some(2)).await, ErrorKind::InvalidInput);
    assert!(error.to_string().contains("enable_keys"), "{error}");
    work.enable_keys(OnDeadLetter::Skip).await.unwrap();
    refused(work.set_key_limit("", Some(2)).await, ErrorKind::InvalidInput);
    refused(work.set_key_limit("a", Some(WorkSet::<u32>::KEY_LIMIT_MAX + 1)).await, ErrorKind::InvalidInput);
    refused(work.set_default_key_limit(0).await, ErrorKind::InvalidInput);
    assert!(work.key_limits().await.unwrap().is_empty());
}

async fn a_work_set_with_limited_keys_can_be_deleted(cx: Context) {
    let node = cx.node("node").await;
    let work = limited(&node, 2).await;
    add(&work, ["a1", "a2", "a3"]).await;
    let mut running = start(&cx, &work, ["a1", "a2"]).await;
    work.set_key_limit("a", Some(0)).await.unwrap();
    complete(running.drain(..)).await;
    assert_nothing_is_ready(&work).await;
    assert_eq!(work.remove(["a3"]).await.unwrap(), [true]);
    assert!(work.delete().await.unwrap());
    queues_end(&cx).await;
    assert!(work.key_limits().await.unwrap().is_empty());
}

async fn an_item_that_waits_long_for_its_key_is_a_problem(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let node = clock.node(&cx, "hung").await;
    let work = keyed(&node).await;
    add(&work, ["a1"]).await;
    let claim = take(&work).await;
    let is_reported = async || has_problem(&node, Cause::LongWait, "behind a1, which runs on hung").await;
    clock.advance(HOUR);
    assert!(!is_reported().await, "nothing waits");
    add(&work, ["a2"]).await;
    assert!(!is_reported().await, "it has only begun to wait");
    clock.advance(Duration::from_secs(6 * 60));
    assert!(is_reported().await);
    complete([claim]).await;
    let _next = start(&cx, &work, ["a2"]).await;
    assert!(!has_problem(&node, Cause::LongWait, "").await);
}
