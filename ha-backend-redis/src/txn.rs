//! Translates a transaction into the arguments of a script, and the script's answer back. A take is
//! chosen on the server, in `scripts/take.lua`.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use ha_core::spi::{
    Collection, Entry, Guard, Key, Lineage, Listing, Naming, Operation, Order, ReadBack, Revision, Stamp,
    Take, Txn, Wanted,
};
use ha_core::{Error, ErrorKind};
use redis::Value;

use crate::error::Failure;
use crate::keys::{self, push_digits};
use crate::read::page_arguments;
use crate::scripts::answer::{PageFound, digits, entry, malformed, name};
use crate::scripts::{Call, Script};

/// A translated transaction.
#[derive(Debug)]
pub(crate) struct Plan {
    txn: Txn,
    operation: u64,
    /// Guards, and then operations.
    steps: Vec<Step>,
    guards: usize,
    /// The server has refused a call with this transaction, perhaps because of another one in it.
    was_refused: AtomicBool,
}

/// What the server decided about one transaction.
#[derive(Debug)]
pub(crate) enum Decided {
    Done(Done),
    /// These guards were not satisfied.
    Refused(Vec<Key>),
    /// Nothing was done: the session is in this other epoch.
    Fenced(u64),
    /// Nothing was done: grants are held back.
    Held,
    /// Nothing was done: the transaction was decided in an earlier generation.
    Outdated,
    /// Nothing was done: the session is over.
    Over,
}

/// A transaction that was applied.
#[derive(Debug)]
pub(crate) struct Done {
    /// The revision of the transaction.
    pub(crate) revision: u64,
    /// What the server has chosen.
    pub(crate) taken: Chosen,
    /// The pages that were read back, and their revision; `None` if they cannot be parsed.
    pub(crate) reads: Option<(u64, Vec<PageFound>)>,
}

/// A guard, or an operation with the guard that it implies.
#[derive(Debug)]
pub(crate) struct Step {
    key: Key,
    /// The stored key. `place` is the length of its place.
    pub(crate) name: Vec<u8>,
    place: usize,
    condition: Condition,
    change: Change,
    stamp: Option<Stamp>,
    told: Notice,
}

/// With more changes in one collection, its watchers only learn that there were many, and read it.
const TOLD_MAX: usize = 16;

/// How the script notifies watchers of a change.
#[derive(Clone, Copy, Debug)]
enum Notice {
    ByItself = 0,
    /// The first of many changes in its collection: watchers learn only that there were many.
    AsMany = 16,
    /// A further one of those many changes.
    Not = 32,
}

/// The condition of a step, by its code in the script.
#[derive(Clone, Copy, Debug)]
enum Condition {
    Absent = 0,
    Present = 1,
    Held = 2,
    Unchanged = 3,
}

/// Whether the fast path can serve a transaction: see `plain.lua`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Shape {
    Unusual = 0,
    /// Creates an entry that vanishes with the session, and reads the beginning of its collection.
    Create = 1,
    /// Deletes an entry.
    Delete = 2,
}

/// The change of a step, by its code in the script.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Change {
    None = 0,
    Keep = 1,
    Own = 2,
    Update = 3,
    Delete = 4,
}

impl Plan {
    /// Plans `txn`, as the operation with this number.
    ///
    /// # Errors
    /// `Unsupported` for a part that this release does not know.
    pub(crate) fn new(txn: Txn, operation: u64) -> Result<Self, Error> {
        let of_take = txn.choice().map(take_guards).unwrap_or_default();
        let guards = txn.guards().iter().chain(&of_take);
        let operations = txn.operations().iter().map(Step::of_operation);
        let mut steps =
            guards.map(Step::of_guard).chain(operations).collect::<Option<Vec<_>>>().ok_or_else(|| {
                Error::new(ErrorKind::Unsupported, "commit")
                    .because("the transaction has a part that this release of the backend does not know")
            })?;
        if txn.operations().len() > TOLD_MAX {
            let mut counts: BTreeMap<&Collection, usize> = BTreeMap::new();
            txn.operations().iter().for_each(|one| *counts.entry(one.key().collection()).or_default() += 1);
            counts.retain(|_, count| *count > TOLD_MAX);
            let mut crowds: BTreeMap<&Collection, Notice> =
                counts.into_keys().map(|collection| (collection, Notice::AsMany)).collect();
            for step in steps.iter_mut().filter(|step| step.is_change()) {
                if let Some(told) = crowds.get_mut(step.key.collection()) {
                    step.told = std::mem::replace(told, Notice::Not);
                }
            }
        }
        let guards = txn.guards().len() + of_take.len();
        Ok(Self { txn, operation, steps, guards, was_refused: AtomicBool::new(false) })
    }

    pub(crate) fn txn(&self) -> &Txn {
        &self.txn
    }

