//! Ensures that commands are killed on time, whichever process fails.
//!
//! ```text
//! hactl ── ha-guard ─┬─ ha-keeper ── command ── its descendants
//!                    └─ ha-keeper ── another command, a hook, a check
//! ```
//!
//! The guard is this executable under another name, and a keeper is a fork of the guard. All three
//! adopt their orphaned descendants.
//!
//! * A *keeper* supervises one command and its deadlines. It kills the whole process tree at the
//!   deadline, after the command exits, and when `hactl` dies.
//! * The *guard* outlives all keepers, and kills what a dead keeper leaves behind. The session is
//!   held on its behalf: a grant may be freed before its ttl only once its PID is free (rule R13).
//!   With crash detection, it reports a dead `hactl` once it has no children, ending the session.
//! * `hactl` kills what a dead guard leaves behind, and reaps the guard last.
//!
//! If a keeper or the guard is suspended, its parent resumes it immediately.

mod cgroup;
mod keeper;
mod place;
mod process;
mod protocol;
mod shim;
mod terminal;
mod tree;

use std::cell::Cell;
use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode, Stdio};
use std::rc::Rc;
use std::sync::OnceLock;
use std::time::Duration;

use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};
use tokio::io::Interest;
use tokio::net::UnixDatagram;
use tokio::net::unix::pipe;
use tokio::sync::watch;

pub(crate) use cgroup::UnitGroup;
pub(crate) use place::{Identity, Place};
pub(crate) use protocol::{Addressee, Deadlines, Ended, Reason, Status};

use crate::clock::{self, Instant};
use crate::command_line::CommandLine;
use crate::failure::{Failure, Result};
use crate::settings::{LogForm, Settings};
use crate::setup::Setup;
use crate::{capture, output, signals};
use protocol::{Launch, Nanos, Order, Received, Report, Reporter, Request, Socket};

const GUARD: &str = "ha-guard";
const SHIM: &str = "ha-shim";

/// The variables that `hactl` sets for a command. A nested `hactl` does not pass on inherited ones.
const TOLD: [&str; 17] = [
    "HA_TOKEN",
    "HA_KIND",
    "HA_NAME",
    "HA_FENCE",
    "HA_PREDECESSOR",
    "HA_SLOT",
    "HA_PARTITION",
    "HA_PARTITIONS",
    "HA_PARTITION_NAME",
    "HA_ITEM",
    "HA_ITEM_KEY",
    "HA_ATTEMPT",
    "HA_HEADERS",
    "HA_DUE",
    "HA_EVENT",
    "HA_REASON",
    "HA_REMAINING_MS",
];

/// The prefix of the variables that carry item headers. These are not passed on either.
pub(crate) const HEADER_PREFIX: &str = "HA_HEADER_";

/// How long a keeper may take to report a kill before the guard takes over.
const KEEPER_PATIENCE: Duration = Duration::from_millis(100);

/// How long a kill by the guard may take before `hactl` reports it; also the repeat interval.
const GUARD_PATIENCE: Duration = Duration::from_secs(5);

/// The one guard of this process. Only [`Guard::dismiss`] may reap it.
static GUARD_PID: OnceLock<Pid> = OnceLock::new();

/// Runs this process as guard or shim if it was started under that name.
pub(crate) fn play_role() -> Option<ExitCode> {
    let name = std::env::args_os().next()?;
    let played = match name.to_str()? {
        GUARD => process::run(),
        SHIM => return Some(shim::run().into()),
        _ => return None,
    };
    Some(played.map_or_else(
        |error| {
            output::complain(format_args!("{}: {error}", name.display()));
            ExitCode::from(125)
        },
        |()| ExitCode::SUCCESS,
    ))
}

/// Builds a command that runs this executable under another name, in its own process group. The
/// path still works after an upgrade has replaced the file.
fn myself(name: &str) -> Command {
    let mut command = Command::new("/proc/self/exe");
    command.arg0(name).process_group(0);
    command
}

/// Whether `hactl` sets this variable for a command.
pub(crate) fn is_told(variable: &str) -> bool {
    TOLD.contains(&variable) || variable.starts_with(HEADER_PREFIX)
}

