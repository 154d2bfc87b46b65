//! Runs the stages of `verify` and `ci`, and reports their results.

use std::fs::{self, File};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use crate::command;
use crate::failure::Failure;
use crate::suite::Suite;
use crate::table::Table;
use crate::workspace::Workspace;

/// How much a stage runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Tier {
    /// For each merge: few rounds, and one setup of each backend in full.
    Ci,
    /// Every case, and every setup.
    Full,
    /// For `soak matrix`: every case on every combination of setups.
    Matrix,
}

#[derive(Debug, Clone, Copy)]
enum Check {
    Function(fn(&Workspace, Tier) -> Result<Verdict, Failure>),
    Suite(Suite),
}

/// One step of `verify` or `ci`. Stages such as `etcd-single` and `etcd-setups` form a group, named
/// by the part before the dash.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Stage {
    pub(crate) name: &'static str,
    /// The only tier that runs it, or `None` if `ci` and `ci --full` both do.
    only_in: Option<Tier>,
    check: Check,
    is_beside: bool,
}

impl Stage {
    pub(crate) const fn new(
        name: &'static str,
        check: fn(&Workspace, Tier) -> Result<Verdict, Failure>,
    ) -> Self {
        Self { name, only_in: None, check: Check::Function(check), is_beside: false }
    }

    pub(crate) fn of(suite: Suite) -> Self {
        let first = [Tier::Ci, Tier::Full, Tier::Matrix].into_iter().find(|it| suite.runs(*it).count() > 0);
        let only_in = first.filter(|tier| *tier != Tier::Ci);
        Self { name: suite.stage, only_in, check: Check::Suite(suite), is_beside: false }
    }

    /// Runs a CPU-bound stage in the background. It uses the CPU time left by the following stages,
    /// which mostly wait for servers.
    pub(crate) const fn beside_others(self) -> Self {
        Self { is_beside: true, ..self }
    }

    pub(crate) const fn only_in(self, tier: Tier) -> Self {
        Self { only_in: Some(tier), ..self }
    }

    pub(crate) fn is_in(self, tier: Tier) -> bool {
        self.only_in.is_none_or(|only| only == tier)
    }

    /// Whether `name` is the name of this stage or of its group.
    pub(crate) fn is_called(self, name: &str) -> bool {
        self.name == name || group_of(self.name) == name
    }

    pub(crate) fn suite(self) -> Option<Suite> {
        match self.check {
            Check::Suite(suite) => Some(suite),
            Check::Function(_) => None,
        }
    }

    /// Runs the stage in this process, and prints its name before and after.
    pub(crate) fn run(self, workspace: &Workspace, tier: Tier) -> Row {
        let (name, tier, start) = (self.name, self.only_in.map_or(tier, |only| only.max(tier)), now());
        println!("\n== {name}");
        let result = match self.check {
            Check::Function(check) => check(workspace, tier),
            Check::Suite(suite) => suite.run(workspace, tier),
        };
        let took = now() - start;
        match &result {
            Ok(Verdict::Skipped(why)) => println!("== {name} skipped: {why}"),
            Ok(_) => println!("== {name} passed in {:.1} s", took.as_secs_f64()),
            Err(failure) => println!("== {name} failed after {:.1} s: {failure}", took.as_secs_f64()),
        }
        Row { stage: self, took, result }
    }
}

pub(crate) fn group_of(stage: &str) -> &str {
    stage.split_once('-').map_or(stage, |(group, _)| group)
}

/// The result of a stage that did not fail.
#[derive(Debug)]
pub(crate) enum Verdict {
    Passed,
    /// These tests failed, and passed when retried.
    PassedAtSecondTry(Vec<String>),
    /// The stage was skipped for this reason.
    Skipped(String),
}

impl Verdict {
    /// The verdict of a stage in which the tests `late` needed a retry.
    pub(crate) fn passed_with(late: Vec<String>) -> Self {
        if late.is_empty() { Self::Passed } else { Self::PassedAtSecondTry(late) }
    }
}

/// The stages that have run, with their results.
#[derive(Debug)]
pub(crate) struct Report {
    rows: Vec<Row>,
    took: Duration,
}

