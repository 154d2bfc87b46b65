//! Counts the failures of work on one node, and decides when that node is held back. It does no I/O.
//!
//! One bad item fails on every node, and one bad node fails at every item. So a streak blames its
//! node only once it has enough failures, on enough different *subjects*. The node then pauses
//! between its attempts, for longer each time, until one succeeds. The recipe decides whether
//! another node can do the work meanwhile.

use std::time::Duration;

use crate::time::Instant;

/// The parameters for one kind of failure.
#[derive(Debug)]
pub(crate) struct Rule {
    /// A node is to blame after so many failures in a row.
    pub(crate) failures: u32,
    /// They are on at least so many different subjects.
    pub(crate) subjects: usize,
    /// The first pause. Each further one is twice as long, up to the longest.
    pub(crate) first_pause: Duration,
    pub(crate) longest_pause: Duration,
}

/// The failures since the last success. `S` tells their subjects apart.
#[derive(Debug)]
pub(crate) struct Streak<S> {
    rule: &'static Rule,
    /// The first different subjects.
    subjects: Vec<S>,
    failures: u32,
    failed_at: Option<Instant>,
    /// The latest pause, and its end.
    pause: Duration,
    paused_until: Option<Instant>,
}

impl<S: PartialEq + Clone> Streak<S> {
    pub(crate) fn new(rule: &'static Rule) -> Self {
        Self {
            rule,
            subjects: Vec::new(),
            failures: 0,
            failed_at: None,
            pause: Duration::ZERO,
            paused_until: None,
        }
    }

    pub(crate) fn on_failure(&mut self, subject: &S, at: Instant) {
        self.failures = self.failures.saturating_add(1);
        self.failed_at = Some(at);
        if !self.has_enough_subjects() && !self.subjects.contains(subject) {
            self.subjects.push(subject.clone());
        }
    }

    /// Ends the streak. Returns whether it has caused a pause.
    pub(crate) fn on_success(&mut self) -> bool {
        let has_paused = self.has_paused();
        if self.failures > 0 {
            *self = Self::new(self.rule);
        }
        has_paused
    }

    /// Counts the failures so far as enough, for work that gets too few attempts.
    pub(crate) fn round_up(&mut self) {
        self.failures = self.failures.max(self.rule.failures);
    }

    pub(crate) fn has_enough_subjects(&self) -> bool {
        self.subjects.len() >= self.rule.subjects
    }

    /// Whether the node is to blame.
    pub(crate) fn is_complete(&self) -> bool {
        self.failures >= self.rule.failures && self.has_enough_subjects()
    }

    /// When the latest failure was, if there were at least `count`.
    pub(crate) fn failed_at(&self, count: u32) -> Option<Instant> {
        if self.failures >= count { self.failed_at } else { None }
    }

    /// Begins the next pause `at` this instant.
    pub(crate) fn pause(&mut self, at: Instant) {
        self.pause = (self.pause * 2).clamp(self.rule.first_pause, self.rule.longest_pause);
        self.paused_until = Some(at + self.pause);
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
        let mut streak = Streak::new(&RULE);
        subjects.chars().for_each(|subject| streak.on_failure(&subject, at(0)));
        streak
    }

    #[test]
    fn one_bad_subject_does_not_blame_the_node() {
        assert_eq!(["aaaaaa", "ab", "aab"].map(|it| after(it).is_complete()), [false, false, true]);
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
}
