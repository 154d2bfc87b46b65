//! The bodies of the defects that tests plant in an election.

use super::{Lead, Outputs, Purpose, Resignation, State, Term, Vacancy, Watches};
use crate::defects::{Bug, planted};
use crate::election::record::{Ending, Keys, LeaderRecord, Predecessor, decode};
use crate::spi::{Entry, Revision, Stamp};
use crate::time::Timestamp;

/// [`Bug::SessionsRecordIsMine`], [`Bug::NodesRecordIsMine`]: leads by a leader entry that merely
/// has the session or the name of this process.
pub(super) fn adopt_leader_entry(state: &mut State, out: &mut Outputs) {
    let record = &state.watches.record;
    let Some(leader) = record.get(&state.keys.leader) else {
        return;
    };
    let Some(tenure) = record.get(&state.keys.tenure) else {
        return;
    };
    let looks_own = if planted(Bug::SessionsRecordIsMine) {
        state.session.owns(leader)
    } else {
        decode::<LeaderRecord>(leader).is_ok_and(|leader| leader.node == state.node.as_str())
    };
    if looks_own && state.may_lead() && state.lead == Lead::None {
        let revision = record.revision();
        let term = state.new_term(leader.stamp().clone(), tenure.stamp().clone(), None);
        let vacancy = Vacancy { predecessor: Predecessor::First, since: None, until: Timestamp::default() };
        state.elect_first_waiter(term, revision, vacancy, out);
    }
}

/// [`Bug::WithdrawnWhileGranted`]: ignores the answer to a grant whose caller has left.
pub(super) fn forget_unwanted_grant(state: &mut State) {
    if matches!(state.lead, Lead::Granting { .. }) && state.waiters.is_empty() {
        state.pending.retain(|purpose| !matches!(purpose, Purpose::Grant(_)));
        state.lead = Lead::None;
    }
}

/// [`Bug::UnwantedLeadershipKept`]: marks the resignation as sent without sending it.
pub(super) fn never_resign(state: &mut State, term: Term) {
    state.lead = Lead::Resigning {
        term,
        scope: Resignation::Whole,
        is_sent: true,
        caller: None,
        ending: Ending::PLAIN,
    };
}

/// [`Bug::ResignsWhatItSees`]: the leader entry in the view, which may belong to another process.
pub(super) fn shown_leader(watches: &Watches, keys: &Keys) -> Option<Stamp> {
    watches.record.get(&keys.leader).map(|leader| leader.stamp().clone())
}

/// [`Bug::HintObeyed`]: whether the hint names another candidate, which may be gone.
pub(super) fn names_another(hint: Option<Revision>, own: &Entry) -> bool {
    hint.is_some_and(|hint| hint != own.created())
}
