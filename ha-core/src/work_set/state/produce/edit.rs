//! Replaces, postpones, cancels, redrives and removes items.
//!
//! The editor serves one caller at a time, in batches. It reads the items and their dead letters,
//! and then the lists of the open ones. Its write requires the entries that it changes to be as
//! they were read. After a conflict it reads the batch again.
//!
//! A waiting item leaves its list in the commit that changes it, and a claim requires that list to
//! be unchanged. So a worker gets the item before the edit, or after it.
//!
//! A [kept](super::super::finish) item is claimed, and a poll of it may run. So the editor does not replace
//! or postpone it. It *recalls* the item from its worker, and tries again after a growing pause.
//! Calls for other items go first meanwhile.
//!
//! An item keeps its place in the queue of its key for as long as it stays open with that key. A dead
//! letter has a place only while it blocks its key.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use bytes::Bytes;

use crate::defects::{Bug, planted};
use crate::engine::{Context, Output, invariant};
use crate::error::{Effect, Error, ErrorKind};
use crate::names::Name;
use crate::spi::{Committed, Entry, Listing, Page, Stamp, Txn};
use crate::time::Instant;
use crate::work_set::collections::Collections;
use crate::work_set::dead_letters::Selection;
use crate::work_set::item::Status;
use crate::work_set::lists::{Cancellations, List};
use crate::work_set::options::Retention;
use crate::work_set::queues::InQueue;
use crate::work_set::record::{Counted, Record, Stage, Times};
use crate::work_set::settings::has_no_keys;
use crate::work_set::state::claim::claimer::Claimer;
use crate::work_set::state::keyed::writes::Tails;
use crate::work_set::state::shared::txn::{
    Draft, Items, Position, found_items, millis, read_items, read_settings,
};
use crate::work_set::state::shared::workers::OwnWrites;
use crate::work_set::state::{Core, Delivery, Outputs, Purpose, Reply, pop_if, session_lost};

/// The pause after the first recall of an item. It doubles each time.
const RECALL_PAUSE: Duration = Duration::from_millis(20);
/// After this many recalls, which take about 2.5 seconds, the item counts as running.
const RECALLS: u32 = 7;

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Edit {
    /// Stores this record, unless the item is claimed.
    Replace(Record),
    /// Gives waiting items a new time.
    Postpone { due: u64 },
    /// Ends open items, and has them remembered for this retention.
    Cancel(Retention),
    /// Makes dead letters ready again, as if they had never failed.
    Redrive,
    /// Deletes items in any state.
    Remove,
    /// Deletes done and cancelled items.
    RemoveDone,
    /// Deletes the items that were done or cancelled by this time. All others count as absent.
    RemoveDoneBy(u64),
    /// Redrives the items that are selected dead letters. All others count as absent.
    RedriveSelected(Selection),
    /// Deletes the items that are selected dead letters. All others count as absent.
    RemoveSelected(Selection),
}

/// What an edit does to one item.
enum Change {
    Keep,
    Write(Record),
    Delete,
}

impl Edit {
    /// Decides about an item that counts as `from`.
    fn apply(&self, record: &Record, from: Counted, now: u64) -> Change {
        let anew = |fresh: Record| Change::Write(Record { claims: record.claims, ..fresh });
        match (self, from) {
            (Self::Replace(fresh), Counted::Claimed) if planted(Bug::RunningItemReplaced) => {
                anew(fresh.clone())
            }
            (Self::Replace(fresh), _) if planted(Bug::KeptItemOverwritten) && record.is_kept() => {
                anew(fresh.clone())
            }
            (Self::Replace(fresh), Counted::Ready | Counted::Done | Counted::Dead) => anew(fresh.clone()),
            (Self::Postpone { due }, Counted::Ready) => {
                Change::Write(Record { stage: Stage::Open { due: *due }, ..record.clone() })
            }
            (Self::Cancel(retention), Counted::Ready | Counted::Claimed) => {
                let stage = Stage::Done { at: now, token: Stage::CANCELLED, until: Some(retention.end(now)) };
                let claims = record.claims.saturating_add(u32::from(from == Counted::Claimed));
                Change::Write(Record {
                    stage,
                    claims,
                    queue: None,
                    payload: Bytes::from_static(b"null"),
                    ..record.clone()
                })
            }
            (Self::Redrive | Self::RedriveSelected(_), Counted::Dead) => {
                let queue = record.key().cloned().map(InQueue::new);
                let history = record.history.clone();
                let times = Times { added: now, started: 0 };
                let ready = Record::ready(record.priority, 0, record.payload.clone());
                anew(Record { queue, history, times, ..ready })
            }
            (Self::Remove | Self::RemoveSelected(_) | Self::RemoveDoneBy(_), _)
            | (Self::RemoveDone, Counted::Done) => Change::Delete,
            _ => Change::Keep,
        }
    }

