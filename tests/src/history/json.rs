//! Histories as files: one JSON object per line.

use std::fmt;
use std::io::{self, BufRead, Write};

use super::{History, Record};

impl History {
    /// Writes the records, one per line.
    ///
    /// # Errors
    /// Any error of the writer.
    pub fn write_json_lines(&self, mut writer: impl Write) -> io::Result<()> {
        for record in self.records() {
            serde_json::to_writer(&mut writer, record)?;
            writer.write_all(b"\n")?;
        }
        writer.flush()
    }

    /// Reads records, one per line and in any order. Skips empty lines.
    ///
    /// # Errors
    /// [`Malformed`] for the first line that cannot be read, or is not a record that this version
    /// knows.
    pub fn read_json_lines(reader: impl BufRead) -> Result<Self, Malformed> {
        let mut records = Vec::new();
        for (index, line) in reader.lines().enumerate() {
            let malformed = |kind| Malformed { line: index + 1, kind };
            let line = line.map_err(|error| malformed(MalformedKind::Unreadable(error)))?;
            if line.trim().is_empty() {
                continue;
            }
            let record: Record =
                serde_json::from_str(&line).map_err(|error| malformed(MalformedKind::NoRecord(error)))?;
            records.push(record);
        }
        Ok(records.into_iter().collect())
    }
}

/// The error for a file that is not a history.
#[derive(Debug)]
#[non_exhaustive]
pub struct Malformed {
    /// The number of the line, from 1.
    pub line: usize,
    /// The problem with the line.
    pub kind: MalformedKind,
}

/// The problem with a line.
#[derive(Debug)]
#[non_exhaustive]
pub enum MalformedKind {
    /// Reading the line failed.
    Unreadable(io::Error),
    /// The line is not a record, or it has an event or a field that this version does not know.
    NoRecord(serde_json::Error),
}

impl fmt::Display for Malformed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.kind {
            MalformedKind::Unreadable(error) => write!(f, "read history: line {}: {error}", self.line),
            MalformedKind::NoRecord(error) => {
                write!(f, "read history: line {} is no record: {error}", self.line)
            }
        }
    }
}

impl std::error::Error for Malformed {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        Some(match &self.kind {
            MalformedKind::Unreadable(error) => error,
            MalformedKind::NoRecord(error) => error,
        })
    }
}
