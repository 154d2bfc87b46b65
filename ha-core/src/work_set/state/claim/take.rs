//! Lets the store choose the items of a claim. This exists only for speed.
//!
//! On a store with the capability `takes`, a claim is one request instead of two. It has no
//! conflicts with other workers, and keeps the exact order. The gain was 1.3 to 1.6 times, measured
//! when it was added, against a claim that was slower than today's.
//!
//! The transaction carries a [`Choice`]: a pure function from the store's state to ordinary
//! operations. The backend in memory calls [`Choice::plan`]. Redis and PostgreSQL run the same
//! rule on the server, from [`Choice::wanted`]. Either way the store applies the operations of a
//! plain claim, so the rest of the protocol is the same.
//!
//! With the capability `settles_with_takes`, the transaction may also settle claims. Both halves
//! change the worker's tally, and a transaction writes an entry only once. So the take writes the
//! sum, even if it finds no item.

use std::sync::atomic::{AtomicU64, Ordering};

use super::candidate::{Candidate, Demand, Plan, admits, choose, plan};
use crate::engine::Context;
use crate::names::{Collection, Key};
use crate::spi::{Choice, Committed, Operation, Order, Page, Reads, Take, Txn, Wanted};
use crate::work_set::collections::Collections;
use crate::work_set::lists::{Bundle, claims_name};
use crate::work_set::record::{Tally, Worker};
use crate::work_set::state::Core;
use crate::work_set::state::shared::txn::{Draft, Limits, Moment, millis, read_settings};
use crate::work_set::state::shared::workers::Me;

/// The settlements that share the transaction of a take.
#[derive(Debug, Default)]
pub(crate) struct Settling {
    /// Their guards and operations, without the write of the tally.
    pub(crate) txn: Txn,
    /// Their change of the tally.
    pub(crate) change: Tally,
}

/// Builds a claim in which the store chooses. Returns `None` until this process has joined.
///
/// The request also reads the settings, and the first list of `ready` and of `later`. If the store
/// takes nothing, those lists show when to try again.
pub(crate) fn request(
    core: &Core,
    demand: Demand,
    is_sorted: bool,
    settling: Settling,
    context: &Context<'_>,
) -> Option<Txn> {
    let collections = &core.collections;
    let me = core.workers.me()?;
    let number = context.numbers.fetch_add(1, Ordering::Relaxed);
    let choice = StoreChoice {
        collections: collections.clone(),
        me: me.clone(),
        limits: core.limits,
        now: millis(context.wall),
        demand,
        is_sorted,
        change: settling.change,
        number,
        claim_list: collections.claims.key(claims_name(&me.name, number, demand.terms)),
        reads_from: [&collections.ready, &collections.later, &collections.items].map(Clone::clone),
    };
    let txn = settling.txn.held(me.stamp.clone()).take(Take::new(choice));
    let txn = read_settings(txn, collections).read_back(collections.ready.clone(), Page::by_name(1));
    Some(txn.read_back(collections.later.clone(), Page::by_name(1)))
}

/// Turns the answer to [`request`], without the settings, into that of a plain claim. Returns
/// false, and leaves it as that of a search, if the store has changed no list.
pub(crate) fn into_plain_claim(committed: &mut Committed, collections: &Collections) -> bool {
    let has_taken =
        committed.taken.iter().any(|operation| *operation.key().collection() != collections.tallies);
    if has_taken {
        // The reads of the items follow the two reads of lists.
        committed.reads.drain(..committed.reads.len().min(2));
    }
    has_taken
}

/// The plan that the store has followed.
pub(crate) fn followed_plan(committed: &Committed, collections: &Collections) -> Plan {
    let mut plan = Plan::default();
    for (at, operation) in committed.taken.iter().enumerate() {
        let (Operation::Create { value, .. } | Operation::Update { value, .. }) = operation else {
            continue;
        };
        let collection = operation.key().collection();
        let name = operation.key().name();
        if *collection == collections.claims {
            plan.bundle = Bundle::decode(value).unwrap_or_default();
            plan.list = Some((name.clone(), at));
        } else if *collection == collections.tallies {
            plan.own.tally = Tally::decode(value).map(|tally| (at, tally));
        } else if *collection == collections.workers {
            plan.own.worker = Worker::decode(value).map(|worker| (at, worker));
        }
    }
    plan
}

