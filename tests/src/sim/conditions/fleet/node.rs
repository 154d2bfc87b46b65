//! The program of one node of the fleet.

use super::{RECIPES_RECOVER, ROUTERS_OUTLAST_OUTAGES};
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use ha_core::group::Profile;
use ha_core::partition::Partitions;
use ha_core::work_set::Retention;
use ha_core::{Coordinator, Error, Failure};

use super::{Fleet, PARTITIONS_PER_NODE, SAMPLE_EVERY, TTL, Trouble};
use crate::sim::node::Node;

pub(super) const NAME: &str = "fleet";
/// How long done items are kept.
pub(super) const RETENTION: Duration = Duration::from_secs(8);
/// Longer than any run.
const FOREVER: Duration = Duration::from_secs(600);

pub(super) async fn run(fleet: Arc<Fleet>, node: &Node, coordinator: Coordinator) {
    fleet.referee().connected(&node.process, &coordinator);
    let node = node.with(Member { fleet, coordinator });
    if let Err(error) = Box::pin(node.serve()).await {
        node.require(
            node.own.coordinator.health().closing,
            format_args!("{RECIPES_RECOVER}: a recipe has given up: {error}"),
        );
    }
}

struct Member {
    fleet: Arc<Fleet>,
    coordinator: Coordinator,
}

impl Node<Member> {
    async fn serve(&self) -> Result<(), Error> {
        let node = &self.own.coordinator;
        let count = u32::try_from(self.plan.nodes * PARTITIONS_PER_NODE).unwrap_or(1);
        let partitions = node.partitions(NAME, count)?;
        let (election, semaphore, slots) =
            (node.election(NAME)?, node.semaphore(NAME, 2)?, node.slots(NAME, 2)?);
        let ended = tokio::try_join!(
            self.own(&partitions),
            self.route(&partitions),
            self.play_part(&partitions),
            self.take_turns("election", || election.campaign()),
            self.take_turns("lock", || semaphore.acquire()),
            self.take_turns("slots", || slots.acquire()),
            self.work(),
        );
        ended.map(drop)
    }

    async fn own(&self, partitions: &Partitions) -> Result<(), Error> {
        let mut ownership = partitions.join().await?;
        // The first partition that takes this during a shutdown never stops.
        let hang = Arc::new(tokio::sync::Mutex::new(()));
        while let Some(owned) = ownership.next().await {
            let (hang, node) = (Arc::clone(&hang), self.own.coordinator.clone());
            self.spawn(async move {
                tokio::select! {
                    biased;
                    _ = owned.lost() => {}
                    () = owned.revoked() => {}
                }
                if node.health().closing
                    && let Ok(_hanging) = hang.try_lock()
                {
                    pending::<()>().await;
                }
            });
        }
        Ok(())
    }

    /// Joins the group. One node, which no fault removes for good, also follows members and owners.
    async fn route(&self, partitions: &Partitions) -> Result<(), Error> {
        let group = self.own.coordinator.group(NAME)?;
        let _membership = group.join(Profile::new()).await?;
        if self.process.index != 2 {
            return pending().await;
        }
        loop {
            self.sleep(SAMPLE_EVERY).await;
            let (view, layout) = (group.view().await?, partitions.layout().await?);
            let mut referee = self.own.fleet.referee();
            if view.is_current() && view.len() == referee.healths(&self.cluster).len() {
                referee.worked("group", &self.cluster);
            }
            let is_whole = || {
                view.len() == self.plan.nodes
                    && (0..partitions.count()).all(|id| layout.owner_of(id).is_some())
            };
            if self.own.fleet.trouble == Trouble::Outage && self.own.fleet.cue.is_cancelled() && !is_whole() {
                self.violation(format_args!(
                    "{ROUTERS_OUTLAST_OUTAGES}: a router lacks a member or an owner"
                ));
            }
        }
    }

    /// Does what the fault of the run asks of the first node.
    async fn play_part(&self, partitions: &Partitions) -> Result<(), Error> {
        self.own.fleet.cue.cancelled().await;
        match (self.process.index, self.own.fleet.trouble) {
            (0, Trouble::Absence) => partitions.announce_restart(FOREVER).await,
            (0, Trouble::SlowShutdown) => self.own.coordinator.shutdown(FOREVER).await,
            _ => Ok(()),
        }
    }

    async fn take_turns<G, F>(&self, recipe: &'static str, acquire: impl Fn() -> F) -> Result<(), Error>
    where
        F: Future<Output = Result<G, Error>>,
    {
        loop {
            let _held = acquire().await?;
            self.own.fleet.referee().worked(recipe, &self.cluster);
            self.sleep(TTL / 2).await;
        }
    }

    /// Adds items, and works on those of all nodes.
    async fn work(&self) -> Result<(), Error> {
        let items =
            self.own.coordinator.work_set::<u8>(NAME)?.retention(Retention::default().time(RETENTION));
        let add = async {
            // The survivors of any fault are among the producers.
            if self.process.index > 2 {
                return;
            }
            loop {
                self.sleep(self.up_to(TTL / 2)).await;
                drop(items.add(&self.world.now().to_string(), &0).await);
            }
        };
        let run = items.run_with(2, self, |node, attempt| async move {
            // The judge compares the claims of one item, so in some runs each item gets two.
            if node.own.fleet.trouble == Trouble::Absence && attempt.number() == 1 {
                return Err(Failure::retry_after(Duration::ZERO, "once more"));
            }
            node.own.fleet.referee().worked("work-set", &node.cluster);
            Ok(())
        });
        tokio::join!(add, run).1
    }
}
