//! The commands of operators, and how this node obeys them (R14).
//!
//! A command is an entry in the store (`record`), which `crate::steer` writes. Each process watches
//! all commands (`watcher`). It passes drains and pauses to its engines as [`Commands`], and ends a
//! grant itself when an operator asks for it. So no operator takes anything by force.

pub(crate) mod record;
mod watcher;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use tokio_util::sync::CancellationToken;

pub use record::{Action, Command};

pub(crate) use record::{collection, covers};
pub(crate) use watcher::obey;

use super::Shared;
use crate::names::{Key, Name};
use crate::spi::Revision;
use crate::sync::lock;

/// The drains and pauses that concern this node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Commands {
    /// Whether the watch of the current session has delivered its first snapshot.
    pub(crate) are_current: bool,
    pub(crate) is_drained: bool,
    paused: BTreeSet<String>,
}

/// Whether operators let a recipe take work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Restraint {
    Free,
    /// The session is new. The recipe takes nothing yet, and refuses no caller.
    Unknown,
    Stopped,
}

impl Commands {
    pub(crate) fn of_node(&self) -> Restraint {
        self.restraint(self.is_drained)
    }

    pub(crate) fn of_work_set(&self, name: &Name) -> Restraint {
        self.restraint(self.is_drained || self.paused.contains(name.as_str()))
    }

    fn restraint(&self, is_stopped: bool) -> Restraint {
        if !self.are_current {
            Restraint::Unknown
        } else if is_stopped {
            Restraint::Stopped
        } else {
            Restraint::Free
        }
    }
}

/// The candidate that an operator wants to lead.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Successor {
    pub(crate) candidate: Key,
    pub(crate) created: Revision,
}

/// The commands that a caller of this process waits for. The watcher deletes the session's other
/// ones.
#[derive(Default)]
pub(crate) struct OwnCommands(Mutex<BTreeMap<Key, CancellationToken>>);

impl OwnCommands {
    /// A token that fires when the caller stops waiting; `None` if it already has.
    fn withdrawal(&self, key: &Key) -> Option<CancellationToken> {
        lock(&self.0).get(key).cloned()
    }
}

/// Keeps a command in [`OwnCommands`] until it is dropped.
pub(crate) struct Wanted {
    shared: Arc<Shared>,
    key: Key,
}

impl Wanted {
    pub(crate) fn new(shared: &Arc<Shared>, key: Key) -> Self {
        lock(&shared.own_commands().0).insert(key.clone(), CancellationToken::new());
        Self { shared: Arc::clone(shared), key }
    }
}

impl Drop for Wanted {
    fn drop(&mut self) {
        if !self.shared.is_forked() {
            let withdrawal = lock(&self.shared.own_commands().0).remove(&self.key);
            withdrawal.iter().for_each(CancellationToken::cancel);
        }
    }
}
