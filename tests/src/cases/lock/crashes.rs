//! Mutexes and elections when nodes die, connections break, or entries are deleted.

use std::collections::VecDeque;
use std::sync::Arc;

use ha_core::LossReason;
use ha_core::lock::MutexGuard;
use ha_core::spi::Txn;
use tokio::task::JoinSet;

use super::disturb_commits;
use crate::cases::common::{COMMITS, CUT, CUT_REPLIES, ENDS_SESSIONS, check_takeover_deadline};
use crate::faults::Fault;
use crate::fixtures::{Context, Protected, Stopwatch, candidates, name, queue_entries};
use crate::verbs::Verbs;

crate::case::cases! {
    "crashes";
    the_lock_of_a_dead_node_passes_within_its_ttl { guarantee: "G79" }
    leadership_of_a_dead_node_passes_within_its_ttl { guarantee: "G79" }
    a_waiter_that_dies_in_the_queue_promotes_nobody { guarantee: "G79", needs: [ENDS_SESSIONS] }
    a_waiter_whose_place_is_deleted_queues_again { guarantee: "G79" }
    a_waiter_whose_place_is_deleted_is_not_left_with_the_lock { guarantee: "G79" }
    a_candidate_whose_entry_is_deleted_stands_again { guarantee: "G79" }
    a_release_that_meets_a_broken_connection_is_made_later { guarantee: "G79", needs: [CUT] }
    a_release_whose_reply_is_cut_off_is_made { guarantee: "G79", needs: [CUT_REPLIES] }
    a_guard_dropped_while_cut_off_frees_the_lock_later { guarantee: "G79", needs: [CUT] }
    a_resignation_that_meets_a_broken_connection_is_made_later { guarantee: "G79", needs: [CUT] }
    a_node_that_is_cut_off_while_it_waits_goes_on_waiting { guarantee: "G79", needs: [CUT] }
    lost_requests_and_replies_make_no_second_holder { guarantee: "G70", needs: [COMMITS] }
    lost_requests_and_replies_make_no_second_leader { guarantee: "G60", needs: [COMMITS] }
}

async fn the_lock_of_a_dead_node_passes_within_its_ttl(cx: Context) {
    let second = cx.node("second").await;
    let (first, thread) = cx.dying_node("first").await;
    let guard = first.mutex("deploy").unwrap().acquire().await.unwrap();
    let dead = Stopwatch::start();
    thread.stop();
    let next =
        cx.within("the survivor has the lock", 10, second.mutex("deploy").unwrap().acquire()).await.unwrap();
    let took = dead.elapsed();
    assert!(next.token() > guard.token());
    check_takeover_deadline(&cx, &first, took);
}

async fn leadership_of_a_dead_node_passes_within_its_ttl(cx: Context) {
    let second = cx.node("second").await;
    let (first, thread) = cx.dying_node("first").await;
    let leading = first.election("timers").unwrap().campaign().await.unwrap();
    let dead = Stopwatch::start();
    thread.stop();
    let election = second.election("timers").unwrap();
    let next = cx.within("the survivor leads", 10, election.campaign()).await.unwrap();
    let took = dead.elapsed();
    assert!(next.token() > leading.token());
    check_takeover_deadline(&cx, &first, took);
}

async fn a_waiter_that_dies_in_the_queue_promotes_nobody(cx: Context) {
    let judge = cx.session().await;
    let (holder, doomed, last) = (cx.node("holder").await, cx.node("doomed").await, cx.node("last").await);
    let held = holder.mutex("deploy").unwrap().acquire().await.unwrap();
    let mut waiting = Vec::new();
    for (at, node) in [&doomed, &last].into_iter().enumerate() {
        let mutex = node.mutex("deploy").unwrap();
        waiting.push(tokio::spawn(async move { mutex.acquire().await.unwrap() }));
        let queued = async || queue_entries(&*judge, "deploy").await.len() == at + 2;
        cx.until("the waiter is queued", 10, queued).await;
    }
    let entry = queue_entries(&*judge, "deploy").await.remove(1);
    judge.end(entry.owner().unwrap()).await.unwrap();
    let mut next = waiting.remove(1);
    cx.not_within("the waiter behind the dead node", cx.ttl() * 2, &mut next).await;
    assert!(held.is_valid());
    held.release().await.unwrap();
    assert!(cx.within("the next waiter has the lock", 10, next).await.unwrap().is_valid());
}

