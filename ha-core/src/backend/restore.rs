//! Keeps a process from repairing a store while a dump is being restored.

use std::sync::Mutex;
use std::time::Duration;

use crate::runtime::Instant;
use crate::sync::lock;

/// How long a store has to stay half restored.
const PATIENCE: Duration = Duration::from_secs(5);

/// Tells a store that is being restored from one that needs a repair. Keep one for each backend.
///
/// A table or a row that a process adds can abort the restore of a dump, and with it that of the
/// service's own tables. A store that was dropped for good looks the same at first. So a process
/// repairs it only once it has seen it in the same state for five seconds.
#[derive(Debug, Default)]
pub struct Restore(Mutex<Option<(u64, Instant)>>);

impl Restore {
    /// The mark of a store that lacks tables.
    pub const INCOMPLETE: u64 = 0;

    /// Notes what a new connection has found: the mark of a half restored store, or `None` for a whole one.
    /// Another mark means another restore. Returns whether to leave the store alone.
    pub fn is_under_way(&self, mark: Option<u64>, now: Instant) -> bool {
        let mut seen = lock(&self.0);
        if seen.map(|(mark, _)| mark) != mark {
            *seen = mark.map(|mark| (mark, now));
        }
        // The caller repairs the store then, so the same mark would be that of another restore.
        seen.take_if(|(_, since)| now >= *since + PATIENCE);
        seen.is_some()
    }

    /// Notes that the store has not answered, as it does while a restore fills a large table.
    pub fn forget(&self) {
        *lock(&self.0) = None;
    }
}
