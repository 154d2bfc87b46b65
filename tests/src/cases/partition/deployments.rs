//! A deployment lets the work save its checkpoint, and moves each partition once.

use std::collections::VecDeque;
use std::future::pending;
use std::time::Duration;

use ha_core::partition::planner::Sticky;
use ha_core::spi::Txn;
use ha_core::{Coordinator, Grant, LossReason};
use tokio::sync::watch;

use super::{Member, partitions, work};
use crate::InTime;
use crate::fixtures::{Context, HOUR, Ledger, Worker};

crate::case::cases! {
    "partitions_deploying";
    each_partition_saves_under_its_fence_and_moves_when_its_own_work_ends { guarantee: "G376" }
    a_leader_saves_under_its_fence_before_the_next_one_leads { guarantee: "G376" }
    work_that_does_not_end_loses_its_grant_in_the_second_phase { guarantee: "G376" }
    a_leader_whose_work_has_returned_delays_no_shutdown { guarantee: "G376" }
    partitions_that_drain_still_wait_for_a_restart { guarantee: "G376" }
    a_new_member_that_replaces_none_gets_its_share_later { guarantee: "G377" }
    replacing_ten_members_starts_each_partition_about_once { guarantee: "G377" }
    a_roll_out_passes_over_standbys_and_idle_old_members { guarantee: "G377" }
}

async fn assert_saves(node: &Coordinator, grant: &Grant) {
    assert!(grant.is_valid());
    assert!(node.store().commit(grant.fence(Txn::new())).await.in_time().is_committed());
}

async fn each_partition_saves_under_its_fence_and_moves_when_its_own_work_ends(cx: Context) {
    let (ledger, a, b) = (Ledger::new(), cx.node("a").await, cx.node("b").await);
    let _a = work(&ledger, &a, 4);
    ledger.until(&cx, ["a"], [4]).await;
    let (mut ownership, mut owned) =
        (partitions(&b, 4).drain_at_shutdown().join().await.unwrap(), Vec::new());
    while owned.len() < 2 {
        owned.push(cx.within("b gets its share", 30, ownership.next()).await.unwrap());
    }
    let stop_one_by_one = async {
        for (partition, count) in owned.into_iter().zip(3..) {
            cx.within("it is revoked", 30, partition.revoked()).await;
            assert_saves(&b, &partition).await;
            assert!(!ledger.owners().contains_key(&partition.id()));
            drop(partition);
            ledger.until(&cx, ["a"], [count]).await;
        }
    };
    tokio::join!(cx.within("b stops", 90, b.shutdown(HOUR)), stop_one_by_one).0.in_time();
}

async fn a_leader_saves_under_its_fence_before_the_next_one_leads(cx: Context) {
    let (a, b, stage) = (cx.node("a").await, cx.node("b").await, watch::Sender::new("waits"));
    let (first, next) = (a.election("e").unwrap().drain_at_shutdown(), b.election("e").unwrap());
    let lead = first.run_with((&a, &stage, cx.ttl() / 4), |(node, stage, pause), grant| async move {
        stage.send_replace("leads");
        node.shutting_down().await;
        tokio::time::sleep(pause).await;
        assert_saves(node, &grant).await;
        stage.send_replace("has saved");
        Ok(())
    });
    let take_over = async {
        let _leadership = cx.within("b leads", 30, next.campaign()).await?;
        assert_eq!(*stage.borrow(), "has saved");
        Ok(())
    };
    let deploy = async {
        cx.until("a leads", 30, async || *stage.borrow() == "leads").await;
        tokio::try_join!(a.shutdown(HOUR), take_over)
    };
    tokio::try_join!(lead, deploy).in_time();
}

async fn work_that_does_not_end_loses_its_grant_in_the_second_phase(cx: Context) {
    let (ledger, a) = (Ledger::new(), cx.node("a").await);
    let worker = Worker::busy(&ledger, &a, partitions(&a, 1).drain_at_shutdown(), |_| pending());
    let leadership = a.election("e").unwrap().drain_at_shutdown().campaign().await.in_time();
    ledger.until(&cx, ["a"], [1]).await;
    let lost = cx.assert_within("the leadership is lost", 30, async move { leadership.lost().await });
    let (stopped, reason) = tokio::join!(a.shutdown(Duration::from_secs(2)), lost);
    assert_eq!((reason, ledger.counts(["a"])), (LossReason::Shutdown, [0]));
    cx.within("the runner ends", 30, worker.ended()).await;
    stopped.in_time();
}

