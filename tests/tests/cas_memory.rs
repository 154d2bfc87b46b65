//! The suite on the compare-and-swap backend, with an adapter in memory.

use std::process::ExitCode;

use ha_conformance::cas::{self, MemorySetup};

fn main() -> ExitCode {
    cas::run(Ok(MemorySetup::default()))
}
