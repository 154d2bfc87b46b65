//! The workers and the trackers of a work-set.

use std::time::Duration;

use ha_core::work_set::{Attempt, Retry, WorkSet};
use ha_core::{Coordinator, Error, Failure};

use super::scene::{Recipe, Sickness};
use super::{NAME, Node};

const BACKLOG: usize = 12;
const POLL_EVERY: Duration = Duration::from_secs(2);
/// An item dies after so many failures.
const FAILURES_MAX: u32 = 6;

impl Node {
    fn work_set(&self, node: &Coordinator) -> Result<WorkSet<u8>, Error> {
        let failures = match (self.scene().recipe, self.scene().sickness) {
            (Recipe::Items, Sickness::AllFail) => 1,
            (_, Sickness::AllFail) => u32::MAX,
            _ => FAILURES_MAX,
        };
        let deaths = if self.scene().sickness == Sickness::Crashes { 2 } else { 100 };
        let retry =
            Retry::default().backoff_max(Duration::from_secs(1)).max_failures(failures).max_abandons(deaths);
        let work =
            node.work_set(NAME)?.retry(retry.consecutive_failures(true)).deadline(Duration::from_secs(3));
        Ok(match (self.scene().recipe, self.has_other_settings()) {
            (Recipe::Trackers, false) => work.keep(100),
            (Recipe::Trackers, true) => work.keep(2),
            (_, false) => work,
            (_, true) => work.prefetch(8),
        })
    }

    /// Adds the executions, or keeps a backlog of items.
    pub(super) async fn add_items(&self, node: &Coordinator) -> Result<(), Error> {
        let work = self.work_set(node)?;
        let is_tracking = self.scene().recipe == Recipe::Trackers;
        let executions = match self.scene().sickness {
            Sickness::Fails => 18 + self.below(30) as usize,
            Sickness::FailsFew => 6,
            _ => 30,
        };
        // Items without a worker would be a problem.
        self.sleep(Duration::from_secs(2)).await;
        for number in 0.. {
            while self.truth().wanted() >= if is_tracking { executions } else { BACKLOG } {
                self.sleep(Duration::from_millis(if is_tracking { 10_000 } else { 100 })).await;
            }
            let id = format!("item-{number}");
            self.truth().want(&id, self.now());
            drop(work.add(&id, &0).await?);
        }
        Ok(())
    }

    pub(super) async fn handle_items(&self, node: &Coordinator) -> Result<(), Error> {
        let concurrency = if self.scene().recipe == Recipe::Trackers { 8 } else { 2 };
        self.work_set(node)?.run_with(concurrency, (), |(), attempt| self.handle(attempt)).await
    }

    async fn handle(&self, item: Attempt<u8>) -> Result<(), Failure> {
        let id = item.id();
        self.truth().attempted(&self.process, self.now());
        if self.scene().recipe == Recipe::Trackers {
            self.attempt(Duration::from_millis(20)).await?;
            self.truth().polled(id, self.now(), self.now() + POLL_EVERY);
            return Err(Failure::retry_after(POLL_EVERY, "still running"));
        }
        let result = self.attempt(Duration::from_millis(400)).await;
        if result.is_ok() || self.scene().sickness == Sickness::AllFail {
            self.truth().unwant(id);
        }
        result
    }
}
