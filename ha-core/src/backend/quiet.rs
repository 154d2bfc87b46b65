//! Lets a firewall's limit on the rate of connections recover.

use std::time::Duration;

use crate::runtime::Instant;

/// Shorter outages are never prolonged.
const PATIENCE: Duration = Duration::from_secs(60);
const EVERY: Duration = Duration::from_secs(5 * 60);
/// `ufw limit` counts the connections of 30 s, and the last attempt may go on for 10 s.
const QUIET: Duration = Duration::from_secs(45);

/// Returns how long a process should make no connection, if all have failed since `failing_since`.
///
/// Some limits also count the connections that they refuse, so steady retries keep them in force for
/// ever. A refusal looks like a server that is down. So after a minute of failures, a process is quiet
/// for 45 s in every five minutes.
///
/// The quiet times follow the time since boot. They are therefore the same for all processes of a host,
/// which share its limit, and differ between hosts, so that some node usually notices the end of an outage.
#[must_use]
pub fn quiet_time(now: Instant, failing_since: Instant) -> Duration {
    if now < failing_since + PATIENCE {
        return Duration::ZERO;
    }
    QUIET.saturating_sub(Duration::from_secs(now.since_start().as_secs() % EVERY.as_secs()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processes_that_have_failed_for_a_minute_are_quiet_until_the_same_instant() {
        let at = |seconds| Instant::from_start(Duration::from_secs(seconds));
        for (now, failing_since, expected) in
            [(600, 0, 45), (610, 550, 35), (610, 551, 0), (645, 0, 0), (899, 0, 0)]
        {
            assert_eq!(quiet_time(at(now), at(failing_since)).as_secs(), expected, "at {now}");
        }
    }
}