    /// Whether the edit is meant for this item. The write requires the item to be as it was judged.
    fn selects(&self, record: &Record) -> bool {
        match self {
            Self::RemoveSelected(_) if planted(Bug::RedrivenItemRemoved) => true,
            Self::RedriveSelected(selection) | Self::RemoveSelected(selection) => selection.has(record),
            Self::RemoveDoneBy(time) => matches!(record.stage, Stage::Done { at, .. } if at <= *time),
            _ => true,
        }
    }

    /// The keys to whose queues the edit may add some of these items.
    fn keys(&self, items: &Items) -> BTreeSet<Name> {
        match self {
            Self::Replace(fresh) => fresh.key().into_iter().cloned().collect(),
            Self::Redrive | Self::RedriveSelected(_) => {
                items.values().filter_map(|(_, record)| record.key()).cloned().collect()
            }
            _ => BTreeSet::new(),
        }
    }

    /// The error for a replacement without a key of an item that has one. The new item would run
    /// beside the others of that key.
    fn drops_key(&self, items: &Items) -> Option<Error> {
        let Self::Replace(Record { queue: None, .. }) = self else { return None };
        let (id, key) = items.iter().find_map(|(id, (_, record))| Some((id, record.key()?)))?;
        let error = Error::new(ErrorKind::InvalidInput, "replace item").on(format_args!("\"{id}\""));
        Some(error.because(format_args!(
            "it has the key \"{key}\"; give the new item a key too, or remove this one"
        )))
    }

    /// Whether the edit needs some of these items back from the workers that keep them.
    fn recalls(&self, items: &Items) -> bool {
        matches!(self, Self::Replace(_) | Self::Postpone { .. }) && items.values().any(|(_, it)| it.is_kept())
    }

    /// Whether the edit has to tell waiting items from claimed ones.
    fn concerns_open_items(&self) -> bool {
        matches!(self, Self::Replace(_) | Self::Postpone { .. } | Self::Cancel(_) | Self::Remove)
    }
}

#[derive(Debug, Default)]
pub(crate) struct Editor {
    calls: VecDeque<Call>,
    /// The ids whose calls wait after a recall, each with the end of that pause.
    paused: BTreeMap<Name, Instant>,
}

/// Each step concerns the next batch of the first call.
#[derive(Debug)]
pub(crate) enum Step {
    /// Reads the items, their dead letters and blocked turns, the settings, and the latest cancellation
    /// if the edit concerns open items.
    ReadItems,
    /// Reads the lists of the open items, and the tails of these keys.
    ReadLists(Batch, Vec<Name>),
    /// Changes the items, which were in the states `found`.
    Write { found: Vec<Option<Status>>, own: OwnWrites, recalls: bool },
}

/// The entries of a batch, as they were read.
#[derive(Debug)]
pub(crate) struct Batch {
    items: Items,
    letters: BTreeMap<Name, Stamp>,
    blocked: BTreeMap<Name, Stamp>,
    lists: Vec<(Stamp, List)>,
    cancellations: Option<Entry>,
}

impl Editor {
    pub(crate) fn push(&mut self, caller: u64, ids: Vec<Name>, edit: Edit) {
        self.calls.push_back(Call { caller, ids, edit, found: Vec::new(), has_written: false, recalls: 0 });
    }

    pub(crate) fn next_wake(&self) -> Option<Instant> {
        self.paused.values().min().copied()
    }

