//! Computes which ticks are due. It counts from the start of the run, so all nodes number the ticks
//! alike.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::clock::Moment;

/// One tick of a timer. The first has number 1 and is due one interval after the start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Tick {
    pub(super) timer: String,
    pub(super) number: u64,
    pub(super) due: Moment,
}

/// The number of the last tick that is due at `now`, zero before the first.
pub(super) fn number_at(interval: Duration, now: Moment) -> u64 {
    u64::try_from(now.since_start().as_micros() / interval.as_micros().max(1)).unwrap_or(u64::MAX)
}

/// When the tick `number` is due.
pub(super) fn due_at(interval: Duration, number: u64) -> Moment {
    let micros = u64::try_from(interval.as_micros()).unwrap_or(u64::MAX);
    Moment::from_start(Duration::from_micros(micros.saturating_mul(number)))
}
