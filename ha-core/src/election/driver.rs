//! Carries the deliveries of an election to its callers.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use tokio_util::sync::CancellationToken;

use super::leadership::Leadership;
use super::record::Predecessor;
use super::state::{Delivery, Elected, Request, State, Vacancy};
use crate::defects::{Bug, planted};
use crate::engine::{Callers, Driver, Engine};
use crate::log;
use crate::session::commands::Successor;
use crate::session::{Grant, Lifetime, LossReason, Shared};
use crate::sync::lock;
use crate::visible::Visible;

/// The callers of one election.
pub(super) struct ElectionCallers {
    /// The kind of its grants: `election`, `assignor` or `job`.
    pub(super) office: &'static str,
    pub(super) campaigns: Callers<Leadership>,
    /// The callers of resignations and of transfers.
    pub(super) changes: Callers<()>,
    /// The grants by leadership. Unlike [`Grants`](crate::engine::Grants), this keeps each shelter
    /// under the same lock as its grant, so that a drain cannot slip between the two.
    held: Mutex<BTreeMap<u64, Held>>,
    /// Fires when the engine is dropped, and ends the monitors of its heartbeats.
    pub(super) gone: CancellationToken,
}

/// A leadership whose grant has not ended.
struct Held {
    grant: Grant,
    /// A second grant, for work that a drain and a shutdown wait for: see [`Leadership::shelter`].
    shelter: Option<Grant>,
}

impl ElectionCallers {
    pub(super) fn new(office: &'static str) -> Self {
        Self {
            office,
            campaigns: Callers::default(),
            changes: Callers::default(),
            held: Mutex::default(),
            gone: CancellationToken::new(),
        }
    }

    /// Ends the grant of `leadership` and reports that. A drain does not end a sheltered one.
    pub(super) fn end(&self, shared: &Shared, leadership: u64, reason: LossReason) {
        let mut held = lock(&self.held);
        if reason == LossReason::Drained && held.get(&leadership).is_some_and(|it| it.shelter.is_some()) {
            return;
        }
        let Some(Held { grant, shelter }) = held.remove(&leadership) else { return };
        drop(held);
        grant.end(reason);
        if let Some(shelter) = shelter {
            shelter.end(reason);
        }
        shared.ended(self.office, &grant);
    }

    /// The grant of the latest leadership that has not been ended. It may have run out.
    pub(super) fn latest_grant(&self) -> Option<Grant> {
        lock(&self.held).last_key_value().map(|(_, held)| held.grant.clone())
    }

    /// Sets or removes the shelter of `leadership`. Returns false if its grant has ended.
    pub(super) fn set_shelter(&self, leadership: u64, shelter: Option<Grant>) -> bool {
        lock(&self.held).get_mut(&leadership).map(|held| held.shelter = shelter).is_some()
    }
}

impl Drop for ElectionCallers {
    fn drop(&mut self) {
        self.gone.cancel();
    }
}

impl Driver for State {
    type Callers = ElectionCallers;

    fn deliver(engine: &Arc<Engine<Self>>, delivery: Delivery, life: Option<&Arc<Lifetime>>) {
        let callers = &engine.callers;
        match delivery {
            Delivery::Elected(elected) => deliver_grant(engine, elected, life),
            Delivery::Rejected { caller, error } => callers.campaigns.answer(caller, Err(error)),
            Delivery::Ended { leadership, reason } => callers.end(engine.shared(), leadership, reason),
            Delivery::Resigned { caller } => callers.changes.answer(caller, Ok(())),
            Delivery::Transferred { caller, result } => callers.changes.answer(caller, result),
        }
    }

    fn grants(callers: &ElectionCallers) -> Vec<(u64, Grant)> {
        lock(&callers.held).iter().map(|(leadership, held)| (*leadership, held.grant.clone())).collect()
    }

    fn give_up(engine: &Arc<Engine<Self>>, leadership: u64, successor: Option<Successor>) {
        engine.request(Request::StepDown { leadership, successor });
    }
}

/// Hands a leadership to its caller, or back to the machine if the session has run out.
fn deliver_grant(engine: &Arc<Engine<State>>, elected: Elected, life: Option<&Arc<Lifetime>>) {
    let Elected { caller, candidacy, leadership, stamp, vacancy: Vacancy { predecessor, since, .. } } =
        elected;
    let life = match life {
        Some(life) if life.is_valid() => life,
        Some(life) if planted(Bug::ExpiredGrantHandedOut) => life,
        _ => return engine.request(Request::Undelivered { leadership, caller, candidacy }),
    };
    let callers = &engine.callers;
    let shared = engine.shared();
    let name = engine.name();
    let grant = Grant::new(callers.office, name.clone(), stamp, Arc::clone(life));
    let grant = if candidacy.drains_at_shutdown { grant.lasting().let_finish() } else { grant };
    let node = Visible(&shared.identity().node);
    log::info!(election = %Visible(name), %node, term = %grant.token(), ?predecessor, "elected");
    shared.granted(callers.office, &grant);
    if let Some(since) = since
        && predecessor != Predecessor::First
    {
        shared.meters().took_over(callers.office, &grant, shared.runtime().now().saturating_since(since));
    }
    lock(&callers.held).insert(leadership, Held { grant: grant.clone(), shelter: None });
    callers.campaigns.answer(caller, Ok(Leadership::new(Arc::clone(engine), leadership, grant, predecessor)));
}
