//! Batches: transactions of one session that wait at the same time share a request.

use std::collections::{BTreeSet, VecDeque};
use std::fmt;
use std::future::Future;
use std::sync::{Arc, Mutex};

use tokio::sync::oneshot;

use super::SessionContext;
use crate::names::Collection;
use crate::sync::lock;

/// The most transactions in a batch. With larger ones, all busy locks of a process fit into one
/// batch, and the process and the server wait for each other.
const PARTS_MAX: usize = 32;
/// The most batches under way. The server works on one while the process handles the other.
///
/// Gain: 64 locks at once run at 1.5 times the rate of one batch of 64 on ZooKeeper, and 1.1 times
/// on etcd.
const TASKS_MAX: usize = 2;
/// The most transactions that a batch skips to find others. Without a bound, each batch would scan
/// tens of thousands of waiters for the same lock.
const PASSED_MAX: usize = 256;

/// Joins the transactions of a session into batches, for a store on which a request costs more
/// than its content. `Q` is one transaction in the form of the store, and `A` is its answer.
///
/// A transaction goes [`alone`](Self::alone) if no other one is under way. Those that arrive
/// meanwhile are [sent](Self::send) in batches, by default of at most 32. Those of one batch have
/// no collection in common.
pub struct Batcher<Q, A>(Arc<Mutex<State<Q, A>>>);

struct State<Q, A> {
    /// Whether a transaction is under way outside a batch.
    is_alone: bool,
    /// How many tasks send batches.
    tasks: usize,
    tasks_max: usize,
    parts_max: usize,
    waiting: VecDeque<Part<Q, A>>,
}

/// A transaction that waits for a batch.
struct Part<Q, A> {
    request: Q,
    touched: Vec<Collection>,
    answer: oneshot::Sender<A>,
}

impl<Q, A> Batcher<Q, A> {
    /// A batcher with one batch under way, of up to `parts_max` transactions. It suits a store that
    /// serves a session's requests one after the other, with a flush for each.
    #[must_use]
    pub fn serial(parts_max: usize) -> Self {
        Self::new(1, parts_max.max(1))
    }

    fn new(tasks_max: usize, parts_max: usize) -> Self {
        let state = State { is_alone: false, tasks: 0, tasks_max, parts_max, waiting: VecDeque::new() };
        Self(Arc::new(Mutex::new(state)))
    }
}

impl<Q: Send + 'static, A: Send + 'static> Batcher<Q, A> {
    /// Lets a transaction go by itself, or returns `None` while others are under way. The caller
    /// keeps the value until it has the answer. No batch waits for that.
    #[must_use]
    pub fn alone(&self) -> Option<impl Send + '_> {
        let mut state = lock(&self.0);
        let is_free = !state.is_alone && state.tasks == 0;
        state.is_alone |= is_free;
        // The guard is built lazily, because dropping one takes the lock.
        is_free.then(|| Alone(self))
    }

    /// Sends `request` in a batch, and returns its answer. It reads, compares or changes the
    /// collections in `touched`.
    ///
    /// A task of the session calls `send_batch`, which returns one answer for each request, in
    /// order. All callers pass the same function, because a task also serves later callers.
    ///
    /// `None` means that the outcome is unknown: the runtime has ended, or an answer was missing.
    ///
    /// # Cancel safety
    /// The request is still sent.
    pub async fn send<F: Future<Output = Vec<A>> + Send + 'static>(
        &self,
        context: &SessionContext,
        request: Q,
        touched: Vec<Collection>,
        send_batch: impl Fn(Vec<Q>) -> F + Send + 'static,
    ) -> Option<A> {
        let (answer, answered) = oneshot::channel();
        if let Some(task) = self.push(Part { request, touched, answer }) {
            context.spawn("batches", task.run(send_batch));
        }
        answered.await.ok()
    }

    /// Queues `part`. Returns a task that the caller has to run, unless enough are running.
    fn push(&self, part: Part<Q, A>) -> Option<Task<Q, A>> {
        let mut state = lock(&self.0);
        state.waiting.push_back(part);
        let is_needed = state.tasks < state.tasks_max;
        state.tasks += usize::from(is_needed);
        is_needed.then(|| Task { state: Arc::clone(&self.0), is_done: false })
    }
}

impl<Q, A> Default for Batcher<Q, A> {
    fn default() -> Self {
        Self::new(TASKS_MAX, PARTS_MAX)
    }
}

/// Leaves out the transactions, which hold values of the user.
impl<Q, A> fmt::Debug for Batcher<Q, A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Batcher").finish_non_exhaustive()
    }
}

/// Marks a transaction as under way by itself, until it is dropped.
struct Alone<'a, Q, A>(&'a Batcher<Q, A>);

impl<Q, A> Drop for Alone<'_, Q, A> {
    fn drop(&mut self) {
        lock(&self.0.0).is_alone = false;
    }
}

/// Sends batches until no transaction waits. As a task of its own, it depends on no caller.
struct Task<Q, A> {
    state: Arc<Mutex<State<Q, A>>>,
    /// Whether it has found the queue empty, and no longer counts.
    is_done: bool,
}

impl<Q, A> Task<Q, A> {
    async fn run<F: Future<Output = Vec<A>>>(mut self, send_batch: impl Fn(Vec<Q>) -> F) {
        while let Some(batch) = self.next() {
            let (requests, senders): (Vec<_>, Vec<_>) =
                batch.into_iter().map(|part| (part.request, part.answer)).unzip();
            for (sender, answer) in senders.into_iter().zip(send_batch(requests).await) {
                // The commit may have been dropped with its runtime.
                sender.send(answer).ok();
            }
        }
    }

