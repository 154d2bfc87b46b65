//! What only real servers can do: die, freeze, be replaced, forget, and have a wrong clock.
//!
//! Each test has servers of its own. Holders are processes of their own, and their histories go through the checkers of the suite.
#![expect(clippy::unwrap_used, reason = "a trial fails by panicking")]

mod commits;
mod deployments;
mod dropped;
#[path = "../support/gateway.rs"]
mod gateway;
mod mailboxes;
mod refusals;
mod released;
#[path = "../support/servers.rs"]
mod servers;
mod site;
mod tokens;
mod turns;

use std::process::ExitCode;

use ha_conformance::servers::{holder, trial};
use libtest_mimic::{Arguments, Trial};

/// Fewer than a suite has: each test brings up to six servers, and several holders.
const THREADS: usize = 6;

/// What the tests need: the compiler makes clocks of their own for servers.
const PROGRAMS: [&str; 2] = ["redis-server", "cc"];

fn main() -> ExitCode {
    if let Some(ended) = holder::main(servers::connect) {
        return ended;
    }
    let mut arguments = Arguments::from_args();
    arguments.test_threads = Some(arguments.test_threads.map_or(THREADS, |threads| threads.min(THREADS)));
    let tests = [
        turns::TESTS,
        commits::TESTS,
        dropped::TESTS,
        refusals::TESTS,
        tokens::TESTS,
        released::TESTS,
        mailboxes::TESTS,
    ];
    let plain = tests.into_iter().flatten().map(|&(name, test)| trial(name, &PROGRAMS, test));
    let cells = deployments::cells().map(|cell| trial(cell.name(), &PROGRAMS, move || cell.test()));
    let readme = Trial::test("deployments::the_readme_says_what_is_tested", || {
        deployments::the_readme_says_so();
        Ok(())
    });
    libtest_mimic::run(&arguments, cells.chain(plain).chain([readme]).collect()).exit_code()
}
