//! Tracks the per-key queues through the store's commits, and the handlers in true time.
//!
//! | id | what must hold | from |
//! |---|---|---|
//! | K1 | an item joins its queue behind all items that are in it, and keeps its place | G344, G347 |
//! | K2 | only the first item of a queue is claimed; a dead letter that blocks its key counts as an item | G344, G345, G346 |
//! | K3 | a handler begins only after the valid or cancelled ones of its key have ended | G344, G348 |
//! | K4 | in the end each key is blocked by a dead letter, or has no open item and no entry | G345, G349 |
//! | K5 | a session stays within its limit of started items without a stored result: see [`burst`](super::burst) | G351 |
//!
//! K3 has the exceptions that the guide lists. A cancelled handler does not count once its session
//! has ended, or if a rollback may have lost its claim.

use std::collections::BTreeMap;
use std::fmt::Arguments;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use ha_core::spi::{Operation, Revision, SessionId};
use ha_core::work_set::{Attempt, OnDeadLetter};
use ha_core::{Grant, LossReason, Standing};

use super::burst::Burst;
use super::stored::{self, Keyed, QUEUES, State};
use super::{NAME, on_dead_letter};
use crate::sim::counters::Counter;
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
    items: BTreeMap<String, Keyed>,
    /// The session that made each claim, by token.
    sessions: BTreeMap<u64, SessionId>,
    /// The work in progress.
    running: BTreeMap<u64, Running>,
    rolled_back: Option<u64>,
}

#[derive(Debug)]
struct Running {
    process: Process,
    id: String,
    key: Option<String>,
    grant: Grant,
    began: u64,
}

impl Referee {
    pub(super) fn new(cluster: Arc<Cluster>, notes: Arc<Mutex<Notes>>) -> Self {
        Self { cluster, notes }
    }

    /// Observes the commits of the store, and checks the final state of the run.
    pub(super) fn start(&self, burst: Arc<Burst>) {
        let Self { cluster, notes } = self.clone();
        cluster.server.watch_commits(Observer { cluster: Arc::downgrade(&cluster), notes, burst });
        let (referee, end) = (self.clone(), cluster.world.sleep_until(cluster.end() - 1));
        let judge = async move {
            end.await;
            referee.check_end();
        };
        cluster.world.spawn(cluster.nemesis, Box::pin(judge));
    }

    /// The id of the first item in the queue of `key`.
    pub(super) fn first_of(&self, key: &str) -> Option<String> {
        let notes = self.notes();
        self.queue(&notes.items, key).min_by_key(|(_, item)| item.position).map(|(id, _)| id.clone())
    }

    fn require(&self, holds: bool, otherwise: Arguments<'_>) {
        if !holds {
            self.cluster.recorder.violation(format!("{otherwise}, at {}", self.cluster.world.now()));
        }
    }

    fn notes(&self) -> MutexGuard<'_, Notes> {
        self.notes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn count_if(&self, has_happened: bool, counter: Counter) {
        if has_happened {
            self.cluster.counters.add(counter);
        }
    }

    // The store -----------------------------------------------------------------------------------

    fn has_place(&self, item: &Keyed) -> bool {
        item.state != State::Dead || on_dead_letter(&self.cluster) == OnDeadLetter::Block
    }

