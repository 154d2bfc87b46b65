//! Items with keys: their order, and how keys combine with the other features.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use futures_util::future::{join_all, select_all};
use ha_core::inspect::Cause;
use ha_core::spi::{Collection, Txn};
use ha_core::work_set::{
    Added, Claim, DeadLetterFilter, Failure, Item, OnDeadLetter, Replaced, Retry, WorkSet,
};
use ha_core::{Coordinator, ErrorKind};

use super::handlers::{Handlers, stop};
use super::{NAME, beside, counts, drained, ids, part, seen, take, work};
use crate::cases::common::{
    COMMITS, EXPIRE, SLOW, YIELDS, counted_node, panic_quietly, script_commits, slow_and_quick,
};
use crate::faults::{CommitFault, Fault};
use crate::fixtures::{Context, HOUR, abandon_after, name, outlasting_stalls, polls_of};
use crate::verbs::{Verbs, refused};

crate::case::cases! {
    "work_set_keys";
    the_items_of_a_key_run_one_at_a_time_and_in_order_on_all_nodes { guarantee: "G344" }
    other_keys_and_items_without_one_run_beside_a_key { guarantee: "G344" }
    lost_requests_and_replies_keep_the_order { guarantee: "G344", needs: [COMMITS] }
    calls_that_are_dropped_at_any_point_keep_the_order { guarantee: "G344", needs: [YIELDS] }
    a_handler_that_panics_or_calls_back_in_a_shutdown_keeps_the_order { guarantee: "G345" }
    a_retry_and_a_delay_hold_up_their_key { guarantee: "G345" }
    the_item_of_a_dead_worker_runs_again_before_the_next { guarantee: "G345" }
    a_dead_letter_blocks_its_key_until_it_is_redriven_or_removed { guarantee: "G346" }
    a_dead_letter_can_be_skipped { guarantee: "G346" }
    a_replaced_item_keeps_its_place_unless_its_key_changes { guarantee: "G347" }
    a_priority_does_not_change_the_order_within_a_key { guarantee: "G347" }
    successors_go_to_the_end_of_their_keys { guarantee: "G347" }
    a_limit_and_a_prefetch_take_one_item_of_each_key { guarantee: "G347" }
    cancelled_items_are_passed_over { guarantee: "G348" }
    the_next_item_waits_for_the_work_of_a_cancelled_one { guarantee: "G348" }
    a_cancelled_handler_that_hangs_is_reported_and_its_deadline_frees_the_key { guarantee: "G348" }
    dead_letters_are_redriven_in_their_order_and_a_start_keeps_the_setting { guarantee: "G346" }
    a_busy_producer_does_not_starve_a_slow_one { guarantee: "G349", needs: [SLOW] }
    a_long_queue_costs_other_keys_nothing_and_leaves_nothing { guarantee: "G349" }
    turns_of_many_long_keys_all_move_on { guarantee: "G349" }
    skipped_dead_letters_share_their_requests { guarantee: "G346" }
    a_work_set_with_keys_can_be_deleted { guarantee: "G349" }
    keys_have_to_be_enabled_before_the_first_item { guarantee: "G350" }
    a_process_that_has_joined_earlier_notices_the_keys { guarantee: "G350" }
    a_former_worker_adds_to_a_work_set_that_has_lost_its_keys { guarantee: "G350", needs: [EXPIRE] }
    an_item_that_is_added_while_keys_are_enabled_is_taken_over { guarantee: "G353" }
    a_stray_item_whose_id_is_taken_is_a_repetition_or_a_dead_letter { guarantee: "G353" }
}

/// The handle of the work-set on `node`, with keys.
pub(super) async fn keyed(node: &Coordinator) -> WorkSet<u32> {
    work(node).enable_keys(OnDeadLetter::Block).await.unwrap();
    work(node)
}

/// An item whose key is the first letter of its id.
pub(super) fn item(id: &str) -> Item<u32> {
    Item::new(id, 0).key(&id[..1])
}