/// Builds the command for [`spawn_unguarded`], with the user and working directory of `place`.
pub(crate) fn unguarded(line: &CommandLine, place: Place) -> io::Result<tokio::process::Command> {
    let mut command = Command::new(&line.program);
    if place.identity.is_some() {
        let steps = shim::Steps {
            keeper: rustix::process::getpid().as_raw_pid(),
            latest: clock::never().into(),
            enters_cgroup: false,
            stop_signal: Signal::KILL.as_raw(),
            takes_terminal: false,
            place,
        };
        command = steps.command(&line.program)?;
    } else if let Some(folder) = place.folder {
        command.current_dir(folder);
    }
    command.args(&line.arguments);
    Ok(command.into())
}

/// Starts a command that has no keeper, such as a reload, with no signal blocked.
pub(crate) fn spawn_unguarded(command: &mut tokio::process::Command) -> io::Result<tokio::process::Child> {
    signals::unblocked(|| command.spawn()).map_err(|error| shim::explain(command.as_std(), error))
}

/// Reaps the orphans that `hactl` adopts, such as a daemon started by a reload. It adopts orphans
/// when it is the parent of a guard, or PID 1.
pub(crate) async fn reap_orphans() {
    let Ok(mut ended) = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::child()) else {
        return;
    };
    while ended.recv().await.is_some() {
        let mut dead = tree::children();
        dead.retain(|child| Some(child) != GUARD_PID.get() && tree::is_zombie(*child));
        // Give a task that waits for this child time to reap it.
        tokio::time::sleep(Duration::from_secs(1)).await;
        dead.into_iter().for_each(tree::reap);
    }
}

/// A handle to the guard process.
#[derive(Clone, Debug)]
pub(crate) struct Guard(Rc<Shared>);

#[derive(Debug)]
struct Shared {
    pid: Pid,
    socket: Socket,
    commands: Cell<u64>,
    /// True once the guard and all its descendants are dead.
    gone: watch::Receiver<bool>,
}

/// A command to start.
#[derive(Debug)]
pub(crate) struct Start<'a> {
    line: &'a CommandLine,
    place: Place,
    pub(crate) stopped: Addressee,
    pub(crate) environment: Vec<(String, OsString)>,
    /// Standard input, output and error.
    streams: [OwnedFd; 3],
    /// Whether the command may take the terminal, and receives the signals sent to `hactl`.
    pub(crate) interactive: bool,
}

impl<'a> Start<'a> {
    pub(crate) fn new(line: &'a CommandLine, streams: [OwnedFd; 3]) -> Self {
        let place = Place::default();
        let stopped = Addressee::default();
        Self { line, place, stopped, environment: Vec::new(), streams, interactive: false }
    }

    /// A command with the streams and the terminal of `hactl`.
    pub(crate) fn main(line: &'a CommandLine) -> Result<Self> {
        let streams = [copy(io::stdin())?, copy(io::stdout())?, copy(io::stderr())?];
        Ok(Self { interactive: true, ..Self::new(line, streams) })
    }

    /// One of several commands that share the output streams of `hactl`. None gets its input.
    pub(crate) fn one_of_many(line: &'a CommandLine) -> Result<Self> {
        let streams = [nothing()?, copy(io::stdout())?, copy(io::stderr())?];
        Ok(Self { interactive: true, ..Self::new(line, streams) })
    }

    /// A command without input, whose output goes to the log.
    pub(crate) fn background(line: &'a CommandLine) -> Result<Self> {
        let streams = [nothing()?, copy(io::stderr())?, copy(io::stderr())?];
        Ok(Self::new(line, streams))
    }

    /// A command without input, which writes both of its outputs to `output`.
    pub(crate) fn captured(line: &'a CommandLine, output: OwnedFd) -> Result<Self> {
        let streams = [nothing()?, copy(&output)?, output];
        Ok(Self::new(line, streams))
    }

    /// Gives the command a pipe as its standard error, and returns the other end.
    pub(crate) fn capture_errors(&mut self) -> Result<pipe::Receiver> {
        let (ours, theirs) = capture::open_pipe()?;
        self.streams[2] = theirs;
        Ok(ours)
    }

