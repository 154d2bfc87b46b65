//! The protocol between the rig and its nodes and trackers: one JSON message per line, on the
//! child's standard streams.
//!
//! Released programs speak this protocol too. The names of variants and fields must not change,
//! here or in the types that these messages contain.

use std::path::PathBuf;
use std::time::Duration;

use ha_core::runtime::Instant;
use serde::{Deserialize, Serialize};

use crate::inputs::Inputs;
use crate::options::Sabotage;
use crate::records::{ExecutionRecord, Write};
use crate::schedule::Emitted;
use crate::timeline::EventRecord;
use crate::world::Targets;

/// A message from the rig to a node.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum ToNode {
    /// The node's configuration. It is the first message, and comes once.
    Live(Box<NodeConfig>),
    /// The resource's answer to the request with this number.
    Answer { number: u64, answer: Answer },
    /// Hand the timers over to this node.
    HandOver { to: String },
    /// Shut down.
    ShutDown,
}

/// A message from a node to the rig.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum FromNode {
    /// An event happened in the node.
    Event(EventRecord),
    /// The node has sent ticks, which will arrive shortly.
    TicksUnderWay,
    /// A request to the resource, with the sender's token.
    Ask { number: u64, token: u64, question: Question },
}

/// A request from a node to the resource.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Question {
    /// Which ticks were emitted?
    Emitted,
    /// How many critical sections were there?
    Counter,
    /// Write this.
    Write(Write),
}

/// The resource's answer to a request.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Answer {
    /// The last emitted tick of each timer.
    Emitted(Emitted),
    /// The number of critical sections so far.
    Counter(u64),
    /// The write was accepted.
    Written,
    /// The request was refused. Holds the largest token that the resource has seen.
    Stale(u64),
}

/// The configuration of a node.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct NodeConfig {
    pub(super) node: String,
    /// The URL through which this node reaches the store.
    pub(super) url: String,
    pub(super) namespace: String,
    pub(super) ttl: Duration,
    /// When the run started, on the clock of the machine, which all its processes share.
    pub(super) start: Duration,
    pub(super) inputs: Inputs,
    #[serde(rename = "places")]
    pub(super) targets: Targets,
    pub(super) sabotage: Option<Sabotage>,
}

impl NodeConfig {
    /// When the run started.
    pub(super) fn start(&self) -> Instant {
        Instant::from_start(self.start)
    }

    /// Returns whether this defect is planted.
    pub(super) fn is_sabotaged(&self, sabotage: Sabotage) -> bool {
        self.sabotage == Some(sabotage)
    }
}

/// A message from the rig to a tracker.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum ToTracker {
    /// The tracker's configuration. It is the first message, and comes once.
    Track(Box<TrackerConfig>),
    /// All trackers are ready, so begin.
    Begin,
    /// The step with this number is logged.
    Written(u64),
    /// Shut down.
    ShutDown,
}

/// A message from a tracker to the rig.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum FromTracker {
    /// An event happened in the tracker.
    Event(EventRecord),
    /// The tracker is ready to begin.
    Ready,
    /// A step of an execution, for the rig to log.
    Step { number: u64, record: ExecutionRecord },
}

/// The configuration of a tracker.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct TrackerConfig {
    pub(super) tracker: String,
    /// The URL through which this tracker reaches the store.
    pub(super) url: String,
    pub(super) namespace: String,
    pub(super) ttl: Duration,
    /// When the run started, on the clock of the machine.
    pub(super) start: Duration,
    /// The folder with the files to hash.
    pub(super) files: PathBuf,
}
