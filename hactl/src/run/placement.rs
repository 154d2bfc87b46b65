//! Assigns partitions to nodes in proportion to their weights, avoiding nodes on which a
//! partition's command keeps failing.
//!
//! A member lists the partitions that it refuses in its roles. If all members refuse one, it is
//! placed as usual: a command that fails everywhere is still tried, and moves no other partition.

use ha::group::Profile;
use ha::partition::planner::{Plan, Planner, Problem, Requirement, Seat, Sticky};

/// The role of a member that refuses more partitions than its roles can list.
const REFUSES_ALL: &str = "hactl.refuses.all";

/// Returns `profile` with roles that refuse these `partitions`.
pub(super) fn refusing(profile: Profile, partitions: &[&str]) -> Profile {
    if partitions.len() > Profile::ROLES {
        return profile.role(REFUSES_ALL);
    }
    partitions.iter().map(|partition| role(partition)).fold(profile, Profile::role)
}

pub(super) fn plan(problem: &Problem) -> Plan {
    let seats = problem.seats();
    let even = Sticky::new().plan(problem);
    let mut owners = even.owners().to_vec();
    let mut held = even.counts(seats.len());
    for (partition, owner) in (0_u32..).zip(&mut owners) {
        let role = role(problem.name_of(partition as usize).unwrap_or(&partition.to_string()));
        let Some(seat) = owner.filter(|seat| refuses(&seats[*seat as usize], &role)) else { continue };
        let is_willing = |at: usize| {
            !refuses(&seats[at], &role) && seats[at].knows(partition) && seats[at].has_room(held[at] as usize)
        };
        if let Some(other) = substitute(problem, partition as usize, is_willing) {
            *owner = Some(other);
            held[seat as usize] -= 1;
            held[other as usize] += 1;
        }
    }
    Plan::new(owners)
}

/// Picks a seat that accepts `partition`, preferring the current owner so that the plan converges.
fn substitute(problem: &Problem, partition: usize, is_willing: impl Fn(usize) -> bool) -> Option<u32> {
    problem.owners()[partition].filter(|seat| is_willing(*seat as usize)).or_else(|| {
        // Only this partition moves, so the others must not use up the room.
        let seats = problem.seats().iter().cloned().enumerate();
        let seats =
            seats.map(|(at, seat)| if is_willing(at) { seat.at_most(u32::MAX) } else { seat.weight(0) });
        Sticky::new().plan(&Problem::new(seats.collect(), problem.owners().to_vec())).owners()[partition]
    })
}

fn refuses(seat: &Seat, role: &str) -> bool {
    [role, REFUSES_ALL].into_iter().any(|role| Requirement::Role(role.to_owned()).is_met_by(seat))
}

/// A role has no room for the longest names. Those that differ only in the middle are refused together.
fn role(partition: &str) -> String {
    let is_near_an_end = |at: usize| at < 40 || at + 40 >= partition.len();
    let ends: String =
        partition.char_indices().filter(|(at, _)| is_near_an_end(*at)).map(|(_, c)| c).collect();
    // The prefix keeps the name `all` apart from `REFUSES_ALL`.
    let prefix = if partition.parse::<u32>().is_ok() { "" } else { "name." };
    format!("hactl.refuses.{prefix}{ends}")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Plans until no partition moves. Each seat refuses the partitions in its mask.
    fn settled(masks: &[u32], mut owners: Vec<Option<u32>>) -> Vec<Option<u32>> {
        let seat = |(at, mask): (usize, &u32)| {
            let refused = (0..32).filter(|partition| mask >> partition & 1 == 1);
            refused.map(|it: u32| role(&it.to_string())).fold(Seat::new(format!("n{at}")), Seat::role)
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
        let seats = vec![Seat::new("a").role(role("0")), Seat::new("b").weight(0)];
        assert_eq!(plan(&Problem::new(seats, vec![Some(0)])).owners(), [Some(0)]);
    }
}
