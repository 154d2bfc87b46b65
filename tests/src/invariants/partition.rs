//! The invariants of partitions, PT1 to PT7.
//!
//! In a history, each member has a call open for every partition of its group, and owning a
//! partition is a grant. PT1 to PT3 check these grants, PT4 to PT6 check the balance, and PT7 checks the
//! assignor.

use std::collections::BTreeMap;

use super::bounds::Bounds;
use super::index::{Grant, Index, Mark, Object, Step};
use super::violation::Finding;
use super::{Invariant, rules};
use crate::history::{EndReason, Recipe};

/// Like L3, the exclusion in time needs [`Bounds::exclusive_in_time`]. A fenced partition may be
/// moved by force, so it is recorded as one share of several. Only its tokens protect it.
pub(super) const PT1_ONE_OWNER: Invariant = Invariant {
    id: "PT1",
    name: "ONE_OWNER",
    sentence: "at most one member owns a partition at any instant, unless it is moved by force; each \
               owner has a larger token than every earlier one, and no two owners share a token",
    guarantees: "R1, R2, R3, G170",
    judge: one_owner,
};

fn one_owner(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    rules::tokens_grow(index, Recipe::Partition)?;
    if !bounds.exclusive_in_time {
        return Ok(());
    }
    for object in rules::objects(index, Recipe::Partition) {
        let mut believed: Vec<&Grant> = Vec::new();
        for grant in index.grants_of(object) {
            if grant.is_expired_on_delivery() {
                continue;
            }
            // A grant may begin at the instant at which another one ends.
            believed.retain(|other| other.until > grant.granted.at);
            if let Some(other) = believed.iter().find(|other| !other.is_compatible_with(grant)) {
                let message = format!(
                    "{} was owned by {} with token {} and by {} with token {} at the same time, from {} on",
                    rules::title(object),
                    index.process_name(other.process),
                    other.token,
                    index.process_name(grant.process),
                    grant.token,
                    grant.granted.at,
                );
                return Err(Finding::new(message, other.proof().chain(grant.proof())));
            }
            believed.push(grant);
        }
    }
    Ok(())
}

pub(super) const PT2_EVERY_PARTITION_IS_OWNED: Invariant = Invariant {
    id: "PT2",
    name: "EVERY_PARTITION_IS_OWNED",
    sentence: "after the last disturbance every partition has an owner within the bound, if a healthy \
               member is willing to own it",
    guarantees: "R7, R9, G170, G173, G174",
    judge: every_partition_is_owned,
};

fn every_partition_is_owned(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    rules::free_objects_are_granted(index, bounds, Recipe::Partition)
}

pub(super) const PT3_GIVEN_UP_FOR_GOOD: Invariant = Invariant {
    id: "PT3",
    name: "GIVEN_UP_FOR_GOOD",
    sentence: "a partition that was given up or lost does not become valid again, none is granted to a \
               member that has left, and a loss is noticed within the bound",
    guarantees: "R1, R2, R4, G172, G182",
    judge: given_up_for_good,
};

fn given_up_for_good(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    rules::ended_grants_stay_ended(index, Recipe::Partition)?;
    rules::calls_are_granted_once(index, Recipe::Partition)?;
    rules::no_grant_after_giving_up(index, Recipe::Partition)?;
    rules::losses_are_noticed(index, bounds, Recipe::Partition)
}

/// This assumes that every member is willing to own every partition of its group.
pub(super) const PT4_BALANCED: Invariant = Invariant {
    id: "PT4",
    name: "BALANCED",
    sentence: "when nothing has been disturbed for twice the bound, the numbers of partitions that two \
               healthy members of a group own differ by at most one",
    guarantees: "G171",
    judge: balanced,
};

fn balanced(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    let Some(calm) = index.cluster.calm() else { return Ok(()) };
    let end = index.end();
    if end < calm.saturating_add(bounds.recovery.saturating_mul(2)) {
        return Ok(());
    }
    for (group, partitions) in by_group(index) {
        let owned = owned_by(index, &partitions, end);
        let (least, most) =
            (owned.iter().min_by_key(|share| share.1.len()), owned.iter().max_by_key(|share| share.1.len()));
        if let (Some((least_loaded, few)), Some((most_loaded, many))) = (least, most)
            && many.len() > few.len() + 1
        {
            let message = format!(
                "of the partitions of {group:?}, {} owns {} and {} owns {}, though the run was calm \
                 since {calm}",
                index.process_name(*most_loaded),
                many.len(),
                index.process_name(*least_loaded),
                few.len(),
            );
            return Err(Finding::new(message, many.iter().copied()));
        }
    }
    Ok(())
}

