//! The input and the output of a planner.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use crate::error::{Error, ErrorKind};
use crate::group::MemberRecord;
use crate::names::Name;
use crate::partition::health::Fitness;

/// A member that can run partitions, as a planner sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Seat {
    pub(super) node: String,
    pub(super) weight: u32,
    pub(super) zone: Option<String>,
    pub(super) roles: BTreeSet<String>,
    pub(super) labels: BTreeMap<String, String>,
    pub(super) partitions: u32,
    /// Its node is expected back from a restart.
    pub(super) is_away: bool,
    /// It takes only partitions without an owner.
    pub(super) is_newcomer: bool,
    can_run: Option<BTreeSet<String>>,
    /// The positions of those names in the problem: ascending ranges that do not overlap.
    known: Option<Vec<Range<usize>>>,
    at_most: Option<u32>,
    pub(super) fitness: Fitness,
    /// The partition that it should get for a trial.
    pub(super) probe: Option<u32>,
    /// The partitions that it should get only if no other member can, in ascending order.
    pub(super) avoids: Vec<u32>,
    /// Whether it counts as unable to run those.
    pub(super) refuses_avoided: bool,
    /// The partitions that it has given up for no fault of its own.
    pub(super) takes_back: BTreeSet<u32>,
}

impl Seat {
    /// The seat of `member`.
    pub(crate) fn of(member: &MemberRecord) -> Self {
        let mut seat = Self::new(member.node.as_str()).weight(member.weight);
        seat.can_run = member.can_run.clone();
        seat.at_most = member.at_most;
        if let Some(zone) = &member.zone {
            seat = seat.zone(zone.as_str());
        }
        seat = member.roles.iter().fold(seat, |seat, role| seat.role(role.as_str()));
        member.labels.iter().fold(seat, |seat, (name, value)| seat.label(name.as_str(), value.as_str()))
    }

    /// A seat for `node` with weight 1, and without a zone, roles or labels.
    pub fn new(node: impl Into<String>) -> Self {
        Self {
            node: node.into(),
            weight: 1,
            zone: None,
            roles: BTreeSet::new(),
            labels: BTreeMap::new(),
            partitions: u32::MAX,
            is_away: false,
            is_newcomer: false,
            can_run: None,
            known: None,
            at_most: None,
            fitness: Fitness::Fit,
            probe: None,
            avoids: Vec::new(),
            refuses_avoided: false,
            takes_back: BTreeSet::new(),
        }
    }

    /// Marks the seat of a node that is expected back. It only keeps the partitions that it has.
    pub(crate) fn away(self) -> Self {
        Self { is_away: true, ..self }
    }

    pub(crate) fn newcomer(self, is_newcomer: bool) -> Self {
        Self { is_newcomer, ..self }
    }

    pub(crate) fn fitness(self, fitness: Fitness, probe: u32) -> Self {
        Self { fitness, probe: (fitness == Fitness::OnTrial).then_some(probe), ..self }
    }

    pub(crate) fn avoiding(mut self, partitions: &[u32]) -> Self {
        self.avoids.extend(partitions);
        self.avoids.sort_unstable();
        self
    }

    pub(crate) fn taking_back(self, takes_back: BTreeSet<u32>) -> Self {
        Self { takes_back, ..self }
    }

    /// Lowers its limit by so many `partitions`.
    pub(crate) fn occupied_by(self, partitions: usize) -> Self {
        let partitions = u32::try_from(partitions).unwrap_or(u32::MAX);
        Self { at_most: self.at_most.map(|most| most.saturating_sub(partitions)), ..self }
    }

    /// Sets the size of its share, relative to the other seats. With 0 it gets no partition, and
    /// those that it has move. A weight is a whole number, so it cannot be negative, infinite or
    /// NaN.
    pub fn weight(mut self, weight: u32) -> Self {
        self.weight = weight;
        self
    }

    /// Sets its zone. The members of one zone may fail together.
    pub fn zone(mut self, zone: impl Into<String>) -> Self {
        self.zone = Some(zone.into());
        self
    }

    /// Adds a role.
    pub fn role(mut self, role: impl Into<String>) -> Self {
        self.roles.insert(role.into());
        self
    }

