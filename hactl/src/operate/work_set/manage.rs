//! `hactl work-set configure` and `delete`: the commands for a work-set as a whole.

use std::fmt::Display;
use std::time::Duration;

use ha::rate::Rate;
use ha::work_set::{OnDeadLetter, WorkSet};
use serde_json::json;

use super::{Set, not_there, warn_if_absent};
use crate::failure::{Cause, Failure, Result};
use crate::operate::json_text::JsonText;
use crate::operate::{Operator, halfway};
use crate::output::{self, Table};
use crate::settings::{Settings, duration};

/// The keyword that clears a setting.
const OFF: &str = "off";

#[derive(Debug, clap::Args)]
pub(crate) struct Configure {
    #[command(flatten)]
    set: Set,
    /// The maximum number of items running at once across all workers, or off
    #[arg(long, value_name = "COUNT", value_parser = max_running, allow_negative_numbers = true)]
    max_running: Option<Setting<u32>>,
    /// The maximum rate at which attempts start across all workers, such as 100/1m, or off
    #[arg(long, value_name = "RATE", value_parser = rate_limit)]
    rate_limit: Option<Setting<Rate>>,
    /// The age at which workers delete dead letters, including existing ones, or off
    #[arg(long, value_name = "TIME", value_parser = dead_retention)]
    dead_retention: Option<Setting<Duration>>,
    /// Lets the items of a new work-set have keys, and says what a dead letter does to its key
    #[arg(long, value_name = "ON-DEAD-LETTER", ignore_case = true)]
    keys: Option<Keys>,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Keys {
    /// The later items of the key wait until the dead letter is redriven or removed
    Block,
    /// They run
    Skip,
}

/// The value of a flag. `None` clears the setting.
#[derive(Clone, Copy, Debug)]
struct Setting<T>(Option<T>);

impl Configure {
    pub(super) async fn run(&self, settings: Settings) -> Result<()> {
        let has_limit = self.max_running.is_some() || self.rate_limit.is_some();
        if has_limit || self.dead_retention.is_some() || self.keys.is_some() {
            return Operator::write_after_hold(settings, async |it| self.set(it).await).await;
        }
        Operator::look(settings, async |it| {
            self.set.find(it).await?;
            self.show(it).await
        })
        .await
    }

    async fn set(&self, operator: &Operator) -> Result<()> {
        let work = self.set.open(operator)?;
        if let Some(keys) = self.keys {
            let on_dead_letter = match keys {
                Keys::Block => OnDeadLetter::Block,
                Keys::Skip => OnDeadLetter::Skip,
            };
            operator.settings.write(work.enable_keys(on_dead_letter)).await?;
        }
        // A script may set the limits before the first item is added.
        warn_if_absent(&operator.settings, &operator.node, &self.set.set).await;
        if let Some(Setting(most)) = self.max_running {
            operator.settings.write(work.set_max_running(most)).await?;
        }
        if let Some(Setting(rate)) = self.rate_limit {
            operator.settings.write(work.set_rate_limit(rate)).await?;
        }
        if let Some(Setting(time)) = self.dead_retention {
            operator.settings.write(work.set_dead_retention(time)).await?;
        }
        self.show(operator).await
    }

    async fn show(&self, operator: &Operator) -> Result<()> {
        let stored = operator.settings.read(self.set.open(operator)?.settings()).await?;
        let [most, rate, time, keys] = [
            stored.max_running.map(|most| most.to_string()),
            stored.rate_limit.map(String::from),
            stored.dead_retention.map(output::span),
            stored.keys.as_ref().map(output::word),
        ]
        .map(|value| value.unwrap_or_else(|| OFF.into()));
        let columns = if stored.keys.is_some() { 4 } else { 3 };
        let mut table = Table::new(&["MAX RUNNING", "RATE LIMIT", "DEAD RETENTION", "KEYS"][..columns]);
        let cells: [&dyn Display; 4] = [&most, &rate, &time, &keys];
        table.row(&cells[..columns]);
        operator.show(output::json(&stored), table)
    }
}

fn max_running(text: &str) -> std::result::Result<Setting<u32>, String> {
    setting(text, |text| match text.parse() {
        Ok(0) => Err("a limit of zero would run nothing; use at least 1, or `work-set pause`".into()),
        parsed => parsed.map_err(|_no_count| "write a count, such as 3".into()),
    })
}

fn rate_limit(text: &str) -> std::result::Result<Setting<Rate>, String> {
    setting(text, crate::operate::rate::rate)
}

fn dead_retention(text: &str) -> std::result::Result<Setting<Duration>, String> {
    // In other tools, zero means "forever".
    setting(text, |text| match duration(text)? {
        time if time < Duration::from_secs(1) => {
            Err("each dead letter would be deleted at once; use at least 1s".into())
        }
        time => Ok(time),
    })
}

fn setting<T>(
    text: &str,
    parse: impl FnOnce(&str) -> std::result::Result<T, String>,
) -> std::result::Result<Setting<T>, String> {
    match ha::setting::trimmed(text) {
        text if text.eq_ignore_ascii_case(OFF) => Ok(Setting(None)),
        text => parse(text).map(Some).map(Setting).map_err(|reason| format!("{reason}; `{OFF}` lifts it")),
    }
}

#[derive(Debug, clap::Args)]
pub(crate) struct Delete {
    #[command(flatten)]
    set: Set,
    /// Also discards waiting items and dead letters
    #[arg(long)]
    with_items: bool,
}

impl Delete {
    pub(super) async fn run(&self, operator: &Operator) -> Result<()> {
        let work = self.set.open(operator)?;
        let deletion =
            async { if self.with_items { work.delete_with_items().await } else { work.delete().await } };
        let deletion = async {
            tokio::select! {
                biased;
                deleted = Box::pin(deletion) => deleted.map_err(explain),
                failure = stalled(operator, &work) => Err(failure),
            }
        };
        let existed =
            halfway::report(deletion, || format!("{} removed items", work.redriven_or_removed())).await?;
        if !existed {
            return Err(not_there(&operator.node, &self.set.set));
        }
        operator.show(json!({ "deleted": true }), "deleted")
    }
}

/// Adds the flag to the library's advice.
fn explain(error: ha::Error) -> Failure {
    if error.kind() == ha::ErrorKind::InUse && error.reason().ends_with("with its items") {
        return Failure::new(Cause::No, format_args!("{error} (--with-items)"));
    }
    error.into()
}

/// Waits until the counts have not changed for one write timeout. Deleting a large work-set takes
/// many writes.
async fn stalled(operator: &Operator, work: &WorkSet<JsonText>) -> Failure {
    let mut last = None;
    loop {
        let change = async {
            loop {
                tokio::time::sleep(Duration::from_millis(500)).await;
                if let Some(counts) = work.stats().await.ok().filter(|counts| Some(*counts) != last) {
                    return Ok(counts);
                }
            }
        };
        match operator.settings.write(change).await {
            Ok(counts) => last = Some(counts),
            Err(failure) => return failure,
        }
    }
}
