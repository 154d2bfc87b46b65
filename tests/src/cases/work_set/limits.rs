//! The stored limits of a work-set hold for all workers together.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use ha_core::ErrorKind;
use ha_core::rate::Rate;
use ha_core::spi::{Naming, Txn};
use ha_core::work_set::{Failure, Retry, Settings};

use super::handlers::Handlers;
use super::{add, counts, drained, part, work};
use crate::cases::common::{
    CLOCK, COMMITS, RECONCILIATION, assert_rate_kept, counted_node, outlast, script_commits,
};
use crate::faults::{CommitFault, Fault};
use crate::fixtures::{Context, DAY, HOUR, Stopwatch, WallClock, name};
use crate::verbs::{Verbs, refused};

crate::case::cases! {
    "work_set_limits";
    all_workers_together_run_no_more_items_than_the_limit { guarantee: "G251" }
    room_comes_back_with_a_cancellation_and_with_the_items_of_a_dead_worker { guarantee: "G251" }
    the_limit_holds_beside_more_than_a_thousand_producers { guarantee: "G251" }
    the_limit_holds_after_a_rollback_of_a_cancellation { guarantee: "G251", needs: [RECONCILIATION] }
    attempts_keep_the_rate_though_wall_clocks_jump { guarantee: "G252" }
    late_and_lost_answers_keep_both_limits { guarantee: "G252", needs: [COMMITS] }
    a_new_worker_claims_at_once_after_an_idle_span { guarantee: "G332", needs: [CLOCK] }
    running_workers_follow_each_change_and_wait_without_requests { guarantee: "G253" }
    a_limit_holds_for_the_next_claim_by_hand { guarantee: "G253" }
    a_limit_of_zero_is_refused_and_unreadable_limits_stop_the_workers { guarantee: "G253" }
}

async fn all_workers_together_run_no_more_items_than_the_limit(cx: Context) {
    let nodes = [cx.node("a").await, cx.node("b").await, cx.node("c").await];
    let producer = work(&nodes[0]);
    producer.set_max_running(Some(3)).await.unwrap();
    let (running, most) = (Arc::new(AtomicU32::new(0)), Arc::new(AtomicU32::new(0)));
    for node in &nodes {
        let (work, running, most) = (work(node), Arc::clone(&running), Arc::clone(&most));
        tokio::spawn(async move {
            let handler = |(), _| async {
                most.fetch_max(running.fetch_add(1, Ordering::SeqCst) + 1, Ordering::SeqCst);
                // The first handlers wait until the whole limit is in use.
                while most.load(Ordering::SeqCst) < 3 {
                    tokio::time::sleep(Duration::from_millis(5)).await;
                }
                tokio::time::sleep(Duration::from_millis(20)).await;
                Ok(running.fetch_sub(1, Ordering::SeqCst))
            };
            work.run_with(2, (), handler).await
        });
    }
    add(&producer, 18).await;
    assert_eq!(drained(&cx, &producer).await, [0, 0, 18, 0]);
    assert_eq!(most.load(Ordering::SeqCst), 3);
}

async fn room_comes_back_with_a_cancellation_and_with_the_items_of_a_dead_worker(cx: Context) {
    let node = cx.node("node").await;
    let successor = work(&node);
    let (dying, thread) = cx.dying_node("dying").await;
    successor.set_max_running(Some(2)).await.unwrap();
    add(&successor, 4).await;
    let held = work(&dying).claim(4).await.unwrap();
    assert_eq!(held.len(), 2);
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(successor.clone(), 4);
    handlers.assert_none_begins("a third item").await;
    assert!(successor.cancel(held[0].id()).await.unwrap().is_applied());
    let first = handlers.next().await;
    thread.stop();
    let second = handlers.next().await;
    assert!(!held[1].is_valid(), "the claim of the dead worker must count until it has ended");
    handlers.assert_none_begins("a third item").await;
    first.finish();
    second.finish();
    handlers.next().await.finish();
    assert_eq!(drained(&cx, &successor).await, [0, 0, 4, 0]);
    std::mem::forget(held);
}

