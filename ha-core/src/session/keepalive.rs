//! The session that is kept: what its renewals prove, and for how long.

use std::sync::Arc;

use super::events::Event;
use super::lifetime::{Lifetime, LossReason};
use super::renewal::{Schedule, Validity};
use super::shared::Shared;
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::runtime::Instant;
use crate::spi::Renewal;

/// The renewals of the session that is kept.
pub(super) struct Keepalive {
    pub(super) life: Arc<Lifetime>,
    pub(super) schedule: Option<Schedule>,
    pub(super) validity: Option<Validity>,
    /// The latest renewal that succeeded while a discontinuity was being dealt with: its generation, and when it was sent.
    pending: Option<(u64, Instant)>,
}

impl Keepalive {
    pub(super) fn new(life: Arc<Lifetime>, schedule: Option<Schedule>, validity: Option<Validity>) -> Self {
        Self { life, schedule, validity, pending: None }
    }

    /// The renewal that was sent at `sent` succeeded. Returns why the session is lost, if it is.
    pub(super) fn renewed(&mut self, shared: &Shared, sent: Instant, renewal: Renewal) -> Option<LossReason> {
        shared.observe(renewal.lineage);
        let sent = if planted(Bug::DeadlineFromReply) { shared.runtime().now() } else { sent };
        self.adopt_shorter_ttl(shared, sent);
        self.pending = self.pending.max(Some((renewal.lineage.generation(), sent)));
        self.reconciled(shared)
    }

    /// Looks whether the store grants the session a shorter ttl, as the answer to the renewal of `sent` may have told.
    ///
    /// Grants then end by that, and renewals come more often. The session goes on: a new one would get no more.
    fn adopt_shorter_ttl(&mut self, shared: &Shared, sent: Instant) {
        let (Some(ttl), Some(known), Some(schedule)) =
            (self.life.session().ttl(), self.validity, &mut self.schedule)
        else {
            return;
        };
        let validity = Validity::new(ttl, shared.capabilities().validity_per_mille);
        if validity.until(sent) >= known.until(sent) || planted(Bug::ShorterTtlIgnored) {
            return;
        }
        tracing::warn!(
            ?ttl,
            "the store grants this session a shorter ttl; are the limits of all its servers equal?"
        );
        self.validity = Some(validity);
        schedule.shorten(validity, sent);
        self.life.shorten(schedule.deadline());
    }

    /// Lets the latest renewal count, unless grants may have been forgotten that are not given up yet.
    pub(super) fn reconciled(&mut self, shared: &Shared) -> Option<LossReason> {
        if shared.is_reconciling() && !planted(Bug::RenewalBeforeReconciled) {
            return None;
        }
        let (Some((generation, sent)), Some(schedule), Some(validity)) =
            (self.pending.take(), &mut self.schedule, self.validity)
        else {
            return None;
        };
        if generation < shared.lineage().generation() {
            // In the history that is over the session lived on; in this one it may be about to expire.
            return None;
        }
        // While shutting down the grants are over; the session itself lives on until they are released.
        if !self.life.extend(validity.until(sent)) && !shared.is_closing() {
            return Some(LossReason::Expired);
        }
        self.life.set_renewed_at(sent);
        let was_suspect = schedule.is_suspect();
        schedule.on_renewed(sent);
        shared.meters().renewed(shared.runtime().now().saturating_since(sent), self.life.remaining());
        self.life.set_suspect(schedule.is_suspect());
        if was_suspect && !schedule.is_suspect() {
            shared.emit(Event::Recovered);
        }
        None
    }

    /// A renewal failed. Returns why the session is lost, if it is.
    pub(super) fn failed(&mut self, shared: &Shared, error: &Error) -> Option<LossReason> {
        if error.kind() == ErrorKind::SessionLost {
            return Some(LossReason::SessionLost);
        }
        shared.meters().renewal_failed();
        if let Some(schedule) = &mut self.schedule {
            schedule.on_failed(shared.runtime().now());
        }
        self.report(shared, Some(error));
        None
    }

    /// Tells the grants, once, that the session is suspect.
    pub(super) fn report(&self, shared: &Shared, cause: Option<&Error>) {
        let suspect = self.schedule.as_ref().is_some_and(Schedule::is_suspect);
        if suspect && self.life.set_suspect(true) {
            shared.emit(Event::Suspect {
                remaining: self.life.remaining(),
                cause: cause.map(ToString::to_string),
            });
        }
    }
}

#[cfg(test)]
#[path = "keepalive_test.rs"]
mod tests;
