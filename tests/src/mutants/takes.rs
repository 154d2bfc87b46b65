//! Mutants in which the store chooses the wrong items for a claim.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ha_core::Error;
use ha_core::spi::{
    Collection, Entry, Guard, Key, Lineage, Listing, Name, Naming, Operation, Order, Outcome, Page, Reads,
    Revision, Session, Stamp, Take, Txn,
};

use super::{Mutant, now_at, rebuild_without_take};
use crate::wrap::Hooks;

pub(super) const MUTANTS: &[Mutant] = &[
    Mutant::new(
        "a_take_ignores_when_items_are_due",
        "work_set_waiting::an_item_that_was_put_off_since_is_not_claimed_before_its_time",
        || Arc::new(Choosing { ignores_due_time: true, ..Choosing::RIGHT }),
    ),
    Mutant::new(
        "a_take_leaves_the_lists_as_they_are",
        "work_set::an_item_is_claimed_and_completed_once",
        || Arc::new(Choosing { leaves_lists: true, ..Choosing::RIGHT }),
    ),
    Mutant::new(
        "a_take_is_made_of_what_was_there_before",
        "work_set::a_thousand_items_are_each_done_once_by_workers_that_start_at_once",
        || Arc::new(Choosing { overwrites: true, ..Choosing::RIGHT }),
    ),
    Mutant::new(
        "a_take_leaves_no_record",
        "work_set_in_trouble::claims_of_a_dead_worker_are_there_again_in_time",
        || Arc::new(Choosing { unrecorded: true, ..Choosing::RIGHT }),
    ),
    Mutant::new("a_take_takes_nothing", "work_set_takes::a_claim_takes_one_request_or_two", || {
        Arc::new(Choosing { idle: true, ..Choosing::RIGHT })
    }),
];

/// Carries out a take on the client: it reads, chooses and then writes. Each flag plants one
/// defect.
#[derive(Debug)]
struct Choosing {
    /// Takes deferred items first, even if they are not due.
    ignores_due_time: bool,
    /// Does not update the lists of ready and deferred items.
    leaves_lists: bool,
    /// Overwrites what other workers have written since the read.
    overwrites: bool,
    /// Does not write the record of the claim.
    unrecorded: bool,
    /// Reports that no item is ready.
    idle: bool,
}

impl Choosing {
    const RIGHT: Self = Self {
        ignores_due_time: false,
        leaves_lists: false,
        overwrites: false,
        unrecorded: false,
        idle: false,
    };

    async fn choose(&self, session: &dyn Session, take: &Take) -> Result<Vec<Operation>, Error> {
        let seen = Seen::of(session, take).await?;
        let hurried = if self.ignores_due_time { take_deferred(&seen, take) } else { None };
        let mut taken = hurried.unwrap_or_else(|| take.plan(&seen));
        let lists = [&take.reads_from()[0], &take.reads_from()[1]];
        taken.retain(|operation| !self.leaves_lists || !lists.contains(&operation.key().collection()));
        Ok(taken)
    }

    async fn take(&self, session: &Arc<dyn Session>, txn: &Txn, take: &Take) -> Result<Outcome, Error> {
        let mut before = None;
        loop {
            let mut taken = match before.take() {
                Some(taken) => taken,
                None if self.idle => Vec::new(),
                None => self.choose(&**session, take).await?,
            };
            let record = |operation: &Operation| operation.key() == take.record();
            let named = taken.iter().find(|operation| record(operation)).and_then(value);
            let named = named.map_or_else(Vec::new, |value| take.named(value));
            let unrecorded = self.unrecorded.then(|| taken.iter().position(record)).flatten();
            let unwritten = unrecorded.map(|at| taken.remove(at));
            if self.overwrites {
                tokio::time::sleep(Duration::from_millis(1)).await;
                before = Some(taken.clone());
                taken = as_it_is_now(&**session, taken).await;
            }
            let all = txn.operations().iter().chain(&taken).cloned().collect();
            let changes = rebuild_without_take(txn, txn.guards().to_vec(), all);
            let page = |key: &Key| Page::only(key.name().clone());
            let read = |txn: Txn, key: &Key| txn.read_back(key.collection().clone(), page(key));
            match session.commit(named.iter().fold(changes, read)).await? {
                Outcome::Committed(mut committed) => {
                    let items = committed.reads.split_off(txn.reads().len());
                    let items = items.into_iter().flat_map(Listing::into_entries).collect();
                    committed.reads.push(Listing::new(items, false, committed.revision, committed.lineage));
                    let stamp = |key: &Key| {
                        Stamp::new(key.clone(), committed.revision, committed.revision, Vec::new().into())
                    };
                    let lie = unwritten.as_ref().map(|operation| stamp(operation.key()));
                    committed.stamps.extend(lie.map(Some));
                    taken.extend(unwritten);
                    return Ok(Outcome::Committed(committed.with_taken(taken)));
                }
                Outcome::Conflict(conflict) if is_its_own(&conflict.keys, txn) => {
                    return Ok(Outcome::Conflict(conflict));
                }
                // Another worker was faster, so choose again.
                _ => {}
            }
        }
    }
}

