//! Adds the toolkit to projects that already use sqlx, Diesel, rusqlite, or rustls with `ring`.
//!
//! Each of the first three constrains the version of `libsqlite3-sys`, of which a build can have
//! only one. Every combination is resolved, every rusqlite is type-checked, and two services are
//! run. The stage also provokes the errors that `docs/install.md` quotes, and applies their fixes.

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::apt::create_directory;
use crate::command;
use crate::failure::Failure;
use crate::stage::Verdict;
use crate::workspace::Workspace;

/// Lines of `[dependencies]`. sqlx locks `libsqlite3-sys` even if it is used only for PostgreSQL.
const LIBRARIES: [&str; 6] = [
    r#"sqlx = { version = "0.8", features = ["postgres", "runtime-tokio"] }"#,
    r#"sqlx = { version = "0.8", features = ["sqlite", "runtime-tokio"] }"#,
    r#"sqlx = { version = "0.9", features = ["postgres", "runtime-tokio"] }"#,
    r#"sqlx = { version = "0.9", features = ["sqlite", "runtime-tokio"] }"#,
    r#"diesel = { version = "~2.2", features = ["sqlite"] }"#,
    r#"diesel = { version = "2", features = ["postgres", "sqlite"] }"#,
];

const SERVICE: &str = include_str!("../projects/service.rs");

pub(crate) fn run(workspace: &Workspace) -> Result<Verdict, Failure> {
    let project = Project { workspace, folder: workspace.target().join("projects") };
    let manifest = read(&workspace.root().join("Cargo.toml"))?;
    let minors = minors_of_rusqlite(&manifest)
        .ok_or_else(|| Failure::new("the version of rusqlite is no range like \">=0.32, <0.45\""))?;
    for library in LIBRARIES {
        project.add_toolkit_to(library)?;
    }
    for minor in minors.clone() {
        project.add_toolkit_to(&format!("rusqlite = \"0.{minor}\""))?;
        // A check links nothing, and this variable keeps the build script from compiling SQLite.
        command::run(project.cargo(&["check"]).env("LIBSQLITE3_SYS_USE_PKG_CONFIG", "1"))?;
    }
    rusqlite_outside_the_range(&project, minors.start - 1)?;
    old_lock_file_and_git(&project)?;
    oldest_service(&project, minors.start)?;
    service_with_two_providers(&project)?;
    Ok(Verdict::Passed)
}

/// The minor versions of rusqlite that the workspace's `manifest` accepts.
fn minors_of_rusqlite(manifest: &str) -> Option<Range<u32>> {
    let manifest: toml::Table = manifest.parse().ok()?;
    let requirement =
        manifest.get("workspace")?.get("dependencies")?.get("rusqlite")?.get("version")?.as_str()?;
    let (oldest, end) = requirement.strip_prefix(">=0.")?.split_once(", <0.")?;
    Some(oldest.parse().ok()?..end.parse().ok()?)
}

fn rusqlite_outside_the_range(project: &Project<'_>, minor: u32) -> Result<(), Failure> {
    project.create(&format!("rusqlite = \"0.{minor}\"\n{}", project.toolkit(&["local"])), "")?;
    let error = "failed to select a version for `libsqlite3-sys`";
    project.fails_as_documented(&mut project.cargo(&["generate-lockfile"]), error)?;
    project.create(&format!("rusqlite = \"0.{minor}\"\n{}", project.toolkit(&["postgres"])), "")?;
    command::run(&mut project.cargo(&["generate-lockfile"]))
}

