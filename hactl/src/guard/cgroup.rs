//! A control group for one command, where this user may make one (`Delegate=yes`).
//!
//! It is the only way to kill a descendant that became another user, as by `sudo`.

use std::fs;
use std::path::PathBuf;

use rustix::process::{Pid, geteuid, getpid};

use super::tree::ignore;

/// Where the unified hierarchy is mounted: alone, or beside the old ones.
const MOUNTS: [&str; 2] = ["/sys/fs/cgroup", "/sys/fs/cgroup/unified"];

/// Removed when it is dropped.
#[derive(Debug)]
pub(super) struct Cgroup(PathBuf);

impl Cgroup {
    /// Makes the group of this keeper. Root needs none, because it may kill any process.
    pub(super) fn create() -> Option<Self> {
        let path = path(getpid()).filter(|_| !geteuid().is_root())?;
        fs::create_dir(&path).ok().map(|()| Self(path))
    }

    /// The group that `keeper` has left behind.
    pub(super) fn of(keeper: Pid) -> Option<Self> {
        path(keeper).filter(|path| path.exists()).map(Self)
    }

    /// Moves this process into the group of `keeper`. If that fails, signals still end the command.
    pub(super) fn enter(keeper: Pid) {
        if let Some(path) = path(keeper) {
            ignore(fs::write(path.join("cgroup.procs"), "0"));
        }
    }

    pub(super) fn kill(&self) {
        ignore(fs::write(self.0.join("cgroup.kill"), "1"));
    }
}

impl Drop for Cgroup {
    fn drop(&mut self) {
        ignore(fs::remove_dir(&self.0));
    }
}

fn path(keeper: Pid) -> Option<PathBuf> {
    let groups = fs::read_to_string("/proc/self/cgroup").ok()?;
    let own = groups.lines().find_map(|line| line.strip_prefix("0::/"))?;
    let mount = MOUNTS.iter().map(PathBuf::from).find(|mount| mount.join("cgroup.controllers").exists())?;
    Some(mount.join(own).join(format!("hactl-{}", keeper.as_raw_pid())))
}
