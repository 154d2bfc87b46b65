//! Partitions as operators see them.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::record::{Ack, Assigned, Budget, Keys, decode_plan};
use crate::election;
use crate::error::{Error, ErrorKind};
use crate::group::{self, Member, MemberRecord};
use crate::names::Name;
use crate::report::{Holder, Reading};
use crate::session::Kind;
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
    let members = group::report::read(reading, Keys::KIND, name).await?.map(|group| group.members);
    if plan.is_none() && members.is_none() {
        return Ok(None);
    }
    let assignor =
        election::report::read(reading, Kind::Partitions, name).await?.and_then(|info| info.leader);
    let (mut owners, mut taken, mut budget) = (Vec::new(), BTreeSet::new(), Budget::default());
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
        let record = budget.assigned(&entry)?;
        let member: MemberRecord = serde_json::from_slice(&record.profile).map_err(|error| {
            Error::new(ErrorKind::Corrupt, "inspect partitions")
                .on(entry.key())
                .because("the profile in this record is unreadable, so its node is unknown")
                .with_source(error)
        })?;
        let ack = acks.get(entry.key().name());
        let live =
            ack.is_some() && members.binary_search_by(|it| it.node.as_str().cmp(member.node())).is_ok();
        let stopped = ack.and_then(|ack| budget.ack(ack)).map_or(0, |ack| count_stopped(&record, &ack));
        let mut assigned: Vec<_> =
            record.grants().map(|(partition, token)| (partition, reading.token(token))).collect();
        let mut revoking: Vec<u32> = record.revoked.into_iter().flat_map(|revoked| revoked.set).collect();
        assigned.sort_unstable();
        revoking.sort_unstable();
        taken.extend(assigned.iter().map(|(partition, _)| partition).chain(&revoking).copied());
        owners.push(Assignment {
            node: member.node().into(),
            assigned,
            revoking,
            standby: record.standby,
            live,
            stopped,
        });
    }
    // A step since the first read may already have moved the stopped partitions.
    if owners.iter().any(|owner| owner.stopped > 0) && read_plan().await? != plan {
        owners.iter_mut().for_each(|owner| owner.stopped = 0);
    }
    owners.sort_by(|one, other| one.node.cmp(&other.node));
    let count = plan.map_or(0, |plan| plan.count);
    let unassigned = (0..count).filter(|partition| !taken.contains(partition)).collect();
    Ok(Some(PartitionsInfo { count, assignor, members, owners, unassigned }))
}

fn count_stopped(record: &Assigned, ack: &Ack) -> usize {
    let released = record.revoked.iter().flat_map(|it| it.set.iter().filter(|at| ack.covers(**at, it.step)));
    released.count() + record.grants().filter(|(partition, token)| ack.refuses(*partition, *token)).count()
}
