//! A work-set as operators see it.

use std::collections::BTreeMap;
use std::ops::Bound;

use serde::Serialize;

use super::collections::Collections;
use super::item::known;
use super::key_report::{LimitedKey, limited_keys};
use super::lists::Bundle;
use super::moving::is_copied;
use super::queues::Parked;
use super::record::{self, Keeping, Record, Stage};
use super::{OnDeadLetter, PastAttempt, Settings, Stats, settings};
use crate::error::Error;
use crate::names::Name;
use crate::report::{Paged, Reading, each};
use crate::spi::{Entry, Order, Page};
use crate::time::Timestamp;
use crate::token::Token;

/// A work-set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct WorkSetInfo {
    /// How many items are in each state.
    pub counts: Stats,
    /// Whether an operator has paused the work-set.
    pub paused: bool,
    /// The limits, and the retention of dead letters. `None` if they cannot be read.
    pub settings: Option<Settings>,
    /// The processes that add or claim items.
    pub workers: Vec<Worker>,
    /// The keys whose items wait for a dead letter: the first hundred, by the ids of those.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub blocked_keys: Vec<BlockedKey>,
    /// The keys whose items wait for the handler of a cancelled or removed item: the first hundred.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub interrupted_keys: Vec<InterruptedKey>,
    /// The keys with [limits](super::WorkSet::set_key_limit) of their own, and those with items
    /// under a default above one: the first hundred.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub limited_keys: Vec<LimitedKey>,
}

/// A key whose items do not run until the handler of a cancelled or removed item has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct InterruptedKey {
    /// The key.
    pub key: String,
    /// The id of that item.
    pub id: String,
    /// The process that runs the handler.
    pub worker: Worker,
    /// When the item was cancelled or removed. `None` if an earlier release did that.
    pub since: Option<Timestamp>,
}

/// A key whose items do not run until its dead letter is redriven, replaced or removed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct BlockedKey {
    /// The key.
    pub key: String,
    /// The id of the dead letter.
    pub id: String,
}

/// How many blocked keys a report has at most.
pub(crate) const BLOCKED_KEYS: usize = 100;

/// A process that uses a work-set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Worker {
    /// The node of the process. `None` if it has just ended, or if the backend cannot list nodes.
    pub node: Option<String>,
    /// The session of the process.
    pub session: String,
    /// How many items the process [keeps](super::WorkSet::keep), as of up to ten seconds ago. `None`
    /// if it keeps none and may keep none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kept: Option<u32>,
    /// How many it may keep. `None` without the option, and during a drain, a pause or a limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub keep_limit: Option<u32>,
}

/// The state of an item.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum ItemState {
    /// The item can be claimed.
    Ready,
    /// The item can be claimed once it is due. [`Stats`] counts it as ready.
    Delayed,
    /// A worker holds the item.
    Claimed,
    /// The item was completed.
    Done,
    /// The item is a dead letter.
    Dead,
    /// The item was cancelled. [`Stats`] counts it as done.
    Cancelled,
    /// The item waits for an earlier item of its key. [`Stats`] counts it as ready.
    Queued,
}

/// An item without its payload. [`WorkSet::get`](crate::work_set::WorkSet::get) reads the payload.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ItemInfo {
    /// The id of the item.
    pub id: String,
    /// The state of the item.
    pub state: ItemState,
    /// The key of the item. A done item has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The worker that holds the item. `None` for a claimed item means that its worker has vanished.
    /// Another one takes the item back, after the outage tolerance if there is one.
    pub worker: Option<Worker>,
    /// Whether the item is claimed because its worker [keeps](super::WorkSet::keep) it between polls.
    /// Its attempts, reason and history are then those of its last write.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub kept: bool,
    /// The token of the claim that holds the item, or that completed it.
    pub token: Option<Token>,
    /// How often the item was claimed, the present claim included.
    pub attempts: u32,
    /// An item with a higher priority is claimed first.
    pub priority: i8,
    /// When the item is due, if it was delayed.
    pub due: Option<Timestamp>,
    /// When the item was [added](super::Seen::added).
    pub added: Option<Timestamp>,
    /// When the attempt [began](super::Seen::started) that has completed it.
    pub started: Option<Timestamp>,
    /// When the item was completed or cancelled, or became a dead letter.
    pub ended: Option<Timestamp>,
    /// The reason of the last failure.
    pub reason: Option<String>,
    /// The [last attempts](super::Seen::history), the newest first.
    pub history: Vec<PastAttempt>,
}

/// An id in a claim list. The claim stands while the item is still open in `list`.
pub(super) struct Claimed {
    pub(super) list: Name,
    pub(super) worker: Option<Worker>,
    pub(super) token: Token,
}

