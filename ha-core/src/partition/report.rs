//! Partitions as operators see them.

use std::collections::BTreeSet;

use serde::Serialize;

use super::record::{Budget, Keys, decode_plan};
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
    /// How many there are; 0 before the first assignment.
    pub count: u32,
    /// The node that assigns, if one does.
    pub assignor: Option<Holder>,
    /// The members, by name.
    pub members: Vec<Member>,
    /// What each node has, by name. A node that is no member has died, or is expected back.
    pub owners: Vec<Assignment>,
    /// The partitions that no node has.
    pub unassigned: Vec<u32>,
}

/// The partitions of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Assignment {
    /// The node.
    pub node: String,
    /// What it is to run, each with its token, in ascending order.
    pub assigned: Vec<(u32, Token)>,
    /// What it was told to stop. These move once it has.
    pub revoking: Vec<u32>,
    /// What it is the standby for.
    pub standby: Vec<u32>,
}

pub(crate) async fn read(reading: &Reading, name: &Name) -> Result<Option<PartitionsInfo>, Error> {
    let keys = Keys::new(name);
    let plan = reading.one(&keys.plan).await?.as_ref().map(decode_plan).transpose()?;
    let members = group::report::read(reading, Keys::KIND, name).await?.map(|group| group.members);
    if plan.is_none() && members.is_none() {
        return Ok(None);
    }
    let assignor =
        election::report::read(reading, Kind::Partitions, name).await?.and_then(|info| info.leader);
    let (mut owners, mut taken, mut budget) = (Vec::new(), BTreeSet::new(), Budget::default());
    for entry in reading.all(&keys.assigned).await? {
        let record = budget.assigned(&entry)?;
        let member: MemberRecord = serde_json::from_slice(&record.profile).map_err(|error| {
            Error::new(ErrorKind::Corrupt, "inspect partitions")
                .on(entry.key())
                .because("it names no node")
                .with_source(error)
        })?;
        let mut assigned = Vec::new();
        for granted in record.granted {
            let token = reading.token(granted.token);
            assigned.extend(granted.set.into_iter().map(|partition| (partition, token)));
        }
        let mut revoking: Vec<u32> = record.revoked.into_iter().flat_map(|revoked| revoked.set).collect();
        assigned.sort_unstable();
        revoking.sort_unstable();
        taken.extend(assigned.iter().map(|(partition, _)| partition).chain(&revoking).copied());
        owners.push(Assignment { node: member.node().into(), assigned, revoking, standby: record.standby });
    }
    owners.sort_by(|one, other| one.node.cmp(&other.node));
    let count = plan.map_or(0, |plan| plan.count);
    let unassigned = (0..count).filter(|partition| !taken.contains(partition)).collect();
    Ok(Some(PartitionsInfo { count, assignor, members: members.unwrap_or_default(), owners, unassigned }))
}
