//! Builds the transactions of a work-set.
//!
//! A part tells a [`Draft`] only how items change. The draft adds what follows from that: the new
//! lists, the dead letters, the worker's tally, and the time of its next delayed item. So no part
//! can write an open item without its list, or change a state without counting it.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;

use super::successors::Successors;
use super::workers::{Me, OwnWrites};
use crate::defects::{Bug, planted};
use crate::engine::Context;
use crate::names::Name;
use crate::spi::{Capabilities, Committed, Key, Listing, Naming, Operation, Page, Stamp, Txn};
use crate::work_set::lists::{
    Bundle, List, Terms, claims_name, done_name, due_name, ready_name, suspects_name,
};
use crate::work_set::options::Retention;
use crate::work_set::record::{Counted, Keys, Letter, Record, Stage, Tally, Worker};

/// How much fits into one request.
#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    /// The operations and guards on items and lists.
    pub(super) steps: usize,
    /// The items that a request reads or writes, and that a list names.
    pub(super) items: usize,
    /// The items that a prefetching claim takes, and that a request settles.
    pub(super) batch: usize,
    /// The bytes of all payloads.
    pub(super) bytes: usize,
}

impl Limits {
    /// The operations that are kept for the worker's own entries, a claim list and the ledger.
    const RESERVE: usize = 4;
    /// The lists that a claim or a completion changes: one ends, and one begins.
    const LISTS: usize = 2;
    /// A claim list with this many of the longest ids still fits into a value.
    const LARGE_BATCH: usize = 200;

    pub(super) fn of(capabilities: &Capabilities) -> Self {
        let steps = capabilities.operations_max.saturating_sub(Self::RESERVE).max(1);
        // The items of one addition fit into one claim and into one completion, with no remainder.
        let items = steps.saturating_sub(Self::LISTS).clamp(1, 100);
        let batch = if steps >= Self::LARGE_BATCH + 2 * Self::LISTS { Self::LARGE_BATCH } else { items };
        // Half a megabyte is well below the limits of the servers.
        Self { steps, items, batch, bytes: 512 * 1024 }
    }

    /// How many new items fit beside one completed item, if each needs a list of its own.
    pub(super) fn successors(self) -> usize {
        self.steps.saturating_sub(1 + Self::LISTS) / 2
    }
}

/// The time and the counter from which a draft makes the names of its lists.
#[derive(Clone, Copy, Debug)]
pub(super) struct Moment<'a> {
    /// In milliseconds since 1970.
    pub(super) now: u64,
    pub(super) numbers: &'a AtomicU64,
}

impl<'a> From<&'a Context<'_>> for Moment<'a> {
    fn from(context: &'a Context<'_>) -> Self {
        Self { now: millis(context.wall), numbers: context.numbers }
    }
}

/// Where an item that is not delayed stands among the items of its priority.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Position {
    /// Behind all others.
    Last,
    /// Behind all others, in a list of suspects.
    Suspect,
    /// As if it had been added at this time.
    Since(u64),
}

impl Position {
    /// The position of an item that is given back untouched. A suspect stays one.
    pub(super) fn after_release(record: &Record) -> Self {
        if record.is_suspect() { Self::Suspect } else { Self::Last }
    }
}

/// The open items that share a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Group {
    /// When they can be claimed; 0 for at once.
    due: u64,
    priority: i8,
    position: Position,
}

impl Group {
    /// Returns `None` unless the item is open.
    fn of<P>(record: &Record<P>, position: Position) -> Option<Self> {
        let Stage::Open { due } = record.stage else { return None };
        Some(Self { due, priority: record.priority, position })
    }
}

/// A transaction that is being built. A method that takes a stamp requires the entry to be
/// unchanged.
pub(super) struct Draft<'a> {
    keys: &'a Keys,
    me: &'a Me,
    limits: Limits,
    moment: Moment<'a>,
    txn: Txn,
    steps: usize,
    bytes: usize,
    /// The change of the tally.
    change: Tally,
    /// The next value of the worker entry.
    worker: Worker,
    /// The new lists of open items, with their names.
    lists: BTreeMap<Group, (Name, List)>,
    /// The new list of done items.
    done: List,
    /// The longest retention among those items.
    retention: Option<Retention>,
}

