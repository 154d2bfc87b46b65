//! The task that keeps one session open until the coordinator shuts down.
//!
//! Each round of its loop opens a session, registers the node's name, announces the session to the
//! engines, and renews it until it is lost. The next round then opens a new session (R7).
//!
//! The order at a loss makes it safe (C4). The supervisor ends the grants first, then informs the
//! engines, and closes the session in the store last. So a holder has its notice before the store
//! can give its grant away (R2).
//!
//! A shutdown has two phases. In the first, no new work begins, and the work that runs can still
//! use the coordinator. In the second, all grants have ended, and the engines release them.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use tokio::sync::{mpsc, oneshot};

use super::events::Event;
use super::format::{self, Format};
use super::keepalive::{Keepalive, Schedule, Step, Validity};
use super::lifetime::{Lifetime, LossReason};
use super::overrun;
use super::proof::{self, Proof, Renewing};
use super::registration::{self, FirstAttempt, Found, Identified, Registration};
use super::shared::{Control, Shared};
use super::stalls::Stall;
use super::watchdog;
use crate::backend::quiet_time;
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::runtime::{Instant, IoThread, within};
use crate::spi::{Backend, Lineage, Session, SessionId, SessionRequest, TokenBase, Txn};
use crate::visible::first_few;

/// The back-off after the first failure to open a session. It doubles up to [`BACK_OFF_MAX`].
const BACK_OFF_MIN: Duration = Duration::from_millis(20);
const BACK_OFF_MAX: Duration = Duration::from_secs(2);
/// The second phase of a shutdown gets this much time, or half of all if that is less.
const LAST_CALL: Duration = Duration::from_secs(1);
/// How long closing a session may take when no other bound is known.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the marks of a missed heartbeat may delay the end of the session, and so the successors.
const MARK_TIMEOUT: Duration = Duration::from_secs(1);
/// How many of its own earlier sessions a coordinator remembers. Older ones have long expired.
const KNOWN_SESSIONS: usize = 32;

/// How a coordinator keeps its sessions.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    pub(crate) connect_timeout: Duration,
    pub(crate) renew_every: Option<Duration>,
    /// The identity of this process; `None` for an observer, which registers no name.
    pub(crate) identified: Option<Identified>,
    pub(crate) detects_crashes: bool,
}

type Done = oneshot::Sender<Result<(), Error>>;

/// The task that owns the session of a coordinator. Ends when the coordinator is shut down.
pub(crate) struct Supervisor {
    shared: Arc<Shared>,
    backend: Arc<dyn Backend>,
    request: SessionRequest,
    settings: Settings,
    controls: mpsc::UnboundedReceiver<Control>,
    healthy: bool,
    epoch: u64,
    /// When `connect` gives up on the first session.
    give_up: Instant,
    /// The caller of `connect`, until it has its answer.
    connected: Option<Done>,
    /// Whether the engines may use the current session.
    announced: bool,
    /// The generation of the store in which the latest registration began.
    registered_in: u64,
    /// The attempt to register that went out with the first reads of the current session.
    first_attempt: Option<FirstAttempt>,
    /// The sessions of this coordinator, the current one last.
    sessions: Vec<SessionId>,
    closing: Option<Closing>,
    /// The I/O thread, if the coordinator has its own. It ends with the supervisor.
    _io_thread: Option<Arc<IoThread>>,
}

struct Closing {
    deadline: Instant,
    /// When the first phase ends at the latest, so that everything is released before the deadline.
    last_call: Instant,
    done: Vec<Done>,
    /// What was still held at the deadline.
    unreleased: Vec<String>,
}

/// Why the supervisor stopped keeping a session.
enum Ended {
    Lost(LossReason),
    /// A shutdown has released everything, or its deadline has passed.
    ShutDown {
        complete: bool,
    },
    /// Another process has the name of this node.
    Refused(Error),
}

