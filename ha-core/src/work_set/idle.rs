//! Finds the workers that claim nothing although items wait for them.
//!
//! Such a worker may be unable to write, so this relies on no report of it. A healthy worker also
//! holds nothing between two items. But each claim changes its tally, which tells the two apart.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::Settings;
use super::backlog::Backlog;
use super::collections::Collections;
use super::lists::Bundle;
use super::record::{Condition, Worker};
use crate::error::Error;
use crate::names::Name;
use crate::report::Reading;
use crate::runtime::within;
use crate::spi::{Entry, Revision};
use crate::time::Timestamp;

/// An idle worker claims an item in far less time. The margin is for clocks that differ.
const DUE_FOR: Duration = Duration::from_secs(30);
/// How long a worker has to stay idle.
const IDLE_FOR: Duration = Duration::from_secs(1);

/// Whether items have waited long, and neither a pause nor a limit explains that.
pub(super) fn should_claim(backlog: &Backlog, settings: Settings, now: Timestamp) -> bool {
    let is_limited = settings.rate_limit.is_some()
        || settings.max_running.is_some_and(|most| most == 0 || backlog.claimed > 0);
    let is_late = backlog.since.is_some_and(|since| now.saturating_since(since) >= DUE_FOR);
    is_late && backlog.ready > 0 && backlog.workers > 0 && !backlog.paused && !is_limited
}

/// Returns the nodes of the idle workers, if no worker makes progress. It takes [`IDLE_FOR`] if
/// some worker holds nothing.
pub(super) async fn workers(reading: &Reading, collections: &Collections) -> Result<Vec<String>, Error> {
    let before = tallies(reading, collections).await?;
    let claims = reading.all(&collections.claims).await?;
    let holder = |list: &Entry| Bundle::decode(list.value())?.holder(list.key().name());
    let busy: BTreeSet<Name> = claims.iter().filter_map(holder).collect();
    // The ready items may be suspects, which a node with crashes leaves to others.
    let takes_any = |it: Worker| it.claims && it.condition != Condition::Failing && it.crashes == 0;
    let mut idle = Vec::new();
    for worker in reading.all(&collections.workers).await? {
        if Worker::decode(worker.value()).is_some_and(takes_any)
            && !busy.contains(worker.key().name())
            && let Some(session) = worker.owner()
            && let Some(process) = reading.process_of(session.as_str()).await?
            && !reading.commands().await?.iter().any(|command| command.drains(&process.node))
        {
            idle.push(process.node.clone());
        }
    }
    if idle.is_empty() {
        return Ok(idle);
    }
    within(&**reading.shared().runtime(), IDLE_FOR, reading.shared().until_closed()).await;
    Ok(if tallies(reading, collections).await? == before { idle } else { Vec::new() })
}

/// When the tally of each worker was written. Processes that only add items are left out.
async fn tallies(reading: &Reading, collections: &Collections) -> Result<BTreeMap<Name, Revision>, Error> {
    let workers = reading.all(&collections.workers).await?;
    let claimers = workers.iter().filter(|entry| Worker::decode(entry.value()).is_some_and(|it| it.claims));
    let claimers: BTreeSet<&Name> = claimers.map(|entry| entry.key().name()).collect();
    let tallies =
        reading.all(&collections.tallies).await?.into_iter().filter(|it| claimers.contains(it.key().name()));
    Ok(tallies.map(|tally| (tally.key().name().clone(), tally.stamp().modified())).collect())
}
