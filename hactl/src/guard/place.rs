//! Who a command is, and where it starts.

use std::path::PathBuf;
use std::process::Command;

use nix::unistd::{Gid, setgid, setgroups, setuid};
use serde::{Deserialize, Serialize};

/// Stands before the name of a variable that the shim must not heed.
const HIDDEN: &str = "HA_HIDDEN_";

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
    /// The name under which a variable of the task passes the shim. A shim that changes the user
    /// starts as root, so it must load no library from that user's `LD_LIBRARY_PATH`.
    pub(crate) fn hide(&self, variable: &str) -> String {
        format!("{}{variable}", if self.identity.is_some() { HIDDEN } else { "" })
    }

    /// Gives `command` the hidden variables of this process under their real names.
    pub(super) fn reveal(&self, command: &mut Command) {
        for (hidden, value) in std::env::vars_os().filter(|_| self.identity.is_some()) {
            if let Some(name) = hidden.to_str().and_then(|hidden| hidden.strip_prefix(HIDDEN)) {
                command.env_remove(&hidden).env(name, value);
            }
        }
    }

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
