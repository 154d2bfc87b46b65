//! Checks the history of a run against the invariants.

use super::plan::Plan;
use super::workloads::work::Options;
use super::world::cluster::nanos;
use super::world::node::WALL_CLOCKS;
use crate::history::History;
use crate::invariants::{Bounds, check_all};

/// Returns the violations of invariants in a history.
pub(super) fn judge(history: &History, plan: &Plan) -> Vec<String> {
    let mut bounds = Bounds::new(plan.ttl);
    // A waiter may have to wait for all callers of all nodes, and each of them may need a hold and
    // a new session.
    bounds.recovery = bounds.recovery.saturating_mul(2);
    bounds.retention = nanos(Options::of(plan).remembered());
    bounds.wall_clocks = nanos(WALL_CLOCKS);
    // Few histories need more than a thousandth of these steps. An inconclusive search would fail
    // the run without proving anything.
    bounds.search_steps = 100_000_000;
    match check_all(history, &bounds) {
        Ok(()) => Vec::new(),
        Err(violations) => violations.iter().map(ToString::to_string).collect(),
    }
}
