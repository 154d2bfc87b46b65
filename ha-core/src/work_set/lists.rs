//! The stored lists of a work-set, and their names.
//!
//! A store returns entries in the order of their names. So each name begins with the fields by
//! which its collection is read: the priority, a time, or the worker. Options stand at the end of a
//! name, where earlier releases ignore them.

use std::time::Duration;

use bytes::Bytes;

use super::options::Retention;
use super::record::{FORMAT, Record};
use crate::codec::{Reader, Writer};
use crate::names::Name;

/// The suffix in the name of a list of suspects, which are items that workers have died with.
const SUSPECTS: &str = "-s";
/// The suffix in the name of a list of survivors, which are items that a dead worker had prefetched.
const SURVIVORS: &str = "-v";
/// The suffix in the name of a claim list of kept items, and of the list that those items name.
const KEPT: &str = "-k";
/// Follows the worker in the name of a claim list with a tolerance, in place of a dot. Earlier releases
/// find no worker in such a name, so they never rescue its items.
const TOLERANT: char = ',';
/// Stands in the place of an heir if the worker [has left](Bundle::has_left). No worker has this name.
const LEFT: &str = "left";

/// The value of a list in `ready`, `later` or `done`. `bytes` is the size of its items' payloads,
/// so that a reader can size its request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct List {
    pub(super) bytes: u64,
    pub(super) ids: Vec<Name>,
}

impl List {
    pub(super) fn encode(&self) -> Bytes {
        let length = self.ids.iter().map(|id| id.as_str().len() + 2).sum::<usize>();
        let mut writer = Writer::with_capacity(12 + length);
        writer.number(u64::from(FORMAT));
        writer.number(self.bytes);
        write_ids(&mut writer, &self.ids);
        writer.finish().into()
    }

    /// Returns `None` for an empty list, which is deleted instead of stored.
    pub(super) fn encode_unless_empty(&self) -> Option<Bytes> {
        (!self.ids.is_empty()).then(|| self.encode())
    }

    /// Reads `bytes` and the number of ids, without decoding the ids. Other workers take most of
    /// the lists that a search reads.
    pub(super) fn measure(value: &[u8]) -> Option<(u64, usize)> {
        let mut reader = Reader::new(value);
        let is_known = reader.number()? == u64::from(FORMAT);
        let bytes = reader.number()?;
        let ids = reader.number()?;
        // Each id takes at least two bytes.
        if !is_known || ids > value.len() as u64 / 2 {
            return None;
        }
        Some((bytes, usize::try_from(ids).ok()?))
    }

    pub(super) fn decode(value: &[u8]) -> Option<Self> {
        let mut reader = Reader::new(value);
        if reader.number()? != u64::from(FORMAT) {
            return None;
        }
        let list = Self { bytes: reader.number()?, ids: read_ids(&mut reader)? };
        reader.is_empty().then_some(list)
    }
}

/// The value of a claim list: the ids that were claimed together.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Bundle {
    pub(super) parts: Vec<Part>,
    /// The worker that holds the claims in a later session of their process. It is stored as a part
    /// without ids.
    pub(super) heir: Option<Name>,
    /// Whether the process has shut down, so that the claims end with its session. It is stored likewise.
    pub(super) has_left: bool,
}

/// The ids that were taken from one list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Part {
    pub(super) list: Name,
    pub(super) ids: Vec<Name>,
}

impl Bundle {
    pub(super) fn of(parts: Vec<Part>) -> Self {
        Self { parts, ..Self::default() }
    }

    /// The same list without its items.
    pub(super) fn emptied(&self) -> Self {
        Self { parts: Vec::new(), heir: self.heir.clone(), has_left: self.has_left }
    }

    /// The worker that holds the claims of this list, whose name is `name`.
    pub(super) fn holder(&self, name: &Name) -> Option<Name> {
        self.heir.clone().or_else(|| worker_of(name))
    }

    /// Adds an item of `list`.
    pub(super) fn add(&mut self, list: &Name, id: &Name) {
        match self.parts.last_mut().filter(|part| part.list == *list) {
            Some(part) => part.ids.push(id.clone()),
            None => self.parts.push(Part { list: list.clone(), ids: vec![id.clone()] }),
        }
    }

    /// The items, each with the list that it was taken from.
    pub(super) fn items(&self) -> impl Iterator<Item = (&Name, &Name)> {
        self.parts.iter().flat_map(|part| part.ids.iter().map(|id| (&part.list, id)))
    }

    pub(super) fn len(&self) -> usize {
        self.parts.iter().map(|part| part.ids.len()).sum()
    }

    /// Returns `None` for an empty list, which is deleted instead of stored.
    pub(super) fn encode_unless_empty(&self) -> Option<Bytes> {
        (!self.parts.is_empty()).then(|| self.encode())
    }

