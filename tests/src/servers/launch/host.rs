//! The process of one server, and the operations that all kinds of servers share.
//!
//! The `Member` of each kind adds the queries of its protocol, and dereferences to a [`Host`]. So a
//! test calls `member.kill()` on any kind of server.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::fixtures::Stopwatch;
use crate::servers::{Folder, Process, Program};
use crate::timed_out;

/// How long running servers may take to become ready or to agree, on a busy machine.
const READY_WITHIN: Duration = Duration::from_secs(60);

/// The pause between two health checks.
const PAUSE: Duration = Duration::from_millis(20);

/// How long a server may take to shut down. A leader hands over first.
const ENDED_WITHIN: Duration = Duration::from_secs(10);

/// The process of one server. A restart keeps its arguments and its data.
#[derive(Debug)]
pub struct Host {
    name: String,
    program: PathBuf,
    arguments: Vec<String>,
    data: PathBuf,
    log: PathBuf,
    process: Mutex<Option<Process>>,
}

impl Host {
    /// Describes the server `name`, with its data and its log in `folder`, without starting it.
    pub(in crate::servers) fn new(
        folder: &Folder,
        name: String,
        program: &Program,
        arguments: Vec<String>,
    ) -> Self {
        let log = folder.path().join(format!("{name}.log"));
        let data = Self::data_of(folder, &name);
        Self { program: program.path().to_path_buf(), arguments, data, log, process: Mutex::new(None), name }
    }

    /// The data directory of the server `name`.
    pub(in crate::servers) fn data_of(folder: &Folder, name: &str) -> PathBuf {
        folder.path().join(name)
    }

    /// Its name in messages, and in the cluster if the members have names.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Its data directory.
    #[must_use]
    pub fn data(&self) -> &Path {
        &self.data
    }

    /// The id of its process, or `None` while it is not running.
    #[must_use]
    pub fn process_id(&self) -> Option<u32> {
        self.process().as_ref().map(Process::id)
    }

    /// Starts the server without waiting for it. Without a majority it would not become ready.
    ///
    /// # Panics
    /// If it is already running.
    pub fn launch(&self) {
        let mut process = self.process();
        assert!(process.is_none(), "cannot start {}: it is already running", self.name);
        *process = Some(Process::start(&self.name, &self.program, &self.arguments, &self.log));
    }

    /// Kills the server (`SIGKILL`), and waits until it is gone.
    pub fn kill(&self) {
        drop(self.process().take());
    }

    /// Asks the server to shut down as an operator would, and waits until it has.
    ///
    /// # Panics
    /// If it has not ended after 10 s.
    pub fn end(&self) {
        let process = self.process().take();
        if let Some(mut process) = process {
            let ended = process.terminate(ENDED_WITHIN);
            assert!(ended.is_some(), "{} did not shut down in time:\n{}", self.name, process.log_tail());
        }
    }

    /// Freezes the server (`SIGSTOP`), and waits until all its threads have stopped.
    ///
    /// # Panics
    /// If it is not running.
    pub fn stop(&self) {
        self.process().as_mut().unwrap_or_else(|| panic!("{} is not running", self.name)).stop();
    }

    /// Resumes a frozen server (`SIGCONT`).
    ///
    /// # Panics
    /// If it is not running.
    pub fn resume(&self) {
        self.process().as_mut().unwrap_or_else(|| panic!("{} is not running", self.name)).resume();
    }

    /// Whether the server was started, and neither killed nor shut down since.
    #[must_use]
    pub fn is_running(&self) -> bool {
        self.process().is_some()
    }

    /// Whether the server is frozen.
    #[must_use]
    pub fn is_frozen(&self) -> bool {
        self.process().as_ref().is_some_and(Process::is_frozen)
    }

    /// The last lines of its log.
    #[must_use]
    pub fn log_tail(&self) -> String {
        self.process().as_ref().map(Process::log_tail).unwrap_or_default()
    }

    pub(in crate::servers) fn has_ended_by_itself(&self) -> bool {
        self.process().as_mut().is_some_and(|process| !process.is_running())
    }

    fn process(&self) -> MutexGuard<'_, Option<Process>> {
        self.process.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A server of any kind, as the functions below see it.
pub(in crate::servers) trait Hosted: fmt::Debug + Sized {
    fn host(&self) -> &Host;

    /// Whether the server answers clients.
    fn serves(&self) -> bool;

    /// Starts or restarts the server, and waits until it answers clients.
    fn start_and_wait(&self) {
        self.host().launch();
        wait_until_ready(std::slice::from_ref(self));
    }
}

/// Waits until each running member answers clients.
pub(in crate::servers) fn wait_until_ready<M: Hosted>(members: &[M]) {
    for member in members.iter().filter(|member| member.host().is_running()) {
        wait_for(&format!("{member:?} to be ready"), members, || member.serves());
    }
}

/// Waits until `condition` is true. Panics with the logs on a timeout, or if one of `members`
/// exits.
pub(in crate::servers) fn wait_for<'a, M: Hosted + 'a>(
    what: &str,
    members: impl IntoIterator<Item = &'a M> + Clone,
    mut condition: impl FnMut() -> bool,
) {
    let watch = Stopwatch::start();
    while !condition() {
        let ended = members.clone().into_iter().find(|member| member.host().has_ended_by_itself());
        let report = || format!("waited {:?} for {what}\n{}", watch.elapsed(), logs(members.clone()));
        assert!(ended.is_none(), "exited: {ended:?}; {}", report());
        if watch.elapsed() >= READY_WITHIN {
            timed_out(report());
        }
        std::thread::sleep(PAUSE);
    }
}

/// Waits until `leads` is true for a running member, and returns its index. A frozen leader does
/// not answer, so the result is its successor.
pub(in crate::servers) fn leader<M: Hosted>(members: &[M], leads: impl Fn(&M) -> bool) -> usize {
    let mut found = None;
    wait_for("a leader", members, || {
        found = members.iter().position(|member| member.host().is_running() && leads(member));
        found.is_some()
    });
    found.unwrap_or_default()
}

/// The last lines of each member's log, for messages.
pub(in crate::servers) fn logs<'a, M: Hosted + 'a>(members: impl IntoIterator<Item = &'a M>) -> String {
    let tail = |member: &M| format!("--- {member:?}\n{}\n", member.host().log_tail());
    members.into_iter().map(tail).collect()
}

/// Kills all members. A failed test keeps their logs but not their data, which is large and takes
/// memory.
pub(in crate::servers) fn end<'a, M: Hosted + 'a>(members: impl IntoIterator<Item = &'a M>) {
    for member in members {
        member.host().kill();
        if std::thread::panicking() {
            drop(std::fs::remove_dir_all(member.host().data()));
        }
    }
}