pub(super) async fn add<const N: usize>(work: &WorkSet<u32>, ids: [&str; N]) {
    assert!(work.add_all(ids.map(item)).await.unwrap().iter().all(Added::is_new));
}

/// Waits for the next item, which must be `id`.
async fn next(cx: &Context, work: &WorkSet<u32>, id: &str) -> Claim<u32> {
    let claim = cx.within(&format!("{id} is claimed"), 20, work.next(1)).await.unwrap().remove(0);
    assert_eq!(claim.id(), id);
    claim
}

/// Completes the items `ids`, which must come in this order and one at a time.
async fn complete<const N: usize>(cx: &Context, work: &WorkSet<u32>, ids: [&str; N]) {
    for id in ids {
        let claim = next(cx, work, id).await;
        assert_nothing_is_ready(work).await;
        assert!(claim.complete(&()).await.unwrap().is_applied());
    }
}

pub(super) async fn assert_nothing_is_ready(work: &WorkSet<u32>) {
    assert_eq!(ids(&outlasting_stalls(|| work.claim(10)).await), [""; 0]);
}

pub(super) async fn queues_end(cx: &Context) {
    let store = cx.observer().await;
    for part in ["tail", "page", "turn", "window", "blocked", "interrupted"] {
        let collection = Collection::parse(&["work", NAME, "keyed", part]).unwrap();
        cx.until(&format!("no {part} is left"), 20, async || store.all(&collection).await.is_empty()).await;
    }
}

async fn the_items_of_a_key_run_one_at_a_time_and_in_order_on_all_nodes(cx: Context) {
    let nodes = [cx.node("a").await, cx.node("b").await, cx.node("c").await];
    let handles = join_all(nodes.iter().map(keyed)).await;
    let steps = &Mutex::new(BTreeMap::<String, Vec<u32>>::new());
    let runners = handles.iter().map(|work| {
        Box::pin(work.run_with(4, (), move |(), attempt| async move {
            let key = attempt.key().unwrap();
            let note = |step| steps.lock().unwrap().entry(key.to_owned()).or_default().push(step);
            note(2 * attempt.item());
            tokio::task::yield_now().await;
            note(2 * attempt.item() + 1);
            Ok(())
        }))
    });
    beside(async { select_all(runners).await.0 }, async {
        for (round, producer) in (0..8).zip(handles.iter().cycle()) {
            let of_key = |key| (5 * round..5 * round + 5).map(move |at| (key, at));
            let items = ["x", "y", "z"].into_iter().flat_map(of_key);
            let items = items.map(|(key, at)| Item::new(format!("{key}{at}"), at).key(key));
            assert!(producer.add_all(items).await.unwrap().iter().all(Added::is_new));
        }
        cx.within("every item ends", 120, handles[0].wait_drained()).await.unwrap();
        queues_end(&cx).await;
    })
    .await;
    let in_order = ["x", "y", "z"].map(|key| (key.to_owned(), Vec::from_iter(0..80)));
    assert_eq!(*steps.lock().unwrap(), BTreeMap::from(in_order));
}

async fn other_keys_and_items_without_one_run_beside_a_key(cx: Context) {
    let node = cx.node("node").await;
    let work = keyed(&node).await;
    add(&work, ["a1", "a2", "b1", "b2"]).await;
    assert!(work.add("plain", &0).await.unwrap().is_new());
    assert!(!work.add_all([item("a2").key("other")]).await.unwrap()[0].is_new());
    let claims = work.claim(10).await.unwrap();
    let keys: Vec<_> = claims.iter().map(|claim| (claim.id(), claim.key())).collect();
    assert_eq!(keys, [("a1", Some("a")), ("b1", Some("b")), ("plain", None)]);
    let (first, second) = (seen(&work, "a1").await, seen(&work, "a2").await);
    assert_eq!((first.is_queued(), second.is_queued(), second.key()), (false, true, Some("a")));
    let backlog = node.inspect().backlog(NAME).await.unwrap().found.unwrap();
    assert_eq!((backlog.ready, backlog.queued, backlog.claimed, backlog.since), (0, 2, 3, None));
    assert!(claims[1].complete(&()).await.unwrap().is_applied());
    assert_eq!(take(&work).await.id(), "b2");
}

