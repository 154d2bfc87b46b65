//! Makes a consistent work-set from items that were read while workers changed them. It does no I/O.
//!
//! The lists, queues and tallies of such a reading would not match its items. So a backup keeps only the
//! items, and derives the rest. The items are those of one revision, the *cut*:
//!
//! 1. The caller reads all items, and then the newest ones. It goes on until it has seen each item that
//!    exists at some revision, and none of them [ended after](ends_after) it. That is the cut. Some of these
//!    versions are outdated.
//! 2. It reads all items again. A version from before the cut replaces the first one.
//!
//! An item that has changed after the cut keeps its first version. A completion replaces the payload, so
//! only that version can run again.
//!
//! # Why the backup keeps its guarantee
//!
//! * **An item is done in the backup if it was done at the cut.** A done item does not change, so the
//!   second reading finds it.
//! * **Its successors are there**, because its completion has created them before the cut. So are the items
//!   that its handler has added, in each work-set with the same cut.
//! * **The earlier items of its key have ended** before the cut, so they do not run again. That holds for a
//!   key with the limit 1.
//!
//! An open item that vanishes between the readings may have ended before the cut or after it. If it stayed
//! in the backup, it could add its successors a second time. So the caller then creates the [`pause`], which
//! keeps done items from being deleted, and begins again.
//!
//! An item that vanishes nevertheless was removed, and has no successors unless it was done before. Without
//! a key, it stays in the backup. With a key, it could then run after a later item that is done. So it is
//! left out, and the caller adds the open items that are newer than the cut.
//!
//! Those were read at different times, and the positions of a key restart whenever its queue has ended. So
//! positions order only the items of one queue: see [`Joined`].

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::collections::Collections;
use super::lists::{List, due_name, has_kept, ready_name};
use super::queues::{InQueue, PAGE, Parked, Place, Tail, Turn};
use super::record::{Letter, Record, Stage, Tally};
use super::settings::{OnDeadLetter, Settings};
use crate::error::Error;
use crate::names::{Collection, Key, Name};
use crate::spi::{Entry, Revision};

/// The worker in the names of the new lists and of the tally. No session has such an id.
const WORKER: &str = "_backup";
/// The most ids in a new list.
const LIST_IDS: usize = 100;

/// The session-owned entry that keeps the cleaners of all work-sets from deleting items that are done after
/// its creation.
pub(crate) fn pause() -> Key {
    Collection::of("_ha", &[&Name::internal("backup")]).key(Name::internal("pause"))
}

/// The entry to pass to [`Rebuilt::new`].
pub(crate) fn settings_of(name: &Name) -> Key {
    Collections::new(name).settings
}

/// Whether `item` existed at `cut`, and has been done since. This version of it cannot run again.
pub(crate) fn ends_after(item: &Entry, cut: Revision) -> bool {
    let has_changed = item.created() <= cut && cut < item.stamp().modified();
    has_changed && matches!(Record::view(item).stage, Stage::Done { .. })
}

/// The items in one collection. The caller keeps their values, and names each by a `V`.
pub(crate) struct Items<V> {
    collections: Collections,
    /// A revision before the first reading.
    start: Revision,
    cut: Revision,
    items: BTreeMap<Name, Item<V>>,
    /// Those that were created after the cut.
    newer: BTreeMap<Name, Item<V>>,
    /// The dead letters that blocked their keys at the start.
    blocked: BTreeSet<Name>,
    /// When the queue began that each key has after the last reading.
    queues_begun: BTreeMap<Name, Revision>,
}

struct Item<V> {
    value: V,
    created: Revision,
    modified: Revision,
    state: State,
    queue: Option<InQueue>,
    /// Where it stands in its list, or among the dead letters.
    rank: u64,
    evidence: Evidence,
}

enum State {
    Open(Open),
    Done,
    Dead { at: u64, letter: Bytes },
}

struct Open {
    due: u64,
    priority: i8,
    list: Option<Name>,
    payload_bytes: usize,
}

