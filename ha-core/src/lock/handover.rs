//! Four mechanisms that make a lock faster. The protocol of `state.rs` is complete without them.
//!
//! [`Handover::new`] chooses them once, from the capabilities of the backend. Each gain was
//! measured when its mechanism was added.
//!
//! | mechanism | store | gain |
//! |---|---|---|
//! | release notices | etcd, Redis | a hand-over takes 1.0 round trips instead of 1.8, on etcd |
//! | touches | ZooKeeper | a hand-over takes 1.1 round trips instead of 1.6 |
//! | queueing ahead | those on a network | 1,150 hand-overs a second instead of 700 |
//! | reused names | etcd | each read saves 30 ns for each deleted name |

use std::time::Duration;

use super::admission::{Admission, Capacity, Verdict};
use super::entry::{OwnEntries, Status, StoredEntry};
use super::record::{Kind, Record, Share};
use crate::defects::{Bug, planted};
use crate::engine::{Pending, SAMPLE, SessionState, invariant};
use crate::error::Error;
use crate::names::{Collection, Key, Name};
use crate::spi::{Capabilities, Change, Entry, Listing, Page, Stamp, Txn, WatchEvent, WatchTarget};
use crate::time::Instant;

/// How long a released entry waits for a commit that deletes it. It blocks no process meanwhile.
const LINGER: Duration = Duration::from_millis(50);
/// How long after a release notice its successor confirms its own entry.
const CONFIRM_AFTER: Duration = Duration::from_millis(10);
/// The back-off after a confirmation that failed.
const CONFIRM_BACK_OFF: Duration = Duration::from_millis(50);
/// A caller that asks again this soon after a release counts as returning.
const RETURNS_WITHIN: Duration = Duration::from_millis(5);
/// How long an entry waits for a returning caller. It is below `LINGER`, so that one commit deletes
/// both this entry and the released one.
const KEEP_FOR: Duration = Duration::from_millis(30);

/// The speed mechanisms of one lock in one process.
#[derive(Clone, Debug)]
pub(super) struct Handover {
    kind: Kind,
    notices: Notices,
    returns: Returns,
    /// The names of deleted entries of this session; `None` if names are not reused.
    free_names: Option<Vec<Name>>,
}

/// How a release notice reaches the next waiter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Notices {
    /// A notice would save no round trip, so holders write none.
    Off,
    /// Watches report the new value.
    ByValue,
    /// Watches report a write without the new value.
    ByTouch,
}

/// Tracks whether callers ask again right after they release the mutex.
#[derive(Clone, Debug, Default)]
struct Returns {
    /// The latest release by a notice, until the next caller asks.
    released_at: Option<Instant>,
    /// Whether the latest caller asked right after a release.
    is_expected: bool,
    /// Until when an entry waits for a caller that has not asked yet.
    kept_until: Option<Instant>,
}

/// The result of confirming an entry that a release notice has admitted.
pub(super) enum Confirmation {
    /// The listing gives no reason to end a grant.
    Stands,
    /// An operator has deleted the entry.
    Missing,
    /// The write ahead was no release notice, so the entry never had its turn.
    Blocked,
}

impl Handover {
    pub(super) fn new(kind: Kind, capabilities: &Capabilities) -> Self {
        let notices = if capabilities.watches_tell_values {
            Notices::ByValue
        } else if capabilities.watches_tell_touches {
            Notices::ByTouch
        } else {
            Notices::Off
        };
        // If the session outlived a rollback, a restored entry could have the name of a newer one.
        let reuses_names = capabilities.remembers_names && !capabilities.sessions_outlive_discontinuity;
        Self { kind, notices, returns: Returns::default(), free_names: reuses_names.then(Vec::new) }
    }

