//! Tests that the launchers start, break and stop real servers as their docs promise.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod etcd;
mod redis;
mod zookeeper;

use std::process::ExitCode;

use ha_conformance::servers::{run_trials, trials};

/// The number of tests at a time. Each starts up to six servers.
const THREADS: usize = 6;

fn main() -> ExitCode {
    run_trials(THREADS, trials(&[], &[redis::TESTS, zookeeper::TESTS, etcd::TESTS]))
}
