//! The mutex has one holder at a time, growing tokens and a fair queue, and leaves nothing behind.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use ha_core::spi::{Collection, Naming, Txn};
use ha_core::{Coordinator, ErrorKind, Event};
use tokio::task::JoinSet;

use crate::cases::common::{ENDS_SESSIONS, counted_node, panic_quietly};
use crate::fixtures::{Context, Protected, holder_session, name, poll_once, queue_entries};
use crate::verbs::{Verbs, refused};

crate::case::cases! {
    "mutex";
    holders_never_overlap_and_their_tokens_grow { guarantee: "G70" }
    tasks_of_one_node_never_overlap_and_their_tokens_grow { guarantee: "G70" }
    locks_of_different_names_are_held_at_once { guarantee: "G70" }
    a_lock_and_its_twin_in_another_namespace_are_held_at_once { guarantee: "G70" }
    the_token_grows_when_a_node_takes_the_lock_again { guarantee: "G71" }
    waiters_are_served_in_the_order_in_which_they_queued { guarantee: "G72" }
    a_caller_that_has_not_seen_its_grant_when_the_session_ends_keeps_its_turn {
        guarantee: "G72", needs: [ENDS_SESSIONS]
    }
    a_try_takes_a_free_lock_and_no_other { guarantee: "G73" }
    a_try_does_not_overtake_a_waiter { guarantee: "G73" }
    a_timeout_is_an_error_and_leaves_nothing_behind { guarantee: "G73" }
    a_timeout_of_zero_takes_a_lock_or_says_timeout { guarantee: "G73" }
    a_released_lock_is_free_at_once { guarantee: "G74" }
    a_dropped_guard_frees_the_lock { guarantee: "G74" }
    a_guard_is_released_from_another_task { guarantee: "G74" }
    a_panic_frees_the_lock { guarantee: "G74" }
    a_handle_may_be_dropped_before_its_guard { guarantee: "G74" }
    nothing_is_stored_for_a_lock_that_nobody_uses { guarantee: "G74" }
    many_waiters_of_one_node_take_two_places_at_most { guarantee: "G76" }
    a_release_wakes_one_waiter { guarantee: "G81" }
    asking_twice_waits { guarantee: "G77" }
    a_lock_used_as_another_kind_is_a_clear_error { guarantee: "G78" }
    an_entry_that_is_no_place_is_a_clear_error { guarantee: "G78" }
}

async fn holders_never_overlap_and_their_tokens_grow(cx: Context) {
    let protected = Arc::new(Protected::default());
    let mut tasks = JoinSet::new();
    for node in 0..5 {
        let node = cx.node(&format!("node-{node}")).await;
        let protected = Arc::clone(&protected);
        tasks.spawn(async move { use_lock(&node, &protected, 20).await });
    }
    tasks.join_all().await;
    assert_eq!(protected.uses(), 100);
}

async fn tasks_of_one_node_never_overlap_and_their_tokens_grow(cx: Context) {
    let (node, protected) = (cx.node("node").await, Arc::new(Protected::default()));
    let mut tasks = JoinSet::new();
    for _ in 0..10 {
        let (node, protected) = (node.clone(), Arc::clone(&protected));
        tasks.spawn(async move { use_lock(&node, &protected, 20).await });
    }
    tasks.join_all().await;
    assert_eq!(protected.uses(), 200);
}

/// Acquires the lock `times` times, and yields while it holds it.
async fn use_lock(node: &Coordinator, protected: &Protected, times: usize) {
    let mutex = node.mutex("deploy").unwrap();
    for round in 0..times {
        let guard = mutex.acquire().await.unwrap();
        protected.enter(&guard.grant());
        tokio::task::yield_now().await;
        assert!(guard.is_valid());
        protected.leave(&guard.grant());
        match round % 2 {
            0 => guard.release().await.unwrap(),
            _ => drop(guard),
        }
    }
}

async fn locks_of_different_names_are_held_at_once(cx: Context) {
    let (first, second) = (cx.node("first").await, cx.node("second").await);
    let mut guards = Vec::new();
    for lock in ["a", "A", "a/b", "a b", "ä", "\0"] {
        guards.push(
            cx.within("the free lock is acquired", 20, first.mutex(lock).unwrap().acquire()).await.unwrap(),
        );
        let twice = second.mutex(lock).unwrap().try_acquire().await.unwrap();
        assert!(twice.is_none(), "the other node must hold {lock:?}");
    }
}

async fn a_lock_and_its_twin_in_another_namespace_are_held_at_once(cx: Context) {
    let here = cx.node("node").await;
    let there = cx.builder("node").namespace(format!("{}-other", cx.namespace())).connect().await.unwrap();
    let _guard = here.mutex("deploy").unwrap().acquire().await.unwrap();
    drop(cx.within("the twin is acquired", 20, there.mutex("deploy").unwrap().acquire()).await.unwrap());
}

