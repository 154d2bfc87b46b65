//! Detects changes to locks: the console watches idle locks and polls busy ones.
//!
//! Reading 10,000 locks in each round would load the store. Watching a busy lock would send every
//! hand-over to the console. So a watch is closed at its first event, and is reopened only after
//! two consecutive reads return the same state.

use futures_util::FutureExt;
use ha_core::spi::WatchEvent;
use ha_core::store::Watch;
use ha_core::{Coordinator, Error, ErrorKind};

#[derive(Debug, Default)]
pub(crate) enum Tracking {
    /// The lock is new or changed recently. Each round reads it.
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
    /// Opens a watch and awaits its snapshot, so it reports any change that a later read misses.
    pub(crate) async fn watch(coordinator: &Coordinator, name: &str) -> Result<Self, Error> {
        // Some names are reserved by the toolkit.
        let Ok(mut watch) = coordinator.inspect().watch_lock(name) else { return Ok(Self::Calm) };
        while let Some(event) = watch.next().await {
            if matches!(event, WatchEvent::Snapshot { .. }) {
                return Ok(Self::Watched(watch));
            }
        }
        Err(Error::new(ErrorKind::Closed, "watch a lock").because("the coordinator has shut down"))
    }

    /// Closes the watch if it has an event, and returns what it reported.
    pub(crate) fn take_news(&mut self) -> Option<News> {
        let Self::Watched(watch) = self else { return None };
        let is_change = matches!(watch.next().now_or_never()?, Some(WatchEvent::Changed { .. }));
        *self = Self::Busy;
        Some(if is_change { News::Changed } else { News::Gap })
    }

    /// Records whether a read returned the same state as the previous one.
    pub(crate) fn note_read(&mut self, is_same: bool) {
        if !self.is_watched() {
            *self = if is_same { Self::Calm } else { Self::Busy };
        }
    }

    pub(crate) fn is_watched(&self) -> bool {
        matches!(self, Self::Watched(_))
    }
}
