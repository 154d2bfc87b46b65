//! The link between one node and the store, and the faults on it.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use ha_core::runtime::Runtime;
use ha_core::{Error, ErrorKind};
use tokio::sync::watch;

use crate::faults::CommitFault;

/// With `YieldAlways`, a commit yields this often before it is sent, and again before its answer is
/// read.
const TURNS: usize = 4;

/// The lasting faults of a link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Conduct {
    pub(super) requests_stop: bool,
    pub(super) replies_stop: bool,
    pub(super) renewals_fail: bool,
    pub(super) takes_turns: bool,
    pub(super) delay: Duration,
    /// How often the watches of the node were interrupted.
    pub(super) breaks: u64,
}

impl Conduct {
    pub(super) fn cut(&mut self) {
        (self.requests_stop, self.replies_stop) = (true, true);
    }

    pub(super) fn heal(&mut self) {
        (self.requests_stop, self.replies_stop, self.renewals_fail) = (false, false, false);
        self.delay = Duration::ZERO;
    }
}

/// The link of one node.
#[derive(Debug)]
pub(super) struct Way {
    patience: Duration,
    conduct: watch::Sender<Conduct>,
    commits: Mutex<VecDeque<CommitFault>>,
}

impl Way {
    pub(super) fn new(patience: Duration) -> Self {
        Self { patience, conduct: watch::Sender::default(), commits: Mutex::default() }
    }

    /// Changes the faults. The change also affects requests in flight.
    pub(super) fn change(&self, change: impl FnOnce(&mut Conduct)) {
        self.conduct.send_modify(change);
    }

    /// Sets the faults of the next commits, one for each.
    pub(super) fn script(&self, commits: Vec<CommitFault>) {
        *self.commits.lock().unwrap_or_else(PoisonError::into_inner) = commits.into();
    }

    /// Takes the fault of the commit that is being sent.
    pub(super) fn next_commit(&self) -> CommitFault {
        let mut commits = self.commits.lock().unwrap_or_else(PoisonError::into_inner);
        commits.pop_front().unwrap_or(CommitFault::Pass)
    }

    /// The current faults.
    pub(super) fn now(&self) -> Conduct {
        *self.conduct.borrow()
    }

    /// How long a blocked request or reply is waited for.
    pub(super) fn patience(&self) -> Duration {
        self.patience
    }

    /// Waits without a timeout until the state satisfies `wanted`.
    pub(super) async fn until(&self, mut wanted: impl FnMut(&Conduct) -> bool) {
        // This cannot fail, because `self` owns the sender.
        self.conduct.subscribe().wait_for(|conduct| wanted(conduct)).await.map(drop).ok();
    }

    /// Sends a request other than a commit, and waits for its reply. If the reply times out, the
    /// request has still taken effect.
    pub(super) async fn ask<T>(
        &self,
        runtime: &dyn Runtime,
        operation: &'static str,
        request: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        self.depart(runtime, operation).await?;
        let answer = request.await;
        let heard = self.until(|conduct| !conduct.replies_stop);
        within(runtime, self.patience, heard).await.ok_or_else(|| silence(operation))?;
        self.take_time(runtime).await;
        answer
    }

    /// Waits until a request gets through. An error means that it was never sent.
    pub(super) async fn depart(&self, runtime: &dyn Runtime, operation: &'static str) -> Result<(), Error> {
        let open = self.until(|conduct| !conduct.requests_stop);
        within(runtime, self.patience, open).await.ok_or_else(|| silence(operation))?;
        self.take_time(runtime).await;
        Ok(())
    }

    /// Waits without a timeout until a reply gets through.
    pub(super) async fn hear(&self, runtime: &dyn Runtime) {
        self.until(|conduct| !conduct.replies_stop).await;
        self.take_time(runtime).await;
    }

    /// Sleeps for the delay of the link.
    pub(super) async fn take_time(&self, runtime: &dyn Runtime) {
        let delay = self.now().delay;
        if delay > Duration::ZERO {
            runtime.sleep_until(runtime.now() + delay).await;
        }
    }

    /// Yields to other tasks if the node has the fault `YieldAlways`.
    pub(super) async fn take_turns(&self) {
        if self.now().takes_turns {
            for _ in 0..TURNS {
                tokio::task::yield_now().await;
            }
        }
    }
}

/// The error of a request that timed out on the link.
pub(super) fn silence(operation: &'static str) -> Error {
    Error::new(ErrorKind::Unavailable, operation).because("the node is cut off from the store")
}

/// Awaits `future`, and returns `None` if that takes longer than `timeout`.
pub(super) async fn within<T>(
    runtime: &dyn Runtime,
    patience: Duration,
    future: impl Future<Output = T>,
) -> Option<T> {
    let alarm = runtime.sleep_until(runtime.now() + patience);
    tokio::select! {
        biased;
        result = future => Some(result),
        () = alarm => None,
    }
}
