//! A worker of apalis with empty handlers, on Redis.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use apalis::prelude::{BoxDynError, TaskSink, WorkerBuilder, WorkerBuilderExt, WorkerContext};
use apalis_redis::{Config, RedisStorage};

use crate::{Failure, timed};

pub(crate) async fn serve(url: &str) -> Result<(), Failure> {
    let mut connection = apalis_redis::connect(url).await?;
    for line in std::io::stdin().lines() {
        let (line, mut answer) = (line?, "ok".to_owned());
        let storage = |config| RedisStorage::<u32>::new(connection.clone()).with_config(config);
        match line.split(' ').collect::<Vec<_>>()[..] {
            ["connect"] => {}
            ["fill", queue, items] => {
                let mut storage = storage(Config::default().queue(queue));
                for batch in (0..items.parse()?).collect::<Vec<u32>>().chunks(1_000) {
                    storage.push_bulk(batch.to_vec()).await?;
                }
            }
            ["drain", queue, items, concurrency] => {
                // By default it fetches ten items at a time, which would leave most handlers idle.
                let concurrency = concurrency.parse()?;
                let storage = storage(Config::default().queue(queue).batch_size(concurrency));
                answer = timed(drain(storage, items.parse()?, concurrency)).await?;
            }
            ["completed", queue] => {
                let done = Config::default().queue(queue).done_jobs_set();
                answer = redis::cmd("ZCARD").arg(done).query_async::<u32>(&mut connection).await?.to_string();
            }
            _ => return Err(format!("unknown command {line:?}").into()),
        }
        println!("{answer}");
    }
    Ok(())
}

/// A stopped worker stores its last results before it returns.
async fn drain(storage: RedisStorage<u32>, items: u32, concurrency: usize) -> Result<u32, Failure> {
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
    Ok(items)
}
