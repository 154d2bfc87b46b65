//! The macros of `tracing`, for the core and its backends. They ignore a panic of the subscriber.
//!
//! The subscriber is code of the service, and it is called wherever we log. It can panic: a common
//! one does when its standard error is closed. That must not cut a renewal or a step of an engine
//! short. A subscriber that blocks costs the session at most: see `session/watchdog.rs`.

use std::future::poll_fn;
use std::pin::pin;

use tracing::Span;

use crate::contain::contain;
#[doc(hidden)]
pub use crate::{
    __log_debug as debug, __log_error as error, __log_info as info, __log_trace as trace, __log_warn as warn,
};

/// Calls a subscriber of `tracing` or a recorder of `metrics`, and ignores its panic.
#[doc(hidden)]
pub fn emit(call: impl FnOnce()) {
    drop(contain(call));
}

/// Like `Instrument::instrument`, for futures that may run on the I/O thread.
pub(crate) fn in_span<F: Future, S: FnOnce() -> Span>(
    span: S,
    future: F,
) -> impl Future<Output = F::Output> + use<F, S> {
    let span = ClosedQuietly(contain(span).ok());
    async move {
        // All of `span` moves here, not only its field.
        let span = span;
        let mut future = pin!(future);
        poll_fn(|cx| {
            let entered = contain(|| span.0.as_ref().map(Span::enter));
            let poll = future.as_mut().poll(cx);
            emit(|| drop(entered));
            poll
        })
        .await
    }
}

struct ClosedQuietly(Option<Span>);

impl Drop for ClosedQuietly {
    fn drop(&mut self) {
        let span = self.0.take();
        emit(|| drop(span));
    }
}

/// Like `tracing::trace!`, but ignores a panic of the subscriber.
#[doc(hidden)]
#[macro_export]
macro_rules! __log_trace {
    ($($event:tt)*) => { $crate::log::emit(|| ::tracing::trace!($($event)*)) };
}

/// Like `tracing::debug!`, but ignores a panic of the subscriber.
#[doc(hidden)]
#[macro_export]
macro_rules! __log_debug {
    ($($event:tt)*) => { $crate::log::emit(|| ::tracing::debug!($($event)*)) };
}

/// Like `tracing::info!`, but ignores a panic of the subscriber.
#[doc(hidden)]
#[macro_export]
macro_rules! __log_info {
    ($($event:tt)*) => { $crate::log::emit(|| ::tracing::info!($($event)*)) };
}

/// Like `tracing::warn!`, but ignores a panic of the subscriber.
#[doc(hidden)]
#[macro_export]
macro_rules! __log_warn {
    ($($event:tt)*) => { $crate::log::emit(|| ::tracing::warn!($($event)*)) };
}

/// Like `tracing::error!`, but ignores a panic of the subscriber.
#[doc(hidden)]
#[macro_export]
macro_rules! __log_error {
    ($($event:tt)*) => { $crate::log::emit(|| ::tracing::error!($($event)*)) };
}
