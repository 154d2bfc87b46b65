//! The problems of a whole namespace, and their gauges.

use std::fmt;

use serde::Serialize;

use super::gauges::{Series, Values, all_names, float, seconds, write_text};
use super::recipes::RECIPES;
use super::rules::Judged;
use crate::error::Error;
use crate::names::Name;
use crate::report::{Cause, Problem, Reading, Severity, each};
use crate::session::{Client, Kind, has_data};
use crate::spi::{Risk, RiskKind, StoreCondition};
use crate::time::Timestamp;
use crate::visible::first_few;
use crate::work_set::backlog::{self, Backlog};
use crate::work_set::samples::{self, Samples};

/// The gauge that shows an alert whether the counts are current.
pub(super) const READ_AT: &str = "ha_problems_read_timestamp_seconds";

/// All problems of a namespace. Get them from [`Inspector::problems`](super::Inspector::problems).
///
/// `Display` writes their number for each cause in the text format of Prometheus.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Problems {
    /// The namespace.
    pub namespace: String,
    /// When the reading began.
    pub time: Timestamp,
    /// The problems, the worst first.
    pub problems: Vec<Problem>,
}

impl Problems {
    /// Whether there is no warning and nothing critical.
    #[must_use]
    pub fn is_well(&self) -> bool {
        self.problems.iter().all(|problem| problem.severity == Severity::Notice)
    }

    pub(super) async fn read(reading: &Reading) -> Result<Self, Error> {
        let shared = reading.shared();
        let mut problems = Vec::new();
        for recipe in &RECIPES {
            let Some(read) = recipe.problems else { continue };
            let names = all_names(reading, recipe.kind).await?;
            let found =
                each(&names, |name| Box::pin(of_thing(recipe.kind, name, read(reading, name)))).await?;
            problems.extend(found.into_iter().flatten());
        }
        let namespace = shared.identity().namespace.to_string();
        problems.extend(of_store(reading, reading.condition().await?.as_ref()).await?);
        if shared.is_on_hold() {
            let message = "gets no new grants yet, because the store is new or may have lost data";
            problems.push(Problem::new(None, &namespace, Cause::Recovering, message.to_owned()));
        }
        problems.sort_by_key(|problem| std::cmp::Reverse(problem.severity));
        Ok(Self { namespace, time: reading.began(), problems })
    }

    /// The labels name no thing, so that the number of series is fixed.
    pub(super) fn values(&self) -> Values {
        let counts = Cause::ALL.iter().map(|cause| {
            let labels = vec![("cause", cause.to_string()), ("severity", cause.severity().to_string())];
            let count = self.problems.iter().filter(|problem| problem.cause == *cause).count();
            (Series { name: "ha_problems", labels }, float(count as u64))
        });
        counts.chain([(Series { name: READ_AT, labels: Vec::new() }, seconds(self.time))]).collect()
    }
}

impl fmt::Display for Problems {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_text(f, &self.namespace, self.values())
    }
}

/// The problems of the namespace as a whole, on a store with this `condition`.
pub(super) async fn of_store(
    reading: &Reading,
    condition: Option<&StoreCondition>,
) -> Result<Vec<Problem>, Error> {
    let namespace = reading.shared().identity().namespace.as_str();
    let mut risks = reading.risks().await?;
    let is_of_data = |risk: &Risk| matches!(risk.kind, RiskKind::Volatile | RiskKind::Unreplicated);
    if risks.iter().any(is_of_data) && !has_lasting_data(reading).await? {
        risks.retain(|risk| !is_of_data(risk));
    }
    let found = risks.into_iter().map(of_risk).chain(of_condition(reading, condition).await?);
    Ok(found.map(|(cause, message)| Problem::new(None, namespace, cause, message)).collect())
}

/// An earlier release has not recorded its use, but its work-sets and jobs show it.
async fn has_lasting_data(reading: &Reading) -> Result<bool, Error> {
    Ok(has_data(&Client::of(reading.shared())).await?
        || !all_names(reading, Kind::WorkSet).await?.is_empty()
        || !all_names(reading, Kind::Job).await?.is_empty())
}

