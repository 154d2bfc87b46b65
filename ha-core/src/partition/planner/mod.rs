//! Planners choose the owner of each partition. They are pure functions from the members and the
//! present owners to a plan.
//!
//! The assignor calls its planner whenever a member joins, leaves or changes. A move costs time, so
//! a good planner moves as few partitions as it can.
//!
//! | planner | for |
//! |---|---|
//! | [`Sticky`] | the default: even shares by weight, with requirements and standbys |
//! | [`ByLoad`] | partitions that differ in their load |
//! | [`Rendezvous`] | owners that any process can compute from the members |
//! | [`StaticMap`], [`HashRanges`] | fixed maps; the partitions of a missing node have no owner |
//! | a closure | your own: `Fn(&Problem) -> Plan` |

mod absent;
mod counts;
mod feasible;
mod fixed;
mod level;
mod load;
mod matching;
mod problem;
mod rendezvous;
mod standby;
mod sticky;
mod unfit;

pub(crate) use feasible::feasible_plan;
pub use fixed::{HashRanges, StaticMap};
pub use load::{ByLoad, Loads};
pub use problem::{Plan, Problem, Seat, Unplaced};
pub use rendezvous::Rendezvous;
pub(crate) use rendezvous::{hash, rank};
pub use sticky::{Requirement, Sticky};

/// Chooses the owner of each partition.
///
/// The plan must depend on the [`Problem`] alone. Each node has its own copy of the planner, and
/// the next assignor has to resume where the last one stopped. If the plan changes although the
/// problem does not, partitions move forever.
///
/// A planner runs on a thread of its own, and no partition moves meanwhile. If it panics, or takes
/// longer than the ttl, its member resigns as assignor and emits
/// [`Event::PlannerFailed`](crate::Event::PlannerFailed). The next assignor plans again. The member
/// keeps all its grants, and its planner gets twice the time after a timeout.
///
/// ```
/// # use ha_core as ha;
/// use ha::partition::planner::{Plan, Planner, Problem, Seat};
///
/// // Puts all partitions on the node whose name sorts first.
/// let first = |problem: &Problem| Plan::new(vec![Some(0); problem.partitions()]);
/// let problem = Problem::new(vec![Seat::new("a"), Seat::new("b")], vec![None; 3]);
/// assert_eq!(first.plan(&problem).counts(2), [3, 0]);
/// ```
pub trait Planner: Send + Sync + 'static {
    /// Makes a plan for `problem`.
    ///
    /// A partition counts as unplaced if the plan omits it, or gives it to a seat that does not
    /// exist. If the plan gives it to a seat that does not [know](Seat::knows) it, the planner is
    /// called again without such seats. The same happens if it gives further partitions to a node
    /// that is away for a restart. A name on a seat that does not know it stays unplaced, and so does
    /// any partition beyond the [limit](Seat::has_room) of its seat.
    fn plan(&self, problem: &Problem) -> Plan;
}

impl<F: Fn(&Problem) -> Plan + Send + Sync + 'static> Planner for F {
    fn plan(&self, problem: &Problem) -> Plan {
        self(problem)
    }
}

#[cfg(test)]
mod tests;
