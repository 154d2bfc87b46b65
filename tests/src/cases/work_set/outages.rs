//! Workers that outlive their sessions.

use std::pin::pin;
use std::time::Duration;

use ha_core::spi::Entry;
use ha_core::work_set::{AttemptEnd, Failure, Item, OnDeadLetter, Retry, Settled, Status};
use ha_core::{Coordinator, Effect, ErrorKind, Grant};

use super::handlers::{Handler, Handlers, stop};
use super::{NAME, add, counts, drained, ended, ids, part, result_of, seen, take, work};
use crate::cases::common::CUT;
use crate::faults::Fault;
use crate::fixtures::{Context, abandon_after, name};

crate::case::cases! {
    "work_set_outages";
    outages_make_no_suspect_and_no_dead_letter { guarantee: "G417", needs: [CUT] }
    a_death_that_another_worker_has_counted_is_taken_back { guarantee: "G417", needs: [CUT] }
    a_dead_letter_that_an_outage_has_made_runs_again { guarantee: "G417", needs: [CUT] }
    an_outage_does_not_count_although_another_attempt_has_begun { guarantee: "G417", needs: [CUT] }
    a_deadline_that_passes_in_the_outage_is_no_failure { guarantee: "G417", needs: [CUT] }
    results_and_failures_are_stored_in_the_next_session { guarantee: "G418", needs: [CUT] }
    a_result_and_its_successors_replace_a_rescue { guarantee: "G418", needs: [CUT] }
    the_result_of_a_kept_item_replaces_a_rescue { guarantee: "G418", needs: [CUT] }
    a_result_replaces_the_dead_letter_that_blocks_its_key { guarantee: "G418", needs: [CUT] }
    a_result_is_dropped_if_its_item_was_claimed_or_changed { guarantee: "G418", needs: [CUT] }
    a_caller_learns_that_its_result_is_kept { guarantee: "G418", needs: [CUT] }
    a_completion_after_the_loss_is_not_kept { guarantee: "G194", needs: [CUT] }
}

const FIRST: &str = "i-00000";
/// The node that is cut off.
pub(super) const CUT_OFF: &str = "cut";

pub(super) async fn cut(cx: &Context) {
    cx.inject(Fault::Cut(name(CUT_OFF))).await;
}

pub(super) async fn heal(cx: &Context) {
    cx.inject(Fault::Heal(name(CUT_OFF))).await;
}

/// Waits until the store has ended the session of `grant`. Until then it may still apply its requests.
pub(super) async fn until_ended(cx: &Context, grant: &Grant) {
    let is_its = |worker: &Entry| worker.owner() == Some(grant.session());
    cx.until("the session ends", 10, async || !part(cx, "worker").await.iter().any(is_its)).await;
}

/// Cuts the node off, lets its handlers finish, and waits until its session has ended.
async fn finish_in_an_outage(cx: &Context, handlers: Vec<Handler>) {
    let grant = handlers[0].attempt.grant();
    cut(cx).await;
    handlers.into_iter().for_each(Handler::finish);
    until_ended(cx, &grant).await;
}

/// Has `other` rescue the items of the node that is cut off. It is paused, so it claims none.
async fn rescue(cx: &Context, other: &Coordinator) {
    drop(other.steer().pause(NAME).await.unwrap());
    let work = work(other);
    let mut next = pin!(work.next(1));
    cx.until("the items are rescued", 20, async || {
        assert!(abandon_after(3, next.as_mut()).await.is_none(), "a paused work-set hands nothing out");
        counts(&work).await[1] == 0
    })
    .await;
}

async fn ends_of(node: &Coordinator, id: &str) -> Vec<AttemptEnd> {
    seen(&work(node), id).await.history().iter().map(|attempt| attempt.end).collect()
}

async fn outages_make_no_suspect_and_no_dead_letter(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    add(&work(&other), 3).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node).retry(Retry::default().max_abandons(2)), 3);
    for _ in 0..2 {
        let mut running = handlers.take(3).await;
        cut(&cx).await;
        running[0].dropped(&cx).await;
        until_ended(&cx, &running[0].attempt.grant()).await;
        heal(&cx).await;
    }
    let running = handlers.take(3).await;
    assert!(running.iter().all(|it| it.attempt.abandonments() == 0 && it.attempt.failures() == 0));
    let item = seen(&work(&other), FIRST).await;
    let last = &item.history()[0];
    assert_eq!((last.end, last.node.as_deref()), (AttemptEnd::Outage, Some(CUT_OFF)));
}

