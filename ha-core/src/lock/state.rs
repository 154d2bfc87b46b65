//! The protocol of a mutex, a read-write lock or a semaphore, as one process runs it.
//!
//! A lock is a queue of session-owned entries, ordered by age. Each entry names the [`Share`] of
//! the lock that it takes. A process goes through four steps, and this file has them in that order:
//!
//! 1. **Queue.** It creates an entry, and the same commit lists the entries ahead of it.
//! 2. **Admit.** If none of those blocks the entry, the oldest local waiter gets the grant.
//! 3. **Wait.** Otherwise it watches the blockers, and lists the queue again when one changes.
//! 4. **Release.** It deletes the entry. The same commit creates one for its next waiter.
//!
//! The number of permits, downgrades, the end of a session and rollbacks follow. Calls of
//! `self.handover` and `self.mirror` only save time, so skip them at a first reading.
//!
//! Local waiters share one entry while they are blocked, and one more when a holder leaves. Waiters
//! that are not blocked have an entry each.
//!
//! An entry belongs to the process, not to the caller that queued it. If that caller gives up, the
//! entry serves the next one, so the process keeps its place. It waits for the share of that caller,
//! and gets that share and note once it is granted. Only a caller that needs more than the entry has
//! makes the process queue again.
//!
//! # Why it is safe
//!
//! The holders are the longest prefix of the queue whose shares fit together (P1, P5). The machine
//! grants an entry only from a listing that shows the entry in that prefix (R9). It never grants
//! because a blocker vanished, since that blocker may have died in the middle of the queue. The
//! exceptions are the release notice and the mirror, which [`Handover`] and [`Mirror`] justify.
//!
//! A holder never has more than the stored share of its entry, and that share never grows. So a
//! younger entry that has counted it stays right.
//!
//! An entry serves at most one grant, so each holder has its own token. No other process uses its
//! name (C3), and the machine deletes no entry before its creation is resolved (C1). Decision
//! records 2 and 4 in `docs/adr` summarise the protocols.

use std::collections::BTreeSet;
use std::time::Duration;

use super::admission::{Admission, Mismatch, Verdict};
use super::defects;
use super::entry::{Ahead, Downgrade, OwnEntries, Status, StoredEntry, Value};
use super::handover::{Confirmation, Handover};
use super::holder_note::{self, HolderNote};
use super::lookout::Lookout;
use super::mirror::{Mirror, Reflection};
use super::obstacle::Obstacle;
use super::permits::{self, Permits};
use super::record::{self, Kind, NoteRecord, Record, Share, share_of};
use super::waiters::{Patience, Waiter, Waiters};
use super::watches::{MIRROR, Watches, has_changed};
use crate::defects::{Bug, planted};
use crate::engine::{
    Context, Input, Machine, Output, Pending, Reconciler, SAMPLE, SessionState, invariant, scan_page,
};
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::names::{Collection, Key, Name};
use crate::note::Note;
use crate::spi::{
    Capabilities, Committed, Entry, Listing, Naming, Outcome, Page, Revision, SessionId, Stamp, Txn,
    WatchEvent, WatchTarget,
};
use crate::time::{Instant, Timestamp};

/// The back-off after a transient failure.
const BACK_OFF: Duration = Duration::from_millis(50);
/// The size of a scan's first page. A process rarely has more entries, restored ones included.
const SCAN_LIMIT: usize = 16;
/// The most creations that are under way at once for waiters that nothing is known to block.
const MAX_CREATIONS: usize = 32;
/// The most blockers that get a watch each. Beyond that, one watch covers the whole queue.
const MAX_WATCHES: usize = 8;

/// The operation that the errors of a downgrade name.
pub(super) const DOWNGRADE: &str = "downgrade write lock";

#[derive(Clone, Debug)]
pub(super) enum Request {
    /// Wait for a share of the lock.
    Acquire { waiter: u64, share: Share, patience: Patience },
    /// Store `note` in the entries of `waiter`. An empty note ends that.
    Note { waiter: u64, note: Note },
    /// The caller of `Acquire` has stopped waiting.
    Cancel { waiter: u64 },
    /// Release `entry`, and answer `caller` when other processes can have its share.
    Release { entry: u64, caller: Option<u64> },
    /// The session ran out before the grant of `entry` reached `waiter`, which keeps waiting.
    Undelivered { entry: u64, waiter: u64, share: Share, patience: Patience },
    /// Turn the writer of `entry` into a reader, and answer `caller` then.
    Downgrade { entry: u64, caller: u64 },
}

#[derive(Debug)]
pub(super) enum Delivery {
    /// `waiter` holds its share through `entry`.
    Granted { waiter: u64, entry: u64, share: Share, stamp: Stamp, patience: Patience },
    /// The try of `waiter` is blocked.
    Contended { waiter: u64 },
    /// The deadline of `waiter` has passed.
    TimedOut { waiter: u64, obstacle: Obstacle },
    /// The acquire or the downgrade of `waiter` has failed.
    Rejected { waiter: u64, error: Error },
    /// The release of `caller` is complete.
    Released { caller: u64 },
    /// `caller` holds `entry` as a reader.
    Downgraded { caller: u64, entry: u64, stamp: Stamp },
    /// The session of a granted entry has ended. A waiter that has not taken the grant waits on.
    SessionEnded { entry: u64 },
    /// The grant is void, because an operator deleted its entry or wrote to the one ahead.
    Removed { entry: u64 },
    /// The grant is void, because a rollback lost its entry.
    Forgotten { entry: u64 },
}

pub(super) type Outputs = Vec<Output<Delivery>>;

/// One lock in one process.
#[derive(Clone, Debug)]
pub(super) struct State {
    queue: Collection,
    kind: Kind,
    node: Name,
    session: SessionState,
    pending: Pending<Purpose>,
    reconciler: Reconciler,
    waiters: Waiters,
    entries: OwnEntries,
    watches: Watches,
    permits: Permits,
    lookout: Lookout,
    holder_note: HolderNote,
    handover: Handover,
    mirror: Mirror,
    /// Whether the lock was seen taken since a caller began to wait.
    is_contended: bool,
    /// The error of the latest request, if it has failed.
    failure: Option<String>,
}

/// Why a request was sent. The numbers are those of own entries.
#[derive(Clone, Debug)]
enum Purpose {
    Create(Create),
    Leave(Leave),
    Downgrade(u64),
    /// Lists the entry and those ahead of it.
    ListAhead(u64),
    /// Lists a further page, because the pages so far did not decide about the entry.
    ListOlder(u64, Admission),
    /// Checks an entry that a release notice has admitted.
    Confirm(u64),
    /// Lists the queue for the callers without an entry that called before the request with this tag.
    Look(u64, Admission),
    ReadPermits,
    ReadNote,
    /// Stores or deletes the note of a holder.
    WriteNote(Option<NoteRecord>),
    Scan(Scan),
}

/// A commit that only creates an entry.
#[derive(Clone, Copy, Debug)]
struct Create {
    entry: u64,
    /// Whether its first read-back shows the queue.
    lists: bool,
}

/// A commit that takes an entry out of the queue.
#[derive(Clone, Copy, Debug)]
struct Leave {
    entry: u64,
    /// Whether the commit writes a release notice instead of deleting the entry.
    is_notice: bool,
    /// The entry that the same commit creates.
    next: Option<u64>,
    /// The entry that the first read-back of the commit begins with, if that shows the queue.
    listed: Option<u64>,
}

/// The result of the earlier pages of a scan.
#[derive(Clone, Debug, Default)]
struct Scan {
    found: Vec<Entry>,
    /// The revision of the first page.
    began_at: Option<Revision>,
}

/// An own entry that waits, and its position in a listing.
struct Shown {
    id: u64,
    admission: Admission,
    position: usize,
}

impl Machine for State {
    type Request = Request;
    type Delivery = Delivery;

    const SERVES_WORK: bool = true;

    fn on_input(&mut self, input: Input<Request>, context: &Context<'_>, out: &mut Outputs) {
        self.session.apply(&input);
        match input {
            Input::Request(request) => self.on_request(request, context.now, out),
            Input::Committed { tag, outcome } => self.on_committed(tag, outcome, context.now, out),
            Input::Listed { tag, listing } => self.on_listed(tag, listing, context.now, out),
            Input::Stale { tag } => self.on_stale(tag),
            Input::Watched { watch_id: MIRROR, event } => self.mirror.on_watched(&event),
            Input::Watched { watch_id, event } => self.on_watched(watch_id, &event, context.now, out),
            Input::Rollback { .. } => self.on_rollback(out),
            Input::SessionDown => self.on_session_down(out),
            Input::Closing => self.reject_for_shutdown(out),
            Input::SessionUp { .. } | Input::Tick => {}
        }
        self.advance(context, out);
    }