async fn a_waiter_whose_place_is_deleted_queues_again(cx: Context) {
    let (judge, holder, waiter) = (cx.session().await, cx.node("holder").await, cx.node("waiter").await);
    let held = holder.mutex("deploy").unwrap().acquire().await.unwrap();
    let mutex = waiter.mutex("deploy").unwrap();
    let waiting = tokio::spawn(async move { mutex.acquire().await.unwrap() });
    cx.until("the waiter is queued", 10, async || queue_entries(&*judge, "deploy").await.len() == 2).await;
    let entry = queue_entries(&*judge, "deploy").await.remove(1);
    judge.apply(Txn::new().delete(entry.stamp().clone())).await;
    held.release().await.unwrap();
    let guard = cx.within("the waiter has the lock", 10, waiting).await.unwrap();
    let head = queue_entries(&*judge, "deploy").await.remove(0);
    assert_eq!(
        cx.token_of(&head).await,
        guard.token().as_u64(),
        "the token must belong to the new queue entry"
    );
    assert!(head.created() > entry.created());
}

/// The holder ahead of this waiter had to wait too, so it may send a release notice. The waiter may
/// then take the lock before it reads the queue and finds its own entry gone.
async fn a_waiter_whose_place_is_deleted_is_not_left_with_the_lock(cx: Context) {
    let judge = cx.session().await;
    let held = cx.node("first").await.mutex("deploy").unwrap().acquire().await.unwrap();
    let (mut nodes, mut waiting) = (Vec::new(), VecDeque::new());
    for name in ["second", "robbed", "last"] {
        let node = cx.node(name).await;
        let mutex = node.mutex("deploy").unwrap();
        nodes.push(node);
        waiting.push_back(tokio::spawn(async move { mutex.acquire().await.unwrap() }));
        cx.until("the waiter is queued", 10, async || {
            queue_entries(&*judge, "deploy").await.len() == nodes.len() + 1
        })
        .await;
    }
    held.release().await.unwrap();
    let second = cx.within("the second node has the lock", 10, waiting.pop_front().unwrap()).await.unwrap();
    let entry = queue_entries(&*judge, "deploy").await.remove(1);
    judge.apply(Txn::new().delete(entry.stamp().clone())).await;
    second.release().await.unwrap();
    let (robbed, last) = (waiting.pop_front().unwrap(), waiting.pop_front().unwrap());
    let last = cx.within("the last node has the lock", 10, last).await.unwrap();
    let lost = tokio::spawn(async move { robbed.await.unwrap().lost().await });
    let is_out = async || lost.is_finished() || queue_entries(&*judge, "deploy").await.len() == 2;
    cx.assert_until("the robbed node loses the lock or queues again", 10, is_out).await;
    if lost.is_finished() {
        assert_eq!(lost.await.unwrap(), LossReason::Removed);
    }
    assert!(last.is_valid());
}

async fn a_candidate_whose_entry_is_deleted_stands_again(cx: Context) {
    let (judge, leader, other) = (cx.session().await, cx.node("leader").await, cx.node("other").await);
    let leading = leader.election("timers").unwrap().campaign().await.unwrap();
    let election = other.election("timers").unwrap();
    let waiting = tokio::spawn(async move { election.campaign().await.unwrap() });
    cx.until("the candidate stands", 10, async || candidates(&*judge, "timers").await.len() == 2).await;
    for candidate in candidates(&*judge, "timers").await {
        judge.apply(Txn::new().delete(candidate.stamp().clone())).await;
    }
    leading.resign().await.unwrap();
    assert!(cx.within("the candidate leads", 10, waiting).await.unwrap().is_valid());
}

/// Releases the lock in the background while `fault` cuts the holder off, then heals the fault. The
/// other node must get the lock before any ttl runs out.
async fn release_through(cx: &Context, fault: Fault, release: impl FnOnce(MutexGuard)) {
    let (first, second) = (cx.node("first").await, cx.node("second").await);
    let guard = first.mutex("deploy").unwrap().acquire().await.unwrap();
    let grant = guard.grant();
    cx.inject(fault).await;
    release(guard);
    cx.assert_until("the grant is over", 2, async || !grant.is_valid()).await;
    tokio::time::sleep(cx.ttl() / 4).await;
    cx.inject(Fault::Heal(name("first"))).await;
    let next = cx
        .within("the other node has the lock", 10, second.mutex("deploy").unwrap().acquire())
        .await
        .unwrap();
    assert!(next.token() > grant.token());
    drop(first);
}

