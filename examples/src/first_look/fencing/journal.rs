//! An append-only file protected by a fencing gate.

use std::fs::{File, OpenOptions};
use std::io::{BufRead, BufReader, Seek, SeekFrom, Write};
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use ha::{FencingGate, Token};

use super::Refusal;

/// A file in which each line holds its writer's token, a tab and a text. Only one process can have
/// it open.
///
/// The token is stored by the same write as its text, so a crash cannot keep one without the other.
#[derive(Debug)]
pub struct Journal {
    gate: FencingGate,
    file: Mutex<File>,
}

impl Journal {
    /// Opens or creates the file at `path`, and resumes the gate from the largest token in it.
    /// Removes a last line that a crash has truncated.
    ///
    /// # Errors
    /// `Failed` when the file cannot be opened, is open elsewhere, or has a malformed line.
    pub fn open(path: &Path) -> Result<Self, Refusal> {
        let open = OpenOptions::new().read(true).write(true).create(true).truncate(false).open(path);
        let mut file = open.map_err(Refusal::failed)?;
        // Lock the file, because a second process would have a gate of its own.
        file.try_lock().map_err(Refusal::failed)?;
        let (highest, whole) = read(&file)?;
        file.set_len(whole).map_err(Refusal::failed)?;
        file.seek(SeekFrom::Start(whole)).map_err(Refusal::failed)?;
        Ok(Self { gate: FencingGate::resume(highest), file: Mutex::new(file) })
    }

    /// Appends a line for the holder of `token`. The line is on the disk when this returns.
    ///
    /// # Errors
    /// `Stale` when the journal has seen a larger token; nothing is written. `Failed` when the
    /// write fails, or `text` contains a line break.
    pub fn append(&self, token: Token, text: &str) -> Result<(), Refusal> {
        if text.contains('\n') {
            return Err(Refusal::failed("the text must not contain a line break"));
        }
        let _inside = self.gate.enter(token)?;
        let mut file = self.file.lock().unwrap_or_else(PoisonError::into_inner);
        let before = file.stream_position().map_err(Refusal::failed)?;
        let written = file.write_all(format!("{token}\t{text}\n").as_bytes()).and_then(|()| file.sync_data());
        written.map_err(|error| {
            // Remove the partial line, so that the next one does not continue it. If that fails
            // too, the next `open` removes it.
            drop(file.set_len(before).and_then(|()| file.seek(SeekFrom::Start(before))));
            Refusal::failed(error)
        })
    }
}

/// Returns the largest token, and the length of the complete lines in bytes.
fn read(file: &File) -> Result<(Option<Token>, u64), Refusal> {
    let (mut highest, mut whole) = (None, 0);
    let mut lines = BufReader::new(file);
    let mut line = String::new();
    while lines.read_line(&mut line).map_err(Refusal::failed)? > 0 && line.ends_with('\n') {
        let token = line.split('\t').next().unwrap_or_default().parse::<Token>().map_err(Refusal::failed)?;
        highest = highest.max(Some(token));
        whole += line.len() as u64;
        line.clear();
    }
    Ok((highest, whole))
}
