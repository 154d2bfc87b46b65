//! The record of recent uses that all processes of a rate limit share.
//!
//! The ledger is one persistent entry. It lists *batches* of uses, each with its age. A process
//! adds a batch if the young ones leave room for it. Its write requires the entry to be unchanged,
//! so no two processes spend the same room.
//!
//! # Ages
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
//! # Times
//!
//! Ages miss the time between a write and the next look at the entry. So a writer also stores, in
//! the same commit, the [`Times`] of the batches on the store's clock. Each is an upper bound. A
//! process that finds a batch late reads that clock, and *dates* the batch by the difference. It
//! uses only times that it knew before it asked, so a clock that goes back makes no batch older.
//!
//! An id means the same batch for as long as the entry exists. So a time stays true when another
//! process writes the ledger alone. A batch without a time on the present clock keeps its age.
//!
//! What a process has counted for such a batch ends with that process. So while the rate has no
//! room, the process *saves* the ledger: it writes it without a new batch. It does so at once if
//! that adds times, and otherwise once a minute.

use std::time::Duration;

use bytes::Bytes;

use super::Rate;
use super::clock::{Sample, StoreClock, micros, whole_micros};
use super::times::Times;
use crate::codec::{Reader, Writer};
use crate::defects::{Bug, planted};
use crate::names::{Key, Name};
use crate::spi::{ClockReading, Entry, Naming, Operation, Page, Stamp};
use crate::stored::{Content, Rule};
use crate::time::Instant;
use crate::view::View;

/// The names of the ledger and of its times. Their collection has no other entry.
pub(crate) const USES: &str = "uses";
const TIMES: &str = "times";
pub(crate) const RULE: Rule = Rule::new(Content::Rate).only(&[USES, TIMES]);

/// The first byte of the value: the version of its format.
const FORMAT: u64 = 1;
/// The most batches. More are merged, which makes some uses count a little longer.
const BATCHES: usize = 64;
/// A use counts for one part in this many longer, because clocks differ in speed.
const DRIFT: i64 = 1_000;
/// A process that finds no room saves the ages once it has known the entry for this long.
const SAVE_AFTER: Duration = Duration::from_secs(60);
/// A batch that is seen within this time of its write, or within the grace, is not worth dating.
const PROMPT: Duration = Duration::from_millis(100);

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
    /// When the copy was last known to be current.
    current_at: Option<Instant>,
    /// The entry of the times, if there was one.
    times: Option<(Stamp, Times)>,
    clock: StoreClock,
    /// Whether batches were found late since the clock was last asked.
    is_undated: bool,
    /// The times that the reading under way dates the batches by.
    dating: Option<Times>,
    /// Whether the store's clock has jumped ahead since this process last wrote the times.
    has_jumped: bool,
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
    /// Whether this process has found it late and has not dated it. It may be much older.
    is_undated: bool,
}

/// A write of the ledger that is under way.
#[derive(Debug)]
pub(crate) struct Charge {
    uses: Uses,
    /// The id of the new batch, if there is one.
    id: Option<u64>,
    /// The times, if the write has them.
    times: Option<Times>,
    sent: Instant,
}

impl Ledger {
    /// `grace` is the time for an answer. It grows while the store is slower.
    pub(crate) fn new(key: Key, grace: Duration) -> Self {
        Self {
            key,
            stamp: None,
            uses: Uses::default(),
            unused: None,
            grace,
            grace_min: grace,
            save_at: Instant::from_start(SAVE_AFTER),
            current_at: None,
            times: None,
            clock: StoreClock::default(),
            is_undated: false,
            dating: None,
            has_jumped: false,
        }
    }

    pub(crate) fn key(&self) -> &Key {
        &self.key
    }

    /// The page of the ledger's collection that has the ledger and its times.
    pub(crate) fn page() -> Page {
        // It leaves room for entries that a later release adds.
        Page::by_name(8)
    }

