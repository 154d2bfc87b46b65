//! The programs of earlier releases, taken from the history of git.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::apt::create_directory;
use crate::failure::Failure;
use crate::manifest::Manifest;
use crate::stage::Verdict;
use crate::workspace::Workspace;
use crate::{command, setup};

#[derive(Clone, Copy, Debug)]
pub(crate) struct Release {
    pub(crate) commit: &'static str,
    /// The folders of its packages that use the libraries as a user does.
    programs: &'static [&'static str],
    /// Whether its build for etcd needs `protoc`.
    needs_protoc: bool,
    /// Whether its processes can share a namespace on Redis with today's.
    pub(crate) shares_redis: bool,
}

pub(crate) const RELEASES: [Release; 2] = [
    Release { commit: "7cf2303", programs: &["examples"], needs_protoc: true, shares_redis: false },
    Release { commit: "2ca5d23", programs: &["examples", "hactl"], needs_protoc: false, shares_redis: true },
];

/// Checks that the programs of each release compile, unchanged, against today's libraries.
pub(crate) fn compile_programs(workspace: &Workspace) -> Result<Verdict, Failure> {
    for release in RELEASES {
        let folder = workspace.target().join("released").join(format!("{}-on-today", release.commit));
        // Cargo tells the packages of a target directory apart by their paths below the root.
        release.extract(workspace, &folder.join(release.commit), release.programs)?;
        let members: Vec<String> =
            release.programs.iter().map(|it| format!("{}/{it}", release.commit)).collect();
        let today = read(&workspace.root().join("Cargo.toml"))?;
        let then =
            command::capture(git(workspace).args(["show", &format!("{}:Cargo.toml", release.commit)]))?;
        let attempt = || Failure::because(format!("write a workspace in {}", folder.display()));
        fs::write(folder.join("Cargo.toml"), manifest(&today, &then, &members, workspace.root()))
            .map_err(attempt())?;
        fs::write(folder.join("Cargo.lock"), read(&workspace.root().join("Cargo.lock"))?)
            .map_err(attempt())?;
        let mut check = workspace.cargo(["check", "--workspace", "--all-features", "--bins"]);
        command::run(check.current_dir(&folder).env("CARGO_TARGET_DIR", workspace.target()))?;
    }
    Ok(Verdict::Passed)
}

/// A root manifest for the `members` of a release: its own dependencies, but today's libraries and
/// profiles.
fn manifest(today: &str, then: &str, members: &[String], root: &Path) -> String {
    let (today, then) = (Manifest::parse(today), Manifest::parse(then));
    let table = |manifest: &Manifest, name: &str| {
        manifest
            .table(name)
            .fold(format!("\n[{name}]\n"), |table, (key, value)| table + &format!("{key} = {value}\n"))
    };
    let dependencies =
        table(&then, "workspace.dependencies").replace("path = \"", &format!("path = \"{}/", root.display()));
    // A later release may deprecate what these programs use.
    let lints = "\n[workspace.lints.rust]\nwarnings = \"allow\"\n";
    let head = format!("[workspace]\nresolver = \"3\"\nmembers = {members:?}\n");
    [&head, &table(&then, "workspace.package"), &dependencies, lints, &table(&today, "profile.dev")]
        .map(AsRef::<str>::as_ref)
        .concat()
}

impl Release {
    pub(crate) fn has_hactl(self) -> bool {
        self.programs.contains(&"hactl")
    }

    /// Builds its `platform` with these features, and its `hactl`. Returns the folder that has
    /// them.
    pub(crate) fn build(self, workspace: &Workspace, features: &[&str]) -> Result<PathBuf, Failure> {
        let folder = workspace.target().join("released").join(self.commit);
        self.extract(workspace, &folder, &[])?;
        let mut build =
            workspace.cargo(["build", "--locked", "--package", "ha-examples", "--bin", "platform"]);
        if self.has_hactl() {
            build.args(["--package", "hactl", "--bin", "hactl"]);
        }
        build.args(features.iter().map(|feature| format!("--features=ha-examples/{feature}")));
        // In a shared target directory, cargo would take the crates of one tree for those of the
        // other.
        let target = folder.join("target");
        build.current_dir(&folder).env("CARGO_TARGET_DIR", &target);
        build.env("CARGO_PROFILE_DEV_DEBUG", "false").env("CARGO_INCREMENTAL", "0");
        if self.needs_protoc && features.contains(&"etcd") {
            build.env("PROTOC", setup::protoc(workspace)?);
        }
        command::run(&mut build)?;
        Ok(target.join("debug"))
    }

    /// Writes its `paths` into `folder`; without any, the whole tree.
    fn extract(self, workspace: &Workspace, folder: &Path, paths: &[&str]) -> Result<(), Failure> {
        create_directory(folder)?;
        let archive = folder.with_extension("tar");
        command::run(git(workspace).args(["archive", "--output"]).arg(&archive).arg(self.commit).args(paths))
            .map_err(Failure::because("read a release (a shallow clone needs `git fetch --unshallow`)"))?;
        // The files get the time of their commit, so a second run compiles nothing.
        command::run(Command::new("tar").arg("-xf").arg(&archive).arg("-C").arg(folder))
    }
}

fn git(workspace: &Workspace) -> Command {
    let mut git = Command::new("git");
    git.current_dir(workspace.root());
    git
}

fn read(path: &Path) -> Result<String, Failure> {
    fs::read_to_string(path).map_err(Failure::because(format!("read {}", path.display())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_programs_keep_their_own_dependencies_and_get_the_libraries_of_today() {
        let then = "[workspace.dependencies]\nha-core = { path = \"ha-core\" }\ntoml = \"0.8\"\n";
        let today = "[workspace.dependencies]\ntoml = \"1\"\n[profile.dev]\ndebug = false\n";
        let written =
            Manifest::parse(&manifest(today, then, &["old/examples".to_owned()], Path::new("/today")));
        assert_eq!(written.strings("workspace", "members"), ["old/examples"]);
        assert_eq!(written.strings("workspace.dependencies", "ha-core"), ["/today/ha-core"]);
        assert_eq!(written.strings("workspace.dependencies", "toml"), ["0.8"]);
        assert_eq!(written.value("profile.dev", "debug"), Some("false"));
    }
}
