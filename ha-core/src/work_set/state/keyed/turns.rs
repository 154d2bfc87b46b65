//! The turns that this process has to move on, and whether there may be others.

use std::collections::{BTreeMap, VecDeque};

use crate::names::Name;
use crate::spi::{Committed, Stamp};
use crate::work_set::key_limits::KeyLimits;
use crate::work_set::queues::Notice;
use crate::work_set::record::Record;
use crate::work_set::state::Reset;
use crate::work_set::state::shared::workers::OwnWrites;

/// It is in the [`Core`](super::Core), because a write of any part can pass a turn on.
#[derive(Debug, Default)]
pub(crate) struct Turns {
    /// The lists that this process has written or taken over.
    pub(super) lists: VecDeque<TurnList>,
    /// The latest claim of each key that may run several items. It lets the next items get their turns.
    ///
    /// This is not stored. If the process dies, the next claim of the item has the same effect. While that
    /// has to wait for an outage tolerance, a rescuer reports the claim.
    pub(super) starts: BTreeMap<Name, Start>,
    is_sweep_due: bool,
}

/// The claim of an item with a key.
#[derive(Clone, Debug)]
pub(super) struct Start {
    pub(super) position: u64,
    pub(super) id: Name,
    pub(super) token: u64,
}

/// A stored list of turns.
#[derive(Debug)]
pub(super) struct TurnList {
    pub(super) stamp: Stamp,
    pub(super) notices: Vec<Notice>,
}

impl TurnList {
    pub(super) fn weight(&self) -> usize {
        self.notices.iter().map(Notice::weight).sum()
    }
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

    /// Notes that the item `id` was claimed with `token`, if its key may run further ones.
    pub(crate) fn on_started(&mut self, id: &Name, record: &Record, token: u64, limits: &KeyLimits) {
        if let Some(queue) = &record.queue
            && limits.of_key(&queue.key) > 1
        {
            self.put_start(&queue.key, Start { position: queue.position(), id: id.clone(), token });
        }
    }

    pub(super) fn put_start(&mut self, key: &Name, start: Start) {
        let order = |start: &Start| (start.token, start.position);
        if self.starts.get(key).is_none_or(|known| order(known) < order(&start)) {
            self.starts.insert(key.clone(), start);
        }
    }

    /// Takes note of the turns that a commit has parked or passed on.
    pub(crate) fn on_written(&mut self, writes: &OwnWrites, committed: &Committed) {
        if writes.has_parked {
            self.request_sweep();
        }
        if let Some((at, notices)) = &writes.turns
            && let Some(Some(stamp)) = committed.stamps.get(*at)
        {
            self.lists.push_back(TurnList { stamp: stamp.clone(), notices: notices.clone() });
        }
    }

    pub(crate) fn reset(&mut self, cause: Reset) {
        let Self { lists, starts, is_sweep_due } = self;
        lists.clear();
        starts.clear();
        match cause {
            Reset::Collections => {}
            // The rollback may have restored turns that were used.
            Reset::Rollback => *is_sweep_due = true,
            // The lists are those of a dead worker now, whose departure begins a sweep.
            Reset::SessionDown => *is_sweep_due = false,
        }
    }
}
