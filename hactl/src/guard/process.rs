//! The guard process: starts keepers, and exits only when it has no descendants left.

use std::fs::File;
use std::io::{self, BufReader};
use std::os::fd::{AsFd, OwnedFd};
use std::time::Duration;

use ha::runtime::{LocalProcesses, Processes};
use nix::sys::signalfd::SignalFd;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Pid, Signal, WaitStatus, kill_process};

use super::cgroup::Cgroup;
use super::keeper;
use super::protocol::{Received, Report, Reporter, Request, Socket};
use super::tree::{self, Left, ignore};
use crate::{clock, output};

/// When `hactl` dies, keepers get this long to kill their commands and restore the terminal.
const LAST_WORDS: Duration = Duration::from_millis(50);

struct Keeper {
    id: u64,
    pid: Pid,
    /// A copy of the keeper's end of the socket, used to report on its behalf.
    socket: Socket,
}

#[derive(Default)]
struct Keepers {
    running: Vec<Keeper>,
    /// The sockets of dead keepers whose orphans may still be running.
    orphaned: Vec<Socket>,
    /// Whether a keeper has failed, and its orphans are not all dead yet. Any other keeper leaves none.
    has_strays: bool,
    cgroups: Vec<Cgroup>,
}

/// What the process does after it has served as the guard.
enum Next {
    Exit,
    /// It is a fork, and keeps the command of this socket.
    Keep(OwnedFd),
}

pub(super) fn run() -> io::Result<()> {
    match guard()? {
        Next::Exit => Ok(()),
        Next::Keep(socket) => {
            // This closes the last descriptor of the guard.
            rustix::stdio::dup2_stdin(socket)?;
            keeper::run()
        }
    }
}

fn guard() -> io::Result<Next> {
    let children = tree::supervise(c"ha-guard")?;
    let hactl = Socket::from_parent()?;
    let mut keepers = Keepers::default();
    let mut reporters: Vec<[OwnedFd; 2]> = Vec::new();
    loop {
        let is_tidy = keepers.tidy(&children);
        match hactl.receive() {
            Received::Message(Request::Keep(id), files) => {
                if let Some(socket) = files.into_iter().find_map(|socket| keepers.keep(id, socket)) {
                    return Ok(Next::Keep(socket));
                }
            }
            Received::Message(Request::Abandon(id), _) => keepers.abandon(id),
            Received::Message(Request::ReportCrash, files) => {
                reporters.extend(<[OwnedFd; 2]>::try_from(files))
            }
            Received::Message(Request::Dismiss, _) => reporters.clear(),
            Received::Nothing => wait(&[&hactl, &children], (!is_tidy).then_some(Duration::from_millis(1))),
            Received::Closed => break,
        }
    }
    let last = clock::now() + LAST_WORDS;
    while !keepers.running.is_empty() && clock::now() < last {
        wait(&[&children], Some(last.saturating_since(clock::now())));
        keepers.tidy(&children);
    }
    tree::kill_all(|child, status| keepers.changed(child, status));
    reporters.into_iter().try_for_each(report_crash)?;
    Ok(Next::Exit)
}

/// Starts a process that ends the session of `hactl`. Call it only when no command is left (R13).
///
/// The guard does not wait for the store itself, because a restart of `hactl` waits for the guard.
fn report_crash([reporter, configuration]: [OwnedFd; 2]) -> io::Result<()> {
    let Reporter { flags, environment } = serde_json::from_reader(BufReader::new(File::from(reporter)))?;
    let guard = serde_json::to_string(&LocalProcesses::new().process())?;
    let mut command = super::myself("hactl");
    command.args(["crashes", "report", "--config=/dev/stdin", "--guard", &guard]).args(flags);
    command.env_clear().envs(environment).stdin(configuration).spawn().map(drop)
}

/// Waits until one of `sources` is readable.
pub(super) fn wait(sources: &[&dyn AsFd], at_most: Option<Duration>) {
    let mut sources: Vec<PollFd<'_>> =
        sources.iter().map(|source| PollFd::from_borrowed_fd(source.as_fd(), PollFlags::IN)).collect();
    ignore(poll(&mut sources, at_most.and_then(|time| Timespec::try_from(time).ok()).as_ref()));
}

impl Keepers {
    /// Forks a keeper. In that new process it returns the socket.
    fn keep(&mut self, id: u64, socket: OwnedFd) -> Option<OwnedFd> {
        match tree::fork() {
            Ok(None) => return Some(socket),
            Ok(Some(pid)) => self.running.push(Keeper { id, pid, socket: socket.into() }),
            Err(error) => {
                output::complain(format_args!("ha-guard: cannot start a keeper: {error}"));
                self.orphaned.push(socket.into());
            }
        }
        None
    }

    fn abandon(&self, id: u64) {
        for keeper in self.running.iter().filter(|keeper| keeper.id == id) {
            ignore(kill_process(keeper.pid, Signal::KILL));
        }
    }

    /// Reaps children, and kills those that are not keepers. Returns true if none needs more work.
    fn tidy(&mut self, children: &SignalFd) -> bool {
        ignore(children.read_signal());
        let left = tree::reap_some(|child, status| self.changed(child, status));
        if self.has_strays {
            let strays = tree::kill_children(|child| self.running.iter().any(|keeper| keeper.pid == child));
            if !strays.is_empty() {
                return false;
            }
        }
        self.has_strays = false;
        self.cgroups.clear();
        for socket in self.orphaned.drain(..) {
            ignore(socket.send(&Report::Empty, &[]));
        }
        left != Left::MoreToReap
    }

    fn changed(&mut self, child: Pid, status: WaitStatus) {
        let Some(at) = self.running.iter().position(|keeper| keeper.pid == child) else { return };
        if status.stopped() {
            return ignore(kill_process(child, Signal::CONT));
        }
        self.orphaned.push(self.running.swap_remove(at).socket);
        if status.exit_status() != Some(0) {
            self.has_strays = true;
            self.cgroups.extend(Cgroup::of(child).inspect(Cgroup::kill));
        }
    }
}
