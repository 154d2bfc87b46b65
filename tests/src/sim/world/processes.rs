//! The processes of simulated nodes, and which of them can be proven dead.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use ha_core::runtime::{self, BoxFuture, Processes};
use ha_core::{Error, ErrorKind};
use tokio_util::sync::CancellationToken;

use super::cluster::Process;
use crate::sim::plan::Plan;

/// Pids are unique, because no node restarts this often.
const PIDS_PER_NODE: u64 = 1_000_000;

/// The node whose processes cannot be watched, as if `/proc` hid them.
const HIDDEN_NODE: u64 = 1;

fn pid(process: &Process) -> u64 {
    process.index as u64 * PIDS_PER_NODE + process.incarnation
}

/// Whether other processes can identify `process`. If not, it runs as if in another container.
fn is_identified(process: &Process, plan: &Plan) -> bool {
    !process.incarnation.is_multiple_of(if plan.detects_crashes { 4 } else { 2 })
}

/// Whether other processes can observe the exit of `process`.
pub(crate) fn can_be_watched(process: &Process, plan: &Plan) -> bool {
    is_identified(process, plan) && process.index as u64 != HIDDEN_NODE
}

/// The exit signal of each process, by pid.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ended(Arc<Mutex<BTreeMap<u64, CancellationToken>>>);

impl Ended {
    /// Notes that `process` has ended.
    pub(crate) fn add(&self, process: &Process) {
        self.of(process).cancel();
    }

    /// The token that is cancelled when `process` ends.
    pub(crate) fn of(&self, process: &Process) -> CancellationToken {
        self.of_pid(pid(process))
    }

    fn of_pid(&self, pid: u64) -> CancellationToken {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(pid).or_default().clone()
    }
}

/// The view that one process has of the others.
#[derive(Debug)]
pub(crate) struct ProcessTable {
    own: runtime::Process,
    ended: Ended,
}

impl ProcessTable {
    /// The view of `process`.
    pub(crate) fn new(process: &Process, plan: &Plan, ended: &Ended) -> Self {
        let mut own = runtime::Process::unknown();
        if is_identified(process, plan) {
            let pid = u32::try_from(pid(process)).unwrap_or(u32::MAX);
            own = own.in_boot("boot", "pids").with_pid(pid, process.incarnation);
        }
        Self { own, ended: ended.clone() }
    }
}

impl Processes for ProcessTable {
    fn process(&self) -> runtime::Process {
        self.own.clone()
    }

    fn is_gone(&self, process: &runtime::Process) -> bool {
        process.pid.is_some_and(|pid| self.ended.of_pid(pid.into()).is_cancelled())
    }

    fn watch(&self, process: &runtime::Process) -> Result<BoxFuture<'static, ()>, Error> {
        match process.pid.map(u64::from) {
            Some(pid) if pid / PIDS_PER_NODE != HIDDEN_NODE && !self.is_gone(process) => {
                Ok(Box::pin(self.ended.of_pid(pid).cancelled_owned()))
            }
            _ => Err(Error::new(ErrorKind::InvalidInput, "watch process")),
        }
    }
}