    fn check_invariants(&self) {
        self.session.check_invariants(&self.pending);
        self.handover.check_invariants(&self.entries);
        invariant(
            !self.session.is_down() || self.entries.is_empty(),
            "a lock has queue entries only while it has a session",
        );
        invariant(
            !self.session.is_closing() || self.waiters.is_empty(),
            "no caller waits for a lock during a shutdown",
        );
        invariant(
            self.entries.iter().take(SAMPLE).all(|entry| entry.downgrade.is_none() || entry.is_granted()),
            "only a granted queue entry is downgraded",
        );
        invariant(
            self.entries.iter().take(SAMPLE).all(|entry| entry.stored.share.covers(entry.share)),
            "a queue entry serves no caller that wants more than its stored share",
        );
        // The other checks search all entries.
        if self.entries.len() > SAMPLE {
            return;
        }
        let status = |id| self.entries.get(id).map(|entry| &entry.status);
        for purpose in self.pending.iter().take(SAMPLE) {
            if let Purpose::Create(Create { entry: id, .. }) | Purpose::Leave(Leave { next: Some(id), .. }) =
                purpose
            {
                invariant(
                    status(*id) == Some(&Status::Creating),
                    "a lock keeps a queue entry until its creation is resolved",
                );
            }
            if let Purpose::Leave(leave) = purpose {
                invariant(
                    matches!(status(leave.entry), Some(Status::Leaving { is_sent: true, .. })),
                    "a queue entry is marked as leaving while its release is under way",
                );
            }
        }
        invariant(
            self.watches.is_empty() || self.is_kept_waiting(),
            "a lock has watches only while one of its entries is blocked, or a caller waits in a pause",
        );
        invariant(
            !self.reconciler.is_reconciling() || self.reconciler.is_scan_due() || self.is_scanning(),
            "a lock that reconciles has a scan due or under way",
        );
    }

    fn next_wake(&self) -> Option<Instant> {
        let handover = self.handover.next_wake(&self.entries, &self.session);
        let timers = [self.session.retry_at(), self.session.hold_until(), handover];
        self.waiters.iter().filter_map(Waiter::deadline).chain(timers.into_iter().flatten()).min()
    }

    fn is_idle(&self) -> bool {
        self.entries.is_empty()
            && self.waiters.is_empty()
            && self.reconciler.is_settled()
            && self.holder_note.is_idle()
    }
}

impl State {
    pub(super) fn new(name: &Name, kind: Kind, node: Name, capabilities: &Capabilities) -> Self {
        Self {
            queue: record::queue(name),
            kind,
            node,
            session: SessionState::default(),
            pending: Pending::default(),
            reconciler: Reconciler::default(),
            waiters: Waiters::default(),
            entries: OwnEntries::default(),
            watches: Watches::default(),
            permits: Permits::new(name, kind),
            lookout: Lookout::default(),
            holder_note: HolderNote::new(name),
            handover: Handover::new(kind, capabilities),
            mirror: Mirror::new(kind, capabilities),
            is_contended: false,
            failure: None,
        }
    }

    /// Decides from the whole state what to do next. This runs after each input.
    fn advance(&mut self, context: &Context<'_>, out: &mut Outputs) {
        self.expire_timers(context.now, out);
        if self.session.is_down() {
            return;
        }
        self.reject_oversized(out);
        self.assign_entries();
        self.consult_mirror();
        self.confirm_verdicts(out);
        self.grant_admitted(out);
        self.answer_blocked_tries(out);
        self.answer_paused_tries(out);
        self.leave_surplus();
        if !self.session.is_backing_off() {
            self.send_scan(out);
            self.send_leaves(context, out);
            self.send_downgrades(out);
            self.send_creations(context, out);
            self.list_ahead(out);
            self.read_permits(out);
            self.send_confirmation(context.now, out);
            self.send_holder_note(out);
        }
        self.watch_blockers(out);
        self.note_contention();
    }

    fn expire_timers(&mut self, now: Instant, out: &mut Outputs) {
        let was_on_hold = self.session.is_on_hold();
        self.session.expire_timers(now);
        if was_on_hold && !self.session.is_on_hold() {
            // The rollback may have lost or restored entries ahead, so only a new listing counts.
            self.entries.forget_listings();
        }
        let is_urgent = self.session.is_closing() || self.reconciler.is_reconciling();
        self.handover.expire_timers(&mut self.entries, now, is_urgent);
        let is_late = |waiter: &Waiter| waiter.deadline().is_some_and(|deadline| deadline <= now);
        if self.waiters.iter().any(is_late) {
            let obstacle = self.obstacle(now);
            let timed_out =
                |waiter: &Waiter| Delivery::TimedOut { waiter: waiter.id, obstacle: obstacle.clone() };
            self.waiters.dismiss(is_late, timed_out, out);
        }
    }

    /// What keeps the first waiter, and so all others, from the lock.
    fn obstacle(&self, now: Instant) -> Obstacle {
        if planted(Bug::TimeoutBlamesHolder) {
            return Obstacle::Holder;
        }
        if self.session.is_down() || self.session.is_expired() {
            Obstacle::NoSession
        } else if self.is_first_blocked_by_own_holders() {
            Obstacle::OwnHolder
        } else if let Some(until) = self.session.hold_until() {
            Obstacle::Hold(until.saturating_since(now))
        } else if let Some(error) = &self.failure {
            Obstacle::Failure(error.clone())
        } else if self.permits.is_paused() {
            Obstacle::Paused
        } else if self.is_contended || self.entries.iter().any(StoredEntry::is_blocked) {
            Obstacle::Holder
        } else {
            Obstacle::NoAnswer
        }
    }

    /// Remembers a holder through the moments in which no entry is blocked, as between two listings.
    fn note_contention(&mut self) {
        self.is_contended = !self.waiters.is_empty()
            && (self.is_contended
                || self.entries.iter().any(StoredEntry::is_blocked)
                || self.is_first_blocked_by_own_holders());
    }

    fn is_first_blocked_by_own_holders(&self) -> bool {
        self.waiters.get(0).is_some_and(|first| !self.fits_beside_own_holders(first.share))
    }

    // Inputs, passed on to their steps ------------------------------------------------------------

    fn on_request(&mut self, request: Request, now: Instant, out: &mut Outputs) {
        match request {
            Request::Acquire { waiter, share, patience } => {
                self.handover.on_acquire(now);
                self.on_acquire(self.waiters.make(waiter, share, patience, self.pending.next_tag()), out);
            }
            Request::Note { waiter, note } => self.waiters.set_note(waiter, note),
            Request::Cancel { waiter } => self.waiters.remove(waiter),
            Request::Undelivered { entry, waiter, share, patience } => {
                let waiter = self.waiters.make(waiter, share, patience, self.pending.next_tag());
                self.on_undelivered(entry, waiter, out);
            }
            Request::Release { entry, caller } => self.on_release(entry, caller, out),
            Request::Downgrade { entry, caller } => self.on_downgrade(entry, caller, out),
        }
    }

    fn on_committed(&mut self, tag: u64, outcome: Result<Outcome, Error>, now: Instant, out: &mut Outputs) {
        let purpose = self.take_purpose(tag);
        self.failure = outcome.as_ref().err().map(Error::to_string);
        let is_committed = matches!(outcome, Ok(Outcome::Committed(_)));
        let had_piggyback =
            self.handover.settle_piggyback(&mut self.entries, &self.pending, tag, is_committed);
        if let Some(Purpose::Create(_) | Purpose::Leave(_)) = purpose
            && let Ok(Outcome::Committed(committed)) = &outcome
            && let Some(listing) = committed.reads.last()
            && self.permits.key().is_some()
        {
            self.learn_permits(listing.entries().first(), tag, out);
        }
        match purpose {
            Some(Purpose::Create(create)) => self.on_create_answered(create, tag, outcome, now, out),
            // The piggybacked deletion may have caused the conflict. Retry without it.
            Some(Purpose::Leave(leave)) if had_piggyback && matches!(outcome, Ok(Outcome::Conflict(_))) => {
                self.retry_leave(leave);
            }
            Some(Purpose::Leave(leave)) => self.on_leave_answered(leave, tag, outcome, now, out),
            Some(Purpose::Downgrade(id)) => self.on_downgrade_answered(id, outcome, now, out),
            Some(Purpose::WriteNote(note)) => self.on_note_written(note, outcome, now),
            // The others are listings.
            Some(_) | None => {}
        }
    }

