//! Locks under the habits of real services: backlogs with timeouts, polling, and changing settings.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use ha_core::inspect::{Cause, LockInfo, LockKind, Share};
use ha_core::lock::Semaphore;
use ha_core::spi::{Collection, Txn};
use ha_core::steer::Answer;
use ha_core::{Coordinator, ErrorKind};
use tokio::task::{JoinHandle, JoinSet};

use crate::cases::common::{COLLECTIONS, CUT, counted_node};
use crate::faults::Fault;
use crate::fixtures::{Context, Shares, name, poll_once, queue_entries, queued};
use crate::verbs::{Verbs, refused};

crate::case::cases! {
    "lock_load";
    a_node_keeps_its_place_for_a_call_with_another_note { guarantee: "G387" }
    a_node_keeps_its_place_for_a_call_with_fewer_permits { guarantee: "G387" }
    a_reader_that_inherits_the_place_of_a_writer_reads_beside_others { guarantee: "G387" }
    a_call_for_more_permits_queues_again { guarantee: "G387" }
    one_of_many_nodes_that_poll_gets_a_free_lock { guarantee: "G388" }
    a_node_that_polls_a_held_lock_writes_nothing { guarantee: "G388" }
    a_higher_number_admits_a_waiter_and_a_lower_one_takes_no_permit_away { guarantee: "G389" }
    a_number_that_was_set_overrides_those_of_the_callers { guarantee: "G389" }
    a_waiter_that_can_no_longer_fit_fails { guarantee: "G389" }
    operators_see_all_holders_after_a_reset { guarantee: "G389" }
    a_try_sees_a_higher_number_although_its_own_node_is_full { guarantee: "G389" }
    only_a_semaphore_gets_a_valid_number { guarantee: "G389" }
    a_pause_keeps_holders_and_the_order_of_waiters { guarantee: "G432" }
    a_try_fails_in_a_pause_and_succeeds_after_it { guarantee: "G432" }
    a_pause_and_a_number_do_not_undo_each_other { guarantee: "G432" }
    a_pause_of_a_busy_semaphore_leaves_no_holder_and_loses_no_caller { guarantee: "G432" }
    a_pause_is_refused_beside_an_earlier_release { guarantee: "G432", needs: [COLLECTIONS] }
    a_node_with_another_number_fails_no_other { guarantee: "G148" }
    a_crowd_of_callers_never_exceeds_many_permits { guarantee: "G146" }
    a_timeout_blames_a_holder_only_if_there_is_one { guarantee: "G390" }
    a_timeout_names_a_store_that_does_not_answer { guarantee: "G390", needs: [CUT] }
}

async fn inspect(node: &Coordinator) -> LockInfo {
    node.inspect().lock("runs").await.unwrap().found.unwrap()
}

async fn set_permits(node: &Coordinator, permits: u32) {
    assert_eq!(node.steer().set_permits("runs", permits).await.unwrap(), Answer::Done);
}

async fn pause(node: &Coordinator) {
    assert_eq!(node.steer().pause_semaphore("runs").await.unwrap(), Answer::Done);
}

async fn resume(node: &Coordinator) {
    assert_eq!(node.steer().resume_semaphore("runs").await.unwrap(), Answer::Done);
}

/// Starts `call` in a task, and waits until it has reached its lock.
async fn begin<T: Send + 'static>(call: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    let mut call = Box::pin(call);
    assert!(poll_once(Pin::new(&mut call)).await.is_none(), "the call must wait");
    tokio::spawn(call)
}

async fn give_up<T>(call: JoinHandle<T>) {
    call.abort();
    assert!(call.await.is_err(), "the call must still have waited");
}

