//! The stage `model`: the exhaustive searches of `ha-core`, with the bounds that take minutes.

use crate::executables;
use crate::failure::Failure;
use crate::outcome::Outcome;
use crate::stage::Verdict;
use crate::workspace::Workspace;

pub(crate) fn stage(workspace: &Workspace) -> Result<Verdict, Failure> {
    let mut tests = executables::command(workspace, workspace.program("ha_core")?)?;
    tests.args(["::exhaustive", "--include-ignored", "--nocapture"]);
    let outcome = Outcome::of(&mut tests, |line| println!("{line}"))?;
    if outcome.failure.is_none() && outcome.ran_nothing() {
        return Err(Failure::new("no search has run; was a module renamed?"));
    }
    outcome.failure.map_or(Ok(Verdict::Passed), Err)
}
