//! Reads the items and workers of a work-set on demand. There are too many to mirror.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use ha_core::Error;
use ha_core::inspect::{ItemInfo, ItemState};
use ha_core::work_set::{DeadLetterFilter, Seen, Status};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::shared::{Refusal, Shared, within};
use crate::thing::exact;

/// The timeout of a request, including the time it spends queued.
const PATIENCE: Duration = Duration::from_secs(10);
/// The timeout of a filtered request, which reads all dead letters.
const FILTER_PATIENCE: Duration = Duration::from_secs(60);
/// The default number of items per page.
const PAGE: usize = 25;
/// Most states have no index. A search by state scans at most this many pages of items, and then
/// reports where it stopped.
const SEARCH_PAGES: usize = 5;
const SEARCH_PAGE: usize = 500;

#[derive(Debug, Deserialize)]
pub(crate) struct WorkSetQuery {
    name: String,
}

#[derive(Debug, Deserialize)]
pub(crate) struct PageQuery {
    name: String,
    state: Wanted,
    after: Option<String>,
    limit: Option<usize>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct ItemQuery {
    name: String,
    id: String,
}

#[derive(Debug, Deserialize)]
pub(crate) struct DeadLetterQuery {
    name: String,
    filter: Filter,
    after: Option<String>,
}

/// A [`DeadLetterFilter`] in a request. A misspelt field must not select every item.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Filter {
    text: Option<String>,
    /// As in `hactl work-set dead-letters --reason`.
    pattern: Option<String>,
    older_than_ms: Option<u64>,
    newer_than_ms: Option<u64>,
    ids: Option<Vec<String>>,
    /// The time of the list that the user has seen. Ages count from it, and later dead letters are left out.
    as_of: Option<u64>,
}

impl Filter {
    pub(crate) fn build(&self, now: u64) -> DeadLetterFilter {
        let elapsed = self.as_of.map(|time| now.saturating_sub(time));
        let age_now = |age: u64| Duration::from_millis(age.saturating_add(elapsed.unwrap_or(0)));
        let older = self.older_than_ms.map(age_now).or(elapsed.map(Duration::from_millis));
        let newer = self.newer_than_ms.map(age_now);
        let filter = self.text.iter().fold(DeadLetterFilter::new(), |it, text| it.reason_contains(text));
        let filter = self.pattern.iter().fold(filter, |it, pattern| it.reason(pattern));
        let filter = older.into_iter().fold(filter, DeadLetterFilter::older_than);
        let filter = newer.into_iter().fold(filter, DeadLetterFilter::newer_than);
        self.ids.iter().fold(filter, DeadLetterFilter::ids)
    }
}

/// An [`ItemState`] in a request.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Wanted {
    Ready,
    Delayed,
    Queued,
    Claimed,
    Done,
    Dead,
    Cancelled,
}

/// Returns the workers and settings of a work-set.
pub(crate) async fn work_set(
    State(shared): State<Arc<Shared>>,
    Json(query): Json<WorkSetQuery>,
) -> Result<Json<Value>, Refusal> {
    let report = look_up(&shared, PATIENCE, shared.coordinator.inspect().work_set(&query.name)).await?;
    Ok(Json(exact(&report.found)))
}

pub(crate) async fn page(
    State(shared): State<Arc<Shared>>,
    Json(query): Json<PageQuery>,
) -> Result<Json<Value>, Refusal> {
    Ok(Json(look_up(&shared, PATIENCE, search(&shared, query)).await?))
}

pub(crate) async fn dead_letters(
    State(shared): State<Arc<Shared>>,
    Json(query): Json<DeadLetterQuery>,
) -> Result<Json<Value>, Refusal> {
    let inspect = shared.coordinator.inspect();
    let filter = query.filter.build(shared.now());
    let read = inspect.dead_letters(&query.name, &filter, query.after.as_deref(), PAGE);
    let report = look_up(&shared, FILTER_PATIENCE, read).await?;
    let mut page = exact(&report.found);
    page["as_of"] = report.as_of.time.as_millis().into();
    Ok(Json(page))
}

pub(crate) async fn one(
    State(shared): State<Arc<Shared>>,
    Json(query): Json<ItemQuery>,
) -> Result<Json<Value>, Refusal> {
    let work_set = shared.coordinator.work_set::<Box<RawValue>>(&query.name)?;
    let item = look_up(&shared, PATIENCE, work_set.get(&query.id)).await?;
    Ok(Json(item.map_or(Value::Null, |item| describe(&item, shared.access.shows_payloads))))
}

async fn look_up<T>(
    shared: &Shared,
    patience: Duration,
    read: impl Future<Output = Result<T, Error>>,
) -> Result<T, Error> {
    let in_turn = async {
        let _turn = shared.lookups.acquire().await;
        read.await
    };
    within(patience, Box::pin(in_turn)).await
}

async fn search(shared: &Shared, query: PageQuery) -> Result<Value, Error> {
    let most = query.limit.unwrap_or(PAGE).clamp(1, SEARCH_PAGE);
    let (state, limit) = match query.state {
        Wanted::Claimed => (ItemState::Claimed, most),
        Wanted::Dead => (ItemState::Dead, most),
        Wanted::Ready => (ItemState::Ready, SEARCH_PAGE),
        Wanted::Delayed => (ItemState::Delayed, SEARCH_PAGE),
        Wanted::Queued => (ItemState::Queued, SEARCH_PAGE),
        Wanted::Done => (ItemState::Done, SEARCH_PAGE),
        Wanted::Cancelled => (ItemState::Cancelled, SEARCH_PAGE),
    };
    let inspect = shared.coordinator.inspect();
    let mut items = Vec::<ItemInfo>::new();
    let mut next = query.after;
    for _ in 0..SEARCH_PAGES {
        let page = inspect.items(&query.name, Some(state), next.as_deref(), limit).await?.found;
        items.extend(page.items);
        next = page.next;
        if next.is_none() || items.len() >= most {
            break;
        }
    }
    if items.len() > most {
        items.truncate(most);
        next = items.last().map(|item| item.id.clone());
    }
    Ok(json!({ "items": exact(&items), "next": next }))
}

/// Payloads are sent as text, because JavaScript would round their numbers.
fn describe(item: &Seen<Box<RawValue>>, shows_payloads: bool) -> Value {
    let (state, result) = match item.status() {
        Status::Claimed => ("claimed", None),
        Status::Done(result) => ("done", Some(String::from_utf8_lossy(result.json()).into_owned())),
        Status::Dead(_) => ("dead", None),
        Status::Cancelled => ("cancelled", None),
        _ if item.is_queued() => ("queued", None),
        _ => ("ready", None),
    };
    let content = shows_payloads.then(|| {
        let payload = item.payload().map_or_else(
            |error| Some(error.to_string()),
            |payload| payload.map(|payload| payload.get().to_owned()),
        );
        json!({ "payload": payload, "headers": item.headers(), "result": result })
    });
    json!({
        "state": state, "priority": item.priority(), "due": item.due(), "attempts": item.attempts(),
        "failures": item.failures(), "abandonments": item.abandonments(), "reason": item.reason(),
        "history": item.history(), "key": item.key(), "content": content,
    })
}
