//! Replaces a file atomically, in a way that can be rolled back after a crash.
//!
//! The helper files are in the same directory. They are dotfiles, so `include *` skips them.
//!
//! | name | exists while |
//! |---|---|
//! | `.NAME.hactl-new-PID` | the new content is verified |
//! | `.NAME.hactl-new-PID.EXT` | the same, for a verification that needs the extension |
//! | `.NAME.hactl-undo` | the service may have loaded content that differs from the file |
//! | `.NAME.hactl-rollout` | the file follows a rollout; it is the default of `--state` |
//!
//! A process locks the undo file while it replaces and reloads. An unlocked undo file therefore
//! means that a process died, or that a reload is still pending.
//!
//! Everything here blocks on the disk, including dropping a [`Staged`] or a [`Replacement`], so
//! none of it may run on the runtime thread.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use rustix::fs::{Access, Mode, OFlags};
use serde::{Deserialize, Serialize};

use super::options::Options;
use super::rights::{Attributes, Rights};
use crate::failure::{Failure, Result};

/// The content of an undo file. An empty file only marks a pending reload.
#[derive(Debug, Serialize, Deserialize)]
struct Undo {
    /// `None` if there was no file.
    old: Option<Vec<u8>>,
    new: String,
}

#[derive(Clone, Debug)]
pub(super) struct Destination {
    pub(super) path: PathBuf,
    asked: Rights,
    in_place: bool,
    backup: bool,
}

impl Destination {
    /// A symlink is preserved: its target is replaced or created.
    pub(super) fn new(path: &Path, options: &Options) -> Self {
        let asked = Rights { mode: options.mode, ..options.owner.unwrap_or_default() };
        Self { path: resolve(path), asked, in_place: options.in_place, backup: options.backup }
    }

    pub(super) fn check(&self) -> Result<()> {
        let path = self.path.display();
        if self.path.exists() && !self.path.is_file() {
            return Err(Failure::usage(format_args!("cannot write {path}: it is not a regular file")));
        }
        if self.path.is_symlink() {
            return Err(Failure::usage(format_args!(
                "cannot write {path}: this link cannot be followed; name its target instead"
            )));
        }
        if !self.folder().is_dir() {
            return Err(Failure::usage(format_args!(
                "cannot write {path}: its directory does not exist; create it"
            )));
        }
        Ok(())
    }

    /// `None` if there is no file.
    pub(super) fn read(&self) -> Result<Option<Vec<u8>>> {
        read(&self.path).map_err(Failure::own(format!("read {}", self.path.display())))
    }

    /// Whether writing this file would overwrite `other`.
    pub(super) fn overwrites(&self, other: &Path) -> bool {
        let inode = |path: &Path| path.metadata().map(|file| (file.dev(), file.ino())).ok();
        resolve(other) == self.path
            || self.in_place && inode(other).is_some() && inode(other) == inode(&self.path)
    }

    /// Describes what `--owner` and `--mode` would change. Empty if nothing would change.
    pub(super) fn difference_of_rights(&self) -> Result<String> {
        let present = open(&self.path).and_then(|file| file.as_ref().map(Rights::of).transpose());
        let present = present.map_err(Failure::own(format!("read {}", self.path.display())))?;
        Ok(present.map(|present| self.asked.difference(present)).unwrap_or_default())
    }

    /// Applies `--owner` and `--mode` to a file whose content is unchanged, and to its backup.
    pub(super) fn give_rights(&self) -> Result<()> {
        let backup = Some(self.backup_path()).filter(|backup| self.backup && !backup.is_symlink());
        for path in [self.path.clone()].into_iter().chain(backup) {
            let given = open(&path).and_then(|file| file.iter().try_for_each(|file| self.asked.give(file)));
            given.map_err(|error| {
                let attempt = format!("apply --owner and --mode to {}", path.display());
                Failure::own(attempt)(format_args!("{error}; run hactl as root, or leave them out"))
            })?;
        }
        tracing::info!("{} now has the requested owner and mode", self.path.display());
        Ok(())
    }

    /// Writes `content` to a temporary file for verification. Dropping the result deletes it.
    pub(super) fn stage(&self, content: &[u8], with_extension: bool) -> Result<Staged> {
        let mut path = self.helper(&format!("new-{}", std::process::id())).into_os_string();
        if with_extension && let Some(extension) = self.path.extension() {
            path.extend([".".as_ref(), extension]);
        }
        let staged = Staged(path.into());
        self.create(&staged.0, content).map_err(self.failure())?;
        Ok(staged)
    }

    /// Saves what is needed to roll back `new`. The caller then installs it.
    pub(super) fn begin(&self, old: Option<Vec<u8>>, new: String) -> Result<Replacement> {
        let begin = || {
            let was_owed = self.lock_undo()?.is_some();
            let undo = Undo { old, new };
            let part = self.scratch("part");
            remove(&part.0)?;
            let mut lock = File::options().write(true).create_new(true).mode(0o600).open(&part.0)?;
            lock.try_lock()?;
            lock.write_all(&serde_json::to_vec(&undo)?)?;
            lock.sync_all()?;
            fs::rename(&part.0, self.helper("undo"))?;
            Ok(Replacement { destination: self.clone(), undo, lock, was_owed })
        };
        begin().map_err(self.failure())
    }

