use crate::command;
use crate::failure::Failure;
use crate::stage::Verdict;
use crate::workspace::Workspace;

/// The example services, each with the arguments that the README gives it.
const SERVICES: &[(&str, &[&str])] = &[
    // The simulator runs concurrently, and a busy machine must not fail the platform's checks.
    ("platform", &["--json", "--patience", "3"]),
    ("policy", &[]),
    ("sensors", &[]),
    ("rules", &[]),
    ("garbage", &[]),
    ("tracker", &[]),
    ("notifier", &[]),
    ("runner", &[]),
];

/// Runs every example service as the README does. Each must exit successfully by itself.
///
/// This also compiles the crates with a user's features, without those that tests add.
pub(crate) fn run(workspace: &Workspace) -> Result<Verdict, Failure> {
    for (service, arguments) in SERVICES {
        let mut cargo =
            workspace.cargo(["run", "--locked", "--package", "ha-examples", "--bin", service, "--"]);
        command::run(cargo.args(*arguments))?;
    }
    Ok(Verdict::Passed)
}
