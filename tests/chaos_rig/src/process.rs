//! The operating-system process of one daemon, and the faults that the rig injects into it.

use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use rustix::process::{Pid, Resource, Rlimit, Signal, WaitId, WaitIdOptions, kill_process, prlimit, waitid};

use super::failure::Failure;

/// The handle of a child process. Clones refer to the same process.
#[derive(Clone, Debug)]
pub(super) struct Process(Arc<Mutex<Child>>);

impl Process {
    /// Starts `command`. Also returns its standard output.
    pub(super) fn spawn(mut command: Command) -> Result<(Self, ChildStdout), Failure> {
        let spawned = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn();
        let mut child =
            spawned.map_err(|error| Failure::at("start", command.get_program().as_ref(), error))?;
        let output = child.stdout.take();
        let output = output.ok_or_else(|| Failure::new("a process was started without its output"))?;
        Ok((Self(Arc::new(Mutex::new(child))), output))
    }

    pub(super) fn id(&self) -> u32 {
        self.lock().id()
    }

    /// Sends SIGKILL.
    pub(super) fn kill(&self) {
        self.signal(Signal::KILL);
    }

    /// Sends SIGTERM.
    pub(super) fn terminate(&self) {
        self.signal(Signal::TERM);
    }

    /// Sends SIGSTOP, and waits until all threads have stopped.
    pub(super) fn freeze(&self) {
        if let Some(pid) = self.signal(Signal::STOP) {
            // The wait fails if the process has died meanwhile, which is just as good.
            waitid(WaitId::Pid(pid), WaitIdOptions::STOPPED).ok();
        }
    }

    /// Sends SIGCONT. The process gets no notice that it was stopped.
    pub(super) fn resume(&self) {
        self.signal(Signal::CONT);
    }

    /// Makes all its writes to files fail, as on a full disk, or allows them again. That cuts the
    /// process off from a store that is a file.
    pub(super) fn forbid_files(&self, is_forbidden: bool) {
        self.if_alive(|pid| {
            let current = if is_forbidden { Some(0) } else { None };
            // The call fails if the process has died meanwhile, and then it needs no limit.
            prlimit(Some(pid), Resource::Fsize, Rlimit { current, maximum: None }).ok();
        });
    }

    /// Waits until the process has exited, and reaps it.
    pub(super) fn wait(&self) {
        drop(self.lock().wait());
    }

    fn signal(&self, signal: Signal) -> Option<Pid> {
        self.if_alive(|pid| {
            // The process may have died since the check, and then it needs no signal.
            kill_process(pid, signal).ok();
            pid
        })
    }

    /// Calls `act` if the process is alive. Its id cannot be reused before it is reaped, and the
    /// lock prevents reaping during the call.
    fn if_alive<T>(&self, act: impl FnOnce(Pid) -> T) -> Option<T> {
        let mut child = self.lock();
        let is_alive = child.try_wait().is_ok_and(|ended| ended.is_none());
        let pid = i32::try_from(child.id()).ok().and_then(Pid::from_raw);
        pid.filter(|_| is_alive).map(act)
    }

    fn lock(&self) -> MutexGuard<'_, Child> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The programs that child processes run: this one, alternating with another release's if there is
/// one.
#[derive(Debug)]
pub(super) struct Programs {
    paths: Vec<PathBuf>,
    started: AtomicUsize,
}

impl Programs {
    pub(super) fn new(beside: Option<PathBuf>) -> Result<Self, Failure> {
        let failed = |error| Failure::new(format!("cannot find this program: {error}"));
        let own = std::env::current_exe().map_err(failed)?;
        Ok(Self { paths: beside.into_iter().chain([own]).collect(), started: AtomicUsize::new(0) })
    }

    pub(super) fn next(&self) -> &Path {
        &self.paths[self.started.fetch_add(1, Ordering::Relaxed) % self.paths.len()]
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::Programs;

    #[test]
    fn every_second_process_runs_the_other_release() {
        let (own, other) = (std::env::current_exe().unwrap(), Path::new("other"));
        let programs = Programs::new(Some(other.into())).unwrap();
        assert_eq!([(); 4].map(|()| programs.next()), [other, &own, other, &own]);
    }
}