/// For a dependency from git, Cargo updates no crate that the project has locked. This takes the
/// toolkit from the last commit.
fn old_lock_file_and_git(project: &Project<'_>) -> Result<(), Failure> {
    project.create(&format!("tokio = \"1\"\n{}", LIBRARIES[0]), "")?;
    command::run(&mut project.cargo(&["generate-lockfile"]))?;
    command::run(&mut project.cargo(&["update", "tokio", "--precise", "1.44.2"]))?;
    let repository = format!("file://{}", project.workspace.root().display());
    let mut add = project.cargo(&["add", "ha-toolkit", "--features", "local", "--git", &repository]);
    project
        .fails_as_documented(&mut add, "all possible versions conflict with previously selected packages")?;
    command::run(&mut project.cargo(&["update"]))?;
    if project.locked("ha-toolkit")?.is_empty() {
        return Err(Failure::new("the project lacks the toolkit after `cargo update`"));
    }
    Ok(())
}

/// sqlx 0.8 brings a SQLite with the WAL-reset bug, so the tests of checkpoints can fail only here.
fn oldest_service(project: &Project<'_>, minor: u32) -> Result<(), Failure> {
    let checkpoints = project.workspace.root().join("ha-backend-local/src/sqlite/checkpoint.rs");
    let dependencies = format!(
        "{}\n{}\nrusqlite = \"0.{minor}\"\ntempfile = \"3\"\n[[test]]\nname = \"checkpoints\"\npath = {checkpoints:?}",
        project.toolkit(&["local", "redis-lite", "tls-ring"]),
        dependencies_of_service("0.8"),
    );
    project.create(&dependencies, SERVICE)?;
    command::run(&mut project.cargo(&["build"]))?;
    command::run(&mut project.service()?)?;
    command::run(&mut project.cargo(&["test", "--test", "checkpoints"]))
}

/// The feature `redis` adds `aws-lc-rs` to the `ring` of the service.
fn service_with_two_providers(project: &Project<'_>) -> Result<(), Failure> {
    let toolkit = project.toolkit(&["local", "redis"]);
    project.create(&format!("{toolkit}\n{}\nrusqlite = \"*\"", dependencies_of_service("0.9")), SERVICE)?;
    command::run(&mut project.cargo(&["build"]))?;
    let panic = "Could not automatically determine the process-level CryptoProvider";
    project.fails_as_documented(&mut project.service()?, panic)?;
    command::run(project.service()?.env("INSTALL_RING", "1"))
}

/// Without the macros of sqlx, which would compile it a second time.
fn dependencies_of_service(sqlx: &str) -> String {
    format!(
        r#"diesel = {{ version = "2", default-features = false, features = ["sqlite"] }}
rustls = {{ version = "0.23", default-features = false, features = ["ring", "std"] }}
sqlx = {{ version = "{sqlx}", default-features = false, features = ["runtime-tokio", "sqlite"] }}
tokio = {{ version = "1", features = ["macros", "rt-multi-thread"] }}"#
    )
}

/// A project outside the workspace. All projects reuse one folder, so they share build artifacts.
struct Project<'a> {
    workspace: &'a Workspace,
    folder: PathBuf,
}