async fn lost_requests_and_replies_keep_the_order(cx: Context) {
    use CommitFault::{LoseReply, LoseRequest, Pass};
    let (node, producer, mut handlers) = (cx.node("node").await, cx.node("other").await, Handlers::new(&cx));
    let (producer, ids) = (keyed(&producer).await, ["a0", "a1", "a2", "a3", "a4", "a5", "a6", "a7"]);
    add(&producer, ids).await;
    let runner = handlers.spawn(work(&node), 2);
    // A turn takes four requests: the completion, two reads and a write.
    for (step, id) in ids.into_iter().enumerate() {
        let handler = handlers.next().await;
        assert_eq!((handler.attempt.id(), handler.attempt.failures()), (id, 0));
        let mut faults = vec![Pass; step % 4];
        faults.push(if step < 4 { LoseReply } else { LoseRequest });
        script_commits(&cx, "node", &faults).await;
        handler.finish();
    }
    assert_eq!(drained(&cx, &producer).await, [0, 0, 8, 0]);
    queues_end(&cx).await;
    stop(runner).await;
}

async fn calls_that_are_dropped_at_any_point_keep_the_order(cx: Context) {
    const ROUNDS: usize = 8;
    let (slow, quick) = slow_and_quick(&cx).await;
    let (slow, quick) = (keyed(&slow).await, work(&quick));
    for round in 0..ROUNDS {
        let (polls, ids) = (polls_of(round, ROUNDS), [1, 2, 3].map(|number| format!("a{round}{number}")));
        drop(abandon_after(polls, slow.add_all([item(&ids[0])])).await);
        slow.add_all(ids.iter().map(|id| item(id))).await.unwrap();
        drop(abandon_after(polls, slow.next(1)).await);
        let first = next(&cx, &slow, &ids[0]).await;
        drop(abandon_after(polls, first.complete(&())).await);
        let _applied_or_done = first.complete(&()).await.unwrap();
        drop(abandon_after(polls, slow.cancel(&ids[1])).await);
        let _cancelled_or_gone = slow.cancel(&ids[1]).await.unwrap();
        complete(&cx, &quick, [&ids[2]]).await;
    }
    queues_end(&cx).await;
}

async fn a_handler_that_panics_or_calls_back_in_a_shutdown_keeps_the_order(cx: Context) {
    let (node, other) = (cx.node("node").await, cx.node("other").await);
    let (own, other) = (&keyed(&node).await, work(&other));
    add(&other, ["a1", "a2"]).await;
    let (has_begun, shutting_down) = (&tokio::sync::Notify::new(), || node.shutting_down());
    let runner = own.run_with::<_, _, _, ()>(2, (), |(), _| async move {
        has_begun.notify_one();
        shutting_down().await;
        add(own, ["a3"]).await;
        panic_quietly()
    });
    let stop = async {
        has_begun.notified().await;
        node.shutdown(HOUR).await
    };
    cx.within("the shutdown ends", 60, async { tokio::try_join!(runner, stop) }).await.unwrap();
    complete(&cx, &other, ["a1", "a2", "a3"]).await;
}

async fn a_retry_and_a_delay_hold_up_their_key(cx: Context) {
    let node = cx.node("node").await;
    let work = keyed(&node).await.retry(Retry::default().backoff(HOUR));
    assert!(work.add_all([item("a1"), item("a2").after(HOUR), item("a3")]).await.unwrap()[0].is_new());
    assert!(take(&work).await.release().await.unwrap().is_applied());
    assert!(next(&cx, &work, "a1").await.fail("not now").await.unwrap().is_applied());
    for id in ["a1", "a2"] {
        assert_nothing_is_ready(&work).await;
        assert!(work.postpone(id, Duration::ZERO).await.unwrap().is_applied());
        complete(&cx, &work, [id]).await;
    }
    complete(&cx, &work, ["a3"]).await;
}