/// How the version of an item relates to the cut.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Evidence {
    /// It is from before the cut, and the second reading has not found the item.
    FirstReading,
    /// It is from before the cut, and the item still exists.
    BothReadings,
    /// The item may have joined the end of its key after the cut.
    AfterCut,
}

/// When an open item has joined its key. Items that are equal in this are ordered by their positions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Joined {
    /// Before the cut, in a queue that has ended since.
    BeforeCut,
    /// At this revision, in a queue that has ended since. It is an estimate if the item has joined twice.
    At(Revision),
    /// In the queue that the key has after the last reading.
    LastQueue,
}

/// The value of an entry of the backup.
pub(crate) enum Value<V> {
    Derived(Bytes),
    /// The item as it was read.
    Item(V),
    /// The same, in another list or at another place of its key.
    Refiled {
        item: V,
        filing: Filing,
    },
}

pub(crate) struct Filing {
    list: Option<Name>,
    queue: Option<InQueue>,
}

impl<V> Value<V> {
    /// Returns the bytes. `load` returns those of an item as it was read.
    pub(crate) fn encode(self, load: impl FnOnce(V) -> Result<Bytes, Error>) -> Result<Bytes, Error> {
        match self {
            Self::Derived(value) => Ok(value),
            Self::Item(item) => load(item),
            Self::Refiled { item, filing: Filing { list, queue } } => {
                let value = load(item)?;
                let Some(record) = Record::decode(&value) else { return Ok(value) };
                Ok(Record { queue, ..record }.encode(list.as_ref()))
            }
        }
    }
}

impl<V> Items<V> {
    /// The two places in which the work-set `name` can have items: without keys, and with keys.
    pub(crate) fn of(name: &Name, start: Revision) -> [Self; 2] {
        [false, true].map(|has_keys| Self {
            collections: Collections::of(name, has_keys),
            start,
            cut: start,
            items: BTreeMap::new(),
            newer: BTreeMap::new(),
            blocked: BTreeSet::new(),
            queues_begun: BTreeMap::new(),
        })
    }

    pub(crate) fn collection(&self) -> &Collection {
        &self.collections.items
    }

    /// The collection to pass to [`note_blocked`](Self::note_blocked), before the first reading.
    pub(crate) fn blocked(&self) -> Option<&Collection> {
        self.collections.queues().map(|queues| &queues.blocked)
    }

    pub(crate) fn note_blocked(&mut self, entry: &Entry) {
        self.blocked.insert(entry.key().name().clone());
    }

    /// The collections to pass to [`note_order`](Self::note_order), after the last reading of items.
    pub(crate) fn ordered(&self) -> Vec<Collection> {
        let tails = self.collections.queues().map(|queues| &queues.tails);
        [&self.collections.ready, &self.collections.later, &self.collections.dead]
            .into_iter()
            .chain(tails)
            .cloned()
            .collect()
    }

    /// The lists of done items, which the backup keeps. Read them between the cut and the second reading.
    /// They then name each item that is done, and a list may name too many.
    pub(crate) fn done_lists(&self) -> &Collection {
        &self.collections.done
    }

    /// Notes a version from before the cut. `keep` stores its value.
    pub(crate) fn note_before_cut(
        &mut self,
        entry: &Entry,
        keep: impl FnOnce(&Entry) -> Result<V, Error>,
    ) -> Result<(), Error> {
        let known = self.items.get(entry.key().name());
        if known.is_none_or(|known| known.modified < entry.stamp().modified()) {
            self.put(entry, keep(entry)?, Evidence::FirstReading);
        }
        Ok(())
    }

    /// Sets the items aside that were created after `cut`.
    pub(crate) fn cut_at(&mut self, cut: Revision) {
        self.cut = cut;
        (self.items, self.newer) =
            std::mem::take(&mut self.items).into_iter().partition(|(_, item)| item.created <= cut);
    }

