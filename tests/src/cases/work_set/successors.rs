//! Completions that add the next items in the same transaction.

use std::time::Duration;

use futures_util::future::join_all;
use ha_core::ErrorKind;
use ha_core::work_set::{Failure, Item, Retention, Retry, Settled, Status, WorkSet};

use super::handlers::{Handlers, stop};
use super::{NAME, add, counts, drained, ended, result_of, seen, take, work};
use crate::cases::common::{COMMITS, YIELDS, script_commits, slow_and_quick};
use crate::faults::CommitFault;
use crate::fixtures::{Context, HOUR, abandon_after};
use crate::verbs::refused;

crate::case::cases! {
    "work_set_successors";
    a_completion_adds_items_with_their_options { guarantee: "G341" }
    an_id_that_exists_is_skipped_and_the_others_are_added { guarantee: "G341" }
    an_id_whose_retention_is_over_begins_again { guarantee: "G341" }
    completions_that_name_the_same_items_add_each_once { guarantee: "G341" }
    a_stale_claim_adds_nothing { guarantee: "G341" }
    only_the_attempt_that_succeeds_adds_its_items { guarantee: "G341" }
    lost_requests_and_replies_neither_lose_nor_double_a_step { guarantee: "G341", needs: [COMMITS] }
    a_call_dropped_at_any_point_does_all_or_nothing { guarantee: "G341", needs: [YIELDS] }
    the_most_items_fit_and_more_are_refused { guarantee: "G342" }
}

fn items<const N: usize>(ids: [&str; N]) -> [Item<u32>; N] {
    ids.map(|id| Item::new(id, 7))
}

async fn a_completion_adds_items_with_their_options(cx: Context) {
    let (node, other) = (cx.node("node").await, cx.node("other").await);
    add(&work(&node), 1).await;
    let next = [
        Item::new("plain", 1),
        Item::new("urgent", 2).priority(5).header("trace", "t-1"),
        Item::new("later", 3).after(HOUR),
        Item::new("plain", 4),
    ];
    let claim = take(&work(&node)).await;
    assert_eq!(claim.complete_and_add(&9, next).await.unwrap(), Settled::Applied);
    assert!(!claim.is_valid());
    let work = work(&other);
    assert_eq!(result_of(&seen(&work, "i-00000").await.status()), 9);
    assert_eq!(counts(&work).await, [3, 0, 1, 0]);
    let urgent = take(&work).await;
    assert_eq!((urgent.id(), &*urgent.headers()["trace"]), ("urgent", "t-1"));
    let plain = take(&work).await;
    assert_eq!((plain.id(), *plain.item()), ("plain", 1));
    assert!(work.claim(1).await.unwrap().is_empty());
}

async fn an_id_that_exists_is_skipped_and_the_others_are_added(cx: Context) {
    let node = cx.node("node").await;
    let work = work(&node);
    let mut claims = Vec::new();
    for id in ["done", "dead", "claimed", "first"] {
        assert!(work.add(id, &0).await.unwrap().is_new());
        claims.push(take(&work).await);
    }
    assert!(claims.remove(0).complete(&1).await.unwrap().is_applied());
    assert!(claims.remove(0).bury("never").await.unwrap().is_applied());
    assert!(work.add("ready", &0).await.unwrap().is_new());
    let next = items(["done", "new", "dead", "claimed", "ready"]);
    assert!(claims[1].complete_and_add(&2, next).await.unwrap().is_applied());
    assert_eq!(counts(&work).await, [2, 1, 2, 1]);
    assert_eq!(seen(&work, "ready").await.payload().unwrap(), Some(0));
    assert_eq!(seen(&work, "new").await.payload().unwrap(), Some(7));
    assert!(claims[0].complete(&3).await.unwrap().is_applied(), "the claim of a skipped item stays");
}

async fn an_id_whose_retention_is_over_begins_again(cx: Context) {
    let node = cx.node("node").await;
    let work = work(&node).retention(Retention::default().time(Duration::from_millis(50)));
    add(&work, 2).await;
    assert!(take(&work).await.complete(&0).await.unwrap().is_applied());
    tokio::time::sleep(Duration::from_millis(100)).await;
    assert!(take(&work).await.complete_and_add(&1, items(["i-00000"])).await.unwrap().is_applied());
    assert_eq!(*take(&work).await.item(), 7);
}

async fn completions_that_name_the_same_items_add_each_once(cx: Context) {
    let nodes = [cx.node("a").await, cx.node("b").await];
    add(&work(&nodes[0]), 8).await;
    let mut claims = Vec::new();
    for node in nodes.iter().cycle().take(8) {
        claims.push(take(&work(node)).await);
    }
    // Each one also names an item that is being completed beside it.
    let completions = claims.iter().zip(claims.iter().cycle().skip(2)).map(|(claim, neighbour)| {
        claim.complete_and_add(&0, items(["join", neighbour.id(), &format!("after-{}", claim.id())]))
    });
    let settled = cx.within("all completions return", 20, join_all(completions)).await;
    assert!(settled.into_iter().all(|settled| settled.unwrap().is_applied()));
    assert_eq!(counts(&work(&nodes[0])).await, [9, 0, 8, 0]);
}

