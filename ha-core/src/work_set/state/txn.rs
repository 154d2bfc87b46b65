//! A transaction in the making: items that change, the lists that name them, and the numbers that follow.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;

use super::{Limits, Me};
use crate::defects::{Bug, planted};
use crate::engine::Context;
use crate::names::Name;
use crate::spi::{Committed, Key, Naming, Operation, Stamp, Txn};
use crate::work_set::lists::{Bundle, List, claims_name, done_name, due_name, ready_name, suspects_name};
use crate::work_set::options::Retention;
use crate::work_set::record::{Counted, Keys, Record, Stage, Tally, Worker};

/// The present time, in milliseconds since 1970.
pub(super) fn millis(context: &Context<'_>) -> u64 {
    u64::try_from(context.wall.as_millis()).unwrap_or(u64::MAX)
}

/// When a transaction is made, and where its names get their numbers.
#[derive(Clone, Copy, Debug)]
pub(super) struct Moment<'a> {
    /// In milliseconds since 1970.
    pub(super) now: u64,
    pub(super) numbers: &'a AtomicU64,
}

impl<'a> From<&'a Context<'_>> for Moment<'a> {
    fn from(context: &'a Context<'_>) -> Self {
        Self { now: millis(context), numbers: context.numbers }
    }
}

/// What was sent about the worker itself.
#[derive(Debug, Default)]
pub(super) struct Sent {
    pub(super) tally: Option<(usize, Tally)>,
    pub(super) worker: Option<(usize, Worker)>,
}

impl Me {
    /// Takes note of what was committed.
    pub(super) fn sent(&mut self, sent: &Sent, committed: &Committed) {
        let stamp = |at: usize| committed.stamps.get(at).cloned().flatten();
        if let Some((at, tally)) = sent.tally {
            self.tally = tally;
            self.tally_stamp = stamp(at);
        }
        if let Some((at, worker)) = sent.worker {
            self.record = worker;
            self.stamp = stamp(at).unwrap_or_else(|| self.stamp.clone());
        }
    }
}

/// Open items that go into one list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Group {
    /// From when on they can be claimed; 0 for at once.
    due: u64,
    priority: i8,
    standing: Standing,
}

/// Where an item that can be claimed at once stands among those of its priority.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Standing {
    /// Behind all others.
    #[default]
    Last,
    /// Behind all others, in a list of suspects.
    Suspect,
    /// As old as if it had been added at this time.
    Since(u64),
}

pub(super) struct Draft<'a> {
    keys: &'a Keys,
    me: &'a Me,
    limits: Limits,
    moment: Moment<'a>,
    txn: Txn,
    steps: usize,
    bytes: usize,
    change: Tally,
    worker: Worker,
    /// The new lists of open items, and how they are called.
    lists: BTreeMap<Group, (Name, List)>,
    done: List,
    /// What the workers of `done` have asked for.
    retention: Option<Retention>,
}

impl<'a> Draft<'a> {
    pub(super) fn new(keys: &'a Keys, me: &'a Me, limits: Limits, moment: impl Into<Moment<'a>>) -> Self {
        let (lists, done) = (BTreeMap::new(), List::default());
        let (txn, change, worker) = (Txn::new(), Tally::default(), me.record);
        let moment = moment.into();
        Self {
            keys,
            me,
            limits,
            moment,
            txn,
            steps: 0,
            bytes: 0,
            change,
            worker,
            lists,
            done,
            retention: None,
        }
    }

    /// Makes room for so many items.
    pub(super) fn reserve(&mut self, items: usize) {
        self.txn.reserve(items + Limits::RESERVE);
    }

    /// Whether nothing has been put in.
    pub(super) fn is_empty(&self) -> bool {
        self.steps == 0
    }

    /// How many more steps fit in.
    pub(super) fn steps_left(&self) -> usize {
        self.limits.steps.saturating_sub(self.steps)
    }

    /// Whether an item fits in that becomes this record, beside `more` steps.
    pub(super) fn fits(&self, record: &Record<impl AsRef<[u8]>>, standing: Standing, more: usize) -> bool {
        let listed = Group::of(record, standing).and_then(|group| self.lists.get(&group));
        let list = match &record.stage {
            Stage::Open { .. } => usize::from(listed.is_none()),
            Stage::Done { .. } => usize::from(self.done.ids.is_empty()),
            Stage::Dead { .. } => 1,
        };
        let has_room = self.done.ids.len() < self.limits.reads
            && listed.is_none_or(|(_, list)| list.ids.len() < self.limits.reads);
        let steps = self.steps + 1 + list + more;
        let bytes = self.bytes + record.payload.as_ref().len() + record.reason.len();
        self.is_empty() || (has_room && steps <= self.limits.steps && bytes <= self.limits.bytes)
    }

    /// Creates an item.
    pub(super) fn create(&mut self, id: &Name, record: &Record) {
        let list = self.file(id, record, Standing::Last, None);
        let (key, value) = (self.keys.items.key(id.clone()), record.encode(list.as_ref()));
        self.txn.push(Operation::Create { key, value, owned: false, naming: Naming::Reusable });
    }

    /// Changes an item that is in the very state of `stamp`, and counts as `from`.
    pub(super) fn update(
        &mut self,
        stamp: Stamp,
        from: Counted,
        record: &Record<impl AsRef<[u8]> + Clone>,
        standing: Standing,
    ) {
        let list = self.file(stamp.key().name(), record, standing, Some(from));
        self.txn.push(Operation::Update { stamp, value: record.encode(list.as_ref()) });
    }

    /// Keeps the list of what is done for `retention` at least.
    pub(super) fn retain(&mut self, retention: Retention) {
        self.retention = Some(self.retention.map_or(retention, |other| other.or_longer(retention)));
    }

