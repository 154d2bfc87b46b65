//! A machine's copy of the session, and the two timers that keep it from sending.

use std::time::Duration;

use super::{Input, Pending, invariant};
use crate::error::Error;
use crate::spi::{Entry, SessionId};
use crate::time::Instant;

/// Tells a machine whether it may send requests and hand out grants.
#[derive(Clone, Debug, Default)]
pub(crate) struct SessionState {
    phase: Phase,
    is_closing: bool,
    /// The end of the hold after a rollback. Until then a holder that the store forgot may still
    /// work, so the machine grants nothing (P6).
    hold_until: Option<Instant>,
    /// The end of the back-off after a failed request.
    retry_at: Option<Instant>,
}

#[derive(Clone, Debug, Default)]
enum Phase {
    /// The coordinator has no session.
    #[default]
    Down,
    Open(SessionId),
    /// The session's deadline has passed, and `SessionDown` is on its way. Further grants of this
    /// session would be lost before their callers get them.
    Expired(SessionId),
}

impl SessionState {
    /// Handles the part of `input` that is the same for all recipes. Call it first.
    pub(crate) fn apply<R>(&mut self, input: &Input<R>) {
        match input {
            Input::SessionUp { session, hold_until } => {
                self.phase = Phase::Open(session.clone());
                self.hold_until = *hold_until;
                self.retry_at = None;
            }
            Input::SessionDown => self.phase = Phase::Down,
            // Reconciling is urgent: no renewal counts before it is done.
            Input::Rollback { hold_until } => {
                self.hold_until = *hold_until;
                self.retry_at = None;
            }
            Input::Closing => self.is_closing = true,
            _ => {}
        }
    }

    /// Ends the hold and the back-off if their time has come. Call it before deciding what to send.
    pub(crate) fn expire_timers(&mut self, now: Instant) {
        self.hold_until = self.hold_until.filter(|until| now < *until);
        self.retry_at = self.retry_at.filter(|at| now < *at);
    }

    pub(crate) fn id(&self) -> Option<&SessionId> {
        match &self.phase {
            Phase::Down => None,
            Phase::Open(id) | Phase::Expired(id) => Some(id),
        }
    }

    pub(crate) fn is_down(&self) -> bool {
        matches!(self.phase, Phase::Down)
    }

    pub(crate) fn is_expired(&self) -> bool {
        matches!(self.phase, Phase::Expired(_))
    }

    /// Records that a grant of this session ran out before it reached its caller.
    pub(crate) fn mark_expired(&mut self) {
        if let Phase::Open(id) = &self.phase {
            self.phase = Phase::Expired(id.clone());
        }
    }

    pub(crate) fn is_closing(&self) -> bool {
        self.is_closing
    }

    /// Whether `entry` belongs to the current session.
    pub(crate) fn owns(&self, entry: &Entry) -> bool {
        entry.owner().is_some() && entry.owner() == self.id()
    }

    pub(crate) fn hold_until(&self) -> Option<Instant> {
        self.hold_until
    }

    pub(crate) fn is_on_hold(&self) -> bool {
        self.hold_until.is_some()
    }

    pub(crate) fn retry_at(&self) -> Option<Instant> {
        self.retry_at
    }

    pub(crate) fn is_backing_off(&self) -> bool {
        self.retry_at.is_some()
    }

    pub(crate) fn back_off_until(&mut self, at: Instant) {
        self.retry_at = Some(at);
    }

    /// Waits after a failed request: until the end of the hold that `error` names, or else for `back_off`.
    pub(crate) fn hold_or_back_off(&mut self, error: &Error, now: Instant, back_off: Duration) {
        if !self.hold_for(error, now) {
            self.back_off_until(now + back_off);
        }
    }

    /// Extends the hold to the one that `error` names, unless that is over. Returns whether it has.
    pub(crate) fn hold_for(&mut self, error: &Error, now: Instant) -> bool {
        let Some(until) = error.until().filter(|until| *until > now) else { return false };
        self.hold_until = self.hold_until.max(Some(until));
        true
    }

    pub(crate) fn end_back_off(&mut self) {
        self.retry_at = None;
    }

    /// Checks rule C5: a new session starts with no request of the old one.
    pub(crate) fn check_invariants<T>(&self, pending: &Pending<T>) {
        invariant(!self.is_down() || pending.is_empty(), "a machine without a session awaits no answer");
    }
}