impl Supervisor {
    pub(crate) fn new(
        shared: Arc<Shared>,
        backend: Arc<dyn Backend>,
        request: SessionRequest,
        settings: Settings,
        controls: mpsc::UnboundedReceiver<Control>,
        io_thread: Option<Arc<IoThread>>,
    ) -> Self {
        let give_up = shared.runtime().now() + settings.connect_timeout;
        Self {
            shared,
            backend,
            request,
            settings,
            controls,
            healthy: true,
            epoch: 0,
            give_up,
            connected: None,
            announced: false,
            registered_in: 0,
            first_attempt: None,
            sessions: Vec::new(),
            closing: None,
            _io_thread: io_thread,
        }
    }

    /// Keeps sessions open until the shutdown. Answers `connected` when the first one can be used.
    pub(crate) async fn run(mut self, connected: Done) {
        self.connected = Some(connected);
        let mut pause = BACK_OFF_MIN;
        let mut failing_since = None;
        let mut complete = true;
        while self.closing.is_none() {
            if planted(Bug::SessionNotReplaced) && self.epoch > 0 {
                self.healthy = false;
            }
            if !self.healthy {
                self.wait(None).await;
                continue;
            }
            self.announced = false;
            let kept = self.open_and_keep().await;
            if self.announced {
                pause = BACK_OFF_MIN;
                failing_since = None;
            }
            match kept {
                Ok(None) => {}
                // The session was lost before `connect` returned. Retry only until the timeout.
                Ok(Some(_))
                    if self.connected.is_some() && self.closing.is_none() && self.now() >= self.give_up =>
                {
                    if let Some(connected) = self.connected.take() {
                        drop(connected.send(Err(lost_early())));
                    }
                    break;
                }
                Ok(Some(is_released)) => complete = is_released,
                // An observer is often an operator's command, which should rather fail in time.
                Err(error) if format::awaits_move(&error) && !self.shared.identity().observer => {
                    self.await_move(&error).await;
                }
                Err(error) => {
                    let is_final = !may_pass(&error) || self.now() + pause >= self.give_up;
                    if is_final && let Some(connected) = self.connected.take() {
                        drop(connected.send(Err(as_final(error))));
                        break;
                    }
                    self.pause(&error, pause).await;
                    self.keep_quiet(&error, *failing_since.get_or_insert(self.now())).await;
                    pause = (pause * 2).min(BACK_OFF_MAX);
                }
            }
        }
        self.let_servers_finish().await;
        self.finish(complete);
    }

    /// Completes the first phase of a shutdown that has no session. Requests may need no store.
    async fn let_servers_finish(&mut self) {
        while let Some(last_call) = self.closing.as_ref().map(|closing| closing.last_call)
            && self.now() < last_call
            && !self.shared.servers().is_empty()
        {
            self.shared.begin_shutdown();
            self.wait(Some(last_call)).await;
        }
    }

    async fn pause(&mut self, error: &Error, pause: Duration) {
        log::warn!(%error, "cannot open a session; trying again");
        self.shared.emit(Event::OpenFailed { cause: error.to_string() });
        let jitter = Duration::from_micros(self.shared.runtime().random() % 10_000);
        self.wait(Some(self.now() + pause + jitter)).await;
    }

    /// Makes no connection for a while if a [quiet time](quiet_time) has begun.
    async fn keep_quiet(&mut self, error: &Error, failing_since: Instant) {
        let may_be_limited =
            self.shared.capabilities().uses_connections && error.kind() == ErrorKind::Unavailable;
        let pause = quiet_time(self.now(), failing_since);
        if !may_be_limited || pause.is_zero() || self.connected.is_some() {
            return;
        }
        log::warn!(
            ?pause,
            "the next attempt waits, in case a limit on the rate of connections blocks this host"
        );
        let until = self.now() + pause;
        while self.closing.is_none() && self.wait(Some(until)).await.is_some() {}
    }

