//! Records each change of a work-set's items as the store commits it, and the effects of an
//! administrator's deletions.
//!
//! This file decodes the stored format itself. An item refers to the list that was created with it.
//! The item is claimed while a list of claims records that it was taken from that list.

use super::{ITEMS_DECODE, NO_ITEM_STARVES, SUCCESSORS_EXIST, TALLIES_ADD_UP, is_in};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use ha_core::backend::lock;
use ha_core::spi::{Entry, Operation, Revision, SessionId};

use super::overtaking::{Overtaking, Waiting};
use crate::history::Stage;
use crate::sim::counters::Counter;
use crate::sim::exceptions::Exception;
use crate::sim::world::cluster::{Cluster, NAMESPACE, nanos};
use crate::sim::world::node::EPOCH;
use crate::sim::world::store::server::CommitObserver;

/// The name of the work-set.
pub(crate) const SET: &str = "jobs";
/// The collections from which an administrator deletes entries. Lists are not among them: without
/// its list an item cannot be found, which is a documented limit of work-sets.
pub(crate) const ITEMS: &[&str] = &["work", SET, "item"];
pub(crate) const WORKERS: &[&str] = &["work", SET, "worker"];
const CLAIMS: &[&str] = &["work", SET, "claim"];
const IDLE: &[&str] = &["work", SET, "idle"];
pub(crate) const DONE: &[&str] = &["work", SET, "done"];
pub(crate) const DEAD: &[&str] = &["work", SET, "dead"];
pub(crate) const TALLIES: &[&str] = &["work", SET, "tally"];

/// The recorder's copy of the items.
#[derive(Debug, Default)]
pub(crate) struct Items {
    /// The latest state of each item that exists.
    known: Mutex<BTreeMap<String, Known>>,
    overtaking: Mutex<Overtaking>,
    /// The ids that completions add, by the id of the item and the token of its claim.
    successors: Mutex<BTreeMap<(String, u64), Vec<u64>>>,
}

/// The state of an item since the revision `since`.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Known {
    since: Revision,
    stage: Stage,
    /// The list that was created with the item.
    list: String,
}

impl Items {
    /// Notes that the claim of `id` with this token adds `next` when it completes the item.
    pub(crate) fn expect_successors(&self, id: &str, token: u64, next: &[u64]) {
        if !next.is_empty() {
            lock(&self.successors).insert((id.to_owned(), token), next.to_vec());
        }
    }
}

/// Observes the commits of the store.
#[derive(Debug)]
struct ItemObserver(Arc<Cluster>);

impl CommitObserver for ItemObserver {
    fn committed(&self, session: &SessionId, operations: &[Operation], revision: Revision) {
        let cluster = &self.0;
        let of_items = |operation: &&Operation| is_in(operation.key(), ITEMS);
        for operation in operations {
            if let Operation::Create { key, value, .. } = operation
                && is_in(key, CLAIMS)
            {
                cluster.claimed(session, &claims_in(value), revision);
            }
            if let Operation::Delete { stamp } = operation
                && is_in(stamp.key(), IDLE)
                && !stamp.key().name().as_str().starts_with(&format!("{session}-"))
            {
                cluster.counters.add(Counter::SleeperWoken);
            }
        }
        for operation in operations.iter().filter(of_items) {
            let id = operation.key().name().as_str();
            let (Operation::Create { value, .. } | Operation::Update { value, .. }) = operation else {
                cluster.excuse_holder(id);
                cluster.filed(id, Some(session), Stage::Gone, String::new(), revision);
                continue;
            };
            match item_in(value) {
                Some((stage, list)) => cluster.filed(id, Some(session), stage, list, revision),
                None => {
                    cluster.recorder.violation(format!("{ITEMS_DECODE}: item {id:?} has the value {value:?}"))
                }
            }
        }
        for operation in operations.iter().filter(of_items) {
            if let Operation::Update { stamp, value } = operation {
                cluster.check_successors(stamp.key().name().as_str(), value);
            }
        }
    }
}

impl Cluster {
    /// Records the changes of items from now on.
    pub(crate) fn watch_items(self: &Arc<Self>) {
        self.server.watch_commits(ItemObserver(Arc::clone(self)));
    }

    fn filed(&self, id: &str, session: Option<&SessionId>, stage: Stage, list: String, since: Revision) {
        let name = format!("{SET}/{id}");
        let before = match stage {
            Stage::Gone => lock(&self.items.known).remove(&name),
            stage => lock(&self.items.known).insert(name.clone(), Known { since, stage, list }),
        };
        self.count(before.map(|known| known.stage), stage);
        self.recorder.filed(name, session.map(ToString::to_string), stage, since.as_u64());
    }

