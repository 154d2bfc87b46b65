//! What only real servers can do: die, freeze, be replaced, forget, and have a wrong clock.
//!
//! Each test has servers of its own. Holders are processes of their own, and their histories go
//! through the checkers of the suite.
#![expect(clippy::unwrap_used, reason = "a trial fails by panicking")]

mod commits;
mod deployments;
mod dropped;
mod durability;
#[path = "../support/gateway.rs"]
mod gateway;
mod holds;
mod mailboxes;
mod refusals;
mod released;
mod restore;
#[path = "../support/servers.rs"]
mod servers;
mod site;
mod tokens;
mod turns;

use std::process::ExitCode;

use ha_conformance::servers::{holder, run_trials_always_with, trial, trials};
use libtest_mimic::Trial;

/// Fewer than a suite has: each test brings up to six servers, and several holders.
const THREADS: usize = 6;

/// What the tests need: the compiler makes clocks of their own for servers.
const PROGRAMS: [&str; 2] = ["redis-server", "cc"];

const OF_THE_MANUAL: &str = "deployments::the_manual_says_what_is_tested";

/// Every sample opens the dump of each release, and checks the manual.
const ALWAYS: &[&str] = &["released::what_", OF_THE_MANUAL];

fn main() -> ExitCode {
    if let Some(ended) = holder::main(servers::connect) {
        return ended;
    }
    let tests = [
        turns::TESTS,
        commits::TESTS,
        dropped::TESTS,
        refusals::TESTS,
        tokens::TESTS,
        holds::TESTS,
        durability::TESTS,
        restore::TESTS,
        released::TESTS,
        mailboxes::TESTS,
    ];
    let plain = trials(&PROGRAMS, &tests);
    let is_short = ha_conformance::is_short_run();
    if is_short {
        eprintln!("the table of faults for one server and for sentinels; HA_TEST_ALL=1 adds its other rows");
    }
    let cells = deployments::cells().filter(|cell| !is_short || cell.is_of_a_common_setup());
    let cells = cells.map(|cell| trial(cell.name(), &PROGRAMS, move || cell.test()));
    let manual = Trial::test(OF_THE_MANUAL, || {
        deployments::the_manual_says_so();
        Ok(())
    });
    run_trials_always_with(ALWAYS, THREADS, cells.chain(plain).chain([manual]).collect())
}
