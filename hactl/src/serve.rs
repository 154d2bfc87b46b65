//! `hactl serve`: many runs and renders from one file, with one session and one guard.
//!
//! Each table is converted to command-line arguments, so fields and flags cannot diverge.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use clap::error::{ContextKind, ErrorKind};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use ha::spi::Scope;
use ha::supervisor::{Rule, Streak};
use rustix::process::Signal;
use toml::{Table, Value};

use crate::clock;
use crate::daemon::{Control, Daemon, Exit, Startup};
use crate::disk::Disk;
use crate::failure::{Failure, Result};
use crate::listen::{Entry, Listen};
use crate::rollout::{Following, install};
use crate::settings::{self, File, Settings};
use crate::{output, render, run, setup, systemd};

/// The limit on tables per file and values per table. Validating more would delay a reload.
const TABLES_MAX: usize = 2_000;
const VALUES_MAX: usize = 5_000;

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Only validates the configuration file, including its commands, templates and addresses
    #[arg(long)]
    check: bool,
    /// Distinguishes several `serve` processes on one host
    #[arg(long, default_value = "serve", value_parser = settings::name)]
    name: String,
    /// Leaves HA_PASSWORD in the environment of commands
    #[arg(long)]
    pass_password: bool,
    #[command(flatten)]
    listen: Listen,
}

/// One table of the file.
#[derive(Clone, Debug)]
struct Task {
    /// Such as `[[run]] 2`.
    location: String,
    /// Compared on reload to detect a change.
    table: Table,
    work: Work,
}

#[derive(Clone, Debug)]
enum Work {
    Run(Box<run::Options>),
    Render(Box<render::Options>),
    Install(Box<install::Options>),
}

pub(crate) async fn run(mut settings: Settings, options: Options) -> Result<Exit> {
    let file = settings
        .file
        .clone()
        .ok_or_else(|| Failure::usage("there is no configuration file to serve; give -c FILE"))?;
    // The share of the ttl that a renewal guarantees is known only after connecting.
    let tasks = read(&file, settings.ttl(), 1_000)?;
    if options.check {
        let count = tasks.len();
        let json = settings.flags.json;
        let head = format!("{} is fine; tasks: {count}", file.display());
        let text = tasks.iter().filter_map(Task::next_run).fold(head, |text, job| format!("{text}\n{job}"));
        return output::show(json, serde_json::json!({ "tasks": count }), text).map(|()| Exit::SUCCESS);
    }
    if tasks.iter().any(Task::has_address) {
        run::require_hosts(&mut settings);
    }
    for render in tasks.iter().filter_map(Task::render) {
        render.recover();
    }
    let startup = Startup {
        listen: options.listen.listen.or(File::read(&file)?.serve.listen),
        task: options.name,
        pass_password: options.pass_password,
        is_patient: true,
        ends_on_hang_up: false,
    };
    Daemon::run(settings, startup, async |daemon, control| {
        serve(daemon, control, &file, tasks).await;
        Ok(Exit::SUCCESS)
    })
    .await
}

