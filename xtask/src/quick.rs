//! `cargo xtask test`: runs what plain `cargo test` runs, and adds servers, progress and a summary.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;
use std::time::Duration;

use crate::failure::Failure;
use crate::outcome::{self, Outcome};
use crate::packages::{Kind, Program};
use crate::stage::{Tier, Verdict, now};
use crate::suite::SUITES;
use crate::transport::Build;
use crate::workspace::{Workspace, missing_is_a_failure};
use crate::{command, executables, second_try, setup};

/// One row of the table.
#[derive(Debug)]
struct Part {
    name: &'static str,
    programs: &'static [&'static str],
    pace: Pace,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Pace {
    Ordinary,
    /// The tests wait for ttls in real time, so those that time out are retried once.
    RealTime,
    /// The tests only compute. They run at the lowest priority while the others wait.
    Background,
}

/// The row for all programs that belong to no other part.
const UNIT_TESTS: Part = Part { name: "unit tests", programs: &[], pace: Pace::Ordinary };
const DOCS: Part = Part { name: "examples in docs", programs: &[], pace: Pace::Background };

const PARTS: &[Part] = &[
    UNIT_TESTS,
    Part { name: "suite in memory", programs: &["memory", "mutants"], pace: Pace::Ordinary },
    Part { name: "real processes", programs: &["local_processes"], pace: Pace::Ordinary },
    Part { name: "on a file", programs: &["local_conformance"], pace: Pace::RealTime },
    Part { name: "on etcd", programs: &["etcd_conformance"], pace: Pace::RealTime },
    Part { name: "on ZooKeeper", programs: &["zk_conformance"], pace: Pace::RealTime },
    Part { name: "on Redis", programs: &["redis_conformance"], pace: Pace::RealTime },
    Part { name: "on PostgreSQL", programs: &["postgres_conformance"], pace: Pace::RealTime },
    Part { name: "on MariaDB", programs: &["mysql_conformance"], pace: Pace::RealTime },
    Part { name: "hactl", programs: &["hactl_scenarios"], pace: Pace::RealTime },
    Part { name: "simulator", programs: &["sim", "sim_regressions"], pace: Pace::Background },
];

/// The server that a program needs.
const SERVERS: [(&str, &str); 6] = [
    ("etcd_conformance", "etcd"),
    ("zk_conformance", "zookeeper"),
    ("redis_conformance", "redis-server"),
    ("postgres_conformance", "postgres-15"),
    ("mysql_conformance", "mariadbd"),
    ("mysql_conformance", "mariadb"),
];

/// The number of tests per progress dot.
const TESTS_PER_DOT: usize = 20;

/// The programs of the alias `cargo quick-test`. They are never retried.
const OF_QUICK_TEST: [&str; 4] = ["memory", "mutants", "sim", "local_processes"];

/// The programs of `cargo xtask test` that only compute, except those of `cargo quick-test`.
const OF_FIXED_SEEDS: [&str; 1] = ["sim_regressions"];

pub(crate) fn all(workspace: &Workspace) -> Result<Verdict, Failure> {
    run_all_but(workspace, &[])
}

/// Leaves out what `cargo quick-test` runs.
pub(crate) fn rest(workspace: &Workspace) -> Result<Verdict, Failure> {
    run_all_but(workspace, &OF_QUICK_TEST)
}

/// `ci` runs these tests in stages, so that those which only compute can run beside its servers.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Portion {
    /// The programs of `cargo quick-test`.
    Quick,
    FixedSeeds,
    Docs,
    /// All other programs, except those of which a suite runs more than the short selection.
    Units,
}

impl Portion {
    pub(crate) fn run(self, workspace: &Workspace) -> Result<Verdict, Failure> {
        let programs = Vec::from_iter(workspace.programs()?.filter(|program| self.has(program)));
        run(workspace, &programs, matches!(self, Self::Docs).then_some(&[]))
    }

