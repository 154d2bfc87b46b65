//! Adds items.
//!
//! The adder creates the items of all callers in one request, without reading first. The store
//! refuses to create an id that exists, so each id is added once, however often it is sent. After
//! such a conflict the adder reads the next ids of one caller, and sends those that are missing. It
//! keeps reading before it writes for as long as it finds known ids.
//!
//! Items with keys need one more request, which reads the tails of their queues.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use crate::defects::{Bug, planted};
use crate::engine::{Context, Output};
use crate::error::{Effect, Error};
use crate::names::{Key, Name};
use crate::spi::{Committed, Conflict, Page, Stamp, Txn};
use crate::time::Instant;
use crate::work_set::options::Retention;
use crate::work_set::record::{Counted, Record, Stage};
use crate::work_set::settings::has_no_keys;
use crate::work_set::state::keyed::writes::Tails;
use crate::work_set::state::shared::known::{Known, has_expired};
use crate::work_set::state::shared::txn::{Position, millis, read_settings};
use crate::work_set::state::shared::workers::OwnWrites;
use crate::work_set::state::upkeep::retention::Cleaner;
use crate::work_set::state::{Core, Delivery, Outputs, Purpose, Reply, pop_if, session_lost};

/// The pause between two reads of a key that another process has reserved.
const RESERVED_PAUSE: Duration = Duration::from_millis(10);

/// An item that was not added, because its id is taken.
#[derive(Debug)]
pub(crate) struct Existing {
    pub(crate) id: Name,
    pub(crate) record: Record,
    /// Whether the work-set has keys.
    pub(crate) has_keys: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Adder {
    calls: VecDeque<Call>,
    /// How many of the first calls are sent one by one. After a conflict that shows whose ids to
    /// read.
    one_by_one: usize,
    /// How many of the first calls are sent without the later ones, whose keys were busy.
    unhindered: usize,
    paused_until: Option<Instant>,
}

#[derive(Debug)]
pub(crate) enum Step {
    /// Creates items.
    Write(Write),
    /// Reads which of the next ids of this caller exist.
    Read { caller: u64, count: usize },
    /// Reads the [reservation](super::super::keyed::reserve), and the tails of these keys.
    ReadTails(Vec<Name>),
    /// Reads whether the work-set has got keys, which these callers need.
    ReadSettings(BTreeSet<u64>),
}

#[derive(Debug)]
pub(crate) struct Write {
    /// The caller of each item, and the item's index in that call.
    items: Vec<(u64, usize)>,
    own: OwnWrites,
}

impl Write {
    fn callers(&self) -> BTreeSet<u64> {
        self.items.iter().map(|(caller, _)| *caller).collect()
    }
}

impl Adder {
    pub(crate) fn push(&mut self, caller: u64, items: Vec<(Name, Record)>, retention: Retention) {
        self.calls.push_back(Call::new(caller, items, retention));
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.calls.is_empty()
    }

    pub(crate) fn next_wake(&self) -> Option<Instant> {
        self.paused_until
    }

    pub(crate) fn tick(&mut self, now: Instant) {
        self.paused_until.take_if(|until| *until <= now);
    }

    pub(crate) fn next_request(
        &mut self,
        core: &Core,
        context: &Context<'_>,
        out: &mut Outputs,
    ) -> Option<(Step, Txn)> {
        self.answer_finished(out);
        if !core.workers.has_joined() || self.paused_until.is_some() {
            return None;
        }
        let first = self.calls.front()?;
        if first.has_keys && !core.collections.has_keys() {
            let callers = self.calls.iter().filter(|call| call.has_keys).map(|call| call.caller);
            return Some((
                Step::ReadSettings(callers.collect()),
                read_settings(Txn::new(), &core.collections),
            ));
        }
        if first.mode == Mode::Read {
            let count = first.open.len().min(core.limits.items);
            let ids = first.open.iter().take(count).map(|at| &first.items[*at].0);
            let txn = Known::read(Txn::new(), ids, core, context);
            return Some((Step::Read { caller: first.caller, count }, txn));
        }
        self.read_tails(core).or_else(|| self.write(Tails::default(), core, context))
    }

    /// Builds the read that comes before a write of items with keys.
    fn read_tails(&self, core: &Core) -> Option<(Step, Txn)> {
        let reservation = &core.collections.queues()?.reservation;
        let keys = self.next_keys(core);
        if keys.is_empty() {
            return None;
        }
        let page = Page::only(reservation.name().clone());
        let txn = Txn::new().read_back(reservation.collection().clone(), page);
        let txn = Tails::read(txn, &core.collections, &keys);
        Some((Step::ReadTails(keys), txn))
    }

