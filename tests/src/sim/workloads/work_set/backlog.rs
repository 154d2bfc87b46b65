//! Compares the report of a backlog, which comes from tallies and lists, with the items themselves.
//!
//! This runs after the faults have ended. It checks a report only if the store
//! did not change while the report was made.

use std::time::Duration;

use ha_core::inspect::{Backlog, ItemInfo, ItemState};
use ha_core::{Coordinator, Error, Timestamp};

use super::claims::BACKLOGS_ARE_TRUE;
use crate::sim::counters::Counter;
use crate::sim::recorder::items::SET;
use crate::sim::world::cluster::{Cluster, NAMESPACE};

/// How long the store must be idle before a comparison starts. This keeps comparisons rare.
const CALM: Duration = Duration::from_millis(500);

pub(super) async fn audit(cluster: &Cluster, node: &Coordinator) {
    while !cluster.is_healed() {
        cluster.world.sleep(Duration::from_secs(5)).await;
    }
    // Entries that were deleted by hand, or lost, can make the tallies wrong.
    let is_intact = || cluster.counters.get(Counter::Deleted) + cluster.counters.get(Counter::Lost) == 0;
    while is_intact() && cluster.goes_on() {
        cluster.count_if(compare(cluster, node).await.is_err(), Counter::Failed);
    }
}

async fn compare(cluster: &Cluster, node: &Coordinator) -> Result<(), Error> {
    let revision = || cluster.server.memory().faults().revision(NAMESPACE);
    let before = revision();
    cluster.world.sleep(CALM).await;
    if revision() != before {
        return Ok(());
    }
    let report = node.inspect().backlog(SET).await?;
    let items = node.inspect().items(SET, None, None, 100).await?.found.items;
    let Some(backlog) = report.found.filter(|_| revision() == before) else { return Ok(()) };
    cluster.counters.add(Counter::BacklogCompared);
    if !agrees(backlog, &items, report.as_of.time) {
        cluster.violation(format_args!(
            "{BACKLOGS_ARE_TRUE}: {backlog:?} at {} for {items:?}",
            report.as_of.time
        ));
    }
    Ok(())
}

fn agrees(backlog: Backlog, items: &[ItemInfo], now: Timestamp) -> bool {
    let count =
        |is_meant: &dyn Fn(&ItemInfo) -> bool| items.iter().filter(|item| is_meant(item)).count() as u64;
    let waits = |item: &ItemInfo| matches!(item.state, ItemState::Ready | ItemState::Delayed);
    // An item written after its due time is due from the time of the write, by the writer's clock.
    let delayed =
        count(&|item| waits(item) && item.due > Some(now))..=count(&|item| waits(item) && item.due.is_some());
    backlog.ready + backlog.delayed == count(&waits)
        && delayed.contains(&backlog.delayed)
        && backlog.claimed == count(&|item| item.state == ItemState::Claimed)
        && backlog.dead == count(&|item| item.state == ItemState::Dead)
        && (backlog.ready == 0 || backlog.since.is_some())
}