async fn serve(daemon: &Daemon, process: &Control, file: &Path, mut wanted: Vec<Task>) {
    let mut running: Vec<(Table, Control)> = Vec::new();
    let mut tasks = FuturesUnordered::new();
    let mut signals = process.signals();
    // A reload may have been requested while waiting for the store.
    if process.was_refreshed() {
        let again = read_again(daemon, process, file);
        wanted = again
            .await
            .inspect_err(|failure| tracing::error!("the previous configuration stays in effect: {failure}"))
            .unwrap_or(wanted);
    }
    loop {
        let is_wanted = |table: &Table| wanted.iter().any(|task| task.table == *table);
        running
            .iter()
            .filter(|(table, _)| !is_wanted(table))
            .for_each(|(_, control)| control.stop(Signal::TERM));
        // Start a changed table only after its old task has ended: both may need the same port.
        if running.iter().all(|(_, control)| control.stop_signal().is_none()) {
            for task in &wanted {
                if running.iter().all(|(table, _)| *table != task.table) {
                    let control = Control::new();
                    running.push((task.table.clone(), control.clone()));
                    tasks.push(task.clone().keep_running(daemon, control));
                }
            }
        }
        tokio::select! {
            biased;
            _ = process.stopped() => break,
            Some(ended) = tasks.next() => running.retain(|(table, _)| *table != ended),
            Ok(signal) = signals.recv() => match signal {
                // Keep polling the tasks while the disk is slow, because they extend the deadlines
                // of commands.
                Signal::HUP => match crate::daemon::beside(read_again(daemon, process, file), async {
                    while let Some(ended) = tasks.next().await {
                        running.retain(|(table, _)| *table != ended);
                    }
                }).await {
                    Ok(tasks) => {
                        wanted = tasks;
                        running.iter().for_each(|(_, control)| control.refresh());
                    }
                    Err(failure) => {
                        tracing::error!("the previous configuration stays in effect: {failure}");
                        systemd::status(failure);
                    }
                },
                other => running.iter().for_each(|(_, control)| control.forward(other)),
            },
        }
    }
    running.iter().for_each(|(_, control)| control.stop(Signal::TERM));
    let hurry = async {
        process.killed().await;
        running.iter().for_each(|(_, control)| control.kill());
    };
    crate::daemon::beside(tasks.count(), hurry).await;
}

async fn read_again(daemon: &Daemon, process: &Control, file: &Path) -> Result<Vec<Task>> {
    let ttl = daemon.node.granted_ttl().unwrap_or_default();
    let path = file.to_owned();
    let per_mille = daemon.node.capabilities().validity_per_mille;
    // No signal is handled during the read.
    let disk = Disk::new(&daemon.node, process).urgent(true);
    let tasks = disk.work(move || read(&path, ttl, per_mille)).await?;
    let is_unchecked =
        daemon.settings.config.require.is_none() && daemon.node.capabilities().scope != Scope::Hosts;
    if is_unchecked && tasks.iter().any(Task::has_address) {
        return Err(Failure::usage("a virtual address needs a store that all hosts share"));
    }
    tracing::info!("{} was read again; changes below [store] and [serve] need a restart", file.display());
    Ok(tasks)
}

impl Task {
    fn has_address(&self) -> bool {
        matches!(&self.work, Work::Run(options) if options.has_address())
    }

    fn next_run(&self) -> Option<String> {
        match &self.work {
            Work::Run(options) => options.next_run(),
            Work::Render(_) | Work::Install(_) => None,
        }
    }

    fn render(&self) -> Option<&render::Options> {
        match &self.work {
            Work::Render(options) => Some(options),
            Work::Run(_) | Work::Install(_) => None,
        }
    }

    fn following(&self) -> Option<&Following> {
        match &self.work {
            Work::Render(options) => Some(&options.following),
            Work::Install(options) => Some(&options.following),
            Work::Run(_) => None,
        }
    }

    /// Restarts the task whenever it ends, as systemd would for a standalone `hactl`.
    async fn keep_running(self, daemon: &Daemon, control: Control) -> Table {
        match &self.work {
            Work::Run(options) => {
                let record = run::Record::new(daemon, options).await;
                self.repeat(record.entry(), &control, async || {
                    run::unit(daemon, options, &record, &control).await
                })
                .await;
            }
            Work::Render(options) => {
                let entry = render::entry(daemon, options);
                self.repeat(&entry, &control, async || render::unit(daemon, options, &entry, &control).await)
                    .await;
            }
            Work::Install(options) => {
                let entry = install::entry(daemon, options);
                self.repeat(&entry, &control, async || {
                    install::unit(daemon, options, &entry, &control).await
                })
                .await;
            }
        }
        self.table
    }

