//! Creates and checks the past attempts of a dump's items, a dated dead letter, and prefetched items.
//!
//! The dumps before 7421d15f have none of them.

use std::future::pending;
use std::time::Duration;

use ha_core::work_set::{AttemptEnd, Claim, DeadLetterFilter, Item, Retry, WorkSet};
use ha_core::{Coordinator, Failure};
use tokio::task::JoinHandle;

use super::scene::CENTURY;
use super::{LONG, until};
use crate::InTime;

/// The number, the node, the end and the reason of an attempt.
type Past<'a> = (u32, Option<&'a str>, AttemptEnd, &'a str);

/// The attempts at the dead letter, the newest first.
const OF_DEAD: [Past<'static>; 3] = [
    (3, Some("box-1"), AttemptEnd::Failed, "bad checksum"),
    (2, Some("box-2"), AttemptEnd::Postponed, "busy"),
    (1, None, AttemptEnd::Abandoned, "the worker died"),
];
const OF_DELAYED: [Past<'static>; 1] = [(1, Some("box-2"), AttemptEnd::Failed, "timeout")];
const PREFETCHED: [&str; 3] = ["a", "b", "c"];

/// Creates all of them, and returns the worker of `one` that has prefetched. The node `gone` exits.
pub(super) async fn play(one: &Coordinator, two: &Coordinator, gone: Coordinator) -> JoinHandle<()> {
    assert!(imports(&gone).add("dead", &1).await.unwrap().is_new());
    // The claim is not released in time, as if the process were killed.
    let abandoned = next(&imports(&gone)).await;
    gone.shutdown(Duration::ZERO).await.unwrap_err();
    assert!(next(&imports(two)).await.retry_after(Duration::ZERO, "busy").await.unwrap().is_applied());
    drop(abandoned);
    assert!(next(&imports(one)).await.bury("bad checksum").await.unwrap().is_applied());
    assert!(imports(two).add("delayed", &2).await.unwrap().is_new());
    assert!(next(&imports(two)).await.fail("timeout").await.unwrap().is_applied());

    let work = thumbnails(one);
    work.add_all(PREFETCHED.map(|id| Item::new(id, 0))).await.unwrap();
    let worker = work.clone().prefetch(PREFETCHED.len());
    let worker = tokio::spawn(async move {
        worker.run_with(1, (), |(), _| pending::<Result<(), Failure>>()).await.unwrap()
    });
    until("the worker has prefetched", async || work.stats().await.unwrap().claimed == 3).await;
    worker
}

/// Checks them through `today`. Call it after the sessions of the dump have ended.
pub(super) async fn judge(today: &Coordinator) {
    let imports = imports(today);
    has_history(&imports, "dead", &OF_DEAD).await;
    has_history(&imports, "delayed", &OF_DELAYED).await;
    assert_eq!(imports.get("delayed").await.unwrap().unwrap().reason(), "timeout");

    let by_reason = DeadLetterFilter::new().reason("bad checksum");
    assert_eq!(imports.remove_dead_letters(&by_reason.clone().older_than(CENTURY / 2)).await.unwrap(), 0);
    assert_eq!(imports.redrive_dead_letters(&by_reason.newer_than(CENTURY / 2)).await.unwrap(), 1);
    assert!(next(&imports).await.complete(&()).await.unwrap().is_applied());

    assert!(imports.postpone("delayed", Duration::ZERO).await.unwrap().is_applied());
    assert!(next(&imports).await.fail("again").await.unwrap().is_applied());
    has_history(&imports, "delayed", &[(2, Some(today.node()), AttemptEnd::Failed, "again"), OF_DELAYED[0]])
        .await;

    let (thumbnails, mut ids) = (thumbnails(today), Vec::new());
    for _ in PREFETCHED {
        let claim = next(&thumbnails).await;
        assert_eq!(claim.abandonments(), 0, "the death counts against the prefetched item {}", claim.id());
        ids.push(claim.id().to_owned());
        assert!(claim.complete(&()).await.unwrap().is_applied());
    }
    ids.sort_unstable();
    assert_eq!(ids, PREFETCHED);
}

async fn has_history(work_set: &WorkSet<u8>, id: &str, expected: &[Past<'_>]) {
    let history = work_set.get(id).await.unwrap().unwrap().history();
    let found = history.iter().map(|it| (it.number, it.node.as_deref(), it.end, &*it.reason));
    assert_eq!(found.collect::<Vec<_>>(), expected, "{id}");
}

pub(super) async fn next(work_set: &WorkSet<u8>) -> Claim<u8> {
    tokio::time::timeout(LONG, work_set.next(1)).await.in_time().unwrap().remove(0)
}

fn imports(node: &Coordinator) -> WorkSet<u8> {
    node.work_set("imports").unwrap().retry(Retry::default().backoff(CENTURY).backoff_max(CENTURY))
}

fn thumbnails(node: &Coordinator) -> WorkSet<u8> {
    node.work_set("thumbnails").unwrap()
}