async fn the_item_of_a_dead_worker_runs_again_before_the_next(cx: Context) {
    let (node, (dying, thread)) = (cx.node("node").await, cx.dying_node("dying").await);
    add(&keyed(&node).await, ["a1", "a2"]).await;
    // A dead process gives nothing back.
    std::mem::forget(take(&work(&dying)).await);
    thread.stop();
    complete(&cx, &work(&node), ["a1", "a2"]).await;
    assert_eq!(seen(&work(&node), "a1").await.abandonments(), 1);
}

async fn a_dead_letter_blocks_its_key_until_it_is_redriven_or_removed(cx: Context) {
    let (node, operator) = (cx.node("node").await, cx.node("operator").await);
    let (work, other) = (keyed(&node).await, work(&operator));
    add(&work, ["a1", "a2", "a3", "a4"]).await;
    assert!(take(&work).await.bury("never").await.unwrap().is_applied());
    assert_nothing_is_ready(&work).await;
    let info = operator.inspect().work_set(NAME).await.unwrap().found.unwrap();
    assert_eq!(Vec::from_iter(info.blocked_keys.iter().map(|it| (&*it.key, &*it.id))), [("a", "a1")]);
    let problems = operator.inspect().backlog_with_problems(NAME).await.unwrap().problems;
    assert!(problems.iter().any(|problem| problem.cause == Cause::BlockedKeys), "{problems:?}");

    assert_eq!(other.redrive(["a1"]).await.unwrap(), [true]);
    complete(&cx, &work, ["a1"]).await;
    assert!(next(&cx, &work, "a2").await.bury("never").await.unwrap().is_applied());
    assert_eq!(other.remove(["a2"]).await.unwrap(), [true]);
    assert!(next(&cx, &work, "a3").await.bury("never").await.unwrap().is_applied());
    other.set_dead_retention(Some(Duration::from_millis(1))).await.unwrap();
    complete(&cx, &work, ["a4"]).await;
    queues_end(&cx).await;
}

async fn a_dead_letter_can_be_skipped(cx: Context) {
    let node = cx.node("node").await;
    let work = keyed(&node).await;
    add(&work, ["a1", "a2", "a3", "a4"]).await;
    assert!(take(&work).await.bury("never").await.unwrap().is_applied());
    work.enable_keys(OnDeadLetter::Skip).await.unwrap();
    assert!(next(&cx, &work, "a2").await.bury("never").await.unwrap().is_applied());
    let third = next(&cx, &work, "a3").await;
    assert!(node.inspect().work_set(NAME).await.unwrap().found.unwrap().blocked_keys.is_empty());
    assert_eq!(work.redrive(["a2", "a1"]).await.unwrap(), [true, true]);
    assert!(third.complete(&()).await.unwrap().is_applied());
    complete(&cx, &work, ["a4", "a2", "a1"]).await;
}

async fn a_replaced_item_keeps_its_place_unless_its_key_changes(cx: Context) {
    let node = cx.node("node").await;
    let work = keyed(&node).await;
    add(&work, ["a1", "a2", "a3", "b1", "b2"]).await;
    let replace = async |id, key| work.replace(Item::new(id, 7).key(key)).await.unwrap();
    refused(work.replace(Item::new("a2", 7)).await, ErrorKind::InvalidInput);
    assert_eq!(replace("a2", "a").await, Replaced::Waiting);
    assert_eq!(replace("b2", "a").await, Replaced::Waiting);
    assert_eq!(replace("b1", "a").await, Replaced::Waiting);
    assert_eq!(replace("new", "a").await, Replaced::Added);
    assert!(take(&work).await.bury("never").await.unwrap().is_applied());
    assert!(matches!(replace("a1", "a").await, Replaced::Ended(_)));
    complete(&cx, &work, ["a1"]).await;
    assert!(matches!(replace("a1", "a").await, Replaced::Ended(_)));
    assert_eq!(seen(&work, "a2").await.payload().unwrap(), Some(7));
    complete(&cx, &work, ["a2", "a3", "b2", "b1", "new", "a1"]).await;
    queues_end(&cx).await;
}

