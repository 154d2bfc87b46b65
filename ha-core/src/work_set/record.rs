//! The stored format of a work-set: its items, workers and tallies.
//!
//! [`lists`](super::lists) has the lists, and [`queues`](super::queues) the queues of keys. All times
//! are in milliseconds since 1970.

use std::borrow::Cow;
use std::fmt::Write;

use bytes::Bytes;

use super::history::{AttemptEnd, History, Occasion};
use super::lists::{has_kept, has_survivors, has_suspects, ready_since, time_of};
use super::options::Retry;
use super::queues::{InQueue, Place, Turn};
use crate::codec::{Reader, Writer};
use crate::defects::{Bug, planted};
use crate::names::Name;
use crate::spi::Entry;

/// The first byte of every value: the version of its format.
pub(super) const FORMAT: u8 = 1;

/// The first byte of an item with a key. The key and the position follow, then an ordinary item.
const WITH_KEY: u8 = 2;
/// The same for an item that has got its turn beside others. Their number follows the position.
const BESIDE_OTHERS: u8 = 3;

/// Stands between the reason of an open item and its history.
///
/// Earlier releases drop what they do not know, and an open item has no spare field. They take the
/// history for a part of the reason, and keep it until they store another reason.
const HISTORY_MARK: char = '\u{1e}';

/// How a history begins. A done item has its [`Times`] in that place, which earlier releases take for
/// a history that they cannot read.
const HISTORY_START: &str = "[{";

/// The first byte of a [`Letter`] with a time. No UTF-8 text has it.
const LETTER_MARK: u8 = 0xff;

/// The stored state of an item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// The item is claimed, or can be claimed from `due` on. 0 means at once.
    Open { due: u64 },
    /// The claim with `token` completed the item at `at`. `until` is the end of its retention,
    /// which earlier releases do not store.
    Done { at: u64, token: u64, until: Option<u64> },
    /// The item is a dead letter since `at`.
    Dead { at: u64 },
}

/// The state that an item is counted in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Counted {
    Ready,
    Claimed,
    Done,
    Dead,
}

/// When an item was added, and when the attempt began that has completed it. 0 means unknown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Times {
    pub(super) added: u64,
    /// Only a done item stores it.
    pub(super) started: u64,
}

impl Times {
    /// The form in an item that is done `at`: how long before that each was, or nothing if it is unknown.
    fn encode(self, at: u64) -> String {
        if self == Self::default() {
            return String::new();
        }
        let mut text = String::from(HISTORY_START);
        for time in [self.added, self.started] {
            if time > 0 {
                write!(text, "{}", at.wrapping_sub(time).cast_signed()).ok();
            }
            text.push(',');
        }
        text
    }

    fn decode(text: &str, at: u64) -> Self {
        let mut fields = text.strip_prefix(HISTORY_START).unwrap_or_default().split(',');
        let mut next = || {
            let before = fields.next().and_then(|field| field.parse::<i64>().ok());
            before.map_or(0, |before| at.wrapping_sub(before.cast_unsigned()))
        };
        Self { added: next(), started: next() }
    }
}

/// The value of an item. A record that is made only to be written borrows its payload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Record<P = Bytes> {
    pub(super) stage: Stage,
    /// The list of an open item, unless it waits for its key. A claim takes the id out of that list,
    /// and does not write the item.
    pub(super) list: Option<Name>,
    /// The key, if the item has one. A done item is stored without it.
    pub(super) queue: Option<InQueue>,
    pub(super) priority: i8,
    /// How often the item was claimed. In the store, this omits the present claim of an open item.
    pub(super) claims: u32,
    pub(super) failures: u32,
    pub(super) abandons: u32,
    /// The reason of the last failure.
    pub(super) reason: String,
    /// A done item is stored without it.
    pub(super) history: History,
    pub(super) times: Times,
    /// The payload, or the result once the item is done.
    pub(super) payload: P,
}

impl Stage {
    /// The token of a cancelled item, which no claim has. Its result is `null`, so a release
    /// without cancellation takes it for a done item.
    pub(super) const CANCELLED: u64 = 0;

    /// The state that the item is counted in, unless it is claimed.
    pub(super) fn counted(&self) -> Counted {
        match self {
            Self::Open { .. } => Counted::Ready,
            Self::Done { .. } => Counted::Done,
            Self::Dead { .. } => Counted::Dead,
        }
    }
}

impl Record {
    /// The latest time that the names of lists can carry, far beyond any clock.
    pub(super) const DUE_MAX: u64 = (1 << 48) - 1;