async fn the_token_grows_when_a_node_takes_the_lock_again(cx: Context) {
    let node = cx.node("node").await;
    let mutex = node.mutex("deploy").unwrap();
    let mut last = None;
    for round in 0..20 {
        let guard = cx.within("the lock is acquired", 20, mutex.acquire()).await.unwrap();
        assert!(Some(guard.token()) > last, "round {round}: {} after {last:?}", guard.token());
        last = Some(guard.token());
        drop(guard);
    }
}

async fn waiters_are_served_in_the_order_in_which_they_queued(cx: Context) {
    let (judge, first) = (cx.session().await, cx.node("first").await);
    let held = first.mutex("deploy").unwrap().acquire().await.unwrap();
    let served = Arc::new(std::sync::Mutex::new(Vec::new()));
    let mut tasks = JoinSet::new();
    let count = 6;
    for at in 0..count {
        let node = cx.node(&format!("node-{at}")).await;
        let served = Arc::clone(&served);
        tasks.spawn(async move {
            let guard = node.mutex("deploy").unwrap().acquire().await.unwrap();
            served.lock().unwrap().push(at);
            guard.release().await.unwrap();
        });
        cx.until("the waiter is queued", 20, async || queue_entries(&*judge, "deploy").await.len() == at + 2)
            .await;
    }
    held.release().await.unwrap();
    cx.within("all waiters were served", 20, tasks.join_all()).await;
    assert_eq!(*served.lock().unwrap(), (0..count).collect::<Vec<_>>());
}

/// Two callers of one process wait, and neither is polled in time. The first is granted the lock,
/// but the session ends before it sees the grant.
async fn a_caller_that_has_not_seen_its_grant_when_the_session_ends_keeps_its_turn(cx: Context) {
    let (node, judge) = (cx.mortal_node("node").await, cx.session().await);
    let (mutex, mut events) = (node.mutex("deploy").unwrap(), node.events());
    let held = mutex.acquire().await.unwrap();
    let (mut first, mut second) = (pin!(mutex.acquire()), pin!(mutex.acquire()));
    assert!(poll_once(first.as_mut()).await.is_none() && poll_once(second.as_mut()).await.is_none());
    held.release().await.unwrap();
    let mut granted = async |what: &str| {
        while !matches!(cx.within(what, 10, events.next()).await, Some(Event::Granted { .. })) {}
    };
    granted("the holder is granted the lock").await;
    granted("the first caller is granted the lock").await;
    judge.end(&holder_session(&*judge, "deploy").await).await.unwrap();
    granted("the lock is granted in a new session").await;
    assert!(poll_once(second.as_mut()).await.is_none(), "the second caller must not overtake");
    let again = cx.within("the first caller has the lock", 10, first).await.unwrap();
    assert!(again.is_valid());
    again.release().await.unwrap();
    assert!(cx.within("the second caller has the lock", 10, second).await.unwrap().is_valid());
}

async fn a_try_takes_a_free_lock_and_no_other(cx: Context) {
    let (first, second) = (cx.node("first").await, cx.node("second").await);
    let mutex = second.mutex("deploy").unwrap();
    let held = first.mutex("deploy").unwrap().try_acquire().await.unwrap().expect("the lock must be free");
    for _ in 0..5 {
        let refused = cx.within("the try returns without waiting", 5, mutex.try_acquire()).await.unwrap();
        assert!(refused.is_none(), "a try must fail while the lock is held");
    }
    let twice = first.mutex("deploy").unwrap().try_acquire().await.unwrap();
    assert!(twice.is_none(), "a try of the holder's own node must fail too");
    held.release().await.unwrap();
    assert!(mutex.try_acquire().await.unwrap().is_some(), "failed tries must leave the lock free");
}

async fn a_try_does_not_overtake_a_waiter(cx: Context) {
    let (holder, waiter, third) = (cx.node("holder").await, cx.node("waiter").await, cx.node("third").await);
    let judge = cx.session().await;
    let held = holder.mutex("deploy").unwrap().acquire().await.unwrap();
    let waiting = tokio::spawn(async move { waiter.mutex("deploy").unwrap().acquire().await });
    cx.until("the waiter is queued", 20, async || queue_entries(&*judge, "deploy").await.len() == 2).await;
    let trying = third.mutex("deploy").unwrap();
    assert!(trying.try_acquire().await.unwrap().is_none());
    held.release().await.unwrap();
    assert!(trying.try_acquire().await.unwrap().is_none(), "the lock must go to the waiter");
    drop(cx.within("the waiter has the lock", 20, waiting).await.unwrap().unwrap());
}