    /// Applies the user, group, environment and working directory of the command's task.
    pub(crate) fn with(self, setup: &Setup) -> Self {
        Self { place: setup.place(), environment: setup.variables(), ..self }
    }
}

fn copy(stream: impl AsFd) -> Result<OwnedFd> {
    stream.as_fd().try_clone_to_owned().map_err(Failure::own("pass on a standard stream"))
}

fn nothing() -> Result<OwnedFd> {
    let null = File::options().read(true).write(true).open("/dev/null");
    Ok(null.map_err(Failure::own("open /dev/null"))?.into())
}

/// Creates an in-memory file that contains `bytes`.
pub(crate) fn input(bytes: &[u8]) -> Result<OwnedFd> {
    protocol::memory_file(bytes).map_err(Failure::own("prepare the input of a command"))
}

impl Guard {
    /// Starts the guard. Call it before installing signal handlers, so that commands ignore SIGHUP
    /// under `nohup`.
    pub(crate) fn start(settings: &Settings, pass_password: bool) -> Result<Self> {
        let start = || -> io::Result<Self> {
            tree::adopt_orphans()?;
            let (socket, theirs) = Socket::pair()?;
            let mut guard = myself(GUARD);
            guard.stdin(OwnedFd::from(theirs)).stdout(Stdio::null());
            settings.pass_on(&mut guard, pass_password);
            let inherited = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
            let headers = inherited.filter(|name| name.starts_with(HEADER_PREFIX));
            for variable in headers.chain(TOLD.map(String::from)) {
                guard.env_remove(variable);
            }
            if settings.config.crash_detection {
                let text = settings.file_text.as_ref().map_or("", ha::config::Secret::expose);
                let files = [reporter(settings)?, protocol::memory_file(text.as_bytes())?];
                socket.send(&Request::ReportCrash, &files.each_ref().map(AsFd::as_fd))?;
            }
            let pid = Pid::from_child(&guard.spawn()?);
            GUARD_PID.get_or_init(|| pid);
            let (tell, gone) = watch::channel(false);
            std::thread::Builder::new().name("guard".into()).spawn(move || {
                outlive(pid);
                tell.send_replace(true);
            })?;
            Ok(Self(Rc::new(Shared { pid, socket, commands: Cell::new(0), gone })))
        };
        start().map_err(Failure::own("start the guard process (is /proc mounted?)"))
    }

    /// Has a crash reported to a further store too. `variables` replace all settings of the first one,
    /// because its password must not reach another server.
    pub(crate) fn report_crash_to(
        &self,
        settings: &Settings,
        variables: Vec<(OsString, OsString)>,
    ) -> Result<()> {
        let inherited =
            std::env::vars_os().filter(|(variable, _)| !variable.as_encoded_bytes().starts_with(b"HA_"));
        let reporter =
            Reporter { flags: reporter_flags(settings), environment: inherited.chain(variables).collect() };
        let send = || {
            let files =
                [protocol::memory_file(&serde_json::to_vec(&reporter)?)?, protocol::memory_file(b"")?];
            self.0.socket.send(&Request::ReportCrash, &files.each_ref().map(AsFd::as_fd))
        };
        send().map(drop).map_err(Failure::own("prepare the report of a crash"))
    }

    pub(crate) fn pid(&self) -> u32 {
        self.0.pid.as_raw_pid().unsigned_abs()
    }

    /// Waits until the guard and all commands are dead.
    pub(crate) async fn gone(&self) {
        drop(self.0.gone.clone().wait_for(|gone| *gone).await);
    }

    pub(crate) fn is_gone(&self) -> bool {
        *self.0.gone.borrow()
    }

    /// Terminates the guard and all commands, and frees the guard's PID.
    pub(crate) async fn dismiss(&self) {
        tree::ignore(self.0.socket.send(&Request::Dismiss, &[]));
        self.0.socket.close();
        self.gone().await;
        tree::reap(self.0.pid);
    }

