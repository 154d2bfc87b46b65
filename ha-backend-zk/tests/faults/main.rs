//! Faults that need real servers: they die, freeze, or lose each other.
//!
//! Each test has its own ensemble. Holders are separate processes, and the suite's checkers judge
//! their histories.
#![expect(clippy::unwrap_used, reason = "a trial fails by panicking")]

mod batches;
mod broken;
mod commits;
mod cut_off;
mod departed;
mod dropped;
mod limits;
mod links;
mod members;
mod released;
mod removed;
mod restore;
mod rotation;
mod security;
mod setups;
mod site;
#[path = "../support/url.rs"]
mod url;
#[path = "../support/wire.rs"]
mod wire;

use std::process::ExitCode;

use ha_conformance::servers::{Test, holder, run_trials_always_with, trials};

/// Fewer than a suite has: each test brings three servers, and several holders.
const THREADS: usize = 5;

/// Every sample opens the dump of each release.
const ALWAYS: &[&str] = &["released::what_"];

fn main() -> ExitCode {
    if let Some(ended) = holder::main(|url| site::TESTBED.connect_holder(url)) {
        return ended;
    }
    let tests = [
        members::TESTS,
        cut_off::TESTS,
        limits::TESTS,
        links::TESTS,
        batches::TESTS,
        commits::TESTS,
        departed::TESTS,
        dropped::TESTS,
        removed::TESTS,
        restore::TESTS,
        setups::TESTS,
        released::TESTS,
        rotation::TESTS,
        security::TESTS,
        broken::TESTS,
    ];
    run_trials_always_with(ALWAYS, THREADS, trials(&["zookeeper"], &tests))
}
