//! A child process of a test, which the test can kill, freeze and resume.

use std::ffi::OsStr;
use std::fmt;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};

use super::watchdog::Watchdog;
use crate::fixtures::Stopwatch;
use crate::timed_out;

/// A shell script that waits for a line before it executes the program. The line is sent once the
/// watchdog knows the process. If the test dies first, the script exits.
const LAUNCH: &str = r#"read -r go && exec "$@" </dev/null"#;

/// The pause between two checks of the state of a process.
const PAUSE: Duration = Duration::from_millis(2);

/// How long a signal may take to have its effect.
const OBEYED_WITHIN: Duration = Duration::from_secs(10);

/// How many bytes of a log a message shows.
const TAIL: usize = 4000;

/// A running program. It is killed when this value is dropped or the test dies.
pub struct Process {
    name: String,
    child: Child,
    log: PathBuf,
    is_frozen: bool,
}

impl Process {
    /// Starts `program`, and appends its output to `log`.
    ///
    /// # Panics
    /// If it cannot be started.
    #[must_use]
    pub fn start<A: AsRef<OsStr>>(
        name: impl Into<String>,
        program: &Path,
        arguments: impl IntoIterator<Item = A>,
        log: impl Into<PathBuf>,
    ) -> Self {
        let (name, log) = (name.into(), log.into());
        match spawn(program, arguments, &log) {
            Ok(child) => Self { name, child, log, is_frozen: false },
            Err(error) => panic!("start {name} ({}): {error}", program.display()),
        }
    }

    /// The process id.
    #[must_use]
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// Whether the process has not exited. A frozen process counts as running.
    pub fn is_running(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(None))
    }

    /// Kills the process (`SIGKILL`), and waits until it is gone.
    pub fn kill(&mut self) -> Option<ExitStatus> {
        // This fails only if the process has exited already.
        drop(self.child.kill());
        self.reap()
    }

    /// Asks the process to exit (`SIGTERM`), and kills it if that takes longer than `bound`.
    ///
    /// Returns its exit status, or `None` if it had to be killed.
    pub fn terminate(&mut self, bound: Duration) -> Option<ExitStatus> {
        self.signal(Signal::TERM);
        let watch = Stopwatch::start();
        while watch.elapsed() < bound {
            if let Ok(Some(status)) = self.child.try_wait() {
                Watchdog::get().forget_process(self.id());
                return Some(status);
            }
            std::thread::sleep(PAUSE);
        }
        self.kill();
        None
    }

    /// Freezes the process (`SIGSTOP`), and waits until all its threads have stopped.
    ///
    /// # Panics
    /// If the process exits instead.
    pub fn stop(&mut self) {
        self.signal(Signal::STOP);
        let pid = Pid::from_child(&self.child);
        let watch = Stopwatch::start();
        // Waits only for a stop, so that a later `wait` still gets the exit status.
        while !matches!(waitid(WaitId::Pid(pid), WaitIdOptions::STOPPED | WaitIdOptions::NOHANG), Ok(Some(_)))
        {
            if let Ok(Some(status)) = self.child.try_wait() {
                panic!("{} exited instead of freezing, with {status}:\n{}", self.name, self.log_tail());
            }
            if watch.elapsed() >= OBEYED_WITHIN {
                timed_out(format!("{} did not freeze in time", self.name));
            }
            std::thread::sleep(PAUSE);
        }
        self.is_frozen = true;
    }

    /// Resumes a frozen process (`SIGCONT`).
    pub fn resume(&mut self) {
        self.signal(Signal::CONT);
        self.is_frozen = false;
    }

    /// Whether the process is frozen.
    #[must_use]
    pub fn is_frozen(&self) -> bool {
        self.is_frozen
    }

    /// The last lines of its output.
    #[must_use]
    pub fn log_tail(&self) -> String {
        let text = fs::read(&self.log).unwrap_or_default();
        let tail = &text[text.len().saturating_sub(TAIL)..];
        String::from_utf8_lossy(tail).into_owned()
    }

    fn signal(&mut self, signal: Signal) {
        // A child keeps its id until it is reaped, so the signal cannot reach another process.
        if self.is_running() {
            let sent = kill_process(Pid::from_child(&self.child), signal);
            assert!(sent.is_ok(), "send {signal:?} to {}: {sent:?}", self.name);
        }
    }

    fn reap(&mut self) -> Option<ExitStatus> {
        let status = self.child.wait().ok();
        Watchdog::get().forget_process(self.id());
        status
    }
}

fn spawn<A: AsRef<OsStr>>(
    program: &Path,
    arguments: impl IntoIterator<Item = A>,
    log: &Path,
) -> io::Result<Child> {
    let log = File::options().create(true).append(true).open(log)?;
    let mut shell = Command::new("sh");
    shell.args(["-c", LAUNCH, "launch"]).arg(program).args(arguments);
    shell.stdin(Stdio::piped()).stdout(log.try_clone()?).stderr(log);
    let mut child = shell.spawn()?;
    Watchdog::get().watch_process(child.id());
    if let Some(mut go) = child.stdin.take() {
        go.write_all(b"go\n")?;
    }
    Ok(child)
}

impl fmt::Debug for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (process {})", self.name, self.id())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // This also unregisters a process that has exited. Otherwise the watchdog could kill a
        // later process with the same id.
        self.kill();
    }
}

#[cfg(test)]
mod tests;
