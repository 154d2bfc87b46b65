//! Replacing a file so that a reader sees the old or the new one, and a crash can be undone.
//!
//! The helper files stand beside it. Their names begin with a dot, so `include *` does not read them.
//!
//! | name | there while |
//! |---|---|
//! | `.NAME.hactl-new` | the new content is verified |
//! | `.NAME.hactl-undo` | the file is replaced and the service is not yet reloaded |

use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use rustix::fs::Access;

use super::options::{Options, Owner};
use crate::failure::{Failure, Result};

/// The first byte of an undo file says whether there was a file.
const HAD_CONTENT: u8 = b'+';
const HAD_NONE: u8 = b'-';

#[derive(Debug)]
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
        let staged = Staged(self.helper("new"));
        self.create(&staged.0, content).map_err(self.failure())?;
        Ok(staged)
    }

    /// Puts the staged content in its place, after it has saved what [`undo`](Self::undo) needs.
    pub(super) fn replace(&self, staged: &Staged, old: Option<&[u8]>) -> Result<()> {
        let replace = || {
            // After a failed reload with --keep, the service still runs on the older content.
            if !self.helper("undo").exists() {
                let undo = old.map_or_else(|| vec![HAD_NONE], |old| [&[HAD_CONTENT], old].concat());
                self.create_whole(&self.helper("undo"), &undo)?;
            }
            if let Some(old) = old.filter(|_| self.backup) {
                let mut backup = self.path.clone().into_os_string();
                backup.push(".bak");
                self.create_whole(Path::new(&backup), old)?;
            }
            self.install(staged)
        };
        replace().map_err(self.failure())
    }

    /// The service has the new content, so there is no way back.
    pub(super) fn confirm(&self) -> Result<()> {
        remove(&self.helper("undo")).map_err(self.failure())
    }

    /// Brings back the last content that was confirmed. False if nothing was to be undone.
    pub(super) fn undo(&self) -> Result<bool> {
        let Some(undo) = read(&self.helper("undo")).map_err(self.failure())? else { return Ok(false) };
        match undo.split_first() {
            Some((&HAD_CONTENT, old)) => self.install(&self.stage(old)?).map_err(self.failure())?,
            Some((&HAD_NONE, _)) => remove(&self.path).map_err(self.failure())?,
            _ => {}
        }
        self.confirm().map(|()| true)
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
        let part = Staged(self.helper("part"));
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

    fn helper(&self, kind: &str) -> PathBuf {
        if self.in_place && rustix::fs::access(self.folder(), Access::WRITE_OK).is_err() {
            let name = self.path.to_string_lossy().replace('/', "%");
            return std::env::temp_dir().join(format!(".{name}.{}.hactl-{kind}", std::process::id()));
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
            _ => Failure::own(attempt)(error),
        }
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
