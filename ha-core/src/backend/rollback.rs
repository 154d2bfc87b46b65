//! What a process knows of the history of its store.

use std::time::Duration;

use crate::error::{Error, ErrorKind};
use crate::log;
use crate::runtime::Instant;
use crate::spi::{Lineage, Txn};

/// How far ahead a hold is reported while it waits for a revision, and not for an instant.
const ASK_AGAIN: Duration = Duration::from_secs(1);

/// A gain of the store's clock up to this, plus a hundredth of the time, is no step. The margin of a
/// holder covers both.
const STEP_MIN: Duration = Duration::from_millis(50);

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
/// * The store has passed the highest revision that was seen, so tokens grow again. A higher
///   [base](super::TokenBases) can make up for that.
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
    /// The longest ttl that the store has reported last.
    reported_ttl: Duration,
    /// At this instant, the store's clock showed at most this time.
    clock: Option<(Instant, Duration)>,
    /// Until when a holder may believe in a session that a step of that clock has ended.
    stepped_until: Option<Instant>,
}

impl RollbackState {
    /// Notes that a holder may consider its grant valid for `ttl`.
    pub fn expect_ttl(&mut self, ttl: Duration) {
        self.longest_ttl = self.longest_ttl.max(ttl);
    }

    /// Notes the longest ttl that the store has recorded, which a rollback may erase there. It replaces
    /// the one that was reported before, unless grants are held back `now`.
    pub fn saw_ttl(&mut self, ttl: Duration, now: Instant) {
        let is_on_hold = self.hold_until.is_some_and(|until| until > now);
        self.reported_ttl = if is_on_hold { self.reported_ttl.max(ttl) } else { ttl };
    }

    /// The longest ttl that was noted.
    #[must_use]
    pub fn longest_ttl(&self) -> Duration {
        self.longest_ttl.max(self.reported_ttl)
    }

    /// Checks the wall clock by which the store ends sessions. It showed `time` in an answer of
    /// `generation` and `hold`, to a request that was `sent` before `now`. Call it before
    /// [`follow`](Self::follow).
    ///
    /// A step forwards ends sessions early, so it counts as a rollback. The answer is then of an older
    /// generation. The next request names a generation that the store lacks, which makes it hold grants
    /// back for all processes.
    pub fn saw_clock(
        &mut self,
        generation: u64,
        hold: Duration,
        time: Duration,
        sent: Instant,
        now: Instant,
    ) {
        if generation < self.generation {
            return;
        }
        let step = self.step_to(time, now);
        let unheard = self.clock.map_or(Duration::ZERO, |(anchor, _)| now.saturating_since(anchor));
        if step.is_some() || self.latest_time(sent).is_none_or(|latest| time < latest) {
            self.clock = Some((sent, time));
        }
        let Some(step) = step else { return };
        self.stepped_until = Some(now + step.min(self.longest_ttl()));
        // A newer generation has begun since the last answer. Its hold will do, unless the step has cut it.
        if generation == self.generation || hold + unheard + STEP_MIN < self.longest_ttl() {
            log::warn!(?step, "the store's clock has stepped forwards, so new grants are held back");
            self.generation = generation + 1;
            self.hold_until = Some(now + self.longest_ttl());
        }
    }

    /// How far the store's clock has stepped forwards if it shows `time` before `now`.
    #[must_use]
    pub fn step_to(&self, time: Duration, now: Instant) -> Option<Duration> {
        time.checked_sub(self.latest_time(now)?).filter(|gain| *gain > STEP_MIN)
    }

    /// The latest time that the store's clock can show at `instant`, without a step.
    fn latest_time(&self, instant: Instant) -> Option<Duration> {
        let (anchor, time) = self.clock?;
        let elapsed = instant.saturating_since(anchor);
        Some(time.saturating_add(elapsed + elapsed / 100))
    }

    /// Until when a grant that was committed before a step of the clock was noticed must not be used.
    #[must_use]
    pub fn stepped_until(&self) -> Option<Instant> {
        self.stepped_until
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
             and new ones are held back; unless it is empty, raise the base of the tokens and restart the \
             nodes, or restore with a higher revision"
        );
        self.barrier = self.barrier.max(self.revision);
        self.revision = revision;
        self.generation += 1;
        self.hold_until = self.hold_until.max(Some(now + self.longest_ttl()));
    }

    /// Ends the wait for the revision if tokens that are higher by `gain` exceed the lost ones.
    pub(super) fn on_tokens_raised(&mut self, gain: u64) {
        if gain > 0 && self.revision.saturating_add(gain) > self.barrier {
            self.barrier = 0;
        }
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

    /// A store in generation 7, whose clock showed 1,000 s at the instant 0.
    fn with_clock() -> RollbackState {
        let mut state = RollbackState::default();
        state.expect_ttl(Duration::from_secs(10));
        state.saw_clock(7, Duration::ZERO, Duration::from_secs(1_000), at(0), at(0));
        state.follow(7, 7, Duration::ZERO, at(0));
        state
    }

    #[test]
    fn a_step_of_the_clock_voids_its_answer_and_asks_for_a_generation() {
        let mut state = with_clock();
        state.saw_clock(7, Duration::ZERO, Duration::from_secs(1_004), at(1), at(1));
        assert_eq!(state.follow(7, 8, Duration::ZERO, at(1)), None);
        assert_eq!((state.generation(), state.lineage(at(1)).hold_until()), (8, Some(at(11))));
        assert!(state.stepped_until() > Some(at(3)));
    }

    #[test]
    fn a_slow_request_a_month_of_drift_and_a_step_back_are_no_step() {
        let mut state = with_clock();
        state.saw_clock(7, Duration::ZERO, Duration::from_secs(1_020), at(1), at(20));
        state.saw_clock(7, Duration::ZERO, Duration::from_secs(2_602_000), at(2_600_000), at(2_600_000));
        state.saw_clock(7, Duration::ZERO, Duration::from_secs(5), at(2_600_001), at(2_600_001));
        assert_eq!((state.generation(), state.stepped_until()), (7, None));
    }

    #[test]
    fn small_gains_add_up_to_a_step() {
        let mut state = with_clock();
        for second in 1..4 {
            state.saw_clock(
                7,
                Duration::ZERO,
                Duration::from_millis(1_000_000 + second * 1_040),
                at(second),
                at(second),
            );
        }
        assert_eq!(state.generation(), 8);
    }

    #[test]
    fn a_step_that_another_process_has_reported_begins_no_second_generation() {
        let mut state = with_clock();
        state.saw_clock(20, Duration::from_secs(9), Duration::from_secs(1_060), at(1), at(1));
        assert!(state.follow(20, 20, Duration::from_secs(9), at(1)).is_some());
    }

    #[test]
    fn a_step_that_has_ended_the_hold_of_a_restart_begins_another() {
        let mut state = with_clock();
        state.saw_clock(20, Duration::ZERO, Duration::from_secs(1_060), at(3), at(3));
        assert_eq!(state.generation(), 21);
    }

    #[test]
    fn a_reported_ttl_shrinks_only_after_the_hold() {
        let (mut state, seconds) = (with_clock(), Duration::from_secs);
        state.saw_ttl(seconds(60), at(0));
        state.follow(8, 8, seconds(60), at(0));
        state.saw_ttl(seconds(10), at(59));
        assert_eq!(state.longest_ttl(), seconds(60));
        state.saw_ttl(seconds(10), at(61));
        assert_eq!(state.longest_ttl(), seconds(10));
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
