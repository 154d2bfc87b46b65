use std::sync::Arc;
use std::time::Duration;

use libtest_mimic::{Arguments, Conclusion};

use super::{Lacks, Selection, Verdict, judge, trials, trials_without_store};
use crate::case::{Case, Need};
use crate::cases;
use crate::faults::{FaultKind, Faults};
use crate::fixtures::Context;
use crate::harness::{Harness, MemoryHarness, Missing, Store};

/// The in-memory backend without faults, and with a short bound.
#[derive(Debug)]
struct Plain;

#[derive(Debug)]
struct PlainStore(Arc<dyn Store>);

impl Harness for Plain {
    fn name(&self) -> &str {
        "memory without faults"
    }

    fn store(&self) -> Result<Arc<dyn Store>, Missing> {
        Ok(Arc::new(PlainStore(MemoryHarness::new().store()?)))
    }

    fn ttl(&self) -> Duration {
        Duration::from_millis(100)
    }

    fn bound(&self) -> Duration {
        Duration::from_millis(200)
    }
}

impl Store for PlainStore {
    fn connect(&self, node: &ha_core::spi::Name) -> Arc<dyn ha_core::spi::Backend> {
        self.0.connect(node)
    }

    fn faults(&self) -> Option<Arc<dyn Faults>> {
        None
    }
}

/// Runs the trials whose name contains `filter`, without output.
fn run(filter: &str, trials: Vec<libtest_mimic::Trial>) -> Conclusion {
    let mut arguments = Arguments::from_iter(["suite"]);
    arguments.filter = Some(filter.to_owned());
    // Some tests expect failures. Printing those would mislead the reader of the log.
    arguments.logfile = Some("/dev/null".into());
    libtest_mimic::run(&arguments, trials)
}

fn verdict(run: fn(Context) -> crate::case::CaseFuture, needs: &'static [Need]) -> Verdict {
    let case: &'static Case = Box::leak(Box::new(Case::new("test::case", "G1", needs, run)));
    let harness: Arc<dyn Harness> = Arc::new(Plain);
    judge(case, &harness)
}

#[test]
fn a_case_that_panics_fails_with_its_message() {
    let how = verdict(|_| Box::pin(async { panic!("the reason") }), &[]);
    assert!(matches!(&how, Verdict::Failed(how) if how.contains("the reason")), "{how:?}");
}

#[test]
fn a_case_that_waits_for_ever_fails_at_its_bound() {
    let how = verdict(|_| Box::pin(std::future::pending()), &[]);
    assert!(matches!(&how, Verdict::Failed(how) if how.contains("200ms")), "{how:?}");
}

#[test]
fn a_case_whose_needs_are_unmet_is_ignored_with_the_reason() {
    let needs = &[Need::Fault(FaultKind::Forget)];
    let how = verdict(|_| Box::pin(async { panic!("an ignored case must not run") }), needs);
    assert!(matches!(&how, Verdict::Ignored(why) if why.contains("forget commits")), "{how:?}");
}

#[test]
fn a_case_whose_needs_are_unmet_counts_as_ignored() {
    let harness: Arc<dyn Harness> = Arc::new(Plain);
    let conclusion = run("sample::needs_a_rollback", trials(&harness, Selection::All, 2, &Lacks::default()));
    assert_eq!((conclusion.num_ignored, conclusion.num_failed), (1, 0));
}

#[test]
fn a_missing_store_ignores_all_cases_or_fails_them_all() {
    let all = u64::try_from(cases::all().count()).unwrap();
    let conclusion = run("", trials_without_store(Selection::All, "no server", false));
    assert_eq!((conclusion.num_ignored, conclusion.num_failed), (all, 0));
    let conclusion = run("", trials_without_store(Selection::All, "no server", true));
    assert_eq!((conclusion.num_ignored, conclusion.num_failed), (0, all));
}
