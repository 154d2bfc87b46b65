//! `cargo xtask release`: the checks before a release, and with `--publish` the release itself.
//!
//! `docs/contributing/releasing.md` describes it for maintainers.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::failure::Failure;
use crate::packages::in_order_of_publishing;
use crate::python::Environment;
use crate::workspace::Workspace;
use crate::{command, conda, deb, dist, manual, package, soak};

const TWINE: &str = "twine==6.2.0";

pub(crate) fn run(workspace: &Workspace, arguments: &[&str]) -> Result<(), Failure> {
    let (runs_checks, publishes) = match arguments {
        [] => (true, false),
        ["--plan"] => (false, false),
        ["--publish"] => (true, true),
        _ => return Err(Failure::new("give nothing for the checks, --plan, or --publish")),
    };
    let (version, crates) = (workspace.setting("version")?, in_order_of_publishing(workspace.packages()?));
    println!("version {version}: {}; then hatk; then the tag and the packages of hactl", crates.join(", "));
    let changelog = fs::read_to_string(workspace.root().join("CHANGELOG.md"))
        .map_err(Failure::because("read CHANGELOG.md"))?;
    let changes = command::capture(git(workspace).args(["status", "--porcelain"]))?;
    let obstacles = obstacles(&workspace.setting("repository")?, &version, &changelog, &changes);
    if !obstacles.is_empty() {
        return Err(Failure::new(format!("this is not ready for a release:\n  {}", obstacles.join("\n  "))));
    }
    if runs_checks {
        check(workspace)?;
    }
    if publishes {
        publish(workspace, &version, &crates, notes(&changelog, &version).unwrap_or_default())?;
    }
    println!("\npassed: {}", [&["release"], arguments].concat().join(" "));
    Ok(())
}

fn obstacles(repository: &str, version: &str, changelog: &str, changes: &str) -> Vec<String> {
    let is_url =
        repository.starts_with("https://") && !repository.ends_with('/') && !repository.ends_with(".git");
    let obstacles = [
        (
            !is_url,
            "set `repository` in Cargo.toml to the https:// address of its page, without `.git`".to_owned(),
        ),
        (
            notes(changelog, version).is_none(),
            format!("CHANGELOG.md needs the heading `## {version} - YYYY-MM-DD`"),
        ),
        (!changes.is_empty(), "commit or discard the changes that `git status` shows".to_owned()),
    ];
    obstacles.into_iter().filter_map(|(is_there, advice)| is_there.then_some(advice)).collect()
}

/// The section of the changelog for `version`, if it has a date.
fn notes<'a>(changelog: &'a str, version: &str) -> Option<&'a str> {
    let (date, section) = changelog.split_once(&format!("\n## {version} - "))?.1.split_once('\n')?;
    let is_date = date.len() == 10 && date.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-');
    section.split("\n## ").next().filter(|_| is_date).map(str::trim)
}

fn check(workspace: &Workspace) -> Result<(), Failure> {
    audit(workspace, &[])?;
    manual::build(workspace)?;
    package::run(workspace)?;
    let hactl = dist::run(workspace, &[])?;
    deb::soak(workspace, &["--binary", &hactl.to_string_lossy()])?;
    soak::upgrade(workspace, &[])?;
    soak::fuzz(workspace, soak::FUZZ_SECONDS)
}

/// Each step skips what is published already, so the command can be repeated after a failure.
fn publish(workspace: &Workspace, version: &str, crates: &[&str], notes: &str) -> Result<(), Failure> {
    for name in crates {
        // With an explicit registry, cargo does not look the package up in the workspace.
        if !command::succeeds(&mut workspace.cargo([
            "info",
            "--registry=crates-io",
            &format!("{name}@{version}"),
        ])) {
            command::run(&mut workspace.cargo(["publish", "--locked", "--package", name]))?;
        }
    }
    let folder = dist::folder(workspace);
    let files = fs::read_dir(&folder).map_err(Failure::because(format!("list {}", folder.display())))?;
    let files: Vec<String> = files.flatten().filter_map(|file| file.file_name().into_string().ok()).collect();
    let tools = Environment::create(Path::new("python3"), workspace.target().join("tools/twine"))?;
    command::run(tools.pip().arg(TWINE))?;
    let mut twine = tools.tool("twine");
    twine.current_dir(&folder).args(["upload", "--non-interactive", "--skip-existing"]);
    command::run(twine.args(files.iter().filter(|name| name.starts_with("hatk-"))))?;

    let (tag, commit) =
        (format!("v{version}"), command::capture(git(workspace).args(["rev-parse", "HEAD"]))?);
    let repository = workspace.setting("repository")?;
    let program = conda::program(workspace, "gh", "2")?;
    let gh = |verb: &str| {
        let mut gh = Command::new(program.get_program());
        gh.current_dir(&folder).args(["release", verb, &tag, "--repo", &repository]);
        gh
    };
    if !command::succeeds(&mut gh("view")) {
        command::run(gh("create").args(["--target", commit.trim(), "--title", &tag, "--notes", notes]))?;
    }
    command::run(gh("upload").arg("--clobber").args(&files))
}

fn git(workspace: &Workspace) -> Command {
    let mut git = Command::new("git");
    git.current_dir(workspace.root());
    git
}

/// Fails if a package of `Cargo.lock` is vulnerable, unsound, unmaintained or yanked.
///
/// `cargo audit` fetches the advisories from a git repository, so this check is not part of `ci`.
pub(crate) fn audit(workspace: &Workspace, arguments: &[&str]) -> Result<(), Failure> {
    if !command::succeeds(&mut workspace.cargo(["audit", "--version"])) {
        return Err(Failure::new("cargo-audit is missing; get it with `cargo install --locked cargo-audit`"));
    }
    command::run(workspace.cargo(["audit", "--deny", "warnings"]).args(arguments))
}

#[cfg(test)]
mod tests {
    use super::*;

    const CHANGELOG: &str =
        "# Changelog\n\n## 0.2.0 - unreleased\n\nnext\n\n## 0.1.0 - 2030-01-31\n\nfirst\n\n## 0.0.1";

    #[test]
    fn a_release_needs_an_address_a_dated_section_and_a_clean_tree() {
        assert_eq!(obstacles("https://example.org/ha", "0.1.0", CHANGELOG, ""), [""; 0]);
        assert_eq!(notes(CHANGELOG, "0.1.0"), Some("first"));
        assert!(obstacles("", "0.1.0", CHANGELOG, "")[0].contains("`repository`"));
        assert!(obstacles("https://example.org/ha", "0.2.0", CHANGELOG, "")[0].contains("## 0.2.0 - YYYY"));
        assert!(obstacles("https://example.org/ha", "0.1.0", CHANGELOG, " M a")[0].contains("git status"));
    }

    #[test]
    fn each_crate_is_published_after_those_that_it_needs() {
        let workspace = Workspace::load().unwrap();
        let order = in_order_of_publishing(workspace.packages().unwrap());
        let at = |name| order.iter().position(|it| *it == name);
        assert_eq!((at("ha-core"), at("ha-examples"), at("xtask")), (Some(0), None, None));
        assert!(
            at("ha-backend-zk") < at("ha-toolkit") && at("ha-toolkit").max(at("ha-console")) < at("hactl")
        );
    }
}
