//! The members of a set of partitions, and the operator who changes its names.

use super::{BAD_PARTITIONS_BLAME_NOBODY, REMOVALS_ARE_TOLD};
use std::collections::VecDeque;
use std::time::Duration;

use ha_core::group::Profile;
use ha_core::partition::{DrainPolicy, OwnedPartition, Partition, Partitions};
use ha_core::{Coordinator, Error, Failure, Grant};

use super::scene::{Hang, Recipe, Scene, Sickness};
use super::truth::{Hung, Run};
use super::{NAME, Node, WORKERS};

const COUNT: usize = 12;
/// In one scene, only the first node can run the names that begin like this.
const PINNED: &str = "pinned";
/// In that scene it loses its session at this time, and its later work is healthy.
const CUT_AT: Duration = Duration::from_secs(30);
/// How long healthy work takes to stop.
const STOPPING: Duration = Duration::from_millis(30);

impl Node {
    fn count(&self) -> usize {
        if self.scene().sickness == Sickness::BadPartition { WORKERS } else { COUNT }
    }

    fn partitions(&self, node: &Coordinator) -> Result<Partitions, Error> {
        let set = match self.scene().recipe {
            Recipe::Names => node.named_partitions(NAME)?,
            _ => node.partitions(NAME, self.count() as u32)?,
        };
        let set = set.drain(Duration::from_secs(2), DrainPolicy::Wait);
        let is_first = self.process.index == 0;
        let profile = Profile::new();
        Ok(match self.scene().sickness {
            Sickness::None => set.drain_at_shutdown(),
            Sickness::BadPartition => set.min_members(WORKERS),
            Sickness::Slow => set.drain(Duration::from_secs(5), DrainPolicy::Wait),
            Sickness::Hangs(Hang::AtLimit) => set.profile(profile.at_most(COUNT as u32 / 2)),
            Sickness::Hangs(Hang::Evicted) => set.drain(Duration::from_secs(2), DrainPolicy::Evict),
            Sickness::Hangs(Hang::BeyondSession) if !is_first => set.profile(profile.can_run(["name*"])),
            Sickness::OtherSettings if is_first => {
                set.profile(profile.at_most(1).weight(9)).min_members(2).keep_for(Duration::from_secs(3))
            }
            Sickness::LongProfile if is_first => {
                set.profile(profile.state("x".repeat(550 + self.below(280) as usize)))
            }
            _ => set,
        })
    }

    /// Keeps removing a name, and adding the one that has been out of the list for longest.
    pub(super) async fn change_names(&self, node: &Coordinator) -> Result<(), Error> {
        let sickness = self.scene().sickness;
        let name = |number: usize| match sickness {
            Sickness::Hangs(Hang::BeyondSession) if number.is_multiple_of(3) => format!("{PINNED}-{number}"),
            Sickness::LongProfile => format!("name-{number:090}"),
            _ => format!("name-{number}"),
        };
        let names = node.named_partitions(NAME)?.names();
        let mut listed = Vec::from_iter((0..COUNT).map(name));
        let mut spare = VecDeque::from_iter((COUNT..2 * COUNT).map(name));
        listed.iter().for_each(|name| self.truth().want(name, self.now()));
        names.set(1, &listed).await?;
        while let Some(new) = spare.pop_front() {
            self.rest(10, if sickness == Sickness::None { 600 } else { 6_000 }).await;
            let old = listed.swap_remove(self.below(COUNT as u64) as usize);
            self.truth().unwant(&old);
            names.remove([&old]).await?;
            self.truth().want(&new, self.now());
            names.add([&new]).await?;
            listed.push(new);
            spare.push_back(old);
        }
        Ok(())
    }

