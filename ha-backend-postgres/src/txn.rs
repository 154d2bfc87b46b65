//! A transaction in the form of `ha.commit`, and its outcome.

use std::collections::BTreeSet;

use bytes::Bytes;
use ha_core::spi::{
    Committed, Guard, Key, Lineage, Listing, Operation, Order, ReadBack, Revision, Stamp, Txn,
};
use ha_core::{Error, ErrorKind};

use crate::keys::{Layout, bigint, part_of_work_set};

/// A transaction with what the server needs to know of it.
#[derive(Debug)]
pub(crate) struct Request {
    pub(crate) txn: Txn,
    /// The number of its receipt; 0 if it writes nothing.
    pub(crate) operation: i64,
    pub(crate) steps: Vec<Step>,
    pub(crate) scans: Vec<Scan>,
    pub(crate) recipes: BTreeSet<Vec<u8>>,
    /// The work-sets that it reads.
    pub(crate) work_sets: BTreeSet<Vec<u8>>,
}

/// A guard or an operation. `sql/entries.sql` lists the kinds.
#[derive(Debug)]
pub(crate) struct Step {
    pub(crate) kind: u8,
    pub(crate) key: Key,
    pub(crate) place: Vec<u8>,
    pub(crate) stamp: i64,
    pub(crate) value: Bytes,
}

/// A page to read, as `ha.pages` takes it.
#[derive(Debug)]
pub(crate) struct Scan {
    pub(crate) sort: u8,
    pub(crate) place: Vec<u8>,
    pub(crate) name: Vec<u8>,
    /// The youngest revision of creation to show.
    pub(crate) high: i64,
    /// One more than the page holds, which shows whether more follow.
    pub(crate) limit: i32,
}

impl Request {
    /// Translates `txn`, as one that has no receipt.
    pub(crate) fn new(layout: &Layout, txn: Txn) -> Result<Self, Error> {
        let guards = txn.guards().iter().map(|guard| Step::of_guard(layout, guard));
        let operations = txn.operations().iter().map(|operation| Step::of_operation(layout, operation));
        let steps: Option<Vec<_>> = guards.chain(operations).collect();
        let scans: Option<Vec<_>> = txn.reads().iter().map(|read| Scan::of(layout, read)).collect();
        let (Some(steps), Some(scans)) = (steps, scans) else {
            return Err(Error::new(ErrorKind::Unsupported, "commit")
                .because("this release of the backend does not know a part of the transaction; upgrade it"));
        };
        let read: BTreeSet<_> = txn.reads().iter().map(|read| &read.collection).collect();
        let work_sets = read.iter().filter(|it| part_of_work_set(it).is_some());
        let work_sets = work_sets.map(|collection| layout.recipe(collection)).collect();
        let all: BTreeSet<_> = steps.iter().map(|step| step.key.collection()).chain(read).collect();
        let recipes = all.into_iter().map(|collection| layout.recipe(collection)).collect();
        Ok(Self { txn, operation: 0, steps, scans, recipes, work_sets })
    }

    /// The answer to the transaction if it was applied at `revision`.
    pub(crate) fn committed(&self, revision: Revision, reads: Vec<Listing>, lineage: Lineage) -> Committed {
        let stamp = |key: &Key, created| Some(Stamp::new(key.clone(), created, revision, Bytes::new()));
        let stamps = self.txn.operations().iter().map(|operation| match operation {
            Operation::Create { key, .. } => stamp(key, revision),
            Operation::Update { stamp: before, .. } => stamp(before.key(), before.created()),
            _ => None,
        });
        Committed::new(revision, stamps.collect(), reads, lineage)
    }

    /// A rough measure of how long the server works on it. A step of a lock weighs 1.
    pub(crate) fn weight(&self) -> usize {
        let steps = self.steps.iter().map(|step| 1 + step.value.len() / 4_096);
        let scans = self.txn.reads().iter().map(|read| 1 + read.page.limit() / 16);
        1 + steps.chain(scans).sum::<usize>()
    }
}

impl Step {
    fn new(layout: &Layout, kind: u8, key: &Key, stamp: Revision, value: Bytes) -> Self {
        let place = layout.place(key.collection().segments());
        Self { kind, key: key.clone(), place, stamp: bigint(stamp.as_u64()), value }
    }

    fn of_guard(layout: &Layout, guard: &Guard) -> Option<Self> {
        let (kind, stamp) = match guard {
            Guard::Absent(_) => (b'a', Revision::default()),
            Guard::Present(_) => (b'p', Revision::default()),
            Guard::Held(stamp) => (b'h', stamp.created()),
            Guard::Unchanged(stamp) => (b'u', stamp.modified()),
            _ => return None,
        };
        Some(Self::new(layout, kind, guard.key(), stamp, Bytes::new()))
    }

    fn of_operation(layout: &Layout, operation: &Operation) -> Option<Self> {
        let (kind, stamp, value) = match operation {
            Operation::Create { value, owned: true, .. } => (b'O', Revision::default(), value.clone()),
            Operation::Create { value, owned: false, .. } => (b'C', Revision::default(), value.clone()),
            Operation::Update { stamp, value } => (b'U', stamp.modified(), value.clone()),
            Operation::Delete { stamp } => (b'D', stamp.created(), Bytes::new()),
            _ => return None,
        };
        Some(Self::new(layout, kind, operation.key(), stamp, value))
    }
}

impl Scan {
    fn of(layout: &Layout, read: &ReadBack) -> Option<Self> {
        let (sort, name, up_to) = match read.page.order() {
            Order::Name { after } => (b'n', after.as_ref(), None),
            Order::Only { name } => (b'1', Some(name), None),
            Order::Oldest => (b'o', None, None),
            Order::Newest { up_to } => (b'y', None, *up_to),
            _ => return None,
        };
        Some(Self {
            sort,
            place: layout.place(read.collection.segments()),
            name: name.map(|name| name.as_str().into()).unwrap_or_default(),
            high: up_to.map_or(i64::MAX, |revision| bigint(revision.as_u64())),
            limit: i32::try_from(read.page.limit() + 1).ok()?,
        })
    }
}