async fn a_release_that_meets_a_broken_connection_is_made_later(cx: Context) {
    release_through(&cx, Fault::Cut(name("first")), |guard| drop(tokio::spawn(guard.release()))).await;
}

async fn a_release_whose_reply_is_cut_off_is_made(cx: Context) {
    release_through(&cx, Fault::CutReplies(name("first")), |guard| drop(tokio::spawn(guard.release()))).await;
}

async fn a_guard_dropped_while_cut_off_frees_the_lock_later(cx: Context) {
    release_through(&cx, Fault::Cut(name("first")), drop).await;
}

async fn a_resignation_that_meets_a_broken_connection_is_made_later(cx: Context) {
    let (first, second) = (cx.node("first").await, cx.node("second").await);
    let leading = first.election("timers").unwrap().campaign().await.unwrap();
    let grant = leading.grant();
    cx.inject(Fault::Cut(name("first"))).await;
    let resigning = tokio::spawn(leading.resign());
    cx.assert_until("the grant is over", 2, async || !grant.is_valid()).await;
    tokio::time::sleep(cx.ttl() / 4).await;
    cx.inject(Fault::Heal(name("first"))).await;
    let next =
        cx.within("the other node leads", 10, second.election("timers").unwrap().campaign()).await.unwrap();
    assert!(next.token() > grant.token());
    cx.within("the resignation returns", 10, resigning).await.unwrap().unwrap();
}

async fn a_node_that_is_cut_off_while_it_waits_goes_on_waiting(cx: Context) {
    let (judge, holder, waiter) =
        (cx.session().await, cx.node("holder").await, cx.mortal_node("waiter").await);
    let held = holder.mutex("deploy").unwrap().acquire().await.unwrap();
    let mutex = waiter.mutex("deploy").unwrap();
    let waiting = tokio::spawn(async move { mutex.acquire().await.unwrap() });
    cx.until("the waiter is queued", 10, async || queue_entries(&*judge, "deploy").await.len() == 2).await;
    cx.inject(Fault::Cut(name("waiter"))).await;
    cx.until("the queue entry expires", 10, async || queue_entries(&*judge, "deploy").await.len() == 1).await;
    cx.inject(Fault::Heal(name("waiter"))).await;
    cx.until("the waiter is queued again", 10, async || queue_entries(&*judge, "deploy").await.len() == 2)
        .await;
    assert!(held.is_valid() && !waiting.is_finished());
    held.release().await.unwrap();
    assert!(cx.within("the waiter has the lock", 10, waiting).await.unwrap().is_valid());
}

async fn lost_requests_and_replies_make_no_second_holder(cx: Context) {
    let protected = Arc::new(Protected::default());
    let mut tasks = JoinSet::new();
    for at in 0..3 {
        let name = format!("node-{at}");
        let node = cx.node(&name).await;
        disturb_commits(&cx, &name, 100).await;
        let protected = Arc::clone(&protected);
        tasks.spawn(async move {
            let mutex = node.mutex("deploy").unwrap();
            for _ in 0..10 {
                let guard = mutex.acquire().await.unwrap();
                protected.enter(&guard.grant());
                tokio::task::yield_now().await;
                protected.leave(&guard.grant());
                guard.release().await.unwrap();
            }
        });
    }
    cx.within("all tasks have had the lock", 60, tasks.join_all()).await;
    assert_eq!(protected.uses(), 30);
}

async fn lost_requests_and_replies_make_no_second_leader(cx: Context) {
    let protected = Arc::new(Protected::default());
    let mut tasks = JoinSet::new();
    for at in 0..3 {
        let name = format!("node-{at}");
        let node = cx.node(&name).await;
        disturb_commits(&cx, &name, 100).await;
        let protected = Arc::clone(&protected);
        tasks.spawn(async move {
            let election = node.election("timers").unwrap();
            for _ in 0..10 {
                let leading = election.campaign().await.unwrap();
                protected.enter(&leading.grant());
                tokio::task::yield_now().await;
                protected.leave(&leading.grant());
                leading.resign().await.unwrap();
            }
        });
    }
    cx.within("all tasks have led", 60, tasks.join_all()).await;
    assert_eq!(protected.uses(), 30);
}
