//! `lock_all` takes several mutexes, all or none, and never deadlocks.

use std::sync::Arc;

use ha_core::lock::LockAll;
use ha_core::spi::{Naming, Txn};
use ha_core::{Coordinator, ErrorKind, Grant, LossReason};
use tokio::task::JoinSet;

use crate::cases::common::{ENDS_SESSIONS, RECONCILIATION, YIELDS, slow_and_quick};
use crate::faults::Fault;
use crate::fixtures::{Context, Protected, abandon_after, holder_session, polls_of, queue_entries, queued};
use crate::verbs::{Verbs, refused};

crate::case::cases! {
    "lock_all";
    callers_with_overlapping_names_never_wait_in_a_circle { guarantee: "G152" }
    one_that_is_held_keeps_all_of_them { guarantee: "G152" }
    all_of_them_keep_others_out { guarantee: "G152" }
    a_timeout_for_one_releases_the_others { guarantee: "G152" }
    a_try_takes_all_or_none { guarantee: "G152" }
    a_call_for_several_dropped_at_any_point_leaves_no_ghost { guarantee: "G152", needs: [YIELDS] }
    names_that_make_no_sense_are_refused_and_twice_counts_once { guarantee: "G152" }
    one_that_is_lost_loses_all { guarantee: "G153", needs: [RECONCILIATION] }
    a_session_that_is_lost_on_the_way_begins_anew { guarantee: "G153", needs: [ENDS_SESSIONS] }
    the_fence_of_several_asks_for_all_of_them { guarantee: "G153" }
}

async fn callers_with_overlapping_names_never_wait_in_a_circle(cx: Context) {
    let protected: Vec<_> = (0..3).map(|_| Arc::new(Protected::default())).collect();
    let mut tasks = JoinSet::new();
    for (at, names) in
        [["a", "b"], ["b", "a"], ["b", "c"], ["c", "a"], ["a", "c"], ["c", "b"]].into_iter().enumerate()
    {
        let node = cx.node(&format!("node-{}", at % 3)).await;
        let protected = protected.clone();
        tasks.spawn(async move {
            let lock = node.lock_all(names).unwrap();
            for _ in 0..15 {
                let guard = lock.acquire().await.unwrap();
                let used = |name: &str| Arc::clone(&protected[usize::from(name.as_bytes()[0] - b'a')]);
                for grant in guard.grants() {
                    used(grant.name()).enter(grant);
                }
                tokio::task::yield_now().await;
                assert!(guard.is_valid());
                for grant in guard.grants() {
                    used(grant.name()).leave(grant);
                }
                guard.release().await.unwrap();
            }
        });
    }
    cx.within("all tasks have had their locks", 100, tasks.join_all()).await;
    assert!(protected.iter().all(|used| used.uses() == 60));
}

async fn one_that_is_held_keeps_all_of_them(cx: Context) {
    let (first, second, judge) = (cx.node("first").await, cx.node("second").await, cx.session().await);
    let held = first.mutex("b").unwrap().acquire().await.unwrap();
    let lock = second.lock_all(["c", "a", "b"]).unwrap();
    assert_eq!(lock.names().collect::<Vec<_>>(), ["a", "b", "c"]);
    let waiting = tokio::spawn(async move { lock.acquire().await.unwrap() });
    queued(&cx, &*judge, "b", 2).await;
    assert!(!waiting.is_finished());
    // The call takes the locks in the order of their names, so "c" is still free.
    assert!(first.mutex("c").unwrap().try_acquire().await.unwrap().is_some());
    held.release().await.unwrap();
    let all = cx.within("all locks are acquired", 20, waiting).await.unwrap();
    assert_eq!(all.grants().map(Grant::name).collect::<Vec<_>>(), ["a", "b", "c"]);
    assert!(all.is_valid() && all.grant("b").is_some_and(Grant::is_valid) && all.grant("d").is_none());
}

