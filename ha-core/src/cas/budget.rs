//! The limits that protect the store: the bytes written per second, and the size of the state.
//!
//! The write rate is a leaky bucket that all nodes share. Its level, the *debt*, is stored in the
//! state. A writer adds the size of its write, and subtracts what the rate has paid off since it first
//! saw the state that it replaces. That needs no common clock, and a new process gets no fresh burst.
//! A new process also subtracts the time since the last write, by the wall clocks.
//!
//! Swaps that lose a race count too: etcd logs each of them, and keeps that log in memory.
//!
//! A commit waits while the debt exceeds the burst. Some may overdraw the budget, by their [`Rank`].

use std::time::Duration;

use super::CasSettings;
use super::recipes::{is_bookkeeping, is_of_node, is_plan};
use super::replica::Snapshot;
use super::state::{State, overhead};
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::memory::Tables;
use crate::runtime::Instant;
use crate::spi::{Naming, Operation, SessionId, Txn};

/// What a store keeps with each version beside its content.
const METADATA_BYTES: usize = 1_024;

/// A transaction that grows the state by no more than this can be bookkeeping, such as a new term.
const BOOKKEEPING_BYTES: usize = 2_048;

/// A session that owns no more than this can use the reserve: enough for a name and a few leaderships.
const MODEST_BYTES: usize = 4_096;

/// A session that owns no more than this can use the last reserve: enough to connect and to delete.
const OPERATOR_BYTES: usize = 1_024;

/// By how many halves of a full state a write may overdraw the budget. Writes of a lower rank cannot delay it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rank {
    Ordinary = 0,
    /// A [take-over](is_take_over), or the first writes of a session unless they add data. So an operator
    /// can still delete. Beside a loop of short programs, a write that has waited gets this rank too, or
    /// they would starve it.
    Preferred = 1,
    /// A [failover](is_failover).
    Failover = 2,
}

/// What a transaction needs room for. Each purpose has a higher limit than the one before.
///
/// So a queue that has filled the state can still be worked off, its results stop no election, and the
/// locks of one process keep no other process out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// New items and values.
    Addition,
    /// Claims, results and changes of values.
    Progress,
    /// Locks, elections and the records of the toolkit.
    Coordination,
    /// The same, for a session that owns little.
    Newcomer,
    /// The same, for a session that owns next to nothing. A term is excluded: its record would stay.
    Operator,
    /// The row of a session in the state.
    Session,
}

impl Purpose {
    /// The purpose of `txn`, which grows the state by `growth`, regardless of its session.
    pub(super) fn of(txn: &Txn, tables: &Tables, growth: usize) -> Self {
        let has = |is_wanted: &dyn Fn(&Operation) -> bool| txn.operations().iter().any(is_wanted);
        let coordinates = |operation: &Operation| match operation {
            _ if is_bookkeeping(operation.key()) => true,
            Operation::Create { owned, .. } => *owned,
            other => tables.entry(other.key()).is_some_and(|entry| entry.owner().is_some()),
        };
        let is_small = growth <= BOOKKEEPING_BYTES;
        if is_small && has(&coordinates) {
            return Self::Coordination;
        }
        let is_addition = !txn.is_granting()
            && !has(&|operation| matches!(operation, Operation::Delete { .. }))
            && (!is_small || has(&|operation| matches!(operation, Operation::Create { .. })));
        if is_addition { Self::Addition } else { Self::Progress }
    }

    /// The reserve that `session` may use for `txn`, once the room for coordination is used up.
    fn of_session(txn: &Txn, state: &State, session: &SessionId) -> Self {
        let is_term = is_take_over(txn) && txn.writes_persistent();
        match state.bytes_of(session) {
            _ if planted(Bug::NoRoomForNewcomers) => Self::Coordination,
            ..=OPERATOR_BYTES if !is_term => Self::Operator,
            ..=MODEST_BYTES => Self::Newcomer,
            _ => Self::Coordination,
        }
    }
}

impl CasSettings {
    /// Takes the time since the last write off the debt of a state that a new session has read.
    pub(super) fn credit_idle_time(&self, state: &mut State, wall_ms: u64) {
        let idle_ms = state.written_ms.map_or(0, |written_ms| wall_ms.saturating_sub(written_ms));
        state.debt = state.debt.saturating_sub(idle_ms.saturating_mul(self.write_rate) / 1_000);
    }

