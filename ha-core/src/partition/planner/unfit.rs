//! Keeps partitions away from members that cannot run them, with any planner.
//!
//! The planner first gets a problem in which such members have no share. If that leaves partitions
//! without an owner, or a member is on trial, it also plans as usual. Only that second plan can give a
//! partition to such a member. So each placement is one that the planner has chosen, and obeys its rules.

use std::borrow::Cow;

use super::{Plan, Problem, Seat};
use crate::defects::{Bug, planted};
use crate::partition::health::Fitness;

pub(super) fn plan_around_unfit(problem: &Problem, plan: impl Fn(&Problem) -> Plan) -> Plan {
    let problem = &*with_returns(problem);
    // If the work fails on all members, the fault is not theirs.
    let is_refuge = |seat: &Seat| seat.fitness == Fitness::Fit && seat.weight > 0 && !seat.is_away;
    let has_refuge = problem.seats.iter().any(is_refuge) || planted(Bug::AllMembersHeldBack);
    let is_spared =
        |seat: &Seat| has_refuge && seat.fitness.is_blamed() && !planted(Bug::SickMemberKeepsShare);
    if !problem.seats.iter().any(|seat| is_spared(seat) || !seat.avoids.is_empty()) {
        return plan(problem);
    }
    let mut narrowed = problem.clone();
    for seat in &mut narrowed.seats {
        seat.refuses_avoided = !seat.avoids.is_empty();
        if is_spared(seat) {
            seat.weight = 0;
        }
    }
    let mut wanted = plan(&narrowed);
    let is_on_trial = |seat: &Seat| is_spared(seat) && seat.fitness == Fitness::OnTrial;
    let on_trial = Vec::from_iter((0..).zip(&problem.seats).filter(|(_, it)| is_on_trial(it)).map(|it| it.0));
    if (wanted.unplaced.is_empty() && on_trial.is_empty()) || planted(Bug::AllMembersHeldBack) {
        return wanted;
    }
    let biased = with_probes(problem, &on_trial);
    let usual = plan(&biased);
    let mut held = wanted.counts(problem.seats.len());
    for partition in 0..problem.partitions() {
        if let Some(seat) = usual.owners[partition]
            && wanted.owners[partition].is_none()
            && problem.seats[seat as usize].has_room(held[seat as usize] as usize)
        {
            place(&mut wanted, partition, seat);
            held[seat as usize] += 1;
        }
    }
    for seat in on_trial.into_iter().filter(|seat| held[*seat as usize] == 0) {
        let offered = (0..problem.partitions()).filter(|partition| usual.owners[*partition] == Some(seat));
        if let Some(partition) = offered.min_by_key(|partition| biased.owners[*partition] != Some(seat)) {
            place(&mut wanted, partition, seat);
        }
    }
    wanted.unplaced.retain(|unplaced| wanted.owners[unplaced.partition as usize].is_none());
    wanted
}

/// Shows each seat as the owner of the partitions that it takes back, so that a sticky planner
/// moves no others.
fn with_returns(problem: &Problem) -> Cow<'_, Problem> {
    let mut biased = Cow::Borrowed(problem);
    for (at, seat) in (0..).zip(&problem.seats) {
        for &partition in seat.takes_back.iter().filter(|it| seat.weight > 0 && seat.knows(**it)) {
            let is_back = |owner: u32| problem.seats[owner as usize].takes_back.contains(&partition);
            if biased.owners.get(partition as usize).is_some_and(|owner| !owner.is_some_and(is_back)) {
                biased.to_mut().owners[partition as usize] = Some(at);
            }
        }
    }
    biased
}

/// Shows each seat on trial as the owner of its probe, so that a sticky planner offers it that partition.
/// A seat that avoids its probe is offered another one.
fn with_probes(problem: &Problem, on_trial: &[u32]) -> Problem {
    let mut biased = problem.clone();
    for &seat in on_trial.iter().filter(|seat| !problem.owners.contains(&Some(**seat))) {
        let Seat { probe: Some(probe), avoids, .. } = &problem.seats[seat as usize] else { continue };
        if avoids.contains(probe) {
            biased.seats[seat as usize].refuses_avoided = true;
        } else if let Some(owner) = biased.owners.get_mut(*probe as usize)
            && owner.is_none_or(|owner| !on_trial.contains(&owner))
        {
            *owner = Some(seat);
        }
    }
    biased
}

fn place(plan: &mut Plan, partition: usize, seat: u32) {
    plan.owners[partition] = Some(seat);
    if let Some(standbys) = plan.standbys.get_mut(partition) {
        standbys.retain(|standby| *standby != seat);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::partition::planner::{Sticky, feasible_plan};

    fn owners(seats: [Seat; 2], before: [u32; 4]) -> Vec<u32> {
        let problem = Problem::new(seats.into(), before.map(Some).into());
        feasible_plan(&Sticky::new(), &problem).owners.into_iter().map(Option::unwrap).collect()
    }

    fn seat(node: &str, fitness: Fitness) -> Seat {
        Seat::new(node).fitness(fitness, 1)
    }

    #[test]
    fn a_member_is_held_back_only_beside_a_fit_one() {
        let beside = |other| owners([seat("a", Fitness::HeldBack), seat("b", other)], [0, 0, 1, 1]);
        assert_eq!(beside(Fitness::Fit), [1, 1, 1, 1]);
        assert_eq!([Fitness::Doubtful, Fitness::HeldBack].map(beside), [[0, 0, 1, 1]; 2]);
    }

    #[test]
    fn a_member_that_is_held_back_keeps_what_no_other_has_room_for() {
        let seats = [seat("a", Fitness::HeldBack), Seat::new("b").at_most(3)];
        assert_eq!(owners(seats, [0, 0, 1, 1]).iter().filter(|owner| **owner == 0).count(), 1);
    }

    #[test]
    fn a_member_takes_its_bad_partitions_back_instead_of_healthy_ones() {
        for bad in [[0, 1], [1, 3], [2, 3]] {
            let owners = owners([Seat::new("a").taking_back(bad.into()), Seat::new("b")], [1; 4]);
            assert_eq!(owners, [0, 1, 2, 3].map(|partition| u32::from(!bad.contains(&partition))));
        }
    }

    #[test]
    fn a_trial_takes_only_the_partition_that_has_failed() {
        for before in [[1, 1, 1, 1], [1, 0, 1, 1]] {
            assert_eq!(owners([seat("a", Fitness::OnTrial), Seat::new("b")], before), [1, 0, 1, 1]);
        }
    }

    #[test]
    fn a_trial_takes_another_partition_if_its_own_fails_everywhere() {
        let on_trial = seat("a", Fitness::OnTrial).avoiding(&[1]);
        let owners = owners([on_trial, Seat::new("b")], [1, 1, 1, 1]);
        assert_eq!((owners[1], owners.iter().sum::<u32>()), (1, 3));
    }

    #[test]
    fn an_avoided_partition_moves_unless_no_other_member_can_run_it() {
        let beside = |other| owners([Seat::new("a").avoiding(&[3]), other], [1, 1, 0, 0])[3];
        assert_eq!([Seat::new("b"), Seat::new("b").partitions(3)].map(beside), [1, 0]);
    }
}
