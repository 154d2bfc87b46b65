//! Chooses the lists of a claim, and builds its transaction.
//!
//! These are pure functions. A worker calls them on the lists that it has read. A store that can
//! choose calls them on the lists that exist at the instant of the commit: see
//! [`take`](super::take).

use std::cmp::Reverse;
use std::collections::VecDeque;

use bytes::Bytes;

use crate::defects::{Bug, planted};
use crate::names::Name;
use crate::spi::{Entry, Stamp, Txn};
use crate::work_set::lists::{Bundle, List, Part, Terms, has_suspects, priority_of, ready_since, time_of};
use crate::work_set::state::pop_if;
use crate::work_set::state::shared::txn::{Draft, Limits};
use crate::work_set::state::shared::workers::OwnWrites;

/// A list of open items from which a claim may take.
#[derive(Clone, Debug)]
pub(crate) struct Candidate {
    pub(crate) stamp: Stamp,
    pub(crate) priority: i8,
    /// When its items are due; 0 for at once.
    pub(crate) due: u64,
    /// Since when its items can be claimed. This is their age.
    pub(crate) since: u64,
    /// Whether this worker [prefers](super::affinity) it.
    pub(crate) is_mine: bool,
    /// The size of the payloads of its items.
    pub(crate) bytes: u64,
    /// How many items it names.
    pub(crate) items: usize,
    /// The encoded [`List`].
    pub(crate) value: Bytes,
}

impl Candidate {
    /// Reads a list in `ready`.
    pub(crate) fn ready(entry: &Entry) -> Self {
        let name = entry.key().name();
        Self::new(entry, priority_of(name, false), 0, ready_since(name).unwrap_or(0))
    }

    /// Reads a list in `later`. A name without a time is never due.
    pub(crate) fn later(entry: &Entry) -> Self {
        let name = entry.key().name();
        let priority = priority_of(name, true);
        let due = time_of(name).unwrap_or(u64::MAX);
        if planted(Bug::DueItemsLast) {
            return Self::new(entry, priority, due, u64::MAX);
        }
        Self::new(entry, priority, due, due)
    }

    fn new(entry: &Entry, priority: Option<i8>, due: u64, since: u64) -> Self {
        // An unreadable list counts as empty. The claim that takes it deletes it.
        let (bytes, items) = List::measure(entry.value()).unwrap_or_default();
        let stamp = entry.stamp().clone();
        let value = entry.value().clone();
        Self { stamp, priority: priority.unwrap_or(i8::MIN), due, since, is_mine: true, bytes, items, value }
    }

    pub(crate) fn name(&self) -> &Name {
        self.stamp.key().name()
    }

    /// The order in which lists are taken: the most urgent first, then the oldest.
    pub(crate) fn rank(&self) -> (Reverse<i8>, u64) {
        (Reverse(self.priority), self.since)
    }

    pub(crate) fn has_suspects(&self) -> bool {
        has_suspects(self.name())
    }

    /// How many of its items one claim can take.
    pub(crate) fn offers(&self) -> usize {
        if self.has_suspects() { self.items.min(1) } else { self.items }
    }

    pub(crate) fn is_due(&self, now: u64) -> bool {
        if planted(Bug::ClaimedBeforeItsTime) {
            return true;
        }
        self.due <= now
    }
}

/// What the callers of this process want from one claim.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Demand {
    pub(crate) items: usize,
    pub(crate) terms: Terms,
    /// Whether one of the items may be a suspect.
    pub(crate) takes_suspect: bool,
}

/// The effects of a claim's transaction.
#[derive(Debug, Default)]
pub(crate) struct Plan {
    pub(crate) own: OwnWrites,
    /// The ids that it takes.
    pub(crate) bundle: Bundle,
    /// The new claim list and the index of its operation; `None` if the chosen lists are empty.
    pub(crate) list: Option<(Name, usize)>,
    /// Whether the answer has shown that a limit forbids the items to begin.
    pub(crate) is_beyond_limit: bool,
}

/// Whether a claim may take from `list`. The first list of suspects uses `takes_suspect` up.
pub(crate) fn admits(list: &Candidate, takes_suspect: &mut bool) -> bool {
    !list.has_suspects() || std::mem::take(takes_suspect)
}

/// Takes the first candidates, until they offer `wanted` items or fill a request.
///
/// If few items are missing, a long list is left whole. A worker that shortens a list causes a
/// conflict for the workers that want the rest of it.
pub(crate) fn choose(candidates: &mut VecDeque<Candidate>, wanted: usize, limits: Limits) -> Vec<Candidate> {
    let mut items = 0;
    let mut bytes = 0_u64;
    let mut chosen: Vec<Candidate> = Vec::new();
    while items < wanted {
        let fits = |candidate: &Candidate| {
            let missing = wanted - items;
            let is_left_whole = missing <= wanted / 4 && candidate.offers() > missing;
            // The request changes each list and reads each item.
            let steps = chosen.len() + 1 + (items + candidate.offers()).min(wanted);
            let has_room =
                steps <= limits.steps && bytes.saturating_add(candidate.bytes) <= limits.bytes as u64;
            chosen.is_empty() || (!is_left_whole && has_room)
        };
        let Some(candidate) = pop_if(candidates, fits) else { break };
        items += candidate.offers();
        bytes = bytes.saturating_add(candidate.bytes);
        chosen.push(candidate);
    }
    chosen
}

/// Builds the transaction that moves the wanted ids from the chosen lists into a new claim list.
pub(crate) fn plan(mut draft: Draft<'_>, chosen: &[Candidate], demand: Demand) -> (Txn, Plan) {
    let mut bundle = Bundle::default();
    let mut wanted = demand.items;
    for candidate in chosen {
        let List { bytes, ids } = List::decode(&candidate.value).unwrap_or_default();
        let (taken, rest) = ids.split_at(ids.len().min(candidate.offers()).min(wanted));
        wanted -= taken.len();
        // An estimate, which assumes that all payloads have the same size.
        let bytes = bytes.saturating_mul(rest.len() as u64) / ids.len().max(1) as u64;
        draft.shorten(&candidate.stamp, List { bytes, ids: rest.to_vec() }.encode_unless_empty());
        if !taken.is_empty() {
            bundle.parts.push(Part { list: candidate.name().clone(), ids: taken.to_vec() });
        }
    }
    let list = (!bundle.parts.is_empty()).then(|| draft.claim(&bundle, demand.terms));
    let (txn, own) = draft.finish();
    (txn, Plan { own, bundle, list, is_beyond_limit: false })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_list_that_tells_of_endless_payloads_is_taken_alone() {
        let list = List { bytes: u64::MAX, ids: vec![Name::internal("item")] };
        let candidate = Candidate::ready(&crate::fuzz::entry(list.encode()));
        let limits = Limits { steps: 100, items: 100, batch: 100, bytes: 1_000, value_bytes: 1_024 };
        assert_eq!(choose(&mut [candidate.clone(), candidate].into(), 2, limits).len(), 1);
    }
}
