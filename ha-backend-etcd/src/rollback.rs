//! Rollback detection: whether the store still has the history that this process has seen.
//!
//! Each answer is compared with the cluster and the revision that were known when its request was
//! sent. A rollback ends all sessions of the process. [`RollbackState`] then holds new grants back.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use ha_core::Error;
use ha_core::backend::{RollbackState, TokenBases, lock};
use ha_core::log;
use ha_core::runtime::Instant;
use ha_core::spi::{Lineage, TokenBase, Txn};

/// The shortest time without an answer that continues the history, after which that history ends.
const DOUBTED_MIN: Duration = Duration::from_secs(5);

/// The cluster, revision and term of an answer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Header {
    pub(crate) cluster: u64,
    pub(crate) revision: u64,
    pub(crate) term: u64,
}

impl Header {
    /// The oldest valid answer to a request that was sent when `self` was known. A write has a new
    /// revision.
    pub(crate) fn baseline_of(self, is_write: bool) -> Self {
        Self { revision: self.revision + u64::from(is_write), ..self }
    }
}

/// What a backend and all its sessions know of the store's history.
#[derive(Debug, Default)]
pub(crate) struct RollbackDetector {
    state: Mutex<State>,
    /// The cluster that each host of the URL was last seen to belong to.
    hosts: Mutex<BTreeMap<String, u64>>,
    bases: Mutex<TokenBases>,
}

#[derive(Clone, Copy, Debug, Default)]
struct State {
    history: RollbackState,
    /// The id of the cluster that has this history; 0 before its first answer.
    cluster: u64,
    /// Since when no answer has continued the history.
    doubted_since: Option<Instant>,
}

/// What an answer says about the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Continued,
    /// Another cluster answered.
    Foreign,
    /// The answer is older than what was known when its request was sent.
    WentBack,
}

impl RollbackDetector {
    /// Notes that grants can last for `ttl`.
    pub(crate) fn expect_ttl(&self, ttl: Duration) {
        lock(&self.state).history.expect_ttl(ttl);
    }

    pub(crate) fn on_token_base(&self, read: &TokenBase) {
        lock(&self.bases).saw(read, &mut lock(&self.state).history);
    }

    /// The known cluster and revision. No answer to a later request may be older.
    pub(crate) fn known(&self) -> Header {
        let state = lock(&self.state);
        Header { cluster: state.cluster, revision: state.history.revision(), term: 0 }
    }

    /// Verifies a linearizable answer to a request that was sent when `baseline` was known, and
    /// learns from it.
    pub(crate) fn verify(&self, baseline: Header, answer: Header, now: Instant) -> Verdict {
        let mut state = lock(&self.state);
        let verdict = state.verdict(baseline, answer);
        if verdict == Verdict::Continued {
            state.doubted_since = None;
            state.cluster = answer.cluster;
            state.history.saw(answer.revision);
            return verdict;
        }
        let since = *state.doubted_since.get_or_insert(now);
        if now.saturating_since(since) >= state.history.longest_ttl().max(DOUBTED_MIN) {
            // No session was renewed for this long. None is left to prove the rollback by a write,
            // and none has anything to lose.
            state.roll_back(answer, now);
        }
        verdict
    }

    /// Ends the history of `generation`, which `answer` has disproved. Returns whether this call
    /// ended it.
    pub(crate) fn roll_back(&self, generation: u64, answer: Header, now: Instant) -> bool {
        let mut state = lock(&self.state);
        if state.history.generation() != generation {
            return false;
        }
        state.roll_back(answer, now);
        true
    }

    /// Notes that the host at `address` belongs to `cluster`.
    pub(crate) fn note_host(&self, address: &str, cluster: u64) {
        lock(&self.hosts).insert(address.to_owned(), cluster);
    }

    /// Whether the host at `address` was seen to belong to the cluster that is used.
    pub(crate) fn is_host_known(&self, address: &str) -> bool {
        let cluster = self.known().cluster;
        lock(&self.hosts).get(address).is_some_and(|host| *host == cluster)
    }

    /// The generation of the history.
    pub(crate) fn generation(&self) -> u64 {
        lock(&self.state).history.generation()
    }

    /// The lineage of an answer that is given now.
    pub(crate) fn lineage(&self, now: Instant) -> Lineage {
        lock(&self.state).history.lineage(now)
    }

