//! Dead letters end with their retention, and a work-set with its deletion.

use std::pin::{Pin, pin};
use std::task::Poll;
use std::time::Duration;

use ha_core::rate::Rate;
use ha_core::spi::{Collection, Naming, Txn};
use ha_core::steer::Answer;
use ha_core::work_set::{Failure, Item, Settings, Status, WorkSet};
use ha_core::{Error, ErrorKind};
use tokio::task::JoinSet;

use super::handlers::{Handlers, stop};
use super::{NAME, add, counts, drained, ended, ids, part, seen, take, work};
use crate::cases::common::{COLLECTIONS, COMMITS, SLOW, script_commits};
use crate::faults::{CommitFault, Fault};
use crate::fixtures::{Context, DAY, HOUR, Stopwatch, WallClock, name};
use crate::verbs::{Verbs, names, refused};

crate::case::cases! {
    "work_set_ending";
    a_retention_deletes_the_expired_dead_letters_and_no_other_item { guarantee: "G260" }
    an_idle_worker_deletes_a_dead_letter_when_its_time_has_come { guarantee: "G260" }
    a_deleted_work_set_leaves_nothing_and_its_name_can_be_used_again {
        guarantee: "G261", needs: [COLLECTIONS]
    }
    a_work_set_with_work_or_with_workers_is_not_deleted { guarantee: "G261", needs: [COLLECTIONS] }
    an_item_that_is_added_during_a_deletion_is_not_lost { guarantee: "G261", needs: [SLOW] }
    more_entries_than_fit_into_a_request_are_deleted { guarantee: "G261" }
    a_deletion_outlasts_lost_answers { guarantee: "G261", needs: [COMMITS] }
}

async fn a_retention_deletes_the_expired_dead_letters_and_no_other_item(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let (a, b) = (clock.node(&cx, "a").await, cx.node("b").await);
    let (worker, admin) = (work(&a), work(&b));
    // The dead letters are more than one request deletes.
    add(&worker, 62).await;
    let mut claims = worker.claim(62).await.unwrap();
    assert!(claims.remove(0).complete(&0).await.unwrap().is_applied());
    let young = claims.remove(0);
    let mut burials: JoinSet<_> = claims.into_iter().map(|claim| claim.bury("old")).collect();
    while let Some(buried) = burials.join_next().await {
        assert!(buried.unwrap().unwrap().is_applied());
    }
    clock.advance(HOUR * 2);
    assert!(young.bury("young").await.unwrap().is_applied());
    assert_eq!(worker.redrive(["i-00002"]).await.unwrap(), [true]);
    assert_eq!(counts(&admin).await, [1, 0, 1, 60], "without a retention, dead letters must stay");

    admin.set_dead_retention(Some(HOUR)).await.unwrap();
    cx.until("the old dead letters are gone", 20, async || counts(&admin).await == [1, 0, 1, 1]).await;
    assert_eq!(names(&part(&cx, "item").await), ["i-00000", "i-00001", "i-00002"]);
    assert_eq!(names(&part(&cx, "dead").await), ["i-00001"]);
    assert!(admin.add("i-00003", &0).await.unwrap().is_new(), "the id must be free again");
}

async fn an_idle_worker_deletes_a_dead_letter_when_its_time_has_come(cx: Context) {
    let node = cx.node("node").await;
    let (work, retention) = (work(&node), Duration::from_millis(300));
    work.set_dead_retention(Some(retention)).await.unwrap();
    add(&work, 1).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work.clone(), 1);
    let handler = handlers.next().await;
    let since = Stopwatch::start();
    handler.end(Err(Failure::permanent("never")));
    cx.until("the dead letter is gone", 20, async || counts(&work).await == [0; 4]).await;
    // Stored times are rounded to milliseconds.
    assert!(since.elapsed() + Duration::from_millis(2) >= retention, "gone after {:?}", since.elapsed());
    assert!(work.get("i-00000").await.unwrap().is_none());
}

