//! Records the events of one process in a file, which outlives the process.

use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use rustix::time::{ClockId, clock_gettime};

use crate::history::{Event, History, Record};

/// Appends records to a file. Their times come from a clock that all processes of the machine
/// share, and that runs while a process is frozen.
///
/// The whole record is in the file when a call returns. So killing the process loses no record.
#[derive(Debug)]
pub struct Recorder {
    node: String,
    incarnation: u64,
    file: Mutex<File>,
    path: PathBuf,
}

impl Recorder {
    /// Opens `path` to append the records of one process.
    ///
    /// # Errors
    /// If the file cannot be opened.
    pub fn new(path: impl Into<PathBuf>, node: impl Into<String>, incarnation: u64) -> io::Result<Self> {
        let path = path.into();
        let file = Mutex::new(File::options().create(true).append(true).open(&path)?);
        Ok(Self { node: node.into(), incarnation, file, path })
    }

    /// The current time on the clock of the records, in nanoseconds.
    #[must_use]
    pub fn now() -> u64 {
        let time = clock_gettime(ClockId::Boottime);
        let seconds = u64::try_from(time.tv_sec).unwrap_or(0);
        seconds * 1_000_000_000 + u64::try_from(time.tv_nsec).unwrap_or(0)
    }

    /// Records that `event` happens now.
    ///
    /// # Panics
    /// If the record cannot be written. A history with gaps proves nothing.
    pub fn record(&self, event: Event) {
        self.record_at(Self::now(), event);
    }

    /// Records that `event` happened at `at`.
    ///
    /// # Panics
    /// If the record cannot be written.
    pub fn record_at(&self, at: u64, event: Event) {
        self.record_of(&self.node, self.incarnation, at, event);
    }

    /// Records that `event` happened at `at` to another process, which cannot record it itself.
    ///
    /// # Panics
    /// If the record cannot be written.
    pub fn record_of(&self, node: &str, incarnation: u64, at: u64, event: Event) {
        let record = Record::new(at, node, incarnation, event);
        let written = serde_json::to_vec(&record).map_err(io::Error::other).and_then(|mut line| {
            line.push(b'\n');
            // A single write keeps the line whole.
            self.file.lock().unwrap_or_else(PoisonError::into_inner).write_all(&line)
        });
        if let Err(error) = written {
            panic!("record {record:?} in {}: {error}", self.path.display());
        }
    }
}

/// Reads the history in `path`.
///
/// # Panics
/// If the file cannot be read or parsed.
#[must_use]
pub fn recorded(path: &Path) -> History {
    let mut lines = std::fs::read(path).unwrap_or_else(|error| panic!("read {}: {error}", path.display()));
    // A running holder may have written only a part of its last line.
    lines.truncate(lines.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1));
    match History::read_json_lines(&lines[..]) {
        Ok(history) => history,
        Err(error) => panic!("{}: {error}", path.display()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::servers::Folder;

    #[test]
    fn records_of_several_processes_come_together_in_the_order_of_one_clock() {
        let folder = Folder::new("recorder");
        let paths = ["a", "b"].map(|node| folder.path().join(node));
        let recorders = [("a", 1), ("b", 2)]
            .map(|(node, incarnation)| Recorder::new(folder.path().join(node), node, incarnation).unwrap());
        for _ in 0..3 {
            recorders.iter().for_each(|recorder| recorder.record(Event::Started));
        }
        File::options().append(true).open(&paths[0]).unwrap().write_all(b"{\"half of a rec").unwrap();
        let history = History::merge(paths.iter().map(|path| recorded(path)));
        let nodes: Vec<_> =
            history.records().iter().map(|record| (&*record.node, record.incarnation)).collect();
        assert_eq!(nodes, [("a", 1), ("b", 2)].repeat(3));
    }

    #[test]
    fn a_recorder_goes_on_behind_what_an_earlier_life_recorded() {
        let folder = Folder::new("recorder");
        let path = folder.path().join("a");
        for incarnation in [1, 2] {
            Recorder::new(&path, "a", incarnation).unwrap().record(Event::Started);
        }
        assert_eq!(recorded(&path).records().len(), 2);
    }
}
