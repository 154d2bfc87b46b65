//! The holder's side of a leadership, a lock, a partition or a claim.

use std::fmt;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::task::{Context, Wake, Waker};
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::lifetime::{Lifetime, LossReason, Standing, Unfinished};
use super::predecessor::Predecessor;
use super::shared::Shared;
use crate::defects::{self, Part};
use crate::error::{Error, ErrorKind};
use crate::fence::{Condition, Fence};
use crate::names::{Collection, Name};
use crate::runtime::{BoxFuture, Instant};
use crate::spi::{Guard, Revision, SessionId, Stamp, Txn};
use crate::sync::lock;
use crate::token::Token;

/// Something that this process holds: leadership, a lock, a partition, a job. It has a fencing
/// token, and notifies you when it is lost.
///
/// All guards deref to a `Grant`. Clone it for work that you spawn; a clone keeps nothing alive and
/// releases nothing.
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("node-1").connect().await?;
/// # async fn deploy(_: ha::Token) {}
/// let guard = node.mutex("deploy")?.acquire().await?;
///
/// let grant = guard.grant();
/// let work = tokio::spawn(async move {
///     tokio::select! {
///         reason = grant.lost() => println!("stops, because another node may deploy now: {reason:?}"),
///         () = deploy(grant.token()) => println!("is done"),
///     }
/// });
/// work.await.ok();
/// guard.release().await?;
/// # Ok(())
/// # }
/// ```
///
/// # Guarantees
/// * [`is_valid`](Self::is_valid) turns false, and [`lost`](Self::lost) and
///   [`cancellation`](Self::cancellation) fire, before the backend can grant the same thing to
///   another holder. This assumes that the clocks of this host and of the backend run at nearly the
///   same rate. This is true even if the I/O thread is stuck.
/// * Once lost it never becomes valid again.
/// * Its [`token`](Self::token) is larger than that of every earlier holder of the same thing.
///
/// # Not promised
/// A process that is paused between a check and an action can act after the loss. Let the resource
/// check the token, or guard a write in the same store with [`fence`](Self::fence).
#[derive(Clone)]
pub struct Grant(Arc<Inner>);

struct Inner {
    kind: &'static str,
    name: Name,
    token: Token,
    fence: Guards,
    /// Whether the grant has an entry of its own, which stays until its holder releases it.
    has_entry: bool,
    life: Arc<Lifetime>,
    since: Instant,
    /// Set before the grant of an election is handed out.
    predecessor: OnceLock<Box<Predecessor>>,
    #[cfg(feature = "defects")]
    part: OnceLock<Part>,
    end: Mutex<End>,
}

/// The one or two preconditions that hold in the store for as long as the grant does.
type Guards = (Guard, Option<Guard>);

/// The end of a grant whose session lives on. One lock covers both fields, so a task that begins to
/// wait either sees the end or is woken by it.
#[derive(Default)]
struct End {
    reason: Option<LossReason>,
    /// Cancelled at the end. It is made on first use, because most claims of a work-set never wait
    /// for it.
    watch: Option<CancellationToken>,
    unfinished: Option<Unfinished>,
    alarm: Option<Alarm>,
}

/// Ends a grant at an instant: see [`Grant::end_by`].
struct Alarm {
    at: Instant,
    /// A sleep on the watchdog, which has an [`AlarmWaker`].
    _sleep: BoxFuture<'static, ()>,
}

/// A waker instead of a task, because a task on another thread costs more than an item does.
struct AlarmWaker(Weak<Inner>);

impl Wake for AlarmWaker {
    fn wake(self: Arc<Self>) {
        let Some(grant) = self.0.upgrade().map(Grant) else { return };
        let at = lock(&grant.0.end).alarm.as_ref().map(|alarm| alarm.at);
        if at.is_some_and(|at| at <= grant.0.life.now()) {
            grant.end(LossReason::Overdue);
        }
    }
}

impl Grant {
    /// A grant that lasts as long as the incarnation of `stamp`. Its creation gives the token.
    pub(crate) fn new(kind: &'static str, name: Name, stamp: Stamp, life: Arc<Lifetime>) -> Self {
        Self::fenced(kind, name, stamp.created(), (Guard::Held(stamp), None), true, life)
    }

