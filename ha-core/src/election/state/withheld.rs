//! The mark by which operators learn that an election is vacant because of a missed heartbeat.
//!
//! A node that withholds its candidacy owns the mark for as long as no other node leads. A node that
//! withholds its whole session can own nothing, so it leaves a persistent mark. That one is deleted
//! when its node campaigns again or a later term begins. No decision depends on either.

use super::{Candidate, Lead, Outputs, Purpose, State};
use crate::defects::{Bug, planted};
use crate::election::record::{WithheldRecord, decode, encode};
use crate::spi::{Entry, Listing, Naming, Stamp, Txn};

/// The mark that this process owns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Mark {
    None,
    Creating,
    Stored(Stamp),
}

impl State {
    fn is_mark_due(&self) -> bool {
        !self.is_healthy
            && self.would_campaign()
            && self.watches.vacant_since.is_some()
            && !planted(Bug::WithheldInSilence)
    }

    fn shown_mark(&self) -> Option<&Entry> {
        self.watches.record.get(self.keys.withheld.as_ref()?)
    }

    /// Gives up the marks that are no longer true, and notices that the own one was deleted.
    pub(super) fn check_marks(&mut self) {
        if let Mark::Stored(stamp) = &self.mark {
            let is_shown = self.shown_mark().is_some_and(|entry| entry.stamp().is_same_incarnation(stamp));
            if !self.is_mark_due() {
                self.delete_mark(stamp.clone());
                self.mark = Mark::None;
            } else if !is_shown && self.watches.record.revision() >= stamp.created() {
                self.mark = Mark::None;
            }
        }
        if let Some(entry) = self.shown_mark().filter(|entry| self.has_outlived(entry)) {
            self.delete_mark(entry.stamp().clone());
        }
    }

    /// Whether `mark` is a persistent one that this process has to delete.
    fn has_outlived(&self, mark: &Entry) -> bool {
        if mark.owner().is_some() {
            return false;
        }
        let is_of_earlier_term =
            matches!(self.lead, Lead::Leading { revision, .. } if mark.created() < revision);
        let is_own = || decode(mark).is_ok_and(|record: WithheldRecord| record.node == self.node.as_str());
        is_of_earlier_term || (matches!(self.candidate, Candidate::Standing { .. }) && is_own())
    }

    fn delete_mark(&mut self, stamp: Stamp) {
        self.watches.record.remove(&stamp);
        self.orphans.add(stamp);
    }

    pub(super) fn send_mark(&mut self, out: &mut Outputs) {
        let is_missing = self.mark == Mark::None && self.shown_mark().is_none() && self.orphans.is_empty();
        if let Some(key) = &self.keys.withheld
            && is_missing
            && self.is_mark_due()
            && !self.session.is_on_hold()
        {
            let txn = Txn::new().create_owned(
                key.clone(),
                encode(&WithheldRecord::of(&self.node)),
                Naming::Reusable,
            );
            self.pending.commit(Purpose::Mark, txn, out);
            self.mark = Mark::Creating;
        }
    }

    /// Deletes an own mark that a rollback has restored. `record` is the scan of the record.
    pub(super) fn reconcile_mark(&mut self, record: &Listing) {
        let is_own_mark =
            |entry: &&Entry| Some(entry.key()) == self.keys.withheld.as_ref() && self.session.owns(entry);
        let Some(stored) = record.entries().iter().find(is_own_mark) else { return };
        match &self.mark {
            // The creation has a conflict if this is another mark, and that asks for a further scan.
            Mark::Creating => {}
            Mark::Stored(stamp) if stamp.is_same_incarnation(stored.stamp()) => {}
            Mark::Stored(_) | Mark::None => self.add_orphan(stored),
        }
    }
}
