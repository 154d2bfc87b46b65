//! Runs the state machine of a recipe, and holds the kit that recipes are built from.
//!
//! A recipe is a pure [`Machine`]: it takes an [`Input`] and returns [`Output`]s. An [`Engine`]
//! turns the outputs into commits, listings, watches and timers, and feeds their results back as
//! inputs. All handles of one recipe name in one coordinator share an engine.
//!
//! The engine owns every commit that it sends (C1). A caller's future only waits for an answer, so
//! dropping it is one more input and never cuts a request short (R5). The engine also filters the
//! inputs. A machine sees no answer of an earlier session or of a replaced watch, and it learns of
//! a rollback before any data of the new generation (C4). Every retry passes through the engine, so
//! it also notices [stalls].
//!
//! The engine has no task. The thread that brings an input runs the machine, and other threads
//! leave their inputs in a queue meanwhile. An uncontended lock therefore needs no switch of
//! threads on a backend that commits inline.
//!
//! | part of the kit | its job |
//! |---|---|
//! | [`SessionState`] | the session, the hold and the back-off |
//! | [`Pending`] | the requests under way, each with its purpose |
//! | [`Reconciler`], [`Orphans`] | the scan after a rollback |
//! | [`Callers`], [`Grants`] | the callers that wait, and the grants that they hold |
//! | [`Latest`] | the view of a machine that only observes |
//! | [`holding`] | runs a handler for each grant, until a shutdown |

mod callers;
pub(crate) mod holding;
mod latest;
mod machine;
mod pending;
mod reconcile;
mod session_state;
mod stalls;
#[cfg(test)]
mod tests;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, Weak};

use tokio_util::sync::CancellationToken;

pub(crate) use callers::{Callers, Grants};
pub(crate) use latest::Latest;
pub(crate) use machine::{Context, Driver, Input, Machine, Output, SAMPLE, invariant};
pub(crate) use pending::Pending;
pub(crate) use reconcile::{Orphans, Reconciler, scan_page};
pub(crate) use session_state::SessionState;

use crate::defects::{Bug, planted};
use crate::error::Error;
use crate::log;
use crate::names::{Collection, Name};
use crate::runtime::{Instant, begin};
use crate::session::commands::Successor;
use crate::session::stalls::{Access, Progress, Stall};
use crate::session::{Control, Grant, Lifetime, Listener, Shared, Signal};
use crate::spi::{Lineage, Listing, Outcome, Page, Txn, WatchEvent, WatchTarget};
use crate::stored::Kind;
use crate::sync::lock;
use crate::visible::Visible;

/// The engine of one recipe name.
pub(crate) struct Engine<D: Driver> {
    pub(crate) callers: D::Callers,
    shared: Arc<Shared>,
    /// The recipe that its stalls name.
    recipe: &'static str,
    name: Name,
    id: u64,
    cell: Mutex<Cell<D>>,
    /// Shared with the cell, so that a check need not wait for a step.
    progress: Arc<Mutex<Progress>>,
}

impl<D: Driver> Engine<D> {
    /// Returns the engine of `label` and `name`. If there is none, starts one with the parts of
    /// `make`. The label tells apart the engines of all recipes, and `recipe` is for its stalls.
    pub(crate) fn of(
        shared: &Arc<Shared>,
        recipe: Kind,
        label: impl Into<Cow<'static, str>>,
        name: &Name,
        make: impl FnOnce() -> (D, D::Callers),
    ) -> Arc<Self> {
        shared.recipe(label, name, || {
            let (machine, callers) = make();
            Self::start(shared, recipe, name.clone(), machine, callers)
        })
    }