    /// The term of an election on two stores. `life` is a [span](super::span), and `fence` is the entry
    /// that is named after the term.
    pub(crate) fn of_term(name: Name, token: Token, fence: Stamp, life: Arc<Lifetime>) -> Self {
        Self::fenced(
            "election",
            name,
            Revision::new(token.as_u64()),
            (Guard::Unchanged(fence), None),
            true,
            life,
        )
    }

    /// A grant that lasts only as long as the entry of `stamp` is unchanged.
    pub(crate) fn of_state(kind: &'static str, name: Name, stamp: Stamp, life: Arc<Lifetime>) -> Self {
        Self::fenced(kind, name, stamp.created(), (Guard::Unchanged(stamp), None), true, life)
    }

    /// A grant without an entry of its own, which lasts as long as `fence` holds. `number` has to
    /// exceed that of every earlier grant of the same thing (R3).
    pub(crate) fn numbered(
        kind: &'static str,
        name: Name,
        number: u64,
        fence: Guards,
        life: Arc<Lifetime>,
    ) -> Self {
        Self::fenced(kind, name, Revision::new(number), fence, false, life)
    }

    /// A grant for a handler that a test calls. It lasts as long as the session, and the store
    /// knows nothing of it, so its fence always holds.
    pub(crate) fn for_test(kind: &'static str, name: Name, shared: &Shared) -> Result<Self, Error> {
        Self::for_test_with(kind, name, None, shared)
    }

    /// The same, with the token that the test has chosen.
    pub(crate) fn for_test_with(
        kind: &'static str,
        name: Name,
        token: Option<u64>,
        shared: &Shared,
    ) -> Result<Self, Error> {
        let life = shared.life().ok_or_else(|| {
            Error::new(ErrorKind::Unavailable, "make a grant for a test")
                .because("the node has no session; keep its `Coordinator` while the test runs")
        })?;
        let never_written = Collection::of("test", &[&name]).key(name.clone());
        let number = token.unwrap_or_else(|| life.numbers().fetch_add(1, Ordering::Relaxed));
        Ok(Self::numbered(
            kind,
            name,
            number,
            (Guard::Absent(never_written), None),
            Arc::clone(life.lasting()),
        ))
    }

    fn fenced(
        kind: &'static str,
        name: Name,
        created: Revision,
        fence: Guards,
        has_entry: bool,
        life: Arc<Lifetime>,
    ) -> Self {
        let token = Token::new(created.as_u64().saturating_add(life.token_base()));
        let since = life.now();
        let end = Mutex::default();
        Self(Arc::new(Inner {
            kind,
            name,
            token,
            fence,
            has_entry,
            life,
            since,
            predecessor: OnceLock::new(),
            #[cfg(feature = "defects")]
            part: OnceLock::new(),
            end,
        }))
    }

    /// The fencing token.
    #[must_use]
    pub fn token(&self) -> Token {
        self.0.token
    }

    /// What is held: the name of the lock, election, …
    #[must_use]
    pub fn name(&self) -> &str {
        self.0.name.as_str()
    }

    /// How the previous term ended, which shows whether its work may be half done. `None` unless this is
    /// the grant of an election.
    #[must_use]
    pub fn predecessor(&self) -> Option<&Predecessor> {
        self.0.predecessor.get().map(|predecessor| &**predecessor)
    }

    pub(crate) fn set_predecessor(&self, predecessor: &Predecessor) {
        self.0.predecessor.get_or_init(|| Box::new(predecessor.clone()));
    }

    /// Ends a grant of `ha::testing`.
    #[doc(hidden)]
    pub fn end_for_test(&self, reason: LossReason) {
        self.end(reason);
    }

    /// The session that holds the grant. The source of a [move](crate::moving) admits a child process
    /// that has it in `HA_PARENT_SESSION`.
    #[must_use]
    pub fn session(&self) -> &SessionId {
        self.0.life.session().id()
    }

    /// Whether the grant is valid right now, according to the local clock.
    #[must_use]
    pub fn is_valid(&self) -> bool {
        defects::overlaps(self.0.kind) || (self.reason().is_none() && self.0.life.is_valid())
    }

    /// How much longer it is valid without a further renewal; zero once lost.
    #[must_use]
    pub fn remaining(&self) -> Duration {
        if self.reason().is_some() { Duration::ZERO } else { self.0.life.remaining() }
    }

