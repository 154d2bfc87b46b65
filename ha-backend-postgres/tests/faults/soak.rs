//! Locks beside a snapshot that keeps every dead row. `HA_SOAK_SECONDS` says for how long.

use std::time::Duration;

use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::testbed::run;
use ha_core::lock::Mutex;
use libtest_mimic::Trial;

use crate::server::{client, version};
use crate::site::node;

const ROUND: Duration = Duration::from_secs(1);

/// It is no `trial`, because that ends after five minutes.
pub(crate) fn trial() -> Trial {
    let seconds = std::env::var("HA_SOAK_SECONDS").ok().map(|seconds| seconds.parse().unwrap());
    let test = move || {
        run(soak(Duration::from_secs(seconds.unwrap_or(60))));
        Ok(())
    };
    Trial::test("soak::an_old_snapshot_loses_no_session_and_leaves_locks_half_their_rate", test)
        .with_ignored_flag(seconds.is_none())
}

/// How many locks and releases fit into `span`.
async fn pairs(mutex: &Mutex, span: Duration) -> u32 {
    let (over, mut pairs) = (tokio::spawn(tokio::time::sleep(span)), 0);
    while !over.is_finished() {
        mutex.acquire().await.unwrap().release().await.unwrap();
        pairs += 1;
    }
    pairs
}

async fn soak(span: Duration) {
    let [kept, fresh] = [(); 2].map(|()| Postgres::start(version(), &[]).unwrap());
    let ttl = Duration::from_secs(10);
    let (on_kept, on_fresh) = (node(&kept.url(), "node", ttl).await, node(&fresh.url(), "node", ttl).await);
    let throughout = on_kept.mutex("throughout").unwrap().acquire().await.unwrap();
    let snapshot = client(&kept.url()).await;
    snapshot
        .batch_execute("begin isolation level repeatable read; select count(*) from ha.entry")
        .await
        .unwrap();
    let [behind, beside] = [&on_kept, &on_fresh].map(|node| node.mutex("m").unwrap());
    let total = pairs(&behind, span).await;
    // The rounds alternate, so that other load slows both.
    let (mut with, mut without) = (0, 0);
    for _ in 0..10 {
        with += pairs(&behind, ROUND).await;
        without += pairs(&beside, ROUND).await;
    }
    eprintln!("after {total} pairs: {with} behind the snapshot, {without} without one");
    assert!(throughout.is_valid(), "the session was lost");
    assert!(2 * with >= without);
}
