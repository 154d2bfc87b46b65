//! Records the events of coordinators and the losses of grants.

use std::sync::Arc;

use ha_core::{Event, Events, Grant};

use crate::sim::counters::Counter;
use crate::sim::world::cluster::{Cluster, Process, nanos};

/// Records the sessions and rollbacks that a coordinator reports.
pub(crate) fn follow(cluster: &Arc<Cluster>, process: &Process, mut events: Events) {
    let (cluster_, process_) = (Arc::clone(cluster), process.clone());
    cluster.spawn(process, async move {
        while let Some(event) = events.next().await {
            match event {
                Event::SessionOpened { session, ttl } => {
                    cluster_.counters.add(Counter::Reopened);
                    cluster_.recorder.session(&process_, &session, nanos(ttl.unwrap_or_default()));
                }
                Event::Discontinuity { generation, .. } => {
                    cluster_.recorder.saw_rollback(&process_, generation)
                }
                _ => {}
            }
        }
    });
}

/// Records when the holder learns that its grant is lost.
pub(crate) fn notice_loss(cluster: &Arc<Cluster>, process: &Process, number: u64, grant: Grant) {
    let (cluster_, process_) = (Arc::clone(cluster), process.clone());
    cluster.spawn(process, async move {
        let reason = grant.lost().await;
        cluster_.recorder.loss_noticed(&process_, number, reason);
    });
}