async fn all_of_them_keep_others_out(cx: Context) {
    let (first, second) = (cx.node("first").await, cx.node("second").await);
    let all = first.lock_all(["a", "b"]).unwrap().acquire().await.unwrap();
    for name in ["a", "b"] {
        assert!(second.mutex(name).unwrap().try_acquire().await.unwrap().is_none(), "{name} must be held");
    }
    all.release().await.unwrap();
    for name in ["a", "b"] {
        assert!(second.mutex(name).unwrap().try_acquire().await.unwrap().is_some(), "{name} must be free");
    }
    let again = cx
        .within("all locks are acquired again", 20, first.lock_all(["b", "a"]).unwrap().acquire())
        .await
        .unwrap();
    drop(again);
    drop(cx.within("the dropped locks are free", 20, second.mutex("b").unwrap().acquire()).await.unwrap());
}

async fn a_timeout_for_one_releases_the_others(cx: Context) {
    let (first, second, judge) = (cx.node("first").await, cx.node("second").await, cx.session().await);
    let held = first.mutex("b").unwrap().acquire().await.unwrap();
    let lock = second.lock_all(["a", "b", "c"]).unwrap();
    let late = cx.within("the call times out", 20, lock.acquire_timeout(cx.ttl() / 4)).await;
    let error = refused(late, ErrorKind::Timeout);
    assert!(error.to_string().contains("lock/b"), "the error must name the lock that was held: {error}");
    queued(&cx, &*judge, "a", 0).await;
    queued(&cx, &*judge, "b", 1).await;
    held.release().await.unwrap();
    drop(cx.within("all locks are free", 20, lock.acquire_timeout(cx.ttl() * 10)).await.unwrap());
}

async fn a_try_takes_all_or_none(cx: Context) {
    let (first, second, judge) = (cx.node("first").await, cx.node("second").await, cx.session().await);
    let lock = second.lock_all(["a", "b"]).unwrap();
    let held = first.mutex("b").unwrap().acquire().await.unwrap();
    assert!(cx.within("the try returns without waiting", 5, lock.try_acquire()).await.unwrap().is_none());
    queued(&cx, &*judge, "a", 0).await;
    held.release().await.unwrap();
    let all = lock.try_acquire().await.unwrap().expect("all locks must be free");
    assert!(all.is_valid());
    assert!(first.lock_all(["a", "z"]).unwrap().try_acquire().await.unwrap().is_none());
}

async fn assert_free(cx: &Context, nodes: [&Coordinator; 2], polls: usize) {
    for node in nodes {
        let lock = node.lock_all(["a", "b"]).unwrap();
        let all = cx.within("all locks are free", 10, lock.acquire()).await.unwrap();
        assert!(all.is_valid(), "after {polls} polls");
        all.release().await.unwrap();
    }
}

async fn a_call_for_several_dropped_at_any_point_leaves_no_ghost(cx: Context) {
    const POLLS: usize = 40;
    let (slow, quick) = slow_and_quick(&cx).await;
    let judge = cx.session().await;
    let lock = slow.lock_all(["a", "b"]).unwrap();
    let mut acquired = 0;
    for polls in 0..POLLS {
        let all = abandon_after(polls_of(polls, POLLS), lock.acquire()).await;
        acquired += usize::from(all.is_some());
        drop(all.map(Result::unwrap));
        assert_free(&cx, [&quick, &slow], polls).await;
        for name in ["a", "b"] {
            cx.until("the queue is empty", 10, async || queue_entries(&*judge, name).await.is_empty()).await;
        }
    }
    assert!((1..POLLS).contains(&acquired), "{acquired} of {POLLS} calls finished before the drop");
}

