//! Follows the value of one document.

use std::fmt;

use serde::de::DeserializeOwned;

use super::{Document, Documents, Watch};
use crate::error::Error;
use crate::spi::Entry;
use crate::view::View;

/// Yields the value of a document each time that it changes. Get one from [`Documents::follow`].
///
/// ```
/// # use std::sync::Arc;
/// # use ha_core::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha_core::Error> {
/// # let backend = Arc::new(MemoryBackend::new());
/// # let node = Coordinator::builder(backend).node("box-1").connect().await?;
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
/// The latest value always arrives. Values in between may be skipped. An outage of the store yields
/// nothing, so it never looks like a deletion.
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
        loop {
            self.view.apply(self.watch.next().await?);
            let entry = self.view.entries().next();
            if self.view.is_known() && (!self.has_begun || entry != self.yielded.as_ref()) {
                (self.has_begun, self.yielded) = (true, entry.cloned());
                return Some(
                    entry.map(|entry| self.documents.decode(entry).map(Document::into_value)).transpose(),
                );
            }
        }
    }
}

impl<T> fmt::Debug for Follow<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Follow").field(&self.documents).finish()
    }
}
