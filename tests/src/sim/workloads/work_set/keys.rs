//! Items with keys: the callers that fill their queues, and the rules of those queues.

use std::time::Duration;

use ha_core::work_set::{Attempt, OnDeadLetter};
use ha_core::{Grant, LossReason, Standing};

use super::Worker;
use super::referee::{DRIFT, Notes, Referee};
use super::stored::{Items, QUEUES, State, Stored};
use crate::sim::cancel::{Cancel, run_or_drop};
use crate::sim::counters::Counter;
use crate::sim::node::Node;
use crate::sim::rules::rules;
use crate::sim::world::cluster::{Process, nanos};

rules! {
    /// An item joins its queue behind all items that are in it, and keeps its place (G344, G347).
    Q14 ITEMS_KEEP_THEIR_PLACE: OneStore,
    /// Without limits, only the first item of a queue is claimed. A dead letter that blocks its key
    /// counts as an item (G344 to G346).
    Q15 ONLY_THE_FIRST_IS_CLAIMED: OneStore,
    /// A handler begins only if its key has fewer valid or cancelled ones than its highest limit since
    /// the item's first claim. A cancelled one counts until its deadline or the end of its session,
    /// unless a rollback may have lost its claim (G344, G348, G424).
    Q16 KEY_LIMITS_HOLD: OneStore,
    /// In the end each key is blocked by a dead letter, or has no open item and no entry (G345, G349).
    Q17 QUEUES_END: Alone,
}

pub(super) const ALL: [&str; 3] = ["k0", "k1", "k2"];

/// The work of a handler with a key, which may outlive it.
#[derive(Debug)]
pub(super) struct Work {
    process: Process,
    id: String,
    key: String,
    grant: Grant,
    began: u64,
}

/// Takes a [`Work`] out of the notes, also if its task is dropped.
struct Working {
    referee: Referee,
    number: u64,
}

impl Drop for Working {
    fn drop(&mut self) {
        self.referee.notes().keyed.remove(&self.number);
    }
}

impl Node<Worker> {
    pub(super) async fn fill_queues(self, on_dead_letter: OnDeadLetter) {
        let work = &self.own.work;
        let any_item = || self.item(&self.any_id(self.choices().set)).1;
        let mut has_keys = false;
        while self.calls_after(3_000).await {
            // A rollback can undo the setting, and then adding an item fails.
            if !has_keys && self.ask(work.enable_keys(on_dead_letter)).await.is_none() {
                continue;
            }
            let items = match self.below(40) {
                0 => self.all_items().into_iter().map(|item| item.key(ALL[0])).collect(),
                // This adds an item right after another of its key ends, while a worker advances the queue.
                1..=12 => vec![any_item().key(self.await_the_end_of_a_queue().await)],
                _ => vec![any_item(), any_item()],
            };
            has_keys = self.ask(work.add_all(items)).await.is_some();
        }
    }

    /// Returns the key of that queue.
    async fn await_the_end_of_a_queue(&self) -> &'static str {
        let id = self.any_id(self.choices().set);
        let key = self.one_of(&ALL);
        self.ask(self.own.work.replace(self.item(&id).1.key(key))).await;
        run_or_drop(self, Cancel::After(self.millis(0, 2_000)), self.own.work.wait_for(&id)).await;
        key
    }

    /// Usually the item that runs, or that blocks its key.
    pub(super) fn first_of_a_queue(&self) -> Option<String> {
        if self.choices().keys.is_none() || self.chance(250) {
            return None;
        }
        let referee = &self.own.referee;
        let notes = referee.notes();
        let queue = referee.queue(&notes.items, self.one_of(&ALL));
        queue.min_by_key(|(_, item)| item.position).map(|(id, _)| id.clone())
    }

    /// Works for `span` in a separate task, which continues after a cancellation, as a thread would.
    pub(super) fn keep_key(&self, attempt: &Attempt<u64>, span: Duration) {
        let Some(key) = attempt.key() else { return };
        let work = Work {
            process: self.process.clone(),
            id: attempt.id().to_owned(),
            key: key.to_owned(),
            grant: attempt.grant(),
            began: self.world.now(),
        };
        let node = self.with((self.own.referee.begin_keyed(work), attempt.key_guard()));
        self.spawn(async move {
            // It ends just before its handler, which would otherwise wait for it.
            node.sleep(span.saturating_sub(Duration::from_nanos(1))).await;
            drop(node);
        });
    }
}

