//! The record of recent uses that all processes of a rate limit share.
//!
//! The ledger is one persistent entry. It lists *batches* of uses, each with its age. A process
//! adds a batch if the young ones leave room for it. Its write requires the entry to be unchanged,
//! so no two processes spend the same room.
//!
//! # Why no wall clock is needed
//!
//! The entry stores ages, not times. A writer measures them when it sends its request, and a reader
//! counts on from the arrival of its answer, each on its own monotonic clock. The request comes
//! before the answer, so a batch is never taken to be older than it is. Each write passes on what
//! its writer has counted.
//!
//! A use begins when its caller gets the answer, which can be long after the write. So a new batch
//! has a negative age, the *grace*. If the answer takes longer than that, the uses are not handed
//! out.
//!
//! The time that a process has counted since the last write ends with that process. So while the
//! rate has no room, the process *saves* the ages now and then: it writes them without a new batch.

use std::time::Duration;

use super::Rate;
use crate::codec::{Reader, Writer};
use crate::defects::{Bug, planted};
use crate::names::Key;
use crate::spi::{Entry, Naming, Operation, Stamp};
use crate::time::Instant;

/// The first byte of the value: the version of its format.
const FORMAT: u64 = 1;
/// The most batches. More are merged, which makes some uses count a little longer.
const BATCHES: usize = 64;
/// A use counts for one part in this many longer, because clocks differ in speed.
const DRIFT: i64 = 1_000;
/// A process that finds no room saves the ages once it has known the entry for this long.
const SAVE_AFTER: Duration = Duration::from_secs(60);

/// This process's copy of the ledger.
#[derive(Debug)]
pub(crate) struct Ledger {
    key: Key,
    /// The state of the entry that `uses` shows; `None` if there was no entry.
    stamp: Option<Stamp>,
    uses: Uses,
    /// The id of an own batch that was not handed out. The next write drops it.
    unused: Option<u64>,
    grace: Duration,
    grace_min: Duration,
    save_at: Instant,
}

/// The value of the entry.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Uses {
    /// The largest id that a batch has had.
    last_id: u64,
    /// The oldest first.
    batches: Vec<Batch>,
}

/// Uses that began together. Times are in microseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Batch {
    id: u64,
    count: u32,
    /// The span of the rate under which they began.
    span: i64,
    /// They began no later than this, on the clock of this process.
    begun: i64,
}

/// A write of the ledger that is under way.
#[derive(Debug)]
pub(crate) struct Charge {
    uses: Uses,
    /// The id of the new batch, if there is one.
    id: Option<u64>,
    sent: Instant,
}

impl Ledger {
    /// `grace` is the time for an answer. It grows while the store is slower.
    pub(crate) fn new(key: Key, grace: Duration) -> Self {
        let save_at = Instant::from_start(SAVE_AFTER);
        Self { key, stamp: None, uses: Uses::default(), unused: None, grace, grace_min: grace, save_at }
    }

    pub(crate) fn key(&self) -> &Key {
        &self.key
    }

    pub(crate) fn stamp(&self) -> Option<&Stamp> {
        self.stamp.as_ref()
    }

    pub(crate) fn grace(&self) -> Duration {
        self.grace
    }

    /// Drops the copy. After a rollback, the same ids can mean other batches.
    pub(crate) fn forget(&mut self) {
        (self.stamp, self.uses, self.unused) = (None, Uses::default(), None);
    }

    /// Takes in the entry as it has just arrived from the store.
    pub(crate) fn observe(&mut self, entry: Option<&Entry>, now: Instant) {
        let Some(entry) = entry else { return self.forget() };
        match &self.stamp {
            Some(known) if !known.is_same_incarnation(entry.stamp()) => self.forget(),
            Some(known) if known == entry.stamp() || known.modified() > entry.stamp().modified() => return,
            _ => {}
        }
        // Only a change by hand makes the entry unreadable. It then counts like a deleted one.
        let mut uses = Uses::decode(entry.value(), micros(now)).unwrap_or_default();
        for batch in &mut uses.batches {
            if let Some(known) = self.uses.batches.iter().find(|known| known.id == batch.id) {
                batch.begun = batch.begun.min(known.begun);
            }
        }
        uses.batches.sort_by_key(|batch| batch.begun);
        (self.stamp, self.uses, self.save_at) = (Some(entry.stamp().clone()), uses, now + SAVE_AFTER);
    }

    /// How many uses may begin now.
    pub(crate) fn room(&self, rate: Rate, now: Instant) -> u32 {
        let young = self.counted().filter(|batch| micros(now) < batch.end(span_of(rate)));
        young.fold(rate.count(), |room, batch| room.saturating_sub(batch.count))
    }

    /// When there is room for `uses`, unless another process takes it.
    pub(crate) fn room_at(&self, rate: Rate, uses: u32) -> Instant {
        let mut count = uses;
        let in_the_way = self.counted().rev().find(|batch| {
            count = count.saturating_add(batch.count);
            count > rate.count()
        });
        let end = in_the_way.map_or(0, |batch| batch.end(span_of(rate)));
        Instant::from_start(Duration::from_micros(u64::try_from(end).unwrap_or(0)))
    }

    /// When the ages are to be saved next.
    pub(crate) fn save_at(&self) -> Instant {
        self.save_at
    }