    /// Rolls back a change that a dead process left unfinished. Returns true if a reload is needed.
    pub(super) fn recover(&self) -> Result<bool> {
        let lock = match self.lock_undo() {
            Err(error) if error.kind() == ErrorKind::WouldBlock => None,
            locked => locked.map_err(self.failure())?,
        };
        let Some(lock) = lock else { return Ok(false) };
        if let Ok(undo) = serde_json::from_reader::<_, Undo>(io::BufReader::new(&lock)) {
            // If the content differs, the file was never replaced or an operator has fixed it.
            if self.read()?.as_deref() == Some(undo.new.as_bytes()) {
                self.restore(undo.old.as_deref())?;
            }
        }
        lock.set_len(0).and_then(|()| lock.unlock()).map(|()| true).map_err(self.failure())
    }

    /// Records that the service has loaded the file, so no reload is pending.
    pub(super) fn settle(&self) -> Result<()> {
        match self.lock_undo() {
            Ok(Some(_lock)) => remove(&self.helper("undo")).map_err(self.failure()),
            _ => Ok(()),
        }
    }

    /// Fails with `WouldBlock` while a live process holds the lock. Ignores another user's file.
    fn lock_undo(&self) -> io::Result<Option<File>> {
        let flags = OFlags::RDWR | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        let Ok(file) = rustix::fs::open(self.helper("undo"), flags, Mode::empty()).map(File::from) else {
            return Ok(None);
        };
        file.try_lock()?;
        Ok((file.metadata()?.uid() == rustix::process::geteuid().as_raw()).then_some(file))
    }

    fn restore(&self, old: Option<&[u8]>) -> Result<()> {
        match old {
            Some(old) => self.install(&self.stage(old, false)?).map_err(self.failure()),
            None => remove(&self.path).map_err(self.failure()),
        }
    }

    fn install(&self, staged: &Staged) -> io::Result<()> {
        if self.in_place {
            let content = fs::read(&staged.0)?;
            // Write first and truncate afterwards, so that the file is never empty.
            let mut file = File::options().write(true).create(true).truncate(false).open(&self.path)?;
            self.asked.give(&file)?;
            let rights = Rights::of(&file)?;
            let attributes = Attributes::of(&file);
            file.write_all(&content)?;
            file.set_len(content.len() as u64)?;
            // A write clears capabilities and the set-user-ID bit.
            if let Err(error) =
                attributes.and_then(|it| it.give(&file)).and_then(|()| rights.give_mode(&file))
            {
                tracing::warn!("{} may have lost a permission: {error}", self.path.display());
            }
            return file.sync_all();
        }
        fs::rename(&staged.0, &self.path)?;
        File::open(self.folder())?.sync_all()
    }

    fn create_whole(&self, path: &Path, content: &[u8]) -> io::Result<()> {
        let part = self.scratch("part");
        self.create(&part.0, content)?;
        fs::rename(&part.0, path)
    }

    /// Creates a file with the destination's permissions and attributes. Does not follow symlinks.
    fn create(&self, path: &Path, content: &[u8]) -> io::Result<()> {
        remove(path)?;
        let old = open(&self.path)?;
        let is_private = self.asked.mode.is_some() || old.is_some();
        let mut file = File::options()
            .write(true)
            .create_new(true)
            .mode(if is_private { 0o600 } else { 0o644 })
            .open(path)?;
        file.write_all(content)?;
        match old {
            Some(old) => self.dress(&file, &old)?,
            None => self.asked.give(&file)?,
        }
        file.sync_all()
    }

    fn dress(&self, file: &File, old: &File) -> io::Result<()> {
        let rights = self.asked.or(Rights::of(old)?);
        // With `--in-place` this file never becomes the destination, and the user need not own the
        // destination.
        if self.in_place { self.asked } else { rights }.give_owner(file)?;
        match Attributes::of(old).and_then(|attributes| attributes.give(file)) {
            // Without the ACL, the mode could expose the file to its group, so keep the file
            // private.
            Err(_) if self.in_place => Ok(()),
            given => given.and_then(|()| rights.give_mode(file)),
        }
    }

    fn backup_path(&self) -> PathBuf {
        let mut path = self.path.clone().into_os_string();
        path.push(".bak");
        path.into()
    }

    fn scratch(&self, kind: &str) -> Staged {
        Staged(self.helper(&format!("{kind}-{}", std::process::id())))
    }

