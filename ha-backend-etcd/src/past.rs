//! Whether what a watch tells is long past.
//!
//! A member that was frozen goes on where it was, and tells its watches of one old event after the other. Everybody else has gone on meanwhile: that the one ahead has released a lock
//! may be seconds old, and the session of whoever waited for it over since. So what a watch tells is compared with what the session knew a while ago by other ways.

use std::sync::Mutex;
use std::time::Duration;

use ha_core::backend::lock;
use ha_core::runtime::Instant;

/// How far a member may be behind.
const LATE: Duration = Duration::from_millis(500);

/// Revisions that the store had reached, and when that was known.
#[derive(Debug, Default)]
pub(crate) struct StaleFilter(Mutex<Seen>);

#[derive(Debug, Default)]
struct Seen {
    /// Known for long enough.
    settled: u64,
    /// The first one that was learnt since, and the latest.
    next: Option<(u64, Instant)>,
    latest: Option<(u64, Instant)>,
}

impl StaleFilter {
    /// The store has reached this revision by now.
    pub(crate) fn note(&self, revision: u64, now: Instant) {
        let mut seen = lock(&self.0);
        seen.settle(now);
        if seen.next.is_none() {
            seen.next = Some((revision, now));
        } else {
            let latest = seen.latest.map_or(0, |(latest, _)| latest);
            seen.latest = Some((latest.max(revision), now));
        }
    }

    /// Whether the store had left this revision behind a while ago.
    pub(crate) fn is_stale(&self, revision: u64, now: Instant) -> bool {
        let mut seen = lock(&self.0);
        seen.settle(now);
        revision < seen.settled
    }
}

impl Seen {
    fn settle(&mut self, now: Instant) {
        while let Some((revision, _)) = self.next.take_if(|(_, since)| *since + LATE <= now) {
            self.settled = self.settled.max(revision);
            self.next = self.latest.take();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::StaleFilter;
    use ha_core::runtime::Instant;
    use std::time::Duration;

    #[test]
    fn what_was_known_a_while_ago_makes_older_news_the_past() {
        let filter = StaleFilter::default();
        let at = |millis| Instant::from_start(Duration::from_millis(millis));
        assert!(!filter.is_stale(1, at(0)), "nothing is known");
        filter.note(10, at(0));
        filter.note(20, at(400));
        assert!(!filter.is_stale(9, at(499)), "it may just have been on its way");
        assert!(filter.is_stale(9, at(500)) && !filter.is_stale(10, at(500)));
        assert!(filter.is_stale(19, at(900)) && !filter.is_stale(20, at(5_000)));
        filter.note(30, at(5_000));
        assert!(filter.is_stale(29, at(5_500)) && !filter.is_stale(30, at(9_000)));
    }
}
