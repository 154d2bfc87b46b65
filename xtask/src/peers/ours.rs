//! Builds our side of the benchmarks, from the working tree or from a release.

use std::fs;
use std::path::{Path, PathBuf};

use crate::apt::create_directory;
use crate::command;
use crate::failure::Failure;
use crate::workspace::Workspace;

const PROGRAM: &str = "ha-toolkit/benches/peers/ours.rs";

/// Builds [`PROGRAM`] as a service that depends on the toolkit in `tree`, and returns the executable.
///
/// Inside the workspace it would get the features of the tests, such as the simulator's defects. `name`
/// tells the builds of several trees apart, which share their compiled dependencies.
pub(super) fn build(
    workspace: &Workspace,
    tree: &Path,
    name: &str,
    stores: &[&str],
) -> Result<PathBuf, Failure> {
    let all = super::folder(workspace).join("ours");
    let (package, target) = (all.join(name), all.join("target"));
    create_directory(&package)?;
    let manifest = manifest(name, &workspace.root().join(PROGRAM), tree, stores);
    fs::write(package.join("Cargo.toml"), manifest.to_string())
        .and_then(|()| fs::copy(tree.join("Cargo.lock"), package.join("Cargo.lock")))
        .map_err(Failure::because(format!("write a package in {}", package.display())))?;
    let mut cargo = workspace.cargo(["build", "--release"]);
    command::run(cargo.current_dir(&package).env("CARGO_TARGET_DIR", &target))?;
    Ok(target.join("release").join(name))
}

/// The backends that every release has are always there, so that another choice of stores builds nothing.
fn manifest(name: &str, program: &Path, tree: &Path, stores: &[&str]) -> toml::Table {
    let mut features = vec!["etcd-lite", "postgres-lite", "redis-lite", "zk-lite"];
    features.extend(stores.contains(&"mysql").then_some("mysql"));
    features.extend(stores.contains(&"kubernetes").then_some("kubernetes-standalone"));
    let (program, toolkit) = (program.display().to_string(), tree.join("ha-toolkit").display().to_string());
    toml::toml! {
        [workspace]
        [package]
        name = name
        edition = "2024"
        [[bin]]
        name = name
        path = program
        [dependencies]
        ha-toolkit = { path = toolkit, features = features }
        tokio = { version = "1", features = ["macros", "rt-multi-thread", "sync", "time"] }
        [profile.release]
        lto = "thin"
    }
}