    /// When the grant expires without a further renewal; `None` once it is lost.
    ///
    /// On Linux the instant counts on `CLOCK_BOOTTIME`, so another process on the same host can use
    /// it as a deadline. Each renewal extends it, so call this again periodically.
    #[must_use]
    pub fn valid_until(&self) -> Option<Instant> {
        let until = self.0.life.valid_until();
        self.is_valid().then_some(until)
    }

    /// The earliest instant at which another holder can get the grant, without a further renewal;
    /// `None` if another holder may already have it.
    ///
    /// This is [`valid_until`](Self::valid_until), with one difference. A leadership, lock, slot or
    /// job that was lost to a hand-over, a request or a drain stays reserved while you keep its
    /// guard, and renewals still extend the instant, so work has time to finish cleanly. The result
    /// is meaningless once the guard is dropped.
    #[must_use]
    pub fn reserved_until(&self) -> Option<Instant> {
        let waits_for_holder = match self.reason() {
            None | Some(LossReason::Requested | LossReason::Drained) => true,
            // A partition is revoked first. Once it counts as handed over, another node may have
            // it.
            Some(LossReason::Transferred) => self.0.has_entry,
            Some(_) => false,
        };
        let until = self.0.life.valid_until();
        (waits_for_holder && self.0.life.is_valid()).then_some(until)
    }

    /// The current health of the grant.
    #[must_use]
    pub fn standing(&self) -> Standing {
        match self.loss() {
            Some(reason) => Standing::Lost(reason),
            None => self.0.life.standing(),
        }
    }

    /// Waits until a renewal is late, and returns how much longer the grant is valid; zero if it is
    /// lost. A later successful renewal makes it healthy again.
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub async fn suspect(&self) -> Duration {
        let ended = self.watch();
        tokio::select! {
            biased;
            () = ended.cancelled() => Duration::ZERO,
            remaining = self.0.life.suspected() => remaining,
        }
    }

    /// Waits until the grant is lost, and returns the reason.
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub async fn lost(&self) -> LossReason {
        self.watch().cancelled().await;
        self.loss().unwrap_or(LossReason::Expired)
    }

    /// A token that is cancelled when the grant is lost, for work that is spawned. Cancelling it
    /// affects no other task.
    #[must_use]
    pub fn cancellation(&self) -> CancellationToken {
        self.watch().child_token()
    }

    /// Adds the precondition that this grant is still held. The transaction then changes nothing
    /// once another holder was granted the same thing, even if this process still considers its
    /// grant valid.
    ///
    /// Commit it with [`store().commit(..)`](crate::store::Store::commit) of a coordinator of the
    /// same namespace and store. The precondition checks the entry behind the grant, which exists
    /// until the release or the end of the session. So the fence can hold for a moment after a
    /// local loss, but never once another holder has the grant.
    ///
    /// # Not promised
    /// The fence of a [partition](crate::partition::Partitions#not-promised) checks only its
    /// member. It still holds after that partition has moved to another member.
    pub fn fence(&self, txn: Txn) -> Txn {
        if self.0.life.span().is_some() {
            return self.to_fence().guard(txn);
        }
        let (guard, other) = self.0.fence.clone();
        other.into_iter().fold(txn.guard(guard), Txn::guard)
    }

    /// The same preconditions, in a form that can be passed to another process as text.
    #[must_use]
    pub fn to_fence(&self) -> Fence {
        match self.0.fence.clone() {
            (Guard::Unchanged(stamp), _) if self.0.life.span().is_some() => {
                Fence(vec![Condition::Term(stamp)])
            }
            (guard, other) => Fence([guard].into_iter().chain(other).map(Condition::Guard).collect()),
        }
    }

    /// A token that is cancelled when the grant or its session ends.
    fn watch(&self) -> CancellationToken {
        if self.0.life.is_forked() {
            let over = CancellationToken::new();
            over.cancel();
            return over;
        }
        let mut end = lock(&self.0.end);
        let watch = end.watch.get_or_insert_with(|| self.0.life.over().child_token()).clone();
        let is_over = end.reason.is_some();
        drop(end);
        if is_over {
            watch.cancel();
        }
        watch
    }

    /// Why it ended apart from its session, if it did.
    fn reason(&self) -> Option<LossReason> {
        if self.0.life.is_forked() { Some(LossReason::Forked) } else { lock(&self.0.end).reason }
    }