    /// Starts an engine that no other handle shares.
    pub(crate) fn start(
        shared: &Arc<Shared>,
        recipe: Kind,
        name: Name,
        machine: D,
        callers: D::Callers,
    ) -> Arc<Self> {
        let id = shared.next_listener();
        let cell = Cell::new(machine);
        let engine = Arc::new(Self {
            callers,
            shared: Arc::clone(shared),
            recipe: recipe.name_in_stalls(),
            name,
            id,
            progress: Arc::clone(&cell.progress),
            cell: Mutex::new(cell),
        });
        let weak: Weak<Self> = Arc::downgrade(&engine);
        for signal in shared.register(id, weak) {
            engine.feed(Item::Signal(signal));
        }
        engine
    }

    pub(crate) fn shared(&self) -> &Arc<Shared> {
        &self.shared
    }

    pub(crate) fn name(&self) -> &Name {
        &self.name
    }

    /// Feeds a caller's request to the machine. Does nothing in a fork: see
    /// [`Shared::refuse_fork`].
    pub(crate) fn request(self: &Arc<Self>, request: D::Request) {
        if self.shared.is_forked() {
            return;
        }
        self.feed(Item::Request(request));
    }

    /// Notes a failure that no answer of the store shows, so that it is reported as a stall.
    pub(crate) fn note_failure(&self, error: &Error) {
        lock(&self.progress).note(error, Access::Change, self.shared.runtime().now());
    }

    fn feed(self: &Arc<Self>, item: Item<D::Request>) {
        {
            let mut cell = lock(&self.cell);
            cell.queue.push_back(item);
            if cell.is_running {
                return;
            }
            cell.is_running = true;
        }
        self.run_queue();
    }

    /// Runs the machine until the queue is empty. The cell is unlocked while outputs are carried
    /// out, because they can feed further items.
    fn run_queue(self: &Arc<Self>) {
        let _guard = ShutDownOnPanic::new(&self.shared);
        let mut out = Vec::new();
        loop {
            let (life, lineage) = {
                let mut cell = lock(&self.cell);
                let Some(item) = cell.queue.pop_front() else {
                    cell.is_running = false;
                    let idle = cell.machine.is_idle();
                    let linger = cell.linger(&self.shared);
                    drop(cell);
                    match linger {
                        Linger::Until(at) => self.arm(at),
                        Linger::No(itself) => drop(itself),
                    }
                    self.shared.on_work_done(idle);
                    return;
                };
                cell.take(item, &self.shared, &mut out);
                if cell.itself.is_none() && !cell.machine.is_idle() {
                    cell.itself = Some(Arc::clone(self));
                }
                (cell.life.clone(), cell.lineage)
            };
            for output in out.drain(..) {
                self.carry_out(output, life.as_ref(), lineage);
            }
            let wake = lock(&self.cell).machine.next_wake();
            if let Some(at) = wake {
                self.arm(at);
            }
        }
    }

    fn carry_out(
        self: &Arc<Self>,
        output: Output<D::Delivery>,
        life: Option<&Arc<Lifetime>>,
        lineage: Lineage,
    ) {
        match (output, life) {
            (Output::Deliver(delivery), life) => D::deliver(self, delivery, life),
            (Output::Reconciled, _) => self.shared.reconciled(self.id, lineage.generation()),
            (Output::Commit { tag, txn }, Some(life)) => self.commit(tag, txn.asked_in(lineage), life),
            (Output::List { tag, collection, page }, Some(life)) => self.list(tag, collection, page, life),
            (Output::Watch { watch_id, target }, Some(life)) => self.watch(watch_id, target, life),
            (Output::Unwatch { watch_id }, _) => self.unwatch(watch_id),
            // Without a session nothing can be sent. The machine starts again at `SessionUp`.
            (Output::Commit { .. } | Output::List { .. } | Output::Watch { .. }, None) => {}
        }
    }

    fn commit(self: &Arc<Self>, tag: u64, txn: Txn, life: &Arc<Lifetime>) {
        let txn = if D::is_lasting(&txn) { txn.lasting() } else { txn };
        let life = Arc::clone(life);
        let engine = Arc::clone(self);
        let task = Box::pin(async move {
            // If the session ends first, `SessionDown` is the answer.
            let Some(permit) = life.throttle().pass(txn.only_asks()).await else { return };
            let outcome = life.session().commit(txn).await;
            drop(permit);
            engine.committed(life.epoch(), tag, outcome);
        });
        if self.shared.capabilities().commits_inline {
            begin(self.shared.runtime(), "commit", task);
        } else {
            self.shared.runtime().spawn("commit", task);
        }
    }