#[derive(Debug)]
pub(crate) struct Row {
    stage: Stage,
    pub(crate) took: Duration,
    pub(crate) result: Result<Verdict, Failure>,
}

/// Returns the named stages in the order of `stages`, or all of them if no name is given.
pub(crate) fn select(stages: &[Stage], names: &[&str]) -> Result<Vec<Stage>, Failure> {
    if let Some(unknown) = names.iter().find(|name| stages.iter().all(|stage| !stage.is_called(name))) {
        let known: Vec<&str> = stages.iter().map(|stage| stage.name).collect();
        return Err(Failure::new(format!("unknown stage `{unknown}`; the stages are {}", known.join(", "))));
    }
    let is_chosen = |stage: &&Stage| names.is_empty() || names.iter().any(|name| stage.is_called(name));
    Ok(stages.iter().filter(is_chosen).copied().collect())
}

/// The order of a run: first `before`, then `after` and `beside` in parallel.
#[derive(Debug)]
pub(crate) struct Lines {
    pub(crate) before: Vec<Stage>,
    pub(crate) beside: Vec<Stage>,
    pub(crate) after: Vec<Stage>,
}

impl Lines {
    pub(crate) fn of(stages: &[Stage]) -> Self {
        let first = stages.iter().position(|stage| stage.is_beside).unwrap_or(stages.len());
        let (mut beside, mut after): (Vec<Stage>, Vec<Stage>) =
            stages[first..].iter().partition(|it| it.is_beside);
        if after.is_empty() {
            after.extend(beside.drain(..).map(|stage| Stage { is_beside: false, ..stage }));
        }
        Self { before: stages[..first].to_vec(), beside, after }
    }
}

/// Runs the stages until one fails. Background stages run in sequence on a second thread, which
/// starts when the first of them is reached.
pub(crate) fn run(workspace: &Workspace, stages: &[Stage], tier: Tier) -> Report {
    let (start, has_failed) = (now(), AtomicBool::new(false));
    let run_line = |stages: &[Stage]| -> Vec<Row> {
        let going_on = stages.iter().take_while(|_| !has_failed.load(Ordering::SeqCst));
        let rows = going_on.map(|stage| Row::of(workspace, *stage, tier));
        rows.inspect(|row| _ = has_failed.fetch_or(row.result.is_err(), Ordering::SeqCst)).collect()
    };
    let Lines { before, beside, after } = Lines::of(stages);
    let mut rows = run_line(&before);
    thread::scope(|scope| {
        let second_line = scope.spawn(|| run_line(&beside));
        rows.extend(run_line(&after));
        rows.extend(second_line.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
    });
    for row in rows.iter().filter(|row| row.stage.is_beside) {
        print!("{}", String::from_utf8_lossy(&fs::read(workspace.log(row.stage.name)).unwrap_or_default()));
    }
    Report { rows, took: now() - start }
}

impl Row {
    fn of(workspace: &Workspace, stage: Stage, tier: Tier) -> Self {
        if !stage.is_beside {
            return stage.run(workspace, tier);
        }
        let start = now();
        let result = run_in_background(workspace, &[], stage.name);
        Self { stage, took: now() - start, result }
    }

    fn word(&self) -> &'static str {
        match self.result {
            Ok(Verdict::Passed | Verdict::PassedAtSecondTry(_)) => "passed",
            Ok(Verdict::Skipped(_)) => "skipped",
            Err(_) => "FAILED",
        }
    }
}

/// Runs a stage of `ci` in a process of the lowest priority, with its output in a log.
pub(crate) fn run_in_background(
    workspace: &Workspace,
    flags: &[&str],
    name: &str,
) -> Result<Verdict, Failure> {
    let attempt = || Failure::because(format!("run the stage {name} beside others"));
    let output = File::create(workspace.log(name)).map_err(attempt())?;
    let xtask = std::env::current_exe().map_err(attempt())?;
    let mut stage = Command::new(xtask);
    stage.args(["ci", "--sample", &workspace.sample().to_string(), name]).args(flags);
    let mut nice = command::at_lowest_priority(&stage);
    nice.stderr(output.try_clone().map_err(attempt())?);
    let status = nice.stdout(output).status().map_err(attempt())?;
    command::check(&nice, status)?;
    let log = fs::read_to_string(workspace.log(name)).unwrap_or_default();
    let skipped = log.lines().find_map(|line| line.strip_prefix(&format!("== {name} skipped: ")));
    Ok(skipped.map_or(Verdict::Passed, |why| Verdict::Skipped(why.to_owned())))
}

