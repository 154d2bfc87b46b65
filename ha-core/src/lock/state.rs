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
//! Downgrades, the end of a session and rollbacks follow. Calls of `self.handover` only save time,
//! so skip them at a first reading.
//!
//! Local waiters share one entry while they are blocked, and one more when a holder leaves. Waiters
//! that are not blocked have an entry each.
//!
//! # Why it is safe
//!
//! The holders are the longest prefix of the queue whose shares fit together (P1, P5). The machine
//! grants an entry only from a listing that shows the entry in that prefix (R9). It never grants
//! because a blocker vanished, since that blocker may have died in the middle of the queue. The one
//! exception is the release notice, which [`Handover`] justifies.
//!
//! An entry serves at most one grant, so each holder has its own token. No other process uses its
//! name (C3), and the machine deletes no entry before its creation is resolved (C1). Decision
//! records 2 and 4 in `docs/adr` summarise the protocols.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use super::admission::{Admission, Verdict};
use super::defects;
use super::entry::{Ahead, Downgrade, OwnEntries, Status, StoredEntry};
use super::handover::{Confirmation, Handover};
use super::record::{self, Kind, Record, Share, share_of};
use crate::defects::{Bug, planted};
use crate::engine::{
    Context, Input, Machine, Output, Pending, Reconciler, SAMPLE, SessionState, invariant, scan_page,
};
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::names::{Collection, Key, Name};
use crate::note::Note;
use crate::spi::{
    Capabilities, Change, Committed, Entry, Listing, Naming, Outcome, Page, Revision, SessionId, Stamp, Txn,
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

/// How long a waiter waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Patience {
    Forever,
    Until(Instant),
    /// The call is a *try*: it fails as soon as it is known to be blocked.
    None,
}

#[derive(Debug)]
pub(super) enum Delivery {
    /// `waiter` holds its share through `entry`.
    Granted { waiter: u64, entry: u64, share: Share, stamp: Stamp, patience: Patience },
    /// The try of `waiter` is blocked.
    Contended { waiter: u64 },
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
    handover: Handover,
}

/// Why a request was sent. The numbers are those of own entries.
#[derive(Clone, Debug)]
enum Purpose {
    Create(u64),
    Leave(Leave),
    Downgrade(u64),
    /// Lists the entry and those ahead of it.
    ListAhead(u64),
    /// Lists a further page, because the pages so far did not decide about the entry.
    ListOlder(u64, Admission),
    /// Checks an entry that a release notice has admitted.
    Confirm(u64),
    Scan(Scan),
}

/// A commit that takes an entry out of the queue.
#[derive(Clone, Copy, Debug)]
struct Leave {
    entry: u64,
    /// Whether the commit writes a release notice instead of deleting the entry.
    is_notice: bool,
    /// The entry that the same commit creates.
    next: Option<u64>,
    /// The entry that the read-back of the commit begins with.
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
    share: Share,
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
        // The other checks search all entries.
        if self.entries.len() > SAMPLE {
            return;
        }
        let status = |id| self.entries.get(id).map(|entry| &entry.status);
        for purpose in self.pending.iter().take(SAMPLE) {
            if let Purpose::Create(id) | Purpose::Leave(Leave { next: Some(id), .. }) = purpose {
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
            self.watches.is_empty() || self.entries.iter().any(StoredEntry::is_blocked),
            "a lock watches the queue only while one of its entries is blocked",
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
        self.entries.is_empty() && self.waiters.is_empty() && self.reconciler.is_settled()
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
            handover: Handover::new(kind, capabilities),
        }
    }

    /// Decides from the whole state what to do next. This runs after each input.
    fn advance(&mut self, context: &Context<'_>, out: &mut Outputs) {
        self.expire_timers(context.now, out);
        if self.session.is_down() {
            return;
        }
        self.grant_admitted(out);
        self.answer_blocked_tries(out);
        self.leave_surplus();
        if !self.session.is_backing_off() {
            self.send_scan(out);
            self.send_leaves(context, out);
            self.send_downgrades(out);
            self.send_creations(context, out);
            self.list_ahead(out);
            self.send_confirmation(context.now, out);
        }
        self.watch_blockers(out);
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
        let reason = if self.session.is_down() {
            "this process has no session with the store; see its log and its events for the cause"
        } else {
            "it is held, perhaps by this process, or other callers queued earlier; wait longer, or \
             inspect the lock to see its holder"
        };
        let is_late = |waiter: &Waiter| waiter.deadline().is_some_and(|deadline| deadline <= now);
        let error = || Error::new(ErrorKind::Timeout, self.kind.acquire()).on(&self.queue).because(reason);
        self.waiters.reject(is_late, error, out);
    }

