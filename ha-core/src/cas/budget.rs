//! The limits that protect the store: the bytes written per second, and the size of the state.
//!
//! The write rate is a leaky bucket that all nodes share. Its level, the *debt*, is stored in the
//! state. A writer adds the size of its write, and subtracts what the rate has paid off since it first
//! saw the state that it replaces. That needs no common clock, and a new process gets no fresh burst.
//!
//! Swaps that lose a race count too: etcd logs each of them, and keeps that log in memory.
//!
//! A commit waits while the debt exceeds the burst. A [take-over](is_take_over) may overdraw the budget
//! by the size of a full state, so busy writers do not delay the election of a leader.

use std::time::Duration;

use super::CasSettings;
use super::format::overhead;
use super::replica::Snapshot;
use crate::error::{Error, ErrorKind};
use crate::memory::Tables;
use crate::runtime::Instant;
use crate::spi::{Naming, Operation, Txn};

/// What a store keeps with each version beside its content.
const METADATA_BYTES: usize = 1_024;

/// A transaction that grows the state by no more than this can be bookkeeping, such as a new term.
const BOOKKEEPING_BYTES: usize = 2_048;

impl CasSettings {
    /// The debt after a commit of `bytes`, which has waited for the budget, has replaced `base`.
    pub(super) fn debt_after_commit(&self, base: &Snapshot, bytes: usize, now: Instant) -> u64 {
        self.debt(base, now) + (bytes + METADATA_BYTES) as u64
    }

    /// The debt after a change of the sessions has replaced `base`.
    pub(super) fn debt_after_edit(&self, base: &Snapshot, now: Instant) -> u64 {
        self.add_unpaced(self.debt(base, now), base.bytes + METADATA_BYTES)
    }

    /// Adds `bytes` that were sent without waiting for the budget.
    ///
    /// What passes the overdraft is forgiven: a new process cannot know how old the debt is, and would
    /// time out while it waits.
    pub(super) fn add_unpaced(&self, debt: u64, bytes: usize) -> u64 {
        debt.saturating_add(bytes as u64).min(self.overdraft()).max(debt)
    }

    /// How long a write has to wait for the budget.
    pub(super) fn wait(&self, base: &Snapshot, now: Instant) -> Duration {
        self.time_for(self.debt(base, now).saturating_sub(self.write_burst))
    }

    /// How long a take-over has to wait. Only other take-overs can cause that.
    pub(super) fn wait_of_take_over(&self, base: &Snapshot, now: Instant) -> Duration {
        self.time_for(self.debt(base, now).saturating_sub(self.overdraft()))
    }

    /// The debt up to which a take-over is sent.
    fn overdraft(&self) -> u64 {
        self.write_burst.saturating_add((self.bytes_max + METADATA_BYTES) as u64)
    }

    /// The time in which the rate pays for `bytes`.
    pub(super) fn time_for(&self, bytes: u64) -> Duration {
        Duration::from_micros(bytes.saturating_mul(1_000_000) / self.write_rate.max(1))
    }

    fn debt(&self, base: &Snapshot, now: Instant) -> u64 {
        let paid = now.saturating_since(base.seen_at).as_micros() * u128::from(self.write_rate) / 1_000_000;
        base.state.debt.saturating_sub(paid.try_into().unwrap_or(u64::MAX))
    }

    pub(super) fn over_budget(&self, operation: &'static str, bytes: usize) -> Error {
        Error::new(ErrorKind::Unavailable, operation).because(format_args!(
            "the namespace has used up its write budget of {} KiB per second, and each commit rewrites its \
             {} KiB; commit less often, or store less",
            self.write_rate >> 10,
            bytes >> 10,
        ))
    }

    /// Refuses a transaction that would grow a state of `bytes` by `growth` beyond its limit.
    ///
    /// Additions have the lowest limit, so a queue that has filled the state can still be worked off.
    /// Sessions' own entries have the highest, so results stop no election and lock no operator out.
    pub(super) fn admit_growth(
        &self,
        txn: &Txn,
        tables: &Tables,
        bytes: usize,
        growth: usize,
    ) -> Result<(), Error> {
        let has = |is_wanted: &dyn Fn(&Operation) -> bool| txn.operations().iter().any(is_wanted);
        let is_owned = |operation: &Operation| match operation {
            Operation::Create { owned, .. } => *owned,
            other => tables.entry(other.key()).is_some_and(|entry| entry.owner().is_some()),
        };
        let is_small = growth <= BOOKKEEPING_BYTES;
        let is_addition = !txn.is_granting()
            && !has(&|operation| matches!(operation, Operation::Delete { .. }))
            && (!is_small || has(&|operation| matches!(operation, Operation::Create { .. })));
        let sixteenths = if is_small && has(&is_owned) {
            15
        } else if is_addition {
            12
        } else {
            14
        };
        let limit = self.bytes_max / 16 * sixteenths;
        if growth == 0 || bytes + growth <= limit {
            Ok(())
        } else {
            Err(self.full("commit", bytes + growth, limit))
        }
    }

    /// Refuses a new session only beyond all other limits, so that an operator can still delete entries.
    pub(super) fn admit_session(&self, operation: &'static str, bytes: usize) -> Result<(), Error> {
        let limit = self.bytes_max / 64 * 63;
        if bytes <= limit { Ok(()) } else { Err(self.full(operation, bytes, limit)) }
    }

    fn full(&self, operation: &'static str, bytes: usize, limit: usize) -> Error {
        Error::new(ErrorKind::TooLarge, operation).because(format_args!(
            "the namespace would have {} KiB, and its limit on {} is {} KiB; delete finished items and stored \
             values, or use a store that is made for queues",
            bytes.div_ceil(1_024),
            self.backend,
            limit >> 10,
        ))
    }
}

/// Whether `txn` takes a name that a dead node may have held: that of a leader, a slot, a member or a node.
pub(super) fn is_take_over(txn: &Txn) -> bool {
    let takes_name =
        |it: &Operation| matches!(it, Operation::Create { owned: true, naming: Naming::Reusable, .. });
    txn.operations().iter().any(takes_name)
}

/// By how many bytes `operations` grow the state, at most.
pub(super) fn growth(tables: &Tables, operations: &[&Operation]) -> usize {
    let (mut added, mut removed) = (0, 0);
    for operation in operations {
        let stored = tables.entry(operation.key()).map_or(0, |entry| entry.value().len());
        let (more, less) = match operation {
            Operation::Create { key, value, .. } => (overhead(key) + value.len(), 0),
            Operation::Update { value, .. } => (value.len(), stored),
            Operation::Delete { stamp } => (0, stored + stamp.key().name().as_str().len()),
        };
        (added, removed) = (added + more, removed + less);
    }
    added.saturating_sub(removed)
}
