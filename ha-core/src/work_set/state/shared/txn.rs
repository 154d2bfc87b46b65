//! Builds the transactions of a work-set.
//!
//! A part tells a [`Draft`] only how items change. The draft adds what follows from that: the new
//! lists, the dead letters, the queues of keys, the worker's tally, and the time of its next delayed
//! item. So no part can write an open item without its list, or change a state without counting it.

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
use crate::work_set::collections::Collections;
use crate::work_set::lists::{
    Bundle, List, Part, Terms, claims_name, done_name, due_name, kept_name, ready_name, survivors_name,
    suspects_name, turns_name,
};
use crate::work_set::options::Retention;
use crate::work_set::queues::{InQueue, Notice, Place, Turn};
use crate::work_set::record::{Counted, Letter, Record, Stage, Tally, Worker};
use crate::work_set::state::keyed::writes::{QueueWrites, Tails};

/// How much fits into one request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// The operations and guards on items and lists.
    pub(crate) steps: usize,
    /// The items that a request reads or writes, and that a list names.
    pub(crate) items: usize,
    /// The items that a prefetching claim takes, and that a request settles.
    pub(crate) batch: usize,
    /// The bytes of all payloads.
    pub(crate) bytes: usize,
    /// The bytes of one value.
    pub(crate) value_bytes: usize,
}

impl Limits {
    /// The operations that are kept for the worker's own entries, a claim list and the ledger.
    const RESERVE: usize = 4;
    /// The lists that a claim or a completion changes: one ends, and one begins.
    const LISTS: usize = 2;
    /// A claim list with this many of the longest ids still fits into a value.
    const LARGE_BATCH: usize = 200;

    pub(crate) fn of(capabilities: &Capabilities) -> Self {
        let steps = capabilities.operations_max.saturating_sub(Self::RESERVE).max(1);
        // The items of one addition fit into one claim and into one completion, with no remainder.
        let items = steps.saturating_sub(Self::LISTS).clamp(1, 100);
        let batch = if steps >= Self::LARGE_BATCH + 2 * Self::LISTS { Self::LARGE_BATCH } else { items };
        // Half a megabyte is well below the limits of the servers.
        Self {
            steps,
            items,
            batch,
            bytes: 512 * 1024,
            value_bytes: capabilities.value_bytes_max.min(Capabilities::VALUE_BYTES),
        }
    }

    /// How many new items fit beside one completed item, if each needs a list of its own.
    pub(crate) fn successors(self) -> usize {
        self.steps.saturating_sub(1 + Self::LISTS) / 2
    }
}

/// The time and the counter from which a draft makes the names of its lists.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Moment<'a> {
    /// In milliseconds since 1970.
    pub(crate) now: u64,
    pub(crate) numbers: &'a AtomicU64,
}

impl<'a> From<&'a Context<'_>> for Moment<'a> {
    fn from(context: &'a Context<'_>) -> Self {
        Self { now: millis(context.wall), numbers: context.numbers }
    }
}

/// Where an item that is not delayed stands among the items of its priority.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Position {
    /// Behind all others.
    Last,
    /// Behind all others, in a list of suspects.
    Suspect,
    /// As if it had been added at this time.
    Since(u64),
    /// The same, in a list of survivors.
    Survivor(u64),
}

impl Position {
    /// The position of an item that is given back untouched, with the age `since`. A suspect and a
    /// survivor stay what they are.
    pub(crate) fn after_release(record: &Record, since: u64) -> Self {
        if record.is_suspect() {
            Self::Suspect
        } else if record.is_survivor() {
            Self::Survivor(since)
        } else {
            Self::Since(since)
        }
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
pub(crate) struct Draft<'a> {
    collections: &'a Collections,
    me: &'a Me,
    pub(crate) limits: Limits,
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
    /// The items that this process claims again, with the largest `max_abandons` among them.
    kept: Option<(Part, u32)>,
    queues: QueueWrites,
    creates_items: bool,
}

impl<'a> Draft<'a> {
    pub(crate) fn new(collections: &'a Collections, me: &'a Me, limits: Limits, moment: Moment<'a>) -> Self {
        Self {
            collections,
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
            kept: None,
            queues: QueueWrites::default(),
            creates_items: false,
        }
    }