/// The partitions of each group. The history names a partition `<group>/<number>`.
fn by_group<'i, 'a>(index: &'i Index<'a>) -> BTreeMap<&'a str, Vec<&'i Object<'a>>> {
    let mut groups: BTreeMap<&str, Vec<&Object<'_>>> = BTreeMap::new();
    for object in rules::objects(index, Recipe::Partition) {
        groups
            .entry(object.name.rsplit_once('/').map_or(object.name, |(group, _)| group))
            .or_default()
            .push(object);
    }
    groups
}

/// The partitions that each healthy member owns at the end of the run.
fn owned_by(index: &Index<'_>, partitions: &[&Object<'_>], end: u64) -> BTreeMap<usize, Vec<Mark>> {
    let mut owned: BTreeMap<usize, Vec<Mark>> = BTreeMap::new();
    for object in partitions {
        for call in index.calls_of(object) {
            // A process is a member if it still owns the partition or waits for it.
            if index.cluster.is_healthy(call.process) && call.concerned_until > end {
                owned.entry(call.process).or_default();
            }
        }
        for grant in index.grants_of(object) {
            if grant.until > end
                && let Some(owned) = owned.get_mut(&grant.process)
            {
                owned.push(grant.granted);
            }
        }
    }
    owned
}

/// A join or a leave is judged only if nothing else happens from before it until all partitions are
/// owned and balanced again. This assumes that every member is willing to own every partition.
pub(super) const PT5_MOVES_ARE_FEW: Invariant = Invariant {
    id: "PT5",
    name: "MOVES_ARE_FEW",
    sentence: "a member that joins or leaves moves at most one partition more than its share, and none \
               between two other members",
    guarantees: "G171, G175",
    judge: moves_are_few,
};

fn moves_are_few(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    by_group(index).into_values().try_for_each(|objects| Group::new(index, objects).judge(bounds))
}

/// A process joins or leaves the group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Change {
    at: u64,
    process: usize,
    comes: bool,
}

/// The partitions of one group, and the spans in which each process was a member.
struct Group<'i, 'a> {
    index: &'i Index<'a>,
    objects: Vec<&'i Object<'a>>,
    /// For each process, the spans in which it wanted partitions.
    stays: BTreeMap<usize, Vec<(u64, u64)>>,
}

/// The process that owns each partition at one instant.
type Owners = BTreeMap<usize, usize>;

impl<'i, 'a> Group<'i, 'a> {
    fn new(index: &'i Index<'a>, objects: Vec<&'i Object<'a>>) -> Self {
        let mut spans: BTreeMap<usize, Vec<(u64, u64)>> = BTreeMap::new();
        for call in objects.iter().flat_map(|object| &object.calls).map(|call| &index.holding.calls[*call]) {
            let until = call.gave_up.map_or(u64::MAX, |mark| mark.at).min(call.concerned_until);
            spans.entry(call.process).or_default().push((call.asked.at, until));
        }
        for stay in spans.values_mut() {
            stay.sort_unstable();
            let mut merged: Vec<(u64, u64)> = Vec::new();
            for (from, to) in stay.drain(..) {
                match merged.last_mut() {
                    Some(last) if from <= last.1 => last.1 = to.max(last.1),
                    _ => merged.push((from, to)),
                }
            }
            *stay = merged;
        }
        Self { index, objects, stays: spans }
    }

    fn grants(&self) -> impl Iterator<Item = (usize, &'i Grant)> {
        let index = self.index;
        let of = move |(position, object): (usize, &&'i Object<'a>)| {
            object.grants.iter().map(move |grant| (position, &index.holding.grants[*grant]))
        };
        self.objects.iter().enumerate().flat_map(of)
    }

