//! Partitions as operators see them.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::record::KIND;
use super::record::{Ack, Assigned, Budget, Keys, ListVersion, Numbered, Scheme, decode_json, decode_plan};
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
    let read_plan = || async { reading.one(&keys.plan).await?.as_ref().map(decode_plan).transpose() };
    let plan = read_plan().await?;
    let members = group::report::read(reading, KIND, name).await?.map(|group| group.members);
    let has_count = plan.as_ref().is_some_and(|plan| plan.scheme == Scheme::Numbered);
    let list = if has_count { Vec::new() } else { reading.all(&keys.names).await? };
    if plan.is_none() && members.is_none() && list.is_empty() {
        return Ok(None);
    }
    let scheme =
        if list.is_empty() { plan.as_ref().map(|it| it.scheme).unwrap_or_default() } else { Scheme::Named };
    let assignor =
        election::report::read_keys(reading, &scheme.election(name)).await?.and_then(|info| info.leader);
    let (mut owners, mut budget) = (Vec::new(), Budget::default());
    let members = members.unwrap_or_default();
    let mut records = reading.all(&keys.assigned).await?;
    let acks = reading.all(&keys.acks).await?;
    let acks: BTreeMap<_, _> = acks.iter().map(|ack| (ack.key().name(), ack)).collect();
    if members.is_empty() {
        // No assignor is left to clear the records. A member that still drains has its
        // acknowledgement.
        records.retain(|record| acks.contains_key(record.key().name()));
    }
    for entry in records {
        let ack = acks.get(entry.key().name()).copied();
        owners.push(assignment(reading, &entry, ack, &members, &mut budget)?);
    }
    // A step since the first read may already have moved the stopped partitions.
    if owners.iter().any(|owner| owner.stopped > 0) && read_plan().await? != plan {
        owners.iter_mut().for_each(|owner| owner.stopped = 0);
    }
    owners.sort_by(|one, other| one.node.cmp(&other.node));
    let granted = owners.iter().flat_map(|owner| &owner.assigned).map(|(partition, _)| partition);
    let taken: BTreeSet<u32> =
        granted.chain(owners.iter().flat_map(|owner| &owner.revoking)).copied().collect();
    let mismatched =
        acks.values().filter_map(|ack| budget.ack(ack)).filter(|ack| ack.scheme != scheme).count();
    let (count, mismatched) = plan.map_or((0, 0), |plan| (plan.count, mismatched));
    let unassigned = (0..count).filter(|partition| !taken.contains(partition)).collect();
    let mut info = PartitionsInfo { count, assignor, members, owners, unassigned, named: None, mismatched };
    if scheme == Scheme::Named {
        let version = reading.one(&keys.version).await?.as_ref().map(decode_json).transpose()?;
        info.add_names(&list, version, &reading.all(&keys.numbers).await?, &taken)?;
    }
    Ok(Some(info))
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
    let live = ack.is_some() && members.binary_search_by(|it| it.node.as_str().cmp(member.node())).is_ok();
    let stopped = ack.and_then(|ack| budget.ack(ack)).map_or(0, |ack| count_stopped(&record, &ack));
    let mut assigned: Vec<_> =
        record.grants().map(|(partition, token)| (partition, reading.token(token))).collect();
    let mut revoking: Vec<u32> = record.revoked.into_iter().flat_map(|revoked| revoked.set).collect();
    assigned.sort_unstable();
    revoking.sort_unstable();
    Ok(Assignment { node: member.node().into(), assigned, revoking, standby: record.standby, live, stopped })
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
        let (mut names, mut count) = (BTreeMap::new(), list.len());
        for entry in numbers {
            let (name, number) = (entry.key().name(), Numbered::decode(entry)?.number);
            if taken.contains(&number) {
                count += usize::from(!unassigned.remove(name));
            } else if !unassigned.contains(name) {
                continue;
            }
            names.insert(number, name.to_string());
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

fn count_stopped(record: &Assigned, ack: &Ack) -> usize {
    let released = record.revoked.iter().flat_map(|it| it.set.iter().filter(|at| ack.covers(**at, it.step)));
    released.count() + record.grants().filter(|(partition, token)| ack.refuses(*partition, *token)).count()
}
