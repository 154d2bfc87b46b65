//! The mutex workload: the callers of all nodes contend for one mutex.

use std::sync::Arc;
use std::time::Duration;

use ha_core::lock::{Mutex, MutexGuard};

use super::cancel::{Cancel, run_or_drop};
use crate::history::{EndReason, Recipe};
use crate::sim::counters::Counter;
use crate::sim::recorder::events;
use crate::sim::world::cluster::{Cluster, Process, Program};

const NAME: &str = "deploy";

/// The program of every node.
#[must_use]
pub(crate) fn program() -> Program {
    Arc::new(|cluster, process| Box::pin(run(cluster, process)))
}

async fn run(cluster: Arc<Cluster>, process: Process) {
    let start = cluster.recorder.start();
    let coordinator = cluster.connect(&process).await;
    let mutex = match coordinator.mutex(NAME) {
        Ok(mutex) => mutex,
        Err(error) => {
            cluster.recorder.violation(error.to_string());
            return;
        }
    };
    events::follow(&cluster, &process, coordinator.events());
    for _ in 0..cluster.plan.callers {
        let (cluster_, process_, mutex) = (Arc::clone(&cluster), process.clone(), mutex.clone());
        cluster.spawn(&process, async move {
            while cluster_.goes_on(start) {
                turn(&cluster_, &process_, &mutex).await;
            }
        });
    }
    // Keep the session open, to check that it owns no entries once the callers have finished.
    std::future::pending::<()>().await;
    drop(coordinator);
}

/// One caller asks for the lock once, and holds it for a while if it is granted.
async fn turn(cluster: &Arc<Cluster>, process: &Process, mutex: &Mutex) {
    let (think, how, wait, cancel) = cluster.world.draw(|random| {
        let wait = Duration::from_millis(random.between(1, 3_000));
        let cancel = Cancel::draw(random, cluster.plan.drop_calls, wait / 4);
        // Some callers lock again at once, so that their process queues for them in advance.
        let think = if random.chance(500) { 0 } else { random.between(1, 400) };
        (think, random.below(10), wait, cancel)
    });
    cluster.world.sleep(Duration::from_millis(think)).await;
    let call = cluster.recorder.asked(process, Recipe::Mutex, NAME);
    let acquired = async {
        match how {
            0 | 1 => mutex.try_acquire().await,
            2..=4 => mutex.acquire_timeout(wait).await.map(Some),
            _ => mutex.acquire().await.map(Some),
        }
    };
    let Some(guard) = run_or_drop(cluster, cancel, acquired).await else {
        cluster.recorder.gave_up(process, call, "dropped");
        return;
    };
    match guard {
        Ok(Some(guard)) => hold(cluster, process, call, guard).await,
        Ok(None) => cluster.recorder.gave_up(process, call, "contended"),
        Err(error) => {
            cluster.counters.add(Counter::Failed);
            cluster.recorder.gave_up(process, call, &format!("{:?}", error.kind()));
        }
    }
}

async fn hold(cluster: &Arc<Cluster>, process: &Process, call: u64, guard: MutexGuard) {
    let grant = cluster.recorder.granted(process, call, Recipe::Mutex, NAME, &guard);
    events::notice_loss(cluster, process, grant, guard.grant());
    let acts = cluster.world.draw(|random| random.below(4));
    for _ in 0..acts {
        let pause = cluster.pause();
        let over = tokio::select! {
            biased;
            _ = guard.lost() => true,
            () = cluster.world.sleep(pause) => false,
        };
        // A careful holder stops here. A careless one still writes, and the resource must refuse a
        // stale token.
        let careless = cluster.world.draw(|random| random.chance(300));
        if (over || !guard.is_valid()) && !careless {
            cluster.counters.add(Counter::LostWhileHeld);
            break;
        }
        if !cluster.recorder.wrote(NAME, guard.token()) {
            cluster.counters.add(Counter::StaleWrite);
        }
    }
    let (how, cancel) = cluster.world.draw(|random| {
        (random.below(10), Cancel::draw(random, 100 + cluster.plan.drop_calls, Duration::from_millis(50)))
    });
    cluster.recorder.ended(grant, EndReason::Released);
    if how < 2 {
        drop(guard);
    } else if run_or_drop(cluster, cancel, guard.release()).await.is_some() {
        // If the future is dropped, the release still continues, but its answer is not recorded.
        cluster.recorder.released(process, grant);
    }
}
