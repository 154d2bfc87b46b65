//! Readings of the store's clock.

use std::time::Duration;

use bytes::Bytes;

use crate::error::{Error, ErrorKind};

/// What a clock of the store showed during one call of [`Session::clock`](super::Session::clock).
///
/// The clock may count from any start. Only the difference between two readings of the same clock
/// has a meaning.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClockReading {
    clock: Bytes,
    time: Duration,
    resolution: Duration,
}

impl ClockReading {
    /// Says that the clock with the id `clock` showed at least `time`, and at most `resolution`
    /// more. The id is stored with each rate limit, so keep it short.
    #[must_use]
    pub fn new(clock: impl Into<Bytes>, time: Duration, resolution: Duration) -> Self {
        Self { clock: clock.into(), time, resolution }
    }

    /// The id of the clock. Readings with different ids cannot be compared.
    #[must_use]
    pub fn clock(&self) -> &Bytes {
        &self.clock
    }

    /// The time, rounded down.
    #[must_use]
    pub fn time(&self) -> Duration {
        self.time
    }

    /// The most that the rounding has taken off.
    #[must_use]
    pub fn resolution(&self) -> Duration {
        self.resolution
    }

    /// The error of a backend without a clock.
    pub(crate) fn unsupported() -> Error {
        Error::new(ErrorKind::Unsupported, "read the store's clock")
            .because("this backend has none; check `Capabilities::has_clock` first")
    }
}
