//! The recipes in which one node works at a time: a job, an election, a slot and a lock.

use std::time::Duration;

use ha_core::job::Schedule;
use ha_core::{Coordinator, Error, Failure, Grant};

use super::scene::Sickness;
use super::truth::{Hung, Run};
use super::{NAME, Node, Recipe};

const RUN_EVERY: Duration = Duration::from_secs(2);

impl Node {
    pub(super) async fn run_job(&self, node: &Coordinator) -> Result<(), Error> {
        self.want_turn();
        let job = node.job(NAME, Schedule::every(RUN_EVERY)?)?;
        let job = job.with_deadline(RUN_EVERY * if self.has_other_settings() { 10 } else { 1 });
        let run = |(), _| async {
            self.truth().attempted(&self.process, self.now());
            self.attempt(Duration::from_millis(50)).await?;
            self.truth().want(NAME, self.now() + RUN_EVERY);
            Ok(())
        };
        job.run_with((), run).await
    }

    /// Leads, or holds the slot. Each node starts over now and then, so that the others get their turns.
    pub(super) async fn take_turns(&self, node: &Coordinator) -> Result<(), Error> {
        self.want_turn();
        let election = node.election(NAME)?.priority(self.has_other_settings().into());
        let slots = node.slots(NAME, 1)?;
        loop {
            let serve = async {
                if self.scene().recipe == Recipe::Election {
                    election.run_with((), |(), grant| self.hold(grant)).await
                } else {
                    slots.run_with((), |(), _, grant| self.hold(grant)).await
                }
            };
            tokio::select! {
                biased;
                ended = Box::pin(serve) => return ended,
                () = self.until_turn_is_over() => {}
            }
        }
    }

    /// Work that fails on all nodes takes turns by itself.
    async fn until_turn_is_over(&self) {
        self.rest(2_000, 20_000).await;
        if self.scene().sickness == Sickness::AllFail && self.is_sick() {
            self.sleep_until(self.scene().recovers_at()).await;
        }
    }

    async fn hold(&self, grant: Grant) -> Result<(), Failure> {
        self.begin_turn(&grant);
        loop {
            let result = self.attempt(Duration::from_millis(500)).await;
            self.truth().set_useful(NAME, &grant, result.is_ok());
            result?;
        }
    }

    pub(super) async fn take_lock(&self, node: &Coordinator) -> Result<(), Error> {
        self.want_turn();
        let mutex = node.mutex(NAME)?;
        while let Ok(guard) = mutex.acquire().await {
            self.begin_turn(&guard.grant());
            if self.is_sick() && matches!(self.scene().sickness, Sickness::Hangs(_)) {
                self.truth().hang(NAME, Hung { grant: guard.grant(), is_pinned: false });
            }
            if self.attempt(Duration::from_millis(50)).await.is_ok() {
                self.truth().want(NAME, self.now());
            }
            drop(guard);
            self.rest(100, 1_000).await;
        }
        Ok(())
    }

    fn want_turn(&self) {
        if !self.truth().is_wanted(NAME) {
            self.truth().want(NAME, self.now());
        }
    }

    fn begin_turn(&self, grant: &Grant) {
        let run = Run { process: self.process.clone(), grant: grant.clone(), is_useful: false };
        self.truth().start(&self.cluster, NAME, run);
    }
}
