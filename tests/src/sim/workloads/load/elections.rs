//! The candidates of the election, with their heartbeats.

use std::sync::Arc;
use std::time::Duration;

use ha_core::election::Leadership;
use ha_core::inspect::Cause;
use ha_core::{Coordinator, Error, Heartbeat};

use super::referee::Room;
use super::{Load, NAME, Scene, pause};
use crate::sim::world::cluster::{Cluster, Process};

const LIMIT: Duration = Duration::from_millis(500);
/// Two renewals, after each of which a node checks for stalls.
const REPORTED_WITHIN: u64 = 4_000;

#[derive(Clone)]
struct Node {
    load: Arc<Load>,
    cluster: Arc<Cluster>,
    process: Process,
}

pub(super) async fn run(load: Arc<Load>, cluster: Arc<Cluster>, process: Process) {
    load.referee().begin(Room::of_election());
    let node = Node { load, cluster, process };
    let ended = match node.load.scene {
        Scene::Withheld { .. } if node.process.index == 0 => node.resign_and_inspect().await,
        Scene::Withheld { is_session } => node.withhold(is_session).await,
        _ => node.lead_in_two_tasks().await,
    };
    node.report(ended.map(drop));
}

impl Node {
    fn violation(&self, text: &str) {
        self.load.referee().violation(text.to_owned());
    }

    fn report(&self, ended: Result<(), Error>) {
        if let Err(error) = ended {
            self.violation(&format!("J8: a candidate has failed: {error}"));
        }
    }

    fn elected(&self, leadership: &Leadership) {
        self.load.referee().granted(&self.cluster, &self.process, leadership.grant(), 1);
    }

    /// The second task keeps campaigning while the work of the first one hangs.
    async fn lead_in_two_tasks(&self) -> Result<(), Error> {
        let coordinator = self.cluster.connect(&self.process).await;
        let node = self.clone();
        let second = coordinator.clone();
        self.cluster.spawn(&self.process, async move { node.report(node.lead(&second).await) });
        self.lead(&coordinator).await
    }

    async fn lead(&self, coordinator: &Coordinator) -> Result<(), Error> {
        let mut election = coordinator.election(NAME)?;
        while self.cluster.goes_on(self.cluster.recorder.start()) {
            // These replace the heartbeats of the last campaign, which have been dropped.
            let heartbeats = [Heartbeat::new(LIMIT)?, Heartbeat::new(LIMIT)?];
            election = election.term_heartbeat(&heartbeats[0]).term_heartbeat(&heartbeats[1]);
            self.load.referee().begin_waiting(&self.process);
            let leadership = election.campaign().await?;
            self.load.referee().end_waiting(&self.process);
            self.elected(&leadership);
            self.feed(&heartbeats, 8).await;
            if !leadership.is_valid() {
                self.violation("J6: a leader that feeds its heartbeats has lost its term");
            }
            // One of the two is no longer fed, or the leader resigns.
            if let Some(fed) = heartbeats.get(self.cluster.world.draw(|random| random.below(3)) as usize) {
                self.hang(&leadership, fed).await;
            }
        }
        Ok(())
    }

    async fn feed(&self, heartbeats: &[Heartbeat], rounds: usize) {
        for _ in 0..rounds {
            pause(&self.cluster, 100, 100).await;
            heartbeats.iter().for_each(Heartbeat::feed);
        }
    }

    async fn hang(&self, leadership: &Leadership, fed: &Heartbeat) {
        self.load.referee().set_hung(&self.process, true);
        self.feed(std::slice::from_ref(fed), 7).await;
        if leadership.is_valid() {
            self.violation("J6: a leader that misses a heartbeat has kept its term");
        }
        self.feed(std::slice::from_ref(fed), 25).await;
        self.load.referee().set_hung(&self.process, false);
    }

    /// Leads alone, resigns, and then watches the vacancy come and go.
    async fn resign_and_inspect(&self) -> Result<(), Error> {
        let coordinator = self.cluster.connect(&self.process).await;
        let leadership = coordinator.election(NAME)?.campaign().await?;
        self.elected(&leadership);
        pause(&self.cluster, 2_000, 2_000).await;
        leadership.resign().await?;
        for (after, is_withheld) in [(1_000, true), (10_000, false)] {
            pause(&self.cluster, after, after).await;
            let problems = coordinator.inspect().problems().await?.found.problems;
            if problems.iter().any(|problem| problem.cause == Cause::NoLeader) != is_withheld {
                self.violation(&format!("J9: withheld: {is_withheld}, but the problems are {problems:?}"));
            }
        }
        Ok(())
    }

    /// Campaigns without feeding, then feeds until it has led once.
    async fn withhold(&self, is_session: bool) -> Result<(), Error> {
        pause(&self.cluster, 500, 500).await;
        let heartbeat = Heartbeat::new(LIMIT)?;
        let adjust = |builder: ha_core::CoordinatorBuilder| {
            if is_session { builder.heartbeat(heartbeat.clone()) } else { builder }
        };
        let coordinator = self.cluster.connect_with(&self.process, adjust).await;
        let election = coordinator.election(NAME)?;
        let election = if is_session { election } else { election.heartbeat(&heartbeat) };
        let is_reported = || coordinator.health().stalls.iter().any(|stall| stall.cause == "heartbeat");
        let resume = async {
            pause(&self.cluster, REPORTED_WITHIN, REPORTED_WITHIN).await;
            if !is_reported() {
                self.violation("J9: a node withholds its candidacy, and its health does not say so");
            }
            self.load.referee().begin_waiting(&self.process);
            self.feed(std::slice::from_ref(&heartbeat), 100).await;
        };
        let lead = async {
            let leadership = election.campaign().await?;
            self.load.referee().end_waiting(&self.process);
            self.elected(&leadership);
            leadership.resign().await
        };
        let (led, ()) = tokio::join!(biased; lead, resume);
        if is_reported() {
            self.violation("J9: a node feeds its heartbeat again, and its health does not say so");
        }
        led
    }
}
