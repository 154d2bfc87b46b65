//! Lints all Python files, type-checks those that are not tests, and tests the scripts of the examples.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::failure::Failure;
use crate::stage::Verdict;
use crate::workspace::{Workspace, missing_is_a_failure};
use crate::{command, hatk};

/// Pinned, so that a new lint rule cannot fail an unchanged commit. mypy reads the types of pytest,
/// tooz, psycopg and redis-py.
const TOOLS: [&str; 6] =
    ["ruff==0.17.8", "mypy==2.5.0", "pytest==9.2.0", "tooz==9.2.0", "psycopg==3.3.11", "redis==8.2.1"];

/// The parts of the package that mypy checks. The benchmark imports `servers.py`.
const TYPED: [&str; 5] = ["python/hatk", "examples", "benches", "tests/servers.py", "tests/typed_usage.py"];

pub(crate) fn run(workspace: &Workspace) -> Result<Verdict, Failure> {
    if !missing_is_a_failure() && !command::succeeds(Command::new("python3").arg("--version")) {
        return Ok(Verdict::Skipped("the lints of Python files need python3".to_owned()));
    }
    let environment = Environment::create(Path::new("python3"), workspace.target().join("tools/python"))?;
    command::run(environment.pip().args(TOOLS))?;
    let tool = |name: &str, folder: &str| {
        let mut command = environment.tool(name);
        command.current_dir(workspace.root().join(folder));
        command.env("MYPY_CACHE_DIR", environment.0.join("cache"));
        command
    };

    let mut files: Vec<PathBuf> = workspace.files()?;
    files.retain(|file| is_python(file));
    command::run(tool("ruff", "").args(["check", "--no-cache"]).args(&files))?;
    command::run(tool("ruff", hatk::FOLDER).args(["format", "--check", "--no-cache"]))?;
    files.retain(|file| !file.starts_with(hatk::FOLDER) && file.iter().all(|folder| folder != "tests"));
    command::run(tool("mypy", "").arg("--strict").args(&files))?;
    command::run(tool("mypy", hatk::FOLDER).arg("--strict").args(TYPED))?;
    // Use a separate cache, because each platform would overwrite the other's.
    let mut for_macos = tool("mypy", hatk::FOLDER);
    for_macos.env("MYPY_CACHE_DIR", environment.0.join("cache-darwin"));
    command::run(for_macos.args(["--strict", "--platform=darwin", "python/hatk"]))?;
    let mut pytest = tool("python", "examples/deploy/tests");
    command::run(pytest.args(["-B", "-m", "pytest", "--quiet", "-p", "no:cacheprovider"]))?;
    Ok(Verdict::Passed)
}

pub(crate) fn is_python(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension == "py" || extension == "pyi")
}

/// A virtual environment.
#[derive(Debug)]
pub(crate) struct Environment(PathBuf);

impl Environment {
    /// Creates an environment for `python` in `folder`, unless it exists.
    pub(crate) fn create(python: &Path, folder: PathBuf) -> Result<Self, Failure> {
        let environment = Self(folder);
        if !command::succeeds(environment.tool("pip").arg("--version")) {
            command::run(Command::new(python).args(["-m", "venv"]).arg(&environment.0))
                .map_err(Failure::because("make a virtual environment (Debian has it in python3-venv)"))?;
        }
        Ok(environment)
    }

    pub(crate) fn tool(&self, name: &str) -> Command {
        Command::new(self.0.join("bin").join(name))
    }

    /// A `pip install` command, to which the caller adds the packages.
    pub(crate) fn pip(&self) -> Command {
        let mut pip = self.tool("pip");
        pip.args(["install", "--quiet", "--disable-pip-version-check", "--no-compile"]);
        pip
    }
}
