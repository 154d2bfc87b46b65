//! Moves the deadlines of claims.
//!
//! A deadline exists only in this process, so an extension writes nothing. Its request has only the
//! guards of a completion. They show the caller whether its claims still stand. Claims with an
//! outage tolerance get no request, because their handlers have to go on without the store.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use super::settle::Settler;
use crate::engine::Output;
use crate::error::Error;
use crate::names::Name;
use crate::session::LossReason;
use crate::spi::{Conflict, Txn};
use crate::time::Instant;
use crate::work_set::claim::Settled;
use crate::work_set::state::shared::held::Held;
use crate::work_set::state::{Core, Delivery, Outputs, Reply, pop_if};

#[derive(Debug, Default)]
pub(crate) struct Extender {
    calls: VecDeque<Call>,
}

/// The claims of one caller. They are checked in one request.
#[derive(Debug)]
pub(crate) struct Call {
    caller: u64,
    claims: Vec<(u64, Name)>,
    /// The attempt of each. The next poll of a kept item has the same claim, and a deadline of its own.
    attempts: Vec<Option<u32>>,
    span: Duration,
}

impl Extender {
    pub(crate) fn push(
        &mut self,
        call: Call,
        core: &mut Core,
        settler: &mut Settler,
        now: Instant,
        out: &mut Outputs,
    ) {
        let has_tolerance = |(claim, _): &(u64, Name)| {
            settler.former.outlasting.contains(*claim)
                || core.held.get(*claim).is_some_and(Held::has_tolerance)
        };
        if call.claims.iter().any(has_tolerance) {
            return call.extend(core, settler, now, out);
        }
        self.calls.push_back(call);
        self.answer_ended(core, out);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.calls.is_empty()
    }

    /// Answers the first calls whose claims have all ended. That needs no request and no session.
    pub(crate) fn answer_ended(&mut self, core: &Core, out: &mut Outputs) {
        let has_ended = |call: &Call| !call.claims.iter().any(|(claim, _)| core.held.contains(*claim));
        while let Some(call) = pop_if(&mut self.calls, has_ended) {
            out.push(call.all_stale());
        }
    }

    pub(crate) fn next_request(&mut self, core: &Core, out: &mut Outputs) -> Option<(Call, Txn)> {
        self.answer_ended(core, out);
        let call = self.calls.pop_front()?;
        let held: Vec<_> = call.claims.iter().filter_map(|(claim, _)| core.held.get(*claim)).collect();
        let names: BTreeSet<&Name> = held.iter().map(|held| &held.list).collect();
        let lists = names.into_iter().filter_map(|name| core.held.list(name));
        let txn = lists.fold(Txn::new(), |txn, list| txn.held(list.stamp.clone()));
        let txn = held.into_iter().fold(txn, |txn, held| txn.unchanged(held.stamp.clone()));
        Some((call, txn))
    }

    pub(crate) fn on_reply(
        &mut self,
        call: Call,
        reply: Reply,
        core: &mut Core,
        settler: &mut Settler,
        now: Instant,
        out: &mut Outputs,
    ) {
        match reply {
            Reply::Committed(_) => call.extend(core, settler, now, out),
            Reply::Conflict(conflict) => {
                call.lose_changed(&conflict, core, out);
                self.calls.push_front(call);
            }
            Reply::Failed(error) => out.push(call.answer(Err(error.duplicate()))),
            Reply::Stale => self.calls.push_front(call),
            Reply::SessionLost => out.push(call.all_stale()),
        }
    }
}

fn attempt_of(claim: u64, core: &Core) -> Option<u32> {
    core.held.get(claim).map(|held| held.record.claims)
}

impl Call {
    pub(crate) fn new(caller: u64, claims: Vec<(u64, Name)>, span: Duration, core: &Core) -> Self {
        let attempts = claims.iter().map(|(claim, _)| attempt_of(*claim, core)).collect();
        Self { caller, claims, attempts, span }
    }

    /// Moves the deadlines of the claims that are held and not about to be settled.
    fn extend(&self, core: &mut Core, settler: &mut Settler, now: Instant, out: &mut Outputs) {
        let deadline = now + self.span;
        core.held.wake_by(deadline);
        let mut results = Vec::new();
        for (&(claim, _), &attempt) in self.claims.iter().zip(&self.attempts) {
            if attempt.is_some() && attempt == attempt_of(claim, core) && !settler.is_ending(claim) {
                core.held.start_deadline(claim, deadline, out);
                results.push(Settled::Applied);
            } else if settler.former.outlasting.start_deadline(claim, deadline, out) {
                results.push(Settled::Applied);
            } else {
                results.push(Settled::Stale);
            }
        }
        out.push(self.answer(Ok(results)));
    }

    /// Ends the claims whose item or list `conflict` names. The next request checks the others.
    fn lose_changed(&self, conflict: &Conflict, core: &mut Core, out: &mut Outputs) {
        core.held.on_lists_conflict(conflict, &core.collections.claims, out);
        for (claim, id) in &self.claims {
            if conflict.keys.iter().any(|key| key.name() == id) && core.held.contains(*claim) {
                core.held.lose(*claim, LossReason::Removed, out);
            }
        }
    }

    fn all_stale(&self) -> Output<Delivery> {
        self.answer(Ok(vec![Settled::Stale; self.claims.len()]))
    }

    fn answer(&self, result: Result<Vec<Settled>, Error>) -> Output<Delivery> {
        Output::Deliver(Delivery::Extended { caller: self.caller, result })
    }
}
