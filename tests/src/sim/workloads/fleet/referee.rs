//! Compares the work of the fleet with what its nodes report.

use std::collections::{BTreeMap, BTreeSet};

use ha_core::{Coordinator, Grant, Health, Standing};

use super::{PARTITIONS_PER_NODE, RECOVERY, TTL};
use crate::sim::counters::Counter;
use crate::sim::world::cluster::{Cluster, Process, nanos};

/// The recipes, by the names that their stalls have.
const RECIPES: [&str; 6] = ["election", "group", "lock", "partitions", "slots", "work-set"];

#[derive(Default)]
pub(super) struct Referee {
    nodes: Vec<(Process, Coordinator)>,
    /// When each recipe was last seen at work.
    worked_at: BTreeMap<&'static str, u64>,
    /// The latest grant of each partition.
    partitions: BTreeMap<u32, Grant>,
    /// How many partitions have to run.
    expected: usize,
    violations: BTreeSet<String>,
}

impl Referee {
    pub(super) fn begin(&mut self, cluster: &Cluster) {
        self.worked_at = RECIPES.map(|recipe| (recipe, cluster.world.now())).into();
        self.expected = cluster.plan.nodes * PARTITIONS_PER_NODE;
    }

    /// This many partitions need not run from now on.
    pub(super) fn excuse(&mut self, partitions: usize) {
        self.expected -= partitions;
    }

    pub(super) fn connected(&mut self, process: &Process, node: &Coordinator) {
        self.nodes.push((process.clone(), node.clone()));
    }

    pub(super) fn worked(&mut self, recipe: &'static str, cluster: &Cluster) {
        cluster.world.note(cluster.world.now());
        self.worked_at.insert(recipe, cluster.world.now());
    }

    pub(super) fn started(&mut self, partition: u32, grant: Grant) {
        if grant.is_valid() && self.partitions.insert(partition, grant).is_some_and(|other| other.is_valid())
        {
            self.violation(format!("Z5: partition {partition} runs twice"));
        }
    }

    pub(super) fn violation(&mut self, text: String) {
        self.violations.insert(text);
    }

    /// The health of each living node that does not shut down.
    pub(super) fn healths(&self, cluster: &Cluster) -> Vec<Health> {
        let living = self.nodes.iter().filter(|(process, _)| !cluster.has_crashed(process));
        living.map(|(_, node)| node.health()).filter(|health| !health.closing).collect()
    }

    pub(super) fn sample(&mut self, cluster: &Cluster) {
        if self.partitions.values().filter(|grant| grant.is_valid()).count() >= self.expected {
            self.worked("partitions", cluster);
        }
        let healths = self.healths(cluster);
        // The nodes report an outage by their sessions, so the time of the recipes begins after it.
        if healths.iter().all(|health| health.session != Some(Standing::Healthy)) {
            return RECIPES.into_iter().for_each(|recipe| self.worked(recipe, cluster));
        }
        for recipe in self.idle_for(nanos(RECOVERY), cluster) {
            if healths.iter().flat_map(|health| &health.stalls).any(|stall| stall.recipe == recipe) {
                cluster.counters.add(Counter::StallReported);
                // The report may end shortly before the work is seen again.
                self.worked_at.insert(recipe, cluster.world.now() - nanos(RECOVERY - TTL));
            } else {
                self.violation(format!("Z2: {recipe} has stalled, and no node reports it"));
            }
        }
    }

    fn idle_for(&self, span: u64, cluster: &Cluster) -> Vec<&'static str> {
        RECIPES.into_iter().filter(|recipe| self.worked_at[recipe] + span <= cluster.world.now()).collect()
    }

    /// Checks that all recipes work, and returns the violations of the run.
    pub(super) fn finish(&mut self, cluster: &Cluster) -> BTreeSet<String> {
        for recipe in self.idle_for(nanos(TTL), cluster) {
            self.violation(format!("Z1: {recipe} has not resumed"));
        }
        let healths = self.healths(cluster);
        if healths.is_empty() {
            self.violation("Z1: no node has connected again".to_owned());
        }
        for health in healths.iter().filter(|it| it.session.is_none() || !it.stalls.is_empty()) {
            self.violation(format!("Z1: a node has not recovered: {health:?}"));
        }
        std::mem::take(self).violations
    }
}
