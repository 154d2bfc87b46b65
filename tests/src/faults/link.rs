//! The link between one node and the store, and the faults on it.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use ha_core::runtime::Runtime;
use ha_core::{Error, ErrorKind};
use tokio::sync::watch;

use super::CommitFault;

/// With `YieldAlways`, a commit yields this often before it is sent, and again before its answer is
/// read.
const YIELDS: usize = 4;

/// The lasting faults of a link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct LinkState {
    pub(super) requests_stop: bool,
    pub(crate) replies_stop: bool,
    pub(super) renewals_fail: bool,
    pub(super) always_yields: bool,
    pub(crate) delay: Duration,
    /// How often the watches of the node were interrupted.
    pub(super) interruptions: u64,
}

impl LinkState {
    pub(crate) fn cut(&mut self) {
        (self.requests_stop, self.replies_stop) = (true, true);
    }

    pub(crate) fn heal(&mut self) {
        (self.requests_stop, self.replies_stop, self.renewals_fail) = (false, false, false);
        self.delay = Duration::ZERO;
    }
}

/// The link of one node.
#[derive(Debug)]
pub(crate) struct Link {
    timeout: Duration,
    state: watch::Sender<LinkState>,
    commits: Mutex<VecDeque<CommitFault>>,
}

impl Link {
    pub(crate) fn new(timeout: Duration) -> Self {
        Self { timeout, state: watch::Sender::default(), commits: Mutex::default() }
    }

    /// Changes the faults. The change also affects requests in flight.
    pub(crate) fn change(&self, change: impl FnOnce(&mut LinkState)) {
        self.state.send_modify(change);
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
    pub(super) fn state(&self) -> LinkState {
        *self.state.borrow()
    }

    /// How long a blocked request or reply is waited for.
    pub(super) fn timeout(&self) -> Duration {
        self.timeout
    }

    /// Waits without a timeout until the state satisfies `wanted`.
    pub(super) async fn until(&self, mut wanted: impl FnMut(&LinkState) -> bool) {
        // This cannot fail, because `self` owns the sender.
        self.state.subscribe().wait_for(|state| wanted(state)).await.map(drop).ok();
    }

    /// Sends a request other than a commit, and waits for its reply. If the reply times out, the
    /// request has still taken effect.
    pub(crate) async fn call<T>(
        &self,
        runtime: &dyn Runtime,
        operation: &'static str,
        request: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        self.pass_request(runtime, operation).await?;
        let answer = request.await;
        let reply = self.until(|state| !state.replies_stop);
        within(runtime, self.timeout, reply).await.ok_or_else(|| cut_off(operation))?;
        self.delay(runtime).await;
        answer
    }

    /// Waits until a request gets through. An error means that it was never sent.
    pub(super) async fn pass_request(
        &self,
        runtime: &dyn Runtime,
        operation: &'static str,
    ) -> Result<(), Error> {
        let open = self.until(|state| !state.requests_stop);
        within(runtime, self.timeout, open).await.ok_or_else(|| cut_off(operation))?;
        self.delay(runtime).await;
        Ok(())
    }

    /// Waits without a timeout until a reply gets through.
    pub(crate) async fn pass_reply(&self, runtime: &dyn Runtime) {
        self.until(|state| !state.replies_stop).await;
        self.delay(runtime).await;
    }

    /// Sleeps for the delay of the link.
    pub(super) async fn delay(&self, runtime: &dyn Runtime) {
        let delay = self.state().delay;
        if delay > Duration::ZERO {
            runtime.sleep_until(runtime.now() + delay).await;
        }
    }

    /// Yields to other tasks if the node has the fault `YieldAlways`.
    pub(super) async fn yield_if_set(&self) {
        if self.state().always_yields {
            for _ in 0..YIELDS {
                tokio::task::yield_now().await;
            }
        }
    }
}

/// The error of a request that timed out on the link.
pub(super) fn cut_off(operation: &'static str) -> Error {
    Error::new(ErrorKind::Unavailable, operation).because("the node is cut off from the store")
}

/// Awaits `future`, and returns `None` if that takes longer than `timeout`.
pub(super) async fn within<T>(
    runtime: &dyn Runtime,
    timeout: Duration,
    future: impl Future<Output = T>,
) -> Option<T> {
    let alarm = runtime.sleep_until(runtime.now() + timeout);
    tokio::select! {
        biased;
        result = future => Some(result),
        () = alarm => None,
    }
}
