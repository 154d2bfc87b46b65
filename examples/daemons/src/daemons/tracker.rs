//! Follows jobs that run outside of the platform, and ends their executions.
//!
//! ```toml
//! [tracker]
//! allow = ["http://workflows:8989/"]   # the URL of a job has to begin with one of these
//! every = "5s"                         # the longest pause between two polls of a job
//! give_up = "24h"                      # counted from the request
//! keep = 50000                         # how many jobs one tracker polls without using the store
//! ```
//!
//! The URL answers with JSON whose `state` is `succeeded` or `failed` once the job has ended. That
//! answer is the result. One tracker at a time polls a job, even if all start together.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};
use axum::http::Uri;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use super::http::Client;
use super::queue::{Outcome, Queue, Task};
use super::records::Execution;
use crate::service::{Service, Span, now};
use crate::sql;

#[derive(Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Options {
    allow: Vec<String>,
    every: Span,
    give_up: Span,
    keep: usize,
}

impl Default for Options {
    fn default() -> Self {
        Self { allow: Vec::new(), every: Span::seconds(5), give_up: Span::seconds(24 * 3_600), keep: 50_000 }
    }
}

/// Runs the daemon.
///
/// # Errors
/// When its table cannot be read, or the store refuses this node.
pub async fn run(service: Service) -> Result<()> {
    let options: Arc<Options> = Arc::new(service.settings.table("tracker")?);
    for prefix in &options.allow {
        // Without the slash, `http://jobs` would allow `http://jobs.example.org` too.
        let has_host = prefix.strip_prefix("http://").is_some_and(|rest| rest.contains('/'));
        ensure!(has_host, "in the table [tracker]: write {prefix:?} like \"http://host:port/\"");
    }
    let client = Client::new(Duration::from_secs(10));
    let queue = Queue { kind: "jobs", parallel: 64, keep: options.keep, longest_pause: options.every.0 };
    queue.serve(&service, |task| track(task, client.clone(), Arc::clone(&options))).await
}

async fn track(task: Task, client: Client, options: Arc<Options>) -> Result<Outcome> {
    let query =
        "SELECT id, action, input, notify, result, at FROM executions WHERE id = $1 AND state = 'tracking'";
    let Some(row) = task.service.database.first(sql!(query, &task.id)).await? else {
        return task.finish(|change| change).await;
    };
    let job = row.json(4);
    let (state, result) = match job["url"].as_str().filter(|url| options.allows(url)) {
        None => {
            ("failed", json!({ "error": "the job has no `url` that the tracker is allowed", "output": job }))
        }
        Some(url) => {
            let is_overdue = now().saturating_sub(row.number(5)) > options.give_up.millis();
            match poll(&client, url).await {
                Ok(answer) if answer["state"] == "succeeded" => ("succeeded", answer),
                Ok(answer) if answer["state"] == "failed" => ("failed", answer),
                _ if is_overdue => ("timeout", json!({ "error": "the job has not ended in time" })),
                Ok(_) => return Ok(Outcome::Later("the job runs".into())),
                Err(error) => return Err(error.context("cannot poll the job")),
            }
        }
    };
    task.finish(|change| task.writer().end(change, &Execution::from_row(&row), state, &result)).await
}

async fn poll(client: &Client, url: &str) -> Result<Json> {
    let (status, answer) = client.get(url).await?;
    ensure!(status.is_success(), "the job's URL answered {status}");
    Ok(answer)
}

impl Options {
    fn allows(&self, url: &str) -> bool {
        let climbs = |uri: Uri| uri.path().to_lowercase().replace("%2e", ".").contains("..");
        self.allow.iter().any(|prefix| url.starts_with(prefix)) && url.parse().is_ok_and(|uri| !climbs(uri))
    }
}
