//! Follows the value of one document.

use std::fmt;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures_core::{FusedStream, Stream};
use serde::de::DeserializeOwned;

use super::{Document, Documents, Watch};
use crate::error::Error;
use crate::spi::Entry;
use crate::view::View;

/// A [`Stream`] of the values of a document as it changes. Get one from [`Documents::follow`].
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let backend = Arc::new(MemoryBackend::new());
/// # let node = Coordinator::builder(backend).node("node-1").connect().await?;
/// let limits = node.store().documents::<u32>("limits")?;
/// let mut cpu = limits.follow("cpu")?;
/// assert_eq!(cpu.next().await.transpose()?, Some(None));
///
/// limits.create("cpu", &80).await?;
/// assert_eq!(cpu.next().await.transpose()?, Some(Some(80)));
/// # Ok(())
/// # }
/// ```
///
/// # Guarantees
/// The latest value always arrives. Intermediate values may be skipped. An outage of the store
/// yields nothing, so it never looks like a deletion.
pub struct Follow<T> {
    documents: Documents<T>,
    watch: Watch,
    view: View,
    has_begun: bool,
    yielded: Option<Entry>,
}

impl<T: DeserializeOwned> Follow<T> {
    pub(super) fn new(documents: Documents<T>, watch: Watch) -> Self {
        Self { documents, watch, view: View::default(), has_begun: false, yielded: None }
    }

    /// Waits for the next value, which is `Ok(None)` if there is no document. Returns `None` after
    /// a shutdown.
    ///
    /// # Errors
    /// `Corrupt` if the value is not a `T`. Later values still arrive.
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub async fn next(&mut self) -> Option<Result<Option<T>, Error>> {
        poll_fn(|cx| Pin::new(&mut *self).poll_next(cx)).await
    }
}

impl<T: DeserializeOwned> Stream for Follow<T> {
    type Item = Result<Option<T>, Error>;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let Self { documents, watch, view, has_begun, yielded } = self.get_mut();
        while let Some(event) = ready!(Pin::new(&mut *watch).poll_next(cx)) {
            view.apply(event);
            let entry = view.entries().next();
            if view.is_known() && (!*has_begun || entry != yielded.as_ref()) {
                *has_begun = true;
                *yielded = entry.cloned();
                let value = entry.map(|entry| documents.decode(entry).map(Document::into_value));
                return Poll::Ready(Some(value.transpose()));
            }
        }
        Poll::Ready(None)
    }
}

impl<T: DeserializeOwned> FusedStream for Follow<T> {
    fn is_terminated(&self) -> bool {
        self.watch.is_terminated()
    }
}

impl<T> fmt::Debug for Follow<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Follow").field(&self.documents).finish()
    }
}
