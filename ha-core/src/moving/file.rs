//! The format of an export: lines of JSON. `docs/operating/moving.md` specifies it.
//!
//! ```text
//! {"export":{"version":1,"namespace":"shop","from":"etcd://10.0.0.1","time":1798400000000,…}}
//! {"collection":["store","settings"]}
//! {"entry":["limit","MTc="]}
//! {"end":{"entries":1,"last_token":4711}}
//! {"sha1":"…"}
//! ```

use std::io::{self, BufRead, BufWriter, Read as _, Write};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde::{Deserialize, Serialize};
use sha1_smol::Sha1;

use super::pages::BATCH_BYTES;
use super::read::{Batch, unknown};
use super::rules::rule_of;
use crate::error::{Error, ErrorKind};
use crate::names::{Collection, Name};
use crate::spi::Page;
use crate::stored::Content;
use crate::time::Timestamp;

pub(super) const VERSION: u32 = 1;
/// The longest line. The values of the six stores have at most 64 KiB.
const LINE_BYTES: u64 = 16 << 20;

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Line {
    Export(Header),
    Collection(Vec<String>),
    /// A name, and a value in base64.
    Entry(String, String),
    End(End),
    /// The digest of all lines before it.
    Sha1(String),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Header {
    pub(super) version: u32,
    pub(super) namespace: String,
    pub(super) from: String,
    pub(super) time: Timestamp,
    /// The id of the move, if the export has retired its source.
    pub(super) retired_by: Option<String>,
    /// The moves that had brought the namespace to that source.
    pub(super) ancestors: Vec<String>,
    /// Tells the namespace from others of its name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) birth: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct End {
    pub(super) entries: u64,
    /// The source had issued no larger token, as far as the export could see.
    pub(super) last_token: u64,
}

pub(super) struct FileWriter<W: Write> {
    file: BufWriter<W>,
    collection: Option<Collection>,
    digest: Sha1,
}

impl<W: Write> FileWriter<W> {
    pub(super) fn begin(file: W, header: Header) -> Result<Self, Error> {
        let mut writer = Self { file: BufWriter::new(file), collection: None, digest: Sha1::new() };
        writer.line(&Line::Export(header)).map(|()| writer)
    }

    pub(super) fn write(&mut self, batch: &Batch) -> Result<(), Error> {
        if self.collection.replace(batch.collection.clone()).as_ref() != Some(&batch.collection) {
            self.line(&Line::Collection(batch.collection.segments().iter().map(Name::to_string).collect()))?;
        }
        let mut entries = batch.entries.iter();
        entries.try_for_each(|(name, value)| self.line(&Line::Entry(name.to_string(), BASE64.encode(value))))
    }

    pub(super) fn end(mut self, end: End) -> Result<(), Error> {
        self.line(&Line::End(end))?;
        self.line(&Line::Sha1(self.digest.digest().to_string()))?;
        self.file.flush().map_err(failed("write the export"))
    }

    fn line(&mut self, line: &Line) -> Result<(), Error> {
        let mut bytes = serde_json::to_vec(line).unwrap_or_default();
        bytes.push(b'\n');
        self.digest.update(&bytes);
        self.file.write_all(&bytes).map_err(failed("write the export"))
    }
}

/// Reads an export from its start. It does not keep the file, so that several attempts can share one.
pub(super) struct FileReader {
    pub(super) header: Header,
    /// The end and the digest of the file, once both were read and are right.
    pub(super) end: Option<(End, String)>,
    lines: Lines,
    /// The entries that were read since the last batch.
    batch: Option<Batch>,
    bytes: usize,
    entries: u64,
}

#[derive(Default)]
struct Lines {
    number: u64,
    buffer: Vec<u8>,
    digest: Sha1,
}

impl FileReader {
    pub(super) fn begin(file: &mut impl BufRead) -> Result<Self, Error> {
        let mut lines = Lines::default();
        let header = match lines.next(file) {
            Ok(Line::Export(header)) => header,
            Err(error) if error.kind() != ErrorKind::Corrupt => return Err(error),
            _ => {
                return Err(lines.damaged("it is empty, is not an export, or is compressed"));
            }
        };
        if header.version != VERSION {
            return Err(Error::new(ErrorKind::Incompatible, "read the export").because(format_args!(
                "it has version {}, and this release reads {VERSION}; use a newer release",
                header.version
            )));
        }
        Ok(Self { header, end: None, lines, batch: None, bytes: 0, entries: 0 })
    }

    /// Returns `None` at the end of a file that is whole.
    pub(super) fn next(&mut self, file: &mut impl BufRead) -> Result<Option<Batch>, Error> {
        while self.end.is_none() {
            let full = match self.lines.next(file)? {
                Line::Entry(name, value) => self.add(&name, &value)?,
                Line::Collection(segments) => self.begin_collection(&segments)?,
                Line::End(end) => self.finish(end, file)?,
                Line::Export(_) | Line::Sha1(_) => {
                    return Err(self.lines.damaged("the line is out of place"));
                }
            };
            if let Some(batch) = full.filter(|batch| !batch.entries.is_empty()) {
                self.bytes = 0;
                return Ok(Some(batch));
            }
        }
        Ok(None)
    }

    /// Returns the batch if the entry fills it.
    fn add(&mut self, name: &str, value: &str) -> Result<Option<Batch>, Error> {
        let damaged = || self.lines.damaged("it is not an entry of a collection");
        let batch = self.batch.as_mut().ok_or_else(damaged)?;
        let name = Name::parse(name).ok().ok_or_else(damaged)?;
        let value = BASE64.decode(value).ok().ok_or_else(damaged)?;
        if !batch.rule.knows(&name) {
            return Err(unknown(&batch.collection.key(name)));
        }
        self.entries += 1;
        self.bytes += value.len();
        batch.entries.push((name, value.into()));
        let is_full = batch.entries.len() >= Page::MAX_LIMIT || self.bytes >= BATCH_BYTES;
        Ok(is_full.then(|| Batch { entries: std::mem::take(&mut batch.entries), ..batch.clone() }))
    }

    /// Returns the rest of the collection before.
    fn begin_collection(&mut self, segments: &[String]) -> Result<Option<Batch>, Error> {
        let collection = Collection::parse(&Vec::from_iter(segments.iter().map(String::as_str))).ok();
        let follows = |next: &Collection| self.batch.as_ref().is_none_or(|last| last.collection < *next);
        let Some(collection) = collection.filter(follows) else {
            return Err(self.lines.damaged("it is not a collection, or is out of order"));
        };
        let Some(rule) = rule_of(&collection).filter(|rule| rule.content != Content::Local) else {
            return Err(self.lines.damaged("this release does not know that collection"));
        };
        Ok(self.batch.replace(Batch { collection, rule, entries: Vec::new() }))
    }

    /// Returns the rest of the last collection.
    fn finish(&mut self, end: End, file: &mut impl BufRead) -> Result<Option<Batch>, Error> {
        let digest = self.lines.digest.digest().to_string();
        let is_whole = matches!(self.lines.next(file)?, Line::Sha1(stated) if stated == digest);
        if !is_whole || end.entries != self.entries {
            return Err(self.lines.damaged("the checksum does not match the lines before it"));
        }
        if self.lines.read(file)? {
            return Err(self.lines.damaged("it follows the end"));
        }
        self.end = Some((end, digest));
        Ok(self.batch.take())
    }
}

impl Lines {
    fn next(&mut self, file: &mut impl BufRead) -> Result<Line, Error> {
        if !self.read(file)? {
            return Err(self.damaged("the file ends there, so it is truncated"));
        }
        let line = self.buffer.trim_ascii();
        self.digest.update(line);
        self.digest.update(b"\n");
        serde_json::from_slice(line).map_err(|_invalid| self.damaged("the line is damaged or truncated"))
    }

    /// Reads the next line that is not blank. Returns false at the end of the file.
    fn read(&mut self, file: &mut impl BufRead) -> Result<bool, Error> {
        loop {
            self.buffer.clear();
            self.number += 1;
            let length = file.take(LINE_BYTES).read_until(b'\n', &mut self.buffer);
            if length.map_err(failed("read the export"))? == 0 || !self.buffer.trim_ascii().is_empty() {
                return Ok(!self.buffer.is_empty());
            }
        }
    }

    fn damaged(&self, reason: &str) -> Error {
        Error::new(ErrorKind::Corrupt, "read the export")
            .because(format_args!("at line {}: {reason}; copy the file again, or export again", self.number))
    }
}

/// The error of a file. It is not transient, so that no command retries it.
pub(super) fn failed(operation: &'static str) -> impl FnOnce(io::Error) -> Error {
    move |error| Error::new(ErrorKind::InvalidInput, operation).because(&error).with_source(error)
}
