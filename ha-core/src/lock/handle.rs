//! Connects the callers of a lock to its state machine. All kinds of locks share this code.
//!
//! A [`Handle`] sends the request of a caller, and waits at the [`Inbox`] for the answer. The
//! [`Driver`] turns each grant of the machine into a [`Held`], and puts that into the inbox. The
//! public handles and guards are thin wrappers around `Handle` and `Held`.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::future::{Future, poll_fn};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use tokio::task::coop;
use tracing::Instrument;

use super::record::{self, Kind, Share};
use super::state::{DOWNGRADE, Delivery, Request, State};
use super::waiters::Patience;
use crate::defects::{Bug, Part, planted};
use crate::engine::{Driver, Engine, Grants};
use crate::error::{Error, ErrorKind};
use crate::names::Name;
use crate::note::Note;
use crate::runtime::{wake, wake_others};
use crate::session::commands::Successor;
use crate::session::{Grant, Lifetime, LossReason, Shared, admit, closed};
use crate::spi::Stamp;
use crate::stored;
use crate::sync::lock;
use crate::time::Instant;
use crate::visible::Visible;

/// One lock in this process. Cheap to clone.
#[derive(Clone)]
pub(super) struct Handle {
    engine: Arc<Engine<State>>,
    pub(super) note: Note,
}

impl Handle {
    pub(super) fn new(shared: &Arc<Shared>, name: Name, kind: Kind) -> Self {
        // Each kind has its own engine for a name. The entries in the queue reveal a mismatch.
        let id: Cow<'static, str> = match kind {
            Kind::Mutex => "mutex".into(),
            Kind::RwLock => "read-write lock".into(),
            Kind::Semaphore { permits } => format!("semaphore of {permits}").into(),
        };
        let engine = Engine::of(shared, stored::Kind::Lock, id, &name, || {
            let state = State::new(&name, kind, shared.identity().node.clone(), shared.capabilities());
            (state, LockCallers { kind, inbox: Inbox::default(), grants: Grants::default() })
        });
        Self { engine, note: Note::default() }
    }

    pub(super) fn name(&self) -> &str {
        self.engine.name().as_str()
    }

    pub(super) async fn acquire(&self, share: Share) -> Result<Held, Error> {
        self.acquire_by(share, None).await
    }

    pub(super) async fn acquire_timeout(&self, share: Share, timeout: Duration) -> Result<Held, Error> {
        self.acquire_by(share, Some(self.engine.shared().runtime().now() + timeout)).await
    }

    /// Waits at most until `deadline`, if there is one.
    pub(super) async fn acquire_by(&self, share: Share, deadline: Option<Instant>) -> Result<Held, Error> {
        let patience = deadline.map_or(Patience::Forever, Patience::Until);
        // The machine answers only a try with `None`.
        self.wait(share, patience).await?.ok_or_else(|| closed(self.operation(), self.name()))
    }

    pub(super) async fn try_acquire(&self, share: Share) -> Answer {
        self.wait(share, Patience::None).await
    }

    fn operation(&self) -> &'static str {
        self.engine.callers.kind.acquire()
    }

    /// Wraps [`wait_for_grant`](Self::wait_for_grant) in a span, and measures the wait.
    async fn wait(&self, share: Share, patience: Patience) -> Answer {
        let shared = self.engine.shared();
        admit(shared, self.operation(), self.name()).await?;
        let span = tracing::debug_span!(
            "acquire",
            lock = %Visible(self.name()),
            node = %Visible(&shared.identity().node),
            ?share
        );
        let since = shared.runtime().now();
        let answer = self.wait_for_grant(share, patience).instrument(span).await;
        if let Ok(Some(held)) = &answer {
            shared.meters().waited(held.grant.kind(), shared.runtime().now().saturating_since(since));
        }
        answer
    }

    /// Waits for a grant that is still valid when the caller gets it. If the process was frozen
    /// after the machine decided, the caller keeps waiting.
    async fn wait_for_grant(&self, share: Share, patience: Patience) -> Answer {
        let LockCallers { inbox, grants, .. } = &self.engine.callers;
        let waiter = inbox.register(Some(patience));
        let _note = (!self.note.is_empty()).then(|| NoteGuard::new(self, waiter));
        let cancel = CancelOnDrop::new(&self.engine, waiter, Request::Cancel { waiter });
        let is_held_locally = share.is_whole() && !grants.is_empty();
        self.engine.request(Request::Acquire { waiter, share, patience });
        loop {
            let answer = inbox.take(waiter);
            let answer = if is_held_locally && patience != Patience::None {
                // This span helps an operator to find a task that waits for itself.
                let lock = Visible(self.name());
                let span = tracing::warn_span!("waiting for a lock that this process holds", %lock);
                answer.instrument(span).await
            } else {
                answer.await
            };
            match answer {
                Some(Ok(Some(held))) if !may_hand_out(held.grant.is_valid()) => {
                    inbox.open(waiter, Some(patience));
                    held.give_back(waiter, patience);
                }
                answer => {
                    cancel.disarm();
                    return answer.unwrap_or_else(|| Err(closed(self.operation(), self.name())));
                }
            }
        }
    }
}

