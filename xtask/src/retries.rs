//! Checks the retries from end to end, with real tests that misbehave in their first run only.
//!
//! Each test would pass a second try. So the one that stalls must pass, and all others must fail.

use std::fs;
use std::path::Path;

use crate::failure::Failure;
use crate::outcome::Outcome;
use crate::stage::Verdict;
use crate::workspace::Workspace;
use crate::{executables, hatk, second_try};

pub(crate) const PROGRAM: &str = "retries";

/// The variable with the file that names the defect. The first run empties the file.
const ONCE: &str = "HA_TEST_ONCE";
const STALL: &str = "stall";
const DEFECTS: [&str; 4] = [STALL, "two holders", "quotation", "thread"];
const CASE: &str = "mutex::locks_of_different_names_are_held_at_once";

pub(crate) fn stage(workspace: &Workspace) -> Result<Verdict, Failure> {
    executables::build(workspace, &[workspace.program(PROGRAM)?, workspace.program("timeouts")?])?;
    let file = workspace.log("retries-defect");
    println!("the tests of this stage fail on purpose");
    for defect in &DEFECTS[..2] {
        check_rust(workspace, &file, (PROGRAM, CASE), defect, "the other node must hold")?;
    }
    for program in [PROGRAM, "timeouts"] {
        for defect in DEFECTS {
            check_rust(workspace, &file, (program, "misbehaves_once"), defect, "two nodes hold the lock")?;
        }
    }
    let environment = hatk::test_environment(workspace)?;
    let cache = hatk::own(workspace, "pytest-retries");
    let pytest = || {
        let mut pytest = hatk::pytest(hatk::python_for_tests(workspace, &environment), &cache);
        pytest.args(["--noconftest", "--tb=line", "tests/programs/once.py"]).env(ONCE, &file);
        pytest
    };
    for defect in DEFECTS.into_iter().chain(["task", "teardown", "loss"]) {
        plant(&file, defect)?;
        let first = second_try::first_of_pytest(pytest(), &cache)?;
        expect(&file, "pytest", defect, &second_try::run_pytest(first, pytest(), &cache))?;
    }
    Ok(Verdict::Passed)
}

fn check_rust(
    workspace: &Workspace,
    file: &Path,
    (program, test): (&str, &str),
    defect: &str,
    violation: &str,
) -> Result<(), Failure> {
    let command = || {
        let mut command = executables::command(workspace, workspace.program(program)?)?;
        command.env(ONCE, file);
        Ok::<_, Failure>(command)
    };
    plant(file, defect)?;
    let mut first = Outcome::of(command()?.args(["--exact", test]), |line| println!("| {line}"))?;
    if defect != STALL && !first.lines.iter().any(|line| line.contains(violation)) {
        return Err(Failure::new(format!("{program} {test} has not reported the defect `{defect}`")));
    }
    expect(file, &format!("{program} {test}"), defect, &second_try::run(&mut first, command))
}

fn plant(file: &Path, defect: &str) -> Result<(), Failure> {
    fs::write(file, defect).map_err(Failure::because(format!("write {}", file.display())))
}

fn expect(
    file: &Path,
    test: &str,
    defect: &str,
    ended: &Result<Vec<String>, Failure>,
) -> Result<(), Failure> {
    let has_run = fs::read(file).is_ok_and(|left| left.is_empty());
    let is_right = match ended {
        Ok(retried) => defect == STALL && retried.len() == 1,
        Err(failure) => defect != STALL && failure.to_string().ends_with(second_try::FINAL),
    };
    if has_run && is_right {
        return Ok(());
    }
    Err(Failure::new(format!("{test} with the defect `{defect}` has ended with {ended:?}")))
}
