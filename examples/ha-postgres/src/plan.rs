//! The protocol: what the store holds, and why a failover loses nothing.
//!
//! The store holds one [`Plan`], and a [`Report`] of each live keeper. A change of the primary
//! takes the plan through these phases:
//!
//! ```text
//!             a switch            the primary has stopped
//!         ┌─────────────▶ Stopping ─────────────┐
//!         │                                     ▼
//!   ┌─▶ Open ──────── the primary is lost ─▶ Halting
//!   │                                           │ all candidates have halted,
//!   └───────────────── Starting ◀───────────────┘ and all proxies have left
//!   a standby has caught up
//! ```
//!
//! # Why it is safe
//!
//! 1. **A commit is on two hosts.** The primary acknowledges a commit only after one of the plan's
//!    `standbys` has flushed it. Without a standby, commits wait.
//! 2. **One of the `candidates` has every acknowledged commit.** A replica becomes a candidate
//!    before the primary may rely on it. It stays one until the primary reports that it no longer
//!    relies on it, and that a remaining standby has caught up. A new primary has no candidates
//!    until that first report, so it cannot be replaced until then.
//! 3. **The candidates' logs are prefixes of the primary's log.** A replica becomes a candidate
//!    only while it streams the primary's timeline. So the longest log contains all others.
//! 4. **A position counts only after the replica has halted.** Once all candidates have stopped
//!    following, the old primary can acknowledge nothing more. This needs no clock, and no help
//!    from the old host. The candidate with the longest log then has every acknowledged commit.
//! 5. **No proxy routes to a replaced primary**, which could still answer reads. A proxy reads the
//!    plan under the read lock [`ROUTE`], and forwards only while that grant is valid. The sentinel
//!    appoints a new primary under the write lock.
//! 6. **Stale information has no effect.** Each write of the plan needs the stamp of the previous
//!    plan, and increments the generation. A position or a catch-up counts only for the generation
//!    it was reported for. A keeper never applies a generation older than the one on its disk.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::SocketAddr;

use anyhow::Result;
use ha::Coordinator;
use ha::group::Status;
use ha::store::Documents;
use serde::{Deserialize, Serialize};

/// The name of the plan in the collection [`plans`].
pub const PLAN: &str = "plan";
/// The group of the keepers. A member has its report in the label [`REPORT`].
pub const KEEPERS: &str = "postgres-keepers";
/// The label that holds a keeper's report.
pub const REPORT: &str = "report";
/// The election of the sentinels.
pub const SENTINELS: &str = "postgres-sentinel";
/// The read-write lock that stops proxies from forwarding while the primary changes.
pub const ROUTE: &str = "postgres-route";

/// A set of host names.
pub type Hosts = BTreeSet<String>;
/// The reports of the live keepers, by host.
pub type Reports = BTreeMap<String, Report>;

/// The desired state of all keepers and proxies.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// A random number chosen by `init`. Generations and terms are counted per cluster.
    pub cluster: u64,
    /// Incremented by each write.
    pub generation: u64,
    /// Incremented for each new primary. The first is 1.
    pub term: u64,
    /// The progress of a change of the primary.
    pub phase: Phase,
    /// The host of the primary.
    pub primary: String,
    /// Where its server listens.
    pub address: SocketAddr,
    /// PostgreSQL's system identifier, once the first primary has reported it.
    pub system: Option<u64>,
    /// The timeline of this term, once the primary has been promoted.
    pub timeline: Option<u32>,
    /// The position at which this term's log forked from that of the previous term.
    pub fork: u64,
    /// The primary waits for one of these replicas before it acknowledges a commit.
    pub standbys: Hosts,
    /// One of these replicas has every acknowledged commit.
    pub candidates: Hosts,
    /// The host that a planned switch prefers.
    pub successor: Option<String>,
}

/// The steps of a change of the primary. Proxies forward only in `Open`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// The primary is promoted, and waits until a standby has caught up.
    Starting,
    /// The primary serves.
    Open,
    /// The primary shuts down, and sends the rest of its log to the replicas.
    Stopping,
    /// The replicas stop following, and report their positions.
    Halting,
}

