//! Runs seeds of the simulation.

use std::process::Command;

use crate::failure::Failure;
use crate::stage::{Tier, Verdict};
use crate::workspace::Workspace;
use crate::{command, executables, sample};

/// The presets whose seeds are quick, and those that take three times as long.
const QUICK: [&str; 12] = [
    "lock",
    "mutex",
    "shared",
    "election",
    "slots",
    "group",
    "partitions",
    "work",
    "store",
    "crashes",
    "steering",
    "move",
];
const SLOW: [&str; 12] = [
    "names", "work-set", "workers", "keys", "trackers", "registry", "service", "cas", "fleet", "load",
    "sick", "pair",
];

pub(crate) fn run(workspace: &Workspace, arguments: &[&str]) -> Result<(), Failure> {
    command::run(&mut simulation(workspace, Tier::Full, arguments))
}

/// Runs the seeds that the commit chooses, the planted defects and a determinism check. A merge
/// plants a share of the defects.
pub(crate) fn stage(workspace: &Workspace, tier: Tier) -> Result<Verdict, Failure> {
    // The number of new seeds per recipe and per slow recipe, and of seeds that two processes must
    // run identically. In the full check they exceed the first seed that catches each planted defect.
    let (fresh, if_slow, alike) = if tier == Tier::Ci { ("8", "2", "2") } else { ("2000", "500", "250") };
    build(workspace, tier)?;
    let from = workspace.sample().first_seed().to_string();
    for (recipes, count) in [(QUICK, fresh), (SLOW, if_slow)] {
        for recipe in recipes {
            command::run(&mut simulation(
                workspace,
                tier,
                &["--recipe", recipe, "--from", &from, "--count", count],
            ))?;
        }
    }
    let mut defects = simulation(workspace, tier, &["defects"]);
    if tier == Tier::Ci {
        defects.args(["--sample", &workspace.sample().share_of("defects")]);
    }
    command::run(&mut defects)?;
    if tier != Tier::Ci {
        command::run(&mut simulation(workspace, tier, &["overlaps"]))?;
    }
    let digest = || digests(&mut simulation(workspace, tier, &["--count", alike, "--digest"]));
    let (first, second) = (digest()?, digest()?);
    if first.is_empty() || first != second {
        return Err(Failure::new(format!(
            "{alike} seeds took another course in another process: {first:?}, {second:?}"
        )));
    }
    println!("two processes took the same course: {}", first.join(", "));
    Ok(Verdict::Passed)
}

/// Runs each recipe under each condition, on seeds that the commit chooses.
pub(crate) fn conditions_stage(workspace: &Workspace, tier: Tier) -> Result<Verdict, Failure> {
    build(workspace, tier)?;
    let from = workspace.sample().first_seed().to_string();
    let count = if tier == Tier::Ci { "1" } else { "60" };
    command::run(&mut simulation(workspace, tier, &["--with", "all", "--from", &from, "--count", count]))?;
    Ok(Verdict::Passed)
}

/// Building the simulator's tests also builds the binary that a merge runs.
fn build(workspace: &Workspace, tier: Tier) -> Result<(), Failure> {
    if tier == Tier::Ci {
        executables::build(workspace, &[workspace.program("sim")?])?;
    }
    Ok(())
}

/// The build for speed runs several times as many seeds, and takes minutes to compile. The profile
/// `release` is for size.
fn simulation(workspace: &Workspace, tier: Tier, arguments: &[&str]) -> Command {
    let mut simulation = match tier {
        Tier::Ci => Command::new(workspace.target().join("debug/sim")),
        Tier::Full | Tier::Matrix => {
            let mut cargo = workspace.cargo(["run", "--locked", "--profile", "bench", "--quiet"]);
            cargo.args(["--package", "ha-conformance", "--features", "sim", "--bin", "sim", "--"]);
            cargo
        }
    };
    simulation.args(arguments);
    if let Some(commit) = sample::commit(workspace.root(), "HEAD") {
        simulation.args(["--commit", &commit]);
    }
    simulation
}

fn digests(simulation: &mut Command) -> Result<Vec<String>, Failure> {
    let text = command::capture(simulation)?;
    Ok(text.lines().filter(|line| line.starts_with("digest")).map(str::to_owned).collect())
}
