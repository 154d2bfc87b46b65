//! An item as a caller adds it and reads it, and the counts of all items.

use std::fmt;
use std::marker::PhantomData;
use std::time::{Duration, SystemTime};

use bytes::BytesMut;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::claim::Recorded;
use super::encode;
use super::headers::{self, Headers};
use super::history::PastAttempt;
use super::queues::{InQueue, parse_key};
use super::record::{Record, Stage, Tally, Times};
use crate::error::{Error, ErrorKind};
use crate::names::Name;
use crate::session::Shared;
use crate::spi::Entry;
use crate::time::Timestamp;

/// When an item can be claimed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Start {
    Now,
    After(Duration),
    At(SystemTime),
}

impl Start {
    /// The stored time, in milliseconds since 1970; 0 for at once. `wall` is the time since 1970.
    pub(super) fn due(self, wall: Duration) -> u64 {
        let since_1970 = match self {
            Self::Now => Duration::ZERO,
            Self::After(delay) => wall.saturating_add(delay),
            Self::At(time) => time.duration_since(std::time::UNIX_EPOCH).unwrap_or_default(),
        };
        u64::try_from(since_1970.as_millis()).unwrap_or(u64::MAX).min(Record::DUE_MAX)
    }
}

/// An item to be added.
#[derive(Clone, Debug)]
#[must_use = "an item is worked on once it is added"]
pub struct Item<T> {
    pub(super) id: String,
    pub(super) payload: T,
    pub(super) priority: i8,
    pub(super) start: Start,
    pub(super) headers: Headers,
    pub(super) key: Option<String>,
}

impl<T> Item<T> {
    /// Creates an item. The id is any text of 1 to 200 bytes, and is compared byte by byte.
    pub fn new(id: impl Into<String>, payload: T) -> Self {
        Self { id: id.into(), payload, priority: 0, start: Start::Now, headers: Headers::new(), key: None }
    }

    /// Sets the key: any text of 1 to 180 bytes, such as the id of a customer. Items with the same
    /// key start in the order of their additions. They run one at a time, unless the key has
    /// [another limit](super::WorkSet::set_key_limit).
    ///
    /// The work-set must [have keys](super::WorkSet::enable_keys).
    pub fn key(mut self, key: impl Into<String>) -> Self {
        self.key = Some(key.into());
        self
    }

    /// Sets the priority. Items with a higher one are claimed first. Default: 0.
    pub fn priority(mut self, priority: i8) -> Self {
        self.priority = priority;
        self
    }

    /// Delays the item until `delay` after the call that adds it, by the wall clocks of that
    /// process and of the worker.
    pub fn after(mut self, delay: Duration) -> Self {
        self.start = Start::After(delay);
        self
    }

    /// Delays the item: it is claimed no earlier than `time`, by the wall clock of the worker.
    pub fn not_before(mut self, time: SystemTime) -> Self {
        self.start = Start::At(time);
        self
    }

    /// Sets a header: a string that each attempt receives along with the payload, such as the
    /// context of a trace ([`docs/guides/work-sets/tracing.md`](crate::manual)). Names are compared
    /// byte by byte.
    pub fn header(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.headers.insert(name.into(), value.into());
        self
    }

    /// Sets several [headers](Self::header).
    pub fn headers(self, headers: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>) -> Self {
        headers.into_iter().fold(self, |item, (name, value)| item.header(name, value))
    }
}

impl<T: Serialize> Item<T> {
    /// The id, and the item as it is stored. A delay begins now.
    pub(super) fn to_record(&self, shared: &Shared) -> Result<(Name, Record), Error> {
        let payload = encode(&mut BytesMut::new(), "add item", &self.id, &self.payload)?;
        let payload = headers::append(payload, &self.headers, &self.id)?;
        let wall = shared.runtime().wall_clock();
        let due = self.start.due(wall);
        let times = Times { added: Timestamp::of(wall).as_millis(), started: 0 };
        let queue = self.key.as_deref().map(|key| parse_key(key, &self.id)).transpose()?.map(InQueue::new);
        Ok((Name::parse(&self.id)?, Record { queue, times, ..Record::ready(self.priority, due, payload) }))
    }
}

/// The result of adding an item.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Added {
    /// The item is new.
    New,
    /// An item with this id exists, in this state. It was not changed.
    Known(Status),
}

impl Added {
    /// Whether the item is new.
    #[must_use]
    pub fn is_new(&self) -> bool {
        matches!(self, Self::New)
    }
}

/// The state of an item.
///
/// It serializes as `{"state": "ready"}`. A done item also has its result as `detail`, and a dead letter its
/// reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "state", content = "detail", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Status {
    /// The item can be claimed: now, once it is due, or after the earlier items of its key.
    Ready,
    /// A worker holds the item.
    Claimed,
    /// The item is done, with this result.
    Done(Recorded),
    /// The item is a dead letter, for this reason.
    Dead(String),
    /// The item was [cancelled](super::WorkSet::cancel). [`Stats`] counts it as done.
    Cancelled,
}

impl Status {
    /// A record does not show a claim, so the caller has to supply `is_claimed`.
    pub(super) fn of(record: &Record, is_claimed: bool) -> Self {
        match record.stage {
            Stage::Open { .. } if is_claimed => Self::Claimed,
            Stage::Open { .. } => Self::Ready,
            Stage::Done { token: Stage::CANCELLED, .. } => Self::Cancelled,
            Stage::Done { .. } => Self::Done(Recorded(record.payload.clone())),
            Stage::Dead { .. } => Self::Dead(record.reason.clone()),
        }
    }
}

/// An item as it was at the time of the call.
pub struct Seen<T> {
    id: String,
    record: Record,
    is_claimed: bool,
    payload: PhantomData<fn() -> T>,
}

