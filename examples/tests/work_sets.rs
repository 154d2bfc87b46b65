//! The short programs that use work-sets. Their output must show that no work was lost or
//! duplicated.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

use std::collections::BTreeSet;
use std::process::Command;
use std::sync::mpsc;
use std::time::Duration;

use ha_conformance::InTime;

/// The time limit of a run: many times its duration on an idle machine.
const BOUND: Duration = Duration::from_secs(100);

/// The output of a program that succeeded.
struct Printed(Vec<String>);

impl Printed {
    fn by(program: &'static str) -> Self {
        let (done, result) = mpsc::channel();
        std::thread::spawn(move || done.send(Command::new(program).output()));
        let output = result.recv_timeout(BOUND).in_time().unwrap();
        assert!(output.status.success(), "{output:?}");
        Self(String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect())
    }

    /// Returns the index of the first line that contains `text`.
    fn at(&self, text: &str) -> usize {
        self.0
            .iter()
            .position(|line| line.contains(text))
            .unwrap_or_else(|| panic!("{text:?} in {:#?}", self.0))
    }

    fn line(&self, text: &str) -> &str {
        &self.0[self.at(text)]
    }

    fn count(&self, text: &str) -> usize {
        self.0.iter().filter(|line| line.contains(text)).count()
    }
}

fn first_word(line: &str) -> &str {
    line.trim_start_matches("-- ").split(' ').next().unwrap()
}

fn last_word(line: &str) -> &str {
    line.rsplit(' ').next().unwrap()
}

#[test]
fn trackers_that_start_at_once_share_the_work_and_a_late_one_is_refused() {
    let printed = Printed::by(env!("CARGO_BIN_EXE_tracker"));
    assert_eq!(printed.0[0], "1000 executions are added; once more, which adds 0");
    assert!(printed.0[1].starts_with("1000 executions were tracked, each once: "), "{:#?}", printed.0);
    let (frozen, successor) =
        (first_word(printed.line("freezes")), first_word(printed.line("asks for it as well")));
    assert_ne!(frozen, successor);
    let late = printed.line("was refused");
    assert_eq!((first_word(late), last_word(late)), (frozen, successor), "{:#?}", printed.0);
    assert_eq!(printed.count(&format!("e-slow has the result of {successor}")), 2, "{:#?}", printed.0);
}

#[test]
fn a_backup_schedules_what_is_missing_and_each_notification_is_sent_once() {
    let printed = Printed::by(env!("CARGO_BIN_EXE_notifier"));
    let (dead, backup) = (first_word(printed.line("dies")), first_word(printed.line("schedules:")));
    assert_ne!(dead, backup);
    let missing: u32 = printed.line("schedules:").split(' ').nth(2).unwrap().parse().unwrap();
    assert!((1..=7).contains(&missing), "{:#?}", printed.0);
    assert_eq!(printed.count("sent after 2 failures"), 4, "{:#?}", printed.0);
    assert_eq!(
        printed.count("is put aside after 3 failures: there is no mail server"),
        4,
        "{:#?}",
        printed.0
    );
    assert!(printed.at("is put aside") < printed.at("4 notifications are tried again"), "{:#?}", printed.0);
    assert!(
        printed.0.contains(&"12 notifications were sent, 0 of them more than once".to_owned()),
        "{:#?}",
        printed.0
    );
}

#[test]
fn a_configuration_outlives_its_runner_and_a_handler_that_hangs_is_refused() {
    let printed = Printed::by(env!("CARGO_BIN_EXE_runner"));
    let held = &printed.0[..printed.at("2 others wait")];
    let configuration = |line: &str| line.split([' ', ',']).nth(3).unwrap().to_owned();
    let token = |line: &str| last_word(line).parse::<u64>().unwrap();
    let all: BTreeSet<String> = held.iter().map(|line| configuration(line)).collect();
    assert_eq!((held.len(), all.len()), (3, 3), "{:#?}", printed.0);
    assert!(printed.0.contains(&"30 actions were run".to_owned()), "{:#?}", printed.0);
    assert!(printed.line("a-long").contains("was run by"), "{:#?}", printed.0);

    let hung = first_word(printed.line("a handler of").trim_start_matches("-- a handler of "));
    assert_eq!(first_word(printed.line("wakes up")), hung, "{:#?}", printed.0);

    let dead = printed.at("dies at its work");
    let victim = first_word(&printed.0[dead]);
    let lost =
        printed.0[..dead].iter().rfind(|line| line.starts_with(&format!("{victim} works with"))).unwrap();
    let again = printed.0[dead..].iter().find(|line| line.contains(&configuration(lost))).unwrap();
    assert!(token(again) > token(lost) && first_word(again) != victim, "{:#?}", printed.0);
    let fatal = printed.line("a-fatal");
    assert!(!fatal.contains(victim) && token(fatal) >= 2, "{:#?}", printed.0);
}
