//! Partitions as operators see them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::Serialize;

use super::record::{
    Assigned, Budget, KIND, Keys, ListVersion, Numbered, PlanRecord, Scheme, decode_json, decode_plan,
};
use super::tokens;
use super::troubles::{self, Idle, Lack, Troubles};
use crate::defects::{Bug, planted};
use crate::election;
use crate::error::{Error, ErrorKind};
use crate::group::{self, Member, MemberRecord};
use crate::names::Name;
use crate::report::{Holder, Reading};
use crate::runtime::within;
use crate::spi::Entry;
use crate::token::Token;

/// The pauses between the looks at an idle partition, in milliseconds. Most start during the first.
const PAUSES_MS: [u64; 5] = [100, 400, 1_500, 1_000, 1_000];
/// The further ones apply only while the assignor takes steps, as for a long list.
const PAUSES_AT_REST: usize = 3;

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
    /// wind down are listed.
    pub owners: Vec<Assignment>,
    /// The partitions that no node has.
    pub unassigned: Vec<u32>,
    /// The names, if this is a named set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub named: Option<NamesInfo>,
    /// How many members run nothing, because they use names and the set has a count, or the reverse.
    #[serde(skip)]
    pub(crate) mismatched: usize,
    #[serde(skip)]
    pub(crate) troubles: Box<Troubles>,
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
}

/// Like [`read`], with only those troubles that last. That takes up to four seconds if there are any.
pub(crate) async fn read_for_problems(
    reading: &Reading,
    name: &Name,
) -> Result<Option<PartitionsInfo>, Error> {
    let shared = reading.shared();
    let Some(mut info) = read(reading, name).await? else { return Ok(None) };
    let mut is_changing = true;
    for (look, pause) in PAUSES_MS.into_iter().enumerate() {
        let may_settle =
            info.members.iter().any(Member::is_available) && (look < PAUSES_AT_REST || is_changing);
        if !info.troubles.is_unsettled() || !may_settle || planted(Bug::OneLookSuffices) {
            break;
        }
        within(&**shared.runtime(), Duration::from_millis(pause), shared.until_closed()).await;
        let Some(mut next) = read(reading, name).await? else { return Ok(None) };
        next.troubles.keep_lasting(&info.troubles);
        is_changing = next.troubles.seq != info.troubles.seq;
        info = next;
    }
    Ok(Some(info))
}

pub(crate) async fn read(reading: &Reading, name: &Name) -> Result<Option<PartitionsInfo>, Error> {
    let keys = Keys::new(name);
    let plan = reading.one(&keys.plan).await?.as_ref().map(decode_plan).transpose()?;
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
    let mut holders = holders(&records, &acks, &members, &mut budget)?;
    let has_pages = holders.iter().any(|holder| !tokens::paged_in(&holder.record).is_empty());
    let paged = if has_pages { tokens::in_pages(&reading.all(&keys.tokens).await?) } else { BTreeMap::new() };
    let owners = Vec::from_iter(holders.iter().map(|holder| Assignment::of(holder, &paged, reading)));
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
        troubles: Box::default(),
    };
    for ack in acks.iter().filter_map(|entry| budget.ack(entry)) {
        info.mismatched += usize::from(plan.is_some() && ack.scheme != scheme);
        info.troubles.min_members = info.troubles.min_members.max(ack.min_members);
    }
    if scheme == Scheme::Named {
        let entry = reading.one(&keys.version).await?;
        let version = entry.as_ref().map(decode_json).transpose()?;
        let numbers = reading.all(&keys.numbers).await?;
        info.add_names(&list, version, &numbers, &taken)?;
    }
    holders.extend(held_back_without_record(reading, &keys, &records, &acks, &mut budget).await?);
    info.add_troubles(plan.as_ref(), &holders, reading);
    Ok(Some(info))
}

