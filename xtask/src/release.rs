//! The checks before a release that take too long for `ci`, or need more than a package registry.

use crate::failure::Failure;
use crate::workspace::Workspace;
use crate::{command, deb, package, soak};

pub(crate) fn run(workspace: &Workspace) -> Result<(), Failure> {
    audit(workspace, &[])?;
    package::run(workspace)?;
    deb::soak(workspace, &[])?;
    soak::upgrade(workspace, soak::Part::All, &[])?;
    soak::fuzz(workspace, soak::FUZZ_SECONDS)?;
    println!("\npassed: release");
    Ok(())
}

/// Fails if a package of `Cargo.lock` is vulnerable, unsound, unmaintained or yanked.
///
/// The advisories are a git repository, which `cargo audit` fetches. That keeps this check out of `ci`.
pub(crate) fn audit(workspace: &Workspace, arguments: &[&str]) -> Result<(), Failure> {
    if !command::succeeds(&mut workspace.cargo(["audit", "--version"])) {
        return Err(Failure::new("cargo-audit is missing; get it with `cargo install --locked cargo-audit`"));
    }
    command::run(workspace.cargo(["audit", "--deny", "warnings"]).args(arguments))
}
