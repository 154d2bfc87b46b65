//! A batch of transactions, as `hatk_commit_v2` takes it.

use ha_core::Error;
use ha_core::backend::{Places, take_guards};
use ha_core::spi::{Collection, Guard, Key, Operation, Stamp, Txn};

use crate::call::{Call, Data, Row, bigint};
use crate::page::Pages;
use crate::take::{Taken, Takes};

/// The most transactions of a call. Each is a bit of a `bigint`.
pub(crate) const PARTS_MAX: usize = 62;

/// The kinds of steps. Each operation has the condition that its name implies.
#[derive(Clone, Copy)]
pub(crate) enum Kind {
    Absent = 0,
    Present = 1,
    Unchanged = 2,
    Held = 3,
    Create = 4,
    CreateOwned = 5,
    Update = 6,
    Delete = 7,
}

/// The arguments of a call, and what its answer refers to.
#[derive(Debug)]
pub(crate) struct Batch<'a> {
    /// The transaction and the key of each step.
    steps: Vec<(usize, Key)>,
    rows: Vec<[i64; 9]>,
    takes: Takes,
    pub(crate) pages: Pages,
    data: Data<'a>,
    granting: u64,
    putting: u64,
    deleting: u64,
}

impl<'a> Batch<'a> {
    pub(crate) fn new(places: &'a Places, txns: impl IntoIterator<Item = &'a Txn>) -> Self {
        let mut batch = Self {
            steps: Vec::new(),
            rows: Vec::new(),
            takes: Takes::default(),
            pages: Pages::default(),
            data: Data::new(places),
            granting: 0,
            putting: 0,
            deleting: 0,
        };
        for (part, txn) in txns.into_iter().enumerate() {
            batch.granting |= u64::from(txn.is_granting()) << part;
            let steps = txn.guards().iter().map(of_guard).chain(txn.operations().iter().map(of_operation));
            steps.for_each(|step| batch.add(part, &step));
            if let Some(take) = txn.choice() {
                let wanted = take.wanted();
                take_guards(take, &wanted).iter().for_each(|guard| batch.add(part, &of_guard(guard)));
                batch.takes.add(&mut batch.data, part, take, &wanted);
            }
            for read in txn.reads() {
                batch.pages.add(&mut batch.data, &read.collection, &read.page);
            }
        }
        batch
    }

    /// Adds the arguments that follow the number of the call.
    pub(crate) fn complete(&self, call: Call) -> Call {
        let call = call.number(self.granting).number(self.putting).number(self.deleting);
        let deletions = Vec::from_iter(self.rows.iter().filter(|row| row[5] == Kind::Delete as i64).copied());
        self.pages.complete(call.rows(&self.rows).rows(&deletions).bytes(self.takes.as_bytes()), &self.data)
    }

    /// Reads what the takes have done from the last columns of the answer.
    pub(crate) fn taken(&self, row: &mut Row) -> Result<Vec<Taken>, Error> {
        self.takes.read(row, self.data.as_bytes().len())
    }

    /// The keys of `part` among the `failed` steps, which count from 1.
    pub(crate) fn conflicts(&self, part: usize, failed: &[usize]) -> Vec<Key> {
        let steps = failed.iter().filter_map(|step| self.steps.get(step.checked_sub(1)?));
        let mut keys: Vec<Key> = steps.filter(|(of, _)| *of == part).map(|(_, key)| key.clone()).collect();
        keys.sort();
        keys.dedup();
        keys
    }

    fn add(&mut self, part: usize, step: &Step<'_>) {
        match step.kind {
            Kind::Create | Kind::CreateOwned | Kind::Update => self.putting |= 1 << part,
            Kind::Delete => self.deleting |= 1 << part,
            Kind::Absent | Kind::Present | Kind::Unchanged | Kind::Held => {}
        }
        let [place_at, place_bytes, name_at, name_bytes] =
            self.data.add_key(step.key.collection(), step.key.name());
        let [_, value_bytes] = self.data.add(step.value);
        let [created, modified] =
            step.stamp.map_or([0, 0], |it| [it.created(), it.modified()].map(|at| bigint(at.as_u64())));
        let kind = step.kind as i64;
        self.rows.push([
            place_at,
            place_bytes,
            name_at,
            name_bytes,
            value_bytes,
            kind,
            bigint(part),
            created,
            modified,
        ]);
        self.steps.push((part, step.key.clone()));
    }
}

struct Step<'a> {
    kind: Kind,
    key: &'a Key,
    stamp: Option<&'a Stamp>,
    value: &'a [u8],
}

fn of_guard(guard: &Guard) -> Step<'_> {
    let (kind, stamp) = match guard {
        Guard::Absent(_) => (Kind::Absent, None),
        Guard::Present(_) => (Kind::Present, None),
        Guard::Unchanged(stamp) => (Kind::Unchanged, Some(stamp)),
        Guard::Held(stamp) => (Kind::Held, Some(stamp)),
        _ => unreachable!("the contract of this release has no other guard"),
    };
    Step { kind, key: guard.key(), stamp, value: &[] }
}

fn of_operation(operation: &Operation) -> Step<'_> {
    let key = operation.key();
    match operation {
        Operation::Create { value, owned, .. } => {
            Step { kind: if *owned { Kind::CreateOwned } else { Kind::Create }, key, stamp: None, value }
        }
        Operation::Update { stamp, value } => Step { kind: Kind::Update, key, stamp: Some(stamp), value },
        Operation::Delete { stamp } => Step { kind: Kind::Delete, key, stamp: Some(stamp), value: &[] },
        _ => unreachable!("the contract of this release has no other operation"),
    }
}

/// The collections that `txn` reads, compares or changes.
pub(crate) fn collections(txn: &Txn) -> Vec<Collection> {
    let tally = txn.choice().map(|take| take.wanted().tally);
    let keys = txn.guards().iter().map(Guard::key).chain(txn.operations().iter().map(Operation::key));
    let reads = txn.reads().iter().map(|read| &read.collection);
    let of_take = txn
        .choice()
        .into_iter()
        .flat_map(|take| take.reads_from().iter().chain([take.record().collection()]));
    let keys = keys.chain(&tally);
    let mut collections: Vec<_> = keys.map(Key::collection).chain(reads).chain(of_take).collect();
    collections.dedup();
    collections.into_iter().cloned().collect()
}

/// About how many bytes `txn` adds to a call.
pub(crate) fn weight(txn: &Txn) -> usize {
    let values: usize = txn.operations().iter().map(|operation| of_operation(operation).value.len()).sum();
    let of_take = if txn.choice().is_some() { 8 } else { 0 };
    2 * values + 512 * (txn.guards().len() + txn.operations().len() + txn.reads().len() + of_take)
}
