//! Batches: the queue entries of different locks are created and deleted by one `multi`.
//!
//! A batch has one revision, so it takes only transactions that a revision does not have to tell
//! apart (see [`Plan::batchable_in`](crate::txn::Plan::batchable_in)). A server applies all steps
//! or none. So if it refuses a step, each transaction goes again by itself and gets its own answer.
//! If the reply is lost, each is in doubt, and has its own mark to resolve that.
//!
//! Gain: about twice the rate of 64 uncontended locks on one session.

use std::sync::Arc;

use ha_core::spi::Collection;

use crate::client::{Stat, Step};
use crate::error::{Failure, FailureKind, MultiFailure};
use crate::session::{SessionInner, Verified};

/// The results of the steps of a transaction.
pub(crate) type Results = Result<Vec<Option<Stat>>, MultiFailure>;

/// Forms the batches of one session. An answer of `None` means that the transaction was not
/// applied, and has to go by itself.
pub(crate) type Batcher = ha_core::backend::Batcher<Part, Option<Results>>;

/// A transaction that waits for a batch.
pub(crate) struct Part {
    steps: Vec<Step>,
    /// The epoch of the connection that its commit has verified.
    connection_epoch: u64,
}

impl SessionInner {
    /// Sends `steps` at once if no other transaction is under way, and otherwise in a batch.
    pub(crate) async fn send_batched(
        self: &Arc<Self>,
        connection: &Verified,
        steps: Vec<Step>,
        collection: &Collection,
    ) -> Results {
        if let Some(_alone) = self.batcher.alone() {
            return connection.multi(steps).await;
        }
        let part = Part { steps: steps.clone(), connection_epoch: connection.epoch() };
        let session = Arc::clone(self);
        let send = move |parts| Arc::clone(&session).send_batch(parts);
        match self.batcher.send(&self.context, part, vec![collection.clone()], send).await {
            Some(Some(results)) => results,
            Some(None) => {
                connection
                    .confirm()
                    .map_err(|_changed| Failure::new(FailureKind::NotSent, "the connection changed"))?;
                connection.multi(steps).await
            }
            None => Err(Failure::ended().into()),
        }
    }

    /// Sends one batch, and returns an answer for each of its `parts`.
    async fn send_batch(self: Arc<Self>, parts: Vec<Part>) -> Vec<Option<Results>> {
        let lengths: Vec<usize> = parts.iter().map(|part| part.steps.len()).collect();
        // No request may overtake the proof of life on a new connection.
        let connection = self.connection().filter(|connection| {
            let epoch = connection.state().epoch;
            parts.iter().all(|part| part.connection_epoch == epoch)
        });
        let Some(connection) = connection else { return lengths.iter().map(|_| None).collect() };
        let steps: Vec<Step> = parts.into_iter().flat_map(|part| part.steps).collect();
        let results = tokio::select! {
            biased;
            // The end of the session waits until the connection is dropped.
            () = self.context.end().begun() => Err(Failure::ended().into()),
            results = connection.multi(steps) => results,
        };
        split(results, &lengths)
    }
}

/// Divides the `results` of a batch among transactions with these numbers of steps.
fn split(results: Results, lengths: &[usize]) -> Vec<Option<Results>> {
    let for_all = |failure: Failure| lengths.iter().map(|_| Some(Err(failure.clone().into()))).collect();
    match results {
        Ok(results) if results.len() == lengths.iter().sum::<usize>() => {
            let mut results = results.into_iter();
            lengths.iter().map(|length| Some(Ok(results.by_ref().take(*length).collect()))).collect()
        }
        Ok(_) => for_all(Failure::incomplete()),
        Err(MultiFailure { step: Some(_), .. }) => lengths.iter().map(|_| None).collect(),
        Err(MultiFailure { step: None, failure }) => for_all(failure),
    }
}

#[cfg(test)]
mod tests {
    use super::split;
    use crate::client::Stat;
    use crate::error::{Failure, FailureKind, MultiFailure};

    #[test]
    fn each_transaction_gets_the_results_of_its_own_steps() {
        let results = (0..5).map(|children| Some(Stat { children, ..Stat::default() })).collect();
        let counts =
            |results: Vec<Option<Stat>>| results.iter().flatten().map(|stat| stat.children).collect();
        let parts: Vec<Vec<i32>> =
            split(Ok(results), &[3, 2]).into_iter().map(|part| counts(part.unwrap().unwrap())).collect();
        assert_eq!(parts, [vec![0, 1, 2], vec![3, 4]]);
    }

    #[test]
    fn after_a_refused_step_each_transaction_goes_by_itself() {
        let refused = MultiFailure { step: Some(4), failure: Failure::new(FailureKind::NoNode, "no node") };
        assert!(matches!(split(Err(refused), &[3, 2])[..], [None, None]));
    }

    #[test]
    fn a_lost_or_short_reply_leaves_each_transaction_in_doubt() {
        for results in [Err(Failure::new(FailureKind::Unknown, "cut").into()), Ok(vec![None; 4])] {
            let parts = split(results, &[3, 2]).into_iter();
            let kinds: Vec<_> = parts.map(|part| part.unwrap().unwrap_err().failure.kind).collect();
            assert_eq!(kinds, [FailureKind::Unknown; 2]);
        }
    }
}
