//! The stored form of the state and of leases.
//!
//! The state uses the numbers and byte strings of `codec`. A list is its length and then its items.
//!
//! ```text
//! state       format, incarnation, history, revision, hold in ms, debt, [session], [ended], [collection]
//! session     id, ttl in ms, writes
//! ended       id, writes
//! collection  [segment], [entry]
//! entry       name, owner (0, or the position of its session from 1), created, modified - created, value
//! ```
//!
//! The last `ended` can be the time of the write instead: the id `t<revision>`, and the wall clock in
//! ms. No session has such an id. Earlier releases copy it unchanged, so its revision no longer matches.

use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::state::{Row, State};
use super::{Object, Version};
use crate::codec::{Reader, Writer};
use crate::error::{Error, ErrorKind};
use crate::runtime::Runtime;
use crate::spi::{Collection, Entry, Name, Revision, SessionId, Stamp};

const FORMAT: u64 = 1;

/// Begins the id that marks the time of the write. The ids of sessions are hexadecimal.
const TIME_PREFIX: &str = "t";

/// No real revision or counter comes near this, and sums of smaller ones cannot overflow.
const NUMBER_MAX: u64 = 1 << 62;

/// The longest ttl or hold that is believed: a day, which is the longest ttl.
const MILLIS_MAX: u64 = 24 * 60 * 60 * 1_000;

/// Encodes `state` as the successor of the object with the version `base`.
pub(super) fn encode(state: &State, base: &Version) -> Bytes {
    let mut writer = Writer::default();
    writer.number(FORMAT);
    writer.bytes(base.incarnation.as_bytes());
    for number in [state.history.unwrap_or(0), state.revision, millis(state.hold), state.debt] {
        writer.number(number);
    }
    writer.number(state.sessions.len() as u64);
    for (id, row) in &state.sessions {
        writer.bytes(id.as_str().as_bytes());
        writer.number(millis(row.ttl));
        writer.number(row.writes);
    }
    writer.number(state.ended.len() as u64 + u64::from(state.written_ms.is_some()));
    for (id, writes) in &state.ended {
        writer.bytes(id.as_str().as_bytes());
        writer.number(*writes);
    }
    if let Some(written_ms) = state.written_ms {
        writer.bytes(format!("{TIME_PREFIX}{}", state.revision).as_bytes());
        writer.number(written_ms);
    }
    let sessions: Vec<&SessionId> = state.sessions.keys().collect();
    let entries: Vec<&Entry> = state.tables.entries().collect();
    let collections = entries.chunk_by(|a, b| a.key().collection() == b.key().collection());
    writer.number(collections.clone().count() as u64);
    collections.for_each(|entries| encode_collection(&mut writer, entries, &sessions));
    writer.finish().into()
}

fn encode_collection(writer: &mut Writer, entries: &[&Entry], sessions: &[&SessionId]) {
    let segments = entries[0].key().collection().segments();
    writer.number(segments.len() as u64);
    segments.iter().for_each(|segment| writer.bytes(segment.as_str().as_bytes()));
    writer.number(entries.len() as u64);
    for entry in entries {
        let owner = entry.owner().and_then(|owner| sessions.binary_search(&owner).ok());
        writer.bytes(entry.key().name().as_str().as_bytes());
        writer.number(owner.map_or(0, |position| position as u64 + 1));
        writer.number(entry.created().as_u64());
        writer.number(entry.stamp().modified().as_u64() - entry.created().as_u64());
        writer.bytes(entry.value());
    }
}

/// Decodes the state. An empty object has no history, and neither has a copy that was imported as
/// a new object: its sessions may have gone on since the copy was made.
pub(super) fn decode(object: &Object) -> Result<State, Error> {
    let mut reader = Reader::new(&object.content);
    let error = |kind| Error::new(kind, "read the state of the namespace");
    if reader.is_empty() {
        return Ok(State::default());
    }
    if let Some(format) = reader.number().filter(|format| *format != FORMAT) {
        return Err(error(ErrorKind::Incompatible).because(format_args!(
            "it has format {format}, and this release reads format {FORMAT}; \
             upgrade this program, or use another namespace if another application owns the object"
        )));
    }
    let Some((incarnation, mut state)) = reader.bytes().zip(decode_state(&mut reader)) else {
        return Err(error(ErrorKind::Corrupt)
            .because("it is damaged; was it edited? Restore it from a backup, or delete it to start empty"));
    };
    if incarnation != object.version.incarnation.as_bytes() {
        state.end_history();
    }
    Ok(state)
}

fn decode_state(reader: &mut Reader<'_>) -> Option<State> {
    let mut state = State {
        history: Some(number(reader)?).filter(|history| *history > 0),
        revision: number(reader)?,
        hold: duration(reader)?,
        debt: number(reader)?,
        ..State::default()
    };
    for _ in 0..reader.number()? {
        let id = SessionId::parse(text(reader)?).ok()?;
        state.sessions.insert(id, Row { ttl: duration(reader)?, writes: number(reader)? });
    }
    for _ in 0..reader.number()? {
        let id = text(reader)?;
        let value = number(reader)?;
        match id.strip_prefix(TIME_PREFIX) {
            Some(revision) => state.written_ms = (revision.parse() == Ok(state.revision)).then_some(value),
            None => state.ended.push_back((SessionId::parse(id).ok()?, value)),
        }
    }
    let sessions: Vec<SessionId> = state.sessions.keys().cloned().collect();
    for _ in 0..reader.number()? {
        let segments: Vec<&str> = (0..reader.number()?).map(|_| text(reader)).collect::<Option<_>>()?;
        let collection = Collection::parse(&segments).ok()?;
        for _ in 0..reader.number()? {
            let entry = decode_entry(reader, &collection, &sessions)?;
            (entry.stamp().modified().as_u64() <= state.revision).then(|| state.tables.insert(entry))?;
        }
    }
    reader.is_empty().then_some(state)
}

