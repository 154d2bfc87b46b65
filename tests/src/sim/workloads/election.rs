//! The election workload: every node campaigns, leads, hands over and observes.

use std::sync::Arc;
use std::time::Duration;

use ha_core::election::{Election, Leadership, Leading, Observation, Predecessor};

use super::cancel::{Cancel, run_or_drop};
use crate::history::{EndReason, Recipe, Sight};
use crate::sim::counters::Counter;
use crate::sim::focus::Focus;
use crate::sim::recorder::events;
use crate::sim::world::cluster::{Cluster, Process, Program};

const NAME: &str = "timers";

/// The program of every node.
#[must_use]
pub(crate) fn program() -> Program {
    Arc::new(|cluster, process| Box::pin(run(cluster, process)))
}

async fn run(cluster: Arc<Cluster>, process: Process) {
    let start = cluster.recorder.start();
    let coordinator = cluster.connect(&process).await;
    let election = match coordinator.election(NAME) {
        Ok(election) => election,
        Err(error) => {
            cluster.recorder.violation(error.to_string());
            return;
        }
    };
    events::follow(&cluster, &process, coordinator.events());
    observe(&cluster, &process, &election);
    let priority = i32::try_from(cluster.world.draw(|random| random.below(3))).unwrap_or(0);
    let election = election.priority(priority);
    let callers = cluster.plan.callers.min(2);
    for _ in 0..callers {
        let (cluster_, process_, election) = (Arc::clone(&cluster), process.clone(), election.clone());
        cluster.spawn(&process, async move {
            while cluster_.goes_on(start) {
                turn(&cluster_, &process_, &election).await;
            }
        });
    }
    while cluster.goes_on(start) {
        let (pause, target, hand_over) = cluster.world.draw(|random| {
            (random.between(500, 6_000), random.below(cluster.plan.nodes as u64), random.chance(300))
        });
        cluster.world.sleep(Duration::from_millis(pause)).await;
        if hand_over && election.transfer_to(&format!("n{target}")).await.is_ok() {
            cluster.counters.add(Counter::Transferred);
        }
    }
    // Keep the session open, to check that it owns no entries once the callers have finished.
    std::future::pending::<()>().await;
    drop(coordinator);
}

fn observe(cluster: &Arc<Cluster>, process: &Process, election: &Election) {
    let mut observer = election.observe();
    let number = cluster.recorder.observer();
    let (cluster_, process_) = (Arc::clone(cluster), process.clone());
    cluster.spawn(process, async move {
        while let Some(seen) = observer.next().await {
            let sight = match seen {
                Observation::Leader(leader) => {
                    Sight::Leader { term: leader.term.as_u64(), node: leader.node }
                }
                Observation::Vacant => Sight::Vacant,
                _ => Sight::Unknown,
            };
            cluster_.recorder.observed(&process_, number, NAME, sight);
        }
    });
}

/// One caller campaigns once, and leads for a while if it is elected.
async fn turn(cluster: &Arc<Cluster>, process: &Process, election: &Election) {
    let (think, cancel) = cluster.world.draw(|random| {
        let cancel = Cancel::draw(random, cluster.plan.drop_calls, Duration::from_secs(4));
        (random.between(1, 800), cancel)
    });
    cluster.world.sleep(Duration::from_millis(think)).await;
    let call = cluster.recorder.asked(process, Recipe::Election, NAME);
    let Some(elected) = run_or_drop(cluster, cancel, election.campaign()).await else {
        cluster.recorder.gave_up(process, call, "dropped");
        return;
    };
    match elected {
        Ok(leadership) => lead(cluster, process, call, leadership, &election.leading()).await,
        Err(error) => {
            cluster.counters.add(Counter::Failed);
            cluster.recorder.gave_up(process, call, &format!("{:?}", error.kind()));
        }
    }
}

async fn lead(
    cluster: &Arc<Cluster>,
    process: &Process,
    call: u64,
    leadership: Leadership,
    leading: &Leading,
) {
    let grant = cluster.recorder.granted(process, call, Recipe::Election, NAME, &leadership);
    events::notice_loss(cluster, process, grant, leadership.grant());
    if matches!(leadership.predecessor(), Predecessor::Vanished { .. }) {
        cluster.counters.add(Counter::Vanished);
    }
    let acts = cluster.world.draw(|random| random.below(12));
    for _ in 0..acts {
        if !cluster.goes_on(cluster.recorder.start()) {
            break;
        }
        let pause = cluster.pause();
        let over = tokio::select! {
            biased;
            _ = leadership.lost() => true,
            () = cluster.world.sleep(pause) => false,
        };
        let (said, is_valid) = (leading.token(), leadership.is_valid());
        if (said == Some(leadership.token())) != is_valid {
            let what = format!("`Leading` shows {said:?}, but the node has {leadership:?} (G285)");
            cluster.recorder.violation(what);
        }
        let careless = cluster.world.draw(|random| random.chance(200));
        if (over || !is_valid) && !careless {
            cluster.counters.add(Counter::LostWhileHeld);
            break;
        }
        if !cluster.recorder.wrote(NAME, leadership.token()) {
            cluster.counters.add(Counter::StaleWrite);
        }
    }
    step_down(cluster, process, grant, leadership).await;
}

/// Hands over, resigns, or drops the leadership.
async fn step_down(cluster: &Arc<Cluster>, process: &Process, grant: u64, leadership: Leadership) {
    if cluster.plan.focus == Some(Focus::DeposedLeader)
        && !cluster.is_healed()
        && cluster.world.draw(|random| random.chance(300))
        && let Some(leader) = cluster.leader_entry()
    {
        cluster.delete_entry(&leader);
    }
    let (how, target, cancel) = cluster.world.draw(|random| {
        let cancel = Cancel::draw(random, 100 + cluster.plan.drop_calls, Duration::from_millis(50));
        (random.below(10), random.below(cluster.plan.nodes as u64), cancel)
    });
    if how > 1 && how < 4 {
        let transferred = run_or_drop(cluster, cancel, leadership.transfer_to(&format!("n{target}"))).await;
        if transferred.is_some_and(|transferred| transferred.is_ok()) {
            cluster.counters.add(Counter::Transferred);
        }
        cluster.recorder.ended(grant, EndReason::Released);
        return;
    }
    cluster.recorder.ended(grant, EndReason::Released);
    if how < 2 {
        drop(leadership);
    } else if run_or_drop(cluster, cancel, leadership.resign()).await.is_some() {
        cluster.recorder.released(process, grant);
    }
}