    pub(crate) fn tick(&mut self, now: Instant) {
        self.paused.retain(|_, until| now < *until);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.calls.is_empty()
    }

    pub(crate) fn check_invariants(&self, core: &Core) {
        invariant(
            !is_writing(core) || self.calls.front().is_some_and(|call| !call.is_finished()),
            "the caller of an edit stays first in the queue while its write is under way",
        );
    }

    pub(crate) fn next_request(&mut self, core: &Core, out: &mut Outputs) -> Option<(Step, Txn)> {
        self.answer_finished(out);
        if !core.workers.has_joined() {
            return None;
        }
        let is_free = |call: &Call| !call.next_ids(core).iter().any(|id| self.paused.contains_key(id));
        let at = self.calls.iter().position(is_free)?;
        if at > 0 {
            self.calls.make_contiguous()[..=at].rotate_right(1);
            return self.next_request(core, out);
        }
        let call = &self.calls[0];
        let ids = call.next_ids(core);
        let mut txn = read_items(Txn::new(), &core.collections, ids);
        for collection in
            [&core.collections.dead].into_iter().chain(core.collections.queues().map(|it| &it.blocked))
        {
            txn = ids.iter().fold(txn, |txn, id| txn.read_back(collection.clone(), Page::only(id.clone())));
        }
        txn = read_settings(txn, &core.collections);
        if call.edit.concerns_open_items() {
            let key = &core.collections.cancellations;
            txn = txn.read_back(key.collection().clone(), Page::only(key.name().clone()));
        }
        Some((Step::ReadItems, txn))
    }

    pub(crate) fn on_reply(
        &mut self,
        step: Step,
        reply: Reply,
        core: &mut Core,
        claimer: &mut Claimer,
        context: &Context<'_>,
        out: &mut Outputs,
    ) -> Option<(Step, Txn)> {
        match (step, reply) {
            (Step::ReadItems, Reply::Committed(committed)) => {
                return self.on_items_read(committed, core, context, out);
            }
            (Step::ReadLists(batch, keys), Reply::Committed(mut committed)) => {
                let mut tails = Tails::default();
                tails.learn(keys, &mut committed.reads);
                let decode = |entry: Entry| Some((entry.stamp().clone(), List::decode(entry.value())?));
                let lists = committed.reads.into_iter().flat_map(Listing::into_entries).filter_map(decode);
                return self.write(Batch { lists: lists.collect(), ..batch }, tails, core, context);
            }
            (Step::Write { found, own, recalls }, Reply::Committed(committed)) => {
                core.on_written(&own, &committed);
                match self.calls.front_mut() {
                    Some(call) if recalls && call.recalls < RECALLS => {
                        let until = context.now + RECALL_PAUSE * (1 << call.recalls);
                        self.paused.extend(call.ids.iter().map(|id| (id.clone(), until)));
                        call.recalls += 1;
                    }
                    Some(call) => {
                        call.found.extend(found);
                        call.has_written = true;
                    }
                    None => {}
                }
                claimer.search_again();
            }
            (_, Reply::Failed(error)) => self.fail_first(&error, out),
            (Step::Write { .. }, Reply::Conflict(_)) => {}
            (Step::Write { .. }, Reply::Stale) => {
                // Another read would not show whether this write has changed the items.
                let reason = "the store rolled back before the answer arrived, so some items may have \
                              been changed; try again";
                let error = core.error("edit items", ErrorKind::Recovering, reason);
                self.fail_first(&error.with_effect(Effect::Unknown), out);
            }
            (Step::Write { .. }, Reply::SessionLost) => self.fail_first(&session_lost("edit items"), out),
            (_, Reply::Conflict(_)) => core.back_off(context.now),
            (_, Reply::Stale | Reply::SessionLost) => {}
        }
        None
    }

