//! Commits in flight on a link. Each keeps the contract when its caller drops it.

use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use ha_core::Error;
use ha_core::runtime::{BoxFuture, Instant, Runtime};
use ha_core::spi::{Operation, Outcome, Session, Stamp, Txn};

/// A commit that was sent, and whose caller has not received the answer yet.
///
/// If it is dropped while the future of the backend is pending, that future undoes the commit. The
/// answer may already be here, because the backend commits inline or the machine was busy. Then
/// this type deletes the session-owned entries that the commit created.
pub(super) struct SentCommit {
    session: Arc<dyn Session>,
    runtime: Arc<dyn Runtime>,
    owned: Vec<bool>,
    state: State,
}

enum State {
    InFlight(BoxFuture<'static, Result<Outcome, Error>>),
    Answered(Result<Outcome, Error>),
    Delivered,
}

impl SentCommit {
    /// Polls the commit once, which sends it.
    pub(super) async fn send(session: &Arc<dyn Session>, runtime: &Arc<dyn Runtime>, txn: Txn) -> Self {
        let is_owned = |operation: &Operation| matches!(operation, Operation::Create { owned: true, .. });
        let owned = txn.operations().iter().map(is_owned).collect();
        let for_commit = Arc::clone(session);
        let mut commit: BoxFuture<'static, _> = Box::pin(async move { for_commit.commit(txn).await });
        let begun = std::future::poll_fn(|cx| Poll::Ready(commit.as_mut().poll(cx))).await;
        let state = match begun {
            Poll::Ready(answer) => State::Answered(answer),
            Poll::Pending => State::InFlight(commit),
        };
        Self { session: Arc::clone(session), runtime: Arc::clone(runtime), owned, state }
    }

    /// Keeps polling the commit during `wait`, because a backend may need several polls to send it.
    pub(super) async fn poll_during(&mut self, wait: impl Future<Output = ()>) {
        let mut wait = std::pin::pin!(wait);
        let State::InFlight(commit) = &mut self.state else { return wait.await };
        tokio::select! {
            biased;
            () = &mut wait => return,
            answer = commit => self.state = State::Answered(answer),
        }
        wait.await;
    }

    /// Waits for the answer and hands it to the caller.
    pub(super) async fn answer(mut self) -> Result<Outcome, Error> {
        if let State::InFlight(commit) = &mut self.state {
            return commit.await;
        }
        match std::mem::replace(&mut self.state, State::Delivered) {
            State::Answered(answer) => answer,
            State::InFlight(_) | State::Delivered => unreachable!("an answer is delivered only once"),
        }
    }
}

impl Drop for SentCommit {
    fn drop(&mut self) {
        let State::Answered(Ok(outcome)) = std::mem::replace(&mut self.state, State::Delivered) else {
            return;
        };
        let stamps = outcome.committed().map(|committed| committed.stamps).unwrap_or_default();
        let created = stamps.into_iter().zip(&self.owned).filter(|(_, owned)| **owned);
        let created: Vec<Stamp> = created.filter_map(|(stamp, _)| stamp).collect();
        if created.is_empty() {
            return;
        }
        let session = Arc::clone(&self.session);
        let undo = async move {
            for stamp in created {
                // A failure means that the entry is gone already, or that its session has ended.
                drop(session.commit(Txn::new().delete(stamp)).await);
            }
        };
        self.runtime.spawn("undo a dropped commit", Box::pin(undo));
    }
}

/// A commit request that arrives late, even if its caller has stopped waiting.
pub(super) struct DelayedCommit {
    session: Arc<dyn Session>,
    runtime: Arc<dyn Runtime>,
    txn: Option<Txn>,
    arrival: Instant,
}

impl DelayedCommit {
    /// Schedules `txn` to arrive after `delay`.
    pub(super) fn new(
        session: &Arc<dyn Session>,
        runtime: &Arc<dyn Runtime>,
        txn: Txn,
        delay: Duration,
    ) -> Self {
        let (session, runtime) = (Arc::clone(session), Arc::clone(runtime));
        let arrival = runtime.now() + delay;
        Self { session, runtime, txn: Some(txn), arrival }
    }

    /// Waits for the time of arrival, and returns the transaction to send.
    pub(super) async fn arrive(mut self) -> Option<Txn> {
        self.runtime.sleep_until(self.arrival).await;
        self.txn.take()
    }
}

impl Drop for DelayedCommit {
    fn drop(&mut self) {
        let Some(txn) = self.txn.take() else { return };
        let (session, runtime, arrival) =
            (Arc::clone(&self.session), Arc::clone(&self.runtime), self.arrival);
        let arrive = async move {
            runtime.sleep_until(arrival).await;
            drop(SentCommit::send(&session, &runtime, txn).await);
        };
        self.runtime.spawn("send a delayed commit", Box::pin(arrive));
    }
}
