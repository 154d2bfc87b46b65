//! Checks the public API of the published crates with `cargo-public-api` and `cargo-semver-checks`.
//!
//! Both read rustdoc's JSON. They get it from one build of the whole workspace, because each would
//! otherwise compile the dependencies once per crate, and the first would require nightly Rust.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::command;
use crate::failure::Failure;
use crate::released::{self, RELEASE};
use crate::stage::Verdict;
use crate::workspace::Workspace;

pub(crate) const LISTING: &str = "docs/public-api.txt";
const HEAD: &str = "\
# The public API of the published crates, with all features. `cargo xtask api` writes this file.
# A line that goes or changes may break the programs of users.
";

/// The JSON format changes between Rust versions. These tool versions read that of Rust 1.95.
const PUBLIC_API: (&str, &str) = ("cargo-public-api", "0.52.0");
const SEMVER_CHECKS: (&str, &str) = ("cargo-semver-checks", "0.51.0");

/// Fails if the public API differs from the committed listing.
pub(crate) fn check_listing(workspace: &Workspace) -> Result<Verdict, Failure> {
    let listed = fs::read_to_string(workspace.root().join(LISTING));
    let changes =
        differences(&listed.map_err(Failure::because(format!("read {LISTING}")))?, &listing(workspace)?);
    if changes.is_empty() {
        return Ok(Verdict::Passed);
    }
    println!("{}", changes.join("\n"));
    Err(Failure::new(format!(
        "the public API differs from {LISTING}; if no program of a user breaks, run `cargo xtask api`"
    )))
}

pub(crate) fn write_listing(workspace: &Workspace) -> Result<(), Failure> {
    fs::write(workspace.root().join(LISTING), listing(workspace)?)
        .map_err(Failure::because(format!("write {LISTING}")))
}

fn listing(workspace: &Workspace) -> Result<String, Failure> {
    let (tool, folder) =
        (install(workspace, PUBLIC_API)?, write_json(workspace, workspace.root(), "listed", "")?);
    let mut listing = HEAD.to_owned();
    for library in libraries(workspace)? {
        let mut list = Command::new(&tool);
        list.args(["--omit", "blanket-impls,auto-trait-impls,auto-derived-impls", "--rustdoc-json"]);
        listing += &format!("\n{}", command::capture(list.arg(folder.join(format!("{library}.json"))))?);
    }
    Ok(listing)
}

/// Prints what each published crate breaks of the API of the last release. A break can be intended, so
/// it fails no check. The changelog needs a step for each.
pub(crate) fn report_semver(workspace: &Workspace) -> Result<Verdict, Failure> {
    const ALL_ITEMS: &str = "--document-private-items --document-hidden-items";
    /// The exit code of the tool for a break, as opposed to a failure of its own.
    const HAS_BREAKS: i32 = 100;
    let tool = install(workspace, SEMVER_CHECKS)?;
    let then = write_json(workspace, &released::sources(workspace)?, RELEASE, ALL_ITEMS)?;
    let today = write_json(workspace, workspace.root(), "today", ALL_ITEMS)?;
    let mut broken = Vec::new();
    for library in libraries(workspace)? {
        let file = format!("{library}.json");
        if !then.join(&file).is_file() {
            println!("{file} is not in {RELEASE}");
            continue;
        }
        use_lite(&then, library)?;
        let mut check = Command::new(&tool);
        // Without this, a version below 1.0 would be allowed to make breaking changes.
        check.args(["semver-checks", "--release-type", "minor"]);
        check.arg("--baseline-rustdoc").arg(then.join(&file)).arg("--current-rustdoc").arg(today.join(&file));
        println!("$ {}", command::line(&check));
        match check.status().map_err(Failure::because("start cargo-semver-checks"))?.code() {
            Some(0) => {}
            Some(HAS_BREAKS) => broken.push(library.as_str()),
            _ => return Err(Failure::new(format!("cargo-semver-checks cannot compare {library}"))),
        }
    }
    if !broken.is_empty() {
        println!(
            "\nbreaks since {RELEASE}, each of which needs a step in CHANGELOG.md: {}",
            broken.join(", ")
        );
    }
    Ok(Verdict::Passed)
}

/// In the release, four backends re-export a package `-lite`, which the tool does not follow.
fn use_lite(folder: &Path, library: &str) -> Result<(), Failure> {
    let (file, lite) = (folder.join(format!("{library}.json")), format!("{library}_lite"));
    let Ok(json) = fs::read_to_string(folder.join(format!("{lite}.json"))) else { return Ok(()) };
    fs::write(&file, json.replace(&lite, library))
        .map_err(Failure::because(format!("write {}", file.display())))
}

