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
/// The first byte of a tail that [has room](Tail::has_room), and of a list with other notices than turns.
/// Only a work-set with limits for its keys has those.
const WITH_LIMITS: u8 = 2;

/// The collections that only a work-set with keys has.
#[derive(Debug)]
pub(super) struct Queues {
    /// The tails, by key.
    pub(super) tails: Collection,
    /// The pages, by key and number.
    pub(super) pages: Collection,
    /// The [windows](super::window), by key.
    pub(super) windows: Collection,
    /// Lists of turns that are to be given to the next items, and of other [`Notice`]s, by worker.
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

    pub(super) fn all(&self) -> [&Collection; 6] {
        [&self.tails, &self.pages, &self.windows, &self.turns, &self.blocked, &self.interrupted]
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
    /// The item at `position` has got a turn, and keeps it while it is open. So many `others` of its key
    /// had one then, so it may start only under a higher limit than that.
    Admitted { position: u64, others: u32 },
    /// The item gives its turn back, and waits at this position again. It is stored as waiting.
    Withdrawn(u64),
}

impl Place {
    /// The place of the item that begins a queue.
    pub(super) const FIRST: Self = Self::Admitted { position: 0, others: 0 };
}

impl InQueue {
    pub(super) fn new(key: Name) -> Self {
        Self { key, place: Place::New }
    }

    pub(super) fn position(&self) -> u64 {
        match self.place {
            Place::New => 0,
            Place::Waiting(position) | Place::Admitted { position, .. } | Place::Withdrawn(position) => {
                position
            }
        }
    }

    /// How many other items of the key had a turn when this one got its own.
    pub(super) fn others(&self) -> u32 {
        if let Place::Admitted { others, .. } = self.place { others } else { 0 }
    }

    /// The name of the entry in `interrupted`. Only one item of a key has got its turn beside no other.
    pub(super) fn interrupted_name(&self) -> Name {
        if self.others() == 0 {
            return self.key.clone();
        }
        Name::internal(format!("{}/{:x}~", self.key, self.position()))
    }

    /// The turn that this item passes on when it leaves the queue; `None` if it does not have it.
    pub(super) fn next_turn(&self) -> Option<Turn> {
        let Place::Admitted { position, .. } = self.place else { return None };
        Some(Turn { key: self.key.clone(), position: position.saturating_add(1) })
    }
}

/// The value of a tail.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Tail {
    /// The position of the first id. It is a multiple of [`PAGE`].
    pub(super) start: u64,
    pub(super) ids: Vec<Name>,
    /// Whether the next item could start at once. The addition of that item clears this, and files a
    /// [`Notice::Review`].
    pub(super) has_room: bool,
}

impl Tail {
    pub(super) fn empty(start: u64) -> Self {
        Self { start, ..Self::default() }
    }

    /// The position of the next item that is added.
    pub(super) fn end(&self) -> u64 {
        self.start.saturating_add(self.ids.len() as u64)
    }

    /// A page is stored in the same form.
    pub(super) fn encode(&self) -> Bytes {
        let mut writer = Writer::default();
        writer.number(u64::from(if self.has_room { WITH_LIMITS } else { FORMAT }));
        writer.number(self.start);
        write_ids(&mut writer, &self.ids);
        writer.finish().into()
    }

    pub(super) fn decode(value: &[u8]) -> Option<Self> {
        let mut reader = Reader::new(value);
        let has_room = has_limits(&mut reader)?;
        Some(Self { start: reader.number()?, ids: read_ids(&mut reader)?, has_room })
    }
}

/// The right of the first waiting item at or behind `position` to run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Turn {
    pub(super) key: Name,
    pub(super) position: u64,
}

impl Turn {
    fn write(&self, writer: &mut Writer) {
        writer.bytes(self.key.as_str().as_bytes());
        writer.number(self.position);
    }

    pub(super) fn read(reader: &mut Reader<'_>) -> Option<Self> {
        let key = read_name(reader).filter(|key| key.as_str().len() <= KEY_BYTES)?;
        Some(Self { key, position: reader.number()? })
    }
}

/// What a commit has changed for the queue of a key, which a later commit has to act on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Notice {
    /// The item before the position of this turn has ended.
    Ended(Turn),
    /// The item `id` before the position of `turn` was claimed above the limit, and waits again.
    Withdrawn { turn: Turn, id: Name },
    /// This key may have room for a waiting item.
    Review(Name),
}

impl Notice {
    pub(super) fn key(&self) -> &Name {
        match self {
            Self::Ended(turn) | Self::Withdrawn { turn, .. } => &turn.key,
            Self::Review(key) => key,
        }
    }

    /// How many names it has, which bounds its size.
    pub(super) fn weight(&self) -> usize {
        if matches!(self, Self::Withdrawn { .. }) { 2 } else { 1 }
    }

    /// The value of a list. Each notice is stored as a turn, and a review has the position 0. If there are
    /// others than turns, each is followed by a list of no id or one.
    pub(super) fn encode_all(notices: &[Self]) -> Bytes {
        let has_limits = !notices.iter().all(|notice| matches!(notice, Self::Ended(_)));
        let mut writer = Writer::default();
        writer.number(u64::from(if has_limits { WITH_LIMITS } else { FORMAT }));
        for notice in notices {
            match notice {
                Self::Ended(turn) | Self::Withdrawn { turn, .. } => turn.write(&mut writer),
                Self::Review(key) => Turn { key: key.clone(), position: 0 }.write(&mut writer),
            }
            match notice {
                Self::Withdrawn { id, .. } => write_ids(&mut writer, std::slice::from_ref(id)),
                _ if has_limits => write_ids(&mut writer, &[]),
                _ => {}
            }
        }
        writer.finish().into()
    }

    pub(super) fn decode_all(value: &[u8]) -> Option<Vec<Self>> {
        let mut reader = Reader::new(value);
        let has_limits = has_limits(&mut reader)?;
        let mut notices = Vec::new();
        while !reader.is_empty() {
            let turn = Turn::read(&mut reader)?;
            let id = if has_limits { read_ids(&mut reader)?.pop() } else { None };
            notices.push(match id {
                _ if turn.position == 0 => Self::Review(turn.key),
                Some(id) => Self::Withdrawn { turn, id },
                None => Self::Ended(turn),
            });
        }
        Some(notices)
    }
}

/// Reads the first byte of a tail or of a list of notices.
fn has_limits(reader: &mut Reader<'_>) -> Option<bool> {
    match u8::try_from(reader.number()?).ok()? {
        FORMAT => Some(false),
        WITH_LIMITS => Some(true),
        _ => None,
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
