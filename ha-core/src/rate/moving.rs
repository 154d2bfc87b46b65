//! Carries the times of a rate's uses from the clock of one store to that of another, for a move.
//!
//! On the way, they count from a reading of the source's clock. The target's clock is read later, so
//! a use never seems older than it is. Without both clocks, a use keeps the age in its ledger.

use bytes::Bytes;

use super::clock::whole_micros;
use super::ledger::{belong_together, times_key};
use super::times::Times;
use crate::names::Key;
use crate::spi::{ClockReading, Entry};

/// The id of the clock on the way, which no store has.
const IN_TRANSIT: Bytes = Bytes::from_static(b"in transit");

/// Whether `key` has the times of a ledger, and not the ledger itself.
pub(crate) fn is_of_times(key: &Key) -> bool {
    times_key(key) == *key
}

/// Converts `entry`, which is one of the `records` of a rate. The source's clock shows `now`.
pub(crate) fn convert(entry: &Entry, records: &[Entry], now: Option<&ClockReading>) -> Bytes {
    if !is_of_times(entry.key()) {
        return entry.value().clone();
    }
    let is_ledger = |other: &Entry| other != entry && belong_together(other.stamp(), entry.stamp());
    let times = if records.iter().any(is_ledger) { Times::decode(entry.value()) } else { None };
    match times.zip(now).filter(|(times, now)| times.clock == now.clock()) {
        Some((times, now)) => shifted(times, IN_TRANSIT, -whole_micros(now.time())),
        None => shifted(Times::default(), IN_TRANSIT, 0),
    }
}

/// Dates converted times by the target's clock, which shows `now`.
pub(crate) fn times_on_target(value: Bytes, now: Option<&ClockReading>) -> Bytes {
    let Some((times, now)) = Times::decode(&value).zip(now) else { return value };
    shifted(times, now.clock().clone(), whole_micros(now.time() + now.resolution()).saturating_add(1))
}

fn shifted(mut times: Times, clock: Bytes, by: i64) -> Bytes {
    times.begun.values_mut().for_each(|time| *time = time.saturating_add(by));
    Times { clock, ..times }.encode().into()
}
