//! Records metrics with the recorder that the service has installed, and ignores its panics.

use std::sync::Arc;
use std::time::Duration;

use metrics::{Label, SharedString, counter, gauge, histogram};

use super::attempts::AttemptMeters;
use super::session::Measured;
use crate::log;
use crate::names::Name;
use crate::runtime::Runtime;
use crate::session::{Event, Grant, LossReason};
use crate::spi::Session;

/// The meters of one coordinator.
#[derive(Clone, Debug)]
pub(crate) struct Meters {
    namespace: SharedString,
    node: SharedString,
}

impl Meters {
    pub(crate) fn new(namespace: &Name, node: &Name) -> Self {
        let shared = |name: &Name| SharedString::from_shared(Arc::from(name.as_str()));
        Self { namespace: shared(namespace), node: shared(node) }
    }

    /// Measures the requests of a session.
    pub(crate) fn wrap(&self, session: Arc<dyn Session>, runtime: &Arc<dyn Runtime>) -> Arc<dyn Session> {
        Arc::new(Measured::new(session, Arc::clone(runtime), self.clone()))
    }

    /// Counts an event. Grants are counted elsewhere, because their events are made only for
    /// listeners.
    pub(crate) fn event(&self, event: &Event) {
        match event {
            Event::SessionOpened { .. } => {
                add("ha_sessions_opened_total", self.labels(), 1);
                self.announce_rare_events();
                self.set("ha_session_up", 1.0);
                self.set("ha_session_suspect", 0.0);
            }
            Event::Suspect { .. } => self.set("ha_session_suspect", 1.0),
            Event::Recovered => self.set("ha_session_suspect", 0.0),
            Event::SessionLost(reason) => {
                add("ha_sessions_lost_total", self.with("reason", label(*reason)), 1);
                self.down();
            }
            Event::OpenFailed { .. } => add("ha_opens_failed_total", self.labels(), 1),
            Event::Discontinuity { .. } => add("ha_discontinuities_total", self.labels(), 1),
            Event::Overrun { .. } => add("ha_overruns_total", self.labels(), 1),
            Event::PartitionWorkEnded { name, panicked, .. } => {
                let mut labels = self.with("partitions", name.clone());
                labels.push(Label::new("how", if *panicked { "panicked" } else { "returned" }));
                add("ha_partition_work_ended_total", labels, 1);
            }
            Event::PlannerFailed { name, .. } => {
                add("ha_planner_failures_total", self.with("partitions", name.clone()), 1);
            }
            Event::CrashReported { .. } => add("ha_crashes_reported_total", self.labels(), 1),
            Event::Drained | Event::Undrained | Event::Stalled(_) | Event::Resumed { .. } => {}
            Event::Closed => self.down(),
            Event::Joined { group, .. } => set("ha_member", self.with("group", group.clone()), 1.0),
            Event::Left { group, .. } => set("ha_member", self.with("group", group.clone()), 0.0),
            Event::Granted { .. } | Event::Ended { .. } | Event::Predecessor { .. } | Event::Missed(_) => {}
        }
    }

    pub(crate) fn granted(&self, kind: &'static str, grant: &Grant) {
        add("ha_granted_total", self.with("kind", kind), 1);
        if kind == "election" {
            let labels = || self.with("election", grant.name().to_owned());
            set("ha_leader", labels(), 1.0);
            set("ha_term", labels(), approximately(grant));
        }
    }

    pub(crate) fn ended(&self, kind: &'static str, grant: &Grant, reason: LossReason) {
        let mut labels = self.with("kind", kind);
        labels.push(Label::from_static_parts("reason", label(reason)));
        add("ha_ended_total", labels, 1);
        record("ha_hold_seconds", self.with("kind", kind), grant.held_for());
        if kind == "election" {
            set("ha_leader", self.with("election", grant.name().to_owned()), 0.0);
        }
    }

    /// A step of the assignor was written.
    pub(crate) fn planned(&self, partitions: &str, moves: u64) {
        let labels = || self.with("partitions", partitions.to_owned());
        log::emit(|| counter!("ha_partition_moves_total", labels()).absolute(moves));
        add("ha_partition_steps_total", labels(), 1);
    }

    pub(crate) fn unplaced(&self, partitions: &str, unplaced: usize) {
        let unplaced = u32::try_from(unplaced).unwrap_or(u32::MAX);
        set("ha_partitions_unplaced", self.with("partitions", partitions.to_owned()), f64::from(unplaced));
    }

    pub(crate) fn stalled(&self, recipe: &'static str, cause: &'static str, count: u32) {
        let mut labels = self.with("recipe", recipe);
        labels.push(Label::from_static_parts("cause", cause));
        set("ha_stalls", labels, f64::from(count));
    }