    /// Starts again after a rollback or the end of the session. Deleted entries may be back then,
    /// both own ones and those ahead.
    pub(super) fn reset(&mut self, entries: &mut OwnEntries) {
        self.returns = Returns::default();
        if let Some(free_names) = &mut self.free_names {
            free_names.clear();
        }
        for entry in entries.iter_mut() {
            entry.writes_notice = false;
            entry.confirm_at = None;
        }
    }

    /// Ends the waits whose time has come. With `is_urgent`, no released entry lingers.
    pub(super) fn expire_timers(&mut self, entries: &mut OwnEntries, now: Instant, is_urgent: bool) {
        for entry in entries.iter_mut() {
            if let Status::Released { until, deleted_by: None, .. } = entry.status
                && (is_urgent || until <= now)
            {
                delete_alone(entry);
            }
        }
        self.returns.kept_until.take_if(|until| *until <= now);
    }

    pub(super) fn next_wake(&self, entries: &OwnEntries, session: &SessionState) -> Option<Instant> {
        let timers = entries.iter().filter_map(|entry| match entry.status {
            Status::Released { until, deleted_by: None, .. } => Some(until),
            Status::Granted { .. } if !session.is_backing_off() => entry.confirm_at,
            _ => None,
        });
        timers.chain(self.returns.kept_until).min()
    }

    pub(super) fn check_invariants(&self, entries: &OwnEntries) {
        let uses_notice = |entry: &StoredEntry| entry.writes_notice || entry.is_released();
        invariant(
            self.writes_notices() || !entries.iter().take(SAMPLE).any(uses_notice),
            "only a mutex writes release notices, and only where watches report them",
        );
    }

    // Release notices -----------------------------------------------------------------------------
    //
    // A waiter that sees its blocker vanish has to list the queue, which costs a round trip between
    // two holders. So the holder of a contended mutex writes a *release notice* into its entry, and
    // deletes that entry with its next commit. The notice admits the successor without a listing.
    //
    // This is safe because only a holder writes a notice, and the holder was first in the queue. So
    // the entry behind it is first now. No listing has shown that this entry still exists (R9), but
    // only an operator can delete it while its session lives. A successor that holds the lock for
    // more than a moment therefore *confirms* its entry by a listing.

    fn writes_notices(&self) -> bool {
        self.kind == Kind::Mutex && self.notices != Notices::Off
    }

    /// Plans a notice for an entry that waits for another process. The lock is contended then, so a
    /// successor is likely.
    pub(super) fn on_blocked(&self, entries: &mut OwnEntries, id: u64, blockers: &[Stamp]) {
        if self.writes_notices()
            && blockers.iter().any(|blocker| entries.at(blocker.key()).is_none())
            && let Some(entry) = entries.get_mut(id)
        {
            entry.writes_notice = true;
        }
    }

    /// Begins the transaction that writes a notice into the entry of `stamp`.
    pub(super) fn write_notice(&mut self, stamp: Stamp, node: &Name, now: Instant) -> Txn {
        self.returns.released_at = Some(now);
        Txn::new().update(stamp, Record::new(self.kind, node, Share::Nothing).encode())
    }

    /// Records that the store has the notice of the entry `id`.
    pub(super) fn mark_released(&self, entries: &mut OwnEntries, id: u64, stamp: Stamp, now: Instant) {
        entries.forget_blocker(stamp.key());
        if let Some(entry) = entries.get_mut(id) {
            entry.status = Status::Released { stamp, until: now + LINGER, deleted_by: None };
            entry.writes_notice = false;
            entry.has_notice = true;
        }
    }

    /// Makes `txn`, which gets `tag`, delete the released entries as well.
    pub(super) fn piggyback(&self, entries: &mut OwnEntries, tag: u64, mut txn: Txn) -> Txn {
        for entry in entries.iter_mut() {
            if let Status::Released { stamp, deleted_by: deleted_by @ None, .. } = &mut entry.status {
                txn = txn.delete(stamp.clone());
                *deleted_by = Some(tag);
            }
        }
        txn
    }

