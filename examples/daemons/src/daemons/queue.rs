//! Distributes the rows of the table `queue` to workers on all hosts.
//!
//! A producer inserts the row in the same transaction as its record, without using the store. Each
//! queue has an elected feeder, which copies new rows into a work-set. Workers claim from that
//! work-set.
//!
//! A worker deletes the row in the same transaction as it records the result. Only one deletion can
//! succeed, so each result is recorded once, even if workers or the store fail. If the store loses
//! an item, the notifier's backup scheduler makes the feeder offer its row again.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use axum::Router;
use ha::work_set::{Added, Attempt, Failure, Item, Retention, Retry, Status, WorkSet};

use super::records::Writer;
use super::{RETRY_DELAY, retry_forever};
use crate::service::database::{Change, Row};
use crate::service::{Service, now};
use crate::sql;

/// How often a feeder polls an empty queue.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How many rows a feeder offers at once.
const PAGE: u64 = 500;

/// One kind of work.
#[derive(Clone, Copy, Debug)]
pub(super) struct Queue {
    /// The `kind` of its rows. It also names the work-set and the feeder's election.
    pub(super) kind: &'static str,
    /// How many tasks one process holds at once.
    pub(super) parallel: usize,
    /// How many postponed tasks one process keeps, instead of writing each pause to the store.
    pub(super) keep: usize,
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

/// The result of a handler. An error postpones the task as `Later` does, and is logged.
#[derive(Debug)]
pub(super) enum Outcome {
    Done,
    /// The task is retried after a back-off.
    Later(String),
}

impl Queue {
    /// Runs the daemon. After SIGTERM it stops claiming, and finishes the tasks that it holds.
    pub(super) async fn serve<F>(self, service: &Service, handle: impl Fn(Task) -> F) -> Result<()>
    where
        F: Future<Output = Result<Outcome>> + Send,
    {
        self.serve_with(service, Router::new(), handle).await
    }

    /// As [`serve`](Self::serve), for a daemon that also has `routes`.
    pub(super) async fn serve_with<F>(
        self,
        service: &Service,
        routes: Router,
        handle: impl Fn(Task) -> F,
    ) -> Result<()>
    where
        F: Future<Output = Result<Outcome>> + Send,
    {
        // The handlers decide from the records when to give up, so the work-set retries for ever.
        let retry = Retry::default().max_failures(u32::MAX).max_abandons(u32::MAX);
        let retry = retry.backoff(RETRY_DELAY.min(self.longest_pause)).backoff_max(self.longest_pause);
        let retention = Retention::default().time(Duration::from_secs(60)).count(10_000);
        let set =
            service.node.work_set::<String>(self.kind)?.retry(retry).retention(retention).keep(self.keep);
        let election = service.election(self.kind)?;
        let leading = election.run_with(&set, |set, _grant| async move {
            retry_forever(|| self.feed(service, set)).await;
            Ok(())
        });
        let feeder = service.until_stopped(async { Ok(leading.await?) });
        let worker = set.run_with(self.parallel.max(1), service, |service, attempt| {
            let outcome = Box::pin(handle(Task::new(service, &attempt)));
            async move { self.judge(&attempt, outcome.await.with_context(|| attempt.item().clone())?) }
        });
        let work = async { tokio::try_join!(feeder, service.until_finished(worker)).map(drop) };
        Box::pin(service.serve(routes, Some(&election), Box::pin(work))).await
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
                // already counts as done. The records take precedence, even for a cancelled item.
                if matches!(added, Added::Known(Status::Done(_) | Status::Dead(_) | Status::Cancelled)) {
                    drop(set.replace(item(row)).await?);
                }
            }
            let mark = "UPDATE queue SET offered = $3 WHERE kind = $1 AND offered = 0 AND seq <= $2";
            service
                .database
                .write(Change::default().then(sql!(mark, self.kind, last.number(0), now())))
                .await?;
        }
    }

    /// Converts a handler's outcome into the result that the runner expects.
    fn judge(self, attempt: &Attempt<String>, outcome: Outcome) -> Result<(), Failure> {
        if let Outcome::Later(reason) = outcome {
            let pause = RETRY_DELAY.saturating_mul(2_u32.saturating_pow(attempt.number().saturating_sub(1)));
            return Err(Failure::retry_after(pause.min(self.longest_pause), reason));
        }
        metrics::counter!("service_tasks_done_total", "queue" => self.kind).increment(1);
        Ok(())
    }
}

impl Task {
    fn new(service: &Service, attempt: &Attempt<String>) -> Self {
        // An item that did not come from a feeder gets 0, which matches no row.
        let seq = attempt.id().parse().unwrap_or(0);
        Self { service: service.clone(), id: attempt.item().clone(), grant: attempt.grant(), seq }
    }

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
