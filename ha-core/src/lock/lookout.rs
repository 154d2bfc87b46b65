//! Keeps the calls that are likely to fail out of the queue.
//!
//! A call that fails has an entry for a round trip. Other processes cannot tell that from the entry of
//! a holder, so it fails their tries too. Among many nodes that poll, such entries would follow each
//! other without a gap, and none of the nodes would get a free lock.
//!
//! So after a refusal the next calls first *look*: they list the queue, and create an entry only if
//! they find room. A node that polls a held lock then writes nothing. Of the nodes that see it free,
//! the one with the oldest entry gets it. A grant ends the caution.

use super::waiters::Waiter;
use crate::defects::{Bug, planted};

#[derive(Clone, Debug, Default)]
pub(super) struct Lookout {
    caution: Caution,
    /// The tag of the latest look that has found room. It counts for the calls before it.
    passed_by: u64,
}

/// Which calls look first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Caution {
    #[default]
    None,
    /// A try has found the lock taken.
    Tries,
    /// A call has disagreed with the users of the lock.
    All,
}

impl Lookout {
    pub(super) fn on_contended(&mut self) {
        if self.caution == Caution::None && !planted(Bug::TriesNeverLook) {
            self.caution = Caution::Tries;
        }
    }

    pub(super) fn on_refused(&mut self) {
        self.caution = Caution::All;
    }

    /// Records that a look has found other users of the lock, which agree with this process.
    pub(super) fn on_agreed(&mut self) {
        self.caution = Caution::Tries;
    }

    pub(super) fn on_granted(&mut self) {
        self.caution = Caution::None;
    }

    /// Lets the calls that were made before the request `tag` create their entries.
    pub(super) fn pass(&mut self, tag: u64) {
        self.passed_by = self.passed_by.max(tag);
    }

    pub(super) fn must_look(&self, waiter: &Waiter) -> bool {
        let is_concerned = match self.caution {
            Caution::None => false,
            Caution::Tries => waiter.is_try(),
            Caution::All => true,
        };
        is_concerned && waiter.first_tag > self.passed_by
    }
}