async fn a_stale_claim_adds_nothing(cx: Context) {
    let (node, other) = (cx.node("node").await, cx.node("other").await);
    add(&work(&node), 2).await;
    let (cancelled, twice) = (take(&work(&node)).await, take(&work(&node)).await);
    assert!(work(&other).cancel(cancelled.id()).await.unwrap().is_applied());
    assert_eq!(cancelled.complete_and_add(&0, items(["next"])).await.unwrap(), Settled::Stale);
    assert!(twice.complete(&0).await.unwrap().is_applied());
    assert!(!twice.complete_and_add(&0, items(["next"])).await.unwrap().is_applied());
    assert_eq!(counts(&work(&other)).await, [0, 0, 2, 0]);
}

async fn only_the_attempt_that_succeeds_adds_its_items(cx: Context) {
    let (node, mut handlers) = (cx.node("node").await, Handlers::new(&cx));
    let work = work(&node).retry(Retry::default().backoff(Duration::from_millis(1)));
    let runner = handlers.spawn(work.clone(), 4);
    add(&work, 1).await;
    let failing = handlers.next().await;
    failing.attempt.add_on_completion(items(["of-the-failure"])).unwrap();
    failing.end(Err(Failure::from("not yet")));

    let second = handlers.next().await;
    second.attempt.add_on_completion(items(["left"])).unwrap();
    refused(second.attempt.add_on_completion(items(["of-the-refusal", ""])), ErrorKind::InvalidInput);
    second.attempt.clone().add_on_completion(items(["right", "left"])).unwrap();
    handlers.assert_none_begins("an item begins before the completion").await;
    let late = second.attempt.clone();
    second.finish();
    for handler in handlers.take(2).await {
        assert!(["left", "right"].contains(&handler.attempt.id()), "{handler:?}");
        assert_eq!(result_of(&ended(&cx, &work, "i-00000").await), 0);
        handler.finish();
    }
    refused(late.add_on_completion(items(["late"])), ErrorKind::Closed);
    assert_eq!(drained(&cx, &work).await, [0, 0, 3, 0]);
    stop(runner).await;
}

async fn lost_requests_and_replies_neither_lose_nor_double_a_step(cx: Context) {
    use CommitFault::{LoseReply, LoseRequest, Pass};
    let (node, other) = (cx.node("node").await, cx.node("other").await);
    add(&work(&other), 1).await;
    // The taken id makes each completion a write, a read, and a second write.
    assert!(work(&other).add_all([Item::new("taken", 0).after(HOUR)]).await.unwrap()[0].is_new());
    for step in 0..6 {
        let claim = take(&work(&node)).await;
        let mut faults = vec![Pass; step % 3];
        faults.push(if step < 3 { LoseReply } else { LoseRequest });
        script_commits(&cx, "node", &faults).await;
        let settled = claim.complete_and_add(&0, items(["taken", &format!("step-{step}")])).await;
        assert_eq!(settled.unwrap(), Settled::Applied);
        assert_eq!(counts(&work(&other)).await, [2, 0, step as u64 + 1, 0]);
    }
}

async fn a_call_dropped_at_any_point_does_all_or_nothing(cx: Context) {
    let (slow, quick) = slow_and_quick(&cx).await;
    let (slow, quick) = (work(&slow), work(&quick));
    for polls in 0..8 {
        let (id, next) = (format!("e-{polls}"), format!("after-{polls}"));
        assert!(quick.add(&id, &0).await.unwrap().is_new());
        let claim = cx.within("the item is claimed", 10, slow.next(1)).await.unwrap().remove(0);
        // From the second round on, one id is taken.
        let items = [Item::new("shared", 0).after(HOUR), Item::new(&next, 0).after(HOUR)];
        drop(abandon_after(polls, claim.complete_and_add(&0, items)).await);
        drop(claim);
        cx.until("the claim ends", 10, async || counts(&quick).await[1] == 0).await;
        let is_done = matches!(seen(&quick, &id).await.status(), Status::Done(_));
        assert_eq!(is_done, quick.get(&next).await.unwrap().is_some(), "after {polls} polls");
        assert!(is_done || polls == 0, "the release has overtaken the completion");
        assert_eq!(quick.remove([id.as_str()]).await.unwrap(), [true]);
    }
}

async fn the_most_items_fit_and_more_are_refused(cx: Context) {
    const MOST: usize = WorkSet::<String>::NEXT_ITEMS;
    let node = cx.node("node").await;
    let work = node.work_set::<String>(NAME).unwrap();
    // Each item needs a list of its own.
    let next = |prefix: &str, count: usize, bytes: usize| {
        let item = |at| Item::new(format!("{prefix}-{at}"), "x".repeat(bytes - 2)).after(HOUR * (at + 1));
        Vec::from_iter((0..u32::try_from(count).unwrap()).map(item))
    };
    let bytes = WorkSet::<String>::NEXT_BYTES / MOST;
    let mut claims = Vec::new();
    for id in ["a", "b", "c"] {
        assert!(work.add(id, &String::new()).await.unwrap().is_new());
        claims.extend(cx.within("the item is claimed", 20, work.next(1)).await.unwrap());
    }
    refused(claims[0].complete_and_add(&0, next("a", MOST + 1, 2)).await, ErrorKind::TooLarge);
    refused(claims[0].complete_and_add(&0, next("a", MOST, bytes + 1)).await, ErrorKind::TooLarge);
    refused(claims[0].complete_and_add(&0, [Item::new("a", String::new())]).await, ErrorKind::InvalidInput);
    let all = claims.iter().map(|claim| claim.complete_and_add(&0, next(claim.id(), MOST, bytes)));
    assert!(join_all(all).await.into_iter().all(|settled| settled.unwrap().is_applied()));
    let stats = work.stats().await.unwrap();
    assert_eq!((stats.ready, stats.done), (3 * MOST as u64, 3));
}
