//! Items that a worker keeps between their polls.

use std::collections::BTreeMap;
use std::time::Duration;

use ha_core::work_set::{Failure, Item, OnDeadLetter, Replaced, Retry, Settled, Status, WorkSet};
use ha_core::{Coordinator, ErrorKind};
use tokio::sync::watch;

use super::handlers::{Handler, Handlers, Runner, stop};
use super::{NAME, add, beside, counts, drained, ended, part, seen, take, work};
use crate::cases::common::{COLLECTIONS, COMMITS, counted_node, script_commits};
use crate::faults::CommitFault;
use crate::fixtures::{Context, HOUR};
use crate::verbs::refused;

crate::case::cases! {
    "work_set_keeping";
    a_poll_of_a_kept_item_sends_no_request { guarantee: "G365" }
    a_stream_keeps_items_too { guarantee: "G365" }
    further_items_and_long_delays_go_to_the_store { guarantee: "G365" }
    a_lost_request_or_reply_leaves_the_item_kept_once { guarantee: "G365", needs: [COMMITS] }
    items_that_arrive_one_by_one_end_in_few_claim_lists { guarantee: "G365" }
    kept_items_are_cancelled_removed_replaced_and_postponed { guarantee: "G366" }
    an_item_is_replaced_only_after_the_poll_that_runs { guarantee: "G366" }
    a_pause_a_drain_a_limit_and_a_shutdown_give_kept_items_back { guarantee: "G366", needs: [COLLECTIONS] }
    a_new_rate_gets_no_claim_for_the_room_that_a_poll_has_taken { guarantee: "G366" }
    a_deadline_applies_to_each_poll_and_not_between_them { guarantee: "G366" }
    a_kept_item_holds_its_key_until_it_is_cancelled { guarantee: "G366" }
    a_worker_whose_handlers_hang_gives_its_due_items_back { guarantee: "G366" }
    keeping_is_refused_where_each_death_has_to_count { guarantee: "G367" }
    deaths_count_only_against_the_item_that_causes_them { guarantee: "G367", needs: [COLLECTIONS] }
    a_worker_that_joins_gets_its_share { guarantee: "G368", needs: [COLLECTIONS] }
    only_consecutive_failures_count_if_that_is_chosen { guarantee: "G369" }
}

const FIRST: &str = "i-00000";
const SOON: Duration = Duration::from_millis(5);
/// An item with this delay is kept, and is not due during a case.
const LATER: Duration = Duration::from_secs(590);

fn again<T>(delay: Duration) -> Result<T, Failure> {
    Err(Failure::retry_after(delay, "still running"))
}

/// Spawns a runner that postpones each item by `delay`.
fn spawn_tracker(work: WorkSet<u32>, delay: Duration) -> Runner {
    tokio::spawn(async move { work.run_with(10, (), |(), _| async { again::<()>(delay) }).await })
}

/// How many items each node keeps, according to the items themselves. A backend without
/// [`COLLECTIONS`] knows only the sessions of the workers.
async fn kept(node: &Coordinator) -> BTreeMap<String, usize> {
    let mut counts = BTreeMap::new();
    let items = node.inspect().items(NAME, None, None, 1_000).await.unwrap().found.items;
    for worker in items.into_iter().filter(|item| item.kept).filter_map(|item| item.worker) {
        *counts.entry(worker.node.unwrap_or(worker.session)).or_default() += 1;
    }
    counts
}

async fn until_kept(cx: &Context, node: &Coordinator, count: usize) {
    let what = format!("{count} items are kept");
    cx.until(&what, 20, async || kept(node).await.values().sum::<usize>() == count).await;
}

/// Ends the first poll of an item, and returns the second.
async fn kept_poll(handlers: &mut Handlers<'_>) -> Handler {
    handlers.next().await.end(again(SOON));
    handlers.next().await
}

async fn a_poll_of_a_kept_item_sends_no_request(cx: Context) {
    let ((node, requests), producer) = (counted_node(&cx, "node").await, cx.node("producer").await);
    add(&work(&producer), 1).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node).keep(1), 1);
    let mut poll = kept_poll(&mut handlers).await;
    let before = requests.commits();
    for number in 3..=100 {
        let earlier = poll.attempt.clone();
        poll.end(again(SOON));
        poll = handlers.next().await;
        assert_eq!(
            (poll.attempt.number(), poll.attempt.is_valid(), earlier.is_valid()),
            (number, true, false)
        );
        assert_eq!(earlier.extend(SOON).await.unwrap(), Settled::Stale);
    }
    // The worker still finishes its start, and announces its count.
    assert!(requests.commits() - before < 15, "{} requests", requests.commits() - before);
    poll.finish();
    assert_eq!(drained(&cx, &work(&producer)).await, [0, 0, 1, 0]);
    assert_eq!((seen(&work(&producer), FIRST).await.attempts(), part(&cx, "claim").await.len()), (100, 0));
}