    async fn repeat(&self, entry: &Entry, control: &Control, work: impl AsyncFn() -> Result<Exit>) {
        let mut streak: Streak = Streak::new(Rule::LASTING);
        while control.stop_signal().is_none() {
            let began = clock::now();
            let ended = Box::pin(work()).await;
            if control.stop_signal().is_some() {
                break;
            }
            streak.on_run(clock::now().saturating_since(began));
            // A `[[run]]` task reports the failures of its command itself.
            let has_failed = !ended.as_ref().is_ok_and(|_| matches!(self.work, Work::Run(_)));
            let pause = streak.pause(clock::now());
            let how = ended.map_or_else(|it| it.to_string(), |it| it.to_string());
            tracing::warn!("{} starts again in {pause:?}: {how}", self.location);
            let failure = has_failed.then(|| format!("it has ended: {how}"));
            entry.update(|task| task.troubles.end = failure);
            control.unless_stopped(tokio::time::sleep(pause)).await;
            entry.update(|task| {
                let troubles = &mut task.troubles;
                troubles.command =
                    troubles.end.take().map(|it| (clock::now(), it)).or(troubles.command.take());
            });
        }
    }
}

/// A renewal is valid for `per_mille` of the `ttl`.
fn read(path: &Path, ttl: Duration, per_mille: u32) -> Result<Vec<Task>> {
    let file = File::read(path)?;
    let count = file.run.len() + file.render.len() + file.install.len();
    if count > TABLES_MAX {
        return Err(Failure::usage(format_args!(
            "{} has {count} tables, and the limit is {TABLES_MAX}; split it among several `serve --name`",
            path.display()
        )));
    }
    let runs = file.run.into_iter().enumerate().map(|(at, table)| {
        task(path, format!("[[run]] {}", at + 1), table, |table| {
            let options: run::Options = parse(table)?;
            if options.pass_password {
                return Err(Failure::usage(
                    "`pass_password` applies to all tables; give --pass-password to serve",
                ));
            }
            if options.listen.listen.is_some() {
                return Err(Failure::usage("`listen` applies to all tables; write it below [serve]"));
            }
            options.check_timing(ttl, per_mille)?;
            options.check().map(|()| Work::Run(Box::new(options.recurring())))
        })
    });
    let renders = renders(path, file.render)?.into_iter().map(|(location, table)| {
        task(path, location, table, |table| {
            let options: render::Options = parse(table)?;
            options.check().map(|()| Work::Render(Box::new(options)))
        })
    });
    let installs = file.install.into_iter().enumerate().map(|(at, table)| {
        task(path, format!("[[install]] {}", at + 1), table, |table| {
            let options: install::Options = parse(table)?;
            options.check_table().map(|()| Work::Install(Box::new(options)))
        })
    });
    let tasks: Vec<Task> = runs.chain(renders).chain(installs).collect::<Result<_>>()?;
    if tasks.is_empty() {
        return Err(Failure::usage(format_args!(
            "{} has no [[run]] and no [[render]] table",
            path.display()
        )));
    }
    render::Options::check_together(tasks.iter().filter_map(Task::render))?;
    Following::check_together(tasks.iter().filter_map(Task::following))?;
    let mut seen = BTreeSet::new();
    if let Some(task) = tasks.iter().find(|task| !seen.insert(format!("{:?}", task.table))) {
        return Err(Failure::usage(format_args!(
            "{}, {}: it repeats another table",
            path.display(),
            task.location
        )));
    }
    refuse_shared_sets(path, &tasks)?;
    Ok(tasks)
}

/// All tasks share one node, which can be a member of a set of partitions only once.
fn refuse_shared_sets(path: &Path, tasks: &[Task]) -> Result<()> {
    let mut first_tasks = BTreeMap::new();
    for Task { location, work, .. } in tasks {
        if let Work::Run(options) = work
            && let Some(set) = options.set_of_partitions()
            && let Some(first) = first_tasks.insert(set, location)
        {
            return Err(Failure::usage(format_args!(
                "{}, {location}: {first} already runs the partitions {set:?}, and a node joins them only \
                 once; use one table whose command reads HA_PARTITION_NAME, or a second `serve --name`",
                path.display()
            )));
        }
    }
    Ok(())
}

