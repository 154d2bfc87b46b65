//! Installs the packages in a root file system that has only the oldest supported glibc and Python,
//! and lets each of them lead an election there.
//!
//! The root file system runs in its own namespaces, without a network, so this needs no root
//! privileges. Programs for another architecture run under QEMU, which needs Linux 6.7 or later.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::{GLIBC, Packages, Processor};
use crate::apt::Apt;
use crate::failure::Failure;
use crate::python::Environment;
use crate::workspace::Workspace;
use crate::{command, conda, deb, hatk, wheel};

/// Creates the root `$1`, installs the packages in it, and runs its other arguments there.
const ENTER: &str = include_str!("enter.sh");
/// Runs inside that root.
const ELECTIONS: &str = include_str!("elections.py");

pub(super) fn binary_packages(
    workspace: &Workspace,
    processor: Processor,
    packages: &Packages,
) -> Result<(), Failure> {
    let system = workspace.target().join(format!("tools/conda/system-{}", processor.rust));
    let wanted = [format!("sysroot_{}={GLIBC}", processor.conda), "python=3.9".to_owned(), "pip".to_owned()];
    if !conda::install_for(Some(processor.conda), &system, &wanted)? {
        return Err(Failure::new(
            "the trial of the packages gets its system with micromamba, which is missing",
        ));
    }
    let root = workspace.target().join("dist/root");
    deb::remove(&root)?;
    let mut enter = Command::new("unshare");
    enter.args(["--map-root-user", "--mount", "--net", "--pid", "--kill-child", "sh", "-ec", ENTER, "enter"]);
    enter.arg(&root).args(["/python/bin/python3.9", "-c", ELECTIONS, GLIBC]);
    enter.env("SYSTEM", system).env("PROCESSOR", processor.rust).env("WHEEL", &packages.wheel);
    enter.env("ARCHIVE", &packages.archive).env("DEB", &packages.deb);
    if !processor.is_native() {
        enter.env("EMULATOR", emulator(workspace, processor)?);
    }
    println!("trying the packages for {} in {}", processor.rust, root.display());
    let status = enter.status().map_err(Failure::because("start unshare"))?;
    if !status.success() {
        return Err(Failure::new(format!("the trial of the packages for {} has failed", processor.rust)));
    }
    deb::remove(&root)
}

fn emulator(workspace: &Workspace, processor: Processor) -> Result<PathBuf, Failure> {
    let (tools, name) = (workspace.target().join("tools"), format!("usr/bin/qemu-{}", processor.rust));
    let package = tools.join("packages/qemu-user");
    if !package.join(&name).exists() {
        // This QEMU is linked statically. Earlier releases lack a `prctl` that `hactl` needs.
        Apt::of_releases(&["trixie"], &tools)?.unpack(&package, &["qemu-user"], &[])?;
    }
    Ok(package.join(name))
}

/// A source package needs a compiler. pip builds it here, without optimisation.
pub(super) fn source_package(workspace: &Workspace, package: &Path) -> Result<(), Failure> {
    let folder = workspace.target().join("dist/from-source");
    deb::remove(&folder)?;
    let environment = Environment::create(Path::new("python3"), folder.clone())?;
    let mut pip = environment.pip();
    pip.arg("--no-cache-dir").arg(package).env("CARGO_TARGET_DIR", hatk::own(workspace, "from-source"));
    command::run(pip.env("MATURIN_PEP517_ARGS", "--profile dev"))?;
    wheel::run_first_program(workspace, &environment, &folder)
}