    /// The items that the next write may take, in their order.
    fn next_items(&self, core: &Core) -> impl Iterator<Item = (&Call, usize)> {
        let has_keys = core.collections.has_keys();
        let calls = self.calls.iter().take(self.calls_together());
        // A call with keys waits until the work-set has keys, and so do the calls behind it.
        let calls = calls.take_while(move |call| has_keys || !call.has_keys);
        let items = calls.flat_map(|call| call.writable().map(move |at| (call, at)));
        items.take(core.limits.items)
    }

    /// How many calls may share the next write.
    fn calls_together(&self) -> usize {
        let first_reads = self.calls.front().is_some_and(|call| call.mode != Mode::Write);
        if self.one_by_one > 0 || first_reads {
            1
        } else if self.unhindered > 0 {
            self.unhindered
        } else {
            usize::MAX
        }
    }

    /// The keys of the next write. Each takes a step for its tail, and one for an item.
    fn next_keys(&self, core: &Core) -> Vec<Name> {
        let mut keys = BTreeSet::new();
        for key in self.next_items(core).filter_map(|(call, at)| call.key(at)) {
            if keys.insert(key) && keys.len() >= core.limits.steps / 2 {
                break;
            }
        }
        keys.into_iter().cloned().collect()
    }

    /// Builds the write of as many items as fit into one request.
    fn write(&self, tails: Tails, core: &Core, context: &Context<'_>) -> Option<(Step, Txn)> {
        let mut draft = core.draft(context)?.knowing(tails);
        let mut items = Vec::new();
        let mut ids = BTreeSet::new();
        for (call, at) in self.next_items(core) {
            let (id, record) = &call.items[at];
            // If two callers add the same id, the second one waits for the next request.
            if !draft.can_add(record) || !draft.fits(record, Position::Last, 0) || !ids.insert(id) {
                break;
            }
            match &call.progress[at] {
                Progress::Expired(stamp) => {
                    draft.update_item(stamp.clone(), Counted::Done, record, Position::Last);
                }
                _ => draft.create_item(id, record),
            }
            items.push((call.caller, at));
        }
        if items.is_empty() {
            return None;
        }
        let (txn, own) = draft.finish();
        Some((Step::Write(Write { items, own }), txn))
    }

    pub(crate) fn on_reply(
        &mut self,
        step: Step,
        reply: Reply,
        core: &mut Core,
        cleaner: &mut Cleaner,
        context: &Context<'_>,
        out: &mut Outputs,
    ) -> Option<(Step, Txn)> {
        match (step, reply) {
            (Step::Write(write), Reply::Committed(committed)) => {
                core.on_written(&write.own, &committed);
                self.on_written(&write, core, out);
                cleaner.start_if_due(context.now);
            }
            (Step::Write(_), Reply::Conflict(conflict)) => self.on_conflict(&conflict, core),
            (Step::Write(write), Reply::Failed(error)) => self.fail_write(&write, &error, out),
            (Step::Write(write), Reply::SessionLost) => {
                self.fail_write(&write, &session_lost("add items"), out);
            }
            (Step::Write(write), Reply::Stale) => {
                // The next request adds the items again, or has a conflict with them.
                let callers = write.callers();
                for call in self.calls.iter_mut().filter(|call| callers.contains(&call.caller)) {
                    call.may_be_applied = true;
                }
            }
            (Step::Read { caller, count }, Reply::Committed(committed)) => {
                if let Some(call) = self.calls.front_mut().filter(|call| call.caller == caller)
                    && let Some(known) = Known::of(committed, core)
                {
                    call.on_read(count, &known, core, millis(context.wall));
                }
                self.answer_finished(out);
            }
            (Step::ReadTails(keys), Reply::Committed(committed)) => {
                return self.on_tails_read(keys, committed, core, context);
            }
            (Step::ReadSettings(callers), Reply::Committed(committed)) => {
                let settings = committed.reads.first()?;
                if core.confirm_keys(settings) {
                    let error = has_no_keys("add items to", &core.name);
                    self.fail(&error, |caller| callers.contains(&caller), out);
                }
            }
            (_, Reply::Conflict(_)) => core.back_off(context.now),
            (_, Reply::Failed(error)) => self.fail_all(&error, out),
            (_, Reply::Stale | Reply::SessionLost) => {}
        }
        None
    }

