//! What only Redis can do wrong, seen through the contract. Each test has servers of its own.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod access;
mod plain;
mod rotation;
mod server;
mod topology;

use std::process::ExitCode;

use ha_conformance::servers::{run_trials, trials};

/// A test mostly waits for its servers.
const THREADS: usize = 16;

fn main() -> ExitCode {
    let tests = [
        topology::sentinel::TESTS,
        topology::cluster::TESTS,
        topology::lineage::TESTS,
        topology::managed::TESTS,
        topology::one_name::TESTS,
        access::TESTS,
        plain::TESTS,
        rotation::TESTS,
        server::TESTS,
    ];
    run_trials(THREADS, trials(&["redis-server"], &tests))
}
