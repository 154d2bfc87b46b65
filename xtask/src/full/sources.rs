//! Which files can change the result of a part.
//!
//! Tests read pages and settings of other packages, so every file counts unless it is known to be
//! unrelated.

use std::fs;
use std::path::{Path, PathBuf};

use crate::api::LISTING;
use crate::changes::package_of;
use crate::failure::Failure;
use crate::packages::is_test_code;
use crate::stage::{Stage, Tier};
use crate::workspace::Workspace;

/// Only `tidy` and `manual` read these, except for the API listing. Tests read the other pages.
const PROSE: [&str; 8] = [
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "SECURITY.md",
    "docs/adr",
    "docs/architecture.md",
    "docs/contributing/testing.md",
    "docs/performance.md",
    LISTING,
];

/// No suite runs the simulator.
const SIMULATOR: &str = "tests/src/sim";

/// A hash of the names and contents of the files of `part`. It is the same on every machine.
pub(super) fn hash(workspace: &Workspace, part: Stage) -> Result<String, Failure> {
    let mut hash = sha1_smol::Sha1::new();
    for file in files(workspace, part)? {
        let content = fs::read(workspace.root().join(&file));
        let content = content.map_err(Failure::because(format!("read {}", file.display())))?;
        hash.update(format!("{} {}\n", file.display(), content.len()).as_bytes());
        hash.update(&content);
    }
    Ok(hash.digest().to_string())
}

fn files(workspace: &Workspace, part: Stage) -> Result<Vec<PathBuf>, Failure> {
    let mut files = workspace.files()?;
    if !["tidy", "manual"].contains(&part.name) {
        let is_listing = |file: &Path| part.name == "api" && file == Path::new(LISTING);
        files.retain(|file| is_listing(file) || !PROSE.iter().any(|path| file.starts_with(path)));
    }
    let Some(suite) = part.suite() else { return Ok(files) };
    files.retain(|file| !file.starts_with(SIMULATOR));
    let packages = workspace.packages()?;
    let runs = |name: &str| suite.runs(Tier::Full).any(|run| run.program == name);
    files.retain(|file| {
        let Some(package) = package_of(packages, file) else { return true };
        let inside = file.strip_prefix(&package.folder).unwrap_or(file);
        let is_own = package.programs.iter().any(|program| runs(&program.name));
        is_own || !(inside.starts_with("benches") || is_test_code(inside))
    });
    Ok(files)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reads(part: &str, file: &str) -> bool {
        let part = crate::ci::stages().into_iter().find(|stage| stage.name == part).unwrap();
        assert!(Workspace::load().unwrap().root().join(file).is_file(), "{file} is gone");
        files(&Workspace::load().unwrap(), part).unwrap().contains(&file.into())
    }

    #[test]
    fn the_part_of_a_store_depends_on_its_own_tests_and_on_no_others() {
        for file in
            ["ha-core/src/lib.rs", "Cargo.lock", "tests/src/lib.rs", "ha-backend-zk/tests/conformance.rs"]
        {
            assert!(reads("zk-single", file), "{file}");
        }
        assert!(!reads("zk-single", "ha-backend-etcd/tests/conformance.rs"));
        assert!(!reads("zk-single", "ha-core/src/lock/tests/exhaustive.rs"));
        assert!(reads("clippy", "ha-backend-etcd/tests/conformance.rs"));
    }

    #[test]
    fn the_simulator_concerns_no_suite() {
        let file = "tests/src/sim/run.rs";
        assert!(reads("sim-seeds", file) && reads("test-quick", file));
        assert!(!reads("zk-single", file));
    }

    #[test]
    fn a_page_that_no_test_reads_concerns_only_tidy() {
        let page = "docs/contributing/testing.md";
        assert!(reads("tidy", page) && !reads("test-units", page));
        assert!(reads("test-units", "README.md") && reads("api", LISTING));
    }
}