    /// Lets the draft add items to the queues whose tails were read.
    pub(crate) fn knowing(self, tails: Tails) -> Self {
        Self { queues: QueueWrites::after(tails), ..self }
    }

    /// Whether the item has no key, or the tail of its key was read.
    pub(crate) fn can_add(&self, record: &Record) -> bool {
        record.key().is_none_or(|key| self.queues.knows(key))
    }

    /// Allocates room for the operations of `items` items.
    pub(crate) fn reserve(&mut self, items: usize) {
        self.txn.reserve(items + Limits::RESERVE);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.steps == 0
    }

    pub(crate) fn steps_left(&self) -> usize {
        self.limits.steps.saturating_sub(self.steps + self.queues.steps())
    }

    /// Whether the write of `record` leaves room for `more` steps. The first write always fits.
    pub(crate) fn fits(&self, record: &Record<impl AsRef<[u8]>>, position: Position, more: usize) -> bool {
        let listed = Group::of(record, position).and_then(|group| self.lists.get(&group));
        let list = match &record.stage {
            Stage::Open { .. } => usize::from(listed.is_none()),
            Stage::Done { .. } => usize::from(self.done.ids.is_empty()),
            Stage::Dead { .. } => 1,
        };
        let has_room = self.done.ids.len() < self.limits.batch
            && self.queues.weight() <= Limits::LARGE_BATCH
            && self.kept.as_ref().is_none_or(|(part, _)| part.ids.len() < self.limits.items)
            && listed.is_none_or(|(_, list)| list.ids.len() < self.limits.items);
        // An item with a key may write a tail and a page, or move its turn.
        let steps = 1 + list + 2 * usize::from(record.queue.is_some()) + more;
        let bytes = self.bytes + self.queues.bytes() + record.size();
        self.is_empty() || (has_room && steps <= self.steps_left() && bytes <= self.limits.bytes)
    }

    /// Whether a completion with `result` and its successors leave room for `more` steps. The first
    /// write always fits.
    pub(crate) fn fits_with(&self, result: &Record<&[u8]>, successors: &Successors, more: usize) -> bool {
        let longest = self.lists.values().map(|(_, list)| list.ids.len()).max().unwrap_or(0);
        let has_room = longest + successors.len() <= self.limits.items
            && self.bytes + result.size() + successors.bytes() <= self.limits.bytes;
        self.is_empty() || (has_room && self.fits(result, Position::Last, more + 2 * successors.weight()))
    }

    // Items ---------------------------------------------------------------------------------------

    pub(crate) fn create_item(&mut self, id: &Name, record: &Record) {
        let key = self.collections.items.key(id.clone());
        let value = self.encode(id, record, Position::Last, None);
        self.txn.push(Operation::Create { key, value, owned: false, naming: Naming::Reusable });
        self.creates_items = true;
    }

    /// Changes an item that counts as `from`.
    pub(crate) fn update_item(
        &mut self,
        stamp: Stamp,
        from: Counted,
        record: &Record<impl AsRef<[u8]> + Clone>,
        position: Position,
    ) {
        let value = self.encode(stamp.key().name(), record, position, Some(from));
        self.txn.push(Operation::Update { stamp, value });
    }

    /// Ends the claim of an item, and claims it again as a [kept](super::super::finish) one. Sets the list in
    /// `record`, and returns the index of the operation.
    pub(crate) fn keep_item(&mut self, stamp: Stamp, record: &mut Record, max_abandons: u32) -> usize {
        let (mut part, before) = self.kept.take().unwrap_or_else(|| {
            self.steps += 1;
            let list = kept_name(&ready_name(0, self.moment.now, &self.me.name, self.number()));
            (Part { list, ids: Vec::new() }, 0)
        });
        part.ids.push(stamp.key().name().clone());
        record.stage = Stage::Open { due: 0 };
        record.list = Some(part.list.clone());
        self.kept = Some((part, max_abandons.max(before)));
        self.steps += 1;
        self.bytes += record.size();
        self.txn.push(Operation::Update { stamp, value: record.encode(record.list.as_ref()) });
        self.txn.operations().len() - 1
    }

