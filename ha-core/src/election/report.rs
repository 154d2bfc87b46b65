//! An election as operators see it.

use serde::Serialize;

use super::Predecessor;
use super::record::{
    CandidateRecord, Keys, LeaderRecord, TenureRecord, decode, predecessor, priority_of, rank,
};
use crate::error::Error;
use crate::names::Name;
use crate::report::{Holder, Reading};
use crate::session::Kind;
use crate::spi::Stamp;
use crate::time::Timestamp;

/// An election.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ElectionInfo {
    /// The leader, if there is one. Its token is the term.
    pub leader: Option<Holder>,
    /// Where the leader is reached, if it said so.
    pub address: Option<String>,
    /// The other candidates, in the order in which they will try.
    pub candidates: Vec<Candidate>,
    /// How the latest term ended that is over. `None` while a release leads that does not record it.
    pub last_term: Option<Predecessor>,
    #[serde(skip)]
    leader_priority: Option<i32>,
}

impl ElectionInfo {
    /// The node, and its priority, to which `successor` would hand over again at once, if it led. `None`
    /// also for a release that does not record whether it [gives way](super::Election::preempt).
    #[must_use]
    pub fn outranking(&self, successor: &Candidate) -> Option<(&str, i32)> {
        let leader = self.leader.as_ref().map(|leader| leader.node.as_str()).zip(self.leader_priority);
        let others = self.candidates.iter().map(|other| (other.node.as_str(), other.priority));
        let best = others.chain(leader).max_by_key(|(_, priority)| *priority)?;
        (successor.gives_way == Some(true) && best.1 > successor.priority).then_some(best)
    }
}

/// A node that stands for election.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Candidate {
    /// The node.
    pub node: String,
    /// The higher one is elected.
    pub priority: i32,
    /// Since when it stands. `None` for a release that does not record it.
    pub since: Option<Timestamp>,
    #[serde(skip)]
    pub(crate) stamp: Stamp,
    /// Whether it would [give way](super::Election::preempt) to a higher priority, if it led. `None` for a
    /// release that does not record it.
    #[serde(skip)]
    pub gives_way: Option<bool>,
}

/// Reads an election, or the one inside a recipe of another `kind`.
pub(crate) async fn read(reading: &Reading, kind: Kind, name: &Name) -> Result<Option<ElectionInfo>, Error> {
    let keys = Keys::new(kind.segment(), name);
    let (record, mut standing) = (reading.all(&keys.record).await?, reading.all(&keys.candidates).await?);
    if record.is_empty() && standing.is_empty() {
        return Ok(None);
    }
    let tenure = record.iter().find(|entry| *entry.key() == keys.tenure);
    let last_term = Some(tenure.map_or(Predecessor::First, predecessor));
    let mut info = ElectionInfo {
        leader: None,
        address: None,
        candidates: Vec::new(),
        last_term,
        leader_priority: None,
    };
    if let Some(entry) = record.iter().find(|entry| *entry.key() == keys.leader) {
        let LeaderRecord { node, address, since, note, after } = decode(entry)?;
        info.leader_priority = standing.iter().find(|own| own.owner() == entry.owner()).map(priority_of);
        standing.retain(|candidate| candidate.owner() != entry.owner());
        info.leader = Some(reading.holder(entry.clone(), node, since, note));
        (info.address, info.last_term) = (address, after);
    }
    let hint = tenure.and_then(|tenure| decode::<TenureRecord>(tenure).ok()?.handover());
    standing.sort_by_cached_key(|entry| rank(entry, hint));
    for entry in standing {
        let CandidateRecord { node, priority, preempt: gives_way, since } = decode(&entry)?;
        info.candidates.push(Candidate { node, priority, since, stamp: entry.stamp().clone(), gives_way });
    }
    Ok(Some(info))
}
