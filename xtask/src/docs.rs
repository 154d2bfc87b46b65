//! Checks that the docs build without warnings.

use crate::failure::Failure;
use crate::stage::Verdict;
use crate::transport::Build;
use crate::workspace::Workspace;
use crate::{command, lints};

/// These features need `protoc` or Kerberos to build. They add no public item.
pub(crate) const FEATURES_WITH_TOOLS: [&str; 2] = ["etcd-client", "kerberos"];

pub(crate) fn build(workspace: &Workspace) -> Result<Verdict, Failure> {
    let mut doc = Build::WithKube.cargo(workspace, &["doc", "--no-deps", "--profile", "test"])?;
    // With any example, cargo uses the features of the tests. The stage `tree` checks that those are all.
    doc.args(["--lib", "--example", "membership"]);
    for binary in workspace.packages()?.iter().flat_map(|package| &package.documented_binaries) {
        doc.args(["--bin", binary]);
    }
    lints::reuse_results_of_clippy(&mut doc)?;
    command::run(doc.env("RUSTDOCFLAGS", "-D warnings"))?;
    Ok(Verdict::Passed)
}

/// Compiles the samples in the docs of the Kubernetes backend, which `cargo xtask test` leaves out.
pub(crate) fn test_kubernetes(workspace: &Workspace) -> Result<Verdict, Failure> {
    let mut cargo = Build::WithKube.cargo(workspace, &["test", "--doc"])?;
    command::run(cargo.args(["--", "ha-backend-kubernetes"]))?;
    Ok(Verdict::Passed)
}
