//! The identity of processes: whether another one is dead, and whether this one is a fork.

#[cfg(all(target_os = "linux", not(ha_portable)))]
mod exits;
#[cfg(all(test, target_os = "linux", not(ha_portable)))]
mod tests;

use std::fmt;

use serde::{Deserialize, Serialize};

use super::BoxFuture;
use crate::contain::contain;
use crate::error::{Error, ErrorKind};

/// The operation in the errors of [`Processes::watch`].
const WATCH: &str = "watch process";

/// The identity of a process, which lets a later process on the same machine determine whether it
/// is gone. It is stored with the name of the node.
///
/// An unknown field is `None`, and proves nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Process {
    /// The id of the machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub machine: Option<String>,
    /// The id of the present boot of the machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub boot: Option<String>,
    /// The namespace that the process id belongs to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pid_namespace: Option<String>,
    /// The namespace that the start time belongs to. One without offsets counts as the initial one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time_namespace: Option<String>,
    /// The process id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pid: Option<u32>,
    /// The start time, in ticks since boot. It is needed because process ids are reused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub started: Option<u64>,
}

impl Process {
    /// A process of which nothing is known.
    #[must_use]
    pub fn unknown() -> Self {
        Self::default()
    }

    /// Sets the id of the machine.
    #[must_use]
    pub fn on_machine(mut self, id: impl Into<String>) -> Self {
        self.machine = Some(id.into());
        self
    }

    /// Sets the boot and the pid namespace.
    #[must_use]
    pub fn in_boot(mut self, boot: impl Into<String>, pid_namespace: impl Into<String>) -> Self {
        self.boot = Some(boot.into());
        self.pid_namespace = Some(pid_namespace.into());
        self
    }

    /// Sets the process id and the start time.
    #[must_use]
    pub fn with_pid(mut self, pid: u32, started: u64) -> Self {
        self.pid = Some(pid);
        self.started = Some(started);
        self
    }

    /// Whether the process ids of both are comparable: they have the same boot and the same pid
    /// namespace.
    #[must_use]
    pub fn shares_pids_with(&self, other: &Self) -> bool {
        is_same(&self.boot, &other.boot) && is_same(&self.pid_namespace, &other.pid_namespace)
    }
}

/// Whether both are known and the same.
pub(crate) fn is_same(one: &Option<String>, other: &Option<String>) -> bool {
    one.is_some() && one == other
}

/// The toolkit's view of the processes on this machine. Services use [`LocalProcesses`], and tests
/// supply their own.
pub trait Processes: Send + Sync + fmt::Debug + 'static {
    /// The identity of the calling process.
    fn process(&self) -> Process;

    /// Whether `process` is proven to have ended for good. The core asks only about processes that
    /// [share their pids](Process::shares_pids_with) with the caller.
    ///
    /// Return false when in doubt. Other nodes then wait for the ttl. This runs on the I/O thread,
    /// as the calls of a backend do, so it must not block. A panic counts as false.
    fn is_gone(&self, process: &Process) -> bool;

    /// The running process with this id in the caller's pid namespace. It is `None` if there is
    /// none, or if it cannot be distinguished from a later process with the same id.
    fn find(&self, _pid: u32) -> Option<Process> {
        None
    }

    /// Verifies that `process` is alive now, and returns a future that completes once all of its
    /// threads have exited. [Crash detection](crate::CoordinatorBuilder::crash_detection) takes that
    /// as proof, so the future stays pending when in doubt. Neither may block.
    ///
    /// # Errors
    /// `InvalidInput` if the process cannot be seen alive; `Unavailable` if resources have run out;
    /// `Unsupported` if no process can be watched, which is the default.
    fn watch(&self, _process: &Process) -> Result<BoxFuture<'static, ()>, Error> {
        Err(Error::new(ErrorKind::Unsupported, WATCH).because("that needs Linux"))
    }

    /// The control group of the calling process, as its cgroup namespace followed by its path.
    fn cgroup(&self) -> Option<String> {
        None
    }

    /// An id of this start of the service, which no other start on any machine has.
    fn invocation(&self) -> Option<String> {
        None
    }
}

