//! Adds items.
//!
//! The adder creates the items of all callers in one request, without reading first. The store
//! refuses to create an id that exists, so each id is added once, however often it is sent. After
//! such a conflict the adder reads the ids of one caller, and sends those that are missing.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::retention::{Cleaner, has_expired, longest_retention, read_recent_lists};
use super::txn::{Position, found_items, millis, read_items};
use super::workers::OwnWrites;
use super::{Core, Delivery, Outputs, Purpose, Reply, pop_if, session_lost};
use crate::defects::{Bug, planted};
use crate::engine::{Context, Output};
use crate::error::{Effect, Error};
use crate::names::Name;
use crate::spi::{Committed, Stamp, Txn};
use crate::work_set::options::Retention;
use crate::work_set::record::{Counted, Record, Stage};

/// An item that was not added, because its id is taken.
#[derive(Debug)]
pub(in crate::work_set) struct Existing {
    pub(in crate::work_set) id: Name,
    pub(in crate::work_set) record: Record,
}

#[derive(Debug, Default)]
pub(super) struct Adder {
    calls: VecDeque<Call>,
    /// How many of the first calls are sent one by one. After a conflict that shows whose ids to
    /// read.
    one_by_one: usize,
    /// Whether the next request reads the ids of the first call.
    must_read: bool,
}

#[derive(Debug)]
pub(super) enum Step {
    /// Creates items.
    Write(Write),
    /// Reads which ids of the first call exist.
    Read,
}

#[derive(Debug)]
pub(super) struct Write {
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
    pub(super) fn push(&mut self, caller: u64, items: Vec<(Name, Record)>, retention: Retention) {
        self.calls.push_back(Call::new(caller, items, retention));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.calls.is_empty()
    }

    pub(super) fn send(&mut self, core: &mut Core, context: &Context<'_>, out: &mut Outputs) -> bool {
        if std::mem::take(&mut self.must_read)
            && let Some(call) = self.calls.front()
        {
            let ids = call.unfinished().take(core.limits.items).map(|at| &call.items[at].0);
            let txn = read_recent_lists(read_items(Txn::new(), &core.keys, ids), &core.keys, context);
            core.send(Purpose::Add(Step::Read), txn, out);
            return true;
        }
        self.answer_finished(out);
        !self.calls.is_empty() && self.send_write(core, context, out)
    }

    /// Sends as many items as fit into one request.
    fn send_write(&self, core: &mut Core, context: &Context<'_>, out: &mut Outputs) -> bool {
        let Some(mut draft) = core.draft(context) else { return false };
        let (mut items, mut ids) = (Vec::new(), BTreeSet::new());
        let calls = self.calls.iter().take(if self.one_by_one > 0 { 1 } else { usize::MAX });
        for (call, at) in calls.flat_map(|call| call.unfinished().map(move |at| (call, at))) {
            let (id, record) = &call.items[at];
            if items.len() >= core.limits.items || !draft.fits(record, Position::Last, 0) {
                break;
            }
            // If two callers add the same id, the second one waits for the next request.
            if !ids.insert(id) {
                continue;
            }
            match &call.progress[at] {
                Progress::Expired(stamp) => {
                    draft.update_item(stamp.clone(), Counted::Done, record, Position::Last);
                }
                _ => draft.create_item(id, record),
            }
            items.push((call.caller, at));
        }
        let (txn, own) = draft.finish();
        core.send(Purpose::Add(Step::Write(Write { items, own })), txn, out);
        true
    }

    pub(super) fn on_reply(
        &mut self,
        step: Step,
        reply: Reply,
        core: &mut Core,
        cleaner: &mut Cleaner,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        match (step, reply) {
            (Step::Write(write), Reply::Committed(committed)) => {
                core.workers.on_written(&write.own, &committed);
                self.on_written(&write, out);
                cleaner.start_if_due(context.now);
            }
            (Step::Write(_), Reply::Conflict(_)) => self.on_conflict(),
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
            (Step::Read, Reply::Committed(committed)) => self.on_read(committed, millis(context.wall), out),
            (Step::Read, Reply::Conflict(_)) => core.back_off(context.now),
            (Step::Read, Reply::Failed(error)) => self.fail_all(&error, out),
            (Step::Read, Reply::Stale | Reply::SessionLost) => {}
        }
    }

