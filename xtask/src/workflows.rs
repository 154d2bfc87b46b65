//! Checks the GitHub Actions workflows.

use crate::failure::Failure;
use crate::stage::Verdict;
use crate::workspace::Workspace;
use crate::{command, conda};

const ACTIONLINT: &str = "1.7.12";
pub(crate) const FOLDER: &str = ".github/workflows";

pub(crate) fn run(workspace: &Workspace) -> Result<Verdict, Failure> {
    let (mut actionlint, files) = (conda::program(workspace, "actionlint", ACTIONLINT)?, workspace.files()?);
    actionlint.current_dir(workspace.root()).args(files.iter().filter(|file| file.starts_with(FOLDER)));
    command::run(&mut actionlint).map(|()| Verdict::Passed)
}
