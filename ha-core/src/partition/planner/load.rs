//! A planner that balances the measured load of partitions, with damping.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use super::Planner;
use super::problem::{NO_MEMBER, Plan, Problem, Seat};
use crate::error::{Error, ErrorKind};
use crate::partition::record::MAX_PARTITIONS;
use crate::sync::lock;

/// The load of each partition. Your code measures and sets it, and the [`ByLoad`] planner reads it.
/// Each load is 1 until you set it.
///
/// Loads stay in this process, and only those of the assignor count. So each member has to set the
/// loads of all partitions.
#[derive(Clone, Debug, Default)]
pub struct Loads(Arc<Mutex<Measured>>);

#[derive(Debug, Default)]
struct Measured {
    by_number: Vec<f64>,
    by_name: BTreeMap<String, f64>,
}

impl Loads {
    /// Gives each partition a load of 1.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Sets the load of a partition. No partition moves before the next plan.
    ///
    /// # Errors
    /// `InvalidInput` unless `load` is positive and finite, and for a partition that no group can
    /// have.
    pub fn set(&self, partition: u32, load: f64) -> Result<(), Error> {
        if partition >= MAX_PARTITIONS {
            return Err(Error::new(ErrorKind::InvalidInput, "set load")
                .on(format_args!("partition {partition}"))
                .because(format_args!("there are at most {MAX_PARTITIONS} partitions, counted from 0")));
        }
        check_load(partition, load)?;
        let loads = &mut lock(&self.0).by_number;
        let at = partition as usize;
        if loads.len() <= at {
            loads.resize(at + 1, 1.0);
        }
        loads[at] = load;
        Ok(())
    }

    /// Like [`set`](Self::set), for a named partition. A load of 1 frees the memory of a name.
    ///
    /// # Errors
    /// `InvalidInput` unless `load` is positive and finite.
    pub fn set_name(&self, name: &str, load: f64) -> Result<(), Error> {
        check_load(name, load)?;
        let loads = &mut lock(&self.0).by_name;
        if load.total_cmp(&1.0).is_eq() {
            loads.remove(name);
        } else {
            loads.insert(name.to_owned(), load);
        }
        Ok(())
    }

    fn snapshot(&self, problem: &Problem) -> Vec<f64> {
        let Measured { by_number, by_name } = &*lock(&self.0);
        let load = |at| problem.name_of(at).map_or_else(|| by_number.get(at), |name| by_name.get(name));
        (0..problem.partitions()).map(|at| load(at).copied().unwrap_or(1.0)).collect()
    }
}

fn check_load(partition: impl std::fmt::Debug, load: f64) -> Result<(), Error> {
    if load.is_finite() && load > 0.0 {
        return Ok(());
    }
    Err(Error::new(ErrorKind::InvalidInput, "set load")
        .on(format_args!("partition {partition:?}"))
        .because(format_args!("{load} is not a valid load; give a positive, finite number")))
}

/// Balances the load of partitions rather than their number.
///
/// Loads change all the time, and a move costs more than a slight imbalance. So a member within 10
/// % of its share loses no partition. A member above that loses at most 80 % of its excess, so that
/// the load does not swing back. A new member can therefore stay idle.
#[derive(Clone, Debug)]
#[must_use = "a planner does nothing until a group uses it"]
pub struct ByLoad {
    loads: Loads,
    band: f64,
    damping: f64,
}

impl ByLoad {
    /// Balances these loads.
    pub fn new(loads: &Loads) -> Self {
        Self { loads: loads.clone(), band: 0.1, damping: 0.8 }
    }

    /// Sets by which fraction a member may exceed its share before it loses partitions. Default:
    /// 0.1.
    ///
    /// # Errors
    /// `InvalidInput` unless `band` is from 0 to 1.
    pub fn band(mut self, band: f64) -> Result<Self, Error> {
        if !(0.0..=1.0).contains(&band) {
            return Err(Error::new(ErrorKind::InvalidInput, "set band")
                .on(band)
                .because("give a number from 0 to 1; 0.1 is 10 %"));
        }
        self.band = band;
        Ok(self)
    }
}

impl Planner for ByLoad {
    fn plan(&self, problem: &Problem) -> Plan {
        let loads = self.loads.snapshot(problem);
        let mut balance = Balance::new(problem, &loads);
        balance.place_unowned();
        balance.relieve(self.band, self.damping);
        Plan { owners: balance.owners, ..Plan::default() }.complete(NO_MEMBER)
    }
}

