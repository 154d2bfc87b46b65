//! Tests how the suite treats what a store lacks. The program starts itself as each test target.
#![expect(clippy::unwrap_used, reason = "a trial fails by panicking")]

use std::process::{Command, ExitCode};
use std::sync::Arc;
use std::time::Duration;

use ha_conformance::{Faults, Harness, MemoryHarness, Missing, Need, Store, Suite, wrap};
use ha_core::memory::MemoryBackend;
use ha_core::spi::{Backend, Name};
use libtest_mimic::{Arguments, Trial};

const TARGET: &str = "HA_TEST_TARGET";
const PASSES: &str = "ok. 1 passed";
const IS_IGNORED: &str = "ok. 0 passed; 0 failed; 1 ignored";

struct Target {
    name: &'static str,
    main: fn() -> ExitCode,
    filter: &'static str,
    prints: &'static [&'static str],
}

const TARGETS: &[Target] = &[
    Target {
        name: "a_complete_declaration_passes",
        main: || Suite::new(Plain::new()).without(Need::FAULTS).without(&[Need::Clock]).run(),
        filter: "suite::",
        prints: &[PASSES],
    },
    Target {
        name: "an_undeclared_capability_fails_by_name",
        main: || Suite::new(Plain::new()).without(Need::FAULTS).run_short(),
        filter: "suite::",
        prints: &["1 failed", "Clock: the backend has no clock"],
    },
    Target {
        name: "an_undeclared_fault_fails_by_name",
        main: || Suite::new(Plain::new()).without(&[Need::Clock]).run(),
        filter: "suite::",
        prints: &["1 failed", "Fault(Cut): "],
    },
    Target {
        name: "a_gained_capability_is_no_failure",
        main: || Suite::new(MemoryHarness::new()).without(&[Need::Clock]).run(),
        filter: "suite::",
        prints: &[PASSES, "the store has `Clock`"],
    },
    Target {
        name: "a_case_beyond_the_declared_bytes_is_ignored",
        main: || Suite::new(MemoryHarness::new()).bytes_max(500_000).run(),
        filter: "the_most_items_fit_and_more_are_refused",
        prints: &[IS_IGNORED, "500000 bytes"],
    },
    Target {
        name: "a_case_beyond_the_declared_nodes_is_ignored",
        main: || Suite::new(MemoryHarness::new()).nodes_max(50).run(),
        filter: "more_members_than_fit_into_one_step",
        prints: &[IS_IGNORED, "50 nodes"],
    },
];

fn main() -> ExitCode {
    if let Ok(name) = std::env::var(TARGET) {
        return (TARGETS.iter().find(|target| target.name == name).unwrap().main)();
    }
    let trial = |target: &'static Target| {
        Trial::test(target.name, move || {
            let mut command = Command::new(std::env::current_exe()?);
            let output = command.env(TARGET, target.name).args([target.filter, "--color=never"]).output()?;
            let output = String::from_utf8([output.stdout, output.stderr].concat())?;
            assert!(target.prints.iter().all(|words| output.contains(words)), "{output:?}");
            Ok(())
        })
    };
    libtest_mimic::run(&Arguments::from_args(), TARGETS.iter().map(trial).collect()).exit_code()
}

/// The in-memory backend without a clock, and without faults.
#[derive(Clone, Debug)]
struct Plain(Arc<dyn Backend>);

impl Plain {
    fn new() -> Self {
        Self(wrap::with_capabilities(Arc::new(MemoryBackend::new()), |able| able.has_clock = false))
    }
}

impl Harness for Plain {
    fn name(&self) -> &str {
        "plain"
    }

    fn store(&self) -> Result<Arc<dyn Store>, Missing> {
        Ok(Arc::new(self.clone()))
    }

    fn ttl(&self) -> Duration {
        Duration::from_secs(1)
    }
}

impl Store for Plain {
    fn connect(&self, _: &Name) -> Arc<dyn Backend> {
        Arc::clone(&self.0)
    }

    fn faults(&self) -> Option<Arc<dyn Faults>> {
        None
    }
}