async fn a_node_keeps_its_place_for_a_call_with_another_note(cx: Context) {
    let holder = cx.node("holder").await;
    let busy = cx.node("busy").await;
    let later = cx.node("later").await;
    let judge = cx.session().await;
    let acquire = |node: &Coordinator, note: &str| {
        let mutex = node.mutex("runs").unwrap().note(note).unwrap();
        begin(async move { mutex.acquire().await.unwrap() })
    };
    let held = holder.mutex("runs").unwrap().acquire().await.unwrap();
    let first = acquire(&busy, "request 1").await;
    queued(&cx, &*judge, "runs", 2).await;
    let other = acquire(&later, "").await;
    queued(&cx, &*judge, "runs", 3).await;
    let second = acquire(&busy, "request 2").await;
    give_up(first).await;
    held.release().await.unwrap();
    cx.until("a waiter is served", 20, async || second.is_finished() || other.is_finished()).await;
    assert!(!other.is_finished(), "the busy node must keep its place");
    let guard = second.await.unwrap();
    let shows_note = async || inspect(&holder).await.holders[0].holder.note.as_deref() == Some("request 2");
    cx.until("operators see the note of the holder", 20, shows_note).await;
    assert!(!other.is_finished(), "storing the note must admit no waiter");
    let fenced = busy.store().commit(guard.fence(Txn::new())).await.unwrap();
    assert!(fenced.is_committed(), "storing the note must not invalidate the fence");
    guard.release().await.unwrap();
    cx.within("the other node is served", 20, other).await.unwrap().release().await.unwrap();
    let beside_the_queue = Collection::parse(&["lock", "runs", "record"]).unwrap();
    cx.until("the note is deleted", 20, async || judge.all(&beside_the_queue).await.is_empty()).await;
}

async fn a_node_keeps_its_place_for_a_call_with_fewer_permits(cx: Context) {
    let holder = cx.node("holder").await;
    let busy = cx.node("busy").await;
    let later = cx.node("later").await;
    let judge = cx.session().await;
    let acquire = |node: &Coordinator, weight| {
        let semaphore = node.semaphore("runs", 3).unwrap();
        begin(async move { semaphore.acquire_many(weight).await.unwrap() })
    };
    let held = holder.semaphore("runs", 3).unwrap().acquire_many(3).await.unwrap();
    let first = acquire(&busy, 3).await;
    queued(&cx, &*judge, "runs", 2).await;
    let other = acquire(&later, 2).await;
    queued(&cx, &*judge, "runs", 3).await;
    let second = acquire(&busy, 1).await;
    give_up(first).await;
    held.release().await.unwrap();
    let one = cx.within("the busy node is served", 20, second).await.unwrap();
    let two = cx.within("the permits that it does not need are free", 20, other).await.unwrap();
    assert!(one.token() < two.token(), "the busy node must keep its place");
    assert_eq!((one.weight(), &inspect(&holder).await.holders[0].share), (1, &Share::Permits(1)));
}

async fn a_reader_that_inherits_the_place_of_a_writer_reads_beside_others(cx: Context) {
    let holder = cx.node("holder").await;
    let busy = cx.node("busy").await;
    let there = holder.rw_lock("runs").unwrap();
    let here = busy.rw_lock("runs").unwrap();
    let _reading = there.read().await.unwrap();
    let writer = here.clone();
    let reader = here;
    let first = begin(async move { writer.write().await.unwrap() }).await;
    queued(&cx, &*cx.session().await, "runs", 2).await;
    let second = begin(async move { reader.read().await.unwrap() }).await;
    give_up(first).await;
    let _inherited = cx.within("the reader is served", 20, second).await.unwrap();
    drop(cx.within("a further reader is served", 20, there.read()).await.unwrap());
}

async fn a_call_for_more_permits_queues_again(cx: Context) {
    let holder = cx.node("holder").await;
    let busy = cx.node("busy").await;
    let later = cx.node("later").await;
    let judge = cx.session().await;
    let acquire = |node: &Coordinator, weight| {
        let semaphore = node.semaphore("runs", 3).unwrap();
        begin(async move { semaphore.acquire_many(weight).await.unwrap() })
    };
    let held = holder.semaphore("runs", 3).unwrap().acquire_many(3).await.unwrap();
    let first = acquire(&busy, 1).await;
    queued(&cx, &*judge, "runs", 2).await;
    let other = acquire(&later, 2).await;
    queued(&cx, &*judge, "runs", 3).await;
    let mut second = acquire(&busy, 3).await;
    give_up(first).await;
    held.release().await.unwrap();
    let two = cx.within("the node that has counted one permit is served", 20, other).await.unwrap();
    cx.not_within("an acquire of all permits beside a holder", cx.ttl() / 4, &mut second).await;
    two.release().await.unwrap();
    assert_eq!(cx.within("the large call is served", 20, second).await.unwrap().weight(), 3);
}

