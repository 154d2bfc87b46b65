//! Lints all Python files, and checks the types of those that are no tests.

use std::path::PathBuf;
use std::process::Command;

use crate::command;
use crate::failure::Failure;
use crate::stage::Verdict;
use crate::workspace::Workspace;

/// Pinned, so that a new rule fails no commit that has not changed.
const TOOLS: [&str; 2] = ["ruff==0.17.8", "mypy==2.5.0"];

pub(crate) fn run(workspace: &Workspace) -> Result<Verdict, Failure> {
    let environment = workspace.target().join("tools/python");
    let tool = |name: &str| {
        let mut command = Command::new(environment.join("bin").join(name));
        command.current_dir(workspace.root());
        command
    };
    if !command::succeeds(tool("pip").arg("--version")) {
        command::run(Command::new("python3").args(["-m", "venv"]).arg(&environment))
            .map_err(Failure::because("make a virtual environment (Debian has it in python3-venv)"))?;
    }
    command::run(tool("pip").args(["install", "--quiet", "--disable-pip-version-check"]).args(TOOLS))?;

    let mut files: Vec<PathBuf> = workspace.files()?;
    files.retain(|file| file.extension().is_some_and(|extension| extension == "py"));
    command::run(tool("ruff").args(["check", "--no-cache"]).args(&files))?;
    files.retain(|file| file.iter().all(|folder| folder != "tests"));
    command::run(tool("mypy").args(["--strict", "--cache-dir"]).arg(environment.join("cache")).args(&files))?;
    Ok(Verdict::Passed)
}
