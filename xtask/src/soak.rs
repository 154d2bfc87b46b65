//! Runs that take too long for `ci`: fuzzing with new seeds, and old processes beside new ones.

use std::hash::{BuildHasher, RandomState};
use std::path::PathBuf;
use std::process::Command;
use std::thread;
use std::time::Duration;

use crate::apt::create_directory;
use crate::failure::Failure;
use crate::stage::Verdict;
use crate::workspace::Workspace;
use crate::{command, setup};

pub(crate) const FUZZ_SECONDS: u64 = 600;

/// How many seeds each fuzz target runs in one process, far within its limit on processor time.
const SEEDS_PER_BATCH: u64 = 50_000;

/// The commit of the release whose processes have to work beside those of this tree.
const RELEASED: &str = "7cf2303";

const STORES: &[&str] = &["local", "etcd", "zk", "redis"];

/// How many batches `ci` runs: about a minute.
const BATCHES_IN_CI: u64 = 4;

/// Runs all fuzz targets with the same seeds each time.
pub(crate) fn fuzz_stage(workspace: &Workspace) -> Result<Verdict, Failure> {
    (0..BATCHES_IN_CI).try_for_each(|batch| fuzz_batch(workspace, batch * SEEDS_PER_BATCH))?;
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

/// Runs the platform on each of `stores`, or on all. Every second process is one of the last release.
pub(crate) fn upgrade(workspace: &Workspace, stores: &[&str]) -> Result<(), Failure> {
    if let Some(unknown) = stores.iter().find(|store| !STORES.contains(store)) {
        return Err(Failure::new(format!("unknown store `{unknown}`; there are {}", STORES.join(", "))));
    }
    let stores = if stores.is_empty() { STORES } else { stores };
    let servers: Vec<&str> = stores.iter().copied().filter(|store| *store != "local").collect();
    if !servers.is_empty() {
        setup::run(workspace)?;
    }
    let released = build_released(workspace, &servers)?;
    if stores.contains(&"local") {
        // Builds the program as the tests below need it, so that it is built once.
        command::run(&mut workspace.cargo_on_all(&["test", "--no-run", "--test", "platform"]))?;
        command::run(Command::new(workspace.target().join("debug/platform")).arg("--beside").arg(&released))?;
    }
    for server in servers {
        let mut test = workspace.cargo_on_all(&["test", "--test", &format!("{server}_platform")]);
        if server == "redis" {
            // The last release has another format there, so its own test expects one after the other.
            test.args(["--", "--ignored"]);
        }
        command::run(test.env("HA_TEST_BESIDE", &released).env("HA_TEST_REQUIRE", "1"))?;
    }
    println!("\npassed on {}, beside {}", stores.join(", "), released.display());
    Ok(())
}

/// Builds the platform of the last release from the history of git, and returns its path.
fn build_released(workspace: &Workspace, features: &[&str]) -> Result<PathBuf, Failure> {
    let folder = workspace.target().join("released").join(RELEASED);
    create_directory(&folder)?;
    let archive = folder.with_extension("tar");
    let mut git = Command::new("git");
    git.current_dir(workspace.root()).args(["archive", RELEASED, "--output"]).arg(&archive);
    command::run(&mut git)
        .map_err(Failure::because("read the release (a shallow clone needs `git fetch --unshallow`)"))?;
    // The files get the time of their commit, so a second run compiles nothing.
    command::run(Command::new("tar").arg("-xf").arg(&archive).arg("-C").arg(&folder))?;

    // In a shared target directory, cargo would take the crates of one tree for those of the other.
    let target = folder.join("target");
    let mut build = workspace.cargo(["build", "--locked", "--package", "ha-examples", "--bin", "platform"]);
    build.args(["--features", &features.join(",")]).current_dir(&folder).env("CARGO_TARGET_DIR", &target);
    build.env("CARGO_PROFILE_DEV_DEBUG", "false").env("CARGO_INCREMENTAL", "0");
    if features.contains(&"etcd") {
        build.env("PROTOC", setup::protoc(workspace)?);
    }
    command::run(&mut build)?;
    Ok(target.join("debug/platform"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_store_is_refused_with_the_known_ones() {
        let failure = upgrade(&Workspace::load().unwrap(), &["zookeeper"]).unwrap_err().to_string();
        assert_eq!(failure, "unknown store `zookeeper`; there are local, etcd, zk, redis");
    }
}