    /// Settles the deletions that rode on the commit `tag`. Returns whether there were any.
    pub(super) fn settle_piggyback<T>(
        &mut self,
        entries: &mut OwnEntries,
        pending: &Pending<T>,
        tag: u64,
        is_committed: bool,
    ) -> bool {
        let rode_on_tag = |entry: &&mut StoredEntry| match entry.status {
            Status::Released { deleted_by, .. } => deleted_by == Some(tag),
            _ => false,
        };
        let mut had_piggyback = false;
        loop {
            let Some(entry) = entries.iter_mut().find(rode_on_tag) else { return had_piggyback };
            had_piggyback = true;
            if is_committed {
                let id = entry.id;
                self.free_name(&entry.key);
                entries.remove(id, pending);
            } else {
                delete_alone(entry);
            }
        }
    }

    /// Whether `event` shows a release notice in `blocker`.
    pub(super) fn is_notice(&self, blocker: &Stamp, event: &WatchEvent) -> bool {
        let has_notice = |entry: &Entry| {
            entry.stamp().is_same_incarnation(blocker)
                && Record::decode(entry).is_ok_and(|record| record.share == Share::Nothing)
        };
        match event {
            WatchEvent::Snapshot { entries, .. } => entries.iter().any(has_notice),
            WatchEvent::Changed { changes, .. } => changes.iter().any(|change| match change {
                Change::Put(entry) => has_notice(entry),
                Change::Touched(stamp) => self.is_touch_a_notice() && stamp.is_same_incarnation(blocker),
                Change::Removed(_) => false,
            }),
            WatchEvent::Interrupted | WatchEvent::Discontinuity(_) => false,
        }
    }

    /// Admits the entry behind `blocker`, which holds a notice, and plans its confirmation.
    pub(super) fn admit_successor(&self, entries: &mut OwnEntries, blocker: &Stamp, now: Instant) {
        entries.admit_behind(blocker.key());
        if planted(Bug::LetInUnseen) {
            return;
        }
        for entry in entries.iter_mut().filter(|entry| entry.is_admitted()) {
            entry.confirm_at = Some(now + CONFIRM_AFTER);
        }
    }

    /// Returns a granted entry whose confirmation is due, and the page that confirms it. The page
    /// is not relaxed: an older state could show a deleted entry, and there is no second
    /// confirmation.
    pub(super) fn take_due_confirmation(
        &self,
        entries: &mut OwnEntries,
        now: Instant,
    ) -> Option<(u64, Page)> {
        let is_due =
            |entry: &&mut StoredEntry| entry.is_granted() && entry.confirm_at.is_some_and(|at| at <= now);
        let entry = entries.iter_mut().find(is_due)?;
        entry.confirm_at = None;
        let page = if self.notices == Notices::ByTouch {
            // The touch may have been an operator's write, so the page includes the entry ahead.
            Page::newest_up_to(entry.stamp()?.created(), Capacity::of(self.kind).page_size(entry.share))
        } else {
            Page::only(entry.key.name().clone())
        };
        Some((entry.id, page))
    }

    /// Judges the listing that confirms `entry`.
    pub(super) fn confirm(
        &self,
        entry: &mut StoredEntry,
        listing: Result<Listing, Error>,
        now: Instant,
    ) -> Confirmation {
        let Status::Granted { stamp } = &entry.status else { return Confirmation::Stands };
        let Ok(listing) = listing else {
            entry.confirm_at = Some(now + CONFIRM_BACK_OFF);
            return Confirmation::Stands;
        };
        let listed = listing.entries();
        let Some(own) = listed.iter().position(|other| other.stamp().is_same_incarnation(stamp)) else {
            return Confirmation::Missing;
        };
        let mut admission = Admission::new(Capacity::of(self.kind), entry.share, stamp.created());
        if matches!(admission.check(&listed[own + 1..], false, |_| false), Ok(Verdict::Admitted)) {
            return Confirmation::Stands;
        }
        // The entry was never first, so a notice from it would wrongly admit its successor.
        entry.writes_notice = false;
        Confirmation::Blocked
    }

