//! `hactl work-set`: a queue whose items are completed once, for scripts.

use std::io::{BufRead, Read};
use std::time::Duration;

use ha::inspect::{ItemInfo, ItemState};
use ha::work_set::{Item, Status, WorkSet};
use serde::Deserialize;
use serde_json::{Value, json};
use wildmatch::WildMatch;

use super::{Operator, read_input, steer, worker};
use crate::daemon::Exit;
use crate::failure::{Cause, Failure, Result};
use crate::output::{self, Table, or_none};
use crate::settings::{Settings, duration, name};

/// How many items are read or written in one step.
const PAGE: usize = 500;

/// A line that is longer holds no payload that can be stored, even with every letter escaped.
const LINE_BYTES: usize = 256 * 1024;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Runs a command for each item, with the payload on its standard input
    Run(Box<worker::Options>),
    /// Adds an item unless its id is known; without ID, reads lines such as {"id":"a","payload":1}
    Add(Add),
    /// Shows how many items are in each state
    Stats(Set),
    /// Lists items
    List {
        #[command(flatten)]
        set: Set,
        /// Only those in this state
        #[arg(long, ignore_case = true)]
        state: Option<State>,
    },
    /// Shows one item with its payload and its result
    Show {
        #[command(flatten)]
        set: Set,
        id: String,
    },
    /// Gives dead letters another chance; it can be killed and repeated
    Redrive(Choice),
    /// Forgets items; --reason and --all choose among the dead letters
    Remove(Choice),
    /// Waits until every item is done or dead; exits with 1 if one is dead
    Wait {
        #[command(flatten)]
        set: Set,
        /// Exits with 1 after so long
        #[arg(long, value_name = "TIME", value_parser = duration)]
        timeout: Option<Duration>,
    },
    /// Stops all claiming until `resume`
    Pause(Set),
    /// Undoes a pause
    Resume(Set),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Set {
    #[arg(value_name = "WORK-SET", value_parser = name)]
    set: String,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Add {
    #[command(flatten)]
    set: Set,
    id: Option<String>,
    /// JSON, or - for standard input; default: null
    #[arg(allow_negative_numbers = true)]
    payload: Option<String>,
    /// Takes the payload as a text instead of JSON
    #[arg(long, requires = "payload")]
    text: bool,
    /// The higher one is claimed first
    #[arg(long, default_value_t = 0, allow_negative_numbers = true)]
    priority: i8,
    /// It cannot be claimed for so long
    #[arg(long, value_name = "TIME", value_parser = duration)]
    after: Option<Duration>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Choice {
    #[command(flatten)]
    set: Set,
    #[arg(required_unless_present_any = ["reason", "all"], conflicts_with_all = ["reason", "all"])]
    ids: Vec<String>,
    /// The dead letters whose reason matches, such as 'timeout*'
    #[arg(long, value_name = "PATTERN")]
    reason: Option<String>,
    /// All dead letters
    #[arg(long)]
    all: bool,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(crate) enum State {
    Ready,
    Delayed,
    Claimed,
    Done,
    Dead,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Line {
    id: String,
    #[serde(default)]
    payload: Value,
}

impl Command {
    pub(super) async fn run(self, settings: Settings) -> Result<Exit> {
        let done = match self {
            Self::Run(options) => return worker::run(settings, *options).await,
            Self::Add(add) => Operator::write(settings, async |it| add.run(it).await).await,
            Self::Redrive(choice) => Operator::write(settings, async |it| choice.run(it, true).await).await,
            Self::Remove(choice) => Operator::write(settings, async |it| choice.run(it, false).await).await,
            Self::Stats(set) => Operator::look(settings, async |it| set.stats(it).await).await,
            Self::List { set, state } => Operator::look(settings, async |it| set.list(it, state).await).await,
            Self::Show { set, id } => Operator::look(settings, async |it| set.show(it, &id).await).await,
            Self::Wait { set, timeout } => {
                Operator::look(settings, async |it| set.wait(it, timeout).await).await
            }
            Self::Pause(Set { set }) => {
                Operator::look(settings, async |it| steer::report(it, it.node.steer().pause(&set).await?))
                    .await
            }
            Self::Resume(Set { set }) => {
                Operator::look(settings, async |it| steer::report(it, it.node.steer().resume(&set).await?))
                    .await
            }
        };
        done.map(|()| Exit::SUCCESS)
    }
}

impl Set {
    fn open(&self, operator: &Operator) -> Result<WorkSet<Value>> {
        Ok(operator.node.work_set(&self.set)?)
    }

    async fn stats(&self, operator: &Operator) -> Result<()> {
        let found = operator.settings.read(operator.node.inspect().work_set(&self.set)).await?.found;
        let not_there = || Failure::new(Cause::No, format_args!("work-set {:?} is not there", self.set));
        let found = found.ok_or_else(not_there)?;
        let (counts, mut table) =
            (&found.counts, Table::new(&["READY", "CLAIMED", "DONE", "DEAD", "PAUSED"]));
        table.row(&[&counts.ready, &counts.claimed, &counts.done, &counts.dead, &found.paused]);
        let mut object = output::json(counts);
        object["paused"] = found.paused.into();
        operator.show(object, table)
    }

    /// Calls `visit` for each page of items.
    async fn pages(
        &self,
        operator: &Operator,
        state: Option<ItemState>,
        mut visit: impl AsyncFnMut(Vec<ItemInfo>) -> Result<()>,
    ) -> Result<()> {
        let (inspect, mut after) = (operator.node.inspect(), None);
        loop {
            let page =
                operator.settings.read(inspect.items(&self.set, state, after.as_deref(), PAGE)).await?.found;
            visit(page.items).await?;
            after = page.next;
            if after.is_none() {
                return Ok(());
            }
        }
    }

    async fn list(&self, operator: &Operator, state: Option<State>) -> Result<()> {
        let state = state.map(|state| match state {
            State::Ready => ItemState::Ready,
            State::Delayed => ItemState::Delayed,
            State::Claimed => ItemState::Claimed,
            State::Done => ItemState::Done,
            State::Dead => ItemState::Dead,
        });
        let mut table = Table::new(&["ID", "STATE", "ATTEMPTS", "WORKER", "DUE", "REASON"]);
        let as_json = operator.settings.flags.json;
        self.pages(operator, state, async |items| {
            for item in items {
                if as_json {
                    operator.show(output::json(&item), "")?;
                    continue;
                }
                let (worker, due) =
                    (item.worker.and_then(|it| it.node), item.due.map(|it| output::time(it.as_millis())));
                let state = format!("{:?}", item.state).to_lowercase();
                table.row(&[
                    &item.id,
                    &state,
                    &item.attempts,
                    &or_none(worker),
                    &or_none(due),
                    &or_none(item.reason),
                ]);
            }
            Ok(())
        })
        .await?;
        if as_json { Ok(()) } else { output::line(table) }
    }

    async fn show(&self, operator: &Operator, id: &str) -> Result<()> {
        let seen = operator.settings.read(self.open(operator)?.get(id)).await?;
        let seen =
            seen.ok_or_else(|| Failure::new(Cause::No, format_args!("{id:?} is not in {:?}", self.set)))?;
        let (state, result) = match seen.status() {
            Status::Ready => ("ready", Value::Null),
            Status::Claimed => ("claimed", Value::Null),
            Status::Done(result) => ("done", result.decode()?),
            Status::Dead(_) => ("dead", Value::Null),
            _ => ("unknown", Value::Null),
        };
        let object = json!({
            "id": id, "state": state, "payload": seen.payload()?, "result": result, "reason": seen.reason(),
            "attempts": seen.attempts(), "failures": seen.failures(), "priority": seen.priority(),
        });
        let mut table = Table::new(&["FIELD", "VALUE"]);
        object.as_object().into_iter().flatten().for_each(|(field, value)| table.row(&[field, value]));
        operator.show(object, table)
    }

    async fn wait(&self, operator: &Operator, timeout: Option<Duration>) -> Result<()> {
        let (work, timeout) = (self.open(operator)?, timeout.unwrap_or(Duration::MAX));
        let Ok(counts) = tokio::time::timeout(timeout, work.wait_drained()).await else {
            let left = operator.settings.read(work.stats()).await?;
            return Err(Failure::new(
                Cause::No,
                format_args!("items left after {timeout:?}: {}", left.ready + left.claimed),
            ));
        };
        let counts = counts?;
        operator.show(output::json(&counts), format_args!("{} done, {} dead", counts.done, counts.dead))?;
        if counts.dead > 0 {
            return Err(Failure::new(Cause::No, "there are dead letters; see `work-set list --state dead`"));
        }
        Ok(())
    }
}

impl Add {
    async fn run(&self, operator: &Operator) -> Result<()> {
        let work = self.set.open(operator)?;
        let (mut new, mut known) = (0, 0);
        let mut lines: Box<dyn Iterator<Item = Result<Line>>> = match &self.id {
            Some(id) => Box::new([Ok(Line { id: id.clone(), payload: self.payload()? })].into_iter()),
            None => Box::new(input_lines()),
        };
        loop {
            let page = lines.by_ref().take(PAGE).map(|line| line.map(|line| self.item(line)));
            let page: Vec<_> = page
                .collect::<Result<_>>()
                .map_err(|it| it.at(format_args!("stopped after {new} new items")))?;
            if page.is_empty() {
                return operator
                    .show(json!({ "new": new, "known": known }), format_args!("{new} new, {known} known"));
            }
            for added in operator.settings.write(work.add_all(page)).await? {
                *(if added.is_new() { &mut new } else { &mut known }) += 1;
            }
        }
    }

    fn item(&self, line: Line) -> Item<Value> {
        self.after.into_iter().fold(Item::new(line.id, line.payload).priority(self.priority), Item::after)
    }

    fn payload(&self) -> Result<Value> {
        let text = match self.payload.as_deref() {
            None => return Ok(Value::Null),
            Some("-") => String::from_utf8(read_input(LINE_BYTES)?)
                .map_err(|error| Failure::usage(format_args!("the payload is no UTF-8: {error}")))?,
            Some(text) => text.to_owned(),
        };
        if self.text {
            return Ok(text.into());
        }
        serde_json::from_str(text.trim_start_matches('\u{feff}')).map_err(|error| {
            Failure::usage(format_args!("the payload is no JSON ({error}); add --text for a text"))
        })
    }
}

/// The items on standard input. Empty lines do not count.
fn input_lines() -> impl Iterator<Item = Result<Line>> {
    let mut input = std::io::stdin().lock();
    let read = move |number: u64| {
        let mut line = String::new();
        let parsed = match input.by_ref().take(LINE_BYTES as u64).read_line(&mut line) {
            Ok(0) => return None,
            Ok(LINE_BYTES) => Err(format!("it is longer than {LINE_BYTES} bytes")),
            Ok(_) => match line.trim_start_matches('\u{feff}').trim() {
                "" => Ok(None),
                text => serde_json::from_str(text).map(Some).map_err(|error| error.to_string()),
            },
            Err(error) => Err(error.to_string()),
        };
        let form = r#"write {"id":"a","payload":…} in UTF-8"#;
        Some(parsed.map_err(|reason| {
            Failure::usage(format_args!("line {number} of standard input: {reason}; {form}"))
        }))
    };
    (1..).map_while(read).filter_map(Result::transpose)
}

impl Choice {
    async fn run(&self, operator: &Operator, redrives: bool) -> Result<()> {
        let (work, mut count) = (self.set.open(operator)?, 0);
        let mut apply = async |ids: &[String]| {
            let ids = ids.iter().map(String::as_str);
            let write = async { if redrives { work.redrive(ids).await } else { work.remove(ids).await } };
            count += operator.settings.write(write).await?.into_iter().filter(|was_one| *was_one).count();
            Ok(())
        };
        if self.ids.is_empty() {
            let pattern = WildMatch::new(self.reason.as_deref().unwrap_or("*"));
            let chosen = |item: ItemInfo| {
                pattern.matches(item.reason.as_deref().unwrap_or_default()).then_some(item.id)
            };
            let visit = async |items: Vec<ItemInfo>| {
                apply(&items.into_iter().filter_map(chosen).collect::<Vec<_>>()).await
            };
            self.set.pages(operator, Some(ItemState::Dead), visit).await?;
        } else {
            apply(&self.ids).await?;
        }
        let word = if redrives { "redriven" } else { "removed" };
        operator.show(json!({ word: count }), format_args!("{count} {word}"))?;
        if count < self.ids.len() {
            let what = if redrives { "are no dead letters" } else { "are not there" };
            return Err(Failure::new(
                Cause::No,
                format_args!("{} of these ids {what}", self.ids.len() - count),
            ));
        }
        Ok(())
    }
}
