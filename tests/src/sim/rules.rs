//! The rules that a run is judged by. Each module declares its own, and this one lists them all.

use std::fmt;

use super::conditions::{cas, crashes, fleet, load, moving, pair, service, sick, steering};
use super::workloads::{election, group, partitions, registry, work_set};
use super::{grants, recorder};
use crate::invariants::{self, Invariant};

/// Declares the rules of a module as constants, and lists them in `RULES`.
macro_rules! rules {
    ($($(#[doc = $line:literal])+ $id:ident $name:ident: $scope:ident,)+) => {
        $(
            $(#[doc = $line])+
            pub(in crate::sim) const $name: crate::sim::rules::Rule = crate::sim::rules::Rule {
                id: stringify!($id),
                name: stringify!($name),
                sentence: concat!($($line),+),
                scope: crate::sim::rules::Scope::$scope,
            };
        )+

        pub(in crate::sim) const RULES: &[crate::sim::rules::Rule] = &[$($name),+];
    };
}

pub(super) use rules;

rules! {
    /// No state machine breaks one of its own assertions.
    A1 ASSERTIONS_HOLD: Always,
    /// A call of a workload that has no reason to fail is accepted.
    A5 CALLS_ARE_ACCEPTED: Alone,
    /// Once all callers have finished, their sessions own no entry (R4, R5).
    A6 NOTHING_IS_LEFT: Alone,
    /// No recipe builds a transaction beyond the capabilities.
    A7 TRANSACTIONS_FIT: Always,
    /// The recipes store only entries that a move knows.
    A8 ENTRIES_CAN_MOVE: Always,
}

/// The rules of each module that has any.
const OF_MODULES: &[&[Rule]] = &[
    RULES,
    grants::RULES,
    recorder::RULES,
    election::RULES,
    group::RULES,
    partitions::named::RULES,
    registry::RULES,
    work_set::burst::RULES,
    work_set::claims::RULES,
    work_set::kept::RULES,
    work_set::key_limits::RULES,
    work_set::keys::RULES,
    work_set::referee::RULES,
    work_set::tolerance::RULES,
    cas::RULES,
    crashes::RULES,
    fleet::RULES,
    load::RULES,
    moving::RULES,
    pair::RULES,
    service::RULES,
    sick::RULES,
    steering::RULES,
];

/// The invariants of histories that also hold beside a condition.
const BESIDE_CONDITIONS: [&str; 6] = ["L2", "M5", "PT7", "W1", "W2", "W4"];

/// A property that must hold. It prints as its id and its name, with which a violation begins.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Rule {
    /// Its id, such as `A2`. No other rule has it.
    pub id: &'static str,
    /// Its name, such as `ONE_HOLDER`.
    pub name: &'static str,
    /// The property, with the guarantees that it comes from.
    pub sentence: &'static str,
    /// The runs in which it holds.
    pub scope: Scope,
}

/// The runs in which a rule holds. Each scope includes the runs of those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Scope {
    /// Its workload runs alone. This suits a rule about progress, which counts on a calm end.
    Alone,
    /// Also beside a condition, if all nodes use the one store whose commits the rule reads.
    OneStore,
    /// Every run.
    Always,
}

impl Rule {
    /// All rules, with the invariants of histories.
    pub fn all() -> impl Iterator<Item = Self> {
        let own = OF_MODULES.iter().flat_map(|rules| rules.iter().copied());
        own.chain(invariants::ALL.iter().map(Self::of_history))
    }

    /// The rule with whose id `violation` begins.
    #[must_use]
    pub fn of(violation: &str) -> Option<Self> {
        let id = violation.split([' ', ':']).next()?;
        Self::all().find(|rule| rule.id == id)
    }

    fn of_history(&Invariant { id, name, sentence, .. }: &Invariant) -> Self {
        let scope = if BESIDE_CONDITIONS.contains(&id) { Scope::OneStore } else { Scope::Alone };
        Self { id, name, sentence, scope }
    }
}

impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.id, self.name)
    }
}
