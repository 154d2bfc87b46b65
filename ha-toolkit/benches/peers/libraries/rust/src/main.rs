//! The peers in Rust. The first argument names one. They take the commands of `library.rs`.
#![cfg_attr(
    feature = "others",
    expect(clippy::disallowed_methods, reason = "a benchmark measures real time")
)]

#[cfg(feature = "kubernetes")]
mod lease;
#[cfg(feature = "others")]
mod locks;
#[cfg(feature = "others")]
mod postgres_queue;
#[cfg(feature = "others")]
mod queue;

use std::time::Duration;

type Failure = Box<dyn std::error::Error + Send + Sync>;

#[tokio::main]
async fn main() -> Result<(), Failure> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        #[cfg(feature = "kubernetes")]
        ["kube-leader-election", file, ttl] => lease::serve(file, Duration::from_secs(ttl.parse()?)).await,
        #[cfg(feature = "others")]
        ["rslock", url, ttl] => locks::serve(url, Duration::from_secs(ttl.parse()?)).await,
        #[cfg(feature = "others")]
        ["apalis", url, _] if url.starts_with("postgres") => postgres_queue::serve(url).await,
        #[cfg(feature = "others")]
        ["apalis", url, _] => queue::serve(url).await,
        _ => Err("the arguments are a library of this build, its address, and a ttl in seconds".into()),
    }
}

#[cfg(feature = "others")]
async fn timed(work: impl Future<Output = Result<u32, Failure>>) -> Result<String, Failure> {
    let started = std::time::Instant::now();
    let count = work.await?;
    Ok(format!("{count} {}", started.elapsed().as_secs_f64()))
}
