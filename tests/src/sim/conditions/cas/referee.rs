//! Checks the appends, and records which processes have held the lock.

use super::COMMITS_APPLY_ONCE;
use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::sim::world::cluster::{Cluster, Process};
use crate::sim::world::executor::NodeId;

/// How many appends the document keeps.
const KEPT: usize = 16;

/// The document that the nodes append to.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Log {
    count: u64,
    latest: Vec<u64>,
}

/// One append call.
pub(super) struct Append {
    number: u64,
    /// The count acknowledged before the call, and the number of data losses up to then.
    floor: u64,
    losses: u64,
}

#[derive(Debug, Default)]
pub(super) struct Referee {
    /// The processes that have held the lock since the faults ended.
    served: BTreeSet<NodeId>,
    appends: u64,
    refused: BTreeSet<u64>,
    /// The highest count that was acknowledged since the store last lost data.
    acknowledged: u64,
    losses: u64,
}

impl Referee {
    /// Records that the store lost its latest commits.
    pub(super) fn rolled_back(&mut self) {
        (self.acknowledged, self.losses) = (0, self.losses + 1);
    }

    pub(super) fn serve(&mut self, process: &Process) {
        self.served.insert(process.node);
    }

    pub(super) fn has_served(&self, process: &Process) -> bool {
        self.served.contains(&process.node)
    }

    pub(super) fn begin_append(&mut self) -> Append {
        self.appends += 1;
        Append { number: self.appends, floor: self.acknowledged, losses: self.losses }
    }

    /// Appends to the `log` that the call has read.
    pub(super) fn append(&self, cluster: &Cluster, call: &Append, mut log: Log) -> Log {
        if let Some(number) = log.latest.iter().find(|it| **it == call.number || self.refused.contains(it)) {
            cluster.violation(format_args!(
                "{COMMITS_APPLY_ONCE}: append {number} was applied, but its caller heard otherwise"
            ));
        }
        log.count += 1;
        log.latest.insert(0, call.number);
        log.latest.truncate(KEPT);
        log
    }

    pub(super) fn acknowledged(&mut self, cluster: &Cluster, call: &Append, log: &Log) {
        if call.losses != self.losses {
            return;
        }
        if log.count <= call.floor {
            cluster.violation(format_args!(
                "{COMMITS_APPLY_ONCE}: the count is {} after {}",
                log.count, call.floor
            ));
        }
        self.acknowledged = self.acknowledged.max(log.count);
    }

    pub(super) fn refused(&mut self, call: &Append) {
        self.refused.insert(call.number);
    }
}