    fn next(&mut self) -> Option<Vec<Part<Q, A>>> {
        let mut state = lock(&self.state);
        self.is_done = state.waiting.is_empty();
        state.tasks -= usize::from(self.is_done);
        let parts_max = state.parts_max;
        (!self.is_done).then(|| take_batch(&mut state.waiting, parts_max))
    }
}

impl<Q, A> Drop for Task<Q, A> {
    /// If the last task ends with its runtime, the waiting callers have to learn of it.
    fn drop(&mut self) {
        if self.is_done {
            return;
        }
        let mut state = lock(&self.state);
        state.tasks -= 1;
        let unsent = (state.tasks == 0).then(|| std::mem::take(&mut state.waiting));
        // Unlock first: dropping a part wakes its caller.
        drop(state);
        drop(unsent);
    }
}

/// Takes the first transaction, and those that can share its request. The others keep their order.
fn take_batch<Q, A>(waiting: &mut VecDeque<Part<Q, A>>, parts_max: usize) -> Vec<Part<Q, A>> {
    let mut touched: BTreeSet<Collection> = BTreeSet::new();
    let mut chosen = Vec::new();
    let mut passed = Vec::new();
    while chosen.len() < parts_max
        && passed.len() < PASSED_MAX
        && let Some(part) = waiting.pop_front()
    {
        let is_apart = part.touched.iter().all(|collection| !touched.contains(collection));
        // A skipped transaction reserves its collections, so later ones do not overtake it.
        touched.extend(part.touched.iter().cloned());
        if is_apart { chosen.push(part) } else { passed.push(part) }
    }
    passed.into_iter().rev().for_each(|part| waiting.push_front(part));
    chosen
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use futures_util::FutureExt as _;
    use tokio::sync::oneshot::{self, error::TryRecvError};

    use super::{Batcher, PARTS_MAX, Part, TASKS_MAX, take_batch};
    use crate::names::Collection;

    /// A transaction on the collections that are separated by `+` in `request`.
    fn part(request: &str) -> (Part<String, String>, oneshot::Receiver<String>) {
        let touched = request.split('+').map(|name| Collection::parse(&[name]).unwrap()).collect();
        let (answer, answered) = oneshot::channel();
        (Part { request: request.to_owned(), touched, answer }, answered)
    }

    fn batches(requests: &[&str]) -> Vec<Vec<String>> {
        let mut waiting = requests.iter().map(|request| part(request).0).collect();
        let next =
            || take_batch(&mut waiting, PARTS_MAX).into_iter().map(|part| part.request).collect::<Vec<_>>();
        std::iter::repeat_with(next).take_while(|batch| !batch.is_empty()).collect()
    }

    #[test]
    fn transactions_with_a_collection_in_common_go_one_after_the_other() {
        assert_eq!(batches(&["a", "b", "a", "c", "a"]), [vec!["a", "b", "c"], vec!["a"], vec!["a"]]);
        let overtaking_none = [vec!["a+b", "d"], vec!["b+c"], vec!["c"]];
        assert_eq!(batches(&["a+b", "b+c", "c", "d"]), overtaking_none);
    }

    #[test]
    fn a_batch_has_a_bounded_size() {
        let names: Vec<String> = (0..=PARTS_MAX).map(|name| name.to_string()).collect();
        let batches = batches(&names.iter().map(String::as_str).collect::<Vec<_>>());
        assert_eq!(batches.iter().map(Vec::len).collect::<Vec<_>>(), [PARTS_MAX, 1]);
    }

    #[test]
    fn a_batch_does_not_scan_all_that_wait_for_the_same_lock() {
        let batches = batches(&[&["a"; 1_000][..], &["b"]].concat());
        assert_eq!(batches[0], ["a"]);
        assert_eq!(batches.iter().filter(|batch| **batch == ["a", "b"]).count(), 1);
    }

    #[test]
    fn a_transaction_goes_alone_only_while_no_other_is_under_way() {
        let batcher = Batcher::default();
        let alone = batcher.alone();
        assert!(alone.is_some() && batcher.alone().is_none());
        let (parts, answers): (Vec<_>, Vec<_>) = ["a", "b", "c"].map(part).into_iter().unzip();
        let tasks: Vec<_> = parts.into_iter().filter_map(|part| batcher.push(part)).collect();
        assert_eq!(tasks.len(), TASKS_MAX);
        drop(alone);
        assert!(batcher.alone().is_none(), "it would overtake those that wait");

        let send =
            |batch: Vec<String>| ready(batch.iter().map(|it| format!("{it} of {}", batch.len())).collect());
        for task in tasks {
            task.run(send).now_or_never().unwrap();
        }
        let answers: Vec<_> = answers.into_iter().map(|mut answer| answer.try_recv().unwrap()).collect();
        assert_eq!(answers, ["a of 3", "b of 3", "c of 3"]);
        assert!(batcher.alone().is_some());
    }

    #[test]
    fn a_serial_batcher_has_one_task_and_its_own_size() {
        let batcher = Batcher::serial(2);
        let mut tasks: Vec<_> =
            ["a", "b", "c"].into_iter().filter_map(|name| batcher.push(part(name).0)).collect();
        assert_eq!(tasks.len(), 1);
        assert_eq!([(); 2].map(|()| tasks[0].next().unwrap().len()), [2, 1]);
    }

    #[test]
    fn a_waiting_caller_learns_that_the_last_task_was_dropped() {
        let (batcher, (second, mut answered)) = (Batcher::default(), part("b"));
        let (one, other) = (batcher.push(part("a").0), batcher.push(second));
        drop(one);
        assert_eq!(answered.try_recv(), Err(TryRecvError::Empty));
        drop(other);
        assert_eq!(answered.try_recv(), Err(TryRecvError::Closed));
    }
}
