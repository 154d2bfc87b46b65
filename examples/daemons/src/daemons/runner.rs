//! Runs executions. The settings file defines each action, so a client cannot run anything else.
//!
//! ```toml
//! [runner]
//! parallel = 64              # executions at once in this process
//!
//! [actions.deploy]
//! command = ["/usr/local/bin/deploy", "--quiet"]   # without one, the result is the input
//! timeout = "10m"            # default 1 m
//! attempts = 1               # how often it is started if runners die; default 3
//! concurrency = 2            # at once in the whole platform; default no limit
//! per = "/host"              # counted for each value at this JSON pointer of the input
//! when_full = "cancel"       # or delay (default)
//! outside = true             # the result has the `url` of a job, which the tracker follows
//! ```
//!
//! A command reads the input as JSON, and its output is the result. It finds `HA_EXECUTION` and
//! `HA_TOKEN` in its environment. The records show one end for each execution: `succeeded`,
//! `failed`, `timeout`, `canceled` or `abandoned`. If the runner dies before it records the end,
//! the command runs again.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, bail};
use ha::LossReason;
use ha::lock::SemaphoreGuard;
use serde::Deserialize;
use serde_json::{Value as Json, json};
use sha2::{Digest as _, Sha256};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::timeout;

use super::http::json_or_text;
use super::queue::{Outcome, Queue, Task};
use super::records::Execution;
use crate::service::child::{Child, Started};
use crate::service::{Service, Span};
use crate::sql;