impl<'a> Draft<'a> {
    pub(super) fn new(keys: &'a Keys, me: &'a Me, limits: Limits, moment: Moment<'a>) -> Self {
        Self {
            keys,
            me,
            limits,
            moment,
            txn: Txn::new(),
            steps: 0,
            bytes: 0,
            change: Tally::default(),
            worker: me.record,
            lists: BTreeMap::new(),
            done: List::default(),
            retention: None,
        }
    }

    /// Allocates room for the operations of `items` items.
    pub(super) fn reserve(&mut self, items: usize) {
        self.txn.reserve(items + Limits::RESERVE);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.steps == 0
    }

    pub(super) fn steps_left(&self) -> usize {
        self.limits.steps.saturating_sub(self.steps)
    }

    /// Whether the write of `record` leaves room for `more` steps. The first write always fits.
    pub(super) fn fits(&self, record: &Record<impl AsRef<[u8]>>, position: Position, more: usize) -> bool {
        let listed = Group::of(record, position).and_then(|group| self.lists.get(&group));
        let list = match &record.stage {
            Stage::Open { .. } => usize::from(listed.is_none()),
            Stage::Done { .. } => usize::from(self.done.ids.is_empty()),
            Stage::Dead { .. } => 1,
        };
        let has_room = self.done.ids.len() < self.limits.batch
            && listed.is_none_or(|(_, list)| list.ids.len() < self.limits.items);
        let steps = self.steps + 1 + list + more;
        let bytes = self.bytes + record.size();
        self.is_empty() || (has_room && steps <= self.limits.steps && bytes <= self.limits.bytes)
    }

    /// Whether a completion with `result` and its successors leave room for `more` steps. The first
    /// write always fits.
    pub(super) fn fits_with(&self, result: &Record<&[u8]>, successors: &Successors, more: usize) -> bool {
        let longest = self.lists.values().map(|(_, list)| list.ids.len()).max().unwrap_or(0);
        let has_room = longest + successors.len() <= self.limits.items
            && self.bytes + result.size() + successors.bytes() <= self.limits.bytes;
        self.is_empty() || (has_room && self.fits(result, Position::Last, more + 2 * successors.len()))
    }

    // Items ---------------------------------------------------------------------------------------

    pub(super) fn create_item(&mut self, id: &Name, record: &Record) {
        let list = self.file(id, record, Position::Last, None);
        let (key, value) = (self.keys.items.key(id.clone()), record.encode(list.as_ref()));
        self.txn.push(Operation::Create { key, value, owned: false, naming: Naming::Reusable });
    }

    /// Changes an item that counts as `from`.
    pub(super) fn update_item(
        &mut self,
        stamp: Stamp,
        from: Counted,
        record: &Record<impl AsRef<[u8]> + Clone>,
        position: Position,
    ) {
        let list = self.file(stamp.key().name(), record, position, Some(from));
        self.txn.push(Operation::Update { stamp, value: record.encode(list.as_ref()) });
    }

    /// Deletes an item that counts as `from`.
    pub(super) fn delete_item(&mut self, stamp: &Stamp, from: Counted) {
        self.change.step(1, Some(from), None);
        self.delete(stamp);
    }

    /// Requires an item to be as it was read, or absent if `stamp` is `None`.
    ///
    /// An id may leave a list only under this guard. A rollback after the read can restore an item
    /// that belongs to the list.
    pub(super) fn skip_item(&mut self, id: &Name, stamp: Option<&Stamp>) {
        let key = self.keys.items.key(id.clone());
        self.edit(|txn| match stamp {
            Some(stamp) => txn.unchanged(stamp.clone()),
            None => txn.absent(key),
        });
        self.steps += 1;
    }

    // Lists and other entries ---------------------------------------------------------------------