/// A caller gets only a grant that is valid (R1).
fn may_hand_out(is_valid: bool) -> bool {
    if planted(Bug::ExpiredGrantHandedOut) {
        return true;
    }
    is_valid
}

/// Keeps the note of a waiter in the machine for as long as its call lasts.
struct NoteGuard<'a> {
    engine: &'a Arc<Engine<State>>,
    waiter: u64,
}

impl<'a> NoteGuard<'a> {
    fn new(handle: &'a Handle, waiter: u64) -> Self {
        handle.engine.request(Request::Note { waiter, note: handle.note.clone() });
        Self { engine: &handle.engine, waiter }
    }
}

impl Drop for NoteGuard<'_> {
    fn drop(&mut self) {
        self.engine.request(Request::Note { waiter: self.waiter, note: Note::default() });
    }
}

/// Sends a request if the future of `caller` is dropped before its answer (R5).
struct CancelOnDrop<'a> {
    engine: &'a Arc<Engine<State>>,
    caller: u64,
    /// `None` once the answer has arrived.
    request: Option<Request>,
}

impl<'a> CancelOnDrop<'a> {
    fn new(engine: &'a Arc<Engine<State>>, caller: u64, request: Request) -> Self {
        Self { engine, caller, request: Some(request) }
    }

    fn disarm(mut self) {
        self.request = None;
    }
}

impl Drop for CancelOnDrop<'_> {
    fn drop(&mut self) {
        if let Some(request) = self.request.take()
            && !self.engine.shared().is_forked()
        {
            self.engine.callers.inbox.close(self.caller);
            self.engine.request(request);
        }
    }
}

// A held entry ------------------------------------------------------------------------------------

/// A granted queue entry. Dropping this releases it in the background.
pub(super) struct Held {
    engine: Arc<Engine<State>>,
    entry: u64,
    share: Share,
    grant: Grant,
    /// Whether the machine has the entry back, so that `drop` has nothing to do.
    is_returned: bool,
}

impl Held {
    fn new(
        engine: &Arc<Engine<State>>,
        life: &Arc<Lifetime>,
        entry: u64,
        share: Share,
        stamp: Stamp,
    ) -> Self {
        let noun = engine.callers.kind.noun(share);
        let name = engine.name().clone();
        let grant = if share.is_whole() {
            // A downgrade and a release notice keep the entry, so the fence has to name its state.
            Grant::of_state(noun, name, stamp, Arc::clone(life))
        } else {
            Grant::new(noun, name, stamp, Arc::clone(life))
        };
        let grant = grant.covering(|| match share {
            Share::Read => Part::Read,
            Share::Permits(weight) => {
                Part::Permits { weight, of: engine.callers.kind.permits().unwrap_or(0) }
            }
            Share::Whole | Share::Nothing => Part::Whole,
        });
        engine.callers.grants.insert(engine.shared(), entry, &grant);
        Self { engine: Arc::clone(engine), entry, share, grant, is_returned: false }
    }

    pub(super) fn grant(&self) -> &Grant {
        &self.grant
    }

    /// The number of permits, if this is of a semaphore.
    pub(super) fn weight(&self) -> u32 {
        if let Share::Permits(weight) = self.share { weight } else { 0 }
    }

    pub(super) fn ender(&self) -> GrantEnder {
        GrantEnder { engine: Arc::clone(&self.engine), entry: self.entry }
    }

    /// Begins the release at once. The future returns when other callers can have the share.
    pub(super) fn release(mut self) -> impl Future<Output = ()> {
        let release = (!self.engine.shared().is_forked()).then(|| {
            let caller = self.engine.callers.inbox.register(None);
            self.send_release(Some(caller));
            PendingRelease { engine: Arc::clone(&self.engine), caller }
        });
        async move {
            if let Some(release) = release {
                // If no answer can come, the session has ended, and the entry with it.
                drop(release.engine.callers.inbox.take(release.caller).await);
            }
        }
    }

