//! Keeps a view from going back when a new session reaches a server that lags.

use crate::spi::{Change, Revision, WatchEvent};
use crate::view::View;

/// What the watches of one collection have shown, in all sessions.
#[derive(Debug, Default)]
pub(crate) struct Source {
    pub(super) view: View,
    is_interrupted: bool,
    /// The revision of the newest write or deletion that it has shown since the last rollback.
    newest: Revision,
}

impl Source {
    pub(crate) fn apply(&mut self, event: WatchEvent) {
        match &event {
            WatchEvent::Interrupted => self.is_interrupted = true,
            WatchEvent::Snapshot { .. } => self.is_interrupted = false,
            // A deletion leaves no entry whose revision `catch_up` could read.
            WatchEvent::Changed { changes, revision, .. } => {
                if changes.iter().any(|change| matches!(change, Change::Removed(_))) {
                    self.newest = self.newest.max(*revision);
                }
            }
            WatchEvent::Discontinuity(_) => {}
        }
        self.view.apply(event);
    }

    pub(crate) fn on_session_down(&mut self) {
        self.view.reset();
    }

    pub(crate) fn is_running(&self) -> bool {
        self.view.is_known() && !self.is_interrupted
    }

    /// Raises `newest` to the present state. Returns false if that state is unknown, or older than
    /// one shown before, as when a new session reaches a server that lags.
    pub(crate) fn catch_up(&mut self) -> bool {
        let written = self.view.entries().map(|entry| entry.stamp().modified()).max().unwrap_or_default();
        if !self.is_running() || self.view.revision().max(written) < self.newest {
            return false;
        }
        self.newest = self.newest.max(written);
        true
    }
}
