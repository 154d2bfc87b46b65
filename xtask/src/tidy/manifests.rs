//! Checks that each package is a workspace member, is not excluded, and inherits shared settings.

use toml::{Table, Value};

use super::{File, Problem, Tree};

/// The keys that the workspace sets for all packages.
const INHERITED: &[&str] = &["version", "edition", "rust-version", "license", "repository", "categories"];

/// This package keeps the benchmark's peer libraries out of the lock file. The benchmark lints it.
const PEERS: &str = "ha-toolkit/benches/peers/libraries/rust/Cargo.toml";

pub(super) fn check(tree: &Tree) -> Vec<Problem> {
    let Some(root_file) = tree.file("Cargo.toml") else { return Vec::new() };
    let root = parse(root_file);
    let mut problems = Vec::new();
    if root.get("workspace").and_then(|it| it.get("exclude")).is_some() {
        problems.push(
            root_file.problem_as_a_whole("excludes a package; make it a member, so that all checks see it"),
        );
    }
    let members = root.get("workspace").and_then(|it| it.get("members")?.as_array()).into_iter().flatten();
    for file in tree.files.iter().filter(|file| file.path != PEERS) {
        if let Some(directory) = file.path.strip_suffix("/Cargo.toml") {
            if !members.clone().filter_map(Value::as_str).any(|member| covers(member, directory)) {
                problems.push(
                    file.problem_as_a_whole("is not in `members` of the workspace, so no check sees it"),
                );
            }
            problems.extend(check_member(file));
        }
    }
    problems
}

fn covers(member: &str, directory: &str) -> bool {
    match member.strip_suffix('*') {
        Some(prefix) => directory.strip_prefix(prefix).is_some_and(|rest| !rest.contains('/')),
        None => member == directory,
    }
}

fn check_member(file: &File) -> Vec<Problem> {
    let manifest = parse(file);
    let mut problems = Vec::new();
    if !is_inherited(manifest.get("lints")) {
        problems.push(file.problem_as_a_whole("does not inherit the lints; add `[lints] workspace = true`"));
    }
    for field in INHERITED {
        if !is_inherited(manifest.get("package").and_then(|it| it.get(field))) {
            problems.push(
                file.problem_as_a_whole(format!(
                    "does not inherit `{field}`; write `{field}.workspace = true`"
                )),
            );
        }
    }
    problems
}

fn is_inherited(value: Option<&Value>) -> bool {
    value.and_then(|it| it.get("workspace")?.as_bool()) == Some(true)
}

/// Cargo itself reports a manifest that does not parse.
fn parse(file: &File) -> Table {
    file.text.parse().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROOT: &str = "[workspace]\nmembers = [\"ha-core\", \"ha-backend-*\"]\n";
    const GOOD: &str = "[package]\nname = \"x\"\nversion.workspace = true\nedition.workspace = true\n\
        rust-version.workspace = true\nlicense = { workspace = true }\nrepository.workspace = true\ncategories.workspace = true\n[lints]\nworkspace = true\n";

    fn messages(files: &[(&str, &str)]) -> Vec<String> {
        check(&Tree::of(files)).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn members_that_inherit_everything_pass() {
        let files = [("Cargo.toml", ROOT), ("ha-core/Cargo.toml", GOOD), ("ha-backend-zk/Cargo.toml", GOOD)];
        assert_eq!(messages(&files), [] as [&str; 0]);
    }

    #[test]
    fn lints_of_its_own_are_reported() {
        let own = GOOD.replace(
            "workspace = true\n[lints]\nworkspace = true",
            "workspace = true\n[lints.rust]\nx = \"warn\"",
        );
        let messages = messages(&[("Cargo.toml", ROOT), ("ha-core/Cargo.toml", &own)]);
        assert_eq!(messages.len(), 1);
        assert!(messages[0].contains("inherit the lints"), "{messages:?}");
    }

    #[test]
    fn a_version_of_its_own_is_reported() {
        let own = GOOD.replace("version.workspace = true\nedition", "version = \"2.0.0\"\nedition");
        let messages = messages(&[("Cargo.toml", ROOT), ("ha-core/Cargo.toml", &own)]);
        assert_eq!(
            messages,
            ["ha-core/Cargo.toml: does not inherit `version`; write `version.workspace = true`"]
        );
    }

    #[test]
    fn a_package_that_is_no_member_is_reported() {
        let messages = messages(&[("Cargo.toml", ROOT), ("ha-backend-zk/fuzz/Cargo.toml", GOOD)]);
        assert_eq!(messages.len(), 1);
        assert!(messages[0].contains("`members`"), "{messages:?}");
    }

    #[test]
    fn an_excluded_package_is_reported() {
        let root = format!("{ROOT}exclude = [\"fuzz\"]\n");
        assert_eq!(messages(&[("Cargo.toml", &root)]).len(), 1);
    }
}
