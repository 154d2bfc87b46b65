//! Runs the suite as a test program.
//!
//! [`Suite`] turns the cases into trials of libtest. `selection` chooses the cases, `patience`
//! stretches their times on a slow machine, and `pace` limits how many run at once. `verdict` runs
//! one case on its own thread. `without_takes` lets the cases of work-sets run a second time, with
//! a capability switched off. `lacks` checks what the author has declared about the store.

mod lacks;
mod pace;
mod patience;
mod selection;
mod verdict;
mod without_takes;

use std::process::ExitCode;
use std::sync::Arc;

use libtest_mimic::{Arguments, Completion, Failed, Trial};

use crate::case::{Case, Need};
use crate::cases;
use crate::fixtures::name;
use crate::harness::{Harness, missing_is_a_failure};
use lacks::Lacks;
use pace::Pace;
use patience::patient;
use selection::Selection;
use without_takes::WithoutTakes;

pub use selection::is_short_run;
pub use verdict::{Verdict, judge};

/// The default number of cases at a time. It exceeds the cores, because a case mostly waits.
const THREADS: usize = 8;

/// On a file or a server the ttl is seconds, so a case waits even more.
const THREADS_ON_A_SLOW_STORE: usize = 16;

const RUN_ALONE: [&str; 2] = [
    // Its 110 nodes can keep two cores so busy that the sessions of other cases expire.
    "partitions_in_trouble::more_members_than_fit_into_one_step_are_served",
    // It counts the workers that a quick claim wakes, and on a busy store no claim is quick.
    "work_set_waiting::one_item_leaves_most_of_a_large_fleet_asleep",
];

/// The suite on one backend. Run it from the `main` of a test target with `harness = false`.
///
/// If the harness has no store, all cases show as ignored with the reason. With `HA_TEST_REQUIRE=1`
/// they fail.
#[derive(Debug)]
#[must_use]
pub struct Suite {
    harness: Arc<dyn Harness>,
    lacks: Lacks,
    /// They run before the cases, in every selection.
    first: Vec<Trial>,
}

impl Suite {
    /// The suite for a store that has every capability and fault, and no limit.
    pub fn new(harness: impl Harness) -> Self {
        Self { harness: patient(Arc::new(harness)), lacks: Lacks::default(), first: Vec::new() }
    }

    /// Declares capabilities and faults that the backend or its harness lacks. Calls add up.
    ///
    /// The cases that need them show as ignored. The run fails if anything else is missing, and
    /// names it. A need that a later release introduces does not have to be declared.
    pub fn without(mut self, needs: &[Need]) -> Self {
        self.lacks.needs.extend(needs);
        self
    }

    /// Declares how many bytes a namespace holds. Cases that store more show as ignored, except
    /// that each may use 380,000 bytes.
    pub fn bytes_max(mut self, bytes: usize) -> Self {
        self.lacks.bytes_max = Some(bytes);
        self
    }

    /// Declares how many nodes a namespace serves. Cases with more show as ignored, except that
    /// each may use 50.
    pub fn nodes_max(mut self, nodes: usize) -> Self {
        self.lacks.nodes_max = Some(nodes);
        self
    }

    /// Declares that a commit has to be sent again after any other commit in its namespace.
    #[cfg(all(feature = "servers", not(test)))]
    pub(crate) fn with_racing_commits(mut self) -> Self {
        self.lacks.all_commits_race = true;
        self
    }

    /// Runs all cases.
    #[must_use]
    #[cfg_attr(not(debug_assertions), inline)]
    pub fn run(self) -> ExitCode {
        self.run_selection(Selection::All, THREADS)
    }

    /// Runs one case for each guarantee.
    ///
    /// With `HA_TEST_ALL=1` in the environment it runs all cases. With `HA_TEST_ALL=contract` it
    /// adds only those that test the backend without a recipe, which suits a second setup of the
    /// same store. Without that variable, a filter on the command line chooses among all cases.
    ///
    /// With `HA_TEST_SAMPLE=1/5@TEXT` it runs the cases of `contract` and a fifth of the others. The
    /// text chooses that fifth, so the hash of a commit gives each merge another one.
    #[must_use]
    #[cfg_attr(not(debug_assertions), inline)]
    pub fn run_short(self) -> ExitCode {
        let selection = Selection::requested();
        if selection == Selection::OnePerGuarantee {
            eprintln!("{}: one case for each guarantee; {}=1 runs all", self.harness.name(), selection::ALL);
        }
        self.run_selection(selection, THREADS_ON_A_SLOW_STORE)
    }

    /// Adds trials that run first. They get the harness with its stretched times.
    #[cfg(feature = "servers")]
    pub(crate) fn after(mut self, first: impl FnOnce(&dyn Harness) -> Vec<Trial>) -> Self {
        self.first = first(&*self.harness);
        self
    }

