//! Hands the rows of the table `queue` to workers on all boxes.
//!
//! A producer inserts the row in the same transaction as its record, without using the store. Each
//! queue has an elected feeder, which copies new rows into a work-set. Workers claim from that
//! work-set.
//!
//! A worker deletes the row in the same transaction as it records the result. Only one deletion can
//! succeed, so each result is recorded once, even if workers or the store fail. If the store loses
//! an item, the notifier's backup scheduler makes the feeder offer its row again.

use std::time::Duration;

use anyhow::{Result, ensure};
use axum::Router;
use ha::work_set::{Added, InFlight, Item, Retention, Retry, Status, WorkSet};
use tokio::task::JoinSet;

use super::records::Writer;
use super::{RETRY_DELAY, retry_forever};
use crate::service::database::{Change, Row};
use crate::service::{Service, now};
use crate::sql;

/// How often a feeder polls an empty queue.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How many rows a feeder offers at once.
const PAGE: u64 = 500;

/// One kind of work.
#[derive(Clone, Copy, Debug)]
pub(super) struct Queue {
    /// The `kind` of its rows. It also names the work-set and the feeder's election.
    pub(super) kind: &'static str,
    /// How many tasks one process holds at once.
    pub(super) parallel: usize,
    /// The longest back-off before a postponed task is retried.
    pub(super) longest_pause: Duration,
}

/// A claimed row.
#[derive(Clone, Debug)]
pub(super) struct Task {
    pub(super) service: Service,
    /// The id of the record.
    pub(super) id: String,
    pub(super) grant: ha::Grant,
    seq: u64,
}

/// The result of a handler. An error postpones the task, as `Later` does.
#[derive(Debug)]
pub(super) enum Outcome {
    Done,
    /// The task is retried after a back-off, on any box.
    Later(String),
}

impl Queue {
    /// Runs the daemon. After SIGTERM it stops claiming, and finishes the tasks that it holds.
    pub(super) async fn serve<F>(self, service: &Service, handle: impl Fn(Task) -> F) -> Result<()>
    where
        F: Future<Output = Result<Outcome>> + Send + 'static,
    {
        // The handlers decide from the records when to give up, so the work-set retries for ever.
        let retry = Retry::default().max_failures(u32::MAX).max_abandons(u32::MAX);
        let retry = retry.backoff(RETRY_DELAY.min(self.longest_pause)).backoff_max(self.longest_pause);
        let retention = Retention::default().time(Duration::from_secs(60)).count(10_000);
        let set = service.node.work_set::<String>(self.kind)?.retry(retry).retention(retention);
        let election = service.election(self.kind)?;
        let feeder = service
            .until_stopped(async { Ok(election.run(|_| retry_forever(|| self.feed(service, &set))).await?) });
        let work = async { tokio::try_join!(feeder, self.work(service, &set, handle)).map(drop) };
        Box::pin(service.serve(Router::new(), Some(&election), Box::pin(work))).await
    }

    async fn feed(self, service: &Service, set: &WorkSet<String>) -> Result<()> {
        let item = |row: &Row| Item::new(row.number(0).to_string(), row.text(1).to_owned());
        loop {
            let query = "SELECT seq, id FROM queue WHERE kind = $1 AND offered = 0 ORDER BY seq LIMIT $2";
            let rows = service.database.read(sql!(query, self.kind, PAGE)).await?;
            let Some(last) = rows.last() else {
                tokio::time::sleep(POLL_INTERVAL).await;
                continue;
            };
            let added = set.add_all(rows.iter().map(item)).await?;
            for (row, added) in rows.iter().zip(added) {
                // After the database is restored from a backup, it has rows that the work-set
                // already counts as done.
                if matches!(added, Added::Known(Status::Done(_) | Status::Dead(_))) {
                    set.remove([row.number(0).to_string().as_str()]).await?;
                    set.add_all([item(row)]).await?;
                }
            }
            let mark = "UPDATE queue SET offered = $3 WHERE kind = $1 AND offered = 0 AND seq <= $2";
            service
                .database
                .write(Change::default().then(sql!(mark, self.kind, last.number(0), now())))
                .await?;
        }
    }

    async fn work<F>(self, service: &Service, set: &WorkSet<String>, handle: impl Fn(Task) -> F) -> Result<()>
    where
        F: Future<Output = Result<Outcome>> + Send + 'static,
    {
        let (mut claims, mut running) = (set.stream(self.parallel), JoinSet::new());
        while let Some(claim) = service.stopping.run_until_cancelled(claims.next()).await {
            let claim = claim?;
            // An item that did not come from a feeder gets 0, which matches no row.
            let seq = claim.id().parse().unwrap_or(0);
            let task = Task { service: service.clone(), id: claim.item().clone(), grant: claim.grant(), seq };
            running.spawn(self.settle(claim, Box::pin(handle(task))));
            while let Some(ended) = running.try_join_next() {
                ended?;
            }
        }
        drop(claims);
        running.join_all().await;
        Ok(())
    }

    async fn settle(self, claim: InFlight<String>, handler: impl Future<Output = Result<Outcome>>) {
        let outcome = tokio::select! {
            biased;
            reason = claim.lost() => {
                return tracing::warn!(id = claim.item(), "claim lost, task dropped: {reason}");
            }
            outcome = handler => outcome,
        };
        let outcome = outcome.unwrap_or_else(|error| {
            tracing::warn!(id = claim.item(), "task postponed: {error:#}");
            Outcome::Later(format!("{error:#}"))
        });
        let settled = match outcome {
            Outcome::Done => {
                metrics::counter!("service_tasks_done_total", "queue" => self.kind).increment(1);
                claim.complete(&()).await
            }
            Outcome::Later(reason) => claim.into_claim().fail(reason).await,
        };
        if let Err(error) = settled {
            tracing::debug!("cannot settle the claim, so the task will be retried: {error}");
        }
    }
}

impl Task {
    pub(super) fn writer(&self) -> Writer<'_> {
        Writer::of(&self.service, &self.grant)
    }

    /// Starts a change that fences off earlier claims. It applies unless a later claim has done the
    /// same.
    pub(super) fn begin(&self) -> Change {
        let raise = "UPDATE queue SET token = $3 WHERE seq = $1 AND id = $2 AND token <= $3";
        Change::default().only_if(sql!(raise, self.seq, &self.id, self.grant.token().as_u64()))
    }

    /// Deletes the row from the queue, and commits the statements that `result` adds. Only the
    /// first call for a row has an effect. It retries while the database is unreachable, so that
    /// the result is not lost.
    pub(super) async fn finish(&self, result: impl FnOnce(Change) -> Change) -> Result<Outcome> {
        let delete = "DELETE FROM queue WHERE seq = $1 AND id = $2 AND token <= $3";
        let change =
            result(Change::default().only_if(sql!(delete, self.seq, &self.id, self.grant.token().as_u64())));
        let database = &self.service.database;
        if retry_forever(|| database.write(change.clone())).await.is_none() {
            let row =
                database.first(sql!("SELECT seq FROM queue WHERE seq = $1 AND id = $2", self.seq, &self.id));
            ensure!(row.await?.is_none(), "a claim with a larger token has started the task");
        }
        Ok(Outcome::Done)
    }
}
