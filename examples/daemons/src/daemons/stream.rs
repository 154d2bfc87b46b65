//! Server-sent events at `GET /events`: each trigger, and the end of each execution.
//!
//! All nodes read the same table, so a client that sends its `Last-Event-ID` can resume at any
//! node. Without that header it starts with the next event. The stream accepts the same users as
//! the API.
//!
//! If the collector has deleted events that the client has not seen, the client gets an event
//! `gap`. After a restore of the database, a client's id can be beyond the newest event. That
//! client also gets a `gap`, and continues from the newest event.

use std::convert::Infallible;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use axum::Router;
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, Request, StatusCode};
use axum::response::IntoResponse;
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::routing::get;
use futures_util::{StreamExt as _, stream};
use ha::group::Group;
use serde_json::json;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::api::{Refusal, only_for_users};
use super::http::Client;
use super::{RETRY_DELAY, records};
use crate::service::Service;
use crate::sql;

/// How often a node polls for new events, once for all its clients.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How often a node sends a keep-alive to an idle client.
const KEEP_ALIVE: Duration = Duration::from_millis(500);
/// A client moves to another node after this much silence.
const SILENCE: Duration = Duration::from_secs(2);
/// The cursor that holds the id of the last deleted event.
pub(super) const DELETED: &str = "deleted events";

/// Runs the daemon.
///
/// # Errors
/// When the table `[api]` cannot be read, or the store refuses this node.
pub async fn run(service: Service) -> Result<()> {
    let (newest, changes) = watch::channel(Some(0));
    let routes = only_for_users(&service, Router::new().route("/events", get(events)))?
        .with_state((service.clone(), changes));
    let poll = async {
        loop {
            // `None` ends the streams, so that the clients move to a node that can read.
            let seq = newest_event(&service).await.ok();
            newest.send_if_modified(|known| std::mem::replace(known, seq) != seq);
            sleep(POLL_INTERVAL).await;
        }
    };
    service.serve(routes, None, service.until_stopped(poll)).await
}

async fn newest_event(service: &Service) -> Result<u64> {
    match service.database.first(sql!("SELECT seq FROM events ORDER BY seq DESC LIMIT 1")).await? {
        Some(newest) => Ok(newest.number(0)),
        None => deleted(service).await,
    }
}

async fn deleted(service: &Service) -> Result<u64> {
    Ok(records::cursor(service, DELETED).await?.map(|seq| seq.parse()).transpose()?.unwrap_or(0))
}

async fn events(
    State((service, newest)): State<(Service, watch::Receiver<Option<u64>>)>,
    headers: HeaderMap,
) -> Result<impl IntoResponse, Refusal> {
    let latest = newest_event(&service).await?;
    let seen = match headers.get("last-event-id") {
        Some(id) => String::from_utf8_lossy(id.as_bytes())
            .parse()
            .context("Last-Event-ID is not the id of an event")
            .map_err(|error| Refusal(StatusCode::BAD_REQUEST, error))?,
        None => latest,
    };
    let last = seen.min(latest);
    let pages = stream::unfold(Reader { service, newest, last }, async |mut reader| {
        let stopping = reader.service.stopping.clone();
        // An error ends the stream, and the client resumes at a node that can read.
        let page = stopping.run_until_cancelled(reader.next_page()).await?.ok()?;
        Some((stream::iter(page), reader))
    });
    // A message with only an id is not an event. It lets a client resume before it has seen one.
    let first = if seen > latest { gap(seen, latest) } else { Event::default().id(last.to_string()) };
    let events = stream::iter([first]).chain(pages.flatten());
    Ok(Sse::new(events.map(Ok::<_, Infallible>)).keep_alive(KeepAlive::new().interval(KEEP_ALIVE)))
}

fn gap(after: u64, through: u64) -> Event {
    let data = json!({ "after": after, "through": through }).to_string();
    Event::default().id(through.to_string()).event("gap").data(data)
}

/// The position of one client in the stream.
struct Reader {
    service: Service,
    newest: watch::Receiver<Option<u64>>,
    last: u64,
}

impl Reader {
    async fn next_page(&mut self) -> Result<Vec<Event>> {
        let last = self.last;
        loop {
            let newest = self.newest.borrow_and_update().context("the database is away")?;
            if newest > last {
                break;
            }
            // The shared poll can be stale, so only a fresh read proves that the database was
            // rolled back.
            if newest < last {
                let newest = newest_event(&self.service).await?;
                if newest < last {
                    self.last = newest;
                    return Ok(vec![gap(last, newest)]);
                }
            }
            self.newest.changed().await?;
        }
        let query = "SELECT seq, kind, body FROM events WHERE seq > $1 ORDER BY seq LIMIT 200";
        let rows = self.service.database.read(sql!(query, last)).await?;
        // Read the cursor after the rows, so that a deletion between the two reads is noticed.
        let deleted = deleted(&self.service).await?;
        if deleted > last {
            self.last = deleted;
            return Ok(vec![gap(last, deleted)]);
        }
        self.last = rows.last().context("the database has lost events")?.number(0);
        let events = rows
            .iter()
            .map(|row| Event::default().id(row.number(0).to_string()).event(row.text(1)).data(row.text(2)));
        Ok(events.collect())
    }
}

/// An event as a client gets it.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Received {
    /// The id of the event.
    pub id: u64,
    /// `trigger`, `execution` or `gap`.
    pub kind: String,
    /// The event's JSON.
    pub data: String,
    /// The node that sent the event.
    pub node: String,
}

/// Follows the stream as a client: calls `receive` for each event after the id `after`, for ever.
/// It finds the nodes in `group`, and switches when its node fails or falls silent. It sends no
/// key.
///
/// # Errors
/// When the coordinator of the group is shut down.
pub async fn follow(group: &Group, mut after: u64, mut receive: impl FnMut(Received)) -> Result<()> {
    let client = Client::new(SILENCE);
    loop {
        let view = group.wait_until(|view| view.available().next().is_some()).await?;
        for member in view.available() {
            if let Err(error) = listen(&client, member, &mut after, &mut receive).await {
                tracing::info!("leaving {} after event {after}: {error:#}", member.node);
            }
        }
        sleep(RETRY_DELAY).await;
    }
}

async fn listen(
    client: &Client,
    member: &ha::group::Member,
    after: &mut u64,
    receive: &mut impl FnMut(Received),
) -> Result<()> {
    let url = format!("http://{}/events", member.address.as_deref().context("the node has no address")?);
    let answer = client.open(Request::get(url).header("last-event-id", *after).body(Body::empty())?).await?;
    ensure!(answer.status().is_success(), "the node answered {}", answer.status());
    let (mut chunks, mut buffer) = (answer.into_body().into_data_stream(), Vec::new());
    while let Some(chunk) = timeout(SILENCE, chunks.next()).await.context("the node is silent")? {
        buffer.extend_from_slice(&chunk?);
        while let Some(end) = buffer.windows(2).position(|pair| pair == b"\n\n") {
            let block = String::from_utf8(buffer.drain(..end + 2).collect())?;
            let field = |name| block.lines().find_map(|line| line.strip_prefix(name)).map(str::to_owned);
            if let (Some(id), Some(kind), Some(data)) = (field("id: "), field("event: "), field("data: ")) {
                *after = id.parse()?;
                receive(Received { id: *after, kind, data, node: member.node.clone() });
            }
        }
    }
    Ok(())
}
