//! Runs `WorkSet::run` for handlers in Python.
//!
//! The runner is a task of the I/O thread, so it settles and obeys a shutdown while Python is busy.
//! Its handler only passes the attempt to Python, and waits for the outcome. It takes an attempt
//! only when Python has a thread for it, so no deadline runs while a thread is still starting.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::task::AtomicWaker;
use futures_util::{FutureExt, stream};
use ha::runtime::Runtime;
use ha::work_set::{Attempt, KeyGuard, WorkSet};
use pyo3::prelude::*;
use tokio::sync::{Notify, mpsc, oneshot};
use tower_service::Service;

use crate::guard::{Guard, Held};
use crate::home::{Home, lock};
use crate::operation::Operation;
use crate::value::Result;
use crate::work_set::{Facts, Failure, Json, NewItem, json};

type Ending = Result<Json, ha::work_set::Failure>;
type Queued = Result<(Attempt<Json>, Busy), ha::Error>;

/// How long the runner waits for Python to work off a batch of attempts.
const BATCH_WAIT: Duration = Duration::from_millis(1);

/// How many more attempts Python can begin at once.
#[derive(Default)]
struct Capacity {
    free: AtomicI64,
    runner: AtomicWaker,
}

impl Capacity {
    fn add(&self, attempts: i64) {
        self.free.fetch_add(attempts, Ordering::AcqRel);
        self.runner.wake();
    }
}

/// One of the capacity.
struct Permit(Arc<Capacity>);

impl Drop for Permit {
    fn drop(&mut self) {
        self.0.add(1);
    }
}

/// What an attempt holds until its handler in Python has ended, also if its claim is lost.
struct Busy {
    permit: Permit,
    _key: KeyGuard,
    outcome: oneshot::Sender<Ending>,
}

/// The handler of the runner.
struct ToPython {
    queue: mpsc::UnboundedSender<Queued>,
    capacity: Arc<Capacity>,
    losses: mpsc::Sender<()>,
}

impl Service<Attempt<Json>> for ToPython {
    type Response = Json;
    type Error = ha::work_set::Failure;
    type Future = BoxFuture<'static, Ending>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.capacity.runner.register(cx.waker());
        if self.capacity.free.load(Ordering::Acquire) > 0 { Poll::Ready(Ok(())) } else { Poll::Pending }
    }

    fn call(&mut self, attempt: Attempt<Json>) -> Self::Future {
        self.capacity.free.fetch_sub(1, Ordering::AcqRel);
        let (outcome, ending) = oneshot::channel();
        let busy = Busy { permit: Permit(Arc::clone(&self.capacity)), _key: attempt.key_guard(), outcome };
        drop(self.queue.send(Ok((attempt, busy))));
        Box::pin(wait_for(ending, LossReport(Some(self.losses.clone()))))
    }
}

/// The attempts that Python has not taken yet.
struct Queue {
    receiver: Mutex<mpsc::UnboundedReceiver<Queued>>,
    /// Notified when Python finds the queue empty.
    emptied: Notify,
}

impl Queue {
    fn poll_take(&self, cx: &mut Context<'_>) -> Poll<Option<Queued>> {
        let polled = lock(&self.receiver).poll_recv(cx);
        if polled.is_pending() {
            self.emptied.notify_waiters();
        }
        polled
    }

    fn take(&self) -> Option<Queued> {
        let queued = lock(&self.receiver).try_recv().ok();
        if queued.is_none() {
            self.emptied.notify_waiters();
        }
        queued
    }

    /// Polls `run`, but pauses while Python works off a batch. The outcomes of quick handlers then
    /// share one request, and so do the claims that replace them.
    ///
    /// Gain: 1.25 times the rate of eight threads on Redis (`cargo xtask bench peers python`).
    async fn pace<F: Future>(&self, runtime: &dyn Runtime, mut run: Pin<&mut F>) -> F::Output {
        loop {
            let until_batch = poll_fn(|cx| match run.as_mut().poll(cx) {
                Poll::Pending if lock(&self.receiver).len() > 1 => Poll::Ready(None),
                polled => polled.map(Some),
            });
            if let Some(output) = until_batch.await {
                return output;
            }
            // Not earlier, because Python also finds the queue empty while the runner waits for the store.
            let emptied = self.emptied.notified();
            if !lock(&self.receiver).is_empty() {
                ha::runtime::within(runtime, BATCH_WAIT, emptied).await;
            }
        }
    }
}

/// Dropping it ends the runner, which gives its items back.
#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Runner {
    queue: Home<Arc<Queue>>,
    capacity: Home<Arc<Capacity>>,
    /// The streams are apart, so that Python can stop reading while the handlers end.
    attempts: Py<Operation>,
    losses: Py<Operation>,
    stop: Home<Mutex<Option<oneshot::Sender<()>>>>,
}

