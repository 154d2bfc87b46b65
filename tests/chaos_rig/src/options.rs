//! The command line.

use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::boxes::{DAEMON, SENSOR};
use super::failure::Failure;
use ha_daemons::service::child::GUARD;

/// The scenario pauses for a ttl after each fault. This ttl is long enough for a person to follow.
const TTL_TO_WATCH: Duration = Duration::from_secs(5);

/// The text of `--help`.
pub const HELP: &str = "\
A chaos rig: runs a small automation platform, breaks its nodes, and verifies the result.

Three boxes run nine daemons each: api, stream, sensors, timers, rules, runner, tracker, notifier, collector.
Boxes are killed (SIGKILL), frozen (SIGSTOP), cut off from the store, asked to hand over and shut down; the
others go on. Meanwhile clients request executions, send webhooks, count under a lock and follow the events.
At the end the output files alone are verified. Exit code: 0 passed, 1 verification failed, 2 could not run.

Usage: platform [OPTIONS]

  --console         show the run in a browser (build with --features console); waits for the browser,
                    and at the end for Ctrl-C
  --json            show events as JSON lines, then the verdict as a JSON object
  --url URL         the store: local:///folder/ha.db, etcd://127.0.0.1:2379 (build with --features etcd),
                    redis://127.0.0.1:6379, redis+sentinel://127.0.0.1:26379/main
                    (build with --features redis), postgres://user@127.0.0.1/database, which then has
                    the records too (build with --features postgres),
                    mysql://user@127.0.0.1/database (build with --features mysql), or
                    zk://127.0.0.1:2181/platform (build with --features zk); default: a temporary file
  --ttl SECONDS     how long the others wait for a dead node: 0.5 to 10, default 2, or 5 with --console
  --patience SECONDS
                    extra time for each take-over, for a busy machine or a store that loses servers:
                    0 to 60, default 0
  --data FOLDER     where timers.json and sensors.json are; default: the shipped ones
  --output FOLDER   where to write the output files; default: a new folder for temporary files
  --beside PROGRAM  start every second daemon from PROGRAM, the platform of another release
  --verify FOLDER   run nothing: verify the output files of an earlier run
  --sabotage KIND   plant a defect, to see the verification fail:
                      open-gate     the database ignores fencing tokens
                      skip-missed   a new leader forgets the ticks that were missed
                      ignore-loss   a sensor goes on polling after its box has lost it
  --help            show this
";

/// A parsed command line.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Command {
    /// Run the platform, then verify its output.
    Run(Options),
    /// Verify the output of an earlier run.
    Verify {
        /// The output folder of that run.
        folder: PathBuf,
        /// Whether to show the verdict as JSON.
        json: bool,
    },
    /// Run as a [daemon, sensor or guard](super::act) that the platform has started.
    Act(Vec<String>),
    /// Show [`HELP`].
    Help,
}

/// How to run the platform.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Options {
    /// Whether to show events and the verdict as JSON.
    pub json: bool,
    /// Whether to serve the console beside the run. It needs the feature `console`.
    pub console: bool,
    /// The URL of the store, or `None` for a temporary file.
    pub url: Option<String>,
    /// How long the others wait for a dead node.
    pub ttl: Duration,
    /// Extra time for each take-over. A store that loses its own servers ends sessions late.
    pub patience: Duration,
    /// Where the input files are.
    pub data: PathBuf,
    /// Where to write the output files.
    pub output: Option<PathBuf>,
    /// The program `platform` of another release. Every second process runs it, as in a rolling
    /// upgrade.
    pub beside: Option<PathBuf>,
    /// The defect to plant.
    pub sabotage: Option<Sabotage>,
}

/// A planted defect that the verification must find.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Sabotage {
    /// The resource ignores fencing tokens.
    OpenGate,
    /// A new leader forgets the ticks that were missed.
    SkipMissed,
    /// A node keeps polling a sensor after it has lost it.
    IgnoreLoss,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            json: false,
            console: false,
            url: None,
            ttl: Duration::from_secs(2),
            patience: Duration::ZERO,
            data: PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/data")),
            output: None,
            beside: None,
            sabotage: None,
        }
    }
}

