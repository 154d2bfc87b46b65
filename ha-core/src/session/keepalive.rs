//! The renewals of a session: when to send one, and for how long its answer keeps grants valid.
//!
//! The store keeps a session for a ttl after it receives a renewal. This process counts from the
//! instant at which it *sent* that renewal, and subtracts a margin. Its deadline therefore passes
//! before the store can end the session, however long the request and the answer take (R1).
//!
//! The same rule deals with a frozen process. It sends no renewal, so the store ends its session
//! and the other nodes see its entries vanish. When it runs again, its deadline has passed on a
//! clock that counts suspend, and [`Lifetime::is_valid`] is false at once.

#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use super::events::Event;
use super::lifetime::{Lifetime, LossReason};
use super::shared::Shared;
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::runtime::Instant;
use crate::spi::{Capabilities, Renewal};

/// Applies the answers to renewals to a [`Lifetime`].
pub(super) struct Keepalive {
    pub(super) life: Arc<Lifetime>,
    pub(super) schedule: Option<Schedule>,
    pub(super) validity: Option<Validity>,
    /// The generation and the sending time of the latest renewal that does not count yet, because
    /// engines still reconcile.
    pending: Option<(u64, Instant)>,
}

impl Keepalive {
    pub(super) fn new(life: Arc<Lifetime>, schedule: Option<Schedule>, validity: Option<Validity>) -> Self {
        Self { life, schedule, validity, pending: None }
    }

    /// Handles a successful renewal. Returns why the session is lost, if it is.
    pub(super) fn renewed(&mut self, shared: &Shared, sent: Instant, renewal: Renewal) -> Option<LossReason> {
        shared.observe(renewal.lineage);
        let sent = if planted(Bug::DeadlineFromReply) { shared.runtime().now() } else { sent };
        self.adopt_shorter_ttl(shared, sent);
        self.pending = self.pending.max(Some((renewal.lineage.generation(), sent)));
        self.reconciled(shared)
    }

    /// Adopts a shorter ttl, which the answer to a renewal may have brought.
    ///
    /// Grants then end earlier, and renewals come more often. The session stays open, because a new
    /// one would get the same ttl.
    fn adopt_shorter_ttl(&mut self, shared: &Shared, sent: Instant) {
        let Some(ttl) = self.life.session().ttl() else {
            return;
        };
        let Some(known) = self.validity else {
            return;
        };
        let Some(schedule) = &mut self.schedule else {
            return;
        };
        let validity = Validity::on(shared.capabilities(), ttl).renewed_every(Some(known.period()));
        if planted(Bug::ShorterTtlIgnored) {
            return;
        }
        if validity.until(sent) >= known.until(sent) {
            return;
        }
        log::warn!(
            ?ttl,
            "the store grants this session a shorter ttl; are the limits of all its servers equal?"
        );
        self.validity = Some(validity);
        schedule.shorten(validity, sent);
        self.life.shorten(schedule.deadline());
    }

    /// Lets the latest renewal count, unless engines may still hold grants that a rollback lost
    /// (P6).
    pub(super) fn reconciled(&mut self, shared: &Shared) -> Option<LossReason> {
        let is_reconciling =
            if planted(Bug::RenewalBeforeReconciled) { false } else { shared.is_reconciling() };
        if is_reconciling {
            return None;
        }
        let (generation, sent) = self.pending.take()?;
        let schedule = self.schedule.as_mut()?;
        let validity = self.validity?;
        if generation < shared.lineage().generation() {
            // The answer is from before a rollback. In the restored store the session may expire
            // soon.
            return None;
        }
        // In the second phase of a shutdown all grants have ended. The session lives on to release
        // them.
        if !self.life.extend(validity.until(sent)) && !shared.is_closing() {
            return Some(LossReason::Expired);
        }
        self.life.set_renewed_at(sent);
        shared.outages().on_contact(shared.runtime().now(), validity);
        let was_suspect = schedule.is_suspect();
        schedule.on_renewed(sent);
        shared.meters().renewed(shared.runtime().now().saturating_since(sent), self.life.remaining());
        self.life.set_suspect(schedule.is_suspect());
        if was_suspect && !schedule.is_suspect() {
            shared.emit(Event::Recovered);
        }
        None
    }

    /// Handles a failed renewal. Returns why the session is lost, if it is.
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

    /// Marks the grants as suspect and emits the event, once for each such period.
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

/// How long after it was sent a renewal proves life, and how often to send one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Validity {
    usable: Duration,
    margin: Duration,
    attempt: Duration,
    period: Duration,
}

