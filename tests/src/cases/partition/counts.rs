//! Members that disagree about the number of partitions, as during a rolling upgrade.

use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use ha_core::partition::planner::Rendezvous;
use ha_core::{Coordinator, ErrorKind};

use super::{partitions, work};
use crate::fixtures::{Context, Ledger, Worker};
use crate::verbs::refused;

crate::case::cases! {
    "partitions_counts";
    a_canary_with_a_larger_count_keeps_its_numbers_and_takes_them_along { guarantee: "G214" }
    no_planner_hands_a_member_numbers_beyond_its_count { guarantee: "G214" }
    a_smaller_count_is_taken_once_all_members_have_stopped { guarantee: "G214" }
    a_growth_is_taken_back_by_members_that_say_so { guarantee: "G214" }
    a_shutdown_that_meets_the_join_waits_for_nothing { guarantee: "G182" }
}

async fn until_count(cx: &Context, node: &Coordinator, count: u32) {
    let shown = async || partitions(node, 1).layout().await.unwrap().partitions();
    cx.until("the count has changed", 30, async || shown().await == count).await;
}

fn knows_all_that_it_runs(ledger: &Ledger, node: &str, count: u32) -> bool {
    ledger.owners().into_iter().all(|(partition, owner)| owner != node || partition < count)
}

async fn a_canary_with_a_larger_count_keeps_its_numbers_and_takes_them_along(cx: Context) {
    let (ledger, old, canary) = (Ledger::new(), cx.node("old").await, cx.node("canary").await);
    let _old = work(&ledger, &old, 4);
    ledger.until(&cx, ["old"], [4]).await;
    let _canary = work(&ledger, &canary, 12);
    ledger.until(&cx, ["old", "canary"], [4, 8]).await;
    assert!(knows_all_that_it_runs(&ledger, "old", 4));
    let restarted = cx.node("restarted").await;
    let _restarted = work(&ledger, &restarted, 4);
    ledger.until(&cx, ["old", "restarted", "canary"], [2, 2, 8]).await;
    canary.shutdown(cx.ttl() * 10).await.unwrap();
    until_count(&cx, &old, 4).await;
    ledger.until(&cx, ["old", "restarted"], [2, 2]).await;
}

async fn no_planner_hands_a_member_numbers_beyond_its_count(cx: Context) {
    let (ledger, old, new) = (Ledger::new(), cx.node("old").await, cx.node("new").await);
    let _old = Worker::start(&ledger, &old, partitions(&old, 4).planner(Rendezvous::new()));
    ledger.until(&cx, ["old"], [4]).await;
    let _new = Worker::start(&ledger, &new, partitions(&new, 40).planner(Rendezvous::new()));
    cx.until("all partitions run", 30, async || ledger.owners().len() == 40).await;
    assert!(knows_all_that_it_runs(&ledger, "old", 4));
}

async fn a_smaller_count_is_taken_once_all_members_have_stopped(cx: Context) {
    let (ledger, wrong, right) = (Ledger::new(), cx.node("wrong").await, cx.node("right").await);
    let _wrong = work(&ledger, &wrong, 12);
    ledger.until(&cx, ["wrong"], [12]).await;
    wrong.shutdown(cx.ttl() * 10).await.unwrap();
    let _right = work(&ledger, &right, 4);
    until_count(&cx, &right, 4).await;
    ledger.until(&cx, ["right"], [4]).await;
}

async fn a_growth_is_taken_back_by_members_that_say_so(cx: Context) {
    let (ledger, a, b) = (Ledger::new(), cx.node("a").await, cx.node("b").await);
    let owned = partitions(&a, 4).join().await.unwrap();
    owned.grow(12).unwrap();
    until_count(&cx, &a, 12).await;
    owned.leave().await.unwrap();
    let refusal = refused(partitions(&b, 4).join().await, ErrorKind::InvalidInput);
    assert!(refusal.to_string().contains("shrinking"), "{refusal}");
    let _b = Worker::start(&ledger, &b, partitions(&b, 4).shrinking());
    until_count(&cx, &b, 4).await;
    let _a = work(&ledger, &a, 4);
    ledger.until(&cx, ["a", "b"], [2, 2]).await;
}

async fn a_shutdown_that_meets_the_join_waits_for_nothing(cx: Context) {
    let node = cx.node("node").await;
    // The guard keeps the shutdown open until the join has been polled again.
    let guard = node.mutex("clean-up").unwrap().acquire().await.unwrap();
    let shards = partitions(&node, 4);
    let mut run = pin!(shards.run(|partition, _| async move { partition.revoked().await }));
    while shards.group().read().await.unwrap().members().count() == 0 {
        assert!(poll_fn(|cx| Poll::Ready(run.as_mut().poll(cx))).await.is_pending());
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    let late = async {
        guard.lost().await;
        tokio::time::sleep(Duration::from_millis(100)).await;
        drop(poll_fn(|cx| Poll::Ready(run.as_mut().poll(cx))).await);
        drop(guard);
    };
    tokio::join!(node.shutdown(cx.ttl() * 5), late).0.unwrap();
}
