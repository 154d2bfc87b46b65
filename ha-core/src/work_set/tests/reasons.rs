//! The reason that a dead letter stores.

use std::fmt;
use std::sync::Arc;

use crate::Coordinator;
use crate::memory::MemoryBackend;
use crate::work_set::Retry;

/// Shows its cause only with `{:#}`, as the errors of `anyhow` and `eyre` do.
struct Chained;

impl fmt::Display for Chained {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if f.alternate() { "sending: connection reset" } else { "sending" })
    }
}

#[tokio::test]
async fn a_dead_letter_has_the_causes_of_its_error() {
    let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("a").connect().await.unwrap();
    let work = node.work_set::<u32>("hooks").unwrap().retry(Retry::default().max_failures(1));
    for id in ["failed", "buried"] {
        assert!(work.add(id, &7).await.unwrap().is_new());
        let claim = work.claim(1).await.unwrap().remove(0);
        let settled = if id == "failed" { claim.fail(Chained).await } else { claim.bury(Chained).await };
        assert!(settled.is_ok(), "{settled:?}");
        assert_eq!(work.get(id).await.unwrap().unwrap().reason(), "sending: connection reset");
    }
}
