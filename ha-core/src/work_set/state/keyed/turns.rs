//! The turns that this process has to move on, and whether there may be others.

use std::collections::VecDeque;

use crate::spi::{Committed, Stamp};
use crate::work_set::queues::Turn;
use crate::work_set::state::Reset;
use crate::work_set::state::shared::workers::OwnWrites;

/// It is in the [`Core`](super::Core), because a write of any part can pass a turn on.
#[derive(Debug, Default)]
pub(crate) struct Turns {
    /// The lists that this process has written or taken over.
    pub(super) lists: VecDeque<TurnList>,
    is_sweep_due: bool,
}

/// A stored list of turns.
#[derive(Debug)]
pub(super) struct TurnList {
    pub(super) stamp: Stamp,
    pub(super) turns: Vec<Turn>,
}

impl Turns {
    /// Notes that there may be turns that are free, and in none of the known lists.
    pub(crate) fn request_sweep(&mut self) {
        self.is_sweep_due = true;
    }

    pub(super) fn is_sweep_due(&self) -> bool {
        self.is_sweep_due
    }

    pub(super) fn on_sweep_begun(&mut self) {
        self.is_sweep_due = false;
    }

    /// Takes note of the turns that a commit has parked or passed on.
    pub(crate) fn on_written(&mut self, writes: &OwnWrites, committed: &Committed) {
        if writes.has_parked {
            self.request_sweep();
        }
        if let Some((at, turns)) = &writes.turns
            && let Some(Some(stamp)) = committed.stamps.get(*at)
        {
            self.lists.push_back(TurnList { stamp: stamp.clone(), turns: turns.clone() });
        }
    }

    pub(crate) fn reset(&mut self, cause: Reset) {
        let Self { lists, is_sweep_due } = self;
        lists.clear();
        match cause {
            Reset::Layout => {}
            // The rollback may have restored turns that were used.
            Reset::Rollback => *is_sweep_due = true,
            // The lists are those of a dead worker now, whose departure begins a sweep.
            Reset::SessionDown => *is_sweep_due = false,
        }
    }
}
