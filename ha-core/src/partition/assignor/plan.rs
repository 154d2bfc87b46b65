//! The question to the planner, and its answer: where the partitions should be.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use super::Policy;
use super::members::Watches;
use super::room;
use super::waits::Waits;
use crate::defects::{Bug, planted};
use crate::group::MemberRecord;
use crate::names::Name;
use crate::partition::health::{Fitness, Health};
use crate::partition::numbering::Wanted;
use crate::partition::planner::{Plan, Problem, Seat};
use crate::partition::record::{Ack, Stage};
use crate::partition::table::{Holder, Table};
use crate::spi::Entry;
use crate::time::Instant;

/// Whether the assignor has a plan.
#[derive(Clone, Debug)]
pub(super) enum Planning {
    /// It has to ask for one before its next step.
    Due,
    /// The planner works on the question with this number, which was made from these inputs.
    Asked {
        number: u64,
        inputs: Inputs,
    },
    Done(Target),
}

impl Planning {
    /// Adopts `plan`, unless it answers a question that was replaced or forgotten.
    pub(super) fn on_answer(&mut self, answered: u64, plan: Plan, now: Instant) {
        let Self::Asked { number, inputs } = self else { return };
        if *number == answered {
            let inputs = std::mem::take(inputs);
            let plan = match &inputs.names {
                Some(names) => plan.spread(names.iter().map(|(_, number)| *number), inputs.count),
                None => plan,
            };
            *self = Self::Done(Target { plan, inputs, made_at: now, progress: Progress::Fresh });
        }
    }

    /// Whether there is a plan that waits for its first step.
    pub(super) fn is_fresh(&self) -> bool {
        self.target().is_some_and(|target| target.progress == Progress::Fresh)
    }

    pub(super) fn target(&self) -> Option<&Target> {
        if let Self::Done(target) = self { Some(target) } else { None }
    }
}

/// What a plan is made from.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Inputs {
    /// The candidate in each seat.
    pub(super) candidates: Vec<Candidate>,
    pub(super) count: u32,
    /// `None` in a numbered set.
    pub(super) names: Option<Wanted>,
}

impl Inputs {
    /// The question to the planner. If names were only added since the `last` plan, the others stay
    /// where that plan has put them.
    pub(super) fn problem(&self, table: &Table, last: Option<&Target>) -> Problem {
        let seats = self.candidates.iter().map(|candidate| candidate.seat.clone()).collect();
        let holder_seats = seats_of_holders(table, &self.candidates);
        let problem = match last.filter(|last| self.only_adds_to(&last.inputs)) {
            Some(last) => Problem::new(seats, last.plan.owners().to_vec()).without_moves(),
            None => Problem::new(seats, present_owners(table, &holder_seats)),
        };
        let problem = problem.with_standbys(present_standbys(table, &holder_seats));
        match &self.names {
            Some(names) => problem.of_names(names),
            None => problem,
        }
    }

    fn only_adds_to(&self, before: &Self) -> bool {
        let Some(names) = &self.names else { return false };
        let Some(old) = &before.names else { return false };
        let mut names = names.iter();
        self.candidates == before.candidates && old.iter().all(|old| names.any(|name| name == old))
    }

    pub(super) fn wanted_numbers(&self) -> Vec<bool> {
        let mut is_wanted = vec![self.names.is_none(); self.count as usize];
        self.names.iter().flatten().for_each(|(_, number)| is_wanted[*number as usize] = true);
        is_wanted
    }
}

/// The latest answer of the planner, and the inputs that it was made from.
#[derive(Clone, Debug)]
pub(super) struct Target {
    /// It has an owner, or none, for each number.
    pub(super) plan: Plan,
    pub(super) inputs: Inputs,
    made_at: Instant,
    pub(super) progress: Progress,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Progress {
    /// No step has followed the plan yet.
    Fresh,
    Followed,
}

impl Target {
    /// Whether the next step may follow this plan.
    ///
    /// A new plan serves for one step even if profiles or names have changed meanwhile. Otherwise a
    /// slow planner would never catch up with frequent changes.
    pub(super) fn serves(&self, inputs: &Inputs, policy: &Policy, now: Instant) -> bool {
        if self.progress == Progress::Followed {
            return self.inputs == *inputs && self.replan_at(policy).is_none_or(|at| now < at);
        }
        let planned = self.inputs.candidates.iter().map(Candidate::identity);
        let present = inputs.candidates.iter().map(Candidate::identity);
        self.inputs.count == inputs.count && planned.eq(present)
    }

