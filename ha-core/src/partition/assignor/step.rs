//! Decides which partitions move in one step, and applies that to the table.

use std::collections::{BTreeMap, BTreeSet};

use super::members::{HolderState, Presence, Watches};
use super::plan::{Candidate, Target};
use super::room::{Room, growth_limit};
use super::waits::Waits;
use super::{Delivery, Policy, earliest};
use crate::defects::{Bug, planted};
use crate::names::Name;
use crate::partition::DrainPolicy;
use crate::partition::record::{Keys, millis};
use crate::partition::table::{Placement, Table};
use crate::partition::tokens::{PAGE, sets_kept};
use crate::spi::{Stamp, Txn};
use crate::time::Instant;

/// The next step, while the assignor applies it to the table.
pub(super) struct Step<'a> {
    pub(super) table: &'a mut Table,
    pub(super) policy: &'a Policy,
    pub(super) target: &'a Target,
    pub(super) watches: &'a Watches,
    pub(super) waits: &'a Waits,
    pub(super) room: Room,
    /// False for each number whose name is removed, or that has none.
    pub(super) is_wanted: Vec<bool>,
    /// The most bytes of a record.
    pub(super) value_max: usize,
    /// The group starts cold, and has fewer members than its minimum.
    pub(super) awaits_members: bool,
    pub(super) now: Instant,
    /// The same time on the wall clock.
    pub(super) wall_ms: u64,
    /// The state of each holder that the table had before this step.
    pub(super) holders: Vec<HolderState>,
    pub(super) wake_at: Option<Instant>,
    pub(super) effects: Effects,
}

/// What a step does with one partition.
enum Action {
    /// Gives it to this member under a new token. The member may be its present holder.
    Grant(Name),
    /// Leaves it without an owner.
    Free,
    /// Asks its holder to stop it.
    Revoke,
    /// Tells the holder at this index, which winds it down, that its name was removed meanwhile.
    MarkRemoved(usize),
    /// Ends all grants of the holder at this index, which has not stopped the partition in time.
    Evict(usize),
}

