//! Carries the deliveries of a work-set to its callers, and makes a grant of each claim.

use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, Weak};
use std::time::Duration;

use super::claim::{Claimed, Settled, Ticket};
use super::item::Status;
use super::lists::tolerance_of;
use super::options::Policy;
use super::state::{Delivery, Ending, Existing, NewClaim, Request, State, Verdict, Want};
use crate::defects::{Bug, Part, planted};
use crate::engine::{Callers, Driver, Engine, Grants};
use crate::error::Error;
use crate::names::Name;
use crate::rate::clock::read_clock;
use crate::session::failures::FailureLog;
use crate::session::{Grant, Kind, Lifetime, LossReason, bridge};
use crate::spi::{Guard, Txn};

/// The kind of this recipe's grants, in events and metrics.
pub(super) const GRANT_KIND: &str = "claim";
/// How long after the deadline of a claim the watchdog ends its grant. The machine comes first,
/// unless its thread is stuck, because it may be about to apply an extension.
const WATCHDOG_DELAY: Duration = Duration::from_millis(100);

/// The callers of one work-set, by the kind of their call.
#[derive(Default)]
pub(super) struct WorkSetCallers {
    pub(super) adds: Callers<Vec<Option<Existing>>>,
    pub(super) claims: Callers<Vec<Ticket>>,
    pub(super) settles: Callers<Vec<Result<Settled, Error>>>,
    pub(super) extends: Callers<Vec<Settled>>,
    pub(super) edits: Callers<Vec<Option<Status>>>,
    /// Whether the work-set had keys when a reader last looked. A reader checks it if it finds nothing.
    pub(super) had_keys: AtomicBool,
    pub(super) redriven_or_removed: AtomicU64,
    grants: Grants,
}

impl WorkSetCallers {
    /// Whether a caller holds a claim, or waits for one.
    pub(super) fn is_working(&self) -> bool {
        !self.grants.is_empty() || !self.claims.is_empty()
    }
}

impl Driver for State {
    type Callers = WorkSetCallers;

    /// A claim does not write its item, and one that is lost only lets the item be claimed again.
    fn is_lasting(txn: &Txn) -> bool {
        txn.operations().iter().any(|operation| super::collections::has_items(operation.key().collection()))
    }

    fn deliver(engine: &Arc<Engine<Self>>, delivery: Delivery, life: Option<&Arc<Lifetime>>) {
        let callers = &engine.callers;
        match delivery {
            Delivery::Added { caller, result } => callers.adds.answer(caller, result),
            Delivery::Claimed { want, claims } => hand_out(engine, want, claims, life),
            Delivery::Due { want, claims } => match life {
                Some(life) => make_tickets(engine, want, claims, life),
                None => callers.claims.answer(want.caller, Ok(Vec::new())),
            },
            Delivery::Refused { caller, error } => callers.claims.answer(caller, Err(error)),
            Delivery::Settled { caller, results } => callers.settles.answer(caller, Ok(results)),
            Delivery::Extended { caller, result } => callers.extends.answer(caller, result),
            Delivery::Edited { caller, result } => callers.edits.answer(caller, result),
            Delivery::Deadline { claim, at } => {
                callers.grants.get(claim).inspect(|grant| grant.end_by(at + WATCHDOG_DELAY));
            }
            Delivery::Lost { claim, reason } => end_grant(engine, claim, reason),
            Delivery::Resumed { claims } => resume(engine, claims, life),
            Delivery::Remember(memo) => failure_log(engine).store("", memo),
            Delivery::ReadClock => read_clock(engine, life, Request::Clock),
        }
    }
}

fn failure_log(engine: &Engine<State>) -> FailureLog {
    FailureLog::new(engine.shared(), Kind::WorkSet, engine.name().as_str())
}

/// Tells the machine if an earlier worker of this node was held back. Claims do not wait for that.
pub(super) fn recall_failures(engine: &Arc<Engine<State>>) {
    if engine.shared().is_forked() {
        return;
    }
    let log = failure_log(engine);
    let weak = Arc::downgrade(engine);
    let task = async move {
        if let Some(memo) = log.recall().await.pop()
            && let Some(engine) = weak.upgrade()
        {
            engine.request(Request::Recalled(memo));
        }
    };
    engine.shared().runtime().spawn("failures", Box::pin(task));
}

