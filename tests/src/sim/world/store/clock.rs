//! The clock of the simulated store. It misbehaves in every way that the contract allows: it gets
//! replaced, it is coarse, and it jumps backwards.

use std::time::Duration;

use ha_core::spi::{ClockReading, SessionId};

/// Another clock takes over after this many microseconds.
const ERA: u128 = 9_000_000;
/// The clock jumps back by this much after two thirds of an era.
const STEP_BACK: u128 = 1_500_000;
const HOUR: u128 = 3_600_000_000;

/// Turns a reading of the true time into one of the store's clock.
pub(super) fn distort(exact: &ClockReading) -> ClockReading {
    let now = exact.time().as_micros();
    let era = now / ERA;
    let offset = HOUR * (1 + era % 3);
    let step = if now % ERA > ERA * 2 / 3 { STEP_BACK } else { 0 };
    let resolution = if era % 4 == 3 { 250_000 } else { 1 };
    let time = (now + offset - step) / resolution * resolution;
    let [time, resolution] =
        [time, resolution].map(|micros| Duration::from_micros(u64::try_from(micros).unwrap_or(u64::MAX)));
    ClockReading::new(era.to_string(), time, resolution)
}

/// Whether the session gets no clock readings, and so writes a ledger as an earlier release does.
pub(super) fn is_without(session: &SessionId) -> bool {
    session.as_str().bytes().last().is_some_and(|digit| digit.is_multiple_of(5))
}
