//! Builds with the minimum supported Rust version, and type-checks for macOS and Windows.
//!
//! The compilers come from conda-forge, so neither stage needs `rustup`.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::failure::Failure;
use crate::stage::{Tier, Verdict};
use crate::workspace::{Workspace, missing_is_a_failure};
use crate::{command, conda, setup};

/// Each target, with the flags for what it supports in addition to [`PORTABLE`].
const TARGETS: [(&str, &[&str]); 2] = [
    ("aarch64-apple-darwin", &["--package=ha-python", "--features=ha-python/kubernetes"]),
    ("x86_64-pc-windows-msvc", &[]),
];
/// A Rust release for which conda-forge has the standard library of each target.
const RUST_FOR_TARGETS: &str = "1.96.0";

/// The packages that must build beyond Linux. `ha-toolkit` pulls in the core and the backends.
const PORTABLE: [&str; 2] = [
    "--package=ha-toolkit --package=ha-console",
    "--features=cron,etcd,local,metrics,mysql,postgres,redis,tower,zk,zookeeper-client",
];

/// Type-checks the published crates and `hactl`, with each feature that needs no extra tool. The full
/// check builds and links all libraries and programs.
pub(crate) fn oldest_rust(workspace: &Workspace, tier: Tier) -> Result<Verdict, Failure> {
    let version = workspace.setting("rust-version")?;
    let Some(rust) = conda::environment(workspace, "rust-oldest", &[format!("rust={version}")])? else {
        return without_micromamba();
    };
    let mut packages = Vec::from_iter(workspace.packages()?);
    let mut command;
    if tier == Tier::Ci {
        packages.retain(|package| package.is_published || package.name == "hactl");
        command = cargo(workspace, &rust, "oldest-rust-check");
        // Only for the largest library, because macros link the C code of other crates.
        command.arg("check").env("AWS_LC_SYS_CC", idle_compiler(workspace)?);
    } else {
        command = cargo(workspace, &rust, "oldest-rust");
        command.arg("build");
    }
    for package in packages {
        command.args(["--package", &package.name]).args(package.feature_flags());
    }
    command::run(command.arg("--locked"))?;
    Ok(Verdict::Passed)
}

/// Type-checks each target, and denies warnings. Nothing is linked or run.
pub(crate) fn other_systems(workspace: &Workspace) -> Result<Verdict, Failure> {
    let libraries = TARGETS.map(|(target, _)| format!("rust-std-{target}={RUST_FOR_TARGETS}"));
    let packages = [&[format!("rust={RUST_FOR_TARGETS}")], &libraries[..]].concat();
    let Some(rust) = conda::environment(workspace, "rust-targets", &packages)? else {
        return without_micromamba();
    };
    let compiler = idle_compiler(workspace)?;
    for (target, further) in TARGETS {
        let mut check = cargo(workspace, &rust, "other-systems");
        check
            .args(["check", "--locked", "--target", target])
            .args(further)
            .args(PORTABLE.iter().flat_map(|it| it.split(' ')));
        check.env("TARGET_CC", &compiler).env("TARGET_AR", &compiler).env("RUSTFLAGS", "-D warnings");
        command::run(&mut check)?;
    }
    Ok(Verdict::Passed)
}

/// The cargo in the folder `rust`, with a separate target directory.
fn cargo(workspace: &Workspace, rust: &Path, folder: &str) -> Command {
    let mut cargo = Command::new(rust.join("bin/cargo"));
    cargo.current_dir(workspace.root()).env("RUSTC", rust.join("bin/rustc"));
    cargo.env("CARGO_TARGET_DIR", workspace.target().join(folder));
    cargo
}

/// Build scripts compile C even for a check. That takes minutes, and this machine lacks the headers
/// of the other systems. A check never reads the object files, so empty ones suffice.
fn idle_compiler(workspace: &Workspace) -> Result<PathBuf, Failure> {
    let path = workspace.target().join("tools/conda/idle-cc");
    let script = "#!/bin/sh\nfor word; do\n  file=${word#-Fo}; file=${file#-out:}\n  \
                  case $file in *.o | *.obj | *.a | *.lib) : >>\"$file\" ;; esac\ndone\n";
    setup::write_script(&path, script)?;
    Ok(path)
}

fn without_micromamba() -> Result<Verdict, Failure> {
    let why = "this check gets its compiler with micromamba, which is missing";
    if missing_is_a_failure() { Err(Failure::new(why)) } else { Ok(Verdict::Skipped(why.to_owned())) }
}
