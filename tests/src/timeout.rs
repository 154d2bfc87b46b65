//! Fails a test as a timeout, the only failure that a runner may retry.
//!
//! A panic counts as a timeout if it is raised in this file. No message can imitate that.

use std::cell::Cell;
use std::fmt::Display;
use std::panic::Location;
use std::sync::mpsc::RecvTimeoutError;
use std::time::Duration;

use ha_core::{Error, ErrorKind};
use tokio::time::error::Elapsed;

use crate::fixtures::Stopwatch;

/// The file in the location of each timeout. `xtask` looks for it in the output of libtest.
pub(crate) const FILE: &str = file!();

thread_local! {
    static LATEST: Cell<Option<Stopwatch>> = const { Cell::new(None) };
}

/// Fails the test because a wait has expired. `what` says what did not happen in time.
///
/// A busy machine can cause such a failure. So the report of the case or trial begins with
/// `[timeout]`, and a runner may retry it. The mark is left out if an assertion has failed too, in
/// any task or thread.
///
/// Use an assertion instead if the expiry itself shows a violation, as when a holder is never
/// notified of its loss.
///
/// ```should_panic
/// # let is_listening = false;
/// if !is_listening {
///     ha_conformance::timed_out("the server does not listen after 30 s");
/// }
/// ```
///
/// # Panics
/// Always.
#[track_caller]
pub fn timed_out(what: impl Display) -> ! {
    raise(&format!("timed out at {}: {what}", Location::caller()))
}

fn raise(message: &str) -> ! {
    LATEST.set(Some(Stopwatch::start()));
    panic!("{message}")
}

/// The time since the latest timeout on this thread.
#[cfg_attr(not(feature = "servers"), expect(dead_code, reason = "only scenes use it"))]
pub(crate) fn since_latest() -> Option<Duration> {
    LATEST.get().map(Stopwatch::elapsed)
}

/// Unwraps the result of a bounded wait.
pub trait InTime<T> {
    /// Returns the value. Calls [`timed_out`] if the wait has expired, and panics on another error.
    #[track_caller]
    fn in_time(self) -> T;
}

impl<T> InTime<T> for Result<T, Elapsed> {
    fn in_time(self) -> T {
        match self {
            Ok(value) => value,
            Err(elapsed) => timed_out(elapsed),
        }
    }
}

impl<T> InTime<T> for Result<T, RecvTimeoutError> {
    fn in_time(self) -> T {
        match self {
            Err(RecvTimeoutError::Timeout) => timed_out("no message has arrived"),
            other => other.unwrap(),
        }
    }
}

impl<T> InTime<T> for Result<T, Error> {
    fn in_time(self) -> T {
        match self {
            Err(error) if is_stall(&error) => timed_out(format!("{error:?}")),
            other => other.unwrap(),
        }
    }
}

/// Whether a call has given up waiting for the store.
pub(crate) fn is_stall(error: &Error) -> bool {
    matches!(error.kind(), ErrorKind::Unavailable | ErrorKind::Timeout)
}
