//! The result of one part of the full check, as a file that can be copied to another machine.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::{Value, json};

use crate::apt::create_directory;
use crate::failure::Failure;

#[derive(Debug)]
pub(super) struct Record {
    /// The hash of the files that the part has checked.
    pub(super) sources: String,
    pub(super) took: Duration,
    /// How the last run ended.
    pub(super) ending: Ending,
    /// The failures of all runs with these sources.
    pub(super) failures: Vec<String>,
    /// The tests that needed a retry in any of these runs.
    pub(super) second_tries: Vec<String>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Ending {
    Passed,
    Skipped(String),
    Failed,
}

impl Record {
    /// Returns `None` if `part` has no readable record for these `sources`.
    pub(super) fn load(folder: &Path, part: &str, sources: &str) -> Option<Self> {
        let record: Value = serde_json::from_slice(&fs::read(file(folder, part, sources)).ok()?).ok()?;
        let texts = |field: &str| serde_json::from_value(record[field].clone()).ok();
        let ending = match record["skipped"].as_str() {
            Some(why) => Ending::Skipped(why.to_owned()),
            None if record["passed"] == true => Ending::Passed,
            None => Ending::Failed,
        };
        Some(Self {
            sources: sources.to_owned(),
            took: Duration::from_secs(record["seconds"].as_u64()?),
            ending,
            failures: texts("failures")?,
            second_tries: texts("second_tries")?,
        })
    }

    pub(super) fn save(&self, folder: &Path, part: &str) -> Result<(), Failure> {
        let mut record = json!({
            "passed": self.ending == Ending::Passed,
            "seconds": self.took.as_secs(),
            "failures": self.failures,
            "second_tries": self.second_tries,
        });
        if let Ending::Skipped(why) = &self.ending {
            record["skipped"] = why.as_str().into();
        }
        create_directory(folder)?;
        let file = file(folder, part, &self.sources);
        fs::write(&file, format!("{record:#}\n"))
            .map_err(Failure::because(format!("write {}", file.display())))
    }
}

/// The hash is in the name, so folders of several machines or branches can be merged.
fn file(folder: &Path, part: &str, sources: &str) -> PathBuf {
    folder.join(format!("{part}.{sources}.json"))
}
