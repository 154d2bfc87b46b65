//! The newest state that a session has seen, and the reads and swaps that advance it.
//!
//! Only a linearizable read can prove that the store has lost data. A state from a watch may be stale,
//! so it counts only if it is newer than the replica.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use futures_util::StreamExt;
use tokio::sync::{Notify, futures::Notified};

use super::client::Client;
use super::contention::{Contention, Urgency};
use super::history::History;
use super::state::State;
use super::watch::Watchers;
use super::{CasSettings, Object, ObjectId, Update, Version, Watched, format, recipes};
use crate::backend::{EndReason, Retry, SessionContext};
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::runtime::{Backoff, Instant, within};
use crate::spi::Lineage;
use crate::sync::lock;

const READ: &str = "read the state of the namespace";

/// Above this size a read asks for the version first, which saves the transfer if it is known.
const SMALL_BYTES: usize = 16 * 1_024;

/// A watch that is silent for so long is replaced, since it may be dead.
const SILENCE_MAX: Duration = Duration::from_secs(30);

/// One version of the state.
#[derive(Debug)]
pub(super) struct Snapshot {
    pub(super) state: State,
    /// It is `None` if the object does not exist, which only an observer accepts.
    pub(super) version: Option<Version>,
    pub(super) bytes: usize,
    pub(super) seen_at: Instant,
}

impl Snapshot {
    pub(super) fn of(object: Option<Object>, seen_at: Instant) -> Result<Self, Error> {
        let state = object.as_ref().map_or_else(|| Ok(State::default()), format::decode)?;
        let bytes = object.as_ref().map_or(0, |object| object.content.len());
        Ok(Self { state, version: object.map(|object| object.version), bytes, seen_at })
    }
}

/// What the tasks of one session share.
#[derive(Debug)]
pub(super) struct Replica {
    pub(super) context: SessionContext,
    pub(super) client: Client,
    pub(super) settings: CasSettings,
    history: History,
    generation: u64,
    view: Mutex<View>,
    changed: Notify,
    reads_begun: AtomicU64,
    /// The number of the latest shared read that succeeded. It is locked during such a read.
    read_done: tokio::sync::Mutex<u64>,
    /// The size of this session's swaps that have lost a race. Its next win adds them to the debt.
    bytes_lost: Mutex<usize>,
    contention: Mutex<Contention>,
}

#[derive(Debug)]
pub(super) struct View {
    pub(super) latest: Arc<Snapshot>,
    pub(super) watchers: Watchers,
    /// When this session first saw its history. The hold counts from then.
    entered_at: Instant,
    /// The session or its history has ended in the store, so no write of it can be applied any more.
    is_over: bool,
}

impl Replica {
    pub(super) fn new(
        context: SessionContext,
        client: Client,
        settings: CasSettings,
        history: History,
        (first, generation): (Snapshot, u64),
    ) -> Self {
        let entered_at = first.seen_at;
        let watchers = Watchers::default();
        let mut contention = Contention::default();
        contention.saw(&first.state, &first.state, entered_at);
        let view = Mutex::new(View { latest: Arc::new(first), watchers, entered_at, is_over: false });
        Self {
            context,
            client,
            settings,
            history,
            generation,
            view,
            changed: Notify::default(),
            reads_begun: AtomicU64::default(),
            read_done: tokio::sync::Mutex::default(),
            bytes_lost: Mutex::default(),
            contention: Mutex::new(contention),
        }
    }

    pub(super) fn latest(&self) -> Arc<Snapshot> {
        Arc::clone(&lock(&self.view).latest)
    }

