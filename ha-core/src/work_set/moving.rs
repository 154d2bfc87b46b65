//! Frees the stored items from the revisions of their store, for a move.

use bytes::Bytes;

use super::record::{Record, Stage};
use crate::spi::Entry;

/// Converts an item. A done one has the revision of its claim, which becomes the token of that claim.
pub(crate) fn item(entry: &Entry, token_base: u64) -> Bytes {
    if token_base == 0 || is_copied(entry) {
        return entry.value().clone();
    }
    let record = Record::view(entry);
    match record.stage {
        Stage::Done { at, token, until } if token != Stage::CANCELLED => {
            let stage = Stage::Done { at, token: token.saturating_add(token_base), until };
            Record { stage, ..record }.encode(None)
        }
        _ => entry.value().clone(),
    }
}

/// Whether a done item has come from another store. Only a copy creates an item that is done already.
pub(super) fn is_copied(done: &Entry) -> bool {
    done.created() == done.stamp().modified()
}
