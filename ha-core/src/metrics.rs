//! The metrics of the toolkit. Recording them needs the feature `metrics`.
//!
//! Install a recorder of the `metrics` crate, call `describe`, then connect. Every metric has the
//! labels `namespace` and `node`, and those of its own. **Names and labels are API**: they change
//! with a major version only. What to alert on is in [`docs/reference/metrics.md`](crate::manual).

/// How the values of a metric are to be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Kind {
    /// It only grows.
    Counter,
    /// The present value.
    Gauge,
    /// Many values, in seconds.
    Histogram,
}

/// One metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Metric {
    /// The name.
    pub name: &'static str,
    /// How its values are to be read.
    pub kind: Kind,
    /// Its labels beside `namespace` and `node`.
    pub labels: &'static [&'static str],
    /// Its description.
    pub description: &'static str,
}

const fn counter(name: &'static str, labels: &'static [&'static str], description: &'static str) -> Metric {
    Metric { name, kind: Kind::Counter, labels, description }
}

const fn gauge(name: &'static str, labels: &'static [&'static str], description: &'static str) -> Metric {
    Metric { name, kind: Kind::Gauge, labels, description }
}

const fn histogram(name: &'static str, labels: &'static [&'static str], description: &'static str) -> Metric {
    Metric { name, kind: Kind::Histogram, labels, description }
}

/// All metrics.
pub const ALL: &[Metric] = &[
    gauge("ha_session_up", &[], "1 while there is a session"),
    gauge("ha_session_suspect", &[], "1 while a renewal is late or failed"),
    gauge(
        "ha_session_remaining_seconds",
        &[],
        "how long grants were valid without a further renewal, at the latest renewal",
    ),
    counter("ha_sessions_opened_total", &[], "sessions that were opened"),
    counter("ha_sessions_lost_total", &["reason"], "sessions that were lost, and all grants with them"),
    counter("ha_opens_failed_total", &[], "attempts to open a session that failed"),
    histogram("ha_renewal_seconds", &[], "how long a renewal took that succeeded"),
    counter("ha_renewals_failed_total", &[], "renewals that failed or were not answered in time"),
    counter(
        "ha_requests_total",
        &["operation", "result"],
        "requests to the backend; the result `Unknown` is a write that may or may not have been applied",
    ),
    histogram(
        "ha_request_seconds",
        &["operation"],
        "how long a request to the backend took, with any result",
    ),
    counter(
        "ha_commits_in_doubt_total",
        &["resolved"],
        "commits whose answer was lost: `true` if the backend found their outcome, otherwise `false`",
    ),
    counter("ha_watches_opened_total", &[], "watches that were opened"),
    counter(
        "ha_watch_snapshots_total",
        &[],
        "snapshots that watches delivered: one for each watch, and one after each gap",
    ),
    counter("ha_watch_interruptions_total", &[], "times at which a watch lost contact with the store"),
    gauge(
        "ha_watch_lag_revisions",
        &[],
        "by how many revisions the latest event of a watch lagged behind the newest known state",
    ),
    counter("ha_discontinuities_total", &[], "times at which the store may have forgotten commits"),
    gauge("ha_leader", &["election"], "1 while this node leads"),
    gauge("ha_term", &["election"], "the token of the latest leadership of this node"),
    histogram(
        "ha_takeover_seconds",
        &["election"],
        "how long this node saw the election vacant before it succeeded another leader",
    ),
    gauge("ha_member", &["group"], "1 while this node is a member"),
    gauge("ha_members", &["group"], "how many members this node sees, while it watches the group"),
    counter("ha_granted_total", &["kind"], "leaderships, locks and all other grants of this node"),
    counter("ha_ended_total", &["kind", "reason"], "grants of this node that ended"),
    histogram("ha_wait_seconds", &["kind"], "how long a caller waited for a grant that it got"),
    histogram("ha_hold_seconds", &["kind"], "how long a grant was held"),
    counter(
        "ha_partition_moves_total",
        &["partitions"],
        "grants of a partition to another member than before, as the node that assigned last counted them",
    ),
    counter("ha_partition_steps_total", &["partitions"], "steps that this node wrote as the assignor"),
    gauge(
        "ha_partitions_unplaced",
        &["partitions"],
        "partitions, and standbys of partitions, without a place in the latest plan of this node",
    ),
    counter(
        "ha_partition_work_ended_total",
        &["partitions", "how"],
        "times at which the work of a partition `panicked`, or `returned` before it was revoked",
    ),
    counter(
        "ha_planner_failures_total",
        &["partitions"],
        "times at which the planner panicked or took too long",
    ),
    counter(
        "ha_crashes_reported_total",
        &[],
        "crashes of other processes on this host that this node reported",
    ),
    gauge("ha_stalls", &["recipe", "cause"], "recipes of this node whose requests do not get through"),
    counter("ha_overruns_total", &[], "times at which guarded work went on after its grant was lost"),
    gauge(
        "ha_gauges_read_timestamp_seconds",
        &[],
        "when the gauges of work-sets and jobs were last read from the store",
    ),
    gauge(
        "ha_work_set_items",
        &["work_set", "state"],
        "items that are ready, delayed, running or dead; an uncounted one is ready or delayed",
    ),
    gauge(
        "ha_work_set_oldest_ready_seconds",
        &["work_set"],
        "how long the oldest ready item has been due; 0 if none is ready",
    ),
    gauge("ha_work_set_workers", &["work_set"], "living processes that claim items"),
    gauge("ha_work_set_paused", &["work_set"], "1 while an operator has paused the work-set"),
    gauge(
        "ha_job_last_success_timestamp_seconds",
        &["job_name"],
        "when the latest successful run finished; 0 if there is none",
    ),
    gauge("ha_job_last_start_timestamp_seconds", &["job_name"], "when the latest run began"),
    gauge(
        "ha_job_next_due_timestamp_seconds",
        &["job_name"],
        "the next time of the schedule; in the past if no node has begun it",
    ),
    gauge("ha_job_running", &["job_name"], "1 while a run goes on"),
    gauge("ha_job_paused", &["job_name"], "1 while an operator has paused the job"),
    gauge("ha_job_unreadable", &["job_name"], "1 while the record of the job is corrupt"),
    gauge("ha_store_bytes", &[], "the size that counts against the limit of the store"),
    gauge("ha_store_limit_bytes", &[], "the size beyond which that store refuses new items and values"),
    gauge(
        "ha_problems",
        &["cause", "severity"],
        "problems of the namespace; `hactl status --check` lists them",
    ),
    gauge("ha_problems_read_timestamp_seconds", &[], "when the problems were last read from the store"),
    counter("ha_attempts_total", &["work_set", "outcome"], "handlers of a runner that have ended"),
    histogram("ha_attempt_seconds", &["work_set"], "how long it took from a claim to the end of its handler"),
];

/// Gives the installed recorder the description of each metric. Call it once, before connecting.
#[cfg(feature = "metrics")]
pub fn describe() {
    for metric in ALL {
        match metric.kind {
            Kind::Counter => ::metrics::describe_counter!(metric.name, metric.description),
            Kind::Gauge => ::metrics::describe_gauge!(metric.name, metric.description),
            Kind::Histogram => {
                ::metrics::describe_histogram!(metric.name, ::metrics::Unit::Seconds, metric.description);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{ALL, Kind};

    /// Users' dashboards and alerts depend on these names. Announce a change in the changelog
    /// first.
    #[test]
    fn names_and_labels_are_api() {
        let shown: Vec<String> =
            ALL.iter().map(|metric| format!("{}{{{}}}", metric.name, metric.labels.join(","))).collect();
        let pinned = [
            "ha_session_up{}",
            "ha_session_suspect{}",
            "ha_session_remaining_seconds{}",
            "ha_sessions_opened_total{}",
            "ha_sessions_lost_total{reason}",
            "ha_opens_failed_total{}",
            "ha_renewal_seconds{}",
            "ha_renewals_failed_total{}",
            "ha_requests_total{operation,result}",
            "ha_request_seconds{operation}",
            "ha_commits_in_doubt_total{resolved}",
            "ha_watches_opened_total{}",
            "ha_watch_snapshots_total{}",
            "ha_watch_interruptions_total{}",
            "ha_watch_lag_revisions{}",
            "ha_discontinuities_total{}",
            "ha_leader{election}",
            "ha_term{election}",
            "ha_takeover_seconds{election}",
            "ha_member{group}",
            "ha_members{group}",
            "ha_granted_total{kind}",
            "ha_ended_total{kind,reason}",
            "ha_wait_seconds{kind}",
            "ha_hold_seconds{kind}",
            "ha_partition_moves_total{partitions}",
            "ha_partition_steps_total{partitions}",
            "ha_partitions_unplaced{partitions}",
            "ha_partition_work_ended_total{partitions,how}",
            "ha_planner_failures_total{partitions}",
            "ha_crashes_reported_total{}",
            "ha_stalls{recipe,cause}",
            "ha_overruns_total{}",
            "ha_gauges_read_timestamp_seconds{}",
            "ha_work_set_items{work_set,state}",
            "ha_work_set_oldest_ready_seconds{work_set}",
            "ha_work_set_workers{work_set}",
            "ha_work_set_paused{work_set}",
            "ha_job_last_success_timestamp_seconds{job_name}",
            "ha_job_last_start_timestamp_seconds{job_name}",
            "ha_job_next_due_timestamp_seconds{job_name}",
            "ha_job_running{job_name}",
            "ha_job_paused{job_name}",
            "ha_job_unreadable{job_name}",
            "ha_store_bytes{}",
            "ha_store_limit_bytes{}",
            "ha_problems{cause,severity}",
            "ha_problems_read_timestamp_seconds{}",
            "ha_attempts_total{work_set,outcome}",
            "ha_attempt_seconds{work_set}",
        ];
        assert_eq!(shown, pinned);
    }

    #[test]
    fn a_name_ends_as_its_kind_requires() {
        for metric in ALL {
            let says = (metric.name.ends_with("_total"), metric.name.ends_with("_seconds"));
            match metric.kind {
                Kind::Counter => assert!(says.0, "{}", metric.name),
                Kind::Histogram => assert!(says.1, "{}", metric.name),
                Kind::Gauge => assert!(!says.0, "{}", metric.name),
            }
        }
    }
}
