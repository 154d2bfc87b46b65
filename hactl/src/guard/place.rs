//! Who a command is, and where it starts.

use std::path::PathBuf;

use nix::unistd::{Gid, setgid, setgroups, setuid};
use serde::{Deserialize, Serialize};

/// By default, a command is the user of `hactl`, in its folder.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Place {
    pub(crate) identity: Option<Identity>,
    pub(crate) folder: Option<PathBuf>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Identity {
    pub(crate) user: u32,
    pub(crate) group: u32,
    /// The supplementary groups. They replace those of `hactl`.
    pub(crate) groups: Vec<u32>,
}

impl Place {
    /// Moves this process there. The folder comes last, so the rights of the new user count for it.
    pub(super) fn enter(&self) -> Result<(), String> {
        if let Some(Identity { user, group, groups }) = &self.identity {
            let groups: Vec<Gid> = groups.iter().copied().map(Gid::from_raw).collect();
            setgroups(&groups)
                .and_then(|()| setgid((*group).into()))
                .and_then(|()| setuid((*user).into()))
                .map_err(|error| format!("cannot become user {user} with group {group}: {error}"))?;
        }
        let Some(folder) = &self.folder else { return Ok(()) };
        std::env::set_current_dir(folder)
            .map_err(|error| format!("cannot enter {folder:?}: {error}; see --folder and --user"))
    }
}
