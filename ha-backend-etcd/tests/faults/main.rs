//! What only real servers can do: die, freeze, forget, and everything that can happen on the way to
//! three of them.
//!
//! Each test has a cluster of its own. Holders are processes of their own, and their histories go
//! through the checkers of the suite.
#![expect(clippy::unwrap_used, reason = "a trial fails by panicking")]

#[path = "../support/bare.rs"]
mod bare;
mod batches;
mod broken;
mod compaction;
mod dropped;
mod ended;
mod endpoints;
mod hosts;
mod late;
mod leftovers;
mod manual;
mod members;
mod newer;
mod opening;
mod operator;
mod proxies;
mod released;
mod renewals;
mod restore;
mod revoked;
mod rotation;
mod security;
mod site;
mod space;
mod transports;
#[path = "../support/url.rs"]
mod url;
mod watches;
#[path = "../support/wire.rs"]
mod wire;

use std::process::ExitCode;

use ha_conformance::servers::{Test, holder, run_trials_always_with, trials};

/// Fewer than a suite has: each test brings three servers, and several holders.
const THREADS: usize = 4;

/// Every sample opens the dump of each release.
const ALWAYS: &[&str] = &["released::what_"];

fn main() -> ExitCode {
    if let Some(ended) = holder::main(|url| site::TESTBED.connect_holder(url)) {
        return ended;
    }
    let tests = [
        manual::TESTS,
        members::TESTS,
        opening::TESTS,
        endpoints::TESTS,
        hosts::TESTS,
        proxies::TESTS,
        renewals::TESTS,
        late::TESTS,
        batches::TESTS,
        compaction::TESTS,
        dropped::TESTS,
        ended::TESTS,
        rotation::TESTS,
        security::TESTS,
        space::TESTS,
        transports::TESTS,
        watches::TESTS,
        restore::TESTS,
        released::TESTS,
        broken::TESTS,
    ];
    let mut chosen = trials(&["etcd"], &tests);
    for trial in trials(&["etcd"], &[revoked::TESTS]) {
        let is_newest = std::env::var_os("HA_TEST_SERVERS").is_some_and(|servers| servers == "newest");
        let why = "the newest etcd revokes no renewed lease, so its sessions have no witness";
        chosen.push(if is_newest { trial.with_ignored_flag(true).with_kind(why) } else { trial });
    }
    if ha_conformance::is_short_run() {
        eprintln!("the faults on one release of etcd; HA_TEST_ALL=1 adds those on etcd 3.5");
    } else {
        chosen.extend(trials(&["etcd-3.5"], &[newer::TESTS]));
    }
    let code = run_trials_always_with(ALWAYS, THREADS, chosen);
    if code == ExitCode::SUCCESS && !leftovers::are_none() { ExitCode::FAILURE } else { code }
}
