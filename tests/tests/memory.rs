//! The suite on the in-memory backend, on virtual time.

use std::process::ExitCode;

use ha_conformance::{MemoryHarness, Suite};

fn main() -> ExitCode {
    Suite::new(MemoryHarness::on_virtual_time()).run()
}
