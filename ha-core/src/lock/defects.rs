//! The bodies of the planted defects of locks. No service runs this code: see `crate::defects`.

use super::entry::{Ahead, OwnEntries, Status, StoredEntry};
use super::state::{Outputs, answer_release};
use super::waiters::Waiters;
use crate::engine::Pending;
use crate::spi::Entry;

/// `PlaceServedTwice`: a released entry serves the next waiter, if there is one.
pub(super) fn serve_again(
    entry: &mut StoredEntry,
    waiters: &mut Waiters,
    caller: Option<u64>,
    out: &mut Outputs,
) {
    match &entry.status {
        Status::Granted { stamp } if !waiters.is_empty() => {
            waiters.grant_first(entry, stamp.clone(), out);
            answer_release(caller, out);
        }
        _ => entry.leave(caller),
    }
}

/// `CreationForgotten`: without waiters, the entries that are being created are forgotten.
pub(super) fn forget_creations(entries: &mut OwnEntries, waiters: &Waiters) {
    if waiters.is_empty() {
        entries.extract(|entry| entry.status == Status::Creating);
    }
}

/// `ForeignViewDecides`: a short listing admits an entry that it does not show.
pub(super) fn trust_foreign_listing<T>(
    entries: &mut OwnEntries,
    pending: &Pending<T>,
    id: u64,
    listed: &[Entry],
) {
    if listed.len() < 2 {
        entries.set_ahead(id, Ahead::Clear);
    } else {
        entries.remove(id, pending);
    }
}
