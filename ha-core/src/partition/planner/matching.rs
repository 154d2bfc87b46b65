//! Plans for members that can run only some partitions, or only so many.
//!
//! Each partition first stays with its owner. The others go to the emptiest seat that can take
//! them. If those are all full, a chain of moves makes room, as in a bipartite matching. Last,
//! partitions move from full seats to empty ones while that makes the shares more even. A plan that
//! is planned again passes all three stages unchanged.

use std::collections::{BTreeMap, BinaryHeap, VecDeque};

use super::problem::{Problem, Seat};
use super::standby::MayRun;

/// Returns the seat of each partition.
pub(super) fn owners(problem: &Problem, may_run: MayRun<'_>) -> Vec<Option<u32>> {
    let seats = problem.seats();
    let mut matching =
        Matching { seats, may_run, held: vec![Vec::new(); seats.len()], is_stuck: vec![false; seats.len()] };
    let mut unowned = Vec::new();
    for (partition, owner) in (0..).zip(problem.owners()) {
        match owner.map(|seat| seat as usize).filter(|seat| matching.fits(*seat, partition)) {
            Some(seat) => matching.held[seat].push(partition),
            None => unowned.push(partition),
        }
    }
    // Partitions with few choices go first.
    unowned.sort_by_cached_key(|partition| matching.able(*partition).count());
    let uses_standbys = !problem.has_waiting_newcomer();
    for partition in unowned {
        matching.place(partition, if uses_standbys { problem.standbys_of(partition as usize) } else { &[] });
    }
    while matching.balance() {}
    let mut owners = vec![None; problem.partitions()];
    for (seat, held) in (0..).zip(&matching.held) {
        held.iter().for_each(|partition| owners[*partition as usize] = Some(seat));
    }
    owners
}

struct Matching<'a> {
    seats: &'a [Seat],
    may_run: MayRun<'a>,
    /// The partitions of each seat. The last ones are the first to move on.
    held: Vec<Vec<u32>>,
    /// No chain of moves from this seat ends at one with room. Further placements cannot change that.
    is_stuck: Vec<bool>,
}

impl Matching<'_> {
    fn can_run(&self, seat: usize, partition: u32) -> bool {
        self.seats[seat].weight > 0 && (self.may_run)(&self.seats[seat], partition)
    }

    fn has_room(&self, seat: usize) -> bool {
        self.seats[seat].has_room(self.held[seat].len())
    }

    fn fits(&self, seat: usize, partition: u32) -> bool {
        self.has_room(seat) && self.can_run(seat, partition)
    }

    /// The seats that could get `partition`, if they had room.
    fn able(&self, partition: u32) -> impl Iterator<Item = usize> {
        (0..self.seats.len()).filter(move |seat| !self.seats[*seat].is_away && self.can_run(*seat, partition))
    }

    /// The partitions per weight of `seat` with `more` of them, in fixed point.
    fn level(&self, seat: usize, more: usize) -> u64 {
        (((self.held[seat].len() + more) as u64) << 40) / u64::from(self.seats[seat].weight.max(1))
    }

    fn emptiest(&self, seats: impl Iterator<Item = usize>) -> Option<usize> {
        seats
            .filter(|seat| self.has_room(*seat))
            .min_by_key(|seat| (self.level(*seat, 1), !self.seats[*seat].is_newcomer))
    }

    fn place(&mut self, partition: u32, standbys: &[u32]) {
        let stands_by = |seat: &usize| standbys.iter().any(|standby| *standby as usize == *seat);
        if let Some(heir) = self.emptiest(self.able(partition).filter(stands_by)) {
            self.held[heir].insert(0, partition);
        } else if let Some(seat) = self.emptiest(self.able(partition)).or_else(|| self.make_room(partition)) {
            self.held[seat].push(partition);
        }
    }

    /// Makes the fewest moves that free a seat for `partition`, and returns that seat.
    fn make_room(&mut self, partition: u32) -> Option<usize> {
        let mut queue: VecDeque<usize> = self.able(partition).filter(|seat| !self.is_stuck[*seat]).collect();
        // For each seat that was reached: which seat would give it which of its partitions.
        let mut givers: BTreeMap<usize, Option<(usize, usize)>> =
            queue.iter().map(|seat| (*seat, None)).collect();
        while let Some(from) = queue.pop_front() {
            for to in 0..self.seats.len() {
                if self.is_stuck[to] || self.seats[to].is_away || givers.contains_key(&to) {
                    continue;
                }
                let Some(at) = self.held[from].iter().rposition(|other| self.can_run(to, *other)) else {
                    continue;
                };
                givers.insert(to, Some((from, at)));
                if self.has_room(to) {
                    return Some(self.shift(to, &givers));
                }
                queue.push_back(to);
            }
        }
        givers.into_keys().for_each(|seat| self.is_stuck[seat] = true);
        None
    }

    /// Makes the moves of the chain that ends at `to`. Returns its first seat.
    fn shift(&mut self, mut to: usize, givers: &BTreeMap<usize, Option<(usize, usize)>>) -> usize {
        while let Some((from, at)) = givers[&to] {
            self.hand_over(from, at, to);
            to = from;
        }
        to
    }

    fn hand_over(&mut self, from: usize, at: usize, to: usize) {
        let partition = self.held[from].remove(at);
        self.held[to].push(partition);
    }

    /// Offers each partition to an emptier seat once, always from the fullest seat. Returns whether
    /// any has moved.
    fn balance(&mut self) -> bool {
        let mut unoffered = Vec::from_iter(self.held.iter().map(Vec::len));
        let mut fullest =
            BinaryHeap::from_iter((0..self.seats.len()).map(|seat| (self.level(seat, 0), seat)));
        let mut has_moved = false;
        while let Some((_, from)) = fullest.pop() {
            let is_emptier =
                |seat: &usize| !self.seats[*seat].is_away && self.level(*seat, 1) < self.level(from, 0);
            let emptier = Vec::from_iter((0..self.seats.len()).filter(is_emptier));
            let taker = |at: usize| {
                self.emptiest(emptier.iter().copied().filter(|to| self.can_run(*to, self.held[from][at])))
            };
            if let Some((at, to)) = (0..unoffered[from]).rev().find_map(|at| Some((at, taker(at)?))) {
                self.hand_over(from, at, to);
                unoffered[from] = at;
                has_moved = true;
                fullest.push((self.level(from, 0), from));
            }
        }
        has_moved
    }
}