    /// Starts a command, unless its deadline has passed.
    pub(crate) fn spawn(&self, start: Start<'_>, deadlines: Deadlines) -> Result<Child> {
        let id = self.0.commands.replace(self.0.commands.get() + 1);
        let line = start.line;
        let spawn = || -> io::Result<Child> {
            let launch = Launch {
                program: line.program.clone(),
                arguments: line.arguments.clone(),
                environment: start.environment,
                // In a PID namespace the process group can be 0, which rustix cannot represent.
                terminal_of: start.interactive.then(|| nix::unistd::getpgrp().as_raw()),
                place: start.place,
                stopped: start.stopped,
            };
            let launch = protocol::memory_file(&serde_json::to_vec(&launch)?)?;
            let [input, output, errors] = &start.streams;
            let (socket, theirs) = Socket::pair()?;
            socket.send(&deadlines, &[launch.as_fd(), input.as_fd(), output.as_fd(), errors.as_fd()])?;
            let readiness = std::os::unix::net::UnixDatagram::from(socket.as_fd().try_clone_to_owned()?);
            readiness.set_nonblocking(true)?;
            let readiness = UnixDatagram::from_std(readiness)?;
            self.0.socket.send(&Request::Keep(id), &[theirs.as_fd()])?;
            Ok(Child {
                guard: self.clone(),
                id,
                socket,
                readiness,
                deadlines,
                dead_by: clock::never(),
                abandoned: None,
            })
        };
        spawn().map_err(Failure::own(format!("start {:?}", line.program)))
    }
}

fn reporter_flags(settings: &Settings) -> Vec<String> {
    // A crash report is only useful until the session expires.
    let mut flags = vec![format!("--connect-timeout={}ms", settings.ttl().as_millis())];
    flags.extend((settings.flags.log == LogForm::Json).then(|| "--log=json".to_owned()));
    flags.extend(settings.flags.quiet.then(|| "--quiet".to_owned()));
    flags
}

/// Writes a [`Reporter`] with the settings of this process to a file.
fn reporter(settings: &Settings) -> io::Result<OwnedFd> {
    let flags = reporter_flags(settings);
    let overrides = settings.variables().map(|(variable, value)| (variable.into(), value));
    // `--password-file` overrides the variable, but the variable would override `HA_PASSWORD_FILE`.
    let has_file = settings.config.password_file.is_some();
    let inherited = std::env::vars_os().filter(|(variable, _)| !(has_file && variable == "HA_PASSWORD"));
    let reporter = Reporter { flags, environment: inherited.chain(overrides).collect() };
    protocol::memory_file(&serde_json::to_vec(&reporter)?)
}

/// Resumes the guard whenever it is suspended. Once it dies, kills its orphans without reaping it.
fn outlive(guard: Pid) {
    let change = WaitIdOptions::EXITED | WaitIdOptions::STOPPED | WaitIdOptions::NOWAIT;
    loop {
        match waitid(WaitId::Pid(guard), change) {
            Ok(Some(status)) if status.stopped() => tree::ignore(kill_process(guard, Signal::CONT)),
            // A guard that exits cleanly leaves no orphans.
            Ok(Some(status)) if status.exit_status() == Some(0) => return,
            Err(rustix::io::Errno::INTR) => {}
            _ => break,
        }
    }
    while !tree::kill_children(|child| child == guard).is_empty() {
        tree::children().into_iter().filter(|child| *child != guard).for_each(tree::reap);
        std::thread::sleep(Duration::from_millis(1));
    }
}

/// A running command. Dropping it kills the command in the background.
#[derive(Debug)]
pub(crate) struct Child {
    guard: Guard,
    id: u64,
    socket: Socket,
    /// The same socket, registered with the runtime.
    readiness: UnixDatagram,
    deadlines: Deadlines,
    /// The kill deadline set by a stop request.
    dead_by: Instant,
    /// When the guard was last asked to kill the command in place of its keeper.
    abandoned: Option<Instant>,
}

/// How far a [`Child`] has got in exiting.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Progress {
    /// The command has exited on its own. Its descendants may still be running.
    Finished,
    /// The command and all its descendants have exited.
    Ended(Ended),
}

impl Child {
    /// Replaces the deadlines. A deadline that has already passed is not extended.
    pub(crate) fn extend(&mut self, deadlines: Deadlines) {
        if deadlines != self.deadlines && clock::now() < self.deadlines.kill.into() {
            self.deadlines = deadlines;
            self.order(&Order::Extend(deadlines));
        }
    }

