//! Follows the kept items through the store's commits, and their polls in true time.
//!
//! | id | what must hold | from |
//! |---|---|---|
//! | T1 | an item has one valid poll at a time, and only while the store has its claim | G365 |
//! | T2 | a death counts against no kept item | G367 |
//! | T3 | after the faults, each item is polled in time, and all end | G365, G367 |
//! | T4 | a worker stays within its limit; if all items fit, polls write nothing | G365 |
//! | T5 | a worker that joins gets its share in time | G368 |
//! | T6 | a postponement and a pause reach kept items | G366 |
//!
//! T1 does not apply to a claim whose item was cancelled or removed, because its worker learns of
//! that a moment later.

use std::collections::BTreeMap;
use std::fmt::Arguments;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use ha_core::Grant;
use ha_core::spi::{Operation, Revision, SessionId};

use super::{EDIT, EVERY, RESUME, SET, SHARED, limit, time_of};
use crate::sim::counters::Counter;
use crate::sim::workloads::workers::stored::{State, Stored};
use crate::sim::world::cluster::{Cluster, Process, nanos};
use crate::sim::world::store::server::CommitObserver;

#[derive(Clone, Debug)]
pub(super) struct Referee {
    cluster: Arc<Cluster>,
    notes: Arc<Mutex<Notes>>,
}

#[derive(Debug, Default)]
pub(super) struct Notes {
    /// The items after the last commit.
    items: BTreeMap<String, Stored>,
    /// The latest poll of each item.
    polls: BTreeMap<String, Poll>,
    /// The last revision at which each item has ended or was removed.
    ended: BTreeMap<String, u64>,
    written: u64,
    rolled_back: Option<u64>,
    /// How many processes live after the faults.
    workers: usize,
}

#[derive(Debug)]
struct Poll {
    process: Process,
    grant: Grant,
    began: u64,
}

impl Referee {
    pub(super) fn new(cluster: Arc<Cluster>, notes: Arc<Mutex<Notes>>) -> Self {
        Self { cluster, notes }
    }

    /// Observes the commits of the store, and checks its state at the end of each step.
    pub(super) fn start(&self) {
        let Self { cluster, notes } = self.clone();
        cluster.server.watch_commits(Observer { cluster: Arc::downgrade(&cluster), notes });
        let referee = self.clone();
        let judge = async move {
            let cluster = &referee.cluster;
            cluster.world.sleep_until(time_of(cluster, EDIT) - 1).await;
            referee.check_steady_state();
            cluster.world.sleep_until(time_of(cluster, RESUME) - 1).await;
            referee.require_none("T6", |item| matches!(item.state, State::Claimed { .. }));
            cluster.world.sleep_until(cluster.end() - 1).await;
            referee.require_none("T3", Stored::is_open);
        };
        cluster.world.spawn(cluster.nemesis, Box::pin(judge));
    }

    pub(super) fn note_worker(&self) {
        self.notes().workers += 1;
    }

    pub(super) fn require(&self, holds: bool, otherwise: Arguments<'_>) {
        if !holds {
            self.cluster.recorder.violation(format!("{otherwise}, at {}", self.cluster.world.now()));
        }
    }

    fn require_none(&self, invariant: &str, is_wrong: impl Fn(&Stored) -> bool) {
        let wrong = SET.items(&self.cluster).into_iter().find(|(_, item)| is_wrong(item));
        self.require(wrong.is_none(), format_args!("{invariant}: there is still {wrong:?}"));
    }

    fn notes(&self) -> MutexGuard<'_, Notes> {
        self.notes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Checks the start of a poll.
    pub(super) fn begin(&self, process: &Process, id: &str, grant: Grant) {
        let notes = &mut *self.notes();
        self.cluster.world.note(grant.token().as_u64());
        let poll = Poll { process: process.clone(), grant, began: self.cluster.world.now() };
        if self.counts(id, &poll, notes) {
            let other = notes.polls.get(id).filter(|other| self.counts(id, other, notes)).map(|it| &it.grant);
            self.require(
                other.is_none(),
                format_args!("T1: {id} begins with {:?} beside {other:?}", poll.grant),
            );
            notes.polls.insert(id.to_owned(), poll);
            self.check_claim(id, notes);
        }
    }

    fn counts(&self, id: &str, Poll { process, grant, .. }: &Poll, notes: &Notes) -> bool {
        let token = grant.token().as_u64();
        let has_ended = notes.ended.get(id).is_some_and(|revision| *revision > token);
        grant.is_valid() && !has_ended && !self.cluster.recorder.is_ousted(process, token)
    }

