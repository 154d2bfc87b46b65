//! Faults of processes and files. Processes die anywhere, are stopped, or leave children behind.
//! Files fill up, go back, vanish, or belong to another user.
//!
//! Holders are processes of their own, and their histories go through the checkers of the suite.
#![expect(clippy::unwrap_used, reason = "a trial fails by panicking")]
#![expect(clippy::print_stdout, reason = "what a visitor says is read by the test that sent it")]

mod bells;
mod containers;
mod cut;
mod disk;
mod files;
mod forks;
mod gates;
mod helpers;
mod moved;
mod power;
mod processes;
mod released;
mod restore;
mod site;
mod soak;
mod start;
mod stopped;
mod users;

use std::process::ExitCode;
use std::sync::{PoisonError, RwLock};
use std::time::Duration;

use ha_conformance::servers::{Test, holder, run_trials_always_with, run_within};
use libtest_mimic::Trial;

/// Each test has several processes.
const THREADS: usize = 4;

/// Tests with very many processes, which leave no time to the sessions of any other.
const CROWDED: [&str; 2] = [
    "processes::two_hundred_processes_open_a_file_at_once",
    "processes::two_hundred_processes_that_want_one_lock_get_it_one_after_the_other",
];
/// Those tests hold it to write, and all others to read.
static MACHINE: RwLock<()> = RwLock::new(());

/// Runs a test, those of [`CROWDED`] by themselves.
fn run(name: &str, test: fn()) {
    if CROWDED.contains(&name) {
        let _alone = MACHINE.write().unwrap_or_else(PoisonError::into_inner);
        test();
    } else {
        let _among_others = MACHINE.read().unwrap_or_else(PoisonError::into_inner);
        test();
    }
}

/// Why the test of this name cannot run here, as its line says.
fn obstacle(name: &str) -> Option<&'static str> {
    if name == processes::ELSEWHEN && !start::can_shift() {
        return Some("ignored: this user may not create time namespaces");
    }
    let mounts = name == disk::COPYING || containers::TESTS.iter().any(|(test, _)| *test == name);
    if mounts && !start::can_mount() {
        return Some("ignored: this user may not mount");
    }
    if name == disk::COPYING && disk::maker().is_none() {
        return Some("ignored: there is no mkfs.btrfs; it comes with btrfs-progs");
    }
    if name == power::OF_DISK && !power::can_mount_a_disk() {
        return Some("ignored: this user may not mount a loop device, or there is no mkfs.ext4");
    }
    let needs_others = files::OTHERS.contains(&name) || users::OTHERS.contains(&name);
    (needs_others && !start::is_root()).then_some("ignored: this user cannot start processes of another one")
}

/// Every sample has all pins.
const ALWAYS: &[&str] = &["released::"];

fn main() -> ExitCode {
    if let Some(ended) = start::differently()
        .or_else(|| holder::main(site::connect))
        .or_else(start::visitor)
        .or_else(start::cut_off)
        .or_else(gates::cross)
        .or_else(forks::parent)
        .or_else(disk::filler)
        .or_else(helpers::helper)
    {
        return ended;
    }
    let tests = [
        processes::TESTS,
        stopped::TESTS,
        cut::TESTS,
        files::TESTS,
        moved::TESTS,
        restore::TESTS,
        power::TESTS,
        disk::TESTS,
        released::TESTS,
        bells::TESTS,
        gates::TESTS,
        forks::TESTS,
        users::TESTS,
        helpers::TESTS,
        containers::TESTS,
        soak::TESTS,
    ];
    let trials = tests.into_iter().flatten().map(|&(name, test)| {
        // A soak, and the wait for the machine, can exceed the time limit of a `trial`.
        let trial = Trial::test(name, move || run_within(Duration::MAX, move || run(name, test)));
        match obstacle(name) {
            None => trial,
            Some(reason) => trial.with_ignored_flag(true).with_kind(reason),
        }
    });
    run_trials_always_with(ALWAYS, THREADS, trials.collect())
}