    fn committed(self: &Arc<Self>, epoch: u64, tag: u64, outcome: Result<Outcome, Error>) {
        match &outcome {
            Ok(outcome) => self.shared.observe(outcome.lineage()),
            Err(error) => self.shared.observe_error(epoch, error),
        }
        self.feed(Item::Committed { epoch, tag, outcome });
    }

    fn list(self: &Arc<Self>, tag: u64, collection: Collection, page: Page, life: &Arc<Lifetime>) {
        let epoch = life.epoch();
        let life = Arc::clone(life);
        let engine = Arc::clone(self);
        let task = async move {
            let Some(permit) = life.throttle().pass(false).await else { return };
            let listing = life.session().list(&collection, page).await;
            drop(permit);
            match &listing {
                Ok(listing) => engine.shared.observe(listing.lineage()),
                Err(error) => engine.shared.observe_error(epoch, error),
            }
            engine.feed(Item::Listed { epoch, tag, listing });
        };
        self.shared.runtime().spawn("list", Box::pin(task));
    }

    fn watch(self: &Arc<Self>, watch_id: u8, target: WatchTarget, life: &Arc<Lifetime>) {
        // This line shows an operator which entry a waiter or a candidate is blocked by.
        log::debug!(node = %Visible(&self.shared.identity().node), ?target, "waits for a change");
        let stop = CancellationToken::new();
        let serial = {
            let mut cell = lock(&self.cell);
            cell.next_watch += 1;
            let serial = cell.next_watch;
            if let Some(old) = cell.watches.insert(watch_id, Watch { serial, stop: stop.clone() }) {
                old.stop.cancel();
            }
            serial
        };
        let epoch = life.epoch();
        let session = Arc::clone(life.session());
        let engine = Arc::downgrade(self);
        let task = async move {
            let mut events = session.watch(target);
            loop {
                let event = tokio::select! {
                    biased;
                    () = stop.cancelled() => return,
                    event = events.next() => event,
                };
                let Some(engine) = engine.upgrade() else { return };
                let Some(event) = event else {
                    engine.watch_ended(epoch);
                    return;
                };
                if let Some(lineage) = event.lineage() {
                    engine.shared.observe(lineage);
                }
                engine.feed(Item::Watched { epoch, watch_id, serial, event });
            }
        };
        self.shared.runtime().spawn("watch", Box::pin(task));
    }

    /// Reports the session as lost, because a watch ends only with its session. A rollback can
    /// restore that session in the store, but not its watches.
    fn watch_ended(&self, epoch: u64) {
        if planted(Bug::WatchEndIgnored) {
            return;
        }
        self.shared.control(Control::SessionLost { epoch });
    }

    fn unwatch(&self, watch_id: u8) {
        if let Some(watch) = lock(&self.cell).watches.remove(&watch_id) {
            watch.stop.cancel();
        }
    }

    /// Makes sure that a `Tick` comes at `at` or earlier.
    fn arm(self: &Arc<Self>, at: Instant) {
        {
            let mut cell = lock(&self.cell);
            if cell.armed.first().is_some_and(|armed| *armed <= at) {
                return;
            }
            cell.armed.insert(at);
        }
        let engine = Arc::downgrade(self);
        let sleep = self.shared.runtime().sleep_until(at);
        let task = async move {
            sleep.await;
            if let Some(engine) = engine.upgrade() {
                engine.feed(Item::Tick { armed: at });
            }
        };
        self.shared.runtime().spawn("tick", Box::pin(task));
    }
}

impl<D: Driver> Listener for Engine<D> {
    fn signal(self: Arc<Self>, signal: Signal) {
        if D::OBEYS || !matches!(signal, Signal::Commands) {
            self.feed(Item::Signal(signal));
        }
    }

