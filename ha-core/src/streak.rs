//! The one rule for failing work: count the failures, pause, and hold the node back. It does no I/O.
//!
//! One bad item fails on every node, and one bad node fails at every item. So a streak blames its
//! node only once it has enough failures, on enough different *subjects*. The node pauses
//! between its attempts, for longer each time, until one succeeds. The recipe decides whether
//! another node can do the work meanwhile.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::runtime::jittered;
use crate::time::Instant;

/// The parameters for one kind of failure.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::exhaustive_structs, reason = "only the programs of this project use it")]
pub struct Rule {
    /// A node is to blame after so many failures in a row.
    pub failures: u32,
    /// They are on at least so many different subjects.
    pub subjects: usize,
    /// The first pause. Each further one is twice as long, up to the longest.
    pub first_pause: Duration,
    /// Work that has run for this long counts as a success.
    pub longest_pause: Duration,
}

impl Rule {
    /// For work that should last as long as its grant: that of a leader, a slot or a partition.
    pub const LASTING: Self = Self {
        failures: 3,
        subjects: 0,
        first_pause: Duration::from_secs(1),
        longest_pause: Duration::from_secs(60),
    };

    /// The same, with a first pause from 10 ms to a day.
    #[must_use]
    pub fn restarting_after(pause: Duration) -> Self {
        let first_pause = pause.clamp(Duration::from_millis(10), Duration::from_secs(24 * 60 * 60));
        Self { first_pause, longest_pause: first_pause.max(Self::LASTING.longest_pause), ..Self::LASTING }
    }
}

/// The failures since the last success. `S` tells their subjects apart.
#[derive(Clone, Debug)]
pub struct Streak<S = ()> {
    rule: Rule,
    /// The first different subjects.
    subjects: Vec<S>,
    /// Whether an earlier process has begun it.
    is_resumed: bool,
    failures: u32,
    failed_at: Option<Instant>,
    /// The latest pause, and its end.
    pause: Duration,
    paused_until: Option<Instant>,
}

/// What the next process of a node needs to continue a streak.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Memo {
    failures: u32,
    pause_ms: u64,
    /// The name of the work within its recipe, or the number of the partition that has failed.
    pub(crate) subject: String,
    pub(crate) reason: String,
    /// How long ago the latest failure was.
    #[serde(skip)]
    pub(crate) age: Duration,
}

impl<S: PartialEq + Clone> Streak<S> {
    /// A streak without a failure.
    #[must_use]
    pub fn new(rule: Rule) -> Self {
        Self {
            rule,
            subjects: Vec::new(),
            is_resumed: false,
            failures: 0,
            failed_at: None,
            pause: Duration::ZERO,
            paused_until: None,
        }
    }

    /// Continues the streak of an earlier process, which has had enough subjects.
    pub(crate) fn resumed(rule: Rule, memo: &Memo, now: Instant) -> Self {
        let pause = Duration::from_millis(memo.pause_ms).min(rule.longest_pause);
        let paused_until = pause.checked_sub(memo.age).map(|left| now + left);
        let failures = memo.failures;
        Self { failures, failed_at: Some(now), pause, paused_until, is_resumed: true, ..Self::new(rule) }
    }

    pub(crate) fn memo(&self, subject: impl ToString, reason: &str) -> Memo {
        let pause_ms = u64::try_from(self.pause.as_millis()).unwrap_or(u64::MAX);
        let subject = subject.to_string();
        Memo { failures: self.failures, pause_ms, subject, reason: reason.to_owned(), age: Duration::ZERO }
    }

    pub(crate) fn on_failure(&mut self, subject: &S, at: Instant) {
        self.failures = self.failures.saturating_add(1);
        self.failed_at = Some(at);
        if !self.has_enough_subjects() && !self.subjects.contains(subject) {
            self.subjects.push(subject.clone());
        }
    }

    /// Begins the next pause. Returns its length with jitter, which is never less than the first pause.
    pub(crate) fn jittered_pause(&mut self, now: Instant, random: u64) -> Duration {
        jittered(self.pause(now), random).max(self.rule.first_pause)
    }

