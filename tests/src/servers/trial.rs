//! Tests that bring servers of their own, and show as ignored where a server is missing.
//!
//! The standard harness cannot ignore a test at run time: it reports one that returns early as
//! passed. So these tests run in programs with `harness = false`.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::process::ExitCode;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use libtest_mimic::{Arguments, Completion, Failed, Trial};

use super::Program;
use super::launch::watchdog::Watchdog;
use crate::harness::{Missing, missing_is_a_failure};
use crate::panics::Panics;
use crate::sample::Sample;

/// A test that takes longer is stuck. Waiting for it would hold back the results of the other
/// tests.
const OVER_WITHIN: Duration = Duration::from_secs(300);

/// The name of a test, and its body.
pub type Test = (&'static str, fn());

/// Lists functions as [`Test`](crate::servers::Test)s under their own names.
///
/// ```
/// use ha_conformance::servers::{Test, testbed};
///
/// fn two_is_even() {}
/// async fn a_timer_ends() {}
///
/// const PLAIN: &[Test] = ha_conformance::tests!("numbers": two_is_even);
/// const ASYNC: &[Test] = ha_conformance::tests!("time", testbed::run: a_timer_ends);
/// assert_eq!((PLAIN[0].0, ASYNC[0].0), ("numbers::two_is_even", "time::a_timer_ends"));
/// ```
#[macro_export]
macro_rules! tests {
    ($module:literal: $($name:ident),+ $(,)?) => {
        &[$((concat!($module, "::", stringify!($name)), $name)),+]
    };
    ($module:literal, $run:path: $($name:ident),+ $(,)?) => {
        &[$((concat!($module, "::", stringify!($name)), || $run($name()))),+]
    };
}

/// Returns what was found. If it is missing, the [`trial`] ends here and shows as ignored.
///
/// # Panics
/// Outside of a trial, if it is missing.
pub fn need<T>(found: Result<T, Missing>) -> T {
    found.unwrap_or_else(|missing| resume_unwind(Box::new(missing)))
}

/// Creates a test that needs `programs`, and all that it asks for with [`need`].
///
/// If something is missing, the test is ignored with the reason, or fails with `HA_TEST_REQUIRE=1`.
/// It also fails if it runs for more than five minutes.
pub fn trial(
    name: impl Into<String>,
    programs: &'static [&'static str],
    test: impl FnOnce() + Send + 'static,
) -> Trial {
    Trial::ignorable_test(name, move || {
        let with_programs = move || {
            programs.iter().for_each(|program| drop(need(Program::find(program))));
            test();
        };
        complete(missing_is_a_failure(), || {
            // A stuck test never drops its folders. The watchdog must keep them, because they hold
            // the logs of its servers.
            within(OVER_WITHIN, with_programs).inspect_err(|_| Watchdog::get().keep_all())
        })
    })
}

/// The trials of these `tests`, all of which need `programs`.
pub fn trials(programs: &'static [&'static str], tests: &[&[Test]]) -> Vec<Trial> {
    tests.concat().into_iter().map(|(name, test)| trial(name, programs, test)).collect()
}

/// Runs `trials` as the command line says, and at most `threads` at a time.
///
/// With `HA_TEST_SAMPLE=1/5@TEXT` in the environment it runs a fifth of them, which the text
/// chooses.
#[must_use]
pub fn run_trials(threads: usize, trials: Vec<Trial>) -> ExitCode {
    run_trials_always_with(&[], threads, trials)
}

/// Like [`run_trials`], but each sample also has the trials whose names begin with one of `always`.
#[must_use]
pub fn run_trials_always_with(always: &[&str], threads: usize, mut trials: Vec<Trial>) -> ExitCode {
    if let Some(sample) = Sample::requested() {
        keep_share(&mut trials, sample, always);
    }
    let mut arguments = Arguments::from_args();
    arguments.test_threads = Some(arguments.test_threads.map_or(threads, |asked| asked.min(threads)));
    libtest_mimic::run(&arguments, trials).exit_code()
}

fn keep_share(trials: &mut Vec<Trial>, sample: Sample, always: &[&str]) {
    let is_optional = |name: &str| always.iter().all(|start| !name.starts_with(start));
    let optional = trials.iter().map(Trial::name).filter(|name| is_optional(name));
    let share = sample.choose(optional.map(str::to_owned));
    trials.retain(|trial| !is_optional(trial.name()) || share.contains(trial.name()));
}

/// Runs `test`, and distinguishes a missing server from a failure.
fn complete(is_required: bool, test: impl FnOnce() -> Result<(), Failed>) -> Result<Completion, Failed> {
    let panic = match catch_unwind(AssertUnwindSafe(test)) {
        Ok(ended) => return ended.map(|()| Completion::Completed),
        Err(panic) => panic,
    };
    match panic.downcast::<Missing>() {
        Ok(missing) if is_required => Err(Failed::from(missing)),
        Ok(missing) => Ok(Completion::ignored_with(missing)),
        Err(other) => resume_unwind(other),
    }
}

/// Runs `test` on a thread, and abandons the thread after `bound`. The servers of an abandoned test
/// end with the process. The failure of a test that only timed out has the mark.
///
/// # Errors
/// If the test times out. Any other panic is passed on.
pub fn within(bound: Duration, test: impl FnOnce() + Send + 'static) -> Result<(), Failed> {
    let panics = Panics::printed();
    let of_test = panics.clone();
    let (runs, is_over) = mpsc::channel::<()>();
    let running = thread::spawn(move || {
        let _runs = runs;
        of_test.collect_on_this_thread();
        test();
    });
    if is_over.recv_timeout(bound) == Err(RecvTimeoutError::Timeout) {
        return Err(panics.report_stuck(&format!("the test did not end within {bound:?}")).into());
    }
    running
        .join()
        .map_err(|panic| panics.report_timeout(&*panic).unwrap_or_else(|| resume_unwind(panic)).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_that_misses_a_server_is_ignored_with_the_reason_and_never_passes() {
        let test = || within(OVER_WITHIN, || need(Err::<(), _>(Missing::new("no etcd here"))));
        let ignored = complete(false, test);
        assert!(matches!(ignored, Ok(Completion::Ignored { reason: Some(why) }) if why == "no etcd here"));
        assert_eq!(complete(true, test).err().unwrap().message(), Some("no etcd here"));
        assert!(matches!(complete(false, || Ok(())), Ok(Completion::Completed)));
        assert!(catch_unwind(|| complete(false, || panic!("a defect"))).is_err());
    }

    #[test]
    fn a_sample_has_the_named_trials_and_a_share_of_the_others() {
        for run in 0..10 {
            let names = ["released::dump", "quick", "a", "b", "c", "d"];
            let mut trials = Vec::from(names.map(|name| Trial::test(name, || Ok(()))));
            keep_share(&mut trials, format!("1/2@{run}").parse().unwrap(), &["released::", "quick"]);
            let kept = Vec::from_iter(trials.iter().map(Trial::name));
            assert!(matches!(kept[..], ["released::dump", "quick", _, _]), "{kept:?}");
        }
    }

    #[test]
    fn a_test_that_never_ends_fails_and_any_other_ends_as_it_would() {
        let bound = Duration::from_millis(50);
        assert!(within(OVER_WITHIN, || ()).is_ok());
        let panic = catch_unwind(|| within(OVER_WITHIN, || panic!("a reason"))).unwrap_err();
        assert_eq!(panic.downcast_ref(), Some(&"a reason"));
        let endless = within(bound, || {
            loop {
                thread::park();
            }
        });
        assert!(endless.unwrap_err().message().unwrap().ends_with("the test did not end within 50ms"));
    }
}