    /// Checks that all successors of an item exist at the commit that completes it with `value`.
    fn check_successors(&self, id: &str, value: &[u8]) {
        let is_done = item_in(value).is_some_and(|(stage, _)| stage == Stage::Done);
        let Some(token) = Numbers(value).nth(7).filter(|_| is_done) else { return };
        let Some(next) = lock(&self.items.successors).get(&(id.to_owned(), token)).cloned() else { return };
        self.counters.add(Counter::Succeeded);
        for next in next.iter().filter(|next| !lock(&self.items.known).contains_key(&format!("{SET}/{next}")))
        {
            self.recorder
                .violation(format!("{SUCCESSORS_EXIST}: item {id} was completed without adding item {next}"));
        }
    }

    /// `session` claimed these items, each from a list. An item that was added again since has
    /// another list, and is skipped.
    fn claimed(&self, session: &SessionId, items: &[(String, String)], revision: Revision) {
        let by_store = self.plan.takes();
        self.counters.add(if by_store { Counter::ChosenByStore } else { Counter::ChosenByWorker });
        for (list, id) in items {
            let known = lock(&self.items.known).get(&format!("{SET}/{id}")).cloned();
            if known.is_some_and(|known| known.list == *list && matches!(known.stage, Stage::Ready { .. })) {
                self.filed(id, Some(session), Stage::Claimed, list.clone(), revision);
            }
        }
        self.check_order(session, items);
    }

    /// Checks that this claim starves no other item. Skipped after a loss of entries, which may
    /// include a list.
    fn check_order(&self, session: &SessionId, claimed: &[(String, String)]) {
        if self.counters.get(Counter::Lost) > 0 {
            return;
        }
        let known = lock(&self.items.known).clone();
        let waiting = BTreeSet::from_iter(known.values().filter_map(|known| match known.stage {
            Stage::Ready { from } => Some(Waiting { list: &known.list, is_delayed: from > 0 }),
            _ => None,
        }));
        let taken = claimed.iter().map(|(list, _)| list.as_str());
        let mut overtaking = lock(&self.items.overtaking);
        let (by_store, now) = (self.plan.takes(), self.world.now());
        if let Some(list) = overtaking.count(session.as_str(), by_store, now, taken, waiting.into_iter()) {
            self.recorder.violation(format!(
                "{NO_ITEM_STARVES}: {session} keeps claiming items that come after {list}"
            ));
        }
    }

    /// An item is being deleted. Its holder learns of that only when it settles the claim, and the
    /// item may be added and claimed again before then.
    fn excuse_holder(&self, id: &str) {
        let name = format!("{SET}/{id}");
        let known = lock(&self.items.known).get(&name).cloned();
        if let Some(claimed) = known.filter(|known| known.stage == Stage::Claimed) {
            self.recorder.excuse_item(&name, claimed.since.as_u64());
        }
    }

    fn count(&self, before: Option<Stage>, after: Stage) {
        self.counters.add(match (before, after) {
            (_, Stage::Done) => Counter::Completed,
            (_, Stage::Dead) => Counter::DeadLetter,
            (Some(Stage::Done), Stage::Gone | Stage::Ready { .. }) => Counter::ForgottenItem,
            (Some(Stage::Claimed), Stage::Ready { .. }) => Counter::GivenBack,
            _ => return,
        });
    }

    /// Reads the state of every item from the store.
    fn items_there(&self) -> BTreeMap<String, Known> {
        let mut claims = BTreeMap::new();
        for entry in self.stored(CLAIMS) {
            claims.extend(claims_in(entry.value()).into_iter().map(|claim| (claim, entry.created())));
        }
        let known = |entry: Entry| {
            let (id, (stage, list)) = (entry.key().name().to_string(), item_in(entry.value())?);
            let claimed =
                claims.get(&(list.clone(), id.clone())).filter(|_| matches!(stage, Stage::Ready { .. }));
            let (since, stage) = match claimed {
                Some(since) => (*since, Stage::Claimed),
                None => (entry.stamp().modified(), stage),
            };
            Some((id, Known { since, stage, list }))
        };
        self.stored(ITEMS).into_iter().filter_map(known).collect()
    }

    /// Records the differences after a rollback, a loss or an administrator changed the store.
    pub(crate) fn record_items_again(&self) {
        let there = self.items_there();
        let known = lock(&self.items.known).clone();
        for id in known.keys().filter_map(|name| name.split_once('/').map(|(_, id)| id)) {
            if !there.contains_key(id) {
                let revision = self.server.memory().faults().revision(NAMESPACE);
                self.filed(id, None, Stage::Gone, String::new(), revision);
            }
        }
        for (id, now) in there {
            if known.get(&format!("{SET}/{id}")) != Some(&now) {
                self.filed(&id, None, now.stage, now.list, now.since);
            }
        }
    }

