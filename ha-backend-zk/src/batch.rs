//! Batches: the queue entries of different locks are created and deleted by one `multi`.
//!
//! A batch has one revision, so it takes only transactions that a revision does not have to tell
//! apart (see [`Plan::batchable_in`](crate::txn::Plan::batchable_in)). A server applies all steps
//! or none. So if it refuses a step, each transaction goes again by itself and gets its own answer.
//!
//! A batch checks the marker once, and leaves one [`Mark`]: a new name, in the slot of its first
//! transaction. If the reply is lost, all its transactions look for that mark. It stays until they
//! have found it, because each of them keeps the slot. The first one writes to its slot again only
//! if the batch was not applied, and then never under the name of the batch.
//!
//! Gain: about twice the rate of 64 uncontended locks on one session. The shared check and mark
//! raise that by a third (`cargo xtask bench peers zk many`).

use std::iter::once;
use std::sync::Arc;

use ha_core::backend::EndReason;
use ha_core::spi::Collection;

use crate::client::{Stat, Step};
use crate::commit::Mark;
use crate::error::{Failure, FailureKind, MultiFailure};
use crate::session::{SessionInner, Verified};

/// The results of the steps of a transaction.
pub(crate) type Results = Result<Vec<Option<Stat>>, MultiFailure>;

/// Forms the batches of one session. An answer of `None` means that the transaction was not
/// applied, and has to go by itself.
pub(crate) type Batcher = ha_core::backend::Batcher<Part, Option<Answer>>;

/// A transaction that waits for a batch.
pub(crate) struct Part {
    /// Its [request](crate::txn::Plan::request), from the check of the marker to its own mark.
    steps: Vec<Step>,
    mark: Arc<Mark>,
    /// The epoch of the connection that its commit has verified.
    connection_epoch: u64,
}

/// What became of a transaction in a batch.
pub(crate) struct Answer {
    results: Results,
    mark: Arc<Mark>,
}

impl SessionInner {
    /// Sends `request` at once if no other transaction is under way, and otherwise in a batch. In
    /// that case `mark` becomes the mark of the batch.
    pub(crate) async fn send_batched(
        self: &Arc<Self>,
        connection: &Verified,
        request: impl Fn() -> Vec<Step>,
        collection: &Collection,
        mark: &mut Arc<Mark>,
    ) -> Results {
        if let Some(_alone) = self.batcher.alone() {
            return connection.multi(request()).await;
        }
        let part = Part { steps: request(), mark: Arc::clone(mark), connection_epoch: connection.epoch() };
        let session = Arc::clone(self);
        let send = move |parts| Arc::clone(&session).send_batch(parts);
        match self.batcher.send(&self.context, part, vec![collection.clone()], send).await {
            Some(Some(answer)) => {
                *mark = answer.mark;
                answer.results
            }
            Some(None) => {
                connection
                    .confirm()
                    .map_err(|_changed| Failure::new(FailureKind::NotSent, "the connection changed"))?;
                connection.multi(request()).await
            }
            None => {
                // The mark of the batch is unknown, so only the end of the session resolves it.
                self.end(EndReason::Other("the runtime of the session has ended"));
                Err(Failure::ended().into())
            }
        }
    }

    /// Sends one batch, and returns an answer for each of its `parts`.
    async fn send_batch(self: Arc<Self>, parts: Vec<Part>) -> Vec<Option<Answer>> {
        let lengths: Vec<usize> = parts.iter().map(|part| part.steps.len()).collect();
        // No request may overtake the proof of life on a new connection.
        let connection = self.connection().filter(|connection| {
            let epoch = connection.state().epoch;
            parts.iter().all(|part| part.connection_epoch == epoch)
        });
        let Some(first) = parts.first() else { return Vec::new() };
        let Some(connection) = connection else { return lengths.iter().map(|_| None).collect() };
        let mark = Arc::new(first.mark.renamed(self.next_operation()));
        let steps = join(parts.into_iter().map(|part| part.steps), mark.step());
        let results = tokio::select! {
            biased;
            // The end of the session waits until the connection is dropped.
            () = self.context.end().begun() => Err(Failure::ended().into()),
            results = connection.multi(steps) => results,
        };
        let answer = |results| Answer { results, mark: Arc::clone(&mark) };
        split(results, &lengths).into_iter().map(|results| results.map(answer)).collect()
    }
}

