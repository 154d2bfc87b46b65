//! Keeping the files young: cleaners of `/tmp` and `/var/tmp` delete what was not written for days, also while a process has it open.

use std::fs;
use std::path::Path;
use std::time::Duration;

use rustix::fs::{AtFlags, CWD, Timespec, Timestamps, UTIME_NOW, utimensat};

use crate::clock::{Moment, wall_nanos};
use crate::site::beside;

/// How old a file gets. The usual cleaners begin at ten days.
const OLD: Duration = Duration::from_secs(60 * 60);

/// Looks after the files of one store.
#[derive(Debug, Default)]
pub(crate) struct Age {
    next: Moment,
}

impl Age {
    /// Renews the times of what was not written for long. Called often, and does something once an hour.
    pub(crate) fn keep_young(&mut self, now: Moment, database: &Path, folder: &Path) {
        if now < self.next {
            return;
        }
        self.next = now + OLD;
        let database = ["", "-wal", "-shm"].map(|suffix| beside(database, suffix));
        let others = ["gate", "bell", "mark"].map(|name| folder.join(name));
        let all = database.iter().chain(&others).map(|path| path.as_path()).chain([folder]);
        all.filter(|path| is_old(path)).for_each(touch);
    }
}

fn is_old(path: &Path) -> bool {
    let written = fs::symlink_metadata(path).and_then(|found| found.modified()).ok();
    let written = written.and_then(|time| time.duration_since(std::time::UNIX_EPOCH).ok());
    written.is_some_and(|written| written + OLD < Duration::from_nanos(wall_nanos()))
}

/// By its path: to open a file of the database and close it again would take the locks of SQLite away.
fn touch(path: &Path) {
    let now = Timespec { tv_sec: 0, tv_nsec: UTIME_NOW };
    let times = Timestamps { last_access: now, last_modification: now };
    if let Err(error) = utimensat(CWD, path, &times, AtFlags::SYMLINK_NOFOLLOW) {
        tracing::debug!(path = %path.display(), %error, "cannot renew the time of a file of the local store");
    }
}