/// The `[[render]]` tables of a file, for `hactl render` without templates.
pub(crate) fn read_renders(path: &Path) -> Result<Vec<render::Options>> {
    let read =
        |(location, table)| parse(&table).map_err(|it| it.at(format_args!("{}, {location}", path.display())));
    renders(path, File::read(path)?.render)?.into_iter().map(read).collect()
}

fn task(
    path: &Path,
    location: String,
    table: Table,
    read: impl FnOnce(&Table) -> Result<Work>,
) -> Result<Task> {
    let work = read(&table).map_err(|failure| failure.at(format_args!("{}, {location}", path.display())))?;
    Ok(Task { location, table, work })
}

/// Merges tables that differ only in their files, so that a service is reloaded once for all.
fn renders(path: &Path, tables: Vec<Table>) -> Result<Vec<(String, Table)>> {
    let mut services: Vec<(String, Table, Vec<Value>)> = Vec::new();
    for (at, mut table) in tables.into_iter().enumerate() {
        let location = format!("[[render]] {}", at + 1);
        let refuse =
            |reason: &str| Err(Failure::usage(format_args!("{}, {location}: {reason}", path.display())));
        let needs_paths = "it needs `source` and `destination`, each a path in quotes";
        let Some(Value::String(source)) = table.remove("source") else { return refuse(needs_paths) };
        let Some(Value::String(destination)) = table.remove("destination") else {
            return refuse(needs_paths);
        };
        if ["once", "dry_run", "dry-run", "files"].iter().any(|field| table.contains_key(*field)) {
            return refuse("`once`, `dry_run` and `files` are not fields; see `hactl render --help`");
        }
        let pair = Value::String(format!("{source}:{destination}"));
        match services.iter_mut().find(|(_, other, _)| *other == table) {
            Some((_, _, files)) => files.push(pair),
            None => services.push((location, table, vec![pair])),
        }
    }
    let join = |(location, mut table, files): (String, Table, Vec<Value>)| {
        table.insert("files".into(), Value::Array(files));
        (location, table)
    };
    Ok(services.into_iter().map(join).collect())
}

fn parse<T: clap::Args + clap::FromArgMatches>(table: &Table) -> Result<T> {
    let command = T::augment_args(clap::Command::new("table")).no_binary_name(true).disable_help_flag(true);
    let parsed = command.try_get_matches_from(arguments(table)?).and_then(|it| T::from_arg_matches(&it));
    parsed.map_err(|error| {
        let field = |kind| Some(error.get(kind)?.to_string().trim_start_matches('-').replace('-', "_"));
        match (error.kind(), field(ContextKind::InvalidArg)) {
            (ErrorKind::UnknownArgument, Some(unknown)) => {
                let similar = field(ContextKind::SuggestedArg).map(|it| format!("did you mean `{it}`?"));
                let advice = similar.unwrap_or_else(|| "the fields are the flags that --help lists".into());
                Failure::usage(format_args!("unknown field `{unknown}`; {advice}"))
            }
            _ => {
                let text = error.to_string();
                let sentence = text.split("\n\n").next().unwrap_or_default().trim_start_matches("error: ");
                Failure::usage(sentence.split_whitespace().collect::<Vec<_>>().join(" "))
            }
        }
    })
}