async fn a_timeout_is_an_error_and_leaves_nothing_behind(cx: Context) {
    let (first, second) = (cx.node("first").await, cx.node("second").await);
    let judge = cx.session().await;
    let held = first.mutex("deploy").unwrap().acquire().await.unwrap();
    let timeout = cx.ttl() / 4;
    let late =
        cx.within("the call times out", 20, second.mutex("deploy").unwrap().acquire_timeout(timeout)).await;
    let error = refused(late, ErrorKind::Timeout);
    assert!(error.to_string().contains("deploy"), "the error must name the lock: {error}");
    cx.until("the queue entry is gone", 20, async || queue_entries(&*judge, "deploy").await.len() == 1).await;
    assert!(held.is_valid());
    held.release().await.unwrap();
    assert_eq!(queue_entries(&*judge, "deploy").await, [], "the queue must be empty");
}

async fn a_timeout_of_zero_takes_a_lock_or_says_timeout(cx: Context) {
    let (first, second) = (cx.node("first").await, cx.node("second").await);
    let held = first.mutex("deploy").unwrap().acquire().await.unwrap();
    let mutex = second.mutex("deploy").unwrap();
    refused(
        cx.within("the call returns", 20, mutex.acquire_timeout(Duration::ZERO)).await,
        ErrorKind::Timeout,
    );
    held.release().await.unwrap();
    drop(
        cx.within("the free lock is acquired", 20, mutex.acquire_timeout(Duration::from_secs(3600)))
            .await
            .unwrap(),
    );
}

async fn a_released_lock_is_free_at_once(cx: Context) {
    let nodes = [cx.node("first").await, cx.node("second").await];
    for round in 0..20 {
        let mutex = nodes[round % 2].mutex("deploy").unwrap();
        let guard = mutex.try_acquire().await.unwrap().expect("the released lock must be free");
        let grant = guard.grant();
        guard.release().await.unwrap();
        assert!(!grant.is_valid(), "a released grant must be invalid");
        grant.lost().await;
    }
}

async fn a_dropped_guard_frees_the_lock(cx: Context) {
    let nodes = [cx.node("first").await, cx.node("second").await];
    for round in 0..20 {
        let mutex = nodes[round % 2].mutex("deploy").unwrap();
        let guard = cx.within("the lock is acquired", 20, mutex.acquire()).await.unwrap();
        let grant = guard.grant();
        drop(guard);
        assert!(!grant.is_valid(), "dropping the guard must end the grant at once");
    }
}

async fn a_guard_is_released_from_another_task(cx: Context) {
    let (first, second) = (cx.node("first").await, cx.node("second").await);
    let guard = first.mutex("deploy").unwrap().acquire().await.unwrap();
    // The guard is dropped on a thread without a runtime.
    std::thread::spawn(move || drop(guard)).join().unwrap();
    let guard =
        cx.within("the lock is acquired", 20, second.mutex("deploy").unwrap().acquire()).await.unwrap();
    tokio::spawn(guard.release()).await.unwrap().unwrap();
    assert!(first.mutex("deploy").unwrap().try_acquire().await.unwrap().is_some());
}

async fn a_panic_frees_the_lock(cx: Context) {
    let (first, second) = (cx.node("first").await, cx.node("second").await);
    let panicked = tokio::spawn(async move {
        let _guard = first.mutex("deploy").unwrap().acquire().await.unwrap();
        panic_quietly();
    });
    assert!(panicked.await.is_err());
    drop(cx.within("the lock is acquired", 20, second.mutex("deploy").unwrap().acquire()).await.unwrap());
}

async fn a_handle_may_be_dropped_before_its_guard(cx: Context) {
    let (first, second) = (cx.node("first").await, cx.node("second").await);
    let guard = first.mutex("deploy").unwrap().acquire().await.unwrap();
    assert!(first.mutex("deploy").unwrap().try_acquire().await.unwrap().is_none());
    assert!(second.mutex("deploy").unwrap().try_acquire().await.unwrap().is_none());
    drop(guard);
    let guard =
        cx.within("the lock is acquired", 20, second.mutex("deploy").unwrap().acquire()).await.unwrap();
    assert!(guard.is_valid());
}

async fn nothing_is_stored_for_a_lock_that_nobody_uses(cx: Context) {
    let (node, judge) = (cx.node("node").await, cx.session().await);
    for lock in 0..20 {
        let mutex = node.mutex(&format!("lock-{lock}")).unwrap();
        mutex.acquire().await.unwrap().release().await.unwrap();
        assert_eq!(queue_entries(&*judge, &format!("lock-{lock}")).await, []);
    }
}

