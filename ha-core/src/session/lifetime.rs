//! One session as its grants see it: valid until a local deadline, suspect, or over.

use std::collections::BTreeMap;
use std::fmt;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::sync::futures::Notified;
use tokio_util::sync::CancellationToken;

use super::bridge::Bridge;
use super::format::Format;
use super::span::Span;
use super::throttle::Throttle;
use crate::defects::{Bug, planted};
use crate::runtime::{ForkGuard, Instant, Runtime};
use crate::spi::Session;
use crate::sync::lock;

/// Why a grant, or a whole session, was lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum LossReason {
    /// The session could not be renewed before its local deadline.
    Expired,
    /// The backend said that the session is over.
    SessionLost,
    /// The entry behind the grant was deleted by hand while the session lived.
    Removed,
    /// The store lost the grant, in a failover or because a backup was restored.
    Forgotten,
    /// The holder released it, resigned, or dropped the guard.
    Released,
    /// It was handed over to another node.
    Transferred,
    /// A health check failed, or was not fed in time.
    Unhealthy,
    /// The coordinator shuts down.
    Shutdown,
    /// Its holder downgraded it to a read lock.
    Downgraded,
    /// It was not settled before its own deadline, and was given back.
    Overdue,
    /// This process is a fork of the holder, which keeps the grant.
    Forked,
    /// An operator [asked](crate::steer::Steering::let_go) for it. Others get it once the guard is
    /// dropped.
    Requested,
    /// An operator [drained](crate::steer::Steering::drain) the node. Others get it once the guard
    /// is dropped.
    Drained,
    /// Its item was [cancelled](crate::work_set::WorkSet::cancel).
    Cancelled,
}

impl fmt::Display for LossReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Expired => "the session could not be renewed in time",
            Self::SessionLost => "the backend ended the session",
            Self::Removed => "its entry was deleted",
            Self::Forgotten => "the store forgot it",
            Self::Released => "released",
            Self::Transferred => "handed over",
            Self::Unhealthy => "the service is not healthy",
            Self::Shutdown => "shutting down",
            Self::Downgraded => "held to read only",
            Self::Overdue => "not settled before its deadline",
            Self::Requested => "an operator asked to let go",
            Self::Drained => "an operator drained the node",
            Self::Cancelled => "its item was cancelled",
            Self::Forked => "this process is a fork of the holder",
        })
    }
}

/// How certain a session, and each of its grants, is right now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Standing {
    /// The latest renewal was answered in time.
    Healthy,
    /// A renewal failed or is late. The grants stay valid for `remaining`, unless a renewal
    /// succeeds before.
    Suspect {
        /// How much longer the grants are valid without a successful renewal.
        remaining: Duration,
    },
    /// Over, for this reason.
    Lost(LossReason),
}

/// One session, from the instant it was opened to its loss. Shared by all grants that it carries.
pub(crate) struct Lifetime {
    home: ForkGuard,
    session: Arc<dyn Session>,
    runtime: Arc<dyn Runtime>,
    epoch: u64,
    token_base: AtomicU64,
    /// The generation of the store in which the session was opened.
    generation: u64,
    /// Unique numbers for the names of the entries that this session creates.
    numbers: AtomicU64,
    valid_until: AtomicU64,
    /// Like `valid_until`, but it stays when it has passed. It is never later than the end of the session.
    proven_until: AtomicU64,
    renewed_at: AtomicU64,
    suspect: AtomicBool,
    standing_changed: Notify,
    over: CancellationToken,
    /// A twin that lasts through the first phase of a shutdown. It carries the runs of jobs, the
    /// claims of handlers, and the locks that they may need.
    lasting: Option<Arc<Self>>,
    /// How many [`Unfinished`] exist. Only the twin counts them.
    unfinished: AtomicUsize,
    finished: Notify,
    reason: OnceLock<LossReason>,
    works: Mutex<BTreeMap<u64, String>>,
    throttle: Throttle,
    /// Each replaces the deadline, in a lifetime that is no session's own.
    span: OnceLock<Span>,
    bridge: OnceLock<Bridge>,
}

