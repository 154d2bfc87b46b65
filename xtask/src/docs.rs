//! Checks that the docs build without warnings.

use crate::command;
use crate::failure::Failure;
use crate::packages::Package;
use crate::stage::Verdict;
use crate::workspace::Workspace;

/// These features need `protoc` or Kerberos to build. They add no public item.
pub(crate) const FEATURES_WITH_TOOLS: [&str; 2] = ["etcd-client", "kerberos"];

pub(crate) fn build(workspace: &Workspace) -> Result<Verdict, Failure> {
    let mut doc = workspace.cargo_with_kubernetes(&["doc", "--no-deps", "--profile", "test"]);
    // Docs are built without the dev-dependencies that turn these features on for tests.
    doc.args(workspace.packages()?.iter().flat_map(Package::feature_flags));
    command::run(doc.env("RUSTDOCFLAGS", "-D warnings"))?;
    Ok(Verdict::Passed)
}

/// Compiles the samples in the docs of the Kubernetes backend, which `cargo xtask test` leaves out.
pub(crate) fn test_kubernetes(workspace: &Workspace) -> Result<Verdict, Failure> {
    command::run(workspace.cargo_with_kubernetes(&["test", "--doc"]).args(["--", "ha-backend-kubernetes"]))?;
    Ok(Verdict::Passed)
}