    fn has(self, program: &Program) -> bool {
        let name = program.name.as_str();
        let is_integration = program.kind == Kind::Integration;
        match self {
            Self::Quick => is_integration && OF_QUICK_TEST.contains(&name),
            Self::FixedSeeds => is_integration && OF_FIXED_SEEDS.contains(&name),
            Self::Docs => false,
            Self::Units => {
                let mut suites = SUITES.iter().flat_map(|suite| suite.runs(Tier::Ci));
                let is_elsewhere = Self::Quick.has(program)
                    || Self::FixedSeeds.has(program)
                    || (is_integration && suites.any(|run| run.program == name));
                program.is_quick && !is_elsewhere
            }
        }
    }
}

/// Builds the `skipped` programs too, because cargo keeps more cores busy with one call.
fn run_all_but(workspace: &Workspace, skipped: &[&str]) -> Result<Verdict, Failure> {
    let mut programs: Vec<&Program> = workspace.programs()?.filter(|program| program.is_quick).collect();
    let report = prepare(workspace, &programs)?;
    programs.retain(|program| !skipped.contains(&program.name.as_str()));
    run_prepared(workspace, report, &programs, Some(&[]))
}

/// Runs `programs`. With `docs` it also runs the examples in the docs below these folders, or all.
pub(crate) fn run(
    workspace: &Workspace,
    programs: &[&Program],
    docs: Option<&[&Path]>,
) -> Result<Verdict, Failure> {
    run_prepared(workspace, prepare(workspace, programs)?, programs, docs)
}

fn run_prepared(
    workspace: &Workspace,
    mut report: Report,
    programs: &[&Program],
    docs: Option<&[&Path]>,
) -> Result<Verdict, Failure> {
    let start = now();
    let mut programs = programs.to_vec();
    programs.sort_by_key(|program| part_of(program));
    let steps: Vec<Step<'_>> = programs.into_iter().map(Step::Program).chain(docs.map(Step::Docs)).collect();
    let (background, foreground): (Vec<Step<'_>>, Vec<Step<'_>>) =
        steps.iter().partition(|step| step.part().pace == Pace::Background);
    let mut numbers = 1..;
    let mut announce = |step: Step<'_>| {
        print!("[{:>2}/{}] {} ", numbers.next().unwrap_or_default(), steps.len(), step.title());
        io::stdout().flush().ok();
    };
    thread::scope(|scope| {
        let beside =
            scope.spawn(|| background.iter().map(|step| step.run(workspace, |_| {})).collect::<Vec<_>>());
        for &step in &foreground {
            announce(step);
            report.conclude(workspace, step, step.run(workspace, dots())?);
        }
        let runs = beside.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        for (&step, run) in background.iter().zip(runs) {
            announce(step);
            report.conclude(workspace, step, run?);
        }
        Ok::<_, Failure>(())
    })?;
    report.took += now() - start;
    println!("\n{}", report.table());
    if report.failures.is_empty() {
        Ok(Verdict::passed_with(report.late))
    } else {
        Err(Failure::new(report.failures.join("\n")))
    }
}

/// Builds `programs`, and fetches their servers meanwhile.
fn prepare(workspace: &Workspace, programs: &[&Program]) -> Result<Report, Failure> {
    let start = now();
    let wants_servers = std::env::var_os("HA_TEST_SERVERS").is_none_or(|value| value != "0");
    let is_needed = |name: &str| wants_servers && programs.iter().any(|program| program.name == name);
    let servers: Vec<&str> = SERVERS.iter().filter(|(name, _)| is_needed(name)).map(|it| it.1).collect();
    let fetching = setup::Fetching::start(workspace, &servers)?;
    println!("building {} test programs", programs.len());
    let built = executables::build(workspace, programs);
    let left_out = fetching.finish(workspace);
    built?;
    if missing_is_a_failure() && !left_out.is_empty() {
        return Err(Failure::new(format!(
            "HA_TEST_REQUIRE is 1, and this is missing:\n{}",
            left_out.join("\n")
        )));
    }
    let build = Row { name: "build", took: now() - start, ..Row::default() };
    Ok(Report { took: build.took, rows: vec![build], left_out, ..Report::default() })
}

fn part_of(program: &Program) -> usize {
    PARTS.iter().position(|part| part.programs.contains(&program.name.as_str())).unwrap_or(0)
}