async fn one_of_many_nodes_that_poll_gets_a_free_lock(cx: Context) {
    const NODES: u32 = 10;
    let holder = cx.node("holder").await;
    let held = holder.mutex("runs").unwrap().acquire().await.unwrap();
    let refusals = Arc::new(AtomicU32::new(0));
    let mut pollers = JoinSet::new();
    for at in 0..NODES {
        let node = cx.node(&format!("node-{at}")).await;
        let refusals = Arc::clone(&refusals);
        let mutex = node.mutex("runs").unwrap();
        assert!(mutex.try_acquire().await.unwrap().is_none());
        pollers.spawn(async move {
            loop {
                if let Some(guard) = mutex.try_acquire().await.unwrap() {
                    return (guard, node);
                }
                refusals.fetch_add(1, Ordering::Relaxed);
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        });
    }
    cx.until("the nodes poll", 20, async || refusals.load(Ordering::Relaxed) > 3 * NODES).await;
    let judge = cx.session().await;
    queued(&cx, &*judge, "runs", 1).await;
    for _ in 0..10 {
        assert_eq!(queue_entries(&*judge, "runs").await.len(), 1, "no try must be in the way of another");
    }
    held.release().await.unwrap();
    let (guard, _node) = cx.within("a node gets the lock", 20, pollers.join_next()).await.unwrap().unwrap();
    assert!(guard.is_valid());
}

async fn a_node_that_polls_a_held_lock_writes_nothing(cx: Context) {
    let holder = cx.node("holder").await;
    let (node, counts) = counted_node(&cx, "node").await;
    let held = holder.semaphore("runs", 1).unwrap().acquire().await.unwrap();
    let semaphore = node.semaphore("runs", 1).unwrap();
    assert!(semaphore.try_acquire().await.unwrap().is_none());
    queued(&cx, &*cx.session().await, "runs", 1).await;
    let before = counts.commits();
    for _ in 0..5 {
        assert!(semaphore.try_acquire().await.unwrap().is_none());
    }
    assert_eq!(counts.commits(), before);
    held.release().await.unwrap();
    semaphore.try_acquire().await.unwrap().expect("the permit is free").release().await.unwrap();
    let before = cx.settled("the node is idle", || counts.others()).await;
    let _guard = semaphore.try_acquire().await.unwrap().expect("the permit is free");
    assert_eq!(counts.others() - before, 1, "after a grant, a try must take one request again");
}

async fn a_higher_number_admits_a_waiter_and_a_lower_one_takes_no_permit_away(cx: Context) {
    let first = cx.node("first").await;
    let second = cx.node("second").await;
    let operator = cx.operator().await;
    let here = first.semaphore("runs", 2).unwrap();
    let there = second.semaphore("runs", 2).unwrap();
    let mut held = vec![here.acquire().await.unwrap(), here.acquire().await.unwrap()];
    let acquire = || {
        let there = there.clone();
        begin(async move { there.acquire().await.unwrap() })
    };
    let waiter = acquire().await;
    queued(&cx, &*cx.session().await, "runs", 3).await;
    set_permits(&operator, 3).await;
    held.push(cx.within("the waiter is admitted", 20, waiter).await.unwrap());
    let mut waiter = acquire().await;
    queued(&cx, &*cx.session().await, "runs", 4).await;
    set_permits(&operator, 1).await;
    let lock = inspect(&first).await;
    assert_eq!((lock.kind, lock.permits_are_set), (LockKind::Semaphore(1), true));
    assert_eq!((lock.holders.len(), lock.waiters.len()), (3, 1), "operators must see who still holds");
    while held.len() > 1 {
        held.remove(0).release().await.unwrap();
        cx.not_within("an acquire beyond the lower number", cx.ttl() / 4, &mut waiter).await;
        assert!(held.iter().all(|guard| guard.is_valid()));
    }
    held.remove(0).release().await.unwrap();
    assert!(cx.within("the waiter is admitted", 20, waiter).await.unwrap().is_valid());
}

async fn a_number_that_was_set_overrides_those_of_the_callers(cx: Context) {
    let first = cx.node("first").await;
    let second = cx.node("second").await;
    let small = first.semaphore("runs", 2).unwrap();
    let large = second.semaphore("runs", 16).unwrap();
    set_permits(&first, 5).await;
    assert_eq!(inspect(&second).await.kind, LockKind::Semaphore(5), "an unused semaphore must show it too");
    let four = cx.within("a caller gets more than its own number", 20, small.acquire_many(4)).await.unwrap();
    let one = cx.within("a caller with another number is served", 20, large.acquire()).await.unwrap();
    assert!(large.try_acquire().await.unwrap().is_none() && small.try_acquire().await.unwrap().is_none());
    one.release().await.unwrap();
    four.release().await.unwrap();
    queued(&cx, &*cx.session().await, "runs", 0).await;
    for _ in 0..2 {
        assert_eq!(first.steer().reset_permits("runs").await.unwrap(), Answer::Done);
    }
    assert_eq!(first.inspect().lock("runs").await.unwrap().found, None);
    refused(small.acquire_many(4).await, ErrorKind::InvalidInput);
    // That call has queued, because its node still knew the larger number.
    queued(&cx, &*cx.session().await, "runs", 0).await;
    let _all = cx.within("the callers' number applies again", 20, large.acquire_many(16)).await.unwrap();
    refused(small.acquire().await, ErrorKind::TypeMismatch);
}

async fn operators_see_all_holders_after_a_reset(cx: Context) {
    let first = cx.node("first").await;
    let second = cx.node("second").await;
    let small = first.semaphore("runs", 1).unwrap();
    let other = second.semaphore("runs", 2).unwrap();
    set_permits(&first, 3).await;
    let mut held = Vec::new();
    for semaphore in [&small, &small, &other] {
        held.push(cx.within("a caller is served", 20, semaphore.acquire()).await.unwrap());
    }
    for _ in 0..2 {
        assert_eq!(first.steer().reset_permits("runs").await.unwrap(), Answer::Done);
        let lock = inspect(&second).await;
        assert_eq!((lock.kind, lock.permits_are_set), (LockKind::Semaphore(1), false));
        assert_eq!((lock.holders.len(), lock.waiters.len()), (3, 0));
    }
    for guard in held {
        guard.release().await.unwrap();
    }
    queued(&cx, &*cx.session().await, "runs", 0).await;
    assert_eq!(first.inspect().lock("runs").await.unwrap().found, None);
    let _only = cx.within("the callers' number applies again", 20, small.acquire()).await.unwrap();
    assert!(small.try_acquire().await.unwrap().is_none());
}

async fn a_waiter_that_can_no_longer_fit_fails(cx: Context) {
    let first = cx.node("first").await;
    let second = cx.node("second").await;
    let held = first.semaphore("runs", 4).unwrap().acquire_many(4).await.unwrap();
    let acquire = |weight| {
        let semaphore = second.semaphore("runs", 4).unwrap();
        begin(async move { semaphore.acquire_many(weight).await })
    };
    let large = acquire(3).await;
    let small = acquire(2).await;
    queued(&cx, &*cx.session().await, "runs", 2).await;
    set_permits(&first, 2).await;
    let error = refused(cx.within("the large call fails", 20, large).await.unwrap(), ErrorKind::InvalidInput);
    assert!(error.to_string().contains("is set to 2 permits"), "{error}");
    assert!(held.is_valid() && !small.is_finished());
    held.release().await.unwrap();
    assert_eq!(cx.within("the small call is served", 20, small).await.unwrap().unwrap().weight(), 2);
}

async fn a_try_sees_a_higher_number_although_its_own_node_is_full(cx: Context) {
    let node = cx.node("node").await;
    let operator = cx.operator().await;
    let semaphore = node.semaphore("runs", 1).unwrap();
    let _first = semaphore.acquire().await.unwrap();
    assert!(semaphore.try_acquire().await.unwrap().is_none());
    set_permits(&operator, 2).await;
    assert!(semaphore.try_acquire().await.unwrap().is_some());
}

async fn only_a_semaphore_gets_a_valid_number(cx: Context) {
    let node = cx.node("node").await;
    for permits in [0, Semaphore::MAX_PERMITS + 1] {
        refused(node.steer().set_permits("runs", permits).await, ErrorKind::InvalidInput);
    }
    let _held = node.mutex("runs").unwrap().acquire().await.unwrap();
    for answer in [node.steer().set_permits("runs", 2).await, node.steer().pause_semaphore("runs").await] {
        let answer = answer.unwrap();
        assert!(matches!(&answer, Answer::Refused(why) if why.contains("another kind of lock")), "{answer}");
    }
}

async fn a_pause_keeps_holders_and_the_order_of_waiters(cx: Context) {
    let operator = cx.operator().await;
    let judge = cx.session().await;
    let nodes = [cx.node("holder").await, cx.node("first").await, cx.node("second").await];
    let acquire = |node: &Coordinator| {
        let semaphore = node.semaphore("runs", 1).unwrap();
        begin(async move { semaphore.acquire().await.unwrap() })
    };
    let held = nodes[0].semaphore("runs", 1).unwrap().acquire().await.unwrap();
    let mut first = acquire(&nodes[1]).await;
    queued(&cx, &*judge, "runs", 2).await;
    pause(&operator).await;
    let second = acquire(&nodes[2]).await;
    queued(&cx, &*judge, "runs", 3).await;
    assert!(held.is_valid());
    assert_eq!(inspect(&operator).await.holders.len(), 1);
    held.release().await.unwrap();
    cx.not_within("an acquire in a pause", cx.ttl() / 4, &mut first).await;
    let report = operator.inspect().lock("runs").await.unwrap();
    assert_eq!(Vec::from_iter(report.problems.iter().map(|it| it.cause)), [Cause::Paused]);
    let lock = report.found.unwrap();
    assert_eq!((lock.paused, lock.holders.len(), lock.waiters.len()), (true, 0, 2));
    resume(&operator).await;
    let first = cx.within("the first waiter is admitted", 20, first).await.unwrap();
    assert!(!second.is_finished());
    first.release().await.unwrap();
    assert!(cx.within("the second waiter is admitted", 20, second).await.unwrap().is_valid());
}

async fn a_try_fails_in_a_pause_and_succeeds_after_it(cx: Context) {
    let node = cx.node("node").await;
    let semaphore = node.semaphore("runs", 3).unwrap();
    let try_acquire = async || cx.within("a try is answered", 20, semaphore.try_acquire()).await.unwrap();
    pause(&node).await;
    assert!(try_acquire().await.is_none());
    resume(&node).await;
    try_acquire().await.unwrap().release().await.unwrap();
    pause(&node).await;
    let mut waiters = Vec::new();
    for _ in 0..5 {
        let waiting = semaphore.clone();
        waiters.push(begin(async move { waiting.acquire().await.map(drop) }).await);
        assert!(try_acquire().await.is_none(), "behind {} waiters", waiters.len());
    }
    let error = semaphore.acquire_timeout(cx.ttl() / 4).await.unwrap_err();
    assert!(error.to_string().contains("has paused it"), "{error}");
    resume(&node).await;
    for waiter in waiters {
        cx.within("a waiter is admitted", 20, waiter).await.unwrap().unwrap();
    }
}

async fn a_pause_and_a_number_do_not_undo_each_other(cx: Context) {
    let node = cx.node("node").await;
    let state = async || {
        let lock = inspect(&node).await;
        (lock.kind, lock.paused)
    };
    set_permits(&node, 4).await;
    pause(&node).await;
    assert_eq!(state().await, (LockKind::Semaphore(4), true));
    set_permits(&node, 5).await;
    assert_eq!(state().await, (LockKind::Semaphore(5), true));
    resume(&node).await;
    assert_eq!(state().await, (LockKind::Semaphore(5), false));
    pause(&node).await;
    assert_eq!(node.steer().reset_permits("runs").await.unwrap(), Answer::Done);
    assert_eq!(state().await, (LockKind::Semaphore(0), true));
    resume(&node).await;
    assert_eq!(node.inspect().lock("runs").await.unwrap().found, None);
}

async fn a_pause_of_a_busy_semaphore_leaves_no_holder_and_loses_no_caller(cx: Context) {
    let operator = cx.operator().await;
    let grants = Arc::new(AtomicU32::new(0));
    let mut callers = JoinSet::new();
    for name in ["a", "b", "c"] {
        let node = cx.node(name).await;
        for _ in 0..3 {
            let node = node.clone();
            let grants = Arc::clone(&grants);
            callers.spawn(async move {
                let semaphore = node.semaphore("runs", 4).unwrap();
                while let Ok(guard) = semaphore.acquire().await {
                    grants.fetch_add(1, Ordering::SeqCst);
                    tokio::time::sleep(Duration::from_millis(3)).await;
                    drop(guard);
                }
            });
        }
    }
    let count = || grants.load(Ordering::SeqCst);
    for _ in 0..3 {
        let before = count();
        cx.until("callers are admitted", 20, async || count() >= before + 20).await;
        pause(&operator).await;
        cx.until("the holders leave", 20, async || inspect(&operator).await.holders.is_empty()).await;
        let before = count();
        tokio::time::sleep(cx.ttl() / 8).await;
        assert_eq!(count(), before, "a caller was admitted in a pause");
        resume(&operator).await;
    }
    assert!(callers.try_join_next().is_none(), "a caller has failed");
}

async fn a_pause_is_refused_beside_an_earlier_release(cx: Context) {
    let old = cx.node("old").await;
    let new = cx.node("new").await;
    let store = cx.session().await;
    let registration = store.all(&Collection::parse(&["_ha", "nodes", "old"]).unwrap()).await.remove(0);
    let mut record: serde_json::Value = serde_json::from_slice(registration.value()).unwrap();
    record["protocol"] = 0.into();
    store.apply(Txn::new().update(registration.stamp().clone(), record.to_string())).await;
    let answer = new.steer().pause_semaphore("runs").await.unwrap();
    assert!(matches!(&answer, Answer::Refused(why) if why.contains("runs on old")), "{answer}");
    old.shutdown(cx.ttl()).await.unwrap();
    pause(&new).await;
}

async fn a_node_with_another_number_fails_no_other(cx: Context) {
    let old = cx.node("old").await;
    let other = cx.node("other").await;
    let new = cx.node("new").await;
    let _long = old.semaphore("runs", 8).unwrap().acquire().await.unwrap();
    let unchanged = other.semaphore("runs", 8).unwrap();
    for number in 9..20 {
        // Each number is the first call of its engine, which has an entry for a moment.
        let updated = new.semaphore("runs", number).unwrap();
        let both = async { tokio::join!(biased; updated.acquire(), unchanged.acquire()) };
        let (of_updated, of_unchanged) = cx.within("both calls are answered", 20, both).await;
        refused(of_updated, ErrorKind::TypeMismatch);
        of_unchanged.unwrap().release().await.unwrap();
    }
}

async fn a_crowd_of_callers_never_exceeds_many_permits(cx: Context) {
    const PERMITS: u32 = 24;
    let shares = Arc::new(Shares::new(PERMITS.into()));
    let mut nodes = Vec::new();
    let mut tasks = JoinSet::new();
    for at in 0..3 {
        let node = cx.node(&format!("node-{at}")).await;
        for caller in 0..16 {
            let semaphore = node.semaphore("runs", PERMITS).unwrap();
            let shares = Arc::clone(&shares);
            tasks.spawn(async move {
                for round in 0..4 {
                    let guard = semaphore.acquire().await.unwrap();
                    shares.enter(&guard, 1);
                    tokio::time::sleep(Duration::from_millis(100 + 10 * ((caller + round) % 16))).await;
                    shares.leave(&guard);
                }
            });
        }
        nodes.push(node);
    }
    cx.within("all tasks have had their permits", 100, tasks.join_all()).await;
    assert_eq!(shares.uses(), 3 * 16 * 4);
    queued(&cx, &*cx.session().await, "runs", 0).await;
}

async fn a_timeout_blames_a_holder_only_if_there_is_one(cx: Context) {
    let first = cx.node("first").await;
    let second = cx.node("second").await;
    let here = first.mutex("runs").unwrap();
    let there = second.mutex("runs").unwrap();
    let cause = |answer| refused(answer, ErrorKind::Timeout).to_string();
    let text = cause(here.acquire_timeout(Duration::ZERO).await);
    assert!(text.contains("may be free") && !text.contains("it is held"), "{text}");
    let _held = here.acquire().await.unwrap();
    let text = cause(here.acquire_timeout(Duration::ZERO).await);
    assert!(text.contains("it is held by this process"), "{text}");
    // On a slow store, the first answer can come after the timeout.
    let is_blamed = async || cause(there.acquire_timeout(cx.ttl() / 4).await).contains("inspect the lock");
    cx.until("a timeout names the holder", 20, is_blamed).await;
}

async fn a_timeout_names_a_store_that_does_not_answer(cx: Context) {
    let node = cx.node("node").await;
    let mutex = node.mutex("runs").unwrap();
    cx.inject(Fault::Cut(name("node"))).await;
    let text = refused(mutex.acquire_timeout(cx.ttl() / 4).await, ErrorKind::Timeout).to_string();
    assert!(text.contains("may be free") || text.contains("no session"), "{text}");
    cx.inject(Fault::Heal(name("node"))).await;
}
