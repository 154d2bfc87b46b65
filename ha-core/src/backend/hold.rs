//! The hold on a store whose rollback can erase its record of the ttls in use.

use std::time::Duration;

use crate::spi::{Risk, RiskKind};

/// The default ttl. A tool that an operator runs beside a fleet usually has it.
const DEFAULT_TTL: Duration = Duration::from_secs(10);

/// The shortest hold on such a store: the option `hold` of the URL, or the default ttl if that is zero.
#[must_use]
pub fn least_hold(configured: Duration) -> Duration {
    if configured.is_zero() { DEFAULT_TTL } else { configured }
}

/// The ttls of the live sessions of a namespace. Both are zero if it has none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LiveTtls {
    shortest: Duration,
    longest: Duration,
}

impl LiveTtls {
    /// The ttls from `shortest` to `longest`.
    #[must_use]
    pub fn new(shortest: Duration, longest: Duration) -> Self {
        Self { shortest, longest }
    }

    /// The risk that a process with the option `hold` and this `ttl` starts after a rollback, and grants
    /// what a forgotten session still holds. An observer judges the session with the shortest ttl.
    #[must_use]
    pub fn risk(self, hold: Duration, ttl: Option<Duration>) -> Option<Risk> {
        let hold = least_hold(hold).max(ttl.unwrap_or(self.shortest));
        let needed = self.longest.as_millis().div_ceil(1_000);
        (hold < self.longest).then(|| {
            let message = format!(
                "a session has a ttl of {:?}, but after a loss of data in the store, grants would wait for \
                 only {hold:?} and could have two holders; add hold={needed}s to the url of each process",
                self.longest
            );
            Risk::new(RiskKind::ShortHold, message)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::LiveTtls;

    fn risk(live: [u64; 2], hold: u64, ttl: Option<u64>) -> Option<String> {
        let [shortest, longest] = live.map(Duration::from_secs);
        let risk =
            LiveTtls { shortest, longest }.risk(Duration::from_secs(hold), ttl.map(Duration::from_secs));
        risk.map(|risk| risk.message)
    }

    #[test]
    fn one_ttl_needs_no_option_even_beside_a_tool_with_the_default() {
        assert_eq!(risk([60, 60], 0, Some(60)), None);
        assert_eq!(risk([60, 60], 0, None), None);
        assert_eq!(risk([2, 10], 0, Some(2)), None);
    }

    #[test]
    fn a_hold_below_a_live_ttl_is_told_the_value() {
        assert!(risk([10, 60], 0, Some(10)).unwrap().contains("hold=60s"));
        assert!(risk([10, 60], 30, None).unwrap().contains("hold=60s"));
        assert!(risk([2, 10], 3, Some(2)).unwrap().contains("hold=10s"));
        assert_eq!(risk([10, 60], 60, Some(10)), None);
    }
}