/// The claims by id. An item that was given back and claimed again can stand in several claim
/// lists.
type Claims = BTreeMap<Name, Vec<Claimed>>;

pub(crate) async fn read(reading: &Reading, name: &Name) -> Result<Option<WorkSetInfo>, Error> {
    let (stored, collections) = settings::read(reading, name).await?;
    let tallies = reading.all(&collections.tallies).await?;
    let workers: Vec<Worker> = workers(reading, &collections).await?.into_values().collect();
    let paused = reading.commands().await?.iter().any(|command| command.pauses(name.as_str()));
    let is_there = paused || stored.is_some() || !tallies.is_empty() || !workers.is_empty();
    let limited_keys = Box::pin(limited_keys(reading, &collections, stored.as_ref())).await?;
    let settings = stored.map_or(Some(Settings::default()), |entry| Settings::decode(&entry).ok());
    let blocked_keys = blocked_keys(reading, &collections, settings).await?;
    let counts = Stats::of(&tallies);
    let interrupted_keys = interrupted_keys(reading, &collections).await?;
    Ok(is_there.then_some(WorkSetInfo {
        counts,
        paused,
        settings,
        workers,
        blocked_keys,
        interrupted_keys,
        limited_keys,
    }))
}

/// A key whose handler has ended or died is left out, because the next worker frees it.
pub(super) async fn interrupted_keys(
    reading: &Reading,
    collections: &Collections,
) -> Result<Vec<InterruptedKey>, Error> {
    let Some(queues) = collections.queues() else { return Ok(Vec::new()) };
    let entries = reading.page(&queues.interrupted, Page::by_name(BLOCKED_KEYS)).await?.items;
    let claims =
        if entries.is_empty() { Claims::new() } else { Box::pin(claims(reading, collections)).await? };
    let describe = |Parked { turn, id, list, at }| {
        let claim = claims.get(&id)?.iter().find(|claim| Some(&claim.list) == list.as_ref())?;
        let worker = claim.worker.clone()?;
        let since = at.map(Timestamp::from_millis);
        Some(InterruptedKey { key: turn.key.to_string(), id: id.to_string(), worker, since })
    };
    Ok(entries.iter().filter_map(|entry| Parked::decode(entry.value())).filter_map(describe).collect())
}

/// If the settings skip dead letters, a key is blocked only until a worker notices.
pub(super) async fn blocked_keys(
    reading: &Reading,
    collections: &Collections,
    settings: Option<Settings>,
) -> Result<Vec<BlockedKey>, Error> {
    let blocks = settings.is_some_and(|settings| settings.keys == Some(OnDeadLetter::Block));
    if !blocks {
        return Ok(Vec::new());
    }
    let Some(queues) = collections.queues() else { return Ok(Vec::new()) };
    let entries = reading.page(&queues.blocked, Page::by_name(BLOCKED_KEYS)).await?.items;
    let parked = entries.iter().filter_map(|entry| Parked::decode(entry.value()));
    Ok(parked.map(|it| BlockedKey { key: it.turn.key.to_string(), id: it.id.to_string() }).collect())
}

async fn workers(reading: &Reading, collections: &Collections) -> Result<BTreeMap<Name, Worker>, Error> {
    let mut workers = BTreeMap::new();
    for entry in reading.all(&collections.workers).await? {
        let Some(session) = entry.owner().map(ToString::to_string) else { continue };
        let node = reading.process_of(&session).await?.map(|process| process.node.clone());
        let Keeping { most, items, .. } = record::Worker::decode(entry.value()).unwrap_or_default().keeping;
        let kept = (most > 0 || items > 0).then_some(items);
        let keep_limit = (most > 0).then_some(most);
        workers.insert(entry.key().name().clone(), Worker { node, session, kept, keep_limit });
    }
    Ok(workers)
}

pub(super) async fn claims(reading: &Reading, collections: &Collections) -> Result<Claims, Error> {
    let bundles = reading.all(&collections.claims).await?;
    let mut claims = Claims::new();
    if bundles.is_empty() {
        return Ok(claims);
    }
    let workers = workers(reading, collections).await?;
    for entry in bundles {
        let bundle = Bundle::decode(entry.value()).unwrap_or_default();
        let worker = bundle.holder(entry.key().name()).and_then(|worker| workers.get(&worker));
        let token = reading.token(entry.created().as_u64());
        for (list, id) in bundle.items() {
            claims.entry(id.clone()).or_default().push(Claimed {
                list: list.clone(),
                worker: worker.cloned(),
                token,
            });
        }
    }
    Ok(claims)
}