    /// Deletes an item that is in the very state of `stamp`, and counts as `from`.
    pub(super) fn delete(&mut self, stamp: &Stamp, from: Counted) {
        self.change.step(1, Some(from), None);
        self.remove(stamp);
    }

    /// Deletes a list, or anything else, that is in the very state of `stamp`. Returns which operation it is.
    pub(super) fn remove(&mut self, stamp: &Stamp) -> usize {
        self.edit(|txn| txn.unchanged(stamp.clone()).delete(stamp.clone()));
        self.steps += 1;
        self.txn.operations().len() - 1
    }

    /// Leaves only `rest` of a list that is in the very state of `stamp`, if there is any. Returns which operation it is.
    pub(super) fn shorten(&mut self, stamp: &Stamp, rest: Option<Bytes>) -> usize {
        let Some(rest) = rest else { return self.remove(stamp) };
        self.edit(|txn| txn.update(stamp.clone(), rest));
        self.steps += 1;
        self.txn.operations().len() - 1
    }

    /// Leaves an item alone, which is in the very state of `stamp`, or is not there: a list that names it may be shortened only as long as that is so. A store that goes back
    /// has the list again as it was, and the item as the list says.
    pub(super) fn dismiss(&mut self, id: &Name, stamp: Option<&Stamp>) {
        let key = self.keys.items.key(id.clone());
        self.edit(|txn| match stamp {
            Some(stamp) => txn.unchanged(stamp.clone()),
            None => txn.absent(key),
        });
        self.steps += 1;
    }

    /// Lists what this process claims. Returns the name of the list, and which operation it is.
    pub(super) fn claim(&mut self, bundle: &Bundle, max_abandons: u32) -> (Name, usize) {
        let name = claims_name(&self.me.name, self.number(), max_abandons);
        let key = self.keys.claims.key(name.clone());
        self.edit(|txn| {
            txn.held(self.me.stamp.clone()).granting().create_persistent(key, bundle.encode(), Naming::Unique)
        });
        self.steps += 1;
        self.change.step(bundle.len(), Some(Counted::Ready), Some(Counted::Claimed));
        self.worker.claims = true;
        (name, self.txn.operations().len() - 1)
    }

    /// Requires that a list of claims is there.
    pub(super) fn held(&mut self, list: &Stamp) {
        self.edit(|txn| txn.held(list.clone()));
        self.steps += 1;
    }

    /// Requires that there is nothing at `key`.
    pub(super) fn absent(&mut self, key: Key) {
        self.edit(|txn| txn.absent(key));
    }

    /// Takes over the numbers of a worker that is gone.
    pub(super) fn inherit(&mut self, tally: Tally) {
        self.change.add(tally);
    }

    /// The transaction.
    pub(super) fn finish(mut self) -> (Txn, Sent) {
        for (Group { due, .. }, (name, list)) in std::mem::take(&mut self.lists) {
            self.announce(due);
            if due != 0 && planted(Bug::PutOffUnlisted) {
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
        let mut sent = Sent::default();
        if self.change != Tally::default() {
            let mut tally = self.me.tally;
            tally.add(self.change);
            sent.tally = Some((self.txn.operations().len(), tally));
            let key = self.keys.tallies.key(self.me.name.clone());
            self.edit(|txn| match &self.me.tally_stamp {
                Some(stamp) => txn.update(stamp.clone(), tally.encode()),
                None => txn.create_persistent(key, tally.encode(), Naming::Unique),
            });
        }
        if self.worker != self.me.record {
            sent.worker = Some((self.txn.operations().len(), self.worker));
            let (stamp, value) = (self.me.stamp.clone(), self.worker.encode());
            self.edit(|txn| txn.update(stamp, value));
        }
        (self.txn, sent)
    }

    /// Says when something is due, unless whoever waits looks before that anyway.
    fn announce(&mut self, due: u64) {
        let announced = self.worker.due;
        if due != 0 && (due < announced || announced <= self.moment.now) {
            self.worker.due = due;
        }
    }

    /// Counts an item, and puts it into the list of its new state. Returns how that is called if the item is open.
    fn file(
        &mut self,
        id: &Name,
        record: &Record<impl AsRef<[u8]>>,
        standing: Standing,
        from: Option<Counted>,
    ) -> Option<Name> {
        let length = record.payload.as_ref().len();
        self.steps += 1;
        self.bytes += length + record.reason.len();
        self.change.step(1, from, Some(record.stage.counted()));
        match &record.stage {
            Stage::Open { .. } => {
                let group = Group::of(record, standing)?;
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
                    self.done.ids.reserve(self.limits.reads);
                }
                self.done.ids.push(id.clone());
            }
            Stage::Dead { .. } => {
                let (key, value) = (self.keys.dead.key(id.clone()), record.reason.clone());
                self.edit(|txn| txn.create_persistent(key, value, Naming::Reusable));
                self.steps += 1;
            }
        }
        None
    }

    /// How the new list of a group is called. The time in the name is the age of its items.
    fn list_name(&self, Group { due, priority, standing }: Group) -> Name {
        let (number, me, now) = (self.number(), &self.me.name, self.moment.now);
        match (due, standing) {
            (0, Standing::Last) => ready_name(priority, now, me, number),
            (0, Standing::Suspect) => suspects_name(&ready_name(priority, now, me, number)),
            (0, Standing::Since(since)) => ready_name(priority, since, me, number),
            // A start in the past gives no lead over what was added before.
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

impl Group {
    /// `None` unless the item is open.
    fn of<P>(record: &Record<P>, standing: Standing) -> Option<Self> {
        let Stage::Open { due } = record.stage else { return None };
        Some(Self { due, priority: record.priority, standing })
    }
}