    /// Adds a label.
    pub fn label(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.labels.insert(name.into(), value.into());
        self
    }

    /// Sets the count of its member: how many partitions that can run. Default: all.
    #[must_use]
    pub fn partitions(mut self, count: u32) -> Self {
        self.partitions = count;
        self
    }

    /// Sets the names that its member [can run](crate::group::Profile::can_run). Default: all.
    #[must_use]
    pub fn can_run(mut self, names: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.can_run = Some(names.into_iter().map(Into::into).collect());
        self
    }

    /// Sets how many partitions its member runs at most. Default: no limit.
    #[must_use]
    pub fn at_most(mut self, partitions: u32) -> Self {
        self.at_most = Some(partitions);
        self
    }

    /// Whether its member can run `partition`. Members differ in this while the count changes, and
    /// if they can run only some names.
    #[must_use]
    pub fn knows(&self, partition: u32) -> bool {
        let at = partition as usize;
        let has = |ranges: &Vec<Range<usize>>| {
            ranges.get(ranges.partition_point(|range| range.end <= at)).is_some_and(|range| range.start <= at)
        };
        let is_refused = self.refuses_avoided && self.avoids.binary_search(&partition).is_ok();
        partition < self.partitions && self.known.as_ref().is_none_or(has) && !is_refused
    }

    /// Whether its member may get another partition if it already has `held`.
    #[must_use]
    pub fn has_room(&self, held: usize) -> bool {
        self.at_most.is_none_or(|most| held < most as usize)
    }

    /// Whether its member cannot run all of this many partitions, apart from its count.
    pub(super) fn is_limited(&self, partitions: usize) -> bool {
        self.known.is_some() || self.refuses_avoided || !self.has_room(partitions.saturating_sub(1))
    }

    /// Replaces the numbers of partitions by their positions in `names`.
    fn renumber(&mut self, names: &[(Name, u32)]) {
        if self.avoids.is_empty() && self.probe.is_none() && self.takes_back.is_empty() {
            return;
        }
        let positions = || (0..).zip(names).map(|(at, (_, number))| (at, *number));
        self.probe = positions().find(|(_, number)| Some(*number) == self.probe).map(|(at, _)| at);
        let avoided = positions().filter(|(_, number)| self.avoids.binary_search(number).is_ok());
        self.avoids = avoided.map(|(at, _)| at).collect();
        let taken = positions().filter(|(_, number)| self.takes_back.contains(number));
        self.takes_back = taken.map(|(at, _)| at).collect();
    }

    /// Finds the names that it can run in `names`. Those are sorted, so a prefix is one range.
    fn look_up(&mut self, names: &[Name]) {
        let Some(patterns) = &self.can_run else { return };
        let range = |pattern: &String| {
            let prefix = pattern.strip_suffix('*');
            let start = names.partition_point(|name| name.as_str() < prefix.unwrap_or(pattern));
            let matches =
                |name: &Name| prefix.map_or(name.as_str() == pattern, |it| name.as_str().starts_with(it));
            start..start + names[start..].partition_point(matches)
        };
        let mut ranges = Vec::from_iter(patterns.iter().map(range));
        // Two ranges are apart, or one contains the other.
        ranges.sort_by_key(|range| (range.start, usize::MAX - range.end));
        ranges.dedup_by(|next, outer| next.end <= outer.end);
        self.known = Some(ranges);
    }

    pub(crate) fn count(&self) -> u32 {
        self.partitions
    }

    /// The name of the node.
    #[must_use]
    pub fn node(&self) -> &str {
        &self.node
    }

    /// The zone, if it has one.
    #[must_use]
    pub fn zone_name(&self) -> Option<&str> {
        self.zone.as_deref()
    }
}

/// The input of a planner: the members that can run partitions, and the present owners.
///
/// In a named set, the partitions of a problem are positions in the sorted list of names. They
/// shift when the list changes, so identify a partition by [`name_of`](Self::name_of).
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use = "a problem does nothing until a planner is asked"]
pub struct Problem {
    pub(super) seats: Vec<Seat>,
    pub(super) owners: Vec<Option<u32>>,
    standbys: Vec<Vec<u32>>,
    /// It is empty in a numbered set.
    names: Arc<[Name]>,
    /// Whether a partition may leave its owner for the sake of balance.
    pub(super) allows_moves: bool,
}

