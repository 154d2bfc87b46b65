//! Runs many seeds on several threads.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use ha_core::defects::Bug;

use super::counters::{Counter, Counters};
use super::defects::Defect;
use super::grants::ONE_HOLDER;
use super::presets::Subject;
use super::rules::ASSERTIONS_HOLD;
use super::run::{Report, Settings, run};
use crate::fixtures::Stopwatch;

/// In a batch of this many seeds or more, every kind of fault must have happened.
const REPRESENTATIVE: u64 = 1_000;

/// Which seeds to run.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Batch {
    /// The first seed.
    pub from: u64,
    /// The number of seeds.
    pub count: u64,
    /// The real time after which the batch starts no further seed.
    pub limit: Option<Duration>,
    /// The number of threads.
    pub threads: u64,
    /// The workloads to run.
    pub subjects: Vec<Subject>,
}

impl Default for Batch {
    fn default() -> Self {
        Self { from: 0, count: 1_000, limit: None, threads: 2, subjects: Subject::ALL.to_vec() }
    }
}

/// The result of a batch.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Outcome {
    /// How many seeds were run.
    pub seeds: u64,
    /// How long that took, in real time.
    pub took: Duration,
    /// How often each counted event happened.
    pub counters: Counters,
    /// The runs with a violation.
    pub failed: Vec<Report>,
    /// The counted events that should have happened and never did.
    pub missing: Vec<Counter>,
    /// A digest of all runs, independent of the order in which they ended.
    pub digest: u64,
}

impl Outcome {
    fn add(&mut self, report: Report) {
        self.seeds += 1;
        self.counters.merge(&report.counters);
        self.digest = self.digest.wrapping_add(report.trace);
        if !report.violations.is_empty() {
            self.failed.push(report);
        }
    }
}

impl Batch {
    /// Calls `visit` with each seed, on the threads of the batch. A thread stops when `visit`
    /// returns false.
    fn each(&self, visit: impl Fn(u64) -> bool + Sync) {
        let next = AtomicU64::new(0);
        let began = Stopwatch::start();
        let in_time = || self.limit.is_none_or(|limit| began.elapsed() < limit);
        let take = || {
            let at = next.fetch_add(1, Ordering::Relaxed);
            (at < self.count && in_time()).then_some(self.from + at)
        };
        let work = || while take().is_some_and(&visit) {};
        std::thread::scope(|scope| (0..self.threads).for_each(|_| drop(scope.spawn(work))));
    }
}

/// Runs a batch.
#[must_use]
pub fn run_all(batch: &Batch, subject: Subject, settings: Settings) -> Outcome {
    let began = Stopwatch::start();
    let outcome = Mutex::new(Outcome::default());
    batch.each(|seed| {
        let report = run(subject, seed, settings);
        outcome.lock().unwrap_or_else(PoisonError::into_inner).add(report);
        true
    });
    let mut outcome = outcome.into_inner().unwrap_or_else(PoisonError::into_inner);
    outcome.took = began.elapsed();
    outcome.failed.sort_by_key(|report| report.seed);
    if outcome.seeds >= REPRESENTATIVE && settings.condition.is_none() {
        outcome.missing = outcome.counters.missing(subject.preset().counters.concat());
    }
    outcome
}

/// Runs a batch without a planted defect.
#[must_use]
pub fn run_plain(batch: &Batch, subject: Subject) -> Outcome {
    run_all(batch, subject, Settings::default())
}

/// How a defect was caught.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct Catch {
    /// The seed.
    pub seed: u64,
    /// The recipe that ran.
    pub subject: &'static str,
    /// The rules that are broken, each as its id and its name.
    pub invariants: Vec<String>,
}

/// Finds a seed of the batch that catches `defect`: the known seed if that still does, or else the
/// first one.
#[must_use]
pub fn catch(batch: &Batch, defect: Defect) -> Option<Catch> {
    let is_chosen = |(subject, seed): &(Subject, u64)| {
        batch.subjects.contains(subject)
            && (batch.from..batch.from.saturating_add(batch.count)).contains(seed)
    };
    let known = defect.caught_before().filter(is_chosen);
    known.and_then(|(subject, seed)| catch_at(subject, seed, defect)).or_else(|| search(batch, defect))
}

fn catch_at(subject: Subject, seed: u64, defect: Defect) -> Option<Catch> {
    let report = run(subject, seed, Settings { defect: Some(defect), ..Settings::default() });
    let id = |violation: &String| violation.split(':').next().unwrap_or_default().to_owned();
    let invariants: Vec<_> = report.violations.iter().map(id).collect();
    // An assertion must not mask that the history checkers no longer detect a defect.
    let is_for_assertions = defect == Defect::Core(Bug::PendingOutlivesSession);
    let is_caught = invariants.iter().any(|id| (*id == ASSERTIONS_HOLD.to_string()) == is_for_assertions);
    // A seed that also fails without the defect proves nothing.
    let is_caught = is_caught && run(subject, seed, Settings::default()).violations.is_empty();
    is_caught.then(|| Catch { seed, subject: subject.name(), invariants })
}

/// The first seed of the batch that catches `defect`.
fn search(batch: &Batch, defect: Defect) -> Option<Catch> {
    let one_is_chosen = batch.subjects.len() == 1;
    let concerned = |subject: &&Subject| one_is_chosen || defect.concerns(**subject);
    let first: Mutex<Option<Catch>> = Mutex::default();
    batch.each(|seed| {
        let lock = || first.lock().unwrap_or_else(PoisonError::into_inner);
        if lock().as_ref().is_some_and(|first| first.seed < seed) {
            return false;
        }
        let caught =
            batch.subjects.iter().filter(concerned).find_map(|subject| catch_at(*subject, seed, defect));
        let mut first = lock();
        *first = [first.take(), caught].into_iter().flatten().min();
        true
    });
    first.into_inner().unwrap_or_else(PoisonError::into_inner)
}

/// Plants the overlap of each recipe that the first `sample` seeds of `subject` use. Returns those
/// recipes, each with the first seed of the batch in which the judge sees two holders.
#[must_use]
pub fn catch_overlaps(batch: &Batch, subject: Subject, sample: u64) -> Vec<(&'static str, Option<u64>)> {
    let seeds = batch.from..batch.from + batch.count;
    let clean = seeds.clone().take(sample as usize).map(|seed| run(subject, seed, Settings::default()));
    let used = BTreeSet::from_iter(clean.flat_map(|report| report.recipes));
    let is_caught = |seed, defect| {
        let report = run(subject, seed, Settings { defect: Some(defect), ..Settings::default() });
        report.violations.iter().any(|violation| violation.starts_with(&ONE_HOLDER.to_string()))
    };
    let overlaps = Defect::OVERLAPS.into_iter().filter(|(recipe, _)| used.contains(recipe));
    overlaps.map(|(recipe, defect)| (recipe, seeds.clone().find(|seed| is_caught(*seed, defect)))).collect()
}