    fn on_listed(&mut self, tag: u64, listing: Result<Listing, Error>, now: Instant, out: &mut Outputs) {
        let Some(purpose) = self.take_purpose(tag) else { return };
        self.failure = listing.as_ref().err().map(Error::to_string);
        match (purpose, listing) {
            (Purpose::ListAhead(id), Ok(listing)) => self.on_ahead_listed(id, tag, Some(&listing), out),
            (Purpose::ListOlder(id, admission), Ok(listing)) => {
                self.on_older_listed(id, tag, admission, &listing, out);
            }
            (Purpose::Confirm(id), listing) => self.on_confirmation(id, listing, now, out),
            (Purpose::Look(tag, admission), Ok(listing)) => self.on_looked(tag, admission, &listing, out),
            (Purpose::ReadPermits, Ok(listing)) => self.learn_permits(listing.entries().first(), tag, out),
            (Purpose::Look(..) | Purpose::ReadPermits, Err(error)) => self.on_asking_failed(&error, now, out),
            (Purpose::ReadNote, Ok(listing)) => self.holder_note.on_read(listing.entries().first()),
            (Purpose::Scan(scan), Ok(listing)) => self.on_scanned(scan, &listing, out),
            (Purpose::Create(_) | Purpose::Leave(_) | Purpose::Downgrade(_) | Purpose::WriteNote(_), _) => {}
            (purpose, Err(error)) => {
                match purpose {
                    Purpose::Scan(_) => self.reconciler.request_scan(),
                    Purpose::ReadNote => self.holder_note.on_failed(None),
                    _ => {}
                }
                log::debug!(%error, "cannot list the queue; trying again");
                self.session.back_off_until(now + BACK_OFF);
            }
        }
    }

    /// Returns to the state before the request was sent, so that `advance` sends it again.
    fn on_stale(&mut self, tag: u64) {
        let purpose = self.take_purpose(tag);
        self.handover.settle_piggyback(&mut self.entries, &self.pending, tag, false);
        match purpose {
            Some(Purpose::Create(create)) => self.discard(create.entry),
            Some(Purpose::Leave(leave)) => self.retry_as_deletion(leave),
            Some(Purpose::Downgrade(id)) => self.retry_downgrade(id),
            Some(Purpose::ReadNote | Purpose::WriteNote(_)) => self.holder_note.on_stale(),
            // The other listings have changed nothing.
            Some(_) | None => {}
        }
        // The rollback may have kept the effect of that request, or not.
        self.reconciler.request_scan();
    }

    fn awaits(&self, is_meant: impl Fn(&Purpose) -> bool) -> bool {
        self.pending.iter().any(is_meant)
    }

    fn take_purpose(&mut self, tag: u64) -> Option<Purpose> {
        // This still counts `tag`, because its answer may show a removed entry too.
        let oldest = self.pending.oldest_tag()?;
        let purpose = self.pending.take(tag)?;
        self.entries.expire_tombstones(oldest);
        Some(purpose)
    }

    /// Sends a commit that creates an entry or takes one out of the queue.
    fn commit(&mut self, purpose: Purpose, txn: Txn, out: &mut Outputs) {
        let txn = self.handover.piggyback(&mut self.entries, self.pending.next_tag(), txn);
        self.pending.commit(purpose, txn, out);
    }

    /// Forgets an entry that the store does not have.
    fn discard(&mut self, id: u64) {
        self.entries.remove(id, &self.pending);
    }

    // Step 1: queue -------------------------------------------------------------------------------

    fn on_acquire(&mut self, waiter: Waiter, out: &mut Outputs) {
        if waiter.is_try() && self.waiters.is_empty() {
            // The blockers of an entry without a waiter may be gone. A new entry shows the present.
            for entry in self.entries.ungranted_mut() {
                entry.leave(None);
            }
        }
        let reject = |kind, reason| Delivery::Rejected {
            waiter: waiter.id,
            error: Error::new(kind, self.kind.acquire()).on(&self.queue).because(reason),
        };
        let answer = if self.session.is_closing() {
            reject(ErrorKind::Closed, "the coordinator shuts down")
        } else if waiter.is_try() && (self.session.is_down() || self.session.is_expired()) {
            reject(ErrorKind::Unavailable, "there is no session now; one is being opened, try again later")
        } else if waiter.is_try() && self.is_taken_locally(waiter.share) {
            if self.permits.key().is_some() {
                // The number of permits may have grown, so only the store can refuse the try.
                self.lookout.on_contended();
                return self.waiters.push(waiter);
            }
            Delivery::Contended { waiter: waiter.id }
        } else {
            return self.waiters.push(waiter);
        };
        out.push(Output::Deliver(answer));
    }

    /// Whether the holders and waiters of this process leave no room for `share`.
    fn is_taken_locally(&self, share: Share) -> bool {
        // An ungranted entry without a waiter does not count, because it may serve this caller.
        let granted = self.entries.iter().filter(|entry| entry.is_granted()).map(|entry| entry.share);
        !self.fits_beside(share, granted.chain(self.waiters.iter().map(|waiter| waiter.share)))
    }

    fn fits_beside_own_holders(&self, share: Share) -> bool {
        self.fits_beside(
            share,
            self.entries.iter().filter(|entry| entry.is_granted()).map(|entry| entry.share),
        )
    }

    /// Whether `others` leave room for `share`. That is so if there are none.
    fn fits_beside(&self, share: Share, others: impl Iterator<Item = Share>) -> bool {
        let mut others = others.peekable();
        match share {
            _ if others.peek().is_none() => true,
            Share::Permits(_) => {
                others.map(Share::weight).sum::<u64>() + share.weight() <= self.permits.capacity().permits()
            }
            Share::Read => !others.any(|other| other.is_whole()),
            Share::Whole | Share::Nothing => false,
        }
    }

    fn send_creations(&mut self, context: &Context<'_>, out: &mut Outputs) {
        if self.session.is_on_hold() && !self.waiters.is_empty() {
            let error = Error::new(ErrorKind::Recovering, self.kind.acquire()).on(&self.queue).because(
                "the store may have lost a grant, so it grants nothing until its hold is over; \
                 try again later",
            );
            self.waiters.reject_tries(&error, out);
        }
        self.look(out);
        while let Some(value) = self.value_to_queue(1) {
            let page = self.page_of_new_entry(value.share);
            let lists = page.is_some();
            let mut txn = Txn::new();
            let Some(entry) = self.add_creation(&mut txn, value, context) else { return };
            let txn = self.with_read_backs(txn, page);
            self.commit(Purpose::Create(Create { entry, lists }), txn, out);
        }
    }

    /// The first waiter without an entry.
    fn next_to_queue(&self) -> Option<&Waiter> {
        if self.session.is_closing() || self.session.is_expired() || self.session.is_on_hold() {
            return None;
        }
        let mut waiters = self.waiters.iter();
        for entry in self.entries.ungranted() {
            // An entry that fits no waiter is still being created. Wait until that is resolved.
            waiters.next().filter(|waiter| waiter.can_use(entry))?;
        }
        waiters.next()
    }

    /// The value of the next waiter's entry, if it may get one now. The process may have `limit`
    /// ungranted entries, and more while nothing is known to block them.
    fn value_to_queue(&self, limit: usize) -> Option<Value> {
        let next = self.next_to_queue()?;
        if self.lookout.must_look(next) || !self.permits.capacity().can_hold(next.share) {
            return None;
        }
        let value = next.value();
        let creating = || self.entries.iter().filter(|entry| entry.status == Status::Creating);
        // Creations arrive in any order, so only equal ones may be under way at once.
        if creating().any(|entry| entry.stored != value) {
            return None;
        }
        let may_exceed_limit = creating().count() < MAX_CREATIONS
            && !self.entries.iter().any(StoredEntry::is_blocked)
            && !value.share.is_whole()
            && self.fits_beside(value.share, self.entries.staying().map(|entry| entry.stored.share));
        (self.entries.ungranted().count() < limit || may_exceed_limit).then_some(value)
    }

