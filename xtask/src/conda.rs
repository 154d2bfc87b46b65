//! Gets programs from conda-forge that Debian lacks in the right version.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::command;
use crate::failure::Failure;
use crate::workspace::Workspace;

/// Installs `packages` below `target/tools`, unless that was done, and returns their folder.
/// Returns `None` without `micromamba`.
pub(crate) fn environment(
    workspace: &Workspace,
    name: &str,
    packages: &[String],
) -> Result<Option<PathBuf>, Failure> {
    let folder = workspace.target().join("tools/conda").join(name);
    Ok(install(&folder, packages)?.then_some(folder))
}

/// Installs `packages` into `folder`, unless that was done. Returns false without `micromamba`.
pub(crate) fn install(folder: &Path, packages: &[String]) -> Result<bool, Failure> {
    let (done, wanted) = (folder.join("installed"), packages.join(" "));
    if fs::read_to_string(&done).is_ok_and(|installed| installed == wanted) {
        return Ok(true);
    }
    if !command::succeeds(Command::new("micromamba").arg("--version")) {
        return Ok(false);
    }
    let mut micromamba = Command::new("micromamba");
    micromamba.args(["create", "--yes", "--quiet", "--channel", "conda-forge", "--prefix"]).arg(folder);
    command::run(micromamba.args(packages))?;
    fs::write(&done, wanted).map_err(Failure::because(format!("write {}", done.display())))?;
    Ok(true)
}
