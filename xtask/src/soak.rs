//! Runs that take too long for `ci`: fuzzing with new seeds, and mixing old and new processes.

use std::hash::{BuildHasher, RandomState};
use std::path::Path;
use std::process::Command;
use std::thread;
use std::time::Duration;

use crate::failure::Failure;
use crate::released::{self, RELEASE};
use crate::stage::{self, Stage, Tier, Verdict};
use crate::transport::Build;
use crate::workspace::Workspace;
use crate::{bench, command, executables, setup, suite};

pub(crate) const FUZZ_SECONDS: u64 = 600;

/// How many seeds each fuzz target runs in one process, well within its CPU time limit.
const SEEDS_PER_BATCH: u64 = 50_000;

const STORES: &[&str] = &["local", "etcd", "zk", "redis", "postgres", "mysql"];

/// How many seeds each fuzz target runs for a merge, and how many batches in the full check.
const SEEDS_PER_MERGE: u64 = 10_000;
const BATCHES_IN_FULL: u64 = 4;

/// Runs all fuzz targets: for a merge with seeds that the commit chooses, and in the full check with
/// the same seeds each time.
pub(crate) fn fuzz_stage(workspace: &Workspace, tier: Tier) -> Result<Verdict, Failure> {
    if tier == Tier::Ci {
        fuzz_batch(workspace, workspace.sample().first_seed(), SEEDS_PER_MERGE)?;
    } else {
        for batch in 0..BATCHES_IN_FULL {
            fuzz_batch(workspace, batch * SEEDS_PER_BATCH, SEEDS_PER_BATCH)?;
        }
    }
    Ok(Verdict::Passed)
}

fn fuzz_batch(workspace: &Workspace, first: u64, count: u64) -> Result<(), Failure> {
    let mut tests = Build::Usual.cargo(workspace, &["test", "--quiet", "--lib"])?;
    let seeds = format!("{first}..{}", first + count);
    command::run(tests.args(["--", "fuzz_test::"]).env("HA_FUZZ_SEEDS", seeds))
}

/// Runs all fuzz targets with batches of new seeds, until `seconds` have passed.
pub(crate) fn fuzz(workspace: &Workspace, seconds: u64) -> Result<(), Failure> {
    command::run(&mut Build::Usual.cargo(workspace, &["test", "--quiet", "--lib", "--no-run"])?)?;
    let timer = thread::spawn(move || thread::sleep(Duration::from_secs(seconds)));
    let first = RandomState::new().hash_one(()) >> 16;
    let mut next = first;
    while next == first || !timer.is_finished() {
        fuzz_batch(workspace, next, SEEDS_PER_BATCH)?;
        next += SEEDS_PER_BATCH;
    }
    println!("\npassed: {} seeds for each fuzz target, from {first}", next - first);
    Ok(())
}

/// Runs one test program with its full iteration counts.
pub(crate) fn by_name(workspace: &Workspace, name: &str) -> Result<(), Failure> {
    let (program, variables, arguments): (_, &[_], &[_]) = match name {
        "burst" => ("burst", &[("HA_SOAK_LOCKS", "50000")], &[]),
        "crowd" => ("crowd", &[], &[]),
        "deployment" => ("etcd_deployment", &[("HA_SOAK_ROUNDS", "30")], &[]),
        "failover" => ("postgres_failover", &[("HA_SOAK_ROUNDS", "50")], &[]),
        "hactl" => ("hactl_scenarios", &[("HA_SOAK", "1")], &[]),
        "kubernetes" => ("kubernetes_faults", &[("HA_SOAK_SECONDS", "600")], &["twenty_writers"]),
        "local" => ("local_faults", &[("HA_SOAK_SECONDS", "600")], &["soak::"]),
        "mysql" => ("mysql_faults", &[("HA_SOAK_SECONDS", "3600")], &["soak::"]),
        "postgres" => ("postgres_faults", &[("HA_SOAK_SECONDS", "600")], &["soak::"]),
        _ => return Err(Failure::new(format!("unknown soak `{name}`; `cargo xtask help` lists them"))),
    };
    match name {
        "local" => {}
        "kubernetes" | "postgres" => setup::everything(workspace)?,
        _ => _ = setup::run(workspace)?,
    }
    suite::soak(workspace, program, variables, arguments)
}

