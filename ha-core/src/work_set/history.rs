//! The last attempts at an item that did not complete it.
//!
//! The history is a part of the item's [`Record`](super::record::Record), so it costs no request
//! and ends with the item. It is stored as a JSON array, the newest attempt first.

use serde::{Deserialize, Serialize};

use crate::time::Timestamp;

const ATTEMPTS_MAX: usize = 5;
/// With the largest payload and headers, an item still fits into an entry.
const BYTES_MAX: usize = 4 * 1024;
/// The record keeps more of the latest reason.
const REASON_CHARS: usize = 200;
/// The reason of an attempt that ended with [`AttemptEnd::Outage`].
pub(super) const OUTAGE: &str = "the worker lost its connection to the store";

/// An attempt that did not complete its item.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PastAttempt {
    /// How often the item had been claimed, this attempt included.
    pub number: u32,
    /// When the attempt ended, or when another worker found it abandoned.
    pub time: Timestamp,
    /// The node of the worker. `None` if another worker found the attempt abandoned, because a name
    /// ends with its session.
    pub node: Option<String>,
    /// The session of the worker.
    pub session: String,
    /// How the attempt ended.
    pub end: AttemptEnd,
    /// The first 200 characters of the reason.
    pub reason: String,
}

/// How an attempt has ended without completing its item.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum AttemptEnd {
    /// The handler failed, panicked or missed its deadline.
    Failed,
    /// The handler asked for a later attempt.
    Postponed,
    /// The worker died, or did not settle the claim in time.
    Abandoned,
    /// The worker lost its session and lived on, as in an outage of the store. That counts neither as
    /// a failure nor as an abandoned claim.
    Outage,
    /// A later release recorded an outcome that this release does not know.
    #[serde(other)]
    Unknown,
}

/// The worker of an attempt, and when that attempt ended.
#[derive(Clone, Copy, Debug)]
pub(super) struct Occasion<'a> {
    pub(super) node: Option<&'a str>,
    pub(super) session: &'a str,
    /// In milliseconds since 1970.
    pub(super) now: u64,
}

/// The stored form of a history. It is empty for most items, and is parsed only on demand.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct History(pub(super) String);

impl History {
    /// A history that cannot be read is empty, because no safety rests on it.
    pub(super) fn attempts(&self) -> Vec<PastAttempt> {
        if self.0.is_empty() { Vec::new() } else { serde_json::from_str(&self.0).unwrap_or_default() }
    }

    /// Returns the history without its postponed attempts.
    pub(super) fn without_postponements(&self) -> Self {
        let mut attempts = self.attempts();
        attempts.retain(|attempt| attempt.end != AttemptEnd::Postponed);
        if attempts.is_empty() {
            return Self(String::new());
        }
        Self(serde_json::to_string(&attempts).unwrap_or_default())
    }

    /// Turns the deaths of workers that have outlived their sessions into outages. Returns their number.
    pub(super) fn excuse(&mut self, has_outlived: impl Fn(&str) -> bool) -> u32 {
        let mut attempts = self.attempts();
        let deaths = attempts.iter_mut().filter(|it| it.end == AttemptEnd::Abandoned && it.node.is_none());
        let mut count = 0;
        for attempt in deaths.filter(|it| has_outlived(&it.session)) {
            attempt.end = AttemptEnd::Outage;
            OUTAGE.clone_into(&mut attempt.reason);
            count += 1;
        }
        if count > 0 {
            *self = Self::of_newest(&attempts);
        }
        count
    }

    /// Returns the history with a further attempt, and without those that no longer fit. Attempts that
    /// count against nothing go first.
    pub(super) fn with(&self, number: u32, occasion: Occasion<'_>, end: AttemptEnd, reason: &str) -> Self {
        let latest = PastAttempt {
            number,
            time: Timestamp::from_millis(occasion.now),
            node: occasion.node.map(str::to_owned),
            session: occasion.session.to_owned(),
            end,
            reason: reason.chars().take(REASON_CHARS).collect(),
        };
        let mut attempts: Vec<_> = [latest].into_iter().chain(self.attempts()).collect();
        if attempts.len() > ATTEMPTS_MAX {
            // An item that is postponed often must not lose the record of its failures.
            let is_harmless = |end| matches!(end, AttemptEnd::Postponed | AttemptEnd::Outage);
            let harmless = (1..attempts.len()).rfind(|at| is_harmless(attempts[*at].end));
            attempts.remove(harmless.unwrap_or(ATTEMPTS_MAX));
            attempts.truncate(ATTEMPTS_MAX);
        }
        Self::of_newest(&attempts)
    }

    /// The history of as many of `attempts` as fit.
    fn of_newest(attempts: &[PastAttempt]) -> Self {
        let encode = |count| serde_json::to_string(&attempts[..count]).ok();
        let fitting = (1..=attempts.len()).rev().filter_map(encode).find(|text| text.len() <= BYTES_MAX);
        Self(fitting.unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after_nine_failures(text: &str) -> History {
        let occasion = Occasion { node: Some(text), session: "s", now: 7 };
        (1..=9).fold(History::default(), |it, number| it.with(number, occasion, AttemptEnd::Failed, text))
    }

    #[test]
    fn the_newest_attempts_stay_within_both_limits() {
        let numbers = |history: &History| Vec::from_iter(history.attempts().iter().map(|it| it.number));
        assert_eq!(numbers(&after_nine_failures("timeout")), [9, 8, 7, 6, 5]);
        let escaped = after_nine_failures(&"\u{1}".repeat(200));
        assert!(numbers(&escaped) == [9] && escaped.0.len() <= BYTES_MAX);
    }

    #[test]
    fn postponements_push_no_failure_out() {
        let occasion = Occasion { node: None, session: "s", now: 7 };
        let failed = History::default().with(1, occasion, AttemptEnd::Failed, "timeout");
        let history = (2..=9).fold(failed, |it, number| it.with(number, occasion, AttemptEnd::Postponed, ""));
        assert_eq!(Vec::from_iter(history.attempts().iter().map(|it| it.number)), [9, 8, 7, 6, 1]);
    }
}
