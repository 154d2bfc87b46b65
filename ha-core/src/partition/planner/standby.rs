//! Chooses the standbys of each partition: the members in other zones that take over first.
//!
//! The standbys of one owner's partitions are spread evenly, so its death adds about the same to
//! each other member. Among equal choices, the member with the fewest standbys wins. A standby is
//! replaced only if that improves one of the two balances, so the plan comes to rest.

use std::collections::{BTreeMap, BTreeSet};

use super::problem::{Plan, Problem, Seat, Unplaced};

/// Whether a seat may run a partition.
pub(super) type MayRun<'a> = &'a dyn Fn(&Seat, u32) -> bool;

/// Names `count` standbys for each partition of `plan`. It begins with the present ones.
pub(super) fn choose(problem: &Problem, count: usize, may_run: MayRun<'_>, plan: &mut Plan) {
    let seats = problem.seats();
    let totals = vec![0; seats.len()];
    let standbys = vec![Vec::new(); plan.owners.len()];
    let mut choice = Choice { seats, zones: zones(seats), may_run, count, totals, standbys };
    let mut owned: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
    for (partition, owner) in (0..).zip(&plan.owners) {
        let Some(owner) = *owner else { continue };
        owned.entry(owner).or_default().push(partition);
        choice.keep(partition, owner, problem.standbys_of(partition as usize));
    }
    let mut is_changed = true;
    while std::mem::take(&mut is_changed) {
        for (owner, partitions) in &owned {
            is_changed |= choice.spread(*owner, partitions);
        }
    }
    plan.standbys = choice.standbys;
    for ((partition, standbys), owner) in (0..).zip(&plan.standbys).zip(&plan.owners) {
        if owner.is_some() && standbys.len() < count {
            plan.unplaced.push(Unplaced { partition, reason: "there are not enough zones for its standbys" });
        }
    }
}

/// A number for the zone of each seat. A seat without a zone has its own.
fn zones(seats: &[Seat]) -> Vec<usize> {
    let mut named = BTreeMap::new();
    let zones = seats.iter().map(Seat::zone_name).enumerate();
    zones.map(|(at, zone)| zone.map_or(at, |zone| *named.entry(zone).or_insert(at))).collect()
}

struct Choice<'a> {
    seats: &'a [Seat],
    zones: Vec<usize>,
    may_run: MayRun<'a>,
    count: usize,
    /// For how many partitions each seat stands by.
    totals: Vec<i32>,
    standbys: Vec<Vec<u32>>,
}

impl Choice<'_> {
    /// Whether `seat` can stand by for any partition of `owner`.
    fn can_back(&self, seat: u32, owner: u32) -> bool {
        self.seats.get(seat as usize).is_some_and(|it| it.weight > 0 && !it.is_away)
            && self.zones[seat as usize] != self.zones[owner as usize]
    }

    /// Whether `seat` can join the standbys that `partition` has.
    fn fits(&self, seat: u32, partition: u32) -> bool {
        let zone = self.zones[seat as usize];
        self.standbys[partition as usize].iter().all(|other| self.zones[*other as usize] != zone)
            && (self.may_run)(&self.seats[seat as usize], partition)
    }

    fn keep(&mut self, partition: u32, owner: u32, present: &[u32]) {
        for &seat in present {
            let has_room = self.standbys[partition as usize].len() < self.count;
            if has_room && self.can_back(seat, owner) && self.fits(seat, partition) {
                self.standbys[partition as usize].push(seat);
                self.totals[seat as usize] += 1;
            }
        }
    }

    /// Completes and improves the standbys of one owner. Returns whether any has changed.
    fn spread(&mut self, owner: u32, partitions: &[u32]) -> bool {
        let mut ranking = self.rank(owner, partitions);
        let mut is_changed = false;
        for &partition in partitions {
            for at in 0..self.count {
                let standbys = &mut self.standbys[partition as usize];
                let old = (at < standbys.len()).then(|| standbys.remove(at));
                old.into_iter().for_each(|seat| ranking.add(seat, -1));
                let best =
                    ranking.order.iter().map(|(_, seat)| *seat).find(|seat| self.fits(*seat, partition));
                // The first of two equal seats wins, so a standby stays unless another is better.
                let Some(new) = old.into_iter().chain(best).min_by_key(|seat| ranking.loads[*seat as usize])
                else {
                    break;
                };
                ranking.add(new, 1);
                self.standbys[partition as usize].insert(at, new);
                is_changed |= old != Some(new);
            }
        }
        self.totals = ranking.loads.iter().map(|load| load.total).collect();
        is_changed
    }

    fn rank(&self, owner: u32, partitions: &[u32]) -> Ranking {
        let mut loads: Vec<Load> = self.totals.iter().map(|&total| Load { of_owner: 0, total }).collect();
        for seat in partitions.iter().flat_map(|partition| &self.standbys[*partition as usize]) {
            loads[*seat as usize].of_owner += 1;
        }
        let order = loads.iter().copied().zip(0..).filter(|(_, seat)| self.can_back(*seat, owner)).collect();
        Ranking { loads, order }
    }
}

/// For how many partitions a seat stands by. The first field decides a comparison.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Load {
    of_owner: i32,
    total: i32,
}

/// The seats that can stand by for one owner, the least loaded first.
struct Ranking {
    loads: Vec<Load>,
    order: BTreeSet<(Load, u32)>,
}

impl Ranking {
    fn add(&mut self, seat: u32, change: i32) {
        let load = &mut self.loads[seat as usize];
        self.order.remove(&(*load, seat));
        *load = Load { of_owner: load.of_owner + change, total: load.total + change };
        self.order.insert((*load, seat));
    }
}
