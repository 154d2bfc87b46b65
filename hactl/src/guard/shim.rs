//! The steps that must happen inside the new process, before it becomes the command.
//!
//! `pre_exec` is unsafe. Starting this program once more, and then calling `exec`, is not.

use std::io::ErrorKind;
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode};

use nix::sys::signal::SigSet;
use rustix::process::{Signal, getppid, set_parent_process_death_signal};
use serde::{Deserialize, Serialize};

use super::cgroup::Cgroup;
use super::protocol::Nanos;
use super::terminal;
use super::tree::ignore;
use crate::clock;

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Steps {
    pub(super) keeper: i32,
    /// From then on the command must not begin.
    pub(super) latest: Nanos,
    pub(super) enters_cgroup: bool,
    pub(super) takes_terminal: bool,
}

pub(super) fn run() -> ExitCode {
    let mut words = std::env::args_os().skip(1);
    let steps = words.next().and_then(|text| serde_json::from_str::<Steps>(text.to_str()?).ok());
    let (Some(steps), Some(program)) = (steps, words.next()) else { return ExitCode::from(125) };
    ignore(set_parent_process_death_signal(Some(Signal::KILL)));
    // The keeper may have died before that.
    let Some(keeper) = getppid().filter(|parent| parent.as_raw_pid() == steps.keeper) else {
        return ExitCode::from(125);
    };
    if steps.enters_cgroup {
        Cgroup::enter(keeper);
    }
    if steps.takes_terminal {
        terminal::take();
    }
    // The keeper blocks all signals, and a mask is inherited.
    ignore(SigSet::all().thread_unblock());
    // This process may have been frozen since the keeper looked.
    if clock::now() >= steps.latest.into() {
        return ExitCode::from(125);
    }
    let error = Command::new(&program).args(words).exec();
    eprintln!("hactl: cannot run {program:?}: {error}");
    ExitCode::from(if error.kind() == ErrorKind::NotFound { 127 } else { 126 })
}