fn of_risk(Risk { kind, message }: Risk) -> (Cause, String) {
    let (cause, consequence) = match kind {
        RiskKind::Unconfirmed => (Cause::Unconfirmed, "serves no session"),
        RiskKind::NoMajority => (Cause::NoMajority, "serves no session"),
        RiskKind::UnsafeStore => (Cause::UnsafeStore, "refuses grants to new processes"),
        RiskKind::ShortHold => (Cause::ShortHold, "refuses grants to some new processes"),
        RiskKind::ManualFailover => (Cause::ManualFailover, "cannot fail over by itself"),
        RiskKind::Volatile | RiskKind::Unreplicated => (Cause::Volatile, "can lose acknowledged data"),
        RiskKind::Exposed => (Cause::Exposed, "refuses grants and data to new processes"),
    };
    (cause, format!("{consequence}: {message}"))
}

async fn of_condition(
    reading: &Reading,
    condition: Option<&StoreCondition>,
) -> Result<Vec<(Cause, String)>, Error> {
    let Some(StoreCondition {
        bytes,
        bytes_max,
        is_throttled,
        is_missing,
        silent_nodes,
        advice,
        refusal,
        ..
    }) = condition
    else {
        return Ok(Vec::new());
    };
    let mut found = Vec::new();
    if let Some(refusal) = refusal {
        found.push((Cause::ReadOnly, format!("is on a store that refuses all writes: {refusal}")));
    }
    if *bytes >= bytes_max / 2 {
        let cause = if *bytes >= bytes_max - bytes_max / 10 { Cause::Full } else { Cause::Filling };
        let used = bytes >> 10;
        let room = bytes_max >> 10;
        let remedy = way_to_shrink(reading).await?;
        let message = if advice.is_empty() {
            format!("uses {used} KiB, and takes no item or value beyond {room} KiB; {remedy}")
        } else {
            format!("is on a store that uses {used} of {room} KiB; {remedy}; {advice}")
        };
        found.push((cause, message));
    }
    if *is_throttled {
        let message = "has used up its write budget, so commits wait; commit less often, or store less";
        found.push((Cause::Throttled, message.to_owned()));
    }
    if *is_missing {
        let message = "does not exist in the store; check the url and the name, or see `hactl doctor`";
        found.push((Cause::Missing, message.to_owned()));
    }
    if !silent_nodes.is_empty() {
        let nodes = first_few(silent_nodes);
        found
            .push((Cause::Silent, format!("lists nodes that are dead, or whose clocks are behind: {nodes}")));
    }
    Ok(found)
}

/// Names the work-set with the most done items, which are the usual cause of a full store.
async fn way_to_shrink(reading: &Reading) -> Result<String, Error> {
    const OTHERWISE: &str = "delete waiting items or stored values";
    let names = all_names(reading, Kind::WorkSet).await?;
    let counts = each(&names, |name| Box::pin(backlog::count_done(reading, name))).await?;
    Ok(match counts.into_iter().zip(&names).max().filter(|(done, _)| *done > 0) {
        Some((done, name)) => {
            format!(
                "`hactl work-set remove {name:?} --done` deletes its done items, of which it has {done}; or {OTHERWISE}"
            )
        }
        None => OTHERWISE.to_owned(),
    })
}

/// Reads all that the rules need of a work-set.
pub(super) async fn work_set(reading: &Reading, name: &Name) -> Result<Option<(Backlog, Samples)>, Error> {
    let Some(backlog) = backlog::read(reading, name).await? else { return Ok(None) };
    Ok(Some((backlog, samples::read(reading, name, &backlog).await?)))
}

/// The problems of `found`, which is the report on `name`.
pub(super) fn judge(reading: &Reading, name: &Name, found: Option<&impl Judged>) -> Vec<Problem> {
    found.map(|found| found.problems(name.as_str(), reading.began())).unwrap_or_default()
}

/// One corrupt record is a problem, and hides no other one.
async fn of_thing(
    kind: Kind,
    name: &Name,
    read: impl Future<Output = Result<Vec<Problem>, Error>>,
) -> Result<Vec<Problem>, Error> {
    read.await.or_else(|error| Problem::of_error(kind, name.as_str(), &error).map(|it| vec![it]).ok_or(error))
}
