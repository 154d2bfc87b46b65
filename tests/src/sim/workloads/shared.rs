//! The shared locks workload: the callers of all nodes contend for a read-write lock and for the
//! permits of a semaphore.

use std::sync::Arc;
use std::time::Duration;

use ha_core::lock::{ReadGuard, RwLock, Semaphore, SemaphoreGuard, WriteGuard};
use ha_core::{Error, Grant};

use super::cancel::{Cancel, run_or_drop};
use crate::history::{EndReason, Recipe};
use crate::sim::counters::Counter;
use crate::sim::recorder::events;
use crate::sim::world::cluster::{Cluster, Process, Program};

const LOCK: &str = "config";
const PERMITS_OF: &str = "jobs";
const PERMITS: u32 = 3;
/// The largest number of simultaneous readers in the history.
const READERS: u64 = 1_000;

/// The program of every node.
#[must_use]
pub(crate) fn program() -> Program {
    Arc::new(|cluster, process| Box::pin(run(cluster, process)))
}

async fn run(cluster: Arc<Cluster>, process: Process) {
    let start = cluster.recorder.start();
    let coordinator = cluster.connect(&process).await;
    let (lock, semaphore) = match (coordinator.rw_lock(LOCK), coordinator.semaphore(PERMITS_OF, PERMITS)) {
        (Ok(lock), Ok(semaphore)) => (lock, semaphore),
        (lock, semaphore) => {
            cluster.recorder.violation(format!("{:?} {:?}", lock.err(), semaphore.err()));
            return;
        }
    };
    events::follow(&cluster, &process, coordinator.events());
    for caller in 0..cluster.plan.callers {
        let (cluster_, process_) = (Arc::clone(&cluster), process.clone());
        let (lock, semaphore) = (lock.clone(), semaphore.clone());
        cluster.spawn(&process, async move {
            while cluster_.goes_on(start) {
                if (caller + process_.index) % 2 == 0 {
                    use_lock(&cluster_, &process_, &lock).await;
                } else {
                    use_permits(&cluster_, &process_, &semaphore).await;
                }
            }
        });
    }
    // Keep the session open. The callers finish their turns, and then it must own no entry.
    std::future::pending::<()>().await;
    drop(coordinator);
}

/// The guard that a caller holds.
enum Share {
    Read(ReadGuard),
    Write(WriteGuard),
    Permits(SemaphoreGuard),
}

impl Share {
    fn grant(&self) -> Grant {
        match self {
            Self::Read(guard) => guard.grant(),
            Self::Write(guard) => guard.grant(),
            Self::Permits(guard) => guard.grant(),
        }
    }

    fn name(&self) -> &'static str {
        if matches!(self, Self::Permits(_)) { PERMITS_OF } else { LOCK }
    }

    /// The weight of the share, and the total number of permits.
    fn weight(&self) -> (u64, u64) {
        match self {
            Self::Read(_) => (1, READERS),
            Self::Write(_) => (READERS, READERS),
            Self::Permits(guard) => (u64::from(guard.weight()), u64::from(PERMITS)),
        }
    }

    async fn release(self) -> Result<(), Error> {
        match self {
            Self::Read(guard) => guard.release().await,
            Self::Write(guard) => guard.release().await,
            Self::Permits(guard) => guard.release().await,
        }
    }
}

/// A recorded call, and the random choices for it.
struct Ask {
    call: u64,
    how: u64,
    wait: Duration,
    cancel: Cancel,
}

async fn ask(cluster: &Arc<Cluster>, process: &Process, name: &'static str) -> Ask {
    let (think, how, wait, cancel) = cluster.world.draw(|random| {
        let wait = Duration::from_millis(random.between(1, 3_000));
        let cancel = Cancel::draw(random, cluster.plan.drop_calls, wait / 4);
        (random.between(1, 400), random.below(10), wait, cancel)
    });
    cluster.world.sleep(Duration::from_millis(think)).await;
    Ask { call: cluster.recorder.asked(process, Recipe::Shared, name), how, wait, cancel }
}

