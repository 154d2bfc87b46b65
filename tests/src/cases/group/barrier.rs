//! A barrier waits until the members of a group have reached a version.

use ha_core::group::{Membership, Profile, Status};
use ha_core::{Coordinator, ErrorKind};

use crate::cases::common::LINEARIZABLE;
use crate::fixtures::Context;
use crate::verbs::refused;

crate::case::cases! {
    "barrier";
    it_waits_for_all_members_and_for_latecomers_unless_told_otherwise { guarantee: "G241" }
    it_passes_over_drained_members_and_waits_until_silent_ones_are_gone { guarantee: "G241" }
    a_read_of_a_group_shows_each_change_at_once { guarantee: "G242", needs: [LINEARIZABLE] }
}

async fn member(node: &Coordinator, version: u64) -> Membership {
    let membership = node.group("g").unwrap().join(Profile::new()).await.unwrap();
    membership.reached("config", version).await.unwrap();
    membership
}

async fn it_waits_for_all_members_and_for_latecomers_unless_told_otherwise(cx: Context) {
    let (a, b, operator) = (cx.node("a").await, cx.node("b").await, cx.operator().await);
    let all = operator.group("g").unwrap().barrier("config").unwrap();
    refused(all.wait_timeout(7, cx.ttl() / 4).await, ErrorKind::Timeout);
    let (first, early) = (member(&a, 6).await, all.clone().without_latecomers());
    let (mut for_all, mut for_early) = (Box::pin(all.wait(7)), Box::pin(early.wait(7)));
    cx.not_within("the barrier while a is behind", cx.ttl() / 4, &mut for_all).await;
    cx.not_within("the barrier while a is behind", cx.ttl(), &mut for_early).await;
    let late = member(&b, 1).await;
    first.reached("config", 10).await.unwrap();
    for_early.await.unwrap();
    all.clone().quorum(1).wait(7).await.unwrap();
    cx.not_within("the barrier while b is behind", cx.ttl() / 4, &mut for_all).await;
    late.reached("config", 7).await.unwrap();
    assert_eq!(for_all.await.unwrap().len(), 2);
}

async fn it_passes_over_drained_members_and_waits_until_silent_ones_are_gone(cx: Context) {
    let (a, b, (c, thread)) = (cx.node("a").await, cx.node("b").await, cx.dying_node("c").await);
    let _members = (member(&a, 7).await, member(&b, 1).await, member(&c, 1).await);
    let group = a.group("g").unwrap();
    group.set_status("b", Status::Drained).await.unwrap();
    thread.stop();
    let barrier = group.barrier("config").unwrap();
    assert_eq!(barrier.wait(7).await.unwrap().get("c"), None);
    let error = refused(barrier.with_drained().wait_timeout(7, cx.ttl()).await, ErrorKind::Timeout);
    assert!(error.to_string().ends_with("behind: b"), "{error}");
}

async fn a_read_of_a_group_shows_each_change_at_once(cx: Context) {
    let (a, operator) = (cx.node("a").await, cx.operator().await);
    let group = operator.group("g").unwrap();
    for _ in 0..5 {
        let membership = member(&a, 1).await;
        assert_eq!(group.read().await.unwrap().get("a").map(|a| a.incarnation), membership.incarnation());
        membership.leave().await.unwrap();
        assert!(group.read().await.unwrap().is_empty());
    }
}
