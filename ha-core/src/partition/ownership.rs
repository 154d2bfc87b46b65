//! What a member holds: the stream of its partitions, and each partition in it.

use std::fmt;
use std::ops::Deref;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use futures_core::{FusedStream, Stream};
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;

use super::check_count;
use super::fences::FencedOwner;
use super::owner::Request;
use super::record::Scheme;
use crate::engine::Engine;
use crate::error::{Error, ErrorKind};
use crate::group::Membership;
use crate::names::Name;
use crate::runtime::BoxFuture;
use crate::session::{Grant, LossReason, closed};
use crate::streak::{Rule, Streak};
use crate::sync::lock;
use crate::time::Instant;

/// The number of a caller that does not wait for its answer. Real numbers begin at 1.
const NO_CALLER: u64 = 0;

/// The partitions of this process, in the order in which they are assigned.
///
/// This is a stream of [`OwnedPartition`]s. Dropping it leaves the group: each partition is
/// revoked, and moves once the service has dropped it.
#[must_use = "dropping an ownership leaves the group"]
pub struct Ownership {
    engine: Arc<Engine<FencedOwner>>,
    scheme: Scheme,
    /// `None` once the process has left.
    membership: Option<Membership>,
    /// Takes this process out of the assignor election.
    stop: CancellationToken,
    /// The wait for the next partition. The mutex only makes the ownership `Sync`; it is never
    /// locked.
    waiting: Mutex<Option<BoxFuture<'static, Option<OwnedPartition>>>>,
    has_ended: bool,
}

impl Ownership {
    pub(super) fn new(
        engine: Arc<Engine<FencedOwner>>,
        scheme: Scheme,
        membership: Membership,
        stop: CancellationToken,
    ) -> Self {
        Self {
            engine,
            scheme,
            membership: Some(membership),
            stop,
            waiting: Mutex::default(),
            has_ended: false,
        }
    }

    /// Waits for the next partition that this process owns. Returns `None` once the coordinator is
    /// shut down.
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub async fn next(&mut self) -> Option<OwnedPartition> {
        std::future::poll_fn(|cx| Pin::new(&mut *self).poll_next(cx)).await
    }

    /// The partitions for which this process is a standby. It could get them at any time, so it may
    /// warm up for them. [`Layout::name_of`](super::Layout::name_of) gives their names.
    #[must_use]
    pub fn standbys(&self) -> Vec<u32> {
        // A fork must take no lock that a thread of its parent may have held.
        if self.engine.shared().is_forked() { Vec::new() } else { self.engine.callers.standby() }
    }

    /// The membership of this process in the group, through which you can update its profile. It is
    /// available until the process leaves.
    #[must_use]
    pub fn membership(&self) -> Option<&Membership> {
        self.membership.as_ref()
    }

    /// Announces that this process is about to restart: see
    /// [`Partitions::announce_restart`](super::Partitions::announce_restart).
    ///
    /// # Errors
    /// `InvalidInput` for a duration of zero; `Closed` after a shutdown. The call waits while there
    /// is no assignor.
    ///
    /// # Cancel safety
    /// The announcement stays in force when the future is dropped.
    pub async fn announce_restart(&self, within: Duration) -> Result<(), Error> {
        announce_restart(&self.engine, within).await
    }

    /// Raises the number of partitions, and declares that all members can run the new ones. They
    /// exist once the assignor has seen the request.
    ///
    /// # Errors
    /// `InvalidInput` for named partitions, and for a count of 0 or above
    /// [`Partitions::MAX_COUNT`](super::Partitions::MAX_COUNT).
    pub fn grow(&self, count: u32) -> Result<(), Error> {
        if self.scheme == Scheme::Named {
            return Err(Error::new(ErrorKind::InvalidInput, "grow partitions")
                .on(format_args!("{:?}", self.engine.name()))
                .because("they have no count; add names instead"));
        }
        check_count("grow partitions", self.engine.name(), count)?;
        self.engine.request(Request::Grow { count });
        Ok(())
    }

    /// Leaves the group. This revokes all partitions, and returns once the service has dropped each
    /// of them.
    ///
    /// # Errors
    /// `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Leaving continues in the background.
    pub async fn leave(mut self) -> Result<(), Error> {
        self.engine.shared().refuse_fork("leave partitions", self.engine.name().as_str())?;
        let (caller, done) = self.engine.callers.waiting.register();
        self.begin_leaving(caller);
        wait_for_answer(&self.engine, "leave partitions", done).await
    }

    fn begin_leaving(&mut self, caller: u64) {
        if self.engine.shared().is_forked() {
            return;
        }
        self.stop.cancel();
        let membership = self.membership.take();
        if membership.is_some() {
            // The owner has to get this before the membership ends, or it ends all grants at once.
            self.engine.request(Request::Leave { caller });
            self.engine.callers.withdraw_all();
        }
        drop(membership);
    }
}

