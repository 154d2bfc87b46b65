//! The retries of one call that a caller waits for.

use super::SessionContext;
use crate::error::{Error, ErrorKind};
use crate::runtime::{Backoff, Instant};

/// Paces the attempts of one call, until a deadline or the end of the session.
///
/// ```
/// # use ha_core::{Error, backend::{Retry, SessionContext}};
/// # async fn read_once() -> Result<u64, Error> { Ok(1) }
/// async fn read(context: &SessionContext) -> Result<u64, Error> {
///     let mut retry = Retry::new(context, "read");
///     loop {
///         match read_once().await {
///             Ok(value) => return Ok(value),
///             Err(error) => retry.if_unavailable(error).await?,
///         }
///     }
/// }
/// ```
#[derive(Debug)]
pub struct Retry<'a> {
    context: &'a SessionContext,
    operation: &'static str,
    deadline: Instant,
    backoff: Backoff,
}

impl<'a> Retry<'a> {
    /// The retries of `operation`, which begins now.
    #[must_use]
    pub fn new(context: &'a SessionContext, operation: &'static str) -> Self {
        Self { context, operation, deadline: context.give_up_at(), backoff: Backoff::urgent() }
    }

    /// When the call is given up.
    #[must_use]
    pub fn deadline(&self) -> Instant {
        self.deadline
    }

    /// Waits for the next attempt after one that failed with `error`.
    ///
    /// # Errors
    /// `Closed` or `SessionLost` once the session is over; otherwise `error` past the deadline.
    ///
    /// # Cancel safety
    /// It only waits.
    pub async fn after(&mut self, error: Error) -> Result<(), Error> {
        self.context.end().check(self.operation)?;
        if self.context.now() >= self.deadline {
            return Err(error);
        }
        self.context.pause(&mut self.backoff).await;
        self.context.end().check(self.operation)
    }

    /// Like [`after`](Self::after), but only an `Unavailable` store is worth another attempt.
    ///
    /// # Errors
    /// `error` if it is of another kind; otherwise those of `after`.
    ///
    /// # Cancel safety
    /// It only waits.
    pub async fn if_unavailable(&mut self, error: Error) -> Result<(), Error> {
        if error.kind() == ErrorKind::Unavailable { self.after(error).await } else { Err(error) }
    }
}