async fn names_that_make_no_sense_are_refused_and_twice_counts_once(cx: Context) {
    let node = cx.node("node").await;
    refused(node.lock_all([]), ErrorKind::InvalidInput);
    refused(node.lock_all(["a", "", "b"]), ErrorKind::InvalidInput);
    let many: Vec<String> = (0..=LockAll::MAX_NAMES).map(|at| format!("lock-{at:03}")).collect();
    refused(node.lock_all(many.iter().map(String::as_str)), ErrorKind::InvalidInput);
    let most = node.lock_all(many.iter().skip(1).map(String::as_str)).unwrap();
    let all = cx.within("`MAX_NAMES` locks are acquired", 20, most.acquire()).await.unwrap();
    assert_eq!(all.grants().count(), LockAll::MAX_NAMES);
    let twice = node.lock_all(["a", "b", "a"]).unwrap();
    let all = cx.within("a repeated name is acquired once", 20, twice.acquire()).await.unwrap();
    assert_eq!(all.grants().count(), 2);
}

/// The rollback loses the queue entry of the last of three locks.
async fn one_that_is_lost_loses_all(cx: Context) {
    // Both nodes have the short ttl, so the other one notices its restored queue entry just as
    // soon.
    let (node, other, judge) =
        (cx.mortal_node("node").await, cx.mortal_node("other").await, cx.session().await);
    let held = other.mutex("b").unwrap().acquire().await.unwrap();
    let lock = node.lock_all(["a", "b", "c"]).unwrap();
    let waiting = tokio::spawn({
        let lock = lock.clone();
        async move { lock.acquire().await.unwrap() }
    });
    queued(&cx, &*judge, "b", 2).await;
    cx.inject(Fault::Record).await;
    held.release().await.unwrap();
    let all = cx.within("all locks are acquired", 20, waiting).await.unwrap();
    let grants: Vec<_> = all.grants().cloned().collect();
    cx.inject(Fault::Forget(cx.ttl())).await;
    assert_eq!(cx.assert_within("the loss is reported", 10, all.lost()).await, LossReason::Forgotten);
    cx.assert_until("all grants are lost", 5, async || grants.iter().all(|grant| !grant.is_valid())).await;
    assert!(!all.is_valid());
    drop(all);
    assert!(cx.within("all locks are acquired again", 20, lock.acquire()).await.unwrap().is_valid());
}

async fn a_session_that_is_lost_on_the_way_begins_anew(cx: Context) {
    let (node, other, judge) = (cx.mortal_node("node").await, cx.node("other").await, cx.session().await);
    let held = other.mutex("b").unwrap().acquire().await.unwrap();
    let lock = node.lock_all(["a", "b"]).unwrap();
    let waiting = tokio::spawn(async move { lock.acquire().await.unwrap() });
    queued(&cx, &*judge, "b", 2).await;
    let old = queue_entries(&*judge, "a").await.remove(0).created();
    judge.end(&holder_session(&*judge, "a").await).await.unwrap();
    let again = async || queue_entries(&*judge, "a").await.first().is_some_and(|entry| entry.created() > old);
    cx.until("the first lock is acquired again", 20, again).await;
    queued(&cx, &*judge, "b", 2).await;
    held.release().await.unwrap();
    let all = cx.within("both locks are acquired", 20, waiting).await.unwrap();
    assert!(all.is_valid());
    assert!(all.grant("a").is_some_and(|grant| grant.token().as_u64() > old.as_u64()));
}

async fn the_fence_of_several_asks_for_all_of_them(cx: Context) {
    let (node, judge) = (cx.node("node").await, cx.session().await);
    let all = node.lock_all(["a", "b"]).unwrap().acquire().await.unwrap();
    let write = |entry: &str| Txn::new().create_persistent(cx.key("c", entry), "", Naming::Reusable);
    assert!(judge.commit(all.fence(write("in time"))).await.unwrap().committed().is_some());
    // An administrator deletes one of the two queue entries.
    let entry = queue_entries(&*judge, "b").await.remove(0);
    judge.apply(Txn::new().delete(entry.stamp().clone())).await;
    assert!(judge.commit(all.fence(write("late"))).await.unwrap().committed().is_none());
}
