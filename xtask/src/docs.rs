//! The docs build without a warning, and `docs/public-api.txt` lists what they show.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use crate::command;
use crate::failure::Failure;
use crate::stage::Verdict;
use crate::workspace::{Workspace, missing_is_a_failure};

pub(crate) const LISTING: &str = "docs/public-api.txt";

/// Their builds need `protoc` or Kerberos. They add no public item.
pub(crate) const FEATURES_WITH_TOOLS: [&str; 2] = ["etcd-client", "kerberos"];

/// Builds the pages of all crates, and the same as JSON.
pub(crate) fn build(workspace: &Workspace) -> Result<Verdict, Failure> {
    let mut doc = workspace.cargo_on_all(&["doc", "--no-deps", "--profile", "test"]);
    // Docs are built without the dev-dependencies that turn these features on for tests.
    for package in workspace.packages()? {
        let features = package.features.iter().filter(|it| !FEATURES_WITH_TOOLS.contains(&it.as_str()));
        doc.args(features.map(|feature| format!("--features={}/{feature}", package.name)));
    }
    // The unused `cfg` keeps cargo from taking pages that were built without JSON for these.
    doc.env("RUSTDOCFLAGS", "-D warnings --cfg with_json");
    command::run(doc.env("RUSTDOC", workspace.root().join("xtask/api/rustdoc.sh")))?;
    Ok(Verdict::Passed)
}

/// Fails if the public API is not the one that is listed.
pub(crate) fn check_api(workspace: &Workspace) -> Result<Verdict, Failure> {
    if !missing_is_a_failure() && !command::succeeds(Command::new("python3").arg("--version")) {
        return Ok(Verdict::Skipped("the list of the public API needs python3".to_owned()));
    }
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

pub(crate) fn write_api(workspace: &Workspace) -> Result<(), Failure> {
    fs::write(workspace.root().join(LISTING), listing(workspace)?)
        .map_err(Failure::because(format!("write {LISTING}")))
}

fn listing(workspace: &Workspace) -> Result<String, Failure> {
    build(workspace)?;
    let libraries: BTreeSet<&String> = workspace
        .packages()?
        .iter()
        .filter(|it| it.is_published)
        .filter_map(|it| it.library.as_ref())
        .collect();
    let mut python = Command::new("python3");
    python.arg("-B").arg(workspace.root().join("xtask/api/listing.py"));
    python.args(libraries.iter().map(|name| workspace.target().join(format!("doc/{name}.json"))));
    command::capture(&mut python)
}

/// The lines that are gone, behind `-`, and the new ones, behind `+`.
fn differences(listed: &str, today: &str) -> Vec<String> {
    let [listed, today] = [listed, today].map(|text| text.lines().collect::<BTreeSet<_>>());
    let gone = listed.difference(&today).map(|line| format!("- {line}"));
    gone.chain(today.difference(&listed).map(|line| format!("+ {line}"))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_item_shows_with_both_forms_and_a_new_one_counts_too() {
        assert!(differences("a: fn()\n", "a: fn()\r\n").is_empty());
        let changes = differences("a: fn()\nb: struct\n", "a: fn(u8)\nb: struct\nc: enum\n");
        assert_eq!(changes, ["- a: fn()", "+ a: fn(u8)", "+ c: enum"]);
    }
}
