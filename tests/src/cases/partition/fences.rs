//! The fence of a partition holds for its present owner alone.

use std::time::Duration;

use ha_core::partition::{DrainPolicy, OwnedPartition, Ownership};
use ha_core::spi::Txn;
use ha_core::{Coordinator, Fence};

use super::partitions;
use crate::InTime;
use crate::fixtures::Context;

crate::case::cases! {
    "partitions_fenced";
    the_fence_of_a_former_owner_fails_while_that_of_its_other_partition_holds { guarantee: "G416" }
    the_fence_of_a_partition_that_moves_by_force_fails_before_the_next_owner_starts { guarantee: "G416" }
}

async fn holds(node: &Coordinator, fence: &Fence) -> bool {
    node.store().commit(fence.guard(Txn::new())).await.in_time().is_committed()
}

async fn next(cx: &Context, ownership: &mut Ownership) -> OwnedPartition {
    cx.within("a partition is granted", 30, ownership.next()).await.unwrap()
}

async fn the_fence_of_a_former_owner_fails_while_that_of_its_other_partition_holds(cx: Context) {
    let (a, b) = (cx.node("a").await, cx.node("b").await);
    let mut first = partitions(&a, 2).join().await.unwrap();
    let [one, other] = [next(&cx, &mut first).await, next(&cx, &mut first).await];
    let mut second = partitions(&b, 2).join().await.unwrap();
    let revoked = async {
        tokio::select! { biased; _ = one.revoked() => true, _ = other.revoked() => false }
    };
    let is_first = cx.within("one is revoked", 30, revoked).await;
    let (moved, kept) = if is_first { (one, other) } else { (other, one) };
    let former = moved.to_fence();
    assert!(holds(&a, &former).await, "it may save its checkpoint");
    drop(moved);
    let present = next(&cx, &mut second).await;
    assert!(!holds(&a, &former).await, "the former owner can still write");
    assert!(holds(&b, &present.to_fence()).await && holds(&a, &kept.to_fence()).await);
}

async fn the_fence_of_a_partition_that_moves_by_force_fails_before_the_next_owner_starts(cx: Context) {
    let (a, b) = (cx.node("a").await, cx.node("b").await);
    let forced = |node| partitions(node, 2).fenced().drain(Duration::from_millis(1), DrainPolicy::Force);
    let mut first = forced(&a).join().await.unwrap();
    let hung = [next(&cx, &mut first).await, next(&cx, &mut first).await];
    let mut second = forced(&b).join().await.unwrap();
    let present = next(&cx, &mut second).await;
    let former = hung.iter().find(|it| it.id() == present.id()).unwrap();
    assert!(!holds(&b, &former.to_fence()).await, "the former owner can still write");
    assert!(holds(&b, &present.to_fence()).await);
}
