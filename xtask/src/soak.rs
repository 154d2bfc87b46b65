//! Runs that take too long for `ci`: fuzzing with new seeds, and mixing old and new processes.

use std::hash::{BuildHasher, RandomState};
use std::path::Path;
use std::process::Command;
use std::thread;
use std::time::Duration;

use crate::failure::Failure;
use crate::released::{RELEASES, Release};
use crate::stage::{self, Stage, Tier, Verdict};
use crate::transport::Build;
use crate::workspace::Workspace;
use crate::{bench, command, executables, setup, suite};

pub(crate) const FUZZ_SECONDS: u64 = 600;

/// How many seeds each fuzz target runs in one process, well within its CPU time limit.
const SEEDS_PER_BATCH: u64 = 50_000;

const STORES: &[&str] = &["local", "etcd", "zk", "redis", "postgres"];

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

/// How much of the upgrade is tested.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    All,
    /// A released `hactl` worker together with new ones, on a work-set that uses current features.
    Workers,
}

/// Runs old and new processes side by side: the platform and `hactl`, each with a released version.
/// `choice` selects releases and stores. If it selects none, all are used.
pub(crate) fn upgrade(workspace: &Workspace, part: Part, choice: &[&str]) -> Result<(), Failure> {
    let rounds = plan(part, choice)?;
    setup::run(workspace)?;
    let mut summary = String::new();
    for Round { release, stores, lacking } in rounds {
        if !stores.is_empty() {
            beside(workspace, part, release, &stores)?;
            summary += &format!("\npassed beside {}: {}", release.commit, stores.join(", "));
        }
        if !lacking.is_empty() {
            summary +=
                &format!("\nskipped beside {}, which lacks it: {}", release.commit, lacking.join(", "));
        }
    }
    println!("{summary}");
    Ok(())
}

/// One release, and which of the selected stores it supports and lacks.
#[derive(Debug)]
struct Round {
    release: Release,
    stores: Vec<&'static str>,
    lacking: Vec<&'static str>,
}

fn plan(part: Part, choice: &[&str]) -> Result<Vec<Round>, Failure> {
    let commits = RELEASES.map(|release| release.commit);
    if let Some(unknown) = choice.iter().find(|word| !STORES.contains(word) && !commits.contains(word)) {
        let (stores, commits) = (STORES.join(", "), commits.join(", "));
        return Err(Failure::new(format!(
            "unknown store or release `{unknown}`; there are {stores}, and {commits}"
        )));
    }
    let is_chosen =
        |name: &str, all: &[&str]| choice.contains(&name) || !all.iter().any(|it| choice.contains(it));
    let round = |release: Release| {
        let chosen = STORES.iter().copied().filter(|store| is_chosen(store, STORES));
        let (stores, lacking) = chosen.partition(|store| *store != "postgres" || release.has_postgres);
        Round { release, stores, lacking }
    };
    let releases = RELEASES.into_iter().filter(|it| is_chosen(it.commit, &commits));
    let rounds: Vec<Round> = releases.filter(|it| part == Part::All || it.has_hactl()).map(round).collect();
    if rounds.iter().all(|round| round.stores.is_empty()) {
        return Err(Failure::new(
            "nothing would run: that release lacks the store, or `hactl`; name a later one",
        ));
    }
    Ok(rounds)
}

fn beside(workspace: &Workspace, part: Part, release: Release, stores: &[&str]) -> Result<(), Failure> {
    let servers: Vec<&str> = stores.iter().copied().filter(|store| *store != "local").collect();
    let programs = release.build(workspace, &servers)?;
    let hactl = programs.join("hactl").display().to_string();
    for store in stores {
        if part == Part::All {
            platform_beside(workspace, release, &programs.join("platform"), store)?;
        }
        if release.has_hactl() {
            let only = if part == Part::Workers { "workers::" } else { "" };
            let scenarios = format!("upgrade::{}::{only}", if *store == "local" { "file" } else { store });
            let old = [("HA_TEST_RELEASE", release.commit), ("HA_TEST_RELEASED_HACTL", &hactl)];
            suite::soak(workspace, "hactl_scenarios", &old, &["--test-threads", "4", &scenarios])?;
        }
    }
    Ok(())
}

/// Runs the platform on `store`. Every second process is the `old` program.
fn platform_beside(workspace: &Workspace, release: Release, old: &Path, store: &str) -> Result<(), Failure> {
    if store == "local" {
        // Building a test program of the examples also builds their binaries, with the same
        // features as all other tests.
        executables::build(workspace, &[workspace.program("platform")?])?;
        return command::run(
            Command::new(workspace.target().join("debug/platform")).arg("--beside").arg(old),
        );
    }
    // If the formats differ, old and new processes cannot use a namespace at the same time. A
    // separate test covers that.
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

    /// Each release with its stores, and after `-` those that it skips.
    fn planned(part: Part, choice: &[&str]) -> Vec<String> {
        let line =
            |it: Round| format!("{} {} -{}", it.release.commit, it.stores.join(","), it.lacking.join(","));
        plan(part, choice).unwrap().into_iter().map(line).collect()
    }

    #[test]
    fn an_unknown_word_is_refused_with_the_known_ones() {
        let failure = plan(Part::All, &["zookeeper"]).unwrap_err().to_string();
        assert!(
            failure.contains("`zookeeper`; there are local, etcd, zk, redis, postgres, and 7cf2303"),
            "{failure}"
        );
    }

    #[test]
    fn a_release_and_a_store_are_chosen_in_any_order() {
        assert_eq!(planned(Part::All, &["postgres", "a4be32a"]), ["a4be32a postgres -"]);
        assert_eq!(planned(Part::All, &["a4be32a"]), ["a4be32a local,etcd,zk,redis,postgres -"]);
        assert_eq!(planned(Part::All, &[]).len(), RELEASES.len());
    }

    #[test]
    fn a_release_skips_a_store_that_it_lacks_and_a_run_of_nothing_fails() {
        assert_eq!(
            planned(Part::Workers, &["zk", "postgres"])[..2],
            ["2ca5d23 zk -postgres", "a4be32a zk,postgres -"]
        );
        assert!(plan(Part::All, &["2ca5d23", "postgres"]).is_err());
        assert!(plan(Part::Workers, &["7cf2303"]).is_err());
    }
}