async fn a_death_that_another_worker_has_counted_is_taken_back(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    add(&work(&other), 2).await;
    let _claims = work(&node).retry(Retry::default().max_abandons(2)).claim(2).await.unwrap();
    cut(&cx).await;
    rescue(&cx, &other).await;
    assert_eq!(ends_of(&other, FIRST).await, [AttemptEnd::Abandoned]);
    heal(&cx).await;
    cx.until("the history names the outage", 20, async || {
        ends_of(&other, FIRST).await == [AttemptEnd::Outage]
    })
    .await;
    other.steer().resume(NAME).await.unwrap();
    let again = cx.within("the items are claimed", 20, work(&other).next(2)).await.unwrap();
    assert_eq!(again.len(), 2, "they are no suspects");
    assert!(again.iter().all(|claim| claim.abandonments() == 0 && claim.attempt() == 2));
}

async fn a_dead_letter_that_an_outage_has_made_runs_again(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    work(&other).enable_keys(OnDeadLetter::Skip).await.unwrap();
    work(&other).add_all([Item::new(FIRST, 0).key("shop")]).await.unwrap();
    let _claim = take(&work(&node).retry(Retry::default().max_abandons(1))).await;
    cut(&cx).await;
    rescue(&cx, &other).await;
    assert_eq!(counts(&work(&other)).await, [0, 0, 0, 1]);
    heal(&cx).await;
    other.steer().resume(NAME).await.unwrap();
    let again = cx.within("the item is claimed", 20, work(&other).next(1)).await.unwrap();
    assert_eq!((again[0].abandonments(), again[0].key()), (0, Some("shop")));
    assert!(work(&other).dead_letters(None, 1).await.unwrap().is_empty());
}

async fn an_outage_does_not_count_although_another_attempt_has_begun(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    let work_of_other = work(&other);
    add(&work_of_other, 1).await;
    let _claim = take(&work(&node)).await;
    cut(&cx).await;
    let mut claims = cx.within("the item is claimed", 20, work_of_other.next(1)).await.unwrap();
    assert_eq!(claims[0].abandonments(), 1);
    heal(&cx).await;
    // The node must not find the item free, and write it itself.
    let is_told = |entry: &Entry| entry.key().name().as_str() == "outlived";
    cx.until("the node has told", 20, async || part(&cx, "control").await.iter().any(is_told)).await;
    cx.until("a claim takes the death back", 20, async || {
        assert!(claims.remove(0).release().await.unwrap().is_applied());
        claims = work_of_other.next(1).await.unwrap();
        claims[0].abandonments() == 0
    })
    .await;
    assert!(claims.remove(0).release().await.unwrap().is_applied());
    assert_eq!(ends_of(&other, FIRST).await, [AttemptEnd::Outage]);
}

async fn a_deadline_that_passes_in_the_outage_is_no_failure(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    add(&work(&other), 1).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node), 1);
    let mut running = handlers.next().await;
    assert!(running.attempt.extend(cx.ttl() / 3).await.unwrap().is_applied());
    cut(&cx).await;
    running.dropped(&cx).await;
    until_ended(&cx, &running.attempt.grant()).await;
    heal(&cx).await;
    assert_eq!(handlers.next().await.attempt.failures(), 0);
}

async fn results_and_failures_are_stored_in_the_next_session(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    add(&work(&other), 40).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node), 40);
    let mut running = handlers.take(40).await;
    let last = running.pop().unwrap();
    let id = last.attempt.id().to_owned();
    let grant = last.attempt.grant();
    cut(&cx).await;
    last.end(Err(Failure::permanent("hopeless")));
    running.into_iter().for_each(Handler::finish);
    until_ended(&cx, &grant).await;
    heal(&cx).await;
    assert_eq!(drained(&cx, &work(&other)).await, [0, 0, 39, 1]);
    assert_eq!(seen(&work(&other), &id).await.reason(), "hopeless");
    handlers.assert_none_begins("a second attempt").await;
    cx.until("no claim list remains", 20, async || part(&cx, "claim").await.is_empty()).await;
}