/// Calls [`Processes::watch`]. A probe that panics watches nothing.
pub(crate) fn watch(processes: &dyn Processes, process: &Process) -> Result<BoxFuture<'static, ()>, Error> {
    contain(|| processes.watch(process))
        .unwrap_or_else(|panic| Err(Error::new(ErrorKind::Unsupported, WATCH).because(panic)))
}

/// Whether `process` is proven to be gone. A probe that panics proves nothing.
pub(crate) fn is_gone(processes: &dyn Processes, process: &Process) -> bool {
    contain(|| processes.is_gone(process)).unwrap_or(false)
}

/// The processes of this machine, as the operating system shows them. On systems other than Linux
/// it knows and proves nothing.
///
/// # Guarantees
/// * A running process is never reported as gone. That holds if `/proc` hides it, and if it is in
///   another container, pid namespace or time namespace. It also holds if its first thread has
///   ended before the others.
/// * A process that has ended is not gone until its parent has reaped it. A [watch](Processes::watch)
///   does not wait for that.
///
/// # Not promised
/// Two copies of one running virtual machine have the same boot and the same processes. If you copy
/// running machines, give their nodes other names.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct LocalProcesses {}

impl LocalProcesses {
    /// The machine that this process runs on.
    #[must_use]
    pub fn new() -> Self {
        Self {}
    }
}

#[cfg(any(not(target_os = "linux"), ha_portable))]
impl Processes for LocalProcesses {
    fn process(&self) -> Process {
        Process::unknown()
    }

    fn is_gone(&self, _: &Process) -> bool {
        false
    }
}

#[cfg(all(target_os = "linux", not(ha_portable)))]
impl Processes for LocalProcesses {
    fn process(&self) -> Process {
        let text = |path: &str| {
            let text = std::fs::read_to_string(path).ok()?;
            Some(text.trim().to_owned()).filter(|text| !text.is_empty())
        };
        let machine = text("/etc/machine-id").or_else(|| text("/var/lib/dbus/machine-id"));
        let boot = text("/proc/sys/kernel/random/boot_id");
        if !linux::shows_own_processes() {
            return Process { machine, boot, ..Process::unknown() };
        }
        Process {
            machine,
            boot,
            pid_namespace: linux::namespace("pid"),
            time_namespace: linux::time_namespace(),
            pid: Some(std::process::id()),
            started: linux::started(std::process::id()),
        }
    }

    fn find(&self, pid: u32) -> Option<Process> {
        if !linux::shows_own_processes() {
            return None;
        }
        let started = linux::started(pid)?;
        Some(self.process().with_pid(pid, started))
    }

    fn is_gone(&self, process: &Process) -> bool {
        let Some(pid) = process.pid else { return false };
        if linux::is_free(pid) {
            return true;
        }
        // The id is in use, either by the same process or by a later one.
        let comparable = linux::has_our_clock(process) && linux::shows_own_processes();
        let now = if comparable { linux::started(pid) } else { None };
        matches!((now, process.started), (Some(now), Some(started)) if now != started)
    }

    fn watch(&self, process: &Process) -> Result<BoxFuture<'static, ()>, Error> {
        exits::watch(process)
    }

    fn cgroup(&self) -> Option<String> {
        let groups = std::fs::read_to_string("/proc/self/cgroup").ok()?;
        Some(linux::namespace("cgroup")? + groups.lines().find_map(|line| line.strip_prefix("0::"))?)
    }

    fn invocation(&self) -> Option<String> {
        std::env::var("INVOCATION_ID").ok().filter(|id| (1..=128).contains(&id.len()))
    }
}

#[cfg(all(target_os = "linux", not(ha_portable)))]
mod linux {
    use std::fs;

    use super::Process;

    /// Every kernel gives its initial time namespace this number.
    const INITIAL_TIME: &str = "time:[4026531834]";

    /// Reads a file with the name of a process, which the kernel may cut inside a character.
    fn read_lossy(path: &str) -> Option<String> {
        Some(String::from_utf8_lossy(&fs::read(path).ok()?).into_owned())
    }

