//! Changing items by hand: dead letters that get another chance, items that are not wanted any more.

use std::collections::{BTreeMap, BTreeSet};

use super::add::found;
use super::txn::{Draft, Sent, Standing};
use super::{Answer, Asked, Delivery, Outputs, State, answered, pop_if};
use crate::engine::{Context, Output};
use crate::error::{Effect, Error, ErrorKind};
use crate::names::{Collection, Name};
use crate::spi::{Committed, Entry, Listing, Page, Stamp, Txn};
use crate::work_set::lists::List;
use crate::work_set::record::{Counted, Record, Stage};

/// What to do with items.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::work_set) enum Edit {
    /// Dead letters become ready again, as if they had never failed.
    Redrive,
    /// They are forgotten, in whatever state they are.
    Remove,
}

/// Items that a caller wants changed, and which of them have been looked at and changed.
#[derive(Debug)]
pub(super) struct Editing {
    pub(super) caller: u64,
    ids: Vec<Name>,
    edit: Edit,
    changed: Vec<bool>,
}

impl Editing {
    pub(super) fn new(caller: u64, ids: Vec<Name>, edit: Edit) -> Self {
        Self { caller, ids, edit, changed: Vec::new() }
    }

    /// Tells its caller that it is not done, or not all of it.
    pub(super) fn failed(self, error: &Error) -> Output<Delivery> {
        let mut error = error.duplicate();
        if self.changed.contains(&true) {
            error = error.with_effect(Effect::Unknown);
        }
        answered(self.caller, Err(error))
    }

    /// The next of its items.
    fn next(&self, count: usize) -> Vec<Name> {
        self.ids.iter().skip(self.changed.len()).take(count).cloned().collect()
    }
}

/// What was found of the next items of a caller.
#[derive(Debug)]
pub(super) struct Seen {
    items: BTreeMap<Name, (Stamp, Record)>,
    letters: BTreeMap<Name, Stamp>,
}

#[derive(Debug)]
pub(super) struct Sending {
    sent: Sent,
    changed: Vec<bool>,
}

impl State {
    pub(super) fn answer_edits(&mut self, out: &mut Outputs) {
        while let Some(done) = pop_if(&mut self.edits, |edit| edit.changed.len() >= edit.ids.len()) {
            out.push(answered(done.caller, Ok(Answer::Edited(done.changed))));
        }
    }

    /// Looks at the next items that are to be changed.
    pub(super) fn edit(&mut self, out: &mut Outputs) -> bool {
        self.answer_edits(out);
        let Some(ids) = self.edits.front().map(|edit| edit.next(self.edits_at_once())) else { return false };
        if self.me.is_none() {
            return false;
        }
        let letter = |txn: Txn, id: &Name| txn.read_back(self.keys.dead.clone(), Page::only(id.clone()));
        let txn = ids.iter().fold(self.read_items(&ids), letter);
        self.ask(Asked::EditRead, txn, out);
        true
    }

    /// An item, its letter, and the list that it is in.
    fn edits_at_once(&self) -> usize {
        (self.limits.reads / 3).max(1)
    }

    pub(super) fn edit_read(&mut self, mut committed: Committed, context: &Context<'_>, out: &mut Outputs) {
        let Some(editing) = self.edits.front() else { return };
        let count = editing.next(self.edits_at_once()).len();
        let letters = committed.reads.split_off(count.min(committed.reads.len()));
        let letters = letters.into_iter().flat_map(Listing::into_entries);
        let letters = letters.map(|entry| (entry.key().name().clone(), entry.stamp().clone())).collect();
        let seen = Seen { items: found(committed), letters };
        // An open item is in its list, or claimed. Where it is removed, its list does not name it any more.
        let list = |(_, record): &(Stamp, Record)| match record.stage {
            Stage::Open { due } => Some((self.keys.lists(due), record.list.clone()?)),
            _ => None,
        };
        let lists: BTreeSet<_> = seen.items.values().filter_map(list).collect();
        if lists.is_empty() || editing.edit != Edit::Remove {
            return self.edit_seen(seen, Vec::new(), context, out);
        }
        let read = |txn: Txn, (of, name): (&Collection, Name)| txn.read_back(of.clone(), Page::only(name));
        let txn = lists.into_iter().fold(Txn::new(), read);
        self.ask(Asked::EditLook(seen), txn, out);
    }

    pub(super) fn edit_seen(
        &mut self,
        seen: Seen,
        lists: Vec<Listing>,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        let at_once = self.edits_at_once();
        let (Some(me), Some(editing)) = (&self.me, self.edits.front_mut()) else { return };
        let lists = lists.into_iter().flat_map(Listing::into_entries);
        let list = |entry: Entry| Some((entry.stamp().clone(), List::decode(entry.value())?));
        let mut lists: Vec<(Stamp, List)> = lists.filter_map(list).collect();
        let mut shortened = BTreeSet::new();
        let ids = editing.next(at_once);
        let mut draft = Draft::new(&self.keys, me, self.limits, context);
        let mut changed: Vec<bool> = Vec::new();
        for (at, id) in ids.iter().enumerate() {
            let known = seen.items.get(id).filter(|_| !ids[..at].contains(id));
            match (known, editing.edit) {
                (Some((stamp, record)), Edit::Remove) => {
                    let is_in = |(stamp, list): &(Stamp, List)| {
                        record.is_open_in(stamp.key().name()) && list.ids.contains(id)
                    };
                    let from = match (lists.iter().position(is_in), &record.stage) {
                        (Some(list), _) => {
                            lists[list].1.ids.retain(|other| other != id);
                            shortened.insert(list);
                            Counted::Ready
                        }
                        (None, Stage::Open { .. }) => Counted::Claimed,
                        (None, stage) => stage.counted(),
                    };
                    draft.delete(stamp, from);
                }
                (Some((stamp, record)), Edit::Redrive) if matches!(record.stage, Stage::Dead { .. }) => {
                    let again = Record {
                        claims: record.claims,
                        ..Record::ready(record.priority, 0, record.payload.clone())
                    };
                    draft.update(stamp.clone(), Counted::Dead, &again, Standing::Last);
                }
                _ => {
                    changed.push(false);
                    continue;
                }
            }
            changed.push(true);
            if let Some(letter) = seen.letters.get(id) {
                draft.remove(letter);
            }
        }
        for (stamp, list) in shortened.into_iter().map(|at| &lists[at]) {
            draft.shorten(stamp, list.rest());
        }
        if draft.is_empty() {
            editing.changed.append(&mut changed);
            return;
        }
        let (txn, sent) = draft.finish();
        self.ask(Asked::EditWrite(Sending { sent, changed }), txn, out);
    }

    pub(super) fn edited(&mut self, mut sending: Sending, committed: &Committed) {
        if let Some(me) = &mut self.me {
            me.sent(&sending.sent, committed);
        }
        if let Some(edit) = self.edits.front_mut() {
            edit.changed.append(&mut sending.changed);
        }
        self.hunt.stir();
    }

    /// The answer belongs to a history that is over: what the items are now does not show whether they were changed.
    pub(super) fn edit_voided(&mut self, out: &mut Outputs) {
        let reason =
            "the store went back while the answer was on its way; some may have been changed: ask again";
        let error = self.reject("edit items", ErrorKind::Recovering, reason).with_effect(Effect::Unknown);
        self.edit_failed(&error, out);
    }

    pub(super) fn edit_failed(&mut self, error: &Error, out: &mut Outputs) {
        out.extend(self.edits.pop_front().map(|edit| edit.failed(error)));
    }
}