    pub(super) fn encode(&self) -> Bytes {
        let mut writer = Writer::default();
        writer.number(u64::from(FORMAT));
        for Part { list, ids } in &self.parts {
            writer.bytes(list.as_str().as_bytes());
            write_ids(&mut writer, ids);
        }
        for name in self.heir.iter().map(Name::as_str).chain(self.has_left.then_some(LEFT)) {
            writer.bytes(name.as_bytes());
            write_ids(&mut writer, &[]);
        }
        writer.finish().into()
    }

    pub(super) fn decode(value: &[u8]) -> Option<Self> {
        let mut reader = Reader::new(value);
        if reader.number()? != u64::from(FORMAT) {
            return None;
        }
        let mut bundle = Self::default();
        while !reader.is_empty() {
            let part = Part { list: read_name(&mut reader)?, ids: read_ids(&mut reader)? };
            if !part.ids.is_empty() {
                bundle.parts.push(part);
            } else if part.list.as_str() == LEFT {
                bundle.has_left = true;
            } else {
                bundle.heir = Some(part.list);
            }
        }
        Some(bundle)
    }
}

/// The items that the latest commit has cancelled while they ran, or has recalled.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Cancellations {
    /// How many commits have written the entry.
    pub(super) count: u64,
    pub(super) ids: Vec<Name>,
    /// The ids of some commits before it, the latest first. Earlier releases do not read that far.
    pub(super) earlier: Vec<Vec<Name>>,
}

impl Cancellations {
    /// The entry for the next commit, which names `ids`. It keeps earlier ones while it has at most `bytes`.
    pub(super) fn followed_by(self, ids: Vec<Name>, bytes: usize) -> Self {
        let size = |ids: &[Name]| ids.iter().map(|id| id.as_str().len() + 2).sum::<usize>() + 2;
        let mut used = size(&ids);
        let fits = |ids: &Vec<Name>| {
            used += size(ids);
            used <= bytes
        };
        let before = (self.count > 0).then_some(self.ids).into_iter().chain(self.earlier);
        let earlier = before.take_while(fits).collect();
        Self { count: self.count.wrapping_add(1), ids, earlier }
    }

    pub(super) fn encode(&self) -> Bytes {
        let mut writer = Writer::default();
        writer.number(u64::from(FORMAT));
        writer.number(self.count);
        write_ids(&mut writer, &self.ids);
        self.earlier.iter().for_each(|ids| write_ids(&mut writer, ids));
        writer.finish().into()
    }

    pub(super) fn decode(value: &[u8]) -> Option<Self> {
        let mut reader = Reader::new(value);
        let is_known = reader.number()? == u64::from(FORMAT);
        let count = reader.number()?;
        let ids = read_ids(&mut reader)?;
        is_known.then(|| Self { count, ids, earlier: std::iter::from_fn(|| read_ids(&mut reader)).collect() })
    }
}

pub(super) fn read_name(reader: &mut Reader<'_>) -> Option<Name> {
    Name::parse(std::str::from_utf8(reader.bytes()?).ok()?).ok()
}

/// Writes the number of ids, then each id.
pub(super) fn write_ids(writer: &mut Writer, ids: &[Name]) {
    writer.number(ids.len() as u64);
    ids.iter().for_each(|id| writer.bytes(id.as_str().as_bytes()));
}

pub(super) fn read_ids(reader: &mut Reader<'_>) -> Option<Vec<Name>> {
    let count = usize::try_from(reader.number()?).ok()?;
    // The count comes from the store. Each id takes at least two bytes, which bounds the
    // allocation.
    let mut ids = Vec::with_capacity(count.min(reader.rest().len() / 2));
    for _ in 0..count {
        ids.push(read_name(reader)?);
    }
    Some(ids)
}

/// The worker in the name of a claim list.
pub(super) fn worker_of(name: &Name) -> Option<Name> {
    let (worker, _) = name.as_str().rsplit_once(['.', TOLERANT])?;
    Name::parse(worker).ok()
}

/// A name that sorts directly behind all claim lists of `worker`.
pub(super) fn behind(worker: &Name) -> Name {
    // In those names a ',' or a '.' follows the worker, and '/' is the next character.
    Name::internal(format!("{worker}/"))
}

/// What the name of a claim list tells its rescuer, if the worker dies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Terms {
    pub(super) max_abandons: u32,
    /// Whether a runner has asked for more items than it could begin.
    pub(super) is_prefetched: bool,
    pub(super) origin: Origin,
    /// For how long the claims outlast the session of the worker.
    pub(super) tolerance: Option<Duration>,
}

/// Tells a process from the others, and shows whether another one may be its restart.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Origin {
    /// A hash of the name of its node, without the process id. 0 means unknown.
    pub(super) node: u32,
    /// When it began to use the work-set, in milliseconds since 1970.
    pub(super) since: u64,
}

/// The name of a claim list.
pub(super) fn claims_name(worker: &Name, number: u64, terms: Terms) -> Name {
    let Terms { max_abandons, is_prefetched, origin: Origin { node, since }, tolerance } = terms;
    let options =
        format_args!("{number:08x}-{max_abandons:x}-{}-{node:x}-{since:x}", u8::from(is_prefetched));
    Name::internal(match tolerance {
        Some(tolerance) => format!("{worker}{TOLERANT}{options}-{:x}", tolerance.as_millis()),
        None => format!("{worker}.{options}"),
    })
}

