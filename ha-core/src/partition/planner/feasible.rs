//! Corrects the plan of any planner, so that the members can carry it out.

use super::absent::plan_around_absent;
use super::unfit::plan_around_unfit;
use super::{Plan, Planner, Problem};

/// Returns the plan of `planner`, with all corrections.
pub(crate) fn feasible_plan(planner: &dyn Planner, problem: &Problem) -> Plan {
    plan_around_unfit(problem, |problem| corrected_plan(planner, problem))
}

fn corrected_plan(planner: &dyn Planner, problem: &Problem) -> Plan {
    let mut plan = plan_around_absent(planner, problem);
    cut_to_limits(problem, &mut plan);
    while undo_early_moves(problem, &mut plan) {}
    plan.complete("its member is at its limit")
}

/// Takes from each seat what exceeds its limit. It keeps the partitions that it has first.
fn cut_to_limits(problem: &Problem, plan: &mut Plan) {
    let mut held = vec![0; problem.seats().len()];
    for stays in [true, false] {
        for (owner, before) in plan.owners.iter_mut().zip(problem.owners()) {
            let has_stayed = owner == before;
            if has_stayed != stays {
                continue;
            }
            let Some(seat) = owner.map(|it| it as usize) else { continue };
            if !problem.seats()[seat].has_room(held[seat]) {
                *owner = None;
            }
            held[seat] += 1;
        }
    }
}

/// Leaves a partition with an owner that can keep it, if it was to go to a newcomer or the problem
/// allows no moves. Returns whether that has changed the plan, which may make room for more.
fn undo_early_moves(problem: &Problem, plan: &mut Plan) -> bool {
    let seats = problem.seats();
    let mut is_changed = false;
    let mut held = plan.counts(seats.len());
    for ((partition, planned), present) in (0..).zip(&mut plan.owners).zip(problem.owners()) {
        let Some(from) = present.map(|it| it as usize) else {
            continue;
        };
        let Some(to) = planned.map(|it| it as usize) else {
            continue;
        };
        let owner = &seats[from];
        let is_early = seats[to].is_newcomer || !problem.allows_moves;
        let can_keep = owner.weight > 0
            && !owner.is_away
            && owner.knows(partition)
            && owner.has_room(held[from] as usize);
        if from != to && is_early && can_keep {
            *planned = *present;
            is_changed = true;
            held[to] -= 1;
            held[from] += 1;
            if let Some(standbys) = plan.standbys.get_mut(partition as usize) {
                problem.standbys_of(partition as usize).clone_into(standbys);
                standbys.retain(|standby| Some(*standby) != *present);
            }
        }
    }
    is_changed
}
