//! A leader that hangs is replaced, and a node that withholds its candidacy says so.

use std::time::Duration;

use ha_core::group::Profile;
use ha_core::inspect::Cause;
use ha_core::{Coordinator, CoordinatorBuilder, Heartbeat, LossReason};
use tokio::task::JoinSet;

use crate::InTime;
use crate::fixtures::{Context, stand};

crate::case::cases! {
    "heartbeats";
    a_standby_that_feeds_nothing_replaces_a_leader_that_hangs { guarantee: "G391" }
    a_node_campaigns_again_once_its_hung_work_has_ended { guarantee: "G391" }
    a_leader_that_hangs_in_a_hand_over_is_replaced { guarantee: "G391" }
    all_heartbeats_of_an_election_count { guarantee: "G391" }
    a_dropped_heartbeat_expires_until_another_replaces_it { guarantee: "G391" }
    all_heartbeats_of_a_member_count { guarantee: "G391" }
    a_withheld_candidacy_is_a_stall_and_a_problem { guarantee: "G392" }
    a_withheld_session_is_a_stall_and_a_problem { guarantee: "G392" }
    a_leader_that_withholds_its_session_is_named_in_the_problem { guarantee: "G392" }
}

fn heartbeat(cx: &Context) -> Heartbeat {
    Heartbeat::new(limit(cx)).unwrap()
}

fn limit(cx: &Context) -> Duration {
    cx.ttl()
}

/// Feeds `heartbeat` until the result is dropped.
fn feed(cx: &Context, heartbeat: &Heartbeat) -> JoinSet<()> {
    let heartbeat = heartbeat.clone();
    let every = limit(cx) / 20;
    let mut task = JoinSet::new();
    task.spawn(async move {
        loop {
            heartbeat.feed();
            tokio::time::sleep(every).await;
        }
    });
    task
}

/// A node checks for stalls after each renewal, so this one renews often.
fn brisk(cx: &Context, node: &str) -> CoordinatorBuilder {
    cx.builder(node).ttl(cx.ttl() * 4)
}

/// The recipe whose stall says that a heartbeat is missed.
fn withheld(node: &Coordinator) -> Option<&'static str> {
    node.health().stalls.iter().find(|stall| stall.cause == "heartbeat").map(|stall| stall.recipe)
}

async fn problem(node: &Coordinator) -> Option<(Cause, String)> {
    let election = node.inspect().election("timers").await.unwrap();
    election.problems.first().map(|problem| (problem.cause, problem.message.clone()))
}

async fn a_standby_that_feeds_nothing_replaces_a_leader_that_hangs(cx: Context) {
    let first = cx.node("first").await;
    let second = cx.node("second").await;
    let of_leader = heartbeat(&cx);
    let of_standby = heartbeat(&cx);
    let feeding = feed(&cx, &of_leader);
    let leading = first.election("timers").unwrap().term_heartbeat(&of_leader).campaign().await.unwrap();
    let standby = stand(&cx, &second, second.election("timers").unwrap().term_heartbeat(&of_standby)).await;
    tokio::time::sleep(limit(&cx) * 3 / 2).await;
    assert!(leading.is_valid() && withheld(&second).is_none());
    drop(feeding);
    assert_eq!(cx.assert_within("the leader resigns", 10, leading.lost()).await, LossReason::Unhealthy);
    let next = cx.within("the standby leads", 10, standby).await.unwrap();
    assert!(next.token() > leading.token());
    assert_eq!(cx.assert_within("its limit passes too", 10, next.lost()).await, LossReason::Unhealthy);
}

async fn a_node_campaigns_again_once_its_hung_work_has_ended(cx: Context) {
    let node = brisk(&cx, "node").connect().await.in_time();
    let heartbeat = heartbeat(&cx);
    let election = node.election("timers").unwrap().term_heartbeat(&heartbeat);
    let hung = election.campaign().await.unwrap();
    assert_eq!(cx.assert_within("the leader resigns", 10, hung.lost()).await, LossReason::Unhealthy);
    let attached_again = node.election("timers").unwrap().term_heartbeat(&heartbeat);
    cx.not_within("a campaign beside hung work", cx.ttl() / 2, attached_again.campaign()).await;
    cx.until("its health says why", 40, async || withheld(&node) == Some("election")).await;
    drop(hung);
    let hung = cx.within("the node leads once the work has ended", 10, election.campaign()).await.unwrap();
    cx.assert_within("the leader resigns again", 10, hung.lost()).await;
    let _feeding = feed(&cx, &heartbeat);
    assert!(cx.within("the node leads once it is fed", 10, election.campaign()).await.unwrap().is_valid());
}

async fn a_leader_that_hangs_in_a_hand_over_is_replaced(cx: Context) {
    let first = cx.node("first").await;
    let second = cx.node("second").await;
    let heartbeat = heartbeat(&cx);
    let feeding = feed(&cx, &heartbeat);
    let hung = first.election("timers").unwrap().term_heartbeat(&heartbeat).campaign().await.unwrap();
    let better = stand(&cx, &second, second.election("timers").unwrap().priority(1)).await;
    assert_eq!(cx.within("the leader is preempted", 20, hung.lost()).await, LossReason::Transferred);
    drop(feeding);
    assert!(cx.within("the better candidate leads", 10, better).await.unwrap().is_valid());
}

