//! The record of the member as its owner knows it, and those of its grants that must not start.

use std::collections::BTreeMap;
use std::time::Duration;

use super::runs::{Phase, Runs};
use super::{Delivery, Outputs};
use crate::defects::{Bug, planted};
use crate::engine::Output;
use crate::names::Name;
use crate::partition::record::Assigned;
use crate::partition::tokens::PAGED;
use crate::spi::{Entry, Revision};

#[derive(Clone, Debug, Default)]
pub(super) struct OwnRecord {
    /// `None` until the first read. A member that has no record yet counts as having an empty one.
    pub(super) latest: Option<Assigned>,
    /// The member whose record was read last, and the revision that wrote it.
    ///
    /// [`forget`](Self::forget) keeps this. The owner may adopt an evicted member again before the
    /// group reports it as gone, and must then refuse a record from before the eviction.
    pub(super) newest_read: Option<(Name, Revision)>,
    /// The store has rolled back, and the owner has not read the record since.
    pub(super) predates_rollback: bool,
    /// The grants of `latest`, by partition, with what that record leaves out.
    grants: BTreeMap<u32, KnownGrant>,
    /// The tokens of grants that the owner refuses, by partition. It asks for new ones.
    pub(super) void: BTreeMap<u32, u64>,
    /// The tokens of grants that the service has dropped early, by partition. These partitions do
    /// not run until they are granted again.
    pub(super) released: BTreeMap<u32, u64>,
}

/// A record has the name of a grant only until it is acknowledged, and may [page](crate::partition::tokens)
/// its token later.
#[derive(Clone, Debug)]
pub(super) struct KnownGrant {
    /// [`PAGED`] if the owner does not know it.
    pub(super) token: u64,
    pub(super) name: Option<Name>,
}

impl OwnRecord {
    pub(super) fn is_evicted(&self) -> bool {
        self.latest.as_ref().is_some_and(|record| record.evicted)
    }

    /// The record, unless an eviction has cancelled all that it grants and revokes.
    pub(super) fn in_force(&self) -> Option<&Assigned> {
        self.latest.as_ref().filter(|record| !record.evicted)
    }

    pub(super) fn grants(&self) -> &BTreeMap<u32, KnownGrant> {
        &self.grants
    }

    pub(super) fn token_of(&self, partition: u32) -> Option<u64> {
        self.grants.get(&partition).map(|grant| grant.token)
    }

    pub(super) fn is_revoked(&self, partition: u32) -> bool {
        self.in_force().is_some_and(|record| record.revokes(partition))
    }

    /// Whether the record revokes `partition` because its name was removed.
    pub(super) fn is_removed(&self, partition: u32) -> bool {
        self.latest.as_ref().is_some_and(|record| record.removed.binary_search(&partition).is_ok())
    }

    pub(super) fn wind_down(&self) -> Duration {
        Duration::from_millis(self.latest.as_ref().map_or(0, |record| record.wind_down_ms))
    }

    /// Handles a read of the record of `member` at the revision `read_at`, unless that is outdated.
    pub(super) fn on_read(
        &mut self,
        member: &Name,
        entry: Option<&Entry>,
        read_at: Revision,
        runs: &Runs,
        out: &mut Outputs,
    ) {
        let revision = entry.map_or(read_at, |entry| entry.stamp().modified());
        if self.newest_read.as_ref().is_some_and(|(name, newest)| name == member && revision < *newest) {
            return;
        }
        match entry.map(Assigned::decode).transpose() {
            Ok(Some(record)) => {
                self.newest_read = Some((member.clone(), revision));
                self.accept(record, runs, out);
            }
            Ok(None) if self.seq() > 0 && !self.predates_rollback => self.on_deleted(),
            Ok(None) => self.accept(Assigned::default(), runs, out),
            Err(error) => out.push(Output::Deliver(Delivery::Corrupt(error))),
        }
    }

    pub(super) fn seq(&self) -> u64 {
        self.latest.as_ref().map_or(0, |record| record.seq)
    }

    fn accept(&mut self, record: Assigned, runs: &Runs, out: &mut Outputs) {
        if !self.predates_rollback && record.seq < self.seq() {
            return;
        }
        if record.standby != self.standby() {
            out.push(Output::Deliver(Delivery::Standby(record.standby.clone())));
        }
        let before = std::mem::take(&mut self.grants);
        if !record.evicted {
            let know =
                |(partition, token)| (partition, know(&record, partition, token, before.get(&partition)));
            self.grants = record.grants().map(know).collect();
        }
        if std::mem::take(&mut self.predates_rollback) {
            // A restored grant that does not run may be older than one that another member has had.
            let tokens = self.grants.iter().map(|(partition, grant)| (*partition, grant.token));
            self.void = tokens.filter(|(partition, token)| !runs.has(*partition, *token)).collect();
        }
        let is_granted = |partition: &u32, token: &mut u64| {
            self.grants.get(partition).is_some_and(|it| it.token == *token)
        };
        self.void.retain(is_granted);
        self.released.retain(is_granted);
        self.latest = Some(record);
    }

    fn standby(&self) -> &[u32] {
        self.latest.as_ref().map_or(&[], |record| &record.standby)
    }

    /// Voids all grants of a record that an operator has deleted, because other members may get its
    /// partitions. Their work ends, and a late copy of the record cannot start it again.
    fn on_deleted(&mut self) {
        let Some(record) = &mut self.latest else { return };
        let grants = std::mem::take(&mut self.grants);
        self.void.extend(grants.into_iter().map(|(partition, grant)| (partition, grant.token)));
        record.granted.clear();
        record.revoked.clear();
        self.released.clear();
    }

    /// Keeps a partition that has stopped in this `phase` from starting again under the same grant.
    pub(super) fn on_stopped(&mut self, partition: u32, token: u64, phase: Phase) {
        if self.token_of(partition) != Some(token) {
            return;
        }
        match phase {
            Phase::Granted => self.released.insert(partition, token),
            // The store has lost the revocation, or the service restarts the partition. Without
            // a new grant it would never run.
            Phase::Revoked | Phase::Ended => self.void.insert(partition, token),
        };
    }

    /// Drops the record of a member that the owner no longer acts as.
    pub(super) fn forget(&mut self, out: &mut Outputs) {
        if !self.standby().is_empty() {
            out.push(Output::Deliver(Delivery::Standby(Vec::new())));
        }
        self.latest = None;
        self.grants.clear();
        self.void.clear();
        self.released.clear();
    }
}

/// Completes a grant of `record` by what the owner knew of its partition `before`.
fn know(record: &Assigned, partition: u32, token: u64, before: Option<&KnownGrant>) -> KnownGrant {
    // Under another token, the same number may stand for another name.
    let same = before.filter(|before| is_same_grant(record, token, before.token));
    KnownGrant {
        token: same.map_or(token, |same| same.token),
        name: record.names.get(&partition).or(same.and_then(|same| same.name.as_ref())).cloned(),
    }
}

/// Whether the token that is `stored` in `record` stands for one that the owner has `seen`.
pub(super) fn is_same_grant(record: &Assigned, stored: u64, seen: u64) -> bool {
    // After a rollback, the owner may have seen a grant that is newer than the record.
    stored == seen || (stored == PAGED && seen <= record.seq && !planted(Bug::PagedTokenForgotten))
}