    /// Waits for a move into the namespace, however long it takes. The connect timeout then restarts.
    async fn await_move(&mut self, error: &Error) {
        self.shared.emit(Event::OpenFailed { cause: error.to_string() });
        let backend = Arc::clone(&self.backend);
        let request = self.request.clone();
        let mut moved = Box::pin(format::until_moved(&*backend, &request, error));
        while self.closing.is_none() {
            tokio::select! {
                biased;
                () = &mut moved => break,
                _ = self.wait(None) => {}
            }
        }
        self.give_up = self.now() + self.settings.connect_timeout;
    }

    fn now(&self) -> Instant {
        self.shared.runtime().now()
    }

    /// Keeps a session until it is lost or shut down, then ends it. Returns whether everything was
    /// released.
    async fn keep(&mut self, mut keepalive: Keepalive) -> Result<bool, Error> {
        if let Some(validity) = keepalive.validity {
            watchdog::watch(&self.shared, &keepalive.life, validity, self.shared.identity().overrun);
        }
        let ended = self.renew_until_ended(&mut keepalive).await;
        let (reason, kept) = match ended {
            Ended::Lost(reason) => (reason, Ok(true)),
            Ended::ShutDown { complete } => (LossReason::Shutdown, Ok(complete)),
            // Any grant of this session dates from before the store lost the registration.
            Ended::Refused(error) => (LossReason::Forgotten, Err(error)),
        };
        // These concern the grants too, so they are taken before those end.
        let marks = if reason == LossReason::Unhealthy { self.withholding_marks() } else { Vec::new() };
        match reason {
            LossReason::Unhealthy => self.shared.outages().on_withheld(),
            _ => self.shared.outages().on_session_lost(),
        }
        let life = keepalive.life;
        if !planted(Bug::LossNotAnnounced) {
            life.end(reason);
        }
        if reason == LossReason::Shutdown {
            overrun::report(&self.shared, &life, self.shared.identity().overrun);
        } else if self.announced {
            log::warn!(%reason, "session lost");
            self.shared.emit(Event::SessionLost(reason));
            overrun::watch(&self.shared, &life, keepalive.validity, self.shared.identity().overrun);
        }
        self.shared.session_down(life.epoch());
        if !marks.is_empty() {
            self.leave_marks(&**life.session(), marks).await;
        }
        let wait = matches!(reason, LossReason::Shutdown | LossReason::Unhealthy) || kept.is_err();
        self.close(life.session(), wait).await;
        kept
    }

    async fn renew_until_ended(&mut self, keepalive: &mut Keepalive) -> Ended {
        loop {
            let now = self.now();
            let mut until = match keepalive.schedule.as_mut().map(|schedule| schedule.step(now)) {
                Some(Step::Lost) => return Ended::Lost(LossReason::Expired),
                Some(Step::Send) => {
                    self.send_renewal(keepalive, now);
                    continue;
                }
                Some(Step::Wait(until)) => Some(until),
                None => None,
            };
            keepalive.report(&self.shared, None);
            match self.advance_shutdown(&keepalive.life, now) {
                ControlFlow::Break(ended) => return ended,
                ControlFlow::Continue(next) => until = until.into_iter().chain(next).min(),
            }
            let Some(control) = self.wait(until).await else { continue };
            if let Some(ended) = self.on_control(control, keepalive) {
                return ended;
            }
        }
    }

    /// Takes a shutdown as far as it can go now. Continues with the end of its present phase.
    fn advance_shutdown(
        &mut self,
        life: &Arc<Lifetime>,
        now: Instant,
    ) -> ControlFlow<Ended, Option<Instant>> {
        let Some(closing) = &mut self.closing else { return ControlFlow::Continue(None) };
        if !self.shared.is_closing() {
            if now < closing.last_call && !(life.is_finished() && self.shared.servers().is_empty()) {
                return ControlFlow::Continue(Some(closing.last_call));
            }
            if !life.is_finished() {
                log::warn!("the shutdown cuts running work short; it needs a later deadline");
            }
            life.end(LossReason::Shutdown);
            self.shared.begin_closing();
        }
        if self.shared.is_idle() {
            return ControlFlow::Break(Ended::ShutDown { complete: true });
        }
        if now >= closing.deadline {
            closing.unreleased = self.shared.unreleased();
            return ControlFlow::Break(Ended::ShutDown { complete: false });
        }
        ControlFlow::Continue(Some(closing.deadline))
    }

