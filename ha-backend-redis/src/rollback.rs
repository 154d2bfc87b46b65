//! What this process knows of the history of a namespace.
//!
//! Redis detects rollbacks on the server. Each request carries the generation and revision that
//! this process has seen. A server that knows less has forgotten something: it begins a new
//! generation, and grants nothing for a while. This process only follows what the server reports.

use std::sync::Mutex;
use std::time::Duration;

use ha_core::backend::{RollbackState, lock};
use ha_core::runtime::Instant;
use ha_core::spi::Lineage;

use crate::scripts::answer::Answer;
use crate::scripts::{Known, micros};

/// The history of one namespace, shared by all sessions of a backend.
#[derive(Debug, Default)]
pub(crate) struct History(Mutex<RollbackState>);

impl History {
    /// Notes that a grant can last for `ttl`.
    pub(crate) fn expect_ttl(&self, ttl: Duration) {
        lock(&self.0).expect_ttl(ttl);
    }

    /// What a request that is sent now tells the server.
    pub(crate) fn known(&self) -> Known {
        let state = *lock(&self.0);
        let generation = state.generation();
        let revision = state.revision();
        let hold = micros(state.longest_ttl());
        Known { generation, revision, hold, ..Known::default() }
    }

    /// Learns from an answer that arrives `now`, and returns its lineage. `None` means that its
    /// generation is over: the server was cut off, or the answer is late.
    pub(crate) fn learn(&self, answer: &Answer, sent: Instant, now: Instant) -> Option<Lineage> {
        let mut state = lock(&self.0);
        state.saw_clock(answer.generation, answer.hold, Duration::from_micros(answer.now), sent, now);
        state.follow(answer.generation, answer.revision, answer.hold, now)
    }

    /// Notes the longest ttl in the answer to an opening or a renewal.
    pub(crate) fn saw_ttl(&self, ttl: Duration, now: Instant) {
        lock(&self.0).saw_ttl(ttl, now);
    }

    /// Whether a change at `revision` may follow from a step of the server's clock. A revision is at
    /// least the time of its change.
    pub(crate) fn may_follow_step(&self, revision: u64, now: Instant) -> bool {
        let state = *lock(&self.0);
        state.step_to(Duration::from_micros(revision), now).is_some()
            || state.lineage(now).hold_until().is_some()
    }

    pub(crate) fn stepped_until(&self) -> Option<Instant> {
        lock(&self.0).stepped_until()
    }

    /// The lineage of an answer that is given `now`.
    pub(crate) fn lineage(&self, now: Instant) -> Lineage {
        lock(&self.0).lineage(now)
    }
}
