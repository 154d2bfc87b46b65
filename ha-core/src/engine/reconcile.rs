//! Brings a machine and the store back into agreement after a rollback (P6).
//!
//! A rollback can lose an entry that backs a grant, and restore an entry that the machine has
//! deleted. So the machine *scans*: it lists the entries of its own session. It ends each grant
//! whose entry is missing, and deletes each *orphan*, which is an entry that it does not know.
//!
//! This is safe because no renewal extends a grant until every machine has reported `Reconciled`,
//! and the store grants nothing during the hold. A lost grant therefore ends, by the scan or by its
//! deadline, before another process can get it.

use super::Output;
use crate::names::Name;
use crate::spi::{Page, SessionId, Stamp};

/// Tracks whether a machine has to scan, and whether the coordinator waits for that scan.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum Reconciler {
    /// No scan is due, and the coordinator waits for none.
    #[default]
    Settled,
    /// An answer has put the machine's state in doubt. The scan only tidies up.
    ScanDue,
    /// The store has rolled back, and the machine has yet to send the scan.
    RollbackScanDue,
    /// The scan after a rollback is under way.
    RollbackScanSent,
}

impl Reconciler {
    /// Handles [`Input::Rollback`](super::Input::Rollback).
    pub(crate) fn begin<D>(&mut self, session: Option<&SessionId>, out: &mut Vec<Output<D>>) {
        if session.is_some() {
            *self = Self::RollbackScanDue;
        } else {
            // The next session owns nothing yet that the store could lose or restore.
            *self = Self::Settled;
            out.push(Output::Reconciled);
        }
    }

    /// Makes a scan due, even when one is under way.
    pub(crate) fn request_scan(&mut self) {
        *self = if self.is_reconciling() { Self::RollbackScanDue } else { Self::ScanDue };
    }

    /// Records that the machine sends the scan that is due.
    pub(crate) fn scan_sent(&mut self) {
        *self = if self.is_reconciling() { Self::RollbackScanSent } else { Self::Settled };
    }

    /// Reports the end of the rollback, if the coordinator waits for it. A scan that is due stays
    /// so.
    pub(crate) fn finish<D>(&mut self, out: &mut Vec<Output<D>>) {
        if self.is_reconciling() {
            out.push(Output::Reconciled);
        }
        *self = if self.is_scan_due() { Self::ScanDue } else { Self::Settled };
    }

    /// Handles the end of the session, which takes all of its entries along.
    pub(crate) fn on_session_down<D>(&mut self, out: &mut Vec<Output<D>>) {
        self.finish(out);
        *self = Self::Settled;
    }

    pub(crate) fn is_scan_due(&self) -> bool {
        matches!(self, Self::ScanDue | Self::RollbackScanDue)
    }

    /// Whether the coordinator waits for this machine. Until then the machine grants nothing.
    pub(crate) fn is_reconciling(&self) -> bool {
        matches!(self, Self::RollbackScanDue | Self::RollbackScanSent)
    }

    pub(crate) fn is_settled(&self) -> bool {
        *self == Self::Settled
    }
}

/// The first page of a scan. It begins with the [unique names](super::Context::unique_name) of
/// `session`, and may continue with entries of other sessions.
pub(crate) fn scan_page(session: &SessionId, limit: usize) -> Page {
    Page::after(Name::internal(format!("{session}-")), limit)
}

/// Entries of the own session that the machine has to delete.
#[derive(Clone, Debug, Default)]
pub(crate) struct Orphans(Vec<Orphan>);

#[derive(Clone, Debug)]
struct Orphan {
    stamp: Stamp,
    is_sent: bool,
}

impl Orphans {
    /// Adds the incarnation of `stamp`, unless it is there.
    pub(crate) fn add(&mut self, stamp: Stamp) {
        if !self.0.iter().any(|orphan| orphan.stamp.is_same_incarnation(&stamp)) {
            self.0.push(Orphan { stamp, is_sent: false });
        }
    }

    /// Returns the orphans whose deletion the machine has to send, and marks them as sent.
    pub(crate) fn take_unsent(&mut self) -> Vec<Stamp> {
        let mut stamps = Vec::new();
        for orphan in self.0.iter_mut().filter(|orphan| !orphan.is_sent) {
            orphan.is_sent = true;
            stamps.push(orphan.stamp.clone());
        }
        stamps
    }

    /// Records that a deletion was not applied, so that the machine sends it again.
    pub(crate) fn retry(&mut self, stamp: &Stamp) {
        for orphan in self.0.iter_mut().filter(|orphan| orphan.stamp == *stamp) {
            orphan.is_sent = false;
        }
    }

    /// Records that the entry is gone.
    pub(crate) fn remove(&mut self, stamp: &Stamp) {
        self.0.retain(|orphan| orphan.stamp != *stamp);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::Reconciler;
    use crate::engine::Output;
    use crate::spi::SessionId;

    fn after_a_rollback(out: &mut Vec<Output<()>>) -> Reconciler {
        let mut reconciler = Reconciler::default();
        reconciler.begin(Some(&SessionId::parse("s").unwrap()), out);
        reconciler
    }

    #[test]
    fn a_rollback_is_reported_once_when_its_scan_has_ended() {
        let mut out = Vec::new();
        let mut reconciler = after_a_rollback(&mut out);
        reconciler.scan_sent();
        assert!(out.is_empty() && reconciler.is_reconciling());
        reconciler.finish(&mut out);
        reconciler.finish(&mut out);
        assert!(matches!(out[..], [Output::Reconciled]) && reconciler.is_settled());
    }

    #[test]
    fn a_scan_that_is_requested_during_another_one_is_not_forgotten() {
        let mut out = Vec::new();
        let mut reconciler = after_a_rollback(&mut out);
        reconciler.scan_sent();
        reconciler.request_scan();
        reconciler.finish(&mut out);
        assert_eq!(reconciler, Reconciler::ScanDue);
    }

    #[test]
    fn a_rollback_is_reported_without_a_scan_when_there_is_no_session() {
        let mut out = Vec::new();
        let mut reconciler = after_a_rollback(&mut out);
        reconciler.on_session_down(&mut out);
        reconciler.begin(None, &mut out);
        assert!(matches!(out[..], [Output::Reconciled, Output::Reconciled]) && reconciler.is_settled());
    }
}