    /// Notes a version of the second reading.
    pub(crate) fn note_again(
        &mut self,
        entry: &Entry,
        keep: impl FnOnce(&Entry) -> Result<V, Error>,
    ) -> Result<(), Error> {
        let Some(known) = self.items.get_mut(entry.key().name()) else { return Ok(()) };
        if known.created != entry.created() {
            return Ok(());
        }
        known.evidence = Evidence::BothReadings;
        let modified = entry.stamp().modified();
        if modified == known.modified {
            return Ok(());
        }
        if modified <= self.cut {
            self.put(entry, keep(entry)?, Evidence::BothReadings);
        } else if known.has_restarted(&Record::view(entry)) {
            self.put(entry, keep(entry)?, Evidence::AfterCut);
        }
        Ok(())
    }

    /// Whether the second reading has missed an item that was open in the first.
    pub(crate) fn has_lost_open(&self) -> bool {
        self.items
            .values()
            .any(|it| it.evidence == Evidence::FirstReading && matches!(it.state, State::Open(_)))
    }

    /// Ends the second reading. Returns whether the caller has to add the items after the cut.
    pub(crate) fn drop_vanished(&mut self) -> bool {
        let mut may_lack_successors = false;
        self.items.retain(|_, item| {
            let has_vanished = item.evidence == Evidence::FirstReading;
            may_lack_successors |= has_vanished && item.queue.is_some();
            !has_vanished || (item.queue.is_none() && !matches!(item.state, State::Done))
        });
        if may_lack_successors {
            let open = std::mem::take(&mut self.newer)
                .into_iter()
                .filter(|(_, it)| !matches!(it.state, State::Done));
            self.items.extend(open.map(|(id, item)| (id, Item { evidence: Evidence::AfterCut, ..item })));
        }
        may_lack_successors
    }

    /// Notes an item that was created after the cut, unless it is done.
    pub(crate) fn note_after_cut(
        &mut self,
        entry: &Entry,
        keep: impl FnOnce(&Entry) -> Result<V, Error>,
    ) -> Result<(), Error> {
        let is_done = matches!(Record::view(entry).stage, Stage::Done { .. });
        if !is_done && !self.items.contains_key(entry.key().name()) {
            self.put(entry, keep(entry)?, Evidence::AfterCut);
        }
        Ok(())
    }

    /// Takes the order of items from a list, a dead letter or the tail of a queue.
    pub(crate) fn note_order(&mut self, entry: &Entry) {
        if self.collections.is_tail(entry.key()) {
            self.queues_begun.insert(entry.key().name().clone(), entry.created());
            return;
        }
        if *entry.key().collection() == self.collections.dead {
            let item = self.items.get_mut(entry.key().name());
            if let Some(item) = item.filter(|item| matches!(item.state, State::Dead { .. })) {
                item.rank = entry.created().as_u64();
            }
            return;
        }
        // An item that is in no list any more was claimed. It keeps the rank 0, and so comes first.
        for (rank, id) in (1..).zip(List::decode(entry.value()).unwrap_or_default().ids) {
            let item = self.items.get_mut(&id);
            if let Some(item) = item.filter(|item| item.list() == Some(entry.key().name())) {
                item.rank = rank;
            }
        }
    }

    fn put(&mut self, entry: &Entry, value: V, evidence: Evidence) {
        let Record { stage, list, queue, priority, reason, payload, .. } = Record::view(entry);
        let modified = entry.stamp().modified();
        let (state, rank) = match stage {
            Stage::Open { due } => {
                (State::Open(Open { due, priority, list, payload_bytes: payload.len() }), 0)
            }
            Stage::Done { .. } => (State::Done, 0),
            Stage::Dead { at } => {
                (State::Dead { at, letter: Letter::encode(at, &reason) }, modified.as_u64())
            }
        };
        let item = Item { value, created: entry.created(), modified, state, queue, rank, evidence };
        self.items.insert(entry.key().name().clone(), item);
    }
}

impl<V> Item<V> {
    fn list(&self) -> Option<&Name> {
        if let State::Open(open) = &self.state { open.list.as_ref() } else { None }
    }