impl Step<'_> {
    /// Decides for one partition after the other, and applies each action that fits. A full step
    /// still takes the actions that only concern records which it writes anyway.
    pub(super) fn move_partitions(&mut self) {
        for (index, state) in self.holders.iter().enumerate() {
            self.table.forget_names(index, state.ack.as_ref().map_or(0, |ack| ack.seq));
        }
        for partition in 0..self.table.plan.count {
            let Some(action) = self.decide(partition).and_then(|it| self.pace(partition, it)) else {
                continue;
            };
            let entries = self.effects.entries() + self.added_by(partition, &action);
            if self.room.has_space(entries, self.table) && self.fits(partition, &action) {
                self.apply(partition, action);
            }
        }
    }

    /// Whether the records that `action` changes have room for it.
    fn fits(&mut self, partition: u32, action: &Action) -> bool {
        if let Action::Grant(member) = action
            && let Some(receiver) = self.table.index_of(member)
            && !planted(Bug::FullRecordStopsAll)
        {
            let profile = self.watches.member(member).map_or(&[][..], |entry| entry.value());
            if !self.room.takes_grant(receiver, profile, self.table) {
                return false;
            }
        }
        let Some(Placement { holder, .. }) = self.table.placement(partition) else { return true };
        self.holders[holder].presence == Presence::Gone || self.room.takes_change(holder, self.table)
    }

    /// Holds a grant back until its receiver has acknowledged earlier names, and is below its limit.
    fn pace(&self, partition: u32, action: Action) -> Option<Action> {
        let Action::Grant(member) = &action else { return Some(action) };
        let Some(receiver) = self.table.index_of(member).map(|at| &self.table.holders[at]) else {
            return Some(action);
        };
        if receiver.name_bytes >= self.value_max / 4 {
            return None;
        }
        let candidate = self.target.owner_of(partition)?;
        let is_held = receiver.partitions.contains(&partition);
        let has_room = candidate.at_most.is_none_or(|most| receiver.partitions.len() < most as usize);
        if !candidate.is_full && (has_room || is_held || planted(Bug::LimitExceededInMove)) {
            return Some(action);
        }
        let Placement { holder, revoked_in, .. } = self.table.placement(partition)?;
        if is_held && revoked_in.is_none() {
            // The record has no room for the new grant, so the partition restarts on another member.
            return Some(Action::Revoke);
        }
        // Two full members that swap partitions would otherwise wait for each other.
        self.holders[holder].has_stopped(partition, revoked_in?).then_some(Action::Free)
    }

    /// How many further entries the transaction names if it includes `action`.
    fn added_by(&self, partition: u32, action: &Action) -> usize {
        let of_holder = self.table.placement(partition).map_or(0, |Placement { holder, .. }| {
            let is_newly_dead = self.holders[holder].presence == Presence::Gone
                && !self.effects.dead.contains(&self.table.holders[holder].member);
            self.table.added_by(Some(holder)) + 2 * usize::from(is_newly_dead)
        });
        let of_action = match action {
            Action::Grant(member) => {
                let guard = usize::from(!self.effects.receivers.contains(member));
                self.table.added_by(self.table.index_of(member)) + guard
            }
            Action::Evict(_) => 2,
            Action::Free | Action::Revoke | Action::MarkRemoved(_) => 0,
        };
        of_holder + of_action
    }

    /// Decides whether `partition` moves now. `None` leaves it as it is.
    fn decide(&mut self, partition: u32) -> Option<Action> {
        if self.awaits_members {
            return None;
        }
        let goal = self.goal(partition);
        let Some(placement) = self.table.placement(partition) else {
            let Goal::Member(member) = goal else { return None };
            return Some(Action::Grant(member));
        };
        let holder = &self.table.holders[placement.holder];
        let state = &self.holders[placement.holder];
        let stays = matches!(&goal, Goal::Member(member) if *member == holder.member);
        match (state.presence, placement.revoked_in) {
            // The partitions of a dead member wait for its restart, unless a member is to get them.
            (Presence::Gone, _) if goal == Goal::Unplaced && self.waits.is_kept(holder, self.now) => None,
            (Presence::Gone, _) => goal.into_move(),

            // The holder has the grant. If it refuses that as void, it gets a new one.
            (_, None) if stays => {
                state.refuses(partition, placement).then(|| Action::Grant(holder.member.clone()))
            }
            // The holder may be shutting down for a restart.
            (Presence::Partial, None) if holder.keep_ms > 0 => None,
            (_, None) if goal == Goal::Wait => None,
            (_, None) => Some(Action::Revoke),

            // The partition is revoked. Even its holder gets it only after it has stopped, or a grant
            // would hide work that hangs.
            (_, Some(step)) if state.has_stopped(partition, step) => goal.into_move(),
            (_, Some(_)) if goal == Goal::Removed && !holder.knows_of_removal(partition) => {
                Some(Action::MarkRemoved(placement.holder))
            }
            (_, Some(step)) => self.decide_unstopped(placement.holder, step, goal),
        }
    }

    /// Decides for a partition that `step` has revoked and that its holder has not stopped.
    fn decide_unstopped(&mut self, index: usize, step: u64, goal: Goal) -> Option<Action> {
        let holder = &self.table.holders[index];
        let overdue_at = self.waits.overdue_at(holder, step, self.now);
        if self.now < overdue_at {
            self.wake_at = earliest(self.wake_at, Some(overdue_at));
            return None;
        }
        match (self.policy.overdue, goal) {
            (DrainPolicy::Evict, _) if holder.evicted => None,
            (DrainPolicy::Evict, _) if planted(Bug::EvictedUnheard) => Some(Action::Evict(index)),
            // An eviction deletes the member entry. Without an acknowledgement, no entry would then
            // show that the member may still work.
            (DrainPolicy::Evict, _) => {
                (self.holders[index].presence == Presence::Here).then_some(Action::Evict(index))
            }
            (DrainPolicy::Force, Goal::Member(member)) if member != holder.member => {
                Some(Action::Grant(member))
            }
            (DrainPolicy::Force | DrainPolicy::Wait, _) => None,
        }
    }

    /// Where the plan wants `partition`. A member with a full record gets no further partition.
    fn goal(&self, partition: u32) -> Goal {
        if !self.is_wanted[partition as usize] {
            return Goal::Removed;
        }
        let Some(candidate) = self.target.owner_of(partition) else { return Goal::Unplaced };
        let holder =
            self.table.placement(partition).map(|placement| &self.table.holders[placement.holder].member);
        match &candidate.member {
            Some(member) if holder == Some(member) || !candidate.is_full => Goal::Member(member.clone()),
            _ => Goal::Wait,
        }
    }

    fn apply(&mut self, partition: u32, action: Action) {
        let before = self.table.placement(partition).map(|placement| placement.holder);
        match action {
            Action::Grant(member) => self.grant(partition, member),
            Action::Free => {
                self.note_departure(partition, None);
                self.table.free(partition);
            }
            Action::Revoke => {
                self.table.revoke(partition, self.wall_ms);
                if let Some(holder) = before
                    && !self.is_wanted[partition as usize]
                {
                    self.table.mark_removed(partition, holder);
                }
            }
            Action::MarkRemoved(holder) => self.table.mark_removed(partition, holder),
            Action::Evict(index) => {
                self.table.evict(index, self.wall_ms);
                let member = self.table.holders[index].member.clone();
                self.effects.evicted.extend(self.watches.member(&member).map(|entry| entry.stamp().clone()));
                self.effects.warnings.push(Delivery::Forced { member, evicted: true });
            }
        }
        if let Some(holder) = before {
            self.room.count_change(holder, self.table);
        }
    }

    fn grant(&mut self, partition: u32, member: Name) {
        self.note_departure(partition, Some(&member));
        let index = self.table.holder(&member);
        let holder = &mut self.table.holders[index];
        let mut by_profile = 0;
        if let Some(entry) = self.watches.member(&member) {
            by_profile = holder.growth_by(entry.value());
            holder.set_profile(entry.value());
        }
        holder.wind_down_ms = millis(self.policy.wind_down);
        holder.keep_ms = holder.keep_ms.max(millis(self.policy.keep_for));
        self.table.grant(partition, index);
        self.room.count_grant(index, partition, by_profile, self.table);
        self.effects.receivers.insert(member);
    }

    /// Records that the step takes `partition` from a dead holder, or by force from a live one.
    fn note_departure(&mut self, partition: u32, receiver: Option<&Name>) {
        let Some(placement) = self.table.placement(partition) else { return };
        let member = &self.table.holders[placement.holder].member;
        let state = &self.holders[placement.holder];
        let has_stopped = placement.revoked_in.is_some_and(|step| state.has_stopped(partition, step));
        if state.presence == Presence::Gone {
            self.effects.dead.insert(member.clone());
        } else if !has_stopped && receiver != Some(member) {
            self.effects.warnings.push(Delivery::Forced { member: member.clone(), evicted: false });
        }
    }

    /// Stores the standbys and announced restarts of members, and deletes the empty records of dead
    /// ones, as far as the transaction has room.
    pub(super) fn update_records(&mut self) {
        let mut standbys = self.standbys();
        for index in 0..self.holders.len() {
            if !self.has_space_for(Some(index)) {
                continue;
            }
            let holder = &mut self.table.holders[index];
            let state = &self.holders[index];
            match state.presence {
                Presence::Here => {
                    let standby = standbys.remove(&holder.member).unwrap_or_default();
                    let keep_ms = match &state.ack {
                        Some(ack) if holder.is_stored() => ack.restart_ms.max(millis(self.policy.keep_for)),
                        _ => holder.keep_ms,
                    };
                    let is_changed = holder.keep_ms != keep_ms;
                    holder.keep_ms = keep_ms;
                    if self.set_standby(index, standby) || is_changed {
                        self.table.touch(index);
                        self.room.count_record(index, self.table);
                    }
                }
                Presence::Gone if holder.partitions.is_empty() && holder.is_stored() => {
                    self.table.touch(index)
                }
                Presence::Gone | Presence::Partial => {}
            }
        }
        self.add_idle_members(standbys);
    }

    /// Returns whether the record has changed. A member stands by for nothing if the list does not fit.
    fn set_standby(&mut self, index: usize, standby: Vec<u32>) -> bool {
        if self.table.holders[index].standby == standby {
            return false;
        }
        let before = std::mem::replace(&mut self.table.holders[index].standby, standby);
        if self.table.record_bytes(index) > growth_limit(self.value_max) {
            self.table.holders[index].standby.clear();
        }
        self.table.holders[index].standby != before
    }

    /// Moves old tokens from the records into [pages](crate::partition::tokens), and deletes unused pages.
    pub(super) fn update_pages(&mut self) {
        let kept = sets_kept(self.value_max);
        for index in 0..self.holders.len() {
            let Some(ack) = self.holders[index].ack.as_ref().filter(|ack| ack.remembers_tokens) else {
                continue;
            };
            let seen = ack.seq;
            let surplus = self.table.surplus_sets(index, kept);
            // A small surplus can wait for a step that writes the record anyway.
            let is_due = self.table.touched().contains(&index) || surplus.len() > kept;
            if is_due && !planted(Bug::TokensPileUp) {
                let acknowledged = surplus.into_iter().filter(|granted| granted.token <= seen);
                acknowledged.flat_map(|granted| granted.set).for_each(|at| self.page_out(at, index));
            }
        }
        let unused = self.table.pages.as_ref().map(|pages| pages.unused(self.table.placements()));
        for page in unused.unwrap_or_default() {
            if self.room.has_space(self.effects.entries() + 1, self.table)
                && let Some(pages) = &mut self.table.pages
            {
                pages.change(page);
            }
        }
    }

    fn page_out(&mut self, partition: u32, holder: usize) {
        let is_written = self.table.pages.as_ref().is_some_and(|pages| pages.is_changed(partition / PAGE));
        let entries = self.effects.entries() + self.table.added_by(Some(holder)) + usize::from(!is_written);
        if self.room.has_space(entries, self.table) && self.room.takes_change(holder, self.table) {
            self.table.page_out(partition);
            self.room.count_change(holder, self.table);
        }
    }

    /// Creates the records of members without partitions. They need one to stand by, or to show
    /// that the group [has started](Watches::has_started).
    fn add_idle_members(&mut self, mut standbys: BTreeMap<Name, Vec<u32>>) {
        for Candidate { member, profile, .. } in &self.target.inputs.candidates {
            let Some(member) = member.as_ref().filter(|it| self.table.index_of(it).is_none()) else {
                continue;
            };
            let standby = standbys.remove(member).unwrap_or_default();
            let is_needed = !standby.is_empty() || self.policy.min_members > 1;
            if is_needed && !self.awaits_members && self.has_space_for(None) {
                let index = self.table.holder(member);
                self.table.holders[index].set_profile(profile);
                self.set_standby(index, standby);
                self.table.touch(index);
                self.room.count_record(index, self.table);
            }
        }
    }

    fn has_space_for(&self, holder: Option<usize>) -> bool {
        self.room.has_space(self.effects.entries() + self.table.added_by(holder), self.table)
    }

    /// The partitions for which each member should stand by. A partition keeps its standbys until
    /// it has moved. Otherwise the next plan would send it to the standby of its successor.
    fn standbys(&self) -> BTreeMap<Name, Vec<u32>> {
        let has_arrived = |partition: u32| {
            let placement = self.table.placements().get(partition as usize).copied().flatten();
            let goal = self.target.owner_of(partition).and_then(|candidate| candidate.member.as_ref());
            placement.map(|placement| &self.table.holders[placement.holder].member) == goal
        };
        let planned = self.target.standbys().filter(|(_, partition)| has_arrived(*partition));
        let stored = self.table.holders.iter().flat_map(|it| it.standby.iter().map(|at| (&it.member, *at)));
        let mut by_member: BTreeMap<Name, Vec<u32>> = BTreeMap::new();
        for (member, partition) in planned.chain(stored.filter(|(_, partition)| !has_arrived(*partition))) {
            by_member.entry(member.clone()).or_default().push(partition);
        }
        by_member.values_mut().for_each(|partitions| partitions.sort_unstable());
        by_member
    }
}

