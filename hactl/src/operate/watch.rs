//! `hactl watch`: prints a state whenever it changes, or gives it to a command.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::IsTerminal;
use std::os::unix::process::ExitStatusExt;
use std::process::Stdio;
use std::time::Duration;

use ha::spi::Visible;
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::command_line::CommandLine;
use crate::failure::{Cause, Failure, Result};
use crate::settings::{Role, Settings, duration, name};
use crate::source::{Alarm, Source};
use crate::{guard, output};

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    #[arg(ignore_case = true)]
    kind: Kind,
    /// The name to watch; for the key-value store, COLLECTION or COLLECTION/NAME; for a registry,
    /// NAME or NAME/PREFIX
    #[arg(value_parser = name)]
    name: String,
    /// How often to poll when no change is reported; default: 1s for locks and work-sets, else 10s
    #[arg(long, value_name = "TIME", value_parser = duration)]
    every: Option<Duration>,
    /// Runs the command for each known state, passed as JSON on standard input
    #[arg(long, requires = "command")]
    exec: bool,
    /// A slow command skips intermediate states, but always gets the latest one
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Kind {
    #[value(alias = "election")]
    Leader,
    Group,
    Lock,
    Registry,
    Store,
    WorkSet,
}

pub(super) async fn run(settings: Settings, options: Options) -> Result<()> {
    // A command may print nothing, so a closed standard output does not matter then.
    let prints = options.command.is_empty();
    tokio::select! {
        biased;
        failure = output::closed(), if prints => Err(failure),
        ended = Box::pin(follow(settings, options)) => ended,
    }
}

async fn follow(settings: Settings, options: Options) -> Result<()> {
    let command = CommandLine::of(&options.command);
    command.iter().try_for_each(CommandLine::check)?;
    let source = source(options.kind, options.name);
    let node = settings.connect(&Role::Observer).await?;
    let mut alarm = source.watch(&node)?;
    let every =
        options.every.unwrap_or(Duration::from_secs(if matches!(alarm, Alarm::None) { 1 } else { 10 }));
    let mut shown = None;
    let mut executed = None;
    loop {
        let state = match settings.read(source.read(&node)).await {
            Err(failure) if failure.cause == Cause::Unreachable => None,
            read => Some(read?),
        };
        if let Some(command) = &command {
            if state.is_some() && state != executed {
                execute(&settings, command, &object(&state)).await?;
                executed.clone_from(&state);
            }
        } else if shown.as_ref() != Some(&state) {
            let lines = match (&state, &source) {
                (None, _) => vec!["unknown".into()],
                (Some(entries), Source::Registry { .. }) => {
                    differences(shown.as_ref().and_then(Option::as_ref), entries)
                }
                (Some(value), _) => vec![describe(&source, value)],
            };
            show(&settings, object(&state), &lines)?;
        }
        let pause = if state.is_some() { every } else { every.min(Duration::from_secs(1)) };
        shown = Some(state);
        drop(tokio::time::timeout(pause, alarm.rings()).await);
    }
}

fn source(kind: Kind, name: String) -> Source {
    match kind {
        Kind::Leader => Source::Leader(name),
        Kind::Group => Source::Group(name),
        Kind::Lock => Source::Lock(name),
        Kind::WorkSet => Source::WorkSet(name),
        Kind::Registry => {
            let (name, prefix) = name.split_once('/').unwrap_or((&name, ""));
            Source::Registry { name: name.into(), prefix: prefix.into() }
        }
        Kind::Store => match name.split_once('/') {
            Some((collection, name)) => Source::Entry { collection: collection.into(), name: name.into() },
            None => Source::Collection(name),
        },
    }
}

fn object(state: &Option<Value>) -> Value {
    output::versioned(json!({ "known": state.is_some(), "value": state }))
}

/// Text for a pipe or a file has no timestamp, because scripts compare whole lines.
fn show(settings: &Settings, mut object: Value, lines: &[String]) -> Result<()> {
    let now = jiff::Timestamp::now();
    object["time"] = format!("{now:.3}").into();
    let time = if std::io::stdout().is_terminal() { format!("{now:.3} ") } else { String::new() };
    let lines: Vec<_> = lines.iter().map(|line| format!("{time}{}", Visible(line))).collect();
    output::show(settings.flags.json, object, lines.join("\n"))
}

/// A line for each entry of a registry that is new, changed or gone. Its whole state is too long for one.
fn differences(before: Option<&Value>, now: &Value) -> Vec<String> {
    let by_id = |entries: Option<&Value>| -> BTreeMap<_, _> {
        let entries = entries.and_then(Value::as_array).into_iter().flatten();
        entries.map(|it| ((word(&it["key"]), word(&it["node"])), word(&it["value"]))).collect()
    };
    let before = by_id(before);
    let now = by_id(Some(now));
    let gone = before.keys().filter(|id| !now.contains_key(id));
    let put = now.iter().filter(|(id, value)| before.get(id) != Some(value));
    let mut lines: Vec<_> = gone.map(|(key, node)| format!("- {key} ({node})")).collect();
    lines.extend(put.map(|((key, node), value)| format!("+ {key} ({node}) {value}")));
    if now.is_empty() {
        lines.push("none".into());
    }
    lines
}

fn word(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn describe(source: &Source, value: &Value) -> String {
    let nodes = |list: &Value| {
        let node =
            |it: &Value| word(&it["node"]) + if it["available"] == false { " (not available)" } else { "" };
        let nodes: Vec<String> = list.as_array().into_iter().flatten().map(node).collect();
        if nodes.is_empty() { "none".into() } else { nodes.join(", ") }
    };
    match source {
        _ if value.is_null() => "none".into(),
        Source::Leader(_) => format!("{} with token {}", word(&value["node"]), value["token"]),
        Source::Group(_) => nodes(value),
        Source::Lock(_) => {
            format!("holds: {}; waits: {}", nodes(&value["holders"]), nodes(&value["waiters"]))
        }
        Source::WorkSet(_) => ["ready", "claimed", "done", "dead"]
            .map(|state| format!("{} {state}", value["counts"][state]))
            .join(", "),
        Source::Entry { .. } | Source::Collection(_) | Source::Registry { .. } | Source::Rollout => {
            word(value)
        }
    }
}

async fn execute(settings: &Settings, line: &CommandLine, state: &Value) -> Result<()> {
    let input = guard::input(format!("{state}\n").as_bytes())?;
    let mut command = tokio::process::Command::new(&line.program);
    command.args(&line.arguments).stdin(Stdio::from(input));
    settings.pass_on(command.as_std_mut(), false);
    let status = async { guard::spawn_unguarded(&mut command)?.wait().await };
    let status = status.await.map_err(Failure::own(format!("run {:?}", line.program)))?;
    if status.signal() == Some(Signal::PIPE.as_raw()) || status.code() == Some(141) {
        output::check_reader()?;
    }
    if !status.success() {
        tracing::warn!("`{}` has failed ({status})", Visible(line.name()));
    }
    Ok(())
}
