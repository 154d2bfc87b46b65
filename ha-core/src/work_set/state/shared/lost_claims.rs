//! Waits out the claims that a rollback may have lost, in a work-set with an outage tolerance.
//!
//! The hold of the namespace ends when all lost sessions have. A claim with a tolerance lasts
//! longer, and the store shows its item as ready. So the workers of this work-set claim nothing for
//! the tolerance after the hold.
//!
//! A process that starts later sees only the generation of the store. So the settings name the
//! latest generation that needs no wait, and a worker that has waited writes its own there. A
//! process that has outlived the rollback waits in any case, because some stores count generations
//! in each process.

use std::time::Duration;

use super::control::Control;
use crate::defects::{Bug, planted};
use crate::log;
use crate::names::{Key, Name};
use crate::session::bridge;
use crate::spi::{Stamp, Txn};
use crate::time::Instant;
use crate::visible::Visible;
use crate::work_set::fields::Fields;

#[derive(Debug, Default)]
pub(crate) struct LostClaims {
    /// The generation of the store, as the watch on the settings shows it.
    generation: u64,
    /// When the hold after the latest rollback has ended, or a later instant.
    since: Option<Instant>,
    /// The tolerance that this process knew before that rollback.
    earlier: Option<Duration>,
    /// The tolerance that it has seen last after it.
    seen: Option<Option<Duration>>,
    until: Option<Instant>,
    /// The state of the settings that this process has last tried to change.
    tried: Option<Stamp>,
}

impl LostClaims {
    pub(crate) fn on_rollback(&mut self, control: &Control, now: Instant) {
        let unexpired = if self.until.is_some() { self.earlier } else { None };
        self.earlier = control.settings().outage_tolerance.max(unexpired);
        self.since = Some(now);
        self.seen = None;
        self.tried = None;
    }

    pub(crate) fn note_generation(&mut self, generation: u64) {
        self.generation = generation;
    }

    /// Until when this process claims nothing, as of the last [`tick`](Self::tick).
    pub(crate) fn until(&self) -> Option<Instant> {
        self.until
    }

    pub(crate) fn tick(&mut self, control: &Control, hold: Option<Instant>, work_set: &Name, now: Instant) {
        let Some(since) = &mut self.since else { return };
        *since = hold.map_or(*since, |until| until.max(*since));
        let tolerance = control.settings().outage_tolerance;
        // An operator who lowers the setting shortens the wait. A service that restores a lost
        // setting does not.
        if control.is_known() && self.seen.replace(tolerance).is_some_and(|seen| tolerance < seen) {
            self.earlier = None;
        }
        let stored = if control.generation() < self.generation { tolerance } else { None };
        let wait = if planted(Bug::LostClaimNotAwaited) { None } else { self.earlier.max(stored) };
        let until = wait.map(|wait| *since + bridge::wait_for(wait)).filter(|until| now < *until);
        if let Some(until) = until
            && self.until.is_none()
        {
            log::warn!(
                work_set = %Visible(work_set), wait = ?until.saturating_since(now),
                "the store may have lost claims, so no item is claimed until the outage tolerance has passed"
            );
        }
        self.until = until;
    }

    /// Builds the write that spares later processes the wait. `key` is that of the settings.
    pub(crate) fn next_request(&mut self, control: &Control, key: &Key) -> Option<Txn> {
        let has_waited = self.since.is_some() && self.until.is_none();
        if !has_waited
            || control.settings().outage_tolerance.is_none()
            || control.generation() >= self.generation
        {
            return None;
        }
        let entry = control.get(key).filter(|entry| Some(entry.stamp()) != self.tried.as_ref())?;
        self.tried = Some(entry.stamp().clone());
        let mut fields = Fields::decode(entry).ok()?;
        fields.set(Fields::GENERATION, Some(self.generation.into()));
        Some(Txn::new().update(entry.stamp().clone(), fields.encode()))
    }
}
