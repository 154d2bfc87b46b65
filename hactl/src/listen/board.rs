//! The status that tasks report, and the HTTP responses derived from it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::{Stream, stream};
use ha::backend::lock;
use ha::election::{Election, LeaderObserver};
use ha::inspect::{TaskInfo, TaskState};
use ha::{Coordinator, probe};
use metrics_exporter_prometheus::formatting::sanitize_label_value;
use serde_json::{Value, json};
use tokio::sync::Notify;

use crate::clock::{self, Instant};

/// How long after a failure a task counts as restarted. This is the longest restart backoff.
const RECENT: Duration = ha::supervisor::Rule::LASTING.longest_pause;
/// The minimum time between reports to the store. A busy worker changes state with each item.
const REPORT_EVERY: Duration = Duration::from_millis(250);
/// After this many consecutive failed items, the worker itself counts as failing.
const STREAK: u32 = 3;

/// The task reports of one process. Tasks write them even if no server reads them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Board(Arc<Mutex<Reports>>);

#[derive(Debug, Default)]
struct Reports {
    has_server: bool,
    /// `None` until the first connection.
    node: Option<Coordinator>,
    is_stopping: bool,
    tasks: BTreeMap<String, Task>,
    /// Notified whenever a task changes.
    changed: Arc<Notify>,
}

/// A task's entry on the board. Dropping it removes the task.
#[derive(Debug)]
pub(crate) struct Entry {
    board: Board,
    name: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Not ready while its command starts.
    #[default]
    Service,
    /// Starts and stops commands over time, as jobs and partitions do.
    Changing,
    /// Runs a command for each item, and holds nothing in between.
    Worker,
}

#[derive(Debug, Default)]
pub(crate) struct Task {
    kind: Kind,
    election: Option<(String, LeaderObserver)>,
    /// Whether the task has started and its check succeeds.
    pub(crate) is_healthy: bool,
    /// For each term, keyed by partition: whether its command is running and has passed the probe.
    pub(crate) terms: BTreeMap<Option<u32>, bool>,
    pub(crate) held_back_until: Option<Instant>,
    /// The reason for the last failure of the check, the probe or the command.
    pub(crate) failure: Option<String>,
    /// The tail of the output of that check or probe.
    pub(crate) output: Option<String>,
    pub(crate) starts: u64,
    pub(crate) failures: u64,
    pub(crate) troubles: Troubles,
}

/// The problems that block a task. Each part of the task sets and clears its own field.
#[derive(Debug, Default)]
pub(crate) struct Troubles {
    /// Why the check is currently failing.
    pub(crate) check: Option<String>,
    pub(crate) lacks_link: bool,
    /// The required group that has no ready member.
    pub(crate) dependency: Option<String>,
    /// What the election lacks of its two stores.
    pub(crate) pair: Option<String>,
    /// The time and reason of the last command failure.
    pub(crate) command: Option<(Instant, String)>,
    /// The owned partitions that are backing off after a failure.
    pub(crate) resting: BTreeSet<u32>,
    /// The number of consecutive items for which a worker's command has failed.
    pub(crate) failed_items: u32,
    /// Why the task ended, while `serve` waits to restart it.
    pub(crate) end: Option<String>,
    /// Why a file does not match its template.
    pub(crate) file: Option<String>,
    pub(crate) rollout: Option<(TaskState, String)>,
}

impl Troubles {
    /// Why the node cannot run the task.
    pub(crate) fn unfit(&self) -> Option<&str> {
        self.check.as_deref().or(self.lacks_link.then_some("an address has no link"))
    }
}

/// A metric that each task has.
struct Metric {
    name: &'static str,
    description: &'static str,
    value: fn(&Task) -> u64,
}

const METRICS: [Metric; 7] = [
    Metric {
        name: "hactl_task_ready",
        description: "1 while the task counts as ready",
        value: |task| task.is_ready().into(),
    },
    Metric {
        name: "hactl_task_healthy",
        description: "1 while the check of the task succeeds",
        value: |task| task.is_healthy.into(),
    },
    Metric {
        name: "hactl_task_held_back",
        description: "1 while the task lets other nodes go first, because its command kept failing",
        value: |task| task.is_held_back().into(),
    },
    Metric {
        name: "hactl_task_terms",
        description: "leaderships, locks, slots, runs or partitions that the task holds",
        value: |task| task.terms.len() as u64,
    },
    Metric {
        name: "hactl_task_serving",
        description: "those of them whose command runs and has passed its probe",
        value: |task| task.serving() as u64,
    },
    Metric {
        name: "hactl_task_starts_total",
        description: "commands that the task has started, without hooks and checks",
        value: |task| task.starts,
    },
    Metric {
        name: "hactl_task_failures_total",
        description: "failures of its commands, probes and hooks for `granted`",
        value: |task| task.failures,
    },
];

impl Board {
    pub(super) fn open(&self) {
        lock(&self.0).has_server = true;
    }

