//! Batches: transactions of one session that wait at the same time share a request.
//!
//! Each transaction stays atomic, with its own conditions and its own answer. A batch has one
//! revision, so it takes only transactions that a revision does not have to tell apart. They have
//! no collection in common, and change only own entries with unique names: the queue entries of
//! locks. ADR 9 has the reasons.
//!
//! Gain: 1.8 times the rate of 64 uncontended locks on one session (test profile).

use std::sync::Arc;

use ha_core::spi::Collection;

use crate::client::{Client, Lease, Read, Step, TxnAnswer, TxnRequest};
use crate::error::{Failure, FailureKind};
use crate::inner::SessionInner;

type Answer = Result<TxnAnswer, Failure>;

/// Forms the batches of one session.
pub(crate) type Batcher = ha_core::backend::Batcher<TxnRequest, Answer>;

impl SessionInner {
    /// Sends `request` at once if no other transaction is under way, and otherwise in a batch.
    /// `touched` lists the collections that it reads, compares or changes.
    pub(crate) async fn send_batched(
        self: &Arc<Self>,
        request: TxnRequest,
        touched: impl FnOnce() -> Vec<Collection>,
    ) -> Answer {
        if let Some(_alone) = self.batcher.alone() {
            return self.client.txn(request).await;
        }
        let session = Arc::clone(self);
        let send = move |requests| Arc::clone(&session).send_batch(requests);
        let answer = self.batcher.send(&self.context, request, touched(), send).await;
        answer.unwrap_or_else(|| Err(Failure::new(FailureKind::Unknown, "the runtime is shutting down")))
    }

    /// Sends one batch, and returns an answer for each of its `requests`.
    async fn send_batch(self: Arc<Self>, requests: Vec<TxnRequest>) -> Vec<Answer> {
        let count = requests.len();
        // The session may have ended while the batch waited.
        let answers = match self.check_open("commit") {
            Ok(()) => request_batch(&self.client, &self.record, requests).await,
            Err(error) => Err(Failure::new(FailureKind::NotSent, error)),
        };
        match answers {
            Ok(answers) => answers.into_iter().map(Ok).collect(),
            Err(failure) => (0..count).map(|_| Err(failure.duplicate())).collect(),
        }
    }
}

/// Nests `requests` in one transaction. `record` is a key that the session may write.
async fn request_batch(
    client: &Client,
    record: &[u8],
    mut requests: Vec<TxnRequest>,
) -> Result<Vec<TxnAnswer>, Failure> {
    if requests.len() == 1
        && let Some(only) = requests.pop()
    {
        return Ok(vec![client.txn(only).await?]);
    }
    let count = requests.len();
    let has_put = |request: &TxnRequest| request.then.iter().any(|step| matches!(step, Step::Put { .. }));
    // Up to 3.5.32 and 3.6.13, a server does not count what nested transactions put, and applies
    // them although the store is full. It does count this step, which never runs: the outer
    // transaction has no condition that could fail.
    let counted = Step::Put { key: record.to_vec(), value: Vec::new(), lease: Lease::None };
    let otherwise = if requests.iter().any(has_put) { vec![counted] } else { Vec::new() };
    let then = vec![Step::Txn(nest(requests, record))];
    let answer = client.txn(TxnRequest { when: Vec::new(), then, otherwise }).await?.parts.pop();
    // A transaction without an answer is in doubt.
    Ok(answer.map(|answer| split(answer, count)).unwrap_or_default())
}

/// Builds the transaction that compares the epoch for all `requests`, and reads the `record` that
/// explains their refusal. If they were made for different epochs, it is refused.
///
/// Gain: 1.1 times the rate of 64 locks at once, in `cargo xtask bench peers etcd many`.
fn nest(requests: Vec<TxnRequest>, record: &[u8]) -> TxnRequest {
    let read_record = Step::Read(Read::revisions(record.to_vec()));
    let mut when = Vec::new();
    let mut then = Vec::new();
    for mut request in requests {
        // The first condition of a commit compares the epoch.
        when.extend(request.when.drain(..1));
        then.push(Step::Txn(TxnRequest { otherwise: Vec::new(), ..request }));
    }
    when.dedup();
    then.push(read_record.clone());
    TxnRequest { when, then, otherwise: vec![read_record] }
}

/// Turns the answer to a [nested](nest) transaction into those that its `count` requests would
/// have got by themselves.
fn split(answer: TxnAnswer, count: usize) -> Vec<TxnAnswer> {
    let refusal = TxnAnswer { succeeded: false, parts: Vec::new(), ..answer };
    if !answer.succeeded {
        return vec![refusal; count];
    }
    answer.parts.into_iter().map(|part| if part.succeeded { part } else { refusal.clone() }).collect()
}

#[cfg(test)]
mod tests {
    use super::{nest, split};
    use crate::client::{Compare, Found, Is, Lease, Step, TxnAnswer, TxnRequest};
    use crate::rollback::Header;

    const RECORD: &[u8] = b"record";

    fn epoch(revision: u64) -> Compare {
        Compare { key: RECORD.to_vec(), is: Is::ModifiedAt(revision) }
    }

    fn creation(in_epoch: u64) -> TxnRequest {
        let is_absent = Compare { key: b"entry".to_vec(), is: Is::CreatedAt(0) };
        let put = Step::Put { key: b"entry".to_vec(), value: Vec::new(), lease: Lease::None };
        TxnRequest { when: vec![epoch(in_epoch), is_absent], then: vec![put], otherwise: Vec::new() }
    }

    fn answer(succeeded: bool, reads: usize, parts: Vec<TxnAnswer>) -> TxnAnswer {
        TxnAnswer { header: Header::default(), succeeded, found: vec![Found::default(); reads], parts }
    }

    #[test]
    fn a_batch_compares_each_epoch_of_its_commits_once() {
        assert_eq!(nest(vec![creation(7), creation(7)], RECORD).when, [epoch(7)]);
        assert_eq!(nest(vec![creation(7), creation(8)], RECORD).when, [epoch(7), epoch(8)]);
    }

    #[test]
    fn each_refused_commit_gets_the_read_of_the_record() {
        let (applied, refused) = (answer(true, 2, Vec::new()), answer(false, 1, Vec::new()));
        let parts = vec![applied.clone(), answer(false, 0, Vec::new())];
        assert_eq!(split(answer(true, 1, parts), 2), [applied, refused.clone()]);
        assert_eq!(split(refused.clone(), 2), [refused.clone(), refused]);
    }

    #[test]
    fn a_batch_proves_a_write_only_if_one_of_its_commits_is_applied() {
        let then = vec![Step::Txn(nest(vec![creation(7)], RECORD))];
        let writes = TxnRequest { then, ..TxnRequest::default() }.writes();
        let outer =
            |is_applied| answer(true, 0, vec![answer(true, 1, vec![answer(is_applied, 0, Vec::new())])]);
        assert!(writes.are_in(&outer(true)));
        assert!(!writes.are_in(&outer(false)));
    }
}
