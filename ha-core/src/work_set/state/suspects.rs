//! Items that kill their worker, and keeping their neighbours alive.
//!
//! The claims of a dead worker come back together, and so would be claimed and abandoned together
//! until all are dead letters. So after half of their `max_abandons` they are *suspects*, and are
//! filed in lists whose names say so. A process holds one suspect of a work-set at a time, beside any
//! number of other items. The next death then counts against that suspect and no other.

use std::time::Duration;

use super::State;
use super::txn::Standing;
use crate::runtime::Instant;

/// A suspect keeps the others out for so long at most. Items that are held for hours, or hang, would
/// otherwise starve them.
const TRIAL: Duration = Duration::from_secs(60);
/// The same on its last attempt.
const LAST_TRIAL: Duration = Duration::from_secs(10 * 60);

/// The claim of a suspect that keeps other suspects out of this process.
#[derive(Clone, Copy, Debug)]
pub(super) struct Trial {
    claim: u64,
    pub(super) until: Instant,
}

/// Where an item stands that was abandoned so often, now by the death of its worker.
pub(super) fn standing_after_death(abandons: u32, max_abandons: u32) -> Standing {
    if abandons >= max_abandons / 2 { Standing::Suspect } else { Standing::Last }
}

impl State {
    /// Begins a trial if the new claim is that of a suspect.
    pub(super) fn begin_trial(&mut self, claim: u64, now: Instant) {
        let Some(held) = self.held.get(&claim).filter(|held| held.record.is_suspect()) else { return };
        let is_last = held.record.abandons.saturating_add(1) >= held.policy.retry.max_abandons;
        self.trial = Some(Trial { claim, until: now + if is_last { LAST_TRIAL } else { TRIAL } });
    }

    /// Ends the trial with its claim or its time, and looks for the next suspect.
    pub(super) fn keep_trial(&mut self, now: Instant) {
        let is_over = |trial: &mut Trial| !self.held.contains_key(&trial.claim) || trial.until <= now;
        if self.trial.take_if(is_over).is_some() {
            self.hunt.forget();
        }
    }
}
