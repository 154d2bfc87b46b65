//! Measures how many seeds the simulator runs in a minute on two cores, with all checkers.

use std::process::ExitCode;

use ha_conformance::sim::Subject;
use ha_conformance::sim::batch::{self, Batch};

const SEEDS: u64 = 4_000;

pub(super) fn run() -> ExitCode {
    for subject in Subject::ALL {
        let mut batch = Batch::default();
        // No test runs these seeds, so nothing is tuned to them.
        (batch.from, batch.count, batch.threads) = (7_000_000, SEEDS, 2);
        let outcome = batch::run_plain(&batch, *subject);
        let per_minute = outcome.seeds as f64 * 60.0 / outcome.took.as_secs_f64();
        let name = subject.name();
        if *subject == Subject::Mutex {
            println!("figure simulation/{name} {per_minute:.0} seeds/min target >= 10000");
        } else {
            println!("{name}: {per_minute:.0} seeds a minute");
        }
        assert!(outcome.failed.is_empty(), "{}", outcome.failed[0]);
    }
    ExitCode::SUCCESS
}