    /// Begins the first phase of a shutdown, and asks for a message when its work has finished.
    fn begin_shutdown(&self, life: &Arc<Lifetime>) {
        life.begin_shutdown();
        if planted(Bug::ShutdownInOnePhase) {
            return self.shared.begin_closing();
        }
        if !self.shared.begin_shutdown() || life.is_finished() {
            return;
        }
        let shared = Arc::clone(&self.shared);
        let life = Arc::clone(life);
        let task = async move {
            life.lasting().over().run_until_cancelled(life.until_finished()).await;
            shared.control(Control::Idle);
        };
        self.shared.runtime().spawn("running work", Box::pin(task));
    }

    fn send_renewal(&self, keepalive: &mut Keepalive, now: Instant) {
        let Some(schedule) = &mut keepalive.schedule else { return };
        let Some(validity) = keepalive.validity else { return };
        schedule.on_sent(now);
        self.await_renewal(proof::renewal(&self.shared, keepalive.life.session(), validity, now));
    }

    /// Waits in the background for a renewal of the current session.
    fn await_renewal(&self, renewing: Renewing) {
        let shared = Arc::clone(&self.shared);
        let epoch = self.epoch;
        let task = async move {
            if let Some((sent, result)) = renewing.await {
                shared.control(Control::Renewed { epoch, sent, result });
            }
        };
        self.shared.runtime().spawn("renew", Box::pin(task));
    }

    /// Handles a message. Returns how the session ends, if the message ends it.
    fn on_control(&mut self, control: Control, keepalive: &mut Keepalive) -> Option<Ended> {
        match control {
            Control::Renewed { epoch, sent, result } if epoch == self.epoch => {
                let is_renewed = result.is_ok();
                let lost = match result {
                    Ok(renewal) => keepalive.renewed(&self.shared, sent, renewal),
                    Err(error) => keepalive.failed(&self.shared, &error),
                };
                if is_renewed && lost.is_none() {
                    self.shared.check_stalls(None);
                }
                return lost.map(Ended::Lost);
            }
            Control::Registered { epoch, generation, result } if epoch == self.epoch => {
                return self.on_registered(generation, result, &keepalive.life);
            }
            Control::SessionLost { epoch } if epoch == self.epoch => {
                return Some(Ended::Lost(LossReason::SessionLost));
            }
            Control::Expired { epoch } if epoch == self.epoch => {
                return Some(Ended::Lost(LossReason::Expired));
            }
            Control::Reconciled => {
                // The rollback may have lost the registration.
                if self.announced && self.registered_in < self.shared.lineage().generation() {
                    self.register(&keepalive.life, None);
                }
                return keepalive.reconciled(&self.shared).map(Ended::Lost);
            }
            Control::Health(false) => return Some(Ended::Lost(LossReason::Unhealthy)),
            Control::Shutdown { .. } => self.begin_shutdown(&keepalive.life),
            Control::Renewed { .. }
            | Control::Registered { .. }
            | Control::SessionLost { .. }
            | Control::Expired { .. }
            | Control::Idle
            | Control::Health(true) => {}
        }
        None
    }

