//! `cargo xtask ci`: the checks for each merge. With `--full`, they run on every setup.

use std::collections::BTreeSet;

use crate::failure::Failure;
use crate::full::{self, Mode};
use crate::stage::Tier::{Ci, Full};
use crate::stage::{self, Stage, Tier, Verdict};
use crate::suite::{self, SUITES};
use crate::workspace::{Workspace, missing_is_a_failure};
use crate::{
    alerts, api, console, dependencies, docs, examples, hatk, javascript, kerberos, lints, manual, model,
    package, portability, projects, python, quick, released, retries, setup, sim, soak, tidy, tls_choices,
    wheel, workflows,
};

const FIRST: &[Stage] = &[
    Stage::new("test", quick::stage),
    Stage::new("tidy", |workspace, _| tidy::run(workspace)),
    Stage::new("fmt", |workspace, _| lints::fmt(workspace)),
    Stage::new("tree", |workspace, _| dependencies::run(workspace)),
    Stage::new("build", |workspace, tier| suite::build(workspace, SUITES, tier).map(|()| Verdict::Passed))
        .only_in(Ci),
    Stage::new("servers", |workspace, _| setup::run(workspace)).only_in(Ci),
    Stage::new("setup", |workspace, _| setup::what_can_be_had(workspace)).only_in(Full),
    Stage::new("alerts", |workspace, _| alerts::run(workspace)),
    Stage::new("console-browser", console::stage),
    Stage::new("examples-recipes", |workspace, _| examples::recipes(workspace)),
    // These stages keep cargo busy, so they start here, where no test of `ci` needs it any more.
    Stage::new("clippy", |workspace, _| lints::clippy_with_etcd_client(workspace)).beside_others(),
    Stage::new("doc", |workspace, _| docs::build(workspace)).beside_others(),
    Stage::new("python", |workspace, _| python::run(workspace)).beside_others(),
    Stage::new("javascript", |workspace, _| javascript::run(workspace)).beside_others(),
    Stage::new("fuzz", soak::fuzz_stage).beside_others(),
    Stage::new("sim", sim::stage).beside_others(),
    Stage::new("released", |workspace, _| released::compile_programs(workspace))
        .only_in(Full)
        .beside_others(),
    Stage::new("api", |workspace, _| api::check_listing(workspace)).only_in(Full).beside_others(),
    Stage::new("semver", |workspace, _| api::check_semver(workspace)).only_in(Full).beside_others(),
    Stage::new("model", |workspace, _| model::stage(workspace)).only_in(Full).beside_others(),
    Stage::new("msrv", |workspace, _| portability::oldest_rust(workspace)).only_in(Full).beside_others(),
    Stage::new("targets", |workspace, _| portability::other_systems(workspace)).only_in(Full).beside_others(),
    Stage::new("projects", |workspace, _| projects::run(workspace)).only_in(Full).beside_others(),
    Stage::new("wheel-git", |workspace, _| wheel::from_git(workspace)).only_in(Full).beside_others(),
];

const LAST: &[Stage] = &[
    Stage::new("hatk", hatk::stage),
    Stage::new("retries", |workspace, _| retries::stage(workspace)),
    Stage::new("kerberos", |workspace, _| kerberos::stage(workspace)).only_in(Full),
    Stage::new("kubernetes-docs", |workspace, _| docs::test_kubernetes(workspace)).only_in(Full),
    Stage::new("pythons", |workspace, _| hatk::pythons_stage(workspace)).only_in(Full),
    Stage::new("hatk-portable", |workspace, _| hatk::portable_stage(workspace)).only_in(Full),
    Stage::new("wheel-release", |workspace, _| wheel::from_wheel(workspace)).only_in(Full),
    Stage::new("readme", |workspace, _| examples::run(workspace)).only_in(Full),
    Stage::new("package", |workspace, _| package::run(workspace).map(|()| Verdict::Passed)).only_in(Full),
    Stage::new("tls-choices", |workspace, _| tls_choices::run(workspace)).only_in(Full),
    Stage::new("manual", |workspace, _| manual::build(workspace).map(|()| Verdict::Passed)).only_in(Full),
    Stage::new("workflows", |workspace, _| workflows::run(workspace)).only_in(Full),
];

pub(crate) fn stages() -> Vec<Stage> {
    let suites = SUITES.iter().copied().map(Stage::of);
    FIRST.iter().copied().chain(suites).chain(LAST.iter().copied()).collect()
}