async fn a_priority_does_not_change_the_order_within_a_key(cx: Context) {
    let node = cx.node("node").await;
    let work = keyed(&node).await;
    let items = [item("a1"), item("a2").priority(9), item("b1").priority(5)];
    assert!(work.add_all(items).await.unwrap().iter().all(Added::is_new));
    let claims = [take(&work).await, take(&work).await];
    assert_eq!(ids(&claims), ["b1", "a1"]);
    assert_nothing_is_ready(&work).await;
}

async fn successors_go_to_the_end_of_their_keys(cx: Context) {
    let node = cx.node("node").await;
    let work = keyed(&node).await;
    add(&work, ["a1", "a2", "b1"]).await;
    let claims = work.claim(2).await.unwrap();
    let too_many = (0..=WorkSet::<u32>::NEXT_ITEMS / 2).map(|at| item(&format!("c{at}")));
    refused(claims[0].complete_and_add(&(), too_many).await, ErrorKind::TooLarge);
    assert!(claims[1].complete_and_add(&(), ["a3", "a2", "a4"].map(item)).await.unwrap().is_applied());
    assert!(claims[0].complete_and_add(&(), ["a5"].map(item)).await.unwrap().is_applied());
    complete(&cx, &work, ["a2", "a3", "a4", "a5"]).await;
}

async fn a_limit_and_a_prefetch_take_one_item_of_each_key(cx: Context) {
    let (node, mut handlers) = (cx.node("node").await, Handlers::new(&cx));
    let work = keyed(&node).await;
    add(&work, ["a1", "a2", "b1", "b2", "c1", "c2"]).await;
    let runner = handlers.spawn(work.clone().prefetch(10), 1);
    let _first = handlers.next().await;
    assert_eq!(counts(&work).await, [3, 3, 0, 0]);
    stop(runner).await;
    cx.until("the items are back", 20, async || counts(&work).await == [6, 0, 0, 0]).await;
    work.set_max_running(Some(2)).await.unwrap();
    assert_eq!(work.settings().await.unwrap().keys, Some(OnDeadLetter::Block));
    handlers.spawn(work.clone(), 4);
    let running = handlers.take(2).await;
    handlers.assert_none_begins("a third handler").await;
    assert!(running.iter().all(|handler| handler.attempt.id().ends_with('1')), "{running:?}");
}

async fn cancelled_items_are_passed_over(cx: Context) {
    let (node, other) = (cx.node("node").await, cx.node("other").await);
    let (work, other) = (keyed(&node).await, work(&other));
    let ids = Vec::from_iter((0..70).map(|at| format!("a{at}")));
    assert!(other.add_all(ids.iter().map(|id| item(id))).await.unwrap().iter().all(Added::is_new));
    assert!(other.remove(ids[2..68].iter().map(String::as_str)).await.unwrap().into_iter().all(|it| it));
    for id in ["a1", "a0"] {
        assert!(other.cancel(id).await.unwrap().is_applied());
    }
    // Its id is still in the queue, at the old position.
    add(&other, ["a5"]).await;
    complete(&cx, &work, ["a68", "a69", "a5"]).await;
    queues_end(&cx).await;
}

async fn the_next_item_waits_for_the_work_of_a_cancelled_one(cx: Context) {
    let (node, other, mut handlers) = (cx.node("node").await, cx.node("other").await, Handlers::new(&cx));
    let producer = keyed(&other).await;
    add(&producer, ["a1", "a2", "a3"]).await;
    handlers.spawn(work(&node), 2);
    let mut handler = handlers.next().await;
    handlers.spawn(producer.clone(), 2);
    for (id, next) in [("a1", "a2"), ("a2", "a3")] {
        let guard = handler.attempt.key_guard();
        match id {
            "a1" => assert!(producer.cancel(id).await.unwrap().is_applied()),
            _ => assert_eq!(producer.remove([id]).await.unwrap(), [true]),
        }
        handler.dropped(&cx).await;
        handlers.assert_none_begins("the next item, beside the work of the last one").await;
        drop(guard);
        handler = handlers.next().await;
        assert_eq!(handler.attempt.id(), next);
    }
    handler.end(Err(Failure::permanent("never")));
    cx.until("the item is dead", 20, async || counts(&producer).await == [0, 0, 1, 1]).await;
}

