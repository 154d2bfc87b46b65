//! Batches: transactions of one session that wait at the same time share a request.
//!
//! Most of a request's cost on the server does not depend on its content. A transaction goes at
//! once if no other one is under way. Those that arrive meanwhile form a batch, which goes as soon
//! as the batch before it is answered.
//!
//! Each transaction stays atomic, with its own conditions and its own answer. A batch has one
//! revision, so it takes only transactions that a revision does not have to tell apart. They have
//! no collection in common, and change only own entries with unique names: the queue entries of
//! locks. ADR 9 has the reasons.
//!
//! Gain: 1.8 times the rate of 64 uncontended locks on one session (test profile).

use std::collections::{HashSet, VecDeque};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use ha_core::Error;
use ha_core::spi::Collection;
use tokio::sync::{mpsc, oneshot};

use crate::client::{Client, Lease, Step, TxnAnswer, TxnRequest};
use crate::error::{Failure, FailureKind};

/// The most transactions in a batch. A server takes 128 steps on all levels together, and each
/// transaction has a few.
const PARTS_MAX: usize = 64;
/// The most transactions that a batch skips to find others. Without a bound, each batch would scan
/// tens of thousands of waiters for the same lock.
const PASSED_MAX: usize = 4 * PARTS_MAX;

type Answer = Result<TxnAnswer, Failure>;

/// A transaction that waits to be sent.
#[derive(Debug)]
struct Part {
    request: TxnRequest,
    /// The collections that it reads, compares or changes.
    touched: Vec<Collection>,
    answer: oneshot::Sender<Answer>,
}

/// Forms the batches of one session.
#[derive(Debug, Default)]
pub(crate) struct Batcher {
    /// Whether a transaction is under way outside a batch.
    busy: AtomicBool,
    /// The way to the task that sends batches.
    parts: OnceLock<mpsc::UnboundedSender<Part>>,
}

/// Marks the transaction that is under way outside a batch. No batch waits for it, because its
/// caller may stop polling it.
pub(crate) struct Unbatched<'a>(&'a Batcher);

impl Drop for Unbatched<'_> {
    fn drop(&mut self) {
        self.0.busy.store(false, Ordering::Release);
    }
}

impl Batcher {
    /// Lets one transaction go by itself. Returns `None` while another one does.
    pub(crate) fn try_unbatched(&self) -> Option<Unbatched<'_>> {
        (!self.busy.swap(true, Ordering::AcqRel)).then(|| Unbatched(self))
    }

    /// Sends `request` in a batch. The first call gives the queue to `start`, which serves it.
    pub(crate) async fn send(
        &self,
        request: TxnRequest,
        touched: Vec<Collection>,
        start: impl FnOnce(BatchQueue),
    ) -> Answer {
        let parts = self.parts.get_or_init(|| {
            let (sender, parts) = mpsc::unbounded_channel();
            start(BatchQueue { parts, waiting: VecDeque::new() });
            sender
        });
        let (answer, answered) = oneshot::channel();
        // If the batch task has ended, the outcome is unknown.
        parts.send(Part { request, touched, answer }).ok();
        answered.await.unwrap_or_else(|_gone| Err(Failure::new(FailureKind::Unknown, "the runtime ends")))
    }
}

/// The transactions that wait for a batch.
pub(crate) struct BatchQueue {
    parts: mpsc::UnboundedReceiver<Part>,
    waiting: VecDeque<Part>,
}

impl BatchQueue {
    /// Waits for the next batch. Returns `None` once the session is dropped.
    pub(crate) async fn next(&mut self) -> Option<Batch> {
        if self.waiting.is_empty() {
            self.waiting.push_back(self.parts.recv().await?);
        }
        while let Ok(part) = self.parts.try_recv() {
            self.waiting.push_back(part);
        }
        Some(Batch(next_batch(&mut self.waiting)))
    }
}

/// Transactions that share a request.
pub(crate) struct Batch(Vec<Part>);

