//! What the changes of items in one transaction mean for the queues of their keys.

use std::collections::BTreeMap;

use bytes::Bytes;

use crate::defects::{Bug, planted};
use crate::names::Name;
use crate::spi::{Entry, Listing, Naming, Operation, Page, Stamp, Txn};
use crate::work_set::collections::Collections;
use crate::work_set::queues::{InQueue, Notice, PAGE, Parked, Place, Queues, Tail, Turn};

/// The tails that a part has read before it adds items, by key. A key without a queue has `None`.
///
/// A write requires the tails that it extends to be as they are here. So one that is outdated or
/// unknown only causes a conflict.
#[derive(Debug, Default)]
pub(crate) struct Tails(BTreeMap<Name, Option<Entry>>);

impl Tails {
    /// Adds a read of the tail of each of `keys` to `txn`.
    pub(crate) fn read<'a>(
        txn: Txn,
        collections: &Collections,
        keys: impl IntoIterator<Item = &'a Name>,
    ) -> Txn {
        let Some(queues) = collections.queues() else { return txn };
        keys.into_iter().fold(txn, |txn, key| txn.read_back(queues.tails.clone(), Page::only(key.clone())))
    }

    /// Takes the answers to [`read`](Self::read) from the end of `reads`.
    pub(crate) fn learn(&mut self, keys: Vec<Name>, reads: &mut Vec<Listing>) {
        let tails = reads.split_off(reads.len().saturating_sub(keys.len()));
        self.0.extend(keys.into_iter().zip(tails.into_iter().map(|tail| tail.into_entries().pop())));
    }

    pub(crate) fn knows(&self, key: &Name) -> bool {
        self.0.contains_key(key)
    }
}

#[derive(Debug, Default)]
pub(crate) struct QueueWrites {
    known: Tails,
    /// The tails that have grown, each with the entry that it replaces.
    tails: BTreeMap<Name, (Option<Stamp>, Tail)>,
    /// The pages that have filled up, with their keys.
    pages: Vec<(Name, Tail)>,
    /// Each with the name of its entry.
    parked: Vec<(Name, Parked)>,
    notices: Vec<Notice>,
    /// The sum of their weights.
    weight: usize,
    bytes: usize,
}

impl QueueWrites {
    pub(crate) fn after(known: Tails) -> Self {
        Self { known, ..Self::default() }
    }

    pub(crate) fn knows(&self, key: &Name) -> bool {
        self.known.knows(key)
    }

    /// The number of operations.
    pub(crate) fn steps(&self) -> usize {
        self.tails.len() + self.pages.len() + self.parked.len() + usize::from(!self.notices.is_empty())
    }

    /// The size of the tails that are written again.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// A measure for the size of the new list of notices.
    pub(crate) fn weight(&self) -> usize {
        self.weight
    }

    pub(crate) fn has_parked(&self) -> bool {
        !self.parked.is_empty()
    }

    /// Puts `id` at the end of the queue of `key`, and returns its place.
    pub(crate) fn append(&mut self, key: &Name, id: &Name) -> InQueue {
        let (_, tail) = self.tails.entry(key.clone()).or_insert_with(|| {
            let entry = self.known.0.get(key).and_then(Option::as_ref);
            self.bytes += entry.map_or(0, |entry| entry.value().len());
            let tail = entry.and_then(|entry| Tail::decode(entry.value())).unwrap_or_default();
            (entry.map(|entry| entry.stamp().clone()), tail)
        });
        let position = tail.end();
        let had_room = std::mem::take(&mut tail.has_room);
        tail.ids.push(id.clone());
        if tail.end().is_multiple_of(PAGE) {
            let next = Tail::empty(tail.end());
            self.pages.push((key.clone(), std::mem::replace(tail, next)));
        }
        if had_room && !planted(Bug::RoomUnnoticed) {
            self.file(Notice::Review(key.clone()));
        }
        let is_first = position == 0 || (planted(Bug::QueueJumped) && position == 2);
        let place = if is_first { Place::FIRST } else { Place::Waiting(position) };
        InQueue { key: key.clone(), place }
    }

    /// Lets the next item of the key have the turn.
    pub(crate) fn pass(&mut self, turn: Turn) {
        self.file(Notice::Ended(turn));
    }

    pub(crate) fn file(&mut self, notice: Notice) {
        self.weight += notice.weight();
        self.notices.push(notice);
    }

    /// Keeps the turn for the dead letter `id`.
    pub(crate) fn block(&mut self, turn: Turn, id: &Name) {
        if planted(Bug::DeadLetterPassesTurn) {
            return self.pass(turn);
        }
        self.parked.push((id.clone(), Parked { turn, id: id.clone(), list: None, at: None }));
    }

    /// Keeps the turn until the claim that has taken `id` from `list` is given up.
    pub(crate) fn interrupt(&mut self, queue: &InQueue, id: &Name, list: &Name, now: u64) {
        let Some(turn) = queue.next_turn() else { return };
        if planted(Bug::CancellationPassesTurn) {
            return self.pass(turn);
        }
        let parked = Parked { turn, id: id.clone(), list: Some(list.clone()), at: Some(now) };
        self.parked.push((queue.interrupted_name(), parked));
    }

    /// Adds the operations to `txn`, except for the list of the notices, which it returns.
    pub(crate) fn finish(self, txn: &mut Txn, queues: &Queues) -> Vec<Notice> {
        let create =
            |key, value: Bytes| Operation::Create { key, value, owned: false, naming: Naming::Reusable };
        for (key, (stamp, tail)) in self.tails {
            txn.push(match stamp {
                Some(stamp) => Operation::Update { stamp, value: tail.encode() },
                None => create(queues.tails.key(key), tail.encode()),
            });
        }
        for (key, page) in self.pages {
            txn.push(create(queues.page(&key, page.start), page.encode()));
        }
        for (name, parked) in self.parked {
            let collection = if parked.list.is_some() { &queues.interrupted } else { &queues.blocked };
            txn.push(create(collection.key(name), parked.encode()));
        }
        self.notices
    }
}
