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

/// Exponential backoff from one second to one minute.
#[derive(Debug, Default)]
pub(crate) struct Backoff {
    failures: u32,
}

impl Backoff {
    pub(crate) const LONGEST: Duration = Duration::from_secs(60);

    pub(crate) fn next(&mut self) -> Duration {
        let pause = Duration::from_secs(1 << self.failures.min(6)).min(Self::LONGEST);
        self.failures = self.failures.saturating_add(1);
        pause
    }

    pub(crate) fn reset(&mut self) {
        self.failures = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_up_to_a_minute() {
        let mut backoff = Backoff::default();
        let seconds: Vec<u64> = (0..8).map(|_| backoff.next().as_secs()).collect();
        assert_eq!(seconds, [1, 2, 4, 8, 16, 32, 60, 60]);
        backoff.reset();
        assert_eq!(backoff.next().as_secs(), 1);
    }
}