    /// Records the size of a group's view.
    pub(crate) fn members(&self, group: &str, count: usize) {
        let count = u32::try_from(count).unwrap_or(u32::MAX);
        set("ha_members", self.with("group", group.to_owned()), f64::from(count));
    }

    pub(crate) fn attempts(&self, work_set: &str) -> AttemptMeters {
        AttemptMeters::new(self.with("work_set", work_set.to_owned()))
    }

    /// Sets a gauge of work-sets and jobs.
    pub(crate) fn read_from_store(&self, name: &'static str, own: &[(&'static str, String)], value: f64) {
        let mut labels = self.labels();
        labels.extend(own.iter().map(|(key, text)| Label::new(*key, text.clone())));
        set(name, labels, value);
    }

    pub(crate) fn waited(&self, kind: &'static str, time: Duration) {
        record("ha_wait_seconds", self.with("kind", kind), time);
    }

    /// Records how long an election was vacant before this node won it.
    pub(crate) fn took_over(&self, kind: &'static str, grant: &Grant, vacant: Duration) {
        if kind == "election" {
            record("ha_takeover_seconds", self.with("election", grant.name().to_owned()), vacant);
        }
    }

    /// Counts commits whose answer was lost, by how the doubt ended.
    pub(super) fn doubted(&self, resolved: &'static str, commits: u64) {
        if commits > 0 {
            add("ha_commits_in_doubt_total", self.with("resolved", resolved), commits);
        }
    }

    /// Records by how many revisions a watch lags behind the newest known state.
    pub(super) fn lagged(&self, revisions: u64) {
        self.set("ha_watch_lag_revisions", f64::from(u32::try_from(revisions).unwrap_or(u32::MAX)));
    }

    pub(crate) fn renewed(&self, took: Duration, remaining: Duration) {
        record("ha_renewal_seconds", self.labels(), took);
        self.set("ha_session_remaining_seconds", remaining.as_secs_f64());
    }

    pub(crate) fn renewal_failed(&self) {
        add("ha_renewals_failed_total", self.labels(), 1);
    }

    pub(super) fn requested(&self, operation: &'static str, result: String, took: Duration) {
        let mut labels = self.with("operation", operation);
        labels.push(Label::new("result", result));
        add("ha_requests_total", labels, 1);
        record("ha_request_seconds", self.with("operation", operation), took);
    }

    pub(super) fn count(&self, name: &'static str) {
        add(name, self.labels(), 1);
    }

    fn set(&self, name: &'static str, value: f64) {
        set(name, self.labels(), value);
    }

    /// Starts counters at 0. Prometheus sees no increase in a series that begins at 1.
    fn announce_rare_events(&self) {
        for name in ["ha_discontinuities_total", "ha_overruns_total"] {
            add(name, self.labels(), 0);
        }
        for reason in [LossReason::Expired, LossReason::SessionLost, LossReason::Unhealthy] {
            add("ha_sessions_lost_total", self.with("reason", label(reason)), 0);
        }
    }

    fn down(&self) {
        for name in ["ha_session_up", "ha_session_suspect", "ha_session_remaining_seconds"] {
            self.set(name, 0.0);
        }
    }

    fn labels(&self) -> Vec<Label> {
        vec![Label::new("namespace", self.namespace.clone()), Label::new("node", self.node.clone())]
    }

    fn with(&self, key: &'static str, value: impl Into<SharedString>) -> Vec<Label> {
        let mut labels = self.labels();
        labels.push(Label::new(key, value));
        labels
    }
}

fn add(name: &'static str, labels: Vec<Label>, count: u64) {
    log::emit(|| counter!(name, labels).increment(count));
}

fn set(name: &'static str, labels: Vec<Label>, value: f64) {
    log::emit(|| gauge!(name, labels).set(value));
}

fn record(name: &'static str, labels: Vec<Label>, time: Duration) {
    log::emit(|| histogram!(name, labels).record(time));
}

/// A gauge is a floating-point number, exact for tokens below 2^53.
#[expect(clippy::cast_precision_loss, reason = "the event has the exact token")]
fn approximately(grant: &Grant) -> f64 {
    grant.token().as_u64() as f64
}

fn label(reason: LossReason) -> &'static str {
    match reason {
        LossReason::Expired => "expired",
        LossReason::SessionLost => "session_lost",
        LossReason::Removed => "removed",
        LossReason::Forgotten => "forgotten",
        LossReason::Released => "released",
        LossReason::Downgraded => "downgraded",
        LossReason::Overdue => "overdue",
        LossReason::Transferred => "transferred",
        LossReason::Unhealthy => "unhealthy",
        LossReason::Shutdown => "shutdown",
        LossReason::Forked => "forked",
        LossReason::Requested => "requested",
        LossReason::Drained => "drained",
        LossReason::Cancelled => "cancelled",
    }
}
