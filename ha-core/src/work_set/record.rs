//! What the entries of a work-set say of items and workers, and where they are.

use bytes::Bytes;

use super::lists::has_suspects;
use crate::codec::{Reader, Writer};
use crate::defects::{Bug, planted};
use crate::names::{Collection, Name};
use crate::spi::Entry;

/// The first byte of every value: the form of the rest.
pub(super) const FORMAT: u8 = 1;

/// The collections of one work-set.
#[derive(Clone, Debug)]
pub(super) struct Keys {
    /// The items, by id.
    pub(super) items: Collection,
    /// Lists of items that can be claimed, the most urgent first, then the oldest.
    pub(super) ready: Collection,
    /// Lists of items that can be claimed from some time on, the earliest first.
    pub(super) later: Collection,
    /// What was claimed together, by worker.
    pub(super) claims: Collection,
    /// The workers: entries that vanish with their sessions, under names that are never used again.
    pub(super) workers: Collection,
    /// The workers that sleep until a lookout deletes their entry. Each vanishes with its session.
    pub(super) idle: Collection,
    /// Lists of items that were completed together, the earliest first.
    pub(super) done: Collection,
    /// The dead letters, by id.
    pub(super) dead: Collection,
    /// By how much each worker changed the number of items in each state.
    pub(super) tallies: Collection,
}

impl Keys {
    pub(super) fn new(name: &Name) -> Self {
        let of = |part: &str| Collection::of("work", &[name, &Name::internal(part)]);
        Self {
            items: of("item"),
            ready: of("ready"),
            later: of("later"),
            claims: of("claim"),
            workers: of("worker"),
            idle: of("idle"),
            done: of("done"),
            dead: of("dead"),
            tallies: of("tally"),
        }
    }

    /// Where the lists are of what is open and due then.
    pub(super) fn lists(&self, due: u64) -> &Collection {
        if due == 0 { &self.ready } else { &self.later }
    }
}

/// What has become of an item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// It is to be done: it can be claimed once `due`, in milliseconds since 1970, has passed, or is claimed.
    Open { due: u64 },
    /// It was completed at `at` under the claim that the commit of revision `token` made. Its worker
    /// wants it remembered `until` then; earlier releases do not say.
    Done { at: u64, token: u64, until: Option<u64> },
    /// It is a dead letter since `at`.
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

/// The value of an item. Its payload is borrowed where a record is only made to be written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Record<P = Bytes> {
    pub(super) stage: Stage,
    /// The list that was created with it, if it is open. Whoever claims the item takes it out of there, and writes nothing here.
    pub(super) list: Option<Name>,
    pub(super) priority: i8,
    /// How often it was claimed. Of one that is open, not counting the present claim.
    pub(super) claims: u32,
    pub(super) failures: u32,
    pub(super) abandons: u32,
    /// Why it failed last.
    pub(super) reason: String,
    /// What is to be done; once it is done, the result.
    pub(super) payload: P,
}

impl Stage {
    /// What it counts as, unless it is claimed.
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
        let (stage, reason) = (Stage::Open { due }, String::new());
        Self { stage, list: None, priority, claims: 0, failures: 0, abandons: 0, reason, payload }
    }

    #[cfg(test)]
    pub(super) fn decode(value: &Bytes) -> Option<Self> {
        Record::parse(value, |text| Name::parse(text).ok()).map(|record| record.own(value))
    }

    /// What an entry says, if `list` is where the item was to be claimed. Another list may name it as well: of an earlier life of the item, or what is not there any more.
    pub(super) fn of_list(list: &Name, entry: &Entry) -> Option<Self> {
        let name =
            |text: &str| if text == list.as_str() { Some(list.clone()) } else { Name::parse(text).ok() };
        let record = Record::parse(entry.value(), name)?;
        let is_it = record.is_open_in(list) || planted(Bug::NamedMeansOpen);
        is_it.then(|| record.own(entry.value()))
    }

    /// What an entry says.
    pub(super) fn read(entry: &Entry) -> Self {
        Record::view(entry).own(entry.value())
    }

    /// The same, to be written in another form.
    pub(super) fn borrowed(&self) -> Record<&[u8]> {
        let Self { stage, list, priority, claims, failures, abandons, reason, payload } = self;
        Record {
            stage: stage.clone(),
            list: list.clone(),
            priority: *priority,
            claims: *claims,
            failures: *failures,
            abandons: *abandons,
            reason: reason.clone(),
            payload,
        }
    }
}

impl<'a> Record<&'a [u8]> {
    fn parse(value: &'a [u8], name: impl Fn(&str) -> Option<Name>) -> Option<Self> {
        let mut reader = Reader::new(value);
        if reader.number()? != u64::from(FORMAT) {
            return None;
        }
        let tag = reader.number()?;
        let priority = u8::try_from(reader.number()?).ok()?.cast_signed();
        let (claims, failures, abandons) = (reader.small()?, reader.small()?, reader.small()?);
        let (one, two) = (reader.number()?, reader.number()?);
        let text = std::str::from_utf8(reader.bytes()?).ok()?;
        let reason = std::str::from_utf8(reader.bytes()?).ok()?.into();
        let (stage, list) = match tag {
            0 => (Stage::Open { due: one }, Some(name(text)?)),
            1 => (Stage::Done { at: one, token: two, until: u64::from_str_radix(text, 16).ok() }, None),
            2 => (Stage::Dead { at: one }, None),
            _ => return None,
        };
        Some(Self { stage, list, priority, claims, failures, abandons, reason, payload: reader.rest() })
    }