async fn assert_nothing_is_left(cx: &Context) {
    let judge = cx.observer().await;
    for part in
        ["item", "ready", "later", "claim", "worker", "idle", "done", "dead", "tally", "control", "rate"]
    {
        let entries = judge.all(&Collection::parse(&["work", NAME, part]).unwrap()).await;
        assert!(entries.is_empty(), "{part} still has {:?}", names(&entries));
    }
}

/// Deletes a work-set whose last runner has just ended. Its process says so a moment later.
async fn delete_soon(cx: &Context, work: &WorkSet<u32>) {
    cx.until("the work-set is deleted", 20, async || match work.delete().await {
        Err(error) if error.kind() == ErrorKind::InUse => false,
        existed => existed.unwrap(),
    })
    .await;
}

async fn a_deleted_work_set_leaves_nothing_and_its_name_can_be_used_again(cx: Context) {
    let (node, other, admin) = (cx.node("node").await, cx.node("other").await, cx.node("admin").await);
    let (worker, producer) = (work(&node), work(&other));
    assert!(!work(&admin).delete().await.unwrap(), "it does not exist yet");
    producer.set_max_running(Some(2)).await.unwrap();
    producer.set_rate_limit(Some(Rate::new(2, DAY).unwrap())).await.unwrap();
    add(&producer, 2).await;
    let mut handlers = Handlers::new(&cx);
    let runner = handlers.spawn(worker.clone(), 2);
    handlers.next().await.finish();
    assert!(producer.cancel(handlers.next().await.attempt.id()).await.unwrap().is_applied());
    assert_eq!(drained(&cx, &producer).await, [0, 0, 2, 0]);
    assert_eq!(admin.steer().pause(NAME).await.unwrap(), Answer::Done);

    stop(runner).await;
    delete_soon(&cx, &work(&admin)).await;
    assert_nothing_is_left(&cx).await;
    assert_eq!(admin.inspect().backlog(NAME).await.unwrap().found, None);
    assert_eq!(admin.inspect().work_set(NAME).await.unwrap().found, None);
    assert_eq!(producer.settings().await.unwrap(), Settings::default());

    // The same handles still work, with the same ids, without the pause and the limits.
    add(&producer, 3).await;
    handlers.spawn(worker, 3);
    for handler in handlers.take(3).await {
        assert_eq!(handler.attempt.failures() + handler.attempt.abandonments(), 0);
        handler.finish();
    }
    assert_eq!(drained(&cx, &producer).await, [0, 0, 3, 0]);
}

#[track_caller]
fn assert_in_use(deleted: Result<bool, Error>, words: &str) {
    let error = refused(deleted, ErrorKind::InUse);
    assert!(error.to_string().contains(words), "{error}");
}

async fn a_work_set_with_work_or_with_workers_is_not_deleted(cx: Context) {
    let (node, other) = (cx.node("node").await, cx.node("other").await);
    let (worker, admin) = (work(&node), work(&other));
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(worker.clone(), 1);
    add(&admin, 1).await;
    handlers.next().await.finish();
    assert!(matches!(ended(&cx, &admin, "i-00000").await, Status::Done(_)));
    // An idle runner counts, also for its own process.
    for work in [&admin, &worker] {
        assert_in_use(work.delete().await, "workers on node");
        assert_in_use(work.delete_with_items().await, "workers on node");
    }
    assert!(admin.add("dead", &0).await.unwrap().is_new());
    handlers.next().await.end(Err(Failure::permanent("never")));
    node.shutdown(cx.ttl() * 20).await.unwrap();
    assert_in_use(admin.delete().await, "1 dead");
    assert_eq!(admin.remove(["dead"]).await.unwrap(), [true]);
    admin.add_all([Item::new("delayed", 0).after(HOUR)]).await.unwrap();
    assert_in_use(admin.delete().await, "1 waiting");

    // A worker leaves with its claim, and no other one rescues the item.
    let leaving = cx.node("leaving").await;
    assert!(admin.add("claimed", &0).await.unwrap().is_new());
    std::mem::forget(take(&work(&leaving)).await);
    assert_in_use(admin.delete_with_items().await, "workers on leaving");
    refused(leaving.shutdown(Duration::from_millis(50)).await, ErrorKind::Timeout);
    cx.until("only the entry of the admin is left", 20, async || part(&cx, "worker").await.len() == 1).await;
    assert_in_use(admin.delete().await, "1 claimed");
    refused(work(&cx.operator().await).delete_with_items().await, ErrorKind::Unsupported);
    assert_eq!(counts(&admin).await, [1, 1, 1, 0], "a refusal must delete nothing");
    assert_eq!(seen(&admin, "claimed").await.status(), Status::Claimed);

    assert!(admin.delete_with_items().await.unwrap());
    assert_nothing_is_left(&cx).await;
}

