//! The entries that this process has in the queue of a lock.
//!
//! An entry goes from `Creating` through `Queued` and `Granted` to `Leaving`, and never back. An
//! entry whose waiter has left skips `Granted`. This file only keeps the books: `state.rs` decides.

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
    pub(super) share: Share,
    pub(super) status: Status,
    /// The time and the note that operators see. A downgrade writes them again.
    pub(super) since: Timestamp,
    pub(super) note: Note,
    pub(super) downgrade: Option<Downgrade>,
    /// Whether the holder releases the entry by a release notice: see `handover.rs`.
    pub(super) writes_notice: bool,
    /// Whether the store has that notice. This stays set while the entry is being deleted.
    pub(super) has_notice: bool,
    /// When to confirm the entry, if a release notice has admitted it: see `handover.rs`.
    pub(super) confirm_at: Option<Instant>,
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
    /// Nothing blocks the entry: it is *admitted*.
    Clear,
    /// These block the entry for as long as all of them exist unchanged.
    Blockers(Vec<Stamp>),
}

/// The update that turns a writer into a reader.
#[derive(Clone, Debug)]
pub(super) struct Downgrade {
    pub(super) is_sent: bool,
    /// `None` if the update is repeated because a rollback has lost it.
    pub(super) caller: Option<u64>,
}

impl StoredEntry {
    /// Whether the entry is being created or waits in the queue.
    pub(super) fn is_ungranted(&self) -> bool {
        matches!(self.status, Status::Creating | Status::Queued { .. })
    }

    pub(super) fn is_blocked(&self) -> bool {
        self.blockers().is_some()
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
        if let Ahead::Blockers(blockers) = self.ahead()? { Some(blockers) } else { None }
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

    fn set_ahead(&mut self, known: Ahead) {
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

    /// Adds an entry whose creation the machine is about to send, and returns its number.
    pub(super) fn add_creating(&mut self, key: Key, share: Share, since: Timestamp, note: Note) -> u64 {
        self.add(key, share, Status::Creating, since, note)
    }

    /// Adds an entry that a scan has found, and that only has to leave.
    pub(super) fn add_orphan(&mut self, stamp: Stamp, share: Share) {
        let key = stamp.key().clone();
        let status = Status::Leaving { stamp, is_sent: false, caller: None };
        self.add(key, share, status, Timestamp::default(), Note::default());
    }

    fn add(&mut self, key: Key, share: Share, status: Status, since: Timestamp, note: Note) -> u64 {
        self.last_id += 1;
        self.entries.push(StoredEntry {
            id: self.last_id,
            key,
            share,
            status,
            since,
            note,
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

    /// Sets `ahead` for each entry that the entry at `key` blocks.
    pub(super) fn replace_blocker(&mut self, key: &Key, ahead: &Ahead) {
        for entry in &mut self.entries {
            if entry.blockers().is_some_and(|blockers| blockers.iter().any(|blocker| blocker.key() == key)) {
                entry.set_ahead(ahead.clone());
            }
        }
    }

    /// Records that the entry at `key` has vanished or changed. Those behind it need a new listing.
    pub(super) fn forget_blocker(&mut self, key: &Key) {
        self.replace_blocker(key, &Ahead::Unknown);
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

    /// Whether an own entry at `key` is gone or released, although an answer may show it as it was.
    pub(super) fn has_left(&self, key: &Key) -> bool {
        self.has_tombstone(key) || self.at(key).is_some_and(StoredEntry::is_released)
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