    /// Ends the streak. Returns whether it has caused a pause.
    pub fn on_success(&mut self) -> bool {
        let has_paused = self.has_paused();
        if self.has_failures() || has_paused {
            *self = Self::new(self.rule);
        }
        has_paused
    }

    /// Ends the streak if work that should last has run for long enough.
    pub fn on_run(&mut self, span: Duration) {
        if span >= self.rule.longest_pause {
            self.on_success();
        }
    }

    /// Counts the failures so far as enough, for work that gets too few attempts.
    pub(crate) fn round_up(&mut self) {
        self.failures = self.failures.max(self.rule.failures);
    }

    pub(crate) fn has_failures(&self) -> bool {
        self.failures > 0
    }

    pub(crate) fn has_enough_subjects(&self) -> bool {
        self.is_resumed || self.subjects.len() >= self.rule.subjects
    }

    /// Whether the node is to blame.
    pub(crate) fn is_complete(&self) -> bool {
        self.failures >= self.rule.failures && self.has_enough_subjects()
    }

    /// When the latest failure was, if there were at least `count`.
    pub(crate) fn failed_at(&self, count: u32) -> Option<Instant> {
        if self.failures >= count { self.failed_at } else { None }
    }

    /// Begins the next pause `at` this instant, and returns its length.
    pub fn pause(&mut self, at: Instant) -> Duration {
        self.pause = (self.pause * 2).clamp(self.rule.first_pause, self.rule.longest_pause);
        self.paused_until = Some(at + self.pause);
        self.pause
    }

    pub(crate) fn has_paused(&self) -> bool {
        !self.pause.is_zero()
    }

    /// The end of the present pause, as of the last [`tick`](Self::tick).
    pub(crate) fn paused_until(&self) -> Option<Instant> {
        self.paused_until
    }

    pub(crate) fn tick(&mut self, now: Instant) {
        self.paused_until.take_if(|until| *until <= now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RULE: Rule = Rule {
        failures: 3,
        subjects: 2,
        first_pause: Duration::from_secs(1),
        longest_pause: Duration::from_secs(3),
    };

    fn at(seconds: u64) -> Instant {
        Instant::from_start(Duration::from_secs(seconds))
    }

    fn after(subjects: &str) -> Streak<char> {
        let mut streak = Streak::new(RULE);
        subjects.chars().for_each(|subject| streak.on_failure(&subject, at(0)));
        streak
    }

    #[test]
    fn one_bad_subject_does_not_blame_the_node() {
        assert_eq!(["aaaaaa", "ab", "aab"].map(|it| after(it).is_complete()), [false, false, true]);
    }

    #[test]
    fn the_next_process_continues_the_pause() {
        let mut streak = after("abc");
        streak.pause(at(0));
        streak.pause(at(0));
        let memo = Memo { age: Duration::from_secs(1), ..streak.memo("", "") };
        let mut resumed = Streak::<char>::resumed(RULE, &memo, at(50));
        assert_eq!((resumed.is_complete(), resumed.paused_until()), (true, Some(at(51))));
        assert_eq!(resumed.pause(at(60)), RULE.longest_pause);
    }

    #[test]
    fn pauses_grow_until_a_success() {
        let mut streak = after("abc");
        for end in [11, 12, 13, 13] {
            streak.pause(at(10));
            assert_eq!(streak.paused_until(), Some(at(end)));
        }
        assert!(streak.on_success());
        assert!(!streak.is_complete() && streak.paused_until().is_none());
    }

    #[test]
    fn jitter_never_makes_a_pause_shorter_than_the_first() {
        let mut streak = Streak::<()>::new(Rule::restarting_after(Duration::from_secs(4)));
        let shortest = [(); 2].map(|()| streak.jittered_pause(Instant::from_nanos(0), 0).as_secs());
        assert_eq!(shortest, [4, 6]);
    }
}
