//! The test programs beyond `cargo xtask test`, with the stage and the tier that run each.
//!
//! Their output is not filtered. Its last lines say how many tests ran, failed and were ignored.

use std::process::Command;
use std::thread;

use crate::failure::Failure;
use crate::outcome::Outcome;
use crate::packages::Program;
use crate::stage::{Tier, Verdict};
use crate::transport::Build;
use crate::transport::Transport::{self, EtcdClient, Kube, OwnEtcdClient, ZookeeperClient};
use crate::workspace::Workspace;
use crate::{command, executables, second_try, setup};

/// With this variable, a program runs all its tests instead of its short selection.
const ALL: (&str, &str) = ("HA_TEST_ALL", "1");
/// With this one, it runs a share of them.
const SAMPLE: &str = "HA_TEST_SAMPLE";
pub(crate) const NEWEST: (&str, &str) = ("HA_TEST_SERVERS", "newest");

/// One test program of a stage.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Run {
    pub(crate) program: &'static str,
    /// The tests that `ci` and `ci --full` run. `soak matrix` runs all of them.
    in_ci: Share,
    in_full: Share,
    /// How many of its tests run at a time, unless the program decides that itself.
    threads: Option<&'static str>,
    transport: Transport,
    /// A variable that chooses its servers.
    variable: Option<(&'static str, &'static str)>,
    /// The tools that some of its tests need beyond the servers of each merge.
    tools: &'static [&'static str],
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Share {
    All,
    Short,
    /// The cases of the contract, and one case for each guarantee.
    Contract,
    /// Those cases, the tests that a program always runs, and a share of the others that the commit chooses.
    Sampled,
    /// The tests whose names contain this.
    Named(&'static str),
    Nothing,
}

const fn all(program: &'static str) -> Run {
    Run {
        program,
        in_ci: Share::All,
        in_full: Share::All,
        threads: None,
        transport: Transport::Default,
        variable: None,
        tools: &[],
    }
}

const fn short(program: &'static str) -> Run {
    Run { in_ci: Share::Short, ..all(program) }
}

const fn sampled(program: &'static str) -> Run {
    Run { in_ci: Share::Sampled, ..all(program) }
}

const fn only_in_full(program: &'static str) -> Run {
    Run { in_ci: Share::Nothing, ..all(program) }
}

/// The suite on a further setup or transport of a backend. The recipes are the same as on the first.
const fn further(program: &'static str) -> Run {
    Run { in_full: Share::Contract, ..only_in_full(program) }
}

/// The suite on a combination of setups, each of which the full check runs by itself.
const fn combined(program: &'static str) -> Run {
    Run { in_full: Share::Nothing, ..only_in_full(program) }
}

/// The programs of a stage. Lanes run in parallel, and the programs of a lane in sequence.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Suite {
    pub(crate) stage: &'static str,
    lanes: &'static [&'static [Run]],
}

/// Each test runs alone, so that a busy machine does not affect the result.
const fn alone(program: &'static str) -> Run {
    Run { threads: Some("1"), ..all(program) }
}

const fn scenarios_on(store: &'static str) -> Run {
    Run { variable: Some(("HA_TEST_STORE", store)), ..only_in_full("hactl_scenarios") }
}

const fn on_the_newest_postgres(run: Run) -> Run {
    Run { variable: Some(("HA_TEST_POSTGRES", "newest")), ..run }
}

/// The program starts MySQL in place of MariaDB.
const fn on_mysql(run: Run) -> Run {
    Run { variable: Some(("HA_TEST_MYSQL", "mysql")), ..run }
}

/// The program starts the newest etcd, ZooKeeper, Redis or Valkey in place of each older one.
const fn on_the_newest(run: Run) -> Run {
    Run { variable: Some(NEWEST), ..run }
}

