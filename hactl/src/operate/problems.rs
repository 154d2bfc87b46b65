//! The problems that `hactl status` shows, and the verdict of `--check`.

use ha::inspect::{Problem, Problems, Report, Severity, Timestamp};
use serde_json::json;

use super::Operator;
use crate::capture::without_colours;
use crate::failure::{Cause, Failure, Result};
use crate::output::{self, Table, or_none};

/// The least severity that fails a check.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(super) enum Threshold {
    Warning,
    Critical,
}

pub(super) async fn read(operator: &Operator) -> Result<Report<Problems>> {
    operator.at_length(operator.inspect().problems(), Cause::Unreachable).await
}

pub(super) fn table(problems: &[Problem], now: Timestamp) -> Table {
    let mut table = Table::new(&["PROBLEM", "CAUSE", "KIND", "NAME", "FOR", "WHAT"]);
    for Problem { severity, cause, kind, name, message, since, .. } in problems {
        let age = since.map(|since| output::span(now.saturating_since(since)));
        table.row(&[severity, cause, &or_none(*kind), name, &or_none(age), &without_colours(message)]);
    }
    table
}

/// Shows the problems, and fails if one reaches `threshold`. `is_deserted` means no live nodes.
pub(super) fn check(
    operator: &Operator,
    Problems { problems, time, namespace, .. }: &Problems,
    is_deserted: bool,
    threshold: Threshold,
) -> Result<()> {
    let least = match threshold {
        Threshold::Warning => Severity::Warning,
        Threshold::Critical => Severity::Critical,
    };
    let text = match problems[..] {
        [] if is_deserted => {
            format!("no problem is known, but no node is connected to namespace {namespace:?}")
        }
        [] => "all is well".to_owned(),
        _ => table(problems, *time).to_string(),
    };
    operator.show(json!({ "problems": output::json(problems) }), text)?;
    match problems.iter().filter(|problem| problem.severity >= least).count() {
        0 => Ok(()),
        1 => Err(Failure::new(Cause::No, "1 problem needs attention")),
        count => Err(Failure::new(Cause::No, format_args!("{count} problems need attention"))),
    }
}