impl<T> Seen<T> {
    pub(super) fn new(id: &str, record: Record, is_claimed: bool) -> Self {
        Self { id: id.into(), record, is_claimed, payload: PhantomData }
    }

    /// The id of the item.
    #[must_use]
    pub fn id(&self) -> &str {
        &self.id
    }

    /// The state of the item.
    #[must_use]
    pub fn status(&self) -> Status {
        Status::of(&self.record, self.is_claimed)
    }

    /// The [key](Item::key) of the item. A done item has none.
    #[must_use]
    pub fn key(&self) -> Option<&str> {
        self.record.key().map(Name::as_str)
    }

    /// Whether the item waits for an earlier item of its key.
    #[must_use]
    pub fn is_queued(&self) -> bool {
        self.record.is_queued()
    }

    /// Whether a worker [keeps](super::WorkSet::keep) the item between polls. Its status is then
    /// `Claimed`, and its attempts, reason and history are those of its last write.
    #[must_use]
    pub fn is_kept(&self) -> bool {
        self.record.is_kept()
    }

    /// The priority of the item.
    #[must_use]
    pub fn priority(&self) -> i8 {
        self.record.priority
    }

    /// When the item is due, while it waits for its start time or for a retry.
    #[must_use]
    pub fn due(&self) -> Option<Timestamp> {
        match self.record.stage {
            Stage::Open { due } if due > 0 => Some(Timestamp::from_millis(due)),
            _ => None,
        }
    }

    /// When the item was added, replaced or redriven, by the wall clock of that process. `None` if a
    /// process of an earlier release has written the item.
    #[must_use]
    pub fn added(&self) -> Option<Timestamp> {
        known(self.record.times.added)
    }

    /// When the attempt began that has completed the item, by the wall clock of its worker. `None` unless
    /// the item is done, and if that worker was of an earlier release.
    #[must_use]
    pub fn started(&self) -> Option<Timestamp> {
        known(self.record.times.started)
    }

    /// When the completion or the cancellation of the item was stored, or when it became a dead letter.
    #[must_use]
    pub fn ended(&self) -> Option<Timestamp> {
        match self.record.stage {
            Stage::Open { .. } => None,
            Stage::Done { at, .. } | Stage::Dead { at } => known(at),
        }
    }

    /// How often the item was claimed.
    #[must_use]
    pub fn attempts(&self) -> u32 {
        self.record.claims.saturating_add(u32::from(self.is_claimed))
    }

    /// How often the item has failed since it was added or redriven.
    #[must_use]
    pub fn failures(&self) -> u32 {
        self.record.failures
    }

    /// How often the item was [abandoned](super::Retry::max_abandons) since it was added or
    /// redriven.
    #[must_use]
    pub fn abandonments(&self) -> u32 {
        self.record.abandons
    }

    /// Decodes the [headers](Item::header). A done item has none.
    #[must_use]
    pub fn headers(&self) -> Headers {
        headers::of(&self.record.payload)
    }

    /// The reason of the last failure. Before the first failure it is that of the last postponement,
    /// or empty.
    #[must_use]
    pub fn reason(&self) -> &str {
        &self.record.reason
    }

    /// Up to five attempts that did not complete the item, the newest first. A new one replaces the
    /// oldest postponement or outage, or else the oldest.
    ///
    /// A completion, a cancellation and a replacement clear them. So does a failure or a redrive in a
    /// process of an earlier release.
    #[must_use]
    pub fn history(&self) -> Vec<PastAttempt> {
        self.record.history.attempts()
    }
}

/// A stored time, unless it is 0.
pub(super) fn known(millis: u64) -> Option<Timestamp> {
    (millis > 0).then(|| Timestamp::from_millis(millis))
}

impl<T: DeserializeOwned> Seen<T> {
    /// Decodes the payload. Returns `None` once the item is done.
    ///
    /// # Errors
    /// `Corrupt` if the payload is not a `T`.
    pub fn payload(&self) -> Result<Option<T>, Error> {
        if matches!(self.record.stage, Stage::Done { .. }) {
            return Ok(None);
        }
        serde_json::from_slice(&self.record.payload).map(Some).map_err(|error| {
            Error::new(ErrorKind::Corrupt, "read item")
                .on(format_args!("{:?}", self.id))
                .because("its payload is not of the expected type; was it added by another release?")
                .with_source(error)
        })
    }
}

impl<T> fmt::Debug for Seen<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Seen").field("id", &self.id).field("status", &self.status()).finish_non_exhaustive()
    }
}

/// How many items are in each state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Stats {
    /// The items that wait: for a worker, for their time, or for their key.
    /// [`Inspector::backlog`](crate::inspect::Inspector::backlog) distinguishes the three.
    pub ready: u64,
    /// The items that workers hold.
    pub claimed: u64,
    /// The done and the cancelled items that are still remembered.
    pub done: u64,
    /// The dead letters.
    pub dead: u64,
}

impl Stats {
    /// Sums the tallies of all workers.
    pub(super) fn of<'a>(tallies: impl IntoIterator<Item = &'a Entry>) -> Self {
        let sum = Tally::sum(tallies);
        // A sum is negative only if a tally was deleted by hand.
        let unsigned = |count: i64| u64::try_from(count).unwrap_or(0);
        let ready = unsigned(sum.ready);
        let claimed = unsigned(sum.claimed);
        let done = unsigned(sum.done);
        let dead = unsigned(sum.dead);
        Self { ready, claimed, done, dead }
    }

    /// Whether no item is ready or claimed. Dead letters wait for an operator, and do not count.
    #[must_use]
    pub fn is_drained(&self) -> bool {
        self.ready == 0 && self.claimed == 0
    }
}
