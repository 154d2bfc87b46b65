//! How a busy runner saves requests: it settles and claims at once, and it can prefetch.

use std::time::Duration;

use ha_core::ErrorKind;
use ha_core::work_set::{Failure, Retry};
use tokio::sync::watch;

use super::handlers::Handlers;
use super::{add, beside, counts, drained, seen, work};
use crate::cases::common::{COMMITS, CUT, counted_node, panic_quietly, script_commits};
use crate::faults::{CommitFault, Fault};
use crate::fixtures::{Context, HOUR, name};
use crate::verbs::refused;

crate::case::cases! {
    "work_set_batching";
    a_result_and_the_next_claim_share_a_request { guarantee: "G334" }
    the_counts_stay_exact_if_such_requests_are_lost { guarantee: "G334", needs: [COMMITS] }
    prefetched_items_wait_for_a_handler_and_a_shutdown_gives_them_back { guarantee: "G335" }
    a_runner_refills_once_half_of_its_prefetch_has_begun { guarantee: "G335" }
    a_refill_that_arrives_while_the_last_handler_runs_is_used { guarantee: "G335", needs: [CUT] }
    the_item_of_a_dead_worker_does_not_starve_behind_refills { guarantee: "G335" }
    a_handler_that_panics_or_calls_back_in_a_shutdown_harms_no_prefetched_item { guarantee: "G335" }
    a_runner_does_not_prefetch_where_each_claim_has_to_count { guarantee: "G335" }
    a_death_counts_against_a_prefetched_item_only_from_its_next_attempt_on { guarantee: "G335" }
    the_items_that_a_dead_worker_had_prefetched_run_side_by_side { guarantee: "G335" }
    a_stream_prefetches_too { guarantee: "G335" }
}

async fn a_result_and_the_next_claim_share_a_request(cx: Context) {
    let ((node, requests), producer) = (counted_node(&cx, "node").await, cx.node("producer").await);
    let capabilities = node.capabilities();
    let most = if capabilities.takes && capabilities.settles_with_takes { 1 } else { 3 };
    add(&work(&producer), 4).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node), 1);
    // The first completion also looks for expired items.
    handlers.next().await.finish();
    let second = handlers.next().await;
    let before = cx.settled("the worker is idle", || requests.commits()).await;
    second.finish();
    let third = handlers.next().await;
    assert!(requests.commits() - before <= most, "it took {} requests", requests.commits() - before);
    cx.until("the counts are stored", 20, async || counts(&work(&producer)).await == [1, 1, 2, 0]).await;
    third.end(Err(Failure::retry_after(HOUR, "later")));
    // The take beside this result finds nothing.
    handlers.next().await.finish();
    cx.until("the counts are stored", 20, async || counts(&work(&producer)).await == [1, 0, 3, 0]).await;
}

async fn the_counts_stay_exact_if_such_requests_are_lost(cx: Context) {
    let (node, producer) = (cx.node("node").await, cx.node("producer").await);
    add(&work(&producer), 3).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node), 1);
    for fault in [CommitFault::LoseReply, CommitFault::LoseRequest, CommitFault::LoseReply] {
        let handler = handlers.next().await;
        assert_eq!(handler.attempt.number(), 1);
        script_commits(&cx, "node", &[fault]).await;
        handler.finish();
    }
    assert_eq!(drained(&cx, &work(&producer)).await, [0, 0, 3, 0]);
    assert!(work(&producer).add("last", &7).await.unwrap().is_new());
    handlers.next().await.finish();
    assert_eq!(drained(&cx, &work(&producer)).await, [0, 0, 4, 0]);
}

async fn prefetched_items_wait_for_a_handler_and_a_shutdown_gives_them_back(cx: Context) {
    let (node, producer) = (cx.node("node").await, cx.node("producer").await);
    add(&work(&producer), 9).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node).prefetch(4), 2);
    let mut running = handlers.take(2).await;
    handlers.assert_none_begins("a third handler").await;
    assert_eq!(counts(&work(&producer)).await, [3, 6, 0, 0]);
    running.remove(0).finish();
    running.push(handlers.next().await);
    let shutdown = tokio::spawn(async move { node.shutdown(HOUR).await });
    cx.until("the waiting items are back", 20, async || counts(&work(&producer)).await == [6, 2, 1, 0]).await;
    running.into_iter().for_each(|handler| handler.finish());
    cx.within("the shutdown ends", 20, shutdown).await.unwrap().unwrap();
    assert_eq!(counts(&work(&producer)).await, [6, 0, 3, 0]);
    let attempts = work(&producer).claim(9).await.unwrap().into_iter().map(|claim| claim.attempt());
    assert_eq!(attempts.max(), Some(1), "a claim that no handler has seen is no attempt");
}