impl Lifetime {
    pub(crate) fn new(
        session: Arc<dyn Session>,
        runtime: Arc<dyn Runtime>,
        epoch: u64,
        format: Format,
        valid_until: Instant,
    ) -> Arc<Self> {
        let life = |lasting| Self {
            home: ForkGuard::new(),
            session: Arc::clone(&session),
            runtime: Arc::clone(&runtime),
            epoch,
            token_base: AtomicU64::new(format.token_base),
            generation: format.lineage.generation(),
            numbers: AtomicU64::new(1),
            valid_until: AtomicU64::new(valid_until.nanos()),
            proven_until: AtomicU64::new(valid_until.nanos()),
            renewed_at: AtomicU64::new(0),
            suspect: AtomicBool::new(false),
            standing_changed: Notify::new(),
            over: CancellationToken::new(),
            lasting,
            unfinished: AtomicUsize::new(0),
            finished: Notify::new(),
            reason: OnceLock::new(),
            works: Mutex::default(),
            throttle: Throttle::new(),
            span: OnceLock::new(),
            bridge: OnceLock::new(),
        };
        Arc::new(life(Some(Arc::new(life(None)))))
    }

    /// A lifetime that lasts as long as `span`. It has the clock and the session id of `first`.
    pub(super) fn of_span(first: &Self, span: Span) -> Arc<Self> {
        let life = first.derived();
        life.span.get_or_init(|| span);
        life
    }

    /// A lifetime that lasts as long as `bridge`. It also has the base of tokens of `first`.
    pub(super) fn of_bridge(first: &Self, bridge: Bridge) -> Arc<Self> {
        let life = first.derived();
        life.raise_token_base(first.token_base());
        life.bridge.get_or_init(|| bridge);
        life
    }

    fn derived(&self) -> Arc<Self> {
        let session = Arc::clone(&self.session);
        let both = Self::new(session, Arc::clone(&self.runtime), self.epoch, Format::default(), self.now());
        // It ends in the shutdown of a session, so it needs no twin of its own.
        Arc::clone(both.lasting())
    }

    pub(super) fn bridge(&self) -> Option<&Bridge> {
        self.bridge.get()
    }

    pub(super) fn span(&self) -> Option<&Span> {
        self.span.get()
    }

    pub(crate) fn session(&self) -> &Arc<dyn Session> {
        &self.session
    }

    /// Bounds the requests of the recipes in this session.
    pub(crate) fn throttle(&self) -> &Throttle {
        &self.throttle
    }

    /// The present instant.
    pub(crate) fn now(&self) -> Instant {
        self.runtime.now()
    }

    pub(crate) fn runtime(&self) -> &Arc<dyn Runtime> {
        &self.runtime
    }

    /// Which session of the coordinator this is: 1, 2, …
    pub(crate) fn epoch(&self) -> u64 {
        self.epoch
    }

    /// The number that is added to a revision to make a token.
    pub(crate) fn token_base(&self) -> u64 {
        self.token_base.load(Ordering::Acquire)
    }

    /// Adopts a higher base. The session must not have had a grant yet.
    pub(crate) fn raise_token_base(&self, base: u64) {
        self.lasting.iter().for_each(|lasting| lasting.raise_token_base(base));
        self.token_base.fetch_max(base, Ordering::AcqRel);
    }

    /// The generation in which the session was opened. A later rollback may restore its entries.
    pub(crate) fn generation(&self) -> u64 {
        self.generation
    }

    /// When the latest renewal that counts was sent. Its answer rules out an unseen rollback before
    /// then.
    pub(crate) fn renewed_at(&self) -> Instant {
        Instant::from_nanos(self.renewed_at.load(Ordering::Acquire))
    }

    pub(crate) fn set_renewed_at(&self, sent: Instant) {
        self.renewed_at.fetch_max(sent.nanos(), Ordering::AcqRel);
    }

    pub(crate) fn numbers(&self) -> &AtomicU64 {
        &self.numbers
    }

    /// The token that all grants of this session derive their cancellation from.
    pub(crate) fn over(&self) -> &CancellationToken {
        &self.over
    }

    /// The twin that [`begin_shutdown`](Self::begin_shutdown) does not end. It carries grants and
    /// their work, and no requests.
    pub(crate) fn lasting(self: &Arc<Self>) -> &Arc<Self> {
        self.lasting.as_ref().unwrap_or(self)
    }