async fn many_waiters_of_one_node_take_two_places_at_most(cx: Context) {
    let (node, other, judge) = (cx.node("node").await, cx.node("other").await, cx.session().await);
    let held = other.mutex("deploy").unwrap().acquire().await.unwrap();
    let protected = Arc::new(Protected::default());
    let mut tasks = JoinSet::new();
    for _ in 0..400 {
        let (mutex, protected) = (node.mutex("deploy").unwrap(), Arc::clone(&protected));
        tasks.spawn(async move {
            let guard = mutex.acquire().await.unwrap();
            protected.enter(&guard.grant());
            tokio::task::yield_now().await;
            protected.leave(&guard.grant());
            guard.release().await.unwrap();
        });
    }
    cx.until("the waiters are queued", 20, async || queue_entries(&*judge, "deploy").await.len() > 1).await;
    assert_eq!(queue_entries(&*judge, "deploy").await.len(), 2, "all waiters must share one queue entry");
    held.release().await.unwrap();
    while !tasks.is_empty() {
        let entries = queue_entries(&*judge, "deploy").await;
        assert!(entries.len() <= 2, "one node has these queue entries: {entries:#?}");
        while tasks.try_join_next().is_some() {}
        tokio::task::yield_now().await;
    }
    assert_eq!(protected.uses(), 400);
}

async fn a_release_wakes_one_waiter(cx: Context) {
    let (holder, judge) = (cx.node("holder").await, cx.session().await);
    let mut held = holder.mutex("deploy").unwrap().acquire().await.unwrap();
    let (mut nodes, mut waiting) = (Vec::new(), Vec::new());
    for at in 0..6 {
        let name = format!("node-{at}");
        let (node, counts) = counted_node(&cx, &name).await;
        let mutex = node.mutex("deploy").unwrap();
        waiting.push((counts, tokio::spawn(async move { mutex.acquire().await.unwrap() })));
        nodes.push(node);
        cx.until("the waiter is queued", 20, async || queue_entries(&*judge, "deploy").await.len() == at + 2)
            .await;
    }
    while !waiting.is_empty() {
        let asked = || waiting.iter().map(|(counts, _)| counts.others()).collect::<Vec<_>>();
        let before = cx.settled("the waiters are idle", asked).await;
        held.release().await.unwrap();
        cx.until("the first waiter is served", 20, async || waiting[0].1.is_finished()).await;
        let after = cx.settled("the waiters are idle", asked).await;
        assert_eq!(after[1..], before[1..], "only the first waiter must send requests");
        assert!(after[0] - before[0] <= 2, "{} requests to take a free lock", after[0] - before[0]);
        held = waiting.remove(0).1.await.unwrap();
    }
}

async fn asking_twice_waits(cx: Context) {
    let node = cx.node("node").await;
    let mutex = node.mutex("deploy").unwrap();
    let held = mutex.acquire().await.unwrap();
    cx.not_within("a second acquire of the same task", cx.ttl(), mutex.acquire()).await;
    held.release().await.unwrap();
    drop(cx.within("the lock is free again", 20, mutex.acquire()).await.unwrap());
}

/// Puts an entry that no mutex wrote into the queue of the lock, and connects a node.
async fn with_foreign_entry(cx: &Context, value: &'static str) -> Coordinator {
    let session = cx.session().await;
    let queue = Collection::parse(&["lock", "deploy"]).unwrap();
    let entry = queue.key(name(&format!("{}-1", session.id())));
    session.apply(Txn::new().create_owned(entry, value, Naming::Unique)).await;
    cx.node("node").await
}

async fn a_lock_used_as_another_kind_is_a_clear_error(cx: Context) {
    let (node, other) = (cx.node("node").await, cx.node("other").await);
    let _held = other.semaphore("deploy", 3).unwrap().acquire().await.unwrap();
    let error = cx.within("the call returns", 20, node.mutex("deploy").unwrap().acquire()).await;
    let error = refused(error, ErrorKind::TypeMismatch);
    let text = error.to_string();
    assert!(text.contains("deploy") && text.contains("other") && text.contains("semaphore"), "{text}");
    let judge = cx.session().await;
    cx.until("the refused queue entry is gone", 20, async || {
        queue_entries(&*judge, "deploy").await.len() == 1
    })
    .await;
}

async fn an_entry_that_is_no_place_is_a_clear_error(cx: Context) {
    let node = with_foreign_entry(&cx, "by hand").await;
    let error = cx.within("the call returns", 20, node.mutex("deploy").unwrap().acquire()).await;
    assert!(refused(error, ErrorKind::Corrupt).to_string().contains("deploy"));
}
