//! Partitions with names, whose list all nodes change.
//!
//! The work ends early or late after a revocation, and drains at a shutdown on every second node.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ha_core::group::Profile;
use ha_core::partition::planner::Sticky;
use ha_core::partition::{Names, OwnedPartition};
use ha_core::spi::{Entry, Operation, Revision, SessionId};
use ha_core::{Coordinator, Error};

use super::Owners;
use crate::sim::counters::Counter;
use crate::sim::grants::Held;
use crate::sim::node::Node;
use crate::sim::recorder::is_in;
use crate::sim::rules::rules;
use crate::sim::workload::Ailment;
use crate::sim::world::cluster::Cluster;
use crate::sim::world::store::server::CommitObserver;

rules! {
    /// After the faults, as many names of the list run as fit, in even shares (G371).
    Y2 NAMES_RUN: Alone,
    /// In the end, each grant is younger than the latest addition of its name (G372).
    Y3 READDED_NAMES_RESTART: Alone,
    /// In the end, exactly the names of the list have numbers (G372).
    Y4 NUMBERS_FOLLOW_NAMES: Alone,
    /// A list adds names only while its version is the latest (G373).
    Y5 OLD_LISTS_ADD_NOTHING: OneStore,
    /// A member never has more valid grants than its limit (G374).
    Y6 MEMBERS_KEEP_THEIR_LIMIT: Always,
}

pub(super) const SET: &str = "tenants";
const NAMES: [&str; 6] = ["a", "b", "c", "d", "e", "f"];

/// How many partitions a member runs at most. In some runs that is too few for all names.
fn limit(cluster: &Cluster) -> usize {
    cluster.plan.options.one_of("at most", &[1, 2, 100])
}

impl Node<Owners> {
    pub(super) async fn own_names(&self, coordinator: &Coordinator) -> Result<(), Error> {
        let set = coordinator.named_partitions(SET)?.profile(Profile::new().at_most(limit(self) as u32));
        let standbys = self.plan.options.one_of("standbys", &[0, 1]);
        let mut set = self.with_options(set).planner(Sticky::new().standbys(standbys));
        if self.process.index.is_multiple_of(2) {
            set = set.drain_at_shutdown().rebalance_after(Duration::from_secs(2));
        }
        self.spawn(self.clone().change_list(set.names()));
        while !self.process.stop.is_cancelled() {
            if let Ok(mut ownership) = set.join().await {
                while let Some(owned) = ownership.next().await {
                    let held = running(self).iter().filter(|it| it.process.node == self.process.node).count();
                    self.require(
                        held <= limit(self),
                        format_args!("{MEMBERS_KEEP_THEIR_LIMIT}: {} runs {held}", self.process.name),
                    );
                    self.spawn(self.clone().work(owned));
                }
            }
            self.rest(0, 200).await;
        }
        Ok(())
    }

    async fn work(self, owned: OwnedPartition) {
        if self.ailment() == Some(Ailment::Fails) {
            self.rest(0, 500).await;
            return owned.restart();
        }
        let drain = async {
            owned.revoked().await;
            self.counters.add(Counter::Revoked);
            self.rest(0, if self.chance(333) && !self.is_healed() { 3_000 } else { 30 }).await;
        };
        owned.cancellation().run_until_cancelled(drain).await;
    }

    async fn change_list(self, names: Names) {
        while !self.is_healed() {
            self.ask(self.change(&names)).await;
            self.rest(0, 8_000).await;
        }
    }

    async fn change(&self, names: &Names) -> Result<(), Error> {
        let choice = self.below(5);
        let mut some = Vec::from_iter(NAMES.into_iter().filter(|_| self.chance(500)).map(str::to_owned));
        if choice < 2 {
            // Each list has its version among its names.
            let version = self.recorder.number();
            some.push(version.to_string());
            return names.set(version, some).await.map(drop);
        }
        if choice < 4 {
            names.remove(&some).await?;
        }
        if choice > 2 {
            names.add(&some).await?;
        }
        Ok(())
    }
}

fn running(cluster: &Cluster) -> Vec<Held> {
    cluster.grants.valid(cluster, |object| object.recipe == "partition" && object.name == SET)
}

fn stored(cluster: &Cluster, part: &str) -> BTreeMap<String, Entry> {
    let entries = cluster.stored(&["partition", SET, part]);
    entries.into_iter().map(|entry| (entry.key().name().to_string(), entry)).collect()
}

pub(super) fn check_end(cluster: &Cluster) {
    let [list, numbers, members] = ["names", "numbers", "members"].map(|part| stored(cluster, part));
    let mut shares = BTreeMap::<usize, usize>::new();
    for held in running(cluster) {
        let added = list.get(&held.object.part).map(|entry| entry.created().as_u64());
        let is_fresh = added.is_some_and(|added| added < held.grant.token().as_u64());
        cluster.require(is_fresh, format_args!("{READDED_NAMES_RESTART}: {held} was added at {added:?}"));
        *shares.entry(held.process.index).or_default() += 1;
    }
    let size = members.len().max(1);
    let fitting = list.len().min(members.len() * limit(cluster));
    let is_even = shares.values().all(|share| (fitting / size..=fitting.div_ceil(size)).contains(share));
    let all_run = !members.is_empty() && shares.values().sum::<usize>() == fitting;
    cluster.require(
        is_even && all_run,
        format_args!("{NAMES_RUN}: {size} members run {shares:?} of {:?}", list.keys()),
    );
    cluster.require(
        list.keys().eq(numbers.keys()),
        format_args!("{NUMBERS_FOLLOW_NAMES}: {:?} have numbers", numbers.keys()),
    );
}

pub(super) fn watch(cluster: &Arc<Cluster>) {
    cluster.server.watch_commits(Lists(Arc::clone(cluster)));
}

/// Checks the commits of lists, and crashes assignors right after they have numbered a name.
#[derive(Debug)]
struct Lists(Arc<Cluster>);

impl CommitObserver for Lists {
    fn committed(&self, session: &SessionId, operations: &[Operation], _: Revision) {
        let cluster = &self.0;
        let is_of = |it: &Operation, part| is_in(it.key(), &["partition", SET, part]);
        let added =
            operations.iter().filter(|it| matches!(it, Operation::Create { .. }) && is_of(it, "names"));
        for version in added.filter_map(|it| it.key().name().as_str().parse::<u64>().ok()) {
            let list = stored(cluster, "list").remove("version");
            let latest = list.and_then(|it| serde_json::from_slice::<serde_json::Value>(it.value()).ok());
            cluster.require(
                latest.as_ref().is_some_and(|it| it["version"] == version),
                format_args!("{OLD_LISTS_ADD_NOTHING}: version {version} is written after {latest:?}"),
            );
        }
        if operations.iter().any(|it| is_of(it, "numbers")) {
            cluster.maybe_crash_assignor(session.as_str());
        }
    }
}
