//! Mutexes and elections after a rollback. A holder whose entry was lost gives up, and no node is
//! granted anything during the hold.

use std::time::Duration;

use ha_core::inspect::Cause;
use ha_core::{ErrorKind, Event, LossReason};

use crate::cases::common::RECONCILIATION;
use crate::faults::Fault;
use crate::fixtures::{
    Context, Stopwatch, candidates, leader_entry, outlasting_stalls, queue_entries, roll_back,
};
use crate::verbs::refused;

crate::case::cases! {
    "forgetting";
    a_holder_that_was_forgotten_gives_up_at_once { guarantee: "G45", needs: [RECONCILIATION] }
    a_leader_that_was_forgotten_gives_up_at_once { guarantee: "G45", needs: [RECONCILIATION] }
    a_holder_that_was_not_forgotten_stays { guarantee: "G45", needs: [RECONCILIATION] }
    a_leader_that_was_not_forgotten_stays { guarantee: "G45", needs: [RECONCILIATION] }
    nobody_has_the_lock_before_the_hold_is_over { guarantee: "G46", needs: [RECONCILIATION] }
    nobody_leads_before_the_hold_is_over { guarantee: "G46", needs: [RECONCILIATION] }
    a_try_during_the_hold_says_so { guarantee: "G46", needs: [RECONCILIATION] }
    a_place_that_comes_back_is_given_up { guarantee: "G46", needs: [RECONCILIATION] }
    a_leader_record_that_comes_back_is_given_up { guarantee: "G46", needs: [RECONCILIATION] }
    a_waiter_that_was_forgotten_queues_again { guarantee: "G46", needs: [RECONCILIATION] }
    an_event_tells_of_the_hold { guarantee: "G45", needs: [RECONCILIATION] }
}

async fn forget(cx: &Context, hold: Duration) {
    cx.inject(Fault::Forget(hold)).await;
}

/// A hold that outlasts every short session, as a real hold does, and the checks of a case.
fn hold(cx: &Context) -> Duration {
    cx.ttl() * 3
}

async fn a_holder_that_was_forgotten_gives_up_at_once(cx: Context) {
    let (node, judge) = (cx.mortal_node("node").await, cx.session().await);
    cx.inject(Fault::Record).await;
    let guard = node.mutex("deploy").unwrap().acquire().await.unwrap();
    let forgotten = Stopwatch::start();
    forget(&cx, hold(&cx)).await;
    let reason = cx.assert_within("the loss is reported", 5, guard.lost()).await;
    assert_eq!(reason, LossReason::Forgotten);
    // The holder learns of the rollback from its next answer. An idle holder sends only renewals.
    assert!(forgotten.elapsed() < hold(&cx), "the loss must be reported within the hold");
    assert_eq!(queue_entries(&*judge, "deploy").await, []);
    drop(guard);
    let again =
        cx.within("the lock is acquired again", 20, node.mutex("deploy").unwrap().acquire()).await.unwrap();
    assert!(again.is_valid());
}

async fn a_leader_that_was_forgotten_gives_up_at_once(cx: Context) {
    let node = cx.mortal_node("node").await;
    cx.inject(Fault::Record).await;
    let leading = node.election("timers").unwrap().campaign().await.unwrap();
    let forgotten = Stopwatch::start();
    forget(&cx, hold(&cx)).await;
    let reason = cx.assert_within("the loss is reported", 5, leading.lost()).await;
    assert_eq!(reason, LossReason::Forgotten);
    assert!(forgotten.elapsed() < hold(&cx), "the loss must be reported within the hold");
    let old = leading.token();
    drop(leading);
    let again = cx
        .within("the node is elected again", 20, node.election("timers").unwrap().campaign())
        .await
        .unwrap();
    assert!(again.token() > old, "a token must never be reused");
}

async fn a_holder_that_was_not_forgotten_stays(cx: Context) {
    let (node, other) = (cx.mortal_node("node").await, cx.node("other").await);
    let guard = node.mutex("deploy").unwrap().acquire().await.unwrap();
    cx.inject(Fault::Record).await;
    let later = other.mutex("forgotten").unwrap().acquire().await.unwrap();
    forget(&cx, cx.ttl()).await;
    tokio::time::sleep(cx.ttl() * 3).await;
    assert!(guard.is_valid(), "a holder whose entry survived must stay valid");
    assert!(other.mutex("deploy").unwrap().try_acquire().await.unwrap().is_none());
    drop(later);
    guard.release().await.unwrap();
    let next = cx.within("the other node has the lock", 20, other.mutex("deploy").unwrap().acquire()).await;
    assert!(next.unwrap().is_valid());
}

async fn a_leader_that_was_not_forgotten_stays(cx: Context) {
    let (node, judge) = (cx.mortal_node("node").await, cx.session().await);
    let leading = node.election("timers").unwrap().campaign().await.unwrap();
    cx.inject(Fault::Record).await;
    forget(&cx, cx.ttl()).await;
    tokio::time::sleep(cx.ttl() * 3).await;
    assert!(leading.is_valid(), "a leader whose record survived must stay valid");
    let record = leader_entry(&*judge, "timers").await.unwrap();
    assert_eq!(cx.token_of(&record).await, leading.token().as_u64());
    leading.resign().await.unwrap();
    assert_eq!(leader_entry(&*judge, "timers").await, None);
}