    /// Ends the exclusive grant, and waits for a grant to read through the same entry.
    pub(super) async fn downgrade(mut self) -> Result<Self, Error> {
        self.engine.shared().refuse_fork(DOWNGRADE, self.engine.name().as_str())?;
        if self.grant.loss() == Some(LossReason::Requested) {
            return Err(Error::new(ErrorKind::SessionLost, DOWNGRADE)
                .on(format_args!("{:?}", self.grant.name()))
                .because("an operator asked to let go; nothing is held, acquire it again"));
        }
        self.end(LossReason::Downgraded);
        let engine = &self.engine;
        let entry = self.entry;
        let caller = engine.callers.inbox.register(None);
        let cancel = CancelOnDrop::new(engine, caller, Request::Release { entry, caller: None });
        engine.request(Request::Downgrade { entry, caller });
        let answer = engine.callers.inbox.take(caller).await;
        cancel.disarm();
        answer.unwrap_or(Ok(None))?.ok_or_else(|| closed(DOWNGRADE, engine.name().as_str()))
    }

    /// Returns a grant that ended before `waiter` took it. The waiter keeps waiting, and after a
    /// loss of the session it keeps its turn among the callers of this process.
    fn give_back(mut self, waiter: u64, patience: Patience) {
        self.end(LossReason::Released);
        let entry = self.entry;
        let share = self.share;
        if self.grant.loss() == Some(LossReason::Requested) {
            // The session is still valid, so the waiter must not wait for the next one.
            self.engine.request(Request::Release { entry, caller: None });
            self.engine.request(Request::Acquire { waiter, share, patience });
        } else {
            self.engine.request(Request::Undelivered { entry, waiter, share, patience });
        }
    }

    fn send_release(&mut self, caller: Option<u64>) {
        self.end(LossReason::Released);
        self.engine.request(Request::Release { entry: self.entry, caller });
    }

    /// Ends the grant (R4). A request that hands the entry back to the machine has to follow.
    fn end(&mut self, reason: LossReason) {
        self.is_returned = true;
        end_grant(&self.engine, self.entry, reason);
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        if planted(Bug::DropKeepsLock) {
            return;
        }
        if !self.is_returned && !self.engine.shared().is_forked() {
            self.send_release(None);
        }
    }
}

/// Ends a grant from another task. The entry stays until its [`Held`] releases it.
pub(super) struct GrantEnder {
    engine: Arc<Engine<State>>,
    entry: u64,
}

impl GrantEnder {
    pub(super) fn end(&self, reason: LossReason) {
        end_grant(&self.engine, self.entry, reason);
    }
}

fn end_grant(engine: &Engine<State>, entry: u64, reason: LossReason) {
    if !engine.shared().is_forked() {
        engine.callers.grants.end(engine.shared(), entry, reason);
    }
}

/// A caller that waits for its release. The release continues if this is dropped.
struct PendingRelease {
    engine: Arc<Engine<State>>,
    caller: u64,
}

impl Drop for PendingRelease {
    fn drop(&mut self) {
        if !self.engine.shared().is_forked() {
            self.engine.callers.inbox.close(self.caller);
        }
    }
}

// Deliveries of the machine -----------------------------------------------------------------------

/// The callers of one lock.
pub(super) struct LockCallers {
    kind: Kind,
    inbox: Inbox,
    /// The grants, by the numbers of their entries.
    grants: Grants,
}

impl Driver for State {
    type Callers = LockCallers;

    fn deliver(engine: &Arc<Engine<Self>>, delivery: Delivery, life: Option<&Arc<Lifetime>>) {
        let LockCallers { kind, inbox, grants } = &engine.callers;
        let shared = engine.shared();
        // Work that a shutdown lets finish may hold a lock.
        let life = life.map(Lifetime::lasting);
        match delivery {
            Delivery::Granted { waiter, entry, share, stamp, patience } => {
                match life.filter(|life| may_hand_out(life.is_valid())) {
                    Some(life) => {
                        inbox.answer(waiter, Ok(Some(Held::new(engine, life, entry, share, stamp))))
                    }
                    None => engine.request(Request::Undelivered { entry, waiter, share, patience }),
                }
            }
            Delivery::Downgraded { caller, entry, stamp } => match life.filter(|life| life.is_valid()) {
                Some(life) => {
                    inbox.answer(caller, Ok(Some(Held::new(engine, life, entry, Share::Read, stamp))))
                }
                None => {
                    engine.request(Request::Release { entry, caller: None });
                    let error = Error::new(ErrorKind::SessionLost, DOWNGRADE)
                        .on(format_args!("{:?}", engine.name().as_str()))
                        .because("the session ran out meanwhile; nothing is held, acquire it again");
                    inbox.answer(caller, Err(error));
                }
            },
            Delivery::Contended { waiter } => inbox.answer(waiter, Ok(None)),
            Delivery::TimedOut { waiter, obstacle } => {
                let error = Error::new(ErrorKind::Timeout, kind.acquire()).on(record::queue(engine.name()));
                inbox.answer(waiter, Err(error.because(obstacle.beside(life.map(|life| life.standing())))));
            }
            Delivery::Rejected { waiter, error } => inbox.answer(waiter, Err(error)),
            Delivery::Released { caller } => inbox.answer(caller, Ok(None)),
            Delivery::SessionEnded { entry } => {
                if let Some(Untaken { waiter, patience, held }) = inbox.take_back(entry) {
                    held.give_back(waiter, patience);
                }
            }
            Delivery::Removed { entry } => grants.end(shared, entry, LossReason::Removed),
            Delivery::Forgotten { entry } => grants.end(shared, entry, LossReason::Forgotten),
        }
    }