    /// The items that are in the queue of `key`.
    fn queue<'a>(
        &'a self,
        items: &'a BTreeMap<String, Keyed>,
        key: &'a str,
    ) -> impl Iterator<Item = (&'a String, &'a Keyed)> {
        items.iter().filter(move |(_, item)| item.key == key && self.has_place(item))
    }

    fn check_commit(&self) {
        let notes = &mut *self.notes();
        let before = std::mem::replace(&mut notes.items, stored::items(&self.cluster));
        for (id, item) in notes.items.iter().filter(|(id, item)| before.get(*id) != Some(item)) {
            let was = before.get(id).filter(|was| was.key == item.key);
            let others = || self.queue(&notes.items, &item.key).filter(|(other, _)| *other != id);
            if was.is_none_or(|was| was.position != item.position) {
                let is_older = |other: &String| before.get(other) == notes.items.get(other);
                let passed = others().find(|(other, it)| is_older(other) && it.position >= item.position);
                self.require(passed.is_none(), format_args!("K1: {id} became {item:?} before {passed:?}"));
                let has_moved = was.is_some_and(|was| self.has_place(was));
                self.require(!has_moved, format_args!("K1: {id} went from {was:?} to {item:?}"));
            }
            if item.state == State::Claimed {
                let passed = others().find(|(_, it)| it.position < item.position);
                self.require(passed.is_none(), format_args!("K2: {id} became {item:?} before {passed:?}"));
                self.count_if(item.position > 0, Counter::TurnPassed);
                self.count_if(item.position >= 32, Counter::PageRead);
            }
            self.count_if(item.state == State::Dead && others().next().is_some(), Counter::DeadLetter);
        }
    }

    fn check_end(&self) {
        let items = stored::items(&self.cluster);
        let is_blocked = |key: &str| self.queue(&items, key).any(|(_, item)| item.state == State::Dead);
        for (id, item) in items.iter().filter(|(_, item)| item.state != State::Dead) {
            self.require(is_blocked(&item.key), format_args!("K4: {id} is still {item:?}"));
        }
        for entry in QUEUES.iter().flat_map(|part| stored::entries(&self.cluster, part)) {
            // An entry is named after its key or its dead letter.
            let name = entry.key().name().as_str();
            let key = items.get(name).map_or(name.split('/').next().unwrap_or(name), |item| &item.key);
            self.require(is_blocked(key), format_args!("K4: {} is still there", entry.key()));
        }
    }

    // Handlers ------------------------------------------------------------------------------------

    /// Checks the start of a handler. Its work counts as running until the result is dropped.
    pub(super) fn begin(&self, process: &Process, attempt: &Attempt<u64>) -> Work {
        let (id, key, notes) = (attempt.id(), attempt.key(), &mut *self.notes());
        self.cluster.world.note(attempt.token().as_u64() ^ attempt.item() << 32);
        let mut of_key = notes.running.values().filter(|it| it.key.as_deref() == key);
        if let Some(Running { id: other, process, grant, .. }) = of_key.find(|it| self.keeps_key(it, notes)) {
            let (node, standing) = (&process.name, grant.standing());
            self.require(
                false,
                format_args!("K3: {id} begins beside {other} of {node}, which is {standing:?}"),
            );
        }
        let (number, began) = (self.cluster.recorder.number(), self.cluster.world.now());
        let (process, id, key) = (process.clone(), id.to_owned(), key.map(str::to_owned));
        notes.running.insert(number, Running { process, id, key, grant: attempt.grant(), began });
        Work { referee: self.clone(), number }
    }

    fn keeps_key(&self, running: &Running, notes: &Notes) -> bool {
        let (token, ttl) = (running.grant.token().as_u64(), self.cluster.plan.ttl);
        // For a while after a failover, a process may talk to the old primary.
        let may_be_forgotten = notes.rolled_back.is_some_and(|at| running.began < at + nanos(ttl * 3));
        let is_alive = || notes.sessions.get(&token).is_some_and(|it| stored::is_worker(&self.cluster, it));
        match running.grant.standing() {
            _ if self.cluster.recorder.is_ousted(&running.process, token) => false,
            Standing::Lost(LossReason::Cancelled | LossReason::Removed) => !may_be_forgotten && is_alive(),
            _ => running.grant.is_valid(),
        }
    }
}

/// The work of a handler, which may outlive it.
pub(super) struct Work {
    referee: Referee,
    number: u64,
}

impl Drop for Work {
    fn drop(&mut self) {
        let standing = self.referee.notes().running.remove(&self.number).map(|it| it.grant.standing());
        self.referee.count_if(
            standing == Some(Standing::Lost(LossReason::Cancelled)),
            Counter::CancelledWhileRunning,
        );
    }
}

/// Observes the store. The reference is weak, because the cluster owns the store.
#[derive(Debug)]
struct Observer {
    cluster: Weak<Cluster>,
    notes: Arc<Mutex<Notes>>,
    burst: Arc<Burst>,
}

impl Observer {
    fn referee(&self) -> Option<Referee> {
        Some(Referee::new(self.cluster.upgrade()?, Arc::clone(&self.notes)))
    }
}

impl CommitObserver for Observer {
    fn committed(&self, session: &SessionId, operations: &[Operation], revision: Revision) {
        self.burst.committed(session, operations, revision);
        let changes_items = |operation: &Operation| match operation.key().collection().segments() {
            [_, name, _, part] => name.as_str() == NAME && ["item", "claim"].contains(&part.as_str()),
            _ => false,
        };
        if let Some(referee) = self.referee().filter(|_| operations.iter().any(changes_items)) {
            referee.notes().sessions.insert(revision.as_u64(), session.clone());
            referee.check_commit();
        }
    }

    fn rolled_back(&self) {
        self.burst.rolled_back();
        let Some(referee) = self.referee() else { return };
        let notes = &mut *referee.notes();
        (notes.items, notes.rolled_back) =
            (stored::items(&referee.cluster), Some(referee.cluster.world.now()));
    }
}