    /// What an entry says. One that says nothing that this release understands is shown as a dead letter, so that nobody works on it.
    pub(super) fn view(entry: &'a Entry) -> Self {
        Self::parse(entry.value(), |text| Name::parse(text).ok()).unwrap_or_else(|| Self {
            stage: Stage::Dead { at: 0 },
            list: None,
            priority: 0,
            claims: 0,
            failures: 0,
            abandons: 0,
            reason: "its record is not one that this release can read; redrive it to try, or remove it"
                .into(),
            payload: entry.value(),
        })
    }

    /// The same, with a payload that is a part of `value`.
    fn own(self, value: &Bytes) -> Record {
        let Self { stage, list, priority, claims, failures, abandons, reason, payload } = self;
        let payload = value.slice_ref(payload);
        Record { stage, list, priority, claims, failures, abandons, reason, payload }
    }
}

impl<P: AsRef<[u8]> + Clone> Record<P> {
    /// The value of an item that is filed in `list`, if it is open.
    pub(super) fn encode(&self, list: Option<&Name>) -> Bytes {
        let (tag, one, two) = match self.stage {
            Stage::Open { due } => (0, due, 0),
            Stage::Done { at, token, .. } => (1, at, token),
            Stage::Dead { at } => (2, at, 0),
        };
        // In the place of the list, which earlier releases skip once an item is done.
        let until = match self.stage {
            Stage::Done { until: Some(until), .. } => format!("{until:x}"),
            _ => String::new(),
        };
        let text = list.map_or(until.as_str(), Name::as_str);
        let [claims, failures, abandons] = [self.claims, self.failures, self.abandons].map(u64::from);
        let priority = u64::from(self.priority.cast_unsigned());
        let numbers = [u64::from(FORMAT), tag, priority, claims, failures, abandons, one, two];
        let texts = [text, self.reason.as_str()];
        let payload = self.payload.as_ref();
        // As long as it is to be: what is spare would have to be remembered apart.
        let length = numbers.into_iter().map(Writer::length_of).sum::<usize>()
            + texts.iter().map(|text| Writer::length_of(text.len() as u64) + text.len()).sum::<usize>()
            + payload.len();
        let mut writer = Writer::with_capacity(length);
        numbers.into_iter().for_each(|number| writer.number(number));
        texts.into_iter().for_each(|text| writer.bytes(text.as_bytes()));
        writer.raw(payload);
        writer.finish().into()
    }

    /// What it is to whoever has claimed it.
    pub(super) fn claimed(self) -> Self {
        Self { claims: self.claims.saturating_add(1), ..self }
    }

    /// What becomes of one that is claimed when whoever had it did not settle it: ready again, or a dead letter.
    pub(super) fn abandoned(self, most: u32, now: u64, reason: &str) -> Self {
        let abandons = self.abandons.saturating_add(1);
        let (stage, reason) = match abandons >= most.max(1) {
            true => (Stage::Dead { at: now }, reason.into()),
            false => (Stage::Open { due: 0 }, self.reason),
        };
        Self { stage, reason, abandons, ..self }
    }

    /// Whether it was filed as an item that may be what its workers die of.
    pub(super) fn is_suspect(&self) -> bool {
        self.list.as_ref().is_some_and(has_suspects)
    }

    /// Whether it is to be done, and was to be claimed from `list`.
    pub(super) fn is_open_in(&self, list: &Name) -> bool {
        matches!(self.stage, Stage::Open { .. }) && self.list.as_ref() == Some(list)
    }
}

/// What a worker says of itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Worker {
    /// Whether it claims: the others then leave it its share.
    pub(super) claims: bool,
    /// When something is due that it has put off, in milliseconds since 1970; 0 for nothing. Whoever waits looks then.
    pub(super) due: u64,
    /// Whether it wakes sleepers for what is ready. Written last and only if so: releases without
    /// lookouts read no further.
    pub(super) is_lookout: bool,
}

impl Worker {
    pub(super) fn encode(self) -> Bytes {
        let mut writer = Writer::default();
        [u64::from(FORMAT), u64::from(self.claims), self.due]
            .into_iter()
            .chain(self.is_lookout.then_some(1))
            .for_each(|number| writer.number(number));
        writer.finish().into()
    }

    pub(super) fn decode(value: &[u8]) -> Option<Self> {
        let mut reader = Reader::new(value);
        let is_known = reader.number()? == u64::from(FORMAT);
        let (claims, due) = (reader.number()? == 1, reader.number()?);
        is_known.then_some(Self { claims, due, is_lookout: reader.number() == Some(1) })
    }
}

/// What a worker says while it sleeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Sleeper {
    /// How many items it takes when it is woken.
    pub(super) wanted: usize,
}

impl Sleeper {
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

/// How many items are in each state; of one worker, by how much it changed that.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Tally {
    pub(super) ready: i64,
    pub(super) claimed: i64,
    pub(super) done: i64,
    pub(super) dead: i64,
}

impl Tally {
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
            // The sign in the lowest bit, so that small numbers are short.
            writer.number(((number << 1) ^ (number >> 63)).cast_unsigned());
        }
        writer.finish().into()
    }

    pub(super) fn decode(value: &[u8]) -> Option<Self> {
        let mut reader = Reader::new(value);
        let is_known = reader.number()? == u64::from(FORMAT);
        let mut signed =
            || reader.number().map(|number| (number >> 1).cast_signed() ^ -(number & 1).cast_signed());
        let tally = Self { ready: signed()?, claimed: signed()?, done: signed()?, dead: signed()? };
        is_known.then_some(tally)
    }
}

#[cfg(test)]
mod tests;
