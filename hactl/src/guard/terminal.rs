//! Lending the terminal to a command, which has a process group of its own.

use std::fs::File;
use std::os::fd::OwnedFd;

use rustix::process::{Pid, Signal, getpid, kill_process_group};
use rustix::termios::{OptionalActions, Termios, isatty, tcgetattr, tcsetattr, tcsetpgrp};

use super::tree::ignore;
use crate::output;

#[derive(Debug)]
pub(super) struct Terminal {
    device: File,
    modes: Termios,
    /// The process group of `hactl`.
    owner: Pid,
    is_lent: bool,
    /// The command was stopped because it used the terminal without having it.
    is_wanted: bool,
}

impl Terminal {
    /// `None` without a terminal.
    ///
    /// A command in a pipeline gets it only on demand, because a pager beside it may need it more.
    pub(super) fn open(owner: i32, input: &OwnedFd, output: &OwnedFd) -> Option<Self> {
        let device = File::open("/dev/tty").ok()?;
        let (modes, owner) = (tcgetattr(&device).ok()?, Pid::from_raw(owner)?);
        let is_lent = isatty(input) && isatty(output) && front(&device) == Some(owner);
        Some(Self { device, modes, owner, is_lent, is_wanted: false })
    }

    pub(super) fn is_lent(&self) -> bool {
        self.is_lent
    }

    pub(super) fn stopped(&mut self, command: Pid, signal: i32) {
        if signal == Signal::TSTP.as_raw() {
            output::complain("\r\nhactl: a suspended command would keep others waiting, so it goes on");
            ignore(kill_process_group(command, Signal::CONT));
        }
        self.is_wanted |= signal == Signal::TTIN.as_raw() || signal == Signal::TTOU.as_raw();
    }

    /// Lends it to a command that waits for it, if `hactl` is in front. True while the command waits on.
    ///
    /// The caller has to look again: `fg` sends no signal to a job that the shell believes to run.
    pub(super) fn offer(&mut self, command: Pid) -> bool {
        if self.is_wanted && front(&self.device) == Some(self.owner) {
            (self.is_wanted, self.is_lent) = (false, true);
            ignore(tcsetpgrp(&self.device, command));
            ignore(kill_process_group(command, Signal::CONT));
        }
        self.is_wanted
    }

    /// Gives it back to `hactl`, with the modes that a killed editor could not restore. False if the
    /// command did not have it.
    pub(super) fn take_back(self, restore_modes: bool) -> bool {
        // If `hactl` was killed, its shell has taken the terminal. A group of the command is gone.
        let is_ours = self.is_lent
            && front(&self.device)
                .is_some_and(|group| rustix::process::test_kill_process_group(group).is_err());
        if is_ours {
            if restore_modes {
                ignore(tcsetattr(&self.device, OptionalActions::Now, &self.modes));
            }
            ignore(tcsetpgrp(&self.device, self.owner));
        }
        is_ours
    }
}

fn front(device: &File) -> Option<Pid> {
    rustix::termios::tcgetpgrp(device).ok()
}

/// Brings the group of this process to the front. SIGTTOU has to be blocked.
pub(super) fn take() {
    if let Ok(device) = File::open("/dev/tty") {
        ignore(tcsetpgrp(&device, getpid()));
    }
}
