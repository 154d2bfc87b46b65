//! The entries that this process has in the queue of a lock.
//!
//! An entry goes from `Creating` through `Queued` and `Granted` to `Leaving`, and never back. An
//! entry whose waiter has left skips `Granted`. This file only keeps the books: `state.rs` decides.

use super::admission::Mismatch;
use super::record::Share;
use crate::defects::{Bug, planted};
use crate::engine::Pending;
use crate::names::Key;
use crate::note::Note;
use crate::spi::{Revision, Stamp};
use crate::time::{Instant, Timestamp};

/// An entry of this process in the queue.
#[derive(Clone, Debug)]
pub(super) struct StoredEntry {
    /// The number by which requests and deliveries name the entry.
    pub(super) id: u64,
    pub(super) key: Key,
    /// The share of the caller that the entry serves. The stored share covers it.
    pub(super) share: Share,
    /// The note of the holder. Until the grant it is the stored one.
    pub(super) note: Note,
    /// The value that other processes see. It was written for the caller that queued the entry.
    pub(super) stored: Value,
    pub(super) status: Status,
    /// When the entry was queued, for operators.
    pub(super) since: Timestamp,
    /// The tag of the commit that creates the entry, while the mirror has yet to show the entry.
    pub(super) created_by: Option<u64>,
    /// Whether the oldest entry of the queue has agreed with this one: see `admission.rs`.
    pub(super) is_accepted: bool,
    pub(super) downgrade: Option<Downgrade>,
    /// Whether the holder releases the entry by a release notice: see `handover.rs`.
    pub(super) writes_notice: bool,
    /// Whether the store has that notice. This stays set while the entry is being deleted.
    pub(super) has_notice: bool,
    /// When to confirm the entry, if a release notice has admitted it: see `handover.rs`.
    pub(super) confirm_at: Option<Instant>,
}

/// The parts of a queue entry's value that depend on the caller.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Value {
    pub(super) share: Share,
    pub(super) note: Note,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Status {
    /// The creation is under way.
    Creating,
    /// The entry waits in the queue.
    Queued { stamp: Stamp, ahead: Ahead },
    /// The entry holds its share of the lock.
    Granted { stamp: Stamp },
    /// The entry is to be taken out of the queue, and `caller` waits for that.
    Leaving { stamp: Stamp, is_sent: bool, caller: Option<u64> },
    /// The entry holds a release notice. The next commit deletes it, and `deleted_by` then has the
    /// tag of that commit. If there is none before `until`, the entry leaves by itself.
    Released { stamp: Stamp, until: Instant, deleted_by: Option<u64> },
}

/// The machine's knowledge of the queue ahead of an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Ahead {
    /// The machine has to list the queue.
    Unknown,
    /// Nothing blocks the entry, as the request with this tag has shown: see `permits.rs`.
    Fits(u64),
    /// All entries ahead disagree with it, as the request with this tag has shown.
    Refused(u64, Mismatch),
    /// Nothing blocks the entry, and the number of permits is confirmed: it is *admitted*.
    Clear,
    /// These block the entry for as long as all of them exist unchanged.
    Blockers(Vec<Stamp>),
    /// The same, but a release notice in one of them admits nothing.
    Disputed(Vec<Stamp>),
    /// At least this many permits are missing. The mirror shows when that changes.
    Lacks(u64),
}

/// The update that lowers the stored share of a holder, or gives the entry the holder's note.
#[derive(Clone, Debug)]
pub(super) struct Downgrade {
    pub(super) is_sent: bool,
    /// The writer that becomes a reader. `None` if the holder has its grant already.
    pub(super) caller: Option<u64>,
}

impl StoredEntry {
    /// Whether the entry is being created or waits in the queue.
    pub(super) fn is_ungranted(&self) -> bool {
        matches!(self.status, Status::Creating | Status::Queued { .. })
    }

    pub(super) fn is_blocked(&self) -> bool {
        matches!(self.ahead(), Some(Ahead::Blockers(_) | Ahead::Disputed(_) | Ahead::Lacks(_)))
    }

    pub(super) fn is_admitted(&self) -> bool {
        matches!(self.ahead(), Some(Ahead::Clear))
    }