    pub(super) fn contention(&self) -> MutexGuard<'_, Contention> {
        let mut contention = lock(&self.contention);
        contention.set_latency(self.client.latency());
        contention
    }

    /// Completes at the next change after this call, even if it is first polled later.
    pub(super) fn changed(&self) -> Notified<'_> {
        self.changed.notified()
    }

    /// Whether the store can no longer apply a write of this session.
    pub(super) fn is_over(&self) -> bool {
        lock(&self.view).is_over
    }

    pub(super) fn lineage(&self) -> Lineage {
        self.lineage_of(&lock(&self.view))
    }

    fn lineage_of(&self, view: &View) -> Lineage {
        let lineage = Lineage::new(self.generation);
        let until = view.entered_at + view.latest.state.hold;
        let is_held = until > self.context.now() && !planted(Bug::NewHistoryGrantsAtOnce);
        if is_held { lineage.held_until(until) } else { lineage }
    }

    /// Runs `step` on the view, and wakes the consumers of watches after the lock is released.
    pub(super) fn with_view<T>(&self, step: impl FnOnce(&mut View, Lineage) -> T) -> T {
        let mut view = lock(&self.view);
        let lineage = self.lineage_of(&view);
        let result = step(&mut view, lineage);
        let wakers = view.watchers.take_wakers();
        drop(view);
        wakers.into_iter().for_each(std::task::Waker::wake);
        result
    }

    /// Ends the session in this process. The store may still list it.
    pub(super) fn begin_end(&self, reason: EndReason) {
        self.context.end().begin(reason);
        self.with_view(|view, _| view.watchers.end(None));
    }

    /// Brings the replica up to date with one linearizable read, or two if the state is large.
    pub(super) async fn refresh(&self) -> Result<Arc<Snapshot>, Error> {
        let before = self.latest();
        let is_known =
            before.bytes > SMALL_BYTES && self.client.version(&ObjectId::State).await? == before.version;
        if !is_known {
            let object = self.client.read(&ObjectId::State).await?;
            if object.as_ref().map(|object| &object.version) != before.version.as_ref() {
                let read = Snapshot::of(object, self.context.now())?;
                if !read.state.continues(&before.state) {
                    return Err(self.end_history(&before.state));
                }
                self.advance(read, Some(&before));
            }
        }
        self.with_view(|view, lineage| view.watchers.resume(view.latest.state.contents(lineage)));
        Ok(self.latest())
    }

    /// Like [`refresh`](Self::refresh), with retries. Concurrent callers share a read that began after
    /// their calls.
    pub(super) async fn fresh(&self, operation: &'static str) -> Result<Arc<Snapshot>, Error> {
        let too_early = self.reads_begun.load(Ordering::SeqCst);
        let mut retry = Retry::new(&self.context, operation);
        let mut failure = None;
        loop {
            let mut done = self.read_done.lock().await;
            if *done > too_early {
                return Ok(self.latest());
            }
            // Callers in a long queue must not each wait for a timeout of their own.
            if self.context.now() >= retry.deadline() {
                return Err(failure.unwrap_or_else(|| {
                    Error::new(ErrorKind::Unavailable, READ).because("no answer; can the server be reached?")
                }));
            }
            let number = self.reads_begun.fetch_add(1, Ordering::SeqCst) + 1;
            match self.refresh().await {
                Ok(_) => *done = number,
                Err(error) => {
                    drop(done);
                    failure = Some(error.duplicate());
                    retry.if_unavailable(error).await?;
                }
            }
        }
    }

    /// Sends `next` once as the successor of `base`. Returns whether the store has confirmed it.
    pub(super) async fn swap(&self, base: &Snapshot, next: &State) -> Result<bool, Error> {
        let Some(expected) = &base.version else { return Ok(false) };
        let lost = *lock(&self.bytes_lost);
        let runtime = &*self.client.runtime;
        let debt = self.settings.add_unpaced(next.debt, lost);
        let state = State { debt, written_ms: Some(format::wall_ms(runtime)), ..next.clone() };
        let content = format::encode(&state, expected);
        let bytes = content.len();
        let sent = runtime.now();
        let version = self.client.swap_state(expected, content, &recipes::leaders(&state)).await?;
        self.contention().raced(version.is_some(), sent, runtime.now(), runtime.random());
        let mut bytes_lost = lock(&self.bytes_lost);
        if version.is_none() {
            *bytes_lost = bytes_lost.saturating_add(bytes);
            return Ok(false);
        }
        *bytes_lost = bytes_lost.saturating_sub(lost);
        drop(bytes_lost);
        self.advance(Snapshot { state, version, bytes, seen_at: self.context.now() }, None);
        Ok(true)
    }

    /// Applies `edit` until it returns false on a fresh state, or its result is stored.
    ///
    /// The edit must be safe to repeat. It counts against the write budget, but does not wait for it.
    pub(super) async fn edit(
        &self,
        operation: &'static str,
        edit: impl Fn(&mut State) -> bool,
    ) -> Result<(), Error> {
        let deadline = self.context.give_up_at();
        let mut outdated = None;
        let mut is_fresh = false;
        loop {
            let changed = self.changed();
            let base = self.latest();
            let now = self.context.now();
            let mut next = base.state.clone();
            if !edit(&mut next) {
                if is_fresh {
                    return Ok(());
                }
                is_fresh = true;
                self.refresh().await?;
                continue;
            }
            let wait = self.contention().wait(self.context.id(), Urgency::Urgent, now);
            if !wait.is_zero() {
                within(&*self.client.runtime, wait, changed).await;
                continue;
            }
            // The watch has not shown the winner of the last race.
            if outdated.take().is_some_and(|version| version == base.version) {
                self.refresh().await?;
                continue;
            }
            next.revision += 1;
            next.debt = self.settings.debt_after_edit(&base, now);
            if self.swap(&base, &next).await? {
                return Ok(());
            }
            if self.context.now() >= deadline {
                return Err(contended(operation));
            }
            outdated = Some(base.version.clone());
        }
    }

    /// Adopts `next` if it is newer. `read_after` was the latest state when a linearizable read of `next`
    /// began. Then the same revision counts too: an edit of its metadata gives an object a new version.
    fn advance(&self, next: Snapshot, read_after: Option<&Arc<Snapshot>>) {
        self.history.saw(&next.state);
        let mut view = lock(&self.view);
        let old = Arc::clone(&view.latest);
        let is_newer = next.state.revision > old.state.revision && next.state.continues(&old.state)
            || planted(Bug::StaleStateAdopted);
        if view.is_over || !(is_newer || read_after.is_some_and(|before| Arc::ptr_eq(before, &old))) {
            return;
        }
        if next.state.history != old.state.history {
            view.entered_at = next.seen_at;
        }
        let is_member = |state: &State| state.sessions.contains_key(self.context.id());
        view.is_over = is_member(&old.state) && !is_member(&next.state);
        self.contention().saw(&old.state, &next.state, next.seen_at);
        view.latest = Arc::new(next);
        let lineage = self.lineage_of(&view);
        let View { latest, watchers, is_over, .. } = &mut *view;
        if *is_over {
            // The recipes must not see their own entries vanish, and take that for another node's work.
            watchers.end(None);
            self.context.end().set(EndReason::Lost);
        }
        watchers.report(latest.state.changes_since(&old.state), latest.state.contents(lineage));
        drop(view);
        self.with_view(|_, _| ());
        self.changed.notify_waiters();
    }

    fn end_history(&self, last: &State) -> Error {
        let next = Lineage::new(self.history.end(last, self.generation));
        self.with_view(|view, _| {
            view.is_over = true;
            view.watchers.end(Some(next));
        });
        self.context.end().set(EndReason::RolledBack);
        self.changed.notify_waiters();
        EndReason::RolledBack.error(READ)
    }

    /// Follows the state, for as long as it is polled.
    pub(super) async fn follow(&self) {
        // The read notices a deletion between two watches, and takes the place of a watch that fails.
        let check = || async {
            let is_reachable = self.refresh().await.is_ok();
            if !is_reachable {
                self.with_view(|view, _| view.watchers.interrupt());
            }
            is_reachable
        };
        // An observer sends no renewals, and steady updates would hide an overwritten state from it.
        let check_regularly = async {
            while self.context.ttl().is_none() {
                self.client.sleep(SILENCE_MAX).await;
                check().await;
            }
        };
        let watch = self.watch(Watched::State, SILENCE_MAX, check, |update| self.adopt(update));
        tokio::join!(biased; watch, check_regularly);
    }

    /// Adopts a state from the watch. Returns false if only a read can tell what has happened.
    fn adopt(&self, update: Update) -> bool {
        let Update::Written(object) = update else { return false };
        let latest = self.latest();
        if latest.version.as_ref() == Some(&object.version) {
            return true;
        }
        match Snapshot::of(Some(object), self.context.now()) {
            Ok(next) if next.state.history == latest.state.history => self.advance(next, None),
            _ => return false,
        }
        true
    }

    /// Passes the updates of `watched` to `handle`, and replaces a watch that ends or falls silent.
    ///
    /// `check` runs with each new watch, and when `handle` returns false. If it fails, the watch is
    /// replaced.
    pub(super) async fn watch<F: Future<Output = bool>>(
        &self,
        watched: Watched,
        silence: Duration,
        check: impl Fn() -> F + Sync,
        handle: impl Fn(Update) -> bool + Sync,
    ) {
        let runtime = &**self.context.runtime();
        let mut has_warned = false;
        let initial = Backoff::new(Duration::from_millis(20), Duration::from_secs(1));
        let mut backoff = initial;
        loop {
            let opened_at = runtime.now();
            let follow = async {
                let updates = self.client.watch(watched).await;
                let is_checked = check().await;
                let mut updates = updates?;
                while is_checked
                    && let Some(Some(update)) =
                        within(runtime, silence.min(SILENCE_MAX), updates.next()).await
                    && (handle(update?) || check().await)
                {}
                Ok::<_, Error>(())
            };
            if let Err(error) = follow.await
                && !error.is_transient()
                && !has_warned
            {
                has_warned = true;
                log::warn!(%error, "cannot watch the store; hand-overs are slow until that works");
            }
            if runtime.now() > opened_at + Duration::from_secs(5) {
                backoff = initial;
            }
            backoff.wait(runtime).await;
        }
    }
}

pub(super) fn contended(operation: &'static str) -> Error {
    Error::new(ErrorKind::Unavailable, operation).because(
        "retries timed out: other nodes kept changing the namespace; try again, or commit less often",
    )
}
