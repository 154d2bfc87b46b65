//! Measures the attempts of a runner.

use metrics::{Counter, Histogram, IntoF64, Label, counter, histogram};

use crate::contain::contain;
use crate::log;
use crate::session::Grant;

/// How an attempt can end.
const OUTCOMES: [&str; 7] = ["completed", "failed", "buried", "postponed", "cancelled", "overdue", "lost"];

/// The meters of one runner. They are registered once, so an attempt allocates nothing for them.
#[derive(Debug)]
pub(crate) struct AttemptMeters {
    outcomes: [Counter; OUTCOMES.len()],
    seconds: Histogram,
}

impl AttemptMeters {
    pub(super) fn new(labels: Vec<Label>) -> Self {
        let with = |outcome| [&labels[..], &[Label::from_static_parts("outcome", outcome)]].concat();
        let register = |outcome| contain(|| counter!("ha_attempts_total", with(outcome)));
        let outcomes = OUTCOMES.map(|outcome| register(outcome).unwrap_or_else(|_| Counter::noop()));
        let seconds = contain(|| histogram!("ha_attempt_seconds", labels));
        Self { outcomes, seconds: seconds.unwrap_or_else(|_| Histogram::noop()) }
    }

    pub(crate) fn ended(&self, outcome: &str, claim: &Grant) {
        let position = OUTCOMES.iter().position(|known| *known == outcome);
        debug_assert!(position.is_some(), "each outcome has a counter, but {outcome} has none");
        log::emit(|| {
            position.into_iter().for_each(|position| self.outcomes[position].increment(1));
            self.seconds.record(HeldFor(claim));
        });
    }
}

/// Reads the clock only if a recorder asks for the value.
struct HeldFor<'a>(&'a Grant);

impl IntoF64 for HeldFor<'_> {
    fn into_f64(self) -> f64 {
        self.0.held_for().as_secs_f64()
    }
}