fn arguments(table: &Table) -> Result<Vec<String>> {
    let mut flags = Vec::new();
    let mut command = Vec::new();
    for (field, value) in table {
        let flag = format!("--{}", field.replace('_', "-"));
        match (field.as_str(), value) {
            ("command", Value::String(line)) => {
                let line: crate::command_line::CommandLine =
                    line.parse().map_err(|reason| Failure::usage(format_args!("`command`: {reason}")))?;
                line.warn_of_shell_syntax();
                let words = [line.program].into_iter().chain(line.arguments);
                command = words.map(|word| word.to_string_lossy().into_owned()).collect();
            }
            ("command", Value::Array(words)) => command = words.iter().map(text).collect(),
            ("files", Value::Array(files)) => flags.extend(files.iter().map(text)),
            ("check" | "probe" | "verify" | "reload", Value::Array(_)) => {
                flags.push(format!("{flag}={}", text(value)))
            }
            (_, Value::Boolean(is_set)) => flags.extend(is_set.then_some(flag)),
            (_, Value::Array(values)) => flags.extend(values.iter().map(|it| format!("{flag}={}", text(it)))),
            (_, Value::Table(pairs)) => {
                flags.extend(pairs.iter().map(|(key, it)| format!("{flag}={key}={}", text(it))))
            }
            ("mode", Value::Integer(_)) => {
                return Err(Failure::usage("write `mode` in quotes, such as \"0640\""));
            }
            (_, value) => flags.push(format!("{flag}={}", text(value))),
        }
    }
    let words = [flags, vec!["--".to_owned()], command].concat();
    if words.len() > VALUES_MAX {
        return Err(Failure::usage(format_args!(
            "it has over {VALUES_MAX} values; let the command read them from a file"
        )));
    }
    // A clap error would repeat the whole value.
    if let Some(word) = words.iter().find(|word| word.len() > setup::WORD_BYTES) {
        let field = word.strip_prefix("--").and_then(|it| it.split_once('=')).map_or("command", |it| it.0);
        return Err(Failure::usage(format_args!(
            "a value of `{field:.40}` has over {} bytes, which no process can be given; put it into a file",
            setup::WORD_BYTES
        )));
    }
    Ok(words)
}

/// Converts a value to an argument. A list is joined into a command line.
fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(words) => {
            let words: Vec<String> = words.iter().map(text).collect();
            shlex::try_join(words.iter().map(String::as_str)).unwrap_or_default()
        }
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(text: &str) -> Table {
        text.parse().unwrap()
    }

    #[test]
    fn a_table_stands_for_arguments() {
        let fields = "command = 'bot \"a b\"'\njoin = ['a', 'b']\nlabel = { v = 2 }\nno_preempt = true\nrestart = false";
        let expected = ["--join=a", "--join=b", "--label=v=2", "--no-preempt", "--", "bot", "a b"];
        assert_eq!(arguments(&table(fields)).unwrap(), expected);
    }

    #[test]
    fn each_word_of_a_list_is_an_argument() {
        let words = ["find", ";", "|", "2>&1", "it's $HOME", "*", "~/", "#"];
        let list = Value::Array(words.map(Value::from).into());
        assert_eq!(text(&list).parse().ok(), crate::command_line::CommandLine::of(&words.map(Into::into)));
    }

    #[test]
    fn a_misspelt_field_is_named_with_the_right_one() {
        let failure = parse::<run::Options>(&table("lead = 'a'\nstop_signl = 'HUP'")).unwrap_err();
        assert_eq!(failure.to_string(), "unknown field `stop_signl`; did you mean `stop_signal`?");
    }

    #[test]
    fn the_files_of_one_service_become_one_task() {
        let render = |name: &str, unit: &str| {
            table(&format!("source = '{name}.j2'\ndestination = '{name}'\nunit = '{unit}'"))
        };
        let joined =
            renders(Path::new("f"), vec![render("a", "x"), render("b", "y"), render("c", "x")]).unwrap();
        assert_eq!(joined.len(), 2);
        assert_eq!(arguments(&joined[0].1).unwrap(), ["a.j2:a", "c.j2:c", "--unit=x", "--"]);
    }

    #[test]
    fn the_file_of_the_manual_is_understood() {
        let manual = include_str!("../../docs/operating/serve.md");
        let text = manual.split("```toml\n").nth(1).unwrap().split("```").next().unwrap();
        let file: File = toml::from_str(text).unwrap();
        assert!(!file.run.is_empty() && !file.render.is_empty());
        file.run.iter().for_each(|table| drop(parse::<run::Options>(table).unwrap()));
        for (_, table) in renders(Path::new("f"), file.render).unwrap() {
            parse::<render::Options>(&table).unwrap();
        }
    }
}
