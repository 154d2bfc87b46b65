//! The suite on the in-memory backend.

use std::process::ExitCode;

use ha_conformance::MemoryHarness;

/// The in-memory backend meets the needs of every case.
const IGNORED: usize = 0;

fn main() -> ExitCode {
    ha_conformance::run(MemoryHarness::new(), IGNORED)
}
