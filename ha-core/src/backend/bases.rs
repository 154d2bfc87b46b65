//! Ends the wait for the revision after a rollback, once higher bases of tokens make up for it.

use std::collections::BTreeMap;

use super::RollbackState;
use crate::names::Name;
use crate::spi::TokenBase;

/// The bases of tokens that the sessions of a backend have read, by namespace.
///
/// After a rollback, [`RollbackState`] grants nothing until the revision has passed the lost one, which an idle
/// store never does. But a token is a base plus a revision. A namespace that comes back empty gets a base from
/// the clock, and an operator can raise that of a restored one.
#[derive(Debug, Default)]
pub struct TokenBases(BTreeMap<Name, Seen>);

#[derive(Debug)]
struct Seen {
    generation: u64,
    base: u64,
    /// No token of an earlier generation had a higher base.
    lost: u64,
}

impl TokenBases {
    /// Notes `read`, and tells `history` how far the tokens of all namespaces have risen since its rollback.
    pub fn saw(&mut self, read: &TokenBase, history: &mut RollbackState) {
        let TokenBase { namespace, generation, base, before } = read;
        let first = Seen { generation: *generation, base: *base, lost: *base };
        let seen = self.0.entry(namespace.clone()).or_insert(first);
        if *generation < seen.generation {
            seen.lost = seen.lost.max(*base);
            return;
        }
        if *generation > seen.generation {
            seen.lost = seen.lost.max(seen.base);
        }
        *seen = Seen { generation: *generation, base: *base, lost: seen.lost.max(*before) };
        let gain = |it: &Seen| {
            if it.generation == history.generation() { it.base.saturating_sub(it.lost) } else { 0 }
        };
        let least = self.0.values().map(gain).min().unwrap_or(0);
        history.on_tokens_raised(least);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::Instant;

    /// A process that has used `namespaces` with the base 1,000, and has then lost the revisions 11 to 500.
    struct Process(TokenBases, RollbackState);

    impl Process {
        fn rolled_back(namespaces: &[&'static str]) -> Self {
            let mut process = Self(TokenBases::default(), RollbackState::default());
            for namespace in namespaces {
                process.grants_with(namespace, 1_000, 0);
            }
            process.1.saw(500);
            process.1.roll_back(10, Instant::from_nanos(0));
            process
        }

        fn grants_with(&mut self, namespace: &'static str, base: u64, before: u64) -> bool {
            let generation = self.1.generation();
            self.0.saw(
                &TokenBase { namespace: Name::internal(namespace), generation, base, before },
                &mut self.1,
            );
            self.1.lineage(Instant::from_nanos(1)).hold_until().is_none()
        }
    }

    #[test]
    fn only_a_base_that_makes_up_for_the_lost_revisions_ends_the_wait() {
        let grants = |base| Process::rolled_back(&["a"]).grants_with("a", base, 1_000);
        assert_eq!([1_000, 1_490, 1_491].map(grants), [false, false, true]);
    }

    #[test]
    fn a_base_that_was_in_use_before_the_rollback_is_no_gain() {
        assert!(!Process::rolled_back(&["a"]).grants_with("a", 9_000, 9_000), "a session has adopted it");
        assert!(!Process::rolled_back(&["a"]).grants_with("a", 1_000, 0), "a new coordinator knows no base");
    }

    #[test]
    fn each_namespace_needs_a_higher_base() {
        let mut process = Process::rolled_back(&["a", "b"]);
        assert!(!process.grants_with("a", 9_000, 1_000));
        assert!(process.grants_with("b", 9_000, 1_000));
    }
}