async fn all_heartbeats_of_an_election_count(cx: Context) {
    let node = cx.node("node").await;
    let main_loop = heartbeat(&cx);
    let database = heartbeat(&cx);
    let election = node.election("timers").unwrap().campaign_while(&main_loop).campaign_while(&database);
    tokio::time::sleep(limit(&cx) * 3 / 2).await;
    let _one = feed(&cx, &database);
    cx.not_within("a campaign with one silent heartbeat", cx.ttl() / 2, election.campaign()).await;
    let _both = feed(&cx, &main_loop);
    assert!(cx.within("the node leads", 10, election.campaign()).await.unwrap().is_valid());
}

async fn a_dropped_heartbeat_expires_until_another_replaces_it(cx: Context) {
    let node = cx.node("node").await;
    let kept = heartbeat(&cx);
    let dropped = heartbeat(&cx);
    let _feeding = feed(&cx, &kept);
    let election = node.election("timers").unwrap().campaign_while(&dropped).campaign_while(&kept);
    drop(dropped);
    tokio::time::sleep(limit(&cx) * 3 / 2).await;
    let election = election.campaign_while(&kept);
    cx.not_within("a campaign with a dropped heartbeat", cx.ttl() / 2, election.campaign()).await;
    let new = heartbeat(&cx);
    let _feeding = feed(&cx, &new);
    let leading = cx.within("the node leads", 10, election.campaign_while(&new).campaign()).await.unwrap();
    cx.not_within("the loss of the term", limit(&cx) * 3 / 2, leading.lost()).await;
}

async fn all_heartbeats_of_a_member_count(cx: Context) {
    let node = cx.node("node").await;
    let membership = node.group("workers").unwrap().join(Profile::new()).await.unwrap();
    let is_ready = async || node.inspect().group("workers").await.unwrap().found.unwrap().members[0].ready;
    let main_loop = heartbeat(&cx);
    let database = heartbeat(&cx);
    membership.ready_while(&main_loop);
    membership.ready_while(&database);
    cx.until("the member is not ready", 20, async || !is_ready().await).await;
    let _one = feed(&cx, &database);
    tokio::time::sleep(cx.ttl() / 2).await;
    assert!(!is_ready().await, "one heartbeat is still silent");
    let _both = feed(&cx, &main_loop);
    cx.until("the member is ready", 20, is_ready).await;
}

async fn a_withheld_candidacy_is_a_stall_and_a_problem(cx: Context) {
    let heartbeat = heartbeat(&cx);
    let standby = brisk(&cx, "standby").connect().await.in_time();
    let _attached = standby.election("timers").unwrap().campaign_while(&heartbeat);
    withhold_and_resume(&cx, &standby, &heartbeat, "election").await;
}

async fn a_withheld_session_is_a_stall_and_a_problem(cx: Context) {
    let heartbeat = heartbeat(&cx);
    let standby = cx.builder("standby").heartbeat(heartbeat.clone()).connect().await.in_time();
    withhold_and_resume(&cx, &standby, &heartbeat, "session").await;
}

async fn a_leader_that_withholds_its_session_is_named_in_the_problem(cx: Context) {
    let heartbeat = heartbeat(&cx);
    let operator = cx.node("operator").await;
    let feeding = feed(&cx, &heartbeat);
    let node = cx.builder("hung").heartbeat(heartbeat.clone()).connect().await.in_time();
    let _hung = node.election("timers").unwrap().campaign().await.unwrap();
    drop(feeding);
    let names_it =
        |(_, text): (Cause, String)| text.contains("hung does not campaign, because its heartbeat");
    cx.until("the problem names the cause", 20, async || problem(&operator).await.is_some_and(names_it))
        .await;
}

/// The standby stops feeding `heartbeat`, and the leader then resigns in good order.
async fn withhold_and_resume(cx: &Context, standby: &Coordinator, heartbeat: &Heartbeat, recipe: &str) {
    let feeding = feed(cx, heartbeat);
    let leader = cx.node("leader").await;
    let leading = leader.election("timers").unwrap().campaign().await.unwrap();
    let waiting = stand(cx, standby, standby.election("timers").unwrap()).await;
    drop(feeding);
    cx.until("the standby reports a stall", 40, async || withheld(standby) == Some(recipe)).await;
    let has_left =
        async || leader.inspect().election("timers").await.unwrap().found.unwrap().candidates.is_empty();
    cx.until("the standby has withdrawn", 20, has_left).await;
    assert_eq!(problem(&leader).await, None, "an election with a leader has no problem");
    leading.resign().await.unwrap();
    let names_it =
        |(cause, text): (Cause, String)| cause == Cause::NoLeader && text.contains("standby does not");
    cx.until("the vacancy is a problem", 20, async || problem(&leader).await.is_some_and(names_it)).await;
    let _feeding = feed(cx, heartbeat);
    let next = cx.within("the standby leads", 20, waiting).await.unwrap();
    cx.until("its stall ends", 40, async || withheld(standby).is_none()).await;
    next.resign().await.unwrap();
    let is_notice = async || problem(&leader).await.is_some_and(|(cause, _)| cause == Cause::Vacant);
    cx.until("a vacancy that no node wants is only a notice", 20, is_notice).await;
}
