//! Standard output: tables for people, JSON for machines.

use std::fmt::{self, Display};
use std::io;
use std::os::fd::{AsFd, BorrowedFd};
use std::time::Duration;

use ha::election::Predecessor;
use ha::spi::Visible;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use serde::Serialize;
use serde_json::Value;
use unicode_width::UnicodeWidthStr;

use crate::failure::{Cause, Failure, Result};

/// The format version of every JSON document. Adding fields does not change it.
const FORMAT: u32 = 1;

/// The fields of reports that hold a time.
const TIMES: [&str; 8] = ["time", "since", "due", "began", "finished", "ended", "next_due", "last_success"];

/// A cell without a value.
pub(crate) const NONE: &str = "-";

pub(crate) fn bytes(bytes: &[u8]) -> Result<()> {
    write(io::stdout().as_fd(), bytes).map_err(|error| match error.kind() {
        io::ErrorKind::BrokenPipe => broken_pipe(),
        _ => Failure::own("write to standard output")(error),
    })
}

/// Writes all `bytes`, even if another process has made the shared `stream` non-blocking.
pub(crate) fn write(stream: BorrowedFd<'_>, mut bytes: &[u8]) -> io::Result<()> {
    while !bytes.is_empty() {
        match rustix::io::write(stream, bytes) {
            Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(written) => bytes = &bytes[written..],
            Err(Errno::AGAIN | Errno::INTR) => wait(stream, PollFlags::OUT)?,
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}

/// Prints a line on standard error. `eprintln!` would panic if the pipe is closed.
pub(crate) fn complain(text: impl Display) {
    write(io::stderr().as_fd(), format!("{text}\n").as_bytes()).ok();
}

/// Waits until the reader closes standard output, and returns the error that a write would get.
pub(crate) async fn closed() -> Failure {
    let (tell, told) = tokio::sync::oneshot::channel();
    // Use a thread, because the runtime cannot poll a regular file or a blocking stream.
    let watch = move || wait(io::stdout().as_fd(), PollFlags::empty()).map(|()| tell.send(()));
    if std::thread::Builder::new().spawn(watch).is_err() || told.await.is_err() {
        std::future::pending::<()>().await;
    }
    broken_pipe()
}

/// Fails, as a write would, if the reader has closed standard output.
pub(crate) fn check_reader() -> Result<()> {
    let ready = poll(&mut [PollFd::new(&io::stdout(), PollFlags::empty())], Some(&Timespec::default()));
    if ready == Ok(1) { Err(broken_pipe()) } else { Ok(()) }
}

/// Waits for `events`, for an error or for a hang-up.
fn wait(stream: BorrowedFd<'_>, events: PollFlags) -> io::Result<()> {
    rustix::io::retry_on_intr(|| poll(&mut [PollFd::from_borrowed_fd(stream, events)], None))?;
    Ok(())
}

fn broken_pipe() -> Failure {
    Failure::new(Cause::BrokenPipe, "standard output was closed by its reader")
}

pub(crate) fn line(text: impl Display) -> Result<()> {
    bytes(format!("{text}\n").as_bytes())
}

/// Prints `object` as one line of JSON if `as_json` is set, and `text` otherwise.
pub(crate) fn show(as_json: bool, object: Value, text: impl Display) -> Result<()> {
    if as_json { line(versioned(object)) } else { line(text) }
}

pub(crate) fn versioned(mut object: Value) -> Value {
    object["format"] = FORMAT.into();
    object
}

/// Converts a library report to JSON, with times in RFC 3339.
pub(crate) fn json(report: &impl Serialize) -> Value {
    fn convert(value: &mut Value) {
        match value {
            Value::Array(items) => items.iter_mut().for_each(convert),
            Value::Object(fields) => fields.iter_mut().for_each(|(name, field)| match field.as_u64() {
                Some(millis) if TIMES.contains(&name.as_str()) => *field = time(millis).into(),
                _ => convert(field),
            }),
            _ => {}
        }
    }
    let mut value = serde_json::to_value(report).unwrap_or_default();
    convert(&mut value);
    value
}

pub(crate) fn time(millis: u64) -> String {
    let time = millis.try_into().ok().and_then(|millis| jiff::Timestamp::from_millisecond(millis).ok());
    time.map_or_else(|| "unknown".into(), |time| time.to_string())
}

/// Formats a duration with its two largest units, such as `3m 12s`.
pub(crate) fn span(span: Duration) -> String {
    match span.as_secs() {
        seconds @ ..60 => format!("{seconds}s"),
        seconds @ ..3_600 => format!("{}m {}s", seconds / 60, seconds % 60),
        seconds @ ..86_400 => format!("{}h {}m", seconds / 3_600, seconds / 60 % 60),
        seconds => format!("{}d {}h", seconds / 86_400, seconds / 3_600 % 24),
    }
}

pub(crate) fn predecessor(predecessor: &Predecessor) -> String {
    match predecessor {
        Predecessor::First => "none".into(),
        Predecessor::Released { node } => format!("released {node}"),
        Predecessor::Vanished { node } => format!("vanished {node}"),
        _ => "unknown".into(),
    }
}

/// The JSON name of a library enum variant.
pub(crate) fn word(variant: &impl Serialize) -> String {
    json(variant).as_str().unwrap_or("unknown").to_owned()
}

pub(crate) fn or_none(value: Option<impl Display>) -> String {
    value.map_or_else(|| NONE.into(), |value| value.to_string())
}

/// A table with aligned columns. Stored text cannot break a row or control the terminal.
#[derive(Debug)]
pub(crate) struct Table {
    rows: Vec<Vec<String>>,
    notes: Vec<String>,
}

impl Table {
    pub(crate) fn new(headings: &[&str]) -> Self {
        Self { rows: vec![headings.iter().map(ToString::to_string).collect()], notes: Vec::new() }
    }

    pub(crate) fn row(&mut self, cells: &[&dyn Display]) {
        self.rows.push(cells.iter().map(|cell| Visible(cell).to_string()).collect());
    }

    /// Adds a line below the table.
    pub(crate) fn note(&mut self, text: impl Display) {
        self.notes.push(Visible(text).to_string());
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.rows.len() == 1
    }
}

impl Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let width =
            |column| self.rows.iter().filter_map(|row| row.get(column)).map(|it: &String| it.width()).max();
        let widths: Vec<usize> = (0..).map_while(width).collect();
        for (number, row) in self.rows.iter().enumerate() {
            let padded =
                |(cell, width): (&String, &usize)| format!("{cell}{}  ", " ".repeat(width - cell.width()));
            let line: String = row.iter().zip(&widths).map(padded).collect();
            write!(f, "{}{}", if number == 0 { "" } else { "\n" }, line.trim_end())?;
        }
        self.notes.iter().try_for_each(|note| write!(f, "\n  {note}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_text_stays_in_its_cell() {
        let mut table = Table::new(&["NAME", "N"]);
        table.row(&[&"a\nb\u{1b}", &1]);
        assert_eq!(table.to_string(), "NAME        N\na\\nb\\u{1b}  1");
    }

    #[test]
    fn wide_and_combining_characters_shift_no_column() {
        let mut table = Table::new(&["NAME", "N"]);
        table.row(&[&"東京都", &1]);
        table.row(&[&"a\u{308}", &2]);
        assert_eq!(table.to_string(), "NAME    N\n東京都  1\na\u{308}       2");
    }

    #[test]
    fn times_become_text_and_tokens_stay_numbers() {
        let report = serde_json::json!({ "holders": [{ "since": 1_500, "token": 7 }] });
        assert_eq!(
            json(&report).to_string(),
            r#"{"holders":[{"since":"1970-01-01T00:00:01.5Z","token":7}]}"#
        );
        assert_eq!(span(Duration::from_secs(192)), "3m 12s");
    }
}
