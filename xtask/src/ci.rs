//! `cargo xtask ci`: the checks of each landing, and with `--full` those on every setup.

use crate::failure::Failure;
use crate::stage::{self, Stage, Tier, Verdict};
use crate::suite::{self, SUITES};
use crate::workspace::{Workspace, missing_is_a_failure};
use crate::{
    alerts, console, dependencies, docs, examples, hatk, javascript, kerberos, lints, python, quick,
    released, setup, sim, soak, tidy,
};

const STAGES: &[Stage] = &[
    Stage::new("test", |workspace, _| quick::stage(workspace)),
    Stage::new("tidy", |workspace, _| tidy::run(workspace)),
    Stage::new("fmt", |workspace, _| lints::fmt(workspace)),
    Stage::new("tree", |workspace, _| dependencies::run(workspace)),
    // After this stage no test waits for cargo, which the stages beside them keep busy.
    Stage::new("build", |workspace, tier| suite::build(workspace, &SUITES, tier).map(|()| Verdict::Passed)),
    Stage::new("clippy", |workspace, _| lints::clippy_with_etcd_client(workspace)).beside_others(),
    Stage::new("doc", |workspace, _| docs::build(workspace)).beside_others(),
    Stage::new("api", |workspace, _| docs::check_api(workspace)).beside_others(),
    Stage::new("python", |workspace, _| python::run(workspace)).beside_others(),
    Stage::new("javascript", |workspace, _| javascript::run(workspace)).beside_others(),
    Stage::new("fuzz", soak::fuzz_stage).beside_others(),
    Stage::new("sim", sim::stage).beside_others(),
    Stage::new("setup", |workspace, _| setup::run(workspace)),
    Stage::new("alerts", |workspace, _| alerts::run(workspace)),
    Stage::new("examples", |workspace, tier| suite::EXAMPLES.run(workspace, tier)),
    Stage::new("hactl", |workspace, tier| suite::HACTL.run(workspace, tier)),
    Stage::new("console", console::stage),
    Stage::new("local", |workspace, tier| suite::LOCAL.run(workspace, tier)),
    Stage::new("launchers", |workspace, tier| suite::LAUNCHERS.run(workspace, tier)).only_in_full(),
    Stage::new("etcd", |workspace, tier| suite::ETCD.run(workspace, tier)),
    Stage::new("zk", |workspace, tier| suite::ZK.run(workspace, tier)),
    Stage::new("kerberos", |workspace, _| kerberos::stage(workspace)).only_in_full(),
    Stage::new("redis", |workspace, tier| suite::REDIS.run(workspace, tier)),
    Stage::new("postgres", postgres),
    Stage::new("hatk", hatk::stage),
    Stage::new("wheel", |workspace, _| hatk::wheel_stage(workspace)).only_in_full(),
    Stage::new("readme", |workspace, _| examples::run(workspace)).only_in_full(),
    Stage::new("released", |workspace, _| released::compile_programs(workspace)).only_in_full(),
];

/// Runs the stages that `arguments` choose, and ends with the minutes of each.
pub(crate) fn run(workspace: &Workspace, arguments: &[&str]) -> Result<(), Failure> {
    let (stages, tier) = choose(arguments)?;
    if missing_is_a_failure() {
        println!("HA_TEST_REQUIRE=1: what a test needs and does not find is a failure");
    }
    let report = stage::run(workspace, &stages, tier);
    println!("\n{}", report.table());
    report.into_result(if tier == Tier::Full { "ci --full" } else { "ci" })?;
    println!("passed: {}", [&["ci"], arguments].concat().join(" "));
    Ok(())
}

fn postgres(workspace: &Workspace, tier: Tier) -> Result<Verdict, Failure> {
    if tier == Tier::Full {
        setup::around_postgres(workspace)?;
    }
    suite::POSTGRES.run(workspace, tier)
}

/// Reads `[--full] [--skip STAGE].. [STAGE]..`. A stage that is named runs in either tier.
fn choose(arguments: &[&str]) -> Result<(Vec<Stage>, Tier), Failure> {
    let (mut tier, mut names, mut skipped) = (Tier::Ci, Vec::new(), Vec::new());
    let mut arguments = arguments.iter().copied();
    while let Some(argument) = arguments.next() {
        match argument {
            "--full" => tier = Tier::Full,
            "--skip" => skipped.push(arguments.next().ok_or_else(|| Failure::new("--skip needs a stage"))?),
            name => names.push(name),
        }
    }
    stage::select(STAGES, &skipped)?;
    let mut stages = stage::select(STAGES, &names)?;
    stages.retain(|stage| !skipped.contains(&stage.name) && (stage.from <= tier || !names.is_empty()));
    Ok((stages, tier))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(arguments: &[&str]) -> (Vec<&'static str>, Tier) {
        let (stages, tier) = choose(arguments).unwrap();
        (stages.iter().map(|stage| stage.name).collect(), tier)
    }

    #[test]
    fn the_full_check_has_every_stage_and_every_suite() {
        let (names, tier) = chosen(&["--full"]);
        assert_eq!((names.len(), tier), (STAGES.len(), Tier::Full));
        assert!(SUITES.iter().all(|suite| names.contains(&suite.stage)));
    }

    #[test]
    fn a_stage_of_the_full_check_runs_only_there_or_by_its_name() {
        let (names, tier) = chosen(&["--skip", "test"]);
        assert!(
            tier == Tier::Ci
                && names.contains(&"etcd")
                && !names.contains(&"test")
                && !names.contains(&"released")
        );
        assert_eq!(chosen(&["launchers"]), (vec!["launchers"], Tier::Ci));
        assert_eq!(chosen(&["zk", "--full"]), (vec!["zk"], Tier::Full));
    }

    #[test]
    fn a_misspelt_stage_or_flag_is_refused() {
        for arguments in [&["--ful"][..], &["--skip", "tset"], &["--skip"]] {
            assert!(choose(arguments).is_err(), "{arguments:?}");
        }
    }
}