async fn a_long_queue_costs_other_keys_nothing_and_leaves_nothing(cx: Context) {
    let ((node, requests), producer) = (counted_node(&cx, "node").await, cx.node("producer").await);
    let (producer, work) = (keyed(&producer).await, work(&node));
    add(&producer, ["a"]).await;
    let first = take(&work).await;
    let cost_of = async |ids| {
        add(&producer, ids).await;
        let before = cx.settled("the worker is idle", || requests.commits()).await;
        for id in ids {
            assert!(take(&work).await.complete(&id).await.unwrap().is_applied());
        }
        cx.settled("the worker is idle", || requests.commits()).await - before
    };
    // The first completion also looks for expired items.
    let alone = cost_of(["b1", "b2", "b3"]).await;
    let ids = Vec::from_iter((0..300).map(|at| format!("a{at}")));
    assert!(producer.add_all(ids.iter().map(|id| item(id))).await.unwrap().iter().all(Added::is_new));
    let beside_queue = cost_of(["c1", "c2", "c3"]).await;
    assert!(beside_queue <= alone + 3, "{beside_queue} requests instead of {alone}");
    assert_eq!(producer.remove(ids.iter().map(String::as_str)).await.unwrap(), [true; 300]);
    assert!(first.complete(&()).await.unwrap().is_applied());
    queues_end(&cx).await;
}

async fn turns_of_many_long_keys_all_move_on(cx: Context) {
    let node = cx.node("node").await;
    let work = keyed(&node).await;
    let ids = |step| Vec::from_iter((0..400).map(|key| format!("{key:03}-{step}")));
    for step in 0..3 {
        let items = ids(step).into_iter().map(|id| Item::new(&id, step).key(id[..3].repeat(60)));
        assert!(work.add_all(items).await.unwrap().iter().all(Added::is_new));
    }
    // Each turn has to skip an item, so it takes two batches.
    for step in [1, 0] {
        assert_eq!(work.remove(ids(step).iter().map(String::as_str)).await.unwrap(), [true; 400]);
    }
    let ready = async || node.inspect().backlog(NAME).await.unwrap().found.unwrap().ready;
    cx.until("each key has gone on", 60, async || ready().await == 400).await;
}

async fn skipped_dead_letters_share_their_requests(cx: Context) {
    let (node, requests) = counted_node(&cx, "node").await;
    let work = work(&node);
    work.enable_keys(OnDeadLetter::Skip).await.unwrap();
    let items = (0..600).map(|at| Item::new(at.to_string(), at).key((at % 100).to_string()));
    assert!(work.add_all(items).await.unwrap().iter().all(Added::is_new));
    let before = requests.commits();
    let runner = work.run_with(100, (), |(), _| async { Err::<(), _>(Failure::permanent("never")) });
    beside(runner, async { drop(cx.within("every item ends", 120, work.wait_drained()).await) }).await;
    assert!(requests.commits() - before < 400, "it took {} requests", requests.commits() - before);
}

async fn a_work_set_with_keys_can_be_deleted(cx: Context) {
    let node = cx.node("node").await;
    let work = keyed(&node).await;
    add(&work, ["a1", "a2", "b1", "b2"]).await;
    assert!(take(&work).await.bury("never").await.unwrap().is_applied());
    node.shutdown(HOUR).await.unwrap();
    let operator = cx.node("operator").await;
    let work = super::work(&operator);
    refused(work.delete().await, ErrorKind::InUse);
    assert!(work.delete_with_items().await.unwrap());
    queues_end(&cx).await;
    assert_eq!(work.settings().await.unwrap().keys, None);
    assert!(work.add("a1", &0).await.unwrap().is_new());
    assert_eq!(take(&work).await.key(), None);
}

