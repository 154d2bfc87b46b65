//! An idle worker sends no requests, and wakes up when there is an item for it.

use std::collections::{BTreeSet, VecDeque};
use std::pin::Pin;
use std::time::Duration;

use futures_core::Stream;
use ha_core::work_set::Item;
use ha_core::{ErrorKind, LossReason};
use tokio::task::JoinSet;

use super::{add, ids, work};
use crate::cases::common::counted_node;
use crate::fixtures::Context;
use crate::verbs::refused;

crate::case::cases! {
    "work_set_waiting";
    whoever_waits_is_woken_when_something_put_off_is_due { guarantee: "G192" }
    an_item_that_was_put_off_since_is_not_claimed_before_its_time { guarantee: "G192" }
    whoever_waits_is_woken_by_what_is_added { guarantee: "G200" }
    one_item_wakes_one_of_many_that_wait { guarantee: "G200" }
    one_item_leaves_most_of_a_large_fleet_asleep { guarantee: "G200" }
    workers_that_wait_ask_for_nothing { guarantee: "G200" }
    a_stream_holds_no_more_than_it_may { guarantee: "G200" }
    claims_are_a_stream_that_keeps_its_limit_and_ends_after_an_error { guarantee: "G262" }
    the_deadline_of_a_claim_begins_when_a_stream_hands_it_out { guarantee: "G197" }
    waiting_for_the_end_ends_when_all_is_done { guarantee: "G201" }
}

async fn whoever_waits_is_woken_when_something_put_off_is_due(cx: Context) {
    let (waiter, adder) = (cx.node("waiter").await, cx.node("adder").await);
    let waiting = work(&waiter);
    let later = async {
        // Two delayed items are added while the worker waits. The one that is due first is added
        // last.
        let items = [Item::new("later", 1).after(Duration::from_secs(3_600))];
        assert!(work(&adder).add_all(items).await.unwrap()[0].is_new());
        tokio::time::sleep(Duration::from_millis(50)).await;
        let items = [Item::new("soon", 2).after(Duration::from_millis(100))];
        assert!(work(&adder).add_all(items).await.unwrap()[0].is_new());
    };
    let (claims, ()) = tokio::join!(cx.within("the worker wakes up", 20, waiting.next(9)), later);
    assert_eq!(ids(&claims.unwrap()), ["soon"]);
}

async fn an_item_that_was_put_off_since_is_not_claimed_before_its_time(cx: Context) {
    let (a, b) = (cx.node("a").await, cx.node("b").await);
    let (adder, worker) = (work(&a), work(&b));
    // The ready list of the first incarnation still names the item.
    assert!(adder.add("twice", &1).await.unwrap().is_new());
    assert_eq!(adder.remove(["twice"]).await.unwrap(), [true]);
    let later = Item::new("twice", 2).after(Duration::from_secs(3_600));
    assert!(adder.add_all([later]).await.unwrap()[0].is_new());
    assert!(adder.add("now", &3).await.unwrap().is_new());
    assert_eq!(ids(&worker.claim(9).await.unwrap()), ["now"]);
    assert!(adder.get("twice").await.unwrap().is_some_and(|seen| seen.attempts() == 0));
}

async fn whoever_waits_is_woken_by_what_is_added(cx: Context) {
    let (a, b) = (cx.node("a").await, cx.node("b").await);
    let (waiting, adder) = (work(&a), work(&b));
    for round in 0..20_u32 {
        let id = format!("e-{round}");
        let (claims, added) =
            tokio::join!(cx.within("the worker wakes up", 10, waiting.next(5)), adder.add(&id, &round));
        assert!(added.unwrap().is_new());
        let claims = claims.unwrap();
        assert_eq!(ids(&claims), [id]);
        assert!(claims[0].complete(&()).await.unwrap().is_applied());
    }
}

async fn one_item_wakes_one_of_many_that_wait(cx: Context) {
    let adder = cx.node("adder").await;
    let (sender, mut claimed) = tokio::sync::mpsc::unbounded_channel();
    let mut waiters = JoinSet::new();
    for at in 0..5 {
        let (node, sender) = (cx.node(&format!("node-{at}")).await, sender.clone());
        waiters.spawn(async move {
            let claims = work(&node).next(1).await.unwrap();
            sender.send(claims[0].id().to_owned()).unwrap();
            // The worker keeps its claim until the others have theirs.
            std::future::pending::<()>().await;
            drop((claims, node));
        });
    }
    let mut seen = BTreeSet::new();
    for at in 0..5_u32 {
        assert!(work(&adder).add(&format!("e-{at}"), &at).await.unwrap().is_new());
        seen.insert(cx.within("a worker claims the item", 10, claimed.recv()).await.unwrap());
        assert!(claimed.try_recv().is_err(), "one item must go to one worker");
    }
    assert_eq!(seen.len(), 5);
}

async fn one_item_leaves_most_of_a_large_fleet_asleep(cx: Context) {
    const WORKERS: usize = 10;
    let (sender, mut completed) = tokio::sync::mpsc::unbounded_channel();
    let (mut workers, mut counts) = (JoinSet::new(), Vec::new());
    for at in 0..WORKERS {
        let name = format!("node-{at}");
        let (node, count) = counted_node(&cx, &name).await;
        let sender = sender.clone();
        counts.push(count);
        workers.spawn(async move {
            let work = work(&node);
            loop {
                let claims = work.next(1).await.unwrap();
                sender.send(claims[0].complete(&()).await.unwrap()).unwrap();
            }
        });
    }
    let adder = cx.node("adder").await;
    let requests = || counts.iter().map(|count| count.others()).collect::<Vec<_>>();
    // Dispatchers have to volunteer first, and a slow claim wakes another idle worker. So the case
    // tries up to 30 items.
    let mut asked = Vec::new();
    while asked.last().is_none_or(|workers| *workers > 2) {
        assert!(asked.len() < 30, "too many of {WORKERS} workers sent requests for each item: {asked:?}");
        let before = cx.settled("all workers are idle", requests).await;
        assert!(work(&adder).add(&format!("e-{}", asked.len()), &1).await.unwrap().is_new());
        assert!(cx.within("a worker completes the item", 10, completed.recv()).await.unwrap().is_applied());
        let after = cx.settled("all workers are idle again", requests).await;
        asked.push(before.iter().zip(after).filter(|(before, after)| **before != *after).count());
    }
}