/// Returns a function that takes lines of output, and prints a dot for every few tests.
fn dots() -> impl FnMut(&str) {
    let mut tests = 0;
    move |line| {
        tests += usize::from(outcome::verdict(line).is_some());
        if tests == TESTS_PER_DOT {
            tests = 0;
            print!(".");
            io::stdout().flush().ok();
        }
    }
}

#[derive(Clone, Copy, Debug)]
enum Step<'a> {
    Program(&'a Program),
    /// The examples in the docs below these folders, or all of them.
    Docs(&'a [&'a Path]),
}

impl Step<'_> {
    fn part(self) -> &'static Part {
        match self {
            Self::Program(program) => &PARTS[part_of(program)],
            Self::Docs(_) => &DOCS,
        }
    }

    fn title(self) -> String {
        match self {
            Self::Program(program) => format!("{}: {}", self.part().name, program.name),
            Self::Docs(_) => DOCS.name.to_owned(),
        }
    }

    fn command(self, workspace: &Workspace) -> Result<Command, Failure> {
        let command = match self {
            Self::Program(program) => executables::command(workspace, program)?,
            Self::Docs(folders) => {
                let mut cargo = Build::Usual.cargo(workspace, &["test", "--doc", "--no-fail-fast"])?;
                cargo.arg("--").args(folders);
                cargo
            }
        };
        Ok(if self.part().pace == Pace::Background { command::at_lowest_priority(&command) } else { command })
    }

    /// The file that receives the step's standard error.
    fn log(self, workspace: &Workspace) -> PathBuf {
        workspace.log(&format!("test-{}", self.part().name.replace(' ', "-")))
    }

    fn run(self, workspace: &Workspace, show: impl FnMut(&str)) -> Result<(Outcome, Duration), Failure> {
        let (start, log) = (now(), self.log(workspace));
        let errors = File::create(&log).map_err(Failure::because(format!("create {}", log.display())))?;
        let outcome = Outcome::of(self.command(workspace)?.stderr(errors), show)?;
        Ok((outcome, now() - start))
    }
}

#[derive(Debug, Default)]
struct Report {
    rows: Vec<Row>,
    /// The time from start to end. It is less than the sum of the rows, because some overlap.
    took: Duration,
    /// The missing servers, each with instructions to get it.
    left_out: Vec<String>,
    /// The tests that passed only when retried.
    late: Vec<String>,
    failures: Vec<String>,
}

#[derive(Debug, Default)]
struct Row {
    name: &'static str,
    passed: usize,
    failed: usize,
    ignored: BTreeMap<String, usize>,
    took: Duration,
}

impl Report {
    /// Records a step that has run. If it failed, this shows its output, and may retry its tests.
    fn conclude(&mut self, workspace: &Workspace, step: Step<'_>, (mut outcome, took): (Outcome, Duration)) {
        let (start, part) = (now(), step.part());
        println!(" {} passed in {:.0} s", outcome.passed, took.as_secs_f64());
        if outcome.failure.is_some() {
            let is_news =
                |line: &&String| outcome::verdict(line).is_none_or(|(_, verdict)| verdict == "FAILED");
            outcome.lines.iter().filter(is_news).for_each(|line| println!("{line}"));
            print!("{}", String::from_utf8_lossy(&fs::read(step.log(workspace)).unwrap_or_default()));
        }
        if part.pace == Pace::RealTime {
            match second_try::run(&mut outcome, || step.command(workspace)) {
                Ok(late) => self.late.extend(late.iter().map(|name| format!("{}: {name}", part.name))),
                Err(failure) => outcome.failure = Some(failure),
            }
        }
        self.add(part.name, outcome, took + (now() - start));
    }

    fn add(&mut self, name: &'static str, outcome: Outcome, took: Duration) {
        let mut row = self.rows.pop_if(|row| row.name == name).unwrap_or(Row { name, ..Row::default() });
        row.passed += outcome.passed;
        // A program that crashes reports no failed test, so count at least one.
        row.failed += outcome.failed.len().max(usize::from(outcome.failure.is_some()));
        row.took += took;
        outcome
            .ignored
            .into_iter()
            .for_each(|(reason, count)| *row.ignored.entry(reason).or_default() += count);
        self.rows.push(row);
        self.failures.extend(outcome.failure.map(|failure| format!("{name}: {failure}")));
    }

