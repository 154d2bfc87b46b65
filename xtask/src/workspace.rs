use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::failure::Failure;
use crate::manifest::Manifest;

/// The workspace that xtask was started in.
#[derive(Debug)]
pub(crate) struct Workspace {
    root: PathBuf,
    /// The folders of the members, relative to the root, in the order of `manifests`.
    directories: Vec<String>,
    manifests: Vec<Manifest>,
}

impl Workspace {
    pub(crate) fn load() -> Result<Self, Failure> {
        // Asked at run time: the binary may be older than the directory that it lies in.
        let Some(package) = std::env::var_os("CARGO_MANIFEST_DIR") else {
            return Err(Failure::new("the workspace is unknown; start this as `cargo xtask`"));
        };
        let root = Path::new(&package).parent().unwrap_or(Path::new(".")).to_path_buf();
        let root_manifest = Manifest::parse(&read(&root.join("Cargo.toml"))?);
        let directories = member_directories(&root, &root_manifest)?;
        let mut manifests = Vec::new();
        for directory in &directories {
            manifests.push(Manifest::parse(&read(&root.join(directory).join("Cargo.toml"))?));
        }
        Ok(Self { root, directories, manifests })
    }

    pub(crate) fn root(&self) -> &Path {
        &self.root
    }

    /// The manifests of the members.
    pub(crate) fn manifests(&self) -> &[Manifest] {
        &self.manifests
    }

    /// Where cargo builds, and the only place that xtask writes to.
    pub(crate) fn target(&self) -> PathBuf {
        match std::env::var_os("CARGO_TARGET_DIR") {
            Some(directory) => self.root.join(directory),
            None => self.root.join("target"),
        }
    }

    /// `cargo` in the root of the workspace.
    pub(crate) fn cargo<I: IntoIterator<Item: AsRef<OsStr>>>(&self, arguments: I) -> Command {
        let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
        command.current_dir(&self.root).args(arguments);
        // `cargo run` has set these for xtask. The build script of `ring` watches them, so a change
        // between `cargo test` and `cargo xtask` would compile all that depends on it again.
        let is_of_xtask = |name: &str| name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_");
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_str().is_some_and(is_of_xtask)) {
            command.env_remove(name);
        }
        command
    }

    /// `cargo` on all members with all features, and with a lock file that it may not change.
    pub(crate) fn cargo_on_all(&self, subcommand: &[&str]) -> Command {
        let mut command = self.cargo(subcommand);
        command.args(["--locked", "--workspace", "--all-features"]);
        command
    }

    /// The names of the integration tests of all members: those that a manifest names, and files below `tests/`.
    pub(crate) fn test_targets(&self) -> Result<Vec<String>, Failure> {
        let files = self.files()?;
        let mut names = Vec::new();
        for (directory, manifest) in self.directories.iter().zip(&self.manifests) {
            let tests = Path::new(directory).join("tests");
            let named: Vec<&str> = manifest
                .table("[test]")
                .filter(|(key, _)| *key == "path")
                .map(|(_, path)| path.trim_matches('"'))
                .collect();
            names.extend(
                manifest
                    .table("[test]")
                    .filter(|(key, _)| *key == "name")
                    .map(|(_, name)| name.trim_matches('"').to_owned()),
            );
            for file in files.iter().filter(|file| file.starts_with(&tests)) {
                let is_named = named.iter().any(|path| Path::new(directory).join(path) == **file);
                names.extend(test_name(&tests, file).filter(|_| !is_named));
            }
        }
        names.sort();
        names.dedup();
        Ok(names)
    }

    /// The package that `file`, relative to the root, belongs to.
    pub(crate) fn package_of(&self, file: &Path) -> Option<&str> {
        let at = self.directories.iter().position(|directory| file.starts_with(directory))?;
        self.manifests[at].package_name()
    }

    /// The files that belong to the project, relative to the root: what git tracks or would add; without git, all
    /// that is not build output.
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

/// Whether a missing tool or server is a failure (`HA_TEST_REQUIRE=1`) or only a line.
pub(crate) fn missing_is_a_failure() -> bool {
    std::env::var_os("HA_TEST_REQUIRE").is_some_and(|value| value == "1")
}

fn read(path: &Path) -> Result<String, Failure> {
    fs::read_to_string(path).map_err(Failure::because(format!("read {}", path.display())))
}

/// The name that cargo gives to the integration test in `file`, if it is the root of one.
fn test_name(tests: &Path, file: &Path) -> Option<String> {
    let below = file.strip_prefix(tests).ok()?;
    let parts: Vec<&str> = below.iter().filter_map(OsStr::to_str).collect();
    match parts[..] {
        [file] => file.strip_suffix(".rs").map(str::to_owned),
        [directory, "main.rs"] => Some(directory.to_owned()),
        _ => None,
    }
}

fn member_directories(root: &Path, manifest: &Manifest) -> Result<Vec<String>, Failure> {
    let mut directories = Vec::new();
    for member in manifest.strings("workspace", "members") {
        let Some(prefix) = member.strip_suffix('*') else {
            directories.push(member.to_owned());
            continue;
        };
        for name in names_in(root)? {
            if name.starts_with(prefix) && root.join(&name).join("Cargo.toml").is_file() {
                directories.push(name);
            }
        }
    }
    Ok(directories)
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
        let names: Vec<_> = workspace.manifests().iter().filter_map(Manifest::package_name).collect();
        assert!(names.contains(&"xtask") && names.contains(&"ha-core"), "{names:?}");
    }

    #[test]
    fn integration_tests_are_found_by_their_manifest_and_by_their_files() {
        let targets = Workspace::load().unwrap().test_targets().unwrap();
        for name in ["memory", "invariants", "observability", "redis_conformance", "local_faults"] {
            assert!(targets.iter().any(|target| target == name), "{name} is not in {targets:?}");
        }
        for name in ["main", "faults", "conformance", "native"] {
            assert!(!targets.iter().any(|target| target == name), "{name} is a path, not a name");
        }
    }

    #[test]
    fn a_file_belongs_to_the_package_in_whose_folder_it_lies() {
        let workspace = Workspace::load().unwrap();
        assert_eq!(workspace.package_of(Path::new("tests/src/lib.rs")), Some("ha-conformance"));
        assert_eq!(workspace.package_of(Path::new("README.md")), None);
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