#[async_trait]
impl Hooks for Choosing {
    async fn on_commit(&self, session: &Arc<dyn Session>, txn: Txn) -> Result<Outcome, Error> {
        match txn.choice() {
            Some(take) => self.take(session, &txn, take).await,
            None => session.commit(txn).await,
        }
    }
}

/// Whether one of `keys` belongs to the transaction itself, and not to its take.
fn is_its_own(keys: &[Key], txn: &Txn) -> bool {
    let (guards, operations) =
        (txn.guards().iter().map(Guard::key), txn.operations().iter().map(Operation::key));
    guards.chain(operations).any(|key| keys.contains(key))
}

/// Points the operations at the current stamps, so that changes since the read cause no conflict.
async fn as_it_is_now(session: &dyn Session, operations: Vec<Operation>) -> Vec<Operation> {
    let mut changed = Vec::new();
    for operation in operations {
        let now = now_at(session, operation.key()).await.map(|entry| entry.stamp().clone());
        changed.extend(match (operation, now) {
            (Operation::Update { value, .. }, Some(stamp)) => Some(Operation::Update { stamp, value }),
            (Operation::Delete { .. }, Some(stamp)) => Some(Operation::Delete { stamp }),
            (Operation::Update { .. } | Operation::Delete { .. }, None) => None,
            (operation, _) => Some(operation),
        });
    }
    changed
}

fn value(operation: &Operation) -> Option<&[u8]> {
    match operation {
        Operation::Create { value, .. } | Operation::Update { value, .. } => Some(value),
        _ => None,
    }
}

/// Takes the first list of deferred items, in the encoding that `spi::Wanted` documents. All its
/// numbers fit into one byte.
fn take_deferred(seen: &Seen, take: &Take) -> Option<Vec<Operation>> {
    let page = seen.page(&take.wanted().later, &Page::by_name(1));
    let list = page.entries().first()?;
    // The record holds the name of the list, then its count and its items.
    let name = list.key().name().as_str().as_bytes();
    let value = [&[1, u8::try_from(name.len()).ok()?], name, &list.value()[2..]].concat();
    let (key, naming) = (take.record().clone(), Naming::Unique);
    let record = Operation::Create { key, value: value.into(), owned: false, naming };
    Some(vec![Operation::Delete { stamp: list.stamp().clone() }, record])
}

/// The entries that a take reads from, as they were listed.
struct Seen {
    entries: BTreeMap<Collection, BTreeMap<Name, Entry>>,
    lineage: Lineage,
}

impl Seen {
    async fn of(session: &dyn Session, take: &Take) -> Result<Self, Error> {
        let mut seen = Self { entries: BTreeMap::new(), lineage: Lineage::default() };
        for collection in take.reads_from() {
            let (of, mut after) = (seen.entries.entry(collection.clone()).or_default(), None);
            loop {
                let page = Page::new(Order::Name { after: after.take() }, Page::MAX_LIMIT);
                let listing = session.list(collection, page).await?;
                let more = listing.has_more();
                seen.lineage = listing.lineage();
                for entry in listing.into_entries() {
                    after = Some(entry.key().name().clone());
                    of.insert(entry.key().name().clone(), entry);
                }
                if !more {
                    break;
                }
            }
        }
        Ok(seen)
    }
}

impl Reads for Seen {
    fn entry(&self, collection: &Collection, name: &Name) -> Option<&Entry> {
        self.entries.get(collection)?.get(name)
    }

    fn page(&self, collection: &Collection, page: &Page) -> Listing {
        let all = self.entries.get(collection);
        let behind = |entry: &&Entry| match page.order() {
            Order::Name { after: Some(after) } => entry.key().name() > after,
            Order::Only { name } => entry.key().name() == name,
            _ => true,
        };
        let mut rest = all.into_iter().flat_map(BTreeMap::values).filter(behind);
        let entries = rest.by_ref().take(page.limit()).cloned().collect();
        Listing::new(entries, rest.next().is_some(), Revision::default(), self.lineage)
    }
}
