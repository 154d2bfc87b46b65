//! One worker with a hundred empty handlers empties a full queue: the runner, a loop by hand, and
//! BullMQ. All have their default options, and so keep their completed items.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use ha_backend_redis::{RedisBackend, RedisConfig};
use ha_conformance::figures::peers::{self, Contender, Script};
use ha_conformance::figures::{Failure, failed};
use ha_core::Coordinator;
use ha_core::work_set::{Attempt, Item, WorkSet};
use tokio::sync::Notify;

const ITEMS: u32 = 20_000;
const CONCURRENCY: usize = 100;

pub(crate) fn compare(server: SocketAddr, packages: &Path) -> Result<(), Failure> {
    // A script that is given as text finds its packages in the working directory.
    let mut node = Command::new("node");
    node.current_dir(packages).args(["--input-type=module", "--eval", include_str!("bullmq.mjs")]);
    node.args([
        server.ip().to_string(),
        server.port().to_string(),
        ITEMS.to_string(),
        CONCURRENCY.to_string(),
    ]);
    let mut bullmq = Script::start(&mut node)?;
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    let runner = |number| runtime.block_on(round(server, format!("runner-{number}"), with_runner));
    let by_hand = |number| runtime.block_on(round(server, format!("by-hand-{number}"), by_hand));
    peers::compare(
        "redis_items_100_at_once",
        "per second",
        Contender::new("bullmq", |number| bullmq.round(number)),
        [Contender::new("runner", runner).target(">= 3"), Contender::new("by_hand", by_hand)],
    )
}

/// Fills a new work-set, and returns how many items `drain` completes per second.
#[expect(clippy::disallowed_methods, reason = "a benchmark measures real time")]
async fn round(
    server: SocketAddr,
    name: String,
    drain: impl AsyncFn(&WorkSet<u32>) -> Result<(), Failure>,
) -> Result<f64, Failure> {
    let backend = Arc::new(RedisBackend::new(RedisConfig::new(server.ip().to_string(), server.port())));
    let node = Coordinator::builder(backend).namespace("bench").node(&name).connect().await?;
    let work = node.work_set::<u32>(&name)?;
    // A new namespace holds back grants for a while. That must not count.
    node.mutex("start")?.acquire().await?.release().await?;
    drop(work.add_all((0..ITEMS).map(|number| Item::new(format!("item-{number:08}"), number))).await?);

    let started = Instant::now();
    Box::pin(drain(&work)).await?;
    let per_second = f64::from(ITEMS) / started.elapsed().as_secs_f64();

    if work.stats().await?.done != u64::from(ITEMS) {
        return Err(failed("complete each item"));
    }
    node.shutdown(Duration::from_secs(30)).await?;
    Ok(per_second)
}

async fn with_runner(work: &WorkSet<u32>) -> Result<(), Failure> {
    let (calls, all_called) = (Arc::new(AtomicU32::new(0)), Arc::new(Notify::new()));
    let last_call = Arc::clone(&all_called);
    let handler = move |_: Attempt<u32>| {
        if calls.fetch_add(1, Ordering::Relaxed) + 1 == ITEMS {
            last_call.notify_one();
        }
        async { Ok(()) }
    };
    // A watch from the start would wake this process for each batch.
    let drained = async {
        all_called.notified().await;
        work.wait_drained().await
    };
    tokio::select! {
        ended = work.run(CONCURRENCY, handler) => {
            ended?;
            Err(failed("keep the runner going"))
        }
        stats = drained => Ok(stats.map(drop)?),
    }
}

async fn by_hand(work: &WorkSet<u32>) -> Result<(), Failure> {
    let mut completed = 0;
    while completed < ITEMS {
        let claims = work.next(CONCURRENCY).await?;
        for settled in work.complete_all(claims.iter().map(|claim| (claim, ()))).await {
            completed += u32::from(settled?.is_applied());
        }
    }
    Ok(())
}