#[expect(clippy::disallowed_methods, reason = "how long a stage took is shown and decides nothing")]
pub(crate) fn now() -> Instant {
    Instant::now()
}

impl Report {
    /// The duration of each stage in minutes, one row each.
    pub(crate) fn table(&self) -> String {
        let mut table = Table::new("stage");
        for row in &self.rows {
            let beside = if row.stage.is_beside { ", beside the others" } else { "" };
            table.add(row.stage.name, Some(row.took), &format!("{}{beside}", row.word()));
            if let Ok(Verdict::PassedAtSecondTry(tests)) = &row.result {
                table.add_second_tries(tests);
            }
        }
        table.finish(self.took)
    }

    /// Returns the error of the failed stage, with the command that reruns only that stage.
    pub(crate) fn into_result(self, command: &str) -> Result<(), Failure> {
        for Row { stage: Stage { name, .. }, result, .. } in self.rows {
            if let Err(failure) = result {
                return Err(Failure::new(format!(
                    "stage `{name}` failed: {failure}\nto repeat it alone: cargo xtask {command} {name}"
                )));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STAGES: &[Stage] = &[
        Stage::new("one", |_, _| Ok(Verdict::Passed)),
        Stage::new("two", |_, _| Err(Failure::new("a reason"))),
        Stage::new("three", |_, _| Ok(Verdict::Skipped("nothing to do".to_owned()))),
    ];

    fn words(report: &Report) -> Vec<&str> {
        report.rows.iter().map(Row::word).collect()
    }

    #[test]
    fn stages_run_in_their_own_order_whatever_the_order_of_the_names() {
        let chosen = select(STAGES, &["three", "one"]).unwrap();
        assert_eq!(chosen.iter().map(|stage| stage.name).collect::<Vec<_>>(), ["one", "three"]);
    }

    #[test]
    fn a_test_that_needed_a_second_try_is_named_in_the_table() {
        let stage = Stage::new("one", |_, _| Ok(Verdict::passed_with(vec!["mutex::late".to_owned()])));
        let table = run(&Workspace::load().unwrap(), &[stage], Tier::Ci).table();
        assert!(table.contains("only at the second try: mutex::late"), "{table}");
    }

    #[test]
    fn an_unknown_stage_is_refused_with_the_known_ones() {
        let failure = select(STAGES, &["four"]).unwrap_err().to_string();
        assert_eq!(failure, "unknown stage `four`; the stages are one, two, three");
    }

    #[test]
    fn nothing_runs_after_a_failure_and_the_failure_is_the_result() {
        let report = run(&Workspace::load().unwrap(), STAGES, Tier::Ci);
        assert_eq!(words(&report), ["passed", "FAILED"]);
        let failure = report.into_result("verify").unwrap_err().to_string();
        assert_eq!(failure, "stage `two` failed: a reason\nto repeat it alone: cargo xtask verify two");
    }

    #[test]
    fn a_run_without_a_failure_succeeds_and_shows_what_was_skipped() {
        let report = run(&Workspace::load().unwrap(), &[STAGES[0], STAGES[2]], Tier::Ci);
        assert_eq!(words(&report), ["passed", "skipped"]);
        assert!(report.into_result("verify").is_ok());
    }

    #[test]
    fn a_stage_that_has_no_others_to_run_beside_runs_as_any_and_its_failure_counts() {
        let report = run(&Workspace::load().unwrap(), &[STAGES[0], STAGES[1].beside_others()], Tier::Ci);
        assert_eq!(words(&report), ["passed", "FAILED"]);
        assert!(!report.table().contains("beside") && report.into_result("ci").is_err());
    }
}