    /// Makes `txn`, the next request, create an entry with `value`. Returns the number of the entry.
    fn add_creation(&mut self, txn: &mut Txn, value: Value, context: &Context<'_>) -> Option<u64> {
        let session = self.session.id()?;
        let reused = self.handover.take_free_key(&self.queue, &self.entries);
        let key = reused.unwrap_or_else(|| self.queue.key(context.unique_name(session)));
        let since = Timestamp::of(context.wall);
        let record = Record::new(self.kind, &self.node, value.share).described(since, &value.note);
        *txn = std::mem::take(txn).create_owned(key.clone(), record.encode(), Naming::Unique);
        Some(self.entries.add_creating(key, value, since, self.pending.next_tag()))
    }

    /// The page that shows a new entry and those ahead of it, unless the mirror will.
    fn page_of_new_entry(&self, share: Share) -> Option<Page> {
        (!self.mirror.is_live()).then(|| Page::newest(self.permits.capacity().page_size(share)))
    }

    /// Makes `txn` read a `page` of the queue, and then the number of permits.
    fn with_read_backs(&self, txn: Txn, page: Option<Page>) -> Txn {
        self.permits.read_with(match page {
            Some(page) => txn.read_back(self.queue.clone(), page),
            None => txn,
        })
    }

    fn on_create_answered(
        &mut self,
        Create { entry, lists }: Create,
        tag: u64,
        outcome: Result<Outcome, Error>,
        now: Instant,
        out: &mut Outputs,
    ) {
        match outcome {
            Ok(Outcome::Committed(Committed { stamps, reads, .. })) => {
                self.entries.mark_queued(entry, stamps.into_iter().flatten().next());
                if lists {
                    self.on_ahead_listed(entry, tag, reads.first(), out);
                }
            }
            // A foreign entry has the name, or a piggybacked deletion failed. `advance` retries.
            Ok(Outcome::Conflict(_)) => self.discard(entry),
            Err(error) => {
                self.discard(entry);
                self.on_asking_failed(&error, now, out);
            }
        }
    }

    /// Handles the failure of a request without which no waiter gets an entry or a grant.
    fn on_asking_failed(&mut self, error: &Error, now: Instant, out: &mut Outputs) {
        if error.lineage().is_some() && error.until().is_none_or(|until| until <= now) {
            // The commit was from before a rollback whose hold is over. Retry at once.
            return;
        }
        if !is_worth_retrying(error) {
            self.waiters.reject_all(|| error.duplicate(), out);
            return;
        }
        self.waiters.reject_tries(error, out);
        // A hold stops only the creation of entries. Deletions proceed.
        self.session.hold_or_back_off(error, now, BACK_OFF);
    }

    /// Lists the queue for the next waiter, if it has to look before it queues: see [`Lookout`].
    fn look(&mut self, out: &mut Outputs) {
        let Some(next) = self.next_to_queue().filter(|next| self.lookout.must_look(next)) else { return };
        let capacity = self.permits.capacity();
        let is_ready = self.permits.is_confirmed(next.first_tag) && capacity.can_hold(next.share);
        if !is_ready || self.awaits(|purpose| matches!(purpose, Purpose::Look(..))) {
            return;
        }
        let share = next.share;
        let tag = self.permits.confirmed_up_to(self.pending.next_tag());
        if next.is_try() && !self.fits_beside_own_holders(share) {
            self.contend_lookers(tag, share, out);
            return self.look(out);
        }
        let admission = Admission::new(capacity, share, Revision::new(u64::MAX));
        let page = Page::newest(capacity.page_size(share));
        self.pending.list(Purpose::Look(tag, admission), &self.queue, page, out);
    }

    fn on_looked(&mut self, tag: u64, mut admission: Admission, listing: &Listing, out: &mut Outputs) {
        // A try waits for the releases of its own process. Its entry then shows what they have left.
        let staying = listing.entries().iter().filter(|entry| !self.entries.is_going(entry.key()));
        let is_own_grant = |key: &Key| self.entries.at(key).is_some_and(StoredEntry::is_granted);
        match admission.check(staying, listing.has_more(), is_own_grant) {
            Ok(Verdict::Admitted) => self.lookout.pass(tag),
            Ok(Verdict::Blocked(_) | Verdict::Disputed(_)) => {
                self.lookout.on_agreed();
                self.contend_lookers(tag, admission.share(), out);
            }
            Ok(Verdict::Refused(mismatch)) => self.refuse(tag, &mismatch, out),
            Ok(Verdict::Undecided(up_to)) => {
                let oldest = listing.entries().last().map_or(up_to, Entry::created);
                let up_to = Revision::new(oldest.as_u64().saturating_sub(1));
                let page = Page::newest_up_to(up_to, Page::MAX_LIMIT);
                self.pending.list(Purpose::Look(tag, admission), &self.queue, page, out);
            }
            Err(error) => self.waiters.reject_all(|| error.duplicate(), out),
        }
    }

    /// Fails the tries without an entry that were made before the request `tag`, and want at least `share`.
    fn contend_lookers(&mut self, tag: u64, share: Share, out: &mut Outputs) {
        let is_blocked = |waiter: &Waiter| waiter.first_tag <= tag && waiter.share.covers(share);
        self.waiters.contend_tries(self.entries.ungranted().count(), is_blocked, out);
    }

    /// Fails the calls that were made before the request `tag`. Later ones look for themselves.
    fn refuse(&mut self, tag: u64, mismatch: &Mismatch, out: &mut Outputs) {
        self.lookout.on_refused();
        self.waiters.reject(|waiter| waiter.first_tag <= tag, |_| mismatch.error().on(&self.queue), out);
    }

    // Step 2: admit -------------------------------------------------------------------------------

    /// Makes the first ungranted entry wait for the share of the first waiter, and so on.
    fn assign_entries(&mut self) {
        for (entry, waiter) in self.entries.ungranted_mut().zip(self.waiters.iter()) {
            if !waiter.can_use(entry) {
                return;
            }
            entry.wait_for(waiter.share);
        }
    }

    /// Handles the listing `tag`, which begins with the entry `id`. It decides about each own entry in it.
    fn on_ahead_listed(&mut self, id: u64, tag: u64, listing: Option<&Listing>, out: &mut Outputs) {
        let Some(stamp) = self.entries.get(id).and_then(StoredEntry::queued_stamp) else { return };
        let listed = listing.map_or(&[][..], Listing::entries);
        match listed.first() {
            Some(first) if first.stamp().is_same_incarnation(stamp) => {}
            _ if planted(Bug::ForeignViewDecides) => {
                return defects::trust_foreign_listing(&mut self.entries, &self.pending, id, listed);
            }
            // The entry is gone, so the listing proves nothing (R9). `advance` queues again.
            _ => return self.discard(id),
        }
        let find = |entry: &StoredEntry| {
            let stamp = entry.queued_stamp()?;
            let position = listed.iter().position(|other| other.stamp().is_same_incarnation(stamp))?;
            let admission = Admission::new(self.permits.capacity(), entry.share, stamp.created());
            Some(Shown { id: entry.id, admission: admission.accepted(entry.is_accepted), position })
        };
        let shown: Vec<Shown> = self.entries.iter().filter_map(find).collect();
        let has_more = listing.is_some_and(Listing::has_more);
        for mut own in shown {
            let older = &listed[own.position + 1..];
            let undecided = self.decide(own.id, tag, &mut own.admission, older, has_more, out);
            if let Some(up_to) = undecided
                && own.id == id
            {
                self.list_older(id, own.admission, up_to, out);
            }
        }
    }

    /// Records whether `older`, the next entries ahead, block the entry `id`. If they do not decide
    /// that, returns the revision at which the next page begins.
    fn decide(
        &mut self,
        id: u64,
        tag: u64,
        admission: &mut Admission,
        older: &[Entry],
        has_more: bool,
        out: &mut Outputs,
    ) -> Option<Revision> {
        let is_own_grant = |key: &Key| self.entries.at(key).is_some_and(StoredEntry::is_granted);
        let verdict = admission.check(older, has_more, is_own_grant);
        self.mirror.on_listed(older.len(), matches!(verdict, Ok(Verdict::Blocked(_))), &self.queue, out);
        let ahead = match verdict {
            Ok(Verdict::Admitted) => Ahead::Fits(tag),
            Ok(Verdict::Refused(mismatch)) => Ahead::Refused(tag, mismatch),
            // The listing is older than a change of an own entry. The next one shows the rest.
            Ok(Verdict::Blocked(blockers) | Verdict::Disputed(blockers))
                if blockers.iter().any(|blocker| self.entries.is_outdated(blocker)) =>
            {
                Ahead::Unknown
            }
            Ok(Verdict::Blocked(blockers)) if self.is_left_to_mirror(id, &blockers) => Ahead::Lacks(1),
            Ok(Verdict::Blocked(blockers)) => {
                self.handover.on_blocked(&mut self.entries, id, &blockers);
                Ahead::Blockers(blockers)
            }
            Ok(Verdict::Disputed(blockers)) => Ahead::Disputed(blockers),
            Ok(Verdict::Undecided(up_to)) => return Some(up_to),
            // An entry ahead is corrupt. Own entries leave with their waiters.
            Err(error) => {
                self.waiters.reject_all(|| error.duplicate(), out);
                return None;
            }
        };
        let entry = self.entries.get_mut(id)?;
        entry.is_accepted = admission.is_accepted();
        entry.set_ahead(ahead);
        None
    }

