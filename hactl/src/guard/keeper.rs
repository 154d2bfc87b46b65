//! The keeper process: starts one command and kills its tree on time. One thread, no network.

use std::fs::File;
use std::io::{self, BufReader};
use std::os::fd::OwnedFd;
use std::process::Command;
use std::time::Duration;

use nix::sys::signalfd::SignalFd;
use rustix::process::{
    Pid, Signal, WaitStatus, getpid, kill_process, kill_process_group, test_kill_process_group,
};
use rustix::stdio::{dup2_stderr, dup2_stdin, dup2_stdout};
use rustix::time::{Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec};

use super::cgroup::Cgroup;
use super::protocol::{
    Addressee, Deadlines, Ended, Launch, Nanos, Order, Reason, Received, Report, Socket, Status,
};
use super::shim::{self, Steps};
use super::terminal::Terminal;
use super::tree::{self, Left, ignore};
use crate::clock;

/// How often a keeper polls for the exit of the rest of a process group. No signal reports that.
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// How long the rest of the process group may outlive the command, so that a logger such as `tee`
/// can write its last lines.
const LOGGER_GRACE: Duration = Duration::from_secs(1);

struct Keeper {
    /// The id of the command, and of its process group.
    command: Pid,
    stopped: Addressee,
    deadlines: Deadlines,
    /// When to kill, after a stop ordered by `hactl` or the grace period for a logger.
    dead_by: Nanos,
    /// Set once a stop has begun, or the command has ended.
    reason: Option<Reason>,
    /// Whether the rest of the group may finish after the command.
    waits_for_group: bool,
    status: Option<Status>,
    terminal: Option<Terminal>,
}

pub(super) fn run() -> io::Result<()> {
    let children = tree::supervise(c"ha-keeper")?;
    let hactl = Socket::from_parent()?;
    let flags = TimerfdFlags::CLOEXEC | TimerfdFlags::NONBLOCK;
    let timer = rustix::time::timerfd_create(TimerfdClockId::Boottime, flags)?;
    let Received::Message(deadlines, files) = hactl.receive::<Deadlines>() else { return Ok(()) };
    if clock::now() >= deadlines.stop.into() {
        return hactl.send(&Report::Ended(Ended { status: None, reason: Reason::Deadline }), &[]);
    }
    let cgroup = Cgroup::create();
    let mut keeper = Keeper::start(deadlines, files, cgroup.is_some())?;
    let watched = keeper.watch(&hactl, &children, &timer);
    cgroup.iter().for_each(Cgroup::kill);
    let ended = keeper.finish(watched.as_ref().map_or(Reason::Abandoned, |reason| *reason));
    drop(cgroup);
    ignore(hactl.send(&Report::Ended(ended), &[]));
    watched.map(drop)
}

impl Keeper {
    fn start(deadlines: Deadlines, files: Vec<OwnedFd>, has_cgroup: bool) -> io::Result<Self> {
        let Ok([launch, input, output, errors]) = <[OwnedFd; 4]>::try_from(files) else {
            return Err(io::Error::other("the streams of the command did not arrive; too many open files?"));
        };
        let launch: Launch = serde_json::from_reader(BufReader::new(File::from(launch)))?;
        let terminal = launch.terminal_of.and_then(|group| Terminal::open(group, &input, &output));
        let steps = Steps {
            keeper: getpid().as_raw_pid(),
            latest: deadlines.kill,
            enters_cgroup: has_cgroup,
            stop_signal: deadlines.signal,
            takes_terminal: terminal.as_ref().is_some_and(Terminal::is_lent),
            place: launch.place,
        };
        let mut command = Command::new(launch.program);
        command.args(launch.arguments).envs(launch.environment);
        // Our copies of the streams close on return, so that the reader of a pipe sees its end.
        let Some(command) = tree::fork()? else {
            let redirected = dup2_stdin(input).and(dup2_stdout(output)).and(dup2_stderr(errors));
            std::process::exit(redirected.map_or(shim::FAILED, |()| steps.exec(command)).into());
        };
        Ok(Self {
            command,
            stopped: launch.stopped,
            deadlines,
            dead_by: clock::never().into(),
            reason: None,
            waits_for_group: false,
            status: None,
            terminal,
        })
    }

