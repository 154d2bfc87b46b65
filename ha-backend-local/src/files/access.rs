//! Permissions: only users who may write the database can use the files of a store.
//!
//! A shared lock needs only the right to read, so a reader could lock all writers out. Therefore
//! only users who may write may read. The files beside the database get its owner, group and mode,
//! as SQLite does with the log. Several users share a store through its group.

use std::fs::{self, File, OpenOptions, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::Path;

use ha_core::log;
use ha_core::{Error, ErrorKind};
use rustix::fs::OFlags;
use rustix::io::Errno;
use rustix::process::geteuid;

use crate::error::OPEN;
use crate::files::{beside, folder_of};

/// The advice for a link among the files of a store.
pub(crate) const LINK: &str =
    "a file next to the database is a link, which another user may have created; remove it";

/// The options for opening a file of the store. They follow no link, since another user may have
/// laid it. A new file gives no rights beyond its owner and group.
pub(crate) fn options() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.mode(0o660).custom_flags(OFlags::NOFOLLOW.bits().cast_signed());
    options
}

/// Whether opening failed because the file is a link.
pub(crate) fn is_link(error: &io::Error) -> bool {
    error.raw_os_error() == Some(Errno::LOOP.raw_os_error())
}

/// Lets only the writers of the new `file` read it. The group may write if the umask allows it.
pub(crate) fn keep_readers_out(file: &File) -> io::Result<()> {
    file.set_permissions(Permissions::from_mode(of_writers(file.metadata()?.mode())))
}

/// Gives a file or folder to the users who may write `model`, as far as this user may do so.
pub(crate) fn copy_access(file: &File, model: &Path) {
    if let Err(error) = try_copy_access(file, model) {
        log::debug!(model = %model.display(), %error, "a file of the local store keeps its owner or mode");
    }
}

fn try_copy_access(file: &File, model: &Path) -> io::Result<()> {
    let now = file.metadata()?;
    let model = fs::metadata(model)?;
    if now.uid() != model.uid() && geteuid().is_root() {
        fchown(file, Some(model.uid()), None)?;
    }
    if now.gid() != model.gid() {
        fchown(file, None, Some(model.gid()))?;
    }
    let mode = of_writers(model.mode());
    if mode == 0 {
        // Only root can use such a store, and needs no mode for that.
        return Ok(());
    }
    // A user who may read a folder may also enter it.
    let mode = if now.is_dir() { mode | ((mode & 0o444) >> 2) } else { mode };
    if now.mode() & 0o777 != mode {
        file.set_permissions(Permissions::from_mode((now.mode() & 0o7000) | mode))?;
    }
    Ok(())
}

/// Whether some user may read the file but not write it.
pub(crate) fn has_readers(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|found| found.mode() & 0o666 != of_writers(found.mode()))
}

/// The mode in which the writers of `mode` read and write, and other users have no rights.
fn of_writers(mode: u32) -> u32 {
    let write = mode & 0o222;
    write | (write << 1)
}

/// Refuses a store if another user has created one of its files or folders, or a link on its path, in a
/// world-writable folder such as `/tmp`.
pub(crate) fn refuse_planted(database: &Path) -> Result<(), Error> {
    database.ancestors().try_for_each(refuse_foreign)?;
    ["-wal", "-shm", "-journal", "-live"]
        .iter()
        .try_for_each(|suffix| refuse_foreign(&beside(database, suffix)))
}

/// The files of root, and of the owner of their folder, are accepted.
fn refuse_foreign(path: &Path) -> Result<(), Error> {
    let owner = |path: &Path| fs::symlink_metadata(path).ok().map(|found| found.uid());
    let Some(found) = owner(path) else { return Ok(()) };
    let is_open = fs::metadata(folder_of(path)).is_ok_and(|folder| folder.mode() & 0o002 != 0);
    let is_known = [0, geteuid().as_raw()].contains(&found) || owner(folder_of(path)) == Some(found);
    if !is_open || is_known {
        return Ok(());
    }
    Err(Error::new(ErrorKind::Denied, OPEN).on(path.display()).because(format_args!(
        "user {found} created it in a folder where every user may create files, and can read or replace the \
         store; run as that user, or choose a folder of the service's own"
    )))
}

#[cfg(test)]
mod tests {
    use super::of_writers;

    #[test]
    fn only_those_may_read_who_may_write() {
        for (mode, kept) in [(0o644, 0o600), (0o640, 0o600), (0o664, 0o660), (0o660, 0o660), (0o666, 0o666)] {
            assert_eq!(of_writers(mode | 0o100_000), kept, "{mode:o}");
        }
    }
}
