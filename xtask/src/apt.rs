//! Unpacks Debian packages without root or services. Only what cannot be unpacked is installed.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, PoisonError};

use crate::command;
use crate::failure::Failure;

/// The folders whose package lists this process has updated.
static UPDATED: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());

/// A wrapper around apt. Most operations need no root privileges.
#[derive(Debug)]
pub(crate) struct Apt {
    options: Vec<String>,
}

impl Apt {
    /// Uses this machine's package lists, which may be missing or outdated.
    pub(crate) fn of_the_machine() -> Self {
        Self { options: Vec::new() }
    }

    /// Uses private package lists, from the sources configured on this machine.
    pub(crate) fn with_own_lists(directory: &Path) -> Result<Self, Failure> {
        Self::with_state(&directory.join("apt"), Vec::new())
    }

    /// Uses private package lists for other releases, such as `trixie`, from this machine's mirror.
    pub(crate) fn of_releases(releases: &[&str], directory: &Path) -> Result<Self, Failure> {
        let (repository, _) = debian_of_the_machine()?;
        let state = directory.join(format!("apt-{}", releases.join("-")));
        create_directory(&state)?;
        let sources = state.join("releases.list");
        let keys = Path::new("/usr/share/keyrings/debian-archive-keyring.gpg");
        let signed = if keys.is_file() { format!("[signed-by={}] ", keys.display()) } else { String::new() };
        let line = |release: &&str| format!("deb {signed}{repository} {release} main\n");
        fs::write(&sources, releases.iter().map(line).collect::<String>())
            .map_err(Failure::because(format!("write {}", sources.display())))?;
        let options = vec![
            format!("--option=Dir::Etc::SourceList={}", sources.display()),
            "--option=Dir::Etc::SourceParts=-".to_owned(),
        ];
        Self::with_state(&state, options)
    }

    fn with_state(state: &Path, mut options: Vec<String>) -> Result<Self, Failure> {
        let (lists, cache) = (state.join("lists"), state.join("cache"));
        create_directory(&lists.join("partial"))?;
        create_directory(&cache.join("archives/partial"))?;
        options.extend([
            format!("--option=Dir::State::Lists={}", lists.display()),
            format!("--option=Dir::Cache={}", cache.display()),
            // Containers turn this cache off. Each call would then spend seconds rereading all
            // lists.
            "--option=Dir::Cache::pkgcache=pkgcache.bin".to_owned(),
            "--option=Acquire::Languages=none".to_owned(),
            "--option=Acquire::IndexTargets::deb::DEP-11::DefaultEnabled=false".to_owned(),
        ]);
        let apt = Self { options };
        let mut updated = UPDATED.lock().unwrap_or_else(PoisonError::into_inner);
        if !updated.contains(state) {
            command::run(&mut apt.command("apt-get", &["update"]))?;
            updated.insert(state.to_owned());
        }
        Ok(apt)
    }

    /// Unpacks `packages` into `root`, with their dependencies that match the given name prefixes.
    pub(crate) fn unpack(&self, root: &Path, packages: &[&str], libraries: &[&str]) -> Result<(), Failure> {
        let archives = root.join("archives");
        if root.exists() {
            // Remove the leftovers of an interrupted attempt, which may be of another version.
            fs::remove_dir_all(root).map_err(Failure::because(format!("remove {}", root.display())))?;
        }
        create_directory(&archives)?;
        let mut names = BTreeSet::new();
        for package in packages {
            names.extend(with_dependencies(package, libraries, |name| self.dependencies(name))?);
        }
        command::run(self.command("apt-get", &["download"]).args(names).current_dir(&archives))?;
        let attempt = || Failure::because(format!("list {}", archives.display()));
        for archive in fs::read_dir(&archives).map_err(attempt())? {
            command::run(Command::new("dpkg").arg("-x").arg(archive.map_err(attempt())?.path()).arg(root))?;
        }
        Ok(())
    }

    /// Installs `package` on this machine, which requires root privileges.
    pub(crate) fn install(&self, package: &str) -> Result<(), Failure> {
        let install = ["install", "--yes", "--no-install-recommends", package];
        command::run(self.command("apt-get", &install).env("DEBIAN_FRONTEND", "noninteractive"))
    }