    fn list_older(&mut self, id: u64, admission: Admission, up_to: Revision, out: &mut Outputs) {
        let page = Page::newest_up_to(up_to, Page::MAX_LIMIT).relaxed();
        self.pending.list(Purpose::ListOlder(id, admission), &self.queue, page, out);
    }

    /// Pages may be of different revisions. Older entries can only vanish, so the pages together
    /// show at least those that are still there.
    fn on_older_listed(
        &mut self,
        id: u64,
        tag: u64,
        mut admission: Admission,
        listing: &Listing,
        out: &mut Outputs,
    ) {
        let applies = |entry: &StoredEntry| {
            entry.is_ungranted() && admission.is_about(self.permits.capacity(), entry.share)
        };
        if self.entries.get(id).is_some_and(applies)
            && let Some(up_to) =
                self.decide(id, tag, &mut admission, listing.entries(), listing.has_more(), out)
        {
            self.list_older(id, admission, up_to, out);
        }
    }

    /// Whether the mirror will report the end of the wait, so that `blockers` need no watch.
    fn is_left_to_mirror(&self, id: u64, blockers: &[Stamp]) -> bool {
        let reflection = self.entries.get(id).and_then(|entry| self.reflection(entry));
        blockers.len() > MAX_WATCHES && reflection.is_some_and(|it| it != Reflection::Unable)
    }

    fn reflection(&self, entry: &StoredEntry) -> Option<Reflection> {
        Some(self.mirror.reflect(entry.queued_stamp()?, entry.share, self.permits.capacity()))
    }

    /// Lets the mirror judge the entries that have no verdict, or that wait for it.
    fn consult_mirror(&mut self) {
        let capacity = self.permits.capacity();
        for entry in self.entries.iter_mut() {
            let Status::Queued { stamp, ahead: Ahead::Unknown | Ahead::Lacks(_) } = &entry.status else {
                continue;
            };
            match self.mirror.reflect(stamp, entry.share, capacity) {
                Reflection::Fits => {
                    entry.set_ahead(Ahead::Fits(entry.created_by.unwrap_or(self.pending.next_tag())))
                }
                Reflection::Lacks(missing) => entry.set_ahead(Ahead::Lacks(missing)),
                Reflection::NotYet => {}
                // A later view of the entry is no answer to its creation, and needs the number again.
                Reflection::Blind => entry.created_by = None,
                Reflection::Unable => {
                    entry.created_by = None;
                    entry.set_ahead(Ahead::Unknown);
                }
            }
        }
    }

    /// Acts on the verdicts whose number of permits is confirmed: see [`Permits`].
    fn confirm_verdicts(&mut self, out: &mut Outputs) {
        let mut refusal = None;
        for entry in self.entries.iter_mut() {
            match entry.ahead() {
                Some(Ahead::Fits(tag)) if self.permits.is_confirmed(*tag) => entry.set_ahead(Ahead::Clear),
                Some(Ahead::Refused(tag, mismatch)) if self.permits.is_confirmed(*tag) => {
                    refusal = Some((*tag, mismatch.clone()));
                    entry.leave(None);
                }
                _ => {}
            }
        }
        if let Some((tag, mismatch)) = refusal {
            self.refuse(tag, &mismatch, out);
            self.assign_entries();
        }
    }

    /// Grants the admitted entries to the oldest waiters.
    fn grant_admitted(&mut self, out: &mut Outputs) {
        if self.session.is_on_hold() || self.reconciler.is_reconciling() || self.session.is_expired() {
            return;
        }
        while let Some(first) = self.waiters.get(0) {
            let serves_first = |entry: &&mut StoredEntry| {
                entry.is_admitted()
                    && first.can_use(entry)
                    && entry.share.covers(first.share)
                    && !entry.stamp().is_some_and(|stamp| self.permits.holds_back(stamp))
            };
            let Some(entry) = self.entries.iter_mut().find(serves_first) else { return };
            let Some(stamp) = entry.grant(first.value()) else { return };
            self.waiters.grant_first(entry, stamp, out);
            self.lookout.on_granted();
        }
    }

    fn on_undelivered(&mut self, id: u64, waiter: Waiter, out: &mut Outputs) {
        // An unknown entry is of an earlier session, and says nothing about the current one.
        if let Some(entry) = self.entries.get_mut(id) {
            entry.leave(None);
            self.session.mark_expired();
        }
        self.waiters.put_back(waiter);
        if self.session.is_closing() {
            self.reject_for_shutdown(out);
        }
    }

    /// Fails each try once the entry that would serve it is blocked.
    fn answer_blocked_tries(&mut self, out: &mut Outputs) {
        let mut is_blocked = false;
        let mut may_serve = 0;
        for entry in self.entries.ungranted() {
            is_blocked |= self.stays_blocked(entry);
            // No entry passes a blocked one, but one that is being created may turn out older.
            may_serve += usize::from(!is_blocked || entry.status == Status::Creating);
        }
        if is_blocked && self.waiters.contend_tries(may_serve, |_| true, out) {
            self.lookout.on_contended();
        }
    }

    /// Whether the entry is blocked, also once the own entries that are about to leave have left.
    fn stays_blocked(&self, entry: &StoredEntry) -> bool {
        if let Some(Ahead::Lacks(missing)) = entry.ahead() {
            let leaving = self.entries.iter().filter(|other| other.is_leaving());
            return leaving.map(|other| other.stored.share.weight()).sum::<u64>() < *missing;
        }
        let is_leaving =
            |blocker: &Stamp| self.entries.at(blocker.key()).is_some_and(StoredEntry::is_leaving);
        entry.blockers().is_some_and(|blockers| !blockers.iter().any(is_leaving))
    }

    // Step 3: wait --------------------------------------------------------------------------------

    /// Watches only the blockers of the first blocked entry, so that a release wakes only the
    /// processes that it may admit (R10). Later entries get their turn when that one is granted.
    fn watch_blockers(&mut self, out: &mut Outputs) {
        let mut wanted = self.watches_of_blockers();
        if self.is_kept_waiting() {
            wanted.extend(self.permits.watch_target());
        }
        self.watches.replace(wanted, out);
        self.mirror.close_if_unused(!self.waiters.is_empty(), out);
    }

    fn is_kept_waiting(&self) -> bool {
        self.entries.iter().any(StoredEntry::is_blocked)
            || (self.permits.is_paused() && !self.waiters.is_empty())
    }

    fn watches_of_blockers(&self) -> Vec<WatchTarget> {
        let blockers = self.entries.first_blockers();
        if blockers.is_empty() {
            return Vec::new();
        }
        // An own entry needs no watch, because the answer to the own commit reports its change.
        let own: BTreeSet<&Key> = self.entries.iter().map(|entry| &entry.key).collect();
        let keys: Vec<&Key> = blockers.iter().map(Stamp::key).filter(|key| !own.contains(key)).collect();
        if keys.len() > MAX_WATCHES {
            return vec![WatchTarget::Collection(self.queue.clone())];
        }
        keys.into_iter().map(|key| self.handover.watch_target(key.clone())).collect()
    }

    fn on_watched(&mut self, watch_id: u8, event: &WatchEvent, now: Instant, out: &mut Outputs) {
        let Some(target) = self.watches.target(watch_id).cloned() else { return };
        if self.permits.watch_target().as_ref() == Some(&target) {
            return self.on_permits_watched(event, out);
        }
        let is_watched = |blocker: &Stamp| match &target {
            WatchTarget::Entry(key) | WatchTarget::Touches(key) => blocker.key() == key,
            _ => self.entries.at(blocker.key()).is_none(),
        };
        let blockers = self.entries.first_blockers().iter();
        let changed: Vec<Stamp> =
            blockers.filter(|blocker| is_watched(blocker) && has_changed(blocker, event)).cloned().collect();
        if changed.is_empty() {
            return;
        }
        for blocker in &changed {
            self.on_blocker_changed(blocker, event, now);
        }
        // The next listing may be old and show such a blocker again. A new watch then reports it.
        self.watches.stop_watching(&target, out);
    }

