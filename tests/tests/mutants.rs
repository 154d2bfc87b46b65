//! Tests the suite: the named case must fail on each mutant, and pass without the defect.

use std::collections::BTreeSet;
use std::process::ExitCode;
use std::sync::Arc;

use ha_conformance::mutants::{self, Mutant};
use ha_conformance::{Harness, MemoryHarness, Verdict, cases, judge};
use libtest_mimic::{Arguments, Failed, Trial};

fn main() -> ExitCode {
    let mut arguments = Arguments::from_args();
    arguments.test_threads.get_or_insert(8);
    let trials = mutants::all().map(|mutant| Trial::test(mutant.name, move || is_caught(mutant)));
    let names = Trial::test("names_are_sentences_that_occur_once", check_names);
    libtest_mimic::run(&arguments, trials.chain([names]).collect()).exit_code()
}

fn check_names() -> Result<(), Failed> {
    let is_sentence = |name: &str| name.split_once("::").is_some_and(|(_, it)| it.matches('_').count() >= 2);
    if let Some(case) = cases::all().find(|case| !is_sentence(case.name)) {
        return Err(format!("{} is no sentence in a module", case.name).into());
    }
    let mut seen = BTreeSet::new();
    let mut names = cases::all().map(|case| case.name).chain(mutants::all().map(|mutant| mutant.name));
    names.find(|name| !seen.insert(*name)).map_or(Ok(()), |name| Err(format!("{name} occurs twice").into()))
}

fn is_caught(mutant: &'static Mutant) -> Result<(), Failed> {
    let Some(case) = cases::find(mutant.caught_by) else {
        return Err(format!("there is no case {}", mutant.caught_by).into());
    };
    let original: Arc<dyn Harness> = Arc::new(MemoryHarness::on_virtual_time());
    if let Verdict::Failed(how) | Verdict::Ignored(how) = judge(case, &original) {
        return Err(format!("{} does not pass without the defect: {how}", case.name).into());
    }
    let mutated: Arc<dyn Harness> = Arc::new(mutant.of(MemoryHarness::on_virtual_time()));
    match judge(case, &mutated) {
        Verdict::Failed(_) => Ok(()),
        _ => Err(format!("{} passes in spite of the defect", case.name).into()),
    }
}