    fn command(&self, program: &str, arguments: &[&str]) -> Command {
        let mut command = Command::new(program);
        // The output is parsed, so it must not be localized.
        command.env("LC_ALL", "C").args(&self.options).args(arguments);
        command
    }

    fn dependencies(&self, package: &str) -> Result<Vec<String>, Failure> {
        command::capture(&mut self.command("apt-cache", &["depends", package]))
            .map(|text| depends_lines(&text))
    }
}

/// Returns `package` and its transitive dependencies whose names start with one of `prefixes`.
fn with_dependencies(
    package: &str,
    prefixes: &[&str],
    dependencies: impl Fn(&str) -> Result<Vec<String>, Failure>,
) -> Result<BTreeSet<String>, Failure> {
    let mut wanted = BTreeSet::new();
    let mut open = vec![package.to_owned()];
    while let Some(name) = open.pop() {
        if wanted.contains(&name) {
            continue;
        }
        let needed = dependencies(&name)?;
        open.extend(needed.into_iter().filter(|name| prefixes.iter().any(|prefix| name.starts_with(prefix))));
        wanted.insert(name);
    }
    Ok(wanted)
}

/// The names in the `Depends:` and `Recommends:` lines of `apt-cache depends`. Without its
/// recommended packages, protoc lacks the definitions that every schema imports.
fn depends_lines(text: &str) -> Vec<String> {
    let name = |line: &str| {
        let line = line.trim();
        line.strip_prefix("Depends: ").or_else(|| line.strip_prefix("Recommends: ")).map(str::to_owned)
    };
    text.lines().filter_map(name).collect()
}

/// Returns this machine's Debian mirror and release.
pub(crate) fn debian_of_the_machine() -> Result<(String, String), Failure> {
    let mut targets = Command::new("apt-get");
    targets.env("LC_ALL", "C").args(["indextargets", "--format", "$(REPO_URI) $(CODENAME)"]);
    let targets = command::capture(targets.arg("Created-By: Packages"))?;
    let found = repository_in(&targets).map(|(repository, release)| (repository.into(), release.into()));
    found.ok_or_else(|| Failure::new("the sources of this machine name no Debian release"))
}

/// Finds the Debian mirror in `targets`, whose lines each have a repository and a release.
fn repository_in(targets: &str) -> Option<(&str, &str)> {
    let mut pairs = targets.lines().filter_map(|line| line.split_once(' '));
    pairs.find(|(repository, _)| repository.trim_end_matches('/').ends_with("/debian"))
}

pub(crate) fn create_directory(path: &Path) -> Result<(), Failure> {
    fs::create_dir_all(path).map_err(Failure::because(format!("create {}", path.display())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_dependencies_of_a_package_are_what_it_depends_on_and_recommends() {
        let text = "protobuf-compiler\n  Depends: libc6\n  Depends: libprotoc32\n  Recommends: libprotobuf-dev\n  Suggests: other\n";
        assert_eq!(depends_lines(text), ["libc6", "libprotoc32", "libprotobuf-dev"]);
    }

    #[test]
    fn only_libraries_of_the_package_itself_come_with_it_each_once() {
        let dependencies = |name: &str| {
            Ok(match name {
                "protobuf-compiler" => vec!["libc6".to_owned(), "libprotoc32".to_owned()],
                "libprotoc32" => vec!["libprotobuf32".to_owned(), "libstdc++6".to_owned()],
                "libprotobuf32" => vec!["libprotoc32".to_owned(), "zlib1g".to_owned()],
                other => return Err(Failure::new(format!("asked about {other}"))),
            })
        };
        let wanted = with_dependencies("protobuf-compiler", &["libproto"], dependencies).unwrap();
        assert_eq!(
            wanted.into_iter().collect::<Vec<_>>(),
            ["libprotobuf32", "libprotoc32", "protobuf-compiler"]
        );
    }

    #[test]
    fn another_release_comes_from_where_debian_itself_does() {
        let targets = "https://tools.example/apt/ stable\nhttp://mirror.example/debian-security/ bookworm-security\n\
                       http://mirror.example/debian/ bookworm\nhttp://mirror.example/debian/ bookworm-updates\n";
        assert_eq!(repository_in(targets), Some(("http://mirror.example/debian/", "bookworm")));
        assert_eq!(repository_in("https://tools.example/apt/ stable\n"), None);
    }
}
