//! `cargo xtask ci`: the checks for each merge, which [sample](crate::sample) the slow tests. With
//! `--full`, all tests run, and on every setup.

use std::collections::BTreeSet;

use crate::failure::Failure;
use crate::full::{self, Mode};
use crate::quick::Portion;
use crate::sample::Sample;
use crate::stage::Tier::{Ci, Full};
use crate::stage::{self, Stage, Tier, Verdict};
use crate::suite::SUITES;
use crate::transport::Build;
use crate::workspace::{Workspace, missing_is_a_failure};
use crate::{
    alerts, api, console, dependencies, docs, examples, executables, hatk, javascript, kerberos, lints,
    manual, model, package, portability, projects, python, released, retries, setup, sim, soak, tidy,
    tls_choices, wheel, workflows,
};

/// The cheapest come first, so that most mistakes are reported early.
const FIRST: &[Stage] = &[
    Stage::new("fmt", |workspace, _| lints::fmt(workspace)),
    Stage::new("tidy", |workspace, _| tidy::run(workspace)),
    Stage::new("tree", |workspace, _| dependencies::run(workspace)),
    Stage::new("build", |workspace, _| build(workspace)).only_in(Ci),
    Stage::new("servers", |workspace, _| setup::run(workspace)).only_in(Ci),
    Stage::new("setup", |workspace, _| setup::what_can_be_had(workspace)).only_in(Full),
    Stage::new("alerts", |workspace, _| alerts::run(workspace)),
    Stage::new("test-quick", |workspace, _| Portion::Quick.run(workspace)),
    // These stages keep cargo busy, so they start here, where no test of a merge needs it any more.
    Stage::new("python", |workspace, _| python::run(workspace)).beside_others(),
    Stage::new("javascript", |workspace, _| javascript::run(workspace)).beside_others(),
    Stage::new("clippy", |workspace, _| lints::clippy(workspace)).beside_others(),
    Stage::new("msrv", portability::oldest_rust).beside_others(),
    Stage::new("doc", |workspace, _| docs::build(workspace)).beside_others(),
    Stage::new("test-docs", |workspace, _| Portion::Docs.run(workspace)).beside_others(),
    Stage::new("test-seeds", |workspace, _| Portion::FixedSeeds.run(workspace)).beside_others(),
    Stage::new("fuzz", soak::fuzz_stage).beside_others(),
    Stage::new("sim-seeds", sim::stage).beside_others(),
    Stage::new("sim-conditions", sim::conditions_stage).beside_others(),
    Stage::new("released", |workspace, _| released::compile_samples(workspace)).only_in(Full).beside_others(),
    Stage::new("api", |workspace, _| api::check_listing(workspace)).only_in(Full).beside_others(),
    Stage::new("semver", |workspace, _| api::report_semver(workspace)).only_in(Full).beside_others(),
    Stage::new("model", |workspace, _| model::stage(workspace)).only_in(Full).beside_others(),
    Stage::new("targets", |workspace, _| portability::other_systems(workspace)).only_in(Full).beside_others(),
    Stage::new("projects", |workspace, _| projects::run(workspace)).only_in(Full).beside_others(),
    Stage::new("wheel-git", |workspace, _| wheel::from_git(workspace)).only_in(Full).beside_others(),
    Stage::new("test-units", |workspace, _| Portion::Units.run(workspace)),
    Stage::new("console-browser", console::stage),
    Stage::new("examples-recipes", |workspace, _| examples::recipes(workspace)),
];