    /// Waits for a message, at most until `until`. Records a change of health and a shutdown.
    async fn wait(&mut self, until: Option<Instant>) -> Option<Control> {
        let timer = async {
            match until {
                Some(until) => self.shared.runtime().sleep_until(until).await,
                None => std::future::pending().await,
            }
        };
        let control = tokio::select! {
            biased;
            control = self.controls.recv() => control?,
            () = timer => return None,
        };
        match control {
            Control::Health(healthy) => {
                self.healthy = healthy;
                self.report_health();
                Some(Control::Health(healthy))
            }
            Control::Shutdown { deadline, done } => {
                let left = deadline.saturating_since(self.now());
                let last_call = self.now() + (left - (left / 2).min(LAST_CALL));
                let closing = self.closing.get_or_insert(Closing {
                    deadline,
                    last_call,
                    done: Vec::new(),
                    unreleased: Vec::new(),
                });
                closing.deadline = closing.deadline.min(deadline);
                closing.last_call = closing.last_call.min(last_call);
                closing.done.extend(done);
                Some(Control::Shutdown { deadline, done: None })
            }
            other => Some(other),
        }
    }

    fn report_health(&self) {
        let message =
            "a heartbeat is not fed, so this node has no session; feed it also while the node waits";
        let node = self.shared.identity().node.as_str();
        let stall = || Stall::of_heartbeat("session", node, message.to_owned(), &self.shared);
        self.shared.check_stalls((!self.healthy).then(stall));
    }

    fn withholding_marks(&self) -> Vec<Txn> {
        self.shared.listeners().iter().filter_map(|it| it.withholding_mark()).collect()
    }

    /// Commits `marks`, because a node without a session cannot tell operators why it is missing.
    async fn leave_marks(&self, session: &dyn Session, marks: Vec<Txn>) {
        let commits = join_all(marks.into_iter().map(|mark| session.commit(mark)));
        // A conflict means that a mark is there. After any other failure, only this node's health tells.
        drop(within(&**self.shared.runtime(), MARK_TIMEOUT, commits).await);
    }

    /// Closes `session`, in the background unless `wait` is set.
    async fn close(&self, session: &Arc<dyn Session>, wait: bool) {
        // Before the announcement, the name of the node may be that of another process.
        let session = Arc::clone(session);
        let is_last = self.closing.is_some() && self.announced;
        let timeout = self
            .shared
            .runtime()
            .sleep_until(self.now() + session.ttl().unwrap_or(CLOSE_TIMEOUT).min(CLOSE_TIMEOUT));
        let closing = async move {
            let reason = tokio::select! {
                biased;
                closed = if is_last { session.close_last() } else { session.close() } => match closed {
                    Ok(()) => return,
                    Err(error) => error.to_string(),
                },
                () = timeout => "the store did not answer in time".to_owned(),
            };
            if is_last && session.ttl().is_some() {
                log::warn!(reason, "the session could not be closed; it ends by its ttl");
            } else {
                log::debug!(reason, "the session could not be closed; it ends by its ttl");
            }
        };
        if wait {
            closing.await;
        } else {
            self.shared.runtime().spawn("close", Box::pin(closing));
        }
    }

    /// Answers the callers of `shutdown`.
    fn finish(&mut self, complete: bool) {
        self.shared.abandon();
        let Some(closing) = &mut self.closing else { return };
        for done in closing.done.drain(..) {
            let result = if complete {
                Ok(())
            } else {
                Err(Error::new(ErrorKind::Timeout, "shut down").because(format_args!(
                    "not everything was released before the deadline ({}); the session was closed \
                     nevertheless",
                    first_few(&closing.unreleased)
                )))
            };
            // The caller may have stopped waiting.
            drop(done.send(result));
        }
    }

    // Opening a session -----------------------------------------------------------------------

    /// Opens, registers and keeps one session. Returns whether everything was released, or `None`
    /// if the session was never used.
    async fn open_and_keep(&mut self) -> Result<Option<bool>, Error> {
        let Some((keepalive, found)) = self.open().await? else { return Ok(None) };
        if !self.healthy {
            // The service has become unhealthy meanwhile, so it must get no grant.
            self.close(keepalive.life.session(), true).await;
            return Ok(None);
        }
        match found {
            Some(found) => {
                let held = self.initial_hold(&found);
                self.register(&keepalive.life, Some(found));
                if let Some(hold) = held {
                    let advice = Some(self.shared.capabilities().hold_advice).filter(|it| !it.is_empty());
                    log::warn!(
                        ?hold,
                        advice,
                        "connected; the store grants nothing yet, because it is used for the first time or \
                         may have lost grants"
                    );
                    self.announce(&keepalive.life);
                }
            }
            None => self.announce(&keepalive.life),
        }
        self.keep(keepalive).await.map(Some)
    }

