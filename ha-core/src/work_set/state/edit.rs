//! Redrives and removes items.
//!
//! The editor serves one caller at a time, in batches. It reads the items and their dead letters,
//! and for a removal also their lists. Its write requires the entries that it changes to be as they
//! were read. After a conflict it reads the batch again.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::claim::Claimer;
use super::txn::{Draft, Items, Position, found_items, read_items};
use super::workers::OwnWrites;
use super::{Core, Delivery, Outputs, Purpose, Reply, pop_if, session_lost};
use crate::engine::{Context, Output, invariant};
use crate::error::{Effect, Error, ErrorKind};
use crate::names::Name;
use crate::spi::{Committed, Entry, Listing, Page, Stamp, Txn};
use crate::work_set::lists::List;
use crate::work_set::record::{Counted, Record, Stage};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::work_set) enum Edit {
    /// Makes dead letters ready again, as if they had never failed.
    Redrive,
    /// Deletes items in any state.
    Remove,
}

#[derive(Debug, Default)]
pub(super) struct Editor {
    calls: VecDeque<Call>,
}

/// Each step concerns the next batch of the first call.
#[derive(Debug)]
pub(super) enum Step {
    /// Reads the items and their dead letters.
    ReadItems,
    /// Reads the lists of the open items that are to be removed.
    ReadLists(Batch),
    /// Changes the items for which `changed` is true.
    Write { changed: Vec<bool>, own: OwnWrites },
}

/// The entries of a batch, as they were read.
#[derive(Debug)]
pub(super) struct Batch {
    items: Items,
    letters: BTreeMap<Name, Stamp>,
    lists: Vec<(Stamp, List)>,
}

impl Editor {
    pub(super) fn push(&mut self, caller: u64, ids: Vec<Name>, edit: Edit) {
        self.calls.push_back(Call { caller, ids, edit, changed: Vec::new() });
    }

    pub(super) fn is_empty(&self) -> bool {
        self.calls.is_empty()
    }

    pub(super) fn check_invariants(&self, core: &Core) {
        invariant(
            !is_writing(core) || self.calls.front().is_some_and(|call| !call.is_finished()),
            "the caller of an edit stays first in the queue while its write is under way",
        );
    }

    pub(super) fn send(&mut self, core: &mut Core, out: &mut Outputs) -> bool {
        self.answer_finished(out);
        let Some(call) = self.calls.front().filter(|_| core.workers.me.is_some()) else { return false };
        let ids = call.next_ids(core);
        let read_letter = |txn: Txn, id: &Name| txn.read_back(core.keys.dead.clone(), Page::only(id.clone()));
        let txn = ids.iter().fold(read_items(Txn::new(), &core.keys, ids), read_letter);
        core.send(Purpose::Edit(Step::ReadItems), txn, out);
        true
    }

