//! Measures how long it takes to claim the ten thousand items of a dead worker again.

use std::time::Duration;

use ha_core::work_set::Item;

use super::processes::{ChildProcess, WORKER};
use super::{Failure, Subject, failed, figure, leave, node, now};

/// The work-set. The worker that gets killed has claimed all its items.
pub(super) const SET: &str = "rescued";
pub(super) const ITEMS: usize = 10_000;
pub(super) const BATCH: usize = 100;
const PATIENCE: Duration = Duration::from_secs(60);

/// Prints two times: from the end of the ttl to the first claim, and from the first claim to the
/// last.
pub(super) async fn claims_of_the_dead<S: Subject>(address: &str) -> Result<(), Failure> {
    let node = node::<S>(address, "successor").await?;
    let work = node.work_set::<u64>(SET)?;
    for from in (0..ITEMS).step_by(1_000) {
        drop(
            work.add_all((from..from + 1_000).map(|at| Item::new(format!("item-{at:08}"), at as u64)))
                .await?,
        );
    }
    let mut doomed = ChildProcess::start(WORKER, address)?;
    let ttl = Duration::from_millis(doomed.number().await?);
    let killed = now();
    doomed.child.kill().await?;
    let (mut claims, mut first) = (Vec::with_capacity(ITEMS), None);
    while claims.len() < ITEMS {
        let next = tokio::time::timeout(PATIENCE, work.next(BATCH)).await;
        claims.extend(next.map_err(|_late| failed("claim the items of a dead worker"))??);
        first.get_or_insert_with(now);
    }
    let first = first.unwrap_or(killed);
    let beyond_ttl = first.duration_since(killed).as_secs_f64() - ttl.as_secs_f64();
    figure::<S>("claims_of_the_dead_beyond_ttl", beyond_ttl, "seconds", S::TARGETS.failover);
    figure::<S>("10000_claims_of_the_dead", first.elapsed().as_secs_f64(), "seconds", S::TARGETS.rescue);
    leave(node).await;
    Ok(())
}
