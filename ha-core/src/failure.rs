//! How a handler reports that its work has failed, and what is to follow.

use std::error::Error as StdError;
use std::fmt;
use std::time::{Duration, SystemTime};

use crate::contain::Panic;
use crate::error::{CAUSES_MAX, append_causes, causes_of};

/// How many characters of a reason are stored.
const REASON_CHARS: usize = 500;

/// How a handler has failed, and what is to follow.
///
/// A [work-set](crate::work_set::WorkSet::run_with) retries the item after its
/// [back-off](crate::work_set::Retry). The constructors choose "never again" or "again at this time"
/// instead. The other recipes use only the reason.
///
/// `?` converts a text or any error that is `Send` and `Sync` into a failure, whose reason has all its
/// causes. It also converts a failure into an `anyhow::Error` or a `Box<dyn Error>`, and back without a loss:
///
/// ```
/// # use ha_core as ha;
/// use anyhow::Context;
/// use ha::Failure;
///
/// fn find(action: &str) -> anyhow::Result<u32> {
///     Ok(action.parse().map_err(|_| Failure::permanent("no such action"))?)
/// }
///
/// let failure = Failure::from(find("x").context("cannot start").unwrap_err());
/// assert!(failure.is_permanent());
/// assert_eq!(failure.reason(), "cannot start: no such action");
/// ```
///
/// An error type of your own keeps it as a [`FailureError`].
#[derive(Clone, Debug)]
pub struct Failure {
    reason: String,
    next: Next,
}

/// When a failed item gets its next attempt.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Next {
    BackOff,
    Never,
    After(Duration),
    At(SystemTime),
}

impl Failure {
    /// No retry can succeed. The item is a dead letter at once.
    pub fn permanent(reason: impl fmt::Display) -> Self {
        Self::new(reason, Next::Never)
    }

    /// The item comes again after `delay`. That counts as no failure, so it can repeat forever.
    pub fn retry_after(delay: Duration, reason: impl fmt::Display) -> Self {
        Self::new(reason, Next::After(delay))
    }

    /// Like [`retry_after`](Self::retry_after), at a time of the worker's wall clock.
    pub fn retry_at(time: SystemTime, reason: impl fmt::Display) -> Self {
        Self::new(reason, Next::At(time))
    }

    /// The reason, as it is stored.
    #[must_use]
    pub fn reason(&self) -> &str {
        &self.reason
    }

    /// Whether it was made by [`permanent`](Self::permanent).
    #[must_use]
    pub fn is_permanent(&self) -> bool {
        matches!(self.next, Next::Never)
    }

    /// Whether it was made by [`retry_after`](Self::retry_after) or [`retry_at`](Self::retry_at).
    #[must_use]
    pub fn is_postponed(&self) -> bool {
        matches!(self.next, Next::After(_) | Next::At(_))
    }

    /// The delay that was passed to [`retry_after`](Self::retry_after).
    #[must_use]
    pub fn delay(&self) -> Option<Duration> {
        if let Next::After(delay) = self.next { Some(delay) } else { None }
    }

    /// The time that was passed to [`retry_at`](Self::retry_at).
    #[must_use]
    pub fn due(&self) -> Option<SystemTime> {
        if let Next::At(time) = self.next { Some(time) } else { None }
    }

    /// An ordinary failure, which is retried after the back-off.
    pub(crate) fn because(reason: impl fmt::Display) -> Self {
        Self::new(reason, Next::BackOff)
    }

    pub(crate) fn panicked(panic: Panic) -> Self {
        Self::because(format_args!("its handler has panicked: {panic}"))
    }

    pub(crate) fn next(&self) -> Next {
        self.next
    }

    pub(crate) fn into_reason(self) -> String {
        self.reason
    }

    fn new(reason: impl fmt::Display, next: Next) -> Self {
        Self { reason: shorten(&format!("{reason:#}")), next }
    }
}

// `Failure` has no `Display`, because this would then overlap with `From<T> for T`.
impl<'a, E: fmt::Display + Into<Box<dyn StdError + Send + Sync + 'a>>> From<E> for Failure {
    fn from(error: E) -> Self {
        let error = error.into();
        let causes = std::iter::successors(error.source(), |cause| (*cause).source());
        let marker = causes.take(CAUSES_MAX).find_map(|cause| cause.downcast_ref::<Marker>());
        let next = marker.map_or(Next::BackOff, |marker| marker.0.next);
        Self::new(with_causes(error), next)
    }
}

impl From<Failure> for anyhow::Error {
    fn from(failure: Failure) -> Self {
        Self::new(FailureError::from(failure))
    }
}

impl From<Failure> for Box<dyn StdError + Send + Sync> {
    fn from(failure: Failure) -> Self {
        Box::new(FailureError::from(failure))
    }
}

impl From<Failure> for Box<dyn StdError> {
    fn from(failure: Failure) -> Self {
        Box::new(FailureError::from(failure))
    }
}

