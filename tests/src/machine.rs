//! Simulated machines, on which a case starts and kills processes to test proofs of death.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

use ha_core::runtime::{Process, Processes};

/// One boot of a machine, with one pid namespace.
#[derive(Clone, Debug)]
pub(crate) struct Machine {
    id: &'static str,
    boot: &'static str,
    pids: Arc<Mutex<Pids>>,
}

#[derive(Debug, Default)]
struct Pids {
    last: u32,
    gone: BTreeSet<u32>,
}

impl Machine {
    /// A machine that has just been started.
    pub(crate) fn started() -> Self {
        Self { id: "machine", boot: "boot-1", pids: Arc::default() }
    }

    /// The same machine after a reboot. The earlier processes are gone, and their pids cannot be
    /// queried.
    pub(crate) fn restarted(&self) -> Self {
        Self { id: self.id, boot: "boot-2", pids: Arc::default() }
    }

    /// Starts a process.
    pub(crate) fn process(&self) -> Arc<Running> {
        let mut pids = self.pids.lock().unwrap_or_else(PoisonError::into_inner);
        pids.last += 1;
        Arc::new(Running { machine: self.clone(), pid: pids.last })
    }
}

/// A process on a [`Machine`]. It knows its own identity, and which other processes are gone.
#[derive(Debug)]
pub(crate) struct Running {
    machine: Machine,
    pid: u32,
}

impl Running {
    /// Marks the process as gone. The case must stop the work of the process itself.
    pub(crate) fn kill(&self) {
        self.machine.pids.lock().unwrap_or_else(PoisonError::into_inner).gone.insert(self.pid);
    }
}

impl Processes for Running {
    fn process(&self) -> Process {
        let start = u64::from(self.pid) * 100;
        Process::unknown()
            .on_machine(self.machine.id)
            .in_boot(self.machine.boot, "pids")
            .with_pid(self.pid, start)
    }

    fn is_gone(&self, process: &Process) -> bool {
        let pids = self.machine.pids.lock().unwrap_or_else(PoisonError::into_inner);
        process.pid.is_some_and(|pid| pids.gone.contains(&pid))
    }
}
