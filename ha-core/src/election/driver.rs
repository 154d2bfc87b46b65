//! Carries the deliveries of an election to those who wait for them.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;

use super::leadership::Leadership;
use super::state::{Delivery, Elected, Predecessor, Request, State};
use crate::defects::{Bug, planted};
use crate::engine::{Driver, Engine};
use crate::error::Error;
use crate::names::Name;
use crate::session::commands::Successor;
use crate::session::{Grant, Lifetime, LossReason};
use crate::sync::lock;
use crate::visible::Visible;

/// Callers of one kind, by number.
type Callers<T> = Mutex<BTreeMap<u64, oneshot::Sender<T>>>;

/// A leadership that has not ended.
struct Held {
    grant: Grant,
    /// The grant under which the holder works, while a drain and a shutdown are to wait for it.
    shelter: Option<Grant>,
}

/// Where callers of one election wait.
pub(super) struct Ports {
    /// What its grants are called.
    office: &'static str,
    name: Name,
    next: AtomicU64,
    campaigns: Callers<Result<Leadership, Error>>,
    resignations: Callers<()>,
    transfers: Callers<Result<(), Error>>,
    /// The grant that is held, to be ended when the state says so.
    grants: Mutex<BTreeMap<u64, Held>>,
    /// Fires when the engine is gone; ends the monitors of its heartbeats.
    pub(super) gone: CancellationToken,
}

impl Drop for Ports {
    fn drop(&mut self) {
        self.gone.cancel();
    }
}

impl Ports {
    pub(super) fn new(office: &'static str, name: Name) -> Self {
        Self {
            office,
            name,
            next: AtomicU64::new(1),
            campaigns: Callers::default(),
            resignations: Callers::default(),
            transfers: Callers::default(),
            grants: Mutex::default(),
            gone: CancellationToken::new(),
        }
    }

    pub(super) fn office(&self) -> &'static str {
        self.office
    }

    pub(super) fn name(&self) -> &Name {
        &self.name
    }

    fn register<T>(&self, callers: &Callers<T>) -> (u64, oneshot::Receiver<T>) {
        let id = self.next.fetch_add(1, Ordering::Relaxed);
        let (sender, receiver) = oneshot::channel();
        lock(callers).insert(id, sender);
        (id, receiver)
    }

    pub(super) fn wait_campaign(&self) -> (u64, oneshot::Receiver<Result<Leadership, Error>>) {
        self.register(&self.campaigns)
    }

    pub(super) fn cancel_campaign(&self, caller: u64) {
        lock(&self.campaigns).remove(&caller);
    }

    pub(super) fn wait_resignation(&self) -> (u64, oneshot::Receiver<()>) {
        self.register(&self.resignations)
    }

    pub(super) fn wait_transfer(&self) -> (u64, oneshot::Receiver<Result<(), Error>>) {
        self.register(&self.transfers)
    }

    /// Ends the grant `leadership`, if it has not ended before.
    pub(super) fn end(&self, leadership: u64, reason: LossReason) -> Option<Grant> {
        let mut grants = lock(&self.grants);
        if reason == LossReason::Drained && grants.get(&leadership)?.shelter.is_some() {
            return None;
        }
        let Held { grant, shelter } = grants.remove(&leadership)?;
        drop(grants);
        grant.end(reason);
        shelter.inspect(|shelter| shelter.end(reason));
        Some(grant)
    }

    /// Sets or removes the shelter of `leadership`. False if that has ended.
    pub(super) fn shelter(&self, leadership: u64, shelter: Option<Grant>) -> bool {
        lock(&self.grants).get_mut(&leadership).map(|held| held.shelter = shelter).is_some()
    }
}

/// Answers a caller, who may have stopped waiting.
fn answer<T>(callers: &Callers<T>, caller: u64, value: T) {
    let sender = lock(callers).remove(&caller);
    if let Some(sender) = sender {
        // What comes back undelivered is dropped: a leadership resigns itself.
        drop(sender.send(value).err());
    }
}

fn elect(engine: &Arc<Engine<State>>, life: Option<&Arc<Lifetime>>, elected: Elected) {
    let Elected { caller, candidacy, leadership, stamp, predecessor, vacant_since } = elected;
    let Some(life) = life.filter(|life| life.is_valid() || planted(Bug::ExpiredGrantHandedOut)) else {
        engine.request(Request::Undelivered { leadership, caller, candidacy });
        return;
    };
    let callers = &engine.callers;
    let grant = Grant::new(callers.office, callers.name.clone(), stamp, Arc::clone(life));
    let node = Visible(&engine.shared().identity().node);
    tracing::info!(election = %Visible(&callers.name), %node, term = %grant.token(), ?predecessor, "elected");
    let shared = engine.shared();
    shared.granted(callers.office, &grant);
    if let (Some(since), true) = (vacant_since, predecessor != Predecessor::First) {
        shared.meters().took_over(callers.office, &grant, shared.runtime().now().saturating_since(since));
    }
    lock(&callers.grants).insert(leadership, Held { grant: grant.clone(), shelter: None });
    let held = Leadership::new(Arc::clone(engine), leadership, grant, predecessor);
    answer(&callers.campaigns, caller, Ok(held));
}

impl Driver for State {
    type Callers = Ports;

    fn grants(callers: &Ports) -> Vec<(u64, Grant)> {
        lock(&callers.grants).iter().map(|(id, held)| (*id, held.grant.clone())).collect()
    }

    fn give_up(engine: &Arc<Engine<Self>>, leadership: u64, successor: Option<Successor>) {
        engine.request(Request::StepDown { leadership, successor });
    }

    fn deliver(engine: &Arc<Engine<Self>>, delivery: Delivery, life: Option<&Arc<Lifetime>>) {
        let callers = &engine.callers;
        match delivery {
            Delivery::Elected(elected) => elect(engine, life, elected),
            Delivery::Rejected { caller, error } => answer(&callers.campaigns, caller, Err(error)),
            Delivery::Resigned { caller } => answer(&callers.resignations, caller, ()),
            Delivery::Transferred { caller, result } => answer(&callers.transfers, caller, result),
            Delivery::Ended { leadership, reason } => {
                if let Some(grant) = callers.end(leadership, reason) {
                    engine.shared().ended(callers.office, &grant);
                }
            }
        }
    }
}