async fn nobody_has_the_lock_before_the_hold_is_over(cx: Context) {
    let (first, second) = (cx.mortal_node("first").await, cx.mortal_node("second").await);
    cx.inject(Fault::Record).await;
    let guard = first.mutex("deploy").unwrap().acquire().await.unwrap();
    let forgotten = Stopwatch::start();
    forget(&cx, hold(&cx)).await;
    let next =
        cx.within("the next node has the lock", 20, second.mutex("deploy").unwrap().acquire()).await.unwrap();
    assert!(forgotten.elapsed() >= hold(&cx), "the lock was granted after only {:?}", forgotten.elapsed());
    assert!(!guard.is_valid() && next.token() > guard.token());
}

async fn nobody_leads_before_the_hold_is_over(cx: Context) {
    let (first, second) = (cx.mortal_node("first").await, cx.mortal_node("second").await);
    let election = second.election("timers").unwrap();
    cx.inject(Fault::Record).await;
    let leading = first.election("timers").unwrap().campaign().await.unwrap();
    let forgotten = Stopwatch::start();
    forget(&cx, hold(&cx)).await;
    let next = cx.within("the next node leads", 20, election.campaign()).await.unwrap();
    assert!(forgotten.elapsed() >= hold(&cx), "the node was elected after only {:?}", forgotten.elapsed());
    assert!(!leading.is_valid() && next.token() > leading.token());
}

async fn a_try_during_the_hold_says_so(cx: Context) {
    let node = cx.node("node").await;
    cx.inject(Fault::Record).await;
    forget(&cx, cx.ttl()).await;
    let mutex = node.mutex("deploy").unwrap();
    refused(cx.within("the call returns", 10, mutex.try_acquire()).await, ErrorKind::Recovering);
    cx.until("a try succeeds", 5, async || mutex.try_acquire().await.is_ok_and(|guard| guard.is_some()))
        .await;
}

/// The rollback loses a release. It restores the queue entry in a live session that no longer
/// tracks it.
async fn a_place_that_comes_back_is_given_up(cx: Context) {
    let (first, second, judge) = (cx.mortal_node("first").await, cx.node("second").await, cx.session().await);
    let mutex = first.mutex("deploy").unwrap();
    let guard = mutex.acquire().await.unwrap();
    let token = guard.token();
    roll_back(&cx, &*judge, async { guard.release().await.unwrap() }).await;
    cx.until("the restored entry is deleted", 5, async || queue_entries(&*judge, "deploy").await.is_empty())
        .await;
    let next = cx
        .within("the other node has the lock", 20, second.mutex("deploy").unwrap().acquire())
        .await
        .unwrap();
    assert!(next.token() > token);
}

async fn a_leader_record_that_comes_back_is_given_up(cx: Context) {
    let (first, second, judge) = (cx.mortal_node("first").await, cx.node("second").await, cx.session().await);
    let election = first.election("timers").unwrap();
    let leading = election.campaign().await.unwrap();
    cx.inject(Fault::Record).await;
    let token = leading.token();
    leading.resign().await.unwrap();
    forget(&cx, cx.ttl()).await;
    cx.until("no node leads or stands", 5, async || {
        leader_entry(&*judge, "timers").await.is_none() && candidates(&*judge, "timers").await.is_empty()
    })
    .await;
    let next =
        cx.within("the other node leads", 20, second.election("timers").unwrap().campaign()).await.unwrap();
    assert!(next.token() > token);
}

async fn a_waiter_that_was_forgotten_queues_again(cx: Context) {
    let (holder, waiter) = (cx.mortal_node("holder").await, cx.mortal_node("waiter").await);
    let judge = cx.session().await;
    let held = holder.mutex("deploy").unwrap().acquire().await.unwrap();
    cx.inject(Fault::Record).await;
    let mutex = waiter.mutex("deploy").unwrap();
    let waiting = tokio::spawn(async move { mutex.acquire().await.unwrap() });
    cx.until("the waiter is queued", 10, async || queue_entries(&*judge, "deploy").await.len() == 2).await;
    forget(&cx, cx.ttl()).await;
    assert_eq!(queue_entries(&*judge, "deploy").await.len(), 1, "the rollback must lose the waiter");
    cx.until("the waiter is queued again", 10, async || queue_entries(&*judge, "deploy").await.len() == 2)
        .await;
    assert!(held.is_valid() && !waiting.is_finished());
    held.release().await.unwrap();
    assert!(cx.within("the waiter has the lock", 20, waiting).await.unwrap().is_valid());
}

async fn an_event_tells_of_the_hold(cx: Context) {
    let node = cx.mortal_node("node").await;
    let mut events = node.events();
    cx.inject(Fault::Record).await;
    forget(&cx, hold(&cx)).await;
    let reported = loop {
        if let Event::Discontinuity { hold, .. } =
            cx.within("the event arrives", 10, events.next()).await.unwrap()
        {
            break hold;
        }
    };
    assert!(reported > Duration::ZERO && reported <= hold(&cx), "{reported:?} of {:?}", hold(&cx));
    assert!(node.health().recovering);
    let inspector = node.inspect();
    let is_listed = async || {
        let report = cx.within("the problems are read", 10, outlasting_stalls(|| inspector.problems())).await;
        report.found.problems.iter().any(|problem| problem.cause == Cause::Recovering)
    };
    let can_list = node.capabilities().lists_collections;
    assert!(!can_list || is_listed().await || !node.health().recovering, "the hold is no problem");
    cx.until("the hold is over", 6, async || !node.health().recovering).await;
    assert!(!can_list || !is_listed().await || node.health().recovering, "the hold is still a problem");
}