    fn check_claim(&self, id: &str, notes: &Notes) {
        // For a while after a failover, a process may talk to the old primary.
        let is_sure = notes
            .rolled_back
            .is_none_or(|at| at + nanos(self.cluster.plan.ttl * 3) < self.cluster.world.now());
        if let Some(Poll { grant, .. }) =
            notes.polls.get(id).filter(|it| is_sure && self.counts(id, it, notes))
        {
            let state = notes.items.get(id).map(|item| item.state);
            let is_claimed = state == Some(State::Claimed { token: grant.token().as_u64() });
            self.require(is_claimed, format_args!("T1: {id} is {state:?} during a poll with {grant:?}"));
        }
    }

    fn check_commit(&self, revision: Revision) {
        let notes = &mut *self.notes();
        notes.written = self.cluster.world.now();
        for (id, before) in std::mem::replace(&mut notes.items, SET.items(&self.cluster)) {
            let after = notes.items.get(&id).cloned().unwrap_or_default();
            if after == before {
                continue;
            }
            if !after.is_open() {
                notes.ended.insert(id.clone(), revision.as_u64());
            }
            self.check_claim(&id, notes);
            let Some(keeper) = before.keeper() else { continue };
            // A stream counts a missed deadline as an abandonment.
            let is_charged = after.abandons > before.abandons && !SET.has_worker(&self.cluster, keeper);
            self.require(!is_charged, format_args!("T2: {id} went from {before:?} to {after:?}"));
            if after.is_survivor() {
                self.cluster.counters.add(Counter::KeptItemRescued);
            } else if after.keeper().is_some() {
                self.cluster.counters.add(Counter::KeptItemMerged);
            }
        }
    }

    fn check_steady_state(&self) {
        let (notes, now, most) = (self.notes(), self.cluster.world.now(), limit(&self.cluster));
        let (mut open, mut shares) = (0, BTreeMap::<_, usize>::new());
        for (id, item) in notes.items.iter().filter(|(_, item)| item.is_open()) {
            let poll = notes.polls.get(id).filter(|poll| now < poll.began + nanos(EVERY * 2));
            self.require(poll.is_some(), format_args!("T3: {id} is not polled, and is {item:?}"));
            open += 1;
            if let Some((poll, _)) = poll.zip(item.keeper()) {
                *shares.entry(poll.process.index).or_default() += 1;
            }
        }
        self.require(
            shares.values().all(|kept| *kept <= most),
            format_args!("T4: the nodes keep {shares:?}"),
        );
        if open <= most {
            let is_quiet = notes.written <= time_of(&self.cluster, SHARED);
            self.require(is_quiet, format_args!("T4: an item was written at {}", notes.written));
            let least = shares.values().min().filter(|_| shares.len() == notes.workers).unwrap_or(&0);
            let is_even = least + 1 >= open * 9 / (10 * notes.workers.max(1));
            self.require(is_even, format_args!("T5: {} nodes keep {shares:?}", notes.workers));
        }
    }
}

/// Observes the store. The reference is weak, because the cluster owns the store.
#[derive(Debug)]
struct Observer {
    cluster: Weak<Cluster>,
    notes: Arc<Mutex<Notes>>,
}

impl Observer {
    fn referee(&self) -> Option<Referee> {
        Some(Referee::new(self.cluster.upgrade()?, Arc::clone(&self.notes)))
    }
}

impl CommitObserver for Observer {
    fn committed(&self, _: &SessionId, operations: &[Operation], revision: Revision) {
        let changes_items = |operation: &Operation| {
            operation
                .key()
                .collection()
                .segments()
                .last()
                .is_some_and(|it| ["item", "claim"].contains(&it.as_str()))
        };
        if let Some(referee) = self.referee().filter(|_| operations.iter().any(changes_items)) {
            referee.check_commit(revision);
        }
    }

    fn rolled_back(&self) {
        let Some(referee) = self.referee() else { return };
        let notes = &mut *referee.notes();
        (notes.items, notes.rolled_back) = (SET.items(&referee.cluster), Some(referee.cluster.world.now()));
        // A claim whose end the store has forgotten counts again.
        for (id, item) in &notes.items {
            if let State::Claimed { token } = item.state
                && let Some(ended) = notes.ended.get_mut(id)
            {
                *ended = token.min(*ended);
            }
        }
    }
}