    // Inputs, passed on to their steps ------------------------------------------------------------

    fn on_request(&mut self, request: Request, now: Instant, out: &mut Outputs) {
        match request {
            Request::Acquire { waiter, share, patience } => {
                self.handover.on_acquire(now);
                self.on_acquire(self.waiters.make(waiter, share, patience), out);
            }
            Request::Note { waiter, note } => self.waiters.set_note(waiter, note),
            Request::Cancel { waiter } => self.waiters.remove(waiter),
            Request::Undelivered { entry, waiter, share, patience } => {
                self.on_undelivered(entry, self.waiters.make(waiter, share, patience), out);
            }
            Request::Release { entry, caller } => self.on_release(entry, caller, out),
            Request::Downgrade { entry, caller } => self.on_downgrade(entry, caller, out),
        }
    }

    fn on_committed(&mut self, tag: u64, outcome: Result<Outcome, Error>, now: Instant, out: &mut Outputs) {
        let purpose = self.take_purpose(tag);
        let is_committed = matches!(outcome, Ok(Outcome::Committed(_)));
        let had_piggyback =
            self.handover.settle_piggyback(&mut self.entries, &self.pending, tag, is_committed);
        match purpose {
            Some(Purpose::Create(id)) => self.on_create_answered(id, outcome, now, out),
            // The piggybacked deletion may have caused the conflict. Retry without it.
            Some(Purpose::Leave(leave)) if had_piggyback && matches!(outcome, Ok(Outcome::Conflict(_))) => {
                self.retry_leave(leave);
            }
            Some(Purpose::Leave(leave)) => self.on_leave_answered(leave, outcome, now, out),
            Some(Purpose::Downgrade(id)) => self.on_downgrade_answered(id, outcome, now, out),
            Some(Purpose::ListAhead(_) | Purpose::ListOlder(..) | Purpose::Confirm(_) | Purpose::Scan(_))
            | None => {}
        }
    }

