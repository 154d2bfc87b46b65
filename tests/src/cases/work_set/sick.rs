//! A worker on which every attempt fails, and a node whose workers crash.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use ha_core::Coordinator;
use ha_core::inspect::Cause;
use ha_core::steer::Answer;
use ha_core::work_set::{Failure, Retry};

use super::handlers::{Handler, Handlers, Runner};
use super::{NAME, add, counts, drained, has_problem, seen, work};
use crate::InTime;
use crate::cases::common::COLLECTIONS;
use crate::fixtures::{Context, HOUR};

crate::case::cases! {
    "work_set_sick";
    a_worker_that_fails_everything_gets_few_items_until_it_recovers { guarantee: "G399", needs: [COLLECTIONS] }
    workers_that_fail_alike_are_not_held_back { guarantee: "G399" }
    workers_that_all_fail_are_a_problem { guarantee: "G399", needs: [COLLECTIONS] }
    a_worker_stays_held_back_through_a_pause { guarantee: "G399", needs: [COLLECTIONS] }
    a_worker_stays_held_back_through_a_restart { guarantee: "G430", needs: [COLLECTIONS] }
    a_drained_worker_holds_no_other_back { guarantee: "G399", needs: [COLLECTIONS] }
    a_suspect_waits_for_a_node_that_has_not_crashed { guarantee: "G426" }
    the_only_node_gets_its_suspects_back { guarantee: "G426" }
    a_node_that_keeps_crashing_is_held_back_and_buries_nothing { guarantee: "G426", needs: [COLLECTIONS] }
    an_item_that_kills_every_node_becomes_a_dead_letter { guarantee: "G426" }
}

const ITEMS: u32 = 150;

#[derive(Default)]
struct Patient {
    attempts: AtomicU32,
    is_cured: AtomicBool,
}

/// Spawns a runner whose attempts fail until it is cured. Those items are not retried during a case.
fn spawn_sick(node: &Coordinator) -> (Arc<Patient>, Runner) {
    let work = work(node).retry(Retry::default().backoff(HOUR).backoff_max(HOUR));
    let patient = Arc::<Patient>::default();
    let handle = async |patient: Arc<Patient>, _| {
        patient.attempts.fetch_add(1, Ordering::Relaxed);
        // Where watches poll, the workers need two polls to agree that this one is held back.
        tokio::time::sleep(Duration::from_millis(100)).await;
        if patient.is_cured.load(Ordering::Relaxed) {
            Ok(())
        } else {
            Err(Failure::from("connection refused"))
        }
    };
    (Arc::clone(&patient), tokio::spawn(async move { work.run_with(2, patient, handle).await }))
}

async fn is_held_back(node: &Coordinator) -> bool {
    has_problem(node, Cause::HeldBack, "offers few items to sick").await
}

async fn a_worker_that_fails_everything_gets_few_items_until_it_recovers(cx: Context) {
    let healthy = cx.node("healthy").await;
    add(&work(&healthy), ITEMS).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&healthy), 1);
    let long_job = handlers.next().await;
    let sick = cx.node("sick").await;
    let (patient, _runner) = spawn_sick(&sick);
    cx.until("it is held back", 30, async || is_held_back(&healthy).await).await;
    let attempts = || patient.attempts.load(Ordering::Relaxed);
    let before = attempts();
    cx.until("it still gets some", 60, async || attempts() >= before + 3).await;
    assert!(attempts() < ITEMS / 2, "it has failed {} items", attempts());

    patient.is_cured.store(true, Ordering::Relaxed);
    let is_done = async || counts(&work(&healthy)).await[2] >= u64::from(ITEMS / 3);
    cx.until("it takes its share", 60, is_done).await;
    assert!(!is_held_back(&healthy).await);
    long_job.finish();
}

async fn workers_that_fail_alike_are_not_held_back(cx: Context) {
    let nodes = [cx.node("a").await, cx.node("b").await];
    let _runners = nodes.each_ref().map(|node| {
        let work = work(node).retry(Retry::default().max_failures(1));
        tokio::spawn(
            async move { work.run_with(4, (), async |(), _| Err::<(), _>(Failure::from("down"))).await },
        )
    });
    add(&work(&nodes[0]), ITEMS).await;
    assert_eq!(drained(&cx, &work(&nodes[0])).await, [0, 0, 0, ITEMS.into()]);
}

async fn workers_that_all_fail_are_a_problem(cx: Context) {
    let nodes = [cx.node("a").await, cx.node("b").await];
    let _runners = nodes.each_ref().map(spawn_sick);
    let report = async || nodes[0].inspect().backlog_with_problems(NAME).await.in_time();
    cx.until("both work", 30, async || report().await.found.is_some_and(|it| it.workers == 2)).await;
    add(&work(&nodes[0]), ITEMS).await;
    let is_reported = async || {
        let problems = report().await.problems;
        problems.iter().any(|it| it.cause == Cause::Retrying && it.message.contains("all of its workers"))
    };
    cx.until("it is a problem", 30, is_reported).await;
}

async fn a_worker_stays_held_back_through_a_pause(cx: Context) {
    let healthy = cx.node("healthy").await;
    add(&work(&healthy), ITEMS).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&healthy), 1);
    let _long_job = handlers.next().await;
    let sick = cx.node("sick").await;
    let _runner = spawn_sick(&sick);
    cx.until("it is held back", 30, async || is_held_back(&healthy).await).await;
    drop(sick.steer().pause(NAME).await.in_time());
    tokio::time::sleep(Duration::from_millis(500)).await;
    assert!(is_held_back(&healthy).await);
}