    fn on_tails_read(
        &mut self,
        keys: Vec<Name>,
        mut committed: Committed,
        core: &mut Core,
        context: &Context<'_>,
    ) -> Option<(Step, Txn)> {
        let reservation = committed.reads.first().and_then(|listing| listing.entries().first());
        if let Some(reserved) = core.reserver.on_read(reservation, context.now)
            && keys.contains(&reserved)
        {
            self.put_last(|key| *key == reserved, core);
            if self.unhindered == 0 {
                self.paused_until = Some(context.now + RESERVED_PAUSE);
            }
            return None;
        }
        let mut tails = Tails::default();
        tails.learn(keys, &mut committed.reads);
        self.write(tails, core, context)
    }

    /// Moves the calls with a busy key behind the others, which they must not hold up.
    fn put_last(&mut self, is_busy: impl Fn(&Name) -> bool, core: &Core) {
        let is_hindered = |call: &Call| {
            let mut keys = call.writable().take(core.limits.items).filter_map(|at| call.key(at));
            keys.any(&is_busy)
        };
        let (hindered, others): (VecDeque<_>, _) = self.calls.drain(..).partition(is_hindered);
        self.unhindered = others.len();
        self.calls = others;
        self.calls.extend(hindered);
    }

    fn on_written(&mut self, write: &Write, core: &Core, out: &mut Outputs) {
        for &(caller, at) in &write.items {
            if let Some(call) = self.calls.iter_mut().find(|call| call.caller == caller) {
                call.on_added(at, core.collections.has_keys());
            }
        }
        self.answer_finished(out);
    }

    /// Unless only a queue has changed, some id exists or an expired item has changed.
    fn on_conflict(&mut self, conflict: &Conflict, core: &Core) {
        let queues = core.collections.queues();
        let is_queue = |key: &Key| queues.is_some_and(|queues| queues.all().contains(&key.collection()));
        if conflict.keys.iter().all(is_queue) {
            return self.put_last(|key| core.collections.is_tail_in(conflict, key), core);
        }
        self.one_by_one = self.calls.len();
        if let Some(call) = self.calls.front_mut() {
            call.mode = Mode::Read;
        }
    }

    /// Answers the finished calls at the head of the queue.
    pub(crate) fn answer_finished(&mut self, out: &mut Outputs) {
        while let Some(call) = pop_if(&mut self.calls, Call::is_finished) {
            self.one_by_one = self.one_by_one.saturating_sub(1);
            self.unhindered = self.unhindered.saturating_sub(1);
            out.push(call.answer());
        }
    }

    pub(crate) fn fail_all(&mut self, error: &Error, out: &mut Outputs) {
        self.fail(error, |_| true, out);
    }

    /// Fails the calls that have no item in the write under way.
    pub(crate) fn fail_unsent(&mut self, error: &Error, core: &Core, out: &mut Outputs) {
        let sent = match core.under_way() {
            Some(Purpose::Produce(super::Step::Add(Step::Write(write)))) => write.callers(),
            _ => BTreeSet::new(),
        };
        self.fail(error, |caller| !sent.contains(&caller), out);
    }

    fn fail_write(&mut self, write: &Write, error: &Error, out: &mut Outputs) {
        let callers = write.callers();
        self.fail(error, |caller| callers.contains(&caller), out);
    }

    fn fail(&mut self, error: &Error, is_meant: impl Fn(u64) -> bool, out: &mut Outputs) {
        self.one_by_one = 0;
        self.unhindered = 0;
        for call in std::mem::take(&mut self.calls) {
            if !is_meant(call.caller) {
                self.calls.push_back(call);
            } else if call.is_finished() {
                out.push(call.answer());
            } else {
                out.push(call.fail(error));
            }
        }
    }
}

/// The items of one caller.
#[derive(Debug)]
struct Call {
    caller: u64,
    items: Vec<(Name, Record)>,
    /// One element for each item.
    progress: Vec<Progress>,
    /// The indexes of the items that are still to be written, in their order.
    open: VecDeque<usize>,
    mode: Mode,
    /// Whether one of the items has a key.
    has_keys: bool,
    /// Whether the work-set had keys at the last answer.
    is_in_keyed_set: bool,
    /// The handle's retention. It applies only to a done item that stores none.
    retention: Retention,
    /// Whether some of the items were added, or may have been.
    may_be_applied: bool,
}

/// What the next request of a call does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mode {
    /// It writes without reading.
    Write,
    /// It reads the next ids.
    Read,
    /// It writes this many items, which the last read has not found. Then the call reads again.
    WriteMissing(usize),
}

