//! One session of one process on a backend.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;

use crate::error::Error;
use crate::names::Collection;
use crate::spi::{
    ClockReading, CollectionNames, CollectionPage, Lineage, Listing, MoveHooks, Outcome, Page, Risk,
    SessionId, StoreCondition, Txn, WatchStream, WatchTarget,
};

/// A successful renewal. The authority that expires sessions considered the session alive when it
/// answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Renewal {
    /// The generation of the store that gave the answer, and its hold.
    pub lineage: Lineage,
}

impl Renewal {
    /// A renewal, as a backend reports it.
    #[must_use]
    pub fn new(lineage: Lineage) -> Self {
        Self { lineage }
    }
}

/// A session on a store. A process owns entries through its session, and they vanish with it.
///
/// Any task may call any method at any time, also concurrently. The core polls the futures on the
/// runtime of the [request](super::SessionRequest), with one exception.
///
/// With [`commits_inline`](super::Capabilities::commits_inline), the first poll of a `commit` may
/// run on a thread of the service, even while that thread drops a guard. After its first wake, the
/// future runs on the runtime of the request. That first poll therefore must not:
/// * block or panic;
/// * start anything on the runtime of its thread, such as a tokio task, timer or connection,
///   because that runtime may be absent or may end first;
/// * wait for work that a runtime does only when idle, such as tokio's `yield_now`.
///
/// A thread that wakes such a future must not hold a lock that the future takes when it is dropped.
/// If the runtime of the request has ended, the wake drops the future on the spot.
#[async_trait]
pub trait Session: Send + Sync + fmt::Debug + 'static {
    /// The id of the session.
    ///
    /// # Guarantees
    /// No other session in this namespace has had this id, or will have it.
    ///
    /// # Errors
    /// None.
    ///
    /// # Cancel safety
    /// Does not wait.
    fn id(&self) -> &SessionId;

    /// The ttl that the authority grants; `None` for an observer. The authority is the part of the
    /// store that expires sessions.
    ///
    /// # Guarantees
    /// * At first it is at least the requested ttl. It never grows.
    /// * It can shrink when the backend connects to a server with lower limits. It then shrinks
    ///   before the backend answers a renewal that counts for the shorter ttl.
    /// * The promises of earlier answers stay true. If the server breaks such a promise, the
    ///   backend ends the session instead.
    ///
    /// # Errors
    /// None.
    ///
    /// # Cancel safety
    /// Does not wait.
    fn ttl(&self) -> Option<Duration>;

    /// Sends one proof of life to the authority that expires sessions.
    ///
    /// # Guarantees
    /// * `Ok` means that the authority itself counted this renewal. The session then lives for
    ///   `ttl × validity` from the instant of the call, with the
    ///   [validity](super::Capabilities::validity_per_mille) of the capabilities.
    /// * An answer from a cache, or from a server that may be cut off from the authority, is not a
    ///   renewal.
    /// * Several renewals may be under way at once.
    ///
    /// # Errors
    /// * `SessionLost`: the session is over for good.
    /// * `Unavailable`, `Denied`: the session was not renewed, or that is unknown. Try again.
    /// * `Unsupported` for an observer.
    ///
    /// # Cancel safety
    /// If the future is dropped, the session may or may not be renewed. Nothing else happens.
    async fn renew(&self) -> Result<Renewal, Error>;

    /// Commits a transaction atomically and exactly once.
    ///
    /// # Guarantees
    /// * Either all guards hold at one instant and all operations are applied at that instant, or
    ///   nothing is ever applied.
    /// * Nothing is applied unless this session is alive. That includes persistent writes.
    /// * A transaction is not applied if it was [asked in](Txn::asked_in) an earlier generation
    ///   than the current one, as far as the store itself can tell.
    /// * The backend resolves a lost reply itself. No copy of the request is applied twice, or
    ///   after this call has answered. [`CommitProtocol`](crate::backend::CommitProtocol) explains
    ///   how.
    /// * Read-backs show the state at or after the commit, including its own writes.
    /// * The revision of the commit is larger than every earlier revision of the namespace. It is
    ///   the `modified` of each entry that the commit writes, and the `created` of each entry that
    ///   it creates.
    ///
    /// # Errors
    /// * `Unavailable`, `Recovering`: nothing was applied, and nothing will be.
    /// * `SessionLost`: the transaction may or may not have been applied, and cannot be applied any
    ///   more. The effect is `Unknown` only if the outcome is unresolved and the transaction writes
    ///   something persistent.
    /// * `InvalidInput`, `TooLarge`: the transaction was rejected before it was sent.
    /// * `Denied`.
    /// * `Unsupported` for an observer.
    ///
    /// # Cancel safety
    /// If the future is dropped, the backend finishes the commit in the background, and deletes the
    /// session-owned entries that the commit created. Its other effects remain. The core never
    /// drops a commit whose effect matters.
    async fn commit(&self, txn: Txn) -> Result<Outcome, Error>;

    /// Counts the commits of this session whose reply was lost, and whose outcome the backend then
    /// found out. A commit whose outcome cannot be known does not count: its effect is `Unknown`.
    ///
    /// # Guarantees
    /// The count never decreases. It is only shown to operators, and nothing else depends on it. It
    /// is 0 on a backend that cannot lose a reply.
    ///
    /// # Errors
    /// None.
    ///
    /// # Cancel safety
    /// Does not wait.
    fn doubts(&self) -> u64 {
        0
    }

    /// Reads a page of a collection. A collection that was never written is empty.
    ///
    /// # Guarantees
    /// * The read is linearizable if the capabilities promise that, unless the page is
    ///   [relaxed](Page::relaxed).
    /// * The answer is never older than what this session has committed, or has seen in any of its
    ///   watches and listings.
    /// * It contains only entries of this collection, and none of collections with longer names.
    /// * One page shows the state at one instant. Several pages together need not.
    ///
    /// # Errors
    /// * `Unavailable` or `Denied`.
    /// * `SessionLost` or `Closed` once the session is over.
    ///
    /// # Cancel safety
    /// The call only reads, so dropping it has no effect.
    async fn list(&self, collection: &Collection, page: Page) -> Result<Listing, Error>;

    /// Lists collections: returns a page of the segments that follow a prefix in their names. The
    /// core calls it only if the [capabilities](super::Capabilities::lists_collections) allow that.
    ///
    /// # Guarantees
    /// * A page costs one request, and says where the next page begins.
    /// * A page may contain fewer names than requested, or none, in any order.
    /// * Each segment appears once, however many collections and entries are below it.
    /// * If a segment has entries below it during the whole listing, the pages together show it
    ///   exactly once.
    /// * A segment whose last entry has vanished may still appear for a while.
    /// * A page is as fresh as the answer of [`list`](Self::list).
    ///
    /// # Errors
    /// * `Unavailable` or `Denied`.
    /// * `SessionLost` or `Closed` once the session is over.
    /// * `Unsupported` if the capabilities do not allow the call.
    ///
    /// # Cancel safety
    /// The call only reads, so dropping it has no effect.
    async fn collections(&self, page: CollectionPage) -> Result<CollectionNames, Error> {
        Err(page.unsupported())
    }

    /// Reads the clock of the store. Rate limits use it to count the time in which no process ran.
    /// The core calls it only if the [capabilities](super::Capabilities::has_clock) allow that.
    ///
    /// # Guarantees
    /// * The clock showed the time at some instant during this call.
    /// * A clock may stand still or go back, but it does not run ahead. Between two readings with
    ///   the same id, it advances by no more than the time that has passed, plus a thousandth. A
    ///   backend that reads a wall clock documents that it relies on the operator for this.
    /// * All sessions of a namespace read the same clock. When another clock takes its place, as
    ///   after a failover, the id changes.
    ///
    /// # Errors
    /// * `Unavailable` or `Denied`.
    /// * `SessionLost` or `Closed` once the session is over.
    /// * `Unsupported` for an observer, or if the capabilities do not allow the call.
    ///
    /// # Cancel safety
    /// The call changes no entry, so dropping it has no effect.
    async fn clock(&self) -> Result<ClockReading, Error> {
        Err(ClockReading::unsupported())
    }

    /// Reports how full and how busy the namespace is. It is `None` on a store without limits that a
    /// service could reach.
    ///
    /// # Guarantees
    /// It is shown to operators, and a [move](crate::moving) stays below its limit. No guarantee of a
    /// recipe depends on it.
    ///
    /// # Errors
    /// As [`list`](Self::list).
    ///
    /// # Cancel safety
    /// The call only reads, so dropping it has no effect.
    async fn condition(&self) -> Result<Option<StoreCondition>, Error> {
        Ok(None)
    }

    /// Reports what the set-up of the store lacks for the guarantees of this backend.
    ///
    /// # Guarantees
    /// * The core asks with the first session of a process, and refuses grants or data as the
    ///   [kind](super::RiskKind) says. Operators see the same risks as problems.
    /// * An observer gets an answer also from a server that serves no session.
    ///
    /// # Errors
    /// As [`list`](Self::list).
    ///
    /// # Cancel safety
    /// The call changes no entry, so dropping it has no effect.
    async fn risks(&self) -> Result<Vec<Risk>, Error> {
        Ok(Vec::new())
    }

    /// Waits for what the store could not do while no session was open. A backend implements it if
    /// [expiry needs a session](super::Capabilities::expiry_needs_session).
    ///
    /// # Guarantees
    /// After `Ok` the hold is over, and the sessions that had not been renewed for their ttl at the
    /// call have ended. The backend may rely on wall clocks to tell which sessions to wait for, but
    /// not to end them.
    ///
    /// # Errors
    /// `SessionLost` or `Closed` once the session is over.
    ///
    /// # Cancel safety
    /// The call only waits, so dropping it has no effect.
    async fn catch_up(&self) -> Result<(), Error> {
        Ok(())
    }

    /// Returns the calls that only a [move](crate::moving) makes.
    ///
    /// # Guarantees
    /// The result is the same for all sessions of a backend. Without hooks, a move finds the nodes by
    /// their names, and waits a further ttl for those that have yet to register one.
    ///
    /// # Errors
    /// None.
    ///
    /// # Cancel safety
    /// Does not wait.
    fn move_hooks(&self) -> Option<Arc<dyn MoveHooks>> {
        None
    }

    /// Watches an entry or a collection until the stream is dropped or the session is over.
    ///
    /// # Guarantees
    /// * The first item is a `Snapshot`, possibly after `Interrupted`.
    /// * Every committed state is delivered, or is covered by a later state of the same entry or by
    ///   a later `Snapshot`.
    /// * A change of `created` is never hidden.
    /// * A snapshot or change is never older than the one before it. It is never older than what
    ///   this session had committed when it opened the watch.
    /// * A consumer that stops reading costs a bounded amount of memory.
    ///
    /// # Errors
    /// None. While the store is unreachable, the stream yields `Interrupted`, and it resumes by
    /// itself.
    ///
    /// # Cancel safety
    /// Dropping the stream ends the watch.
    fn watch(&self, target: WatchTarget) -> WatchStream;

    /// Ends the whole session of another node that is proven dead. The entries that it owned vanish
    /// atomically.
    ///
    /// # Guarantees
    /// `Ok` means that the other session is over, through this call or earlier. None of its delayed
    /// requests can be applied any more.
    ///
    /// # Errors
    /// * `Unsupported` if the capabilities do not allow the call.
    /// * `Unavailable`: the other session may or may not have been ended. Try again.
    /// * `SessionLost`: this session is over.
    ///
    /// # Cancel safety
    /// The other session may or may not be ended.
    async fn end(&self, other: &SessionId) -> Result<(), Error>;

    /// Closes this session. The entries that it owns vanish atomically.
    ///
    /// # Guarantees
    /// `Ok` means that the session is over, and that none of its pending requests will be applied.
    /// Closing it again also returns `Ok`.
    ///
    /// # Errors
    /// `Unavailable`: the store could not be reached. The session expires after its ttl.
    ///
    /// # Cancel safety
    /// If the future is dropped, the backend finishes closing in the background.
    async fn close(&self) -> Result<(), Error>;

    /// Closes the last session of a node. A backend implements it if it stores something for a node
    /// from one session to the next, and deletes that here.
    ///
    /// # Guarantees
    /// As [`close`](Self::close).
    ///
    /// # Errors
    /// As [`close`](Self::close).
    ///
    /// # Cancel safety
    /// As [`close`](Self::close).
    async fn close_last(&self) -> Result<(), Error> {
        self.close().await
    }
}
