use std::time::Duration;

use crate::changes::Changes;
use crate::command;
use crate::failure::Failure;
use crate::stage::{self, Stage, Verdict};
use crate::workspace::Workspace;
use crate::{dependencies, suite, tidy};

/// Cheapest first, so that a mistake shows early.
pub(crate) const STAGES: &[Stage] = &[
    Stage::new("tidy", 1, tidy::run),
    Stage::new("fmt", 1, fmt),
    Stage::new("clippy", 10, clippy),
    Stage::new("doc", 4, doc),
    Stage::new("doctest", 4, suite::doctests),
    Stage::new("test", 8, suite::tests),
    Stage::new("tree", 1, dependencies::run),
];

/// What all of it may take once everything is built; above it people stop running it before each commit.
const WARM_BUDGET: Duration = Duration::from_secs(90);

pub(crate) fn run(workspace: &Workspace, names: &[&str]) -> Result<(), Failure> {
    let mut stages = stage::select(STAGES, names)?;
    if names.is_empty() {
        let changes = Changes::since_last_commit(workspace);
        println!("{changes}");
        // The order is kept among those that the changes can break, and among the others.
        stages.sort_by_key(|stage| !changes.need(stage.name));
    }
    let report = stage::run(workspace, &stages);
    let total = report.total();
    report.into_result("verify")?;
    if !names.is_empty() {
        println!("\npassed: {}", names.join(", "));
        return Ok(());
    }
    let over = if total > WARM_BUDGET { ", above its budget unless much was built" } else { "" };
    let (seconds, budget) = (total.as_secs_f64(), WARM_BUDGET.as_secs());
    println!("\nverify passed in {seconds:.0} s (budget {budget} s when warm{over})");
    Ok(())
}

fn fmt(workspace: &Workspace) -> Result<Verdict, Failure> {
    command::run(&mut workspace.cargo(["fmt", "--check"]))?;
    Ok(Verdict::Passed)
}

fn clippy(workspace: &Workspace) -> Result<Verdict, Failure> {
    let mut clippy = workspace.cargo_on_all(&["clippy", "--profile", "test"]);
    command::run(clippy.args(["--all-targets", "--", "-D", "warnings"]))?;
    Ok(Verdict::Passed)
}

fn doc(workspace: &Workspace) -> Result<Verdict, Failure> {
    let mut doc = workspace.cargo_on_all(&["doc", "--no-deps", "--profile", "test"]);
    command::run(doc.env("RUSTDOCFLAGS", "-D warnings"))?;
    Ok(Verdict::Passed)
}
