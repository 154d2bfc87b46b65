//! Futures of mutexes, elections and `connect`, dropped after each poll. No orphaned entry remains
//! to block a waiter.

use ha_core::Coordinator;
use ha_core::spi::Session;
use tokio::task::JoinHandle;

use super::POLLS;
use crate::cases::common::{COMMITS, YIELDS, lose_reply_or_delay, slow_and_quick};
use crate::faults::Fault;
use crate::fixtures::{Context, abandon_after, candidates, leader_entry, name, polls_of, queue_entries};

crate::case::cases! {
    "cancellation";
    an_acquire_dropped_at_any_point_leaves_no_ghost { guarantee: "G75", needs: [YIELDS] }
    a_waiting_acquire_dropped_at_any_point_blocks_nobody { guarantee: "G75", needs: [YIELDS] }
    a_hand_over_to_a_caller_that_gives_up_goes_to_the_next { guarantee: "G75", needs: [YIELDS] }
    a_try_dropped_at_any_point_leaves_no_ghost { guarantee: "G75", needs: [YIELDS] }
    a_release_dropped_at_any_point_frees_the_lock { guarantee: "G75", needs: [YIELDS] }
    an_acquire_whose_reply_is_lost_and_that_is_dropped_leaves_no_ghost { guarantee: "G75", needs: [COMMITS] }
    a_campaign_dropped_at_any_point_leaves_no_ghost { guarantee: "G80", needs: [YIELDS] }
    a_waiting_campaign_dropped_at_any_point_blocks_nobody { guarantee: "G80", needs: [YIELDS] }
    a_resignation_dropped_at_any_point_is_made { guarantee: "G80", needs: [YIELDS] }
    a_campaign_whose_reply_is_lost_and_that_is_dropped_leaves_no_ghost { guarantee: "G80", needs: [COMMITS] }
    a_connect_dropped_at_any_point_leaves_nothing_that_blocks { guarantee: "G57", needs: [YIELDS] }
}

/// Checks that both nodes can take the lock, and that the queue is then empty.
async fn assert_free(cx: &Context, nodes: [&Coordinator; 2], judge: &dyn Session, polls: usize) {
    for node in nodes {
        let guard = cx.within("the lock is free", 10, node.mutex("deploy").unwrap().acquire()).await.unwrap();
        assert!(guard.is_valid(), "after {polls} polls");
        guard.release().await.unwrap();
    }
    cx.until("the queue is empty", 10, async || queue_entries(judge, "deploy").await.is_empty()).await;
}

async fn an_acquire_dropped_at_any_point_leaves_no_ghost(cx: Context) {
    let (slow, quick) = slow_and_quick(&cx).await;
    let judge = cx.session().await;
    let mutex = slow.mutex("deploy").unwrap();
    let mut acquired = 0;
    for polls in 0..POLLS {
        if let Some(guard) = abandon_after(polls_of(polls, POLLS), mutex.acquire()).await {
            acquired += 1;
            assert!(guard.unwrap().is_valid());
        }
        assert_free(&cx, [&quick, &slow], &*judge, polls).await;
    }
    assert!((1..POLLS).contains(&acquired), "{acquired} of {POLLS} calls finished before the drop");
}

async fn a_waiting_acquire_dropped_at_any_point_blocks_nobody(cx: Context) {
    let (slow, quick) = slow_and_quick(&cx).await;
    let judge = cx.session().await;
    let mutex = slow.mutex("deploy").unwrap();
    for polls in 0..POLLS {
        let held = quick.mutex("deploy").unwrap().acquire().await.unwrap();
        let never = abandon_after(polls, mutex.acquire()).await;
        assert!(never.is_none() && held.is_valid());
        held.release().await.unwrap();
        assert_free(&cx, [&quick, &slow], &*judge, polls).await;
    }
}

/// Aborts a task. That drops its pending call, or the guard that the call has returned.
fn give_up<T>(task: JoinHandle<T>) {
    task.abort();
    drop(task);
}

/// The holder releases the lock while the next waiter gives up.
async fn a_hand_over_to_a_caller_that_gives_up_goes_to_the_next(cx: Context) {
    let (slow, quick) = slow_and_quick(&cx).await;
    let (third, judge) = (cx.node("third").await, cx.session().await);
    for polls in 0..POLLS {
        let held = quick.mutex("deploy").unwrap().acquire().await.unwrap();
        let next = slow.mutex("deploy").unwrap();
        let fickle = tokio::spawn(async move { next.acquire().await.unwrap() });
        cx.until("the first waiter is queued", 10, async || {
            queue_entries(&*judge, "deploy").await.len() == 2
        })
        .await;
        let last = third.mutex("deploy").unwrap();
        let patient = tokio::spawn(async move { last.acquire().await.unwrap() });
        cx.until("the last waiter is queued", 10, async || queue_entries(&*judge, "deploy").await.len() == 3)
            .await;
        let _released = abandon_after(polls, held.release()).await;
        give_up(fickle);
        let guard = cx.within("the last waiter has the lock", 10, patient).await.unwrap();
        assert!(guard.is_valid(), "after {polls} polls");
        drop(guard);
        assert_free(&cx, [&quick, &slow], &*judge, polls).await;
    }
}

