//! Creates and checks the items that a worker of a dump keeps between their polls.
//!
//! The dumps before 9db3a6d2 have none.

use std::time::Duration;

use ha_core::work_set::{Item, Retry, Status, WorkSet};
use ha_core::{Coordinator, Failure};
use tokio::task::JoinHandle;

use super::attempts::next;
use super::until;

/// The ids and the payloads of the kept items.
const ITEMS: [(&str, u8); 3] = [("e-1", 1), ("e-2", 2), ("e-3", 3)];

/// The time between two polls. An item with more than ten minutes is not kept.
const INTERVAL: Duration = Duration::from_secs(9 * 60);

/// Lets `one` poll each item once, and returns its worker.
pub(super) async fn play(one: &Coordinator) -> JoinHandle<()> {
    executions(one).add_all(ITEMS.map(|(id, payload)| Item::new(id, payload))).await.unwrap();
    let tracker = executions(one).keep(10).retry(Retry::default().consecutive_failures(true));
    let poll = |(), _| async { Err::<(), _>(Failure::retry_after(INTERVAL, "running")) };
    let worker = tokio::spawn(async move { tracker.run_with(ITEMS.len(), (), poll).await.unwrap() });
    until("the worker has announced its items", async || announced(one).await == [(3, 10)]).await;
    worker
}

/// Checks that the items are still kept. Call it while the sessions of the dump are alive.
pub(super) async fn judge_while_held(today: &Coordinator) {
    assert_eq!(announced(today).await, [(3, 10)]);
    for (id, _) in ITEMS {
        let item = executions(today).get(id).await.unwrap().unwrap();
        assert_eq!(
            (item.status(), item.is_kept(), item.reason()),
            (Status::Claimed, true, "running"),
            "{id}"
        );
    }
}

/// Completes the items, which are due at once. Call it after the sessions of the dump have ended.
pub(super) async fn judge(today: &Coordinator) {
    let executions = executions(today);
    let mut found = Vec::new();
    for _ in ITEMS {
        let claim = next(&executions).await;
        assert_eq!(claim.abandonments(), 0, "the death counts against the kept item {}", claim.id());
        found.push((claim.id().to_owned(), *claim.item()));
        assert!(claim.complete(&()).await.unwrap().is_applied());
    }
    found.sort_unstable();
    assert_eq!(found, ITEMS.map(|(id, payload)| (id.to_owned(), payload)));
    let stats = executions.stats().await.unwrap();
    assert_eq!((stats.ready, stats.claimed, stats.done), (0, 0, 3));
}

/// For each worker that keeps items, their number and its limit.
async fn announced(node: &Coordinator) -> Vec<(u32, u32)> {
    let workers = node.inspect().work_set("executions").await.unwrap().found.unwrap().workers;
    workers.iter().filter_map(|worker| worker.kept.zip(worker.keep_limit)).collect()
}

fn executions(node: &Coordinator) -> WorkSet<u8> {
    node.work_set("executions").unwrap()
}