/// Where the plan wants a partition.
#[derive(Debug, PartialEq, Eq)]
enum Goal {
    /// On the member with this entry.
    Member(Name),
    /// On a node that cannot take it now, because it restarts or its record is full.
    Wait,
    /// On no member.
    Unplaced,
    /// Nowhere, not even on a node that is expected back: its name is no longer in the list.
    Removed,
}

impl Goal {
    /// The action for a partition that may leave its holder.
    fn into_move(self) -> Option<Action> {
        match self {
            Self::Member(member) => Some(Action::Grant(member)),
            Self::Wait => None,
            Self::Unplaced | Self::Removed => Some(Action::Free),
        }
    }
}

/// What a step needs besides its writes of the plan entry and the records.
#[derive(Default)]
pub(super) struct Effects {
    /// The members that get a partition.
    receivers: BTreeSet<Name>,
    /// The members that lose a partition because they are dead.
    dead: BTreeSet<Name>,
    /// The member entries that the step deletes.
    evicted: Vec<Stamp>,
    pub(super) warnings: Vec<Delivery>,
}

impl Effects {
    /// How many entries [`add_to`](Self::add_to) names.
    fn entries(&self) -> usize {
        let dead = if planted(Bug::DeadMembersUncounted) { 0 } else { self.dead.len() };
        self.receivers.len() + 2 * (dead + self.evicted.len())
    }

    /// Adds the evictions to `txn`, and guards that fail if the watches were out of date.
    pub(super) fn add_to(&self, mut txn: Txn, keys: &Keys) -> Txn {
        for member in &self.receivers {
            txn = txn.present(keys.members.key(member.clone()));
        }
        for member in &self.evicted {
            if planted(Bug::EvictedUnheard) {
                continue;
            }
            // The acknowledgement has to outlast the member entry: without both, it counts as dead.
            txn = txn.present(keys.acks.key(member.key().name().clone()));
        }
        for member in &self.dead {
            txn = txn.absent(keys.members.key(member.clone()));
            if planted(Bug::EvictedAtOnce) {
                continue;
            }
            txn = txn.absent(keys.acks.key(member.clone()));
        }
        self.evicted.iter().cloned().fold(txn, Txn::delete)
    }
}