    /// Whether the later version `record` was added anew, or has gone to the end of its key.
    fn has_restarted(&self, record: &Record<&[u8]>) -> bool {
        let position = |queue: &Option<InQueue>| queue.as_ref().map(InQueue::position);
        let has_moved = position(&self.queue) != position(&record.queue);
        !matches!(record.stage, Stage::Done { .. }) && (has_moved || matches!(self.state, State::Done))
    }
}

/// The entries of a work-set in a backup.
pub(crate) struct Rebuilt<V> {
    collections: BTreeMap<Collection, Vec<(Name, Value<V>)>>,
    tallies: Collection,
    tally: Tally,
    blocks_keys: bool,
    /// The age of new lists, in milliseconds since 1970.
    now: u64,
    /// The latest new list for each due time and priority, and how many items it has.
    new_lists: BTreeMap<(u64, i8), (Name, usize)>,
    list_count: u64,
}

impl<V> Rebuilt<V> {
    pub(crate) fn new(name: &Name, settings: Option<&Entry>, now: u64) -> Self {
        let keys = settings.and_then(|entry| Settings::decode(entry).ok()).and_then(|it| it.keys);
        Self {
            collections: BTreeMap::new(),
            tallies: Collections::new(name).tallies,
            tally: Tally::default(),
            blocks_keys: keys != Some(OnDeadLetter::Skip),
            now,
            new_lists: BTreeMap::new(),
            list_count: 0,
        }
    }

    /// Adds an entry that needs no change.
    pub(crate) fn push(&mut self, collection: &Collection, name: Name, value: Bytes) {
        self.push_value(collection, name, Value::Derived(value));
    }

    /// Adds the items, and all that follows from them. No item is claimed.
    pub(crate) fn add(&mut self, items: Items<V>) {
        let mut places = self.add_queues(&items);
        let Items { collections, items, .. } = items;
        let mut lists: BTreeMap<(&Collection, Name), RankedList> = BTreeMap::new();
        let mut letters = Vec::new();
        for (id, item) in items {
            let queue = places.remove(&id);
            let mut list = None;
            let mut is_refiled = queue.is_some();
            match item.state {
                State::Open(open) => {
                    self.tally.ready += 1;
                    list = self.list_of(&open, queue.as_ref());
                    is_refiled |= list != open.list;
                    if let Some(list) = &list {
                        let ranked = lists.entry((collections.lists(open.due), list.clone())).or_default();
                        ranked.bytes += open.payload_bytes as u64;
                        ranked.ids.push((item.rank, id.clone()));
                    }
                }
                State::Done => self.tally.done += 1,
                State::Dead { at, letter } => {
                    self.tally.dead += 1;
                    letters.push(((item.rank, at), id.clone(), letter));
                }
            }
            let value = if is_refiled {
                Value::Refiled { item: item.value, filing: Filing { list, queue } }
            } else {
                Value::Item(item.value)
            };
            self.push_value(&collections.items, id, value);
        }
        for ((collection, name), RankedList { bytes, mut ids }) in lists {
            ids.sort_unstable();
            self.push(
                collection,
                name,
                List { bytes, ids: ids.into_iter().map(|(_, id)| id).collect() }.encode(),
            );
        }
        letters.sort_by_key(|(age, ..)| *age);
        for (_, id, letter) in letters {
            self.push(&collections.dead, id, letter);
        }
    }

    /// Returns the collections in order. None is empty.
    pub(crate) fn finish(mut self) -> BTreeMap<Collection, Vec<(Name, Value<V>)>> {
        if self.tally != Tally::default() {
            self.push(&self.tallies.clone(), Name::internal(WORKER), self.tally.encode());
        }
        self.collections
    }