async fn workers_that_wait_ask_for_nothing(cx: Context) {
    let (node, counts) = counted_node(&cx, "node").await;
    let waiting = work(&node);
    add(&waiting, 10).await;
    let claims = waiting.claim(10).await.unwrap();
    let mut next = std::pin::pin!(waiting.next(1));
    cx.not_within("a claim while no item is ready", Duration::from_millis(200), next.as_mut()).await;
    let before = cx.settled("the worker is idle", || counts.others()).await;
    cx.not_within("a claim while no item is ready", cx.ttl() * 3, next.as_mut()).await;
    assert_eq!(counts.others(), before, "an idle worker must send no requests");
    assert_eq!(claims.len(), 10);
}

async fn a_stream_holds_no_more_than_it_may(cx: Context) {
    let node = cx.node("node").await;
    let work = work(&node);
    add(&work, 12).await;
    let mut stream = work.stream(3);
    let mut held = VecDeque::new();
    let mut seen = BTreeSet::new();
    for _ in 0..3 {
        held.push_back(cx.within("the stream yields a claim", 10, stream.next()).await.unwrap());
    }
    cx.not_within("a stream that holds three claims", Duration::from_millis(100), stream.next()).await;
    for _ in 0..9 {
        let claim = held.pop_front().unwrap();
        assert!(claim.complete(&()).await.unwrap().is_applied());
        seen.insert(*claim.item());
        drop(claim);
        held.push_back(cx.within("the stream yields again", 10, stream.next()).await.unwrap());
    }
    for claim in held {
        seen.insert(*claim.item());
        assert!(claim.into_claim().fail("once").await.unwrap().is_applied());
    }
    assert_eq!(seen.len(), 12, "each item must come once");
}

async fn next_of<S: Stream + Unpin>(stream: &mut S) -> Option<S::Item> {
    std::future::poll_fn(|cx| Pin::new(&mut *stream).poll_next(cx)).await
}

async fn claims_are_a_stream_that_keeps_its_limit_and_ends_after_an_error(cx: Context) {
    let node = cx.node("node").await;
    let (work, pause) = (work(&node), Duration::from_millis(50));
    let mut stream = work.stream(2);
    cx.not_within("a stream without items", pause, next_of(&mut stream)).await;
    add(&work, 5).await;
    let mut next = async || cx.within("the stream yields", 10, next_of(&mut stream)).await.unwrap().unwrap();
    let (first, second) = (next().await, next().await);
    // A completed claim counts until it is dropped.
    assert!(first.complete(&()).await.unwrap().is_applied());
    cx.not_within("a stream that holds two claims", pause, next()).await;
    assert_eq!(work.stats().await.unwrap().ready, 3, "the stream must not claim ahead");
    drop(first);
    let third = next().await;
    // A lost claim does not count.
    assert!(work.cancel(second.id()).await.unwrap().is_applied());
    let fourth = next().await;
    assert_eq!(work.stats().await.unwrap().ready, 1);
    drop((second, third, fourth));
    node.shutdown(cx.ttl() * 20).await.unwrap();
    refused(next_of(&mut stream).await.unwrap(), ErrorKind::Closed);
    assert!(next_of(&mut stream).await.is_none());
}

async fn the_deadline_of_a_claim_begins_when_a_stream_hands_it_out(cx: Context) {
    let node = cx.node("node").await;
    let deadline = cx.ttl() / 4;
    add(&work(&node), 4).await;
    let mut stream = work(&node).deadline(deadline).stream(4);
    for _ in 0..3 {
        let claim = cx.within("the stream yields a claim", 10, stream.next()).await.unwrap();
        assert!(claim.is_valid() && claim.abandonments() == 0);
        // In sum, the later claims wait in the stream for longer than the deadline.
        tokio::time::sleep(deadline / 2).await;
        assert!(claim.complete(&()).await.unwrap().is_applied());
    }
    let last = cx.within("the stream yields the last claim", 10, stream.next()).await.unwrap();
    assert_eq!(last.abandonments(), 0);
    let lost = cx.assert_within("the claim is overdue", 20, last.lost()).await;
    assert_eq!(lost, LossReason::Overdue);
}

async fn waiting_for_the_end_ends_when_all_is_done(cx: Context) {
    let (node, watcher) = (cx.node("node").await, cx.node("watcher").await);
    let (work, watching) = (work(&node), work(&watcher));
    assert!(
        cx.within("an empty work-set is drained", 10, watching.wait_drained()).await.unwrap().is_drained()
    );
    add(&work, 4).await;
    let mut drained = std::pin::pin!(watching.wait_drained());
    let claims = work.claim(4).await.unwrap();
    cx.not_within("the wait while items are claimed", Duration::from_millis(50), drained.as_mut()).await;
    for claim in claims {
        match *claim.item() {
            0 => assert!(claim.bury("no").await.unwrap().is_applied()),
            _ => assert!(claim.complete(&()).await.unwrap().is_applied()),
        }
    }
    let stats = cx.within("the work-set is drained", 10, drained).await.unwrap();
    assert_eq!((stats.done, stats.dead), (3, 1));
}