async fn keys_have_to_be_enabled_before_the_first_item(cx: Context) {
    let node = cx.node("node").await;
    let work = work(&node);
    assert!(
        refused(work.add_all([item("a1")]).await, ErrorKind::InvalidInput)
            .to_string()
            .contains("enable_keys")
    );
    refused(work.replace(item("a1")).await, ErrorKind::InvalidInput);
    assert!(work.add("plain", &0).await.unwrap().is_new());
    refused(take(&work).await.complete_and_add(&(), [item("a1")]).await, ErrorKind::InvalidInput);
    refused(work.enable_keys(OnDeadLetter::Block).await, ErrorKind::InUse);

    let work = node.work_set::<u32>("other").unwrap();
    work.enable_keys(OnDeadLetter::Block).await.unwrap();
    for key in [String::new(), "k".repeat(181)] {
        refused(work.add_all([item("a1").key(key)]).await, ErrorKind::InvalidInput);
    }
    // The name of a page has the longest key and a number.
    let longest = (0..33).map(|at| item(&format!("a{at}")).key("ä/".repeat(60)));
    assert!(work.add_all(longest).await.unwrap().iter().all(Added::is_new));
    work.enable_keys(OnDeadLetter::Block).await.unwrap();
    complete(&cx, &work, ["a0", "a1"]).await;
}

async fn a_process_that_has_joined_earlier_notices_the_keys(cx: Context) {
    let (node, producer, mut handlers) = (cx.node("node").await, cx.node("other").await, Handlers::new(&cx));
    handlers.spawn(work(&node), 2);
    // The producer has written before, and watches nothing.
    assert!(work(&producer).add_all([Item::new("gone", 0).after(HOUR)]).await.unwrap()[0].is_new());
    assert_eq!(work(&producer).remove(["gone"]).await.unwrap(), [true]);
    handlers.assert_none_begins("a handler without items").await;
    keyed(&cx.node("operator").await).await;
    assert!(work(&producer).add("plain", &0).await.unwrap().is_new());
    assert!(work(&producer).get("plain").await.unwrap().is_some() && part(&cx, "item").await.is_empty());
    handlers.next().await.finish();
    add(&work(&producer), ["a1", "a2"]).await;
    for id in ["a1", "a2"] {
        let handler = handlers.next().await;
        assert_eq!(handler.attempt.id(), id);
        handler.finish();
    }
    assert_eq!(drained(&cx, &work(&producer)).await, [0, 0, 3, 0]);
}

async fn a_former_worker_adds_to_a_work_set_that_has_lost_its_keys(cx: Context) {
    let (node, operator) = (cx.mortal_node("node").await, cx.node("operator").await);
    let work = keyed(&node).await;
    add(&work, ["a1"]).await;
    complete(&cx, &work, ["a1"]).await;
    let session = part(&cx, "worker").await[0].owner().unwrap().clone();
    cx.inject(Fault::Expire(session)).await;
    cx.until("the work-set is deleted", 20, async || super::work(&operator).delete().await.is_ok()).await;
    cx.until("the node is back", 20, async || work.add("plain", &0).await.is_ok()).await;
    assert_eq!(take(&work).await.id(), "plain");
}

async fn an_item_that_is_added_while_keys_are_enabled_is_taken_over(cx: Context) {
    let producer = cx.node("producer").await;
    let (operator, requests) = counted_node(&cx, "operator").await;
    let gate = requests.hold_commits().await;
    let adding = async {
        cx.until("the operator has found no items", 20, async || requests.is_committing()).await;
        assert!(work(&producer).add("stray", &1).await.unwrap().is_new());
        drop(gate);
    };
    tokio::join!(keyed(&operator), adding);
    assert_eq!(part(&cx, "item").await.len(), 1, "the item is not among those without keys");

    let worker = cx.node("worker").await;
    let work = work(&worker);
    assert!(next(&cx, &work, "stray").await.complete(&()).await.unwrap().is_applied());
    assert_eq!(part(&cx, "item").await.len(), 0);
    cx.until("the counts are exact", 20, async || counts(&work).await == [0, 0, 1, 0]).await;
}