/// Runs `future` until it has been woken `wakes` times. Returns its result if it ends before.
async fn run_for<T>(mut wakes: usize, mut future: Pin<&mut impl Future<Output = T>>) -> Option<T> {
    std::future::poll_fn(|cx| {
        let Some(left) = wakes.checked_sub(1) else { return Poll::Ready(None) };
        wakes = left;
        future.as_mut().poll(cx).map(Some)
    })
    .await
}

/// Halts a deletion after `wakes`, and adds an item. Then the deletion resumes, or is dropped.
async fn add_during_deletion(deleting: WorkSet<u32>, producer: WorkSet<u32>, wakes: usize, goes_on: bool) {
    add(&producer, 1).await;
    assert!(producer.cancel("i-00000").await.unwrap().is_applied());
    {
        let mut deletion = pin!(deleting.delete());
        let early = run_for(wakes, deletion.as_mut()).await;
        assert!(producer.add("new", &1).await.unwrap().is_new());
        if let Some(deleted) = early {
            assert!(deleted.unwrap());
        } else if goes_on && let Err(error) = deletion.await {
            assert_eq!(error.kind(), ErrorKind::InUse, "after {wakes} wakes: {error}");
        }
    }
    assert_eq!(producer.stats().await.unwrap().ready, 1, "after {wakes} wakes");
    assert_eq!(ids(&producer.next(9).await.unwrap()), ["new"], "after {wakes} wakes");
}

async fn an_item_that_is_added_during_a_deletion_is_not_lost(cx: Context) {
    let (slow, producer) = (cx.node("slow").await, cx.node("producer").await);
    // With a delay, the deletion waits for each request, also on a store that answers at once.
    cx.inject(Fault::Slow(name("slow"), Duration::from_millis(1))).await;
    let mut rounds = JoinSet::new();
    for round in 0..16 {
        let [deleting, producing] =
            [&slow, &producer].map(|node| node.work_set(&format!("{round}")).unwrap());
        rounds.spawn(add_during_deletion(deleting, producing, 1 + 3 * round, round % 4 != 3));
    }
    cx.within("each added item is claimed", 20, rounds.join_all()).await;
}

async fn more_entries_than_fit_into_a_request_are_deleted(cx: Context) {
    let (node, admin) = (cx.node("node").await, cx.session().await);
    let work = work(&node);
    add(&work, 130).await;
    // The tallies of processes that have left. Each counts one done item, as its stored form says.
    let tallies = Collection::parse(&["work", NAME, "tally"]).unwrap();
    for batch in 0..3 {
        let create = |txn: Txn, at| {
            let key = tallies.key(name(&format!("gone-{batch}-{at}")));
            txn.create_persistent(key, vec![1, 0, 0, 2, 0], Naming::Unique)
        };
        admin.apply((0..70).fold(Txn::new(), create)).await;
    }
    assert_eq!(counts(&work).await, [130, 0, 210, 0]);
    assert!(work.delete_with_items().await.unwrap());
    assert_nothing_is_left(&cx).await;
    // The process that has deleted its own entries can continue too.
    add(&work, 1).await;
    assert_eq!(counts(&work).await, [1, 0, 0, 0]);
}

async fn a_deletion_outlasts_lost_answers(cx: Context) {
    let node = cx.node("node").await;
    let work = work(&node);
    work.set_dead_retention(Some(DAY)).await.unwrap();
    add(&work, 2).await;
    script_commits(&cx, "node", &[CommitFault::Pass, CommitFault::Pass, CommitFault::LoseReply].repeat(3))
        .await;
    assert!(work.delete_with_items().await.unwrap());
    assert_nothing_is_left(&cx).await;
}
