//! Builds the programs and the samples of the last release from the git history.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use toml::Table;

use crate::apt::create_directory;
use crate::command;
use crate::failure::Failure;
use crate::stage::Verdict;
use crate::workspace::Workspace;

/// The commit of the last release.
pub(crate) const RELEASE: &str = "22cda738";

/// The packages with the samples of the manual, and with the programs that it quotes.
const SAMPLES: [&str; 3] = ["docs/samples", "examples/recipes", "examples/tiny-backend"];
/// The pages that have those samples.
const PAGES: [&str; 3] = ["README.md", "ha-toolkit/README.md", "docs"];

/// The steps of the changelog that a sample needs.
const STEPS: &[Step] = &[
    Step {
        file: "docs/guides/testing.md",
        old: "{Acquire, BoxFuture, Guard}",
        new: "{Acquire, Guard, async_trait}",
    },
    Step { file: "docs/guides/testing.md", old: "impl Acquire for", new: "#[async_trait]\nimpl Acquire for" },
    Step {
        file: "docs/guides/testing.md",
        old: "fn acquire(&self) -> BoxFuture<'_, Result<Box<dyn Guard>, ha::Error>> {",
        new: "async fn acquire(&self) -> Result<Box<dyn Guard>, ha::Error> {",
    },
    Step {
        file: "docs/guides/testing.md",
        old: "fn try_acquire(&self) -> BoxFuture<'_, Result<Option<Box<dyn Guard>>, ha::Error>> {",
        new: "async fn try_acquire(&self) -> Result<Option<Box<dyn Guard>>, ha::Error> {",
    },
    Step {
        file: "docs/guides/testing.md",
        old: "Box::pin(async { Ok(Box::new(MockGrant::new(\"mock\", 7).await?) as _) })",
        new: "Ok(Box::new(MockGrant::new(\"mock\", 7).await?))",
    },
    Step {
        file: "docs/guides/testing.md",
        old: "Box::pin(async { self.acquire().await.map(Some) })",
        new: "self.acquire().await.map(Some)",
    },
];

/// Replaces `old` by `new` in a file of the release.
struct Step {
    file: &'static str,
    old: &'static str,
    new: &'static str,
}

/// The packages of the release that the profile of its tests would optimise.
const OPTIMISED: [&str; 6] = [
    "ha-core",
    "ha-backend-etcd-lite",
    "ha-backend-local",
    "ha-backend-postgres-lite",
    "ha-backend-redis-lite",
    "ha-backend-zk-lite",
];

/// Checks that the samples of the release compile against the current libraries, after the [`STEPS`].
pub(crate) fn compile_samples(workspace: &Workspace) -> Result<Verdict, Failure> {
    let folder = workspace.target().join("released").join(format!("{RELEASE}-on-today"));
    // Cargo distinguishes the packages in a target directory by their paths below the root.
    let tree = folder.join(RELEASE);
    extract(workspace, &tree, &[SAMPLES, PAGES].concat())?;
    for step in STEPS {
        let path = tree.join(step.file);
        write(&path, &step.apply(&read(&path)?)?)?;
    }
    let members = SAMPLES.map(|package| format!("{RELEASE}/{package}"));
    let then = command::capture(git(workspace).args(["show", &format!("{RELEASE}:Cargo.toml")]))?;
    let root = manifest(&workspace.manifest()?, &parse(&then)?, &members, workspace.root());
    write(&folder.join("Cargo.toml"), &root.to_string())?;
    write(&folder.join("Cargo.lock"), &read(&workspace.root().join("Cargo.lock"))?)?;
    let mut check = workspace.cargo(["check", "--workspace", "--examples", "--test", "*"]);
    command::run(check.current_dir(&folder).env("CARGO_TARGET_DIR", workspace.target()))?;
    Ok(Verdict::Passed)
}

impl Step {
    fn apply(&self, text: &str) -> Result<String, Failure> {
        let Self { file, old, new } = self;
        if !text.contains(old) {
            return Err(Failure::new(format!("{file} of {RELEASE} has no `{old}`; remove that step")));
        }
        Ok(text.replace(old, new))
    }
}

/// A root manifest for the `members` of the release: its own dependencies, but the current libraries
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

/// Builds `platform` and `hactl` of the release for all stores, and returns their folder.
///
/// Cargo shares its build directory with the current tests, so it compiles only the crates of the
/// release itself. Before 1.91 it has no build directory, and compiles everything.
pub(crate) fn build(workspace: &Workspace) -> Result<PathBuf, Failure> {
    let folder = workspace.target().join("released").join(RELEASE);
    let target = folder.join("target");
    let programs = target.join("debug");
    // A commit never changes, so its programs stay valid, even in a copy of `folder`.
    if ["platform", "hactl"].iter().all(|name| programs.join(name).is_file()) {
        println!("{RELEASE} is built: {}", programs.display());
        return Ok(programs);
    }
    sources(workspace)?;
    // Building an example makes cargo use the features of the tests.
    create_directory(&folder.join("xtask/examples"))?;
    write(&folder.join("xtask/examples/empty.rs"), "//! Does nothing.\nfn main() {}\n")?;
    // The lock file keeps all versions but those of the members. Only the default members are
    // built, because the others would change the features of the dependencies.
    let mut build = workspace.cargo(["build", "--profile", "test", "--example", "empty"]);
    build.args(["--bin", "platform", "--bin", "hactl"]);
    build.args(OPTIMISED.map(|package| format!("--config=profile.test.package.{package}.opt-level=0")));
    build.current_dir(&folder).env("CARGO_INCREMENTAL", "0");
    command::run(build.env("CARGO_TARGET_DIR", target).env("CARGO_BUILD_BUILD_DIR", workspace.target()))?;
    Ok(programs)
}

/// Extracts the whole tree of the release, and returns its root. It can share the current target
/// directory.
pub(crate) fn sources(workspace: &Workspace) -> Result<PathBuf, Failure> {
    let folder = workspace.target().join("released").join(RELEASE);
    extract(workspace, &folder, &[])?;
    let root = folder.join("Cargo.toml");
    write(&root, &with_commit_in_version(&read(&root)?, RELEASE)?)?;
    Ok(folder)
}

/// Extracts `paths` of the release into `folder`, or the whole tree if `paths` is empty.
fn extract(workspace: &Workspace, folder: &Path, paths: &[&str]) -> Result<(), Failure> {
    create_directory(folder)?;
    let archive = folder.with_extension("tar");
    command::run(git(workspace).args(["archive", "--output"]).arg(&archive).arg(RELEASE).args(paths))
        .map_err(Failure::because("read a release (a shallow clone needs `git fetch --unshallow`)"))?;
    // The files get the time of their commit, so a second run compiles nothing.
    command::run(Command::new("tar").arg("-xf").arg(&archive).arg("-C").arg(folder))
}

/// The root manifest of a release with a version such as `0.1.0+22cda738`. With the current version,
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
    fn a_step_changes_its_sample_or_fails() {
        let step = Step { file: "page.md", old: "run(", new: "run_with((), " };
        assert_eq!(step.apply("a.run(f); b.run(g)").unwrap(), "a.run_with((), f); b.run_with((), g)");
        assert!(step.apply("a.next()").unwrap_err().to_string().contains("page.md"));
    }
}