async fn a_result_and_its_successors_replace_a_rescue(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    add(&work(&other), 3).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node), 3);
    let running = handlers.take(3).await;
    running[0].attempt.add_on_completion([Item::new("next", 7), Item::new("i-00002", 8)]).unwrap();
    finish_in_an_outage(&cx, running).await;
    rescue(&cx, &other).await;
    heal(&cx).await;
    cx.until("the results are stored", 20, async || counts(&work(&other)).await == [1, 0, 3, 0]).await;
    let last = seen(&work(&other), "i-00002").await;
    assert_eq!((result_of(&last.status()), last.attempts()), (2, 1));
    assert_eq!(part(&cx, "ready").await.len(), 1, "only the successor has a list");
}

async fn the_result_of_a_kept_item_replaces_a_rescue(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    add(&work(&other), 1).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node).keep(1), 1);
    for _ in 0..3 {
        handlers.next().await.end(Err(Failure::retry_after(Duration::ZERO, "still running")));
    }
    finish_in_an_outage(&cx, handlers.take(1).await).await;
    rescue(&cx, &other).await;
    heal(&cx).await;
    assert_eq!(result_of(&ended(&cx, &work(&other), FIRST).await), 0);
}

async fn a_result_replaces_the_dead_letter_that_blocks_its_key(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    work(&other).enable_keys(OnDeadLetter::Block).await.unwrap();
    work(&other).add_all([Item::new(FIRST, 1).key("shop"), Item::new("next", 2).key("shop")]).await.unwrap();
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node).retry(Retry::default().max_abandons(1)), 1);
    finish_in_an_outage(&cx, handlers.take(1).await).await;
    rescue(&cx, &other).await;
    assert_eq!(counts(&work(&other)).await, [1, 0, 0, 1]);
    heal(&cx).await;
    other.steer().resume(NAME).await.unwrap();
    assert_eq!(handlers.next().await.attempt.id(), "next");
    assert_eq!(result_of(&ended(&cx, &work(&other), FIRST).await), 1);
}

async fn a_result_is_dropped_if_its_item_was_claimed_or_changed(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    let work_of_other = work(&other);
    add(&work_of_other, 5).await;
    let mut handlers = Handlers::new(&cx);
    let runner = handlers.spawn(work(&node), 5);
    finish_in_an_outage(&cx, handlers.take(5).await).await;
    stop(runner).await;
    let mut claims = Vec::new();
    while claims.len() < 2 {
        let next = work_of_other.next(2 - claims.len());
        claims.extend(cx.within("two items are claimed", 20, next).await.unwrap());
    }
    assert_eq!(ids(&claims), [FIRST, "i-00001"]);
    assert!(claims.pop().unwrap().release().await.unwrap().is_applied());
    assert!(work_of_other.replace(Item::new("i-00002", 2)).await.unwrap().is_applied());
    assert!(work_of_other.cancel("i-00003").await.unwrap().is_applied());
    heal(&cx).await;
    assert_eq!(result_of(&ended(&cx, &work_of_other, "i-00004").await), 4);
    for (id, status) in
        [("i-00001", Status::Ready), ("i-00002", Status::Ready), ("i-00003", Status::Cancelled)]
    {
        assert_eq!(seen(&work_of_other, id).await.status(), status, "{id}");
    }
    assert!(claims[0].complete(&9).await.unwrap().is_applied());
}

async fn a_caller_learns_that_its_result_is_kept(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    add(&work(&other), 1).await;
    let claim = take(&work(&node)).await;
    cut(&cx).await;
    let error = cx.within("the completion returns", 10, claim.complete(&7)).await.unwrap_err();
    assert_eq!((error.kind(), error.effect()), (ErrorKind::SessionLost, Effect::Unknown));
    assert!(error.to_string().contains("next session"), "{error}");
    until_ended(&cx, &claim).await;
    // No handle keeps the work-set of this process alive.
    drop(claim);
    heal(&cx).await;
    assert_eq!(result_of(&ended(&cx, &work(&other), FIRST).await), 7);
}

async fn a_completion_after_the_loss_is_not_kept(cx: Context) {
    let (node, other) = (cx.mortal_node(CUT_OFF).await, cx.node("other").await);
    add(&work(&other), 1).await;
    let claim = take(&work(&node)).await;
    cut(&cx).await;
    cx.assert_within("the loss is reported", 10, claim.lost()).await;
    until_ended(&cx, &claim).await;
    assert_eq!(claim.complete(&7).await.unwrap(), Settled::Stale);
    heal(&cx).await;
    cx.until("the item is ready", 20, async || counts(&work(&other)).await == [1, 0, 0, 0]).await;
}
