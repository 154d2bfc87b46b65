//! A test in real time that fails beside others is tried once more, alone and with more time.
//!
//! A machine that stands still for a second ends sessions of two seconds. A defect shows without
//! that. What no slow machine explains, such as two holders of one lock, is not tried again.

use std::process::Command;

use crate::failure::Failure;
use crate::outcome::Outcome;

/// More failures are no matter of a busy machine. A pause fails about as many cases as run at a
/// time.
const TRIED_AGAIN_MAX: usize = 40;

/// The variable that gives the cases more time, and how many times as much.
const PATIENCE: (&str, &str) = ("HA_TEST_PATIENCE", "2");

/// Tries what failed in `first` again, by the command that `program` makes. Returns the names of
/// the tests that passed only then; they may have a fault that shows rarely.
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