async fn a_stray_item_whose_id_is_taken_is_a_repetition_or_a_dead_letter(cx: Context) {
    let (node, store) = (cx.node("node").await, cx.session().await);
    let work = keyed(&node).await;
    add(&work, ["a1", "a2"]).await;
    let first = take(&work).await;
    // A stray is stored like an item of a work-set without keys.
    let plain = node.work_set::<u32>("plain").unwrap();
    plain.add_all([Item::new("stray", 1), Item::new("a1", 0), Item::new("a2", 7)]).await.unwrap();
    let mut txn = Txn::new();
    for part in ["item", "ready", "tally"] {
        let [from, to] = ["plain", NAME].map(|name| Collection::parse(&["work", name, part]).unwrap());
        for entry in store.all(&from).await {
            let name = if part == "tally" { name("earlier") } else { entry.key().name().clone() };
            txn = txn.create(to.key(name), entry.value().clone());
        }
    }
    assert!(store.commit(txn).await.unwrap().is_committed());

    assert!(next(&cx, &work, "stray").await.complete(&()).await.unwrap().is_applied());
    let refused = work.dead_letters(None, 9).await.unwrap();
    assert!(refused.len() == 1 && refused[0].id().starts_with("a2~"), "{refused:?}");
    assert_eq!(refused[0].payload().unwrap(), Some(7));
    assert!(first.complete(&()).await.unwrap().is_applied());
    assert_eq!(*next(&cx, &work, "a2").await.item(), 0);
    cx.until("the counts are exact", 20, async || counts(&work).await == [1, 0, 2, 1]).await;
}

async fn a_cancelled_handler_that_hangs_is_reported_and_its_deadline_frees_the_key(cx: Context) {
    let (node, operator) = (cx.node("node").await, cx.node("operator").await);
    let other = keyed(&operator).await;
    add(&other, ["a1", "a2", "b1", "b2"]).await;
    let _hung = (next(&cx, &work(&node), "a1").await, next(&cx, &work(&node).deadline(cx.ttl()), "b1").await);
    for id in ["b1", "a1"] {
        assert!(other.cancel(id).await.unwrap().is_applied());
    }
    let _freed = next(&cx, &other, "b2").await;
    let keys = operator.inspect().work_set(NAME).await.unwrap().found.unwrap().interrupted_keys;
    let keys = keys.iter().map(|it| (&*it.key, &*it.id, it.worker.node.as_deref(), it.since.is_some()));
    let worker = operator.capabilities().lists_collections.then_some("node");
    assert_eq!(Vec::from_iter(keys), [("a", "a1", worker, true)]);
}

async fn dead_letters_are_redriven_in_their_order_and_a_start_keeps_the_setting(cx: Context) {
    let (node, ids) = (cx.node("node").await, ["a9", "a10", "a11"]);
    let work = work(&node);
    work.ensure_keys(OnDeadLetter::Skip).await.unwrap();
    work.ensure_keys(OnDeadLetter::Block).await.unwrap();
    add(&work, ids).await;
    for id in ids {
        assert!(next(&cx, &work, id).await.bury("never").await.unwrap().is_applied());
    }
    queues_end(&cx).await;
    assert_eq!(work.redrive_dead_letters(&DeadLetterFilter::new()).await.unwrap(), 3);
    complete(&cx, &work, ids).await;
}

async fn a_busy_producer_does_not_starve_a_slow_one(cx: Context) {
    let (near, far) = (cx.node("near").await, cx.node("far").await);
    let (near, far) = (keyed(&near).await, work(&far));
    cx.inject(Fault::Slow(name("far"), Duration::from_millis(25))).await;
    let busy = async {
        for number in 0..u32::MAX {
            near.add_all([item(&format!("a{number}"))]).await?;
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        Ok(())
    };
    beside(busy, cx.within("the slow producer adds its item", 20, add(&far, ["a-far"]))).await;
    cx.within("the other one continues", 20, add(&near, ["a-last"])).await;
}
