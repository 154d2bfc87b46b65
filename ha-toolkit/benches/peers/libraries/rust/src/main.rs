//! The peers in Rust. The first argument names one. They take the commands of `library.rs`.
#![expect(clippy::disallowed_methods, reason = "a benchmark measures real time")]

mod locks;
mod postgres_queue;
mod queue;

use std::time::{Duration, Instant};

type Failure = Box<dyn std::error::Error + Send + Sync>;

#[tokio::main]
async fn main() -> Result<(), Failure> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["rslock", url, ttl] => locks::serve(url, Duration::from_secs(ttl.parse()?)).await,
        ["apalis", url, _] if url.starts_with("postgres") => postgres_queue::serve(url).await,
        ["apalis", url, _] => queue::serve(url).await,
        _ => Err("the arguments are `rslock` or `apalis`, a URL, and a ttl in seconds".into()),
    }
}

async fn timed(work: impl Future<Output = Result<u32, Failure>>) -> Result<String, Failure> {
    let started = Instant::now();
    let count = work.await?;
    Ok(format!("{count} {}", started.elapsed().as_secs_f64()))
}
