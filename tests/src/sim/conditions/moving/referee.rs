//! Compares what the stores have after a move with what the nodes were told.

use super::{CHILDREN_ARE_ADMITTED, COPIES_ARE_QUIET, DATA_ARRIVES, DONE_STAYS_DONE, NO_NODE_WAITS};
use std::collections::{BTreeMap, BTreeSet};

use ha_core::spi::Entry;
use ha_core::{Error, Grant};

use super::{NAME, SOURCE, Stores};
use crate::sim::grants::Held;
use crate::sim::world::cluster::{Cluster, Process};

/// How many values keep their order exactly. Later ones may be copied in one commit.
const EXACT_AGES: usize = 8;

#[derive(Debug, Default)]
pub(super) struct Referee {
    names: u32,
    /// The writes that were acknowledged.
    pub(super) items: BTreeSet<String>,
    pub(super) completed: BTreeSet<String>,
    pub(super) values: BTreeSet<String>,
    /// The stores whose URLs were given to the nodes.
    pub(super) rolled_out: BTreeSet<usize>,
    /// Whether that waits for the retirement, as the manual says.
    pub(super) awaits_retirement: bool,
    /// Whether a store has lost commits.
    pub(super) has_rolled_back: bool,
    /// The end of the latest hold. A holder that the source has forgotten keeps its grant so long.
    pub(super) forgotten_until: u64,
    /// The processes whose `connect` has not returned, by node.
    pub(super) connecting: BTreeMap<usize, Process>,
}

impl Referee {
    /// Later names sort first, so a copy by name would reverse the ages.
    pub(super) fn new_name(&mut self) -> String {
        self.names += 1;
        (u32::MAX - self.names).to_string()
    }

    pub(super) fn refused_child(&self, cluster: &Cluster, parent: &Grant, error: &Error) {
        // A holder can outlive a session that its store has forgotten.
        let is_known = self.forgotten_until == 0 && !self.has_rolled_back;
        if is_known && parent.is_valid() && error.to_string().contains("retired") {
            cluster.violation(format_args!(
                "{CHILDREN_ARE_ADMITTED}: the child of a leader is refused: {error}"
            ));
        }
    }

    pub(super) fn claimed(&self, cluster: &Cluster, id: &str, grant: &Grant) {
        if grant.is_valid() && self.completed.contains(id) && !self.has_rolled_back {
            cluster
                .violation(format_args!("{DONE_STAYS_DONE}: the item {id} is claimed after its completion"));
        }
    }
}

impl Stores {
    /// Checks that the store `home` has all that was acknowledged.
    pub(super) fn check_data(&self, cluster: &Cluster, home: usize) {
        let referee = self.referee();
        let (items, values) =
            (self.entries(home, &["work", NAME, "item"]), self.entries(home, &["store", NAME]));
        for (acknowledged, stored) in
            [(&referee.items, by_age(items)), (&referee.values, by_age(values.clone()))]
        {
            let lost = acknowledged.iter().find(|name| !stored.contains(name));
            if let Some(lost) = lost.filter(|_| !referee.has_rolled_back) {
                cluster.violation(format_args!("{DATA_ARRIVES}: store {home} lacks {lost}"));
            }
        }
        let created: BTreeMap<_, _> =
            values.iter().map(|it| (it.key().name().to_string(), it.created())).collect();
        let originals = by_age(self.entries(SOURCE, &["store", NAME]));
        let ages: Option<Vec<_>> = originals.iter().map(|name| created.get(name)).collect();
        let oldest = &originals[..originals.len().min(EXACT_AGES)];
        if !ages.is_some_and(|ages| ages.is_sorted()) || !by_age(values).starts_with(oldest) {
            cluster.violation(format_args!(
                "{DATA_ARRIVES}: store {home} has other values, or in another order"
            ));
        }
    }

    pub(super) fn check_no_grant_while_sealed(&self, cluster: &Cluster) {
        if !self.is_sealed() || !self.open_stores().is_empty() {
            return;
        }
        for held in holders(cluster) {
            cluster.violation(format_args!("{COPIES_ARE_QUIET}: {held} is valid on a sealed source"));
        }
    }

    pub(super) fn check_no_node_waits(&self, cluster: &Cluster) {
        for process in self.referee().connecting.values() {
            if !cluster.has_crashed(process) && !cluster.is_broken(process.index) {
                cluster.violation(format_args!("{NO_NODE_WAITS}: {} still waits to connect", process.name));
            }
        }
    }
}

pub(super) fn holders(cluster: &Cluster) -> Vec<Held> {
    cluster.grants.valid(cluster, |_| true)
}

fn by_age(mut entries: Vec<Entry>) -> Vec<String> {
    entries.sort_by_key(|entry| (entry.created(), entry.key().name().clone()));
    entries.iter().map(|entry| entry.key().name().to_string()).collect()
}
