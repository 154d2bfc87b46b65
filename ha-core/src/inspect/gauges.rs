//! The gauges of all work-sets and jobs, read from the store.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;

use crate::error::{Error, ErrorKind};
use crate::job::{self, report::JobInfo};
use crate::metrics;
use crate::names::Name;
use crate::report::{Reading, each};
use crate::session::Kind;
use crate::spi::StoreCondition;
use crate::time::Timestamp;
use crate::work_set::backlog::{self, Backlog};

/// The gauge that shows an alert whether the others are current.
pub(super) const READ_AT: &str = "ha_gauges_read_timestamp_seconds";

/// Metrics for alerts on all work-sets and jobs of a namespace. Get it from
/// [`Inspector::gauges`](super::Inspector::gauges).
///
/// `Display` writes the text format of Prometheus, with the label `namespace` and without `node`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Gauges {
    /// The namespace.
    pub namespace: String,
    /// When the reading began. Ages count up to this time.
    pub time: Timestamp,
    /// The work-sets, by name.
    pub work_sets: BTreeMap<String, Backlog>,
    /// The jobs, by name.
    pub jobs: BTreeMap<String, JobInfo>,
    /// The jobs whose records are corrupt. They are missing from `jobs`.
    pub unreadable_jobs: Vec<String>,
    /// The size of the namespace, on a store that limits it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub store: Option<StoreCondition>,
}

/// A gauge with its own labels.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Series {
    pub(super) name: &'static str,
    pub(super) labels: Vec<(&'static str, String)>,
}

pub(super) type Values = BTreeMap<Series, f64>;

impl Gauges {
    pub(super) async fn read(reading: &Reading) -> Result<Self, Error> {
        let mut gauges = Self {
            namespace: reading.shared().identity().namespace.to_string(),
            time: reading.began(),
            work_sets: BTreeMap::new(),
            jobs: BTreeMap::new(),
            unreadable_jobs: Vec::new(),
            store: reading.condition().await?,
        };
        let names = all_names(reading, Kind::WorkSet).await?;
        let backlogs = each(&names, |name| Box::pin(backlog::read(reading, name))).await?;
        for (name, backlog) in names.iter().zip(backlogs) {
            gauges.work_sets.extend(backlog.map(|backlog| (name.to_string(), backlog)));
        }
        let names = all_names(reading, Kind::Job).await?;
        let jobs = each(&names, |name| Box::pin(async move { Ok(job::report::read(reading, name).await) }));
        for (name, job) in names.iter().zip(jobs.await?) {
            match job {
                // One corrupt record must not silence the alerts on everything else.
                Err(error) if error.kind() == ErrorKind::Corrupt => {
                    gauges.unreadable_jobs.push(name.to_string());
                }
                job => gauges.jobs.extend(job?.map(|job| (name.to_string(), job))),
            }
        }
        Ok(gauges)
    }

    pub(super) fn values(&self) -> Values {
        let mut values = Values::from([(Series { name: READ_AT, labels: Vec::new() }, seconds(self.time))]);
        for (work_set, backlog) in &self.work_sets {
            let Backlog {
                ready,
                delayed,
                queued,
                uncounted,
                claimed,
                dead,
                since,
                workers,
                paused,
                has_keys,
                ..
            } = *backlog;
            let own = ("work_set", work_set.clone());
            let states = ["ready", "delayed", "queued", "uncounted", "running", "dead"];
            let states = states.into_iter().zip([ready, delayed, queued, uncounted, claimed, dead]);
            for (state, items) in states.filter(|(state, _)| has_keys || *state != "queued") {
                let labels = vec![own.clone(), ("state", state.to_owned())];
                values.insert(Series { name: "ha_work_set_items", labels }, float(items));
            }
            let age = self.time.saturating_since(since.unwrap_or(self.time)).as_secs_f64();
            let gauges = [
                ("ha_work_set_oldest_ready_seconds", age),
                ("ha_work_set_workers", float(workers)),
                ("ha_work_set_paused", paused.into()),
            ];
            values.extend(gauges.map(|(name, value)| (Series { name, labels: vec![own.clone()] }, value)));
        }
        // Prometheus has its own label `job`.
        let of_job = |name, job: &String| Series { name, labels: vec![("job_name", job.clone())] };
        for (job, info) in &self.jobs {
            values.extend(job_gauges(info).map(|(name, value)| (of_job(name, job), value)));
        }
        values.extend(self.unreadable_jobs.iter().map(|job| (of_job("ha_job_unreadable", job), 1.0)));
        let sizes = self
            .store
            .iter()
            .flat_map(|it| [("ha_store_bytes", it.bytes), ("ha_store_limit_bytes", it.bytes_max)]);
        values.extend(sizes.map(|(name, bytes)| (Series { name, labels: Vec::new() }, float(bytes))));
        values
    }
}

impl fmt::Display for Gauges {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_text(f, &self.namespace, self.values())
    }
}

/// Writes gauges in the text format of Prometheus.
pub(super) fn write_text(f: &mut fmt::Formatter<'_>, namespace: &str, values: Values) -> fmt::Result {
    let mut previous = "";
    for (Series { name, labels }, value) in values {
        if name != previous {
            let metric = metrics::ALL.iter().find(|metric| metric.name == name);
            writeln!(f, "# HELP {name} {}", metric.map_or("", |metric| metric.description))?;
            writeln!(f, "# TYPE {name} gauge")?;
            previous = name;
        }
        write!(f, "{name}{{namespace=\"{}\"", escape(namespace))?;
        labels.iter().try_for_each(|(label, text)| write!(f, ",{label}=\"{}\"", escape(text)))?;
        writeln!(f, "}} {value}")?;
    }
    Ok(())
}

fn job_gauges(job: &JobInfo) -> impl Iterator<Item = (&'static str, f64)> {
    let gauges = [
        ("ha_job_last_success_timestamp_seconds", Some(job.last_success.map_or(0.0, seconds))),
        ("ha_job_last_start_timestamp_seconds", job.last_run.as_ref().map(|run| seconds(run.began))),
        ("ha_job_next_due_timestamp_seconds", job.next_due.map(seconds)),
        ("ha_job_running", Some(job.running.into())),
        ("ha_job_paused", Some(job.paused.into())),
        ("ha_job_unreadable", Some(0.0)),
    ];
    gauges.into_iter().filter_map(|(name, value)| Some((name, value?)))
}

pub(super) async fn all_names(reading: &Reading, kind: Kind) -> Result<Vec<Name>, Error> {
    let mut all = Vec::new();
    let mut page = kind.first_page();
    while let Some(names) = reading.names(&mut page).await? {
        all.extend(names);
    }
    all.sort();
    Ok(all)
}

pub(super) fn seconds(time: Timestamp) -> f64 {
    float(time.as_millis()) / 1_000.0
}

#[expect(clippy::cast_precision_loss, reason = "counts and times stay far below 2^53")]
pub(super) fn float(number: u64) -> f64 {
    number as f64
}

/// Escapes the value of a label.
fn escape(text: &str) -> String {
    text.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n")
}
