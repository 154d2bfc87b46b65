//! Compares the grants of a run with what its callers want.

use super::{HUNG_NODES_DO_NOT_LEAD, OVERTAKING_IS_BOUNDED, ROOM_IS_KEPT, ROOM_IS_USED, VACANCIES_ARE_SHORT};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ha_core::defects::Part;
use ha_core::{Grant, LossReason, Standing, Token};

use super::{IDLE_MAX, NAME, VACANT_MAX};
use crate::sim::grants::Held;
use crate::sim::world::cluster::{Cluster, Process, nanos};

/// For this long after a change, a request that was under way may follow the number before it.
const IN_FLIGHT: Duration = Duration::from_millis(200);

#[derive(Default)]
pub(super) struct Referee {
    has_faults: bool,
    room: Room,
    /// The processes that want a grant, by node.
    waiting: BTreeMap<usize, Waiting>,
    /// The nodes whose work hangs, each with the term of that work.
    hung: BTreeMap<usize, Grant>,
    /// Since when there is room that a node wants.
    idle_since: Option<u64>,
    grants: u64,
    /// The largest number that was in force at each grant.
    admitted_by: BTreeMap<Token, u64>,
    violations: BTreeSet<String>,
}

/// How much can be held at once.
#[derive(Default)]
pub(super) struct Room {
    /// Each number that may have applied, with the time at which a change has ended that.
    numbers: Vec<(u64, Option<u64>)>,
    /// The largest weight that a caller asks for.
    heaviest: u64,
    /// How often another node may be served while one waits, if that is bounded.
    overtakings_max: Option<u64>,
    is_election: bool,
}

impl Room {
    pub(super) fn of_lock(number: u64, heaviest: u64, overtakings_max: Option<u64>) -> Self {
        Self { numbers: vec![(number, None)], heaviest, overtakings_max, is_election: false }
    }

    pub(super) fn of_election() -> Self {
        Self { is_election: true, ..Self::of_lock(1, 1, None) }
    }

    /// The numbers that a grant or a refusal at `now` may follow.
    fn recent(&self, now: u64) -> impl Iterator<Item = u64> {
        let is_recent = move |ended: Option<u64>| ended.is_none_or(|ended| now < ended + nanos(IN_FLIGHT));
        self.numbers.iter().filter(move |(_, ended)| is_recent(*ended)).map(|(number, _)| *number)
    }
}

#[derive(Default)]
struct Waiting {
    callers: usize,
    /// The grants of each other node since this one began to wait, or was last served.
    overtaken_by: BTreeMap<usize, u64>,
}

impl Referee {
    pub(super) fn new(has_faults: bool) -> Self {
        Self { has_faults, ..Self::default() }
    }

    /// Only the first call counts.
    pub(super) fn begin(&mut self, room: Room) {
        if self.room.numbers.is_empty() {
            self.room = room;
        }
    }

    pub(super) fn violation(&mut self, text: String) {
        if !self.has_faults || text.starts_with(ROOM_IS_KEPT.id) {
            self.violations.insert(text);
        }
    }

    // The number of permits -----------------------------------------------------------------------

    pub(super) fn begin_change(&mut self, number: u64) {
        self.room.numbers.push((number, None));
    }

    pub(super) fn end_change(&mut self, now: u64) {
        for (_, ended) in self.room.numbers.iter_mut().rev().skip(1) {
            ended.get_or_insert(now);
        }
    }

    pub(super) fn may_be_too_heavy(&self, weight: u64, now: u64) -> bool {
        // A pause counts as the number 0, and keeps the one before it.
        let kept = self.room.numbers.iter().map(|(number, _)| *number).rfind(|number| *number > 0);
        self.room.recent(now).chain(kept).any(|number| (1..weight).contains(&number))
    }

    // Callers -------------------------------------------------------------------------------------

    pub(super) fn begin_waiting(&mut self, process: &Process) {
        self.waiting.entry(process.index).or_default().callers += 1;
    }