    // Touches -------------------------------------------------------------------------------------
    //
    // On some stores a watch reports a write, and reading the value costs another round trip. The
    // protocol writes nothing but a notice into the entry of a mutex, so the touch alone is enough.
    // The confirmation catches a write by an operator.

    pub(super) fn watch_target(&self, blocker: Key) -> WatchTarget {
        match self.notices {
            Notices::ByTouch => WatchTarget::Touches(blocker),
            Notices::Off | Notices::ByValue => WatchTarget::Entry(blocker),
        }
    }

    /// In a read-write lock, a touch may be a downgrade.
    fn is_touch_a_notice(&self) -> bool {
        if planted(Bug::AnyTouchIsTheWord) {
            return true;
        }
        self.kind == Kind::Mutex
    }

    // Queueing ahead ------------------------------------------------------------------------------
    //
    // Workers that take turns ask again right after a release, which costs one commit for the
    // release and one for the next entry. If the latest caller returned at once, the commit of a
    // release notice therefore creates the next entry too, for a caller that has not asked yet.
    //
    // If no caller comes, one commit deletes that entry and the released one. If its turn comes
    // first, it leaves at once. So the lock is never kept for a caller that has not asked.

    pub(super) fn on_acquire(&mut self, now: Instant) {
        let released_at = self.returns.released_at.take();
        self.returns.is_expected = released_at.is_some_and(|at| now.saturating_since(at) < RETURNS_WITHIN);
        self.returns.kept_until = None;
    }

    /// Whether the commit of a release notice should create an entry ahead of time.
    pub(super) fn expects_caller(&self) -> bool {
        self.returns.is_expected
    }

    /// Starts the wait for a returning caller, once the store has a notice. `has_spare_entry` says
    /// whether that commit has created an entry that no waiter needs.
    pub(super) fn await_caller(&mut self, now: Instant, has_spare_entry: bool) {
        self.returns.released_at = Some(now);
        self.returns.kept_until = has_spare_entry.then(|| now + KEEP_FOR);
        if planted(Bug::KeptForNobody) {
            self.returns.kept_until = has_spare_entry.then(|| now + Duration::from_secs(3_600));
        }
    }

    /// Whether `entry`, which has no waiter, stays for a returning caller.
    pub(super) fn keeps(&self, entry: &StoredEntry) -> bool {
        if planted(Bug::KeptForNobody) {
            return self.returns.kept_until.is_some();
        }
        self.returns.kept_until.is_some() && !entry.is_admitted()
    }

    // Reused names --------------------------------------------------------------------------------
    //
    // On some stores a deleted name slows each read of the queue until the history is compacted. So
    // a session uses a name again once it has committed the deletion. Such a store tells
    // incarnations apart by their revisions, so a late deletion cannot remove the newer entry (C3).

    pub(super) fn free_name(&mut self, deleted: &Key) {
        if let Some(free_names) = &mut self.free_names {
            free_names.push(deleted.name().clone());
        }
    }

    /// Takes a free name under which no pending request can still show the deleted entry.
    pub(super) fn take_free_key(&mut self, queue: &Collection, entries: &OwnEntries) -> Option<Key> {
        let free_names = self.free_names.as_mut()?;
        let keys = free_names.iter().map(|name| queue.key(name.clone()));
        let (at, key) = keys.enumerate().find(|(_, key)| !entries.has_tombstone(key))?;
        free_names.swap_remove(at);
        Some(key)
    }
}

/// Makes a released entry leave by a commit of its own.
fn delete_alone(entry: &mut StoredEntry) {
    if let Status::Released { stamp, .. } = &entry.status {
        entry.status = Status::Leaving { stamp: stamp.clone(), is_sent: false, caller: None };
    }
}