    pub(super) fn is_granted(&self) -> bool {
        matches!(self.status, Status::Granted { .. })
    }

    pub(super) fn is_released(&self) -> bool {
        matches!(self.status, Status::Released { .. })
    }

    pub(super) fn is_leaving(&self) -> bool {
        matches!(self.status, Status::Leaving { .. } | Status::Released { .. })
    }

    /// The stamp, once the creation is resolved.
    pub(super) fn stamp(&self) -> Option<&Stamp> {
        match &self.status {
            Status::Creating => None,
            Status::Queued { stamp, .. }
            | Status::Granted { stamp }
            | Status::Leaving { stamp, .. }
            | Status::Released { stamp, .. } => Some(stamp),
        }
    }

    /// The stamp, while the entry waits in the queue.
    pub(super) fn queued_stamp(&self) -> Option<&Stamp> {
        if let Status::Queued { stamp, .. } = &self.status { Some(stamp) } else { None }
    }

    pub(super) fn ahead(&self) -> Option<&Ahead> {
        if let Status::Queued { ahead, .. } = &self.status { Some(ahead) } else { None }
    }

    pub(super) fn blockers(&self) -> Option<&[Stamp]> {
        match self.ahead()? {
            Ahead::Blockers(blockers) | Ahead::Disputed(blockers) => Some(blockers),
            _ => None,
        }
    }

    /// Whether the entry can serve a caller that wants `share`. Its stored share never grows, because
    /// younger entries have counted it.
    pub(super) fn can_serve(&self, share: Share) -> bool {
        if planted(Bug::ShareGrowsInPlace) {
            return true;
        }
        self.stored.share.covers(share)
    }

    /// Makes the entry wait for `share`. A verdict about another share may not apply to that.
    pub(super) fn wait_for(&mut self, share: Share) {
        let before = std::mem::replace(&mut self.share, share);
        let still_applies = match self.ahead() {
            Some(Ahead::Fits(_) | Ahead::Clear) => before.covers(share),
            Some(Ahead::Blockers(_) | Ahead::Disputed(_) | Ahead::Lacks(_)) => share.covers(before),
            Some(Ahead::Unknown | Ahead::Refused(..)) | None => true,
        };
        if !still_applies {
            self.set_ahead(Ahead::Unknown);
        }
    }

    /// Gives an admitted entry to a caller that wants `value`, and returns its stamp.
    pub(super) fn grant(&mut self, value: Value) -> Option<Stamp> {
        let stamp = self.queued_stamp()?.clone();
        self.status = Status::Granted { stamp: stamp.clone() };
        // The fence of an exclusive grant forbids an update: see `holder_note.rs`.
        if value != self.stored && !value.share.is_whole() {
            self.downgrade = Some(Downgrade { is_sent: false, caller: None });
        }
        self.share = value.share;
        self.note = value.note;
        Some(stamp)
    }

    /// The value that a [`Downgrade`] writes.
    pub(super) fn downgraded(&self) -> Value {
        let share = if self.share.is_whole() { Share::Read } else { self.share };
        Value { share, note: self.note.clone() }
    }

    /// The caller that waits for the release of the entry.
    pub(super) fn releaser(&self) -> Option<u64> {
        if let Status::Leaving { caller, .. } = self.status { caller } else { None }
    }

    /// Marks the entry as leaving. This does nothing while its creation is unresolved (C1).
    pub(super) fn leave(&mut self, releaser: Option<u64>) {
        self.downgrade = None;
        match self.status {
            Status::Granted { .. } => {}
            _ if planted(Bug::WaiterSaysReleased) => {}
            // A release notice claims that its writer was first in the queue. Only a holder was.
            _ => self.writes_notice = false,
        }
        match &mut self.status {
            Status::Queued { stamp, .. } | Status::Granted { stamp } => {
                self.status = Status::Leaving { stamp: stamp.clone(), is_sent: false, caller: releaser };
            }
            Status::Leaving { caller, .. } => *caller = caller.or(releaser),
            Status::Creating | Status::Released { .. } => {}
        }
    }

