//! The entry beside a ledger that says when its batches began on the store's clock.
//!
//! It is an entry of its own, because earlier releases take a ledger with further fields for a
//! deleted one. They neither read nor write this entry, so their batches have no time.

use std::collections::BTreeMap;

use bytes::Bytes;

use crate::codec::{Reader, Writer};

/// The first byte of the value: the version of its format.
const FORMAT: u64 = 1;

/// The value of the entry.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Times {
    /// The id of the store's clock.
    pub(super) clock: Bytes,
    /// For the id of a batch, the microsecond of that clock by which its uses had begun.
    pub(super) begun: BTreeMap<u64, i64>,
}

impl Times {
    /// After the format and the clock, each batch has its id, and the difference of its time from
    /// that of the batch before.
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut writer = Writer::default();
        writer.number(FORMAT);
        writer.bytes(&self.clock);
        let mut last = 0;
        for (id, time) in &self.begun {
            writer.number(*id);
            writer.signed(time.wrapping_sub(last));
            last = *time;
        }
        writer.finish()
    }

    pub(super) fn decode(value: &[u8]) -> Option<Self> {
        let mut reader = Reader::new(value);
        if reader.number()? != FORMAT {
            return None;
        }
        let mut times = Self { clock: Bytes::copy_from_slice(reader.bytes()?), begun: BTreeMap::new() };
        let mut last = 0_i64;
        while !reader.is_empty() {
            let id = reader.number()?;
            last = last.wrapping_add(reader.signed()?);
            times.begun.insert(id, last);
        }
        Some(times)
    }
}
