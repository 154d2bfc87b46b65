//! A transaction with what the server needs to know of it.

use std::collections::BTreeSet;

use bytes::Bytes;
use ha_core::backend::{Places, WorkSetPart, take_guards};
use ha_core::spi::{Collection, Operation, Txn};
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
        let steps = steps_of(places, &txn, take.as_ref()).ok_or_else(unknown_part)?;
        let scans: Option<Vec<_>> = txn.reads().iter().map(|read| Scan::of(places, read)).collect();
        let scans = scans.ok_or_else(unknown_part)?;
        let read = collections_read(&txn, take.as_ref());
        let read_of_work_sets = read.iter().copied().filter(|it| WorkSetPart::is_any(it));
        let work_sets = recipes_of(places, read_of_work_sets.chain(collections_added_to(&txn)));
        let recipes = recipes_of(places, steps.iter().map(|step| step.key.collection()).chain(read));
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

/// The guards of `txn` and of its take, then its operations. `None` if one of them is unknown.
fn steps_of(places: &Places, txn: &Txn, take: Option<&TakeRequest>) -> Option<Vec<Step>> {
    let of_take = txn.choice().zip(take).map(|(choice, take)| take_guards(choice, &take.wanted));
    let of_take = of_take.unwrap_or_default();
    let guards = txn.guards().iter().chain(&of_take).map(|guard| Step::of_guard(places, guard));
    let operations = txn.operations().iter().map(|operation| Step::of_operation(places, operation));
    guards.chain(operations).collect()
}

fn unknown_part() -> Error {
    Error::new(ErrorKind::Unsupported, "commit")
        .because("this release of the backend does not know a part of the transaction; upgrade it")
}

/// The collections that `txn` lists, or from which it takes.
fn collections_read<'a>(txn: &'a Txn, take: Option<&'a TakeRequest>) -> BTreeSet<&'a Collection> {
    let listed = txn.reads().iter().map(|read| &read.collection);
    listed.chain(take.map(|take| &take.wanted.ready)).collect()
}

/// The collections of work-sets in which `txn` may add items.
fn collections_added_to(txn: &Txn) -> impl Iterator<Item = &Collection> {
    let adds = |operation: &&Operation| {
        let collection = operation.key().collection();
        WorkSetPart::Tails.is(collection)
            || (WorkSetPart::Items.is(collection) && matches!(operation, Operation::Create { .. }))
    };
    txn.operations().iter().filter(adds).map(|operation| operation.key().collection())
}

/// The places of the recipes to which `collections` belong.
fn recipes_of<'a>(places: &Places, collections: impl Iterator<Item = &'a Collection>) -> BTreeSet<Vec<u8>> {
    let distinct: BTreeSet<_> = collections.collect();
    distinct.into_iter().map(|collection| recipe(places, collection)).collect()
}

/// Cuts a batch into the parts that each share one call.
pub(crate) fn calls<T>(batch: &[T], request: fn(&T) -> &Request) -> Vec<&[T]> {
    let mut calls = Vec::new();
    let mut first = 0;
    let mut weight = 0;
    for (at, part) in batch.iter().enumerate() {
        weight += request(part).weight();
        if weight >= WEIGHT_MAX || at + 1 == batch.len() {
            calls.push(&batch[first..=at]);
            first = at + 1;
            weight = 0;
        }
    }
    calls
}

/// The elements of one set of each of the `requests`, each once.
pub(crate) fn distinct(requests: &[&Request], set: fn(&Request) -> &BTreeSet<Vec<u8>>) -> Vec<Vec<u8>> {
    let all: BTreeSet<_> = requests.iter().flat_map(|request| set(request)).collect();
    all.into_iter().cloned().collect()
}
