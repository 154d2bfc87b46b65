//! How the console learns that a lock has changed: it watches a calm lock, and reads a busy one.
//!
//! Reading 10,000 locks in each round would load the store. Watching a busy lock would send each
//! of its hand-overs to the console. So a watch ends at its first item, and the lock gets another
//! one only after two reads have agreed.

use futures_util::FutureExt;
use ha_core::spi::WatchEvent;
use ha_core::store::Watch;
use ha_core::{Coordinator, Error, ErrorKind};

#[derive(Debug, Default)]
pub(crate) enum Tracking {
    /// The lock is new, or has changed lately. Each round reads it.
    #[default]
    Busy,
    /// The next read opens a watch.
    Calm,
    Watched(Watch),
}

/// What a watch has reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum News {
    Changed,
    /// The watch may have missed changes.
    Gap,
}

impl Tracking {
    /// Opens a watch, and waits for its snapshot. It reports every change that a later read misses.
    pub(crate) async fn watch(coordinator: &Coordinator, name: &str) -> Result<Self, Error> {
        // The toolkit keeps some names for itself.
        let Ok(mut watch) = coordinator.inspect().watch_lock(name) else { return Ok(Self::Calm) };
        while let Some(event) = watch.next().await {
            if matches!(event, WatchEvent::Snapshot { .. }) {
                return Ok(Self::Watched(watch));
            }
        }
        Err(Error::new(ErrorKind::Closed, "watch a lock").because("the coordinator has shut down"))
    }

    /// Ends the watch if it has an item.
    pub(crate) fn take_news(&mut self) -> Option<News> {
        let Self::Watched(watch) = self else { return None };
        let is_change = matches!(watch.next().now_or_never()?, Some(WatchEvent::Changed { .. }));
        *self = Self::Busy;
        Some(if is_change { News::Changed } else { News::Gap })
    }

    /// Notes whether a read has found what the one before it found.
    pub(crate) fn note_read(&mut self, is_same: bool) {
        if !self.is_watched() {
            *self = if is_same { Self::Calm } else { Self::Busy };
        }
    }

    pub(crate) fn is_watched(&self) -> bool {
        matches!(self, Self::Watched(_))
    }
}
