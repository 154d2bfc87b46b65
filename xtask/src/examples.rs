use crate::command;
use crate::failure::Failure;
use crate::stage::Verdict;
use crate::workspace::Workspace;

/// The example services, each with the arguments that the README gives it.
const SERVICES: &[(&str, &[&str])] = &[
    // The simulator runs beside this stage, and a busy machine is no defect of the platform.
    ("platform", &["--json", "--patience", "3"]),
    ("policy", &[]),
    ("sensors", &[]),
    ("rules", &[]),
    ("garbage", &[]),
    ("tracker", &[]),
    ("notifier", &[]),
    ("runner", &[]),
];

/// Starts every example service as the README does; each is to end by itself, with success.
///
/// That also compiles the crates with the features of a user, and not with those that tests add.
pub(crate) fn run(workspace: &Workspace) -> Result<Verdict, Failure> {
    for (service, arguments) in SERVICES {
        let mut cargo =
            workspace.cargo(["run", "--locked", "--package", "ha-examples", "--bin", service, "--"]);
        command::run(cargo.args(*arguments))?;
    }
    Ok(Verdict::Passed)
}
