//! The processes of simulated nodes, and which of them can be proven dead.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

use ha_core::runtime::{self, Processes};

use super::cluster::Process;

/// Each process has a pid of its own, because no node restarts this often.
const PIDS_PER_NODE: u64 = 1_000_000;

/// The processes that have ended, by node and incarnation.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ended(Arc<Mutex<BTreeSet<(u64, u64)>>>);

impl Ended {
    /// Notes that `process` has ended.
    pub(crate) fn add(&self, process: &Process) {
        self.ended().insert((process.index as u64, process.incarnation));
    }

    fn ended(&self) -> std::sync::MutexGuard<'_, BTreeSet<(u64, u64)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The view that one process has of the others. Every second process of a node cannot be
/// identified, as if it ran in another container.
#[derive(Debug)]
pub(crate) struct ProcessTable {
    node: u64,
    incarnation: u64,
    ended: Ended,
}

impl ProcessTable {
    /// The view of `process`.
    pub(crate) fn new(process: &Process, ended: &Ended) -> Self {
        Self { node: process.index as u64, incarnation: process.incarnation, ended: ended.clone() }
    }
}

impl Processes for ProcessTable {
    fn process(&self) -> runtime::Process {
        if self.incarnation.is_multiple_of(2) {
            return runtime::Process::unknown();
        }
        let pid = u32::try_from(self.node * PIDS_PER_NODE + self.incarnation).unwrap_or(u32::MAX);
        runtime::Process::unknown().in_boot("boot", "pids").with_pid(pid, self.incarnation)
    }

    fn is_gone(&self, process: &runtime::Process) -> bool {
        let id = |pid: u32| (u64::from(pid) / PIDS_PER_NODE, u64::from(pid) % PIDS_PER_NODE);
        process.pid.is_some_and(|pid| self.ended.ended().contains(&id(pid)))
    }
}