/// The members that were held back from their start, and so have never got a record.
async fn held_back_without_record(
    reading: &Reading,
    keys: &Keys,
    records: &[Entry],
    acks: &[Entry],
    budget: &mut Budget,
) -> Result<Vec<troubles::Member>, Error> {
    let recorded = BTreeSet::from_iter(records.iter().map(|record| record.key().name()));
    let mut found = Vec::new();
    for entry in acks.iter().filter(|ack| !recorded.contains(ack.key().name())) {
        if let Some(ack) = budget.ack(entry).filter(|ack| ack.health.fitness.is_blamed())
            && let Some(member) = reading.one(&keys.members.key(entry.key().name().clone())).await?
            && let Ok(MemberRecord { node, .. }) = serde_json::from_slice(member.value())
        {
            found.push(troubles::Member { node, record: Assigned::default(), ack: Some(ack), is_live: true });
        }
    }
    Ok(found)
}

/// The member behind each of the `records`, ordered by node.
fn holders(
    records: &[Entry],
    acks: &[Entry],
    members: &[Member],
    budget: &mut Budget,
) -> Result<Vec<troubles::Member>, Error> {
    let acks: BTreeMap<&Name, &Entry> = acks.iter().map(|ack| (ack.key().name(), ack)).collect();
    let mut holders = Vec::new();
    for entry in records {
        let ack = acks.get(entry.key().name());
        // Without members, no assignor is left to clear the records. One that still winds down has
        // its acknowledgement.
        if ack.is_none() && members.is_empty() {
            continue;
        }
        let record = budget.assigned(entry)?;
        let MemberRecord { node, .. } = serde_json::from_slice(&record.profile).map_err(|error| {
            Error::new(ErrorKind::Corrupt, "inspect partitions")
                .on(entry.key())
                .because("the profile in this record is unreadable, so its node is unknown")
                .with_source(error)
        })?;
        let is_live = ack.is_some() && members.binary_search_by(|member| member.node.cmp(&node)).is_ok();
        let ack = ack.map(|ack| budget.ack(ack).unwrap_or_default());
        holders.push(troubles::Member { node, record, ack, is_live });
    }
    holders.sort_by(|one, other| one.node.cmp(&other.node));
    Ok(holders)
}

impl Assignment {
    fn of(holder: &troubles::Member, paged: &BTreeMap<u32, u64>, reading: &Reading) -> Self {
        let record = &holder.record;
        let mut tokens = BTreeMap::from_iter(record.grants());
        tokens.extend(tokens::paged_in(record).iter().filter_map(|at| Some((*at, *paged.get(at)?))));
        let mut revoking = Vec::from_iter(record.revoked.iter().flat_map(|revoked| &revoked.set).copied());
        revoking.sort_unstable();
        Self {
            node: holder.node.clone(),
            assigned: tokens
                .into_iter()
                .map(|(partition, token)| (partition, reading.token(token)))
                .collect(),
            revoking,
            standby: record.standby.clone(),
            live: holder.is_live,
        }
    }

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
        });
        self.troubles.lack = match version {
            Some(ListVersion { version, is_complete: false, .. }) => {
                Some(Lack::RestOfList { version, names: self.count })
            }
            // The store may have lost the list.
            None if self.count == 0 => Some(Lack::Names),
            _ => None,
        };
        Ok(())
    }

    fn add_troubles(&mut self, plan: Option<&PlanRecord>, holders: &[troubles::Member], reading: &Reading) {
        let Self { count, named, unassigned, troubles, .. } = self;
        let named = named.as_ref();
        troubles.seq = plan.map_or(0, |plan| plan.seq);
        let name_of = |partition: u32| match named {
            Some(named) => named.names.get(&partition).cloned(),
            None => (partition < *count).then(|| partition.to_string()),
        };
        for holder in holders {
            troubles.add_member(holder, name_of, reading.began());
        }
        troubles.add_failures(holders, name_of);
        let unassigned = match named {
            Some(named) => named.unassigned.clone(),
            None => unassigned.iter().map(u32::to_string).collect(),
        };
        troubles.idle.extend(unassigned.into_iter().map(|name| (name, Idle::Unassigned)));
        if named.is_none() && *count == 0 {
            troubles.lack = Some(Lack::Assignment);
        }
    }
}
