//! A lock as operators see it.

use std::sync::Arc;

use serde::Serialize;

use super::record::{self, Kind, Record, queue};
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
    /// one process share one entry.
    pub waiters: Vec<QueueEntry>,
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
    /// A semaphore with this many permits.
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
    let mut entries = reading.all(&queue(name)).await?;
    entries.sort_by_key(Entry::created);
    let mut first_kind = None;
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
        let kind = *first_kind.get_or_insert(record.kind);
        used += record.share.weight();
        let fits = match kind {
            Kind::Semaphore { permits } => used <= u64::from(permits),
            _ => holders.first().is_none_or(|first| first.share == Share::Read && share == Share::Read),
        };
        let place =
            QueueEntry { holder: reading.holder(entry, record.node, record.since, record.note), share };
        if fits && record.kind == kind && waiters.is_empty() {
            holders.push(place)
        } else {
            waiters.push(place)
        }
    }
    let kind = first_kind.map(|kind| match kind {
        Kind::Mutex => LockKind::Mutex,
        Kind::RwLock => LockKind::RwLock,
        Kind::Semaphore { permits } => LockKind::Semaphore(permits),
    });
    Ok(kind.map(|kind| LockInfo { kind, holders, waiters }))
}