/// Reads up to `limit` ids behind `after`. Claimed and dead items have an index of their own.
pub(crate) async fn items(
    reading: &Reading,
    name: &Name,
    state: Option<ItemState>,
    after: Option<Name>,
    limit: usize,
) -> Result<Paged<ItemInfo>, Error> {
    let (_, collections) = settings::read(reading, name).await?;
    let page = Page::new(Order::Name { after: after.clone() }, limit);
    let claims = claims(reading, &collections).await?;
    let Paged { items: entries, next } = match state {
        Some(ItemState::Claimed) => {
            let mut rest = claims.range((after.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded));
            let ids: Vec<&Name> = rest.by_ref().take(page.limit()).map(|(id, _)| id).collect();
            let next = rest.next().and(ids.last()).map(ToString::to_string);
            Paged { items: by_id(reading, &collections, ids).await?, next }
        }
        Some(ItemState::Dead) => {
            let letters = reading.page(&collections.dead, page).await?;
            let ids = letters.items.iter().map(|letter| letter.key().name()).collect();
            Paged { items: by_id(reading, &collections, ids).await?, next: letters.next }
        }
        _ => reading.page(&collections.items, page).await?,
    };
    let items = entries.iter().map(|entry| item(reading, entry, &claims));
    Ok(Paged { items: items.filter(|item| state.is_none_or(|state| state == item.state)).collect(), next })
}

/// The claimed items of the nodes for which `is_meant` holds.
pub(crate) async fn claimed_by(
    reading: &Reading,
    name: &Name,
    is_meant: &(dyn Fn(&str) -> bool + Sync),
) -> Result<Vec<ItemInfo>, Error> {
    let (_, collections) = settings::read(reading, name).await?;
    let mut claims = claims(reading, &collections).await?;
    claims.retain(|_, claims| {
        claims.retain(|claim| {
            claim.worker.as_ref().and_then(|worker| worker.node.as_deref()).is_some_and(is_meant)
        });
        !claims.is_empty()
    });
    let entries = by_id(reading, &collections, claims.keys().collect()).await?;
    Ok(entries
        .iter()
        .map(|entry| item(reading, entry, &claims))
        .filter(|item| item.worker.is_some())
        .collect())
}

/// Those of these items that are dead letters, in the same order.
pub(super) async fn dead_items(
    reading: &Reading,
    collections: &Collections,
    ids: Vec<&Name>,
) -> Result<Vec<ItemInfo>, Error> {
    let entries = by_id(reading, collections, ids).await?;
    let items = entries.iter().map(|entry| item(reading, entry, &Claims::new()));
    Ok(items.filter(|item| item.state == ItemState::Dead).collect())
}

pub(super) async fn by_id(
    reading: &Reading,
    collections: &Collections,
    ids: Vec<&Name>,
) -> Result<Vec<Entry>, Error> {
    let wanted: Vec<_> = ids.into_iter().map(|id| collections.items.key(id.clone())).collect();
    Ok(each(&wanted, |key| Box::pin(reading.one(key))).await?.into_iter().flatten().collect())
}

fn item(reading: &Reading, entry: &Entry, claims: &Claims) -> ItemInfo {
    let id = entry.key().name();
    let record = Record::view(entry);
    let claim = claims.get(id).into_iter().flatten().find(|claim| record.is_open_in(&claim.list));
    let is_queued = record.is_queued();
    let open = ItemInfo {
        id: id.to_string(),
        state: ItemState::Ready,
        key: record.key().map(ToString::to_string),
        worker: claim.and_then(|claim| claim.worker.clone()),
        kept: claim.is_some() && record.is_kept(),
        token: claim.map(|claim| claim.token),
        attempts: record.claims.saturating_add(claim.is_some().into()),
        priority: record.priority,
        due: None,
        added: known(record.times.added),
        started: known(record.times.started),
        ended: None,
        history: record.history.attempts(),
        reason: Some(record.reason).filter(|reason| !reason.is_empty()),
    };
    match record.stage {
        Stage::Open { due } if claim.is_some() => {
            ItemInfo { state: ItemState::Claimed, due: known(due), ..open }
        }
        Stage::Open { due } if is_queued => ItemInfo { state: ItemState::Queued, due: known(due), ..open },
        Stage::Open { due } if known(due) > Some(reading.began()) => {
            ItemInfo { state: ItemState::Delayed, due: known(due), ..open }
        }
        Stage::Open { due } => ItemInfo { due: known(due), ..open },
        Stage::Done { at, token: Stage::CANCELLED, .. } => {
            ItemInfo { state: ItemState::Cancelled, ended: known(at), ..open }
        }
        Stage::Done { at, token, .. } => {
            let token = if is_copied(entry) { Token::new(token) } else { reading.token(token) };
            ItemInfo { state: ItemState::Done, token: Some(token), ended: known(at), ..open }
        }
        Stage::Dead { at } => ItemInfo { state: ItemState::Dead, ended: known(at), ..open },
    }
}
