//! The watches of a blocked entry, and what their events say about its blockers.

use super::state::Outputs;
use crate::defects::{Bug, planted};
use crate::engine::Output;
use crate::spi::{Change, Entry, Stamp, WatchEvent, WatchTarget};

/// The id of the watch of the [`Mirror`](super::mirror::Mirror). [`Watches`] uses those below it.
pub(super) const MIRROR: u8 = u8::MAX;

/// The watches that run, each with its id.
#[derive(Clone, Debug, Default)]
pub(super) struct Watches(Vec<(u8, WatchTarget)>);

impl Watches {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn target(&self, watch_id: u8) -> Option<&WatchTarget> {
        self.0.iter().find(|(other, _)| *other == watch_id).map(|(_, target)| target)
    }

    /// Stops and starts watches until exactly the `wanted` ones run.
    pub(super) fn replace(&mut self, wanted: Vec<WatchTarget>, out: &mut Outputs) {
        for (watch_id, _) in self.0.extract_if(.., |(_, target)| !wanted.contains(target)) {
            out.push(Output::Unwatch { watch_id });
        }
        for target in wanted {
            if self.0.iter().any(|(_, other)| *other == target) {
                continue;
            }
            let Some(watch_id) = (0..MIRROR).find(|watch_id| self.target(*watch_id).is_none()) else {
                return;
            };
            self.0.push((watch_id, target.clone()));
            out.push(Output::Watch { watch_id, target });
        }
    }

    /// Stops the watch of `target`, if there is one. The next one begins with a snapshot.
    pub(super) fn stop_watching(&mut self, target: &WatchTarget, out: &mut Outputs) {
        for (watch_id, _) in self.0.extract_if(.., |(_, other)| other == target) {
            out.push(Output::Unwatch { watch_id });
        }
    }

    /// Forgets the watches of a session that has ended.
    pub(super) fn clear(&mut self) {
        self.0.clear();
    }
}

/// Whether `event` shows that `blocker` is gone or has another value, as after a downgrade.
pub(super) fn has_changed(blocker: &Stamp, event: &WatchEvent) -> bool {
    let is_unchanged = |entry: &Entry| {
        entry.stamp().is_same_incarnation(blocker) && entry.stamp().modified() == blocker.modified()
    };
    match event {
        WatchEvent::Snapshot { .. } if planted(Bug::FirstSnapshotIgnored) => false,
        WatchEvent::Snapshot { entries, .. } => !entries.iter().any(is_unchanged),
        WatchEvent::Changed { changes, .. } => changes.iter().any(|change| match change {
            Change::Removed(stamp) | Change::Touched(stamp) => stamp.key() == blocker.key(),
            Change::Put(entry) => entry.key() == blocker.key() && !is_unchanged(entry),
        }),
        WatchEvent::Interrupted | WatchEvent::Discontinuity(_) => false,
    }
}
