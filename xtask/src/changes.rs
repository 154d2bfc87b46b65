//! Maps the changed files to the checks that they can break.

use std::collections::BTreeSet;
use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::failure::Failure;
use crate::packages::{Kind, Package, Program, dependents, is_test_code};
use crate::stage::{Tier, group_of};
use crate::suite::{ONLY_IN_SOAKS, SUITES};
use crate::workspace::Workspace;
use crate::{alerts, api, command};

/// The checks that some changed files can break.
#[derive(Debug, Default)]
pub(crate) struct Changes<'a> {
    /// The names of the stages.
    pub(crate) lints: BTreeSet<&'static str>,
    /// Programs of `cargo xtask test`, and slower ones whose own files have changed.
    pub(crate) programs: BTreeSet<&'a Program>,
    /// The folders of the packages whose docs have examples to run.
    pub(crate) docs: BTreeSet<&'a Path>,
    /// The `ci` stages whose slower tests use the changed code.
    pub(crate) beyond: BTreeSet<&'static str>,
}

impl<'a> Changes<'a> {
    /// Collects the changes since `commit`, including untracked files.
    pub(crate) fn since(workspace: &'a Workspace, commit: &str) -> Result<Self, Failure> {
        let mut files = Vec::new();
        let changed = ["diff", "--name-only", "--no-renames", "-z", commit, "--"];
        for arguments in [&changed[..], &["ls-files", "--others", "--exclude-standard", "-z"]] {
            let names =
                command::capture(Command::new("git").current_dir(workspace.root()).args(arguments))
                    .map_err(Failure::because("list the changed files (`cargo xtask test` needs no git)"))?;
            files.extend(names.split_terminator('\0').map(PathBuf::from));
        }
        Self::of(workspace, &files)
    }

    fn of(workspace: &'a Workspace, files: &[PathBuf]) -> Result<Self, Failure> {
        let (packages, inclusions) = (workspace.packages()?, inclusions(workspace)?);
        let mut changes = Self::default();
        for file in files {
            changes.lints.extend(lints_of(file));
            let real = workspace.root().join(file).canonicalize().ok();
            let includers = inclusions.iter().filter(|(included, _)| Some(included) == real.as_ref());
            let includers: Vec<&Path> = includers.map(|(_, includer)| includer.as_path()).collect();
            if has_extension(file, "md") {
                includers.iter().for_each(|includer| changes.add_page(packages, includer));
                if file.starts_with("docs") || file == Path::new("README.md") {
                    changes.programs.insert(workspace.program("manual_samples")?);
                }
            } else if has_extension(file, "rs") || includers.is_empty() {
                changes.add_code(packages, file);
            } else {
                includers.iter().for_each(|includer| changes.add_code(packages, includer));
            }
        }
        Ok(changes)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.lints.is_empty()
    }

    /// Adds the checks for a changed page that `includer` includes in its docs or reads in a test.
    fn add_page(&mut self, packages: &'a [Package], includer: &Path) {
        let Some(package) = package_of(packages, includer) else { return };
        // The library of `hactl` includes pages only in its unit tests.
        let has_pages_in_docs = package.library.is_some() && package.name != "hactl";
        if includer.starts_with(package.folder.join("tests")) {
            self.add_test(package, includer);
        } else if has_pages_in_docs {
            self.lints.insert("doc");
            self.docs.insert(&package.folder);
        } else {
            self.add_unit_tests(package);
        }
    }

    fn add_code(&mut self, packages: &'a [Package], file: &Path) {
        let Some(package) = package_of(packages, file) else {
            if is_manifest(file) || file.starts_with(".cargo") {
                packages.iter().for_each(|package| self.add_library(packages, package));
            }
            return;
        };
        let inside = file.strip_prefix(&package.folder).unwrap_or(file);
        let is_of_hatk = crate::python::is_python(file) && package.name == crate::hatk::FOLDER;
        let is_for_browser = inside.starts_with("tests") && package.name == crate::console::FOLDER;
        if is_of_hatk || is_for_browser {
            self.add_stages(package);
        } else if inside.starts_with("tests") {
            self.add_test(package, file);
        } else if is_test_code(inside) {
            self.add_unit_tests(package);
        } else if inside.starts_with("src") || is_manifest(file) {
            self.add_library(packages, package);
        } else if !inside.starts_with("benches") {
            // For example the settings files of the examples, which their slower tests read.
            self.add_stages(package);
        }
    }

