//! Named partitions, and members with limits.

use super::super::{ByLoad, HashRanges, Loads, Rendezvous, StaticMap, Sticky, feasible_plan};
use super::{Plan, Planner, Problem, Random, Seat, seats};

const NAMES: [&str; 7] = ["a", "a.1", "a.2", "b", "b*", "b.1", "c"];

fn named(seats: &[Seat], owners: &[Option<u32>]) -> Problem {
    Problem::new(seats.to_vec(), owners.to_vec()).with_names(&NAMES[..owners.len()]).unwrap()
}

fn limited_seats(random: &mut Random) -> Vec<Seat> {
    let limit = |seat: Seat| {
        let seat = seat.weight(1 + random.below(3) as u32).at_most(random.below(5) as u32);
        seat.can_run(NAMES.into_iter().filter(|_| random.below(2) == 0))
    };
    seats(3).into_iter().map(limit).collect()
}

/// How many partitions from `next` on can be placed, by trying each choice.
fn most_placed(problem: &Problem, next: u32, held: [usize; 3]) -> usize {
    if next as usize == problem.partitions() {
        return 0;
    }
    let fitting =
        (0..3).filter(|at| problem.seats()[*at].knows(next) && problem.seats()[*at].has_room(held[*at]));
    let with = |seat| {
        1 + most_placed(problem, next + 1, std::array::from_fn(|at| held[at] + usize::from(at == seat)))
    };
    fitting.map(with).fold(most_placed(problem, next + 1, held), usize::max)
}

#[test]
fn a_seat_knows_its_names_and_prefixes() {
    for (patterns, known) in [
        (&["a"][..], &["a"][..]),
        (&["a.*", "a.1", "bb", "c"], &["a.1", "a.2", "c"]),
        (&["b", "b*", "b.0"], &["b", "b*", "b.1"]),
        (&["*", "a"], &NAMES),
        (&[], &[]),
    ] {
        let problem = named(&[Seat::new("n").can_run(patterns.iter().copied())], &[None; 7]);
        let found = (0..).zip(NAMES).filter(|(at, _)| problem.seats()[0].knows(*at));
        assert_eq!(Vec::from_iter(found.map(|(_, name)| name)), known);
    }
}

#[test]
fn as_many_names_as_possible_are_placed_and_the_plan_then_rests() {
    let mut random = Random(1);
    for _ in 0..500 {
        let seats = limited_seats(&mut random);
        let problem = named(&seats, &NAMES.map(|_| Some(random.below(5) as u32)));
        let plan = feasible_plan(&Sticky::new(), &problem);
        assert_eq!(plan.owners().iter().flatten().count(), most_placed(&problem, 0, [0; 3]), "{problem:?}");
        assert_eq!(feasible_plan(&Sticky::new(), &named(&seats, plan.owners())), plan);
    }
}

#[test]
fn no_planner_exceeds_what_a_member_can_run() {
    let first = |problem: &Problem| Plan::new(vec![Some(0); problem.partitions()]);
    let mut random = Random(2);
    for planner in [&Sticky::new() as &dyn Planner, &Rendezvous::new(), &ByLoad::new(&Loads::new()), &first] {
        for _ in 0..100 {
            let problem = named(&limited_seats(&mut random), &NAMES.map(|_| Some(random.below(5) as u32)));
            let (plan, mut held) = (feasible_plan(planner, &problem), [0; 3]);
            for (partition, at) in (0..).zip(plan.owners()).filter_map(|(it, at)| Some((it, (*at)? as usize)))
            {
                assert!(problem.seats()[at].knows(partition) && problem.seats()[at].has_room(held[at]));
                held[at] += 1;
            }
        }
    }
}

#[test]
fn equal_members_with_limits_get_even_shares_by_the_fewest_moves() {
    let seats = Vec::from_iter(seats(11).into_iter().map(|seat| seat.at_most(128)));
    let problem = Problem::new(seats, (0..1_000).map(|at| Some(at % 10)).collect());
    let plan = Sticky::new().plan(&problem);
    assert!(plan.counts(11).iter().all(|count| [90, 91].contains(count)));
    assert_eq!(plan.moves(&problem), 90);
}

#[test]
fn hashes_and_maps_follow_the_name_and_not_its_position() {
    let map = NAMES
        .iter()
        .zip(seats(7))
        .fold(StaticMap::new(), |map, (name, seat)| map.put_name(*name, seat.node()));
    for planner in [&Rendezvous::new() as &dyn Planner, &HashRanges::new(["n0000", "n0001", "n0002"]), &map] {
        let all = planner.plan(&named(&seats(7), &[None; 7]));
        let rest = planner.plan(&Problem::new(seats(7), vec![None; 5]).with_names(&NAMES[2..]).unwrap());
        assert_eq!((rest.owners(), all.unplaced()), (&all.owners()[2..], &[][..]));
    }
}

#[test]
fn a_heavy_name_gets_a_member_to_itself() {
    let loads = Loads::new();
    loads.set_name("b", 6.0).unwrap();
    assert_eq!(ByLoad::new(&loads).plan(&named(&seats(2), &[None; 7])).counts(2), [1, 6]);
}
