//! The verification, which checks a run from its output files alone.
//!
//! `outputs` reads the files back. Each other file checks one subject, and returns a [`Check`] with
//! the problems that it found. Time bounds allow for stalls of the machine, but safety checks do
//! not. The unit tests break one thing in a correct `sample` run, which proves that each check can
//! fail.

mod fence;
mod members;
mod outputs;
mod polls;
mod sections;
mod takeovers;
mod ticks;
mod work;

#[cfg(test)]
mod sample;

use std::path::{Path, PathBuf};

use serde::Serialize;

use outputs::Outputs;
pub use takeovers::TakeOver;

/// The result of one check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Check {
    /// The property that must hold.
    pub name: &'static str,
    /// A summary of the run, in figures.
    pub seen: String,
    /// The violations of the property.
    pub problems: Vec<String>,
}

/// The result of all checks on one run.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Verdict {
    /// Where the output files are.
    pub output: PathBuf,
    /// The result of each check.
    pub checks: Vec<Check>,
    /// Every change of the holder of the timers or of a sensor, in order of time.
    pub take_overs: Vec<TakeOver>,
}

impl Verdict {
    /// Returns whether all checks passed.
    #[must_use]
    pub fn passed(&self) -> bool {
        self.checks.iter().all(|check| check.problems.is_empty())
    }
}

impl Check {
    fn new(name: &'static str, seen: String, problems: Vec<String>) -> Self {
        Self { name, seen, problems }
    }
}

/// Verifies the output files in `folder`.
#[must_use]
pub fn verify(folder: &Path) -> Verdict {
    match Outputs::read(folder) {
        Ok(outputs) => judge(folder, &outputs),
        Err(failure) => {
            let check = Check::new("the output files can be read", String::new(), vec![failure.to_string()]);
            Verdict { output: folder.into(), checks: vec![check], take_overs: Vec::new() }
        }
    }
}

fn judge(folder: &Path, outputs: &Outputs) -> Verdict {
    let take_overs = takeovers::find(outputs);
    let mut checks = vec![
        ticks::check(outputs),
        polls::check_overlap(outputs),
        polls::check_tokens(outputs),
        polls::check_gaps(outputs),
        takeovers::check(outputs, &take_overs),
        takeovers::check_order(outputs),
        fence::check_accepted(outputs),
        fence::check_late_writes(outputs),
        members::check(outputs),
        sections::check(outputs),
    ];
    checks.extend(work::checks(&outputs.work));
    checks.push(polls::check_readings(outputs));
    Verdict { output: folder.into(), checks, take_overs }
}