    pub(super) fn ready(priority: i8, due: u64, payload: Bytes) -> Self {
        let stage = Stage::Open { due };
        Self {
            stage,
            list: None,
            queue: None,
            priority,
            claims: 0,
            failures: 0,
            abandons: 0,
            reason: String::new(),
            history: History::default(),
            times: Times::default(),
            payload,
        }
    }

    pub(super) fn decode(value: &Bytes) -> Option<Self> {
        Record::parse(value, |text| Name::parse(text).ok()).map(|record| record.own(value))
    }

    /// Decodes an item that is open in `list`. Returns `None` for any other item: a list can still
    /// name an id that was removed and added again.
    pub(super) fn of_list(list: &Name, entry: &Entry) -> Option<Self> {
        let name =
            |text: &str| if text == list.as_str() { Some(list.clone()) } else { Name::parse(text).ok() };
        let record = Record::parse(entry.value(), name)?;
        if planted(Bug::NamedMeansOpen) {
            return Some(record.own(entry.value()));
        }
        record.is_open_in(list).then(|| record.own(entry.value()))
    }

    /// Like [`view`](Record::view), with a payload that outlives the entry.
    pub(super) fn read(entry: &Entry) -> Self {
        Record::view(entry).own(entry.value())
    }
}

impl<'a> Record<&'a [u8]> {
    fn parse(value: &'a [u8], name: impl Fn(&str) -> Option<Name>) -> Option<Self> {
        let has_key = matches!(value.first(), Some(&(WITH_KEY | BESIDE_OTHERS)));
        let mut reader = Reader::new(&value[usize::from(has_key)..]);
        let turn = if has_key { Some(Turn::read(&mut reader)?) } else { None };
        let others = if value.first() == Some(&BESIDE_OTHERS) { reader.small()? } else { 0 };
        if reader.number()? != u64::from(FORMAT) {
            return None;
        }
        let tag = reader.number()?;
        let priority = u8::try_from(reader.number()?).ok()?.cast_signed();
        let claims = reader.small()?;
        let failures = reader.small()?;
        let abandons = reader.small()?;
        let one = reader.number()?;
        let two = reader.number()?;
        let text = std::str::from_utf8(reader.bytes()?).ok()?;
        let reason = std::str::from_utf8(reader.bytes()?).ok()?;
        let (stage, list) = match tag {
            0 if turn.is_some() && text.is_empty() => (Stage::Open { due: one }, None),
            0 => (Stage::Open { due: one }, Some(name(text)?)),
            1 => (Stage::Done { at: one, token: two, until: u64::from_str_radix(text, 16).ok() }, None),
            2 => (Stage::Dead { at: one }, None),
            _ => return None,
        };
        let (reason, history) = match (&stage, reason.rsplit_once(HISTORY_MARK)) {
            (Stage::Dead { .. }, _) => (reason, text),
            (_, Some((reason, history))) if history.is_empty() || history.starts_with(HISTORY_START) => {
                (reason, history)
            }
            _ => (reason, ""),
        };
        let reason = reason.into();
        let (history, times) = match stage {
            Stage::Done { at, .. } => (History::default(), Times::decode(history, at)),
            _ => (History(history.into()), Times { added: two, started: 0 }),
        };
        let payload = reader.rest();
        let is_waiting = tag == 0 && list.is_none();
        let place = |position| {
            if is_waiting { Place::Waiting(position) } else { Place::Admitted { position, others } }
        };
        let turn = if tag == 1 { None } else { turn };
        let queue = turn.map(|it| InQueue { key: it.key, place: place(it.position) });
        Some(Self {
            stage,
            list,
            queue,
            priority,
            claims,
            failures,
            abandons,
            reason,
            history,
            times,
            payload,
        })
    }

    /// Decodes an item without copying. An unreadable one becomes a dead letter, so that no worker
    /// handles it.
    pub(super) fn view(entry: &'a Entry) -> Self {
        Self::parse(entry.value(), |text| Name::parse(text).ok()).unwrap_or_else(|| Self {
            stage: Stage::Dead { at: 0 },
            list: None,
            queue: None,
            priority: 0,
            claims: 0,
            failures: 0,
            abandons: 0,
            reason: "its record is not one that this release can read; redrive it to try, or remove it"
                .into(),
            history: History::default(),
            times: Times::default(),
            payload: entry.value(),
        })
    }

