//! Runners whose handlers a case ends by hand.

use std::time::Duration;

use ha_core::Error;
use ha_core::work_set::{Attempt, Failure, WorkSet};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;

use crate::fixtures::Context;

/// The task of a runner.
pub(super) type Runner = JoinHandle<Result<(), Error>>;

/// The handlers of some runners, in the order in which they have begun.
pub(super) struct Handlers<'a> {
    cx: &'a Context,
    sender: mpsc::UnboundedSender<Handler>,
    begun: mpsc::UnboundedReceiver<Handler>,
}

/// A handler that has begun. It hangs until the case ends it.
#[derive(Debug)]
pub(super) struct Handler {
    pub(super) attempt: Attempt<u32>,
    result: oneshot::Sender<Result<u32, Failure>>,
}

impl<'a> Handlers<'a> {
    pub(super) fn new(cx: &'a Context) -> Self {
        let (sender, begun) = mpsc::unbounded_channel();
        Self { cx, sender, begun }
    }

    /// Spawns a runner. This compiles only if the future of `run` is `Send`.
    pub(super) fn spawn(&self, work: WorkSet<u32>, concurrency: usize) -> Runner {
        let sender = self.sender.clone();
        let handler = move |(), attempt| {
            let (result, ended) = oneshot::channel();
            drop(sender.send(Handler { attempt, result }));
            async move {
                let Ok(result) = ended.await else { return std::future::pending().await };
                result
            }
        };
        tokio::spawn(async move { work.run_with(concurrency, (), handler).await })
    }

    /// Waits for the next handler.
    pub(super) async fn next(&mut self) -> Handler {
        self.cx.within("a handler begins", 20, self.begun.recv()).await.unwrap()
    }

    /// Waits for the next `count` handlers.
    pub(super) async fn take(&mut self, count: usize) -> Vec<Handler> {
        let mut handlers = Vec::new();
        while handlers.len() < count {
            handlers.push(self.next().await);
        }
        handlers
    }

    /// Fails if another handler begins soon.
    pub(super) async fn assert_none_begins(&mut self, what: &str) {
        self.cx.not_within(what, Duration::from_millis(100), self.begun.recv()).await;
    }
}

impl Handler {
    /// Lets the handler return its payload.
    pub(super) fn finish(self) {
        let payload = *self.attempt.item();
        self.end(Ok(payload));
    }

    pub(super) fn end(self, result: Result<u32, Failure>) {
        assert!(self.result.send(result).is_ok(), "the handler of {:?} was dropped", self.attempt);
    }

    pub(super) fn is_dropped(&self) -> bool {
        self.result.is_closed()
    }

    /// Waits until the runner has dropped the handler.
    pub(super) async fn dropped(&mut self, cx: &Context) {
        cx.within("the handler is dropped", 20, self.result.closed()).await;
    }
}

/// Drops a runner, and waits until it is gone.
pub(super) async fn stop(runner: Runner) {
    runner.abort();
    assert!(runner.await.unwrap_err().is_cancelled());
}