/// Gives new claims to their caller, or back to the machine if their session has run out.
fn hand_out(engine: &Arc<Engine<State>>, want: Want, claims: Vec<NewClaim>, life: Option<&Arc<Lifetime>>) {
    if claims.is_empty() {
        // This needs no session. Given back, it could be delivered again at once, and so for ever.
        return engine.callers.claims.answer(want.caller, Ok(Vec::new()));
    }
    let Some(life) = life.filter(|life| life.is_valid()) else {
        let claims = claims.into_iter().map(|new| (new.claim, new.id)).collect();
        return engine.request(Request::Undelivered { want, claims });
    };
    make_tickets(engine, want, claims, life);
}

/// A runner skips a ticket whose grant is not valid, and gives its item back.
fn make_tickets(engine: &Arc<Engine<State>>, want: Want, claims: Vec<NewClaim>, life: &Arc<Lifetime>) {
    let life = if want.policy.has_runner { life.lasting() } else { life };
    let mut grants = Vec::with_capacity(claims.len());
    let mut tickets = Vec::with_capacity(claims.len());
    for new in claims {
        let token = token(&new);
        let tolerance =
            if planted(Bug::ToleranceIgnored) { None } else { tolerance_of(new.list.key().name()) };
        let own_life = tolerance.map_or_else(|| Arc::clone(life), |tolerance| bridge::begin(life, tolerance));
        // The fence needs both guards. The list outlives a claim while it has others, and the item
        // stays unchanged if a rollback loses the claim.
        let fence = (Guard::Unchanged(new.item), Some(Guard::Held(new.list)));
        let grant = Grant::numbered(GRANT_KIND, engine.name().clone(), token, fence, own_life)
            .covering(|| Part::Named(new.id.to_string()));
        grant.let_finish_in(life);
        if tolerance.is_some() {
            bridge::watch(engine.shared(), grant.clone());
        }
        if let Some(span) = want.policy.deadline {
            grant.end_by(life.now() + span + WATCHDOG_DELAY);
        }
        grants.push((new.claim, grant.clone()));
        let NewClaim { claim, id, key, has_keys, payload, attempts, .. } = new;
        let engine = Arc::clone(engine);
        let claimed =
            Claimed { engine, claim, id, key, has_keys, payload, attempts, grant, in_use: Weak::new() };
        tickets.push(Ticket::new(claimed, want.policy));
    }
    engine.callers.grants.insert_all(engine.shared(), grants);
    // If the caller has stopped waiting, the tickets are dropped and give their items back.
    engine.callers.claims.answer(want.caller, Ok(tickets));
}

/// Lets the present session carry these claims. Those that have run out meanwhile are given back.
fn resume(engine: &Arc<Engine<State>>, claims: Vec<(u64, Name)>, life: Option<&Arc<Lifetime>>) {
    let Some(life) = life else { return };
    let mut endings = Vec::new();
    for (claim, id) in claims {
        // Without a grant, the verdict of the holder is on its way.
        if engine.callers.grants.get(claim).is_some_and(|grant| !bridge::resume(&grant, life)) {
            end_grant(engine, claim, LossReason::Expired);
            endings.push(Ending::new(claim, id, Verdict::Outage));
        }
    }
    engine.request(Request::Settle { caller: None, policy: Policy::default(), endings });
}

/// The token of a claim is the revision of its commit (P4).
fn token(claim: &NewClaim) -> u64 {
    if planted(Bug::AttemptAsToken) {
        return u64::from(claim.attempts.claims);
    }
    claim.list.created().as_u64()
}

/// Ends the grant of a claim, unless it has ended before. Does nothing in a fork.
pub(super) fn end_grant(engine: &Engine<State>, claim: u64, reason: LossReason) {
    if !engine.shared().is_forked() {
        engine.callers.grants.end(engine.shared(), claim, reason);
    }
}