impl Project<'_> {
    /// Replaces the project by one without a lock file. An empty `program` does nothing.
    fn create(&self, dependencies: &str, program: &str) -> Result<(), Failure> {
        println!("-- a project with {}", dependencies.replace('\n', "; "));
        create_directory(&self.folder.join("src"))?;
        drop(fs::remove_file(self.folder.join("Cargo.lock")));
        let manifest = format!(
            "[package]\nname = \"service\"\nedition = \"2024\"\n[workspace]\n\
             [profile.dev]\ndebug = false\nincremental = false\n[dependencies]\n{dependencies}\n"
        );
        let program = if program.is_empty() { "fn main() {}\n" } else { program };
        fs::write(self.folder.join("Cargo.toml"), manifest)
            .and_then(|()| fs::write(self.folder.join("src/main.rs"), program))
            .map_err(Failure::because("write the project"))
    }

    /// Resolves `library` with the toolkit twice: from scratch, and with the README's `cargo add`
    /// after the library was locked. Its locked version must then remain the only one.
    fn add_toolkit_to(&self, library: &str) -> Result<(), Failure> {
        self.create(&format!("{library}\n{}", self.toolkit(&["local"])), "")?;
        command::run(&mut self.cargo(&["generate-lockfile"]))?;

        self.create(library, "")?;
        command::run(&mut self.cargo(&["generate-lockfile"]))?;
        let name = library.split(' ').next().unwrap_or_default();
        let before = self.locked(name)?;
        let toolkit = self.workspace.root().join("ha-toolkit");
        command::run(self.cargo(&["add", "ha-toolkit", "--features", "local", "--path"]).arg(toolkit))?;
        command::run(&mut self.cargo(&["update", "--workspace"]))?;
        let after = self.locked(name)?;
        if before.is_empty() || before != after {
            return Err(Failure::new(format!("the toolkit has changed {name} from {before:?} to {after:?}")));
        }
        Ok(())
    }

    /// The line of `[dependencies]` for the toolkit.
    fn toolkit(&self, features: &[&str]) -> String {
        let path = self.workspace.root().join("ha-toolkit");
        format!("ha-toolkit = {{ path = {path:?}, features = {features:?} }}")
    }

    fn locked(&self, package: &str) -> Result<Vec<String>, Failure> {
        Ok(locked_versions(&read(&self.folder.join("Cargo.lock"))?, package))
    }

    fn cargo(&self, arguments: &[&str]) -> Command {
        let mut cargo = self.workspace.cargo(["--quiet"]);
        cargo.args(arguments).current_dir(&self.folder).env("CARGO_TARGET_DIR", self.folder.join("target"));
        cargo
    }

    /// The program that was built last, on an empty store.
    fn service(&self) -> Result<Command, Failure> {
        let store = self.folder.join("store");
        drop(fs::remove_dir_all(&store));
        create_directory(&store)?;
        let mut service = Command::new(self.folder.join("target/debug/service"));
        service.current_dir(&self.folder).env_remove("HA_NODE").env("HA_TTL", "60s");
        service.env("HA_URL", format!("local://{}/ha.db?timeout=60s", store.display()));
        Ok(service)
    }

    /// Checks that `command` fails with `words`, and that the install page quotes them.
    fn fails_as_documented(&self, command: &mut Command, words: &str) -> Result<(), Failure> {
        let line = command::line(command);
        let output = command.output().map_err(Failure::because(format!("start `{line}`")))?;
        let said = String::from_utf8_lossy(&output.stderr);
        if output.status.success() || !said.contains(words) {
            return Err(Failure::new(format!("`{line}` should fail with {words:?}, and said {said:?}")));
        }
        if !read(&self.workspace.root().join("docs/install.md"))?.contains(words) {
            return Err(Failure::new(format!("docs/install.md does not quote the error {words:?}")));
        }
        Ok(())
    }
}

/// The versions of `package` in the text of a `Cargo.lock`.
pub(crate) fn locked_versions(lock: &str, package: &str) -> Vec<String> {
    let start = format!("name = \"{package}\"\nversion = \"");
    lock.split(&start).skip(1).filter_map(|rest| Some(rest.split_once('"')?.0.to_owned())).collect()
}

fn read(file: &Path) -> Result<String, Failure> {
    fs::read_to_string(file).map_err(Failure::because(format!("read {}", file.display())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_range_of_rusqlite_is_read_from_the_manifest() {
        let manifest =
            |version| format!("[workspace.dependencies]\nrusqlite = {{ version = \"{version}\" }}\n");
        assert_eq!(minors_of_rusqlite(&manifest(">=0.32, <0.45")), Some(32..45));
        assert_eq!(minors_of_rusqlite(&manifest("0.41.1")), None);
    }

    #[test]
    fn each_locked_version_of_a_package_is_found() {
        let lock = "name = \"a\"\nversion = \"1.0.0\"\nname = \"a-b\"\nversion = \"3.0.0\"\nname = \"a\"\nversion = \"2.0.0\"\n";
        assert_eq!(locked_versions(lock, "a"), ["1.0.0", "2.0.0"]);
    }
}