    /// Whether a copy that is done twice, or later, would do harm.
    pub(crate) fn changes_something(&self) -> bool {
        !self.txn.operations().is_empty() || self.txn.choice().is_some()
    }

    /// Whether it has to be alone in its call. A take reads the store, where the writes of others
    /// in the call are still missing. A server without memory refuses a whole call if any part adds
    /// data, so a refused transaction is retried alone.
    pub(crate) fn is_apart(&self) -> bool {
        self.txn.choice().is_some() || self.was_refused.load(Ordering::Relaxed)
    }

    /// Notes that the server has refused its call.
    pub(crate) fn refused(&self) {
        self.was_refused.store(true, Ordering::Relaxed);
    }

    /// The script that commits it.
    pub(crate) fn script(&self) -> Script {
        if self.txn.choice().is_some() { Script::Take } else { Script::Commit }
    }

    /// Its guards, and then its operations.
    pub(crate) fn steps(&self) -> &[Step] {
        &self.steps
    }

    fn shape(&self) -> Shape {
        let [step] = &self.steps[..] else { return Shape::Unusual };
        let is_beginning = |read: &ReadBack| {
            let order = matches!(read.page.order(), Order::Newest { up_to: None } | Order::Oldest);
            order && read.collection == *step.key.collection()
        };
        match (step.change, self.txn.reads()) {
            (Change::Own, [read]) if is_beginning(read) => Shape::Create,
            (Change::Delete, []) => Shape::Delete,
            _ => Shape::Unusual,
        }
    }

    /// Adds it to a call. `field` returns which argument holds the key of a step.
    pub(crate) fn add_to(&self, call: &mut Call, op_slot: u32, mut field: impl FnMut(&Step) -> usize) {
        let operations = self.txn.operations().len();
        let reads = self.txn.reads().len();
        let values = self.txn.operations().iter().filter_map(value).count();
        let mut line = Vec::with_capacity(46 + 38 * self.steps.len());
        push_digits(&mut line, u64::from(op_slot), 4);
        push_digits(&mut line, self.operation, 16);
        [self.guards, operations, reads, values + 4 * reads]
            .into_iter()
            .for_each(|count| line.extend(short(count)));
        line.push(u8::from(self.txn.is_granting()));
        push_digits(&mut line, self.txn.history().unwrap_or(0), 16);
        line.push(self.shape() as u8);
        self.steps.iter().for_each(|step| step.write(&mut line, field(step)));
        call.add(line);
        self.txn.operations().iter().filter_map(value).for_each(|value| call.add(value));
        for read in self.txn.reads() {
            page_arguments(call, &read.collection, &read.page, None);
        }
        if let Some(choice) = self.txn.choice() {
            add_take(call, choice);
        }
    }

    /// The keys of guards, each once.
    pub(crate) fn keys(&self, indices: impl Iterator<Item = usize>) -> Vec<Key> {
        let mut keys: Vec<Key> = Vec::new();
        for index in indices {
            let key = self.steps.get(index).map(|step| &step.key);
            keys.extend(key.filter(|key| !keys.contains(key)).cloned());
        }
        keys
    }

    /// The revision at which it was applied, if `mark` names its operation.
    pub(crate) fn applied_at(&self, mark: Option<(u64, u64)>) -> Option<u64> {
        mark.filter(|(operation, _)| *operation == self.operation).map(|(_, revision)| revision)
    }

    pub(crate) fn reads(&self) -> &[ReadBack] {
        self.txn.reads()
    }

    /// The new stamp for each operation and then for each of `taken`, after a commit at `revision`.
    pub(crate) fn stamps(&self, taken: &[Operation], revision: u64) -> Vec<Option<Stamp>> {
        let revision = Revision::new(revision);
        let new = |key: &Key, created| Some(Stamp::new(key.clone(), created, revision, bytes::Bytes::new()));
        let stamps = self.txn.operations().iter().chain(taken).map(|operation| match operation {
            Operation::Create { key, .. } => new(key, revision),
            Operation::Update { stamp, .. } => new(stamp.key(), stamp.created()),
            _ => None,
        });
        stamps.collect()
    }
}

impl Done {
    /// Takes the read-backs, as listings of `lineage`.
    pub(crate) fn listings(&mut self, lineage: Lineage) -> Option<Vec<Listing>> {
        let (revision, pages) = self.reads.take()?;
        let revision = Revision::new(revision);
        let pages = pages.into_iter();
        let read = pages.map(|page| Listing::new(page.entries, page.has_more, revision, lineage));
        let items = std::mem::take(&mut self.taken.items);
        Some(read.chain(Chosen::listing(items, revision, lineage)).collect())
    }
}