const LAST: &[Stage] = &[
    Stage::new("hatk", hatk::stage),
    Stage::new("retries", |workspace, _| retries::stage(workspace)),
    Stage::new("kerberos", |workspace, _| kerberos::stage(workspace)).only_in(Full),
    Stage::new("kubernetes-console", |workspace, _| console::kubernetes_stage(workspace)).only_in(Full),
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

/// Builds all that the tests of a merge start, and fetches their servers meanwhile. One call of cargo
/// for all test programs keeps the most cores busy.
fn build(workspace: &Workspace) -> Result<Verdict, Failure> {
    let mut programs = Vec::from_iter(workspace.programs()?.filter(|program| program.is_quick));
    for suite in SUITES {
        programs.extend(suite.programs(workspace, Ci, Build::Usual)?);
    }
    programs.push(workspace.program(retries::PROGRAM)?);
    // Two fetches at a time would share the lists of apt.
    setup::protoc(workspace)?;
    let fetching = setup::Fetching::start_all(workspace)?;
    let built =
        executables::build(workspace, &programs).and_then(|()| executables::build_products(workspace));
    // The stage `servers` reports what is still missing.
    fetching.finish(workspace);
    built.map(|()| Verdict::Passed)
}

/// Runs the stages that `arguments` select, and then prints the duration of each.
pub(crate) fn run(mut workspace: Workspace, arguments: &[&str]) -> Result<(), Failure> {
    let Choice { stages, tier, mode, sample } = choose(arguments)?;
    if let Some(revision) = sample {
        let sample = Sample::of(workspace.root(), revision)?;
        workspace = workspace.with_sample(sample);
    }
    if missing_is_a_failure() {
        println!("HA_TEST_REQUIRE=1: what a test needs and does not find is a failure");
    }
    if tier == Full {
        full::run(&workspace, &stages, mode)?;
    } else {
        println!("the sample is that of commit {}", workspace.sample());
        let report = stage::run(&workspace, &stages, tier);
        println!("\n{}", report.table());
        report.into_result(&format!("ci --sample {}", workspace.sample()))?;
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
struct Choice<'a> {
    stages: Vec<Stage>,
    tier: Tier,
    mode: Mode,
    /// The commit that chooses the sample, unless that is the one checked out.
    sample: Option<&'a str>,
}

/// Parses `[--full [--again | --table]] [--sample COMMIT] [--skip STAGE].. [STAGE]..`. A stage
/// selected by its full name runs in either tier.
fn choose<'a>(arguments: &[&'a str]) -> Result<Choice<'a>, Failure> {
    let mut tier = Ci;
    let mut mode = Mode::Resume;
    let mut sample = None;
    let mut names = Vec::new();
    let mut skipped = Vec::new();
    let mut arguments = arguments.iter().copied();
    while let Some(argument) = arguments.next() {
        match argument {
            "--full" => tier = Full,
            "--again" => mode = Mode::Again,
            "--table" => mode = Mode::Table,
            "--sample" => {
                sample = Some(arguments.next().ok_or_else(|| Failure::new("--sample needs a commit"))?)
            }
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
    Ok(Choice { stages, tier, mode, sample })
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
        assert_eq!((left_out, tier), (vec!["build", "servers", "etcd-own-setups", "zk-client-setups"], Full));
    }

    #[test]
    fn a_stage_of_the_full_check_runs_only_there_or_by_its_name() {
        let (names, tier) = chosen(&["--skip", "test"]);
        assert!(tier == Ci && names.contains(&"etcd-single"));
        assert!(["test-units", "released", "etcd-platform"].iter().all(|name| !names.contains(name)));
        assert_eq!(chosen(&["launchers"]), (vec!["launchers"], Ci));
        assert_eq!(chosen(&["zk-single", "--full"]), (vec!["zk-single"], Full));
    }

    #[test]
    fn a_merge_begins_with_the_cheap_checks_and_has_the_oldest_rust() {
        let (names, _) = chosen(&[]);
        assert!(names.starts_with(&["fmt", "tidy", "tree"]) && names.contains(&"msrv"), "{names:?}");
    }

    #[test]
    fn the_name_of_a_group_chooses_its_stages_of_the_tier() {
        assert_eq!(chosen(&["hactl"]).0, ["hactl-scenarios"]);
        assert_eq!(chosen(&["--full", "hactl"]).0, ["hactl-scenarios", "hactl-stores", "hactl-mysql"]);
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
        for arguments in [&["--ful"][..], &["--skip", "tset"], &["--skip"], &["--sample"], &["--again"]] {
            assert!(choose(arguments).is_err(), "{arguments:?}");
        }
    }
}
