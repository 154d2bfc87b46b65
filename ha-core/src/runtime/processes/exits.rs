//! Waits for the exit of another process on Linux, through a pidfd.
//!
//! A pidfd names one process for good, also when its id is used again. It becomes readable once the
//! last thread of that process has exited, before the parent reaps it. A stop, a debugger, a freezer
//! and `exec` leave it unreadable.

use std::fs::File;
use std::os::fd::OwnedFd;
use std::sync::atomic::{AtomicU64, Ordering};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use rustix::process::{Pid, PidfdFlags, Resource, getrlimit, pidfd_open};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use super::{Process, WATCH, linux};
use crate::error::{Error, ErrorKind};
use crate::runtime::BoxFuture;

/// Every process watches every other, so the kernel's memory grows with the square of this.
const WATCHED_MAX: u64 = 1_024;

const SHORTAGE: &str = "no descriptor is left for it; a process watches at most 1,024 others, and \
    uses at most a quarter of `ulimit -n` for that";

/// How many pidfds this process has open.
static WATCHED: AtomicU64 = AtomicU64::new(0);

pub(super) fn watch(process: &Process) -> Result<BoxFuture<'static, ()>, Error> {
    let pid = process.pid.unwrap_or_default();
    let refuse = |kind, reason: &str| {
        // Without a free descriptor, /proc seems to hide every process.
        let is_short =
            File::open("/proc").is_err_and(|error| Errno::from_io_error(&error) == Some(Errno::MFILE));
        let (kind, reason) = if is_short { (ErrorKind::Unavailable, SHORTAGE) } else { (kind, reason) };
        Error::new(kind, WATCH).on(pid).because(reason)
    };
    let unseen = || refuse(ErrorKind::InvalidInput, "it has exited, or /proc hides it from this user");
    if !linux::shows_own_processes() {
        return Err(refuse(ErrorKind::Unsupported, "/proc is not of this pid namespace; mount its own"));
    }
    if process.pid_namespace != linux::namespace("pid") || !linux::has_our_clock(process) {
        return Err(refuse(
            ErrorKind::InvalidInput,
            "it is in another pid namespace, or has a shifted clock",
        ));
    }
    if tokio::runtime::Handle::try_current().is_err() {
        return Err(refuse(ErrorKind::Unsupported, "the runtime of the coordinator is not Tokio"));
    }
    let share = Share::take().ok_or_else(|| refuse(ErrorKind::Unavailable, SHORTAGE))?;
    let id = i32::try_from(pid).ok().and_then(Pid::from_raw).ok_or_else(unseen)?;
    let pidfd = pidfd_open(id, PidfdFlags::empty()).map_err(|error| match error {
        Errno::SRCH | Errno::INVAL | Errno::NOENT => unseen(),
        Errno::NOSYS | Errno::PERM => {
            refuse(ErrorKind::Unsupported, "that needs Linux 5.3, and a seccomp profile with pidfd_open")
        }
        _ => refuse(ErrorKind::Unavailable, &error.to_string()),
    })?;
    // If the process of the pidfd still runs after the read, the start time was its own.
    let is_same = process.started.is_some() && linux::started(pid) == process.started;
    if !is_same || has_exited(&pidfd) != Ok(false) {
        return Err(unseen());
    }
    #[expect(deprecated, reason = "its replacement is unsafe; a descriptor that we own is I/O safe")]
    let pidfd = AsyncFd::with_interest(pidfd, Interest::READABLE)
        .map_err(|error| refuse(ErrorKind::Unavailable, &error.to_string()))?;
    Ok(Box::pin(async move {
        let _share = share;
        while let Ok(mut readable) = pidfd.readable().await {
            match has_exited(pidfd.get_ref()) {
                Ok(true) => return,
                Ok(false) => readable.clear_ready(),
                Err(_) => break,
            }
        }
        // An error is no proof.
        std::future::pending().await
    }))
}

fn has_exited(pidfd: &OwnedFd) -> Result<bool, Errno> {
    let mut polled = [PollFd::new(pidfd, PollFlags::IN)];
    rustix::io::retry_on_intr(|| poll(&mut polled, Some(&Timespec::default())))?;
    Ok(polled[0].revents().contains(PollFlags::IN))
}

/// The right to one pidfd. The service keeps three quarters of its limit on open files.
struct Share;

impl Share {
    fn take() -> Option<Self> {
        let most =
            getrlimit(Resource::Nofile).current.map_or(WATCHED_MAX, |files| WATCHED_MAX.min(files / 4));
        let before = WATCHED.fetch_add(1, Ordering::Relaxed);
        let share = Self;
        (before < most).then_some(share)
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        WATCHED.fetch_sub(1, Ordering::Relaxed);
    }
}