/// Runs the stages that `arguments` select, and then prints the duration of each.
pub(crate) fn run(workspace: &Workspace, arguments: &[&str]) -> Result<(), Failure> {
    let Choice { stages, tier, mode } = choose(arguments)?;
    if missing_is_a_failure() {
        println!("HA_TEST_REQUIRE=1: what a test needs and does not find is a failure");
    }
    if tier == Full {
        full::run(workspace, &stages, mode)?;
    } else {
        let report = stage::run(workspace, &stages, tier);
        println!("\n{}", report.table());
        report.into_result("ci")?;
    }
    println!("passed: {}", [&["ci"], arguments].concat().join(" "));
    Ok(())
}

/// Prints the groups of stages as a JSON array. A workflow starts one job for each.
pub(crate) fn print_groups(arguments: &[&str]) -> Result<(), Failure> {
    println!("{}", serde_json::json!(groups(arguments)?));
    Ok(())
}

fn groups(arguments: &[&str]) -> Result<BTreeSet<&'static str>, Failure> {
    let groups = choose(arguments)?.stages.into_iter().map(|stage| stage::group_of(stage.name));
    // Each job prepares itself.
    Ok(groups.filter(|group| !["build", "servers", "setup"].contains(group)).collect())
}

#[derive(Debug)]
struct Choice {
    stages: Vec<Stage>,
    tier: Tier,
    mode: Mode,
}

/// Parses `[--full [--again | --table]] [--skip STAGE].. [STAGE]..`. A stage selected by its full
/// name runs in either tier.
fn choose(arguments: &[&str]) -> Result<Choice, Failure> {
    let (mut tier, mut mode, mut names, mut skipped) = (Ci, Mode::Resume, Vec::new(), Vec::new());
    let mut arguments = arguments.iter().copied();
    while let Some(argument) = arguments.next() {
        match argument {
            "--full" => tier = Full,
            "--again" => mode = Mode::Again,
            "--table" => mode = Mode::Table,
            "--skip" => skipped.push(arguments.next().ok_or_else(|| Failure::new("--skip needs a stage"))?),
            name => names.push(name),
        }
    }
    if tier == Ci && mode != Mode::Resume {
        return Err(Failure::new("only the full check remembers its parts; add --full"));
    }
    stage::select(&stages(), &skipped)?;
    let mut stages = stage::select(&stages(), &names)?;
    stages.retain(|stage| stage.is_in(tier) || names.contains(&stage.name));
    stages.retain(|stage| !skipped.iter().any(|name| stage.is_called(name)));
    Ok(Choice { stages, tier, mode })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(arguments: &[&str]) -> (Vec<&'static str>, Tier) {
        let Choice { stages, tier, .. } = choose(arguments).unwrap();
        (stages.iter().map(|stage| stage.name).collect(), tier)
    }

    #[test]
    fn the_full_check_has_every_stage_that_does_not_only_prepare_or_combine_others() {
        let (names, tier) = chosen(&["--full"]);
        let left_out: Vec<&str> =
            stages().iter().map(|it| it.name).filter(|it| !names.contains(it)).collect();
        assert_eq!(
            (left_out, tier),
            (vec!["build", "servers", "etcd-client-setups", "zk-client-setups"], Full)
        );
    }

    #[test]
    fn a_stage_of_the_full_check_runs_only_there_or_by_its_name() {
        let (names, tier) = chosen(&["--skip", "test"]);
        assert!(tier == Ci && names.contains(&"etcd-single"));
        assert!(["test", "released", "etcd-platform"].iter().all(|name| !names.contains(name)));
        assert_eq!(chosen(&["launchers"]), (vec!["launchers"], Ci));
        assert_eq!(chosen(&["zk-single", "--full"]), (vec!["zk-single"], Full));
    }

    #[test]
    fn the_name_of_a_group_chooses_its_stages_of_the_tier() {
        assert_eq!(chosen(&["hactl"]).0, ["hactl-scenarios"]);
        assert_eq!(chosen(&["--full", "hactl"]).0, ["hactl-scenarios", "hactl-stores"]);
        assert!(chosen(&["--full", "--skip", "zk"]).0.iter().all(|name| !name.starts_with("zk")));
    }

    #[test]
    fn the_parallel_jobs_run_each_stage_of_their_tier_once() {
        for (flags, preparing) in [(&[][..], &["build", "servers"][..]), (&["--full"], &["setup"])] {
            let of_job = |group| chosen(&[flags, &[group]].concat()).0;
            let mut run: Vec<_> = groups(flags).unwrap().into_iter().flat_map(of_job).collect();
            run.extend(preparing);
            let mut all = chosen(flags).0;
            run.sort_unstable();
            all.sort_unstable();
            assert_eq!(run, all);
        }
    }

    #[test]
    fn a_misspelt_stage_or_flag_is_refused() {
        for arguments in [&["--ful"][..], &["--skip", "tset"], &["--skip"], &["--again"]] {
            assert!(choose(arguments).is_err(), "{arguments:?}");
        }
    }
}
