//! Jobs.

use std::sync::Arc;
use std::time::Duration;

use ha::inspect::Timestamp;
use ha::job::{Run, Schedule};
use ha::runtime::Runtime;
use pyo3::prelude::*;
use serde_json::json;

use crate::guard::{Guard, Held, Interruption, watchdog_of};
use crate::home::Home;
use crate::node::Node;
use crate::operation::Operation;
use crate::value::Result;

#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Job(Home<Timed>);

/// The core keeps a deadline only in its own loop, and Python has the loop here.
#[derive(Clone)]
struct Timed {
    job: ha::job::Job,
    schedule: Schedule,
    deadline: Option<Duration>,
    runtime: Arc<dyn Runtime>,
}

#[derive(FromPyObject)]
#[pyo3(from_item_all)]
struct Options {
    /// Without it, `cron` and `zone` count.
    every: Option<Duration>,
    cron: String,
    zone: String,
    skip_if_late: Option<Duration>,
    deadline: Option<Duration>,
}

#[pymethods]
impl Job {
    #[new]
    fn new(node: &Node, name: &str, options: Options) -> Result<Self> {
        let schedule = match options.every {
            Some(interval) => Schedule::every(interval)?,
            None => Schedule::cron(&options.cron, &options.zone)?,
        };
        let job = node.get()?.job(name, schedule.clone())?;
        let job = options.skip_if_late.into_iter().fold(job, ha::job::Job::skip_if_late);
        if options.deadline == Some(Duration::ZERO) {
            let refusal = ha::Error::new(ha::ErrorKind::InvalidInput, "set the deadline of job");
            let reason = "no run can end within zero seconds; for no limit, set no deadline";
            return Err(refusal.on(format_args!("{name:?}")).because(reason).into());
        }
        let job = options.deadline.into_iter().fold(job, ha::job::Job::with_deadline);
        Ok(Self(Home::new(Timed {
            job,
            schedule,
            deadline: options.deadline,
            runtime: watchdog_of(node.get()?),
        })))
    }

    fn next(&self) -> Result<Operation> {
        let timed = self.0.get()?.clone();
        Ok(Operation::of(async move { Ok(timed.guard(timed.job.next().await?)) }))
    }

    fn begin_if_due(&self) -> Result<Operation> {
        let timed = self.0.get()?.clone();
        Ok(Operation::of(async move { Ok(timed.job.begin_if_due().await?.map(|run| timed.guard(run))) }))
    }

    /// Both times are milliseconds since 1970.
    fn next_after(&self, time: u64) -> Result<Option<u64>> {
        Ok(self.0.get()?.schedule.next_after(Timestamp::from_millis(time)).map(Timestamp::as_millis))
    }

    fn forget_last_run(&self) -> Result<Operation> {
        let job = self.0.get()?.job.clone();
        Ok(Operation::of(async move { job.forget_last_run().await }))
    }
}

impl Timed {
    fn guard(&self, run: Run) -> Guard {
        let facts =
            json!({ "due": run.due(), "previous": run.previous(), "requested_by": run.requested_by() });
        let guard = Guard::new(run.grant(), Held::Run(Box::new(run))).with(facts);
        let Some(limit) = self.deadline else { return guard };
        let runtime = Arc::clone(&self.runtime);
        let end = self.runtime.now() + limit;
        guard.interrupted_by(&*self.runtime, async move {
            runtime.sleep_until(end).await;
            Interruption::Overdue(limit)
        })
    }
}
