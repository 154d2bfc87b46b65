//! Finds the standbys that have only one of the stores. The leader records them for operators, who see one.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::election::pair::recorder::Sight;
use crate::election::record::Lacking;
use crate::time::Instant;

/// A node that starts or stops is in one store alone for less than this.
const GRACE: Duration = Duration::from_secs(1);
/// The most names that are recorded.
const NAMED_MAX: usize = 8;

#[derive(Default)]
pub(super) struct Standbys {
    pub(super) lacking: Lacking,
    /// When the nodes that are in one store alone are recorded, if some are not yet.
    due: Option<Instant>,
}

impl Standbys {
    pub(super) fn next_wake(&self) -> Option<Instant> {
        self.due
    }

    /// Compares the candidates of the two stores.
    pub(super) fn review(&mut self, sights: [&Sight; 2], now: Instant) {
        let [first, second] = sights.map(|it| BTreeSet::from_iter(it.rivals.iter().map(|rival| &rival.node)));
        let nodes = Vec::from_iter(first.symmetric_difference(&second).take(NAMED_MAX).copied().cloned());
        self.lacking.nodes.retain(|node| nodes.contains(node));
        if self.lacking.nodes == nodes || now >= *self.due.get_or_insert(now + GRACE) {
            self.due = None;
            self.lacking.nodes = nodes;
        }
        self.lacking.are_all = !self.lacking.is_empty() && first.is_disjoint(&second);
    }
}