    /// Whether this process is a fork of the one that has the session.
    pub(crate) fn is_forked(&self) -> bool {
        self.home.is_forked()
    }

    pub(crate) fn reason(&self) -> Option<LossReason> {
        if self.is_forked() { Some(LossReason::Forked) } else { self.reason.get().copied() }
    }

    /// The deadline, or zero once it has been seen to have passed.
    pub(crate) fn valid_until(&self) -> Instant {
        if self.span().is_some() || self.bridge().is_some() {
            // The clock is read first, so the sum is never too late.
            return self.now() + self.remaining();
        }
        Instant::from_nanos(self.valid_until.load(Ordering::Acquire))
    }

    /// The store keeps the session at least until this instant, which may have passed.
    pub(super) fn proven_until(&self) -> Instant {
        Instant::from_nanos(self.proven_until.load(Ordering::Acquire))
    }

    /// Whether grants of this session may be acted on at this instant.
    pub(crate) fn is_valid(&self) -> bool {
        !self.remaining().is_zero()
    }

    /// How much longer grants are valid without a further renewal.
    pub(crate) fn remaining(&self) -> Duration {
        if self.is_forked() || self.over.is_cancelled() {
            return Duration::ZERO;
        }
        if planted(Bug::NoLocalDeadline) {
            return Duration::from_secs(3_600);
        }
        if let Some(span) = self.span() {
            return span.remaining();
        }
        if let Some(bridge) = self.bridge() {
            return bridge.remaining();
        }
        // Clear a deadline that has passed. An `extend` that read the clock earlier then fails its swap.
        let now = self.runtime.now().nanos();
        let clear = |until| (until <= now).then_some(0);
        match self.valid_until.fetch_update(Ordering::AcqRel, Ordering::Acquire, clear) {
            Ok(_passed) => Duration::ZERO,
            Err(until) => Duration::from_nanos(until - now),
        }
    }

    /// Moves the deadline to `until`, unless it has passed. A holder may have seen the loss in that
    /// instant, so it has to last (R1).
    pub(crate) fn extend(&self, until: Instant) -> bool {
        let is_twin_extended = self.lasting.as_ref().is_some_and(|lasting| lasting.extend(until));
        if self.reason() == Some(LossReason::Shutdown) {
            return is_twin_extended;
        }
        let extended = self.valid_until.fetch_update(Ordering::AcqRel, Ordering::Acquire, |current| {
            let alive = self.runtime.now().nanos() < current && !self.over.is_cancelled();
            alive.then(|| current.max(until.nanos()))
        });
        if extended.is_ok() {
            self.proven_until.fetch_max(until.nanos(), Ordering::AcqRel);
        }
        extended.is_ok()
    }

    /// Moves the deadline back to `until`, because the store has shortened the ttl.
    pub(crate) fn shorten(&self, until: Instant) {
        self.lasting.iter().for_each(|lasting| lasting.shorten(until));
        self.valid_until.fetch_min(until.nanos(), Ordering::AcqRel);
        self.proven_until.fetch_min(until.nanos(), Ordering::AcqRel);
        self.announce_standing();
    }

