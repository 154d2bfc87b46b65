//! Checks X1 to X3, and records which processes have held the lock.

use std::collections::{BTreeMap, BTreeSet};

use ha_core::{Grant, Token};
use serde::{Deserialize, Serialize};

use super::Trouble;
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

#[derive(Debug)]
pub(super) struct Referee {
    trouble: Trouble,
    holders: BTreeMap<NodeId, Grant>,
    /// The latest token of each process.
    tokens: BTreeMap<NodeId, Token>,
    /// The processes that have held the lock since the faults ended.
    served: BTreeSet<NodeId>,
    appends: u64,
    refused: BTreeSet<u64>,
    /// The highest count that was acknowledged since the store last lost data.
    acknowledged: u64,
    losses: u64,
}

impl Referee {
    pub(super) fn new(trouble: Trouble) -> Self {
        let (holders, tokens, served, refused) = Default::default();
        Self { trouble, holders, tokens, served, appends: 0, refused, acknowledged: 0, losses: 0 }
    }

    /// Records that the store lost its latest commits.
    pub(super) fn rolled_back(&mut self) {
        (self.acknowledged, self.losses) = (0, self.losses + 1);
    }

    pub(super) fn granted(&mut self, cluster: &Cluster, process: &Process, grant: &Grant) {
        let (name, token) = (&process.name, grant.token());
        // A process that was frozen may only now see a grant that ended long ago.
        if !grant.is_valid() {
            return;
        }
        let is_overwritten = self.trouble == Trouble::Overwrite && self.losses > 0;
        self.holders.retain(|node, held| held.is_valid() && !cluster.world.is_crashed(*node));
        if let Some(other) = self.holders.values().next().filter(|_| !is_overwritten) {
            cluster.recorder.violation(format!("X1: {name} holds {token} beside {}", other.token()));
        }
        let all_grow = !is_overwritten && self.trouble != Trouble::LostBase;
        let earlier = self.tokens.iter().filter(|(node, _)| all_grow || **node == process.node);
        if let Some(earlier) = earlier.map(|(_, token)| *token).max().filter(|earlier| *earlier >= token) {
            cluster.recorder.violation(format!("X2: {name} got {token} after {earlier}"));
        }
        self.holders.insert(process.node, grant.clone());
        self.tokens.insert(process.node, token);
        if cluster.is_healed() {
            self.serve(process);
        }
    }

    pub(super) fn serve(&mut self, process: &Process) {
        self.served.insert(process.node);
    }

    pub(super) fn released(&mut self, process: &Process) {
        self.holders.remove(&process.node);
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
            cluster
                .recorder
                .violation(format!("X3: append {number} was applied, but its caller heard otherwise"));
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
            cluster.recorder.violation(format!("X3: the count is {} after {}", log.count, call.floor));
        }
        self.acknowledged = self.acknowledged.max(log.count);
    }

    pub(super) fn refused(&mut self, call: &Append) {
        self.refused.insert(call.number);
    }
}
