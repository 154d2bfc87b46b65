//! An election as operators see it.

mod pair;

use serde::Serialize;

pub(crate) use pair::NoFailover;
pub use pair::TwoStores;

use super::history::{self, TermInfo};
use super::record::{
    CandidateRecord, Keys, LeaderRecord, Marker, Predecessor, TermEnd, WithheldRecord, decode, handover,
    predecessor, priority_of, rank,
};
use crate::error::Error;
use crate::names::{Key, Name};
use crate::report::{Holder, Reading};
use crate::session::Kind;
use crate::spi::{Entry, SessionId, Stamp};
use crate::time::Timestamp;
use crate::token::Token;

/// The leader and the candidates of an election.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ElectionInfo {
    /// The leader, if there is one. Its token is the term.
    pub leader: Option<Holder>,
    /// The address of the leader, if it has given one.
    pub address: Option<String>,
    /// The other candidates, in the order in which they will try.
    pub candidates: Vec<Candidate>,
    /// How the last completed term ended. `None` if the leader runs a release that does not record
    /// it.
    pub last_term: Option<Predecessor>,
    /// The latest terms, the newest first. The store keeps 8 KiB of them, which is about fifty.
    ///
    /// Of several terms in a row that earlier releases have led, only the last one is here.
    pub terms: Vec<TermInfo>,
    /// A node that would campaign if its [`Heartbeat`](crate::Heartbeat) were fed. A node that has given
    /// up its session for that reason is named until it campaigns again, or the next term begins.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub withheld_by: Option<String>,
    /// What this store knows of the other one, if the election uses
    /// [two](crate::Coordinator::election_on_two_stores).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub two_stores: Option<TwoStores>,
    #[serde(skip)]
    leader_priority: Option<i32>,
}

impl ElectionInfo {
    /// Adds those of `standing` that do not lead, in the order of their ranks.
    fn add_candidates(&mut self, mut standing: Vec<Entry>, tenure: Option<&Entry>) -> Result<(), Error> {
        let hint = tenure.and_then(handover);
        standing.sort_by_cached_key(|entry| rank(entry, hint));
        for entry in standing {
            let session = entry.owner().map(SessionId::as_str);
            if self.leader.as_ref().is_some_and(|leader| Some(leader.session.as_str()) == session) {
                self.leader_priority.get_or_insert(priority_of(&entry));
                continue;
            }
            let CandidateRecord { node, priority, preempt: gives_way, since, .. } = decode(&entry)?;
            self.candidates.push(Candidate {
                node,
                priority,
                since,
                stamp: entry.stamp().clone(),
                gives_way,
            });
        }
        Ok(())
    }

    /// Returns the node, with its priority, that would at once preempt `successor` as the leader.
    /// Returns `None` also if `successor` runs a release that does not record whether it [gives
    /// way](super::Election::preempt).
    #[must_use]
    pub fn outranking(&self, successor: &Candidate) -> Option<(&str, i32)> {
        let leader = self.leader.as_ref().map(|leader| leader.node.as_str()).zip(self.leader_priority);
        let others = self.candidates.iter().map(|other| (other.node.as_str(), other.priority));
        let best = others.chain(leader).max_by_key(|(_, priority)| *priority)?;
        (successor.gives_way == Some(true) && best.1 > successor.priority).then_some(best)
    }
}

/// A candidate in an election.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Candidate {
    /// The node.
    pub node: String,
    /// Its priority. The higher one is elected.
    pub priority: i32,
    /// When it started to campaign. `None` if its release does not record that.
    pub since: Option<Timestamp>,
    #[serde(skip)]
    pub(crate) stamp: Stamp,
    /// Whether it would [give way](super::Election::preempt) to a higher priority as the leader.
    /// `None` if its release does not record that.
    #[serde(skip)]
    pub gives_way: Option<bool>,
}

/// Reads an election, or the one inside a recipe of another `kind`.
pub(crate) async fn read(reading: &Reading, kind: Kind, name: &Name) -> Result<Option<ElectionInfo>, Error> {
    let keys = Keys::new(kind.segment(), name);
    match (read_keys(reading, &keys).await?, reading.second_store()) {
        (Some(first), Some(second)) if first.two_stores.is_some() => {
            Ok(Some(pair::combine(first, Box::pin(read_keys(second, &keys)).await?)))
        }
        (first, _) => Ok(first),
    }
}

pub(crate) async fn read_keys(reading: &Reading, keys: &Keys) -> Result<Option<ElectionInfo>, Error> {
    let record = reading.all(&keys.record).await?;
    let standing = reading.all(&keys.candidates).await?;
    if record.is_empty() && standing.is_empty() {
        return Ok(None);
    }
    let tenure = record.iter().find(|entry| *entry.key() == keys.tenure);
    let last_term = Some(tenure.map_or(Predecessor::First, predecessor));
    let history = record.iter().find(|entry| Some(entry.key()) == keys.history.as_ref());
    let mut terms = history::terms(history, tenure);
    let withheld = record.iter().find(|entry| Some(entry.key()) == keys.withheld.as_ref());
    let mut info = ElectionInfo {
        leader: None,
        address: None,
        candidates: Vec::new(),
        last_term,
        terms: Vec::new(),
        withheld_by: withheld.and_then(|entry| decode::<WithheldRecord>(entry).ok()).map(|it| it.node),
        two_stores: None,
        leader_priority: None,
    };
    let leader = record.iter().find(|entry| *entry.key() == keys.leader);
    if let Some(marker) = leader.and_then(Marker::of) {
        info.terms =
            terms.into_iter().map(|term| term.into_info(|revision| reading.token(revision))).collect();
        return Box::pin(pair::read_half(reading, keys, &record, info, marker)).await.map(Some);
    }
    if let Some(entry) = leader {
        let LeaderRecord { node, address, since, note, after, .. } = decode(entry)?;
        info.leader = Some(reading.holder(entry.clone(), node, since, note));
        info.address = address;
        info.last_term = after;
        if let Some(history::Term { info: present, .. }) = terms.first_mut() {
            let token = Some(Token::new(entry.created().as_u64()));
            present.token = token;
            present.since = since;
            present.end = TermEnd::Ongoing;
        }
    }
    if terms.iter().any(|term| term.info.end == TermEnd::Vanished && term.info.token.is_some()) {
        history::add_crashes(&mut terms, reading.crashes().await?);
    }
    info.terms = terms.into_iter().map(|term| term.into_info(|revision| reading.token(revision))).collect();
    info.add_candidates(standing, tenure)?;
    Ok(Some(info))
}

/// The key of the entry that each new term rewrites. In a job it alone outlasts the nodes.
pub(crate) fn tenure_key(kind: Kind, name: &Name) -> Key {
    Keys::new(kind.segment(), name).tenure
}
