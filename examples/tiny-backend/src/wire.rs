//! The protocol of Tiny: a client connects, writes one line of JSON, and reads one.
#![expect(missing_docs, clippy::exhaustive_enums, clippy::exhaustive_structs, reason = "it is plain data")]

use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// How long a watch waits for a change before it returns an empty response.
pub const WATCH_FOR: Duration = Duration::from_secs(2);

/// The namespace, followed by the segments of a collection.
pub type Table = Vec<String>;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Row {
    pub name: String,
    pub value: Bytes,
    pub created: u64,
    pub modified: u64,
    pub owner: Option<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Request {
    /// The store answers [`Reply::NoSession`] unless this session is alive. Observers have none.
    pub session: Option<String>,
    pub command: Command,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Command {
    Open {
        id: String,
        node: String,
        ttl: Duration,
    },
    Renew,
    End {
        id: String,
    },
    /// Applies the steps if the session is in `epoch`, and writes `operation` into `slot`.
    Commit {
        epoch: u64,
        slot: u32,
        operation: u64,
        steps: Vec<Step>,
    },
    /// Advances the session past `epoch`, if that is its current epoch.
    Fence {
        epoch: u64,
    },
    /// Asks at which revision `operation` was written into `slot`.
    Find {
        slot: u32,
        operation: u64,
    },
    /// Applies one step, in any epoch.
    Apply(Step),
    Read {
        table: Table,
        range: Range,
        limit: usize,
    },
    /// Waits a while for changes later than `after`. If that is missing or too old, reads all rows.
    Watch {
        table: Table,
        name: Option<String>,
        after: Option<u64>,
    },
}

/// A condition on one row, and what happens to it if all conditions of its commit hold.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Step {
    pub table: Table,
    pub name: String,
    pub expect: Expect,
    pub write: Option<Write>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum Expect {
    Absent,
    Present,
    Created(u64),
    Modified(u64),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Write {
    /// A new row belongs to the session if `is_owned` is set.
    Put {
        value: Bytes,
        is_owned: bool,
    },
    Delete,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Range {
    ByName { after: Option<String> },
    Only(String),
    Oldest,
    Newest { up_to: u64 },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Answer {
    /// The revision of the store after the request.
    pub revision: u64,
    pub reply: Reply,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Reply {
    Done,
    NoSession,
    /// The session's current epoch. A commit with this reply was not applied.
    Epoch(u64),
    /// The numbers of the steps whose conditions do not hold.
    Conflict(Vec<usize>),
    Found(Option<u64>),
    Rows {
        rows: Vec<Row>,
        has_more: bool,
    },
    Events(Vec<Event>),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Event {
    pub row: Row,
    pub is_removed: bool,
}