    pub(super) fn replan_at(&self, policy: &Policy) -> Option<Instant> {
        Some(self.made_at + policy.replan_every?)
    }

    pub(super) fn owner_of(&self, partition: u32) -> Option<&Candidate> {
        let seat = self.plan.owners().get(partition as usize).copied().flatten()?;
        self.inputs.candidates.get(seat as usize)
    }

    /// Each planned standby, with its partition.
    pub(super) fn standbys(&self) -> impl Iterator<Item = (&Name, u32)> {
        let member = |seat: &u32| self.inputs.candidates.get(*seat as usize)?.member.as_ref();
        let partitions = self.plan.standbys.iter().zip(0..);
        partitions.flat_map(move |(seats, at)| seats.iter().filter_map(member).map(move |it| (it, at)))
    }
}

/// A node that the planner may give partitions to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Candidate {
    /// The name of its member entry. `None` for a node that is expected back from a restart.
    pub(super) member: Option<Name>,
    /// Its encoded [`MemberRecord`]. Any change of it causes a new plan.
    pub(super) profile: Vec<u8>,
    /// Its limit counts only the partitions that it can get now.
    pub(super) seat: Seat,
    /// The limit in its profile.
    pub(super) at_most: Option<u32>,
    /// Whether its record has no room for another grant.
    pub(super) is_full: bool,
    /// The node that it replaces, or the empty string.
    replaces: String,
}

impl Candidate {
    /// The members that may get partitions and the nodes that are expected back, ordered by node.
    pub(super) fn all(
        table: &Table,
        watches: &Watches,
        waits: &Waits,
        value_max: usize,
        now: Instant,
    ) -> Vec<Self> {
        let bad = LazyCell::new(|| bad_partitions(watches));
        let of_member = |entry: &Entry| {
            let ack = Ack::decode(watches.ack(entry.key().name())?)?;
            let mut candidate = Self::of_member(entry, &ack, table, watches)?;
            if ack.health.fitness.is_blamed() {
                candidate.seat = beside_bad_partitions(candidate.seat, &ack.health, &bad);
            }
            let Some(holder) = table.index_of(entry.key().name()).map(|at| &table.holders[at]) else {
                return Some(candidate);
            };
            Some(candidate.within_record(holder, value_max).without(overdue(holder, &ack, table, waits, now)))
        };
        let mut all: Vec<Self> = watches.members.entries().filter_map(of_member).collect();
        let replaced: BTreeSet<String> = all.iter().map(|candidate| candidate.replaces.clone()).collect();
        all.retain(|candidate| !replaced.contains(candidate.seat.node()));
        let mut seated: BTreeSet<String> =
            all.iter().flat_map(|it| [it.seat.node().to_owned(), it.replaces.clone()]).collect();
        for holder in table.holders.iter().filter(|it| !it.partitions.is_empty() && waits.is_kept(it, now)) {
            let Some(seat) = seat_of(holder) else { continue };
            if seated.insert(seat.node().to_owned()) {
                all.push(Self {
                    member: None,
                    profile: holder.profile.clone(),
                    seat: seat.away(),
                    at_most: None,
                    is_full: false,
                    replaces: String::new(),
                });
            }
        }
        all.sort_by(|one, other| one.seat.node().cmp(other.seat.node()));
        all
    }

    /// What a plan relies on to be safe: which member this is, and which partitions it can run.
    fn identity(&self) -> (Option<&Name>, &str, u32) {
        (self.member.as_ref(), self.seat.node(), self.seat.count())
    }

    /// The member of `entry`, if it is ready and is not drained.
    fn of_member(entry: &Entry, ack: &Ack, table: &Table, watches: &Watches) -> Option<Self> {
        let record: MemberRecord = serde_json::from_slice(entry.value()).ok()?;
        let takes_part = ack.scheme == watches.scheme && ack.stage != Stage::Leaving;
        if !takes_part || !record.is_ready() || watches.is_drained(record.node()) {
            return None;
        }
        let seat = Seat::of(&record).partitions(ack.knows(&table.plan)).newcomer(ack.stage == Stage::New);
        Some(Self {
            member: Some(entry.key().name().clone()),
            profile: entry.value().to_vec(),
            seat: seat.fitness(ack.health.fitness, ack.health.probe).avoiding(&ack.health.blocked),
            at_most: record.at_most,
            is_full: false,
            replaces: ack.replaces.clone(),
        })
    }

