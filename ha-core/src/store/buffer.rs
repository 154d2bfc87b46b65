//! The events that wait for the reader of a watch.
//!
//! The buffer keeps a view beside its queue. So it can replace any number of unread changes with
//! one snapshot, and hold back a state that is older than one the reader may have seen.

use std::collections::VecDeque;

use crate::spi::{Lineage, Revision, WatchEvent};
use crate::view::View;

/// How many changes wait for a slow reader before a snapshot replaces them.
const WAITING_MAX: usize = 1_000;

/// Joins the watches of successive sessions into one stream that never goes back, in bounded
/// memory.
#[derive(Debug, Default)]
pub(super) struct Buffer {
    view: View,
    lineage: Lineage,
    /// The newest revision that was queued for the reader since the last rollback.
    newest: Revision,
    /// The view is older than `newest`, because a new session reads from a server that lags.
    is_behind: bool,
    /// `Interrupted` was queued, and no snapshot since.
    is_interrupted: bool,
    waiting: VecDeque<WatchEvent>,
    /// How many changes the events in `waiting` have.
    changes: usize,
    /// The reader gets a snapshot of the view once `waiting` is empty.
    owes_snapshot: bool,
}

impl Buffer {
    /// Adds an event of the watch of the current session.
    pub(super) fn push(&mut self, event: WatchEvent) {
        match event {
            WatchEvent::Interrupted => self.interrupt(),
            WatchEvent::Discontinuity(lineage) => {
                self.view.apply(event);
                self.set_lineage(lineage);
                // The waiting events are from before the rollback.
                self.forget_waiting();
                self.waiting.push_back(WatchEvent::Discontinuity(lineage));
            }
            WatchEvent::Snapshot { revision, lineage, .. } => {
                self.set_lineage(lineage);
                self.view.apply(event);
                self.replace_with_snapshot(revision);
            }
            WatchEvent::Changed { ref changes, revision, lineage } => {
                self.set_lineage(lineage);
                let count = changes.len();
                self.view.apply(event.clone());
                if self.is_behind {
                    self.replace_with_snapshot(revision);
                } else {
                    self.newest = revision;
                    self.push_change(event, count);
                }
            }
        }
    }

    /// Queues `Interrupted`: the session has ended, or the watch does not show a known rollback
    /// yet.
    pub(super) fn interrupt(&mut self) {
        if self.is_interrupted {
            return;
        }
        self.is_interrupted = true;
        if std::mem::take(&mut self.owes_snapshot) {
            let snapshot = self.snapshot();
            self.waiting.push_back(snapshot);
        }
        self.waiting.push_back(WatchEvent::Interrupted);
    }

    /// The next event for the reader.
    pub(super) fn pop(&mut self) -> Option<WatchEvent> {
        let Some(event) = self.waiting.pop_front() else {
            return std::mem::take(&mut self.owes_snapshot).then(|| self.snapshot());
        };
        if let WatchEvent::Changed { changes, .. } = &event {
            self.changes -= changes.len();
        }
        Some(event)
    }

    fn set_lineage(&mut self, lineage: Lineage) {
        if lineage.generation() > self.lineage.generation() {
            self.newest = Revision::default();
        }
        self.lineage = lineage;
    }

    /// Replaces the waiting events with a snapshot at `revision`, unless that would take the reader
    /// back.
    fn replace_with_snapshot(&mut self, revision: Revision) {
        self.is_behind = revision < self.newest;
        if self.is_behind {
            self.interrupt();
            return;
        }
        self.newest = revision;
        self.is_interrupted = false;
        // The reader must still learn of a rollback.
        let rollback =
            self.waiting.iter().rev().find(|event| matches!(event, WatchEvent::Discontinuity(_))).cloned();
        self.forget_waiting();
        self.waiting.extend(rollback);
        self.owes_snapshot = true;
    }

    fn push_change(&mut self, event: WatchEvent, count: usize) {
        if self.owes_snapshot {
            return;
        }
        self.changes += count;
        if self.changes > WAITING_MAX && !self.waiting.is_empty() {
            self.replace_with_snapshot(self.newest);
        } else {
            self.waiting.push_back(event);
        }
    }

    fn forget_waiting(&mut self) {
        self.waiting.clear();
        self.changes = 0;
        self.owes_snapshot = false;
    }

    fn snapshot(&self) -> WatchEvent {
        let entries = self.view.entries().cloned().collect();
        WatchEvent::Snapshot { entries, revision: self.view.revision(), lineage: self.lineage }
    }
}

#[cfg(test)]
mod tests;