    /// Refuses a transaction that grants something while grants are held back.
    pub(crate) fn admit_grants(&self, txn: &Txn, now: Instant) -> Result<(), Error> {
        lock(&self.state).history.admit_grants(txn, now)
    }
}

impl State {
    fn verdict(&self, baseline: Header, answer: Header) -> Verdict {
        if self.cluster != 0 && answer.cluster != self.cluster {
            Verdict::Foreign
        } else if baseline.cluster == answer.cluster && answer.revision < baseline.revision {
            Verdict::WentBack
        } else {
            Verdict::Continued
        }
    }

    fn roll_back(&mut self, answer: Header, now: Instant) {
        if answer.cluster != self.cluster {
            log::warn!(
                known = format_args!("{:x}", self.cluster),
                "another cluster has replaced the known one: {:x}",
                answer.cluster
            );
        }
        self.history.roll_back(answer.revision, now);
        self.cluster = answer.cluster;
        self.doubted_since = None;
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use ha_core::runtime::Instant;

    use super::{Header, RollbackDetector, Verdict};

    const HOLD: Duration = Duration::from_secs(10);

    fn header(cluster: u64, revision: u64) -> Header {
        Header { cluster, revision, term: 2 }
    }

    fn at(seconds: u64) -> Instant {
        Instant::from_start(Duration::from_secs(seconds))
    }

    #[test]
    fn answers_may_come_in_any_order_but_none_older_than_what_was_known_at_its_sending() {
        let rollback = RollbackDetector::default();
        let first = rollback.known();
        assert_eq!(rollback.verify(first, header(7, 100), at(0)), Verdict::Continued);
        assert_eq!(rollback.verify(first, header(7, 90), at(0)), Verdict::Continued, "it was sent before");
        assert_eq!(rollback.known().revision, 100);
        assert_eq!(rollback.verify(rollback.known(), header(7, 99), at(0)), Verdict::WentBack);
        assert_eq!(rollback.verify(rollback.known(), header(8, 200), at(0)), Verdict::Foreign);
        assert_eq!(rollback.lineage(at(0)).generation(), 0);
    }

    #[test]
    fn a_history_that_nothing_has_continued_for_as_long_as_a_session_lasts_is_over() {
        let rollback = RollbackDetector::default();
        rollback.expect_ttl(HOLD);
        let verify = |revision, seconds| {
            rollback.verify(rollback.known(), header(7, revision), at(seconds));
            rollback.generation()
        };
        assert_eq!(verify(100, 0), 0);
        assert_eq!((verify(40, 50), verify(41, 59)), (0, 0), "it may be one member that is behind");
        assert_eq!((verify(101, 59), verify(42, 60), verify(43, 69)), (0, 0, 0), "it was");
        assert_eq!(verify(44, 70), 1);
        assert_eq!((verify(45, 71), rollback.known().revision), (1, 45));
        assert_eq!(rollback.lineage(at(71)).hold_until(), Some(at(80)), "holders elsewhere are not asked");
    }

    #[test]
    fn a_break_begins_a_generation_and_holds_until_the_revision_has_come_back() {
        let rollback = RollbackDetector::default();
        rollback.expect_ttl(HOLD);
        rollback.verify(Header::default(), header(7, 100), at(0));
        assert!(rollback.roll_back(0, header(7, 40), at(0)));
        assert!(!rollback.roll_back(0, header(7, 41), at(1)), "it is the same break");
        assert_eq!(rollback.lineage(at(0)).generation(), 1);
        assert_eq!(rollback.lineage(at(9)).hold_until(), Some(at(10)));
        assert_eq!(rollback.lineage(at(20)).hold_until(), Some(at(21)), "tokens would be given out again");
        assert_eq!(rollback.verify(rollback.known(), header(7, 100), at(0)), Verdict::Continued);
        assert!(
            rollback.lineage(at(20)).hold_until().is_some(),
            "the next token has to be larger, not the same"
        );
        rollback.verify(rollback.known(), header(7, 101), at(0));
        assert_eq!(rollback.lineage(at(20)).hold_until(), None);
        assert!(rollback.roll_back(1, header(9, 300), at(30)), "another cluster");
        assert_eq!(rollback.lineage(at(30)).hold_until(), Some(at(40)));
    }
}
