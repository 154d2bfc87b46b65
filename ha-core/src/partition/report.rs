//! Partitions as operators see them.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::record::KIND;
use super::record::{
    Ack, Assigned, Budget, Keys, ListVersion, Numbered, PlanRecord, Scheme, decode_json, decode_plan,
};
use crate::election;
use crate::error::{Error, ErrorKind};
use crate::group::{self, Member, MemberRecord};
use crate::names::Name;
use crate::report::{Holder, Reading};
use crate::spi::Entry;
use crate::token::Token;

/// The partitions of one name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct PartitionsInfo {
    /// How many partitions there are; 0 before the first assignment.
    pub count: u32,
    /// The assignor, if one is elected.
    pub assignor: Option<Holder>,
    /// The members, by name.
    pub members: Vec<Member>,
    /// The partitions of each node, ordered by node. Without any member, only nodes that still
    /// drain are listed.
    pub owners: Vec<Assignment>,
    /// The partitions that no node has.
    pub unassigned: Vec<u32>,
    /// The names, if this is a named set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub named: Option<NamesInfo>,
    /// How many members run nothing, because they use names and the set has a count, or the reverse.
    #[serde(skip)]
    pub(crate) mismatched: usize,
}

/// The names of a set of partitions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct NamesInfo {
    /// The name of each number. A removed name is included until its work has ended.
    pub names: BTreeMap<u32, String>,
    /// The names in the list that no node has, in ascending order. Some may have no number yet.
    pub unassigned: Vec<String>,
    /// The version of the latest list that was set as a whole.
    pub version: Option<u64>,
    /// The process that sets this version has not finished.
    #[serde(skip)]
    pub(crate) is_partial: bool,
}

/// The partitions of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Assignment {
    /// The name of the node.
    pub node: String,
    /// The partitions that the node is granted, each with its token, in ascending order.
    pub assigned: Vec<(u32, Token)>,
    /// The revoked partitions. They move once the node has stopped them.
    pub revoking: Vec<u32>,
    /// The partitions for which the node is a standby.
    pub standby: Vec<u32>,
    /// Whether the process that got these partitions is still a member. If not, it has died or is
    /// expected back from a restart, even if the node has joined again.
    pub live: bool,
    /// How many of them the member has stopped. They wait for the assignor.
    #[serde(skip)]
    pub(crate) stopped: usize,
}

pub(crate) async fn read(reading: &Reading, name: &Name) -> Result<Option<PartitionsInfo>, Error> {
    let keys = Keys::new(name);
    let plan = read_plan(reading, &keys).await?;
    let group = group::report::read(reading, KIND, name).await?;
    let planned_scheme = plan.as_ref().map(|plan| plan.scheme);
    let list =
        if planned_scheme == Some(Scheme::Numbered) { Vec::new() } else { reading.all(&keys.names).await? };
    if plan.is_none() && group.is_none() && list.is_empty() {
        return Ok(None);
    }
    let scheme = if list.is_empty() { planned_scheme.unwrap_or_default() } else { Scheme::Named };
    let election = election::report::read_keys(reading, &scheme.election(name)).await?;
    let members = group.map(|group| group.members).unwrap_or_default();
    let records = reading.all(&keys.assigned).await?;
    let acks = reading.all(&keys.acks).await?;
    let mut budget = Budget::default();
    let mut owners = assignments(reading, &records, &acks, &members, &mut budget)?;
    // A step since the first read may already have moved the stopped partitions.
    if owners.iter().any(|owner| owner.stopped > 0) && read_plan(reading, &keys).await? != plan {
        for owner in &mut owners {
            owner.stopped = 0;
        }
    }
    let taken: BTreeSet<u32> = owners.iter().flat_map(Assignment::partitions).collect();
    let count = plan.as_ref().map_or(0, |plan| plan.count);
    let mut info = PartitionsInfo {
        count,
        assignor: election.and_then(|election| election.leader),
        members,
        owners,
        unassigned: (0..count).filter(|partition| !taken.contains(partition)).collect(),
        named: None,
        mismatched: 0,
    };
    if plan.is_some() {
        let schemes = acks.iter().filter_map(|entry| budget.ack(entry)).map(|ack| ack.scheme);
        info.mismatched = schemes.filter(|of_member| *of_member != scheme).count();
    }
    if scheme == Scheme::Named {
        let entry = reading.one(&keys.version).await?;
        let version = entry.as_ref().map(decode_json).transpose()?;
        let numbers = reading.all(&keys.numbers).await?;
        info.add_names(&list, version, &numbers, &taken)?;
    }
    Ok(Some(info))
}

