//! What runs and waits for the keys of a work-set, as operators see it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::Serialize;

use super::collections::Collections;
use super::item::known;
use super::key_limits::KeyLimits;
use super::queues::{InQueue, PAGE, Parked, Place, Queues, Tail};
use super::record::{Record, Stage};
use super::report::{Worker, by_id, claims};
use super::window::Window;
use crate::error::Error;
use crate::names::Name;
use crate::report::{Reading, each};
use crate::spi::{Entry, Page};
use crate::time::Timestamp;

/// How many keys a report has at most.
const KEYS: usize = 100;
/// A report reads about this many waiting items, to leave out those that were cancelled or removed.
const EXACT_ITEMS: u64 = 256;
/// The search for a long wait looks at the keys of so many claims, the oldest first.
const OLDEST_CLAIMS: usize = 16;
/// It passes over so many cancelled items of each key.
const DEPTH: u64 = 4;

/// A key with a [limit](super::WorkSet::set_key_limit).
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct LimitedKey {
    /// The key.
    pub key: String,
    /// How many of its items may run at once. Zero means that it is paused.
    pub limit: u32,
    /// How many of its items are claimed.
    pub running: u64,
    /// How many wait: for their turn, for a worker, or for a retry. In a long queue, this includes items
    /// that were cancelled or removed while they waited.
    pub waiting: u64,
}

/// An item that waits for a running item of its key.
#[derive(Debug)]
pub(crate) struct KeyWait {
    pub(crate) key: Name,
    /// When the waiting item was added, or became due.
    pub(crate) since: Timestamp,
    /// The id of the running item, and its worker.
    pub(crate) running: Name,
    pub(crate) worker: Worker,
}

/// A claimed item with a key.
struct Running {
    id: Name,
    queue: InQueue,
    worker: Option<Worker>,
}

/// The keys with limits of their own, and then those that run several items under the default.
pub(super) async fn limited_keys(
    reading: &Reading,
    collections: &Collections,
    settings: Option<&Entry>,
) -> Result<Vec<LimitedKey>, Error> {
    let limits = KeyLimits::in_settings(settings);
    let Some(queues) = collections.queues() else { return Ok(Vec::new()) };
    if !limits.are_used() {
        return Ok(Vec::new());
    }
    let mut keys = BTreeSet::from_iter(limits.keys().take(KEYS));
    for tail in reading.page(&queues.tails, Page::by_name(KEYS)).await?.items {
        if keys.len() < KEYS && limits.of_key(tail.key().name()) != 1 {
            keys.insert(tail.key().name().clone());
        }
    }
    let running = running(reading, collections, usize::MAX).await?;
    let blocked = reading.page(&queues.blocked, Page::by_name(Page::MAX_LIMIT)).await?.items;
    let blocked = Vec::from_iter(blocked.iter().filter_map(|entry| Parked::decode(entry.value())));
    let keys = Vec::from_iter(keys);
    let found = each(&keys, |key| Box::pin(Queue::read(reading, queues, key))).await?;
    let mut budget = EXACT_ITEMS;
    let mut report = Vec::new();
    for (key, queue) in keys.iter().zip(found) {
        let running = running.iter().filter(|it| it.queue.key == *key).count() as u64;
        let dead = blocked.iter().filter(|it| it.turn.key == *key).count() as u64;
        let open = match queue {
            Some(queue) => queue.count(reading, collections, &mut budget).await?,
            None => 0,
        };
        let waiting = open.saturating_sub(running + dead);
        report.push(LimitedKey { key: key.to_string(), limit: limits.of_key(key), running, waiting });
    }
    Ok(report)
}

/// Finds an item that has waited for its key for at least `least`. Paused keys are left out.
pub(super) async fn long_wait(
    reading: &Reading,
    collections: &Collections,
    settings: Option<&Entry>,
    least: Duration,
) -> Result<Option<KeyWait>, Error> {
    let Some(queues) = collections.queues() else { return Ok(None) };
    let limits = KeyLimits::in_settings(settings);
    let mut seen = BTreeSet::new();
    for Running { id, queue: InQueue { key, place }, worker } in
        running(reading, collections, OLDEST_CLAIMS).await?
    {
        if limits.of_key(&key) > 0
            && let Some(worker) = worker
            && let Place::Admitted { position, .. } = place
            && seen.insert(key.clone())
            && let Some(queue) = Queue::read(reading, queues, &key).await?
            && let Some(since) = queue.waits_since(position, reading, collections).await?
            && reading.began().saturating_since(since) >= least
        {
            return Ok(Some(KeyWait { key, since, running: id, worker }));
        }
    }
    Ok(None)
}

