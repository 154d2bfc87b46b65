//! Keeps the values of items between their reading and their backup, in a file or in memory.

use std::io::{BufWriter, Cursor, Read, Seek, SeekFrom, Write};

use bytes::Bytes;

use super::Mover;
use super::file::failed;
use crate::error::Error;

const WRITE: &str = "write the temporary file of the export";

trait Storage: Read + Write + Seek + Send {}

impl<T: Read + Write + Seek + Send> Storage for T {}

/// It is first written, and then read.
pub(super) struct Spill {
    storage: BufWriter<Box<dyn Storage>>,
    length: u64,
}

/// The place of a value.
#[derive(Clone, Copy, Debug)]
pub(super) struct Spilled {
    offset: u64,
    length: usize,
}

impl Spill {
    pub(super) fn open(mover: &Mover) -> Result<Self, Error> {
        let storage: Box<dyn Storage> = match &mover.open_spill {
            Some(open) => Box::new(open().map_err(failed(WRITE))?),
            None => Box::new(Cursor::new(Vec::new())),
        };
        Ok(Self { storage: BufWriter::new(storage), length: 0 })
    }

    pub(super) fn write(&mut self, value: &[u8]) -> Result<Spilled, Error> {
        self.storage.write_all(value).map_err(failed(WRITE))?;
        let spilled = Spilled { offset: self.length, length: value.len() };
        self.length += value.len() as u64;
        Ok(spilled)
    }

    pub(super) fn read(&mut self, Spilled { offset, length }: Spilled) -> Result<Bytes, Error> {
        // This also flushes the buffer.
        self.storage.seek(SeekFrom::Start(offset)).map_err(failed(WRITE))?;
        let mut value = vec![0; length];
        let read = self.storage.get_mut().read_exact(&mut value);
        read.map(|()| value.into()).map_err(failed("read the temporary file of the export"))
    }
}