    /// Adds a new queue for each key. Returns the places of the items in them.
    fn add_queues(&mut self, items: &Items<V>) -> BTreeMap<Name, InQueue> {
        let mut places = BTreeMap::new();
        let Some(queues) = items.collections.queues() else { return places };
        for (key, Queue { blocker, mut open }) in items.queues(self.blocks_keys) {
            open.sort_unstable();
            let blocker = blocker.map(|(_, id)| id);
            if let Some(id) = blocker {
                let turn = Turn { key: key.clone(), position: 1 };
                self.push(
                    &queues.blocked,
                    id.clone(),
                    Parked { turn, id: id.clone(), list: None, at: None }.encode(),
                );
            }
            let mut tail = Tail::default();
            for id in blocker.into_iter().chain(open.into_iter().map(|(_, id)| id)) {
                let place = if tail.end() == 0 { Place::FIRST } else { Place::Waiting(tail.end()) };
                places.insert(id.clone(), InQueue { key: key.clone(), place });
                tail.ids.push(id.clone());
                if tail.end().is_multiple_of(PAGE) {
                    self.push(&queues.pages, queues.page(key, tail.start).name().clone(), tail.encode());
                    tail = Tail::empty(tail.end());
                }
            }
            self.push(&queues.tails, key.clone(), tail.encode());
        }
        places
    }

    /// The list of an open item: its own one if that can exist, and none if it waits for its key.
    fn list_of(&mut self, open: &Open, queue: Option<&InQueue>) -> Option<Name> {
        if queue.is_some_and(|queue| matches!(queue.place, Place::Waiting(_))) {
            return None;
        }
        if let Some(list) = open.list.as_ref().filter(|list| !has_kept(list)) {
            return Some(list.clone());
        }
        let group = (open.due, open.priority);
        if let Some((name, count)) = self.new_lists.get_mut(&group).filter(|(_, count)| *count < LIST_IDS) {
            *count += 1;
            return Some(name.clone());
        }
        self.list_count += 1;
        // An earlier restore may have left lists of this worker.
        let worker = Name::internal(format!("{WORKER}{:x}", self.now));
        let name = match open.due {
            0 => ready_name(open.priority, self.now, &worker, self.list_count),
            due => due_name(due, open.priority, &worker, self.list_count),
        };
        self.new_lists.insert(group, (name.clone(), 1));
        Some(name)
    }

    fn push_value(&mut self, collection: &Collection, name: Name, value: Value<V>) {
        self.collections.entry(collection.clone()).or_default().push((name, value));
    }
}

/// A list whose ids are not in order yet.
#[derive(Default)]
struct RankedList {
    bytes: u64,
    ids: Vec<(u64, Name)>,
}