    /// Makes the payload a slice of `value`, which the record was parsed from.
    fn own(self, value: &Bytes) -> Record {
        let payload = value.slice_ref(self.payload);
        self.with_payload(payload)
    }

    /// Copies the payload. A slice would keep the whole answer of the store in memory.
    pub(super) fn detach(self) -> Record {
        let payload = Bytes::copy_from_slice(self.payload);
        self.with_payload(payload)
    }

    fn with_payload(self, payload: Bytes) -> Record {
        let Self { stage, list, queue, priority, claims, failures, abandons, reason, history, times, .. } =
            self;
        Record { stage, list, queue, priority, claims, failures, abandons, reason, history, times, payload }
    }
}

impl<P: AsRef<[u8]> + Clone> Record<P> {
    /// Encodes the item. `list` is its new list, if it is open.
    pub(super) fn encode(&self, list: Option<&Name>) -> Bytes {
        let (tag, one, two) = match self.stage {
            Stage::Open { due } => (0, due, self.times.added),
            Stage::Done { at, token, .. } => (1, at, token),
            Stage::Dead { at } => (2, at, self.times.added),
        };
        // Earlier releases ignore the field of the list in an item that has ended.
        let (text, history): (Cow<'_, str>, Cow<'_, str>) = match self.stage {
            Stage::Open { .. } => (list.map_or("", Name::as_str).into(), self.history.0.as_str().into()),
            Stage::Done { at, until, .. } => {
                (until.map(|it| format!("{it:x}")).unwrap_or_default().into(), self.times.encode(at).into())
            }
            Stage::Dead { .. } => (self.history.0.as_str().into(), "".into()),
        };
        // A mark in the reason itself must not pass for the start of a history.
        let needs_mark = !history.is_empty() || self.reason.contains(HISTORY_MARK);
        let reason: Cow<'_, str> = if needs_mark && !matches!(self.stage, Stage::Dead { .. }) {
            format!("{}{HISTORY_MARK}{history}", self.reason).into()
        } else {
            self.reason.as_str().into()
        };
        let claims = u64::from(self.claims);
        let failures = u64::from(self.failures);
        let abandons = u64::from(self.abandons);
        let priority = u64::from(self.priority.cast_unsigned());
        let numbers = [u64::from(FORMAT), tag, priority, claims, failures, abandons, one, two];
        let texts = [&*text, &*reason];
        let payload = self.payload.as_ref();
        // With the exact capacity, `Bytes` needs no second allocation to remember the spare room.
        let length = numbers.into_iter().map(Writer::length_of).sum::<usize>()
            + texts.iter().map(|text| Writer::length_of(text.len() as u64) + text.len()).sum::<usize>()
            + payload.len();
        let queue = if matches!(self.stage, Stage::Done { .. }) { None } else { self.queue.as_ref() };
        let mut writer = Writer::with_capacity(length + queue.map_or(0, |it| it.key.as_str().len() + 13));
        if let Some(queue) = queue {
            writer.number(u64::from(if queue.others() > 0 { BESIDE_OTHERS } else { WITH_KEY }));
            writer.bytes(queue.key.as_str().as_bytes());
            writer.number(queue.position());
            if queue.others() > 0 {
                writer.number(queue.others().into());
            }
        }
        numbers.into_iter().for_each(|number| writer.number(number));
        texts.into_iter().for_each(|text| writer.bytes(text.as_bytes()));
        writer.raw(payload);
        writer.finish().into()
    }

    /// Counts the present claim.
    pub(super) fn claimed(self) -> Self {
        Self { claims: self.claims.saturating_add(1), ..self }
    }

    /// Adds the present claim to the history.
    pub(super) fn noting(self, occasion: Occasion<'_>, end: AttemptEnd, reason: &str) -> Self {
        Self { history: self.history.with(self.claims, occasion, end, reason), ..self }
    }

    /// The reason of a postponement does not replace that of a failure that still counts.
    pub(super) fn note_postponement(&mut self, reason: String, retry: Retry) {
        if retry.consecutive_failures {
            self.failures = 0;
        }
        if self.failures == 0 {
            self.reason = reason;
        }
    }

    /// Counts an abandoned claim. The item is ready again, or a dead letter after `most` of them.
    pub(super) fn abandoned(self, most: u32, now: u64, reason: &str) -> Self {
        let abandons = self.abandons.saturating_add(1);
        let (stage, reason) = if abandons >= most.max(1) {
            (Stage::Dead { at: now }, reason.into())
        } else {
            (Stage::Open { due: 0 }, self.reason)
        };
        Self { stage, reason, abandons, ..self }
    }

    /// Whether the item is in a list of suspects.
    pub(super) fn is_suspect(&self) -> bool {
        self.list.as_ref().is_some_and(has_suspects)
    }

    /// Whether the item waits for an earlier item of its key.
    pub(super) fn is_queued(&self) -> bool {
        matches!(self.queue, Some(InQueue { place: Place::Waiting(_), .. }))
    }

    /// Whether the item is in a list of survivors.
    pub(super) fn is_survivor(&self) -> bool {
        self.list.as_ref().is_some_and(has_survivors)
    }

    /// Whether a worker keeps the item between its polls. Its list does not exist.
    pub(super) fn is_kept(&self) -> bool {
        self.list.as_ref().is_some_and(has_kept)
    }

    /// Since when the item could be claimed from its list.
    pub(super) fn since(&self) -> Option<u64> {
        let since = if self.stage == (Stage::Open { due: 0 }) { ready_since } else { time_of };
        self.list.as_ref().filter(|list| !has_kept(list)).and_then(since)
    }

    /// Whether the item is open and names `list`.
    pub(super) fn is_open_in(&self, list: &Name) -> bool {
        matches!(self.stage, Stage::Open { .. }) && self.list.as_ref() == Some(list)
    }
}

