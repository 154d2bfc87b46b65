//! The failures of the work of a leader or a slot.

use std::sync::Arc;
use std::time::Duration;

use ha::inspect::Kind;
use ha::supervisor::{HOLD_BACK, Rule};
use pyo3::prelude::*;

use crate::home::Home;
use crate::node::Node;
use crate::operation::Operation;
use crate::value::Result;

#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Supervisor(pub(crate) Home<Arc<ha::supervisor::Supervisor>>);

#[pymethods]
impl Supervisor {
    /// Answers the supervisor of an election, or else that of a slot.
    #[staticmethod]
    fn resume(node: &Node, election: Option<&str>, first_pause: Option<Duration>) -> Result<Operation> {
        let node = node.get()?;
        let rule = first_pause.map_or(Rule::LASTING, Rule::restarting_after);
        let log = election.map(|name| node.failures(Kind::Election, name));
        let runtime = node.runtime();
        Ok(Operation::of(async move {
            let supervisor = match log {
                Some(log) => ha::supervisor::Supervisor::resume(log, rule, HOLD_BACK).await,
                None => ha::supervisor::Supervisor::of_process(runtime, rule, HOLD_BACK),
            };
            Ok(Self(Home::new(Arc::new(supervisor))))
        }))
    }

    /// Counts a run of the work, with the reason of its failure if it has failed.
    fn on_end(&self, ran: Duration, failure: Option<&str>) -> Result<()> {
        let supervisor = self.0.get()?;
        supervisor.on_run(ran);
        if let Some(reason) = failure {
            supervisor.on_failure(reason);
        }
        Ok(())
    }

    fn next_pause(&self) -> Result<Duration> {
        Ok(self.0.get()?.next_pause())
    }
}
