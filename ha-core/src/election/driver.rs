//! Carries the deliveries of an election to its callers.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use tokio_util::sync::CancellationToken;

use super::leadership::Leadership;
use super::office::Office;
use super::record::{Keys, Predecessor, WithheldRecord, encode};
use super::state::{Delivery, Elected, Request, State, Vacancy};
use crate::defects::{Bug, planted};
use crate::engine::{Callers, Driver, Engine, Latest};
use crate::log;
use crate::names::Key;
use crate::session::commands::Successor;
use crate::session::{Grant, Lifetime, LossReason, Missed, Monitor, Shared};
use crate::spi::Txn;
use crate::sync::lock;
use crate::visible::Visible;

/// The office of a half of a term on two stores. It has no events and no metrics, because it is no term.
pub(super) const HALF: &str = "half";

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
    /// Wakes its readers when a term begins.
    pub(super) began: Latest<()>,
    pub(super) heartbeats: Arc<Monitor>,
    /// Fires when the engine is dropped, and ends that monitor.
    gone: CancellationToken,
    withheld: Option<Key>,
    /// The successor that an operator has named last. A half passes it on to the other one.
    pub(super) successor: Mutex<Option<Successor>>,
}

/// A leadership whose grant has not ended.
struct Held {
    grant: Grant,
    /// A second grant, for work that a drain and a shutdown wait for: see [`Leadership::shelter`].
    shelter: Option<Grant>,
}

impl ElectionCallers {
    pub(super) fn new(office: &'static str, keys: &Keys) -> Self {
        Self {
            office,
            campaigns: Callers::default(),
            changes: Callers::default(),
            held: Mutex::default(),
            began: Latest::default(),
            heartbeats: Arc::default(),
            gone: CancellationToken::new(),
            withheld: keys.withheld.clone(),
            successor: Mutex::default(),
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
        if self.office != HALF {
            shared.ended(self.office, &grant);
        }
    }

    /// Why a missed heartbeat keeps this node from campaigning, if it does.
    pub(super) fn withholds(&self) -> Option<String> {
        let Missed { limit, is_of_term, is_work_hung } = self.heartbeats.missed()?;
        if !is_work_hung && self.campaigns.is_empty() {
            return None;
        }
        let advice = if is_of_term {
            "the work of its last term has not ended"
        } else {
            "feed it also while the node waits, or attach it with `term_heartbeat`"
        };
        Some(format!("a heartbeat was not fed for {limit:?}, so this node does not campaign; {advice}"))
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
            Delivery::Elected(elected) => deliver_grant(engine, *elected, life),
            Delivery::Rejected { caller, error } => callers.campaigns.answer(caller, Err(error)),
            Delivery::Ended { leadership, reason } => callers.end(engine.shared(), leadership, reason),
            Delivery::Resigned { caller } => callers.changes.answer(caller, Ok(())),
            Delivery::Transferred { caller, result } => callers.changes.answer(caller, result),
        }
    }

    fn withholds(callers: &ElectionCallers) -> Option<String> {
        callers.withholds()
    }

    fn withholding_mark(engine: &Engine<Self>) -> Option<Txn> {
        let key = engine.callers.withheld.clone()?;
        let takes_part = !engine.callers.campaigns.is_empty() || !lock(&engine.callers.held).is_empty();
        if !takes_part || planted(Bug::WithheldInSilence) {
            return None;
        }
        Some(Txn::new().create(key, encode(&WithheldRecord::of(&engine.shared().identity().node))))
    }

    fn grants(callers: &ElectionCallers) -> Vec<(u64, Grant)> {
        lock(&callers.held).iter().map(|(leadership, held)| (*leadership, held.grant.clone())).collect()
    }

    fn give_up(engine: &Arc<Engine<Self>>, leadership: u64, successor: Option<Successor>) {
        lock(&engine.callers.successor).clone_from(&successor);
        engine.request(Request::StepDown { leadership, successor });
    }
}

/// Reports the heartbeats of the election to its machine from now on.
pub(super) fn monitor_heartbeats(office: &Office) {
    let callers = office.callers();
    let request = office.weak_requests();
    callers.heartbeats.start(office.shared().runtime(), &callers.gone, move |is_healthy| {
        request(Request::Health(is_healthy))
    });
}

/// Makes the grant of a leadership, or gives that back to the machine if the session has run out.
fn deliver_grant(engine: &Arc<Engine<State>>, elected: Elected, life: Option<&Arc<Lifetime>>) {
    let life = match life {
        Some(life) if life.is_valid() => life,
        Some(life) if planted(Bug::ExpiredGrantHandedOut) => life,
        _ => return engine.request(elected.undelivered()),
    };
    let stamp = elected.stamp.clone();
    let grant = Grant::new(engine.callers.office, engine.name().clone(), stamp, Arc::clone(life));
    let grant = if elected.candidacy.winds_down_at_shutdown { grant.lasting().let_finish() } else { grant };
    begin_term(&Office::OneStore(Arc::clone(engine)), elected, grant);
}

/// Reports a new term, and hands its leadership to the caller.
pub(super) fn begin_term(office: &Office, elected: Elected, grant: Grant) {
    let Elected { caller, candidacy, leadership, vacancy: Vacancy { predecessor, since, .. }, .. } = elected;
    let callers = office.callers();
    let shared = office.shared();
    if callers.office != HALF {
        let node = Visible(&shared.identity().node);
        log::info!(election = %Visible(office.name()), %node, term = %grant.token(), ?predecessor, "elected");
        shared.granted(callers.office, &grant);
    }
    if let Some(since) = since
        && predecessor != Predecessor::First
    {
        shared.meters().took_over(callers.office, &grant, shared.runtime().now().saturating_since(since));
    }
    // The term begins here, because a service that hangs may never take its grant.
    if !candidacy.heartbeats.is_empty() {
        monitor_heartbeats(office);
    }
    callers.heartbeats.begin_term(&grant, candidacy.heartbeats, shared.runtime().now());
    if callers.office == "election" {
        grant.set_predecessor(&predecessor);
    }
    lock(&callers.held).insert(leadership, Held { grant: grant.clone(), shelter: None });
    callers.began.update(|()| {});
    callers.campaigns.answer(caller, Ok(Leadership::new(office.clone(), leadership, grant, predecessor)));
}