    fn on_items_read(
        &mut self,
        mut committed: Committed,
        core: &mut Core,
        context: &Context<'_>,
        out: &mut Outputs,
    ) -> Option<(Step, Txn)> {
        let call = self.calls.front()?;
        let of_cancel = if call.edit.concerns_open_items() { committed.reads.pop() } else { None };
        let cancellations = of_cancel.and_then(|listing| listing.into_entries().pop());
        if !core.confirm_keys(&committed.reads.pop()?) {
            return None;
        }
        let count = call.next_ids(core).len();
        let mut stamps_from = |at: usize| {
            let entries = committed.reads.split_off(at.min(committed.reads.len())).into_iter();
            let entries = entries.flat_map(Listing::into_entries);
            entries.map(|entry| (entry.key().name().clone(), entry.stamp().clone())).collect()
        };
        let blocked = stamps_from(2 * count);
        let letters = stamps_from(count);
        let batch =
            Batch { items: found_items(committed), letters, blocked, lists: Vec::new(), cancellations };
        let keys = call.edit.keys(&batch.items);
        if !keys.is_empty() && !core.collections.has_keys() {
            self.fail_first(&has_no_keys("replace an item of", &core.name), out);
            return None;
        }
        if let Some(error) = call.edit.drops_key(&batch.items) {
            self.fail_first(&error, out);
            return None;
        }
        // Only its list shows whether an open item is claimed. An edit also takes the id out of it.
        let list_of = |(_, record): &(Stamp, Record)| match record.stage {
            Stage::Open { due } => Some((core.collections.lists(due), record.list.clone()?)),
            _ => None,
        };
        let mut lists = BTreeSet::new();
        if call.edit.concerns_open_items() {
            lists.extend(batch.items.values().filter_map(list_of));
        }
        if lists.is_empty() && keys.is_empty() {
            return self.write(batch, Tails::default(), core, context);
        }
        let mut txn = Txn::new();
        for (collection, name) in lists {
            txn = txn.read_back(collection.clone(), Page::only(name));
        }
        let txn = Tails::read(txn, &core.collections, &keys);
        Some((Step::ReadLists(batch, keys.into_iter().collect()), txn))
    }

    fn write(
        &mut self,
        batch: Batch,
        tails: Tails,
        core: &Core,
        context: &Context<'_>,
    ) -> Option<(Step, Txn)> {
        let mut draft = core.draft(context)?.knowing(tails);
        let call = self.calls.front_mut()?;
        let recalls = call.edit.recalls(&batch.items);
        let found =
            batch.write(&call.edit, call.next_ids(core), &core.collections, millis(context.wall), &mut draft);
        if draft.is_empty() {
            call.found.extend(found);
            return None;
        }
        let (txn, own) = draft.finish();
        Some((Step::Write { found, own, recalls }, txn))
    }

    /// Answers the finished calls at the head of the queue.
    pub(crate) fn answer_finished(&mut self, out: &mut Outputs) {
        while let Some(call) = pop_if(&mut self.calls, Call::is_finished) {
            out.push(Output::Deliver(Delivery::Edited { caller: call.caller, result: Ok(call.found) }));
        }
    }

    /// Fails all calls but the one whose write is under way.
    pub(crate) fn fail_unsent(&mut self, error: &Error, core: &Core, out: &mut Outputs) {
        let sent = usize::from(is_writing(core)).min(self.calls.len());
        out.extend(self.calls.drain(sent..).map(|call| call.fail(error)));
    }

    fn fail_first(&mut self, error: &Error, out: &mut Outputs) {
        out.extend(self.calls.pop_front().map(|call| call.fail(error)));
    }
}

fn is_writing(core: &Core) -> bool {
    matches!(core.under_way(), Some(Purpose::Produce(super::Step::Edit(Step::Write { .. }))))
}

