//! rslock, on one server.

use std::time::{Duration, Instant};

use rslock::{LockGuard, LockManager};
use tokio::sync::oneshot;
use tokio::task::JoinSet;

use crate::{Failure, timed};

pub(crate) async fn serve(url: &str, ttl: Duration) -> Result<(), Failure> {
    let (manager, mut held) = (LockManager::new(vec![url]), None);
    for line in std::io::stdin().lines() {
        let (line, mut answer) = (line?, "ok".to_owned());
        match line.split(' ').collect::<Vec<_>>()[..] {
            // The manager connects on its first use.
            ["connect"] => drop(manager.query_redis_for_key_value(b"rslock").await?),
            ["locks", count, millis] => {
                let end = Instant::now() + Duration::from_millis(millis.parse()?);
                answer = timed(locks(&manager, count.parse()?, ttl, end)).await?;
            }
            ["acquire", name] => {
                let guard = manager.acquire(format!("rslock/{name}").as_str(), ttl).await?;
                let (stop, stopped) = oneshot::channel();
                held = Some((stop, tokio::spawn(hold(manager.clone(), guard, ttl, stopped))));
            }
            ["stop"] => {
                if let Some((stop, holding)) = held.take() {
                    drop(stop);
                    holding.await??;
                }
            }
            _ => return Err(format!("unknown command {line:?}").into()),
        }
        println!("{answer}");
    }
    Ok(())
}

async fn locks(manager: &LockManager, count: usize, ttl: Duration, end: Instant) -> Result<u32, Failure> {
    if count == 1 {
        // As on our side, a single loop runs in `main`.
        return pairs(manager.clone(), 0, ttl, end).await;
    }
    let tasks: JoinSet<_> = (0..count).map(|lock| pairs(manager.clone(), lock, ttl, end)).collect();
    tasks.join_all().await.into_iter().sum()
}

async fn pairs(manager: LockManager, lock: usize, ttl: Duration, end: Instant) -> Result<u32, Failure> {
    let (name, mut count) = (format!("rslock/lock-{lock}"), 0);
    while Instant::now() < end {
        manager.acquire(name.as_str(), ttl).await?.release().await;
        count += 1;
    }
    Ok(count)
}

/// rslock leaves the renewals to its user.
async fn hold(
    manager: LockManager,
    guard: LockGuard,
    ttl: Duration,
    mut stopped: oneshot::Receiver<()>,
) -> Result<(), Failure> {
    while tokio::time::timeout(ttl / 3, &mut stopped).await.is_err() {
        drop(manager.extend(&guard.lock, ttl).await?);
    }
    guard.release().await;
    Ok(())
}