fn decode_entry(reader: &mut Reader<'_>, collection: &Collection, sessions: &[SessionId]) -> Option<Entry> {
    let key = collection.key(Name::parse(text(reader)?).ok()?);
    let owner = match reader.small()?.checked_sub(1) {
        Some(position) => Some(sessions.get(position as usize)?.clone()),
        None => None,
    };
    let created = number(reader)?;
    let stamp =
        Stamp::new(key, Revision::new(created), Revision::new(created + number(reader)?), Bytes::new());
    // A slice would keep the whole object in memory for as long as a recipe keeps this value.
    Some(Entry::new(stamp, Bytes::copy_from_slice(reader.bytes()?), owner))
}

fn number(reader: &mut Reader<'_>) -> Option<u64> {
    reader.number().filter(|number| *number < NUMBER_MAX)
}

fn duration(reader: &mut Reader<'_>) -> Option<Duration> {
    reader.number().filter(|millis| *millis <= MILLIS_MAX).map(Duration::from_millis)
}

fn text<'a>(reader: &mut Reader<'a>) -> Option<&'a str> {
    str::from_utf8(reader.bytes()?).ok()
}

/// Rounds up, so that no other process counts a shorter time.
pub(super) fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos().div_ceil(1_000_000)).unwrap_or(MILLIS_MAX).min(MILLIS_MAX)
}

/// The wall clock, in the unit that the state and the leases store.
pub(super) fn wall_ms(runtime: &dyn Runtime) -> u64 {
    u64::try_from(runtime.wall_clock().as_millis()).unwrap_or(0).min(NUMBER_MAX - 1)
}

/// The content of a lease.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub(super) struct LeaseRecord {
    /// For people who look at the store.
    pub(super) node: String,
    pub(super) ttl_ms: u64,
    /// Makes each renewal differ, because a store may ignore a write of the same content.
    pub(super) renewal: u64,
    /// When that renewal was sent, on its wall clock. Earlier releases leave it out. It hints at a dead
    /// process, and never ends a session.
    pub(super) renewed_ms: Option<u64>,
    /// Another session has found the lease unchanged for its ttl. That is final.
    pub(super) expired: bool,
}

impl LeaseRecord {
    /// Reads a lease. A damaged one counts as alive, and expires like any other.
    pub(super) fn of(lease: &Object) -> Self {
        serde_json::from_slice(&lease.content).unwrap_or_default()
    }

    pub(super) fn ttl(&self) -> Duration {
        Duration::from_millis(self.ttl_ms.min(MILLIS_MAX))
    }

    /// How far the last renewal is from `wall_ms`, in either direction.
    pub(super) fn age(&self, wall_ms: u64) -> Option<Duration> {
        self.renewed_ms.map(|renewed_ms| Duration::from_millis(renewed_ms.abs_diff(wall_ms)))
    }

    pub(super) fn encode(&self) -> Bytes {
        serde_json::to_vec(self).unwrap_or_default().into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cas::ObjectId;
    use crate::cas::state::tests::sample;

    /// Format 1. Later releases must still read these bytes.
    const STORED: &[u8] = b"\x01\x03uid\x64\x66\x00\x07\x02\x01a\xd0\x0f\x03\x01b\xd0\x0f\x03\x01\x01c\x03\
        \x01\x02\x01x\x01y\x02\x04kept\x00\x65\x00\x012\x05owned\x01\x65\x00\x011";

    fn decoded(incarnation: &str, content: &[u8]) -> Result<State, Error> {
        decode(&Object::new(ObjectId::State, Version::new(incarnation, 1), content.to_vec()))
    }

    #[test]
    fn the_state_is_stored_in_format_1() {
        let version = Version::new("uid", 1);
        assert_eq!(encode(&sample(), &version), STORED);
        assert_eq!(encode(&decoded("uid", STORED).unwrap(), &version), STORED);
    }

    #[test]
    fn the_time_of_a_write_counts_only_for_its_revision() {
        let version = Version::new("uid", 1);
        let timed = decoded("uid", &encode(&State { written_ms: Some(7), ..sample() }, &version)).unwrap();
        assert_eq!((timed.written_ms, timed.ended), (Some(7), sample().ended));

        // An earlier release takes the time for an ended session, and writes the next revision.
        let mut later = sample();
        later.ended.push_back((SessionId::parse(&format!("t{}", later.revision)).unwrap(), 7));
        later.revision += 1;
        let later = decoded("uid", &encode(&later, &version)).unwrap();
        assert_eq!((later.written_ms, later.ended), (None, sample().ended));
    }

    #[test]
    fn an_imported_copy_keeps_only_its_persistent_entries() {
        let state = decoded("other", STORED).unwrap();
        let names: Vec<&str> = state.tables.entries().map(|entry| entry.key().name().as_str()).collect();
        assert_eq!((state.history, state.sessions.len(), names), (None, 0, vec!["kept"]));
    }

    #[test]
    fn a_newer_or_truncated_state_is_refused() {
        assert_eq!(decoded("uid", b"\x02").unwrap_err().kind(), ErrorKind::Incompatible);
        for length in 1..STORED.len() {
            assert_eq!(decoded("uid", &STORED[..length]).unwrap_err().kind(), ErrorKind::Corrupt, "{length}");
        }
    }
}
