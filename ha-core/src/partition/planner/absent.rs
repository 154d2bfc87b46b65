//! Keeps any planner from giving further partitions to a node that is away.

use super::counts::plan_within_counts;
use super::{Plan, Planner, Problem};
use crate::defects::{Bug, planted};

/// A node that is away has a seat, so that it keeps its partitions. If the planner gives it others,
/// those go where a second plan without such seats puts them.
pub(super) fn plan_around_absent(planner: &dyn Planner, problem: &Problem) -> Plan {
    let seats = problem.seats();
    let mut plan = plan_within_counts(planner, problem);
    let would_wait = |partition: &usize| {
        let owner = plan.owners[*partition];
        owner != problem.owners()[*partition] && owner.is_some_and(|seat| seats[seat as usize].is_away)
    };
    let waiting: Vec<usize> = (0..problem.partitions()).filter(would_wait).collect();
    if waiting.is_empty() || planted(Bug::AbsentNodeFilled) {
        return plan;
    }
    let present: Vec<u32> = (0..).zip(seats).filter(|(_, seat)| !seat.is_away).map(|(at, _)| at).collect();
    let again = plan_within_counts(planner, &problem.among(&present));
    for partition in waiting {
        plan.owners[partition] = again.owners[partition].map(|at| present[at as usize]);
        if let Some(standbys) = plan.standbys.get_mut(partition) {
            *standbys = again.standbys_of(partition).iter().map(|at| present[*at as usize]).collect();
        }
    }
    plan.complete("only a node that is away may run it")
}

#[cfg(test)]
mod tests {
    use super::super::{Rendezvous, Seat, Sticky};
    use super::*;

    #[test]
    fn a_node_that_is_away_gets_nothing_new_and_the_plan_then_rests() {
        for planner in [&Sticky::new() as &dyn Planner, &Rendezvous::new()] {
            let all = ["a", "b", "c", "d", "e"].map(Seat::new);
            let before = planner.plan(&Problem::new(all.to_vec(), vec![None; 60])).owners;
            let seats = vec![all[0].clone().away(), all[1].clone(), all[2].clone()];
            let after = plan_around_absent(planner, &Problem::new(seats.clone(), before.clone())).owners;
            for (before, after) in before.iter().zip(&after) {
                assert_eq!(*before == Some(0), after.unwrap() == 0);
            }
            assert_eq!(plan_around_absent(planner, &Problem::new(seats, after.clone())).owners, after);
        }
    }
}
