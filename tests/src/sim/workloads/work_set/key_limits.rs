//! Keys with limits: the callers that change them, and the rules of order and progress.

use std::collections::BTreeMap;
use std::time::Duration;

use ha_core::Error;

use super::Worker;
use super::keys::ALL;
use super::referee::Referee;
use super::stored::{Items, State, Stored};
use crate::sim::node::Node;
use crate::sim::rules::rules;
use crate::sim::world::cluster::nanos;

rules! {
    /// An item is claimed only after the earlier items of its key were, unless a caller has changed an
    /// item of that key during its turn (G424).
    Q23 ITEMS_START_IN_ORDER: OneStore,
    /// After the faults, an item does not wait beside a free place of its key (G424, G425).
    Q24 ROOM_IS_USED: Alone,
}

/// How long it may take to fill a free place.
const FILL: Duration = Duration::from_millis(500);

/// What the referee remembers about the limits of keys.
#[derive(Debug, Default)]
pub(super) struct KeyLimits {
    /// The limits of each key, in the order in which they were stored.
    limits: BTreeMap<String, Vec<u64>>,
    /// For each item that was claimed at its place, how many limits its key had had by then.
    starts: BTreeMap<String, usize>,
    /// For each claim, the start of its item and that number at its own commit.
    claims: BTreeMap<(String, u64), [usize; 2]>,
    /// Since when each key has had both a free place and an item for it.
    unused_room: BTreeMap<&'static str, u64>,
}

impl KeyLimits {
    /// The most handlers that `key` may have with the one of this claim.
    pub(super) fn of_claim(&self, key: &str, id: &str, token: u64) -> u64 {
        let Some([start, claim]) = self.claims.get(&(id.to_owned(), token)) else { return 1 };
        let highest = |since: usize| self.limits[key][since - 1..].iter().copied().max().unwrap_or(1);
        // A retry keeps its place under a lower limit, but not in a pause.
        if highest(*claim) == 0 { 0 } else { highest(*start) }
    }
}

impl Node<Worker> {
    pub(super) async fn change_key_limits(self) {
        let work = &self.own.work;
        while self.calls_after(6_000).await && !self.is_healed() {
            match self.one_of(&[None, Some(0), Some(1), Some(2), Some(2), Some(3), Some(4)]) {
                Some(most @ 1..) if self.chance(200) => self.ask(work.set_default_key_limit(most)).await,
                most => self.ask(work.set_key_limit(self.one_of(&ALL), most)).await,
            };
        }
        self.sleep(self.until_calm()).await;
        while self.end_pauses().await.is_err() {
            self.rest(100, 500).await;
        }
    }

    async fn end_pauses(&self) -> Result<(), Error> {
        for (key, _) in self.own.work.key_limits().await?.into_iter().filter(|(_, most)| *most == 0) {
            self.own.work.set_key_limit(&key, Some(2)).await?;
        }
        Ok(())
    }
}

impl Referee {
    /// Follows a commit or a rollback, which has changed the items from `before` to `after`.
    pub(super) fn read_keys(&self, notes: &mut KeyLimits, before: &Items, after: &Items, is_rollback: bool) {
        for key in ALL {
            let limit = self.choices().set.key_limit(self, key).unwrap_or(1);
            let limits = notes.limits.entry(key.to_owned()).or_default();
            if limits.last() != Some(&limit) {
                limits.push(limit);
            }
            let count = limits.len();
            for (id, item) in self.queue(after, key) {
                note_start(notes, id, before.get(id), item, count, is_rollback);
            }
            let ready = || self.queue(after, key).filter(|(_, item)| item.has_turn());
            if ready().any(|(id, item)| before.get(id).is_some_and(|was| is_edited(was, item))) {
                for (id, _) in ready() {
                    notes.starts.entry(id.clone()).or_insert(count);
                }
            }
            self.check_order(notes, key, after);
            self.check_room(notes, key, limit, after);
        }
    }

    fn check_order(&self, notes: &KeyLimits, key: &str, items: &Items) {
        let claimed = self.queue(items, key).filter(|(_, item)| matches!(item.state, State::Claimed { .. }));
        let Some((id, last)) = claimed.max_by_key(|(_, item)| item.position) else { return };
        let passed = self.queue(items, key).find(|(other, item)| {
            item.is_open() && item.position < last.position && !notes.starts.contains_key(*other)
        });
        self.require(
            passed.is_none(),
            format_args!("{ITEMS_START_IN_ORDER}: {id} is {last:?} before {passed:?}"),
        );
    }

    fn check_room(&self, notes: &mut KeyLimits, key: &'static str, limit: u64, items: &Items) {
        let now = self.world.now();
        let (waiting, admitted): (Vec<_>, Vec<_>) =
            self.queue(items, key).partition(|(_, item)| item.is_open() && !item.has_turn());
        let all_run = admitted.iter().all(|(_, item)| matches!(item.state, State::Claimed { .. }));
        // A cancelled item keeps its place for a while, and a broken node cannot report its claims.
        let is_excused = !self.choices().set.entries(self, "interrupted").is_empty()
            || (0..self.plan.nodes).any(|node| self.is_broken(node));
        let has_room = (1..limit).contains(&(admitted.len() as u64)) && all_run && !is_excused;
        if let Some(since) = notes.unused_room.get(key) {
            // The turns of a crashed worker wait for the end of its session.
            let due = self.calm_at().max(self.crashes_noticed_at()).max(*since);
            self.require(
                now <= due + nanos(FILL),
                format_args!("{ROOM_IS_USED}: {key} has had a free place since {since}"),
            );
        }
        if has_room && !waiting.is_empty() {
            notes.unused_room.entry(key).or_insert(now);
        } else {
            notes.unused_room.remove(key);
        }
    }
}

/// Whether a caller has replaced or postponed an item that was ready.
fn is_edited(was: &Stored, item: &Stored) -> bool {
    let waits = |item: &Stored| matches!(item.state, State::Waiting { .. });
    was.has_turn() && waits(was) && waits(item) && was != item
}

/// Notes whether `item` has started. Its key has had `count` limits so far.
fn note_start(
    notes: &mut KeyLimits,
    id: &str,
    was: Option<&Stored>,
    item: &Stored,
    count: usize,
    is_rollback: bool,
) {
    let was = was.filter(|was| (&was.key, was.position) == (&item.key, item.position));
    if is_rollback {
        // What has happened to the item before is no longer known.
        notes.starts.insert(id.to_owned(), 1);
    } else if was.is_none() {
        notes.starts.remove(id);
    }
    if let State::Claimed { token } = item.state {
        let start = *notes.starts.entry(id.to_owned()).or_insert(count);
        // A worker that keeps an item replaces its claim without reading the limits. As for any poll of a
        // kept item, it learns of a pause by its watch.
        let replaced = match was.map(|was| &was.state) {
            Some(State::Claimed { token }) => notes.claims.get(&(id.to_owned(), *token)),
            _ => None,
        };
        let claimed_at = replaced.map_or(count, |[_, claimed_at]| *claimed_at);
        notes.claims.entry((id.to_owned(), token)).or_insert([start, claimed_at]);
    }
}