    /// Completes when the standing has changed, or the deadline has moved back.
    pub(super) fn standing_changed(&self) -> Notified<'_> {
        self.standing_changed.notified()
    }

    pub(super) fn announce_standing(&self) {
        self.standing_changed.notify_waiters();
    }

    /// Waits until the deadline has passed on the timers of `runtime`, or the session is over.
    pub(crate) async fn until_invalid(&self, runtime: &dyn Runtime) {
        loop {
            let mut changed = pin!(self.standing_changed.notified());
            changed.as_mut().enable();
            if !self.is_valid() {
                return;
            }
            tokio::select! {
                biased;
                () = changed => {}
                () = runtime.sleep_until(self.valid_until()) => {}
            }
        }
    }

    /// Records whether a renewal is late, and wakes the tasks in `suspected`. Returns whether it
    /// changed.
    pub(crate) fn set_suspect(&self, suspect: bool) -> bool {
        if let Some(lasting) = &self.lasting {
            lasting.set_suspect(suspect);
        }
        let changed = self.suspect.swap(suspect, Ordering::AcqRel) != suspect;
        if changed {
            self.standing_changed.notify_waiters();
        }
        changed
    }

    pub(crate) fn standing(&self) -> Standing {
        if let Some(reason) = self.reason() {
            return Standing::Lost(reason);
        }
        let remaining = self.remaining();
        if remaining.is_zero() {
            return Standing::Lost(LossReason::Expired);
        }
        if self.suspect.load(Ordering::Acquire) { Standing::Suspect { remaining } } else { Standing::Healthy }
    }

    /// Waits until a renewal is late, or the session is over.
    pub(crate) async fn suspected(&self) -> Duration {
        while !self.is_forked() {
            let changed = self.standing_changed.notified();
            tokio::pin!(changed);
            changed.as_mut().enable();
            match self.standing() {
                Standing::Healthy => changed.await,
                Standing::Suspect { remaining } => return remaining,
                Standing::Lost(_) => return Duration::ZERO,
            }
        }
        Duration::ZERO
    }

    /// Waits until the session is no longer suspect: it is renewed, or over.
    pub(crate) async fn until_certain(&self) {
        loop {
            let mut changed = pin!(self.standing_changed.notified());
            changed.as_mut().enable();
            if !matches!(self.standing(), Standing::Suspect { .. }) {
                return;
            }
            changed.await;
        }
    }

    /// Ends every grant of this session. The first reason stays.
    pub(crate) fn end(&self, reason: LossReason) {
        self.lasting.iter().for_each(|lasting| lasting.end(reason));
        // The session is closed in the store next.
        self.proven_until.fetch_min(self.now().nanos(), Ordering::AcqRel);
        self.end_own(reason);
    }

    /// Ends every grant but the lasting ones.
    pub(crate) fn begin_shutdown(&self) {
        self.end_own(LossReason::Shutdown);
    }

    fn end_own(&self, reason: LossReason) {
        if self.reason.set(reason).is_ok() {
            self.over.cancel();
            self.standing_changed.notify_waiters();
        }
    }

    /// Keeps a shutdown in its first phase until the result is dropped.
    pub(crate) fn unfinished(self: &Arc<Self>) -> Unfinished {
        let life = Arc::clone(self.lasting());
        life.unfinished.fetch_add(1, Ordering::SeqCst);
        Unfinished(life)
    }

    /// Whether no work is [unfinished](Self::unfinished).
    pub(crate) fn is_finished(self: &Arc<Self>) -> bool {
        self.lasting().unfinished.load(Ordering::SeqCst) == 0
    }

    /// Waits until the last [`Unfinished`] is dropped. Only one task may wait.
    pub(crate) async fn until_finished(self: &Arc<Self>) {
        while !self.is_finished() {
            self.lasting().finished.notified().await;
        }
    }

    /// Records that guarded work runs, so that an overrun is noticed.
    pub(crate) fn work_started(&self, what: String) -> u64 {
        let id = self.numbers.fetch_add(1, Ordering::Relaxed);
        lock(&self.works).insert(id, what);
        id
    }

    pub(crate) fn work_ended(&self, id: u64) {
        lock(&self.works).remove(&id);
    }

    /// Describes the guarded work that still runs.
    pub(crate) fn works(&self) -> Vec<String> {
        let lasting = self.lasting.as_ref().map(|lasting| lasting.works()).unwrap_or_default();
        lock(&self.works).values().cloned().chain(lasting).collect()
    }
}

impl Drop for Lifetime {
    /// Leaks the session in a fork. The backend's `Drop` could otherwise close the parent's
    /// session.
    fn drop(&mut self) {
        if self.is_forked() {
            std::mem::forget(Arc::clone(&self.session));
        }
    }
}

impl fmt::Debug for Lifetime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Lifetime")
            .field("session", self.session.id())
            .field("epoch", &self.epoch)
            .field("standing", &self.standing())
            .finish_non_exhaustive()
    }
}

/// Work that a shutdown lets finish: a claim, the run of a job, or a callback that is still due.
pub(crate) struct Unfinished(Arc<Lifetime>);

impl Drop for Unfinished {
    fn drop(&mut self) {
        if self.0.unfinished.fetch_sub(1, Ordering::SeqCst) == 1 && !self.0.is_forked() {
            self.0.finished.notify_one();
        }
    }
}

#[cfg(test)]
mod tests;
