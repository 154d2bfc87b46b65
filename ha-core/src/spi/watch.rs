//! Watching an entry or a collection.

use std::fmt;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll};

use futures_core::Stream;

use crate::names::{Collection, Key};
use crate::spi::{Entry, Lineage, Revision, Stamp};

/// What to watch.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum WatchTarget {
    /// One entry, which need not exist.
    Entry(Key),
    /// One entry, with each write reported at once, possibly without the new value: see
    /// [`Change::Touched`]. It requires
    /// [`Capabilities::watches_tell_touches`](super::Capabilities::watches_tell_touches).
    Touches(Key),
    /// All entries of a collection.
    Collection(Collection),
}

/// One change of an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Change {
    /// The entry now has this state. If it vanished in between, its `created` differs from the one
    /// seen before.
    Put(Entry),
    /// The incarnation with the stamp's `created` has vanished. It was deleted or its session is
    /// over; the contract does not say which.
    Removed(Stamp),
    /// The incarnation with the stamp's `created` was written after its creation. The new value
    /// follows as a [`Put`](Self::Put), unless the entry vanishes first. Until then, the view is
    /// older than the revision of the event.
    ///
    /// Only [`WatchTarget::Touches`] delivers this, and a backend may deliver just the
    /// [`Put`](Self::Put) instead.
    Touched(Stamp),
}

/// What a watch delivers.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum WatchEvent {
    /// The whole target as of `revision`, which replaces everything delivered before. It is the
    /// first item, and is sent again after every gap.
    Snapshot {
        /// The entries that exist, in no promised order.
        entries: Vec<Entry>,
        /// The snapshot is at least as new as this revision.
        revision: Revision,
        /// The generation of the store, and its hold.
        lineage: Lineage,
    },
    /// The changes since the previous item. Several changes of one entry may be merged into the
    /// last one.
    Changed {
        /// The changes, at most one per entry.
        changes: Vec<Change>,
        /// The view is now at least as new as this revision.
        revision: Revision,
        /// The generation of the store, and its hold.
        lineage: Lineage,
    },
    /// The backend cannot follow changes at present. The view is stale until the next `Snapshot`.
    Interrupted,
    /// A rollback: the store may have lost commits. A `Snapshot` of the new generation follows.
    Discontinuity(Lineage),
}

impl WatchEvent {
    /// The generation that the event belongs to, and its hold.
    pub(crate) fn lineage(&self) -> Option<Lineage> {
        match self {
            Self::Snapshot { lineage, .. } | Self::Changed { lineage, .. } | Self::Discontinuity(lineage) => {
                Some(*lineage)
            }
            Self::Interrupted => None,
        }
    }
}

/// A stream of [`WatchEvent`]s. It ends when the session that opened it is over or closed.
///
/// Dropping it ends the watch.
pub struct WatchStream(Pin<Box<dyn Stream<Item = WatchEvent> + Send>>);

impl WatchStream {
    /// Wraps the stream of a backend.
    pub fn new(stream: impl Stream<Item = WatchEvent> + Send + 'static) -> Self {
        Self(Box::pin(stream))
    }

    /// The next item; `None` once the session is over.
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub async fn next(&mut self) -> Option<WatchEvent> {
        poll_fn(|cx| self.0.as_mut().poll_next(cx)).await
    }
}

impl Stream for WatchStream {
    type Item = WatchEvent;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<WatchEvent>> {
        self.0.as_mut().poll_next(cx)
    }
}

impl fmt::Debug for WatchStream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("WatchStream")
    }
}