    /// The rest of the store's hold, if `connect` may return before the registration. It may if no
    /// process is known to have the name. Callers can then read, and wait for grants.
    fn initial_hold(&self, (owner, lineage): &Found) -> Option<Duration> {
        let hold = lineage.hold_until()?.saturating_since(self.now());
        (self.connected.is_some() && owner.is_none() && !hold.is_zero()).then_some(hold)
    }

    /// Registers the node's name in the background, while the supervisor renews the session.
    fn register(&mut self, life: &Arc<Lifetime>, found: Option<Found>) {
        let Some(registration) = self.registration(life.session()) else { return };
        let generation = self.shared.lineage().generation();
        self.registered_in = generation;
        let shared = Arc::clone(&self.shared);
        let life = Arc::clone(life);
        let epoch = self.epoch;
        let first_attempt = self.first_attempt.take();
        let task = async move {
            let result = tokio::select! {
                biased;
                () = life.lasting().over().cancelled() => return,
                result = registration.run(found, first_attempt) => result,
            };
            shared.control(Control::Registered { epoch, generation, result });
        };
        self.shared.runtime().spawn("registration", Box::pin(task));
    }

    /// Returns `None` for an observer.
    fn registration(&self, session: &Arc<dyn Session>) -> Option<Registration> {
        let identified = self.settings.identified.clone()?;
        let earlier = self.sessions.iter().filter(|own| *own != session.id()).cloned().collect();
        Some(Registration::new(Arc::clone(&self.shared), Arc::clone(session), identified, earlier))
    }

    /// Lets the engines use the session.
    fn announce(&mut self, life: &Arc<Lifetime>) {
        self.announced = true;
        if let Some(identified) = self.settings.identified.as_ref()
            && self.settings.detects_crashes
        {
            super::crashes::detect(&self.shared, life, identified);
        }
        if let Some(validity) = self.validity_of(&**life.session()) {
            self.shared.outages().on_contact(self.now(), validity);
        }
        self.shared.session_up(Arc::clone(life));
        if !self.shared.identity().observer {
            super::commands::obey(&self.shared, life);
        }
        if let Some(connected) = self.connected.take() {
            // A caller that no longer waits has dropped the coordinator: a shutdown follows.
            drop(connected.send(Ok(())));
        }
    }

    /// Handles the result of a registration that began in `generation`.
    fn on_registered(
        &mut self,
        generation: u64,
        result: Result<(), Error>,
        life: &Arc<Lifetime>,
    ) -> Option<Ended> {
        match result {
            Ok(()) if generation < self.shared.lineage().generation() => self.register(life, None),
            Ok(()) if !self.announced => self.announce(life),
            Ok(()) => {}
            Err(error) if error.kind() == ErrorKind::SessionLost => {
                return Some(Ended::Lost(LossReason::SessionLost));
            }
            Err(error) => return Some(Ended::Refused(error)),
        }
        None
    }

    fn report_token_base(&self, Format { token_base: base, lineage, .. }: Format, before: u64) {
        let identity = self.shared.identity();
        if !identity.observer {
            let namespace = identity.namespace.clone();
            self.backend.on_token_base(&TokenBase {
                namespace,
                generation: lineage.generation(),
                base,
                before,
            });
        }
    }