    pub(super) fn on_reply(
        &mut self,
        step: Step,
        reply: Reply,
        core: &mut Core,
        claimer: &mut Claimer,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        match (step, reply) {
            (Step::ReadItems, Reply::Committed(committed)) => {
                self.on_items_read(committed, core, context, out)
            }
            (Step::ReadLists(batch), Reply::Committed(committed)) => {
                let decode = |entry: Entry| Some((entry.stamp().clone(), List::decode(entry.value())?));
                let lists = committed.reads.into_iter().flat_map(Listing::into_entries).filter_map(decode);
                self.send_write(Batch { lists: lists.collect(), ..batch }, core, context, out);
            }
            (Step::Write { changed, own }, Reply::Committed(committed)) => {
                core.workers.on_written(&own, &committed);
                if let Some(call) = self.calls.front_mut() {
                    call.changed.extend(changed);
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
    }

    fn on_items_read(
        &mut self,
        mut committed: Committed,
        core: &mut Core,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        let Some(call) = self.calls.front() else { return };
        let letters = committed.reads.split_off(call.next_ids(core).len().min(committed.reads.len()));
        let letters = letters.into_iter().flat_map(Listing::into_entries);
        let letters = letters.map(|entry| (entry.key().name().clone(), entry.stamp().clone())).collect();
        let batch = Batch { items: found_items(committed), letters, lists: Vec::new() };
        // Only its list shows whether an open item is claimed. A removal also takes the id out of
        // it.
        let list_of = |(_, record): &(Stamp, Record)| match record.stage {
            Stage::Open { due } => Some((core.keys.lists(due), record.list.clone()?)),
            _ => None,
        };
        let lists: BTreeSet<_> = batch.items.values().filter_map(list_of).collect();
        if lists.is_empty() || call.edit != Edit::Remove {
            return self.send_write(batch, core, context, out);
        }
        let mut txn = Txn::new();
        for (collection, name) in lists {
            txn = txn.read_back(collection.clone(), Page::only(name));
        }
        core.send(Purpose::Edit(Step::ReadLists(batch)), txn, out);
    }

    fn send_write(&mut self, batch: Batch, core: &mut Core, context: &Context<'_>, out: &mut Outputs) {
        let (Some(call), Some(mut draft)) = (self.calls.front_mut(), core.draft(context)) else { return };
        let changed = batch.write(call.edit, call.next_ids(core), &mut draft);
        if draft.is_empty() {
            call.changed.extend(changed);
            return;
        }
        let (txn, own) = draft.finish();
        core.send(Purpose::Edit(Step::Write { changed, own }), txn, out);
    }

    /// Answers the finished calls at the head of the queue.
    pub(super) fn answer_finished(&mut self, out: &mut Outputs) {
        while let Some(call) = pop_if(&mut self.calls, Call::is_finished) {
            out.push(Output::Deliver(Delivery::Edited { caller: call.caller, result: Ok(call.changed) }));
        }
    }

    /// Fails all calls but the one whose write is under way.
    pub(super) fn fail_unsent(&mut self, error: &Error, core: &Core, out: &mut Outputs) {
        let sent = usize::from(is_writing(core)).min(self.calls.len());
        out.extend(self.calls.drain(sent..).map(|call| call.fail(error)));
    }

    fn fail_first(&mut self, error: &Error, out: &mut Outputs) {
        out.extend(self.calls.pop_front().map(|call| call.fail(error)));
    }
}

fn is_writing(core: &Core) -> bool {
    matches!(core.under_way(), Some(Purpose::Edit(Step::Write { .. })))
}

impl Batch {
    /// Adds the changes to `draft`. Returns for each id whether its item changes.
    fn write(mut self, edit: Edit, ids: &[Name], draft: &mut Draft<'_>) -> Vec<bool> {
        let (mut changed, mut shortened) = (Vec::new(), BTreeSet::new());
        for (at, id) in ids.iter().enumerate() {
            // An id that is repeated counts only the first time.
            match (self.items.get(id).filter(|_| !ids[..at].contains(id)), edit) {
                (Some((stamp, record)), Edit::Remove) => {
                    let names_it = |(stamp, list): &(Stamp, List)| {
                        record.is_open_in(stamp.key().name()) && list.ids.contains(id)
                    };
                    let from = match (self.lists.iter().position(names_it), &record.stage) {
                        (Some(list), _) => {
                            self.lists[list].1.ids.retain(|other| other != id);
                            shortened.insert(list);
                            Counted::Ready
                        }
                        (None, Stage::Open { .. }) => Counted::Claimed,
                        (None, stage) => stage.counted(),
                    };
                    draft.delete_item(stamp, from);
                }
                (Some((stamp, record @ Record { stage: Stage::Dead { .. }, .. })), Edit::Redrive) => {
                    let fresh = Record::ready(record.priority, 0, record.payload.clone());
                    let fresh = Record { claims: record.claims, ..fresh };
                    draft.update_item(stamp.clone(), Counted::Dead, &fresh, Position::Last);
                }
                _ => {
                    changed.push(false);
                    continue;
                }
            }
            changed.push(true);
            if let Some(letter) = self.letters.get(id) {
                draft.delete(letter);
            }
        }
        for (stamp, list) in shortened.into_iter().map(|at| &self.lists[at]) {
            draft.shorten(stamp, list.encode_unless_empty());
        }
        changed
    }
}

/// The items of one caller.
#[derive(Debug)]
struct Call {
    caller: u64,
    ids: Vec<Name>,
    edit: Edit,
    /// The results of the ids that are finished.
    changed: Vec<bool>,
}

impl Call {
    /// The next batch. Each id may need three entries: its item, its dead letter and its list.
    fn next_ids(&self, core: &Core) -> &[Name] {
        let rest = self.ids.get(self.changed.len()..).unwrap_or_default();
        &rest[..rest.len().min((core.limits.items / 3).max(1))]
    }

    fn is_finished(&self) -> bool {
        self.changed.len() >= self.ids.len()
    }

    fn fail(self, error: &Error) -> Output<Delivery> {
        let mut error = error.duplicate();
        if self.changed.contains(&true) {
            error = error.with_effect(Effect::Unknown);
        }
        Output::Deliver(Delivery::Edited { caller: self.caller, result: Err(error) })
    }
}
