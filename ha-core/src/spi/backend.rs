//! The entry point of a backend: its capabilities, and opening a session.

use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;

use crate::error::Error;
use crate::names::Name;
use crate::runtime::{Process, Runtime};
use crate::spi::{Capabilities, Session};
use crate::sync::lock;

/// A store that the toolkit runs on.
///
/// Creating a backend is cheap, and it makes no connection before
/// [`open_session`](Self::open_session). A client library spawns its workers on the runtime where
/// it is built, and that must be the runtime of the request.
#[async_trait]
pub trait Backend: Send + Sync + fmt::Debug + 'static {
    /// Returns what this backend can do in this deployment.
    ///
    /// # Guarantees
    /// The result is constant for the life of the backend value. If a capability depends on the
    /// server, `open_session` checks it there, and fails if it cannot keep the promise.
    ///
    /// # Errors
    /// None.
    ///
    /// # Cancel safety
    /// Does not wait.
    fn capabilities(&self) -> &Capabilities;

    /// Opens a session. A request without a ttl opens an observer, which only reads and watches.
    ///
    /// # Guarantees
    /// * The id of the session was never used before.
    /// * All entries that the session owns vanish atomically when it is closed, is ended, or was
    ///   not renewed for its ttl. They do not vanish before that.
    /// * The session expires no earlier than one granted ttl after the latest successful renewal,
    ///   or this call, was *sent*.
    /// * The granted ttl is at least the requested one.
    ///
    /// # Errors
    /// * `Unavailable`, `Denied` or `Incompatible`.
    /// * `InvalidInput` or `Unsupported` if the request exceeds the capabilities.
    ///
    /// # Cancel safety
    /// Dropping the future leaves either no session, or one that owns nothing and expires after its
    /// ttl.
    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error>;

    /// Learns the base of tokens that a new session has read. Only a store whose revisions can fall
    /// needs it: see [`TokenBases`](crate::backend::TokenBases).
    ///
    /// # Guarantees
    /// The coordinator calls it for each session with a ttl, before it hands out a grant of that session.
    ///
    /// # Errors
    /// None.
    ///
    /// # Cancel safety
    /// Does not wait.
    fn on_token_base(&self, _read: &TokenBase) {}
}

/// The number that a session adds to a revision to get a token.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct TokenBase {
    /// The namespace of the session.
    pub namespace: Name,
    /// The generation of the store in which it was read.
    pub generation: u64,
    /// The base.
    pub base: u64,
    /// The highest base that earlier sessions of the same coordinator have used.
    pub before: u64,
}

/// The parameters of [`Backend::open_session`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SessionRequest {
    /// Keeps the entries of different platforms in one store apart.
    pub namespace: Name,
    /// The stable name of the node, for people who look at the store.
    pub node: Name,
    /// How long the session outlives its last renewal; `None` for an observer.
    pub ttl: Option<Duration>,
    /// The runtime foreverything that the session does.
    pub runtime: Arc<dyn Runtime>,
    /// Another process on this machine that does the work under the grants of this session. If the
    /// backend ends the session of a dead process before its ttl, it must wait until this other
    /// process is gone too.
    pub on_behalf_of: Option<Process>,
    /// The error of the latest failed attempt. Clones of the request share it.
    failure: Arc<Mutex<Option<Error>>>,
}

impl SessionRequest {
    /// A request for an observer of `namespace`, which only reads and watches.
    #[must_use]
    pub fn observer(namespace: Name, node: Name, runtime: Arc<dyn Runtime>) -> Self {
        Self { namespace, node, ttl: None, runtime, on_behalf_of: None, failure: Arc::default() }
    }

    /// Adds a ttl, so that the session can own entries.
    #[must_use]
    pub fn with_ttl(mut self, ttl: Duration) -> Self {
        self.ttl = Some(ttl);
        self
    }

    /// Records the error of an attempt that the backend is about to retry by itself.
    ///
    /// If the caller gives up before an attempt succeeds, it reports this error instead of a bare
    /// "no answer".
    pub fn attempt_failed(&self, error: Error) {
        let mut failure = lock(&self.failure);
        // That explains more than another server which is down.
        if error.is_of_rejected_certificate()
            || !failure.as_ref().is_some_and(Error::is_of_rejected_certificate)
        {
            *failure = Some(error);
        }
    }

    pub(crate) fn take_failure(&self) -> Option<Error> {
        lock(&self.failure).take()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::ErrorKind;
    use crate::runtime::TokioRuntime;

    #[tokio::test]
    async fn a_server_that_is_down_does_not_hide_a_rejected_certificate() {
        let name = || Name::internal("n");
        let request = SessionRequest::observer(name(), name(), Arc::new(TokioRuntime::current().unwrap()));
        for reason in ["no route", "invalid peer certificate", "connection refused"] {
            request.attempt_failed(Error::new(ErrorKind::Unavailable, "connect").because(reason));
        }
        assert_eq!(request.take_failure().unwrap().reason(), "invalid peer certificate");
    }
}
