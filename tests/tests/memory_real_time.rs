//! The suite on the in-memory backend, with the threads and the clock that a service has.
//!
//! On virtual time all nodes of a case share one thread, which hides races between threads.

use std::process::ExitCode;

use ha_conformance::{MemoryHarness, Suite};

fn main() -> ExitCode {
    Suite::new(MemoryHarness::new()).run()
}