/// The process in the name of a claim list. Earlier releases write none.
pub(super) fn origin_of(name: &Name) -> Option<Origin> {
    let mut options = options_of(name).skip(2);
    let origin = Origin { node: options.next()?.try_into().ok()?, since: options.next()? };
    (origin.node != 0).then_some(origin)
}

/// For how long the claims of a list outlast the session of their worker.
pub(super) fn tolerance_of(name: &Name) -> Option<Duration> {
    if !name.as_str().contains(TOLERANT) {
        return None;
    }
    options_of(name).nth(4).map(Duration::from_millis)
}

/// Whether the name of a claim list says that its items may not have begun.
pub(super) fn is_prefetched(name: &Name) -> bool {
    options_of(name).nth(1) == Some(1)
}

/// The `max_abandons` in the name of a claim list. Earlier releases write none.
pub(super) fn max_abandons_of(name: &Name) -> Option<u32> {
    options_of(name).next()?.try_into().ok()
}

/// The options at the end of a name.
fn options_of(name: &Name) -> impl Iterator<Item = u64> {
    let tail = name.as_str().rsplit_once(['.', TOLERANT]).map_or("", |(_, tail)| tail);
    tail.split('-').skip(1).map_while(|field| u64::from_str_radix(field, 16).ok())
}

/// The name of a list in `ready`: the most urgent first, then the oldest.
pub(super) fn ready_name(priority: i8, at: u64, worker: &Name, number: u64) -> Name {
    Name::internal(format!("{:03}-{at:012x}-{worker}.{number:08x}", 127 - i16::from(priority)))
}

/// The name of a list in `later`: the earliest first.
pub(super) fn due_name(due: u64, priority: i8, worker: &Name, number: u64) -> Name {
    Name::internal(format!("{due:012x}-{:03}-{worker}.{number:08x}", 127 - i16::from(priority)))
}

/// The name of a list in `ready`, marked as one of suspects.
pub(super) fn suspects_name(list: &Name) -> Name {
    Name::internal(format!("{list}{SUSPECTS}"))
}

/// Whether a list names suspects.
pub(super) fn has_suspects(list: &Name) -> bool {
    list.as_str().ends_with(SUSPECTS)
}

/// The name of a list in `ready`, marked as one of survivors.
pub(super) fn survivors_name(list: &Name) -> Name {
    Name::internal(format!("{list}{SURVIVORS}"))
}

/// Whether a list names survivors.
pub(super) fn has_survivors(list: &Name) -> bool {
    list.as_str().ends_with(SURVIVORS)
}

/// The name of a list, marked as one of kept items.
pub(super) fn kept_name(list: &Name) -> Name {
    Name::internal(format!("{list}{KEPT}"))
}

/// Whether a list names kept items.
pub(super) fn has_kept(list: &Name) -> bool {
    list.as_str().ends_with(KEPT)
}

/// The name of a list of turns. [`worker_of`] reads it.
pub(super) fn turns_name(worker: &Name, number: u64) -> Name {
    Name::internal(format!("{worker}.{number:08x}"))
}

/// The name of a list in `done`: the earliest first. It ends with the retention.
pub(super) fn done_name(at: u64, retention: Retention, worker: &Name, number: u64) -> Name {
    let time = retention.end(0);
    let count = retention.count;
    Name::internal(format!("{at:012x}-{worker}.{number:08x}-{time:x}-{count:x}"))
}

/// The retention in the name of a list in `done`. Earlier releases write none.
pub(super) fn retention_of(name: &Name) -> Option<Retention> {
    let mut options = options_of(name);
    Some(Retention { time: Duration::from_millis(options.next()?), count: options.next()? })
}

/// A name that sorts directly behind all names that begin with `time` or an earlier time.
pub(super) fn behind_time(time: u64) -> Name {
    // In those names a '-' follows the time, and '.' is the next character.
    Name::internal(format!("{:012x}.", time.min(Record::DUE_MAX)))
}

/// Since when the items of a list in `ready` can be claimed.
pub(super) fn ready_since(name: &Name) -> Option<u64> {
    u64::from_str_radix(name.as_str().split('-').nth(1)?, 16).ok()
}

/// The time that the name of a list begins with.
pub(super) fn time_of(name: &Name) -> Option<u64> {
    u64::from_str_radix(name.as_str().split_once('-')?.0, 16).ok()
}

/// The priority in the name of a list in `ready`, or in `later`.
pub(super) fn priority_of(name: &Name, is_later: bool) -> Option<i8> {
    let field = name.as_str().split('-').nth(usize::from(is_later))?;
    i8::try_from(127 - field.parse::<i16>().ok()?).ok()
}

#[cfg(test)]
mod tests;