    pub(super) fn helper(&self, kind: &str) -> PathBuf {
        if self.in_place && rustix::fs::access(self.folder(), Access::WRITE_OK).is_err() {
            let name = self.path.to_string_lossy().replace('/', "%");
            return std::env::temp_dir().join(format!(".{name}.hactl-{kind}"));
        }
        let parts =
            [".".as_ref(), self.path.file_name().unwrap_or_default(), ".hactl-".as_ref(), kind.as_ref()];
        self.folder().join(OsString::from_iter(parts))
    }

    fn folder(&self) -> &Path {
        self.path.parent().unwrap_or(Path::new("/"))
    }

    fn failure(&self) -> impl FnOnce(io::Error) -> Failure {
        let attempt = format!("write {}", self.path.display());
        let advice = if self.asked.user.or(self.asked.group).or(self.asked.mode).is_some() {
            "run hactl as root, or see --owner and --mode"
        } else if self.in_place {
            "run hactl as a user who may write the file"
        } else {
            "run hactl as the owner of the file and its folder, or add --in-place"
        };
        move |error| match error.kind() {
            ErrorKind::ResourceBusy => Failure::own(attempt)("it is a mount point; add --in-place"),
            ErrorKind::WouldBlock => Failure::own(attempt)("another hactl is replacing it; try again"),
            ErrorKind::PermissionDenied | ErrorKind::Unsupported => {
                Failure::own(attempt)(format_args!("{error}; {advice}"))
            }
            _ => Failure::own(attempt)(error),
        }
    }
}

/// A file that is being replaced, and whose reload has not yet completed.
#[derive(Debug)]
pub(super) struct Replacement {
    destination: Destination,
    undo: Undo,
    lock: File,
    /// Whether a reload was already pending.
    was_owed: bool,
}

impl Replacement {
    pub(super) fn install(&self, staged: &Staged) -> Result<()> {
        let destination = &self.destination;
        if destination.backup
            && let Some(old) = self.undo.old.as_ref()
        {
            destination.create_whole(&destination.backup_path(), old).map_err(destination.failure())?;
        }
        destination.install(staged).map_err(destination.failure())?;
        tracing::info!("{} is replaced", destination.path.display());
        Ok(())
    }

    /// Keeps the new content. A reload stays pending until [`Destination::settle`] is called.
    pub(super) fn keep(self) -> Result<()> {
        self.lock.set_len(0).and_then(|()| self.lock.unlock()).map_err(self.destination.failure())
    }

    pub(super) fn take_back(self) -> Result<()> {
        if self.destination.read()? != self.undo.old {
            self.destination.restore(self.undo.old.as_deref())?;
        }
        if self.was_owed {
            return self.keep();
        }
        remove(&self.destination.helper("undo")).map_err(self.destination.failure())
    }
}

/// A helper file that is removed unless it was renamed.
#[derive(Debug)]
pub(super) struct Staged(pub(super) PathBuf);

impl Drop for Staged {
    fn drop(&mut self) {
        remove(&self.0).ok();
    }
}

/// Resolves the symlinks in `path`, even if the final target does not exist yet.
fn resolve(path: &Path) -> PathBuf {
    /// The kernel's limit on symlinks.
    const LINKS: usize = 40;
    let mut path = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    for _ in 0..LINKS {
        // A loop gives a different error, as does a symlink that the kernel refuses to follow.
        let is_missing = path.metadata().is_err_and(|error| error.kind() == ErrorKind::NotFound);
        if !is_missing {
            break;
        }
        let Ok(target) = fs::read_link(&path) else { break };
        path.pop();
        path.push(target);
    }
    let in_real_folder = || Some(fs::canonicalize(path.parent()?).ok()?.join(path.file_name()?));
    fs::canonicalize(&path).ok().or_else(in_real_folder).unwrap_or(path)
}

/// Returns `None` if there is no file. Does not follow symlinks or block on a FIFO.
fn open(path: &Path) -> io::Result<Option<File>> {
    let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
    match rustix::fs::open(path, flags, Mode::empty()) {
        Err(rustix::io::Errno::NOENT) => Ok(None),
        opened => Ok(Some(opened?.into())),
    }
}

fn read(path: &Path) -> io::Result<Option<Vec<u8>>> {
    match fs::read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        read => read.map(Some),
    }
}

fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    fn destination(path: &Path) -> Destination {
        Destination { path: resolve(path), asked: Rights::default(), in_place: false, backup: false }
    }

    #[test]
    fn a_link_to_a_file_that_is_not_there_stays_a_link() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        fs::create_dir(path("available")).unwrap();
        symlink("available/next", path("enabled")).unwrap();
        symlink("../available/site", path("available/next")).unwrap();
        destination(&path("enabled")).restore(Some(b"text")).unwrap();
        assert!(path("enabled").is_symlink() && path("available/next").is_symlink());
        assert_eq!(fs::read(path("available/site")).unwrap(), b"text");
    }

    #[test]
    fn a_link_to_itself_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        symlink("loop", folder.path().join("loop")).unwrap();
        let failure = destination(&folder.path().join("loop")).check().unwrap_err();
        assert!(failure.to_string().contains("cannot be followed"), "{failure}");
    }
}