    /// Opens a session, and reads the namespace record and the registration. Returns `None` if a
    /// shutdown begins meanwhile.
    async fn open(&mut self) -> Result<Option<(Keepalive, Option<Found>)>, Error> {
        let backend = Arc::clone(&self.backend);
        let request = self.request.clone();
        let shared = Arc::clone(&self.shared);
        let opening = async {
            let sent = shared.runtime().now();
            Ok((sent, shared.meters().wrap(backend.open_session(request).await?, shared.runtime())))
        };
        let deadline = self.opening_deadline();
        let Some((sent, session)) = self.unless_closing(deadline, opening).await? else { return Ok(None) };
        // The name of a new process is usually free. Later, its own earlier session usually has it.
        // On a store without sessions of its own, all commits race, and those reads would wait for this one.
        let is_early = self.epoch == 0 && !shared.capabilities().expiry_needs_session;
        self.first_attempt =
            if is_early { self.registration(&session).map(Registration::attempt) } else { None };
        let validity = self.validity_of(&*session);
        let proof =
            Proof { session: Arc::clone(&session), validity, sent, under_way: FuturesUnordered::new() };
        let base_before = shared.token_base();
        match self.unless_closing(deadline, first_reads(&shared, proof)).await {
            Ok(Some((proof, format, found))) => {
                // A later outage has causes of its own.
                drop(self.request.take_failure());
                self.report_token_base(format, base_before);
                Ok(Some((self.begin(proof, format), found)))
            }
            given_up => {
                let may_have_name = self.first_attempt.take().is_some();
                if may_have_name {
                    self.remember(session.id());
                }
                // Unless another attempt follows, the runtime may end before a close in the background.
                self.close(&session, may_have_name && !given_up.as_ref().is_err_and(may_pass)).await;
                given_up.map(|_| None)
            }
        }
    }

    /// Runs a step of the opening until `deadline`. Returns `None` if a shutdown begins meanwhile.
    async fn unless_closing<T>(
        &mut self,
        deadline: Instant,
        step: impl Future<Output = Result<T, Error>>,
    ) -> Result<Option<T>, Error> {
        tokio::pin!(step);
        loop {
            let control = tokio::select! {
                biased;
                done = &mut step => return done.map(Some),
                control = self.wait(Some(deadline)) => control,
            };
            if self.closing.is_some() {
                return Ok(None);
            }
            if control.is_none() && self.now() >= deadline {
                return Err(self.too_late());
            }
        }
    }

    fn remember(&mut self, session: &SessionId) {
        self.sessions.push(session.clone());
        let forgotten = self.sessions.len().saturating_sub(KNOWN_SESSIONS);
        self.sessions.drain(..forgotten);
    }

    /// Makes the session of `proof` the current one.
    fn begin(&mut self, proof: Proof, format: Format) -> Keepalive {
        let Proof { session, sent, under_way, .. } = proof;
        if self.epoch == 0 {
            self.shared.adopt(format.lineage);
        } else {
            self.shared.observe(format.lineage);
        }
        self.epoch += 1;
        self.remember(session.id());
        let keepalive = self.keepalive(sent, session, format);
        under_way.into_iter().for_each(|renewing| self.await_renewal(renewing));
        self.follow_token_base(&keepalive.life, format.lineage);
        if format.is_missing && self.shared.capabilities().revisions_restart {
            self.await_token_base(&keepalive.life);
        }
        keepalive
    }

    /// Lets a session that opens during a hold learn the base of tokens, which a node that has outlived
    /// the loss may only now write back.
    fn follow_token_base(&self, life: &Arc<Lifetime>, lineage: Lineage) {
        let Some(until) = lineage.hold_until().filter(|until| self.now() < *until) else { return };
        let shared = Arc::clone(&self.shared);
        let life = Arc::clone(life);
        let task = async move {
            let adopt = |base| life.raise_token_base(shared.saw_token_base(base));
            tokio::select! {
                biased;
                () = life.runtime().sleep_until(until) => {}
                () = life.lasting().over().cancelled() => {}
                () = format::follow(&**life.session(), adopt) => {}
            }
        };
        self.shared.runtime().spawn("token base", Box::pin(task));
    }

