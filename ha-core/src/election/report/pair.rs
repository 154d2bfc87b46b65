//! An election on two stores as operators see it. A node that is absent from one store may still lead.

use serde::Serialize;

use super::ElectionInfo;
use crate::defects::{Bug, planted};
use crate::election::record::{Keys, Marker, TenureRecord, TermEnd, decode};
use crate::error::Error;
use crate::names::Key;
use crate::report::{Holder, Reading};
use crate::spi::Entry;

/// An election on two stores, as one of them shows it, or [both](crate::inspect::Inspector::with_second_store).
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct TwoStores {
    /// The id of this store in the pair.
    pub id: String,
    /// The id of the other store. `None` while the two are being paired.
    pub partner: Option<String>,
    /// False while the leader lacks one of the stores, or while this one cannot tell whether it leads.
    pub can_fail_over: bool,
    /// The node of the latest term, if that has no recorded end and no half in this store. The node has
    /// vanished, or leads through the other store.
    pub possible_leader: Option<String>,
    /// Up to eight standbys that the leader sees in only one store. They cannot follow it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub standbys_with_one_store: Vec<String>,
    /// Whether that holds for all standbys.
    #[serde(skip)]
    pub(crate) lacks_standby: bool,
    /// Whether the latest term had no half in the other store when it last wrote to this one.
    #[serde(skip)]
    pub(crate) had_only_this_store: bool,
}

/// Why no other node could follow the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NoFailover {
    LeaderLacksStore,
    NoStandbyHasBoth,
}

impl ElectionInfo {
    /// The node that leads, or that may lead through the other store.
    pub(crate) fn possible_leader(&self) -> Option<&str> {
        let leader = self.leader.as_ref().map(|leader| leader.node.as_str());
        leader.or_else(|| self.two_stores.as_ref()?.possible_leader.as_deref())
    }

    /// Whether `node` is a candidate that lacks no store, as far as this one knows.
    pub(crate) fn has_all_stores(&self, node: &str) -> bool {
        let lacks =
            |pair: &TwoStores| pair.lacks_standby || pair.standbys_with_one_store.iter().any(|it| it == node);
        !self.two_stores.as_ref().is_some_and(lacks) || planted(Bug::AnyStandbyWillDo)
    }

    /// Why no candidate that `may_follow` could begin a term on two stores, if the present one ended.
    pub(crate) fn no_failover(&self, may_follow: impl Fn(&str) -> bool) -> Option<NoFailover> {
        if !self.two_stores.as_ref()?.can_fail_over {
            return Some(NoFailover::LeaderLacksStore);
        }
        let has_standby =
            self.candidates.iter().any(|it| may_follow(&it.node) && self.has_all_stores(&it.node));
        (self.leader.is_some() && !has_standby).then_some(NoFailover::NoStandbyHasBoth)
    }

    /// Records that the latest term is over, although it has stored no end.
    fn note_vanished(&mut self) {
        if let Some(pair) = &mut self.two_stores {
            pair.possible_leader = None;
        }
        if let Some(latest) = self.terms.first_mut() {
            latest.end = TermEnd::Vanished;
        }
    }
}

/// Completes the report from the `record` of one store. The holder of a half leads only once it has said so.
pub(super) async fn read_half(
    reading: &Reading,
    keys: &Keys,
    record: &[Entry],
    mut info: ElectionInfo,
    Marker { id, partner }: Marker,
) -> Result<ElectionInfo, Error> {
    let find = |key: &Key| record.iter().find(|entry| entry.key() == key);
    let Some(half_keys) = keys.election().map(Keys::of_half) else { return Ok(info) };
    let mut pair = TwoStores {
        id,
        partner,
        can_fail_over: true,
        possible_leader: None,
        standbys_with_one_store: Vec::new(),
        lacks_standby: false,
        had_only_this_store: false,
    };
    let mut crash = None;
    if let Some(entry) = find(&keys.tenure)
        && let Ok(tenure) = decode::<TenureRecord>(entry)
        && let Some(term) = &tenure.paired
        && tenure.ending.is_none()
    {
        let half = find(&half_keys.leader).filter(|half| tenure.led_by(half).is_some());
        pair.can_fail_over = half.is_some() && term.has_both;
        if let Some(half) = half {
            let holder = reading.holder(half.clone(), tenure.node.clone(), tenure.since, term.note.clone());
            info.leader = Some(Holder { token: term.token, ..holder });
            info.address.clone_from(&term.address);
            info.last_term = Some(term.after.clone());
            pair.standbys_with_one_store.clone_from(&term.lacking.nodes);
            pair.lacks_standby = term.lacking.are_all;
        } else {
            pair.possible_leader = Some(tenure.node.clone());
            pair.had_only_this_store = term.lacks_other;
            let later = reading.crashes().await?.iter().filter(|it| it.revision > entry.stamp().modified());
            crash = later.map(|record| &record.crash).find(|crash| crash.node == tenure.node).cloned();
        }
        if let Some(latest) = info.terms.first_mut() {
            latest.end = if half.is_some() { TermEnd::Ongoing } else { TermEnd::Unknown };
            latest.crash.clone_from(&crash);
        }
    }
    info.two_stores = Some(pair);
    if crash.is_some() {
        info.note_vanished();
    }
    info.add_candidates(reading.all(&half_keys.candidates).await?, find(&half_keys.tenure))?;
    Ok(info)
}

/// Joins the reports of two stores. It returns the `first` unless they are a pair.
pub(super) fn combine(first: ElectionInfo, second: Option<ElectionInfo>) -> ElectionInfo {
    let Some(own) = first.two_stores.clone() else { return first };
    let is_partner =
        |pair: &TwoStores| own.partner.as_ref() == Some(&pair.id) && !planted(Bug::SecondStoreUnread);
    let Some(second) = second.filter(|it| it.two_stores.as_ref().is_some_and(is_partner)) else {
        return first;
    };
    // A store knows more if it has a later term, the end of the same one, or its leader.
    let knowledge = |info: &ElectionInfo| {
        let token = info.terms.first().and_then(|term| term.token);
        (token, info.possible_leader().is_none(), info.leader.is_some())
    };
    let mut both = if knowledge(&second) > knowledge(&first) { second } else { first };
    if let Some(pair) = &mut both.two_stores {
        pair.id = own.id;
        pair.partner = own.partner;
        if pair.possible_leader.is_some() {
            both.note_vanished();
        }
    }
    both
}