async fn a_try_dropped_at_any_point_leaves_no_ghost(cx: Context) {
    let (slow, quick) = slow_and_quick(&cx).await;
    let judge = cx.session().await;
    let mutex = slow.mutex("deploy").unwrap();
    for polls in 0..POLLS {
        drop(abandon_after(polls, mutex.try_acquire()).await);
        assert_free(&cx, [&quick, &slow], &*judge, polls).await;
        let held = quick.mutex("deploy").unwrap().acquire().await.unwrap();
        drop(abandon_after(polls, mutex.try_acquire()).await);
        held.release().await.unwrap();
        assert_free(&cx, [&quick, &slow], &*judge, polls).await;
    }
}

async fn a_release_dropped_at_any_point_frees_the_lock(cx: Context) {
    let (slow, quick) = slow_and_quick(&cx).await;
    let judge = cx.session().await;
    for polls in 0..POLLS {
        let guard = slow.mutex("deploy").unwrap().acquire().await.unwrap();
        let grant = guard.grant();
        let _released = abandon_after(polls, guard.release()).await;
        assert!(!grant.is_valid(), "after {polls} polls");
        assert_free(&cx, [&quick, &slow], &*judge, polls).await;
    }
}

async fn an_acquire_whose_reply_is_lost_and_that_is_dropped_leaves_no_ghost(cx: Context) {
    let (node, other, judge) = (cx.node("node").await, cx.node("other").await, cx.session().await);
    let mutex = node.mutex("deploy").unwrap();
    for polls in 1..POLLS {
        lose_reply_or_delay(&cx, "node", polls).await;
        drop(abandon_after(polls, mutex.acquire()).await);
        assert_free(&cx, [&other, &node], &*judge, polls).await;
    }
}

/// Checks that both nodes can be elected, and that no leader or candidate then remains.
async fn assert_vacant(cx: &Context, nodes: [&Coordinator; 2], judge: &dyn Session, polls: usize) {
    for node in nodes {
        let election = node.election("timers").unwrap();
        let leadership = cx.within("the node is elected", 10, election.campaign()).await.unwrap();
        assert!(leadership.is_valid(), "after {polls} polls");
        leadership.resign().await.unwrap();
    }
    cx.until("no node leads or stands", 10, async || {
        leader_entry(judge, "timers").await.is_none() && candidates(judge, "timers").await.is_empty()
    })
    .await;
}

async fn a_campaign_dropped_at_any_point_leaves_no_ghost(cx: Context) {
    let (slow, quick) = slow_and_quick(&cx).await;
    let judge = cx.session().await;
    let election = slow.election("timers").unwrap();
    let mut elected = 0;
    for polls in 0..POLLS {
        if let Some(leadership) = abandon_after(polls_of(polls, POLLS), election.campaign()).await {
            elected += 1;
            assert!(leadership.unwrap().is_valid());
        }
        assert_vacant(&cx, [&quick, &slow], &*judge, polls).await;
    }
    assert!((1..POLLS).contains(&elected), "{elected} of {POLLS} campaigns finished before the drop");
}

async fn a_waiting_campaign_dropped_at_any_point_blocks_nobody(cx: Context) {
    let (slow, quick) = slow_and_quick(&cx).await;
    let (third, judge) = (cx.node("third").await, cx.session().await);
    for polls in 0..POLLS {
        let leading = quick.election("timers").unwrap().campaign().await.unwrap();
        let election = slow.election("timers").unwrap().priority(1).preempt(false);
        let fickle = tokio::spawn(async move { election.campaign().await.unwrap() });
        cx.until("the candidate stands", 10, async || candidates(&*judge, "timers").await.len() == 2).await;
        let _resigned = abandon_after(polls, leading.resign()).await;
        give_up(fickle);
        assert_vacant(&cx, [&third, &slow], &*judge, polls).await;
    }
}

async fn a_resignation_dropped_at_any_point_is_made(cx: Context) {
    let (slow, quick) = slow_and_quick(&cx).await;
    let judge = cx.session().await;
    for polls in 0..POLLS {
        let leading = slow.election("timers").unwrap().campaign().await.unwrap();
        let grant = leading.grant();
        let _resigned = abandon_after(polls, leading.resign()).await;
        assert!(!grant.is_valid(), "after {polls} polls");
        assert_vacant(&cx, [&quick, &slow], &*judge, polls).await;
    }
}

async fn a_campaign_whose_reply_is_lost_and_that_is_dropped_leaves_no_ghost(cx: Context) {
    let (node, other, judge) = (cx.node("node").await, cx.node("other").await, cx.session().await);
    let election = node.election("timers").unwrap();
    for polls in 1..POLLS {
        lose_reply_or_delay(&cx, "node", polls).await;
        drop(abandon_after(polls, election.campaign()).await);
        assert_vacant(&cx, [&other, &node], &*judge, polls).await;
    }
}

async fn a_connect_dropped_at_any_point_leaves_nothing_that_blocks(cx: Context) {
    cx.inject(Fault::YieldAlways(name("slow"))).await;
    let quick = cx.node("quick").await;
    for polls in 0..POLLS {
        let connected = abandon_after(polls, cx.builder("slow").connect()).await;
        drop(connected.map(Result::unwrap));
        let guard = quick.mutex("deploy").unwrap().try_acquire().await.unwrap();
        let guard = guard.unwrap_or_else(|| panic!("the lock is held after {polls} polls"));
        // The case waits for the release, or the next try would find the lock still held.
        guard.release().await.unwrap();
    }
}
