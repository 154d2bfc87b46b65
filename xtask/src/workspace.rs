use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use crate::command;
use crate::failure::Failure;
use crate::packages::{Kind, Package, Program};
use crate::sample::Sample;

/// The workspace that xtask was started in, and what all stages of one command share.
#[derive(Debug)]
pub(crate) struct Workspace {
    root: PathBuf,
    packages: OnceLock<Vec<Package>>,
    has_etcd_client: bool,
    sample: OnceLock<Sample>,
}

impl Workspace {
    pub(crate) fn load() -> Result<Self, Failure> {
        // Read at run time, because the directory may have moved since the binary was built.
        let Some(package) = std::env::var_os("CARGO_MANIFEST_DIR") else {
            return Err(Failure::new("the workspace is unknown; start this as `cargo xtask`"));
        };
        let root = Path::new(&package).parent().unwrap_or(Path::new(".")).to_path_buf();
        Ok(Self { root, packages: OnceLock::new(), has_etcd_client: false, sample: OnceLock::new() })
    }

    /// Builds with the feature `etcd-client`, as the packages do. That needs `protoc`, so the
    /// commands of the README do without it.
    pub(crate) fn with_etcd_client(self) -> Self {
        Self { has_etcd_client: true, ..self }
    }

    pub(crate) fn has_etcd_client(&self) -> bool {
        self.has_etcd_client
    }

    /// Runs `sample` instead of the sample of the commit that is checked out.
    pub(crate) fn with_sample(self, sample: Sample) -> Self {
        Self { sample: sample.into(), ..self }
    }

    pub(crate) fn sample(&self) -> &Sample {
        self.sample.get_or_init(|| Sample::of_head(&self.root))
    }

    pub(crate) fn root(&self) -> &Path {
        &self.root
    }

    /// Cargo's target directory, which is the only place that xtask writes to.
    pub(crate) fn target(&self) -> PathBuf {
        match std::env::var_os("CARGO_TARGET_DIR") {
            Some(directory) => self.root.join(directory),
            None => self.root.join("target"),
        }
    }

    /// A string from `[workspace.package]`, such as `version`. It is empty if it is not set.
    pub(crate) fn setting(&self, key: &str) -> Result<String, Failure> {
        let manifest = self.manifest()?;
        Ok(manifest["workspace"]["package"]
            .get(key)
            .and_then(toml::Value::as_str)
            .unwrap_or_default()
            .to_owned())
    }

    /// The root manifest.
    pub(crate) fn manifest(&self) -> Result<toml::Table, Failure> {
        let text = fs::read_to_string(self.root.join("Cargo.toml"));
        text.map_err(Failure::because("read Cargo.toml"))?
            .parse()
            .map_err(Failure::because("parse Cargo.toml"))
    }

    /// `cargo` in the root of the workspace.
    pub(crate) fn cargo<I: IntoIterator<Item: AsRef<OsStr>>>(&self, arguments: I) -> Command {
        let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
        command.current_dir(&self.root).args(arguments);
        // `cargo run` has set these for xtask. The build script of `ring` watches them, so
        // switching between `cargo test` and `cargo xtask` would recompile all its dependents.
        let is_of_xtask = |name: &str| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_");
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_str().is_some_and(is_of_xtask)) {
            command.env_remove(name);
        }
        command
    }

    /// `cargo` on the default members, with a lock file that it may not change.
    ///
    /// The tests enable every feature that needs no extra tool.
    pub(crate) fn cargo_on_all(&self, subcommand: &[&str]) -> Command {
        let mut command = self.cargo(subcommand);
        command.arg("--locked");
        command
    }

    /// The members as cargo sees them.
    pub(crate) fn packages(&self) -> Result<&[Package], Failure> {
        if let Some(packages) = self.packages.get() {
            return Ok(packages);
        }
        let packages = self.packages_in(&self.root)?;
        Ok(self.packages.get_or_init(|| packages))
    }

    /// The members of the workspace in `root`.
    pub(crate) fn packages_in(&self, root: &Path) -> Result<Vec<Package>, Failure> {
        let mut cargo = self.cargo(["metadata", "--no-deps", "--format-version=1"]);
        let metadata = command::capture(cargo.current_dir(root))?;
        Ok(Package::all_of(
            &serde_json::from_str(&metadata).map_err(Failure::because("read `cargo metadata`"))?,
        ))
    }

    /// The test programs of all members.
    pub(crate) fn programs(&self) -> Result<impl Iterator<Item = &Program>, Failure> {
        Ok(self.packages()?.iter().flat_map(|package| &package.programs))
    }

    /// The integration test called `name`, or the unit tests of that library.
    pub(crate) fn program(&self, name: &str) -> Result<&Program, Failure> {
        let found = self.programs()?.find(|program| program.kind != Kind::Binary && program.name == name);
        found.ok_or_else(|| Failure::new(format!("no package has a test program `{name}`")))
    }

    /// The file for the output of work that runs in the background.
    pub(crate) fn log(&self, name: &str) -> PathBuf {
        self.target().join(format!("{name}.log"))
    }

    /// The project's files, relative to the root: those that git tracks or would add. Without git,
    /// all files except build output.
    pub(crate) fn files(&self) -> Result<Vec<PathBuf>, Failure> {
        let mut git = Command::new("git");
        git.current_dir(&self.root).args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"]);
        let mut files: Vec<PathBuf> = match git.output() {
            Ok(output) if output.status.success() => {
                let names = String::from_utf8_lossy(&output.stdout).into_owned();
                names.split_terminator('\0').map(PathBuf::from).collect()
            }
            _ => {
                let mut found = Vec::new();
                walk(&self.root, Path::new(""), &mut found)?;
                found
            }
        };
        files.retain(|file| self.root.join(file).is_file());
        files.sort();
        files.dedup();
        Ok(files)
    }
}

/// Whether a missing tool or server is a failure (`HA_TEST_REQUIRE=1`) or only a notice.
pub(crate) fn missing_is_a_failure() -> bool {
    std::env::var_os("HA_TEST_REQUIRE").is_some_and(|value| value == "1")
}

fn walk(root: &Path, below: &Path, found: &mut Vec<PathBuf>) -> Result<(), Failure> {
    for name in names_in(&root.join(below))? {
        let path = below.join(&name);
        if root.join(&path).is_file() {
            found.push(path);
        } else if name != ".git" && !name.starts_with("target") {
            walk(root, &path, found)?;
        }
    }
    Ok(())
}

fn names_in(directory: &Path) -> Result<Vec<String>, Failure> {
    let attempt = || format!("list {}", directory.display());
    let mut names = Vec::new();
    for entry in fs::read_dir(directory).map_err(Failure::because(attempt()))? {
        let entry = entry.map_err(Failure::because(attempt()))?;
        names.push(entry.file_name().to_string_lossy().into_owned());
    }
    names.sort();
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_crate_is_a_member_of_the_workspace_it_loads() {
        let workspace = Workspace::load().unwrap();
        let names: Vec<_> = workspace.packages().unwrap().iter().map(|package| &*package.name).collect();
        assert!(names.contains(&"xtask") && names.contains(&"ha-core"), "{names:?}");
    }

    #[test]
    fn the_walk_without_git_finds_sources_and_no_build_output() {
        let workspace = Workspace::load().unwrap();
        let mut found = Vec::new();
        walk(workspace.root(), Path::new(""), &mut found).unwrap();
        assert!(found.contains(&PathBuf::from("xtask/src/workspace.rs")));
        assert!(!found.iter().any(|path| path.starts_with("target") || path.starts_with(".git/")));
    }
}