    fn add_library(&mut self, packages: &'a [Package], changed: &'a Package) {
        self.lints.insert("doc");
        self.add_unit_tests(changed);
        // A macro, a derive or a re-export can change a public item from any line of a library.
        if changed.is_published && changed.library.is_some() {
            self.lints.insert("api");
        }
        for package in dependents(packages, &changed.name) {
            self.programs.extend(package.programs.iter().filter(|program| program.is_quick));
            self.docs.extend(package.library.is_some().then_some(package.folder.as_path()));
            self.add_stages(package);
        }
        if matches!(changed.name.as_str(), "ha-core" | "ha-conformance") {
            self.beyond.insert("sim");
        }
    }

    fn add_unit_tests(&mut self, package: &'a Package) {
        self.programs.extend(package.programs.iter().filter(|program| program.kind != Kind::Integration));
    }

    /// Adds the program that `file` belongs to. A helper belongs to all integration tests of its
    /// package.
    fn add_test(&mut self, package: &'a Package, file: &Path) {
        let tests = package.programs.iter().filter(|program| program.kind == Kind::Integration);
        let owns = |program: &Program| {
            let folder = program.source.parent().filter(|_| program.source.ends_with("main.rs"));
            file.starts_with(folder.unwrap_or(&program.source))
        };
        let is_helper = !tests.clone().any(owns);
        let chosen = tests.filter(|program| is_helper || owns(program));
        let runs_elsewhere = |name: &str| ONLY_IN_SOAKS.contains(&name) || name == crate::kerberos::PROGRAM;
        self.programs.extend(chosen.filter(|program| !runs_elsewhere(&program.name)));
    }

    fn add_stages(&mut self, package: &Package) {
        let is_own = |name: &str| package.programs.iter().any(|program| program.name == name);
        let suites = SUITES.iter().filter(|suite| suite.runs(Tier::Full).any(|run| is_own(run.program)));
        self.beyond.extend(suites.map(|suite| group_of(suite.stage)));
        self.beyond.extend((package.name == "ha-recipes").then_some("examples"));
        self.beyond.extend((package.name == crate::hatk::FOLDER).then_some("hatk"));
        self.beyond.extend((package.name == crate::console::FOLDER).then_some("console"));
    }
}

/// The lints that read `file` itself.
fn lints_of(file: &Path) -> Vec<&'static str> {
    let is_rust = has_extension(file, "rs");
    let lints = [
        ("tidy", true),
        ("fmt", is_rust || file.ends_with("rustfmt.toml")),
        ("clippy", is_rust || is_manifest(file) || file.ends_with("clippy.toml")),
        ("tree", is_manifest(file)),
        ("python", crate::python::is_python(file)),
        ("javascript", has_extension(file, "mjs")),
        ("alerts", file.starts_with(alerts::FOLDER)),
        ("api", file == Path::new(api::LISTING)),
    ];
    lints.into_iter().filter_map(|(name, is_needed)| is_needed.then_some(name)).collect()
}

/// The canonical path of each file that `include_str!` includes, and the including source file.
fn inclusions(workspace: &Workspace) -> Result<Vec<(PathBuf, PathBuf)>, Failure> {
    let mut inclusions = Vec::new();
    for source in workspace.files()?.into_iter().filter(|file| has_extension(file, "rs")) {
        let path = workspace.root().join(&source);
        let text =
            fs::read_to_string(&path).map_err(Failure::because(format!("read {}", source.display())))?;
        let names = text.split("include_str!(\"").skip(1).filter_map(|rest| rest.split('"').next());
        let included = names.filter_map(|name| path.with_file_name(name).canonicalize().ok());
        inclusions.extend(included.map(|included| (included, source.clone())));
    }
    Ok(inclusions)
}