fn libraries(workspace: &Workspace) -> Result<impl Iterator<Item = &String>, Failure> {
    let published = workspace.packages()?.iter().filter(|it| it.is_published);
    Ok(published.filter_map(|it| it.library.as_ref()).collect::<BTreeSet<_>>().into_iter())
}

/// Documents the published libraries below `root` as JSON. Returns a folder `name` with the files.
fn write_json(workspace: &Workspace, root: &Path, name: &str, flags: &str) -> Result<PathBuf, Failure> {
    // Build scripts watch RUSTC_BOOTSTRAP, so sharing a directory would invalidate the test build.
    let target = workspace.target().join("api");
    let (written, folder) = (target.join("doc"), target.join("json").join(name));
    [&written, &folder].iter().for_each(|old| drop(fs::remove_dir_all(old)));
    let mut doc = workspace.cargo(["doc", "--no-deps", "--lib"]);
    let packages = workspace.packages_in(root)?;
    for package in packages.iter().filter(|it| it.is_published && it.library.is_some()) {
        doc.args(["--package", &package.name]).args(package.feature_flags());
    }
    doc.current_dir(root).env("CARGO_TARGET_DIR", &target).env("RUSTC_BOOTSTRAP", "1");
    command::run(
        doc.env(
            "RUSTDOCFLAGS",
            format!("-Z unstable-options --output-format json --cap-lints allow {flags}"),
        ),
    )?;
    let moved = fs::create_dir_all(target.join("json")).and_then(|()| fs::rename(&written, &folder));
    moved.map_err(Failure::because(format!("move {}", written.display())))?;
    Ok(folder)
}

/// Builds a tool under `target/tools`, unless it is already there.
fn install(workspace: &Workspace, (name, version): (&str, &str)) -> Result<PathBuf, Failure> {
    let root = workspace.target().join("tools/cargo");
    let mut install = workspace.cargo(["install", "--locked", "--debug", &format!("{name}@{version}")]);
    install.arg("--root").arg(&root).env("CARGO_PROFILE_DEV_DEBUG", "false");
    command::run(install.env_remove("CARGO_TARGET_DIR"))?;
    Ok(root.join("bin").join(name))
}

/// Returns the removed lines prefixed with `-`, and the added lines prefixed with `+`.
fn differences(listed: &str, today: &str) -> Vec<String> {
    let [listed, today] = [listed, today].map(|text| text.lines().collect::<BTreeSet<_>>());
    let gone = listed.difference(&today).map(|line| format!("- {line}"));
    gone.chain(today.difference(&listed).map(|line| format!("+ {line}"))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The listing gives each visible type its full path, and declares it on a line of its own.
    #[test]
    fn no_public_function_returns_a_type_that_the_docs_hide() {
        let listing = include_str!("../../docs/public-api.txt");
        let paths = |text: &'static str| {
            text.split(|c: char| !c.is_alphanumeric() && !"_:".contains(c)).map(|it| it.trim_end_matches(':'))
        };
        let name = |path: &'static str| path.rsplit("::").next().unwrap();
        let declarations =
            ["pub struct ", "pub enum ", "pub trait ", "pub type "].map(|it| listing.split(it).skip(1));
        let declared: BTreeSet<_> =
            declarations.into_iter().flatten().map(|it| name(paths(it).next().unwrap())).collect();
        for (function, result) in listing.lines().filter_map(|line| line.split_once(") -> ")) {
            for path in paths(result).filter(|path| name(path).starts_with(char::is_uppercase)) {
                let is_visible = match path.split("::").collect::<Vec<_>>()[..] {
                    [word] => word.len() <= 3 || ["Self", "Item", "Output"].contains(&word),
                    ["ha_core", module, _] if function.contains("fn ha_core::") && module != "tls" => {
                        declared.contains(name(path)) && listing.contains(&format!("pub use ha::{module}\n"))
                    }
                    _ => {
                        declared.contains(name(path))
                            || !["ha", "crate", "super"].iter().any(|it| path.starts_with(it))
                    }
                };
                assert!(is_visible, "{function}) returns the hidden {path}");
            }
        }
    }

    #[test]
    fn a_changed_item_shows_with_both_forms_and_a_new_one_counts_too() {
        assert!(differences("a: fn()\n", "a: fn()\r\n").is_empty());
        let changes = differences("a: fn()\nb: struct\n", "a: fn(u8)\nb: struct\nc: enum\n");
        assert_eq!(changes, ["- a: fn()", "+ a: fn(u8)", "+ c: enum"]);
    }
}