impl Problem {
    /// Makes a problem from `seats`, ordered by node, and the seat that owns each partition now. An
    /// owner that is not among the seats counts as none.
    pub fn new(seats: Vec<Seat>, mut owners: Vec<Option<u32>>) -> Self {
        let known = seats.len();
        owners.iter_mut().for_each(|owner| *owner = owner.filter(|seat| (*seat as usize) < known));
        Self { seats, owners, standbys: Vec::new(), names: Arc::default(), allows_moves: true }
    }

    /// Gives the partitions these names.
    ///
    /// # Errors
    /// `InvalidInput` unless there is one valid name for each partition, in ascending order.
    pub fn with_names(self, names: impl IntoIterator<Item = impl AsRef<str>>) -> Result<Self, Error> {
        let parsed = names.into_iter().zip(0..).map(|(name, at)| Ok((Name::parse(name.as_ref())?, at)));
        let names = parsed.collect::<Result<Vec<_>, Error>>()?;
        if names.len() != self.partitions() || !names.is_sorted_by(|one, next| one.0 < next.0) {
            return Err(Error::new(ErrorKind::InvalidInput, "name the partitions of a problem")
                .because("give one name for each partition, in ascending order"));
        }
        Ok(self.of_names(&names))
    }

    /// The problem of these sorted names, each of which is the partition with its number in this one.
    pub(crate) fn of_names(mut self, names: &[(Name, u32)]) -> Self {
        let numbers = || names.iter().map(|(_, number)| *number as usize);
        self.owners = numbers().map(|number| self.owners.get(number).copied().flatten()).collect();
        self.standbys = numbers().map(|number| self.standbys_of(number).to_vec()).collect();
        self.names = names.iter().map(|(name, _)| name.clone()).collect();
        for seat in &mut self.seats {
            seat.look_up(&self.names);
            seat.renumber(names);
        }
        self
    }

    pub(crate) fn without_moves(self) -> Self {
        Self { allows_moves: false, ..self }
    }

    pub(crate) fn shared_names(&self) -> Arc<[Name]> {
        Arc::clone(&self.names)
    }

    /// The name of `partition`; `None` in a numbered set.
    #[must_use]
    pub fn name_of(&self, partition: usize) -> Option<&str> {
        self.names.get(partition).map(Name::as_str)
    }

    /// Whether a newcomer has less than the average. It then goes before the standbys, because a
    /// roll-out is about to replace those.
    pub(super) fn has_waiting_newcomer(&self) -> bool {
        let mut held = vec![0; self.seats.len()];
        self.owners.iter().flatten().for_each(|owner| held[*owner as usize] += 1);
        let average = (self.partitions() / self.seats.len().max(1)).max(1);
        self.seats.iter().zip(held).any(|(seat, held)| seat.is_newcomer && held < average)
    }

    /// The same problem with only the seats in `some`, which is in ascending order.
    pub(super) fn among(&self, some: &[u32]) -> Self {
        let seats = some.iter().map(|seat| self.seats[*seat as usize].clone()).collect();
        let renumber = |seat: &u32| u32::try_from(some.binary_search(seat).ok()?).ok();
        let standbys = self.standbys.iter().map(|seats| seats.iter().filter_map(renumber).collect());
        let owners = self.owners.iter().map(|owner| renumber(owner.as_ref()?)).collect();
        Self { seats, owners, standbys: standbys.collect(), names: self.shared_names(), ..*self }
    }

    /// Sets the present standbys of each partition, in the order in which they take over.
    pub fn with_standbys(mut self, standbys: Vec<Vec<u32>>) -> Self {
        self.standbys = standbys;
        self
    }

    /// The seats, in the order of their nodes.
    #[must_use]
    pub fn seats(&self) -> &[Seat] {
        &self.seats
    }

