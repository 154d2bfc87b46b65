//! `hactl rollout`: publishes versions, waits for the nodes, and controls a rollout.

mod report;
mod wait;

use std::io::{IsTerminal, Read};
use std::path::PathBuf;

use ha::Fence;
use ha::spi::Txn;
use serde_json::json;

use super::Operator;
use crate::failure::{Cause, Failure, Result};
use crate::output;
use crate::rollout::{MOST_AT_A_TIME, Record, Rollout, Situation, Version, name};
use crate::settings::Settings;
use wait::Goal;

/// The largest value that every backend accepts.
const VALUE_BYTES: usize = 64 * 1024;
const NOTE_BYTES: usize = 200;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Stores a new version, and waits until the nodes have it
    Publish {
        #[arg(value_parser = name)]
        name: String,
        /// Default: standard input
        #[arg(allow_negative_numbers = true)]
        value: Option<String>,
        /// Reads the value from this file
        #[arg(long, conflicts_with = "value")]
        file: Option<PathBuf>,
        #[command(flatten)]
        publishing: Publishing,
    },
    /// Publishes the value of an earlier version again
    Back {
        #[arg(value_parser = name)]
        name: String,
        /// Default: the last complete version before the latest
        #[arg(long, value_name = "VERSION")]
        to: Option<u64>,
        #[command(flatten)]
        publishing: Publishing,
    },
    /// Waits until the nodes have the latest version
    Wait {
        #[arg(value_parser = name)]
        name: String,
        /// Waits for this version instead
        #[arg(long = "for", value_name = "VERSION")]
        version: Option<u64>,
        #[command(flatten)]
        goal: Goal,
    },
    /// Shows the versions of a roll-out and why each node is behind, or lists all roll-outs
    Status {
        #[arg(value_parser = name)]
        name: Option<String>,
    },
    /// Prints the value of a version exactly as it is stored
    Get {
        #[arg(value_parser = name)]
        name: String,
        /// Default: the latest
        #[arg(id = "number", value_name = "VERSION")]
        version: Option<u64>,
    },
    /// Prevents any more nodes from starting to apply the version
    Stop {
        #[arg(value_parser = name)]
        name: String,
    },
    /// Resumes a stopped roll-out: failed nodes retry, and dead or drained nodes lose their turns
    Resume {
        #[arg(value_parser = name)]
        name: String,
        #[command(flatten)]
        goal: Goal,
    },
    /// Deletes a roll-out that no node follows, with its values
    Delete {
        #[arg(value_parser = name)]
        name: String,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct Publishing {
    /// How many nodes apply it at a time; default: same as the previous version, initially all
    #[arg(long, value_name = "COUNT|all", value_parser = pace)]
    at_a_time: Option<Pace>,
    /// The same as --at-a-time 1
    #[arg(long, conflicts_with = "at_a_time")]
    one_at_a_time: bool,
    /// Creates a new version even if the latest one has the same value
    #[arg(long)]
    force: bool,
    /// A note that `status` shows next to the version
    #[arg(long, value_name = "TEXT", value_parser = note)]
    note: Option<String>,
    /// Publishes only if this is the latest version; 0 means that no version may exist
    #[arg(long, value_name = "VERSION")]
    if_version: Option<u64>,
    /// Publishes only while the grant behind this "$HA_FENCE" is held
    #[arg(long)]
    fence: Option<Fence>,
    #[command(flatten)]
    goal: Goal,
}

/// How many nodes update at a time. `None` means all at once.
#[derive(Clone, Copy, Debug)]
struct Pace(Option<u32>);

impl Command {
    pub(super) async fn run(self, settings: Settings) -> Result<()> {
        match self {
            Self::Publish { name, value, file, publishing } => {
                let value = read_value(value, file)?;
                Operator::write(settings, async |it| publishing.run(it, &name, &value).await).await
            }
            Self::Back { name, to, publishing } => {
                Operator::write(settings, async |it| back(it, &name, to, publishing).await).await
            }
            Self::Wait { name, version, goal } => {
                Operator::look(settings, async |it| {
                    let rollout = it.rollout(&name)?;
                    goal.wait(it, &rollout, &find(&rollout, version).await?).await
                })
                .await
            }
            Self::Status { name: Some(name) } => {
                Operator::look(settings, async |it| report::status(it, &name).await).await
            }
            Self::Status { name: None } => Operator::look(settings, report::list).await,
            Self::Get { name, version } => {
                Operator::look(settings, async |it| get(it, &name, version).await).await
            }
            Self::Stop { name } => Operator::write(settings, async |it| stop(it, &name).await).await,
            Self::Resume { name, goal } => {
                Operator::write(settings, async |it| {
                    let rollout = it.rollout(&name)?;
                    goal.wait(it, &rollout, &edit(&rollout, Situation::resume).await?).await
                })
                .await
            }
            Self::Delete { name } => Operator::write(settings, async |it| delete(it, &name).await).await,
        }
    }
}

impl Operator {
    fn rollout<'a>(&'a self, name: &'a str) -> Result<Rollout<'a>> {
        Rollout::new(&self.settings, &self.node, name)
    }
}

impl Publishing {
    async fn run(&self, operator: &Operator, name: &str, value: &str) -> Result<()> {
        let rollout = operator.rollout(name)?;
        let version = self.publish(operator, &rollout, value).await?;
        self.goal.wait(operator, &rollout, &version).await
    }

    async fn publish(&self, operator: &Operator, rollout: &Rollout<'_>, value: &str) -> Result<Version> {
        let name = rollout.name;
        loop {
            let mut snapshot = rollout.read().await?;
            let record = &snapshot.situation.record;
            if let Some(wanted) = self.if_version.filter(|wanted| *wanted != record.number()) {
                let latest = record.number();
                let message =
                    format!("nothing was changed: the latest version of {name:?} is {latest}, not {wanted}");
                return Err(Failure::new(Cause::Conflict, message));
            }
            let version = self.version_after(operator, record);
            if let Some(latest) =
                record.latest().filter(|it| !self.force && it.at_a_time == version.at_a_time)
                && rollout.value(latest.number).await? == value
            {
                tracing::info!("version {} of {name:?} has this value already; see --force", latest.number);
                return Ok(latest.clone());
            }
            let txn = self.fence.iter().fold(Txn::new(), |txn, fence| fence.guard(txn));
            let mut txn = rollout.set_value(txn, version.number, Some(value)).await?;
            for old in snapshot.situation.publish(version.clone()) {
                txn = rollout.set_value(txn, old, None).await?;
            }
            if rollout.save(&snapshot, txn).await? {
                tracing::info!(
                    "version {} of {name:?} is published, {}",
                    version.number,
                    report::pace(&version)
                );
                return Ok(version);
            }
        }
    }

    /// The pace is inherited, so that a forgotten flag does not take all nodes down at once.
    fn version_after(&self, operator: &Operator, record: &Record) -> Version {
        let runtime = operator.node.runtime();
        let asked = self.one_at_a_time.then_some(Pace(Some(1)));
        Version {
            number: record.number() + 1,
            mark: format!("{:016x}", runtime.random()),
            at_a_time: asked.or(self.at_a_time).map_or_else(|| record.latest()?.at_a_time, |pace| pace.0),
            by: operator.settings.machine(),
            time: runtime.wall_clock().as_millis().try_into().unwrap_or_default(),
            note: self.note.clone(),
            is_complete: false,
        }
    }
}

async fn back(operator: &Operator, name: &str, to: Option<u64>, publishing: Publishing) -> Result<()> {
    let rollout = operator.rollout(name)?;
    let record = rollout.read().await?.situation.record;
    let latest = record.latest().ok_or_else(|| rollout.unpublished())?.number;
    let number = to.or_else(|| Some(record.complete_before(latest)?.number)).ok_or_else(|| {
        let message = format!(
            "no version of {name:?} before {latest} was complete; name one with --to, or publish a value"
        );
        Failure::new(Cause::No, message)
    })?;
    let publishing = Publishing {
        note: publishing.note.or_else(|| Some(format!("back to version {number}"))),
        // A rollback must not undo a version that the operator has not seen.
        if_version: publishing.if_version.or(Some(latest)),
        ..publishing
    };
    publishing.run(operator, name, &rollout.value(number).await?).await
}

async fn get(operator: &Operator, name: &str, number: Option<u64>) -> Result<()> {
    let rollout = operator.rollout(name)?;
    let number = find(&rollout, number).await?.number;
    let value = rollout.value(number).await?;
    if operator.settings.flags.json {
        return operator.show(json!({ "name": name, "version": number, "text": value }), "");
    }
    output::bytes(value.as_bytes())
}

async fn stop(operator: &Operator, name: &str) -> Result<()> {
    let stop = |situation: &mut Situation| situation.record.stopped_by = Some(operator.settings.machine());
    edit(&operator.rollout(name)?, stop).await?;
    report::status(operator, name).await
}

async fn delete(operator: &Operator, name: &str) -> Result<()> {
    let rollout = operator.rollout(name)?;
    loop {
        let mut snapshot = rollout.read().await?;
        let mut txn = Txn::new();
        snapshot.situation.record.latest().ok_or_else(|| rollout.unpublished())?;
        if let Some(node) = snapshot.situation.live_nodes().next() {
            let message = format!("{node:?} follows roll-out {name:?}; stop all its nodes first");
            return Err(Failure::new(Cause::No, message));
        }
        for version in std::mem::take(&mut snapshot.situation.record).versions {
            txn = rollout.set_value(txn, version.number, None).await?;
        }
        if rollout.save(&snapshot, txn).await? {
            return operator.show(json!({ "name": name }), format_args!("roll-out {name:?} is deleted"));
        }
    }
}

/// Changes the record, and returns its latest version.
async fn edit(rollout: &Rollout<'_>, change: impl Fn(&mut Situation)) -> Result<Version> {
    loop {
        let mut snapshot = rollout.read().await?;
        let latest = snapshot.situation.record.latest().cloned().ok_or_else(|| rollout.unpublished())?;
        change(&mut snapshot.situation);
        if rollout.save(&snapshot, Txn::new()).await? {
            return Ok(latest);
        }
    }
}

/// The version with this number, or else the latest.
async fn find(rollout: &Rollout<'_>, number: Option<u64>) -> Result<Version> {
    let record = rollout.read().await?.situation.record;
    let latest = record.latest().ok_or_else(|| rollout.unpublished())?.number;
    let number = number.unwrap_or(latest);
    record.versions.into_iter().find(|it| it.number == number).ok_or_else(|| rollout.not_kept(number))
}

fn read_value(argument: Option<String>, file: Option<PathBuf>) -> Result<String> {
    let source: Box<dyn Read> = match (&argument, file.filter(|file| file.as_os_str() != "-")) {
        (Some(value), _) => Box::new(value.as_bytes()),
        (None, Some(file)) => Box::new(
            std::fs::File::open(&file)
                .map_err(|error| Failure::usage(format_args!("cannot read {}: {error}", file.display())))?,
        ),
        (None, None) if std::io::stdin().is_terminal() => {
            return Err(Failure::usage(
                "no value is given; pass it as an argument, with --file, or through a pipe",
            ));
        }
        (None, None) => Box::new(std::io::stdin()),
    };
    let reason = match ha::setting::read_text(source, VALUE_BYTES) {
        Ok(text) if text.contains('\0') => {
            "the value is not text; save it as UTF-8, or publish a reference to it"
        }
        Ok(text) if text.trim().is_empty() => {
            "the value is empty; check the command or the file that it comes from"
        }
        Ok(text) => return Ok(text),
        Err(error) if error.kind() == std::io::ErrorKind::FileTooLarge => {
            "the value has more than 64 KiB; publish a reference instead, such as a URL or a commit"
        }
        Err(error) => &format!("cannot read the value: {error}"),
    };
    Err(Failure::usage(format_args!("nothing was published: {reason}")))
}

fn pace(text: &str) -> std::result::Result<Pace, String> {
    let text = ha::setting::trimmed(text);
    match text.parse() {
        Ok(count @ 1..=MOST_AT_A_TIME) => Ok(Pace(Some(count))),
        _ if text.eq_ignore_ascii_case("all") => Ok(Pace(None)),
        _ => Err(format!("write a number from 1 to {MOST_AT_A_TIME}, or `all`")),
    }
}

fn note(text: &str) -> std::result::Result<String, String> {
    let note = ha::spi::Visible(text.trim()).to_string();
    if note.len() > NOTE_BYTES {
        return Err(format!("a note has {NOTE_BYTES} bytes at most"));
    }
    Ok(note)
}