async fn a_leader_whose_work_has_returned_delays_no_shutdown(cx: Context) {
    let a = cx.node("a").await;
    let election = a.election("e").unwrap().drain_at_shutdown();
    let has_led = tokio::sync::Notify::new();
    let stop = async {
        cx.within("a leads", 30, has_led.notified()).await;
        cx.within("a stops", 30, a.shutdown(HOUR)).await
    };
    let lead = election.run_with((), |(), _| async {
        has_led.notify_one();
        Ok(())
    });
    tokio::try_join!(lead, stop).in_time();
}

async fn partitions_that_drain_still_wait_for_a_restart(cx: Context) {
    let handle = |node: &Coordinator| partitions(node, 4).drain_at_shutdown().keep_for(HOUR);
    let (ledger, b, pause) = (Ledger::new(), cx.node("b").await, cx.ttl() / 10);
    let _a = Member::start(&cx, &ledger, "a", handle).await;
    let _b = Worker::busy(&ledger, &b, handle(&b), move |partition| async move {
        partition.revoked().await;
        tokio::time::sleep(pause * partition.id()).await;
    });
    ledger.until(&cx, ["a", "b"], [2, 2]).await;
    let (before, starts) = (ledger.owners(), ledger.starts());
    b.shutdown(HOUR).await.in_time();
    let _b = Member::start(&cx, &ledger, "b", handle).await;
    ledger.until(&cx, ["a", "b"], [2, 2]).await;
    assert_eq!((ledger.owners(), ledger.starts()), (before, starts + 2));
}

async fn a_new_member_that_replaces_none_gets_its_share_later(cx: Context) {
    let ledger = Ledger::new();
    let start =
        |name, span| Member::start(&cx, &ledger, name, move |it| partitions(it, 6).rebalance_after(span));
    let _a = start("a", HOUR).await;
    ledger.until(&cx, ["a"], [6]).await;
    let _others = (start("b", HOUR).await, start("c", cx.ttl() / 2).await);
    cx.until("c has its share", 30, async || matches!(ledger.counts(["b", "c"]), [0, 2 | 3])).await;
}

/// Replaces `size` members one by one, and returns how many starts that causes.
async fn starts_in_a_roll_out(cx: &Context, size: usize, count: u32, standbys: usize) -> u64 {
    let (ledger, mut members, mut before) = (Ledger::new(), VecDeque::new(), 0);
    for number in 0..2 * size {
        let span = if number < size { Duration::ZERO } else { HOUR };
        let handle = |node: &Coordinator| {
            let handle = partitions(node, count).planner(Sticky::new().standbys(standbys)).min_members(size);
            handle.drain_at_shutdown().rebalance_after(span)
        };
        members.push_back(Member::start(cx, &ledger, &format!("n{number}"), handle).await);
        if members.len() < size {
            continue;
        }
        // With `min_members`, a record shows that the assignor knows the member.
        let (set, node) = (handle(&members[0].node), format!("n{number}"));
        cx.until("it has joined", 30, async || set.layout().await.unwrap().counts().contains_key(&*node))
            .await;
        if number >= size {
            members.pop_front().unwrap().stop().await;
        }
        cx.until("all run", 30, async || ledger.owners().len() == count as usize).await;
        before = if number < size { ledger.starts() } else { before };
    }
    let shares = Vec::from_iter(members.iter().map(|it| ledger.counts([it.node.node()])[0]));
    assert!(shares.iter().max().unwrap() - shares.iter().min().unwrap() <= 1, "{shares:?}");
    ledger.starts() - before
}

async fn replacing_ten_members_starts_each_partition_about_once(cx: Context) {
    let starts = starts_in_a_roll_out(&cx, 10, 105, 0).await;
    assert!(starts <= 126, "{starts} starts");
}

async fn a_roll_out_passes_over_standbys_and_idle_old_members(cx: Context) {
    assert_eq!(starts_in_a_roll_out(&cx, 4, 3, 1).await, 3);
}