    #[cfg_attr(not(debug_assertions), inline)]
    fn run_selection(self, selection: Selection, threads: usize) -> ExitCode {
        let (mut arguments, mut all) = (Arguments::from_args(), self.first);
        let threads = *arguments.test_threads.get_or_insert(threads);
        all.extend(trials(&self.harness, selection, threads, &self.lacks));
        libtest_mimic::run(&arguments, all).exit_code()
    }
}

// The functions that list cases are inlined, for the reason given at `cases::all`.
#[cfg_attr(not(debug_assertions), inline)]
fn trials(harness: &Arc<dyn Harness>, selection: Selection, threads: usize, lacks: &Lacks) -> Vec<Trial> {
    let store = match harness.store() {
        Ok(store) => store,
        Err(missing) => {
            let reason = format!("no store for {}: {missing}", harness.name());
            return trials_without_store(selection, &reason, missing_is_a_failure());
        }
    };
    let backend = store.connect_straight(&name("judge"));
    let faults = store.faults();
    let exceeded = |case: &Case| lacks.exceeded_limit(case).or_else(|| harness.exceeded_limit(case));
    let unmet =
        |case: &Case| case.unmet(backend.capabilities(), faults.as_deref()).or_else(|| exceeded(case));
    let declared = lacks.trial(backend.capabilities(), faults.as_deref());
    let mut chosen = selection.cases(|case| unmet(case).is_none());
    // Cases in real time and with faults on links wait longest, so they start first.
    chosen.sort_by_key(|case| (case.has_virtual_time(&**harness), !case.has_link_faults()));
    let pace = Pace::of(store, threads);
    let takes = matches!(selection, Selection::All | Selection::Rest) && backend.capabilities().takes;
    let without = trials_without_takes(harness, &pace, |case| takes && exceeded(case).is_none());
    let judged = chosen.into_iter().map(|case| {
        let (harness, pace, reason) = (Arc::clone(harness), Arc::clone(&pace), unmet(case));
        Trial::ignorable_test(case.name, move || match reason {
            Some(reason) => Ok(Completion::ignored_with(reason)),
            None => judge_in_turn(case, &harness, &pace),
        })
    });
    judged.chain([declared]).chain(without).collect()
}

fn judge_in_turn(
    case: &'static Case,
    harness: &Arc<dyn Harness>,
    pace: &Arc<Pace>,
) -> Result<Completion, Failed> {
    let begin = if RUN_ALONE.contains(&case.name) { Pace::begin_alone } else { Pace::begin };
    let _turn = (!harness.has_virtual_time()).then(|| begin(pace));
    match judge(case, harness) {
        Verdict::Passed => Ok(Completion::Completed),
        Verdict::Ignored(reason) => Ok(Completion::ignored_with(reason)),
        Verdict::Failed(how) => {
            let pace = pace.summary().map(|summary| format!("\n{summary}")).unwrap_or_default();
            if how.starts_with(crate::panics::MARK) {
                return Err(format!("{how}\nguarantee {} is not shown to hold{pace}", case.guarantee).into());
            }
            Err(format!("guarantee {} is broken: {how}{pace}", case.guarantee).into())
        }
    }
}

/// Repeats the cases of work-sets without `takes`, if the backend has that capability. This covers
/// the claim protocol that the other stores use.
#[cfg_attr(not(debug_assertions), inline)]
fn trials_without_takes(
    harness: &Arc<dyn Harness>,
    pace: &Arc<Pace>,
    can_run: impl Fn(&Case) -> bool,
) -> Vec<Trial> {
    let without: Arc<dyn Harness> = Arc::new(WithoutTakes(Arc::clone(harness)));
    let of_work_sets = |case: &&Case| case.name.starts_with("work_set") && can_run(case);
    let trial = |case: &'static Case| {
        let (harness, pace) = (Arc::clone(&without), Arc::clone(pace));
        let name = format!("{}_without_takes", case.name);
        Trial::ignorable_test(name, move || judge_in_turn(case, &harness, &pace))
    };
    cases::all().filter(of_work_sets).map(trial).collect()
}

#[cfg_attr(not(debug_assertions), inline)]
fn trials_without_store(selection: Selection, reason: &str, required: bool) -> Vec<Trial> {
    let trial = |case: &Case| {
        let reason = reason.to_owned();
        Trial::ignorable_test(case.name, move || {
            if required { Err(Failed::from(reason)) } else { Ok(Completion::ignored_with(reason)) }
        })
    };
    selection.cases(|_| true).into_iter().map(trial).collect()
}

#[cfg(test)]
mod tests;
