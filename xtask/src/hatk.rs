//! Builds and tests `hatk`, the Python package in `ha-python/`.
//!
//! The stage that runs for each merge needs no wheel. It takes the library from the test build, and
//! lays the package out in a folder as an installer would.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;

use crate::failure::Failure;
use crate::python::Environment;
use crate::stage::{Tier, Verdict};
use crate::workspace::{Workspace, missing_is_a_failure};
use crate::{command, conda, dist, executables, released, second_try, setup};

pub(crate) const FOLDER: &str = "ha-python";

/// The tooz release that StackStorm uses, and the one dependency that must be older for it.
const OLD_TOOZ: [&str; 2] = ["tooz==6.3.0", "oslo.utils==8.2.0"];
/// The additional Python versions to test on, each with its requirements. The first is the minimum
/// set by `requires-python` and by the PyO3 feature.
const PYTHONS: [(&str, &str); 2] = [("3.9", "requirements-oldest.txt"), ("3.13", "requirements.txt")];
const SERVERS: [&str; 3] = ["redis-server", "postgres-15", "mariadbd"];
const FURTHER_SERVERS: [&str; 2] = ["etcd", "zookeeper"];
/// Pytest filters that split the tests into two halves of similar duration.
const HALVES: [&str; 2] = ["tooz", "not tooz"];

/// Runs a sample of the tests on a file and on Redis, and a few on PostgreSQL and MariaDB. The full tier
/// runs all of them on all stores, with the full iteration counts.
pub(crate) fn stage(workspace: &Workspace, tier: Tier) -> Result<Verdict, Failure> {
    setup::fetch(workspace, &SERVERS)?;
    if tier == Tier::Full {
        setup::fetch(workspace, &FURTHER_SERVERS)?;
    }
    let (environment, built) =
        beside(|| test_environment(workspace), || executables::build_products(workspace));
    let (environment, site) = (environment?, built.and_then(|()| lay_out(workspace, "debug"))?);
    let python = || {
        let mut python = python_for_tests(workspace, &environment);
        python.env("PYTHONPATH", &site);
        match tier {
            Tier::Ci => python.env("HA_TEST_SAMPLE", workspace.sample().share_of_scripts()),
            Tier::Full | Tier::Matrix => python.env("HA_TEST_ALL", "1"),
        };
        python
    };
    let late = run_tests(workspace, python)?;
    command::run(python().args(["-m", "mypy.stubtest", "--concise", "hatk._native"]))?;
    Ok(Verdict::passed_with(late))
}

/// Runs the tests on a file and on Redis, on the oldest supported Python and on a recent one.
pub(crate) fn pythons_stage(workspace: &Workspace) -> Result<Verdict, Failure> {
    setup::fetch(workspace, &SERVERS)?;
    // This also installs the old tooz.
    test_environment(workspace)?;
    executables::build_products(workspace)?;
    let site = lay_out(workspace, "debug")?;
    on_other_pythons(workspace, |version, python, requirements| {
        let environment = Environment::create(python, own(workspace, &format!("environment-{version}")))?;
        let requirements = workspace.root().join(FOLDER).join("tests").join(requirements);
        command::run(environment.pip().arg("-r").arg(requirements))?;
        run_tests(workspace, || {
            let mut python = python_for_tests(workspace, &environment);
            python.env("PYTHONPATH", &site);
            python
        })
    })
}

/// Builds the code that macOS uses instead of the Linux code, and runs the tests on it.
pub(crate) fn portable_stage(workspace: &Workspace) -> Result<Verdict, Failure> {
    setup::fetch(workspace, &[SERVERS.as_slice(), &FURTHER_SERVERS].concat())?;
    let environment = test_environment(workspace)?;
    // Different flags would make cargo rebuild the shared target directory.
    let target = workspace.target().join("portable");
    let mut cargo = workspace.cargo(["build", "--locked", "--package", FOLDER]);
    command::run(cargo.env("CARGO_TARGET_DIR", target).env("RUSTFLAGS", "--cfg ha_portable"))?;
    let site = lay_out(workspace, "portable/debug")?;
    let late = run_tests(workspace, || {
        let mut python = python_for_tests(workspace, &environment);
        python.env("PYTHONPATH", &site).env("HA_TEST_PORTABLE", "1");
        python
    })?;
    Ok(Verdict::passed_with(late))
}

