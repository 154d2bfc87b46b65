//! Work-sets with a backlog: no item starves, and a poison item buries no other item.

use std::collections::BTreeSet;
use std::future::poll_fn;
use std::pin::pin;
use std::time::{Duration, SystemTime};

use futures_core::Stream;
use ha_core::work_set::{Claim, Item, Retry, Status, WorkSet};

use super::{add, ids, part, take, work};
use crate::fixtures::{Context, HOUR, WallClock};

crate::case::cases! {
    "work_set_order";
    a_retry_and_a_delayed_item_come_before_younger_ones { guarantee: "G192" }
    an_urgent_item_comes_first_among_hundreds_that_are_due { guarantee: "G192" }
    workers_that_sort_one_backlog_at_once_claim_each_item_once { guarantee: "G192" }
    an_urgent_item_overtakes_what_a_worker_has_seen_before { guarantee: "G192" }
    a_start_in_the_past_overtakes_nothing { guarantee: "G192" }
    the_share_of_a_worker_that_claims_no_more_is_not_left_lying { guarantee: "G192" }
    an_item_that_kills_its_workers_takes_no_other_with_it { guarantee: "G208" }
    suspects_that_wait_keep_no_other_item_out { guarantee: "G208" }
    a_lost_claim_frees_its_place_in_a_stream { guarantee: "G200" }
}

const MILLI: Duration = Duration::from_millis(1);

async fn complete(claim: Claim<u32>) -> String {
    assert!(claim.complete(&()).await.unwrap().is_applied());
    claim.id().to_owned()
}

/// Items that are due one after the other, so that each gets a list of its own.
fn delayed(count: u32, priority: fn(u32) -> i8) -> impl Iterator<Item = Item<u32>> {
    (0..count)
        .map(move |at| Item::new(format!("due-{at}"), at).priority(priority(at)).after(MILLI * (at + 1)))
}

async fn a_retry_and_a_delayed_item_come_before_younger_ones(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let node = clock.node(&cx, "node").await;
    let work = work(&node);
    assert!(work.add("retry", &0).await.unwrap().is_new());
    assert!(take(&work).await.fail("once").await.unwrap().is_applied());
    work.add_all([Item::new("delayed", 0).after(HOUR / 2)]).await.unwrap();
    clock.advance(HOUR);
    add(&work, 20).await;
    assert_eq!([complete(take(&work).await).await, complete(take(&work).await).await], ["retry", "delayed"]);
}

async fn an_urgent_item_comes_first_among_hundreds_that_are_due(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let (producer, worker) = (clock.node(&cx, "producer").await, clock.node(&cx, "worker").await);
    work(&producer).add_all(delayed(201, |at| if at == 200 { 100 } else { 0 })).await.unwrap();
    clock.advance(HOUR);
    let work = work(&worker);
    assert_eq!(complete(take(&work).await).await, "due-200");
    assert_eq!(complete(take(&work).await).await, "due-0");
    assert!(part(&cx, "ready").await.is_empty(), "lists that are in order must not be moved");
}

async fn workers_that_sort_one_backlog_at_once_claim_each_item_once(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let (a, b) = (clock.node(&cx, "a").await, clock.node(&cx, "b").await);
    work(&a).add_all(delayed(150, |at| (at % 3) as i8)).await.unwrap();
    clock.advance(HOUR);
    let drain = async |work: WorkSet<u32>| {
        let mut done = Vec::new();
        while work.stats().await.unwrap().ready > 0 {
            let claims = work.claim(10).await.unwrap();
            work.complete_all(claims.iter().map(|claim| (claim, ()))).await;
            done.extend(claims.iter().map(|claim| *claim.item()));
        }
        done
    };
    let (one, two) = tokio::join!(drain(work(&a)), drain(work(&b)));
    assert!([&one, &two].iter().any(|done| done.first().is_some_and(|at| at % 3 == 2)), "{one:?} {two:?}");
    let mut done = [one, two].concat();
    done.sort_unstable();
    assert_eq!(done, Vec::from_iter(0..150));
    assert_eq!(work(&a).stats().await.unwrap().done, 150);
}

async fn an_urgent_item_overtakes_what_a_worker_has_seen_before(cx: Context) {
    let (producer, worker) = (cx.node("producer").await, cx.node("worker").await);
    let (adding, work) = (work(&producer), work(&worker));
    for at in 0..4 {
        assert!(adding.add(&format!("plain-{at}"), &at).await.unwrap().is_new());
    }
    complete(take(&work).await).await;
    adding.add_all([Item::new("urgent", 9).priority(1)]).await.unwrap();
    assert_eq!(take(&work).await.id(), "urgent");
}

