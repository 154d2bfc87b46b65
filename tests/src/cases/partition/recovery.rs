//! Partitions run again without an operator, and routers keep their answers meanwhile.

use std::time::Duration;

use futures_util::future::join_all;
use ha_core::Coordinator;
use ha_core::group::Profile;
use ha_core::inspect::Cause;
use ha_core::partition::planner::Sticky;

use super::{Member, NAME, partitions, work};
use crate::InTime;
use crate::cases::common::CUT;
use crate::faults::Fault;
use crate::fixtures::{Context, HOUR, Ledger, Worker, name};

crate::case::cases! {
    "partitions_recovering";
    a_node_that_is_away_gets_no_partitions_of_others { guarantee: "G360" }
    sixty_members_restart_together { guarantee: "G360" }
    each_cold_start_waits_for_the_minimum_and_a_failover_does_not { guarantee: "G171" }
    an_outage_is_no_cold_start { guarantee: "G171", needs: [CUT] }
    an_idle_member_learns_that_it_stands_by_and_takes_over { guarantee: "G363" }
    stopped_partitions_move_while_a_shutdown_waits_for_another { guarantee: "G172" }
    an_owner_has_its_latest_address { guarantee: "G181" }
    a_router_keeps_members_and_owners_until_they_have_rejoined { guarantee: "G362", needs: [CUT] }
    partitions_of_an_earlier_process_are_a_problem { guarantee: "G339" }
}

async fn sixty_members_restart_together(cx: Context) {
    // The options keep the records of all dead members until the last new one has joined.
    let handle = |node: &Coordinator| partitions(node, 120).keep_for(HOUR).min_members(60);
    let ledger = Ledger::new();
    for _ in 0..2 {
        let mut members = Vec::new();
        for number in 0..60 {
            members.push(Member::start(&cx, &ledger, &format!("n{number}"), handle).await);
        }
        cx.until("all partitions run", 200, async || ledger.owners().len() == 120).await;
        join_all(members.into_iter().map(Member::stop)).await;
    }
}

async fn a_node_that_is_away_gets_no_partitions_of_others(cx: Context) {
    let ledger = Ledger::new();
    let start = |name| Member::start(&cx, &ledger, name, |node| partitions(node, 12));
    let (a, b, _c) = (start("a").await, start("b").await, start("c").await);
    ledger.until(&cx, ["a", "b", "c"], [4, 4, 4]).await;
    cx.within("the restart is announced", 30, partitions(&a.node, 12).announce_restart(HOUR)).await.unwrap();
    a.stop().await;
    b.stop().await;
    ledger.until(&cx, ["c"], [8]).await;
}

async fn each_cold_start_waits_for_the_minimum_and_a_failover_does_not(cx: Context) {
    let ledger = Ledger::new();
    let start = |name| Member::start(&cx, &ledger, name, |node| partitions(node, 1).min_members(2));
    for _ in 0..2 {
        let a = start("a").await;
        tokio::time::sleep(cx.ttl() / 2).await;
        assert!(ledger.owners().is_empty());
        let b = start("b").await;
        cx.until("the partition runs", 30, async || !ledger.owners().is_empty()).await;
        let (owner, idle) = if ledger.counts(["a"]) == [1] { (a, b) } else { (b, a) };
        owner.stop().await;
        ledger.until(&cx, [idle.node.node()], [1]).await;
        idle.stop().await;
    }
}

async fn an_outage_is_no_cold_start(cx: Context) {
    let handle = |node: &Coordinator| partitions(node, 2).min_members(2);
    let (ledger, a) = (Ledger::new(), cx.mortal_node("a").await);
    let (_a, b) = (Worker::start(&ledger, &a, handle(&a)), Member::start(&cx, &ledger, "b", handle).await);
    ledger.until(&cx, ["a", "b"], [1, 1]).await;
    b.stop().await;
    cx.inject(Fault::Cut(name("a"))).await;
    ledger.until(&cx, ["a"], [0]).await;
    cx.inject(Fault::Heal(name("a"))).await;
    ledger.until(&cx, ["a"], [2]).await;
}

