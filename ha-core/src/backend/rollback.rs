//! What a process knows of the history of its store.

use std::time::Duration;

use crate::error::{Error, ErrorKind};
use crate::log;
use crate::runtime::Instant;
use crate::spi::{Lineage, Txn};

/// How far ahead a hold is reported while it waits for a revision, and not for an instant.
const ASK_AGAIN: Duration = Duration::from_secs(1);

/// What a process knows of the history of its store. All sessions of a backend share one, in a
/// mutex.
///
/// A store that was restored from a backup looks like any other, but it has lost grants and would
/// give out their tokens again. A backend remembers what it has [seen](Self::saw), and compares
/// each answer with what was known when its request was *sent*. An older answer proves a rollback.
///
/// After a [rollback](Self::roll_back) nothing is granted until both of these hold:
///
/// * The longest ttl has passed, so every holder of a lost grant has given up.
/// * The store has passed the highest revision that was seen, so tokens grow again.
///
/// A store that detects rollbacks by itself reports its generation and hold. The backend then only
/// [follows](Self::follow) it.
#[derive(Clone, Copy, Debug, Default)]
pub struct RollbackState {
    generation: u64,
    revision: u64,
    longest_ttl: Duration,
    hold_until: Option<Instant>,
    /// The revision that the store has to pass before it grants again; 0 without a rollback.
    barrier: u64,
}

impl RollbackState {
    /// Notes that a holder may consider its grant valid for `ttl`.
    pub fn expect_ttl(&mut self, ttl: Duration) {
        self.longest_ttl = self.longest_ttl.max(ttl);
    }

    /// The longest ttl that was noted.
    #[must_use]
    pub fn longest_ttl(&self) -> Duration {
        self.longest_ttl
    }

    /// The generation of the history.
    #[must_use]
    pub fn generation(&self) -> u64 {
        self.generation
    }

    /// The highest revision seen. A request that is sent now is not answered from before it.
    #[must_use]
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// Notes an answer of the current generation.
    pub fn saw(&mut self, revision: u64) {
        self.revision = self.revision.max(revision);
    }

    /// The store has gone back, and is at `revision` now. Begins a new generation, and holds grants
    /// back.
    pub fn roll_back(&mut self, revision: u64, now: Instant) {
        log::error!(
            known = self.revision,
            revision,
            "the store went back: was it restored from a backup, or rebuilt? all grants are given up, \
             and new ones are held back; raise the base of the tokens and restart the nodes, or restore \
             with a higher revision"
        );
        self.barrier = self.barrier.max(self.revision);
        self.revision = revision;
        self.generation += 1;
        self.hold_until = self.hold_until.max(Some(now + self.longest_ttl));
    }

    /// Learns from a store that says which `generation` it is in, and for how long it still holds
    /// grants back. Returns the lineage of that answer; `None` if its generation is over.
    pub fn follow(
        &mut self,
        generation: u64,
        revision: u64,
        hold: Duration,
        now: Instant,
    ) -> Option<Lineage> {
        if generation < self.generation {
            return None;
        }
        let known = if generation == self.generation { self.hold_until } else { None };
        let reported = (!hold.is_zero()).then(|| now + hold);
        // A slow answer makes the same instant seem later.
        self.hold_until = reported.map(|until| known.map_or(until, |known| known.min(until)));
        self.generation = generation;
        self.saw(revision);
        Some(self.lineage(now))
    }

    /// The lineage of an answer that is given `now`.
    #[must_use]
    pub fn lineage(&self, now: Instant) -> Lineage {
        let is_behind = self.barrier > 0 && self.revision <= self.barrier;
        let hold = self.hold_until.filter(|until| *until > now).max(is_behind.then(|| now + ASK_AGAIN));
        let lineage = Lineage::new(self.generation);
        hold.map_or(lineage, |until| lineage.held_until(until))
    }

    /// Refuses a transaction that grants something while grants are held back.
    ///
    /// # Errors
    /// `Recovering`, with the instant at which to try again.
    pub fn admit_grants(&self, txn: &Txn, now: Instant) -> Result<(), Error> {
        match self.lineage(now).hold_until() {
            Some(until) if txn.is_granting() => Err(Error::new(ErrorKind::Recovering, "commit")
                .because(
                    "the store went back to an older state and new grants are held back; \
                     raise the base of the tokens and restart, or try again later",
                )
                .with_until(until)),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::RollbackState;
    use crate::ErrorKind;
    use crate::runtime::Instant;
    use crate::spi::Txn;

    fn at(seconds: u64) -> Instant {
        Instant::from_start(Duration::from_secs(seconds))
    }

    fn rolled_back() -> RollbackState {
        let mut state = RollbackState::default();
        state.expect_ttl(Duration::from_secs(10));
        state.saw(100);
        state.roll_back(40, at(0));
        state
    }

    #[test]
    fn a_rollback_holds_grants_back_for_a_ttl_and_until_the_revision_is_passed() {
        let mut state = rolled_back();
        assert_eq!((state.generation(), state.revision()), (1, 40));
        state.saw(100);
        assert_eq!(state.lineage(at(20)).hold_until(), Some(at(21)), "the next token has to be larger");
        state.saw(101);
        assert_eq!(state.lineage(at(9)).hold_until(), Some(at(10)));
        assert_eq!(state.lineage(at(10)).hold_until(), None);
    }

    #[test]
    fn a_hold_refuses_only_what_grants() {
        let state = rolled_back();
        state.admit_grants(&Txn::new(), at(1)).unwrap();
        let error = state.admit_grants(&Txn::new().granting(), at(1)).unwrap_err();
        assert_eq!((error.kind(), error.until()), (ErrorKind::Recovering, Some(at(10))));
    }

    #[test]
    fn an_older_generation_is_void_and_a_newer_one_brings_its_hold() {
        let (mut state, seconds) = (RollbackState::default(), Duration::from_secs);
        assert_eq!(state.follow(10, 10, seconds(6), at(1)).unwrap().hold_until(), Some(at(7)));
        assert_eq!(state.follow(5, 30, seconds(0), at(2)), None);
        let late = state.follow(10, 9, seconds(5), at(3)).unwrap();
        assert_eq!((late.hold_until(), state.revision()), (Some(at(7)), 10));
    }
}
