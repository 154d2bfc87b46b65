//! Runs one test program, and reads from its output what passed, failed and was ignored.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead as _, BufReader};
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use crate::command;
use crate::failure::Failure;

/// Longer than any test takes. A program that prints nothing for this long is considered hung.
const LONGEST_SILENCE: Duration = Duration::from_secs(600);

/// The exit code of libtest after a run with failed tests. Any other one is a crash.
const TESTS_FAILED: i32 = 101;

/// `ha-conformance` begins the report of a case or trial with this if it only timed out.
const MARK: &str = "[timeout] ";

/// The location of the panic of `ha_conformance::timed_out`.
const TIMEOUT_LOCATION: &str = "tests/src/timeout.rs:";

#[derive(Debug, Default)]
pub(crate) struct Outcome {
    /// Why the program itself failed.
    pub(crate) failure: Option<Failure>,
    pub(crate) passed: usize,
    /// The names of the tests that failed. It is empty after a hang, which may hide others.
    pub(crate) failed: Vec<String>,
    /// How many tests were ignored for each reason.
    pub(crate) ignored: BTreeMap<String, usize>,
    /// Its exit code, unless a signal has ended it.
    pub(crate) code: Option<i32>,
    /// The lines of its standard output.
    pub(crate) lines: Vec<String>,
}

impl Outcome {
    /// Runs `command` to completion, and passes each line to `show` as it arrives.
    pub(crate) fn of(command: &mut Command, show: impl FnMut(&str)) -> Result<Self, Failure> {
        Self::within(LONGEST_SILENCE, command, show)
    }

    fn within(silence: Duration, command: &mut Command, mut show: impl FnMut(&str)) -> Result<Self, Failure> {
        let line = command::line(command);
        let attempt = || Failure::because::<io::Error>(format!("run `{line}`"));
        let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn().map_err(attempt())?;
        let (sender, lines) = mpsc::channel();
        let output = child.stdout.take().into_iter().flat_map(|output| BufReader::new(output).split(b'\n'));
        thread::spawn(move || output.map_while(Result::ok).try_for_each(|line| sender.send(line)));
        let mut outcome = Self::default();
        loop {
            match lines.recv_timeout(silence) {
                Ok(line) => {
                    let line = String::from_utf8_lossy(&line).into_owned();
                    show(&line);
                    outcome.read(line);
                }
                Err(RecvTimeoutError::Disconnected) => {
                    let status = child.wait().map_err(attempt())?;
                    (outcome.failure, outcome.code) = (command::check(command, status).err(), status.code());
                    return Ok(outcome);
                }
                Err(RecvTimeoutError::Timeout) => {
                    // The program's servers notice the kill, and exit.
                    child.kill().and_then(|()| child.wait()).map_err(attempt())?;
                    outcome.failed.clear();
                    outcome.failure = Some(Failure::new(format!("`{line}` printed nothing for {silence:?}")));
                    return Ok(outcome);
                }
            }
        }
    }

    /// A test's own output can split its result line, so this also checks the summary.
    pub(crate) fn ran_nothing(&self) -> bool {
        let mut summaries = self.lines.iter().filter_map(|line| line.strip_prefix("test result: ok. "));
        self.passed == 0 && self.ignored.is_empty() && summaries.all(|counts| counts.starts_with("0 passed"))
    }

    /// Whether the program ran to its end, and each failed test is marked as a timeout. Output that
    /// is incomplete or ambiguous, as when it quotes another test program, counts as unmarked.
    pub(crate) fn has_only_timeouts(&self) -> bool {
        let summaries: Vec<_> = self.lines.iter().filter(|line| line.starts_with("test result: ")).collect();
        let count = format!(" {} failed", self.failed.iter().collect::<BTreeSet<_>>().len());
        self.code == Some(TESTS_FAILED)
            && matches!(summaries[..], [summary] if summary.split(';').any(|part| part == count))
            && !self.failed.is_empty()
            && self.failed.iter().all(|name| self.is_marked(name))
    }

