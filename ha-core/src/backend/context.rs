//! What the tasks of one session share, on any store.

use std::fmt;
use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::{Mutex, oneshot};

use super::{EndReason, Retry, SessionEnd};
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::names::Name;
use crate::runtime::{Backoff, Instant, Runtime, within};
use crate::spi::SessionId;

/// How long a call is retried before its caller hears that the store is unavailable. It outlasts
/// the election of a new leader among the servers.
const PATIENCE: Duration = Duration::from_secs(5);

/// What the tasks of one session share: its id, its runtime, its epoch and its end.
#[derive(Debug)]
pub struct SessionContext {
    id: SessionId,
    ttl: Option<Duration>,
    runtime: Arc<dyn Runtime>,
    patience: Duration,
    end: SessionEnd,
    operations: AtomicU64,
    epoch: AtomicU64,
    /// Held while the epoch is changed, so that commits in doubt share one change.
    pub(super) fencing: Mutex<()>,
    doubts: AtomicU64,
}

impl SessionContext {
    /// A session that the store has granted `ttl`, or an observer. It is in epoch 0.
    #[must_use]
    pub fn new(id: SessionId, ttl: Option<Duration>, runtime: Arc<dyn Runtime>) -> Self {
        Self {
            id,
            ttl,
            runtime,
            patience: PATIENCE,
            end: SessionEnd::default(),
            operations: AtomicU64::new(0),
            epoch: AtomicU64::new(0),
            fencing: Mutex::default(),
            doubts: AtomicU64::new(0),
        }
    }

    /// Makes room for three attempts of a call where each may take `timeout`. Calls are retried for
    /// at least five seconds.
    #[must_use]
    pub fn with_attempt_timeout(mut self, timeout: Duration) -> Self {
        self.patience = PATIENCE.max(timeout.saturating_mul(3));
        self
    }

    /// The id of the session.
    #[must_use]
    pub fn id(&self) -> &SessionId {
        &self.id
    }

    /// The granted ttl; `None` for an observer.
    #[must_use]
    pub fn ttl(&self) -> Option<Duration> {
        self.ttl
    }

    /// The granted ttl, for an `operation` that an observer cannot do.
    ///
    /// # Errors
    /// `Unsupported` for an observer.
    pub fn require_ttl(&self, operation: &'static str) -> Result<Duration, Error> {
        self.ttl.ok_or_else(|| {
            Error::new(ErrorKind::Unsupported, operation)
                .because("an observer only reads and watches; open a session with a ttl")
        })
    }

    /// The runtime foreverything that the session does.
    #[must_use]
    pub fn runtime(&self) -> &Arc<dyn Runtime> {
        &self.runtime
    }

    /// The present instant of that runtime.
    #[must_use]
    pub fn now(&self) -> Instant {
        self.runtime.now()
    }

    /// Starts a task on that runtime.
    pub fn spawn(&self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        self.runtime.spawn(name, Box::pin(task));
    }

    /// When a call that begins now is not retried any more.
    #[must_use]
    pub fn give_up_at(&self) -> Instant {
        self.now() + self.patience
    }

    /// The end of the session.
    #[must_use]
    pub fn end(&self) -> &SessionEnd {
        &self.end
    }

    /// A number that no other operation of this session has. The first one is 0.
    pub fn next_operation(&self) -> u64 {
        self.operations.fetch_add(1, Ordering::Relaxed)
    }

    /// The epoch that commits are sent in. See [`CommitProtocol`](super::CommitProtocol).
    #[must_use]
    pub fn epoch(&self) -> u64 {
        self.epoch.load(Ordering::Acquire)
    }

    /// Notes the epoch that the store gave the session when it was opened.
    pub fn set_epoch(&self, epoch: u64) {
        self.epoch.store(epoch, Ordering::Release);
    }

    /// Notes that the store refused a request of the epoch `sent`, since it is in the later one
    /// `current`. Does nothing if another task has left `sent` behind already.
    pub fn learn_epoch(&self, sent: u64, current: u64) {
        self.epoch.compare_exchange(sent, current, Ordering::AcqRel, Ordering::Acquire).ok();
    }

    /// Counts a commit whose fate had to be looked up. The kit does so after each lost reply.
    pub fn note_doubt(&self) {
        self.doubts.fetch_add(1, Ordering::Relaxed);
    }

    /// How many were counted.
    pub(super) fn doubts(&self) -> u64 {
        self.doubts.load(Ordering::Relaxed)
    }

