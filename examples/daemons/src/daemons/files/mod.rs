//! Keeps uploaded files on every host. The leader serves them, and `rsync` copies them.
//!
//! ```toml
//! [files]
//! folder = "/var/lib/platform/files"    # default: files
//! remote = "rsync://{host}/files"       # that folder on another host; {box} is its node name
//! rsync = ["rsync", "--fsync", "--timeout=10"]
//! max_bytes = 1_073_741_824
//! ```
//!
//! | request | effect |
//! |---|---|
//! | `PUT /files/NAME` | stores or replaces a file; a 2xx answer means that two hosts have it |
//! | `GET /files/NAME` | its content |
//! | `DELETE /files/NAME` | deletes it; any node accepts this |
//!
//! A node that does not lead answers 503. After a 503 the outcome is unknown, so send the request
//! again. Without `remote` there is only one host, and nothing is copied.
//!
//! Each upload becomes a *blob* with a new name, so a late copy can overwrite nothing. The table
//! `files` says which blob is current. The leader makes a blob current only after another host has
//! it, so each current blob survives the loss of one host. A new leader first fences off its
//! predecessor, then fetches all blobs that it lacks, and only then serves.

mod blobs;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow};
use axum::Router;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::get;
use ha::Grant;
use ha::election::Election;
use serde_json::json;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::api::{Answer, Refusal, absent, check, ok, only_for_users};
use super::records::{Writer, commit};
use super::retry_forever;
use crate::service::database::Change;
use crate::service::{Service, Span, now};
use crate::sql;
use blobs::Blobs;

/// The name of the group, of the election and of the fence.
const FILES: &str = "files";
/// How often each host compares its blobs with the table.
const INTERVAL: Duration = Duration::from_secs(1);
/// How long a replaced blob is kept. Copies and downloads of it can finish meanwhile.
const GRACE: Span = Span::seconds(3_600);

const RETIRE: &str = "UPDATE files SET replaced = $2 WHERE name = $1 AND replaced = 0";

#[derive(Debug)]
struct Files {
    service: Service,
    blobs: Blobs,
    /// The grant of the latest term in which this node has caught up.
    serving: watch::Sender<Option<Grant>>,
}

/// Runs the daemon.
///
/// # Errors
/// When its table or its folder cannot be used, or the store refuses this node.
pub async fn run(service: Service) -> Result<()> {
    let (blobs, election) = (Blobs::open(&service).await?, service.election(FILES)?);
    let files = Arc::new(Files { service: service.clone(), blobs, serving: watch::Sender::default() });
    let routes = Router::new().route("/files/{name}", get(download).put(upload).delete(delete));
    let routes = only_for_users(&service, routes)?.with_state(Arc::clone(&files));
    let work = async { tokio::try_join!(files.lead(&election), files.follow()).map(drop) };
    service.serve(routes, Some(&election), service.until_stopped(work)).await
}

impl Files {
    async fn lead(&self, election: &Election) -> Result<()> {
        loop {
            let leadership = election.campaign().await?;
            let caught_up = tokio::select! {
                biased;
                _ = leadership.lost() => continue,
                caught_up = self.take_over(&leadership) => caught_up,
            };
            if let Err(error) = caught_up {
                // Another host may be able to serve. The console shows the reason.
                drop(leadership.fail(&format!("cannot catch up: {error:#}")).await);
                sleep(INTERVAL).await;
                continue;
            }
            self.serving.send_replace(Some(leadership.grant()));
            leadership.lost().await;
        }
    }

    async fn take_over(&self, grant: &Grant) -> Result<()> {
        // The fence comes first. Otherwise the previous leader could add a row after the catch-up.
        commit(&self.service, Writer::of(&self.service, grant).fenced(FILES, &[])).await?;
        self.catch_up().await
    }

    /// Keeps this host current, so that a lost copy is replaced and a take-over is short.
    async fn follow(&self) -> Result<()> {
        loop {
            retry_forever(|| self.catch_up()).await;
            sleep(INTERVAL).await;
        }
    }

    /// Fetches the current blobs that this host lacks, and deletes those that were replaced.
    async fn catch_up(&self) -> Result<()> {
        let rows = self.service.database.read(sql!("SELECT name, blob, replaced FROM files")).await?;
        let (present, mut caught_up) = (self.blobs.list().await?, Ok(()));
        for row in rows {
            let (name, blob, replaced) = (row.text(0), row.text(1), row.number(2));
            if replaced == 0 && !present.contains(blob) {
                // One lost file must not keep this host from fetching the others.
                let fetched = self.blobs.fetch(blob).await.with_context(|| format!("cannot fetch {name:?}"));
                caught_up = caught_up.and(fetched);
            } else if replaced > 0 && replaced + GRACE.millis() < now() && present.contains(blob) {
                self.blobs.remove(blob).await;
            }
        }
        caught_up
    }

    fn grant(&self) -> Result<Grant> {
        let grant = self.serving.borrow().clone().filter(Grant::is_valid);
        grant.ok_or_else(|| anyhow!("{} does not lead, or has not caught up", self.service.node.node()))
    }
}

async fn upload(State(files): State<Arc<Files>>, Path(name): Path<String>, body: Body) -> Answer {
    check("the name", &name)?;
    let (grant, service) = (files.grant()?, &files.service);
    let blob = files.blobs.receive(body).await?;
    // Until it is current, the row counts as replaced, so the hosts delete a failed upload's blob.
    let (writer, began) = (Writer::of(service, &grant), now());
    let insert = "INSERT INTO files (blob, name, replaced, node, token, at) VALUES ($1, $2, $5, $3, $4, $5)";
    commit(service, Change::default().then(sql!(insert, &blob, &name, writer.node, writer.token, began)))
        .await?;
    let copy = timeout(GRACE.0 / 2, files.blobs.copy_to_another_box(&blob));
    copy.await.context("the copy to another box takes too long")??;
    let change = writer.fenced(FILES, &[]).then(sql!(RETIRE, &name, now()));
    commit(service, change.then(sql!("UPDATE files SET replaced = 0 WHERE blob = $1", &blob))).await?;
    Ok(ok(json!({ "name": name, "sha256": blobs::digest_of(&blob) })))
}

async fn download(State(files): State<Arc<Files>>, Path(name): Path<String>) -> Result<Body, Refusal> {
    check("the name", &name)?;
    let query = sql!("SELECT blob FROM files WHERE name = $1 AND replaced = 0", &name);
    let grant = files.grant()?;
    let row = files.service.database.first(query).await?.ok_or_else(|| absent("file", &name))?;
    // A successor may have stored the file meanwhile. Otherwise this host has lost the blob.
    let status =
        || if grant.is_valid() { StatusCode::INTERNAL_SERVER_ERROR } else { StatusCode::SERVICE_UNAVAILABLE };
    files.blobs.read(row.text(0)).await.map_err(|error| Refusal(status(), error))
}

async fn delete(State(files): State<Arc<Files>>, Path(name): Path<String>) -> Answer {
    check("the name", &name)?;
    if commit(&files.service, Change::default().then(sql!(RETIRE, &name, now()))).await? == 0 {
        return Err(absent("file", &name));
    }
    Ok(ok(json!({ "name": name })))
}
