//! Checks the alert rules for Prometheus, and runs their unit tests.

use std::process::Command;

use crate::failure::Failure;
use crate::stage::Verdict;
use crate::workspace::Workspace;
use crate::{command, setup};

pub(crate) const FOLDER: &str = "examples/deploy/prometheus";

pub(crate) fn run(workspace: &Workspace) -> Result<Verdict, Failure> {
    let (promtool, folder) = (setup::promtool(workspace)?, workspace.root().join(FOLDER));
    let run = |arguments: &[&str]| command::run(Command::new(&promtool).current_dir(&folder).args(arguments));
    run(&["check", "rules", "--lint-fatal", "alerts.yml"])?;
    run(&["test", "rules", "alerts_test.yml"])?;
    Ok(Verdict::Passed)
}
