//! Assigns partitions to nodes in proportion to their weights, avoiding nodes on which a
//! partition's command keeps failing.
//!
//! A member lists the partitions that it refuses in its roles. If all members refuse one, it is
//! placed as usual: a command that fails everywhere is still tried, and moves no other partition.

use std::collections::BTreeSet;

use ha::group::Profile;
use ha::partition::planner::{Plan, Planner, Problem, Requirement, Seat, Sticky};

/// The role of a member that refuses more partitions than its roles can list.
const REFUSES_ALL: &str = "hactl.refuses.all";

/// Returns `profile` with roles that refuse these `partitions`.
pub(super) fn refusing(profile: Profile, partitions: &BTreeSet<u32>) -> Profile {
    if partitions.len() > Profile::ROLES {
        return profile.role(REFUSES_ALL);
    }
    partitions.iter().map(|partition| role(*partition)).fold(profile, Profile::role)
}

pub(super) fn plan(problem: &Problem) -> Plan {
    let even = Sticky::new().plan(problem);
    let owner = |(partition, seat): (u32, &Option<u32>)| {
        seat.map(|seat| {
            let is_refused = refuses(&problem.seats()[seat as usize], partition);
            is_refused.then(|| substitute(problem, partition)).flatten().unwrap_or(seat)
        })
    };
    Plan::new((0..).zip(even.owners()).map(owner).collect())
}

/// Picks a seat that accepts `partition`, preferring the current owner so that the plan converges.
fn substitute(problem: &Problem, partition: u32) -> Option<u32> {
    let at = partition as usize;
    let is_willing = |seat: &u32| !refuses(&problem.seats()[*seat as usize], partition);
    problem.owners()[at].filter(is_willing).or_else(|| {
        let without_share = |seat: &Seat| seat.clone().weight(0);
        let seats = problem.seats().iter();
        let seats =
            seats.map(|seat| if refuses(seat, partition) { without_share(seat) } else { seat.clone() });
        Sticky::new().plan(&Problem::new(seats.collect(), problem.owners().to_vec())).owners()[at]
    })
}

fn refuses(seat: &Seat, partition: u32) -> bool {
    [role(partition), REFUSES_ALL.to_owned()].into_iter().any(|role| Requirement::Role(role).is_met_by(seat))
}

fn role(partition: u32) -> String {
    format!("hactl.refuses.{partition}")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Plans until no partition moves. Each seat refuses the partitions in its mask.
    fn settled(masks: &[u32], mut owners: Vec<Option<u32>>) -> Vec<Option<u32>> {
        let seat = |(at, mask): (usize, &u32)| {
            let refused = (0..32).filter(|partition| mask >> partition & 1 == 1);
            refused.map(role).fold(Seat::new(format!("n{at}")), Seat::role)
        };
        let seats: Vec<Seat> = masks.iter().enumerate().map(seat).collect();
        for _ in 0..=2 * owners.len() {
            let next = plan(&Problem::new(seats.clone(), owners.clone())).owners().to_vec();
            if std::mem::replace(&mut owners, next.clone()) == next {
                return next;
            }
        }
        panic!("the partitions move for ever if the seats refuse {masks:?}");
    }

    #[test]
    fn each_partition_settles_on_a_node_that_does_not_refuse_it_if_there_is_one() {
        for all in 0..1 << 12 {
            let masks = [all & 15, all >> 4 & 15, all >> 8];
            for before in [vec![None; 4], vec![Some(0); 4], vec![Some(0), Some(1), Some(2), Some(2)]] {
                for (partition, owner) in settled(&masks, before).into_iter().enumerate() {
                    let refuses = |mask: &u32| mask >> partition & 1 == 1;
                    assert!(
                        !refuses(&masks[owner.unwrap() as usize]) || masks.iter().all(refuses),
                        "{masks:?}"
                    );
                }
            }
        }
    }

    #[test]
    fn a_partition_that_all_refuse_moves_no_other() {
        let owners = vec![Some(0), Some(0), Some(1), Some(1)];
        assert_eq!(settled(&[1, 1], owners.clone()), owners);
    }

    #[test]
    fn a_node_without_a_share_is_no_substitute() {
        let seats = vec![Seat::new("a").role(role(0)), Seat::new("b").weight(0)];
        assert_eq!(plan(&Problem::new(seats, vec![Some(0)])).owners(), [Some(0)]);
    }
}