/// Parses the command line, without the name of the program.
///
/// # Errors
/// When an option is unknown, or its value is missing or invalid.
pub fn parse(arguments: impl IntoIterator<Item = String>) -> Result<Command, Failure> {
    let mut options = Options::default();
    let (mut verify, mut ttl) = (None, None);
    let mut arguments = arguments.into_iter();
    while let Some(option) = arguments.next() {
        let mut value = || {
            let missing = || Failure::new(format!("{option} needs a value; see --help"));
            arguments.next().ok_or_else(missing)
        };
        match option.as_str() {
            "--json" => options.json = true,
            "--console" => options.console = true,
            "--url" => options.url = Some(value()?),
            "--ttl" => ttl = Some(seconds("--ttl", &value()?, 0.5..=10.0)?),
            "--patience" => options.patience = seconds("--patience", &value()?, 0.0..=60.0)?,
            "--data" => options.data = value()?.into(),
            "--output" => options.output = Some(value()?.into()),
            "--beside" => options.beside = Some(value()?.into()),
            "--verify" => verify = Some(value()?.into()),
            "--sabotage" => options.sabotage = Some(sabotage(&value()?)?),
            DAEMON | SENSOR | GUARD => {
                return Ok(Command::Act([option].into_iter().chain(arguments).collect()));
            }
            "--help" | "-h" => return Ok(Command::Help),
            other => return Err(Failure::new(format!("unknown option {other:?}; see --help"))),
        }
    }
    options.ttl = ttl.unwrap_or(if options.console { TTL_TO_WATCH } else { options.ttl });
    Ok(match verify {
        Some(folder) => Command::Verify { folder, json: options.json },
        None => Command::Run(options),
    })
}

fn seconds(option: &str, text: &str, range: RangeInclusive<f64>) -> Result<Duration, Failure> {
    let seconds = text.parse::<f64>().ok().filter(|seconds| range.contains(seconds));
    let (least, most) = range.into_inner();
    let refused =
        || Failure::new(format!("{option} {text:?}: give a number of seconds from {least} to {most}"));
    seconds.map(Duration::from_secs_f64).ok_or_else(refused)
}

fn sabotage(text: &str) -> Result<Sabotage, Failure> {
    match text {
        "open-gate" => Ok(Sabotage::OpenGate),
        "skip-missed" => Ok(Sabotage::SkipMissed),
        "ignore-loss" => Ok(Sabotage::IgnoreLoss),
        _ => Err(Failure::new(format!("--sabotage {text:?}: give open-gate, skip-missed or ignore-loss"))),
    }
}

#[cfg(test)]
mod tests {
    use super::{Command, Options, Sabotage, parse};
    use std::time::Duration;

    fn parse_words(words: &str) -> Result<Command, String> {
        parse(words.split_whitespace().map(str::to_owned)).map_err(|failure| failure.to_string())
    }

    #[test]
    fn without_options_the_shipped_inputs_are_used() {
        let Ok(Command::Run(options)) = parse_words("") else { panic!("not a run") };
        assert_eq!(options, Options::default());
        assert!(options.data.join("timers.json").is_file());
    }

    #[test]
    fn options_are_taken_in_any_order() {
        let Ok(Command::Run(options)) = parse_words("--sabotage open-gate --ttl 0.5 --json") else {
            panic!("not a run")
        };
        assert!(options.json);
        assert_eq!(options.ttl, Duration::from_millis(500));
        assert_eq!(options.sabotage, Some(Sabotage::OpenGate));
        let verify = Command::Verify { folder: "x".into(), json: true };
        assert_eq!(parse_words("--json --verify x"), Ok(verify));
        assert_eq!(parse_words("--ttl 1 --help"), Ok(Command::Help));
    }

    #[test]
    fn the_console_slows_the_run_down_unless_a_ttl_is_given() {
        for (words, seconds) in [("--console", 5), ("--ttl 1 --console", 1)] {
            let Ok(Command::Run(options)) = parse_words(words) else { panic!("not a run") };
            assert_eq!((options.console, options.ttl), (true, Duration::from_secs(seconds)));
        }
    }

    #[test]
    fn bad_options_are_refused_with_what_is_wrong() {
        for (words, problem) in [
            ("--frobnicate", "unknown option"),
            ("--ttl", "needs a value"),
            ("--ttl 0", "0.5 to 10"),
            ("--ttl NaN", "0.5 to 10"),
            ("--patience -1", "0 to 60"),
            ("--sabotage everything", "open-gate"),
        ] {
            let refused = parse_words(words).unwrap_err();
            assert!(refused.contains(problem), "{refused}");
        }
    }
}