    /// Deletes an item that counts as `from`.
    pub(crate) fn delete_item(&mut self, stamp: &Stamp, from: Counted) {
        self.change.step(1, Some(from), None);
        self.delete(stamp);
    }

    /// Requires an item to be as it was read, or absent if `stamp` is `None`.
    ///
    /// An id may leave a list only under this guard. A rollback after the read can restore an item
    /// that belongs to the list.
    pub(crate) fn skip_item(&mut self, id: &Name, stamp: Option<&Stamp>) {
        let key = self.collections.items.key(id.clone());
        self.edit(|txn| match stamp {
            Some(stamp) => txn.unchanged(stamp.clone()),
            None => txn.absent(key),
        });
        self.steps += 1;
    }

    /// Takes the item `id` out of its queue, other than by its completion. `claimed_from` is its list,
    /// if it is claimed.
    pub(crate) fn leave_queue(&mut self, id: &Name, queue: &InQueue, claimed_from: Option<&Name>) {
        match (queue.next_turn(), claimed_from) {
            (_, Some(list)) => self.queues.interrupt(queue, id, list, self.moment.now),
            (Some(turn), None) => self.queues.pass(turn),
            (None, None) => {}
        }
    }

    /// Adds a notice to the new list of turns.
    pub(crate) fn notify(&mut self, notice: Notice) {
        self.queues.file(notice);
    }

    // Lists and other entries ---------------------------------------------------------------------

    /// Keeps the list of done items for at least `retention`.
    pub(crate) fn keep_done_for(&mut self, retention: Retention) {
        self.retention = Some(self.retention.map_or(retention, |other| other.or_longer(retention)));
    }

    /// Deletes an entry that no tally counts. Returns the index of the operation.
    pub(crate) fn delete(&mut self, stamp: &Stamp) -> usize {
        self.edit(|txn| txn.unchanged(stamp.clone()).delete(stamp.clone()));
        self.steps += 1;
        self.txn.operations().len() - 1
    }

    /// Deletes an entry even if it has changed. Only a planted defect does that.
    pub(crate) fn delete_in_any_state(&mut self, stamp: &Stamp) {
        self.edit(|txn| txn.delete(stamp.clone()));
        self.steps += 1;
    }

    /// Replaces a list by `rest`, or deletes it if there is none. Returns the index of the
    /// operation.
    pub(crate) fn shorten(&mut self, stamp: &Stamp, rest: Option<Bytes>) -> usize {
        let Some(rest) = rest else { return self.delete(stamp) };
        self.edit(|txn| txn.update(stamp.clone(), rest));
        self.steps += 1;
        self.txn.operations().len() - 1
    }

    /// Creates a claim list. Returns its name and the index of the operation.
    pub(crate) fn claim(&mut self, bundle: &Bundle, terms: Terms) -> (Name, usize) {
        let name = claims_name(&self.me.name, self.number(), terms);
        self.steps += 1;
        self.change.step(bundle.len(), Some(Counted::Ready), Some(Counted::Claimed));
        (name.clone(), self.create_claim_list(name, bundle))
    }

    fn create_claim_list(&mut self, name: Name, bundle: &Bundle) -> usize {
        let key = self.collections.claims.key(name);
        self.edit(|txn| {
            txn.held(self.me.stamp.clone()).granting().create_persistent(key, bundle.encode(), Naming::Unique)
        });
        self.worker.claims = true;
        self.txn.operations().len() - 1
    }

    /// Requires an entry to exist. It may have changed.
    pub(crate) fn require_held(&mut self, stamp: &Stamp) {
        self.edit(|txn| txn.held(stamp.clone()));
        self.steps += 1;
    }

    pub(crate) fn require_unchanged(&mut self, stamp: Stamp) {
        self.edit(|txn| txn.unchanged(stamp));
        self.steps += 1;
    }

    pub(crate) fn require_absent(&mut self, key: Key) {
        self.edit(|txn| txn.absent(key));
        self.steps += 1;
    }

