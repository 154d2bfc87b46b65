//! The user, groups and working directory of a command.

use std::io;
use std::os::fd::{AsFd, BorrowedFd};
use std::path::PathBuf;
use std::process::Command;

use nix::unistd::{Gid, setgid, setgroups, setuid};
use rustix::fs::{FsWord, Mode, OFlags};
use rustix::{process, thread};
use serde::{Deserialize, Serialize};

/// The prefix for variables that are meant for the command and must not affect the shim.
const HIDDEN: &str = "HA_HIDDEN_";

/// The file system type of anonymous pipes.
const PIPEFS: FsWord = 0x5049_5045;

/// By default, a command inherits the user and working directory of `hactl`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Place {
    pub(crate) identity: Option<Identity>,
    pub(crate) folder: Option<PathBuf>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Identity {
    pub(crate) user: u32,
    pub(crate) group: u32,
    /// The supplementary groups. They replace those of `hactl`.
    pub(crate) groups: Vec<u32>,
}

impl Identity {
    /// Calls `test` on a thread that has the file permissions of this identity.
    ///
    /// Only the effective ids change, so that user cannot send signals to this process meanwhile.
    pub(crate) fn impersonate<T: Send>(&self, test: impl FnOnce() -> T + Send) -> io::Result<T> {
        let as_user = || {
            let groups: Vec<_> = self.groups.iter().copied().map(process::Gid::from_raw).collect();
            let own_user = process::getuid();
            let own_group = process::getgid();
            thread::set_thread_groups(&groups)?;
            thread::set_thread_res_gid(own_group, process::Gid::from_raw(self.group), own_group)?;
            thread::set_thread_res_uid(own_user, process::Uid::from_raw(self.user), own_user)?;
            Ok(test())
        };
        // Changing ids makes the kernel disable core dumps for the whole process.
        let dumps = process::dumpable_behavior()?;
        let tested = std::thread::scope(|scope| {
            let thread = std::thread::Builder::new().spawn_scoped(scope, as_user)?;
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        });
        process::set_dumpable_behavior(dumps).ok();
        tested
    }
}

impl Place {
    /// The name under which a task's variable is passed through the shim. A shim that switches user
    /// starts as root, so it must not load libraries from that user's `LD_LIBRARY_PATH`.
    pub(crate) fn hide(&self, variable: &str) -> String {
        format!("{}{variable}", if self.identity.is_some() { HIDDEN } else { "" })
    }

    /// Gives `command` the hidden variables of this process and its own under their real names.
    pub(super) fn reveal(&self, command: &mut Command) {
        if self.identity.is_none() {
            return;
        }
        let own = command.get_envs().filter_map(|(name, value)| Some((name.to_owned(), value?.to_owned())));
        let variables: Vec<_> = std::env::vars_os().chain(own).collect();
        for (hidden, value) in variables {
            if let Some(name) = hidden.to_str().and_then(|hidden| hidden.strip_prefix(HIDDEN)) {
                command.env_remove(&hidden).env(name, value);
            }
        }
    }

    /// Switches user and then directory, so the directory is entered with the new user's rights.
    pub(super) fn enter(&self) -> Result<(), String> {
        if let Some(Identity { user, group, groups }) = &self.identity {
            for stream in [io::stdin().as_fd(), io::stdout().as_fd(), io::stderr().as_fd()] {
                // If this fails, the command can still use the inherited stream.
                allow_reopening(stream).ok();
            }
            let groups: Vec<Gid> = groups.iter().copied().map(Gid::from_raw).collect();
            setgroups(&groups)
                .and_then(|()| setgid((*group).into()))
                .and_then(|()| setuid((*user).into()))
                .map_err(|error| format!("cannot become user {user} with group {group}: {error}"))?;
        }
        let Some(folder) = &self.folder else { return Ok(()) };
        std::env::set_current_dir(folder)
            .map_err(|error| format!("cannot enter {folder:?}: {error}; see --folder and --user"))
    }
}

/// Lets another user reopen a pipe, for example as `/dev/stderr`, in its current direction.
///
/// This is safe, because only a process that already holds an anonymous pipe can reach it. Changing
/// the owner would also open the other direction, and would work for only one of several users.
fn allow_reopening(stream: BorrowedFd<'_>) -> io::Result<()> {
    if rustix::fs::fstatfs(stream)?.f_type != PIPEFS {
        return Ok(());
    }
    let is_written = rustix::fs::fcntl_getfl(stream)?.contains(OFlags::WRONLY);
    let right = if is_written { Mode::WGRP | Mode::WOTH } else { Mode::RGRP | Mode::ROTH };
    Ok(rustix::fs::fchmod(stream, Mode::from_raw_mode(rustix::fs::fstat(stream)?.st_mode) | right)?)
}