    pub(crate) fn stamp(&self) -> Option<&Stamp> {
        self.stamp.as_ref()
    }

    pub(crate) fn grace(&self) -> Duration {
        self.grace
    }

    /// Drops the copy. After a rollback, the same ids can mean other batches.
    pub(crate) fn forget(&mut self) {
        self.forget_uses();
        self.times = None;
        self.current_at = None;
    }

    fn forget_uses(&mut self) {
        self.stamp = None;
        self.uses = Uses::default();
        self.unused = None;
        self.is_undated = false;
        self.dating = None;
    }

    /// Takes in the [`page`](Self::page) as it has just arrived from the store.
    pub(crate) fn observe(&mut self, entries: &[Entry], now: Instant) {
        let find = |key: &Key| entries.iter().find(|entry| entry.key() == key);
        match find(&self.key) {
            Some(entry) => self.adopt(entry, self.is_late(now), now),
            None => self.forget_uses(),
        }
        self.times = find(&times_key(&self.key)).map(times_of);
        self.current_at = Some(now);
    }

    /// Takes in the view of a watch, which may lag. `is_change` says that the watch has reported a
    /// write as it happened. Returns whether the view has the ledger.
    pub(crate) fn observe_watched(&mut self, view: &View, is_change: bool, now: Instant) -> bool {
        if !view.is_known() {
            return false;
        }
        let Some(entry) = view.get(&self.key) else { return false };
        self.adopt(entry, !is_change && self.is_late(now), now);
        let known = self.times.as_ref().map(|(stamp, _)| stamp.modified());
        if let Some(newer) = view.get(&times_key(&self.key)).filter(|it| Some(it.stamp().modified()) > known)
        {
            self.times = Some(times_of(newer));
        }
        true
    }

    /// Whether a write that this process finds now may be long ago.
    fn is_late(&self, now: Instant) -> bool {
        self.current_at.is_none_or(|at| at + PROMPT.max(self.grace) < now)
    }

    fn adopt(&mut self, entry: &Entry, is_late: bool, now: Instant) {
        match &self.stamp {
            Some(known) if !known.is_same_incarnation(entry.stamp()) => self.forget_uses(),
            Some(known) if known == entry.stamp() || known.modified() > entry.stamp().modified() => return,
            _ => {}
        }
        // Only a change by hand makes the entry unreadable. It then counts like a deleted one.
        let mut uses = Uses::decode(entry.value(), micros(now)).unwrap_or_default();
        for batch in &mut uses.batches {
            if let Some(known) = self.uses.batches.iter().find(|known| known.id == batch.id) {
                batch.begun = batch.begun.min(known.begun);
                batch.is_undated = known.is_undated;
            } else {
                batch.is_undated = is_late;
                self.is_undated |= is_late;
            }
        }
        uses.batches.sort_by_key(|batch| batch.begun);
        self.stamp = Some(entry.stamp().clone());
        self.uses = uses;
        self.save_at = now + SAVE_AFTER;
    }

    // The store's clock ---------------------------------------------------------------------------

    /// Whether the next decision has to wait until batches are dated.
    pub(crate) fn awaits_dating(&self, now: Instant) -> bool {
        self.clock.is_asked() || (self.is_undated && self.clock.may_ask(now))
    }

    /// Whether the answer of the store's clock is outstanding.
    pub(crate) fn is_asking_clock(&self) -> bool {
        self.clock.is_asked()
    }

    /// Returns whether the caller has to read the store's clock for [`on_clock`](Self::on_clock).
    /// That is so if batches are to be dated, or if a batch is to be added without a fresh reading.
    pub(crate) fn ask_clock(&mut self, adds_batch: bool, now: Instant) -> bool {
        let is_needed = self.is_undated || (adds_batch && self.clock.fresh(now).is_none());
        if !is_needed || !self.clock.may_ask(now) {
            return false;
        }
        self.clock.ask(now);
        self.dating = self.is_undated.then(|| self.stored_times().cloned().unwrap_or_default());
        self.is_undated = false;
        true
    }

