//! Runs rustfmt and clippy on all code.

use std::path::Path;
use std::process::Command;

use crate::failure::Failure;
use crate::packages::{Kind, Program};
use crate::stage::Verdict;
use crate::transport::Build;
use crate::workspace::Workspace;
use crate::{command, kerberos};

/// The arguments of two runs that together cover every target. `--all-targets` leaves out the test
/// programs that plain `cargo test` does not run. The stage `kerberos` lints its own programs.
pub(crate) fn all_targets(workspace: &Workspace) -> Result<[Vec<&str>; 2], Failure> {
    let is_slow = |program: &&Program| program.kind == Kind::Integration && !program.is_quick;
    let slow = workspace.programs()?.filter(is_slow).filter(|program| program.name != kerberos::PROGRAM);
    Ok([vec!["--all-targets"], slow.flat_map(|program| ["--test", &program.name]).collect()])
}

pub(crate) fn fmt(workspace: &Workspace) -> Result<Verdict, Failure> {
    command::run(&mut workspace.cargo(["fmt", "--check"]))?;
    Ok(Verdict::Passed)
}

pub(crate) fn clippy(workspace: &Workspace) -> Result<Verdict, Failure> {
    for targets in all_targets(workspace)? {
        let mut clippy = Build::WithKube.cargo(workspace, &["clippy", "--profile", "test"])?;
        command::run(clippy.args(targets).args(["--", "-D", "warnings"]))?;
    }
    Ok(Verdict::Passed)
}

/// Lets `cargo` check the members as [`clippy`] does. It then reuses those results, which saves
/// minutes. If a later clippy has other variables, the members are only checked again.
pub(crate) fn reuse_results_of_clippy(cargo: &mut Command) -> Result<(), Failure> {
    let sysroot = command::capture(Command::new("rustc").args(["--print", "sysroot"]))?;
    let driver = Path::new(sysroot.trim()).join("bin/clippy-driver");
    if driver.exists() {
        cargo.env("RUSTC_WORKSPACE_WRAPPER", driver);
        cargo.env("CLIPPY_ARGS", "-D__CLIPPY_HACKERY__warnings__CLIPPY_HACKERY__");
    }
    Ok(())
}