    pub(super) async fn own_partitions(&self, node: &Coordinator) -> Result<(), Error> {
        let set = self.partitions(node)?;
        if self.scene().recipe == Recipe::Numbers && self.truth().wanted() == 0 {
            (0..self.count()).for_each(|number| self.truth().want(&number.to_string(), self.now()));
        }
        if !matches!(self.scene().sickness, Sickness::Hangs(_)) {
            return set.run_with((), |(), partition, grant| self.serve(partition, grant)).await;
        }
        if self.scene().sickness == Sickness::Hangs(Hang::BeyondSession) && self.process.index == 0 {
            self.spawn(self.clone().lose_session());
        }
        // `run_with` would drop work that hangs. A thread cannot be dropped.
        let mut ownership = set.join().await?;
        while let Some(owned) = ownership.next().await {
            self.spawn(self.clone().serve_in_thread(owned));
        }
        Ok(())
    }

    /// Runs the partitions until the node shuts down, which a failure of its work makes it do.
    pub(super) async fn own_until_failure(&self, node: &Coordinator) -> Result<(), Error> {
        if self.truth().wanted() == 0 {
            (0..COUNT).for_each(|number| self.truth().want(&number.to_string(), self.now()));
        }
        let mut ownership = self.partitions(node)?.join().await?;
        while let Some(owned) = ownership.next().await {
            self.spawn(self.clone().serve_or_exit(owned));
        }
        Ok(())
    }

    async fn serve_or_exit(self, owned: OwnedPartition) {
        let serve = self.serve(owned.partition().clone(), owned.grant());
        if let Some(Err(_)) = owned.cancellation().run_until_cancelled(serve).await {
            owned.report_fatal_failure("connection refused");
            self.own.gives_up.notify_waiters();
        }
    }

    async fn lose_session(self) {
        self.sleep_until(CUT_AT).await;
        self.cut_off(&self.process, self.plan.ttl * 2);
    }

    fn start(&self, partition: &Partition, grant: &Grant, is_useful: bool) {
        let run = Run { process: self.process.clone(), grant: grant.clone(), is_useful };
        self.truth().start(&self.cluster, partition.name(), run);
    }

    async fn serve(&self, partition: Partition, grant: Grant) -> Result<(), Failure> {
        let sickness = self.scene().sickness;
        let is_bad = sickness == Sickness::BadPartition && partition.name() == "0";
        let fails = || (sickness.fails() || is_bad) && self.is_sick();
        self.start(&partition, &grant, !fails());
        let until_sick = async {
            self.sleep_until(Scene::SICK_AT + self.millis(0, 500)).await;
            if !fails() {
                std::future::pending().await
            }
        };
        tokio::select! {
            biased;
            () = partition.revoked() => {}
            () = until_sick => {
                self.truth().set_useful(partition.name(), &grant, false);
                return Err("connection refused".into());
            }
        }
        if sickness == Sickness::BadPartition && !is_bad && self.is_sick() {
            self.truth().violation(format!("{BAD_PARTITIONS_BLAME_NOBODY}: the healthy {partition} moves"));
        }
        if partition.is_removed() && self.truth().is_wanted(partition.name()) {
            self.truth().violation(format!(
                "{REMOVALS_ARE_TOLD}: {partition} only moves, and is told that it was removed"
            ));
        }
        self.sleep(STOPPING * if sickness == Sickness::Slow && self.is_sick() { 100 } else { 1 }).await;
        Ok(())
    }

    async fn serve_in_thread(self, owned: OwnedPartition) {
        let partition = owned.partition();
        let name = partition.name();
        let began = self.now();
        self.start(&partition, &owned.grant(), true);
        owned.cancellation().run_until_cancelled(owned.revoked()).await;
        let is_spared = match self.scene().sickness {
            Sickness::Hangs(Hang::BeyondSession) => began > CUT_AT,
            Sickness::Hangs(Hang::Evicted) => began > Scene::SICK_AT,
            _ => false,
        };
        if !self.is_sick() || is_spared {
            return self.sleep(STOPPING).await;
        }
        self.truth().hang(name, Hung { grant: owned.grant(), is_pinned: name.starts_with(PINNED) });
        if !self.truth().is_wanted(name) {
            self.sleep(Duration::from_secs(1)).await;
            if owned.is_valid() && !partition.is_removed() {
                self.truth()
                    .violation(format!("{REMOVALS_ARE_TOLD}: {name} was removed, and is told that it moves"));
            }
        }
        self.sleep_until(self.scene().recovers_at()).await;
        self.truth().end_hanging(name);
    }
}
