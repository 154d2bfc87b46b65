//! Deletes old records, once per interval in the whole platform.
//!
//! ```toml
//! [collector]
//! every = "1h"
//! keep = "168h"    # how long finished records stay, and their ids count as duplicates
//! ```
//!
//! The collector never deletes unfinished work. An interrupted run leaves the rest to the next run.

use anyhow::Result;
use axum::Router;
use ha::job::{Job, Run, Schedule};
use serde::Deserialize;

use super::records::{Writer, begin_run, commit};
use super::stream::DELETED;
use crate::service::{Service, Span, now};
use crate::sql;

const COLLECTOR: &str = "collector";

/// Each statement deletes up to 1,000 rows older than `$1`, so that other writers never wait long.
const DELETIONS: [&str; 6] = [
    "DELETE FROM executions WHERE seq IN \
     (SELECT seq FROM executions WHERE ended BETWEEN 1 AND $1 LIMIT 1000)",
    "DELETE FROM triggers WHERE seq IN \
     (SELECT seq FROM triggers WHERE at < $1 AND evaluated_by <> '' LIMIT 1000)",
    "DELETE FROM notifications WHERE id IN \
     (SELECT id FROM notifications WHERE at < $1 AND state <> 'pending' LIMIT 1000)",
    "DELETE FROM refusals WHERE at IN (SELECT at FROM refusals WHERE at < $1 LIMIT 1000)",
    // Each host deletes its copy an hour after `replaced`, so the row stays for at least a day.
    "DELETE FROM files WHERE blob IN (SELECT blob FROM files WHERE replaced BETWEEN 1 AND $1 - 86400000 LIMIT 1000)",
    // The last run of each job stays, so that the job never runs twice for the same due time.
    "DELETE FROM runs WHERE at IN (SELECT at FROM runs WHERE at < $1 LIMIT 1000)
     AND due < (SELECT max(due) FROM runs AS others WHERE others.job = runs.job)",
];

#[derive(Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Options {
    every: Span,
    keep: Span,
}

impl Default for Options {
    fn default() -> Self {
        Self { every: Span::seconds(3_600), keep: Span::seconds(7 * 24 * 3_600) }
    }
}

/// How long finished records are kept.
pub(super) fn keep(service: &Service) -> Result<Span> {
    Ok(service.settings.table::<Options>(COLLECTOR)?.keep)
}

/// Runs the daemon.
///
/// # Errors
/// When its table cannot be read, or the store refuses this node.
pub async fn run(service: Service) -> Result<()> {
    let options: Options = service.settings.table("collector")?;
    let job = service.node.job(COLLECTOR, Schedule::every(options.every.0)?)?;
    let work = periodically(&service, &job, async |run| collect(&service, run, options.keep).await);
    service.serve(Router::new(), None, work).await
}

/// Calls `work` for each run of `job` that this node is granted, until SIGTERM.
pub(super) async fn periodically(
    service: &Service,
    job: &Job,
    work: impl AsyncFn(&Run) -> Result<()>,
) -> Result<()> {
    while let Some(run) = service.stopping.run_until_cancelled(job.next()).await {
        let run = run?;
        let working = async {
            if begin_run(service, job.name(), &run).await? {
                work(&run).await?;
            }
            anyhow::Ok(())
        };
        let worked = tokio::select! {
            biased;
            reason = run.lost() => Err(anyhow::anyhow!("{reason}")),
            worked = working => worked,
        };
        let finished = async { anyhow::Ok(worked.map(|()| run.finish())?.await?) };
        if let Err(error) = finished.await {
            tracing::warn!("a run of the {} did not finish: {error:#}", job.name());
        }
    }
    Ok(())
}

async fn collect(service: &Service, run: &Run, keep: Span) -> Result<()> {
    let (writer, before) = (Writer::of(service, run), now().saturating_sub(keep.millis()));
    let mut total = 0;
    for deletion in DELETIONS {
        while let deleted @ 1.. =
            commit(service, writer.fenced(COLLECTOR, &[]).then(sql!(deletion, before))).await?
        {
            total += deleted;
        }
    }
    // Delete only the oldest events, and store the last deleted id so that the stream can report a
    // gap.
    let page = "SELECT seq, at FROM events ORDER BY seq LIMIT 1000";
    while let Some(last) =
        service.database.read(sql!(page)).await?.iter().take_while(|row| row.number(1) < before).last()
    {
        let change = writer.fenced(COLLECTOR, &[]).then(writer.cursor(DELETED, &last.number(0).to_string()));
        total +=
            commit(service, change.then(sql!("DELETE FROM events WHERE seq <= $1", last.number(0)))).await?;
    }
    metrics::counter!("service_records_deleted_total").increment(total);
    tracing::info!("deleted {total} records");
    Ok(())
}