    pub(crate) fn connected(&self, node: &Coordinator) {
        lock(&self.0).node = Some(node.clone());
    }

    pub(crate) fn stopping(&self) {
        lock(&self.0).is_stopping = true;
    }

    /// Adds a task. A duplicate name gets a numeric suffix.
    pub(crate) fn enter(&self, name: &str, kind: Kind, election: Option<&str>) -> Entry {
        let mut reports = lock(&self.0);
        // Without an HTTP server, a standby does not need the extra watch.
        let node = if reports.has_server { reports.node.as_ref() } else { None };
        let election = election.and_then(|it| Some((it.to_owned(), node?.election(it).ok()?.observe())));
        let mut names = [name.to_owned()].into_iter().chain((2_u32..).map(|it| format!("{name}#{it}")));
        let name = names.find(|name| !reports.tasks.contains_key(name)).unwrap_or_default();
        reports.tasks.insert(name.clone(), Task { kind, election, ..Task::default() });
        reports.changed.notify_one();
        Entry { board: self.clone(), name }
    }

    /// The task reports to publish in the store. While all is well, it yields only on changes.
    pub(crate) fn reports(&self) -> impl Stream<Item = Vec<TaskInfo>> {
        stream::unfold(false, move |is_calm| async move {
            tokio::time::sleep(REPORT_EVERY).await;
            let changed = Arc::clone(&lock(&self.0).changed);
            if is_calm {
                changed.notified().await;
            }
            // A problem can expire without a notification, so keep polling while there is one.
            let report = self.report();
            let is_calm = report.iter().all(|it| matches!(it.state, TaskState::Standby | TaskState::Running));
            Some((report, is_calm))
        })
    }

    fn report(&self) -> Vec<TaskInfo> {
        let describe = |(name, task): (&String, &Task)| {
            let (state, reason) = task.verdict();
            reason.into_iter().fold(TaskInfo::new(name, state), TaskInfo::because)
        };
        lock(&self.0).tasks.iter().map(describe).collect()
    }

    /// A standby counts as ready, or a rollout would wait forever. A store outage does not affect
    /// readiness, or it would remove all nodes from a load balancer at once.
    pub(super) fn readiness(&self) -> (u16, Value) {
        let reports = lock(&self.0);
        let state = if reports.is_stopping {
            "stopping"
        } else if reports.tasks.is_empty() {
            "connecting"
        } else if reports.tasks.values().all(Task::is_ready) {
            "ready"
        } else {
            "not-ready"
        };
        let tasks: Vec<Value> = reports.tasks.iter().map(|(name, task)| task.document(name)).collect();
        (if state == "ready" { 200 } else { 503 }, json!({ "state": state, "tasks": tasks }))
    }

    pub(super) fn health(&self) -> (u16, Value) {
        let answer = lock(&self.0).node.as_ref().map(probe::health);
        answer.map_or_else(connecting, |answer| (answer.status(), json!(answer.body())))
    }

    /// Without a `name`, the process must campaign in exactly one election.
    pub(super) fn leader(&self, name: Option<&str>) -> (u16, Value) {
        let reports = lock(&self.0);
        let Some(node) = reports.node.as_ref() else { return connecting() };
        if reports.tasks.is_empty() {
            return connecting();
        }
        let elections = reports.tasks.values().filter_map(|task| task.election.as_ref());
        let elections: BTreeMap<&str, _> = elections.map(|(name, seen)| (name.as_str(), seen)).collect();
        let only = if elections.len() == 1 { elections.keys().next().copied() } else { None };
        let Some((name, observer)) = name.or(only).and_then(|name| elections.get_key_value(name)) else {
            let names: Vec<_> = elections.keys().collect();
            let error = "ask for /leader/ELECTION, with an election in which this process stands";
            return (404, json!({ "error": error, "elections": names }));
        };
        let answer = probe::leader(node, observer);
        let mut body = json!(answer.body());
        let serves =
            |task: &Task| task.serving() > 0 && task.election.as_ref().is_some_and(|it| it.0 == *name);
        // A load balancer must not route requests to a command that cannot serve them.
        if answer.status() == 200 && (reports.is_stopping || !reports.tasks.values().any(serves)) {
            body["state"] = if reports.is_stopping { "stopping" } else { "not-serving" }.into();
            return (503, body);
        }
        (answer.status(), body)
    }

    pub(super) fn metrics(&self) -> String {
        let reports = lock(&self.0);
        let mut text = String::new();
        text += &head("hactl_info", "1, with the version as a label");
        text += concat!("hactl_info{version=\"", env!("CARGO_PKG_VERSION"), "\"} 1\n");
        let Some(node) = &reports.node else { return text };
        for Metric { name, description, value } in METRICS {
            text += &head(name, description);
            for (task_name, task) in &reports.tasks {
                let task_name = task_name.as_str();
                let labels =
                    labels([("namespace", node.namespace()), ("node", node.node()), ("task", task_name)]);
                text += &format!("{name}{{{labels}}} {}\n", value(task));
            }
        }
        text
    }
}

