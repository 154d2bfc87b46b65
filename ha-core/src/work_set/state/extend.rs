//! Giving claims more time: first it is looked whether they are still there.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{Answer, Asked, Delivery, Outcomes, Outputs, State, answered, pop_if};
use crate::engine::Output;
use crate::names::Name;
use crate::runtime::Instant;
use crate::session::LossReason;
use crate::spi::{Conflict, Txn};

/// Claims that are to have more time.
#[derive(Debug)]
pub(super) struct Extend {
    pub(super) caller: u64,
    pub(super) claims: Vec<(u64, Name)>,
    pub(super) span: Duration,
}

impl State {
    /// Tells those whose claims are all over: without a session nobody else would.
    pub(super) fn answer_extends(&mut self, out: &mut Outputs) {
        let is_over = |extend: &Extend| !extend.claims.iter().any(|(claim, _)| self.held.contains_key(claim));
        while let Some(Extend { caller, claims, .. }) = pop_if(&mut self.extends, is_over) {
            let stale = claims.iter().map(|_| Ok(Outcomes::Stale)).collect();
            out.push(answered(caller, Ok(Answer::Settled(stale))));
        }
    }

    /// Sets the deadline of a claim that had none.
    pub(super) fn begin(&mut self, claim: u64, deadline: Instant) {
        if let Some(held) = self.held.get_mut(&claim) {
            held.deadline = Some(deadline);
            self.due_by(Some(deadline));
        }
    }

    /// Asks whether claims are still there that are to have more time.
    pub(super) fn check(&mut self, out: &mut Outputs) -> bool {
        self.answer_extends(out);
        let Some(Extend { caller, claims, span }) = self.extends.pop_front() else { return false };
        let held: Vec<_> = claims.iter().filter_map(|(claim, _)| self.held.get(claim)).collect();
        let names: BTreeSet<&Name> = held.iter().map(|held| &held.list).collect();
        let lists = names.into_iter().filter_map(|name| self.lists.get(name));
        let txn = lists.fold(Txn::new(), |txn, list| txn.held(list.stamp.clone()));
        let txn = held.into_iter().fold(txn, |txn, held| txn.unchanged(held.stamp.clone()));
        self.ask(Asked::Check(Extend { caller, claims, span }), txn, out);
        true
    }

    pub(super) fn extended(&mut self, extend: &Extend, now: Instant, out: &mut Outputs) {
        let until = now + extend.span;
        self.due_by(Some(until));
        let mut answers = Vec::new();
        for (claim, _) in &extend.claims {
            let is_ending = self.settles.iter().any(|settle| settle.claim == *claim);
            answers.push(Ok(match self.held.get_mut(claim).filter(|_| !is_ending) {
                Some(held) => {
                    held.deadline = Some(until);
                    Outcomes::Applied
                }
                None => Outcomes::Stale,
            }));
        }
        out.push(answered(extend.caller, Ok(Answer::Settled(answers))));
    }

    /// Some are not there any more: their holders are told, and the others are looked at again.
    pub(super) fn check_failed(&mut self, extend: Extend, conflict: &Conflict, out: &mut Outputs) {
        self.lists_conflicted(conflict, out);
        for (claim, id) in &extend.claims {
            if conflict.keys.iter().any(|key| key.name() == id) && self.held.contains_key(claim) {
                self.taken_away(*claim);
                out.push(Output::Deliver(Delivery::Lost { claim: *claim, reason: LossReason::Removed }));
            }
        }
        self.extends.push_front(extend);
    }
}