/// The owners and the load of each seat, while a plan is made.
struct Balance<'a> {
    seats: &'a [Seat],
    loads: &'a [f64],
    /// How many partitions each seat has.
    counts: Vec<usize>,
    weights: Vec<f64>,
    owners: Vec<Option<u32>>,
    held: Vec<f64>,
    /// The seats whose weight is above 0, the emptiest first.
    order: BTreeSet<(Fullness, u32)>,
}

/// A load per weight that can be ordered: never negative, never NaN.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Fullness(u64);

impl<'a> Balance<'a> {
    fn new(problem: &'a Problem, loads: &'a [f64]) -> Self {
        let seats = problem.seats();
        let weights: Vec<f64> = seats.iter().map(|seat| f64::from(seat.weight)).collect();
        let counts = vec![0; seats.len()];
        let held = vec![0.0; seats.len()];
        let owners = vec![None; loads.len()];
        let mut balance = Self { seats, loads, counts, weights, owners, held, order: BTreeSet::new() };
        for (at, owner) in problem.owners().iter().enumerate() {
            if let Some(seat) = owner.filter(|seat| balance.fits(*seat, at)) {
                balance.owners[at] = Some(seat);
                balance.counts[seat as usize] += 1;
                balance.held[seat as usize] += loads[at];
            }
        }
        let seats = 0_u32..u32::try_from(balance.weights.len()).unwrap_or(u32::MAX);
        let with_weight = seats.filter(|seat| balance.weights[*seat as usize] > 0.0);
        balance.order = with_weight.map(|seat| (balance.fullness(seat), seat)).collect();
        balance
    }

    fn fullness(&self, seat: u32) -> Fullness {
        // The bits of non-negative floats sort like their values.
        Fullness((self.held[seat as usize].max(0.0) / self.weights[seat as usize]).to_bits())
    }

    fn fits(&self, seat: u32, partition: usize) -> bool {
        let held = self.counts[seat as usize];
        let seat = &self.seats[seat as usize];
        seat.weight > 0 && seat.has_room(held) && partition.try_into().is_ok_and(|it| seat.knows(it))
    }

    fn emptiest_for(&self, partition: usize) -> Option<u32> {
        self.order.iter().map(|(_, seat)| *seat).find(|seat| self.fits(*seat, partition))
    }

    fn put(&mut self, partition: usize, to: u32) {
        if let Some(from) = self.owners[partition].replace(to) {
            self.counts[from as usize] -= 1;
            self.add(from, -self.loads[partition]);
        }
        self.counts[to as usize] += 1;
        self.add(to, self.loads[partition]);
    }

    fn add(&mut self, seat: u32, load: f64) {
        self.order.remove(&(self.fullness(seat), seat));
        self.held[seat as usize] += load;
        self.order.insert((self.fullness(seat), seat));
    }

    /// Gives each unowned partition to the emptiest seat, the heaviest partition first.
    fn place_unowned(&mut self) {
        let mut unowned: Vec<usize> =
            (0..self.owners.len()).filter(|at| self.owners[*at].is_none()).collect();
        unowned.sort_by_key(|at| Reverse(Fullness(self.loads[*at].to_bits())));
        for at in unowned {
            if let Some(seat) = self.emptiest_for(at) {
                self.put(at, seat);
            }
        }
    }

    /// Moves partitions from the seats above the band to the emptiest seat.
    fn relieve(&mut self, band: f64, damping: f64) {
        let mean = self.held.iter().sum::<f64>() / self.weights.iter().sum::<f64>().max(f64::MIN_POSITIVE);
        let is_over = |seat: usize| self.held[seat] > mean * self.weights[seat] * (1.0 + band);
        let mut budgets: Vec<f64> =
            (0..self.held.len())
                .map(|seat| {
                    if is_over(seat) { damping * (self.held[seat] - mean * self.weights[seat]) } else { 0.0 }
                })
                .collect();
        if budgets.iter().all(|budget| *budget <= 0.0) {
            return;
        }
        let mut heaviest: Vec<usize> = (0..self.owners.len()).collect();
        heaviest.sort_by_key(|at| Reverse(Fullness(self.loads[*at].to_bits())));
        for at in heaviest {
            let Some(from) = self.owners[at] else { continue };
            let load = self.loads[at];
            let Some(to) = self.emptiest_for(at) else { continue };
            let fits = self.held[to as usize] + load <= mean * self.weights[to as usize] * (1.0 + band);
            if load <= budgets[from as usize] && fits {
                budgets[from as usize] -= load;
                self.put(at, to);
            }
        }
    }
}
