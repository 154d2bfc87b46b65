//! Runs one test program, and reads from its output what passed, failed and was ignored.

use std::collections::BTreeMap;
use std::io::{self, BufRead as _, BufReader};
use std::process::{Command, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use crate::command;
use crate::failure::Failure;

/// Longer than any test takes. A program that prints nothing for this long is considered hung.
const LONGEST_SILENCE: Duration = Duration::from_secs(600);

/// A test prefixes its message with this text when it detects a safety violation.
const UNSAFE: &str = "unsafe: ";

#[derive(Debug, Default)]
pub(crate) struct Outcome {
    /// Why the program itself failed.
    pub(crate) failure: Option<Failure>,
    pub(crate) passed: usize,
    /// The names of the tests that failed. It is empty after a hang, which may hide others.
    pub(crate) failed: Vec<String>,
    /// How many tests were ignored for each reason.
    pub(crate) ignored: BTreeMap<String, usize>,
    /// Whether a test detected a safety violation.
    pub(crate) is_unsafe: bool,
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
                    outcome.failure = command::check(command, child.wait().map_err(attempt())?).err();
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

    fn read(&mut self, line: String) {
        self.is_unsafe |= line.starts_with("test panicked: ") && line.contains(UNSAFE);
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
                      'test result: FAILED. 1 passed; 1 failed' 'test panicked: unsafe: L3'; exit 1";
        let outcome = Outcome::of(&mut shell(script), |_| ()).unwrap();
        assert_eq!((outcome.passed, &outcome.failed[..]), (1, &["m::b".to_owned()][..]));
        assert_eq!(outcome.ignored, [("no etcd".to_owned(), 2), ("no root".to_owned(), 1)].into());
        assert!(outcome.is_unsafe && outcome.failure.is_some());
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
