//! The suite on the in-memory backend.

use std::process::ExitCode;

use ha_conformance::{MemoryHarness, Suite};

fn main() -> ExitCode {
    Suite::new(MemoryHarness::new()).run()
}
