//! Prints rollouts as tables or as JSON.

use std::collections::BTreeSet;

use ha::inspect::Kind;
use ha::spi::Visible;
use serde::Serialize;
use serde_json::{Value, json};

use crate::failure::Result;
use crate::operate::{Operator, status};
use crate::output::{self, Table, or_none};
use crate::rollout::{GROUP_PREFIX, RECORDS, Situation, Standing, Version};
use crate::source::Source;

#[derive(Debug, Serialize)]
pub(super) struct Report<'a> {
    name: &'a str,
    pub(super) version: u64,
    state: &'static str,
    /// Why it is stopped or held.
    reason: Option<String>,
    pub(super) nodes: Vec<Standing>,
}

impl<'a> Report<'a> {
    pub(super) fn new(name: &'a str, situation: &Situation) -> Self {
        let (state, reason) = if situation.record.latest().is_none() {
            ("unpublished", None)
        } else if let Some(reason) = situation.stop() {
            ("stopped", Some(reason))
        } else if let Some(node) = situation.deserter() {
            ("held", Some(format!("{node} has left its turn; bring it back, or see `hactl rollout resume`")))
        } else if situation.active_nodes().next().is_none() {
            ("no-nodes", None)
        } else {
            (if situation.is_everywhere() { "complete" } else { "rolling" }, None)
        };
        Self { name, version: situation.record.number(), state, reason, nodes: situation.standings() }
    }

    /// Prints the outcome of a wait.
    pub(super) fn show_outcome(&self, operator: &Operator, outcome: &str) -> Result<()> {
        let object =
            json!({ "name": self.name, "version": self.version, "outcome": outcome, "nodes": self.nodes });
        operator.show(object, self.text(outcome))
    }

    fn text(&self, summary: &str) -> String {
        let mut table = Table::new(&["NODE", "VERSION", "STATE", "REASON"]);
        for it in &self.nodes {
            table.row(&[&it.node, &or_none(it.version), &it.state, &or_none(it.reason.as_ref())]);
        }
        let head = format!("version {} of {:?}: {}", self.version, self.name, Visible(summary));
        if table.is_empty() { head } else { format!("{head}\n\n{table}") }
    }
}

pub(super) async fn status(operator: &Operator, name: &str) -> Result<()> {
    let rollout = operator.rollout(name)?;
    let situation = rollout.read().await?.situation;
    let report = Report::new(name, &situation);
    let versions = &situation.record.versions;
    if versions.is_empty() && report.nodes.is_empty() {
        return Err(rollout.unpublished());
    }
    let mut table = Table::new(&["VERSION", "PUBLISHED", "BY", "PACE", "COMPLETE", "NOTE"]);
    for it in versions.iter().rev() {
        let time = output::time(it.time / 1_000 * 1_000);
        let complete = if it.is_complete { "yes" } else { "no" };
        table.row(&[&it.number, &time, &it.by, &pace(it), &complete, &or_none(it.note.as_ref())]);
    }
    let summary =
        report.reason.iter().fold(report.state.to_owned(), |state, reason| format!("{state}: {reason}"));
    let text = if table.is_empty() {
        report.text(&summary)
    } else {
        format!("{}\n\n{table}", report.text(&summary))
    };
    let mut object = json!(report);
    object["versions"] = versions.iter().map(describe).collect();
    operator.show(object, text)
}

/// Includes rollouts that have followers but no version, which reveals a misspelt name.
pub(super) async fn list(operator: &Operator) -> Result<()> {
    let records = operator.settings.read(Source::Collection(RECORDS.to_owned()).read(&operator.node)).await?;
    let groups = status::names(operator, Kind::Group).await?;
    let published = records.as_object().into_iter().flatten().map(|(name, _)| name.as_str());
    let names: BTreeSet<&str> =
        groups.iter().filter_map(|it| it.strip_prefix(GROUP_PREFIX)).chain(published).collect();
    let mut reports = Vec::new();
    let mut table = Table::new(&["ROLL-OUT", "VERSION", "STATE", "NODES", "REASON"]);
    for name in names {
        let report = Report::new(name, &operator.rollout(name)?.read().await?.situation);
        if report.version > 0 || !report.nodes.is_empty() {
            let current = report.nodes.iter().filter(|it| it.reason.is_none()).count();
            let nodes = format!("{current} of {}", report.nodes.len());
            table.row(&[&name, &report.version, &report.state, &nodes, &or_none(report.reason.as_ref())]);
            reports.push(report);
        }
    }
    operator.show(json!({ "rollouts": reports }), table)
}

pub(super) fn pace(version: &Version) -> String {
    version.at_a_time.map_or_else(|| "all at once".to_owned(), |count| format!("{count} at a time"))
}

fn describe(version: &Version) -> Value {
    json!({
        "version": version.number,
        "time": output::time(version.time),
        "by": version.by,
        "at_a_time": version.at_a_time,
        "complete": version.is_complete,
        "note": version.note,
    })
}
