//! Lets a slow producer add to a key that a faster one keeps busy.
//!
//! An addition requires the tail to be as it was read, so the faster producer always wins. A process
//! that has lost several times *reserves* the key, in an entry that each adder reads with its tails.
//! Other adders leave that key alone until the entry is deleted, or has grown old.
//!
//! No guarantee rests on this. A process that ignores the entry only causes conflicts.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::names::Name;
use crate::spi::{Committed, Conflict, Entry, Naming, Stamp, Txn};
use crate::time::Instant;
use crate::work_set::collections::Collections;
use crate::work_set::state::Reply;

/// A key is reserved after this many conflicts in a row.
const DEFEATS: u32 = 4;
/// Any process deletes a reservation that it has known for this long.
const LIFETIME: Duration = Duration::from_secs(5);
/// The counts of more keys than this are forgotten. Calls that fail leave theirs behind.
const KEYS_MAX: usize = 1_000;

#[derive(Debug, Default)]
pub(crate) struct Reserver {
    defeats: BTreeMap<Name, u32>,
    known: Option<Reservation>,
    /// The entry that is to be deleted.
    ended: Option<Stamp>,
}

#[derive(Debug)]
struct Reservation {
    stamp: Stamp,
    /// The key, if this process has reserved it.
    own: Option<Name>,
    until: Instant,
}

#[derive(Debug)]
pub(crate) enum Step {
    Reserve(Name),
    Delete,
}

impl Reserver {
    pub(crate) fn on_conflict(&mut self, conflict: &Conflict, collections: &Collections) {
        if self.defeats.len() > KEYS_MAX {
            self.defeats.clear();
        }
        for tail in conflict.keys.iter().filter(|key| collections.is_tail(key)) {
            *self.defeats.entry(tail.name().clone()).or_default() += 1;
        }
    }

    pub(crate) fn on_written(&mut self, committed: &Committed, collections: &Collections) {
        if !collections.has_keys() {
            return;
        }
        let written = committed.stamps.iter().flatten().map(Stamp::key);
        for tail in written.filter(|key| collections.is_tail(key)) {
            self.defeats.remove(tail.name());
            if self.own_key() == Some(tail.name()) {
                self.end();
            }
        }
    }

    /// Takes the entry as an adder has read it. Returns the key that the adder has to leave alone.
    pub(crate) fn on_read(&mut self, entry: Option<&Entry>, now: Instant) -> Option<Name> {
        if self.known.as_ref().map(|known| &known.stamp) != entry.map(Entry::stamp) {
            self.known = None;
        }
        let entry = entry?;
        if self.ended.as_ref() == Some(entry.stamp()) {
            return None;
        }
        if self.known.is_none() {
            self.known = Some(Reservation { stamp: entry.stamp().clone(), own: None, until: now + LIFETIME });
        }
        if self.own_key().is_some() {
            return None;
        }
        let key = str::from_utf8(entry.value()).ok()?;
        Name::parse(key).ok()
    }

    /// The key that this process has reserved.
    fn own_key(&self) -> Option<&Name> {
        self.known.as_ref()?.own.as_ref()
    }

    /// Has the known reservation deleted.
    fn end(&mut self) {
        if let Some(known) = self.known.take() {
            self.ended = Some(known.stamp);
        }
    }

    /// `has_calls` says whether this process may still want to add to a key.
    pub(crate) fn next_request(
        &mut self,
        collections: &Collections,
        has_calls: bool,
        now: Instant,
    ) -> Option<(Step, Txn)> {
        let reservation = &collections.queues()?.reservation;
        let has_expired = self.known.as_ref().is_some_and(|known| known.until <= now);
        let is_unused = self.own_key().is_some() && !has_calls;
        if has_expired || is_unused {
            self.end();
        }
        if let Some(stamp) = self.ended.take() {
            return Some((Step::Delete, Txn::new().delete(stamp)));
        }
        let (starved, _) = self.defeats.iter().find(|(_, defeats)| **defeats >= DEFEATS)?;
        let key = starved.clone();
        self.defeats.remove(&key);
        let txn = Txn::new().create_owned(reservation.clone(), key.as_str().to_owned(), Naming::Reusable);
        Some((Step::Reserve(key), txn.granting_nothing()))
    }

    pub(crate) fn on_reply(&mut self, step: Step, reply: Reply, now: Instant) {
        if let Step::Reserve(key) = step
            && let Reply::Committed(committed) = reply
        {
            let stamp = committed.stamps.into_iter().next().flatten();
            self.known = stamp.map(|stamp| Reservation { stamp, own: Some(key), until: now + LIFETIME });
        }
    }
}
