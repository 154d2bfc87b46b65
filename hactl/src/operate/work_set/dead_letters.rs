//! `hactl work-set dead-letters`, `redrive` and `remove`.

use std::time::Duration;

use ha::inspect::DeadLetters;
use ha::work_set::{DeadLetterFilter, PastAttempt};
use serde_json::json;

use super::{Set, warn_if_absent};
use crate::capture::without_colours;
use crate::failure::{Cause, Failure, Result};
use crate::operate::{Operator, halfway};
use crate::output::{self, Table, or_none};
use crate::settings::duration;

const FILTERS: [&str; 4] = ["reason", "older_than", "newer_than", "all"];

#[derive(Debug, clap::Args)]
struct Filter {
    /// Selects dead letters whose reason matches this pattern, such as 'timeout*'
    #[arg(long, value_name = "PATTERN")]
    reason: Option<String>,
    /// Selects dead letters of at least this age
    #[arg(long, value_name = "TIME", value_parser = duration)]
    older_than: Option<Duration>,
    /// Selects dead letters younger than this
    #[arg(long, value_name = "TIME", value_parser = duration)]
    newer_than: Option<Duration>,
}

impl Filter {
    fn build(&self) -> DeadLetterFilter {
        let filter = self.reason.iter().fold(DeadLetterFilter::new(), |it, pattern| it.reason(pattern));
        let filter = self.older_than.into_iter().fold(filter, DeadLetterFilter::older_than);
        self.newer_than.into_iter().fold(filter, DeadLetterFilter::newer_than)
    }
}

#[derive(Debug, clap::Args)]
pub(crate) struct List {
    #[command(flatten)]
    set: Set,
    #[command(flatten)]
    filter: Filter,
    /// The maximum number to show
    #[arg(long, value_name = "COUNT", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
    limit: u32,
}

impl List {
    pub(super) async fn run(&self, operator: &Operator) -> Result<()> {
        self.set.find(operator).await?;
        let inspect = operator.node.inspect();
        let filter = self.filter.build();
        let read = inspect.dead_letters(&self.set.set, &filter, None, self.limit as usize);
        let DeadLetters { matching, items, next, .. } =
            operator.at_length(read, Cause::Unreachable).await?.found;
        let mut table = Table::new(&["ID", "DIED", "ATTEMPTS", "WORKER", "REASON"]);
        for item in &items {
            let died = item.ended.map(|time| output::time(time.as_millis()));
            let worker = item.history.first().map(worker);
            let reason = item.reason.as_deref().map(without_colours);
            table.row(&[&item.id, &or_none(died), &item.attempts, &or_none(worker), &or_none(reason)]);
        }
        let more = if next.is_some() { "; raise --limit for more" } else { "" };
        let text = format!("{table}\n\n{} of {matching} shown{more}", items.len());
        operator.show(json!({ "matching": matching, "items": output::json(&items) }), text)
    }
}

/// Formats the most recent attempts of an item.
pub(super) fn attempts(history: &[PastAttempt]) -> Table {
    let mut table = Table::new(&["ATTEMPT", "ENDED", "WORKER", "END", "REASON"]);
    for it in history {
        let time = output::time(it.time.as_millis());
        let end = output::word(&it.end);
        table.row(&[&it.number, &time, &worker(it), &end, &without_colours(&it.reason)]);
    }
    table
}

fn worker(attempt: &PastAttempt) -> String {
    attempt.node.clone().unwrap_or_else(|| format!("session {}", attempt.session))
}

#[derive(Debug, clap::Args)]
pub(crate) struct Choice {
    #[command(flatten)]
    set: Set,
    #[arg(required_unless_present_any = FILTERS, conflicts_with_all = FILTERS)]
    ids: Vec<String>,
    #[command(flatten)]
    filter: Filter,
    /// Selects all dead letters
    #[arg(long)]
    all: bool,
}

#[derive(Debug, clap::Args)]
#[command(mut_arg("ids", |ids| ids.required_unless_present("done")))]
pub(crate) struct Removal {
    #[command(flatten)]
    choice: Choice,
    /// Selects the done and cancelled items instead, with --older-than only the old ones; adding
    /// one of their ids then runs it again
    #[arg(long, conflicts_with_all = ["ids", "reason", "newer_than", "all"])]
    done: bool,
}

impl Removal {
    pub(super) async fn run(&self, operator: &Operator) -> Result<()> {
        let Choice { set, filter, .. } = &self.choice;
        if !self.done {
            return self.choice.run(operator, false).await;
        }
        set.find(operator).await?;
        let work = set.open(operator)?;
        let removal =
            operator.at_length(work.remove_done(filter.older_than.unwrap_or_default()), Cause::Unknown);
        let count =
            halfway::report(removal, || format!("{} removed items", work.redriven_or_removed())).await?;
        operator.show(json!({ "removed": count }), format_args!("{count} removed"))
    }
}

impl Choice {
    pub(super) async fn run(&self, operator: &Operator, redrives: bool) -> Result<()> {
        warn_if_absent(&operator.settings, &operator.node, &self.set.set).await;
        let work = self.set.open(operator)?;
        let filter = self.filter.build();
        let change = async {
            let ids = self.ids.iter().map(String::as_str);
            let count = |changed: Vec<bool>| changed.into_iter().map(u64::from).sum();
            match (self.ids.is_empty(), redrives) {
                (true, true) => work.redrive_dead_letters(&filter).await,
                (true, false) => work.remove_dead_letters(&filter).await,
                (false, true) => work.redrive(ids).await.map(count),
                (false, false) => work.remove(ids).await.map(count),
            }
        };
        let word = if redrives { "redriven" } else { "removed" };
        let done = || format!("{} {word} items", work.redriven_or_removed());
        let count = halfway::report(operator.at_length(change, Cause::Unknown), done).await?;
        operator.show(json!({ word: count }), format_args!("{count} {word}"))?;
        let missed = (self.ids.len() as u64).saturating_sub(count);
        if missed > 0 {
            let what = if redrives { "are not dead letters" } else { "are not there" };
            return Err(Failure::new(Cause::No, format_args!("{missed} of these ids {what}")));
        }
        Ok(())
    }
}