    /// Whether the ages are to be saved now. A write that fails is not repeated before its time.
    pub(crate) fn take_save(&mut self, now: Instant) -> bool {
        let is_due = self.save_at <= now;
        if is_due {
            self.save_at = now + SAVE_AFTER;
        }
        is_due
    }

    /// Builds the write that adds `count` uses. Without a rate it only saves the ages, which
    /// makes the write of any other process fail.
    pub(crate) fn charge(&self, rate: Option<Rate>, count: u32, now: Instant) -> (Operation, Charge) {
        let span = rate.map_or(0, span_of);
        let is_young = |batch: &&Batch| micros(now) < batch.end(batch.span.max(span));
        let batches = self.counted().filter(is_young).copied().collect();
        let mut uses = Uses { last_id: self.uses.last_id, batches };
        uses.merge_down_to(BATCHES - 1);
        let id = rate.map(|_| uses.add(count, span, micros(now + self.grace)));
        let value = uses.encode(micros(now)).into();
        let operation = match self.stamp.clone() {
            Some(stamp) => Operation::Update { stamp, value },
            None => {
                Operation::Create { key: self.key.clone(), value, owned: false, naming: Naming::Reusable }
            }
        };
        (operation, Charge { uses, id, sent: now })
    }

    /// Takes in the answer to a write that was applied. Returns whether its uses may begin now.
    pub(crate) fn on_charged(&mut self, charge: Charge, stamp: Option<Stamp>, now: Instant) -> bool {
        let took = now.saturating_since(charge.sent);
        let is_in_time = charge.id.is_none() || took <= self.grace;
        (self.stamp, self.uses, self.save_at) = (stamp, charge.uses, now + SAVE_AFTER);
        self.unused = charge.id.filter(|_| !is_in_time);
        // One stall of the store must not make the next uses count for much longer.
        self.grace = (took * 3).clamp(self.grace * 3 / 4, self.grace * 4).max(self.grace_min);
        if planted(Bug::LateUseHandedOut) {
            return true;
        }
        is_in_time
    }

    /// Notes that the uses of the last write have begun by `now`, which is before their grace ends.
    pub(crate) fn on_begun(&mut self, now: Instant) {
        let Uses { last_id, batches } = &mut self.uses;
        if let Some(batch) = batches.iter_mut().find(|batch| batch.id == *last_id) {
            batch.begun = batch.begun.min(micros(now));
        }
        batches.sort_by_key(|batch| batch.begun);
    }

    fn counted(&self) -> impl DoubleEndedIterator<Item = &Batch> {
        self.uses.batches.iter().filter(|batch| Some(batch.id) != self.unused)
    }
}

impl Charge {
    /// Whether the write adds a batch.
    pub(crate) fn has_uses(&self) -> bool {
        self.id.is_some()
    }
}

impl Batch {
    /// When its uses stop counting for a rate with this span.
    fn end(&self, span: i64) -> i64 {
        // `begun` is rounded down to microseconds.
        self.begun.saturating_add(span).saturating_add(span / DRIFT + 1)
    }
}

impl Uses {
    /// Adds a batch, and returns its id.
    fn add(&mut self, count: u32, span: i64, begun: i64) -> u64 {
        self.last_id = self.last_id.wrapping_add(1);
        let at = self.batches.partition_point(|batch| batch.begun <= begun);
        self.batches.insert(at, Batch { id: self.last_id, count, span, begun });
        self.last_id
    }

    /// Merges the neighbours that lose the least by it. The result has the age of the younger one,
    /// and a new id, because readers know the old ids by other ages.
    fn merge_down_to(&mut self, most: usize) {
        let loss = |older: &Batch, younger: &Batch| {
            younger.begun.saturating_sub(older.begun).saturating_mul(older.count.into())
        };
        while self.batches.len() > most {
            let at = (1..self.batches.len()).min_by_key(|at| loss(&self.batches[at - 1], &self.batches[*at]));
            let Some(at) = at else { return };
            let (younger, older) = (self.batches.remove(at), self.batches.remove(at - 1));
            self.add(older.count.saturating_add(younger.count), older.span.max(younger.span), younger.begun);
        }
    }

    /// After the format and the last id, each batch has its id, count, span and age. The age is in
    /// zigzag encoding.
    pub(super) fn encode(&self, now: i64) -> Vec<u8> {
        let mut writer = Writer::default();
        writer.number(FORMAT);
        writer.number(self.last_id);
        for batch in &self.batches {
            writer.number(batch.id);
            writer.number(batch.count.into());
            writer.number(batch.span.cast_unsigned());
            writer.signed(now.saturating_sub(batch.begun));
        }
        writer.finish()
    }

    pub(super) fn decode(value: &[u8], now: i64) -> Option<Self> {
        let mut reader = Reader::new(value);
        if reader.number()? != FORMAT {
            return None;
        }
        let mut uses = Self { last_id: reader.number()?, batches: Vec::new() };
        while !reader.is_empty() && uses.batches.len() < BATCHES {
            let (id, count, span) = (reader.number()?, reader.small()?, reader.number()?.try_into().ok()?);
            uses.batches.push(Batch { id, count, span, begun: now.checked_sub(reader.signed()?)? });
        }
        reader.is_empty().then_some(uses)
    }
}

fn micros(at: Instant) -> i64 {
    (at.nanos() / 1_000).cast_signed()
}

fn span_of(rate: Rate) -> i64 {
    i64::try_from(rate.span().as_micros()).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests;
