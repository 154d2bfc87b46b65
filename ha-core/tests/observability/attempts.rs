//! The metrics of a runner.

use std::sync::Arc;
use std::time::Duration;

use ha_core::memory::MemoryBackend;
use ha_core::work_set::{Attempt, Failure, Item, Retry};

use crate::alerts::{connect, until};
use crate::recorder::Recorded;

pub(crate) async fn assert_attempts_are_counted_by_outcome(recorded: &Recorded) {
    let node = connect(&Arc::new(MemoryBackend::new())).await;
    let mut retry = Retry::default();
    retry.max_failures = 1;
    let work = node.work_set::<u8>("hooks").unwrap().retry(retry);
    let ids = ["good-1", "good-2", "good-3", "bad-1", "bad-2", "hopeless", "early"];
    work.add_all(ids.map(|id| Item::new(id, 0))).await.unwrap();
    let handler = |(), attempt: Attempt<u8>| async move {
        match attempt.id() {
            "bad-1" | "bad-2" => Err("refused".into()),
            "hopeless" => Err(Failure::permanent("gone")),
            "early" => Err(Failure::retry_after(Duration::from_secs(3_600), "not yet")),
            _ => Ok(()),
        }
    };
    let stop = async {
        until(&node, "each attempt", || recorded.value("ha_attempt_seconds{work_set=hooks}") == 7).await;
        node.shutdown(Duration::from_secs(60)).await
    };
    tokio::try_join!(work.run_with(3, (), handler), stop).unwrap();
    let count = |outcome| recorded.value(&format!("ha_attempts_total{{work_set=hooks,outcome={outcome}}}"));
    assert_eq!(["completed", "failed", "buried", "postponed", "lost"].map(count), [3, 2, 1, 1, 0]);
}
