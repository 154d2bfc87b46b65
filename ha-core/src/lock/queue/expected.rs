//! Whoever released a mutex and wants it again at once.
//!
//! Workers that take turns mostly come back as soon as they have released the lock: a round for the release, and another one for the next place. So if the last one came back at once,
//! the next place is created in the step that releases the lock, for a caller who is not there yet. If nobody comes it goes with the place that was released, which has to be
//! deleted anyway. If its turn comes first, it is left at once: the lock is never kept for somebody who did not ask for it.

use std::time::Duration;

use super::place::{Ahead, Place, Status};
use super::{Queue, Share};
use crate::defects::{Bug, planted};
use crate::lock::record::Kind;
use crate::runtime::Instant;

/// How soon after a release a caller comes back at once.
const AT_ONCE: Duration = Duration::from_millis(5);
/// For how long a place is kept: less than the one that was released, so that one step deletes both.
const KEPT: Duration = Duration::from_millis(30);

/// Whether a caller is expected back.
#[derive(Debug, Default)]
pub(super) struct Expected {
    /// When the lock was released last.
    released: Option<Instant>,
    /// Whether the last caller came at once after a release.
    returns: bool,
    /// Until when a place is kept for a caller who is not there yet.
    until: Option<Instant>,
}

impl Expected {
    /// The lock is being released.
    pub(super) fn releasing(&mut self, now: Instant) {
        self.released = Some(now);
    }

    /// The lock was released; a place was created for whoever comes back, or not.
    pub(super) fn released(&mut self, now: Instant, has_place: bool) {
        self.released = Some(now);
        let pause = if planted(Bug::KeptForNobody) { Duration::from_secs(3_600) } else { KEPT };
        self.until = has_place.then(|| now + pause);
    }

    /// Somebody wants the lock.
    pub(super) fn wanted(&mut self, now: Instant) {
        self.returns = self.released.take().is_some_and(|at| now.saturating_since(at) < AT_ONCE);
        self.until = None;
    }

    /// Nobody came.
    pub(super) fn pass_time(&mut self, now: Instant) {
        self.until.take_if(|until| *until <= now);
    }

    /// When a place is given up.
    pub(super) fn until(&self) -> Option<Instant> {
        self.until
    }

    /// Whether `place`, for which nobody waits, is kept.
    pub(super) fn keeps(&self, place: &Place) -> bool {
        let has_turn = matches!(place.status, Status::Queued { ahead: Ahead::Nobody, .. });
        self.until.is_some() && (!has_turn || planted(Bug::KeptForNobody))
    }
}

impl Queue {
    /// What whoever comes back after this release will want, if somebody is expected.
    pub(super) fn expected_share(&self) -> Option<Share> {
        let is_alone = self.waiters.is_empty() && !self.places.iter().any(Place::is_ungranted);
        let can_join = !self.stalled && self.hold_until.is_none() && !self.reconciling;
        (self.expected.returns && self.kind == Kind::Mutex && is_alone && can_join).then_some(Share::Whole)
    }
}
