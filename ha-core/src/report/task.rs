//! What a process reports about its own tasks.
//!
//! The report is the session-owned entry `tasks` beside the registration of the node, so it ends
//! with the session. Earlier releases read only the first entry there, which is the registration.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_core::Stream;
use serde::{Deserialize, Serialize};

use super::Reading;
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::names::{Key, Name};
use crate::session::{Client, Shared, registration};
use crate::spi::{Entry, Naming, Txn};
use crate::time::Timestamp;

const OPERATION: &str = "report tasks";
/// The least time between two writes of one process.
const INTERVAL: Duration = Duration::from_secs(1);
/// The size of a report. Tasks in trouble are the last to be left out.
const BYTES_MAX: usize = 32 * 1024;
const NAME_CHARS: usize = 200;
const REASON_CHARS: usize = 300;

/// A task of a process, as that process [reports](crate::Coordinator::report_tasks) it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct TaskInfo {
    /// The name of the task within its process.
    pub name: String,
    /// What the task does now.
    pub state: TaskState,
    /// What is wrong with the task, or what has failed last.
    pub reason: Option<String>,
    /// Since when the task has been in this state, or in trouble of any kind. The coordinator sets it.
    pub since: Option<Timestamp>,
}

impl TaskInfo {
    /// Describes a task. The name is cut to 200 characters.
    #[must_use]
    pub fn new(name: &str, state: TaskState) -> Self {
        Self { name: name.chars().take(NAME_CHARS).collect(), state, reason: None, since: None }
    }

    /// Sets the reason, which is cut to 300 characters. Every reader of the store can see it.
    #[must_use]
    pub fn because(self, reason: &str) -> Self {
        Self { reason: Some(reason.chars().take(REASON_CHARS).collect()), ..self }
    }
}

/// The state of a task. All but the first three are a [`Problem`](super::Problem).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum TaskState {
    /// The task waits for a grant, or for its time.
    Standby,
    /// The task is about to do its work.
    Starting,
    /// The task does its work.
    Running,
    /// The task has failed a moment ago, and was started again.
    Restarted,
    /// A check fails, so the task leaves its work to other nodes.
    Unfit,
    /// The task kept failing, and lets other nodes go first.
    HeldBack,
    /// The task waits for an operator, or for another task.
    Stalled,
    /// The task should do its work, and cannot. A state of a later release reads as this one.
    #[serde(other)]
    Failing,
}

impl TaskState {
    fn is_trouble(self) -> bool {
        !matches!(self, Self::Standby | Self::Starting | Self::Running)
    }
}

pub(super) fn key(node: &Name) -> Key {
    registration::key(node).collection().key(Name::internal("tasks"))
}

/// An unreadable report shows as a task that fails, because it must not pass for good news.
pub(super) fn decode(entry: &Entry) -> Vec<TaskInfo> {
    serde_json::from_slice(entry.value()).unwrap_or_else(|_malformed| {
        vec![TaskInfo::new("report", TaskState::Failing).because("this release cannot read the report")]
    })
}

/// Keeps the stored report equal to the latest item of `changes`, until a shutdown.
pub(crate) async fn keep_current(
    shared: &Arc<Shared>,
    changes: impl Stream<Item = Vec<TaskInfo>>,
) -> Result<(), Error> {
    if shared.identity().observer {
        return Err(Error::new(ErrorKind::Unsupported, OPERATION)
            .because("this coordinator is an observer and can only read; connect without `observer()`"));
    }
    shared.refuse_fork(OPERATION, shared.identity().node.as_str())?;
    let mut changes = pin!(changes);
    let mut events = shared.subscribe();
    let runtime = shared.runtime();
    // `stored` is the last report that was written, with the session and the history that have it.
    let mut report = Vec::new();
    let mut stored = None;
    let mut due = None;
    let mut has_ended = false;
    loop {
        tokio::select! {
            biased;
            () = shared.until_shutting_down() => return Ok(()),
            () = runtime.sleep_until(due.unwrap_or(runtime.now())), if due.is_some() => {
                due = None;
                let era = shared.life().map(|life| (life.epoch(), shared.lineage().generation()));
                let wanted = Some((report.clone(), era));
                if stored == wanted {
                    continue;
                }
                let written = tokio::select! {
                    biased;
                    () = shared.until_shutting_down() => return Ok(()),
                    written = write(shared, &report) => written,
                };
                let written = written.inspect_err(|error| log::debug!(%error, "cannot store the report on tasks"));
                stored = if matches!(written, Ok(true)) { wanted } else { None };
                if stored.is_some() {
                    continue;
                }
            }
            // A new session has no report, and a rollback may have lost it.
            Some(_) = events.next() => {}
            tasks = poll_fn(|cx| changes.as_mut().poll_next(cx)), if !has_ended => match tasks {
                Some(tasks) => report = dated(tasks, &report, shared.timestamp()),
                None => has_ended = true,
            },
        }
        due.get_or_insert(runtime.now() + INTERVAL);
    }
}

/// Gives each task the time at which its state began.
fn dated(mut tasks: Vec<TaskInfo>, before: &[TaskInfo], now: Timestamp) -> Vec<TaskInfo> {
    for task in &mut tasks {
        let goes_on = |old: &&TaskInfo| {
            old.name == task.name
                && (old.state == task.state || old.state.is_trouble() && task.state.is_trouble())
        };
        task.since = before.iter().find(goes_on).map_or(Some(now), |old| old.since);
    }
    tasks
}

/// Returns false if the write has to be repeated. It compares what it has read, so a late write
/// cannot replace a newer report.
async fn write(shared: &Arc<Shared>, tasks: &[TaskInfo]) -> Result<bool, Error> {
    let client = Client::of(shared);
    let key = key(&shared.identity().node);
    let session = client.life(OPERATION)?.session().id().clone();
    let (txn, is_whole) = match Reading::begin(shared).one(&key).await? {
        None => (Txn::new().create_owned(key, encode(tasks), Naming::Reusable), true),
        Some(own) if own.owner() == Some(&session) => {
            (Txn::new().update(own.stamp().clone(), encode(tasks)), true)
        }
        // The report of an earlier session of this node would vanish with that session.
        Some(earlier) => (Txn::new().delete(earlier.stamp().clone()), false),
    };
    Ok(client.commit(txn).await?.is_committed() && is_whole)
}

fn encode(tasks: &[TaskInfo]) -> Vec<u8> {
    let mut tasks: Vec<&TaskInfo> = tasks.iter().collect();
    tasks.sort_by_key(|task| !task.state.is_trouble());
    // The brackets of the array, and a comma for each task.
    let mut bytes = 1;
    tasks.retain(|task| {
        bytes += serde_json::to_vec(task).map_or(0, |json| json.len()) + 1;
        bytes <= BYTES_MAX
    });
    serde_json::to_vec(&tasks).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_that_is_too_large_keeps_the_tasks_in_trouble() {
        let well = (0..5_000).map(|number| TaskInfo::new(&number.to_string(), TaskState::Running));
        let failing = TaskInfo::new("last", TaskState::Failing).because(&"\u{1}".repeat(9_999));
        let report = encode(&Vec::from_iter(well.chain([failing.clone()])));
        assert!(report.len() <= BYTES_MAX);
        assert_eq!(decode(&crate::fuzz::entry(report))[0], failing);
    }
}
