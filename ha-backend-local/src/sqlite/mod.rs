//! How the writer and the reader use SQLite.

pub(crate) mod changes;
pub(crate) mod schema;

use std::fs;
use std::path::Path;

use rusqlite::config::DbConfig;
use rusqlite::{Connection, OpenFlags};

use crate::files::beside;
use crate::gate::Gate;

/// Room for each statement that a thread of ours runs.
const STATEMENTS: usize = 64;

/// A connection to the file at `path`, which is created empty if there is none and `flags` say so.
pub(crate) fn open(path: &Path, flags: OpenFlags) -> rusqlite::Result<Connection> {
    let flags = flags | OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let connection = Connection::open_with_flags(path, flags)?;
    // Whoever closes the file last leaves its log there, so that one that is missing was taken away by somebody.
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true)?;
    connection.set_prepared_statement_cache_capacity(STATEMENTS);
    Ok(connection)
}

/// After how many batches the log is moved into the database in any case.
const EVERY: u32 = 256;

/// After how many batches the length of the file is looked at: others may have written most of it.
const MEASURE_EVERY: u32 = 16;

/// A log of more bytes is long.
const LONG: u64 = 16 << 20;

/// A page of the log with its header.
const FRAME: u64 = 24 + 4096;

/// The checkpoints of the writer.
#[derive(Debug)]
pub(crate) struct Checkpoints {
    batches: u32,
    /// How long the file may be before it is looked into. It keeps its length when the log begins anew.
    length: u64,
}

impl Checkpoints {
    /// None so far.
    pub(crate) fn new() -> Self {
        Self { batches: 0, length: LONG }
    }

    /// Called after each batch, outside of the gate.
    pub(crate) fn after_batch(&mut self, path: &Path, gate: &Gate, connection: &Connection) {
        self.batches = self.batches.wrapping_add(1);
        let has_grown = self.batches.is_multiple_of(MEASURE_EVERY) && file_length(path) > self.length;
        if !has_grown && !self.batches.is_multiple_of(EVERY) {
            return;
        }
        // The larger part, in the way of no other process. It is refused while another one does the same.
        let Some(log) = checkpoint(connection, "PRAGMA wal_checkpoint(PASSIVE)") else { return };
        self.length = file_length(path).max(LONG);
        if log > LONG && !restart_log(gate, connection) {
            // A program that reads for a long time keeps the log as it is, and each attempt keeps all writers waiting.
            self.length = self.length.saturating_mul(2);
        }
    }
}

/// Moves what was committed meanwhile, so that the next commit begins the log anew. Whether that worked.
fn restart_log(gate: &Gate, connection: &Connection) -> bool {
    let Ok(_inside) = gate.enter() else { return false };
    checkpoint(connection, "PRAGMA wal_checkpoint(RESTART)").is_some()
}

/// The length of the log in bytes, unless another process was in the way.
fn checkpoint(connection: &Connection, pragma: &str) -> Option<u64> {
    let read = |row: &rusqlite::Row<'_>| Ok((row.get::<_, i64>(0)?, row.get::<_, i64>(1)?));
    let (was_busy, frames) = connection.query_row(pragma, [], read).ok()?;
    (was_busy == 0).then(|| u64::try_from(frames).unwrap_or(0) * FRAME)
}

fn file_length(path: &Path) -> u64 {
    fs::metadata(beside(path, "-wal")).map_or(0, |found| found.len())
}