async fn use_lock(cluster: &Arc<Cluster>, process: &Process, lock: &RwLock) {
    let Ask { call, how, wait, cancel } = ask(cluster, process, LOCK).await;
    let acquired = async {
        match how {
            0 => lock.try_read().await.map(|guard| guard.map(Share::Read)),
            1 => lock.try_write().await.map(|guard| guard.map(Share::Write)),
            2 => lock.read_timeout(wait).await.map(Share::Read).map(Some),
            3 => lock.write_timeout(wait).await.map(Share::Write).map(Some),
            4..=6 => lock.write().await.map(Share::Write).map(Some),
            _ => lock.read().await.map(Share::Read).map(Some),
        }
    };
    let answer = run_or_drop(cluster, cancel, acquired).await;
    answered(cluster, process, call, answer).await;
}

async fn use_permits(cluster: &Arc<Cluster>, process: &Process, semaphore: &Semaphore) {
    let Ask { call, how, wait, cancel } = ask(cluster, process, PERMITS_OF).await;
    let weight = cluster.world.draw(|random| random.between(1, u64::from(PERMITS)));
    let weight = u32::try_from(weight).unwrap_or(1);
    let acquired = async {
        match how {
            0 | 1 => semaphore.try_acquire_many(weight).await,
            2..=4 => semaphore.acquire_many_timeout(weight, wait).await.map(Some),
            _ => semaphore.acquire_many(weight).await.map(Some),
        }
    };
    let answer = run_or_drop(cluster, cancel, acquired)
        .await
        .map(|answer| answer.map(|guard| guard.map(Share::Permits)));
    answered(cluster, process, call, answer).await;
}

async fn answered(
    cluster: &Arc<Cluster>,
    process: &Process,
    call: u64,
    answer: Option<Result<Option<Share>, Error>>,
) {
    match answer {
        None => cluster.recorder.gave_up(process, call, "dropped"),
        Some(Ok(Some(share))) => hold(cluster, process, call, share).await,
        Some(Ok(None)) => cluster.recorder.gave_up(process, call, "contended"),
        Some(Err(error)) => {
            cluster.counters.add(Counter::Failed);
            cluster.recorder.gave_up(process, call, &format!("{:?}", error.kind()));
        }
    }
}

async fn hold(cluster: &Arc<Cluster>, process: &Process, call: u64, share: Share) {
    let number = record(cluster, process, call, &share);
    act(cluster, &share).await;
    let (how, cancel) = cluster.world.draw(|random| {
        (random.below(10), Cancel::draw(random, 100 + cluster.plan.drop_calls, Duration::from_millis(50)))
    });
    cluster.recorder.ended(number, EndReason::Released);
    let share = match share {
        Share::Write(guard) if how > 6 => {
            let call = cluster.recorder.asked(process, Recipe::Shared, LOCK);
            match run_or_drop(cluster, cancel, guard.downgrade()).await {
                Some(Ok(guard)) => {
                    let share = Share::Read(guard);
                    let number = record(cluster, process, call, &share);
                    cluster.counters.add(Counter::Downgraded);
                    act(cluster, &share).await;
                    cluster.recorder.ended(number, EndReason::Released);
                    share
                }
                Some(Err(_)) | None => {
                    cluster.recorder.gave_up(process, call, "not downgraded");
                    return;
                }
            }
        }
        share => share,
    };
    if how < 2 {
        drop(share);
    } else if run_or_drop(cluster, cancel, share.release()).await.is_some() {
        // If the future is dropped, the release still continues, but its answer is not recorded.
        cluster.recorder.released(process, number);
    }
}

fn record(cluster: &Arc<Cluster>, process: &Process, call: u64, share: &Share) -> u64 {
    let (weight, permits) = share.weight();
    let number = cluster.recorder.granted(process, call, Recipe::Shared, share.name(), &share.grant());
    cluster.recorder.shares(process, number, weight, permits);
    events::notice_loss(cluster, process, number, share.grant());
    number
}

/// Holds the share for a while. Only a writer writes, because tokens do not fence shared holders
/// from each other.
async fn act(cluster: &Arc<Cluster>, share: &Share) {
    let grant = share.grant();
    for _ in 0..cluster.world.draw(|random| random.below(3)) {
        let pause = cluster.pause();
        let over = tokio::select! {
            biased;
            _ = grant.lost() => true,
            () = cluster.world.sleep(pause) => false,
        };
        let careless = cluster.world.draw(|random| random.chance(300));
        if (over || !grant.is_valid()) && !careless {
            cluster.counters.add(Counter::LostWhileHeld);
            return;
        }
        if matches!(share, Share::Write(_)) && !cluster.recorder.wrote(LOCK, grant.token()) {
            cluster.counters.add(Counter::StaleWrite);
        }
    }
}