    pub(super) fn end_waiting(&mut self, process: &Process) {
        let waiting = self.waiting.entry(process.index).or_default();
        waiting.callers -= 1;
        if waiting.callers == 0 {
            self.waiting.remove(&process.index);
        }
    }

    pub(super) fn begin_hang(&mut self, process: &Process, term: Grant) {
        self.hung.insert(process.index, term);
    }

    pub(super) fn end_hang(&mut self, process: &Process) {
        self.hung.remove(&process.index);
    }

    pub(super) fn granted(&mut self, cluster: &Cluster, process: &Process) {
        let now = cluster.world.now();
        cluster.world.note(now);
        self.grants += 1;
        self.idle_since = None;
        let room = self.room.recent(now).max().unwrap_or(0);
        let used = self.used_within(cluster, room);
        if used > room {
            self.violation(format!("{ROOM_IS_KEPT}: {used} of {room} are held"));
        }
        // The heartbeats of a term no longer count if an operator has removed it first (G391).
        let counts = |term: &Grant| term.standing() != Standing::Lost(LossReason::Removed);
        if self.hung.get(&process.index).is_some_and(counts) {
            self.violation(format!(
                "{HUNG_NODES_DO_NOT_LEAD}: {} is elected while its work hangs",
                process.name
            ));
        }
        let mut overtaken = Vec::new();
        for (node, waiting) in &mut self.waiting {
            if *node == process.index {
                waiting.overtaken_by.clear();
                continue;
            }
            let times = waiting.overtaken_by.entry(process.index).or_default();
            *times += 1;
            // The first node has many callers, so it has more than one entry ahead of others.
            if *node == 0 && self.room.overtakings_max.is_some_and(|most| *times > most) {
                overtaken.push(format!(
                    "{OVERTAKING_IS_BOUNDED}: n{node} is overtaken too often by {}",
                    process.name
                ));
            }
        }
        overtaken.into_iter().for_each(|text| self.violation(text));
    }

    fn used(&self, cluster: &Cluster) -> u64 {
        holders(cluster).iter().map(|held| self.weight(held)).sum()
    }

    /// What has to fit into `room` after a new grant. That leaves out the younger holders that a larger
    /// number has admitted, which an older entry cannot see.
    fn used_within(&mut self, cluster: &Cluster, room: u64) -> u64 {
        let mut holders = holders(cluster);
        let tokens = holders.iter().map(|held| held.grant.token());
        let new = tokens.filter(|token| !self.admitted_by.contains_key(token)).max();
        holders.retain(|held| {
            let token = held.grant.token();
            *self.admitted_by.entry(token).or_insert(room) <= room || new.is_none_or(|new| token < new)
        });
        holders.iter().map(|held| self.weight(held)).sum()
    }

    fn weight(&self, held: &Held) -> u64 {
        match held.share {
            Part::Read => 1,
            Part::Permits { weight, .. } => weight.into(),
            _ => self.room.numbers[0].0,
        }
    }

    pub(super) fn sample(&mut self, cluster: &Cluster) {
        let now = cluster.world.now();
        let room = self.room.recent(now).min().unwrap_or(0);
        let is_wanted = self.waiting.keys().any(|node| !self.hung.contains_key(node));
        if !is_wanted || self.used(cluster) + self.room.heaviest > room {
            self.idle_since = None;
            return;
        }
        let idle = now - *self.idle_since.get_or_insert(now);
        if self.room.is_election && idle > nanos(VACANT_MAX) {
            self.violation(format!(
                "{VACANCIES_ARE_SHORT}: the election stays vacant, although a healthy node campaigns"
            ));
        } else if !self.room.is_election && idle > nanos(IDLE_MAX) {
            self.violation(format!("{ROOM_IS_USED}: the lock keeps room that a node wants"));
        }
    }

    pub(super) fn finish(&mut self) -> BTreeSet<String> {
        if self.grants == 0 {
            self.violation(format!("{ROOM_IS_USED}: nothing was ever granted"));
        }
        std::mem::take(self).violations
    }
}

fn holders(cluster: &Cluster) -> Vec<Held> {
    cluster.grants.valid(cluster, |object| object.name == NAME)
}
