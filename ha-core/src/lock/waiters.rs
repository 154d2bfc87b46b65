//! The callers of this process that wait for a share of a lock, in the order of their calls.

use std::collections::{BTreeMap, VecDeque};

use super::entry::{StoredEntry, Value};
use super::record::Share;
use super::state::{Delivery, Outputs};
use crate::defects::{Bug, planted};
use crate::engine::Output;
use crate::error::Error;
use crate::note::Note;
use crate::spi::Stamp;
use crate::time::Instant;

/// How long a waiter waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Patience {
    Forever,
    Until(Instant),
    /// The call is a *try*: it fails as soon as it is known to be blocked.
    None,
}

#[derive(Clone, Debug)]
pub(super) struct Waiter {
    pub(super) id: u64,
    pub(super) share: Share,
    patience: Patience,
    note: Note,
    /// The tag of the first request after the call. Only from that on do answers show its present.
    pub(super) first_tag: u64,
}

impl Waiter {
    pub(super) fn is_try(&self) -> bool {
        self.patience == Patience::None
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        match self.patience {
            Patience::Until(deadline) => Some(deadline),
            Patience::Forever | Patience::None => None,
        }
    }

    /// The value of an entry that is created for this waiter.
    pub(super) fn value(&self) -> Value {
        Value { share: self.share, note: self.note.clone() }
    }

    /// Whether `entry` can serve this waiter, even if it was queued for another one.
    pub(super) fn can_use(&self, entry: &StoredEntry) -> bool {
        if planted(Bug::PlaceLostWithItsCaller) {
            return entry.stored == self.value();
        }
        entry.can_serve(self.share)
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Waiters {
    queue: VecDeque<Waiter>,
    /// The notes by waiter. A note outlasts a grant that could not be delivered.
    notes: BTreeMap<u64, Note>,
}

impl Waiters {
    pub(super) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Waiter> {
        self.queue.iter()
    }

    pub(super) fn get(&self, position: usize) -> Option<&Waiter> {
        self.queue.get(position)
    }

    pub(super) fn set_note(&mut self, id: u64, note: Note) {
        if note.is_empty() {
            self.notes.remove(&id);
        } else {
            self.notes.insert(id, note);
        }
    }

    /// Makes a waiter with its note. It does not wait yet.
    pub(super) fn make(&self, id: u64, share: Share, patience: Patience, first_tag: u64) -> Waiter {
        Waiter { id, share, patience, note: self.notes.get(&id).cloned().unwrap_or_default(), first_tag }
    }

    pub(super) fn push(&mut self, waiter: Waiter) {
        self.queue.push_back(waiter);
    }

    /// Inserts a waiter before those that called later.
    pub(super) fn put_back(&mut self, waiter: Waiter) {
        let at = self.queue.partition_point(|other| other.id < waiter.id);
        self.queue.insert(at, waiter);
    }

    pub(super) fn remove(&mut self, id: u64) {
        self.queue.retain(|waiter| waiter.id != id);
    }

    pub(super) fn grant_first(&mut self, entry: &StoredEntry, stamp: Stamp, out: &mut Outputs) {
        if let Some(Waiter { id: waiter, patience, .. }) = self.queue.pop_front() {
            let share = entry.share;
            let entry = entry.id;
            out.push(Output::Deliver(Delivery::Granted { waiter, entry, share, stamp, patience }));
        }
    }

    /// Answers the tries that `is_blocked` chooses as contended, except those among the first `spared`
    /// waiters. Returns whether there were any.
    pub(super) fn contend_tries(
        &mut self,
        spared: usize,
        is_blocked: impl Fn(&Waiter) -> bool,
        out: &mut Outputs,
    ) -> bool {
        let before = self.queue.len();
        let mut seen = 0;
        self.queue.retain(|waiter| {
            seen += 1;
            let is_contended = seen > spared && waiter.is_try() && is_blocked(waiter);
            if is_contended {
                out.push(Output::Deliver(Delivery::Contended { waiter: waiter.id }));
            }
            !is_contended
        });
        self.queue.len() < before
    }

    pub(super) fn reject_all(&mut self, error: impl Fn() -> Error, out: &mut Outputs) {
        self.reject(|_| true, |_| error(), out);
    }

    /// Fails the tries with an error that the other waiters wait out.
    pub(super) fn reject_tries(&mut self, error: &Error, out: &mut Outputs) {
        self.reject(Waiter::is_try, |_| error.duplicate(), out);
    }

    pub(super) fn reject(
        &mut self,
        fails: impl Fn(&Waiter) -> bool,
        error: impl Fn(&Waiter) -> Error,
        out: &mut Outputs,
    ) {
        self.dismiss(fails, |waiter| Delivery::Rejected { waiter: waiter.id, error: error(waiter) }, out);
    }

    /// Removes the waiters that `leaves` chooses, and gives each its `answer`.
    pub(super) fn dismiss(
        &mut self,
        leaves: impl Fn(&Waiter) -> bool,
        answer: impl Fn(&Waiter) -> Delivery,
        out: &mut Outputs,
    ) {
        self.queue.retain(|waiter| {
            let is_dismissed = leaves(waiter);
            if is_dismissed {
                out.push(Output::Deliver(answer(waiter)));
            }
            !is_dismissed
        });
    }
}