impl Stream for Ownership {
    type Item = OwnedPartition;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<OwnedPartition>> {
        let engine = Arc::clone(&self.engine);
        let stored = self.waiting.get_mut().unwrap_or_else(PoisonError::into_inner);
        let waiting =
            stored.get_or_insert_with(|| Box::pin(async move { engine.callers.take(engine.shared()).await }));
        let taken = std::task::ready!(waiting.as_mut().poll(cx));
        *stored = None;
        self.has_ended = taken.is_none();
        Poll::Ready(taken)
    }
}

impl FusedStream for Ownership {
    fn is_terminated(&self) -> bool {
        self.has_ended
    }
}

impl Drop for Ownership {
    fn drop(&mut self) {
        self.begin_leaving(NO_CALLER);
    }
}

impl fmt::Debug for Ownership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Ownership").field("name", self.engine.name()).finish_non_exhaustive()
    }
}

/// Announces a restart, and waits until the assignor has stored that.
pub(super) async fn announce_restart(
    engine: &Arc<Engine<FencedOwner>>,
    within: Duration,
) -> Result<(), Error> {
    if within.is_zero() {
        return Err(Error::new(ErrorKind::InvalidInput, "announce restart")
            .on(format_args!("\"{}\"", engine.name()))
            .because("the duration is zero; pass the time that the restart may take"));
    }
    engine.shared().refuse_fork("announce restart", engine.name().as_str())?;
    let (caller, done) = engine.callers.waiting.register();
    engine.request(Request::Announce { caller, within });
    wait_for_answer(engine, "announce restart", done).await
}

/// Waits for the answer to a request, or for a shutdown. The owner answers only when the assignor
/// or the service has done its part, which may never happen.
async fn wait_for_answer(
    engine: &Engine<FencedOwner>,
    operation: &'static str,
    done: oneshot::Receiver<Result<(), Error>>,
) -> Result<(), Error> {
    let closed = || Err(closed(operation, engine.name().as_str()));
    tokio::select! {
        biased;
        answer = done => answer.unwrap_or_else(|_gone| closed()),
        () = engine.shared().until_closed() => closed(),
    }
}

/// A partition that this process owns. Derefs to [`Grant`].
///
/// When the partition is [revoked](Partition::revoked) or its grant is [lost](Grant::lost), end its
/// work and drop it. While the session lives, no other member gets the partition before that.
///
/// If you drop it earlier, the partition does not run. It gets no other owner, and this process
/// does not get it again before it has moved. To get it again, call [`restart`](Self::restart).
#[must_use = "dropping an owned partition says that its work has ended"]
pub struct OwnedPartition {
    engine: Arc<Engine<FencedOwner>>,
    partition: Partition,
    grant: Grant,
    /// The token as the record has it, without the token base.
    number: u64,
    /// Whether dropping it asks for a new grant.
    restarts: bool,
}

impl OwnedPartition {
    pub(super) fn new(
        engine: Arc<Engine<FencedOwner>>,
        partition: Partition,
        grant: Grant,
        number: u64,
    ) -> Self {
        Self { engine, partition, grant, number, restarts: false }
    }

    /// The number of the partition, counted from 0.
    #[must_use]
    pub fn id(&self) -> u32 {
        self.partition.id
    }

    /// A handle to the partition, for work that is spawned.
    #[must_use]
    pub fn partition(&self) -> Partition {
        self.partition.clone()
    }

    /// A clone of the grant, for work that is spawned.
    #[must_use]
    pub fn grant(&self) -> Grant {
        self.grant.clone()
    }

    /// Waits until the partition is revoked: see [`Partition::revoked`].
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub async fn revoked(&self) {
        self.partition.revoked().await;
    }

    /// Reports that the work of this partition has failed. Call [`restart`](Self::restart) after a pause.
    ///
    /// Work that fails three times in a row is a [problem](crate::inspect::Problem), which quotes the
    /// `reason`. A member on which all work does that gives its partitions to the others for a while.
    /// [`run_with`](super::Partitions::run_with) makes this call by itself.
    pub fn report_failure(&self, reason: &str) {
        self.report(reason, false);
    }

    /// Like [`report_failure`](Self::report_failure), for a failure after which this process leaves. A node
    /// whose processes keep leaving so is held back when it returns.
    pub fn report_fatal_failure(&self, reason: &str) {
        self.report(reason, true);
    }

    /// The pause before the [`restart`](Self::restart) of work that has ended by itself.
    #[doc(hidden)]
    #[must_use]
    pub fn next_pause(&self, rule: Rule) -> Duration {
        let runtime = self.engine.shared().runtime();
        let mut pauses = lock(&self.engine.callers.pauses);
        let streak = pauses.entry(self.partition.name.clone()).or_insert_with(|| Streak::new(rule));
        streak.on_run(self.held_for());
        streak.jittered_pause(runtime.now(), runtime.random())
    }