    fn on_listed(&mut self, tag: u64, listing: Result<Listing, Error>, now: Instant, out: &mut Outputs) {
        let Some(purpose) = self.take_purpose(tag) else { return };
        match (purpose, listing) {
            (Purpose::ListAhead(id), Ok(listing)) => self.on_ahead_listed(id, Some(&listing), out),
            (Purpose::ListOlder(id, admission), Ok(listing)) => {
                self.on_older_listed(id, admission, &listing, out);
            }
            (Purpose::Confirm(id), listing) => self.on_confirmation(id, listing, now, out),
            (Purpose::Scan(scan), Ok(listing)) => self.on_scanned(scan, &listing, out),
            (Purpose::Create(_) | Purpose::Leave(_) | Purpose::Downgrade(_), _) => {}
            (purpose, Err(error)) => {
                if matches!(purpose, Purpose::Scan(_)) {
                    self.reconciler.request_scan();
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
            Some(Purpose::Create(id)) => self.discard(id),
            Some(Purpose::Leave(leave)) => self.retry_as_deletion(leave),
            Some(Purpose::Downgrade(id)) => self.retry_downgrade(id),
            Some(Purpose::ListAhead(_) | Purpose::ListOlder(..) | Purpose::Confirm(_) | Purpose::Scan(_))
            | None => {}
        }
        // The rollback may have kept the effect of that request, or not.
        self.reconciler.request_scan();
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
            Delivery::Contended { waiter: waiter.id }
        } else {
            self.waiters.push(waiter);
            return;
        };
        out.push(Output::Deliver(answer));
    }

    /// Whether the holders and waiters of this process leave no room for `share`.
    fn is_taken_locally(&self, share: Share) -> bool {
        let mut granted = self.entries.iter().filter(|entry| entry.is_granted());
        let mut waiting = self.waiters.iter().map(|waiter| waiter.share);
        match (self.kind, share) {
            (Kind::Semaphore { permits }, Share::Permits(weight)) => {
                let taken: u64 = granted.map(|entry| entry.share).chain(waiting).map(Share::weight).sum();
                taken + u64::from(weight) > u64::from(permits)
            }
            (_, Share::Read) => {
                self.entries.staying().any(|entry| entry.share.is_whole())
                    || waiting.any(|share| share.is_whole())
            }
            // An ungranted entry without a waiter does not count, because it may serve this caller.
            _ => waiting.next().is_some() || granted.next().is_some(),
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
        while let Some(share) = self.share_to_queue(1) {
            let mut txn = Txn::new().read_back(self.queue.clone(), self.page_of_new_entry(share));
            let Some(id) = self.add_creation(&mut txn, share, context) else { return };
            self.commit(Purpose::Create(id), txn, out);
        }
    }

    /// The share of the first waiter without an entry, if that waiter may get one now. The process
    /// may have `limit` ungranted entries, and more while nothing is known to block them.
    fn share_to_queue(&self, limit: usize) -> Option<Share> {
        if self.session.is_closing() || self.session.is_expired() || self.session.is_on_hold() {
            return None;
        }
        let mut waiters = self.waiters.iter();
        let mut ungranted = 0;
        for entry in self.entries.ungranted() {
            // An entry that fits no waiter is still being created. Wait until that is resolved.
            waiters.next().filter(|waiter| waiter.fits(entry))?;
            ungranted += 1;
        }
        let next = waiters.next()?;
        let creating = || self.entries.iter().filter(|entry| entry.status == Status::Creating);
        // Creations arrive in any order, so only equal ones may be under way at once.
        if creating().any(|entry| !next.fits(entry)) {
            return None;
        }
        let may_exceed_limit = creating().count() < MAX_CREATIONS
            && !self.entries.iter().any(StoredEntry::is_blocked)
            && self.fits_beside_own_entries(next.share);
        (ungranted < limit || may_exceed_limit).then_some(next.share)
    }

    fn fits_beside_own_entries(&self, share: Share) -> bool {
        let mut staying = self.entries.staying().map(|entry| entry.share);
        match (self.kind, share) {
            (_, Share::Whole) | (Kind::Mutex, _) => false,
            (Kind::Semaphore { permits }, _) => {
                staying.map(Share::weight).sum::<u64>() + share.weight() <= u64::from(permits)
            }
            (Kind::RwLock, _) => !staying.any(|other| other.is_whole()),
        }
    }

    /// Makes `txn` create an entry for the first waiter that has none, and returns its number.
    fn add_creation(&mut self, txn: &mut Txn, share: Share, context: &Context<'_>) -> Option<u64> {
        let session = self.session.id()?;
        let reused = self.handover.take_free_key(&self.queue, &self.entries);
        let key = reused.unwrap_or_else(|| self.queue.key(context.unique_name(session)));
        let waiter = self.waiters.iter().nth(self.entries.ungranted().count());
        let note = waiter.map(|waiter| waiter.note.clone()).unwrap_or_default();
        let since = Timestamp::of(context.wall);
        let value = Record::new(self.kind, &self.node, share).described(since, &note).encode();
        *txn = std::mem::take(txn).create_owned(key.clone(), value, Naming::Unique);
        Some(self.entries.add_creating(key, share, since, note))
    }

    /// The read-back that shows a new entry and those ahead of it.
    fn page_of_new_entry(&self, share: Share) -> Page {
        Page::newest(Admission::page_size(self.kind, share))
    }

    fn on_create_answered(
        &mut self,
        id: u64,
        outcome: Result<Outcome, Error>,
        now: Instant,
        out: &mut Outputs,
    ) {
        match outcome {
            Ok(Outcome::Committed(Committed { stamps, reads, .. })) => {
                self.entries.mark_queued(id, stamps.into_iter().flatten().next());
                self.on_ahead_listed(id, reads.first(), out);
            }
            // A foreign entry has the name, or a piggybacked deletion failed. `advance` retries.
            Ok(Outcome::Conflict(_)) => self.discard(id),
            Err(error) => {
                self.discard(id);
                self.on_create_refused(&error, now, out);
            }
        }
    }

    fn on_create_refused(&mut self, error: &Error, now: Instant, out: &mut Outputs) {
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

    // Step 2: admit -------------------------------------------------------------------------------

    /// Handles a listing that begins with the entry `id`. It decides about each own entry in it.
    fn on_ahead_listed(&mut self, id: u64, listing: Option<&Listing>, out: &mut Outputs) {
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
            Some(Shown { id: entry.id, share: entry.share, position })
        };
        let shown: Vec<Shown> = self.entries.iter().filter_map(find).collect();
        let has_more = listing.is_some_and(Listing::has_more);
        for own in shown {
            let mut admission = Admission::new(self.kind, own.share, listed[own.position].created());
            let undecided = self.decide(own.id, &mut admission, &listed[own.position + 1..], has_more, out);
            if let Some(up_to) = undecided
                && own.id == id
            {
                self.list_older(id, admission, up_to, out);
            }
        }
    }

    /// Records whether `older`, the next entries ahead, block the entry `id`. If they do not decide
    /// that, returns the revision at which the next page begins.
    fn decide(
        &mut self,
        id: u64,
        admission: &mut Admission,
        older: &[Entry],
        has_more: bool,
        out: &mut Outputs,
    ) -> Option<Revision> {
        let is_own_grant = |key: &Key| self.entries.at(key).is_some_and(StoredEntry::is_granted);
        match admission.check(older, has_more, is_own_grant) {
            Ok(Verdict::Admitted) => self.entries.set_ahead(id, Ahead::Clear),
            // The listing is older than the release of an own entry. The next one shows the rest.
            Ok(Verdict::Blocked(blockers)) if blockers.iter().any(|it| self.entries.has_left(it.key())) => {
                self.entries.set_ahead(id, Ahead::Unknown);
            }
            Ok(Verdict::Blocked(blockers)) => {
                self.handover.on_blocked(&mut self.entries, id, &blockers);
                self.entries.set_ahead(id, Ahead::Blockers(blockers));
            }
            Ok(Verdict::Undecided(up_to)) => return Some(up_to),
            // An entry ahead is corrupt or of another kind. Own entries leave with their waiters.
            Err(error) => self.waiters.reject_all(|| error.duplicate(), out),
        }
        None
    }

    fn list_older(&mut self, id: u64, admission: Admission, up_to: Revision, out: &mut Outputs) {
        let page = Page::newest_up_to(up_to, Page::MAX_LIMIT).relaxed();
        self.pending.list(Purpose::ListOlder(id, admission), &self.queue, page, out);
    }

    /// Pages may be of different revisions. Older entries can only vanish, so the pages together
    /// show at least those that are still there.
    fn on_older_listed(&mut self, id: u64, mut admission: Admission, listing: &Listing, out: &mut Outputs) {
        if self.entries.get(id).is_some_and(StoredEntry::is_ungranted)
            && let Some(up_to) = self.decide(id, &mut admission, listing.entries(), listing.has_more(), out)
        {
            self.list_older(id, admission, up_to, out);
        }
    }

    /// Grants the admitted entries to the oldest waiters.
    fn grant_admitted(&mut self, out: &mut Outputs) {
        if self.session.is_on_hold() || self.reconciler.is_reconciling() || self.session.is_expired() {
            return;
        }
        while let Some(first) = self.waiters.first() {
            let serves_first = |entry: &&mut StoredEntry| first.fits(entry) && entry.is_admitted();
            let Some(entry) = self.entries.iter_mut().find(serves_first) else { return };
            let Some(stamp) = entry.queued_stamp().cloned() else { return };
            entry.status = Status::Granted { stamp: stamp.clone() };
            self.waiters.grant_first(entry, stamp, out);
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
        if is_blocked {
            self.waiters.contend_tries_after(may_serve, out);
        }
    }

    /// Whether the entry has blockers, none of which is an own entry that is about to leave.
    fn stays_blocked(&self, entry: &StoredEntry) -> bool {
        let is_leaving =
            |blocker: &Stamp| self.entries.at(blocker.key()).is_some_and(StoredEntry::is_leaving);
        entry.blockers().is_some_and(|blockers| !blockers.iter().any(is_leaving))
    }

    // Step 3: wait --------------------------------------------------------------------------------

    /// Watches only the blockers of the first blocked entry, so that a release wakes only the
    /// processes that it may admit (R10). Later entries get their turn when that one is granted.
    fn watch_blockers(&mut self, out: &mut Outputs) {
        let wanted = self.wanted_watches();
        self.watches.replace(wanted, out);
    }

    fn wanted_watches(&self) -> Vec<WatchTarget> {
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
        let Some(target) = self.watches.target(watch_id) else { return };
        let is_watched = |blocker: &Stamp| match target {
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
        self.watches.stop(watch_id, out);
    }

    fn on_blocker_changed(&mut self, blocker: &Stamp, event: &WatchEvent, now: Instant) {
        if self.handover.is_notice(blocker, event) {
            return self.handover.admit_successor(&mut self.entries, blocker, now);
        }
        if planted(Bug::VanishedMeansTurn) {
            return self.entries.replace_blocker(blocker.key(), &Ahead::Clear);
        }
        // The blocker may have died in the middle of the queue, so only a listing can admit.
        self.entries.forget_blocker(blocker.key());
    }

    /// Lists the queue if the machine does not know what is ahead of its first waiting entry.
    fn list_ahead(&mut self, out: &mut Outputs) {
        if self
            .pending
            .iter()
            .any(|purpose| matches!(purpose, Purpose::ListAhead(_) | Purpose::ListOlder(..)))
        {
            return;
        }
        let Some((id, page)) = self.page_ahead(|ahead| *ahead == Ahead::Unknown) else { return };
        // Entries ahead can only vanish, so an older state admits no entry that the present blocks.
        self.pending.list(Purpose::ListAhead(id), &self.queue, page.relaxed(), out);
    }

    /// The page that decides about the first waiting entry, if `is_due` accepts it, and the entry
    /// that the page begins with. One page serves a run of readers or permits, from its last entry.
    fn page_ahead(&self, is_due: impl Fn(&Ahead) -> bool) -> Option<(u64, Page)> {
        let queued = self.entries.iter().filter_map(|entry| Some((entry, entry.ahead()?)));
        let mut due = queued.take_while(|(_, ahead)| is_due(ahead)).map(|(entry, _)| entry);
        let first = due.next()?;
        let last = if first.share.is_whole() {
            first
        } else {
            due.take_while(|entry| !entry.share.is_whole()).last().unwrap_or(first)
        };
        let size = Admission::page_size(self.kind, last.share);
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
                Status::Creating => return,
                Status::Queued { ahead: Ahead::Clear, .. } if planted(Bug::OldestPlaceKept) => return,
                _ => entry.leave(None),
            }
        }
    }

    /// The first ungranted entry has to fit the first waiter, and so on. Otherwise a later call of
    /// this process could overtake an earlier one.
    fn first_surplus(&mut self) -> Option<&mut StoredEntry> {
        let mut waiters = self.waiters.iter();
        let mut may_keep_one = !self.session.is_closing();
        self.entries.ungranted_mut().find(|entry| match waiters.next() {
            Some(waiter) => !waiter.fits(entry),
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
        let waiting = self.page_ahead(|_| true);
        // An entry that is in the queue already serves one waiter. The others share the next one.
        // An entry with a notice was replaced when that was written, so it makes no room now.
        let has_notice = self.entries.get(id).is_some_and(|it| it.has_notice);
        let mut share = self.share_to_queue(if has_notice { 1 } else { 2 });
        let mut txn = if is_notice {
            share = share.or_else(|| self.share_to_queue_ahead());
            self.handover.write_notice(stamp, &self.node, context.now)
        } else {
            Txn::new().delete(stamp)
        };
        let next = share.and_then(|share| self.add_creation(&mut txn, share, context));
        let read_back = waiting.or_else(|| Some((next?, self.page_of_new_entry(share?))));
        let (listed, page) = read_back.unzip();
        if let Some(page) = page {
            txn = txn.read_back(self.queue.clone(), page);
        }
        self.commit(Purpose::Leave(Leave { entry: id, is_notice, next, listed }), txn, out);
    }

    /// The share of a caller that has not asked yet, but is likely to ask right after this release.
    fn share_to_queue_ahead(&self) -> Option<Share> {
        let is_alone = self.waiters.is_empty() && self.entries.ungranted().next().is_none();
        let may_queue =
            !self.session.is_expired() && !self.session.is_on_hold() && !self.reconciler.is_reconciling();
        (self.handover.expects_caller() && is_alone && may_queue).then_some(Share::Whole)
    }

    fn on_leave_answered(
        &mut self,
        leave: Leave,
        outcome: Result<Outcome, Error>,
        now: Instant,
        out: &mut Outputs,
    ) {
        match outcome {
            Ok(Outcome::Committed(committed)) if leave.is_notice => {
                self.on_notice_written(leave, committed, now, out);
            }
            Ok(Outcome::Committed(committed)) => self.on_deleted(leave, committed, out),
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
                    self.on_create_refused(&error, now, out);
                } else {
                    self.session.back_off_until(now + BACK_OFF);
                }
            }
        }
    }

    fn on_deleted(&mut self, leave: Leave, committed: Committed, out: &mut Outputs) {
        if let Some(entry) = self.entries.remove(leave.entry, &self.pending) {
            self.handover.free_name(&entry.key);
            answer_release(entry.releaser(), out);
        }
        if let Some(next) = leave.next {
            self.entries.mark_queued(next, committed.stamps.into_iter().flatten().next());
            if planted(Bug::HandOverIsGrant) {
                return self.entries.set_ahead(next, Ahead::Clear);
            }
        }
        if let Some(listed) = leave.listed {
            self.on_ahead_listed(listed, committed.reads.first(), out);
        }
    }

    fn on_notice_written(&mut self, leave: Leave, committed: Committed, now: Instant, out: &mut Outputs) {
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
            self.on_ahead_listed(listed, committed.reads.first(), out);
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

    // Downgrades ----------------------------------------------------------------------------------
    //
    // A writer becomes a reader by updating its entry, which stays at the head of the queue. So no
    // other writer gets in between. The exclusive grant ends before the update is sent, and its
    // fence requires the state that the update replaces.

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
                let record =
                    Record::new(self.kind, &self.node, Share::Read).described(entry.since, &entry.note);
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
        entry.share = Share::Read;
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
            // The holder stays a reader. Its entry only blocks more than it has to.
            log::debug!(%error, "cannot repeat a downgrade; the entry keeps blocking readers");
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
        let is_stored_whole = matches!(share_of(stored, self.kind), Ok(Share::Whole));
        let Some(entry) = self.entries.get_mut(id) else { return };
        let Status::Granted { stamp } = &mut entry.status else { return };
        match entry.downgrade {
            Some(Downgrade { is_sent: true, .. }) => {}
            Some(_) if is_stored_whole => *stamp = stored.stamp().clone(),
            Some(_) => self.finish_downgrade(id, stored.stamp().clone(), out),
            // The restored state would satisfy the fence of the writer, so update the entry again.
            None if entry.share == Share::Read && is_stored_whole => {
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
        self.handover.reset(&mut self.entries);
        self.entries.clear_tombstones();
        self.entries.forget_listings();
        self.reconciler.begin(self.session.id(), out);
    }

    fn is_scanning(&self) -> bool {
        self.pending.iter().any(|purpose| matches!(purpose, Purpose::Scan(_)))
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
        if let Ok(share) = share_of(stored, self.kind) {
            self.entries.add_orphan(stored.stamp().clone(), share);
        }
    }
}

/// The callers that wait for a share, in the order of their calls.
#[derive(Clone, Debug, Default)]
pub(super) struct Waiters {
    queue: VecDeque<Waiter>,
    /// The notes by waiter. A note outlasts a grant that could not be delivered.
    notes: BTreeMap<u64, Note>,
}

impl Waiters {
    pub(super) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    fn iter(&self) -> impl Iterator<Item = &Waiter> {
        self.queue.iter()
    }

    fn first(&self) -> Option<&Waiter> {
        self.queue.front()
    }

    fn set_note(&mut self, id: u64, note: Note) {
        if note.is_empty() {
            self.notes.remove(&id);
        } else {
            self.notes.insert(id, note);
        }
    }

    /// Makes a waiter with its note. It does not wait yet.
    fn make(&self, id: u64, share: Share, patience: Patience) -> Waiter {
        Waiter { id, share, patience, note: self.notes.get(&id).cloned().unwrap_or_default() }
    }

    fn push(&mut self, waiter: Waiter) {
        self.queue.push_back(waiter);
    }

    /// Inserts a waiter before those that called later.
    fn put_back(&mut self, waiter: Waiter) {
        let at = self.queue.partition_point(|other| other.id < waiter.id);
        self.queue.insert(at, waiter);
    }

    fn remove(&mut self, id: u64) {
        self.queue.retain(|waiter| waiter.id != id);
    }

    pub(super) fn grant_first(&mut self, entry: &StoredEntry, stamp: Stamp, out: &mut Outputs) {
        if let Some(Waiter { id: waiter, patience, .. }) = self.queue.pop_front() {
            let share = entry.share;
            let entry = entry.id;
            out.push(Output::Deliver(Delivery::Granted { waiter, entry, share, stamp, patience }));
        }
    }

    /// Answers the tries as contended, except those among the first `spared` waiters.
    fn contend_tries_after(&mut self, spared: usize, out: &mut Outputs) {
        let mut seen = 0;
        self.queue.retain(|waiter| {
            seen += 1;
            let is_contended = seen > spared && waiter.is_try();
            if is_contended {
                out.push(Output::Deliver(Delivery::Contended { waiter: waiter.id }));
            }
            !is_contended
        });
    }

    fn reject_all(&mut self, error: impl Fn() -> Error, out: &mut Outputs) {
        self.reject(|_| true, error, out);
    }

    /// Fails the tries with an error that the other waiters wait out.
    fn reject_tries(&mut self, error: &Error, out: &mut Outputs) {
        self.reject(Waiter::is_try, || error.duplicate(), out);
    }

    fn reject(&mut self, fails: impl Fn(&Waiter) -> bool, error: impl Fn() -> Error, out: &mut Outputs) {
        self.queue.retain(|waiter| {
            let is_rejected = fails(waiter);
            if is_rejected {
                out.push(Output::Deliver(Delivery::Rejected { waiter: waiter.id, error: error() }));
            }
            !is_rejected
        });
    }
}

#[derive(Clone, Debug)]
struct Waiter {
    id: u64,
    share: Share,
    patience: Patience,
    note: Note,
}

impl Waiter {
    fn is_try(&self) -> bool {
        self.patience == Patience::None
    }

    fn deadline(&self) -> Option<Instant> {
        match self.patience {
            Patience::Until(deadline) => Some(deadline),
            Patience::Forever | Patience::None => None,
        }
    }

    /// Whether `entry` has the value that this waiter would write.
    fn fits(&self, entry: &StoredEntry) -> bool {
        self.share == entry.share && self.note == entry.note
    }
}

/// The watches that run, each with its id.
#[derive(Clone, Debug, Default)]
struct Watches(Vec<(u8, WatchTarget)>);

impl Watches {
    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn target(&self, watch_id: u8) -> Option<&WatchTarget> {
        self.0.iter().find(|(other, _)| *other == watch_id).map(|(_, target)| target)
    }

    /// Stops and starts watches until exactly the `wanted` ones run.
    fn replace(&mut self, wanted: Vec<WatchTarget>, out: &mut Outputs) {
        for (watch_id, _) in self.0.extract_if(.., |(_, target)| !wanted.contains(target)) {
            out.push(Output::Unwatch { watch_id });
        }
        for target in wanted {
            if self.0.iter().any(|(_, other)| *other == target) {
                continue;
            }
            let Some(watch_id) = (0..=u8::MAX).find(|watch_id| self.target(*watch_id).is_none()) else {
                return;
            };
            self.0.push((watch_id, target.clone()));
            out.push(Output::Watch { watch_id, target });
        }
    }

    fn stop(&mut self, watch_id: u8, out: &mut Outputs) {
        self.0.retain(|(other, _)| *other != watch_id);
        out.push(Output::Unwatch { watch_id });
    }

    /// Forgets the watches of a session that has ended.
    fn clear(&mut self) {
        self.0.clear();
    }
}

pub(super) fn answer_release(caller: Option<u64>, out: &mut Outputs) {
    if let Some(caller) = caller {
        out.push(Output::Deliver(Delivery::Released { caller }));
    }
}

/// Whether `event` shows that `blocker` is gone or has another value, as after a downgrade.
fn has_changed(blocker: &Stamp, event: &WatchEvent) -> bool {
    let is_unchanged = |entry: &Entry| {
        entry.stamp().is_same_incarnation(blocker) && entry.stamp().modified() == blocker.modified()
    };
    match event {
        WatchEvent::Snapshot { .. } if planted(Bug::FirstSnapshotIgnored) => false,
        WatchEvent::Snapshot { entries, .. } => !entries.iter().any(is_unchanged),
        WatchEvent::Changed { changes, .. } => changes.iter().any(|change| match change {
            Change::Removed(stamp) | Change::Touched(stamp) => stamp.key() == blocker.key(),
            Change::Put(entry) => entry.key() == blocker.key() && !is_unchanged(entry),
        }),
        WatchEvent::Interrupted | WatchEvent::Discontinuity(_) => false,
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
