//! Runs the examples.

use std::process::Command;

use crate::failure::Failure;
use crate::stage::Verdict;
use crate::workspace::Workspace;
use crate::{command, executables};

/// The Cargo examples, each with texts that it must print, and how often. The test program `short`
/// checks the order and the tokens of the first two.
const RECIPES: [(&str, &[(&str, usize)]); 6] = [
    ("election", &[("box-1 leads, token", 1), ("box-2 leads, token", 1)]),
    ("locks", &[("counted to 15", 1)]),
    ("discovery", &[("add models/small", 2), ("add models/large", 1), ("remove", 2), ("10.0.0.2", 1)]),
    ("membership", &[(r#"["10.0.0.1:8080"]"#, 1), (r#"", "10."#, 1), (r#"["10.0.0.2:8080"]"#, 1)]),
    ("partitions", &[("box-1 starts", 4), ("box-2 starts", 4), ("box-1 hands over", 4)]),
    (
        "tracker",
        &[(" adds ", 3), ("is still running", 3), ("has ended", 3), ("all executions have ended", 1)],
    ),
];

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

/// Runs the example of each core recipe, from the build of the tests.
pub(crate) fn recipes(workspace: &Workspace) -> Result<Verdict, Failure> {
    executables::build_products(workspace)?;
    for (name, expected) in RECIPES {
        let example = workspace.target().join("debug/examples").join(name);
        let output = command::capture(Command::new("timeout").arg("60").arg(example))?;
        print!("-- {name}\n{output}");
        if let Some((text, times)) =
            expected.iter().find(|(text, times)| output.matches(text).count() != *times)
        {
            return Err(Failure::new(format!("the example {name} should print {text:?} {times} times")));
        }
    }
    Ok(Verdict::Passed)
}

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
