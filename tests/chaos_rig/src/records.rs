//! The output files of a run: JSON, one record per line. The verification reads nothing else.

use std::fs::{File, OpenOptions};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::clock::Moment;
use super::failure::Failure;
use super::inputs::Inputs;
use super::schedule::Tick;

/// The parameters of the run: one [`RunRecord`].
pub(super) const RUN: &str = "run.json";
/// The timeline: an event per line.
pub(super) const EVENTS: &str = "events.jsonl";
/// The ticks that were emitted: a [`TickRecord`] per line.
pub(super) const TICKS: &str = "ticks.jsonl";
/// The polls of all sensors: a [`PollRecord`] per line.
pub(super) const POLLS: &str = "polls.jsonl";
/// The critical sections of the maintenance: a [`SectionRecord`] per line.
pub(super) const SECTIONS: &str = "sections.jsonl";
/// The writes that the resource refused: a [`RefusedRecord`] per line.
pub(super) const REFUSED: &str = "refused.jsonl";
/// The changes of the files and ports that the sensors watch: a [`Change`] per line.
pub(super) const WORLD: &str = "world.jsonl";
/// The work of the daemons: one [`WorkRecord`].
pub(super) const WORK: &str = "work.json";
/// How many critical sections there were, as a number.
pub(super) const COUNTER: &str = "counter.txt";

/// The parameters of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RunRecord {
    pub(super) ttl_ms: u64,
    pub(super) patience_ms: u64,
    /// Whether the store detects the death of a process without waiting for its ttl.
    pub(super) sees_deaths: bool,
    /// Whether the rig can cut nodes off from the store.
    pub(super) can_be_cut_off: bool,
    pub(super) nodes: Vec<String>,
    pub(super) inputs: Inputs,
}

impl RunRecord {
    /// The ttl that the store granted to each node.
    pub(super) fn ttl(&self) -> Duration {
        Duration::from_millis(self.ttl_ms)
    }

    /// The extra time that each take-over is allowed.
    pub(super) fn patience(&self) -> Duration {
        Duration::from_millis(self.patience_ms)
    }
}

/// A write that a node sends to the resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Write {
    /// Emit these ticks.
    Ticks(Vec<Tick>),
    /// Store a sensor's reading.
    Poll(Poll),
    /// Finish a critical section.
    Section(Section),
}

/// The election of the node that emits ticks.
pub(super) const TIMERS: &str = "timers";
/// The mutex of the maintenance.
pub(super) const MAINTENANCE: &str = "maintenance";

/// The prefix of the names under which the resource fences sensors.
pub(super) const SENSOR: &str = "sensor/";

/// Returns the name under which the resource fences `sensor`. Each sensor has its own sequence of
/// tokens.
pub(super) fn sensor_thing(sensor: &str) -> String {
    format!("{SENSOR}{sensor}")
}

/// One poll. It reads the sensor's target once or twice between `start` and `end`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Poll {
    pub(super) sensor: String,
    /// The time before the first read.
    pub(super) start: Moment,
    /// The time after the last read.
    pub(super) end: Moment,
    /// The result of the last read.
    pub(super) reading: Reading,
}

/// The state of a sensor's target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Reading {
    /// The number of lines in the file.
    Lines(u64),
    /// Whether the port is open.
    Open(bool),
}

/// One critical section: the counter was read, and is set to `value`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Section {
    pub(super) start: Moment,
    pub(super) value: u64,
}

/// A tick that was emitted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct TickRecord {
    #[serde(flatten)]
    pub(super) tick: Tick,
    pub(super) at: Moment,
    pub(super) node: String,
    pub(super) token: u64,
}

/// A poll that the resource accepted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PollRecord {
    #[serde(flatten)]
    pub(super) poll: Poll,
    pub(super) node: String,
    pub(super) token: u64,
}

/// A critical section that was finished at `end`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SectionRecord {
    #[serde(flatten)]
    pub(super) section: Section,
    pub(super) end: Moment,
    pub(super) node: String,
    pub(super) token: u64,
}

