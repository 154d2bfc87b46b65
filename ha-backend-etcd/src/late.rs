//! Which watches may be late, and when to look at their entries meanwhile. Pure.

use std::collections::BTreeSet;
use std::time::Duration;

use ha_core::runtime::Instant;

/// After how long the entry of a watch that may be served late is looked at first. The next looks are as far apart as the watch is old.
const FIRST_POLL: Duration = Duration::from_millis(2);
/// For how long events can be late: the server goes through such watches ten times a second.
const LATE_MAX: Duration = Duration::from_millis(120);

/// A new watch that the server may take for one that starts in the past, because the store was written to while it was made. Such a one is served by a slow loop, until that has come to it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Unsynced {
    pub(crate) since: Instant,
    /// A store that is still at this revision was not written to.
    pub(crate) revision: u64,
}

/// When to look at the entries of such watches, by their numbers.
#[derive(Debug, Default)]
pub(crate) struct PollSchedule(BTreeSet<(Instant, i64)>);

impl PollSchedule {
    /// When the next look is due.
    pub(crate) fn next(&self) -> Option<Instant> {
        self.0.first().map(|(at, _)| *at)
    }

    /// The next one whose entry is to be looked at now.
    pub(crate) fn take_due(&mut self, now: Instant) -> Option<i64> {
        let (_, id) = self.0.first().copied().filter(|(at, _)| *at <= now)?;
        self.0.pop_first();
        Some(id)
    }

    /// The entry of `id` is looked at again, unless the watch is too old to be late.
    pub(crate) fn poll_later(&mut self, id: i64, unsynced: Unsynced, now: Instant) {
        let age = now.saturating_since(unsynced.since);
        if age < LATE_MAX {
            self.0.insert((now + age.max(FIRST_POLL), id));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{LATE_MAX, PollSchedule, Unsynced};
    use ha_core::runtime::Instant;
    use std::time::Duration;

    #[test]
    fn looks_become_rare_and_end_once_the_server_has_come_to_the_watch() {
        let start = Instant::from_start(Duration::from_secs(1));
        let unsynced = Unsynced { since: start, revision: 1 };
        let (mut schedule, mut polls) = (PollSchedule::default(), Vec::new());
        schedule.poll_later(7, unsynced, start);
        while let Some(at) = schedule.next() {
            assert_eq!(schedule.take_due(at - Duration::from_nanos(1)), None);
            assert_eq!(schedule.take_due(at), Some(7));
            polls.push(at.saturating_since(start).as_millis());
            schedule.poll_later(7, unsynced, at);
        }
        assert_eq!(polls, [2, 4, 8, 16, 32, 64, 128]);
        assert!(polls[6] >= LATE_MAX.as_millis());
    }
}
