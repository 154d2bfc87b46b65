//! Transactions of one session that wait at the same time go to the server as one request.
//!
//! Most of what a request costs a server does not depend on what is in it. So a transaction goes at once while no other one is under way, and what is asked for
//! meanwhile is collected and goes together. Nobody waits on purpose: whatever is there goes as soon as the request before it is answered.
//!
//! Each is as atomic as alone, with its own conditions and its own answer. They share their revision, so that only those go together that cannot be told apart
//! by it: they have no collection in common, and change nothing but own entries with unique names, which are the places in queues. ADR 9 has the reasons.

use std::collections::{HashSet, VecDeque};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use ha_core::spi::Collection;
use tokio::sync::{mpsc, oneshot};

use crate::client::{Failure, FailureKind, Lease, Step, TxnAnswer, TxnRequest};
use crate::link::SessionInner;
use crate::plan::Plan;

/// How many go together. A server takes 128 steps on all levels together, and each of these has a few of its own.
const PARTS_MAX: usize = 64;
/// How many that have to stay are passed over to find others: with tens of thousands that want the same lock each request would go through all of them.
const PASSED_MAX: usize = 4 * PARTS_MAX;

type Answer = Result<TxnAnswer, Failure>;

/// A transaction that waits to be sent.
#[derive(Debug)]
struct Part {
    request: TxnRequest,
    /// What it reads, compares or changes something of.
    touched: Vec<Collection>,
    answer: oneshot::Sender<Answer>,
}

/// Where the transactions of a session meet.
#[derive(Debug, Default)]
pub(crate) struct Batcher {
    /// Whether one is under way by itself.
    busy: AtomicBool,
    /// To the task that sends the others.
    parts: OnceLock<mpsc::UnboundedSender<Part>>,
}

/// The one that is under way by itself. Whether its future is polled is up to its caller, so that nobody waits for it.
struct Unbatched<'a>(&'a Batcher);

impl Drop for Unbatched<'_> {
    fn drop(&mut self) {
        self.0.busy.store(false, Ordering::Release);
    }
}

impl SessionInner {
    /// Sends a transaction that may go together with others: at once if none is under way.
    pub(crate) async fn send_batched(self: &Arc<Self>, plan: &Plan, request: TxnRequest) -> Answer {
        if !self.batcher.busy.swap(true, Ordering::AcqRel) {
            let _unbatched = Unbatched(&self.batcher);
            return self.client.txn(request).await;
        }
        let parts = self.batcher.parts.get_or_init(|| {
            let (parts, receiver) = mpsc::unbounded_channel();
            self.spawn("etcd-joint", send_batches(Arc::downgrade(self), receiver));
            parts
        });
        let (answer, answered) = oneshot::channel();
        // Without the task nobody answers, which is an answer.
        parts.send(Part { request, touched: plan.touched(), answer }).ok();
        answered.await.unwrap_or_else(|_gone| Err(Failure::new(FailureKind::Unknown, "the runtime ends")))
    }

    async fn send_batch(self: &Arc<Self>, parts: Vec<Part>) {
        let (requests, senders): (Vec<_>, Vec<_>) =
            parts.into_iter().map(|part| (part.request, part.answer)).unzip();
        let answers: Vec<Answer> = match self.request_batch(requests).await {
            Ok(answers) => answers.into_iter().map(Ok).collect(),
            Err(failure) => senders.iter().map(|_| Err(failure.duplicate())).collect(),
        };
        for (sender, answer) in senders.into_iter().zip(answers) {
            // Commits are finished also when nobody waits for them, unless the runtime ends.
            sender.send(answer).ok();
        }
    }

    async fn request_batch(
        self: &Arc<Self>,
        mut requests: Vec<TxnRequest>,
    ) -> Result<Vec<TxnAnswer>, Failure> {
        // They have waited. Who asked for them finds out why it is over.
        self.check("commit").map_err(|error| Failure::new(FailureKind::NotSent, error))?;
        if requests.len() == 1
            && let Some(only) = requests.pop()
        {
            return Ok(vec![self.client.txn(only).await?]);
        }
        let has_put = |request: &TxnRequest| request.then.iter().any(|step| matches!(step, Step::Put { .. }));
        // Never done, because there is no condition that could fail. Up to 3.5.32 and 3.6.13 a server does not count what the parts
        // put, and takes them though the store is full, unless there is something here that it counts.
        let counted = Step::Put { key: self.record.clone(), value: Vec::new(), lease: Lease::None };
        let otherwise = if requests.iter().any(has_put) { vec![counted] } else { Vec::new() };
        let then = requests.into_iter().map(Step::Txn).collect();
        Ok(self.client.txn(TxnRequest { when: Vec::new(), then, otherwise }).await?.parts)
    }
}

/// Sends what waits, again and again, until the session is dropped.
async fn send_batches(session: Weak<SessionInner>, mut parts: mpsc::UnboundedReceiver<Part>) {
    let mut waiting = VecDeque::new();
    loop {
        if waiting.is_empty() {
            let Some(part) = parts.recv().await else { return };
            waiting.push_back(part);
        }
        while let Ok(part) = parts.try_recv() {
            waiting.push_back(part);
        }
        let Some(session) = session.upgrade() else { return };
        session.send_batch(next_batch(&mut waiting)).await;
    }
}

/// Takes those that can go together, the first one in any case. The others keep their order.
fn next_batch(waiting: &mut VecDeque<Part>) -> Vec<Part> {
    let mut touched: HashSet<Collection> = HashSet::new();
    let mut chosen = Vec::new();
    let mut left = Vec::new();
    while chosen.len() < PARTS_MAX
        && left.len() < PASSED_MAX
        && let Some(part) = waiting.pop_front()
    {
        let is_apart = part.touched.iter().all(|collection| !touched.contains(collection));
        // What one of those that stay here touches is theirs first.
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

    /// What goes in each request.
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
        assert_eq!(requests(parts), [vec!["ab", "d"], vec!["bc"], vec!["c"]], "nobody is overtaken");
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
