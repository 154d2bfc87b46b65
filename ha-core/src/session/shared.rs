//! The state that the supervisor, the engines and the handles of one coordinator share.
//!
//! [`Shared`] connects the layers without an import that goes up. The supervisor sends a [`Signal`]
//! to each [`Listener`], which is an engine. Engines send a [`Control`] message to the supervisor.

use std::any::Any;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::Duration;

use tokio::sync::{broadcast, mpsc, oneshot};
use tokio_util::sync::CancellationToken;

use super::admission::Admission;
use super::commands::{Commands, OwnCommands, Successor};
use super::events::{Event, Events, Reporter};
use super::format::{Bases, Guest};
use super::grant::Grant;
use super::health::Heartbeats;
use super::lifetime::{Lifetime, LossReason};
use super::meters::Meters;
use super::outages::Outages;
use super::overrun::OverrunPolicy;
use super::running::Running;
use super::stalls::{Stall, Stalls};
use crate::defects::{Bug, planted, show_grant};
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::names::Name;
use crate::runtime::{Backoff, BoxFuture, ForkGuard, Instant, Runtime};
use crate::spi::{Capabilities, Lineage, Renewal, SessionId, Txn};
use crate::sync::lock;
use crate::time::Timestamp;
use crate::token::Token;
use crate::visible::Visible;

/// A message from the coordinator to its engines.
#[derive(Clone)]
pub(crate) enum Signal {
    /// A session is open.
    SessionUp { life: Arc<Lifetime>, lineage: Lineage },
    /// The session `epoch` is over.
    SessionDown { epoch: u64 },
    /// The store may have lost commits.
    Rollback(Lineage),
    /// [`Shared::commands`] has changed.
    Commands,
    /// The first phase of a shutdown: no new work begins.
    Finishing,
    /// The second phase of a shutdown: everything is released.
    Closing,
}

/// An engine, as this layer sees it.
pub(crate) trait Listener: Send + Sync {
    fn signal(self: Arc<Self>, signal: Signal);
    fn is_idle(&self) -> bool;

    /// Checks whether its requests get through.
    fn stall(&self, _now: Instant) -> Option<Stall> {
        None
    }

    /// A commit that tells operators what waits for the session, which a missed heartbeat is about to end.
    fn withholding_mark(&self) -> Option<Txn> {
        None
    }

    /// The grants that an operator can ask back, each with its number in this engine.
    fn grants(&self) -> Vec<(u64, Grant)> {
        Vec::new()
    }

    /// Ends one of those grants, and leaves its release to the holder.
    fn give_up(self: Arc<Self>, _grant: u64, _: Option<Successor>) {}
}

/// A message to the supervisor.
pub(crate) enum Control {
    /// The renewal that was sent at `sent` was answered.
    Renewed { epoch: u64, sent: Instant, result: Result<Renewal, Error> },
    /// A registration that began in `generation` has succeeded or failed.
    Registered { epoch: u64, generation: u64, result: Result<(), Error> },
    /// An answer or the end of a watch shows that the session is over.
    SessionLost { epoch: u64 },
    /// The watchdog has ended the grants of the session.
    Expired { epoch: u64 },
    /// A rollback has begun, or the last engine has reconciled.
    Reconciled,
    /// During a shutdown, the running work has finished or an engine has become idle.
    Idle,
    /// The service stopped feeding its heartbeat, or feeds it again.
    Health(bool),
    /// Shut down: end grants, release, close, by `deadline`.
    Shutdown { deadline: Instant, done: Option<oneshot::Sender<Result<(), Error>>> },
}

/// The settings that identify a coordinator. They never change.
#[derive(Clone, Debug)]
pub(crate) struct Identity {
    pub(crate) namespace: Name,
    pub(crate) node: Name,
    pub(crate) capabilities: BTreeSet<Name>,
    pub(crate) observer: bool,
    pub(crate) guest: Option<Guest>,
    /// The configured ttl, also of an observer.
    pub(crate) ttl: Duration,
    pub(crate) overrun: OverrunPolicy,
}

/// Above this many engines, an idle engine ends at once with its last handle.
const CROWD: usize = 10_000;