/// How far the addition of one item is.
#[derive(Clone, Debug)]
enum Progress {
    /// The item is to be created.
    Unknown,
    /// The id belongs to a done item whose retention is over. The new item replaces it.
    Expired(Stamp),
    /// This call has added the item.
    Added,
    /// The id belongs to this other item.
    Exists(Record),
    /// The item at this index of the call has the same id, and counts instead.
    Duplicate(usize),
}

impl Call {
    fn new(caller: u64, items: Vec<(Name, Record)>, retention: Retention) -> Self {
        let mut first_of: BTreeMap<&Name, usize> = BTreeMap::new();
        let mut progress = Vec::with_capacity(items.len());
        for (at, (id, _)) in items.iter().enumerate() {
            let first = *first_of.entry(id).or_insert(at);
            progress.push(if first == at { Progress::Unknown } else { Progress::Duplicate(first) });
        }
        let open = (0..items.len()).filter(|at| matches!(progress[*at], Progress::Unknown)).collect();
        let has_keys = items.iter().any(|(_, record)| record.queue.is_some());
        Self {
            caller,
            items,
            progress,
            open,
            mode: Mode::Write,
            has_keys,
            is_in_keyed_set: false,
            retention,
            may_be_applied: false,
        }
    }

    /// The key of the item at index `at`.
    fn key(&self, at: usize) -> Option<&Name> {
        let (_, record) = &self.items[at];
        record.key()
    }

    /// The indexes of the items that the next request may write.
    fn writable(&self) -> impl Iterator<Item = usize> {
        let count = match self.mode {
            Mode::Write => usize::MAX,
            Mode::Read => 0,
            Mode::WriteMissing(count) => count,
        };
        self.open.iter().copied().take(count)
    }

    fn is_finished(&self) -> bool {
        self.open.is_empty()
    }

    /// The first open item, which has the index `at`, was added.
    fn on_added(&mut self, at: usize, has_keys: bool) {
        self.open.pop_front();
        self.progress[at] = Progress::Added;
        self.may_be_applied = true;
        self.is_in_keyed_set = has_keys;
        self.mode = match self.mode {
            Mode::WriteMissing(0 | 1) => Mode::Read,
            Mode::WriteMissing(count) => Mode::WriteMissing(count - 1),
            other => other,
        };
    }

    /// Takes the answer to a read of the first `count` open ids.
    fn on_read(&mut self, count: usize, known: &Known, core: &Core, now: u64) {
        let found = &known.items;
        let retention = known.retention(self.retention);
        let mut missing = Vec::new();
        for at in self.open.drain(..count.min(self.open.len())) {
            self.progress[at] = match found.get(&self.items[at].0) {
                None => Progress::Unknown,
                Some((stamp, Record { stage: Stage::Done { .. }, .. })) if planted(Bug::DoneBegunAnew) => {
                    Progress::Expired(stamp.clone())
                }
                Some((stamp, record)) if has_expired(record, retention, now) => {
                    Progress::Expired(stamp.clone())
                }
                Some((_, record)) => Progress::Exists(record.clone()),
            };
            if !matches!(self.progress[at], Progress::Exists(_)) {
                missing.push(at);
            }
        }
        self.is_in_keyed_set = core.collections.has_keys();
        self.mode = match missing.len() {
            _ if found.is_empty() => Mode::Write,
            0 => Mode::Read,
            count => Mode::WriteMissing(count),
        };
        for at in missing.into_iter().rev() {
            self.open.push_front(at);
        }
    }

    fn answer(self) -> Output<Delivery> {
        let existing = (0..self.items.len()).map(|at| self.existing(at)).collect();
        Output::Deliver(Delivery::Added { caller: self.caller, result: Ok(existing) })
    }

    /// The item that was in the way of the one at index `at`.
    fn existing(&self, at: usize) -> Option<Existing> {
        let record = match &self.progress[at] {
            Progress::Exists(record) => record,
            Progress::Duplicate(first) => match &self.progress[*first] {
                Progress::Exists(record) => record,
                _ => &self.items[*first].1,
            },
            _ => return None,
        };
        Some(Existing {
            id: self.items[at].0.clone(),
            record: record.clone(),
            has_keys: self.is_in_keyed_set,
        })
    }

    fn fail(self, error: &Error) -> Output<Delivery> {
        let mut error = error.duplicate();
        if self.may_be_applied {
            error = error.with_effect(Effect::Unknown);
        }
        Output::Deliver(Delivery::Added { caller: self.caller, result: Err(error) })
    }
}