async fn a_worker_stays_held_back_through_a_restart(cx: Context) {
    let healthy = cx.node("healthy").await;
    add(&work(&healthy), ITEMS).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&healthy), 1);
    let _long_job = handlers.next().await;
    let sick = cx.node("sick").await;
    let (patient, _runner) = spawn_sick(&sick);
    cx.until("it is held back", 30, async || is_held_back(&healthy).await).await;
    let before = patient.attempts.load(Ordering::Relaxed);
    cx.until("it has had a trial", 30, async || patient.attempts.load(Ordering::Relaxed) > before).await;
    sick.shutdown(HOUR).await.in_time();

    // This process has no failure of its own.
    let sick = cx.node("sick").await;
    handlers.spawn(work(&sick), 1);
    cx.until("it is held back again", 30, async || is_held_back(&healthy).await).await;
}

async fn a_drained_worker_holds_no_other_back(cx: Context) {
    let healthy = cx.node("healthy").await;
    add(&work(&healthy), ITEMS).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&healthy), 1);
    let long_job = handlers.next().await;
    let sick = cx.node("sick").await;
    let (patient, _runner) = spawn_sick(&sick);
    cx.until("it is held back", 30, async || is_held_back(&healthy).await).await;
    let steering = sick.steer();
    let (answer, ()) = tokio::join!(steering.drain("healthy"), async {
        let has_tried_all = async || patient.attempts.load(Ordering::Relaxed) == ITEMS - 1;
        cx.until("it tries all other items", 30, has_tried_all).await;
        long_job.finish();
    });
    assert!(!matches!(answer.in_time(), Answer::Refused(_)));
}

/// Starts a process of `node`, which dies at its first item. Returns the id of that item.
async fn crash_once(cx: &Context, node: &str, retry: Retry) -> String {
    let (node, thread) = cx.dying_node(node).await;
    let claims = cx.within("it gets an item", 60, work(&node).retry(retry).next(1)).await.unwrap();
    let id = claims[0].id().to_owned();
    std::mem::forget(claims);
    thread.stop();
    id
}

async fn until_rescued(cx: &Context, node: &Coordinator, id: &str, deaths: u32) {
    let is_rescued = async || seen(&work(node), id).await.abandonments() == deaths;
    cx.until("the item is rescued", 20, is_rescued).await;
}

async fn a_suspect_waits_for_a_node_that_has_not_crashed(cx: Context) {
    let healthy = cx.node("healthy").await;
    add(&work(&healthy), 3).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&healthy), 1);
    let long_job = handlers.next().await;
    let suspect = crash_once(&cx, "sick", Retry::default().max_abandons(2)).await;
    until_rescued(&cx, &healthy, &suspect, 1).await;
    let restarted = cx.node("sick").await;
    let mut of_restarted = Handlers::new(&cx);
    of_restarted.spawn(work(&restarted), 3);
    let good = of_restarted.next().await;
    assert_eq!(good.attempt.id(), "i-00002");
    cx.not_within("it takes the suspect", Duration::from_secs(2), of_restarted.next()).await;
    long_job.finish();
    assert_eq!(handlers.next().await.attempt.id(), suspect);
}

async fn the_only_node_gets_its_suspects_back(cx: Context) {
    add(&work(&cx.node("producer").await), 1).await;
    for _ in 0..2 {
        assert_eq!(crash_once(&cx, "sick", Retry::default().max_abandons(2)).await, "i-00000");
    }
}

async fn a_node_that_keeps_crashing_is_held_back_and_buries_nothing(cx: Context) {
    let healthy = cx.node("healthy").await;
    add(&work(&healthy), 8).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&healthy), 1);
    let long_job = handlers.next().await;
    for _ in 0..3 {
        let id = crash_once(&cx, "sick", Retry::default().max_abandons(2)).await;
        until_rescued(&cx, &healthy, &id, 1).await;
    }
    let restarted = cx.node("sick").await;
    let mut of_restarted = Handlers::new(&cx);
    of_restarted.spawn(work(&restarted), 4);
    let is_reported =
        async || has_problem(&healthy, Cause::HeldBack, "sick, where workers keep crashing").await;
    cx.until("it is held back", 30, is_reported).await;
    of_restarted.next().await.finish();
    let rest = of_restarted.take(3).await;
    assert!(rest.iter().all(|it| it.attempt.abandonments() == 0));
    rest.into_iter().chain([long_job]).for_each(Handler::finish);
    for _ in 0..3 {
        handlers.next().await.finish();
    }
    assert_eq!(drained(&cx, &work(&healthy)).await, [0, 0, 8, 0]);
    cx.until("it is no longer held back", 30, async || !is_held_back(&healthy).await).await;
}

async fn an_item_that_kills_every_node_becomes_a_dead_letter(cx: Context) {
    let observer = cx.node("observer").await;
    add(&work(&observer), 1).await;
    for node in ["a", "b", "a"] {
        crash_once(&cx, node, Retry::default().max_abandons(3)).await;
    }
    let handlers = Handlers::new(&cx);
    handlers.spawn(work(&observer), 1);
    assert_eq!(drained(&cx, &work(&observer)).await, [0, 0, 0, 1]);
}
