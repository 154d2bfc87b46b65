//! When the candidate for one half of a term on two stores may try.
//!
//! Such a candidate always stands, so that it has a rank and operators see it. The election on two stores
//! knows both halves, and decides whether taking this one makes sense. No safety depends on that.

use super::State;
use crate::time::Instant;

/// Whether the candidate may take a vacant half.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::election) enum Admission {
    #[default]
    Closed,
    /// It competes with the other standbys.
    ByRank,
    /// This process holds the other half, so no other one should want this one.
    AtOnce,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Gate {
    admission: Admission,
    since: Option<Instant>,
}

impl State {
    /// Makes this the election for a half.
    pub(in crate::election) fn for_half(self) -> Self {
        Self { gate: Some(Gate::default()), ..self }
    }

    pub(super) fn admit(&mut self, admission: Admission, now: Instant) {
        self.gate = Some(Gate { admission, since: (admission != Admission::Closed).then_some(now) });
    }

    /// Since when this candidate could be elected. Ranks count from then, because the two halves of a dead
    /// leader expire at different times.
    pub(super) fn open_since(&self) -> Option<Instant> {
        let vacant_since = self.watches.vacant_since?;
        self.gate.map_or(Some(vacant_since), |gate| Some(gate.since?.max(vacant_since)))
    }

    pub(super) fn skips_ranks(&self) -> bool {
        self.gate.is_some_and(|gate| gate.admission == Admission::AtOnce)
    }
}