/// Everything that the store needs to choose on behalf of this worker.
#[derive(Debug)]
struct StoreChoice {
    collections: Collections,
    me: Me,
    limits: Limits,
    now: u64,
    demand: Demand,
    /// Whether this process sorts `later`, so that a backlog there does not stop the claim.
    is_sorted: bool,
    /// What the settlements of the same transaction add to the tally.
    change: Tally,
    /// The number in the name of the claim list.
    number: u64,
    claim_list: Key,
    reads_from: [Collection; 3],
}

impl StoreChoice {
    /// The first lists of `ready`, until they offer the wanted items.
    fn ready(&self, reads: &dyn Reads) -> Vec<Candidate> {
        /// The page is small, because the first list usually has enough items.
        const PAGE: usize = 4;
        let mut lists = Vec::new();
        let mut items = 0;
        let mut after = None;
        let mut takes_suspect = self.demand.takes_suspect;
        loop {
            let page = reads.page(&self.collections.ready, &Page::new(Order::Name { after }, PAGE));
            let found = page.entries().iter().map(Candidate::ready);
            for list in found.filter(|list| admits(list, &mut takes_suspect)) {
                items += list.offers();
                lists.push(list);
                if items >= self.demand.items || lists.len() >= self.limits.steps / 2 {
                    return lists;
                }
            }
            if !page.has_more() {
                return lists;
            }
            after = page.entries().last().map(|entry| entry.key().name().clone());
        }
    }

    /// The first lists of `later` that are due; `None` if the worker has to sort them first.
    fn due(&self, reads: &dyn Reads) -> Option<Vec<Candidate>> {
        let most = self.demand.items.max(Wanted::LATER_LISTS);
        let due_among = |limit| {
            let page = reads.page(&self.collections.later, &Page::by_name(limit));
            let lists = page.entries().iter().map(Candidate::later);
            lists.take_while(|list| list.is_due(self.now)).collect::<Vec<_>>()
        };
        // Usually nothing is due, and the first list shows that.
        let due = if due_among(1).is_empty() { Vec::new() } else { due_among(most + 1) };
        (self.is_sorted || due.len() <= most).then_some(due)
    }
}

impl Choice for StoreChoice {
    fn record(&self) -> &Key {
        &self.claim_list
    }

    fn reads_from(&self) -> &[Collection] {
        &self.reads_from
    }

    fn plan(&self, reads: &dyn Reads) -> Vec<Operation> {
        let mut candidates = Vec::new();
        if let Some(due) = self.due(reads) {
            candidates = self.ready(reads);
            candidates.extend(due);
        }
        candidates.sort_by_key(Candidate::rank);
        let chosen = choose(&mut candidates.into(), self.demand.items, self.limits);
        let numbers = AtomicU64::new(self.number);
        let moment = Moment { now: self.now, numbers: &numbers };
        let mut draft = Draft::new(&self.collections, &self.me, self.limits, moment);
        draft.inherit(self.change);
        let (txn, _) = plan(draft, &chosen, self.demand);
        txn.into_operations()
    }

    fn wanted(&self) -> Wanted {
        let Self { collections, me, limits, .. } = self;
        let record = Worker { claims: true, ..me.record };
        let mut tally = me.tally;
        tally.add(self.change);
        Wanted {
            ready: collections.ready.clone(),
            later: collections.later.clone(),
            items: collections.items.clone(),
            items_max: self.demand.items,
            takes_suspect: self.demand.takes_suspect,
            is_sorted: self.is_sorted,
            operations_max: limits.steps,
            bytes_max: limits.bytes,
            now: self.now,
            entry: me.stamp.clone(),
            announcement: (record != me.record).then(|| record.encode()),
            tally: collections.tallies.key(me.name.clone()),
            tally_stamp: me.tally_stamp.clone(),
            counts: [tally.ready, tally.claimed, tally.done, tally.dead],
            is_tally_changed: self.change != Tally::default(),
        }
    }

    fn named(&self, record: &[u8]) -> Vec<Key> {
        let bundle = Bundle::decode(record).unwrap_or_default();
        bundle.items().map(|(_, id)| self.collections.items.key(id.clone())).collect()
    }
}