impl<P: AsRef<[u8]>> Record<P> {
    /// A copy that borrows the payload, as the base of the item's next value.
    pub(super) fn borrowed(&self) -> Record<&[u8]> {
        Record {
            stage: self.stage.clone(),
            list: self.list.clone(),
            queue: self.queue.clone(),
            priority: self.priority,
            claims: self.claims,
            failures: self.failures,
            abandons: self.abandons,
            reason: self.reason.clone(),
            history: self.history.clone(),
            times: self.times,
            payload: self.payload.as_ref(),
        }
    }

    /// The key, if the item has one.
    pub(super) fn key(&self) -> Option<&Name> {
        self.queue.as_ref().map(|queue| &queue.key)
    }

    /// The bytes of the fields that can be long.
    pub(super) fn size(&self) -> usize {
        self.payload.as_ref().len() + self.reason.len() + self.history.0.len()
    }
}

/// The value of an entry in `dead`. It repeats what a filter needs of the item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Letter<'a> {
    /// When the item died. Earlier releases write only the reason, and never read it.
    pub(super) at: Option<u64>,
    pub(super) reason: &'a str,
}

impl<'a> Letter<'a> {
    pub(super) fn encode(at: u64, reason: &str) -> Bytes {
        let mut writer = Writer::default();
        writer.raw(&[LETTER_MARK]);
        writer.number(at);
        writer.raw(reason.as_bytes());
        writer.finish().into()
    }

    pub(super) fn decode(value: &'a [u8]) -> Self {
        let mut reader = Reader::new(value.strip_prefix(&[LETTER_MARK]).unwrap_or(value));
        let at = if value.first() == Some(&LETTER_MARK) { reader.number() } else { None };
        Self { at, reason: std::str::from_utf8(reader.rest()).unwrap_or_default() }
    }
}

/// The value of a worker entry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Worker {
    /// Whether the worker claims items. Other workers then leave it some lists.
    pub(super) claims: bool,
    /// When an item is due that this worker has delayed; 0 for none. A change makes waiting workers
    /// read `later`.
    pub(super) due: u64,
    /// Whether the worker wakes idle workers. Releases without dispatchers do not read that far.
    pub(super) is_dispatcher: bool,
    /// Whether it does that for the lists of a work-set with keys, which a dispatcher of an earlier
    /// release cannot see.
    pub(super) dispatches_keys: bool,
    pub(super) keeping: Keeping,
    pub(super) condition: Condition,
    /// How many earlier workers of its node have crashed lately.
    pub(super) crashes: u32,
}

/// What a worker announces about the outcomes of its attempts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Condition {
    /// Nothing, as in a work-set where no worker has ever failed everything.
    #[default]
    Unstated = 0,
    /// All of its latest attempts have failed, or its node keeps crashing.
    Failing = 1,
    /// Most of its attempts succeed, and it takes what a failing worker leaves.
    Serving = 2,
}

/// What a worker announces about the items that it keeps between polls.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Keeping {
    /// How many it may keep now.
    pub(super) most: u32,
    /// How many it keeps.
    pub(super) items: u32,
    /// Whether its handlers could not poll more.
    pub(super) is_busy: bool,
}