    /// A member whose record is full keeps what it has, and the planner gives the rest to others.
    fn within_record(mut self, holder: &Holder, value_max: usize) -> Self {
        if room::is_full(holder, &self.profile, value_max) && !planted(Bug::FullRecordStopsAll) {
            let held = u32::try_from(holder.partitions.len()).unwrap_or(u32::MAX);
            self.seat = self.seat.at_most(held.min(self.at_most.unwrap_or(held)));
            self.is_full = true;
        }
        self
    }

    /// Plans without the places that these `overdue` partitions take up, perhaps for good.
    fn without(mut self, overdue: Vec<u32>) -> Self {
        if !planted(Bug::HungWorkHasRoom) {
            self.seat = self.seat.occupied_by(overdue.len()).avoiding(&overdue);
        }
        self
    }
}

/// The partitions that keep failing where other work runs well. So the fault is their own.
fn bad_partitions(watches: &Watches) -> BTreeSet<u32> {
    let acks = watches.members.entries().filter_map(|entry| Ack::decode(watches.ack(entry.key().name())?));
    acks.filter(|ack| ack.health.fitness == Fitness::Fit).flat_map(|ack| ack.health.suspects()).collect()
}

/// Corrects the seat of a member that blames itself. If only `bad` partitions have failed on it, it
/// is fit. It gets those back, because any other share would stop healthy work. A trial with one
/// would show nothing.
fn beside_bad_partitions(seat: Seat, health: &Health, bad: &BTreeSet<u32>) -> Seat {
    let suspects = health.suspects();
    if planted(Bug::BadPartitionBlamesMember) {
        seat
    } else if !suspects.is_empty() && suspects.is_subset(bad) {
        seat.fitness(Fitness::Fit, 0).taking_back(suspects)
    } else if health.fitness == Fitness::OnTrial && bad.contains(&health.probe) {
        seat.avoiding(&[health.probe])
    } else {
        seat
    }
}

/// The partitions that `holder` has not stopped within its wind-down time.
fn overdue(holder: &Holder, ack: &Ack, table: &Table, waits: &Waits, now: Instant) -> Vec<u32> {
    if !waits.has_wind_downs() {
        return Vec::new();
    }
    let is_overdue = |partition: &u32| {
        let step = table.placement(*partition).and_then(|placement| placement.revoked_in);
        step.is_some_and(|step| !ack.covers(*partition, step) && waits.overdue_at(holder, step, now) <= now)
    };
    holder.partitions.iter().copied().filter(is_overdue).collect()
}

fn seat_of(holder: &Holder) -> Option<Seat> {
    let record: MemberRecord = serde_json::from_slice(&holder.profile).ok()?;
    Some(Seat::of(&record))
}

/// For each holder, the seat that counts as the present owner of its partitions. That is the seat
/// of its member, else that of its restarted node, else that of the node that replaces it.
fn seats_of_holders(table: &Table, candidates: &[Candidate]) -> Vec<Option<u32>> {
    let mut by_member: BTreeMap<&Name, u32> = BTreeMap::new();
    let mut by_node: BTreeMap<&str, u32> = BTreeMap::new();
    for (seat, candidate) in (0_u32..).zip(candidates) {
        if let Some(member) = &candidate.member {
            by_member.insert(member, seat);
        }
        by_node.insert(candidate.seat.node(), seat);
        by_node.entry(candidate.replaces.as_str()).or_insert(seat);
    }
    let find_seat = |holder: &Holder| {
        by_member.get(&holder.member).or_else(|| by_node.get(seat_of(holder)?.node())).copied()
    };
    table.holders.iter().map(find_seat).collect()
}

fn present_owners(table: &Table, holder_seats: &[Option<u32>]) -> Vec<Option<u32>> {
    if planted(Bug::OwnersForgotten) {
        return vec![None; table.placements().len()];
    }
    table
        .placements()
        .iter()
        .map(|placement| placement.and_then(|placement| holder_seats[placement.holder]))
        .collect()
}

fn present_standbys(table: &Table, holder_seats: &[Option<u32>]) -> Vec<Vec<u32>> {
    if table.holders.iter().all(|holder| holder.standby.is_empty()) {
        return Vec::new();
    }
    let mut standbys = vec![Vec::new(); table.placements().len()];
    for (holder, seat) in table.holders.iter().zip(holder_seats) {
        let Some(seat) = *seat else { continue };
        for partition in holder.standby.iter().filter(|partition| **partition < table.plan.count) {
            standbys[*partition as usize].push(seat);
        }
    }
    standbys
}