    /// Returns when it is time to kill the remaining processes.
    fn watch(&mut self, hactl: &Socket, children: &SignalFd, timer: &OwnedFd) -> io::Result<Reason> {
        loop {
            // Check the clock first: after a freeze, a stale message must not revive the command.
            let now = Nanos::from(clock::now());
            if now >= self.deadlines.kill.min(self.dead_by) {
                return Ok(self.reason.unwrap_or(Reason::Deadline));
            }
            ignore(children.read_signal());
            let left = tree::reap_some(|child, status| self.changed(child, status));
            if self.status.is_some() && !self.waits_for_group {
                self.begin_grace(hactl);
            }
            let group_stops = self.waits_for_group && test_kill_process_group(self.command).is_ok();
            if self.status.is_some() && !group_stops {
                return Ok(self.reason.unwrap_or(Reason::Itself));
            }
            if now >= self.deadlines.stop {
                self.stop(self.deadlines.signal, Reason::Deadline);
            }
            let next_look = self.terminal.as_mut().map(|terminal| terminal.tend(self.command));
            match hactl.receive() {
                Received::Message(order, _) => self.obey(order),
                Received::Closed => return Ok(Reason::Abandoned),
                Received::Nothing if left == Left::MoreToReap => {}
                Received::Nothing => {
                    self.set(timer)?;
                    let at_most = group_stops.then_some(LOOK_EVERY).or(next_look);
                    super::process::wait(&[hactl, children, timer], at_most);
                }
            }
        }
    }

    /// The deadlines still apply during the grace period, so it ends before the grant does.
    fn begin_grace(&mut self, hactl: &Socket) {
        // A command that is stopped with SIGKILL, such as a check, gets no grace period.
        if self.deadlines.signal == Signal::KILL.as_raw() {
            return;
        }
        self.waits_for_group = true;
        self.dead_by = self.dead_by.min((clock::now() + LOGGER_GRACE).into());
        if self.reason.is_none() {
            self.reason = Some(Reason::Itself);
            ignore(hactl.send(&Report::Finished, &[]));
        }
    }

    fn set(&self, timer: &OwnedFd) -> io::Result<()> {
        let kill = self.deadlines.kill.min(self.dead_by);
        let next = if self.reason.is_some() { kill } else { kill.min(self.deadlines.stop) };
        let it_value = Timespec::try_from(Duration::from_nanos(next.0)).map_err(io::Error::other)?;
        let once = Itimerspec { it_interval: Timespec::default(), it_value };
        rustix::time::timerfd_settime(timer, TimerfdTimerFlags::ABSTIME, &once)?;
        Ok(())
    }

    fn obey(&mut self, order: Order) {
        match order {
            // A late renewal neither cancels nor prolongs the stop.
            Order::Extend(deadlines) if self.reason == Some(Reason::Deadline) => {
                self.deadlines.kill = self.deadlines.kill.min(deadlines.kill);
            }
            Order::Extend(deadlines) => self.deadlines = deadlines,
            Order::Signal(signal) => self.signal(signal),
            Order::Stop { signal, kill } => {
                self.dead_by = self.dead_by.min(kill);
                self.stop(signal, Reason::Asked);
            }
        }
    }

    fn stop(&mut self, signal: i32, reason: Reason) {
        if self.reason.is_none() {
            self.reason = Some(reason);
            if self.stopped == Addressee::Command && signal != Signal::KILL.as_raw() {
                // The PID has not been reused: the command's exit would have set a reason.
                ignore(Signal::from_named_raw(signal).map_or(Ok(()), |it| kill_process(self.command, it)));
            } else {
                // Background jobs of a script ignore SIGINT, so they get only the grace period.
                self.waits_for_group = signal != Signal::INT.as_raw();
                self.signal(signal);
            }
            // A suspended command cannot handle the signal, so resume it.
            self.signal(Signal::CONT.as_raw());
        }
    }

    fn signal(&self, signal: i32) {
        if let Some(signal) = Signal::from_named_raw(signal) {
            ignore(kill_process_group(self.command, signal));
        }
    }

    fn changed(&mut self, child: Pid, status: WaitStatus) {
        if child != self.command {
            return;
        }
        if let Some(signal) = status.stopping_signal() {
            self.terminal.iter_mut().for_each(|terminal| terminal.stopped(child, signal));
        } else if let Some(signal) = status.terminating_signal() {
            self.status = Some(Status::Signaled(signal));
        } else {
            self.status = status.exit_status().and_then(|code| code.try_into().ok()).map(Status::Exited);
        }
    }

    fn finish(mut self, reason: Reason) -> Ended {
        let terminal = self.terminal.take();
        if self.status.is_none() {
            self.signal(Signal::KILL.as_raw());
        }
        tree::kill_all(|child, status| self.changed(child, status));
        let was_killed = matches!(self.status, Some(Status::Signaled(_)));
        let had_terminal = terminal.is_some_and(|terminal| terminal.take_back(was_killed));
        let by_keyboard = had_terminal && self.status == Some(Status::Signaled(Signal::INT.as_raw()));
        let reason = if reason == Reason::Itself && by_keyboard { Reason::Interrupt } else { reason };
        Ended { status: self.status, reason }
    }
}