    /// Whether no process in our pid namespace has this id. It asks the kernel with the null
    /// signal, because `/proc` can hide processes or belong to another namespace.
    pub(super) fn is_free(pid: u32) -> bool {
        let pid = i32::try_from(pid).ok().and_then(rustix::process::Pid::from_raw);
        pid.is_some_and(|pid| rustix::process::test_kill_process(pid) == Err(rustix::io::Errno::SRCH))
    }

    /// When the process of this id started, in clock ticks since boot.
    pub(super) fn started(pid: u32) -> Option<u64> {
        start_of(&read_lossy(&format!("/proc/{pid}/stat"))?)
    }

    /// Reads the 22nd field of `/proc/<pid>/stat`. The second field is the program's name in
    /// parentheses, and can contain any character.
    pub(super) fn start_of(stat: &str) -> Option<u64> {
        let (_, behind_name) = stat.rsplit_once(')')?;
        behind_name.split_whitespace().nth(19)?.parse().ok()
    }

    /// Identifies a namespace of this process among those that exist.
    pub(super) fn namespace(kind: &str) -> Option<String> {
        let link = fs::read_link(format!("/proc/self/ns/{kind}")).ok()?;
        link.to_str().map(str::to_owned)
    }

    /// Identifies the clock of this process. Docker gives each container a namespace without offsets.
    pub(super) fn time_namespace() -> Option<String> {
        let own = namespace("time")?;
        let is_zero = |line: &str| line.split_whitespace().skip(1).eq(["0", "0"]);
        // The kernel shows the offsets of children.
        let is_unshifted = namespace("time_for_children").as_ref() == Some(&own)
            && fs::read_to_string("/proc/self/timens_offsets")
                .is_ok_and(|offsets| !offsets.is_empty() && offsets.lines().all(is_zero));
        Some(if is_unshifted { INITIAL_TIME.to_owned() } else { own })
    }

    /// Whether the start time of `process` is comparable with those that we read.
    pub(super) fn has_our_clock(process: &Process) -> bool {
        process.time_namespace == namespace("time") || process.time_namespace == time_namespace()
    }

    /// Whether `/proc` belongs to our pid namespace. A `/proc` from an outer namespace shows other
    /// processes under the ids that we know.
    pub(super) fn shows_own_processes() -> bool {
        read_lossy("/proc/self/status").is_some_and(|status| is_of_own_namespace(&status, std::process::id()))
    }

    /// The line `NSpid` lists the ids of the process, from the namespace of the mount down to its
    /// own.
    pub(super) fn is_of_own_namespace(status: &str, pid: u32) -> bool {
        let ids = status.lines().find_map(|line| line.strip_prefix("NSpid:"));
        ids.is_some_and(|ids| ids.split_whitespace().eq([pid.to_string().as_str()]))
    }
}

/// Detects that this process is a fork of the one that created the guard.
///
/// Only the forking thread continues in the child. The I/O thread is missing there, and a lock that
/// another thread held stays locked. The child shares connections and timers with the parent. So
/// the child leaves the parent's state alone: it takes no lock, sends nothing and closes nothing.
///
/// A backend needs a guard for state in a `static`. The coordinator guards its own state.
///
/// ```
/// use ha_core::runtime::ForkGuard;
///
/// let guard = ForkGuard::new();
/// assert!(!guard.is_forked());
/// ```
#[derive(Clone, Debug)]
pub struct ForkGuard(Option<forkguard::Guard>);

impl ForkGuard {
    /// Remembers this process.
    #[must_use]
    pub fn new() -> Self {
        // This fails only if there is no memory for a fork handler. Forks then go unnoticed.
        Self(forkguard::Guard::try_new().ok())
    }

    /// Whether this process is a fork of the remembered one, directly or through other forks. It
    /// costs one read from memory.
    #[must_use]
    pub fn is_forked(&self) -> bool {
        self.0.as_ref().is_some_and(|guard| guard.clone().detected_fork())
    }
}

impl Default for ForkGuard {
    fn default() -> Self {
        Self::new()
    }
}
