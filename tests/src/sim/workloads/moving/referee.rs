//! Checks U1 to U4, U6 and U10.

use std::collections::{BTreeMap, BTreeSet};

use ha_core::spi::Entry;
use ha_core::{Error, Grant};

use super::{NAME, SOURCE, Stores};
use crate::sim::counters::Counter;
use crate::sim::world::cluster::{Cluster, Process};

/// How many values keep their order exactly. Later ones may be copied in one commit.
const EXACT_AGES: usize = 8;

#[derive(Debug, Default)]
pub(super) struct Referee {
    /// The latest holder of the lock and of the election.
    holders: BTreeMap<&'static str, (Process, Grant)>,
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

    pub(super) fn granted(&mut self, cluster: &Cluster, process: &Process, what: &'static str, grant: Grant) {
        // A process that was frozen may only now see a grant that ended long ago.
        if !grant.is_valid() {
            return;
        }
        let (name, token) = (&process.name, grant.token());
        cluster.counters.add(Counter::Granted);
        cluster.world.note(token.as_u64());
        let Some((other, earlier)) = self.holders.insert(what, (process.clone(), grant)) else { return };
        if earlier.is_valid() && !cluster.has_crashed(&other) {
            cluster.recorder.violation(format!("U1: {name} has {what} while {} has it", other.name));
        } else if token <= earlier.token() {
            cluster.recorder.violation(format!("U2: {what} has the token {token} after {}", earlier.token()));
        }
    }

    /// The running processes that have a valid grant, and what they hold.
    pub(super) fn holders(&self, cluster: &Cluster) -> impl Iterator<Item = (&Process, &'static str)> {
        let valid = self.holders.iter().filter(|(_, (_, grant))| grant.is_valid());
        valid.map(|(what, (process, _))| (process, *what)).filter(|(it, _)| !cluster.has_crashed(it))
    }

    /// The largest token so far.
    pub(super) fn last_token(&self) -> u64 {
        self.holders.values().map(|(_, grant)| grant.token().as_u64()).max().unwrap_or(0)
    }

    pub(super) fn refused_child(&self, cluster: &Cluster, parent: &Grant, error: &Error) {
        // A holder can outlive a session that its store has forgotten.
        let is_known = self.forgotten_until == 0 && !self.has_rolled_back;
        if is_known && parent.is_valid() && error.to_string().contains("retired") {
            cluster.recorder.violation(format!("U10: the child of a leader is refused: {error}"));
        }
    }

    pub(super) fn claimed(&self, cluster: &Cluster, id: &str, grant: &Grant) {
        if grant.is_valid() && self.completed.contains(id) && !self.has_rolled_back {
            cluster.recorder.violation(format!("U4: the item {id} is claimed after its completion"));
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
                cluster.recorder.violation(format!("U3: store {home} lacks {lost}"));
            }
        }
        let created: BTreeMap<_, _> =
            values.iter().map(|it| (it.key().name().to_string(), it.created())).collect();
        let originals = by_age(self.entries(SOURCE, &["store", NAME]));
        let ages: Option<Vec<_>> = originals.iter().map(|name| created.get(name)).collect();
        let oldest = &originals[..originals.len().min(EXACT_AGES)];
        if !ages.is_some_and(|ages| ages.is_sorted()) || !by_age(values).starts_with(oldest) {
            cluster.recorder.violation(format!("U3: store {home} has other values, or in another order"));
        }
    }

    pub(super) fn check_no_grant_while_sealed(&self, cluster: &Cluster) {
        if !self.is_sealed() || !self.open_stores().is_empty() {
            return;
        }
        for (process, what) in self.referee().holders(cluster) {
            cluster.recorder.violation(format!("U1: {} has {what} on a sealed source", process.name));
        }
    }

    pub(super) fn check_nobody_waits(&self, cluster: &Cluster) {
        let broken = *ha_core::backend::lock(&cluster.broken);
        for process in self.referee().connecting.values() {
            if !cluster.has_crashed(process) && Some(process.index) != broken {
                cluster.recorder.violation(format!("U6: {} still waits to connect", process.name));
            }
        }
    }
}

fn by_age(mut entries: Vec<Entry>) -> Vec<String> {
    entries.sort_by_key(|entry| (entry.created(), entry.key().name().clone()));
    entries.iter().map(|entry| entry.key().name().to_string()).collect()
}