    fn on_blocker_changed(&mut self, blocker: &Stamp, event: &WatchEvent, now: Instant) {
        if self.handover.is_notice(blocker, event) {
            return self.handover.admit_successor(&mut self.entries, blocker, now);
        }
        if planted(Bug::VanishedMeansTurn) {
            return self.entries.admit_behind(blocker.key());
        }
        // The blocker may have died in the middle of the queue, so only a listing can admit.
        self.entries.forget_blocker(blocker.key());
    }

    /// Lists the queue if the machine does not know what is ahead of its first waiting entry.
    fn list_ahead(&mut self, out: &mut Outputs) {
        if self.awaits(|purpose| matches!(purpose, Purpose::ListAhead(_) | Purpose::ListOlder(..))) {
            return;
        }
        let is_unknown = |entry: &StoredEntry| {
            entry.ahead() == Some(&Ahead::Unknown) && self.reflection(entry) != Some(Reflection::NotYet)
        };
        let Some((id, page)) = self.page_ahead(is_unknown) else { return };
        // Entries ahead can only vanish, so an older state admits no entry that the present blocks.
        self.pending.list(Purpose::ListAhead(id), &self.queue, page.relaxed(), out);
        // The verdict will need the number. Reading it now saves a round trip between two holders.
        self.send_permits_read(out);
    }

    /// The page that decides about the first waiting entry, if `is_due` accepts it, and the entry
    /// that the page begins with. One page serves a run of readers or permits, from its last entry.
    fn page_ahead(&self, is_due: impl Fn(&StoredEntry) -> bool) -> Option<(u64, Page)> {
        let mut due =
            self.entries.iter().filter(|entry| entry.ahead().is_some()).take_while(|entry| is_due(entry));
        let first = due.next()?;
        let last = if first.share.is_whole() {
            first
        } else {
            due.take_while(|entry| !entry.share.is_whole()).last().unwrap_or(first)
        };
        let size = self.permits.capacity().page_size(last.share);
        Some((last.id, Page::newest_up_to(last.queued_stamp()?.created(), size)))
    }

    fn send_confirmation(&mut self, now: Instant, out: &mut Outputs) {
        if let Some((id, page)) = self.handover.take_due_confirmation(&mut self.entries, now) {
            self.pending.list(Purpose::Confirm(id), &self.queue, page, out);
        }
    }

    fn on_confirmation(&mut self, id: u64, listing: Result<Listing, Error>, now: Instant, out: &mut Outputs) {
        let Some(entry) = self.entries.get_mut(id) else { return };
        match self.handover.confirm(entry, listing, now) {
            Confirmation::Stands => return,
            Confirmation::Missing => self.discard(id),
            Confirmation::Blocked => entry.leave(None),
        }
        out.push(Output::Deliver(Delivery::Removed { entry: id }));
    }

    // Step 4: release -----------------------------------------------------------------------------

    fn on_release(&mut self, id: u64, caller: Option<u64>, out: &mut Outputs) {
        match self.entries.get_mut(id) {
            Some(entry) if planted(Bug::PlaceServedTwice) => {
                defects::serve_again(entry, &mut self.waiters, caller, out);
            }
            Some(entry) => entry.leave(caller),
            // The entry has ended with its session.
            None => answer_release(caller, out),
        }
    }

    /// Gives up the ungranted entries that serve no waiter.
    fn leave_surplus(&mut self) {
        if planted(Bug::CreationForgotten) {
            defects::forget_creations(&mut self.entries, &self.waiters);
        }
        while let Some(entry) = self.first_surplus() {
            match entry.status {
                // The entry leaves once its creation is resolved (C1).
                Status::Creating => break,
                Status::Queued { ahead: Ahead::Clear, .. } if planted(Bug::OldestPlaceKept) => break,
                _ => entry.leave(None),
            }
        }
        self.assign_entries();
    }

    /// The first ungranted entry has to serve the first waiter, and so on. Otherwise a later call of
    /// this process could overtake an earlier one.
    fn first_surplus(&mut self) -> Option<&mut StoredEntry> {
        let mut waiters = self.waiters.iter();
        let mut may_keep_one = !self.session.is_closing();
        self.entries.ungranted_mut().find(|entry| match waiters.next() {
            Some(waiter) => !waiter.can_use(entry),
            None => !(std::mem::take(&mut may_keep_one) && self.handover.keeps(entry)),
        })
    }

    fn send_leaves(&mut self, context: &Context<'_>, out: &mut Outputs) {
        for (id, stamp) in self.entries.take_unsent_leaves() {
            self.send_leave(id, stamp, context, out);
        }
    }

    /// Takes an entry out of the queue. The same commit creates an entry for the next local waiter,
    /// and lists the queue for the first entry that waits.
    fn send_leave(&mut self, id: u64, stamp: Stamp, context: &Context<'_>, out: &mut Outputs) {
        let is_notice = !self.session.is_closing() && self.entries.get(id).is_some_and(|it| it.writes_notice);
        let waiting = if self.mirror.is_live() { None } else { self.page_ahead(|_| true) };
        // An entry that is in the queue already serves one waiter. The others share the next one.
        // An entry with a notice was replaced when that was written, so it makes no room now.
        let has_notice = self.entries.get(id).is_some_and(|it| it.has_notice);
        let mut value = self.value_to_queue(if has_notice { 1 } else { 2 });
        let mut txn = if is_notice {
            value = value.or_else(|| self.value_to_queue_ahead());
            self.handover.write_notice(stamp, &self.node, context.now)
        } else {
            Txn::new().delete(stamp)
        };
        let page_of_next = value.as_ref().and_then(|value| self.page_of_new_entry(value.share));
        let next = value.and_then(|value| self.add_creation(&mut txn, value, context));
        let (listed, page) = waiting.or(next.zip(page_of_next)).unzip();
        if listed.is_some() || next.is_some() {
            txn = self.with_read_backs(txn, page);
        }
        self.commit(Purpose::Leave(Leave { entry: id, is_notice, next, listed }), txn, out);
    }

    /// The value of a caller that has not asked yet, but is likely to ask right after this release.
    fn value_to_queue_ahead(&self) -> Option<Value> {
        let is_alone = self.waiters.is_empty() && self.entries.ungranted().next().is_none();
        let may_queue =
            !self.session.is_expired() && !self.session.is_on_hold() && !self.reconciler.is_reconciling();
        (self.handover.expects_caller() && is_alone && may_queue).then(Value::default)
    }

    fn on_leave_answered(
        &mut self,
        leave: Leave,
        tag: u64,
        outcome: Result<Outcome, Error>,
        now: Instant,
        out: &mut Outputs,
    ) {
        match outcome {
            Ok(Outcome::Committed(committed)) if leave.is_notice => {
                self.on_notice_written(leave, tag, committed, now, out);
            }
            Ok(Outcome::Committed(committed)) => self.on_deleted(leave, tag, committed, out),
            // An operator has changed or deleted the entry.
            Ok(Outcome::Conflict(_)) if leave.is_notice => self.retry_as_deletion(leave),
            // The entry was gone already, so the commit created none either.
            Ok(Outcome::Conflict(_)) => {
                if let Some(entry) = self.entries.remove(leave.entry, &self.pending) {
                    answer_release(entry.releaser(), out);
                }
                if let Some(next) = leave.next {
                    self.discard(next);
                }
            }
            Err(error) => {
                self.retry_as_deletion(leave);
                if leave.next.is_some() {
                    // Perhaps only the creation was refused. A retry without waiters omits it.
                    self.on_asking_failed(&error, now, out);
                } else {
                    self.session.back_off_until(now + BACK_OFF);
                }
            }
        }
    }

    fn on_deleted(&mut self, leave: Leave, tag: u64, committed: Committed, out: &mut Outputs) {
        if let Some(entry) = self.entries.remove(leave.entry, &self.pending) {
            self.handover.free_name(&entry.key);
            entry.stamp().into_iter().for_each(|stamp| self.mirror.on_deleted(stamp));
            answer_release(entry.releaser(), out);
        }
        if let Some(next) = leave.next {
            self.entries.mark_queued(next, committed.stamps.into_iter().flatten().next());
            if planted(Bug::HandOverIsGrant) {
                return self.entries.set_ahead(next, Ahead::Clear);
            }
        }
        if let Some(listed) = leave.listed {
            self.on_ahead_listed(listed, tag, committed.reads.first(), out);
        }
    }