    /// Writes an entry that no tally counts. It must be as `stamp` shows it, or absent.
    pub(crate) fn put(&mut self, key: &Key, stamp: Option<&Stamp>, value: Bytes) {
        self.edit(|txn| match stamp {
            Some(stamp) => txn.update(stamp.clone(), value),
            None => txn.create(key.clone(), value),
        });
        self.steps += 1;
    }

    /// Adds counts to the own tally, such as those of a dead worker.
    pub(crate) fn inherit(&mut self, tally: Tally) {
        self.change.add(tally);
    }

    /// Takes out the change of the tally so far, for a [take](super::super::claim::take) in the same transaction
    /// to write.
    pub(crate) fn hand_over_tally(&mut self) -> Tally {
        std::mem::take(&mut self.change)
    }

    /// Adds the new lists and the writes to the worker's own entries.
    pub(crate) fn finish(mut self) -> (Txn, OwnWrites) {
        for (Group { due, .. }, (name, list)) in std::mem::take(&mut self.lists) {
            self.announce(due);
            if planted(Bug::PutOffUnlisted) && due != 0 {
                continue;
            }
            let key = self.collections.lists(due).key(name);
            self.edit(|txn| txn.create_persistent(key, list.encode(), Naming::Unique));
        }
        if !self.done.ids.is_empty() {
            let name =
                done_name(self.moment.now, self.retention.unwrap_or_default(), &self.me.name, self.number());
            let key = self.collections.done.key(name);
            let value = self.done.encode();
            self.edit(|txn| txn.create_persistent(key, value, Naming::Unique));
        }
        let mut writes = OwnWrites { kept: self.finish_kept(), ..OwnWrites::default() };
        self.finish_queues(&mut writes);
        if self.creates_items && self.me.tally_stamp.is_none() {
            // Keys may have been enabled since this process joined. Once it has a tally, the write of
            // that fails instead: `enable_keys` changes all tallies, and a deletion removes them.
            match &self.me.settings {
                Some(settings) => self.require_unchanged(settings.clone()),
                None => self.require_absent(self.collections.settings.clone()),
            }
        }
        if self.change != Tally::default() {
            let mut tally = self.me.tally;
            tally.add(self.change);
            writes.tally = Some((self.txn.operations().len(), tally));
            let key = self.collections.tallies.key(self.me.name.clone());
            self.edit(|txn| match &self.me.tally_stamp {
                Some(stamp) => txn.update(stamp.clone(), tally.encode()),
                None => txn.create_persistent(key, tally.encode(), Naming::Unique),
            });
        }
        if self.worker != self.me.record {
            writes.worker = Some((self.txn.operations().len(), self.worker));
            let stamp = self.me.stamp.clone();
            let value = self.worker.encode();
            self.edit(|txn| txn.update(stamp, value));
        }
        (self.txn, writes)
    }

    fn finish_kept(&mut self) -> Option<usize> {
        let (part, max_abandons) = self.kept.take()?;
        let terms = Terms { max_abandons, is_prefetched: !planted(Bug::KeptItemCharged), ..Terms::default() };
        let name = kept_name(&claims_name(&self.me.name, self.number(), terms));
        Some(self.create_claim_list(name, &Bundle::of(vec![part])))
    }

    fn finish_queues(&mut self, writes: &mut OwnWrites) {
        let Some(queues) = self.collections.queues() else { return };
        writes.has_parked = self.queues.has_parked();
        let turns = std::mem::take(&mut self.queues).finish(&mut self.txn, queues);
        if !turns.is_empty() {
            let key = queues.turns.key(turns_name(&self.me.name, self.number()));
            let value = Notice::encode_all(&turns);
            writes.turns = Some((self.txn.operations().len(), turns));
            self.edit(|txn| txn.create_persistent(key, value, Naming::Unique));
        }
    }

    /// Writes the time of a delayed item into the worker entry, which makes waiting workers read
    /// `later`. They read it anyway at an earlier time that was announced and has not yet come.
    fn announce(&mut self, due: u64) {
        let announced = self.worker.due;
        if due != 0 && (due < announced || announced <= self.moment.now) {
            self.worker.due = due;
        }
    }