impl Validity {
    /// `per_mille` is the part of the granted ttl that a renewal proves on this backend.
    ///
    /// The margin is the larger of two allowances. Clock drift gets 2 % of the ttl. Stopping the
    /// work on a loaded machine gets 100 ms, or a tenth of a ttl below a second.
    pub(crate) fn new(ttl: Duration, per_mille: u32) -> Self {
        let proven = ttl * per_mille.min(1_000) / 1_000;
        let margin = (ttl / 50).max((ttl / 10).min(Duration::from_millis(100)));
        let margin = if planted(Bug::NoMargin) { Duration::ZERO } else { margin };
        // A renewal that hangs is sent again while most of the validity is left.
        let attempt = (ttl / 6).min(Capabilities::RENEWAL_TIMEOUT);
        let usable = proven.saturating_sub(margin);
        Self { usable, margin, attempt, period: usable / 3 }
    }

    /// The validity of a session on a backend with these `capabilities`.
    pub(crate) fn on(capabilities: &Capabilities, ttl: Duration) -> Self {
        let attempt = (ttl / 6).min(capabilities.renewal_timeout.max(Duration::from_millis(10)));
        Self { attempt, ..Self::new(ttl, capabilities.validity_per_mille) }
    }

    /// Shortens the period to the one that the user has set.
    pub(crate) fn renewed_every(self, period: Option<Duration>) -> Self {
        Self { period: period.map_or(self.period, |period| period.min(self.period)), ..self }
    }

    /// Until when grants are valid after a renewal that was sent at `sent`.
    pub(crate) fn until(&self, sent: Instant) -> Instant {
        sent + self.usable
    }

    /// The time between the local deadline and the earliest expiry in the store.
    pub(crate) fn margin(&self) -> Duration {
        self.margin
    }

    /// The time between renewals. There are at least three in each validity.
    pub(crate) fn period(&self) -> Duration {
        self.period
    }

    /// How long a renewal may take before another one is sent.
    pub(crate) fn attempt(&self) -> Duration {
        self.attempt
    }

    /// How long a renewal proves life. An answer that comes later than this is of no use.
    pub(crate) fn usable(&self) -> Duration {
        self.usable
    }
}

/// The next step of a [`Schedule`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Send a renewal.
    Send,
    /// Wait until this instant.
    Wait(Instant),
    /// The deadline has passed. The session is lost, and no later answer revives it.
    Lost,
}

/// When the renewals of one session are due. It does no I/O and reads no clock.
#[derive(Debug)]
pub(crate) struct Schedule {
    validity: Validity,
    deadline: Instant,
    next: Instant,
    waiting_since: Option<Instant>,
    suspect: bool,
}

impl Schedule {
    /// Starts the schedule of a session whose opening was sent at `sent`.
    pub(crate) fn new(validity: Validity, sent: Instant) -> Self {
        let deadline = validity.until(sent);
        Self { validity, deadline, next: sent + validity.period(), waiting_since: None, suspect: false }
    }

    /// Until when the session is valid as far as is known.
    pub(crate) fn deadline(&self) -> Instant {
        self.deadline
    }

    /// Whether a renewal is late or has failed since the last one that succeeded.
    pub(crate) fn is_suspect(&self) -> bool {
        self.suspect
    }

    /// What to do at `now`.
    pub(crate) fn step(&mut self, now: Instant) -> Step {
        if now >= self.deadline {
            return Step::Lost;
        }
        if self.waiting_since.is_some_and(|since| now >= since + self.validity.attempt) {
            self.suspect = true;
            self.waiting_since = None;
            self.next = now;
        }
        if now >= self.next {
            return Step::Send;
        }
        let late = self.waiting_since.map_or(self.deadline, |since| since + self.validity.attempt);
        Step::Wait(self.next.min(late).min(self.deadline))
    }

    /// Switches to a shorter validity, counted from the renewal that was sent at `sent`.
    pub(crate) fn shorten(&mut self, validity: Validity, sent: Instant) {
        self.validity = validity;
        self.deadline = self.deadline.min(validity.until(sent));
        self.next = self.next.min(sent + validity.period());
    }

    /// A renewal is sent at `now`. However short the period is, the next one waits until this one
    /// is answered or late.
    pub(crate) fn on_sent(&mut self, now: Instant) {
        self.waiting_since = Some(now);
        self.next = now + self.validity.period.max(self.validity.attempt);
    }

    /// The renewal that was sent at `sent` succeeded.
    pub(crate) fn on_renewed(&mut self, sent: Instant) {
        self.deadline = self.deadline.max(self.validity.until(sent));
        self.suspect = false;
        if self.waiting_since.take_if(|since| *since <= sent).is_some() {
            self.next = self.next.min(sent + self.validity.period);
        }
    }

    /// Schedules an early retry, so that several fit before the deadline.
    pub(crate) fn on_failed(&mut self, now: Instant) {
        self.suspect = true;
        self.waiting_since = None;
        self.next = self.next.min(now + self.validity.attempt / 2);
    }
}
