//! Items that the workers keep between their polls.
//!
//! After the faults, the last node begins to work, and the others have to share their items with
//! it. Then the nodes postpone an item each, pause the work-set, and let all items end.

use std::collections::BTreeMap;
use std::time::Duration;

use ha_core::{Coordinator, Error};

use super::referee::Referee;
use super::stored::{State, Stored};
use super::{Choices, POLL_EVERY, Worker};
use crate::sim::counters::Counter;
use crate::sim::node::Node;
use crate::sim::plan::Plan;
use crate::sim::rules::rules;
use crate::sim::world::cluster::{Cluster, nanos};

rules! {
    /// A death counts against no kept item (G367).
    T2 KEPT_ITEMS_ARE_SPARED: OneStore,
    /// After the faults, each item is polled in time (G365, G367).
    T3 POLLS_ARE_IN_TIME: Alone,
    /// A worker stays within its limit. If all items fit, polls write nothing (G365).
    T4 POLLS_WRITE_NOTHING: Alone,
    /// A worker that joins gets its share in time (G368).
    T5 NEWCOMERS_GET_A_SHARE: Alone,
    /// A postponement and a pause reach kept items (G366).
    T6 COMMANDS_REACH_KEPT_ITEMS: Alone,
}

/// With so many single items, one worker merges their lists.
pub(super) const MANY: u64 = 48;

// The steps after the faults, in seconds. A replaced process can live for 15.
const RESTOCK: u64 = 16;
const JOIN: u64 = 18;
/// The guide promises the share within 20 seconds and three intervals.
const SHARED: u64 = JOIN + 20 + 3 * POLL_EVERY.as_secs();
const EDIT: u64 = SHARED + 4;
const PAUSE: u64 = EDIT + 3;
const RESUME: u64 = PAUSE + 2;

pub(super) fn shape(choices: &Choices, plan: &mut Plan) {
    plan.liveness = Duration::from_secs(RESUME);
    plan.leave_one_broken = false;
    if choices.set.ids == MANY {
        plan.nodes = 2;
        plan.callers = 1;
    }
}

fn time_of(cluster: &Cluster, step: u64) -> u64 {
    cluster.recorder.start() + nanos(cluster.plan.safety + Duration::from_secs(step))
}

impl Node<Worker> {
    async fn until(&self, step: u64) {
        self.world.sleep_until(time_of(self, step)).await;
    }

    pub(super) async fn wait_if_newcomer(&self) {
        if self.choices().has_steps() && self.process.index + 1 == self.plan.nodes {
            self.until(JOIN).await;
        }
    }

    pub(super) async fn take_steps(&self, coordinator: &Coordinator) {
        if let Err(error) = self.try_steps(coordinator).await {
            self.require(
                self.process.stop.is_cancelled(),
                format_args!("{COMMANDS_REACH_KEPT_ITEMS}: {error}"),
            );
        }
    }

    async fn try_steps(&self, coordinator: &Coordinator) -> Result<(), Error> {
        let work = &self.own.work;
        let set = self.choices().set;
        self.until(RESTOCK).await;
        self.lift_limits().await?;
        work.add_all(self.all_items()).await?;
        self.own.referee.notes().trackers += 1;
        self.until(EDIT).await;
        let id = set.id(self.process.index as u64);
        if work.get(&id).await?.is_some_and(|item| item.is_kept()) {
            let postponed = work.postpone(&id, POLL_EVERY).await?;
            self.require(
                postponed.is_applied(),
                format_args!("{COMMANDS_REACH_KEPT_ITEMS}: {id} is {postponed:?}"),
            );
        }
        self.until(PAUSE).await;
        drop(coordinator.steer().pause(set.name).await?);
        self.until(RESUME).await;
        coordinator.steer().resume(set.name).await.map(drop)
    }
}

impl Referee {
    /// Checks a change of the item `id`.
    pub(super) fn check_kept(&self, id: &str, before: &Stored, after: &Stored) {
        let Some(keeper) = before.keeper() else { return };
        // A stream counts a missed deadline as an abandonment.
        let is_charged = after.abandons > before.abandons && !self.choices().set.has_worker(self, keeper);
        self.require(
            !is_charged,
            format_args!("{KEPT_ITEMS_ARE_SPARED}: {id} went from {before:?} to {after:?}"),
        );
        self.count_if(after.is_survivor(), Counter::KeptItemRescued);
        self.count_if(after.keeper().is_some(), Counter::KeptItemMerged);
    }

    pub(super) async fn judge_steps(self) {
        self.world.sleep_until(time_of(&self, EDIT) - 1).await;
        self.check_steady_state();
        self.world.sleep_until(time_of(&self, RESUME) - 1).await;
        let notes = self.notes();
        let claimed = notes.items.iter().find(|(_, item)| matches!(item.state, State::Claimed { .. }));
        self.require(
            claimed.is_none(),
            format_args!("{COMMANDS_REACH_KEPT_ITEMS}: the pause leaves {claimed:?}"),
        );
    }

    fn check_steady_state(&self) {
        let notes = self.notes();
        let most = self.choices().keep;
        let open = Vec::from_iter(notes.items.iter().filter(|(_, item)| item.is_open()));
        let mut shares = BTreeMap::<usize, usize>::new();
        for (id, item) in &open {
            match notes.polls.get(*id).filter(|(_, began)| self.world.now() < began + nanos(POLL_EVERY * 2)) {
                Some((node, _)) if item.keeper().is_some() => *shares.entry(*node).or_default() += 1,
                Some(_) => {}
                None => {
                    self.violation(format_args!("{POLLS_ARE_IN_TIME}: {id} is not polled, and is {item:?}"))
                }
            }
        }
        let all_fit = open.len() <= most;
        self.require(
            shares.values().all(|kept| *kept <= most) && !(all_fit && notes.written > time_of(self, SHARED)),
            format_args!("{POLLS_WRITE_NOTHING}: the nodes keep {shares:?}, and wrote at {}", notes.written),
        );
        let least = if shares.len() == notes.trackers { shares.values().min().copied() } else { None };
        let is_even = least.unwrap_or(0) + 1 >= open.len() * 9 / (10 * notes.trackers.max(1));
        self.require(
            is_even || !all_fit,
            format_args!("{NEWCOMERS_GET_A_SHARE}: {} nodes keep {shares:?}", notes.trackers),
        );
    }
}