    fn members(&self, at: u64) -> impl Iterator<Item = usize> {
        let is_there = move |stay: &&(u64, u64)| stay.0 <= at && at < stay.1;
        self.stays
            .iter()
            .filter(move |(_, stays)| stays.iter().any(|stay| is_there(&stay)))
            .map(|(process, _)| *process)
    }

    /// The owners at `at`, if they are balanced and every partition granted so far has exactly one.
    fn settled(&self, at: u64) -> Option<Owners> {
        let mut counts: BTreeMap<usize, usize> = self.members(at).map(|member| (member, 0)).collect();
        let mut owners = Owners::new();
        let mut known = Vec::new();
        for (position, grant) in self.grants().filter(|(_, grant)| grant.granted.at <= at) {
            known.push(position);
            if grant.until > at {
                *counts.get_mut(&grant.process)? += 1;
                if owners.insert(position, grant.process).is_some() {
                    return None;
                }
            }
        }
        let (least, most) = (counts.values().min()?, counts.values().max()?);
        (known.iter().all(|position| owners.contains_key(position)) && most - least <= 1).then_some(owners)
    }

    fn judge(&self, bounds: &Bounds) -> Result<(), Finding> {
        let mut changes: Vec<Change> = Vec::new();
        for (process, stays) in &self.stays {
            for (from, to) in stays {
                changes.push(Change { at: *from, process: *process, comes: true });
                changes.push(Change { at: *to, process: *process, comes: false });
            }
        }
        changes.retain(|change| change.at <= self.index.end());
        changes.sort_unstable();
        for (position, change) in changes.iter().enumerate() {
            let before = position.checked_sub(1).map_or(0, |before| changes[before].at);
            let next = changes.get(position + 1).map_or(self.index.end(), |next| next.at);
            self.judge_change(*change, before, next, bounds)?;
        }
        Ok(())
    }

    fn judge_change(&self, change: Change, before: u64, next: u64, bounds: &Bounds) -> Result<(), Finding> {
        let began = change.at.saturating_sub(bounds.visible);
        let changes_within = |grant: &Grant, from: u64, to: u64| {
            let is_within = |at: u64| from < at && at <= to;
            is_within(grant.granted.at) || is_within(grant.until)
        };
        if began <= before || self.grants().any(|(_, grant)| changes_within(grant, began, change.at - 1)) {
            return Ok(());
        }
        let Some(owners) = self.settled(began).filter(|owners| !owners.is_empty()) else { return Ok(()) };
        let mut instants: Vec<u64> =
            self.grants().flat_map(|(_, grant)| [grant.granted.at, grant.until]).collect();
        instants.retain(|at| change.at < *at && *at < next);
        instants.push(change.at);
        instants.sort_unstable();
        let is_calm = |at: &u64| {
            let (from, to) = (*at, at.saturating_add(bounds.visible));
            to <= next && !self.grants().any(|(_, grant)| changes_within(grant, from, to))
        };
        let Some((ended, after)) =
            instants.into_iter().filter(is_calm).find_map(|at| Some((at, self.settled(at)?)))
        else {
            return Ok(());
        };
        let (from, to) = (began.saturating_sub(bounds.expiry()), ended.saturating_add(bounds.visible));
        let is_healthy = |member: usize| self.index.cluster.last_trouble(member, to) < from;
        let is_lost = |grant: &Grant| {
            let lost = |(reason, mark): (EndReason, Mark)| {
                reason != EndReason::Released && from <= mark.at && mark.at <= to
            };
            grant.ended.is_some_and(lost)
        };
        let undisturbed = self.index.cluster.is_quiet(from, to)
            && self.members(began).chain(self.members(ended)).all(is_healthy)
            && !self.grants().any(|(_, grant)| is_lost(grant));
        if undisturbed { self.judge_moves(change, ended, &owners, &after) } else { Ok(()) }
    }