/// A write that was refused, because a larger token had been seen.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RefusedRecord {
    pub(super) at: Moment,
    pub(super) node: String,
    pub(super) token: u64,
    pub(super) highest: u64,
    pub(super) write: Write,
}

/// The rows of the daemons' database, together with the observations of their clients.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct WorkRecord {
    pub(super) triggers: Vec<Done>,
    pub(super) executions: Vec<Done>,
    pub(super) notifications: Vec<Done>,
    /// The id of the execution in each event that reports an end.
    pub(super) ends: Vec<String>,
    /// The ids of all events.
    pub(super) events: Vec<u64>,
    /// The due times of the collector's runs, in the order of the runs.
    pub(super) collections: Vec<u64>,
    pub(super) seen: Seen,
}

/// A record, and the host that wrote it last.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Done {
    pub(super) id: String,
    pub(super) state: String,
    pub(super) node: String,
}

/// The observations of the daemons' clients.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Seen {
    /// The executions and the triggers that the API has accepted.
    pub(super) accepted: Vec<String>,
    /// The execution of each post to the hook.
    pub(super) notified: Vec<String>,
    /// Each event that the client of the stream got, with the node that sent it.
    pub(super) streamed: Vec<(u64, String)>,
}

/// A change of a sensor's target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Change {
    pub(super) at: Moment,
    pub(super) sensor: String,
    pub(super) reading: Reading,
}

/// An output file that is open for appending.
#[derive(Debug)]
pub(super) struct OutputFile {
    path: PathBuf,
    file: File,
    failed: Option<Failure>,
}

impl OutputFile {
    /// Creates the file, which must not exist yet.
    pub(super) fn create(folder: &Path, name: &str) -> Result<Self, Failure> {
        let path = folder.join(name);
        let opened = OpenOptions::new().create_new(true).append(true).open(&path);
        let file = opened.map_err(|error| Failure::at("create", &path, error))?;
        Ok(Self { path, file, failed: None })
    }

    /// Appends a record. [`check`](Self::check) reports errors later, because no node could handle
    /// them.
    pub(super) fn append(&mut self, record: &impl Serialize) {
        let line = serde_json::to_string(record).map_err(std::io::Error::from);
        let written = line.and_then(|line| self.file.write_all(format!("{line}\n").as_bytes()));
        if let Err(error) = written {
            self.failed.get_or_insert(Failure::at("write", &self.path, error));
        }
    }

    /// Fails if a record could not be written since the last check.
    pub(super) fn check(&mut self) -> Result<(), Failure> {
        self.failed.take().map_or(Ok(()), Err)
    }
}

/// Reads the records of a file.
pub(super) fn read_lines<T: DeserializeOwned>(folder: &Path, name: &str) -> Result<Vec<T>, Failure> {
    let path = folder.join(name);
    let text = std::fs::read_to_string(&path).map_err(|error| Failure::at("read", &path, error))?;
    let parse = |(at, line): (usize, &str)| {
        serde_json::from_str(line)
            .map_err(|error| Failure::at(&format!("read line {} of", at + 1), &path, error))
    };
    text.lines().enumerate().map(parse).collect()
}

#[cfg(test)]
mod tests {
    use super::{Moment, Poll, PollRecord, Reading};
    use std::time::Duration;

    #[test]
    fn a_record_is_one_flat_line() {
        let poll = Poll {
            sensor: "web".into(),
            start: Moment::from_start(Duration::from_micros(7)),
            end: Moment::from_start(Duration::from_millis(8)),
            reading: Reading::Open(true),
        };
        let record = PollRecord { poll, node: "node-1".into(), token: 3 };
        let line = serde_json::to_string(&record).unwrap();
        assert_eq!(
            line,
            r#"{"sensor":"web","start":7,"end":8000,"reading":{"open":true},"node":"node-1","token":3}"#
        );
        assert_eq!(serde_json::from_str::<PollRecord>(&line).unwrap(), record);
    }
}
