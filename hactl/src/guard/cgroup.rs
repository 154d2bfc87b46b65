//! Control groups: one per command, and that of the systemd unit.

use std::path::{Path, PathBuf};
use std::{fs, io};

use ha::runtime::{LocalProcesses, Processes};
use rustix::process::{Pid, geteuid, getpid};

use super::tree::ignore;
use crate::failure::{Cause, Failure, Result};

/// The mount points of the unified hierarchy: cgroup v2 only, or alongside v1.
const MOUNTS: [&str; 2] = ["/sys/fs/cgroup", "/sys/fs/cgroup/unified"];

/// The cgroup of one command, if this user may create one (`Delegate=yes`). It is the only way to
/// kill a descendant that has switched user, as with `sudo`. It is removed on drop.
#[derive(Debug)]
pub(super) struct Cgroup(PathBuf);

impl Cgroup {
    /// Creates the cgroup of this keeper. Root needs none, because it may kill any process.
    pub(super) fn create() -> Option<Self> {
        if geteuid().is_root() {
            return None;
        }
        let path = path(getpid())?;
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

/// The group of the unit that this process belongs to.
#[derive(Debug)]
pub(crate) struct UnitGroup {
    /// The name in the format of [`Processes::cgroup`].
    name: String,
    folder: PathBuf,
}

impl UnitGroup {
    /// With `Delegate=yes`, systemd runs `ExecStopPost` in this subgroup of the unit.
    const CONTROL: &str = ".control";

    pub(crate) fn of_this_process() -> Result<Self> {
        let Some((name, mut folder)) = LocalProcesses::new().cgroup().zip(own_folder()) else {
            return Err(Failure::new(Cause::Denied, "cannot report crashes: this host has no cgroup v2"));
        };
        if folder.ends_with(Self::CONTROL) {
            folder.pop();
        }
        let name = name.strip_suffix(Self::CONTROL).unwrap_or(&name).trim_end_matches('/').to_owned();
        Ok(Self { name, folder })
    }

    /// Whether `group` is this one, or below it.
    pub(crate) fn contains(&self, group: &str) -> bool {
        group.strip_prefix(&self.name).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    }

    /// Fails if the group or a subgroup contains any other process.
    pub(crate) fn require_empty(&self) -> Result<()> {
        let found = other_process(&self.folder, &getpid().as_raw_pid().to_string());
        let Some(pid) = found.map_err(Failure::own(format!("read {}", self.folder.display())))? else {
            return Ok(());
        };
        Err(Failure::new(
            Cause::No,
            format_args!(
                "cannot report crashes: process {pid} still runs in {}; run this as `ExecStopPost` of a \
                 unit with `KillMode=mixed` or `control-group`, and without a shell",
                self.folder.display()
            ),
        ))
    }
}

fn other_process(group: &Path, own: &str) -> io::Result<Option<String>> {
    if let Some(other) = fs::read_to_string(group.join("cgroup.procs"))?.lines().find(|pid| *pid != own) {
        return Ok(Some(other.to_owned()));
    }
    for entry in fs::read_dir(group)? {
        let entry = entry?;
        if entry.file_type()?.is_dir()
            && let Some(other) = other_process(&entry.path(), own)?
        {
            return Ok(Some(other));
        }
    }
    Ok(None)
}

fn path(keeper: Pid) -> Option<PathBuf> {
    Some(own_folder()?.join(format!("hactl-{}", keeper.as_raw_pid())))
}

fn own_folder() -> Option<PathBuf> {
    let groups = fs::read_to_string("/proc/self/cgroup").ok()?;
    let own = groups.lines().find_map(|line| line.strip_prefix("0::/"))?;
    let mount = MOUNTS.iter().map(PathBuf::from).find(|mount| mount.join("cgroup.controllers").exists())?;
    Some(mount.join(own))
}
