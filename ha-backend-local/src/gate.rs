//! The gate in front of SQLite's write lock. A waiter sleeps, and can ask which process is inside.
//!
//! The gate is an `fcntl` lock, which belongs to a *process* and not to a descriptor. The kernel
//! releases it when the process dies, even if a forked child still has the descriptor. A process
//! never opens the file twice, because closing any descriptor of it releases the lock.
//!
//! The file also holds the revision of the latest commit. A database that is behind it was
//! restored.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::thread;
use std::time::Duration;

use rustix::fs::{FlockOperation, fcntl_lock};
use rustix::io::Errno;
use rustix::process::{Flock, FlockOffsetType, FlockType, fcntl_getlk};

use crate::files::access;
use ha_core::log;

/// The pause after the kernel has reported a deadlock.
const CIRCLE: Duration = Duration::from_millis(1);

/// The gate of one store in this process.
#[derive(Debug)]
pub(crate) struct Gate(File);

/// This process is inside the gate until the guard is dropped.
#[derive(Debug)]
#[must_use = "dropping it leaves the gate"]
pub(crate) struct GateGuard<'a>(&'a Gate);

impl Gate {
    /// Opens the file of the gate, and creates it if needed.
    pub(crate) fn open(folder: &Path) -> io::Result<Self> {
        let mut options = access::options();
        let file = options.read(true).write(true).create(true).truncate(false).open(folder.join("gate"))?;
        Ok(Self(file))
    }

    /// Gives the file to the users who may write `model`. It uses the open descriptor, because
    /// closing a second one would release the lock.
    pub(crate) fn copy_access(&self, model: &Path) {
        access::copy_access(&self.0, model);
    }

    /// Waits without a time limit until no other process is inside.
    pub(crate) fn enter(&self) -> io::Result<GateGuard<'_>> {
        loop {
            match fcntl_lock(&self.0, FlockOperation::LockExclusive) {
                Err(Errno::INTR) => {}
                // The kernel sees processes, not threads. Two processes that share two stores can
                // seem deadlocked. A thread inside one gate never waits for another, so the cycle
                // resolves itself.
                Err(Errno::DEADLK) => thread::sleep(CIRCLE),
                result => return Ok(result.map(|()| GateGuard(self))?),
            }
        }
    }

    /// Records that the database has reached `revision`. The caller is inside, and has committed.
    pub(crate) fn record(&self, revision: i64) {
        // The second copy exposes a read in the middle of this write.
        let copies = [revision.to_le_bytes(), (!revision).to_le_bytes()];
        if let Err(error) = self.0.write_all_at(copies.as_flattened(), 0) {
            log::debug!(%error, "cannot record the revision; a restore may go unnoticed");
        }
    }

    /// A revision that the database has reached, or 0. An earlier release records none.
    pub(crate) fn recorded(&self) -> i64 {
        let mut copies = [[0; 8]; 2];
        let is_read = self.0.read_exact_at(copies.as_flattened_mut(), 0).is_ok();
        let [revision, inverse] = copies.map(i64::from_le_bytes);
        if is_read && revision == !inverse { revision } else { 0 }
    }

    /// The other process that is inside, if any. Zero is one of another pid namespace.
    pub(crate) fn occupant(&self) -> Option<i32> {
        let wanted = Flock {
            start: 0,
            length: 0,
            pid: None,
            typ: FlockType::WriteLock,
            offset_type: FlockOffsetType::Set,
        };
        let found = fcntl_getlk(&self.0, &wanted).ok()??;
        Some(found.pid.map_or(0, rustix::process::Pid::as_raw_pid))
    }
}

impl Drop for GateGuard<'_> {
    fn drop(&mut self) {
        if let Err(error) = fcntl_lock(&self.0.0, FlockOperation::Unlock) {
            log::error!(%error, "cannot leave the gate of the local store: no other process can write");
        }
    }
}