    fn grants(callers: &LockCallers) -> Vec<(u64, Grant)> {
        callers.grants.all()
    }

    fn give_up(engine: &Arc<Engine<Self>>, entry: u64, _: Option<Successor>) {
        engine.callers.grants.end(engine.shared(), entry, LossReason::Requested);
        if planted(Bug::WishReleasesAtOnce) {
            engine.request(Request::Release { entry, caller: None });
        }
    }
}

// The inbox ---------------------------------------------------------------------------------------

/// A grant, or `None` for a try that is blocked and for a finished release.
type Answer = Result<Option<Held>, Error>;

/// Keeps each answer until its caller takes it.
///
/// The channels of [`Callers`](crate::engine::Callers) cannot take an answer back, and this can. If
/// the session ends before a waiter has taken its grant, the waiter keeps its turn among the
/// callers of its process.
///
/// A dropped answer may release a lock, which sends a request. So no answer is dropped while the
/// mailboxes are locked.
#[derive(Default)]
struct Inbox {
    last_caller: AtomicU64,
    mailboxes: Mutex<BTreeMap<u64, Mailbox>>,
}

/// The part of the inbox that belongs to one caller.
struct Mailbox {
    /// `None` unless the caller waits to acquire the lock.
    patience: Option<Patience>,
    /// Whether the caller has yielded its thread to tasks that it woke.
    has_yielded: bool,
    content: Content,
}

enum Content {
    Empty(Option<Waker>),
    Answer(Answer),
}

/// A grant that its waiter has not taken.
struct Untaken {
    waiter: u64,
    patience: Patience,
    held: Held,
}

impl Inbox {
    /// Opens the mailbox of a new caller, and returns its number. Numbers grow.
    fn register(&self, patience: Option<Patience>) -> u64 {
        let caller = self.last_caller.fetch_add(1, Ordering::Relaxed) + 1;
        self.open(caller, patience);
        caller
    }

    fn open(&self, caller: u64, patience: Option<Patience>) {
        lock(&self.mailboxes)
            .insert(caller, Mailbox { patience, has_yielded: false, content: Content::Empty(None) });
    }

    /// Removes the mailbox of a caller that has stopped waiting. A grant in it releases itself.
    fn close(&self, caller: u64) {
        let mailbox = lock(&self.mailboxes).remove(&caller);
        drop(mailbox);
    }

    /// Answers `caller`. If it has stopped waiting, a grant in the answer releases itself.
    fn answer(&self, caller: u64, answer: Answer) {
        drop(self.put(caller, answer));
    }

    /// Stores `answer` and wakes `caller`. Returns the answer if the caller has no mailbox.
    #[must_use = "dropping it may release a lock"]
    fn put(&self, caller: u64, answer: Answer) -> Option<Answer> {
        let mut mailboxes = lock(&self.mailboxes);
        let Some(mailbox) = mailboxes.get_mut(&caller) else { return Some(answer) };
        let before = std::mem::replace(&mut mailbox.content, Content::Answer(answer));
        drop(mailboxes);
        if let Content::Empty(Some(waker)) = before {
            wake(waker);
        }
        None
    }

    /// Waits for the answer to `caller`, and closes its mailbox. Returns `None` if it has no
    /// mailbox.
    async fn take(&self, caller: u64) -> Option<Answer> {
        poll_fn(|cx| self.poll_take(caller, cx)).await
    }

