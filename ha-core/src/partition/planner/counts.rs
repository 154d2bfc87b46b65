//! Keeps any planner from giving a member a partition that it cannot run.

use super::{Plan, Planner, Problem};

/// Calls `planner`. If it chooses a seat that does not know the partition, calls it again without
/// the seats that know the fewest.
pub(super) fn plan_within_counts(planner: &dyn Planner, problem: &Problem) -> Plan {
    let seats = problem.seats();
    let mut plan = planner.plan(problem).checked(problem.partitions(), seats.len());
    let knows = |seat: u32, partition: u32| seats[seat as usize].knows(partition);
    let mut counts: Vec<u32> = seats.iter().map(|seat| seat.partitions).collect();
    counts.sort_unstable();
    counts.dedup();
    for count in counts {
        let is_wrong = |partition: u32, owner: Option<u32>| owner.is_some_and(|seat| !knows(seat, partition));
        if !(0..).zip(&plan.owners).any(|(partition, owner)| is_wrong(partition, *owner)) {
            break;
        }
        let others: Vec<u32> =
            (0..).zip(seats).filter(|(_, seat)| seat.knows(count)).map(|(at, _)| at).collect();
        let again = planner.plan(&problem.among(&others)).checked(problem.partitions(), others.len());
        for ((partition, owner), other) in (0..).zip(&mut plan.owners).zip(again.owners) {
            if is_wrong(partition, *owner) {
                *owner = other.map(|at| others[at as usize]);
            }
        }
    }
    for ((partition, standbys), owner) in (0..).zip(&mut plan.standbys).zip(&plan.owners) {
        standbys.retain(|seat| knows(*seat, partition) && Some(*seat) != *owner);
    }
    plan.complete(match problem.name_of(0) {
        Some(_) => "the planner gave it to a member that cannot run it",
        None => "it is beyond the count of each member that may run it",
    })
}

#[cfg(test)]
mod tests {
    use super::super::{HashRanges, Rendezvous, Seat, StaticMap, Sticky};
    use super::*;

    fn problem(owners: Vec<Option<u32>>) -> Problem {
        let seats = [("a", 4), ("b", 12), ("c", 8)].map(|(node, count)| Seat::new(node).partitions(count));
        Problem::new(seats.into(), owners)
    }

    #[test]
    fn no_planner_gives_a_seat_what_it_does_not_know_and_the_plan_then_rests() {
        let first = |problem: &Problem| Plan::new(vec![Some(0); problem.partitions()]);
        for planner in [&Sticky::new().standbys(1) as &dyn Planner, &Rendezvous::new(), &first] {
            let asked = problem(vec![None; 12]);
            let plan = plan_within_counts(planner, &asked);
            for (partition, owner) in (0..).zip(plan.owners()) {
                let mut named = plan.standbys_of(partition as usize).iter().chain([owner.as_ref().unwrap()]);
                assert!(named.all(|seat| asked.seats()[*seat as usize].knows(partition)), "{plan:?}");
            }
            assert_eq!(plan_within_counts(planner, &problem(plan.owners().to_vec())).owners(), plan.owners());
        }
    }

    #[test]
    fn the_default_planner_stays_even_where_the_counts_allow_it() {
        assert_eq!(plan_within_counts(&Sticky::new(), &problem(vec![None; 12])).counts(3), [4, 4, 4]);
    }

    #[test]
    fn a_map_that_names_a_seat_beyond_its_count_leaves_the_partition_unplaced() {
        let map = (0..12).fold(StaticMap::new(), |map, partition| map.put(partition, "a"));
        for planner in [&map as &dyn Planner, &HashRanges::new(["a"])] {
            let plan = plan_within_counts(planner, &problem(vec![None; 12]));
            assert_eq!((plan.counts(3), plan.unplaced().len()), (vec![4, 0, 0], 8));
        }
    }
}