    /// An administrator deletes this entry of the work-set.
    pub(crate) fn delete_of_work(self: &Arc<Self>, entry: &Entry) {
        let faults = self.server.memory().faults();
        let upto = faults.revision(NAMESPACE).as_u64();
        if is_in(entry.key(), ITEMS) {
            self.excuse_holder(entry.key().name().as_str());
        }
        faults.delete(NAMESPACE, entry.key());
        self.record_items_again();
        if !is_in(entry.key(), WORKERS) {
            return;
        }
        let Some(process) = entry.owner().and_then(|owner| self.steps.process_of(owner)) else { return };
        // Other workers may take the claims of a worker whose entry is gone. If the worker has not
        // noticed long after the faults ended, it never will.
        let late = self.recorder.start()
            + nanos(self.plan.safety + self.plan.conditions.slow_max + self.plan.ttl * 4);
        self.recorder.excuse_up_to(&process, upto, late);
        self.exceptions.add_up_to(Exception::OwnerDeleted(process.node), upto);
    }

    /// Checks that the tallies of the workers add up to the number of items in each state. Skipped
    /// if an administrator deleted entries or the store lost some.
    pub(crate) fn check_numbers(&self) {
        if self.counters.get(Counter::Deleted) + self.counters.get(Counter::Lost) > 0 {
            return;
        }
        let mut sum = [0; 4];
        for tally in self.stored(TALLIES).iter().filter_map(|entry| tally_in(entry.value())) {
            sum.iter_mut().zip(tally).for_each(|(sum, by)| *sum += by);
        }
        let mut there = [0; 4];
        for item in self.items_there().values() {
            let position = match item.stage {
                Stage::Ready { .. } => 0,
                Stage::Claimed => 1,
                Stage::Done => 2,
                _ => 3,
            };
            there[position] += 1;
        }
        self.require(sum == there, format_args!("{TALLIES_ADD_UP}: they give {sum:?} for {there:?}"));
    }
}

/// Decodes the state and the list of an item.
///
/// The fields are: format, state, priority, three counters, due time, one more number, and the
/// list.
fn item_in(value: &[u8]) -> Option<(Stage, String)> {
    let mut numbers = Numbers(value);
    let [format, stage] = [numbers.next()?, numbers.next()?];
    let due = numbers.nth(4)?;
    let list = numbers.next().and_then(|_| numbers.text())?;
    let stage = match stage {
        0 => Stage::Ready { from: (due * 1_000_000).saturating_sub(nanos(EPOCH)) },
        1 => Stage::Done,
        _ => Stage::Dead,
    };
    (format == 1).then_some((stage, list))
}

/// Decodes a list of claims. Returns the source list and the id of each item.
pub(crate) fn claims_in(value: &[u8]) -> Vec<(String, String)> {
    let (mut numbers, mut items) = (Numbers(value), Vec::new());
    numbers.next();
    while let Some(list) = numbers.text() {
        for _ in 0..numbers.next().unwrap_or(0) {
            items.extend(numbers.text().map(|id| (list.clone(), id)));
        }
    }
    items
}

/// Decodes a tally: by how much a worker changed the number of items in each state.
fn tally_in(value: &[u8]) -> Option<[i64; 4]> {
    let mut numbers = Numbers(value).skip(1);
    // The sign is in the lowest bit.
    let mut signed =
        || numbers.next().map(|number| (number >> 1).cast_signed() ^ -(number & 1).cast_signed());
    Some([signed()?, signed()?, signed()?, signed()?])
}

/// Reads varints: seven bits a byte, lowest first, with the top bit set in all bytes but the last.
pub(crate) struct Numbers<'v>(pub(crate) &'v [u8]);

impl Numbers<'_> {
    /// Reads a string that is prefixed with its length.
    pub(crate) fn text(&mut self) -> Option<String> {
        let length = usize::try_from(self.next()?).ok()?;
        let (text, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;
        String::from_utf8(text.to_vec()).ok()
    }
}

impl Iterator for Numbers<'_> {
    type Item = u64;

    fn next(&mut self) -> Option<u64> {
        let length = self.0.iter().position(|byte| byte & 0x80 == 0)? + 1;
        let (number, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;
        Some(number.iter().rev().fold(0, |sum, byte| sum << 7 | u64::from(byte & 0x7f)))
    }
}