/// The items of one key that have not ended.
#[derive(Default)]
struct Queue<'a> {
    /// The dead letter that keeps the turn, with the revision of its death.
    blocker: Option<(Revision, &'a Name)>,
    /// Each open item, with its position.
    open: Vec<((Joined, u64), &'a Name)>,
}

impl<V> Items<V> {
    fn queues(&self, blocks_keys: bool) -> BTreeMap<&Name, Queue<'_>> {
        let mut queues: BTreeMap<&Name, Queue<'_>> = BTreeMap::new();
        for (id, item) in &self.items {
            let Some(queue) = &item.queue else { continue };
            match item.state {
                State::Open(_) => {
                    let order = (self.joined(item, &queue.key), queue.position());
                    queues.entry(&queue.key).or_default().open.push((order, id));
                }
                // An older one may be from a time when dead letters were skipped.
                State::Dead { .. }
                    if blocks_keys && (item.modified > self.start || self.blocked.contains(id)) =>
                {
                    let blocker = &mut queues.entry(&queue.key).or_default().blocker;
                    *blocker = (*blocker).max(Some((item.modified, id)));
                }
                State::Dead { .. } | State::Done => {}
            }
        }
        queues
    }

    fn joined(&self, item: &Item<V>, key: &Name) -> Joined {
        // A move can copy a tail after its items, so only a queue that is younger than the cut excludes any.
        if self.queues_begun.get(key).is_some_and(|begun| *begun <= self.cut.max(item.modified)) {
            Joined::LastQueue
        } else if item.evidence != Evidence::AfterCut {
            Joined::BeforeCut
        } else if item.created > self.cut {
            Joined::At(item.created)
        } else {
            Joined::At(item.modified)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spi::Stamp;

    const CUT: u64 = 20;

    fn entry(collection: &Collection, name: &str, revisions: [u64; 2], value: Bytes) -> Entry {
        let [created, modified] = revisions.map(Revision::new);
        let key = collection.key(Name::internal(name));
        Entry::new(Stamp::new(key, created, modified, Bytes::new()), value, None)
    }

    fn open(items: &Items<()>, id: &str, revisions: [u64; 2], position: u64) -> Entry {
        let queue = Some(InQueue { key: Name::internal("k"), place: Place::Waiting(position) });
        let record = Record { queue, ..Record::ready(0, 0, Bytes::new()) };
        entry(items.collection(), id, revisions, record.encode(None))
    }

    fn keyed_items() -> Items<()> {
        let [_, mut items] = Items::of(&Name::internal("jobs"), Revision::new(10));
        items.cut_at(Revision::new(CUT));
        items
    }

    /// Reads an item that is open at the cut, and is at `position` with the revisions `again` later.
    fn read_twice(items: &mut Items<()>, id: &str, first_position: u64, again: [u64; 2], position: u64) {
        items.note_before_cut(&open(items, id, [again[0]; 2], first_position), |_| Ok(())).unwrap();
        items.note_again(&open(items, id, again, position), |_| Ok(())).unwrap();
    }

    fn read_after_cut(items: &mut Items<()>, id: &str, revisions: [u64; 2], position: u64) {
        items.note_after_cut(&open(items, id, revisions, position), |_| Ok(())).unwrap();
    }

    fn order(mut items: Items<()>, tail_created: Option<u64>) -> Vec<String> {
        if let Some(created) = tail_created {
            let tails = items.collections.queues().unwrap().tails.clone();
            items.note_order(&entry(&tails, "k", [created; 2], Tail::default().encode()));
        }
        let mut open = items.queues(true).pop_first().unwrap().1.open;
        open.sort_unstable();
        open.into_iter().map(|(_, id)| id.to_string()).collect()
    }

    #[test]
    fn a_key_keeps_its_order_although_its_positions_restart_after_the_cut() {
        for tail_created in [None, Some(40), Some(50)] {
            let mut items = keyed_items();
            read_twice(&mut items, "old", 7, [5, 5], 7);
            read_after_cut(&mut items, "c", [21, 29], 8);
            read_after_cut(&mut items, "b", [30, 30], 1);
            read_after_cut(&mut items, "a", [40, 40], 0);
            assert_eq!(order(items, tail_created), ["old", "c", "b", "a"]);
        }
    }

    #[test]
    fn an_item_is_done_if_it_was_done_at_the_cut() {
        for (done_at, open_in_backup) in [(CUT, &["later"][..]), (CUT + 1, &["item", "later"])] {
            let mut items = keyed_items();
            items.note_before_cut(&open(&items, "item", [5, 5], 0), |_| Ok(())).unwrap();
            read_twice(&mut items, "later", 1, [6, 6], 1);
            let stage = Stage::Done { at: 1, token: 1, until: None };
            let done = Record { stage, ..Record::ready(0, 0, Bytes::new()) }.encode(None);
            items.note_again(&entry(items.collection(), "item", [5, done_at], done), |_| Ok(())).unwrap();
            assert_eq!(order(items, Some(5)), open_in_backup);
        }
    }

    #[test]
    fn an_item_that_has_rejoined_its_key_keeps_its_position() {
        let mut items = keyed_items();
        read_twice(&mut items, "rejoined", 0, [5, 30], 2);
        read_twice(&mut items, "behind", 3, [15, 15], 3);
        assert_eq!(order(items, Some(5)), ["rejoined", "behind"]);
    }

    #[test]
    fn a_tail_that_was_copied_after_its_items_orders_them_all() {
        let mut items = keyed_items();
        read_twice(&mut items, "first", 0, [9, 9], 0);
        read_twice(&mut items, "behind", 1, [2, 2], 1);
        assert_eq!(order(items, Some(8)), ["first", "behind"]);
    }
}