async fn the_limit_holds_after_a_rollback_of_a_cancellation(cx: Context) {
    let node = cx.mortal_node("node").await;
    let work = work(&node);
    work.set_max_running(Some(1)).await.unwrap();
    add(&work, 2).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work.clone(), 2);
    let mut cancelled = handlers.next().await;
    cx.inject(Fault::Record).await;
    assert!(work.cancel(cancelled.attempt.id()).await.unwrap().is_applied());
    cancelled.dropped(&cx).await;
    let mut forgotten = handlers.next().await;
    // The rollback restores the first claim, which has no handler, and loses the second.
    cx.inject(Fault::Forget(cx.ttl())).await;
    forgotten.dropped(&cx).await;
    let first = handlers.next().await;
    handlers.assert_none_begins("a second item").await;
    first.finish();
    handlers.next().await.finish();
    assert_eq!(drained(&cx, &work).await, [0, 0, 2, 0]);
}

async fn attempts_keep_the_rate_though_wall_clocks_jump(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let (steady, jumping) = (cx.node("steady").await, clock.node(&cx, "jumping").await);
    let rate = Rate::new(3, Duration::from_millis(200)).unwrap();
    work(&steady).set_rate_limit(Some(rate)).await.unwrap();
    add(&work(&steady), 5).await;
    let (mut handlers, since, mut times) = (Handlers::new(&cx), Stopwatch::start(), Vec::new());
    for node in [&steady, &jumping] {
        handlers.spawn(work(node).retry(Retry::default().backoff(Duration::ZERO)), 2);
    }
    // Each item fails once.
    while times.len() < 10 {
        let handler = handlers.next().await;
        times.push(since.elapsed());
        clock.advance(DAY);
        let result = if handler.attempt.failures() == 0 { Err(Failure::from("once")) } else { Ok(0) };
        handler.end(result);
    }
    assert_rate_kept(&times, rate);
    assert_eq!(drained(&cx, &work(&steady)).await, [0, 0, 5, 0]);
}

async fn late_and_lost_answers_keep_both_limits(cx: Context) {
    let (node, other) = (cx.node("node").await, cx.node("other").await);
    let producer = work(&other);
    let rate = Rate::new(2, Duration::from_millis(200)).unwrap();
    producer.set_rate_limit(Some(rate)).await.unwrap();
    producer.set_max_running(Some(1)).await.unwrap();
    add(&producer, 5).await;
    let (mut handlers, since, mut times) = (Handlers::new(&cx), Stopwatch::start(), Vec::new());
    handlers.spawn(work(&node), 5);
    // The faults meet a completion, a search and a claim. The delay is longer than the grace.
    let (late, lost) = (CommitFault::Delay(Duration::from_millis(300)), CommitFault::LoseReply);
    for faults in [&[late; 3][..], &[], &[lost; 3], &[], &[]] {
        let handler = handlers.next().await;
        times.push(since.elapsed());
        assert_eq!(producer.stats().await.unwrap().claimed, 1);
        script_commits(&cx, "node", faults).await;
        handler.finish();
    }
    assert_rate_kept(&times, rate);
    assert_eq!(drained(&cx, &producer).await, [0, 0, 5, 0]);
}

async fn a_new_worker_claims_at_once_after_an_idle_span(cx: Context) {
    let (old, rate) = (cx.node("old").await, Rate::new(2, Duration::from_millis(200)).unwrap());
    work(&old).set_rate_limit(Some(rate)).await.unwrap();
    add(&work(&old), 5).await;
    let since = Stopwatch::start();
    let claims = cx.within("the first items are claimed", 20, work(&old).next(5)).await.unwrap();
    let took = since.elapsed();
    assert_eq!(claims.len(), 2);
    drop(claims);
    old.shutdown(cx.ttl() * 20).await.unwrap();
    outlast(&cx, rate.span(), took).await;

    let new = cx.node("new").await;
    let worker = work(&new);
    let claims = worker.claim(5).await.unwrap();
    assert_eq!(claims.len(), 2, "claims count after their span");
    // The clock does not make the new claims older than they are.
    worker.set_rate_limit(Some(Rate::new(2, HOUR).unwrap())).await.unwrap();
    assert!(work(&cx.node("third").await).claim(5).await.unwrap().is_empty());
}