    fn on_notice_written(
        &mut self,
        leave: Leave,
        tag: u64,
        committed: Committed,
        now: Instant,
        out: &mut Outputs,
    ) {
        let mut stamps = committed.stamps.into_iter().flatten();
        if let Some(stamp) = stamps.next() {
            answer_release(self.entries.get(leave.entry).and_then(StoredEntry::releaser), out);
            self.handover.mark_released(&mut self.entries, leave.entry, stamp, now);
        }
        self.handover.await_caller(now, leave.next.is_some() && self.waiters.is_empty());
        if let Some(next) = leave.next {
            self.entries.mark_queued(next, stamps.next());
        }
        if let Some(listed) = leave.listed {
            self.on_ahead_listed(listed, tag, committed.reads.first(), out);
        }
    }

    /// Returns to the state before `leave` was sent, so that `advance` sends it again.
    fn retry_leave(&mut self, leave: Leave) {
        if let Some(next) = leave.next {
            self.discard(next);
        }
        if let Some(entry) = self.entries.get_mut(leave.entry) {
            entry.retry_leave();
        }
    }

    /// Like `retry_leave`, but the retry deletes the entry and writes no release notice.
    fn retry_as_deletion(&mut self, leave: Leave) {
        self.retry_leave(leave);
        if let Some(entry) = self.entries.get_mut(leave.entry) {
            entry.writes_notice = false;
        }
    }

    // The number of permits: see `Permits` --------------------------------------------------------

    /// Adopts the number that the request `tag` has shown.
    fn learn_permits(&mut self, stored: Option<&Entry>, tag: u64, out: &mut Outputs) {
        if self.adopt_permits(stored, tag, out)
            && let Some(target) = self.permits.watch_target()
        {
            // The answer may be older than the latest event. A new watch then corrects it.
            self.watches.stop_watching(&target, out);
        }
    }

    fn on_permits_watched(&mut self, event: &WatchEvent, out: &mut Outputs) {
        if let Some(permits::Shown(stored)) = permits::shown_by(event) {
            self.adopt_permits(stored, 0, out);
        }
    }

    /// Returns whether the number has changed. No verdict applies then.
    fn adopt_permits(&mut self, stored: Option<&Entry>, tag: u64, out: &mut Outputs) -> bool {
        let has_changed = self.permits.learn(stored, tag).unwrap_or_else(|error| {
            self.waiters.reject_all(|| error.duplicate(), out);
            false
        });
        if has_changed {
            self.entries.forget_listings();
        }
        has_changed
    }

    /// Fails the waiters that want more permits than the semaphore has.
    fn reject_oversized(&mut self, out: &mut Outputs) {
        let capacity = self.permits.capacity();
        let fails =
            |waiter: &Waiter| !capacity.can_hold(waiter.share) && self.permits.is_confirmed(waiter.first_tag);
        let error = |waiter: &Waiter| {
            let permits = capacity.permits();
            let has = if capacity.set.is_some() { "is set to" } else { "has" };
            Error::new(ErrorKind::InvalidInput, self.kind.acquire()).on(&self.queue).because(format_args!(
                "it {has} {permits} permits; ask for 1 to {permits}, not {}",
                waiter.share.weight()
            ))
        };
        self.waiters.reject(fails, error, out);
    }

    /// Fails each try once a request that was sent after it has shown a pause.
    fn answer_paused_tries(&mut self, out: &mut Outputs) {
        let has_seen_pause = |waiter: &Waiter| self.permits.is_confirmed(waiter.first_tag);
        if self.permits.is_paused() && self.waiters.contend_tries(0, has_seen_pause, out) {
            self.lookout.on_contended();
        }
    }

    /// Reads the number if a verdict or a waiter needs that.
    fn read_permits(&mut self, out: &mut Outputs) {
        if self.permits.key().is_none() {
            return;
        }
        let of_verdicts = self.entries.iter().filter_map(|entry| match entry.ahead()? {
            Ahead::Fits(tag) | Ahead::Refused(tag, _) => Some(*tag),
            _ => None,
        });
        let oversized = self.waiters.iter().filter(|waiter| !self.permits.capacity().can_hold(waiter.share));
        let looker = self.next_to_queue().filter(|next| self.lookout.must_look(next));
        let paused_try =
            if self.permits.is_paused() { self.waiters.iter().find(|it| it.is_try()) } else { None };
        let callers = oversized.chain(looker).chain(paused_try);
        let needed = of_verdicts.chain(callers.map(|waiter| waiter.first_tag)).max();
        if needed.is_some_and(|tag| !self.permits.is_confirmed(tag)) {
            self.send_permits_read(out);
        }
    }

    fn send_permits_read(&mut self, out: &mut Outputs) {
        if let Some(key) = self.permits.key()
            && !self.awaits(|purpose| matches!(purpose, Purpose::ReadPermits))
        {
            self.pending.list(Purpose::ReadPermits, key.collection(), Page::only(key.name().clone()), out);
        }
    }

    // The note of an exclusive holder: see `HolderNote` -------------------------------------------

    fn send_holder_note(&mut self, out: &mut Outputs) {
        let Some(session) = self.session.id() else { return };
        match self.holder_note.next_step(&self.entries, session, !self.session.is_on_hold()) {
            Some(holder_note::Step::Read(key)) => {
                self.pending.list(Purpose::ReadNote, key.collection(), Page::only(key.name().clone()), out);
            }
            Some(holder_note::Step::Write(txn, note)) => {
                self.pending.commit(Purpose::WriteNote(note), txn, out)
            }
            None => {}
        }
    }

    fn on_note_written(&mut self, note: Option<NoteRecord>, outcome: Result<Outcome, Error>, now: Instant) {
        match outcome {
            Ok(outcome) => self.holder_note.on_written(note, outcome),
            Err(error) if note.is_some() && !is_worth_retrying(&error) => {
                log::debug!(%error, "cannot store the note of a holder; operators see that of an earlier caller");
                self.holder_note.on_failed(note);
            }
            Err(error) => {
                self.holder_note.on_failed(None);
                self.session.hold_or_back_off(&error, now, BACK_OFF);
            }
        }
    }

    // Downgrades ----------------------------------------------------------------------------------
    //
    // A writer becomes a reader by updating its entry, which stays at the head of the queue. So no
    // other writer gets in between. The exclusive grant ends before the update is sent, and its
    // fence requires the state that the update replaces.
    //
    // The same update follows a shared grant through an entry that was queued for another caller.
    // The holder does not wait for it, because its entry only blocks more than it has to meanwhile.

    fn on_downgrade(&mut self, id: u64, caller: u64, out: &mut Outputs) {
        let downgrade = Some(Downgrade { is_sent: false, caller: Some(caller) });
        match self.entries.get_mut(id) {
            Some(entry) if entry.is_granted() && entry.share.is_whole() => entry.downgrade = downgrade,
            // The session has ended, or a rollback has lost the entry.
            _ => self.reject_downgrade(downgrade, out),
        }
    }

    fn send_downgrades(&mut self, out: &mut Outputs) {
        // The scan may show that the store has the update already.
        if self.reconciler.is_scan_due() || self.is_scanning() {
            return;
        }
        for entry in self.entries.iter_mut() {
            if let Status::Granted { stamp } = &entry.status
                && let Some(downgrade @ Downgrade { is_sent: false, .. }) = &mut entry.downgrade
            {
                downgrade.is_sent = true;
                let Value { share, note } = entry.downgraded();
                let record = Record::new(self.kind, &self.node, share).described(entry.since, &note);
                let txn = Txn::new().update(stamp.clone(), record.encode());
                self.pending.commit(Purpose::Downgrade(entry.id), txn, out);
            }
        }
    }

    fn on_downgrade_answered(
        &mut self,
        id: u64,
        outcome: Result<Outcome, Error>,
        now: Instant,
        out: &mut Outputs,
    ) {
        match outcome {
            Ok(Outcome::Committed(committed)) => {
                if let Some(stamp) = committed.stamps.into_iter().flatten().next() {
                    self.finish_downgrade(id, stamp, out);
                }
            }
            // An operator has changed or deleted the entry.
            Ok(Outcome::Conflict(_)) => self.abandon_downgrade(id, &lost_before_downgrade(), out),
            Err(error) if is_worth_retrying(&error) => {
                self.retry_downgrade(id);
                self.session.back_off_until(now + BACK_OFF);
            }
            Err(error) => self.abandon_downgrade(id, &error, out),
        }
    }

