//! Runs rustfmt and clippy on all code.

use crate::failure::Failure;
use crate::packages::{Kind, Program};
use crate::stage::Verdict;
use crate::transport::with_etcd_client;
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
        let mut clippy = workspace.cargo_with_kubernetes(&["clippy", "--profile", "test"]);
        command::run(clippy.args(targets).args(["--", "-D", "warnings"]))?;
    }
    Ok(Verdict::Passed)
}

/// Runs clippy, including the code behind the feature `etcd-client`. It needs `protoc`.
pub(crate) fn clippy_with_etcd_client(workspace: &Workspace) -> Result<Verdict, Failure> {
    clippy(workspace)?;
    // The other features stay the same, so most dependencies are checked only once.
    let mut clippy =
        with_etcd_client(workspace, workspace.cargo_with_kubernetes(&["clippy", "--profile", "test"]))?;
    command::run(clippy.args(["--lib", "--test", "etcd_faults", "--", "-D", "warnings"]))?;
    Ok(Verdict::Passed)
}
