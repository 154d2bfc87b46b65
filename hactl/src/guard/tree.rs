//! Kills all descendants of this process, one generation at a time.
//!
//! Only direct children are killed. This process adopts their orphans, and kills them next. A
//! direct child's PID cannot be reused until it is reaped, so no signal can reach an unrelated
//! process. A walk over the whole tree would not guarantee that.

use std::collections::VecDeque;
use std::ffi::CStr;
use std::fmt::Display;
use std::fs;
use std::io;
use std::time::Duration;

use fork::Fork;
use nix::sys::signal::SigSet;
use nix::sys::signalfd::{SfdFlags, SignalFd};
use rustix::io::Errno;
use rustix::process::{
    Pid, Signal, WaitOptions, WaitStatus, getpid, kill_process, kill_process_group, setpgid, wait, waitpid,
};

/// A command that forks constantly creates thousands of orphans per second. Without this limit, the
/// reaping loop would never get back to checking the deadlines.
const REAPED_AT_ONCE: usize = 64;

/// The most descendants that one search for a suspended process visits. It delays deadline checks.
const SEARCHED_AT_ONCE: usize = 500;

/// Ignores a result: signalling or messaging a process that has just exited is expected to fail.
pub(super) fn ignore<T, E>(_: Result<T, E>) {}

pub(super) fn adopt_orphans() -> io::Result<()> {
    Ok(rustix::process::set_child_subreaper(Some(getpid()))?)
}

/// Makes this process a subreaper that only SIGKILL ends. The descriptor reports child events.
pub(super) fn supervise(name: &CStr) -> io::Result<SignalFd> {
    // A distinct name keeps `killall hactl` from killing this process too.
    rustix::thread::set_name(name)?;
    SigSet::all().thread_block()?;
    adopt_orphans()?;
    let children = SigSet::from(nix::sys::signal::SIGCHLD);
    Ok(SignalFd::with_flags(&children, SfdFlags::SFD_NONBLOCK | SfdFlags::SFD_CLOEXEC)?)
}

/// Forks this process, which must have only one thread. The child leads a new process group, and gets
/// `None`.
///
/// Starting the executable again would take several times as long as a short command does.
pub(super) fn fork() -> io::Result<Option<Pid>> {
    let child = match fork::fork()? {
        Fork::Parent(child) => Pid::from_raw(child),
        Fork::Child => None,
    };
    // Both processes do this, so that the group exists before either goes on.
    ignore(setpgid(child, child));
    Ok(child)
}

/// What remains after [`reap_some`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Left {
    NoChild,
    Running,
    MoreToReap,
}

/// Calls `changed` for children that have exited or been suspended.
pub(super) fn reap_some(mut changed: impl FnMut(Pid, WaitStatus)) -> Left {
    for _ in 0..REAPED_AT_ONCE {
        match wait(WaitOptions::NOHANG | WaitOptions::UNTRACED) {
            Ok(Some((child, status))) => changed(child, status),
            Err(Errno::CHILD) => return Left::NoChild,
            Ok(None) | Err(_) => return Left::Running,
        }
    }
    Left::MoreToReap
}

pub(super) fn reap(child: Pid) {
    ignore(waitpid(Some(child), WaitOptions::NOHANG));
}

/// Kills and reaps until the kernel reports no children, however long that takes.
pub(super) fn kill_all(mut changed: impl FnMut(Pid, WaitStatus)) {
    let mut rounds = 0_u64;
    while reap_some(&mut changed) != Left::NoChild {
        kill_children(|_| false);
        rounds += 1;
        // Start fast to outrun a fork chain, then back off to leave CPU time to exiting processes.
        std::thread::sleep(Duration::from_micros(rounds.saturating_sub(100).min(1_000) * 20));
    }
}