    fn judge_moves(
        &self,
        change: Change,
        ended: u64,
        owners: &Owners,
        after: &Owners,
    ) -> Result<(), Finding> {
        let is_move = |(position, grant): &(usize, &Grant)| {
            let is_within = change.at <= grant.granted.at && grant.granted.at <= ended;
            is_within && owners.get(position).is_some_and(|owner| *owner != grant.process)
        };
        let moves: Vec<(usize, &Grant)> = self.grants().filter(is_move).collect();
        // The partitions are shared among the members, including the one that joins or leaves.
        let members = self.members(if change.comes { ended } else { change.at - 1 }).count().max(1);
        let most = owners.len().div_ceil(members) + 1;
        let what = format!(
            "{} {} a group of {members} with {} partitions",
            self.index.process_name(change.process),
            if change.comes { "joined" } else { "left" },
            owners.len(),
        );
        let proof = moves.iter().map(|(_, grant)| grant.granted);
        if moves.len() > most {
            let message = format!("{what}, and {} partitions moved, from {} on", moves.len(), change.at);
            return Err(Finding::new(message, proof));
        }
        let needless = moves.iter().find(|(position, grant)| {
            let (from, to) = (owners.get(position), after.get(position));
            from != Some(&change.process)
                && to == Some(&grant.process)
                && *to.unwrap_or(&change.process) != change.process
        });
        if let Some((position, grant)) = needless {
            let message = format!(
                "{what}, and {} moved between two other members",
                rules::title(self.objects[*position])
            );
            return Err(Finding::new(message, [grant.granted]));
        }
        Ok(())
    }
}

pub(super) const PT6_NOTHING_MOVES_FOR_NOTHING: Invariant = Invariant {
    id: "PT6",
    name: "NOTHING_MOVES_FOR_NOTHING",
    sentence: "when nothing has been disturbed for twice the bound, no healthy member loses a \
               partition or is given one that another healthy member had",
    guarantees: "G171, G175",
    judge: nothing_moves_for_nothing,
};

fn nothing_moves_for_nothing(index: &Index<'_>, bounds: &Bounds) -> Result<(), Finding> {
    let Some(calm) = index.cluster.calm() else { return Ok(()) };
    let settled = calm.saturating_add(bounds.recovery.saturating_mul(2));
    for object in rules::objects(index, Recipe::Partition) {
        for grant in index.grants_of(object) {
            let Some((reason, ended)) = grant.ended.filter(|(_, ended)| ended.at > settled) else { continue };
            let process = &index.cluster.processes[grant.process];
            // A member gives its partition up by itself if it leaves or if its process ends.
            let call = grant.call.and_then(|call| index.holding.calls[call].gave_up);
            let by_itself = reason == EndReason::Yielded
                || process.over.is_some_and(|over| over.at <= ended.at)
                || call.is_some_and(|gave_up| gave_up.at <= ended.at);
            if !by_itself && index.cluster.is_healthy(grant.process) {
                let message = format!(
                    "{} lost {} with token {}, though the run was calm since {calm}",
                    index.process_name(grant.process),
                    rules::title(object),
                    grant.token,
                );
                return Err(Finding::new(message, grant.proof()));
            }
        }
    }
    Ok(())
}

/// The plan of a deposed assignor must never take effect.
pub(super) const PT7_ONLY_THE_ELECTED_ASSIGNS: Invariant = Invariant {
    id: "PT7",
    name: "ONLY_THE_ELECTED_ASSIGNS",
    sentence: "only the member that is the elected assignor at that instant commits a change of the \
               assignments, and each number that it gives the plan is larger than all before it",
    guarantees: "R11, G174",
    judge: only_the_elected_assigns,
};

fn only_the_elected_assigns(index: &Index<'_>, _: &Bounds) -> Result<(), Finding> {
    let mut newest: BTreeMap<&str, (u64, &Step<'_>)> = BTreeMap::new();
    for step in &index.observations.steps {
        let what =
            |what: &str| format!("a step of session {:?} in group {:?} {what}", step.session, step.group);
        if step.leader != Some(step.session) {
            let who = step.leader.map_or("no session".to_owned(), |leader| format!("session {leader:?}"));
            return Err(Finding::new(
                what(&format!("was applied while {who} was the elected assignor")),
                [step.mark],
            ));
        }
        // A step that does not write the plan is accepted here. A test of the recipe checks that
        // every step writes it.
        let Some(number) = step.number else { continue };
        if let Some((before, older)) = newest.insert(step.group, (number, step))
            && before >= number
        {
            let message = what(&format!("has number {number} after one with number {before}"));
            return Err(Finding::new(message, [older.mark, step.mark]));
        }
    }
    Ok(())
}
