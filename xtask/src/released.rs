//! Builds the programs of earlier releases from the git history.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use toml::{Table, Value};

use crate::apt::create_directory;
use crate::docs::FEATURES_WITH_TOOLS;
use crate::failure::Failure;
use crate::stage::Verdict;
use crate::workspace::Workspace;
use crate::{command, setup};

#[derive(Clone, Copy, Debug)]
pub(crate) struct Release {
    pub(crate) commit: &'static str,
    /// The folders of its packages that use the libraries as a user does.
    programs: &'static [&'static str],
    /// The other folders that those packages take sources from.
    included: &'static [&'static str],
    /// Whether its build for etcd needs `protoc`.
    needs_protoc: bool,
    /// Whether its processes can share a namespace on Redis with current ones.
    pub(crate) shares_redis: bool,
    pub(crate) has_postgres: bool,
    /// Whether it has the same profile and features as the current tests. Its build then reuses
    /// their compiled dependencies.
    shares_dependencies: bool,
}

pub(crate) const RELEASES: [Release; 6] = [
    Release {
        commit: "7cf2303",
        programs: &["examples"],
        included: &[],
        needs_protoc: true,
        shares_redis: false,
        has_postgres: false,
        shares_dependencies: false,
    },
    Release {
        commit: "2ca5d23",
        programs: &["examples", "hactl"],
        included: &[],
        needs_protoc: false,
        shares_redis: true,
        has_postgres: false,
        shares_dependencies: false,
    },
    Release {
        commit: "a4be32a",
        programs: &["examples", "examples/ha-postgres", "examples/tiny-backend", "hactl"],
        included: &[],
        needs_protoc: false,
        shares_redis: true,
        has_postgres: true,
        shares_dependencies: true,
    },
    Release {
        commit: "7421d15f",
        programs: &[
            "examples",
            "examples/consul-backend",
            "examples/ha-postgres",
            "examples/kubernetes",
            "examples/tiny-backend",
            "hactl",
        ],
        included: &["tests/chaos_rig"],
        needs_protoc: false,
        shares_redis: true,
        has_postgres: true,
        shares_dependencies: true,
    },
    Release {
        commit: "43b8afe9",
        programs: &[
            "examples",
            "examples/consul-backend",
            "examples/daemons",
            "examples/ha-postgres",
            "examples/kubernetes",
            "examples/tiny-backend",
            "hactl",
            "tests/chaos_rig",
        ],
        included: &[],
        needs_protoc: false,
        shares_redis: true,
        has_postgres: true,
        shares_dependencies: true,
    },
    Release {
        commit: "9db3a6d2",
        programs: &[
            "examples",
            "examples/consul-backend",
            "examples/consul-hactl",
            "examples/daemons",
            "examples/ha-postgres",
            "examples/kubernetes",
            "examples/recipes",
            "examples/tiny-backend",
            "hactl",
            "tests/chaos_rig",
        ],
        included: &[],
        needs_protoc: false,
        shares_redis: true,
        has_postgres: true,
        shares_dependencies: true,
    },
];

/// The packages of a release that the profile of the tests would optimise.
const OPTIMISED: [&str; 10] = [
    "ha-core",
    "ha-backend-etcd",
    "ha-backend-etcd-lite",
    "ha-backend-local",
    "ha-backend-postgres",
    "ha-backend-postgres-lite",
    "ha-backend-redis",
    "ha-backend-redis-lite",
    "ha-backend-zk",
    "ha-backend-zk-lite",
];

/// Checks that the programs of each release compile, unchanged, against the current libraries.
pub(crate) fn compile_programs(workspace: &Workspace) -> Result<Verdict, Failure> {
    for release in RELEASES {
        let folder = workspace.target().join("released").join(format!("{}-on-today", release.commit));
        // Cargo distinguishes the packages in a target directory by their paths below the root.
        release.extract(
            workspace,
            &folder.join(release.commit),
            &[release.programs, release.included].concat(),
        )?;
        let members: Vec<String> =
            release.programs.iter().map(|it| format!("{}/{it}", release.commit)).collect();
        let then =
            command::capture(git(workspace).args(["show", &format!("{}:Cargo.toml", release.commit)]))?;
        write(
            &folder.join("Cargo.toml"),
            &manifest(&workspace.manifest()?, &parse(&then)?, &members, workspace.root()).to_string(),
        )?;
        write(&folder.join("Cargo.lock"), &read(&workspace.root().join("Cargo.lock"))?)?;
        let mut check = workspace.cargo(["check", "--workspace"]);
        for member in &members {
            let path = folder.join(member).join("Cargo.toml");
            let package = with_examples_as_programs(parse(&read(&path)?)?);
            write(&path, &package.to_string())?;
            check.args(feature_flags(&package));
        }
        command::run(check.current_dir(&folder).env("CARGO_TARGET_DIR", workspace.target()))?;
    }
    Ok(Verdict::Passed)
}

