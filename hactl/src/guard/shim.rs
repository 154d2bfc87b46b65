//! The setup steps that must run inside the new process, before it executes the command.
//!
//! `pre_exec` is unsafe. A keeper has one thread, so it performs the steps in a fork. `hactl` has
//! several, so it starts itself again as the *shim*, which performs them.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, BufRead, BufReader, ErrorKind, Read};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

use nix::sys::signal::{SIGPIPE, SigSet};
use rustix::process::{Pid, Signal, getppid, set_parent_process_death_signal};
use serde::{Deserialize, Serialize};

use super::cgroup::Cgroup;
use super::place::Place;
use super::protocol::Nanos;
use super::terminal;
use super::tree::ignore;
use crate::{clock, output, signals};

/// The exit code if `hactl` itself does not start the command.
pub(super) const FAILED: u8 = 125;

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Steps {
    pub(super) keeper: i32,
    /// The command must not start after this time.
    pub(super) latest: Nanos,
    pub(super) enters_cgroup: bool,
    pub(super) stop_signal: i32,
    pub(super) takes_terminal: bool,
    pub(super) place: Place,
}

impl Steps {
    /// Builds the shim, which performs these steps and then executes `program`.
    pub(super) fn command(&self, program: &OsStr) -> io::Result<Command> {
        let mut shim = super::myself(super::SHIM);
        shim.arg(serde_json::to_string(self)?).arg(program);
        Ok(shim)
    }

    /// Performs the steps, and executes `command`. Returns an exit code if that fails.
    pub(super) fn exec(&self, mut command: Command) -> u8 {
        let program = command.get_program().to_owned();
        let Some(keeper) = die_with(self.keeper) else { return FAILED };
        if self.enters_cgroup {
            Cgroup::enter(keeper);
        }
        if self.takes_terminal {
            terminal::take();
        }
        if let Err(reason) = self.place.enter() {
            output::complain(format_args!("hactl: cannot run {program:?}: {reason}"));
            return 126;
        }
        // Switching user clears the parent-death signal.
        if die_with(self.keeper).is_none() {
            return FAILED;
        }
        // Under `nohup` a command ignores SIGHUP, but it must not miss its stop signal.
        if self.stop_signal == Signal::HUP.as_raw() {
            signals::restore_on_exec(self.stop_signal);
        }
        // The keeper blocks all signals, and the signal mask is inherited.
        ignore(SigSet::all().thread_unblock());
        self.place.reveal(&mut command);
        // This process may have been frozen since the keeper checked the deadline.
        if clock::now() >= self.latest.into() {
            return FAILED;
        }
        let error = command.exec();
        let error = explain(&command, error);
        // The failed `exec` restored SIGPIPE, and a closed log must not change the exit code.
        ignore(SigSet::from(SIGPIPE).thread_block());
        output::complain(format_args!("hactl: cannot run {program:?}: {error}"));
        if error.kind() == ErrorKind::NotFound { 127 } else { 126 }
    }
}

pub(super) fn run() -> u8 {
    let mut words = std::env::args_os().skip(1);
    let steps = words.next().and_then(|text| serde_json::from_str::<Steps>(text.to_str()?).ok());
    let Some((steps, program)) = steps.zip(words.next()) else { return FAILED };
    let mut command = Command::new(program);
    command.args(words);
    steps.exec(command)
}

/// Sets the parent-death signal. Returns `None` if the parent is no longer `keeper`.
fn die_with(keeper: i32) -> Option<Pid> {
    ignore(set_parent_process_death_signal(Some(Signal::KILL)));
    getppid().filter(|parent| parent.as_raw_pid() == keeper)
}

/// Explains the cause when the kernel reports "no such file" for a script that exists.
pub(super) fn explain(command: &Command, error: io::Error) -> io::Error {
    if error.kind() != ErrorKind::NotFound {
        return error;
    }
    let line = first_line(command);
    let cause = match line.as_ref().and_then(|line| line.strip_prefix("#!")) {
        Some(line) if line.ends_with("\r\n") => "its lines end in CRLF; convert it with `dos2unix`".into(),
        Some(line) => format!("its first line names {:?}, which does not exist", line.trim()),
        None => return error,
    };
    io::Error::new(error.kind(), cause)
}

fn first_line(command: &Command) -> Option<String> {
    let program = Path::new(command.get_program());
    let file = if program.components().count() > 1 {
        program.to_owned()
    } else {
        let own_path = command.get_envs().find(|(name, _)| *name == "PATH").and_then(|(_, path)| path);
        let path = own_path.map(OsStr::to_owned).or_else(|| std::env::var_os("PATH"))?;
        std::env::split_paths(&path).map(|folder| folder.join(program)).find(|file| file.is_file())?
    };
    let mut line = String::new();
    BufReader::new(File::open(file).ok()?.take(256)).read_line(&mut line).ok()?;
    Some(line)
}