    fn on_written(&mut self, write: &Write, out: &mut Outputs) {
        for &(caller, at) in &write.items {
            if let Some(call) = self.calls.iter_mut().find(|call| call.caller == caller) {
                call.progress[at] = Progress::Added;
                call.may_be_applied = true;
            }
        }
        self.answer_finished(out);
    }

    /// Some id exists, or an expired item has changed.
    fn on_conflict(&mut self) {
        if let Some(call) = self.calls.front_mut() {
            for progress in call.progress.iter_mut().filter(|it| matches!(it, Progress::Expired(_))) {
                *progress = Progress::Unknown;
            }
        }
        self.one_by_one = self.calls.len();
        self.must_read = true;
    }

    fn on_read(&mut self, mut committed: Committed, now: u64, out: &mut Outputs) {
        let of_workers = committed.reads.pop().as_ref().and_then(longest_retention);
        let found = found_items(committed);
        let Some(call) = self.calls.front_mut() else { return };
        let retention = of_workers.map_or(call.retention, |it| it.or_longer(call.retention));
        for ((id, _), progress) in call.items.iter().zip(&mut call.progress) {
            let Some((stamp, record)) = found.get(id).filter(|_| !progress.is_final()) else { continue };
            *progress = match record.stage {
                Stage::Done { .. } if planted(Bug::DoneBegunAnew) => Progress::Expired(stamp.clone()),
                _ if has_expired(record, retention, now) => Progress::Expired(stamp.clone()),
                _ => Progress::Exists(record.clone()),
            };
        }
        self.answer_finished(out);
    }

    /// Answers the finished calls at the head of the queue.
    pub(super) fn answer_finished(&mut self, out: &mut Outputs) {
        if let Some(call) = self.calls.front_mut() {
            let first_open = call.unfinished().next();
            call.first_open = first_open.unwrap_or(call.progress.len());
        }
        while let Some(call) = pop_if(&mut self.calls, Call::is_finished) {
            self.one_by_one = self.one_by_one.saturating_sub(1);
            out.push(call.answer());
        }
    }

    pub(super) fn fail_all(&mut self, error: &Error, out: &mut Outputs) {
        self.fail(error, |_| true, out);
    }

    /// Fails the calls that have no item in the write under way.
    pub(super) fn fail_unsent(&mut self, error: &Error, core: &Core, out: &mut Outputs) {
        let sent = match core.under_way() {
            Some(Purpose::Add(Step::Write(write))) => write.callers(),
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
    /// All items before this one are final. Without it, each request of a large call would scan them.
    first_open: usize,
    /// The handle's retention. It applies only to a done item that stores none.
    retention: Retention,
    /// Whether some of the items were added, or may have been.
    may_be_applied: bool,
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

impl Progress {
    fn is_final(&self) -> bool {
        !matches!(self, Self::Unknown | Self::Expired(_))
    }
}

impl Call {
    fn new(caller: u64, items: Vec<(Name, Record)>, retention: Retention) -> Self {
        let mut first_of: BTreeMap<&Name, usize> = BTreeMap::new();
        let mut progress = Vec::with_capacity(items.len());
        for (at, (id, _)) in items.iter().enumerate() {
            let first = *first_of.entry(id).or_insert(at);
            progress.push(if first == at { Progress::Unknown } else { Progress::Duplicate(first) });
        }
        Self { caller, items, progress, first_open: 0, retention, may_be_applied: false }
    }

    /// The indexes of the items that are still to be written.
    fn unfinished(&self) -> impl Iterator<Item = usize> {
        (self.first_open..self.progress.len()).filter(|at| !self.progress[*at].is_final())
    }

    fn is_finished(&self) -> bool {
        self.unfinished().next().is_none()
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
        Some(Existing { id: self.items[at].0.clone(), record: record.clone() })
    }

    fn fail(self, error: &Error) -> Output<Delivery> {
        let mut error = error.duplicate();
        if self.may_be_applied {
            error = error.with_effect(Effect::Unknown);
        }
        Output::Deliver(Delivery::Added { caller: self.caller, result: Err(error) })
    }
}
