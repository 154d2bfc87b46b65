//! Runs the pure state machine of a recipe: feeds it what happened, does what it asks for.
//!
//! One engine serves all handles of one recipe name in one coordinator. It owns every commit that it sends; a caller's
//! future only waits for an answer, so dropping that future drops no commit (R5). Inputs are taken one at a time, by whichever
//! thread brought one; where the backend commits inline that is the caller's own thread, so that an uncontended lock costs no switch of threads.

mod cell;
mod machine;

use std::fmt;
use std::sync::{Arc, Mutex, Weak};

use tokio_util::sync::CancellationToken;

pub(crate) use machine::{Context, Driver, Input, Machine, Output};

use self::cell::{Cell, Item, Watch};
use crate::defects::{Bug, planted};
use crate::error::Error;
use crate::names::Collection;
use crate::runtime::{Instant, begin};
use crate::session::commands::Successor;
use crate::session::{Control, Grant, Lifetime, Listener, Shared, Signal};
use crate::spi::{Lineage, Outcome, Page, Txn, WatchTarget};
use crate::sync::lock;
use crate::visible::Visible;

/// The engine of one recipe name.
pub(crate) struct Engine<D: Driver> {
    pub(crate) callers: D::Callers,
    shared: Arc<Shared>,
    id: u64,
    cell: Mutex<Cell<D>>,
}

impl<D: Driver> Engine<D> {
    /// Starts an engine and tells it of the present session.
    pub(crate) fn start(shared: &Arc<Shared>, machine: D, callers: D::Callers) -> Arc<Self> {
        let id = shared.next_listener();
        let engine =
            Arc::new(Self { callers, shared: Arc::clone(shared), id, cell: Mutex::new(Cell::new(machine)) });
        let weak: Weak<Self> = Arc::downgrade(&engine);
        for signal in shared.register(id, weak) {
            engine.feed(Item::Signal(signal));
        }
        engine
    }

    pub(crate) fn shared(&self) -> &Arc<Shared> {
        &self.shared
    }

    /// Takes a caller's request. In a fork nothing comes of it: see [`Shared::refuse_fork`].
    pub(crate) fn request(self: &Arc<Self>, request: D::Request) {
        if self.shared.is_forked() {
            return;
        }
        self.feed(Item::Request(request));
    }

    fn feed(self: &Arc<Self>, item: Item<D::Request>) {
        {
            let mut cell = lock(&self.cell);
            cell.queue.push_back(item);
            if cell.draining {
                return;
            }
            cell.draining = true;
        }
        self.drain();
    }

    /// Takes items until none is left. Only one thread at a time; the others leave theirs in the queue.
    fn drain(self: &Arc<Self>) {
        let mut out = Vec::new();
        loop {
            let (life, lineage) = {
                let mut cell = lock(&self.cell);
                let Some(item) = cell.queue.pop_front() else {
                    cell.draining = false;
                    let idle = cell.machine.is_idle();
                    let (useless, until) = cell.keep(&self.shared);
                    drop(cell);
                    drop(useless);
                    until.into_iter().for_each(|until| self.arm(until));
                    self.shared.on_drained(idle);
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
            wake.into_iter().for_each(|at| self.arm(at));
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
            (Output::Watch { slot, target }, Some(life)) => self.watch(slot, target, life),
            (Output::Unwatch { slot }, _) => self.unwatch(slot),
            // Without a session there is nobody to ask; the next `SessionUp` starts anew.
            (Output::Commit { .. } | Output::List { .. } | Output::Watch { .. }, None) => {}
        }
    }

    fn commit(self: &Arc<Self>, tag: u64, txn: Txn, life: &Arc<Lifetime>) {
        let (life, engine) = (Arc::clone(life), Arc::clone(self));
        let task = Box::pin(async move {
            // The end of the session answers all that a machine has asked.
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
        let (epoch, life, engine) = (life.epoch(), Arc::clone(life), Arc::clone(self));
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

    fn watch(self: &Arc<Self>, slot: u8, target: WatchTarget, life: &Arc<Lifetime>) {
        // For whoever asks what a node waits for: the entry of the one ahead, or of the leader.
        tracing::debug!(node = %Visible(&self.shared.identity().node), ?target, "waits for a change");
        let stop = CancellationToken::new();
        let watch = {
            let mut cell = lock(&self.cell);
            cell.next_watch += 1;
            let id = cell.next_watch;
            if let Some(old) = cell.watches.insert(slot, Watch { id, stop: stop.clone() }) {
                old.stop.cancel();
            }
            id
        };
        let (epoch, session, engine) = (life.epoch(), Arc::clone(life.session()), Arc::downgrade(self));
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
                engine.feed(Item::Watched { epoch, slot, watch, event });
            }
        };
        self.shared.runtime().spawn("watch", Box::pin(task));
    }

    /// The stream of a session ends with it. A session that came back (the store forgot its end) has no watch any more, so it is of no use
    /// either.
    fn watch_ended(&self, epoch: u64) {
        if !planted(Bug::WatchEndIgnored) {
            self.shared.control(Control::SessionLost { epoch });
        }
    }

    fn unwatch(&self, slot: u8) {
        if let Some(watch) = lock(&self.cell).watches.remove(&slot) {
            watch.stop.cancel();
        }
    }

    /// Sees to it that a `Tick` comes at the instant `at` or before.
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
        f.debug_struct("Engine").field("id", &self.id).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