async fn a_stream_keeps_items_too(cx: Context) {
    let (node, requests) = counted_node(&cx, "node").await;
    let work = work(&node).keep(1);
    add(&work, 1).await;
    let (mut claims, before) = (work.stream(1), requests.commits());
    for delay in [SOON; 99].into_iter().chain([LATER]) {
        let claim = cx.within("the item is due", 20, claims.next()).await.unwrap();
        assert!(claim.retry_after(delay, "still running").await.unwrap().is_applied());
    }
    assert!(requests.commits() - before < 30, "{} requests", requests.commits() - before);
    drop(claims);
    cx.until("the item is back", 20, async || counts(&work).await == [1, 0, 0, 0]).await;
    assert_eq!(seen(&work, FIRST).await.attempts(), 100);
}

async fn further_items_and_long_delays_go_to_the_store(cx: Context) {
    let (node, mut handlers) = (cx.node("node").await, Handlers::new(&cx));
    let work = work(&node).keep(2);
    add(&work, 5).await;
    handlers.spawn(work.clone(), 1);
    for delay in [HOUR, LATER, LATER, LATER, LATER] {
        handlers.next().await.end(again(delay));
    }
    cx.until("three items are stored", 20, async || counts(&work).await == [3, 2, 0, 0]).await;
    assert!(!seen(&work, FIRST).await.is_kept() && seen(&work, "i-00001").await.is_kept());
    let reported = async || node.inspect().work_set(NAME).await.unwrap().found.unwrap().workers.remove(0);
    cx.until("operators see the count", 20, async || reported().await.kept == Some(2)).await;
    assert_eq!(reported().await.keep_limit, Some(2));
}

async fn a_lost_request_or_reply_leaves_the_item_kept_once(cx: Context) {
    let (node, producer, mut handlers) = (cx.node("node").await, cx.node("other").await, Handlers::new(&cx));
    handlers.spawn(work(&node).keep(9), 2);
    for fault in [CommitFault::LoseReply, CommitFault::LoseRequest] {
        assert!(work(&producer).add(&format!("{fault:?}"), &0).await.unwrap().is_new());
        let first = handlers.next().await;
        let token = first.attempt.token();
        handlers.assert_none_begins("a second claim").await;
        script_commits(&cx, "node", &[fault]).await;
        first.end(again(SOON));
        let second = handlers.next().await;
        assert!(second.attempt.number() == 2 && second.attempt.token() > token);
        second.finish();
    }
    assert_eq!(drained(&cx, &work(&producer)).await, [0, 0, 2, 0]);
}

async fn items_that_arrive_one_by_one_end_in_few_claim_lists(cx: Context) {
    let node = cx.node("node").await;
    let work = work(&node).keep(99);
    let mut claims = work.stream(1);
    add(&work, 36).await;
    for _ in 0..36 {
        assert!(claims.next().await.unwrap().retry_after(LATER, "").await.unwrap().is_applied());
    }
    cx.until("the lists are merged", 20, async || part(&cx, "claim").await.len() < 10).await;
    assert_eq!((counts(&work).await, seen(&work, FIRST).await.attempts()), ([0, 36, 0, 0], 2));
}

async fn kept_items_are_cancelled_removed_replaced_and_postponed(cx: Context) {
    let (node, operator, mut handlers) = (cx.node("node").await, cx.node("other").await, Handlers::new(&cx));
    let edited = work(&operator);
    add(&edited, 4).await;
    handlers.spawn(work(&node).keep(9), 4);
    handlers.take(4).await.into_iter().for_each(|handler| handler.end(again(LATER)));
    until_kept(&cx, &operator, 4).await;
    assert!(edited.cancel(FIRST).await.unwrap().is_applied());
    assert_eq!(edited.remove(["i-00001"]).await.unwrap(), [true]);
    // A call gives up if the worker stalls for seconds.
    let replace = async || edited.replace(Item::new("i-00002", 7)).await.unwrap().is_applied();
    cx.until("the item is replaced", 20, replace).await;
    let replaced = handlers.next().await;
    assert_eq!((replaced.attempt.id(), *replaced.attempt.item()), ("i-00002", 7));
    let postpone = async || edited.postpone("i-00003", Duration::ZERO).await.unwrap().is_applied();
    cx.until("the item is due", 20, postpone).await;
    [replaced, handlers.next().await].into_iter().for_each(Handler::finish);
    assert_eq!(drained(&cx, &edited).await, [0, 0, 3, 0]);
    cx.until("no claim list is left", 20, async || part(&cx, "claim").await.is_empty()).await;
}

