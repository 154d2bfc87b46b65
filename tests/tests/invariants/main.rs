//! Tests of the checkers. Each must accept every legal history, however odd, and reject the illegal
//! ones under its own id.
//!
//! Each recipe has a file with the same name as the file of its checkers. It holds one [`Table`] of
//! histories for each invariant, written in the short notation of [`dsl`].

mod dsl;
mod election;
mod group;
mod history;
mod linearizability;
mod lock;
mod partition;
mod registry;
mod slots;
mod store;
mod watch;
mod work_set;

use std::time::Duration;

use ha_conformance::history::History;
use ha_conformance::invariants::{ALL, Bounds, Invariant, check_all};

/// A name, and a history in the notation of [`dsl`].
type Case = (&'static str, &'static str);

/// The cases of one checker.
pub(crate) struct Table {
    /// The id of the invariant.
    pub(crate) id: &'static str,
    /// The histories that this checker and all others must accept.
    pub(crate) good: &'static [Case],
    /// The histories that this checker must reject.
    pub(crate) bad: &'static [Case],
}

/// The bounds of all cases: a ttl of 1 s, a slack of 1 s, 5 s for recovery, and a retention of 10
/// s.
pub(crate) fn bounds() -> Bounds {
    let mut bounds = Bounds::new(Duration::from_secs(1));
    bounds.retention = 10_000_000_000;
    bounds
}

fn invariant(id: &str) -> &'static Invariant {
    ALL.iter().find(|invariant| invariant.id == id).unwrap_or_else(|| panic!("no invariant {id}"))
}

/// Judges every case of a table.
pub(crate) fn judge(table: &Table) {
    let bounds = bounds();
    for (name, text) in table.good {
        let history = dsl::history(text);
        if let Err(violations) = check_all(&history, &bounds) {
            panic!("{}: {name:?} is legal, but a checker rejected it: {}", table.id, violations[0]);
        }
    }
    for (name, text) in table.bad {
        let history = dsl::history(text);
        is_well_formed(table, name, &history);
        let Err(violation) = invariant(table.id).check(&history, &bounds) else {
            panic!("{}: {name:?} is illegal, but the checker accepted it", table.id);
        };
        assert_eq!(violation.id, table.id);
        assert!(violation.to_string().starts_with(&format!("{}: ", table.id)), "{violation}");
        assert!(
            !violation.undecided && !violation.records.is_empty(),
            "{name:?} was rejected without records that show why: {violation}"
        );
    }
    assert!(table.good.len() >= 10, "{}: {} good histories", table.id, table.good.len());
    assert!(table.bad.len() >= 10, "{}: {} bad histories", table.id, table.bad.len());
}

/// Fails for a malformed history, which would prove nothing about the checker.
fn is_well_formed(table: &Table, name: &str, history: &History) {
    if table.id != "H1"
        && let Err(flaw) = invariant("H1").check(history, &bounds())
    {
        panic!("{}: {name:?} is not well formed: {flaw}", table.id);
    }
}
