//! Runs `WorkSet::run` for handlers in Python.
//!
//! The runner is a task of the I/O thread, so it settles and obeys a shutdown while Python is busy.
//! Its handler only passes the attempt to Python, and waits for the outcome.

use std::sync::Mutex;
use std::time::Duration;

use futures_util::stream;
use ha::runtime::Runtime;
use ha::work_set::{Attempt, WorkSet};
use pyo3::prelude::*;
use serde_json::json;
use tokio::sync::{mpsc, oneshot};

use crate::guard::{Guard, Held};
use crate::home::{Home, lock};
use crate::operation::Operation;
use crate::value::Result;
use crate::work_set::{Failure, Json, json};

type Ending = Result<Json, ha::work_set::Failure>;

/// Dropping it ends the runner, which gives its items back.
#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Runner {
    /// The receiver of the attempts is apart, so that Python can stop reading while the handlers
    /// end.
    attempts: Py<Operation>,
    stop: Home<Mutex<Option<oneshot::Sender<()>>>>,
}

impl Runner {
    pub(crate) fn start(
        py: Python<'_>,
        runtime: &dyn Runtime,
        set: WorkSet<Json>,
        concurrency: usize,
    ) -> PyResult<Self> {
        let ((sender, mut receiver), (stop, stopped)) = (mpsc::unbounded_channel(), oneshot::channel());
        let runner = async move {
            let handler = |attempt| {
                let (outcome, ending) = oneshot::channel();
                drop(sender.send(Ok(for_python(attempt, outcome))));
                wait_for(ending)
            };
            tokio::select! {
                biased;
                _ = stopped => {}
                ended = set.run(concurrency, handler) => {
                    if let Err(error) = ended {
                        drop(sender.send(Err(error)));
                    }
                }
            }
        };
        runtime.spawn("runner for Python", Box::pin(runner));
        let attempts = Operation::of_stream(stream::poll_fn(move |cx| receiver.poll_recv(cx)));
        Ok(Self { attempts: Py::new(py, attempts)?, stop: Home::new(Mutex::new(Some(stop))) })
    }
}

#[pymethods]
impl Runner {
    /// A guard and an outcome for each attempt, until the runner ends.
    fn attempts(&self, py: Python<'_>) -> Py<Operation> {
        self.attempts.clone_ref(py)
    }

    fn stop(&self) -> Result<()> {
        drop(lock(self.stop.get()?).take());
        Ok(())
    }
}

async fn wait_for(ending: oneshot::Receiver<Ending>) -> Ending {
    match ending.await {
        Ok(ending) => ending,
        // Python gives no outcome if the claim is lost, or if the runner is about to end.
        Err(_) => std::future::pending().await,
    }
}

fn for_python(attempt: Attempt<Json>, sender: oneshot::Sender<Ending>) -> (Guard, Outcome) {
    let facts = json!({
        "id": attempt.id(),
        "payload": attempt.item().get(),
        "headers": attempt.headers(),
        "number": attempt.number(),
        "failures": attempt.failures(),
    });
    let guard = Guard::new(attempt.grant(), Held::Borrowed).with(facts);
    (guard, Outcome { attempt: Home::new(attempt), sender: Home::new(Mutex::new(Some(sender))) })
}

/// Takes the end of one attempt to the runner.
#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Outcome {
    attempt: Home<Attempt<Json>>,
    sender: Home<Mutex<Option<oneshot::Sender<Ending>>>>,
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

    fn extend(&self, span: Duration) -> Result<Operation> {
        let attempt = self.attempt.get()?.clone();
        Ok(Operation::of(async move { Ok(attempt.extend(span).await?.is_applied()) }))
    }
}

impl Outcome {
    fn send(&self, ending: Ending) -> Result<()> {
        let sender = lock(self.sender.get()?).take();
        // The runner has dropped the handler if the claim is lost.
        drop(sender.map(|sender| sender.send(ending)));
        Ok(())
    }
}
