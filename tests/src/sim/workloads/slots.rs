//! The slots workload: the nodes contend for three slots, which are fewer than the nodes.

use std::sync::Arc;
use std::time::Duration;

use ha_core::Coordinator;
use ha_core::slots::Slot;

use super::cancel::{Cancel, run_or_drop};
use crate::history::{EndReason, Recipe};
use crate::sim::counters::Counter;
use crate::sim::recorder::events;
use crate::sim::world::cluster::{Cluster, Process};

/// The collection of the slots.
pub(crate) const SLOTS: &[&str] = &["slot", NAME];
const NAME: &str = "desks";
/// The names of the slots in the history.
const NAMES: [&str; 3] = ["desks/0", "desks/1", "desks/2"];

/// Takes a slot, holds it for a while, releases it, and repeats.
pub(crate) async fn want(cluster: Arc<Cluster>, process: Process, coordinator: Coordinator) {
    let start = cluster.recorder.start();
    let count = u32::try_from(NAMES.len()).unwrap_or(1);
    let slots = match coordinator.slots(NAME, count) {
        Ok(slots) => slots,
        Err(error) => return cluster.recorder.violation(error.to_string()),
    };
    while cluster.goes_on(start) {
        let (think, tries, cancel) = cluster.world.draw(|random| {
            let cancel = Cancel::draw(random, cluster.plan.drop_calls, Duration::from_millis(500));
            (random.between(1, 2_000), random.chance(300), cancel)
        });
        cluster.world.sleep(Duration::from_millis(think)).await;
        let call = cluster.recorder.asked(&process, Recipe::Slot, NAME);
        let taken = async { if tries { slots.try_acquire().await } else { slots.acquire().await.map(Some) } };
        match run_or_drop(&cluster, cancel, taken).await {
            Some(Ok(Some(slot))) => hold(&cluster, &process, call, slot).await,
            Some(Ok(None)) => cluster.recorder.gave_up(&process, call, "all are taken"),
            Some(Err(_)) => {
                cluster.counters.add(Counter::Failed);
                cluster.recorder.gave_up(&process, call, "failed");
            }
            None => cluster.recorder.gave_up(&process, call, "dropped"),
        }
    }
}

async fn hold(cluster: &Arc<Cluster>, process: &Process, call: u64, slot: Slot) {
    let Some(name) = NAMES.get(slot.ordinal() as usize).filter(|_| slot.is_valid()) else {
        return cluster.recorder.gave_up(process, call, "lost on the way");
    };
    let number = cluster.recorder.granted(process, call, Recipe::Slot, name, &slot);
    cluster.counters.add(Counter::SlotTaken);
    events::notice_loss(cluster, process, number, slot.grant());
    for _ in 0..cluster.world.draw(|random| random.below(3)) {
        let pause = cluster.pause();
        tokio::select! {
            biased;
            _ = slot.lost() => break,
            () = cluster.world.sleep(pause) => {}
        }
        if !cluster.recorder.wrote(name, slot.token()) {
            cluster.counters.add(Counter::StaleWrite);
        }
    }
    let (drops, cancel) = cluster.world.draw(|random| {
        (random.chance(300), Cancel::draw(random, cluster.plan.drop_calls, Duration::from_millis(50)))
    });
    cluster.recorder.ended(number, EndReason::Released);
    if drops {
        drop(slot);
    } else if run_or_drop(cluster, cancel, slot.release()).await.is_some() {
        // If the future is dropped, the release still continues, but its answer is not recorded.
        cluster.recorder.released(process, number);
    }
}