impl Batch {
    /// Adds the changes to `draft`. Returns the state that each item was in.
    fn write(
        mut self,
        edit: &Edit,
        ids: &[Name],
        collections: &Collections,
        now: u64,
        draft: &mut Draft<'_>,
    ) -> Vec<Option<Status>> {
        let mut found = Vec::new();
        let mut shortened = BTreeSet::new();
        let mut interrupted = Vec::new();
        for id in ids {
            // An id that is repeated counts only the first time.
            let Some((stamp, record)) = self.items.remove(id).filter(|(_, record)| edit.selects(record))
            else {
                if let Edit::Replace(fresh) = edit {
                    draft.create_item(id, fresh);
                }
                found.push(None);
                continue;
            };
            let names_it = |(stamp, list): &(Stamp, List)| {
                record.is_open_in(stamp.key().name()) && list.ids.contains(id)
            };
            let list = self.lists.iter().position(names_it);
            let is_claimed = list.is_none() && edit.concerns_open_items() && record.list.is_some();
            let from = if is_claimed { Counted::Claimed } else { record.stage.counted() };
            found.push(Some(Status::of(&record, is_claimed)));
            match self.requeue(id, &record, edit.apply(&record, from, now), is_claimed, draft) {
                Change::Write(changed) => draft.update_item(stamp, from, &changed, Position::Last),
                Change::Delete => draft.delete_item(&stamp, from),
                // The id also leaves its list when the item moves. Only an unchanged item proves a
                // claim.
                Change::Keep if is_claimed => {
                    draft.skip_item(id, Some(&stamp));
                    interrupted.extend(record.is_kept().then(|| id.clone()));
                    continue;
                }
                Change::Keep => continue,
            }
            if let Some(at) = list {
                self.lists[at].1.ids.retain(|other| other != id);
                shortened.insert(at);
            }
            if let Some(letter) = self.letters.get(id) {
                draft.delete(letter);
            }
            interrupted.extend(is_claimed.then(|| id.clone()));
        }
        for (stamp, list) in shortened.into_iter().map(|at| &self.lists[at]) {
            draft.shorten(stamp, list.encode_unless_empty());
        }
        if let Edit::Cancel(retention) = edit {
            draft.keep_done_for(*retention);
        }
        self.announce_cancellations(interrupted, collections, draft);
        found
    }

    /// Lets the changed item keep its place in its queue, or takes it out.
    fn requeue(
        &self,
        id: &Name,
        before: &Record,
        change: Change,
        is_claimed: bool,
        draft: &mut Draft<'_>,
    ) -> Change {
        let blocked = self.blocked.get(id);
        let has_place = blocked.is_some() || matches!(before.stage, Stage::Open { .. });
        if !has_place || matches!(change, Change::Keep) {
            return change;
        }
        let Some(queue) = &before.queue else { return change };
        if let Some(blocked) = blocked {
            draft.delete(blocked);
        }
        match change {
            Change::Write(after) if after.key() == Some(&queue.key) => {
                Change::Write(Record { queue: Some(queue.clone()), ..after })
            }
            _ => {
                let claimed_from = if is_claimed { before.list.as_ref() } else { None };
                draft.leave_queue(id, queue, claimed_from);
                change
            }
        }
    }

    /// Names claimed items to their workers: see [`cancel`](super::super::finish).
    fn announce_cancellations(&self, ids: Vec<Name>, collections: &Collections, draft: &mut Draft<'_>) {
        if ids.is_empty() {
            return;
        }
        let before = self.cancellations.as_ref();
        let known = before.and_then(|entry| Cancellations::decode(entry.value())).unwrap_or_default();
        let value = known.followed_by(ids, draft.limits.value_bytes / 16).encode();
        draft.put(&collections.cancellations, before.map(Entry::stamp), value);
    }
}

/// The items of one caller.
#[derive(Debug)]
struct Call {
    caller: u64,
    ids: Vec<Name>,
    edit: Edit,
    /// The results of the ids that are finished.
    found: Vec<Option<Status>>,
    has_written: bool,
    /// How often its item was recalled.
    recalls: u32,
}

impl Call {
    /// The next batch. Each id may need three entries: its item, its dead letter and its list. With a
    /// key it may need two more.
    fn next_ids(&self, core: &Core) -> &[Name] {
        let rest = self.ids.get(self.found.len()..).unwrap_or_default();
        let entries = if core.collections.has_keys() { 5 } else { 3 };
        &rest[..rest.len().min((core.limits.items / entries).max(1))]
    }

    fn is_finished(&self) -> bool {
        self.found.len() >= self.ids.len()
    }

    fn fail(self, error: &Error) -> Output<Delivery> {
        let mut error = error.duplicate();
        if self.has_written {
            error = error.with_effect(Effect::Unknown);
        }
        Output::Deliver(Delivery::Edited { caller: self.caller, result: Err(error) })
    }
}
