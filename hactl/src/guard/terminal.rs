//! Lending the terminal to a command, which has a process group of its own.

use std::fs::File;
use std::os::fd::OwnedFd;
use std::time::Duration;

use rustix::process::{Pid, Signal, getpid, kill_process_group};
use rustix::termios::{OptionalActions, Termios, isatty, tcgetattr, tcsetattr, tcsetpgrp};

use super::tree::{self, ignore};
use crate::clock::{self, Instant};
use crate::output;

/// How often the process group of the command is searched for a stopped process.
const SEARCH_EVERY: Duration = Duration::from_millis(250);

#[derive(Debug)]
pub(super) struct Terminal {
    device: File,
    modes: Termios,
    /// The process group of `hactl`.
    owner: Pid,
    is_lent: bool,
    /// The command was stopped because it used the terminal without having it.
    is_wanted: bool,
    next_search: Instant,
}

impl Terminal {
    /// `None` without a terminal.
    ///
    /// A command in a pipeline gets it only on demand, because a pager beside it may need it more.
    pub(super) fn open(owner: i32, input: &OwnedFd, output: &OwnedFd) -> Option<Self> {
        let device = File::open("/dev/tty").ok()?;
        let (modes, owner) = (tcgetattr(&device).ok()?, Pid::from_raw(owner)?);
        let is_lent = isatty(input) && isatty(output) && front(&device) == Some(owner);
        Some(Self {
            device,
            modes,
            owner,
            is_lent,
            is_wanted: false,
            next_search: clock::now() + SEARCH_EVERY,
        })
    }

    pub(super) fn is_lent(&self) -> bool {
        self.is_lent
    }

    pub(super) fn stopped(&mut self, command: Pid, signal: i32) {
        if signal == Signal::TSTP.as_raw() {
            resume(command);
        }
        self.is_wanted |= signal == Signal::TTIN.as_raw() || signal == Signal::TTOU.as_raw();
    }

    /// Lets a stopped command go on, with the terminal if it waits for that and `hactl` is in front.
    ///
    /// Returns when to call it again. No signal tells of a stop below the keeper's own child, as that
    /// of a script's `sleep`. And `fg` sends none to a job that the shell believes to run.
    pub(super) fn tend(&mut self, command: Pid) -> Duration {
        if !self.is_wanted && clock::now() >= self.next_search {
            self.next_search = clock::now() + SEARCH_EVERY;
            if tree::has_stopped_member(command) {
                // Behind another group, the likely cause is a use of the terminal.
                self.is_wanted = front(&self.device) != Some(command);
                if !self.is_wanted {
                    resume(command);
                }
            }
        }
        if self.is_wanted && front(&self.device).is_some_and(|group| [self.owner, command].contains(&group)) {
            (self.is_wanted, self.is_lent) = (false, true);
            ignore(tcsetpgrp(&self.device, command));
            ignore(kill_process_group(command, Signal::CONT));
        }
        SEARCH_EVERY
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

fn resume(command: Pid) {
    output::complain("\r\nhactl: a suspended command would keep others waiting, so it keeps running");
    ignore(kill_process_group(command, Signal::CONT));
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
