//! The stored format of the queues of keys. [`state::queues`](super::state) has their protocol.
//!
//! The positions of a queue count from 0. Each full run of [`PAGE`] ids is a *page*, which never
//! changes. The *tail* has the ids behind the last page.

use bytes::Bytes;

use super::lists::{read_ids, read_name, write_ids};
use super::record::FORMAT;
use crate::codec::{Reader, Writer};
use crate::error::{Error, ErrorKind};
use crate::names::{Collection, Key, Name};

/// The number of ids in a page.
pub(super) const PAGE: u64 = 32;
/// The longest key, in bytes. The name of a page also has its number.
pub(super) const KEY_BYTES: usize = 180;

/// The collections that only a work-set with keys has.
#[derive(Debug)]
pub(super) struct Queues {
    /// The tails, by key.
    pub(super) tails: Collection,
    /// The pages, by key and number.
    pub(super) pages: Collection,
    /// Lists of turns that are to be given to the next items, by worker.
    pub(super) turns: Collection,
    /// The turns that dead letters keep, by id.
    pub(super) blocked: Collection,
    /// The turns that wait for the handler of a cancelled item to end, by key.
    pub(super) interrupted: Collection,
    /// A session-owned entry with the key that a starved producer has reserved.
    pub(super) reservation: Key,
}

impl Queues {
    /// The page of `key` that has `position`.
    pub(super) fn page(&self, key: &Name, position: u64) -> Key {
        self.pages.key(Name::internal(format!("{key}/{:x}", position / PAGE)))
    }

    pub(super) fn all(&self) -> [&Collection; 5] {
        [&self.tails, &self.pages, &self.turns, &self.blocked, &self.interrupted]
    }
}

/// Parses the key of the item `id`.
pub(super) fn parse_key(key: &str, id: &str) -> Result<Name, Error> {
    if (1..=KEY_BYTES).contains(&key.len()) {
        return Name::parse(key);
    }
    Err(Error::new(ErrorKind::InvalidInput, "add item").on(format_args!("{id:?}")).because(format_args!(
        "a key has 1 to {KEY_BYTES} bytes, this one has {}; use a hash of a longer text",
        key.len()
    )))
}

/// The key of an item, and where the item stands in the queue of that key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct InQueue {
    pub(super) key: Name,
    pub(super) place: Place,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Place {
    /// The item is about to join the end of the queue. This is never stored.
    New,
    /// The item waits at this position, and is in no list.
    Waiting(u64),
    /// The item at this position has had the turn. It keeps the turn while it is open.
    First(u64),
}

impl InQueue {
    pub(super) fn new(key: Name) -> Self {
        Self { key, place: Place::New }
    }

    pub(super) fn position(&self) -> u64 {
        match self.place {
            Place::New => 0,
            Place::Waiting(position) | Place::First(position) => position,
        }
    }

    /// The turn that this item passes on when it leaves the queue; `None` if it does not have it.
    pub(super) fn next_turn(&self) -> Option<Turn> {
        let Place::First(position) = self.place else { return None };
        Some(Turn { key: self.key.clone(), position: position.saturating_add(1) })
    }
}

/// The value of a tail.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Tail {
    /// The position of the first id. It is a multiple of [`PAGE`].
    pub(super) start: u64,
    pub(super) ids: Vec<Name>,
}

impl Tail {
    /// The position of the next item that is added.
    pub(super) fn end(&self) -> u64 {
        self.start.saturating_add(self.ids.len() as u64)
    }

    /// A page is stored in the same form.
    pub(super) fn encode(&self) -> Bytes {
        let mut writer = Writer::default();
        writer.number(u64::from(FORMAT));
        writer.number(self.start);
        write_ids(&mut writer, &self.ids);
        writer.finish().into()
    }

    pub(super) fn decode(value: &[u8]) -> Option<Self> {
        let mut reader = Reader::new(value);
        let is_known = reader.number()? == u64::from(FORMAT);
        is_known.then_some(Self { start: reader.number()?, ids: read_ids(&mut reader)? })
    }
}

/// The right of the first waiting item at or behind `position` to run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Turn {
    pub(super) key: Name,
    pub(super) position: u64,
}

impl Turn {
    /// The value of a list of turns.
    pub(super) fn encode_all(turns: &[Self]) -> Bytes {
        let mut writer = Writer::default();
        writer.number(u64::from(FORMAT));
        turns.iter().for_each(|turn| turn.write(&mut writer));
        writer.finish().into()
    }

    pub(super) fn decode_all(value: &[u8]) -> Option<Vec<Self>> {
        let mut reader = Reader::new(value);
        let mut turns = Vec::new();
        if reader.number()? != u64::from(FORMAT) {
            return None;
        }
        while !reader.is_empty() {
            turns.push(Self::read(&mut reader)?);
        }
        Some(turns)
    }

    fn write(&self, writer: &mut Writer) {
        writer.bytes(self.key.as_str().as_bytes());
        writer.number(self.position);
    }

    pub(super) fn read(reader: &mut Reader<'_>) -> Option<Self> {
        let key = read_name(reader).filter(|key| key.as_str().len() <= KEY_BYTES)?;
        Some(Self { key, position: reader.number()? })
    }
}

/// The value of an entry in `blocked` or `interrupted`: a turn that the item `id` holds up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Parked {
    pub(super) turn: Turn,
    pub(super) id: Name,
    /// The list from which an interrupted item was claimed. `None` for a dead letter.
    pub(super) list: Option<Name>,
    /// When the item was interrupted. Earlier releases store no time.
    pub(super) at: Option<u64>,
}

impl Parked {
    pub(super) fn encode(&self) -> Bytes {
        let mut writer = Writer::default();
        writer.number(u64::from(FORMAT));
        self.turn.write(&mut writer);
        [&self.id].into_iter().chain(&self.list).for_each(|name| writer.bytes(name.as_str().as_bytes()));
        self.at.into_iter().for_each(|at| writer.number(at));
        writer.finish().into()
    }

    pub(super) fn decode(value: &[u8]) -> Option<Self> {
        let mut reader = Reader::new(value);
        let is_known = reader.number()? == u64::from(FORMAT);
        let turn = Turn::read(&mut reader)?;
        let id = read_name(&mut reader)?;
        let list = read_name(&mut reader);
        let at = if list.is_some() { reader.number() } else { None };
        is_known.then_some(Self { turn, id, at, list })
    }
}