    /// Records that the commit of a leave was not applied, so that the machine sends it again.
    pub(super) fn retry_leave(&mut self) {
        if let Status::Leaving { is_sent, .. } = &mut self.status {
            *is_sent = false;
        }
    }

    pub(super) fn set_ahead(&mut self, known: Ahead) {
        if known != Ahead::Unknown {
            self.created_by = None;
        }
        if let Status::Queued { ahead, .. } = &mut self.status {
            *ahead = known;
        }
    }

    /// Orders entries by age. Those that are being created come last.
    fn age(&self) -> (bool, Option<Revision>) {
        let created = self.stamp().map(Stamp::created);
        (created.is_none(), created)
    }
}

/// All entries of this process in one queue. Those that wait are ordered by age.
#[derive(Clone, Debug, Default)]
pub(super) struct OwnEntries {
    entries: Vec<StoredEntry>,
    last_id: u64,
    tombstones: Vec<Tombstone>,
}

/// An entry that is gone. Answers arrive in any order, so an older request may still show it.
#[derive(Clone, Debug)]
struct Tombstone {
    key: Key,
    /// The tag of the first request that cannot show the entry.
    first_later_tag: u64,
}

impl OwnEntries {
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &StoredEntry> {
        self.entries.iter()
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = &mut StoredEntry> {
        self.entries.iter_mut()
    }

    pub(super) fn ungranted(&self) -> impl Iterator<Item = &StoredEntry> {
        self.iter().filter(|entry| entry.is_ungranted())
    }

    pub(super) fn ungranted_mut(&mut self) -> impl Iterator<Item = &mut StoredEntry> {
        self.iter_mut().filter(|entry| entry.is_ungranted())
    }

    /// The entries that are not leaving.
    pub(super) fn staying(&self) -> impl Iterator<Item = &StoredEntry> {
        self.iter().filter(|entry| !entry.is_leaving())
    }

    pub(super) fn get(&self, id: u64) -> Option<&StoredEntry> {
        self.iter().find(|entry| entry.id == id)
    }

    pub(super) fn get_mut(&mut self, id: u64) -> Option<&mut StoredEntry> {
        self.iter_mut().find(|entry| entry.id == id)
    }

    pub(super) fn at(&self, key: &Key) -> Option<&StoredEntry> {
        self.iter().find(|entry| entry.key == *key)
    }

    // Adding --------------------------------------------------------------------------------------

    /// Adds an entry that the commit `tag` is about to create, and returns its number.
    pub(super) fn add_creating(&mut self, key: Key, value: Value, since: Timestamp, tag: u64) -> u64 {
        self.add(key, value, Status::Creating, since, Some(tag))
    }

    /// Adds an entry that a scan has found, and that only has to leave.
    pub(super) fn add_orphan(&mut self, stamp: Stamp, share: Share) {
        let key = stamp.key().clone();
        let status = Status::Leaving { stamp, is_sent: false, caller: None };
        self.add(key, Value { share, note: Note::default() }, status, Timestamp::default(), None);
    }

    fn add(
        &mut self,
        key: Key,
        value: Value,
        status: Status,
        since: Timestamp,
        created_by: Option<u64>,
    ) -> u64 {
        self.last_id += 1;
        self.entries.push(StoredEntry {
            id: self.last_id,
            key,
            share: value.share,
            note: value.note.clone(),
            stored: value,
            status,
            since,
            created_by,
            is_accepted: false,
            downgrade: None,
            writes_notice: false,
            has_notice: false,
            confirm_at: None,
        });
        self.last_id
    }

    /// Records that the store has created the entry, with the stamp that the commit returned.
    pub(super) fn mark_queued(&mut self, id: u64, stamp: Option<Stamp>) {
        let Some(stamp) = stamp else { return };
        let Some(entry) = self.get_mut(id) else { return };
        entry.status = Status::Queued { stamp, ahead: Ahead::Unknown };
        // Of two creations that were under way at once, the store may have applied the later first.
        self.entries.sort_by_key(StoredEntry::age);
    }

    // The queue ahead -----------------------------------------------------------------------------

    /// The blockers of the first blocked entry, as its listing showed them.
    pub(super) fn first_blockers(&self) -> &[Stamp] {
        self.iter().find_map(StoredEntry::blockers).unwrap_or_default()
    }

    pub(super) fn set_ahead(&mut self, id: u64, ahead: Ahead) {
        if let Some(entry) = self.get_mut(id) {
            entry.set_ahead(ahead);
        }
    }

    /// Admits the entry that is right behind the one at `key`.
    pub(super) fn admit_behind(&mut self, key: &Key) {
        for entry in &mut self.entries {
            if matches!(entry.ahead(), Some(Ahead::Blockers(blockers)) if names(blockers, key)) {
                entry.set_ahead(Ahead::Clear);
            }
        }
        self.forget_blocker(key);
    }

    /// Records that the entry at `key` has vanished or changed. Those behind it need a new listing.
    pub(super) fn forget_blocker(&mut self, key: &Key) {
        for entry in &mut self.entries {
            if entry.blockers().is_some_and(|blockers| names(blockers, key)) {
                entry.set_ahead(Ahead::Unknown);
            }
        }
    }

    /// Makes each waiting entry need a new listing.
    pub(super) fn forget_listings(&mut self) {
        for entry in &mut self.entries {
            entry.set_ahead(Ahead::Unknown);
        }
    }

    // Removing ------------------------------------------------------------------------------------

    /// Returns the leaving entries whose commit the machine has to send, and marks them as sent.
    pub(super) fn take_unsent_leaves(&mut self) -> Vec<(u64, Stamp)> {
        let mut unsent = Vec::new();
        for entry in &mut self.entries {
            if let Status::Leaving { stamp, is_sent: is_sent @ false, .. } = &mut entry.status {
                *is_sent = true;
                unsent.push((entry.id, stamp.clone()));
            }
        }
        unsent
    }

    /// Removes an entry that the store does not have. Leaves a tombstone if requests are pending.
    pub(super) fn remove<T>(&mut self, id: u64, pending: &Pending<T>) -> Option<StoredEntry> {
        let at = self.entries.iter().position(|entry| entry.id == id)?;
        let entry = self.entries.remove(at);
        self.forget_blocker(&entry.key);
        if !pending.is_empty() {
            self.tombstones.push(Tombstone { key: entry.key.clone(), first_later_tag: pending.next_tag() });
        }
        Some(entry)
    }

    /// Removes entries that a rollback or the end of the session has taken. They get no tombstones.
    pub(super) fn extract(&mut self, is_lost: impl Fn(&StoredEntry) -> bool) -> Vec<StoredEntry> {
        self.entries.extract_if(.., |entry| is_lost(entry)).collect()
    }

    /// Whether an own entry at `key` is gone, although an answer may still show it.
    pub(super) fn has_tombstone(&self, key: &Key) -> bool {
        self.tombstones.iter().any(|tombstone| tombstone.key == *key)
    }

    /// Whether `shown` is of an own entry that has since been deleted, released or downgraded.
    pub(super) fn is_outdated(&self, shown: &Stamp) -> bool {
        let is_newer = |own: &Stamp| own.is_same_incarnation(shown) && own.modified() > shown.modified();
        let has_changed = |own: &StoredEntry| own.is_released() || own.stamp().is_some_and(is_newer);
        self.has_tombstone(shown.key()) || self.at(shown.key()).is_some_and(has_changed)
    }

    /// Whether an own entry at `key` is gone or about to go.
    pub(super) fn is_going(&self, key: &Key) -> bool {
        self.has_tombstone(key) || self.at(key).is_some_and(StoredEntry::is_leaving)
    }

    /// Drops the tombstones that no request from `oldest_tag` on can show.
    pub(super) fn expire_tombstones(&mut self, oldest_tag: u64) {
        self.tombstones.retain(|tombstone| oldest_tag < tombstone.first_later_tag);
    }

    /// Drops all tombstones, because their session has ended or their entries may be back.
    pub(super) fn clear_tombstones(&mut self) {
        self.tombstones.clear();
    }
}

fn names(stamps: &[Stamp], key: &Key) -> bool {
    stamps.iter().any(|stamp| stamp.key() == key)
}
