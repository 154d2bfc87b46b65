//! The files that `export` writes and `import` reads.

use std::fs::{self, File, Metadata, TryLockError};
use std::io::{self, BufRead, BufReader, Read, Seek};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use flate2::bufread::MultiGzDecoder;
use ha::StoreUrl;
use ha::config::Scheme;
use ha::moving::{ExportInfo, check_export};

use crate::failure::{Cause, Failure, Result};

const GZIP: &[u8] = b"\x1f\x8b";
const SQLITE: &[u8; 16] = b"SQLite format 3\0";

/// Where an export goes. A regular file appears only once it is whole.
pub(super) struct Destination {
    file: File,
    kind: Kind,
}

enum Kind {
    StandardOutput,
    /// A pipe or a device.
    Stream,
    /// A regular file, with its names while it is written and afterwards.
    Partial {
        partial: PathBuf,
        whole: PathBuf,
    },
    Whole,
}

impl Destination {
    /// Opens `path` for an export of the store at `url`.
    pub(super) fn create(path: &Path, url: Option<&StoreUrl>) -> Result<Self> {
        let failure = || Failure::own(format!("write {}", path.display()));
        let output = File::from(rustix::io::dup(io::stdout()).map_err(io::Error::from).map_err(failure())?);
        if path == Path::new("-") || is_same_file(fs::metadata(path), output.metadata()) {
            return Ok(Self { file: output, kind: Kind::StandardOutput });
        }
        if fs::metadata(path).is_ok_and(|it| !it.is_file()) {
            let file = File::options().write(true).open(path).map_err(failure())?;
            return Ok(Self { file, kind: Kind::Stream });
        }
        let whole = fs::canonicalize(path).or_else(|_| std::path::absolute(path)).map_err(failure())?;
        if is_database(&whole) || url.is_some_and(|url| belongs_to_store(&whole, url)) {
            return Err(Failure::usage(format_args!(
                "cannot write {}: it is a file of a store; name another file for the export",
                path.display()
            )));
        }
        let partial = with_suffix(&whole, ".partial");
        match create_partial(&partial) {
            Ok(file) => Ok(Self { file, kind: Kind::Partial { partial, whole } }),
            Err(TryLockError::Error(error)) => Err(failure()(error)),
            Err(TryLockError::WouldBlock) => Err(Failure::new(
                Cause::Busy,
                format_args!(
                    "cannot write {}: another export is writing it; wait for that one",
                    path.display()
                ),
            )),
        }
    }

    /// Describes the export that this one would replace. Fails for any other file that is not empty.
    pub(super) fn replaced_export(&self) -> Result<Option<ExportInfo>> {
        let Kind::Partial { whole, .. } = &self.kind else { return Ok(None) };
        if !fs::metadata(whole).is_ok_and(|file| file.len() > 0) {
            return Ok(None);
        }
        check_export(open(whole)?).map(Some).map_err(|error| {
            let name = whole.display(); let reason = error.reason();
            Failure::usage(format_args!(
                "cannot replace {name}, which is no whole export: {reason}; move the file away, or name another"
            ))
        })
    }

    pub(super) fn file(&self) -> &File {
        &self.file
    }

    pub(super) fn is_standard_output(&self) -> bool {
        matches!(self.kind, Kind::StandardOutput)
    }

    /// Gives the file its name.
    pub(super) fn keep(mut self) -> Result<()> {
        let Kind::Partial { partial, whole } = &self.kind else { return Ok(()) };
        let failure = || Failure::own(format!("write {}", whole.display()));
        if !is_same_file(fs::symlink_metadata(partial), self.file.metadata()) {
            return Err(failure()(io::Error::other(format!("{} was replaced meanwhile", partial.display()))));
        }
        self.file.sync_all().and_then(|()| fs::rename(partial, whole)).map_err(failure())?;
        let synced =
            whole.parent().map_or(Ok(()), |folder| File::open(folder)?.sync_all()).map_err(failure());
        self.kind = Kind::Whole;
        synced
    }
}

impl Drop for Destination {
    fn drop(&mut self) {
        if let Kind::Partial { partial, .. } = &self.kind
            && is_same_file(fs::symlink_metadata(partial), self.file.metadata())
        {
            fs::remove_file(partial).ok();
        }
    }
}

/// Creates the file of an unfinished export, and locks it. Only its holder deletes or renames it.
fn create_partial(path: &Path) -> std::result::Result<File, TryLockError> {
    // It is not reused, because another user may be able to read it.
    if let Ok(left) = File::open(path) {
        lock(&left, path)?;
        fs::remove_file(path).map_err(TryLockError::Error)?;
    }
    // Payloads and shared values can be secret.
    match File::options().write(true).create_new(true).mode(0o600).open(path) {
        Ok(file) => lock(&file, path).map(|()| file),
        Err(error) => Err(TryLockError::Error(error)),
    }
}

/// Fails if another export has `file`, or has put another one at `path`.
fn lock(file: &File, path: &Path) -> std::result::Result<(), TryLockError> {
    // A file system without locks still lets `keep` notice a second export.
    let is_taken = matches!(file.try_lock(), Err(TryLockError::WouldBlock));
    if is_taken || !is_same_file(fs::metadata(path), file.metadata()) {
        return Err(TryLockError::WouldBlock);
    }
    Ok(())
}

fn is_same_file(one: io::Result<Metadata>, other: io::Result<Metadata>) -> bool {
    let Ok(one) = one else { return false };
    let Ok(other) = other else { return false };
    one.dev() == other.dev() && one.ino() == other.ino()
}

fn is_database(path: &Path) -> bool {
    let mut start = [0; SQLITE.len()];
    File::open(path).and_then(|mut file| file.read_exact(&mut start)).is_ok() && start == *SQLITE
}

fn belongs_to_store(path: &Path, url: &StoreUrl) -> bool {
    if url.scheme() != Scheme::Local {
        return false;
    }
    let Ok(store) = fs::canonicalize(url.path()) else { return false };
    ["", "-wal", "-shm", "-live"].iter().any(|suffix| path.starts_with(with_suffix(&store, suffix)))
}

fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

/// Opens an export for several readings. A pipe or a compressed file is first copied to a temporary one.
pub(super) fn open(path: &Path) -> Result<BufReader<File>> {
    let refuse = |error: io::Error| Failure::usage(format_args!("cannot read {}: {error}", path.display()));
    let file = if path == Path::new("-") {
        rustix::io::dup(io::stdin()).map(File::from).map_err(io::Error::from)
    } else {
        File::open(path)
    };
    let mut file = BufReader::new(file.map_err(refuse)?);
    let is_compressed = file.fill_buf().map_err(refuse)?.starts_with(GZIP);
    let is_regular = file.get_ref().metadata().is_ok_and(|it| it.is_file());
    if is_regular && !is_compressed && file.stream_position().is_ok_and(|position| position == 0) {
        return Ok(file);
    }
    let failure = || Failure::own(format!("copy {} to {}", path.display(), std::env::temp_dir().display()));
    let mut copy = tempfile::tempfile().map_err(failure())?;
    let copied = if is_compressed {
        io::copy(&mut MultiGzDecoder::new(file), &mut copy)
    } else {
        io::copy(&mut file, &mut copy)
    };
    match copied.and_then(|_| copy.rewind()) {
        Ok(()) => Ok(BufReader::new(copy)),
        Err(error) if error.raw_os_error().is_some() => Err(failure()(error)),
        Err(error) => Err(Failure::own(format!("read {}", path.display()))(format_args!(
            "its gzip data is truncated or damaged ({error}); copy the file again"
        ))),
    }
}