async fn running_workers_follow_each_change_and_wait_without_requests(cx: Context) {
    let ((node, requests), other) = (counted_node(&cx, "node").await, cx.node("other").await);
    let admin = work(&other);
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node), 9);
    assert!(admin.add("before", &0).await.unwrap().is_new());
    let before = handlers.next().await;
    let mut assert_begin = async |count, what| {
        handlers.take(count).await;
        // On a busy machine, the last request of the worker can come late.
        cx.until("the worker sends no requests", 20, async || {
            let before = requests.others();
            handlers.assert_none_begins(what).await;
            handlers.assert_none_begins(what).await;
            requests.others() == before
        })
        .await;
    };
    admin.set_max_running(Some(2)).await.unwrap();
    add(&admin, 7).await;
    assert_begin(1, "a third item").await;
    admin.set_rate_limit(Some(Rate::new(2, HOUR).unwrap())).await.unwrap();
    admin.set_max_running(None).await.unwrap();
    assert_begin(2, "a third item in the hour").await;
    assert_eq!(counts(&admin).await, [4, 4, 0, 0]);
    admin.set_rate_limit(None).await.unwrap();
    handlers.take(4).await;
    before.finish();
}

async fn a_limit_holds_for_the_next_claim_by_hand(cx: Context) {
    let (a, b) = (cx.node("a").await, cx.node("b").await);
    let (worker, admin) = (work(&a), work(&b));
    add(&admin, 9).await;
    let mut held = worker.claim(2).await.unwrap();
    // The limit is below the number of items that run, and they keep running.
    admin.set_max_running(Some(1)).await.unwrap();
    assert!(worker.claim(9).await.unwrap().is_empty());
    assert!(held.iter().all(|claim| claim.is_valid()));
    for most in 3..6 {
        admin.set_max_running(None).await.unwrap();
        admin.set_max_running(Some(most)).await.unwrap();
        held.extend(cx.within("the worker gets an item", 20, worker.next(9)).await.unwrap());
        assert_eq!(held.len(), most as usize);
    }
}

async fn a_limit_of_zero_is_refused_and_unreadable_limits_stop_the_workers(cx: Context) {
    let (node, operator) = (cx.node("node").await, cx.operator().await);
    let (worker, observing) = (work(&node), work(&operator));
    worker.set_max_running(Some(5)).await.unwrap();
    let stored = part(&cx, "control").await;
    let error = refused(worker.set_max_running(Some(0)).await, ErrorKind::InvalidInput);
    assert!(error.to_string().contains("at least 1"), "{error}");
    refused(observing.set_max_running(None).await, ErrorKind::Unsupported);
    worker.set_max_running(Some(5)).await.unwrap();
    assert_eq!(part(&cx, "control").await, stored, "only a change may write the settings");
    assert_eq!(observing.settings().await.unwrap().max_running, Some(5));

    cx.session().await.apply(Txn::new().update(stored[0].stamp().clone(), "five")).await;
    add(&worker, 1).await;
    assert!(worker.claim(1).await.unwrap().is_empty());
    refused(worker.settings().await, ErrorKind::Corrupt);
    worker.set_max_running(None).await.unwrap();
    assert_eq!(worker.settings().await.unwrap(), Settings::default());
    let claims = cx.within("the worker gets the item", 20, worker.next(1)).await.unwrap();
    assert_eq!(claims[0].attempt(), 1);
}

async fn the_limit_holds_beside_more_than_a_thousand_producers(cx: Context) {
    let node = cx.node("a").await;
    work(&node).set_max_running(Some(2)).await.unwrap();
    add(&work(&node), 3).await;
    let worker = part(&cx, "worker").await.remove(0);
    let tally = part(&cx, "tally").await.remove(0);
    // The entries of processes that have added an item, which has been removed since.
    let producers = cx.session().await;
    for batch in 0..21 {
        let create = |number: u32| {
            let producer = name(&format!("{}-{batch:x}{number:02x}", producers.id()));
            let entry = worker.key().collection().key(producer.clone());
            let txn = Txn::new().create_owned(entry, worker.value().clone(), Naming::Unique);
            let zeros = vec![tally.value()[0], 0, 0, 0, 0];
            producers.apply(txn.create(tally.key().collection().key(producer), zeros))
        };
        futures_util::future::join_all((0..50).map(create)).await;
    }
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node), 3);
    let running = handlers.take(2).await;
    handlers.assert_none_begins("a third item").await;
    running.into_iter().for_each(|handler| handler.finish());
    handlers.next().await.finish();
}