    /// Keeps the list of done items for at least `retention`.
    pub(super) fn keep_done_for(&mut self, retention: Retention) {
        self.retention = Some(self.retention.map_or(retention, |other| other.or_longer(retention)));
    }

    /// Deletes an entry that no tally counts. Returns the index of the operation.
    pub(super) fn delete(&mut self, stamp: &Stamp) -> usize {
        self.edit(|txn| txn.unchanged(stamp.clone()).delete(stamp.clone()));
        self.steps += 1;
        self.txn.operations().len() - 1
    }

    /// Replaces a list by `rest`, or deletes it if there is none. Returns the index of the
    /// operation.
    pub(super) fn shorten(&mut self, stamp: &Stamp, rest: Option<Bytes>) -> usize {
        let Some(rest) = rest else { return self.delete(stamp) };
        self.edit(|txn| txn.update(stamp.clone(), rest));
        self.steps += 1;
        self.txn.operations().len() - 1
    }

    /// Creates a claim list. Returns its name and the index of the operation.
    pub(super) fn claim(&mut self, bundle: &Bundle, terms: Terms) -> (Name, usize) {
        let name = claims_name(&self.me.name, self.number(), terms);
        let key = self.keys.claims.key(name.clone());
        self.edit(|txn| {
            txn.held(self.me.stamp.clone()).granting().create_persistent(key, bundle.encode(), Naming::Unique)
        });
        self.steps += 1;
        self.change.step(bundle.len(), Some(Counted::Ready), Some(Counted::Claimed));
        self.worker.claims = true;
        (name, self.txn.operations().len() - 1)
    }

    /// Requires an entry to exist. It may have changed.
    pub(super) fn require_held(&mut self, stamp: &Stamp) {
        self.edit(|txn| txn.held(stamp.clone()));
        self.steps += 1;
    }

    pub(super) fn require_unchanged(&mut self, stamp: Stamp) {
        self.edit(|txn| txn.unchanged(stamp));
    }

    pub(super) fn require_absent(&mut self, key: Key) {
        self.edit(|txn| txn.absent(key));
    }

    /// Writes an entry that no tally counts. It must be as `stamp` shows it, or absent.
    pub(super) fn put(&mut self, key: &Key, stamp: Option<&Stamp>, value: Bytes) {
        self.edit(|txn| match stamp {
            Some(stamp) => txn.update(stamp.clone(), value),
            None => txn.create(key.clone(), value),
        });
        self.steps += 1;
    }

    /// Adds counts to the own tally, such as those of a dead worker.
    pub(super) fn inherit(&mut self, tally: Tally) {
        self.change.add(tally);
    }

    /// Takes out the change of the tally so far, for a [take](super::take) in the same transaction
    /// to write.
    pub(super) fn hand_over_tally(&mut self) -> Tally {
        std::mem::take(&mut self.change)
    }

    /// Adds the new lists and the writes to the worker's own entries.
    pub(super) fn finish(mut self) -> (Txn, OwnWrites) {
        for (Group { due, .. }, (name, list)) in std::mem::take(&mut self.lists) {
            self.announce(due);
            if planted(Bug::PutOffUnlisted) && due != 0 {
                continue;
            }
            let key = self.keys.lists(due).key(name);
            self.edit(|txn| txn.create_persistent(key, list.encode(), Naming::Unique));
        }
        if !self.done.ids.is_empty() {
            let name =
                done_name(self.moment.now, self.retention.unwrap_or_default(), &self.me.name, self.number());
            let (key, value) = (self.keys.done.key(name), self.done.encode());
            self.edit(|txn| txn.create_persistent(key, value, Naming::Unique));
        }
        let mut writes = OwnWrites::default();
        if self.change != Tally::default() {
            let mut tally = self.me.tally;
            tally.add(self.change);
            writes.tally = Some((self.txn.operations().len(), tally));
            let key = self.keys.tallies.key(self.me.name.clone());
            self.edit(|txn| match &self.me.tally_stamp {
                Some(stamp) => txn.update(stamp.clone(), tally.encode()),
                None => txn.create_persistent(key, tally.encode(), Naming::Unique),
            });
        }
        if self.worker != self.me.record {
            writes.worker = Some((self.txn.operations().len(), self.worker));
            let (stamp, value) = (self.me.stamp.clone(), self.worker.encode());
            self.edit(|txn| txn.update(stamp, value));
        }
        (self.txn, writes)
    }

