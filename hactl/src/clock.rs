//! The clock used for all deadlines.

use std::time::Duration;

pub(crate) use ha::runtime::Instant;
use rustix::time::{ClockId, clock_gettime};

/// The time since boot, including suspend. All processes and grants share this clock.
pub(crate) fn now() -> Instant {
    Instant::from_start(clock_gettime(ClockId::Boottime).try_into().unwrap_or_default())
}

pub(crate) fn never() -> Instant {
    Instant::from_start(Duration::MAX)
}

pub(crate) async fn sleep_until(instant: Instant) {
    while now() < instant {
        tokio::time::sleep(instant.saturating_since(now()).min(Duration::from_secs(3_600))).await;
    }
}
