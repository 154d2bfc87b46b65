//! After the store may have forgotten commits: which claims are still there.

use std::collections::BTreeSet;

use super::{Asked, Delivery, Outputs, State, WORKERS};
use crate::defects::{Bug, planted};
use crate::engine::Output;
use crate::names::Name;
use crate::session::LossReason;
use crate::spi::{Committed, Conflict, Page, Txn, WatchTarget};
use crate::work_set::record::{Tally, Worker};

/// What has been looked at.
#[derive(Debug, Default)]
pub(super) struct Progress {
    seen_worker: bool,
    /// The first claim that has not been.
    next: u64,
}

#[derive(Debug)]
pub(super) enum Step {
    Worker,
    /// The items of these claims, and the lists that name them.
    Claims {
        claims: Vec<u64>,
        lists: Vec<Name>,
    },
}

impl State {
    /// Everything that was looked up may have been forgotten.
    pub(super) fn begin_reconcile(&mut self, out: &mut Outputs) {
        self.hunt.forget();
        self.hunt.backlog = None;
        self.standby.doubt(out);
        if self.watching {
            self.workers.reset();
            // A new watch shows the new history, whatever the old one is about to say.
            out.push(Output::Watch {
                slot: WORKERS,
                target: WatchTarget::Collection(self.keys.workers.clone()),
            });
        }
        // What had ended may be back.
        self.doubt_lists();
        self.look_again();
    }

    /// Begins to look from the beginning.
    pub(super) fn look_again(&mut self) {
        self.reconcile = Some(Progress::default());
    }

    /// Looks at the next claims, or is ready.
    pub(super) fn reconcile(&mut self, out: &mut Outputs) -> bool {
        let Some(progress) = &self.reconcile else { return false };
        if !progress.seen_worker {
            let Some(me) = &self.me else {
                // Claims may be left of another name of this process: they are looked at as they are.
                self.reconcile = Some(Progress { seen_worker: true, next: 0 });
                return self.reconcile(out);
            };
            let txn = Txn::new()
                .read_back(self.keys.workers.clone(), Page::only(me.name.clone()))
                .read_back(self.keys.tallies.clone(), Page::only(me.name.clone()));
            self.ask(Asked::Reconcile(Step::Worker), txn, out);
            return true;
        }
        // A conflict names only the item, so two claims of one id go into different requests.
        let mut ids = BTreeSet::new();
        let held = self.held.range(progress.next..).take(self.limits.reads);
        let held: Vec<_> = held.take_while(|(_, held)| ids.insert(&held.id)).collect();
        if held.is_empty() {
            self.reconcile = None;
            out.push(Output::Reconciled);
            return false;
        }
        let claims = held.iter().map(|(claim, _)| **claim).collect();
        let lists: BTreeSet<Name> = held.iter().map(|(_, held)| held.list.clone()).collect();
        let mut txn = Txn::new();
        if !planted(Bug::ForgottenClaimsKept) {
            txn = held.iter().fold(txn, |txn, (_, held)| txn.held(held.stamp.clone()));
        }
        for list in &lists {
            txn = txn.read_back(self.keys.claims.clone(), Page::only(list.clone()));
        }
        self.ask(Asked::Reconcile(Step::Claims { claims, lists: lists.into_iter().collect() }), txn, out);
        true
    }

    pub(super) fn reconciled(&mut self, step: Step, committed: Committed, out: &mut Outputs) {
        match step {
            Step::Worker => self.worker_reconciled(&committed, out),
            Step::Claims { claims, lists } => {
                self.lists_reconciled(&lists, &committed, out);
                if let (Some(progress), Some(last)) = (&mut self.reconcile, claims.last()) {
                    progress.next = last + 1;
                }
            }
        }
    }

    /// Ends the claims whose items are gone: their ids can be added and claimed again. The next
    /// request checks the other claims.
    pub(super) fn items_lost(&mut self, claims: &[u64], conflict: &Conflict, out: &mut Outputs) {
        for &claim in claims {
            if self.held.get(&claim).is_some_and(|held| conflict.keys.contains(held.stamp.key())) {
                self.taken_away(claim);
                out.push(Output::Deliver(Delivery::Lost { claim, reason: LossReason::Forgotten }));
            }
        }
    }

    fn worker_reconciled(&mut self, committed: &Committed, out: &mut Outputs) {
        let mut entries = committed.reads.iter().map(|listing| listing.entries().first());
        let (worker, tally) = (entries.next().flatten(), entries.next().flatten());
        let Some(me) = &mut self.me else { return };
        let worker = worker.filter(|entry| entry.stamp().is_same_incarnation(&me.stamp));
        if let Some(worker) = worker {
            // Only this process writes these: what is there is what counts from now on.
            me.stamp = worker.stamp().clone();
            me.record = Worker::decode(worker.value()).unwrap_or_default();
            let own = tally.filter(|entry| *entry.key().name() == me.name);
            me.tally = own.and_then(|entry| Tally::decode(entry.value())).unwrap_or_default();
            me.tally_stamp = own.map(|entry| entry.stamp().clone());
        } else {
            // Whoever sees that it is not there may take what was claimed under it.
            self.me = None;
            self.lose_all(LossReason::Forgotten, out);
        }
        self.reconcile = Some(Progress { seen_worker: true, next: 0 });
    }

    /// Ends the claims whose lists are gone. A claim does not write its item, so the item cannot tell.
    fn lists_reconciled(&mut self, lists: &[Name], committed: &Committed, out: &mut Outputs) {
        let entries = committed.reads.iter().map(|listing| listing.entries().first());
        for (name, entry) in lists.iter().zip(entries) {
            let known = self.lists.get_mut(name);
            match (known, entry) {
                (Some(list), Some(entry)) if entry.stamp().is_same_incarnation(&list.stamp) => {
                    list.stamp = entry.stamp().clone();
                }
                _ if planted(Bug::ForgottenClaimsKept) => {}
                _ => self.lose_list(name, LossReason::Forgotten, out),
            }
        }
    }
}
