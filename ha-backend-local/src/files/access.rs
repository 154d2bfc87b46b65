//! Who may use the files of a store: those who may write the database, and no other user.
//!
//! A process that may only read a file can still lock others out, because a shared lock asks for no more. So only those may read who may write. What is
//! beside the database gets its owner, its group and its mode, as SQLite does with the log: several users share a store by its group.

use std::fs::{self, File, OpenOptions, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::Path;

use ha_core::{Error, ErrorKind};
use rustix::fs::OFlags;
use rustix::io::Errno;
use rustix::process::geteuid;

use crate::error::OPEN;
use crate::files::folder_of;

/// What to do about a link among the files of a store.
pub(crate) const LINK: &str =
    "a link stands in place of a file beside the database, and another user may have laid it; remove it";

/// How a file of the store is opened: never by a link, which another user may have laid, and new ones without rights for the rest of the machine.
pub(crate) fn options() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.mode(0o660).custom_flags(OFlags::NOFOLLOW.bits().cast_signed());
    options
}

/// Whether a file was not opened because it is a link.
pub(crate) fn is_link(error: &io::Error) -> bool {
    error.raw_os_error() == Some(Errno::LOOP.raw_os_error())
}

/// Lets those who may write the new `file` read it, and no others. The group may write if the umask lets it.
pub(crate) fn keep_readers_out(file: &File) -> io::Result<()> {
    file.set_permissions(Permissions::from_mode(of_writers(file.metadata()?.mode())))
}

/// Gives the file or folder to those who may write what is at `model`, as far as this user may do so.
pub(crate) fn share(file: &File, model: &Path) {
    if let Err(error) = try_share(file, model) {
        tracing::debug!(model = %model.display(), %error, "a file of the local store keeps its owner or mode");
    }
}

fn try_share(file: &File, model: &Path) -> io::Result<()> {
    let (now, model) = (file.metadata()?, fs::metadata(model)?);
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
    // Who may read a folder may also enter it.
    let mode = if now.is_dir() { mode | ((mode & 0o444) >> 2) } else { mode };
    if now.mode() & 0o777 != mode {
        file.set_permissions(Permissions::from_mode((now.mode() & 0o7000) | mode))?;
    }
    Ok(())
}

/// Whether some may read the file who may not write it.
pub(crate) fn has_readers(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|found| found.mode() & 0o666 != of_writers(found.mode()))
}

/// The same mode for those who may write, and none for others.
fn of_writers(mode: u32) -> u32 {
    let write = mode & 0o222;
    write | (write << 1)
}

/// Refuses a path with a link that another user laid where everybody may create files.
pub(crate) fn refuse_foreign_links(path: &Path) -> Result<(), Error> {
    let is_link = |path: &&Path| fs::symlink_metadata(path).is_ok_and(|found| found.is_symlink());
    path.ancestors().filter(is_link).try_for_each(|link| refuse_foreign(link, None))
}

/// Refuses what another user created in a folder where everybody may do so, such as `/tmp`. That of root is fine, and of the owner of `companion`.
pub(crate) fn refuse_foreign(path: &Path, companion: Option<&Path>) -> Result<(), Error> {
    let owner = |path: &Path| fs::symlink_metadata(path).ok().map(|found| found.uid());
    let Some(found) = owner(path) else { return Ok(()) };
    let is_open = fs::metadata(folder_of(path)).is_ok_and(|folder| folder.mode() & 0o002 != 0);
    let is_known = [0, geteuid().as_raw()].contains(&found) || companion.and_then(owner) == Some(found);
    if !is_open || is_known {
        return Ok(());
    }
    Err(Error::new(ErrorKind::Denied, OPEN).on(path.display()).because(format_args!(
        "user {found} created it in a folder where everybody may create files, and could lead this process to \
         other files; choose a folder of the service's own"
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