impl Batch {
    /// Sends the batch once, and gives each transaction its answer. `record` is a key that the
    /// session may write.
    pub(crate) async fn send(self, client: &Client, record: &[u8]) {
        let (requests, senders): (Vec<_>, Vec<_>) =
            self.0.into_iter().map(|part| (part.request, part.answer)).unzip();
        let answers: Vec<Answer> = match request_batch(client, record, requests).await {
            Ok(answers) => answers.into_iter().map(Ok).collect(),
            Err(failure) => senders.iter().map(|_| Err(failure.duplicate())).collect(),
        };
        for (sender, answer) in senders.into_iter().zip(answers) {
            // Even a dropped commit waits for its answer, unless the runtime ends.
            sender.send(answer).ok();
        }
    }

    /// Tells each transaction that it was not sent.
    pub(crate) fn refuse(self, reason: &Error) {
        for part in self.0 {
            part.answer.send(Err(Failure::new(FailureKind::NotSent, reason))).ok();
        }
    }
}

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

/// Takes the first transaction, and those that can share its request. The others keep their order.
fn next_batch(waiting: &mut VecDeque<Part>) -> Vec<Part> {
    let mut touched: HashSet<Collection> = HashSet::new();
    let mut chosen = Vec::new();
    let mut left = Vec::new();
    while chosen.len() < PARTS_MAX
        && left.len() < PASSED_MAX
        && let Some(part) = waiting.pop_front()
    {
        let is_apart = part.touched.iter().all(|collection| !touched.contains(collection));
        // A skipped transaction reserves its collections, so later ones do not overtake it.
        touched.extend(part.touched.iter().cloned());
        if is_apart { chosen.push(part) } else { left.push(part) }
    }
    left.into_iter().rev().for_each(|part| waiting.push_front(part));
    chosen
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use ha_core::spi::Collection;
    use tokio::sync::oneshot;

    use super::{PARTS_MAX, Part, next_batch};
    use crate::client::TxnRequest;

    fn waiting(touched: &[&[&str]]) -> VecDeque<Part> {
        let collection = |name: &&str| Collection::parse(&[name]).unwrap();
        let part = |names: &&[&str]| Part {
            request: TxnRequest::default(),
            touched: names.iter().map(collection).collect(),
            answer: oneshot::channel().0,
        };
        touched.iter().map(part).collect()
    }

    /// The content of each request.
    fn requests(mut waiting: VecDeque<Part>) -> Vec<Vec<String>> {
        let mut requests = Vec::new();
        while !waiting.is_empty() {
            let names = |part: Part| part.touched.iter().map(|name| format!("{name}")).collect::<String>();
            requests.push(next_batch(&mut waiting).into_iter().map(names).collect());
        }
        requests
    }

    #[test]
    fn those_with_a_collection_in_common_go_one_after_the_other() {
        let parts = waiting(&[&["a"], &["b"], &["a"], &["c"], &["a"]]);
        assert_eq!(requests(parts), [vec!["a", "b", "c"], vec!["a"], vec!["a"]]);
        let parts = waiting(&[&["a", "b"], &["b", "c"], &["c"], &["d"]]);
        assert_eq!(requests(parts), [vec!["ab", "d"], vec!["bc"], vec!["c"]], "no transaction is overtaken");
    }

    #[test]
    fn no_more_go_together_than_a_server_takes() {
        let names: Vec<String> = (0..PARTS_MAX + 1).map(|name| name.to_string()).collect();
        let names: Vec<[&str; 1]> = names.iter().map(|name| [name.as_str()]).collect();
        let parts: Vec<&[&str]> = names.iter().map(|name| name.as_slice()).collect();
        let sizes: Vec<usize> = requests(waiting(&parts)).iter().map(Vec::len).collect();
        assert_eq!(sizes, [PARTS_MAX, 1]);
    }

    #[test]
    fn a_request_does_not_go_through_all_that_wait_for_the_same_lock() {
        const SAME: usize = 20_000;
        let mut parts = waiting(&[&["a"][..]; SAME]);
        parts.append(&mut waiting(&[&["b"]]));
        let sizes: Vec<usize> = requests(parts).iter().map(Vec::len).collect();
        assert_eq!(
            (sizes.len(), sizes.iter().sum::<usize>()),
            (SAME, SAME + 1),
            "the other one goes along in time"
        );
    }
}
