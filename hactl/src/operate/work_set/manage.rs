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
    /// How many items of one key run at once; 0 pauses the key, and off gives it the default. Repeatable
    #[arg(long, value_name = "KEY=COUNT", value_parser = key_limit)]
    key_limit: Vec<(String, Setting<u32>)>,
    /// How many items run at once for each key without a limit of its own; at first 1
    #[arg(long, value_name = "COUNT", value_parser = default_key_limit, allow_negative_numbers = true)]
    default_key_limit: Option<u32>,
    /// How long commands outlast an outage, and how long the items of a lost host wait; or off
    #[arg(long, value_name = "TIME", value_parser = outage_tolerance)]
    outage_tolerance: Option<Setting<Duration>>,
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
        let has_keys = self.keys.is_some() || self.default_key_limit.is_some() || !self.key_limit.is_empty();
        if has_limit || has_keys || self.dead_retention.is_some() || self.outage_tolerance.is_some() {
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
        if let Some(Setting(time)) = self.outage_tolerance {
            operator.settings.write(work.set_outage_tolerance(time)).await?;
        }
        for (key, Setting(most)) in &self.key_limit {
            operator.settings.write(work.set_key_limit(key, *most)).await?;
        }
        if let Some(most) = self.default_key_limit {
            operator.settings.write(work.set_default_key_limit(most)).await?;
        }
        self.show(operator).await
    }

    async fn show(&self, operator: &Operator) -> Result<()> {
        let work = self.set.open(operator)?;
        let stored = operator.settings.read(work.settings()).await?;
        let key_limits = operator.settings.read(work.key_limits()).await?;
        let or_off = |value: Option<String>| Some(value.unwrap_or_else(|| OFF.into()));
        let columns = [
            ("MAX RUNNING", or_off(stored.max_running.map(|most| most.to_string()))),
            ("RATE LIMIT", or_off(stored.rate_limit.map(String::from))),
            ("DEAD RETENTION", or_off(stored.dead_retention.map(output::span))),
            ("KEYS", stored.keys.as_ref().map(output::word)),
            ("DEFAULT KEY LIMIT", stored.default_key_limit.map(|most| most.to_string())),
            ("OUTAGE TOLERANCE", stored.outage_tolerance.map(output::span)),
        ];
        let (headings, cells): (Vec<&str>, Vec<&dyn Display>) = columns
            .iter()
            .filter_map(|(heading, cell)| Some((*heading, cell.as_ref()? as &dyn Display)))
            .unzip();
        let mut table = Table::new(&headings);
        table.row(&cells);
        for (key, most) in &key_limits {
            table.note(format_args!("the key {key:?} has the limit {most}"));
        }
        let mut object = output::json(&stored);
        if !key_limits.is_empty() {
            object["key_limits"] = json!(key_limits);
        }
        operator.show(object, table)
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

fn outage_tolerance(text: &str) -> std::result::Result<Setting<Duration>, String> {
    setting(text, duration)
}

fn key_limit(text: &str) -> std::result::Result<(String, Setting<u32>), String> {
    // A key may contain the sign itself.
    let (key, most) = text.rsplit_once('=').ok_or("write a key and a count, such as deploy=2")?;
    Ok((key.to_owned(), setting(most, |most| count_of_key(most, 0))?))
}

fn default_key_limit(text: &str) -> std::result::Result<u32, String> {
    count_of_key(ha::setting::trimmed(text), 1)
}

fn count_of_key(text: &str, least: u32) -> std::result::Result<u32, String> {
    let most = WorkSet::<JsonText>::KEY_LIMIT_MAX;
    let count = text.parse().ok().filter(|count| (least..=most).contains(count));
    count.ok_or_else(|| format!("write a count from {least} to {most}"))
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
                failure = lack_of_progress(operator, &work) => Err(failure),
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
async fn lack_of_progress(operator: &Operator, work: &WorkSet<JsonText>) -> Failure {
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
