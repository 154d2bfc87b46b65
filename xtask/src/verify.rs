//! `cargo xtask verify`: the lints and the tests that the changed files can break.

use crate::changes::Changes;
use crate::failure::Failure;
use crate::stage::{self, Stage, Tier, Verdict};
use crate::workspace::Workspace;
use crate::{alerts, api, command, dependencies, docs, javascript, lints, python, quick, tidy};

/// Cheapest first, so that errors are reported early.
const LINTS: &[Stage] = &[
    Stage::new("tidy", |workspace, _| tidy::run(workspace)),
    Stage::new("fmt", |workspace, _| lints::fmt(workspace)),
    Stage::new("tree", |workspace, _| dependencies::run(workspace)),
    Stage::new("python", |workspace, _| python::run(workspace)),
    Stage::new("javascript", |workspace, _| javascript::run(workspace)),
    Stage::new("alerts", |workspace, _| alerts::run(workspace)),
    Stage::new("clippy", |workspace, _| lints::clippy(workspace)),
    Stage::new("doc", |workspace, _| docs::build(workspace)),
    Stage::new("api", |workspace, _| api::check_listing(workspace)),
];

/// When selected by name, these stages run in full, regardless of what has changed.
const TESTS: &[Stage] =
    &[Stage::new("doctest", doctests), Stage::new("test", |workspace, _| quick::all(workspace))];

pub(crate) fn run(workspace: &Workspace, arguments: &[&str]) -> Result<(), Failure> {
    match arguments {
        [] => changed_since(workspace, "HEAD"),
        ["--since", commit] => changed_since(workspace, commit),
        names => {
            let stages = stage::select(&[LINTS, TESTS].concat(), names)?;
            stage::run(workspace, &stages, Tier::Ci).into_result("verify")?;
            println!("\npassed: {}", names.join(", "));
            Ok(())
        }
    }
}

fn changed_since(workspace: &Workspace, commit: &str) -> Result<(), Failure> {
    let start = stage::now();
    let changes = Changes::since(workspace, commit)?;
    if changes.is_empty() {
        println!("nothing has changed since {commit}; `--since COMMIT` looks further back");
        return Ok(());
    }
    println!("{changes}");
    let lints: Vec<Stage> =
        LINTS.iter().copied().filter(|stage| changes.lints.contains(stage.name)).collect();
    stage::run(workspace, &lints, Tier::Ci).into_result("verify")?;
    let (programs, docs) = (Vec::from_iter(changes.programs.clone()), Vec::from_iter(changes.docs.clone()));
    if !programs.is_empty() || !docs.is_empty() {
        println!("\n== tests");
        quick::run(workspace, &programs, (!docs.is_empty()).then_some(&docs))?;
    }
    println!("\nverify passed in {:.0} s", (stage::now() - start).as_secs_f64());
    if !changes.beyond.is_empty() {
        println!(
            "slower tests that it can break: cargo xtask ci --full {}",
            Vec::from_iter(changes.beyond).join(" ")
        );
    }
    Ok(())
}

fn doctests(workspace: &Workspace, _: Tier) -> Result<Verdict, Failure> {
    command::run(&mut workspace.cargo_on_all(&["test", "--doc"]))?;
    Ok(Verdict::Passed)
}
