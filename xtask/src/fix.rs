use crate::command;
use crate::failure::Failure;
use crate::workspace::Workspace;

/// Applies what clippy and rustfmt can mend by themselves; run it on work that is committed or that can be lost.
pub(crate) fn run(workspace: &Workspace) -> Result<(), Failure> {
    for targets in crate::lints::all_targets(workspace)? {
        let mut clippy =
            workspace.cargo_with_kubernetes(&["clippy", "--fix", "--allow-dirty", "--allow-staged"]);
        command::run(clippy.args(targets))?;
    }
    command::run(&mut workspace.cargo(["fmt"]))
}
