//! Steers some runs towards races that random faults hardly ever cause.
//!
//! A focused run has few kinds of faults, but has them often, or at the critical moment.

use std::time::Duration;

use super::plan::{FaultKind, Plan};
use super::world::network::Conditions;

/// One of this many seeds has each focus of its workload.
const EVERY: usize = 32;

/// The race that a run aims at.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Focus {
    /// An administrator deletes the entry of a leader just before it resigns.
    DeposedLeader,
    /// Answers take longer than the margin of a session, and then a holder is suspended.
    SlowRenewals,
    /// A member changes its profile while a cancelled update is still in flight.
    OverlappingUpdates,
    /// A process that deletes partitions is frozen until a new assignor is elected.
    LateDeletion,
    /// Entries of partition owners are deleted while they cannot react.
    SilentOwners,
}

impl Focus {
    /// Gives some runs one of `foci`, by the option `name`.
    pub(super) fn draw(name: &'static str, foci: &[Self], plan: &mut Plan) {
        let positions: [usize; EVERY] = std::array::from_fn(|position| position);
        if let Some(focus) = foci.get(plan.options.one_of(name, &positions)) {
            focus.shape(plan);
        }
    }

    /// Replaces the faults of `plan`.
    fn shape(self, plan: &mut Plan) {
        plan.fault_free = false;
        let millis = Duration::from_millis;
        let jitter = |slow, longest| Conditions { slow, slow_max: millis(longest), ..Conditions::ideal() };
        (plan.focus, plan.faults, plan.conditions) = (Some(self), Vec::new(), Conditions::ideal());
        match self {
            Self::DeposedLeader => (plan.conditions, plan.hold) = (jitter(200, 300), millis(100)),
            Self::SlowRenewals => {
                (plan.conditions, plan.hold) = (jitter(600, 300), plan.ttl);
                (plan.faults, plan.pause) = (vec![(FaultKind::Suspend, 1)], millis(1_200));
            }
            Self::OverlappingUpdates => (plan.conditions, plan.drop_calls) = (jitter(500, 200), 500),
            Self::LateDeletion => plan.assignor_crash = None,
            Self::SilentOwners => {
                (plan.faults, plan.pause) = (vec![(FaultKind::Delete, 4), (FaultKind::Cut, 1)], millis(300));
            }
        }
    }
}