    /// Whether the burst is as good as used up.
    pub(super) fn is_throttled(&self, latest: &Snapshot, now: Instant) -> bool {
        self.debt(latest, now) > self.write_burst - self.write_burst / 16
    }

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
    /// What passes the overdraft is forgiven, or a new process would time out while it waits.
    pub(super) fn add_unpaced(&self, debt: u64, bytes: usize) -> u64 {
        debt.saturating_add(bytes as u64).min(self.debt_max(Rank::Preferred)).max(debt)
    }

    /// How long a write of this `rank` has to wait for the budget.
    pub(super) fn wait(&self, rank: Rank, base: &Snapshot, now: Instant) -> Duration {
        self.time_for(self.debt(base, now).saturating_sub(self.debt_max(rank)))
    }

    /// The debt up to which a write of this `rank` is sent.
    fn debt_max(&self, rank: Rank) -> u64 {
        self.write_burst.saturating_add(rank as u64 * (self.bytes_max + METADATA_BYTES) as u64 / 2)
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

    /// The size up to which the state may grow for `purpose`.
    pub(super) fn limit(&self, purpose: Purpose) -> usize {
        let reserve = match purpose {
            Purpose::Addition => 4,
            Purpose::Progress => 8,
            Purpose::Coordination => 16,
            Purpose::Newcomer => 64,
            Purpose::Operator => 128,
            Purpose::Session => 256,
        };
        self.bytes_max - self.bytes_max / reserve
    }

    /// Refuses `txn` of `session` if it would grow `state` to `bytes`, beyond the limit of its `purpose`.
    pub(super) fn admit_growth(
        &self,
        (txn, mut purpose): (&Txn, Purpose),
        state: &State,
        session: &SessionId,
        bytes: usize,
    ) -> Result<(), Error> {
        if purpose == Purpose::Coordination && bytes > self.limit(purpose) {
            purpose = Purpose::of_session(txn, state, session);
        }
        self.admit("commit", purpose, bytes)
    }

    pub(super) fn admit(&self, operation: &'static str, purpose: Purpose, bytes: usize) -> Result<(), Error> {
        if bytes <= self.limit(purpose) {
            return Ok(());
        }
        Err(Error::new(ErrorKind::TooLarge, operation).with_store_full(true).because(format_args!(
            "the namespace would have {} KiB, and its limit on {} is {} KiB; delete finished items \
             (`hactl work-set remove NAME --done`) and stored values, or use a store that is made for queues",
            bytes.div_ceil(1_024),
            self.backend,
            self.limit(purpose) >> 10,
        )))
    }
}

/// Whether `txn` takes a name that a dead node may have held: that of a leader, a slot, a member or a node.
pub(super) fn is_take_over(txn: &Txn) -> bool {
    let takes_name =
        |it: &Operation| matches!(it, Operation::Create { owned: true, naming: Naming::Reusable, .. });
    txn.operations().iter().any(takes_name)
}

/// Whether `txn` may let the work of a dead node go on: it takes a leadership, a slot or a membership,
/// or it assigns partitions.
pub(super) fn is_failover(txn: &Txn) -> bool {
    txn.operations().iter().any(|operation| match operation {
        Operation::Create { owned: true, naming: Naming::Reusable, key, .. } => !is_of_node(key),
        other => is_plan(other.key()),
    })
}

/// By how many bytes `operations` grow the state, at most.
pub(super) fn growth(tables: &Tables, operations: &[&Operation]) -> usize {
    let mut added = 0;
    let mut removed = 0;
    for operation in operations {
        let stored = tables.entry(operation.key()).map_or(0, |entry| entry.value().len());
        let (more, less) = match operation {
            Operation::Create { key, value, .. } => (overhead(key) + value.len(), 0),
            Operation::Update { value, .. } => (value.len(), stored),
            Operation::Delete { stamp } => (0, stored + stamp.key().name().as_str().len()),
        };
        added += more;
        removed += less;
    }
    added.saturating_sub(removed)
}
