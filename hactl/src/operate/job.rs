//! `hactl job`: mends what the store remembers of a job.

use std::time::Duration;

use ha::job::Schedule;
use serde_json::json;

use super::Operator;
use crate::failure::{Cause, Failure, Result};
use crate::settings::name;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Forgets the last run, such as one that a wrong clock has put into the future
    Forget {
        #[arg(value_parser = name)]
        job: String,
    },
}

impl Command {
    pub(super) async fn run(self, operator: &Operator) -> Result<()> {
        let Self::Forget { job } = self;
        // A record that cannot be read is a reason to forget it, so only a clear "no" stops this.
        let report = operator.settings.read(operator.node.inspect().job(&job)).await;
        if report.is_ok_and(|report| report.found.is_none()) {
            let message = format!("job {job:?} is not there; `hactl status jobs` lists them");
            return Err(Failure::new(Cause::No, message));
        }
        // Forgetting looks at no schedule.
        let handle = operator.node.job(&job, Schedule::every(Duration::from_secs(1))?)?;
        operator.settings.write(handle.forget_last_run()).await?;
        let text = format!("the last run of {job:?} is forgotten; nodes that wait notice it within 30s");
        operator.show(json!({ "job": job, "forgotten": true }), text)
    }
}
