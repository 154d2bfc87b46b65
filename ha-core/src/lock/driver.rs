//! Carries the deliveries of a queue to those who wait for them.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex as StdMutex};

use super::held::Held;
use super::inbox::{Answer, Inbox};
use super::record::{Kind, Share};
use super::state::{Delivery, Patience, Request, State};
use crate::defects::{Bug, planted};
use crate::engine::{Driver, Engine};
use crate::error::{Error, ErrorKind};
use crate::names::Name;
use crate::session::commands::Successor;
use crate::session::{Grant, Lifetime, LossReason};
use crate::spi::Stamp;
use crate::sync::lock;

/// Where callers of one lock wait.
pub(super) struct Ports {
    name: Name,
    kind: Kind,
    next: AtomicU64,
    inbox: Inbox,
    /// The grants of places that are held, to be ended if the store forgets them.
    grants: StdMutex<BTreeMap<u64, Grant>>,
}

impl Ports {
    pub(super) fn new(name: Name, kind: Kind) -> Self {
        Self { name, kind, next: AtomicU64::new(1), inbox: Inbox::default(), grants: StdMutex::default() }
    }

    pub(super) fn name(&self) -> &Name {
        &self.name
    }

    pub(super) fn kind(&self) -> Kind {
        self.kind
    }

    /// Makes a new caller known; for whoever waits for its turn, with its patience.
    pub(super) fn call(&self, patience: Option<Patience>) -> u64 {
        let caller = self.next.fetch_add(1, Ordering::Relaxed);
        self.inbox.open(caller, patience);
        caller
    }

    /// Waits for the answer to `caller`; `None` if there cannot be one.
    pub(super) async fn answer_to(&self, caller: u64) -> Option<Answer> {
        poll_fn(|cx| self.inbox.poll_take(caller, cx)).await
    }

    /// The caller does not wait any more. A guard that was there for it releases itself.
    pub(super) fn cancel(&self, caller: u64) {
        drop(self.inbox.close(caller));
    }

    /// The caller could not use what it was granted, and goes on waiting.
    pub(super) fn wait_again(&self, waiter: u64, patience: Patience) {
        self.inbox.open(waiter, Some(patience));
    }

    /// Ends the grant of `place`, if it is still there.
    pub(super) fn end(&self, entry: u64, reason: LossReason) -> Option<Grant> {
        let grant = lock(&self.grants).remove(&entry)?;
        grant.end(reason);
        Some(grant)
    }

    /// Whether this process holds the lock, or a share of it.
    pub(super) fn is_held(&self) -> bool {
        !lock(&self.grants).is_empty()
    }

    fn answer(&self, waiter: u64, answer: Answer) {
        // A guard that nobody takes any more releases itself when it is dropped here.
        drop(self.inbox.put(waiter, answer));
    }
}

/// Makes the guard of a place that is held.
fn hold(engine: &Arc<Engine<State>>, life: &Arc<Lifetime>, entry: u64, share: Share, stamp: Stamp) -> Held {
    let callers = &engine.callers;
    let (noun, name) = (callers.kind.noun(share), callers.name.clone());
    let grant = match (callers.kind, share) {
        // When its holder goes on as a reader, or releases it, that is written to the same entry.
        (_, Share::Whole) => Grant::of_state(noun, name, stamp, Arc::clone(life)),
        _ => Grant::new(noun, name, stamp, Arc::clone(life)),
    };
    engine.shared().granted(noun, &grant);
    lock(&callers.grants).insert(entry, grant.clone());
    Held::new(Arc::clone(engine), entry, share, grant)
}

fn granted(
    engine: &Arc<Engine<State>>,
    life: Option<&Arc<Lifetime>>,
    (waiter, entry, stamp): (u64, u64, Stamp),
    (share, patience): (Share, Patience),
) {
    match life.filter(|life| life.is_valid() || planted(Bug::ExpiredGrantHandedOut)) {
        Some(life) => {
            let held = hold(engine, life, entry, share, stamp);
            // If the waiter is gone the guard is dropped, which releases the place.
            engine.callers.answer(waiter, Ok(Some(held)));
        }
        None => engine.request(Request::Undelivered { entry, waiter, share, patience }),
    }
}

fn downgraded(
    engine: &Arc<Engine<State>>,
    life: Option<&Arc<Lifetime>>,
    caller: u64,
    entry: u64,
    stamp: Stamp,
) {
    let answer = match life.filter(|life| life.is_valid()) {
        Some(life) => Ok(Some(hold(engine, life, entry, Share::Read, stamp))),
        None => {
            engine.request(Request::Release { entry, caller: None });
            let error = Error::new(ErrorKind::SessionLost, "downgrade write lock");
            Err(error
                .on(format_args!("{:?}", engine.callers.name.as_str()))
                .because("the session ran out meanwhile; nothing is held, acquire it again"))
        }
    };
    engine.callers.answer(caller, answer);
}

fn void(engine: &Arc<Engine<State>>, entry: u64, reason: LossReason) {
    if let Some(grant) = engine.callers.end(entry, reason) {
        engine.shared().ended(grant.kind(), &grant);
    }
}

impl Driver for State {
    type Callers = Ports;

    fn grants(callers: &Ports) -> Vec<(u64, Grant)> {
        lock(&callers.grants).iter().map(|(id, grant)| (*id, grant.clone())).collect()
    }

    fn give_up(engine: &Arc<Engine<Self>>, entry: u64, _: Option<Successor>) {
        void(engine, entry, LossReason::Requested);
        if planted(Bug::WishReleasesAtOnce) {
            engine.request(Request::Release { entry, caller: None });
        }
    }

    fn deliver(engine: &Arc<Engine<Self>>, delivery: Delivery, life: Option<&Arc<Lifetime>>) {
        let callers = &engine.callers;
        match delivery {
            Delivery::Granted { waiter, entry, share, stamp, patience } => {
                granted(engine, life, (waiter, entry, stamp), (share, patience));
            }
            Delivery::Downgraded { caller, entry, stamp } => downgraded(engine, life, caller, entry, stamp),
            Delivery::Contended { waiter } => callers.answer(waiter, Ok(None)),
            Delivery::Rejected { waiter, error } => callers.answer(waiter, Err(error)),
            Delivery::Released { caller } => callers.answer(caller, Ok(None)),
            Delivery::SessionEnded { entry } => {
                if let Some((waiter, patience, held)) = callers.inbox.take_back(entry) {
                    held.give_back(waiter, patience);
                }
            }
            Delivery::Removed { entry } => void(engine, entry, LossReason::Removed),
            Delivery::Forgotten { entry } => void(engine, entry, LossReason::Forgotten),
        }
    }
}
