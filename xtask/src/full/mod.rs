//! `cargo xtask ci --full`: runs every stage in full, split into parts that can run at different
//! times and on different machines.
//!
//! Each part leaves a [`Record`] with a hash of its [`sources`]. A part that has passed for the
//! current sources does not run again. A failure does not stop the other parts.

mod record;
mod sources;

use std::fs;
use std::path::Path;
use std::thread;
use std::time::Duration;

use crate::failure::Failure;
use crate::stage::{self, Lines, Stage, Tier, Verdict};
use crate::table::Table;
use crate::workspace::Workspace;
use record::{Ending, Record};

/// A part that takes longer on two cores should be split.
const PART_MAX: Duration = Duration::from_secs(20 * 60);

/// Which of the chosen parts run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    /// Those that have not passed for the current sources.
    Resume,
    /// All of them.
    Again,
    /// None. Only the table is printed.
    Table,
}

pub(crate) fn run(workspace: &Workspace, parts: &[Stage], mode: Mode) -> Result<(), Failure> {
    let folder = workspace.target().join("full-check");
    let hash = |part: Stage| sources::hash(workspace, part);
    let start = stage::now();
    let chosen = if mode == Mode::Table { &[] } else { parts };
    let ran = run_in_two_lines(workspace, chosen, mode, |part| {
        run_part(workspace, &folder, part, mode, || hash(part))
    });
    let mut rows = Vec::new();
    for part in parts {
        rows.push((part.name, Record::load(&folder, part.name, &hash(*part)?)));
    }
    println!("\n{}", table(&rows));
    if mode != Mode::Table {
        println!("this run took {:.1} minutes", (stage::now() - start).as_secs_f64() / 60.0);
    }
    let open = rows.iter().filter(|(_, record)| record.as_ref().is_none_or(|it| it.ending == Ending::Failed));
    let open: Vec<&str> = open.map(|(name, _)| *name).collect();
    if open.is_empty() {
        return ran;
    }
    Err(Failure::new(format!(
        "some parts have not passed; to run them: cargo xtask ci --full {}",
        open.join(" ")
    )))
}

/// Runs the parts that only compute at the lowest priority, beside those that wait for servers. As
/// in `ci`, that second line starts when its first part is reached.
fn run_in_two_lines(
    workspace: &Workspace,
    parts: &[Stage],
    mode: Mode,
    run: impl Fn(Stage) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let Lines { before, beside, after } = Lines::of(parts);
    let flags: &[&str] = if mode == Mode::Again { &["--full", "--again"] } else { &["--full"] };
    let run_beside = |part: &Stage| {
        let result = stage::run_in_background(workspace, flags, part.name);
        print!("{}", String::from_utf8_lossy(&fs::read(workspace.log(part.name)).unwrap_or_default()));
        result.err()
    };
    before.into_iter().try_for_each(&run)?;
    thread::scope(|scope| {
        let second_line = scope.spawn(|| beside.iter().filter_map(run_beside).collect::<Vec<_>>());
        after.into_iter().try_for_each(&run)?;
        let mut failures = second_line.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        failures.pop().map_or(Ok(()), Err)
    })
}

fn run_part(
    workspace: &Workspace,
    folder: &Path,
    part: Stage,
    mode: Mode,
    hash: impl Fn() -> Result<String, Failure>,
) -> Result<(), Failure> {
    let sources = hash()?;
    let earlier = Record::load(folder, part.name, &sources);
    if mode == Mode::Resume && earlier.as_ref().is_some_and(|it| it.ending == Ending::Passed) {
        println!("== {} has passed for these sources", part.name);
        return Ok(());
    }
    let row = part.run(workspace, Tier::Full);
    if hash()? != sources {
        println!("== {} does not count: its sources have changed while it ran", part.name);
        return Ok(());
    }
    // A later pass must not hide earlier failures with the same sources.
    let (mut failures, mut late) = earlier.map(|it| (it.failures, it.second_tries)).unwrap_or_default();
    let ending = match row.result {
        Ok(Verdict::Passed) => Ending::Passed,
        Ok(Verdict::PassedAtSecondTry(tests)) => {
            late.extend(tests);
            Ending::Passed
        }
        Ok(Verdict::Skipped(why)) => Ending::Skipped(why),
        Err(failure) => {
            failures.push(failure.to_string());
            Ending::Failed
        }
    };
    Record { sources, took: row.took, ending, failures, second_tries: late }.save(folder, part.name)
}