    /// Writes the time of a delayed item into the worker entry, which makes waiting workers read
    /// `later`. They read it anyway at an earlier time that was announced and has not yet come.
    fn announce(&mut self, due: u64) {
        let announced = self.worker.due;
        if due != 0 && (due < announced || announced <= self.moment.now) {
            self.worker.due = due;
        }
    }

    /// Counts an item, and files it under its new state. Returns its list if it is open.
    fn file(
        &mut self,
        id: &Name,
        record: &Record<impl AsRef<[u8]>>,
        position: Position,
        from: Option<Counted>,
    ) -> Option<Name> {
        let length = record.payload.as_ref().len();
        self.steps += 1;
        self.bytes += record.size();
        self.change.step(1, from, Some(record.stage.counted()));
        match &record.stage {
            Stage::Open { .. } => {
                let group = Group::of(record, position)?;
                if !self.lists.contains_key(&group) {
                    self.steps += 1;
                    self.lists.insert(group, (self.list_name(group), List::default()));
                }
                let (name, list) = self.lists.get_mut(&group)?;
                list.bytes += length as u64;
                list.ids.push(id.clone());
                return Some(name.clone());
            }
            Stage::Done { .. } => {
                if self.done.ids.is_empty() {
                    self.steps += 1;
                    self.done.ids.reserve(self.limits.items);
                }
                self.done.ids.push(id.clone());
            }
            Stage::Dead { at } => {
                let (key, value) = (self.keys.dead.key(id.clone()), Letter::encode(*at, &record.reason));
                self.edit(|txn| txn.create_persistent(key, value, Naming::Reusable));
                self.steps += 1;
            }
        }
        None
    }

    /// Names the new list of a group. The time in the name is the age of its items.
    fn list_name(&self, Group { due, priority, position }: Group) -> Name {
        let (number, me, now) = (self.number(), &self.me.name, self.moment.now);
        match (due, position) {
            (0, Position::Last) => ready_name(priority, now, me, number),
            (0, Position::Suspect) => suspects_name(&ready_name(priority, now, me, number)),
            (0, Position::Since(since)) => ready_name(priority, since, me, number),
            // A start time in the past gives no lead over items that were added earlier.
            (due, _) => due_name(due.max(now), priority, me, number),
        }
    }

    fn edit(&mut self, change: impl FnOnce(Txn) -> Txn) {
        self.txn = change(std::mem::take(&mut self.txn));
    }

    fn number(&self) -> u64 {
        self.moment.numbers.fetch_add(1, Ordering::Relaxed)
    }
}

/// Items as they were read, by id.
pub(super) type Items = BTreeMap<Name, (Stamp, Record)>;

/// Adds a read of each of these items to `txn`.
pub(super) fn read_items<'a>(txn: Txn, keys: &Keys, ids: impl IntoIterator<Item = &'a Name>) -> Txn {
    ids.into_iter().fold(txn, |txn, id| txn.read_back(keys.items.clone(), Page::only(id.clone())))
}

/// Adds a read of the work-set's settings to `txn`.
pub(super) fn read_settings(txn: Txn, keys: &Keys) -> Txn {
    txn.read_back(keys.settings.collection().clone(), Page::only(keys.settings.name().clone()))
}

/// The items that [`read_items`] has found. `committed` must have no other reads.
pub(super) fn found_items(committed: Committed) -> Items {
    let entries = committed.reads.into_iter().flat_map(Listing::into_entries);
    entries.map(|entry| (entry.key().name().clone(), (entry.stamp().clone(), Record::read(&entry)))).collect()
}

/// A span in milliseconds, the unit of all stored times.
pub(super) fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}
