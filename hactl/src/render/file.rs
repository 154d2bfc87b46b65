//! Replacing a file so that a reader sees the old or the new one, and a crash can be undone.
//!
//! The helper files stand beside it. Their names begin with a dot, so `include *` does not read them.
//!
//! | name | there while |
//! |---|---|
//! | `.NAME.hactl-new-PID` | the new content is verified |
//! | `.NAME.hactl-undo` | the service may run on other content than the file has |
//!
//! A process locks the undo file while it replaces and reloads. So an unlocked one is left by a dead
//! process, or by a reload that is still owed.

use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use rustix::fs::{Access, Mode, OFlags};
use serde::{Deserialize, Serialize};

use super::options::{Options, Owner};
use crate::failure::{Failure, Result};

/// What an undo file holds. An empty one only says that a reload is owed.
#[derive(Debug, Serialize, Deserialize)]
struct Undo {
    /// `None` if there was no file.
    old: Option<Vec<u8>>,
    new: String,
}

#[derive(Clone, Debug)]
pub(super) struct Destination {
    pub(super) path: PathBuf,
    owner: Option<Owner>,
    mode: Option<u32>,
    in_place: bool,
    backup: bool,
}

impl Destination {
    /// A link stays a link: the file behind it is replaced.
    pub(super) fn new(path: &Path, options: &Options) -> Self {
        let path =
            fs::canonicalize(path).or_else(|_| std::path::absolute(path)).unwrap_or_else(|_| path.to_owned());
        Self {
            path,
            owner: options.owner,
            mode: options.mode,
            in_place: options.in_place,
            backup: options.backup,
        }
    }

    pub(super) fn check(&self) -> Result<()> {
        let path = self.path.display();
        if self.path.exists() && !self.path.is_file() {
            return Err(Failure::usage(format_args!("cannot write {path}: it is no regular file")));
        }
        if !self.folder().is_dir() {
            return Err(Failure::usage(format_args!(
                "cannot write {path}: its folder is not there; create it"
            )));
        }
        Ok(())
    }

    /// `None` if there is no file.
    pub(super) fn read(&self) -> Result<Option<Vec<u8>>> {
        read(&self.path).map_err(Failure::own(format!("read {}", self.path.display())))
    }

    /// Writes `content` where it can be verified. The file goes when the result is dropped.
    pub(super) fn stage(&self, content: &[u8]) -> Result<Staged> {
        let staged = self.scratch("new");
        self.create(&staged.0, content).map_err(self.failure())?;
        Ok(staged)
    }

    /// Saves what is needed to take `new` back. The caller then installs it.
    pub(super) fn begin(&self, old: Option<Vec<u8>>, new: String) -> Result<Replacement> {
        let begin = || {
            let was_owed = self.lock_undo()?.is_some();
            let (undo, part) = (Undo { old, new }, self.scratch("part"));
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

    /// Takes back what a dead process has left half done. True if the service is owed a reload.
    pub(super) fn recover(&self) -> Result<bool> {
        let lock = match self.lock_undo() {
            Err(error) if error.kind() == ErrorKind::WouldBlock => None,
            locked => locked.map_err(self.failure())?,
        };
        let Some(lock) = lock else { return Ok(false) };
        if let Ok(undo) = serde_json::from_reader::<_, Undo>(io::BufReader::new(&lock)) {
            // A file with other content was never replaced, or an operator has mended it since.
            if self.read()?.as_deref() == Some(undo.new.as_bytes()) {
                self.restore(undo.old.as_deref())?;
            }
        }
        lock.set_len(0).map(|()| true).map_err(self.failure())
    }

    /// The service has loaded the file, so nothing is owed.
    pub(super) fn settle(&self) -> Result<()> {
        match self.lock_undo() {
            Ok(Some(_lock)) => remove(&self.helper("undo")).map_err(self.failure()),
            _ => Ok(()),
        }
    }

    /// Fails with `WouldBlock` while a living process has it. A file of another user does not count.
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
            Some(old) => self.install(&self.stage(old)?).map_err(self.failure()),
            None => remove(&self.path).map_err(self.failure()),
        }
    }

    fn install(&self, staged: &Staged) -> io::Result<()> {
        if self.in_place {
            let content = fs::read(&staged.0)?;
            // Written first and cut afterwards, so that it is never empty.
            let mut file = File::options().write(true).create(true).truncate(false).open(&self.path)?;
            self.dress(&file)?;
            file.write_all(&content)?;
            file.set_len(content.len() as u64)?;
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

    /// Creates a file with the owner and mode of the destination, and follows no link.
    fn create(&self, path: &Path, content: &[u8]) -> io::Result<()> {
        remove(path)?;
        let is_private = self.mode.is_some() || self.path.exists();
        let mut file = File::options()
            .write(true)
            .create_new(true)
            .mode(if is_private { 0o600 } else { 0o644 })
            .open(path)?;
        self.dress(&file)?;
        file.write_all(content)?;
        file.sync_all()
    }

    fn dress(&self, file: &File) -> io::Result<()> {
        let (old, own) = (fs::metadata(&self.path).ok(), file.metadata()?);
        let kept = old.as_ref().filter(|_| !self.in_place);
        let user = self.owner.and_then(|owner| owner.user).or(kept.map(MetadataExt::uid));
        let group = self.owner.and_then(|owner| owner.group).or(kept.map(MetadataExt::gid));
        fchown(file, user.filter(|id| *id != own.uid()), group.filter(|id| *id != own.gid()))?;
        match self.mode.or(old.map(|old| old.mode() & 0o7777)) {
            Some(mode) if mode != own.mode() & 0o7777 => file.set_permissions(Permissions::from_mode(mode)),
            _ => Ok(()),
        }
    }

    fn scratch(&self, kind: &str) -> Staged {
        Staged(self.helper(&format!("{kind}-{}", std::process::id())))
    }

    fn helper(&self, kind: &str) -> PathBuf {
        if self.in_place && rustix::fs::access(self.folder(), Access::WRITE_OK).is_err() {
            let name = self.path.to_string_lossy().replace('/', "%");
            return std::env::temp_dir().join(format!(".{name}.hactl-{kind}"));
        }
        self.folder().join(format!(".{}.hactl-{kind}", self.path.file_name().unwrap_or_default().display()))
    }

    fn folder(&self) -> &Path {
        self.path.parent().unwrap_or(Path::new("/"))
    }

    fn failure(&self) -> impl FnOnce(io::Error) -> Failure {
        let attempt = format!("write {}", self.path.display());
        move |error| match error.kind() {
            ErrorKind::ResourceBusy => Failure::own(attempt)("it is mounted alone; add --in-place"),
            ErrorKind::WouldBlock => Failure::own(attempt)("another hactl is replacing it; try again"),
            _ => Failure::own(attempt)(error),
        }
    }
}

/// A file between its old content and a reload.
#[derive(Debug)]
pub(super) struct Replacement {
    destination: Destination,
    undo: Undo,
    lock: File,
    /// Whether a reload was owed before.
    was_owed: bool,
}

impl Replacement {
    pub(super) fn install(&self, staged: &Staged) -> Result<()> {
        let destination = &self.destination;
        if let Some(old) = self.undo.old.as_ref().filter(|_| destination.backup) {
            let mut backup = destination.path.clone().into_os_string();
            backup.push(".bak");
            destination.create_whole(Path::new(&backup), old).map_err(destination.failure())?;
        }
        destination.install(staged).map_err(destination.failure())?;
        tracing::info!("{} is replaced", destination.path.display());
        Ok(())
    }

    /// Leaves the new content. A reload is owed until [`Destination::settle`] is called.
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
