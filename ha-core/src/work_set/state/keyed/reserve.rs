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
use crate::work_set::record::Layout;
use crate::work_set::state::{Core, Outputs, Purpose, Reply};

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
    pub(crate) fn on_conflict(&mut self, conflict: &Conflict, layout: &Layout) {
        if self.defeats.len() > KEYS_MAX {
            self.defeats.clear();
        }
        for tail in conflict.keys.iter().filter(|key| layout.is_tail(key)) {
            *self.defeats.entry(tail.name().clone()).or_default() += 1;
        }
    }

    pub(crate) fn on_written(&mut self, committed: &Committed, layout: &Layout) {
        let written = committed.stamps.iter().take_while(|_| layout.has_keys()).flatten().map(Stamp::key);
        for tail in written.filter(|key| layout.is_tail(key)) {
            self.defeats.remove(tail.name());
            self.end_if(|known| known.own.as_ref() == Some(tail.name()));
        }
    }

    /// Takes the entry as an adder has read it. Returns the key that the adder has to leave alone.
    pub(crate) fn on_read(&mut self, entry: Option<&Entry>, now: Instant) -> Option<Name> {
        self.known.take_if(|known| entry.is_none_or(|entry| *entry.stamp() != known.stamp));
        let entry = entry.filter(|entry| self.ended.as_ref() != Some(entry.stamp()))?;
        let new = || Reservation { stamp: entry.stamp().clone(), own: None, until: now + LIFETIME };
        let is_foreign = self.known.get_or_insert_with(new).own.is_none();
        Name::parse(str::from_utf8(entry.value()).ok()?).ok().filter(|_| is_foreign)
    }

    fn end_if(&mut self, is_over: impl FnOnce(&mut Reservation) -> bool) {
        if let Some(known) = self.known.take_if(is_over) {
            self.ended = Some(known.stamp);
        }
    }

    /// `has_calls` says whether this process may still want to add to a key.
    pub(crate) fn send(core: &mut Core, has_calls: bool, now: Instant, out: &mut Outputs) -> bool {
        let (reserver, Some(queues)) = (&mut core.reserver, core.layout.queues()) else { return false };
        reserver.end_if(|known| known.until <= now || (known.own.is_some() && !has_calls));
        let starved = reserver.defeats.iter().find(|(_, defeats)| **defeats >= DEFEATS);
        let (step, txn) = if let Some(stamp) = reserver.ended.take() {
            (Step::Delete, Txn::new().delete(stamp))
        } else if let Some(key) = starved.map(|(key, _)| key.clone()) {
            reserver.defeats.remove(&key);
            let txn = Txn::new().create_owned(
                queues.reservation.clone(),
                key.as_str().to_owned(),
                Naming::Reusable,
            );
            (Step::Reserve(key), txn)
        } else {
            return false;
        };
        core.send(Purpose::Reserve(step), txn, out);
        true
    }

    pub(crate) fn on_reply(&mut self, step: Step, reply: Reply, now: Instant) {
        if let (Step::Reserve(key), Reply::Committed(committed)) = (step, reply) {
            let stamp = committed.stamps.into_iter().next().flatten();
            self.known = stamp.map(|stamp| Reservation { stamp, own: Some(key), until: now + LIFETIME });
        }
    }
}