async fn read_plan(reading: &Reading, keys: &Keys) -> Result<Option<PlanRecord>, Error> {
    let entry = reading.one(&keys.plan).await?;
    entry.as_ref().map(decode_plan).transpose()
}

/// The assignment in each of the `records`, ordered by node.
fn assignments(
    reading: &Reading,
    records: &[Entry],
    acks: &[Entry],
    members: &[Member],
    budget: &mut Budget,
) -> Result<Vec<Assignment>, Error> {
    let acks: BTreeMap<&Name, &Entry> = acks.iter().map(|ack| (ack.key().name(), ack)).collect();
    let mut owners = Vec::new();
    for record in records {
        let ack = acks.get(record.key().name()).copied();
        // Without members, no assignor is left to clear the records. One that still drains has its
        // acknowledgement.
        if ack.is_some() || !members.is_empty() {
            owners.push(assignment(reading, record, ack, members, budget)?);
        }
    }
    owners.sort_by(|one, other| one.node.cmp(&other.node));
    Ok(owners)
}

fn assignment(
    reading: &Reading,
    entry: &Entry,
    ack: Option<&Entry>,
    members: &[Member],
    budget: &mut Budget,
) -> Result<Assignment, Error> {
    let record = budget.assigned(entry)?;
    let member: MemberRecord = serde_json::from_slice(&record.profile).map_err(|error| {
        Error::new(ErrorKind::Corrupt, "inspect partitions")
            .on(entry.key())
            .because("the profile in this record is unreadable, so its node is unknown")
            .with_source(error)
    })?;
    let is_member = members.binary_search_by(|other| other.node.as_str().cmp(member.node())).is_ok();
    let live = is_member && ack.is_some();
    let stopped = ack.and_then(|ack| budget.ack(ack)).map_or(0, |ack| count_stopped(&record, &ack));
    let mut assigned: Vec<_> =
        record.grants().map(|(partition, token)| (partition, reading.token(token))).collect();
    let mut revoking: Vec<u32> = record.revoked.into_iter().flat_map(|revoked| revoked.set).collect();
    assigned.sort_unstable();
    revoking.sort_unstable();
    Ok(Assignment { node: member.node().into(), assigned, revoking, standby: record.standby, live, stopped })
}

impl Assignment {
    /// The partitions that the node is granted, and those that it has yet to stop.
    fn partitions(&self) -> impl Iterator<Item = u32> {
        let granted = self.assigned.iter().map(|(partition, _)| partition);
        granted.chain(&self.revoking).copied()
    }
}

impl PartitionsInfo {
    /// Counts the names of `list` instead of the numbers, which have gaps.
    fn add_names(
        &mut self,
        list: &[Entry],
        version: Option<ListVersion>,
        numbers: &[Entry],
        taken: &BTreeSet<u32>,
    ) -> Result<(), Error> {
        let mut unassigned: BTreeSet<&Name> = list.iter().map(|entry| entry.key().name()).collect();
        let mut names = BTreeMap::new();
        let mut count = list.len();
        for entry in numbers {
            let name = entry.key().name();
            let number = Numbered::decode(entry)?.number;
            let is_listed = unassigned.contains(name);
            let is_taken = taken.contains(&number);
            if is_taken {
                unassigned.remove(name);
            }
            if is_taken && !is_listed {
                // The name was removed, and its work has not ended.
                count += 1;
            }
            if is_taken || is_listed {
                names.insert(number, name.to_string());
            }
        }
        self.count = count.try_into().unwrap_or(u32::MAX);
        self.unassigned.retain(|number| names.contains_key(number));
        self.named = Some(NamesInfo {
            names,
            unassigned: unassigned.into_iter().map(Name::to_string).collect(),
            version: version.map(|it| it.version),
            is_partial: version.is_some_and(|it| !it.is_complete),
        });
        Ok(())
    }
}

/// How many partitions of `record` the member has released or refused.
fn count_stopped(record: &Assigned, ack: &Ack) -> usize {
    let mut stopped = record.grants().filter(|(partition, token)| ack.refuses(*partition, *token)).count();
    for revoked in &record.revoked {
        stopped += revoked.set.iter().filter(|partition| ack.covers(**partition, revoked.step)).count();
    }
    stopped
}
