//! Mutants whose transactions are not atomic, not applied exactly once, or numbered wrongly.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use ha_core::spi::{Collection, Listing, Outcome, Page, Session, Txn};
use ha_core::{Error, ErrorKind};

use super::relabel::Relabel;
use super::{Mutant, rebuild};
use crate::wrap::Hooks;

pub(super) const MUTANTS: &[Mutant] = &[
    Mutant::new(
        "a_conflict_leaves_half_a_transaction",
        "txn::a_failed_guard_leaves_every_operation_undone",
        || Arc::new(NotAtomic),
    ),
    Mutant::new(
        "a_transaction_is_applied_in_two_steps",
        "txn::a_page_never_shows_half_a_transaction",
        || Arc::new(TwoSteps),
    ),
    Mutant::new(
        "too_large_a_transaction_is_cut_in_two",
        "txn::more_operations_than_the_capabilities_say_are_refused_before_sending",
        || Arc::new(TwoSteps),
    ),
    Mutant::new("an_applied_commit_is_repeated", "txn::concurrent_increments_are_never_lost", || {
        Arc::new(Repeating(AtomicU32::new(0)))
    }),
    Mutant::new("a_revision_goes_back", "txn::revisions_grow_with_every_commit_of_any_session", || {
        Arc::new(SwappedRevisions)
    }),
    Mutant::new(
        "read_backs_are_read_before_the_commit",
        "reads::a_read_back_shows_the_writes_of_its_own_transaction",
        || Arc::new(ReadsFirst),
    ),
    Mutant::new(
        "read_backs_are_unbounded_by_the_commit",
        "reads::the_newest_of_a_read_back_begin_with_what_the_commit_created",
        || Arc::new(ReadsLater),
    ),
];

/// After a conflict, still applies each operation that can be applied alone.
#[derive(Debug)]
struct NotAtomic;

#[async_trait]
impl Hooks for NotAtomic {
    async fn on_commit(&self, session: &Arc<dyn Session>, txn: Txn) -> Result<Outcome, Error> {
        let outcome = session.commit(txn.clone()).await?;
        if matches!(outcome, Outcome::Conflict(_)) {
            for operation in txn.operations() {
                drop(session.commit(Txn::new().operation(operation.clone())).await);
            }
        }
        Ok(outcome)
    }
}

/// Commits the first half of the operations, then the second.
#[derive(Debug)]
struct TwoSteps;

#[async_trait]
impl Hooks for TwoSteps {
    async fn on_commit(&self, session: &Arc<dyn Session>, txn: Txn) -> Result<Outcome, Error> {
        let (first, second) = txn.operations().split_at(txn.operations().len() / 2);
        if first.is_empty() {
            return session.commit(txn).await;
        }
        match session.commit(rebuild(&txn, txn.guards().to_vec(), first.to_vec())).await? {
            Outcome::Committed(mut committed) => {
                tokio::time::sleep(Duration::from_millis(1)).await;
                let rest = session.commit(rebuild(&txn, Vec::new(), second.to_vec())).await?;
                Ok(match rest {
                    Outcome::Committed(rest) => {
                        committed.stamps.extend(rest.stamps);
                        Outcome::Committed(committed)
                    }
                    conflict => conflict,
                })
            }
            conflict => Ok(conflict),
        }
    }
}

/// Sends every third commit again, as if its reply had been lost.
#[derive(Debug)]
struct Repeating(AtomicU32);

#[async_trait]
impl Hooks for Repeating {
    async fn on_commit(&self, session: &Arc<dyn Session>, txn: Txn) -> Result<Outcome, Error> {
        let outcome = session.commit(txn.clone()).await;
        match self.0.fetch_add(1, Ordering::Relaxed) % 3 {
            2 => session.commit(txn).await,
            _ => outcome,
        }
    }
}

/// Swaps the revisions of each pair of commits.
#[derive(Debug)]
struct SwappedRevisions;

#[async_trait]
impl Hooks for SwappedRevisions {
    async fn on_commit(&self, session: &Arc<dyn Session>, txn: Txn) -> Result<Outcome, Error> {
        let swap = Relabel::revisions(|revision| revision ^ 1);
        Ok(swap.outcome(session.commit(swap.txn(&txn)).await?))
    }

    async fn on_list(
        &self,
        session: &Arc<dyn Session>,
        collection: &Collection,
        page: Page,
    ) -> Result<Listing, Error> {
        let swap = Relabel::revisions(|revision| revision ^ 1);
        Ok(swap.listing(session.list(collection, page).await?))
    }
}

/// Does the read-backs before the commit.
#[derive(Debug)]
struct ReadsFirst;

#[async_trait]
impl Hooks for ReadsFirst {
    async fn on_commit(&self, session: &Arc<dyn Session>, txn: Txn) -> Result<Outcome, Error> {
        let mut before = Vec::new();
        for read in txn.reads() {
            before.push(session.list(&read.collection, read.page.clone()).await?);
        }
        let mut outcome = session.commit(txn).await?;
        if let Outcome::Committed(committed) = &mut outcome {
            committed.reads = before;
        }
        Ok(outcome)
    }
}

/// Does the read-backs some time after the commit, so they also show entries that were created
/// later.
#[derive(Debug)]
struct ReadsLater;

#[async_trait]
impl Hooks for ReadsLater {
    async fn on_commit(&self, session: &Arc<dyn Session>, txn: Txn) -> Result<Outcome, Error> {
        let reads = txn.reads().to_vec();
        let mut outcome = session.commit(txn).await?;
        if let Outcome::Committed(committed) = &mut outcome {
            committed.reads.clear();
            for read in reads {
                tokio::time::sleep(Duration::from_millis(1)).await;
                let listing = session.list(&read.collection, read.page).await;
                let unread =
                    |error: Error| Error::new(ErrorKind::SessionLost, "read back").with_source(error);
                committed.reads.push(listing.map_err(unread)?);
            }
        }
        Ok(outcome)
    }
}
