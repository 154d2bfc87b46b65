//! A worker of apalis with empty handlers, on PostgreSQL.

use std::sync::{Arc, Mutex};
use std::time::{Duration, UNIX_EPOCH};

use apalis::prelude::{BoxDynError, TaskSink, WorkerBuilder, WorkerBuilderExt};
use apalis_postgres::{Config, PgPool, PostgresStorage};
use sqlx::postgres::PgPoolOptions;

use crate::Failure;

/// A worker that has had no item for this long takes the queue for empty.
const IDLE: Duration = Duration::from_millis(500);

pub(crate) async fn serve(url: &str) -> Result<(), Failure> {
    // As many connections as graphile-worker has for 24 handlers.
    let pool = PgPoolOptions::new().max_connections(25).connect(url).await?;
    for line in std::io::stdin().lines() {
        let (line, mut answer) = (line?, "ok".to_owned());
        match line.split(' ').collect::<Vec<_>>()[..] {
            ["connect"] => PostgresStorage::setup(&pool).await?,
            ["fill", queue, items] => fill(&pool, queue, items.parse()?).await?,
            ["work", queue, concurrency] => answer = work(&pool, queue, concurrency.parse()?).await?,
            ["left", queue] => {
                let query = "select count(*) from apalis.jobs where job_type = $1 and status <> 'Done'";
                answer = sqlx::query_scalar::<_, i64>(query).bind(queue).fetch_one(&pool).await?.to_string();
            }
            _ => return Err(format!("unknown command {line:?}").into()),
        }
        println!("{answer}");
    }
    Ok(())
}

async fn fill(pool: &PgPool, queue: &str, items: u32) -> Result<(), Failure> {
    // So the rows of earlier rounds do not slow it down.
    sqlx::query("truncate apalis.jobs").execute(pool).await?;
    let mut storage = PostgresStorage::<u32>::new(pool).with_config(Config::default().queue(queue));
    storage.push_bulk((0..items).collect()).await?;
    sqlx::query("analyze apalis.jobs").execute(pool).await?;
    Ok(())
}

#[derive(Clone, Copy, Default)]
struct Calls {
    count: u32,
    first: f64,
    last: f64,
}

async fn work(pool: &PgPool, queue: &str, concurrency: usize) -> Result<String, Failure> {
    let calls = Arc::new(Mutex::new(Calls::default()));
    let (of_handler, read) = (Arc::clone(&calls), || calls.lock().map(|calls| *calls).unwrap_or_default());
    let handler = move |_: u32| {
        let now = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs_f64();
        if let Ok(mut calls) = of_handler.lock() {
            let first = if calls.count == 0 { now } else { calls.first };
            *calls = Calls { count: calls.count + 1, first, last: now };
        }
        async { Ok::<_, BoxDynError>(()) }
    };
    let of_signal = Arc::clone(&calls);
    let idle = async move {
        let mut before = None;
        while before.replace(of_signal.lock().map_or(0, |calls| calls.count)) != before {
            tokio::time::sleep(IDLE).await;
        }
        Ok::<_, std::io::Error>(())
    };
    // By default it fetches ten items at a time, and writes each of them again when it begins.
    let config = Config::default().queue(queue).batch_size(500).lock_tasks(false);
    let storage = PostgresStorage::new(pool).with_config(config);
    let builder = WorkerBuilder::new(format!("worker-{}-{queue}", std::process::id())).backend(storage);
    builder.concurrency(concurrency).build(handler).run_until(idle).await?;
    let Calls { count, first, last } = read();
    Ok(format!("{count} {first} {last}"))
}
