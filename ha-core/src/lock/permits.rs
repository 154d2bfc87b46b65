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
//!
//! A pause is stored with the number, and is confirmed with it. It changes no verdict: an admitted entry
//! keeps its place, and gets its grant when the pause has ended.

use std::sync::Arc;

use super::admission::Capacity;
use super::record::{self, Kind, MAX_PERMITS, PermitsRecord};
use super::report::{self, LockInfo, LockKind};
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::names::{Key, Name};
use crate::report::Reading;
use crate::session::Client;
use crate::spi::{Change, Entry, Page, Stamp, Txn, WatchEvent, WatchTarget};

/// The capacity of a lock, as far as this process knows it.
#[derive(Clone, Debug)]
pub(super) struct Permits {
    capacity: Capacity,
    /// The key of the number. Only a semaphore has one.
    key: Option<Key>,
    /// See [`PermitsRecord::paused_after`].
    paused_after: Option<u64>,
    /// The tag of the latest request that has shown this number; 0 if none has.
    confirmed_by: u64,
}

impl Permits {
    pub(super) fn new(name: &Name, kind: Kind) -> Self {
        let key = kind.permits().map(|_| record::permits_key(name));
        Self { capacity: Capacity::of(kind), key, paused_after: None, confirmed_by: 0 }
    }

    pub(super) fn capacity(&self) -> Capacity {
        self.capacity
    }

    pub(super) fn is_paused(&self) -> bool {
        self.paused_after.is_some()
    }

    /// Whether a pause keeps the entry with `stamp` from its grant.
    pub(super) fn holds_back(&self, stamp: &Stamp) -> bool {
        self.paused_after.is_some_and(|after| stamp.created().as_u64() > after)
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
        let paused_after = record.and_then(PermitsRecord::paused_after);
        let has_changed = set != self.capacity.set || paused_after != self.paused_after;
        self.capacity.set = set;
        self.paused_after = paused_after;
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

/// The result of [`adjust`].
pub(crate) enum Setting {
    Done,
    /// The name is in use as another kind of lock.
    NoSemaphore,
    /// Another process has changed the number meanwhile.
    Overtaken,
}

/// What an operator changes. The number and the pause are independent of each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Adjustment {
    Set(u32),
    Reset,
    Pause,
    Resume,
}

impl Adjustment {
    fn applied_to(self, record: PermitsRecord) -> PermitsRecord {
        match self {
            Self::Set(permits) => PermitsRecord { permits: Some(permits), ..record },
            Self::Reset => PermitsRecord { permits: None, ..record },
            Self::Pause => PermitsRecord { is_paused: true, ..record },
            Self::Resume => PermitsRecord { is_paused: false, ..record },
        }
    }
}

/// Changes the record of the semaphore `name`. It stays, without a number or a pause, if reports need it
/// to tell the holders.
pub(crate) async fn adjust(
    client: &Arc<Client>,
    name: &Name,
    adjustment: Adjustment,
) -> Result<Setting, Error> {
    let reading = Reading::begin(client.shared());
    let key = record::permits_key(name);
    let old = reading.one(&key).await?;
    let undoes = matches!(adjustment, Adjustment::Reset | Adjustment::Resume);
    if undoes && old.is_none() {
        return Ok(Setting::Done);
    }
    let queue = reading.all(&record::queue(name)).await?;
    let before = match old.as_ref().map(PermitsRecord::decode) {
        // An unreadable number must not keep an operator from replacing it.
        Some(Err(_)) if matches!(adjustment, Adjustment::Set(_) | Adjustment::Reset) => None,
        decoded => decoded.transpose()?,
    };
    let lock = report::describe(&reading, queue.clone(), before)?;
    if !undoes && lock.as_ref().is_some_and(|lock| !matches!(lock.kind, LockKind::Semaphore(_))) {
        return Ok(Setting::NoSemaphore);
    }
    let held_up_to = youngest_holder(lock);
    let after = PermitsRecord { held_up_to, ..adjustment.applied_to(before.unwrap_or_default()) };
    let is_needless = after.permits.is_none()
        && !after.is_paused
        && youngest_holder(report::describe(&reading, queue, None)?) >= held_up_to;
    let txn = match old {
        Some(old) if is_needless => Txn::new().delete(old.stamp().clone()),
        Some(_) if before.is_some_and(|it| adjustment.applied_to(it) == it) => return Ok(Setting::Done),
        Some(old) => Txn::new().update(old.stamp().clone(), after.encode()),
        None => Txn::new().create(key, after.encode()),
    };
    let Some(mut done) = client.commit(txn.lasting()).await?.committed() else {
        return Ok(Setting::Overtaken);
    };
    if adjustment == Adjustment::Pause
        && let Some(stamp) = done.stamps.pop().flatten()
        && let Err(error) = note_late_holders(client, name, after, stamp).await
    {
        log::warn!(%error, "the semaphore is paused, but reports may show its latest holders as waiters");
    }
    Ok(Setting::Done)
}

/// Adds the callers that were admitted between the listing of the queue and the commit of the `pause`.
/// Otherwise a report would show these holders as waiters.
async fn note_late_holders(
    client: &Arc<Client>,
    name: &Name,
    pause: PermitsRecord,
    stamp: Stamp,
) -> Result<(), Error> {
    let reading = Reading::begin(client.shared());
    let mut queue = reading.all(&record::queue(name)).await?;
    queue.retain(|entry| entry.created() <= stamp.modified());
    let unpaused = Adjustment::Resume.applied_to(pause);
    let held_up_to = youngest_holder(report::describe(&reading, queue, Some(unpaused))?);
    if held_up_to > pause.held_up_to {
        let value = PermitsRecord { held_up_to, ..pause }.encode();
        // After a conflict, another operator has changed the record.
        drop(client.commit(Txn::new().update(stamp, value).lasting()).await?);
    }
    Ok(())
}

/// The revision that has created the entry of the youngest holder.
fn youngest_holder(lock: Option<LockInfo>) -> Option<u64> {
    Some(lock?.holders.last()?.holder.stamp.created().as_u64())
}
