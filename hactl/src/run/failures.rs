//! Decides when a command has failed so often that other nodes should go first.

use std::cell::Cell;
use std::time::Duration;

use crate::clock::{self, Backoff, Instant};

/// The consecutive failures of the command of one task or partition.
#[derive(Debug, Default)]
pub(super) struct Failures {
    count: Cell<u32>,
    held_back_until: Cell<Option<Instant>>,
}

impl Failures {
    /// Resets the count if the command has served for a minute.
    pub(super) fn served(&self, span: Duration) {
        if span >= Backoff::LONGEST {
            self.count.set(0);
        }
    }

    /// Counts a failure. From `limit` on, each failure holds the node back and returns true.
    pub(super) fn add(&self, limit: u32, hold_back: Duration) -> bool {
        self.count.set(self.count.get().saturating_add(1));
        let gives_way = limit > 0 && self.count.get() >= limit;
        if gives_way {
            self.held_back_until.set(Some(clock::now() + hold_back));
        }
        gives_way
    }

    /// `None` unless the node is held back now.
    pub(super) fn held_back_until(&self) -> Option<Instant> {
        self.held_back_until.get().filter(|until| clock::now() < *until)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: Duration = Duration::from_secs(3_600);

    #[test]
    fn only_failures_in_a_row_hold_a_node_back() {
        let failures = Failures::default();
        let fail_after = |seconds| {
            failures.served(Duration::from_secs(seconds));
            failures.add(3, HOUR)
        };
        assert_eq!([0, 59, 60, 0].map(fail_after), [false; 4]);
        assert!(failures.held_back_until().is_none());
        assert_eq!([0, 0].map(fail_after), [true; 2]);
        assert!(failures.held_back_until().is_some());
    }

    #[test]
    fn a_limit_of_zero_holds_no_node_back() {
        let failures = Failures::default();
        assert!((0..9).all(|_| !failures.add(0, HOUR)));
    }
}