    fn report(&self, reason: &str, is_fatal: bool) {
        if self.engine.shared().is_forked() {
            return;
        }
        self.engine.request(Request::Failed {
            partition: self.partition.id,
            token: self.number,
            ran: self.held_for(),
            reason: reason.to_owned(),
            is_fatal,
        });
    }

    /// Ends the grant, and asks the assignor for a new one with a larger token. End the work first.
    ///
    /// The partition arrives in the [`Ownership`] again, unless it has to move anyway. A restart
    /// costs two writes, so pause before you restart work that keeps failing.
    pub fn restart(mut self) {
        self.restarts = true;
    }
}

impl Deref for OwnedPartition {
    type Target = Grant;

    fn deref(&self) -> &Grant {
        &self.grant
    }
}

impl Drop for OwnedPartition {
    fn drop(&mut self) {
        if self.engine.shared().is_forked() {
            return;
        }
        let partition = self.partition.id;
        let token = self.number;
        if !self.restarts {
            lock(&self.engine.callers.pauses).remove(&self.partition.name);
        }
        self.engine.callers.end(self.engine.shared(), partition, token, LossReason::Released);
        self.engine.request(if self.restarts {
            Request::Restart { partition, token }
        } else {
            Request::Stopped { partition, token }
        });
    }
}

impl fmt::Debug for OwnedPartition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OwnedPartition")
            .field("partition", &self.partition)
            .field("grant", &self.grant)
            .finish_non_exhaustive()
    }
}

/// The number and the name of a partition, and the signal that it is revoked.
#[derive(Clone)]
pub struct Partition {
    id: u32,
    name: Name,
    revoked: CancellationToken,
    wind_down_until: Arc<OnceLock<Instant>>,
    is_removed: Arc<AtomicBool>,
}

impl Partition {
    pub(super) fn new(id: u32, name: Option<Name>) -> Self {
        let name = name.unwrap_or_else(|| Name::internal(id.to_string()));
        Self {
            id,
            name,
            revoked: CancellationToken::new(),
            wind_down_until: Arc::default(),
            is_removed: Arc::default(),
        }
    }

    /// Makes a partition for a test that calls a handler directly. `name` is `None` in a numbered set.
    /// The handler also needs a grant, such as a `ha::testing::MockGrant`.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name.
    pub fn for_test(id: u32, name: Option<&str>) -> Result<Self, Error> {
        Ok(Self::new(id, name.map(|name| Name::parse_line("partition", name)).transpose()?))
    }

    /// Revokes a partition of [`for_test`](Self::for_test), and all its clones.
    pub fn revoke_for_test(&self) {
        self.revoked.cancel();
    }

    /// The number of the partition, counted from 0. The number of a removed name is used again, so
    /// store the [`name`](Self::name) instead.
    #[must_use]
    pub fn id(&self) -> u32 {
        self.id
    }

    /// The name of the partition. In a set without [names](super::Names), it is the number as text.
    #[must_use]
    pub fn name(&self) -> &str {
        self.name.as_str()
    }

    /// Waits until the partition is revoked. The grant is still valid then: finish the work under
    /// way, and release the partition. This does not return for a grant that is lost without a
    /// revocation.
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub async fn revoked(&self) {
        self.revoked.cancelled().await;
    }

    /// Whether the partition is revoked.
    #[must_use]
    pub fn is_revoked(&self) -> bool {
        self.revoked.is_cancelled()
    }

    /// Whether the partition is revoked because its name was removed from the list. If not, it moves.
    ///
    /// Ask after [`revoked`](Self::revoked), to decide between a last checkpoint and a clean-up. A name
    /// that is added again starts only after this work has ended. Work that has lost its grant, or
    /// did not run at the time, never learns of the removal.
    #[must_use]
    pub fn is_removed(&self) -> bool {
        self.is_removed.load(Ordering::Acquire)
    }

    pub(super) fn mark_removed(&self) {
        self.is_removed.store(true, Ordering::Release);
    }

    /// When the wind-down time ends; `None` until the partition is revoked.
    pub(super) fn wind_down_until(&self) -> Option<Instant> {
        self.wind_down_until.get().copied()
    }

    pub(super) fn revoke(&self, now: Instant, wind_down: Duration) {
        self.wind_down_until.get_or_init(|| now + wind_down);
        self.revoked.cancel();
    }
}

impl fmt::Display for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // A number keeps its formats, such as `{:03}`.
        if self.name() == self.id.to_string() { fmt::Display::fmt(&self.id, f) } else { f.pad(self.name()) }
    }
}

impl fmt::Debug for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Partition")
            .field("id", &self.id)
            .field("name", &self.name)
            .field("revoked", &self.is_revoked())
            .finish_non_exhaustive()
    }
}
