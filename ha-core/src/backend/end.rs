//! Whether a session is over, and why.

use std::fmt;
use std::sync::OnceLock;

use tokio_util::sync::CancellationToken;

use crate::error::{Error, ErrorKind};

/// Why a session is over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum EndReason {
    /// This process closed it.
    Closed,
    /// The store does not know it any more.
    Lost,
    /// The store went back to an older state, and may have lost what the session did.
    RolledBack,
    /// A reason that only this kind of store has, in words.
    Other(&'static str),
}

impl EndReason {
    /// The error of an `operation` that was refused for this reason: `Closed` or `SessionLost`.
    #[must_use]
    pub fn error(self, operation: &'static str) -> Error {
        let kind = if self == Self::Closed { ErrorKind::Closed } else { ErrorKind::SessionLost };
        Error::new(kind, operation).because(format_args!("{self}; open another one"))
    }
}

impl fmt::Display for EndReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Closed => "the session was closed",
            Self::Lost => "the session ran out, was ended from elsewhere, or the store has lost it",
            Self::RolledBack => "the store went back to an older state",
            Self::Other(reason) => reason,
        })
    }
}

/// The end of a session. It comes once, and the first reason counts.
///
/// The end has two phases. Once it has *begun*, the backend starts no new request. Once it is
/// *complete*, the store applies no request of the session any more. Most backends learn both at
/// once, and call [`set`](Self::set).
#[derive(Debug, Default)]
pub struct SessionEnd {
    reason: OnceLock<EndReason>,
    begun: CancellationToken,
    complete: CancellationToken,
}

impl SessionEnd {
    /// Begins and completes the end. Returns whether this call was the first to give a reason.
    pub fn set(&self, reason: EndReason) -> bool {
        let is_first = self.begin(reason);
        self.complete();
        is_first
    }

    /// Begins the end. Returns whether this call was the first to give a reason.
    pub fn begin(&self, reason: EndReason) -> bool {
        let is_first = self.reason.set(reason).is_ok();
        self.begun.cancel();
        is_first
    }

    /// Completes an end that has [begun](Self::begin).
    pub fn complete(&self) {
        debug_assert!(self.reason().is_some(), "an end begins before it is complete");
        self.complete.cancel();
    }

    /// Why the session is over or ending; `None` while it lives.
    #[must_use]
    pub fn reason(&self) -> Option<EndReason> {
        self.reason.get().copied()
    }

    /// Refuses `operation` once the end has begun.
    ///
    /// # Errors
    /// `Closed` or `SessionLost`, with the reason.
    pub fn check(&self, operation: &'static str) -> Result<(), Error> {
        self.reason().map_or(Ok(()), |reason| Err(reason.error(operation)))
    }

    /// Waits until the end has begun.
    pub async fn begun(&self) {
        self.begun.cancelled().await;
    }

    /// Waits until the end is complete.
    pub async fn completed(&self) {
        self.complete.cancelled().await;
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::{EndReason, SessionEnd};
    use crate::ErrorKind;

    #[test]
    fn the_first_reason_counts() {
        let end = SessionEnd::default();
        end.check("list").unwrap();
        assert!(end.set(EndReason::Closed) && !end.set(EndReason::Lost));
        assert_eq!(end.check("list").unwrap_err().kind(), ErrorKind::Closed);
    }

    #[test]
    fn an_end_that_has_begun_refuses_calls_before_it_is_complete() {
        let end = SessionEnd::default();
        end.begin(EndReason::RolledBack);
        assert_eq!(end.check("list").unwrap_err().kind(), ErrorKind::SessionLost);
        assert_eq!((end.begun().now_or_never(), end.completed().now_or_never()), (Some(()), None));
        end.complete();
        assert_eq!(end.completed().now_or_never(), Some(()));
    }
}
