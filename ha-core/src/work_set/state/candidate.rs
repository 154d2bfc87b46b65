//! Which lists are taken, and what is written then. It is the same whoever chooses: this process, of what it has looked at before, or the store, of what is there at the instant
//! of the commit.

use std::cmp::Reverse;
use std::collections::VecDeque;
use std::sync::atomic::AtomicU64;

use bytes::Bytes;

use super::txn::{Draft, Moment, Sent};
use super::{Limits, Me, pop_if};
use crate::defects::{Bug, planted};
use crate::names::{Collection, Key, Name};
use crate::spi::{Choice, Entry, Operation, Order, Page, Reads, Stamp, Txn, Wanted};
use crate::work_set::lists::{
    Bundle, List, Part, claims_name, has_suspects, priority_of, ready_since, time_of,
};
use crate::work_set::record::{Keys, Tally, Worker};

/// A list of items that may be ready.
#[derive(Clone, Debug)]
pub(super) struct Candidate {
    pub(super) stamp: Stamp,
    pub(super) priority: i8,
    /// When what it names is due; 0 for at once.
    pub(super) due: u64,
    /// Since when that can be claimed: its age.
    pub(super) since: u64,
    /// It is in the share of this worker.
    pub(super) mine: bool,
    /// How long the payloads of what it names are together.
    pub(super) bytes: u64,
    /// How many items it names.
    pub(super) items: usize,
    pub(super) value: Bytes,
}

impl Candidate {
    pub(super) fn of(entry: &Entry, is_later: bool, mine: bool) -> Self {
        let name = entry.key().name();
        let priority = priority_of(name, is_later).unwrap_or(i8::MIN);
        // A list that cannot be read names nothing, and is removed by whoever takes it.
        let (bytes, items) = List::measure(entry.value()).unwrap_or_default();
        let due = if is_later { time_of(name).unwrap_or(u64::MAX) } else { 0 };
        let since = match is_later {
            true if planted(Bug::DueItemsLast) => u64::MAX,
            true => due,
            false => ready_since(name).unwrap_or(0),
        };
        let (stamp, value) = (entry.stamp().clone(), entry.value().clone());
        Self { stamp, priority, due, since, mine, bytes, items, value }
    }

    /// The order in which lists are taken: the most urgent first, then the oldest.
    pub(super) fn rank(&self) -> (Reverse<i8>, u64) {
        (Reverse(self.priority), self.since)
    }

    /// Whether it names suspects, of which a process holds one at a time.
    pub(super) fn has_suspects(&self) -> bool {
        has_suspects(self.stamp.key().name())
    }

    /// How many of its items one claim can take.
    pub(super) fn offers(&self) -> usize {
        if self.has_suspects() { self.items.min(1) } else { self.items }
    }

    /// Whether what it names can be claimed.
    pub(super) fn is_due(&self, now: u64) -> bool {
        self.due <= now || planted(Bug::ClaimedBeforeItsTime)
    }
}

/// What the callers of this process want of one claim.
#[derive(Clone, Copy, Debug)]
pub(super) struct Demand {
    pub(super) items: usize,
    pub(super) max_abandons: u32,
    /// Whether one of the items may be a suspect.
    pub(super) takes_suspect: bool,
}

/// Whether a claim may take of `list`. It takes of one list of suspects at most.
pub(super) fn admits(list: &Candidate, takes_suspect: &mut bool) -> bool {
    !list.has_suspects() || std::mem::take(takes_suspect)
}

/// The first of the lists, as many as have what is wanted. If little is missing, a long list is left whole: whoever takes some of it is in the way of those who want the rest.
pub(super) fn choose(candidates: &mut VecDeque<Candidate>, wanted: usize, limits: Limits) -> Vec<Candidate> {
    let (mut items, mut bytes) = (0, 0_u64);
    let mut chosen: Vec<Candidate> = Vec::new();
    while items < wanted {
        let fits = |candidate: &Candidate| {
            let missing = wanted - items;
            let is_left = missing <= wanted / 4 && candidate.offers() > missing;
            // Each list is changed, and each item is read.
            let steps = chosen.len() + 1 + (items + candidate.offers()).min(wanted);
            let has_room =
                steps <= limits.steps && bytes.saturating_add(candidate.bytes) <= limits.bytes as u64;
            chosen.is_empty() || !is_left && has_room
        };
        let Some(candidate) = pop_if(candidates, fits) else { break };
        items += candidate.offers();
        bytes = bytes.saturating_add(candidate.bytes);
        chosen.push(candidate);
    }
    chosen
}

/// What is written to take items.
pub(super) struct Picked {
    pub(super) txn: Txn,
    pub(super) sent: Sent,
    pub(super) bundle: Bundle,
    /// The list of what is taken, and which operation creates it.
    pub(super) list: Option<(Name, usize)>,
}

/// Takes as many items as are wanted out of these lists. Who has claimed them is said by another list that names them from then on: nothing is written to the items.
pub(super) fn pick(mut draft: Draft<'_>, chosen: &[Candidate], demand: Demand) -> Picked {
    let (mut bundle, mut wanted) = (Bundle::default(), demand.items);
    for candidate @ Candidate { stamp, value, .. } in chosen {
        let List { bytes, ids } = List::decode(value).unwrap_or_default();
        let (taken, rest) = ids.split_at(ids.len().min(candidate.offers()).min(wanted));
        wanted -= taken.len();
        // About as many for each of them.
        let bytes = bytes.saturating_mul(rest.len() as u64) / ids.len().max(1) as u64;
        draft.shorten(stamp, List { bytes, ids: rest.to_vec() }.rest());
        if !taken.is_empty() {
            bundle.parts.push(Part { list: stamp.key().name().clone(), ids: taken.to_vec() });
        }
    }
    let list = (!bundle.parts.is_empty()).then(|| draft.claim(&bundle, demand.max_abandons));
    let (txn, sent) = draft.finish();
    Picked { txn, sent, bundle, list }
}

