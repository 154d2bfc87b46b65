//! A worker of apalis with empty handlers, on Redis.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use apalis::prelude::{BoxDynError, TaskSink, WorkerBuilder, WorkerBuilderExt, WorkerContext};
use apalis_redis::{Config, ConnectionManager, RedisStorage};

use crate::{Failure, timed};

/// apalis-redis 1.0.0 passes all new items of a queue to one `unpack` of Lua, which fails at about
/// 8,000. So the items lie in several queues of this length, which are emptied one after the other.
const LONGEST: u32 = 5_000;

pub(crate) async fn serve(url: &str) -> Result<(), Failure> {
    let connection = apalis_redis::connect(url).await?;
    for line in std::io::stdin().lines() {
        let (line, mut answer) = (line?, "ok".to_owned());
        match line.split(' ').collect::<Vec<_>>()[..] {
            ["connect"] => {}
            ["fill", queue, items] => fill(&connection, queue, items.parse()?).await?,
            ["drain", queue, items, concurrency] => {
                answer = timed(drain(&connection, queue, items.parse()?, concurrency.parse()?)).await?;
            }
            ["completed", queue] => answer = completed(connection.clone(), queue).await?.to_string(),
            _ => return Err(format!("unknown command {line:?}").into()),
        }
        println!("{answer}");
    }
    Ok(())
}

/// The queues for this many `items`, each with its share of them.
fn parts(queue: &str, items: u32) -> impl Iterator<Item = (Config, Range<u32>)> {
    (0..items).step_by(LONGEST as usize).map(move |first| {
        (Config::default().queue(format!("{queue}-{first}")), first..items.min(first + LONGEST))
    })
}

async fn fill(connection: &ConnectionManager, queue: &str, items: u32) -> Result<(), Failure> {
    for (config, share) in parts(queue, items) {
        let mut storage = RedisStorage::<u32>::new(connection.clone()).with_config(config);
        // One script adds a whole batch, and the connection waits only half a second for it.
        for batch in share.collect::<Vec<_>>().chunks(200) {
            storage.push_bulk(batch.to_vec()).await?;
        }
    }
    Ok(())
}

async fn drain(
    connection: &ConnectionManager,
    queue: &str,
    items: u32,
    concurrency: usize,
) -> Result<u32, Failure> {
    for (config, share) in parts(queue, items) {
        // By default it fetches ten items at a time, which would leave most handlers idle.
        let storage = RedisStorage::new(connection.clone()).with_config(config.batch_size(concurrency));
        work(storage, share.end - share.start, concurrency).await?;
    }
    Ok(items)
}

/// A stopped worker stores its last results before it returns.
async fn work(storage: RedisStorage<u32>, items: u32, concurrency: usize) -> Result<(), Failure> {
    let calls = Arc::new(AtomicU32::new(0));
    let handler = move |_: u32, worker: WorkerContext| {
        let is_last = calls.fetch_add(1, Ordering::Relaxed) + 1 == items;
        async move {
            if is_last {
                worker.stop()?;
            }
            Ok::<_, BoxDynError>(())
        }
    };
    WorkerBuilder::new("worker").backend(storage).concurrency(concurrency).build(handler).run().await?;
    Ok(())
}

async fn completed(mut connection: ConnectionManager, queue: &str) -> Result<u32, Failure> {
    let mut sum = 0;
    for (config, _) in parts(queue, u32::MAX) {
        match redis::cmd("SCARD").arg(config.done_jobs_set()).query_async::<u32>(&mut connection).await? {
            0 => break,
            done => sum += done,
        }
    }
    Ok(sum)
}
