//! Detects that the store has gone back to an older state.
//!
//! Transaction numbers do not show a restore. The servers count on from the backup or begin a new
//! epoch, and soon pass all numbers that were seen. They even resume the sessions that the backup
//! knows.
//!
//! So the proofs of life of each node write to a znode of that node's name, which changes its
//! version. If a write leaves a version that was known before it was sent, the store has rolled
//! back. No other process writes there: with one znode for all, other processes would make up for
//! the lost versions before each has checked. A znode that was created anew counts from 0, and a
//! backup may have its predecessor in a later version. So another incarnation is a rollback too.
//!
//! A rollback ends all sessions of the backend. [`RollbackState`] then holds new grants back.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use ha_core::Error;
use ha_core::backend::{RollbackState, TokenBases, lock};
use ha_core::runtime::Instant;
use ha_core::spi::{Lineage, TokenBase, Txn};

use crate::client::Stat;

/// What the sessions of one backend know of the store's history.
#[derive(Debug, Default)]
pub(crate) struct RollbackDetector(Mutex<Known>);

#[derive(Debug, Default)]
struct Known {
    state: RollbackState,
    bases: TokenBases,
    /// The latest versions of the nodes that proofs of life write to, by their paths.
    versions: BTreeMap<String, Stat>,
}

impl RollbackDetector {
    /// Notes that grants can last for `ttl`.
    pub(crate) fn expect_ttl(&self, ttl: Duration) {
        lock(&self.0).state.expect_ttl(ttl);
    }

    pub(crate) fn on_token_base(&self, read: &TokenBase) {
        let Known { state, bases, .. } = &mut *lock(&self.0);
        bases.saw(read, state);
    }

    /// The latest transaction that was seen.
    pub(crate) fn revision(&self) -> u64 {
        lock(&self.0).state.revision()
    }

    pub(crate) fn generation(&self) -> u64 {
        lock(&self.0).state.generation()
    }

    pub(crate) fn lineage(&self, now: Instant) -> Lineage {
        lock(&self.0).state.lineage(now)
    }

    pub(crate) fn admit_grants(&self, txn: &Txn, now: Instant) -> Result<(), Error> {
        lock(&self.0).state.admit_grants(txn, now)
    }

    /// Notes that a session of this `generation` has seen `transaction`.
    pub(crate) fn saw(&self, generation: u64, transaction: u64) {
        let state = &mut lock(&self.0).state;
        if state.generation() == generation {
            state.saw(transaction);
        }
    }

    /// The latest known version of the node at `path`. A later write has to leave a later one.
    pub(crate) fn version(&self, path: &str) -> Option<Stat> {
        lock(&self.0).versions.get(path).copied()
    }

    /// Forgets a node that this process deletes.
    pub(crate) fn forget(&self, path: &str) {
        lock(&self.0).versions.remove(path);
    }

    /// Checks a write to the node at `path`, which was sent when its version `baseline` was known.
    /// Returns the generation that the write belongs to.
    pub(crate) fn observe(&self, path: &str, baseline: Option<Stat>, written: Stat, now: Instant) -> u64 {
        let Known { state, versions, .. } = &mut *lock(&self.0);
        let known = versions.get(path).copied();
        // If less is known than when the write was sent, this rollback was detected meanwhile.
        let is_detected = baseline.is_some_and(|baseline| {
            known.is_none_or(|known| known.created != baseline.created || is_later(baseline, known))
        });
        if is_detected || baseline.is_none_or(|baseline| is_later(written, baseline)) {
            if known.is_none_or(|known| is_later(written, known)) {
                versions.insert(path.to_owned(), written);
            }
            state.saw(written.modified);
        } else {
            state.roll_back(written.modified, now);
            *versions = BTreeMap::from([(path.to_owned(), written)]);
        }
        state.generation()
    }
}

/// Whether `node` is a later version of the same incarnation. Versions wrap around to negative numbers.
fn is_later(node: Stat, than: Stat) -> bool {
    node.created == than.created && node.version.wrapping_sub(than.version) > 0
}

#[cfg(test)]
mod tests {
    use super::RollbackDetector;
    use crate::client::Stat;
    use ha_core::runtime::Instant;
    use std::time::Duration;

    fn at(seconds: u64) -> Instant {
        Instant::from_start(Duration::from_secs(seconds))
    }

    fn written(version: i32, modified: u64) -> Stat {
        Stat { version, modified, ..Stat::default() }
    }

    fn known(version: i32) -> Option<Stat> {
        written(version, 0).into()
    }

    #[test]
    fn a_later_version_of_another_incarnation_is_a_rollback() {
        let (rollback, own) = (RollbackDetector::default(), Stat { created: 90, ..written(3, 100) });
        rollback.observe("a", None, own, at(0));
        assert_eq!(rollback.observe("a", Some(own), written(500, 80), at(0)), 1);
        assert_eq!(rollback.observe("a", Some(own), written(501, 81), at(0)), 1, "it is the same rollback");
    }

    #[test]
    fn writes_may_be_answered_in_any_order_but_none_from_before_what_was_known_when_it_was_sent() {
        let rollback = RollbackDetector::default();
        assert_eq!(rollback.observe("a", None, written(7, 100), at(0)), 0);
        assert_eq!(rollback.observe("a", known(5), written(6, 90), at(0)), 0, "it was sent before");
        assert_eq!((rollback.version("a"), rollback.revision()), (Some(written(7, 100)), 100));
        assert_eq!(
            rollback.observe("a", known(7), written(7, 101), at(0)),
            1,
            "a later transaction hides nothing"
        );
        assert_eq!(rollback.observe("a", known(9), written(8, 102), at(0)), 1, "it is the same rollback");
    }

    #[test]
    fn what_is_noticed_at_one_node_is_noticed_at_all() {
        let rollback = RollbackDetector::default();
        rollback.observe("a", None, written(7, 100), at(0));
        rollback.observe("b", None, written(3, 101), at(0));
        assert_eq!(rollback.observe("a", known(7), written(2, 90), at(0)), 1);
        assert_eq!(rollback.version("b"), None);
        assert_eq!(rollback.observe("b", known(3), written(1, 91), at(0)), 1, "it is the same rollback");
        assert_eq!(rollback.observe("b", known(1), written(1, 92), at(0)), 2, "it is another one");
    }

    #[test]
    fn versions_go_on_below_zero() {
        let rollback = RollbackDetector::default();
        rollback.observe("a", None, written(i32::MAX, 9), at(0));
        assert_eq!(rollback.observe("a", known(i32::MAX), written(i32::MIN, 10), at(0)), 0);
        assert_eq!(rollback.observe("a", known(i32::MIN), written(i32::MAX, 11), at(0)), 1);
    }

    #[test]
    fn a_rollback_holds_grants_back_until_the_store_has_come_back_to_where_it_was() {
        let rollback = RollbackDetector::default();
        rollback.expect_ttl(Duration::from_secs(10));
        rollback.observe("a", None, written(5, 100), at(0));
        assert_eq!(rollback.lineage(at(0)).hold_until(), None);
        assert_eq!(rollback.observe("a", known(5), written(2, 40), at(0)), 1);
        rollback.saw(0, 500);
        assert_eq!(rollback.revision(), 40, "what an old session saw is void");
        assert_eq!(rollback.lineage(at(0)).hold_until(), Some(at(10)));
        assert_eq!(
            rollback.lineage(at(10)).hold_until(),
            Some(at(11)),
            "its tokens would be smaller than those of before"
        );
        rollback.observe("a", known(2), written(3, 101), at(10));
        assert_eq!(rollback.lineage(at(10)).hold_until(), None);
    }
}