/// The items with keys among the `most` oldest claims, the oldest first.
async fn running(reading: &Reading, collections: &Collections, most: usize) -> Result<Vec<Running>, Error> {
    let claims = Box::pin(claims(reading, collections)).await?;
    let mut ids = Vec::from_iter(claims.keys());
    ids.sort_by_key(|id| claims[*id].iter().map(|claim| claim.token).max());
    let mut running = Vec::new();
    // A claim list still names the items of it that have ended.
    for ids in ids.chunks(most.min(Page::MAX_LIMIT)).take(OLDEST_CLAIMS) {
        for entry in by_id(reading, collections, ids.to_vec()).await? {
            let id = entry.key().name();
            let record = Record::view(&entry);
            if let Some(claim) = claims[id].iter().find(|claim| record.is_open_in(&claim.list))
                && let Some(queue) = record.queue
            {
                running.push(Running { id: id.clone(), queue, worker: claim.worker.clone() });
            }
        }
        if running.len() >= most {
            break;
        }
    }
    Ok(running)
}

/// The queue of a key.
struct Queue<'a> {
    queues: &'a Queues,
    key: &'a Name,
    tail: Tail,
    window: Option<Window>,
}

impl<'a> Queue<'a> {
    /// Returns `None` if the key has no items.
    async fn read(reading: &Reading, queues: &'a Queues, key: &'a Name) -> Result<Option<Self>, Error> {
        let tail = reading.one(&queues.tails.key(key.clone())).await?;
        let Some(tail) = tail.and_then(|entry| Tail::decode(entry.value())) else { return Ok(None) };
        let window = reading.one(&queues.windows.key(key.clone())).await?;
        Ok(Some(Self { queues, key, tail, window: window.and_then(|entry| Window::decode(entry.value())) }))
    }

    /// Counts the items that have a turn, or wait for one. It reads them if the `budget` allows that.
    async fn count(
        &self,
        reading: &Reading,
        collections: &Collections,
        budget: &mut u64,
    ) -> Result<u64, Error> {
        let (turns, from) = match &self.window {
            Some(window) => (window.slots.len() as u64, window.next),
            None => (1, self.first_stored(reading).await?),
        };
        let positions = self.tail.end().saturating_sub(from);
        if positions <= *budget {
            *budget -= positions;
            return Ok(turns + self.waiting(from, positions, reading, collections).await?.len() as u64);
        }
        if self.window.is_some() {
            return Ok(turns + positions);
        }
        // The turn may be anywhere in the first page.
        let first = positions.min(PAGE);
        Ok(turns + self.waiting(from, first, reading, collections).await?.len() as u64 + positions - first)
    }

    /// The first position whose id is still stored. Pages are deleted from the front, as their
    /// turns are given.
    async fn first_stored(&self, reading: &Reading) -> Result<u64, Error> {
        let mut pages = 0..self.tail.start / PAGE;
        while !pages.is_empty() {
            let middle = pages.start.midpoint(pages.end);
            if reading.one(&self.queues.page(self.key, middle * PAGE)).await?.is_some() {
                pages.end = middle;
            } else {
                pages.start = middle + 1;
            }
        }
        Ok(pages.start * PAGE)
    }

    /// Since when the first waiting item could have run. The item at the position `running` has a turn.
    async fn waits_since(
        &self,
        running: u64,
        reading: &Reading,
        collections: &Collections,
    ) -> Result<Option<Timestamp>, Error> {
        let from = self.window.as_ref().map_or(running.saturating_add(1), |window| window.next);
        let waiting = self.waiting(from, DEPTH, reading, collections).await?;
        Ok(waiting.first().and_then(|record| {
            let Stage::Open { due } = record.stage else { return None };
            known(record.times.added.max(due))
        }))
    }

    /// The items that wait at `count` positions `from` this one on, in their order.
    async fn waiting(
        &self,
        from: u64,
        count: u64,
        reading: &Reading,
        collections: &Collections,
    ) -> Result<Vec<Record>, Error> {
        let positions = from..from.saturating_add(count).min(self.tail.end());
        let mut ids = BTreeMap::new();
        for start in BTreeSet::from_iter(positions.clone().map(|position| position - position % PAGE)) {
            let page = if start < self.tail.start {
                let entry = reading.one(&self.queues.page(self.key, start)).await?;
                entry.and_then(|entry| Tail::decode(entry.value())).unwrap_or_default()
            } else {
                self.tail.clone()
            };
            ids.extend((start..).zip(page.ids).filter(|(position, _)| positions.contains(position)));
        }
        let entries = by_id(reading, collections, Vec::from_iter(BTreeSet::from_iter(ids.values()))).await?;
        let mut waiting = BTreeMap::new();
        for entry in entries {
            let record = Record::read(&entry);
            if let Some(InQueue { key, place: Place::Waiting(position) }) = &record.queue
                && key == self.key
                && ids.contains_key(position)
            {
                waiting.insert(*position, record);
            }
        }
        Ok(waiting.into_values().collect())
    }
}
