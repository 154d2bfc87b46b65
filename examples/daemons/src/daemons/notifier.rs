//! Posts the end of each execution to its hook, and is the backup scheduler of all queues.
//!
//! ```toml
//! [notifier]
//! hooks = { chat = "http://localhost:8065/hooks/platform" }
//! give_up = "24h"       # how long a hook may fail
//! reschedule = "30s"    # the interval of the backup scheduler
//! ```
//!
//! Each execution has one notification in the records. A notifier can die after it posts and before
//! it records that, so a hook can get a notification twice. Both posts have the same
//! `Idempotency-Key`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};
use axum::http::Request;
use ha::job::{Run, Schedule};
use serde::Deserialize;
use serde_json::Value as Json;

use super::collector::periodically;
use super::http::Client;
use super::queue::{Outcome, Queue, Task};
use super::records::{Writer, commit};
use crate::service::{Service, Span, now};
use crate::sql;

const SCHEDULER: &str = "scheduler";

#[derive(Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Options {
    hooks: BTreeMap<String, String>,
    give_up: Span,
    reschedule: Span,
}

impl Default for Options {
    fn default() -> Self {
        Self { hooks: BTreeMap::new(), give_up: Span::seconds(24 * 3_600), reschedule: Span::seconds(30) }
    }
}

/// Runs the daemon.
///
/// # Errors
/// When its table cannot be read, or the store refuses this node.
pub async fn run(service: Service) -> Result<()> {
    let options: Arc<Options> = Arc::new(service.settings.table("notifier")?);
    for (hook, url) in &options.hooks {
        ensure!(
            url.starts_with("http://"),
            "the hook {hook:?} needs an http:// URL; for TLS, name a local proxy"
        );
    }
    let client = Client::new(Duration::from_secs(10));
    let queue =
        Queue { kind: "notifications", parallel: 64, keep: 0, longest_pause: Duration::from_secs(30) };
    let posting = queue.serve(&service, |task| notify(task, client.clone(), Arc::clone(&options)));
    let job = service.node.job(SCHEDULER, Schedule::every(options.reschedule.0)?)?;
    let scheduling =
        periodically(&service, &job, async |run| reschedule(&service, run, options.reschedule).await);
    tokio::try_join!(posting, Box::pin(scheduling)).map(drop)
}

/// Makes the feeders offer old rows again. That has an effect only if the store has lost their
/// items.
async fn reschedule(service: &Service, run: &Run, age: Span) -> Result<()> {
    let old = sql!(
        "UPDATE queue SET offered = 0 WHERE offered BETWEEN 1 AND $1",
        now().saturating_sub(age.millis())
    );
    commit(service, Writer::of(service, run).fenced(SCHEDULER, &[]).then(old)).await.map(drop)
}

async fn notify(task: Task, client: Client, options: Arc<Options>) -> Result<Outcome> {
    let query = "SELECT hook, body, at FROM notifications WHERE id = $1 AND state = 'pending'";
    let Some(row) = task.service.database.first(sql!(query, &task.id)).await? else {
        return task.finish(|change| change).await;
    };
    let hook = row.text(0);
    let (state, reason) = match post(&task, &client, options.hooks.get(hook), &row.json(1)).await {
        Ok(()) => ("sent", String::new()),
        Err(error) if now().saturating_sub(row.number(2)) > options.give_up.millis() => {
            tracing::error!(id = task.id, "giving up on the hook {hook:?}: {error:#}");
            ("failed", format!("{error:#}"))
        }
        Err(error) => return Err(error.context(format!("cannot notify the hook {hook:?}"))),
    };
    let Writer { node, token } = task.writer();
    let end = "UPDATE notifications SET state = $2, reason = $3, node = $4, token = $5 WHERE id = $1";
    task.finish(|change| change.then(sql!(end, &task.id, state, &reason, node, token))).await
}

async fn post(task: &Task, client: &Client, url: Option<&String>, body: &Json) -> Result<()> {
    let Some(url) = url else { anyhow::bail!("the table [notifier] has no such hook") };
    let request = Request::post(url).header("idempotency-key", &task.id);
    let (status, _) =
        client.send(request.header("ha-token", task.grant.token().as_u64()), Some(body)).await?;
    ensure!(status.is_success(), "the hook answered {status}");
    Ok(())
}
