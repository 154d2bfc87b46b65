//! A copy of a semaphore's long queue, which a watch keeps current. This exists only for speed.
//!
//! A listing that admits an entry shows all entries ahead of it, so its cost grows with the permits.
//! The mirror costs two events for each grant, however many there are. `cargo xtask bench fleet permits`
//! measures that.
//!
//! The mirror judges an entry only if it shows that entry (R9). It then has all older ones too, which
//! is what [`Capabilities::watches_keep_order`] promises. It may still have some that are gone, but
//! those admit nothing.

use std::collections::{BTreeMap, BTreeSet};

use super::admission::Capacity;
use super::record::{Kind, Record, Share};
use super::state::Outputs;
use super::watches::MIRROR;
use crate::defects::{Bug, planted};
use crate::engine::Output;
use crate::names::{Collection, Name};
use crate::spi::{Capabilities, Change, Entry, Revision, Stamp, WatchEvent, WatchTarget};

/// A listing with more entries than this costs more than the events of a grant.
const LONG: usize = 9;

#[derive(Clone, Debug)]
pub(super) struct Mirror {
    is_possible: bool,
    /// Whether a listing was long since the mirror was last closed.
    has_seen_long_queue: bool,
    phase: Phase,
}

#[derive(Clone, Debug)]
enum Phase {
    Closed,
    /// The watch runs, and has yet to deliver a snapshot.
    Blind,
    Live(Queue),
}

/// What the mirror says about an own entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reflection {
    Fits,
    /// The entries ahead leave this many permits too few.
    Lacks(u64),
    /// The watch has yet to deliver the entry.
    NotYet,
    /// The mirror has no snapshot. It may get one.
    Blind,
    /// Only a listing can tell: the entry is gone, one ahead disagrees, or the mirror is closed.
    Unable,
}

impl Mirror {
    pub(super) fn new(kind: Kind, capabilities: &Capabilities) -> Self {
        let is_possible = kind.permits().is_some() && capabilities.watches_keep_order;
        Self { is_possible, has_seen_long_queue: false, phase: Phase::Closed }
    }

    pub(super) fn is_open(&self) -> bool {
        !matches!(self.phase, Phase::Closed)
    }

    pub(super) fn is_live(&self) -> bool {
        matches!(self.phase, Phase::Live(_))
    }

    /// Opens the mirror after a listing of many `entries`, if more such listings are likely. They are
    /// if the entry is blocked, or if this is the second one.
    pub(super) fn on_listed(
        &mut self,
        entries: usize,
        is_blocked: bool,
        queue: &Collection,
        out: &mut Outputs,
    ) {
        if !self.is_possible || entries <= LONG || self.is_open() {
            return;
        }
        if is_blocked || self.has_seen_long_queue {
            self.phase = Phase::Blind;
            out.push(Output::Watch { watch_id: MIRROR, target: WatchTarget::Collection(queue.clone()) });
        }
        self.has_seen_long_queue = true;
    }

    pub(super) fn on_watched(&mut self, event: &WatchEvent) {
        match (&mut self.phase, event) {
            (Phase::Closed, _) | (Phase::Blind, WatchEvent::Changed { .. }) => {}
            (_, WatchEvent::Snapshot { entries, revision, .. }) => {
                let mut queue = Queue { complete_up_to: *revision, ..Queue::default() };
                entries.iter().for_each(|entry| queue.put(entry));
                self.phase = Phase::Live(queue);
            }
            (Phase::Live(queue), WatchEvent::Changed { changes, .. }) => {
                changes.iter().for_each(|change| queue.change(change));
            }
            (_, WatchEvent::Interrupted | WatchEvent::Discontinuity(_)) => self.phase = Phase::Blind,
        }
    }

    /// Records that this process has deleted an entry. The watch may report that later.
    pub(super) fn on_deleted(&mut self, stamp: &Stamp) {
        if let Phase::Live(queue) = &mut self.phase {
            queue.remove(stamp);
        }
    }

    /// Judges the own entry of `stamp`, which waits for `share`.
    pub(super) fn reflect(&self, stamp: &Stamp, share: Share, capacity: Capacity) -> Reflection {
        match &self.phase {
            Phase::Closed => Reflection::Unable,
            Phase::Blind => Reflection::Blind,
            Phase::Live(queue) => queue.reflect(stamp, share, capacity),
        }
    }

