//! How a handler says that an attempt has failed, and what is to follow.

use std::fmt;
use std::time::{Duration, SystemTime};

use super::claim::shorten;
use super::item::Start;
use super::state::Verdict;
use crate::log;
use crate::visible::Visible;

/// The error of a handler of a [work-set](super::WorkSet::run_with) or a
/// [job](crate::job::Job::run_with). A job records only the reason, and never retries a run.
///
/// `?` turns any error into a failure that is retried after the [back-off](super::Retry). The
/// constructors say "never again" and "again at this time". The reason is stored as `{:#}` shows
/// it, so an error of `anyhow` keeps its causes.
#[derive(Clone, Debug)]
pub struct Failure {
    reason: String,
    next: Next,
}

#[derive(Clone, Copy, Debug)]
enum Next {
    BackOff,
    Never,
    At(Start),
}

impl Failure {
    /// No retry can succeed. The item is a dead letter at once.
    pub fn permanent(reason: impl fmt::Display) -> Self {
        Self::new(reason, Next::Never)
    }

    /// The item comes again after `delay`. That counts as no failure, so it can go on for ever.
    pub fn retry_after(delay: Duration, reason: impl fmt::Display) -> Self {
        Self::new(reason, Next::At(Start::After(delay)))
    }

    /// Like [`retry_after`](Self::retry_after), at a time of the worker's wall clock.
    pub fn retry_at(time: SystemTime, reason: impl fmt::Display) -> Self {
        Self::new(reason, Next::At(Start::At(time)))
    }

    /// The reason, as it is stored.
    #[must_use]
    pub fn reason(&self) -> &str {
        &self.reason
    }

    fn new(reason: impl fmt::Display, next: Next) -> Self {
        Self { reason: shorten(&format!("{reason:#}")), next }
    }

    /// Logs the failure, and returns the name of that outcome of an attempt.
    pub(super) fn report(&self) -> &'static str {
        let reason = Visible(&self.reason);
        match self.next {
            Next::BackOff => {
                log::warn!(%reason, "an attempt has failed");
                "failed"
            }
            Next::Never => {
                log::warn!(%reason, "an item is put aside as a dead letter");
                "buried"
            }
            Next::At(_) => {
                log::debug!(%reason, "an item is postponed");
                "postponed"
            }
        }
    }

    /// `wall` is the time since 1970.
    pub(super) fn into_verdict(self, wall: Duration) -> Verdict {
        match self.next {
            Next::BackOff => Verdict::Fail(self.reason),
            Next::Never => Verdict::Bury(self.reason),
            Next::At(start) => Verdict::Postpone { due: start.due(wall), reason: self.reason },
        }
    }

    /// Finds the failure that a layer has passed on as a boxed error, also as its cause.
    #[cfg(feature = "tower")]
    pub(super) fn of_boxed(error: &(dyn std::error::Error + 'static)) -> Self {
        let mut causes = std::iter::successors(Some(error), |error| error.source());
        causes.find_map(|error| error.downcast_ref::<Boxed>()).map_or_else(|| error.into(), |it| it.0.clone())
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

#[derive(Debug)]
struct Boxed(Failure);

impl fmt::Display for Boxed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.reason)
    }
}

impl std::error::Error for Boxed {}
