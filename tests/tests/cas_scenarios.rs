//! The scenarios and planted defects of the compare-and-swap backend, with an adapter in memory.

use std::process::ExitCode;
use std::sync::Arc;

use ha_conformance::cas::{self, MemorySetup};
use ha_conformance::servers::run_trials;

fn main() -> ExitCode {
    run_trials(10, cas::scenarios(&Ok(Arc::new(MemorySetup::default()))))
}