    fn finish_downgrade(&mut self, id: u64, stamp: Stamp, out: &mut Outputs) {
        let Some(entry) = self.entries.get_mut(id) else { return };
        // An entry that was released meanwhile has no downgrade, and its removal continues.
        let Some(downgrade) = entry.downgrade.take() else { return };
        entry.stored = entry.downgraded();
        entry.share = entry.stored.share;
        entry.status = Status::Granted { stamp: stamp.clone() };
        self.entries.forget_blocker(stamp.key());
        if let Some(caller) = downgrade.caller {
            out.push(Output::Deliver(Delivery::Downgraded { caller, entry: id, stamp }));
        }
    }

    fn retry_downgrade(&mut self, id: u64) {
        if let Some(downgrade) = self.entries.get_mut(id).and_then(|entry| entry.downgrade.as_mut()) {
            downgrade.is_sent = false;
        }
    }

    fn abandon_downgrade(&mut self, id: u64, error: &Error, out: &mut Outputs) {
        let Some(entry) = self.entries.get_mut(id) else { return };
        let Some(downgrade) = entry.downgrade.take() else { return };
        if let Some(caller) = downgrade.caller {
            entry.leave(None);
            out.push(Output::Deliver(Delivery::Rejected { waiter: caller, error: error.duplicate() }));
        } else {
            // The holder keeps its share. Its entry only blocks more than it has to.
            log::debug!(%error, "cannot downgrade a queue entry; it keeps its larger share");
        }
    }

    /// Fails the caller of a downgrade whose entry is lost.
    fn reject_downgrade(&self, downgrade: Option<Downgrade>, out: &mut Outputs) {
        if let Some(caller) = downgrade.and_then(|downgrade| downgrade.caller) {
            let error = lost_before_downgrade().on(&self.queue);
            out.push(Output::Deliver(Delivery::Rejected { waiter: caller, error }));
        }
    }

    /// Compares a granted entry with its `stored` state. A rollback may have kept an update whose
    /// answer was stale, or lost one that was acknowledged.
    fn reconcile_downgrade(&mut self, id: u64, stored: &Entry, out: &mut Outputs) {
        let Some(entry) = self.entries.get_mut(id) else { return };
        let Value { share, note } = entry.downgraded();
        let lacks_update =
            Record::decode(stored).is_ok_and(|record| record.share != share || record.note != note.to_text());
        let Status::Granted { stamp } = &mut entry.status else { return };
        match entry.downgrade {
            Some(Downgrade { is_sent: true, .. }) => {}
            Some(_) if lacks_update => *stamp = stored.stamp().clone(),
            Some(_) => self.finish_downgrade(id, stored.stamp().clone(), out),
            // The restored state would satisfy the fence of a writer, so update the entry again.
            None if !entry.share.is_whole() && lacks_update => {
                *stamp = stored.stamp().clone();
                entry.downgrade = Some(Downgrade { is_sent: false, caller: None });
            }
            None => {}
        }
    }

    // The end of the session, and the shutdown ----------------------------------------------------

    /// The entries have ended with the session. The waiters stay, and queue again in the next one.
    fn on_session_down(&mut self, out: &mut Outputs) {
        self.pending.clear();
        self.watches.clear();
        self.mirror.close(out);
        self.permits.doubt();
        self.holder_note.on_session_down();
        self.failure = None;
        self.is_contended = false;
        self.handover.reset(&mut self.entries);
        self.entries.clear_tombstones();
        for entry in self.entries.extract(|_| true) {
            if entry.is_granted() {
                out.push(Output::Deliver(Delivery::SessionEnded { entry: entry.id }));
            }
            answer_release(entry.releaser(), out);
            self.reject_downgrade(entry.downgrade, out);
        }
        let error = Error::new(ErrorKind::SessionLost, self.kind.acquire())
            .on(&self.queue)
            .because("nothing is held; a new session is being opened, try again");
        self.waiters.reject_tries(&error, out);
        self.reconciler.on_session_down(out);
    }

    fn reject_for_shutdown(&mut self, out: &mut Outputs) {
        let error =
            || Error::new(ErrorKind::Closed, self.kind.acquire()).because("the coordinator shuts down");
        self.waiters.reject_all(error, out);
    }

    // Rollbacks: see `Reconciler` -----------------------------------------------------------------

    fn on_rollback(&mut self, out: &mut Outputs) {
        self.mirror.close(out);
        self.permits.doubt();
        self.holder_note.on_rollback();
        self.handover.reset(&mut self.entries);
        self.entries.clear_tombstones();
        self.entries.forget_listings();
        self.reconciler.begin(self.session.id(), out);
    }

    fn is_scanning(&self) -> bool {
        self.awaits(|purpose| matches!(purpose, Purpose::Scan(_)))
    }

    fn send_scan(&mut self, out: &mut Outputs) {
        let Some(session) = self.session.id() else { return };
        if self.reconciler.is_scan_due() && !self.is_scanning() {
            self.reconciler.scan_sent();
            self.pending.list(
                Purpose::Scan(Scan::default()),
                &self.queue,
                scan_page(session, SCAN_LIMIT),
                out,
            );
        }
    }

    /// Collects a page of the scan. After the last one, compares the own entries with the result.
    fn on_scanned(&mut self, mut scan: Scan, listing: &Listing, out: &mut Outputs) {
        let Some(session) = self.session.id() else { return };
        let began_at = *scan.began_at.get_or_insert(listing.revision());
        let listed = listing.entries();
        let own = listed.iter().take_while(|entry| is_named_by(entry.key(), session)).count();
        scan.found.extend_from_slice(&listed[..own]);
        if listing.has_more()
            && own == listed.len()
            && let Some(last) = scan.found.last()
        {
            let page = Page::after(last.key().name().clone(), Page::MAX_LIMIT);
            self.pending.list(Purpose::Scan(scan), &self.queue, page, out);
            return;
        }
        self.drop_forgotten(&scan.found, began_at, out);
        for stored in &scan.found {
            match self.entries.at(stored.key()) {
                Some(entry) => self.reconcile_downgrade(entry.id, stored, out),
                None => self.add_orphan(stored),
            }
        }
        self.reconciler.finish(out);
    }

    /// Drops the entries that the scan has not `found`, and ends their grants.
    fn drop_forgotten(&mut self, found: &[Entry], began_at: Revision, out: &mut Outputs) {
        if planted(Bug::ForgottenGrantsKept) {
            return;
        }
        // An entry that is younger than the first page need not be in any page.
        let is_missing = |stamp: &Stamp| {
            stamp.created() <= began_at && !found.iter().any(|entry| entry.stamp().is_same_incarnation(stamp))
        };
        for entry in
            self.entries.extract(|entry| !entry.is_leaving() && entry.stamp().is_some_and(is_missing))
        {
            if entry.is_granted() {
                out.push(Output::Deliver(Delivery::Forgotten { entry: entry.id }));
            }
            self.reject_downgrade(entry.downgrade, out);
        }
    }

    /// An orphan leaves like any own entry, because it may block one of those.
    fn add_orphan(&mut self, stored: &Entry) {
        if planted(Bug::ResurrectedPlacesKept) {
            return;
        }
        // An entry of another kind belongs to another engine of this process.
        if let Some(share) = share_of(stored, self.kind) {
            self.entries.add_orphan(stored.stamp().clone(), share);
        }
    }
}

pub(super) fn answer_release(caller: Option<u64>, out: &mut Outputs) {
    if let Some(caller) = caller {
        out.push(Output::Deliver(Delivery::Released { caller }));
    }
}

/// Whether `key` has one of the unique names of `session`.
fn is_named_by(key: &Key, session: &SessionId) -> bool {
    key.name().as_str().strip_prefix(session.as_str()).is_some_and(|rest| rest.starts_with('-'))
}

fn is_worth_retrying(error: &Error) -> bool {
    error.is_transient() || matches!(error.kind(), ErrorKind::SessionLost | ErrorKind::Timeout)
}

fn lost_before_downgrade() -> Error {
    Error::new(ErrorKind::SessionLost, DOWNGRADE)
        .because("the lock was lost before; nothing is held, acquire it again")
}