fn table(rows: &[(&str, Option<Record>)]) -> String {
    let mut table = Table::new("part");
    for (name, record) in rows {
        let Some(record) = record else {
            table.add(name, None, "not run for these sources");
            continue;
        };
        let result = match &record.ending {
            Ending::Passed if record.took > PART_MAX => {
                "passed; split it if it takes so long alone".to_owned()
            }
            Ending::Passed => "passed".to_owned(),
            Ending::Skipped(why) => format!("skipped: {why}"),
            Ending::Failed => "FAILED".to_owned(),
        };
        table.add(name, Some(record.took), &result);
        table.add_second_tries(&record.second_tries);
        record.failures.iter().for_each(|failure| table.add_remark(&format!("a run failed: {failure}")));
    }
    table.finish(rows.iter().filter_map(|(_, record)| Some(record.as_ref()?.took)).sum())
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;

    const PASSES: Stage = Stage::new("part", |_, _| Ok(Verdict::Passed));
    const FAILS: Stage = Stage::new("part", |_, _| Err(Failure::new("a reason")));
    const IS_LATE: Stage = Stage::new("part", |_, _| Ok(Verdict::passed_with(vec!["slow".to_owned()])));
    const SKIPS: Stage = Stage::new("part", |_, _| Ok(Verdict::Skipped("no tool".to_owned())));

    struct Records(PathBuf);

    impl Records {
        fn new(name: &str) -> Self {
            Self(std::env::temp_dir().join(format!("xtask-{name}-{}", std::process::id())))
        }

        /// Runs `part` for `sources`, and returns the table.
        fn run(&self, part: Stage, mode: Mode, sources: &str) -> String {
            run_part(&Workspace::load().unwrap(), &self.0, part, mode, || Ok(sources.to_owned())).unwrap();
            table(&[(part.name, Record::load(&self.0, part.name, sources))])
        }
    }

    impl Drop for Records {
        fn drop(&mut self) {
            drop(fs::remove_dir_all(&self.0));
        }
    }

    #[test]
    fn a_part_that_has_passed_runs_again_only_for_other_sources_or_on_request() {
        let records = Records::new("resume");
        records.run(PASSES, Mode::Resume, "a");
        assert!(!records.run(FAILS, Mode::Resume, "a").contains("FAILED"));
        assert!(records.run(FAILS, Mode::Again, "a").contains("FAILED"));
        assert!(!records.run(PASSES, Mode::Resume, "b").contains("fail"));
        assert!(records.run(FAILS, Mode::Resume, "c").contains("FAILED"));
    }

    #[test]
    fn a_later_pass_hides_neither_a_failure_nor_a_second_try() {
        let records = Records::new("hidden");
        records.run(FAILS, Mode::Resume, "a");
        records.run(IS_LATE, Mode::Resume, "a");
        let table = records.run(PASSES, Mode::Again, "a");
        for text in ["passed", "a run failed: a reason", "only at the second try: slow"] {
            assert!(table.contains(text), "{table}");
        }
    }

    #[test]
    fn a_skipped_part_runs_again() {
        let records = Records::new("skipped");
        assert!(records.run(SKIPS, Mode::Resume, "a").contains("skipped: no tool"));
        assert!(records.run(PASSES, Mode::Resume, "a").contains("passed"));
    }

    #[test]
    fn a_part_whose_sources_change_while_it_runs_does_not_count() {
        let (records, calls) = (Records::new("edited"), std::cell::Cell::new(0));
        let hash = || Ok(calls.replace(calls.get() + 1).to_string());
        run_part(&Workspace::load().unwrap(), &records.0, PASSES, Mode::Resume, hash).unwrap();
        assert!(["0", "1"].iter().all(|sources| Record::load(&records.0, "part", sources).is_none()));
    }
}
