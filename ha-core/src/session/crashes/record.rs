//! The stored format of crash detection. Earlier releases read neither collection.
//!
//! | key below `_ha` | lifetime | value |
//! |---|---|---|
//! | `hosts/<boot and pid namespace>/<session>` | that session | [`Neighbour`] |
//! | `crashes/<session>-<reporter's session>` | until newer crashes displace it | [`CrashRecord`] |

use serde::{Deserialize, Serialize};

use crate::names::{Collection, Name};
use crate::runtime::Process;
use crate::spi::{Entry, Revision, SessionId, Stamp};
use crate::stored::{Age, Declaration, Rule, collections};
use crate::time::Timestamp;

collections! {
    pub(crate) STORED:
    CRASHES = Declaration::of_namespace(Some("crashes"), Rule::PORTABLE.by_age(Age::Exact).named_by_sessions());
}

/// A session with [crash detection](crate::CoordinatorBuilder::crash_detection), whose process ran
/// in the boot and the pid namespace of this one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Neighbour {
    /// The name of its node.
    pub node: String,
    /// The process that has the session.
    pub process: Process,
    /// The process that [does the work](crate::CoordinatorBuilder::on_behalf_of), if that is another.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on_behalf_of: Option<Process>,
    /// Its [control group](crate::runtime::Processes::cgroup) when it opened the session.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cgroup: Option<String>,
    /// The [start of its service](crate::runtime::Processes::invocation): systemd's `INVOCATION_ID`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invocation: Option<String>,
    /// When it opened the session, on its own wall clock.
    pub since: Timestamp,
}

/// The entry of a neighbour.
#[derive(Clone, Debug)]
pub(super) struct Listed {
    pub(super) neighbour: Neighbour,
    pub(super) session: SessionId,
    pub(super) stamp: Stamp,
}

impl Listed {
    /// Decodes `entry`. The session is its owner, so a process can put only its own session at risk.
    pub(super) fn of(entry: &Entry) -> Option<Self> {
        let neighbour = serde_json::from_slice(entry.value()).ok()?;
        Some(Self { neighbour, session: entry.owner()?.clone(), stamp: entry.stamp().clone() })
    }
}

/// A process that exited without closing its session, and whose session another process ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Crash {
    /// The node that crashed.
    pub node: String,
    /// Its session.
    pub session: String,
    /// The node that reported the crash.
    pub reported_by: String,
    /// When it did, on its wall clock.
    pub time: Timestamp,
}

/// The value of an entry in [`crashes`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct CrashRecord {
    #[serde(flatten)]
    pub(crate) crash: Crash,
    /// When the session began, on the wall clock of the process that crashed.
    pub(crate) since: Timestamp,
    /// The revision of the report. The session still existed then.
    #[serde(skip)]
    pub(crate) revision: Revision,
}

impl CrashRecord {
    pub(crate) fn of(entry: &Entry) -> Option<Self> {
        Some(Self { revision: entry.created(), ..serde_json::from_slice(entry.value()).ok()? })
    }
}

/// The collection of the processes whose ids are comparable with that of `process`.
pub(super) fn host(process: &Process) -> Option<Collection> {
    let name = format!("{}-{}", process.boot.as_ref()?, process.pid_namespace.as_ref()?);
    Some(Collection::of("_ha", &[&Name::internal("hosts"), &Name::parse(&name).ok()?]))
}

pub(crate) fn crashes() -> Collection {
    CRASHES.collection()
}

pub(super) fn encode(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).unwrap_or_default()
}
