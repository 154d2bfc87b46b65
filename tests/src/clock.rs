//! The one place of the suite that reads a clock of its own.

use std::time::{Duration, Instant};

/// Measures real time. The suite reads no other clock of its own.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Stopwatch(Instant);

impl Stopwatch {
    #[expect(clippy::disallowed_methods, reason = "the suite judges backends by a clock that is not theirs")]
    pub(crate) fn start() -> Self {
        Self(Instant::now())
    }

    pub(crate) fn elapsed(self) -> Duration {
        self.0.elapsed()
    }
}
