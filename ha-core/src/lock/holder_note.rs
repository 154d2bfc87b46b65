//! Shows operators the note of an exclusive holder whose queue entry has that of an earlier caller.
//!
//! The entry itself cannot change: the holder's fence names its state, and on some stores the next
//! waiter takes any write for a release notice. So the process stores the note beside the queue, for
//! as long as the grant lasts. Nothing waits for that, and no decision depends on it.

use super::entry::{OwnEntries, StoredEntry};
use super::record::{NoteRecord, RECORD};
use crate::names::{Collection, Key, Name};
use crate::spi::{Entry, Naming, Outcome, SessionId, Stamp, Txn};

/// The entry with that note. A session has one for each lock, under its own id.
#[derive(Clone, Debug)]
pub(super) struct HolderNote {
    collection: Collection,
    stored: Stored,
    /// Whether a request is under way.
    is_busy: bool,
    /// A note that the store does not accept.
    refused: Option<NoteRecord>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Stored {
    /// This session has written none, so no rollback can restore one.
    Never,
    Absent,
    Unknown,
    /// The record is `None` if it cannot be read.
    Present(Stamp, Option<NoteRecord>),
}

/// The request that brings the store closer to the note that is wanted.
pub(super) enum Step {
    Read(Key),
    /// The transaction, and the note that the store has after it.
    Write(Txn, Option<NoteRecord>),
}

impl HolderNote {
    pub(super) fn new(name: &Name) -> Self {
        Self { collection: RECORD.of(name), stored: Stored::Never, is_busy: false, refused: None }
    }

    pub(super) fn is_idle(&self) -> bool {
        !self.is_busy && matches!(self.stored, Stored::Never | Stored::Absent)
    }

    /// Returns the next request, and takes it as sent. During a hold the store creates no entry.
    pub(super) fn next_step(
        &mut self,
        entries: &OwnEntries,
        session: &SessionId,
        may_create: bool,
    ) -> Option<Step> {
        if self.is_busy {
            return None;
        }
        let wanted = entries.iter().find_map(note_of).filter(|note| self.refused.as_ref() != Some(note));
        let key = || self.collection.key(Name::internal(session.as_str()));
        let txn = match (&self.stored, &wanted) {
            (Stored::Unknown, _) => {
                let read = Step::Read(key());
                self.is_busy = true;
                return Some(read);
            }
            (Stored::Never | Stored::Absent, Some(note)) if may_create => {
                Txn::new().create_owned(key(), note.encode(), Naming::Reusable)
            }
            (Stored::Present(stamp, stored), Some(note)) if stored.as_ref() != Some(note) => {
                Txn::new().update(stamp.clone(), note.encode())
            }
            (Stored::Present(stamp, _), None) => Txn::new().delete(stamp.clone()),
            (Stored::Never | Stored::Absent | Stored::Present(..), _) => return None,
        };
        self.is_busy = true;
        Some(Step::Write(txn, wanted))
    }

    pub(super) fn on_written(&mut self, note: Option<NoteRecord>, outcome: Outcome) {
        self.is_busy = false;
        self.stored = match outcome.committed().map(|committed| committed.stamps.into_iter().flatten().next())
        {
            Some(Some(stamp)) => Stored::Present(stamp, note),
            Some(None) => Stored::Absent,
            None => Stored::Unknown,
        };
    }

    pub(super) fn on_read(&mut self, found: Option<&Entry>) {
        self.is_busy = false;
        self.stored = found.map_or(Stored::Absent, |entry| {
            Stored::Present(entry.stamp().clone(), NoteRecord::decode(entry))
        });
    }

    /// Records that a request has failed. It is sent again, unless it would write the note `refused`.
    pub(super) fn on_failed(&mut self, refused: Option<NoteRecord>) {
        self.is_busy = false;
        self.refused = refused;
    }

    /// Records that the answer to a request is from before a rollback.
    pub(super) fn on_stale(&mut self) {
        self.is_busy = false;
        self.stored = Stored::Unknown;
    }

    pub(super) fn on_rollback(&mut self) {
        if self.stored != Stored::Never {
            self.stored = Stored::Unknown;
        }
    }

    pub(super) fn on_session_down(&mut self) {
        self.stored = Stored::Never;
        self.is_busy = false;
        self.refused = None;
    }
}

/// The note of the holder of `entry`, if it has to be stored beside the queue.
fn note_of(entry: &StoredEntry) -> Option<NoteRecord> {
    if !entry.is_granted() || !entry.share.is_whole() || entry.note == entry.stored.note {
        return None;
    }
    Some(NoteRecord { entry: entry.stamp()?.created().as_u64(), note: entry.note.to_text() })
}
