//! A transaction with what the server needs to know of it.

use std::collections::BTreeSet;

use bytes::Bytes;
use ha_core::backend::{Places, WorkSetPart, take_guards};
use ha_core::spi::{Operation, Txn};
use ha_core::{Error, ErrorKind};

use crate::keys::recipe;
use crate::page::Scan;
use crate::step::Step;
use crate::take::TakeRequest;

/// A call is closed at this [weight](Request::weight). That bounds how long it holds its locks, and
/// how many those are.
pub(crate) const WEIGHT_MAX: usize = 256;

#[derive(Debug)]
pub(crate) struct Request {
    pub(crate) txn: Txn,
    /// The number of its receipt, if it may write.
    pub(crate) receipt: Option<i64>,
    pub(crate) steps: Vec<Step>,
    pub(crate) scans: Vec<Scan>,
    pub(crate) take: Option<TakeRequest>,
    pub(crate) recipes: BTreeSet<Vec<u8>>,
    /// The work-sets that it reads, or to which it may add.
    pub(crate) work_sets: BTreeSet<Vec<u8>>,
}

impl Request {
    /// Translates `txn`, as one that has no receipt.
    pub(crate) fn new(places: &Places, txn: Txn) -> Result<Self, Error> {
        let take = txn.choice().map(|take| TakeRequest::new(places, take));
        let of_take = txn.choice().zip(take.as_ref()).map(|(take, it)| take_guards(take, &it.wanted));
        let of_take = of_take.unwrap_or_default();
        let guards = txn.guards().iter().chain(&of_take).map(|guard| Step::of_guard(places, guard));
        let operations = txn.operations().iter().map(|operation| Step::of_operation(places, operation));
        let steps: Option<Vec<_>> = guards.chain(operations).collect();
        let scans: Option<Vec<_>> = txn.reads().iter().map(|read| Scan::of(places, read)).collect();
        let (Some(steps), Some(scans)) = (steps, scans) else {
            return Err(Error::new(ErrorKind::Unsupported, "commit")
                .because("this release of the backend does not know a part of the transaction; upgrade it"));
        };
        let read = txn.reads().iter().map(|read| &read.collection);
        let read: BTreeSet<_> = read.chain(take.iter().map(|take| &take.wanted.ready)).collect();
        let adds = |operation: &&Operation| {
            let collection = operation.key().collection();
            WorkSetPart::Tails.is(collection)
                || (WorkSetPart::Items.is(collection) && matches!(operation, Operation::Create { .. }))
        };
        let added = txn.operations().iter().filter(adds).map(|operation| operation.key().collection());
        let work_sets = read.iter().copied().filter(|it| WorkSetPart::is_any(it)).chain(added);
        let work_sets = BTreeSet::from_iter(work_sets).into_iter().map(|it| recipe(places, it)).collect();
        let all: BTreeSet<_> = steps.iter().map(|step| step.key.collection()).chain(read).collect();
        let recipes = all.into_iter().map(|collection| recipe(places, collection)).collect();
        Ok(Self { txn, receipt: None, steps, scans, take, recipes, work_sets })
    }

    pub(crate) fn may_write(&self) -> bool {
        !self.txn.operations().is_empty() || self.take.is_some()
    }

    /// A rough measure of how long the server works on it. A step of a lock weighs 1.
    fn weight(&self) -> usize {
        let steps = self.steps.iter().map(|step| 1 + step.value.as_ref().map_or(0, Bytes::len) / 4_096);
        let scans = self.txn.reads().iter().map(|read| 1 + read.page.limit() / 16);
        let take = self.take.iter().map(|take| take.wanted.items_max / 2);
        1 + steps.chain(scans).chain(take).sum::<usize>()
    }
}

/// Cuts a batch into the parts that each share one call.
pub(crate) fn calls<T>(batch: &[T], request: fn(&T) -> &Request) -> Vec<&[T]> {
    let (mut calls, mut first, mut weight) = (Vec::new(), 0, 0);
    for (at, part) in batch.iter().enumerate() {
        weight += request(part).weight();
        if weight >= WEIGHT_MAX || at + 1 == batch.len() {
            calls.push(&batch[first..=at]);
            (first, weight) = (at + 1, 0);
        }
    }
    calls
}

/// The elements of one set of each of the `requests`, each once.
pub(crate) fn distinct(requests: &[&Request], set: fn(&Request) -> &BTreeSet<Vec<u8>>) -> Vec<Vec<u8>> {
    let all: BTreeSet<_> = requests.iter().flat_map(|request| set(request)).collect();
    all.into_iter().cloned().collect()
}
