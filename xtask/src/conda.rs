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
    install_for(None, folder, packages)
}

/// Like [`install`], for a `platform` such as `linux-aarch64`.
pub(crate) fn install_for(
    platform: Option<&str>,
    folder: &Path,
    packages: &[String],
) -> Result<bool, Failure> {
    let (done, wanted) = (folder.join("installed"), packages.join(" "));
    if fs::read_to_string(&done).is_ok_and(|installed| installed == wanted) {
        return Ok(true);
    }
    if !command::succeeds(Command::new("micromamba").arg("--version")) {
        return Ok(false);
    }
    let mut micromamba = Command::new("micromamba");
    micromamba.args(["create", "--yes", "--quiet", "--channel", "conda-forge", "--prefix"]).arg(folder);
    if let Some(platform) = platform {
        // Otherwise micromamba would run that platform's Python to compile modules.
        micromamba.args(["--no-pyc", "--platform", platform]).env("CONDA_OVERRIDE_GLIBC", "2.28");
    }
    command::run(micromamba.args(packages))?;
    fs::write(&done, wanted).map_err(Failure::because(format!("write {}", done.display())))?;
    Ok(true)
}

/// Returns the program `name` from the package `name=version`, or from `PATH` without `micromamba`.
pub(crate) fn program(workspace: &Workspace, name: &str, version: &str) -> Result<Command, Failure> {
    if let Some(folder) = environment(workspace, name, &[format!("{name}={version}")])? {
        return Ok(Command::new(folder.join("bin").join(name)));
    }
    if command::succeeds(Command::new(name).arg("--version")) {
        return Ok(Command::new(name));
    }
    Err(Failure::new(format!("`{name}` is missing; install version {version} of it, or micromamba")))
}