    /// Repeats `attempt` while the store is `Unavailable`, for as long as a caller waits.
    ///
    /// # Errors
    /// Those of [`Retry::if_unavailable`].
    ///
    /// # Cancel safety
    /// That of an attempt.
    pub async fn retry<T, F: Future<Output = Result<T, Error>>>(
        &self,
        operation: &'static str,
        attempt: impl Fn() -> F,
    ) -> Result<T, Error> {
        let mut retry = Retry::new(self, operation);
        loop {
            match attempt().await {
                Ok(value) => return Ok(value),
                Err(error) => retry.if_unavailable(error).await?,
            }
        }
    }

    /// Repeats `attempt`, which asks the store to end this session, and then completes the
    /// [end](Self::end) that has begun. Returns whether the store has confirmed it.
    ///
    /// It gives up after two ttls. A renewal that is still under way adds one at most, so the session
    /// has run out by then.
    ///
    /// # Cancel safety
    /// The end stays incomplete. Run it through [`close_with`](Self::close_with).
    pub async fn end_in_store<T, F: Future<Output = Result<T, Error>>>(
        &self,
        attempt: impl Fn() -> F,
    ) -> bool {
        let confirm = async {
            let mut backoff = Backoff::urgent();
            while attempt().await.is_err() {
                backoff.wait(&*self.runtime).await;
            }
        };
        let confirmed = async {
            tokio::select! {
                biased;
                // The store has said that it does not know the session.
                () = self.end.completed() => {}
                () = confirm => {}
            }
        };
        let limit = self.ttl.unwrap_or_default() * 2;
        let is_confirmed = within(&*self.runtime, limit, Box::pin(confirmed)).await.is_some();
        self.end.complete();
        is_confirmed
    }

    /// Repeats `attempt` until it succeeds or the session ends. `task` names it in the log.
    ///
    /// It is for work that must not be given up. A [`Retry`](super::Retry) has a deadline.
    ///
    /// # Errors
    /// Why the session is over.
    ///
    /// # Cancel safety
    /// That of an attempt.
    pub async fn persist<T, E: fmt::Display, F: Future<Output = Result<T, E>>>(
        &self,
        task: &'static str,
        mut attempt: impl FnMut() -> F,
    ) -> Result<T, EndReason> {
        let mut backoff = Backoff::urgent();
        loop {
            if let Some(reason) = self.end.reason() {
                return Err(reason);
            }
            match attempt().await {
                Ok(value) => return Ok(value),
                Err(error) => log::debug!(session = %self.id, %error, "cannot {task} yet"),
            }
            self.pause(&mut backoff).await;
        }
    }

    /// Runs `closing` in the background, and waits for it as long as for any call.
    ///
    /// `closing` asks the store to end this session, and returns whether the store has confirmed
    /// it.
    ///
    /// # Errors
    /// `Unavailable` without a confirmation in time.
    ///
    /// # Cancel safety
    /// `closing` keeps running.
    pub async fn close_with(
        &self,
        closing: impl Future<Output = bool> + Send + 'static,
    ) -> Result<(), Error> {
        let (confirm, confirmed) = oneshot::channel();
        // The caller may have stopped waiting.
        self.spawn("close-session", async move { _ = confirm.send(closing.await) });
        if within(&*self.runtime, self.patience, confirmed).await == Some(Ok(true)) {
            return Ok(());
        }
        Err(Error::new(ErrorKind::Unavailable, "close the session")
            .because("no server answered; closing goes on, and otherwise the session ends by its ttl"))
    }

    /// Waits for the next pause of `backoff`, or until the session ends.
    pub(super) async fn pause(&self, backoff: &mut Backoff) {
        tokio::select! {
            biased;
            () = self.end.begun() => {}
            () = backoff.wait(&*self.runtime) => {}
        }
    }
}

/// The JSON that shows operators which node a session belongs to.
///
/// ```
/// # use std::time::Duration;
/// # use ha_core::{backend::session_record, spi::Name};
/// let record = session_record(&Name::parse("box \"1\"")?, Duration::from_secs(10));
/// assert_eq!(record, br#"{"node":"box \"1\"","ttl_ms":10000}"#);
/// # Ok::<_, ha_core::Error>(())
/// ```
#[must_use]
pub fn session_record(node: &Name, ttl: Duration) -> Vec<u8> {
    let node = serde_json::Value::from(node.as_str());
    format!(r#"{{"node":{node},"ttl_ms":{}}}"#, ttl.as_millis()).into_bytes()
}

/// The node in a [`session_record`]. It is empty if the record is unreadable.
#[must_use]
pub fn node_of_session_record(record: &[u8]) -> String {
    let record: serde_json::Value = serde_json::from_slice(record).unwrap_or_default();
    record["node"].as_str().unwrap_or_default().to_owned()
}