/// Turns the examples of `package` into binaries, unless they may need its dev-dependencies.
/// `cargo check` skips examples, and `--examples` would compile the dev-dependencies of all members.
fn with_examples_as_programs(mut package: Table) -> Table {
    if !package.contains_key("dev-dependencies")
        && !package.contains_key("bin")
        && let Some(examples) = package.remove("example")
    {
        package.insert("bin".to_owned(), examples);
    }
    package
}

/// The flags that enable each feature of `package` that builds without extra tools.
fn feature_flags(package: &Table) -> Vec<String> {
    let name = package["package"]["name"].as_str().unwrap_or_default();
    let features = package.get("features").and_then(Value::as_table).into_iter().flat_map(Table::keys);
    let features = features.filter(|feature| !FEATURES_WITH_TOOLS.contains(&feature.as_str()));
    features.map(|feature| format!("--features={name}/{feature}")).collect()
}

/// A root manifest for the `members` of a release: its own dependencies, but the current libraries
/// and profiles. A member is `COMMIT/FOLDER`.
fn manifest(today: &Table, then: &Table, members: &[String], root: &Path) -> Table {
    let (package, mut dependencies) =
        (then["workspace"]["package"].clone(), then["workspace"]["dependencies"].clone());
    let declared = dependencies.as_table_mut().into_iter().flatten();
    for path in declared.filter_map(|(_, dependency)| dependency.get_mut("path")) {
        let folder = path.as_str().unwrap_or_default();
        let member = members.iter().find(|it| it.split_once('/').is_some_and(|(_, own)| own == folder));
        *path = member.cloned().unwrap_or_else(|| root.join(folder).display().to_string()).into();
    }
    let (members, dev) = (members.to_vec(), today["profile"]["dev"].clone());
    toml::toml! {
        [workspace]
        resolver = "3"
        members = members
        package = package
        dependencies = dependencies
        // A later release may deprecate what these programs use.
        lints.rust.warnings = "allow"
        [profile]
        dev = dev
    }
}

fn parse(manifest: &str) -> Result<Table, Failure> {
    manifest.parse().map_err(Failure::because("parse a manifest of a release"))
}

impl Release {
    pub(crate) fn has_hactl(self) -> bool {
        self.programs.contains(&"hactl")
    }

    /// Builds its `platform` with these features, and its `hactl`. Returns the folder that has
    /// them.
    pub(crate) fn build(self, workspace: &Workspace, features: &[&str]) -> Result<PathBuf, Failure> {
        let folder = workspace.target().join("released").join(self.commit);
        if self.shares_dependencies {
            return self.build_as_tests(workspace, &folder);
        }
        self.extract(workspace, &folder, &[])?;
        let mut build =
            workspace.cargo(["build", "--locked", "--package", "ha-examples", "--bin", "platform"]);
        if self.has_hactl() {
            build.args(["--package", "hactl", "--bin", "hactl"]);
        }
        build.args(features.iter().map(|feature| format!("--features=ha-examples/{feature}")));
        // In a shared target directory, cargo would confuse the crates of the two trees.
        let target = folder.join("target");
        build.current_dir(&folder).env("CARGO_TARGET_DIR", &target);
        build.env("CARGO_PROFILE_DEV_DEBUG", "false").env("CARGO_INCREMENTAL", "0");
        if self.needs_protoc && features.contains(&"etcd") {
            build.env("PROTOC", setup::protoc(workspace)?);
        }
        command::run(&mut build)?;
        Ok(target.join("debug"))
    }

    /// Builds both programs for all stores, and compiles only the crates of the release itself.
    ///
    /// Cargo shares its build directory with the current tests, and puts only the programs into
    /// `folder`. Before 1.91 it has no build directory, and compiles everything in `folder`.
    fn build_as_tests(self, workspace: &Workspace, folder: &Path) -> Result<PathBuf, Failure> {
        let (target, programs) = (folder.join("target"), folder.join("target/debug"));
        // A commit never changes, so its programs stay valid, even in a copy of `folder`.
        if ["platform", "hactl"].iter().all(|name| programs.join(name).is_file()) {
            println!("{} is built: {}", self.commit, programs.display());
            return Ok(programs);
        }
        self.sources(workspace)?;
        // Building an example makes cargo use the features of the tests.
        create_directory(&folder.join("xtask/examples"))?;
        write(&folder.join("xtask/examples/empty.rs"), "//! Does nothing.\nfn main() {}\n")?;
        // The lock file keeps all versions but those of the members. Only the default members are
        // built, because the others would change the features of the dependencies.
        let mut build = workspace.cargo(["build", "--profile", "test", "--example", "empty"]);
        build.args(["--bin", "platform", "--bin", "hactl"]);
        build.args(OPTIMISED.map(|package| format!("--config=profile.test.package.{package}.opt-level=0")));
        build.current_dir(folder).env("CARGO_INCREMENTAL", "0");
        command::run(build.env("CARGO_TARGET_DIR", target).env("CARGO_BUILD_BUILD_DIR", workspace.target()))?;
        Ok(programs)
    }

