//! Partitions with numbers, which their owners give up early, late or by force.
//!
//! In some runs all members leave together repeatedly, and try to delete the partitions while the
//! first ones come back. They also restart partitions in those runs.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_core::backend::lock;
use ha_core::partition::{DrainPolicy, OwnedPartition, Ownership};
use ha_core::runtime::within;
use ha_core::steer::Answer;
use ha_core::{Coordinator, Error};

use super::Owners;
use crate::history::{EndReason, Recipe};
use crate::sim::counters::Counter;
use crate::sim::focus::Focus;
use crate::sim::node::Node;
use crate::sim::recorder::steps::GROUP;
use crate::sim::workload::Ailment;
use crate::sim::world::cluster::nanos;

/// The names of the partitions in the history. The last two are added during the run.
const NAMES: [&str; 7] =
    ["sensors/0", "sensors/1", "sensors/2", "sensors/3", "sensors/4", "sensors/5", "sensors/6"];
const AT_FIRST: u32 = 5;
/// The interval at which all members leave, in runs with deletions.
const ROUND: Duration = Duration::from_secs(5);

/// The open call for each partition, or `None` once the member has left.
type Calls = Arc<Mutex<Option<[u64; NAMES.len()]>>>;

impl Node<Owners> {
    pub(super) async fn own_numbers(&self, coordinator: &Coordinator) -> Result<(), Error> {
        while self.goes_on() {
            let count = if self.world.now() < self.half_way() { AT_FIRST } else { AT_FIRST + 2 };
            let partitions = self.with_options(coordinator.partitions(GROUP, count)?);
            // It fails if another process has the name, in a shutdown, or if the number has grown.
            let Some(ownership) = self.ask(partitions.join()).await else {
                self.rest(0, 100).await;
                continue;
            };
            self.own(ownership).await;
            // A member that left joins again after a pause.
            if self.deletes() {
                self.delete_soon(coordinator);
                self.rest(400, 800).await;
            } else {
                self.sleep(self.pause()).await;
            }
        }
        Ok(())
    }

    /// Whether the members delete and restart partitions now.
    fn deletes(&self) -> bool {
        let is_chosen = self.own.deletes && !self.plan.fault_free;
        (is_chosen || self.plan.focus == Some(Focus::LateDeletion)) && !self.is_healed()
    }

    /// The instant at which the group gains two partitions.
    fn half_way(&self) -> u64 {
        self.recorder.start() + nanos(self.plan.safety / 2)
    }

    /// Starts a deletion at about the time at which the members come back. The step recorder checks
    /// what is deleted.
    fn delete_soon(&self, coordinator: &Coordinator) {
        let is_late = self.plan.focus == Some(Focus::LateDeletion);
        if is_late && self.process.index > 0 {
            // A second deletion would overtake the frozen one.
            return;
        }
        let node = self.with(coordinator.steer().timeout(Duration::from_millis(300)));
        self.spawn(async move {
            node.rest(200, 600).await;
            if is_late {
                node.freeze_until_elected(node.process.clone(), Duration::from_millis(35));
            }
            let answer = node.own.delete_partitions(GROUP).await;
            node.count_if(matches!(answer, Ok(Answer::Done)), Counter::PartitionsDeleted);
        });
    }

    fn ask_for_partition(&self, name: &str) -> u64 {
        self.recorder.asked(&self.process, Recipe::Partition, name)
    }

    /// Owns partitions until the member leaves or the run ends.
    async fn own(&self, mut ownership: Ownership) {
        let calls = Calls::new(Mutex::new(Some(NAMES.map(|name| self.ask_for_partition(name)))));
        let stay = if self.deletes() {
            ROUND - Duration::from_nanos(self.world.now() % nanos(ROUND))
        } else if self.chance(300) {
            self.millis(0, 40_000)
        } else {
            self.until_healed()
        };
        // Once the faults have ended, a member stays to the end.
        let leaves = stay < self.until_healed();
        let leaving = self.world.sleep(stay);
        let growing = self.world.sleep_until(self.half_way());
        tokio::pin!(leaving, growing);
        let mut has_grown = false;
        loop {
            tokio::select! {
                biased;
                () = &mut leaving, if leaves => break,
                () = &mut growing, if !has_grown => {
                    has_grown = true;
                    drop(ownership.grow(AT_FIRST + 2));
                }
                next = ownership.next() => match next {
                    Some(owned) => self.start(owned, &calls),
                    None => return,
                }
            }
        }
        if self.chance(333) {
            // The assignor may be down, so wait only briefly for its answer.
            let announcing = ownership.announce_restart(Duration::from_secs(2));
            let answer = within(&*self.process.runtime, Duration::from_secs(1), announcing).await;
            self.count_if(answer.is_some(), Counter::Announced);
        }
        for call in lock(&calls).take().into_iter().flatten() {
            self.recorder.gave_up(&self.process, call, "left");
        }
        if self.chance(500) {
            drop(ownership.leave().await);
        }
        self.counters.add(Counter::MemberLeft);
    }

    /// Records that the member owns a partition, and starts to work on it.
    fn start(&self, owned: OwnedPartition, calls: &Calls) {
        let partition = owned.id() as usize;
        let call = lock(calls).map(|calls| calls[partition]);
        let Some(call) = call.filter(|_| owned.is_valid()) else { return };
        let number = self.granted(call, Recipe::Partition, NAMES[partition], &owned);
        if self.own.overdue == DrainPolicy::Force {
            // The partition may be moved by force, so only its tokens protect it.
            self.recorder.shares(&self.process, number, 1, 1_000);
        }
        let node = self.clone();
        let calls = Arc::clone(calls);
        self.spawn(async move {
            let reason = node.hold(&owned, number).await;
            node.recorder.ended(number, reason);
            if let Some(calls) = &mut *lock(&calls) {
                calls[partition] = node.ask_for_partition(NAMES[partition]);
            }
            if reason == EndReason::Yielded {
                node.counters.add(Counter::PartitionRestarted);
                owned.restart();
            }
        });
    }

    async fn hold(&self, owned: &OwnedPartition, number: u64) -> EndReason {
        let name = NAMES[owned.id() as usize];
        loop {
            tokio::select! {
                biased;
                _ = owned.lost() => break,
                () = owned.revoked() => break,
                () = self.sleep(self.pause()) => self.write(name, owned),
            }
            let fails = self.ailment() == Some(Ailment::Fails) || (self.deletes() && self.chance(50));
            if fails && owned.is_valid() {
                return EndReason::Yielded;
            }
        }
        if !owned.is_valid() {
            self.counters.add(Counter::LostWhileHeld);
            self.recorder.loss_noticed(&self.process, number, owned.lost().await);
            return EndReason::Released;
        }
        // The work ends at once, in time, or far too late. It writes once more.
        self.counters.add(Counter::Revoked);
        let longest = if self.is_healed() { 50 } else { self.one_of(&[1, 50, 300, 5_000]) };
        if !self.loses(owned, self.millis(0, longest)).await {
            self.write(name, owned);
        }
        EndReason::Released
    }
}