/// A keeper's report on its server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// Where the server listens.
    pub address: SocketAddr,
    /// Identifies the plan that `state` refers to.
    pub memory: Memory,
    /// The data folder, if there is one.
    pub data: Option<Data>,
    /// The state of the server.
    pub state: State,
    /// Its log positions. Only `status` uses them, because they are just a sample.
    #[serde(default)]
    pub progress: Option<Progress>,
    /// Whether an operator has drained the host. This comes from the group, not the keeper.
    #[serde(skip)]
    pub is_drained: bool,
}

/// The state that a keeper persists on disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Memory {
    /// The cluster of the latest plan that the keeper has applied.
    pub cluster: u64,
    /// The generation of that plan.
    pub generation: u64,
    /// The local log is a prefix of the log of this term. 0 if its origin is unknown.
    pub term: u64,
    /// Set from the start of a rewind until the server has become consistent again.
    pub is_torn: bool,
}

/// A data folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Data {
    /// The system identifier, which all copies of one `initdb` share.
    pub system: u64,
    /// Whether the server starts as a replica.
    pub is_replica: bool,
    /// The latest timeline for which it has log segments.
    #[serde(default)]
    pub timeline: Option<u32>,
}

/// Positions in the log of a server. On a primary they are the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// The end of the log on its disk.
    pub flushed: u64,
    /// The end of the log that is visible to its queries.
    pub replayed: u64,
}

/// The state of a server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum State {
    /// It is the primary.
    Primary {
        /// The timeline that it writes.
        timeline: u32,
        /// It relies only on the plan's standbys, and one of them has all earlier commits.
        is_settled: bool,
    },
    /// It was the primary, and has shut down.
    Stopped,
    /// It receives the primary's timeline.
    Streaming,
    /// It is a healthy replica that is not receiving any log.
    Detached,
    /// It has stopped following, and its log ends at this position.
    Halted(u64),
    /// It is in transition to its role.
    Busy(String),
    /// It cannot take its role.
    Failed(String),
}

impl Plan {
    /// Returns a copy with the next generation.
    #[must_use]
    pub fn next(&self) -> Self {
        Self { generation: self.generation + 1, ..self.clone() }
    }

    /// The address to which proxies route their clients, if any.
    #[must_use]
    pub fn route(&self) -> Option<SocketAddr> {
        (self.phase == Phase::Open).then_some(self.address)
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { term, phase, primary, standbys, candidates, .. } = self;
        write!(f, "term {term}, {phase:?}, primary {primary}, ")?;
        write!(f, "standbys {standbys:?}, candidates {candidates:?}")
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Primary { is_settled: true, timeline } => {
                write!(f, "is the primary of timeline {timeline}")
            }
            Self::Primary { .. } => f.write_str("is the primary, and waits for a standby"),
            Self::Stopped => f.write_str("has stopped"),
            Self::Streaming => f.write_str("streams from the primary"),
            Self::Detached => f.write_str("is a replica, and receives nothing"),
            Self::Halted(position) => write!(f, "has halted at {}", lsn(*position)),
            Self::Busy(what) => write!(f, "is not ready: {what}"),
            Self::Failed(why) => write!(f, "has failed: {why}"),
        }
    }
}

/// Formats a log position as PostgreSQL does.
#[must_use]
pub fn lsn(position: u64) -> String {
    format!("{:X}/{:X}", position >> 32, position as u32)
}

/// The collection that holds the [`PLAN`].
pub fn plans(node: &Coordinator) -> Result<Documents<Plan>> {
    Ok(node.store().documents("postgres")?)
}

/// Reads the reports. An unreadable report is treated as missing.
pub async fn reports(node: &Coordinator) -> Result<Reports> {
    let view = node.group(KEEPERS)?.read().await?;
    let reports = view.members().filter_map(|member| {
        let report: Report = serde_json::from_str(member.labels.get(REPORT)?).ok()?;
        let host = member.node.strip_suffix("/keeper")?;
        Some((host.to_owned(), Report { is_drained: member.status == Status::Drained, ..report }))
    });
    Ok(reports.collect())
}

/// Describes the state of `host` in a sentence.
#[must_use]
pub fn describe(host: &str, reports: &Reports) -> String {
    match reports.get(host) {
        Some(report) => format!("{host} {}", report.state),
        None => format!("{host} does not report"),
    }
}
