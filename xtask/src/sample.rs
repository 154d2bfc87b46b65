//! What a merge check samples follows from the hash of a commit, so every run can be repeated.

use std::fmt;
use std::path::Path;
use std::process::Command;

use crate::failure::Failure;

/// How many digits of the hash count.
const DIGITS: usize = 12;
/// How many of them choose the first seed. Times `SEEDS_PER_COMMIT`, they must fit a `u64`.
const DIGITS_OF_SEED: usize = 10;
const SEEDS_PER_COMMIT: u64 = 1_000_000;

/// A merge check runs one in this many of the tests and planted defects that it samples.
const ONE_IN: usize = 20;
/// Likewise for the tests in Python and of the console's page, which no other tier runs.
const ONE_IN_SCRIPTS: usize = 5;

/// The first digits of a commit's hash.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Sample(String);

impl Sample {
    /// The sample of the commit that is checked out in `root`. Outside a clone it is all zeros.
    pub(crate) fn of_head(root: &Path) -> Self {
        Self(commit(root, "HEAD").unwrap_or_else(|| "0".repeat(DIGITS)))
    }

    /// The sample of `revision`. A hash need not be in this clone, if it has enough digits.
    pub(crate) fn of(root: &Path, revision: &str) -> Result<Self, Failure> {
        let revision = revision.trim();
        let is_hash = revision.len() >= DIGITS && revision.bytes().all(|it| it.is_ascii_hexdigit());
        let hash =
            if is_hash { Some(revision[..DIGITS].to_ascii_lowercase()) } else { commit(root, revision) };
        hash.map(Self).ok_or_else(|| {
            Failure::new(format!(
                "--sample {revision}: this clone has no such commit; give at least {DIGITS} digits of its hash"
            ))
        })
    }

    /// Describes a share as `ha-conformance` reads it. Each `subject` gets another one, so the
    /// stores of one run cover different cases.
    pub(crate) fn share_of(&self, subject: &str) -> String {
        format!("1/{ONE_IN}@{self}-{subject}")
    }

    /// The share of the tests in Python and JavaScript, as `conftest.py` and `harness.mjs` read it.
    pub(crate) fn share_of_scripts(&self) -> String {
        format!("1/{ONE_IN_SCRIPTS}@{self}")
    }

    /// The first of a million seeds that only this commit runs.
    pub(crate) fn first_seed(&self) -> u64 {
        u64::from_str_radix(&self.0[..DIGITS_OF_SEED], 16).unwrap_or(0) * SEEDS_PER_COMMIT
    }
}

impl fmt::Display for Sample {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// The first digits of the hash of `revision`, if `root` is a clone that has it.
pub(crate) fn commit(root: &Path, revision: &str) -> Option<String> {
    let mut git = Command::new("git");
    git.current_dir(root).args(["rev-parse", "--verify", "--end-of-options"]);
    let output = git.arg(format!("{revision}^{{commit}}")).output().ok()?;
    let hash = String::from_utf8(output.stdout).ok()?;
    hash.get(..DIGITS).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample(revision: &str) -> Result<Sample, Failure> {
        Sample::of(Path::new("/"), revision)
    }

    #[test]
    fn each_commit_has_seeds_of_its_own() {
        let first_seed = |hash| sample(hash).unwrap().first_seed();
        assert_eq!(first_seed("00000000a1ff"), 161_000_000);
        assert_eq!(first_seed("00000000a2ff"), 162_000_000);
        assert_eq!(first_seed("ffffffffffff"), 0xff_ffff_ffff * 1_000_000);
    }

    #[test]
    fn each_spelling_of_a_hash_gives_the_sample_that_a_failure_prints() {
        for hash in ["0123456789ab", "0123456789AB\n", "0123456789abcdef0123456789abcdef01234567"] {
            assert_eq!(sample(hash).unwrap().to_string(), "0123456789ab");
        }
        let root = Path::new(env!("CARGO_MANIFEST_DIR"));
        let head = Sample::of_head(root);
        assert_eq!(Sample::of(root, &head.to_string()).unwrap(), head);
    }

    #[test]
    fn an_unknown_commit_is_refused_instead_of_choosing_other_tests() {
        for revision in ["01234567", "no-such-branch", "--all", ""] {
            assert!(sample(revision).unwrap_err().to_string().contains("at least 12 digits"), "{revision}");
        }
    }
}
