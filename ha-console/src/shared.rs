//! The state that the readers and the handlers of one console share.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use ha_core::{Coordinator, Error, ErrorKind};
use serde_json::json;
use tokio::sync::{Semaphore, watch};

use crate::login::Login;
use crate::mirror::Mirror;

/// The maximum number of concurrent item queries to the store, across all browsers.
const LOOKUPS_AT_ONCE: usize = 2;

/// What the operator allows.
#[derive(Debug, Default)]
pub(crate) struct Access {
    /// Without one, only a public console shows anything.
    pub(crate) login: Option<Login>,
    pub(crate) allows_changes: bool,
    /// Whether viewing needs no token.
    pub(crate) is_public: bool,
    pub(crate) shows_payloads: bool,
    /// The host names allowed in addition to loopback, in lowercase, with an optional port.
    pub(crate) hosts: Vec<String>,
}

#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) coordinator: Coordinator,
    pub(crate) access: Access,
    pub(crate) lookups: Semaphore,
    /// Notified after each round of a reader, and when a browser connects.
    pub(crate) news: watch::Sender<()>,
    mirror: Mutex<Mirror>,
}

impl Shared {
    pub(crate) fn new(coordinator: Coordinator, access: Access) -> Self {
        let mirror = Mutex::new(Mirror::new(now(&coordinator)));
        let lookups = Semaphore::new(LOOKUPS_AT_ONCE);
        Self { coordinator, access, lookups, news: watch::Sender::new(()), mirror }
    }

    pub(crate) fn mirror(&self) -> MutexGuard<'_, Mirror> {
        self.mirror.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The wall clock, in milliseconds since 1970.
    pub(crate) fn now(&self) -> u64 {
        now(&self.coordinator)
    }

    pub(crate) fn is_closing(&self) -> bool {
        self.coordinator.health().closing
    }
}

/// The wall clock of `coordinator`, in milliseconds since 1970.
pub(crate) fn now(coordinator: &Coordinator) -> u64 {
    u64::try_from(coordinator.runtime().wall_clock().as_millis()).unwrap_or(u64::MAX)
}

/// Awaits a read with a timeout of `patience`.
pub(crate) async fn within<T>(
    patience: Duration,
    read: impl Future<Output = Result<T, Error>>,
) -> Result<T, Error> {
    tokio::time::timeout(patience, read).await.unwrap_or_else(|_elapsed| {
        Err(Error::new(ErrorKind::Unavailable, "read the store")
            .because(format_args!("it did not respond within {patience:?}")))
    })
}

/// An error response: a status, and a message for the user.
#[derive(Debug)]
pub(crate) struct Refusal(pub(crate) StatusCode, pub(crate) String);

impl From<Error> for Refusal {
    fn from(error: Error) -> Self {
        let is_invalid = error.kind() == ErrorKind::InvalidInput;
        let status = if is_invalid { StatusCode::BAD_REQUEST } else { StatusCode::SERVICE_UNAVAILABLE };
        Self(status, error.to_string())
    }
}

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        (self.0, Json(json!({ "error": self.1 }))).into_response()
    }
}
