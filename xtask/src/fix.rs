use crate::command;
use crate::failure::Failure;
use crate::transport::Build;
use crate::workspace::Workspace;

/// Applies the automatic fixes of clippy and rustfmt. Commit any work that you need first.
pub(crate) fn run(workspace: &Workspace) -> Result<(), Failure> {
    for targets in crate::lints::all_targets(workspace)? {
        let mut clippy =
            Build::WithKube.cargo(workspace, &["clippy", "--fix", "--allow-dirty", "--allow-staged"])?;
        command::run(clippy.args(targets))?;
    }
    command::run(&mut workspace.cargo(["fmt"]))
}
