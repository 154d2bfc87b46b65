//! The file in which a node records its installed version.
//!
//! The store cannot track this: a reinstalled machine keeps its name, but not its content.
//! Everything here blocks on the disk.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::failure::{Failure, Result};

/// Large enough for any value, even if JSON escapes every byte.
const MOST_BYTES: u64 = 1024 * 1024;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct State {
    rollout: String,
    /// The last version that passed the check on this node.
    pub(super) passed: Option<Release>,
    /// Whether a change has started since then.
    pub(super) is_touched: bool,
}

/// A version with its value, so that a node can roll back to it without the store.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Release {
    pub(super) number: u64,
    pub(super) mark: String,
    pub(super) value: String,
}

impl State {
    /// A missing or empty file means that the node has no version.
    pub(super) fn load(path: &Path, rollout: &str) -> Result<Self> {
        let refuse = |reason: &str| Failure::usage(format_args!("--state {}: {reason}", path.display()));
        let foreign =
            || refuse("it is not the state file of a roll-out; name a file that does not exist yet");
        let bytes = match fs::metadata(path) {
            Ok(file) if !file.is_file() || file.len() > MOST_BYTES => return Err(foreign()),
            Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
            _ => fs::read(path).map_err(|error| refuse(&error.to_string()))?,
        };
        if !path.parent().is_some_and(Path::is_dir) {
            return Err(refuse("its directory does not exist; create it"));
        }
        if bytes.trim_ascii().is_empty() {
            return Ok(Self { rollout: rollout.to_owned(), passed: None, is_touched: false });
        }
        let state: Self = serde_json::from_slice(&bytes).ok().ok_or_else(foreign)?;
        if state.rollout != rollout {
            return Err(refuse(&format!("it belongs to roll-out {:?}; name another file", state.rollout)));
        }
        Ok(state)
    }

    /// The installed version, if it passed the check and no change has started since.
    pub(super) fn has(&self) -> Option<&Release> {
        if self.is_touched { None } else { self.passed.as_ref() }
    }

    /// Replaces the file atomically. Only its owner can read it, because it contains the value.
    pub(super) fn save(&self, path: &Path) -> Result<()> {
        let save = || -> io::Result<()> {
            let mut part = path.as_os_str().to_owned();
            part.push(".part");
            fs::remove_file(&part).ok();
            let mut file = File::options().write(true).create_new(true).mode(0o600).open(&part)?;
            file.write_all(&serde_json::to_vec(self)?)?;
            file.sync_all()?;
            fs::rename(&part, path)?;
            File::open(path.parent().unwrap_or(Path::new("/")))?.sync_all()
        };
        save().map_err(Failure::own(format!("write {} (see --state)", path.display())))
    }
}