    /// The entry behind the grant.
    pub(crate) fn stamp(&self) -> Option<&Stamp> {
        match &self.0.fence.0 {
            Guard::Held(stamp) | Guard::Unchanged(stamp) => Some(stamp),
            Guard::Absent(_) | Guard::Present(_) => None,
        }
    }

    /// What kind of thing is held.
    pub(crate) fn kind(&self) -> &'static str {
        self.0.kind
    }

    /// Tells the simulator what the grant covers. Without this call, that is the whole.
    #[cfg_attr(not(feature = "defects"), expect(unused_variables, reason = "only the simulator asks"))]
    pub(crate) fn covering(self, part: impl FnOnce() -> Part) -> Self {
        #[cfg(feature = "defects")]
        if defects::is_simulated() {
            self.0.part.get_or_init(part);
        }
        self
    }

    /// What the grant covers, in a simulated run.
    #[cfg(feature = "defects")]
    #[doc(hidden)]
    #[must_use]
    pub fn part_for_test(&self) -> Part {
        self.0.part.get().cloned().unwrap_or_default()
    }

    /// Ends the grant locally, before anything is sent. The first reason stays, also that of the
    /// whole session.
    pub(crate) fn end(&self, reason: LossReason) {
        let reason = self.0.life.reason().unwrap_or(reason);
        let mut end = lock(&self.0.end);
        if end.reason.is_some() {
            return;
        }
        end.reason = Some(reason);
        let watch = end.watch.clone();
        let _unfinished = end.unfinished.take();
        let _alarm = end.alarm.take();
        // A woken task may use the grant, so unlock first.
        drop(end);
        if let Some(watch) = watch {
            watch.cancel();
        }
    }

    /// Has the watchdog end the grant as overdue at `at`, instead of any instant that was set before.
    ///
    /// The recipe ends it a moment earlier. This is for the case that the I/O thread is stuck.
    pub(crate) fn end_by(&self, at: Instant) {
        let life = &self.0.life;
        if life.is_forked() {
            return;
        }
        let Some(watchdog) = life.runtime().watchdog() else { return };
        let waker = Waker::from(Arc::new(AlarmWaker(Arc::downgrade(&self.0))));
        let mut sleep = watchdog.sleep_until(at);
        let is_due = sleep.as_mut().poll(&mut Context::from_waker(&waker)).is_ready();
        let _replaced = lock(&self.0.end).alarm.replace(Alarm { at, _sleep: sleep });
        // The sleep may have ended before the alarm was stored.
        if is_due || at <= life.now() {
            waker.wake();
        }
    }

    /// Keeps a shutdown in its first phase until the grant is [ended](Self::end) or dropped.
    pub(crate) fn let_finish(self) -> Self {
        self.let_finish_in(&self.0.life);
        self
    }

    /// The same for a shutdown of `session`, which now carries the grant.
    pub(crate) fn let_finish_in(&self, session: &Arc<Lifetime>) {
        let mut end = lock(&self.0.end);
        if end.reason.is_none() {
            end.unfinished = Some(session.unfinished());
        }
    }

    /// For how long it has been held.
    pub(crate) fn held_for(&self) -> Duration {
        self.0.life.now().saturating_since(self.0.since)
    }

    pub(crate) fn life(&self) -> &Arc<Lifetime> {
        &self.0.life
    }

    /// Why it was lost, if it was.
    pub(crate) fn loss(&self) -> Option<LossReason> {
        self.reason().or_else(|| self.0.life.reason())
    }

    /// A second grant of the same thing, which lasts through the first phase of a shutdown.
    /// The recipe has to end both.
    pub(crate) fn lasting(&self) -> Self {
        let Inner { kind, name, token, fence, has_entry, life, since, predecessor, .. } = &*self.0;
        let name = name.clone();
        let fence = fence.clone();
        let life = Arc::clone(life.lasting());
        Self(Arc::new(Inner {
            kind,
            name,
            token: *token,
            fence,
            has_entry: *has_entry,
            life,
            since: *since,
            predecessor: predecessor.clone(),
            #[cfg(feature = "defects")]
            part: self.0.part.clone(),
            end: Mutex::default(),
        }))
    }
}

impl fmt::Debug for Grant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Grant")
            .field("kind", &self.0.kind)
            .field("name", &self.0.name)
            .field("token", &self.0.token)
            .field("standing", &self.standing())
            .field("held_for", &self.held_for())
            .finish_non_exhaustive()
    }
}