/// The engines by kind and name, so that handles of one name share an engine.
type Recipes = BTreeMap<(Cow<'static, str>, Name), Weak<dyn Any + Send + Sync>>;

#[derive(Default)]
struct State {
    life: Option<Arc<Lifetime>>,
    lineage: Lineage,
    /// The latest end of a hold that an answer has named.
    hold_until: Option<Instant>,
    listeners: BTreeMap<u64, Weak<dyn Listener>>,
    reconciling: BTreeSet<u64>,
    commands: Commands,
    recipes: Recipes,
    /// The size of `recipes` at which dead entries are pruned.
    prune_at: usize,
}

pub(crate) struct Shared {
    home: ForkGuard,
    identity: Identity,
    backend: Capabilities,
    runtime: Arc<dyn Runtime>,
    control: mpsc::UnboundedSender<Control>,
    events: Mutex<Option<broadcast::Sender<Event>>>,
    generation: AtomicU64,
    /// Whether a shutdown has begun, and whether it has reached its second phase.
    shutting_down: AtomicBool,
    closing: AtomicBool,
    /// Whether the coordinator was dropped before any shutdown. The first of the two sets it.
    is_dropped: OnceLock<bool>,
    /// These wake the tasks that wait for `shutting_down`, for `closing`, and for the end.
    shutdown_begun: CancellationToken,
    closing_begun: CancellationToken,
    closed: CancellationToken,
    admission: Admission,
    outages: Outages,
    /// The heartbeats without which the coordinator gives up its session, if it has any.
    pub(crate) heartbeats: OnceLock<Heartbeats>,
    /// The session that had the name of this node, if its process is proven dead.
    dead_predecessor: OnceLock<SessionId>,
    servers: Arc<Running>,
    runners: Arc<Running>,
    next_listener: AtomicU64,
    /// The engine that a shutdown found busy last.
    last_busy: AtomicU64,
    state: Mutex<State>,
    /// The leaderships of this process, by term.
    leading: Mutex<BTreeMap<Token, Grant>>,
    own_commands: OwnCommands,
    /// The highest base of tokens that any session has read.
    token_base: AtomicU64,
    meters: Meters,
    stalls: Stalls,
    reporter: OnceLock<Reporter>,
}

impl Shared {
    pub(crate) fn new(
        identity: Identity,
        backend: Capabilities,
        runtime: Arc<dyn Runtime>,
    ) -> (Arc<Self>, mpsc::UnboundedReceiver<Control>) {
        let (control, controls) = mpsc::unbounded_channel();
        let events = broadcast::Sender::new(Events::CAPACITY);
        let meters = Meters::new(&identity.namespace, &identity.node);
        let shared = Self {
            home: ForkGuard::new(),
            identity,
            backend,
            runtime,
            control,
            events: Mutex::new(Some(events)),
            generation: AtomicU64::new(0),
            shutting_down: AtomicBool::new(false),
            closing: AtomicBool::new(false),
            is_dropped: OnceLock::new(),
            shutdown_begun: CancellationToken::new(),
            closing_begun: CancellationToken::new(),
            closed: CancellationToken::new(),
            admission: Admission::default(),
            outages: Outages::default(),
            heartbeats: OnceLock::new(),
            dead_predecessor: OnceLock::new(),
            servers: Running::new(),
            runners: Running::new(),
            next_listener: AtomicU64::new(1),
            last_busy: AtomicU64::new(0),
            state: Mutex::default(),
            leading: Mutex::default(),
            own_commands: OwnCommands::default(),
            token_base: AtomicU64::new(0),
            meters,
            stalls: Stalls::default(),
            reporter: OnceLock::new(),
        };
        (Arc::new(shared), controls)
    }

    pub(super) fn admission(&self) -> &Admission {
        &self.admission
    }

    pub(crate) fn outages(&self) -> &Outages {
        &self.outages
    }

    pub(super) fn note_dead_predecessor(&self, session: SessionId) {
        self.dead_predecessor.get_or_init(|| session);
    }

    pub(crate) fn dead_predecessor(&self) -> Option<&SessionId> {
        self.dead_predecessor.get()
    }

    pub(crate) fn identity(&self) -> &Identity {
        &self.identity
    }

    pub(crate) fn capabilities(&self) -> &Capabilities {
        &self.backend
    }

    pub(crate) fn runtime(&self) -> &Arc<dyn Runtime> {
        &self.runtime
    }

    pub(crate) fn control(&self, control: Control) {
        // The send fails only after the shutdown, when no message matters.
        if !self.is_forked() {
            drop(self.control.send(control));
        }
    }

    /// The present session. A fork has none.
    pub(crate) fn life(&self) -> Option<Arc<Lifetime>> {
        if self.is_forked() { None } else { lock(&self.state).life.clone() }
    }

    pub(crate) fn lineage(&self) -> Lineage {
        if self.is_forked() { Lineage::default() } else { lock(&self.state).lineage }
    }

    /// What the wall clock shows.
    pub(crate) fn timestamp(&self) -> Timestamp {
        Timestamp::of(self.runtime.wall_clock())
    }

    /// Waits for the next pause of `backoff`. A shutdown ends it, because the timers end with that.
    pub(crate) async fn pause(&self, backoff: &mut Backoff) {
        tokio::select! {
            biased;
            () = self.until_closed() => {}
            () = backoff.wait(&*self.runtime) => {}
        }
    }

    // Operators -----------------------------------------------------------------------------------

    /// The drains and pauses that concern this node.
    pub(crate) fn commands(&self) -> Commands {
        if self.is_forked() { Commands::default() } else { lock(&self.state).commands.clone() }
    }

    /// Adopts the drains and pauses that the watch of the session `epoch` shows.
    pub(crate) fn set_commands(&self, epoch: u64, commands: Commands) {
        let mut state = lock(&self.state);
        if state.commands == commands || state.life.as_ref().is_none_or(|life| life.epoch() != epoch) {
            return;
        }
        let is_drained = commands.is_drained;
        let was_drained = std::mem::replace(&mut state.commands, commands).is_drained;
        drop(state);
        if is_drained != was_drained {
            log::info!(drained = is_drained, "an operator has changed the status of this node");
            self.emit(if is_drained { Event::Drained } else { Event::Undrained });
        }
        self.broadcast(&Signal::Commands);
    }

    pub(crate) fn own_commands(&self) -> &OwnCommands {
        &self.own_commands
    }

    // Forks ---------------------------------------------------------------------------------------

    /// Whether this process is a fork of the one that connected. A fork must send nothing. It must
    /// also take no lock of the coordinator, because a thread of the parent may have held it at the
    /// fork.
    pub(crate) fn is_forked(&self) -> bool {
        self.home.is_forked()
    }

    /// Fails in a fork.
    pub(crate) fn refuse_fork(&self, operation: &'static str, name: &str) -> Result<(), Error> {
        if !self.is_forked() {
            return Ok(());
        }
        Err(Error::new(ErrorKind::Closed, operation)
            .on(format_args!("\"{name}\""))
            .because("this process was forked after its parent had connected; connect again in this process"))
    }

    // Engines -------------------------------------------------------------------------------------

    pub(crate) fn next_listener(&self) -> u64 {
        self.next_listener.fetch_add(1, Ordering::Relaxed)
    }

    /// Adds an engine, and returns the signals that it has missed.
    pub(crate) fn register(&self, id: u64, listener: Weak<dyn Listener>) -> Vec<Signal> {
        if self.is_forked() {
            return Vec::new();
        }
        let mut state = lock(&self.state);
        state.listeners.insert(id, listener);
        let mut missed = Vec::new();
        if let Some(life) = &state.life {
            missed.push(Signal::SessionUp { life: Arc::clone(life), lineage: state.lineage });
        }
        missed.extend(self.is_shutting_down().then_some(Signal::Finishing));
        missed.extend(self.is_closing().then_some(Signal::Closing));
        missed
    }

    pub(crate) fn deregister(&self, id: u64) {
        if self.is_forked() {
            return;
        }
        let mut state = lock(&self.state);
        state.listeners.remove(&id);
        let generation = state.lineage.generation();
        drop(state);
        self.reconciled(id, generation);
    }

    /// The shared engine of `kind` and `name`, made by `make` if there is none.
    pub(crate) fn recipe<T: Send + Sync + 'static>(
        &self,
        kind: impl Into<Cow<'static, str>>,
        name: &Name,
        make: impl FnOnce() -> Arc<T>,
    ) -> Arc<T> {
        if self.is_forked() {
            return make();
        }
        let key = (kind.into(), name.clone());
        let find = |state: &State| state.recipes.get(&key).and_then(Weak::upgrade)?.downcast().ok();
        let found = find(&lock(&self.state));
        if let Some(recipe) = found {
            return recipe;
        }
        let made = make();
        let mut state = lock(&self.state);
        // Another thread may have made one meanwhile. Two engines of one name are safe, only
        // wasteful.
        if let Some(recipe) = find(&state) {
            // Unlock before `made` is dropped, because a dropped engine deregisters.
            drop(state);
            return recipe;
        }
        if state.recipes.len() >= state.prune_at {
            state.recipes.retain(|_, recipe| recipe.strong_count() > 0);
            state.prune_at = 2 * state.recipes.len().max(64);
        }
        let any: Arc<dyn Any + Send + Sync> = made.clone();
        state.recipes.insert(key, Arc::downgrade(&any));
        made
    }

    /// Whether there are too many engines to keep idle ones in case of a failover.
    pub(crate) fn is_crowded(&self) -> bool {
        lock(&self.state).listeners.len() > CROWD
    }

    /// All engines.
    pub(crate) fn listeners(&self) -> Vec<Arc<dyn Listener>> {
        lock(&self.state).listeners.values().filter_map(Weak::upgrade).collect()
    }

    fn broadcast(&self, signal: &Signal) {
        for listener in self.listeners() {
            listener.signal(signal.clone());
        }
    }

    // The session ---------------------------------------------------------------------------------

    pub(crate) fn session_up(&self, life: Arc<Lifetime>) {
        let lineage = {
            let mut state = lock(&self.state);
            state.life = Some(Arc::clone(&life));
            state.commands.are_current = planted(Bug::OrdersNotAwaited);
            state.lineage
        };
        // The event comes after the session is visible, and before its first grant.
        let session = life.session();
        log::info!(session = %session.id(), ttl = ?session.ttl(), "session opened");
        self.emit(Event::SessionOpened { session: session.id().to_string(), ttl: session.ttl() });
        self.broadcast(&Signal::SessionUp { life, lineage });
    }

    pub(crate) fn session_down(&self, epoch: u64) {
        let life = lock(&self.state).life.take();
        if let Some(life) = life {
            life.throttle().close();
        }
        self.broadcast(&Signal::SessionDown { epoch });
    }

    /// Acts on an error that reveals a lost session or a rollback.
    pub(crate) fn observe_error(&self, epoch: u64, error: &Error) {
        if error.kind() == ErrorKind::SessionLost {
            self.control(Control::SessionLost { epoch });
        }
        if let Some(lineage) = error.lineage() {
            self.observe(lineage);
        }
    }

    // Rollbacks -----------------------------------------------------------------------------------

    /// Acts on the generation of an answer. A newer one makes every engine reconcile (P6).
    pub(crate) fn observe(&self, lineage: Lineage) {
        self.note_hold(lineage);
        if lineage.generation() <= self.generation.load(Ordering::Acquire) {
            return;
        }
        {
            let mut state = lock(&self.state);
            if lineage.generation() <= state.lineage.generation() {
                return;
            }
            state.lineage = lineage;
            state.reconciling = state.listeners.keys().copied().collect();
            self.generation.store(lineage.generation(), Ordering::Release);
        }
        let now = self.runtime.now();
        let hold = lineage.hold_until().map_or_else(Default::default, |until| until.saturating_since(now));
        log::warn!(generation = lineage.generation(), ?hold, "the store may have forgotten commits");
        self.emit(Event::Discontinuity { generation: lineage.generation(), hold });
        self.broadcast(&Signal::Rollback(lineage));
        self.control(Control::Reconciled);
    }

    /// Adopts the generation of the first session. The process held nothing before, so it is no
    /// rollback.
    pub(crate) fn adopt(&self, lineage: Lineage) {
        self.note_hold(lineage);
        let mut state = lock(&self.state);
        state.lineage = lineage;
        self.generation.store(lineage.generation(), Ordering::Release);
    }

    /// A store can prolong a hold, so every answer counts and not only the first of a generation.
    fn note_hold(&self, lineage: Lineage) {
        if let Some(until) = lineage.hold_until().filter(|until| self.runtime.now() < *until) {
            let mut state = lock(&self.state);
            state.hold_until = state.hold_until.max(Some(until));
        }
    }

    /// Whether the store holds back grants, as far as its answers have said.
    pub(crate) fn is_on_hold(&self) -> bool {
        let until = lock(&self.state).hold_until;
        until.is_some_and(|until| self.runtime.now() < until)
    }

    /// Records that engine `id` has reconciled with `generation`. It does not count after a newer
    /// rollback.
    pub(crate) fn reconciled(&self, id: u64, generation: u64) {
        let mut state = lock(&self.state);
        if generation < state.lineage.generation() {
            return;
        }
        if state.reconciling.remove(&id) && state.reconciling.is_empty() {
            self.control(Control::Reconciled);
        }
    }

    /// Whether an engine has yet to reconcile after the latest rollback. Until then no renewal
    /// counts.
    pub(crate) fn is_reconciling(&self) -> bool {
        !lock(&self.state).reconciling.is_empty()
    }

    /// The base of tokens that the store must not fall below.
    pub(crate) fn token_base(&self) -> u64 {
        if planted(Bug::TokenBaseForgotten) { 0 } else { self.token_base.load(Ordering::Acquire) }
    }

    /// That base, and the one with which a new namespace begins.
    ///
    /// No store commits a million times a second, so the time in microseconds exceeds the tokens of a
    /// namespace that began earlier and was lost.
    pub(crate) fn bases(&self) -> Bases {
        let time = u64::try_from(self.runtime.wall_clock().as_micros()).unwrap_or(0);
        Bases { known: self.token_base(), first: if self.backend.revisions_restart { time } else { 0 }, time }
    }

    /// Notes a base that the store has shown, and returns it.
    pub(crate) fn saw_token_base(&self, base: u64) -> u64 {
        self.token_base.fetch_max(base, Ordering::AcqRel);
        base
    }

    // Shutting down -------------------------------------------------------------------------------

    /// Whether a shutdown has begun, so that no new work may begin.
    pub(crate) fn is_shutting_down(&self) -> bool {
        self.shutting_down.load(Ordering::SeqCst) || self.is_forked()
    }

    /// Whether a shutdown has reached its second phase, in which calls fail with `Closed`.
    pub(crate) fn is_closing(&self) -> bool {
        self.closing.load(Ordering::Acquire) || self.is_forked()
    }

    /// Begins the first phase of a shutdown. Returns false if it had begun before.
    pub(crate) fn begin_shutdown(&self) -> bool {
        let is_first = !self.shutting_down.swap(true, Ordering::SeqCst);
        if is_first {
            self.broadcast(&Signal::Finishing);
            self.shutdown_begun.cancel();
        }
        is_first
    }

    /// Begins the second phase of a shutdown.
    pub(crate) fn begin_closing(&self) {
        self.begin_shutdown();
        if !self.closing.swap(true, Ordering::AcqRel) {
            self.broadcast(&Signal::Closing);
            self.closing_begun.cancel();
        }
    }

    /// Waits until a shutdown has begun. Do not call it in a fork.
    pub(crate) fn until_shutting_down(&self) -> impl Future<Output = ()> + Send + use<> {
        self.shutdown_begun.clone().cancelled_owned()
    }

    /// Waits until the second phase of a shutdown has begun. Do not call it in a fork.
    pub(crate) async fn until_closing(&self) {
        self.closing_begun.cancelled().await;
    }

    /// The servers of the service. They keep a shutdown in its first phase.
    pub(crate) fn servers(&self) -> &Arc<Running> {
        &self.servers
    }

    /// The runners of work-sets. Each returns once its results are stored.
    pub(crate) fn runners(&self) -> &Arc<Running> {
        &self.runners
    }

    /// Records why the coordinator ends, unless that is known.
    pub(super) fn note_end(&self, is_dropped: bool) {
        self.is_dropped.get_or_init(|| is_dropped && !self.is_shutting_down());
    }

    fn is_dropped(&self) -> bool {
        !self.is_forked() && self.is_dropped.get() == Some(&true)
    }

    /// Whether `error` only says that the coordinator shuts down. A fork has to hear its `Closed`.
    fn is_end_of_run(&self, error: &Error) -> bool {
        error.kind() == ErrorKind::Closed && !self.is_forked()
    }

    /// The result of a runner that `error` has ended. Only a shutdown on purpose is a success.
    pub(crate) fn end_run(&self, error: Error) -> Result<(), Error> {
        if self.is_end_of_run(&error) && !self.is_dropped() { Ok(()) } else { Err(self.explain(error)) }
    }

    /// Corrects the reason of a `Closed` if the coordinator was dropped.
    pub(crate) fn explain(&self, error: Error) -> Error {
        if error.kind() != ErrorKind::Closed || !self.is_dropped() {
            return error;
        }
        error.because("the coordinator was dropped; keep a clone of it while you use its recipes")
    }

    /// Holds back the `Closed` of a shutdown until the running work has ended and is stored. In a
    /// `try_join!`, an earlier error would drop that work.
    ///
    /// It does not wait for the whole shutdown, which may need a guard that the caller still holds.
    pub(crate) async fn after_running_work(&self, error: Error) -> Error {
        if self.is_end_of_run(&error) && self.is_shutting_down() {
            self.until_work_has_ended().await;
        }
        self.explain(error)
    }

    /// Waits until a shutdown has ended the running work, and its results are stored. Do not call it in
    /// a fork.
    pub(crate) async fn until_work_has_ended(&self) {
        self.until_closing().await;
        self.closed.run_until_cancelled(self.runners.until_empty()).await;
    }

    pub(crate) fn on_work_done(&self, idle: bool) {
        if idle && self.is_closing() {
            self.control(Control::Idle);
        }
    }

    /// Whether no engine holds or wants anything.
    ///
    /// A shutdown asks each time an engine becomes idle. The search resumes where it stopped,
    /// because a scan of 50,000 engines for each of them would starve the renewals.
    pub(crate) fn is_idle(&self) -> bool {
        let busy = self.first_busy(self.last_busy.load(Ordering::Relaxed)).or_else(|| self.first_busy(0));
        self.last_busy.store(busy.unwrap_or(0), Ordering::Relaxed);
        busy.is_none()
    }

    fn first_busy(&self, mut from: u64) -> Option<u64> {
        loop {
            let (id, listener) =
                lock(&self.state).listeners.range(from..).next().map(|(id, weak)| (*id, weak.upgrade()))?;
            if listener.is_some_and(|listener| !listener.is_idle()) {
                return Some(id);
            }
            from = id + 1;
        }
    }

    /// The kinds and names of the recipes that are not idle.
    pub(crate) fn unreleased(&self) -> Vec<String> {
        if self.is_forked() {
            return Vec::new();
        }
        let listeners = self.listeners();
        let busy = listeners.iter().filter(|listener| !listener.is_idle());
        // An engine is in both maps, and only `recipes` has its name.
        let busy: BTreeSet<_> = busy.map(|listener| Arc::as_ptr(listener).addr()).collect();
        let state = lock(&self.state);
        let named = state.recipes.iter().filter(|(_, recipe)| busy.contains(&recipe.as_ptr().addr()));
        named.map(|((kind, name), _)| format!("{kind} {name:?}")).collect()
    }

    /// Emits the last event, and ends the event streams.
    fn closed(&self) {
        self.stalls.clear(self);
        self.emit(Event::Closed);
        lock(&self.events).take();
        self.closed.cancel();
    }

    /// Handles the end of the supervisor, also a sudden one. Ends all grants and informs the
    /// engines, so that no caller waits forever and no engine keeps itself alive.
    pub(crate) fn abandon(&self) {
        let life = self.life();
        if let Some(life) = life {
            life.end(LossReason::Shutdown);
            self.session_down(life.epoch());
        }
        self.begin_closing();
        self.closed();
    }

    /// Waits until the coordinator is shut down.
    pub(crate) async fn until_closed(&self) {
        if !self.is_forked() {
            self.closed.cancelled().await;
        }
    }

    /// Waits until the supervisor has ended, and so has answered all messages that it ever will.
    pub(super) async fn until_unsupervised(&self) {
        if !self.is_forked() {
            self.control.closed().await;
        }
    }

    // Events, metrics and traces ------------------------------------------------------------------

    pub(crate) fn subscribe(&self) -> Events {
        if self.is_forked() {
            return Events::new(broadcast::channel(1).1);
        }
        let events = lock(&self.events);
        Events::new(events.as_ref().map_or_else(|| broadcast::channel(1).1, broadcast::Sender::subscribe))
    }

    /// Sends each later event to `reporter`. Only the first call counts.
    pub(crate) fn report_to(&self, reporter: Reporter) {
        drop(self.reporter.set(reporter));
    }

    pub(crate) fn emit(&self, event: Event) {
        self.meters.event(&event);
        self.emit_with(|| event);
    }

    /// Makes the event only if there is a listener, because grants come by the hundred thousand.
    fn emit_with(&self, event: impl FnOnce() -> Event) {
        let reporter = self.reporter.get();
        let events = lock(&self.events);
        let events = events.as_ref().filter(|events| events.receiver_count() > 0);
        if events.is_none() && reporter.is_none() {
            return;
        }
        let event = event();
        if let Some(reporter) = reporter {
            reporter.report(event.clone());
        }
        // The last listener may just have left.
        if let Some(events) = events {
            drop(events.send(event));
        }
    }

    /// Runs `task` in the span of this coordinator.
    pub(crate) fn in_span(&self, task: impl Future<Output = ()> + Send + 'static) -> BoxFuture<'static, ()> {
        let Identity { namespace, node, .. } = self.identity.clone();
        let backend = self.backend.backend;
        let span = move || tracing::info_span!("coordinator", namespace = %Visible(&namespace), node = %Visible(&node), backend);
        Box::pin(log::in_span(span, task))
    }

    /// The stalls that the last check has found.
    pub(crate) fn stalls(&self) -> Vec<Stall> {
        if self.is_forked() { Vec::new() } else { self.stalls.list() }
    }

    /// Reports at once that a stall of the election `name` has begun, changed or ended.
    pub(crate) fn declare_stall(&self, name: &Name, stall: Option<(&'static str, String)>) {
        self.stalls.declare(self, name.as_str(), stall);
    }

    pub(super) fn check_stalls(&self, of_session: Option<Stall>) {
        self.stalls.check(self, of_session);
    }

    pub(crate) fn meters(&self) -> &Meters {
        &self.meters
    }

    pub(crate) fn granted(&self, kind: &'static str, grant: &Grant) {
        show_grant(kind, grant);
        if kind == "election" {
            lock(&self.leading).insert(grant.token(), grant.clone());
        }
        self.meters.granted(kind, grant);
        self.emit_with(|| Event::Granted { kind, name: grant.name().into(), token: grant.token() });
    }

    /// Reports the end of `grant`, with the first reason that it got.
    pub(crate) fn ended(&self, kind: &'static str, grant: &Grant) {
        if kind == "election" {
            lock(&self.leading).remove(&grant.token());
        }
        let reason = grant.loss().unwrap_or(LossReason::Expired);
        let name = grant.name();
        let token = grant.token();
        let node = Visible(&self.identity.node);
        match kind {
            "election" => {
                log::info!(election = %Visible(name), %node, term = %token, %reason, "leadership ended")
            }
            _ => log::debug!(kind, name, %node, %token, %reason, "grant ended"),
        }
        self.meters.ended(kind, grant, reason);
        self.emit_with(|| Event::Ended { kind, name: grant.name().into(), token: grant.token(), reason });
    }

    /// Whether this process leads any election, by its own grant.
    pub(crate) fn leads(&self) -> bool {
        !self.is_forked() && lock(&self.leading).values().any(Grant::is_valid)
    }

    /// Whether this process leads an election in this term, by its own grant.
    pub(crate) fn leads_in(&self, term: Token) -> bool {
        lock(&self.leading).get(&term).is_some_and(Grant::is_valid)
    }
}

impl fmt::Debug for Shared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Hub").field("identity", &self.identity).finish_non_exhaustive()
    }
}

/// The error of a call that a shutdown has cut short.
pub(crate) fn closed(operation: &'static str, name: &str) -> Error {
    Error::new(ErrorKind::Closed, operation)
        .on(format_args!("\"{name}\""))
        .because("the coordinator was shut down or dropped; connect a new one")
}
