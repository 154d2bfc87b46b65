//! The files of a store: their paths, and keeping them from the cleaners of `/tmp`.

pub(crate) mod access;
pub(crate) mod mounts;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use ha_core::log;
use ha_core::{Error, ErrorKind};
use rustix::fs::{AtFlags, CWD, Timespec, Timestamps, UTIME_NOW, utimensat};

use crate::clock::{Moment, wall_nanos};
use crate::error::OPEN;

/// The path of a file or folder that belongs to the database at `path`.
pub(crate) fn beside(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

/// The folder of the file at the absolute `path`.
pub(crate) fn folder_of(path: &Path) -> &Path {
    path.parent().unwrap_or(Path::new("/"))
}

/// The path with all links resolved. The file need not exist yet.
pub(crate) fn canonical(path: &Path) -> Result<PathBuf, Error> {
    access::refuse_planted(&std::path::absolute(path).map_err(|error| refused(path, &error))?)?;
    if let Ok(path) = fs::canonicalize(path) {
        return Ok(path);
    }
    let invalid = |reason: &str| Error::new(ErrorKind::InvalidInput, OPEN).on(path.display()).because(reason);
    let name = path.file_name().ok_or_else(|| invalid("it names no file"))?;
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let parent = fs::canonicalize(parent).map_err(|error| refused(path, &error))?;
    Ok(parent.join(name))
}

/// The error for a store whose files cannot be opened or created.
pub(crate) fn refused(path: &Path, error: &std::io::Error) -> Error {
    let (kind, advice) = match error.kind() {
        _ if access::is_link(error) => (ErrorKind::Denied, access::LINK),
        std::io::ErrorKind::PermissionDenied | std::io::ErrorKind::ReadOnlyFilesystem => {
            (ErrorKind::Denied, "this user must be able to create and write files in its folder")
        }
        std::io::ErrorKind::NotFound => {
            (ErrorKind::InvalidInput, "create its folder, or choose another path")
        }
        _ => (ErrorKind::Unavailable, "look at the folder and at the limits of this process"),
    };
    Error::new(kind, OPEN).on(path.display()).because(format_args!("{error}; {advice}"))
}

/// The age at which a file's time is refreshed. The usual cleaners begin at ten days.
const OLD: Duration = Duration::from_secs(60 * 60);

/// Keeps the times of a store's files fresh. Cleaners of `/tmp` and `/var/tmp` delete files that
/// were not written for days, even while a process has them open.
#[derive(Debug, Default)]
pub(crate) struct TimeRefresher {
    next: Moment,
}

impl TimeRefresher {
    /// Refreshes the times of old files: at the first call, and then once an hour.
    pub(crate) fn refresh(&mut self, now: Moment, database: &Path, folder: &Path) {
        if now < self.next {
            return;
        }
        self.next = now + OLD;
        let database = ["", "-wal", "-shm"].map(|suffix| beside(database, suffix));
        let others = ["gate", "bell", "mark"].map(|name| folder.join(name));
        let all = database.iter().chain(&others).map(PathBuf::as_path).chain([folder]);
        all.filter(|path| is_old(path)).for_each(touch);
    }
}

fn is_old(path: &Path) -> bool {
    let written = fs::symlink_metadata(path).and_then(|found| found.modified()).ok();
    let written = written.and_then(|time| time.duration_since(std::time::UNIX_EPOCH).ok());
    written.is_some_and(|written| written + OLD < Duration::from_nanos(wall_nanos()))
}

/// Sets the times by path. Opening and closing a file of the database would drop SQLite's locks.
fn touch(path: &Path) {
    let now = Timespec { tv_sec: 0, tv_nsec: UTIME_NOW };
    let times = Timestamps { last_access: now, last_modification: now };
    if let Err(error) = utimensat(CWD, path, &times, AtFlags::SYMLINK_NOFOLLOW) {
        log::debug!(path = %path.display(), %error, "cannot refresh the time of a file of the local store");
    }
}
