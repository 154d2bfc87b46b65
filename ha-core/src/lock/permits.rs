//! The number of permits that was set for a semaphore: what a process knows of it, and how it is set.
//!
//! The machine judges its entries by the number that it has read last. So a verdict that admits or
//! refuses an entry is provisional. It names the request that has shown the queue, and counts once
//! that request, or a later one, has *confirmed* the number. The commit that creates an entry reads
//! the number too, so an uncontended semaphore needs no further request.
//!
//! A verdict that blocks needs no confirmation, because a blocked process watches the number.
//!
//! A change therefore applies to every request that is sent after it. It never ends a grant: each
//! holder fitted, together with all older entries, into the number that it has read.

use std::sync::Arc;

use super::admission::Capacity;
use super::record::{self, Kind, MAX_PERMITS, PermitsRecord};
use super::report::{self, LockInfo, LockKind};
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::names::{Key, Name};
use crate::report::Reading;
use crate::session::Client;
use crate::spi::{Change, Entry, Page, Txn, WatchEvent, WatchTarget};

/// The capacity of a lock, as far as this process knows it.
#[derive(Clone, Debug)]
pub(super) struct Permits {
    capacity: Capacity,
    /// The key of the number. Only a semaphore has one.
    key: Option<Key>,
    /// The tag of the latest request that has shown this number; 0 if none has.
    confirmed_by: u64,
}

impl Permits {
    pub(super) fn new(name: &Name, kind: Kind) -> Self {
        let key = kind.permits().map(|_| record::permits_key(name));
        Self { capacity: Capacity::of(kind), key, confirmed_by: 0 }
    }

    pub(super) fn capacity(&self) -> Capacity {
        self.capacity
    }

    pub(super) fn key(&self) -> Option<&Key> {
        self.key.as_ref()
    }

    pub(super) fn watch_target(&self) -> Option<WatchTarget> {
        if planted(Bug::RaisedPermitsUnwatched) {
            return None;
        }
        self.key.clone().map(WatchTarget::Entry)
    }

    /// Makes `txn` read the number too, after its other read-backs.
    pub(super) fn read_with(&self, txn: Txn) -> Txn {
        match &self.key {
            Some(key) => txn.read_back(key.collection().clone(), Page::only(key.name().clone())),
            None => txn,
        }
    }

    /// Whether the request `tag`, or a later one, has shown the number. Other locks have none to confirm.
    pub(super) fn is_confirmed(&self, tag: u64) -> bool {
        if planted(Bug::OldPermitsBelieved) && self.confirmed_by > 0 {
            return true;
        }
        self.key.is_none() || self.confirmed_by >= tag
    }

    /// The latest tag up to `tag` that [is confirmed](Self::is_confirmed).
    pub(super) fn confirmed_up_to(&self, tag: u64) -> u64 {
        if self.is_confirmed(tag) { tag } else { self.confirmed_by }
    }

    /// Adopts the `stored` number, which the request `tag` has shown, or a watch if that is 0. Returns
    /// whether it differs from the known one.
    pub(super) fn learn(&mut self, stored: Option<&Entry>, tag: u64) -> Result<bool, Error> {
        if planted(Bug::OldPermitsBelieved) && self.confirmed_by > 0 {
            return Ok(false);
        }
        let record = stored.map(PermitsRecord::decode).transpose().inspect_err(|_| self.doubt())?;
        let set = record.and_then(|record| record.permits);
        let has_changed = set != self.capacity.set;
        self.capacity.set = set;
        self.confirmed_by = if has_changed { tag } else { self.confirmed_by.max(tag) };
        Ok(has_changed)
    }

    /// Withdraws all confirmations, as after a rollback.
    pub(super) fn doubt(&mut self) {
        self.confirmed_by = 0;
    }
}

/// The entry of the number as `event` shows it. Returns `None` if the event says nothing about it.
pub(super) fn shown_by(event: &WatchEvent) -> Option<Shown<'_>> {
    match event {
        WatchEvent::Snapshot { entries, .. } => Some(Shown(entries.first())),
        WatchEvent::Changed { changes, .. } => match changes.last()? {
            Change::Put(entry) => Some(Shown(Some(entry))),
            Change::Removed(_) => Some(Shown(None)),
            Change::Touched(_) => None,
        },
        WatchEvent::Interrupted | WatchEvent::Discontinuity(_) => None,
    }
}

/// The entry of the number, or `None` if no number is set.
pub(super) struct Shown<'a>(pub(super) Option<&'a Entry>);

/// Refuses a number of permits that no semaphore can have.
pub(crate) fn check(operation: &'static str, name: &Name, permits: u32) -> Result<(), Error> {
    if (1..=MAX_PERMITS).contains(&permits) {
        return Ok(());
    }
    Err(Error::new(ErrorKind::InvalidInput, operation)
        .on(format_args!("{:?}", name.as_str()))
        .because(format_args!("a semaphore has 1 to {MAX_PERMITS} permits, not {permits}")))
}

/// The result of [`set`].
pub(crate) enum Setting {
    Done,
    /// The name is in use as another kind of lock.
    NoSemaphore,
    /// Another process has changed the number meanwhile.
    Overtaken,
}

/// Sets the number of permits of the semaphore `name`, or with `None` removes it. The entry stays, without
/// a number, if reports need it to tell the holders.
pub(crate) async fn set(client: &Arc<Client>, name: &Name, permits: Option<u32>) -> Result<Setting, Error> {
    let reading = Reading::begin(client.shared());
    let key = record::permits_key(name);
    let old = reading.one(&key).await?;
    if permits.is_none() && old.is_none() {
        return Ok(Setting::Done);
    }
    let queue = reading.all(&record::queue(name)).await?;
    // An unreadable number must not keep an operator from replacing it.
    let before = old.as_ref().and_then(|old| PermitsRecord::decode(old).ok());
    let lock = report::describe(&reading, queue.clone(), before)?;
    if permits.is_some() && lock.as_ref().is_some_and(|lock| !matches!(lock.kind, LockKind::Semaphore(_))) {
        return Ok(Setting::NoSemaphore);
    }
    let held_up_to = youngest_holder(lock);
    let is_needless =
        permits.is_none() && youngest_holder(report::describe(&reading, queue, None)?) >= held_up_to;
    let value = PermitsRecord { permits, held_up_to }.encode();
    let txn = match old {
        Some(old) if is_needless => Txn::new().delete(old.stamp().clone()),
        Some(_) if before.is_some_and(|before| before.permits == permits) => return Ok(Setting::Done),
        Some(old) => Txn::new().update(old.stamp().clone(), value),
        None => Txn::new().create(key, value),
    };
    let is_done = client.commit(txn.lasting()).await?.is_committed();
    Ok(if is_done { Setting::Done } else { Setting::Overtaken })
}

/// The revision that has created the entry of the youngest holder.
fn youngest_holder(lock: Option<LockInfo>) -> Option<u64> {
    Some(lock?.holders.last()?.holder.stamp.created().as_u64())
}