    /// Sends a signal to the process group of the command.
    pub(crate) fn signal(&self, signal: Signal) {
        self.order(&Order::Signal(signal.as_raw()));
    }

    /// Sends `signal` unless a stop has begun, and kills any remaining processes after `grace`.
    pub(crate) fn stop(&mut self, signal: Signal, grace: Duration) {
        self.dead_by = self.dead_by.min(clock::now() + grace);
        self.order(&Order::Stop { signal: signal.as_raw(), kill: Nanos::from(self.dead_by) });
    }

    pub(crate) fn kill(&mut self) {
        self.stop(Signal::KILL, Duration::ZERO);
    }

    /// Waits until the command and all its descendants have exited.
    ///
    /// If a process cannot be killed, this waits forever, so the caller releases nothing. This
    /// method is cancel safe.
    pub(crate) async fn wait(&mut self) -> Ended {
        loop {
            if let Progress::Ended(ended) = self.progress().await {
                return ended;
            }
        }
    }

    /// Like [`wait`](Self::wait), but also returns when only the command itself has exited.
    pub(crate) async fn progress(&mut self) -> Progress {
        loop {
            // After a freeze the deadline is long past, so time the guard from the request.
            let due = self.dead_by.min(self.deadlines.kill.into());
            let overdue = self.abandoned.map_or(due + KEEPER_PATIENCE, |asked| asked + GUARD_PATIENCE);
            tokio::select! {
                biased;
                report = self.next_report() => return match report {
                    Report::Finished => Progress::Finished,
                    Report::Ended(ended) => Progress::Ended(ended),
                    Report::Empty => Progress::Ended(self.without_report()),
                },
                () = self.guard.gone() => return Progress::Ended(self.without_report()),
                () = clock::sleep_until(overdue) => self.abandon(),
            }
        }
    }

    fn without_report(&self) -> Ended {
        if self.abandoned.is_none() {
            return Ended { status: None, reason: Reason::Abandoned };
        }
        // The keeper was too slow, so the guard killed the command instead.
        let reason =
            if self.dead_by <= self.deadlines.kill.into() { Reason::Asked } else { Reason::Deadline };
        Ended { status: Some(Status::Signaled(Signal::KILL.as_raw())), reason }
    }

    /// A closed socket does not prove that the command is dead, so this keeps waiting.
    async fn next_report(&self) -> Report {
        let receive = || match self.socket.receive() {
            Received::Message(report, _) => Ok(report),
            Received::Nothing => Err(io::ErrorKind::WouldBlock.into()),
            Received::Closed => Err(io::ErrorKind::UnexpectedEof.into()),
        };
        match self.readiness.async_io(Interest::READABLE, receive).await {
            Ok(report) => report,
            Err(_closed) => std::future::pending().await,
        }
    }

    fn abandon(&mut self) {
        tree::ignore(self.guard.0.socket.send(&Request::Abandon(self.id), &[]));
        if self.abandoned.replace(clock::now()).is_some() {
            tracing::error!(
                "a process of the command cannot be killed, so nothing is released; \
                 it belongs to another user or hangs in the kernel"
            );
        }
    }

    /// If an order is lost, the command only dies earlier, or is killed by the guard.
    fn order(&self, order: &Order) {
        tree::ignore(self.socket.send(order, &[]));
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        self.socket.close();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn after_a_long_freeze_the_guard_gets_its_time_before_any_alarm() {
        let ((socket, guards_end), (_alive, gone)) = (Socket::pair().unwrap(), watch::channel(false));
        let guard = Guard(Rc::new(Shared { pid: Pid::INIT, socket, commands: Cell::new(0), gone }));
        let (line, long_ago) = ("true".parse().unwrap(), clock::now() - Duration::from_secs(26));
        let mut child = guard.spawn(Start::background(&line).unwrap(), Deadlines::kill_at(long_ago)).unwrap();
        assert!(child.wait().now_or_never().is_none());
        let requests = std::iter::from_fn(|| match guards_end.receive::<Request>() {
            Received::Message(request, _) => Some(request),
            _ => None,
        });
        // Each request after the first also raises an alarm.
        assert_eq!(requests.filter(|request| matches!(request, Request::Abandon(_))).count(), 1);
    }
}
