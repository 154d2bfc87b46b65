//! How a handler reports that its work has failed, and what is to follow.

use std::fmt;
use std::time::{Duration, SystemTime};

use crate::contain::Panic;
use crate::error::{append_causes, causes_of};

/// How many characters of a reason are stored.
const REASON_CHARS: usize = 500;

/// The error of a handler that was passed to `run_with` of any recipe.
///
/// `?` turns any error into a failure. Its reason is the text that `{:#}` shows, which has the
/// causes of this toolkit's errors and of those of `anyhow`. Other errors need [`with_causes`].
///
/// A [work-set](crate::work_set::WorkSet::run_with) retries the item after its
/// [back-off](crate::work_set::Retry). The constructors choose "never again" or "again at this time"
/// instead. The other recipes use only the reason.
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

    pub(crate) fn panicked(panic: Panic) -> Self {
        format_args!("its handler has panicked: {panic}").into()
    }

    pub(crate) fn next(&self) -> Next {
        self.next
    }

    pub(crate) fn into_reason(self) -> String {
        self.reason
    }

    /// Finds the failure that a layer has passed on as a boxed error, also as its cause.
    #[cfg(feature = "tower")]
    pub(crate) fn of_boxed(error: Box<dyn std::error::Error + Send + Sync>) -> Self {
        let mut causes = std::iter::successors(Some(&*error as &dyn std::error::Error), |it| it.source());
        let passed_on = causes.find_map(|error| error.downcast_ref::<Boxed>()).map(|it| it.0.clone());
        passed_on.unwrap_or_else(|| with_causes(error).into())
    }

    fn new(reason: impl fmt::Display, next: Next) -> Self {
        Self { reason: shorten(&format!("{reason:#}")), next }
    }
}

// `Failure` has no `Display`, because this would then overlap with `From<T> for T`.
impl<E: fmt::Display> From<E> for Failure {
    fn from(error: E) -> Self {
        Self::new(error, Next::BackOff)
    }
}

/// For the layers of `tower`, which box the errors of their services.
impl From<Failure> for Box<dyn std::error::Error + Send + Sync> {
    fn from(failure: Failure) -> Self {
        Box::new(Boxed(failure))
    }
}

impl From<Failure> for Box<dyn std::error::Error> {
    fn from(failure: Failure) -> Self {
        Box::new(Boxed(failure))
    }
}

/// Returns the message of `error`, followed by those of its [causes](std::error::Error::source).
///
/// Many errors say little by themselves: a failed query of `tokio-postgres` shows as "db error". A
/// bare `?` in a handler stores only that. With this function, the log, the dead letter and the
/// console also have the server's message. A cause that the text already contains is left out.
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
/// fn handle() -> Result<(), Failure> {
///     insert().map_err(with_causes)?;
///     Ok(())
/// }
/// assert_eq!(handle().unwrap_err().reason(), "db error: no such table");
///
/// // It works wherever a reason is expected.
/// let failure = insert().map_err(with_causes).map_err(Failure::permanent).unwrap_err();
/// assert!(failure.is_permanent());
/// ```
pub fn with_causes<'a>(error: impl Into<Box<dyn std::error::Error + Send + Sync + 'a>>) -> String {
    let error = error.into();
    append_causes(format!("{error:#}"), ": ", causes_of(&*error))
}

/// Cuts a reason to the length that is stored.
pub(crate) fn shorten(reason: &str) -> String {
    reason.chars().take(REASON_CHARS).collect()
}

#[derive(Debug)]
struct Boxed(Failure);

impl fmt::Display for Boxed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.reason)
    }
}

impl std::error::Error for Boxed {}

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

    #[cfg(feature = "tower")]
    #[test]
    fn the_error_of_a_service_keeps_its_causes() {
        let failure = Failure::of_boxed(Box::new(chain(&["db error", "read only"])));
        assert_eq!(failure.reason(), "db error: read only");
    }
}