    fn poll_take(&self, caller: u64, cx: &mut Context<'_>) -> Poll<Option<Answer>> {
        // Without tokio's budget, a loop over an uncontended lock would never yield its thread.
        let budget = ready!(coop::poll_proceed(cx));
        // A task that wakes others has to yield, or it may delay them. So it does that only once.
        let has_yielded = lock(&self.mailboxes).get(&caller).is_none_or(|mailbox| mailbox.has_yielded);
        let has_woken = !has_yielded && wake_others();
        let mut mailboxes = lock(&self.mailboxes);
        let Some(mailbox) = mailboxes.get_mut(&caller) else { return Poll::Ready(None) };
        if let Content::Empty(waker) = &mut mailbox.content {
            *waker = Some(cx.waker().clone());
            return Poll::Pending;
        }
        if has_woken {
            mailbox.has_yielded = true;
            drop(mailboxes);
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        budget.made_progress();
        match mailboxes.remove(&caller).map(|mailbox| mailbox.content) {
            Some(Content::Answer(answer)) => Poll::Ready(Some(answer)),
            _ => Poll::Ready(None),
        }
    }

    /// Takes the grant of `entry` back, if its waiter has not taken it yet. The mailbox stays open.
    fn take_back(&self, entry: u64) -> Option<Untaken> {
        let mut mailboxes = lock(&self.mailboxes);
        let (&waiter, mailbox) = mailboxes.iter_mut().find(|(_, mailbox)| match &mailbox.content {
            Content::Answer(Ok(Some(held))) => held.entry == entry && mailbox.patience.is_some(),
            _ => false,
        })?;
        let patience = mailbox.patience?;
        // The answer has woken the waiter. Its next poll finds the mailbox empty, and leaves a
        // waker.
        let Content::Answer(Ok(Some(held))) = std::mem::replace(&mut mailbox.content, Content::Empty(None))
        else {
            return None;
        };
        Some(Untaken { waiter, patience, held })
    }
}

#[cfg(test)]
#[expect(clippy::disallowed_methods, reason = "these are tasks of a service")]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::sync::mpsc::{self, RecvTimeoutError};
    use std::time::Duration;

    use super::{Content, Inbox};
    use crate::runtime::{IoThread, Runtime};

    async fn take(inbox: &Inbox, caller: u64) {
        assert!(matches!(inbox.take(caller).await, Some(Ok(None))));
    }

    #[tokio::test]
    async fn a_caller_that_always_finds_an_answer_lets_other_tasks_run() {
        let inbox = Inbox::default();
        let has_run = Arc::new(AtomicBool::new(false));
        let other = Arc::clone(&has_run);
        tokio::spawn(async move { other.store(true, Ordering::Release) });
        for caller in 0..10_000 {
            inbox.open(caller, None);
            assert!(inbox.put(caller, Ok(None)).is_none());
            take(&inbox, caller).await;
        }
        assert!(has_run.load(Ordering::Acquire));
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_caller_that_works_after_its_answer_delays_no_other_caller() {
        let thread = IoThread::start().unwrap();
        let inbox = Arc::new(Inbox::default());
        for round in 0..200 {
            let first = 2 * round;
            let second = 2 * round + 1;
            let (done, is_done) = mpsc::channel();
            let (resumed, has_resumed) = mpsc::channel();
            inbox.open(first, None);
            inbox.open(second, None);
            let here = Arc::clone(&inbox);
            let there = Arc::clone(&inbox);
            let answering = Arc::clone(&inbox);
            let working = tokio::spawn(async move {
                take(&here, first).await;
                // This blocks the thread.
                is_done.recv_timeout(Duration::from_secs(5)).unwrap();
                resumed.send(()).unwrap();
            });
            let waiting = tokio::spawn(async move {
                take(&there, second).await;
                done.send(()).unwrap();
            });
            while inbox
                .mailboxes
                .lock()
                .unwrap()
                .values()
                .any(|mailbox| matches!(mailbox.content, Content::Empty(None)))
            {
                tokio::task::yield_now().await;
            }
            let answers = async move {
                assert!(
                    answering.put(first, Ok(None)).is_none() && answering.put(second, Ok(None)).is_none()
                );
            };
            thread.runtime().spawn("test", Box::pin(answers));
            // Tokio may leave a worker asleep that could steal from a blocked one. A new task wakes
            // it, but does not free a task in the LIFO slot, which is what this test is about.
            while has_resumed.recv_timeout(Duration::from_millis(100)) == Err(RecvTimeoutError::Timeout) {
                drop(tokio::spawn(std::future::ready(())));
            }
            working.await.unwrap();
            waiting.await.unwrap();
        }
    }
}
