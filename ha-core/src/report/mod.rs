//! The types that all reports for operators share.
//!
//! Each recipe has a `report.rs` that decodes its entries through a [`Reading`]. `crate::inspect`
//! calls those, so the common types are here, below the recipes.

mod problem;
mod reading;
pub(crate) mod task;

use serde::Serialize;

pub use problem::{Cause, Problem, Severity};
pub use task::{TaskInfo, TaskState};

pub(crate) use reading::{Reading, each};

use crate::names::Name;
use crate::session::commands::Command;
use crate::session::registration::{self, Record};
use crate::spi::{Entry, Stamp};
use crate::time::Timestamp;
use crate::token::Token;

/// What the store showed of one thing, and when.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Report<T> {
    /// The version of the serialized form: 1. Fields and variants may be added without a new one.
    pub format: u32,
    /// The time and the revision of the report.
    pub as_of: AsOf,
    /// What was found.
    pub found: T,
    /// The operator commands that concern the thing. The field is named after its key in JSON.
    pub wishes: Vec<Command>,
    /// What is wrong with the thing. Only the reports on an election, a lock, a group, partitions, a
    /// job, a node, a process, the store or all problems have it, and
    /// [`backlog_with_problems`](crate::inspect::Inspector::backlog_with_problems).
    pub problems: Vec<Problem>,
}

impl<T> Report<T> {
    /// The same report, with what was found in another form.
    pub(crate) fn map<U>(self, convert: impl FnOnce(T) -> U) -> Report<U> {
        let Self { format, as_of, found, wishes, problems } = self;
        Report { format, as_of, found: convert(found), wishes, problems }
    }
}

/// The time and the revision of a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct AsOf {
    /// When the reading began, on the clock of the process that read.
    pub time: Timestamp,
    /// The latest revision of the store that the reading saw.
    pub revision: u64,
    /// The store's generation. It grows when the store may have lost commits.
    pub generation: u64,
}

/// A part of a long list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Paged<T> {
    /// What this page has.
    pub items: Vec<T>,
    /// What to pass as `after` for the next page; `None` on the last one.
    pub next: Option<String>,
}

/// The process that has a leadership, an entry in a lock's queue, or a slot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Holder {
    /// Its node.
    pub node: String,
    /// Its session.
    pub session: String,
    /// The fencing token.
    pub token: Token,
    /// Since when it leads, has the slot, or is in the queue of the lock, its wait included.
    /// `None` for a release that does not record it.
    pub since: Option<Timestamp>,
    /// The note that the holder has given.
    pub note: Option<String>,
    #[serde(skip)]
    pub(crate) stamp: Stamp,
}

/// An entry of the [store](crate::store).
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct EntryInfo {
    /// Its name.
    pub name: String,
    /// The revision at which it was written last.
    pub revision: u64,
    /// The length of its value.
    pub bytes: usize,
    /// Its value, if that is UTF-8.
    pub text: Option<String>,
}

impl EntryInfo {
    pub(crate) fn of(entry: &Entry) -> Self {
        Self {
            name: entry.key().name().to_string(),
            revision: entry.stamp().modified().as_u64(),
            bytes: entry.value().len(),
            text: std::str::from_utf8(entry.value()).ok().map(str::to_owned),
        }
    }
}

/// The process that has the name of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ProcessInfo {
    /// The name.
    pub node: String,
    /// Its session.
    pub session: String,
    /// When that session began. `None` for a release that does not record it.
    pub since: Option<Timestamp>,
    /// The ttl of the session, in milliseconds.
    pub ttl_ms: u64,
    /// The id of the process that does the work, on its machine.
    pub pid: Option<u32>,
    /// Whether its release can report tasks, and records the history of terms and attempts.
    pub reports: bool,
    /// The number of the protocol that its release follows, or 0 if that release has none. A later
    /// release has the same number or a higher one.
    pub protocol: u32,
    /// The tasks that it [reports](crate::Coordinator::report_tasks), those in trouble first.
    pub tasks: Vec<TaskInfo>,
}

impl ProcessInfo {
    /// `entries` are those in the collection of the node.
    pub(crate) fn of(node: &Name, entries: &[Entry]) -> Option<Self> {
        let find = |key| entries.iter().find(|entry| *entry.key() == key);
        let entry = find(registration::key(node))?;
        let Record { ttl_ms, process, since, reports, protocol, .. } = Record::of(entry)?;
        let tasks = find(task::key(node)).filter(|tasks| tasks.owner() == entry.owner());
        Some(Self {
            node: node.to_string(),
            session: entry.owner()?.to_string(),
            since,
            ttl_ms,
            pid: process.pid,
            reports,
            protocol,
            tasks: tasks.map(task::decode).unwrap_or_default(),
        })
    }
}