/// Builds the package for release, and returns the command of a script in `benches`.
pub(crate) fn benchmark(workspace: &Workspace, script: Benchmark) -> Result<Command, Failure> {
    let (script, servers, environment): (_, &[&str], _) = match script {
        Benchmark::Outages => ("outages", &["redis-server", "etcd"], test_environment(workspace)?),
        Benchmark::Workers => ("workers", &["redis-server"], peers_environment(workspace)?),
    };
    setup::fetch(workspace, servers)?;
    script_on(release(workspace)?, script, workspace, &environment)
}

/// The command that times each recipe through Rust, Python and `hactl`, on `stores` or else on Redis.
pub(crate) fn interfaces(workspace: &Workspace, stores: &[&str]) -> Result<Command, Failure> {
    setup::fetch(workspace, &[SERVERS.as_slice(), &FURTHER_SERVERS].concat())?;
    let programs = build_as_packages(workspace)?;
    let environment = test_environment(workspace)?;
    let mut python = script_on(lay_out(workspace, "release")?, "interfaces", workspace, &environment)?;
    python.arg(programs.join("bench-recipes")).arg(programs.join("hactl"));
    python.args(if stores.is_empty() { &["redis"] } else { stores });
    Ok(python)
}

/// The command that times Python and `hactl` beside other tools, and beside the last release.
pub(crate) fn defaults(workspace: &Workspace) -> Result<Command, Failure> {
    setup::fetch(workspace, &["redis-server", "etcd", "etcdctl", "postgres-15"])?;
    let programs = build_as_packages(workspace)?;
    let older = release_of(workspace, &released::sources(workspace)?)?;
    let environment = test_environment(workspace)?;
    let mut python = script_on(lay_out(workspace, "release")?, "defaults", workspace, &environment)?;
    python.arg(programs.join("hactl")).arg(older);
    Ok(python)
}

/// Builds `hactl` and this package with the features of the packages. Returns their folder.
fn build_as_packages(workspace: &Workspace) -> Result<PathBuf, Failure> {
    let mut cargo = workspace.cargo(["build", "--locked", "--release", dist::FEATURES]);
    cargo.args(["--package", FOLDER, "--package", "hactl"]).env("PROTOC", setup::protoc(workspace)?);
    command::run(&mut cargo)?;
    Ok(workspace.target().join("release"))
}

/// The command of a script in `benches`, with the package in `site`.
fn script_on(
    site: PathBuf,
    script: &str,
    workspace: &Workspace,
    environment: &Environment,
) -> Result<Command, Failure> {
    let path = [site, workspace.root().join(FOLDER).join("tests")];
    let mut python = python_for_tests(workspace, environment);
    python.env("PYTHONPATH", std::env::join_paths(path).map_err(Failure::because("set PYTHONPATH"))?);
    python.arg(format!("benches/{script}.py"));
    Ok(python)
}

/// Builds the package for benchmarks, and returns its folder for `PYTHONPATH`.
pub(crate) fn release(workspace: &Workspace) -> Result<PathBuf, Failure> {
    command::run(&mut workspace.cargo(["build", "--locked", "--release", "--package", FOLDER]))?;
    lay_out(workspace, "release")
}