    /// Files an item in its queue and its list, and returns its value.
    fn encode(
        &mut self,
        id: &Name,
        record: &Record<impl AsRef<[u8]> + Clone>,
        position: Position,
        from: Option<Counted>,
    ) -> Bytes {
        let Some(queue) = &record.queue else {
            return record.encode(self.file(id, record, position, from).as_ref());
        };
        let queue = match queue.place {
            Place::New => self.queues.append(&queue.key, id),
            Place::Withdrawn(position) => {
                let turn = Turn { key: queue.key.clone(), position: position.saturating_add(1) };
                self.queues.file(Notice::Withdrawn { turn, id: id.clone() });
                InQueue { key: queue.key.clone(), place: Place::Waiting(position) }
            }
            Place::Waiting(_) | Place::Admitted { .. } => queue.clone(),
        };
        match (queue.next_turn(), &record.stage) {
            (Some(turn), Stage::Done { .. }) => self.queues.pass(turn),
            (Some(turn), Stage::Dead { .. }) => self.queues.block(turn, id),
            (Some(turn), _) if planted(Bug::RetryPassesTurn) && record.failures > 0 => self.queues.pass(turn),
            _ => {}
        }
        let record = Record { queue: Some(queue), ..record.borrowed() };
        record.encode(self.file(id, &record, position, from).as_ref())
    }

    /// Counts an item, and files it under its new state. Returns its list, if it has one.
    fn file(
        &mut self,
        id: &Name,
        record: &Record<impl AsRef<[u8]> + Clone>,
        position: Position,
        from: Option<Counted>,
    ) -> Option<Name> {
        let length = record.payload.as_ref().len();
        self.steps += 1;
        self.bytes += record.size();
        self.change.step(1, from, Some(record.stage.counted()));
        match &record.stage {
            Stage::Open { .. } if record.is_queued() => {}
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
                let key = self.collections.dead.key(id.clone());
                let value = Letter::encode(*at, &record.reason);
                self.edit(|txn| txn.create_persistent(key, value, Naming::Reusable));
                self.steps += 1;
            }
        }
        None
    }

    /// Names the new list of a group. The time in the name is the age of its items.
    fn list_name(&self, Group { due, priority, position }: Group) -> Name {
        let number = self.number();
        let me = &self.me.name;
        let now = self.moment.now;
        match (due, position) {
            (0, Position::Last) => ready_name(priority, now, me, number),
            (0, Position::Suspect) => suspects_name(&ready_name(priority, now, me, number)),
            (0, Position::Since(since)) => ready_name(priority, since, me, number),
            (0, Position::Survivor(since)) => survivors_name(&ready_name(priority, since, me, number)),
            // A start time in the past gives no lead over items that were added earlier.
            (due, _) => due_name(due.max(now), priority, me, number),
        }
    }

    fn edit(&mut self, change: impl FnOnce(Txn) -> Txn) {
        self.txn = change(std::mem::take(&mut self.txn));
    }

    /// A number that this session uses only once.
    pub(crate) fn number(&self) -> u64 {
        self.moment.numbers.fetch_add(1, Ordering::Relaxed)
    }
}

/// Items as they were read, by id.
pub(crate) type Items = BTreeMap<Name, (Stamp, Record)>;

/// Adds a read of each of these items to `txn`.
pub(crate) fn read_items<'a>(
    txn: Txn,
    collections: &Collections,
    ids: impl IntoIterator<Item = &'a Name>,
) -> Txn {
    ids.into_iter().fold(txn, |txn, id| txn.read_back(collections.items.clone(), Page::only(id.clone())))
}

/// Adds a read of the work-set's settings to `txn`.
pub(crate) fn read_settings(txn: Txn, collections: &Collections) -> Txn {
    txn.read_back(collections.settings.collection().clone(), Page::only(collections.settings.name().clone()))
}

/// The items that [`read_items`] has found. `committed` must have no other reads.
pub(crate) fn found_items(committed: Committed) -> Items {
    let entries = committed.reads.into_iter().flat_map(Listing::into_entries);
    entries.map(|entry| (entry.key().name().clone(), (entry.stamp().clone(), Record::read(&entry)))).collect()
}

/// A span in milliseconds, the unit of all stored times.
pub(crate) fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}