    /// Extracts its whole tree, which can share the current target directory, and returns the root.
    pub(crate) fn sources(self, workspace: &Workspace) -> Result<PathBuf, Failure> {
        let folder = workspace.target().join("released").join(self.commit);
        self.extract(workspace, &folder, &[])?;
        let root = folder.join("Cargo.toml");
        write(&root, &with_commit_in_version(&read(&root)?, self.commit)?)?;
        Ok(folder)
    }

    /// Extracts its `paths` into `folder`, or the whole tree if `paths` is empty.
    fn extract(self, workspace: &Workspace, folder: &Path, paths: &[&str]) -> Result<(), Failure> {
        create_directory(folder)?;
        let archive = folder.with_extension("tar");
        command::run(git(workspace).args(["archive", "--output"]).arg(&archive).arg(self.commit).args(paths))
            .map_err(Failure::because("read a release (a shallow clone needs `git fetch --unshallow`)"))?;
        // The files get the time of their commit, so a second run compiles nothing.
        command::run(Command::new("tar").arg("-xf").arg(&archive).arg("-C").arg(folder))
    }
}

/// The root manifest of a release with a version such as `0.1.0+a4be32a`. With the current version,
/// cargo would confuse the crates of the two trees.
fn with_commit_in_version(root: &str, commit: &str) -> Result<String, Failure> {
    let manifest = parse(root)?;
    let Some(version) = manifest["workspace"].get("package").and_then(|it| it.get("version")?.as_str())
    else {
        return Err(Failure::new(format!("the root manifest of {commit} has no version of the workspace")));
    };
    Ok(root.replacen(
        &format!("\nversion = \"{version}\""),
        &format!("\nversion = \"{version}+{commit}\""),
        1,
    ))
}

fn git(workspace: &Workspace) -> Command {
    let mut git = Command::new("git");
    git.current_dir(workspace.root());
    git
}

fn read(path: &Path) -> Result<String, Failure> {
    fs::read_to_string(path).map_err(Failure::because(format!("read {}", path.display())))
}

fn write(path: &Path, text: &str) -> Result<(), Failure> {
    fs::write(path, text).map_err(Failure::because(format!("write {}", path.display())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_programs_keep_their_own_dependencies_and_get_the_libraries_of_today() {
        let then =
            "[workspace.package]\n[workspace.dependencies]\nha-core.path = \"ha-core\"\ntoml = \"0.8\"\n";
        let today = "[workspace.dependencies]\ntoml = \"1\"\n[profile.dev]\ndebug = false\n";
        let written =
            manifest(&parse(today).unwrap(), &parse(then).unwrap(), &["old".into()], Path::new("/today"));
        assert_eq!(written["workspace"]["members"][0].as_str(), Some("old"));
        assert_eq!(written["workspace"]["dependencies"]["ha-core"]["path"].as_str(), Some("/today/ha-core"));
        assert_eq!(written["workspace"]["dependencies"]["toml"].as_str(), Some("0.8"));
        assert_eq!(written["profile"]["dev"]["debug"].as_bool(), Some(false));
    }

    #[test]
    fn an_old_program_depends_on_the_other_programs_of_its_own_release() {
        let root = "[workspace.package]\n[workspace.dependencies]\nrig.path = \"tests/rig\"\n[profile.dev]\n";
        let root = parse(root).unwrap();
        let written = manifest(&root, &root, &["abc/tests/rig".into()], Path::new("/today"));
        assert_eq!(written["workspace"]["dependencies"]["rig"]["path"].as_str(), Some("abc/tests/rig"));
    }

    #[test]
    fn the_crates_of_a_release_get_a_version_of_their_own_that_their_users_accept() {
        let root = "[workspace.package]\nversion = \"0.1.0\"\n[workspace.dependencies]\nx = { version = \"0.1.0\" }\n";
        let written = with_commit_in_version(root, "abc").unwrap();
        assert_eq!(written, root.replacen("0.1.0", "0.1.0+abc", 1));
        assert!(with_commit_in_version("[workspace]\n", "abc").is_err());
    }

    #[test]
    fn old_examples_are_checked_unless_they_may_need_dev_dependencies() {
        let plain = "[[example]]\nname = \"e\"\n";
        let checked = with_examples_as_programs(parse(plain).unwrap());
        assert_eq!(checked, parse("[[bin]]\nname = \"e\"\n").unwrap());
        let with_more = parse(&format!("{plain}[dev-dependencies]\n")).unwrap();
        assert_eq!(with_examples_as_programs(with_more.clone()), with_more);
    }

    #[test]
    fn old_programs_are_checked_with_each_feature_that_needs_no_tool() {
        let package = parse("[package]\nname = \"p\"\n[features]\nkerberos = []\nzk = []\n").unwrap();
        assert_eq!(feature_flags(&package), ["--features=p/zk"]);
    }
}
