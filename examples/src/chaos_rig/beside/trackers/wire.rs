//! What the operator's process and that of a tracker say to each other: a message per line, as
//! JSON, on the tracker's standard streams.

use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::chaos_rig::records::ExecutionRecord;
use crate::chaos_rig::timeline::EventRecord;

/// A message from the rig to a tracker.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum ToTracker {
    /// The tracker's configuration. It is the first message, and comes once.
    Track(Box<Errand>),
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

/// A notice from the thread that reads a tracker's messages.
#[derive(Debug)]
pub(super) enum Heard {
    /// The tracker is ready to begin.
    Ready,
    /// A step of an execution.
    Step { number: u64, record: ExecutionRecord },
    /// The tracker has exited, and all its messages were read.
    Ended,
}

/// The configuration of a tracker.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Errand {
    pub(super) tracker: String,
    /// The store, as this tracker reaches it.
    pub(super) url: String,
    pub(super) namespace: String,
    pub(super) ttl: Duration,
    /// When the run started, on the clock of the machine.
    pub(super) start: Duration,
    /// The folder with the files to hash.
    pub(super) files: PathBuf,
}
