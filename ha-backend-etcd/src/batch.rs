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

use crate::client::{Client, Lease, Step, TxnAnswer, TxnRequest};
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
        answer.unwrap_or_else(|| Err(Failure::new(FailureKind::Unknown, "the runtime ends")))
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
    let has_put = |request: &TxnRequest| request.then.iter().any(|step| matches!(step, Step::Put { .. }));
    // Up to 3.5.32 and 3.6.13, a server does not count what nested transactions put, and applies
    // them although the store is full. It does count this step, which never runs: the outer
    // transaction has no condition that could fail.
    let counted = Step::Put { key: record.to_vec(), value: Vec::new(), lease: Lease::None };
    let otherwise = if requests.iter().any(has_put) { vec![counted] } else { Vec::new() };
    let then = requests.into_iter().map(Step::Txn).collect();
    Ok(client.txn(TxnRequest { when: Vec::new(), then, otherwise }).await?.parts)
}