impl Referee {
    fn has_place(&self, item: &Stored) -> bool {
        item.is_open() || self.choices().keys == Some(OnDeadLetter::Block)
    }

    /// The items that are in the queue of `key`.
    pub(super) fn queue<'a>(
        &'a self,
        items: &'a Items,
        key: &'a str,
    ) -> impl Iterator<Item = (&'a String, &'a Stored)> {
        items.iter().filter(move |(_, item)| item.key.as_deref() == Some(key) && self.has_place(item))
    }

    /// Checks the item `id`, which a commit has changed.
    pub(super) fn check_queue(&self, id: &str, before: &Items, after: &Items) {
        let Some(item @ Stored { key: Some(key), .. }) = after.get(id) else { return };
        let was = before.get(id).filter(|was| was.key == item.key);
        let others = || self.queue(after, key).filter(|(other, _)| *other != id);
        if was.is_none_or(|was| was.position != item.position) {
            let is_older = |other: &String| before.get(other) == after.get(other);
            let passed = others().find(|(other, it)| is_older(other) && it.position >= item.position);
            self.require(
                passed.is_none() && !was.is_some_and(|was| self.has_place(was)),
                format_args!(
                    "{ITEMS_KEEP_THEIR_PLACE}: {id} went from {was:?} to {item:?}, before {passed:?}"
                ),
            );
        }
        if matches!(item.state, State::Claimed { .. }) {
            let passed = others().find(|(_, it)| it.position < item.position);
            self.require(
                passed.is_none() || self.choices().set.key_limit(self, key).is_some(),
                format_args!("{ONLY_THE_FIRST_IS_CLAIMED}: {id} became {item:?} before {passed:?}"),
            );
            self.count_if(item.position > 0, Counter::TurnPassed);
            self.count_if(item.position >= 32, Counter::PageRead);
        }
    }

    /// Whether a dead letter blocks `key`.
    pub(super) fn is_blocked(&self, items: &Items, key: &str) -> bool {
        self.queue(items, key).any(|(_, item)| !item.is_open())
    }

    pub(super) fn check_queues_ended(&self, items: &Items) {
        for entry in QUEUES.iter().flat_map(|part| self.choices().set.entries(self, part)) {
            // An entry is named after its key or its dead letter.
            let name = entry.key().name().as_str();
            let of_item = items.get(name).and_then(|item| item.key.as_deref());
            let key = of_item.or(name.split('/').next()).unwrap_or(name);
            self.require(self.is_blocked(items, key), format_args!("{QUEUES_END}: {} is left", entry.key()));
        }
    }

    /// Checks the start of `work`. It counts as running until the returned value is dropped.
    fn begin_keyed(&self, work: Work) -> Working {
        let notes = &mut *self.notes();
        let others = notes.keyed.values().filter(|it| it.key == work.key && self.keeps_key(it, notes));
        let others = Vec::from_iter(others.map(|it| (&it.process.name, &it.grant)));
        let most = notes.key_limits.of_claim(&work.key, &work.id, work.grant.token().as_u64());
        self.count_if(most > 1 && others.len() as u64 == most - 1, Counter::KeyLimitReached);
        self.require(
            (others.len() as u64) < most,
            format_args!(
                "{KEY_LIMITS_HOLD}: {} begins {} with {:?} under a limit of {most}, beside {others:?}",
                work.process.name, work.id, work.grant
            ),
        );
        let number = self.recorder.number();
        notes.keyed.insert(number, work);
        Working { referee: self.clone(), number }
    }

    fn keeps_key(&self, work: &Work, notes: &Notes) -> bool {
        // For a while after a failover, a process may talk to the old primary.
        let may_be_forgotten = notes.rolled_back.is_some_and(|at| work.began < at + nanos(self.plan.ttl * 3));
        let workers = self.choices().set.entries(self, "worker");
        let is_alive = workers.iter().any(|worker| worker.owner() == Some(work.grant.session()));
        let deadline = self.choices().deadline(&self.plan).map(|span| work.began + nanos(span));
        let is_overdue = deadline.is_some_and(|at| at <= self.world.now() + DRIFT);
        match work.grant.standing() {
            _ if self.has_crashed(&work.process) => false,
            _ if self.is_excused(notes, &work.process, &(work.id.clone(), work.grant.token().as_u64())) => {
                false
            }
            Standing::Lost(LossReason::Cancelled | LossReason::Removed) => {
                !may_be_forgotten && is_alive && !is_overdue
            }
            _ => work.grant.is_valid(),
        }
    }
}