impl Worker {
    /// The fields behind `due` are left out from the end, as long as they are zero.
    pub(super) fn encode(self) -> Bytes {
        let Keeping { most, items, is_busy } = self.keeping;
        let dispatches_keys = self.is_dispatcher && self.dispatches_keys;
        let optional = [
            self.is_dispatcher.into(),
            dispatches_keys.into(),
            most,
            items,
            is_busy.into(),
            self.condition as u32,
            self.crashes,
        ];
        let written = optional.iter().rposition(|number| *number != 0).map_or(0, |last| last + 1);
        let mut writer = Writer::default();
        [u64::from(FORMAT), u64::from(self.claims), self.due]
            .into_iter()
            .chain(optional.into_iter().take(written).map(u64::from))
            .for_each(|number| writer.number(number));
        writer.finish().into()
    }

    pub(super) fn decode(value: &[u8]) -> Option<Self> {
        let mut reader = Reader::new(value);
        let is_known = reader.number()? == u64::from(FORMAT);
        let claims = reader.number()? == 1;
        let due = reader.number()?;
        let mut optional = || reader.small().unwrap_or(0);
        let is_dispatcher = optional() == 1;
        let dispatches_keys = optional() == 1 && is_dispatcher;
        let keeping = Keeping { most: optional(), items: optional(), is_busy: optional() == 1 };
        let condition = match optional() {
            1 => Condition::Failing,
            2 => Condition::Serving,
            _ => Condition::Unstated,
        };
        let crashes = optional();
        is_known.then_some(Self { claims, due, is_dispatcher, dispatches_keys, keeping, condition, crashes })
    }
}

/// The value of an entry in `idle`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct IdleWorker {
    /// How many items the worker takes when it is woken.
    pub(super) wanted: usize,
}

impl IdleWorker {
    pub(super) fn encode(self) -> Bytes {
        let mut writer = Writer::default();
        writer.number(u64::from(FORMAT));
        writer.number(self.wanted as u64);
        writer.finish().into()
    }

    pub(super) fn decode(value: &[u8]) -> Option<Self> {
        let mut reader = Reader::new(value);
        let is_known = reader.number()? == u64::from(FORMAT);
        is_known.then_some(Self { wanted: usize::try_from(reader.number()?).ok()? })
    }
}

/// By how much one worker has changed the number of items in each state, or the sum of those.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Tally {
    pub(super) ready: i64,
    pub(super) claimed: i64,
    pub(super) done: i64,
    pub(super) dead: i64,
}

impl Tally {
    /// Sums the readable ones among these entries.
    pub(super) fn sum<'a>(tallies: impl IntoIterator<Item = &'a Entry>) -> Self {
        let mut sum = Self::default();
        for tally in tallies.into_iter().filter_map(|entry| Self::decode(entry.value())) {
            sum.add(tally);
        }
        sum
    }

    /// Saturates, because the numbers come from the store.
    pub(super) fn add(&mut self, other: Self) {
        self.ready = self.ready.saturating_add(other.ready);
        self.claimed = self.claimed.saturating_add(other.claimed);
        self.done = self.done.saturating_add(other.done);
        self.dead = self.dead.saturating_add(other.dead);
    }

    /// Counts items that go from one state to another.
    pub(super) fn step(&mut self, items: usize, from: Option<Counted>, to: Option<Counted>) {
        let items = i64::try_from(items).unwrap_or(i64::MAX);
        for (state, by) in [(from, -items), (to, items)] {
            let count = match state {
                Some(Counted::Ready) => &mut self.ready,
                Some(Counted::Claimed) => &mut self.claimed,
                Some(Counted::Done) => &mut self.done,
                Some(Counted::Dead) => &mut self.dead,
                None => continue,
            };
            *count = count.saturating_add(by);
        }
    }

    pub(super) fn encode(self) -> Bytes {
        let mut writer = Writer::default();
        writer.number(u64::from(FORMAT));
        for number in [self.ready, self.claimed, self.done, self.dead] {
            writer.signed(number);
        }
        writer.finish().into()
    }

    pub(super) fn decode(value: &[u8]) -> Option<Self> {
        let mut reader = Reader::new(value);
        let is_known = reader.number()? == u64::from(FORMAT);
        let mut signed = || reader.signed();
        let tally = Self { ready: signed()?, claimed: signed()?, done: signed()?, dead: signed()? };
        is_known.then_some(tally)
    }
}

#[cfg(test)]
mod tests;