pub(crate) fn package_of<'a>(packages: &'a [Package], file: &Path) -> Option<&'a Package> {
    let around = packages.iter().filter(|package| file.starts_with(&package.folder));
    around.max_by_key(|package| package.folder.components().count())
}

fn has_extension(file: &Path, extension: &str) -> bool {
    file.extension().is_some_and(|it| it == extension)
}

fn is_manifest(file: &Path) -> bool {
    file.ends_with("Cargo.toml") || file.ends_with("Cargo.lock")
}

impl fmt::Display for Changes<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let docs = self.docs.iter().map(|folder| format!("the docs of {}", folder.display()));
        let tests: Vec<String> =
            self.programs.iter().map(|program| program.name.clone()).chain(docs).collect();
        let tests = if tests.is_empty() { "none".to_owned() } else { tests.join(", ") };
        write!(f, "lints: {}\ntests: {tests}", Vec::from_iter(self.lints.iter().copied()).join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The lints and the tests for a change of `file` in this workspace.
    fn checks(file: &str) -> String {
        Changes::of(&Workspace::load().unwrap(), &[file.into()]).unwrap().to_string()
    }

    #[test]
    fn a_page_needs_only_the_checks_that_read_it() {
        assert_eq!(checks("CHANGELOG.md"), "lints: tidy\ntests: none");
        assert_eq!(checks("README.md"), "lints: tidy\ntests: manual_samples");
        assert_eq!(checks("docs/operating/serve.md"), "lints: tidy\ntests: hactl, manual_samples");
    }

    #[test]
    fn a_backend_needs_its_own_tests_and_those_of_its_users_and_no_others() {
        for file in ["ha-backend-redis/src/lib.rs", "ha-backend-redis/src/scripts/commit.lua"] {
            let checks = checks(file);
            for needed in ["doc", "ha_backend_redis", "redis_conformance", "hactl_scenarios", "connect"] {
                assert!(checks.contains(needed), "{file} needs {needed}: {checks}");
            }
            for needless in ["ha_core", "etcd", "memory", "sim", "redis_faults", "xtask", "tree"] {
                assert!(!checks.contains(needless), "{file} does not need {needless}: {checks}");
            }
        }
    }

    #[test]
    fn the_core_and_the_lock_file_reach_every_store() {
        for file in ["ha-core/src/lib.rs", "Cargo.lock"] {
            let checks = checks(file);
            for needed in ["ha_core", "memory", "sim", "etcd_conformance", "zk_conformance", "hactl"] {
                assert!(checks.contains(needed), "{file} needs {needed}: {checks}");
            }
        }
    }

    #[test]
    fn the_listing_of_the_api_is_checked_if_a_public_item_may_have_changed() {
        let needs_api = |file| checks(file).starts_with("lints: api");
        for file in
            ["ha-core/src/lock/mod.rs", "ha-backend-zk/src/lib.rs", "ha-toolkit/Cargo.toml", "Cargo.toml"]
        {
            assert!(needs_api(file), "{file}");
        }
        for file in ["ha-core/src/url/tests.rs", "examples/src/lib.rs", "xtask/src/main.rs", "README.md"] {
            assert!(!needs_api(file), "{file}");
        }
    }

    #[test]
    fn a_test_or_its_data_needs_only_its_own_program() {
        let of_rust = "lints: clippy, fmt, tidy\ntests: ";
        assert_eq!(checks("ha-backend-zk/tests/faults/links.rs"), format!("{of_rust}zk_faults"));
        for file in ["url/tests.rs", "lock/tests/rules.rs", "lock/fuzz_test.rs"] {
            assert_eq!(checks(&format!("ha-core/src/{file}")), format!("{of_rust}ha_core"));
        }
        assert_eq!(checks("ha-backend-zk/benches/zk/raw.rs"), format!("{of_rust}none"));
        assert_eq!(checks("tests/released/2ca5d23/etcd.txt"), "lints: tidy\ntests: etcd_faults");
    }
}
