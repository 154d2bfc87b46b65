//! The candidates of the election, with their heartbeats.

use super::{HEARTBEATS_END_TERMS, VACANCIES_ARE_SHORT, WITHHOLDING_IS_REPORTED};
use std::fmt::Arguments;
use std::sync::Arc;
use std::time::Duration;

use ha_core::election::Leadership;
use ha_core::inspect::Cause;
use ha_core::{Coordinator, Error, Heartbeat};

use super::referee::Room;
use super::{Load, NAME, Scene};

const LIMIT: Duration = Duration::from_millis(500);
/// Two renewals, after each of which a node checks for stalls.
const REPORTED_WITHIN: u64 = 4_000;

type Node = crate::sim::node::Node<Arc<Load>>;

pub(super) async fn run(node: Node) {
    node.own.referee().begin(Room::of_election());
    let ended = match node.own.scene {
        Scene::Withheld { .. } if node.process.index == 0 => node.resign_and_inspect().await,
        Scene::Withheld { is_session } => node.withhold(is_session).await,
        _ => node.lead_in_two_tasks().await,
    };
    node.report(ended.map(drop));
}

impl Node {
    fn violation(&self, text: Arguments<'_>) {
        self.own.referee().violation(text.to_string());
    }

    fn report(&self, ended: Result<(), Error>) {
        if let Err(error) = ended {
            self.violation(format_args!("{VACANCIES_ARE_SHORT}: a candidate has failed: {error}"));
        }
    }

    /// The second task keeps campaigning while the work of the first one hangs.
    async fn lead_in_two_tasks(&self) -> Result<(), Error> {
        let coordinator = self.connect().await;
        let _guests = self.start_guests(&coordinator);
        let node = self.clone();
        let second = coordinator.clone();
        self.spawn(async move { node.report(node.lead(&second).await) });
        self.lead(&coordinator).await
    }

    async fn lead(&self, coordinator: &Coordinator) -> Result<(), Error> {
        let mut election = coordinator.election(NAME)?;
        while self.goes_on() {
            // These replace the heartbeats of the last campaign, which have been dropped.
            let heartbeats = [Heartbeat::new(LIMIT)?, Heartbeat::new(LIMIT)?];
            election = election.term_heartbeat(&heartbeats[0]).term_heartbeat(&heartbeats[1]);
            self.own.referee().begin_waiting(&self.process);
            let leadership = election.campaign().await?;
            self.own.referee().end_waiting(&self.process);
            self.own.referee().granted(self, &self.process);
            self.feed(&heartbeats, 8).await;
            if !leadership.is_valid() {
                self.violation(format_args!(
                    "{HEARTBEATS_END_TERMS}: a leader that feeds its heartbeats has lost its term"
                ));
            }
            // One of the two is no longer fed, or the leader resigns.
            if let Some(fed) = heartbeats.get(self.below(3) as usize) {
                self.hang(&leadership, fed).await;
            }
        }
        Ok(())
    }

    async fn feed(&self, heartbeats: &[Heartbeat], rounds: usize) {
        for _ in 0..rounds {
            self.rest(100, 100).await;
            heartbeats.iter().for_each(Heartbeat::feed);
        }
    }

    async fn hang(&self, leadership: &Leadership, fed: &Heartbeat) {
        self.own.referee().begin_hang(&self.process, leadership.grant());
        self.feed(std::slice::from_ref(fed), 7).await;
        if leadership.is_valid() {
            self.violation(format_args!(
                "{HEARTBEATS_END_TERMS}: a leader that misses a heartbeat has kept its term"
            ));
        }
        self.feed(std::slice::from_ref(fed), 25).await;
        self.own.referee().end_hang(&self.process);
    }

    /// Leads alone, resigns, and then watches the vacancy come and go.
    async fn resign_and_inspect(&self) -> Result<(), Error> {
        let coordinator = self.connect().await;
        let _guests = self.start_guests(&coordinator);
        let leadership = coordinator.election(NAME)?.campaign().await?;
        self.own.referee().granted(self, &self.process);
        self.rest(2_000, 2_000).await;
        leadership.resign().await?;
        for (after, is_withheld) in [(1_000, true), (10_000, false)] {
            self.rest(after, after).await;
            let problems = coordinator.inspect().problems().await?.found.problems;
            if problems.iter().any(|problem| problem.cause == Cause::NoLeader) != is_withheld {
                self.violation(format_args!(
                    "{WITHHOLDING_IS_REPORTED}: withheld: {is_withheld}, but the problems are {problems:?}"
                ));
            }
        }
        Ok(())
    }

    /// Campaigns without feeding, then feeds until it has led once.
    async fn withhold(&self, is_session: bool) -> Result<(), Error> {
        self.rest(500, 500).await;
        let heartbeat = Heartbeat::new(LIMIT)?;
        let adjust = |builder: ha_core::CoordinatorBuilder| {
            if is_session { builder.heartbeat(heartbeat.clone()) } else { builder }
        };
        let coordinator = self.connect_with(&self.process, adjust).await;
        let _guests = self.start_guests(&coordinator);
        let election = coordinator.election(NAME)?;
        let election = if is_session { election } else { election.campaign_while(&heartbeat) };
        let is_reported = || coordinator.health().stalls.iter().any(|stall| stall.cause == "heartbeat");
        let resume = async {
            self.rest(REPORTED_WITHIN, REPORTED_WITHIN).await;
            if !is_reported() {
                self.violation(format_args!("{WITHHOLDING_IS_REPORTED}: a node withholds its candidacy, and its health does not say so"));
            }
            self.own.referee().begin_waiting(&self.process);
            self.feed(std::slice::from_ref(&heartbeat), 100).await;
        };
        let lead = async {
            let leadership = election.campaign().await?;
            self.own.referee().end_waiting(&self.process);
            self.own.referee().granted(self, &self.process);
            leadership.resign().await
        };
        let (led, ()) = tokio::join!(biased; lead, resume);
        if is_reported() {
            self.violation(format_args!(
                "{WITHHOLDING_IS_REPORTED}: a node feeds its heartbeat again, and its health does not say so"
            ));
        }
        led
    }
}