async fn an_item_is_replaced_only_after_the_poll_that_runs(cx: Context) {
    let (node, operator, mut handlers) = (cx.node("node").await, cx.node("other").await, Handlers::new(&cx));
    let edited = work(&operator);
    add(&edited, 1).await;
    handlers.spawn(work(&node).keep(1), 2);
    let poll = kept_poll(&mut handlers).await;
    assert_eq!(edited.replace(Item::new(FIRST, 7)).await.unwrap(), Replaced::Running);
    assert!(poll.attempt.is_valid());
    poll.end(again(LATER));
    cx.until("the item is back", 20, async || counts(&edited).await == [1, 0, 0, 0]).await;
    assert_eq!(edited.replace(Item::new(FIRST, 8)).await.unwrap(), Replaced::Waiting);
    assert_eq!(*handlers.next().await.attempt.item(), 8);
}

async fn a_pause_a_drain_a_limit_and_a_shutdown_give_kept_items_back(cx: Context) {
    let operator = cx.node("operator").await;
    let (watched, steer) = (work(&operator), operator.steer());
    for cause in ["pause", "drain", "limit", "shutdown"] {
        let node = cx.node(cause).await;
        assert!(watched.add(cause, &0).await.unwrap().is_new());
        let runner = spawn_tracker(work(&node).keep(9), LATER);
        until_kept(&cx, &operator, 1).await;
        match cause {
            "pause" => drop(steer.pause(NAME).await.unwrap()),
            "drain" => drop(steer.drain(cause).await.unwrap()),
            "limit" => watched.set_max_running(Some(9)).await.unwrap(),
            _ => node.shutdown(HOUR).await.unwrap(),
        }
        cx.until("the item is back", 20, async || seen(&watched, cause).await.status() == Status::Ready)
            .await;
        let item = seen(&watched, cause).await;
        let due = Duration::from_millis(item.due().unwrap().as_millis());
        assert!(due > operator.runtime().wall_clock() + LATER / 2 && item.attempts() == 1, "{cause}");
        node.shutdown(HOUR).await.unwrap();
        runner.await.unwrap().unwrap();
        drop(steer.resume(NAME).await.unwrap());
        watched.set_max_running(None).await.unwrap();
    }
}

async fn a_new_rate_gets_no_claim_for_the_room_that_a_poll_has_taken(cx: Context) {
    let (node, producer) = (cx.node("node").await, cx.node("producer").await);
    add(&work(&producer), 1).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node).keep(1), 1);
    let poll = kept_poll(&mut handlers).await;
    work(&producer).set_rate_limit("100/1s".parse().ok()).await.unwrap();
    assert!(work(&producer).add("next", &1).await.unwrap().is_new());
    handlers.assert_none_begins("a second handler").await;
    // A claim would use the rate now, and its item would start later.
    cx.until("the item is unclaimed", 5, async || counts(&work(&producer)).await == [1, 1, 0, 0]).await;
    poll.finish();
    assert_eq!(handlers.next().await.attempt.id(), "next");
}

async fn a_deadline_applies_to_each_poll_and_not_between_them(cx: Context) {
    let (node, deadline) = (cx.node("node").await, cx.ttl() / 2);
    let work = work(&node).keep(1).deadline(deadline).retry(Retry::default().max_failures(1));
    add(&work, 1).await;
    let runner = work.run_with::<_, _, _, ()>(1, (), |(), attempt| async move {
        match attempt.number() {
            1 | 2 => again(SOON),
            3 => again(deadline * 3 / 2),
            _ => std::future::pending().await,
        }
    });
    beside(runner, async {
        assert!(matches!(ended(&cx, &work, FIRST).await, Status::Dead(why) if why.starts_with("timeout")));
    })
    .await;
    assert_eq!(seen(&work, FIRST).await.attempts(), 4);
}

async fn a_kept_item_holds_its_key_until_it_is_cancelled(cx: Context) {
    let (node, operator, mut handlers) = (cx.node("node").await, cx.node("other").await, Handlers::new(&cx));
    let edited = work(&operator);
    edited.enable_keys(OnDeadLetter::Block).await.unwrap();
    edited.add_all(["a", "b"].map(|id| Item::new(id, 0).key("k"))).await.unwrap();
    handlers.spawn(work(&node).keep(9), 2);
    kept_poll(&mut handlers).await.end(again(LATER));
    handlers.assert_none_begins("the next item of the key").await;
    assert!(edited.cancel("a").await.unwrap().is_applied());
    assert_eq!(handlers.next().await.attempt.id(), "b");
}