    /// Closes the mirror once it has cost more than a listing since a caller last waited.
    pub(super) fn close_if_unused(&mut self, is_in_use: bool, out: &mut Outputs) {
        let Phase::Live(queue) = &mut self.phase else { return };
        if is_in_use {
            queue.unused_changes = 0;
        } else if queue.unused_changes > queue.entries.len() {
            self.close(out);
        }
    }

    pub(super) fn close(&mut self, out: &mut Outputs) {
        if self.is_open() {
            out.push(Output::Unwatch { watch_id: MIRROR });
        }
        self.phase = Phase::Closed;
        self.has_seen_long_queue = false;
    }
}

/// The entries of a queue, with the sums that judge one without visiting all.
#[derive(Clone, Debug, Default)]
struct Queue {
    /// By the revision of their creation, which no two share.
    entries: BTreeMap<Revision, Queued>,
    created: BTreeMap<Name, Revision>,
    /// The entries by [`Queued::permits`].
    by_number: BTreeMap<Option<u32>, BTreeSet<Revision>>,
    total_weight: u64,
    /// The watch has reported all entries that were created up to this revision.
    complete_up_to: Revision,
    unused_changes: usize,
}

#[derive(Clone, Copy, Debug)]
struct Queued {
    weight: u64,
    /// The number that its caller has passed; `None` if it is no entry of a semaphore.
    permits: Option<u32>,
}

impl Queue {
    fn change(&mut self, change: &Change) {
        self.unused_changes += 1;
        match change {
            Change::Put(entry) => self.put(entry),
            Change::Removed(stamp) => {
                self.complete_up_to = self.complete_up_to.max(stamp.created());
                self.remove(stamp);
            }
            Change::Touched(_) => {}
        }
    }

    fn put(&mut self, entry: &Entry) {
        // A name may be used again, and the watch may merge the deletion with the next creation.
        self.remove(entry.stamp());
        let record = Record::decode(entry).ok();
        let weight = record.as_ref().map_or(0, |record| record.share.weight());
        let permits = record.and_then(|record| record.kind().permits());
        let created = entry.created();
        self.entries.insert(created, Queued { weight, permits });
        self.created.insert(entry.key().name().clone(), created);
        self.by_number.entry(permits).or_default().insert(created);
        self.total_weight += weight;
        self.complete_up_to = self.complete_up_to.max(created);
    }

    /// Removes the incarnation of `stamp`, or an older one.
    fn remove(&mut self, stamp: &Stamp) {
        let name = stamp.key().name();
        let Some(created) = self.created.get(name).copied().filter(|it| *it <= stamp.created()) else {
            return;
        };
        self.created.remove(name);
        let Some(Queued { weight, permits }) = self.entries.remove(&created) else { return };
        self.total_weight -= weight;
        let same_number = self.by_number.entry(permits).or_default();
        same_number.remove(&created);
        if same_number.is_empty() {
            self.by_number.remove(&permits);
        }
    }

    fn reflect(&self, stamp: &Stamp, share: Share, capacity: Capacity) -> Reflection {
        let created = stamp.created();
        let is_shown = self.created.get(stamp.key().name()) == Some(&created);
        if !is_shown && !planted(Bug::MirrorDecidesEarly) {
            return if self.complete_up_to < created { Reflection::NotYet } else { Reflection::Unable };
        }
        // Few entries are younger than one that waits: about one for each process.
        let from_own: u64 = self.entries.range(created..).map(|(_, queued)| queued.weight).sum();
        let needed = self.total_weight - from_own + share.weight();
        let agrees = |permits: Option<u32>| {
            permits.is_some_and(|permits| capacity.agrees_with(Kind::Semaphore { permits }))
        };
        let is_disputed = self
            .by_number
            .iter()
            .any(|(permits, entries)| !agrees(*permits) && entries.first().is_some_and(|it| *it < created));
        match needed.saturating_sub(capacity.permits()) {
            _ if is_disputed => Reflection::Unable,
            0 => Reflection::Fits,
            missing => Reflection::Lacks(missing),
        }
    }
}
