//! What only real servers can do: refuse, crash, be promoted and be restored. Each test has servers of
//! its own: MariaDB, or MySQL with `HA_TEST_MYSQL=mysql`.
#![expect(clippy::unwrap_used, reason = "a trial fails by panicking")]

mod logins;
mod opening;
mod released;
mod restores;
mod rollbacks;
mod running;
mod setups;
mod site;
mod soak;
mod splitting;
#[path = "../support/mod.rs"]
mod support;
mod waits;

use std::process::ExitCode;

use ha_conformance::servers::{holder, run_trials_always_with, trials};

/// Each test brings up to three servers.
const THREADS: usize = 3;

/// Each sample has these.
const ALWAYS: &[&str] = &["released::what_"];

fn main() -> ExitCode {
    if let Some(ended) = holder::main(|url| site::TESTBED.connect_holder(url)) {
        return ended;
    }
    let mut trials = trials(
        &[],
        &[
            rollbacks::TESTS,
            restores::TESTS,
            waits::TESTS,
            setups::TESTS,
            running::TESTS,
            splitting::TESTS,
            opening::TESTS,
            logins::TESTS,
            released::TESTS,
        ],
    );
    trials.push(soak::trial());
    run_trials_always_with(ALWAYS, THREADS, trials)
}
