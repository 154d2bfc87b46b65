//! `hactl watch`: prints a state whenever it changes, or gives it to a command.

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
    let (mut shown, mut executed) = (None, None);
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
            let text = state.as_ref().map_or_else(|| "unknown".into(), |value| describe(&source, value));
            show(&settings, object(&state), &text)?;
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
fn show(settings: &Settings, mut object: Value, text: &str) -> Result<()> {
    let now = jiff::Timestamp::now();
    object["time"] = format!("{now:.3}").into();
    let time = if std::io::stdout().is_terminal() { format!("{now:.3} ") } else { String::new() };
    output::show(settings.flags.json, object, format_args!("{time}{}", Visible(text)))
}

fn describe(source: &Source, value: &Value) -> String {
    let word = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let node =
        |it: &Value| word(&it["node"]) + if it["available"] == false { " (not available)" } else { "" };
    let nodes = |list: &Value| join(list, node);
    match source {
        _ if value.is_null() => "none".into(),
        Source::Leader(_) => format!("{} with token {}", word(&value["node"]), value["token"]),
        Source::Group(_) => nodes(value),
        Source::Registry { .. } => {
            join(value, |it| format!("{}={} ({})", word(&it["key"]), word(&it["value"]), word(&it["node"])))
        }
        Source::Lock(_) => {
            format!("holds: {}; waits: {}", nodes(&value["holders"]), nodes(&value["waiters"]))
        }
        Source::WorkSet(_) => ["ready", "claimed", "done", "dead"]
            .map(|state| format!("{} {state}", value["counts"][state]))
            .join(", "),
        Source::Entry { .. } | Source::Collection(_) | Source::Rollout => word(value),
    }
}

fn join(list: &Value, describe: impl Fn(&Value) -> String) -> String {
    let texts: Vec<String> = list.as_array().into_iter().flatten().map(describe).collect();
    if texts.is_empty() { "none".into() } else { texts.join(", ") }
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
        tracing::warn!("`{}` has failed ({status})", Visible(line));
    }
    Ok(())
}
