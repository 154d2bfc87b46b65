//! The jobs that the operator steers. Services run one of them, and crontabs the other. The
//! operator requests runs, pauses and resumes both, and deletes the second.

use super::{
    A_REQUEST_STARTS_ONE_RUN, HUNG_RUNS_ARE_DROPPED, PAUSED_JOBS_DO_NOT_RUN, REPORTS_KEEP_SUCCESSES,
    RUNNING_JOBS_STAY, RUNS_START_ONCE,
};
use std::collections::BTreeSet;
use std::time::Duration;

use ha_core::job::{Job, Occurrence, Run, Schedule};
use ha_core::steer::{Answer, Steering};
use ha_core::{Error, Grant, Timestamp};

use super::Participant;
use crate::sim::counters::Counter;
use crate::sim::node::Node;

/// The job for which the nodes campaign continuously.
const SERVICE: &str = "nightly";
/// The job that nodes check occasionally. It is often unused, so it can be deleted.
const CRONTAB: &str = "weekly";
const DEADLINE: Duration = Duration::from_millis(300);

/// What the nodes and the operator know of one job.
#[derive(Default)]
pub(super) struct Ledger {
    times: BTreeSet<Timestamp>,
    is_paused: bool,
    /// The requests that were issued and not refused, minus the requested runs that started.
    requests: i64,
    has_succeeded: bool,
}

impl Node<Participant> {
    fn note<T>(&self, job: &'static str, change: impl FnOnce(&mut Ledger) -> T) -> T {
        change(self.ledger().jobs.entry(job).or_default())
    }

    fn job(&self, name: &str) -> Result<Job, Error> {
        self.own.node.job(name, Schedule::every(Duration::from_secs(3))?)
    }

    // A node

    pub(super) async fn serve_job(&self) -> Result<(), Error> {
        if self.below(6) == 0 {
            return Box::pin(self.hang_in_runs()).await;
        }
        let run = self.job(SERVICE)?.next().await?;
        self.check_time(run.due(), run.requested_by());
        self.carry_out(SERVICE, run).await
    }

    /// Runs the job for a while with work that never ends.
    async fn hang_in_runs(&self) -> Result<(), Error> {
        let world = &self.world;
        let job = self.job(SERVICE)?.with_deadline(DEADLINE);
        let hang = |(), run: Occurrence| {
            self.check_time(run.due(), run.requested_by());
            self.on_begun(SERVICE, &run, run.requested_by());
            let since = world.now();
            async move {
                // Two sleeps give a node that was frozen some time after it resumes.
                for _ in 0..2 {
                    world.sleep(2 * DEADLINE).await;
                }
                self.forbid(
                    true,
                    format_args!("{HUNG_RUNS_ARE_DROPPED}: work from {since} has outlived its deadline"),
                );
                Ok(())
            }
        };
        tokio::select! {
            biased;
            ended = job.run_with((), hang) => ended,
            () = self.rest(0, 8_000) => Ok(()),
        }
    }

    fn check_time(&self, due: Timestamp, requested_by: Option<&str>) {
        let is_new = self.note(SERVICE, |job| job.times.insert(due));
        self.forbid(!is_new && requested_by.is_none(), format_args!("{RUNS_START_ONCE}: {due:?} ran twice"));
    }

    pub(super) async fn serve_crontab(self) {
        while self.goes_on() {
            let turn = async {
                let Some(run) = self.job(CRONTAB)?.begin_if_due().await? else { return Ok(()) };
                self.carry_out(CRONTAB, run).await
            };
            if Box::pin(turn).await.is_err() {
                self.counters.add(Counter::Failed);
            }
            self.rest(0, 15_000).await;
        }
    }

    fn on_begun(&self, name: &'static str, run: &Grant, requested_by: Option<&str>) {
        self.counters.add(Counter::JobRun);
        self.was_granted(run);
        if requested_by.is_some() {
            let left = self.note(name, |job| {
                job.requests -= 1;
                job.requests
            });
            self.forbid(
                left < 0,
                format_args!("{A_REQUEST_STARTS_ONE_RUN}: a request for {name} has started two runs"),
            );
        }
    }

    async fn carry_out(&self, name: &'static str, run: Run) -> Result<(), Error> {
        self.on_begun(name, &run, run.requested_by());
        self.check_run(name, &run);
        self.rest(0, 1_000).await;
        self.check_run(name, &run);
        match self.below(4) {
            0 => run.finish().await.map(|()| self.note(name, |job| job.has_succeeded = true)),
            1 => run.time_out(Duration::from_secs(1)).await,
            _ => run.fail("no luck").await,
        }
    }

    fn check_run(&self, name: &'static str, run: &Run) {
        if !run.is_valid() {
            return;
        }
        let is_paused = self.note(name, |job| job.is_paused);
        let is_deleted = self.stored(&["job", name, "history"]).is_empty();
        let token = run.token();
        self.forbid(
            is_paused,
            format_args!("{PAUSED_JOBS_DO_NOT_RUN}: {name} is paused, and run {token} is valid"),
        );
        self.forbid(is_deleted, format_args!("{RUNNING_JOBS_STAY}: {name} was deleted during run {token}"));
    }

    // The operator

    pub(super) async fn operate_jobs(self) {
        while !self.is_healed() {
            let timeout = Duration::from_millis(self.below(2_000));
            let command = self.command_job(self.own.node.steer().timeout(timeout));
            if let Some(Ok(Some(counter))) = self.maybe_drop(timeout, command).await {
                self.counters.add(counter);
            }
            self.await_own_commits().await;
        }
    }

    /// Issues one command. Returns the counter to increment, if it succeeded and has one.
    async fn command_job(&self, steering: Steering) -> Result<Option<Counter>, Error> {
        let name = if self.below(3) == 0 { CRONTAB } else { SERVICE };
        let (counter, answer) = match self.below(12) {
            0..=2 => {
                self.note(name, |job| job.requests += 1);
                let answer = steering.run_job(name).await?;
                self.note(name, |job| job.requests -= i64::from(matches!(answer, Answer::Refused(_))));
                (Counter::JobRequested, answer)
            }
            3 | 4 => {
                let answer = steering.pause_job(name).await?;
                self.note(name, |job| job.is_paused |= answer == Answer::Done);
                (Counter::JobPaused, answer)
            }
            5 | 6 => {
                self.note(CRONTAB, |job| job.is_paused = false);
                (Counter::JobDeleted, steering.delete_job(CRONTAB).await?)
            }
            7 => return self.check_report().await.map(|()| None),
            _ => {
                self.note(name, |job| job.is_paused = false);
                return steering.resume_job(name).await.map(|_| None);
            }
        };
        Ok((answer == Answer::Done).then_some(counter))
    }

    async fn check_report(&self) -> Result<(), Error> {
        let has_succeeded = self.note(SERVICE, |job| job.has_succeeded);
        let Some(info) = self.own.node.inspect().job(SERVICE).await?.found else { return Ok(()) };
        self.forbid(
            (has_succeeded && info.last_success.is_none()) || info.history.len() > 10,
            format_args!(
                "{REPORTS_KEEP_SUCCESSES}: the report has lost a success, or has too many runs: {info:?}"
            ),
        );
        Ok(())
    }
}
