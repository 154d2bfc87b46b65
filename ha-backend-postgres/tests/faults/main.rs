//! What only real servers can do: refuse, crash, be promoted and restored, and run the transactions
//! of users. Each test has servers of its own.
#![expect(clippy::unwrap_used, reason = "a trial fails by panicking")]

mod additions;
mod cluster;
mod commits;
mod failover;
#[path = "../support/gateway.rs"]
mod gateway;
mod holders;
mod items;
mod moving;
#[path = "../../examples/once.rs"]
#[expect(dead_code, reason = "its `main` reads the command line")]
mod once;
mod opening;
mod outbox;
mod released;
mod restore;
mod rounds;
#[path = "../support/server.rs"]
mod server;
mod sessions;
mod setups;
mod site;
mod soak;
mod stalls;
mod tls;
mod transactions;
mod upgrade;
mod watches;

use std::process::ExitCode;

use ha_conformance::servers::{holder, run_trials_always_with, trials};

/// Each test brings up to two servers, with a process for each connection.
const THREADS: usize = 4;

/// Every sample opens the dump of each release, and sends its SQL.
const ALWAYS: &[&str] = &["released::what_", "released::each_call_"];

fn main() -> ExitCode {
    if let Some(ended) = holder::main(server::connect) {
        return ended;
    }
    let tests = [
        transactions::TESTS,
        items::TESTS,
        additions::TESTS,
        outbox::TESTS,
        moving::TESTS,
        stalls::TESTS,
        released::TESTS,
        failover::TESTS,
        setups::TESTS,
        rounds::TESTS,
        restore::TESTS,
        sessions::TESTS,
        upgrade::TESTS,
        commits::TESTS,
        holders::TESTS,
        opening::TESTS,
        tls::TESTS,
        watches::TESTS,
    ];
    let mut trials = trials(&[], &tests);
    trials.extend(soak::trials());
    run_trials_always_with(ALWAYS, THREADS, trials)
}
