//! Ending every descendant of this process, layer by layer.
//!
//! Only direct children are killed. Their orphans come to this process, and are next. The id of a
//! direct child stays taken until it is reaped, so no signal can reach a stranger. A walk over the
//! whole tree has no such safety.

use std::collections::VecDeque;
use std::ffi::CStr;
use std::fmt::Display;
use std::fs;
use std::io;
use std::time::Duration;

use nix::sys::signal::SigSet;
use nix::sys::signalfd::{SfdFlags, SignalFd};
use rustix::io::Errno;
use rustix::process::{
    Pid, Signal, WaitOptions, WaitStatus, getpid, kill_process, kill_process_group, wait, waitpid,
};

/// A command that forks all the time sends thousands of orphans a second. Reaping all of them before
/// looking at the clock again would never end.
const REAPED_AT_ONCE: usize = 64;

/// How many descendants one search for a stopped process looks at. The clock waits meanwhile.
const SEARCHED_AT_ONCE: usize = 500;

/// A signal or a message for a process that has just ended fails, and that is fine.
pub(super) fn ignore<T, E>(_: Result<T, E>) {}

pub(super) fn adopt_orphans() -> io::Result<()> {
    Ok(rustix::process::set_child_subreaper(Some(getpid()))?)
}

/// Makes this process a supervisor that only SIGKILL ends. The descriptor tells of its children.
pub(super) fn supervise(name: &CStr) -> io::Result<SignalFd> {
    // With a name of its own, `killall hactl` does not end it too.
    rustix::thread::set_name(name)?;
    SigSet::all().thread_block()?;
    adopt_orphans()?;
    let children = SigSet::from(nix::sys::signal::SIGCHLD);
    Ok(SignalFd::with_flags(&children, SfdFlags::SFD_NONBLOCK | SfdFlags::SFD_CLOEXEC)?)
}

/// What [`reap_some`] has left.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Left {
    NoChild,
    Running,
    MoreToReap,
}

/// Tells `changed` of children that have ended or stopped.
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

/// Kills and reaps until the kernel says that no child is left, however long that takes.
pub(super) fn kill_all(mut changed: impl FnMut(Pid, WaitStatus)) {
    let mut rounds = 0_u64;
    while reap_some(&mut changed) != Left::NoChild {
        kill_children(|_| false);
        rounds += 1;
        // A chain of forks must be outrun. After that, the dying need the processor more.
        std::thread::sleep(Duration::from_micros(rounds.saturating_sub(100).min(1_000) * 20));
    }
}

/// Kills the direct children that are not `spared`, and returns them, the dead ones too.
pub(super) fn kill_children(spared: impl Fn(Pid) -> bool) -> Vec<Pid> {
    let mut doomed = children();
    doomed.retain(|child| !spared(*child));
    let own_session = Stat::of(getpid()).map(|stat| stat.session);
    for child in &doomed {
        // A group dies at once, with the forks that are under way in it. But a child can have joined a
        // group of the caller's shell.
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

/// `None` if the kernel has no lists of children, or the process is gone.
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

/// For kernels that were built without lists of children.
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

/// A process as `/proc` shows it. Group and session are 0 if they lie outside of our namespace.
struct Stat {
    is_zombie: bool,
    /// By a signal, and not by a debugger.
    is_stopped: bool,
    parent: i32,
    group: i32,
    session: i32,
}

impl Stat {
    fn of(pid: Pid) -> Option<Self> {
        let bytes = fs::read(format!("/proc/{}/stat", pid.as_raw_pid())).ok()?;
        let text = String::from_utf8_lossy(&bytes);
        // The name before it can contain anything.
        let mut fields = text.rsplit_once(')')?.1.split_whitespace();
        let state = fields.next()?;
        let (is_zombie, is_stopped) = (state == "Z", state == "T");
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