/// Like [`release`], for the extracted `tree` of an earlier release.
pub(crate) fn release_of(workspace: &Workspace, tree: &Path) -> Result<PathBuf, Failure> {
    // The file of a `cdylib` has no hash in its name. In a shared folder it would replace the current one.
    let target = tree.join("target");
    let mut cargo = workspace.cargo(["build", "--release", "--package", FOLDER]);
    command::run(cargo.current_dir(tree).env("CARGO_TARGET_DIR", &target))?;
    let site = tree.join(FOLDER).join("python");
    complete(&site, tree, &target.join("release"))
        .map_err(Failure::because(format!("write {}", site.display())))?;
    Ok(site)
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Benchmark {
    Outages,
    Workers,
}

fn peers_environment(workspace: &Workspace) -> Result<Environment, Failure> {
    let environment = Environment::create(Path::new("python3"), own(workspace, "peers"))?;
    let requirements = workspace.root().join(FOLDER).join("benches/requirements.txt");
    // arq requires an older redis-py than Celery accepts, but works with the newer one.
    command::run(environment.pip().args(["--no-deps", "-r"]).arg(requirements))?;
    Ok(environment)
}

/// Runs both halves at once. That can delay real-time tests, so those that time out are retried
/// once. Returns their names.
fn run_tests(workspace: &Workspace, python: impl Fn() -> Command + Sync) -> Result<Vec<String>, Failure> {
    let cache = |half: usize| own(workspace, &format!("pytest-{half}"));
    let half_of_tests = |half: usize| {
        let mut pytest = pytest(python(), &cache(half));
        pytest.args(["-k", HALVES[half]]);
        pytest
    };
    let first_try = |half| second_try::first_of_pytest(half_of_tests(half), &cache(half));
    let first_tries: [_; 2] = beside(|| first_try(0), || first_try(1)).into();
    let mut late = Vec::new();
    for (half, first) in first_tries.into_iter().enumerate() {
        late.extend(second_try::run_pytest(first?, half_of_tests(half), &cache(half))?);
    }
    Ok(late)
}

pub(crate) fn pytest(mut python: Command, cache: &Path) -> Command {
    python.args(["-m", "pytest", "--quiet", "-o"]).arg(format!("cache_dir={}", cache.display()));
    python
}

pub(crate) fn test_environment(workspace: &Workspace) -> Result<Environment, Failure> {
    let environment = Environment::create(Path::new("python3"), own(workspace, "environment"))?;
    command::run(
        environment.pip().arg("-r").arg(workspace.root().join(FOLDER).join("tests/requirements.txt")),
    )?;
    let old = own(workspace, OLD_TOOZ[0]);
    if !old.join("tooz").exists() {
        command::run(environment.pip().arg("--no-deps").args(OLD_TOOZ).arg("--target").arg(old))?;
    }
    Ok(environment)
}

pub(crate) fn python_for_tests(workspace: &Workspace, environment: &Environment) -> Command {
    let tools = std::env::var_os("HA_TEST_TOOLS").map_or(workspace.target().join("tools/bin"), PathBuf::from);
    let mut python = environment.tool("python");
    python.current_dir(workspace.root().join(FOLDER)).env("HA_TEST_TOOLS", tools);
    python.env("HA_TEST_HACTL", workspace.target().join("debug/hactl"));
    python.env("HA_TEST_OLD_TOOZ", own(workspace, OLD_TOOZ[0]));
    // Python, mypy and tooz would write their caches into the sources or the home directory.
    for cache in ["PYTHONPYCACHEPREFIX", "MYPY_CACHE_DIR", "XDG_CACHE_HOME"] {
        python.env(cache, own(workspace, "cache"));
    }
    // Without compiled modules, each of the many processes of the tests takes seconds to start.
    python.env_remove("PYTHONDONTWRITEBYTECODE");
    // A variable of the caller must not shorten a run that counts as whole.
    python.env_remove("HA_TEST_SAMPLE");
    python
}

/// Copies the package with its entry points and the library in `target/{profile}`. Returns the
/// folder for `PYTHONPATH`.
fn lay_out(workspace: &Workspace, profile: &str) -> Result<PathBuf, Failure> {
    let (site, sources) = (own(workspace, profile), Path::new(FOLDER).join("python"));
    let files = workspace.files()?;
    let copy = || -> std::io::Result<()> {
        drop(fs::remove_dir_all(&site));
        for (file, inside) in files.iter().filter_map(|file| Some((file, file.strip_prefix(&sources).ok()?)))
        {
            fs::create_dir_all(site.join(inside).with_file_name(""))?;
            fs::copy(workspace.root().join(file), site.join(inside))?;
        }
        complete(&site, workspace.root(), &workspace.target().join(profile))
    };
    copy().map_err(Failure::because(format!("lay the package out in {}", site.display())))?;
    Ok(site)
}

/// Adds the library in the folder `built`, and the entry points of `tree`, to the sources in `site`.
fn complete(site: &Path, tree: &Path, built: &Path) -> std::io::Result<()> {
    fs::copy(built.join("libhatk_native.so"), site.join("hatk/_native.abi3.so"))?;
    let project = fs::read_to_string(tree.join(FOLDER).join("pyproject.toml"))?;
    let metadata = site.join("hatk-0.dist-info");
    fs::create_dir_all(&metadata)?;
    fs::write(metadata.join("METADATA"), "Name: hatk\nVersion: 0\n")?;
    fs::write(metadata.join("entry_points.txt"), entry_points(&project))
}

/// The entry points of `pyproject.toml`, in the form of `entry_points.txt`.
fn entry_points(project: &str) -> String {
    let groups = project.split("\n[project.entry-points.").skip(1);
    groups
        .map(|group| format!("[{}\n", group.split("\n\n").next().unwrap_or(group).replace('"', "")))
        .collect()
}

/// Calls `check` with the version, the program and the requirements of each of [`PYTHONS`]. It
/// returns the tests that needed a retry.
pub(crate) fn on_other_pythons(
    workspace: &Workspace,
    check: impl Fn(&str, &Path, &str) -> Result<Vec<String>, Failure>,
) -> Result<Verdict, Failure> {
    let (mut late, mut skipped) = (Vec::new(), None);
    for (version, requirements) in PYTHONS {
        let Some(python) = python_of(workspace, version)? else {
            let why = format!("the tests on Python {version} need python{version} or micromamba");
            if missing_is_a_failure() {
                return Err(Failure::new(why));
            }
            skipped = Some(Verdict::Skipped(why));
            continue;
        };
        let tests = check(version, &python, requirements)?;
        late.extend(tests.iter().map(|test| format!("Python {version} {test}")));
    }
    Ok(skipped.filter(|_| late.is_empty()).unwrap_or_else(|| Verdict::passed_with(late)))
}

fn python_of(workspace: &Workspace, version: &str) -> Result<Option<PathBuf>, Failure> {
    let name = format!("python{version}");
    if command::succeeds(Command::new(&name).arg("--version")) {
        return Ok(Some(name.into()));
    }
    let environment = conda::environment(workspace, &name, &[format!("python={version}")])?;
    Ok(environment.map(|folder| folder.join("bin").join(name)))
}

pub(crate) fn own(workspace: &Workspace, name: &str) -> PathBuf {
    workspace.target().join("hatk").join(name)
}

fn beside<A: Send, B>(one: impl FnOnce() -> A + Send, other: impl FnOnce() -> B) -> (A, B) {
    thread::scope(|scope| {
        let (one, other) = (scope.spawn(one), other());
        (one.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)), other)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_group_of_entry_points_is_listed() {
        let project = "name = \"hatk\"\n[project.entry-points.a]\n\"b\" = \"c\"\n\n# Two\n\
                       [project.entry-points.\"d.e\"]\n\"ha+zk\" = \"f:G\"\n\n[tool]\nh = 1\n";
        assert_eq!(entry_points(project), "[a]\nb = c\n[d.e]\nha+zk = f:G\n");
    }
}