/// The header lines of a metric.
fn head(name: &str, description: &str) -> String {
    let kind = if name.ends_with("_total") { "counter" } else { "gauge" };
    format!("# HELP {name} {description}\n# TYPE {name} {kind}\n")
}

fn labels(pairs: [(&str, &str); 3]) -> String {
    pairs.map(|(name, value)| format!("{name}=\"{}\"", sanitize_label_value(value))).join(",")
}

fn connecting() -> (u16, Value) {
    (503, json!({ "state": "connecting" }))
}

impl Entry {
    pub(crate) fn update(&self, change: impl FnOnce(&mut Task)) {
        let mut reports = lock(&self.board.0);
        if let Some(task) = reports.tasks.get_mut(&self.name) {
            change(task);
        }
        reports.changed.notify_one();
    }

    /// Makes `/leader` follow `election`, in place of the one of that name on the first store alone.
    pub(crate) fn follow(&self, election: &Election) {
        self.update(|task| task.election.iter_mut().for_each(|(_, observer)| *observer = election.observe()));
    }

    /// Why the node cannot run the task.
    pub(crate) fn unfit(&self) -> Option<String> {
        lock(&self.board.0).tasks.get(&self.name)?.troubles.unfit().map(str::to_owned)
    }
}

impl Drop for Entry {
    fn drop(&mut self) {
        let mut reports = lock(&self.board.0);
        reports.tasks.remove(&self.name);
        reports.changed.notify_one();
    }
}

impl Task {
    fn state(&self) -> &'static str {
        if !self.is_healthy {
            "unfit"
        } else if self.serving() > 0 {
            "running"
        } else if self.is_held_back() {
            "held-back"
        } else if self.kind == Kind::Service && !self.terms.is_empty() {
            "starting"
        } else {
            "standby"
        }
    }

    /// The state shown to operators, with the worst problem or the last failure. Unlike readiness,
    /// it does not turn healthy during each brief run of a crash-looping command.
    fn verdict(&self) -> (TaskState, Option<&str>) {
        let Troubles { command, resting, failed_items, end, file, rollout, .. } = &self.troubles;
        let failure = command.as_ref().map(|(_, reason)| reason.as_str());
        let has_just_failed = command.as_ref().is_some_and(|(time, _)| clock::now() <= *time + RECENT);
        let is_down = self.serving() < self.terms.len() || !resting.is_empty() || *failed_items >= STREAK;
        if let Some(reason) = end.as_ref().or(file.as_ref()) {
            (TaskState::Failing, Some(reason))
        } else if let Some((state, reason)) = rollout {
            (*state, Some(reason))
        } else if let Some(reason) = self.troubles.unfit() {
            (TaskState::Unfit, Some(reason))
        } else if let Some(reason) = &self.troubles.dependency {
            (TaskState::Stalled, Some(reason))
        } else if let Some(reason) = &self.troubles.pair
            && self.terms.is_empty()
        {
            (TaskState::Stalled, Some(reason))
        } else if has_just_failed && is_down {
            (TaskState::Failing, failure)
        } else if self.is_held_back() && self.serving() == 0 {
            (TaskState::HeldBack, failure)
        } else if has_just_failed && self.kind != Kind::Worker {
            (TaskState::Restarted, failure)
        } else if self.serving() > 0 || self.kind == Kind::Worker {
            (TaskState::Running, failure)
        } else if self.is_healthy && self.terms.is_empty() {
            (TaskState::Standby, failure)
        } else {
            (TaskState::Starting, failure)
        }
    }

    fn is_ready(&self) -> bool {
        matches!(self.state(), "running" | "standby")
    }

    fn is_held_back(&self) -> bool {
        self.held_back_until.is_some_and(|until| clock::now() < until)
    }

    fn serving(&self) -> usize {
        self.terms.values().filter(|is_serving| **is_serving).count()
    }

    fn document(&self, name: &str) -> Value {
        json!({
            "name": name,
            "state": self.state(),
            "partitions": self.terms.keys().flatten().collect::<Vec<_>>(),
            "failure": self.failure,
            "output": self.output,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_shows_until_the_command_has_run_for_a_minute() {
        let state = |ago: u64, is_serving| {
            let command = Some((clock::now() - Duration::from_secs(ago), "exit code 1".to_owned()));
            let troubles = Troubles { command, ..Troubles::default() };
            let task =
                Task { is_healthy: true, terms: [(None, is_serving)].into(), troubles, ..Task::default() };
            assert_eq!(task.verdict().1, Some("exit code 1"));
            task.verdict().0
        };
        let expected = [TaskState::Failing, TaskState::Restarted, TaskState::Running];
        assert_eq!([state(0, false), state(30, true), state(61, true)], expected);
    }
}
