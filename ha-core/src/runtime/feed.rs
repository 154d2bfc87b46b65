//! The inside of a public observer that is a `Stream`.

use std::pin::Pin;
use std::sync::{Mutex, PoisonError};
use std::task::{Context, Poll};

use futures_core::Stream;
use futures_core::stream::BoxStream;

use super::ForkGuard;
use crate::sync::lock;

/// A boxed stream that is `Sync` and `Unpin`. It can be polled after its end, and ends in a fork.
pub(crate) struct Feed<T> {
    /// `None` after the end. The mutex only makes the feed `Sync`.
    stream: Mutex<Option<BoxStream<'static, T>>>,
    home: ForkGuard,
}

impl<T> Feed<T> {
    pub(crate) fn new(stream: impl Stream<Item = T> + Send + 'static) -> Self {
        Self { stream: Mutex::new(Some(Box::pin(stream))), home: ForkGuard::new() }
    }

    /// Waits for the next item. The wait lives in the feed, so a dropped future loses nothing.
    pub(crate) async fn next(&mut self) -> Option<T> {
        std::future::poll_fn(|cx| self.poll(cx)).await
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.home.is_forked() || lock(&self.stream).is_none()
    }

    pub(crate) fn poll(&mut self, cx: &mut Context<'_>) -> Poll<Option<T>> {
        if self.home.is_forked() {
            return Poll::Ready(None);
        }
        let stored = self.stream.get_mut().unwrap_or_else(PoisonError::into_inner);
        let Some(stream) = stored else { return Poll::Ready(None) };
        let item = std::task::ready!(Pin::new(stream).poll_next(cx));
        if item.is_none() {
            *stored = None;
        }
        Poll::Ready(item)
    }
}

impl<T> Drop for Feed<T> {
    fn drop(&mut self) {
        if self.home.is_forked() {
            // Ending a wait takes a lock, which a thread of the parent may have held.
            std::mem::forget(std::mem::take(&mut self.stream));
        }
    }
}