async fn a_runner_refills_once_half_of_its_prefetch_has_begun(cx: Context) {
    let (node, producer) = (cx.node("node").await, cx.node("producer").await);
    let watched = work(&producer);
    add(&watched, 9).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node).prefetch(4), 1);
    handlers.next().await.finish();
    handlers.next().await.finish();
    let third = handlers.next().await;
    cx.until("the prefetch is full again", 20, async || counts(&watched).await == [2, 5, 2, 0]).await;
    // Under a limit a refill gets nothing, and must not stand in the way of the next claim.
    watched.set_max_running(Some(9)).await.unwrap();
    third.finish();
    for _ in 0..6 {
        handlers.next().await.finish();
    }
    assert_eq!(drained(&cx, &watched).await, [0, 0, 9, 0]);
}

async fn a_refill_that_arrives_while_the_last_handler_runs_is_used(cx: Context) {
    let (node, producer) = (cx.node("node").await, cx.node("producer").await);
    let watched = work(&producer);
    add(&watched, 5).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node).prefetch(2), 1);
    let first = handlers.next().await;
    // The runner uses its prefetch up while the refill waits.
    cx.inject(Fault::Cut(name("node"))).await;
    first.finish();
    handlers.next().await.finish();
    let third = handlers.next().await;
    cx.inject(Fault::Heal(name("node"))).await;
    cx.until("two results are stored", 20, async || counts(&watched).await[2] == 2).await;
    handlers.assert_none_begins("a second handler at once").await;
    third.finish();
    for _ in 0..2 {
        handlers.next().await.finish();
    }
    assert_eq!(drained(&cx, &watched).await, [0, 0, 5, 0]);
}

async fn the_item_of_a_dead_worker_does_not_starve_behind_refills(cx: Context) {
    let (node, (dying, thread)) = (cx.node("node").await, cx.dying_node("dying").await);
    assert!(work(&node).add("suspect", &0).await.unwrap().is_new());
    // A dead process gives nothing back. One of two allowed deaths makes the item a suspect.
    std::mem::forget(work(&dying).retry(Retry::default().max_abandons(2)).next(1).await.unwrap());
    let (own, has_run) = (&work(&node).prefetch(16), &watch::Sender::new(false));
    add(own, 40).await;
    thread.stop();
    // Each handler adds an item, so the backlog never ends.
    let runner = own.run_with(1, (), |(), attempt| async move {
        has_run.send_modify(|has_run| *has_run |= attempt.id() == "suspect");
        tokio::time::sleep(Duration::from_millis(10)).await;
        Ok(own.add(&format!("after-{}-{}", attempt.token(), attempt.item()), attempt.item()).await?.is_new())
    });
    beside(runner, cx.until("the suspect runs", 40, async || *has_run.borrow())).await;
}

async fn a_handler_that_panics_or_calls_back_in_a_shutdown_harms_no_prefetched_item(cx: Context) {
    let (node, producer) = (cx.node("node").await, cx.node("producer").await);
    let (own, watched) = (&work(&node).retry(Retry::default().max_failures(1)).prefetch(4), work(&producer));
    add(&watched, 5).await;
    let (begun, may_end) = (&watch::Sender::new(Vec::new()), &watch::Sender::new(false));
    let runner = own.run_with(1, (), |(), attempt| async move {
        begun.send_modify(|ids| ids.push(attempt.id().to_owned()));
        if begun.borrow().len() == 1 {
            panic_quietly();
        }
        may_end.subscribe().wait_for(|may_end| *may_end).await?;
        Ok(own.add("next", &9).await?.is_new())
    });
    let give_back = async {
        cx.until("the others are back", 20, async || counts(&watched).await == [3, 1, 0, 1]).await;
        may_end.send_replace(true);
    };
    let stop = async {
        cx.until("the second handler begins", 20, async || begun.borrow().len() == 2).await;
        tokio::join!(node.shutdown(HOUR), give_back).0
    };
    cx.within("the shutdown ends", 60, async { tokio::try_join!(runner, stop) }).await.unwrap();
    assert_eq!(counts(&watched).await, [4, 0, 1, 1]);
    let begun = begun.borrow().clone();
    for id in (0..5).map(|at| format!("i-{at:05}")) {
        assert_eq!(seen(&watched, &id).await.failures(), u32::from(id == begun[0]), "{id}");
    }
}

