//! Checks the claims of this process after a rollback (P6).
//!
//! A claim stands on three entries: the worker entry, the claim list and the item. If the rollback
//! has lost one of them, another worker can get the item. So the process reads its worker entry,
//! and then checks its claims in batches. No other part sends a request meanwhile.
//!
//! This is safe for the reason that [`Reconciler`](crate::engine::Reconciler) gives: no renewal
//! extends a grant before the check has ended. The opposite case is a claim that the rollback has
//! restored. [`rescue`](super::rescue) finds those.

use std::collections::BTreeSet;

use crate::defects::{Bug, planted};
use crate::engine::Output;
use crate::names::Name;
use crate::session::LossReason;
use crate::spi::{Committed, Conflict, Entry, Page, Txn};
use crate::time::Instant;
use crate::work_set::lists::Bundle;
use crate::work_set::state::{Core, Outputs, Reply};

/// What has to be checked next.
#[derive(Debug, Default)]
pub(crate) enum Recheck {
    /// No rollback is being handled.
    #[default]
    Nothing,
    /// The worker entry and the tally.
    Worker,
    /// The claims from this number on.
    Claims { from: u64 },
}

#[derive(Debug)]
pub(crate) enum Step {
    /// Reads the worker entry and the tally.
    Worker,
    /// Requires the items of these claims to exist, and reads their claim lists.
    Claims { claims: Vec<u64>, lists: BTreeSet<Name> },
}

impl Recheck {
    /// Builds the next check. After the last one, reports that the rollback is handled.
    pub(crate) fn next_request(&mut self, core: &Core, out: &mut Outputs) -> Option<(Step, Txn)> {
        let from = match (&*self, core.workers.own_name()) {
            (Self::Nothing, _) => return None,
            (Self::Worker, Some(name)) => {
                let txn = Txn::new()
                    .read_back(core.collections.workers.clone(), Page::only(name.clone()))
                    .read_back(core.collections.tallies.clone(), Page::only(name.clone()));
                return Some((Step::Worker, txn));
            }
            // The process may still hold claims under an earlier name.
            (Self::Worker, None) => 0,
            (Self::Claims { from }, _) => *from,
        };
        let Some((step, txn)) = check_claims(core, from) else {
            *self = Self::Nothing;
            out.push(Output::Reconciled);
            return None;
        };
        *self = Self::Claims { from };
        Some((step, txn))
    }

    pub(crate) fn on_reply(
        &mut self,
        step: Step,
        reply: Reply,
        core: &mut Core,
        now: Instant,
        out: &mut Outputs,
    ) {
        match (step, reply) {
            (Step::Worker, Reply::Committed(committed)) => self.on_worker_read(&committed, core, out),
            (Step::Worker, Reply::Conflict(_)) => core.back_off(now),
            (Step::Claims { claims, lists }, Reply::Committed(committed)) => {
                lose_missing_lists(&lists, &committed, core, out);
                if let Self::Claims { from } = self
                    && let Some(last) = claims.last()
                {
                    *from = last + 1;
                }
            }
            (Step::Claims { claims, .. }, Reply::Conflict(conflict)) => {
                lose_missing_items(&claims, &conflict, core, out);
            }
            (_, Reply::Failed(_)) => *self = Self::Worker,
            (_, Reply::Stale | Reply::SessionLost) => {}
        }
    }

    fn on_worker_read(&mut self, committed: &Committed, core: &mut Core, out: &mut Outputs) {
        if !core.workers.has_joined() {
            return;
        }
        let entry = |at: usize| committed.reads.get(at)?.entries().first();
        if !core.workers.resume_from(entry(0), entry(1)) {
            // Other workers take this process for dead, and may rescue its items.
            core.workers.rejoin();
            core.held.lose_all(LossReason::Forgotten, out);
        }
        *self = Self::Claims { from: 0 };
    }
}

/// Builds the check of the next claims. Returns `None` if there are no more.
fn check_claims(core: &Core, from: u64) -> Option<(Step, Txn)> {
    // A conflict names only the item, so two claims of one id go into different requests.
    let mut ids = BTreeSet::new();
    let batch = core.held.iter_from(from).take(core.limits.items);
    let mut claims = Vec::new();
    let mut lists = BTreeSet::new();
    let mut txn = Txn::new();
    for (claim, held) in batch.take_while(|(_, held)| ids.insert(&held.id)) {
        claims.push(claim);
        lists.insert(held.list.clone());
        if planted(Bug::ForgottenClaimsKept) {
            continue;
        }
        txn = txn.held(held.stamp.clone());
    }
    for list in &lists {
        txn = txn.read_back(core.collections.claims.clone(), Page::only(list.clone()));
    }
    (!claims.is_empty()).then_some((Step::Claims { claims, lists }, txn))
}

/// Ends the claims whose items are gone, because their ids can be added and claimed again. The
/// next request checks the other claims of the batch.
fn lose_missing_items(claims: &[u64], conflict: &Conflict, core: &mut Core, out: &mut Outputs) {
    for &claim in claims {
        if core.held.get(claim).is_some_and(|held| conflict.keys.contains(held.stamp.key())) {
            core.held.lose(claim, LossReason::Forgotten, out);
        }
    }
}

/// Ends the claims whose lists are gone, or no longer name this process as their heir. The item cannot show
/// that, because a claim does not write it.
fn lose_missing_lists(lists: &BTreeSet<Name>, committed: &Committed, core: &mut Core, out: &mut Outputs) {
    let entries = committed.reads.iter().map(|listing| listing.entries().first());
    for (name, entry) in lists.iter().zip(entries) {
        let is_own = |entry: &&Entry| {
            let holder = Bundle::decode(entry.value()).unwrap_or_default().holder(name);
            holder.is_some_and(|holder| core.is_own_name(&holder))
        };
        let entry = entry.filter(is_own);
        match (core.held.list_mut(name), entry) {
            (Some(list), Some(entry)) if entry.stamp().is_same_incarnation(&list.stamp) => {
                list.stamp = entry.stamp().clone();
            }
            _ if planted(Bug::ForgottenClaimsKept) => {}
            _ => core.held.lose_list(name, LossReason::Forgotten, out),
        }
    }
}
