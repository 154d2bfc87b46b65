//! Installs `hatk` as its users do, and runs the first program of its README outside the workspace.

use std::fs;
use std::path::{Path, PathBuf};

use crate::command;
use crate::failure::Failure;
use crate::hatk::{self, FOLDER};
use crate::python::Environment;
use crate::stage::Verdict;
use crate::workspace::Workspace;

pub(crate) const MATURIN: &str = "maturin==1.17.0";

/// Builds one wheel for release, and installs it on each Python.
pub(crate) fn from_wheel(workspace: &Workspace) -> Result<Verdict, Failure> {
    let outside = Outside::new();
    let tools = Environment::create(Path::new("python3"), outside.0.join("tools"))?;
    command::run(tools.pip().arg(MATURIN))?;
    let (mut maturin, wheels) = (tools.tool("maturin"), outside.0.join("wheels"));
    maturin.current_dir(workspace.root().join(FOLDER)).env("CARGO_TARGET_DIR", workspace.target());
    command::run(maturin.args(["build", "--release", "--out"]).arg(&wheels))?;
    let wheel = fs::read_dir(&wheels).ok().and_then(|mut wheels| wheels.next()?.ok());
    let wheel = wheel.ok_or_else(|| Failure::new("maturin has built no wheel"))?.path();

    let install = |name: &str, python: &Path| {
        let environment = Environment::create(python, outside.0.join(name))?;
        command::run(environment.pip().arg(&wheel))?;
        run_first_program(workspace, &environment, &outside.0)
    };
    install("default", Path::new("python3"))?;
    hatk::on_other_pythons(workspace, |version, python, _| install(version, python).map(|()| Vec::new()))
}

/// Builds the last commit with pip, without optimisation.
pub(crate) fn from_git(workspace: &Workspace) -> Result<Verdict, Failure> {
    let outside = Outside::new();
    let environment = Environment::create(Path::new("python3"), outside.0.join("default"))?;
    let mut pip = environment.pip();
    pip.arg(format!("git+file://{}#subdirectory={FOLDER}", workspace.root().display()));
    // Use a separate directory, so that cargo cannot mistake this build for one of the checkout.
    pip.env("CARGO_TARGET_DIR", hatk::own(workspace, "from-git"));
    command::run(pip.env("MATURIN_PEP517_ARGS", "--profile dev"))?;
    run_first_program(workspace, &environment, &outside.0).map(|()| Verdict::Passed)
}

pub(crate) fn run_first_program(
    workspace: &Workspace,
    environment: &Environment,
    folder: &Path,
) -> Result<(), Failure> {
    let readme = workspace.root().join(FOLDER).join("README.md");
    let readme = fs::read_to_string(readme).map_err(Failure::because("read the README"))?;
    let program = readme.split("```python\n").nth(1).and_then(|rest| rest.split("```").next());
    let program = program.ok_or_else(|| Failure::new("the README of hatk has no program"))?;
    let program = program.replace("local:///tmp/", &format!("local://{}/", folder.display()));
    command::run(environment.tool("python").current_dir(folder).args(["-c", &program]))
}

/// A folder outside the workspace, which is removed with this value.
struct Outside(PathBuf);

impl Outside {
    fn new() -> Self {
        Self(std::env::temp_dir().join(format!("hatk-wheel-{}", std::process::id())))
    }
}

impl Drop for Outside {
    fn drop(&mut self) {
        drop(fs::remove_dir_all(&self.0));
    }
}
