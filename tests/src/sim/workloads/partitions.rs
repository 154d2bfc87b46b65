//! The partitions workload: every node works on the partitions that it owns, and gives them up
//! early, late or by force.
//!
//! In some runs all members leave together repeatedly, and try to delete the partitions while the
//! first ones come back. They also restart partitions in those runs.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ha_core::partition::{DrainPolicy, OwnedPartition, Ownership, Partitions};
use ha_core::steer::Answer;
use ha_core::{Coordinator, Error};

use super::cancel::{Cancel, run_or_drop};
use crate::history::{EndReason, Recipe};
use crate::sim::counters::Counter;
use crate::sim::focus::Focus;
use crate::sim::recorder::events;
use crate::sim::world::cluster::{Cluster, Process, Program, nanos};

const NAME: &str = "sensors";
/// The names of the partitions in the history. The last two are added during the run.
const NAMES: [&str; 7] =
    ["sensors/0", "sensors/1", "sensors/2", "sensors/3", "sensors/4", "sensors/5", "sensors/6"];
const AT_FIRST: u32 = 5;
/// The interval at which all members leave, in runs with deletions.
const ROUND: Duration = Duration::from_secs(5);

/// The options of the partitions, which are the same on all nodes of a run.
#[derive(Clone, Copy, Debug)]
struct Options {
    drain: Duration,
    overdue: DrainPolicy,
    keep: Duration,
}

impl Options {
    /// Derives the options from the plan.
    fn of(cluster: &Cluster) -> Self {
        let plan = &cluster.plan;
        let draw = plan.ttl.subsec_nanos() as usize + plan.drop_calls as usize;
        let overdue = [
            DrainPolicy::Wait,
            DrainPolicy::Evict,
            DrainPolicy::Wait,
            DrainPolicy::Force,
            DrainPolicy::Evict,
        ];
        Self {
            drain: Duration::from_millis(plan.drop_calls),
            overdue: overdue[draw % overdue.len()],
            keep: if draw.is_multiple_of(3) { plan.ttl / 2 } else { Duration::ZERO },
        }
    }

    fn apply(self, partitions: Partitions) -> Partitions {
        let partitions = partitions.drain(self.drain, self.overdue).keep_for(self.keep);
        if self.overdue == DrainPolicy::Force { partitions.fenced() } else { partitions }
    }
}

/// The program of every node.
#[must_use]
pub(crate) fn program() -> Program {
    Arc::new(|cluster, process| Box::pin(run(cluster, process)))
}

async fn run(cluster: Arc<Cluster>, process: Process) {
    let start = cluster.recorder.start();
    let coordinator = cluster.connect(&process).await;
    events::follow(&cluster, &process, coordinator.events());
    while cluster.goes_on(start) && !cluster.has_crashed(&process) {
        let Some(ownership) = join(&cluster, &coordinator).await else { continue };
        let member = Member::new(&cluster, &process);
        member.own(ownership, start).await;
        // A member that left joins again after a pause.
        let pause =
            if deletes(&cluster) { delete_soon(&cluster, &process, &coordinator) } else { cluster.pause() };
        cluster.world.sleep(pause).await;
    }
    std::future::pending::<()>().await;
    drop(coordinator);
}

/// Whether the members delete and restart partitions now.
fn deletes(cluster: &Cluster) -> bool {
    cluster.plan.deletes_partitions && !cluster.is_healed()
}

/// Starts a deletion at about the time at which the members come back. Returns the pause of this
/// member. The step recorder checks what is deleted.
fn delete_soon(cluster: &Arc<Cluster>, process: &Process, coordinator: &Coordinator) -> Duration {
    let (before, pause) = cluster.world.draw(|random| (random.between(200, 600), random.between(400, 800)));
    let (cluster_, steering) = (Arc::clone(cluster), coordinator.steer().timeout(Duration::from_millis(300)));
    let victim = (cluster.plan.focus == Some(Focus::LateDeletion)).then(|| process.clone());
    if victim.is_some() && process.index > 0 {
        // A second deletion would overtake the frozen one.
        return Duration::from_millis(pause);
    }
    cluster.spawn(process, async move {
        cluster_.world.sleep(Duration::from_millis(before)).await;
        if let Some(victim) = victim {
            cluster_.freeze_until_elected(victim, Duration::from_millis(35));
        }
        if matches!(steering.delete_partitions(NAME).await, Ok(Answer::Done)) {
            cluster_.counters.add(Counter::PartitionsDeleted);
        }
    });
    Duration::from_millis(pause)
}

