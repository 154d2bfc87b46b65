//! Runs that take too long for `ci`: fuzzing with new seeds, and old processes beside new ones.

use std::hash::{BuildHasher, RandomState};
use std::path::Path;
use std::process::Command;
use std::thread;
use std::time::Duration;

use crate::failure::Failure;
use crate::released::{RELEASES, Release};
use crate::stage::{Tier, Verdict};
use crate::workspace::Workspace;
use crate::{command, executables, setup, suite};

pub(crate) const FUZZ_SECONDS: u64 = 600;

/// How many seeds each fuzz target runs in one process, far within its limit on processor time.
const SEEDS_PER_BATCH: u64 = 50_000;

const STORES: &[&str] = &["local", "etcd", "zk", "redis"];

/// Runs all fuzz targets with the same seeds each time.
pub(crate) fn fuzz_stage(workspace: &Workspace, tier: Tier) -> Result<Verdict, Failure> {
    let batches = if tier == Tier::Full { 4 } else { 1 };
    (0..batches).try_for_each(|batch| fuzz_batch(workspace, batch * SEEDS_PER_BATCH))?;
    Ok(Verdict::Passed)
}

fn fuzz_batch(workspace: &Workspace, first: u64) -> Result<(), Failure> {
    let mut tests = workspace.cargo_on_all(&["test", "--quiet", "--lib"]);
    let seeds = format!("{first}..{}", first + SEEDS_PER_BATCH);
    command::run(tests.args(["--", "fuzz_test::"]).env("HA_FUZZ_SEEDS", seeds))
}

/// Runs all fuzz targets with batches of new seeds, until `seconds` have passed.
pub(crate) fn fuzz(workspace: &Workspace, seconds: u64) -> Result<(), Failure> {
    command::run(&mut workspace.cargo_on_all(&["test", "--quiet", "--lib", "--no-run"]))?;
    let timer = thread::spawn(move || thread::sleep(Duration::from_secs(seconds)));
    let first = RandomState::new().hash_one(()) >> 16;
    let mut next = first;
    while next == first || !timer.is_finished() {
        fuzz_batch(workspace, next)?;
        next += SEEDS_PER_BATCH;
    }
    println!("\npassed: {} seeds for each fuzz target, from {first}", next - first);
    Ok(())
}

/// Runs one test program with its full counts.
pub(crate) fn by_name(workspace: &Workspace, name: &str) -> Result<(), Failure> {
    let (program, variables, arguments): (_, &[_], &[_]) = match name {
        "burst" => ("burst", &[("HA_SOAK_LOCKS", "50000")], &[]),
        "crowd" => ("crowd", &[], &[]),
        "failover" => ("postgres_failover", &[("HA_SOAK_ROUNDS", "50")], &[]),
        "hactl" => ("hactl_scenarios", &[("HA_SOAK", "1")], &[]),
        "local" => ("local_faults", &[("HA_SOAK_SECONDS", "600")], &["soak::"]),
        "postgres" => ("postgres_faults", &[("HA_SOAK_SECONDS", "600")], &["soak::"]),
        _ => return Err(Failure::new(format!("unknown soak `{name}`; `cargo xtask help` lists them"))),
    };
    if name != "local" {
        setup::run(workspace)?;
    }
    suite::soak(workspace, program, variables, arguments)
}

/// How much of the upgrade is rehearsed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    All,
    /// A released worker of `hactl` beside new ones, on a work-set that uses today's features.
    Workers,
}

/// Runs old and new processes side by side on each of `stores`, or on all: the platform beside that
/// of each release, and `hactl` beside each released one.
pub(crate) fn upgrade(workspace: &Workspace, part: Part, stores: &[&str]) -> Result<(), Failure> {
    if let Some(unknown) = stores.iter().find(|store| !STORES.contains(store)) {
        return Err(Failure::new(format!("unknown store `{unknown}`; there are {}", STORES.join(", "))));
    }
    let stores = if stores.is_empty() { STORES } else { stores };
    let servers: Vec<&str> = stores.iter().copied().filter(|store| *store != "local").collect();
    setup::run(workspace)?;
    let releases: Vec<Release> =
        RELEASES.into_iter().filter(|it| part == Part::All || it.has_hactl()).collect();
    for release in &releases {
        let programs = release.build(workspace, &servers)?;
        for store in stores {
            if part == Part::All {
                platform_beside(workspace, *release, &programs.join("platform"), store)?;
            }
            if release.has_hactl() {
                let only = if part == Part::Workers { "workers::" } else { "" };
                let scenarios =
                    format!("upgrade::{}::{only}", if *store == "local" { "file" } else { store });
                let old = ("HA_TEST_RELEASED_HACTL", &*programs.join("hactl").display().to_string());
                suite::soak(workspace, "hactl_scenarios", &[old], &["--test-threads", "4", &scenarios])?;
            }
        }
    }
    let commits: Vec<&str> = releases.iter().map(|it| it.commit).collect();
    println!("\npassed on {}, beside {}", stores.join(", "), commits.join(" and "));
    Ok(())
}

/// Runs the platform on `store`. Every second process is the `old` program.
fn platform_beside(workspace: &Workspace, release: Release, old: &Path, store: &str) -> Result<(), Failure> {
    if store == "local" {
        // A test program of the examples brings their programs, with the features of all other
        // tests.
        executables::build(workspace, &[workspace.program("platform")?])?;
        return command::run(
            Command::new(workspace.target().join("debug/platform")).arg("--beside").arg(old),
        );
    }
    // With another format, old and new processes use a namespace one after the other. That has its
    // own test.
    let arguments: &[&str] = if store == "redis" && !release.shares_redis { &["--ignored"] } else { &[] };
    suite::soak(
        workspace,
        &format!("{store}_platform"),
        &[("HA_TEST_BESIDE", &old.display().to_string())],
        arguments,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_store_is_refused_with_the_known_ones() {
        let failure =
            upgrade(&Workspace::load().unwrap(), Part::All, &["zookeeper"]).unwrap_err().to_string();
        assert_eq!(failure, "unknown store `zookeeper`; there are local, etcd, zk, redis");
    }
}
