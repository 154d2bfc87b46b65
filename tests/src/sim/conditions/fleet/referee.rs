//! Compares the work of the fleet with what its nodes report.

use super::node::NAME;
use super::{RECIPES_RECOVER, STALLS_ARE_REPORTED};
use std::collections::BTreeMap;

use ha_core::{Coordinator, Health, Standing};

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
    /// How many partitions have to run.
    expected: usize,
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

    /// The health of each living node that does not shut down.
    pub(super) fn healths(&self, cluster: &Cluster) -> Vec<Health> {
        let living = self.nodes.iter().filter(|(process, _)| !cluster.has_crashed(process));
        living.map(|(_, node)| node.health()).filter(|health| !health.closing).collect()
    }

    pub(super) fn sample(&mut self, cluster: &Cluster) {
        if cluster.grants.valid(cluster, |it| it.recipe == "partition" && it.name == NAME).len()
            >= self.expected
        {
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
                cluster.violation(format_args!(
                    "{STALLS_ARE_REPORTED}: {recipe} has stalled, and no node reports it"
                ));
            }
        }
    }

    fn idle_for(&self, span: u64, cluster: &Cluster) -> Vec<&'static str> {
        RECIPES.into_iter().filter(|recipe| self.worked_at[recipe] + span <= cluster.world.now()).collect()
    }

    /// Checks that all recipes work.
    pub(super) fn finish(&self, cluster: &Cluster) {
        for recipe in self.idle_for(nanos(TTL), cluster) {
            cluster.violation(format_args!("{RECIPES_RECOVER}: {recipe} has not resumed"));
        }
        let healths = self.healths(cluster);
        if healths.is_empty() {
            cluster.violation(format_args!("{RECIPES_RECOVER}: no node has connected again"));
        }
        for health in healths.iter().filter(|it| it.session.is_none() || !it.stalls.is_empty()) {
            cluster.violation(format_args!("{RECIPES_RECOVER}: a node has not recovered: {health:?}"));
        }
    }
}