/// The choice as it is left to the store.
#[derive(Debug)]
pub(super) struct Choosing {
    keys: Keys,
    me: Me,
    limits: Limits,
    now: u64,
    demand: Demand,
    /// Whether this process has sorted `later`, so that a backlog there does not stop the claim.
    is_sorted: bool,
    /// The number in the name of the list of what is taken.
    number: u64,
    record: Key,
    reads_from: [Collection; 3],
}

impl Choosing {
    pub(super) fn new(
        keys: &Keys,
        me: &Me,
        limits: Limits,
        demand: Demand,
        is_sorted: bool,
        (now, number): (u64, u64),
    ) -> Self {
        let record = keys.claims.key(claims_name(&me.name, number, demand.max_abandons));
        let reads_from = [&keys.ready, &keys.later, &keys.items].map(Clone::clone);
        Self {
            keys: keys.clone(),
            me: me.clone(),
            limits,
            now,
            demand,
            is_sorted,
            number,
            record,
            reads_from,
        }
    }

    /// The first lists of `ready` that have what is wanted.
    fn ready(&self, reads: &dyn Reads) -> Vec<Candidate> {
        /// How many lists are looked at together: mostly the first one has all that is wanted.
        const PAGE: usize = 4;
        let (mut lists, mut ids, mut after) = (Vec::new(), 0, None);
        let mut takes_suspect = self.demand.takes_suspect;
        loop {
            let page = reads.page(&self.keys.ready, &Page::new(Order::Name { after }, PAGE));
            let found = page.entries().iter().map(|entry| Candidate::of(entry, false, true));
            for list in found.filter(|list| admits(list, &mut takes_suspect)) {
                ids += list.offers();
                lists.push(list);
                if ids >= self.demand.items || lists.len() >= self.limits.steps / 2 {
                    return lists;
                }
            }
            if !page.has_more() {
                return lists;
            }
            after = page.entries().last().map(|entry| entry.key().name().clone());
        }
    }

    /// The first lists of `later` that are due; `None` if they have to be sorted first.
    fn due(&self, reads: &dyn Reads) -> Option<Vec<Candidate>> {
        let most = self.demand.items.max(Wanted::LATER_LISTS);
        // Mostly nothing is due, and one list tells so.
        let lists = |limit| {
            let page = reads.page(&self.keys.later, &Page::by_name(limit));
            let lists = page.entries().iter().map(|entry| Candidate::of(entry, true, true));
            lists.take_while(|list| list.is_due(self.now)).collect::<Vec<_>>()
        };
        let due = if lists(1).is_empty() { Vec::new() } else { lists(most + 1) };
        (self.is_sorted || due.len() <= most).then_some(due)
    }
}

impl Choice for Choosing {
    fn record(&self) -> &Key {
        &self.record
    }

    fn reads_from(&self) -> &[Collection] {
        &self.reads_from
    }

    fn plan(&self, reads: &dyn Reads) -> Vec<Operation> {
        let Some(due) = self.due(reads) else { return Vec::new() };
        let mut candidates = self.ready(reads);
        candidates.extend(due);
        candidates.sort_by_key(Candidate::rank);
        let chosen = choose(&mut candidates.into(), self.demand.items, self.limits);
        let numbers = AtomicU64::new(self.number);
        let moment = Moment { now: self.now, numbers: &numbers };
        let draft = Draft::new(&self.keys, &self.me, self.limits, moment);
        pick(draft, &chosen, self.demand).txn.into_operations()
    }

    fn wanted(&self) -> Wanted {
        let Self { keys, me, limits, .. } = self;
        let says = Worker { claims: true, ..me.record };
        let Tally { ready, claimed, done, dead } = me.tally;
        Wanted {
            ready: keys.ready.clone(),
            later: keys.later.clone(),
            items: keys.items.clone(),
            items_max: self.demand.items,
            takes_suspect: self.demand.takes_suspect,
            is_sorted: self.is_sorted,
            operations_max: limits.steps,
            bytes_max: limits.bytes,
            now: self.now,
            entry: me.stamp.clone(),
            announcement: (says != me.record).then(|| says.encode()),
            tally: keys.tallies.key(me.name.clone()),
            tally_stamp: me.tally_stamp.clone(),
            counts: [ready, claimed, done, dead],
        }
    }

    fn named(&self, record: &[u8]) -> Vec<Key> {
        let bundle = Bundle::decode(record).unwrap_or_default();
        bundle.items().map(|(_, id)| self.keys.items.key(id.clone())).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_list_that_tells_of_endless_payloads_is_taken_alone() {
        let list = List { bytes: u64::MAX, ids: vec![Name::internal("item")] };
        let candidate = Candidate::of(&crate::fuzz::entry(list.encode()), false, true);
        let limits = Limits { steps: 100, reads: 100, bytes: 1_000 };
        assert_eq!(choose(&mut [candidate.clone(), candidate].into(), 2, limits).len(), 1);
    }
}