/// The instant at which the group gains two partitions.
fn half_way(cluster: &Cluster) -> u64 {
    cluster.recorder.start() + nanos(cluster.plan.safety / 2)
}

async fn join(cluster: &Arc<Cluster>, coordinator: &Coordinator) -> Option<Ownership> {
    let count = if cluster.world.now() < half_way(cluster) { AT_FIRST } else { AT_FIRST + 2 };
    let partitions = match coordinator.partitions(NAME, count) {
        Ok(partitions) => Options::of(cluster).apply(partitions),
        Err(error) => {
            cluster.recorder.violation(error.to_string());
            return None;
        }
    };
    let cancel =
        cluster.world.draw(|random| Cancel::draw(random, cluster.plan.drop_calls, Duration::from_millis(50)));
    let joined: Option<Result<Ownership, Error>> = run_or_drop(cluster, cancel, partitions.join()).await;
    match joined {
        Some(Ok(ownership)) => Some(ownership),
        // Another process has the name, the node is shutting down, or the number of partitions has
        // grown meanwhile.
        Some(Err(_)) => {
            cluster.counters.add(Counter::Failed);
            cluster.world.sleep(Duration::from_millis(100)).await;
            None
        }
        None => None,
    }
}

/// A member, with its open call for each partition.
struct Member {
    cluster: Arc<Cluster>,
    process: Process,
    /// `None` once the member has left.
    calls: Mutex<Option<Vec<u64>>>,
}

impl Member {
    fn new(cluster: &Arc<Cluster>, process: &Process) -> Arc<Self> {
        let ask = |name| cluster.recorder.asked(process, Recipe::Partition, name);
        let calls = NAMES.map(ask).to_vec();
        Arc::new(Self {
            cluster: Arc::clone(cluster),
            process: process.clone(),
            calls: Mutex::new(Some(calls)),
        })
    }

    fn calls(&self) -> MutexGuard<'_, Option<Vec<u64>>> {
        self.calls.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records a new call for a partition that the member lost or gave up.
    fn ask_again(&self, partition: usize) {
        if let Some(calls) = &mut *self.calls() {
            calls[partition] =
                self.cluster.recorder.asked(&self.process, Recipe::Partition, NAMES[partition]);
        }
    }

    /// Owns partitions until the member leaves or the run ends.
    async fn own(self: Arc<Self>, mut ownership: Ownership, start: u64) {
        let cluster = &self.cluster;
        let span = cluster.plan.safety + cluster.plan.liveness;
        let (leaves, stay) = cluster.world.draw(|random| {
            let stay = random.between(1, 40_000);
            (random.chance(300), Duration::from_millis(stay))
        });
        let mut until = if leaves && cluster.goes_on(start) && !cluster.is_healed() { stay } else { span };
        if deletes(cluster) {
            until = ROUND - Duration::from_nanos(cluster.world.now() % nanos(ROUND));
        }
        let (leaving, growing) = (cluster.world.sleep(until), cluster.world.sleep_until(half_way(cluster)));
        tokio::pin!(leaving, growing);
        let (mut has_grown, mut stays) = (false, false);
        loop {
            let next = tokio::select! {
                biased;
                () = &mut leaving, if !stays => {
                    if !cluster.is_healed() && cluster.goes_on(start) {
                        break;
                    }
                    // The faults have ended, so the member stays to the end.
                    stays = true;
                    continue;
                }
                () = &mut growing, if !has_grown => {
                    has_grown = true;
                    drop(ownership.grow(AT_FIRST + 2));
                    continue;
                }
                next = ownership.next() => next,
            };
            let Some(owned) = next else { return };
            self.record(owned);
        }
        let announced = cluster.world.draw(|random| random.below(3)) == 0;
        if announced {
            // The assignor may be down, so wait only briefly for its answer.
            let announcing = ownership.announce_restart(Duration::from_secs(2));
            let (timeout, counters) = (cluster.world.sleep(Duration::from_secs(1)), &cluster.counters);
            tokio::select! {
                biased;
                _ = announcing => counters.add(Counter::Announced),
                () = timeout => {}
            }
        }
        self.give_up_calls();
        if cluster.world.draw(|random| random.chance(500)) {
            drop(ownership);
        } else {
            drop(ownership.leave().await);
        }
        cluster.counters.add(Counter::MemberLeft);
    }

