//! The default planner, which keeps shares even and moves as few partitions as it can.
//!
//! It groups the partitions into classes that the same seats may run. For each class it computes a
//! quota per seat. Up to that quota, a seat takes the ownerless partitions for which it stands by,
//! and then keeps its own. The other partitions go to the seats that have room.
//!
//! Members with limits can make each partition a class of its own, so [`matching`] plans for those.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::level::{Share, quotas};
use super::problem::{Plan, Problem, Seat};
use super::{Planner, matching, standby};

/// Gives each member its share, and moves as few partitions as possible.
///
/// # Guarantees
/// * Without requirements, each member gets the whole part of its share by weight, or one more.
///   With equal weights, the numbers differ by at most one.
/// * No plan with that balance moves fewer partitions. A member that joins takes its share, and no
///   other partition moves. The partitions of a member that leaves are spread over the others.
/// * A partition that no member may run is [unplaced](Plan::unplaced). The others are still
///   planned.
/// * If members can run only [some names](Seat::can_run) or have a [limit](Seat::at_most), as many
///   partitions as possible are placed. No single move would then make the shares more even.
#[derive(Clone, Debug, Default)]
#[must_use = "a planner does nothing until a group uses it"]
pub struct Sticky {
    rules: Vec<(Range<u32>, Requirement)>,
    standbys: usize,
}

impl Sticky {
    /// A planner that shares partitions evenly, by the weights of the members.
    pub fn new() -> Self {
        Self::default()
    }

    /// Lets only members that meet `requirement` run these partitions.
    ///
    /// A member has to meet all requirements of a partition. Such partitions are balanced among the
    /// members that may run them, and the remaining partitions fill up the other members. The
    /// planner ignores requirements after the first 64. In a named set only the range `0..u32::MAX`
    /// is useful; members say which names they [can run](crate::group::Profile::can_run).
    pub fn require(mut self, partitions: Range<u32>, requirement: Requirement) -> Self {
        if self.rules.len() < 64 {
            self.rules.push((partitions, requirement));
        }
        self
    }

    /// Names `count` standbys for each partition. A standby is the first to take over, for as many
    /// partitions as its share has. It then hands other partitions on if it has too many, so a
    /// failover can move more than the minimum.
    ///
    /// The owner and the standbys are all in different zones. A member without a zone counts as a
    /// zone of its own.
    pub fn standbys(mut self, count: usize) -> Self {
        self.standbys = count;
        self
    }

    fn may_run(&self, seat: &Seat, partition: u32) -> bool {
        let mut rules = self.rules.iter().filter(|(range, _)| range.contains(&partition));
        seat.knows(partition) && rules.all(|(_, requirement)| requirement.is_met_by(seat))
    }

    /// Places one class after the other, and returns the owners.
    fn fill(&self, problem: &Problem) -> Vec<Option<u32>> {
        let mut filling = Filling::new(problem);
        if self.rules.is_empty()
            && problem.seats().iter().all(|seat| seat.partitions as usize >= problem.partitions())
        {
            let all: Vec<u32> = (0..u32::try_from(problem.partitions()).unwrap_or(u32::MAX)).collect();
            filling.place(&all, &(0..problem.seats().len()).collect::<Vec<_>>());
        } else {
            let classes = self.classes(problem);
            let mut classes: Vec<_> =
                classes.iter().map(|(class, of)| (self.eligible(*class, problem), *class, of)).collect();
            // The class with the fewest seats is placed first.
            classes.sort_by_key(|(seats, class, _)| (seats.len(), Reverse(*class)));
            for (seats, _, partitions) in &classes {
                filling.place(partitions, seats);
            }
        }
        filling.owners
    }

    /// Groups the partitions by the rules that they fall under, and by the seats that know them.
    fn classes(&self, problem: &Problem) -> BTreeMap<Class, Vec<u32>> {
        let counts: BTreeSet<u32> = problem.seats().iter().map(|seat| seat.partitions).collect();
        let mut classes: BTreeMap<Class, Vec<u32>> = BTreeMap::new();
        for partition in 0..u32::try_from(problem.partitions()).unwrap_or(u32::MAX) {
            let under = |(range, _): &(Range<u32>, Requirement)| range.contains(&partition);
            let rules = self.rules.iter().enumerate().filter(|(_, rule)| under(rule));
            let rules = rules.fold(0, |class, (at, _)| class | 1 << at);
            let beyond = counts.range(..=partition).next_back().copied().unwrap_or(0);
            classes.entry(Class { rules, beyond }).or_default().push(partition);
        }
        classes
    }

    /// The seats that may run the partitions of a class.
    fn eligible(&self, class: Class, problem: &Problem) -> Vec<usize> {
        let rules: Vec<_> = (0..self.rules.len()).filter(|at| class.rules & 1 << at != 0).collect();
        let meets = |seat: &Seat| {
            seat.knows(class.beyond) && rules.iter().all(|at| self.rules[*at].1.is_met_by(seat))
        };
        (0..problem.seats().len()).filter(|seat| meets(&problem.seats()[*seat])).collect()
    }
}

/// A condition that a member must meet to run a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Requirement {
    /// The member has this label with this value.
    Label(String, String),
    /// The member has this role.
    Role(String),
    /// The member is in this zone.
    Zone(String),
    /// The member is this node.
    Node(String),
}

