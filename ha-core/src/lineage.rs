//! The generation of a store, which shows whether it has lost acknowledged commits.

use crate::time::Instant;

/// The generation of the store that an answer belongs to, and the hold after a rollback.
///
/// The generation grows whenever the store may have lost acknowledged commits, for example in a
/// failover or when a backup is restored. A process that has seen a newer generation ignores
/// answers of an older one. Nothing is granted until `hold_until`, because a holder whose grant was
/// lost may still rely on it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Lineage {
    generation: u64,
    hold_until: Option<Instant>,
}

impl Lineage {
    /// Generation `generation`, with no hold.
    #[must_use]
    pub fn new(generation: u64) -> Self {
        Self { generation, hold_until: None }
    }

    /// The same generation, with new grants held back until `hold_until` on the local clock.
    #[must_use]
    pub fn held_until(mut self, hold_until: Instant) -> Self {
        self.hold_until = Some(hold_until);
        self
    }

    /// The generation; larger is newer.
    #[must_use]
    pub fn generation(&self) -> u64 {
        self.generation
    }

    /// Until when new grants are held back. The instant is on the local clock, counted from when
    /// the answer arrived.
    #[must_use]
    pub fn hold_until(&self) -> Option<Instant> {
        self.hold_until
    }
}