    /// Lets an observer of an empty namespace learn the base of tokens that the first node chooses.
    fn await_token_base(&self, life: &Arc<Lifetime>) {
        let life = Arc::clone(life);
        let task = async move {
            let written = format::until_written(&**life.session());
            if let Some(base) = life.lasting().over().run_until_cancelled(written).await.flatten() {
                life.raise_token_base(base);
            }
        };
        self.shared.runtime().spawn("token base", Box::pin(task));
    }

    /// When the present attempt has to have a session.
    fn opening_deadline(&self) -> Instant {
        let deadline = self.now() + self.settings.connect_timeout;
        if self.connected.is_some() { deadline.min(self.give_up) } else { deadline }
    }

    /// The error of a timeout, with the backend's latest failure if it has reported one.
    fn too_late(&self) -> Error {
        let timeout = self.settings.connect_timeout;
        match self.request.take_failure() {
            Some(failure) => {
                let reason = format!("{}; given up after {timeout:?}", failure.reason());
                failure.because(reason)
            }
            None => Error::new(ErrorKind::Unavailable, "open a session")
                .because(format_args!("no answer in {timeout:?}; can the server be reached?")),
        }
    }

    /// Returns `None` for an observer.
    fn validity_of(&self, session: &dyn Session) -> Option<Validity> {
        Some(
            Validity::on(self.shared.capabilities(), session.ttl()?).renewed_every(self.settings.renew_every),
        )
    }

    fn keepalive(&self, sent: Instant, session: Arc<dyn Session>, format: Format) -> Keepalive {
        let validity = self.validity_of(&*session);
        let schedule = validity.map(|validity| Schedule::new(validity, sent));
        // An observer holds nothing that could be lost.
        let until = schedule.as_ref().map_or(Instant::from_nanos(u64::MAX), Schedule::deadline);
        let runtime = Arc::clone(self.shared.runtime());
        let life = Lifetime::new(session, runtime, self.epoch, format, until);
        Keepalive::new(life, schedule, validity)
    }
}

impl Drop for Supervisor {
    /// Ends all grants, even when the runtime is torn down. Nothing renews them any more.
    fn drop(&mut self) {
        self.shared.abandon();
    }
}

/// The error of `connect` when each session was lost before it could be used.
fn lost_early() -> Error {
    Error::new(ErrorKind::Unavailable, "connect").because(
        "sessions are lost before they can be used; is the ttl long enough for the latency to the servers?",
    )
}

/// The error of `connect` after its last attempt. A backend passes over a server whose certificate
/// it rejects, because another one may do. Once none has, that is no outage.
fn as_final(error: Error) -> Error {
    if !error.is_transient() || !error.is_of_rejected_certificate() {
        return error;
    }
    Error::new(ErrorKind::Denied, error.operation().to_owned()).on(error.subject()).because(error.reason())
}

/// Whether another attempt to open a session can succeed.
fn may_pass(error: &Error) -> bool {
    error.is_transient() || error.kind() == ErrorKind::SessionLost
}

/// Reads the namespace record, the registration and the risks, and keeps the session alive meanwhile.
async fn first_reads(
    shared: &Arc<Shared>,
    mut proof: Proof,
) -> Result<(Proof, Format, Option<Found>), Error> {
    let session = Arc::clone(&proof.session);
    let found = async {
        if shared.identity().observer {
            return Ok(None);
        }
        registration::read(&*session, &registration::key(&shared.identity().node)).await.map(Some)
    };
    // Renew while reading. On a slow network the validity may not last for one after the other.
    let format = format::check(&*session, shared.bases(), shared.identity().guest.as_ref());
    let examined = shared.admission().examine(&*session);
    let (renewed, format, found, examined) =
        tokio::join!(biased; proof.renew_if_late(shared), format, found, examined);
    renewed?;
    let risks = examined?;
    let format = format?;
    shared.admission().note(format.has_data, risks);
    let found = found?;
    shared.saw_token_base(format.token_base);
    proof.renew_if_late(shared).await?;
    Ok((proof, format, found))
}