    /// How many partitions there are.
    #[must_use]
    pub fn partitions(&self) -> usize {
        self.owners.len()
    }

    /// For each partition, the seat of its present owner.
    #[must_use]
    pub fn owners(&self) -> &[Option<u32>] {
        &self.owners
    }

    /// The present standbys of a partition.
    #[must_use]
    pub fn standbys_of(&self, partition: usize) -> &[u32] {
        self.standbys.get(partition).map_or(&[], Vec::as_slice)
    }
}

/// A partition that a plan leaves without an owner, or without a standby, and why.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Unplaced {
    /// The partition.
    pub partition: u32,
    /// The reason, in words for an operator.
    pub reason: &'static str,
}

/// The output of a planner: the seat that should own each partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[must_use = "a plan does nothing until it is carried out"]
pub struct Plan {
    pub(crate) owners: Vec<Option<u32>>,
    pub(crate) standbys: Vec<Vec<u32>>,
    pub(crate) unplaced: Vec<Unplaced>,
}

/// The reason for an unplaced partition if the planner gives none.
pub(super) const NO_MEMBER: &str = "no available member may run it";

impl Plan {
    /// A plan with this seat, or none, for each partition. It reports partitions without a seat as
    /// unplaced.
    pub fn new(owners: Vec<Option<u32>>) -> Self {
        Self { owners, ..Self::default() }.complete(NO_MEMBER)
    }

    /// Reports each partition without an owner as unplaced, unless it is already reported.
    pub(super) fn complete(mut self, reason: &'static str) -> Self {
        let reported: BTreeSet<u32> = self.unplaced.iter().map(|unplaced| unplaced.partition).collect();
        let lacking = (0_u32..).zip(&self.owners).filter(|(_, owner)| owner.is_none());
        let lacking = lacking.filter(|(partition, _)| !reported.contains(partition));
        self.unplaced.extend(lacking.map(|(partition, _)| Unplaced { partition, reason }));
        self
    }

    /// Fits the plan to these numbers of partitions and seats, because a custom planner may be
    /// wrong.
    pub(crate) fn checked(mut self, partitions: usize, seats: usize) -> Self {
        let known = |seat: &u32| (*seat as usize) < seats;
        self.owners.resize(partitions, None);
        self.owners.iter_mut().for_each(|owner| *owner = owner.filter(known));
        self.standbys.truncate(partitions);
        self.standbys.iter_mut().for_each(|standbys| standbys.retain(known));
        self.complete("the planner gave it to no existing member")
    }

    /// Moves each partition from its position to its number, which is below `count`.
    pub(crate) fn spread(mut self, numbers: impl Iterator<Item = u32>, count: u32) -> Self {
        let mut owners = vec![None; count as usize];
        let mut standbys = vec![Vec::new(); count as usize];
        for (at, number) in numbers.enumerate() {
            owners[number as usize] = self.owners[at];
            standbys[number as usize] = self.standbys.get_mut(at).map(std::mem::take).unwrap_or_default();
        }
        Self { owners, standbys, ..self }
    }

    /// For each partition, its seat.
    #[must_use]
    pub fn owners(&self) -> &[Option<u32>] {
        &self.owners
    }

    /// The standbys of a partition, in the order in which they take over.
    #[must_use]
    pub fn standbys_of(&self, partition: usize) -> &[u32] {
        self.standbys.get(partition).map_or(&[], Vec::as_slice)
    }

    /// The partitions that lack an owner or a standby, each with the reason.
    #[must_use]
    pub fn unplaced(&self) -> &[Unplaced] {
        &self.unplaced
    }

    /// How many partitions each seat has, in a problem with this number of `seats`.
    #[must_use]
    pub fn counts(&self, seats: usize) -> Vec<u32> {
        let mut counts = vec![0; seats];
        for owner in self.owners.iter().flatten() {
            counts[*owner as usize] += 1;
        }
        counts
    }

    /// How many partitions that had an owner get another one.
    #[must_use]
    pub fn moves(&self, problem: &Problem) -> usize {
        let pairs = problem.owners.iter().zip(&self.owners);
        pairs.filter(|(before, after)| before.is_some() && before != after).count()
    }
}