    fn stall(&self, now: Instant) -> Option<Stall> {
        // A step on another thread may be blocked in a subscriber, and must not delay the renewals.
        let is_idle = self.cell.try_lock().is_ok_and(|cell| cell.machine.is_idle());
        let trouble = lock(&self.progress).check(now, self.shared.identity().ttl, is_idle);
        let name = self.name.as_str();
        if let Some(trouble) = trouble {
            return Some(trouble.into_stall(self.recipe, name, &self.shared));
        }
        if let Some(message) = D::overdue_work(&self.callers, now) {
            return Some(Stall::of_overdue_work(self.recipe, name, message, &self.shared));
        }
        Some(Stall::of_heartbeat(self.recipe, name, D::withholds(&self.callers)?, &self.shared))
    }

    fn withholding_mark(&self) -> Option<Txn> {
        D::withholding_mark(self)
    }

    fn grants(&self) -> Vec<(u64, Grant)> {
        D::grants(&self.callers)
    }

    fn give_up(self: Arc<Self>, grant: u64, successor: Option<Successor>) {
        D::give_up(&self, grant, successor);
    }

    fn is_idle(&self) -> bool {
        let cell = lock(&self.cell);
        cell.queue.is_empty() && cell.machine.is_idle()
    }
}

impl<D: Driver> Drop for Engine<D> {
    fn drop(&mut self) {
        if self.shared.is_forked() {
            return;
        }
        let watches = std::mem::take(&mut lock(&self.cell).watches);
        watches.into_values().for_each(|watch| watch.stop.cancel());
        self.shared.deregister(self.id);
    }
}

impl<D: Driver> fmt::Debug for Engine<D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Engine").field("name", &self.name).finish_non_exhaustive()
    }
}

/// The part of an engine that its lock protects: the machine, and the inputs that wait for it.
struct Cell<D: Driver> {
    machine: D,
    queue: VecDeque<Item<D::Request>>,
    /// Whether a thread runs [`Engine::run_queue`].
    is_running: bool,
    life: Option<Arc<Lifetime>>,
    /// The number of the latest session that the machine knows.
    epoch: u64,
    lineage: Lineage,
    watches: BTreeMap<u8, Watch>,
    next_watch: u64,
    /// The instants of the timers that run.
    armed: BTreeSet<Instant>,
    /// Keeps the engine alive without a handle: see [`Cell::linger`].
    itself: Option<Arc<Engine<D>>>,
    idle_since: Option<Instant>,
    progress: Arc<Mutex<Progress>>,
}

impl<D: Driver> Cell<D> {
    fn new(machine: D) -> Self {
        Self {
            machine,
            queue: VecDeque::new(),
            is_running: false,
            life: None,
            epoch: 0,
            lineage: Lineage::default(),
            watches: BTreeMap::new(),
            next_watch: 0,
            armed: BTreeSet::new(),
            itself: None,
            idle_since: None,
            progress: Arc::default(),
        }
    }

    /// Decides whether the engine outlives its handles.
    ///
    /// A busy engine has to, because it may have to retry a release. An idle engine stays until a
    /// renewal was sent a ttl after its last work. Until then a failover could undo a release, and
    /// only this engine would delete the restored entry.
    fn linger(&mut self, shared: &Shared) -> Linger<D> {
        if self.itself.is_none() || !self.machine.is_idle() {
            self.idle_since = None;
            return Linger::No(None);
        }
        let now = shared.runtime().now();
        let since = *self.idle_since.get_or_insert(now);
        let wait = self.life.as_ref().and_then(|life| Some((life, life.session().ttl()?)));
        match wait {
            Some((life, ttl)) if !shared.is_closing() && !shared.is_crowded() => {
                let until = since + ttl;
                if life.renewed_at() >= until {
                    return Linger::No(self.itself.take());
                }
                Linger::Until(if now < until { until } else { now + ttl / 4 })
            }
            _ => Linger::No(self.itself.take()),
        }
    }