async fn a_runner_does_not_prefetch_where_each_claim_has_to_count(cx: Context) {
    let (node, producer) = (cx.node("node").await, cx.node("producer").await);
    add(&work(&producer), 9).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node).retry(Retry::default().max_abandons(1)).prefetch(4), 1);
    let _first = handlers.next().await;
    assert_eq!(counts(&work(&producer)).await, [8, 1, 0, 0]);
    work(&producer).set_max_running(Some(6)).await.unwrap();
    let limited = cx.node("limited").await;
    handlers.spawn(work(&limited).prefetch(4), 2);
    let _others = handlers.take(2).await;
    assert_eq!(counts(&work(&producer)).await, [6, 3, 0, 0]);
}

async fn a_stream_prefetches_too(cx: Context) {
    let node = cx.node("node").await;
    let work = work(&node).prefetch(4);
    add(&work, 9).await;
    let mut claims = work.stream(1);
    let first = claims.next().await.unwrap();
    assert_eq!(counts(&work).await, [4, 5, 0, 0]);
    drop(claims);
    cx.until("the others are back", 20, async || counts(&work).await == [8, 1, 0, 0]).await;
    assert!(first.complete(&()).await.unwrap().is_applied());
    assert!(work.claim(9).await.unwrap().iter().all(|claim| claim.attempt() == 1));

    let mut claims = work.stream(2);
    let _running = claims.next().await.unwrap();
    let shutdown = tokio::spawn(async move { node.shutdown(HOUR).await });
    cx.until("the shutdown begins", 20, async || work.claim(1).await.is_err()).await;
    refused(claims.next().await, ErrorKind::Closed);
    shutdown.abort();
}

async fn the_items_that_a_dead_worker_had_prefetched_run_side_by_side(cx: Context) {
    let (node, (dying, thread)) = (cx.node("node").await, cx.dying_node("dying").await);
    add(&work(&node), 9).await;
    let mut claims = work(&dying).prefetch(8).stream(1);
    // A dead process gives nothing back.
    std::mem::forget((claims.next().await.unwrap(), claims));
    thread.stop();
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node).prefetch(8), 9);
    assert!(handlers.take(9).await.iter().all(|handler| handler.attempt.number() == 1));
}

async fn a_death_counts_against_a_prefetched_item_only_from_its_next_attempt_on(cx: Context) {
    let producer = cx.node("producer").await;
    add(&work(&producer), 3).await;
    let mut killer = String::new();
    for name in ["first", "second"] {
        let ((dying, thread), begun) = (cx.dying_node(name).await, watch::Sender::new(None));
        let doomed = work(&dying).prefetch(9);
        let mut runner = Box::pin(doomed.run_with(1, (), |(), attempt| {
            begun.send_replace(Some((attempt.id().to_owned(), attempt.number())));
            std::future::pending::<Result<(), Failure>>()
        }));
        beside(&mut runner, cx.until("a handler begins", 20, async || begun.borrow().is_some())).await;
        // A dead process gives nothing back.
        std::mem::forget(runner);
        let (id, number) = begun.send_replace(None).unwrap();
        assert_eq!(number, 1, "at the {name} worker");
        killer = id;
        thread.stop();
    }
    let survivor = work(&producer);
    beside(survivor.run_with(1, (), |(), _| async { Ok(()) }), async {
        assert_eq!(drained(&cx, &survivor).await, [0, 0, 3, 0]);
    })
    .await;
    for id in ["i-00000", "i-00001", "i-00002"] {
        let (item, deaths) = (seen(&survivor, id).await, u32::from(id == killer));
        assert_eq!((item.attempts(), item.abandonments()), (1 + deaths, deaths), "{id}");
    }
}