/// A [`Failure`] as a [`std::error::Error`], so that an error type of your own can have it as its
/// source. A handler that returns that error is then treated as if it had returned the failure.
///
/// ```
/// # use ha_core as ha;
/// use ha::{Failure, FailureError};
///
/// #[derive(Debug)]
/// enum AppError {
///     // With thiserror: `#[error(transparent)] Verdict(#[from] FailureError)`.
///     Verdict(FailureError),
/// }
/// # impl std::fmt::Display for AppError {
/// #     fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result { f.write_str("cannot deploy") }
/// # }
///
/// impl std::error::Error for AppError {
///     fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
///         let Self::Verdict(error) = self;
///         Some(error)
///     }
/// }
///
/// let error = AppError::Verdict(Failure::permanent("no such host").into());
/// assert!(Failure::from(error).is_permanent());
/// ```
#[derive(Clone, Debug)]
pub struct FailureError(Marker);

impl From<Failure> for FailureError {
    fn from(failure: Failure) -> Self {
        Self(Marker(failure))
    }
}

impl fmt::Display for FailureError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.0.reason)
    }
}

impl StdError for FailureError {
    fn source(&self) -> Option<&(dyn StdError + 'static)> {
        Some(&self.0)
    }
}

/// The source of a [`FailureError`]. A wrapper can hide the type of the error that it wraps, as
/// `anyhow` and `#[error(transparent)]` do, but it passes the source on.
#[derive(Clone, Debug)]
struct Marker(Failure);

impl fmt::Display for Marker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.reason)
    }
}

impl StdError for Marker {}

/// Returns the message of `error`, followed by those of its [causes](std::error::Error::source).
///
/// Many errors say little by themselves: a failed query of `tokio-postgres` shows as "db error". `?`
/// adds the causes by itself. Use this function where you pass an error as a reason, as to
/// [`Failure::permanent`]. A cause that the text already contains is left out.
///
/// ```
/// # use ha_core as ha;
/// use ha::{Failure, with_causes};
///
/// # #[derive(Debug)]
/// # struct DbError(std::io::Error);
/// # impl std::fmt::Display for DbError {
/// #     fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result { f.write_str("db error") }
/// # }
/// # impl std::error::Error for DbError {
/// #     fn source(&self) -> Option<&(dyn std::error::Error + 'static)> { Some(&self.0) }
/// # }
/// # fn insert() -> Result<(), DbError> { Err(DbError(std::io::Error::other("no such table"))) }
/// let failure = insert().map_err(with_causes).map_err(Failure::permanent).unwrap_err();
/// assert_eq!(failure.reason(), "db error: no such table");
/// ```
pub fn with_causes<'a>(error: impl Into<Box<dyn StdError + Send + Sync + 'a>>) -> String {
    let error = error.into();
    append_causes(error.to_string(), ": ", causes_of(&*error))
}

/// Cuts a reason to the length that is stored.
pub(crate) fn shorten(reason: &str) -> String {
    reason.chars().take(REASON_CHARS).collect()
}

#[cfg(test)]
mod tests {
    use std::error::Error as StdError;
    use std::fmt;

    use super::{Failure, with_causes};
    use crate::error::{Error, ErrorKind};

    #[derive(Debug)]
    struct Chain(&'static str, Option<Box<Self>>);

    impl fmt::Display for Chain {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str(self.0)
        }
    }

    impl StdError for Chain {
        fn source(&self) -> Option<&(dyn StdError + 'static)> {
            self.1.as_deref().map(|cause| cause as _)
        }
    }

    fn chain(texts: &[&'static str]) -> Chain {
        Chain(texts[0], (texts.len() > 1).then(|| Box::new(chain(&texts[1..]))))
    }

    #[test]
    fn every_cause_appears_once() {
        let error = chain(&["db error", "send: broken pipe", "broken pipe", "code 32"]);
        assert_eq!(with_causes(&error), "db error: send: broken pipe: code 32");
    }

    #[test]
    fn an_error_that_is_its_own_cause_ends() {
        #[derive(Debug)]
        struct Cycle;

        impl fmt::Display for Cycle {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("again")
            }
        }

        impl StdError for Cycle {
            fn source(&self) -> Option<&(dyn StdError + 'static)> {
                Some(self)
            }
        }

        assert_eq!(with_causes(Cycle), "again");
    }

    #[test]
    fn an_error_of_the_toolkit_keeps_its_causes_through_a_bare_question_mark() {
        let error = Error::new(ErrorKind::Denied, "add item").with_source(chain(&["db error", "read only"]));
        assert_eq!(error.to_string(), "cannot add item: denied");
        assert_eq!(Failure::from(error).reason(), "cannot add item: denied: db error: read only");
    }

    #[test]
    fn any_error_keeps_its_causes_through_a_bare_question_mark() {
        let failure = Failure::from(chain(&["db error", "read only"]));
        assert_eq!(failure.reason(), "db error: read only");
    }
}