impl Requirement {
    /// Requires the label `name` to have `value`.
    #[must_use]
    pub fn label(name: impl Into<String>, value: impl Into<String>) -> Self {
        Self::Label(name.into(), value.into())
    }

    /// Whether `seat` meets the requirement.
    #[must_use]
    pub fn is_met_by(&self, seat: &Seat) -> bool {
        match self {
            Self::Label(name, value) => seat.labels.get(name) == Some(value),
            Self::Role(role) => seat.roles.contains(role),
            Self::Zone(zone) => seat.zone.as_ref() == Some(zone),
            Self::Node(node) => seat.node == *node,
        }
    }
}

/// Partitions that the same seats may run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Class {
    /// A bit for each rule that they fall under.
    rules: u64,
    /// The largest count among the seats that do not know these partitions; 0 if all know them.
    beyond: u32,
}

impl Planner for Sticky {
    fn plan(&self, problem: &Problem) -> Plan {
        let may_run = |seat: &Seat, partition| self.may_run(seat, partition);
        let is_limited = problem.seats().iter().any(|seat| seat.is_limited(problem.partitions()));
        let mut plan =
            Plan::new(if is_limited { matching::owners(problem, &may_run) } else { self.fill(problem) });
        if self.standbys > 0 {
            standby::choose(problem, self.standbys, &may_run, &mut plan);
        }
        plan
    }
}

/// A plan to which one class after the other is added.
struct Filling<'a> {
    problem: &'a Problem,
    owners: Vec<Option<u32>>,
    /// How many partitions each seat has so far.
    held: Vec<usize>,
}

impl<'a> Filling<'a> {
    fn new(problem: &'a Problem) -> Self {
        Self { problem, owners: vec![None; problem.partitions()], held: vec![0; problem.seats().len()] }
    }

    /// Places `partitions` on `seats`.
    fn place(&mut self, partitions: &[u32], seats: &[usize]) {
        let mut present = vec![0; self.held.len()];
        for partition in partitions {
            if let Some(owner) = self.problem.owners()[*partition as usize] {
                present[owner as usize] += 1;
            }
        }
        let heirs = if self.problem.has_waiting_newcomer() {
            Vec::new()
        } else {
            self.heirs(partitions, seats, &mut present)
        };
        let of = self.problem.seats();
        let share = |seat: &usize| Share::new(*seat, &of[*seat], self.held[*seat], present[*seat]);
        let shares: Vec<Share> = seats.iter().filter_map(share).collect();
        let mut room = vec![0; self.held.len()];
        for (share, quota) in shares.iter().zip(quotas(&shares, partitions.len())) {
            room[share.seat] = quota;
        }
        for (partition, heir) in heirs {
            if room[heir as usize] > 0 {
                self.put(partition, heir, &mut room);
            }
        }
        let unowned = self.keep(partitions, &mut room);
        self.fill(&unowned, &mut room);
    }

    /// Pairs each ownerless partition with its emptiest standby, and counts it as `present` there.
    fn heirs(&self, partitions: &[u32], seats: &[usize], present: &mut [usize]) -> Vec<(u32, u32)> {
        let ownerless = partitions.iter().filter(|it| self.problem.owners()[**it as usize].is_none());
        let heir = |partition: &u32| {
            let standbys = self.problem.standbys_of(*partition as usize).iter();
            let eligible = standbys.filter(|seat| seats.binary_search(&(**seat as usize)).is_ok());
            let eligible = eligible.filter(|seat| !self.problem.seats()[**seat as usize].is_away);
            let heir = *eligible.min_by_key(|seat| present[**seat as usize])?;
            present[heir as usize] += 1;
            Some((*partition, heir))
        };
        ownerless.filter_map(heir).collect()
    }

    fn put(&mut self, partition: u32, seat: u32, room: &mut [usize]) {
        room[seat as usize] -= 1;
        self.held[seat as usize] += 1;
        self.owners[partition as usize] = Some(seat);
    }

    /// Leaves each partition with its owner while that has room. Returns the other partitions.
    fn keep(&mut self, partitions: &[u32], room: &mut [usize]) -> Vec<u32> {
        let mut unowned = Vec::new();
        for &partition in partitions {
            match self.problem.owners()[partition as usize] {
                _ if self.owners[partition as usize].is_some() => {}
                Some(owner) if room[owner as usize] > 0 => self.put(partition, owner, room),
                _ => unowned.push(partition),
            }
        }
        unowned
    }

    /// Gives each partition to a standby with room. The rest go to the other seats with room in
    /// turn, so that neighbouring partitions are spread.
    fn fill(&mut self, unowned: &[u32], room: &mut [usize]) {
        let mut rest = Vec::new();
        for &partition in unowned {
            let standbys = self.problem.standbys_of(partition as usize);
            let free = |seat: &&u32| room.get(**seat as usize).is_some_and(|room| *room > 0);
            match standbys.iter().find(free) {
                Some(seat) => self.put(partition, *seat, room),
                None => rest.push(partition),
            }
        }
        let seats = 0_u32..u32::try_from(room.len()).unwrap_or(u32::MAX);
        let mut open: Vec<u32> = seats.filter(|seat| room[*seat as usize] > 0).collect();
        let mut at = 0;
        for partition in rest {
            if open.is_empty() {
                return;
            }
            at %= open.len();
            let seat = open[at];
            self.put(partition, seat, room);
            if room[seat as usize] == 0 {
                open.remove(at);
            } else {
                at += 1;
            }
        }
    }
}
