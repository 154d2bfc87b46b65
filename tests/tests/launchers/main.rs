//! The launchers of real servers: they start, break and end them as their docs say.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod etcd;
mod redis;
mod zookeeper;

use std::process::ExitCode;

use ha_conformance::servers::{run_trials, trials};

/// A test brings up to six servers.
const THREADS: usize = 6;

fn main() -> ExitCode {
    run_trials(THREADS, trials(&[], &[redis::TESTS, zookeeper::TESTS, etcd::TESTS]))
}