    /// Feeds one item to the machine, together with the rollback that the item may reveal.
    fn take(&mut self, item: Item<D::Request>, shared: &Shared, out: &mut Vec<Output<D::Delivery>>) {
        if D::OBEYS && matches!(item, Item::Signal(Signal::SessionUp { .. } | Signal::Commands)) {
            self.machine.obey(&shared.commands());
        }
        let newer = item.lineage().filter(|lineage| lineage.generation() > self.lineage.generation());
        // The store may have rolled back before this engine started. The machine then needs the
        // session first, to delete the restored entries of engines that were dropped.
        let late = newer.filter(|lineage| item.session_is_older(*lineage));
        // Otherwise the machine learns of the rollback before any data of the new generation.
        if let Some(lineage) = newer
            && late.is_none()
        {
            self.lineage = lineage;
            self.step(Input::Rollback { hold_until: lineage.hold_until() }, shared, out);
        }
        if let Some(input) = self.admit(item) {
            let is_down = matches!(input, Input::SessionDown);
            self.step(input, shared, out);
            // All grants have ended with the session, so no later renewal has to wait for a scan.
            out.extend(is_down.then_some(Output::Reconciled));
        }
        if let Some(lineage) = late {
            self.step(Input::Rollback { hold_until: lineage.hold_until() }, shared, out);
        }
    }

    fn step(&mut self, input: Input<D::Request>, shared: &Shared, out: &mut Vec<Output<D::Delivery>>) {
        let none = AtomicU64::new(0);
        let numbers = self.life.as_ref().map_or(&none, |life| life.numbers());
        let ttl = self.life.as_ref().and_then(|life| life.session().ttl());
        let now = shared.runtime().now();
        let wall = shared.runtime().wall_clock();
        stalls::note_input(&self.progress, &input, now);
        if D::HEEDS_OUTAGES
            && let Some(outage) = shared.outages().latest(now)
        {
            self.machine.note_outage(outage);
        }
        let earlier = out.len();
        self.machine.step(input, &Context { now, wall, numbers, ttl }, out);
        if self.life.is_some() {
            out[earlier..].iter().for_each(|output| stalls::note_output(&self.progress, output));
        }
    }

    /// Turns an item into an input. Returns `None` for one of an earlier session or a replaced
    /// watch.
    fn admit(&mut self, item: Item<D::Request>) -> Option<Input<D::Request>> {
        match item {
            Item::Request(request) => Some(Input::Request(request)),
            Item::Tick { armed } => {
                self.armed.remove(&armed);
                Some(Input::Tick)
            }
            Item::Signal(signal) => self.admit_signal(signal),
            Item::Committed { epoch, tag, outcome } if epoch == self.epoch && self.life.is_some() => {
                let old = outcome.as_ref().is_ok_and(|outcome| self.is_stale(outcome.lineage()));
                Some(if old { Input::Stale { tag } } else { Input::Committed { tag, outcome } })
            }
            Item::Listed { epoch, tag, listing } if epoch == self.epoch && self.life.is_some() => {
                let old = listing.as_ref().is_ok_and(|listing| self.is_stale(listing.lineage()));
                Some(if old { Input::Stale { tag } } else { Input::Listed { tag, listing } })
            }
            Item::Watched { epoch, watch_id, serial, event }
                if epoch == self.epoch && self.life.is_some() =>
            {
                let current = self.watches.get(&watch_id).is_some_and(|current| current.serial == serial);
                let old = event.lineage().is_some_and(|lineage| self.is_stale(lineage));
                (current && !old).then_some(Input::Watched { watch_id, event })
            }
            Item::Committed { .. } | Item::Listed { .. } | Item::Watched { .. } => None,
        }
    }