async fn a_start_in_the_past_overtakes_nothing(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let node = clock.node(&cx, "node").await;
    let work = work(&node);
    assert!(work.add("first", &0).await.unwrap().is_new());
    clock.advance(MILLI);
    work.add_all([Item::new("second", 0).not_before(SystemTime::UNIX_EPOCH + HOUR)]).await.unwrap();
    assert_eq!([complete(take(&work).await).await, complete(take(&work).await).await], ["first", "second"]);
}

async fn the_share_of_a_worker_that_claims_no_more_is_not_left_lying(cx: Context) {
    let (a, b) = (cx.node("a").await, cx.node("b").await);
    let workers = [work(&a), work(&b)];
    for work in &workers {
        assert!(work.claim(1).await.unwrap().is_empty());
    }
    // Both workers take a turn, because a worker's position among the workers decides where it
    // begins.
    for (round, work) in workers.iter().enumerate() {
        let mut old: BTreeSet<String> = (0..12).map(|at| format!("old-{round}-{at}")).collect();
        for id in &old {
            work.add_all([Item::new(id, 0).priority(round as i8)]).await.unwrap();
        }
        for at in 0.. {
            assert!(at < 120, "{old:?} are starving");
            work.add_all([Item::new(format!("young-{round}-{at}"), 0).priority(round as i8)]).await.unwrap();
            old.remove(&complete(take(work).await).await);
            if old.is_empty() {
                break;
            }
        }
    }
}

async fn an_item_that_kills_its_workers_takes_no_other_with_it(cx: Context) {
    let producer = cx.node("producer").await;
    let all = work(&producer);
    add(&all, 6).await;
    // A process that dies drops nothing, so the case keeps its node and its claims.
    let mut dead_workers = Vec::new();
    for life in 0..2 {
        let (node, thread) = cx.dying_node(&format!("worker-{life}")).await;
        let work = work(&node).retry(Retry::default().max_abandons(2));
        loop {
            let claims = cx.within("items are claimed", 20, work.next(10)).await.unwrap();
            if claims.iter().any(|claim| *claim.item() == 3) {
                thread.stop();
                dead_workers.push((node, claims));
                break;
            }
            work.complete_all(claims.iter().map(|claim| (claim, ()))).await;
        }
    }
    let rest = async {
        loop {
            complete(all.next(1).await.unwrap().remove(0)).await;
        }
    };
    let stats = tokio::select! {
        stats = cx.within("all items end", 20, all.wait_drained()) => stats.unwrap(),
        never = rest => never,
    };
    assert_eq!((stats.done, stats.dead), (5, 1));
    assert!(matches!(all.get("i-00003").await.unwrap().unwrap().status(), Status::Dead(_)));
}

async fn suspects_that_wait_keep_no_other_item_out(cx: Context) {
    let ((doomed, thread), node) = (cx.dying_node("doomed").await, cx.node("node").await);
    let (dying, work) = (work(&doomed).retry(Retry::default().max_abandons(2)), work(&node));
    add(&work, 12).await;
    let mut held = Vec::new();
    for _ in 0..12 {
        held.push(take(&dying).await);
    }
    thread.stop();
    let first = cx.within("a suspect item is claimed", 20, work.next(12)).await.unwrap();
    assert_eq!(first.len(), 1);
    cx.until("all items are ready again", 20, async || work.stats().await.unwrap().ready == 11).await;
    assert!(work.claim(12).await.unwrap().is_empty(), "a worker must hold one suspect at a time");
    assert!(work.add("fresh", &0).await.unwrap().is_new());
    assert_eq!(ids(&work.claim(1).await.unwrap()), ["fresh"]);
    assert!(work.remove(["fresh"]).await.unwrap()[0]);
    let (next, _) =
        tokio::join!(cx.within("the next suspect comes", 20, work.next(12)), first[0].complete(&()));
    assert_eq!(next.unwrap().len(), 1);
}

async fn a_lost_claim_frees_its_place_in_a_stream(cx: Context) {
    let node = cx.node("node").await;
    let work = work(&node).retry(Retry::default().max_abandons(1)).deadline(MILLI * 50);
    add(&work, 2).await;
    let mut claims = pin!(work.stream(1).into_stream());
    let hanging = poll_fn(|task| claims.as_mut().poll_next(task)).await.unwrap().unwrap();
    let next = poll_fn(|task| claims.as_mut().poll_next(task));
    let next = cx.within("the next item comes", 20, next).await.unwrap().unwrap();
    assert!(!hanging.is_valid() && next.id() != hanging.id());
}