async fn an_idle_member_learns_that_it_stands_by_and_takes_over(cx: Context) {
    let handle = |node: &Coordinator| partitions(node, 1).planner(Sticky::new().standbys(1));
    let ledger = Ledger::new();
    let a = Member::start(&cx, &ledger, "a", handle).await;
    ledger.until(&cx, ["a"], [1]).await;
    let (b, c) = (cx.node("b").await, cx.node("c").await);
    let mut standby = handle(&c).join().await.unwrap();
    cx.until("c stands by", 30, async || standby.standbys() == [0]).await;
    // Without standbys, the planner would prefer this node.
    let _other = handle(&b).join().await.unwrap();
    a.stop().await;
    assert_eq!(cx.within("c takes over", 30, standby.next()).await.unwrap().id(), 0);
}

async fn stopped_partitions_move_while_a_shutdown_waits_for_another(cx: Context) {
    let (ledger, a, b) = (Ledger::new(), cx.node("a").await, cx.node("b").await);
    let _a = work(&ledger, &a, 6);
    ledger.until(&cx, ["a"], [6]).await;
    let (mut ownership, mut owned) = (partitions(&b, 6).join().await.unwrap(), Vec::new());
    while owned.len() < 3 {
        owned.push(cx.within("b gets its share", 30, ownership.next()).await.unwrap());
    }
    let stop_slowly = async {
        owned[0].lost().await;
        owned.truncate(1);
        ledger.until(&cx, ["a"], [5]).await;
        assert!(!ledger.owners().contains_key(&owned[0].id()));
        owned.clear();
    };
    tokio::join!(b.shutdown(HOUR), stop_slowly).0.in_time();
    ledger.until(&cx, ["a"], [6]).await;
}

async fn an_owner_has_its_latest_address(cx: Context) {
    let a = cx.node("a").await;
    let handle = partitions(&a, 1).profile(Profile::new().address("old"));
    let ownership = handle.join().await.unwrap();
    let address = async || handle.owner_of(0).await.unwrap().and_then(|owner| owner.address);
    cx.until("the owner has its address", 30, async || address().await.as_deref() == Some("old")).await;
    ownership.membership().unwrap().update(|profile| profile.address("new")).await.unwrap();
    cx.until("the owner has the new one", 30, async || address().await.as_deref() == Some("new")).await;
}

async fn a_router_keeps_members_and_owners_until_they_have_rejoined(cx: Context) {
    let (ledger, a, witness) = (Ledger::new(), cx.mortal_node("a").await, cx.node("witness").await);
    let _a = work(&ledger, &a, 1);
    let router = cx.builder("router").observer().connect().await.in_time();
    let handle = partitions(&router, 1);
    let knows_a =
        async || handle.route(b"key").await.unwrap().is_some() && handle.owner_of(0).await.unwrap().is_some();
    let currency = async || {
        [handle.group().view().await.unwrap().is_current(), handle.layout().await.unwrap().is_current()]
    };
    cx.until("the router knows a", 30, &knows_a).await;

    cx.inject(Fault::Cut(name("router"))).await;
    cx.until("the router notices the outage", 30, async || currency().await == [false; 2]).await;
    cx.inject(Fault::Cut(name("a"))).await;
    cx.within("a expires", 30, partitions(&witness, 1).group().wait_until(|view| view.is_empty()))
        .await
        .unwrap();
    // A shorter interruption counts as a reconnect.
    tokio::time::sleep(Duration::from_secs(1)).await;
    let before = handle.group().view().await.unwrap().number();
    cx.inject(Fault::Heal(name("router"))).await;
    cx.until("the router is back", 30, async || handle.group().view().await.unwrap().number() > before).await;
    assert!(knows_a().await);
    assert_eq!(currency().await, [false; 2]);

    cx.inject(Fault::Heal(name("a"))).await;
    cx.until("a has rejoined", 30, async || currency().await == [true; 2] && knows_a().await).await;
}

async fn partitions_of_an_earlier_process_are_a_problem(cx: Context) {
    let ledger = Ledger::new();
    let a = Member::start(&cx, &ledger, "a", |node| partitions(node, 2).keep_for(HOUR)).await;
    ledger.until(&cx, ["a"], [2]).await;
    a.stop().await;
    let a = cx.node("a").await;
    let _unready = partitions(&a, 2).profile(Profile::new().ready(false)).join().await.unwrap();
    let [critical, problem] = &a.inspect().partitions(NAME).await.in_time().problems[..] else { panic!() };
    assert_eq!(critical.cause, Cause::NoneRunning);
    assert!(problem.cause == Cause::Incomplete && problem.message.contains("a has restarted"), "{problem}");
}
