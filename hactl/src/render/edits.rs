//! Detects changes made to a template or a rendered file outside `hactl`.
//!
//! It only warns: rendering again could undo an operator's fix, or use a half-edited template.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::options::Options;
use crate::disk::blocking;
use crate::failure::Result;
use crate::systemd;

const LOOK_EVERY: Duration = Duration::from_secs(2);

/// A snapshot of a file's state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Seen {
    pub(super) path: PathBuf,
    /// `None` if the file did not exist.
    version: Option<Version>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Version {
    inode: u64,
    bytes: u64,
    modified: (i64, i64),
}

impl Seen {
    pub(super) fn now(path: &Path) -> Self {
        let version = path.metadata().ok().map(|file| Version {
            inode: file.ino(),
            bytes: file.len(),
            modified: (file.mtime(), file.mtime_nsec()),
        });
        Self { path: path.to_owned(), version }
    }
}

/// Warns about each change to the `templates` and to the files of `options`, for as long as it is
/// polled.
pub(super) async fn warn(mut templates: Vec<Seen>, options: &Options) -> Result<()> {
    templates.sort_by(|one, other| one.path.cmp(&other.path));
    templates.dedup();
    let files = look(options.files.iter().map(|pair| pair.file.clone()).collect()).await?;
    let mut known = [templates, files].concat();
    loop {
        tokio::time::sleep(LOOK_EVERY).await;
        let present = look(known.iter().map(|file| file.path.clone()).collect()).await?;
        for (file, _) in present.iter().zip(&known).filter(|(now, before)| now != before) {
            let warning = format!(
                "{} has changed since the last render; SIGHUP or the next change in the store renders again",
                file.path.display()
            );
            tracing::warn!("{warning}");
            systemd::status(warning);
        }
        known = present;
    }
}

async fn look(paths: Vec<PathBuf>) -> Result<Vec<Seen>> {
    blocking(move || Ok(paths.iter().map(|path| Seen::now(path)).collect())).await
}
