//! Retries a real-time test that failed in a parallel run: once, alone and with longer timeouts.
//!
//! A machine that stalls for a second can expire two-second sessions. A real defect also shows
//! without a stall. Safety violations, such as two holders of one lock, are never retried.

use std::process::Command;

use crate::failure::Failure;
use crate::outcome::Outcome;

/// A busy machine cannot explain more failures than this. A stall fails about as many cases as run
/// concurrently.
const TRIED_AGAIN_MAX: usize = 40;

/// The variable that scales the timeouts of the cases, and the factor.
const PATIENCE: (&str, &str) = ("HA_TEST_PATIENCE", "2");

/// Retries the tests that failed in `first`, with the command that `program` builds. Returns the
/// names of those that passed only on the retry. They may have an intermittent bug.
pub(crate) fn run(
    first: &mut Outcome,
    program: impl Fn() -> Result<Command, Failure>,
) -> Result<Vec<String>, Failure> {
    let Some(failure) = first.failure.take() else { return Ok(Vec::new()) };
    if first.is_unsafe {
        return Err(Failure::new(format!(
            "{failure}; a test saw what may never happen, so none is tried again"
        )));
    }
    if first.failed.is_empty() || first.failed.len() > TRIED_AGAIN_MAX {
        return Err(failure);
    }
    println!("\nfailed, and tried once more: {}", first.failed.join(", "));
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outcome::tests::shell;

    const FAILS: &str = "echo 'test a ... FAILED'; exit 1";
    const PASSES_WITH_PATIENCE: &str = "[ $HA_TEST_PATIENCE = 2 ] && echo \"test $3 ... ok\"";

    fn tried(first: &str, second: &str) -> Result<Vec<String>, Failure> {
        run(&mut Outcome::of(&mut shell(first), |_| ()).unwrap(), || Ok(shell(second)))
    }

    #[test]
    fn a_test_that_passes_alone_and_with_more_time_is_named() {
        assert_eq!(tried(FAILS, PASSES_WITH_PATIENCE).unwrap(), ["a"]);
    }

    #[test]
    fn a_test_that_fails_again_or_does_not_run_again_stays_a_failure() {
        assert!(tried(FAILS, FAILS).is_err());
        assert!(tried(FAILS, "true").is_err());
    }

    #[test]
    fn two_holders_a_crash_and_many_failures_get_no_second_try() {
        let two_holders = format!("echo 'test panicked: unsafe: L3'; {FAILS}");
        let many = "for n in $(seq 41); do echo \"test t$n ... FAILED\"; done; exit 1";
        for first in [&two_holders, "exit 1", many] {
            assert!(tried(first, PASSES_WITH_PATIENCE).is_err(), "{first}");
        }
    }
}
