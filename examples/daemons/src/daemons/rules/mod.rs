//! Evaluates each trigger, and requests an execution for each rule that matches it.
//!
//! ```toml
//! [rules]
//! http = true              # this engine serves the routes of the rules, as the API does
//! all_send_after = "1s"    # every engine sends the actions of a trigger that waits this long
//! ```
//!
//! Both are off by default. A rule is stored through the [`api`](super::api), or at an engine:
//!
//! ```json
//! { "trigger": "webhook.push", "criteria": { "/branch": "main" },
//!   "action": "deploy", "notify": "chat", "excludes": ["roll-back"] }
//! ```
//!
//! Each key of `criteria` is a JSON pointer into the payload, and the payload must have the given
//! value there. The action gets the rule's `input`, or else the payload. A trigger that matches the
//! rule never requests an action of `excludes`, and a rule that would do so is refused.
//!
//! # How the engines agree
//!
//! Each engine evaluates from its own copy of the rules. It first compares the version of that copy
//! with the database, so a trigger sees every rule that was written before it.
//!
//! The work-set chooses one engine for each trigger. If that engine freezes, its triggers wait for
//! the ttl. With `all_send_after` the other engines do not wait, and send the same actions. The
//! records receive them, and take the actions of the first sender of each trigger, atomically. A
//! receiver that listens only to the chosen engine would lose what the others send after its death.

// `rule` defines the semantics of a rule, `copy` caches the rules, and `routes` serves them.
mod copy;
mod routes;
mod rule;

use std::time::Duration;

use anyhow::Result;
use axum::Router;
use futures_util::future::{FutureExt as _, try_join_all};
use serde::Deserialize;
use tokio::time::sleep;

pub(super) use copy::LocalCopy;
pub(super) use routes::routes;

use super::api::only_for_users;
use super::queue::{Outcome, POLL_INTERVAL, Queue, Task};
use super::records::{Execution, Trigger, Writer};
use super::retry_forever;
use crate::service::database::{Change, Row};
use crate::service::{Service, Span};
use crate::sql;

/// How often an idle engine checks for new rules.
const FOLLOW_INTERVAL: Duration = Duration::from_secs(1);
/// How many overdue triggers an engine handles at once.
const PAGE: u64 = 100;

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Options {
    http: bool,
    all_send_after: Option<Span>,
}

/// Runs the daemon.
///
/// # Errors
/// When its tables cannot be read, or the store refuses this node.
pub async fn run(service: Service) -> Result<()> {
    let options: Options = service.settings.table("rules")?;
    let copy = LocalCopy::new(&service);
    let routes = if options.http { only_for_users(&service, routes(&copy))? } else { Router::new() };
    let queue = Queue { kind: "triggers", parallel: 64, keep: 0, longest_pause: Duration::from_secs(2) };
    let claimed = queue.serve_with(&service, routes, |task| evaluate(task, copy.clone()));
    let following = service.until_stopped(retry_forever(|| follow(&service, &copy)).map(Ok));
    let overdue = service.until_stopped(async {
        let Some(Span(after)) = options.all_send_after else { return Ok(()) };
        retry_forever(|| watch_queue(&service, &copy, after)).map(Ok).await
    });
    tokio::try_join!(Box::pin(claimed), following, Box::pin(overdue)).map(drop)
}

/// Keeps the copy warm, and shows its version in the group.
async fn follow(service: &Service, copy: &LocalCopy) -> Result<()> {
    loop {
        service.reached("rules", copy.current().await?.version);
        sleep(FOLLOW_INTERVAL).await;
    }
}

/// Sends the actions of a trigger for which this engine was chosen.
async fn evaluate(task: Task, copy: LocalCopy) -> Result<Outcome> {
    let query = "SELECT id, kind, payload, version FROM triggers, rules_version WHERE id = $1";
    let executions = match task.service.database.first(sql!(query, &task.id)).await? {
        Some(row) => copy.as_of(row.number(3)).await?.executions(&trigger(&row))?,
        None => Vec::new(),
    };
    task.finish(|change| record(change, task.writer(), &task.id, &executions)).await
}

/// Sends the actions of each trigger that is in the queue both before and after a pause. That needs
/// neither the store nor the clock of another host.
async fn watch_queue(service: &Service, copy: &LocalCopy, pause: Duration) -> Result<()> {
    let newest = "SELECT max(seq) FROM queue WHERE kind = 'triggers'";
    let page = "SELECT triggers.id, triggers.kind, payload, version, queue.seq
                FROM queue JOIN triggers ON triggers.id = queue.id CROSS JOIN rules_version
                WHERE queue.kind = 'triggers' AND queue.seq > $1 AND queue.seq <= $2
                ORDER BY queue.seq LIMIT $3";
    loop {
        let through = service.database.first(sql!(newest)).await?.map_or(0, |row| row.number(0));
        sleep(pause.max(POLL_INTERVAL)).await;
        let mut after = 0;
        loop {
            let rows = service.database.read(sql!(page, after, through, PAGE)).await?;
            let Some(last) = rows.last() else { break };
            let rules = copy.as_of(last.number(3)).await?;
            // The chosen engine reports a rule that it cannot read. Later triggers must not wait.
            let sends = rows.iter().filter_map(|row| {
                let executions = rules.executions(&trigger(row)).ok()?;
                Some(send_overdue(service, row.number(4), row.text(0), executions))
            });
            try_join_all(sends).await?;
            after = last.number(4);
        }
    }
}

/// Only one sender can delete the row `seq`, so the actions of all other senders have no effect.
async fn send_overdue(service: &Service, seq: u64, id: &str, executions: Vec<Execution>) -> Result<()> {
    let is_first = Change::default().only_if(sql!("DELETE FROM queue WHERE seq = $1 AND id = $2", seq, id));
    let written = service.database.write(record(is_first, Writer::member(service), id, &executions)).await?;
    let outcome = if written.is_some() { "taken" } else { "duplicate" };
    metrics::counter!("service_overdue_triggers_total", "outcome" => outcome).increment(1);
    Ok(())
}

/// Marks the trigger `id` as evaluated, and requests its executions.
fn record(change: Change, writer: Writer<'_>, id: &str, executions: &[Execution]) -> Change {
    let mark = "UPDATE triggers SET evaluated_by = $2, evaluated_token = $3 WHERE id = $1";
    let change = change.then(sql!(mark, id, writer.node, writer.token));
    executions.iter().fold(change, |change, execution| writer.request(change, execution))
}

/// Reads a row that begins with `id, kind, payload`.
fn trigger(row: &Row) -> Trigger {
    Trigger { id: row.text(0).into(), kind: row.text(1).into(), payload: row.json(2) }
}
