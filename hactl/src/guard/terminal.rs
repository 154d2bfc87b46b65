//! Lends the terminal to a command, which runs in its own process group.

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
    /// The command was suspended because it used the terminal from the background.
    is_wanted: bool,
    next_search: Instant,
}

impl Terminal {
    /// Returns `None` if there is no terminal.
    ///
    /// A command in a pipeline gets the terminal only on demand, because a pager may need it.
    pub(super) fn open(owner: i32, input: &OwnedFd, output: &OwnedFd) -> Option<Self> {
        let device = File::open("/dev/tty").ok()?;
        let modes = tcgetattr(&device).ok()?;
        let owner = Pid::from_raw(owner)?;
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

    /// Resumes a suspended command, with the terminal if needed and `hactl` is in the foreground.
    ///
    /// Returns when to call it again. No signal reports a suspended grandchild, such as a script's
    /// `sleep`, and `fg` does not signal a job that the shell thinks is running.
    pub(super) fn tend(&mut self, command: Pid) -> Duration {
        if !self.is_wanted && clock::now() >= self.next_search {
            self.next_search = clock::now() + SEARCH_EVERY;
            if tree::has_stopped_member(command) {
                // In the background, the likely cause is an access to the terminal.
                self.is_wanted = front(&self.device) != Some(command);
                if !self.is_wanted {
                    resume(command);
                }
            }
        }
        if self.is_wanted && front(&self.device).is_some_and(|group| [self.owner, command].contains(&group)) {
            self.is_wanted = false;
            self.is_lent = true;
            ignore(tcsetpgrp(&self.device, command));
            ignore(kill_process_group(command, Signal::CONT));
        }
        SEARCH_EVERY
    }

    /// Returns the terminal to `hactl`, and restores the modes that a killed editor could not.
    /// Returns false if the command did not have the terminal.
    pub(super) fn take_back(self, restore_modes: bool) -> bool {
        // If `hactl` was killed, its shell has the terminal. A group of the command would be dead.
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

/// Moves this process group to the foreground. SIGTTOU must be blocked.
pub(super) fn take() {
    if let Ok(device) = File::open("/dev/tty") {
        ignore(tcsetpgrp(&device, getpid()));
    }
}