async fn a_worker_whose_handlers_hang_gives_its_due_items_back(cx: Context) {
    let (node, other) = (cx.node("node").await, cx.node("other").await);
    add(&work(&other), 1).await;
    // A stream that is not polled stands for a service that is stuck.
    let mut claims = work(&node).keep(1).stream(1);
    assert!(claims.next().await.unwrap().retry_after(SOON, "").await.unwrap().is_applied());
    let claims = cx.within("another worker gets the item", 60, work(&other).next(1)).await.unwrap();
    assert_eq!((claims[0].attempt(), claims[0].abandonments()), (2, 0));
}

async fn keeping_is_refused_where_each_death_has_to_count(cx: Context) {
    let node = cx.node("node").await;
    let work = work(&node).keep(1).retry(Retry::default().max_abandons(1));
    refused(work.run_with(1, (), |(), _| async { Ok(()) }).await, ErrorKind::InvalidInput);
    refused(work.stream(1).next().await, ErrorKind::InvalidInput);
}

async fn deaths_count_only_against_the_item_that_causes_them(cx: Context) {
    let (producer, retry) = (cx.node("producer").await, Retry::default().max_abandons(2));
    let watched = work(&producer);
    add(&watched, 4).await;
    for name in ["first", "second", "third"] {
        let ((dying, thread), is_fatal) = (cx.dying_node(name).await, &watch::Sender::new(false));
        let doomed = work(&dying).retry(retry).keep(9);
        // The first item turns fatal while it is kept.
        let mut runner = Box::pin(doomed.run_with::<_, _, _, ()>(4, (), |(), attempt| async move {
            if attempt.id() == FIRST && attempt.number() > 1 {
                is_fatal.send_replace(true);
                std::future::pending::<()>().await;
            }
            again(if attempt.id() == FIRST { SOON } else { LATER })
        }));
        let others = 3 + usize::from(name == "first");
        let is_ready = async || *is_fatal.borrow() && kept(&producer).await.get(name) == Some(&others);
        beside(&mut runner, cx.until("the items have moved", 20, is_ready)).await;
        // A dead process gives nothing back.
        std::mem::forget(runner);
        thread.stop();
    }
    let runner = watched.run_with(1, (), |(), _| async { Ok(()) });
    beside(runner, async { assert_eq!(drained(&cx, &watched).await, [0, 0, 3, 1]) }).await;
    for (id, deaths) in [(FIRST, 2), ("i-00001", 0), ("i-00002", 0), ("i-00003", 0)] {
        assert_eq!(seen(&watched, id).await.abandonments(), deaths, "{id}");
    }
}

async fn a_worker_that_joins_gets_its_share(cx: Context) {
    let (old, new, every) = (cx.node("old").await, cx.node("new").await, Duration::from_millis(500));
    add(&work(&old), 30).await;
    let first = spawn_tracker(work(&old).keep(100), every);
    until_kept(&cx, &old, 30).await;
    let second = spawn_tracker(work(&new).keep(200), every);
    let shares = async || {
        tokio::time::sleep(every).await;
        Vec::from_iter(kept(&old).await.into_values())
    };
    cx.until("it has two thirds", 60, async || matches!(shares().await[..], [18..=21, 9..=12])).await;
    tokio::join!(stop(first), stop(second));
}

async fn only_consecutive_failures_count_if_that_is_chosen(cx: Context) {
    let node = cx.node("node").await;
    for (keep, only, attempts) in [(0, false, 4), (1, false, 4), (0, true, 8), (1, true, 8)] {
        let retry = Retry::default().max_failures(2).backoff(SOON).consecutive_failures(only);
        let (work, id) = (work(&node).keep(keep).retry(retry), format!("{keep}-{only}"));
        assert!(work.add(&id, &0).await.unwrap().is_new());
        assert!(take(&work).await.fail("down").await.unwrap().is_applied());
        let runner = work.run_with::<_, _, _, ()>(1, (), |(), attempt| async move {
            if [4, 7, 8].contains(&attempt.number()) { Err("down".into()) } else { again(SOON) }
        });
        beside(runner, async { assert_eq!(ended(&cx, &work, &id).await, Status::Dead("down".into())) }).await;
        assert_eq!(seen(&work, &id).await.attempts(), attempts, "{id}");
    }
}