/// Runs the trackers in an optimised build, and fails if they miss a target.
pub(crate) fn trackers(workspace: &Workspace, stores: &[&str]) -> Result<(), Failure> {
    setup::fetch(workspace, &["etcd-3.5", "postgres-15", "redis-server", "zookeeper"])?;
    let stores = if stores.is_empty() { &["etcd-3.5", "zk", "redis", "postgres"] } else { stores };
    bench::run(workspace, &[&["fleet", "trackers", "--check"], stores].concat())
}

/// Runs the named parts whole, or all those that the full check shortens.
pub(crate) fn matrix(workspace: &Workspace, names: &[&str]) -> Result<(), Failure> {
    let stages: Vec<Stage> =
        suite::SUITES.iter().filter(|it| it.is_in_matrix()).copied().map(Stage::of).collect();
    let report = stage::run(workspace, &stage::select(&stages, names)?, Tier::Matrix);
    println!("\n{}", report.table());
    report.into_result("soak matrix")
}

/// Runs processes of the last release beside current ones: the platform, and then scenarios of `hactl`.
pub(crate) fn upgrade(workspace: &Workspace, choice: &[&str]) -> Result<(), Failure> {
    let stores = chosen_stores(choice)?;
    setup::run(workspace)?;
    let programs = released::build(workspace)?;
    let hactl = programs.join("hactl").display().to_string();
    for store in &stores {
        platform_beside(workspace, &programs.join("platform"), store)?;
        let scenarios = format!("upgrade::{}::", if *store == "local" { "file" } else { store });
        let old = [("HA_TEST_RELEASED_HACTL", hactl.as_str())];
        suite::soak(workspace, "hactl_scenarios", &old, &["--test-threads", "4", &scenarios])?;
    }
    println!("\npassed beside {RELEASE}: {}", stores.join(", "));
    Ok(())
}

/// The stores that `choice` names, or else all. It may also name the release.
fn chosen_stores(choice: &[&str]) -> Result<Vec<&'static str>, Failure> {
    if let Some(unknown) = choice.iter().find(|word| !STORES.contains(word) && **word != RELEASE) {
        return Err(Failure::new(format!(
            "unknown store or release `{unknown}`; there are {}, and the release {RELEASE}",
            STORES.join(", ")
        )));
    }
    let named = Vec::from_iter(STORES.iter().copied().filter(|store| choice.contains(store)));
    Ok(if named.is_empty() { STORES.to_vec() } else { named })
}

/// Runs the platform on `store`. Every second process is the `old` program.
fn platform_beside(workspace: &Workspace, old: &Path, store: &str) -> Result<(), Failure> {
    if store == "local" {
        // Building a test program of the examples also builds their binaries, with the same
        // features as all other tests.
        executables::build(workspace, &[workspace.program("platform")?])?;
        return command::run(
            Command::new(workspace.target().join("debug/platform")).arg("--beside").arg(old),
        );
    }
    let old = old.display().to_string();
    let mut variables = vec![("HA_TEST_BESIDE", old.as_str())];
    if store == "zk" {
        // An older ensemble needs an option that the last release refuses.
        setup::newest(workspace)?;
        variables.push(suite::NEWEST);
    }
    suite::soak(workspace, &format!("{store}_platform"), &variables, &[])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_word_is_refused_with_the_known_ones() {
        let failure = chosen_stores(&["zookeeper"]).unwrap_err().to_string();
        assert!(failure.contains("`zookeeper`; there are local, etcd, zk"), "{failure}");
    }

    #[test]
    fn all_stores_run_unless_some_are_named() {
        assert_eq!(chosen_stores(&[RELEASE]).unwrap(), STORES);
        assert_eq!(chosen_stores(&["postgres", RELEASE, "zk"]).unwrap(), ["zk", "postgres"]);
    }
}