    fn is_marked(&self, test: &str) -> bool {
        let mut headings = self.lines.iter().enumerate().filter(|(_, line)| heading(line) == Some(test));
        let (Some((at, title)), None) = (headings.next(), headings.next()) else { return false };
        let is_next = |line: &str| self.failed.iter().any(|name| heading(line) == Some(name));
        let mut report = self.lines[at + 1..].iter().take_while(|line| !is_next(line));
        if !title.ends_with(" stdout ----") {
            return report.next().is_some_and(|line| line.starts_with(MARK));
        }
        // The standard harness shows the panics of the test, and of all threads that it started.
        let panics: Vec<_> = report.filter_map(|line| line.split_once(" panicked at ")).collect();
        panics.iter().any(|(thread, _)| thread.starts_with(&format!("thread '{test}'")))
            && panics.iter().all(|(_, location)| location.starts_with(TIMEOUT_LOCATION))
    }

    fn read(&mut self, line: String) {
        match verdict(&line) {
            Some((_, "ok")) => self.passed += 1,
            Some((name, "FAILED")) => self.failed.push(name.to_owned()),
            Some((name, verdict)) if verdict.starts_with("ignored") => {
                // A test that is ignored from the start has its reason in brackets, before its
                // name.
                let in_brackets = name.strip_prefix('[').and_then(|rest| Some(rest.rsplit_once(']')?.0));
                let behind = verdict["ignored".len()..].trim_start_matches([',', ' ']);
                let behind =
                    behind.strip_prefix('(').and_then(|rest| rest.strip_suffix(')')).unwrap_or(behind);
                *self.ignored.entry(in_brackets.unwrap_or(behind).to_owned()).or_default() += 1;
            }
            _ => {}
        }
        self.lines.push(line);
    }
}

/// The name of the failed test whose report begins after this line.
fn heading(line: &str) -> Option<&str> {
    let title = line.strip_prefix("---- ")?.strip_suffix(" ----")?;
    Some(title.strip_suffix(" stdout").unwrap_or(title))
}

/// Parses a result line into the name of the test and its result.
pub(crate) fn verdict(line: &str) -> Option<(&str, &str)> {
    let (name, verdict) = line.strip_prefix("test ")?.split_once(" ... ")?;
    // If one test has a reason in brackets, the other names are padded to align with it.
    Some((name.trim(), verdict.trim()))
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn shell(script: &str) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        command
    }

    #[test]
    fn each_verdict_is_counted_and_each_ignored_test_has_its_reason() {
        let script = "printf '%s\\n' 'test a    ... ok' 'test    m::b ... FAILED' \
                      'test c ... ignored, no etcd' 'test [no root] d ... ignored' \
                      'test e ... ignored (no etcd)' \
                      'test result: FAILED. 1 passed; 1 failed'; exit 1";
        let outcome = Outcome::of(&mut shell(script), |_| ()).unwrap();
        assert_eq!((outcome.passed, &outcome.failed[..]), (1, &["m::b".to_owned()][..]));
        assert_eq!(outcome.ignored, [("no etcd".to_owned(), 2), ("no root".to_owned(), 1)].into());
        assert!(outcome.failure.is_some());
    }

    #[test]
    fn a_program_that_falls_silent_is_killed_and_names_no_test_to_try_again() {
        let mut hanging = shell("echo 'test a ... FAILED'; exec sleep 1000");
        let outcome = Outcome::within(Duration::from_millis(300), &mut hanging, |_| ()).unwrap();
        assert!(outcome.failure.unwrap().to_string().ends_with("printed nothing for 300ms"));
        assert!(outcome.failed.is_empty());
    }

    #[test]
    fn a_program_whose_tests_print_has_run_them() {
        let ran_nothing = |script| Outcome::of(&mut shell(script), |_| ()).unwrap().ran_nothing();
        assert!(!ran_nothing("echo 'test a ... 5 s'; echo ok; echo 'test result: ok. 1 passed; 0 failed'"));
        assert!(ran_nothing("echo 'test result: ok. 0 passed; 0 failed'"));
    }
}