/// How much of a command's output is kept.
const OUTPUT_BYTES: u64 = 256 * 1024;
/// How long an execution waits for a permit before it makes room for other actions.
const PERMIT_WAIT: Duration = Duration::from_secs(1);
/// How long a command may take to end after SIGTERM.
const TERM_WAIT: Duration = Duration::from_secs(2);

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Options {
    parallel: Option<usize>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Action {
    command: Option<Vec<String>>,
    timeout: Option<Span>,
    attempts: Option<NonZeroU32>,
    concurrency: Option<NonZeroU32>,
    per: Option<String>,
    #[serde(default)]
    when_full: WhenFull,
    #[serde(default)]
    outside: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum WhenFull {
    #[default]
    Delay,
    Cancel,
}

/// The state and the result with which an execution ends.
type End = (&'static str, Json);

/// Runs the daemon.
///
/// # Errors
/// When its tables cannot be read, or the store refuses this node.
pub async fn run(service: Service) -> Result<()> {
    let options: Options = service.settings.table("runner")?;
    let actions: Arc<BTreeMap<String, Action>> = Arc::new(service.settings.table("actions")?);
    for permits in actions.values().filter_map(|action| action.concurrency) {
        drop(service.node.semaphore("concurrency", permits.get())?);
    }
    let parallel = options.parallel.unwrap_or(64);
    let queue = Queue { kind: "executions", parallel, keep: 0, longest_pause: Duration::from_secs(2) };
    queue.serve(&service, |task| execute(task, Arc::clone(&actions))).await
}

async fn execute(task: Task, actions: Arc<BTreeMap<String, Action>>) -> Result<Outcome> {
    let query = "SELECT id, action, input, notify, attempts FROM executions
                 WHERE id = $1 AND state IN ('requested', 'running')";
    let Some(row) = task.service.database.first(sql!(query, &task.id)).await? else {
        return task.finish(|change| change).await;
    };
    let (execution, writer) = (Execution::from_row(&row), task.writer());
    let Some(action) = actions.get(&execution.action) else {
        let error = json!({ "error": format!("{} knows no action {:?}", writer.node, execution.action) });
        return task.finish(|change| writer.end(change, &execution, "failed", &error)).await;
    };
    let (state, result) = match (&action.command, action.concurrency) {
        (None, _) => ("succeeded", execution.input.clone()),
        _ if row.number(4) >= action.attempts() => {
            ("abandoned", json!({ "error": "each attempt was cut short" }))
        }
        (Some(command), None) => attempt(&task, &execution, action, command).await?,
        (Some(command), Some(permits)) => match permit(&task, &execution, action, permits).await? {
            Some(permit) => tokio::select! {
                biased;
                reason = lost(&permit) => bail!("the permit is lost: {reason}"),
                end = attempt(&task, &execution, action, command) => end?,
            },
            None if action.when_full == WhenFull::Cancel => ("canceled", json!({ "error": "too many run" })),
            None => return Ok(Outcome::Later("too many run".into())),
        },
    };
    if !(action.outside && state == "succeeded") {
        return task.finish(|change| writer.end(change, &execution, state, &result)).await;
    }
    let track = "UPDATE executions SET state = 'tracking', result = $2, node = $3, token = $4 WHERE id = $1";
    task.finish(|change| {
        let change = change.then(sql!(track, &task.id, &result, writer.node, writer.token));
        change.then(sql!("INSERT INTO queue (kind, id) VALUES ('jobs', $1)", &task.id))
    })
    .await
}

impl Action {
    fn attempts(&self) -> u64 {
        self.attempts.map_or(3, |attempts| attempts.get().into())
    }
}

/// Acquires a permit of the action's concurrency policy. Returns `None` if all permits are taken.
async fn permit(
    task: &Task,
    execution: &Execution,
    action: &Action,
    permits: NonZeroU32,
) -> Result<Option<SemaphoreGuard>> {
    let mut name = format!("action.{}", execution.action);
    if let Some(value) = action.per.as_ref().and_then(|pointer| execution.input.pointer(pointer)) {
        name.push('.');
        name.push_str(&hex::encode(&Sha256::digest(value.to_string())[..8]));
    }
    let semaphore = task.service.node.semaphore(&name, permits.get())?;
    if action.when_full == WhenFull::Cancel {
        return Ok(semaphore.try_acquire().await?);
    }
    Ok(timeout(PERMIT_WAIT, semaphore.acquire()).await.ok().transpose()?)
}

/// Waits until another process may get `permit`.
///
/// A shutdown only requests the release: the permit is held until the guard is dropped. If the
/// session ends meanwhile, the claim is lost too, and so the command is killed.
async fn lost(permit: &SemaphoreGuard) -> LossReason {
    match permit.lost().await {
        LossReason::Shutdown => std::future::pending().await,
        reason => reason,
    }
}

/// Records the attempt, and then runs the command.
async fn attempt(task: &Task, execution: &Execution, action: &Action, command: &[String]) -> Result<End> {
    let writer = task.writer();
    let begin = "UPDATE executions SET state = 'running', attempts = attempts + 1, node = $2, token = $3
                 WHERE id = $1 AND attempts < $4";
    let begin = task.begin().only_if(sql!(begin, &task.id, writer.node, writer.token, action.attempts()));
    if task.service.database.write(begin).await?.is_none() {
        bail!("another claim has started the execution");
    }
    let mut child = match Child::start(command, &[("HA_EXECUTION", &task.id)], &task.grant).await? {
        Started::Running(child) => child,
        Started::Refused(reason) => {
            tracing::error!(action = execution.action, "{reason}");
            return Ok(("failed", json!({ "error": reason })));
        }
    };
    let ((mut input, mut pipe), mut output) = (child.pipes()?, Vec::new());
    let limit = action.timeout.unwrap_or(Span::seconds(60)).0;
    let feed = async move { input.write_all(format!("{}\n", execution.input).as_bytes()).await };
    let read = async {
        (&mut pipe).take(OUTPUT_BYTES).read_to_end(&mut output).await?;
        tokio::io::copy(&mut pipe, &mut tokio::io::sink()).await
    };
    let wait = async move {
        if let Ok(status) = timeout(limit, child.wait()).await {
            return status.map(Some);
        }
        child.terminate();
        drop(timeout(TERM_WAIT, child.wait()).await);
        Ok(None)
    };
    // A command need not read its input. A process that has left the group may keep the pipes open.
    let pipes = timeout(limit.saturating_add(TERM_WAIT * 2), async { tokio::join!(feed, read) });
    let (status, _) = tokio::join!(wait, pipes);
    let output = json_or_text(&output);
    Ok(match status? {
        Some(status) if status.success() => ("succeeded", output),
        Some(status) => ("failed", json!({ "error": status.to_string(), "output": output })),
        None => {
            ("timeout", json!({ "error": format!("it ran for longer than {limit:?}"), "output": output }))
        }
    })
}
