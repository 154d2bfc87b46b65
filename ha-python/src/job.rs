//! Jobs.

use std::time::Duration;

use ha::job::{Run, Schedule};
use pyo3::prelude::*;
use serde_json::json;

use crate::guard::{Guard, Held};
use crate::home::Home;
use crate::node::Node;
use crate::operation::Operation;
use crate::value::Result;

#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Job(Home<ha::job::Job>);

#[derive(FromPyObject)]
#[pyo3(from_item_all)]
struct Options {
    /// Without it, `cron` and `zone` count.
    every: Option<Duration>,
    cron: String,
    zone: String,
    skip_if_late: Option<Duration>,
}

#[pymethods]
impl Job {
    #[new]
    fn new(node: &Node, name: &str, options: Options) -> Result<Self> {
        let schedule = match options.every {
            Some(interval) => Schedule::every(interval)?,
            None => Schedule::cron(&options.cron, &options.zone)?,
        };
        let job = node.get()?.job(name, schedule)?;
        Ok(Self(Home::new(options.skip_if_late.into_iter().fold(job, ha::job::Job::skip_if_late))))
    }

    fn next(&self) -> Result<Operation> {
        let job = self.0.get()?.clone();
        Ok(Operation::of(async move { job.next().await.map(guard) }))
    }

    fn begin_if_due(&self) -> Result<Operation> {
        let job = self.0.get()?.clone();
        Ok(Operation::of(async move { Ok(job.begin_if_due().await?.map(guard)) }))
    }
}

fn guard(run: Run) -> Guard {
    let facts = json!({ "due": run.due(), "previous": run.previous() });
    Guard::new(run.grant(), Held::Run(Box::new(run))).with(facts)
}
