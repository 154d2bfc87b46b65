//! The options of a handle: retries with their back-off, and retention.

use std::time::Duration;

use super::record::Record;

/// How often an item is tried, and how long it waits in between.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Retry {
    /// An item becomes a dead letter after this many failures. At least 1.
    pub max_failures: u32,
    /// An item becomes a dead letter after this many abandoned claims, because it may be what kills
    /// its workers. A claim is abandoned if its worker dies, or if it was taken manually and misses
    /// its deadline. At least 1.
    ///
    /// After half as many, each process runs the items of dead workers
    /// one at a time ([`docs/guides/work-sets/dead-letters.md`](crate::manual)). So only the item that
    /// kills workers becomes a dead letter.
    pub max_abandons: u32,
    /// How long an item waits after its first failure. The wait doubles with each failure. It
    /// varies by a quarter from item to item, so items that fail together do not come back
    /// together.
    pub backoff: Duration,
    /// The longest back-off, give or take a quarter.
    pub backoff_max: Duration,
    /// Whether only consecutive failures count. An attempt that postpones its item then resets the
    /// failures, and with them the back-off. It does not reset the abandoned claims.
    ///
    /// Use it for an item that is polled for long, whose scattered errors would add up. Its history
    /// has only the latest postponement, which makes each write smaller.
    pub consecutive_failures: bool,
}

impl Default for Retry {
    /// 18 failures or 5 abandoned claims, and a back-off from 1 second to 10 minutes. So an item
    /// survives an outage of an hour, and a hopeless one is a dead letter within two hours.
    fn default() -> Self {
        Self {
            max_failures: 18,
            max_abandons: 5,
            backoff: Duration::from_secs(1),
            backoff_max: Duration::from_secs(600),
            consecutive_failures: false,
        }
    }
}

impl Retry {
    /// Sets [`max_failures`](Self::max_failures).
    #[must_use]
    pub fn max_failures(mut self, most: u32) -> Self {
        self.max_failures = most;
        self
    }

    /// Sets [`max_abandons`](Self::max_abandons).
    #[must_use]
    pub fn max_abandons(mut self, most: u32) -> Self {
        self.max_abandons = most;
        self
    }

    /// Sets the [`backoff`](Self::backoff) after the first failure.
    #[must_use]
    pub fn backoff(mut self, first: Duration) -> Self {
        self.backoff = first;
        self
    }

    /// Sets [`backoff_max`](Self::backoff_max).
    #[must_use]
    pub fn backoff_max(mut self, longest: Duration) -> Self {
        self.backoff_max = longest;
        self
    }

    /// Sets [`consecutive_failures`](Self::consecutive_failures).
    #[must_use]
    pub fn consecutive_failures(mut self, only: bool) -> Self {
        self.consecutive_failures = only;
        self
    }

    /// The back-off of the item `id` after `failures` failures. `Verdict::apply` in
    /// `state/finish/settle.rs` turns it into the time at which the item is due again.
    pub(super) fn wait(&self, id: &str, failures: u32) -> Duration {
        let doubled = 2_u32.checked_pow(failures.saturating_sub(1)).unwrap_or(u32::MAX);
        let wait = self.backoff.saturating_mul(doubled).min(self.backoff_max);
        // The jitter is the same in each process, and differs by item and attempt.
        let spread = u32::try_from(hash(id.as_bytes(), u64::from(failures)) % 512).unwrap_or(0);
        wait.saturating_sub(wait / 4).saturating_add((wait / 1_024).saturating_mul(spread))
    }
}

/// How long a done item is remembered. Until then, adding its id again has no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Retention {
    /// The time after the completion.
    pub time: Duration,
    /// The approximate number of items, counted from the latest. The limit that is reached first
    /// applies.
    pub count: u64,
}

impl Default for Retention {
    /// A day and a million items.
    fn default() -> Self {
        Self { time: Duration::from_secs(24 * 60 * 60), count: 1_000_000 }
    }
}

impl Retention {
    /// Sets [`time`](Self::time).
    #[must_use]
    pub fn time(mut self, time: Duration) -> Self {
        self.time = time;
        self
    }