    /// Takes in the reading of the store's clock; `None` if there is none.
    pub(crate) fn on_clock(&mut self, reading: Option<&ClockReading>, now: Instant) {
        self.has_jumped |= self.clock.on_answer(reading, now);
        let Some(times) = self.dating.take() else { return };
        let sample = if reading.is_some() { self.clock.latest() } else { None };
        let Some(sample) = sample else {
            self.is_undated = true;
            return;
        };
        let is_usable = self.is_comparable(&times, sample);
        for batch in &mut self.uses.batches {
            let stored = if is_usable { times.begun.get(&batch.id) } else { None };
            // A much later time shows that the clock has gone back.
            let latest = sample.time_of_uses(batch.begun).saturating_add(sample.tolerance());
            if let Some(stored) = stored.filter(|stored| **stored <= latest) {
                batch.begun = batch.begun.min(sample.own_time_by(*stored));
                batch.is_undated = false;
            } else if batch.is_undated {
                self.save_at = now;
            }
        }
        self.uses.batches.sort_by_key(|batch| batch.begun);
    }

    /// The stored times, if they were written together with this incarnation of the ledger.
    fn stored_times(&self) -> Option<&Times> {
        let ledger = self.stamp.as_ref()?;
        let (stamp, times) = self.times.as_ref()?;
        belong_together(ledger, stamp).then_some(times)
    }

    fn is_comparable(&self, times: &Times, sample: &Sample) -> bool {
        planted(Bug::OtherClockBelieved) || (times.clock == sample.clock && !self.has_jumped)
    }

    /// The times for a write of `uses`. A stored time is passed on, because each conversion between
    /// the two clocks makes a batch a little younger.
    fn times_for(&self, uses: &Uses, sample: &Sample) -> Times {
        let stored = self.stored_times().filter(|times| self.is_comparable(times, sample));
        let time_of = |batch: &Batch| {
            let own = sample.time_of_uses(batch.begun);
            let stored = stored.and_then(|times| times.begun.get(&batch.id));
            (batch.id, stored.map_or(own, |stored| own.min(*stored)))
        };
        Times { clock: sample.clock.clone(), begun: uses.batches.iter().map(time_of).collect() }
    }

    // Room ----------------------------------------------------------------------------------------

    /// How many uses may begin now.
    pub(crate) fn room(&self, rate: Rate, now: Instant) -> u32 {
        let young = self.counted().filter(|batch| micros(now) < batch.end(span_of(rate)));
        young.fold(rate.count(), |room, batch| room.saturating_sub(batch.count))
    }

    /// When there is room for `uses`, unless another process takes it.
    pub(crate) fn room_at(&self, rate: Rate, uses: u32) -> Instant {
        let end = self.in_the_way(rate, uses).map_or(0, |batch| batch.end(span_of(rate)));
        Instant::from_start(Duration::from_micros(u64::try_from(end).unwrap_or(0)))
    }

    /// Whether the room for `uses` depends on a batch that may be older than is proven.
    pub(crate) fn is_cautious(&self, rate: Rate, uses: u32) -> bool {
        self.in_the_way(rate, uses).is_some_and(|batch| batch.is_undated)
    }

    /// The youngest batch that has to end before there is room for `uses`.
    fn in_the_way(&self, rate: Rate, uses: u32) -> Option<&Batch> {
        let mut count = uses;
        self.counted().rev().find(|batch| {
            count = count.saturating_add(batch.count);
            count > rate.count()
        })
    }

