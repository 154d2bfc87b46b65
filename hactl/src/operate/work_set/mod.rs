//! `hactl work-set`: a queue whose items are completed once, for scripts.

mod add;
mod changes;
mod dead_letters;
mod manage;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::time::Duration;

use ha::Coordinator;
use ha::inspect::{InterruptedKey, ItemInfo, ItemState, Timestamp, WorkSetInfo};
use ha::work_set::{Status, WorkSet};
use serde_json::json;

use super::json_text::{self, JsonText};
use super::{Operator, steer, worker};
use crate::capture::without_colours;
use crate::daemon::Exit;
use crate::failure::{Cause, Failure, Result};
use crate::output::{self, Table, or_none};
use crate::settings::{Settings, duration, name};

/// How many items are read or written in one step.
const PAGE: usize = 500;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Runs a command for each item, with the payload on its standard input
    Run(Box<worker::Options>),
    /// Adds an item unless its id exists; without ID, reads lines such as {"id":"a","payload":1}
    Add(add::Add),
    /// Shows how many items are in each state
    Stats(Set),
    /// Lists items
    List {
        #[command(flatten)]
        set: Set,
        /// Lists only items in this state
        #[arg(long, ignore_case = true)]
        state: Option<State>,
    },
    /// Shows one item with its payload, its result and its last attempts
    Show {
        #[command(flatten)]
        set: Set,
        id: String,
    },
    /// Cancels waiting or running items, and stops their commands
    Cancel(changes::Items),
    /// Changes when waiting items are due
    Postpone {
        #[command(flatten)]
        items: changes::Items,
        /// The delay until they are due; 0s makes them due now
        #[arg(long, value_name = "TIME", value_parser = duration)]
        after: Duration,
    },
    /// Lists dead letters by reason and age, newest first
    DeadLetters(dead_letters::List),
    /// Retries dead letters; safe to interrupt and run again
    Redrive(dead_letters::Choice),
    /// Removes items; the flags select dead letters, or with --done the finished items
    Remove(dead_letters::Removal),
    /// Waits until every item has ended; exits with 1 if one is dead or the work-set does not exist
    Wait {
        #[command(flatten)]
        set: Set,
        /// Waits only for this item, and prints its result; exits with 1 unless it is done
        id: Option<String>,
        /// Exits with 1 after this time
        #[arg(long, value_name = "TIME", value_parser = duration)]
        timeout: Option<Duration>,
    },
    /// Stops workers from claiming items until `resume`
    Pause(Set),
    /// Resumes a paused work-set
    Resume(Set),
    /// Shows or sets the limits for all workers, how long dead letters are kept, and keys
    Configure(manage::Configure),
    /// Deletes a work-set that has no workers and no work left
    Delete(manage::Delete),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Set {
    #[arg(value_name = "WORK-SET", value_parser = name)]
    set: String,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(crate) enum State {
    Ready,
    Delayed,
    Queued,
    Claimed,
    Done,
    Dead,
    Cancelled,
}

impl Command {
    pub(super) async fn run(self, settings: Settings) -> Result<Exit> {
        let done = match self {
            Self::Run(options) => return worker::run(settings, *options).await,
            Self::Add(add) => Operator::write_after_hold(settings, async |it| add.run(it).await).await,
            Self::Cancel(items) => {
                Operator::write_after_hold(settings, async |it| items.cancel(it).await).await
            }
            Self::Postpone { items, after } => {
                Operator::write_after_hold(settings, async |it| items.postpone(it, after).await).await
            }
            Self::Configure(configure) => configure.run(settings).await,
            Self::Delete(delete) => {
                Operator::write_after_hold(settings, async |it| delete.run(it).await).await
            }
            Self::Redrive(choice) => {
                Operator::write_after_hold(settings, async |it| choice.run(it, true).await).await
            }
            Self::Remove(removal) => {
                Operator::write_after_hold(settings, async |it| removal.run(it).await).await
            }
            Self::DeadLetters(list) => Operator::look(settings, async |it| list.run(it).await).await,
            Self::Stats(set) => Operator::look(settings, async |it| set.stats(it).await).await,
            Self::List { set, state } => Operator::look(settings, async |it| set.list(it, state).await).await,
            Self::Show { set, id } => Operator::look(settings, async |it| set.show(it, &id).await).await,
            Self::Wait { set, id: Some(id), timeout } => {
                Operator::look(settings, async |it| set.wait_for(it, &id, timeout).await).await
            }
            Self::Wait { set, id: None, timeout } => {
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
    fn open(&self, operator: &Operator) -> Result<WorkSet<JsonText>> {
        Ok(operator.node.work_set(&self.set)?)
    }

    /// Fails if the work-set does not exist.
    async fn find(&self, operator: &Operator) -> Result<WorkSetInfo> {
        let found = operator.settings.read(operator.node.inspect().work_set(&self.set)).await?.found;
        found.ok_or_else(|| not_there(&operator.node, &self.set))
    }

    /// Builds an error that says whether the item `id` or the whole work-set is missing.
    async fn lacks(&self, operator: &Operator, id: &str) -> Failure {
        let no_item = || Failure::new(Cause::No, format_args!("{id:?} is not in {:?}", self.set));
        self.find(operator).await.err().unwrap_or_else(no_item)
    }

    async fn stats(&self, operator: &Operator) -> Result<()> {
        let found = self.find(operator).await?;
        let counts = &found.counts;
        let mut table = Table::new(&["READY", "CLAIMED", "DONE", "DEAD", "PAUSED"]);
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
        let inspect = operator.node.inspect();
        let mut after = None;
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
            State::Queued => ItemState::Queued,
            State::Claimed => ItemState::Claimed,
            State::Done => ItemState::Done,
            State::Dead => ItemState::Dead,
            State::Cancelled => ItemState::Cancelled,
        });
        let as_json = operator.settings.flags.json;
        warn_if_absent(&operator.settings, &operator.node, &self.set).await;
        let settings = operator.settings.read(self.open(operator)?.settings()).await;
        let has_keys = settings.is_ok_and(|settings| settings.keys.is_some());
        let mut headings = vec!["ID", "STATE", "ATTEMPTS", "WORKER", "DUE", "REASON"];
        headings.splice(1..1, has_keys.then_some("KEY"));
        let mut table = Table::new(&headings);
        self.pages(operator, state, async |items| {
            for item in items {
                if as_json {
                    operator.show(output::json(&item), "")?;
                    continue;
                }
                let worker = item.worker.and_then(|it| it.node);
                let due = item.due.map(|it| output::time(it.as_millis()));
                let state =
                    if item.kept { "kept".into() } else { format!("{:?}", item.state).to_lowercase() };
                let reason = item.reason.as_deref().map(without_colours);
                let [key, worker, due, reason] = [item.key, worker, due, reason].map(or_none);
                let mut cells: Vec<&dyn Display> =
                    vec![&item.id, &state, &item.attempts, &worker, &due, &reason];
                cells.splice(1..1, has_keys.then_some(&key as &dyn Display));
                table.row(&cells);
            }
            Ok(())
        })
        .await?;
        if as_json { Ok(()) } else { output::line(table) }
    }

    async fn show(&self, operator: &Operator, id: &str) -> Result<()> {
        let Some(seen) = operator.settings.read(self.open(operator)?.get(id)).await? else {
            return Err(self.lacks(operator, id).await);
        };
        let status = seen.status();
        let payload = seen.payload()?;
        let is_ahead =
            |due: &Timestamp| Duration::from_millis(due.as_millis()) > operator.node.runtime().wall_clock();
        let due = seen.due().filter(|due| status == Status::Ready && is_ahead(due));
        let state = match due {
            _ if seen.is_queued() => "queued",
            Some(_) => "delayed",
            None => state_of(&status),
        };
        let as_json = operator.settings.flags.json;
        let time = |time: Option<Timestamp>| time.map(|time| output::time(time.as_millis()));
        let object = json!({
            "id": id, "state": state, "due": time(due), "reason": seen.reason(),
            "attempts": seen.attempts(), "failures": seen.failures(), "priority": seen.priority(),
            "headers": seen.headers(), "abandonments": seen.abandonments(),
            "added": time(seen.added()), "started": time(seen.started()), "ended": time(seen.ended()),
        });
        let mut fields = fields_of(if as_json { output::versioned(object) } else { object });
        fields.extend(seen.key().map(|key| ("key".into(), json_text::of(&key.into()))));
        fields.extend(seen.is_kept().then(|| ("kept".into(), json_text::of(&true.into()))));
        fields.insert("payload".into(), payload.as_deref().map_or_else(json_text::null, json_text::one_line));
        fields.insert("result".into(), result_of(&status)?.unwrap_or_else(json_text::null));
        let history = seen.history();
        if as_json {
            fields.insert("history".into(), json_text::of(&output::json(&history)));
            return print_json(&fields);
        }
        let mut table = Table::new(&["FIELD", "VALUE"]);
        let gone = format!("(not kept once an item is {state})");
        for (field, value) in fields {
            let is_forgotten = field == "payload" && payload.is_none();
            table.row(&[&field, &if is_forgotten { gone.as_str() } else { value.get() }]);
        }
        output::line(table)?;
        if history.is_empty() {
            Ok(())
        } else {
            output::line(format_args!("\n{}", dead_letters::attempts(&history)))
        }
    }

    async fn wait(&self, operator: &Operator, timeout: Option<Duration>) -> Result<()> {
        self.find(operator).await?;
        let work = self.open(operator)?;
        let timeout = timeout.unwrap_or(Duration::MAX);
        let Ok(counts) = tokio::time::timeout(timeout, work.wait_drained()).await else {
            let left = operator.settings.read(work.stats()).await?;
            let why = hindrance(&self.find(operator).await?).map(|it| format!("; {it}"));
            let left = left.ready + left.claimed;
            let why = why.unwrap_or_default();
            return Err(Failure::new(Cause::No, format_args!("items left after {timeout:?}: {left}{why}")));
        };
        let counts = counts?;
        operator.show(output::json(&counts), format_args!("{} done, {} dead", counts.done, counts.dead))?;
        if counts.dead > 0 {
            return Err(Failure::new(Cause::No, "there are dead letters; see `work-set dead-letters`"));
        }
        Ok(())
    }

    async fn wait_for(&self, operator: &Operator, id: &str, timeout: Option<Duration>) -> Result<()> {
        let work = self.open(operator)?;
        let timeout = timeout.unwrap_or(Duration::MAX);
        let status = match tokio::time::timeout(timeout, work.wait_for(id)).await {
            Ok(ended) => ended?,
            // A short timeout can expire before the first response.
            Err(_elapsed) => operator.settings.read(work.get(id)).await?.map(|seen| seen.status()),
        };
        let Some(status) = status else { return Err(self.lacks(operator, id).await) };
        let state = state_of(&status);
        let result = result_of(&status)?;
        let reason = if let Status::Dead(reason) = &status { Some(reason) } else { None };
        if operator.settings.flags.json {
            let mut fields =
                fields_of(output::versioned(json!({ "id": id, "state": state, "reason": reason })));
            fields.insert("result".into(), result.unwrap_or_else(json_text::null));
            print_json(&fields)?;
        } else if let Some(result) = result {
            output::line(result)?;
        }
        let complaint = match &status {
            Status::Done(_) => return Ok(()),
            Status::Ready | Status::Claimed => format!("has not ended after {timeout:?}"),
            Status::Dead(reason) => format!("is a dead letter: {reason:?}"),
            _ => format!("is {state}"),
        };
        Err(Failure::new(Cause::No, format_args!("{id:?} {complaint}")))
    }
}

/// Names a key whose items cannot run.
pub(super) fn hindrance(info: &WorkSetInfo) -> Option<String> {
    let blocked = info
        .blocked_keys
        .first()
        .map(|it| format!("the dead letter {:?} blocks the key {:?}", it.id, it.key));
    let paused = info.limited_keys.iter().find(|it| it.limit == 0 && it.waiting > 0);
    blocked
        .or_else(|| info.interrupted_keys.first().map(interruption))
        .or_else(|| paused.map(|it| format!("the key {:?} is paused", it.key)))
}

pub(super) fn interruption(InterruptedKey { key, id, worker, .. }: &InterruptedKey) -> String {
    let node = worker.node.as_ref().unwrap_or(&worker.session);
    format!("the key {key:?} waits for the cancelled handler of {id:?} on {node:?}")
}

fn state_of(status: &Status) -> &'static str {
    match status {
        Status::Ready => "ready",
        Status::Claimed => "claimed",
        Status::Done(_) => "done",
        Status::Dead(_) => "dead",
        Status::Cancelled => "cancelled",
        _ => "unknown",
    }
}

/// The result of a done item, in one line.
fn result_of(status: &Status) -> Result<Option<JsonText>> {
    let Status::Done(result) = status else { return Ok(None) };
    Ok(Some(json_text::one_line(&result.decode::<JsonText>()?)))
}

/// Serializes each field of `object`, so that a raw payload or result can be added unchanged.
fn fields_of(object: serde_json::Value) -> BTreeMap<String, JsonText> {
    let fields = object.as_object().into_iter().flatten();
    fields.map(|(field, value)| (field.clone(), json_text::of(value))).collect()
}

fn print_json(fields: &BTreeMap<String, JsonText>) -> Result<()> {
    output::line(serde_json::to_string(fields).map_err(Failure::own("write the item as JSON"))?)
}

fn not_there(node: &Coordinator, set: &str) -> Failure {
    let advice = format!("`hactl status work-sets` lists what namespace {:?} has", node.namespace());
    Failure::new(Cause::No, format_args!("work-set {set:?} is not there; {advice}"))
}

/// Only warns, because a script may run these commands before the first item is added.
pub(super) async fn warn_if_absent(settings: &Settings, node: &Coordinator, set: &str) {
    if settings.read(node.inspect().work_set(set)).await.is_ok_and(|report| report.found.is_none()) {
        tracing::warn!("{}", not_there(node, set));
    }
}