    /// Sets [`count`](Self::count).
    #[must_use]
    pub fn count(mut self, count: u64) -> Self {
        self.count = count;
        self
    }

    /// The end of the retention of an item that was done at `at`. Both are in milliseconds since
    /// 1970.
    pub(super) fn end(self, at: u64) -> u64 {
        at.saturating_add(u64::try_from(self.time.as_millis()).unwrap_or(u64::MAX)).min(Record::DUE_MAX)
    }

    /// The retention that keeps every item that one of the two keeps.
    pub(super) fn or_longer(self, other: Self) -> Self {
        Self { time: self.time.max(other.time), count: self.count.max(other.count) }
    }
}

/// The options of a handle.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Policy {
    pub(super) retry: Retry,
    pub(super) retention: Retention,
    /// How long a claim may last, unless it is extended.
    pub(super) deadline: Option<Duration>,
    /// Whether a runner makes the claims. They then stay valid in the first phase of a shutdown, and
    /// a missed deadline is a failure.
    pub(super) has_runner: bool,
    /// How many items a runner or a stream claims beyond its free handlers.
    pub(super) prefetch: usize,
    /// How many postponed items a runner or a stream keeps.
    pub(super) keep: u32,
}

impl Policy {
    /// How many items a claim may take beyond those that its caller has asked for.
    pub(super) fn prefetch(&self) -> usize {
        // With `max_abandons(1)` no item may begin again after a death, so each has to count.
        if self.retry.max_abandons > 1 { self.prefetch } else { 0 }
    }
}

/// A variant of FNV-1a. It is the same in every process and every release.
pub(super) fn hash(bytes: &[u8], seed: u64) -> u64 {
    let start = 0xcbf2_9ce4_8422_2325 ^ seed;
    let mixed =
        bytes.iter().fold(start, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3));
    mixed ^ mixed >> 29
}

#[cfg(test)]
mod tests {
    use super::{Retention, Retry};
    use std::time::Duration;

    #[test]
    fn each_option_is_set_by_its_own_name_and_leaves_the_others() {
        let (short, long) = (Duration::from_millis(1), Duration::from_millis(2));
        let retry = Retry::default().max_failures(3).max_abandons(4).backoff(short).backoff_max(long);
        assert_eq!(
            retry,
            Retry {
                max_failures: 3,
                max_abandons: 4,
                backoff: short,
                backoff_max: long,
                consecutive_failures: false
            }
        );
        assert_eq!(Retention::default().time(long).count(7), Retention { time: long, count: 7 });
    }

    #[test]
    fn an_outage_of_an_hour_is_survived_and_a_hopeless_item_is_out_of_the_way_within_two() {
        let retry = Retry::default();
        for id in 0..50 {
            let tried = (1..retry.max_failures).map(|failures| retry.wait(&format!("item-{id}"), failures));
            let tried: Duration = tried.sum();
            assert!(tried > Duration::from_secs(3_600) && tried < Duration::from_secs(7_200), "{tried:?}");
        }
    }

    #[test]
    fn the_longest_wait_is_no_overflow() {
        let retry = Retry { backoff: Duration::MAX, backoff_max: Duration::MAX, ..Retry::default() };
        for id in 0..50 {
            assert!(retry.wait(&format!("item-{id}"), 1) >= Duration::MAX / 4 * 3);
        }
    }

    #[test]
    fn the_wait_doubles_up_to_its_limit_and_differs_among_items() {
        let retry = Retry {
            backoff: Duration::from_secs(8),
            backoff_max: Duration::from_secs(60),
            ..Retry::default()
        };
        for (failures, whole) in [(1, 8), (2, 16), (3, 32), (4, 60), (40, 60), (u32::MAX, 60)] {
            let (low, high) = (Duration::from_secs(whole) * 3 / 4, Duration::from_secs(whole) * 5 / 4);
            let waits: Vec<_> = (0..50).map(|id| retry.wait(&format!("item-{id}"), failures)).collect();
            assert!(waits.iter().all(|wait| (low..=high).contains(wait)), "{failures}: {waits:?}");
            assert!(waits.iter().any(|wait| *wait < low + (high - low) / 4));
            assert!(waits.iter().any(|wait| *wait > high - (high - low) / 4));
        }
    }
}