    fn table(&self) -> String {
        let mut lines =
            vec![format!("{:<17} {:>6} {:>6} {:>7} {:>7}", "", "passed", "failed", "ignored", "minutes")];
        let (mut total, mut notes) = (Row { name: "total", took: self.took, ..Row::default() }, Vec::new());
        for row in &self.rows {
            lines.push(row.line());
            (total.passed, total.failed) = (total.passed + row.passed, total.failed + row.failed);
            for (reason, count) in &row.ignored {
                *total.ignored.entry(reason.clone()).or_default() += count;
                notes.push(format!("{}, {count} ignored: {reason}", row.name));
            }
        }
        lines.extend([total.line(), String::new()]);
        lines.extend(notes);
        lines.extend(self.late.iter().map(|name| format!("passed only at the second try, {name}")));
        lines.extend(self.left_out.iter().map(|server| format!("LEFT OUT: {server}")));
        lines.push(format!("{} passed, {} failed, {} skipped", total.passed, total.failed, total.ignored()));
        lines.join("\n")
    }
}

impl Row {
    fn ignored(&self) -> usize {
        self.ignored.values().sum()
    }

    fn line(&self) -> String {
        let [passed, failed, ignored] = [self.passed, self.failed, self.ignored()]
            .map(|count| if count == 0 { "-".to_owned() } else { count.to_string() });
        format!(
            "{:<17} {passed:>6} {failed:>6} {ignored:>7} {:>7.1}",
            self.name,
            self.took.as_secs_f64() / 60.0
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_part_names_programs_that_plain_cargo_test_runs() {
        let workspace = Workspace::load().unwrap();
        let names = PARTS.iter().flat_map(|part| part.programs).chain(SERVERS.iter().map(|(name, _)| name));
        for name in names {
            assert!(workspace.program(name).unwrap().is_quick, "{name}");
        }
    }

    #[test]
    fn a_merge_runs_each_program_of_plain_cargo_test_in_one_portion_or_in_a_suite() {
        let workspace = Workspace::load().unwrap();
        let in_suites = Vec::from_iter(SUITES.iter().flat_map(|it| it.runs(Tier::Ci)).map(|run| run.program));
        for program in workspace.programs().unwrap().filter(|program| program.is_quick) {
            let portions = [Portion::Quick, Portion::FixedSeeds, Portion::Docs, Portion::Units];
            let count = portions.iter().filter(|portion| portion.has(program)).count();
            assert_eq!(count, usize::from(!in_suites.contains(&program.name.as_str())), "{program:?}");
        }
    }

    #[test]
    fn the_rest_leaves_out_exactly_the_programs_of_the_alias() {
        let config: toml::Table = include_str!("../../.cargo/config.toml").parse().unwrap();
        let alias = config["alias"]["quick-test"].as_str().unwrap();
        assert_eq!(Vec::from_iter(alias.split("--test").skip(1).map(str::trim)), OF_QUICK_TEST);
    }

    #[test]
    fn the_table_shows_what_was_left_out_and_counts_a_crash_as_a_failure() {
        let mut report = Report { left_out: vec!["etcd: install it".to_owned()], ..Report::default() };
        let minute = Duration::from_secs(60);
        report.took = minute * 5 / 2;
        report.add("unit tests", Outcome { passed: 5, ..Outcome::default() }, minute);
        report.add(
            "unit tests",
            Outcome { failure: Some(Failure::new("SIGSEGV")), ..Outcome::default() },
            minute,
        );
        report.add(
            "on etcd",
            Outcome { ignored: [("no etcd".to_owned(), 3)].into(), ..Outcome::default() },
            minute,
        );
        let expected = "                  passed failed ignored minutes\n\
                        unit tests             5      1       -     2.0\n\
                        on etcd                -      -       3     1.0\n\
                        total                  5      1       3     2.5\n\n\
                        on etcd, 3 ignored: no etcd\n\
                        LEFT OUT: etcd: install it\n\
                        5 passed, 1 failed, 3 skipped";
        assert_eq!(report.table(), expected);
        assert_eq!(report.failures, ["unit tests: SIGSEGV"]);
    }
}