impl Step {
    fn of_guard(guard: &Guard) -> Option<Self> {
        Some(match guard {
            Guard::Absent(key) => Self::new(key, Condition::Absent, Change::None),
            Guard::Present(key) => Self::new(key, Condition::Present, Change::None),
            Guard::Unchanged(stamp) => Self::stamped(stamp, Condition::Unchanged, Change::None),
            Guard::Held(stamp) => Self::stamped(stamp, Condition::Held, Change::None),
            _ => return None,
        })
    }

    fn of_operation(operation: &Operation) -> Option<Self> {
        Some(match operation {
            Operation::Create { key, owned: true, .. } => Self::new(key, Condition::Absent, Change::Own),
            Operation::Create { key, .. } => Self::new(key, Condition::Absent, Change::Keep),
            Operation::Update { stamp, .. } => Self::stamped(stamp, Condition::Unchanged, Change::Update),
            Operation::Delete { stamp } => Self::stamped(stamp, Condition::Held, Change::Delete),
            _ => return None,
        })
    }

    fn new(key: &Key, condition: Condition, change: Change) -> Self {
        let mut name = keys::place(key.collection());
        let key = key.clone();
        let place = name.len();
        name.extend_from_slice(key.name().as_str().as_bytes());
        Self { key, name, place, condition, change, stamp: None, told: Notice::ByItself }
    }

    fn stamped(stamp: &Stamp, condition: Condition, change: Change) -> Self {
        Self { stamp: Some(stamp.clone()), ..Self::new(stamp.key(), condition, change) }
    }

    /// Whether it changes its key.
    pub(crate) fn is_change(&self) -> bool {
        self.change != Change::None
    }

    /// Appends the step in the format that `commit.lua` describes.
    fn write(&self, line: &mut Vec<u8>, field: usize) {
        let revisions = self.stamp.as_ref().map(|stamp| (stamp.created(), stamp.modified()));
        let (created, modified) =
            revisions.map_or((0, 0), |(created, modified)| (created.as_u64(), modified.as_u64()));
        line.extend([self.condition as u8, self.change as u8 + self.told as u8]);
        [field, self.place].into_iter().for_each(|number| line.extend(short(number)));
        push_digits(line, created, 16);
        push_digits(line, modified, 16);
    }
}

/// A count or an index in two bytes. The limits of a transaction keep it in range.
fn short(number: usize) -> [u8; 2] {
    u16::try_from(number).unwrap_or(u16::MAX).to_be_bytes()
}

/// What an operation writes.
fn value(operation: &Operation) -> Option<&bytes::Bytes> {
    match operation {
        Operation::Create { value, .. } | Operation::Update { value, .. } => Some(value),
        _ => None,
    }
}

/// The guards of a take: the worker's tally and entry have to be unchanged.
fn take_guards(take: &Take) -> Vec<Guard> {
    let Wanted { entry, announcement, tally, tally_stamp, .. } = take.wanted();
    let tally = tally_stamp.map_or(Guard::Absent(tally), Guard::Unchanged);
    std::iter::once(tally).chain(announcement.map(|_| Guard::Unchanged(entry))).collect()
}

/// Adds what the worker wants, as the last arguments of a call.
fn add_take(call: &mut Call, take: &Take) {
    let wanted = take.wanted();
    let place = |of: &Collection| keys::place(of).len().to_string();
    let record = take.record();
    let entry = wanted.entry.key();
    for collection in [&wanted.ready, &wanted.later, &wanted.items] {
        call.add(keys::place(collection));
    }
    call.add(keys::entry(record));
    call.add(place(record.collection()));
    call.add(keys::entry(entry));
    call.add(place(entry.collection()));
    call.add(wanted.announcement.unwrap_or_default());
    call.add(keys::entry(&wanted.tally));
    call.add(place(wanted.tally.collection()));
    call.add(wanted.counts.map(|count| count.to_string()).join(" "));
    for limit in [wanted.items_max, wanted.operations_max, wanted.bytes_max] {
        call.add(limit.to_string());
    }
    call.add(wanted.now.to_string());
    call.add(wanted.items_max.max(Wanted::LATER_LISTS).to_string());
    for flag in [wanted.is_sorted, wanted.takes_suspect, wanted.is_tally_changed] {
        call.add(u8::from(flag).to_string());
    }
}

/// What a take did.
#[derive(Clone, Debug, Default)]
pub(crate) struct Chosen {
    pub(crate) operations: Vec<Operation>,
    /// The items that were taken, as they are stored.
    pub(crate) items: Vec<Entry>,
}

impl Chosen {
    /// The read-back of the taken `items` at `revision`.
    pub(crate) fn listing(items: Vec<Entry>, revision: Revision, lineage: Lineage) -> Option<Listing> {
        (!items.is_empty()).then(|| Listing::new(items, false, revision, lineage))
    }
}