/// Kills the direct children that are not `spared`, and returns them, including zombies.
pub(super) fn kill_children(spared: impl Fn(Pid) -> bool) -> Vec<Pid> {
    let mut doomed = children();
    doomed.retain(|child| !spared(*child));
    let own_session = Stat::of(getpid()).map(|stat| stat.session);
    for child in &doomed {
        // Killing a whole group also catches forks in progress. But a child may have joined a group
        // of the caller's shell, which must survive.
        if let Some(stat) = Stat::of(*child)
            && (stat.group == child.as_raw_pid() || own_session.is_some_and(|own| own != stat.session))
            && let Some(group) = Pid::from_raw(stat.group).filter(|group| !group.is_init())
        {
            ignore(kill_process_group(group, Signal::KILL));
        }
        ignore(kill_process(*child, Signal::KILL));
    }
    doomed
}

/// The direct children. The list is complete as long as no other thread reaps.
pub(super) fn children() -> Vec<Pid> {
    listed_children("self").unwrap_or_else(children_by_scan)
}

/// Returns `None` if the kernel does not provide child lists, or the process is gone.
fn listed_children(process: impl Display) -> Option<Vec<Pid>> {
    let threads = fs::read_dir(format!("/proc/{process}/task")).ok()?.flatten();
    let lists: Vec<String> =
        threads.filter_map(|thread| fs::read_to_string(thread.path().join("children")).ok()).collect();
    let children = lists.iter().flat_map(|list| list.split_whitespace()).filter_map(parse_pid);
    (!lists.is_empty()).then(|| children.collect())
}

/// Whether a descendant in the process group `group` is stopped. `wait` reports only children.
pub(super) fn has_stopped_member(group: Pid) -> bool {
    let mut unseen = VecDeque::from(listed_children("self").unwrap_or_else(|| vec![group]));
    for _ in 0..SEARCHED_AT_ONCE {
        let Some(pid) = unseen.pop_front() else { break };
        if Stat::of(pid).is_some_and(|stat| stat.is_stopped && stat.group == group.as_raw_pid()) {
            return true;
        }
        unseen.extend(listed_children(pid.as_raw_pid()).unwrap_or_default());
    }
    false
}

/// The fallback for kernels built without child lists.
fn children_by_scan() -> Vec<Pid> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let all = entries.filter_map(|entry| parse_pid(entry.file_name().to_str()?));
    all.filter(|pid| Stat::of(*pid).is_some_and(|stat| stat.parent == getpid().as_raw_pid())).collect()
}

pub(super) fn is_zombie(pid: Pid) -> bool {
    Stat::of(pid).is_some_and(|stat| stat.is_zombie)
}

fn parse_pid(text: &str) -> Option<Pid> {
    Pid::from_raw(text.parse().ok()?)
}

/// A process as `/proc` shows it. Group and session are 0 if they are outside our namespace.
struct Stat {
    is_zombie: bool,
    /// Stopped by a signal, not by a debugger.
    is_stopped: bool,
    parent: i32,
    group: i32,
    session: i32,
}

impl Stat {
    fn of(pid: Pid) -> Option<Self> {
        let bytes = fs::read(format!("/proc/{}/stat", pid.as_raw_pid())).ok()?;
        let text = String::from_utf8_lossy(&bytes);
        // The process name before the `)` can contain any character.
        let mut fields = text.rsplit_once(')')?.1.split_whitespace();
        let state = fields.next()?;
        let is_zombie = state == "Z";
        let is_stopped = state == "T";
        let mut number = || fields.next()?.parse().ok();
        Some(Self { is_zombie, is_stopped, parent: number()?, group: number()?, session: number()? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_ways_find_a_child() {
        let mut child = std::process::Command::new("sleep").arg("30").spawn().unwrap();
        let (listed, scanned) = (children(), children_by_scan());
        child.kill().unwrap();
        child.wait().unwrap();
        assert!(listed.contains(&Pid::from_child(&child)) && scanned.contains(&Pid::from_child(&child)));
    }
}
