//! `hactl job`: runs, pauses, resumes, deletes and repairs a job.

use std::time::Duration;

use ha::job::Schedule;
use serde_json::json;

use super::{Operator, steer};
use crate::failure::{Cause, Failure, Result};
use crate::settings::{duration, name};

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Requests one run now, outside the schedule, and waits until a node has started it
    Run {
        #[arg(value_parser = name)]
        job: String,
        /// How long to wait; the request remains after a timeout
        #[arg(long, value_name = "TIME", value_parser = duration, default_value = "30s")]
        wait: Duration,
    },
    /// Prevents new runs, and waits for a run in progress to finish
    Pause {
        #[arg(value_parser = name)]
        job: String,
        /// How long to wait; the job stays paused after a timeout
        #[arg(long, value_name = "TIME", value_parser = duration, default_value = "30s")]
        wait: Duration,
        /// Pauses the job even if no node has used it yet
        #[arg(long)]
        absent: bool,
    },
    /// Resumes a paused job; the most recent missed run starts immediately
    Resume {
        #[arg(value_parser = name)]
        job: String,
    },
    /// Deletes a job that no node uses, with its history
    Delete {
        #[arg(value_parser = name)]
        job: String,
    },
    /// Clears the run history, for example after a wrong clock recorded a run in the future
    Forget {
        #[arg(value_parser = name)]
        job: String,
    },
}

impl Command {
    pub(super) async fn run(self, operator: &Operator) -> Result<()> {
        let steering = operator.node.steer();
        let answer = match self {
            Self::Run { job, wait } => steering.timeout(wait).run_job(&job).await?,
            Self::Pause { job, wait, absent } => {
                let steering = if absent { steering.even_if_absent() } else { steering };
                steering.timeout(wait).pause_job(&job).await?
            }
            Self::Resume { job } => steering.resume_job(&job).await?,
            Self::Delete { job } => steering.delete_job(&job).await?,
            Self::Forget { job } => return forget(operator, &job).await,
        };
        steer::report(operator, answer)
    }
}

async fn forget(operator: &Operator, job: &str) -> Result<()> {
    // An unreadable record is a reason to forget the job, so fail only if it is missing.
    let report = operator.settings.read(operator.node.inspect().job(job)).await;
    if report.is_ok_and(|report| report.found.is_none()) {
        let message = format!("job {job:?} is not there; `hactl status jobs` lists them");
        return Err(Failure::new(Cause::No, message));
    }
    // `forget` ignores the schedule.
    let handle = operator.node.job(job, Schedule::every(Duration::from_secs(1))?)?;
    operator.settings.write(handle.forget_last_run()).await?;
    let text = format!("the last run of {job:?} is forgotten; nodes that wait notice it within 30s");
    operator.show(json!({ "job": job, "forgotten": true }), text)
}
