//! Work that stops does not stop in silence.

use std::pin::pin;

use ha_core::group::Profile;
use ha_core::job::Schedule;
use ha_core::{ErrorKind, Event, probe};

use crate::InTime;
use crate::fixtures::{Context, Counting, HOUR};

crate::case::cases! {
    "stalls";
    each_recipe_reports_a_full_store_and_its_recovery { guarantee: "G361" }
    a_runner_fails_if_its_coordinator_is_dropped { guarantee: "G364" }
}

const RECIPES: [&str; 7] = ["election", "group", "job", "lock", "partitions", "slots", "work-set"];

async fn each_recipe_reports_a_full_store_and_its_recovery(cx: Context) {
    let (backend, store) = Counting::wrap(cx.connect_as("a"));
    let node = cx.builder_on(backend, "a").ttl(cx.ttl() * 5).connect().await.in_time();
    let (work, mut events) = (node.work_set::<u8>("x").unwrap(), node.events());
    assert!(work.add("item", &0).await.in_time().is_new());
    store.set_full(true);
    let (election, group, mutex) =
        (node.election("x").unwrap(), node.group("x").unwrap(), node.mutex("x").unwrap());
    let (partitions, slots) = (node.partitions("x", 1).unwrap(), node.slots("x", 1).unwrap());
    let job = node.job("x", Schedule::every(HOUR).unwrap()).unwrap();
    let mut calls = Box::pin(async {
        tokio::try_join!(
            election.campaign(),
            group.join(Profile::new()),
            job.next(),
            mutex.acquire(),
            partitions.join(),
            slots.acquire(),
            work.next(1)
        )
    });
    let are_reported = async || node.health().stalls.iter().map(|stall| stall.recipe).eq(RECIPES);
    tokio::select! {
        ended = &mut calls => panic!("the calls ended on a full store: {ended:?}"),
        () = cx.until("each recipe reports its stall", 30, are_reported) => {}
    }
    let health = probe::health(&node);
    assert_eq!(health.status(), 200);
    for stall in &health.body().stalls {
        assert!(stall.name == "x" && stall.cause == "full" && stall.message.contains("no space"), "{stall}");
    }

    store.set_full(false);
    let _held = cx.within("the calls succeed", 30, calls).await.unwrap();
    let (mut stalled, mut resumed) = (Vec::new(), Vec::new());
    while resumed.len() < RECIPES.len() {
        match cx.within("each stall ends", 30, events.next()).await.unwrap() {
            Event::Stalled(stall) => stalled.push(stall.recipe),
            Event::Resumed { recipe, .. } => resumed.push(recipe),
            _ => {}
        }
    }
    for mut reported in [stalled, resumed] {
        reported.sort_unstable();
        assert_eq!(reported, RECIPES);
    }
    assert_eq!(node.health().stalls, []);
}

async fn a_runner_fails_if_its_coordinator_is_dropped(cx: Context) {
    let node = cx.node("a").await;
    let (work, election) = (node.work_set::<u8>("x").unwrap(), node.election("x").unwrap());
    let partitions = node.partitions("x", 1).unwrap();
    drop(node);
    let runners = pin!(async {
        [
            work.run_with(1, (), |(), _| async { Ok(()) }).await,
            election.run_with((), |(), _| async { Ok(()) }).await,
            partitions.run_with((), |(), _, _| async { Ok(()) }).await,
        ]
    });
    for ended in cx.within("the runners end", 30, runners).await {
        let error = ended.unwrap_err();
        assert!(error.kind() == ErrorKind::Closed && error.reason().contains("was dropped"), "{error}");
    }
}
