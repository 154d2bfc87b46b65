//! Retries a real-time test that timed out in a parallel run: once, alone and with longer timeouts.
//!
//! A busy machine can make any wait expire. Every other failure is final, because a race that gave
//! a lock to two holders would hardly recur. One such failure makes those of its program final too.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;

use crate::command;
use crate::failure::Failure;
use crate::outcome::Outcome;

/// A busy machine cannot explain more failures than this. A stall fails about as many cases as run
/// concurrently.
const TRIED_AGAIN_MAX: usize = 40;

/// The variable that scales the timeouts of the cases, and the factor.
const PATIENCE: (&str, &str) = ("HA_TEST_PATIENCE", "2");

pub(crate) const FINAL: &str = "not every failure is marked as a timeout, so no test is retried";

/// Retries the tests that failed in `first`, with the command that `program` builds. Returns the
/// names of those that passed only on the retry. They may have an intermittent bug.
pub(crate) fn run(
    first: &mut Outcome,
    program: impl Fn() -> Result<Command, Failure>,
) -> Result<Vec<String>, Failure> {
    let Some(failure) = first.failure.take() else { return Ok(Vec::new()) };
    if !first.has_only_timeouts() {
        return Err(Failure::new(format!("{failure}; {FINAL}")));
    }
    if first.failed.len() > TRIED_AGAIN_MAX {
        return Err(failure);
    }
    println!("\ntimed out, and tried once more: {}", first.failed.join(", "));
    for name in &first.failed {
        let mut again = program()?;
        again.args(["--test-threads", "1", "--exact", name]).env(PATIENCE.0, PATIENCE.1);
        let second = Outcome::of(&mut again, |line| println!("{line}"))?;
        if let Some(failure) = second.failure {
            return Err(failure);
        }
        if second.passed != 1 {
            return Err(Failure::new(format!("{name} failed, and did not run at the second try")));
        }
    }
    first.passed += first.failed.len();
    Ok(std::mem::take(&mut first.failed))
}

/// Runs `pytest` with an empty `cache`.
pub(crate) fn first_of_pytest(mut pytest: Command, cache: &Path) -> Result<Outcome, Failure> {
    drop(fs::remove_dir_all(cache));
    let line = command::line(pytest.arg("--continue-on-collection-errors"));
    println!("$ {line}");
    let status = pytest.status().map_err(Failure::because(format!("start `{line}`")))?;
    Ok(Outcome { failure: command::check(&pytest, status).err(), code: status.code(), ..Outcome::default() })
}

/// Like [`run`], for pytest. The plugin `timeouts.py` leaves its marks in `cache`.
pub(crate) fn run_pytest(first: Outcome, mut pytest: Command, cache: &Path) -> Result<Vec<String>, Failure> {
    let Some(failure) = first.failure else { return Ok(Vec::new()) };
    let [failed, marked] =
        ["v/cache/lastfailed", "v/timeouts/marked"].map(|file| -> BTreeMap<String, bool> {
            serde_json::from_slice(&fs::read(cache.join(file)).unwrap_or_default()).unwrap_or_default()
        });
    // pytest maps each failed test to true, and the plugin only those that timed out.
    if first.code != Some(1) || failed.is_empty() || failed != marked {
        return Err(Failure::new(format!("{failure}; {FINAL}")));
    }
    if failed.len() > TRIED_AGAIN_MAX {
        return Err(failure);
    }
    command::run(pytest.args(["-rA", "--last-failed"]))?;
    Ok(failed.into_keys().collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outcome::tests::shell;

    const LATE: &str = "[timeout] no grant";
    const PASSES_WITH_PATIENCE: &str = "[ $HA_TEST_PATIENCE = 2 ] && echo \"test $3 ... ok\"";

    /// A program whose tests `t0`, `t1` and so on fail with these reports.
    fn failing(reports: &[&str]) -> String {
        let results = (0..reports.len()).map(|at| format!("test t{at} ... FAILED\n"));
        let sections = reports.iter().enumerate().map(|(at, report)| format!("---- t{at} ----\n{report}\n"));
        let output: String = results.chain(sections).collect();
        format!("echo '{output}test result: FAILED. 0 passed; {} failed'; exit 101", reports.len())
    }

    fn tried(first: &str, second: &str) -> Result<Vec<String>, Failure> {
        run(&mut Outcome::of(&mut shell(first), |_| ()).unwrap(), || Ok(shell(second)))
    }

    #[test]
    fn a_test_that_passes_alone_and_with_more_time_is_named() {
        assert_eq!(tried(&failing(&[LATE; 2]), PASSES_WITH_PATIENCE).unwrap(), ["t0", "t1"]);
    }

    #[test]
    fn a_test_that_fails_again_or_does_not_run_again_stays_a_failure() {
        assert!(tried(&failing(&[LATE]), &failing(&[LATE])).is_err());
        assert!(tried(&failing(&[LATE]), "true").is_err());
    }

    #[test]
    fn one_failure_without_a_mark_of_its_own_is_final() {
        for report in
            ["two holders", "a log: [timeout] x", "a log:\n[timeout] x", "\n---- t1 ----\n[timeout] x"]
        {
            assert!(tried(&failing(&[LATE, report]), PASSES_WITH_PATIENCE).is_err(), "{report}");
        }
    }

    #[test]
    fn a_crash_and_incomplete_output_are_final() {
        for (whole, broken) in [
            ("exit 101", "kill -9 $$"),
            ("t1 ... FAILED", "t1 ... a line of the test\nFAILED"),
            ("2 failed", "3 failed"),
            ("test result", "no result"),
            ("---- t1 ----", ""),
        ] {
            let first = failing(&[LATE; 2]).replace(whole, broken);
            assert!(tried(&first, PASSES_WITH_PATIENCE).is_err(), "{first}");
        }
    }

    #[test]
    fn too_many_timeouts_are_final() {
        assert!(tried(&failing(&[LATE; TRIED_AGAIN_MAX + 1]), PASSES_WITH_PATIENCE).is_err());
    }
}
