//! The partitions that the owner has started and that the service has not stopped.
//!
//! Work can outlive its grant, as when a thread hangs. It then *lingers*: it has nothing to do with the
//! record any more, whose numbers may stand for other names by now. It only keeps its own partition from
//! starting again in this process. The acknowledgement calls that partition *blocked*, so that another
//! member gets it.

use std::collections::{BTreeMap, BTreeSet};

use super::own_record::{OwnRecord, is_same_grant};
use super::{Delivery, Outputs};
use crate::defects::{Bug, planted};
use crate::engine::Output;
use crate::names::Name;
use crate::partition::record::Assigned;
use crate::session::LossReason;

#[derive(Clone, Debug, Default)]
pub(super) struct Runs {
    /// The work that the record may still refer to, by partition.
    current: BTreeMap<u32, Run>,
    /// The other work, by partition and token.
    lingering: BTreeMap<(u32, u64), Identity>,
    /// The partitions that were granted while their earlier work lingered, until that ends.
    blocked: BTreeMap<u32, Identity>,
}

#[derive(Clone, Debug)]
pub(super) struct Run {
    pub(super) token: u64,
    pub(super) phase: Phase,
    identity: Identity,
    /// Whether the service knows that the name was removed.
    is_removed: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    /// The grant is valid, and the service may keep the partition.
    Granted,
    /// The grant is valid, and the service has to stop the partition.
    Revoked,
    /// The grant has ended, but the service may still be working.
    Ended,
}

/// What tells the work of one partition from that of another.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Identity {
    Number(u32),
    Name(Name),
}

impl Identity {
    pub(super) fn of(partition: u32, name: Option<&Name>) -> Self {
        match name {
            Some(name) if !planted(Bug::HungWorkBarsItsNumber) => Self::Name(name.clone()),
            _ => Self::Number(partition),
        }
    }
}

impl Runs {
    pub(super) fn iter(&self) -> impl Iterator<Item = (u32, &Run)> {
        self.current.iter().map(|(partition, run)| (*partition, run))
    }

    /// Whether no work runs, apart from that which lingers.
    pub(super) fn is_empty(&self) -> bool {
        self.current.is_empty()
    }

    pub(super) fn has_lingering(&self) -> bool {
        !self.lingering.is_empty()
    }

    pub(super) fn has(&self, partition: u32, token: u64) -> bool {
        self.current.get(&partition).is_some_and(|run| run.token == token)
    }

    pub(super) fn holds_a_grant(&self) -> bool {
        self.current.values().any(|run| run.phase != Phase::Ended)
    }

    pub(super) fn blocked(&self) -> impl Iterator<Item = u32> {
        self.blocked.keys().copied()
    }

    /// Whether the end of this work can let other work start.
    pub(super) fn is_awaited(&self, partition: u32, token: u64, record: &OwnRecord) -> bool {
        let has_new_grant = || record.token_of(partition).is_some_and(|other| other != token);
        let is_last = self.current.len() == 1;
        !self.blocked.is_empty() || (self.has(partition, token) && (is_last || has_new_grant()))
    }

    /// The partitions that run although `record` does not grant them with their token.
    pub(super) fn ungranted(&self, record: &OwnRecord) -> Vec<u32> {
        let runs = self.iter().filter(|(partition, run)| record.token_of(*partition) != Some(run.token));
        runs.map(|(partition, _)| partition).collect()
    }

    pub(super) fn start(&mut self, partition: u32, token: u64, identity: Identity) {
        self.current.insert(partition, Run { token, phase: Phase::Granted, identity, is_removed: false });
    }

    /// Notes that work has stopped. Returns its phase, unless it only lingered.
    pub(super) fn remove(&mut self, partition: u32, token: u64) -> Option<Phase> {
        if self.has(partition, token) {
            return self.current.remove(&partition).map(|run| run.phase);
        }
        if let Some(identity) = self.lingering.remove(&(partition, token)) {
            self.blocked.retain(|_, blocked| *blocked != identity);
        }
        None
    }

    /// Lets the work linger whose grant has ended, if `is_over` says that no record refers to it.
    pub(super) fn let_linger(&mut self, is_over: impl Fn(u32, &Run) -> bool) {
        let ended =
            self.iter().filter(|(partition, run)| run.phase == Phase::Ended && is_over(*partition, run));
        for partition in Vec::from_iter(ended.map(|(partition, _)| partition)) {
            if let Some(run) = self.current.remove(&partition) {
                self.lingering.insert((partition, run.token), run.identity);
            }
        }
    }

    /// The grants of `record`, except those that are void or released, or whose partition still runs.
    pub(super) fn startable(&mut self, record: &OwnRecord) -> Vec<u32> {
        self.let_linger(|partition, run| match record.token_of(partition) {
            Some(token) => token != run.token,
            None => !record.is_revoked(partition),
        });
        let lingering = BTreeSet::from_iter(self.lingering.values());
        let mut startable = Vec::new();
        for (&partition, grant) in record.grants() {
            let is_refused = record.void.contains_key(&partition) || record.released.contains_key(&partition);
            if is_refused || self.current.contains_key(&partition) {
                continue;
            }
            let identity = Identity::of(partition, grant.name.as_ref());
            if lingering.contains(&identity) {
                self.blocked.insert(partition, identity);
            } else {
                self.blocked.remove(&partition);
                startable.push(partition);
            }
        }
        startable
    }

    /// Stops each partition that `record` does not grant with its token, and all if the service
    /// `has_left`. A partition that is still in the record may wind down. Any other one ends at once.
    pub(super) fn stop_ungranted(&mut self, record: &OwnRecord, has_left: bool, out: &mut Outputs) {
        if record.latest.is_none() {
            return;
        }
        for (&partition, run) in &mut self.current {
            let token = run.token;
            let granted = record.token_of(partition);
            if run.phase == Phase::Ended || (granted == Some(token) && !has_left) {
                continue;
            }
            if !run.is_removed && record.is_removed(partition) && !planted(Bug::RemovalUntold) {
                run.is_removed = true;
                out.push(Output::Deliver(Delivery::Removed { partition, token }));
            }
            if granted.is_none() && !record.is_revoked(partition) {
                run.end(partition, LossReason::Transferred, out);
            } else if run.phase == Phase::Granted {
                run.phase = Phase::Revoked;
                out.push(Output::Deliver(Delivery::Revoke {
                    partition,
                    token,
                    wind_down: record.wind_down(),
                }));
            }
        }
    }

    pub(super) fn end_all(&mut self, reason: LossReason, out: &mut Outputs) {
        for (&partition, run) in &mut self.current {
            run.end(partition, reason, out);
        }
    }

    /// Ends each grant that `record` lacks after a rollback.
    pub(super) fn end_forgotten(&mut self, record: &Assigned, out: &mut Outputs) {
        let tokens = BTreeMap::from_iter(record.grants());
        for (&partition, run) in &mut self.current {
            if !tokens.get(&partition).is_some_and(|stored| is_same_grant(record, *stored, run.token)) {
                run.end(partition, LossReason::Forgotten, out);
            }
        }
    }
}

impl Run {
    /// Ends the grant, unless it has ended before.
    fn end(&mut self, partition: u32, reason: LossReason, out: &mut Outputs) {
        if self.phase != Phase::Ended {
            self.phase = Phase::Ended;
            out.push(Output::Deliver(Delivery::End { partition, token: self.token, reason }));
        }
    }
}