/// Parses what a take did: the items that its record names, and then each operation.
pub(crate) fn parse_taken(chosen: &[Value], take: &Take) -> Result<Chosen, Failure> {
    let Some((items, operations)) = chosen.split_first() else { return Ok(Chosen::default()) };
    let wanted = take.wanted();
    // The script numbers the collections in this order.
    let collections = [
        &wanted.ready,
        &wanted.later,
        take.record().collection(),
        wanted.tally.collection(),
        wanted.entry.key().collection(),
    ];
    let operations =
        operations.chunks(4).map(|parts| operation(parts, &collections)).collect::<Option<Vec<_>>>();
    let taken = operations.and_then(|operations| {
        let items = items_in(items, &named(&operations, take))?;
        Some(Chosen { operations, items })
    });
    taken.ok_or_else(|| malformed("it does not say what was taken"))
}

/// The keys of the items that the take's record names. The record is among `operations`.
pub(crate) fn named(operations: &[Operation], take: &Take) -> Vec<Key> {
    let record = operations.iter().find_map(|operation| match operation {
        Operation::Create { key, value, .. } if key == take.record() => Some(take.named(value)),
        _ => None,
    });
    record.unwrap_or_default()
}

/// The entries at `keys`; missing ones are left out.
fn items_in(entries: &Value, keys: &[Key]) -> Option<Vec<Entry>> {
    let Value::Array(entries) = entries else { return None };
    let read = |(key, stored): (&Key, &Value)| match stored {
        Value::BulkString(stored) => {
            Some(entry(key.collection(), key.name().clone(), &stored.clone().into()))
        }
        _ => None,
    };
    (keys.len() == entries.len())
        .then(|| keys.iter().zip(entries).filter_map(read).collect::<Result<_, _>>().ok())?
}

/// Parses an operation: its collection, its key, the previous entry, and the new value.
fn operation(parts: &[Value], collections: &[&Collection]) -> Option<Operation> {
    let [Value::BulkString(number), Value::BulkString(key), before, value] = parts else { return None };
    let collection = collections.get(usize::try_from(digits(number).ok()?).ok()?)?;
    let name = name(key.get(keys::place_bytes(key)?..)?).ok()?;
    let before = match before {
        Value::BulkString(before) => {
            Some(entry(collection, name.clone(), &before.clone().into()).ok()?.stamp().clone())
        }
        _ => None,
    };
    Some(match (before, value) {
        (Some(stamp), Value::BulkString(value)) => Operation::Update { stamp, value: value.clone().into() },
        (Some(stamp), _) => Operation::Delete { stamp },
        (None, Value::BulkString(value)) => created_at(collection.key(name), value.clone().into()),
        (None, _) => return None,
    })
}

pub(crate) fn created_at(key: Key, value: bytes::Bytes) -> Operation {
    Operation::Create { key, value, owned: false, naming: Naming::Unique }
}

#[cfg(test)]
mod tests {
    use super::Plan;
    use bytes::Bytes;
    use ha_core::spi::{Collection, Key, Name, Naming, Revision, Stamp, Txn};

    fn key(name: &str) -> Key {
        Collection::parse(&["c"]).unwrap().key(Name::parse(name).unwrap())
    }

    #[test]
    fn a_conflict_names_each_key_once_also_of_guards_that_an_operation_implies() {
        let stamp = Stamp::new(key("b"), Revision::new(3), Revision::new(4), Bytes::new());
        let txn = Txn::new().present(key("a")).held(stamp.clone()).delete(stamp).create(key("c"), "");
        let plan = Plan::new(txn, 1).unwrap();
        assert_eq!(plan.keys([0, 1, 2, 3].into_iter()), [key("a"), key("b"), key("c")]);
    }

    #[test]
    fn only_its_own_operation_in_the_slot_shows_that_it_was_done() {
        let plan = Plan::new(Txn::new().create(key("a"), "v"), 7).unwrap();
        assert_eq!(plan.applied_at(Some((7, 30))), Some(30));
        assert_eq!(plan.applied_at(Some((6, 30))), None);
        assert_eq!(plan.applied_at(None), None);
    }

    #[test]
    fn stamps_are_as_the_script_writes_them() {
        let old = Stamp::new(key("u"), Revision::new(3), Revision::new(4), Bytes::new());
        let gone = Stamp::new(key("d"), Revision::new(3), Revision::new(4), Bytes::new());
        let txn = Txn::new().create_owned(key("a"), "", Naming::Unique).update(old, "v").delete(gone);
        let plan = Plan::new(txn, 1).unwrap();
        let numbers = |stamp: &Option<Stamp>| {
            stamp.as_ref().map(|stamp| (stamp.created().as_u64(), stamp.modified().as_u64()))
        };
        let stamps: Vec<_> = plan.stamps(&[], 9).iter().map(numbers).collect();
        assert_eq!(stamps, [Some((9, 9)), Some((3, 9)), None]);
    }
}