    fn give_up_calls(&self) {
        let calls = self.calls().take().unwrap_or_default();
        calls.into_iter().for_each(|call| self.cluster.recorder.gave_up(&self.process, call, "left"));
    }

    /// Records that the member owns a partition, and starts to work on it.
    fn record(self: &Arc<Self>, owned: OwnedPartition) {
        let (cluster, process) = (&self.cluster, &self.process);
        let partition = owned.id() as usize;
        let call = self.calls().as_ref().map(|calls| calls[partition]);
        let Some(call) = call.filter(|_| owned.is_valid()) else { return };
        let (name, grant) = (NAMES[partition], owned.grant());
        let number = cluster.recorder.granted(process, call, Recipe::Partition, name, &grant);
        if Options::of(cluster).overdue == DrainPolicy::Force {
            // The partition may be moved by force, so only its tokens protect it.
            cluster.recorder.shares(process, number, 1, 1_000);
        }
        events::notice_loss(cluster, process, number, grant);
        let member = Arc::clone(self);
        cluster.spawn(process, async move { member.hold(owned, number).await });
    }

    async fn hold(self: Arc<Self>, owned: OwnedPartition, number: u64) {
        let cluster = &self.cluster;
        let partition = owned.id() as usize;
        let (name, grant) = (NAMES[partition], owned.grant());
        loop {
            let pause = cluster.pause();
            let over = tokio::select! {
                biased;
                _ = grant.lost() => true,
                () = owned.revoked() => true,
                () = cluster.world.sleep(pause) => false,
            };
            if over {
                break;
            }
            if !cluster.recorder.wrote(name, grant.token()) {
                cluster.counters.add(Counter::StaleWrite);
            }
            if deletes(cluster) && grant.is_valid() && cluster.world.draw(|random| random.chance(50)) {
                cluster.counters.add(Counter::PartitionRestarted);
                cluster.recorder.ended(number, EndReason::Yielded);
                self.ask_again(partition);
                return owned.restart();
            }
        }
        if grant.is_valid() {
            cluster.counters.add(Counter::Revoked);
            self.finish(&owned, name).await;
        } else {
            cluster.counters.add(Counter::LostWhileHeld);
            cluster.recorder.loss_noticed(&self.process, number, grant.lost().await);
        }
        cluster.recorder.ended(number, EndReason::Released);
        self.ask_again(partition);
        drop(owned);
    }

    /// Ends the work after a revocation: at once, in time, or far too late.
    async fn finish(&self, owned: &OwnedPartition, name: &'static str) {
        let cluster = &self.cluster;
        let late = cluster.world.draw(|random| random.below(4));
        let longest =
            if cluster.is_healed() { 50 } else { [1, 50, 300, 5_000][usize::try_from(late).unwrap_or(0)] };
        let pause = cluster.world.draw(|random| Duration::from_millis(random.between(0, longest)));
        tokio::select! {
            biased;
            _ = owned.lost() => {}
            () = cluster.world.sleep(pause) => {
                // The owner writes once more before it gives the partition up.
                if owned.is_valid() && !cluster.recorder.wrote(name, owned.token()) {
                    cluster.counters.add(Counter::StaleWrite);
                }
            }
        }
    }
}
