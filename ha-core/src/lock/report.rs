//! A lock as operators see it.

use std::sync::Arc;

use futures_util::future::try_join;
use serde::Serialize;

use super::admission::Capacity;
use super::record::{self, Kind, NoteRecord, PermitsRecord, RECORD, Record, permits_key, queue};
use crate::error::Error;
use crate::names::Name;
use crate::report::{Holder, Reading};
use crate::session::Shared;
use crate::spi::{Entry, WatchTarget};
use crate::store::Watch;

/// A mutex, a read-write lock or a semaphore.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct LockInfo {
    /// The kind of the lock.
    pub kind: LockKind,
    /// The queue entries that hold the lock, oldest first.
    pub holders: Vec<QueueEntry>,
    /// The queue entries that wait, in the order in which they will be served. The blocked tasks of
    /// one process share one entry, which shows the share and the note of the call that queued it.
    pub waiters: Vec<QueueEntry>,
    /// Whether the number of permits [was set](crate::steer::Steering::set_permits), and so overrides
    /// those of the callers.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub permits_are_set: bool,
    /// Whether the semaphore [is paused](crate::steer::Steering::pause_semaphore).
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub paused: bool,
}

/// The kind of a lock.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
#[serde(rename_all = "kebab-case")]
pub enum LockKind {
    /// One holder at a time.
    Mutex,
    /// Many readers, or one writer.
    RwLock,
    /// A semaphore with this many permits. The number is 0 if the store does not know it, which happens
    /// only to a paused semaphore without callers.
    Semaphore(u32),
}

/// How much of a lock a queue entry takes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
#[serde(rename_all = "kebab-case")]
pub enum Share {
    /// The whole lock: a mutex, or a write lock.
    Whole,
    /// A read lock.
    Read,
    /// This many permits of a semaphore.
    Permits(u32),
}

/// An entry in the queue of a lock.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct QueueEntry {
    /// The owner of the entry. A waiter shows the token that it will get.
    #[serde(flatten)]
    pub holder: Holder,
    /// How much of the lock the entry takes.
    pub share: Share,
}

pub(crate) fn watch(shared: &Arc<Shared>, name: &Name) -> Watch {
    Watch::open(shared, WatchTarget::Collection(queue(name)))
}

pub(crate) async fn read(reading: &Reading, name: &Name) -> Result<Option<LockInfo>, Error> {
    let (entries, records) = try_join(reading.all(&queue(name)), reading.all(&RECORD.of(name))).await?;
    let set = records.iter().find(|entry| *entry.key() == permits_key(name));
    let Some(mut info) = describe(reading, entries, set.map(PermitsRecord::decode).transpose()?)? else {
        return Ok(None);
    };
    if let Some(QueueEntry { holder, share: Share::Whole }) = info.holders.first_mut() {
        let mut notes = records.iter().filter_map(NoteRecord::decode);
        if let Some(NoteRecord { note, .. }) = notes.find(|it| it.entry == holder.stamp.created().as_u64()) {
            holder.note = note;
        }
    }
    Ok(Some(info))
}

/// Judges the `entries` of a queue by the number of permits that is `set`.
pub(super) fn describe(
    reading: &Reading,
    mut entries: Vec<Entry>,
    set: Option<PermitsRecord>,
) -> Result<Option<LockInfo>, Error> {
    entries.sort_by_key(Entry::created);
    let held_up_to = set.and_then(|set| set.held_up_to);
    let is_paused = set.is_some_and(|set| set.is_paused);
    let mut capacity = None;
    let mut holders = Vec::<QueueEntry>::new();
    let mut waiters = Vec::new();
    let mut used = 0;
    for entry in entries {
        let record = Record::decode(&entry)?;
        let share = match record.share {
            record::Share::Whole => Share::Whole,
            record::Share::Read => Share::Read,
            record::Share::Permits(weight) => Share::Permits(weight),
            record::Share::Nothing => continue,
        };
        // The rule of admission: the holders are the longest prefix whose shares fit together.
        let capacity = *capacity.get_or_insert_with(|| capacity_of(record.kind(), set));
        used += record.share.weight();
        let fits = match capacity.kind {
            Kind::Semaphore { .. } => !is_paused && used <= capacity.permits(),
            _ => holders.first().is_none_or(|first| first.share == Share::Read && share == Share::Read),
        };
        let held_before = Some(entry.created().as_u64()) <= held_up_to;
        let holds = held_before || (fits && capacity.agrees_with(record.kind()) && waiters.is_empty());
        let place =
            QueueEntry { holder: reading.holder(entry, record.node, record.since, record.note), share };
        if holds { holders.push(place) } else { waiters.push(place) }
    }
    let unused = set.and_then(|set| set.permits).or(is_paused.then_some(0));
    let unused = unused.map(|permits| capacity_of(Kind::Semaphore { permits }, set));
    Ok(capacity.or(unused).map(|capacity| {
        let kind = match capacity.kind {
            Kind::Mutex => LockKind::Mutex,
            Kind::RwLock => LockKind::RwLock,
            Kind::Semaphore { permits } => LockKind::Semaphore(capacity.set.unwrap_or(permits)),
        };
        let paused = is_paused && capacity.kind.permits().is_some();
        LockInfo { kind, holders, waiters, permits_are_set: capacity.set.is_some(), paused }
    }))
}

/// The capacity of a lock whose oldest entry is of `kind`. A number of permits concerns only a semaphore.
fn capacity_of(kind: Kind, set: Option<PermitsRecord>) -> Capacity {
    Capacity { kind, set: kind.permits().and(set).and_then(|set| set.permits) }
}
