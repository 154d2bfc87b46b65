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

/// Shortens the path of a module to `LENGTH` bytes, by cutting off the end of its crate's name.
#[doc(hidden)]
pub const fn shorten_crate<const LENGTH: usize>(path: &str) -> [u8; LENGTH] {
    let path = path.as_bytes();
    let mut kept = [0; LENGTH];
    let mut at = 0;
    let mut end_of_crate = 0;
    while end_of_crate < path.len() && path[end_of_crate] != b':' {
        end_of_crate += 1;
    }
    let skipped = path.len() - LENGTH;
    while at < LENGTH {
        kept[at] = path[if at < end_of_crate - skipped { at } else { at + skipped }];
        at += 1;
    }
    kept
}

/// The target of an event: the path of its module. With the feature `aws-lc-rs`, a backend `…_lite`
/// logs under the name of the package that re-exports it.
#[doc(hidden)]
#[macro_export]
macro_rules! __log_target {
    () => {{
        const LENGTH: usize =
            module_path!().len() - if cfg!(feature = "aws-lc-rs") { "_lite".len() } else { 0 };
        const BYTES: [u8; LENGTH] = $crate::log::shorten_crate(module_path!());
        const TARGET: &str = match ::core::str::from_utf8(&BYTES) {
            Ok(target) => target,
            Err(_) => module_path!(),
        };
        TARGET
    }};
}

/// Like `tracing::trace!`, but ignores a panic of the subscriber.
#[doc(hidden)]
#[macro_export]
macro_rules! __log_trace {
    ($($event:tt)*) => { $crate::log::emit(|| ::tracing::trace!(target: $crate::__log_target!(), $($event)*)) };
}

/// Like `tracing::debug!`, but ignores a panic of the subscriber.
#[doc(hidden)]
#[macro_export]
macro_rules! __log_debug {
    ($($event:tt)*) => { $crate::log::emit(|| ::tracing::debug!(target: $crate::__log_target!(), $($event)*)) };
}

/// Like `tracing::info!`, but ignores a panic of the subscriber.
#[doc(hidden)]
#[macro_export]
macro_rules! __log_info {
    ($($event:tt)*) => { $crate::log::emit(|| ::tracing::info!(target: $crate::__log_target!(), $($event)*)) };
}

/// Like `tracing::warn!`, but ignores a panic of the subscriber.
#[doc(hidden)]
#[macro_export]
macro_rules! __log_warn {
    ($($event:tt)*) => { $crate::log::emit(|| ::tracing::warn!(target: $crate::__log_target!(), $($event)*)) };
}

/// Like `tracing::error!`, but ignores a panic of the subscriber.
#[doc(hidden)]
#[macro_export]
macro_rules! __log_error {
    ($($event:tt)*) => { $crate::log::emit(|| ::tracing::error!(target: $crate::__log_target!(), $($event)*)) };
}

#[cfg(test)]
mod tests {
    use super::shorten_crate;

    #[test]
    fn a_target_loses_only_the_end_of_its_crate() {
        assert_eq!(&shorten_crate("zk_lite::a_lite"), b"zk::a_lite");
        assert_eq!(&shorten_crate("zk_lite"), b"zk");
        assert_eq!(&shorten_crate("core::lock"), b"core::lock");
    }
}