    fn admit_signal(&mut self, signal: Signal) -> Option<Input<D::Request>> {
        match signal {
            Signal::SessionUp { life, lineage } => {
                if life.epoch() <= self.epoch {
                    return None;
                }
                if !self.is_stale(lineage) {
                    self.lineage = lineage;
                }
                self.epoch = life.epoch();
                let session = life.session().id().clone();
                self.life = Some(life);
                Some(Input::SessionUp { session, hold_until: self.lineage.hold_until() })
            }
            Signal::SessionDown { epoch } => {
                let known = self.life.take().is_some();
                self.epoch = self.epoch.max(epoch);
                std::mem::take(&mut self.watches).into_values().for_each(|watch| watch.stop.cancel());
                known.then_some(Input::SessionDown)
            }
            // `take` has passed it on, if its generation is new.
            Signal::Rollback(_) => None,
            Signal::Finishing if D::SERVES_WORK => {
                self.machine.begin_finishing();
                Some(Input::Tick)
            }
            Signal::Finishing => Some(Input::Closing),
            Signal::Closing => D::SERVES_WORK.then_some(Input::Closing),
            Signal::Commands => Some(Input::Tick),
        }
    }

    /// Whether `lineage` is from before a rollback that the machine knows.
    fn is_stale(&self, lineage: Lineage) -> bool {
        if planted(Bug::OldHistoryBelieved) {
            return false;
        }
        lineage.generation() < self.lineage.generation()
    }
}

/// Shuts the coordinator down at once if a step unwinds.
///
/// The engine never runs again after that. With a session that lives on, its entries would block
/// other processes forever.
struct ShutDownOnPanic<'a> {
    shared: &'a Shared,
    /// A guard that is dropped in a panic of the service also runs a step.
    was_panicking: bool,
}

impl<'a> ShutDownOnPanic<'a> {
    fn new(shared: &'a Shared) -> Self {
        Self { shared, was_panicking: std::thread::panicking() }
    }
}

impl Drop for ShutDownOnPanic<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() && !self.was_panicking {
            self.shared.control(Control::Shutdown { deadline: self.shared.runtime().now(), done: None });
        }
    }
}

/// Whether an idle engine waits before it ends.
enum Linger<D: Driver> {
    /// The engine decides again at this instant.
    Until(Instant),
    /// No timer is needed. A reference of the engine to itself is dropped once the cell is
    /// unlocked.
    No(Option<Arc<Engine<D>>>),
}

/// A watch that runs for the machine.
struct Watch {
    serial: u64,
    stop: CancellationToken,
}

/// An input before [`Cell::admit`] has filtered it. An answer carries the epoch of its session.
enum Item<R> {
    Signal(Signal),
    Request(R),
    Committed { epoch: u64, tag: u64, outcome: Result<Outcome, Error> },
    Listed { epoch: u64, tag: u64, listing: Result<Listing, Error> },
    Watched { epoch: u64, watch_id: u8, serial: u64, event: WatchEvent },
    Tick { armed: Instant },
}

impl<R> Item<R> {
    /// The generation of the store that the item comes from.
    fn lineage(&self) -> Option<Lineage> {
        match self {
            Self::Signal(Signal::SessionUp { lineage, .. } | Signal::Rollback(lineage)) => Some(*lineage),
            Self::Committed { outcome: Ok(outcome), .. } => Some(outcome.lineage()),
            Self::Committed { outcome: Err(error), .. } => error.lineage(),
            Self::Listed { listing: Ok(listing), .. } => Some(listing.lineage()),
            Self::Watched { event, .. } => event.lineage(),
            Self::Signal(
                Signal::SessionDown { .. } | Signal::Finishing | Signal::Closing | Signal::Commands,
            )
            | Self::Request(_)
            | Self::Listed { .. }
            | Self::Tick { .. } => None,
        }
    }

    /// Whether the item announces a session that was opened before the generation of `lineage`.
    fn session_is_older(&self, lineage: Lineage) -> bool {
        let Self::Signal(Signal::SessionUp { life, .. }) = self else { return false };
        life.generation() < lineage.generation()
    }
}