    // Writes --------------------------------------------------------------------------------------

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
    pub(crate) fn charge(&self, rate: Option<Rate>, count: u32, now: Instant) -> (Vec<Operation>, Charge) {
        let span = rate.map_or(0, span_of);
        let is_young = |batch: &&Batch| micros(now) < batch.end(batch.span.max(span));
        let batches = self.counted().filter(is_young).copied().collect();
        let mut uses = Uses { last_id: self.uses.last_id, batches };
        uses.merge_down_to(BATCHES - 1);
        let id = rate.map(|_| uses.add(count, span, micros(now + self.grace)));
        let sample = if uses.batches.is_empty() { None } else { self.clock.fresh(now) };
        let times = sample.map(|sample| self.times_for(&uses, sample));
        let mut operations = vec![write(self.key.clone(), self.stamp(), uses.encode(micros(now)).into())];
        if let Some(times) = &times {
            let stamp = self.times.as_ref().map(|(stamp, _)| stamp);
            operations.push(write(times_key(&self.key), stamp, times.encode().into()));
        }
        (operations, Charge { uses, id, times, sent: now })
    }

    /// Takes in the answer to a write that was applied. `stamps` begins with those of its
    /// operations. Returns whether its uses may begin now.
    pub(crate) fn on_charged(&mut self, charge: Charge, stamps: &[Option<Stamp>], now: Instant) -> bool {
        let stamp = stamps.first().cloned().flatten();
        let of_times = stamps.get(1).cloned().flatten();
        if let Some(times) = charge.times {
            self.times = of_times.map(|stamp| (stamp, times));
            self.has_jumped = false;
        }
        self.current_at = Some(now);
        let took = now.saturating_since(charge.sent);
        let is_in_time = charge.id.is_none() || took <= self.grace;
        self.stamp = stamp;
        self.uses = charge.uses;
        self.save_at = now + SAVE_AFTER;
        self.unused = if is_in_time { None } else { charge.id };
        // One pause of the store must not make the next uses count for much longer.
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
    pub(super) fn count(&self) -> u64 {
        self.batches.iter().map(|batch| u64::from(batch.count)).sum()
    }

    /// The span of the rate under which the latest use began.
    pub(super) fn latest_span_ms(&self) -> Option<u64> {
        self.batches.last().map(|batch| batch.span.cast_unsigned() / 1_000)
    }

    /// Adds a batch, and returns its id.
    fn add(&mut self, count: u32, span: i64, begun: i64) -> u64 {
        self.last_id = self.last_id.wrapping_add(1);
        let at = self.batches.partition_point(|batch| batch.begun <= begun);
        self.batches.insert(at, Batch { id: self.last_id, count, span, begun, is_undated: false });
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
            let younger = self.batches.remove(at);
            let older = self.batches.remove(at - 1);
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
            let id = reader.number()?;
            let count = reader.small()?;
            let span = reader.number()?.try_into().ok()?;
            let begun = now.checked_sub(reader.signed()?)?;
            uses.batches.push(Batch { id, count, span, begun, is_undated: false });
        }
        reader.is_empty().then_some(uses)
    }
}

/// The key of the times of the ledger at `ledger`.
pub(super) fn times_key(ledger: &Key) -> Key {
    ledger.collection().key(Name::internal(TIMES))
}

/// Whether the `times` were written together with this incarnation of the `ledger`.
pub(super) fn belong_together(ledger: &Stamp, times: &Stamp) -> bool {
    (ledger.created()..=ledger.modified()).contains(&times.modified())
}

/// An unreadable entry dates no batch, and the next write replaces it.
fn times_of(entry: &Entry) -> (Stamp, Times) {
    (entry.stamp().clone(), Times::decode(entry.value()).unwrap_or_default())
}

fn write(key: Key, stamp: Option<&Stamp>, value: Bytes) -> Operation {
    match stamp.cloned() {
        Some(stamp) => Operation::Update { stamp, value },
        None => Operation::Create { key, value, owned: false, naming: Naming::Reusable },
    }
}

fn span_of(rate: Rate) -> i64 {
    whole_micros(rate.span())
}

#[cfg(test)]
mod tests;
