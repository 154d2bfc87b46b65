//! Frees the stored records of an election from the revisions of their store, for a move.

use bytes::Bytes;

use super::history;
use super::record::{HISTORY, TENURE, TenureRecord, decode, encode};
use crate::session::crashes::CrashRecord;
use crate::spi::Entry;

/// Converts `entry`, which is one of the persistent `records` of an election.
pub(crate) fn convert(entry: &Entry, records: &[Entry], crashes: &[CrashRecord], token_base: u64) -> Bytes {
    let tenure = records.iter().find(|entry| entry.key().name().as_str() == TENURE);
    if entry.key().name().as_str() == HISTORY {
        return history::for_move(entry, tenure, crashes, token_base);
    }
    match decode::<TenureRecord>(entry) {
        // The successor is gone, and a new candidate could get its revision.
        Ok(tenure) if tenure.handover.is_some() => encode(&TenureRecord { handover: None, ..tenure }),
        // So is the half, and a new one could get its revision.
        Ok(mut tenure) if tenure.paired.is_some() => {
            tenure.paired.iter_mut().for_each(|term| term.half = None);
            encode(&tenure)
        }
        _ => entry.value().clone(),
    }
}