const fn suite(stage: &'static str, lanes: &'static [&'static [Run]]) -> Suite {
    Suite { stage, lanes }
}

/// In the full check, each takes at most 20 minutes on two cores.
pub(crate) const SUITES: &[Suite] = &[
    suite(
        "examples",
        &[&[
            all("ha_examples"),
            all("ha_daemons"),
            all("ha_chaos_rig"),
            Run { in_ci: Share::Named("the_platform_survives"), ..alone("platform") },
            alone("fencing"),
            alone("policy"),
            alone("short"),
            alone("work_sets"),
            short("take_overs"),
            Run { threads: Some("16"), ..all("manual_samples") },
        ]],
    ),
    suite("memory", &[&[only_in_full("memory_real_time")]]),
    suite("console-server", &[&[all("ha_console")]]),
    suite("hactl-scenarios", &[&[sampled("hactl_scenarios")]]),
    suite(
        "hactl-stores",
        &[&[
            // Each scenario starts its own JVM.
            Run { threads: Some("4"), ..scenarios_on("zk") },
            scenarios_on("redis"),
            scenarios_on("postgres"),
        ]],
    ),
    suite("hactl-mysql", &[&[scenarios_on("mysql")]]),
    suite(
        "local",
        &[&[
            sampled("local_conformance"),
            sampled("local_faults"),
            Run { threads: Some("14"), ..only_in_full("local_daemons") },
            only_in_full("tiny_conformance"),
            only_in_full("tiny_faults"),
        ]],
    ),
    // The tests of the launchers themselves. Every other server stage relies on the launchers.
    suite("launchers", &[&[only_in_full("launchers")]]),
    suite(
        "etcd-single",
        &[&[sampled("etcd_conformance").on(EtcdClient), sampled("etcd_faults").on(EtcdClient)]],
    ),
    suite(
        "etcd-setups",
        &[&[
            further("etcd_conformance_3_5").on(EtcdClient),
            further("etcd_conformance_cluster").on(EtcdClient),
        ]],
    ),
    suite(
        "etcd-newest",
        &[&[
            on_the_newest(further("etcd_conformance")).on(EtcdClient),
            on_the_newest(only_in_full("etcd_faults")).on(EtcdClient),
        ]],
    ),
    suite(
        "etcd-own",
        &[&[
            Run { in_ci: Share::Contract, ..all("etcd_conformance").on(OwnEtcdClient) },
            only_in_full("etcd_faults").on(OwnEtcdClient),
        ]],
    ),
    suite(
        "etcd-own-setups",
        &[&[
            combined("etcd_conformance_3_5").on(OwnEtcdClient),
            combined("etcd_conformance_cluster").on(OwnEtcdClient),
        ]],
    ),
    suite(
        "etcd-platform",
        &[&[only_in_full("etcd_platform"), only_in_full("etcd_daemons"), only_in_full("etcd_deployment")]],
    ),
    // One lane each: on two cores, several JVMs use so much CPU that sessions would expire.
    suite("zk-single", &[&[sampled("zk_conformance"), sampled("zk_faults")]]),
    suite("zk-setups", &[&[further("zk_conformance_ensemble")]]),
    suite(
        "zk-newest",
        &[&[on_the_newest(further("zk_conformance")), on_the_newest(only_in_full("zk_faults"))]],
    ),
    suite(
        "zk-client",
        &[&[further("zk_conformance").on(ZookeeperClient), only_in_full("zk_faults").on(ZookeeperClient)]],
    ),
    suite("zk-client-setups", &[&[combined("zk_conformance_ensemble").on(ZookeeperClient)]]),
    suite("zk-platform", &[&[only_in_full("zk_platform")]]),
    suite(
        "redis-setups",
        &[
            &[
                sampled("redis_conformance"),
                further("redis_conformance_cluster"),
                further("redis_conformance_sentinels"),
                further("redis_conformance_valkey"),
            ],
            &[
                sampled("redis_faults"),
                sampled("redis_native"),
                all("forks"),
                all("tls"),
                only_in_full("redis_platform"),
            ],
        ],
    ),
    suite(
        "redis-newest",
        &[
            &[
                on_the_newest(further("redis_conformance")),
                on_the_newest(further("redis_conformance_valkey")),
            ],
            &[on_the_newest(only_in_full("redis_faults")), on_the_newest(only_in_full("redis_native"))],
        ],
    ),
    suite(
        "postgres-single",
        &[&[
            sampled("postgres_conformance"),
            Run { tools: &["postgres-18"], ..sampled("postgres_faults") },
            sampled("postgres_connections"),
            only_in_full("postgres_platform"),
        ]],
    ),
    suite(
        "postgres-setups",
        &[&[further("postgres_conformance_pooled"), further("postgres_conformance_restricted")]],
    ),
    suite(
        "postgres-newest",
        &[&[
            on_the_newest_postgres(further("postgres_conformance")),
            on_the_newest_postgres(combined("postgres_conformance_pooled")),
            on_the_newest_postgres(combined("postgres_conformance_restricted")),
            on_the_newest_postgres(only_in_full("postgres_faults")),
            on_the_newest_postgres(only_in_full("postgres_connections")),
        ]],
    ),
    suite("postgres-failover", &[&[all("ha_postgres"), short("postgres_failover")]]),
    suite(
        "mysql-single",
        &[&[
            sampled("mysql_conformance"),
            Run { tools: &["galera", "mariadb-ed25519"], ..sampled("mysql_faults") },
            only_in_full("mysql_platform"),
        ]],
    ),
    suite(
        "mysql-oracle",
        &[&[on_mysql(only_in_full("mysql_conformance")), on_mysql(only_in_full("mysql_faults"))]],
    ),
    suite("cas", &[&[sampled("cas_memory")], &[sampled("cas_scenarios"), sampled("cas_mutants")]]),
    suite("kubernetes-suite", &[&[only_in_full("kubernetes_conformance").on(Kube)]]),
    suite(
        "kubernetes-faults",
        &[&[
            only_in_full("kubernetes_faults").on(Kube),
            only_in_full("kubernetes_controller").on(Kube),
            only_in_full("kubernetes_hactl").on(Kube),
        ]],
    ),
    // An adapter of the same backend as `cas`.
    suite(
        "consul",
        &[&[further("consul_conformance"), further("consul_hactl"), only_in_full("consul_faults")]],
    ),
    suite("burst", &[&[only_in_full("burst")]]),
];

/// The programs that only `cargo xtask soak` runs.
pub(crate) const ONLY_IN_SOAKS: [&str; 1] = ["crowd"];

impl Suite {
    /// Its programs in this tier.
    pub(crate) fn runs(self, tier: Tier) -> impl Iterator<Item = Run> {
        self.lanes
            .iter()
            .flat_map(|lane| lane.iter().copied())
            .filter(move |run| run.share(tier) != Share::Nothing)
    }

    /// What it needs of `build` in this tier.
    pub(crate) fn programs(
        self,
        workspace: &Workspace,
        tier: Tier,
        build: Build,
    ) -> Result<Vec<&Program>, Failure> {
        let runs = self.runs(tier).filter(|run| run.transport.build() == build);
        runs.flat_map(|run| with_its_binaries(run.program)).map(|name| workspace.program(name)).collect()
    }

    /// Whether the full check leaves some of its tests to `soak matrix`.
    pub(crate) fn is_in_matrix(self) -> bool {
        self.runs(Tier::Matrix).any(|run| run.in_full != Share::All)
    }

    pub(crate) fn run(self, workspace: &Workspace, tier: Tier) -> Result<Verdict, Failure> {
        if tier == Tier::Ci {
            setup::once(workspace)?;
            self.runs(tier).try_for_each(|run| setup::fetch(workspace, run.tools))?;
        } else {
            setup::everything(workspace)?;
        }
        if self.runs(tier).any(|run| run.variable == Some(NEWEST)) {
            setup::newest(workspace)?;
        }
        for build in [Build::Usual, Build::WithKube] {
            executables::build_on(build, workspace, &self.programs(workspace, tier, build)?)?;
        }
        let (mut late, mut failures) = (Vec::new(), Vec::new());
        for (run, mut outcome) in self.run_lanes(workspace, tier)? {
            match second_try::run(&mut outcome, || run.command(workspace, tier, None)) {
                Ok(tests) => late.extend(tests.iter().map(|test| format!("{} {test}", run.program))),
                Err(failure) => failures.push(failure.to_string()),
            }
        }
        if failures.is_empty() {
            Ok(Verdict::passed_with(late))
        } else {
            Err(Failure::new(failures.join("; ")))
        }
    }

    /// Streams the output of the first lane, and prints that of the others afterwards.
    fn run_lanes(self, workspace: &Workspace, tier: Tier) -> Result<Vec<(Run, Outcome)>, Failure> {
        let run_lane = |lane, is_shown| run_lane(workspace, tier, lane, is_shown);
        thread::scope(|scope| {
            let others: Vec<_> =
                self.lanes[1..].iter().map(|lane| scope.spawn(move || run_lane(lane, false))).collect();
            let mut outcomes = run_lane(self.lanes[0], true)?;
            for lane in others {
                let ended =
                    lane.join().map_err(|_panic| Failure::new("a thread that ran tests has panicked"))??;
                ended.iter().flat_map(|(_, outcome)| &outcome.lines).for_each(|line| println!("{line}"));
                outcomes.extend(ended);
            }
            Ok(outcomes)
        })
    }
}

fn run_lane(
    workspace: &Workspace,
    tier: Tier,
    lane: &[Run],
    is_shown: bool,
) -> Result<Vec<(Run, Outcome)>, Failure> {
    let show = |line: &str| {
        if is_shown {
            println!("{line}");
        }
    };
    let mut outcomes = Vec::new();
    for run in lane.iter().filter(|run| run.share(tier) != Share::Nothing) {
        let mut program = run.command(workspace, tier, run.threads)?;
        if let Share::Named(name) = run.share(tier) {
            program.arg(name);
        }
        println!("$ {}", command::line(&program));
        let outcome = Outcome::of(&mut program, show)?;
        if outcome.failure.is_none() && outcome.ran_nothing() {
            return Err(Failure::new(format!("{} has run no test; was one renamed?", run.program)));
        }
        outcomes.push((*run, outcome));
    }
    Ok(outcomes)
}

impl Run {
    const fn on(self, transport: Transport) -> Self {
        Self { transport, ..self }
    }

    fn share(self, tier: Tier) -> Share {
        match tier {
            Tier::Ci => self.in_ci,
            Tier::Full => self.in_full,
            Tier::Matrix => Share::All,
        }
    }

    fn command(self, workspace: &Workspace, tier: Tier, threads: Option<&str>) -> Result<Command, Failure> {
        let source = workspace.program(self.program)?;
        let mut program = executables::command_on(self.transport, workspace, source)?;
        program.args(threads.iter().flat_map(|threads| ["--test-threads", threads]));
        // A variable of the caller must not shorten a run that counts as whole.
        program.env_remove(SAMPLE).envs(self.variable);
        match self.share(tier) {
            Share::All => _ = program.envs([ALL]),
            Share::Contract => _ = program.env(ALL.0, "contract"),
            Share::Sampled => _ = program.env(SAMPLE, workspace.sample().share_of(&self.subject())),
            Share::Short | Share::Named(_) | Share::Nothing => {}
        }
        Ok(program)
    }

    /// Names the program and its transport, so that each gets a share of its own.
    fn subject(self) -> String {
        match self.transport.variable() {
            Some((_, client)) => format!("{}-{client}", self.program),
            None => self.program.to_owned(),
        }
    }
}

/// The program, and tests of the other packages whose binaries it starts. Cargo builds a package's
/// binaries with its tests.
fn with_its_binaries(program: &str) -> Vec<&str> {
    match program {
        "etcd_deployment" => vec![program, "hactl_scenarios", "postgres_failover"],
        _ => vec![program],
    }
}

/// Runs all tests of one program with these variables and arguments. A missing tool is a failure.
pub(crate) fn soak(
    workspace: &Workspace,
    program: &str,
    variables: &[(&str, &str)],
    arguments: &[&str],
) -> Result<(), Failure> {
    let programs = with_its_binaries(program).into_iter().map(|name| workspace.program(name));
    let transport = if program.starts_with("kubernetes") { Kube } else { Transport::Default };
    executables::build_on(transport.build(), workspace, &programs.collect::<Result<Vec<_>, _>>()?)?;
    let mut soak = executables::command_on(transport, workspace, workspace.program(program)?)?;
    command::run(soak.args(arguments).envs([ALL, ("HA_TEST_REQUIRE", "1")]).envs(variables.iter().copied()))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::stage::group_of;

    fn runs_of(group: &str, tier: Tier) -> Vec<Run> {
        SUITES
            .iter()
            .filter(|suite| group_of(suite.stage) == group)
            .flat_map(|suite| suite.runs(tier))
            .collect()
    }

    #[test]
    fn every_test_program_of_the_workspace_is_in_a_tier() {
        let workspace = Workspace::load().unwrap();
        let in_full = SUITES.iter().flat_map(|suite| suite.runs(Tier::Full)).map(|run| run.program);
        let named: BTreeSet<&str> =
            in_full.chain(ONLY_IN_SOAKS).chain([crate::kerberos::PROGRAM, crate::retries::PROGRAM]).collect();
        for name in &named {
            workspace.program(name).unwrap();
        }
        for program in workspace.programs().unwrap().filter(|program| !program.is_quick) {
            assert!(named.contains(&*program.name), "nothing runs {}; add it to a suite", program.name);
        }
    }

    #[test]
    fn both_transports_of_a_backend_run_the_same_suite_and_faults_in_the_matrix() {
        for (group, first, second) in
            [("etcd", EtcdClient, OwnEtcdClient), ("zk", Transport::Default, ZookeeperClient)]
        {
            let programs = |tier, transport| -> Vec<&str> {
                let runs = runs_of(group, tier)
                    .into_iter()
                    .filter(|run| run.transport == transport && run.variable.is_none());
                let names = runs.map(|run| run.program);
                names.filter(|name| name.contains("conformance") || name.ends_with("_faults")).collect()
            };
            assert_eq!(programs(Tier::Matrix, second), programs(Tier::Matrix, first));
            assert_eq!(programs(Tier::Full, second), programs(Tier::Ci, first));
        }
    }

    #[test]
    fn a_merge_runs_the_contract_on_both_transports_of_etcd() {
        let suites = runs_of("etcd", Tier::Ci).into_iter().filter(|run| run.program == "etcd_conformance");
        let shares = Vec::from_iter(suites.map(|run| (run.transport, run.in_ci)));
        assert_eq!(shares, [(EtcdClient, Share::Sampled), (OwnEtcdClient, Share::Contract)]);
    }

    #[test]
    fn a_merge_samples_the_suite_and_the_faults_of_each_backend() {
        for group in ["local", "etcd", "zk", "redis", "postgres", "mysql"] {
            let runs = runs_of(group, Tier::Ci);
            for program in [format!("{group}_conformance"), format!("{group}_faults")] {
                assert!(
                    runs.iter().any(|run| run.program == program && run.in_ci == Share::Sampled),
                    "{program}"
                );
            }
        }
    }

    #[test]
    fn the_full_check_shortens_only_the_suite_on_further_setups() {
        for run in SUITES.iter().flat_map(|suite| suite.runs(Tier::Matrix)) {
            let is_suite = run.program.contains("conformance") || run.program == "consul_hactl";
            let is_further = is_suite && run.in_ci == Share::Nothing;
            assert!(run.in_full == Share::All || is_further, "{run:?}");
        }
    }
}