impl Runner {
    pub(crate) fn start(
        py: Python<'_>,
        runtime: &Arc<dyn Runtime>,
        set: WorkSet<Json>,
        concurrency: usize,
    ) -> PyResult<Self> {
        let (sender, receiver) = mpsc::unbounded_channel();
        let (stop, stopped) = oneshot::channel();
        let (lost, mut losses) = mpsc::channel(1);
        let queue = Arc::new(Queue { receiver: Mutex::new(receiver), emptied: Notify::new() });
        let paced = Arc::clone(&queue);
        let timers = Arc::clone(runtime);
        let capacity = Arc::<Capacity>::default();
        let handler =
            ToPython { queue: sender.clone(), capacity: Arc::clone(&capacity), losses: lost.clone() };
        let runner = async move {
            let mut run = pin!(set.run_service(concurrency, handler));
            let ended = tokio::select! {
                biased;
                _ = stopped => None,
                ended = paced.pace(&*timers, run.as_mut()) => Some(ended),
            };
            match ended {
                Some(Ok(())) => {}
                Some(Err(error)) => drop(sender.send(Err(error))),
                // One more poll settles the outcomes that came before the stop.
                None => drop(run.now_or_never()),
            }
            // Python looks for the error as soon as the losses end, so they must end after it is sent.
            drop(lost);
        };
        runtime.spawn("runner for Python", Box::pin(runner));
        let shared = Arc::clone(&queue);
        let attempts = stream::poll_fn(move |cx| shared.poll_take(cx).map(|it| it.map(for_python)));
        let losses = stream::poll_fn(move |cx| losses.poll_recv(cx).map(|it| it.map(Ok)));
        Ok(Self {
            queue: Home::new(queue),
            capacity: Home::new(capacity),
            attempts: Py::new(py, Operation::of_stream(attempts))?,
            losses: Py::new(py, Operation::of_stream(losses))?,
            stop: Home::new(Mutex::new(Some(stop))),
        })
    }
}

#[pymethods]
impl Runner {
    /// A guard, the facts and an outcome for each attempt, until the runner ends.
    fn attempts(&self, py: Python<'_>) -> Py<Operation> {
        self.attempts.clone_ref(py)
    }

    /// The next of those, if one is waiting. Any thread may ask, also beside the reader of `attempts`.
    fn take(&self) -> Result<Option<(Guard, Facts, Outcome)>> {
        Ok(self.queue.get()?.take().map(for_python).transpose()?)
    }

    /// Yields after one or more attempts have ended without an outcome, until the runner ends.
    fn losses(&self, py: Python<'_>) -> Py<Operation> {
        self.losses.clone_ref(py)
    }

    /// Says that Python can work on this many more attempts at once, or on fewer.
    fn add_capacity(&self, attempts: i64) -> Result<()> {
        self.capacity.get()?.add(attempts);
        Ok(())
    }

    fn stop(&self) -> Result<()> {
        drop(lock(self.stop.get()?).take());
        Ok(())
    }
}

/// Reports a handler that is dropped before its outcome.
struct LossReport(Option<mpsc::Sender<()>>);

impl Drop for LossReport {
    fn drop(&mut self) {
        // A full channel has a report already.
        _ = self.0.as_ref().map(|losses| losses.try_send(()));
    }
}

async fn wait_for(ending: oneshot::Receiver<Ending>, mut report: LossReport) -> Ending {
    // Python gives no outcome if the claim is lost, or if the runner is about to end.
    let Ok(ending) = ending.await else { return std::future::pending().await };
    report.0.take();
    ending
}

fn for_python(queued: Queued) -> Result<(Guard, Facts, Outcome), ha::Error> {
    let (it, busy) = queued?;
    let id = it.id().to_owned();
    let payload = it.item().get().to_owned();
    let facts = Facts(
        id,
        it.key().map(str::to_owned),
        payload,
        it.headers(),
        it.number(),
        it.failures(),
        it.abandonments(),
    );
    let guard = Guard::new(it.grant(), Held::Borrowed);
    Ok((guard, facts, Outcome { attempt: Home::new(it), busy: Home::new(Mutex::new(Some(busy))) }))
}

/// Takes the end of one attempt to the runner.
#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Outcome {
    attempt: Home<Attempt<Json>>,
    busy: Home<Mutex<Option<Busy>>>,
}

#[pymethods]
impl Outcome {
    fn complete(&self, result: String) -> Result<()> {
        self.send(Ok(json(result)?))
    }

    fn fail(&self, failure: Failure) -> Result<()> {
        self.send(Err(match failure.retry_after {
            Some(delay) => ha::work_set::Failure::retry_after(delay, failure.reason),
            None if failure.is_permanent => ha::work_set::Failure::permanent(failure.reason),
            None => failure.reason.into(),
        }))
    }

    /// Says that the handler has ended, with or without an outcome.
    fn end(&self) -> Result<()> {
        let busy = lock(self.busy.get()?).take();
        drop(busy);
        Ok(())
    }

    fn add_on_completion(&self, next: Vec<NewItem>) -> Result<()> {
        Ok(self.attempt.get()?.add_on_completion(NewItem::parse_all(next)?)?)
    }

    fn extend(&self, span: Duration) -> Result<Operation> {
        let attempt = self.attempt.get()?.clone();
        Ok(Operation::of(async move { Ok(attempt.extend(span).await?.is_applied()) }))
    }
}

impl Outcome {
    fn send(&self, ending: Ending) -> Result<()> {
        let Some(Busy { permit, outcome, .. }) = lock(self.busy.get()?).take() else { return Ok(()) };
        // First, so that the runner can claim in the request that stores the outcome.
        drop(permit);
        // The runner has dropped the handler if the claim is lost.
        drop(outcome.send(ending));
        Ok(())
    }
}