/// Joins `requests` into one, in which `mark` replaces their own marks. Equal checks of the marker
/// become one. Checks of different versions all stay, so the server refuses such a batch.
fn join(requests: impl Iterator<Item = Vec<Step>>, mark: Step) -> Vec<Step> {
    let mut checks = Vec::new();
    let mut changes = Vec::new();
    for mut steps in requests {
        steps.pop();
        changes.extend(steps.drain(1..));
        checks.extend(steps);
    }
    checks.dedup();
    checks.into_iter().chain(changes).chain([mark]).collect()
}

/// Gives each request of these `lengths` the results that it would have got by itself.
fn split(results: Results, lengths: &[usize]) -> Vec<Option<Results>> {
    let for_all = |failure: Failure| lengths.iter().map(|_| Some(Err(failure.clone().into()))).collect();
    let counts = lengths.iter().map(|length| length - 2);
    match results.as_deref() {
        Ok([check, changes @ .., mark]) if changes.len() == counts.clone().sum::<usize>() => {
            let mut changes = changes.iter();
            let own = |count| {
                let own = changes.by_ref().take(count);
                Some(Ok(once(check).chain(own).chain([mark]).copied().collect()))
            };
            counts.map(own).collect()
        }
        Ok(_) => for_all(Failure::incomplete()),
        Err(MultiFailure { step: Some(_), .. }) => lengths.iter().map(|_| None).collect(),
        Err(MultiFailure { step: None, failure }) => for_all(failure.clone()),
    }
}

#[cfg(test)]
mod tests {
    use super::{join, split};
    use crate::client::{Stat, Step};
    use crate::error::{Failure, FailureKind, MultiFailure};

    fn check(version: i32) -> Step {
        Step::Check { path: "marker".to_owned(), version: Some(version) }
    }

    fn delete(path: &str) -> Step {
        Step::Delete { path: path.to_owned() }
    }

    fn mark(name: &str) -> Step {
        Step::Set { path: "slot".to_owned(), data: name.into(), version: None }
    }

    #[test]
    fn a_batch_has_one_check_and_one_mark() {
        let requests = ["a", "b"].map(|name| vec![check(7), delete(name), mark(name)]);
        let expected = [check(7), delete("a"), delete("b"), mark("batch")];
        assert_eq!(join(requests.into_iter(), mark("batch")), expected);
    }

    #[test]
    fn a_transaction_of_an_earlier_epoch_keeps_its_check() {
        let requests = [8, 7, 8].map(|version| vec![check(version), delete("a"), mark("own")]);
        assert!(join(requests.into_iter(), mark("batch")).contains(&check(7)));
    }

    #[test]
    fn each_transaction_gets_the_results_of_its_own_steps_between_the_shared_ones() {
        let results = (0..5).map(|children| Some(Stat { children, ..Stat::default() })).collect();
        let counts =
            |results: Vec<Option<Stat>>| results.iter().flatten().map(|stat| stat.children).collect();
        let parts: Vec<Vec<i32>> =
            split(Ok(results), &[4, 3]).into_iter().map(|part| counts(part.unwrap().unwrap())).collect();
        assert_eq!(parts, [vec![0, 1, 2, 4], vec![0, 3, 4]]);
    }

    #[test]
    fn after_a_refused_step_each_transaction_goes_by_itself() {
        let refused = MultiFailure { step: Some(3), failure: Failure::new(FailureKind::NoNode, "no node") };
        assert!(matches!(split(Err(refused), &[4, 3])[..], [None, None]));
    }

    #[test]
    fn a_lost_or_short_reply_leaves_each_transaction_in_doubt() {
        for results in [Err(Failure::new(FailureKind::Unknown, "cut").into()), Ok(vec![None; 4])] {
            let parts = split(results, &[4, 3]).into_iter();
            let kinds: Vec<_> = parts.map(|part| part.unwrap().unwrap_err().failure.kind).collect();
            assert_eq!(kinds, [FailureKind::Unknown; 2]);
        }
    }
}
