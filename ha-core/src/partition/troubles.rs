//! Finds the partitions that should run and do not, for the rules of `crate::inspect`.
//!
//! A partition is idle for a moment whenever it starts or moves, and a report takes many reads that do
//! not show one state. So an idle partition counts only if each of several looks shows it
//! [in the same state](Troubles::keep_lasting).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::health::Fitness;
use super::record::{Ack, Assigned};
use crate::defects::{Bug, planted};
use crate::time::Timestamp;

/// A revocation is overdue this long after its wind-down time. The margin is for clocks that differ.
const WIND_DOWN_MARGIN: Duration = Duration::from_secs(5);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Troubles {
    /// What the set lacks before all of its partitions can be assigned.
    pub(crate) lack: Option<Lack>,
    /// The partitions that do not run, by their names or numbers.
    pub(crate) idle: Vec<(String, Idle)>,
    /// The revoked partitions that a node has not stopped in time.
    pub(crate) overdue: Vec<OfNode>,
    /// The partitions whose work keeps failing on a node.
    pub(crate) failing: Vec<OfNode>,
    /// The nodes that have given up their partitions, because all of them kept failing.
    pub(crate) held_back: Vec<OfNode>,
    /// The nodes on which work has outlived its grant, so that they cannot take its partition.
    pub(crate) barred: Vec<String>,
    /// The largest `min_members` of a member.
    pub(crate) min_members: u32,
    /// The number of the latest step.
    pub(super) seq: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lack {
    Assignment,
    /// The list is being set to this version, and has this many names so far.
    RestOfList {
        version: u64,
        names: u32,
    },
    Names,
}

/// Why a partition does not run. `step` has granted or revoked it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Idle {
    Unassigned,
    Held { node: String, step: u64, why: Why },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Why {
    /// The process that has it is no member any more.
    Gone,
    /// It has stopped, and waits for the assignor.
    Stopped,
    /// Its member has not acknowledged the grant.
    Unseen,
    /// Its work under an earlier grant has not ended.
    Blocked,
}

/// A trouble of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct OfNode {
    pub(crate) node: String,
    pub(crate) partitions: Vec<String>,
    pub(crate) reason: String,
    pub(crate) since: Option<Timestamp>,
    /// Whether all that has failed on it has also failed on another member.
    pub(crate) is_excused: bool,
}

/// The entries of one member.
pub(super) struct Member {
    pub(super) node: String,
    pub(super) record: Assigned,
    pub(super) ack: Option<Ack>,
    pub(super) is_live: bool,
}

impl Troubles {
    /// Whether something may be wrong that could also be a change in progress.
    pub(super) fn is_unsettled(&self) -> bool {
        self.lack.is_some() || !self.idle.is_empty()
    }

    /// Drops what an `earlier` look has not shown.
    pub(super) fn keep_lasting(&mut self, earlier: &Self) {
        let before = BTreeMap::from_iter(earlier.idle.iter().map(|(name, idle)| (name, idle)));
        self.idle.retain(|(name, idle)| before.get(name) == Some(&idle));
        if self.lack != earlier.lack {
            self.lack = None;
        }
    }

    /// Adds the troubles of `member`. `name_of` returns `None` for a partition that does not exist.
    pub(super) fn add_member(
        &mut self,
        member: &Member,
        name_of: impl Fn(u32) -> Option<String>,
        now: Timestamp,
    ) {
        let Member { node, record, ack, .. } = member;
        let label = |partition: u32| name_of(partition).unwrap_or_else(|| partition.to_string());
        let mut idle = |partition: u32, step: u64, why: Why| {
            self.idle.push((label(partition), Idle::Held { node: node.clone(), step, why }));
        };
        for (partition, token) in record.grants() {
            member.why_idle(partition, token).into_iter().for_each(|why| idle(partition, token, why));
        }
        let mut overdue = OfNode { node: node.clone(), ..OfNode::default() };
        for revoked in &record.revoked {
            let since = Timestamp::from_millis(revoked.at_ms);
            let allowed = Duration::from_millis(record.wind_down_ms).saturating_add(WIND_DOWN_MARGIN);
            let is_overdue = revoked.at_ms > 0 && now.saturating_since(since) >= allowed;
            for &partition in &revoked.set {
                match ack {
                    None => idle(partition, revoked.step, Why::Gone),
                    Some(ack) if ack.covers(partition, revoked.step) => {
                        idle(partition, revoked.step, Why::Stopped)
                    }
                    Some(_) if is_overdue && !planted(Bug::OverdueRevocationIsWell) => {
                        overdue.partitions.push(label(partition));
                        overdue.since.get_or_insert(since);
                    }
                    Some(_) => {}
                }
            }
        }
        if !overdue.partitions.is_empty() {
            self.overdue.push(overdue);
        }
    }

    /// Adds the failures of all `members`. A partition that has failed on several blames none of them.
    pub(super) fn add_failures(&mut self, members: &[Member], name_of: impl Fn(u32) -> Option<String>) {
        let mut seen = BTreeSet::new();
        let suspects = members.iter().flat_map(|member| &member.ack).flat_map(|ack| ack.health.suspects());
        let mut shared = BTreeSet::from_iter(suspects.filter(|partition| !seen.insert(*partition)));
        if planted(Bug::BadPartitionBlamesMember) {
            shared.clear();
        }
        for member in members {
            self.add_failures_of(member, &shared, &name_of);
        }
    }

    fn add_failures_of(
        &mut self,
        member: &Member,
        shared: &BTreeSet<u32>,
        name_of: impl Fn(u32) -> Option<String>,
    ) {
        let Some(Ack { health, .. }) = &member.ack else { return };
        if planted(Bug::FailingWorkIsWell) {
            return;
        }
        let granted = BTreeSet::from_iter(member.record.grants().map(|(partition, _)| partition));
        if health.blocked.iter().any(|partition| !granted.contains(partition)) {
            self.barred.push(member.node.clone());
        }
        let suspects = health.suspects();
        let is_excused = !suspects.is_empty() && suspects.is_subset(shared);
        // A partition that returns to an excused member is known to fail, before it has done so again.
        let failing = if is_excused && health.fitness.is_blamed() {
            suspects
        } else {
            BTreeSet::from_iter(health.failing.iter().copied())
        };
        let found = OfNode {
            node: member.node.clone(),
            partitions: failing.intersection(&granted).copied().filter_map(&name_of).collect(),
            reason: health.reason.clone(),
            since: None,
            is_excused,
        };
        let is_held_back = match health.fitness {
            Fitness::HeldBack => true,
            // The planner may have no partition for its trial.
            Fitness::OnTrial => !granted.is_empty(),
            Fitness::Fit | Fitness::Doubtful => false,
        };
        if !found.partitions.is_empty() {
            self.failing.push(found);
        } else if is_held_back && !found.is_excused && name_of(health.probe).is_some() {
            self.held_back.push(found);
        }
    }
}

impl Member {
    fn why_idle(&self, partition: u32, token: u64) -> Option<Why> {
        let Some(ack) = &self.ack else { return Some(Why::Gone) };
        if !self.is_live {
            Some(Why::Gone)
        } else if ack.refuses(partition, token) {
            Some(Why::Stopped)
        } else if ack.health.blocked.binary_search(&partition).is_ok() {
            Some(Why::Blocked)
        } else if ack.seq < token && self.record.names.contains_key(&partition) {
            Some(Why::Unseen)
        } else {
            None
        }
    }
}
